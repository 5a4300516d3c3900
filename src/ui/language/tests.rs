//! Scans the source code to check that every string that a clerk can see has a Vietnamese translation without English words. A
//! new message therefore cannot be left untranslated by accident.

use std::fs;
use std::path::{Path, PathBuf};

use super::spelling::english;
use super::vietnamese::texts;
use super::*;

/// The source paths that contain user-facing strings.
const SOURCE_PATHS: [&str; 12] = [
    "src/cli",
    "src/console",
    "src/forms",
    "src/lists",
    "src/ui",
    "src/client",
    "src/domain",
    "src/proto",
    "src/node/service",
    "src/runtime/tls",
    "src/runtime/machine.rs",
    "proto",
];

/// The source paths with rejection messages that clerks can get. Rules for operators and nodes are not included.
const REJECTION_PATHS: [&str; 17] = [
    "src/proto/error.rs",
    "src/domain/identifier.rs",
    "src/domain/text.rs",
    "src/domain/date.rs",
    "src/domain/access.rs",
    "src/domain/validate",
    "src/domain/command",
    "src/domain/matching",
    "src/domain/policy/licence.rs",
    "src/node/service/read.rs",
    "src/node/service/caller.rs",
    "src/node/service/endpoints/credentials.rs",
    "src/node/service/endpoints/uin.rs",
    "src/node/service/endpoints/registry/find.rs",
    "src/client/obstacle.rs",
    "src/client/error.rs",
    "src/forms/values.rs",
];

/// Files under those paths whose strings no clerk sees: rules for operators and nodes, data tables, and test models.
const NON_CLERK_FILES: [&str; 11] = [
    "policy.rs",
    "checkpoint.rs",
    "receipt_key.rs",
    "recovery.rs",
    "node.rs",
    "spellings.rs",
    "ethnicity.rs",
    "properties.rs",
    "model.rs",
    "random_events.rs",
    "random.rs",
];

/// Strings that need no translation: messages about internal errors, and fragments of messages that are translated in another
/// way.
const UNTRANSLATED: [&str; 12] = [
    " as person {}",
    "{}{}. Nothing was written. If it is right all the same, send it again with a new request_id and {} in context.confirmed (dancu: --confirm {})",
    "a command must say what to do",
    "compaction stands alone in a log entry, where storage does it without a decision",
    "{} random bytes from the leader",
    "a row of the person table has no person",
    "an absent key was found valid",
    "goes with AT_LEAST and AS_OF only",
    "goes with BOUNDED_STALE only",
    "goes with AS_OF only",
    "AT_LEAST needs one from 1",
    "AS_OF needs a revision from 1, or as_of_ms",
];

/// Reads the Rust, proto and data files under a path, excluding translations and tests.
fn sources(path: &str) -> Vec<(PathBuf, String)> {
    let mut paths = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)];
    assert!(paths[0].exists(), "{path} has moved");
    let mut files = Vec::new();
    while let Some(path) = paths.pop() {
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        if path.is_dir() && !name.contains("test") && name != "vietnamese" {
            paths.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
        } else if name.ends_with(".rs") && !name.contains("test")
            || [".proto", "procedures.json"].iter().any(|end| name.ends_with(end))
        {
            let text = fs::read_to_string(&path).unwrap();
            let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap().to_owned();
            files.push((path, code));
        }
    }
    files
}

/// Extracts the string literals from code, each with the code that precedes it. Placeholders are reduced to `{}`.
fn literals(code: &str) -> Vec<(String, String)> {
    let lines = code.lines().filter(|line| !line.trim_start().starts_with("//"));
    let code = lines.collect::<Vec<_>>().join("\n").replace("'\"'", "' '");
    let mut parts = code.split('"');
    let (mut before, mut found) = (parts.next().unwrap_or_default().to_owned(), Vec::new());
    while let Some(part) = parts.next() {
        let mut text = part.to_owned();
        while text.ends_with('\\') && !text.ends_with("\\\\") {
            text.pop();
            text = text + "\"" + parts.next().unwrap_or_default();
        }
        found.push((before, without_names(&joined(&text))));
        before = parts.next().unwrap_or_default().to_owned();
    }
    found
}

/// Joins the lines of a string literal that uses backslash continuations.
fn joined(text: &str) -> String {
    let mut lines = text.split("\\\n");
    let first = lines.next().unwrap_or_default().to_owned();
    lines.fold(first, |text, line| text + line.trim_start()).replace("\\n", "\n")
}

/// Replaces `{name}` and `{:>3}` by `{}`.
fn without_names(text: &str) -> String {
    let is_name = |name: &str| name.chars().all(|c| c.is_alphanumeric() || "_:.>?#%".contains(c));
    let mut parts = text.split('{');
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let value = part.split_once('}').filter(|(name, _)| is_name(name));
        plain = plain + "{" + &value.map_or_else(|| part.to_owned(), |(_, rest)| format!("}}{rest}"));
    }
    plain
}

/// Whether a string has nothing to translate apart from its placeholders.
fn is_plain(text: &str) -> bool {
    !text.replace("{}", "").contains(char::is_alphabetic) || text == "{} ms"
}

#[test]
fn string_literals_are_extracted() {
    let code = "// \"no\"\nlet a = tr(\"one \\\n   line\"); fill(\"{name} of {:>3} \\\"x\\\"\", '\"');";
    let texts: Vec<String> = literals(code).into_iter().map(|(_, text)| text).collect();
    assert_eq!(texts, ["one line", "{} of {} \"x\""]);
}

#[test]
fn every_string_passed_to_tr_or_fill_has_a_translation() {
    let mut missing = Vec::new();
    for (path, code) in
        ["src/cli", "src/console", "src/forms", "src/lists", "src/ui"].into_iter().flat_map(sources)
    {
        let texts = literals(&code).into_iter().filter(|(before, _)| {
            let before = before.trim_end();
            ["tr(", "fill("].iter().any(|call| {
                let is_name = |c: char| c.is_alphanumeric() || c == '_';
                before.strip_suffix(call).is_some_and(|rest| !rest.ends_with(is_name))
            })
        });
        let texts = texts.map(|(_, text)| text).filter(|text| !is_plain(text));
        missing.extend(
            texts.filter(|text| !VIETNAMESE.contains_key(text.as_str())).map(|text| (path.clone(), text)),
        );
    }
    assert!(missing.is_empty(), "without a translation: {missing:#?}");
}

#[test]
fn every_refusal_that_a_clerk_can_get_has_a_translation() {
    let mut missing = Vec::new();
    for (path, code) in REJECTION_PATHS.iter().flat_map(|path| sources(path)) {
        if NON_CLERK_FILES.iter().any(|name| path.ends_with(name)) {
            continue;
        }
        for (before, text) in literals(&code) {
            let for_programmers = ["expect(", "unreachable!(", "reason = ", "starts_with("];
            let is_message = text.trim().contains(' ')
                && !is_plain(&text)
                && !for_programmers.iter().any(|end| before.ends_with(end));
            if is_message && !UNTRANSLATED.contains(&text.as_str()) && !VIETNAMESE.contains_key(text.as_str())
            {
                missing.push((path.clone(), text));
            }
        }
    }
    assert!(missing.is_empty(), "without a translation in language/vietnamese: {missing:#?}");
}

/// The source paths with messages about files and records that clerks see. These are often formatted before they are translated,
/// so the test fills in each template and translates the result.
const CLERK_PATHS: [&str; 8] = [
    "src/forms",
    "src/ui/history.rs",
    "src/lists/import",
    "src/cli/register",
    "src/cli/verify.rs",
    "src/ui/answer.rs",
    "src/cli/consent.rs",
    "src/cli/unit.rs",
];

/// Files under those paths that are skipped: test-only modules, words that occur in input files, and the JSON examples in the
/// help of `dancu event`.
const SKIPPED_FILES: [&str; 7] =
    ["cases.rs", "desk.rs", "workbooks.rs", "fuzz.rs", "syllable.rs", "values/words.rs", "event/mod.rs"];

/// Substrings that mark a string as part of an import mapping, a format, or the help.
const CODE_MARKERS: [&str; 6] =
    [" = ", "format 3", "birth_date, ", "[constants]", "ddmmyyyy", ", for example "];

#[test]
fn formatted_messages_for_clerks_are_translated() {
    let mut left = Vec::new();
    for (path, code) in CLERK_PATHS.iter().flat_map(|path| sources(path)) {
        if SKIPPED_FILES.iter().any(|name| path.ends_with(name)) {
            continue;
        }
        for (before, text) in literals(&code) {
            let for_programmers = ["expect(", "unreachable!(", "reason = ", "starts_with(", "value_name = "];
            let is_code = text.starts_with("dancu ") || CODE_MARKERS.iter().any(|code| text.contains(code));
            let is_known = [&*text, text.trim()].iter().any(|text| VIETNAMESE.contains_key(text));
            if !text.trim().contains(' ')
                || is_code
                || is_known
                || for_programmers.iter().any(|end| before.ends_with(end))
            {
                continue;
            }
            let said = within(Language::Vi, || told(&text.replace("{}", "7")).into_owned());
            let words = english(&said);
            if !words.is_empty() {
                left.push((path.clone(), text, words));
            }
        }
    }
    assert!(left.is_empty(), "with English words: {left:#?}");
}

#[test]
fn translations_are_vietnamese() {
    let help: Vec<&str> = vietnamese::help().map(|(english, _)| *english).collect();
    let wrong = texts().filter(|(original, _)| !help.contains(original));
    let wrong = wrong.map(|(original, translation)| (original, english(translation)));
    let wrong: Vec<_> = wrong.filter(|(_, words)| !words.is_empty()).collect();
    assert!(wrong.is_empty(), "English words in translations: {wrong:#?}");
}

#[test]
fn translations_are_complete_and_in_use() {
    let mut code = String::new();
    for (_, text) in SOURCE_PATHS.iter().flat_map(|folder| sources(folder)) {
        code += &text;
    }
    // Help texts are doc comments, which are wrapped across lines. String literals may be wrapped too.
    let plain = |text: &str| {
        let text = text.replace("///", " ").replace("\\\n", " ").replace("\\\"", "\"").replace("\\n", " ");
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    let code = without_names(&plain(&code).to_lowercase());
    assert_eq!(VIETNAMESE.len(), texts().count(), "a text is there twice: {:?}", duplicates());
    for (english, vietnamese) in texts() {
        let places = |text: &str| text.matches("{}").count();
        assert!(!vietnamese.is_empty() && places(english) == places(vietnamese), "{english}");
        // In the code, the names of enum values and fields have underscores.
        let used = [plain(english).to_lowercase(), english.replace(' ', "_").to_lowercase()];
        assert!(used.iter().any(|used| code.contains(used)), "no longer in use: {english}");
    }
}

fn duplicates() -> Vec<&'static str> {
    let mut all: Vec<&str> = texts().map(|(english, _)| *english).collect();
    all.sort_unstable();
    all.windows(2).filter(|pair| pair[0] == pair[1]).map(|pair| pair[0]).collect()
}

#[test]
fn language_follows_the_option_or_the_locale() {
    let words = |words: &str| words.split(' ').map(OsString::from).collect::<Vec<_>>();
    assert_eq!(from_args(&words("dancu --lang vi person get")), Some(Language::Vi));
    assert_eq!(from_args(&words("dancu person get --lang=EN")), Some(Language::En));
    assert_eq!([from_args(&words("dancu --lang")), from_args(&words("dancu --language=vi"))], [None, None]);
    let locales = ["vi_VN.UTF-8", "vi", "en_US.UTF-8", "C.UTF-8", "", "vie"].map(from_locale);
    assert_eq!(locales, [Language::Vi, Language::Vi, Language::En, Language::En, Language::En, Language::En]);
}

#[test]
fn language_override_is_scoped() {
    assert_eq!(tr("gender"), "gender");
    let inner =
        || (tr("gender").to_owned(), within(Language::En, || tr("gender").to_owned()), tr("age").to_owned());
    assert_eq!(within(Language::Vi, inner), ("giới tính".into(), "gender".into(), "tuổi".into()));
    assert_eq!(tr("gender"), "gender");
}

#[test]
fn placeholders_are_substituted() {
    assert_eq!(substitute("{} of {}, {}", &[&1, &"two"]), "1 of two, ");
    assert_eq!(substitute("none", &[&1]), "none");
    assert_eq!(
        (super::vietnamese("gender"), super::vietnamese("no such text")),
        ("giới tính", "no such text")
    );
    assert_eq!(field("move.movers[1].household_role"), "mối quan hệ với chủ hộ");
    assert_eq!(field("nothing.known"), "nothing.known");
}
