//! Tests how the language is selected, how the names of API fields and values are displayed, and that the Vietnamese translations
//! contain no English.

use super::spelling::english_words_in;
use super::*;
use crate::m;

/// Messages for programmers that quote constants of the protocol, such as `AS_OF` or the units of a gRPC timeout.
const QUOTING_CONSTANTS: [&str; 14] = [
    "count-published-only-by-month",
    "gateway-not-listed",
    "id-token-malformed",
    "json-other-dialect",
    "officer-mismatch",
    "protection-kind-values",
    "read-revision-not-applicable",
    "read-revision-required",
    "read-staleness-not-applicable",
    "read-time-not-applicable",
    "rpc-body-malformed",
    "rpc-encoding-undeclared",
    "rpc-grpc-timeout-invalid",
    "rpc-gzip-invalid",
];

#[test]
fn translations_are_vietnamese() {
    for catalog in [&CATALOG, &api::CATALOG] {
        let mut wrong = english_words_in(catalog);
        wrong.retain(|(id, _)| !QUOTING_CONSTANTS.contains(id));
        assert!(wrong.is_empty(), "English words in translations: {wrong:#?}");
    }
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
    let english = m::FIGURES_MEN.english();
    assert_eq!(tr(m::FIGURES_MEN), english);
    let inner = || [tr(m::FIGURES_MEN), within(Language::En, || tr(m::FIGURES_MEN)), tr(m::FIGURES_AGE)];
    assert_eq!(within(Language::Vi, inner), ["nam", english, "tuổi"]);
    assert_eq!(tr(m::FIGURES_MEN), english);
}

#[test]
fn api_names_are_translated_if_they_are_known() {
    let names = || [word("never_married"), spaced_word("never_married"), word("no_such_name")];
    assert_eq!(names(), ["never_married", "never married", "no_such_name"]);
    assert_eq!(within(Language::Vi, names), ["chưa kết hôn", "chưa kết hôn", "no such name"]);
    assert_eq!(field("move.movers[1].household_role"), "mối quan hệ với chủ hộ");
    assert_eq!(field("nothing.known"), "nothing.known");
}

#[test]
fn every_error_reason_is_translated() {
    for known in (1..200).filter_map(|number| ErrorReason::try_from(number).ok()) {
        assert_eq!(reason(known), reason_name(known));
        assert_ne!(within(Language::Vi, || reason(known)), reason_name(known));
    }
}
