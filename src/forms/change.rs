//! What the options record: a life event, or another change of records that an office makes at the same desk.

use dancu_client::{Client, ClientError};
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    AssignPersonalId, Event, MergePersons, NewPersonalId, PatchPerson, Person, PersonKey, RequestContext,
    Write, WriteResponse,
};
use dancu_ui::json::{Fields as _, normalise};
use dancu_ui::language::{fill, tr};
use dancu_ui::{Failure, words};
use serde::{Deserialize, Serialize};

/// A change. Its JSON form goes from page to page of the console.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    /// A life event.
    Event(Box<Event>),
    /// Two records of one person become one.
    Merge {
        /// The record that stays.
        survivor: PersonKey,
        /// The other one.
        duplicate: PersonKey,
    },
    /// A person without a personal id gets one.
    Number {
        person: PersonKey,
        /// The place of birth registration.
        place_code: String,
    },
    /// New lists of contacts; an absent one stays as it is.
    Contacts {
        person: PersonKey,
        /// Telephone numbers.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        phone_numbers: Option<Vec<String>>,
        /// Mail addresses.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        email_addresses: Option<Vec<String>>,
    },
}

impl Change {
    /// Normalises the texts of an event, and checks that it is one.
    ///
    /// # Errors
    /// If it does not name exactly one event.
    pub fn checked(mut self) -> Result<Self, Failure> {
        if let Self::Event(event) = &mut self {
            normalise(event);
            if event.event.is_none() {
                let kinds = Event::MESSAGE.fields.iter().map(|field| field.name);
                let kinds: Vec<_> = kinds.filter(|name| *name != "source").collect();
                return Err(Failure::Input(format!("name one event: {}", kinds.join(", "))));
            }
        }
        Ok(self)
    }

    /// The change in the form of the API.
    pub fn write(&self) -> Write {
        let key = |person: &PersonKey| Some(person.clone());
        let kind = match self {
            Self::Event(_) => Kind::Event(self.event().into()),
            Self::Merge { survivor, duplicate } => {
                Kind::Merge(MergePersons { survivor: key(survivor), duplicate: key(duplicate) })
            }
            Self::Number { person, place_code } => Kind::AssignPersonalId(AssignPersonalId {
                key: key(person),
                new_personal_id: Some(NewPersonalId { place_code: place_code.clone() }),
                ..AssignPersonalId::default()
            }),
            Self::Contacts { person, phone_numbers, email_addresses } => {
                Kind::Patch(contacts(person, phone_numbers.as_deref(), email_addresses.as_deref()).into())
            }
        };
        Write { write: Some(kind) }
    }

    /// Sends it by the method for its kind.
    ///
    /// # Errors
    /// As the methods of [`Client`].
    pub async fn send(&self, client: &Client, context: RequestContext) -> Result<WriteResponse, ClientError> {
        match self {
            Self::Merge { survivor, duplicate } => {
                client.merge(context, survivor.clone(), duplicate.clone()).await
            }
            Self::Number { person, place_code } => {
                client.generate_uin(context, person.clone(), place_code.clone()).await
            }
            Self::Event(_) => client.commit_event(context, self.event()).await,
            Self::Contacts { person, phone_numbers, email_addresses } => {
                let patch = contacts(person, phone_numbers.as_deref(), email_addresses.as_deref());
                client.patch(context, patch).await
            }
        }
    }

    /// The event; an empty one, which the registry refuses, for other changes.
    fn event(&self) -> Event {
        match self {
            Self::Event(event) => (**event).clone(),
            _ => Event::default(),
        }
    }

    /// What the registry accepts although an office rarely means it.
    pub fn warning(&self) -> Option<&'static str> {
        match self.event().event {
            Some(Life::Birth(birth)) => {
                let has_number = birth.new_personal_id.is_some()
                    || birth.child.is_some_and(|child| !child.personal_id.is_empty());
                let text = "The child gets no personal id, because no place of birth registration is named.";
                (!has_number).then(|| tr(text))
            }
            _ => None,
        }
    }

    /// What to look over on the command line: the warning, and where a move leads. A name may have been taken for another unit.
    pub fn remarks(&self) -> Vec<String> {
        let to = match self.event().event {
            Some(Life::Move(to)) => {
                Some(fill("to {}", &[&to.to.as_ref().map(words::unit).unwrap_or_default()]))
            }
            _ => None,
        };
        to.into_iter().chain(self.warning().map(str::to_owned)).collect()
    }
}

/// Replaces the lists that are given.
fn contacts(person: &PersonKey, phones: Option<&[String]>, emails: Option<&[String]>) -> PatchPerson {
    let lists = [("phone_numbers", phones), ("email_addresses", emails)];
    let given = lists.into_iter().filter(|(_, list)| list.is_some());
    let paths = given.map(|(path, _)| path.to_owned()).collect();
    let [phone_numbers, email_addresses] = [phones, emails].map(|list| list.unwrap_or_default().to_vec());
    PatchPerson {
        key: Some(person.clone()),
        person: Some(Person { phone_numbers, email_addresses, ..Person::default() }),
        update_mask: Some(prost_types::FieldMask { paths }),
        expected_record_revision: 0,
    }
}
