//! Builds the console's form for each kind of event, in the user's language, and validates submitted forms.

use dancu_ui::language::{Message, localize, tr};

use super::change::Change;
use super::kind::{Kind, Part, Rule, Values};
use super::kinds::KINDS;
use super::values::Input;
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
        let fields = of.parts.iter().map(Field::new).collect();
        Self { kind: of.name.to_owned(), title: tr(of.about).to_owned(), fields, of }
    }

    pub fn field(&self, name: &str) -> Option<&Field> {
        self.fields.iter().find(|field| field.name == name)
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
    fn of(field: &str, text: impl Into<String>) -> Self {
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

impl Field {
    fn new(part: &Part) -> Self {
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
        Input::Person => m::FORM_INVALID_PERSON,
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
