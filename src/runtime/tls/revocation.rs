//! Reads certificate revocation lists (CRLs), and finds out when they are due for an update.
//!
//! A list stays in force after its next update is due. Rejecting every certificate instead would turn an outage of the CA's
//! publishing into an outage of the registry. Operators get a reminder.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, CertificateRevocationListDer};
use x509_parser::parse_x509_certificate;
use x509_parser::prelude::FromDer as _;
use x509_parser::revocation_list::CertificateRevocationList;

use super::verifier::{is_from_other_ca_with_same_name, signer_id};
use super::{Expiry, Part, chain};

/// The start of a list in PEM, without the dashes.
const BEGIN: &str = "BEGIN X509 CRL";

/// Parses the lists in a PEM file, and returns the newest first, because rustls consults only the first list of each issuer.
pub(super) fn parse(pem: &[u8]) -> Result<Vec<CertificateRevocationListDer<'static>>, String> {
    // The PEM parser skips whatever it does not recognize.
    if pem.iter().any(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace()) {
        return Err(
            "it has binary data instead of PEM. Convert a DER file with `openssl crl -inform DER`".to_owned()
        );
    }
    let mut lists = Vec::new();
    for der in CertificateRevocationListDer::pem_slice_iter(pem) {
        let der = der.map_err(|error| format!("it is not valid PEM ({error})"))?;
        let (_, list) = CertificateRevocationList::from_der(&der)
            .map_err(|error| format!("a revocation list in it is damaged ({error})"))?;
        if list.version().is_none() {
            return Err(format!(
                "the list of \"{}\" has version 1, and version 2 is required. With `openssl ca`, set crlnumber in its configuration",
                chain::printable(list.issuer())
            ));
        }
        let age = Reverse((list.last_update().timestamp(), list.crl_number().cloned()));
        lists.push((age, der));
    }
    if lists.len() < String::from_utf8_lossy(pem).matches(BEGIN).count() {
        return Err("a list in it is incomplete, or does not start on a line of its own".to_owned());
    }
    if lists.is_empty() && !pem.trim_ascii().is_empty() {
        return Err("it has no revocation list in PEM".to_owned());
    }
    lists.sort_by(|(one, _), (other, _)| one.cmp(other));
    Ok(lists.into_iter().map(|(_, der)| der).collect())
}

/// The name of a CA that has a list in `before` but none in `after`, although `authorities` may still trust it.
pub(super) fn lost(
    before: &[CertificateRevocationListDer<'_>],
    after: &[CertificateRevocationListDer<'_>],
    authorities: &[CertificateDer<'_>],
) -> Option<String> {
    let after = after.iter().filter_map(|der| CertificateRevocationList::from_der(der).ok());
    let after: Vec<_> = after.map(|(_, list)| list).collect();
    before.iter().find_map(|der| {
        let (_, old) = CertificateRevocationList::from_der(der).ok()?;
        let issuer = old.issuer().as_raw();
        let is_kept = after.iter().any(|new| {
            new.issuer().as_raw() == issuer
                && signer_id(new).zip(signer_id(&old)).is_none_or(|(new, old)| new == old)
        });
        let is_trusted = authorities.iter().any(|authority| {
            parse_x509_certificate(authority).is_ok_and(|(_, ca)| {
                // Clients present their own intermediate CAs, so any CA may be below one that allows intermediates.
                let constraints = ca.basic_constraints().ok().flatten();
                constraints.is_none_or(|it| it.value.path_len_constraint != Some(0))
                    || (ca.subject().as_raw() == issuer && !is_from_other_ca_with_same_name(der, authority))
            })
        });
        (is_trusted && !is_kept).then(|| chain::printable(old.issuer()))
    })
}

/// The next update of each issuer's newest list. `lists` must be in the order of [`parse`].
pub(super) fn expiries(lists: &[CertificateRevocationListDer<'_>]) -> impl Iterator<Item = Expiry> + use<> {
    let mut next_updates = BTreeMap::new();
    for (_, list) in lists.iter().filter_map(|der| CertificateRevocationList::from_der(der).ok()) {
        let next_update = list.next_update().map(|time| u64::try_from(time.timestamp()).unwrap_or_default());
        next_updates.entry(chain::printable(list.issuer())).or_insert(next_update);
    }
    next_updates
        .into_iter()
        .filter_map(|(name, ends)| Some(Expiry { part: Part::RevocationList, name, ends: ends? }))
}
