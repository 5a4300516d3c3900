//! The operator's start page: problems that need attention now, followed by the metrics of the last ten minutes.

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use dancu_proto::cluster::{NodeState, NodeStatus};
use dancu_runtime::machine::now_ms;
use dancu_ui::cluster::{BackupHealth, advice, id, is_electing, name};
use dancu_ui::language::{localize, tr};
use dancu_ui::output::grouped;
use dancu_ui::time::{ago, local};
use maud::{Markup, html};

use super::findings::{findings, with_code};
use super::listed;
use crate::chart::{Line, lines, number};
use crate::frame::{Content, Reader, Tab};
use crate::watch::ClusterView;
use crate::watch::history::{History, Sample};
use crate::{Console, Role, m};

/// This page's menu entry.
pub const TAB: Tab = Tab { path: "/", name: m::TAB_OVERVIEW, reader: Role::Operator };

/// Data older than this is marked with its timestamp.
const OLD_MS: u64 = 10_000;

/// An election takes about a second. One that lasts longer than this is reported as a problem.
const ELECTION_MS: u64 = 6000;

/// The number of recent events that are listed.
const EVENTS: usize = 12;

pub fn routes() -> Router<Arc<Console>> {
    Router::new().route(TAB.path, get(show))
}

async fn show(State(console): State<Arc<Console>>, reader: Reader) -> Response {
    let first = console.roles.first_page();
    if first != TAB {
        return Redirect::to(first.path).into_response();
    }
    let view = console.watch.view();
    console.page(&reader, Some(TAB), || Content {
        title: tr(TAB.name).to_owned(),
        refresh_secs: 2,
        body: body(&view, now_ms()),
    })
}

fn body(view: &ClusterView, now_ms: u64) -> Markup {
    let lost = view.history.leaderless_since().filter(|_| is_electing(&view.nodes));
    let is_brief = lost.is_some_and(|since| now_ms.saturating_sub(since) < ELECTION_MS);
    let is_told = view.problem.is_some() || is_brief;
    let all = if is_told || view.is_new() { Vec::new() } else { advice(&view.nodes, now_ms) };
    let lacks_backup = !is_told && BackupHealth::of(&view.nodes) == BackupHealth::Absent;
    html! {
        (stale_warning(view, now_ms))
        @if view.is_new() {
            p.finding { (tr(m::OVERVIEW_FIRST_POLL)) }
        } @else if is_brief && view.problem.is_none() {
            p.finding.warning { (tr(m::OVERVIEW_ELECTING)) }
        } @else if view.problem.is_none() && all.is_empty() && !lacks_backup {
            p.finding.good.calm { (view.diagnosis().text) }
        }
        (findings(&all))
        @if lacks_backup {
            section.finding.warning { p { strong { (tr(m::OVERVIEW_NO_BACKUP)) } } p { (with_code(tr(m::OVERVIEW_NO_BACKUP_HINT))) } }
        }
        @if !view.nodes.is_empty() {
            (figures(view, now_ms))
            (charts(&view.history, &view.nodes))
            (events(&view.history))
        }
    }
}

/// Warns if no node responds or the data is stale.
pub fn stale_warning(view: &ClusterView, now_ms: u64) -> Markup {
    let seen = || format!("{} ({})", local(view.seen_ms), ago(view.seen_ms, now_ms));
    html! {
        @if let Some(problem) = &view.problem {
            section.finding.bad {
                @if view.seen_ms == 0 {
                    p { (tr(m::OVERVIEW_NEVER_ANSWERED)) }
                } @else {
                    p { (localize(m::OverviewNoAnswer { time: seen() })) }
                }
                p.quiet { (with_code(&localize(problem))) }
                p.small { (tr(m::FINDINGS_RUN_LOCALLY)) }
                pre { "dancu cluster status" }
            }
        } @else if !view.is_new() && now_ms.saturating_sub(view.seen_ms) > OLD_MS {
            p.finding.warning { (localize(m::OverviewSlowAnswers { time: seen() })) }
        }
    }
}

fn figures(view: &ClusterView, now_ms: u64) -> Markup {
    let nodes = &view.nodes;
    let answers = |node: &&NodeStatus| view.problem.is_none() && node.state() != NodeState::Unspecified;
    let answering = nodes.iter().filter(answers).count();
    let voters = nodes.iter().filter(|node| node.voter).count();
    let people = nodes.iter().map(|node| node.persons).max().filter(|people| *people > 0);
    html! {
        div.cards.brief {
            (card(
                tr(m::OVERVIEW_ANSWERING_NODES),
                &localize(m::ValuePartOfTotal { part: answering, total: nodes.len() }),
                &localize(m::OverviewVoters { count: voters }),
            ))
            (leader(view))
            (card(
                tr(m::OVERVIEW_PEOPLE),
                &people.map_or_else(|| "–".to_owned(), grouped),
                if people.is_some() { "" } else { tr(m::OVERVIEW_PEOPLE_NOT_REPORTED) },
            ))
            (backup(nodes, now_ms))
        }
    }
}

fn backup(nodes: &[NodeStatus], now_ms: u64) -> Markup {
    let newest = nodes.iter().filter_map(|node| node.backup.as_ref()).map(|backup| backup.newest_ms).max();
    let (figure, about) = match (BackupHealth::of(nodes), newest) {
        (BackupHealth::Stopped, _) => (localize(m::BACKUPS_STOPPED), m::BACKUPS_STOPPED_WHY),
        (_, Some(newest)) => (ago(newest, now_ms), m::OVERVIEW_BACKUP_NEWEST),
        (BackupHealth::Absent, None) => (localize(m::VALUE_NONE), m::OVERVIEW_BACKUP_MISSING),
        (_, None) => ("–".to_owned(), m::BACKUPS_UNKNOWN),
    };
    card(tr(m::OVERVIEW_BACKUP), &figure, tr(about))
}

fn leader(view: &ClusterView) -> Markup {
    let Some((leader, since)) = view.history.leader() else {
        return card(tr(m::OVERVIEW_LEADER), tr(m::VALUE_NONE), tr(m::OVERVIEW_NO_LEADER));
    };
    let node = view.nodes.iter().find(|node| id(node) == leader);
    let since = since.map_or_else(
        || localize(m::OVERVIEW_LEADER_SINCE_UNKNOWN),
        |since| localize(m::OverviewLeaderSince { time: local(since) }),
    );
    card(tr(m::OVERVIEW_LEADER), &node.map(name).unwrap_or_default(), &since)
}

fn card(title: &str, figure: &str, about: &str) -> Markup {
    html! {
        div.card { h2 { (title) } span.figure { (figure) } span.quiet.small { (about) } }
    }
}

/// Charts of the whole cluster.
fn charts(history: &History, nodes: &[NodeStatus]) -> Markup {
    let is_earlier = |node: &&NodeStatus| node.state() != NodeState::Unspecified && node.calls.is_none();
    html! {
        div.cards {
            (chart(history, tr(m::METRIC_WRITES), &[("", &|sample| sample.rate(None, |calls| calls.writes))]))
            (chart(
                history,
                tr(m::METRIC_VERIFICATIONS),
                &[("", &|sample| sample.rate(None, |calls| calls.verifications))],
            ))
            (errors(history, None))
            (chart(history, tr(m::METRIC_LARGEST_LAG), &[("", &|sample| Some(sample.lag(None)? as f64))]))
        }
        @let earlier = nodes.iter().filter(is_earlier).count();
        @if earlier > 0 {
            p.quiet { (localize(m::OverviewNodesWithoutCounters { count: earlier })) }
        }
    }
}

/// A chart of the refused and failed calls at one node, or at all nodes.
pub fn errors(history: &History, node: Option<u64>) -> Markup {
    let (refused, failed) = (tr(m::CALLS_REFUSED), tr(m::CALLS_FAILED));
    let lines: [(&str, Value<'_>); 2] = [
        (refused, &|sample| sample.rate(node, |calls| calls.refused)),
        (failed, &|sample| sample.rate(node, |calls| calls.failed)),
    ];
    chart(history, tr(m::METRIC_ERRORS), &lines)
}

pub type Value<'a> = &'a dyn Fn(&Sample) -> Option<f64>;

/// A card with the current value of each line in large type, and a chart of the last ten minutes below it.
pub fn chart(history: &History, title: &str, values: &[(&str, Value<'_>)]) -> Markup {
    let present = |value: Value<'_>| history.present(value).map_or_else(|| "–".to_owned(), number);
    let figures: Vec<String> = values.iter().map(|(_, value)| present(*value)).collect();
    let drawn: Vec<Line> = values
        .iter()
        .map(|(name, value)| Line { name: (*name).to_owned(), points: history.line(value) })
        .collect();
    html! {
        div.card { h2 { (title) } span.figure { (figures.join(" · ")) } (lines(title, &drawn)) }
    }
}

fn events(history: &History) -> Markup {
    html! {
        section.card {
            h2 { (tr(m::OVERVIEW_EVENTS)) }
            @if history.events().next().is_none() {
                p.quiet { (tr(m::OVERVIEW_NO_EVENTS)) }
            }
            (listed(history.events().take(EVENTS).map(|event| (local(event.at_ms), event.text()))))
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use dancu_ui::cluster::Finding;
    use dancu_ui::language::{Language, Message, within};

    use super::*;
    use crate::watch::samples::{NOW, country};

    fn page(view: &ClusterView, language: Language) -> String {
        within(language, || body(view, NOW).into_string())
    }

    #[test]
    fn healthy_country_is_one_calm_line_and_small() {
        let view = country();
        let (english, vietnamese) = (page(&view, Language::En), page(&view, Language::Vi));
        assert!(english.contains("all well: 37 nodes") && english.matches("class=\"finding").count() == 1);
        assert!(english.contains("37 of 37") && english.contains("1,234,567"), "{english}");
        assert!(vietnamese.contains("Số lượt ghi mỗi giây") && !vietnamese.contains("per second"));
        assert!(english.len() < 100_000, "{} bytes", english.len());
    }

    #[test]
    fn problems_come_first_with_their_commands() {
        let mut view = country();
        view.nodes[1].state = NodeState::Unspecified.into();
        view.nodes[1].problem = "refused <b>".to_owned();
        view.nodes[9].disk_free_bytes = 0;
        for (language, text) in [
            (Language::En, "no response: start it again"),
            (Language::Vi, "không trả lời: hãy khởi động lại"),
        ] {
            let page = page(&view, language);
            assert!(
                page.contains(text) && page.contains("<pre>systemctl restart dancu@node</pre>"),
                "{page}"
            );
            assert!(page.contains("refused &lt;b&gt;"), "a node's text is escaped");
            assert!(page.find("du -xh") < page.find("systemctl restart"), "the most urgent problem is first");
        }
    }

    #[test]
    fn cluster_without_a_backup_is_not_all_well() {
        let mut view = country();
        assert!(!page(&view, Language::En).contains("no backup"));
        view.nodes.iter_mut().for_each(|node| node.backup = None);
        let shown = page(&view, Language::En);
        assert!(
            shown.contains("no backup") && !shown.contains("all well") && !shown.contains("finding good")
        );
        assert_eq!(view.diagnosis().finding, Finding::Trouble, "the frame is not green either");
        view.nodes[9].disk_free_bytes = 0;
        assert!(page(&view, Language::En).contains("no backup"), "another problem does not hide it");
        view.nodes[3].state = NodeState::Unspecified.into();
        assert!(!page(&view, Language::En).contains("no backup"), "the silent node may write one");
    }

    #[test]
    fn backup_whose_node_is_down_is_the_first_finding() {
        let mut view = country();
        (view.nodes[3].state, view.nodes[3].backup) = (NodeState::Unspecified.into(), None);
        view.nodes[0].backup_node_ids = vec![4];
        let shown = page(&view, Language::En);
        let first = shown.split("class=\"finding").nth(1).unwrap();
        assert!(first.starts_with(" bad") && first.contains("the backup has stopped"), "{first}");
        assert!(shown.contains("the node that writes it is down") && !shown.contains("no node writes one"));
    }

    #[test]
    fn brief_election_is_no_alarm() {
        let mut view = country();
        for node in &mut view.nodes {
            node.leader_id = 0;
        }
        view.nodes[0].state = NodeState::Follower.into();
        view.history.record(&view.nodes, Instant::now() + Duration::from_secs(602), NOW);
        let shown = |now_ms| body(&view, now_ms).into_string();
        assert!(shown(NOW + 1000).contains("elect a new leader") && !shown(NOW + 1000).contains("NO WRITES"));
        assert!(shown(NOW + 7000).contains("NO WRITES: there is no leader"));
    }

    #[test]
    fn silent_cluster_is_shown_with_its_age() {
        let view = ClusterView {
            problem: Some(Message::verbatim("nobody is <there>")),
            seen_ms: NOW - 180_000,
            ..country()
        };
        let shown = page(&view, Language::En);
        assert!(
            shown.contains("No node responds to this console") && shown.contains("3 minutes ago"),
            "{shown}"
        );
        assert!(shown.contains("nobody is &lt;there&gt;") && shown.contains("1,234,567"), "{shown}");
        assert!(shown.contains("0 of 37") && !shown.contains("all well"), "{shown}");
        let never = ClusterView { problem: view.problem, ..ClusterView::default() };
        assert!(page(&never, Language::En).contains("No node has responded yet"));
        assert!(page(&never, Language::Vi).contains("Chưa có nút nào trả lời"));
        assert!(page(&ClusterView::default(), Language::En).contains("querying the nodes"));
    }

    #[test]
    fn earlier_versions_are_shown_without_their_counters() {
        let mut view = country();
        for node in &mut view.nodes {
            (node.calls, node.backup, node.persons) = (None, None, 0);
        }
        view.history = History::default();
        let shown = page(&view, Language::En);
        assert!(shown.contains("37 nodes run a version that does not count calls"), "{shown}");
    }
}
