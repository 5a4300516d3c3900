//! Finds the CAs between a certificate and a trusted root, in order to watch their expiry and to name them in errors.
//!
//! Nothing here decides whether a certificate is accepted. The module `verifier` does that.

use tokio_rustls::rustls::pki_types::CertificateDer;
use x509_parser::parse_x509_certificate;
use x509_parser::x509::X509Name;

use super::files::{ends, is_signed_by};

/// The start of the common name of every CA that `dancu certs` creates.
const OWN_CA: &str = "dancu authority";
/// The maximum length of a name in a message. Anyone who connects can present a certificate with any name.
const MAX_NAME_CHARS: usize = 200;

/// The CAs above a certificate, as far as the known certificates lead.
pub(super) struct Chain<'a> {
    /// The certificate's issuer comes first.
    pub intermediates: Vec<&'a CertificateDer<'static>>,
    /// The trusted CA at which the chain ends. `None` if the chain does not reach one.
    pub root: Option<&'a CertificateDer<'static>>,
}

impl<'a> Chain<'a> {
    /// Builds the chain of a certificate. If a CA has several certificates because it was renewed, the last to expire counts.
    pub fn of(
        certificate: &CertificateDer<'_>,
        candidates: &'a [CertificateDer<'static>],
        roots: &'a [CertificateDer<'static>],
    ) -> Self {
        let mut intermediates: Vec<&CertificateDer<'static>> = Vec::new();
        loop {
            let top = intermediates.last().map_or(certificate, |top| top);
            let issuer_among = |all: &'a [CertificateDer<'static>]| {
                let issuers = all.iter().filter(|one| !intermediates.contains(one) && is_signed_by(top, one));
                issuers.max_by_key(|issuer| ends(issuer).ok())
            };
            let root = issuer_among(roots);
            match issuer_among(candidates) {
                Some(issuer) if root.is_none() && !is_self_issued(top) => intermediates.push(issuer),
                _ => return Self { intermediates, root },
            }
        }
    }
}

/// Splits a CA bundle into roots and intermediates. A CA is an intermediate if it leads to a self-signed CA in the same bundle.
/// If it counted as a root, it could neither expire nor be revoked.
pub(super) fn split(
    bundle: &[CertificateDer<'static>],
) -> (Vec<CertificateDer<'static>>, Vec<CertificateDer<'static>>) {
    let self_issued: Vec<_> = bundle.iter().filter(|one| is_self_issued(one)).cloned().collect();
    let is_root = |one: &CertificateDer<'static>| {
        self_issued.contains(one) || Chain::of(one, bundle, &self_issued).root.is_none()
    };
    bundle.iter().cloned().partition(is_root)
}

/// True if the certificate names itself as its issuer.
pub(super) fn is_self_issued(certificate: &CertificateDer<'_>) -> bool {
    parse_x509_certificate(certificate).is_ok_and(|(_, one)| one.issuer().as_raw() == one.subject().as_raw())
}

/// True unless `dancu certs` issued the certificate. This only selects the advice in messages.
pub(super) fn is_external(certificate: &CertificateDer<'_>) -> bool {
    !parse_x509_certificate(certificate).is_ok_and(|(_, one)| {
        one.issuer().iter_common_name().any(|name| name.as_str().is_ok_and(|name| name.starts_with(OWN_CA)))
    })
}

/// The distinguished name of a certificate's subject.
pub(super) fn subject(certificate: &CertificateDer<'_>) -> String {
    parse_x509_certificate(certificate).map(|(_, one)| printable(one.subject())).unwrap_or_default()
}

/// The distinguished name of a certificate's issuer.
pub(super) fn issuer(certificate: &CertificateDer<'_>) -> String {
    parse_x509_certificate(certificate).map(|(_, one)| printable(one.issuer())).unwrap_or_default()
}

/// A distinguished name as one line of bounded length. Backticks are dropped, because they mark commands in messages.
pub(super) fn printable(name: &X509Name<'_>) -> String {
    name.to_string().chars().filter(|c| !c.is_control() && *c != '`').take(MAX_NAME_CHARS).collect()
}
