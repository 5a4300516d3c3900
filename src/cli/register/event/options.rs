//! The kinds of events as subcommands, with an option for each part.

use clap::builder::{PossibleValuesParser, TypedValueParser as _};
use clap::error::ErrorKind;
use clap::{Arg, ArgAction, ArgGroup, ArgMatches, Args as _, Command, FromArgMatches, Subcommand};
use serde_json::{Value, json};

use super::change::Change;
use super::kind::{Kind, Part, Rule, Values};
use super::kinds::KINDS;
use super::values::Input;
use crate::cli::Failure;
use crate::cli::language::fill;
use crate::cli::register::Submit;
use crate::cli::{time, words};

/// The parts that need no name on the command line.
const COUPLE: [&str; 2] = ["one", "other"];

impl Kind {
    fn command(&self) -> Command {
        let command = Submit::augment_args(Command::new(self.name)).about(self.about).long_about(None);
        let command = command.args(self.parts.iter().map(Part::arg));
        if self.any_of.is_empty() {
            return command;
        }
        command.group(ArgGroup::new("any").args(self.any_of).multiple(true).required(true))
    }
}

impl Part {
    fn arg(&self) -> Arg {
        let arg = Arg::new(self.name).help(self.text);
        if self.value.input == Input::Flag {
            return arg.long(self.name).action(ArgAction::SetTrue);
        }
        let action = if self.is_repeated() { ArgAction::Append } else { ArgAction::Set };
        let arg = arg.action(action).value_parser(self.value.clone()).value_name(self.value.name);
        let arg = if COUPLE.contains(&self.name) { arg } else { arg.long(self.name) };
        match self.rule {
            Rule::Free => arg,
            Rule::Needed => arg.required(true),
            Rule::Usual(word) => {
                // Only the words of the API, which the parser then lists.
                let words = PossibleValuesParser::new((self.value.words)());
                arg.default_value(word).value_parser(words.map(Value::String))
            }
            Rule::Unless(others) => arg.required_unless_present_any(others),
            Rule::With(other, _) => arg.requires(other),
            Rule::Without(other) => arg.conflicts_with(other),
        }
    }
}

/// An event by options.
pub struct Options {
    submit: Submit,
    kind: &'static Kind,
    values: Values,
}

impl Options {
    /// The options of the write, and what it changes.
    ///
    /// # Errors
    /// If the options contradict each other in a way that the parser does not know.
    pub fn change(mut self) -> Result<(Submit, Change), Failure> {
        let on = self.kind.parts.iter().find(|part| part.name == "on");
        if let Some(on) = on.filter(|on| self.values.iter().all(|(part, _)| part.name != on.name)) {
            // It is said, because a forgotten date would otherwise go unnoticed.
            let today = time::today();
            eprintln!("{}", fill("on {}, because --on names no other day", &[&words::date(today)]));
            self.values.push((on, json!(today)));
        }
        let change = self.kind.change(&self.values).map_err(|(_, why)| Failure::Input(why))?;
        Ok((self.submit, change))
    }
}

impl FromArgMatches for Options {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let chosen = matches.subcommand();
        let chosen =
            chosen.and_then(|(name, given)| Some((KINDS.iter().find(|kind| kind.name == name)?, given)));
        let (kind, given) = chosen.ok_or_else(|| clap::Error::new(ErrorKind::MissingSubcommand))?;
        let mut values = Values::new();
        for part in kind.parts {
            if part.value.input == Input::Flag {
                values.extend(given.get_flag(part.name).then_some((part, Value::Bool(true))));
            } else {
                values.extend(
                    given.get_many(part.name).into_iter().flatten().cloned().map(|value| (part, value)),
                );
            }
        }
        Ok(Self { submit: Submit::from_arg_matches(given)?, kind, values })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl Subcommand for Options {
    fn augment_subcommands(command: Command) -> Command {
        command.subcommands(KINDS.iter().map(Kind::command))
    }

    fn augment_subcommands_for_update(command: Command) -> Command {
        Self::augment_subcommands(command)
    }

    fn has_subcommand(name: &str) -> bool {
        KINDS.iter().any(|kind| kind.name == name)
    }
}
