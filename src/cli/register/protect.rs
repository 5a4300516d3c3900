//! `dancu person protect`: orders or lifts the protection of a person at risk.

use std::process::ExitCode;

use dancu_domain::date::surely_before;
use dancu_domain::protection::unlifted;
use dancu_proto::registry::Write;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    PartialDate, Person, ProtectionKind, ReadOptions, RelationKind, SetProtection, Written,
};
use dancu_ui::language::{localize, tr};
use dancu_ui::output::Output;
use dancu_ui::{Failure, errln, json, words};

use super::Edit;
use crate::{dates, m};

/// The options.
#[derive(clap::Args)]
pub struct Args {
    #[command(flatten)]
    edit: Edit,
    #[arg(long, value_name = "WHAT", help = tr(m::HELP_PERSON_PROTECT_HIDE))]
    hide: ProtectionKind,
    #[arg(long, help = tr(m::HELP_PERSON_PROTECT_DECISION))]
    decision: String,
    #[arg(long, value_name = "DATE", value_parser = dates::date, required_unless_present = "lift", help = tr(m::HELP_PERSON_PROTECT_UNTIL))]
    until: Option<PartialDate>,
    #[arg(long, conflicts_with = "until", help = tr(m::HELP_PERSON_PROTECT_LIFT))]
    lift: bool,
}

/// Runs the command.
///
/// # Errors
/// See [`Failure`].
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    let Args { edit, hide, decision, until, lift } = args;
    let key = edit.whom.key();
    let mut set = SetProtection { key: Some(key.clone()), kind: hide.into(), decision, until, lift };
    json::normalise(&mut set);
    // An agency may order protections without the permission to read, so a failed read does not stop the order.
    let before = edit
        .submit
        .sender
        .connect
        .client()?
        .read(key, ReadOptions::default())
        .await
        .ok()
        .and_then(|read| read.person);
    let response = edit.submit.send(Write { write: Some(Kind::SetProtection(set.clone())) }).await?;
    let told = response.written.as_ref().map(|written| notices(&set, before.as_ref(), written));
    let code = super::request::print(output, response)?;
    for notice in told.unwrap_or_default() {
        errln!("{notice}");
    }
    Ok(code)
}

/// What a write took away or left uncovered. `before` is the record before the write, if it could be read.
fn notices(set: &SetProtection, before: Option<&Person>, written: &Written) -> Vec<String> {
    let mut notices = Vec::new();
    if set.lift && !written.changed {
        return vec![localize(m::PROTECT_NOTHING_TO_LIFT)];
    }
    if before.is_none() && !set.lift {
        notices.push(localize(m::PROTECT_EARLIER_UNKNOWN));
    }
    let is_whereabouts = set.kind() == ProtectionKind::Whereabouts;
    if let Some(before) = before.filter(|_| written.changed)
        && let Some(held) = unlifted(before, set.kind())
    {
        if let Some((new, old)) = set.until.zip(held.until).filter(|(new, old)| surely_before(new, old)) {
            let (decision, former, until) = (&held.decision, words::date(old), words::date(new));
            notices.push(localize(m::ProtectShortened { decision, former, until }));
        }
        let children = before.relations.iter().filter(|it| it.kind() == RelationKind::Child);
        let unchanged =
            children.map(|it| it.person_uid).filter(|uid| *uid != 0 && !written.others.contains(uid));
        let people = unchanged.map(|uid| format!("uid={uid}")).collect::<Vec<_>>().join(", ");
        if is_whereabouts && !people.is_empty() {
            notices.push(localize(m::ProtectChildrenUnchanged { people }));
        }
    }
    if !set.lift && is_whereabouts {
        notices.extend([localize(m::PROTECT_RELATIVES_NOTE), localize(m::PROTECT_SHARED_EVENTS_NOTE)]);
    } else if !set.lift {
        notices.push(localize(m::PROTECT_SEAL_NOTE));
    }
    notices
}

#[cfg(test)]
mod tests {
    use dancu_ui::language::{Language, within};

    use super::*;

    /// The notices of an order, or of a lifting if there is no last day, for a mother of two who is protected until 2099.
    fn told(kind: ProtectionKind, until: Option<&str>, is_readable: bool, others: &[u64]) -> String {
        let mother = r#"{"protections": [{"kind": "whereabouts", "decision": "2/QĐ", "until": "2099-12-31"},
            {"kind": "past", "decision": "2/QĐ", "until": "2099-12-31"}],
            "relations": [{"kind": "child", "person_uid": 7}, {"kind": "child", "person_uid": 8}]}"#;
        let mother: Person = json::read(mother.as_bytes()).unwrap();
        let until: Option<PartialDate> = until.map(|day| day.parse().unwrap());
        let set =
            SetProtection { kind: kind.into(), until, lift: until.is_none(), ..SetProtection::default() };
        let written = Written { changed: true, others: others.to_vec(), ..Written::default() };
        within(Language::En, || notices(&set, is_readable.then_some(&mother), &written)).join("\n")
    }

    #[test]
    fn order_that_shortens_a_protection_says_so() {
        for kind in [ProtectionKind::Whereabouts, ProtectionKind::Past] {
            let text = told(kind, Some("2027-12-31"), true, &[]);
            assert!(
                ["SHORTENED", "2/QĐ", "2099-12-31", "2027-12-31"].iter().all(|it| text.contains(it)),
                "{text}"
            );
            for until in [Some("2099-12-31"), Some("2100-01-01"), None] {
                assert!(!told(kind, until, true, &[]).contains("SHORTENED"), "{until:?}");
            }
            assert!(told(kind, Some("2027-12-31"), false, &[]).contains("could not be read"));
        }
    }

    #[test]
    fn children_that_a_change_does_not_reach_are_named() {
        let text = told(ProtectionKind::Whereabouts, Some("2100-01-01"), true, &[7]);
        assert!(text.contains("uid=8") && !text.contains("uid=7"), "{text}");
        assert!(told(ProtectionKind::Whereabouts, None, true, &[]).contains("uid=7, uid=8"));
        assert!(!told(ProtectionKind::Past, Some("2100-01-01"), true, &[]).contains("uid="));
    }

    #[test]
    fn order_says_what_other_records_still_show() {
        assert!(told(ProtectionKind::Whereabouts, Some("2100-01-01"), true, &[]).contains("divorce"));
        assert!(told(ProtectionKind::Past, Some("2100-01-01"), true, &[]).contains("birth family"));
    }
}
