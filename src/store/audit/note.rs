//! Writes audit log checkpoints in the format that public witnesses use. A *checkpoint* is a signed statement of a log's size and
//! Merkle root. A *witness* is an independent service that cosigns a checkpoint if it is consistent with the earlier ones.
//!
//! The format is a C2SP tlog-checkpoint (<https://c2sp.org/tlog-checkpoint>) inside a C2SP signed note
//! (<https://c2sp.org/signed-note>):
//!
//! ```text
//! dancu/<cluster id>/audit/<node id>
//! <number of records>
//! <Merkle root, in base64>
//!
//! — <key name> <key id and signature, in base64>
//! ```
//!
//! The first line identifies the log (its *origin*), and is also the name of the node's key. The last line has the four-byte id
//! of that key, followed by the Ed25519 signature of the first three lines. A witness appends its own signature lines.
//!
//! The node uses the same key to sign checkpoints in this format and in dancu's own format ([`super::checkpoint`]). The two
//! formats have different first lines, so one cannot be mistaken for the other.
//!
//! A checkpoint does not contain the public key. A verifier must obtain the key separately, as one line of the form
//! `<key name>+<key id>+<key>`.

use std::fmt;
use std::str::FromStr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use dancu_proto::registry::Checkpoint;
use dancu_sha256::{Sha256, hex};
use ring::signature::{ED25519, UnparsedPublicKey};

use super::merkle::Hash;

/// The signature type of Ed25519.
const TYPE: u8 = 1;

/// Maximum number of signatures checked: the specification requires at least 16.
const SIGNATURES: usize = 100;

/// The signed text of a checkpoint.
pub fn text(checkpoint: &Checkpoint) -> String {
    let root = BASE64.encode(&checkpoint.root);
    format!("{}\n{}\n{root}\n", origin(checkpoint), checkpoint.size)
}

fn origin(checkpoint: &Checkpoint) -> String {
    format!("dancu/{}/audit/{}", checkpoint.cluster_id, checkpoint.node_id)
}

/// Formats a checkpoint as a signed note. Returns `None` if the node that signed it did not support notes.
pub fn of(checkpoint: &Checkpoint) -> Option<String> {
    let key = VerifierKey::of(checkpoint)?;
    let signature = BASE64.encode([&key.id()[..], &checkpoint.note_signature].concat());
    let signed = !checkpoint.note_signature.is_empty();
    signed.then(|| format!("{}\n\u{2014} {} {signature}\n", text(checkpoint), key.name))
}

/// A key for verifying notes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerifierKey {
    /// The key's name, which must be non-empty and contain no whitespace or plus signs.
    pub name: String,
    /// The Ed25519 key.
    pub public_key: [u8; 32],
}

impl VerifierKey {
    /// The key of a checkpoint's node.
    pub fn of(checkpoint: &Checkpoint) -> Option<Self> {
        Some(Self { name: origin(checkpoint), public_key: checkpoint.public_key[..].try_into().ok()? })
    }

    fn id(&self) -> [u8; 4] {
        let name = Sha256::new().chain_update(&self.name);
        let [a, b, c, d, ..] = name.chain_update([b'\n', TYPE]).chain_update(self.public_key).finalize();
        [a, b, c, d]
    }
}

impl fmt::Display for VerifierKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let key = BASE64.encode([&[TYPE][..], &self.public_key].concat());
        write!(f, "{}+{}+{key}", self.name, hex(&self.id()))
    }
}

impl FromStr for VerifierKey {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut parts = text.splitn(3, '+');
        let (Some(name), Some(id), Some(key)) = (parts.next(), parts.next(), parts.next()) else {
            return Err("a key is written NAME+ID+KEY");
        };
        let key = BASE64.decode(key).map_err(|_| "the last part of a key is base64")?;
        let Some((&TYPE, public_key)) = key.split_first() else { return Err("this is not an Ed25519 key") };
        let public_key = public_key.try_into().map_err(|_| "an Ed25519 key has 32 bytes")?;
        let key = Self { name: name.to_owned(), public_key };
        if !is_name(name) || hex(&key.id()) != id {
            return Err("the name and the id do not match the key");
        }
        Ok(key)
    }
}

fn is_name(name: &str) -> bool {
    !name.is_empty() && !name.contains(|c: char| c.is_whitespace() || c == '+')
}

/// The content of a checkpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Head {
    /// The origin of the log.
    pub origin: String,
    /// Number of records.
    pub size: u64,
    /// The root of the Merkle tree over them.
    pub root: Hash,
}

impl FromStr for Head {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let lines = text.strip_suffix('\n').ok_or("its last line has no line feed")?;
        let lines: Vec<&str> = lines.split('\n').collect();
        let [origin, size, root, ..] = lines[..] else { return Err("a checkpoint has three lines") };
        if lines.contains(&"") {
            return Err("a line of a checkpoint is empty");
        }
        let number: u64 = size.parse().map_err(|_| "its size is not a number")?;
        let root = BASE64.decode(root).ok().and_then(|root| Hash::try_from(&root[..]).ok());
        if number.to_string() != size {
            return Err("its size is written with signs or zeros in front");
        }
        let root = root.ok_or("its root is not 32 bytes in base64")?;
        Ok(Self { origin: origin.to_owned(), size: number, root })
    }
}

/// Verifies that `key` signed a note, and returns the note's text. Signatures by other keys are ignored.
///
/// # Errors
/// The reason why the note is not valid.
pub fn signed<'a>(note: &'a str, key: &VerifierKey) -> Result<&'a str, &'static str> {
    if note.contains(|c: char| c < ' ' && c != '\n') {
        return Err("a note has no control characters but line feeds");
    }
    let end = note.rfind("\n\n").ok_or("this is not a signed note: it has no blank line")?;
    let (text, signatures) = (&note[..=end], &note[end + 2..]);
    let lines = signatures.strip_suffix('\n').ok_or("its last line has no line feed")?;
    let mut verified = false;
    for (number, line) in lines.split('\n').enumerate() {
        let (name, signature) = signature(line).ok_or("a line after the blank line is not a signature")?;
        if number == SIGNATURES {
            return Err("it has more than 100 signatures");
        }
        let Some((id, signature)) = signature.split_first_chunk() else {
            return Err("a signature is too short");
        };
        if name != key.name || *id != key.id() {
            continue;
        }
        let public_key = UnparsedPublicKey::new(&ED25519, &key.public_key);
        public_key.verify(text.as_bytes(), signature).map_err(|_| "its signature is invalid")?;
        verified = true;
    }
    if verified { Ok(text) } else { Err("this key did not sign it") }
}

fn signature(line: &str) -> Option<(&str, Vec<u8>)> {
    let (name, signature) = line.strip_prefix("\u{2014} ")?.split_once(' ')?;
    Some((name, BASE64.decode(signature).ok()?)).filter(|_| is_name(name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit::checkpoint::{Key, is_signed};
    use crate::audit::log::Owner;
    use crate::audit::merkle::{self, Frontier};

    /// The example from the signed note specification.
    const KEY: &str = "example.com/foo+530d903a+AekyeRrm56hApGFkyQR4ZCbV54Id2LKaANYcrnKv3U2k";
    const NOTE: &str = "This is an example message.\n\n\u{2014} example.com/foo \
        Uw2QOkn8srV1yJGh2VYRlL1Tnagv1YEq6TfXppzi2ONncAlTgK7Ztg1ERYNZXsYjOBH3mFXmRKuwHjG1Yu72IneyaQM=\n";

    #[test]
    fn example_of_the_signed_note_specification_is_verified() {
        let key: VerifierKey = KEY.parse().unwrap();
        assert_eq!((key.name.as_str(), key.to_string().as_str()), ("example.com/foo", KEY));
        assert_eq!(signed(NOTE, &key), Ok("This is an example message.\n"));
        // Other signatures are ignored: one with the same name, and one of a witness.
        let others = "\u{2014} example.com/foo AAAAAAAA\n\u{2014} witness.example AQIDBAUG\n";
        assert!(signed(&[NOTE, others].concat(), &key).is_ok());
        for edited in [
            NOTE.replace("example message", "example massage"),
            NOTE.replace("Uw2QOkn8", "Uw2QOkn9"),
            NOTE.replace("Uw2QOkn8", "Uw2QO0n8"),
            NOTE.replace('\u{2014}', "-"),
            NOTE.replace("\n\n", "\n"),
            NOTE.replace('\n', "\r\n"),
            NOTE.trim_end().to_owned(),
            [NOTE, "\n"].concat(),
            [NOTE, &others.repeat(60)].concat(),
            String::new(),
        ] {
            assert!(signed(&edited, &key).is_err(), "{edited}");
        }
        for edited in [
            "",
            "a+b",
            &KEY[1..],
            KEY.replace("530d", "530e").as_str(),
            KEY.replace("+Ae", "+Be").as_str(),
            &KEY[..60],
        ] {
            assert!(edited.parse::<VerifierKey>().is_err(), "{edited}");
        }
    }

    /// Uses the example from the checkpoint specification.
    #[test]
    fn example_of_the_checkpoint_specification_is_parsed() {
        let text = "example.com/behind-the-sofa\n20852163\nCsUYapGGPo4dkMgIAUqom/Xajj7h2fB2MPA3j2jxq2I=\n";
        let head: Head = text.parse().unwrap();
        assert_eq!((head.origin.as_str(), head.size), ("example.com/behind-the-sofa", 20_852_163));
        assert!(hex(&head.root).starts_with("0ac5186a91863e8e"));
        assert_eq!([text, "an extension\n"].concat().parse(), Ok(head));
        for edited in [
            text.replace("20852163", "020852163"),
            text.replace("20852163", "+20852163"),
            text.replace("20852163", ""),
            text.replace("q2I=", "q2I"),
            text.replace("CsUY", ""),
            text.trim_end().to_owned(),
            [text, "\n"].concat(),
            "a\n1\n".to_owned(),
        ] {
            assert!(edited.parse::<Head>().is_err(), "{edited}");
        }
    }

    #[test]
    fn node_signs_its_checkpoint_as_a_note_too() {
        let folder = tempfile::tempdir().unwrap();
        let owner = Owner { cluster_id: "a-cluster".to_owned(), node_id: 3 };
        let mut tree = Frontier::default();
        tree.push(merkle::leaf(b"a record"), |_| ());
        let checkpoint = Key::open(folder.path(), true).unwrap().sign(&owner, &tree, 17);
        let (note, key) = (of(&checkpoint).unwrap(), VerifierKey::of(&checkpoint).unwrap());
        assert_eq!(key.to_string().parse(), Ok(key.clone()));
        let head: Head = signed(&note, &key).unwrap().parse().unwrap();
        let expected = Head { origin: "dancu/a-cluster/audit/3".to_owned(), size: 1, root: tree.root() };
        assert_eq!(head, expected);
        let before = Checkpoint { note_signature: bytes::Bytes::new(), ..checkpoint.clone() };
        assert!(is_signed(&before) && of(&before).is_none(), "a checkpoint of the first release");
        assert!(!is_signed(&Checkpoint { note_signature: vec![0; 64].into(), ..checkpoint }));
    }
}
