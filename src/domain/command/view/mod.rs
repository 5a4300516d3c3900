//! What a decision reads, and what it returns.

mod alias;
mod empty;
mod overlay;
mod rows;

use std::fmt;
use std::sync::Arc;

use dancu_messages::Message;
use dancu_proto::error::reject;
use dancu_proto::registry::{CivilAct, ErrorReason, Rejection};
use dancu_proto::store::{
    AuditLogRow, NodeRow, PersonRow, PersonalIdRow, PolicyRow, ReceiptKeysRow, Reply, reply,
};

pub(crate) use self::alias::name_of;
pub use self::alias::{Alias, aliases_of, leads_to};
pub use self::empty::Nobody;
pub use self::overlay::{Layer, Overlay};
pub(crate) use self::rows::RowAccess;
use crate::book::Index;
use crate::policy::{Policies, PolicyKey};

/// Read access to the registry for `decide`. All methods read from one consistent state. An error is a local fault and aborts
/// the decision.
pub trait View {
    /// Why a row could not be read.
    type Error: std::error::Error;

    /// The current record of a person.
    fn person(&self, uid: u64) -> Result<Option<Arc<PersonRow>>, Self::Error>;
    /// The newest version in the history that is older than a revision; `None` if there is none or it was compacted.
    /// The history does not contain the current version.
    fn version_before(&self, uid: u64, revision: u64) -> Result<Option<Arc<PersonRow>>, Self::Error>;
    /// The holder of a personal id, active or cancelled.
    fn personal_id(&self, number: &str) -> Result<Option<PersonalIdRow>, Self::Error>;
    /// The first `limit` holders of an alias, in ascending order. The number of holders of one CMND number is
    /// unbounded.
    fn holders(&self, alias: &Alias, limit: usize) -> Result<Vec<u64>, Self::Error>;
    /// The members of a household, in ascending order, including those whom a protection hides from [`View::holders`]. Only the
    /// limit on a household's size may depend on them.
    fn all_members(&self, file: &str) -> Result<Vec<u64>, Self::Error> {
        self.holders(&Alias::Household(file.to_owned()), usize::MAX)
    }
    /// People who have lost an alias. The list includes at least those whose last version with the alias is still in the history.
    /// It may include others, so a decision must check that version. The default suits a view without a history.
    fn former_holders(&self, _alias: &Alias) -> Result<Vec<u64>, Self::Error> {
        Ok(Vec::new())
    }
    /// The row of a node id, if it was assigned.
    fn node(&self, id: u64) -> Result<Option<NodeRow>, Self::Error>;
    /// The id of the member with this name, or `None` if no current member has it.
    fn live_node_named(&self, name: &str) -> Result<Option<u64>, Self::Error>;
    /// The latest checkpoint of a node's audit log, with its signing key.
    fn audit_log(&self, node_id: u64) -> Result<Option<AuditLogRow>, Self::Error>;
    /// A row of the policy table. A stored value of another kind than its key's is an error. Rules read typed keys: see
    /// [`crate::rows`].
    fn policy_row(&self, key: &PolicyKey) -> Result<Option<PolicyRow>, Self::Error>;
    /// The rows of an index of the register books whose positions begin with `prefix`, in order, each with its position. The default
    /// suits a view without books.
    #[doc(hidden)]
    fn book_index(&self, _index: Index<'_>, _prefix: &str) -> Result<Vec<(String, CivilAct)>, Self::Error> {
        Ok(Vec::new())
    }
    /// All agencies, procedures and policies.
    fn policies(&self) -> Arc<Policies>;
    /// The keys with which a node signed receipts.
    fn receipt_keys(&self, node_id: u64) -> Result<Option<ReceiptKeysRow>, Self::Error>;
}

/// The replicated counters. All are 0 in a fresh registry; the first uid and the first node id are 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// The revision of the last change: the number of changes so far.
    pub revision: u64,
    /// The uid of the next person; 0 counts as 1.
    pub next_person_uid: u64,
    /// The id of the next node; 0 counts as 1.
    pub next_node_id: u64,
    /// The timestamp of the batch being applied, in milliseconds since 1970. It never decreases.
    pub time_ms: u64,
    /// The number of people in the registry.
    pub persons: u64,
    /// The [cluster version](crate::level), which determines the rules. Storage sets it from the batch. It never decreases.
    pub level: u32,
}

/// A row to write. Storage executes effects in order.
#[derive(Clone, PartialEq)]
pub enum Effect {
    /// Writes a person's record; the previous version, if any, goes into the history.
    PutPerson {
        /// The new version.
        row: Arc<PersonRow>,
        /// The version that it replaces.
        previous: Option<Arc<PersonRow>>,
    },
    /// Writes the index row of a personal id.
    PutPersonalId {
        number: String,
        /// Its holder.
        row: PersonalIdRow,
    },
    /// Adds a holder of an alias.
    AddHolder {
        alias: Alias,
        /// The holder.
        uid: u64,
    },
    /// Removes a holder of an alias.
    RemoveHolder {
        alias: Alias,
        /// The holder.
        uid: u64,
    },
    /// Writes a node id's row.
    PutNode { id: u64, row: NodeRow },
    /// Writes the audit log row of a node.
    PutAuditLog {
        /// The node.
        id: u64,
        row: AuditLogRow,
    },
    /// Writes a row of the policy table. An empty row deletes it.
    PutPolicy { key: PolicyKey, row: PolicyRow },
    /// Writes the keys with which a node signs receipts.
    PutReceiptKeys {
        /// The node.
        id: u64,
        row: ReceiptKeysRow,
    },
}

/// Prints the kind of row and its internal id, never an identifier of a person.
impl fmt::Debug for Effect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::PutPerson { row, .. } => write!(f, "PutPerson({})", uid_of(row)),
            Self::PutPersonalId { row, .. } => write!(f, "PutPersonalId({})", row.person_uid),
            Self::AddHolder { uid, .. } => write!(f, "AddHolder({uid})"),
            Self::RemoveHolder { uid, .. } => write!(f, "RemoveHolder({uid})"),
            Self::PutNode { id, .. } => write!(f, "PutNode({id})"),
            Self::PutAuditLog { id, .. } => write!(f, "PutAuditLog({id})"),
            Self::PutPolicy { .. } => f.write_str("PutPolicy"),
            Self::PutReceiptKeys { id, .. } => write!(f, "PutReceiptKeys({id})"),
        }
    }
}

/// The result of a command.
#[derive(Clone, Debug, PartialEq)]
pub struct Decision {
    /// Rows to write; empty when nothing changed.
    pub effects: Vec<Effect>,
    pub reply: Reply,
    /// The counters afterwards.
    pub counters: Counters,
}

/// Why a decision ended early: a rejection, which becomes the reply, or a failed read of the view.
pub(crate) enum Stop<E> {
    Rejected(Rejection),
    View(E),
}

/// The result of a step towards a decision.
pub(crate) type Step<V, T = ()> = Result<T, Stop<<V as View>::Error>>;

impl<E> From<Rejection> for Stop<E> {
    fn from(rejection: Rejection) -> Self {
        Self::Rejected(rejection)
    }
}

impl<E> Stop<E> {
    pub(crate) fn rejected<T>(
        reason: ErrorReason,
        field: &str,
        detail: impl Into<Message>,
    ) -> Result<T, Self> {
        Err(Self::Rejected(reject(reason, field, detail)))
    }
}

pub(crate) fn decision(effects: Vec<Effect>, reply: reply::Reply, counters: Counters) -> Decision {
    Decision { effects, reply: Reply { reply: Some(reply), revision: counters.revision }, counters }
}

/// The uid in a row. Returns 0 for a row without a person, which storage never contains.
pub(crate) fn uid_of(row: &PersonRow) -> u64 {
    row.person.as_ref().map_or(0, |person| person.uid)
}

/// The revision of a version.
pub(crate) fn revision_of(row: &PersonRow) -> u64 {
    row.person.as_ref().map_or(0, |person| person.record_revision)
}

/// The next id of a counter. Ids start at 1, also while the counter is 0.
pub(crate) fn next(counter: u64) -> u64 {
    counter.max(1)
}
