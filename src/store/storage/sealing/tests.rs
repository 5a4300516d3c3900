//! Tests of reading sealed values, and of the keyring across restarts, key rotations and corruption.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use dancu_proto::store::{DataKey, KeptKey};
use dancu_runtime::config::EncryptionConfig;
use dancu_sha256::hex;
use ring::aead::{Aad, NONCE_LEN, Nonce};

use super::*;
use crate::storage::codec::SEALED;
use crate::storage::files;
use crate::testing::keyrings::{master, open_keyring, rotated, sealed};

/// The id and the bytes of the key of [`seal_value`].
const VALUE_KEY: (KeyId, [u8; KEY_LEN]) = (0x0123_4567_89ab_cdef, [0x5e; KEY_LEN]);

/// A value as an earlier release sealed it. Adds its key to the keyring.
pub(in crate::storage) fn seal_value(keyring: &Keyring, place: &AssociatedData, plain: &[u8]) -> Vec<u8> {
    let ((id, key), nonce) = (VALUE_KEY, random::<NONCE_LEN>().unwrap());
    keyring.import(&[DataKey { id, key: key.to_vec().into() }]).unwrap();
    let (mut sealed, aad) = (plain.to_vec(), Aad::from(place.bytes()));
    cipher(&key).seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), aad, &mut sealed).unwrap();
    [&[SEALED][..], &id.to_be_bytes(), &nonce, &sealed].concat()
}

/// Writes a file with the active key.
fn write(keyring: &Keyring, path: &Path) {
    fs::write(path, keyring.files().encode(b"kept").unwrap()).unwrap();
}

fn reads(keyring: &Keyring, path: &Path) -> bool {
    keyring.files().read(path).is_ok_and(|content| content == b"kept")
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
        let value = seal_value(&keyring, &places[0], plain);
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
    let value = seal_value(&keyring, &long(1), b"reply");
    assert_eq!(keyring.open_value("it", &long(1), &value).unwrap(), &b"reply"[..]);
    assert!(keyring.open_value("it", &long(2), &value).is_err());
}

#[test]
fn every_flipped_bit_and_truncation_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let (keyring, place) = (sealed(folder.path(), 1), AssociatedData::entry(9));
    let value = seal_value(&keyring, &place, b"a record");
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
fn node_without_a_master_key_has_no_keyring_file() {
    let folder = tempfile::tempdir().unwrap();
    let (clear, place) = (open_keyring(folder.path(), None, None, 0).unwrap(), AssociatedData::entry(9));
    assert!(!clear.seals() && !folder.path().join("keyring").exists());
    assert_eq!(clear.open_value("it", &place, b"\x01text").unwrap(), &b"\x01text"[..]);
    let value = seal_value(&sealed(folder.path(), 1), &place, b"\x01text");
    let error = clear.open_value("entry 9", &place, &value).unwrap_err();
    assert!(error.to_string().contains("which the file keyring does not have"), "{error}");
}

#[test]
fn active_key_of_an_earlier_release_only_opens_values() {
    let (folder, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let ((id, key), place) = (VALUE_KEY, AssociatedData::entry(1));
    let value = seal_value(&sealed(other.path(), 2), &place, b"old");
    let key = KeptKey { id, wrapped: master(1).wrap(id, &key).unwrap().into(), ..KeptKey::default() };
    let file = KeyringFile { keys: vec![key], active: id, starts: 3 };
    files::write_message(&folder.path().join("keyring"), &file).unwrap();
    let masters = Masters { current: Some(master(1)), previous: None };
    assert!(!Keyring::open_to_read(folder.path(), masters).unwrap().seals());

    let keyring = sealed(folder.path(), 1);
    assert!(keyring.files().active_key().is_some_and(|active| active != id));
    assert_eq!(keyring.to_send().iter().map(|key| key.id).collect::<Vec<_>>(), [id]);
    assert_eq!(keyring.open_value("it", &place, &value).unwrap(), &b"old"[..]);
}

#[test]
fn old_data_key_is_replaced_and_kept_for_decryption() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("file");
    let young = open_keyring(folder.path(), Some(1), None, 1000).unwrap();
    write(&young, &path);
    let same = open_keyring(folder.path(), Some(1), None, 1089).unwrap();
    assert_eq!((same.files().active_key(), same.old_keys()), (young.files().active_key(), 0));
    let next = open_keyring(folder.path(), Some(1), None, 1090).unwrap();
    assert!(next.files().is_stale(&path).unwrap() && reads(&next, &path));
    assert_eq!(next.old_keys(), 1);
    assert!(next.to_send().is_empty() && !next.has_value_keys(), "the keys of files never leave the node");
}

#[test]
fn deleted_keys_leave_the_file_and_value_keys_can_return() {
    let folder = tempfile::tempdir().unwrap();
    let (old, new) = (folder.path().join("old"), folder.path().join("new"));
    write(&sealed(folder.path(), 1), &old);
    let (keyring, place) = (rotated(folder.path(), 1, 2), AssociatedData::entry(1));
    write(&keyring, &new);
    let value = seal_value(&keyring, &place, b"value");
    assert_eq!(keyring.old_keys(), 2);
    keyring.delete_old_keys().unwrap();
    assert!(keyring.old_keys() == 0 && !keyring.has_value_keys() && keyring.to_send().is_empty());
    assert!(keyring.open_value("it", &place, &value).is_ok(), "a reader may still see the old row");

    let again = sealed(folder.path(), 2);
    assert!(reads(&again, &new) && !reads(&again, &old) && again.open_value("it", &place, &value).is_err());
    // An older node sends another snapshot.
    seal_value(&keyring, &place, b"value");
    assert!(keyring.old_keys() == 1 && sealed(folder.path(), 2).open_value("it", &place, &value).is_ok());
}

#[test]
fn master_key_is_required_and_can_be_replaced() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("file");
    write(&sealed(folder.path(), 1), &path);
    let before = fs::read(folder.path().join("keyring")).unwrap();
    for (current, says) in [(None, "none is configured"), (Some(2), "wrapped under another key")] {
        let error = open_keyring(folder.path(), current, None, 0).unwrap_err();
        let text = error.to_string();
        assert!(matches!(error, StorageError::Keys { .. }), "{text}");
        assert!(text.contains(says) && text.contains("nothing is lost"), "{text}");
    }
    assert_eq!(fs::read(folder.path().join("keyring")).unwrap(), before, "a failed start changed the file");
    let first = rotated(folder.path(), 1, 2);
    assert!(reads(&first, &path));
    assert!(
        first.files().is_stale(&path).unwrap(),
        "whoever had the old master key may know the old data key"
    );
    assert_eq!(rotated(folder.path(), 1, 2).files().active_key(), first.files().active_key());
    // From now on the new key alone is sufficient, and the old one has no effect.
    assert!(reads(&sealed(folder.path(), 2), &path));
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
    let value = seal_value(&other, &place, b"theirs");
    let opens = |keyring: &Keyring| keyring.open_value("it", &place, &value).is_ok();
    let keyring = sealed(here.path(), 1);
    let own = keyring.files().active_key().unwrap();
    assert!(!opens(&keyring));
    keyring.import(&other.to_send()).unwrap();
    keyring.import(&other.to_send()).unwrap();
    assert!(opens(&keyring));
    assert_eq!(keyring.to_send().len(), 1, "and is sent with the next snapshot");
    let again = sealed(here.path(), 1);
    assert!(opens(&again));
    assert_eq!(again.files().active_key(), Some(own));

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
    let as_own = DataKey { id: own, ..good.clone() };
    for bad in [short, clash, as_own] {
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
    fs::set_permissions(&path, Permissions::from_mode(0o644)).unwrap();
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

/// True if `key` is the master key of 32 times this byte.
fn is_master(key: Option<MasterKey>, byte: u8) -> bool {
    key.is_some_and(|key| key.unwrap(1, &master(byte).wrap(1, &[7; KEY_LEN]).unwrap()).is_some())
}

/// Kubernetes links each key of a secret through `..data`, and the links themselves have mode 777.
#[test]
fn key_file_may_be_a_systemd_credential_or_a_kubernetes_secret() {
    use std::os::unix::fs::symlink;
    let folder = tempfile::tempdir().unwrap();
    let at = |name: &str| folder.path().join(name);
    fs::create_dir(at("..2026")).unwrap();
    symlink("..2026", at("..data")).unwrap();
    symlink("..data/master.key", at("master.key")).unwrap();
    let base64 = format!("{}q6s=", "q6ur".repeat(10));
    for text in ["ab".repeat(32), "AB".repeat(32) + "\n", "ab".repeat(32) + "\r\n", base64 + "\n"] {
        fs::write(at("..2026/master.key"), &text).unwrap();
        for (mode, is_accepted) in [
            (0o400, true),
            (0o440, true),
            (0o640, true),
            (0o444, false),
            (0o660, false),
            (0o602, false),
            (0o600, true),
        ] {
            fs::set_permissions(at("master.key"), Permissions::from_mode(mode)).unwrap();
            assert_eq!(
                is_master(MasterKey::read(&at("master.key")).ok(), 0xab),
                is_accepted,
                "{mode:o} {text:?}"
            );
        }
    }
    assert!(MasterKey::read(folder.path()).unwrap_err().to_string().contains("it is a directory"));
}

fn words(words: &[&str]) -> Option<Vec<String>> {
    Some(words.iter().map(|word| (*word).to_owned()).collect())
}

#[test]
fn current_and_previous_key_can_come_from_commands() {
    let config = EncryptionConfig {
        // A shell would expand `$0`, and the output would not be a key.
        key_command: words(&["printf", "%.0s%s\n", "$0 'x", &"ab".repeat(32)]),
        previous_key_command: words(&[
            "sh",
            "-c",
            "echo a warning >&2; printf $0; printf $0",
            &"cd".repeat(16),
        ]),
        ..EncryptionConfig::default()
    };
    let Masters { current, previous } = Masters::of(&config).unwrap();
    assert!(is_master(current, 0xab) && is_master(previous, 0xcd));
}

#[test]
fn failed_key_command_is_classified_and_reveals_no_secret() {
    let secret = "5ec2e7".repeat(8);
    for (command, is_transient, expected) in [
        (&["sh", "-c", "echo $0; echo $0 >&2; exit 7", &secret][..], true, "exit status: 7"),
        (&["sh", "-c", "kill -9 $$", &secret], true, "signal: 9"),
        (&["sh", "-c", "false | cat", &secret], true, "printed nothing"),
        (&["echo", &secret], false, "64 hexadecimal digits"),
        (&["yes", &secret], false, "more than 4096 bytes"),
        (&["no-such-kms-client", &secret], false, "cannot be started"),
        (&[&format!("echo {secret}")], false, "without a shell"),
        (&[&format!("TOKEN={secret}"), "vault"], false, "without a shell"),
        (&[], false, "names no program"),
    ] {
        let config = EncryptionConfig { key_command: words(command), ..EncryptionConfig::default() };
        let error = Masters::of(&config).unwrap_err();
        assert_eq!(matches!(error, StorageError::KeyUnavailable { .. }), is_transient, "{error}");
        let text = format!("{error} {error:?}");
        assert!(text.contains(expected) && text.contains("encryption.key_command"), "{text}");
        assert!(!text.contains("5ec2e7"), "{text}");
    }
}

#[test]
fn key_command_that_hangs_is_killed_with_its_children() {
    let folder = tempfile::tempdir().unwrap();
    let lock = folder.path().join("lock");
    let config = EncryptionConfig {
        key_command: words(&["sh", "-c", "flock \"$0\" sleep 600; true", lock.to_str().unwrap()]),
        key_command_timeout_ms: 1000,
        ..EncryptionConfig::default()
    };
    let error = Masters::of(&config).unwrap_err();
    assert!(
        matches!(error, StorageError::KeyUnavailable { .. }) && error.to_string().contains("1000 ms"),
        "{error}"
    );
    let locked =
        std::process::Command::new("flock").args(["--timeout", "30"]).arg(&lock).arg("true").status();
    assert!(locked.unwrap().success(), "a child of the command still holds the lock");
}

#[test]
fn keys_are_not_printed() {
    let folder = tempfile::tempdir().unwrap();
    let keyring = sealed(folder.path(), 0xab);
    seal_value(&keyring, &AssociatedData::entry(1), b"");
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
