//! Evaluates one write: computes the rows that it changes, or rejects it, without storing anything. Each kind of write, such as
//! a creation, a merge or a life event, is passed to the module that implements it.

use dancu_messages::api;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{ChangeRequestKind, ErrorReason, Event, Person, Write};

use super::{requests, trail};
use crate::command::events::{adoption, birth, correction, death, divorce, marriage, nationality, residence};
use crate::command::records::{create, credential, eid, merge, numbers, protection, replace, status};
use crate::command::rules::{book, finish, parties};
use crate::command::transaction::context::{Applied, WriteContext};
use crate::command::transaction::drafts::Drafts;
use crate::command::transaction::redacted::Redacted;
use crate::command::view::{Effect, Step, Stop, View};
use crate::command::{annul, replay};
use crate::event_kind::EventKind;
use crate::level::VERSION_7;
use crate::{editions, validate};

/// Decides one write. A rejection is returned as `Stop::Rejected`.
pub(crate) fn decide<V: View>(view: &V, stamp: &WriteContext<'_>, write: &Write) -> Step<V, Applied> {
    let mut applied = decide_redacted(view, stamp, write)?;
    for effect in &mut applied.effects {
        if let Effect::PutPerson { row, .. } = effect {
            editions::fit(row)?;
        }
    }
    requests::follow(view, stamp, write, &mut applied)?;
    Ok(applied)
}

/// Decides a write that will be proposed if it needs approval, and returns whether it does.
pub(crate) fn decide_or_propose<V: View>(
    view: &V,
    stamp: &WriteContext<'_>,
    write: &Write,
) -> Step<V, (Applied, bool)> {
    match decide(view, stamp, write) {
        Err(Stop::Rejected(why)) if why.reason() == ErrorReason::ApprovalRequired => Ok((
            decide(view, &WriteContext { request: Some(ChangeRequestKind::Proposal), ..*stamp }, write)?,
            true,
        )),
        decided => Ok((decided?, stamp.origin.permissions.needs_approval(write))),
    }
}

fn decide_redacted<V: View>(stored: &V, stamp: &WriteContext<'_>, write: &Write) -> Step<V, Applied> {
    let view = Redacted::for_write(stored, stamp);
    let mut people = Drafts::new(&view, stamp);
    people.sees_warnings = stamp.origin.permissions.may_know_why(write);
    people.may_undo = stamp.request.is_some() || stamp.origin.permissions.may_undo(write);
    people.kind = trail::kind_of_write(write);
    people.event = EventKind::of_write(write);
    let kind = validate::frame(write, stamp.counters.level)?;
    let strangers = parties::admit(&mut people, write)?;
    match kind {
        Kind::Create(c) => create::create(&mut people, c)?,
        Kind::Update(u) => replace::update(&mut people, u)?,
        Kind::Patch(p) => replace::patch(&mut people, p)?,
        Kind::Event(e) => event(&mut people, e)?,
        Kind::SetStatus(s) => status::set(&mut people, s)?,
        Kind::Merge(m) => merge::merge(&mut people, m)?,
        Kind::AssignPersonalId(a) => numbers::assign(&mut people, a)?,
        Kind::CancelPersonalId(c) => numbers::cancel(&mut people, c)?,
        Kind::Credential(c) => credential::change(&mut people, c)?,
        Kind::Eid(e) => eid::change(&mut people, e)?,
        Kind::SetProtection(s) => protection::set(&mut people, s)?,
    }
    parties::check_own_act(&people, &strangers)?;

    // A protection may hide the facts that an entry follows.
    let needs_source = book::may_be_concerned(&people) || view.has_met_protection();
    let source = if needs_source { people.fact_source() } else { Default::default() };
    let entry = book::enter(&mut people)?;
    let rows = std::mem::take(&mut people.rows);
    let mut applied = view.settle(finish::finish(people)?, &source).map_err(Stop::View)?;

    applied.written.entry = entry.as_ref().map(|entry| entry.number);
    applied.effects.extend(rows);
    if needs_source && stamp.counters.level >= VERSION_7 {
        book::follow(stored, &source, entry, &mut applied.effects).map_err(Stop::View)?;
    }
    parties::check_own_entry(stamp, &strangers, &applied)?;
    Ok(applied)
}

/// Decides on adding a person for an unrestricted writer, like a `CreatePerson` that accepts existing people.
pub(crate) fn add<V: View>(view: &V, stamp: &WriteContext<'_>, person: Person) -> Step<V, Applied> {
    let mut people = Drafts::new(view, stamp);
    validate::new_record(Some(&person), "person")?;
    create::add(&mut people, person, true)?;
    finish::finish(people)
}

fn event<'a, V: View>(people: &mut Drafts<'a, V>, event: &'a Event) -> Step<V> {
    (people.source, people.corrects) = (event.source.as_ref(), event.corrects);
    let is_legacy = !people.has_current_rules();
    match &event.event {
        Some(Life::Death(d)) if is_legacy => replay::death(people, d),
        Some(Life::Marriage(m)) if is_legacy => replay::marriage(people, m),
        Some(Life::Divorce(d)) if is_legacy => replay::divorce(people, d),
        Some(Life::Move(m)) if is_legacy => replay::change_residence(people, m),
        Some(Life::AnnulDeath(a)) if is_legacy => annul::old_death::annul(people, a),
        Some(Life::AnnulMarriage(a)) if is_legacy => annul::old_marriage::annul(people, a),
        Some(Life::Birth(b)) => birth::birth(people, b),
        Some(Life::Death(d)) => death::death(people, d),
        Some(Life::Marriage(m)) => marriage::marriage(people, m),
        Some(Life::Divorce(d)) => divorce::divorce(people, d),
        Some(Life::SpouseDeath(d)) => divorce::widow(people, d),
        Some(Life::Move(m)) => residence::change(people, m),
        Some(Life::Correction(c)) => correction::correct(people, c),
        Some(Life::Adoption(a)) => adoption::adopt(people, a),
        Some(Life::AnnulDeath(a)) => annul::death(people, a),
        Some(Life::AnnulMarriage(a)) => annul::marriage(people, a),
        Some(Life::AnnulMerge(a)) => annul::merge(people, a),
        Some(Life::RevivePersonalId(r)) => annul::revive(people, r),
        Some(Life::AnnulFact(a)) => annul::fact(people, a),
        Some(Life::AnnulBirth(a)) => annul::birth(people, a),
        Some(Life::RenumberAct(r)) => book::number::correct(people, r),
        Some(Life::Recognition(r)) => birth::recognize(people, r),
        Some(Life::NationalityChange(n)) => nationality::change(people, n),
        Some(Life::Deregistration(d)) => residence::deregister(people, d),
        None => Stop::rejected(ErrorReason::FieldInvalid, "event", api::EVENT_REQUIRED),
    }
}
