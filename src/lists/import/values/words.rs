//! The words that commonly stand for enum values in imported lists, such as `nữ` for the gender "female". The user can define
//! more words in the import settings (the mapping file).

use dancu_domain::matching::{STATELESS, UNDETERMINED_NATIONALITY, ethnicity_named};
use dancu_domain::text::nfc_trimmed;
use dancu_ui::language::Text;

use crate::m;

/// Values, and the words that mean each, without case.
type Words = &'static [(&'static str, &'static str)];

/// Genders, including the codes of QCVN 109.
const GENDERS: Words = &[
    ("male", "1, nam, male, m, nam giới, trai"),
    ("female", "2, nữ, nu, female, f, nữ giới, gái"),
    ("unknown", "0, unknown, không rõ, chưa rõ, không xác định, chưa có thông tin"),
];

const ROLES: Words = &[
    ("head", "chủ hộ"),
    ("spouse", "vợ, chồng"),
    ("child", "con, con đẻ, con trai, con gái, con nuôi"),
    ("parent", "bố, ba, cha, mẹ, bố đẻ, cha đẻ, mẹ đẻ"),
    ("grandparent", "ông, bà, ông nội, bà nội, ông ngoại, bà ngoại"),
    ("grandchild", "cháu nội, cháu ngoại"),
    ("sibling", "anh, chị, em, anh ruột, chị ruột, em ruột"),
    ("other_relative", "con dâu, con rể, cháu ruột, bố vợ, mẹ vợ, bố chồng, mẹ chồng"),
    ("unrelated", "người ở nhờ, người ở thuê, người ở mượn, người cùng ở nhờ, người cùng ở thuê"),
];

const MARITAL: Words = &[
    ("never_married", "độc thân, chưa kết hôn"),
    ("married", "kết hôn, đã kết hôn, có vợ, có chồng, đang có vợ, đang có chồng"),
    ("divorced_or_widowed", "ly hôn, đã ly hôn, góa, goá, góa vợ, góa chồng, đã ly hôn hoặc góa vợ/chồng"),
    ("unknown", "không rõ, chưa có thông tin"),
];

const VIET_NAM: (&str, &str) = ("VN", "việt nam, viet nam, vietnam, vn");

/// The alpha-3 and the alpha-2 code of each country in ISO 3166-1, and the usual ones for Kosovo.
const COUNTRIES: &str = "\
    ABWAW AFGAF AGOAO AIAAI ALAAX ALBAL ANDAD AREAE ARGAR ARMAM ASMAS ATAAQ ATFTF ATGAG AUSAU AUTAT AZEAZ BDIBI BELBE BENBJ BESBQ \
    BFABF BGDBD BGRBG BHRBH BHSBS BIHBA BLMBL BLRBY BLZBZ BMUBM BOLBO BRABR BRBBB BRNBN BTNBT BVTBV BWABW CAFCF CANCA CCKCC CHECH \
    CHLCL CHNCN CIVCI CMRCM CODCD COGCG COKCK COLCO COMKM CPVCV CRICR CUBCU CUWCW CXRCX CYMKY CYPCY CZECZ DEUDE DJIDJ DMADM DNKDK \
    DOMDO DZADZ ECUEC EGYEG ERIER ESHEH ESPES ESTEE ETHET FINFI FJIFJ FLKFK FRAFR FROFO FSMFM GABGA GBRGB GEOGE GGYGG GHAGH GIBGI \
    GINGN GLPGP GMBGM GNBGW GNQGQ GRCGR GRDGD GRLGL GTMGT GUFGF GUMGU GUYGY HKGHK HMDHM HNDHN HRVHR HTIHT HUNHU IDNID IMNIM INDIN \
    IOTIO IRLIE IRNIR IRQIQ ISLIS ISRIL ITAIT JAMJM JEYJE JORJO JPNJP KAZKZ KENKE KGZKG KHMKH KIRKI KNAKN KORKR KWTKW LAOLA LBNLB \
    LBRLR LBYLY LCALC LIELI LKALK LSOLS LTULT LUXLU LVALV MACMO MAFMF MARMA MCOMC MDAMD MDGMG MDVMV MEXMX MHLMH MKDMK MLIML MLTMT \
    MMRMM MNEME MNGMN MNPMP MOZMZ MRTMR MSRMS MTQMQ MUSMU MWIMW MYSMY MYTYT NAMNA NCLNC NERNE NFKNF NGANG NICNI NIUNU NLDNL NORNO \
    NPLNP NRUNR NZLNZ OMNOM PAKPK PANPA PCNPN PERPE PHLPH PLWPW PNGPG POLPL PRIPR PRKKP PRTPT PRYPY PSEPS PYFPF QATQA REURE ROURO \
    RUSRU RWARW SAUSA SDNSD SENSN SGPSG SGSGS SHNSH SJMSJ SLBSB SLESL SLVSV SMRSM SOMSO SPMPM SRBRS SSDSS STPST SURSR SVKSK SVNSI \
    SWESE SWZSZ SXMSX SYCSC SYRSY TCATC TCDTD TGOTG THATH TJKTJ TKLTK TKMTM TLSTL TONTO TTOTT TUNTN TURTR TUVTV TWNTW TZATZ UGAUG \
    UKRUA UMIUM URYUY USAUS UZBUZ VATVA VCTVC VENVE VGBVG VIRVI VNMVN VUTVU WLFWF WSMWS YEMYE ZAFZA ZMBZM ZWEZW XKXXK";

const NATIONALITIES: Words = &[
    VIET_NAM,
    (STATELESS, "không quốc tịch, không có quốc tịch, khong quoc tich, stateless, xxa"),
    (
        UNDETERMINED_NATIONALITY,
        "xxx, chưa xác định, chưa xác định quốc tịch, chưa xác định được quốc tịch, chua xac dinh, undetermined, \
         undetermined nationality",
    ),
];

const BLOOD: Words = &[("a", "a"), ("b", "b"), ("ab", "ab"), ("o", "o"), ("unknown", "không rõ")];

/// The built-in words for the field at `path`.
pub fn usual(path: &str) -> Usual {
    let values = match path.rsplit(['.', '[']).next().unwrap_or_default() {
        "gender" => GENDERS,
        "household_role" => ROLES,
        "marital_status" => MARITAL,
        "nationalities" | "nationality" => NATIONALITIES,
        "country" => &[VIET_NAM],
        "blood_type" => BLOOD,
        _ => &[],
    };
    let words = values.iter().flat_map(|(value, words)| words.split(", ").map(move |word| (word, *value)));
    Usual { words: words.collect(), has_countries: values.contains(&VIET_NAM) }
}

/// The value that a text stands for in the field at `path`.
pub fn usual_value(path: &str, text: &str) -> Option<&'static str> {
    usual(path).value(text)
}

/// The alpha-2 code of the country with this alpha-2 or alpha-3 code. Only capitals are a code, because "My" and "Bi" are the names
/// of other countries without their diacritics. NGA, MY, BI and AO are codes, but also the Vietnamese names of other countries.
pub fn country(code: &str) -> Option<&'static str> {
    let mut codes = COUNTRIES.split(' ').map(|both| both.split_at(3));
    codes
        .find(|(long, short)| code == *long || code == *short)
        .filter(|_| !["NGA", "MY", "BI", "AO"].contains(&code))
        .map(|(_, short)| short)
}

/// The two parts of a text such as `M - Nam`.
pub fn code_and_label(text: &str) -> Option<(&str, &str)> {
    text.split_once(['-', '–', ':']).filter(|(code, _)| code.trim().len() <= 3)
}

/// The built-in words of one field.
#[derive(Default)]
pub struct Usual {
    words: Vec<(&'static str, &'static str)>,
    has_countries: bool,
}

impl Usual {
    /// Whether the field has no such words.
    pub fn is_empty(&self) -> bool {
        self.words.is_empty()
    }

    /// The value of a text, which may be a code and a label: `M - Nam`. A numeric code does not count, because other
    /// lists have other codes. Any other code must not contradict its label.
    pub fn value(&self, text: &str) -> Option<&'static str> {
        let known = |text: &str| {
            let text = text.trim().trim_end_matches('.');
            let lowercase = nfc_trimmed(text).to_lowercase();
            let word = self.words.iter().find(|(word, _)| *word == lowercase).map(|(_, value)| *value);
            word.or_else(|| self.has_countries.then(|| country(text)).flatten())
        };
        known(text).or_else(|| {
            let (code, label) = code_and_label(text)?;
            match (known(code).filter(|_| code.contains(char::is_alphabetic)), known(label)) {
                (Some(code), Some(label)) => (code == label).then_some(code),
                // Of the names of countries, only those of Viet Nam are known.
                (code, label) => label.or(code.filter(|code| self.has_countries && *code != VIET_NAM.0)),
            }
        })
    }
}

/// Examples of valid words for the field at `path`, for error messages; empty if there are none.
pub fn examples(path: &str) -> &'static str {
    match path.rsplit(['.', '[']).next().unwrap_or_default() {
        "gender" => "Nam, Nữ",
        "household_role" => "chủ hộ, vợ, chồng, con, cha, mẹ, ông, bà, cháu nội, anh, chị, em, người ở nhờ",
        "marital_status" => "chưa kết hôn, đã kết hôn, đã ly hôn, góa",
        "blood_type" => "A, B, AB, O",
        _ => "",
    }
}

/// The code of an ethnicity from a code, a name or both: "01", "1", "Kinh", "01-Kinh". A code of two digits must be
/// that of the name. Longer codes are those of other lists. `Ok(None)` if the ethnicity is unknown or has no code.
pub fn ethnicity(text: &str) -> Result<Option<String>, Text> {
    let digits = text.len() - text.trim_start_matches(|c: char| c.is_ascii_digit()).len();
    let (code, name) = text.split_at(digits);
    let name = name.trim_matches(|c: char| c.is_whitespace() || "-–—.:()".contains(c));
    if name.is_empty() {
        return Ok(Some(super::numbers::two_digits(code).into_owned()));
    }
    if super::text::is_unknown(name) || name.to_lowercase() == "khác" {
        return Ok(None);
    }
    match ethnicity_named(name) {
        Some(named) if digits == 2 && named != code => Err(m::VALUE_CODE_CONTRADICTS),
        Some(named) => Ok(Some(named)),
        None => Err(m::VALUE_UNKNOWN_ETHNICITY),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn examples_are_usual_words() {
        for field in ["gender", "household_role", "marital_status", "blood_type"] {
            for word in examples(field).to_lowercase().split(", ") {
                assert!(usual_value(field, word).is_some(), "{word}");
            }
        }
    }

    #[test]
    fn codes_are_read_with_and_without_their_labels() {
        for (field, text, value) in [
            ("gender", "M - Nam", Some("male")),
            ("gender", "1-Nữ", Some("female")),
            ("gender", "M - Nữ", None),
            ("gender", "1 - Khác", None),
            ("blood_type", "A-", None),
            ("nationalities", "VNM - Viet Nam", Some("VN")),
            ("nationalities", "VNM", Some("VN")),
            ("nationalities", "KOR - Korea", Some("KR")),
            ("nationalities", "USA - Việt Nam", None),
            ("nationalities", "VNM - Hoa Kỳ", None),
            ("nationalities", "TQ", None),
            ("nationalities", "Nga", None),
            ("nationalities", "NGA", None),
            ("nationalities", "My", None),
        ] {
            assert_eq!(usual_value(field, text), value, "{text}");
        }
        assert!(COUNTRIES.split(' ').all(|codes| codes.len() == 5));
    }

    #[test]
    fn ethnicities_are_found_by_code_and_by_name() {
        let mong = ethnicity("Mông");
        assert!(mong.as_ref().is_ok_and(Option::is_some));
        for text in ["H'Mông", "Hmông", "H,Mông", "08-Mông", "3111 – Mông"] {
            assert_eq!(ethnicity(text), mong, "{text}");
        }
        for text in ["Kinh", "01-Kinh", "01", "1", "Kinh (Việt)", "KINH"] {
            assert_eq!(ethnicity(text), Ok(Some("01".to_owned())), "{text}");
        }
        assert_eq!(["00-Chưa có thông tin", "99 – Khác"].map(ethnicity), [Ok(None), Ok(None)]);
        assert!(ethnicity("Hoa Kỳ").is_err() && ethnicity("02 - Kinh").is_err());
    }
}
