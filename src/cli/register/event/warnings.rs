//! Adapts the help of `--confirm` to each kind of event.
//!
//! If a write looks like a mistake, the registry rejects it with a *plausibility warning*. The user can override the warning by
//! passing its name to `--confirm`. The option accepts any warning, but the help for each kind of event lists only the warnings
//! that such an event can raise.

use std::ffi::OsStr;

use clap::builder::{EnumValueParser, PossibleValue, TypedValueParser};
use clap::{Arg, Command, ValueEnum};
use dancu_forms::kind::Kind;
use dancu_proto::registry::Doubt;

/// Adapts `--confirm` to a kind of event, and hides it if the kind raises no warnings. Returns other options unchanged.
pub fn limited(arg: Arg, kind: &Kind) -> Arg {
    if arg.get_id() != "confirm" {
        return arg;
    }
    let listed = kind.warnings();
    arg.hide(listed.is_empty()).value_parser(WarningParser { listed })
}

/// Parses any warning, but lists only some as possible values.
#[derive(Clone)]
struct WarningParser {
    listed: Vec<Doubt>,
}

impl TypedValueParser for WarningParser {
    type Value = Doubt;

    fn parse_ref(&self, command: &Command, arg: Option<&Arg>, value: &OsStr) -> Result<Doubt, clap::Error> {
        EnumValueParser::new().parse_ref(command, arg, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(self.listed.iter().filter_map(ValueEnum::to_possible_value)))
    }
}

#[cfg(test)]
mod tests {
    use dancu_forms::kinds::KINDS;
    use dancu_ui::language::{Language, within};
    use dancu_ui::options::value_name;

    use super::*;
    use crate::help::tests::output;

    #[test]
    fn every_warning_is_listed_and_accepted() {
        for warning in Doubt::value_variants() {
            // Only `dancu credential` raises `DatesRemoved`.
            let is_listed = KINDS.iter().any(|kind| kind.warnings().contains(warning));
            assert_eq!(is_listed, *warning != Doubt::DatesRemoved, "{warning:?}");
            for line in ["dancu event death uid=1 --confirm", "dancu event contact uid=1 --phone= --confirm"]
            {
                let words: Vec<_> = line.split(' ').map(str::to_owned).chain([value_name(warning)]).collect();
                assert_eq!(crate::understands(&words), Ok(()));
            }
        }
    }

    #[test]
    fn help_lists_only_the_warnings_of_its_event() {
        for language in [Language::En, Language::Vi] {
            let help = |kind: &str| within(language, || output(&format!("dancu event {kind} --help")));
            let birth = help("birth");
            assert!(birth.contains("other_father") && !birth.contains("later_marriage"), "{birth}");
            assert!(!help("contact").contains("--confirm"));
        }
    }
}
