//! Builds the console's form for each kind of event, in the user's language, and validates submitted forms.

use dancu_proto::registry::WriteKind;
use dancu_ui::language::{Message, Text, localize, tr};
use dancu_ui::words;
use serde_json::Value;

use super::change::Change;
use super::groups::layout;
use super::kind::{Kind, Part, Rule, Values};
use super::kinds::{KINDS, KindId};
use super::values::{COMMUNE, Input, PARTY, TYPED};
use crate::m;

/// A field of a form.
#[derive(Debug, Clone)]
pub struct Field {
    /// The name of the field, which is also the name of the command-line option.
    pub name: String,
    /// The translated label.
    pub label: String,
    /// A hint on how to fill in the field; may be empty.
    pub help: String,
    /// Whether the field is required regardless of the other fields.
    pub required: bool,
    /// Whether the field is repeated, once for each person.
    pub repeated: bool,
    /// The input type.
    pub input: Input,
}

/// A validation error in a submitted form, in the user's language.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mistake {
    /// The name of the invalid field; empty if the error concerns no single field.
    pub field: String,
    /// The zero-based index among fields with the same name.
    pub row: usize,
    /// The error message.
    pub text: String,
}

/// A valid value in a submitted form.
pub struct Stated<'a> {
    /// The field in which it was entered.
    pub field: &'a Field,
    /// The zero-based index among fields with the same name.
    pub row: usize,
    /// The parsed value.
    pub value: Value,
    /// For a person, the name and birth date that came with the number.
    pub party: Option<Value>,
    /// The field's path in the event.
    path: &'static str,
}

impl Stated<'_> {
    /// Formats the value in the user's language.
    pub fn text(&self) -> String {
        let date = self.value.as_str().filter(|_| self.field.input == Input::Date);
        if let Some(date) = date.and_then(|text| text.parse().ok()) {
            return words::date(date);
        }
        if let Some(party) = &self.party {
            let [name, number] = ["name", "personal_id"].map(|it| party[it].as_str().unwrap_or_default());
            return format!("{name} ({number})");
        }
        if let Some(commune) = self.value.get(COMMUNE) {
            return words::line("birth_registration_place", commune);
        }
        words::line(self.path.rsplit('.').next().unwrap_or_default(), &self.value)
    }
}

/// The form of one kind of event.
pub struct Form {
    /// The name of the kind on the command line.
    pub kind: String,
    /// The translated title.
    pub title: String,
    /// Its fields, in the order of the options.
    pub fields: Vec<Field>,
    of: &'static Kind,
}

/// A non-empty field: its definition, its index among fields with the same name, and its value.
type Entry<'a> = (&'static Part, usize, &'a str);

impl Form {
    /// The forms of all kinds.
    pub fn all() -> Vec<Self> {
        KINDS.iter().map(Self::new).collect()
    }

    /// The form of a kind.
    pub fn of(kind: &str) -> Option<Self> {
        KINDS.iter().find(|known| known.name == kind).map(Self::new)
    }

    fn new(of: &'static Kind) -> Self {
        let fields = of.parts.iter().map(|part| Field::new(part, admits_outsiders(of))).collect();
        Self { kind: of.name.to_owned(), title: tr(of.about).to_owned(), fields, of }
    }

    /// The definition from which the form was built.
    pub fn definition(&self) -> &'static Kind {
        self.of
    }

    pub fn id(&self) -> KindId {
        self.of.id
    }

    pub fn field(&self, name: &str) -> Option<&Field> {
        self.fields.iter().find(|field| field.name == name)
    }

    /// The fields in groups, each with its legend.
    pub fn groups(&self) -> Vec<(Text, Vec<&Field>)> {
        let fields = |names: &[&str]| names.iter().filter_map(|name| self.field(name)).collect();
        layout(self.id()).iter().map(|(legend, names)| (*legend, fields(names))).collect()
    }

    /// Parses the entries, in their order, and skips those that are empty or invalid.
    pub fn stated(&self, entries: &[(String, String)]) -> Vec<Stated<'_>> {
        let stated = |(part, row, text): Entry<'_>| {
            let mut value = (part.value.read)(text).ok()?;
            let [party, _] = [PARTY, TYPED].map(|name| value.as_object_mut()?.remove(name));
            Some(Stated { field: self.field(part.name)?, row, value, party, path: part.path })
        };
        self.filled(entries).into_iter().filter_map(stated).collect()
    }

    /// Like [`Form::field_at`], for the change that [`Form::read`] built from these entries. A change has no gaps: it omits empty
    /// rows, and a woman who is given without a man takes his place.
    pub fn field_in(&self, entries: &[(String, String)], path: &str) -> Option<(&Field, usize)> {
        let (field, index) = self.field_at(path)?;
        let given = self.filled(entries);
        let row = |name: &str, index: usize| {
            given.iter().filter(|(part, ..)| part.name == name).nth(index).map(|(_, row, _)| *row)
        };
        match field.name.as_str() {
            "one" if row("one", 0).is_none() => Some((self.field("other")?, 0)),
            "other" if row("one", 0).is_none() => Some((self.field("one")?, 0)),
            name => Some((field, row(name, index).unwrap_or(index))),
        }
    }

    /// Maps an API field path such as `move.movers[1].person` to the form field that supplies it, and to the index among fields
    /// with the same name.
    pub fn field_at(&self, path: &str) -> Option<(&Field, usize)> {
        let last = |path: &str| path.rsplit('.').next().map(str::to_owned);
        let field = |step: &str| {
            // In writes other than events, the field for the person is called `key`.
            let step = step.split('[').next().map(|step| if step == "key" { "person" } else { step })?;
            self.of.parts.iter().position(|part| last(part.path).as_deref() == Some(step))
        };
        let field = &self.fields[path.rsplit('.').find_map(field)?];
        let row = path.split_once('[').and_then(|(_, rest)| rest.split(']').next()?.parse().ok());
        Some((field, if field.repeated { row.unwrap_or(0) } else { 0 }))
    }

    /// Builds the change from the submitted pairs of field name and value. Unknown names are ignored.
    ///
    /// # Errors
    /// All errors that can be detected without contacting the registry.
    pub fn read(&self, entries: &[(String, String)]) -> Result<Change, Vec<Mistake>> {
        let given = self.filled(entries);
        let (mut values, mut mistakes) = (Values::new(), self.rows_without_person(&given));
        for (part, row, text) in &given {
            match (part.value.read)(text) {
                Ok(value) => values.push((*part, value)),
                Err(why) => mistakes
                    .push(Mistake { row: *row, ..Mistake::of(part.name, invalid_value_message(part, &why)) }),
            }
        }
        let missing = self.missing(&|name| values.iter().any(|(part, _)| part.name == name));
        let is_new = |other: &Mistake| mistakes.iter().all(|mistake| mistake.field != other.field);
        let missing: Vec<Mistake> = missing.into_iter().filter(is_new).collect();
        mistakes.extend(missing);
        if !mistakes.is_empty() {
            return Err(mistakes);
        }
        self.of
            .change(&values)
            .map_err(|conflict| vec![Mistake::of(conflict.part, for_forms(conflict.message))])
    }

    /// Returns the non-empty entries.
    fn filled<'a>(&self, entries: &'a [(String, String)]) -> Vec<Entry<'a>> {
        let entry = |(place, (name, value)): (usize, &'a (String, String))| {
            let row = entries[..place].iter().filter(|(other, _)| other == name).count();
            let part = self.of.parts.iter().find(|part| part.name == name)?;
            Some((part, row, value.trim())).filter(|(.., value)| !value.is_empty())
        };
        entries.iter().enumerate().filter_map(entry).collect()
    }

    /// Reports rows that have values but no person. Repeated fields are matched up by position, so every row must identify its
    /// person.
    fn rows_without_person(&self, given: &[Entry<'_>]) -> Vec<Mistake> {
        let Some(person) = self.fields.iter().find(|field| field.repeated && field.required) else {
            return Vec::new();
        };
        let has_person = |row| given.iter().any(|(part, of, _)| part.name == person.name && *of == row);
        let lost = given.iter().filter(|(part, row, _)| part.is_repeated() && !has_person(*row));
        lost.map(|(_, row, _)| Mistake { row: *row, ..Mistake::of(&person.name, tr(m::FORM_REQUIRED)) })
            .collect()
    }

    /// Checks the rules between fields, and reports those that are missing or mutually exclusive. `has` tells whether a field is
    /// set.
    fn missing(&self, has: &dyn Fn(&str) -> bool) -> Vec<Mistake> {
        let label =
            |name: &str| self.field(name).map(|field| format!("“{}”", field.label)).unwrap_or_default();
        let mistake = |part: &'static Part| match &part.rule {
            _ if !has(part.name) && part.is_required_in_form() => {
                Some(Mistake::of(part.name, tr(m::FORM_REQUIRED)))
            }
            Rule::Unless(others) if !has(part.name) && !others.iter().any(|other| has(other)) => {
                Some(Mistake::of(part.name, tr(m::FORM_COUPLE_REQUIRED)))
            }
            Rule::With(other, why) if has(part.name) && !has(other) => Some(Mistake::of(other, tr(*why))),
            Rule::Without(other) if has(part.name) && has(other) => {
                let text = localize(m::FormConflict { label: label(other) });
                Some(Mistake::of(part.name, text))
            }
            _ => None,
        };
        let any = self.of.any_of.first().filter(|_| !self.of.any_of.iter().any(|name| has(name)));
        let any = any.map(|first| {
            let labels: Vec<String> = self.of.any_of.iter().map(|name| label(name)).collect();
            Mistake::of(first, localize(m::FormAnyRequired { labels: labels.join(", ") }))
        });
        self.of.parts.iter().filter_map(mistake).chain(any).collect()
    }
}

impl Mistake {
    /// An error in the first field with this name.
    pub fn of(field: &str, text: impl Into<String>) -> Self {
        Self { field: field.to_owned(), row: 0, text: text.into() }
    }
}

impl Part {
    /// Whether the form always requires this part. That includes the date: unlike on the command line, it must not default to
    /// today when a clerk forgets it.
    fn is_required_in_form(&self) -> bool {
        matches!(self.rule, Rule::Needed) || self.name == "on"
    }
}

/// Whether a commune can name a person from elsewhere in a form, by adding the name and the birth date to the number.
fn admits_outsiders(kind: &Kind) -> bool {
    let people = kind.parts.iter().filter(|part| part.value.input == Input::Person).count();
    kind.events().iter().any(|event| (event.is_joint && people > 1) || event.write == WriteKind::Move)
}

impl Field {
    fn new(part: &Part, admits_outsiders: bool) -> Self {
        let (label, help) = (localize(part.label), part.hint.map(localize).unwrap_or_default());
        let words: Vec<String> = (part.value.words)().iter().map(|word| word.get_name().to_owned()).collect();
        let usual = if let Rule::Usual(word) = part.rule { word } else { "" };
        let (help, input) = match &part.value.input {
            // The choices are visible in the form, so no help text is needed.
            _ if !words.is_empty() => {
                let others = words.into_iter().filter(|word| word != usual);
                let all = std::iter::once(usual.to_owned()).chain(others);
                (String::new(), Input::Choice(all.collect()))
            }
            Input::Person if admits_outsiders => (tr(m::FORM_PARTY_HINT).to_owned(), Input::Person),
            Input::Person => (tr(m::FORM_PERSON_HINT).to_owned(), Input::Person),
            input => (help, input.clone()),
        };
        let (name, repeated) = (part.name.to_owned(), part.is_repeated());
        Self { name, label, help, required: part.is_required_in_form(), repeated, input }
    }
}

/// Returns the error message for an invalid value. `why` is the parser's message.
fn invalid_value_message(part: &Part, why: &Message) -> String {
    let text = match part.value.input {
        Input::Date => m::FORM_INVALID_DATE,
        Input::Person if *why != m::VALUE_INVALID_PARTY.into() => m::FORM_INVALID_PERSON,
        _ if !(part.value.words)().is_empty() => m::FORM_INVALID_CHOICE,
        _ => return for_forms(why),
    };
    tr(text).to_owned()
}

/// Renders a message in the user's language, without the clauses that apply only to the command line. Those follow a semicolon,
/// and contain an option or text in backticks.
pub fn for_forms(message: impl Into<Message>) -> String {
    let text = localize(message);
    let parts = text.split("; ").filter(|part| !part.contains("--") && !part.contains('`'));
    parts.collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::event::Event as Life;

    use super::*;

    #[test]
    fn every_event_has_a_form() {
        use dancu_ui::json::Fields as _;

        let events = dancu_proto::registry::Event::MESSAGE.fields.iter().map(|field| field.name);
        for event in events.filter(|name| !["source", "parties", "corrects"].contains(name)) {
            assert!(KINDS.iter().any(|kind| kind.place == format!("event.{event}")), "{event}");
        }
    }

    #[test]
    fn joint_acts_and_moves_admit_outsiders() {
        let names: Vec<_> =
            KINDS.iter().filter(|kind| admits_outsiders(kind)).map(|kind| kind.name).collect();
        assert_eq!(
            names.join(" "),
            "birth marriage divorce adoption move recognize annul-marriage annul-divorce annul-parent"
        );
    }

    fn entries(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
        pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    fn event(kind: &str, pairs: &[(&str, &str)]) -> Life {
        match Form::of(kind).unwrap().read(&entries(pairs)).unwrap() {
            Change::Event(event) => event.event.unwrap(),
            _ => panic!("{kind} is not an event"),
        }
    }

    #[test]
    fn rejection_is_located_where_the_value_was_entered() {
        let (wife, couple) = ([("one", ""), ("other", "uid=2")], [("one", "uid=1"), ("other", "uid=2")]);
        let gap = [("id", "uid=1"), ("id", ""), ("id", "uid=3")];
        for (kind, given, path, expected) in [
            ("divorce", &wife[..], "divorce.one", ("other", 0)),
            ("divorce", &wife[..], "divorce.other", ("one", 0)),
            ("marriage", &wife[..], "marriage.one", ("other", 0)),
            ("annul-marriage", &couple[..], "annul_marriage.one", ("one", 0)),
            ("move", &gap[..], "move.movers[1].person", ("id", 2)),
        ] {
            let form = Form::of(kind).unwrap();
            let (field, row) = form.field_in(&entries(given), path).unwrap();
            assert_eq!((field.name.as_str(), row), expected, "{path}");
        }
    }

    #[test]
    fn birth_can_state_any_nationality() {
        for (typed, code) in [
            ("Việt Nam", "VN"),
            ("FR", "FR"),
            ("stateless", "XXA"),
            ("không quốc tịch", "XXA"),
            ("undetermined", "XXX"),
            ("chưa xác định", "XXX"),
        ] {
            let given = [("name", "An"), ("born", "2026"), ("gender", "male"), ("nationality", typed)];
            let Life::Birth(birth) = event("birth", &given) else { panic!("not a birth") };
            assert_eq!(birth.child.unwrap().nationalities, [code], "{typed}");
        }
    }

    #[test]
    fn permanent_move_takes_an_effective_date() {
        let given = [("id", "uid=1"), ("to", "00070@v34"), ("kind", "permanent"), ("since", "15/11/2025")];
        let write = Form::of("move").unwrap().read(&entries(&given)).unwrap().write();
        assert!(dancu_domain::validate::write(&write).is_ok());
        let Life::Move(moved) = event("move", &given) else { panic!("not a move") };
        assert_eq!(moved.since.unwrap().to_string(), "2025-11-15");
    }

    #[test]
    fn scanned_card_identifies_a_person() {
        let card = "001190000001||Nguyễn Thị Thúy|17051990|Nữ|Hoàn Kiếm, Hà Nội|01082024";
        let death = |id: &str| event("death", &[("id", id), ("on", "2026")]);
        assert_eq!(death(card), death("001190000001"));
    }
}
