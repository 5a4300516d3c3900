//! What the confirmation page shows besides the form's values: the verdicts on scanned cards, and the parts of the records that
//! the event changes although the form does not mention them.

use dancu_client::Client;
use dancu_domain::card;
use dancu_forms::{Form, KindId as K};
use dancu_proto::registry::{Person, PersonField, ReadOptions, RelationKind};
use dancu_ui::language::localize;
use dancu_ui::{json, words};
use maud::{Markup, html};

use super::conflict::Conflict;
use super::contacts;
use super::lookup::{self, Matches};
use crate::m;
use crate::pages::entries::FormData;
use crate::pages::register::documents::CardCheck;
use crate::pages::register::people::{self, Named};
use crate::pages::register::relatives;

/// The fields by which [`relatives::uid`] recognizes a couple.
const SPOUSE_FIELDS: [PersonField; 5] = [
    PersonField::BirthName,
    PersonField::PersonalId,
    PersonField::OldIdNumbers,
    PersonField::MaritalStatus,
    PersonField::Relations,
];

/// What the registry has besides the people's names.
#[derive(Clone, Default)]
pub struct Findings {
    /// The scanned cards, each with the name and the row of its field.
    pub cards: Vec<(String, usize, CardCheck)>,
    pub effect: Effect,
    pub conflict: Option<Conflict>,
    /// Whether the user cannot open the record of a person who seems to be registered already.
    pub hides_duplicate: bool,
}

/// What an event changes although its form does not show it.
#[derive(Clone, Default)]
pub enum Effect {
    #[default]
    None,
    /// It replaces the contact details of this record, if they could be read.
    Contacts(Option<Box<Person>>),
    /// It corrects the identifying fields of this record.
    Correction(Box<Person>),
    /// It may change a recorded temporary stay. Holds each person's name and stays.
    Stays(Vec<(String, Person)>),
    /// It ends a marriage for a spouse whom the form omits. Holds that spouse's description, if there is one.
    Spouse(Option<String>),
}

impl Findings {
    /// Checks the scanned cards of a form, and reads what its event changes unless the registry gave a preview of that.
    pub async fn read(
        client: &Client,
        form: &Form,
        entries: &FormData,
        found: &Matches,
        has_preview: bool,
    ) -> Self {
        let mut cards = Vec::new();
        for (name, row, _) in &found.0 {
            let text = entries.nth(name, *row).trim();
            if card::looks_like_qr(text) {
                cards.push((name.clone(), *row, CardCheck::run(client, text).await));
            }
        }
        let person = found.people().next();
        let effect = match (form.id(), person) {
            (K::Contact, None) => Effect::Contacts(None),
            (K::Contact, Some(named)) => {
                let fields = [PersonField::PhoneNumbers, PersonField::EmailAddresses];
                Effect::Contacts(lookup::fields(client, named, &fields).await.map(Box::new))
            }
            _ if has_preview => Effect::None,
            (K::Correct, Some(named)) => Effect::Correction(named.person.clone().into()),
            (K::Move, _) if entries.get("kind") == "temporary" => Effect::Stays(stays(client, found).await),
            (K::Divorce | K::AnnulMarriage, _) if found.0.len() == 1 => {
                Effect::Spouse(spouse(client, person).await)
            }
            _ => Effect::None,
        };
        Self { cards, effect, conflict: Conflict::read(client, entries, found).await, hides_duplicate: false }
    }

    /// Whether a scanned card is not in force, or differs from the record.
    pub fn has_bad_card(&self) -> bool {
        self.cards.iter().any(|(.., check)| matches!(check, CardCheck::Checked(_)) && !check.is_good())
    }

    /// Renders the verdict on the card in a field, if it holds one.
    pub fn card(&self, name: &str, row: usize) -> Markup {
        let card = self.cards.iter().find(|(field, of, _)| field == name && *of == row);
        html! { @if let Some((.., check)) = card { (check.notice()) } }
    }

    /// Renders what the event changes besides the form's values.
    pub fn effects(&self, form: &Form, entries: &FormData) -> Markup {
        let lines = match &self.effect {
            Effect::None => Vec::new(),
            Effect::Contacts(Some(before)) => contacts::effects(form, entries, before),
            Effect::Contacts(None) => vec![localize(m::REVIEW_CONTACT_UNKNOWN)],
            Effect::Correction(before) => corrected(form, entries, before),
            Effect::Stays(people) => people.iter().filter_map(recorded_stays).collect(),
            Effect::Spouse(Some(name)) => vec![localize(m::ReviewSpouse { name: name.as_str() })],
            Effect::Spouse(None) => vec![localize(m::REVIEW_SPOUSE_UNKNOWN)],
        };
        html! { @for line in lines.into_iter().chain(limit(form, entries)) { p.finding { (line) } } }
    }
}

/// Says what the registry's rules do not check for an event, although a clerk would expect it.
fn limit(form: &Form, entries: &FormData) -> Option<String> {
    match form.id() {
        K::Birth => Some(localize(m::REVIEW_BIRTH_LIMIT)),
        K::Marriage => Some(localize(m::REVIEW_MARRIAGE_LIMIT)),
        K::Divorce => Some(localize(m::REVIEW_DIVORCE_LIMIT)),
        K::Correct if !entries.get("born").is_empty() => Some(localize(m::REVIEW_BIRTH_DATE_LIMIT)),
        _ => None,
    }
}

/// Reads the temporary stays of the people in a form.
async fn stays(client: &Client, found: &Matches) -> Vec<(String, Person)> {
    let mut all = Vec::new();
    for named in found.people() {
        let person = lookup::fields(client, named, &[PersonField::TemporaryResidences]).await;
        all.extend(person.map(|person| (named.label(), person)));
    }
    all
}

/// Describes a person's temporary stays, if there are any.
fn recorded_stays((name, person): &(String, Person)) -> Option<String> {
    let field = json::word(PersonField::TemporaryResidences);
    let stays = words::line(field, json::fields(person).get(field)?);
    Some(localize(m::ReviewStays { name: name.as_str(), stays }))
}

/// Says which values of the record `before` a correction replaces.
fn corrected(form: &Form, entries: &FormData, before: &Person) -> Vec<String> {
    let record = json::fields(before);
    let replaced = |(name, field): (&str, &str)| {
        let label = form.field(name).filter(|_| !entries.get(name).is_empty())?.label.clone();
        Some(localize(m::ReviewContactReplaced { label, values: words::line(field, record.get(field)?) }))
    };
    let values = [("name", "birth_name"), ("gender", "gender"), ("born", "birth_date")];
    let renumbers = !entries.get("place").is_empty() && !before.personal_id.is_empty();
    let number = renumbers.then(|| localize(m::ReviewRenumbered { number: before.personal_id.as_str() }));
    values.into_iter().filter_map(replaced).chain(number).collect()
}

/// Describes the spouse whom a person's record states.
async fn spouse(client: &Client, named: Option<&Named>) -> Option<String> {
    let person = lookup::fields(client, named?, &SPOUSE_FIELDS).await?;
    let stated = person.relations.iter().find(|relative| relative.kind() == RelationKind::Spouse)?;
    let uid = relatives::uid(client, &person, stated, ReadOptions::default()).await.unwrap_or(0);
    let Some(spouse) = people::by_uid(client, [uid].into(), ReadOptions::default()).await.remove(&uid) else {
        let stated = [&stated.name, &stated.personal_id, &stated.old_id_number];
        return stated.into_iter().find(|text| !text.is_empty()).cloned();
    };
    Some(format!("{} ({})", spouse.label(), people::key(&spouse.person.personal_id, uid)))
}
