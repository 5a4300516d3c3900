//! Tests that errors can be rendered in another language, whichever version of the server sent them.

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::status::Answer;

use super::*;

fn vietnamese(error: &ClientError) -> String {
    error.localizable().render(Language::Vi)
}

/// A status about the field `keys` with this text and metadata.
fn about_keys(text: &str, metadata: &[(&str, &str)]) -> ClientError {
    let mut details = refusal(Code::InvalidArgument, "TOO_LARGE", metadata, None).get_error_details();
    details.add_bad_request_violation("keys", text);
    ClientError::from_status(&Status::with_error_details(Code::InvalidArgument, text, details))
}

#[test]
fn message_is_found_by_its_id_and_has_no_field() {
    let status = reject(ErrorReason::TooLarge, "keys", api::AtMostItems { max: 8 }).into();
    let error = ClientError::from_status(&status);
    assert_eq!((error.message(), vietnamese(&error).as_str()), ("keys: at most 8 items", "nhiều nhất 8 mục"));
    let reworded = about_keys("keys: no more than 8", &[("message_id", "at-most-items"), ("arg-max", "8")]);
    assert_eq!(vietnamese(&reworded), "nhiều nhất 8 mục");
}

#[test]
fn status_without_an_id_is_recognized() {
    assert_eq!(vietnamese(&about_keys("keys: at most 8 items", &[])), "nhiều nhất 8 mục");
    let text = "this method is for auditors; the certificate of this connection belongs to agency G01";
    assert_eq!(
        vietnamese(&ClientError::from_status(&Status::permission_denied(text))),
        "việc này dành cho người kiểm tra; chứng thư đang dùng là của cơ quan G01"
    );
}

#[test]
fn message_with_an_unknown_id_stays_english() {
    let error = about_keys("keys: a new rule", &[("message_id", "of-a-later-version")]);
    assert_eq!(error.localizable(), Message::verbatim("a new rule"));
}

#[test]
fn errors_of_the_client_contain_their_translated_cause() {
    let exhausted = |status: &Status| {
        let tried = ["a:1".to_owned(), "b:2".to_owned()];
        ClientError::from_status(status).exhausted(&tried, Duration::from_millis(40), false)
    };
    let timeout = api::ClientAttemptTimedOut { address: "a:1", waited_ms: 40 }.into();
    let error = exhausted(&error::local_status(Code::DeadlineExceeded, ErrorReason::Unspecified, &timeout));
    assert_eq!(
        (error.reason(), error.localizable().english().as_str()),
        (ErrorReason::Unspecified, error.message())
    );
    assert_eq!(
        vietnamese(&error),
        "không có trả lời trong 40 ms (đã hỏi a:1, b:2); lần cuối: a:1 không trả lời trong 40 ms. Chưa ghi gì: hãy kiểm tra kết nối \
         rồi thử lại."
    );
    let error =
        exhausted(&Answer::new(ErrorReason::NoQuorum, api::ClusterNoQuorum { detail: "why" }).status());
    assert!(vietnamese(&error).contains("lần cuối: không có đủ đa số các nút trả lời: why. "), "{error}");
}
