//! The clerk's pages: find a person, show the record and its history, and record life events.
//!
//! | file | purpose |
//! |---|---|
//! | search.rs | finds people by identification number or by name |
//! | record.rs | a person's record, its history, and the household |
//! | event_buttons.rs | buttons for the events that can apply to a person |
//! | paper.rs | printouts to hand to a citizen: their record, and the list of who accessed it |
//! | event.rs | the form for a life event, its confirmation page and its result |
//! | context.rs | who makes the calls and why: the officer, the purpose and the legal basis |
//! | field.rs | one form field |
//! | people.rs | looks up the names of people whom a page mentions |
//!
//! Forms carry all state from page to page. As a result, the console stores nothing about citizens. Personal data never appears
//! in URLs or page titles, because browsers keep those in their history.
//!
//! The fields of an event's form are named after the options of `dancu event`. The names of the console's own fields start with a
//! dot, so that the two cannot collide.

mod context;
mod event;
mod event_buttons;
mod field;
mod paper;
mod people;
mod record;
mod search;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use axum::Router;
use axum::response::Redirect;
use axum::routing::get;

pub use self::context::{Context, LastOfficer};
pub use self::people::display_name;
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

/// The printable record.
const PAPER: &str = "/register/paper";

/// The accesses to a person's data.
const ASKED: &str = "/register/asked";

pub fn routes() -> Router<Arc<Console>> {
    // The link that switches the language requests these paths with GET, without a form.
    let start = || async { Redirect::to(TAB.path) };
    Router::new()
        .route(TAB.path, get(search::show).post(search::find))
        .route(PERSON, get(start).post(record::show))
        .route(HISTORY, get(start).post(record::show_changes))
        .route(HOUSEHOLD, get(start).post(record::show_household))
        .route(PAPER, get(start).post(paper::print))
        .route(ASKED, get(start).post(paper::asked))
        .route("/register/event/{kind}", get(event::empty).post(event::answer))
}
