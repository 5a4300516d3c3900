//! The contexts of a command and of each write in it, and the result of a write.

use std::collections::BTreeSet;

use dancu_proto::error::rejection;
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
    /// All people whom it named or changed.
    pub(super) drafted: BTreeSet<u64>,
}

/// What a command is decided on.
pub(super) struct CommandContext<'a, V> {
    /// The register before the command.
    pub(super) view: &'a V,
    pub(super) counters: Counters,
    pub(super) origin: Origin<'a>,
}

impl<'a, V> CommandContext<'a, V> {
    /// The context of one of its writes.
    pub(super) fn write_context(&self, position: usize) -> WriteContext<'a> {
        let Self { counters, origin, .. } = *self;
        WriteContext { revision: counters.revision + 1, origin, position, counters, named: None }
    }
}

/// Where a write comes from.
#[derive(Clone, Copy)]
pub(super) struct Origin<'a> {
    /// The request context, with the writer.
    pub(super) context: &'a RequestContext,
    /// Random bytes from the leader.
    pub(super) entropy: &'a [u8],
    /// The writer's licence.
    pub(super) licence: &'a Licence,
}

/// The context that a write gives to its versions.
pub(super) struct WriteContext<'a> {
    /// The revision of its changes.
    pub(super) revision: u64,
    /// Where it comes from.
    pub(super) origin: Origin<'a>,
    /// Its position in a write set, from 0.
    pub(super) position: usize,
    /// The time, and the uid of a person that is added.
    pub(super) counters: Counters,
    /// People whom the same all-or-nothing batch has drafted so far, and who may not be named again.
    pub(super) named: Option<&'a BTreeSet<u64>>,
}

impl WriteContext<'_> {
    /// Rejects a person whom the batch has already named or changed.
    pub(super) fn once(&self, uid: u64, field: &str) -> Result<(), Rejection> {
        if self.named.is_some_and(|named| named.contains(&uid)) {
            let detail = "an all-or-nothing batch may change a person once, events included";
            return Err(rejection(ErrorReason::FieldInvalid, field, detail));
        }
        Ok(())
    }
}
