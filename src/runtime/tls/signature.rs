//! Signs files with a certificate's private key. Anyone who has the CA certificate can then verify who created a file.

use std::fmt::Display;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use tokio_rustls::rustls::SignatureScheme;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::{CertificateDer, UnixTime};
use tokio_rustls::rustls::server::danger::ClientCertVerifier as _;
use x509_parser::parse_x509_certificate;

use super::verifier::{Unusable, Verifier};
use super::{Principal, Tls, files};

/// One signature scheme for each supported key type.
const SCHEMES: [SignatureScheme; 4] = [
    SignatureScheme::ECDSA_NISTP256_SHA256,
    SignatureScheme::ECDSA_NISTP384_SHA384,
    SignatureScheme::ED25519,
    SignatureScheme::RSA_PSS_SHA256,
];

/// A signature, and the certificate of its signer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signature {
    /// DER, in base64.
    certificate: String,
    /// The intermediate CAs of the certificate, in the same encoding.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    intermediates: Vec<String>,
    /// In base64.
    signature: String,
}

impl Tls {
    /// Signs a message with the key of the certificate in use.
    ///
    /// # Errors
    /// When the key is of an unknown kind.
    pub fn sign(&self, message: &[u8]) -> Result<Signature, String> {
        let resolver = self.current().client.client_auth_cert_resolver.clone();
        let shown = resolver.resolve(&[], &SCHEMES);
        let signer = shown.as_ref().and_then(|shown| shown.key.choose_scheme(&SCHEMES));
        let (Some(shown), Some(signer)) = (&shown, signer) else {
            return Err(format!("the key of {} cannot sign files", self.holder()));
        };
        let signature = signer.sign(message).map_err(|error| error.to_string())?;
        let mut chain = shown.cert.iter().map(|certificate| STANDARD.encode(certificate));
        let certificate = chain.next().unwrap_or_default();
        Ok(Signature { certificate, intermediates: chain.collect(), signature: STANDARD.encode(signature) })
    }
}

impl Signature {
    /// Verifies the signature of a message and returns the signer. The signer's certificate must have been issued by a CA in
    /// the PEM file `authorities`, and must have been valid when the message was signed.
    ///
    /// # Errors
    /// The reason why the signature is not valid.
    pub fn signer(&self, message: &[u8], authorities: &Path, signed_ms: u64) -> Result<Principal, String> {
        let said = |error: &dyn Display| error.to_string();
        let decode =
            |text: &String| STANDARD.decode(text).map(CertificateDer::from).map_err(|error| said(&error));
        let certificate = decode(&self.certificate)?;
        let intermediates = self.intermediates.iter().map(decode).collect::<Result<Vec<_>, _>>()?;
        let signature = STANDARD.decode(&self.signature).map_err(|error| said(&error))?;
        let provider = Arc::new(ring::default_provider());

        let authorities = files::read(authorities)
            .map_err(|error| said(&error))
            .and_then(|pem| files::certificates(&pem))
            .map_err(|why| format!("{}: {why}", authorities.display()))?;
        let verifier = Verifier::new(&authorities, &[], &provider)
            .map_err(|(Unusable::Authority(why) | Unusable::List(why))| why)?;
        let signed = UnixTime::since_unix_epoch(Duration::from_millis(signed_ms));
        verifier.verify_client_cert(&certificate, &intermediates, signed).map_err(|error| said(&error))?;

        let (_, parsed) = parse_x509_certificate(&certificate).map_err(|error| said(&error))?;
        let key = &parsed.public_key().subject_public_key.data;
        let algorithms = provider.signature_verification_algorithms.all;
        // Trying all algorithms is safe, because each rejects the keys and signatures of the others.
        if algorithms.iter().any(|algorithm| algorithm.verify_signature(key, message, &signature).is_ok()) {
            Principal::of(&certificate)
        } else {
            Err("the signature is not of this content".to_owned())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::now_ms;
    use crate::tls::TrustDomain;
    use crate::tls::authority::Authority;

    #[test]
    fn signature_proves_the_signer_and_the_content() {
        let folder = tempfile::tempdir().unwrap();
        let [own, other] = ["own", "other"].map(|name| folder.path().join(name));
        let authorities = [&own, &other].map(|root| Authority::init(root, TrustDomain::Clients, 10).unwrap());
        let [own, other] = [own, other].map(|root| root.join("clients/authority.pem"));
        let agency = Principal::agency("TAX");
        let tls = Tls::load(&authorities[0].issue(&agency, &[], 5).unwrap(), None).unwrap();
        let signature = tls.sign(b"content").unwrap();
        let signer = |message: &[u8], authority: &Path, at_ms| signature.signer(message, authority, at_ms);
        assert_eq!(signer(b"content", &own, now_ms()), Ok(agency));
        assert!(signer(b"Content", &own, now_ms()).is_err(), "changed content");
        assert!(signer(b"content", &other, now_ms()).is_err(), "another CA");
        let years = 10 * 365 * 86_400_000;
        assert!(signer(b"content", &own, now_ms() + years).is_err(), "an expired certificate");
        let forged = Signature { signature: String::new(), ..signature.clone() };
        assert!(forged.signer(b"content", &own, now_ms()).is_err());
    }
}
