//! Lists of people in workbooks, CSV and JSON: reads them, maps their columns to fields, imports them or checks them against the
//! register, and writes the results back.
//!
//! This crate reaches a cluster only through the client. It must not know a node's internals or the console.

pub mod check;
pub mod import;
