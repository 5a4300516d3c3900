//! Derives from a column's header what the column holds, and whose data it is.

use dancu_domain::text;
use unicode_normalization::UnicodeNormalization;

use super::field::Place;
use super::vocabulary::{self, Class, Kind, Part, Term};
use crate::import::legacy::Legacy;
use crate::import::reading::header::Title;
use crate::import::values::text::without_bullet;

/// The maximum length of a header in bytes. A longer text is a note.
const MAX_BYTES: usize = 600;

/// The person or organization that a header mentions.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Owner {
    pub class: Class,
    /// The name of a known party, or the unknown words.
    pub name: String,
}

/// What a header says about its column.
#[derive(Clone, Default, Debug)]
pub struct Meaning {
    /// What the column holds; `None` if the header does not say.
    pub kind: Option<Kind>,
    /// All kinds that the header and its groups mention.
    pub mentioned: Vec<Kind>,
    pub owner: Owner,
    /// The address field, if the header specifies one.
    pub place: Option<Place>,
    /// The part of an address, if the header specifies exactly one.
    pub part: Option<Part>,
    /// The legacy encoding in which the header is written.
    pub legacy: Option<Legacy>,
    /// Whether the header says that the value no longer applies, as in "Địa chỉ cũ".
    pub is_former: bool,
    /// Whether the header says that the column holds something else than a field of a person, such as an amount or a note.
    pub is_vetoed: bool,
    /// Whether the header, its hints or its groups have an unknown word.
    pub has_unknown: bool,
}

/// The terms of one cell of a header.
#[derive(Default)]
struct Phrase {
    terms: Vec<Term>,
    unknown: Vec<String>,
    /// Whether an unknown word was passed over, as in a hint.
    has_skipped: bool,
    legacy: Option<Legacy>,
}

/// The lowercase words and numbers of a text. A capital after a small letter starts a word, as in `HoTen`.
pub fn words(text: &str) -> Vec<String> {
    let (mut words, mut last) = (Vec::<String>::new(), ' ');
    for c in text.nfc() {
        if c.is_alphanumeric() {
            let continues = last.is_alphanumeric()
                && last.is_numeric() == c.is_numeric()
                && !(last.is_lowercase() && c.is_uppercase());
            match words.last_mut().filter(|_| continues) {
                Some(word) => word.extend(c.to_lowercase()),
                None => words.push(c.to_lowercase().collect()),
            }
        }
        last = c;
    }
    words
}

/// Separates a header from its hints in brackets.
fn without_hints(text: &str) -> (String, String) {
    let (mut parts, mut depth) = ([String::new(), String::new()], 0_usize);
    for c in text.chars() {
        let is_bracket = "()[]".contains(c);
        parts[usize::from(depth > 0)].push(if is_bracket { ' ' } else { c });
        match c {
            '(' | '[' => depth += 1,
            ')' | ']' => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    parts.into()
}

impl Phrase {
    /// Reads a cell, in the legacy encoding that makes all of its words known if there is one.
    fn new(text: &str) -> Self {
        if text.len() > MAX_BYTES {
            return Self { terms: vec![Term::Veto], ..Self::default() };
        }
        let unicode = Self::with_hints(text);
        if unicode.unknown.is_empty() {
            return unicode;
        }
        let converted =
            |legacy: Legacy| Some(Self { legacy: Some(legacy), ..Self::with_hints(&legacy.convert(text)?) });
        let is_known = |phrase: &Self| phrase.unknown.is_empty() && phrase.kinds().next().is_some();
        Legacy::ALL.into_iter().filter_map(converted).find(is_known).unwrap_or(unicode)
    }

    /// A hint counts only if all its words are known. It then specifies the person or the address, as in "Họ tên (mẹ)", and the
    /// kind if the header itself has none.
    fn with_hints(text: &str) -> Self {
        let (main, hints) = without_hints(text);
        let (mut main, hints) = (Self::of_words(&main), Self::of_words(&hints));
        main.has_skipped |= hints.has_skipped || !hints.unknown.is_empty();
        if hints.unknown.is_empty() {
            let has_kind = main.kinds().next().is_some();
            let counts = |term: &Term| match term {
                Term::Party(class, _) => *class != Class::Organization,
                Term::Place(_) | Term::Former => true,
                _ => !has_kind,
            };
            main.terms.extend(hints.terms.into_iter().filter(counts));
        }
        main
    }

    fn of_words(text: &str) -> Self {
        let mut words = words(text);
        words.retain(|word| !word.starts_with(char::is_numeric));
        let mut phrase = Self::default();
        for term in vocabulary::terms(&words) {
            match term {
                Ok(term @ (Term::Party(..) | Term::Place(_) | Term::Former)) => phrase.terms.push(term),
                _ if phrase.terms.contains(&Term::Source) => phrase.has_skipped |= term.is_err(),
                // Unknown words before it say what the column holds, so they cannot be told from those for the person.
                Ok(Term::Someone) if !phrase.unknown.is_empty() => {}
                Ok(term) => phrase.terms.push(term),
                Err(word) => phrase.unknown.push(word),
            }
        }
        // In "Họ tên bên nữ", the gender tells whose name it is.
        let is_gender = |kind: &Kind| matches!(kind, Kind::Male | Kind::Female);
        let genders: Vec<Kind> = phrase.kinds().filter(is_gender).collect();
        if let [gender] = genders[..]
            && (!phrase.unknown.is_empty() || phrase.kinds().any(|kind| kind.is_name() || kind.is_id()))
        {
            phrase.terms.retain(|term| *term != Term::Kind(gender));
            phrase.unknown.push(if gender == Kind::Male { "nam" } else { "nu" }.to_owned());
        }
        phrase
    }

    fn kinds(&self) -> impl Iterator<Item = Kind> {
        self.terms.iter().filter_map(|term| match term {
            Term::Kind(kind) => Some(*kind),
            Term::Place(_) | Term::Part(_) => Some(Kind::Address),
            _ => None,
        })
    }

    /// The first party: in "họ tên mẹ học sinh" it is the mother.
    fn party(&self) -> Option<Owner> {
        let known = self.terms.iter().find_map(|term| match term {
            Term::Party(class, name) => Some(Owner { class: *class, name: (*name).to_owned() }),
            _ => None,
        });
        let is_someone = self.terms.contains(&Term::Someone) && !self.unknown.is_empty();
        known.or_else(|| is_someone.then(|| Owner { class: Class::Stranger, name: self.unknown.concat() }))
    }

    fn part(&self) -> Option<Part> {
        let parts = self.terms.iter().filter_map(|term| match term {
            Term::Part(part) => Some(*part),
            _ => None,
        });
        match (parts.clone().min()?, parts.max()?) {
            (one, other) if one == other => Some(one),
            (Part::Detail, Part::Hamlet) => Some(Part::Detail),
            // A city may be a district: "Quận/huyện/thành phố".
            (Part::District, Part::Province) => Some(Part::District),
            _ => None,
        }
    }
}

/// The kind that several words describe together.
fn combined(kinds: &[Kind]) -> Option<Kind> {
    let has = |kind| kinds.contains(&kind);
    Some(match kinds.iter().copied().min()? {
        Kind::Male if has(Kind::Female) => Kind::Gender,
        Kind::Family if has(Kind::Given) => Kind::FullName,
        Kind::Family if has(Kind::Middle) => Kind::FamilyAndMiddle,
        Kind::Middle if has(Kind::Given) => Kind::Given,
        // "Tên xã" is the name of a commune.
        Kind::Given if has(Kind::Address) => Kind::Address,
        Kind::Given if has(Kind::Ethnicity) => Kind::Ethnicity,
        first => first,
    })
}

impl Meaning {
    /// The meaning of a header, given as its group headers and then its own.
    pub fn new(parts: &[String]) -> Self {
        let phrases: Vec<Phrase> = parts.iter().rev().map(|part| Phrase::new(part)).collect();
        let Some(own) = phrases.first() else { return Self::default() };
        let own_kinds: Vec<Kind> = own.kinds().collect();
        let mentioned: Vec<Kind> = phrases.iter().flat_map(Phrase::kinds).collect();
        let has = |term: Term| phrases.iter().any(|phrase| phrase.terms.contains(&term));
        let is_vetoed = own.terms.contains(&Term::Veto);
        let kind = match combined(&own_kinds) {
            _ if is_vetoed => None,
            Some(kind) if !kind.needs_group() => Some(kind),
            _ if !own.unknown.is_empty() || has(Term::Veto) => None,
            Some(kind @ (Kind::Male | Kind::Female)) => Some(kind),
            _ => combined(&mentioned),
        };
        let unknown =
            phrases.iter().rev().map(|phrase| phrase.unknown.concat()).find(|words| !words.is_empty());
        let is_foreign = |it: &Phrase| it.kinds().any(|kind| kind < Kind::HouseholdRole || kind.is_number());
        let owner = match phrases.iter().find_map(Phrase::party) {
            Some(party) => party,
            // The province under "Nơi cấp" is not a person's address.
            None if kind == Some(Kind::Address) && phrases.iter().any(is_foreign) => {
                Owner { class: Class::Organization, name: String::new() }
            }
            None => unknown.map(|name| Owner { class: Class::Unknown, name }).unwrap_or_default(),
        };
        // Any further word may change what was lost or what happened on the day: "Ngày mất thẻ".
        let is_qualified = |it: &Phrase| {
            !it.unknown.is_empty()
                || it.kinds().any(|kind| kind < Kind::Death)
                || (it.terms.contains(&Term::Filler) && it.kinds().next().is_some())
        };
        let kind = kind.filter(|kind| *kind != Kind::Death || !phrases.iter().any(is_qualified));
        let place = phrases.iter().flat_map(|phrase| &phrase.terms).find_map(|term| match term {
            Term::Place(field) => Some(*field),
            _ => None,
        });
        let is_token =
            parts.last().is_some_and(|own| text::plain(own).collect::<String>().ends_with("token"));
        if is_token || kind == Some(Kind::Token) {
            return Self { kind: Some(Kind::Token), ..Self::default() };
        }
        Self {
            kind,
            mentioned,
            owner,
            place,
            part: own.part(),
            legacy: own.legacy,
            is_former: has(Term::Former),
            is_vetoed,
            has_unknown: phrases.iter().any(|phrase| phrase.has_skipped || !phrase.unknown.is_empty()),
        }
    }

    /// The meaning of a single cell.
    pub fn of_cell(text: &str) -> Self {
        Self::new(&[text.to_owned()])
    }

    /// Whether the column holds this kind.
    pub fn is(&self, kind: Kind) -> bool {
        self.kind == Some(kind)
    }

    /// Whether the column holds a name, or a part of one.
    pub fn is_name(&self) -> bool {
        self.kind.is_some_and(Kind::is_name)
    }

    /// Whether the header has words that may mean anything.
    pub fn is_doubtful(&self) -> bool {
        self.owner.class == Class::Unknown
    }

    /// How strongly a cell with this meaning suggests that its row is the header of a list of people.
    pub fn weight(&self) -> usize {
        let weight = match self.kind {
            Some(kind) if kind.is_name() || kind.is_number() || kind == Kind::Token => 3,
            Some(Kind::Birth) => 2,
            Some(kind) => usize::from(!kind.needs_group()),
            None => 0,
        };
        match self.owner.class {
            Class::Organization => 0,
            Class::Unknown => usize::from(weight > 1),
            _ => weight,
        }
    }
}

/// How strongly these titles suggest the header of a list of people; 0 if none is recognized.
pub fn weight(titles: &[Title]) -> usize {
    let own = titles.iter().filter(|title| !title.own().is_empty() && !title.is_result());
    let of = |title: &Title| Meaning::new(&title.parts).weight();
    own.map(|title| of(title).max(title.lines.iter().map(of).sum())).sum()
}

/// The items of a header that lists several things on its lines, as in "- Họ và tên\n- Ngày sinh"; empty for any other header.
pub fn items(header: &str) -> Vec<&str> {
    if !header.contains('\n') || header.len() > MAX_BYTES {
        return Vec::new();
    }
    // With bullets, an item may take several lines.
    let bulleted = ["\n-", "\n+", "\n•", "\n–"].into_iter().find(|bullet| header.contains(bullet));
    let items: Vec<&str> =
        header.split(bulleted.unwrap_or("\n")).map(without_bullet).filter(|item| !item.is_empty()).collect();
    let content = |it: Meaning| {
        let kind = it.kind.map(|kind| {
            if kind.is_name() {
                Kind::FullName
            } else if kind.is_id() {
                Kind::Id
            } else {
                kind
            }
        });
        (kind, it.place, it.owner)
    };
    let mut contents =
        items.iter().map(|item| Meaning::of_cell(item)).filter(|it| it.weight() > 0).map(content);
    let first = contents.next();
    if contents.any(|other| Some(other) != first) { items } else { Vec::new() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn meaning(title: &str) -> Meaning {
        Meaning::new(&title.split(" > ").map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn headers_are_recognized_by_their_words() {
        #[rustfmt::skip]
        let cases: [(Option<Kind>, &[&str]); 12] = [
            (Some(Kind::Id), &["Số CCCD/CMND/Hộ chiếu", "Số CMTND/TCC", "SO_CCCD", "socccd", "CMND/CCCD > Số", "Số ĐDCN (*)", "Personal id"]),
            (Some(Kind::FullName), &["Họ, chữ đệm và tên khai sinh", "HoTen", "hovaten", "HỌ VÀ TÊN (viết chữ in hoa)", "Hoï vaø teân"]),
            (Some(Kind::FamilyAndMiddle), &["Họ và tên đệm", "Họ lót", "Họ và tên > Họ đệm"]),
            (Some(Kind::Birth), &["Ngày sinh (DD/MM/YYYY)", "Ngày, tháng, năm sinh", "ngaysinh", "Ngày sinh > Tháng", "Nam sinh"]),
            (Some(Kind::Female), &["Nữ (X)", "Giới tính > Nữ", "Năm sinh nữ", "NU"]),
            (Some(Kind::Gender), &["Nam/Nữ", "Giới tính (1: Nam, 0: Nữ)"]),
            (Some(Kind::IssuedOn), &["Ngày cấp CCCD", "CCCD > Ngày cấp"]),
            (Some(Kind::SocialInsurance), &["Mã số BHXH (10 số cuối thẻ BHYT)", "Số sổ BHXH"]),
            (Some(Kind::HealthInsurance), &["Số thẻ BHYT", "Mã thẻ bảo hiểm y tế"]),
            (Some(Kind::Address), &["Hộ khẩu thường trú", "Tên xã", "Quê quán > Tỉnh/TP"]),
            (Some(Kind::Household), &["Số sổ hộ khẩu", "Số HSCT"]),
            (None, &["Hộ", "Tiền đóng BHXH", "Loại giấy tờ", "Mã định danh Bộ GD&ĐT", "(Ký, ghi rõ họ tên)", "Ngày vào Đảng", "STT"]),
        ];
        for (kind, titles) in cases {
            for title in titles {
                assert_eq!(meaning(title).kind, kind, "{title}");
            }
        }
    }

    #[test]
    fn headers_say_whose_data_a_column_holds() {
        for (title, class) in [
            ("Số CCCD (nếu chưa có thì ghi số của mẹ)", Class::Unstated),
            ("Họ tên (mẹ)", Class::Relative),
            ("Họ tên mẹ học sinh", Class::Relative),
            ("Thông tin người giám hộ > Số CCCD", Class::Relative),
            ("Ngày sinh của trẻ", Class::Role),
            ("Số CCCD người đưa đón", Class::Stranger),
            ("Nơi đăng ký KCB > Tỉnh", Class::Organization),
            ("Nơi cấp > Tỉnh", Class::Organization),
        ] {
            assert_eq!(meaning(title).owner.class, class, "{title}");
        }
    }
}
