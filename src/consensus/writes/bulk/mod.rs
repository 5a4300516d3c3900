//! Bulk work, which must never starve interactive calls: imports, write streams, large batches and
//! the leader's background tasks.
//!
//! An interactive write is proposed at once, or rejected if the leader's queue is too long. A bulk
//! write instead waits for *credit* (`credit`), so that only a little bulk work is ever ahead of an
//! interactive call:
//!
//! 1. The node that received the write holds credit until the reply arrives. This protects its link
//!    to the leader, on which bulk work also has its own connection.
//! 2. The leader holds credit until the other nodes have the entry (`followers`). This protects its
//!    queue and their links.
//!
//! A chunk of an import would occupy a slow link for seconds, so it is applied in *parts* that fit
//! the credit. See `Command.part`.

pub mod credit;
pub mod followers;

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use dancu_domain::level::VERSION_6;
use dancu_proto::registry::Write;
use dancu_proto::store::command::Op;
use dancu_proto::store::{Command, CommandPart, Reply, WriteSet, WriteSetReply, reply};
use dancu_runtime::trace::{self, Stage};
use dancu_store::storage::state::op_sha256;
use tokio::time::{Instant, sleep, timeout_at};

use self::credit::{Demand, Grant};
use crate::error::{Error, ProposeError, timeout_error};
use crate::writes::proposer::Submission;
use crate::writes::{RETRY_AFTER, Writer};

/// The longest that a write may take once it has credit. It may still have to wait for the leader's
/// credit.
const MAX_ATTEMPT: Duration = Duration::from_secs(60);

/// How often a waiting write checks that the cluster makes progress.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// How a bulk write waits.
#[derive(Clone, Copy)]
pub enum Bulk {
    /// Until a deadline. It is rejected if its agency already has much work waiting.
    Batch(Instant),
    /// Until the cluster has made no progress for this long.
    Streamed(Duration),
    /// Like `Streamed`, and the write may be applied in parts.
    Chunk(Duration),
}

impl Writer {
    /// Like [`Writer::submit`], for bulk work.
    pub async fn submit_bulk(&self, command: &mut Submission, bulk: Bulk) -> Result<Reply, Error> {
        self.reader.reaches_a_leader()?;
        let demand = Demand::Whole(command.weight());

        match bulk {
            Bulk::Batch(deadline) => {
                let waiting = async {
                    if self.credit.is_backlogged(command.agency_id()) {
                        return None;
                    }
                    timeout_at(deadline, self.acquire(command.agency_id(), demand)).await.ok()
                };
                let Some(grant) = waiting.await else {
                    self.context.metrics.overloaded_total.inc();
                    return Err(Error::Overloaded { retry_after: RETRY_AFTER });
                };
                Box::pin(self.submit_with(command, grant, deadline)).await
            }
            Bulk::Chunk(stall_timeout) if self.context.state.level() >= VERSION_6 => {
                Box::pin(self.submit_in_parts(command, stall_timeout)).await
            }
            Bulk::Streamed(stall_timeout) | Bulk::Chunk(stall_timeout) => {
                let grant =
                    self.unless_stalled(stall_timeout, self.acquire(command.agency_id(), demand)).await;
                let grant = grant.ok_or_else(|| timeout_error(None))?;
                self.submit_unless_stalled(command, grant, stall_timeout).await
            }
        }
    }

    /// Proposes a step of a background task on the leader.
    pub async fn propose_background(&self, op: Op) -> Result<Reply, ProposeError> {
        let mut step = Submission::from(Command { op: Some(op), ..Command::default() });
        step.credit = Some(self.credit.acquire("", Demand::Unknown).await);
        self.proposer.submit_encoded(step, Instant::now() + MAX_ATTEMPT).await
    }

    pub async fn acquire(&self, agency_id: &str, demand: Demand) -> Arc<Grant> {
        let _stage = trace::enter(Stage::Queue);
        self.credit.acquire(agency_id, demand).await
    }

    async fn submit_with(
        &self,
        command: &mut Submission,
        grant: Arc<Grant>,
        deadline: Instant,
    ) -> Result<Reply, Error> {
        // The credit ends with this copy, or later in the leader's queue.
        let mut copy = command.for_attempt();
        copy.credit = Some(grant.clone());
        // A leader of release 0.5.0 sheds any write.
        copy.may_shed = false;
        self.submit(&mut copy, deadline).await.inspect(|_| grant.succeed())
    }

    async fn submit_unless_stalled(
        &self,
        command: &mut Submission,
        grant: Arc<Grant>,
        stall_timeout: Duration,
    ) -> Result<Reply, Error> {
        let submitting = pin!(self.submit_with(command, grant, Instant::now() + MAX_ATTEMPT));
        let stalled = || Err(timeout_error(Some("the cluster makes no progress".to_owned())));
        self.unless_stalled(stall_timeout, submitting).await.unwrap_or_else(stalled)
    }

    /// Awaits some work, unless this node loses contact with the cluster or sees no progress for
    /// `stall_timeout`.
    async fn unless_stalled<T>(&self, stall_timeout: Duration, work: impl Future<Output = T>) -> Option<T> {
        let progress = || (self.context.applied(), self.credit.progress());
        let mut work = pin!(work);
        let mut seen = progress();
        let mut since = Instant::now();

        loop {
            tokio::select! {
                biased;
                done = &mut work => return Some(done),
                () = sleep(stall_timeout.saturating_sub(since.elapsed()).min(CHECK_INTERVAL)) => {}
            }

            if seen != progress() {
                seen = progress();
                since = Instant::now();
            }
            if since.elapsed() >= stall_timeout || self.reader.reaches_a_leader().is_err() {
                return None;
            }
        }
    }

    /// Applies the writes of a chunk in order, and returns one reply for all of them. If a part
    /// fails, the earlier ones stay, and a retry gets their stored replies.
    async fn submit_in_parts(&self, chunk: &mut Submission, stall_timeout: Duration) -> Result<Reply, Error> {
        let hash = op_sha256(chunk.encoded()).map_err(|error| Error::Fault(error.to_string()))?;
        let agency_id = chunk.agency_id().to_owned();
        let (mut template, mut rest) = take_writes(chunk);
        let count = rest.len();
        let mut outcomes = Vec::new();
        let write_weight = chunk.weight().div_ceil(count.max(1));

        loop {
            let first = outcomes.len();
            let interrupted = || timeout_error((first > 0).then(|| "the chunk was interrupted".to_owned()));
            let waiting = self.acquire(&agency_id, Demand::Divisible(rest.len() * write_weight));
            let grant = self.unless_stalled(stall_timeout, waiting).await.ok_or_else(interrupted)?;

            let writes = rest.by_ref().take((grant.weight() / write_weight).max(1)).collect();
            template.part =
                Some(Box::new(CommandPart { first: first as u32, op_sha256: hash.to_vec().into() }));
            let mut part = Submission::from(with_writes(template.clone(), writes));
            let applied = self.submit_unless_stalled(&mut part, grant, stall_timeout).await;
            let Reply { reply, revision } = applied.map_err(|error| match error {
                Error::NoQuorum(_) | Error::NotReady(_) if first > 0 => interrupted(),
                error => error,
            })?;
            let Some(reply::Reply::WriteSet(set)) = reply else {
                return Ok(Reply { reply: reply.map(|reply| located_in_chunk(reply, first)), revision });
            };

            outcomes.extend(set.outcomes);
            if outcomes.len() >= count || outcomes.len() == first {
                return Ok(Reply {
                    reply: Some(reply::Reply::WriteSet(WriteSetReply { outcomes })),
                    revision,
                });
            }

            if outcomes.len() + rest.len() != count {
                // An earlier attempt has divided the chunk differently.
                rest = take_writes(chunk).1;
                rest.nth(outcomes.len() - 1);
            }
        }
    }
}

/// A chunk's command without its writes, and those writes.
fn take_writes(chunk: &mut Submission) -> (Command, std::vec::IntoIter<Write>) {
    let mut command = *chunk.take_command();
    let writes = match &mut command.op {
        Some(Op::WriteSet(set)) => std::mem::take(&mut set.writes),
        _ => Vec::new(),
    };
    (command, writes.into_iter())
}

fn with_writes(mut command: Command, writes: Vec<Write>) -> Command {
    if let Some(Op::WriteSet(WriteSet { writes: own, .. })) = &mut command.op {
        *own = writes;
    }
    command
}

/// Makes the position in a part's rejection refer to the whole chunk.
fn located_in_chunk(mut reply: reply::Reply, first: usize) -> reply::Reply {
    if let reply::Reply::Rejected(rejection) = &mut reply
        && let Some((position, path)) =
            rejection.field.strip_prefix("writes[").and_then(|rest| rest.split_once(']'))
        && let Ok(position) = position.parse::<usize>()
    {
        rejection.field = format!("writes[{}]{path}", first + position);
    }
    reply
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::Rejection;

    use super::*;

    #[test]
    fn rejection_of_a_part_names_the_position_in_the_chunk() {
        let rejected =
            |field: &str| reply::Reply::Rejected(Rejection { field: field.into(), ..Rejection::default() });
        for (field, expected) in
            [("writes[3].create.person", "writes[43].create.person"), ("context", "context")]
        {
            assert_eq!(located_in_chunk(rejected(field), 40), rejected(expected));
        }
    }
}
