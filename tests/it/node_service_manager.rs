//! Tests a node that is started the way a service manager such as systemd starts it.

use std::os::unix::net::UnixDatagram;
use std::process::Stdio;

use dancu_harness::TIMEOUT;
use dancu_harness::command::dancu;

#[test]
#[ignore = "slow"]
fn service_manager_gets_the_start_and_the_state_of_a_node() {
    let folder = tempfile::tempdir().unwrap();
    let (config, address) = (folder.path().join("node.toml"), folder.path().join("notify"));
    let text = format!(
        "name = \"node-1\"\nrole = \"central\"\ndata_dir = {:?}\nplaintext = true\n\
         client_listen = \"127.0.0.1:0\"\npeer_listen = \"127.0.0.1:0\"\n",
        folder.path().join("data")
    );
    std::fs::write(&config, text).unwrap();
    let manager = UnixDatagram::bind(&address).unwrap();
    manager.set_read_timeout(Some(TIMEOUT)).unwrap();

    let mut node = dancu(["node".as_ref(), "--config".as_ref(), config.as_os_str()]);
    let mut node = node.env("NOTIFY_SOCKET", &address).stderr(Stdio::null()).spawn().unwrap();
    let mut buffer = [0; 4096];
    let started = loop {
        let length = manager.recv(&mut buffer).unwrap();
        let message = String::from_utf8(buffer[..length].to_vec()).unwrap();
        if message.lines().any(|line| line == "READY=1") {
            break message;
        }
        assert!(message.contains("EXTEND_TIMEOUT_USEC="), "{message}");
    };
    node.kill().unwrap();
    node.wait().unwrap();
    assert!(started.contains("STATUS=") && started.contains("waits for a cluster"), "{started}");
}
