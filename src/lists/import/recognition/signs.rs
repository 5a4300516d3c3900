//! Notes the values that would be misread if their column were taken at face value. One such value is enough to raise a doubt, so every
//! row is examined. These words decide no meaning, and a word too many costs only a question.

use dancu_domain::text;

use super::evidence;
use super::field::Place;
use super::meaning::{self, Meaning};
use crate::import::values::words;

/// What any value of a column has shown.
#[derive(Clone, Copy, Default)]
pub struct Signs {
    /// It speaks of a temporary residence.
    pub temporary: bool,
    /// It begins with the label "Tạm trú:".
    pub temporary_label: bool,
    /// It may say that the person has left.
    pub leaving: bool,
    /// It is a name after "Ông" or "Bà".
    pub honorific: bool,
    /// It is the code of a foreign country, with a name that cannot be compared with the code.
    pub country_label: bool,
}

impl Signs {
    pub fn add(&mut self, value: &str) {
        if !value.contains(char::is_alphabetic) {
            return;
        }
        // Splitting every cell into words would take much longer.
        let plain: String = text::plain(value).collect();
        if plain.contains("tamtru") {
            self.temporary = self.temporary || is_temporary(value);
            self.temporary_label |= value.split_once(':').is_some_and(|(label, _)| is_temporary(label));
        }
        self.leaving |= (plain.contains("xoa") || plain.contains("chuyendi")) && speaks_of_leaving(value);
        self.honorific |= (plain.starts_with("ong") || plain.starts_with("ba"))
            && evidence::without_honorific(&text::nfc_trimmed(value)).is_some();
        self.country_label |= words::code_and_label(value)
            .and_then(|(code, _)| words::country(code.trim()))
            .is_some_and(|code| code != "VN");
    }
}

/// Whether a text may say that people have left.
pub fn speaks_of_leaving(text: &str) -> bool {
    let spaced = format!(" {} ", meaning::words(text).join(" "));
    [" xóa ", " xoá ", " chuyển đi ", " chuyen di "].iter().any(|phrase| spaced.contains(phrase))
}

fn is_temporary(text: &str) -> bool {
    Meaning::of_cell(text).place == Some(Place::Temporary)
}
