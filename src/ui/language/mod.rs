//! Localization of user-facing messages. The language is English or Vietnamese, as selected by `--lang` or the locale.
//!
//! The English string in the code is the key of its translation in `vietnamese/`. A string without a translation is shown in
//! English, and `tests.rs` fails if a clerk could see such a string. JSON, CSV, exit codes and option values are the same in both
//! languages.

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

/// The environment variables that set the message locale, in order of precedence.
const LOCALE_VARIABLES: [&str; 3] = ["LC_ALL", "LC_MESSAGES", "LANG"];

static PROCESS_LANGUAGE: OnceLock<Language> = OnceLock::new();

static VIETNAMESE: LazyLock<HashMap<&str, &str>> = LazyLock::new(|| texts().copied().collect());

thread_local! {
    /// Overrides the process's language on this thread.
    static THREAD_LANGUAGE: Cell<Option<Language>> = const { Cell::new(None) };
}

/// Sets the language of the process. It is called before the command line is parsed, so that the help is translated too.
pub fn choose(words: &[OsString]) {
    let variable = |name: &&str| std::env::var(name).ok().filter(|value| !value.is_empty());
    let locale = LOCALE_VARIABLES.iter().find_map(variable).unwrap_or_default();
    // Only the first call has an effect, and each process makes only one.
    let _ = PROCESS_LANGUAGE.set(from_args(words).unwrap_or_else(|| from_locale(&locale)));
}

/// Finds `--lang vi` or `--lang=vi` in the arguments. Invalid values are ignored here, and clap reports them later.
fn from_args(words: &[OsString]) -> Option<Language> {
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

/// Returns the language of a locale name such as `vi` or `vi_VN.UTF-8`.
fn from_locale(locale: &str) -> Language {
    let language = locale.split(['_', '.', '@']).next().unwrap_or_default();
    if language == "vi" { Language::Vi } else { Language::En }
}

/// The language of this process.
pub fn chosen() -> Language {
    PROCESS_LANGUAGE.get().copied().unwrap_or_default()
}

/// Runs `write` with a different language on this thread. The console uses this, because each of its users chooses a language.
pub fn within<T>(language: Language, write: impl FnOnce() -> T) -> T {
    let before = THREAD_LANGUAGE.replace(Some(language));
    let written = write();
    THREAD_LANGUAGE.set(before);
    written
}

/// Whether the current language is Vietnamese.
pub fn is_vietnamese() -> bool {
    THREAD_LANGUAGE.get().unwrap_or_else(chosen) == Language::Vi
}

/// Translates a string into the current language.
pub fn tr(english: &str) -> &str {
    if is_vietnamese() { vietnamese(english) } else { english }
}

/// Formats an API enum value such as `never_married`: unchanged in English, and translated in Vietnamese.
pub fn word(api: &str) -> String {
    if is_vietnamese() { vietnamese(&api.replace('_', " ")).to_owned() } else { api.to_owned() }
}

fn vietnamese(english: &str) -> &str {
    VIETNAMESE.get(english).copied().unwrap_or(english)
}

/// Returns the Vietnamese name for an API field path such as `move.movers[1].household_role`, using the last path segment that
/// has a translation.
pub fn field(path: &str) -> &str {
    let name = |part: &str| {
        let part = part.split('[').next().unwrap_or_default().replace('_', " ");
        VIETNAMESE.get(part.as_str()).copied()
    };
    path.rsplit('.').find_map(name).unwrap_or(path)
}

/// Translates a template and replaces each `{}` with the next value.
pub fn fill(english: &str, values: &[&dyn Display]) -> String {
    substitute(tr(english), values)
}

fn substitute(text: &str, values: &[&dyn Display]) -> String {
    let mut values = values.iter();
    let mut parts = text.split("{}");
    let mut result = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        if let Some(value) = values.next() {
            result += &value.to_string();
        }
        result += part;
    }
    result
}
