//! Fuzz targets that decode arbitrary bytes as the state machine's stored values. See `dancu_node::testing::fuzz`.

use dancu_domain::fields::Fields;
use dancu_domain::policy::Policies;
use dancu_proto::store::{
    Applied, HolderRow, IncarnationsFile, NodeRow, PersonRow, PersonalIdRow, ReceiptKeysRow, RequestRow,
    SnapshotManifest, StoredMembership, SupersededRow,
};
use prost::Message;

use crate::storage::state::database::generation;
use crate::storage::state::snapshot::receive;
use crate::storage::state::tables::position::Position;
use crate::storage::state::tables::{
    Row, Table, expiry_key, id_key, id_of, partial, shared_part, split_expiry_key, split_superseded_key,
    superseded_key,
};
use crate::storage::{codec, data_dir};

/// Decodes the bytes as a value of each table.
pub fn rows(bytes: &[u8]) {
    let framed = [&[codec::FORMAT], bytes].concat();
    for bytes in [bytes, &framed] {
        row::<HolderRow>(bytes);
        row::<PersonalIdRow>(bytes);
        row::<RequestRow>(bytes);
        row::<NodeRow>(bytes);
        row::<ReceiptKeysRow>(bytes);
        row::<StoredMembership>(bytes);
        row::<SupersededRow>(bytes);
        if let Some(applied) = row::<Applied>(bytes)
            && let Ok(position) = Position::new(Some(applied), Policies::default())
        {
            let again = Position::new(Some(position.to_row()), Policies::default());
            assert_eq!(again.expect("its own encoding decodes"), position);
        }
        if let Some(whole) = row::<PersonRow>(bytes) {
            let part = partial::decode(bytes, Fields::IDENTITY).expect("a part of a valid row decodes");
            assert_eq!(part.written_at_ms, whole.written_at_ms);
            let ids =
                |row: &PersonRow| row.person.as_ref().map(|p| (p.uid, p.record_revision, p.merged_into));
            assert_eq!(ids(&part), ids(&whole), "a part differs from the whole row");
        }
    }
}

fn row<R: Row + PartialEq>(bytes: &[u8]) -> Option<R> {
    let row = R::from_value(bytes).ok()?;
    let again = R::from_value(&row.to_value()).expect("its own encoding decodes");
    assert!(again == row, "a row of {} changed in the round trip", R::TABLE.name());
    Some(row)
}

/// Decodes the bytes as a key of each table.
pub fn keys(key: &[u8]) {
    if let Ok((revision, uid)) = split_superseded_key(key) {
        assert_eq!(superseded_key(revision, uid), key);
    }
    if let Ok((expires, request)) = split_expiry_key(key) {
        assert_eq!(expiry_key(expires, request), key);
    }
    if let Ok(id) = id_of(Table::Node, key) {
        assert_eq!(id_key(id), key);
    }
    assert!(key.starts_with(shared_part(key)));
}

/// Decodes the bytes as CURRENT, a snapshot manifest and the incarnations file, both as given and with a valid checksum added,
/// and as IDENTITY.
pub fn files(bytes: &[u8]) {
    for sealed in [bytes.to_vec(), codec::seal(bytes)] {
        if let Ok(number) = generation::parse("CURRENT", &sealed) {
            let again = codec::seal(generation::name(number).as_bytes());
            assert_eq!(generation::parse("CURRENT", &again).expect("its own encoding decodes"), number);
        }
        if let Ok(manifest) = codec::unseal_message::<SnapshotManifest>("manifest", &sealed)
            && receive::check(&manifest, 1 << 40).is_ok()
        {
            for name in manifest.files.iter().map(|file| &file.name).chain([&manifest.id]) {
                assert!(!name.contains('/') && !name.starts_with('.'), "a name outside of its folder");
            }
        }
        if let Ok(file) = codec::unseal_message::<IncarnationsFile>("incarnations", &sealed) {
            let again: Result<IncarnationsFile, _> =
                codec::unseal_message("incarnations", &codec::seal(&file.encode_to_vec()));
            assert!(
                again.expect("its own encoding decodes") == file,
                "incarnations changed in the round trip"
            );
        }
    }
    if let Ok(text) = std::str::from_utf8(bytes)
        && let Ok((format, identity)) = data_dir::parse("IDENTITY", text)
    {
        let again = data_dir::parse("IDENTITY", &data_dir::render(format, &identity));
        assert_eq!(again.expect("its own encoding decodes"), (format, identity));
    }
}

/// Valid examples: rows, keys, files.
pub fn seeds(
    person: dancu_proto::registry::Person,
    context: dancu_proto::registry::RequestContext,
) -> [Vec<Vec<u8>>; 3] {
    use dancu_proto::store::{LogId, SnapshotFile};
    let log_id = Some(LogId { term: 3, leader_id: 2, index: 7 });
    let written_by = Some(context);
    let person = PersonRow { person: Some(person), written_at_ms: 5, written_by, ..PersonRow::default() };
    let applied = Applied { log_id, chain_hash: vec![7; 32].into(), revision: 9, ..Applied::default() };
    let file = SnapshotFile { name: "000012.sst".to_owned(), size: 99, crc32: 7 };
    let manifest = SnapshotManifest {
        id: "3-7-ab".to_owned(),
        applied: Some(applied.clone()),
        files: vec![file],
        keys: Vec::new(),
    };
    let identity =
        data_dir::Identity { cluster_id: "5f0c2f9e".to_owned(), node_id: 3, name: "node-3".to_owned() };
    [
        vec![person.to_value(), applied.to_value()],
        vec![superseded_key(7, 9).to_vec(), expiry_key(9, b"G01r1"), id_key(3).to_vec()],
        vec![
            codec::seal(b"g000002"),
            codec::seal(&manifest.encode_to_vec()),
            data_dir::render(3, &identity).into_bytes(),
        ],
    ]
}
