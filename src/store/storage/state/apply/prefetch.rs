//! Issues disk reads in parallel, ahead of work that would otherwise wait for them one at a time: the leader's decisions, and
//! applying entries.
//!
//! A prefetch only fills caches. It ignores errors, because the real read reports them, and it never affects a result.

use bytes::Bytes;
use dancu_domain::command;
use dancu_proto::store::Command;

use crate::storage::state::database::staged::Tables;
use crate::storage::state::handle::{Live, StateStore};
use crate::storage::state::tables::{Table, request_key};

impl StateStore {
    /// Decides a command on the applied state and discards the result, so that the rows that it reads are in the caches.
    pub fn dry_run(&self, command: &Command) {
        let Live { generation, position } = self.live();
        if let Some(context) = command.context.as_ref().filter(|context| !context.request_id.is_empty()) {
            drop(generation.value(Table::Request, &request_key(&context.agency_id, &context.request_id)));
        }
        let mut tables = Tables::new(&generation);
        tables.policies = Some(position.policies.clone());
        drop(command::decide(&tables, position.counters, command));
    }

    /// Prepares an entry that is about to be applied, and starts reading the records that it replaces if they are likely to need the
    /// disk. `changes` is an encoded `store::Changes`. Does not wait.
    pub fn prefetch_replaced(&self, changes: &Bytes) {
        self.live().generation.prepared.receive(changes);
    }
}
