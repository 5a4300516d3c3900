//! VerifyIdentifierLink, which checks whether two identity numbers belong to the same person, and ResolveIdentifier, which
//! takes a canceled personal id and returns the numbers that replaced it.

use dancu_domain::command::Alias;
use dancu_domain::fields::Fields;
use dancu_domain::policy::{Permissions, budget};
use dancu_domain::validate;
use dancu_proto::registry::claim::Value;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    Attribute, Caveat, Claim, ErrorReason, IdentifierLink, IdentifierStatus, Person, PersonField,
    ResolveIdentifierRequest, ResolveIdentifierResponse, VerifyIdentifierLinkRequest,
    VerifyIdentifierLinkResponse,
};
use tonic::Status;

use super::{claims, disclosure};
use crate::service::budget::FailedAttempts;
use crate::service::lookup::Lookup;
use crate::service::read::ResolvedPerson;

/// Checks whether a CMND number and a personal id belong to the same person. An unassigned number yields NOT_LINKED, not an
/// error.
pub async fn link(
    call: &Lookup,
    request: &mut VerifyIdentifierLinkRequest,
) -> Result<VerifyIdentifierLinkResponse, Status> {
    validate::old_id(&request.old_id_number, "old_id_number")
        .and_then(|()| validate::personal_id(&request.personal_id, "personal_id"))?;
    let need = |permissions: &Permissions| permissions.may_verify(&[Attribute::OldIdNumber], "old_id_number");
    let view = call.read(request.options.as_ref(), need).await?;
    let key = Key::PersonalId(request.personal_id.clone()).into();
    let ResolvedPerson { person, resolution, standing, .. } =
        match call.person(&view, &key, "personal_id").await? {
            Ok(found) => found,
            Err(nobody) if nobody.reason() == ErrorReason::PersonNotFound => {
                let meta = Some(call.meta_of_read(&view, 0));
                let link = IdentifierLink::NotLinked;
                call.access_record.set_result(link.as_str_name());
                let (outcome, caveats) = view.caveats().with(Caveat::Mismatch, true).to_fields(false);
                return Ok(VerifyIdentifierLinkResponse {
                    meta,
                    link: link.into(),
                    outcome,
                    caveats,
                    ..Default::default()
                });
            }
            Err(refused) => return Err(view.refusal(&refused)),
        };
    let known = view.earlier_attempts(person.uid)?.map_err(|refused| view.refusal(&refused))?;
    let mut wrong = FailedAttempts::default();
    let link = if person.old_id_numbers.contains(&request.old_id_number) {
        if !disclosure::accepts(view.permissions(), standing, &resolution) {
            IdentifierLink::NotLiving
        } else if view.has_single_holder(&Alias::OldId(request.old_id_number.clone()))? {
            IdentifierLink::Linked
        } else {
            // A number that several people hold does not identify any of them.
            IdentifierLink::Ambiguous
        }
    } else {
        let claim = Claim {
            attribute: Attribute::OldIdNumber.into(),
            value: Some(Value::Text(request.old_id_number.clone())),
            ..Claim::default()
        };
        wrong.add(person.uid, budget::digest_of(person.uid, &claim), &known);
        IdentifierLink::NotLinked
    };
    call.access_record.set_result(link.as_str_name());
    let standing = disclosure::standing(standing, link != IdentifierLink::NotLinked);
    let relied_on = Fields::from_iter([PersonField::PersonalId, PersonField::OldIdNumbers]);
    let (outcome, caveats) = view
        .caveats()
        .with(Caveat::Mismatch, link == IdentifierLink::NotLinked)
        .with(Caveat::SharedNumber, link == IdentifierLink::Ambiguous)
        .person(standing, resolution.cancelled, view.under_review(person.uid)?, relied_on)
        .to_fields(view.permissions().requires_living());
    claims::charge_wrong_claims(call, &view, wrong).await?;
    Ok(VerifyIdentifierLinkResponse {
        meta: Some(call.meta_of_read(&view, person.record_revision)),
        link: link.into(),
        resolution: Some(disclosure::resolution(resolution, link == IdentifierLink::Linked)),
        standing: standing.into(),
        receipt: None,
        outcome,
        caveats,
    })
}

/// The status of a personal id, and its successors.
pub async fn resolve(
    call: &Lookup,
    request: ResolveIdentifierRequest,
) -> Result<ResolveIdentifierResponse, Status> {
    validate::personal_id(&request.personal_id, "personal_id")?;
    let need = |permissions: &Permissions| {
        permissions.may_read(&[PersonField::PersonalId, PersonField::CancelledPersonalIds], "")
    };
    let view = call.read(request.options.as_ref(), need).await?;
    let key = Key::PersonalId(request.personal_id.clone()).into();
    let ResolvedPerson { person, standing, .. } = call.single_person(&view, &key, "personal_id").await?;
    let (status, chain) = status_and_successors(&person, &request.personal_id);
    call.access_record.set_result(status.as_str_name());
    Ok(ResolveIdentifierResponse {
        meta: Some(call.meta_of_read(&view, person.record_revision)),
        status: status.into(),
        chain,
        person_uid: person.uid,
        standing: standing.into(),
    })
}

/// The status of one of a person's numbers, and its successors. A record lists its cancelled numbers in the order of their
/// cancellation; the active one follows them.
fn status_and_successors(person: &Person, number: &str) -> (IdentifierStatus, Vec<String>) {
    if person.personal_id == number {
        return (IdentifierStatus::Active, Vec::new());
    }
    let cancelled = &person.cancelled_personal_ids;
    let ended = cancelled.iter().position(|id| id == number).map_or(cancelled.len(), |place| place + 1);
    let active = Some(&person.personal_id).filter(|id| !id.is_empty());
    let chain: Vec<_> = cancelled[ended..].iter().chain(active).cloned().collect();
    let status = if chain.is_empty() { IdentifierStatus::Cancelled } else { IdentifierStatus::Superseded };
    (status, chain)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn successors_follow_the_order_of_cancellation() {
        let person = |cancelled: &[&str], active: &str| Person {
            personal_id: active.to_owned(),
            cancelled_personal_ids: cancelled.iter().map(ToString::to_string).collect(),
            ..Person::default()
        };
        let cases = [
            (person(&[], "c"), "c", IdentifierStatus::Active, vec![]),
            (person(&["a", "b"], "c"), "a", IdentifierStatus::Superseded, vec!["b", "c"]),
            (person(&["a", "b"], "c"), "b", IdentifierStatus::Superseded, vec!["c"]),
            (person(&["a", "b"], ""), "a", IdentifierStatus::Superseded, vec!["b"]),
            (person(&["a", "b"], ""), "b", IdentifierStatus::Cancelled, vec![]),
        ];
        for (person, number, status, chain) in cases {
            assert_eq!(
                status_and_successors(&person, number),
                (status, chain.iter().map(ToString::to_string).collect())
            );
        }
    }
}
