//! Commits failed verification attempts (see `budget.rs`), several calls' at a time.
//!
//! An agency's first attempt is sent at once. Those that arrive while it is in flight share the next command, so that a busy agency
//! causes one forwarded request, log entry and read round for many mismatches. The budget stays exact, because the leader charges each
//! person of a command separately, and a call waits for its own part of the reply.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use dancu_proto::registry::Agency;
use dancu_proto::store::command::Op;
use dancu_proto::store::reply::Reply;
use dancu_proto::store::{ChargeGuesses, Charged, Guesses};
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::timeout;
use tonic::Status;

use super::budget::internal_command;
use super::call::Call;
use super::status;

/// The longest wait for the previous command. If the leader is further away, commands overlap.
const PIPELINE_AFTER: Duration = Duration::from_millis(20);

/// Calls share a command up to this many people.
const MAX_PEOPLE: usize = 256;

/// The calls that wait for the next command, for each agency that has one in flight.
pub(super) type Queues = Mutex<HashMap<String, Vec<Waiting>>>;

pub(super) struct Waiting {
    /// Its permits bound the number of attempts in progress.
    call: Arc<Call>,
    people: Vec<Guesses>,
    reply: oneshot::Sender<Result<Charged, Status>>,
}

impl Call {
    /// Charges failed attempts about distinct people. An error reveals as much as the response, so they are counted even if the caller
    /// disconnects or sets a deadline that has already passed.
    ///
    /// # Errors
    /// As [`Call::write`].
    pub(super) async fn commit_guesses(
        self: &Arc<Self>,
        agency: Arc<Agency>,
        people: Vec<Guesses>,
    ) -> Result<Charged, Status> {
        self.withdraw_announcement();
        self.shared.uncounted.note(&agency.agency_id, &people);
        let (reply, replied) = oneshot::channel();
        let start = || {
            tokio::spawn(drain(self.shared.clone(), agency.clone()));
            Vec::new()
        };
        let waiting = Waiting { call: self.clone(), people, reply };
        self.shared.guesses.lock().entry(agency.agency_id.clone()).or_insert_with(start).push(waiting);
        self.in_time(replied).await?.map_err(|_| status::stopping())?
    }
}

/// Sends an agency's commands until no call waits.
async fn drain(shared: Arc<super::Shared>, agency: Arc<Agency>) {
    loop {
        let waiting = {
            let mut queues = shared.guesses.lock();
            let waiting = queues.get_mut(&agency.agency_id).map(std::mem::take).unwrap_or_default();
            if waiting.is_empty() {
                queues.remove(&agency.agency_id);
                return;
            }
            waiting
        };
        let commits: Vec<_> =
            grouped(waiting).into_iter().map(|calls| tokio::spawn(commit(agency.clone(), calls))).collect();
        drop(timeout(PIPELINE_AFTER, futures::future::join_all(commits)).await);
    }
}

/// Divides calls among commands, each of which may name a person only once.
fn grouped(waiting: Vec<Waiting>) -> Vec<Vec<Waiting>> {
    let (mut commands, mut named) = (Vec::<Vec<Waiting>>::new(), BTreeSet::new());
    for next in waiting {
        let uids = || next.people.iter().map(|person| person.person_uid);
        let fits = named.len() + next.people.len() <= MAX_PEOPLE && uids().all(|uid| !named.contains(&uid));
        if !fits {
            named.clear();
        }
        named.extend(uids());
        match commands.last_mut().filter(|_| fits) {
            Some(calls) => calls.push(next),
            None => commands.push(vec![next]),
        }
    }
    commands
}

/// Commits one command, and returns once its calls have their replies.
async fn commit(agency: Arc<Agency>, waiting: Vec<Waiting>) {
    let calls: Vec<_> = waiting.iter().map(|it| it.call.clone()).collect();
    let Some(call) = calls.iter().max_by_key(|call| call.deadline()).cloned() else { return };
    let people: Vec<_> = waiting.iter().flat_map(|it| it.people.clone()).collect();
    let command = internal_command(&agency, Op::ChargeGuesses(ChargeGuesses { people: people.clone() }));
    let written = call.write_internal(command.clone()).await;
    let is_counted = written.is_ok();
    let mut charged = written.and_then(|reply| match reply {
        Some(Reply::Charged(charged)) if charged.refused.len() == people.len() => Ok(charged),
        Some(Reply::Rejected(rejection)) => Err(rejection.into()),
        _ => Err(status::internal_bug("the reply to a charge has the wrong kind")),
    });
    for Waiting { people, reply, .. } in waiting {
        let part = charged.as_mut().map(|Charged { refused, budgets }| Charged {
            refused: refused.drain(..people.len()).collect(),
            // A leader that runs the first release returns none.
            budgets: budgets.drain(..people.len().min(budgets.len())).collect(),
        });
        // The caller may have disconnected.
        drop(reply.send(part.map_err(|error| error.clone())));
    }
    tokio::spawn(async move {
        // Keep the local count until this node has applied the charge. Until then, a stale read would miss the attempts.
        if (is_counted || call.write_with_default_deadline(command).await.is_ok())
            && call.has_caught_up().await
        {
            call.shared.uncounted.counted(&agency.agency_id, &people);
        }
        drop(calls);
    });
}
