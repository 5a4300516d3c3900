//! An extra host that runs a clone of a node, started from a copy of its data directory, while the original is running.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;

use dancu_runtime::config::NodeConfig;
use dancu_runtime::metrics::Metrics;
use dancu_testkit::image;
use turmoil::Sim;

use super::cluster::{self, Cluster};

const NAME: &str = "twin";

/// The host. Clones share it.
#[derive(Clone, Default)]
pub struct Twin(Rc<State>);

#[derive(Default)]
struct State {
    /// The configuration of the clone, if there is one.
    config: RefCell<Option<NodeConfig>>,
    left: Cell<bool>,
}

impl Twin {
    /// Adds the idle host.
    pub fn add(sim: &mut Sim<'_>) -> Self {
        let twin = Self::default();
        let served = twin.clone();
        sim.host(NAME, move || {
            let twin = served.clone();
            async move { twin.serve().await }
        });
        twin
    }

    /// Copies the data directory of a stopped host, and starts the clone.
    pub fn copy(&self, sim: &mut Sim<'_>, cluster: &Cluster, host: usize) {
        let original = cluster.config(host);
        let data_dir = original.data_dir.with_extension(NAME);
        image::take(&original.data_dir, &data_dir);
        *self.0.config.borrow_mut() = Some(NodeConfig { data_dir, ..original.clone() });
        self.0.left.set(false);
        sim.bounce(NAME);
    }

    /// Whether a clone is running.
    pub fn is_there(&self) -> bool {
        self.0.config.borrow().is_some()
    }

    /// Shuts the clone down once it has stopped serving, as it must. Returns false until then.
    pub fn has_gone(&self, sim: &mut Sim<'_>) -> bool {
        if self.0.left.get() {
            sim.crash(NAME);
            *self.0.config.borrow_mut() = None;
        }
        !self.is_there()
    }

    async fn serve(&self) -> turmoil::Result {
        let config = self.0.config.borrow().clone();
        if let Some(config) = config {
            let node = cluster::start(config, Arc::new(Metrics::new())).await?;
            node.out_of_service().await;
            self.0.left.set(true);
        }
        // Only a crash may end the host. If it returned, its tasks would keep running unnoticed.
        std::future::pending().await
    }
}
