//! Runs one node in this process: binds its listeners, starts its servers, and shuts it down. `dancu node` runs one such node,
//! and `dancu dev` runs four.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use dancu_node::raft::{Node, StartError};
use dancu_node::service;
use dancu_proto::cluster::NodeState;
use dancu_runtime::config::NodeConfig;
use dancu_runtime::http::{self, StatusSource};
use dancu_runtime::machine::now_ms;
use dancu_runtime::metrics::Metrics;
use dancu_runtime::tls::{Tls, TrustDomain, warn_of_plaintext};
use dancu_ui::Failure;
use dancu_ui::cluster::{node_json, problems};
use dancu_ui::language::localize;
use futures::future::BoxFuture;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::net::TcpListener;
use tokio::task::{JoinError, JoinHandle};
use tokio_util::sync::CancellationToken;

/// File descriptors that are needed besides client connections: for store files, peer connections and HTTP.
const OTHER_DESCRIPTORS: u64 = 1024;

/// The interval at which a node updates the metric of its problems.
const PROBLEM_INTERVAL: Duration = Duration::from_secs(10);

/// A running node.
pub struct Serving {
    /// The configuration as it was loaded.
    config: NodeConfig,
    node: Arc<Node>,
    stop: CancellationToken,
    clients: JoinHandle<Result<(), service::ServeError>>,
    http: Option<JoinHandle<()>>,
}

impl Serving {
    /// Binds the ports, opens the data directory and starts serving. The ports are bound first, so that the directory is not
    /// touched if a port is in use.
    ///
    /// # Errors
    /// A fault that gives the port or the directory, and the remedy.
    pub async fn start(mut config: NodeConfig) -> Result<Self, Failure> {
        raise_descriptor_limit(config.limits.max_connections);
        forbid_core_dumps();
        let loaded = config.clone();
        let clients = listen("client_listen", config.client_listen).await?;
        let http = match config.http_listen {
            Some(address) => Some(listen("http_listen", address).await?),
            None => None,
        };
        // Replace the configured addresses with the bound ones, because a configured port may be 0.
        let bound = |listener: &TcpListener| listener.local_addr().map_err(Failure::fault);
        config.client_listen = bound(&clients)?;
        config.http_listen = http.as_ref().map(bound).transpose()?;
        let tls = certificates(&config)?;
        let metrics = Arc::new(Metrics::new());
        metrics.slow_log.set_threshold_ms(config.log.slow_call_ms);
        let limits = config.limits.clone();
        let node = Node::start(config, metrics.clone()).await.map_err(start_failure)?;

        let stop = CancellationToken::new();
        let service = {
            let (node, metrics, stop) = (node.clone(), metrics.clone(), stop.clone().cancelled_owned());
            tokio::spawn(async move { service::serve(node, clients, tls, &limits, metrics, stop).await })
        };
        let http = http.map(|listener| {
            tokio::spawn(
                stop.clone().run_until_cancelled_owned(export_problems(node.clone(), metrics.clone())),
            );
            let source = Arc::new(Source(node.clone()));
            tokio::spawn(http::serve(listener, source, metrics, stop.clone().cancelled_owned()))
        });
        Ok(Self { config: loaded, node, stop, clients: service, http })
    }

    pub fn config(&self) -> &NodeConfig {
        &self.config
    }

    pub fn node(&self) -> &Arc<Node> {
        &self.node
    }

    /// Waits until the node stops serving on its own, for example after a disk fault, and returns the reason.
    pub async fn wait_for_failure(&mut self) -> Failure {
        let forever = std::future::pending();
        let why = tokio::select! {
            fault = self.node.out_of_service() => format!("this node is out of service: {fault}"),
            ended = &mut self.clients => describe(ended),
            ended = async { match &mut self.http { Some(http) => http.await, None => forever.await } } => {
                describe(ended.map(Ok::<_, std::convert::Infallible>))
            }
        };
        Failure::Fault(why)
    }

    /// Stops gracefully: transfers leadership, completes requests in flight, and flushes acknowledged writes.
    pub async fn stop(self) {
        self.node.hand_over().await;
        let node = self.drain().await;
        node.shutdown().await;
    }

    /// Stops the node as part of a shutdown of the whole cluster, without transferring leadership.
    pub async fn stop_without_transfer(self) {
        let node = self.drain().await;
        node.stop().await;
    }

    /// Stops accepting requests, and waits for those in flight.
    async fn drain(self) -> Arc<Node> {
        self.stop.cancel();
        // Errors no longer matter, because the node is stopping. `wait_for_failure` may already have awaited a finished task.
        if !self.clients.is_finished() {
            drop(self.clients.await);
        }
        if let Some(http) = self.http {
            http.abort();
        }
        self.node
    }
}

/// Keeps the metric `dancu_problem` equal to what `dancu cluster status` shows. Only the leader asks the other nodes.
async fn export_problems(node: Arc<Node>, metrics: Arc<Metrics>) {
    loop {
        tokio::time::sleep(PROBLEM_INTERVAL).await;
        let own = node.status();
        let found = if own.state() == NodeState::Leader {
            problems::of_cluster(&node.cluster_status().await, now_ms())
        } else {
            problems::of_node(&own, now_ms())
        };
        metrics.set_problems(found.iter().map(|problem| (problem.kind, problem.severity(), problem.node())));
    }
}

/// Classifies an error at startup, so that a service manager does not restart a node that is misconfigured.
pub(crate) fn start_failure(error: StartError) -> Failure {
    if error.is_misconfiguration() { Failure::input(error) } else { Failure::fault(error) }
}

/// Loads the certificates for the client listener.
fn certificates(config: &NodeConfig) -> Result<Option<Arc<Tls>>, Failure> {
    let Some(folder) = &config.client_tls else {
        warn_of_plaintext("clients are served", "ask for anything", "client_tls", config.client_listen);
        return Ok(None);
    };
    let tls = Tls::start_listener(folder, &config.name, TrustDomain::Clients);
    let tls = tls.map_err(|error| Failure::Input(localize(error.message())))?;
    Ok(Some(Arc::new(tls.admitting_tls_1_2(config.client_tls_1_2))))
}

/// Raises the soft limit on file descriptors to the hard limit. The system default is 1,024, for the sake of old programs that
/// use select(2).
fn raise_descriptor_limit(connections: usize) {
    let limit = getrlimit(Resource::Nofile);
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit }) {
        tracing::warn!(%error, "cannot raise the limit of file descriptors");
    }
    let wanted = connections as u64 + OTHER_DESCRIPTORS;
    if let Some(current) = getrlimit(Resource::Nofile).current.filter(|current| *current < wanted) {
        tracing::warn!(
            "this process may have {current} file descriptors, but limits.max_connections requires {wanted}: raise the limit \
             (ulimit -n, LimitNOFILE=), or lower limits.max_connections"
        );
    }
}

/// Disables core dumps, which would put citizens' records and the node's keys into an unprotected file.
fn forbid_core_dumps() {
    if let Err(error) = setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) }) {
        tracing::warn!(%error, "a crash of this process may leave citizens' records in a core dump");
    }
}

async fn listen(key: &str, address: SocketAddr) -> Result<TcpListener, Failure> {
    TcpListener::bind(address).await.map_err(|error| {
        Failure::Fault(format!(
            "cannot listen on {address} ({key}): {error}. Nothing was changed; stop what uses the port, or change {key}"
        ))
    })
}

fn describe<E: std::fmt::Display>(ended: Result<Result<(), E>, JoinError>) -> String {
    match ended {
        Ok(Ok(())) => "a listener stopped; start the node again, nothing acknowledged is lost".to_owned(),
        Ok(Err(error)) => error.to_string(),
        Err(error) => {
            format!("a server stopped: {error}; start the node again, nothing acknowledged is lost")
        }
    }
}

/// Supplies the node's status to the HTTP endpoints.
struct Source(Arc<Node>);

impl StatusSource for Source {
    fn ready(&self) -> Result<(), String> {
        self.0.readiness()
    }

    fn serves_stale(&self) -> Result<(), String> {
        self.0.serves_stale()
    }

    fn serves_writes(&self) -> Result<(), String> {
        self.0.serves_writes()
    }

    fn alive(&self) -> Result<(), String> {
        self.0.liveness()
    }

    fn status_json(&self) -> serde_json::Value {
        let status = self.0.status();
        node_json(&status, std::slice::from_ref(&status))
    }

    fn receipt_keys(&self) -> BoxFuture<'_, Result<serde_json::Value, String>> {
        Box::pin(async {
            let keys = self.0.receipt_keys().await;
            keys.map(|keys| keys.to_json()).map_err(|error| error.to_string())
        })
    }
}
