//! Runs the examples in the manual, so that they keep working as printed.
//!
//! Each page gets a new `dancu dev` cluster and one shell, which runs the page's `sh` blocks in order. The shell starts as if the
//! reader had already done the setup in `docs/getting-started.md`. Every command must exit with 0, unless its comment says
//! `exit code N`.
//!
//! A block that cannot run here needs the line `<!-- not run: REASON -->` directly above it. The test changes nothing in a
//! command except the port numbers of `dancu dev`. The sample outputs after a block are compared with what it prints.

mod samples;

use std::fmt::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;
use std::{env, fs};

use dancu_harness::command::{VARIABLES, ended};
use dancu_harness::dev::{Dev, base_port};

use crate::tidy::pages;

/// The default base port of `dancu dev`, which the manual uses.
const PRINTED_PORT: u16 = 7001;

/// The commands in a page's blocks, except for blocks that are marked as not run.
fn runnable(page: &str) -> Vec<String> {
    let blocks = pages::blocks(page).into_iter().filter(|block| block.not_run.is_none());
    blocks.flat_map(|block| block.commands).map(|command| command.text).collect()
}

/// The exit code that a command's comment specifies, or 0.
fn expected_code(command: &str) -> &str {
    let comment = command.rsplit_once(" # ").map_or("", |(_, comment)| comment);
    let code = comment.split_once("exit code ").map_or("0", |(_, rest)| rest);
    code.split(|c: char| !c.is_ascii_digit()).next().unwrap_or_default()
}

/// Replaces the default client and HTTP ports of the four nodes with those of the cluster at `port`.
fn with_ports(page: &str, port: u16) -> String {
    let address = |port: u16| format!("127.0.0.1:{port}");
    let offsets = (0..4_u16).flat_map(|node| [node, node + 200]);
    offsets.fold(page.to_owned(), |text, offset| {
        text.replace(&address(PRINTED_PORT + offset), &address(port + offset))
    })
}

/// A shell in `directory` that has the binary under test on its `PATH`, and none of the user's dancu settings.
pub fn shell(directory: &Path) -> Command {
    let path =
        format!("{}:{}", dancu_harness::program().parent().unwrap().display(), env::var("PATH").unwrap());
    let mut shell = Command::new("bash");
    for (name, _) in env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("DANCU_")) {
        shell.env_remove(name);
    }
    shell.current_dir(directory).stdin(Stdio::null()).env("PATH", path).env("LC_ALL", "C.UTF-8");
    shell.env("PYTHONDONTWRITEBYTECODE", "1");
    shell
}

/// Runs a page's commands in one shell, and describes the first unexpected exit code, or else the samples that differ.
pub fn first_failure(mut shell: Command, page: &str) -> Option<String> {
    let (outputs, commands) = (tempfile::tempdir().unwrap(), runnable(page));
    let output = |index: usize| {
        String::from_utf8_lossy(&fs::read(outputs.path().join(index.to_string())).unwrap_or_default())
            .into_owned()
    };
    // At a terminal, curl shows no progress meter.
    fs::write(outputs.path().join(".curlrc"), "no-progress-meter\n").unwrap();
    shell.env("CURL_HOME", outputs.path());
    let mut script = "set -u -o pipefail\n".to_owned();
    for (index, command) in commands.iter().enumerate() {
        // Braces do not start a subshell, so `cd` and variables carry over to the next command.
        writeln!(script, "{{ {command}\n}} > \"$1/{index}\" 2>&1; echo $?").unwrap();
    }
    shell.args(["-c", &script, "bash"]).arg(outputs.path());
    let (_, codes, errors) = ended(shell.output().unwrap());
    let mut codes = codes.lines();
    for (index, command) in commands.iter().enumerate() {
        let (code, expected) = (codes.next().unwrap_or("none (the shell exited)"), expected_code(command));
        if code != expected {
            let output = output(index);
            return Some(format!("{command}\nexpected exit code {expected}, got {code}\n{output}{errors}"));
        }
    }
    let (mut printed, mut differences) = ((0..).map(output), String::new());
    for block in pages::blocks(page).into_iter().filter(|block| block.not_run.is_none()) {
        let output = printed.by_ref().take(block.commands.len()).collect::<Vec<_>>().join("\n");
        for line in block.samples.iter().filter_map(|sample| samples::first_missing(sample, &output)) {
            writeln!(differences, "a sample has the line\n{line}\nbut the output is\n{output}").unwrap();
        }
    }
    Some(differences).filter(|it| !it.is_empty())
}

/// Runs a page's commands against a new cluster, in a directory that also has the sample files.
fn run_page(page: &str) -> Option<String> {
    let is_sandbox = page.contains("\ndancu dev --sample\n");
    let directory = tempfile::tempdir().unwrap();
    for samples in ["cluster", "docs"] {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join(samples);
        std::os::unix::fs::symlink(source, directory.path().join(samples)).unwrap();
    }
    let port = base_port();
    let dev = Dev::start_with(
        &directory.path().join("dancu-dev"),
        port,
        if is_sandbox { &["--sample"] } else { &[] },
    );
    let mut shell = shell(directory.path());
    shell.env("DANCU_ENDPOINTS", dev.address(0));
    if !is_sandbox {
        shell.envs(
            VARIABLES.into_iter().zip(["tls", "operator_tls", "auditor_tls"].map(|key| dev.folder(key))),
        );
    }
    first_failure(shell, &with_ports(page, port))
}

#[test]
#[ignore = "slow"]
fn manual_examples_work_as_printed() {
    let (mut failures, mut total) = (Vec::new(), 0);
    for page in pages::all() {
        for block in pages::blocks(&page.text) {
            let Some(reason) = block.not_run else { continue };
            println!("{}: a block with {} samples is not run: {reason}", page.path, block.samples.len());
        }
        let commands = runnable(&page.text);
        if commands.is_empty() {
            continue;
        }
        let started = Instant::now();
        failures.extend(run_page(&page.text).map(|failure| format!("{}: {failure}", page.path)));
        println!("{}: ran {} commands in {:.1?}", page.path, commands.len(), started.elapsed());
        total += commands.len();
    }
    assert!(total > 0, "found no examples to run");
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

/// The page that a reader follows first, in the shell and with the cluster that the other pages then use.
const TUTORIAL: &str = "docs/getting-started.md";

#[test]
#[ignore = "slow"]
fn manual_pages_work_after_the_tutorial_and_leave_its_certificates_in_place() {
    let mut pages = pages::all();
    let tutorial = pages.remove(pages.iter().position(|page| page.path == TUTORIAL).unwrap());
    let created =
        tutorial.text.split("\"personal_id\": \"").skip(1).filter_map(|rest| rest.split('"').next());
    let created: Vec<&str> = created.collect();
    assert!(!created.is_empty(), "the tutorial creates nobody");
    for page in pages {
        for command in runnable(&page.text) {
            assert!(
                !created.iter().any(|id| command.contains(id)),
                "{}: the tutorial's person: {command}",
                page.path
            );
            // An exported variable would still be set when the reader turns to the next page.
            let uses_dev = page.text.contains("dancu-dev");
            assert!(
                !(uses_dev && command.starts_with("export DANCU_")),
                "{}: use options: {command}",
                page.path
            );
        }
    }
}

#[test]
#[ignore = "slow"]
fn manual_example_with_an_unexpected_exit_code_or_output_is_found() {
    let directory = tempfile::tempdir().unwrap();
    let failure = |page: &str| first_failure(shell(directory.path()), page);
    let block = |commands: &str| format!("```sh\n{commands}\n```\n");
    assert_eq!(failure(&(block("A=1\nfalse # fails: exit code 1") + &block("test $A = 1"))), None);
    assert_eq!(failure(&format!("<!-- not run: it fails -->\n{}", block("false"))), None);
    assert!(failure(&format!("<!-- not run: -->\n{}", block("false"))).is_some(), "a marker needs a reason");
    let shows = |sample: &str| {
        failure(&format!("{}{}```text\n{sample}\n```\n", block("echo a"), block("echo b"))).is_none()
    };
    assert_eq!(["a", "b"].map(shows), [false, true]);
    for commands in ["true\nfalse", "true # exit code 1", "false | cat", "exit 0", "echo $NO_SUCH_VARIABLE"] {
        assert!(failure(&block(commands)).is_some(), "{commands}");
    }
}
