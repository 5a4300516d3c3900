//! A cluster of one member, for this crate's tests.

use std::sync::Arc;
use std::time::Duration;

use dancu_proto::cluster::{Member, NodeRole};
use dancu_proto::peer::IdentifyRequest;
use dancu_proto::store::Lineage;
use dancu_runtime::config::{NodeConfig, Role};
use dancu_store::storage::data_dir::Identity;
use dancu_store::storage::incarnations::Incarnations;
use dancu_store::storage::log::{LogOptions, LogStore};
use dancu_store::storage::state::{StateOptions, StateStore};
use tempfile::TempDir;
use tokio::time::Instant;

use crate::consensus::{Consensus, Host, Setup};

/// The longest wait for any condition.
pub const TIMEOUT: Duration = Duration::from_secs(60);

pub struct SoleVoter {
    pub consensus: Arc<Consensus>,
    _directory: TempDir,
}

impl SoleVoter {
    /// Returns once the member leads and has applied its first entry.
    pub async fn start() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let data = directory.path();
        let name = "one".to_owned();
        let member =
            Member { node_id: 1, name: name.clone(), role: NodeRole::Central.into(), ..Member::default() };

        let setup = Setup {
            identity: Identity { cluster_id: "cluster".to_owned(), node_id: 1, name },
            member: member.clone(),
            lineage: Lineage::default(),
            log: LogStore::open(data, &LogOptions::default(), Arc::new(())).unwrap(),
            state: StateStore::open(data, &StateOptions::default(), Arc::new(())).unwrap(),
            incarnations: Incarnations::open(data, "cluster").unwrap(),
            tls: None,
            metrics: Arc::default(),
        };
        let host = Host {
            unneeded_log: Box::new(|| Some(u64::MAX)),
            identify_template: IdentifyRequest::default(),
            on_learner_report: Box::new(|_| ()),
        };

        let consensus =
            Consensus::start(&NodeConfig::loopback("one", Role::Central, data), setup, host).await.unwrap();
        assert!(consensus.membership.initialize(&[member]).await.unwrap());
        consensus.raft.wait(Some(TIMEOUT)).applied_index_at_least(Some(1), "an entry").await.unwrap();
        consensus.reader.pass(Instant::now() + TIMEOUT).await.unwrap();
        Self { consensus, _directory: directory }
    }
}
