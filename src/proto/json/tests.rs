//! Tests the JSON form of the field types that do not occur in a person or an event. `dancu_ui::json` tests the others.

use prost_types::FieldMask;
use serde::de::DeserializeOwned;

use super::*;
use crate::registry::{
    Attribute, Claim, ErrorReason, FeedCursor, FindPersonsRequest, Gender, PatchPerson, Rejection, Write,
    WriteOutcome, claim, write, write_outcome,
};

/// Asserts that a message serializes to this JSON and deserializes from it.
fn assert_round_trip<T: Serialize + DeserializeOwned + PartialEq>(message: &T, text: &str) {
    assert_eq!(serde_json::to_string(message).unwrap(), text);
    assert!(read::<T>(text.as_bytes()).unwrap() == *message, "{text}");
}

#[test]
fn each_kind_of_field_has_a_form() {
    let claim = Claim {
        attribute: Attribute::Gender.into(),
        value: Some(claim::Value::Gender(Gender::Female.into())),
        required_strength: 1,
        ..Claim::default()
    };
    assert_round_trip(&claim, r#"{"attribute":"gender","gender":"female","required_strength":"exact"}"#);
    let patch = PatchPerson {
        update_mask: Some(FieldMask { paths: vec!["gender".to_owned()] }),
        expected_record_revision: 7,
        ..PatchPerson::default()
    };
    let patch = Write { write: Some(write::Write::Patch(Box::new(patch))) };
    assert_round_trip(&patch, r#"{"patch":{"update_mask":["gender"],"expected_record_revision":7}}"#);
    let rejected = Rejection {
        reason: ErrorReason::IdentifierTaken.into(),
        doubts: vec![5, 99],
        ..Rejection::default()
    };
    let text =
        serde_json::to_string(&WriteOutcome { outcome: Some(write_outcome::Outcome::Rejected(rejected)) });
    assert_eq!(
        text.unwrap(),
        r#"{"rejected":{"reason":"IDENTIFIER_TAKEN","doubts":["recorded_already",99]}}"#
    );
    let page = FindPersonsRequest { page: Bytes::from_static(b"\x01\xff"), ..FindPersonsRequest::default() };
    assert_round_trip(&page, r#"{"page":"01ff"}"#);
    let cursor = FeedCursor { scope: u64::MAX, revision: 9, ..FeedCursor::default() };
    assert_round_trip(&cursor, r#"{"revision":9,"scope":"18446744073709551615"}"#);
    assert_round_trip(&crate::registry::ListAttributeSetsRequest {}, "{}");
}

#[test]
fn enum_has_words() {
    assert_eq!((word(Gender::Female), word(Gender::Unspecified)), ("female", ""));
    assert_eq!((named("female"), named::<Gender>("FEMALE")), (Some(Gender::Female), None));
    assert_round_trip(&Vec::from([Gender::Male, Gender::Unknown]), r#"["male","unknown"]"#);
}

#[test]
fn object_has_one_case_of_a_oneof() {
    let refused = read::<Claim>(br#"{"text":"x","gender":"male"}"#).map(drop).unwrap_err();
    assert_eq!(
        (refused.field.as_str(), refused.detail.as_str()),
        ("", "expected only one of the alternatives")
    );
    assert!(read::<Claim>(br#"{"text":null,"gender":"male"}"#).is_ok());
    for bad in [r#"{"page":"0"}"#, r#"{"page":"xx"}"#, r#"{"page":7}"#] {
        assert!(read::<FindPersonsRequest>(bad.as_bytes()).is_err(), "{bad}");
    }
}

#[test]
fn invalid_input_is_rejected_with_a_message_id() {
    fn id<T: serde::de::DeserializeOwned>(text: &str) -> &'static str {
        read::<T>(text.as_bytes()).map(drop).unwrap_err().message().id().unwrap_or_default()
    }
    for (text, expected) in [
        ("{", "json-syntax-error"),
        (r#"{"no_such":1}"#, "json-unknown-field"),
        (r#"{"text":"x","text":"x"}"#, "json-duplicate-field"),
        (r#"{"text":"x","gender":"male"}"#, "json-expected-one-alternative"),
        (r#"{"text":7}"#, "json-expected-type"),
        (r#"{"gender":"x"}"#, "json-expected-one-of"),
        (r#"{"date":"x"}"#, "json-expected-date"),
        (r#"{"date":true}"#, "json-expected-date-string"),
    ] {
        assert_eq!(id::<Claim>(text), expected, "{text}");
    }
    for (text, expected) in [
        ("true", "json-expected-one-key"),
        (r#""x""#, "json-expected-person-key"),
        (r#""uid=x""#, "json-expected-uid"),
        (r#""x=1""#, "json-expected-credential-key"),
    ] {
        assert_eq!(id::<crate::registry::PersonKey>(text), expected, "{text}");
    }
    assert_eq!(id::<crate::registry::PersonField>(r#""x""#), "json-expected-person-field");
    assert_eq!(id::<FindPersonsRequest>(r#"{"page":"xx"}"#), "json-expected-hexadecimal");
    assert_eq!(id::<FeedCursor>(r#"{"scope":"x"}"#), "json-expected-number-string");
}

#[test]
fn what_is_written_can_be_sent_back() {
    use crate::registry::{AccessPolicy, AccessedPerson, Doubt, RequestContext};
    let policy = AccessPolicy { legal_bases: vec![0, 1], ..AccessPolicy::default() };
    let text = serde_json::to_string(&policy).unwrap();
    assert!(text.contains(r#"["unspecified","#), "{text}");
    assert_eq!(super::read::<AccessPolicy>(text.as_bytes()).unwrap(), policy);
    let person = AccessedPerson { strengths: vec![1, 0], ..AccessedPerson::default() };
    assert_eq!(super::read::<AccessedPerson>(&serde_json::to_vec(&person).unwrap()).unwrap(), person);
    // The metadata of an error lists the warnings in upper case.
    let context: RequestContext = super::read(br#"{"confirmed":["RECORDED_ALREADY"]}"#).unwrap();
    assert_eq!(context.confirmed, [i32::from(Doubt::RecordedAlready)]);
}

#[test]
fn null_alternative_counts_as_omitted() {
    use crate::registry::{Extension, PersonKey};
    let key = |text: &str| super::read::<PersonKey>(text.as_bytes()).ok();
    assert_eq!(key(r#"{"token":null,"person_uid":7,"credential":null}"#), Some("uid=7".parse().unwrap()));
    assert_eq!((key(r#"{"token":null}"#), key(r#"{"token":"a","person_uid":7}"#)), (None, None));
    let extension = |value: &str| super::read::<Extension>(format!(r#"{{"value":{value}}}"#).as_bytes()).ok();
    assert!(
        extension(r#"{"text":null,"number":3}"#).is_some_and(|it| Some(it) == extension(r#"{"number":3}"#))
    );
    assert!(extension(r#"{"text":"a","number":3}"#).is_none() && extension(r#"{"txet":"a"}"#).is_none());
}
