//! Tests of value encryption, and of the keyring across restarts, key rotations and corruption.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use dancu_runtime::config::EncryptionConfig;
use dancu_sha256::hex;

use super::*;

const DAY_MS: u64 = 86_400_000;

/// A master key made of this byte.
fn master(byte: u8) -> MasterKey {
    MasterKey::parse("a test", &format!("{byte:02x}").repeat(KEY_LEN)).unwrap()
}

/// The keyring of a directory, with the master key made of this byte.
pub(in crate::storage) fn sealed(folder: &Path, byte: u8) -> Arc<Keyring> {
    open_keyring(folder, Some(byte), None, 0).unwrap()
}

fn open_keyring(
    folder: &Path,
    current: Option<u8>,
    previous: Option<u8>,
    days: u64,
) -> Result<Arc<Keyring>, StorageError> {
    let masters = Masters { current: current.map(master), previous: previous.map(master) };
    Keyring::open(folder, masters, 90, days * DAY_MS)
}

fn seal(keyring: &Keyring, place: &AssociatedData, plain: &[u8]) -> Vec<u8> {
    let mut sealed = Vec::new();
    keyring.seal_onto(place, plain, &mut sealed);
    sealed
}

#[test]
fn encrypted_value_opens_only_at_its_own_position() {
    let folder = tempfile::tempdir().unwrap();
    let keyring = sealed(folder.path(), 1);
    let places = [
        AssociatedData::row(1, b"key"),
        AssociatedData::row(1, b"kez"),
        AssociatedData::row(2, b"key"),
        AssociatedData::entry(7),
    ];
    for plain in [&b""[..], b"\x01Nguy\xe1\xbb\x85n", &[7; 5000]] {
        let value = seal(&keyring, &places[0], plain);
        assert_eq!((value[0], value.len()), (SEALED, HEAD_LEN + plain.len() + TAG_LEN));
        assert!(plain.is_empty() || !value.windows(plain.len()).any(|part| part == plain));
        assert_eq!(keyring.open_value("it", &places[0], &value).unwrap(), plain);
        for place in &places[1..] {
            let error = keyring.open_value("a row", place, &value).unwrap_err();
            assert!(
                error.to_string().starts_with("a row is damaged: it differs from the value encrypted"),
                "{error}"
            );
        }
    }
    // Long keys are not truncated.
    let long = |end: u8| AssociatedData::row(4, &[&[9; 200][..], &[end]].concat());
    let value = seal(&keyring, &long(1), b"reply");
    assert_eq!(keyring.open_value("it", &long(1), &value).unwrap(), &b"reply"[..]);
    assert!(keyring.open_value("it", &long(2), &value).is_err());
}

#[test]
fn every_flipped_bit_and_truncation_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let (keyring, place) = (sealed(folder.path(), 1), AssociatedData::entry(9));
    let value = seal(&keyring, &place, b"a record");
    // Without the format byte it looks like an unencrypted value in an unknown format.
    for bit in 8..value.len() * 8 {
        let mut damaged = value.clone();
        damaged[bit / 8] ^= 1 << (bit % 8);
        assert!(keyring.open_value("it", &place, &damaged).is_err(), "a flipped bit {bit} was not detected");
    }
    for bit in 0..8 {
        assert_ne!(value[0] ^ (1 << bit), crate::storage::codec::FORMAT);
    }
    for length in 1..value.len() {
        assert!(keyring.open_value("it", &place, &value[..length]).is_err(), "cut to {length}");
    }
}

#[test]
fn node_without_a_key_uses_unencrypted_values() {
    let folder = tempfile::tempdir().unwrap();
    let (clear, place) = (open_keyring(folder.path(), None, None, 0).unwrap(), AssociatedData::entry(9));
    assert!(!clear.seals());
    assert!(!folder.path().join("keyring").exists());
    let value = seal(&clear, &place, b"\x01text");
    assert_eq!(value, b"\x01text");
    // After a restart with a key, the node reads the old value and encrypts new ones.
    let keyring = sealed(folder.path(), 1);
    assert_eq!(keyring.open_value("it", &place, &value).unwrap(), &b"\x01text"[..]);
    let value = seal(&keyring, &place, b"\x01text");
    let error = clear.open_value("entry 9", &place, &value).unwrap_err();
    assert!(error.to_string().contains("which the file keyring does not have"), "{error}");
}

#[test]
fn nonces_never_repeat() {
    let folder = tempfile::tempdir().unwrap();
    let mut nonces = std::collections::BTreeSet::new();
    let mut starts = Vec::new();
    for _ in 0..5 {
        let keyring = sealed(folder.path(), 1);
        starts.push(keyring.active.as_ref().unwrap().start);
        for _ in 0..50 {
            let value = seal(&keyring, &AssociatedData::entry(1), b"same");
            assert!(nonces.insert(value[9..HEAD_LEN].to_vec()), "a nonce was repeated");
        }
    }
    assert_eq!(starts, [0, 1, 2, 3, 4]);
}

#[test]
fn old_data_key_is_replaced_and_kept_for_decryption() {
    let folder = tempfile::tempdir().unwrap();
    let place = AssociatedData::entry(1);
    let young = open_keyring(folder.path(), Some(1), None, 1000).unwrap();
    let value = seal(&young, &place, b"old");
    let same = open_keyring(folder.path(), Some(1), None, 1089).unwrap();
    assert_eq!(same.active.as_ref().unwrap().id, young.active.as_ref().unwrap().id);
    let rotated = open_keyring(folder.path(), Some(1), None, 1090).unwrap();
    assert_ne!(rotated.active.as_ref().unwrap().id, young.active.as_ref().unwrap().id);
    assert_eq!(rotated.open_value("it", &place, &value).unwrap(), &b"old"[..]);
    assert_ne!(seal(&rotated, &place, b"new")[1..9], value[1..9]);
    assert_eq!(rotated.to_send().len(), 2);
}

#[test]
fn master_key_is_required_and_can_be_replaced() {
    let folder = tempfile::tempdir().unwrap();
    let place = AssociatedData::entry(1);
    let value = seal(&sealed(folder.path(), 1), &place, b"kept");
    let before = fs::read(folder.path().join("keyring")).unwrap();
    for (current, says) in [(None, "the configuration names none"), (Some(2), "wrapped under another key")] {
        let error = open_keyring(folder.path(), current, None, 0).unwrap_err();
        let text = error.to_string();
        assert!(matches!(error, StorageError::Keys { .. }), "{text}");
        assert!(text.contains(says) && text.contains("nothing is lost"), "{text}");
    }
    assert_eq!(fs::read(folder.path().join("keyring")).unwrap(), before, "a failed start changed the file");
    let rotated = open_keyring(folder.path(), Some(2), Some(1), 0).unwrap();
    assert_eq!(rotated.open_value("it", &place, &value).unwrap(), &b"kept"[..]);
    // From now on the new key alone is sufficient, and the old one has no effect.
    assert_eq!(sealed(folder.path(), 2).open_value("it", &place, &value).unwrap(), &b"kept"[..]);
    assert!(open_keyring(folder.path(), Some(1), None, 0).is_err());
}

#[test]
fn damaged_keyring_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    drop(sealed(folder.path(), 1));
    let path = folder.path().join("keyring");
    let good = fs::read(&path).unwrap();
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    for place in 0..good.len() {
        let mut damaged = good.clone();
        damaged[place] ^= 4;
        fs::write(&path, &damaged).unwrap();
        let error = open_keyring(folder.path(), Some(1), None, 0).unwrap_err();
        assert!(matches!(error, StorageError::Corrupt { .. } | StorageError::Format { .. }), "{error}");
        fs::write(&path, &good[..place]).unwrap();
        assert!(open_keyring(folder.path(), Some(1), None, 0).is_err(), "cut to {place} bytes");
    }
}

#[test]
fn keys_of_another_node_are_kept_and_never_encrypt() {
    let (here, there) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (other, place) = (sealed(there.path(), 2), AssociatedData::entry(1));
    let value = seal(&other, &place, b"theirs");
    let opens = |keyring: &Keyring| keyring.open_value("it", &place, &value).is_ok();
    let keyring = sealed(here.path(), 1);
    let own = keyring.active.as_ref().unwrap().id;
    assert!(!opens(&keyring));
    keyring.import(&other.to_send()).unwrap();
    keyring.import(&other.to_send()).unwrap();
    assert!(opens(&keyring));
    assert_eq!(keyring.to_send().len(), 2, "and is sent with the next snapshot");
    let again = sealed(here.path(), 1);
    assert!(opens(&again));
    assert_eq!(again.active.as_ref().unwrap().id, own);

    // A node without encryption stores them in plaintext until it gets a master key.
    let clear = tempfile::tempdir().unwrap();
    let keyring = open_keyring(clear.path(), None, None, 0).unwrap();
    keyring.import(&other.to_send()).unwrap();
    assert!(opens(&keyring) && !keyring.seals());
    let bare = |folder: &Path| {
        let key = &other.to_send()[0].key;
        fs::read(folder.join("keyring")).unwrap().windows(KEY_LEN).any(|part| part == key)
    };
    assert!(opens(&open_keyring(clear.path(), None, None, 0).unwrap()) && bare(clear.path()));
    assert!(opens(&sealed(clear.path(), 3)) && !bare(clear.path()));
    assert!(!bare(here.path()));

    let [good] = &other.to_send()[..] else { panic!("one key") };
    let short = DataKey { id: 7, key: vec![1; 31].into() };
    let clash = DataKey { id: good.id, key: vec![1; KEY_LEN].into() };
    for bad in [short, clash] {
        assert!(matches!(again.import(&[bad]), Err(StorageError::Keys { .. })));
    }
    let nowhere = Keyring::default().import(&other.to_send());
    assert!(matches!(nowhere, Err(StorageError::Keys { .. })), "a keyring without a file cannot store keys");
}

#[test]
fn key_file_must_be_private() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("master.key");
    let read = |config: &EncryptionConfig| Masters::of(config).map_err(|error| error.to_string());
    let config = EncryptionConfig { key_file: Some(path.clone()), ..EncryptionConfig::default() };
    assert!(read(&config).unwrap_err().contains("master.key cannot be used: it cannot be read"));
    fs::write(&path, MasterKey::generate().unwrap()).unwrap();
    fs::set_permissions(&path, Permissions::from_mode(0o640)).unwrap();
    assert!(read(&config).unwrap_err().contains("chmod 600"));
    fs::set_permissions(&path, Permissions::from_mode(0o600)).unwrap();
    assert!(read(&config).unwrap().current.is_some());
    for bad in ["", "00", &"0".repeat(63), &"0".repeat(66), &"g".repeat(64), &"é".repeat(32)] {
        fs::write(&path, bad).unwrap();
        assert!(read(&config).unwrap_err().contains("64 hexadecimal digits"), "{bad:?}");
    }
    let config =
        EncryptionConfig { key_env: Some("DANCU_NO_SUCH_KEY".to_owned()), ..EncryptionConfig::default() };
    assert!(read(&config).unwrap_err().contains("DANCU_NO_SUCH_KEY"));
    assert!(read(&EncryptionConfig::default()).unwrap().current.is_none());
}

#[test]
fn keys_are_not_printed() {
    let folder = tempfile::tempdir().unwrap();
    let keyring = sealed(folder.path(), 0xab);
    let masters = Masters { current: Some(master(0xab)), previous: None };
    let printed = format!("{keyring:?} {masters:?} {:?} {:?}", keyring.to_send(), keyring.stored.lock().file);
    assert!(printed.contains("redacted"), "{printed}");
    // Search for several bytes at a time, because the printed key ids may contain the digits of any single byte.
    let data_keys = keyring.to_send();
    for key in data_keys.iter().map(|key| &key.key[..]).chain([&[0xab; KEY_LEN][..]]) {
        for shown in [format!("{:?}", &key[..8]), hex(&key[..8])] {
            assert!(!printed.contains(shown.trim_matches(['[', ']'])), "{printed}");
        }
    }
}
