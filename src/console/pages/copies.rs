//! The page that shows how far each change feed and each backup lags behind the registry.
//!
//! Each node knows only the feed consumers that are connected to it, so the page queries all nodes. It does not read the backup
//! itself, because only the nodes that write the backup have its keys.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use dancu_client::Client;
use dancu_proto::cluster::NodeStatus;
use dancu_proto::registry::{Feed, FeedFollower, ListFeedsResponse};
use dancu_runtime::machine::now_ms;
use dancu_ui::cluster::{backup, behind, name};
use dancu_ui::language::{localize, tr};
use dancu_ui::output::grouped;
use dancu_ui::policy::words::provinces;
use dancu_ui::time::{ago, local};
use maud::{Markup, html};

use super::findings::with_code;
use super::overview::stale_warning;
use super::{headings, table};
use crate::frame::{Content, Reader, Tab};
use crate::watch::ClusterView;
use crate::{Console, Role, m};

/// This page's menu entry.
pub const TAB: Tab = Tab { path: "/copies", name: m::TAB_COPIES, reader: Role::Operator };

/// A consumer that is more than this many revisions behind needs attention. The alert rules use the same threshold.
const FAR_BEHIND: u64 = 100_000;

/// For each node, its feeds and consumers or the error that it returned.
type FeedsByNode = Vec<(NodeStatus, Result<ListFeedsResponse, String>)>;

pub fn routes() -> Router<Arc<Console>> {
    Router::new().route(TAB.path, get(show))
}

async fn show(State(console): State<Arc<Console>>, reader: Reader) -> Response {
    let list = |client: Client| async move { client.list_feeds().await.map_err(|error| error.to_string()) };
    let answers = console.watch.ask(list).await;
    let view = console.watch.view();
    console.page(&reader, Some(TAB), || Content {
        title: tr(TAB.name).to_owned(),
        refresh_secs: 10,
        body: body(&view, &answers, now_ms()),
    })
}

fn body(view: &ClusterView, answers: &FeedsByNode, now_ms: u64) -> Markup {
    html! {
        (stale_warning(view, now_ms))
        section.card { h2 { (tr(m::FEEDS_TITLE)) } (feeds(answers, now_ms)) }
        section.card { h2 { (tr(m::BACKUPS_TITLE)) } (backups(&view.nodes, now_ms)) }
    }
}

/// A consumer that follows a feed at one node.
struct Consumer<'a> {
    node: String,
    follower: &'a FeedFollower,
    /// The registry revision at that node.
    revision: u64,
}

/// The feeds by name, with their consumers at all nodes.
fn merged(answers: &FeedsByNode) -> BTreeMap<&str, (&Feed, Vec<Consumer<'_>>)> {
    let mut feeds = BTreeMap::new();
    for (node, answer) in answers {
        let Ok(listed) = answer else { continue };
        let revision = listed.meta.as_ref().map_or(0, |meta| meta.revision);
        for status in &listed.feeds {
            let Some(feed) = &status.feed else { continue };
            let (_, consumers) = feeds.entry(feed.name.as_str()).or_insert_with(|| (feed, Vec::new()));
            let here = status.followers.iter();
            consumers.extend(here.map(|follower| Consumer { node: name(node), follower, revision }));
        }
    }
    feeds
}

fn feeds(answers: &FeedsByNode, now_ms: u64) -> Markup {
    let feeds = merged(answers);
    let silent: Vec<_> =
        answers.iter().filter_map(|(node, answer)| Some((name(node), answer.as_ref().err()?))).collect();
    let names = || silent.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>().join(", ");
    html! {
        @if let Some((_, reason)) = silent.first() {
            p.finding.warning {
                @if silent.len() == answers.len() {
                    (tr(m::FEEDS_UNAVAILABLE))
                } @else {
                    (localize(m::FeedsIncomplete { nodes: names() }))
                }
                " " span.quiet { (with_code(reason)) }
            }
        }
        @if feeds.is_empty() && silent.len() < answers.len() {
            p.quiet { (with_code(tr(m::FEEDS_NONE))) }
        } @else if !feeds.is_empty() {
            @let headings = html! { (headings("", &[m::FEEDS_FEED, m::COLUMN_AGENCY, m::FEEDS_CONSUMERS])) (headings("roomy", &[m::COLUMN_PURPOSE, m::COLUMN_PROVINCES])) };
            (table(tr(m::FEEDS_TITLE), "", headings, html! {
                @for (feed, consumers) in feeds.values() { (row(feed, consumers, now_ms)) }
            }))
        }
    }
}

fn row(feed: &Feed, consumers: &[Consumer], now_ms: u64) -> Markup {
    html! {
        tr {
            th scope="row" { (feed.name) }
            td { (feed.agency_id) }
            td {
                @if consumers.is_empty() { span.badge.warning { (tr(m::FEEDS_NO_CONSUMER)) } }
                @for consumer in consumers { div { (progress(consumer, now_ms)) } }
            }
            td.roomy { (feed.purpose) }
            td.roomy { @if feed.provinces.is_empty() { (tr(m::VALUE_ALL)) } @else { (provinces(&feed.provinces)) } }
        }
    }
}

/// Renders a consumer's lag.
fn progress(consumer: &Consumer, now_ms: u64) -> Markup {
    let behind = behind(consumer.follower, consumer.revision);
    let text = match behind {
        None => localize(m::FEEDS_FIRST_COPY),
        Some(0) => localize(m::FEEDS_UP_TO_DATE),
        Some(behind) => localize(m::FeedsBehind { count: grouped(behind) }),
    };
    let since = ago(consumer.follower.since_ms, now_ms);
    html! {
        @if behind.is_some_and(|behind| behind > FAR_BEHIND) { span.badge.bad { (text) } } @else { (text) }
        " " span.quiet.small { (localize(m::FeedsConsumerConnection { node: &consumer.node, since })) }
    }
}

fn backups(nodes: &[NodeStatus], now_ms: u64) -> Markup {
    let writing: Vec<_> = nodes.iter().filter_map(|node| Some((name(node), node.backup.as_ref()?))).collect();
    let stopped: Vec<_> = backup::stopped(nodes).map(name).collect();
    html! {
        @for name in &stopped {
            p { span.badge.bad { (tr(m::BACKUPS_STOPPED)) } " " strong { (name) } ": " (tr(m::BACKUPS_STOPPED_WHY)) }
        }
        @if writing.is_empty() {
            @if stopped.is_empty() { p { (with_code(tr(m::BACKUPS_NONE))) } }
        } @else {
            @let headings = html! {
                (headings("", &[m::BACKUPS_WRITER, m::BACKUPS_LOCATION, m::BACKUPS_NEWEST])) (headings("number", &[m::BACKUPS_GAPS]))
            };
            (table(tr(m::BACKUPS_TITLE), "", headings, html! {
                @for (name, backup) in &writing {
                    tr {
                        th scope="row" { (name) }
                        td { (backup.location) }
                        td {
                            (local(backup.newest_ms)) " " span.quiet.small { (ago(backup.newest_ms, now_ms)) }
                            @if !backup.problem.is_empty() { div { span.badge.bad { (tr(m::BACKUPS_PROBLEM)) } " " (backup.problem) } }
                        }
                        td.number { (grouped(backup.gaps)) }
                    }
                }
            }))
            p.small { (tr(m::BACKUPS_STATUS_HINT)) }
            pre { "runuser -u dancu -- dancu backup status --config /etc/dancu/node.toml" }
        }
    }
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::{FeedStatus, ResponseMeta};
    use dancu_ui::language::{Language, within};

    use super::*;
    use crate::watch::samples::{NOW, country};

    /// A node's response that lists the feed "tax", with one consumer at each of these revisions.
    fn listed(followers: &[u64]) -> ListFeedsResponse {
        let feed = Feed {
            name: "tax".to_owned(),
            agency_id: "G12".to_owned(),
            purpose: "<script>".to_owned(),
            provinces: vec!["01".to_owned()],
            ..Feed::default()
        };
        let follower = |complete_revision: &u64| FeedFollower {
            since_ms: NOW - 60_000,
            complete_revision: *complete_revision,
            items: 1,
        };
        let status = FeedStatus { feed: Some(feed), followers: followers.iter().map(follower).collect() };
        let meta = ResponseMeta { revision: 200_000, ..ResponseMeta::default() };
        ListFeedsResponse { meta: Some(meta), feeds: vec![status] }
    }

    fn page(answers: &FeedsByNode, language: Language) -> String {
        within(language, || body(&country(), answers, NOW).into_string())
    }

    #[test]
    fn consumers_of_all_nodes_are_in_one_table() {
        let nodes = country().nodes;
        let answers = vec![
            (nodes[3].clone(), Ok(listed(&[0, 200_000]))),
            (nodes[4].clone(), Ok(listed(&[10]))),
            (nodes[5].clone(), Err("out of time".to_owned())),
        ];
        let english = page(&answers, Language::En);
        assert_eq!(english.matches(">tax<").count(), 1);
        for part in [
            "receives its first copy",
            "up to date",
            "199,990 revisions behind",
            "Hà Nội",
            "&lt;script&gt;",
            "missing here",
            "province-06",
            "s3://backup/dancu",
        ] {
            assert!(english.contains(part), "{part} is missing in {english}");
        }
        let vietnamese = page(&answers, Language::Vi);
        assert!(!vietnamese.contains("behind") && !vietnamese.contains("Consumers"), "{vietnamese}");
    }

    #[test]
    fn page_without_answers_says_why() {
        let answers = vec![(country().nodes[0].clone(), Err("no leader".to_owned()))];
        let page = page(&answers, Language::En);
        assert!(page.contains("No node lists its feeds now") && page.contains("no leader"), "{page}");
        assert!(!page.contains("There is no feed"), "{page}");
    }
}
