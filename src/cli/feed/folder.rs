//! Stores a change feed as files in a directory, for offices behind a firewall and for transport on removable media.
//!
//! The feed is split into numbered data files. Each complete data file has a signed manifest. In this example, two data files
//! are complete, and a third is in progress:
//!
//! ```text
//! 00000000.json     the number of complete data files
//! 00000001.ndjson   data file 1: lines of the feed
//! 00000001.json     manifest 1: the SHA-256 of data file 1, and the cursor from which the feed continues after that file
//! 00000001.sig      the agency's signature of manifest 1
//! 00000002.ndjson   data file 2
//! 00000002.json     manifest 2: like manifest 1, but it also has the SHA-256 of the previous manifest
//! 00000002.sig      the agency's signature of manifest 2
//! 00000003.ndjson   data file 3, which is still being written and has no manifest yet
//! LOCK              locked by the command that writes the directory
//! ```
//!
//! A data file is complete once its manifest exists. After a crash, the command resumes from the cursor in the last manifest and
//! rewrites the incomplete data file, so no line appears in two files.
//!
//! The manifests form a hash chain, which reveals missing and modified files. The chain alone cannot reveal that the newest
//! files are missing, for example because copying the directory was interrupted. `00000000.json` covers that case. Its name
//! sorts first, so it is copied first, and it says how many data files to expect.
//!
//! Each manifest is signed with the key of the agency's certificate, so that others can verify who wrote the files.
//!
//! `dancu feed follow --to` writes such a directory, and `dancu feed check` verifies it.

use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::{fs, io};

use dancu_proto::registry::{FeedCursor, FollowResponse};
use dancu_runtime::machine::now_ms;
use dancu_runtime::tls::{Principal, Signature, Tls};
use dancu_sha256::{Sha256, hex};
use dancu_ui::failure::{create_private, file_failure};
use dancu_ui::output::{Output, yes_or_no};
use dancu_ui::{Failure, time};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::files::{create_private_dir, lock, pretty, read, write};
use super::{cursor_text, parse_cursor};

/// Size at which a file is completed, in bytes.
const MAX_FILE_BYTES: u64 = 64 << 20;

/// The manifest of a complete file.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Manifest {
    feed: String,
    pub(super) number: u64,
    lines: u64,
    bytes: u64,
    /// SHA-256 of the file, in hexadecimal digits.
    pub(super) sha256: String,
    /// SHA-256 of the previous manifest; empty in the first one.
    pub(super) previous: String,
    pub(super) complete_revision: u64,
    /// The cursor after the last line of the file; see [`cursor_text`].
    cursor: String,
    /// When the file was completed, in milliseconds since 1970-01-01T00:00:00Z.
    #[serde(default)]
    pub(super) written_at_ms: u64,
}

/// Writer for a feed directory. Holds the directory's lock and the file in progress.
pub struct FeedDirectory {
    path: PathBuf,
    feed: String,
    /// Signs the manifests; absent in a cluster without certificates.
    signer: Option<Arc<Tls>>,
    /// The number of complete files.
    files: u64,
    /// SHA-256 of the last manifest.
    last: String,
    _lock: File,
    open: Option<OpenFile>,
    cursor: Option<FeedCursor>,
    complete_revision: u64,
}

struct OpenFile {
    file: BufWriter<File>,
    hash: Sha256,
    lines: u64,
    bytes: u64,
}

pub(super) fn data_path(folder: &Path, number: u64) -> PathBuf {
    folder.join(format!("{number:08}.ndjson"))
}

fn manifest_path(folder: &Path, number: u64) -> PathBuf {
    folder.join(format!("{number:08}.json"))
}

pub(super) fn signature_path(folder: &Path, number: u64) -> PathBuf {
    folder.join(format!("{number:08}.sig"))
}

/// Reads a manifest and returns it with its raw bytes, or `None` if it does not exist.
pub(super) fn manifest(folder: &Path, number: u64) -> Result<Option<(Manifest, Vec<u8>)>, Failure> {
    read(&manifest_path(folder, number))
}

/// The content of `00000000.json`.
#[derive(Serialize, Deserialize)]
struct Contents {
    feed: String,
    files: u64,
}

/// Returns the number of files that were completed in a directory, including any that are now missing. Returns 0 for a directory
/// that version 0.2.0 wrote.
pub(super) fn completed(folder: &Path) -> Result<u64, Failure> {
    Ok(read(&manifest_path(folder, 0))?.map_or(0, |(Contents { files, .. }, _)| files))
}

/// Returns the highest manifest number, or 0 if there is no manifest.
pub(super) fn newest(folder: &Path) -> Result<u64, Failure> {
    let mut newest: u64 = 0;
    for entry in fs::read_dir(folder).map_err(|error| file_failure("read", folder, &error))? {
        let name = entry.map_err(|error| file_failure("read", folder, &error))?.file_name();
        let number =
            name.to_str().and_then(|name| name.strip_suffix(".json")).and_then(|number| number.parse().ok());
        newest = newest.max(number.unwrap_or(0));
    }
    Ok(newest)
}

impl FeedDirectory {
    /// Opens the directory, creating it if necessary.
    ///
    /// # Errors
    /// If the directory cannot be read, holds a different feed, or is locked by another command.
    pub fn open(path: &Path, feed: &str, signer: Option<Arc<Tls>>) -> Result<Self, Failure> {
        create_private_dir(path)?;
        let lock = lock(path)?;
        let last = match newest(path)? {
            0 => None,
            number => manifest(path, number)?,
        };
        if let Some((other, _)) = last.as_ref().filter(|(last, _)| last.feed != feed) {
            let text = format!("{} holds the feed {}: specify another directory", path.display(), other.feed);
            return Err(Failure::Input(text));
        }
        let (files, last, cursor, complete_revision) = match last {
            None => Default::default(),
            Some((last, bytes)) => {
                let hash = hex(&Sha256::digest(&bytes));
                (last.number, hash, parse_cursor(&last.cursor), last.complete_revision)
            }
        };
        let (path, feed) = (path.to_owned(), feed.to_owned());
        Ok(Self { path, feed, signer, files, last, _lock: lock, open: None, cursor, complete_revision })
    }

    /// The cursor from which to continue.
    pub fn cursor(&self) -> Option<FeedCursor> {
        self.cursor.clone()
    }

    /// The last complete revision.
    pub fn complete_revision(&self) -> u64 {
        self.complete_revision
    }

    /// The number of complete files.
    pub fn files(&self) -> u64 {
        self.files
    }

    /// Whether the file in progress has reached the size limit.
    pub fn is_full(&self) -> bool {
        self.open.as_ref().is_some_and(|open| open.bytes >= MAX_FILE_BYTES)
    }

    /// Writes the lines of a message.
    ///
    /// # Errors
    /// When they cannot be written.
    pub fn take(&mut self, lines: &[Value], message: &FollowResponse) -> Result<(), Failure> {
        let path = data_path(&self.path, self.files() + 1);
        let failed = |error: io::Error| file_failure("write", &path, &error);
        if !lines.is_empty() && self.open.is_none() {
            let file = BufWriter::new(create_private(&path).map_err(failed)?);
            self.open = Some(OpenFile { file, hash: Sha256::new(), lines: 0, bytes: 0 });
        }
        if let Some(open) = &mut self.open {
            for line in lines {
                let line = format!("{line}\n");
                open.file.write_all(line.as_bytes()).map_err(failed)?;
                open.hash.update(&line);
                open.lines += 1;
                open.bytes += line.len() as u64;
            }
        }
        self.cursor.clone_from(&message.cursor);
        if message.complete_revision != 0 {
            self.complete_revision = message.complete_revision;
        }
        Ok(())
    }

    /// Completes the file in progress, if there is one. The file is synced before its manifest is written.
    ///
    /// # Errors
    /// If a file cannot be written, or the manifest cannot be signed.
    pub fn finish(&mut self) -> Result<(), Failure> {
        let Some(OpenFile { mut file, hash, lines, bytes }) = self.open.take() else { return Ok(()) };
        let number = self.files() + 1;
        let path = data_path(&self.path, number);
        let synced = file.flush().and_then(|()| file.get_ref().sync_all());
        synced.map_err(|error| file_failure("write", &path, &error))?;
        let manifest = Manifest {
            feed: self.feed.clone(),
            number,
            lines,
            bytes,
            sha256: hex(&hash.finalize()),
            previous: self.last.clone(),
            complete_revision: self.complete_revision,
            cursor: cursor_text(self.cursor.as_ref()),
            written_at_ms: now_ms(),
        };
        let text = pretty(&manifest);
        if let Some(signer) = &self.signer {
            let signature = signer.sign(&text).map_err(Failure::Fault)?;
            write(&signature_path(&self.path, number), &pretty(&signature))?;
        }
        write(&manifest_path(&self.path, number), &text)?;
        let contents = Contents { feed: self.feed.clone(), files: number };
        write(&manifest_path(&self.path, 0), &pretty(&contents))?;
        (self.files, self.last) = (number, hex(&Sha256::digest(&text)));
        Ok(())
    }
}

/// Options of the command.
#[derive(clap::Args)]
pub struct Check {
    /// The directory
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// Also verify who created the files, with the CA that issued the agency's certificate, PEM
    #[arg(long, value_name = "FILE")]
    authority: Option<PathBuf>,
}

/// Summary of the files that have been verified so far.
#[derive(Default)]
struct Verified {
    files: u64,
    complete_revision: u64,
    /// When the last file was completed, in milliseconds since 1970-01-01T00:00:00Z.
    written_at_ms: u64,
    /// SHA-256 of the last manifest.
    last: String,
    /// The subject of the certificate that signed all manifests.
    signer: Option<Principal>,
}

/// Checks that all completed files exist and are unmodified. If a CA is given, one agency must have signed all manifests.
///
/// An outdated but intact copy of the directory passes the check, so the output includes the time of the last file.
///
/// # Errors
/// When a file cannot be read.
pub fn run(args: &Check, output: &Output) -> Result<ExitCode, Failure> {
    let (verified, problem) = check(&args.folder, args.authority.as_deref())?;
    let Verified { files, complete_revision, written_at_ms, signer, .. } = &verified;
    let signer = signer.as_ref().map(Principal::to_string);
    output.result(
        || {
            json!({
                "whole": problem.is_none(),
                "problem": problem,
                "files": files,
                "complete_revision": complete_revision,
                "written_at": (*written_at_ms != 0).then(|| time::utc(*written_at_ms)),
                "signed_by": signer,
            })
        },
        || {
            let written = time::local(*written_at_ms);
            let whole =
                format!("intact: {files} files until {written}, complete to revision {complete_revision}");
            match (&problem, &signer) {
                (Some(problem), _) => format!("not whole: {problem}"),
                (None, Some(signer)) => format!("{whole}, made by {signer}"),
                (None, None) => format!("{whole}; add --authority to verify who signed them"),
            }
        },
    )?;
    Ok(yes_or_no(problem.is_none()))
}

/// Verifies the files in order. Returns the summary of the valid files, and the first problem, if any.
fn check(folder: &Path, authority: Option<&Path>) -> Result<(Verified, Option<String>), Failure> {
    let mut verified = Verified::default();
    for number in 1..=newest(folder)?.max(completed(folder)?).max(1) {
        if let Err(problem) = verified.add(folder, number, authority)? {
            return Ok((verified, Some(problem)));
        }
    }
    Ok((verified, None))
}

impl Verified {
    /// Verifies the next file and adds it to the summary. The inner error describes a failed verification.
    fn add(
        &mut self,
        folder: &Path,
        number: u64,
        authority: Option<&Path>,
    ) -> Result<Result<(), String>, Failure> {
        let Some((manifest, bytes)) = manifest(folder, number)? else {
            return Ok(Err(format!("manifest {number} is missing")));
        };
        if manifest.previous != self.last || manifest.number != number {
            return Ok(Err(format!("manifest {number} does not follow the one before")));
        }
        if !is_unchanged(&data_path(folder, number), &manifest)? {
            return Ok(Err(format!("file {number} is missing or was changed")));
        }
        if let Some(authority) = authority {
            match (signer(&signature_path(folder, number), (&manifest, &bytes), authority), &self.signer) {
                (Err(why), _) => {
                    return Ok(Err(format!("the signer of manifest {number} is unknown: {why}")));
                }
                (Ok(signer), Some(first)) if signer != *first => {
                    return Ok(Err(format!("manifest {number} is by {signer}, not by {first}")));
                }
                (Ok(signer), _) => self.signer = Some(signer),
            }
        }
        self.last = hex(&Sha256::digest(&bytes));
        (self.files, self.complete_revision) = (number, manifest.complete_revision);
        self.written_at_ms = manifest.written_at_ms;
        Ok(Ok(()))
    }
}

/// Verifies the signature of a manifest and returns the signer, or the reason why verification failed.
fn signer(path: &Path, (manifest, bytes): (&Manifest, &[u8]), authority: &Path) -> Result<Principal, String> {
    let text = fs::read(path).map_err(|error| format!("{}: {error}", path.display()))?;
    let signature: Signature =
        serde_json::from_slice(&text).map_err(|error| format!("{}: {error}", path.display()))?;
    signature.signer(bytes, authority, manifest.written_at_ms)
}

fn is_unchanged(path: &Path, manifest: &Manifest) -> Result<bool, Failure> {
    let mut hash = Sha256::new();
    match File::open(path).and_then(|mut file| io::copy(&mut file, &mut hash)) {
        Ok(_) => Ok(hex(&hash.finalize()) == manifest.sha256),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(file_failure("read", path, &error)),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use dancu_proto::registry::{FeedCursor, FollowResponse};
    use dancu_runtime::tls::authority::Authority;
    use dancu_runtime::tls::{Tls, TrustDomain};

    use super::*;
    use crate::feed::folder::FeedDirectory;

    fn message(revision: u64) -> FollowResponse {
        let cursor = FeedCursor { revision, ..FeedCursor::default() };
        FollowResponse { cursor: Some(cursor), complete_revision: revision, ..FollowResponse::default() }
    }

    fn write(files: &mut FeedDirectory, revision: u64) {
        files.take(&[json!({ "complete": revision })], &message(revision)).unwrap();
        files.finish().unwrap();
    }

    fn is_whole(folder: &Path) -> bool {
        check(folder, None).unwrap().1.is_none()
    }

    #[test]
    fn directory_resumes_after_its_last_manifest_and_detects_changes() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path();
        let open = |feed| FeedDirectory::open(path, feed, None);
        let mut files = open("tax").unwrap();
        assert!(files.cursor().is_none() && !is_whole(path));
        (1..=3).for_each(|revision| write(&mut files, revision));
        // A crash leaves a file without a manifest, which is written again.
        files.take(&[json!({ "complete": 4 })], &message(4)).unwrap();
        drop(files);
        let mut files = open("tax").unwrap();
        assert_eq!((files.cursor().unwrap().revision, files.files()), (3, 3));
        write(&mut files, 5);
        assert!(is_whole(path));
        assert_eq!(fs::read_to_string(data_path(path, 4)).unwrap(), "{\"complete\":5}\n");
        assert!(open("tax").is_err(), "another command writes");
        drop(files);
        assert!(open("health").is_err(), "a folder has one feed");
        fs::write(data_path(path, 2), "{\"complete\":9}\n").unwrap();
        assert!(!is_whole(path));
        fs::write(data_path(path, 2), "{\"complete\":2}\n").unwrap();
        assert!(is_whole(path));
        fs::remove_file(path.join("00000002.json")).unwrap();
        assert!(!is_whole(path));
    }

    #[test]
    fn missing_last_files_are_detected() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path();
        let mut files = FeedDirectory::open(path, "tax", None).unwrap();
        (1..=3).for_each(|revision| write(&mut files, revision));
        drop(files);
        fs::remove_file(path.join("00000003.json")).unwrap();
        fs::remove_file(data_path(path, 3)).unwrap();
        let (verified, problem) = check(path, None).unwrap();
        assert_eq!((verified.files, problem.as_deref()), (2, Some("manifest 3 is missing")));
        // Version 0.2.0 did not write this file.
        fs::remove_file(path.join("00000000.json")).unwrap();
        assert!(is_whole(path));
        // Once the files have been moved to removable media, the next file starts with a snapshot.
        let mut files = FeedDirectory::open(path, "tax", None).unwrap();
        write(&mut files, 4);
        drop(files);
        for number in 1..=3 {
            fs::remove_file(path.join(format!("{number:08}.json"))).unwrap();
        }
        assert!(!is_whole(path));
        assert!(FeedDirectory::open(path, "tax", None).unwrap().cursor().is_none());
    }

    #[test]
    fn signatures_prove_who_made_a_folder() {
        let folder = tempfile::tempdir().unwrap();
        let (files, root) = (folder.path().join("files"), folder.path().join("certs"));
        let authority = Authority::init(&root, TrustDomain::Clients, 10).unwrap();
        let tls = |id| {
            let certificate = authority.issue(&Principal::agency(id), &[], 5).unwrap();
            Some(Arc::new(Tls::load(&certificate, None).unwrap()))
        };
        let authority = root.join("clients/authority.pem");
        let made_by = || {
            let (verified, problem) = check(&files, Some(&authority)).unwrap();
            problem.map_or_else(|| Ok(verified.signer.unwrap().to_string()), Err)
        };
        let mut tax = FeedDirectory::open(&files, "tax", tls("TAX")).unwrap();
        write(&mut tax, 1);
        write(&mut tax, 2);
        assert_eq!(made_by(), Ok(Principal::agency("TAX").to_string()));
        // Another agency, which does not have the first agency's key, appends a file and its manifest.
        drop(tax);
        let forged = FeedDirectory::open(&files, "tax", tls("BANK")).map(|mut files| write(&mut files, 3));
        assert!(forged.is_ok() && is_whole(&files));
        assert!(made_by().unwrap_err().starts_with("manifest 3 is by "));
        fs::remove_file(signature_path(&files, 3)).unwrap();
        assert!(made_by().unwrap_err().starts_with("the signer of manifest 3 is unknown"));
    }
}
