//! Finds the people and the communes that a user has typed into a form, so that the form can name them or offer a choice.

use dancu_client::Client;
use dancu_domain::text::folded;
use dancu_domain::units::Unit;
use dancu_forms::{Form, Input};
use dancu_lists::import::typed;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    ErrorReason, FindPersonsRequest, Person, PersonField, PersonKey, ReadOptions, UnitEdition,
};
use dancu_ui::json;

use crate::pages::entries::FormData;
use crate::pages::problem::{FetchError, with_timeout};
use crate::pages::register::context::Context;
use crate::pages::register::people::{self, Named};

/// The maximum number of choices for one field.
pub const MAX_CHOICES: usize = 10;

/// What the registry has for the text in a field that identifies a person.
#[derive(Clone)]
pub enum Match {
    /// The text is the number of this person.
    Person(Box<Named>),
    /// The text is a name, which these people have.
    Namesakes(Vec<Named>),
    Failed(ErrorReason),
}

/// The matches for a form, each with the name and the row of its field.
#[derive(Clone, Default)]
pub struct Matches(pub Vec<(String, usize, Match)>);

impl Matches {
    /// The match for a field.
    pub fn get(&self, name: &str, row: usize) -> Option<&Match> {
        self.0.iter().find(|(field, of, _)| field == name && *of == row).map(|(.., found)| found)
    }

    /// The person whom a field identifies.
    pub fn person(&self, name: &str, row: usize) -> Option<&Named> {
        self.get(name, row).and_then(Match::person)
    }

    /// All people whom the form identifies.
    pub fn people(&self) -> impl Iterator<Item = &Named> {
        self.0.iter().filter_map(|(.., found)| found.person())
    }
}

impl Match {
    fn person(&self) -> Option<&Named> {
        if let Self::Person(named) = self { Some(named) } else { None }
    }
}

/// Looks up the people whom the form identifies by a number. Nothing is read without an officer.
pub async fn numbered(client: &Client, context: &Context, form: &Form, entries: &FormData) -> Matches {
    if context.officer_error().is_some() {
        return Matches::default();
    }
    let (mut fields, mut keys) = (Vec::new(), Vec::new());
    for stated in form.stated(&entries.entered()) {
        if let (Input::Person, Ok(key)) = (&stated.field.input, json::read_value::<PersonKey>(&stated.value))
        {
            fields.push((stated.field.name.clone(), stated.row, stated.party.is_some()));
            keys.push(key);
        }
    }
    let people = people::named(&context.client(client), keys, ReadOptions::default()).await;
    let matches = fields.into_iter().zip(people).filter_map(|((name, row, has_name), person)| match person {
        // The person may live elsewhere. The registry compares the name when it checks the event.
        Err(ErrorReason::PersonNotFound) if has_name => None,
        person => Some((name, row, person.map_or_else(Match::Failed, |named| Match::Person(named.into())))),
    });
    Matches(matches.collect())
}

/// Like [`numbered`], and also searches for the names that were typed in place of a number.
pub async fn find(client: &Client, context: &Context, form: &Form, entries: &FormData) -> Matches {
    let mut matches = numbered(client, context, form, entries).await;
    let (client, may_read) = (context.client(client), context.officer_error().is_none());
    for field in &form.fields {
        let texts: Vec<&str> = entries.all(&field.name).collect();
        for (row, text) in texts.into_iter().enumerate() {
            let is_open = may_read && field.input == Input::Person && matches.get(&field.name, row).is_none();
            if let Some(request) = search(text).filter(|_| is_open) {
                matches.0.push((field.name.clone(), row, namesakes(&client, request).await));
            }
        }
    }
    matches
}

/// Reads further fields of a person's record. Returns `None` if they cannot be read.
pub async fn fields(client: &Client, named: &Named, fields: &[PersonField]) -> Option<Person> {
    let key = PersonKey::from(Key::PersonUid(named.person.uid));
    with_timeout(client.read_attributes(key, fields, ReadOptions::default())).await.ok()?.person
}

/// The search for a text of the form `NAME` or `NAME, BIRTH DATE`.
fn search(text: &str) -> Option<FindPersonsRequest> {
    let (name, born) = text.split_once(',').unwrap_or((text, ""));
    let is_name = name.chars().any(char::is_alphabetic) && !name.chars().any(|c| c.is_numeric() || c == '=');
    let birth_date = typed("birth_date", born.trim()).ok().and_then(|date| date.as_str()?.parse().ok());
    let (name, limit) = (name.trim().to_owned(), MAX_CHOICES as u32);
    is_name.then(|| FindPersonsRequest { name, birth_date, limit, ..FindPersonsRequest::default() })
}

async fn namesakes(client: &Client, request: FindPersonsRequest) -> Match {
    match with_timeout(client.find(request)).await {
        Ok(response) => {
            let named = response.persons.into_iter().map(|found| {
                let (standing, person) = (found.standing(), found.person.unwrap_or_default());
                Named { standing: people::standing_of(standing, &person), person, ..Named::default() }
            });
            Match::Namesakes(named.collect())
        }
        Err(FetchError::Failed(error)) => Match::Failed(error.reason()),
        Err(_) => Match::Failed(ErrorReason::Deadline),
    }
}

/// Completes an address whose commune is ambiguous or partly typed. The parts before the commune are kept, and the last part
/// narrows the choice if it names a province.
pub fn addresses(text: &str) -> Vec<String> {
    let parts: Vec<&str> = text.split(',').map(str::trim).collect();
    let last = folded(parts.last().unwrap_or(&""));
    let is_in_province = |unit: &&Unit| last.contains(&folded(unit.province_name));
    let communes = || {
        dancu_ui::places::map()
            .all()
            .filter(|unit| unit.edition == UnitEdition::V34 && unit.code.len() == 5 && unit.is_current())
    };
    let has_province = parts.len() > 1 && communes().any(|unit| is_in_province(&unit));
    let complete = |place: usize| {
        let typed = folded(parts[place]);
        let fitting = communes().filter(|unit| typed.len() > 2 && folded(unit.name).contains(&typed));
        let fitting = fitting.filter(|unit| !has_province || is_in_province(unit)).take(MAX_CHOICES);
        let address = |unit: &Unit| [&parts[..place], &[unit.name, unit.province_name]].concat().join(", ");
        fitting.map(address).collect::<Vec<_>>()
    };
    let mut completed = (0..parts.len() - usize::from(has_province)).rev().take(3).map(complete);
    completed.find(|choices| !choices.is_empty()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use dancu_lists::import::address;

    use super::*;

    #[test]
    fn partly_typed_commune_is_completed() {
        for typed in ["Số 12, hoan kie", "Số 12, HOÀN KIẾM", "Số 12, oan kiem, thành phố Hà Nội"]
        {
            let choices = addresses(typed);
            assert!(choices.contains(&"Số 12, Phường Hoàn Kiếm, Hà Nội".to_owned()), "{typed}: {choices:?}");
            assert!(choices.iter().all(|choice| address(choice).is_ok()), "{choices:?}");
        }
        assert!(["", ",", "zzz", "hoan kiem, Cà Mau"].iter().all(|typed| addresses(typed).is_empty()));
    }

    #[test]
    fn only_a_name_is_searched() {
        let request = search("nguyen van an, 1990").unwrap();
        assert_eq!((request.name.as_str(), request.birth_date.unwrap().year), ("nguyen van an", 1990));
        assert!(["", "00119", "uid=x", "C1234567"].iter().all(|text| search(text).is_none()));
    }
}
