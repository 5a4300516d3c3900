//! What a verification reveals about a person besides its verdicts.
//!
//! * A positive result never comes without the person's *standing*: alive, deceased, missing or inactive.
//! * A caller whose claims all fail learns nothing about the standing.
//! * A policy can require a living, active person, who is not identified by a canceled personal id. Failing that requirement costs
//!   no guess, because the caller guessed nothing.
//! * A token is returned only if the verification succeeds, or if the caller sent it. Otherwise a mistyped number would give the
//!   caller a stranger's token.

use dancu_defects::{self as defect, Defect};
use dancu_domain::policy::Permissions;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{KeyResolution, PersonKey, Standing};

/// The result in the audit record of a verification that failed only because the policy requires a living person.
pub const NOT_LIVING: &str = "NOT_LIVING";

/// Whether the policies of the call let a verification of a person with this standing, found in this way, succeed.
pub fn accepts(permissions: &Permissions, standing: Standing, resolution: &KeyResolution) -> bool {
    (standing == Standing::Alive && !resolution.cancelled) || !permissions.requires_living()
}

/// The standing for a response. `knows_person` is true if the caller has shown that it knows the person.
pub fn standing(standing: Standing, knows_person: bool) -> Standing {
    if knows_person || defect::has(Defect::StandingForAll) { standing } else { Standing::Unspecified }
}

/// Whether a request identifies the person by a token, which only a caller that knows the person can have.
pub fn is_token(key: Option<&PersonKey>) -> bool {
    matches!(key, Some(PersonKey { key: Some(Key::Token(_)) }))
}

/// The resolution for a response, with its token only if `with_token`.
pub fn resolution(resolution: KeyResolution, with_token: bool) -> KeyResolution {
    if with_token || defect::has(Defect::TokenOnMismatch) {
        return resolution;
    }
    KeyResolution { token: String::new(), ..resolution }
}
