//! This node's part of a support bundle. It needs neither a cluster nor a quorum, and reads nothing from the data directory.

use dancu_proto::cluster::ReadDiagnosticsResponse;
use dancu_runtime::diagnostics::{Recorder, configuration};
use dancu_runtime::{machine, telemetry};

use crate::host::node::Node;

impl Node {
    /// The node's status, metrics, effective configuration and recent log lines.
    pub fn diagnostics(&self) -> ReadDiagnosticsResponse {
        let mut config = self.config.clone();
        // These settings may have been reloaded since the node started.
        config.log.slow_call_ms = self.metrics().slow_log.threshold_ms();
        config.log.level = telemetry::level().unwrap_or(config.log.level);
        // As at a scrape, because nothing else updates this gauge.
        self.metrics().ready.set(u64::from(self.readiness().is_ok()));
        let log = Recorder::global().recent();
        ReadDiagnosticsResponse {
            status: Some(self.status()),
            clock_ms: machine::now_ms(),
            metrics: self.metrics().encode(),
            configuration: configuration(&config).unwrap_or_else(|error| format!("# unavailable: {error}\n")),
            log_lines: log.lines,
            discarded_log_lines: log.discarded,
        }
    }
}
