//! Arranges the fields of each form in groups, which the console shows as fieldsets.

use dancu_ui::language::Text;

use crate::kinds::KindId as K;
use crate::m;

/// A group's legend and the names of its fields.
type Layout = (Text, &'static [&'static str]);

const GROUNDS: Layout = (m::GROUP_GROUNDS, &["reason", "decision"]);
const PERSON: Layout = (m::GROUP_PERSON, &["id"]);
const COUPLE: Layout = (m::GROUP_COUPLE, &["one", "other"]);
const RETURN: Layout = (m::GROUP_HOUSEHOLD, &["role", "stays-out"]);

/// The groups of a kind of event, in the order of the form.
pub fn layout(kind: K) -> &'static [Layout] {
    match kind {
        K::Birth => &[
            (m::GROUP_CHILD, &["name", "born", "gender", "birthplace"]),
            (m::GROUP_PARENTS, &["mother", "father"]),
            (m::GROUP_INHERITED, &["nationality", "home", "ethnicity", "origin"]),
            (m::GROUP_REGISTRATION, &["place", "document"]),
        ],
        K::Death => &[PERSON, (m::GROUP_REGISTRATION, &["on", "missing", "document", "fact"])],
        K::Marriage => &[
            (m::GROUP_COUPLE, &["one", "other", "unregistered", "nationality"]),
            (m::GROUP_REGISTRATION, &["on", "document", "fact"]),
        ],
        K::Widow => &[PERSON, (m::GROUP_REGISTRATION, &["on", "document", "fact"])],
        K::Divorce => &[COUPLE, (m::GROUP_REGISTRATION, &["on", "document", "fact"])],
        K::Adoption => &[
            (m::GROUP_CHILD, &["child", "name"]),
            (m::GROUP_PARENTS, &["mother", "father"]),
            (m::GROUP_SOURCE, &["since", "document"]),
        ],
        K::Move => &[
            (m::GROUP_MOVERS, &["id", "role"]),
            (m::GROUP_RESIDENCE, &["to", "kind", "since", "until", "household"]),
            (m::GROUP_SOURCE, &["document", "fact"]),
        ],
        K::Correct => &[
            PERSON,
            (m::GROUP_NEW_VALUES, &["name", "gender", "born"]),
            (m::GROUP_REGISTRATION, &["place", "document"]),
        ],
        K::Number => &[PERSON, (m::GROUP_REGISTRATION, &["place"])],
        K::Contact => &[PERSON, (m::GROUP_NEW_VALUES, &["phone", "email"])],
        K::Merge => &[(m::GROUP_RECORDS, &["keep", "duplicate"])],
        K::AnnulDeath => &[(m::GROUP_PERSON, &["id", "missing"]), GROUNDS, RETURN],
        K::Recognize => &[
            (m::GROUP_CHILD, &["child"]),
            (m::GROUP_PARENTS, &["mother", "father"]),
            (m::GROUP_REGISTRATION, &["on", "document"]),
        ],
        K::Nationality => &[PERSON, (m::GROUP_REGISTRATION, &["nationality", "on", "document", "fact"])],
        K::Deregister => &[PERSON, (m::GROUP_REGISTRATION, &["on", "reason", "decision", "fact"])],
        K::AnnulMarriage | K::AnnulDivorce => &[COUPLE, GROUNDS],
        K::AnnulMove => &[(m::GROUP_PERSON, &["id", "temporary"]), GROUNDS, RETURN],
        K::AnnulParent => &[(m::GROUP_CHILD, &["child"]), (m::GROUP_PARENTS, &["mother", "father"]), GROUNDS],
        K::AnnulFact => &[(m::GROUP_PERSON, &["id", "kind", "number"]), GROUNDS, RETURN],
        K::AnnulMerge => &[(m::GROUP_RECORDS, &["duplicate"]), GROUNDS, RETURN],
        K::AnnulBirth => &[PERSON, GROUNDS],
        K::Renumber => &[PERSON, (m::GROUP_REGISTRATION, &["kind", "number", "year", "new-number"]), GROUNDS],
        K::ReviveNumber => &[(m::GROUP_PERSON, &["number", "replace"]), GROUNDS],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kinds::KINDS;

    #[test]
    fn every_field_is_in_exactly_one_group() {
        for kind in KINDS {
            let mut grouped: Vec<&str> =
                layout(kind.id).iter().flat_map(|(_, names)| *names).copied().collect();
            let mut parts: Vec<&str> = kind.parts.iter().map(|part| part.name).collect();
            grouped.sort_unstable();
            parts.sort_unstable();
            assert_eq!(grouped, parts, "{}", kind.name);
        }
    }
}
