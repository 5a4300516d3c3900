//! Reads certificate revocation lists (CRLs), and finds out when they are due for an update.
//!
//! A list stays in force after its next update is due. Rejecting every certificate instead would turn an outage of the CA's
//! publishing into an outage of the registry. Operators get a reminder.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use tokio_rustls::rustls::pki_types::CertificateRevocationListDer;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use x509_parser::prelude::FromDer as _;
use x509_parser::revocation_list::CertificateRevocationList;

use super::{Expiry, Part, chain};

/// Parses the lists in a PEM file, and returns the newest first, because rustls consults only the first list of each issuer.
pub(super) fn parse(pem: &[u8]) -> Result<Vec<CertificateRevocationListDer<'static>>, String> {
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
    if lists.is_empty() && !pem.trim_ascii().is_empty() {
        return Err(
            "it has no revocation list in PEM. Convert a DER file with `openssl crl -inform DER`".to_owned()
        );
    }
    lists.sort_by(|(one, _), (other, _)| one.cmp(other));
    Ok(lists.into_iter().map(|(_, der)| der).collect())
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
