//! The rows of change requests. [`Files::save`] is the only way to write a request, and derives all other rows from it: its queues,
//! the marks on its person, and the count of its agency.

use std::collections::BTreeSet;

use dancu_proto::registry::{
    ChangeRequest, ChangeRequestKind as Kind, ChangeRequestState as State, Person, RequestContext,
};
use dancu_proto::store::{Blank, ChangeRequestRow, OpenRequest, PersonRequestsRow, ProposedChange};
use dancu_sha256::Sha256;

use crate::command::view::RowAccess as _;
use crate::command::view::{Effect, Overlay, Step, Stop, View};
use crate::date::day_in_viet_nam;
use crate::requests::{
    ChangeRequestKey, OpenRequestsKey, QueuedKey, RequestsOfKey, is_open, queue_of_proposals,
    queue_of_submitter, queues_of, submitter, uncorrected,
};
use crate::rows::RowKey;

/// The characters of an ID after the day: Crockford's base 32, which has no two that look alike.
const ALPHABET: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";
/// How many of them an ID has.
const ID_LETTERS: usize = 8;

/// A request and what the registry keeps about it. Unlike in the row, the request is always present.
pub(super) struct Filed {
    pub request: ChangeRequest,
    pub row: ChangeRequestRow,
}

/// The stored requests, including the effects so far.
pub(super) struct Files<'a, V: View> {
    pub view: Overlay<'a, V>,
    pub effects: Vec<Effect>,
}

impl<'a, V: View> Files<'a, V> {
    pub fn new(view: &'a V) -> Self {
        Self { view: Overlay::new(view), effects: Vec::new() }
    }

    /// Adds effects, which later reads see.
    pub fn apply(&mut self, effects: Vec<Effect>) {
        self.view.apply(&effects);
        self.effects.extend(effects);
    }

    fn row<K: RowKey>(&self, key: &K) -> Step<V, Option<K::Value>> {
        key.read(&self.view).map_err(Stop::View)
    }

    /// Writes a row, or deletes it.
    fn put<K: RowKey>(&mut self, key: &K, value: Option<K::Value>) {
        self.apply(vec![key.set(value)]);
    }

    pub fn get(&self, id: &str) -> Step<V, Option<Filed>> {
        let Some(mut row) = self.row(&ChangeRequestKey(id))? else { return Ok(None) };
        Ok(row.request.take().map(|request| Filed { request, row: *row }))
    }

    fn marks(&self, uid: u64) -> Step<V, Vec<OpenRequest>> {
        Ok(self.row(&RequestsOfKey(uid))?.unwrap_or_default().requests)
    }

    /// The open requests about a person.
    pub fn about(&self, uid: u64) -> Step<V, Vec<Filed>> {
        self.marks(uid)?
            .iter()
            .filter(|open| !open.is_about_other)
            .filter_map(|open| self.get(&open.id).transpose())
            .collect()
    }

    /// The number of open requests that an agency has submitted.
    pub fn open_count(&self, agency: &str) -> Step<V, u32> {
        Ok(self.row(&OpenRequestsKey(agency))?.unwrap_or_default())
    }

    /// The stored record that a uid leads to, after any merges. Empty for uid 0.
    pub fn person(&self, mut uid: u64) -> Step<V, Person> {
        loop {
            let row = self.view.person(uid).map_err(Stop::View)?;
            match row.and_then(|row| row.person.clone()).unwrap_or_default() {
                Person { merged_into: survivor @ 1.., .. } => uid = survivor,
                person => return Ok(person),
            }
        }
    }

    /// An unused ID for a request that this call opens.
    pub fn new_id(&self, context: &RequestContext, time_ms: u64) -> Step<V, String> {
        let day = day_in_viet_nam(time_ms);
        let seed = format!("{time_ms} {} {}", context.agency_id, context.request_id);
        let mut hash = Sha256::new().chain_update(seed).finalize();
        loop {
            let letters = hash[..ID_LETTERS].iter().map(|byte| char::from(ALPHABET[usize::from(byte % 32)]));
            let id = format!("{:04}{:02}{:02}-{}", day.year, day.month, day.day, letters.collect::<String>());
            if self.get(&id)?.is_none() {
                return Ok(id);
            }
            hash = Sha256::new().chain_update(hash).finalize();
        }
    }

    /// Stores a new or changed request.
    pub fn save(&mut self, Filed { mut request, mut row }: Filed) -> Step<V, ChangeRequest> {
        let was_open = self.get(&request.id)?.is_some_and(|before| is_open(&before.request));
        if request.state() != State::AwaitingApproval {
            (request.write, request.confirmed) = (None, Vec::new());
        }
        if let Some(agency) = submitter(&request).filter(|_| was_open != is_open(&request)) {
            let count = self.open_count(agency)?.saturating_add_signed(if was_open { -1 } else { 1 });
            self.put(&OpenRequestsKey(agency), Some(count));
        }
        let (before, after) = (BTreeSet::from_iter(row.queues), self.queues(&request)?);
        for queue in before.symmetric_difference(&after) {
            self.put(&QueuedKey { queue, id: &request.id }, after.contains(queue).then_some(Blank {}));
        }
        // The marks of an earlier proposal are removed along with those of a decided one.
        let earlier = self.get(&request.id)?.map(|it| it.row.changes).unwrap_or_default();
        if request.state() != State::AwaitingApproval {
            row.changes.clear();
        }
        let changed = earlier.iter().chain(&row.changes).map(|change| change.person_uid);
        for uid in changed.chain([request.person_uid]).collect::<BTreeSet<_>>() {
            self.mark(uid, &request, &row.changes)?;
        }
        (row.queues, row.request) = (after.into_iter().collect(), Some(request.clone()));
        self.put(&ChangeRequestKey(&request.id), Some(row.into()));
        Ok(request)
    }

    fn queues(&self, request: &ChangeRequest) -> Step<V, BTreeSet<String>> {
        let mut queues = BTreeSet::from_iter(submitter(request).map(queue_of_submitter));
        if is_open(request) {
            queues.extend(queues_of(&self.person(request.person_uid)?).into_iter().map(str::to_owned));
            queues.extend(
                submitter(request).filter(|_| request.kind() == Kind::Proposal).map(queue_of_proposals),
            );
        }
        Ok(queues)
    }

    /// Updates what a person's list of open requests says about one request. `changes` are those of its proposed write.
    fn mark(&mut self, uid: u64, request: &ChangeRequest, changes: &[ProposedChange]) -> Step<V> {
        if uid == 0 {
            return Ok(());
        }
        let is_about_other = uid != request.person_uid;
        let is_accepted = request.state() != State::Reported && !is_about_other;
        let reported = uncorrected(request).filter(|_| is_accepted).map(i32::from);
        let proposed =
            changes.iter().filter(|it| it.person_uid == uid).flat_map(|it| it.fields.iter().copied());
        let under_review: Vec<_> = reported.chain(proposed).collect();

        let mut requests = self.marks(uid)?;
        requests.retain(|open| open.id != request.id);
        if is_open(request) && (!is_about_other || !under_review.is_empty()) {
            requests.push(OpenRequest { id: request.id.clone(), under_review, is_about_other });
        }
        let row = (!requests.is_empty()).then_some(PersonRequestsRow { requests });
        self.put(&RequestsOfKey(uid), row);
        Ok(())
    }

    /// Moves a request from its person to another record.
    pub fn reassign(&mut self, mut filed: Filed, uid: u64) -> Step<V> {
        let withdrawn = ChangeRequest { state: State::Withdrawn.into(), ..filed.request.clone() };
        self.mark(withdrawn.person_uid, &withdrawn, &[])?;
        filed.request.person_uid = uid;
        self.save(filed).map(drop)
    }
}
