//! Verify and BatchVerify, which look up people and compare the caller's claims, such as a name or a birth date, with their
//! records. `domain::matching` does the comparison. All people in a batch are read at the same revision.

use dancu_domain::fields::Fields;
use dancu_domain::outcome::{self, Caveats};
use dancu_domain::policy::Permissions;
use dancu_domain::{date, matching, validate};
use dancu_proto::registry::{
    Attribute, AttributeVerdict, BatchVerifyRequest, BatchVerifyResponse, Caveat, Claim, CredentialVerdict,
    GuessBudget, Operation, PartialDate, Person, PersonField, Rejection, Subject, SubjectResult, Verdict,
    VerifyRequest, VerifyResponse, claim,
};
use dancu_runtime::machine::now_ms;
use tonic::Status;

use super::{card, disclosure};
use crate::service::access_record::AccessRecordBuilder;
use crate::service::budget::{self, FailedAttempts};
use crate::service::lookup::Lookup;
use crate::service::read::{AuthorizedView, Fetched, ResolvedPerson};
use crate::service::status;

/// Verifies claims about one person.
pub async fn verify(call: &Lookup, request: &mut VerifyRequest) -> Result<VerifyResponse, Status> {
    let subject = status::required(request.subject.as_mut(), "subject")?;
    validate::subject(subject)?;
    let from_card = card::expand(subject, "subject.")?;
    let field = if from_card > 0 { "subject.card_qr" } else { "subject.claims" };
    let need = |permissions: &Permissions| permissions.may_verify_some(&subject.claims, field);
    let view = call.read(request.options.as_ref(), need).await?;
    card::keep_permitted(subject, from_card, view.permissions());
    let view = narrowed(view, std::slice::from_mut(subject));
    let (mut answer, wrong) = answer(call, &view, subject).await?;
    answer.guesses = charge_wrong_claims(call, &view, wrong).await?;
    Ok(answer)
}

/// Dates the claims about an age that have no date.
pub fn date_ages(claims: &mut [Claim]) {
    for claim in claims {
        if let Some(claim::Value::Age(age)) = &mut claim.value {
            age.on.get_or_insert_with(today);
        }
    }
}

pub fn today() -> PartialDate {
    date::day_in_viet_nam(now_ms())
}

/// Completes the claims, and reduces the view to what the results depend on.
fn narrowed(view: AuthorizedView, subjects: &mut [Subject]) -> AuthorizedView {
    subjects.iter_mut().for_each(|subject| date_ages(&mut subject.claims));
    let has_document = subjects.iter().any(|it| card::is_presented(it.key.as_ref(), &it.card_qr));
    if has_document && view.permissions().may(Operation::VerifyCredential, "").is_ok() {
        return view;
    }
    view.for_claims(subjects.iter().flat_map(|subject| &subject.claims))
}

/// Returns the response for one person, and the failed attempts in it.
async fn answer(
    call: &Lookup,
    view: &AuthorizedView,
    subject: &Subject,
) -> Result<(VerifyResponse, FailedAttempts), Status> {
    let key = status::required(subject.key.as_ref(), "subject.key")?;
    let found = call.single_person(view, key, "subject.key").await?;
    let (result, wrong) =
        judge(view, &call.access_record, subject, found)?.map_err(|refused| view.refusal(&refused))?;
    let SubjectResult {
        all_match,
        verdicts,
        resolution,
        record_revision,
        standing,
        outcome,
        caveats,
        skipped,
        ..
    } = result;
    if !all_match && verdicts.iter().all(is_match) {
        call.access_record.set_result(disclosure::NOT_LIVING);
    }
    let response = VerifyResponse {
        meta: Some(call.meta_of_read(view, record_revision)),
        all_match,
        verdicts,
        resolution,
        standing,
        living_required: view.permissions().requires_living(),
        receipt: None,
        guesses: None,
        outcome,
        caveats,
        skipped,
    };
    Ok((response, wrong))
}

/// Verifies claims about several people, all read from the same view.
pub async fn batch_verify(call: &Lookup, request: BatchVerifyRequest) -> Result<BatchVerifyResponse, Status> {
    let BatchVerifyRequest { subjects, options, .. } = request;
    validate::subjects(&subjects)?;
    let need = |permissions: &Permissions| {
        // A card brings its own claims.
        let on_cards = subjects.iter().filter_map(|it| dancu_domain::card::parse(&it.card_qr, "").ok());
        let claims = || subjects.iter().flat_map(|subject| &subject.claims);
        if subjects.iter().all(|subject| subject.card_qr.is_empty()) {
            return permissions.may_verify_some(claims(), "subjects");
        }
        let on_cards: Vec<Claim> = on_cards.flat_map(|card| card.claims).collect();
        permissions.may_verify_some(on_cards.iter().chain(claims()), "subjects")
    };
    let view = call.read(options.as_ref(), need).await?;
    call.charge_quota(view.permissions().agency(), subjects.len() as u64 - 1).await?;
    let (meta, living_required) = (Some(call.meta_of_read(&view, 0)), view.permissions().requires_living());
    let results = verify_all(call, view, subjects).await?.into_iter().map(|(_, result)| result).collect();
    call.sendable(BatchVerifyResponse { meta, results, living_required }, "subjects")
}

/// Verifies subjects whose number of claims is valid. Each result comes with the uid of the record that its key identified before any
/// merge, or 0.
///
/// # Errors
/// See [`AuthorizedView::failed`] and [`charge_wrong_claims`].
pub async fn verify_all(
    call: &Lookup,
    view: AuthorizedView,
    mut subjects: Vec<Subject>,
) -> Result<Vec<(u64, SubjectResult)>, Status> {
    let from_cards: Vec<_> = subjects.iter_mut().map(|subject| card::expand(subject, "")).collect();
    let view = narrowed(view, &mut subjects);
    let permissions = view.permissions().clone();
    let access_record = call.access_record.clone();
    let results = call.run_batch(move || {
        let (mut results, mut wrong) = (Vec::with_capacity(subjects.len()), FailedAttempts::default());
        for (subject, from_card) in subjects.iter_mut().zip(&from_cards) {
            if let Ok(added) = from_card {
                card::keep_permitted(subject, *added, view.permissions());
            }
        }
        let fetched = view.fetch_all(subjects.iter().map(|subject| (subject.key.as_ref(), "key")));
        for (position, ((subject, from_card), fetched)) in
            subjects.iter().zip(from_cards).zip(fetched).enumerate()
        {
            let (uids, result, more) = match from_card {
                Ok(_) => result(&view, &access_record, subject, fetched, position)?,
                Err(why) => ([0; 2], missing(position, why), FailedAttempts::default()),
            };
            wrong = wrong.and(more);
            results.push((uids, result));
        }
        Ok((results, wrong))
    });
    let (results, wrong) = results.await?;
    let counted = call.charge(&permissions, wrong).await?;
    call.access_record.withdraw_verdicts(|uid| counted.refused.contains_key(&uid));
    let told = results.into_iter().enumerate().map(|(position, ([uid, identified], result))| {
        match counted.refused.get(&uid) {
            Some(until_ms) => (0, missing(position, budget::over_budget(*until_ms))),
            None => (identified, SubjectResult { guesses: counted.left.get(&uid).copied(), ..result }),
        }
    });
    Ok(told.collect())
}

/// Returns the uids of the person and of the record that the key identified, the result, and the failed attempts.
fn result(
    view: &AuthorizedView,
    access_record: &AccessRecordBuilder,
    subject: &Subject,
    fetched: Fetched,
    position: usize,
) -> Result<([u64; 2], SubjectResult, FailedAttempts), Status> {
    let found = match view.admit_fetched(subject.key.as_ref(), fetched, "key")? {
        Err(why) => return Ok(([0; 2], missing(position, why), FailedAttempts::default())),
        Ok(found) => found,
    };
    let uids = [found.person.uid, found.identified];
    Ok(match judge(view, access_record, subject, found)? {
        Err(why) => (uids, missing(position, why), FailedAttempts::default()),
        Ok((result, wrong)) => (uids, result, wrong),
    })
}

/// Compares a subject's claims with the person that its key identifies. The inner error is `GUESS_BUDGET`.
fn judge(
    view: &AuthorizedView,
    access_record: &AccessRecordBuilder,
    subject: &Subject,
    ResolvedPerson { person, resolution, standing, .. }: ResolvedPerson,
) -> Result<Result<(SubjectResult, FailedAttempts), Rejection>, Status> {
    let (key, disputed) = (subject.key.as_ref(), view.under_review(person.uid)?);
    let mut compared = match compare_within_budget(view, &person, &subject.claims, disputed)? {
        Ok(comparison) => comparison,
        Err(refused) => return Ok(Err(refused)),
    };
    let (by_token, knows_person) = (disclosure::is_token(key), compared.judged().iter().any(is_match));
    let skipped = card::skipped(&subject.card_qr, view.permissions());
    let (mut caveats, mut relied_on) = (view.caveats().skipped(&skipped), outcome::field_of(key));
    if card::is_presented(key, &subject.card_qr) {
        // Like the standing, the state of a document is only for a caller who knows its holder.
        if knows_person && !compared.is_contradicted() {
            (caveats, compared.wrong) = match card::check(view, key, &subject.card_qr, &person, caveats)? {
                Ok(checked) => checked,
                Err(refused) => return Ok(Err(refused)),
            };
        } else {
            caveats = caveats.document(CredentialVerdict::Unspecified);
        }
        relied_on = relied_on.with(PersonField::Credentials);
    }
    access_record.set_verdicts(person.uid, &compared.verdicts);

    let all_match = compared.all_match() && disclosure::accepts(view.permissions(), standing, &resolution);
    let standing = disclosure::standing(standing, by_token || knows_person);
    let (outcome, caveats) = caveats
        .claims(&subject.claims, compared.judged(), person.birth_date, today())
        .person(standing, resolution.cancelled, disputed, relied_on)
        .identity(&subject.claims, compared.judged(), by_token)
        .to_fields(view.permissions().requires_living());
    let has_succeeded = all_match || caveats.is_empty();
    let Comparison { verdicts, wrong, .. } = compared;
    let result = SubjectResult {
        all_match,
        standing: standing.into(),
        verdicts,
        resolution: Some(disclosure::resolution(resolution, has_succeeded || by_token)),
        record_revision: view.permissions().known(person.record_revision),
        missing: None,
        guesses: None,
        outcome,
        caveats,
        skipped,
    };
    Ok(Ok((result, wrong)))
}

fn is_match(verdict: &AttributeVerdict) -> bool {
    verdict.verdict() == Verdict::Match
}

fn missing(position: usize, why: Rejection) -> SubjectResult {
    let field = match why.field.as_str() {
        "" => format!("subjects[{position}]"),
        field => format!("subjects[{position}].{field}"),
    };
    let (outcome, caveats) =
        Caveats::NONE.with(Caveat::NotCompared, true).with(Caveat::NotIdentified, true).to_fields(false);
    SubjectResult { missing: Some(Rejection { field, ..why }), outcome, caveats, ..SubjectResult::default() }
}

/// Charges failed attempts to the guess budget, which must happen before the verdicts are sent. Returns the remaining budget if
/// there were any failed attempts.
///
/// # Errors
/// `GUESS_BUDGET` when the budget is exceeded; see [`crate::service::call::Call::write`].
pub async fn charge_wrong_claims(
    call: &Lookup,
    view: &AuthorizedView,
    wrong: FailedAttempts,
) -> Result<Option<GuessBudget>, Status> {
    let counted = call.charge(view.permissions(), wrong).await?;
    match counted.refused.values().next() {
        Some(until_ms) => Err(view.refusal(&budget::over_budget(*until_ms))),
        None => Ok(counted.left.into_values().min_by_key(|budget| budget.left)),
    }
}

/// The result of comparing claims with a person.
#[derive(Default)]
pub struct Comparison {
    /// The verdicts of the response.
    pub verdicts: Vec<AttributeVerdict>,
    /// See [`matching::Verifier::reconsider`].
    pub reconsidered: Option<Vec<AttributeVerdict>>,
    pub wrong: FailedAttempts,
}

impl Comparison {
    /// The verdicts on which the outcome and the guess budget depend.
    pub fn judged(&self) -> &[AttributeVerdict] {
        self.reconsidered.as_deref().unwrap_or(&self.verdicts)
    }

    pub fn all_match(&self) -> bool {
        self.verdicts.iter().all(is_match)
    }

    fn is_contradicted(&self) -> bool {
        self.judged().iter().any(|verdict| verdict.verdict() == Verdict::NoMatch)
    }
}

/// Compares claims about a person, provided that the agency has guess budget left. `disputed` are the fields under review.
///
/// # Errors
/// `GUESS_BUDGET` when the budget is exhausted. See also [`AuthorizedView::failed`].
pub fn compare_within_budget(
    view: &AuthorizedView,
    person: &Person,
    claims: &[Claim],
    disputed: Fields,
) -> Result<Result<Comparison, Rejection>, Status> {
    // Check before comparing, because the duration of the comparison would leak information.
    if let Err(refused) = view.has_guesses_left(person.uid)? {
        return Ok(Err(refused));
    }
    let mut compared = compare(view, person, claims)?;
    let all = compared.verdicts.iter_mut().chain(compared.reconsidered.iter_mut().flatten());
    for verdict in all.filter(|it| it.verdict() != Verdict::NotPermitted) {
        let mut fields = matching::held_in(verdict.attribute()).iter().chain(&[PersonField::PhysicalStatus]);
        verdict.under_review = fields.any(|field| disputed.has(*field));
    }
    if compared.is_contradicted() {
        let mut wrong = FailedAttempts::default();
        match view.earlier_attempts(person.uid)? {
            Ok(known) => wrong.note(person.uid, claims, compared.judged(), &known),
            Err(refused) => return Ok(Err(refused)),
        }
        compared.wrong = wrong;
    }
    Ok(Ok(compared))
}

/// Returns the verdicts in the order of the claims. Claims that the agency may not verify are excluded from the comparison, because
/// name parts are compared jointly and could leak information about those claims.
fn compare(view: &AuthorizedView, person: &Person, claims: &[Claim]) -> Result<Comparison, Status> {
    let (permissions, level) = (view.permissions(), view.level());
    let weakest = |attribute| permissions.weakest(attribute).unwrap_or_default();
    let verifier = matching::Verifier { weakest: &weakest, level, map: permissions.map() };
    let today = today();
    // Only the facts tell whether a person has no permanent residence, or it is unknown.
    let is_of_facts = |claim: &Claim| {
        claim.on.is_some()
            || (person.permanent_residence.is_none() && claim.attribute() == Attribute::PermanentResidence)
    };
    let is_plain = |claim: &Claim| !is_of_facts(claim) && permissions.permits(claim);
    let needs_facts = claims.iter().any(|claim| is_of_facts(claim) && permissions.permits(claim));
    let (facts, born) = if needs_facts { view.facts(person.uid, &today)? } else { Default::default() };

    let verify = |claims: &[Claim]| {
        if claims.iter().all(is_plain) {
            return verifier.verify(person, claims, Some(today));
        }
        let plain: Vec<Claim> = claims.iter().filter(|claim| is_plain(claim)).cloned().collect();
        let mut of_plain = verifier.verify(person, &plain, Some(today)).into_iter();
        let verdict = |claim: &Claim| match claim.on {
            _ if !permissions.permits(claim) => not_permitted(permissions, claim),
            _ if is_of_facts(claim) => verifier.verify_past((&facts, born), claim, &today),
            _ => of_plain.next().unwrap_or_default(),
        };
        claims.iter().map(verdict).collect()
    };
    let verdicts = verify(claims);
    let reconsidered = verifier.reconsider(person, claims, &verdicts, verify);
    Ok(Comparison { verdicts, reconsidered, wrong: FailedAttempts::default() })
}

fn not_permitted(permissions: &Permissions, claim: &Claim) -> AttributeVerdict {
    let denied = permissions
        .may_verify(&[claim.attribute()], "")
        .and_then(|()| permissions.may(Operation::History, ""));
    let denied = denied.err().unwrap_or_default();
    AttributeVerdict {
        attribute: claim.attribute,
        verdict: Verdict::NotPermitted.into(),
        note: denied.detail,
        localizable: denied.localizable.map(|boxed| *boxed),
        on: claim.on,
        ..AttributeVerdict::default()
    }
}
