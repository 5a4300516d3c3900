//! The language of what people read: English or Vietnamese, by `--lang` or the locale of the terminal.
//!
//! The code has the English text, and `vietnamese/` its translation. A text without a translation stays English; `tests.rs` finds
//! those that a clerk could read. JSON, CSV, exit codes and the words of options are the same in both languages.

#[cfg(any(test, feature = "test-util"))]
pub mod spelling;
pub mod syllable;
#[cfg(test)]
mod tests;
mod told;
mod vietnamese;

use std::cell::Cell;
use std::collections::HashMap;
use std::ffi::OsString;
use std::fmt::Display;
use std::sync::{LazyLock, OnceLock};

pub use self::told::told;
use self::vietnamese::texts;

/// A language.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum Language {
    /// English
    #[default]
    En,
    /// Tiếng Việt
    Vi,
}

/// The variables that name the locale of messages, the strongest first.
const LOCALES: [&str; 3] = ["LC_ALL", "LC_MESSAGES", "LANG"];

static CHOSEN: OnceLock<Language> = OnceLock::new();

static VIETNAMESE: LazyLock<HashMap<&str, &str>> = LazyLock::new(|| texts().copied().collect());

thread_local! {
    /// The language of the text that this thread is writing, if it differs from the process's.
    static HERE: Cell<Option<Language>> = const { Cell::new(None) };
}

/// Chooses the language before the command line is parsed, so that the help has it too.
pub fn choose(words: &[OsString]) {
    let variable = |name: &&str| std::env::var(name).ok().filter(|value| !value.is_empty());
    let locale = LOCALES.iter().find_map(variable).unwrap_or_default();
    // Only the first choice counts, and there is one in each process.
    let _ = CHOSEN.set(named(words).unwrap_or_else(|| of_locale(&locale)));
}

/// The language in `--lang vi` or `--lang=vi`. The parser reports any other value.
fn named(words: &[OsString]) -> Option<Language> {
    let language = |word: &str| <Language as clap::ValueEnum>::from_str(word, true).ok();
    let mut words = words.iter().map(|word| word.to_str().unwrap_or_default());
    while let Some(word) = words.next() {
        match word.strip_prefix("--lang") {
            Some("") => return words.next().and_then(language),
            Some(value) => return value.strip_prefix('=').and_then(language),
            None => {}
        }
    }
    None
}

/// `vi`, `vi_VN.UTF-8`
fn of_locale(locale: &str) -> Language {
    let language = locale.split(['_', '.', '@']).next().unwrap_or_default();
    if language == "vi" { Language::Vi } else { Language::En }
}

/// The language of this process.
pub fn chosen() -> Language {
    CHOSEN.get().copied().unwrap_or_default()
}

/// Writes a text in another language than the process's: each reader of the console chooses one.
pub fn within<T>(language: Language, write: impl FnOnce() -> T) -> T {
    let before = HERE.replace(Some(language));
    let written = write();
    HERE.set(before);
    written
}

/// Whether people read Vietnamese.
pub fn is_vietnamese() -> bool {
    HERE.get().unwrap_or_else(chosen) == Language::Vi
}

/// The text in the chosen language.
pub fn tr(english: &str) -> &str {
    if is_vietnamese() { vietnamese(english) } else { english }
}

/// A word of the API, such as `never_married`, for people: as it is in English, in words in Vietnamese.
pub fn word(api: &str) -> String {
    if is_vietnamese() { vietnamese(&api.replace('_', " ")).to_owned() } else { api.to_owned() }
}

fn vietnamese(english: &str) -> &str {
    VIETNAMESE.get(english).copied().unwrap_or(english)
}

/// The field at a path of the API, such as `move.movers[1].household_role`, by its last part that has a name in Vietnamese.
pub fn field(path: &str) -> &str {
    let name = |part: &str| {
        let part = part.split('[').next().unwrap_or_default().replace('_', " ");
        VIETNAMESE.get(part.as_str()).copied()
    };
    path.rsplit('.').find_map(name).unwrap_or(path)
}

/// The text in the chosen language, with these values in the place of each `{}`.
pub fn fill(english: &str, values: &[&dyn Display]) -> String {
    filled(tr(english), values)
}

fn filled(text: &str, values: &[&dyn Display]) -> String {
    let mut values = values.iter();
    let mut parts = text.split("{}");
    let mut filled = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        if let Some(value) = values.next() {
            filled += &value.to_string();
        }
        filled += part;
    }
    filled
}
