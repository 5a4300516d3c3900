//! Arranges the fields of each form in groups, which the console shows as fieldsets.

use dancu_ui::language::Text;

use crate::m;

/// A group's legend and the names of its fields.
type Layout = (Text, &'static [&'static str]);

const GROUNDS: Layout = (m::GROUP_GROUNDS, &["reason", "decision"]);
const PERSON: Layout = (m::GROUP_PERSON, &["id"]);
const COUPLE: Layout = (m::GROUP_COUPLE, &["one", "other"]);
const RETURN: Layout = (m::GROUP_HOUSEHOLD, &["role", "stays-out"]);

/// The groups of a kind of event, in the order of the form.
pub fn layout(kind: &str) -> &'static [Layout] {
    match kind {
        "birth" => &[
            (m::GROUP_CHILD, &["name", "born", "gender", "birthplace"]),
            (m::GROUP_PARENTS, &["mother", "father"]),
            (m::GROUP_INHERITED, &["nationality", "home", "ethnicity", "origin"]),
            (m::GROUP_REGISTRATION, &["place", "document"]),
        ],
        "death" => &[PERSON, (m::GROUP_REGISTRATION, &["on", "missing", "document", "fact"])],
        "marriage" => &[
            (m::GROUP_COUPLE, &["one", "other", "unregistered", "nationality"]),
            (m::GROUP_REGISTRATION, &["on", "document", "fact"]),
        ],
        "widow" => &[PERSON, (m::GROUP_REGISTRATION, &["on", "document", "fact"])],
        "divorce" => &[COUPLE, (m::GROUP_REGISTRATION, &["on", "document", "fact"])],
        "adoption" => &[
            (m::GROUP_CHILD, &["child", "name"]),
            (m::GROUP_PARENTS, &["mother", "father"]),
            (m::GROUP_SOURCE, &["since", "document"]),
        ],
        "move" => &[
            (m::GROUP_MOVERS, &["id", "role"]),
            (m::GROUP_RESIDENCE, &["to", "kind", "since", "until", "household"]),
            (m::GROUP_SOURCE, &["document", "fact"]),
        ],
        "correct" => &[
            PERSON,
            (m::GROUP_NEW_VALUES, &["name", "gender", "born"]),
            (m::GROUP_REGISTRATION, &["place", "document"]),
        ],
        "number" => &[PERSON, (m::GROUP_REGISTRATION, &["place"])],
        "contact" => &[PERSON, (m::GROUP_NEW_VALUES, &["phone", "email"])],
        "merge" => &[(m::GROUP_RECORDS, &["keep", "duplicate"])],
        "annul-death" => &[(m::GROUP_PERSON, &["id", "missing"]), GROUNDS, RETURN],
        "recognize" => &[
            (m::GROUP_CHILD, &["child"]),
            (m::GROUP_PARENTS, &["mother", "father"]),
            (m::GROUP_REGISTRATION, &["on", "document"]),
        ],
        "nationality" => &[PERSON, (m::GROUP_REGISTRATION, &["nationality", "on", "document", "fact"])],
        "deregister" => &[PERSON, (m::GROUP_REGISTRATION, &["on", "reason", "decision", "fact"])],
        "annul-marriage" | "annul-divorce" => &[COUPLE, GROUNDS],
        "annul-move" => &[(m::GROUP_PERSON, &["id", "temporary"]), GROUNDS, RETURN],
        "annul-parent" => &[(m::GROUP_CHILD, &["child"]), (m::GROUP_PARENTS, &["mother", "father"]), GROUNDS],
        "annul-fact" => &[(m::GROUP_PERSON, &["id", "kind", "number"]), GROUNDS, RETURN],
        "annul-merge" => &[(m::GROUP_RECORDS, &["duplicate"]), GROUNDS, RETURN],
        "revive-number" => &[(m::GROUP_PERSON, &["number", "replace"]), GROUNDS],
        _ => &[],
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
                layout(kind.name).iter().flat_map(|(_, names)| *names).copied().collect();
            let mut parts: Vec<&str> = kind.parts.iter().map(|part| part.name).collect();
            grouped.sort_unstable();
            parts.sort_unstable();
            assert_eq!(grouped, parts, "{}", kind.name);
        }
    }
}
