//! Converts a row to a person under a bound mapping.

use dancu_proto::registry::{Person, Rejection};
use dancu_ui::json;
use serde_json::Value;

use super::{Absent, ID_NUMBER, Mapping, TOKEN, before_closing, close_gaps, parts};
use crate::import::reading::cell::Cell;
use crate::import::values::words::examples;
use crate::m;
use crate::messages::with_message;

/// An error or a remark, and the entry of the mapping that it concerns.
pub struct Fault {
    /// The index of the entry, if there is a single one.
    pub entry: Option<usize>,
    /// Its `field` is the name of the entry's column.
    pub rejection: Rejection,
}

/// What the conversion of a row leaves out, and what it reports besides the person.
#[derive(Default)]
pub struct Trace<'m> {
    /// The index of the person who is read.
    pub person: usize,
    /// The indexes of the entries that are not read.
    pub excluded: Vec<usize>,
    /// The values that are not taken as written.
    pub remarks: Vec<Fault>,
    /// The target and the position of each cell that gave a value.
    pub sources: Vec<(&'m str, usize)>,
    pub token: Option<String>,
}

/// An entry of a mapping, as a caller needs it to describe a cell.
#[derive(Clone, Copy)]
pub struct EntryRef<'m> {
    pub column: &'m str,
    pub position: usize,
    pub target: &'m str,
    pub person: usize,
}

impl Mapping {
    /// The entries, by their indexes.
    pub fn entries(&self) -> impl Iterator<Item = EntryRef<'_>> {
        self.columns.iter().map(|it| EntryRef {
            column: &it.name,
            position: it.position,
            target: &it.target,
            person: it.person,
        })
    }

    /// Attributes the rejection of a field to the entry from which the field came.
    pub fn fault(&self, rejection: Rejection, absent: &Absent, person: usize) -> Fault {
        let field = before_closing(&rejection.field, absent);
        let entry = self.source(&field, person);
        let field = entry.map_or(field, |at| self.columns[at].name.clone());
        Fault { entry, rejection: Rejection { field, ..rejection } }
    }

    /// Converts a row to the person whom the trace selects.
    ///
    /// # Errors
    /// The first invalid cell.
    pub fn person<'m>(&'m self, row: &[Cell], trace: &mut Trace<'m>) -> Result<(Person, Absent), Box<Fault>> {
        let mut tree = Value::Object(serde_json::Map::new());
        let (mut shared, person) = (Vec::new(), trace.person);
        let fault = |at: usize, rejection| {
            Box::new(Fault {
                entry: Some(at),
                rejection: Rejection { field: self.columns[at].name.clone(), ..rejection },
            })
        };
        for (at, column) in self.columns.iter().enumerate() {
            let Some(cell) =
                row.get(column.position).filter(|_| column.person == person && !trace.excluded.contains(&at))
            else {
                continue;
            };
            let Some(value) = column.value(cell, self.legacy).map_err(|why| fault(at, why))? else {
                continue;
            };
            match column.field.as_str() {
                ID_NUMBER => {
                    shared.push((at, value));
                    continue;
                }
                TOKEN => trace.token = value.as_str().map(str::to_owned),
                _ => column.put(value, &mut tree).map_err(|why| fault(at, why))?,
            }
            trace.sources.push((&column.target, column.position));
        }
        // A constant is only added to an object with other values: an address with nothing but an edition is not an address.
        // A constant for a whole field describes only the first person.
        for (place, value) in &self.constants {
            if place.has_neighbour(&tree) && (person == 0 || place.text().contains('.')) {
                *place.slot(&mut tree) = value.clone();
            }
        }
        // These numbers extend lists, so they come after the items that have fixed positions.
        for (at, numbers) in &shared {
            for number in numbers.as_array().into_iter().flatten().filter_map(Value::as_str) {
                let target = parts::put_id_number(&mut tree, number).map_err(|why| fault(*at, why))?;
                trace.sources.push((target, self.columns[*at].position));
            }
        }
        let mut remarks = Vec::new();
        parts::settle(&mut tree, self.lost_zeros, &mut remarks)
            .map_err(|why| self.fault(why, &Absent::new(), person))?;
        trace.remarks.extend(remarks.into_iter().map(|remark| self.fault(remark, &Absent::new(), person)));
        let absent = close_gaps(&mut tree);
        match json::read_value(&tree) {
            Ok(person) => Ok((person, absent)),
            Err(mut rejection) => {
                // Fields with examples are enums, and a cell is always a string, so the only possible error is an unknown word.
                let examples = examples(&rejection.field);
                if !examples.is_empty() {
                    rejection = with_message(rejection, m::ValueUnknownWord { examples });
                }
                Err(self.fault(rejection, &absent, person).into())
            }
        }
    }
}
