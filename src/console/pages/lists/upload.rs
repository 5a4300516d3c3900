//! Saves the file of a form, which a browser sends as `multipart/form-data` (RFC 7578).
//!
//! The file goes to the disk piece by piece. What is too much is read and dropped, because a browser shows an answer only after it has
//! sent everything.
//!
//! Not by axum's `Multipart`: multer 3.1, behind it, first takes everything into memory that has arrived, which for a local browser is the
//! whole file.

use std::fs::File;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use axum::extract::Request;
use axum::http::header::CONTENT_TYPE;
use bytes::Bytes;
use dancu_lists::import::LARGEST_WORKBOOK;
use dancu_ui::language::{fill, tr};
use dancu_ui::output::binary;
use futures::{Stream, StreamExt as _};
use memchr::memmem;
use unicode_normalization::UnicodeNormalization as _;

/// The most bytes of a file.
pub const MOST: u64 = LARGEST_WORKBOOK;

/// The most bytes of the headers of a part.
const HEADERS: usize = 8 << 10;

/// The most characters of a file's name: other endings are added to it.
const NAME: usize = 60;

/// Why there is no file.
#[derive(Debug)]
pub enum Refusal {
    /// None was chosen.
    Missing,
    /// It has more than [`MOST`] bytes.
    TooLarge,
    /// The browser did not send all of it.
    Cut,
    /// It cannot be written.
    Disk(io::Error),
}

impl Refusal {
    /// The reason in words.
    pub fn text(&self) -> String {
        match self {
            Self::Missing => tr("Choose a file first.").to_owned(),
            Self::TooLarge => {
                let text =
                    "The file is larger than {}: divide it, or compare it with the command dancu check.";
                fill(text, &[&binary(MOST)])
            }
            Self::Cut => tr("The browser did not send the whole file: choose it again.").to_owned(),
            Self::Disk(error) => fill("The file cannot be kept on this machine: {}", &[error]),
        }
    }
}

/// Saves the file of the form in a folder, by its own name.
///
/// # Errors
/// See [`Refusal`].
pub async fn save(request: Request, folder: &Path) -> Result<PathBuf, Refusal> {
    let kind = request.headers().get(CONTENT_TYPE).and_then(|kind| kind.to_str().ok()).unwrap_or_default();
    let (_, boundary) = kind.split_once("boundary=").ok_or(Refusal::Missing)?;
    let boundary = boundary.split(';').next().unwrap_or_default().trim_matches('"').to_owned();
    let mut form = Form::new(request.into_body().into_data_stream());
    let saved = form.save(&boundary, folder, MOST).await;
    form.drop_rest().await;
    saved
}

/// The rest of a form.
struct Form<S> {
    body: S,
    /// What was received, but not yet used.
    held: Vec<u8>,
}

impl<E, S: Stream<Item = Result<Bytes, E>> + Unpin> Form<S> {
    /// A form whose body begins like the line after another one, as all its delimiters do.
    fn new(body: S) -> Self {
        Self { body, held: b"\r\n".to_vec() }
    }

    async fn save(&mut self, boundary: &str, folder: &Path, most: u64) -> Result<PathBuf, Refusal> {
        let delimiter = format!("\r\n--{boundary}");
        self.until(delimiter.as_bytes(), |_| {}).await?;
        loop {
            let mut headers = Vec::new();
            let mut keep = |bytes: &[u8]| {
                let room = HEADERS.saturating_sub(headers.len());
                headers.extend_from_slice(&bytes[..bytes.len().min(room)]);
            };
            // After the last part there are no headers.
            self.until(b"\r\n\r\n", &mut keep).await.map_err(|_| Refusal::Missing)?;
            let Some(name) = name(&String::from_utf8_lossy(&headers)) else {
                self.until(delimiter.as_bytes(), |_| {}).await?;
                continue;
            };
            let path = folder.join(name);
            let mut file = File::create(&path).map_err(Refusal::Disk)?;
            let (mut size, mut written) = (0, Ok(()));
            let write = |bytes: &[u8]| {
                size += bytes.len() as u64;
                if size <= most && written.is_ok() {
                    written = file.write_all(bytes);
                }
            };
            self.until(delimiter.as_bytes(), write).await?;
            return match written {
                _ if size > most => Err(Refusal::TooLarge),
                Err(error) => Err(Refusal::Disk(error)),
                Ok(()) => Ok(path),
            };
        }
    }

    /// Passes on everything before the next mark, and drops the mark.
    async fn until(&mut self, mark: &[u8], mut pass: impl FnMut(&[u8])) -> Result<(), Refusal> {
        loop {
            if let Some(at) = memmem::find(&self.held, mark) {
                pass(&self.held[..at]);
                self.held.drain(..at + mark.len());
                return Ok(());
            }
            // The end may be the beginning of the mark.
            let whole = self.held.len().saturating_sub(mark.len() - 1);
            pass(&self.held[..whole]);
            self.held.drain(..whole);
            let Some(Ok(bytes)) = self.body.next().await else { return Err(Refusal::Cut) };
            self.held.extend_from_slice(&bytes);
        }
    }

    async fn drop_rest(&mut self) {
        while let Some(Ok(_)) = self.body.next().await {}
    }
}

/// The name of the file in the headers of a part, fit for any folder; `None` if it is no file, or none was chosen.
fn name(headers: &str) -> Option<String> {
    let (_, name) = headers.split_once("filename=\"")?;
    let name = name.split('"').next().filter(|name| !name.is_empty())?;
    // Some browsers send the whole path.
    let name = name.rsplit(['/', '\\']).next().unwrap_or_default();
    let name: Vec<char> = name.nfc().filter(|c| !c.is_control()).collect();
    let name: String = name[name.len().saturating_sub(NAME)..].iter().collect();
    Some(if name.trim_matches('.').is_empty() { "list".to_owned() } else { name })
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use futures::stream;

    use super::*;

    /// Saves a form that arrives in pieces of this size, and reads the file.
    async fn saved(form: &[u8], piece: usize, most: u64) -> Result<(String, Vec<u8>), Refusal> {
        let folder = tempfile::tempdir().unwrap();
        let pieces = form.chunks(piece).map(|piece| Ok::<_, Infallible>(Bytes::copy_from_slice(piece)));
        let path = Form::new(stream::iter(pieces)).save("B", folder.path(), most).await?;
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        Ok((name, std::fs::read(path).unwrap()))
    }

    #[tokio::test]
    async fn file_is_saved_however_the_form_is_divided() {
        // It has beginnings of the delimiter.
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
        assert!(matches!(saved(&form[..form.len() - 9], 7, 100).await, Err(Refusal::Cut)));
        for nothing in [
            &b""[..],
            b"--B--\r\n",
            b"--B\r\nContent-Disposition: form-data; name=\"list\"; filename=\"\"\r\n\r\n\r\n--B--\r\n",
        ] {
            assert!(matches!(saved(nothing, 7, 100).await, Err(Refusal::Missing | Refusal::Cut)));
        }
    }

    #[test]
    fn name_leads_to_no_other_folder() {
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
        assert_eq!(name(&"ê".repeat(500)).unwrap().chars().count(), NAME);
        assert_eq!(name(""), None);
    }
}
