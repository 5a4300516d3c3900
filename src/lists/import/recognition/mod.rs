//! Recognizes a form without a mapping: what each column holds, whose data it is, and which rows are people.
//!
//! A header is translated word by word, so its wording may vary freely. The values of the column must support a header that is
//! vague or has unknown words. A row holds one or more people, and every column ends up with a person and a field, or with the
//! reason why it has none. What neither the headers nor the values decide is a *doubt*, which only the user can resolve.
//!
//! | module | purpose |
//! |---|---|
//! | `vocabulary` | lists the words of headers |
//! | `meaning` | derives the kind and the owner of a column from its header |
//! | `shapes` | recognizes values |
//! | `field` | names the fields that a column can have |
//! | `people` | divides the columns among the people of a row |
//! | `fields`, `addresses` | assign the columns of one person to fields |
//! | `corrections` | applies the user's answers |
//! | `doubts` | finds the columns that need an answer |
//! | `signs` | notes the single values that raise a doubt |
//! | `deaths` | finds the columns that speak of a death which is not read |
//! | `draft` | writes the result as a mapping |
//! | `form` | tells the rows of people from the rows of the form |
//! | `evidence` | looks for people in text that is passed over |
//! | `strays` | finds the people of a sheet who are not among the rows of its table |

mod addresses;
pub mod corrections;
pub mod deaths;
mod doubts;
pub mod draft;
pub mod evidence;
mod field;
mod fields;
pub mod form;
pub mod meaning;
mod people;
pub mod shapes;
pub mod signs;
pub mod strays;
pub mod vocabulary;

use dancu_ui::language::Text;

pub use self::corrections::Corrections;
use self::field::{Entry, Field};
use self::meaning::{Meaning, Owner};
pub use self::people::exclude_each_other;
use self::vocabulary::{Class, Kind};
use super::open::Purpose;
use super::reading::header::Title;
use super::reading::survey::{self, Slot};
use crate::m;

/// A column whose meaning is being decided.
pub struct Column<'a> {
    /// Its name in a mapping.
    name: String,
    /// Its index among the columns.
    index: usize,
    title: Title,
    meaning: Meaning,
    /// Whom its header mentions. Once the column has a person, its meaning no longer says so.
    stated: Class,
    values: &'a survey::Column,
    /// The index of its person.
    person: usize,
    /// Whether only the values suggest the kind.
    is_guessed: bool,
    /// Whether the user has decided about it.
    is_answered: bool,
    /// Its entries in the mapping, or why it has none; `None` while this is undecided.
    choice: Option<Result<Vec<Entry>, Text>>,
    /// Why the user must decide about it.
    pub doubt: Option<Text>,
}

impl Column<'_> {
    fn is_open(&self) -> bool {
        self.choice.is_none()
    }

    fn take(&mut self, field: Field) {
        self.choice = Some(Ok(vec![Entry::of(field)]));
    }

    fn leave(&mut self, why: Text) {
        self.choice = Some(Err(why));
    }

    fn entries(&self) -> &[Entry] {
        match &self.choice {
            Some(Ok(entries)) => entries,
            _ => &[],
        }
    }

    fn fields(&self) -> impl Iterator<Item = Field> {
        self.entries().iter().map(|entry| entry.field)
    }

    fn has(&self, field: Field) -> bool {
        self.fields().any(|own| own == field)
    }

    /// Whether it has this field, or a part of it.
    fn holds(&self, whole: Field) -> bool {
        self.fields().any(|own| own.whole() == whole)
    }

    /// Why the column has no field.
    pub fn why(&self) -> Option<Text> {
        match (&self.choice, self.meaning.kind) {
            (Some(choice), _) => choice.as_ref().err().copied(),
            (None, _) if self.title.parts.is_empty() => Some(m::LAYOUT_COLUMN_UNTITLED),
            (None, None) if self.values.mostly(shapes::is_figure) => Some(m::LAYOUT_COLUMN_FIGURES),
            (None, None | Some(Kind::DatePart)) => Some(m::LAYOUT_COLUMN_UNKNOWN),
            (None, Some(Kind::Birth)) if !self.values.mostly(|text| shapes::year(text).is_some()) => {
                Some(m::LAYOUT_COLUMN_VALUES_DO_NOT_FIT)
            }
            (None, Some(_)) => Some(m::LAYOUT_COLUMN_DUPLICATE),
        }
    }
}

/// The positions of the undecided columns of these kinds.
fn open(columns: &[Column<'_>], is_wanted: impl Fn(Kind) -> bool) -> Vec<usize> {
    let is_open = |at: &usize| columns[*at].is_open() && columns[*at].meaning.kind.is_some_and(&is_wanted);
    (0..columns.len()).filter(is_open).collect()
}

/// Decides the meaning of each column of a table.
pub fn infer<'a>(slots: Vec<Slot<'a>>, purpose: Purpose, corrections: &Corrections) -> Vec<Column<'a>> {
    let sampled = slots.partition_point(|slot| slot.position < survey::SAMPLED_COLUMNS);
    let column = |(index, Slot { name, title, values, .. }): (usize, Slot<'a>)| {
        let mut meaning = Meaning::new(&title.parts);
        meaning.kind = meaning.kind.filter(|kind| *kind != Kind::Token || purpose == Purpose::Check);
        let choice = (title.is_result() && !meaning.is(Kind::Token)).then_some(Err(m::LAYOUT_COLUMN_RESULT));
        meaning.kind = meaning.kind.filter(|_| choice.is_none());
        let stated = meaning.owner.class;
        Column {
            name,
            index,
            title,
            meaning,
            stated,
            values,
            person: 0,
            is_guessed: false,
            is_answered: false,
            choice,
            doubt: None,
        }
    };
    let mut columns: Vec<Column<'a>> = slots.into_iter().enumerate().map(column).collect();
    let judged = &mut columns[..sampled];
    by_values(judged, purpose);
    set_aside(judged);
    let mut people = people::group(judged);
    for column in judged.iter_mut().filter(|column| !column.title.is_result()) {
        // A mapping that ignored an empty column of deaths would import the dead of a later file as alive.
        if column.values.filled == 0 && !column.meaning.is(Kind::Death) {
            column.leave(m::LAYOUT_COLUMN_EMPTY);
        } else if people[column.person].is(&column.meaning.owner) {
            column.meaning.owner = Owner::default();
        }
    }
    judged.sort_by_key(|column| column.person);
    for own in judged.chunk_by_mut(|one, other| one.person == other.person) {
        fields::name(own);
        fields::birth_date(own);
        fields::id_numbers(own);
        fields::gender(own);
        fields::plain(own);
        addresses::assign(own, purpose);
    }
    judged.sort_by_key(|column| column.index);
    people::order(judged, &mut people);
    corrections::apply(&mut columns, &mut people, corrections);
    people::settle(&mut columns, &people, purpose);
    doubts::raise(&mut columns, sampled, purpose);
    columns
}

/// Gives a kind to the columns whose values leave little doubt.
fn by_values(columns: &mut [Column<'_>], purpose: Purpose) {
    for at in 0..columns.len() {
        let Column { title, meaning, values, stated, .. } = &columns[at];
        if !columns[at].is_open() {
            continue;
        }
        let is_foreign = meaning.is_vetoed || *stated == Class::Organization;
        // A driving license has 12 digits too, and a personal id is read as such under the other headers.
        let is_read_as_number =
            meaning.kind.is_some_and(|kind| kind.is_number() && kind != Kind::HealthInsurance)
                && !matches!(stated, Class::Unknown | Class::Organization);
        let has_ids = values.ids > 0
            && values.mostly(if is_foreign { shapes::is_certain_id } else { shapes::is_id_number });
        if has_ids && !is_read_as_number && (meaning.kind.is_none() || purpose == Purpose::Check) {
            let owner = if *stated == Class::Organization { Owner::default() } else { meaning.owner.clone() };
            columns[at].is_guessed = !meaning.kind.is_some_and(Kind::is_id);
            (columns[at].stated, columns[at].meaning) =
                (owner.class, Meaning { kind: Some(Kind::Id), owner, ..Meaning::default() });
            continue;
        }
        if meaning.kind.is_some() || is_foreign {
            continue;
        }
        let left = at.checked_sub(1).map(|left| &columns[left]).filter(|left| left.meaning.is_name());
        let is_untitled = title.parts.is_empty();
        // The files that wards export have no header above the ethnicity.
        let is_ethnicity =
            is_untitled && values.samples().next().is_some() && values.samples().all(shapes::is_ethnicity);
        let is_given = |text: &str| shapes::is_words(text) && !text.contains(' ') && text.chars().count() > 1;
        let continued = left.filter(|left| {
            let is_gender = values.samples().all(shapes::is_gender) && values.filled > 1;
            let is_own = left.meaning.owner.class < Class::Head || !is_ethnicity;
            is_untitled
                && is_own
                && !is_gender
                && values.filled * 2 > left.values.filled
                && values.mostly(is_given)
        });
        // "Cao Đẳng" and "Hà Đông" begin with family names, so two words need the header or the next column on their side.
        let is_keyed =
            columns.get(at + 1).is_some_and(|next| next.values.ids > 0 || next.meaning.is(Kind::Birth));
        let min_words = if is_keyed || !matches!(stated, Class::Unstated | Class::Unknown) { 2 } else { 3 };
        if let Some(owner) = continued.map(|left| left.meaning.owner.clone()) {
            columns[at].meaning = Meaning { kind: Some(Kind::Given), owner, ..Meaning::default() };
        } else if is_ethnicity {
            columns[at].meaning.kind = Some(Kind::Ethnicity);
        } else if values.mostly(|text| shapes::is_name(text) && text.split(' ').count() >= min_words) {
            // Two such columns are two people, even if neither has a header.
            if *stated == Class::Unstated {
                columns[at].meaning.owner = Owner { class: Class::Unknown, name: at.to_string() };
            }
            (columns[at].meaning.kind, columns[at].is_guessed) = (Some(Kind::FullName), true);
        }
    }
}

/// Sets aside the columns of organizations, and the former values of which the table also has the current ones.
fn set_aside(columns: &mut [Column<'_>]) {
    let content = |it: &Column<'_>| {
        (it.meaning.kind, it.meaning.place.unwrap_or(addresses::USUAL), it.meaning.owner.clone())
    };
    for at in open(columns, |_| true) {
        let column = &columns[at];
        let is_current = |other: &Column<'_>| {
            !other.meaning.is_former && other.values.filled > 0 && content(other) == content(column)
        };
        if column.stated == Class::Organization {
            columns[at].leave(m::LAYOUT_COLUMN_ORGANIZATION);
        } else if column.meaning.is_former
            && !column.meaning.kind.is_some_and(Kind::is_number)
            && columns.iter().any(is_current)
        {
            let is_replaced =
                |it: &Column<'_>| is_current(it) && column.values.rows.are_among(&it.values.rows);
            columns[at].doubt = (!columns.iter().any(is_replaced)).then_some(m::DOUBT_FORMER);
            columns[at].leave(m::LAYOUT_COLUMN_FORMER);
        }
    }
}

/// Whether these columns describe people, and not the entries of a catalog or the parts of a report.
pub fn hold_people(columns: &[Column<'_>]) -> bool {
    let has = |whole| columns.iter().any(|it| it.holds(whole));
    columns.iter().any(|column| {
        column.fields().any(|field| match field {
            Field::Token => true,
            _ if field.is_id() => column.values.samples().any(shapes::is_id_number),
            _ if field.whole() == Field::Name => {
                has(Field::BirthDate)
                    || has(Field::Gender)
                    || has(Field::PersonalId)
                    || column.values.mostly(shapes::is_full_name)
            }
            _ => field.is_document() && !column.meaning.is(Kind::TaxCode),
        })
    })
}
