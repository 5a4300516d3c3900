//! The clerk's pages: find a person, show the record and its history, record life events, and print extracts.
//!
//! | file | purpose |
//! |---|---|
//! | search.rs | finds people by identification number, by the QR code of a card, or by name |
//! | header.rs | the search box and the link to a new event on every page |
//! | record.rs | a person's record, its history, and the household |
//! | documents.rs | a person's documents, and whether a scanned card is in force |
//! | asked.rs | the list of who accessed a person's data |
//! | event/ | the form for a life event, its confirmation page and its result |
//! | extract/ | extracts to hand over, and the check of another office's extract |
//! | desk/ | the queues of change requests, and the page of each |
//! | changes.rs | what a write would change |
//! | context.rs | who makes the calls and why: the officer, the purpose and the legal basis |
//! | field.rs | one form field, and the error summary |
//! | people.rs | looks up the people whom a page mentions, and shows their standing |
//! | permitted.rs | reads the fields that the agency may read, and names the others |
//! | relatives.rs | finds the records of relatives who are only stated with a number |
//!
//! Personal data never appears in URLs or page titles, because browsers keep those in their history. Each page is requested with a
//! form, which [`visits`] keeps in memory.
//!
//! The fields of an event's form are named after the options of `dancu event`. The names of the console's own fields start with a
//! dot, so that the two cannot collide.

mod asked;
mod changes;
mod context;
pub mod desk;
mod documents;
mod event;
mod extract;
mod field;
mod header;
mod people;
mod permitted;
mod record;
mod relatives;
mod search;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::routing::{get, post};

pub use self::context::{Context, User};
pub use self::header::shortcuts;
pub use self::people::display_name;
use super::visits::{self, MAX_FORM_BYTES};
use crate::frame::Tab;
use crate::{Console, Role, m};

/// This page's menu entry.
pub const TAB: Tab = Tab { path: "/register", name: m::TAB_REGISTER, reader: Role::Agency };

/// A person's record.
const PERSON: &str = "/register/person";

/// The history of a record.
const HISTORY: &str = "/register/history";

/// The members of a person's household.
const HOUSEHOLD: &str = "/register/household";

/// The form that requests an extract.
const EXTRACT: &str = "/register/extract";

/// An extract.
const PAPER: &str = "/register/paper";

/// The check of an extract.
const CHECK: &str = "/register/check";

/// The accesses to a person's data.
const ASKED: &str = "/register/asked";

/// The results that a visit keeps, because a reload must not repeat their calls.
#[derive(Clone, Default)]
pub struct Results {
    /// The progress of an event.
    event: event::Step,
    /// The check of a scanned card. A failed check counts against the agency's guess budget.
    card: Option<documents::CardCheck>,
    /// An extract. Another read would produce another receipt and reference.
    extract: Option<Arc<extract::Extract>>,
    /// The step of a change request that led to the page.
    step: desk::Outcome,
}

pub fn routes() -> Router<Arc<Console>> {
    Router::new()
        .route(TAB.path, get(search::show).post(visits::open))
        .route(header::FIND, post(header::find))
        .route(header::EVENTS, get(header::events))
        .route(PERSON, get(record::show).post(visits::open))
        .route(HISTORY, get(record::show_changes).post(visits::open))
        .route(HOUSEHOLD, get(record::show_household).post(visits::open))
        .route(ASKED, get(asked::show).post(visits::open))
        .route(EXTRACT, get(extract::show_form).post(visits::open))
        .route(PAPER, get(extract::show).post(visits::open))
        .route(CHECK, get(extract::check::show).post(visits::open))
        .route("/register/paper/receipt/{number}", get(extract::download))
        .route("/register/event/{kind}", get(event::show_form).post(event::submit))
        .route("/register/event/{kind}/check", get(event::show_review))
        .route("/register/event/{kind}/result", get(event::show_result))
        .layer(DefaultBodyLimit::max(MAX_FORM_BYTES))
}
