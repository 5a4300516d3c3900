//! Customizes clap's help and error output.
//!
//! The help lists the commands in groups, and lists a command's own options before the shared ones. The submodule `examples` adds
//! examples to the help. The submodule `connection` replaces the descriptions of the connection options with a single line.
//!
//! Clap's built-in messages exist only in English. For Vietnamese, this module therefore supplies all headings and annotations
//! (such as "default"), and rebuilds each usage error from the error kind and details that clap reports. The descriptions of
//! commands and options, and the errors of value parsers, are already translated when they get here.

mod connection;
mod examples;
#[cfg(test)]
pub mod tests;

use std::error::Error;
use std::ffi::OsString;
use std::io::Write;
use std::process::ExitCode;

use clap::builder::{PossibleValue, Resettable, StyledStr, Styles};
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, ArgAction, ArgMatches, Command};
use dancu_ui::language::{Text, is_vietnamese, localize, tr, word};
use dancu_ui::options::CONNECTION;

use crate::m;

/// The groups of commands, with their titles.
fn groups() -> [(&'static str, &'static [&'static str]); 7] {
    [
        (
            "Clusters",
            &["node", "cluster", "console", "support-bundle", "recover", "backup", "restore", "certs"],
        ),
        ("Whole populations", &["import", "load"]),
        (
            tr(m::HELP_GROUP_REGISTER),
            &[
                "person",
                "event",
                "uin",
                "credential",
                "eid",
                "household",
                "request",
                "residents",
                "book",
                "attributes",
                "procedures",
                "unit",
                "stats",
            ],
        ),
        ("Access control and audit", &["policy", "consent", "feed", "audit"]),
        (
            "Verification (exit code 0: match, 1: not; verify --strict requires CONFIRMED)",
            &["verify", "check", "link", "receipt"],
        ),
        ("Lab (for development and tests, not for production)", &["dev", "demo", "generate", "bench"]),
        (tr(m::HELP_GROUP_USAGE), &[connection::TOPIC, "completion", "version"]),
    ]
}

/// Second names for the commands whose first name is hard to guess.
const ALIASES: [(&str, &str); 4] =
    [("uin", "personal-id"), ("attributes", "fields"), ("check", "check-list"), ("link", "verify-link")];

/// Adds the aliases, the examples and the help topic, groups the commands with ungrouped ones last, and hides empty default values.
pub fn arranged(command: Command) -> Command {
    let shown = |arg: Arg| {
        let is_empty = matches!(arg.get_default_values(), [only] if only.is_empty());
        if is_empty { arg.hide_default_value(true) } else { arg }
    };
    let with_aliases = |command: Command| {
        let alias = ALIASES.into_iter().find(|(name, _)| *name == command.get_name());
        command.visible_aliases(alias.map(|(_, alias)| alias))
    };
    let command = examples::added(command.mut_subcommands(with_aliases).subcommand(connection::topic()), "");
    grouped(with_each_arg(command, &shown))
}

/// Joins the summary of a command and its details into the description for the long help.
pub fn paragraphs(summary: Text, details: Text) -> String {
    format!("{}\n\n{}", tr(summary), tr(details))
}

/// Applies `change` to every option and argument, including those of subcommands.
pub fn with_each_arg(command: Command, change: &dyn Fn(Arg) -> Arg) -> Command {
    command.mut_args(change).mut_subcommands(|subcommand| with_each_arg(subcommand, change))
}

/// Replaces the English that clap adds to the help, if the reader's language is another one.
fn translated(command: Command) -> Command {
    if !is_vietnamese() {
        return command;
    }
    let version = Arg::new("version").short('V').long("version").action(ArgAction::Version);
    let command = command.disable_version_flag(true).arg(version.help(tr(m::HELP_VERSION_OPTION)));
    let mut command = grouped(translate_command(command));
    // Clap adds the `help` subcommand only when the command is built.
    command.build();
    with_help_command(command)
}

/// Translates a command and its subcommands, replacing each of clap's built-in English strings.
fn translate_command(command: Command) -> Command {
    let template =
        format!("{{about-with-newline}}\n{} {{usage}}\n\n{{all-args}}{{after-help}}", usage_heading());
    let help = Arg::new("help").short('h').long("help").action(ArgAction::Help).display_order(usize::MAX);
    let help = help.help(tr(m::HELP_HELP_OPTION)).help_heading(None);
    let command = command.disable_help_flag(true).arg(help);
    let command = command.help_template(template);
    let command = command
        .subcommand_help_heading(tr(m::HELP_COMMANDS))
        .subcommand_value_name(tr(m::HELP_COMMAND_PLACEHOLDER));
    // Clap orders headings by their first argument, and `mut_arg` moves an argument to the end.
    let mut args: Vec<Arg> = command.get_arguments().cloned().collect();
    args.sort_by_key(|arg| (arg.get_help_heading().is_some(), !arg.is_positional()));
    let translate = |command: Command, (place, arg): (usize, &Arg)| {
        command.mut_arg(arg.get_id(), |arg| translated_arg(arg, place))
    };
    args.iter().enumerate().fold(command, translate).mut_subcommands(translate_command)
}

/// Translates the heading and the annotations of an argument. `place` fixes the order of positional arguments, which clap
/// would otherwise sort like options when they have a custom heading.
fn translated_arg(arg: Arg, place: usize) -> Arg {
    let notes = [possible_values_text(&arg), notes(&arg)].concat();
    let with_notes = |text: &StyledStr| StyledStr::from(format!("{text}{notes}"));
    let [help, long_help] = [arg.get_help(), arg.get_long_help()].map(|text| text.map(with_notes));
    let usual = if arg.is_positional() { m::HELP_ARGUMENTS } else { m::HELP_OPTIONS };
    let heading =
        [CONNECTION, m::HELP_CLAIMS].into_iter().find(|own| arg.get_help_heading() == Some(tr(*own)));
    let arg = if arg.is_positional() { arg.display_order(place) } else { arg };
    let arg = arg
        .help_heading(tr(heading.unwrap_or(usual)))
        .help(Resettable::from(help))
        .long_help(Resettable::from(long_help));
    // Clap permits these two settings only for arguments with values.
    let takes_values = arg.get_action().takes_values();
    arg.hide_possible_values(takes_values).hide_default_value(takes_values).hide_env(true)
}

fn usage_heading() -> String {
    let style = *Styles::default().get_usage();
    format!("{style}{}:{style:#}", tr(m::HELP_USAGE))
}

/// Formats the environment variable and the default value of an option.
fn notes(arg: &Arg) -> String {
    let variable = arg.get_env().map(|name| {
        let value = std::env::var_os(name).unwrap_or_default();
        localize(m::HelpEnvironment { assignment: format!("{}={}", name.display(), value.display()) })
    });
    let defaults = arg.get_default_values().iter().filter(|_| !arg.is_hide_default_value_set());
    let defaults = defaults.map(|value| localize(m::HelpDefault { value: value.display() }));
    variable.into_iter().chain(defaults).flat_map(|note| [" ".to_owned(), note]).collect()
}

fn with_help_command(command: Command) -> Command {
    command.mut_subcommands(|command| match command.get_name() {
        "help" => command.about(tr(m::HELP_HELP_COMMAND)),
        _ => with_help_command(command),
    })
}

/// Formats the possible values of an option, with their translations.
fn possible_values_text(arg: &Arg) -> String {
    let in_words = |value: &PossibleValue| match (value.get_name(), word(value.get_name())) {
        (name, meaning) if meaning == name.replace('_', " ") => name.to_owned(),
        (name, meaning) => format!("{name} ({meaning})"),
    };
    let values = arg.get_possible_values();
    if values.is_empty() || !arg.get_action().takes_values() {
        return String::new();
    }
    format!(": {}", values.iter().map(in_words).collect::<Vec<_>>().join(", "))
}

/// Prints the help, version or usage error that clap returned, and returns the exit code.
pub fn print(error: clap::Error) -> ExitCode {
    let (is_usage_error, exit_code) = (error.use_stderr(), error.exit_code());
    let text = rendered(error);
    // A closed pipe is not an error.
    let _ = if is_usage_error {
        write!(anstream::stderr(), "{text}")
    } else {
        write!(anstream::stdout(), "{text}")
    };
    ExitCode::from(u8::try_from(exit_code).unwrap_or(2))
}

fn rendered(error: clap::Error) -> String {
    examples::restored(&in_words(error))
}

fn in_words(error: clap::Error) -> String {
    if !is_vietnamese() {
        return error.render().ansi().to_string();
    }
    let Some(usage_error) = usage_error(&error) else { return translate_placeholder(&error.render()) };
    let style = *Styles::default().get_error();
    let mut paragraphs = vec![format!("{style}{}:{style:#} {usage_error}", tr(m::USAGE_ERROR))];
    paragraphs.extend(tips(&error).map(|tip| format!("  {tip}")));
    if let Some(ContextValue::StyledStr(usage)) = error.get(ContextKind::Usage) {
        // Replace the first word, which is clap's English heading.
        let usage = translate_placeholder(usage);
        paragraphs.extend(usage.split_once(' ').map(|(_, usage)| format!("{} {usage}", usage_heading())));
    }
    paragraphs.push(localize(m::UsageSeeHelp { option: "'--help'" }));
    paragraphs.join("\n\n") + "\n"
}

/// Translates the `[OPTIONS]` placeholder in a usage line, for which clap has no setting.
fn translate_placeholder(text: &StyledStr) -> String {
    text.ansi().to_string().replace("[OPTIONS]", tr(m::HELP_OPTIONS_PLACEHOLDER))
}

/// Returns the translated message of a usage error, or `None` if the error is a request for help or the version.
fn usage_error(error: &clap::Error) -> Option<String> {
    use ContextKind::{InvalidArg, InvalidSubcommand, InvalidValue, PriorArg};
    let [arg, value, command, prior] = [InvalidArg, InvalidValue, InvalidSubcommand, PriorArg]
        .map(|kind| error.get(kind).map(ToString::to_string).unwrap_or_default());
    let why = error.source().map(|why| format!(": {why}")).unwrap_or_default();
    Some(match error.kind() {
        ErrorKind::DisplayHelp
        | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand
        | ErrorKind::DisplayVersion => return None,
        ErrorKind::MissingRequiredArgument => localize(m::UsageMissingArguments { arguments: arg }),
        ErrorKind::MissingSubcommand => localize(m::UsageMissingCommand { command }),
        ErrorKind::InvalidSubcommand => localize(m::UsageUnknownCommand { command }),
        ErrorKind::UnknownArgument => localize(m::UsageUnknownArgument { argument: arg }),
        ErrorKind::InvalidValue if value.is_empty() => localize(m::UsageMissingValue { argument: arg }),
        ErrorKind::InvalidValue | ErrorKind::ValueValidation | ErrorKind::TooManyValues => {
            localize(m::UsageInvalidValue { value, argument: arg }) + &why
        }
        ErrorKind::ArgumentConflict if arg == prior => localize(m::UsageRepeated { argument: arg }),
        ErrorKind::ArgumentConflict => {
            let other = if prior.is_empty() { tr(m::USAGE_OTHER_OPTIONS) } else { &prior };
            localize(m::UsageConflict { argument: arg + &command, other })
        }
        ErrorKind::InvalidUtf8 => localize(m::USAGE_NOT_UNICODE),
        _ => localize(m::UsageMalformed { argument: arg }),
    })
}

/// Returns suggestions for what the user may have meant.
fn tips(error: &clap::Error) -> impl Iterator<Item = String> {
    let said = |kind| error.get(kind).map(ToString::to_string).filter(|said| !said.is_empty());
    let valid = said(ContextKind::ValidValue).or_else(|| said(ContextKind::ValidSubcommand));
    let similar = [ContextKind::SuggestedSubcommand, ContextKind::SuggestedArg, ContextKind::SuggestedValue];
    let escaped = said(ContextKind::InvalidArg).map(|arg| format!("'-- {arg}'"));
    let escaped = escaped.filter(|it| said(ContextKind::Suggested).is_some_and(|tips| tips.contains(it)));
    let tips = [
        valid.map(|valid| localize(m::UsagePossibleValues { values: valid })),
        similar.into_iter().find_map(said).map(|similar| localize(m::UsageSimilar { similar })),
        escaped.map(|escaped| localize(m::UsageEscape { escaped })),
    ];
    tips.into_iter().flatten()
}

/// Parses the command line. Use [`print()`] to show the error, which is in the reader's language and has the connection options folded.
///
/// # Errors
/// If the command line is invalid, or requests help or the version, which clap also reports as errors.
pub fn read(command: Command, words: &[OsString]) -> Result<ArgMatches, clap::Error> {
    let mut command = translated(examples::protected(connection::folded(command)));
    let matches = command.try_get_matches_from_mut(words)?;
    if matches.subcommand_name() == Some(connection::TOPIC) {
        return command.try_get_matches_from(["dancu", connection::TOPIC, "--help"]);
    }
    Ok(matches)
}

fn grouped(command: Command) -> Command {
    let shown = command.get_subcommands().filter(|command| !command.is_hide_set());
    let label = |command: &Command| command.get_name_and_visible_aliases().join(", ");
    let known: Vec<&Command> = shown.collect();
    let width = known.iter().map(|command| label(command).len()).max().unwrap_or_default();
    let grouped: Vec<&str> = groups().into_iter().flat_map(|(_, names)| names).copied().collect();
    let others: Vec<&str> =
        known.into_iter().map(Command::get_name).filter(|name| !grouped.contains(name)).collect();
    let mut text = String::new();
    for (title, names) in groups().into_iter().chain([("Others", others.as_slice())]) {
        let line =
            |command: &Command| Some(format!("  {:width$}  {}\n", label(command), command.get_about()?));
        let lines: String = names.iter().filter_map(|name| line(command.find_subcommand(name)?)).collect();
        if !lines.is_empty() {
            text += &format!("\n{title}:\n{lines}");
        }
    }
    let (usage, options) = (usage_heading(), tr(m::HELP_OPTIONS));
    command.help_template(format!("{{about}}\n\n{usage} {{usage}}\n{text}\n{options}:\n{{options}}\n"))
}
