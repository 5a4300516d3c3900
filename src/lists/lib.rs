//! Handles lists of people in Excel workbooks, CSV files and JSON files. This crate reads a list and maps its columns to the
//! fields of a person. It then either imports the people ([`import`]) or compares them with the registry ([`check`]), and writes
//! the results to files.
//!
//! It reaches a cluster only through the client library, and must not depend on a node's internals or on the console.

pub mod check;
pub mod import;
mod messages;

/// The messages of this crate, generated from `locales/`.
mod m {
    include!(concat!(env!("OUT_DIR"), "/messages.rs"));
}
