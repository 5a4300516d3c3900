//! Generates man pages and shell completions from the clap definition. `dancu completion` prints the completions for one shell.
//! `dancu man`, a hidden command, writes all the man pages and completions that go into the release packages.

use std::fs;
use std::io::{self, Write as _};
use std::path::PathBuf;
use std::process::ExitCode;

use clap_complete::Shell;
use dancu_ui::Failure;
use dancu_ui::failure::file_failure;
use dancu_ui::language::tr;
use dancu_ui::output::is_read;

use crate::m;

/// The target.
#[derive(clap::Args)]
pub struct Args {
    /// Directory for the files; created if it is missing
    #[arg(value_name = "DIR")]
    folder: PathBuf,
}

/// Writes a man page for each command and the completions of bash, fish and zsh.
///
/// # Errors
/// An input failure when a file cannot be written.
pub fn run(args: &Args, mut command: clap::Command) -> Result<ExitCode, Failure> {
    let folder = &args.folder;
    let failed = |error| file_failure("write to", folder, &error);
    fs::create_dir_all(folder).map_err(failed)?;
    clap_mangen::generate_to(command.clone(), folder).map_err(failed)?;
    for shell in [Shell::Bash, Shell::Fish, Shell::Zsh] {
        clap_complete::generate_to(shell, &mut command, "dancu", folder).map_err(failed)?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Options of `dancu completion`.
#[derive(clap::Args)]
pub struct Completion {
    #[arg(help = tr(m::HELP_COMPLETION_SHELL))]
    shell: Shell,
}

/// Prints the completion script for a shell.
///
/// # Errors
/// As [`is_read`].
pub fn completion(args: &Completion, mut command: clap::Command) -> Result<ExitCode, Failure> {
    // The generator panics if it cannot write, for example to a closed pipe.
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut command, "dancu", &mut script);
    is_read(io::stdout().write_all(&script))?;
    Ok(ExitCode::SUCCESS)
}

#[cfg(test)]
mod tests {
    use clap::Command;

    use super::*;

    #[test]
    fn man_pages_and_completions_have_the_connection_options() {
        let folder = tempfile::tempdir().unwrap();
        run(&Args { folder: folder.path().to_owned() }, crate::documented()).unwrap();
        let read = |name: &str| fs::read_to_string(folder.path().join(name)).unwrap().replace('\\', "");
        for file in ["dancu-person-get.1", "dancu.bash", "_dancu"] {
            assert!(
                ["--endpoints", "--operator-tls", "--id"].iter().all(|option| read(file).contains(option)),
                "{file}"
            );
        }
        assert!(read("dancu-person-get.1").contains("  dancu person get 001190987654"));
    }

    #[test]
    fn every_visible_command_has_a_man_page_and_completions() {
        let parent = tempfile::tempdir().unwrap();
        let folder = parent.path().join("new");
        let cluster = Command::new("cluster").subcommand(Command::new("add").about("Add a node"));
        let command = Command::new("dancu").subcommands([cluster, Command::new("secret").hide(true)]);
        run(&Args { folder: folder.clone() }, command).unwrap();
        let read = |name: &str| fs::read_to_string(folder.join(name)).unwrap_or_default();
        assert!(read("dancu.1").contains("dancu\\-cluster(1)"), "{}", read("dancu.1"));
        assert!(read("dancu-cluster-add.1").contains("Add a node"));
        assert!(!folder.join("dancu-secret.1").exists());
        for completions in ["dancu.bash", "dancu.fish", "_dancu"] {
            assert!(read(completions).contains("cluster"), "{completions}");
        }
    }
}
