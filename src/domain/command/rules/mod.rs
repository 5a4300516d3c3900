//! The rules that several kinds of write share. `finish.rs` applies those that hold for all of them.

pub(super) mod act;
pub(super) mod age;
pub(super) mod aliases;
pub(super) mod book;
pub(super) mod certificate;
pub(super) mod checks;
pub(super) mod chronology;
pub(super) mod citizenship;
pub(super) mod couple;
pub(super) mod doubt;
pub(super) mod duplicates;
pub(super) mod finish;
pub(super) mod household;
pub(super) mod identity;
pub(crate) mod listed;
pub(super) mod lost_update;
pub(crate) mod observation;
pub(super) mod parties;
pub(crate) mod places;
pub(super) mod plates;
pub(super) mod protected_fields;
pub(super) mod shared_key;
pub(super) mod spouse;
