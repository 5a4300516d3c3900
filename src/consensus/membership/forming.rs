//! Starts the log of a new cluster, and waits for its first leader.

use std::collections::BTreeMap;

use dancu_proto::cluster::Member;
use dancu_proto::peer::ConfirmRequest;
use futures::future::join_all;
use openraft::RaftMetrics;
use openraft::errors::RaftError;
use tokio::time::{Instant, timeout};

use super::Members;
use super::changes::state;
use crate::error::Error;

impl Members {
    /// Makes these nodes the first voters. Returns false if this node already has a log or a vote.
    pub async fn initialize(&self, voters: &[Member]) -> Result<bool, Error> {
        let voters: BTreeMap<u64, Member> =
            voters.iter().map(|voter| (voter.node_id, voter.clone())).collect();
        match self.context.raft.initialize(voters).await {
            Ok(()) => Ok(true),
            Err(RaftError::APIError(_)) => Ok(false),
            Err(RaftError::Fatal(fatal)) => Err(Error::Fault(fatal.to_string())),
        }
    }

    /// Waits until one of the initial members is the leader. The error lists the members that do
    /// not respond.
    pub async fn first_leader(&self, members: &[Member], deadline: Instant) -> Result<(), Error> {
        // The last quarter of the time until the deadline is reserved for diagnosing a failure.
        let quarter = deadline.saturating_duration_since(Instant::now()) / 4;
        let wait = self.context.raft.wait(Some(3 * quarter));
        // Before the first election, a node that forms a cluster considers itself the leader of
        // term 0.
        let has_leader =
            |metrics: &RaftMetrics<_>| metrics.current_term > 0 && metrics.current_leader.is_some();
        if wait.metrics(has_leader, "a first leader").await.is_ok() {
            return Ok(());
        }

        let others = members.iter().filter(|member| member.node_id != self.context.identity.node_id);
        let probes = others.map(|member| async move {
            let response =
                timeout(quarter / 2, self.context.calls.confirm(member, ConfirmRequest::default())).await;
            let why = match response {
                Ok(Ok(_)) => return None,
                Ok(Err(status)) => status.message().to_owned(),
                Err(_) => "no response in time".to_owned(),
            };
            Some(format!("{} at {} ({why})", member.name, member.peer_address))
        });
        let missing: Vec<_> = join_all(probes).await.into_iter().flatten().collect();

        let missing = match missing.is_empty() {
            true => "all nodes respond, so there should be a leader soon".to_owned(),
            false => format!("not reached by {}: {}", self.context.identity.name, missing.join(", ")),
        };
        Err(state(format!(
            "the nodes belong to cluster {} now and have not elected a leader yet; {missing}. They keep trying on their own: \
             check `dancu cluster status`, or run this command again",
            self.context.identity.cluster_id
        )))
    }
}
