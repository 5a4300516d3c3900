//! Fuzz targets for the decoders of every format that comes from a disk, a peer or a client. They are compiled only into the
//! library's own tests and into builds with the feature `fuzzing` (see `tests/fuzz`), never into a production node.
//!
//! A target covers several formats, and the first byte of an input selects one of them. A *round trip* check means that encoding
//! a decoded value and decoding it again gives the same value. The targets are:
//!
//! - `log` decodes the rows of the Raft log, and the stored marker of how much of the log is durable. It checks round trips, and
//!   that an entry is valid only at its own index.
//! - `state` decodes the rows and keys of the state machine's database, snapshot manifests, and the data directory's files
//!   `CURRENT` and `IDENTITY`. It checks round trips, that decoding only some fields of a row agrees with decoding the whole row,
//!   and that no file path escapes its directory.
//! - `peer` decodes commands, log entries, and the messages that nodes exchange. It checks round trips, including conversion to
//!   openraft's types and back.
//! - `request` decodes messages from clients, and page tokens. It checks that re-encoding a message does not change whether it is
//!   valid, and that a page token is accepted only if the server could have issued it.
//! - `text` parses names, dates, numbers and the configuration. It checks that normalization is idempotent, and that the
//!   configuration survives a round trip.
//! - `import` parses CSV, NDJSON, and the files that map columns to fields. It checks that every row yields a person or an error,
//!   and that each person survives a round trip through JSON.
//! - `receipt` decodes signed receipts and sets of public keys. It checks that no forged signature is accepted, and that the keys
//!   survive a round trip.
//!
//! A target panics if a check fails. An input that cannot be decoded is not a failure. The tests in `fuzz/tests.rs` need no
//! fuzzer: they pass the inputs in `tests/fuzz/corpus`, and mutations of those inputs, to the targets. `scripts/faults/fuzz` runs the
//! fuzzer.

use std::path::Path;

use dancu_consensus::fuzz as consensus;
use dancu_domain::{date, identifier, text, validate};
use dancu_lists::import::fuzz as import;
use dancu_proto::{cluster, peer, registry, store};
use dancu_runtime::config::NodeConfig;
use dancu_runtime::config::sample::render;
use prost::Message;
use unicode_normalization::UnicodeNormalization;

use crate::service;
use dancu_store::{receipt, storage};

/// Decodes an input, and panics if a property is violated.
pub type Target = fn(&[u8]);

/// The targets, by name.
pub const TARGETS: [(&str, Target); 7] = [
    ("log", of_log),
    ("state", of_state),
    ("peer", of_peer),
    ("request", of_request),
    ("text", of_text),
    ("import", of_import),
    ("receipt", of_receipt),
];

/// Runs a target on an input.
///
/// # Panics
/// If a property is violated, or the target does not exist.
pub fn run(target: &str, input: &[u8]) {
    let (_, check) = TARGETS.iter().find(|(name, _)| *name == target).expect("a target of this name");
    check(input);
}

/// Splits the input into its kind, below `kinds`, and the rest.
fn split(input: &[u8], kinds: u8) -> (u8, &[u8]) {
    input.split_first().map_or((0, input), |(kind, rest)| (kind % kinds, rest))
}

fn of_log(input: &[u8]) {
    match split(input, 3) {
        (0, bytes) => storage::log::fuzz::entry(bytes),
        (1, bytes) => storage::log::fuzz::meta(bytes),
        (_, bytes) => storage::log::fuzz::slot(bytes),
    }
}

fn of_state(input: &[u8]) {
    match split(input, 3) {
        (0, bytes) => storage::state::fuzz::rows(bytes),
        (1, bytes) => storage::state::fuzz::keys(bytes),
        (_, bytes) => storage::state::fuzz::files(bytes),
    }
}

/// Decodes a message, and checks its round trip.
fn message<M: Message + Default + PartialEq>(bytes: &[u8]) -> Option<M> {
    let message = M::decode(bytes).ok()?;
    let again = M::decode(&*message.encode_to_vec()).expect("reads its own");
    assert!(again == message, "a message is not read as it was written");
    Some(message)
}

fn of_peer(input: &[u8]) {
    let (kind, bytes) = split(input, 7);
    match kind {
        0 => consensus::entry(bytes),
        1 => drop(message::<peer::AppendRequest>(bytes).inspect(consensus::append)),
        2 => {
            if let Some(manifest) = message::<peer::OfferSnapshotRequest>(bytes).and_then(|m| m.manifest) {
                consensus::manifest(&manifest);
            }
        }
        3 => drop(message::<store::Membership>(bytes).inspect(consensus::membership)),
        4 => drop(message::<store::Batch>(bytes)),
        5 => drop((message::<peer::ForwardRequest>(bytes), message::<peer::AdminRequest>(bytes))),
        _ => drop((
            message::<peer::VoteRequest>(bytes),
            message::<peer::SnapshotChunk>(bytes),
            message::<peer::AdoptRequest>(bytes),
            message::<peer::IdentifyRequest>(bytes),
            message::<peer::IdentifyResponse>(bytes),
            message::<peer::NodeStatusResponse>(bytes),
        )),
    }
}

/// Checks that validating a message again, after encoding it, gives the same result.
fn valid<M: Message + Default + PartialEq, T, E>(
    bytes: &[u8],
    check: impl Fn(&M) -> Result<T, E>,
) -> Option<M> {
    let found = message::<M>(bytes)?;
    let again = M::decode(&*found.encode_to_vec()).expect("reads its own");
    assert_eq!(check(&found).is_ok(), check(&again).is_ok(), "validation is not sure");
    Some(found)
}

fn of_request(input: &[u8]) {
    let (kind, bytes) = split(input, 7);
    match kind {
        0 => drop(valid(bytes, validate::write)),
        1 => {
            let request = valid::<registry::FindPersonsRequest, _, _>(bytes, validate::find);
            drop(request.inspect(service::endpoints::registry::fuzz::page));
        }
        2 => {
            drop(valid::<registry::VerifyRequest, _, _>(bytes, |m| validate::subjects(m.subject.as_slice())));
        }
        3 => drop(valid::<registry::ImportRequest, _, _>(bytes, |m| validate::import_chunk(&m.persons))),
        4 => {
            drop(valid::<registry::ReadPersonRequest, _, _>(bytes, |m| validate::key(m.key.as_ref(), "key")));
        }
        5 => drop(valid(bytes, validate::context_for_write)),
        _ => drop((message::<cluster::Member>(bytes), valid(bytes, validate::read_options))),
    }
}

fn of_text(input: &[u8]) {
    let (kind, bytes) = split(input, 3);
    let stated = String::from_utf8_lossy(bytes);
    match kind {
        0 => a_name(&stated),
        1 => {
            let has_a_place = identifier::is_personal_id(&stated) && !stated.starts_with("000");
            assert_eq!(has_a_place, identifier::PersonalId::parse(&stated).is_ok());
            if let Some(on) = message::<registry::PartialDate>(bytes).filter(|on| date::check(on).is_ok()) {
                let [first, last] = date::bounds(&on);
                assert!(date::check(&first).is_ok() && date::check(&last).is_ok(), "no days of the calendar");
                assert!(!date::surely_before(&last, &first), "a date ends before it begins");
            }
        }
        _ => {
            let file = Path::new("node.toml");
            if let Ok(config) = NodeConfig::parse(file, &stated) {
                let again = NodeConfig::parse(file, &render(&config, false));
                assert_eq!(again.expect("reads its own"), config);
            }
        }
    }
}

/// Checks normal forms, and the lookup key of a name.
fn a_name(stated: &str) {
    let normal = text::nfc_trimmed(stated);
    assert_eq!(text::nfc_trimmed(&normal), normal, "a normal form that is not final");
    let key = text::folded(stated);
    assert!(!key.contains('\0'), "a key of the index of names ends at a zero");
    if text::check_name(stated).is_ok() {
        assert_eq!(normal, stated, "a name that is not in its normal form");
        assert!(!key.is_empty(), "a name without a key");
        let taken_apart: String = stated.nfd().collect();
        assert_eq!(text::folded(&taken_apart), key, "a name with two keys");
        assert_eq!(text::folded(&key), key, "a key that folds to another");
    }
}

fn of_import(input: &[u8]) {
    match split(input, 3) {
        (0, bytes) => import::csv(bytes),
        (1, bytes) => import::line(bytes),
        (_, bytes) => import::mapping(&String::from_utf8_lossy(bytes)),
    }
}

fn of_receipt(input: &[u8]) {
    match split(input, 2) {
        (0, bytes) => receipt::fuzz::receipt(&String::from_utf8_lossy(bytes)),
        (_, bytes) => receipt::fuzz::key_set(bytes),
    }
}

#[cfg(test)]
mod tests;
