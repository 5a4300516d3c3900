//! Handles SIGHUP in `dancu node`: reloads the certificates, `log.level` and `log.slow_call_ms`, and repairs a lost keyring.
//!
//! The certificates and the configuration are reloaded independently, and whichever is invalid keeps its previous state. All other
//! settings need a restart.
//!
//! The other commands have nothing to reload, and usually run in a terminal. SIGHUP ends them, so that they do not outlive it.

use std::sync::Arc;

use dancu_runtime::config::{ConfigError, LogConfig, NodeConfig};
use dancu_runtime::machine;
use dancu_runtime::telemetry::{self, RELOAD_TARGET};
use dancu_runtime::trace::SlowLog;
use dancu_ui::Failure;
use serde_json::Value;
use tokio::signal::unix::{Signal, SignalKind, signal};

use super::serving::Serving;

/// The SIGHUP signals of this process.
pub struct Hangups(Signal);

impl Hangups {
    /// From now on, SIGHUP never ends the process. A signal that arrives before [`Hangups::reload`] is handled then.
    ///
    /// # Errors
    /// If the signal handler cannot be installed.
    pub fn listen() -> Result<Self, Failure> {
        let failed = |error| Failure::Fault(format!("cannot listen to signals: {error}"));
        signal(SignalKind::hangup()).map(Self).map_err(failed)
    }

    /// Starts a task that reloads the node at each signal. `load` reads the configuration in the same way as at startup.
    pub fn reload(
        mut self,
        serving: &Serving,
        load: impl Fn() -> Result<NodeConfig, ConfigError> + Send + Sync + 'static,
    ) {
        let (node, running, load) = (serving.node().clone(), serving.config().clone(), Arc::new(load));
        let next = load.clone();
        node.set_config_source(Arc::new(move || next().ok()));
        tokio::spawn(async move {
            while self.0.recv().await.is_some() {
                tracing::info!(target: RELOAD_TARGET, "SIGHUP: reloading the log settings and the certificates");
                let load = load.clone();
                // This fails only when the process is ending.
                let Ok(loaded) = machine::blocking(move || load()).await else { return };
                let applied = loaded.map_err(|error| error.to_string());
                report(applied.and_then(|config| apply(&running, config, &node.metrics().slow_log)));
                node.reload_certificates().await;
                node.repair_keyring().await;
            }
        });
    }
}

/// The result of a reload.
#[derive(Debug)]
struct Reloaded {
    /// The configured log settings.
    log: LogConfig,
    /// The settings that differ from those of the running node.
    needs_restart: Vec<String>,
}

/// Applies the settings that can change while the node runs. `running` is the configuration with which it started.
fn apply(running: &NodeConfig, mut loaded: NodeConfig, slow_log: &SlowLog) -> Result<Reloaded, String> {
    let log = loaded.log.clone();
    loaded.log = LogConfig { format: log.format, ..running.log.clone() };
    let table = |config: &NodeConfig| serde_json::to_value(config).map_err(|error| error.to_string());
    let needs_restart = differences("", &table(running)?, &table(&loaded)?);
    telemetry::set_level(&log).map_err(|problem| problem.to_string())?;
    slow_log.set_threshold_ms(log.slow_call_ms);
    Ok(Reloaded { log, needs_restart })
}

/// The settings under `key` whose values differ. The values are left out, because they may contain credentials.
fn differences(key: &str, before: &Value, after: &Value) -> Vec<String> {
    match before.as_object() {
        _ if before == after => Vec::new(),
        // A setting that is not set is null, so both sides have the same keys.
        Some(section) => {
            let within = |(name, value): (&String, &Value)| {
                differences(format!("{key}.{name}").trim_start_matches('.'), value, &after[name])
            };
            section.iter().flat_map(within).collect()
        }
        None => vec![key.to_owned()],
    }
}

fn report(reloaded: Result<Reloaded, String>) {
    match reloaded {
        Ok(Reloaded { log, needs_restart }) => {
            let LogConfig { level, slow_call_ms, .. } = log;
            tracing::info!(target: RELOAD_TARGET, log_level = level, slow_call_ms, "reloaded the log settings");
            if !needs_restart.is_empty() {
                let settings = needs_restart.join(", ");
                tracing::warn!(target: RELOAD_TARGET, settings, "these changed settings take effect at the next start");
            }
        }
        Err(why) => tracing::error!(
            target: RELOAD_TARGET,
            config_error = why,
            "the configuration is invalid, so the node keeps its settings. Correct it before the next start"
        ),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    use dancu_runtime::config::{LogFormat, Role};

    use super::*;

    fn running() -> NodeConfig {
        NodeConfig::loopback("node1", Role::Central, Path::new("data"))
    }

    #[test]
    fn log_settings_are_applied_and_other_changes_are_listed() {
        let (slow_log, mut loaded) = (SlowLog::default(), running());
        (loaded.log.level, loaded.log.slow_call_ms) = ("debug".to_owned(), 50);
        let reloaded = apply(&running(), loaded.clone(), &slow_log).unwrap();
        assert_eq!((slow_log.threshold_ms(), reloaded.log.level.as_str()), (50, "debug"));
        assert!(reloaded.needs_restart.is_empty(), "{reloaded:?}");

        loaded.log.format = LogFormat::Json;
        loaded.backup.to = Some("s3://bucket/dancu".to_owned());
        loaded.plaintext = false;
        let reloaded = apply(&running(), loaded.clone(), &slow_log).unwrap();
        let listed: BTreeSet<&str> = reloaded.needs_restart.iter().map(String::as_str).collect();
        assert_eq!(listed, BTreeSet::from(["backup.to", "log.format", "plaintext"]));
        assert_eq!(apply(&loaded, running(), &slow_log).unwrap().needs_restart, reloaded.needs_restart);
    }
}
