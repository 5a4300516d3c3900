//! Shows a person's documents with their state today, and checks whether a scanned identity card is in force.

use dancu_client::{Client, ClientError};
use dancu_domain::credential::verdict_for;
use dancu_proto::registry::{
    Caveat, CredentialVerdict, PartialDate, Person, PersonField, PhysicalStatus, PhysicalStatusKind,
    Standing, Verdict, VerificationOutcome, VerifyCredentialRequest, VerifyCredentialResponse,
};
use dancu_ui::language::{localize, tr};
use dancu_ui::outcome::Conclusion;
use dancu_ui::{json, standing, time, words};
use maud::{Markup, html};

use super::permitted;
use crate::m;
use crate::pages::problem::{self, FetchError, with_timeout};
use crate::pages::{headings, table};

/// Renders a person's documents as a table.
pub fn list(person: &Person, withheld: &[PersonField], standing: Standing, today: &PartialDate) -> Markup {
    let mut holder = person.clone();
    // The reader may not be permitted to see the physical status.
    if standing == Standing::Deceased && !holder.is_dead() {
        holder.physical_status =
            Some(PhysicalStatus { kind: PhysicalStatusKind::Deceased.into(), since: None });
    }
    let titles = [
        m::DOCUMENT_TYPE,
        m::DOCUMENT_STATE,
        m::DOCUMENT_NUMBER,
        m::DOCUMENT_CLASS,
        m::DOCUMENT_ISSUED,
        m::DOCUMENT_EXPIRES,
        m::DOCUMENT_ISSUER,
    ];
    let date = |date: Option<PartialDate>| date.map(words::date).unwrap_or_default();
    let rows = html! {
        @for document in &person.credentials { tr {
            @let (class, state) = state(verdict_for(&holder, document, today));
            @let issuer = [&document.issuing_authority, &document.issuing_place].map(String::as_str);
            th scope="row" { (words::in_words(document.r#type())) }
            td data-name=(tr(titles[1])) { strong.(class) { (state) } }
            td data-name=(tr(titles[2])) { (document.number) }
            td data-name=(tr(titles[3])) { (document.credential_class) }
            td data-name=(tr(titles[4])) {
                (date(document.issued_on))
                @if document.reissued { " (" (tr(m::DOCUMENT_REISSUED)) ")" }
            }
            td data-name=(tr(titles[5])) { (date(document.expires_on)) }
            td data-name=(tr(titles[6])) { (issuer.join(", ").trim_matches([',', ' '])) }
        } }
    };
    html! {
        section.card {
            h2 { (tr(m::RECORD_CREDENTIALS)) }
            @if withheld.contains(&PersonField::Credentials) {
                (permitted::notice([json::word(PersonField::Credentials)]))
            } @else if !withheld.is_empty() {
                p.quiet { (tr(m::DOCUMENT_PERMITTED_KINDS)) }
            } @else if person.credentials.is_empty() {
                p.quiet { (tr(m::RECORD_EMPTY_GROUP)) }
            }
            @if !person.credentials.is_empty() {
                (table(tr(m::RECORD_CREDENTIALS), "worded stacked", headings("", &titles), rows))
            }
        }
    }
}

/// The CSS class and the text of a verdict.
fn state(verdict: CredentialVerdict) -> (&'static str, String) {
    use CredentialVerdict as V;
    match verdict {
        V::InForce => ("good", localize(m::DOCUMENT_IN_FORCE)),
        V::Undetermined | V::IssueDateRequired | V::Unspecified => {
            ("warning", localize(m::DOCUMENT_UNDETERMINED))
        }
        V::Unknown => ("bad", localize(m::DOCUMENT_UNKNOWN)),
        cause => ("bad", localize(m::DocumentNotInForce { cause: words::in_words(cause) })),
    }
}

const DETAILED: [Caveat; 4] =
    [Caveat::Mismatch, Caveat::NotCompared, Caveat::NotLiving, Caveat::DocumentNotInForce];

/// The registry's response about a scanned card.
#[derive(Clone)]
pub enum CardCheck {
    Checked(Box<VerifyCredentialResponse>),
    /// The call failed with this error, or timed out.
    Unchecked(Option<Box<ClientError>>),
}

impl CardCheck {
    /// Asks whether the card with this QR code is in force today.
    pub async fn run(client: &Client, card_qr: &str) -> Self {
        let (card_qr, on) = (card_qr.to_owned(), Some(time::today()));
        let request = VerifyCredentialRequest { card_qr, on, ..VerifyCredentialRequest::default() };
        match with_timeout(client.verify_credential(request)).await {
            Ok(response) => Self::Checked(response.into()),
            Err(FetchError::Failed(error)) => Self::Unchecked(Some(error)),
            Err(_) => Self::Unchecked(None),
        }
    }

    /// Whether the registry has confirmed the card and its holder.
    pub fn is_good(&self) -> bool {
        matches!(self, Self::Checked(response) if response.outcome() == VerificationOutcome::Confirmed)
    }

    /// Renders the result, with the findings against the card first.
    pub fn notice(&self) -> Markup {
        let response = match self {
            Self::Checked(response) => response,
            Self::Unchecked(error) => {
                let why =
                    error.as_ref().map_or(tr(m::PROBLEM_TIMED_OUT), |error| problem::words(error.reason()));
                return html! { div.finding.warning { strong { (tr(m::CARD_UNCHECKED)) } p.sentence { (why) } } };
            }
        };
        let claims = |is_listed: fn(Verdict) -> bool| {
            let claims = response.holder_verdicts.iter().filter(|claim| is_listed(claim.verdict()));
            let names: Vec<String> = claims.map(|claim| words::in_words(claim.attribute())).collect();
            (!names.is_empty()).then(|| names.join(", "))
        };
        let differing = claims(|verdict| verdict == Verdict::NoMatch);
        let unconfirmed = claims(|verdict| !matches!(verdict, Verdict::Match | Verdict::NoMatch));
        let (class, state) = state(response.verdict());
        let warning = standing::warning(response.standing());
        let is_bad = class == "bad" || differing.is_some() || warning.is_some();
        let standing = if is_bad { warning } else { standing::notice(response.standing()) };
        let class = match (is_bad, self.is_good()) {
            (true, _) => "bad",
            (false, true) => "good",
            (false, false) => "warning",
        };
        let lines = [
            differing.map(|fields| localize(m::CardDiffers { fields })),
            standing.map(localize),
            Some(localize(m::CardState { state })),
            unconfirmed.map(|fields| localize(m::CardUnconfirmed { fields })),
        ];
        // The lines above have the other caveats in more detail.
        let mut rest = response.caveats.clone();
        rest.retain(|it| !DETAILED.map(i32::from).contains(it));
        let conclusion = Conclusion::of(response.outcome(), &rest).without(response.skipped());
        html! {
            div.finding.(class) {
                @for (place, line) in lines.iter().flatten().enumerate() {
                    @if place == 0 { strong { (line) } } @else { p { (line) } }
                }
                p { (conclusion.title()) }
                @for reason in conclusion.reasons() { p.sentence { (reason) } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use dancu_domain::outcome::Caveats;
    use dancu_proto::registry::{Attribute, AttributeVerdict, Credential, CredentialStatus, CredentialType};

    use super::*;

    const TODAY: PartialDate = PartialDate { year: 2026, month: 6, day: 15 };

    #[test]
    fn state_of_a_document_is_its_verdict_for_today() {
        for (expires, status, standing, expected) in [
            ("2030-01-01", CredentialStatus::Valid, Standing::Alive, ">in force<"),
            ("2025-08-04", CredentialStatus::Valid, Standing::Alive, "NOT in force: expired"),
            ("2030-01-01", CredentialStatus::Revoked, Standing::Alive, "NOT in force: revoked"),
            ("2030-01-01", CredentialStatus::Valid, Standing::Deceased, "NOT in force: holder deceased"),
        ] {
            let card = Credential {
                r#type: CredentialType::CitizenIdCard.into(),
                status: status.into(),
                expires_on: expires.parse().ok(),
                ..Credential::default()
            };
            let person = Person { credentials: vec![card], ..Person::default() };
            let page = list(&person, &[], standing, &TODAY).into_string();
            assert!(page.contains(expected) && page.contains("<table") && !page.contains("valid"), "{page}");
        }
    }

    #[test]
    fn only_a_matching_card_in_force_is_shown_as_good() {
        let of_holder = |standing: Standing, verdict: CredentialVerdict, name: Verdict| {
            let attribute = Attribute::FullName.into();
            let all_match = verdict == CredentialVerdict::InForce && name == Verdict::Match;
            let (outcome, caveats) = match standing {
                Standing::Unspecified => Default::default(),
                _ => Caveats::NONE
                    .with(Caveat::NotLiving, standing != Standing::Alive)
                    .document(verdict)
                    .verdict(name)
                    .to_fields(false),
            };
            let response = VerifyCredentialResponse {
                outcome,
                caveats,
                verdict: verdict.into(),
                standing: standing.into(),
                all_match,
                holder_verdicts: vec![AttributeVerdict {
                    attribute,
                    verdict: name.into(),
                    ..Default::default()
                }],
                ..VerifyCredentialResponse::default()
            };
            CardCheck::Checked(response.into()).notice().into_string()
        };
        let notice = |verdict, name| of_holder(Standing::Alive, verdict, name);
        let in_force = |standing| of_holder(standing, CredentialVerdict::InForce, Verdict::Match);
        assert!(notice(CredentialVerdict::InForce, Verdict::Match).contains("finding good"));
        let (outcome, caveats) = Caveats::NONE.with(Caveat::UnderReview, true).to_fields(false);
        let (verdict, standing) = (CredentialVerdict::InForce.into(), Standing::Alive.into());
        let disputed = VerifyCredentialResponse {
            outcome,
            caveats,
            verdict,
            standing,
            all_match: true,
            ..Default::default()
        };
        for (page, expected) in [
            (CardCheck::Checked(disputed.into()).notice().into_string(), "is reviewing a report"),
            (notice(CredentialVerdict::Replaced, Verdict::Match), "NOT in force: replaced"),
            (notice(CredentialVerdict::InForce, Verdict::NoMatch), "bad\"><strong>The scanned card DIFFERS"),
            (notice(CredentialVerdict::InForce, Verdict::NotPermitted), "not confirm these details"),
            (in_force(Standing::Missing), "bad\"><strong>MISSING"),
            (in_force(Standing::Inactive), "bad\"><strong>INACTIVE"),
            (in_force(Standing::Unspecified), "NOT CHECKED"),
            (CardCheck::Unchecked(None).notice().into_string(), "was NOT checked"),
        ] {
            assert!(page.contains(expected) && !page.contains("good"), "{page}");
        }
    }
}
