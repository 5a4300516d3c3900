//! Issues certificates for a test cluster on this machine and for its clients, as `dancu certs` does for a real cluster.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use dancu_client::Certificates;
use dancu_runtime::tls::authority::{Authority, AuthorityError};
use dancu_runtime::tls::{Principal, Right, TlsError, TrustDomain};
use parking_lot::Mutex;

/// Validity of the certificates in days.
const DAYS: u32 = 365;
/// Certificates are renewed if they expire within this many days.
const RENEW_WITHIN: u32 = 60;
/// The names of the operators.
const OPERATOR: &str = "local";
const AUDITOR: &str = "auditor";

/// Holds both CAs, and the certificates of an agency, an operator and an auditor.
pub struct Issuer {
    /// The peer CA and the client CA. The lock is needed because issuing a certificate writes several files.
    authorities: Mutex<[Authority; 2]>,
    /// Directory of the agency's certificate.
    pub agency_folder: PathBuf,
    /// Directory of the operator's certificate.
    pub operator_folder: PathBuf,
    /// Directory of the auditor's certificate.
    pub auditor_folder: PathBuf,
    /// All three certificates, for clients.
    pub certificates: Certificates,
}

/// An error while issuing or loading certificates.
#[derive(Debug, thiserror::Error)]
pub enum IssuerError {
    /// A certificate cannot be issued.
    #[error(transparent)]
    Authority(#[from] AuthorityError),
    /// The issued files cannot be used.
    #[error(transparent)]
    Tls(#[from] TlsError),
}

impl Issuer {
    /// Opens or creates the CAs in `root`. Reuses existing files, and renews certificates that expire soon.
    ///
    /// # Errors
    /// If an existing file is unusable, or the directory is not writable.
    pub fn of(root: &Path, agency: &str) -> Result<Self, IssuerError> {
        let authority = |circle: TrustDomain| match Authority::open(root, circle) {
            Ok(authority) => authority.renew(RENEW_WITHIN, DAYS).map(|_| authority),
            Err(_) if !root.join(circle.name()).exists() => Authority::init(root, circle, 10 * DAYS),
            Err(error) => Err(error),
        };
        let (peers, clients) = (authority(TrustDomain::Peers)?, authority(TrustDomain::Clients)?);
        let issue = |holder: &Principal| clients.ensure(holder, &[], DAYS);
        let agency_folder = issue(&Principal::agency(agency))?;
        let operator_folder = issue(&Principal::operator(OPERATOR, Right::Administer))?;
        let auditor_folder = issue(&Principal::operator(AUDITOR, Right::Audit))?;
        let certificates = Certificates {
            agency: Some(Certificates::load(&agency_folder)?),
            operator: Some(Certificates::load(&operator_folder)?),
            auditor: Some(Certificates::load(&auditor_folder)?),
        };
        Ok(Self {
            authorities: Mutex::new([peers, clients]),
            agency_folder,
            operator_folder,
            auditor_folder,
            certificates,
        })
    }

    /// Issues a certificate to another agency, and returns its directory.
    ///
    /// # Errors
    /// If the certificate cannot be issued.
    pub fn agency(&self, id: &str) -> Result<PathBuf, IssuerError> {
        self.client(&Principal::agency(id))
    }

    /// Like [`Issuer::agency`], for any client.
    pub(crate) fn client(&self, holder: &Principal) -> Result<PathBuf, IssuerError> {
        let authorities = self.authorities.lock();
        let [_, clients] = &*authorities;
        Ok(clients.ensure(holder, &[], DAYS)?)
    }

    /// Issues the certificates of a node with this client address, and returns the directories for `client_tls` and `peer_tls`.
    ///
    /// # Errors
    /// If the certificates cannot be issued.
    pub fn node(&self, name: &str, address: IpAddr) -> Result<(PathBuf, PathBuf), IssuerError> {
        let node = Principal::node(name);
        let mut hosts = vec![address.to_string()];
        if address.is_loopback() {
            hosts.extend(["localhost", "::1"].map(str::to_owned));
        }
        let authorities = self.authorities.lock();
        let [peers, clients] = &*authorities;
        Ok((clients.ensure(&node, &hosts, DAYS)?, peers.ensure(&node, &[], DAYS)?))
    }
}
