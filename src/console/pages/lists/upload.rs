//! Saves a file that a browser uploads as `multipart/form-data` (RFC 7578).
//!
//! The file is streamed to disk. Anything beyond the size limit is read and discarded, because a browser shows the response only
//! after it has sent the whole request.
//!
//! This module does not use axum's `Multipart`, because the parser behind it (multer 3.1) first buffers all the data that has
//! arrived. A browser on the same machine sends so fast that the whole file would end up in memory.

use std::fs::File;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use axum::extract::Request;
use axum::http::header::CONTENT_TYPE;
use bytes::Bytes;
use dancu_lists::import::LARGEST_WORKBOOK;
use dancu_ui::language::localize;
use dancu_ui::output::binary;
use futures::{Stream, StreamExt as _};
use memchr::memmem;
use unicode_normalization::UnicodeNormalization as _;

use crate::m;

/// Maximum file size, in bytes.
pub const MAX_FILE_BYTES: u64 = LARGEST_WORKBOOK;

/// Maximum size of a part's headers, in bytes.
const MAX_HEADER_BYTES: usize = 8 << 10;

/// Maximum length of the file name, in characters. It leaves room for the suffixes that are appended later.
const MAX_NAME_CHARS: usize = 60;

/// Why an upload failed.
#[derive(Debug)]
pub enum Refusal {
    /// No file was chosen.
    Missing,
    /// The file is larger than [`MAX_FILE_BYTES`].
    TooLarge,
    /// Other users' lists take all the room.
    Busy,
    /// The browser did not send the whole file.
    Truncated,
    /// The file cannot be written.
    Disk(io::Error),
}

impl Refusal {
    /// The translated message.
    pub fn text(&self) -> String {
        match self {
            Self::Missing => localize(m::UPLOAD_NO_FILE),
            Self::TooLarge => localize(m::UploadTooLarge { size: binary(MAX_FILE_BYTES) }),
            Self::Busy => localize(m::UPLOAD_BUSY),
            Self::Truncated => localize(m::UPLOAD_TRUNCATED),
            Self::Disk(error) => localize(m::UploadDiskError { error }),
        }
    }
}

/// Saves the uploaded file in `directory` under its original name.
///
/// # Errors
/// See [`Refusal`].
pub async fn save(request: Request, directory: &Path) -> Result<PathBuf, Refusal> {
    let kind = request.headers().get(CONTENT_TYPE).and_then(|kind| kind.to_str().ok()).unwrap_or_default();
    let (_, boundary) = kind.split_once("boundary=").ok_or(Refusal::Missing)?;
    let boundary = boundary.split(';').next().unwrap_or_default().trim_matches('"').to_owned();
    let mut form = Form::new(request.into_body().into_data_stream());
    let saved = form.save(&boundary, directory, MAX_FILE_BYTES).await;
    form.drop_rest().await;
    saved
}

/// Reads an upload without saving it.
pub async fn discard(request: Request) {
    Form::new(request.into_body().into_data_stream()).drop_rest().await;
}

/// A streaming parser of a multipart body.
struct Form<S> {
    body: S,
    /// Bytes that were received but not yet consumed.
    buffer: Vec<u8>,
}

impl<E, S: Stream<Item = Result<Bytes, E>> + Unpin> Form<S> {
    /// Starts the buffer with CRLF, so that the first delimiter looks like all later ones.
    fn new(body: S) -> Self {
        Self { body, buffer: b"\r\n".to_vec() }
    }

    async fn save(&mut self, boundary: &str, directory: &Path, max_bytes: u64) -> Result<PathBuf, Refusal> {
        let delimiter = format!("\r\n--{boundary}");
        self.until(delimiter.as_bytes(), |_| {}).await?;
        loop {
            let mut headers = Vec::new();
            let mut keep = |bytes: &[u8]| {
                let room = MAX_HEADER_BYTES.saturating_sub(headers.len());
                headers.extend_from_slice(&bytes[..bytes.len().min(room)]);
            };
            // After the last part there are no headers.
            self.until(b"\r\n\r\n", &mut keep).await.map_err(|_| Refusal::Missing)?;
            let Some(name) = name(&String::from_utf8_lossy(&headers)) else {
                self.until(delimiter.as_bytes(), |_| {}).await?;
                continue;
            };
            let path = directory.join(name);
            let mut file = File::create(&path).map_err(Refusal::Disk)?;
            let (mut size, mut written) = (0, Ok(()));
            let write = |bytes: &[u8]| {
                size += bytes.len() as u64;
                if size <= max_bytes && written.is_ok() {
                    written = file.write_all(bytes);
                }
            };
            self.until(delimiter.as_bytes(), write).await?;
            return match written {
                _ if size > max_bytes => Err(Refusal::TooLarge),
                Err(error) => Err(Refusal::Disk(error)),
                Ok(()) => Ok(path),
            };
        }
    }

    /// Passes everything before the next occurrence of `mark` to `pass`, and consumes the mark.
    async fn until(&mut self, mark: &[u8], mut pass: impl FnMut(&[u8])) -> Result<(), Refusal> {
        loop {
            if let Some(at) = memmem::find(&self.buffer, mark) {
                pass(&self.buffer[..at]);
                self.buffer.drain(..at + mark.len());
                return Ok(());
            }
            // Keep the end of the buffer, which may be the start of the mark.
            let whole = self.buffer.len().saturating_sub(mark.len() - 1);
            pass(&self.buffer[..whole]);
            self.buffer.drain(..whole);
            let Some(Ok(bytes)) = self.body.next().await else { return Err(Refusal::Truncated) };
            self.buffer.extend_from_slice(&bytes);
        }
    }

    async fn drop_rest(&mut self) {
        while let Some(Ok(_)) = self.body.next().await {}
    }
}

/// The sanitized file name from a part's headers; `None` if the part is not a file or no file was chosen.
fn name(headers: &str) -> Option<String> {
    let (_, name) = headers.split_once("filename=\"")?;
    let name = name.split('"').next().filter(|name| !name.is_empty())?;
    // Some browsers send the whole path.
    let name = name.rsplit(['/', '\\']).next().unwrap_or_default();
    let name: Vec<char> = name.nfc().filter(|c| !c.is_control()).collect();
    let name: String = name[name.len().saturating_sub(MAX_NAME_CHARS)..].iter().collect();
    Some(if name.trim_matches('.').is_empty() { "list".to_owned() } else { name })
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use futures::stream;

    use super::*;

    /// Saves a form that arrives in chunks of `piece` bytes, and reads the file back.
    async fn saved(form: &[u8], piece: usize, max_bytes: u64) -> Result<(String, Vec<u8>), Refusal> {
        let directory = tempfile::tempdir().unwrap();
        let pieces = form.chunks(piece).map(|piece| Ok::<_, Infallible>(Bytes::copy_from_slice(piece)));
        let path = Form::new(stream::iter(pieces)).save("B", directory.path(), max_bytes).await?;
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        Ok((name, std::fs::read(path).unwrap()))
    }

    #[tokio::test]
    async fn file_is_saved_however_the_form_is_divided() {
        // The content contains prefixes of the delimiter.
        let content = b"\r\n--\r\n--A\r\n\0\r\n-";
        let form = [
            b"--B\r\nContent-Disposition: form-data; name=\"other\"\r\n\r\ntext\r\n--B\r\n",
            &b"Content-Disposition: form-data; name=\"list\"; filename=\"C:\\danh sa\xcc\x81ch.xlsx\"\r\n\r\n"[..],
            content,
            b"\r\n--B--\r\n",
        ]
        .concat();
        for piece in 1..form.len() {
            let (name, read) = saved(&form, piece, 100).await.unwrap();
            assert_eq!((name.as_str(), read.as_slice()), ("danh sách.xlsx", &content[..]), "{piece}");
        }
        assert!(matches!(saved(&form, 7, content.len() as u64 - 1).await, Err(Refusal::TooLarge)));
        assert!(matches!(saved(&form[..form.len() - 9], 7, 100).await, Err(Refusal::Truncated)));
        for nothing in [
            &b""[..],
            b"--B--\r\n",
            b"--B\r\nContent-Disposition: form-data; name=\"list\"; filename=\"\"\r\n\r\n\r\n--B--\r\n",
        ] {
            assert!(matches!(saved(nothing, 7, 100).await, Err(Refusal::Missing | Refusal::Truncated)));
        }
    }

    #[test]
    fn file_name_cannot_escape_the_directory() {
        let name = |given: &str| name(&format!("name=\"list\"; filename=\"{given}\""));
        for (given, expected) in [
            ("people.csv", "people.csv"),
            ("../../etc/passwd", "passwd"),
            ("..", "list"),
            ("a/", "list"),
            ("a\0b\r\n.csv", "ab.csv"),
        ] {
            assert_eq!(name(given).as_deref(), Some(expected));
        }
        assert_eq!(name(&"ê".repeat(500)).unwrap().chars().count(), MAX_NAME_CHARS);
        assert_eq!(name(""), None);
    }
}
