//! The rules of the register, as pure functions: no clock, no random source, no disk, no network.
//!
//! This crate depends only on the messages and on SHA-256. It must not know storage, Raft, the network or any translation.
//!
//! # Two checks of each write
//!
//! A write is checked twice. The service calls [`validate`] before it proposes anything, so that a malformed request
//! fails at once. Then [`command::decide`] checks the command again in the order of the log, because log entries
//! outlive the build that wrote them:
//!
//! ```text
//! service   validate::create(..)?        early: one clear error, nothing replicated
//!   |
//!  raft     the command is committed
//!   |
//! storage   decide(view, counters, command) -> Decision { effects, reply, counters }
//!           one batch of rows <- effects      stored under the request id <- reply
//! ```
//!
//! `decide` reads through a [`command::View`] and returns the rows to write; it never writes itself. Equal rows and
//! equal commands give the same [`command::Decision`], bit for bit, on every node. A rejection is a decision too: it is
//! a reply, changes nothing, and uses neither a revision nor a uid. Only the view can fail (a fault of this machine),
//! and its error is returned unchanged.
//!
//! # The rules
//!
//! * A person's key is the uid that the register assigned, from 1, never reused. Personal ids and CMND numbers are
//!   secondary keys, which may change by law.
//! * A personal id has one holder for ever. When a person gets a new one, the old one stays in the record as cancelled
//!   and still finds the person. It is never assigned to another person.
//! * A CMND number may have several holders: 50,000 of them were issued twice. Such a number is an ambiguous key, and a
//!   request that uses it is rejected.
//! * The registry's revision counts changes. A write that would change nothing uses no revision, nor does a rejected
//!   one; an all-or-nothing batch uses one for all its writes.
//! * Text to be stored must be NFC, and is stored exactly as sent: nothing is corrected silently. A claim is only
//!   compared, never stored, so it is normalised first.
//! * A verification says for each claim whether it matches the record. It never returns the record's value.
//!
//! # The modules
//!
//! | module | rule |
//! |---|---|
//! | [`identifier`] | the 12-digit personal id and the 9-digit CMND |
//! | [`date`] | dates that may lack a day or a month |
//! | [`text`] | NFC, which characters a name may have, and its key in the index of names |
//! | [`validate`] | every limit stated in a proto comment |
//! | [`command`] | decides writes |
//! | [`consistency`] | what must hold between records |
//! | [`law`] | what the register assumes of the law, with its sources |
//! | [`level`] | what the log of a cluster may contain, and which rules hold |
//! | [`matching`] | compares claims with a record |
//! | [`editions`] | records from before a change of the rules |
//! | [`credential`] | whether a credential is in force at a date |
//! | [`units`] | administrative units in both editions, and which contains which |
//! | [`access`] | parts of a record: fields by name, and by procedure |
//! | [`policy`] | which agency may read and change which fields |
//! | [`feed`] | change feeds for agencies |
//! | [`fields`] | sets of fields, for partial reads |
//! | [`statistics`] | numbers of people and events, published without revealing anybody |
//! | [`population`] | a synthetic population from a seed, for tests, demonstrations and load |
//! | [`error`] | rejections, and the names of their reasons |
//!
//! # Deliberately absent
//!
//! * The request table: storage detects repeated request ids before it calls `decide`.
//! * Checking codes of units, countries or officers against lists: only their form is checked, because a record may
//!   name an abolished unit or a former country.
//! * Similarity of names by sound or edit distance: a verdict must be explainable, see [`matching`].

pub mod access;
pub mod command;
pub mod consistency;
pub mod credential;
mod data;
pub mod date;
pub mod editions;
pub mod feed;
pub mod fields;
pub mod identifier;
pub mod law;
pub mod level;
pub mod matching;
#[doc(hidden)]
pub mod other_rules;
pub mod policy;
pub mod population;
pub mod statistics;
pub mod text;
pub mod units;
pub mod validate;

pub use dancu_proto::error;
