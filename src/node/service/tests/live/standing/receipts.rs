//! Tests that every method with a `receipt` flag returns a receipt that attests its response.

use dancu_domain::date::day_in_viet_nam;
use dancu_proto::registry::{
    AgeClaim, Claim, MergePersons, MergePersonsRequest, PartialDate, Receipt, ReceiptVerdict,
    VerifyReceiptRequest,
};
use serde_json::{Value, json};

use super::cards::{qr, scanned_card};
use super::*;
use dancu_store::receipt::{Checked, DOCUMENT_NOT_CHECKED, ID_CANCELLED, OTHER_DATE, check};

impl Registry {
    pub(super) async fn signing() -> Self {
        let registry = Self::new(false).await;
        eventually(|| async { registry.server.node.receipts().and_then(|keys| keys.signer()).is_some() })
            .await;
        registry
    }

    /// Verifies a receipt offline and at the node, and checks what it attests.
    async fn attests(&self, receipt: Option<Receipt>, expected: (&str, Standing, &str, bool)) -> Checked {
        let Receipt { jws, disclosures } = receipt.unwrap();
        let receipt = format!("{jws}~{}~", disclosures.join("~"));
        let checked = check(&receipt, &self.server.node.receipt_keys().await.unwrap()).unwrap();
        let record = self.server.accesses().pop().unwrap();
        assert!(record.method.ends_with(expected.0), "{}", record.method);
        let signed = json!(checked.content).to_string();
        for secret in ["001190", "012000", "Thúy", "1990-05"] {
            assert!(!signed.contains(secret), "{secret} is in {signed}");
        }
        let response = self
            .verification()
            .verify_receipt(VerifyReceiptRequest { receipt, context: None })
            .await
            .unwrap()
            .into_inner();
        assert_eq!((response.verdict(), response.missing.len()), (ReceiptVerdict::Valid, 0));
        let it = response.attested.unwrap();
        assert_eq!((it.method.as_str(), it.standing(), it.result.as_str(), it.all_match), expected);
        assert_eq!(it.caveats, checked.content.caveats);
        checked
    }
}

fn disclosed<'a>(checked: &'a Checked, name: &str) -> &'a Value {
    &checked.opened.iter().find(|opened| opened.name == name).unwrap().value
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_kind_of_verification_returns_a_receipt_with_the_standing() {
    let registry = Registry::signing().await;
    let mut client = registry.verification();
    let request = VerifyRequest { receipt: true, ..verify_request(subject(2, &[NAME])) };
    let receipt = client.verify(request).await.unwrap().into_inner().receipt;
    registry.attests(receipt, ("Verify", Standing::Deceased, "", true)).await;
    let request = VerifyRequest { receipt: true, ..verify_request(subject(2, &[WRONG_NAME])) };
    let receipt = client.verify(request).await.unwrap().into_inner().receipt;
    registry.attests(receipt, ("Verify", Standing::Unspecified, "", false)).await;

    let request = VerifyIdentifierLinkRequest { receipt: true, ..link_request(4, 4) };
    let receipt = client.verify_identifier_link(request).await.unwrap().into_inner().receipt;
    let checked =
        registry.attests(receipt, ("VerifyIdentifierLink", Standing::Inactive, "linked", true)).await;
    assert_eq!(disclosed(&checked, "old_id_number"), &json!(old_id(4)));

    let request = VerifyCredentialRequest { receipt: true, ..scanned_card(qr(2, NAME, "01082024")) };
    let receipt = registry.credential(request).await.receipt;
    let checked =
        registry.attests(receipt, ("VerifyCredential", Standing::Deceased, "holder_deceased", false)).await;
    assert_eq!(disclosed(&checked, "subject"), &json!(card_key(2).map(|it| key(Key::Credential(it)))));
    assert_eq!(disclosed(&checked, "issued_on"), "2024-08-01");
    for opened in &checked.opened {
        let Some(place) = opened.verdict else { continue };
        assert_eq!(opened.value["attribute"], checked.content.verdicts[place].attribute);
    }
    assert_eq!(checked.content.verdicts.len(), 3, "the bank may not verify the gender");

    let request =
        VerifyHouseholdRequest { receipt: true, role: HouseholdRole::Head.into(), ..household_request(1, 3) };
    let receipt = client.verify_household(request).await.unwrap().into_inner().receipt;
    let checked = registry.attests(receipt, ("VerifyHousehold", Standing::Alive, "match", true)).await;
    assert_eq!(checked.content.other_standing, "missing");
    assert_eq!(disclosed(&checked, "role"), &json!({ "claimed": "head", "verdict": "match" }));
    registry.server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reads_return_a_receipt_with_one_disclosure_per_value() {
    let registry = Registry::signing().await;
    let mut client = DataAccessClient::new(registry.server.channel.clone());
    let fields = vec![PersonField::BirthDate.into(), PersonField::PhoneNumbers.into()];
    let request = ReadPersonAttributesRequest { key: by_id(2), fields, receipt: true, ..Default::default() };
    let receipt = client.read_person_attributes(request).await.unwrap().into_inner().receipt;
    let checked = registry.attests(receipt, ("ReadPersonAttributes", Standing::Deceased, "", false)).await;
    assert_eq!(checked.content.values, ["birth_date", "phone_numbers"]);
    assert_eq!(disclosed(&checked, "birth_date"), "1990-05-17");
    assert!(disclosed(&checked, "phone_numbers").is_null());

    let procedure = dancu_domain::access::procedures().next().unwrap();
    let context =
        Some(RequestContext { procedure_code: procedure.procedure_code.clone(), ..Default::default() });
    let request = ReadAttributeSetRequest { context, key: by_id(1), receipt: true, ..Default::default() };
    let receipt = client.read_attribute_set(request).await.unwrap().into_inner().receipt;
    let checked = registry.attests(receipt, ("ReadAttributeSet", Standing::Alive, "", false)).await;
    assert_eq!(checked.content.procedure, procedure.procedure_code);
    assert_eq!(checked.content.values.len(), procedure.fields.len());

    let request = ReadHouseholdRequest { key: by_id(1), receipt: true, ..Default::default() };
    let receipt = client.read_household(request).await.unwrap().into_inner().receipt;
    let checked = registry.attests(receipt, ("ReadHousehold", Standing::Alive, "", false)).await;
    assert_eq!(disclosed(&checked, "residence_file_no"), "H1");
    assert_eq!(disclosed(&checked, "members[1]")["standing"], "missing");
    registry.server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn signed_caveats_state_a_canceled_id_and_an_unchecked_document() {
    let registry = Registry::signing().await;
    // The merge cancels the duplicate's personal id.
    registry
        .server
        .create("duplicate", Person { old_id_numbers: vec![old_id(5)], ..person(5) })
        .await
        .unwrap();
    let merge = Some(MergePersons { survivor: by_id(1), duplicate: by_id(5) });
    let merge = MergePersonsRequest { context: Some(context("merge")), merge };
    registry.server.registry().merge_persons(merge).await.unwrap();
    let caveats = async |receipt, method, result, all_match| {
        registry.attests(receipt, (method, Standing::Alive, result, all_match)).await.content.caveats
    };
    let (mut client, mut reads) =
        (registry.verification(), DataAccessClient::new(registry.server.channel.clone()));
    let by_card = card_key(1).map(|it| key(Key::Credential(it)));
    let cases = [(by_id(1), vec![]), (by_id(5), vec![ID_CANCELLED]), (by_card, vec![DOCUMENT_NOT_CHECKED])];
    for (key, of_read) in cases {
        // A verification checks the document.
        let expected: Vec<_> = of_read.iter().copied().filter(|it| *it != DOCUMENT_NOT_CHECKED).collect();
        let subject = Subject { key: key.clone(), ..subject(1, &[NAME]) };
        let it = client.verify(VerifyRequest { receipt: true, ..verify_request(subject) }).await.unwrap();
        assert_eq!(caveats(it.into_inner().receipt, "Verify", "", true).await, expected);

        // The other person is missing.
        let of_household = [vec!["not_living"], expected].concat();
        let request =
            VerifyHouseholdRequest { person: key.clone(), receipt: true, ..household_request(1, 3) };
        let it = client.verify_household(request).await.unwrap().into_inner();
        assert_eq!(caveats(it.receipt, "VerifyHousehold", "match", true).await, of_household);

        let fields = vec![PersonField::BirthDate.into()];
        let request =
            ReadPersonAttributesRequest { key: key.clone(), fields, receipt: true, ..Default::default() };
        let it = reads.read_person_attributes(request).await.unwrap().into_inner();
        assert_eq!(caveats(it.receipt, "ReadPersonAttributes", "", false).await, of_read);

        let request = ReadHouseholdRequest { key, receipt: true, ..Default::default() };
        let it = reads.read_household(request).await.unwrap().into_inner();
        assert_eq!(caveats(it.receipt, "ReadHousehold", "", false).await, of_read);
    }
    let request = VerifyIdentifierLinkRequest { receipt: true, ..link_request(5, 1) };
    let it = client.verify_identifier_link(request).await.unwrap().into_inner();
    assert_eq!(caveats(it.receipt, "VerifyIdentifierLink", "linked", true).await, [ID_CANCELLED]);

    let scanned = Subject { card_qr: qr(5, NAME, "01082024"), ..Subject::default() };
    let it = client.verify(VerifyRequest { receipt: true, ..verify_request(scanned) }).await.unwrap();
    let both = [ID_CANCELLED, "document_not_in_force"];
    assert_eq!(caveats(it.into_inner().receipt, "Verify", "", true).await, both);
    registry.server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn signed_caveat_states_a_check_for_another_date() {
    let registry = Registry::signing().await;
    let keys = registry.server.node.receipt_keys().await.unwrap();
    let mut policy = bank_policy();
    policy.verify.push(VerifyPermission { attribute: Attribute::Age.into(), weakest: 0 });
    registry.permit(policy).await;
    let today = day_in_viet_nam(dancu_runtime::machine::now_ms());
    for on in
        [today, PartialDate { year: 2025, month: 1, day: 1 }, PartialDate { year: 2090, month: 1, day: 1 }]
    {
        let value = Some(dancu_proto::registry::claim::Value::Age(AgeClaim { at_least: 18, on: Some(on) }));
        let claims = vec![Claim { attribute: Attribute::Age.into(), value, ..Claim::default() }];
        let age = VerifyRequest { receipt: true, ..verify_request(Subject { claims, ..subject(1, &[]) }) };
        let card =
            VerifyCredentialRequest { receipt: true, on: Some(on), ..scanned_card(qr(1, NAME, "01082024")) };
        let age = registry.verification().verify(age).await.unwrap().into_inner().receipt;
        for receipt in [age, registry.credential(card).await.receipt] {
            // The holder withholds every disclosure.
            let content = check(&format!("{}~", receipt.unwrap().jws), &keys).unwrap().content;
            let is_other = on != day_in_viet_nam(content.time_ms);
            assert_eq!(
                content.caveats.iter().any(|it| it == OTHER_DATE),
                is_other,
                "{} {on}",
                content.method
            );
        }
    }
    registry.server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn signed_caveat_states_a_read_of_the_past() {
    let registry = Registry::signing().await;
    let keys = registry.server.node.receipt_keys().await.unwrap();
    for (consistency, expected) in [(Consistency::AtLeast, vec![]), (Consistency::AsOf, vec!["past_state"])] {
        let options = Some(dancu_testkit::requests::at(consistency, 1));
        let request = VerifyRequest { receipt: true, options, ..verify_request(subject(1, &[NAME])) };
        let response =
            VerificationClient::new(registry.server.channel.clone()).verify(request).await.unwrap();
        let receipt = format!("{}~", response.into_inner().receipt.unwrap().jws);
        assert_eq!(check(&receipt, &keys).unwrap().content.caveats, expected);
    }
    registry.server.shutdown().await;
}
