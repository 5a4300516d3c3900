//! Tests verifications of a card that somebody presents: by its QR code, or by its number and issue date.

use dancu_proto::registry::{CredentialStatusRequest, IssueCredentialRequest};

use super::*;

/// The text of the QR code on a person's card, issued on a day in the form DDMMYYYY.
pub(super) fn qr(serial: u32, name: &str, issued: &str) -> String {
    format!("{}|{}|{name}|17051990|Nữ|Hà Nội|{issued}", person(serial).personal_id, old_id(serial))
}

fn scanned(card_qr: String) -> Subject {
    Subject { card_qr, ..Subject::default() }
}

pub(super) fn scanned_card(card_qr: String) -> VerifyCredentialRequest {
    VerifyCredentialRequest { card_qr, on: Some(CHECKED_ON), ..Default::default() }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn qr_code_becomes_the_claims_that_the_agency_may_verify() {
    use Attribute::{BirthDate, FullName, OldIdNumber};
    let registry = Registry::new(false).await;
    let (right, wrong) = (|| scanned(qr(1, NAME, "01082024")), || scanned(qr(1, WRONG_NAME, "01082024")));
    let it = registry.verify(Subject { claims: vec![name_claim(NAME)], ..right() }).await;
    let attributes: Vec<_> = it.verdicts.iter().map(|verdict| verdict.attribute).collect();
    assert_eq!(attributes, [FullName, BirthDate, OldIdNumber, FullName].map(i32::from));
    assert!(it.all_match && !registry.verify(wrong()).await.all_match);
    let with_key = registry.verification().verify(verify_request(Subject { key: by_id(2), ..right() })).await;
    refused(with_key, "FIELD_INVALID", "subject.key", Code::InvalidArgument);

    let batch = async |subjects| {
        let request = BatchVerifyRequest { subjects, ..Default::default() };
        registry.verification().batch_verify(request).await.unwrap().into_inner().results
    };
    let results = batch(vec![right(), scanned("1|2".into()), wrong()]).await;
    assert_eq!(results.iter().map(|it| it.all_match).collect::<Vec<_>>(), [true, false, false]);
    assert_eq!(results[1].missing.as_ref().unwrap().field, "subjects[1].card_qr");

    // An agency that may verify nothing on the card must not get a match for a subject without claims.
    let attribute = Attribute::GivenName.into();
    registry
        .permit(AccessPolicy { verify: vec![VerifyPermission { attribute, weakest: 0 }], ..bank_policy() })
        .await;
    let denied = registry.verification().verify(verify_request(right())).await;
    refused(denied, "ATTRIBUTE_NOT_PERMITTED", "subject.card_qr", Code::PermissionDenied);
    let given = Subject { claims: vec![Claim { attribute, ..name_claim("Thúy") }], ..right() };
    let results = batch(vec![right(), given]).await;
    assert_eq!(results.iter().map(|it| it.all_match).collect::<Vec<_>>(), [false, true]);
    registry.server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn skipped_details_of_a_card_are_named_and_may_not_be_its_name_or_birth_date() {
    use Attribute::{BirthDate, FullName, Gender, OldIdNumber};
    use dancu_proto::registry::VerificationOutcome::{Confirmed, NeedsReview};
    let registry = Registry::new(false).await;
    let (on_card, card_qr) = ([FullName, BirthDate, Gender, OldIdNumber], || qr(1, NAME, "01082024"));
    for subset in 1..16 {
        let part = |bit| (0..4).filter(move |at| subset >> at & 1 == bit).map(|at| i32::from(on_card[at]));
        let verify = part(1).map(|attribute| VerifyPermission { attribute, weakest: 0 }).collect();
        registry.permit(AccessPolicy { verify, ..bank_policy() }).await;
        let expected = (if subset % 4 == 3 { Confirmed } else { NeedsReview }, part(0).collect::<Vec<_>>());

        let it = registry.verify(scanned(card_qr())).await;
        assert_eq!((it.outcome(), it.skipped), expected);
        let it = registry.credential(VerifyCredentialRequest { on: None, ..scanned_card(card_qr()) }).await;
        assert_eq!((it.outcome(), it.skipped), expected);
        let batch = BatchVerifyRequest { subjects: vec![scanned(card_qr())], ..Default::default() };
        let it = registry.verification().batch_verify(batch).await.unwrap().into_inner().results.remove(0);
        assert_eq!((it.outcome(), it.skipped), expected);
    }
    registry.server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn qr_code_finds_the_card_with_its_issue_date() {
    let registry = Registry::new(false).await;
    let older = card(1, CredentialType::CitizenIdCard, PartialDate { year: 2021, ..ISSUED });
    let credential = Some(Credential { expires_on: Some(ISSUED), ..older });
    let issue = IssueCredentialRequest { context: Some(context("older")), key: by_id(1), credential };
    CredentialsClient::new(registry.server.channel.clone()).issue_credential(issue).await.unwrap();
    for (name, issued, expected) in [
        (NAME, "01082024", (CredentialVerdict::InForce, true, None)),
        (NAME, "01082021", (CredentialVerdict::Expired, false, None)),
        (NAME, "02082024", (CredentialVerdict::Unknown, false, Some(GUESSES - 1))),
        (WRONG_NAME, "01082024", (CredentialVerdict::InForce, false, Some(GUESSES - 2))),
    ] {
        let it = registry.credential(scanned_card(qr(1, name, issued))).await;
        assert_eq!((it.verdict(), it.all_match, it.guesses.map(|budget| budget.left)), expected, "{issued}");
        let is_hidden = it.standing() == Standing::Unspecified && it.holder_verdicts.is_empty();
        assert_eq!(is_hidden, it.verdict() == CredentialVerdict::Unknown, "{issued}");
    }
    registry.server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lost_card_fails_after_it_has_been_replaced() {
    let registry = Registry::new(false).await;
    let mut credentials = CredentialsClient::new(registry.server.channel.clone());
    let (later, expires_on) =
        (PartialDate { year: 2025, month: 2, day: 3 }, Some(PartialDate { year: 2050, ..ISSUED }));
    let revoke = CredentialStatusRequest {
        context: Some(context("lost")),
        credential: card_key(1),
        since: Some(later),
        holder: None,
    };
    credentials.revoke_credential(revoke).await.unwrap();
    let credential = Some(Credential { expires_on, ..card(1, CredentialType::IdentityCard, later) });
    let issue = IssueCredentialRequest { context: Some(context("new")), key: by_id(1), credential };
    credentials.issue_credential(issue).await.unwrap();
    for (issued_on, verdict, left) in [
        (Some(later), CredentialVerdict::InForce, None),
        (Some(ISSUED), CredentialVerdict::Replaced, Some(GUESSES - 1)),
        (None, CredentialVerdict::IssueDateRequired, None),
    ] {
        let it =
            registry.credential(VerifyCredentialRequest { issued_on, ..credential_request(1, NAME) }).await;
        assert_eq!((it.verdict(), it.guesses.map(|budget| budget.left)), (verdict, left));
        assert_eq!([it.all_match, it.expires_on.is_some()], [verdict == CredentialVerdict::InForce; 2]);
    }
    // The lost card must not pass as another card whose issue date is not recorded.
    let credential = Some(Credential { issued_on: None, ..card(1, CredentialType::CitizenIdCard, ISSUED) });
    let issue = IssueCredentialRequest { context: Some(context("undated")), key: by_id(1), credential };
    credentials.issue_credential(issue).await.unwrap();
    let lost = registry.credential(scanned_card(qr(1, NAME, "01082024"))).await;
    assert_eq!(lost.verdict(), CredentialVerdict::Replaced);
    registry.server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn past_view_does_not_vouch_for_a_day_after_the_record_changed() {
    use CredentialVerdict::{InForce, Undetermined};
    use dancu_domain::date::day_in_viet_nam;
    let registry = Registry::new(false).await;
    let channel = || registry.server.channel.clone();
    let list = async |options| {
        let request = ReadCredentialsRequest { key: by_id(1), options, ..Default::default() };
        CredentialsClient::new(channel()).read_credentials(request).await.unwrap().into_inner()
    };
    let revision = list(None).await.meta.unwrap().revision;
    let past = || Some(ReadOptions { consistency: Consistency::AsOf.into(), revision, ..Default::default() });
    let verify = async |on| {
        let (credential, on) = (card_key(1), Some(on));
        let request = VerifyCredentialRequest { credential, on, options: past(), ..Default::default() };
        VerificationClient::new(channel()).verify_credential(request).await.unwrap().into_inner().verdict()
    };
    // The verdicts for an earlier day and for today, and the one in the list.
    let verdicts = async || {
        let today = day_in_viet_nam(dancu_runtime::machine::now_ms());
        [verify(CHECKED_ON).await, verify(today).await, list(past()).await.verdicts().next().unwrap()]
    };
    assert_eq!(verdicts().await, [InForce; 3]);
    let since = Some(CHECKED_ON);
    let revoke = CredentialStatusRequest {
        context: Some(context("lost")),
        credential: card_key(1),
        since,
        holder: None,
    };
    CredentialsClient::new(channel()).revoke_credential(revoke).await.unwrap();
    assert_eq!(verdicts().await, [InForce, Undetermined, Undetermined]);
    registry.server.shutdown().await;
}
