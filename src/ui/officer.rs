//! Describes the officer of a call, and whether a certificate proved that officer.

use dancu_proto::registry::RequestContext;

use crate::language::localize;
use crate::m;

/// The officer, followed by "(proven)" or "(stated)". Empty if the call had none. A stated officer is marked too, because a caller
/// could otherwise type the other mark. For the same reason, it is quoted unless it looks like a name or a staff ID.
/// For a write that a change request led to, the label also names the request and the proposer.
pub fn label(context: &RequestContext) -> String {
    let Some(proposal) = &context.proposal else { return own_label(context) };
    let (officer, id) = (own_label(context), &proposal.change_request_id);
    if proposal.agency_id.is_empty() {
        return localize(m::OfficerAnswering { officer, id }).trim_start().to_owned();
    }
    let proposer = format!("{} {} {}", proposal.agency_id, proposal.officer_id, proposal.officer_name);
    localize(m::OfficerApproving { officer, id, proposer: proposer.trim_end() })
}

fn own_label(context: &RequestContext) -> String {
    let RequestContext { officer_id, officer_name, officer_proven, .. } = context;
    match (officer_id.is_empty(), officer_proven) {
        (true, _) => String::new(),
        (false, false) if officer_id.chars().all(is_plain) => {
            localize(m::OfficerStated { officer: officer_id })
        }
        (false, false) => localize(m::OfficerStated { officer: format!("{officer_id:?}") }),
        (false, true) => {
            let officer = format!("{officer_id} {officer_name}");
            localize(m::OfficerProven { officer: officer.trim_end() })
        }
    }
}

fn is_plain(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, ' ' | '.' | '-' | '_' | '/' | '\'' | '\u{300}'..='\u{36F}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stated_officer_cannot_pass_for_a_proven_one() {
        for (id, name, officer_proven, expected) in [
            ("7", "Trần Bình", true, "7 Trần Bình (proven)"),
            ("7", "", true, "7 (proven)"),
            ("HĐ/17 H'Hen", "", false, "HĐ/17 H'Hen (stated)"),
            ("7 (proven)", "", false, r#""7 (proven)" (stated)"#),
            ("7 [đã xác thực]", "", false, r#""7 [đã xác thực]" (stated)"#),
            (r#"7" (proven)"#, "", false, r#""7\" (proven)" (stated)"#),
            ("", "", false, ""),
        ] {
            let (officer_id, officer_name) = (id.to_owned(), name.to_owned());
            let context = RequestContext { officer_id, officer_name, officer_proven, ..Default::default() };
            assert_eq!(label(&context), expected);
        }
    }
}
