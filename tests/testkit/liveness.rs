//! Liveness checks for a cluster during a fault: writes must resume at the healthy nodes, and the cluster status must report the
//! fault.

use std::time::Duration;

use dancu_client::Client;
use dancu_proto::cluster::NodeStatus;
use dancu_proto::registry::CreatePerson;
use futures::future::try_join_all;
use tokio::time::{Instant, sleep, timeout};

use crate::people::citizen;

const PAUSE: Duration = Duration::from_millis(100);

/// Waits until a write has been acknowledged through each of these clients, and returns how long that took.
///
/// # Errors
/// If that takes longer than `limit`.
pub async fn writes_resume(clients: &[Client], limit: Duration) -> Result<Duration, String> {
    let begun = Instant::now();
    let writing = clients.iter().map(|client| async move {
        // Every attempt goes through the log, whether or not the person exists.
        let create = CreatePerson { person: Some(citizen(8_999_999)), accept_existing: true };
        let mut last = "no answer".to_owned();
        let written = async {
            while let Err(error) = client.create(client.context(), create.clone()).await {
                last = error.to_string();
                sleep(PAUSE).await;
            }
        };
        let written = timeout(limit, written).await;
        written.map_err(|_| {
            format!("liveness: no write for {limit:?} although a healthy majority exists: {last}")
        })
    });
    try_join_all(writing).await.map(|_| begun.elapsed())
}

/// Waits until the cluster status, as seen through each of these clients, satisfies `is_honest`.
///
/// # Errors
/// If that takes longer than `limit`.
pub async fn status_reports(
    clients: &[Client],
    limit: Duration,
    is_honest: impl Fn(&[NodeStatus]) -> bool,
) -> Result<(), String> {
    let is_honest = &is_honest;
    let asking = clients.iter().enumerate().map(|(position, client)| async move {
        let reported = async {
            while !client.status(false).await.is_ok_and(|status| is_honest(&status.nodes)) {
                sleep(PAUSE).await;
            }
        };
        timeout(limit, reported)
            .await
            .map_err(|_| format!("status: node {position} does not report the fault after {limit:?}"))
    });
    try_join_all(asking).await.map(drop)
}
