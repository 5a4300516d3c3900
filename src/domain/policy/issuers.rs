//! Officers who sign in at an OpenID Connect provider, the *issuer*, and work in its hosted console.
//!
//! A token proves only an account. The policies map that account to an agency, a staff ID and a role, so a provider can grant
//! nothing. The console's own certificate is kept free of permissions, so the console can do nothing without a token.

use std::collections::BTreeSet;

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{Agency, AgencyOfficer, ErrorReason, Rejection, RequestContext, TokenIssuer};

use super::Policies;
use super::check::{count, line, name, refuse};
use crate::validate::AGENCY_CHARS;

#[doc(hidden)]
impl Policies {
    /// All issuers, by name.
    pub fn issuers(&self) -> impl Iterator<Item = &TokenIssuer> {
        self.issuers.values().map(AsRef::as_ref)
    }

    /// The issuer whose console has this ID.
    pub fn issuer_of(&self, gateway: &str) -> Option<&TokenIssuer> {
        self.issuers().find(|issuer| issuer.gateway == gateway)
    }

    /// The officer who has an account at an issuer.
    pub fn officer(&self, issuer: &str, subject: &str) -> Option<(&Agency, &AgencyOfficer)> {
        let mut agencies = self.agencies().filter(|agency| agency.issuer == issuer);
        agencies.find_map(|agency| Some((agency, agency.officers.iter().find(|it| it.subject == subject)?)))
    }
}

/// Checks that an officer whom a token has proven is still listed. The node that verified the token may have lagged behind.
pub(super) fn check_listed(agency: &Agency, context: &RequestContext) -> Result<(), Rejection> {
    let is_caller = |it: &AgencyOfficer| it.id == context.officer_id && it.role == context.officer_role;
    if context.officer_issuer.is_empty()
        || (agency.issuer == context.officer_issuer && agency.officers.iter().any(is_caller))
    {
        return Ok(());
    }
    Err(reject(ErrorReason::OfficerNotProven, "", api::ID_TOKEN_OFFICER_UNKNOWN))
}

pub(super) fn check_issuer(issuer: &TokenIssuer, at: &str) -> Result<(), Rejection> {
    name(&issuer.name, &format!("{at}.name"))?;
    line(&issuer.url, &format!("{at}.url"), 1, 255)?;
    line(&issuer.audience, &format!("{at}.audience"), 1, 255)?;
    line(&issuer.gateway, &format!("{at}.gateway"), 1, AGENCY_CHARS)?;
    count(&format!("{at}.keys"), issuer.keys.len(), 0, 16)?;
    issuer.keys.iter().try_for_each(|key| line(key, &format!("{at}.keys"), 1, 2000))
}

pub(super) fn check_officers(agency: &Agency, policies: &Policies) -> Result<(), Rejection> {
    let needs_issuer = !agency.issuer.is_empty() || !agency.officers.is_empty();
    if needs_issuer && !policies.issuers.contains_key(&agency.issuer) {
        return refuse("agency.issuer", api::ISSUER_NOT_FOUND);
    }
    count("agency.officers", agency.officers.len(), 0, 1000)?;
    for (i, officer) in agency.officers.iter().enumerate() {
        let at = |field: &str| format!("agency.officers[{i}].{field}");
        line(&officer.subject, &at("subject"), 1, 255)?;
        line(&officer.id, &at("id"), 1, 20)?;
        line(&officer.name, &at("name"), 0, 64)?;
        if !officer.role.is_empty() {
            name(&officer.role, &at("role"))?;
        }
    }
    Ok(())
}

/// Checks the rules that span several rows, in the state after a change.
pub(super) fn check_all(policies: &Policies) -> Result<(), Rejection> {
    for TokenIssuer { name, gateway, .. } in policies.issuers() {
        if policies.agency(gateway).is_some_and(|it| !it.policies.is_empty())
            || policies.agencies().any(|agency| agency.gateways.contains(gateway))
            || policies.issuer_of(gateway).is_some_and(|first| first.name != *name)
        {
            return refuse("gateway", api::IssuerGatewayInUse { gateway });
        }
        // One person with two identities could approve their own proposal.
        let mut subjects = BTreeSet::new();
        for agency in policies.agencies().filter(|agency| agency.issuer == *name) {
            let mut ids = BTreeSet::new();
            if !agency.officers.iter().all(|it| subjects.insert(&it.subject) && ids.insert(&it.id)) {
                return refuse("officers", api::OfficerListedTwice { agency: &agency.agency_id });
            }
        }
    }
    Ok(())
}
