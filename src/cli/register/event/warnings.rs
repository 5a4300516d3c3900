//! Adapts the help of `--confirm` to each kind of event.
//!
//! If a write looks like a mistake, the registry rejects it with a *plausibility warning*. The user can override the warning by
//! passing its name to `--confirm`. The option accepts any warning, but the help for each kind of event lists only the warnings
//! that such an event can raise. The table of warnings in this file mirrors the rules in `dancu_domain::command`.

use std::ffi::OsStr;

use clap::builder::{EnumValueParser, PossibleValue, TypedValueParser};
use clap::{Arg, Command, ValueEnum};
use dancu_proto::registry::Doubt;

const OF_MARRIAGE: &[Doubt] = &[
    Doubt::EndedMarriage,
    Doubt::MarriedAlready,
    Doubt::EarlierMarriage,
    Doubt::MarriageRecorded,
    Doubt::ActCorrected,
    Doubt::UnendedMarriage,
    Doubt::EventDate,
    Doubt::AnnulledBefore,
    Doubt::CorrectedBefore,
    Doubt::PartyRegistered,
    Doubt::CitizenUnregistered,
    Doubt::NumberUsed,
];
const OF_BIRTH: &[Doubt] = &[
    Doubt::ParentAge,
    Doubt::RecordedAlready,
    Doubt::BirthInterval,
    Doubt::OtherFather,
    Doubt::FormerUnit,
    Doubt::ProbableDuplicate,
    Doubt::NoNationality,
    Doubt::NoResidence,
    Doubt::NumberUsed,
];
const OF_MOVE: &[Doubt] = &[
    Doubt::HouseholdAddress,
    Doubt::HeadLeaves,
    Doubt::LeavesHousehold,
    Doubt::NoHead,
    Doubt::TemporaryTerm,
    Doubt::FormerUnit,
    Doubt::EventDate,
    Doubt::EarlierFact,
    Doubt::OlderThanRecord,
    Doubt::AnnulledBefore,
    Doubt::ActCorrected,
    Doubt::SimilarAct,
    Doubt::FormerAddress,
    Doubt::CorrectedBefore,
];
const OF_DEREGISTRATION: &[Doubt] = &[
    Doubt::HeadLeaves,
    Doubt::EarlierFact,
    Doubt::OlderThanRecord,
    Doubt::AnnulledBefore,
    Doubt::EventDate,
    Doubt::SimilarAct,
    Doubt::ActCorrected,
    Doubt::CorrectedBefore,
];

/// The warnings of a kind of event. Kinds that are not listed raise none.
fn raised_by(kind: &str) -> &'static [Doubt] {
    use Doubt as D;
    match kind {
        "birth" => OF_BIRTH,
        "death" => &[
            D::EventDate,
            D::HeadLeaves,
            D::AnnulledBefore,
            D::ActCorrected,
            D::CorrectedBefore,
            D::NumberUsed,
        ],
        "divorce" => &[D::EventDate, D::OlderThanRecord, D::AnnulledBefore, D::ActCorrected],
        "marriage" => OF_MARRIAGE,
        "widow" => &[D::AnnulledBefore, D::ActCorrected, D::EventDate, D::OlderThanRecord],
        "adoption" => &[
            D::ParentAge,
            D::AdopterAge,
            D::MotherReplaced,
            D::FatherReplaced,
            D::AdoptersNotMarried,
            D::AnnulledBefore,
            D::CorrectedBefore,
            D::ActCorrected,
            D::NumberUsed,
        ],
        "move" => OF_MOVE,
        "correct" => &[D::ParentAge, D::BirthInterval, D::EventDate, D::NumberUsed],
        // The surviving record takes over the duplicate's parents and children.
        "merge" => &[
            D::BirthDate,
            D::Gender,
            D::Name,
            D::ParentAge,
            D::EventDate,
            D::ValuesDropped,
            D::MaritalStatusDropped,
            D::NationalityDropped,
            D::EndsMarriage,
            D::OlderThanRecord,
        ],
        "recognize" => &[
            D::ParentAge,
            D::MotherReplaced,
            D::FatherReplaced,
            D::AnnulledBefore,
            D::ActCorrected,
            D::CorrectedBefore,
            D::NumberUsed,
        ],
        "nationality" => &[
            D::EarlierFact,
            D::OlderThanRecord,
            D::AnnulledBefore,
            D::ActCorrected,
            D::SimilarAct,
            D::CorrectedBefore,
            D::EventDate,
        ],
        "deregister" => OF_DEREGISTRATION,
        "annul-death" | "annul-divorce" => &[D::LaterMarriage],
        "annul-move" => &[D::LaterChanges, D::HeadLeaves],
        "annul-fact" => &[D::LaterMarriage, D::LaterChanges, D::HeadLeaves],
        "annul-merge" => &[D::LaterChanges, D::LaterDeath],
        _ => &[],
    }
}

/// Adapts `--confirm` to a kind of event, and hides it if the kind raises no warnings. Returns other options unchanged.
pub fn limited(arg: Arg, kind: &str) -> Arg {
    if arg.get_id() != "confirm" {
        return arg;
    }
    let listed = raised_by(kind);
    arg.value_parser(WarningParser { listed }).hide(listed.is_empty())
}

/// Parses any warning, but lists only some as possible values.
#[derive(Clone)]
struct WarningParser {
    listed: &'static [Doubt],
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
            let is_listed = KINDS.iter().any(|kind| raised_by(kind.name).contains(warning));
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
