//! Tests that the digest covers every kind of stored row.

use dancu_domain::command::Alias;
use dancu_proto::registry::{ResidenceKind, UnitEdition};
use dancu_proto::store::{LogId, StoredMembership};

use super::{Disk, random_log, rows, seeded};
use crate::storage::state::falsify;
use crate::storage::state::tables::{Row as _, Table};
use crate::storage::state::{StateStore, Wrong, tables};

/// A row that a test can change behind the state machine's back, as a bug or a bit flip would.
#[derive(Debug)]
pub(crate) struct StoredRow {
    table: Table,
    key: Vec<u8>,
}

impl StoredRow {
    /// One row of each kind, in every table.
    pub(crate) fn of_each_kind() -> Vec<Self> {
        Table::ALL
            .into_iter()
            .flat_map(|table| keys(table).into_iter().map(move |key| Self { table, key }))
            .collect()
    }

    /// Stores a value that depends on `version`, runs `observe`, and restores the row.
    pub(crate) fn while_changed<T>(
        &self,
        store: &StateStore,
        version: u64,
        observe: impl FnOnce() -> T,
    ) -> T {
        let generation = store.live().generation;
        let db = generation.db();
        let table = generation.table(self.table);
        let original = db.get_cf(table, &self.key).unwrap();

        // The membership is the only one of these rows that the digest decodes.
        let log_id = Some(LogId { term: version, ..LogId::default() });
        db.put_cf(table, &self.key, StoredMembership { log_id, membership: None }.to_value()).unwrap();
        let observed = observe();

        match original {
            Some(value) => db.put_cf(table, &self.key, value).unwrap(),
            None => db.delete_cf(table, &self.key).unwrap(),
        }
        observed
    }
}

fn keys(table: Table) -> Vec<Vec<u8>> {
    let request = tables::request_key("G01", "r1");
    match table {
        Table::Person | Table::Node => vec![tables::id_key(1).to_vec()],
        Table::History => vec![tables::history_key(1, 1).to_vec()],
        Table::Superseded => vec![tables::superseded_key(2, 1).to_vec()],
        Table::Request => vec![request],
        Table::RequestExpiry => vec![tables::expiry_key(1, &request)],
        Table::Alias => vec![
            tables::personal_id_key("001090000001"),
            tables::holder_key(&Alias::OldId("271450001".to_owned()), 1),
            tables::holder_key(&Alias::Credential { kind: 7, number: "AB-1".to_owned() }, 1),
            tables::holder_key(&Alias::Household("H1".to_owned()), 1),
            tables::holder_key(&Alias::Name { folded: "lan".to_owned(), born: (1990, 5, 2) }, 1),
            [
                &tables::residents_prefix(ResidenceKind::Permanent, UnitEdition::default(), "00004")[..],
                &tables::id_key(1),
            ]
            .concat(),
        ],
        Table::Policy => rows::of_each_kind().into_iter().map(|(_, _, bytes)| bytes.to_vec()).collect(),
        Table::Meta => vec![
            tables::MEMBERSHIP_KEY.to_vec(),
            tables::audit_log_key(1),
            tables::receipt_keys_key(1),
            tables::write_record_key(1),
            tables::WRITE_LOG_START_KEY.to_vec(),
            [tables::CATALOG_HEADS, &tables::id_key(1)].concat(),
            [&tables::catalog_entries(1)[..], &tables::id_key(1)].concat(),
            tables::DELETED_CONSENTS_KEY.to_vec(),
            tables::RESIDENT_INDEX_KEY.to_vec(),
            tables::CONSENT_INDEX_KEY.to_vec(),
            tables::BOOK_PROGRESS_KEY.to_vec(),
        ],
    }
}

fn populated() -> Disk {
    let disk = Disk::new();
    disk.store.apply(&random_log(&mut seeded(), 5).entries).unwrap();
    disk
}

#[test]
fn digest_notices_a_changed_row_of_each_kind() {
    let disk = populated();
    let digest = || disk.store.digest().unwrap();
    let original = digest();

    for row in StoredRow::of_each_kind() {
        let [first, second] = [1, 2].map(|version| row.while_changed(&disk.store, version, digest));
        assert_ne!(first.state_sha256, original.state_sha256, "{row:?}");
        assert_ne!(first.state_sha256, second.state_sha256, "{row:?}");

        // The released digest keeps its meaning.
        let changes_without_revision = matches!(row.table, Table::Policy | Table::Meta);
        assert_eq!(first.sha256 == original.sha256, changes_without_revision, "{row:?}");
    }
    assert_eq!(digest(), original);
}

#[test]
fn digest_notices_a_changed_counter() {
    let disk = populated();
    let original = disk.store.digest().unwrap();

    falsify(&disk.store, Wrong::Uid).unwrap();
    assert_ne!(disk.store.digest().unwrap().state_sha256, original.state_sha256);
}
