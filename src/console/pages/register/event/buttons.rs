//! The buttons that open the forms for life events. Frequent events come first, followed by the events that correct records.
//!
//! On a person's page, there is a button only for an event that can happen to that person. It fills in the person in the right
//! role, and the relatives who belong in the same form.

use dancu_domain::date::{surely_before, years_after};
use dancu_domain::law::{ADOPTED_BY_KIN_UNDER, MAN_MARRIES, WOMAN_MARRIES};
use dancu_forms::{Form, KindId as K};
use dancu_proto::registry::{
    ChangeRequest, Gender, KeyResolution, MaritalStatus, PartialDate, Person, PersonField, PersonStatus,
    RelatedPerson, RelationKind, Standing,
};
use dancu_ui::language::{Text, tr};
use maud::{Markup, html};

use super::{CORRECTS, SEEN, contacts, path};
use crate::m;
use crate::pages::entries::hidden;
use crate::pages::register::context::Context;
use crate::pages::register::people::{self, People};

/// Frequent events. The others are in a collapsed section below them.
const DAILY: [K; 7] = [K::Birth, K::Death, K::Marriage, K::Divorce, K::Adoption, K::Move, K::Correct];

/// The age below which the registry doubts that a person is a parent, in years.
const MIN_PARENT_AGE: u32 = 12;

/// The names and values of the fields that a button fills in.
type Entries = Vec<(&'static str, String)>;

/// The person whose page has the buttons.
pub struct Subject<'a> {
    pub person: &'a Person,
    pub standing: Standing,
    /// How the person was found.
    pub resolution: &'a KeyResolution,
    pub relatives: &'a People,
    /// The QR code of the card by which the person was found. It identifies the person in the form, so that the confirmation page
    /// repeats the verdict on the card.
    pub card: Option<&'a str>,
    pub today: PartialDate,
}

/// A form, and what its button fills in.
type Offer = (Entries, Form);

/// The buttons for all events, for a user who does not start from a person's record.
pub fn all(context: &Context) -> Markup {
    grouped(
        context,
        permitted(context).map(|form| (Entries::new(), form)).collect(),
        &DAILY,
        m::EVENT_RARE_BUTTONS,
    )
}

/// The forms that the user may send.
pub fn permitted(context: &Context) -> impl Iterator<Item = Form> {
    let is_permitted = |form: &Form| form.definition().operations().into_iter().any(|it| context.may(it));
    Form::all().into_iter().filter(is_permitted)
}

/// The main action of a record. It opens the buttons for the events that can happen to the person, whom the user saw at revision
/// `seen`.
pub fn of(subject: &Subject<'_>, context: &Context, seen: u64) -> Markup {
    let offers = subject.offers(context, &[(SEEN, seen.to_string())]);
    html! {
        @if !offers.is_empty() {
            details.main { summary { (tr(m::EVENT_BUTTONS)) } (grouped(context, offers, &DAILY, m::EVENT_RARE_BUTTONS)) }
        }
    }
}

/// The buttons for the events that can answer a report. Those that change the reported fields come first.
pub fn to_correct(subject: &Subject<'_>, context: &Context, seen: u64, report: &ChangeRequest) -> Markup {
    use PersonField as F;
    let kinds = |field| -> &[K] {
        match field {
            F::BirthName | F::BirthDate | F::Gender => &[K::Correct],
            F::PersonalId => &[K::Number, K::ReviveNumber, K::Merge],
            F::PermanentResidence | F::TemporaryResidences | F::CurrentResidence => &[K::Move, K::AnnulMove],
            F::PhysicalStatus => &[K::Death, K::AnnulDeath],
            F::MaritalStatus => &[K::Marriage, K::Divorce, K::AnnulMarriage, K::AnnulDivorce],
            F::Relations => &[K::Recognize, K::AnnulParent],
            F::Nationalities => &[K::Nationality],
            F::PhoneNumbers | F::EmailAddresses => &[K::Contact],
            _ => &[],
        }
    };
    let offers = subject.offers(context, &[(SEEN, seen.to_string()), (CORRECTS, report.id.clone())]);
    grouped(
        context,
        offers,
        &report.fields().flat_map(kinds).copied().collect::<Vec<_>>(),
        m::EVENT_OTHER_BUTTONS,
    )
}

/// The buttons of the `first` kinds, and the others in a collapsed section with the title `rest`.
fn grouped(context: &Context, offers: Vec<Offer>, first: &[K], rest: Text) -> Markup {
    let (usual, others): (Vec<_>, Vec<_>) =
        offers.into_iter().partition(|(_, form)| first.contains(&form.id()));
    let buttons = |forms: &[Offer]| {
        html! {
            div.actions {
                @for (entries, form) in forms {
                    form method="post" action=(path(&form.kind)) {
                        (context.hidden())
                        @for (name, value) in entries { (hidden(name, value)) }
                        button.second { (form.title) }
                    }
                }
            }
        }
    };
    html! {
        @if usual.is_empty() { (buttons(&others)) } @else {
            (buttons(&usual))
            @if !others.is_empty() { details { summary { (tr(rest)) } (buttons(&others)) } }
        }
    }
}

impl Subject<'_> {
    /// The forms of the events that can happen to this person, each also filled in with `shared`.
    fn offers(&self, context: &Context, shared: &[(&'static str, String)]) -> Vec<Offer> {
        let offer = |form: Form| {
            let entries = self.entries(form.id()).filter(|_| self.fits(form.id()))?;
            Some(([&entries, shared].concat(), form))
        };
        permitted(context).filter_map(offer).collect()
    }

    /// Whether an event can happen to this person today, judging by the record.
    fn fits(&self, kind: K) -> bool {
        let person = self.person;
        let is_dead = self.standing == Standing::Deceased;
        let is_present = !is_dead && self.standing != Standing::Missing;
        let has_spouse = person.relations.iter().any(|relative| relative.kind() == RelationKind::Spouse);
        let is_married = has_spouse || person.marital_status() == MaritalStatus::Married;
        let is_linked_parent = |it: &RelatedPerson| {
            it.person_uid != 0 && matches!(it.kind(), RelationKind::Father | RelationKind::Mother)
        };
        let marriage_age = if person.gender() == Gender::Male { MAN_MARRIES } else { WOMAN_MARRIES };
        match kind {
            K::AnnulDeath if is_dead => true,
            // An inactive record cannot be changed, except by these.
            _ if self.standing == Standing::Inactive || person.person_status() == PersonStatus::Inactive => {
                !is_dead && matches!(kind, K::Death | K::Nationality | K::Deregister)
            }
            K::Birth => !is_dead && !self.is_under(MIN_PARENT_AGE),
            K::Death | K::Move | K::Contact | K::Nationality => !is_dead,
            K::Deregister => !is_dead && person.permanent_residence.is_some(),
            K::AnnulDivorce => person.marital_status() == MaritalStatus::DivorcedOrWidowed,
            K::AnnulMove => {
                person.permanent_residence_since.is_some() || !person.temporary_residences.is_empty()
            }
            K::AnnulParent => person.relations.iter().any(is_linked_parent),
            K::Marriage => is_present && !is_married && !self.is_under(marriage_age),
            K::Divorce => !is_dead && is_married,
            K::Widow => {
                !is_dead
                    && is_married
                    && !person
                        .relations
                        .iter()
                        .any(|it| it.kind() == RelationKind::Spouse && it.person_uid != 0)
            }
            K::Adoption => is_present,
            K::Number => person.personal_id.is_empty(),
            K::AnnulDeath => !is_present,
            K::AnnulMarriage => is_married || person.marital_status() == MaritalStatus::DivorcedOrWidowed,
            K::AnnulMerge => self.resolution.merged_from != 0,
            K::AnnulBirth => !is_dead && !is_married && self.is_under(MIN_PARENT_AGE),
            // The entry's own page has this button.
            K::Renumber => false,
            K::Correct | K::Recognize | K::Merge | K::AnnulFact | K::ReviveNumber => true,
        }
    }

    /// Whether the person is certainly younger than this many years.
    fn is_under(&self, years: u32) -> bool {
        self.person.birth_date.is_some_and(|born| surely_before(&self.today, &years_after(&born, years)))
    }

    /// The fields to fill in. Returns `None` if the person has no role in the event.
    fn entries(&self, kind: K) -> Option<Entries> {
        let person = self.person;
        let key = self.card.map_or_else(|| people::key(&person.personal_id, person.uid), str::to_owned);
        Some(match kind {
            K::Adoption if self.is_under(ADOPTED_BY_KIN_UNDER) => vec![("child", key)],
            K::Birth | K::Adoption if !matches!(person.gender(), Gender::Male | Gender::Female) => {
                return None;
            }
            K::Birth | K::Adoption => self.with_spouse(key, ["father", "mother"]),
            K::Marriage | K::Divorce | K::AnnulMarriage | K::AnnulDivorce => {
                self.with_spouse(key, ["one", "other"])
            }
            K::Recognize | K::AnnulParent => vec![("child", key)],
            K::Contact => contacts::entries(key, person),
            K::AnnulDeath if self.standing == Standing::Missing => {
                vec![("id", key), ("missing", "true".to_owned())]
            }
            K::Merge => vec![("keep", key)],
            K::AnnulMerge => vec![("duplicate", people::key("", self.resolution.merged_from))],
            K::ReviveNumber => vec![("number", person.cancelled_personal_ids.last()?.clone())],
            K::Death
            | K::Widow
            | K::Move
            | K::Correct
            | K::Nationality
            | K::Deregister
            | K::Number
            | K::AnnulDeath
            | K::AnnulMove
            | K::AnnulBirth
            | K::Renumber
            | K::AnnulFact => vec![("id", key)],
        })
    }

    /// Puts the person into the field for a man or for a woman, and a registered spouse into the other field. A spouse whose record the
    /// user cannot read must be entered with a name and a birth date.
    fn with_spouse(&self, key: String, [man, woman]: [&'static str; 2]) -> Entries {
        let (own, other) = if self.person.gender() == Gender::Female { (woman, man) } else { (man, woman) };
        let mut links = self.person.relations.iter().filter(|relative| relative.person_uid != 0);
        let spouse = links.find(|relative| relative.kind() == RelationKind::Spouse).and_then(|spouse| {
            let named = self.relatives.get(&spouse.person_uid)?;
            Some((other, people::key(&named.person.personal_id, spouse.person_uid)))
        });
        std::iter::once((own, key)).chain(spouse).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The events that are offered, each with the fields that it fills in.
    fn offered(person: &Person, standing: Standing, merged_from: u64) -> Vec<String> {
        let resolution = &KeyResolution { merged_from, ..KeyResolution::default() };
        let today = PartialDate { year: 2026, month: 6, day: 15 };
        let spouse = people::Named { person: Person::default(), standing, revision: 0, redirected: false };
        let subject = Subject {
            person,
            standing,
            resolution,
            relatives: &People::from([(8, spouse)]),
            card: None,
            today,
        };
        let describe = |form: Form| {
            let entries = subject.entries(form.id()).filter(|_| subject.fits(form.id()))?;
            assert!(
                entries.iter().all(|(name, _)| name.starts_with('.') || form.field(name).is_some()),
                "{}",
                form.kind
            );
            Some(entries.iter().fold(form.kind, |text, (name, value)| format!("{text} {name}:{value}")))
        };
        Form::all().into_iter().filter_map(describe).collect()
    }

    fn person(gender: Gender, born: &str) -> Person {
        Person { uid: 7, gender: gender.into(), birth_date: born.parse().ok(), ..Person::default() }
    }

    #[test]
    fn form_gets_the_role_of_the_person_and_the_spouse() {
        let spouse =
            RelatedPerson { kind: RelationKind::Spouse.into(), person_uid: 8, ..RelatedPerson::default() };
        let married = |gender| Person { relations: vec![spouse.clone()], ..person(gender, "1990") };
        for (person, expected) in [
            (married(Gender::Female), "divorce other:uid=7 one:uid=8"),
            (married(Gender::Male), "divorce one:uid=7 other:uid=8"),
            (married(Gender::Female), "birth mother:uid=7 father:uid=8"),
            (married(Gender::Male), "adoption father:uid=7 mother:uid=8"),
            (married(Gender::Female), "annul-marriage other:uid=7 one:uid=8"),
            (
                Person {
                    relations: vec![RelatedPerson { person_uid: 9, ..spouse.clone() }],
                    ..married(Gender::Male)
                },
                "divorce one:uid=7",
            ),
            (person(Gender::Female, "1990"), "marriage other:uid=7"),
            (person(Gender::Female, "2020"), "adoption child:uid=7"),
        ] {
            let offered = offered(&person, Standing::Alive, 0);
            assert!(offered.iter().any(|event| event == expected), "{expected}: {offered:?}");
        }
    }

    #[test]
    fn scanned_card_stays_in_the_form() {
        let (person, card) =
            (&person(Gender::Female, "1990"), "001190000001||Lê Sen|17051990|Nữ|Hà Nội|01082024");
        let (resolution, relatives) = (&KeyResolution::default(), &People::new());
        let (standing, today) = (Standing::Alive, PartialDate { year: 2026, month: 6, day: 15 });
        let subject = Subject { person, standing, resolution, relatives, card: Some(card), today };
        for (kind, field) in
            [(K::Marriage, "other"), (K::Move, "id"), (K::Birth, "mother"), (K::Contact, "id")]
        {
            assert_eq!(subject.entries(kind).unwrap()[0], (field, card.to_owned()));
        }
    }

    #[test]
    fn only_events_that_can_happen_are_offered() {
        use Gender::{Female, Male};
        use Standing::{Alive, Deceased, Inactive, Missing};
        for (gender, born, standing, expected) in [
            (Female, "2026-06-10", Alive, "death adoption move correct recognize nationality annul-birth"),
            (Male, "2007-01-01", Alive, "birth death adoption move correct recognize nationality"),
            (Female, "2007-01-01", Alive, "birth death marriage adoption move correct recognize nationality"),
            (Female, "1990", Missing, "birth death move correct recognize nationality annul-death"),
            (Female, "1990", Deceased, "correct recognize annul-death"),
            (Female, "1990", Inactive, "death nationality deregister"),
        ] {
            let offered = offered(&person(gender, born), standing, 0);
            let mut kinds: Vec<&str> = offered.iter().filter_map(|event| event.split(' ').next()).collect();
            let is_any = |kind: &mut &str| ["number", "contact", "merge", "annul-fact"].contains(kind);
            let general = match standing {
                Inactive => 0,
                Deceased => 3,
                _ => 4,
            };
            assert_eq!(kinds.extract_if(.., is_any).count(), general, "{born} {standing:?}");
            assert_eq!(kinds.join(" "), expected, "{born} {standing:?}");
        }
    }

    #[test]
    fn annulments_are_filled_in_from_the_record() {
        let person = Person { cancelled_personal_ids: vec!["001190000002".to_owned()], ..Person::default() };
        let offered = offered(&person, Standing::Missing, 9);
        for expected in [
            "annul-death id:uid=0 missing:true",
            "annul-merge duplicate:uid=9",
            "revive-number number:001190000002",
        ] {
            assert!(offered.iter().any(|event| event == expected), "{expected}: {offered:?}");
        }
    }
}
