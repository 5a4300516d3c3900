//! Checks that every metric in the alerting rules and the dashboard exists. Prometheus and Grafana would not report a wrong name.

use std::collections::BTreeSet;

use dancu::metrics::Metrics;

/// The metrics that a file refers to but that no node exports.
pub fn unknown(path: &str, text: &str) -> Vec<String> {
    let words = text.split(|letter: char| !(letter.is_ascii_alphanumeric() || letter == '_'));
    let asked: BTreeSet<&str> = words.filter(|word| word.starts_with("dancu_")).collect();
    let there = series();
    let unknown = asked.into_iter().filter(|name| !there.contains(*name));
    unknown.map(|name| format!("{path} asks for {name}, which no node has")).collect()
}

/// The names of all series of a node, including metrics that are empty at first.
fn series() -> BTreeSet<String> {
    let declared = Metrics::DECLARED.iter().flat_map(|(name, kind)| {
        let endings: &[&str] = if kind.contains("Counter") {
            &["_total"]
        } else if kind.contains("Gauge") {
            &[""]
        } else {
            &["_bucket", "_sum", "_count"]
        };
        endings.iter().map(move |ending| format!("dancu_{name}{ending}"))
    });
    let text = Metrics::new().encode();
    let of_the_process = text.lines().filter_map(|line| line.split([' ', '{']).next());
    declared.chain(of_the_process.map(str::to_owned)).collect()
}

#[test]
fn unknown_metric_is_found() {
    let text =
        "rate(dancu_grpc_requests_total{code=\"OK\"}[5m]) / dancu_process_id + dancu_fsync_seconds_bucket";
    assert!(unknown("a", text).is_empty(), "{:?}", unknown("a", text));
    assert_eq!(unknown("a", "dancu_grpc_requests + dancu_fsync_seconds + dancu_speed").len(), 3);
}
