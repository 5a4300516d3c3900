//! Birth and marriage certificates. Each authority numbers its own, and both spouses hold a marriage certificate, so one number can
//! have several holders.

use dancu_messages::api;
use dancu_proto::registry::{Credential, CredentialType, ErrorReason, FactKind, Person, PersonKey};

use super::couple::is_stated_spouse;
use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Alias, Step, Stop, View};
use crate::credential::{is_certificate, is_same_certificate};
use crate::facts;

/// Whether the number of this type of credential may have several holders in the current cluster version.
pub(crate) fn is_shared<V: View>(people: &Drafts<'_, V>, kind: i32) -> bool {
    people.has_current_rules() && CredentialType::try_from(kind).is_ok_and(is_certificate)
}

/// The holders of a number, each with their certificate.
fn holders<V: View>(people: &Drafts<'_, V>, kind: i32, number: &str) -> Step<V, Vec<(Person, Credential)>> {
    let (alias, mut holders) = (Alias::Credential { kind, number: number.to_owned() }, Vec::new());
    for uid in people.view.holders(&alias, usize::MAX).map_err(Stop::View)? {
        let holder = people.record(uid)?.unwrap_or_default();
        holders.extend(holder.credential(kind, number).cloned().map(|held| (holder, held)));
    }
    Ok(holders)
}

/// Whether somebody other than a drafted person and their spouse holds this certificate.
pub(crate) fn is_taken<V: View>(people: &Drafts<'_, V>, uid: u64, certificate: &Credential) -> Step<V, bool> {
    let (person, all) = (people.get(uid), people.facts(uid));
    let is_spouse = |other: &Person| {
        certificate.r#type() == CredentialType::MarriageCertificate
            && (facts::valid(&all, FactKind::Marriage).any(|(_, marriage)| marriage.other_uid == other.uid)
                || is_stated_spouse(person, other)
                || is_stated_spouse(other, person))
    };
    let holders = holders(people, certificate.r#type, &certificate.number)?;
    Ok(holders
        .iter()
        .any(|(other, held)| other.uid != uid && is_same_certificate(held, certificate) && !is_spouse(other)))
}

/// The uids of the people who hold the certificate that a request means: one, or a couple. `holder` is needed if the writer has
/// access to several certificates with this number.
pub(crate) fn holders_of<V: View>(
    people: &Drafts<'_, V>,
    (kind, number): (i32, &str),
    holder: Option<&PersonKey>,
    field: &str,
) -> Step<V, Vec<u64>> {
    let all = holders(people, kind, number)?;
    let named = holder
        .map(|key| people.find_row(Some(key), "holder"))
        .transpose()?
        .map(|row| crate::command::view::uid_of(&row));
    let permissions = people.stamp.origin.permissions;
    let mut meant = all
        .iter()
        .filter(|(it, _)| named.is_none_or(|uid| uid == it.uid) && permissions.may_touch(it, "").is_ok());
    let Some((first, certificate)) = meant.next() else { return Ok(Vec::new()) };
    if meant.any(|(_, other)| !is_same_certificate(certificate, other)) {
        return Stop::rejected(ErrorReason::AmbiguousKey, field, api::CREDENTIAL_SEVERAL_HOLDERS);
    }
    let spouses =
        all.iter().filter(|(it, held)| it.uid != first.uid && is_same_certificate(certificate, held));
    Ok([first.uid].into_iter().chain(spouses.map(|(it, _)| it.uid)).collect())
}
