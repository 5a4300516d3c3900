//! `dancu verify`: checks whether claims about one person, such as a name or a birth date, match the record. It shows the outcome and
//! its caveats, but not the record. It can also subscribe to the person.

use std::process::ExitCode;

use dancu_client::Client;
use dancu_domain::matching;
use dancu_lists::check::Subscribe;
use dancu_lists::import::{address, typed};
use dancu_messages::api;
use dancu_proto::registry::claim::Value;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    Address, AgeClaim, Attribute, AttributeVerdict, BloodType, Caveat, Claim, DatePrecision, EidLevel,
    ErrorReason, Gender, HouseholdRole, MaritalStatus, MatchStrength, PartialDate, PhysicalStatusKind,
    Subject, SubjectResult, Subscription, UnitEdition, Verdict, VerifyResponse,
};
use dancu_ui::answer::{resolution_text, verified};
use dancu_ui::connect::{Connect, Freshness, PersonArgs};
use dancu_ui::failure::malformed;
use dancu_ui::json::{whole, word};
use dancu_ui::language::{self, localize, tr};
use dancu_ui::outcome::Conclusion;
use dancu_ui::output::{Output, table, yes_or_no};
use dancu_ui::{Failure, standing, time};
use serde_json::json;

use crate::register::{ReceiptFile, Require, Strict};
use crate::{dates, m};

/// Options of the command.
#[derive(clap::Args)]
#[command(
    override_usage = "dancu verify [OPTIONS] <PERSON> <CLAIMS>\n       dancu verify [OPTIONS] --qr <TEXT> [CLAIMS]"
)]
pub struct Args {
    #[command(flatten)]
    whom: PersonArgs,
    // The node derives the card's claims, so `--require` could not apply to them.
    #[arg(long, value_name = "TEXT", group = "PersonArgs", conflicts_with = "require", help = tr(m::HELP_VERIFY_QR))]
    qr: Option<String>,
    #[arg(long, value_name = "DATE", value_parser = dates::date, help = tr(m::HELP_VERIFY_TRUE_ON))]
    true_on: Option<PartialDate>,
    #[command(flatten)]
    freshness: Freshness,
    #[command(flatten)]
    require: Require,
    #[command(flatten)]
    strict: Strict,
    #[command(flatten)]
    receipt: ReceiptFile,
    #[command(flatten)]
    subscribe: Subscribe,
    #[arg(long, value_name = "TEXT", requires = "subscribe", conflicts_with_all = ["receipt", "consistency"], help = tr(m::HELP_VERIFY_REFERENCE))]
    reference: Option<String>,
    #[command(flatten)]
    claims: Claims,
    #[command(flatten)]
    connect: Connect,
}

/// Verifies the claims. The exit code is 0 if all match. It is 1 if one does not match or is undetermined, or if the agency's
/// policy requires a living person and this is not one. With `--subscribe`, it is 0 if the subscription is in effect.
///
/// # Errors
/// Every failure, and a malformed claim, exits with 2, so that a script has three cases: yes, no and no answer.
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    ask(args, output).await.map_err(Failure::input)
}

async fn ask(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    let mut claims = args.claims.list(args.require).map_err(Failure::Input)?;
    // Names and the other attributes have no periods, and only identify the person.
    claims
        .iter_mut()
        .filter(|claim| matching::has_periods(claim.attribute()))
        .for_each(|claim| claim.on = args.true_on);
    if args.true_on.is_some() && claims.iter().all(|claim| claim.on.is_none()) {
        return Err(Failure::Input(localize(api::CLAIM_DATE_ATTRIBUTES)));
    }
    let subject = match args.qr.or_else(|| args.whom.card_qr()) {
        Some(card_qr) => Subject { key: None, claims, card_qr },
        None if claims.is_empty() => return Err(Failure::Input(localize(m::VERIFY_NO_CLAIMS))),
        None => Subject { key: Some(args.whom.key()), claims, ..Subject::default() },
    };
    let has_document = subject.key.as_ref().is_none_or(|key| matches!(key.key, Some(Key::Credential(_))));
    let (client, options) = (args.connect.client()?, args.freshness.options());
    let (answer, subscribed) = match (args.subscribe.terms(), &args.reference) {
        (Some((feed, until)), Some(reference)) => {
            let asked = Subscription {
                reference: reference.clone(),
                subject: Some(subject),
                until: Some(until),
                only_if_confirmed: args.strict.strict,
            };
            let (answer, subscribed) = subscribe(&client, feed, asked).await?;
            (answer, Some(subscribed))
        }
        _ if args.receipt.is_wanted() => (client.verify_with_receipt(subject, options).await?, None),
        _ => (client.verify(subject, options).await?, None),
    };
    if args.true_on.is_some() && answer.verdicts.iter().all(|verdict| verdict.on.is_none()) {
        return Err(Failure::Input(localize(m::VERIFY_DATE_IGNORED)));
    }
    args.receipt.save(answer.receipt.as_ref())?;
    let how = answer.resolution.clone().unwrap_or_default();
    let json = || {
        let mut json = json!({
            "verdicts": answer.verdicts.iter().map(whole).collect::<Vec<_>>(),
            "resolution": whole(&how),
            "standing": word(answer.standing()),
            "living_required": answer.living_required,
            "document_not_checked": answer.caveats().any(|it| it == Caveat::DocumentNotChecked)
                || (has_document && answer.outcome == 0),
        });
        if let Some(subscribed) = subscribed {
            // A subscription's response does not say whether a living person is required.
            (json["subscribed"], json["living_required"]) = (subscribed.into(), serde_json::Value::Null);
        }
        json
    };
    let text = || match subscribed.zip(args.reference.as_ref()) {
        Some((true, reference)) => {
            format!("{}\n{}", answer_text(&answer), localize(m::VerifySubscribed { reference }))
        }
        Some((false, _)) => format!("{}\n{}", answer_text(&answer), tr(m::VERIFY_NOT_SUBSCRIBED)),
        None => answer_text(&answer),
    };
    let about = (answer.meta.clone(), answer.guesses);
    let conclusion = Conclusion::of(answer.outcome(), &answer.caveats).without(answer.skipped());
    let code = verified(output, about, &resolution_text(&how), (answer.all_match, &conclusion), json, text)?;
    let is_malformed = |v: &&AttributeVerdict| {
        matches!(v.verdict(), Verdict::InvalidInput | Verdict::Unsupported | Verdict::NotPermitted)
    };
    let named = |v: &AttributeVerdict| language::word(word(v.attribute()));
    let uncompared: Vec<String> = answer.verdicts.iter().filter(is_malformed).map(named).collect();
    if !uncompared.is_empty() {
        return Err(Failure::Input(localize(m::VerifyNotCompared { attributes: uncompared.join(", ") })));
    }
    Ok(args.strict.code(subscribed.map_or(code, yes_or_no), &conclusion))
}

/// Verifies a person through a subscription. Also returns whether the subscription is in effect.
async fn subscribe(
    client: &Client,
    feed: &str,
    asked: Subscription,
) -> Result<(VerifyResponse, bool), Failure> {
    let mut response = client.subscribe(feed, vec![asked]).await?;
    let result = response.results.pop().unwrap_or_default();
    if let Some(mut why) = result.rejected.filter(|why| why.reason() != ErrorReason::NotConfirmed) {
        why.field = why.field.replace("subscriptions[0].", "");
        return Err(malformed(&why));
    }
    let SubjectResult {
        all_match, verdicts, resolution, guesses, standing, outcome, caveats, skipped, ..
    } = result.verification.unwrap_or_default();
    let meta = response.meta;
    let answer = VerifyResponse {
        meta,
        all_match,
        verdicts,
        resolution,
        guesses,
        standing,
        outcome,
        caveats,
        skipped,
        ..Default::default()
    };
    Ok((answer, result.subscribed))
}

fn answer_text(answer: &VerifyResponse) -> String {
    let row = |v: &AttributeVerdict| {
        let words = [word(v.attribute()), word(v.verdict()), word(v.strength())].map(language::word);
        let day = v.on.map(|on| localize(m::VerifyAsOf { date: dancu_ui::words::date(on) }));
        let notes: Vec<_> = day.into_iter().chain([note(v)]).filter(|note| !note.is_empty()).collect();
        words.into_iter().chain([notes.join("; ")]).collect()
    };
    let shown = table(
        &[tr(m::COLUMN_CLAIM), tr(m::COLUMN_VERDICT), tr(m::COLUMN_STRENGTH), tr(m::COLUMN_NOTE)],
        answer.verdicts.iter().map(row).collect(),
    );
    // `all_match` also depends on the standing, which gets lines of its own.
    let matches = answer.verdicts.iter().filter(|v| v.verdict() == Verdict::Match).count();
    let all = if matches == answer.verdicts.len().max(1) { m::VERIFY_MATCH } else { m::VERIFY_MISMATCH };
    let standing = standing::after_verdicts(answer.standing(), matches > 0, answer.living_required);
    let token = answer.resolution.iter().map(|how| &how.token).filter(|token| !token.is_empty());
    let token: String = token.map(|token| format!("\n{}", localize(m::VerifyToken { token }))).collect();
    let is_canceled = answer.resolution.as_ref().is_some_and(|how| how.cancelled);
    let canceled = standing::after_canceled_id(is_canceled, answer.living_required);
    format!("{shown}\n{}{standing}{canceled}{token}", tr(all))
}

/// Explains how a claim was compared.
pub fn note(v: &AttributeVerdict) -> String {
    let compared = match v.precision() {
        DatePrecision::Day => tr(m::VERIFY_PRECISION_DAY),
        DatePrecision::Month => tr(m::VERIFY_PRECISION_MONTH),
        DatePrecision::Year => tr(m::VERIFY_PRECISION_YEAR),
        DatePrecision::Unspecified => "",
    };
    let difference = match v.strength() {
        MatchStrength::Folded => tr(m::VERIFY_ONLY_DIACRITICS),
        MatchStrength::Variant => tr(m::VERIFY_ONLY_SPELLING),
        MatchStrength::Unspecified | MatchStrength::Exact | MatchStrength::Canonical => "",
    };
    let said = localize(v.note_message());
    let disputed = if v.under_review { tr(m::VERIFY_UNDER_REVIEW) } else { "" };
    [compared, difference, said.as_str(), disputed]
        .into_iter()
        .filter(|note| !note.is_empty())
        .collect::<Vec<_>>()
        .join("; ")
}

/// The claims; at least one is required.
#[derive(clap::Args)]
#[command(next_help_heading = tr(m::HELP_CLAIMS))]
struct Claims {
    #[arg(long, help = tr(m::HELP_PERSON_FIND_NAME))]
    name: Option<String>,
    #[arg(long, help = tr(m::HELP_VERIFY_FAMILY))]
    family: Option<String>,
    #[arg(long, help = tr(m::HELP_VERIFY_MIDDLE))]
    middle: Option<String>,
    #[arg(long, help = tr(m::HELP_VERIFY_GIVEN))]
    given: Option<String>,
    #[arg(long, help = tr(m::HELP_VERIFY_OTHER_NAME))]
    other_name: Option<String>,
    #[arg(long, value_parser = dates::date, help = tr(m::HELP_PERSON_FIND_BORN))]
    born: Option<PartialDate>,
    #[arg(long, value_name = "YEARS", help = tr(m::HELP_VERIFY_AGE_AT_LEAST))]
    age_at_least: Option<u32>,
    #[arg(long, value_name = "DATE", requires = "age_at_least", value_parser = dates::date, help = tr(m::HELP_VERIFY_ON))]
    on: Option<PartialDate>,
    #[arg(long, help = tr(m::HELP_VERIFY_GENDER))]
    gender: Option<Gender>,
    #[arg(long, value_name = "NUMBER", help = tr(m::HELP_VERIFY_PERSONAL_ID))]
    personal_id: Option<String>,
    #[arg(long, value_name = "NUMBER", help = tr(m::HELP_VERIFY_OLD_ID_NUMBER))]
    old_id_number: Option<String>,
    #[arg(long, value_parser = nationality, help = tr(m::HELP_VERIFY_NATIONALITY))]
    nationality: Option<String>,
    #[arg(long, help = tr(m::HELP_VERIFY_ETHNICITY))]
    ethnicity: Option<String>,
    #[arg(long, value_name = "CODE", help = tr(m::HELP_VERIFY_RELIGION))]
    religion: Option<String>,
    #[arg(long, help = tr(m::HELP_VERIFY_BLOOD_TYPE))]
    blood_type: Option<BloodType>,
    #[arg(long, help = tr(m::HELP_VERIFY_MARITAL_STATUS))]
    marital_status: Option<MaritalStatus>,
    #[arg(long, help = tr(m::HELP_VERIFY_STATUS))]
    status: Option<PhysicalStatusKind>,
    #[arg(long, value_name = "PLACE", help = tr(m::HELP_VERIFY_BIRTH_PLACE))]
    birth_place: Option<String>,
    #[arg(long, value_name = "PLACE", help = tr(m::HELP_VERIFY_BIRTH_REGISTRATION))]
    birth_registration: Option<String>,
    #[arg(long, value_name = "PLACE", help = tr(m::HELP_VERIFY_ORIGIN))]
    origin: Option<String>,
    #[arg(long, value_name = "PLACE", help = tr(m::HELP_VERIFY_RESIDENCE))]
    residence: Option<String>,
    #[arg(long, value_name = "PLACE", help = tr(m::HELP_VERIFY_CURRENT_RESIDENCE))]
    current_residence: Option<String>,
    #[arg(long, value_name = "PLACE", help = tr(m::HELP_VERIFY_TEMPORARY_RESIDENCE))]
    temporary_residence: Option<String>,
    #[arg(long, value_name = "NUMBER", help = tr(m::HELP_VERIFY_RESIDENCE_FILE))]
    residence_file: Option<String>,
    #[arg(long, value_name = "ROLE", help = tr(m::HELP_VERIFY_HOUSEHOLD_ROLE))]
    household_role: Option<HouseholdRole>,
    #[arg(long, value_name = "LEVEL", help = tr(m::HELP_VERIFY_EID_LEVEL))]
    eid_level: Option<EidLevel>,
}

impl Claims {
    /// Converts the options to API claims, each with the required match strength. Places are parsed only now, because their names
    /// depend on the cluster's amendments.
    fn list(self, require: Require) -> Result<Vec<Claim>, String> {
        use Attribute as A;
        let text = |attribute, text: Option<String>| Some((attribute, Value::Text(text?)));
        let place = |attribute, option: &str, text: Option<String>| {
            let parsed =
                text.map(|text| place(&text).map_err(|why| format!("--{option}: {why}"))).transpose();
            parsed.map(|address| Some((attribute, Value::Address(address?))))
        };
        let on = Some(self.on.unwrap_or_else(time::today));
        let claims = [
            text(A::FullName, self.name),
            text(A::FamilyName, self.family),
            text(A::MiddleName, self.middle),
            text(A::GivenName, self.given),
            text(A::OtherName, self.other_name),
            self.born.map(|date| (A::BirthDate, Value::Date(date))),
            self.age_at_least.map(|at_least| (A::Age, Value::Age(AgeClaim { at_least, on }))),
            self.gender.map(|gender| (A::Gender, Value::Gender(gender.into()))),
            text(A::PersonalId, self.personal_id),
            text(A::OldIdNumber, self.old_id_number),
            text(A::Nationality, self.nationality),
            text(A::Ethnicity, self.ethnicity),
            text(A::Religion, self.religion),
            self.blood_type.map(|kind| (A::BloodType, Value::BloodType(kind.into()))),
            self.marital_status.map(|status| (A::MaritalStatus, Value::MaritalStatus(status.into()))),
            self.status.map(|kind| (A::PhysicalStatus, Value::PhysicalStatus(kind.into()))),
            place(A::BirthPlace, "birth-place", self.birth_place)?,
            place(A::BirthRegistrationPlace, "birth-registration", self.birth_registration)?,
            place(A::PlaceOfOrigin, "origin", self.origin)?,
            place(A::PermanentResidence, "residence", self.residence)?,
            place(A::CurrentResidence, "current-residence", self.current_residence)?,
            place(A::TemporaryResidence, "temporary-residence", self.temporary_residence)?,
            text(A::ResidenceFileNo, self.residence_file),
            self.household_role.map(|role| (A::HouseholdRole, Value::HouseholdRole(role.into()))),
            self.eid_level.map(|level| (A::EidLevel, Value::EidLevel(level.into()))),
        ];
        Ok(claims.into_iter().flatten().map(|(attribute, value)| require.claim(attribute, value)).collect())
    }
}

/// Parses a nationality as an import does: a code, or words such as "không quốc tịch" (stateless).
fn nationality(text: &str) -> Result<String, String> {
    let codes = typed("nationalities", text).map_err(localize)?;
    Ok(codes[0].as_str().unwrap_or(text).to_owned())
}

/// Parses an address as `dancu event move --to` does. Also accepts a country code or a unit code with its edition, optionally
/// followed by a comma and a detail.
fn place(text: &str) -> Result<Address, String> {
    let (place, detail) = text.split_once(',').unwrap_or((text, ""));
    let detail = detail.trim().to_owned();
    let (unit_code, unit_edition, country) = match place.trim().split_once('@') {
        Some((code, "v63")) => (code, UnitEdition::V63, ""),
        Some((code, "v34")) => (code, UnitEdition::V34, ""),
        None if place.trim().len() == 2 && !place.contains(|c: char| c.is_ascii_digit()) => {
            ("", UnitEdition::Unspecified, place.trim())
        }
        None if place.bytes().all(|byte| byte.is_ascii_digit()) => {
            return Err(localize(m::VERIFY_INVALID_PLACE));
        }
        _ => return address(text).map_err(localize),
    };
    Ok(Address {
        unit_code: unit_code.to_owned(),
        unit_edition: unit_edition.into(),
        detail,
        country: country.to_owned(),
        former_extent: 0,
    })
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use dancu_proto::registry::Standing;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        claims: Claims,
        #[command(flatten)]
        require: Require,
    }

    fn parsed(line: &[&str]) -> Result<Vec<Claim>, String> {
        let line = Line::try_parse_from([&["verify"], line].concat()).map_err(|error| error.to_string())?;
        line.claims.list(line.require)
    }

    #[test]
    fn every_attribute_can_be_claimed() {
        #[rustfmt::skip]
        let claims = parsed(&[
            "--name=Trần Lan", "--family=Trần", "--middle=", "--given=Lan", "--other-name=Na", "--born=1990",
            "--age-at-least=18", "--on=2008-05-17", "--gender=female", "--personal-id=001190000001",
            "--old-id-number=271450001", "--nationality=VN", "--ethnicity=Kinh", "--religion=00", "--blood-type=ab",
            "--marital-status=never_married", "--status=alive", "--birth-place=01@v63", "--birth-registration=01@v63",
            "--origin=01@v34", "--residence=00001@v63, Số 12", "--current-residence=FR, Lyon",
            "--temporary-residence=48@v34", "--residence-file=HS001", "--household-role=head", "--eid-level=2",
            "--require=exact",
        ]);
        let claims = claims.expect("the options exist");
        let attributes = <Attribute as dancu_proto::json::Words>::NUMBERS;
        for &number in attributes.iter().filter(|number| **number != 0) {
            let made = claims.iter().filter(|claim| claim.attribute == number).count();
            assert_eq!(made, 1, "{:?}", Attribute::try_from(number));
        }
        assert!(claims.iter().all(|claim| claim.required_strength() == MatchStrength::Exact));
    }

    #[test]
    fn claims_accept_what_the_policy_accepts_unless_a_strength_is_required() {
        let strength = |line: &[&str]| {
            let claim = parsed(&[&["--name=AN"], line].concat()).unwrap().remove(0);
            (claim.required_strength(), claim.weakest_permitted)
        };
        assert_eq!(strength(&[]), (MatchStrength::Unspecified, true));
        assert_eq!(strength(&["--require=canonical"]), (MatchStrength::Canonical, false));
        assert_eq!(strength(&["--require=variant"]), (MatchStrength::Variant, false));
        assert_eq!(strength(&["--require=folded"]), (MatchStrength::Folded, false));
    }

    #[test]
    fn nationality_is_a_code_or_words() {
        for (text, code) in
            [("FR", "FR"), ("Việt Nam", "VN"), ("Không quốc tịch", "XXA"), ("chưa xác định", "XXX")]
        {
            assert_eq!(nationality(text).as_deref(), Ok(code));
        }
    }

    #[test]
    fn result_separates_the_claims_from_the_standing() {
        let text = |verdict: Verdict, standing: Standing, living_required| {
            let (verdict, strength) = (verdict.into(), MatchStrength::Folded.into());
            let verdicts = vec![AttributeVerdict { verdict, strength, ..AttributeVerdict::default() }];
            let standing = standing.into();
            answer_text(&VerifyResponse { verdicts, standing, living_required, ..VerifyResponse::default() })
        };
        let required = text(Verdict::Match, Standing::Deceased, true);
        assert!(
            required.contains("\nall claims match\nDECEASED") && required.contains("FAILS"),
            "{required}"
        );
        let earlier_release = text(Verdict::Match, Standing::Unspecified, false);
        assert!(earlier_release.contains("\nall claims match\nNOT CHECKED"), "{earlier_release}");
        let withheld = text(Verdict::NoMatch, Standing::Unspecified, true);
        assert!(
            withheld.ends_with("\nNOT all claims match") && withheld.contains("diacritics"),
            "{withheld}"
        );
    }

    #[test]
    fn invalid_claims_are_rejected() {
        #[rustfmt::skip]
        let lines: [&[&str]; 7] = [
            &["--on=2008-05-17"], &["--age-at-least=x", "--on=2008-05-17"],
            &["--born=17.5.199"], &["--gender=f"], &["--residence=01"], &["--residence=01@v35"], &["--eid-level=3"],
        ];
        for line in lines {
            assert!(parsed(line).is_err(), "{line:?}");
        }
    }

    #[test]
    fn places() {
        let parts = |text| place(text).map(|a| (a.unit_code, a.unit_edition, a.country, a.detail));
        let of = |code: &str, edition: UnitEdition, country: &str, detail: &str| {
            Ok((code.to_owned(), i32::from(edition), country.to_owned(), detail.to_owned()))
        };
        assert_eq!(parts("01@v34"), of("01", UnitEdition::V34, "", ""));
        assert_eq!(parts("00001@v63, Số 12, ngõ 4"), of("00001", UnitEdition::V63, "", "Số 12, ngõ 4"));
        assert_eq!(parts("FR"), of("", UnitEdition::Unspecified, "FR", ""));
        assert_eq!(parts("FR,Lyon"), of("", UnitEdition::Unspecified, "FR", "Lyon"));
        assert_eq!(parts("phường Hoàn Kiếm, Hà Nội"), of("00070", UnitEdition::V34, "", ""));
        assert_eq!(parts("Số 12, P. Hoan Kiem, Ha Noi"), of("00070", UnitEdition::V34, "", "Số 12"));
        assert_eq!(parts("Số 12, 00070@v34"), of("00070", UnitEdition::V34, "", "Số 12"));
        assert_eq!(parts("Hà Nội"), of("01", UnitEdition::V34, "", ""));
        for wrong in ["", "01", "01@", "01@V34", "xã Tân Tiến", "FRA", "@"] {
            assert!(parts(wrong).is_err(), "{wrong}");
        }
    }
}
