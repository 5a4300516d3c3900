//! Localizable messages: an id and arguments, rendered from a [Fluent](https://projectfluent.org) catalog in the reader's language.
//!
//! Each crate that produces messages has its own catalog in `locales/`, from which `dancu-catalog` generates typed items. The catalog
//! of this crate, [`api`], has the messages that cross the API. Nodes send their ids and arguments with the English text, so that a
//! client can render them in another language. The ids and argument names in it are released; the wording is not.
//!
//! ```text
//! api::AtMostItems { max: 8 }.into()  ->  Message  ->  render(Language::Vi)   "nhiều nhất 8 mục"
//!                                                  ->  id(), arguments()      to ErrorInfo or a Rejection
//!                                                  ->  released()             the wording that earlier versions stored
//! ```
//!
//! Catalogs can use one function. `LOOKUP($names)` replaces each of the comma-separated names, such as fields and enum values, with
//! the message `word-NAME` of the API catalog if there is one. The options `prefix` and `separator` replace `"word-"` and `", "`.
//!
//! This crate must not know the protocol or the current language: callers pass the language in.

// The generated code refers to this crate by name.
extern crate self as dancu_messages;

mod bundle;
mod catalog;
mod message;
mod released;
#[cfg(test)]
mod tests;

pub use self::catalog::{Catalog, Text};
pub use self::message::{Argument, Message};

/// The messages that cross the API: rejections, errors and notes, and the names of fields and enum values.
pub mod api {
    include!(concat!(env!("OUT_DIR"), "/messages.rs"));
}

/// A language that the catalogs have.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Language {
    /// English.
    #[default]
    En,
    /// Vietnamese.
    Vi,
}
