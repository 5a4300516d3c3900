//! Localization of user-facing messages. The language is English or Vietnamese, as selected by `--lang` or the locale.
//!
//! Each crate keeps its messages in a catalog of Fluent translation files. A separate catalog has the display names of the API's
//! fields and values. This module renders the messages and the display names in the user's language. JSON, CSV, exit codes and
//! option values are not translated.

pub mod spelling;
pub mod syllable;
#[cfg(test)]
mod tests;

use std::cell::Cell;
use std::ffi::OsString;
use std::sync::OnceLock;

use dancu_messages::api;
pub use dancu_messages::{Language, Message, Text};
use dancu_proto::error::reason_name;
use dancu_proto::registry::ErrorReason;

pub use crate::m::CATALOG;

/// A [`Language`] as a value of `--lang`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum LanguageName {
    /// English
    En,
    /// Tiếng Việt
    Vi,
}

impl From<LanguageName> for Language {
    fn from(name: LanguageName) -> Self {
        match name {
            LanguageName::En => Self::En,
            LanguageName::Vi => Self::Vi,
        }
    }
}

/// The environment variables that set the message locale, in order of precedence.
const LOCALE_VARIABLES: [&str; 3] = ["LC_ALL", "LC_MESSAGES", "LANG"];

static PROCESS_LANGUAGE: OnceLock<Language> = OnceLock::new();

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
    let language =
        |word: &str| <LanguageName as clap::ValueEnum>::from_str(word, true).ok().map(Language::from);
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

/// The reader's language: the one that [`within`] has set on this thread, or else that of the process.
pub fn current() -> Language {
    THREAD_LANGUAGE.get().unwrap_or_else(chosen)
}

/// Whether the reader's language is Vietnamese.
pub fn is_vietnamese() -> bool {
    current() == Language::Vi
}

/// Renders a message without arguments in the reader's language.
pub fn tr(text: Text) -> &'static str {
    text.render(current())
}

/// Renders a message in the reader's language.
pub fn localize(message: impl Into<Message>) -> String {
    message.into().render(current())
}

/// Formats an API enum value such as `never_married`: unchanged in English, and translated in Vietnamese.
pub fn word(api: &str) -> String {
    if is_vietnamese() { spaced_word(api) } else { api.to_owned() }
}

/// Like [`word`], but with spaces instead of underscores in English.
pub fn spaced_word(api: &str) -> String {
    api::CATALOG.named("word-", api).map_or_else(|| api.replace('_', " "), localize)
}

/// Returns the Vietnamese name for an API field path such as `move.movers[1].household_role`, using the last path segment that
/// has a translation.
pub fn field(path: &str) -> &str {
    let name = |part: &str| api::CATALOG.named("word-", part.split('[').next().unwrap_or_default());
    path.rsplit('.').find_map(name).map_or(path, |name| name.render(Language::Vi))
}

/// Formats an error reason: its API name in English, and an explanation in Vietnamese. Returns an empty string if it is
/// unspecified.
pub fn reason(reason: ErrorReason) -> &'static str {
    let name = if reason == ErrorReason::Unspecified { "" } else { reason_name(reason) };
    api::CATALOG.named("reason-", name).filter(|_| is_vietnamese()).map_or(name, tr)
}
