//! The names and codes (01 to 55) of the ethnicities.
//!
//! The codes follow the 2008 list (decision 1019/QD-TCTK of the General Statistics Office). The national technical regulation
//! QCVN 109:2017/BTTTT uses that list for its ethnicity code, `MaDanToc`, in annex E:
//! <http://qcvn109.gov.vn/noi-dung/phu-luc-e-tham-khao-danh-muc-dan-toc-viet-nam.html>.
//!
//! Cluster version 0 uses the 1979 list (decision 121-TCTK/PPCD), in which 37 ethnicities have a different code.
//! [`crate::editions`] translates records written under that version.

use crate::identifier::is_digits;
use crate::level::HIGHEST;

/// The ethnicities in the order of their 2008 codes, starting at 01, each with its 1979 code.
const LIST: [(&str, usize); 55] = [
    ("Kinh", 1),
    ("Tày", 2),
    ("Thái", 3),
    ("Mường", 6),
    ("Khmer", 5),
    ("Hoa", 4),
    ("Nùng", 7),
    ("Mông", 8),
    ("Dao", 9),
    ("Gia-rai", 10),
    ("Ê-đê", 12),
    ("Ba-na", 13),
    ("Sán Chay", 15),
    ("Chăm", 17),
    ("Cơ-ho", 16),
    ("Xơ-đăng", 14),
    ("Sán Dìu", 18),
    ("Hrê", 19),
    ("Ra-glai", 21),
    ("Mnông", 20),
    ("Thổ", 24),
    ("Xtiêng", 22),
    ("Khơ-mú", 29),
    ("Bru-Vân Kiều", 23),
    ("Cơ-tu", 26),
    ("Giáy", 25),
    ("Ta-ôi", 31),
    ("Mạ", 28),
    ("Gié-Triêng", 27),
    ("Co", 30),
    ("Chơ-ro", 32),
    ("Xinh-mun", 34),
    ("Hà Nhì", 35),
    ("Chu-ru", 36),
    ("Lào", 37),
    ("La Chí", 38),
    ("Kháng", 33),
    ("Phù Lá", 40),
    ("La Hủ", 41),
    ("La Ha", 39),
    ("Pà Thẻn", 46),
    ("Lự", 42),
    ("Ngái", 11),
    ("Chứt", 44),
    ("Lô Lô", 43),
    ("Mảng", 45),
    ("Cơ Lao", 47),
    ("Bố Y", 49),
    ("Cống", 48),
    ("Si La", 50),
    ("Pu Péo", 51),
    ("Rơ-măm", 54),
    ("Brâu", 52),
    ("Ơ-đu", 53),
    ("Người nước ngoài", 55),
];

/// The name for a code in the given [cluster version](crate::level), if the code exists. The last code means foreigners.
pub(super) fn name(code: &str, level: u32) -> Option<&'static str> {
    let number = number(code)?;
    let at = if level == 0 { of_1979(number)? } else { number };
    Some(LIST.get(at - 1)?.0)
}

/// The name for a code of the 2008 list, if the code exists.
pub fn ethnicity_name(code: &str) -> Option<&'static str> {
    name(code, HIGHEST)
}

/// Converts a code of the 1979 list to the code of the 2008 list.
pub fn ethnicity_of_1979(code: &str) -> Option<String> {
    number(code).and_then(of_1979).map(|number| format!("{number:02}"))
}

fn of_1979(number: usize) -> Option<usize> {
    LIST.iter().position(|(_, before)| *before == number).map(|at| at + 1)
}

/// The code as a number, from 1.
fn number(code: &str) -> Option<usize> {
    code.parse().ok().filter(|number| is_digits(code, 2) && *number > 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text;
    use crate::validate::ETHNICITIES;

    /// The list of 1979.
    const BEFORE: &str = "Kinh, Tày, Thái, Hoa, Khmer, Mường, Nùng, Mông, Dao, Gia-rai, Ngái, Ê-đê, Ba-na, Xơ-đăng, \
        Sán Chay, Cơ-ho, Chăm, Sán Dìu, Hrê, Mnông, Ra-glai, Xtiêng, Bru-Vân Kiều, Thổ, Giáy, Cơ-tu, Gié-Triêng, Mạ, \
        Khơ-mú, Co, Ta-ôi, Chơ-ro, Kháng, Xinh-mun, Hà Nhì, Chu-ru, Lào, La Chí, La Ha, Phù Lá, La Hủ, Lự, Lô Lô, Chứt, \
        Mảng, Pà Thẻn, Cơ Lao, Cống, Bố Y, Si La, Pu Péo, Brâu, Ơ-đu, Rơ-măm, Người nước ngoài";

    #[test]
    fn every_code_has_a_name_in_both_lists() {
        for (number, before) in ETHNICITIES.zip(BEFORE.split(", ")) {
            let code = format!("{number:02}");
            let listed = name(&code, HIGHEST).expect("a name");
            assert_eq!(text::check_name(listed), Ok(()), "{number}");
            assert_eq!(name(&code, 0), Some(before));
            let now = ethnicity_of_1979(&code).expect("a code");
            assert_eq!(name(&now, HIGHEST), Some(before), "{code} became {now}");
        }
        let codes = ["01", "04", "05", "06", "11", "14", "19", "43", "54"];
        let names = ["Kinh", "Mường", "Khmer", "Hoa", "Ê-đê", "Chăm", "Ra-glai", "Ngái", "Ơ-đu"];
        assert_eq!(codes.map(|code| name(code, HIGHEST)), names.map(Some));
        assert_eq!(
            ["", "0", "1", "00", "56", "+1", "001", "Kinh"].map(|code| name(code, HIGHEST)),
            [None; 8]
        );
    }
}
