//! One open stream of a change feed, which sends the registry's changes to a consumer. This module decides when the next message
//! is produced.
//!
//! The transport polls for a message once the consumer has accepted the previous message. The stream then waits for a change to
//! the registry, for at most one second, and sends one message.
//!
//! Each message is handled as a separate call, with its own admission control, authorization and audit record. The registry is
//! read in the background, for one message at a time.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use dancu_methods::Method;
use dancu_proto::registry::{FeedCursor, FeedFollower, FollowRequest, FollowResponse};
use dancu_runtime::machine::now_ms;
use dancu_runtime::metrics::{FeedLabels, Metrics};
use futures::stream::{self, BoxStream, StreamExt};
use parking_lot::Mutex;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, sleep_until, timeout_at};
use tonic::Status;

use super::message;
use crate::service::dispatch::{CallTimer, ConnectionContext};
use crate::service::{Shared, status};

/// The longest wait for a change. A consumer receives a message at least once a second, and this leaves time to build it.
const MAX_IDLE: Duration = Duration::from_millis(800);

/// An up-to-date stream waits this long per stream open at this node, so that more changes are batched into one message. A write
/// then costs the node no more with a hundred feeds than with ten, but is delivered slightly later.
const BATCH_DELAY_PER_STREAM: Duration = Duration::from_millis(1);

/// A stream that is more than this many revisions behind skips the batching delay.
const BACKLOG: u64 = 100;

/// The feed streams that are open at this node.
#[derive(Default)]
pub(in crate::service) struct Followers(Mutex<Vec<Weak<Progress>>>);

/// The position of a stream.
struct Progress {
    feed: String,
    since_ms: u64,
    complete_revision: AtomicU64,
    items: AtomicU64,
    metrics: Arc<Metrics>,
}

impl Progress {
    fn labels(&self) -> FeedLabels {
        FeedLabels { feed: self.feed.clone() }
    }

    /// Updates the position and the metrics after a message was sent.
    fn sent(&self, message: &FollowResponse) {
        let items = message.items.len() as u64;
        self.complete_revision.store(message.complete_revision, Ordering::Relaxed);
        self.items.fetch_add(items, Ordering::Relaxed);
        self.metrics.feed_items_total.inc_by(items);
        self.metrics.feed_behind.get_or_create(&self.labels()).set(message.behind);
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.metrics.feed_followers.dec();
        self.metrics.feed_behind.remove(&self.labels());
    }
}

impl Followers {
    fn begin(&self, feed: &str, metrics: &Arc<Metrics>) -> Arc<Progress> {
        metrics.feed_followers.inc();
        let progress = Arc::new(Progress {
            feed: feed.to_owned(),
            since_ms: now_ms(),
            complete_revision: AtomicU64::new(0),
            items: AtomicU64::new(0),
            metrics: metrics.clone(),
        });
        let mut all = self.0.lock();
        all.retain(|other| other.strong_count() > 0);
        all.push(Arc::downgrade(&progress));
        progress
    }

    /// The streams of a feed.
    pub fn of(&self, feed: &str) -> Vec<FeedFollower> {
        let all = self.0.lock();
        let theirs = all.iter().filter_map(Weak::upgrade).filter(|progress| progress.feed == feed);
        let status = |progress: Arc<Progress>| FeedFollower {
            since_ms: progress.since_ms,
            complete_revision: progress.complete_revision.load(Ordering::Relaxed),
            items: progress.items.load(Ordering::Relaxed),
        };
        theirs.map(status).collect()
    }
}

/// The permits that a stream holds: one from its connection's limit and one from its agency's.
type Permits = (OwnedSemaphorePermit, Option<OwnedSemaphorePermit>);

/// Returns the stream of a feed's messages. Each message is built when the stream is polled.
pub fn messages(
    shared: Arc<Shared>,
    connection: Arc<ConnectionContext>,
    permits: Permits,
    request: FollowRequest,
) -> BoxStream<'static, Result<FollowResponse, Status>> {
    let progress = shared.followers.begin(&request.feed, &shared.metrics);
    let due = Instant::now();
    let parts = VecDeque::new();
    let follower =
        Follower { shared, connection, request, progress, parts, due, has_more: false, _permits: permits };
    stream::try_unfold(follower, Follower::next).boxed()
}

struct Follower {
    shared: Arc<Shared>,
    connection: Arc<ConnectionContext>,
    /// The original request, with the cursor of the last message.
    request: FollowRequest,
    progress: Arc<Progress>,
    /// The remaining parts of a message that exceeded the size limit.
    parts: VecDeque<FollowResponse>,
    /// When the next message is due, even without changes.
    due: Instant,
    /// Whether the stream is so far behind that its next scan skips the batching delay.
    has_more: bool,
    _permits: Permits,
}

impl Follower {
    async fn next(mut self) -> Result<Option<(FollowResponse, Self)>, Status> {
        let stopping = self.shared.stopping.clone();
        let message = stopping.run_until_cancelled(self.message()).await.ok_or_else(status::stopping)??;
        self.due = Instant::now() + MAX_IDLE;
        self.progress.sent(&message);
        Ok(Some((message, self)))
    }

    async fn message(&mut self) -> Result<FollowResponse, Status> {
        if let Some(part) = self.parts.pop_front() {
            return Ok(part);
        }
        loop {
            self.something_to_send().await;
            let message = self.made().await?;
            let before = std::mem::replace(&mut self.request.cursor, message.cursor.clone());
            self.has_more = message.behind > BACKLOG;
            let in_snapshot = message.complete_revision == 0;
            if !message.items.is_empty() || in_snapshot || Instant::now() >= self.due {
                self.parts = message::split(message, before.as_ref(), self.shared.limits.max_message_bytes);
                return self.parts.pop_front().ok_or_else(|| status::internal_bug("a message has no parts"));
            }
        }
    }

    /// Waits until the registry has changed or a message is due. A stream that is catching up only pauses to yield to
    /// other calls.
    async fn something_to_send(&self) {
        // If the node has no registry, building the message fails, after the context has been validated.
        let Ok(mut applied) = self.shared.node.applied() else { return };
        let revision = applied.borrow().revision;
        if self.request.cursor.as_ref().is_some_and(|cursor| message::catches_up(cursor, revision)) {
            return self.shared.feed_turns.pause().await;
        }
        let is_waiting =
            |cursor: &&FeedCursor| !self.has_more && cursor.next_uid == 0 && cursor.next_consent_uid == 0;
        if let Some(cursor) = self.request.cursor.as_ref().filter(is_waiting) {
            let changed = applied.wait_for(|mark| mark.revision != cursor.revision);
            // A timeout counts as a change.
            let _ = timeout_at(self.due, changed).await;
            let streams = u32::try_from(self.shared.metrics.feed_followers.get()).unwrap_or(u32::MAX);
            sleep_until(self.due.min(Instant::now() + BATCH_DELAY_PER_STREAM.saturating_mul(streams))).await;
        }
    }

    async fn made(&self) -> Result<FollowResponse, Status> {
        let (connection, request) = (self.connection.clone(), self.request.clone());
        let made = self.shared.lookup_part(Method::ChangeFeedFollow, connection, request, message::next);
        CallTimer::measure_part(&self.shared.metrics, Method::ChangeFeedFollow, made)
            .await
            .map(|(message, _)| message)
    }
}
