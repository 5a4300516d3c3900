//! Finds English in Vietnamese texts: a word that is no Vietnamese syllable, and no name or abbreviation that readers know.

use crate::language::syllable::is_syllable;

/// Names, abbreviations and words of commands that stand in Vietnamese texts.
const KNOWN: [&str; 47] = [
    "AB",
    "B",
    "C",
    "CMND",
    "CSV",
    "CT",
    "Ctrl",
    "DANCU",
    "DNS",
    "ENDPOINTS",
    "Excel",
    "GCNKH",
    "GCNNCN",
    "GKS",
    "HNGĐ",
    "JSON",
    "LibreOffice",
    "NFC",
    "Office",
    "PDF",
    "QH",
    "QĐ",
    "QĐST",
    "T",
    "TLCC",
    "TLKT",
    "TLS",
    "UBND",
    "UTC",
    "UTF",
    "Unicode",
    "VN",
    "XML",
    "backup",
    "byte",
    "console",
    "dancu",
    "etc",
    "hosts",
    "linearizable",
    "ms",
    "uid",
    "v",
    "web",
    "x",
    "Đ",
    "đ",
];

/// The English words of a text or page.
pub fn english(text: &str) -> Vec<String> {
    let text = without(&without(text, "<pre>", "</pre>"), "<code>", "</code>");
    let text = without(&without(&text, "<", ">"), "`", "`");
    let text = without(&text, "&", ";");
    let text = text.split_whitespace().filter(|word| !word.starts_with("--") && !word.contains('='));
    let text = text.collect::<Vec<_>>().join(" ");
    let words = text.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty());
    words.filter(|word| !KNOWN.contains(word) && !is_syllable(word)).map(str::to_owned).collect()
}

/// The text without what stands between these marks, and without them.
fn without(text: &str, start: &str, end: &str) -> String {
    let (mut kept, mut rest) = (String::with_capacity(text.len()), text);
    while let Some((before, after)) = rest.split_once(start) {
        let Some((_, after)) = after.split_once(end) else { break };
        kept = kept + before + " ";
        rest = after;
    }
    kept + rest
}

#[test]
fn english_words_are_found() {
    assert_eq!(english("hồ sơ is <b class=\"bad\">merged</b>, mã `dancu unit`"), ["is", "merged"]);
    assert!(english("Số CMND có 9 chữ số &amp; <pre>dancu stats --exact</pre>").is_empty());
}
