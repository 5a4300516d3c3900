//! Lists of people in workbooks, CSV and JSON. This crate reads them, maps their columns to fields, imports them ([`import`]) or
//! compares them with the registry ([`check`]), and writes the results back.
//!
//! It reaches a cluster only through the client, and must not depend on a node's internals or on the console.

pub mod check;
pub mod import;
mod messages;

/// The messages of this crate, generated from `locales/`.
mod m {
    include!(concat!(env!("OUT_DIR"), "/messages.rs"));
}
