//! `dancu node --check` and `--ready`. Neither writes a file, takes a lock or binds a port, so both work beside a running node.

use std::io::ErrorKind;
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::ExitCode;
use std::sync::mpsc;

use clap::{Args as _, Command};
use dancu_node::raft::Node;
use dancu_runtime::config::{Environment, NodeConfig};
use dancu_store::backup::{Place, PublicKey, SharedDisk};
use dancu_store::storage::data_dir::{Identity, UNFINISHED};
use dancu_ui::Failure;
use dancu_ui::connect::Connect;
use dancu_ui::language::{localize, tr};
use dancu_ui::output::Output;
use rustix::fs::{Access, access};
use serde_json::json;

use crate::serving::start_failure;
use crate::{fetch, m};

/// What a successful validation covers.
#[derive(Debug, serde::Serialize)]
struct Report {
    checked: Vec<String>,
    warnings: Vec<String>,
    not_checked: Vec<String>,
}

/// Validates what a node needs in order to start, and prints what was and was not checked.
///
/// # Errors
/// The first problem, as an input failure if an operator must correct it.
pub fn validate(
    config: &NodeConfig,
    environment: &Environment,
    output: &Output,
) -> Result<ExitCode, Failure> {
    let report = report(config, environment)?;
    let lines = [
        (m::NODE_CHECK_OK, &report.checked),
        (m::NODE_CHECK_WARNING, &report.warnings),
        (m::NODE_CHECK_SKIPPED, &report.not_checked),
    ];
    let lines = lines.into_iter().flat_map(|(label, lines)| {
        let label = tr(label);
        lines.iter().map(move |line| format!("{label}: {line}"))
    });
    output.result(|| json!(report), || lines.collect::<Vec<_>>().join("\n"))
}

fn report(config: &NodeConfig, environment: &Environment) -> Result<Report, Failure> {
    let mut checked = vec![localize(m::NodeCheckSettings { name: &config.name })];
    let used = environment.used();
    if !used.is_empty() {
        checked.push(localize(m::NodeCheckVariables { variables: used.join(", ") }));
    }
    checked.push(data_directory(config)?);
    let (secrets, mut warnings) = Node::check_certificates_and_keys(config).map_err(start_failure)?;
    checked.extend(secrets);

    let ignored = ignored_variables(environment, config).into_iter();
    warnings.extend(ignored.map(|variable| localize(m::NodeCheckIgnored { variable })));
    let absent = [("client_tls", &config.client_tls), ("peer_tls", &config.peer_tls)];
    let absent = absent.into_iter().filter(|(_, directory)| directory.is_none());
    warnings.extend(absent.map(|(setting, _)| localize(m::NodeCheckPlaintext { setting })));
    let keys = config.encryption.key_file.iter().chain(&config.encryption.previous_key_file);
    let exposed = keys.filter(|key| is_inside(key, &config.data_dir));
    warnings.extend(exposed.map(|key| localize(m::NodeCheckKeyInData { path: key.display() })));

    if !config.audit.enabled {
        warnings.push(localize(m::NODE_CHECK_NOT_AUDITED));
    }

    let mut not_checked =
        vec![localize(m::NODE_CHECK_NETWORK), localize(m::NODE_CHECK_DATA), localize(m::NODE_CHECK_ROLE)];
    if let (Some(to), Some(key)) = (&config.backup.to, &config.backup.key) {
        PublicKey::parse(key).map_err(|error| Failure::Input(format!("backup.key: {error}")))?;
        checked.push(localize(m::NODE_CHECK_BACKUP_KEY));
        not_checked.push(localize(m::NodeCheckBackupPlace { place: to }));
        warnings.extend(backup_disk_warning(to, &config.data_dir));
    }
    Ok(Report { checked, warnings, not_checked })
}

/// Warns if the backup's location is missing or on the node's own disk. A network file system may hang, so the wait is limited.
fn backup_disk_warning(place: &str, data_dir: &Path) -> Option<String> {
    let (sender, receiver) = mpsc::channel();
    let (to, data_dir) = (place.to_owned(), data_dir.to_owned());
    std::thread::spawn(move || sender.send(Place::open(&to).map(|_| SharedDisk::of(&to, &data_dir))));
    match receiver.recv_timeout(std::time::Duration::from_secs(5)) {
        Ok(Err(error)) => Some(error.to_string()),
        Ok(Ok(None)) => None,
        Ok(Ok(Some(SharedDisk::DataDirectory))) => Some(localize(m::NodeCheckBackupInData { place })),
        Ok(Ok(Some(_))) => Some(localize(m::NodeCheckBackupOwnDisk { place })),
        Err(_) => Some(localize(m::NodeCheckBackupHangs { place })),
    }
}

/// Whether a file is stored below a directory, after symbolic links are resolved.
fn is_inside(file: &Path, directory: &Path) -> bool {
    matches!((file.canonicalize(), directory.canonicalize()), (Ok(file), Ok(directory)) if file.starts_with(&directory))
}

/// Checks that the data directory is this node's, and that this user can write to it or create it.
fn data_directory(config: &NodeConfig) -> Result<String, Failure> {
    let directory = &config.data_dir;
    let path = directory.display().to_string();
    let unwritable =
        |error: std::io::Error| Failure::Input(localize(m::NodeCheckUnwritable { path: &path, error }));
    // The node creates missing directories. The trailing dot makes a regular file an error.
    let rights =
        |one: &Path| access(one.join("."), Access::WRITE_OK | Access::EXEC_OK).map_err(std::io::Error::from);
    let is_missing =
        |result: &std::io::Result<()>| result.as_ref().is_err_and(|it| it.kind() == ErrorKind::NotFound);
    directory
        .ancestors()
        .map(rights)
        .find(|result| !is_missing(result))
        .unwrap_or(Ok(()))
        .map_err(unwritable)?;
    if directory.join(UNFINISHED).exists() {
        return Err(Failure::Input(localize(m::NodeCheckUnfinished { path: &path })));
    }
    match Identity::read(directory).map_err(Failure::fault)? {
        None => Ok(localize(m::NodeCheckWaiting { path: &path })),
        Some(Identity { name, .. }) if name != config.name => {
            Err(Failure::Input(localize(m::NodeCheckOtherNode { path: &path, name })))
        }
        Some(Identity { cluster_id, node_id, .. }) => {
            Ok(localize(m::NodeCheckMember { path: &path, node: node_id, cluster: cluster_id }))
        }
    }
}

/// The `DANCU_*` variables that are neither settings nor connection options of the client commands.
pub fn ignored_variables(environment: &Environment, config: &NodeConfig) -> Vec<String> {
    let client = Connect::augment_args(Command::new("client"));
    let is_option =
        |name: &str| client.get_arguments().any(|arg| arg.get_env().is_some_and(|env| env == name));
    environment.unused(config).into_iter().filter(|name| !is_option(name)).map(str::to_owned).collect()
}

/// Asks the readiness probe of the running node. Container images have no other HTTP client.
///
/// # Errors
/// A negative answer if the node is not ready or does not respond.
pub async fn probe(config: &NodeConfig, output: &Output) -> Result<ExitCode, Failure> {
    let address = config.http_listen.filter(|address| address.port() != 0);
    let mut address = address.ok_or_else(|| Failure::Input(localize(m::NODE_READY_NEEDS_HTTP)))?;
    if address.ip().is_unspecified() {
        let v6 = std::net::Ipv6Addr::LOCALHOST.into();
        address.set_ip(if address.is_ipv4() { Ipv4Addr::LOCALHOST.into() } else { v6 });
    }
    let response = fetch::get(&address.to_string(), "/readyz").await;
    response.map_err(|error| Failure::Negative(localize(m::NodeNotReady { address, error })))?;
    output.result(|| json!({ "ready": true }), || localize(m::NODE_READY))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use dancu_runtime::config::Role;
    use dancu_runtime::tls::authority::Authority;
    use dancu_runtime::tls::{Principal, TrustDomain};
    use dancu_store::storage::data_dir::DataDir;

    use super::*;

    fn secure(directory: &Path) -> NodeConfig {
        let issue = |domain, hosts: &[String]| {
            let authority = Authority::init(directory, domain, 3650).unwrap();
            authority.issue(&Principal::node("a"), hosts, 397).ok()
        };
        NodeConfig {
            client_tls: issue(TrustDomain::Clients, &["127.0.0.1".to_owned()]),
            peer_tls: issue(TrustDomain::Peers, &[]),
            ..NodeConfig::loopback("a", Role::Central, &directory.join("new/data"))
        }
    }

    #[test]
    fn check_creates_nothing_and_says_what_it_skipped() {
        let directory = tempfile::tempdir().unwrap();
        let environment = Environment::from_variables([("DANCU_TLS", "x"), ("DANCU_COLOR", "x")]);
        let report = report(&secure(directory.path()), &environment).unwrap();
        assert!(!directory.path().join("new").exists());
        assert!(matches!(&report.warnings[..], [only] if only.contains("DANCU_COLOR")), "{report:?}");
        assert!(report.not_checked.concat().contains("ports"), "{report:?}");
    }

    #[test]
    fn check_warns_that_auditing_is_off() {
        let directory = tempfile::tempdir().unwrap();
        let mut config = secure(directory.path());
        config.audit.enabled = false;
        let report = report(&config, &Environment::default()).unwrap();
        assert!(matches!(&report.warnings[..], [only] if only.contains("audit.enabled")), "{report:?}");
    }

    #[test]
    fn check_works_while_the_directory_is_locked() {
        let directory = tempfile::tempdir().unwrap();
        let mut config = NodeConfig::loopback("a", Role::Central, directory.path());
        let locked = DataDir::open(directory.path(), "a").unwrap();
        locked.join(Identity { cluster_id: "c".to_owned(), node_id: 7, name: "a".to_owned() }).unwrap();
        let found = report(&config, &Environment::default()).unwrap();
        assert!(found.checked.concat().contains("node 7 of cluster c"), "{found:?}");
        assert!(found.warnings.concat().contains("peer_tls"), "{found:?}");
        config.name = "b".to_owned();
        let error = report(&config, &Environment::default()).unwrap_err();
        assert!(error.to_string().contains("belongs to the node a"), "{error}");
    }

    #[test]
    fn master_key_inside_the_data_directory_causes_a_warning() {
        use std::os::unix::fs::{PermissionsExt as _, symlink};
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name);
        fs::create_dir(at("data")).unwrap();
        for name in ["data/master.key", "data.key"] {
            fs::write(at(name), "ab".repeat(32)).unwrap();
            fs::set_permissions(at(name), fs::Permissions::from_mode(0o600)).unwrap();
        }
        symlink(at("data/master.key"), at("link")).unwrap();
        for (name, warns) in
            [("data/master.key", true), ("link", true), ("data.key", false), ("data/../data.key", false)]
        {
            let mut config = NodeConfig::loopback("a", Role::Central, &at("data"));
            config.encryption.key_file = Some(at(name));
            let found = report(&config, &Environment::default()).unwrap();
            assert_eq!(found.warnings.concat().contains("inside `data_dir`"), warns, "{name}: {found:?}");
        }
    }

    #[test]
    fn backup_on_the_disk_of_the_node_causes_a_warning() {
        let directory = tempfile::tempdir().unwrap();
        let mut config = NodeConfig::loopback("a", Role::Central, &directory.path().join("data"));
        let private = dancu_store::backup::PrivateKey::generate().unwrap();
        config.backup.key =
            Some(dancu_store::backup::PrivateKey::parse(&private).unwrap().public().to_string());
        for (name, warning) in [("data/backups", "inside `data_dir`"), ("backups", "disk is mounted")] {
            let to = directory.path().join(name);
            fs::create_dir_all(&to).unwrap();
            config.backup.to = Some(to.display().to_string());
            let found = report(&config, &Environment::default()).unwrap();
            assert!(found.warnings.concat().contains(warning), "{name}: {found:?}");
        }
    }

    #[test]
    fn mistakes_exit_with_code_2() {
        let directory = tempfile::tempdir().unwrap();
        let (good, file) = (secure(directory.path()), directory.path().join("file"));
        fs::write(&file, "no key").unwrap();
        let rejected = |expected: &str, change: &dyn Fn(&mut NodeConfig)| {
            let mut config = good.clone();
            change(&mut config);
            let error = report(&config, &Environment::default()).unwrap_err();
            assert!(error.code() == 2 && error.to_string().contains(expected), "{expected}: {error:?}");
        };
        rejected("holder.pem", &|config| config.name = "b".to_owned());
        rejected("master key", &|config| config.encryption.key_file = Some(file.clone()));
        rejected("data_dir", &|config| config.data_dir.clone_from(&file));
        rejected("data_dir", &|config| config.data_dir = file.join("data"));
        rejected("backup.key", &|config| {
            (config.backup.to, config.backup.key) = (Some("bk".to_owned()), Some("typo".to_owned()));
        });
    }
}
