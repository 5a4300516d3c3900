//! The inquiry about one person of a row: which question comes next, and what each response means. `verifier` makes the calls.
//!
//! ```text
//! each number ─found─▶ name (and birth date) ─▶ all claims ─other name─▶ has somebody else this name? ─▶ documents
//!   │ nobody           only if in doubt            ▲
//!   ▼                                              │
//! search by name ─one certain namesake─────────────┘
//! ```
//!
//! Every wrong claim costs a guess about the holder of the number. If the holder may well be a stranger, the first question therefore
//! has only one or two claims, and the others follow once the holder turns out to be the row's person.

use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    Attribute, AttributeVerdict, Caveat, Claim, DatePrecision, ErrorReason, MatchStrength, Rejection,
    Standing, Subject, SubjectResult, Verdict,
};
use dancu_ui::standing;

use super::access::Access;
use super::claims::{Number, claims_about, id_claim, name, name_of, numbers, subject};
use super::finding::{Cell, Finding, Outcome};
use super::namesakes::{Choice, Searched};
use super::reason::Reason;
use super::registry::Refusal;
use super::repeats::{Kind, Repeat};
use crate::import::{MIN_DIGITS, Reading, Row};
use crate::m;
use crate::messages::located;

/// The first claims for a holder who is probably a stranger.
const NAME: &[Attribute] = &[Attribute::FullName];

/// The first claims for a holder who may be a stranger.
const NAME_AND_BIRTH: &[Attribute] = &[Attribute::FullName, Attribute::BirthDate];

/// An unreadable cell with this many digits states several personal ids, so the row may be about several people.
const SEVERAL_IDS: usize = 24;

/// What a row waits for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// The verdicts on these attributes of the holder, or on all claims if there are none.
    Verify(&'static [Attribute]),
    /// A search for the row's person.
    Search,
    /// A search for somebody whose name matches better than the holder's, which has this strength.
    SearchRival(MatchStrength),
    /// The person is identified, or will not be.
    Done,
}

/// The record that a row is compared with.
pub struct Holder {
    key: Key,
    /// The row's value that led to the record; `None` after a search.
    pub value: Option<i32>,
    /// The record's active personal id, if it is known.
    id: String,
}

/// One person of a row who is being checked.
pub struct Case<'c> {
    /// The row's values.
    pub reading: Reading,
    /// The row's numbers.
    pub numbers: Vec<Number>,
    /// The row's relations to other rows.
    pub repeats: Vec<Repeat>,
    /// The agency's permissions.
    pub access: &'c Access,
    /// What happens next.
    pub step: Step,
    /// The record, once there is one.
    pub holder: Option<Holder>,
    /// The result so far.
    pub finding: Finding,
    /// The values that the registry rejected as malformed.
    pub invalid: Vec<i32>,
    /// How many of the numbers have been tried or passed over.
    tried: usize,
    /// The values whose numbers nobody has.
    unknown: Vec<i32>,
    /// The digits of a cell that states a personal id or CMND number in a malformed way.
    malformed: Option<String>,
}

impl<'c> Case<'c> {
    /// Begins the inquiry. `is_careful` asks for the name and birth date first, because nothing is known about the list yet.
    pub fn new(
        row: &Row,
        reading: Reading,
        repeats: Vec<Repeat>,
        access: &'c Access,
        is_careful: bool,
    ) -> Self {
        let is_id = |target: &str| matches!(target, "personal_id" | "old_id_numbers");
        let malformed = reading.bad_cells.iter().filter(|cell| is_id(&cell.target)).find_map(|cell| {
            let text = row.texts().into_iter().nth(cell.position?)?;
            let digits: String = text.chars().filter(char::is_ascii_digit).collect();
            // A number such as 1.08841E+09 has lost its digits.
            (digits.len() >= MIN_DIGITS && !text.contains('+')).then_some(digits)
        });
        let mut case = Self {
            numbers: numbers(&reading.person, reading.token.as_deref()),
            finding: Finding::without_verdicts(row.line(), Outcome::NotCompared, None),
            reading,
            repeats,
            access,
            step: Step::Done,
            holder: None,
            invalid: Vec::new(),
            tried: 0,
            unknown: Vec::new(),
            malformed,
        };
        if !case.repeats.iter().any(|repeat| repeat.kind == Kind::FurtherVersion) {
            case.try_next_number(is_careful);
        }
        case
    }

    /// Whether other people in the list have this number and, if so, whether it is tried for this row.
    pub fn sharing(&self, number: &Number) -> Option<bool> {
        self.repeats.iter().find_map(|repeat| match repeat.kind {
            Kind::Shared { number: digest, is_tried } if digest == number.digest() => Some(is_tried),
            _ => None,
        })
    }

    fn try_next_number(&mut self, is_careful: bool) {
        self.holder = None;
        while let Some(number) = self.numbers.get(self.tried) {
            self.tried += 1;
            let sharing = self.sharing(number);
            if sharing == Some(false) || number.is_document() && !self.access.permits(number.value) {
                continue;
            }
            let first = if sharing.is_some() || number.contradicts_year(&self.reading.person) {
                NAME
            } else if is_careful || number.contradicts_gender(&self.reading.person) {
                NAME_AND_BIRTH
            } else {
                &[]
            };
            let id = if let Key::PersonalId(id) = &number.key { id.clone() } else { String::new() };
            self.holder = Some(Holder { key: number.key.clone(), value: Some(number.value), id });
            self.step = Step::Verify(first);
            return;
        }
        let person = &self.reading.person;
        self.step = Step::Done;
        if self.numbers.iter().any(|number| !number.is_document() && self.sharing(number) == Some(false)) {
            self.finding.worsen(Outcome::SharedNumber);
        } else if self.malformed.as_ref().is_some_and(|digits| digits.len() >= SEVERAL_IDS) {
            self.finding.worsen(Outcome::Unreadable);
        } else if person.birth_date.is_some() && !name_of(person).is_empty() {
            self.step = Step::Search;
        } else if self.finding.outcome == Outcome::NotCompared {
            let note =
                if self.numbers.is_empty() { m::NOTE_NOTHING_TO_FIND_BY } else { m::NOTE_LOOKUP_FORBIDDEN };
            self.finding.explain(Reason::NotSearched, note);
        }
    }

    /// The subject to verify next, if the row waits for verdicts.
    pub fn question(&mut self) -> Option<Subject> {
        let (Step::Verify(first), Some(holder)) = (self.step, &self.holder) else { return None };
        let mut claims = claims_about(&self.reading.person, &holder.key);
        let is_first =
            |claim: &Claim| first.contains(&claim.attribute()) && self.access.permits(claim.attribute);
        if claims.iter().any(is_first) && !claims.iter().all(is_first) {
            claims.retain(is_first);
        } else {
            self.step = Step::Verify(&[]);
        }
        Some(subject(holder.key.clone(), claims))
    }

    /// Takes the response to [`Case::question`].
    pub fn verified(&mut self, result: SubjectResult) {
        if let Some(why) = &result.missing {
            return self.not_verified(why);
        }
        let is_partial = self.step != Step::Verify(&[]);
        let strength = result.verdicts.iter().find(|verdict| verdict.attribute() == Attribute::FullName);
        let strength = strength.map(AttributeVerdict::strength).unwrap_or_default();
        self.record(result);
        self.step = Step::Done;
        let number = self.number();
        let [is_shared, is_of_other_year, is_token] = [
            number.is_some_and(|number| self.sharing(number).is_some()),
            number.is_some_and(|number| number.contradicts_year(&self.reading.person)),
            number.is_some_and(|number| matches!(number.key, Key::Token(_))),
        ];
        let born = self.finding.cell(Attribute::BirthDate);
        let name_differs = number.is_some() && self.finding.cell(Attribute::FullName) == Some(Cell::Other);
        let has_other_name = name_differs && strength == MatchStrength::Unspecified;
        if has_other_name && born.map_or(is_of_other_year, |cell| cell == Cell::Other) {
            self.disown(Outcome::OtherPerson);
            self.finding.add_note(if born.is_some() { m::NOTE_OTHER_PERSON } else { m::NOTE_OTHER_YEAR });
        } else if has_other_name && is_shared {
            self.disown(Outcome::SharedNumber);
        } else if is_partial {
            self.step = Step::Verify(&[]);
        } else if name_differs && !is_token {
            if has_other_name {
                self.finding.add(Reason::NameOrNumber);
            }
            let person = &self.reading.person;
            let has_birthday = person.birth_date.is_some_and(|date| date.day != 0);
            if has_birthday && (has_other_name || !name_of(person).is_ascii()) {
                self.step = Step::SearchRival(strength);
            }
        } else if self.has_hidden_number() {
            self.holder = None;
            self.finding = Finding::without_verdicts(self.finding.line, Outcome::NotFound, None);
            self.finding.add(Reason::NamesakeWithOtherNumber);
        }
    }

    /// The number that led to the holder.
    fn number(&self) -> Option<&Number> {
        self.holder.as_ref()?.value?;
        self.numbers.get(self.tried.checked_sub(1)?)
    }

    /// Whether a namesake has another personal id, which the search did not show. It cannot be told from a typing error.
    fn has_hidden_number(&self) -> bool {
        self.holder.as_ref().is_some_and(|holder| holder.value.is_none() && holder.id.is_empty())
            && (self.finding.cell(Attribute::PersonalId) == Some(Cell::Other)
                || self.invalid.contains(&Attribute::PersonalId.into()))
    }

    fn not_verified(&mut self, why: &Rejection) {
        let number = self.number().cloned();
        let line = self.finding.line;
        match (why.reason(), number) {
            // Finding the person in another way would hide that the token is invalid.
            (
                ErrorReason::PersonNotFound | ErrorReason::TooLarge,
                Some(Number { key: Key::Token(_), .. }),
            ) => {
                self.finding = Finding::without_verdicts(line, Outcome::UnknownToken, Some(why.message()));
            }
            (reason, Some(number)) if is_unknown(reason) => {
                self.finding.worsen(Outcome::NotFound);
                if reason != ErrorReason::PersonNotFound {
                    self.finding.add_note(why.message());
                }
                self.unknown.push(number.value);
                return self.try_next_number(true);
            }
            (ErrorReason::AmbiguousKey, Some(_)) => {
                self.finding.worsen(Outcome::Ambiguous);
                self.finding.add_note(why.message());
                return self.try_next_number(true);
            }
            (ErrorReason::AttributeNotPermitted, Some(number)) if number.is_document() => {
                self.finding.judge(number.value, Cell::NotLicensed);
                return self.try_next_number(true);
            }
            _ => self.finding = Finding::without_verdicts(line, Outcome::Refused, Some(why.message())),
        }
        (self.holder, self.step) = (None, Step::Done);
    }

    /// Replaces the finding with the verdicts on the holder.
    fn record(&mut self, result: SubjectResult) {
        let Some(holder) = &mut self.holder else { return };
        let mut finding = Finding::without_verdicts(self.finding.line, Outcome::Same, None);
        let how = result.resolution.unwrap_or_default();
        (finding.standing, finding.token) = (result.standing, how.token);
        if how.cancelled {
            finding.worsen(Outcome::CancelledNumber);
            finding.note.clone_from(&how.superseded_by);
            holder.id = how.superseded_by;
        }
        if let Some(warning) = standing::warning(finding.standing()) {
            finding.add_note(warning);
        }
        match holder.value {
            None => finding.add(Reason::FoundByName),
            Some(_) if !self.unknown.is_empty() => finding.add(Reason::FoundByOtherNumber),
            Some(_) => {}
        }
        let person = &self.reading.person;
        let (invalid, verdicts): (Vec<_>, Vec<_>) =
            result.verdicts.iter().partition(|it| it.verdict() == Verdict::InvalidInput);
        self.invalid = invalid.into_iter().map(|verdict| verdict.attribute).collect();
        for verdict in verdicts {
            finding.judge(verdict.attribute, Cell::of(verdict.verdict()));
            if let Some(reason) =
                qualification(verdict, person.birth_date.as_ref().map(dancu_domain::date::precision))
            {
                finding.add(reason);
            }
        }
        add_caveats(&mut finding, &result.caveats);
        if let Some(value) = holder.value.filter(|value| *value != 0) {
            // A claim about the key that is not permitted does not undo the lookup.
            finding.cells.retain(|held, cell| *held != value || *cell != Cell::NotLicensed);
            finding.judge(value, if how.cancelled { Cell::Other } else { Cell::Same });
        }
        for value in &self.unknown {
            if finding.cell(*value) == Some(Cell::NotLicensed) {
                finding.judge(*value, Cell::Other);
            }
        }
        let status = finding.compare_status(person.physical_status.unwrap_or_default().kind());
        if finding.standing() == Standing::Inactive {
            finding.worsen(Outcome::Inactive);
        } else if finding.standing() == Standing::Unspecified && status.is_none() {
            // A node of this release withholds the standing only if no claim matches.
            let has_match = result.verdicts.iter().any(|verdict| verdict.verdict() == Verdict::Match);
            let notice = standing::notice(Standing::Unspecified).filter(|_| has_match);
            finding.explain(Reason::StandingUnknown, notice.unwrap_or(Reason::StandingUnknown.label()));
        }
        if finding.cells.values().any(|cell| *cell == Cell::Other) {
            finding.worsen(Outcome::Differs);
        }
        self.finding = finding;
    }

    /// Concludes that the holder is not the row's person. Nothing about the holder stays in the finding but the verdicts on the name
    /// and the birth date.
    fn disown(&mut self, outcome: Outcome) {
        let mut finding = Finding::without_verdicts(self.finding.line, outcome, None);
        for attribute in NAME_AND_BIRTH {
            finding.cells.extend(self.finding.cell(*attribute).map(|cell| (i32::from(*attribute), cell)));
        }
        match self.holder.take().and_then(|holder| holder.value) {
            Some(0) => finding.token = std::mem::take(&mut self.finding.token),
            Some(value) => finding.judge(value, Cell::Other),
            None => {}
        }
        self.finding = finding;
    }

    /// Takes the result of a search.
    pub fn searched(&mut self, searched: Searched) {
        let step = std::mem::replace(&mut self.step, Step::Done);
        match (step, searched) {
            (Step::SearchRival(strength), Ok(namesakes)) if namesakes.has_better_name(strength) => {
                // The name and the birth date are right, and the number is wrong.
                self.finding.cells.clear();
                self.disown(Outcome::OtherPerson);
                self.finding.add(Reason::NamesakeWithOtherNumber);
            }
            (Step::SearchRival(_), _) => {}
            (_, Ok(namesakes)) => {
                let stated = self.numbers.iter().find(|number| !number.is_document()).map(Number::text);
                let choice = namesakes.choose(&self.reading.person, stated.or(self.malformed.as_deref()));
                self.take(&choice);
            }
            (_, Err(Refusal::Denied(cause))) => {
                self.finding.explain(Reason::NotSearched, m::NoteSearchDenied { cause });
            }
            (_, Err(Refusal::Invalid(cause))) => {
                self.finding.worsen(Outcome::NotFound);
                self.finding.explain(Reason::NotSearched, cause);
            }
        }
    }

    fn take(&mut self, choice: &Choice<'_>) {
        match *choice {
            Choice::Person(held) => {
                self.holder =
                    Some(Holder { key: Key::PersonUid(held.uid), value: None, id: held.personal_id.clone() });
                self.step = Step::Verify(&[]);
            }
            Choice::Nobody(reason) => {
                if self.finding.outcome != Outcome::Ambiguous {
                    self.finding.outcome = Outcome::NotFound;
                }
                if let Some(reason) = reason {
                    self.finding.add(reason);
                }
            }
            Choice::Doubt(reason) => {
                self.finding.outcome = Outcome::Ambiguous;
                self.finding.add(reason);
            }
        }
    }

    /// The claims that matched the holder.
    fn matching_claims(&self, holder: &Holder) -> Vec<Claim> {
        let mut claims = claims_about(&self.reading.person, &holder.key);
        claims.retain(|claim| {
            claim.attribute() != Attribute::PhysicalStatus
                && self.access.permits(claim.attribute)
                && self.finding.cell(claim.attribute) == Some(Cell::Same)
        });
        claims
    }

    /// For each document of the row, the subject that asks whether its holder is the row's person. Decides the documents that need
    /// no question.
    pub fn document_questions(&mut self) -> Vec<(i32, Subject)> {
        let Some(holder) = &self.holder else { return Vec::new() };
        let mut questions = Vec::new();
        for number in
            self.numbers.iter().filter(|number| number.is_document() && Some(number.value) != holder.value)
        {
            let mut claims = self.matching_claims(holder);
            claims.retain(|claim| NAME_AND_BIRTH.contains(&claim.attribute()));
            if !holder.id.is_empty() && self.access.permits(Attribute::PersonalId.into()) {
                claims = vec![id_claim(&holder.id)];
            }
            if !self.access.permits(number.value) {
                self.finding.judge(number.value, Cell::NotLicensed);
            } else if number.key == holder.key {
                self.finding.judge(number.value, Cell::Same);
            } else if claims.is_empty() || self.sharing(number) == Some(false) {
                self.finding.judge(number.value, Cell::NotKnown);
            } else {
                questions.push((number.value, subject(number.key.clone(), claims)));
            }
        }
        questions
    }

    /// Takes the response to one of the [`Case::document_questions`].
    pub fn document_verified(&mut self, value: i32, result: &SubjectResult) {
        let finding = &mut self.finding;
        let reason = match &result.missing {
            None if result.verdicts.iter().all(|verdict| verdict.verdict() == Verdict::Match) => {
                add_caveats(finding, &result.caveats);
                return finding.judge(value, Cell::Same);
            }
            None => Reason::OthersDocument,
            Some(why) if is_unknown(why.reason()) => Reason::UnknownDocument,
            Some(why) if why.reason() == ErrorReason::AttributeNotPermitted => {
                return finding.judge(value, Cell::NotLicensed);
            }
            Some(why) => {
                finding.worsen(Outcome::Refused);
                return finding.add_note(located(name(value), why.message()));
            }
        };
        finding.judge(value, Cell::Other);
        finding.worsen(Outcome::Differs);
        finding.explain(reason, m::NoteAbout { values: name(value), text: reason.label() });
        // A row with a wrong value gets no new token.
        if self.reading.token.is_none() {
            finding.token.clear();
        }
    }

    /// The subject that gets the token of a row in which nothing differs. The registry returns a token only if every claim matches,
    /// so it leaves out those that could not be compared.
    pub fn token_question(&self) -> Option<Subject> {
        let is_needed =
            self.access.has_tokens && self.finding.outcome == Outcome::Same && self.finding.token.is_empty();
        let holder = self.holder.as_ref().filter(|_| is_needed)?;
        let claims = self.matching_claims(holder);
        (!claims.is_empty()).then(|| subject(holder.key.clone(), claims))
    }

    /// The subject of a subscription, if neither the name nor the birth date differs. Its claims have matched, so they cost no guess.
    pub fn identity(&self) -> Option<Subject> {
        let differs = |attribute: &Attribute| self.finding.cell(*attribute) == Some(Cell::Other);
        let holder = self.holder.as_ref().filter(|_| !NAME_AND_BIRTH.iter().any(differs))?;
        let claims = self.matching_claims(holder);
        (!claims.is_empty()).then(|| subject(holder.key.clone(), claims))
    }
}

/// Adds the registry's caveats for which a finding has no more detailed outcome.
fn add_caveats(finding: &mut Finding, caveats: &[i32]) {
    for caveat in caveats.iter().filter_map(|it| Caveat::try_from(*it).ok()) {
        let (outcome, reason) = match caveat {
            Caveat::UnderReview => (Outcome::PartlyCompared, Reason::UnderReview),
            Caveat::WeakMatch => (Outcome::PartlyCompared, Reason::OnlyDiacritics),
            // A list states the numbers of documents, not that they are in force.
            Caveat::DocumentNotInForce => (Outcome::Same, Reason::DocumentNotInForce),
            Caveat::PartialDate => (Outcome::Same, Reason::PartialDate),
            Caveat::StaleData => (Outcome::Same, Reason::StaleData),
            _ => continue,
        };
        finding.worsen(outcome);
        finding.add(reason);
    }
}

/// Whether a rejection says that nobody has a number.
fn is_unknown(reason: ErrorReason) -> bool {
    use ErrorReason::{FieldInvalid, IdStructureInvalid, PersonNotFound, TooLarge};
    matches!(reason, PersonNotFound | IdStructureInvalid | FieldInvalid | TooLarge)
}

/// What a verdict alone does not say. `stated` is the precision of the row's birth date.
fn qualification(verdict: &AttributeVerdict, stated: Option<DatePrecision>) -> Option<Reason> {
    let is_loose = matches!(verdict.strength(), MatchStrength::Variant | MatchStrength::Folded);
    match verdict.verdict() {
        Verdict::Match if is_loose => Some(Reason::LooseMatch),
        Verdict::NoMatch if is_loose => Some(Reason::OnlyDiacritics),
        Verdict::Match
            if verdict.attribute() == Attribute::BirthDate && Some(verdict.precision()) != stated =>
        {
            Some(Reason::OnlyPartOfDate)
        }
        _ => None,
    }
}
