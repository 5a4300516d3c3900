//! VerifyHousehold, which checks whether two people belong to the same household and have the claimed roles in it.

use dancu_domain::outcome::{self, Caveats};
use dancu_domain::policy::{Permissions, budget};
use dancu_domain::validate;
use dancu_messages::api;
use dancu_proto::registry::{
    Attribute, Caveat, CredentialVerdict, HouseholdRole, Person, PersonField, PersonKey, Standing, Verdict,
    VerifyHouseholdRequest, VerifyHouseholdResponse,
};
use tonic::Status;

use super::{card, claims, disclosure};
use crate::service::budget::FailedAttempts;
use crate::service::lookup::Lookup;
use crate::service::read::{AuthorizedView, ResolvedPerson, valid_key};
use crate::service::status;

/// Reads both people from the same view and returns the verdicts.
pub async fn verify(
    call: &Lookup,
    request: &mut VerifyHouseholdRequest,
) -> Result<VerifyHouseholdResponse, Status> {
    let (key, other_key) =
        (valid_key(request.person.clone(), "person")?, valid_key(request.other.clone(), "other")?);
    if key == other_key {
        return Err(status::invalid("other", api::PERSON_NAMED_TWICE));
    }
    let role = validate::household_role(request.role, "role")
        .and_then(|role| Ok((role, validate::household_role(request.other_role, "other_role")?)));
    let (role, other_role) = role?;
    let asks_role = role != HouseholdRole::Unspecified || other_role != HouseholdRole::Unspecified;
    let attributes = [Attribute::ResidenceFileNo, Attribute::HouseholdRole];
    let need =
        |permissions: &Permissions| permissions.may_verify(&attributes[..1 + usize::from(asks_role)], "");
    let view = call.read(request.options.as_ref(), need).await?;
    let first = call.single_person(&view, &key, "person").await?;
    let second = call.single_person(&view, &other_key, "other").await?;
    let (person, other) = (&*first.person, &*second.person);
    // A failed attempt counts against both people's budgets. Otherwise one of them could be tested against everyone else.
    let earlier_attempts =
        |one: &Person| view.earlier_attempts(one.uid)?.map_err(|refused| view.refusal(&refused));
    let known = [earlier_attempts(person)?, earlier_attempts(other)?];
    // An error would tell the caller that two different keys identify one person.
    let same_household =
        if person.uid == other.uid { Verdict::NotAvailable } else { together(person, other) };
    let verdicts = [has_role(person, role), has_role(other, other_role)];
    let asked = verdicts.into_iter().filter(|verdict| *verdict != Verdict::Unspecified);
    let matches = asked.chain([same_household]).all(|verdict| verdict == Verdict::Match);
    let accepts = |it: &ResolvedPerson| disclosure::accepts(view.permissions(), it.standing, &it.resolution);
    let all_match = matches && accepts(&first) && accepts(&second);
    let result = if matches && !all_match { disclosure::NOT_LIVING } else { same_household.as_str_name() };
    call.access_record.set_result(result);
    let mut wrong = FailedAttempts::default();
    if verdicts.into_iter().chain([same_household]).any(|verdict| verdict == Verdict::NoMatch) {
        let claim = budget::digest_of_household(person.uid, other.uid, [role, other_role]);
        for (one, known) in [person, other].into_iter().zip(&known) {
            wrong.add(one.uid, claim, known);
        }
    }
    let verdicts = verdicts.map(|role| [same_household, role]);
    let (caveats, standing) = conclude(&view, view.caveats(), (&key, &first), verdicts[0], matches)?;
    let (caveats, other_standing) = conclude(&view, caveats, (&other_key, &second), verdicts[1], matches)?;
    let is_undecided =
        verdicts.as_flattened().iter().all(|it| !matches!(it, Verdict::Match | Verdict::NoMatch));
    let (outcome, caveats) =
        caveats.with(Caveat::NotIdentified, is_undecided).to_fields(view.permissions().requires_living());
    let guesses = claims::charge_wrong_claims(call, &view, wrong).await?;
    Ok(VerifyHouseholdResponse {
        meta: Some(call.meta_of_read(&view, person.record_revision)),
        same_household: same_household.into(),
        role: verdicts[0][1].into(),
        other_role: verdicts[1][1].into(),
        all_match,
        guesses,
        standing: standing.into(),
        other_standing: other_standing.into(),
        living_required: view.permissions().requires_living(),
        cancelled: first.resolution.cancelled || second.resolution.cancelled,
        receipt: None,
        outcome,
        caveats,
    })
}

/// Adds the caveats about one of the two people, and returns the standing to disclose.
fn conclude(
    view: &AuthorizedView,
    mut caveats: Caveats,
    (key, found): (&PersonKey, &ResolvedPerson),
    [same_household, role]: [Verdict; 2],
    matches: bool,
) -> Result<(Caveats, Standing), Status> {
    let standing = disclosure::standing(found.standing, [same_household, role].contains(&Verdict::Match));
    if card::is_presented(Some(key), "") {
        // Without an issue date, the check costs no guess.
        let checked =
            matches.then(|| card::check(view, Some(key), "", &found.person, caveats)).transpose()?;
        caveats =
            checked.and_then(Result::ok).map_or(caveats.document(CredentialVerdict::Unspecified), |it| it.0);
    }
    let mut relied_on = outcome::field_of(Some(key)).with(PersonField::ResidenceFileNo);
    if role != Verdict::Unspecified {
        relied_on = relied_on.with(PersonField::HouseholdRole);
    }
    let caveats =
        caveats.person(standing, found.resolution.cancelled, view.under_review(found.person.uid)?, relied_on);
    Ok((caveats.verdict(same_household).verdict(role), standing))
}

fn together(person: &Person, other: &Person) -> Verdict {
    match (person.residence_file_no.as_str(), other.residence_file_no.as_str()) {
        ("", _) | (_, "") => Verdict::NotAvailable,
        (one, other) if one == other => Verdict::Match,
        _ => Verdict::NoMatch,
    }
}

fn has_role(person: &Person, claimed: HouseholdRole) -> Verdict {
    match (claimed, person.household_role()) {
        (HouseholdRole::Unspecified, _) => Verdict::Unspecified,
        (_, HouseholdRole::Unspecified) => Verdict::NotAvailable,
        (claimed, held) if claimed == held => Verdict::Match,
        _ => Verdict::NoMatch,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(file: &str, role: HouseholdRole) -> Person {
        Person { residence_file_no: file.to_owned(), household_role: role.into(), ..Person::default() }
    }

    #[test]
    fn household_verdicts() {
        use HouseholdRole::{Child, Head, Unspecified};
        use Verdict::{Match, NoMatch, NotAvailable};
        let (one, two, none) = (member("H1", Head), member("H2", Child), member("", Unspecified));
        assert_eq!([together(&one, &one), together(&one, &two)], [Match, NoMatch]);
        assert_eq!([together(&one, &none), together(&none, &none)], [NotAvailable; 2]);
        assert_eq!([has_role(&one, Head), has_role(&one, Child)], [Match, NoMatch]);
        assert_eq!(
            [has_role(&none, Head), has_role(&one, Unspecified)],
            [NotAvailable, Verdict::Unspecified]
        );
    }
}
