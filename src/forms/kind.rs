//! A kind of event with its parts, and the change that their values make.

use dancu_lists::import::FieldPath;
use dancu_ui::failure::malformed;
use dancu_ui::json;
use dancu_ui::language::tr;
use serde_json::{Value, json};

use super::change::Change;
use super::values::As;

/// A life event, or another change of records.
pub struct Kind {
    /// Its name on the command line.
    pub name: &'static str,
    /// What it records.
    pub about: &'static str,
    /// Its place in the JSON form of a [`Change`].
    pub place: &'static str,
    /// The parts of which at least one is needed; none for most kinds.
    pub any_of: &'static [&'static str],
    /// Its parts, in the order of the help and the form.
    pub parts: &'static [Part],
}

/// A part of an event.
pub struct Part {
    /// The name of the option and of the field.
    pub name: &'static str,
    /// Its path in the event, which a document is beside.
    pub path: &'static str,
    /// How people write it.
    pub value: As,
    /// Whether it is needed.
    pub rule: Rule,
    /// What it asks for. The label of a field ends before a colon, an example or a bracket; what stands in brackets, and what names
    /// an option behind a semicolon, is for the command line alone.
    pub text: &'static str,
}

/// Whether a part is needed.
pub enum Rule {
    /// It may be absent.
    Free,
    Needed,
    /// This word stands for an absent one.
    Usual(&'static str),
    /// It is needed unless one of these is there.
    Unless(&'static [&'static str]),
    /// It needs another part, and why.
    With(&'static str, &'static str),
    /// It excludes another part.
    Without(&'static str),
}

/// A line of the table.
pub const fn part(name: &'static str, path: &'static str, value: As, rule: Rule, text: &'static str) -> Part {
    Part { name, path, value, rule, text }
}

/// Parts with their values. Several values of one part are in the order of the people whom they concern.
pub type Values = Vec<(&'static Part, Value)>;

impl Kind {
    /// The change that these values make.
    ///
    /// # Errors
    /// What contradicts itself in a way that no [`Rule`] tells: the name of the part, and why.
    pub fn change(&self, values: &Values) -> Result<Change, (&'static str, String)> {
        let count = |name: &str| values.iter().filter(|(part, _)| part.name == name).count();
        if self.name == "move" && ![0, count("id")].contains(&count("role")) {
            let text = "everybody who moves needs a role; give one --role for each --id";
            return Err(("role", tr(text).to_owned()));
        }
        if self.name == "marriage" && count("one") + count("other") + count("unregistered") != 2 {
            let text = "name two people: each has a record, or one has a name alone; see --unregistered";
            return Err(("unregistered", tr(text).to_owned()));
        }
        let mut change = json!({});
        for (place, (part, value)) in values.iter().enumerate() {
            let row = values[..place].iter().filter(|(other, _)| other.name == part.name).count();
            let path = match part.path {
                "source" => "event.source".to_owned(),
                // One of a couple alone is the first.
                "other" if count("one") == 0 => format!("{}.one", self.place),
                path => format!("{}.{}", self.place, path.replace("[]", &format!("[{row}]"))),
            };
            *FieldPath::new(&path).slot(&mut change) = value.clone();
        }
        json::read_value(&change).map_err(|error| ("", malformed(&error).to_string()))
    }
}

impl Part {
    /// Whether there is one for each of several people.
    pub fn is_repeated(&self) -> bool {
        self.path.contains("[]")
    }
}
