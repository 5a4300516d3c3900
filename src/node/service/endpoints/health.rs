//! The gRPC health service.
//!
//! | service name | the status is SERVING while |
//! |---|---|
//! | `""`, and each registry service | the node is ready, which means that it serves linearizable requests |
//! | `stale` | the node serves stale reads |
//! | `writes` | writes sent to the node can succeed |
//! | `all-writes` | that holds for every agency, so the node is central or the cluster is not restricted |
//! | ClusterAdmin | the server is running, so that operators can reach a node that has not joined a cluster yet |

use std::sync::Arc;
use std::time::Duration;

use dancu_proto::cluster::cluster_admin_server::ClusterAdminServer;
use futures::stream::{self, BoxStream, StreamExt as _};
use tokio_util::sync::CancellationToken;
use tonic::server::NamedService;
use tonic::{Request, Response, Status};
use tonic_health::ServingStatus;
use tonic_health::pb::health_check_response::ServingStatus as Reported;
use tonic_health::pb::health_server::{Health, HealthServer};
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse};
use tonic_health::server::{HealthReporter, HealthService};

use super::{Shared, dispatch};

/// The interval between readiness checks.
const PERIOD: Duration = Duration::from_millis(200);

/// The fully qualified name of the ClusterAdmin service.
const ADMIN: &str = <ClusterAdminServer<Arc<Shared>> as NamedService>::NAME;

/// The service name whose health reports whether BOUNDED_STALE reads are served.
const STALE: &str = "stale";

/// The service name whose health reports whether writes can succeed.
const WRITES: &str = "writes";

/// The service name whose health reports whether the writes of every agency can succeed.
const ALL_WRITES: &str = "all-writes";

/// The health service, kept up to date until the server stops.
pub(super) fn start(shared: &Arc<Shared>) -> HealthServer<impl Health> {
    let reporter = HealthReporter::new();
    let known = HealthService::from_health_reporter(reporter.clone());
    tokio::spawn(follow(shared.clone(), reporter));
    HealthServer::new(Service { known, stopping: shared.stopping.clone() })
}

/// Adds to tonic's service what `health.proto` requires of `Watch`, and ends its streams so that they do not delay a shutdown.
struct Service {
    known: HealthService,
    stopping: CancellationToken,
}

#[tonic::async_trait]
impl Health for Service {
    type WatchStream = BoxStream<'static, Result<HealthCheckResponse, Status>>;

    async fn check(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<HealthCheckResponse>, Status> {
        self.known.check(request).await
    }

    async fn watch(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let only = |status: Reported| stream::iter([Ok(HealthCheckResponse { status: status.into() })]);
        let stopping = self.stopping.clone().cancelled_owned();
        Ok(Response::new(match self.known.watch(request).await {
            Ok(changes) => {
                changes.into_inner().take_until(stopping).chain(only(Reported::NotServing)).boxed()
            }
            Err(_) => only(Reported::ServiceUnknown).chain(stream::pending().take_until(stopping)).boxed(),
        }))
    }
}

async fn follow(shared: Arc<Shared>, reporter: HealthReporter) {
    reporter.set_service_status(ADMIN, ServingStatus::Serving).await;
    let mut ticks = tokio::time::interval(PERIOD);
    let mut last = None;
    let mut last_modes = [None; 3];
    loop {
        let stopping = tokio::select! {
            biased;
            () = shared.stopping.cancelled() => true,
            _ = ticks.tick() => false,
        };
        let ready = if stopping { Err("the server is stopping".to_owned()) } else { shared.node.readiness() };
        let writes = shared.node.serves_writes().is_ok();
        let modes = [
            (STALE, shared.node.serves_stale().is_ok()),
            (WRITES, writes),
            (ALL_WRITES, writes && shared.refers_no_agency()),
        ];
        let modes = modes.map(|(name, serves)| (name, serving(!stopping && serves)));
        for (position, (name, status)) in modes.into_iter().enumerate() {
            if last_modes[position].replace(status) != Some(status) {
                reporter.set_service_status(name, status).await;
            }
        }
        if last.as_ref() != Some(&ready) {
            match &ready {
                Ok(()) => tracing::info!("ready: serving requests"),
                Err(why) => tracing::info!("not ready: {why}"),
            }
            report(&reporter, ready.is_ok()).await;
            last = Some(ready);
        }
        if stopping {
            reporter.set_service_status(ADMIN, ServingStatus::NotServing).await;
            return;
        }
    }
}

async fn report(reporter: &HealthReporter, ready: bool) {
    for name in dispatch::services("dancu.registry.").chain([""]) {
        reporter.set_service_status(name, serving(ready)).await;
    }
}

fn serving(serves: bool) -> ServingStatus {
    if serves { ServingStatus::Serving } else { ServingStatus::NotServing }
}
