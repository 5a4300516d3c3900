//! The nodes page, with one row per node (state, lag, latency, disk, certificates and version), and a detail page with everything
//! that a node reports about itself.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Path, State};
use axum::response::Response;
use axum::routing::get;
use dancu_proto::cluster::{CertificateStatus, Member, NodeRole, NodeState, NodeStatus, RoundTrip};
use dancu_runtime::machine::now_ms;
use dancu_ui::cluster::{Upgrade, advice, id, is_disk_low, lag, name, state_word, trouble, under_way};
use dancu_ui::json;
use dancu_ui::language::{Text, localize, spaced_word, tr, word};
use dancu_ui::output::{binary, grouped};
use dancu_ui::time::{ago, local, local_date};
use maud::{Markup, html};

use super::findings::findings;
use super::overview::{chart, errors, stale_warning};
use super::{headings, listed};
use crate::chart::number;
use crate::frame::{Content, Reader, Tab};
use crate::watch::ClusterView;
use crate::{Console, Role, m, pages};

/// This page's menu entry.
pub const TAB: Tab = Tab { path: "/nodes", name: m::TAB_NODES, reader: Role::Operator };

/// More nodes than this are split into two tables side by side, so that they all fit on one screen.
const ONE_TABLE: usize = 12;

pub fn routes() -> Router<Arc<Console>> {
    Router::new().route(TAB.path, get(show)).route("/nodes/{id}", get(show_one))
}

async fn show(State(console): State<Arc<Console>>, reader: Reader) -> Response {
    let view = console.watch.view();
    console.page(&reader, Some(TAB), || Content {
        title: tr(TAB.name).to_owned(),
        refresh_secs: 5,
        body: body(&view, now_ms()),
    })
}

fn body(view: &ClusterView, now_ms: u64) -> Markup {
    let mut nodes: Vec<&NodeStatus> = view.nodes.iter().collect();
    nodes.sort_by_cached_key(|node| order(node));
    let columns = if nodes.len() > ONE_TABLE { 2 } else { 1 };
    let rows = nodes.len().div_ceil(columns).max(1);
    let version = common_version(&nodes);
    html! {
        (stale_warning(view, now_ms))
        div.cards.wide { @for part in nodes.chunks(rows) { (table(view, part, version.is_none())) } }
        p.quiet.small {
            (tr(m::NODES_LEGEND))
            " " (level(&view.nodes)) " "
            @if let Some(version) = version { (localize(m::NodesCommonVersion { version })) }
        }
    }
}

/// The sort key: central nodes first, then names in natural order (province-9 before province-10).
fn order(node: &NodeStatus) -> (bool, String, u64, String) {
    let member = node.member.clone().unwrap_or_default();
    let start = member.name.find(|letter: char| letter.is_ascii_digit()).unwrap_or(member.name.len());
    let (word, rest) = member.name.split_at(start);
    let digits: String = rest.chars().take_while(char::is_ascii_digit).collect();
    (member.role() != NodeRole::Central, word.to_owned(), digits.parse().unwrap_or(0), member.name.clone())
}

/// The version that all reporting nodes run; `None` if their versions differ.
fn common_version<'a>(nodes: &[&'a NodeStatus]) -> Option<&'a str> {
    let mut versions = nodes.iter().map(|node| node.version.as_str()).filter(|version| !version.is_empty());
    let first = versions.next()?;
    versions.all(|version| version == first).then_some(first)
}

fn table(view: &ClusterView, nodes: &[&NodeStatus], with_versions: bool) -> Markup {
    let last: &[Text] = if with_versions {
        &[m::NODES_CERTIFICATE_EXPIRY, m::NODES_VERSION]
    } else {
        &[m::NODES_CERTIFICATE_EXPIRY]
    };
    let titles = html! {
        (headings("", &[m::NODES_NODE, m::NODES_STATE])) (headings("roomy", &[m::NODES_VOTER])) (headings("number", &[m::NODES_LAG]))
        (headings("number roomy", &[m::NODES_DISTANCE])) (headings("", &[m::NODES_DISK_USED])) (headings("roomy", last))
    };
    let rows = html! { @for node in nodes { (row(view, node, with_versions)) } };
    html! { div.card { (pages::table(tr(m::TAB_NODES), "dense", titles, rows)) } }
}

fn row(view: &ClusterView, node: &NodeStatus, with_version: bool) -> Markup {
    let distance = view.distances.get(&id(node));
    let ends = node.certificates.iter().map(|one| one.ends_ms.min(one.authority_ends_ms)).min();
    html! {
        tr {
            th scope="row" { a href={ "/nodes/" (id(node)) } { (name(node)) } }
            td { (state(node)) }
            td.roomy { @if node.voter { (tr(m::VALUE_YES)) } }
            td.number { (lag(node, &view.nodes).map_or_else(|| "–".to_owned(), grouped)) }
            td.number.roomy {
                (distance.map_or_else(|| "–".to_owned(), |took| localize(m::NodesMilliseconds { count: number(took.as_secs_f64() * 1000.0) })))
            }
            td { (disk(node)) }
            td.roomy { (ends.map_or_else(|| "–".to_owned(), local_date)) }
            @if with_version { td.roomy { (node.version) } }
        }
    }
}

/// The node's state as a word, highlighted if the node needs attention.
fn state(node: &NodeStatus) -> Markup {
    let is_ready = node.not_ready.is_empty() || node.state() == NodeState::Unspecified;
    let word = if is_ready { spaced_word(&state_word(node.state())) } else { localize(m::NODES_NOT_READY) };
    html! {
        @if trouble(node).is_some() { span.badge.bad { (word) } } @else { (word) }
    }
}

/// A small bar that shows disk usage.
fn disk(node: &NodeStatus) -> Markup {
    let used = node.disk_size_bytes.saturating_sub(node.disk_free_bytes);
    let Some(percent) = (used * 100).checked_div(node.disk_size_bytes) else { return html! { "–" } };
    let class = if is_disk_low(node) { "used bad" } else { "used" };
    html! {
        span.share {
            svg viewBox="0 0 50 8" width="50" height="8" aria-hidden="true" {
                rect width="50" height="8" rx="2" {}
                rect class=(class) width=(percent / 2) height="8" rx="2" {}
            }
            (percent) " %"
        }
    }
}

/// The cluster version, and whether an upgrade is in progress.
fn level(nodes: &[NodeStatus]) -> Markup {
    html! {
        @match Upgrade::of(nodes) {
            Some(upgrade) if upgrade.is_finished() => (localize(m::NodesNoUpgrade { level: upgrade.level })),
            Some(upgrade) => a href="/" { (localize(m::NodesUpgrading { level: upgrade.level, highest: upgrade.highest })) },
            None => {},
        }
    }
}

/// Serves the detail page of a node.
async fn show_one(
    State(console): State<Arc<Console>>,
    Path(node_id): Path<String>,
    reader: Reader,
) -> Response {
    let view = console.watch.view();
    let Some(node) = view.nodes.iter().find(|node| id(node).to_string() == node_id) else {
        return console.not_found(&reader);
    };
    console.page(&reader, Some(TAB), || Content {
        title: name(node),
        refresh_secs: 5,
        body: one(&view, node, now_ms()),
    })
}

/// Names and values.
type Rows = Vec<(Text, String)>;

fn one(view: &ClusterView, node: &NodeStatus, now_ms: u64) -> Markup {
    let mut own = if view.problem.is_some() { Vec::new() } else { advice(&view.nodes, now_ms) };
    own.retain(|advice| advice.nodes.contains(&name(node)));
    let member = node.member.clone().unwrap_or_default();
    html! {
        (stale_warning(view, now_ms))
        (findings(&own))
        @for what in under_way(node) { p.finding { (what) } }
        (charts(view, id(node)))
        div.cards.wide {
            section.card { h2 { (tr(m::NODES_STATE)) ": " (state(node)) } (list(state_rows(view, node))) }
            section.card { h2 { (tr(m::NODE_MACHINE)) } (list(machine_rows(&member, node))) }
            @if let Some(calls) = &node.calls {
                section.card {
                    h2 { (localize(m::NodeCallsSince { time: local(calls.since_ms) })) }
                    (list(vec![
                        (m::CALLS_VERIFICATIONS, grouped(calls.verifications)),
                        (m::CALLS_OTHER_READS, grouped(calls.reads)),
                        (m::CALLS_WRITES, grouped(calls.writes)),
                        (m::CALLS_REFUSED, grouped(calls.refused)),
                        (m::CALLS_FAILED, grouped(calls.failed)),
                        (m::CALLS_CONNECTIONS, grouped(calls.connections)),
                    ]))
                }
            }
            (distances(view, node))
            (certificates(node))
            @if let Some(backup) = &node.backup {
                section.card {
                    h2 { (tr(m::OVERVIEW_BACKUP)) }
                    (list(vec![
                        (m::BACKUPS_LOCATION, backup.location.clone()),
                        (m::BACKUPS_NEWEST, ago(backup.newest_ms, now_ms)),
                        (m::BACKUPS_GAPS, grouped(backup.gaps)),
                    ]))
                    @if !backup.problem.is_empty() { p.finding.warning { (backup.problem) } }
                }
            }
            (commands(&member, node))
        }
    }
}

fn list(rows: Rows) -> Markup {
    html! { dl.rows { @for (name, value) in rows { dt { (tr(name)) } dd { (value) } } } }
}

fn charts(view: &ClusterView, node_id: u64) -> Markup {
    let (history, node) = (&view.history, Some(node_id));
    html! {
        div.cards {
            (chart(
                history,
                tr(m::METRIC_READS),
                &[
                    (tr(m::CALLS_VERIFICATIONS), &|sample| sample.rate(node, |calls| calls.verifications)),
                    (tr(m::CALLS_OTHER_READS), &|sample| sample.rate(node, |calls| calls.reads)),
                ],
            ))
            (chart(history, tr(m::METRIC_WRITES), &[("", &|sample| sample.rate(node, |calls| calls.writes))]))
            (errors(history, node))
            (chart(history, tr(m::METRIC_LAG), &[("", &|sample| Some(sample.lag(node)? as f64))]))
        }
    }
}

fn state_rows(view: &ClusterView, node: &NodeStatus) -> Rows {
    let leader = view.nodes.iter().find(|other| node.leader_id != 0 && id(other) == node.leader_id);
    let confirmed = match node.staleness_bound_ms {
        u32::MAX => localize(m::NODE_CONFIRMED_NEVER),
        ms => localize(m::NodeConfirmedAgo { milliseconds: grouped(ms.into()) }),
    };
    let mut rows = vec![(m::NODES_VOTER, tr(if node.voter { m::VALUE_YES } else { m::VALUE_NO }).to_owned())];
    if node.state() == NodeState::Unspecified {
        return rows;
    }
    rows.extend([
        (m::NODE_LEADER, leader.map_or_else(|| localize(m::VALUE_NONE), name)),
        (m::NODE_CONFIRMED, confirmed),
        (m::METRIC_LAG, lag(node, &view.nodes).map_or_else(|| "–".to_owned(), grouped)),
        (
            m::NODE_APPLIED,
            localize(m::NodeAppliedPosition {
                applied: node.applied_index,
                last: node.last_log_index,
                term: node.term,
            }),
        ),
        (m::NODE_REVISION, grouped(node.revision)),
        (m::OVERVIEW_PEOPLE, if node.persons == 0 { "–".to_owned() } else { grouped(node.persons) }),
        (m::NODE_SNAPSHOT, localize(m::NodeEntry { index: node.snapshot_index })),
        (m::NODE_LOG_START, localize(m::NodeEntry { index: node.purged_index })),
        (m::NODE_CHAIN_HASH, node.chain_hash.clone()),
    ]);
    if let Some(levels) = &node.levels {
        let (level, lowest, highest) = (levels.level, levels.lowest, levels.highest);
        let text = if levels.held {
            localize(m::NodeLevelRangeHeld { level, lowest, highest })
        } else {
            localize(m::NodeLevelRange { level, lowest, highest })
        };
        rows.push((m::NODE_LEVEL, text));
    }
    rows
}

fn machine_rows(member: &Member, node: &NodeStatus) -> Rows {
    let mut rows = vec![
        (
            m::NODES_NODE,
            localize(m::NodeIdentity { id: member.node_id, role: word(json::word(member.role())) }),
        ),
        (m::NODE_CLIENT_ADDRESS, member.client_address.clone()),
        (m::NODE_PEER_ADDRESS, member.peer_address.clone()),
    ];
    let optional = |text: &str| Some(text.to_owned()).filter(|text| !text.is_empty());
    rows.extend(optional(&node.http_address).map(|address| (m::NODE_HTTP_ADDRESS, address)));
    rows.extend(optional(&node.version).map(|version| (m::NODES_VERSION, version)));
    if node.disk_size_bytes != 0 {
        let (free, size) = (binary(node.disk_free_bytes), binary(node.disk_size_bytes));
        rows.push((m::NODE_DATA_SIZE, binary(node.data_bytes)));
        rows.push((m::NODE_DISK_FREE, localize(m::ValuePartOfTotal { part: free, total: size })));
    }
    rows
}

fn distances(view: &ClusterView, node: &NodeStatus) -> Markup {
    let ms = |micros: f64| localize(m::NodesMilliseconds { count: number(micros / 1000.0) });
    let name_of = |node_id: u64| view.nodes.iter().find(|node| id(node) == node_id).map(name);
    let own = view.distances.get(&id(node));
    let own = own.map(|took| (localize(m::NODE_DISTANCE_TO_CONSOLE), ms(took.as_secs_f64() * 1e6)));
    let trip = |trip: &RoundTrip| {
        (name_of(trip.node_id).unwrap_or_else(|| trip.node_id.to_string()), ms(trip.micros.into()))
    };
    let rows: Vec<_> = own.into_iter().chain(node.round_trips.iter().map(trip)).collect();
    html! { @if !rows.is_empty() { section.card { h2 { (tr(m::NODE_DISTANCES)) } (listed(rows)) } } }
}

fn certificates(node: &NodeStatus) -> Markup {
    let row = |one: &CertificateStatus| {
        let listener = if one.listener == "peers" {
            tr(m::NODE_CERTIFICATE_FOR_PEERS)
        } else {
            tr(m::NODE_CERTIFICATE_FOR_CLIENTS)
        };
        let [date, authority_date] = [one.ends_ms, one.authority_ends_ms].map(local_date);
        (listener.to_owned(), localize(m::NodeCertificateExpiry { date, authority_date }))
    };
    let rows = node.certificates.iter().map(row);
    html! {
        @if !node.certificates.is_empty() { section.card { h2 { (tr(m::NODE_CERTIFICATES)) } (listed(rows)) } }
    }
}

fn commands(member: &Member, node: &NodeStatus) -> Markup {
    html! {
        section.card {
            h2 { (tr(m::NODE_COMMANDS)) }
            @if node.voter && node.state() != NodeState::Leader {
                p.small { (tr(m::NODE_TRANSFER_HINT)) }
                pre { "dancu cluster transfer " (member.node_id) }
            }
            p.small { (tr(m::NODE_RESTART_HINT)) }
            pre { "systemctl restart dancu@node" }
            p.small { (tr(m::NODE_LOG_HINT)) }
            pre { "journalctl -u dancu@node -n 50" }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use dancu_ui::language::{Language, within};

    use super::*;
    use crate::watch::samples::{NOW, country};

    #[test]
    fn country_fits_in_a_small_page() {
        let view = country();
        let begun = Instant::now();
        let page = body(&view, NOW).into_string();
        println!("a page with 37 nodes: {} bytes in {:?}", page.len(), begun.elapsed());
        assert_eq!(page.matches("href=\"/nodes/").count(), 37);
        assert!(page.len() < 200_000, "{} bytes", page.len());
        let place = |name: &str| page.find(name).unwrap();
        assert!(place("central-3") < place("province-04") && place("province-09") < place("province-10"));
    }

    #[test]
    fn each_state_has_a_word_in_both_languages() {
        let mut view = country();
        let states = [
            (NodeState::Unspecified, "unreachable", "không liên lạc được"),
            (NodeState::Waiting, "waiting", "đang chờ"),
            (NodeState::OutOfService, "out of service", "ngừng phục vụ"),
            (NodeState::Candidate, "candidate", "đang ứng cử"),
        ];
        for (state, english, vietnamese) in states {
            view.nodes[4].state = state.into();
            assert!(body(&view, NOW).into_string().contains(english));
            let page = within(Language::Vi, || body(&view, NOW).into_string());
            assert!(page.contains(vietnamese) && !page.contains(english), "{page}");
        }
    }

    #[test]
    fn nodes_are_in_their_natural_order() {
        let mut names = ["province-10", "province-9", "province-9b", "x"].map(|name| {
            let member = dancu_proto::cluster::Member { name: name.to_owned(), ..Default::default() };
            NodeStatus { member: Some(member), ..NodeStatus::default() }
        });
        names.sort_by_cached_key(order);
        assert_eq!(names.map(|node| name(&node)), ["province-9", "province-9b", "province-10", "x"]);
    }

    #[test]
    fn node_is_described_in_both_languages() {
        let view = country();
        let page =
            |place: usize, language| within(language, || one(&view, &view.nodes[place], NOW).into_string());
        let english = page(3, Language::En);
        for part in
            ["s3://backup/dancu", "8 seconds ago", "1,234,567", "central-2", "provincial", "dancu@node"]
        {
            assert!(english.contains(part), "{part} is missing in {english}");
        }
        let vietnamese = page(1, Language::Vi);
        for word in ["Votes", "since", "until", "Certificates", "Open", "entry", "Commands", "Lag"] {
            assert!(!vietnamese.contains(word), "{word} is not translated");
        }
        assert!(page(1, Language::En).contains("dancu cluster transfer 2"));
    }

    #[test]
    fn silent_node_has_its_remedy_and_no_false_figures() {
        let mut view = country();
        view.nodes[5] = NodeStatus {
            member: view.nodes[5].member.clone(),
            problem: "refused".to_owned(),
            ..NodeStatus::default()
        };
        let page = one(&view, &view.nodes[5], NOW).into_string();
        assert!(page.contains("no response") && page.contains("unreachable"), "{page}");
        assert!(!page.contains("Last applied entry") && !page.contains("Free on its disk"));
    }
}
