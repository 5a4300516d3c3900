//! The step of `dancu demo` that shows the use cases of a population registry. The cases are grouped as in the Vietnamese
//! government's plan for the use of population data (Decision 06/QD-TTg). The demo has two provincial (non-voting) nodes. Each
//! case writes through one of them and reads from the other.

use dancu_client::{Client, ClientError};
use dancu_proto::registry::claim::Value as ClaimValue;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    Attribute, AttributeVerdict, CreatePerson, CredentialKey, CredentialType, CredentialVerdict, EidLevel,
    ErrorReason, HouseholdRole, IdentifierLink, PartialDate, PersonKey, ReadOptions, Standing, Subject,
    UnitEdition, Verdict, VerifyCredentialRequest, VerifyHouseholdRequest,
};
use dancu_ui::Failure;
use dancu_ui::json::read_value;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::steps::PROVINCES;
use super::{Demo, Narrator};
use crate::lab::claim;

/// A CMND number (the old 9-digit identity card number) that was issued to two people.
const SHARED_CMND: &str = "271499999";
/// A CMND number with one holder.
const UNIQUE_CMND: &str = "099999999";
/// The procedure of the tax office.
const TAX: &str = "1.001612";
/// The date of all events.
const TODAY: PartialDate = PartialDate { year: 2026, month: 6, day: 15 };

/// Clients for the two provincial nodes, and the three people that the use cases are about.
struct Uses {
    /// The client for writes.
    here: Client,
    /// The client for reads.
    there: Client,
    minh: PersonKey,
    hoa: PersonKey,
    nam: PersonKey,
    minh_id: String,
    hoa_id: String,
}

impl Demo {
    /// Writes three people and their life events at one province, and reads them at the other.
    pub async fn uses(&mut self, narrator: &mut Narrator) -> Result<(), Failure> {
        narrator.step("The uses of a registry in Decision 06, group by group")?;
        let [here, there] = PROVINCES.map(|place| self.clients[place].clone());
        let uses = register(here, there).await?;
        identifiers(narrator, &uses).await?;
        facts(narrator, &uses).await?;
        licence(narrator, &uses).await?;
        account(narrator, &uses).await?;
        household(narrator, &uses).await?;
        address(narrator, &uses).await?;
        death(narrator, &uses, &self.as_bank()?).await?;
        for key in [uses.minh, uses.hoa, uses.nam] {
            let person =
                uses.there.read(key.clone(), ReadOptions::default()).await?.person.unwrap_or_default();
            self.written.push((key, person));
        }
        Ok(())
    }
}

/// Parses a protobuf message from its JSON form.
pub(super) fn message<T: DeserializeOwned>(json: &Value) -> T {
    read_value(json).expect("the messages below are well-formed")
}

/// Creates three people, two of whom share a CMND number. The registry generates personal ids for the first two.
async fn register(here: Client, there: Client) -> Result<Uses, Failure> {
    let minh = create(&here, "Minh", "male", UNIQUE_CMND).await?;
    let hoa = create(&here, "Hoa", "female", SHARED_CMND).await?;
    let nam = create(&here, "Nam", "male", SHARED_CMND).await?;
    let mut ids = Vec::new();
    for key in [&minh, &hoa] {
        let made = here.generate_uin(here.context(), key.clone(), "024".to_owned()).await?;
        ids.push(made.written.unwrap_or_default().new_personal_id);
    }
    let [minh_id, hoa_id] = <[String; 2]>::try_from(ids).expect("two were made");
    Ok(Uses { here, there, minh, hoa, nam, minh_id, hoa_id })
}

async fn create(here: &Client, given: &str, gender: &str, cmnd: &str) -> Result<PersonKey, Failure> {
    let person = message(&json!({
        "birth_name": { "family": "Nguyễn", "middle": "Văn", "given": given },
        "birth_date": "1990-05-17",
        "gender": gender,
        "old_id_numbers": [cmnd],
        "permanent_residence": { "unit_code": "24", "unit_edition": "v63" },
        "ethnicity": "01",
    }));
    let create = CreatePerson { person: Some(person), accept_existing: false };
    let written = here.create(here.context(), create).await?.written.unwrap_or_default();
    Ok(Key::PersonUid(written.person_uid).into())
}

/// Group 1: links between the 9-digit and the 12-digit number.
async fn identifiers(narrator: &mut Narrator, uses: &Uses) -> Result<(), Failure> {
    use IdentifierLink::{Ambiguous, Linked, NotLinked};
    let mut links = Vec::new();
    for (number, id) in
        [(UNIQUE_CMND, &uses.minh_id), (UNIQUE_CMND, &uses.hoa_id), (SHARED_CMND, &uses.hoa_id)]
    {
        let (number, id) = (number.to_owned(), id.clone());
        links.push(uses.there.verify_identifier_link(number, id, ReadOptions::default()).await?.link());
    }
    let text =
        "procedures: a CMND number and a personal ID are linked, or not, or the number was issued twice";
    narrator.check(links == [Linked, NotLinked, Ambiguous], text)
}

/// Group 1: a procedure reads only the data that it needs.
async fn facts(narrator: &mut Narrator, uses: &Uses) -> Result<(), Failure> {
    let (minh, options) = (uses.minh.clone(), ReadOptions::default());
    let answer = uses.there.read_attribute_set(minh, TAX.to_owned(), options).await?;
    let fields = answer.set.unwrap_or_default().fields.len();
    let person = answer.person.unwrap_or_default();
    let given = person.personal_id == uses.minh_id && person.birth_name.is_some();
    let kept = person.ethnicity.is_empty();
    let text =
        format!("procedures: the tax office reads the {fields} fields of its procedure, and nothing else");
    narrator.check(given && kept, &text)
}

/// Group 1: a credential is verified online, so its holder does not need to present it.
async fn licence(narrator: &mut Narrator, uses: &Uses) -> Result<(), Failure> {
    let here = &uses.here;
    let number = format!("24{}", &uses.minh_id[2..]);
    let licence = message(&json!({
        "type": "driving_licence",
        "number": number,
        "credential_class": "B1",
        "issued_on": "2020-01-10",
        "expires_on": "2030-01-09",
    }));
    here.issue_credential(here.context(), uses.minh.clone(), licence).await?;
    let named = CredentialKey { r#type: CredentialType::DrivingLicence.into(), number };
    let valid = in_force(&uses.there, &named).await?;
    here.suspend_credential(here.context(), named.clone(), TODAY).await?;
    let suspended = in_force(&uses.there, &named).await?;
    let held = valid == (CredentialVerdict::InForce, true) && suspended.0 == CredentialVerdict::Suspended;
    narrator.check(
        held,
        "documents: a driving license is verified by its number, its holder by name; then suspended",
    )
}

/// Returns whether a driving license is in force today, and whether all claims about its holder match.
async fn in_force(
    there: &Client,
    credential: &CredentialKey,
) -> Result<(CredentialVerdict, bool), ClientError> {
    let request = VerifyCredentialRequest {
        credential: Some(credential.clone()),
        on: Some(TODAY),
        holder_claims: vec![claim(Attribute::FullName, ClaimValue::Text("nguyễn văn minh".to_owned()))],
        ..VerifyCredentialRequest::default()
    };
    let answer = there.verify_credential(request).await?;
    Ok((answer.verdict(), answer.all_match))
}

/// Group 2: a bank's identity check fails once the customer's death is recorded, although the claim still matches.
async fn death(narrator: &mut Narrator, uses: &Uses, bank: &Client) -> Result<(), Failure> {
    let Uses { here, nam, .. } = uses;
    let claims = vec![claim(Attribute::FullName, ClaimValue::Text("Nguyễn Văn Nam".to_owned()))];
    let subject = Subject { key: Some(nam.clone()), claims, ..Subject::default() };
    let before = bank.verify(subject.clone(), ReadOptions::default()).await?;
    here.commit_event(here.context(), message(&json!({ "death": { "person": nam, "on": TODAY } }))).await?;
    let after = bank.verify(subject, ReadOptions::default()).await?;
    let held = before.all_match && !after.all_match && after.standing() == Standing::Deceased;
    narrator.check(held, "economy: a customer passes a bank's check, and fails it once his death is recorded")
}

/// Group 3: the electronic identity.
async fn account(narrator: &mut Narrator, uses: &Uses) -> Result<(), Failure> {
    let Uses { here, there, minh, .. } = uses;
    let card = message(&json!({ "type": "identity_card", "number": uses.minh_id }));
    here.issue_credential(here.context(), minh.clone(), card).await?;
    here.set_eid_level(here.context(), minh.clone(), EidLevel::EidLevel2, TODAY).await?;
    let used = there.use_eid(minh.clone(), ReadOptions::default()).await?.account.unwrap_or_default();
    here.lock_eid(here.context(), minh.clone(), "telephone lost".to_owned()).await?;
    let refused = there.use_eid(minh.clone(), ReadOptions::default()).await;
    let refused = refused.is_err_and(|error| error.reason() == ErrorReason::EidLocked);
    let text =
        "digital citizens: an account of level 2 is used, locked at one province, refused at the other";
    narrator.check(used.level() == EidLevel::EidLevel2 && refused, text)
}

/// Group 1: membership of a household.
async fn household(narrator: &mut Narrator, uses: &Uses) -> Result<(), Failure> {
    let Uses { here, there, minh, hoa, .. } = uses;
    let marriage = json!({ "one": minh, "other": hoa, "on": TODAY });
    let home = json!({
        "movers": [{ "person": minh, "household_role": "head" }, { "person": hoa, "household_role": "spouse" }],
        "to": { "unit_code": "24", "unit_edition": "v63" },
        "kind": "permanent",
        "residence_file_no": format!("HK{}", uses.minh_id),
    });
    for event in [json!({ "marriage": marriage }), json!({ "move": home })] {
        here.commit_event(here.context(), message(&event)).await?;
    }
    let request = VerifyHouseholdRequest {
        person: Some(hoa.clone()),
        other: Some(minh.clone()),
        role: HouseholdRole::Spouse.into(),
        other_role: HouseholdRole::Head.into(),
        ..VerifyHouseholdRequest::default()
    };
    let together = there.verify_household(request.clone()).await?;
    let stranger = VerifyHouseholdRequest { other: Some(uses.nam.clone()), other_role: 0, ..request };
    let apart = there.verify_household(stranger).await?;
    let held = together.all_match && !apart.all_match;
    narrator.check(
        held,
        "procedures: two people marry and found a household, and no document is needed to prove it",
    )
}

/// Group 4: administrative units before and after the provincial merger of 2025. Code 24 was Bắc Giang and is now Bắc Ninh, which
/// absorbed Bắc Giang. Code 27 was the old Bắc Ninh. The record keeps the original code and can be read in either edition.
async fn address(narrator: &mut Narrator, uses: &Uses) -> Result<(), Failure> {
    let Uses { there, minh, .. } = uses;
    let at = |code: &str, edition: &str| {
        let unit = message(&json!({ "unit_code": code, "unit_edition": edition }));
        claim(Attribute::PermanentResidence, ClaimValue::Address(unit))
    };
    let claims = vec![at("24", "v63"), at("24", "v34"), at("27", "v63")];
    let answer = there
        .verify(Subject { key: Some(minh.clone()), claims, ..Subject::default() }, ReadOptions::default())
        .await?;
    let verdicts: Vec<Verdict> = answer.verdicts.iter().map(AttributeVerdict::verdict).collect();
    let mut read = Vec::new();
    for edition in [UnitEdition::V63, UnitEdition::V34, UnitEdition::Unspecified] {
        let options = ReadOptions { unit_edition: edition.into(), ..ReadOptions::default() };
        let person = there.read(minh.clone(), options).await?.person.unwrap_or_default();
        read.push(person.permanent_residence.unwrap_or_default().unit_edition());
    }
    let held = verdicts == [Verdict::Match, Verdict::Match, Verdict::NoMatch]
        && read == [UnitEdition::V63, UnitEdition::V34, UnitEdition::V63];
    narrator.check(
        held,
        "ecosystem: one address resolves in the 63 and in the 34 provinces, despite reused codes",
    )
}
