//! Validates protections, both in a record and in the write that orders or lifts one.

use dancu_messages::api;
use dancu_proto::registry::{ErrorReason, PartialDate, Protection, ProtectionKind, SetProtection};

use super::request::key_in;
use super::{Checked, PLACE_CHARS, as_reason, at_most_chars, refuse, within};
use crate::level::has_current_rules;
use crate::{date, text};

/// The write, under the rules of cluster version `level`.
pub(super) fn set(set: &SetProtection, level: u32) -> Checked {
    if !has_current_rules(level) {
        // This matches the reply of a build that does not know the write.
        return refuse(ErrorReason::FieldInvalid, "write", api::WRITE_REQUIRED);
    }
    key_in(set.key.as_ref(), "key", level)?;
    kind_and_decision(set.kind(), &set.decision)?;
    match (set.lift, set.until) {
        (true, None) => Ok(()),
        (true, Some(_)) => refuse(ErrorReason::FieldInvalid, "until", api::PROTECTION_LIFT_WITH_LAST_DAY),
        (false, until) => last_day(until),
    }
}

/// The protections of a record. `field` is the path of the list.
pub(super) fn all(protections: &[Protection], field: impl Fn() -> String) -> Checked {
    for (i, protection) in protections.iter().enumerate() {
        let checked = if protections[..i].iter().any(|earlier| earlier.kind == protection.kind) {
            refuse(ErrorReason::FieldInvalid, "kind", api::PROTECTION_KIND_REPEATED)
        } else {
            one(protection)
        };
        within(checked, || format!("{}[{i}]", field()))?;
    }
    Ok(())
}

fn one(protection: &Protection) -> Checked {
    kind_and_decision(protection.kind(), &protection.decision)?;
    last_day(protection.until)?;
    line(&protection.lifted_by, "lifted_by")
}

fn kind_and_decision(kind: ProtectionKind, decision: &str) -> Checked {
    if kind == ProtectionKind::Unspecified {
        return refuse(ErrorReason::FieldInvalid, "kind", api::PROTECTION_KIND_VALUES);
    }
    if decision.trim().is_empty() {
        return refuse(ErrorReason::FieldInvalid, "decision", api::REQUIRED);
    }
    line(decision, "decision")
}

fn line(value: &str, field: &str) -> Checked {
    at_most_chars(value, PLACE_CHARS, || field.to_owned())?;
    as_reason(text::check_free(value), ErrorReason::NameCharset, || field.to_owned())
}

fn last_day(until: Option<PartialDate>) -> Checked {
    match until.filter(|day| day.day != 0) {
        Some(day) => as_reason(date::check(&day), ErrorReason::DateInvalid, || "until".to_owned()),
        None => refuse(ErrorReason::FieldInvalid, "until", api::PROTECTION_LAST_DAY_REQUIRED),
    }
}
