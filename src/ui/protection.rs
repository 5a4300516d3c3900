//! Describes the protections of a person at risk. Only callers with the right to see through a protection learn of it.

use dancu_domain::protection::is_in_force;
use dancu_proto::registry::{PartialDate, Person, ProtectionKind};

use crate::language::localize;
use crate::{m, words};

/// A warning for each protection that is in force on a day.
pub fn warnings(person: &Person, today: &PartialDate) -> Vec<String> {
    let in_force = person.protections.iter().filter(|protection| is_in_force(protection, today));
    let warning = |protection: &dancu_proto::registry::Protection| {
        let (decision, until) = (&protection.decision, protection.until.map(words::date).unwrap_or_default());
        match protection.kind() {
            ProtectionKind::Past => localize(m::ProtectedPast { decision, until }),
            _ => localize(m::ProtectedWhereabouts { decision, until }),
        }
    };
    in_force.map(warning).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::json;
    use crate::language::{Language, within};

    #[test]
    fn only_protections_in_force_get_a_warning() {
        let person = r#"{"protections": [{"kind": "whereabouts", "decision": "12/QĐ", "until": "2030-01-31"},
            {"kind": "past", "decision": "13/QĐ", "until": "2099-01-31", "lifted_by": "14/QĐ"}]}"#;
        let person: Person = json::read(person.as_bytes()).unwrap();
        let on = |day: &str| within(Language::En, || warnings(&person, &day.parse().unwrap()));
        let [warning] = on("2030-01-31").try_into().unwrap();
        assert!(["PROTECTED", "12/QĐ", "2030-01-31"].iter().all(|part| warning.contains(part)), "{warning}");
        assert!(on("2030-02-01").is_empty());
    }
}
