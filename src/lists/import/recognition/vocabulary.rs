//! The words of column headers in Vietnamese forms, and what each of them says about a column.
//!
//! A phrase of several words matches whatever its diacritics and spaces. A single word matches with its diacritics, or without
//! any: họ (family name) and hộ (household) differ, and "ho" is the first of them.

use std::collections::HashMap;
use std::sync::LazyLock;

use dancu_domain::text;

use super::field::{Field, Place};

/// What a column holds. If a header has words of several kinds, the first kind wins: "Ngày cấp CCCD" is a date of issue.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Kind {
    Token,
    IssuedOn,
    IssuedBy,
    ExpiresOn,
    HouseholdRole,
    Household,
    /// The number of a file, which may be the household's or the agency's own.
    FileNumber,
    Email,
    Phone,
    TaxCode,
    SocialInsurance,
    Id,
    OldId,
    Passport,
    /// An identifier that may also be the agency's own.
    SomeId,
    HealthInsurance,
    DrivingLicense,
    Male,
    Female,
    Gender,
    Birth,
    FullName,
    FamilyAndMiddle,
    Family,
    Middle,
    Given,
    Ethnicity,
    Nationality,
    MaritalStatus,
    BloodType,
    Occupation,
    Address,
    Death,
    /// A day, a month or a year of anything.
    DatePart,
}

impl Kind {
    /// Whether this is a name, or a part of one.
    pub fn is_name(self) -> bool {
        (Self::FullName..=Self::Given).contains(&self)
    }

    /// Whether this is the number of an identity document.
    pub fn is_id(self) -> bool {
        (Self::Id..=Self::SomeId).contains(&self)
    }

    /// Whether this is a number by which a person can be looked up.
    pub fn is_number(self) -> bool {
        (Self::TaxCode..=Self::DrivingLicense).contains(&self)
    }

    /// Whether a check compares such a value.
    pub fn is_compared(self) -> bool {
        use Kind::{
            DatePart, DrivingLicense, Email, ExpiresOn, FileNumber, IssuedBy, IssuedOn, Occupation, Phone,
        };
        !matches!(
            self,
            IssuedOn
                | IssuedBy
                | ExpiresOn
                | FileNumber
                | Email
                | Phone
                | DrivingLicense
                | Occupation
                | DatePart
        )
    }

    /// Whether the word means little without the group header above it.
    pub fn needs_group(self) -> bool {
        matches!(self, Self::Male | Self::Female | Self::DatePart)
    }
}

/// Whom a header mentions.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum Class {
    /// The header mentions nobody.
    #[default]
    Unstated,
    /// A word by which agencies call the people on their lists.
    Role,
    /// The header has unknown words, which may or may not mention a person.
    Unknown,
    /// Somebody's child or dependent.
    Dependent,
    /// The header mentions a person with unknown words.
    Stranger,
    /// The head of the household.
    Head,
    /// A relative, or anyone else who is listed because of another person.
    Relative,
    Organization,
}

/// A part of an address, in the order in which addresses are written.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Part {
    Detail,
    Hamlet,
    Commune,
    District,
    Province,
}

/// What a word or phrase says.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Term {
    Kind(Kind),
    /// An address field of a person.
    Place(Place),
    Part(Part),
    /// Whose data it is. Synonyms have the same name.
    Party(Class, &'static str),
    /// The unknown words that follow mention a person.
    Someone,
    /// The words that follow say where the value was copied from: "họ tên theo CCCD".
    Source,
    /// The column holds something else than its other words suggest.
    Veto,
    /// The value no longer applies.
    Former,
    /// Nothing.
    Filler,
}

/// The parties that a record has as relations, with their fields.
pub const RELATIONS: [(&str, Field); 4] = [
    ("father", Field::Father),
    ("mother", Field::Mother),
    ("wife", Field::Spouse),
    ("husband", Field::Spouse),
];

/// The name of the party whom a header calls dead.
pub const DECEASED: &str = "deceased";

const KINDS: [(Kind, &str); 34] = [
    (Kind::Token, "token, mã thay thế"),
    (Kind::IssuedOn, "ngày cấp, cấp ngày, date of issue, issue date"),
    (Kind::IssuedBy, "nơi cấp, cơ quan cấp, place of issue"),
    (Kind::ExpiresOn, "ngày hết hạn, có giá trị đến, giá trị đến"),
    (Kind::HouseholdRole, "quan hệ với chủ hộ, quan hệ chủ hộ, qh với chủ hộ, qh chủ hộ"),
    (Kind::Household, "hsct, hồ sơ cư trú, số hồ sơ cư trú, số hộ khẩu"),
    (Kind::FileNumber, "số hồ sơ"),
    (Kind::Email, "email, e mail, thư điện tử"),
    (Kind::Phone, "sđt, số đt, điện thoại, đtdđ, di động, phone, mobile"),
    (Kind::TaxCode, "mst, mã số thuế, tax code, tax id"),
    (Kind::SocialInsurance, "bhxh, bảo hiểm xã hội, social insurance"),
    (
        Kind::Id,
        "cccd, tcc, cc, đdcn, sđd, sđdcn, căn cước, căn cước công dân, số định danh, định danh cá nhân, \
         mã định danh cá nhân, mã định danh công dân, personal id, citizen id, national id, id card, identity card",
    ),
    (Kind::OldId, "cmnd, cmt, cmtnd, chứng minh nhân dân, chứng minh thư"),
    (Kind::Passport, "hộ chiếu, passport"),
    (Kind::SomeId, "định danh, mđd, giấy tờ, giấy tờ tùy thân, giấy tờ pháp lý, gttt, id"),
    (Kind::HealthInsurance, "bhyt, bảo hiểm y tế, health insurance"),
    (Kind::DrivingLicense, "gplx, giấy phép lái xe"),
    (Kind::Male, "nam, male"),
    (Kind::Female, "nữ, female"),
    (Kind::Gender, "giới tính, giới, phái, gt, gender, sex"),
    (
        Kind::Birth,
        "ngày sinh, tháng sinh, năm sinh, sinh ngày, sinh năm, ns, ntns, dob, birthday, birth date, date of birth, \
         year of birth",
    ),
    (Kind::FullName, "full name"),
    (Kind::FamilyAndMiddle, "họ lót"),
    (Kind::Family, "họ, last name, family name, surname"),
    (Kind::Middle, "đệm, lót, chữ đệm, tên đệm, chữ lót, tên lót, middle name"),
    (Kind::Given, "tên, name, first name, given name"),
    (Kind::Ethnicity, "dân tộc, ethnicity"),
    (Kind::Nationality, "quốc tịch, nationality"),
    (Kind::MaritalStatus, "hôn nhân, tình trạng hôn nhân, marital status"),
    (Kind::BloodType, "nhóm máu, blood type"),
    (Kind::Occupation, "nghề nghiệp"),
    (Kind::Address, "địa chỉ, nơi cư trú, address"),
    (Kind::Death, "chết, tử vong, từ trần, ngày mất, năm mất, date of death"),
    (Kind::DatePart, "ngày, tháng, năm, day, month, year"),
];

const PLACES: [(Place, &str); 6] = [
    (Place::Permanent, "thường trú, hộ khẩu, hktt, đkhktt, đktt, permanent address, permanent residence"),
    (Place::Current, "nơi ở, chỗ ở, địa chỉ hiện tại, địa chỉ hiện nay, current address"),
    (Place::Temporary, "tạm trú"),
    (Place::Origin, "quê quán, nguyên quán, place of origin"),
    (Place::Birth, "nơi sinh, place of birth, birthplace"),
    (Place::Registration, "nơi đăng ký khai sinh, nơi khai sinh, nơi cấp giấy khai sinh, đkks"),
];

const PARTS: [(Part, &str); 5] = [
    (Part::Detail, "số nhà, đường, đường phố, chi tiết, street"),
    (Part::Hamlet, "thôn, xóm, ấp, bản, tổ dân phố, khu phố, khu dân cư"),
    (Part::Commune, "xã, phường, thị trấn, đặc khu, đvhc, commune, ward"),
    (Part::District, "huyện, quận, thị xã, district"),
    (Part::Province, "tỉnh, thành phố, tỉnh thành, tỉnh thành phố, tp, province, city"),
];

/// Each string lists the synonyms for one party, after its name.
const PARTIES: [(Class, &str); 23] = [
    (Class::Dependent, "dependent, người phụ thuộc, npt"),
    (Class::Dependent, "con, cháu"),
    (Class::Role, "child, trẻ, trẻ em, bé, học sinh, hs, student, pupil"),
    (
        Class::Role,
        "employee, người lao động, lao động, nlđ, nhân viên, nv, cbnv, công nhân, người nộp thuế, nnt",
    ),
    (Class::Role, "cán bộ, cb, giáo viên, gv, công chức, viên chức"),
    (Class::Role, "member, thành viên, nhân khẩu, hội viên, đoàn viên, đảng viên, người tham gia"),
    (Class::Role, "đối tượng, cử tri, bệnh nhân, người bệnh, người được tiêm, sinh viên, học viên, thí sinh"),
    (Class::Role, "customer, khách hàng, kh"),
    (Class::Role, "beneficiary, người hưởng, người thụ hưởng, đơn vị hưởng"),
    (Class::Role, "account holder, chủ tài khoản, chủ tk"),
    (Class::Role, "deceased, người chết, người đã chết, người mất, người đã mất, người từ trần"),
    (Class::Head, "chủ hộ, head of household"),
    (Class::Relative, "father, cha, bố, ba"),
    (Class::Relative, "mother, mẹ"),
    (Class::Relative, "wife, vợ, spouse"),
    (Class::Relative, "husband, chồng"),
    (Class::Relative, "parent, cha mẹ, bố mẹ, cha hoặc mẹ, bố hoặc mẹ, phụ huynh, ph, phhs, cmhs"),
    (Class::Relative, "guardian, giám hộ, ngh, bảo hộ, đỡ đầu, chăm sóc, nuôi dưỡng, đại diện"),
    (Class::Relative, "relative, người thân, thân nhân, người liên hệ, báo tin, ông, bà"),
    (Class::Relative, "ủy quyền, nhận thay, lĩnh thay, bảo lãnh"),
    (Class::Relative, "người ký, người lập, người khai, người kê khai, người giới thiệu, người làm chứng"),
    (Class::Relative, "gvcn, chủ nhiệm, giáo viên chủ nhiệm, cán bộ thu, nhân viên thu, cán bộ tiêm, bác sĩ"),
    (
        Class::Organization,
        "company, công ty, đơn vị, cơ quan, tổ chức, doanh nghiệp, cơ sở, trường, lớp, ngân hàng, bank, chi nhánh, kcb, \
         bệnh viện, làm việc, công tác",
    ),
];

const OTHERS: [(Term, &str); 5] = [
    (Term::Source, "theo, trên"),
    (Term::Someone, "người, của"),
    (Term::Former, "cũ, trước đây, trước sáp nhập, old, former, previous"),
    (
        Term::Veto,
        "loại, số lượng, tỷ lệ, tổng, tuổi, tiền, mức đóng, lương, ký, âm lịch, bí danh, tên khác, tên gọi khác, \
         tên thường gọi, tên thường dùng, đăng nhập, bộ gd, gd đt, ghi chú, tài khoản, tk, stk",
    ),
    (
        Term::Filler,
        "số, sổ, mã, thẻ, và, hoặc, hay, về, nơi, đk, đăng ký, khai sinh, thông tin, chung, cá nhân, công dân, \
         bản thân, gia đình, đầy đủ, hiện tại, hiện nay, mới, new, sau sáp nhập, cuối cùng, gắn chip, nếu có, bắt buộc, \
         in hoa, chữ in hoa, viết hoa, có dấu, không dấu, dương lịch, cụ thể, đẻ, ruột, tncn, gks, hc, x, dd, \
         mm, yyyy, no, number, of, s",
    ),
];

/// The terms by their phrases.
struct Index {
    /// Single words with their diacritics.
    exact: HashMap<&'static str, Term>,
    /// All phrases without diacritics and spaces.
    plain: HashMap<String, Term>,
}

static INDEX: LazyLock<Index> = LazyLock::new(|| {
    let kinds = KINDS.map(|(kind, phrases)| (Term::Kind(kind), phrases));
    let places = PLACES.map(|(field, phrases)| (Term::Place(field), phrases));
    let parts = PARTS.map(|(part, phrases)| (Term::Part(part), phrases));
    let parties = PARTIES.map(|(class, phrases)| {
        (Term::Party(class, phrases.split(", ").next().unwrap_or_default()), phrases)
    });
    let mut index = Index { exact: HashMap::new(), plain: HashMap::new() };
    for (term, phrases) in kinds.into_iter().chain(places).chain(parts).chain(parties).chain(OTHERS) {
        for phrase in phrases.split(", ") {
            if !phrase.contains(' ') {
                index.exact.entry(phrase).or_insert(term);
            }
            index.plain.entry(text::plain(phrase).collect()).or_insert(term);
        }
    }
    index
});

/// The maximum number of words in a phrase.
const LONGEST: usize = 6;

/// The shortest word that is tried as several words without spaces, as in "hoten".
const JOINED: usize = 5;

/// Translates lowercase words in NFC, always by the longest phrase. Unknown words are returned as errors.
pub fn terms(words: &[String]) -> Vec<Result<Term, String>> {
    let plain: Vec<String> = words.iter().map(|word| text::plain(word).collect()).collect();
    let (mut terms, mut at) = (Vec::new(), 0);
    while let Some(word) = words.get(at) {
        let phrase = |length: usize| Some((length, *INDEX.plain.get(&plain.get(at..at + length)?.concat())?));
        let single =
            || INDEX.exact.get(word.as_str()).or_else(|| INDEX.plain.get(word)).map(|term| (1, *term));
        let found = (2..=LONGEST).rev().find_map(phrase).or_else(single);
        match (found, &plain[at]) {
            (Some((_, term)), _) => terms.push(Ok(term)),
            (None, plain) => match split(plain).filter(|_| plain.len() >= JOINED && word.is_ascii()) {
                Some(several) => terms.extend(several.into_iter().map(Ok)),
                None => terms.push(Err(plain.clone())),
            },
        }
        at += found.map_or(1, |(length, _)| length);
    }
    terms
}

/// The terms of a word that consists entirely of phrases.
fn split(mut word: &str) -> Option<Vec<Term>> {
    let mut terms = Vec::new();
    while !word.is_empty() {
        let prefix = |length: usize| Some((length, *INDEX.plain.get(word.get(..length)?)?));
        let (length, term) = (2..=word.len()).rev().find_map(prefix)?;
        terms.push(term);
        word = &word[length..];
    }
    Some(terms)
}
