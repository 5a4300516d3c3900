//! Generates the next random life event. Each kind of event has a weight that sets how often it is chosen. The people and dates
//! in an event are usually, but not always, valid.

use dancu_domain::date::{days_in_month, surely_before};
use dancu_domain::identifier;
use dancu_domain::population::random_name;
use dancu_proto::registry::change_credential::Change;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    Address, Adoption, AssignPersonalId, Birth, CancelPersonalId, ChangeCredential, ChangeEid, Correction,
    CreatePerson, Credential, CredentialKey, CredentialStatus, CredentialStatusChange, CredentialType, Death,
    Divorce, EidLevel, EidState, Event, Gender, HouseholdRole, Marriage, MergePersons, Move, Mover,
    NewPersonalId, PartialDate, Person, PersonKey, PersonStatus, ResidenceKind, SetPersonStatus, UnitEdition,
    Write,
};

use super::Events;
use super::rules::FUTURE;
use super::world::Known;

/// The place code of generated personal ids. Ids that the events supply never use it.
pub(super) const MADE_PLACE: &str = "001";
/// The place code of the personal ids that the events supply.
const GIVEN_PLACE: &str = "900";
/// The number of people without parents who are added first, so that later events have people to apply to.
const FOUNDERS: u64 = 100;
/// The number of the first crowded residence file.
const CROWDED: u32 = 900_000;

impl Events {
    /// The next event.
    pub(super) fn choose(&mut self) -> Write {
        let die = if self.world.people() < FOUNDERS { 0 } else { self.random.below(100) };
        let write = match die {
            0..8 => self.founder(),
            8..28 => self.birth(),
            28..40 => self.marriage(),
            40..44 => self.divorce(),
            44..51 => self.death(),
            51..66 => self.moving(),
            66..73 => self.correction(),
            73..77 => self.adoption(),
            77..80 => self.merge(),
            80..83 => self.status(),
            83..87 => self.number(),
            87..94 => self.credential(),
            _ => self.account(),
        };
        Write { write: Some(write) }
    }

    /// Picks a suitable person or, one time in ten, any person or an unknown uid.
    fn pick(&mut self, fit: impl Fn(&Known) -> bool) -> u64 {
        let people = self.world.people();
        let any = 1 + self.random.below(people + 1);
        if self.random.percent(10) {
            return any;
        }
        let tries: Vec<u64> = (0..24).map(|_| 1 + self.random.below(people)).collect();
        let fit = |uid: &u64| self.world.person(*uid).is_some_and(&fit);
        tries.into_iter().find(fit).unwrap_or(any)
    }

    fn known(&self, uid: u64) -> Known {
        self.world.person(uid).cloned().unwrap_or_default()
    }

    /// A date that is `after` years after `year`, but no later than 2025. One date in a hundred is in the future.
    fn day(&mut self, year: u32, after: std::ops::Range<u32>) -> PartialDate {
        let years = after.start + self.random.one_to(after.end - after.start) - 1;
        let year = if self.random.percent(1) { FUTURE } else { (year.max(1930) + years).min(2025) };
        let month = self.random.one_to(12);
        PartialDate { year, month, day: self.random.one_to(days_in_month(year, month)) }
    }

    fn gender(&mut self) -> Gender {
        if self.random.percent(50) { Gender::Male } else { Gender::Female }
    }

    /// An unused personal id or, one time in thirty, one that has already been assigned.
    fn given_id(&mut self, gender: Gender, year: u32) -> String {
        if self.random.percent(3)
            && let Some(known) = self.world.person(self.random.one_to(50).into())
            && let Some(id) =
                known.cancelled.iter().chain(&known.id).find(|id| (id.year, id.gender) == (year, gender))
            && let Some(number) = &id.number
        {
            return number.clone();
        }
        self.given += 1;
        let start = identifier::start(GIVEN_PLACE, gender, year).expect("a year from 1930, and a gender");
        format!("{start}{:06}", self.given)
    }

    fn person(&mut self, year: u32, after: std::ops::Range<u32>) -> Person {
        let gender = self.gender();
        let born = self.day(year, after);
        let mut old_id_numbers = Vec::new();
        if self.random.percent(10) {
            old_id_numbers.push(format!("27145{:04}", self.random.below(1000)));
        }
        Person {
            birth_name: Some(random_name(&mut self.random, gender)),
            birth_date: Some(born),
            gender: gender.into(),
            old_id_numbers,
            permanent_residence: Some(self.address()),
            nationalities: vec!["VN".to_owned()],
            ..Person::default()
        }
    }

    fn address(&mut self) -> Address {
        let detail = format!("Số {}", self.random.one_to(1_000));
        Address {
            unit_code: "79".to_owned(),
            unit_edition: UnitEdition::V34.into(),
            detail,
            country: String::new(),
            former_extent: 0,
        }
    }

    fn founder(&mut self) -> Kind {
        let mut person = self.person(1930, 0..50);
        let (gender, year) = (person.gender(), person.birth_date.map_or(0, |born| born.year));
        // A write that will be rejected for its future date needs no personal id.
        if year < FUTURE && self.random.percent(80) {
            person.personal_id = self.given_id(gender, year);
        }
        Kind::Create(CreatePerson { person: Some(person), accept_existing: false }.into())
    }

    fn birth(&mut self) -> Kind {
        let mother =
            self.pick(|known| known.gender == Gender::Female && known.gone.is_none() && known.in_use());
        let (year, husband) = (self.known(mother).born.year, self.known(mother).spouse);
        let father = husband.filter(|_| self.random.percent(90)).unwrap_or_else(|| {
            self.pick(|known| known.gender == Gender::Male && known.in_use() && known.born.year < 1990)
        });
        let mut child = self.person(year, 18..45);
        let new_personal_id =
            (child.birth_date.is_some_and(|born| born.year < FUTURE) && self.random.percent(70)).then(made);
        let mother = self.random.percent(95).then(|| key(mother));
        let father = self.random.percent(80).then(|| key(father));
        // The default depends on the clock, which the model does not have.
        child.set_marital_status(dancu_proto::registry::MaritalStatus::NeverMarried);
        event(Life::Birth(Birth { child: Some(child), new_personal_id, mother, father }))
    }

    fn marriage(&mut self) -> Kind {
        // Some marriages are recorded only after a death.
        let late = self.random.percent(5);
        let single =
            |known: &Known| known.spouse.is_none() && (late || known.gone.is_none()) && known.in_use();
        let man = self.pick(|known| single(known) && known.gender == Gender::Male);
        let woman = self.pick(|known| single(known) && known.gender == Gender::Female);
        let year = self.known(man).born.year.max(self.known(woman).born.year);
        let (one, other) = if self.random.percent(50) { (man, woman) } else { (woman, man) };
        let on = Some(self.day(year, 19..60));
        event(Life::Marriage(Marriage {
            one: Some(key(one)),
            other: Some(key(other)),
            unregistered: None,
            on,
        }))
    }

    fn divorce(&mut self) -> Kind {
        let one = self.pick(|known| known.spouse.is_some() && known.in_use());
        let other = self.known(one).spouse.unwrap_or_else(|| 1 + self.random.below(self.world.people()));
        // The year is 0 for an unknown uid.
        let year = self.known(one).married_on.unwrap_or(self.known(one).born).year;
        let on = Some(self.day(year.saturating_sub(2), 0..30));
        event(Life::Divorce(Divorce { one: Some(key(one)), other: Some(key(other)), on }))
    }

    fn death(&mut self) -> Kind {
        let uid = self.pick(|known| known.gone.is_none() && known.in_use());
        let missing = self.random.percent(15);
        let from = if self.random.percent(90) { 1 } else { 0 };
        let on = Some(self.day(self.known(uid).born.year, from..80));
        event(Life::Death(Death { person: Some(key(uid)), on, missing }))
    }

    fn moving(&mut self) -> Kind {
        let there = |known: &Known| known.in_use() && !known.is_dead();
        let kind = match self.random.below(10) {
            0..6 => ResidenceKind::Permanent,
            6..8 => ResidenceKind::Temporary,
            _ => ResidenceKind::Current,
        };
        let mut residence_file_no = String::new();
        let founds = self.random.percent(60);
        if kind == ResidenceKind::Permanent && self.random.percent(90) {
            // Some households are very large, like boarding houses.
            let file = match self.random.below(10) {
                0 => {
                    self.crowded += 1;
                    CROWDED + self.crowded / 25
                }
                _ if founds || self.files == 0 => {
                    self.files += 1;
                    self.files
                }
                _ => self.random.one_to(self.files),
            };
            residence_file_no = format!("HK{file:06}");
        }
        let count = if residence_file_no.starts_with("HK9") { 4 } else { self.random.one_to(4) };
        let mut people: Vec<u64> = (0..count).map(|_| self.pick(there)).collect();
        if self.random.percent(20) {
            // A whole household, or most of it.
            let file = self.known(people[0]).file;
            let members = self.world.households.get(&file).into_iter().flatten().copied();
            people = members.take(people.len() + 3).chain(people.first().copied()).collect();
            people.sort_unstable();
            people.dedup();
        }
        let is_headed = founds || self.random.percent(20);
        let movers = people.iter().enumerate().map(|(i, &uid)| {
            let (known, head) = (self.known(uid), self.known(people[0]));
            let household_role = match (residence_file_no.is_empty(), i) {
                (true, _) => HouseholdRole::Unspecified,
                (false, 0) if is_headed => HouseholdRole::Head,
                (false, _) if is_headed => {
                    known.role_by_links(uid, &head, people[0]).unwrap_or(HouseholdRole::Unrelated)
                }
                _ => HouseholdRole::OtherRelative,
            };
            Mover { person: Some(key(uid)), household_role: household_role.into() }
        });
        let movers = movers.collect();
        // They join a household at its address, or sometimes reuse the address of one of the movers.
        let again = people.first().copied().filter(|_| self.random.percent(10));
        let member =
            self.world.households.get(&residence_file_no).and_then(|members| members.first().copied());
        let mut to = self.address();
        if let Some(home) = member.or(again).map(|uid| self.known(uid).permanent).filter(|it| !it.is_empty())
        {
            to.detail = home;
        }
        let to = Some(to);
        event(Life::Move(Move { movers, to, kind: kind.into(), residence_file_no, since: None, until: None }))
    }

    fn correction(&mut self) -> Kind {
        let uid = self.pick(Known::in_use);
        let known = self.known(uid);
        let mut correction = Correction { person: Some(key(uid)), ..Correction::default() };
        let mut due = false;
        match self.random.below(10) {
            0..4 => correction.birth_name = Some(random_name(&mut self.random, known.gender)),
            4..6 => {
                let gender = if known.gender == Gender::Male { Gender::Female } else { Gender::Male };
                correction.set_gender(gender);
                due = known.id.is_some();
            }
            _ => {
                let born = self.day(known.born.year, 0..2);
                correction.birth_date = Some(born);
                due = known.id.is_some_and(|id| id.year != born.year);
            }
        }
        // Occasionally, omit the id where one is required, or supply one where it is not.
        if due != self.random.percent(5) {
            let gender =
                if correction.gender() == Gender::Unspecified { known.gender } else { correction.gender() };
            let year = correction.birth_date.unwrap_or(known.born).year;
            if self.random.percent(50) || !(1900..FUTURE).contains(&year) || gender == Gender::Unspecified {
                correction.new_personal_id = Some(made());
            } else {
                correction.personal_id = self.given_id(gender, year);
            }
        }
        event(Life::Correction(correction))
    }

    fn adoption(&mut self) -> Kind {
        let child = self.pick(|known| known.gone.is_none() && known.in_use());
        let year = self.known(child).born.year;
        let grown = |known: &Known, gender| {
            known.gender == gender && known.gone.is_none() && known.in_use() && known.born.year < year
        };
        let both = self.random.below(3);
        let mother = (both != 1).then(|| key(self.pick(|known| grown(known, Gender::Female))));
        let father = (both != 0).then(|| key(self.pick(|known| grown(known, Gender::Male))));
        let birth_name = self.random.percent(30).then(|| random_name(&mut self.random, Gender::Male));
        event(Life::Adoption(Adoption {
            child: Some(key(child)),
            mother,
            father,
            birth_name,
            ..Adoption::default()
        }))
    }

    fn merge(&mut self) -> Kind {
        let survivor = self.pick(Known::in_use);
        let gender = self.known(survivor).gender;
        let duplicate = self.pick(|known| known.in_use() && known.gender == gender && known.relatives() < 2);
        // Only newer clusters reject a merge that loses a restriction or the only personal id. Every cluster rejects a merge of a
        // record with itself.
        let loses = |stays, goes| {
            let (stays, goes) = (self.known(stays), self.known(goes));
            goes.is_more_restricted_than(&stays) || (goes.id.is_some() && stays.id.is_none())
        };
        let mut orders = [(survivor, duplicate), (duplicate, survivor)].into_iter();
        let (survivor, duplicate) =
            orders.find(|&(stays, goes)| !loses(stays, goes)).unwrap_or((survivor, survivor));
        Kind::Merge(MergePersons { survivor: Some(key(survivor)), duplicate: Some(key(duplicate)) })
    }

    /// Deactivates records, and reactivates most of them later.
    fn status(&mut self) -> Kind {
        let back = self.random.percent(60);
        let uid = self.pick(|known| known.inactive == back && known.merged_into.is_none());
        let status = if back { PersonStatus::Active } else { PersonStatus::Inactive };
        Kind::SetStatus(SetPersonStatus { key: Some(key(uid)), status: status.into() })
    }

    fn number(&mut self) -> Kind {
        if self.random.percent(30) {
            let uid =
                self.pick(|known| known.in_use() && known.id.as_ref().is_some_and(|id| id.number.is_some()));
            let number = self.known(uid).id.and_then(|id| id.number);
            let personal_id =
                number.unwrap_or_else(|| format!("{GIVEN_PLACE}{:09}", self.random.below(1_000_000)));
            return Kind::CancelPersonalId(CancelPersonalId { personal_id });
        }
        let replace = self.random.percent(30);
        let uid = self.pick(|known| known.in_use() && known.id.is_some() == replace);
        Kind::AssignPersonalId(AssignPersonalId {
            key: Some(key(uid)),
            new_personal_id: Some(made()),
            replace,
        })
    }

    fn credential(&mut self) -> Kind {
        let change = |change, key| Kind::Credential(ChangeCredential { change: Some(change), key });
        if self.random.percent(60) {
            // A full record drops its oldest expired credential, and this model does not know the order.
            let has_room = |known: &Known| known.credentials.len() < 32;
            let uid = self.pick(|known| known.in_use() && !known.is_dead() && has_room(known));
            let other = u64::from(self.random.one_to(100));
            let taken = self.known(other).credentials.into_keys().next();
            let number = taken.filter(|_| self.random.percent(5));
            self.given += 1;
            let known = self.known(uid);
            let own = known.id.and_then(|id| id.number).filter(|id| !known.credentials.contains_key(id));
            let number = number.or(own).unwrap_or_else(|| format!("A{:07}", self.given));
            return change(
                Change::Issue(Credential { r#type: type_of(&number), number, ..Credential::default() }),
                Some(key(uid)),
            );
        }
        let uid = self.pick(|known| known.in_use() && !known.credentials.is_empty());
        let known = self.known(uid);
        let (number, paper) = known.credentials.into_iter().next().unzip();
        let number = number.unwrap_or_else(|| "A".to_owned());
        let status = match self.random.below(6) {
            0..3 => CredentialStatus::Suspended,
            3..5 => CredentialStatus::Valid,
            _ => CredentialStatus::Revoked,
        };
        let day = self.day(known.born.year, 14..60);
        // Only newer clusters reject a suspension that ends before it began.
        let lifted =
            paper.filter(|it| (it.status, status) == (CredentialStatus::Suspended, CredentialStatus::Valid));
        let since = lifted.and_then(|it| it.since).filter(|began| surely_before(&day, began)).or(Some(day));
        let credential = Some(CredentialKey { r#type: type_of(&number), number });
        change(Change::Status(CredentialStatusChange { credential, status: status.into(), since }), None)
    }

    fn account(&mut self) -> Kind {
        let uid = self.pick(|known| known.in_use() && known.gone.is_none() && !known.credentials.is_empty());
        let mut eid = ChangeEid { key: Some(key(uid)), ..ChangeEid::default() };
        match self.random.below(10) {
            0..5 => {
                eid.set_level(if self.random.percent(60) {
                    EidLevel::EidLevel2
                } else {
                    EidLevel::EidLevel1
                });
                eid.on = Some(self.day(self.known(uid).born.year, 5..60));
            }
            5..8 => {
                eid.set_state(EidState::Locked);
                "telephone lost".clone_into(&mut eid.lock_reason);
            }
            _ => eid.set_state(EidState::Unlocked),
        }
        Kind::Eid(eid)
    }
}

/// The type of the document with this number. An identity card bears its holder's personal id.
fn type_of(number: &str) -> i32 {
    if number.starts_with('A') { CredentialType::Passport } else { CredentialType::IdentityCard }.into()
}

fn event(event: Life) -> Kind {
    Kind::Event(Event { event: Some(event), ..Event::default() }.into())
}

fn key(uid: u64) -> PersonKey {
    PersonKey { key: Some(Key::PersonUid(uid)) }
}

fn made() -> NewPersonalId {
    NewPersonalId { place_code: MADE_PLACE.to_owned() }
}
