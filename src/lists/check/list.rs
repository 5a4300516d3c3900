//! Opens a list of people that is to be compared with the registry. The user can supply a *mapping*, a file that assigns each
//! column to a field of a person. Otherwise the fields are inferred from the column headers.
//!
//! **Token columns.** A list may identify people by tokens instead of identification numbers. A token is a pseudonymous
//! identifier that only one agency can use. Rows are parsed into `Person` messages, which have no field for a token, but do have
//! *extensions* (custom name-value pairs). The parser therefore stores the token as the name of an extension that has no value.
//! This is safe because a real extension always has a value, and extensions are not compared with the registry.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use dancu_domain::text::plain;
use dancu_proto::registry::Person;
use dancu_ui::Failure;
use dancu_ui::failure::{file_failure, read_text};
use dancu_ui::language::{Language, Text, localize};
use serde::Deserialize;
use serde_json::{Value, json};

use super::super::import::{Corrections, Input, Mapping, Reader, Reject, Row, Source, Understood};
use crate::m;

/// The field name of a token in a mapping and in a JSON list.
pub const TOKEN: &str = "token";

/// The path, quoted for TOML, at which a token is stored in a person. It comes after any extensions that the list may have.
const TOKEN_PATH: &str = "\"extensions[15].name\"";

/// Header suffixes that identify a token column, without case, diacritics, spaces and punctuation. They also match the header in
/// the output of earlier versions.
const TOKEN_HEADER_SUFFIXES: [&str; 2] = ["token", "mathaythe"];

/// The line of a mapping that starts its columns section.
const COLUMNS: &str = "\n[columns]\n";

/// An open list.
pub struct List {
    path: PathBuf,
    /// Its rows.
    pub source: Source,
    /// The columns as inferred from their headers; empty for JSON, and if a mapping lists the columns.
    pub columns: Vec<Understood>,
}

impl List {
    /// Opens a list. Without a mapping, a table's columns are inferred from their headers.
    ///
    /// # Errors
    /// If the list cannot be read, or cannot be read twice (a pipe, for example).
    pub fn open(path: &Path, mapping: Option<&Path>) -> Result<Self, Failure> {
        Self::corrected(path, mapping, &Corrections::new())
    }

    /// Like [`List::open`], with corrections that override the meaning of some column headers.
    ///
    /// # Errors
    /// As [`List::open`].
    pub fn corrected(
        path: &Path,
        mapping: Option<&Path>,
        corrections: &Corrections,
    ) -> Result<Self, Failure> {
        if !std::fs::metadata(path).map_err(|e| file_failure("read", path, &e))?.is_file() {
            return Err(Failure::Input(localize(m::CheckNotAFile { file: path.display() })));
        }
        let mut stated = mapping.map(read_mapping).transpose()?;
        let mut columns = Vec::new();
        if stated.as_ref().is_none_or(Mapping::has_no_columns)
            && let Input::Table(file) = Input::open(path, stated.is_some())?
        {
            let sheets = stated.as_ref().map(|stated| stated.sheets.as_slice()).unwrap_or_default();
            let mut guess = file.guess(sheets, corrections)?;
            let text = with_tokens(guess.text, &mut guess.columns, corrections);
            match &mut stated {
                Some(stated) => stated.complete(&text)?,
                None => stated = Some(Mapping::parse(path.display().to_string(), text)?),
            }
            columns = guess.columns;
        }
        let source = Source::open(path, stated, 1)?;
        Ok(Self { path: path.to_path_buf(), source, columns })
    }

    /// The path of the list.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The columns that cannot be compared although their headers are recognized, each with the reason.
    pub fn unread_columns(&self) -> Vec<(String, Text)> {
        self.columns.iter().filter_map(|column| Some((column.column.clone(), column.why?))).collect()
    }
}

/// Reads a mapping, which may have a column of tokens.
fn read_mapping(path: &Path) -> Result<Mapping, Failure> {
    Mapping::parse(path.display().to_string(), with_token_fields(read_text(path)?))
}

/// Replaces the field `token` in a mapping's columns with its storage path. Line numbers are preserved, so that errors point to
/// the right line.
fn with_token_fields(text: String) -> String {
    #[derive(Deserialize)]
    struct File {
        #[serde(default)]
        columns: BTreeMap<String, toml::Spanned<toml::Value>>,
    }
    // If this is not valid TOML, leave it to the mapping parser to report the error.
    let toml = text.trim_start_matches('\u{FEFF}').to_owned();
    let Ok(File { columns }) = toml::from_str(&toml) else { return text };
    let tokens = columns.into_values().filter(|field| field.get_ref().as_str() == Some(TOKEN));
    let mut places: Vec<_> = tokens.map(|field| field.span()).collect();
    places.sort_by_key(|place| Reverse(place.start));
    places.into_iter().fold(toml, |mut toml, place| {
        toml.replace_range(place, TOKEN_PATH);
        toml
    })
}

/// Adds the token column, if there is one, to a mapping that was inferred from the column headers.
fn with_tokens(text: String, columns: &mut [Understood], corrections: &Corrections) -> String {
    let is_of_tokens = |column: &&mut Understood| match corrections.get(&column.column) {
        Some(field) => field == TOKEN,
        None => {
            let title: String = plain(&column.column).collect();
            let own = [Language::En, Language::Vi]
                .map(|language| plain(m::COPY_TOKEN.render(language)).collect::<String>());
            TOKEN_HEADER_SUFFIXES
                .into_iter()
                .chain(own.iter().map(String::as_str))
                .any(|end| title.ends_with(end))
        }
    };
    let Some(column) = columns.iter_mut().find(is_of_tokens) else { return text };
    TOKEN.clone_into(&mut column.field);
    let title = toml::Value::String(column.column.clone());
    text.replacen(COLUMNS, &format!("{COLUMNS}{title} = {TOKEN_PATH}\n"), 1)
}

/// Parses a row into a person and the token that identifies them, if any.
///
/// # Errors
/// Why the row is not a valid person.
pub fn person(reader: &Reader, row: Row) -> Result<(Person, Option<String>), Box<Reject>> {
    let mut person = reader.person(with_token(row))?.person;
    let place = person.extensions.iter().position(|extension| extension.value.is_none());
    let token = place.map(|place| person.extensions.remove(place).name).filter(|token| !token.is_empty());
    Ok((person, token))
}

/// Moves the token of a JSON row into an extension, where a table row has it too.
fn with_token(row: Row) -> Row {
    let Value::Object(mut fields) = row.object() else { return row };
    let Some(token) = fields.remove(TOKEN) else { return row };
    let extensions = fields.entry("extensions").or_insert_with(|| json!([]));
    if let Some(extensions) = extensions.as_array_mut() {
        extensions.push(json!({ "name": token }));
    }
    Row::of_object((row.line(), Ok(Value::Object(fields).to_string().into_bytes())))
}
