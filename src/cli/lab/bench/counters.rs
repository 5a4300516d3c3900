//! Uses the nodes' metrics to measure their CPU time, bytes written and memory during a benchmark.

use std::collections::BTreeMap;

use dancu_proto::cluster::NodeStatus;
use dancu_ui::cluster::{name, state_word};
use futures::future::join_all;

use crate::fetch;

/// Process counters from the `/metrics` of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Counters {
    /// Process id on its machine.
    pub process: u64,
    /// CPU time used so far, in seconds.
    pub cpu_seconds: f64,
    /// Bytes written to storage so far.
    pub written_bytes: u64,
    /// Memory in use, in bytes.
    pub resident_bytes: u64,
}

/// Reads the counters of every node. The entry is `None` for a node that has no HTTP listener or does not respond.
pub async fn read_all(nodes: &[NodeStatus]) -> Vec<Option<Counters>> {
    join_all(nodes.iter().map(|node| read(&node.http_address))).await
}

async fn read(address: &str) -> Option<Counters> {
    if address.is_empty() {
        return None;
    }
    parse(&fetch::get(address, "/metrics").await.ok()?)
}

fn parse(text: &str) -> Option<Counters> {
    let value = |name: &str| {
        let line = text.lines().find_map(|line| line.strip_prefix("dancu_")?.strip_prefix(name))?;
        line.strip_prefix(' ')?.trim().parse::<f64>().ok()
    };
    Some(Counters {
        process: value("process_id")? as u64,
        cpu_seconds: value("process_cpu_seconds_total")?,
        written_bytes: value("process_written_bytes_total").unwrap_or_default() as u64,
        resident_bytes: value("process_resident_memory_bytes").unwrap_or_default() as u64,
    })
}

/// Resources that one process used between two readings.
#[derive(Clone, Debug, PartialEq)]
pub struct ResourceUsage {
    /// The nodes in this process: usually one, but `dancu dev` runs a cluster in one process.
    pub nodes: Vec<String>,
    /// The state of the first node.
    pub state: String,
    /// CPU time, in seconds.
    pub cpu_seconds: f64,
    /// Bytes written to storage.
    pub written_bytes: u64,
    /// Memory in use at the second reading, in bytes.
    pub resident_bytes: u64,
}

/// The usage of each process between two readings, in the order of its first node. Processes without two readings are
/// omitted.
pub fn spent(
    nodes: &[NodeStatus],
    before: &[Option<Counters>],
    after: &[Option<Counters>],
) -> Vec<ResourceUsage> {
    let mut places = BTreeMap::new();
    let mut all: Vec<ResourceUsage> = Vec::new();
    for (node, (before, after)) in nodes.iter().zip(before.iter().zip(after)) {
        let (Some(before), Some(after)) = (before, after) else { continue };
        let host = node.http_address.rsplit_once(':').map_or("", |(host, _)| host);
        // Nodes started by hand on one machine may have different loopback addresses.
        let machine = if host.starts_with("127.") { "localhost" } else { host };
        if let Some(&place) = places.get(&(machine, after.process)) {
            let shared: &mut ResourceUsage = &mut all[place];
            shared.nodes.push(name(node));
            continue;
        }
        places.insert((machine, after.process), all.len());
        all.push(ResourceUsage {
            nodes: vec![name(node)],
            state: state_word(node.state()),
            cpu_seconds: (after.cpu_seconds - before.cpu_seconds).max(0.0),
            written_bytes: after.written_bytes.saturating_sub(before.written_bytes),
            resident_bytes: after.resident_bytes,
        });
    }
    all
}

#[cfg(test)]
mod tests {
    use dancu_proto::cluster::Member;
    use dancu_runtime::metrics::Metrics;

    use super::*;

    fn node(name: &str, http_address: &str) -> NodeStatus {
        let member = Some(Member { name: name.to_owned(), ..Member::default() });
        NodeStatus { member, http_address: http_address.to_owned(), ..NodeStatus::default() }
    }

    #[test]
    fn counters_of_a_node_are_parsed() {
        let found = parse(&Metrics::new().encode()).unwrap();
        assert_eq!(found.process, u64::from(std::process::id()));
        assert!(found.cpu_seconds > 0.0 && found.resident_bytes > 1 << 20, "{found:?}");
        assert_eq!(parse("HTTP/1.1 404 Not Found\r\n\r\n"), None);
    }

    #[test]
    fn process_with_several_nodes_is_counted_once() {
        let nodes = [
            node("a", "127.0.0.1:1"),
            node("b", "127.0.0.2:1"),
            node("c", "10.0.0.1:1"),
            node("d", "10.0.0.2:1"),
        ];
        let at = |process, cpu_seconds, written_bytes| {
            Some(Counters { process, cpu_seconds, written_bytes, resident_bytes: 5 })
        };
        let before = [at(1, 1.0, 10), at(1, 1.0, 10), at(1, 2.0, 20), None];
        let after = [at(1, 4.0, 50), at(1, 4.0, 50), at(1, 2.5, 21), at(9, 1.0, 1)];
        let spent = spent(&nodes, &before, &after);
        let found: Vec<_> =
            spent.iter().map(|s| (s.nodes.join("+"), s.cpu_seconds, s.written_bytes)).collect();
        assert_eq!(found, [("a+b".to_owned(), 3.0, 40), ("c".to_owned(), 0.5, 1)]);
    }
}
