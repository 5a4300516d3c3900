//! Defines the contents of certificates, and signs them with a CA's key.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use dancu_sha256::{Sha256, hex};
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, PublicKeyData as _, SanType, SerialNumber, SubjectPublicKeyInfo,
};
use ring::rand::{SecureRandom as _, SystemRandom};
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use x509_parser::parse_x509_certificate;

use super::DAY;
use crate::tls::files::{self, ANY_NODE, dns_name};
use crate::tls::{Principal, TrustDomain};

/// Certificates are backdated by an hour to allow for clock skew between nodes.
const BACKDATE_SECONDS: u64 = 3600;
/// Length of a serial number. Each certificate has a new one, even for the same key.
const SERIAL: usize = 16;
/// The last line of a certificate in PEM.
const END: &str = "-----END CERTIFICATE-----";
/// The number of bytes of the key id that go into a CA's name.
const NAME: usize = 8;

/// A CA certificate with its private key.
pub(super) struct Signer {
    pub issuer: Issuer<'static, KeyPair>,
    pub certificate: CertificateDer<'static>,
    /// Its certificate as in `authority.pem`.
    pub pem: String,
    /// Its expiry, in seconds since 1970-01-01T00:00:00Z.
    pub ends: u64,
}

impl Signer {
    /// Creates a CA and returns its key and certificate as PEM. The CA's name contains its key id, because clients find a
    /// certificate's CA and revocation list by that name.
    pub fn make(circle: TrustDomain, days: u32) -> Result<(String, String), String> {
        let key = KeyPair::generate().map_err(|error| error.to_string())?;
        let until = files::now() + DAY * u64::from(days);
        let id = Sha256::digest(key.subject_public_key_info());
        let name = format!("dancu authority of {} {}", circle.name(), hex(&id[..NAME]));
        let mut params = params(Vec::new(), &name, until)?;
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let certificate = params.self_signed(&key).map_err(|error| error.to_string())?;
        Ok((key.serialize_pem(), certificate.pem()))
    }

    /// Finds the CA for this key in a bundle of certificates.
    pub fn among(certificates: &str, key: &str) -> Result<Self, String> {
        let key = KeyPair::from_pem(key).map_err(|error| format!("its key: {error}"))?;
        for pem in certificates.split_inclusive(END).filter(|pem| pem.ends_with(END)) {
            let certificate = CertificateDer::from_pem_slice(pem.as_bytes()).map_err(|e| e.to_string())?;
            let is_own = parse_x509_certificate(&certificate)
                .is_ok_and(|(_, parsed)| parsed.public_key().raw == key.subject_public_key_info());
            if is_own {
                let ends = files::ends(&certificate)?;
                let issuer =
                    Issuer::from_ca_cert_der(&certificate, key).map_err(|error| error.to_string())?;
                return Ok(Self { issuer, certificate, pem: format!("{}\n", pem.trim()), ends });
            }
        }
        Err("it has no certificate for the key next to it".to_owned())
    }

    /// The expiry of a certificate issued now for this number of days, capped at the CA's own expiry.
    pub fn until(&self, days: u32) -> u64 {
        (files::now() + DAY * u64::from(days)).min(self.ends)
    }

    /// Signs a certificate for the public key `theirs`, or else for a new key. Returns the certificate and any new key as PEM.
    pub fn sign(
        &self,
        params: &CertificateParams,
        theirs: Option<SubjectPublicKeyInfo>,
    ) -> Result<(String, Option<String>), rcgen::Error> {
        if let Some(theirs) = theirs {
            return Ok((params.signed_by(&theirs, &self.issuer)?.pem(), None));
        }
        let key = KeyPair::generate()?;
        Ok((params.signed_by(&key, &self.issuer)?.pem(), Some(key.serialize_pem())))
    }

    /// True if this CA signed the certificate.
    pub fn has_signed(&self, certificate: &CertificateDer<'_>) -> bool {
        files::is_signed_by(certificate, &self.certificate)
    }
}

/// Builds the contents of a subject's certificate.
pub(super) fn leaf(
    circle: TrustDomain,
    holder: &Principal,
    hosts: &[String],
    until: u64,
) -> Result<CertificateParams, String> {
    let urn = holder.urn().try_into().map_err(|error: rcgen::Error| error.to_string())?;
    let mut names = vec![SanType::URI(urn)];
    // A node is both client and server to its peers, but only a server to API clients.
    let usages = match (circle, holder) {
        (TrustDomain::Peers, Principal::Node(name)) => {
            names.extend([san(&dns_name(Some(name)))?, san(&dns_name(None))?]);
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth]
        }
        (TrustDomain::Clients, Principal::Node(_)) => {
            // When a certificate is renewed, `hosts` already includes the name that all nodes share.
            let own = hosts.iter().map(String::as_str).filter(|host| *host != ANY_NODE);
            for host in own.chain([ANY_NODE]) {
                names.push(san(host)?);
            }
            vec![ExtendedKeyUsagePurpose::ServerAuth]
        }
        _ => vec![ExtendedKeyUsagePurpose::ClientAuth],
    };
    let mut params = params(names, &holder.to_string(), until)?;
    params.is_ca = IsCa::ExplicitNoCa;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = usages;
    params.use_authority_key_identifier_extension = true;
    Ok(params)
}

fn params(names: Vec<SanType>, common_name: &str, until: u64) -> Result<CertificateParams, String> {
    let mut params = CertificateParams::new(Vec::<String>::new()).map_err(|error| error.to_string())?;
    params.subject_alt_names = names;
    params.distinguished_name.push(DnType::CommonName, common_name);
    params.not_before = instant(files::now().saturating_sub(BACKDATE_SECONDS)).into();
    params.not_after = instant(until).into();
    let mut serial = [0; SERIAL];
    SystemRandom::new().fill(&mut serial).map_err(|_| "the system provides no random numbers".to_owned())?;
    // Positive, and always of the same length.
    serial[0] = (serial[0] & 0x7f) | 0x40;
    params.serial_number = Some(SerialNumber::from_slice(&serial));
    Ok(params)
}

/// This number of seconds after 1970-01-01T00:00:00Z.
pub(super) fn instant(seconds: u64) -> SystemTime {
    UNIX_EPOCH + Duration::from_secs(seconds)
}

/// Converts a host to a subject alternative name: an IP address or a DNS name.
fn san(host: &str) -> Result<SanType, String> {
    match ServerName::try_from(host).map_err(|_| host) {
        Ok(ServerName::IpAddress(address)) => Ok(SanType::IpAddress(std::net::IpAddr::from(address))),
        Ok(ServerName::DnsName(name)) => {
            let name = name.as_ref().try_into().map_err(|error: rcgen::Error| error.to_string())?;
            Ok(SanType::DnsName(name))
        }
        _ => Err(format!(
            "\"{host}\" is not allowed in a certificate as the name of a host: no part of it between dots may be empty, or begin \
             or end with '-'"
        )),
    }
}
