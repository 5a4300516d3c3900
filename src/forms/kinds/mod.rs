//! The table of all kinds of life events and their input fields (`Part` in the code). Each input field appears both as a
//! command-line option of `dancu event` and as a field in the web console's form.

mod life;
mod upkeep;

use crate::kind::Kind;

/// Identifies a [`Kind`], for code that treats kinds differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KindId {
    Birth,
    Death,
    Marriage,
    Divorce,
    Widow,
    Adoption,
    Move,
    Correct,
    Recognize,
    Nationality,
    Deregister,
    Number,
    Contact,
    Merge,
    AnnulDeath,
    AnnulMarriage,
    AnnulDivorce,
    AnnulMove,
    AnnulParent,
    AnnulFact,
    AnnulMerge,
    ReviveNumber,
    AnnulBirth,
    Renumber,
}

/// All kinds, in the order of the help and the buttons.
pub const KINDS: &[Kind] = &[
    life::BIRTH,
    life::DEATH,
    life::MARRIAGE,
    life::DIVORCE,
    life::WIDOW,
    life::ADOPTION,
    life::MOVE,
    life::CORRECT,
    life::RECOGNIZE,
    life::NATIONALITY_CHANGE,
    life::DEREGISTER,
    upkeep::NEW_NUMBER,
    upkeep::CONTACT,
    upkeep::MERGE,
    upkeep::ANNUL_DEATH,
    upkeep::ANNUL_MARRIAGE,
    upkeep::ANNUL_DIVORCE,
    upkeep::ANNUL_MOVE,
    upkeep::ANNUL_PARENT,
    upkeep::ANNUL_FACT,
    upkeep::ANNUL_MERGE,
    upkeep::REVIVE_NUMBER,
    upkeep::ANNUL_BIRTH,
    upkeep::RENUMBER,
];
