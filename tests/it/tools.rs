//! Tests `dancu dev` and the other commands, run the way a user runs them.

use std::time::{Duration, Instant};

use dancu::cli::lab::fleet::Issuer;
use dancu_harness::command::{VARIABLES, dancu, ended, json, run};
use dancu_harness::dev::{Dev, base_port};
use dancu_harness::{TIMEOUT, people};
use serde_json::Value;

/// The linker drops the test support that no command calls. This binary shares tokio with the unit tests, so `scripts/check` and
/// `scripts/package` look for tokio's test clock in what is shipped.
#[test]
fn binary_has_test_hooks_only_with_debug_assertions() {
    let contains = |text: &str| {
        let mut grep = std::process::Command::new("grep");
        grep.args(["-qF", text]).arg(dancu_harness::program()).status().unwrap().success()
    };
    assert!(contains("the store has stopped"), "the search is blind");
    assert!(!contains("there is none to falsify"));
    for hook in ["DANCU_FAILPOINT", "DANCU_DEFECT"] {
        assert_eq!(contains(hook), cfg!(debug_assertions), "{hook}");
    }
}

/// The destructors of RocksDB's global objects must not run beside a background thread. The dynamic loader reports when they do.
#[test]
fn tools_run_exit_handlers_only_for_a_profile() {
    for is_profiled in [false, true] {
        let mut command = dancu(["version"]);
        command.env("LD_DEBUG", "files").envs(is_profiled.then_some(("LLVM_PROFILE_FILE", "/dev/null")));
        let (code, out, loader) = ended(command.output().unwrap());
        assert_eq!((code, out.is_empty(), loader.contains("calling fini")), (0, false, is_profiled));
    }
}

#[test]
fn tools_dev_is_ready_soon_and_keeps_its_data() {
    let folder = tempfile::tempdir().unwrap();
    let data = folder.path().join("data");
    let port = base_port();
    let dev = Dev::start_at(&data, port);
    let took = dev.started.elapsed();
    println!("dancu dev was ready after {took:.1?}");
    // Usually within three seconds; this limit allows for a busy machine.
    assert!(took < Duration::from_secs(15), "ready only after {took:.1?}");

    let (central, province) = (dev.address(0), dev.address(3));
    assert!(dev.folder("tls").is_absolute(), "it is exported, and used in any folder");
    let id = people::personal_id(1);
    let person = format!(
        r#"{{"personal_id":"{id}","birth_date":"1990-05-17","gender":"female","birth_name":{{"family":"Nguyễn","given":"Thúy"}}}}"#
    );
    let written = json(&mut dancu(["--json", "person", "create", "-e", &central, &person]), 0);
    // A second cluster, in another directory.
    let second = folder.path().join("second");
    let (code, _, err) = run(["dev", "--base-port", &port.to_string(), "--data", second.to_str().unwrap()]);
    assert!(code == 4 && err.contains(&format!("--base-port {}", port + 10)), "{err}");
    let verify = |name: &str, code| {
        let arguments = ["--json", "verify", "-e", &province, "--id", &id, "--name", name, "--born", "1990"];
        json(&mut dancu(arguments), code)
    };
    let verified = verify("Nguyễn Thúy", 0);
    assert!(verified["meta"]["revision"].as_u64() >= written["meta"]["revision"].as_u64());
    assert_eq!(verified["meta"]["served_by"], "province-1");
    assert_eq!(verify("Nguyễn Thùy", 1)["verdicts"][0]["verdict"], "no_match");
    let (code, _, err) = run(["verify", "-e", &province, "--id", &people::personal_id(2), "--name", "X"]);
    assert_eq!(code, 2, "{err}");
    let (code, _, err) = run(["person", "get", "-e", &province, "--id", &people::personal_id(2)]);
    assert_eq!(code, 1, "{err}");

    let patched = json(
        &mut dancu([
            "--json",
            "person",
            "patch",
            "-e",
            &province,
            "--id",
            &id,
            r#"{"birth_name":{"given":"Thùy"}}"#,
        ]),
        0,
    );
    let revision = patched["record_revision"].to_string();
    let got = json(&mut dancu(["--json", "person", "get", "-e", &central, "--id", &id]), 0);
    assert_eq!(got["person"]["birth_name"]["given"], "Thùy");
    assert_eq!(got["person"]["birth_name"]["family"], "Nguyễn");
    let history = json(&mut dancu(["--json", "person", "history", "-e", &central, "--id", &id]), 0);
    assert_eq!(history["versions"].as_array().unwrap().len(), 2);
    let status = json(&mut dancu(["--json", "cluster", "status", "-e", &central]), 0);
    assert_eq!(status["nodes"].as_array().unwrap().len(), 4);
    dev.interrupt();

    // Its nodes store each other's ports.
    let other = (port + 1).to_string();
    let (code, _, err) = ended(dancu(["dev", "--base-port", &other, "--data"]).arg(&data).output().unwrap());
    assert_eq!((code, err.contains(&port.to_string())), (2, true), "{err}");
    let dev = Dev::start_at(&data, port);
    println!("dancu dev was ready again after {:.1?}", dev.started.elapsed());
    let consistency = format!("at-least={revision}");
    let arguments =
        ["--json", "person", "get", "-e", &dev.address(3), "--id", &id, "--consistency", &consistency];
    assert_eq!(json(&mut dancu(arguments), 0)["person"]["birth_name"]["given"], "Thùy");
    dev.interrupt();
}

#[test]
fn tools_verify_distinguishes_match_mismatch_and_error() {
    let folder = tempfile::tempdir().unwrap();
    let dev = Dev::start(&folder.path().join("data"));
    let (address, id) = (dev.address(3), people::personal_id(7));
    let person = format!(
        r#"{{"personal_id":"{id}","birth_date":"1990","gender":"female","marital_status":"married",
            "birth_name":{{"family":"Nguyễn","middle":"Thị","given":"Thuý"}},
            "permanent_residence":{{"unit_code":"00001","unit_edition":"v63","detail":"Số 12"}}}}"#
    );
    json(&mut dancu(["--json", "person", "create", "-e", &address, &person]), 0);
    let verify = |claims: &[&str], expected: i32, rows: &[&str]| {
        let arguments = [&["verify", "-e", &address, "--id", &id], claims].concat();
        let (code, out, err) = run(&arguments);
        assert_eq!(code, expected, "{claims:?}: {out}{err}");
        // The alignment spaces do not matter.
        let words = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
        let lines: Vec<_> = out.lines().map(words).collect();
        assert_eq!(lines[0], "claim verdict strength note");
        assert_eq!(lines[1..=rows.len()], *rows, "{out}");
        let all = if code == 0 { "all claims match" } else { "NOT all claims match" };
        let is_dated = claims.iter().any(|it| it.starts_with("--on"));
        let passed = if is_dated { "NEEDS REVIEW" } else { "CONFIRMED" };
        let outcome = if code == 0 { passed } else { "NOT CONFIRMED" };
        assert_eq!(lines[rows.len() + 1..][..2], [all, outcome], "{out}");
        assert!(err.starts_with("revision "), "{err}");
    };

    // The claims have one word with the other tone mark placement, only a birth year, and a unit from the other edition that
    // contains the registered one.
    verify(
        &[
            "--name=nguyễn thị thúy",
            "--born=1990-05-17",
            "--residence=01@v34, Số 12",
            "--marital-status=married",
        ],
        0,
        &[
            "full_name match canonical",
            "birth_date match compared to the year",
            "marital_status match",
            "permanent_residence match exact",
        ],
    );
    verify(&["--age-at-least=18", "--on=2026-01-31"], 0, &["age match compared to the year"]);
    verify(&["--name=nguyễn thị thúy", "--require=exact"], 1, &["full_name no_match canonical"]);
    verify(
        &["--given=Thùy", "--gender=female"],
        1,
        &["given_name no_match folded only diacritics, spaces or punctuation differ", "gender match"],
    );
    // A value that the registry lacks is neither a match nor a mismatch.
    verify(&["--religion=00"], 1, &["religion not_available"]);
    let open = "age not_available compared to the year; the record's birth date is too imprecise to decide";
    verify(&["--age-at-least=18", "--on=2008-05-17"], 1, &[open]);
    // Nor is a malformed claim: the letter is U+00D0.
    let note =
        "family_name invalid_input has a letter that looks like Đ or đ and is another; use U+0110 or U+0111";
    verify(&["--family=\u{D0}ỗ", "--gender=male"], 2, &[note, "gender no_match"]);

    let nobody = people::personal_id(8);
    let failing = |arguments: &[&str], expected| {
        let (code, out, err) = run([&["verify", "--gender=female"], arguments].concat());
        assert_eq!((code, out.as_str()), (expected, ""), "{arguments:?}: {err}");
        assert!(!err.is_empty());
    };
    failing(&["-e", &address, "--id", &nobody], 2);
    failing(&["-e", &address, "--id", "12"], 2);
    failing(&["-e", &address, "--id", &id, "--residence=01"], 2);
    failing(&["-e", &address, "--id", &id, "--consistency=as-of=999999999"], 2);
    failing(&["-e", "127.0.0.1:9", "--id", &id, "--timeout=0.3"], 2);
    dev.interrupt();
}

#[test]
#[ignore = "needs an optimized binary"]
fn tools_killed_import_is_completed_by_a_second_run_without_duplicates() {
    const COUNT: u64 = 20_000;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("people.ndjson");
    let path = file.to_str().unwrap();
    let (code, _, err) = run(["generate", "--count", &COUNT.to_string(), "--seed", "7", "--output", path]);
    assert_eq!(code, 0, "{err}");
    let dev = Dev::start(&folder.path().join("data"));
    let address = dev.address(3);

    let mut first = dancu(["import", "-e", &address, "--chunk", "100", path]).spawn().unwrap();
    let begun = Instant::now();
    // The provincial node may lag behind the acknowledged writes, so the read specifies a minimum revision.
    let persons = |revision: &str| {
        let arguments = ["--json", "cluster", "digest", "-e", &address, "--at-least", revision];
        let digest = json(&mut dancu(arguments), 0);
        digest["persons"].as_u64().unwrap()
    };
    while persons("0") < COUNT / 10 {
        assert!(begun.elapsed() < TIMEOUT, "the import does not get on");
    }
    first.kill().unwrap();
    assert!(!first.wait().unwrap().success(), "the first import was not killed in time");
    let before = persons("0");

    let second = json(&mut dancu(["--json", "import", "-e", &address, "--chunk", "100", path]), 0);
    let held = persons(&second["revision"].to_string());
    println!("killed after {before} of {COUNT} people; the second run: {second}; held in the end: {held}");
    assert_eq!(second["rejected"], 0);
    assert_eq!(held, COUNT, "people were lost or doubled");

    // A third run, of the same file with a different chunk size, finds all people already registered.
    let third = json(&mut dancu(["--json", "import", "-e", &address, "--chunk", "777", path]), 0);
    assert_eq!((&third["created"], &third["existing"]), (&Value::from(0), &Value::from(COUNT)));

    // Invalid rows are listed with their lines; all others are imported.
    let odd = folder.path().join("odd.ndjson");
    let good = std::fs::read_to_string(&file).unwrap().lines().next().unwrap().to_owned();
    std::fs::write(&odd, format!("{good}\n{{\"shoe_size\": 38}}\n{{\"birth_date\": \"1990\"}}\n")).unwrap();
    let summary = json(dancu(["--json", "import", "-e", &address]).arg(&odd), 1);
    assert_eq!((&summary["existing"], &summary["rejected"]), (&Value::from(1), &Value::from(2)));
    let rejects = std::fs::read_to_string(folder.path().join("odd.ndjson.rejects.ndjson")).unwrap();
    let lines: Vec<Value> = rejects.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!((&lines[0]["line"], &lines[1]["line"]), (&Value::from(2), &Value::from(3)));
    assert!(
        !lines[1]["field"].as_str().unwrap().is_empty() && !lines[1]["reason"].as_str().unwrap().is_empty()
    );
    dev.interrupt();
}

#[test]
fn tools_report_errors_by_exit_code_and_message() {
    let (code, _, err) = run(["person", "get", "-e", "127.0.0.1:9", "--uid", "1", "--timeout", "0.3"]);
    assert_eq!(code, 3, "{err}");
    assert!(err.starts_with("dancu: ") && err.contains("127.0.0.1:9"), "{err}");
    let (code, _, err) = run(["person", "get", "-e", "nowhere", "--uid", "1"]);
    assert_eq!(code, 2, "{err}");
    let (code, _, err) = run(["import", "/no/such/file"]);
    assert_eq!((code, err.contains("/no/such/file")), (2, true), "{err}");
    // Units are looked up without a cluster.
    let (code, out, err) = run(["unit", "bac ninh", "--edition", "v34"]);
    assert!(
        code == 0 && out.lines().nth(1).is_some_and(|line| line.contains("24") && line.contains("Bắc Ninh")),
        "{out}{err}"
    );
    let (code, out, err) = run(["--json", "unit", "Số 12, P. Hoàn Kiếm, Hà Nội"]);
    assert!(code == 0 && out.contains("\"00070\"") && !out.contains("\"00073\""), "{out}{err}");
    assert_eq!(run(["unit", "Atlantis"]).0, 1);
    for usage in [&["verify", "--id", "001190000001"][..], &["person", "get"], &["nonsense"], &["node"]] {
        let (code, _, err) = run(usage);
        // Options set by the environment are not part of the usage error.
        assert!(code == 2 && !err.contains("--tls"), "{usage:?}: {err}");
    }
}

/// Scripts rely on these exit codes.
#[test]
#[ignore = "slow"]
fn tools_exit_with_3_when_no_node_is_reachable() {
    let folder = tempfile::tempdir().unwrap();
    let dev = Dev::start(&folder.path().join("data"));
    let port = |step: u16| {
        let (host, port) =
            dev.address(0).rsplit_once(':').map(|(h, p)| (h.to_owned(), p.to_owned())).unwrap();
        format!("{host}:{}", port.parse::<u16>().unwrap() + step)
    };
    let (clients, peers, http) = (port(0), port(100), port(200));
    let foreign = folder.path().join("foreign");
    let other = Issuer::of(&foreign, "STRANGER").unwrap();
    let own = dev.folder("tls");
    for (address, certificate, why) in [
        (&peers, Some(&own), "it is the address for other nodes"),
        (&http, Some(&own), "does not speak TLS"),
        (&http, None, "HTTP listener"),
        (&clients, None, "DANCU_TLS"),
        (&clients, Some(&other.agency_folder), "authority"),
    ] {
        for asked in [&["person", "get", "--uid", "1"][..], &["cluster", "status"]] {
            let mut command = dancu([asked, &["-e", address]].concat());
            for variable in VARIABLES {
                match certificate {
                    Some(folder) => command.env(variable, folder),
                    None => command.env_remove(variable),
                };
            }
            let (code, out, err) = ended(command.output().unwrap());
            assert!(code == 3 && out.is_empty() && err.contains(why), "{asked:?} {why}: {code} {err}");
        }
    }
    // A node that rejects a call still counts as reachable.
    let mut refused = dancu(["cluster", "digest", "-e", &clients]);
    let (code, _, err) = ended(refused.env("DANCU_OPERATOR_TLS", &own).output().unwrap());
    assert!(code == 2 && err.contains("this method is for operators"), "{code} {err}");
    dev.interrupt();
}

/// A cluster of real processes loses its leader and gains a province, under load.
#[test]
fn tools_demo_meets_its_expectations() {
    let told = json(&mut dancu(["--json", "demo", "--count", "2000"]), 0);
    println!("{told}");
    assert_eq!((&told["held"], &told["broken"]), (&Value::Bool(true), &serde_json::json!([])));
}

#[test]
#[ignore = "needs an optimized binary"]
fn tools_demo_receipt_is_accepted_by_another_jose_library() {
    let mut demo = dancu(["demo", "--count", "2000", "--receipt-check", "tests/python/check-receipt"]);
    let (code, out, err) = ended(demo.output().unwrap());
    assert!(code == 0 && out.contains("joserfc: signed by node"), "{out}{err}");
}

#[tokio::test(flavor = "multi_thread")]
async fn tools_and_nodes_warn_if_their_build_is_unoptimized() {
    let is_optimized = dancu_harness::is_optimized();
    let cluster = dancu_harness::Cluster::start(1, 0).await;
    let node = &cluster.fleet.nodes[0];
    let log = std::fs::read_to_string(node.log_file()).unwrap();
    assert_eq!(log.contains("unoptimized"), !is_optimized, "{log}");

    let mut bench = dancu(["--json", "bench", "--people=100", "--seconds=0.1", "--warm-up=0", "--clients=1"]);
    let (_, out, err) = ended(bench.args(["-e", &node.client_address()]).output().unwrap());
    assert_eq!(err.contains("unoptimized"), !is_optimized, "{err}");
    assert_eq!(serde_json::from_str::<Value>(&out).unwrap()["optimized"], is_optimized);
}

#[test]
fn tools_generate_the_same_people_for_the_same_seed() {
    let people = |count: &str, first: &str| {
        let (code, out, err) = run(["generate", "--count", count, "--seed", "3", "--first", first]);
        assert_eq!(code, 0, "{err}");
        out
    };
    assert_eq!(people("100", "0"), people("40", "0") + &people("60", "40"));
}

#[test]
fn tools_version_names_the_commit_of_a_checkout() {
    let (code, out, err) = run(["--version"]);
    assert_eq!(code, 0, "{err}");
    let build = if dancu_harness::is_optimized() { "" } else { " unoptimized" };
    assert_eq!(out, format!("dancu {}{build}\n", env!("DANCU_VERSION")));
    let commit = env!("DANCU_VERSION").strip_prefix(env!("CARGO_PKG_VERSION")).unwrap();
    let is_hash = |hash: &str| hash.len() >= 7 && hash.bytes().all(|byte| byte.is_ascii_hexdigit());
    let hash = commit.strip_prefix(" (").and_then(|rest| rest.strip_suffix(')'));
    let is_checkout = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join(".git").exists();
    assert!(if is_checkout { hash.is_some_and(is_hash) } else { commit.is_empty() }, "{out}");
    assert_eq!(run(["version"]).1, out);
}

#[test]
fn tools_survive_a_closed_pipe_and_keep_their_exit_code() {
    let folder = tempfile::tempdir().unwrap();
    let dev = Dev::start(&folder.path().join("data"));
    let endpoint = dev.address(0);
    let person = r#"{"birth_name": {"given": "An"}, "birth_date": "1990-05-17", "gender": "male"}"#;
    for (code, words) in [
        (0, &["person", "create", person, "-e", &endpoint][..]),
        (0, &["person", "get", "uid=1", "-e", &endpoint]),
        (1, &["person", "get", "uid=2", "-e", &endpoint]),
        (0, &["event", "death", "uid=1", "-e", &endpoint]),
        (0, &["stats", "--exact", "--csv", "-e", &endpoint]),
        (0, &["generate", "--count", "10"]),
        (0, &["--help"]),
        (2, &["person", "get"]),
        (2, &["import", "missing.ndjson", "-e", &endpoint]),
    ] {
        let (reader, writer) = std::io::pipe().unwrap();
        drop(reader);
        let status = dancu(words).stdout(writer.try_clone().unwrap()).stderr(writer).status().unwrap();
        assert_eq!(status.code(), Some(code), "{words:?}");
    }
    dev.interrupt();
}

#[test]
fn tools_policy_show_fits_a_pager() {
    let folder = tempfile::tempdir().unwrap();
    let dev = Dev::start(&folder.path().join("data"));
    let (endpoint, policies) = (dev.address(0), concat!(env!("CARGO_MANIFEST_DIR"), "/cluster/policy.toml"));
    assert_eq!(run(["policy", "apply", policies, "-e", &endpoint]).0, 0);
    for language in ["en", "vi"] {
        let (code, out, err) = run(["policy", "show", "--lang", language, "-e", &endpoint]);
        assert!(code == 0 && out.contains("BANK01") && out.contains("know-your-customer"), "{out}{err}");
        assert!(out.lines().all(|line| line.chars().count() <= 120), "{out}");
    }
    dev.interrupt();
}

#[test]
fn tools_completion_prints_the_scripts_of_the_package() {
    let folder = tempfile::tempdir().unwrap();
    assert_eq!(run(["man", folder.path().to_str().unwrap()]).0, 0);
    for (shell, file) in [("bash", "dancu.bash"), ("fish", "dancu.fish"), ("zsh", "_dancu")] {
        let (code, script, err) = run(["completion", shell]);
        assert!(code == 0 && script.contains("endpoints"), "{shell}: {err}");
        assert!(script == std::fs::read_to_string(folder.path().join(file)).unwrap(), "{shell}");
    }
    assert_eq!(run(["completion", "cmd"]).0, 2);
}
