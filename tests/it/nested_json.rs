//! Tests that deeply nested JSON is rejected, and does not overflow the stack.

use dancu_harness::command;

/// Nests arrays in strings that serde_json parses as JSON again. Before 1.0.157, each string reset its recursion limit.
fn nested_in_strings() -> String {
    (0..400).fold("0".to_owned(), |inner, _| {
        let arrays = ["[".repeat(100), inner, "]".repeat(100)].concat();
        // The short escapes would double the size with each level.
        let escaped = arrays.replace('\\', r"\u005c").replace('"', r"\u0022");
        format!(r#"{{"$serde_json::private::RawValue":"{escaped}"}}"#)
    })
}

#[test]
fn deeply_nested_json_is_rejected() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("export");
    for text in ["[".repeat(100_000), nested_in_strings()] {
        std::fs::write(&file, text).unwrap();
        let (code, _, error) = command::run(["audit", "verify", file.to_str().unwrap()]);
        assert_eq!(code, 2, "{error}");
        assert!(error.contains("is not an exported audit log"), "{error}");
    }
}
