//! Generates credentials (cards, licenses and certificates), electronic identity accounts and provenance (the sources of a
//! record's values) for the synthetic population.
//!
//! A credential's number is derived from its holder's index in the population, by a different permutation for each credential
//! type. Numbers are therefore unique within a type. As on real cards, the number of an identity card is the holder's personal
//! id.

use dancu_proto::registry::{
    Credential, CredentialStatus, CredentialType, EidAccountState, EidLevel, EidState, MaritalStatus,
    PartialDate, Person, PersonField, Provenance,
};

use super::numbers::{SplitMix64, mix, permute};
use super::{Part, Place, Population, day_in};

/// The current year of the population.
const NOW: u32 = 2025;
/// The minimum age for a card.
const CARD_AGE: u32 = 14;
const OF_AGE: u32 = 18;
/// Cards are renewed at these ages; the last one is valid for life.
const RENEWALS: [u32; 3] = [25, 40, 60];

/// The fields that a birth certificate proves.
const FROM_BIRTH: [PersonField; 5] = [
    PersonField::BirthName,
    PersonField::BirthDate,
    PersonField::Gender,
    PersonField::BirthPlace,
    PersonField::BirthRegistrationPlace,
];

impl Population {
    /// Adds all credentials.
    pub(super) fn add_papers(&self, place: &Place, person: &mut Person) {
        let mut random = self.random(place.index, Part::Papers);
        let age = place.age();
        let mut papers = Vec::new();
        if age >= CARD_AGE && random.percent(97) {
            papers.push(card(&mut random, place, person));
        }
        if age >= OF_AGE && random.percent(50) {
            papers.push(self.licence(&mut random, place));
        }
        if random.percent(92) {
            papers.push(self.health_insurance(place));
        }
        if (OF_AGE..=62).contains(&age) && random.percent(40) {
            papers.push(self.social_insurance(&mut random, place));
        }
        if random.percent(15) {
            papers.push(self.passport(&mut random, place));
        }
        if age >= OF_AGE && random.percent(30) {
            papers.push(self.numbered(CredentialType::TaxCode, place, |number| format!("8{number:09}")));
        }
        if age < CARD_AGE && random.percent(80) {
            papers.push(self.birth_certificate(place, person));
        }
        self.add_others(place, person, &mut papers);
        let has_card =
            age >= CARD_AGE && papers.first().is_some_and(|paper| paper.number == person.personal_id);
        person.credentials = papers;
        if has_card {
            person.eid_account = self.account(place);
        }
        self.add_provenance(place, person);
    }

    /// A credential with a number that is unique within its kind.
    fn numbered(
        &self,
        kind: CredentialType,
        place: &Place,
        number: impl FnOnce(u64) -> String,
    ) -> Credential {
        Credential {
            r#type: kind.into(),
            number: number(self.of_seed(permute(mix(self.seed ^ kind as u64), place.index))),
            status: CredentialStatus::Valid.into(),
            ..Credential::default()
        }
    }

    /// A driving license: valid for ten years, for motorcycles for life. One in a hundred is suspended, one in two
    /// hundred revoked.
    fn licence(&self, random: &mut SplitMix64, place: &Place) -> Credential {
        let class = ["A1", "A1", "A1", "A1", "A1", "A", "B", "B", "B", "C1"][random.index(10)];
        let issued = random_issue_date(random, place, OF_AGE, 2016);
        let mut licence = self.numbered(CredentialType::DrivingLicence, place, |number| {
            format!("{}{number:09}", place.province())
        });
        licence.credential_class = class.to_owned();
        licence.issuing_authority = "Sở Giao thông vận tải".to_owned();
        licence.source_system = "gplx".to_owned();
        licence.source_revision = issued.year.to_string();
        licence.issued_on = Some(issued);
        licence.expires_on = (!class.starts_with('A')).then(|| years_after(&issued, 10));
        let status = match random.below(200) {
            0 => CredentialStatus::Revoked,
            1 | 2 => CredentialStatus::Suspended,
            _ => return licence,
        };
        licence.set_status(status);
        licence.status_since = Some(PartialDate { year: NOW, month: 0, day: 0 });
        licence
    }

    fn health_insurance(&self, place: &Place) -> Credential {
        // The health insurance card has the same number as the person's social insurance book.
        let number =
            self.of_seed(permute(mix(self.seed ^ CredentialType::SocialInsurance as u64), place.index));
        let class = match place.age() {
            0..6 => "TE1",
            6..CARD_AGE => "HS4",
            CARD_AGE..62 => "DN4",
            _ => "HT3",
        };
        Credential {
            number: format!("{number:010}"),
            credential_class: class.to_owned(),
            issuing_authority: "Bảo hiểm xã hội Việt Nam".to_owned(),
            expires_on: Some(PartialDate { year: NOW + 1, month: 12, day: 31 }),
            ..self.numbered(CredentialType::HealthInsurance, place, |_| String::new())
        }
    }

    fn social_insurance(&self, random: &mut SplitMix64, place: &Place) -> Credential {
        let kind = CredentialType::SocialInsurance;
        let mut book = self.numbered(kind, place, |number| format!("{number:010}"));
        book.issuing_authority = "Bảo hiểm xã hội Việt Nam".to_owned();
        book.issued_on = Some(random_issue_date(random, place, OF_AGE, 2000));
        book
    }

    fn passport(&self, random: &mut SplitMix64, place: &Place) -> Credential {
        // A letter and eight digits.
        let number = |number: u64| {
            let letters = ["C", "P", "B", "N", "E", "H", "K", "M", "S", "T"];
            let letter = usize::try_from(number / 100_000_000).expect("nine digits begin with one");
            format!("{}{:08}", letters[letter], number % 100_000_000)
        };
        let mut passport = self.numbered(CredentialType::Passport, place, number);
        let issued = random_issue_date(random, place, 0, 2016);
        let years = if issued.year < place.group.year + CARD_AGE { 5 } else { 10 };
        passport.issuing_authority = "Cục Quản lý xuất nhập cảnh".to_owned();
        passport.issuing_place = "Hà Nội".to_owned();
        passport.issued_on = Some(issued);
        passport.expires_on = Some(years_after(&issued, years));
        passport
    }

    /// Rare credentials. Those of foreigners are not generated.
    fn add_others(&self, place: &Place, person: &Person, papers: &mut Vec<Credential>) {
        use CredentialType as Type;
        let mut random = self.random(place.index, Part::OtherPapers);
        let age = place.age();
        let married = person.marital_status() == MaritalStatus::Married;
        // The kind, the condition, the share of eligible people who have one, and the least age.
        let kinds = [
            (Type::Cmnd12, (28..60).contains(&age), 1, CARD_AGE),
            (Type::MarriageCertificate, married, 10, 20),
            (Type::VehicleRegistration, age >= OF_AGE, 8, OF_AGE),
            (Type::PractisingCertificate, (24..70).contains(&age), 1, 24),
            (Type::Vaccination, age < CARD_AGE, 30, 0),
            (Type::HealthCertificate, age >= OF_AGE, 2, OF_AGE),
            (Type::Education, age >= OF_AGE, 10, OF_AGE),
            (Type::CivilServant, (22..62).contains(&age), 2, 22),
        ];
        for (kind, may, share, since) in kinds {
            if may && random.percent(share) {
                let paper = self.numbered(kind, place, |number| format!("{}-{number:09}", place.province()));
                papers.push(Credential {
                    issued_on: Some(random_issue_date(&mut random, place, since, 1990)),
                    ..paper
                });
            }
        }
    }

    fn birth_certificate(&self, place: &Place, person: &Person) -> Credential {
        let year = place.group.year;
        let mut paper =
            self.numbered(CredentialType::BirthCertificate, place, |number| format!("{number}/{year}"));
        paper.issued_on = person.birth_date.map(|born| PartialDate { month: 0, day: 0, ..born });
        paper
    }

    /// Of the people with a card, three in four have level 2 and one in ten level 1. Accounts of the dead are locked.
    fn account(&self, place: &Place) -> Option<EidAccountState> {
        let mut random = self.random(place.index, Part::Account);
        let level = match random.below(20) {
            0..15 => EidLevel::EidLevel2,
            15..17 => EidLevel::EidLevel1,
            _ => return None,
        };
        let reason = match (self.is_alive(place.index), random.below(200)) {
            (false, _) => "deceased",
            (true, 0) => "at the holder's request",
            _ => "",
        };
        let state = if reason.is_empty() { EidState::Unlocked } else { EidState::Locked };
        let lock_reason = reason.to_owned();
        Some(EidAccountState { level: level.into(), state: state.into(), lock_reason })
    }

    /// Adds provenance. Each record was entered by a commune's police, and half were checked against the birth certificate.
    fn add_provenance(&self, place: &Place, person: &mut Person) {
        let mut random = self.random(place.index, Part::Provenance);
        let year = place.group.year.max(2017 + random.one_to(6));
        let commune = person.permanent_residence.as_ref().map_or("", |home| home.unit_code.as_str());
        person.provenance.push(Provenance {
            source_system: "residence".to_owned(),
            document: "DC01".to_owned(),
            agency: format!("G01.{commune}"),
            date: Some(day_in(&mut random, year)),
            fields: Vec::new(),
        });
        if random.percent(50) {
            let (number, year) = (random.one_to(400), place.group.year);
            person.provenance.push(Provenance {
                source_system: "civil-status".to_owned(),
                document: format!("GKS {number}/{year}"),
                agency: "G15".to_owned(),
                date: Some(PartialDate { year, month: 0, day: 0 }),
                fields: FROM_BIRTH.map(i32::from).to_vec(),
            });
        }
    }
}

/// The card of the law of 2014, or of the law of 2023 if it was issued since July 2024.
fn card(random: &mut SplitMix64, place: &Place, person: &Person) -> Credential {
    let issued = random_issue_date(random, place, CARD_AGE, 2021);
    let new = (issued.year, issued.month) >= (2024, 7);
    let (kind, authority) = if new {
        (CredentialType::IdentityCard, "Bộ Công an")
    } else {
        (CredentialType::CitizenIdCard, "Cục Cảnh sát quản lý hành chính về trật tự xã hội")
    };
    let born = person.birth_date.unwrap_or(issued);
    let renewal = RENEWALS.iter().find(|&&age| issued.year < place.group.year + age);
    Credential {
        r#type: kind.into(),
        number: person.personal_id.clone(),
        issuing_authority: authority.to_owned(),
        issued_on: Some(issued),
        expires_on: renewal.map(|&age| years_after(&born, age)),
        status: CredentialStatus::Valid.into(),
        ..Credential::default()
    }
}

/// A random date in or after the year `since`, by which the person had reached `age`.
fn random_issue_date(random: &mut SplitMix64, place: &Place, age: u32, since: u32) -> PartialDate {
    let first = since.max(place.group.year + age).min(NOW);
    let year = first - 1 + random.one_to(NOW - first + 1);
    let day = day_in(random, year);
    // In the birth year, omit the month and day, so that the document does not predate the birth.
    if year == place.group.year { PartialDate { year, month: 0, day: 0 } } else { day }
}

/// The same day years later; 28 February instead of 29 February, which that year may lack.
fn years_after(date: &PartialDate, years: u32) -> PartialDate {
    let day = if (date.month, date.day) == (2, 29) { 28 } else { date.day };
    PartialDate { year: date.year + years, month: date.month, day }
}
