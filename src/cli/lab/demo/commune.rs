//! The step of `dancu demo` in which a commune corrects an error that a bank has reported.

use dancu_client::Client;
use dancu_proto::registry::claim::Value as ClaimValue;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    AccessPolicy, Agency, Attribute, AttributeVerdict, ChangeRequestAction as Action, ChangeRequestState,
    CreatePerson, DecideChangeRequestRequest, ErrorReason, ListResidentsRequest, Operation, PartialDate,
    PersonField, PersonKey, ReadOptions, Subject, Verdict,
};
use dancu_runtime::tls::{Officer, Principal};
use dancu_ui::policy::file::everything;
use dancu_ui::{Failure, requests};
use serde_json::json;

use super::uses::message;
use super::{Demo, Narrator};
use crate::lab::claim;

/// Phường Hoàn Kiếm in Hà Nội, and its agency.
const COMMUNE: &str = "00070";
const AGENCY: &str = "UBND.00070";
/// The birth date in the customer's passport. Her record is wrong by one day.
const BORN: PartialDate = PartialDate { year: 1990, month: 5, day: 18 };

impl Demo {
    /// Follows a wrong birth date from a bank's report to the bank's next verification.
    pub async fn commune(&mut self, narrator: &mut Narrator) -> Result<(), Failure> {
        narrator.step("A bank reports an error, and the person's commune corrects it")?;
        let (bank, [clerk, chief]) = (self.as_bank()?, self.officers().await?);
        let person = message(&json!({
            "birth_name": { "family": "Trần", "middle": "Thị", "given": "Lan" },
            "birth_date": "1990-05-17",
            "gender": "female",
            "permanent_residence": { "unit_code": COMMUNE, "unit_edition": "v34" },
        }));
        let create = CreatePerson { person: Some(person), accept_existing: false };
        let uid = clerk.create(clerk.context(), create).await?.written.unwrap_or_default().person_uid;
        let key = PersonKey::from(Key::PersonUid(uid));

        let page =
            ListResidentsRequest { commune_code: COMMUNE.into(), after_uid: uid - 1, ..Default::default() };
        let own = clerk.list_residents(page.clone()).await?.residents;
        let other = clerk.list_residents(ListResidentsRequest { commune_code: "00004".into(), ..page }).await;
        let is_denied = other.is_err_and(|error| error.reason() == ErrorReason::OperationNotPermitted);
        narrator.check(own.len() == 1 && is_denied, "the commune lists its own residents, and no others")?;

        let (fields, evidence) = ([PersonField::BirthDate], "her passport has another birth date".to_owned());
        let report = bank.report_error(bank.context(), key.clone(), &fields, evidence).await?;
        let id = report.request.unwrap_or_default().id;
        let step = |action| requests::step(&id, action, "");
        clerk.decide_change_request(clerk.context(), step(Action::Accept)).await?;
        let doubted = verdict(&bank, &key).await?;
        let text =
            format!("a clerk accepts the report {id}; verifications now mark the birth date as under review");
        narrator.check(doubted.verdict() == Verdict::NoMatch && doubted.under_review, &text)?;

        let write =
            Some(message(&json!({ "event": { "correction": { "person": key, "birth_date": BORN } } })));
        let correction = DecideChangeRequestRequest { write, ..step(Action::Correct) };
        clerk.decide_change_request(clerk.context(), correction).await?;
        let own = clerk.decide_change_request(clerk.context(), step(Action::Approve)).await;
        let is_denied = own.is_err_and(|error| error.reason() == ErrorReason::OperationNotPermitted);
        narrator.check(is_denied, "the clerk proposes a correction, and cannot approve it")?;

        chief.decide_change_request(chief.context(), step(Action::Approve)).await?;
        let (corrected, outcome) = (verdict(&bank, &key).await?, bank.change_request(id.clone()).await?);
        let record = chief.read(key.clone(), ReadOptions::default()).await?.person.unwrap_or_default();
        self.written.push((key, record));
        let is_applied = outcome.request.unwrap_or_default().state() == ChangeRequestState::Applied;
        narrator.check(
            is_applied && corrected.verdict() == Verdict::Match && !corrected.under_review,
            "the chief approves it; the bank learns the outcome, and its next verification matches",
        )
    }

    /// Authorizes the commune, and returns the clients of its clerk and its chief.
    async fn officers(&self) -> Result<[Client; 2], Failure> {
        use Operation::{Approve, Correction, Create, ListResidents, Review};
        let policy = |name: &str, operations: &[Operation]| AccessPolicy {
            operations: operations.iter().copied().map(i32::from).collect(),
            require_approval: vec![Correction.into()],
            ..everything(name, "law 60/2014/QH13")
        };
        let operator = &self.clients[0];
        operator.put_policy(policy("commune", &[Create, Correction, ListResidents, Review])).await?;
        operator
            .put_policy(AccessPolicy { roles: vec!["chief".into()], ..policy("chief", &[Approve]) })
            .await?;
        let (policies, communes) = (vec!["commune".into(), "chief".into()], vec![COMMUNE.into()]);
        operator
            .put_agency(Agency { agency_id: AGENCY.into(), policies, communes, ..Agency::default() })
            .await?;
        let officer = |id, role| {
            self.as_holder(
                &Principal::Officer(Officer::new(AGENCY, id, "").with_role(role).into()),
                "civil-status",
            )
        };
        Ok([officer("17", "clerk")?, officer("1", "chief")?])
    }
}

async fn verdict(bank: &Client, key: &PersonKey) -> Result<AttributeVerdict, Failure> {
    let claims = vec![claim(Attribute::BirthDate, ClaimValue::Date(BORN))];
    let subject = Subject { key: Some(key.clone()), claims, ..Subject::default() };
    Ok(bank.verify(subject, ReadOptions::default()).await?.verdicts.pop().unwrap_or_default())
}
