//! Localizable messages. Each has an id and arguments, and is rendered in the reader's language from a
//! [Fluent](https://projectfluent.org) catalog.
//!
//! Each crate that produces messages has its own catalog in `locales/`, from which `dancu-catalog` generates typed items. This
//! crate's catalog, [`api`], has the messages that nodes send to clients. A node sends a message's id and arguments along with
//! the English text, so that the client can render it in another language. The ids and argument names are therefore part of the
//! API and must stay stable, but the wording may change.
//!
//! A typed item such as `api::AtMostItems { max: 8 }` converts into a `Message`, which has these methods:
//!
//! * `render(Language::Vi)` returns the text in that language, here "nhiều nhất 8 mục".
//! * `id()` and `arguments()` return the values to send to a client, in a gRPC `ErrorInfo` or a `Rejection`.
//! * `released()` returns the English wording that earlier releases stored.
//!
//! Messages can call one custom Fluent function. `LOOKUP($names)` translates a comma-separated list of names, such as fields or
//! enum values. It replaces each name with the message `word-NAME` of the API catalog, if that message exists. The option
//! `prefix` overrides `"word-"`, and the option `separator` overrides `", "`.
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
