//! Annuls a birth that was registered by mistake. The record stays, deactivated, so that its personal id is never given to anybody else.

use dancu_messages::api;
use dancu_proto::registry::{
    AnnulBirth, AnnulledKind, CivilAct, ErrorReason, Fact, FactKind, PersonStatus, WriteKind,
};

use super::{annulment, family};
use crate::book::first_uid;
use crate::command::rules::book;
use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Step, Stop, View};
use crate::facts;

const PERSON: &str = "annul_birth.person";

pub(crate) fn annul<'a, V: View>(people: &mut Drafts<'a, V>, annul: &'a AnnulBirth) -> Step<V> {
    let uid = people.find(annul.person.as_ref(), PERSON, PERSON)?;
    let acts = book::acts_of(people.view, uid)?;
    let may_annul = |act: &CivilAct| {
        !people.stamp.origin.permissions.is_limited_to_units() || book::keeps(people.stamp, &act.agency_id)
    };
    let is_its = |act: &&CivilAct| act.kind() == WriteKind::Birth && first_uid(act) == uid && may_annul(act);
    let Some(birth) = acts.iter().find(is_its) else {
        return Stop::rejected(ErrorReason::EventConflict, PERSON, api::ANNUL_BIRTH_NOT_RECORDED);
    };
    if birth.annulled {
        return Ok(());
    }

    let all = people.facts(uid);
    let is_later_act = |fact: &Fact| {
        facts::is_valid(fact)
            && facts::revision(fact) != birth.revision
            && matches!(fact.kind(), FactKind::Marriage | FactKind::Death | FactKind::Parentage)
    };
    if all.iter().any(|fact| is_later_act(fact) || facts::merged_at(fact) != 0) {
        return Stop::rejected(ErrorReason::EventConflict, PERSON, api::ANNUL_BIRTH_HAS_LATER_ACT);
    }

    people.grounds = annul.grounds.as_ref();
    people.annuls = annulment(AnnulledKind::Fact, birth.revision, people.grounds);
    for (position, _) in facts::valid(&all, FactKind::Parentage) {
        family::void_parentage(people, uid, position)?;
    }
    let child = people.edit(uid);
    child.residence_file_no.clear();
    child.household_role = 0;
    child.set_person_status(PersonStatus::Inactive);
    book::annul_birth(people, birth.clone());
    people.must_change(uid);
    Ok(())
}
