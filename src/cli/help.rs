//! Customizes clap's help and error output.
//!
//! The help lists the commands in groups, and a command's own options before the shared ones. Clap only has English messages, so
//! for Vietnamese this module supplies all headings and annotations, and rebuilds usage errors from their kind and context. The help
//! texts themselves, and the errors of value parsers, are already in the reader's language.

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
fn groups() -> [(&'static str, &'static [&'static str]); 5] {
    [
        (
            "Clusters",
            &["node", "cluster", "console", "recover", "backup", "restore", "certs", "dev", "demo", "bench"],
        ),
        ("Whole populations", &["generate", "import", "load"]),
        (
            tr(m::HELP_GROUP_REGISTER),
            &[
                "person",
                "event",
                "uin",
                "credential",
                "eid",
                "household",
                "attributes",
                "procedures",
                "unit",
                "stats",
            ],
        ),
        ("Access control and audit", &["policy", "consent", "feed", "audit"]),
        ("Verification (exit code 0: confirmed, 1: not)", &["verify", "check", "link", "receipt"]),
    ]
}

/// Groups the commands in the help, with ungrouped ones last, and hides empty default values.
pub fn arranged(command: Command) -> Command {
    let shown = |arg: Arg| {
        let is_empty = matches!(arg.get_default_values(), [only] if only.is_empty());
        if is_empty { arg.hide_default_value(true) } else { arg }
    };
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
pub fn translated(command: Command) -> Command {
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
    let text = in_words(error);
    // A closed pipe is not an error.
    let _ = if is_usage_error {
        write!(anstream::stderr(), "{text}")
    } else {
        write!(anstream::stdout(), "{text}")
    };
    ExitCode::from(u8::try_from(exit_code).unwrap_or(2))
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

/// Parses the command line. The usage line in an error omits the connection options, which clap would otherwise list even if only
/// the environment sets them.
///
/// # Errors
/// If the command line is invalid, or requests help or the version, which clap also reports as errors.
pub fn read(
    command: Command,
    words: impl IntoIterator<Item = OsString> + Clone,
) -> Result<ArgMatches, clap::Error> {
    match command.clone().try_get_matches_from(words.clone()) {
        Err(error) if error.use_stderr() => {
            let hidden = |arg: Arg| {
                let is_connection_option = arg.get_help_heading() == Some(tr(CONNECTION));
                if is_connection_option { arg.hide(true) } else { arg }
            };
            with_each_arg(command, &hidden).try_get_matches_from(words)
        }
        read => read,
    }
}

fn grouped(command: Command) -> Command {
    let shown = command.get_subcommands().filter(|command| !command.is_hide_set());
    let known: Vec<&str> = shown.map(Command::get_name).collect();
    let width = known.iter().map(|name| name.len()).max().unwrap_or_default();
    let grouped: Vec<&str> = groups().into_iter().flat_map(|(_, names)| names).copied().collect();
    let others: Vec<&str> = known.into_iter().filter(|name| !grouped.contains(name)).collect();
    let mut text = String::new();
    for (title, names) in groups().into_iter().chain([("Others", others.as_slice())]) {
        let about = |name: &&str| command.find_subcommand(name)?.get_about().map(ToString::to_string);
        let lines = names.iter().filter_map(|name| Some(format!("  {name:width$}  {}\n", about(name)?)));
        let lines: String = lines.collect();
        if !lines.is_empty() {
            text += &format!("\n{title}:\n{lines}");
        }
    }
    let (usage, options) = (usage_heading(), tr(m::HELP_OPTIONS));
    command.help_template(format!("{{about}}\n\n{usage} {{usage}}\n{text}\n{options}:\n{{options}}\n"))
}

#[cfg(test)]
mod tests {
    use dancu_ui::language::{Language, within};

    use super::*;

    /// Returns the Vietnamese help or error output for a command line.
    fn answer(words: &str) -> String {
        let words = words.split(' ').map(OsString::from);
        let read = || read(translated(crate::command()), words).map_err(in_words);
        within(Language::Vi, read).expect_err("it is no complete command")
    }

    #[test]
    fn help_of_clerk_commands_is_translated() {
        /// The description of a command and the help of each argument, each with the name of its owner.
        fn texts(command: &Command) -> Vec<(String, String)> {
            let name = command.get_name();
            let text = |text: Option<&StyledStr>| text.map(ToString::to_string).unwrap_or_default();
            let help = |arg: &Arg| (format!("{name} {}", arg.get_id()), text(arg.get_help()));
            let own = command.get_arguments().map(help).chain([(name.to_owned(), text(command.get_about()))]);
            own.chain(command.get_subcommands().flat_map(texts)).collect()
        }
        let commands = [Language::En, Language::Vi].map(|language| within(language, crate::command));
        let (_, register) = groups().into_iter().find(|(_, names)| names.contains(&"person")).unwrap();
        for name in register.iter().chain(&["verify", "link"]) {
            let [english, vietnamese] = commands
                .each_ref()
                .map(|command| texts(command.find_subcommand(name).expect("it is a command")));
            let missing: Vec<_> = english.iter().filter(|text| vietnamese.contains(text)).collect();
            assert!(missing.is_empty(), "{name}: {missing:#?}");
        }
    }

    #[test]
    fn usage_errors_are_translated() {
        let english =
            ["rror", "sage", "ption", "ound", "xist", "alue", "equired", "try", "laims", "alse", "env"];
        for words in [
            "dancu person",
            "dancu person got --uid 1",
            "dancu person get",
            "dancu person get --uid 1 --uid 2",
            "dancu person get --uid 1 --old-id 123456789",
            "dancu person get --uidd 1",
            "dancu event marriage --uidd",
            "dancu person get --uid",
            "dancu event marriage 001190000001 --on 2026-13-01",
            "dancu event move --id uid=1 --to 00070@v34 --kind forever",
            "dancu event move --help",
            "dancu verify -h",
        ] {
            let text = answer(words);
            let found: Vec<_> = english.into_iter().filter(|word| text.contains(word)).collect();
            assert!(found.is_empty(), "{found:?} in: {text}");
        }
        let refused = answer("dancu event marriage uid=1 uid=2 --on 2026-13-01");
        assert!(refused.contains("tháng phải từ 1 đến 12"), "{refused}");
    }

    #[test]
    fn translated_help_has_no_english_from_clap() {
        fn all(command: &Command, words: &str) -> Vec<String> {
            let words = format!("{words}{} ", command.get_name());
            let below = command.get_subcommands().flat_map(|command| all(command, &words));
            below.chain(["-h", "--help"].map(|flag| format!("{words}{flag}"))).collect()
        }
        let command = within(Language::Vi, || translated(crate::command()));
        for words in all(&crate::command(), "") {
            let help = command.clone().try_get_matches_from(words.split(' ')).expect_err("it asks for help");
            let help = within(Language::Vi, || in_words(help));
            let english = [
                "Usage",
                "OPTIONS",
                "Options:",
                "Arguments:",
                "Commands:",
                "Print help",
                "Print this",
                "[env",
            ];
            assert!(
                help.contains("Cách dùng:") && !english.iter().any(|word| help.contains(word)),
                "{words}: {help}"
            );
        }
    }

    #[test]
    fn translated_help_keeps_its_order_and_notes() {
        for words in ["dancu person merge --help", "dancu help person merge"] {
            let help = answer(words).split_whitespace().collect::<Vec<_>>().join(" ");
            let parts = [
                "Đối số:",
                "được giữ",
                "Hồ sơ trùng",
                "Tùy chọn:",
                "--json",
                "Kết nối:",
                "[biến: DANCU_ENDPOINTS=",
            ];
            let places = parts.map(|part| help.find(part));
            assert!(places[0].is_some() && places.is_sorted(), "{places:?} in: {help}");
            assert!(help.contains("[mặc định: 127.0.0.1:7001]"), "{help}");
        }
        let help = answer("dancu verify -h");
        assert!(help.find("Xem trợ giúp").is_some_and(|at| help[at..].contains("ít nhất một:")), "{help}");
        assert!(answer("dancu --version").starts_with("dancu 0."));
    }

    #[test]
    fn mapping_example_is_translated() {
        let vietnamese = answer("dancu import --help");
        assert!(vietnamese.contains("\"Ngày sinh\" = ") && !vietnamese.contains("\"Born\""), "{vietnamese}");
        let english = read(crate::command(), ["dancu", "import", "--help"].map(OsString::from));
        let english = english.expect_err("it asks for help").to_string();
        assert!(english.contains("\"Born\" = ") && !english.contains("Ngày sinh"), "{english}");
    }

    #[test]
    fn user_input_is_not_translated() {
        for (words, quoted) in [
            ("dancu tip:", "'tip:'"),
            ("dancu person get --tip:", "'--tip:'"),
            ("dancu event marriage --tip:", "'-- --tip:'"),
            ("dancu event move --kind tip:", "'tip:'"),
        ] {
            let text = anstream::adapter::strip_str(&answer(words)).to_string();
            assert!(text.contains(quoted), "{words}: {text}");
        }
    }

    #[test]
    fn every_command_is_in_one_group() {
        let command = Command::new("x")
            .subcommands(["node", "verify", "other"].map(|name| Command::new(name).about("does it")));
        let help = grouped(command).render_help().to_string();
        for name in ["node", "verify", "other"] {
            assert_eq!(help.matches(&format!("\n  {name} ")).count(), 1, "{help}");
        }
        assert!(!help.contains("Whole populations"), "a group without commands is left out: {help}");
    }
}
