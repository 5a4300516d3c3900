//! Annuls a marriage (law 52/2014/QH13 articles 10 to 12), a divorce or a parentage, in the facts of both people.

use dancu_defects::{self as defect, Defect};
use dancu_messages::api;
use dancu_proto::registry::{
    AnnulMarriage, AnnulledKind, CredentialStatus, CredentialType, Doubt, EndCause, ErrorReason, Fact,
    FactKind, FactSource, RelatedPerson,
};

use super::fact::PERSON;
use super::{annulment, household, old_marriage};
use crate::command::rules::couple;
use crate::command::rules::couple::is_stated_spouse;
use crate::command::rules::household::part;
use crate::command::transaction::drafts::Drafts;
use crate::command::transaction::history::{self, resolve_merges};
use crate::command::transaction::links::is_link;
use crate::command::transaction::versions;
use crate::command::view::{Step, Stop, View};
use crate::facts;

const ONE: &str = "annul_marriage.one";
const OTHER: &str = "annul_marriage.other";

/// Annuls the marriage of two people that was recorded last. It may have ended since.
pub(crate) fn annul_marriage<'a, V: View>(people: &mut Drafts<'a, V>, annul: &'a AnnulMarriage) -> Step<V> {
    let one = people.name(annul.one.as_ref(), ONE, ONE)?;
    // The spouse's record may be out of use.
    let other = annul.other.as_ref().map(|key| people.find(Some(key), OTHER, OTHER)).transpose()?;
    people.grounds = annul.grounds.as_ref();
    let (all, mut last) = (people.facts(one), None);
    for (position, fact) in all.iter().enumerate().filter(|(_, fact)| fact.kind() == FactKind::Marriage) {
        let fits = match fact.relative.as_ref().filter(|it| is_link(it)) {
            Some(link) => other == Some(resolve_merges(people.view, link.person_uid)?),
            // An imported marriage must be annulled by its number.
            None => other.is_none() && facts::revision(fact) > 0,
        };
        last = last.max(fits.then_some(((facts::revision(fact), fact.number), position)));
    }
    match last {
        Some((_, position)) if facts::is_valid(&all[position]) => void_marriage(people, one, position, OTHER),
        Some(_) => Ok(()),
        None => old_marriage::annul(people, annul),
    }
}

/// Drafts everybody who has a fact, and returns them with the position of the fact among theirs.
fn holders<V: View>(
    people: &mut Drafts<'_, V>,
    uid: u64,
    position: usize,
    field: &str,
) -> Step<V, Vec<(u64, usize)>> {
    let counterpart = couple::counterpart(people, uid, &people.facts(uid)[position])?;
    if let Some((other, _)) = counterpart {
        people.take(other, field, field)?;
    }
    Ok([(uid, position)]
        .into_iter()
        .chain(counterpart.filter(|_| !defect::has(Defect::OneSidedAnnulment)))
        .collect())
}

/// Annuls a marriage of a drafted person.
pub(crate) fn void_marriage<V: View>(
    people: &mut Drafts<'_, V>,
    uid: u64,
    position: usize,
    field: &str,
) -> Step<V> {
    let both = holders(people, uid, position, field)?;
    let mut divorces = people.facts(uid).swap_remove(position).ends;
    divorces.retain(|end| end.cause() == EndCause::Divorce);
    let mut revision = 0;
    for &(uid, position) in &both {
        let all = people.facts(uid);
        revoke_certificates(people, uid, &all, position)?;
        people.change_facts(uid, |all, source| void(all, position, source));
        revision = revision.max(facts::revision(&all[position]));
        // Only the history knows the status from before a marriage that precedes the facts.
        if facts::revision(&all[position]) == 0
            && facts::last(&people.facts(uid), FactKind::Marriage).is_none()
            && let Some(wedding) = versions::wedding(people.view, uid, all[position].other_uid)?
        {
            people.edit(uid).set_marital_status(wedding.before);
            revision = revision.max(wedding.revision);
        }
    }
    people.annuls = annulment(AnnulledKind::Marriage, revision, people.grounds);
    if let [(one, _), (other, _)] = both[..] {
        let (first, second) = (people.get(one), people.get(other));
        if is_stated_spouse(first, second) || is_stated_spouse(second, first) {
            // The event had only linked an imported marriage, which a later divorce or death has ended all the same.
            couple::pair(people, one, other, field)?;
            for uid in [one, other] {
                people.change_facts(uid, |all, _| {
                    let imported = facts::last(all, FactKind::Marriage);
                    imported.into_iter().for_each(|it| all[it].ends.extend_from_slice(&divorces));
                });
            }
        } else if !first.relations.iter().any(|it| it.person_uid == other && it.since.is_some()) {
            part(people, one, other);
        }
    }
    for &(uid, _) in &both {
        couple::settle(people, uid, field)?;
    }
    Ok(())
}

/// Revokes the marriage certificates of a drafted person that belong to a marriage, judged by their issue dates. One without a date
/// belongs to the marriage that was recorded last before it.
fn revoke_certificates<V: View>(
    people: &mut Drafts<'_, V>,
    uid: u64,
    all: &[Fact],
    position: usize,
) -> Step<V> {
    let marriages = || facts::valid(all, FactKind::Marriage);
    let mut before = Vec::new();
    for (_, marriage) in marriages() {
        before.push(history::before(people.view, uid, facts::revision(marriage))?.unwrap_or_default());
    }
    for certificate in &mut people.edit(uid).credentials {
        let of = match certificate.issued_on {
            Some(issued) => {
                marriages().rfind(|(_, it)| !facts::begins_after(it, &issued)).or(marriages().next())
            }
            None => {
                let earlier = marriages()
                    .zip(&before)
                    .filter(|(_, then)| then.credential(certificate.r#type, &certificate.number).is_none());
                earlier.map(|(it, _)| it).max_by_key(|(_, it)| facts::revision(it)).or(marriages().next())
            }
        };
        if certificate.r#type() == CredentialType::MarriageCertificate
            && of.is_some_and(|(of, _)| of == position)
        {
            (certificate.status, certificate.status_since) = (CredentialStatus::Revoked.into(), None);
        }
    }
    Ok(())
}

/// Annuls the divorce that ended a marriage of a drafted person.
pub(crate) fn annul_divorce<V: View>(people: &mut Drafts<'_, V>, uid: u64, position: usize) -> Step<V> {
    let is_divorce = couple::is_dissolution;
    let Some(divorce) = people.facts(uid).swap_remove(position).ends.into_iter().rfind(is_divorce) else {
        return Stop::rejected(ErrorReason::EventConflict, PERSON, api::ANNUL_DIVORCE_NOT_RECORDED);
    };
    if divorce.annulled.is_some() {
        return Ok(());
    }
    let revision = divorce.recorded.map_or(0, |source| source.revision);
    people.annuls = annulment(AnnulledKind::Fact, revision, people.grounds);
    for (uid, position) in holders(people, uid, position, PERSON)? {
        people.change_facts(uid, |all, source| {
            let ends = all[position]
                .ends
                .iter_mut()
                .filter(|end| is_divorce(end) && end.on == divorce.on && end.annulled.is_none());
            ends.for_each(|end| end.annulled = Some(source.clone()));
        });
        household::restore_role(people, uid, revision);
    }
    couple::settle(people, uid, PERSON)?;
    let all = people.facts(uid);
    if facts::end_of(&all, &all[position]).is_some_and(|end| end.cause == EndCause::Remarriage) {
        people.doubts.push((Doubt::LaterMarriage, PERSON));
    }
    Ok(())
}

/// Annuls a parentage of a drafted person. The parent whom it replaced is restored.
pub(crate) fn void_parentage<V: View>(people: &mut Drafts<'_, V>, uid: u64, position: usize) -> Step<V> {
    for (uid, position) in holders(people, uid, position, PERSON)? {
        let before = people.facts(uid);
        people.change_facts(uid, |all, source| void(all, position, source));
        let after = people.facts(uid);
        for (_, (_, parent)) in
            before.iter().zip(&after).enumerate().filter(|(at, (old, new))| *at != position && old != new)
        {
            if let Some((former, theirs)) = couple::counterpart(people, uid, parent)? {
                people.take(former, PERSON, PERSON)?;
                people.change_facts(former, |all, _| all[theirs].ends.clone_from(&parent.ends));
            }
        }
    }
    Ok(())
}

/// Annuls a fact about a relative, and the ends that its write put to the fact that it replaced. If an adoption has replaced the
/// annulled fact in turn, that adoption now ends the earlier one.
fn void(all: &mut [Fact], position: usize, source: &FactSource) {
    let fact = all[position].clone();
    all[position].annulled = Some(source.clone());
    let next = fact.ends.iter().find(|end| end.annulled.is_none() && end.cause() == EndCause::Adoption);
    let role = |fact: &Fact| fact.relative.as_ref().map(RelatedPerson::kind);
    let has_same_role = |it: &Fact| fact.kind() == FactKind::Marriage || role(it) == role(&fact);
    for replaced in
        all.iter_mut().filter(|it| it.kind == fact.kind && it.number != fact.number && has_same_role(it))
    {
        // `couple::settle` maintains the ends that come from a registered spouse.
        let is_paired = replaced.kind() == FactKind::Marriage && replaced.other_uid != 0;
        for end in replaced.ends.iter_mut().filter(|end| end.annulled.is_none()) {
            let is_consequence = end
                .recorded
                .as_ref()
                .is_some_and(|it| it.revision == facts::revision(&fact) && it.revision > 0)
                && !(is_paired && end.cause() != EndCause::Replaced);
            match next {
                Some(next) if is_consequence => *end = next.clone(),
                None if is_consequence => end.annulled = Some(source.clone()),
                _ => {}
            }
        }
    }
}
