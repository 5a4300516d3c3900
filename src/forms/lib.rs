//! Defines what a clerk enters to record a life event, such as a birth or a marriage. One table, [`kinds`], defines both the
//! options of `dancu event` and the forms of the web console.
//!
//! This crate must not depend on how a form is rendered, or on the internals of a node.

pub mod change;
pub mod form;
mod groups;
mod inherited;
pub mod kind;
pub mod kinds;
mod names;
mod parts;
pub mod values;

pub use self::change::{Change, cannot_check};
pub use self::form::{Field, Form, Mistake, Stated, for_forms};
pub use self::inherited::Inherited;
pub use self::kinds::KindId;
pub use self::values::Input;

/// The messages of this crate, generated from `locales/`.
mod m {
    include!(concat!(env!("OUT_DIR"), "/messages.rs"));
}

#[test]
fn translations_are_vietnamese() {
    let wrong = dancu_ui::language::spelling::english_words_in(&m::CATALOG);
    assert!(wrong.is_empty(), "English words in translations: {wrong:#?}");
}
