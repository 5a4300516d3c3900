//! Helpers shared by the options of all commands: help headings, display order, and value names.

use clap::ValueEnum;

use crate::language::Text;
use crate::m;

/// The help heading of the connection options, including those of the request context.
pub const CONNECTION: Text = m::HELP_CONNECTION;

/// The display order of options that many commands share. It puts them after a command's own options.
pub const SHARED: usize = 900;

/// Returns the name of an enum value on the command line.
pub fn value_name(value: &impl ValueEnum) -> String {
    value.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
}
