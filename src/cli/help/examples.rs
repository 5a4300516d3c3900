//! Adds examples to the help of commands, and keeps clap from wrapping them.
//!
//! In the help, the indented lines after the options are example code, which readers copy. Clap wraps all text at spaces, so
//! [`protected`] replaces the spaces in these lines before clap renders the help, and [`restored`] puts them back. Man pages do
//! not need this, because they leave indented lines intact.

use clap::Command;
use clap::builder::{Resettable, StyledStr};
use dancu_ui::language::tr;

use crate::m;

/// One command line per line. Each appears in the help of the command that it runs.
const EXAMPLES: &str = include_str!("examples.txt");

/// The substitute for a space: a character of Unicode's private use area.
const FIXED_SPACE: &str = "\u{e000}";

/// Adds the examples of a command and its subcommands. `parents` has the names of the commands above it, each followed by a space.
pub fn added(command: Command, parents: &str) -> Command {
    let path = format!("{parents}{} ", command.get_name());
    if command.has_subcommands() {
        return command.mut_subcommands(|subcommand| added(subcommand, &path));
    }
    let own: Vec<&str> = EXAMPLES.lines().filter(|line| format!("{line} ").starts_with(&path)).collect();
    if own.is_empty() {
        return command;
    }
    let short = format!("{}:\n{}", tr(m::HELP_EXAMPLES), indented(&own.join("\n")));
    let rest = command.get_after_long_help().map(ToString::to_string).unwrap_or_default();
    let rest = match rest.split_once("\n\n") {
        // The help of `import` ends with a heading and a TOML file.
        Some((heading, mapping)) if command.get_name() == "import" => {
            format!("{heading}\n\n{}", indented(mapping))
        }
        _ => rest,
    };
    let long = format!("{short}\n\n{rest}").trim_end().to_owned();
    command.after_help(short).after_long_help(long)
}

fn indented(text: &str) -> String {
    text.lines().map(|line| format!("  {line}").trim_end().to_owned()).collect::<Vec<_>>().join("\n")
}

/// Replaces the spaces in the examples of a command and its subcommands.
pub fn protected(command: Command) -> Command {
    let protect = |text: &StyledStr| {
        let line =
            |line: &str| if line.starts_with(' ') { line.replace(' ', FIXED_SPACE) } else { line.to_owned() };
        StyledStr::from(text.to_string().lines().map(line).collect::<Vec<_>>().join("\n"))
    };
    let [short, long] = [command.get_after_help(), command.get_after_long_help()]
        .map(|text| Resettable::from(text.map(protect)));
    command.after_help(short).after_long_help(long).mut_subcommands(protected)
}

/// Restores the spaces in a rendered help.
pub fn restored(help: &str) -> String {
    help.replace(FIXED_SPACE, " ")
}

#[cfg(test)]
mod tests {
    use std::ffi::OsString;

    use clap::FromArgMatches as _;
    use dancu_lists::import;
    use dancu_ui::language::{Language, within};

    use super::*;
    use crate::help::tests::output;

    /// A command and all commands below it.
    fn all(command: &Command) -> Vec<&Command> {
        command.get_subcommands().flat_map(all).chain([command]).collect()
    }

    #[test]
    #[ignore = "slow"]
    fn every_example_is_shown_and_parses() {
        let command = crate::command();
        let helps = all(&command).into_iter().filter_map(Command::get_after_long_help);
        let helps = helps.map(ToString::to_string).collect::<Vec<_>>().join("\n");
        let shown: Vec<&str> =
            helps.lines().filter(|line| line.starts_with("  dancu ")).map(str::trim).collect();
        for example in EXAMPLES.lines() {
            assert!(shown.contains(&example), "no help shows: {example}");
        }
        for example in shown {
            let words = shlex::split(example).unwrap().into_iter().take_while(|word| word != ">");
            let matches = crate::parse(&words.map(OsString::from).collect::<Vec<_>>());
            let parsed = matches.and_then(|matches| crate::Cli::from_arg_matches(&matches).map(drop));
            parsed.unwrap_or_else(|error| panic!("{example}: {error}"));
        }
    }

    #[test]
    fn every_command_has_an_example() {
        let command = crate::command();
        let leaves = all(&command).into_iter().filter(|it| !it.has_subcommands() && !it.is_hide_set());
        let bare = leaves.filter(|it| it.get_after_help().is_none()).map(Command::get_name);
        assert_eq!(bare.collect::<Vec<_>>(), [crate::help::connection::TOPIC]);
    }

    #[test]
    fn long_examples_are_not_wrapped() {
        let example = EXAMPLES.lines().find(|line| line.starts_with("dancu person create")).unwrap();
        assert!(example.chars().count() > 110, "it is longer than the widest help");
        for language in [Language::En, Language::Vi] {
            for flag in ["-h", "--help"] {
                let help = within(language, || output(&format!("dancu person create {flag}")));
                assert!(help.contains(&format!("\n  {example}\n")), "{help}");
            }
        }
    }

    #[test]
    fn mapping_in_the_help_is_valid_toml() {
        for (language, mapping) in [Language::En, Language::Vi].into_iter().zip(import::EXAMPLES) {
            let help = within(language, || output("dancu import --help"));
            let shown = indented(mapping);
            assert!(help.contains(&shown), "{help}");
            assert_eq!(shown.parse::<toml::Table>().unwrap(), mapping.parse::<toml::Table>().unwrap());
        }
    }
}
