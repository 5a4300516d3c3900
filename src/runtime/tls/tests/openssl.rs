//! A PKI made with the `openssl` program, as a ministry would have one. Every file is named after its subject.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use crate::tls::files;

pub const DAY: i64 = 86_400;
/// The extensions of a CA.
pub const CA: &str = "basicConstraints=critical,CA:TRUE\nkeyUsage=critical,keyCertSign,cRLSign";

/// Commands that write a private key to the file that follows them.
pub const EC_PKCS8: &str = "genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out";
pub const EC_SEC1: &str = "ecparam -genkey -name secp384r1 -out";
pub const RSA_PKCS1: &str = "genrsa -traditional -out";
pub const RSA_PKCS8: &str = "genpkey -algorithm RSA -out";

/// The extensions of a node's certificate for both listeners.
pub fn node(name: &str) -> String {
    format!(
        "subjectAltName=URI:urn:dancu:node:{name},DNS:peers.dancu,DNS:{name}.peers.dancu,DNS:localhost\n\
         keyUsage=digitalSignature\nextendedKeyUsage=serverAuth,clientAuth"
    )
}

/// The extensions of an agency's certificate.
pub fn agency(id: &str) -> String {
    format!("subjectAltName=URI:urn:dancu:agency:{id}\nextendedKeyUsage=clientAuth")
}

pub struct Pki {
    folder: tempfile::TempDir,
    /// The command for new keys.
    pub new_key: &'static str,
    /// The time that validity periods are relative to.
    now: u64,
}

impl Pki {
    /// Creates the CA `root` for 3000 days, and its intermediate CA `issuing` for 1000 days.
    pub fn new(new_key: &'static str) -> Self {
        let pki = Self { folder: tempfile::tempdir().unwrap(), new_key, now: files::now() };
        pki.issue("root", "root", CA, 3000 * DAY);
        pki.issue("issuing", "root", CA, 1000 * DAY);
        pki
    }

    pub fn at(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// The time that is this many seconds after the creation of the PKI.
    pub fn time(&self, seconds: i64) -> u64 {
        self.now.saturating_add_signed(seconds)
    }

    /// The same time as openssl takes it.
    fn date(&self, seconds: i64) -> String {
        files::date(self.time(seconds)).replace(['-', ':', 'T'], "")
    }

    pub fn openssl(&self, arguments: &str) {
        let output =
            Command::new("openssl").args(arguments.split_whitespace()).current_dir(&self.folder).output();
        let output = output.expect("these tests need the openssl program");
        assert!(output.status.success(), "openssl {arguments}: {}", String::from_utf8_lossy(&output.stderr));
    }

    /// Runs `openssl ca` as the CA `name`.
    fn ca(&self, name: &str, arguments: &str) {
        let config = format!(
            "[ca]\ndefault_ca=this\n[this]\ndatabase={name}.index\ncrlnumber={name}.number\nnew_certs_dir=.\nrand_serial=yes\n\
             unique_subject=no\ndefault_md=sha256\npolicy=policy\n[policy]\ncommonName=supplied\n\
             [scoped]\nissuingDistributionPoint=critical,@scope\n[scope]\nfullname=URI:http://new.example/{name}.crl\n"
        );
        if !self.at(&format!("{name}.cnf")).exists() {
            for (extension, content) in [("cnf", &*config), ("index", ""), ("number", "01\n")] {
                fs::write(self.at(&format!("{name}.{extension}")), content).unwrap();
            }
        }
        self.openssl(&format!("ca -batch -config {name}.cnf -keyfile {name}.key {arguments}"));
    }

    /// Issues NAME.crt, which expires after this many seconds. A subject that already has a key keeps it.
    pub fn issue(&self, name: &str, issuer: &str, extensions: &str, seconds: i64) {
        self.issue_with(name, issuer, extensions, &self.period(-10 * DAY, seconds));
    }

    /// The options for a validity period.
    pub fn period(&self, start: i64, end: i64) -> String {
        format!("-startdate {} -enddate {}", self.date(start), self.date(end))
    }

    pub fn issue_with(&self, name: &str, issuer: &str, extensions: &str, options: &str) {
        if !self.at(&format!("{name}.key")).exists() {
            self.openssl(&format!("{} {name}.key", self.new_key));
        }
        self.openssl(&format!("req -new -key {name}.key -subj /CN={name} -out {name}.csr"));
        fs::write(self.at("extensions"), extensions).unwrap();
        let signer = if name == issuer { "-selfsign".to_owned() } else { format!("-cert {issuer}.crt") };
        self.ca(issuer, &format!("{signer} {options} -extfile extensions -in {name}.csr -out {name}.crt"));
    }

    pub fn revoke(&self, name: &str, issuer: &str) {
        self.ca(issuer, &format!("-cert {issuer}.crt -revoke {name}.crt"));
    }

    /// A new revocation list of this CA, whose next update is due after this many seconds.
    pub fn list(&self, issuer: &str, seconds: i64) -> String {
        self.list_with(issuer, seconds, "")
    }

    /// Like [`Pki::list`], with further options for `openssl ca`.
    pub fn list_with(&self, issuer: &str, seconds: i64, options: &str) -> String {
        let period =
            format!("-crl_lastupdate {} -crl_nextupdate {}", self.date(-10 * DAY), self.date(seconds));
        self.ca(issuer, &format!("-cert {issuer}.crt -gencrl {period} {options} -out list"));
        fs::read_to_string(self.at("list")).unwrap()
    }

    /// The certificates of these subjects in one file.
    pub fn bundle(&self, names: &[&str]) -> String {
        names.iter().map(|name| fs::read_to_string(self.at(&format!("{name}.crt"))).unwrap()).collect()
    }

    /// Writes a directory with the file names of cert-manager, for the first subject of `chain`.
    pub fn directory(&self, name: &str, chain: &[&str], trusted: &[&str]) -> PathBuf {
        let folder = self.at(name);
        fs::create_dir_all(&folder).unwrap();
        fs::write(folder.join("ca.crt"), self.bundle(trusted)).unwrap();
        fs::write(folder.join("tls.crt"), self.bundle(chain)).unwrap();
        fs::copy(self.at(&format!("{}.key", chain[0])), folder.join("tls.key")).unwrap();
        folder
    }
}
