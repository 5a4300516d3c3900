//! What the options of all commands share: help headings, their order, and the names of values.

use clap::ValueEnum;

/// The help heading of the connection options, including those of the request context.
pub const CONNECTION: &str = "Connection";

/// The place of options that many commands share: behind a command's own.
pub const SHARED: usize = 900;

/// The word of a value on the command line.
pub fn value_name(value: &impl ValueEnum) -> String {
    value.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
}
