//! The commands that open and decide change requests. [`crate::requests`] describes their life cycle.
//!
//! A proposed write is evaluated twice. The proposal evaluates it with the proposer's permissions, and discards the effects. The
//! approval evaluates it with the approver's, and applies it in the same log entry that closes the request, so it is applied once.
//!
//! | file | contents |
//! |---|---|
//! | `mod.rs` | the steps |
//! | `changes.rs` | what has changed since a report or a proposal |
//! | `files.rs` | the rows |
//! | `follow.rs` | what ordinary writes do to requests |

mod changes;
mod files;
mod follow;
#[cfg(test)]
mod tests;

use dancu_defects::{self as defect, Defect};
use dancu_messages::{Message, api};
use dancu_proto::error::reject;
use dancu_proto::registry::{
    ChangeRequest, ChangeRequestAction as Action, ChangeRequestKind as Kind, ChangeRequestResponse,
    ChangeRequestState as State, ChangeRequestStep, DecideChangeRequestRequest, ErrorReason, Operation,
    Person, PersonField, Proposal, Rejection, RequestContext, SubmitChangeRequestRequest, Write, Written,
};
use dancu_proto::store::ChangeRequestRow;
use dancu_proto::store::reply::Reply;

use self::files::{Filed, Files};
pub(super) use self::follow::follow;
use super::trail::Trail;
use super::{set, write};
use crate::command::rules::parties;
use crate::command::transaction::context::{Applied, CommandContext, Origin, WriteContext};
use crate::command::transaction::drafts::Drafts;
use crate::command::transaction::redacted::Redacted;
use crate::command::view::{Counters, Decision, Step, Stop, View, decision};
use crate::date::{day_in_viet_nam, end_in_viet_nam};
use crate::policy::refusal::named;
use crate::protection::Redaction;
use crate::requests::{Reach, Role, is_open, submitter};
use crate::{requests, validate};

/// The open requests of an agency that sets no limit.
const DEFAULT_OPEN: u32 = 1000;
/// The open requests of one agency about one person.
const OPEN_PER_PERSON: usize = 4;
/// The steps that a request keeps.
const MAX_STEPS: usize = 32;
/// A request is due at the end of the day that follows its submission by this time.
const TERM_MS: u64 = 7 * 24 * 60 * 60 * 1000;

/// Who takes a step, and when.
struct Actor<'a> {
    context: &'a RequestContext,
    agency_name: String,
    counters: Counters,
}

impl<'a> Actor<'a> {
    fn of<V: View>(view: &V, stamp: &WriteContext<'a>) -> Self {
        let context = stamp.origin.context;
        let agency_name =
            view.policies().agency(&context.agency_id).map(|it| it.name.clone()).unwrap_or_default();
        Self { context, agency_name, counters: stamp.counters }
    }

    /// A new request without steps.
    fn open<V: View>(&self, files: &Files<'_, V>, kind: Kind, people: Vec<u64>) -> Step<V, Filed> {
        let Counters { time_ms, revision, .. } = self.counters;
        let request = ChangeRequest {
            id: files.new_id(self.context, time_ms)?,
            kind: kind.into(),
            person_uid: people.first().copied().unwrap_or_default(),
            due_ms: end_in_viet_nam(&day_in_viet_nam(time_ms.saturating_add(TERM_MS))),
            ..ChangeRequest::default()
        };
        Ok(Filed {
            request,
            row: ChangeRequestRow { people, submitted_at_revision: revision, ..Default::default() },
        })
    }

    /// Adds a step that leads to `state`. No two steps of a request have the same time.
    fn step(&self, Filed { request, .. }: &mut Filed, action: Action, note: &str, state: State) {
        let time_ms = request.steps.last().map_or(0, |last| last.time_ms + 1).max(self.counters.time_ms);
        if request.steps.len() == MAX_STEPS {
            request.steps.remove(1);
        }
        request.steps.push(ChangeRequestStep {
            action: action.into(),
            time_ms,
            agency_id: self.context.agency_id.clone(),
            agency_name: self.agency_name.clone(),
            officer_id: self.context.officer_id.clone(),
            officer_name: self.context.officer_name.clone(),
            officer_proven: self.context.officer_proven,
            note: note.to_owned(),
        });
        request.set_state(state);
        request.closed_at_ms = if is_open(request) { 0 } else { time_ms };
    }

    /// Adds a step that has applied a write, or corrected fields. A report stays open while any of its fields is uncorrected.
    fn settle(&self, filed: &mut Filed, action: Action, note: &str, corrected: Vec<PersonField>) {
        filed.request.corrected_fields.extend(corrected.into_iter().map(i32::from));
        let is_done = requests::uncorrected(&filed.request).next().is_none();
        filed.row.people.truncate(if is_done { usize::MAX } else { 1 });
        self.step(filed, action, note, if is_done { State::Applied } else { State::UnderReview });
    }

    fn propose(&self, filed: &mut Filed, write: Write, note: &str) {
        self.step(filed, Action::Propose, note, State::AwaitingApproval);
        (filed.request.write, filed.request.confirmed) = (Some(write), self.context.confirmed.clone());
        filed.row.proposed_at_revision = self.counters.revision;
    }
}

/// One command about a request.
struct Desk<'a, 'c, V: View> {
    at: &'a CommandContext<'c, V>,
    actor: Actor<'c>,
    files: Files<'c, V>,
    trail: &'a mut Trail,
}

/// Why a step was not taken.
enum Refused<E> {
    /// The command is rejected, or a read has failed.
    Step(Stop<E>),
    /// The caller's own write is rejected. The node limits what the caller learns from that, as for any write.
    Write(Rejection),
}

type Taken<V, T> = Result<T, Refused<<V as View>::Error>>;

impl<E> From<Stop<E>> for Refused<E> {
    fn from(stop: Stop<E>) -> Self {
        Self::Step(stop)
    }
}

impl<E> From<Rejection> for Refused<E> {
    fn from(why: Rejection) -> Self {
        Self::Step(why.into())
    }
}

/// Opens a request.
pub(crate) fn submit<V: View>(
    at: &CommandContext<'_, V>,
    asked: &SubmitChangeRequestRequest,
    trail: &mut Trail,
) -> Step<V, Decision> {
    requests::check_submission(asked)?;
    run(at, trail, |desk| desk.submit(asked).map(|filed| (filed, None)))
}

/// Takes a step of a request.
pub(crate) fn decide<V: View>(
    at: &CommandContext<'_, V>,
    asked: &DecideChangeRequestRequest,
    trail: &mut Trail,
) -> Step<V, Decision> {
    requests::check_step(asked)?;
    run(at, trail, |desk| desk.decide(asked))
}

/// Stores the request that `step` returns, with the write that it may have applied.
fn run<V: View>(
    at: &CommandContext<'_, V>,
    trail: &mut Trail,
    step: impl FnOnce(&mut Desk<'_, '_, V>) -> Taken<V, (Filed, Option<Applied>)>,
) -> Step<V, Decision> {
    validate::context_for_write(at.origin.context)?;
    let stamp = at.write_context(0);
    let mut desk = Desk { at, actor: Actor::of(at.view, &stamp), files: Files::new(at.view), trail };
    let (mut filed, applied) = match step(&mut desk) {
        Ok(taken) => taken,
        Err(Refused::Step(stop)) => return Err(stop),
        Err(Refused::Write(why)) => return Ok(decision(Vec::new(), Reply::Write(why.into()), at.counters)),
    };
    let role = desk.role(&filed)?.unwrap_or(Role::Submitter);
    let (mut counters, mut written) = (at.counters, None);
    if let Some(applied) = applied {
        counters = set::count(counters, &applied, stamp.revision);
        // Warnings can depend on records that the caller may not read.
        let unusual = if desk.reads_all(&filed)? { applied.written.unusual } else { Vec::new() };
        written = Some(Written { unusual, ..applied.written });
        desk.files.apply(applied.effects);
        // The write may have moved the request to other queues, or to the survivor of a merge.
        if let Some(moved) = desk.files.get(&filed.request.id)? {
            (filed.row.queues, filed.request.person_uid) = (moved.row.queues, moved.request.person_uid);
        }
    } else {
        let people: Vec<Person> = desk.people(&filed)?;
        desk.trail.add_step(&people, filed.request.steps.last().map(ChangeRequestStep::action));
    }
    desk.trail.about_request(&filed.request.id);
    let request =
        requests::shown(desk.files.save(filed)?, role, at.origin.permissions, &at.origin.context.agency_id);
    let response = ChangeRequestResponse { meta: None, request: Some(request), written };
    Ok(decision(desk.files.effects, Reply::ChangeRequest(response.into()), counters))
}

impl<V: View> Desk<'_, '_, V> {
    fn submit(&mut self, asked: &SubmitChangeRequestRequest) -> Taken<V, Filed> {
        let (at, stamp) = (self.at, self.at.write_context(0));
        let mut filed;
        if let Some(write) = &asked.write {
            let applied = self.check_proposal(write)?;
            filed = self.actor.open(&self.files, Kind::Proposal, people_of(at.view, &stamp, write)?)?;
            self.actor.propose(&mut filed, write.clone(), "");
            filed.row.changes = self.proposed_changes(&applied);
        } else {
            let permissions = at.origin.permissions;
            permissions.may(Operation::Report, "")?;
            asked.key.iter().try_for_each(|key| permissions.may_name(key, "key"))?;
            let view = Redacted::new(at.view, permissions, at.counters);
            let uid = Drafts::new(&view, &stamp).find(asked.key.as_ref(), "key", "key")?;
            filed = self.actor.open(&self.files, Kind::Report, vec![uid])?;
            filed.request.fields.clone_from(&asked.fields);
            filed.request.fields.sort_unstable();
            filed.request.fields.dedup();
            self.actor.step(&mut filed, Action::Report, "", State::Reported);
        }
        filed.request.evidence.clone_from(&asked.evidence);
        self.check_limits(filed.request.person_uid)?;
        Ok(filed)
    }

    fn check_limits(&self, uid: u64) -> Step<V> {
        let agency = self.actor.context.agency_id.as_str();
        let limit = self.at.origin.permissions.agency().map(|it| it.open_requests).filter(|limit| *limit > 0);
        let max = limit.unwrap_or(DEFAULT_OPEN);
        let own = self.files.about(uid)?.into_iter().filter(|it| submitter(&it.request) == Some(agency));
        let detail: Message = if own.count() >= OPEN_PER_PERSON {
            api::ChangeRequestPersonLimit { max: OPEN_PER_PERSON }.into()
        } else if self.files.open_count(agency)? >= max {
            api::ChangeRequestAgencyLimit { max }.into()
        } else {
            return Ok(());
        };
        Stop::rejected(ErrorReason::ChangeRequestLimit, "", detail)
    }

    /// Checks that the caller could make a write now, if it needed no approval.
    fn check_proposal(&self, write: &Write) -> Taken<V, Applied> {
        self.at.origin.permissions.may_do(write, "")?;
        self.check_officer()?;
        self.evaluate(write, self.actor.context, None)?.map(|(applied, _)| applied).map_err(Refused::Write)
    }

    fn check_officer(&self) -> Result<(), Rejection> {
        let denied = || {
            reject(
                ErrorReason::OperationNotPermitted,
                "context.officer_id",
                api::CHANGE_REQUEST_NEEDS_OFFICER,
            )
        };
        if self.actor.context.officer_proven { Ok(()) } else { Err(denied()) }
    }

    /// Evaluates a write, and returns whether it needs approval. `request` is the kind of the request that approves it now.
    fn evaluate(
        &self,
        write: &Write,
        context: &RequestContext,
        request: Option<Kind>,
    ) -> Step<V, Result<(Applied, bool), Rejection>> {
        let at = CommandContext { origin: Origin { context, ..self.at.origin }, ..*self.at };
        match write::decide_or_propose(at.view, &WriteContext { request, ..at.write_context(0) }, write) {
            Err(Stop::Rejected(why)) => Ok(Err(why)),
            decided => decided.map(Ok),
        }
    }

    fn decide(&mut self, asked: &DecideChangeRequestRequest) -> Taken<V, (Filed, Option<Applied>)> {
        let mut filed = self.files.get(&asked.id)?.ok_or_else(requests::unknown)?;
        let role = self.role(&filed)?.ok_or_else(requests::unknown)?;
        let (action, state, note) = (asked.action(), self.state(&filed, role)?, asked.note.as_str());
        let last = filed.request.steps.last().cloned().unwrap_or_default();
        if action != Action::Withdraw {
            let is_about_write =
                action == Action::Approve || (action == Action::Reject && state == State::AwaitingApproval);
            self.at
                .origin
                .permissions
                .may(if is_about_write { Operation::Approve } else { Operation::Review }, "action")?;
            requests::may_review(self.at.origin.permissions)?;
            if role != Role::Reviewer {
                return Err(reject(
                    ErrorReason::OperationNotPermitted,
                    "id",
                    api::CHANGE_REQUEST_NOT_REVIEWER,
                )
                .into());
            }
        }
        let refused = |detail: Message| Err(reject(ErrorReason::ChangeRequestState, "action", detail).into());
        if is_open(&filed.request)
            && role == Role::Reviewer
            && ![0, last.time_ms].contains(&asked.seen_step_ms)
        {
            return refused(api::CHANGE_REQUEST_CHANGED.into());
        }
        let is_own = last.agency_id == self.actor.context.agency_id;
        let is_report = filed.request.kind() == Kind::Report;
        let next = match (action, state) {
            (Action::Accept, State::Reported) => State::UnderReview,
            (Action::Correct, State::Reported | State::UnderReview) => return self.correct(filed, asked),
            (Action::Approve, State::AwaitingApproval) => return self.approve(filed, &last, note),
            (Action::Reject, State::AwaitingApproval) if is_report => State::UnderReview,
            (Action::Reject, State::UnderReview) if !filed.request.corrected_fields.is_empty() => {
                State::Applied
            }
            (Action::Reject, State::Reported | State::UnderReview | State::AwaitingApproval) => {
                State::Rejected
            }
            (Action::Withdraw, State::Reported | State::AwaitingApproval) if !is_own => {
                return refused(api::CHANGE_REQUEST_NOT_YOURS.into());
            }
            (Action::Withdraw, State::AwaitingApproval) if is_report => State::UnderReview,
            (Action::Withdraw, State::Reported | State::AwaitingApproval) => State::Withdrawn,
            _ => {
                return refused(
                    api::ChangeRequestWrongState { state: dancu_proto::json::word(state) }.into(),
                );
            }
        };
        filed.row.people.truncate(if is_report { 1 } else { usize::MAX });
        self.actor.step(&mut filed, action, note, next);
        Ok((filed, None))
    }

    fn correct(
        &mut self,
        mut filed: Filed,
        asked: &DecideChangeRequestRequest,
    ) -> Taken<V, (Filed, Option<Applied>)> {
        let Some(write) = &asked.write else {
            let corrected = self.changed_since_report(&filed)?;
            self.actor.settle(&mut filed, Action::Correct, &asked.note, corrected);
            return Ok((filed, None));
        };
        let (permissions, uid) = (self.at.origin.permissions, filed.request.person_uid);
        permissions.may_do(write, "")?;
        let people = people_of(self.at.view, &self.at.write_context(0), write)?;
        if !people.contains(&uid) {
            return Err(reject(ErrorReason::FieldInvalid, "write", api::CHANGE_REQUEST_OTHER_PERSON).into());
        }
        filed.row.people =
            [uid].into_iter().chain(people.into_iter().filter(|other| *other != uid)).collect();
        let proposal = Proposal { change_request_id: filed.request.id.clone(), ..Proposal::default() };
        let context = RequestContext { proposal: Some(proposal.into()), ..self.actor.context.clone() };
        let (applied, needs_approval) = self.evaluate(write, &context, None)?.map_err(Refused::Write)?;
        let corrected = self.changed_by(&filed, write, &applied)?;
        if needs_approval {
            self.check_officer()?;
            self.actor.propose(&mut filed, write.clone(), &asked.note);
            filed.row.changes = self.proposed_changes(&applied);
            return Ok((filed, None));
        }
        self.actor.settle(&mut filed, Action::Correct, &asked.note, corrected);
        self.trail.add_on_behalf(write, &applied, context);
        Ok((filed, Some(applied)))
    }

    fn approve(
        &mut self,
        mut filed: Filed,
        proposer: &ChangeRequestStep,
        note: &str,
    ) -> Taken<V, (Filed, Option<Applied>)> {
        self.check_officer()?;
        let approver = self.actor.context;
        let is_same = proposer.officer_id.to_lowercase() == approver.officer_id.to_lowercase();
        if is_same && proposer.agency_id == approver.agency_id && !defect::has(Defect::OwnApproval) {
            let detail = api::CHANGE_REQUEST_SAME_OFFICER;
            return Err(reject(ErrorReason::OperationNotPermitted, "context.officer_id", detail).into());
        }
        if self.at.view.policies().agency(&proposer.agency_id).is_some_and(|agency| agency.suspended) {
            return Err(reject(
                ErrorReason::ChangeRequestState,
                "id",
                api::CHANGE_REQUEST_PROPOSER_SUSPENDED,
            )
            .into());
        }
        let write = filed.request.write.clone().unwrap_or_default();
        self.at.origin.permissions.may_do(&write, "")?;
        let proposal = Proposal {
            change_request_id: filed.request.id.clone(),
            agency_id: proposer.agency_id.clone(),
            officer_id: proposer.officer_id.clone(),
            officer_name: proposer.officer_name.clone(),
        };
        let mut context = RequestContext {
            proposal: Some(proposal.into()),
            seen_revision: 0,
            interactive: false,
            ..approver.clone()
        };
        context
            .confirmed
            .extend(filed.request.confirmed.iter().filter(|it| !approver.confirmed.contains(it)));
        let evaluated =
            self.evaluate(&write, &context, Some(filed.request.kind()))?.map(|(applied, _)| applied);
        if self.is_outdated(&filed, &write, evaluated.as_ref().ok())? {
            return Err(reject(ErrorReason::ChangeRequestState, "id", api::CHANGE_REQUEST_OUTDATED).into());
        }
        let applied = match evaluated {
            Ok(applied) => applied,
            Err(why) if self.reads_all(&filed)? => return Err(why.into()),
            Err(_) => {
                return Err(
                    reject(ErrorReason::EventConflict, "id", api::CHANGE_REQUEST_WRITE_REJECTED).into()
                );
            }
        };
        let corrected = self.changed_by(&filed, &write, &applied)?;
        self.actor.settle(&mut filed, Action::Approve, note, corrected);
        self.trail.add_on_behalf(&write, &applied, context);
        Ok((filed, Some(applied)))
    }

    /// The stored records of a request's people.
    fn people(&self, filed: &Filed) -> Step<V, Vec<Person>> {
        filed.row.people.iter().map(|uid| self.files.person(*uid)).collect()
    }

    /// A stored record as the caller sees it, and its reach.
    fn seen(&self, mut person: Person) -> (Person, Reach) {
        let permissions = self.at.origin.permissions;
        let today = day_in_viet_nam(self.at.counters.time_ms);
        let redaction = (!permissions.sees_protected()).then(|| Redaction::of(&person, &today));
        redaction.iter().for_each(|redaction| redaction.hide_values(&mut person));
        let reach = Reach::of(&person, redaction.is_some_and(Redaction::is_active), permissions, &today);
        (person, reach)
    }

    /// The state of a request as the caller sees it.
    fn state(&self, filed: &Filed, role: Role) -> Step<V, State> {
        if role == Role::Reviewer || self.at.origin.permissions.sees_protected() {
            return Ok(filed.request.state());
        }
        let redaction = Redaction::of(
            &self.files.person(filed.request.person_uid)?,
            &day_in_viet_nam(self.at.counters.time_ms),
        );
        Ok(requests::redacted(filed.request.clone(), redaction).state())
    }

    /// Whether the caller may read every person of a request.
    fn reads_all(&self, filed: &Filed) -> Step<V, bool> {
        Ok(self.people(filed)?.into_iter().all(|person| self.seen(person).1.is_covered))
    }

    fn role(&self, filed: &Filed) -> Step<V, Option<Role>> {
        let seen = self.people(filed)?.into_iter().map(|person| self.seen(person));
        let reach =
            Reach::of_all(seen.map(|(person, reach)| {
                reach.for_request(&filed.request, &person, self.at.origin.permissions)
            }));
        Ok(requests::role(self.at.origin.permissions, &self.actor.context.agency_id, &filed.request, reach))
    }
}

/// The uids of the registered people whom a write names, in its order.
fn people_of<V: View>(view: &V, stamp: &WriteContext<'_>, write: &Write) -> Step<V, Vec<u64>> {
    let (view, mut uids) = (Redacted::new(view, stamp.origin.permissions, stamp.counters), Vec::new());
    let mut people = Drafts::new(&view, stamp);
    if let Err(Stop::View(error)) = parties::admit(&mut people, write) {
        return Err(Stop::View(error));
    }
    for (field, key) in named(write) {
        match people.find(Some(&key), &field, &field) {
            Ok(uid) if !uids.contains(&uid) => uids.push(uid),
            Ok(_) | Err(Stop::Rejected(_)) => {}
            Err(fault) => return Err(fault),
        }
    }
    Ok(uids)
}
