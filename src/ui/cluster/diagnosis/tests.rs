//! Tests the one-line summary of a cluster's health (the diagnosis), for healthy and faulty clusters, in English and Vietnamese.

use std::collections::BTreeSet;

use dancu_proto::cluster::{BackupStatus, CertificateStatus, Member};

use super::*;
use crate::language::{Language, within};

/// Creates nodes n1, n2 and so on with these states, voters first.
fn nodes(voters: &[NodeState], learners: &[NodeState]) -> Vec<NodeStatus> {
    let all = voters.iter().map(|state| (state, true)).chain(learners.iter().map(|state| (state, false)));
    let node = |(node_id, (state, voter)): (u64, (&NodeState, bool))| NodeStatus {
        member: Some(Member { node_id, name: format!("n{node_id}"), ..Member::default() }),
        state: (*state).into(),
        voter,
        ..NodeStatus::default()
    };
    (1..).zip(all).map(node).collect()
}

/// Three voters whose client listeners have certificates that are far from expiry.
fn secured_nodes() -> Vec<NodeStatus> {
    let ends_ms = now_ms() + 300 * 86_400_000;
    let certificate =
        CertificateStatus { ends_ms, authority_ends_ms: ends_ms, ..CertificateStatus::default() };
    let secured = |node| NodeStatus { certificates: vec![certificate.clone()], ..node };
    nodes(&[Leader, Follower, Follower], &[]).into_iter().map(secured).collect()
}

use NodeState::{Candidate, Follower, Leader, Learner, OutOfService, Unspecified as Gone, Waiting};

#[test]
fn line_names_the_problem_and_the_remedy() {
    let cases: [(&[NodeState], &[NodeState], Finding, &str); 10] = [
        (&[Leader, Follower, Follower], &[Learner], Finding::Well, "all well: 4 nodes"),
        (&[Waiting], &[], Finding::Waiting, "no cluster yet: n1 waits"),
        (&[Leader, Follower, Gone], &[Learner], Finding::Trouble, "n3 does not respond"),
        (&[Leader, Follower, Gone], &[], Finding::Trouble, "one more voter lost stops all writes"),
        (
            &[Leader, Follower, Follower, Follower, Waiting],
            &[],
            Finding::Trouble,
            "they survive the loss of 1 more",
        ),
        (
            &[Leader, Follower, Follower],
            &[Gone, Gone],
            Finding::Trouble,
            "n4 does not respond: start it again, or repair the network (and 1 more",
        ),
        (&[Leader, Follower, OutOfService], &[Gone], Finding::Trouble, "n3 is out of service"),
        (
            &[Follower, Gone, Gone],
            &[Learner],
            Finding::NoWrites,
            "NO WRITES: 1 of 3 voters can be reached, 2 are needed. Start n2 and n3",
        ),
        (&[Leader, Gone, OutOfService], &[], Finding::NoWrites, "NO WRITES: 1 of 3"),
        (&[Candidate, Follower, Gone], &[], Finding::NoWrites, "NO WRITES: there is no leader"),
    ];
    for (voters, learners, finding, part) in cases {
        let nodes = nodes(voters, learners);
        let diagnosis = Diagnosis::of(&nodes);
        assert_eq!(diagnosis.finding, finding, "{diagnosis:?}");
        assert!(diagnosis.text.contains(part), "{part:?} is not in {:?}", diagnosis.text);
        assert!(!diagnosis.text.contains('\n'));
        let is_electing = finding == Finding::NoWrites && part.ends_with("no leader");
        assert_eq!(super::is_electing(&nodes), is_electing, "{voters:?}");
    }
}

#[test]
fn each_line_has_a_translation() {
    let mut refused = nodes(&[Leader, Follower, Follower], &[]);
    refused[0].awaits_confirmation = true;
    let mut removed = nodes(&[Leader], &[]);
    removed[0].removed = true;
    let mut full = nodes(&[Leader, Follower, Follower], &[]);
    (full[1].disk_size_bytes, full[1].disk_free_bytes) = (100, 9);
    let mut stopped = nodes(&[Leader], &[Gone]);
    stopped[0].backup_node_ids = vec![2];
    let clusters = [
        stopped,
        Vec::new(),
        refused,
        removed,
        full,
        nodes(&[Waiting], &[]),
        nodes(&[Leader], &[]),
        nodes(&[Leader, Follower, Gone], &[Gone]),
        nodes(&[Leader, Follower, Follower, Follower, Waiting], &[]),
        nodes(&[Leader, Follower, OutOfService], &[]),
        nodes(&[Follower, Gone, Gone], &[]),
        nodes(&[Candidate, Follower], &[]),
    ];
    for cluster in clusters {
        let [english, vietnamese] =
            [Language::En, Language::Vi].map(|language| within(language, || Diagnosis::of(&cluster)));
        assert_eq!(english.finding, vietnamese.finding);
        let words = |text: &str| text.split(' ').map(str::to_owned).collect::<BTreeSet<_>>();
        let common = &words(&english.text) & &words(&vietnamese.text);
        for word in [
            "the",
            "answer:",
            "answers",
            "again",
            "all",
            "is",
            "more,",
            "continue;",
            "and",
            "BACKUP:",
            "BACKUP",
            "writes",
        ] {
            assert!(!common.contains(word), "{word:?} in {}", vietnamese.text);
        }
    }
}

#[test]
fn leader_unreachable_from_the_contacted_node_counts() {
    let mut cluster = nodes(&[Follower, Gone, Follower], &[]);
    assert_eq!(Diagnosis::of(&cluster).finding, Finding::NoWrites);
    cluster.iter_mut().for_each(|node| node.leader_id = 2);
    let diagnosis = Diagnosis::of(&cluster);
    assert_eq!(diagnosis.finding, Finding::Trouble);
    assert!(diagnosis.text.starts_with("n2 does not respond"), "{}", diagnosis.text);
}

#[test]
fn low_disk_space_follows_the_setting_of_the_node() {
    let finding = |free, low_disk_percent| {
        let node = nodes(&[Leader], &[]).remove(0);
        let node = NodeStatus { disk_size_bytes: 1000, disk_free_bytes: free, low_disk_percent, ..node };
        Diagnosis::of_node(&node).finding
    };
    assert_eq!([finding(99, 0), finding(100, 0)], [Finding::Trouble, Finding::Well]);
    assert_eq!([finding(249, 25), finding(250, 25)], [Finding::Trouble, Finding::Well]);
    assert_eq!(finding(10, 1), Finding::Well);
}

#[test]
fn responding_node_may_have_a_problem() {
    let mut cluster = nodes(&[Leader, Follower, Follower], &[]);
    (cluster[1].disk_size_bytes, cluster[1].disk_free_bytes) = (1000, 100);
    assert_eq!(Diagnosis::of(&cluster).finding, Finding::Well);
    cluster[1].disk_free_bytes = 99;
    assert!(Diagnosis::of(&cluster).text.starts_with("n2 has 9 % of its disk left"));
    "its audit log is closed".clone_into(&mut cluster[2].not_ready);
    let diagnosis = Diagnosis::of(&cluster);
    assert!(diagnosis.text.contains("and 1 more, see below"), "{}", diagnosis.text);
    assert_eq!(Diagnosis::of_node(&cluster[0]).finding, Finding::Well);
    assert_eq!(Diagnosis::of_node(&cluster[2]).finding, Finding::Trouble);
    cluster[0].removed = true;
    assert!(Diagnosis::of(&cluster).text.contains("n1 was removed from the cluster"));
}

#[test]
fn unready_leader_is_not_reported_as_writable() {
    let mut cluster = nodes(&[Leader, Follower, Gone], &[]);
    assert!(Diagnosis::of(&cluster).text.contains("Writes continue"));
    "its state differs from that of n2".clone_into(&mut cluster[0].not_ready);
    let text = Diagnosis::of(&cluster).text;
    assert!(text.contains("n1 is not ready") && !text.contains("Writes"), "{text}");
}

#[test]
fn suspicious_removal_is_questioned() {
    let against = |voters: &[NodeState], id| against_removal(&nodes(voters, &[Learner]), id);
    assert_eq!(against(&[Leader, Follower, Follower], 2), None);
    assert_eq!(against(&[Leader, Follower, Gone], 3), None, "the dead one");
    assert_eq!(against(&[Leader, Follower, Gone], 4), None, "a learner");
    assert_eq!(against(&[Leader, Follower, Gone], 9), None, "no member");
    let stops = against(&[Leader, Follower, Gone], 2).unwrap();
    assert!(stops.contains("1 of them can be reached, and 2 are needed"), "{stops}");
    let healthy = against(&[Leader, Follower, Follower, Follower, Gone], 2).unwrap();
    assert!(healthy.contains("n2 votes and works, and n5 cannot be reached"), "{healthy}");
}

#[test]
fn stalled_cluster_is_never_well() {
    use StallCause::{AuditDisk, Commit, Inbound, LogDisk, StateDisk};
    let cases = [
        ([Some(LogDisk), None, None], Finding::NoWrites, "the leader commits nothing"),
        ([Some(Commit), None, None], Finding::NoWrites, "the leader commits nothing"),
        (
            [Some(Commit), Some(LogDisk), Some(StateDisk)],
            Finding::NoWrites,
            "the disk of n2 and n3 is stalled",
        ),
        (
            [None, Some(LogDisk), None],
            Finding::Trouble,
            "n2 has a stalled disk: see below. Writes continue; one more",
        ),
        ([None, None, Some(AuditDisk)], Finding::Trouble, "n3 has a stalled disk"),
        ([Some(Inbound), None, None], Finding::Trouble, "n1 makes no progress"),
        ([None, Some(StallCause::Leader), None], Finding::Trouble, "n2 makes no progress"),
    ];
    for (causes, finding, text) in cases {
        let mut nodes = nodes(&[Leader, Follower, Follower], &[]);
        for (node, cause) in nodes.iter_mut().zip(causes) {
            node.stall =
                cause.map(|cause| dancu_proto::cluster::Stall { cause: cause.into(), ..Default::default() });
        }
        let diagnosis = Diagnosis::of(&nodes);
        assert!(diagnosis.finding == finding && diagnosis.text.contains(text), "{causes:?}: {diagnosis:?}");
    }
}

#[test]
fn unreachable_leader_leads_while_a_follower_reaches_it() {
    let mut nodes = nodes(&[Follower, Follower, Gone], &[]);
    nodes[..2].iter_mut().for_each(|node| node.leader_id = 3);
    for (position, finding) in [(0, Finding::Trouble), (1, Finding::NoWrites)] {
        nodes[position].stall =
            Some(dancu_proto::cluster::Stall { cause: StallCause::Leader.into(), ..Default::default() });
        assert_eq!(Diagnosis::of(&nodes).finding, finding);
    }
}

fn backup(problem: &str) -> BackupStatus {
    BackupStatus { problem: problem.to_owned(), ..BackupStatus::default() }
}

#[test]
fn backup_whose_node_is_down_is_in_the_line_whatever_else_is_wrong() {
    let cases: [(&[NodeState], Finding); 3] = [
        (&[Leader, Follower, Follower], Finding::Trouble),
        (&[Leader, Follower, Gone], Finding::Trouble),
        (&[Follower, Follower, Gone, Gone], Finding::NoWrites),
    ];
    for (voters, finding) in cases {
        for down in [Gone, Waiting, OutOfService] {
            let mut cluster = nodes(voters, &[Gone, down]);
            let writer = cluster.len() as u64;
            // The contacted node need not be the one that remembers.
            cluster[1].backup_node_ids = vec![writer];
            let diagnosis = Diagnosis::of(&cluster);
            assert_eq!((diagnosis.finding, BackupHealth::of(&cluster)), (finding, BackupHealth::Stopped));
            assert!(diagnosis.text.ends_with(&format!(". BACKUP STOPPED on n{writer}")), "{diagnosis:?}");
        }
    }
}

#[test]
fn another_problem_does_not_hide_a_failing_backup() {
    let mut cluster = nodes(&[Leader, Follower, Gone], &[Learner]);
    cluster[3].backup = Some(backup("the disk is full"));
    for not_ready in ["", "no leader"] {
        not_ready.clone_into(&mut cluster[3].not_ready);
        let text = Diagnosis::of(&cluster).text;
        assert!(
            text.starts_with("n3 does not respond") && text.contains(". n4 cannot keep the backup"),
            "{text}"
        );
    }
}

#[test]
fn cluster_without_a_backup_is_told_so() {
    let judged = |cluster: &[NodeStatus]| {
        let Diagnosis { finding, text } = Diagnosis::of(cluster);
        (finding, BackupHealth::of(cluster).word(), text)
    };
    let mut cluster = nodes(&[Leader, Follower, Follower], &[Learner]);
    // The node has just restarted without its backup, and the voter has not heard of that yet.
    cluster[0].backup_node_ids = vec![4];
    let expected = "all well: 4 nodes, but NO BACKUP: set [backup] on one node".to_owned();
    assert_eq!(judged(&cluster), (Finding::Well, "absent", expected));
    assert_eq!(Diagnosis::of_problems(&cluster, 0).text, "all well: 4 nodes");
    cluster[3].backup = Some(backup(""));
    assert_eq!(judged(&cluster), (Finding::Well, "current", "all well: 4 nodes".to_owned()));

    let mut cluster = nodes(&[Leader, Follower, Follower], &[]);
    "no leader".clone_into(&mut cluster[2].not_ready);
    let expected = "n3 is not ready: see below. NO BACKUP: set [backup] on one node".to_owned();
    assert_eq!(judged(&cluster), (Finding::Trouble, "absent", expected));
    assert_eq!(Diagnosis::of_problems(&cluster, 0).text, "n3 is not ready: see below");
    let (_, word, text) = judged(&nodes(&[Leader], &[Gone]));
    assert!(word == "unknown" && text.ends_with(". No running node writes a backup"), "{text}");
    assert!(!judged(&nodes(&[Waiting], &[])).2.contains("backup"));
}

#[test]
fn certificate_that_is_about_to_expire_is_not_well() {
    const DAY: u64 = 86_400_000;
    let now = now_ms();
    for (ends_ms, authority_ends_ms, finding) in [
        (now + 20 * DAY, now + 1000 * DAY, Finding::Well),
        (now + DAY, now + 1000 * DAY, Finding::Trouble),
        (now + 300 * DAY, now + DAY, Finding::Trouble),
        (now + 300 * DAY, now - DAY, Finding::Trouble),
    ] {
        let mut cluster = nodes(&[Leader, Follower, Follower], &[]);
        let listener = "peers".to_owned();
        cluster[2].certificates =
            vec![CertificateStatus { listener, ends_ms, authority_ends_ms, ..CertificateStatus::default() }];
        for diagnosis in [Diagnosis::at(&cluster, now), Diagnosis::of_node(&cluster[2])] {
            assert_eq!(diagnosis.finding, finding, "{diagnosis:?}");
            assert_eq!(diagnosis.text.starts_with("n3: "), finding == Finding::Trouble, "{diagnosis:?}");
        }
    }
}

#[test]
fn rejected_files_and_unusable_certificates_are_not_well() {
    let ends_ms = now_ms() + 300 * 86_400_000;
    let good = CertificateStatus { ends_ms, authority_ends_ms: ends_ms, ..CertificateStatus::default() };
    for bad in [
        CertificateStatus { rejected_files: "the reason".to_owned(), ..good.clone() },
        CertificateStatus { problem: "the reason".to_owned(), ..good.clone() },
    ] {
        let mut cluster = secured_nodes();
        cluster[2].certificates = vec![good.clone(), bad];
        for Diagnosis { finding, text } in [Diagnosis::of(&cluster), Diagnosis::of_node(&cluster[2])] {
            assert_eq!(finding, Finding::Trouble, "{text}");
            assert!(text.starts_with("n3: ") && text.contains("the reason"), "{text}");
        }
    }
}

#[test]
fn unusable_master_key_file_is_not_well() {
    let mut nodes = nodes(&[Leader, Follower, Follower], &[]);
    let problem = "the master key file is missing".to_owned();
    nodes[1].encryption = Some(dancu_proto::cluster::EncryptionStatus { problem, ..Default::default() });
    for diagnosis in [Diagnosis::of(&nodes), Diagnosis::of_node(&nodes[1])] {
        assert_eq!(diagnosis.finding, Finding::Trouble);
        assert!(diagnosis.text.contains("n2: the master key file"), "{diagnosis:?}");
    }
}

#[test]
fn revocation_lists_are_compared_between_nodes() {
    use dancu_proto::cluster::{CertificateExpiry, CertificatePart};

    let far = now_ms() + 300 * 86_400_000;
    let listener = |lists: &[(&str, u64)]| {
        let expiry = |part: CertificatePart, name: &str, ends_ms| CertificateExpiry {
            part: part.into(),
            name: name.to_owned(),
            ends_ms,
        };
        let mut expiries = vec![expiry(CertificatePart::Certificate, "", far)];
        expiries.extend(lists.iter().map(|&(ca, ends)| expiry(CertificatePart::RevocationList, ca, ends)));
        CertificateStatus { ends_ms: far, authority_ends_ms: far, expiries, ..CertificateStatus::default() }
    };
    let current = listener(&[("CN=A", far)]);
    let released = CertificateStatus { expiries: Vec::new(), ..current.clone() };
    let for_peers = CertificateStatus { listener: "peers".to_owned(), ..listener(&[]) };
    for (third, finding, words) in [
        (current.clone(), Finding::Well, None),
        (released, Finding::Well, None),
        (for_peers, Finding::Well, None),
        (listener(&[]), Finding::Trouble, Some("n3 has no revocation list in client_tls, but n1 has")),
        (listener(&[("CN=A", far - 1000)]), Finding::Well, Some("n3 lacks a revocation list that n1 has")),
        (
            listener(&[("CN=A", far), ("CN=B", far)]),
            Finding::Well,
            Some("n1 lacks a revocation list that n3"),
        ),
    ] {
        let mut cluster = nodes(&[Leader, Follower, Follower], &[]);
        cluster[0].certificates = vec![current.clone()];
        cluster[1].certificates = vec![current.clone()];
        let clients = (third.listener == "peers").then(|| current.clone());
        cluster[2].certificates = clients.into_iter().chain([third]).collect();
        let Diagnosis { finding: found, text } = Diagnosis::of(&cluster);
        assert_eq!(found, finding, "{text}");
        assert!(words.map_or(!text.contains("revocation"), |words| text.contains(words)), "{text}");
    }
}

#[test]
fn retention_is_compared_between_voters() {
    use dancu_proto::cluster::Retention;

    let usual = Retention { audit_days: 3650, ..Retention::default() };
    for (third, voter, words) in [
        (Some(usual), true, None),
        (None, true, None),
        (Some(Retention::default()), false, None),
        (
            Some(Retention { history_ms: 60_000, ..usual }),
            true,
            Some("retention_ms` is 0 on n1, but 60000 on n3"),
        ),
        (
            Some(Retention { audit_days: 1, ..usual }),
            true,
            Some("retention_days` is 3650 on n1, but 1 on n3"),
        ),
    ] {
        let mut cluster = nodes(&[Leader, Follower, Follower], &[]);
        cluster[0].retention = Some(usual);
        (cluster[2].retention, cluster[2].voter) = (third, voter);
        let Diagnosis { finding, text } = Diagnosis::of(&cluster);
        assert_eq!(finding == Finding::Trouble, words.is_some(), "{text}");
        assert!(text.contains(words.unwrap_or("all well")), "{text}");
    }
}

#[test]
fn member_without_tls_among_members_with_it_is_not_well() {
    let far = now_ms() + 300 * 86_400_000;
    let listeners = ["clients", "peers"].map(|listener| CertificateStatus {
        listener: listener.to_owned(),
        ends_ms: far,
        authority_ends_ms: far,
        ..CertificateStatus::default()
    });
    let mut cluster = nodes(&[Leader], &[Learner]);
    cluster[0].certificates = listeners.to_vec();
    for (kept, is_reported) in [(0..2, false), (1..2, true), (0..0, true)] {
        cluster[1].certificates = listeners[kept].to_vec();
        let Diagnosis { finding, text } = Diagnosis::of(&cluster);
        assert_eq!(finding == Finding::Trouble, is_reported, "{text}");
        assert_eq!(text.contains("n2 serves clients without TLS, but n1"), is_reported, "{text}");
    }
    cluster[1].state = Gone.into();
    assert!(!Diagnosis::of(&cluster).text.contains("TLS"));
}

#[test]
fn central_nodes_that_do_not_vote_are_named() {
    let mut cluster = nodes(&[Leader], &[Learner, Learner, Learner]);
    let roles = [NodeRole::Central, NodeRole::Central, NodeRole::Provincial, NodeRole::Central];
    for (node, role) in cluster.iter_mut().zip(roles) {
        node.member.as_mut().unwrap().set_role(role);
    }
    let Diagnosis { finding, text } = Diagnosis::of(&cluster);
    assert!(finding == Finding::Well && text.contains("do not vote: n2 and n4."), "{text}");
    assert_eq!(Diagnosis::of_problems(&cluster, now_ms()).text, "all well: 4 nodes");
}

#[test]
fn recent_refusal_of_a_member_needs_attention() {
    for (node, enforced, minutes, expected) in [
        ("n2", true, 14, Finding::Trouble),
        ("n2", true, 15, Finding::Well),
        ("n2", false, 0, Finding::Well),
        ("removed", true, 0, Finding::Well),
    ] {
        let mut nodes = nodes(&[Leader], &[Learner]);
        nodes[0].refusals =
            vec![dancu_proto::cluster::PeerRefusal { node: node.to_owned(), enforced, ..Default::default() }];
        assert_eq!(Diagnosis::at(&nodes, minutes * 60_000).finding, expected, "{node} {enforced} {minutes}");
    }
}
