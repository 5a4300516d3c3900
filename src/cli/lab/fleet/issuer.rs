//! Issues certificates to nodes on this machine and their clients, as `dancu certs` does for a real cluster.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use dancu_client::Certificates;
use dancu_runtime::tls::authority::{Authority, AuthorityError};
use dancu_runtime::tls::{Circle, Principal, Right, TlsError};
use parking_lot::Mutex;

/// Validity of the certificates in days.
const DAYS: u32 = 365;
/// Certificates are renewed if they expire within this many days.
const RENEW_WITHIN: u32 = 60;
/// The names of the operators.
const OPERATOR: &str = "local";
const AUDITOR: &str = "auditor";

/// Both authorities, and the certificates of an agency, an operator and an auditor.
pub struct Issuer {
    /// The authorities for peers and for clients. Locked, because a certificate consists of several files.
    authorities: Mutex<[Authority; 2]>,
    /// Folder of the agency's certificate.
    pub agency_folder: PathBuf,
    /// Folder of the operator's certificate.
    pub operator_folder: PathBuf,
    /// Folder of the auditor's certificate.
    pub auditor_folder: PathBuf,
    /// All three certificates, for clients.
    pub certificates: Certificates,
}

/// Why there are no certificates.
#[derive(Debug, thiserror::Error)]
pub enum IssuerError {
    /// They cannot be issued.
    #[error(transparent)]
    Authority(#[from] AuthorityError),
    /// The issued files cannot be used.
    #[error(transparent)]
    Tls(#[from] TlsError),
}

impl Issuer {
    /// The issuer of a folder. Existing files are used again; certificates that expire soon are renewed.
    ///
    /// # Errors
    /// If a file there cannot be used, or the folder cannot be written.
    pub fn of(root: &Path, agency: &str) -> Result<Self, IssuerError> {
        let authority = |circle: Circle| match Authority::open(root, circle) {
            Ok(authority) => authority.renew(RENEW_WITHIN, DAYS).map(|_| authority),
            Err(_) if !root.join(circle.name()).exists() => Authority::init(root, circle, 10 * DAYS),
            Err(error) => Err(error),
        };
        let (peers, clients) = (authority(Circle::Peers)?, authority(Circle::Clients)?);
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

    /// Issues a certificate to another agency, and returns its folder.
    ///
    /// # Errors
    /// When it cannot be made.
    pub fn agency(&self, id: &str) -> Result<PathBuf, IssuerError> {
        let authorities = self.authorities.lock();
        let [_, clients] = &*authorities;
        Ok(clients.ensure(&Principal::agency(id), &[], DAYS)?)
    }

    /// Issues the certificates of a node with this client address, and returns their folders: `client_tls` and
    /// `peer_tls`.
    ///
    /// # Errors
    /// When they cannot be made.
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
