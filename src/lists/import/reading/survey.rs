//! Computes statistics of each column over all rows. They reveal problems that a single cell cannot show: that leading zeros are
//! missing, that the text is in a legacy encoding, or that dates have the month first.

use dancu_proto::registry::PartialDate as Date;
use dancu_ui::Failure;

use super::super::legacy::Evidence;
use super::super::values::dates::{self, Order};
use super::super::values::text;
use super::cell::Cell;
use super::table::Table;

/// The columns of a table, in the order of its header.
pub struct Survey {
    pub columns: Vec<Column>,
}

/// One column.
#[derive(Clone, Default)]
pub struct Column {
    /// The number of non-empty cells.
    pub filled: u64,
    /// Evidence for the encoding of its text.
    pub text: Evidence,
    /// The number of dates that must have the day first, and of those that must have the month first.
    pub orders: [u64; 2],
    /// The number of all-digit cells by their length, up to 15 digits.
    pub digits: [u64; 16],
    /// How many of these begin with 0.
    pub with_zero: u64,
    /// The number of dates in which day and month could be in either order.
    pub open: u64,
    /// The number of machine-formatted dates whose day is at most 12, and of those whose day is greater.
    pub stored: [u64; 2],
}

impl Survey {
    /// Reads a table to its end.
    ///
    /// # Errors
    /// When it cannot be read.
    pub fn of(table: &mut Table, columns: usize) -> Result<Self, Failure> {
        let mut survey = Self { columns: vec![Column::default(); columns] };
        while let Some((_, row)) = table.next()? {
            for (column, cell) in survey.columns.iter_mut().zip(row.iter().flatten()) {
                column.add(cell);
            }
        }
        Ok(survey)
    }
}

impl Column {
    fn add(&mut self, cell: &Cell) {
        let cell = match cell {
            Cell::Text(text) => text::bare(text),
            Cell::Day(Date { day, .. }) => {
                self.stored[usize::from(*day > 12)] += 1;
                self.filled += 1;
                return;
            }
            Cell::Refused(..) => {
                self.filled += 1;
                return;
            }
        };
        if cell.is_empty() {
            return;
        }
        self.filled += 1;
        self.text.add(cell);
        if !cell.starts_with(|c: char| c.is_ascii_digit()) {
            return;
        }
        let cell = cell.strip_suffix(".0").unwrap_or(cell);
        if cell.bytes().all(|byte| byte.is_ascii_digit()) {
            self.digits[cell.len().min(15)] += 1;
            self.with_zero += u64::from(cell.starts_with('0'));
        } else if let Some(day) = dates::day_of_iso_date(cell) {
            self.stored[usize::from(day > 12)] += 1;
        } else {
            match dates::order(cell) {
                Some(Order::DayFirst) => self.orders[0] += 1,
                Some(Order::MonthFirst) => self.orders[1] += 1,
                None => self.open += u64::from(dates::has_ambiguous_order(cell)),
            }
        }
    }

    /// The order of day and month, if some dates allow only one and none contradicts it.
    pub fn order(&self) -> Option<Order> {
        match self.orders.map(|dates| dates > 0) {
            [false, true] => Some(Order::MonthFirst),
            [true, false] => Some(Order::DayFirst),
            _ => None,
        }
    }

    /// Whether a spreadsheet probably swapped day and month. With a month-first locale, it stores 05/03/1990 as a date in May and
    /// leaves 17/05/1990 as text. All stored dates then have a day of at most 12, and all others a greater one.
    pub fn has_exchanged_days(&self) -> bool {
        let left_as_text: u64 = self.orders.iter().sum();
        self.may_be_exchanged() && left_as_text > 0 && self.open * 4 <= left_as_text
    }

    /// Whether the stored dates are consistent with day and month having been swapped.
    pub fn may_be_exchanged(&self) -> bool {
        self.stored[0] > 0 && self.stored[1] == 0
    }

    /// The number of cells with a year or a date.
    pub fn dates(&self) -> u64 {
        self.digits[4] + self.open + self.orders.iter().chain(&self.stored).sum::<u64>()
    }

    /// Whether numbers of this length may have lost leading zeros: some are shorter, by at most `zeros` digits.
    pub fn lost_zeros(&self, length: usize, zeros: usize) -> bool {
        self.digits[length.saturating_sub(zeros)..length].iter().any(|count| *count > 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn column(cells: &[&str], days: &[u32]) -> Column {
        let mut column = Column::default();
        cells.iter().for_each(|text| column.add(&Cell::Text((*text).to_owned())));
        days.iter().for_each(|&day| column.add(&Cell::Day(Date { year: 1990, month: 3, day })));
        column
    }

    #[test]
    fn exchanged_days_are_detected_from_the_whole_column() {
        for (cells, days, expected) in [
            (&["17/05/1990", "25/12/1990"][..], &[5, 12, 1][..], true),
            // The same in a CSV file, and for a list with the month first.
            (&["17/05/1990", "1990-03-05", "1990-01-02 00:00:00"], &[], true),
            (&["05/17/1990"], &[5], true),
            (&["17/05/1990"], &[5, 17], false),
            // A string that a spreadsheet would have swapped, but did not.
            (&["17/05/1990", "03/05/1990"], &[5], false),
            (&["1990", "05/1990"], &[5, 6], false),
            (&["17/05/1990", "03/05/1990"], &[], false),
        ] {
            assert_eq!(column(cells, days).has_exchanged_days(), expected, "{cells:?} {days:?}");
        }
    }
}
