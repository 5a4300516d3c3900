//! Manages a fleet: a set of real `dancu node` processes on this machine, for the demo, the benchmarks and the integration tests.
//! All their files are in one directory, where `NAME` is the name of a node:
//!
//! ```text
//! NAME.toml   the node's configuration
//! NAME.log    the output of its process, across restarts
//! NAME.key    its master key for encryption at rest
//! NAME/       its data directory
//! ```
//!
//! Each node has its own loopback address in 127.64.0.0/10, and the operating system chooses the node's ports on that address. No
//! other process binds to or connects from that address, so the ports of a killed node are still free when it restarts.
//! Alternatively, the caller can supply [`Host`]s, such as network namespaces, on which the nodes run.
//!
//! Processes are killed only through their handles. Dropping the fleet kills all of them.
//!
//! The `load` module writes to a fleet, records the acknowledged writes, and reads them back from a node.

mod issuer;
pub mod load;
mod process;

use std::collections::VecDeque;
use std::fs::OpenOptions;
use std::io::{self, Write};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

pub use self::issuer::{Issuer, IssuerError};
pub use self::process::Process;
use dancu_client::Certificates;
use dancu_runtime::config::{NodeConfig, Role};
use dancu_store::storage::sealing::MasterKey;

/// Node processes that share a directory. They start without belonging to a cluster.
pub struct Fleet {
    binary: PathBuf,
    folder: PathBuf,
    /// The configuration template for new nodes. The name, role, data directory and ports are set for each node.
    pub settings: NodeConfig,
    /// Hosts for the next nodes, in order. When it is empty, nodes run on loopback.
    pub hosts: VecDeque<Host>,
    /// The processes, in order of creation.
    pub nodes: Vec<Process>,
    /// Whether nodes started from now on encrypt their data, each with its own key.
    pub encrypted: bool,
    /// Overrides the peer address that new nodes advertise, for example to route peer traffic through a proxy.
    pub advertise: Option<Advertise>,
    /// The client certificates; empty if the nodes serve without TLS.
    pub certificates: Certificates,
    /// Issues the certificates of nodes, if they use TLS.
    issuer: Option<Arc<Issuer>>,
}

/// Returns the address (host:port) for a node's peers, from its index in the fleet and its listening address.
pub type Advertise = Box<dyn Fn(usize, SocketAddr) -> io::Result<String> + Send + Sync>;

/// A host for one node.
#[derive(Clone, Debug)]
pub struct Host {
    /// Its address, which no other node uses.
    pub address: IpAddr,
    /// The node's data directory.
    pub data_dir: PathBuf,
    /// The prefix of commands that run there, such as `nsenter --net=FILE`.
    pub enter: Vec<String>,
}

/// Client, peer and HTTP ports of a node that has a host to itself.
const HOST_PORTS: [u16; 3] = [7301, 7302, 7303];

impl Host {
    /// A host on this machine, with its own loopback address.
    pub fn near(data_dir: PathBuf) -> Self {
        Self { address: own_address(), data_dir, enter: Vec::new() }
    }

    /// The peer address of its node, as `host:port`.
    pub fn peer_address(&self) -> String {
        SocketAddr::new(self.address, HOST_PORTS[1]).to_string()
    }
}

impl Fleet {
    /// Creates an empty fleet. `binary` is the program to run, and `folder` receives the configurations, logs and data.
    pub fn new(binary: &Path, folder: &Path) -> Self {
        let mut settings = NodeConfig::loopback("unnamed", Role::Central, folder);
        settings.storage.block_cache_mb = 32;
        Self {
            binary: binary.to_path_buf(),
            folder: folder.to_path_buf(),
            settings,
            hosts: VecDeque::new(),
            nodes: Vec::new(),
            encrypted: true,
            advertise: None,
            certificates: Certificates::default(),
            issuer: None,
        }
    }

    /// Enables mutual TLS, for both peers and clients, on nodes that are added from now on.
    pub fn secure(&mut self, issuer: Arc<Issuer>) {
        self.settings.plaintext = false;
        self.certificates = issuer.certificates.clone();
        self.issuer = Some(issuer);
    }

    /// Starts a new node that belongs to no cluster yet, and returns its index. Does not wait until it serves.
    ///
    /// # Errors
    /// If no port is free, the directory is not writable, or the program cannot be started.
    pub fn spawn(&mut self, name: &str, role: Role) -> io::Result<usize> {
        let host = self.hosts.pop_front();
        let config = self.config(name, role, host.as_ref())?;
        let enter = host.map(|host| host.enter).unwrap_or_default();
        let mut process = Process::new(&self.binary, &self.folder, config, enter)?;
        process.start()?;
        self.nodes.push(process);
        Ok(self.nodes.len() - 1)
    }

    fn config(&self, name: &str, role: Role, host: Option<&Host>) -> io::Result<NodeConfig> {
        let [client_listen, peer_listen, http] = match host {
            Some(host) => HOST_PORTS.map(|port| SocketAddr::new(host.address, port)),
            None => free_ports(own_address())?,
        };
        let issue = |issuer: &Arc<Issuer>| issuer.node(name, client_listen.ip());
        let folders = self.issuer.as_ref().map(issue).transpose().map_err(io::Error::other)?;
        let (client_tls, peer_tls) = folders.unzip();
        let advertise = self.advertise.as_ref().map(|advertise| advertise(self.nodes.len(), peer_listen));
        let mut encryption = self.settings.encryption.clone();
        if self.encrypted && encryption.key_file.is_none() {
            encryption.key_file = Some(master_key(&self.folder.join(format!("{name}.key")))?);
        }
        Ok(NodeConfig {
            client_tls,
            peer_tls,
            encryption,
            name: name.to_owned(),
            role,
            data_dir: host.map_or_else(|| self.folder.join(name), |host| host.data_dir.clone()),
            client_listen,
            peer_listen,
            peer_advertise: advertise.transpose()?.or_else(|| self.settings.peer_advertise.clone()),
            http_listen: Some(http),
            ..self.settings.clone()
        })
    }

    /// The client addresses of all nodes, as `host:port`.
    pub fn client_addresses(&self) -> Vec<String> {
        self.nodes.iter().map(Process::client_address).collect()
    }

    /// Peer addresses of the central nodes, in the form for `dancu cluster init`.
    pub fn central_peers(&self) -> Vec<String> {
        let central = self.nodes.iter().filter(|node| node.config().role == Role::Central);
        central.map(Process::peer_address).collect()
    }
}

/// Generates a master key at `path` unless the file exists, and returns the path.
///
/// # Errors
/// When it cannot be written.
pub fn master_key(path: &Path) -> io::Result<PathBuf> {
    if !path.exists() {
        let mut options = OpenOptions::new();
        let key = MasterKey::generate().map_err(io::Error::other)?;
        options.write(true).create_new(true).mode(0o600).open(path)?.write_all(key.as_bytes())?;
    }
    Ok(path.to_path_buf())
}

/// A loopback address that no other node on this machine has, derived from the process id and a counter.
fn own_address() -> IpAddr {
    static COUNT: AtomicU8 = AtomicU8::new(0);
    let process = std::process::id().to_be_bytes();
    let node = COUNT.fetch_add(1, Ordering::Relaxed) % 254 + 1;
    IpAddr::V4(Ipv4Addr::new(127, 64 + process[2] % 64, process[3], node))
}

/// Returns three free ports on `address`. All three are bound at the same time, so that they are distinct.
fn free_ports(address: IpAddr) -> io::Result<[SocketAddr; 3]> {
    let bind = || TcpListener::bind((address, 0));
    let (a, b, c) = (bind()?, bind()?, bind()?);
    Ok([a.local_addr()?, b.local_addr()?, c.local_addr()?])
}
