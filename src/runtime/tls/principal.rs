//! Principals, which are the identities in certificates, and the two trust domains that they belong to.

use std::fmt;
use std::sync::Arc;

use tokio_rustls::rustls::pki_types::CertificateDer;
use x509_parser::extensions::GeneralName;
use x509_parser::parse_x509_certificate;

use super::Officer;

/// The prefix of a principal's name, which is a URI in the certificate: `urn:dancu:node:central-1`, `urn:dancu:agency:G12.45`,
/// `urn:dancu:operator:admin:hoa`, `urn:dancu:officer:G12.45:123-456:Hoa`.
const URN: &str = "urn:dancu:";
/// Maximum length of an agency's id (QD 20/2020/QD-TTg), and of an operator's name.
const MAX_NAME: usize = 35;

/// A trust domain: a group of principals that connect to each other. Each has its own CA and listener, so a certificate from one
/// is useless in the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TrustDomain {
    /// Connections between nodes.
    Peers,
    /// Connections from agencies and operators to nodes.
    Clients,
}

impl TrustDomain {
    /// Its name in directory paths and metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::Peers => "peers",
            Self::Clients => "clients",
        }
    }

    /// True if this principal may connect to a listener of the trust domain.
    pub(super) fn admits(self, holder: &Principal) -> bool {
        match holder {
            Principal::Node(_) => self == Self::Peers,
            Principal::Agency(_) | Principal::Officer(_) | Principal::Operator { .. } => {
                self == Self::Clients
            }
        }
    }
}

/// The rights of an operator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Right {
    /// May see the cluster's status.
    Observe,
    /// May also change the cluster.
    Administer,
    /// May read the audit trail, and nothing about the cluster.
    Audit,
}

impl Right {
    fn word(self) -> &'static str {
        match self {
            Self::Observe => "observer",
            Self::Administer => "admin",
            Self::Audit => "auditor",
        }
    }
}

/// The identity in a certificate. It is attached to the extensions of every call on a connection that uses the certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Principal {
    /// The node of this name.
    Node(Arc<str>),
    /// Services of the agency with this id.
    Agency(Arc<str>),
    /// One officer of an agency. The certificate does not also name the agency as a principal, so a release that does not know
    /// officers refuses it instead of taking it for the agency's.
    Officer(Arc<Officer>),
    /// A person who runs the cluster and reads no records.
    Operator {
        /// The operator's name.
        name: Arc<str>,
        /// The operator's rights.
        right: Right,
    },
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kind(), self.label())
    }
}

impl Principal {
    /// "node", "agency", "officer" or "operator".
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Node(_) => "node",
            Self::Agency(_) => "agency",
            Self::Officer(_) => "officer",
            Self::Operator { .. } => "operator",
        }
    }

    /// The name, followed by the right for an operator, "an (admin)", or by the agency for an officer, "123-456 Hoa (G12)".
    pub fn label(&self) -> String {
        match self {
            Self::Node(name) | Self::Agency(name) => name.to_string(),
            Self::Officer(officer) => format!("{officer} ({})", officer.agency),
            Self::Operator { name, right } => format!("{name} ({})", right.word()),
        }
    }

    /// The agency for which the principal acts: its own ID, or that of an officer's agency.
    pub fn agency_id(&self) -> Option<&str> {
        match self {
            Self::Agency(id) => Some(id),
            Self::Officer(officer) => Some(&officer.agency),
            Self::Node(_) | Self::Operator { .. } => None,
        }
    }

    pub fn node(name: &str) -> Self {
        Self::Node(name.into())
    }

    pub fn agency(id: &str) -> Self {
        Self::Agency(id.into())
    }

    pub fn officer(agency: &str, id: &str, name: &str) -> Self {
        Self::Officer(Officer::new(agency, id, name).into())
    }

    pub fn operator(name: &str, right: Right) -> Self {
        Self::Operator { name: name.into(), right }
    }

    /// True if the name is valid in a certificate and as a directory name. It must have 1 to 35 characters (63 for a node)
    /// from A-Z, a-z, 0-9, '.', '-' and '_', and start with a letter or digit. For an officer, this applies to the agency, and
    /// [`Officer`] has the rules for the rest.
    pub fn is_well_named(&self) -> bool {
        let (name, longest) = match self {
            Self::Node(name) => (name, 63),
            Self::Officer(officer)
                if !officer.has_valid_id() || !officer.has_valid_name() || !officer.has_valid_role() =>
            {
                return false;
            }
            Self::Officer(officer) => (&officer.agency, MAX_NAME),
            Self::Agency(name) | Self::Operator { name, .. } => (name, MAX_NAME),
        };
        let plain = |byte: u8| byte.is_ascii_alphanumeric();
        let bytes = name.as_bytes();
        (1..=longest).contains(&bytes.len())
            && plain(bytes[0])
            && bytes.iter().all(|byte| plain(*byte) || matches!(byte, b'.' | b'-' | b'_'))
    }

    /// The name of the principal's directory within the CA's directory.
    pub(super) fn folder(&self) -> String {
        match self {
            Self::Node(name) => format!("node-{name}"),
            Self::Agency(id) => format!("agency-{id}"),
            Self::Officer(officer) => format!("officer-{}", officer.folder()),
            Self::Operator { name, .. } => format!("operator-{name}"),
        }
    }

    /// Its name in a certificate.
    pub(super) fn urn(&self) -> String {
        match self {
            Self::Node(name) => format!("{URN}node:{name}"),
            Self::Agency(id) => format!("{URN}agency:{id}"),
            Self::Officer(officer) => format!("{URN}officer:{}", officer.urn()),
            Self::Operator { name, right } => format!("{URN}operator:{}:{name}", right.word()),
        }
    }

    fn from_urn(urn: &str) -> Option<Self> {
        let (kind, name) = urn.strip_prefix(URN)?.split_once(':')?;
        let holder = match kind {
            "node" => Self::node(name),
            "agency" => Self::agency(name),
            "officer" => Self::Officer(Officer::from_urn(name)?.into()),
            "operator" => {
                let (word, name) = name.split_once(':')?;
                let right = [Right::Observe, Right::Administer, Right::Audit]
                    .into_iter()
                    .find(|right| right.word() == word)?;
                Self::operator(name, right)
            }
            _ => return None,
        };
        holder.is_well_named().then_some(holder)
    }

    /// Extracts the principal from a certificate, which must contain exactly one.
    pub(super) fn of(certificate: &CertificateDer<'_>) -> Result<Self, String> {
        let (_, parsed) = parse_x509_certificate(certificate).map_err(|error| error.to_string())?;
        let names = parsed.subject_alternative_name().map_err(|error| error.to_string())?;
        let uris = names.iter().flat_map(|names| &names.value.general_names).filter_map(|name| match name {
            GeneralName::URI(uri) => Some(*uri),
            _ => None,
        });
        Self::among(uris)
    }

    fn among<'a>(uris: impl Iterator<Item = &'a str>) -> Result<Self, String> {
        let mut holders = Vec::new();
        for uri in uris {
            match Self::from_urn(uri) {
                Some(holder) => holders.push(holder),
                // Skipping it could turn an officer's certificate into that of the whole agency.
                None if uri.strip_prefix(URN).is_some_and(|rest| rest.starts_with("officer:")) => {
                    return Err(format!(
                        "its officer is not of the form {URN}officer:AGENCY:STAFF_ID:NAME[:ROLE]"
                    ));
                }
                None => {}
            }
        }
        match &holders[..] {
            [holder] => Ok(holder.clone()),
            [] => Err(format!("it names no principal ({URN}...)")),
            _ => Err("it names several principals".to_owned()),
        }
    }
}

/// The DNS names and IP addresses in a certificate.
pub(super) fn hosts(certificate: &CertificateDer<'_>) -> Vec<String> {
    let Ok((_, parsed)) = parse_x509_certificate(certificate) else { return Vec::new() };
    let names = parsed.subject_alternative_name().ok().flatten();
    names.iter().flat_map(|names| &names.value.general_names).filter_map(host).collect()
}

/// The host in a subject alternative name, if it is one.
fn host(name: &GeneralName<'_>) -> Option<String> {
    match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        GeneralName::IPAddress(bytes) => match bytes.len() {
            4 => <[u8; 4]>::try_from(*bytes).ok().map(|bytes| std::net::Ipv4Addr::from(bytes).to_string()),
            _ => <[u8; 16]>::try_from(*bytes).ok().map(|bytes| std::net::Ipv6Addr::from(bytes).to_string()),
        },
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn principal_survives_the_round_trip() {
        let holders = [
            Principal::node("central-1"),
            Principal::agency("000.00.00.G12"),
            Principal::officer("G12", "HĐ/17", "Trần Thị Bình"),
            Principal::operator("hoa", Right::Observe),
            Principal::operator("hoa", Right::Administer),
            Principal::operator("hoa", Right::Audit),
        ];
        for holder in holders {
            assert_eq!(Principal::from_urn(&holder.urn()), Some(holder.clone()), "{holder}");
        }
        for bad in
            ["urn:dancu:node:", "urn:dancu:king:x", "urn:dancu:operator:hoa", "urn:other:node:a", "node", ""]
        {
            assert_eq!(Principal::from_urn(bad), None, "{bad}");
        }
        for bad in ["", "../x", ".", "-a", "a b", "a/b", "a:b", "ộ", &"x".repeat(36)] {
            assert!(!Principal::agency(bad).is_well_named(), "{bad}");
        }
    }

    #[test]
    fn officer_is_never_taken_for_the_agency() {
        let officer = Principal::officer("G1", "7", "");
        assert_eq!(officer.urn(), "urn:dancu:officer:G1:7:");
        assert!(TrustDomain::Clients.admits(&officer) && !TrustDomain::Peers.admits(&officer));
        for uri in ["urn:dancu:officer:G1:7:", "urn:dancu:officer:G1::", "urn:dancu:officer:G 1:7:"] {
            assert!(Principal::among([uri, "urn:dancu:agency:G1"].into_iter()).is_err(), "{uri}");
        }
        assert_eq!(Principal::among(["urn:other", "urn:dancu:officer:G1:7:"].into_iter()), Ok(officer));
    }

    #[test]
    fn principal_is_not_admitted_to_the_other_circle() {
        let (node, agency) = (Principal::node("a"), Principal::agency("a"));
        let operator = Principal::operator("a", Right::Administer);
        let admitted = |circle: TrustDomain| [&node, &agency, &operator].map(|holder| circle.admits(holder));
        assert_eq!(admitted(TrustDomain::Peers), [true, false, false]);
        assert_eq!(admitted(TrustDomain::Clients), [false, true, true]);
    }
}
