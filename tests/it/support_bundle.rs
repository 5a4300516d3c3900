//! Tests `dancu support-bundle` with real nodes. A bundle must contain no personal data and no secret, whatever callers, operators
//! and the backup's store have sent to the nodes, and it must be available when the cluster has lost its quorum.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Stdio};
use std::thread;

use dancu::config::NodeConfig;
use dancu_harness::command::{VARIABLES, dancu, ended, json, run};
use dancu_harness::dev::signal;
use dancu_harness::{Cluster, TIMEOUT, eventually};
use rustix::process::Signal;
use serde_json::Value;

const PERSONAL_ID: &str = "001190987654";
const PERSON: &str = r#"{"personal_id": "001190987654", "birth_date": "1990-05-17", "gender": "female",
    "birth_name": {"family": "Nguyễn", "given": "Quỳnh"}, "phone_numbers": ["0987650123"]}"#;

/// The word that every other planted secret contains.
const PLANTED: &str = "planted";

/// A node that the test started itself, because it needs environment variables. Dropping it kills it.
struct Started(Child);

impl Drop for Started {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Starts an object store that rejects every request and quotes the credentials, as S3 does. Returns its URL.
fn rejecting_store() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let body = "<Error><Code>ExpiredToken</Code><AWSAccessKeyId>planted-id</AWSAccessKeyId>\
                <Token-0>planted-token</Token-0></Error>";
    let response = format!(
        "HTTP/1.1 403 Forbidden\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let response = response.clone();
            thread::spawn(move || {
                stream.read_exact(&mut [0])?;
                stream.write_all(response.as_bytes())?;
                // Closing a socket with unread data would reset the connection.
                io::copy(&mut stream, &mut io::sink())
            });
        }
    });
    url
}

/// Restarts a node with a command that supplies its master key, and with a backup to S3.
fn restart_with_secrets(cluster: &mut Cluster, i: usize, directory: &Path) -> Started {
    cluster.node(i).kill().unwrap();
    let file = cluster.node(i).config_file().to_owned();
    let mut config = NodeConfig::load(&file).unwrap();
    let key = config.encryption.key_file.take().unwrap();
    let command = ["sh", "-c", "cat \"$0\"", key.to_str().unwrap(), "--token=planted-kms"];
    config.encryption.key_command = Some(command.map(str::to_owned).into());
    let backup_key = json(dancu(["backup", "key", "--json"]).arg(directory.join("backup.key")), 0);
    config.backup.key = backup_key["public_key"].as_str().map(str::to_owned);
    config.backup.to = Some("s3://bucket/folder".to_owned());
    config.backup.log_every_ms = 100;
    fs::write(&file, config.to_toml().unwrap()).unwrap();
    let mut node = dancu(["node", "--config", file.to_str().unwrap()]);
    for variable in VARIABLES {
        node.env_remove(variable);
    }
    node.env_remove("AWS_SHARED_CREDENTIALS_FILE").envs([
        ("AWS_ENDPOINT_URL", rejecting_store().as_str()),
        ("AWS_ACCESS_KEY_ID", "planted-id"),
        ("AWS_SECRET_ACCESS_KEY", "planted-secret"),
        ("AWS_SESSION_TOKEN", "planted-token"),
    ]);
    Started(node.stderr(Stdio::null()).spawn().unwrap())
}

/// Collects a bundle, and returns the exit code, the JSON output and the files.
fn collect(endpoint: &str, directory: &Path) -> (i32, Value, BTreeMap<String, String>) {
    let file = directory.join("bundle.zip");
    let (code, out, err) = run(["support-bundle", "--json", "-e", endpoint, "-o", file.to_str().unwrap()]);
    let output = serde_json::from_str(&out).unwrap_or_else(|_| panic!("{out}{err}"));
    let mut archive = zip::ZipArchive::new(File::open(file).unwrap()).unwrap();
    let files = (0..archive.len()).map(|place| {
        let file = archive.by_index(place).unwrap();
        (file.enclosed_name().unwrap().display().to_string(), io::read_to_string(file).unwrap())
    });
    (code, output, files.collect())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn support_bundle_has_no_secrets_and_needs_no_quorum() {
    let mut cluster = Cluster::start_with(3, 0, |config| config.log.level = "debug".to_owned()).await;
    let directory = tempfile::tempdir().unwrap();
    let third = restart_with_secrets(&mut cluster, 2, directory.path());
    let endpoint = cluster.fleet.nodes[0].client_address();
    for (code, words) in [
        (0, &["person", "create", PERSON, "--request-id", "planted-001190987654"][..]),
        (1, &["person", "create", PERSON, "--request-id", "planted-again"]),
        (1, &["verify", PERSONAL_ID, "--name", "Planted Quỳnh"]),
        (0, &["person", "get", PERSONAL_ID]),
    ] {
        let (got, out, err) =
            ended(dancu(words).args(["-e", &endpoint, "--officer", PLANTED]).output().unwrap());
        assert_eq!(got, code, "{words:?}: {out}{err}");
    }
    let log = fs::read_to_string(cluster.node(0).log_file()).unwrap();
    assert!(log.contains("planted-001190987654"), "the node's own log has the request id");

    let logged_by_third = async |text: &str| {
        eventually("a complete bundle with an error of central-3", TIMEOUT, async || {
            let (code, _, files) = collect(&endpoint, directory.path());
            (code == 0 && files["nodes/central-3/log.txt"].contains(text)).then_some(files)
        })
        .await
    };
    logged_by_third("ExpiredToken").await;
    // The error about an invalid configuration must not reveal the line.
    fs::write(cluster.node(2).config_file(), "[encryption]\nkey_command = 'kms --token=planted'").unwrap();
    signal(&third.0, Signal::HUP);
    let files = logged_by_third("the configuration is invalid").await;
    assert_eq!(files.len(), 2 + 3 * 4, "{:?}", files.keys());
    assert!(files["nodes/central-1/log.txt"].contains("request_id=[redacted]"));
    assert!(files["nodes/central-3/config.toml"].contains("key_command = \"[redacted]\""));
    let mut secrets =
        [PLANTED, "Planted", PERSONAL_ID, "Quỳnh", "Nguyễn", "987650123"].map(str::to_owned).to_vec();
    for node in &cluster.fleet.nodes {
        let config = node.config();
        let read = |file: &Path| fs::read_to_string(file).unwrap();
        secrets.push(read(config.encryption.key_file.as_ref().unwrap()).trim().to_owned());
        let tls_key = read(&config.client_tls.as_ref().unwrap().join("holder.key"));
        secrets.push(tls_key.lines().nth(1).unwrap().to_owned());
    }
    for (path, text) in &files {
        let leak = text.lines().find(|line| secrets.iter().any(|secret| line.contains(secret)));
        assert_eq!(leak, None, "{path}");
    }

    let refused = directory.path().join("refused.zip");
    let mut as_agency = dancu(["support-bundle", "-e", &endpoint, "-o", refused.to_str().unwrap()]);
    let (code, _, err) = ended(as_agency.env_remove("DANCU_OPERATOR_TLS").output().unwrap());
    assert!(code == 2 && err.contains("operator") && !refused.exists(), "{err}");

    drop(third);
    cluster.node(1).kill().unwrap();
    let (code, output, files) = collect(&endpoint, directory.path());
    let results: Vec<_> = output["nodes"].as_array().unwrap().iter().map(|node| &node["result"]).collect();
    assert_eq!(results, ["collected", "unreachable", "unreachable"]);
    assert_eq!((code, files.len()), (1, 2 + 4));
}
