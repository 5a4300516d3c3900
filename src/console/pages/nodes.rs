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
use dancu_ui::json::word;
use dancu_ui::language::{fill, tr};
use dancu_ui::output::{binary, grouped};
use dancu_ui::time::{ago, local, local_date};
use maud::{Markup, html};

use super::findings::findings;
use super::overview::{chart, errors, stale_warning};
use super::{headings, listed};
use crate::chart::number;
use crate::frame::{Content, Reader, Tab};
use crate::watch::ClusterView;
use crate::{Console, Role, pages};

/// This page's menu entry.
pub const TAB: Tab = Tab { path: "/nodes", name: "Nodes", reader: Role::Operator };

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
            (tr("Lag: entries of the log that the node has not applied yet. Distance: time for a question from this machine."))
            " " (level(&view.nodes)) " "
            @if let Some(version) = version { (fill("All nodes run version {}.", &[&version])) }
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
    let last: &[&str] = if with_versions { &["Certificate", "Version"] } else { &["Certificate"] };
    let titles = html! {
        (headings("", &["Node", "State"])) (headings("roomy", &["Votes"])) (headings("number", &["Lag"]))
        (headings("number roomy", &["Distance"])) (headings("", &["Disk used"])) (headings("roomy", last))
    };
    let rows = html! { @for node in nodes { (row(view, node, with_versions)) } };
    html! { div.card { (pages::table(tr("Nodes"), "dense", titles, rows)) } }
}

fn row(view: &ClusterView, node: &NodeStatus, with_version: bool) -> Markup {
    let distance = view.distances.get(&id(node));
    let ends = node.certificates.iter().map(|one| one.ends_ms.min(one.authority_ends_ms)).min();
    html! {
        tr {
            th scope="row" { a href={ "/nodes/" (id(node)) } { (name(node)) } }
            td { (state(node)) }
            td.roomy { @if node.voter { (tr("yes")) } }
            td.number { (lag(node, &view.nodes).map_or_else(|| "–".to_owned(), grouped)) }
            td.number.roomy {
                (distance.map_or_else(|| "–".to_owned(), |took| fill("{} ms", &[&number(took.as_secs_f64() * 1000.0)])))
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
    let word = if is_ready { state_word(node.state()) } else { "not ready".to_owned() };
    html! {
        @if trouble(node).is_some() { span.badge.bad { (tr(&word)) } } @else { (tr(&word)) }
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
            Some(upgrade) if upgrade.is_finished() => (fill("Level {}: no upgrade is under way.", &[&upgrade.level])),
            Some(upgrade) => a href="/" { (fill("Level {} of {}: an upgrade is under way.", &[&upgrade.level, &upgrade.highest])) },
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
type Rows = Vec<(&'static str, String)>;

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
            section.card { h2 { (tr("State")) ": " (state(node)) } (list(state_rows(view, node))) }
            section.card { h2 { (tr("Machine")) } (list(machine_rows(&member, node))) }
            @if let Some(calls) = &node.calls {
                section.card {
                    h2 { (fill("Calls since {}", &[&local(calls.since_ms)])) }
                    (list(vec![
                        ("Verifications", grouped(calls.verifications)),
                        ("Other reads", grouped(calls.reads)),
                        ("Writes", grouped(calls.writes)),
                        ("without permission", grouped(calls.refused)),
                        ("failed", grouped(calls.failed)),
                        ("Open connections", grouped(calls.connections)),
                    ]))
                }
            }
            (distances(view, node))
            (certificates(node))
            @if let Some(backup) = &node.backup {
                section.card {
                    h2 { (tr("Backup")) }
                    (list(vec![
                        ("Location", backup.location.clone()),
                        ("Newest instant", ago(backup.newest_ms, now_ms)),
                        ("Gaps since the start", grouped(backup.gaps)),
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
                tr("Verifications and other reads per second"),
                &[
                    (tr("Verifications"), &|sample| sample.rate(node, |calls| calls.verifications)),
                    (tr("Other reads"), &|sample| sample.rate(node, |calls| calls.reads)),
                ],
            ))
            (chart(history, tr("Writes per second"), &[("", &|sample| sample.rate(node, |calls| calls.writes))]))
            (errors(history, node))
            (chart(history, tr("Lag, in entries"), &[("", &|sample| Some(sample.lag(node)? as f64))]))
        }
    }
}

fn state_rows(view: &ClusterView, node: &NodeStatus) -> Rows {
    let leader = view.nodes.iter().find(|other| node.leader_id != 0 && id(other) == node.leader_id);
    let confirmed = match node.staleness_bound_ms {
        u32::MAX => tr("never").to_owned(),
        ms => fill("{} ms ago", &[&grouped(ms.into())]),
    };
    let mut rows = vec![("Votes", tr(if node.voter { "yes" } else { "no" }).to_owned())];
    if node.state() == NodeState::Unspecified {
        return rows;
    }
    rows.extend([
        ("Leader that it follows", leader.map_or_else(|| tr("none").to_owned(), name)),
        ("Confirmed by the leader", confirmed),
        ("Lag, in entries", lag(node, &view.nodes).map_or_else(|| "–".to_owned(), grouped)),
        (
            "Last applied entry",
            fill("{} of {}, in term {}", &[&node.applied_index, &node.last_log_index, &node.term]),
        ),
        ("Revision of the register", grouped(node.revision)),
        ("People on record", if node.persons == 0 { "–".to_owned() } else { grouped(node.persons) }),
        ("Newest snapshot", fill("entry {}", &[&node.snapshot_index])),
        ("Log is kept after", fill("entry {}", &[&node.purged_index])),
        ("Hash of everything applied", node.chain_hash.clone()),
    ]);
    if let Some(levels) = &node.levels {
        let held = if levels.held { tr(" (held)") } else { "" };
        let text =
            fill("{}; this version supports {} to {}", &[&levels.level, &levels.lowest, &levels.highest]);
        rows.push(("Level", text + held));
    }
    rows
}

fn machine_rows(member: &Member, node: &NodeStatus) -> Rows {
    let mut rows = vec![
        ("Node", fill("number {}, {}", &[&member.node_id, &tr(word(member.role()))])),
        ("Address for clients", member.client_address.clone()),
        ("Address for nodes", member.peer_address.clone()),
    ];
    let optional = |text: &str| Some(text.to_owned()).filter(|text| !text.is_empty());
    rows.extend(optional(&node.http_address).map(|address| ("Address for monitoring", address)));
    rows.extend(optional(&node.version).map(|version| ("Version", version)));
    if node.disk_size_bytes != 0 {
        let (free, size) = (binary(node.disk_free_bytes), binary(node.disk_size_bytes));
        rows.push(("Data folder", binary(node.data_bytes)));
        rows.push(("Free on its disk", fill("{} of {}", &[&free, &size])));
    }
    rows
}

fn distances(view: &ClusterView, node: &NodeStatus) -> Markup {
    let ms = |micros: f64| fill("{} ms", &[&number(micros / 1000.0)]);
    let name_of = |node_id: u64| view.nodes.iter().find(|node| id(node) == node_id).map(name);
    let own = view.distances.get(&id(node));
    let own = own.map(|took| (tr("This console").to_owned(), ms(took.as_secs_f64() * 1e6)));
    let trip = |trip: &RoundTrip| {
        (name_of(trip.node_id).unwrap_or_else(|| trip.node_id.to_string()), ms(trip.micros.into()))
    };
    let rows: Vec<_> = own.into_iter().chain(node.round_trips.iter().map(trip)).collect();
    html! { @if !rows.is_empty() { section.card { h2 { (tr("Distances")) } (listed(rows)) } } }
}

fn certificates(node: &NodeStatus) -> Markup {
    let row = |one: &CertificateStatus| {
        let listener = if one.listener == "peers" { tr("Other nodes") } else { tr("Clients") };
        let ends = [one.ends_ms, one.authority_ends_ms].map(local_date);
        (listener.to_owned(), fill("until {}, their authority until {}", &[&ends[0], &ends[1]]))
    };
    let rows = node.certificates.iter().map(row);
    html! {
        @if !node.certificates.is_empty() { section.card { h2 { (tr("Certificates")) } (listed(rows)) } }
    }
}

fn commands(member: &Member, node: &NodeStatus) -> Markup {
    html! {
        section.card {
            h2 { (tr("Commands")) }
            @if node.voter && node.state() != NodeState::Leader {
                p.small { (tr("Make it the leader:")) }
                pre { "dancu cluster transfer " (member.node_id) }
            }
            p.small { (tr("Restart it, on its machine; the command ends when the node is ready:")) }
            pre { "systemctl restart dancu@node" }
            p.small { (tr("Read its log, on its machine:")) }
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
        assert!(page.contains("no answer") && page.contains("unreachable"), "{page}");
        assert!(!page.contains("Last applied entry") && !page.contains("Free on its disk"));
    }
}
