//! Tests the console's ten-minute history of a cluster: the call rates, the recorded events, and the limit on its memory use.

use dancu_proto::cluster::Member;

use super::*;

fn node(node_id: u64, state: NodeState, calls: Option<(u64, u64)>) -> NodeStatus {
    let counters = |(since_ms, writes)| CallCounters {
        since_ms,
        writes,
        verifications: 2 * writes,
        ..Default::default()
    };
    NodeStatus {
        member: Some(Member { node_id, name: format!("n{node_id}"), ..Member::default() }),
        state: state.into(),
        voter: true,
        calls: calls.map(counters),
        ..NodeStatus::default()
    }
}

use NodeState::{Follower, Leader, Unspecified as Gone};

#[test]
fn rates_stay_right_over_restarts_and_silences() {
    let (begun, mut history) = (Instant::now(), History::default());
    // Each row: the time in seconds; the node's start time and write counter, if it responds; the expected rate.
    let rounds = [
        (0, Some((1, 1_000_000)), None),
        (2, Some((1, 1_000_020)), Some(10.0)),
        (4, Some((2, 6)), Some(3.0)),
        (6, None, None),
        (14, Some((2, 106)), Some(10.0)),
        (16, Some((2, 106)), Some(0.0)),
    ];
    for (second, calls, expected) in rounds {
        let state = if calls.is_some() { Leader } else { Gone };
        history.record(&[node(1, state, calls)], begun + Duration::from_secs(second), second);
        let newest = history.samples.back().unwrap();
        assert_eq!(newest.rate(None, |calls| calls.writes), expected, "after {second} s");
        let verifications = newest.rate(None, |calls| calls.verifications);
        assert_eq!(verifications, expected.map(|rate| 2.0 * rate));
    }
    assert_eq!(history.present(|sample| sample.rate(None, |calls| calls.writes)), Some(5.0));
}

#[test]
fn versions_without_counters_have_no_rates() {
    let mut history = History::default();
    for _round in 0..2 {
        history.record(&[node(1, Leader, None)], Instant::now(), 1);
    }
    assert_eq!(history.present(|sample| sample.rate(None, |calls| calls.writes)), None);
    assert_eq!(history.present(|sample| sample.lag(None).map(|lag| lag as f64)), Some(0.0));
}

#[test]
fn changes_are_noticed_once() {
    let (now, mut history) = (Instant::now(), History::default());
    let calls = Some((1, 0));
    let mut record = |nodes: &[NodeStatus], at_ms| history.record(nodes, now, at_ms);
    record(&[node(1, Leader, calls), node(2, Follower, calls)], 1);
    record(&[node(1, Gone, None), node(2, Leader, calls)], 2);
    record(&[node(1, Gone, None), node(2, Leader, calls)], 3);
    record(&[node(1, Follower, calls), node(2, Leader, calls), node(3, Follower, calls)], 4);
    record(&[node(2, Leader, calls), node(3, Follower, Some((5, 0)))], 5);
    let told: Vec<(u64, String)> = history.events().map(|event| (event.at_ms, event.text())).collect();
    let expected = [
        (5, "n1 is no longer a member"),
        (5, "n3 was restarted"),
        (4, "n3 is a new member"),
        (4, "n1 responds again"),
        (2, "n2 is now the leader"),
        (2, "n1 no longer responds"),
    ];
    assert_eq!(told, expected.map(|(at_ms, text)| (at_ms, text.to_owned())));
    assert_eq!(history.leader(), Some((2, Some(2))));
}

#[test]
fn memory_is_bounded_and_gaps_interrupt_lines() {
    let (begun, mut history) = (Instant::now(), History::default());
    for second in (0..1200).step_by(2).chain([1260, 1262]) {
        let state = if second % 4 == 0 { Leader } else { Gone };
        history.record(&[node(1, state, None)], begun + Duration::from_secs(second), second);
    }
    assert!(history.samples.len() < 302 && history.events.len() == EVENTS);
    let line = history.line(|_| Some(1.0));
    assert!(line.iter().all(|(age, _)| (0.0..=600.0).contains(age)));
    assert_eq!(line.iter().filter(|(_, value)| value.is_none()).count(), 1);
}
