//! Describes the officer of a call, and whether a certificate proved that officer.

use dancu_proto::registry::RequestContext;

use crate::language::localize;
use crate::m;

/// The officer, followed by "(proven)" or "(stated)". Empty if the call had none. A stated officer is marked too, because a caller
/// could otherwise type the other mark.
pub fn label(context: &RequestContext) -> String {
    let RequestContext { officer_id, officer_name, officer_proven, .. } = context;
    match (officer_id.is_empty(), officer_proven) {
        (true, _) => String::new(),
        (false, false) => localize(m::OfficerStated { officer: officer_id }),
        (false, true) => {
            let officer = format!("{officer_id} {officer_name}");
            localize(m::OfficerProven { officer: officer.trim_end() })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stated_officer_cannot_pass_for_a_proven_one() {
        for (id, name, officer_proven, expected) in [
            ("7", "Trần Bình", true, "7 Trần Bình (proven)"),
            ("7", "", true, "7 (proven)"),
            ("7 (proven)", "", false, "7 (proven) (stated)"),
            ("", "", false, ""),
        ] {
            let (officer_id, officer_name) = (id.to_owned(), name.to_owned());
            let context = RequestContext { officer_id, officer_name, officer_proven, ..Default::default() };
            assert_eq!(label(&context), expected);
        }
    }
}
