//! Limits what a rejected write reveals.
//!
//! A rejection can reveal personal data. If a marriage is rejected because the man is under 20, the sender learns about his age.
//! If a divorce is rejected because the two people are not spouses, the sender learns about their marriages. An agency must not
//! learn more from a rejection than it could by reading, so what it receives depends on its permissions:
//!
//! * If the agency may read all fields on which the rejection can depend, it receives the real reason. It may read no field of a
//!   person outside its provinces, even though some writes may name that person; `outsiders.rs` has the exception.
//! * Otherwise, it receives a *public reason* if one applies. These are the reasons that any sender may learn: the request is
//!   invalid, the person is unknown, an identifying number is already taken, or the record has a newer version.
//! * If no public reason applies, the agency receives a generic message. The rejection is then charged to the agency's *guess
//!   budget* for each person in the write. That budget limits the failed verification attempts that it may make about the person.
//!
//! The public reason is computed by separate checks, and does not depend on which check actually rejected the write. Otherwise,
//! an agency could deliberately include a number that is already taken. The response "number taken" would then reveal that the
//! write had passed all earlier checks. For the same reason, an all-or-nothing batch is treated as a single write: reporting
//! which of its writes failed would reveal that the earlier writes had passed.
//!
//! # Checks
//!
//! A check is rejected like the write, but an accepted check leaves no new version, and can be repeated. An agency could check a
//! death on ever earlier dates, and find the birth date at the cost of one rejection. Two rules prevent this:
//!
//! * If a rejection of the write would be hidden from the agency, an accepted check is charged to the guess budget too.
//! * Only an agency that may read whole records learns that the write would change nothing.
//!
//! # Known limits
//!
//! * Even a generic message reveals that the write was rejected. That is why it is charged to the guess budgets.
//! * A successful write reveals that it passed all checks. However, it leaves a trace: a new version of the record.
//! * A write that adds a person can be rejected because that person seems to be registered already. Normally, this rejection is
//!   charged to the budget for the registered person. It is not charged to that budget if the write also specifies a household,
//!   relatives, documents or former id numbers. Such a write can fail for several reasons, and a charge would tell the agency
//!   which reason applied.

use std::collections::BTreeSet;

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::json;
use dancu_proto::registry::change_credential::Change;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{
    CredentialKey, Doubt, ErrorReason, HouseholdRole, PartialDate, Person, PersonField as F, PersonKey,
    Rejection, Write, WriteOutcome,
};
use prost::Message;

use super::Permissions;
use super::outsiders::{backdated_move, identifies, may_annul_for_outsider, moves_in, parties};
use super::rejection_fields::rejection_fields;
use super::writes::added;
use crate::credential::is_certificate;
use crate::{event_kind, validate};

/// The lookups whose results anyone who may send a write is allowed to learn.
pub trait Directory {
    /// The error of a failed read.
    type Error;

    /// Returns the uid and record revision of the person with this key, or the rejection for a failed lookup.
    /// If `anywhere` is true, the lookup includes people outside the writer's provinces.
    fn find(
        &self,
        key: &PersonKey,
        field: &str,
        anywhere: bool,
    ) -> Result<Result<(u64, u64), Rejection>, Self::Error>;

    /// The uid of the person who holds a personal id or a credential, wherever they live.
    fn holder(&self, key: &PersonKey) -> Result<Option<u64>, Self::Error>;

    /// The registered people who may be the same as a person being imported. See `domain::command::may_be_one`.
    fn namesakes(&self, person: &Person) -> Result<Vec<u64>, Self::Error>;
}

/// The writes of one request.
#[derive(Clone, Debug)]
pub struct Attempt {
    pub writes: Vec<Write>,
    /// Whether all are applied or none.
    pub all_or_nothing: bool,
    /// The plausibility warnings that the request confirms.
    pub confirmed: Vec<Doubt>,
    /// The revision at which the writer read the records, or 0 if the request does not specify one.
    pub seen_revision: u64,
    /// The present time, in milliseconds since 1970.
    pub time_ms: u64,
}

/// The outcomes of an attempt, reduced to what the writer may learn.
#[derive(Debug, Default)]
pub struct Disclosed {
    pub outcomes: Vec<WriteOutcome>,
    /// The people that the rejected or checked writes concern.
    pub people: BTreeSet<u64>,
    /// The outcomes that count against guess budgets: the position of each write, and the people to charge it to.
    pub guesses: Vec<(usize, Vec<u64>)>,
}

/// The public reason for a rejection, which depends on no field of a record, and the people that the write concerns.
#[derive(Default)]
struct PublicReason {
    /// The people that the write refers to, and the holders of the numbers that it assigns.
    people: Vec<u64>,
    /// Other people whose records caused the rejection.
    recorded: Vec<u64>,
    reason: Option<Rejection>,
    /// Whether the outcome reveals that a whole record equals the one in the request.
    compares: bool,
}

/// Reduces the outcomes of an attempt to what the writer is permitted to learn.
///
/// # Errors
/// Any read error of `directory`.
pub fn disclose<D: Directory>(
    directory: &D,
    permissions: &Permissions,
    attempt: &Attempt,
    outcomes: Vec<WriteOutcome>,
) -> Result<Disclosed, D::Error> {
    let mut disclosed = Disclosed { outcomes, ..Disclosed::default() };
    let is_refused = disclosed.outcomes.iter().any(|outcome| outcome.rejection().is_some());
    if attempt.all_or_nothing && is_refused {
        for write in &attempt.writes {
            if !permissions.may_know_why(write) || names_outsider(directory, permissions, write)? {
                disclose_batch(directory, permissions, attempt, write, &mut disclosed)?;
                return Ok(disclosed);
            }
        }
    }
    for (i, write) in attempt.writes.iter().enumerate() {
        let outsiders = outsiders(directory, permissions, write)?;
        let is_outside = !outsiders.is_empty();
        let may_know_why =
            permissions.may_know_why(write) && outsiders.iter().all(|(_, is_identified)| *is_identified);
        let why = match disclosed.outcomes.get_mut(i).and_then(|outcome| outcome.outcome.as_mut()) {
            Some(Outcome::Rejected(why)) => &*why,
            Some(Outcome::Written(written)) => {
                if !may_know_why {
                    written.unusual.clear();
                }
                // "Unchanged" reveals that the record already has the written content.
                if !written.changed && (is_outside || permissions.may_read_whole().is_err()) {
                    disclosed.people.insert(written.person_uid);
                }
                continue;
            }
            _ => continue,
        };
        if matches!(why.reason(), ErrorReason::BatchAborted | ErrorReason::TooLarge) {
            continue;
        }
        let explained = explain(directory, permissions, attempt, write, Some(why))?;
        disclosed.people.extend(explained.people.iter().chain(&explained.recorded));
        let changed = changed_since(why).filter(|field| permissions.may_read(&[*field], "").is_err());
        // A wrong name looks like a wrong number.
        let is_unmatched = why.reason() == ErrorReason::PersonNotFound && !parties(write).is_empty();
        let knows_why = is_unmatched || (may_know_why && changed.is_none());
        let compares = explained.compares && permissions.may_read_whole().is_err();
        if compares || (!knows_why && explained.reason.is_none()) {
            disclosed.guesses.push((i, explained.people));
        } else if knows_why && is_outside {
            disclosed.guesses.push((
                i,
                outsiders
                    .into_iter()
                    .map(|(uid, _)| uid)
                    .filter(|uid| explained.people.contains(uid))
                    .collect(),
            ));
        }
        if !knows_why {
            let fields = if may_know_why { changed.as_slice() } else { rejection_fields(write) };
            disclosed.outcomes[i] = explained.reason.unwrap_or_else(|| generic_rejection(fields)).into();
        }
    }
    Ok(disclosed)
}

/// Like [`disclose`], for writes that were only checked. An accepted check also concerns people, and can be a guess.
///
/// # Errors
/// Any read error of `directory`.
pub fn disclose_check<D: Directory>(
    directory: &D,
    permissions: &Permissions,
    attempt: &Attempt,
    outcomes: Vec<WriteOutcome>,
) -> Result<Disclosed, D::Error> {
    let mut disclosed = disclose(directory, permissions, attempt, outcomes)?;
    for (i, (write, outcome)) in attempt.writes.iter().zip(&mut disclosed.outcomes).enumerate() {
        let Some(Outcome::Written(written)) = &mut outcome.outcome else { continue };
        let people = explain(directory, permissions, attempt, write, None)?.people;
        disclosed
            .people
            .extend(people.iter().copied().chain((!written.changed).then_some(written.person_uid)));
        let is_outside = names_outsider(directory, permissions, write)?;
        if is_outside || permissions.may_read_whole().is_err() {
            written.changed = true;
        }
        // A write that changes nothing has no entry in the register book.
        written.entry.take_if(|_| permissions.may_read_whole().is_err());
        if is_outside || attempt.is_guess(write, permissions) {
            disclosed.guesses.push((i, people));
        }
    }
    Ok(disclosed)
}

/// Computes the outcomes of a rejected all-or-nothing batch. Identifying the write that failed would reveal that the earlier
/// ones passed. `secret` is a write whose reason the writer may not learn.
fn disclose_batch<D: Directory>(
    directory: &D,
    permissions: &Permissions,
    attempt: &Attempt,
    secret: &Write,
    disclosed: &mut Disclosed,
) -> Result<(), D::Error> {
    let mut open = None;
    for (i, write) in attempt.writes.iter().enumerate() {
        let explained = explain(directory, permissions, attempt, write, None)?;
        disclosed.people.extend(&explained.people);
        disclosed.guesses.push((i, explained.people));
        // In an import, a taken number may belong to the person being imported, so it need not cause a rejection.
        let reason = explained.reason.filter(|_| !explained.compares);
        open = open.or(reason.map(|reason| (i, reason)));
    }
    if let Some((culprit, reason)) = open {
        disclosed.guesses.clear();
        disclosed.outcomes = WriteOutcome::aborted(attempt.writes.len(), culprit, reason);
    } else {
        disclosed.outcomes = vec![generic_rejection(rejection_fields(secret)).into(); attempt.writes.len()];
    }
    Ok(())
}

/// The field that has changed since the writer saw it, if that is the reason.
fn changed_since(why: &Rejection) -> Option<F> {
    let name = why.field.rsplit('.').next().filter(|_| why.reason() == ErrorReason::RevisionConflict)?;
    json::named(name)
}

/// The generic rejection that hides the real reason. It lists the fields on which that reason can depend.
fn generic_rejection(fields: &[F]) -> Rejection {
    let fields: Vec<&str> = fields.iter().map(|field| json::word(*field)).collect();
    let detail = api::DeniedRejectionReason { fields: fields.join(", ") };
    reject(ErrorReason::EventConflict, "", detail)
}

/// Looks for a reason to reject the write using only the request and facts that any writer may learn.
fn explain<D: Directory>(
    directory: &D,
    permissions: &Permissions,
    attempt: &Attempt,
    write: &Write,
    why: Option<&Rejection>,
) -> Result<PublicReason, D::Error> {
    let mut explained = PublicReason::default();
    if let Err(malformed) = validate::write(write) {
        explained.reason = Some(malformed);
        return Ok(explained);
    }
    for (field, day) in days(write) {
        if let Err(future) = validate::born_by(day, attempt.time_ms) {
            explained.reason.get_or_insert(Rejection { field: field.to_owned(), ..future });
        }
    }
    for (field, key) in named(write) {
        let is_own_act = may_annul_for_outsider(write)
            && why.is_some_and(|why| why.reason() != ErrorReason::PersonNotFound);
        match directory.find(
            &key,
            &field,
            moves_in(write, permissions) || identifies(write, &key) || is_own_act,
        )? {
            Ok((uid, revision)) => {
                explained.people.push(uid);
                if expected(write).is_some_and(|expected| expected != revision) {
                    explained.reason.get_or_insert(revision_conflict(revision));
                }
            }
            // A caller that identified the person by a credential is told that the credential was not found.
            Err(missing) => {
                let is_paper = |why: &&Rejection| why.reason() == ErrorReason::CredentialNotFound;
                let why = why.filter(is_paper).filter(|_| matches!(&write.write, Some(Kind::Credential(_))));
                explained.reason.get_or_insert(why.cloned().unwrap_or(missing));
            }
        }
    }
    if let Some(warning) = backdated_move(write, attempt.time_ms, &attempt.confirmed)
        && names_outsider(directory, permissions, write)?
    {
        explained.reason.get_or_insert(warning);
    }
    for (field, key) in numbers(write) {
        if let Some(holder) = directory.holder(&key)?.filter(|holder| !explained.people.contains(holder)) {
            explained.people.push(holder);
            // The outcome of an import reveals whether the stored record equals the imported one.
            explained.compares |=
                matches!(&write.write, Some(Kind::Create(create)) if create.accept_existing);
            let detail = api::IDENTIFIER_TAKEN;
            explained.reason.get_or_insert(reject(ErrorReason::IdentifierTaken, field, detail));
        }
    }
    if let (Some((person, _)), Some(why)) = (added(write), why) {
        explained.recorded = match why.reason() {
            ErrorReason::Doubtful if why.person_uid != 0 => vec![why.person_uid],
            ErrorReason::IdentifierTaken if why.field.ends_with("birth_name") => {
                directory.namesakes(person)?
            }
            _ => Vec::new(),
        };
        if is_plain_create(write) && why.doubts().any(|doubt| doubt == Doubt::RecordedAlready) {
            explained.people.append(&mut explained.recorded);
        }
    }
    Ok(explained)
}

/// Whether a write adds a person and can only be rejected because that person is already registered. Only then does the
/// rejection count against the guess budget. Otherwise the remaining budget would reveal the hidden reason.
fn is_plain_create(write: &Write) -> bool {
    let Some(Kind::Create(create)) = &write.write else { return false };
    create.person.as_ref().is_some_and(|person| {
        person.relations.is_empty()
            && person.credentials.is_empty()
            && person.old_id_numbers.is_empty()
            && person.residence_file_no.is_empty()
            && person.household_role() == HouseholdRole::Unspecified
    })
}

fn revision_conflict(revision: u64) -> Rejection {
    let detail = api::REVISION_OUTDATED;
    let why = reject(ErrorReason::RevisionConflict, "expected_record_revision", detail);
    Rejection { current_record_revision: revision, ..why }
}

/// The record revision that a write expects, if any.
fn expected(write: &Write) -> Option<u64> {
    let expected = match &write.write {
        Some(Kind::Update(update)) => update.expected_record_revision,
        Some(Kind::Patch(patch)) => patch.expected_record_revision,
        _ => 0,
    };
    Some(expected).filter(|expected| *expected != 0)
}

/// Whether a write may name a person who lives outside the writer's provinces. The writer may read nothing about that person, so
/// the outcome of the write is a guess, whichever fields the writer's policies permit.
///
/// # Errors
/// Any read error of `directory`.
pub fn names_outsider<D: Directory>(
    directory: &D,
    permissions: &Permissions,
    write: &Write,
) -> Result<bool, D::Error> {
    Ok(!outsiders(directory, permissions, write)?.is_empty())
}

/// The uids of those people, each with whether the write gives their name and birth date in a joint act.
fn outsiders<D: Directory>(
    directory: &D,
    permissions: &Permissions,
    write: &Write,
) -> Result<Vec<(u64, bool)>, D::Error> {
    let mut found = Vec::new();
    if !permissions.is_limited_to_units() {
        return Ok(found);
    }
    for (field, key) in named(write) {
        let is_identified = identifies(write, &key);
        if (is_identified || moves_in(write, permissions) || may_annul_for_outsider(write))
            && directory.find(&key, &field, false)?.is_err()
        {
            found.extend(directory.find(&key, &field, true)?.map(|(uid, _)| (uid, is_identified)));
        }
    }
    Ok(found)
}

/// The people that a write refers to, as pairs of request field and key.
pub fn named(write: &Write) -> Vec<(String, PersonKey)> {
    let number = |number: &String| Some(Key::PersonalId(number.clone()).into());
    let held = |r#type: i32, number: &String| {
        Some(Key::Credential(CredentialKey { r#type, number: number.clone() }).into())
    };
    let keys: Vec<(&str, Option<PersonKey>)> = match &write.write {
        None | Some(Kind::Create(_)) => Vec::new(),
        Some(Kind::Update(it)) => vec![("key", it.key.clone())],
        Some(Kind::Patch(it)) => vec![("key", it.key.clone())],
        Some(Kind::SetStatus(it)) => vec![("key", it.key.clone())],
        Some(Kind::SetProtection(it)) => vec![("key", it.key.clone())],
        Some(Kind::Merge(it)) => vec![("survivor", it.survivor.clone()), ("duplicate", it.duplicate.clone())],
        Some(Kind::AssignPersonalId(it)) => vec![("key", it.key.clone())],
        Some(Kind::CancelPersonalId(it)) => vec![("personal_id", number(&it.personal_id))],
        Some(Kind::Eid(it)) => vec![("key", it.key.clone())],
        Some(Kind::Credential(it)) => match &it.change {
            None | Some(Change::Issue(_)) => vec![("key", it.key.clone())],
            Some(Change::Update(paper)) if it.key.is_some() && is_certificate(paper.r#type()) => {
                vec![("holder", it.key.clone())]
            }
            Some(Change::Status(status))
                if it.key.is_some() && status.credential.iter().any(|it| is_certificate(it.r#type())) =>
            {
                vec![("holder", it.key.clone())]
            }
            Some(Change::Update(paper)) => vec![("update", held(paper.r#type, &paper.number))],
            Some(Change::Status(status)) => {
                let paper = status.credential.clone().unwrap_or_default();
                vec![("status.credential", held(paper.r#type, &paper.number))]
            }
        },
        Some(Kind::Event(event)) => return event.event.as_ref().map(event_kind::people).unwrap_or_default(),
    };
    keys.into_iter().filter_map(|(field, key)| Some((field.to_owned(), key?))).collect()
}

/// The personal ids and credential numbers that a write assigns, with their request fields.
fn numbers(write: &Write) -> Vec<(String, PersonKey)> {
    let (number, field) = match &write.write {
        Some(Kind::Update(update)) => {
            (update.person.as_ref().map(|it| it.personal_id.clone()), "person.personal_id")
        }
        Some(Kind::Patch(patch)) => {
            let is_meant =
                patch.update_mask.iter().flat_map(|mask| &mask.paths).any(|it| it == "personal_id");
            let person = patch.person.as_ref().filter(|_| is_meant);
            (person.map(|it| it.personal_id.clone()), "person.personal_id")
        }
        Some(Kind::Event(event)) => match &event.event {
            Some(Life::Correction(correction)) => {
                (Some(correction.personal_id.clone()), "correction.personal_id")
            }
            _ => (None, ""),
        },
        _ => (None, ""),
    };
    let by_number = |number: String| PersonKey::from(Key::PersonalId(number));
    let mut all: Vec<_> = number.into_iter().map(|number| (field.to_owned(), by_number(number))).collect();
    let mut papers = Vec::new();
    if let Some((person, at)) = added(write) {
        all.push((format!("{at}.personal_id"), by_number(person.personal_id.clone())));
        papers.extend(person.credentials.iter().map(|paper| (format!("{at}.credentials"), paper)));
    }
    if let Some(Kind::Credential(change)) = &write.write
        && let Some(Change::Issue(paper)) = &change.change
    {
        papers.push(("issue.number".to_owned(), paper));
    }
    all.retain(|(_, key)| !matches!(&key.key, Some(Key::PersonalId(number)) if number.is_empty()));
    // Another holder of the number need not be a reason to reject a certificate.
    papers.retain(|(_, paper)| !is_certificate(paper.r#type()));
    all.extend(papers.into_iter().map(|(field, paper)| {
        let paper = CredentialKey { r#type: paper.r#type, number: paper.number.clone() };
        (field, Key::Credential(paper).into())
    }));
    all
}

/// The dates in a write that must not be in the future.
fn days(write: &Write) -> Vec<(&'static str, Option<&PartialDate>)> {
    match &write.write {
        Some(Kind::Create(it)) => {
            let person = it.person.as_ref();
            vec![
                ("person.birth_date", person.and_then(|person| person.birth_date.as_ref())),
                (
                    "person.permanent_residence_since",
                    person.and_then(|it| it.permanent_residence_since.as_ref()),
                ),
            ]
        }
        Some(Kind::Event(event)) => {
            let date = event.event.as_ref().and_then(event_kind::date);
            date.map(|(field, date)| (field, Some(date))).into_iter().collect()
        }
        _ => Vec::new(),
    }
}

impl Permissions {
    /// Whether the agency may read every field on which a rejection of this write can depend.
    pub fn may_know_why(&self, write: &Write) -> bool {
        self.may_read(rejection_fields(write), "").is_ok()
            && (parties(write).is_empty() || self.may_read(&[F::BirthName, F::BirthDate], "").is_ok())
    }
}

/// Whether the outcome of a write can reveal a field that the agency may not read. `seen_revision` is that of the request. See also
/// [`names_outsider`].
pub fn is_guess(write: &Write, seen_revision: u64, permissions: &Permissions) -> bool {
    !permissions.may_know_why(write) || (seen_revision != 0 && permissions.may_read_whole().is_err())
}

impl Attempt {
    /// [`is_guess`] for a write of this request.
    pub fn is_guess(&self, write: &Write, permissions: &Permissions) -> bool {
        is_guess(write, self.seen_revision, permissions)
    }

    /// Encodes a rejected or checked write as a claim, for [`super::budget::digest_of_write`].
    pub fn claim(&self, position: usize) -> Vec<u8> {
        let mut claim = self.writes.get(position).map(Message::encode_to_vec).unwrap_or_default();
        claim.extend(self.confirmed.iter().map(|doubt| *doubt as u8));
        if self.seen_revision != 0 {
            claim.extend(self.seen_revision.to_be_bytes());
        }
        claim
    }
}
