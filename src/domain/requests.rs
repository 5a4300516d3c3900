//! Change requests: who reviews them, where they are filed, and what each caller may see of them. `command::writes::requests` takes their
//! steps.
//!
//! ```text
//!  report ──► REPORTED ──accept──► UNDER_REVIEW ──correct──► AWAITING_APPROVAL ──approve──► APPLIED
//!                                       ▲                       │        ▲
//!                                       └── reject, withdraw ───┘        └── propose, or a move that another agency must confirm
//! ```
//!
//! A correction that needs no approval is applied at once. A report stays under review while any of its fields is
//! uncorrected. Any other rejection or withdrawal closes the request.
//!
//! # Queues
//!
//! An open request is filed in the queue of each commune and province in which its person has a residence, and in the national
//! one. It follows the person through every move. A queue is only an index: [`role`] decides who sees a request, from the same
//! redacted record as any other access.
//!
//! # Deliberately absent
//!
//! * A stored commune. It would go stale, and would tell a reporter where the person lives.
//! * Sequential IDs. A gap would reveal a request that is hidden from the caller, such as a protected person's move.
//! * A mark in the record. It would create a version, and so invalidate every proposal about the person.

use std::collections::BTreeSet;

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    ChangeRequest, ChangeRequestAction as Action, ChangeRequestKind as Kind, ChangeRequestQueue as Queue,
    ChangeRequestState as State, DecideChangeRequestRequest, ErrorReason, Operation, PartialDate, Person,
    PersonField, Rejection, SubmitChangeRequestRequest, UnitEdition, Write,
};
use dancu_proto::store::{Blank, ChangeRequestRow, PersonRequestsRow};

use crate::policy::Permissions;
use crate::policy::check::line;
use crate::policy::refusal::named;
use crate::protection::{Redaction, WHEREABOUTS};
use crate::rows::{PolicyKey, RowKey, stored_as};
use crate::units::{self, Territory};
use crate::{access, validate};

/// A change request, by its ID.
pub struct ChangeRequestKey<'a>(pub &'a str);

impl RowKey for ChangeRequestKey<'_> {
    stored_as!(ChangeRequest(Box<ChangeRequestRow>));

    fn untyped(&self) -> PolicyKey {
        PolicyKey::ChangeRequest(self.0.to_owned())
    }
}

/// The open requests about a person, by the person's uid.
pub struct RequestsOfKey(pub u64);

impl RowKey for RequestsOfKey {
    stored_as!(RequestsOf(PersonRequestsRow));

    fn untyped(&self) -> PolicyKey {
        PolicyKey::RequestsOf(self.0)
    }
}

/// The number of open requests that an agency has submitted, by the agency's ID.
pub struct OpenRequestsKey<'a>(pub &'a str);

impl RowKey for OpenRequestsKey<'_> {
    stored_as!(OpenRequests(u32));

    fn untyped(&self) -> PolicyKey {
        PolicyKey::OpenRequests(self.0.to_owned())
    }
}

/// The presence of a request in a queue.
pub struct QueuedKey<'a> {
    pub queue: &'a str,
    pub id: &'a str,
}

impl RowKey for QueuedKey<'_> {
    stored_as!(Queued(Blank));

    fn untyped(&self) -> PolicyKey {
        PolicyKey::Queued { queue: self.queue.to_owned(), id: self.id.to_owned() }
    }
}

/// The maximum length of evidence and of a note.
const TEXT_CHARS: usize = 1000;
/// The maximum length of an ID in a request.
const ID_CHARS: usize = 40;
/// The queue of all open requests.
const NATIONAL: &str = "*";

/// A caller's relation to a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The caller's agency submitted it, and learns its state.
    Submitter,
    /// The caller sees all of it, and may decide it.
    Reviewer,
}

/// What the caller's view of the registry says about the people of a request.
#[derive(Clone, Copy, Debug, Default)]
pub struct Reach {
    /// The caller has access to the first of them.
    pub is_covered: bool,
    /// A protection hides something about one of them from the caller.
    pub is_veiled: bool,
    /// One of them is protected, and the caller sees through that.
    pub is_protected: bool,
}

impl Reach {
    /// The reach of a record as the caller sees it. `is_veiled` says whether a protection has hidden something.
    pub fn of(person: &Person, is_veiled: bool, permissions: &Permissions, today: &PartialDate) -> Self {
        let is_protected = Redaction::of(person, today).is_active();
        Self { is_covered: permissions.covers(person), is_veiled, is_protected }
    }

    /// Removes the access of a commune in which a person only stays, unless the request reports an error in a stay. Everything else is
    /// for the home commune to decide, if the person has one.
    #[doc(hidden)]
    #[must_use]
    pub fn for_request(self, request: &ChangeRequest, person: &Person, permissions: &Permissions) -> Self {
        let home = person
            .permanent_residence
            .as_ref()
            .filter(|home| !permissions.map().communes_of(home).is_empty());
        let is_guest =
            permissions.has_commune_limit() && home.is_some_and(|home| !permissions.covers_address(home));
        let is_about_stay = request.kind() == Kind::Report
            && request
                .fields()
                .all(|it| matches!(it, PersonField::TemporaryResidences | PersonField::CurrentResidence));
        Self { is_covered: self.is_covered && (!is_guest || is_about_stay), ..self }
    }

    /// Combines the reach of each person of a request, in their order.
    pub fn of_all(people: impl IntoIterator<Item = Self>) -> Self {
        let and = |first: Self, other: Self| Self {
            is_veiled: first.is_veiled || other.is_veiled,
            is_protected: first.is_protected || other.is_protected,
            ..first
        };
        people.into_iter().reduce(and).unwrap_or_default()
    }
}

/// The role of a caller from `agency`; `None` if the request does not exist for it.
pub fn role(permissions: &Permissions, agency: &str, request: &ChangeRequest, reach: Reach) -> Option<Role> {
    let is_own = submitter(request) == Some(agency);
    let protects = permissions.sees_protected() && permissions.may(Operation::Protect, "").is_ok();
    let is_untouched = || request.steps.iter().all(|step| step.agency_id == agency);
    let is_routed = match request.kind() {
        Kind::ProtectedMove => reach.is_covered && protects,
        // An agency that could not find its own request among those to review would know that the person is protected. Another
        // agency's step, however, would tell it where the person is.
        Kind::Proposal if is_own && is_untouched() => true,
        Kind::Report if is_own && is_untouched() => reach.is_covered,
        // An agency that protects people has no business with the others.
        _ if protects => reach.is_covered && reach.is_protected,
        _ => reach.is_covered && !reach.is_veiled,
    };
    if is_routed && may_review(permissions).is_ok() {
        Some(Role::Reviewer)
    } else {
        is_own.then_some(Role::Submitter)
    }
}

/// Checks that the caller reviews requests at all.
///
/// # Errors
/// `OPERATION_NOT_PERMITTED`, `ATTRIBUTE_NOT_PERMITTED`.
pub fn may_review(permissions: &Permissions) -> Result<(), Rejection> {
    permissions.may(Operation::Approve, "").or_else(|_| permissions.may(Operation::Review, ""))?;
    permissions.may_read_whole()
}

/// The agency that submitted a request. The registry itself opens those for moves, and does not tell the agency of the move.
pub fn submitter(request: &ChangeRequest) -> Option<&str> {
    let first = request.steps.first().filter(|_| matches!(request.kind(), Kind::Report | Kind::Proposal));
    first.map(|step| step.agency_id.as_str())
}

/// Whether a request can take further steps.
pub fn is_open(request: &ChangeRequest) -> bool {
    matches!(request.state(), State::Reported | State::UnderReview | State::AwaitingApproval)
}

/// The queue in which an officer of an agency finds an open request.
pub fn queue_of(request: &ChangeRequest, (agency, officer): (&str, &str), now_ms: u64) -> Queue {
    let is_own =
        request.steps.last().is_some_and(|step| step.agency_id == agency && step.officer_id == officer);
    match request.state() {
        _ if now_ms > request.due_ms => Queue::Overdue,
        State::AwaitingApproval if is_own => Queue::Proposed,
        State::AwaitingApproval => Queue::ToApprove,
        _ => Queue::Reported,
    }
}

/// The reported fields that have not been corrected.
pub fn uncorrected(request: &ChangeRequest) -> impl Iterator<Item = PersonField> {
    request.fields().filter(|field| request.corrected_fields().all(|corrected| corrected != *field))
}

/// Deprecated: use [`redacted`].
#[doc(hidden)]
pub use redacted as veiled;

/// A report as if no field that `redaction` hides had been corrected. A correction would confirm the address or the number in its evidence.
#[doc(hidden)]
pub fn redacted(mut request: ChangeRequest, redaction: Redaction) -> ChangeRequest {
    let is_hidden = |field: &i32| redaction.hides_whereabouts() && WHEREABOUTS.map(i32::from).contains(field);
    if request.fields.iter().any(is_hidden) {
        request.corrected_fields.retain(|field| !is_hidden(field));
        match request.state() {
            State::AwaitingApproval => request.set_state(State::UnderReview),
            State::Applied if request.corrected_fields.is_empty() => request.set_state(State::Rejected),
            _ => {}
        }
    }
    request
}

/// A request as a caller in this role gets it.
pub fn shown(
    mut request: ChangeRequest,
    role: Role,
    permissions: &Permissions,
    agency: &str,
) -> ChangeRequest {
    if role == Role::Submitter {
        // The other steps would name the person's commune, and their notes may contain values.
        request.steps.retain(|step| step.agency_id == agency);
    }
    request.write.take_if(|write| role == Role::Submitter || permissions.may_do(write, "").is_err());
    if request.write.is_none() {
        request.confirmed.clear();
    }
    ChangeRequest { person_uid: permissions.known(request.person_uid), ..request }
}

/// The queues in which the caller finds the requests that it reviews.
pub fn queues_to_review(permissions: &Permissions, agency: &str) -> Vec<String> {
    let units = permissions
        .recorded_units()
        .into_iter()
        .chain((!permissions.is_limited_to_units()).then_some(NATIONAL));
    units.map(str::to_owned).chain([queue_of_proposals(agency)]).collect()
}

/// The queue of everything that an agency has submitted. Closed requests stay in it.
pub fn queue_of_submitter(agency: &str) -> String {
    format!("={agency}")
}

/// The queue of an agency's own open proposals.
pub(crate) fn queue_of_proposals(agency: &str) -> String {
    format!("@{agency}")
}

/// The queues of the open requests about a person. They do not depend on amendments: a successor reads its predecessors' queues.
pub(crate) fn queues_of(person: &Person) -> BTreeSet<&str> {
    let stays = person.temporary_residences.iter().filter_map(|stay| stay.address.as_ref());
    let mut queues = BTreeSet::from([NATIONAL]);
    for address in person.permanent_residence.iter().chain(&person.current_residence).chain(stays) {
        queues.extend(Territory::of(Some(address)).province(UnitEdition::V34).map(|unit| unit.code));
        queues.extend(units::communes_of(address).iter().map(|commune| commune.code));
        if address.unit_edition() == UnitEdition::V34 && units::may_be_commune(&address.unit_code) {
            queues.insert(&address.unit_code);
        }
    }
    queues
}

/// The rejection for a request that does not exist for the caller.
pub fn unknown() -> Rejection {
    reject(ErrorReason::ChangeRequestUnknown, "id", api::CHANGE_REQUEST_NOT_FOUND)
}

/// Validates the ID of a request, or the position in a list if `least` is 0.
///
/// # Errors
/// `FIELD_INVALID`.
pub fn check_id(id: &str, field: &str, least: usize) -> Result<(), Rejection> {
    line(id, field, least, ID_CHARS)
}

/// Validates a new request.
///
/// # Errors
/// Any reason of `INVALID_ARGUMENT`.
pub fn check_submission(asked: &SubmitChangeRequestRequest) -> Result<(), Rejection> {
    line(&asked.evidence, "evidence", usize::from(asked.write.is_none()), TEXT_CHARS)?;
    match &asked.write {
        Some(_) if asked.key.is_some() || !asked.fields.is_empty() => {
            Err(reject(ErrorReason::FieldInvalid, "write", api::CHANGE_REQUEST_REPORT_OR_PROPOSAL))
        }
        Some(write) => check_write(write),
        None => validate::key(asked.key.as_ref(), "key").and(access::fields(&asked.fields).map(drop)),
    }
}

/// Validates a step.
///
/// # Errors
/// Any reason of `INVALID_ARGUMENT`.
pub fn check_step(asked: &DecideChangeRequestRequest) -> Result<(), Rejection> {
    check_id(&asked.id, "id", 1)?;
    match (asked.action(), &asked.write) {
        (Action::Unspecified | Action::Report | Action::Propose, _) => {
            return Err(reject(ErrorReason::FieldInvalid, "action", api::CHANGE_REQUEST_ACTION_VALUES));
        }
        (Action::Correct, Some(write)) => check_write(write)?,
        (_, Some(_)) => {
            return Err(reject(ErrorReason::FieldInvalid, "write", api::CHANGE_REQUEST_WRITE_UNEXPECTED));
        }
        (_, None) => {}
    }
    line(&asked.note, "note", usize::from(asked.action() == Action::Reject), TEXT_CHARS)
}

/// A token would mean nothing to an approver from another agency.
fn check_write(write: &Write) -> Result<(), Rejection> {
    validate::write(write)?;
    match named(write).into_iter().find(|(_, key)| matches!(key.key, Some(Key::Token(_)))) {
        Some((field, _)) => Err(reject(ErrorReason::FieldInvalid, field, api::CHANGE_REQUEST_NO_TOKENS)),
        None => Ok(()),
    }
}
