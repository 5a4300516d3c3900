//! Compares a sample output of the manual with the real one. A sample may omit lines, and `…` stands for the omitted part of a line.
//! Spacing does not count.

use std::sync::LazyLock;

use regex::{Captures, Regex};

/// What differs from run to run. Each word in a pattern's first group matches any word.
const VARYING: [&str; 14] = [
    // The days on which the samples were taken, the days that follow from them, and times.
    "((?:2026-12-3[01]|202[78]-[0-9]{2}-[0-9]{2})(?:[ T][0-9]{2}:[0-9:.]+Z?)?)",
    "--seen ([0-9]+)",
    // Hashes, keys and random IDs.
    "([0-9a-f-]{16,})",
    "signed with key ([^ ]+)",
    "token: person_([^ ]+)",
    "request (?:approve )?([0-9]{8}-[^ ]+)",
    "new personal ID: [0-9]{6}([0-9]+)",
    // Positions in an audit log, which also records the polling of a starting cluster.
    " (?:writes|[1-4])/([0-9]+) ",
    "(?:records 0 to|of them of|audit/1 has) ([0-9]+)",
    "^([0-9]+) signed checkpoints",
    // Measurements, and the state of Raft.
    " ([0-9.]+ (?:ms|s \\([0-9]+/s|min|B|MiB|GiB))",
    "((?:leader|follower|learner) [0-9]+ [0-9]+ [0-9]+)",
    " central-([1-3]) ·",
    "· (?:term|nhiệm kỳ) ([0-9]+)",
];

fn squeezed(line: &str) -> String {
    line.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn pattern(line: &str) -> Regex {
    static COMPILED: LazyLock<[Regex; VARYING.len()]> =
        LazyLock::new(|| VARYING.map(|it| Regex::new(it).unwrap()));
    let mask = |found: &Captures<'_>| {
        let (start, group, mut text) =
            (found.get(0).unwrap().start(), found.get(1).unwrap(), found[0].to_owned());
        text.replace_range(
            group.start() - start..group.end() - start,
            &vec!["§"; group.as_str().split(' ').count()].join(" "),
        );
        text
    };
    let masked = COMPILED.iter().fold(squeezed(line), |line, it| it.replace_all(&line, mask).into_owned());
    Regex::new(&format!("^{}$", regex::escape(&masked).replace('§', "[^ ]+").replace('…', ".*"))).unwrap()
}

/// The first line of a sample that the output does not have in that order.
pub fn first_missing<'s>(sample: &'s str, output: &str) -> Option<&'s str> {
    let mut lines = output.lines().map(squeezed);
    sample.lines().filter(|line| !line.trim().is_empty()).find(|line| {
        let pattern = pattern(line);
        !lines.any(|real| pattern.is_match(&real))
    })
}

#[test]
#[ignore = "slow"]
fn sample_may_differ_only_in_times_ids_and_omissions() {
    let output = "born  1990-05-17\nread at 2031-02-03 04:05:06 as 1/7 by 2 people\ndone";
    for sample in ["born 1990-05-17\ndone", "read at 2026-12-30 10:10:43 as 1/0 by 2 people", "… by 2 people"]
    {
        assert_eq!(first_missing(sample, output), None);
    }
    for sample in ["born 1990-05-18", "born", "done\nborn 1990-05-17", "… by 3 people", "done\ndone"] {
        assert!(first_missing(sample, output).is_some(), "{sample}");
    }
}
