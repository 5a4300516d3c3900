//! Types for evaluating a command (a request to change the registry). They hold the inputs, such as the sender and its
//! permissions, and the result of each write in the command.

use std::collections::BTreeSet;

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{ChangeRequestKind, ErrorReason, Rejection, RequestContext, Written};

use crate::command::view::{Counters, Effect};
use crate::policy::Permissions;

/// The result of one write.
pub(crate) struct Applied {
    /// The reply.
    pub(crate) written: Written,
    /// Whether it added a person.
    pub(crate) created: bool,
    /// The rows to write; none when nothing changed.
    pub(crate) effects: Vec<Effect>,
    /// The uids of all people that the write referred to or changed.
    pub(crate) drafted: BTreeSet<u64>,
}

/// The inputs for deciding a command.
pub(crate) struct CommandContext<'a, V> {
    /// The registry before the command.
    pub(crate) view: &'a V,
    pub(crate) counters: Counters,
    pub(crate) origin: Origin<'a>,
}

impl<'a, V> CommandContext<'a, V> {
    /// The context of the command's write at `position`.
    pub(crate) fn write_context(&self, position: usize) -> WriteContext<'a> {
        let Self { counters, origin, .. } = *self;
        WriteContext {
            revision: counters.revision + 1,
            origin,
            position,
            counters,
            named: None,
            request: None,
        }
    }
}

/// Where a write comes from.
#[derive(Clone, Copy)]
pub(crate) struct Origin<'a> {
    /// The request context, which identifies the writer.
    pub(crate) context: &'a RequestContext,
    /// Random bytes from the leader.
    pub(crate) entropy: &'a [u8],
    /// The writer's permissions.
    pub(crate) permissions: &'a Permissions,
}

/// The context of one write. It supplies the metadata of the versions that the write creates.
pub(crate) struct WriteContext<'a> {
    /// The revision of its changes.
    pub(crate) revision: u64,
    /// Where it comes from.
    pub(crate) origin: Origin<'a>,
    /// Its position in a write set, from 0.
    pub(crate) position: usize,
    /// The counters, which supply the time and the uid for a new person.
    pub(crate) counters: Counters,
    /// The people that earlier writes of the same all-or-nothing batch have drafted. They must not appear again.
    pub(crate) named: Option<&'a BTreeSet<u64>>,
    /// The kind of the change request in which a second officer approves the write, if any.
    pub(crate) request: Option<ChangeRequestKind>,
}

impl WriteContext<'_> {
    /// Rejects a person that an earlier write of the batch has referred to or changed.
    pub(crate) fn check_not_in_batch(&self, uid: u64, field: &str) -> Result<(), Rejection> {
        if self.named.is_some_and(|named| named.contains(&uid)) {
            let detail = api::BATCH_PERSON_REPEATED;
            return Err(reject(ErrorReason::FieldInvalid, field, detail));
        }
        Ok(())
    }
}
