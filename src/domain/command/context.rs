//! Types for evaluating a command (a request to change the registry). They hold the inputs, such as the sender and its
//! permissions, and the result of each write in the command.

use std::collections::BTreeSet;

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{ErrorReason, Rejection, RequestContext, Written};

use super::{Counters, Effect};
use crate::policy::Licence;

/// The result of one write.
pub(super) struct Applied {
    /// The reply.
    pub(super) written: Written,
    /// Whether it added a person.
    pub(super) created: bool,
    /// The rows to write; none when nothing changed.
    pub(super) effects: Vec<Effect>,
    /// The uids of all people that the write referred to or changed.
    pub(super) drafted: BTreeSet<u64>,
}

/// The inputs for deciding a command.
pub(super) struct CommandContext<'a, V> {
    /// The registry before the command.
    pub(super) view: &'a V,
    pub(super) counters: Counters,
    pub(super) origin: Origin<'a>,
}

impl<'a, V> CommandContext<'a, V> {
    /// The context of the command's write at `position`.
    pub(super) fn write_context(&self, position: usize) -> WriteContext<'a> {
        let Self { counters, origin, .. } = *self;
        WriteContext { revision: counters.revision + 1, origin, position, counters, named: None }
    }
}

/// Where a write comes from.
#[derive(Clone, Copy)]
pub(super) struct Origin<'a> {
    /// The request context, which identifies the writer.
    pub(super) context: &'a RequestContext,
    /// Random bytes from the leader.
    pub(super) entropy: &'a [u8],
    /// The writer's permissions.
    pub(super) licence: &'a Licence,
}

/// The context of one write. It supplies the metadata of the versions that the write creates.
pub(super) struct WriteContext<'a> {
    /// The revision of its changes.
    pub(super) revision: u64,
    /// Where it comes from.
    pub(super) origin: Origin<'a>,
    /// Its position in a write set, from 0.
    pub(super) position: usize,
    /// The counters, which supply the time and the uid for a new person.
    pub(super) counters: Counters,
    /// The people that earlier writes of the same all-or-nothing batch have drafted. They must not appear again.
    pub(super) named: Option<&'a BTreeSet<u64>>,
}

impl WriteContext<'_> {
    /// Rejects a person that an earlier write of the batch has referred to or changed.
    pub(super) fn check_not_in_batch(&self, uid: u64, field: &str) -> Result<(), Rejection> {
        if self.named.is_some_and(|named| named.contains(&uid)) {
            let detail = api::BATCH_PERSON_REPEATED;
            return Err(reject(ErrorReason::FieldInvalid, field, detail));
        }
        Ok(())
    }
}
