//! Describes the audit records of applied writes, and which writes a search covers.

use dancu_proto::registry::{
    AccessRecord, AppliedWrite, LogCoverage, ProtectionKind, WriteAction, WriteKind,
};
use dancu_proto::{WRITE_LOG, WRITE_LOG_NAME};

use crate::language::{Text, localize, tr};
use crate::m;
use crate::words::in_words;

/// The maximum number of writes of one request that are described.
const DESCRIBED: usize = 3;

/// The name of a log as `dancu audit prove` and `--node` take it.
pub fn log_name(node_id: u64) -> String {
    if node_id == WRITE_LOG { WRITE_LOG_NAME.to_owned() } else { node_id.to_string() }
}

/// Describes what a request did to the person `uid`, and counts its other writes. `None` unless it is an applied write.
pub(super) fn what(record: &AccessRecord, uid: u64) -> Option<String> {
    let theirs = record.persons.iter().filter(|person| person.uid == uid);
    let writes: Vec<_> = theirs.filter_map(|person| person.write.as_ref()).collect();
    let mut parts: Vec<_> = writes.iter().copied().take(DESCRIBED).map(one).collect();
    if parts.is_empty() {
        return None;
    }
    let further = record.persons.len() - parts.len();
    parts.extend((further > 0).then(|| localize(m::WriteFurther { count: further })));
    let orders = writes
        .iter()
        .any(|it| matches!(it.kind(), WriteKind::OrderProtection | WriteKind::ShortenProtection));
    let undone = if orders { m::WRITE_UNDONE_PROTECTION } else { m::WRITE_UNDONE };
    parts.extend(record.undone.then(|| localize(undone)));
    Some(parts.join("; "))
}

fn one(applied: &AppliedWrite) -> String {
    let kind = tr(action_name(applied.action()).unwrap_or_else(|| kind_name(applied.kind())));
    if applied.kind() == WriteKind::ChangeRequest {
        return kind.to_owned();
    }
    let kind = match applied.protection() {
        ProtectionKind::Unspecified => kind.to_owned(),
        ProtectionKind::Whereabouts => localize(m::WriteOfWhereabouts { kind }),
        ProtectionKind::Past => localize(m::WriteOfPast { kind }),
    };
    let write = if applied.indirect {
        localize(m::WriteIndirect { kind })
    } else {
        localize(m::WriteChanged { kind })
    };
    let is_new = !applied.indirect && matches!(applied.kind(), WriteKind::Create | WriteKind::Birth);
    if applied.revision == 0 {
        localize(m::WriteUnchanged { write })
    } else if is_new || applied.fields.is_empty() {
        write
    } else {
        let fields = applied.fields().map(in_words).collect::<Vec<_>>().join(", ");
        localize(m::WriteWithFields { write, fields })
    }
}

fn action_name(action: WriteAction) -> Option<Text> {
    Some(match action {
        WriteAction::Deactivate => m::WRITE_ACTION_DEACTIVATE,
        WriteAction::Reactivate => m::WRITE_ACTION_REACTIVATE,
        WriteAction::Issue => m::WRITE_ACTION_ISSUE,
        WriteAction::Update => m::WRITE_ACTION_UPDATE,
        WriteAction::Suspend => m::WRITE_ACTION_SUSPEND,
        WriteAction::Unsuspend => m::WRITE_ACTION_UNSUSPEND,
        WriteAction::Revoke => m::WRITE_ACTION_REVOKE,
        WriteAction::Lock => m::WRITE_ACTION_LOCK,
        WriteAction::Unlock => m::WRITE_ACTION_UNLOCK,
        WriteAction::DeclareMissing => m::WRITE_ACTION_DECLARE_MISSING,
        WriteAction::Report => m::WRITE_ACTION_REPORT,
        WriteAction::Propose => m::WRITE_ACTION_PROPOSE,
        WriteAction::Accept => m::WRITE_ACTION_ACCEPT,
        WriteAction::Correct => m::WRITE_ACTION_CORRECT,
        WriteAction::Reject => m::WRITE_ACTION_REJECT,
        WriteAction::Withdraw => m::WRITE_ACTION_WITHDRAW,
        WriteAction::Unspecified => return None,
    })
}

pub fn kind_name(kind: WriteKind) -> Text {
    match kind {
        WriteKind::Create => m::WRITE_KIND_CREATE,
        WriteKind::Update => m::WRITE_KIND_UPDATE,
        WriteKind::Patch => m::WRITE_KIND_PATCH,
        WriteKind::SetStatus => m::WRITE_KIND_SET_STATUS,
        WriteKind::Merge => m::WRITE_KIND_MERGE,
        WriteKind::AssignPersonalId => m::WRITE_KIND_ASSIGN_PERSONAL_ID,
        WriteKind::CancelPersonalId => m::WRITE_KIND_CANCEL_PERSONAL_ID,
        WriteKind::Credential => m::WRITE_KIND_CREDENTIAL,
        WriteKind::Eid => m::WRITE_KIND_EID,
        WriteKind::Birth => m::WRITE_KIND_BIRTH,
        WriteKind::Death => m::WRITE_KIND_DEATH,
        WriteKind::Marriage => m::WRITE_KIND_MARRIAGE,
        WriteKind::Divorce => m::WRITE_KIND_DIVORCE,
        WriteKind::Move => m::WRITE_KIND_MOVE,
        WriteKind::Correction => m::WRITE_KIND_CORRECTION,
        WriteKind::Adoption => m::WRITE_KIND_ADOPTION,
        WriteKind::AnnulDeath => m::WRITE_KIND_ANNUL_DEATH,
        WriteKind::AnnulMarriage => m::WRITE_KIND_ANNUL_MARRIAGE,
        WriteKind::AnnulMerge => m::WRITE_KIND_ANNUL_MERGE,
        WriteKind::RevivePersonalId => m::WRITE_KIND_REVIVE_PERSONAL_ID,
        WriteKind::OrderProtection => m::WRITE_KIND_ORDER_PROTECTION,
        WriteKind::ShortenProtection => m::WRITE_KIND_SHORTEN_PROTECTION,
        WriteKind::LiftProtection => m::WRITE_KIND_LIFT_PROTECTION,
        WriteKind::AnnulFact => m::WRITE_KIND_ANNUL_FACT,
        WriteKind::Recognition => m::WRITE_KIND_RECOGNITION,
        WriteKind::NationalityChange => m::WRITE_KIND_NATIONALITY_CHANGE,
        WriteKind::SpouseDeath => m::WRITE_KIND_SPOUSE_DEATH,
        WriteKind::AnnulBirth => m::WRITE_KIND_ANNUL_BIRTH,
        WriteKind::RenumberAct => m::WRITE_KIND_RENUMBER_ACT,
        WriteKind::Deregistration => m::WRITE_KIND_DEREGISTRATION,
        WriteKind::ChangeRequest => m::WRITE_KIND_CHANGE_REQUEST,
        WriteKind::Unspecified => m::WRITE_KIND_UNSPECIFIED,
    }
}

/// Explains why the write log was not searched completely.
pub(super) fn gap(of: &LogCoverage) -> String {
    if of.held < of.known {
        localize(m::WritesLagging { count: of.held, known: of.known })
    } else {
        localize(m::WRITES_UNCONFIRMED)
    }
}

/// Says which writes the audit trail has no record of, if there may be any.
pub fn unrecorded(coverage: &[LogCoverage]) -> Option<String> {
    match coverage.iter().find_map(|of| of.writes.as_ref()).filter(|writes| writes.recording) {
        Some(writes) => {
            let revision = writes.after_revision.to_string();
            (writes.after_revision > 0).then(|| localize(m::WritesRecordedAfter { revision }))
        }
        None => (!coverage.is_empty()).then(|| localize(m::WRITES_NOT_RECORDED)),
    }
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::{AccessedPerson, PersonField, WriteCoverage};

    use super::*;
    use crate::audit::gaps;
    use crate::language::{Language, within};

    #[test]
    fn write_is_described_for_each_person_that_it_changed() {
        let person = |uid, field: PersonField, revision, indirect| {
            let write = AppliedWrite {
                kind: WriteKind::Death.into(),
                fields: vec![field.into()],
                revision,
                indirect,
                ..AppliedWrite::default()
            };
            AccessedPerson { uid, write: Some(write), ..AccessedPerson::default() }
        };
        let of = |persons| AccessRecord { persons, ..AccessRecord::default() };
        let death = of(vec![
            person(1, PersonField::PhysicalStatus, 7, false),
            person(2, PersonField::MaritalStatus, 7, true),
        ]);
        assert_eq!(
            what(&death, 1).unwrap(),
            "write: death or disappearance (physical status); further changes: 1"
        );
        let widow = AccessRecord { undone: true, ..of(death.persons[1..].to_vec()) };
        assert_eq!(
            what(&widow, 2).unwrap(),
            "write: death or disappearance, for another person (marital status); undone by a restore"
        );
        let repeated = of(vec![person(1, PersonField::Gender, 0, false)]);
        assert_eq!(
            within(Language::Vi, || what(&repeated, 1)).unwrap(),
            "ghi vào hồ sơ: khai tử hoặc mất tích (không có gì thay đổi)"
        );
        assert_eq!(what(&of(vec![AccessedPerson { uid: 1, ..AccessedPerson::default() }]), 1), None);
    }

    #[test]
    fn protection_is_described_by_its_kind_and_by_what_happened_to_it() {
        let said = |kind: WriteKind, protection: ProtectionKind, undone| {
            let (kind, protection) = (kind.into(), protection.into());
            let write = Some(AppliedWrite { kind, protection, revision: 7, ..AppliedWrite::default() });
            let persons = vec![AccessedPerson { uid: 1, write, ..AccessedPerson::default() }];
            what(&AccessRecord { persons, undone, ..AccessRecord::default() }, 1).unwrap()
        };
        let (whereabouts, past) = (ProtectionKind::Whereabouts, ProtectionKind::Past);
        assert_eq!(
            said(WriteKind::OrderProtection, whereabouts, false),
            "write: protection ordered (whereabouts)"
        );
        assert_eq!(said(WriteKind::ShortenProtection, past, false), "write: protection shortened (past)");
        assert_eq!(
            said(WriteKind::LiftProtection, past, true),
            "write: protection lifted (past); undone by a restore"
        );
        assert!(said(WriteKind::OrderProtection, past, true).contains("which reinstates"));
    }

    #[test]
    fn search_says_which_writes_it_does_not_cover() {
        let node = LogCoverage { node_id: 1, asked_at_ms: 1, ..LogCoverage::default() };
        let writes = |recording, after_revision| LogCoverage {
            node_id: WRITE_LOG,
            writes: Some(WriteCoverage { recording, after_revision }),
            ..node.clone()
        };
        assert_eq!(unrecorded(&[node.clone(), writes(true, 0)]), None);
        assert!(unrecorded(&[writes(true, 5_000)]).unwrap().starts_with("writes up to revision 5000 may be"));
        for older in [node.clone(), writes(false, 0)] {
            assert!(unrecorded(&[older]).unwrap().starts_with("writes are not included"));
        }
        let lagging = LogCoverage { held: 2, known: 9, ..writes(true, 0) };
        assert_eq!(gaps(&[lagging]), ["only the first 2 of 9 write requests were searched"]);
        assert!(gaps(&[LogCoverage { asked_at_ms: 0, ..writes(true, 0) }])[0].contains("quorum"));
    }
}
