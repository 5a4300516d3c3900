//! The write that a console form or a `dancu event` subcommand produces. It is either a life event, such as a birth, or another
//! change that clerks make: merging two records, issuing a personal id, or replacing contact details.

use dancu_client::ClientError;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    AssignPersonalId, ErrorReason, Event, MergePersons, NewPersonalId, PatchPerson, Person, PersonKey, Write,
};
use dancu_ui::json::{Fields as _, normalise};
use dancu_ui::language::{localize, tr};
use dancu_ui::{Failure, words};
use serde::{Deserialize, Serialize};

use crate::m;

/// A change of records.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    /// A life event.
    Event(Box<Event>),
    /// Merges two records of the same person.
    Merge {
        /// The record that is kept.
        survivor: PersonKey,
        /// The record that is merged into `survivor`.
        duplicate: PersonKey,
    },
    /// Issues a personal id to a person who has none.
    Number {
        person: PersonKey,
        /// The place of birth registration.
        place_code: String,
    },
    /// Replaces a person's contact lists. A list that is `None` is left unchanged.
    Contacts {
        person: PersonKey,
        /// Telephone numbers.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        phone_numbers: Option<Vec<String>>,
        /// Email addresses.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        email_addresses: Option<Vec<String>>,
    },
}

impl Change {
    /// Normalizes the strings of an event to NFC, and checks that its kind is set.
    ///
    /// # Errors
    /// If the change is an event without a kind.
    pub fn checked(mut self) -> Result<Self, Failure> {
        if let Self::Event(event) = &mut self {
            normalise(event);
            if event.event.is_none() {
                let kinds = Event::MESSAGE.fields.iter().map(|field| field.name);
                let kinds: Vec<_> =
                    kinds.filter(|name| !["source", "parties", "corrects"].contains(name)).collect();
                return Err(Failure::Input(localize(m::ChangeNoKind { kinds: kinds.join(", ") })));
            }
        }
        Ok(self)
    }

    /// Converts the change to an API write.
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

    /// Returns the event. For other kinds of change, returns an empty event, which the registry rejects.
    fn event(&self) -> Event {
        match self {
            Self::Event(event) => (**event).clone(),
            _ => Event::default(),
        }
    }

    /// Returns a warning if the change is valid but probably not what the clerk intended.
    pub fn warning(&self) -> Option<&'static str> {
        match self.event().event {
            Some(Life::Birth(birth)) => {
                let has_number = birth.new_personal_id.is_some()
                    || birth.child.is_some_and(|child| !child.personal_id.is_empty());
                (!has_number).then(|| tr(m::CHANGE_NO_PERSONAL_ID))
            }
            _ => None,
        }
    }

    /// Returns the notes that the command line prints for review: the destination of a move, because a name may have resolved to
    /// the wrong administrative unit, and the warning, if any.
    pub fn remarks(&self) -> Vec<String> {
        let to = match self.event().event {
            Some(Life::Move(to)) => Some(localize(m::ChangeDestination {
                unit: to.to.as_ref().map(words::unit).unwrap_or_default(),
            })),
            _ => None,
        };
        to.into_iter().chain(self.warning().map(str::to_owned)).collect()
    }
}

/// Whether an error of [`dancu_client::Client::check_write`] means that the rules were not applied, because the cluster is too old or did not
/// respond. Any other error is what the write itself would get.
pub fn cannot_check(error: &ClientError) -> bool {
    use ErrorReason as R;
    let reasons = [
        R::Unspecified,
        R::ClusterState,
        R::NoQuorum,
        R::NotReady,
        R::Deadline,
        R::Overloaded,
        R::NodeFault,
        R::AuditUnavailable,
    ];
    error.is_unknown() || reasons.contains(&error.reason())
}

/// Builds a patch that replaces the given contact lists.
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
