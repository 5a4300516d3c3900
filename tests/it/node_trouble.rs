//! Tests startup failures. A node that cannot start must print the reason in one message, exit with the code for that kind of
//! failure, and change nothing on disk.

use std::path::{Path, PathBuf};

use dancu_harness::command::run;
use dancu_harness::{Cluster, TIMEOUT};

struct Folder(tempfile::TempDir);

impl Folder {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn config(&self, text: &str) -> PathBuf {
        let file = self.0.path().join("node.toml");
        std::fs::write(&file, text).unwrap();
        file
    }

    fn valid(&self, data_dir: &Path, client_listen: &str) -> PathBuf {
        self.config(&format!(
            "name = \"node-1\"\nrole = \"central\"\ndata_dir = {data_dir:?}\nclient_listen = \"{client_listen}\"\n\
             peer_listen = \"127.0.0.1:0\"\nplaintext = true\n"
        ))
    }
}

/// Runs a node that must refuse to start. Its message must be a single line that contains all of `says`.
fn refused(config: &Path, code: i32, says: &[&str]) {
    let (got, out, err) = run(["node".as_ref(), "--config".as_ref(), config.as_os_str()]);
    assert_eq!(got, code, "{err}");
    assert_eq!(out, "");
    let message = err.lines().last().unwrap_or_default();
    assert!(message.starts_with("dancu: "), "{err}");
    for word in says {
        assert!(message.contains(word), "{word:?} is missing in: {message}");
    }
    assert!(!err.contains("panicked") && !err.contains("backtrace"), "{err}");
    println!("exit code {code}: {message}");
}

#[test]
#[ignore = "slow"]
fn node_trouble_configuration() {
    let folder = Folder::new();
    refused(&folder.0.path().join("absent.toml"), 2, &["absent.toml"]);
    refused(&folder.config("name = \n"), 2, &["node.toml", "line 1"]);
    let good = "name = \"n\"\nrole = \"central\"\ndata_dir = \"d\"\nclient_listen = \"127.0.0.1:0\"\npeer_listen = \"127.0.0.1:0\"\n";
    refused(&folder.config(&format!("{good}cluster = 7\n")), 2, &["unknown field", "cluster"]);
    refused(
        &folder.config(&format!("{good}[raft]\nheartbeat_ms = 7\n")),
        2,
        &["unknown field", "heartbeat_ms"],
    );
    refused(&folder.config(&good.replace("central", "regional")), 2, &["`role`", "provincial"]);
}

#[test]
#[ignore = "slow"]
fn node_trouble_port_in_use() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = taken.local_addr().unwrap().to_string();
    let folder = Folder::new();
    let data = folder.0.path().join("data");
    refused(&folder.valid(&data, &address), 4, &[&address, "client_listen"]);
    assert!(!data.exists(), "a node that did not start made its folder");
}

#[test]
#[ignore = "slow"]
fn node_trouble_unwritable_directory() {
    let folder = Folder::new();
    // Even root cannot create a directory under a file.
    let file = folder.0.path().join("file");
    std::fs::write(&file, "").unwrap();
    refused(&folder.valid(&file.join("data"), "127.0.0.1:0"), 4, &["file"]);
    refused(&folder.valid(Path::new("/proc/dancu"), "127.0.0.1:0"), 4, &["/proc/dancu"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn node_trouble_data_directory_of_another_node() {
    let mut cluster = Cluster::start(1, 0).await;
    let data = cluster.node(0).config().data_dir.clone();
    let folder = Folder::new();

    // While the node is running, no other node may use its data directory.
    refused(&folder.valid(&data, "127.0.0.1:0"), 4, &["central-1"]);

    // The node is stopped, but the data directory still belongs to it.
    cluster.node(0).stop(TIMEOUT).unwrap();
    refused(&folder.valid(&data, "127.0.0.1:0"), 4, &["central-1", "node-1"]);
    cluster.restart(0).await;
    cluster.assert_no_errors();
}

#[test]
#[ignore = "slow"]
fn node_trouble_certificates() {
    let folder = Folder::new();
    let root = folder.0.path().join("certs");
    let certs = |arguments: &[&str]| {
        let folder = ["--folder", root.to_str().unwrap()];
        run(["certs"].iter().chain(&arguments[..1]).chain(&folder).chain(&arguments[1..]))
    };
    // One listener uses plaintext, so that only the other one's certificate can be wrong.
    let with = |circle: &str, node: &str| {
        let config = folder.valid(&folder.0.path().join("data"), "127.0.0.1:0");
        let text = std::fs::read_to_string(config).unwrap();
        let key = if circle == "peers" { "peer_tls" } else { "client_tls" };
        folder.config(&format!("{text}{key} = {:?}\n", root.join(circle).join(node)))
    };
    let issue = |name| certs(&["issue", "node", name, "--host", "127.0.0.1,localhost"]);
    let (code, _, err) = issue("node-1");
    assert!(code == 2 && err.contains("dancu certs init"), "{err}");
    // `init` creates all the initial certificates in one command. If any of them is invalid, it creates none.
    let (code, _, err) = certs(&["init", "--node", "Node 1"]);
    assert!(code == 2 && err.contains("is not a valid name") && !root.exists(), "{err}");
    let (code, out, err) =
        certs(&["init", "--node", "node-9=127.0.0.1,localhost", "--agency", "G9", "--operator", "hoa"]);
    assert!(
        code == 0 && out.contains("node-node-9") && root.join("peers/node-node-9").exists(),
        "{out}{err}"
    );
    assert!(["agency-G9", "operator-hoa"].iter().all(|folder| root.join("clients").join(folder).exists()));
    let (code, _, err) = certs(&["init"]);
    assert!(code == 2 && err.contains("already exists"), "{err}");
    for bad in [&["node", "Node 1", "--host", "a"], &["agency", "G 12", "--days", "1"]] {
        let (code, _, err) = certs(&[&["issue"], &bad[..]].concat());
        assert!(code == 2 && err.contains("is not a valid name"), "{err}");
    }
    let (code, _, err) = certs(&["issue", "node", "node-1", "--host", "a_b/c"]);
    assert!(code == 2 && err.contains("is not allowed in a certificate"), "{err}");
    assert_eq!((issue("node-1").0, issue("node-2").0), (0, 0));
    assert_eq!(certs(&["issue", "agency", "G12"]).0, 0);
    assert_eq!(certs(&["renew"]).1.lines().next(), Some("no certificate expires within 60 days"));
    let (code, out, err) = certs(&["renew", "--within", "400"]);
    assert!(
        code == 0 && out.contains("clients: agency G12") && out.contains("peers: node node-2"),
        "{out}{err}"
    );

    let at = |circle: &str, node: &str| root.join(circle).join(node);
    for circle in ["peers", "clients"] {
        refused(&with(circle, "node-node-3"), 2, &["node-node-3/authority.pem", "dancu certs issue"]);
        refused(&with(circle, "node-node-2"), 2, &["certificate of node node-2", "this is node node-1"]);
        let [one, two] = ["node-node-1", "node-node-2"].map(|node| at(circle, node).join("holder.key"));
        std::fs::copy(two, one).unwrap();
        refused(&with(circle, "node-node-1"), 2, &["holder.key", "cannot be used"]);
    }
    refused(&with("clients", "agency-G12"), 2, &["certificate of agency G12", "this is node node-1"]);
    assert!(!folder.0.path().join("data").exists(), "the data folder was touched");
}

/// systemd restarts a node after any exit code but 2.
#[test]
#[ignore = "slow"]
fn node_trouble_master_key() {
    let folder = Folder::new();
    let (data, key) = (folder.0.path().join("data"), folder.0.path().join("master.key"));
    std::fs::write(&key, "ab".repeat(32)).unwrap();
    std::fs::set_permissions(&key, std::os::unix::fs::PermissionsExt::from_mode(0o644)).unwrap();
    let valid = std::fs::read_to_string(folder.valid(&data, "127.0.0.1:0")).unwrap();
    for (setting, code, says) in [
        (&*format!("key_file = {key:?}"), 2, "chmod 600"),
        ("key_env = \"NO_SUCH_KEY\"", 2, "NO_SUCH_KEY"),
        ("key_command = [\"no-such-kms-client\"]", 2, "cannot be started"),
        ("key_command = [\"echo\", \"hello\"]", 2, "64 hexadecimal digits"),
        ("key_command = [\"false\"]", 4, "when the key service is reachable"),
        ("key_command = [\"sleep\", \"600\"]\nkey_command_timeout_ms = 100", 4, "within 100 ms"),
    ] {
        refused(&folder.config(&format!("{valid}[encryption]\n{setting}\n")), code, &[says]);
    }
    assert!(!data.exists(), "the data directory was touched");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn node_trouble_crash_leaves_no_core_dump() {
    let cluster = Cluster::waiting(1, |_| {});
    let pid = cluster.fleet.nodes[0].pid().unwrap();
    let limits = std::fs::read_to_string(format!("/proc/{pid}/limits")).unwrap();
    let core = limits.lines().find(|line| line.starts_with("Max core file size")).unwrap();
    let [soft, hard] = [4, 5].map(|word| core.split_whitespace().nth(word).unwrap());
    assert_eq!((soft, hard), ("0", "0"), "{core}");
}
