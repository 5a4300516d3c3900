//! Evaluates commands. A command is a request to change the registry. The pure function `decide` computes the changes that a
//! command causes, and applies none of them. In this crate, to *decide* a command means this evaluation, not Raft consensus.
//!
//! `decide` takes the command, a `View` (read access to the stored rows), and the registry's `Counters`. One of these counters
//! is the *revision*, which counts the changes to the registry. The result is a [`Decision`], which has three parts:
//!
//! * The *effects* are the rows to write, in order.
//! * The *reply* is the response to the client. It is stored under the request id, and is returned again if the request is
//!   retried.
//! * The *counters* are the values of the `Counters` after the command.
//!
//! There are five kinds of command:
//!
//! * A **write** changes people's records. It can add a person, update or deactivate a record, record a life event, or merge two
//!   records. It can also change a personal id, a document or an electronic identity account. A write is atomic across all
//!   records that it touches, and its outcome is either `Written` or `Rejected`.
//! * A **write set** contains several writes, and has one of two modes:
//!   * In mode EACH, the writes are evaluated in order. Each one sees the effects of the previous ones, and a rejection does
//!     not stop the rest.
//!   * In mode ALL_OR_NOTHING, each person may appear only once. If any write is rejected, nothing is written: that write
//!     reports its reason, and the others report BATCH_ABORTED.
//! * A **check** evaluates a write and reports its outcome, but has no effects and advances no counter.
//! * A **step of a change request** changes the request. An approval or a correction also applies a write.
//! * The **other commands** change no person's record and do not advance the revision. Some allocate and retire node ids. Some
//!   store the signed root hash of a node's audit log (a checkpoint), or the key with which a node signs verification results
//!   (receipts). The rest update access control: policies, consents, call quotas and guess budgets (limits on failed
//!   verification attempts).
//!
//! If a command comes from an agency that authenticated with its certificate, it has the flag `licensed`, and its writes are
//! checked against the agency's policies. If any write is not permitted, the whole command is rejected.
//!
//! A change advances the revision, and each changed record stores the new value as its `record_revision`. Two changes to one
//! person never share a revision. However, all people changed by one event or one all-or-nothing write set get the same
//! revision. If a record already has the requested content, the reply has `changed: false` and no counter advances.
//!
//! When a personal id is removed or replaced, the old id moves to the record's list `cancelled_personal_ids`, so that a lookup
//! by that id still finds the person. An update cannot remove an id from that list (see [`aliases`]).
//!
//! # Terms
//!
//! * A **link** is a family relation between two registered people, which is stored in both of their records. A **stated**
//!   relation only repeats what a document says about a relative, who need not be registered.
//! * A **credential** is a card, license or certificate that was issued to a person.
//! * A **residence file** is the number that identifies a household.
//! * A record is **in use** unless it has been deactivated or merged into another record.
//! * A **plausibility warning** (`Doubt`) marks a write that is probably a mistake but may be correct.
//! * The **writer** is the agency that sent the command.
//!
//! # Files
//!
//! | file | contents |
//! |---|---|
//! | `mod.rs` | the interface and the counters |
//! | `set.rs` | write sets |
//! | `check_write.rs` | evaluates a write without applying it |
//! | `trail.rs` | the audit record of the applied writes |
//! | `write.rs` | dispatches one write to its operation |
//! | `create.rs`, `replace.rs`, `patch.rs` | add a record, replace it, or replace the fields in an update mask |
//! | `birth.rs`, `death.rs`, `marriage.rs`, `divorce.rs`, `residence.rs`, `stay.rs`, `nationality.rs`, `correction.rs`, `adoption.rs` | life events |
//! | `couple.rs` | keeps a marriage the same in the facts of both spouses |
//! | `legacy/` | life events before cluster version 5 |
//! | `inheritance.rs` | the values that a newborn gets from the parents |
//! | `spouse.rs` | finds a person's registered spouse, including for imported records |
//! | `household.rs` | updates the other members of a household after an event |
//! | `annul/` | annuls a fact or a merge, and revives a personal id |
//! | `merge.rs`, `status.rs` | merge duplicate records; deactivate or reactivate a record |
//! | `numbers.rs`, `credential.rs`, `eid.rs` | generated personal ids, credentials, and electronic identity accounts |
//! | `certificate.rs` | birth and marriage certificates, whose numbers can have several holders |
//! | `protection.rs` | orders and lifts the protections of people at risk |
//! | `veiled.rs` | hides protected data from the rules, and keeps it in the rows to write |
//! | `context.rs` | the inputs and the result of evaluating a write |
//! | `drafts.rs` | working copies of the records that a write changes |
//! | `finish.rs` | checks those copies and turns them into effects |
//! | `links.rs` | helpers for links |
//! | `protected_fields.rs` | fields that callers may not write |
//! | `checks.rs` | consistency rules between a changed record and the rest of the registry |
//! | `lost_update.rs` | rejects a write that would overwrite a value that changed after the sender read it |
//! | `doubt.rs` | plausibility warnings |
//! | `duplicates.rs`, `identity.rs` | detect records that may belong to the same person |
//! | `aliases.rs` | the secondary indexes by number, household and name |
//! | `node.rs` | node ids |
//! | `restriction.rs`, `shares.rs` | the assignments of nodes that do not vote, and their daily shares |
//! | `administration.rs` | describes changes of policies, consents and members for the audit trail |
//! | `requests/` | change requests: reports, proposals and approvals |
//! | `policy.rs` | policies, consents, guess budgets and call quotas |
//! | `checkpoint.rs` | checkpoints of the nodes' audit logs |
//! | `receipt_key.rs` | the keys with which nodes sign receipts |
//! | `recovery.rs` | starts a cluster that continues the registry of an earlier one |
//! | `overlay.rs` | a view that includes effects that have not been written yet |
//! | `empty_view.rs` | a view of an empty registry |
//! | `shared_key.rs` | finds the new people who may conflict with each other; all others can be added in any order |
//!
//! # Deliberately absent
//!
//! * Deduplication. The storage layer looks up the request id, and calls `decide` only if the id is new.
//! * Compaction of old record versions, and the index of residents. They depend only on the stored tables, so the storage layer
//!   maintains them without calling `decide`.
//! * A clock. Commands arrive in timestamped batches. The storage layer copies the batch's timestamp to `Counters::time_ms`, and
//!   `decide` uses that as the current time.

mod administration;
mod adoption;
mod aliases;
mod annul;
mod birth;
mod certificate;
mod check_write;
mod checkpoint;
mod checks;
mod chronology;
#[cfg(test)]
mod consequence_tests;
mod context;
mod correction;
mod couple;
mod create;
mod credential;
mod death;
mod divorce;
mod doubt;
#[cfg(test)]
mod doubt_tests;
mod drafts;
mod duplicates;
#[cfg(test)]
mod edition_tests;
mod eid;
mod empty_view;
#[cfg(test)]
mod event_tests;
#[cfg(test)]
mod fact_tests;
mod finish;
mod household;
#[cfg(test)]
mod household_tests;
mod identity;
mod inheritance;
mod legacy;
mod links;
mod lost_update;
mod marriage;
#[cfg(test)]
mod marriage_tests;
mod merge;
#[cfg(test)]
mod model;
mod nationality;
mod node;
mod numbers;
mod overlay;
pub(crate) mod patch;
#[cfg(test)]
mod people_tests;
mod plates;
mod policy;
#[cfg(test)]
mod policy_tests;
#[cfg(test)]
mod properties;
mod protected_fields;
mod protection;
#[cfg(test)]
mod protection_tests;
#[cfg(test)]
mod random_events;
#[cfg(test)]
mod random_facts;
#[cfg(test)]
mod reach_tests;
mod receipt_key;
mod recovery;
mod replace;
mod requests;
mod residence;
mod restriction;
#[cfg(test)]
mod restriction_tests;
mod set;
mod shared_key;
mod shares;
mod spouse;
mod status;
mod stay;
#[cfg(test)]
mod tests;
mod trail;
#[cfg(test)]
mod trail_tests;
#[cfg(test)]
mod unusual_tests;
mod veiled;
#[cfg(test)]
mod view_tests;
mod write;

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

#[doc(hidden)]
pub use administration::{accepted_change, requested_change};
pub use aliases::{Alias, aliases_of, leads_to};
pub use annul::is_annulment;
use context::{CommandContext, Origin};
pub use couple::is_stated_spouse;
pub use dancu_proto::error::doubt_text;
pub use empty_view::Nobody;
pub use identity::may_be_one;
pub use numbers::entropy_bytes;
pub use overlay::{Layer, Overlay};
pub use recovery::SKIPPED_UIDS;
pub use shared_key::SharedKey;
use trail::Trail;
#[doc(hidden)]
pub use trail::kind_of_write;
use veiled::Veiled;

use dancu_messages::{Message, api};
use dancu_proto::error::reject;
use dancu_proto::registry::{AccessRecord, ErrorReason, Person, Rejection, RequestContext};
use dancu_proto::store::command::Op;
use dancu_proto::store::{
    AuditLogRow, Command, NodeRow, PersonRow, PersonalIdRow, PolicyRow, ReceiptKeysRow, Reply, reply,
};

use super::policy::{Licence, Policies, PolicyKey};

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
    /// A row of the policy table.
    fn policy_row(&self, key: &PolicyKey) -> Result<Option<PolicyRow>, Self::Error>;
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
    /// The [cluster version](super::level), which determines the rules. Storage sets it from the batch. It never decreases.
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

/// Decides a command. The same rows, counters and command produce the same decision on every node. A malformed command is
/// rejected. An error is returned only if the view fails.
pub fn decide<V: View>(view: &V, counters: Counters, command: &Command) -> Result<Decision, V::Error> {
    decide_into(view, counters, command, &mut Trail::default())
}

/// Like [`decide`], but also returns the audit record of the writes that the command applies. The caller assigns its position.
pub fn decide_with_record<V: View>(
    view: &V,
    counters: Counters,
    command: &Command,
) -> Result<(Decision, Option<AccessRecord>), V::Error> {
    let mut trail = Trail::at(counters.level);
    let decision = decide_into(view, counters, command, &mut trail)?;
    let record = trail.into_record(command, decision.counters);
    Ok((decision, record))
}

fn decide_into<V: View>(
    view: &V,
    counters: Counters,
    command: &Command,
    trail: &mut Trail,
) -> Result<Decision, V::Error> {
    let known = annul::as_decoded_by_oldest_build(command, counters.level);
    let command = known.as_ref();
    let mut context = command.context.as_ref().map(Cow::Borrowed).unwrap_or_default();
    if counters.level == 0 && !context.confirmed.is_empty() {
        // Builds that predate plausibility warnings do not store confirmations with a version.
        context.to_mut().confirmed.clear();
    }
    match try_decide(view, counters, command, &context, trail) {
        Ok(decision) => Ok(decision),
        Err(Stop::Rejected(rejection)) => {
            trail.abort();
            Ok(decision(Vec::new(), reply::Reply::Rejected(rejection), counters))
        }
        Err(Stop::View(error)) => Err(error),
    }
}

/// Decides whether to add a person on behalf of an unrestricted writer whose context is already validated. This is equivalent to
/// a `CreatePerson` with `accept_existing`, but avoids copying the record, which matters when adding millions of people.
pub fn add<V: View>(
    view: &V,
    counters: Counters,
    context: &RequestContext,
    person: Person,
) -> Result<Result<Vec<Effect>, Rejection>, V::Error> {
    let origin = Origin { context, entropy: &[], licence: &Licence::everything() };
    let stamp = CommandContext { view, counters, origin }.write_context(0);
    match write::add(view, &stamp, person) {
        Ok(applied) => Ok(Ok(applied.effects)),
        Err(Stop::Rejected(why)) => Ok(Err(why)),
        Err(Stop::View(error)) => Err(error),
    }
}

fn try_decide<V: View>(
    view: &V,
    counters: Counters,
    command: &Command,
    context: &RequestContext,
    trail: &mut Trail,
) -> Step<V, Decision> {
    let is_known = |op: &&Op| match op {
        Op::LiftGuesses(_) | Op::ApplyPolicies(_) => counters.level > 0,
        Op::CheckWrite(_) | Op::CountReads(_) => counters.level >= super::level::VERSION_4,
        Op::SubmitChangeRequest(_) | Op::DecideChangeRequest(_) => counters.level >= super::level::FACTS,
        _ => true,
    };
    let Some(op) = command.op.as_ref().filter(is_known) else {
        // This matches the reply of a build that does not know the operation.
        return Stop::rejected(ErrorReason::FieldInvalid, "op", api::COMMAND_EMPTY);
    };
    if super::level::is_read_only(counters.level) && !command.writes().is_empty() {
        return Stop::rejected(
            ErrorReason::ClusterState,
            "",
            api::WriteNeedsClusterVersion { current: counters.level },
        );
    }
    let licence = policy::licence(view, counters, context, command.licensed)?;
    trail.under(&licence, counters.time_ms);
    let origin = Origin { context, entropy: &command.entropy, licence: &licence };
    // Each write gets a veiled view of its own, over the effects of the earlier writes of its set.
    let stored = &CommandContext { view, counters, origin };
    let at = &CommandContext { view: &Veiled::new(view, &licence, counters), counters, origin };
    let decided = match op {
        Op::Write(write) => set::one(stored, write, trail),
        Op::WriteSet(set) => set::several(stored, set, trail),
        Op::CheckWrite(write) => check_write::decide(stored, write, command.preview),
        Op::SubmitChangeRequest(asked) => requests::submit(stored, asked, trail),
        Op::DecideChangeRequest(asked) => requests::decide(stored, asked, trail),
        Op::GrantConsent(grant) => policy::grant(at, grant),
        Op::WithdrawConsent(id) => policy::withdraw(at, id),
        Op::PutPolicy(put) => policy::put(at, put),
        Op::ApplyPolicies(asked) => policy::apply(at, asked),
        Op::SuspendAgency(asked) => policy::suspend(at, asked),
        Op::LiftGuesses(asked) => policy::lift(at, asked),
        Op::ChargeGuesses(charge) => policy::charge(at, charge),
        Op::ReserveCalls(calls) => policy::reserve(at, *calls),
        Op::CountReads(reads) => policy::count_reads(at, reads),
        Op::CompactHistory(_) | Op::IndexResidents(_) => {
            let detail = api::COMMAND_COMPACTION_NOT_ALONE;
            Stop::rejected(ErrorReason::FieldInvalid, "op", detail)
        }
        Op::AllocateNode(allocate) => node::allocate(view, counters, allocate),
        Op::RetireNode(retire) => node::retire(view, counters, retire),
        Op::AuditCheckpoint(given) => checkpoint::commit(view, counters, given),
        Op::ReceiptKey(given) => receipt_key::take(view, counters, given),
        Op::BeginCluster(asked) => recovery::begin::<V>(counters, asked),
        Op::ConfirmRecovery(_) => recovery::confirm(view, counters),
        Op::Restrict(enabled) => restriction::switch(at, *enabled),
        Op::AssignNode(assignment) => restriction::assign(at, assignment),
        Op::WithdrawReceiptKeys(node_id) => restriction::withdraw_keys(at, *node_id),
        Op::RecordMembership(_) => Ok(decision(Vec::new(), reply::Reply::PolicyChanged(true), counters)),
    }?;
    trail.add_administration(command, &decided.reply)?;
    shares::charge(stored, command, decided)
}

/// Why a decision ended early: a rejection, which becomes the reply, or a failed read of the view.
enum Stop<E> {
    Rejected(Rejection),
    View(E),
}

/// The result of a step towards a decision.
type Step<V, T = ()> = Result<T, Stop<<V as View>::Error>>;

impl<E> From<Rejection> for Stop<E> {
    fn from(rejection: Rejection) -> Self {
        Self::Rejected(rejection)
    }
}

impl<E> Stop<E> {
    fn rejected<T>(reason: ErrorReason, field: &str, detail: impl Into<Message>) -> Result<T, Self> {
        Err(Self::Rejected(reject(reason, field, detail)))
    }
}

fn decision(effects: Vec<Effect>, reply: reply::Reply, counters: Counters) -> Decision {
    Decision { effects, reply: Reply { reply: Some(reply), revision: counters.revision }, counters }
}

/// The uid in a row. Returns 0 for a row without a person, which storage never contains.
fn uid_of(row: &PersonRow) -> u64 {
    row.person.as_ref().map_or(0, |person| person.uid)
}

/// The revision of a version.
fn revision_of(row: &PersonRow) -> u64 {
    row.person.as_ref().map_or(0, |person| person.record_revision)
}

/// The next id of a counter. Ids start at 1, also while the counter is 0.
fn next(counter: u64) -> u64 {
    counter.max(1)
}
