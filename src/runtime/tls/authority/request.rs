//! Certificate signing requests of nodes, whose private keys are then created on the node and never leave it.

use std::io::Write as _;
use std::path::PathBuf;

use rcgen::{CertificateParams, KeyPair};

use super::store::at;
use super::{Authority, Result, requested_key};
use crate::tls::Principal;

/// A new private key, and a request to certify it.
pub struct KeyRequest {
    /// The private key, as PEM.
    pub key: String,
    /// The signing request (PKCS #10), as PEM. It has no names, because the CA chooses them.
    pub request: String,
}

impl KeyRequest {
    /// Generates a key.
    ///
    /// # Errors
    /// When the system provides no random bytes.
    pub fn generate() -> std::io::Result<Self> {
        let generate = || {
            let key = KeyPair::generate()?;
            let request = CertificateParams::default().serialize_request(&key)?.pem()?;
            Ok::<_, rcgen::Error>(Self { key: key.serialize_pem(), request })
        };
        generate().map_err(std::io::Error::other)
    }
}

impl Authority {
    /// Like [`Authority::sign_request`], for a node with these host names, and a request that is given as PEM.
    ///
    /// # Errors
    /// As [`Authority::sign_request`].
    pub fn sign_node_request(
        &self,
        name: &str,
        hosts: &[String],
        request: &str,
        days: u32,
    ) -> Result<PathBuf> {
        let mut file = tempfile::NamedTempFile::new_in(&self.folder).map_err(at(&self.folder))?;
        file.write_all(request.as_bytes()).map_err(at(&self.folder))?;
        let (holder, key) = (Principal::node(name), requested_key(file.path())?);
        self.issue_into(self.folder.join(holder.folder()), &holder, hosts, days, Some(key))
    }
}
