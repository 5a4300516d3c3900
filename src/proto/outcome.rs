//! Accessors that return a command's writes, or their outcomes, as a slice. Callers can thus handle a single write and a set of
//! writes with the same code.

use std::slice;

use dancu_messages::api;

use super::error::reject;
use crate::registry::write_outcome::Outcome;
use crate::registry::{ErrorReason, Rejection, Write, WriteOutcome, Written};
use crate::store::command::Op;
use crate::store::{Command, Reply, reply};

impl Command {
    /// The writes that the command makes, checks or proposes; empty for other kinds of command.
    pub fn writes(&self) -> &[Write] {
        match &self.op {
            Some(Op::Write(write) | Op::CheckWrite(write)) => slice::from_ref(write),
            Some(Op::WriteSet(set)) => &set.writes,
            Some(Op::SubmitChangeRequest(asked)) => asked.write.as_slice(),
            Some(Op::DecideChangeRequest(asked)) => asked.write.as_slice(),
            _ => &[],
        }
    }

    /// The command's writes, mutably.
    pub fn writes_mut(&mut self) -> &mut [Write] {
        match &mut self.op {
            Some(Op::Write(write) | Op::CheckWrite(write)) => slice::from_mut(write),
            Some(Op::WriteSet(set)) => &mut set.writes,
            Some(Op::SubmitChangeRequest(asked)) => asked.write.as_mut_slice(),
            Some(Op::DecideChangeRequest(asked)) => asked.write.as_mut_slice(),
            _ => &mut [],
        }
    }
}

impl Reply {
    /// The outcomes of the writes; empty for other kinds of reply.
    pub fn outcomes(&self) -> &[WriteOutcome] {
        match &self.reply {
            Some(reply::Reply::Write(outcome)) => slice::from_ref(outcome),
            Some(reply::Reply::WriteSet(set)) => &set.outcomes,
            Some(reply::Reply::Checked(checked)) => checked.outcome.as_slice(),
            _ => &[],
        }
    }

    /// The outcomes of the writes, mutably.
    pub fn outcomes_mut(&mut self) -> &mut [WriteOutcome] {
        match &mut self.reply {
            Some(reply::Reply::Write(outcome)) => slice::from_mut(outcome),
            Some(reply::Reply::WriteSet(set)) => &mut set.outcomes,
            Some(reply::Reply::Checked(checked)) => checked.outcome.as_mut_slice(),
            _ => &mut [],
        }
    }
}

impl WriteOutcome {
    /// Why the write was rejected, if it was.
    pub fn rejection(&self) -> Option<&Rejection> {
        match &self.outcome {
            Some(Outcome::Rejected(why)) => Some(why),
            _ => None,
        }
    }

    /// The outcomes of an all-or-nothing batch of `count` writes in which the write at `position` was rejected.
    pub fn aborted(count: usize, position: usize, culprit: Rejection) -> Vec<Self> {
        let detail = api::BatchWriteRejected { index: position };
        let mut outcomes = vec![Self::from(reject(ErrorReason::BatchAborted, "", detail)); count];
        outcomes[position] = culprit.into();
        outcomes
    }
}

impl From<Rejection> for WriteOutcome {
    fn from(why: Rejection) -> Self {
        Self { outcome: Some(Outcome::Rejected(why)) }
    }
}

impl From<Written> for WriteOutcome {
    fn from(written: Written) -> Self {
        Self { outcome: Some(Outcome::Written(written)) }
    }
}
