//! Localizable messages. Each has an id and arguments, and is rendered in the reader's language from a
//! [Fluent](https://projectfluent.org) catalog.
//!
//! Each crate that produces messages has its own catalog in `locales/`. At build time, `dancu-catalog` generates a Rust constant
//! or struct for each message. This crate's catalog, [`api`], has the messages that nodes send to clients. A node sends a
//! message's id and arguments along with the English text, so that the client can render the message in another language. The ids
//! and argument names are therefore part of the API and must stay stable, but the wording may change.
//!
//! A generated value such as `api::AtMostItems { max: 8 }` converts into a `Message`, which has these methods:
//!
//! * `render(Language::Vi)` returns the text in that language, here "nhiều nhất 8 mục".
//! * `id()` and `arguments()` return the values to send to a client, in a gRPC `ErrorInfo` or a `Rejection`.
//! * `released()` returns the message's original English wording, which earlier releases of dancu stored with rejections.
//!
//! Messages can call one custom Fluent function. `LOOKUP($names)` translates a comma-separated list of names, such as fields or
//! enum values. It replaces each name with the message `word-NAME` of the API catalog, if that message exists. The option
//! `prefix` replaces the default prefix `word-`. The option `separator` sets the text between the results, by default `", "`.
//!
//! This crate must not depend on the gRPC protocol or on a global language setting. Callers pass the language as an argument.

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

/// The digest of this crate's source files, which is part of the rules digest of `dancu-store`.
#[doc(hidden)]
pub const SOURCE_DIGEST: &str = env!("SOURCE_DIGEST");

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
