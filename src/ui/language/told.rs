//! Translates messages that are already formatted, such as errors from the registry, the client or clap.
//!
//! The message is matched against the English templates in the translation table, in which `{}` stands for a value. The extracted
//! values are then substituted into the Vietnamese template.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::fmt::Display;
use std::sync::LazyLock;

use super::vietnamese::texts;
use super::{VIETNAMESE, is_vietnamese, substitute};

/// Minimum number of literal characters in a template. A shorter template would match unrelated messages.
const MIN_LITERAL_CHARS: usize = 7;

/// A value that follows one of these strings is user input, which is never translated.
const USER_INPUT_PREFIXES: [&str; 3] = ["called ", "\"", "cannot read "];

/// A message template: the literal parts between its placeholders, and its translation.
struct Template {
    parts: Vec<&'static str>,
    vietnamese: &'static str,
}

/// All templates, sorted so that those with the most literal text are tried first.
static TEMPLATES: LazyLock<Vec<Template>> = LazyLock::new(|| {
    let template = |(english, vietnamese): &(&'static str, &'static str)| Template {
        parts: english.split("{}").collect(),
        vietnamese,
    };
    let mut all: Vec<Template> = texts().map(template).collect();
    all.retain(|template| template.parts.len() > 1 && template.literal_chars() >= MIN_LITERAL_CHARS);
    all.sort_by_key(|template| Reverse(template.literal_chars()));
    all
});

/// Translates a formatted message into the current language. Anything without a translation is left unchanged.
pub fn told(text: &str) -> Cow<'_, str> {
    if text.is_empty() || !is_vietnamese() {
        return Cow::Borrowed(text);
    }
    let whole = VIETNAMESE.get(text).map(|known| (*known).to_owned());
    let whole = whole.or_else(|| TEMPLATES.iter().find_map(|template| template.told(text)));
    whole.or_else(|| translate_piecewise(text)).map_or(Cow::Borrowed(text), Cow::Owned)
}

/// Translates a message piecewise: its lines, sentences or list items, or the text after a leading number, field, address or file
/// name. Returns `None` if no piece has a translation.
fn translate_piecewise(text: &str) -> Option<String> {
    let each = |between: &str| {
        // Without this check, a message that lacks the separator would recurse forever.
        let parts = text.contains(between).then(|| text.split(between).map(told));
        let parts: Vec<Cow<'_, str>> = parts?.collect();
        parts.iter().any(|part| matches!(part, Cow::Owned(_))).then(|| parts.join(between))
    };
    let after = |between: &str| {
        let (before, said) = text.split_once(between)?;
        match told(said) {
            Cow::Owned(said) => Some(format!("{before}{between}{said}")),
            Cow::Borrowed(_) => None,
        }
    };
    let is_counted =
        || text.split(' ').next().is_some_and(|word| word.bytes().all(|byte| byte.is_ascii_digit()));
    let sentences = ["\n", ". ", "; "].into_iter().find_map(each);
    sentences
        .or_else(|| after(": "))
        .or_else(|| each(", "))
        .or_else(|| is_counted().then(|| after(" ")).flatten())
}

impl Template {
    fn literal_chars(&self) -> usize {
        self.parts.iter().map(|part| part.chars().count()).sum()
    }

    /// Translates the message if it matches this template.
    fn told(&self, text: &str) -> Option<String> {
        let (first, others) = self.parts.split_first()?;
        let (mut before, mut rest) = (*first, text.strip_prefix(*first)?);
        let mut values = Vec::new();
        for (place, part) in others.iter().copied().enumerate() {
            let is_last = place + 1 == others.len();
            let end = if is_last { rest.strip_suffix(part).map(str::len) } else { rest.find(part) };
            // A value cannot span lines, because lines are translated separately.
            let end = end.filter(|end| !rest[..*end].contains('\n'))?;
            values.push((before, &rest[..end]));
            (before, rest) = (part, &rest[end + part.len()..]);
        }
        // Translate the values only now that the whole template is known to match.
        let values: Vec<String> = values.into_iter().map(|(before, text)| value(before, text)).collect();
        let values: Vec<&dyn Display> = values.iter().map(|value| value as &dyn Display).collect();
        Some(substitute(self.vietnamese, &values))
    }
}

/// Translates a value that was extracted from a message. The value may be a nested message or a list of API names.
fn value(before: &str, text: &str) -> String {
    if USER_INPUT_PREFIXES.iter().any(|start| before.ends_with(start)) {
        return text.to_owned();
    }
    if let Cow::Owned(told) = told(text) {
        return told;
    }
    let word = |word: &str| {
        let known = VIETNAMESE.get(word.to_lowercase().replace('_', " ").as_str());
        known.map_or_else(|| word.to_owned(), |known| (*known).to_owned())
    };
    text.split(", ").map(word).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::language::{Language, within};

    #[test]
    fn formatted_messages_are_translated_with_their_values() {
        for (english, vietnamese) in [
            ("is not married", "không có quan hệ hôn nhân"),
            ("at most 200 characters", "nhiều nhất 200 ký tự"),
            ("at most 1000 people share a residence file", "một hộ có nhiều nhất 1000 người"),
            ("marriage.one: is not married", "marriage.one: không có quan hệ hôn nhân"),
            (
                "the agency's policies do not let it read birth_date for this purpose",
                "giấy phép của cơ quan không cho phép xem ngày sinh với mục đích này",
            ),
            (
                "this method is for auditors; the certificate of this connection belongs to agency G01",
                "việc này dành cho người kiểm tra; chứng thư đang dùng là của cơ quan G01",
            ),
            (
                "       1 x \"Ngày sinh\": the month has no such day (first on line 2, written as 99/99/9999)",
                "       1 x \"Ngày sinh\": tháng này không có ngày đó (lần đầu ở dòng 2, viết dạng 99/99/9999)",
            ),
            (
                "0 people are well-formed (0 after NFC), 1 REJECTED (see a.csv), 2 rows skipped because they contain no person; \
                 nothing was sent",
                "0 người hợp lệ (0 người sau khi chuyển sang NFC), 1 BỊ TỪ CHỐI (xem a.csv), 2 dòng bỏ qua vì không có người; chưa \
                 gửi gì",
            ),
            (
                "cannot write a.csv: denied. Name another file with --rejects\n1 people, 7/s",
                "không ghi được a.csv: denied. Hãy chọn tệp khác bằng --rejects\n1 người, 7/giây",
            ),
            ("no unit is called male", "không có đơn vị hành chính nào tên là male"),
            ("Nguyễn Thị Hoa: 17/05/1990", "Nguyễn Thị Hoa: 17/05/1990"),
            ("", ""),
        ] {
            assert_eq!(within(Language::Vi, || told(english).into_owned()), vietnamese);
            assert_eq!(told(english), english);
        }
        let silent = "no answer within 40 ms (asked a:1, b:2); the last attempt said: a:1 did not answer within 40 ms. Nothing \
                      was applied by this call: check that the nodes run and reach each other, then repeat it.";
        let silent = within(Language::Vi, || told(silent).into_owned());
        assert_eq!(
            silent,
            "không có trả lời trong 40 ms (đã hỏi a:1, b:2); lần cuối: a:1 không trả lời trong 40 ms. Chưa ghi gì: hãy kiểm tra kết \
             nối rồi thử lại."
        );
    }
}
