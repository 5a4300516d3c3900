//! The page of a clerk: finds a person, shows the record and its history, and records life events.
//!
//! | file | |
//! |---|---|
//! | search.rs | finds people by a number or by name |
//! | record.rs | a person's record in words, what changed in it, and who lives with the person |
//! | desk.rs | the events that fit a person, as buttons |
//! | paper.rs | a page to print for the person, and who asked about them |
//! | event.rs | the form of a life event, the check of what was entered, and how it went |
//! | context.rs | officer, purpose and legal basis of the calls |
//! | field.rs | one field of a form |
//! | people.rs | names of people who are mentioned |
//!
//! Forms carry everything from page to page, so this process keeps nothing about citizens, and addresses and titles, which browsers
//! remember, have no personal data. The console's own entries begin with a dot, which no option does.

mod context;
mod desk;
mod event;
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

pub use self::context::{Context, Memory};
pub use self::people::called;
use crate::frame::Tab;
use crate::{Console, Role};

/// Its place in the menu.
pub const TAB: Tab = Tab { path: "/register", name: "Register", reader: Role::Agency };

/// A person's record.
const PERSON: &str = "/register/person";

/// What changed in it.
const HISTORY: &str = "/register/history";

/// Who belongs to the household.
const HOUSEHOLD: &str = "/register/household";

/// The record as a page to print.
const PAPER: &str = "/register/paper";

/// Who asked about the person.
const ASKED: &str = "/register/asked";

pub fn routes() -> Router<Arc<Console>> {
    // The link to the other language leads here without a form.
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
