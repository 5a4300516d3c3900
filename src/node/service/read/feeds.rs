//! Reads for feeds. These do not add people to the audit record; [`AuthorizedView::record_shown_person`] does.

use dancu_domain::feed::Sight;
use dancu_domain::feed::roster::{self, MemberKey, Slot, SubscribersKey};
use dancu_domain::feed::subscriptions::Subscribed;
use dancu_domain::fields::Fields;
use dancu_domain::policy::PolicyKey;
use dancu_domain::protection::Redaction;
use dancu_proto::registry::{ConsentRecord, DisclosedSubscription};
use dancu_proto::store::PersonRow;
use dancu_proto::store::policy_row::Row;

use super::{AuthorizedView, Changes};
use crate::raft::{AsOf, PlaceFilter, ReadError, ScanLimit};

/// Each method can fail with a [`ReadError`], and is described in `StateView` unless it is here.
impl AuthorizedView {
    pub fn changes_after(&self, revision: u64, limit: ScanLimit) -> Result<Changes, ReadError> {
        self.state.changes_after(revision, limit)
    }

    /// A page of all people as of a revision. May omit those who do not live in `place`.
    pub fn people_as_of(
        &self,
        revision: u64,
        place: Option<PlaceFilter<'_>>,
        uid: u64,
        limit: ScanLimit,
    ) -> Result<(Vec<PersonRow>, Option<u64>), ReadError> {
        self.state.clone().at(AsOf::Revision(revision))?.people_in(place, uid, limit)
    }

    /// One record as of a revision.
    pub fn person_as_of(&self, revision: u64, uid: u64) -> Result<Option<PersonRow>, ReadError> {
        let version = self.state.clone().at(AsOf::Revision(revision))?.person_for_feed(uid)?;
        Ok(version.and_then(|(row, further)| redact(row, further)))
    }

    /// The version at a revision of a record, or of the one that it had been merged into, with the further redaction that a feed must
    /// apply.
    fn survivor(&self, mut uid: u64, revision: u64) -> Result<Option<(PersonRow, Redaction)>, ReadError> {
        let then =
            self.state.clone().of_fields(Fields::ALL).at(AsOf::Revision(revision.min(self.revision())))?;
        loop {
            // A sealed version may still lead to a survivor.
            let version = then.person_for_feed(uid)?;
            let person = version.as_ref().and_then(|(row, _)| row.person.as_ref());
            match person.map_or_else(|| then.merge_target(uid), |person| Ok(Some(person.merged_into)))? {
                Some(survivor @ 1..) => uid = survivor,
                _ => return Ok(version),
            }
        }
    }

    pub fn has_consent_index(&self) -> Result<bool, ReadError> {
        self.state.has_consent_index()
    }

    pub fn roster(&self, name: &str, from: Slot, limit: usize) -> Result<Vec<Slot>, ReadError> {
        self.state.roster(name, from, limit)
    }

    pub fn consenting_from(
        &self,
        uid: u64,
        limit: ScanLimit,
        is_wanted: impl Fn(&ConsentRecord) -> bool,
    ) -> Result<(Vec<u64>, Option<u64>), ReadError> {
        self.state.consenting_from(uid, limit, is_wanted)
    }

    pub fn deleted_consents_until_ms(&self) -> Result<u64, ReadError> {
        self.state.deleted_consents_until_ms()
    }

    /// Index and time of the last log entry of this view.
    pub fn log_position(&self) -> (u64, u64) {
        self.state.log_position()
    }

    /// The feeds that follow a person and are not withheld, each with the revision of its earliest subscription.
    pub fn subscriptions_to(
        &self,
        uid: u64,
        now_ms: u64,
    ) -> Result<Vec<(DisclosedSubscription, u64)>, ReadError> {
        let subscribers = self.row(&SubscribersKey(uid))?.unwrap_or_default().subscribers;
        let mut all = Vec::new();
        for feed in self.state.policies().feeds().filter(|feed| feed.max_subscriptions > 0) {
            let (name, mut periods) = (roster::name_of(feed), Vec::new());
            for subscriber in subscribers.iter().filter(|it| it.roster == name) {
                let member =
                    self.row(&MemberKey { roster: &name, member: subscriber.member })?.unwrap_or_default();
                if let Some(it) =
                    roster::subscription(&member, now_ms).filter(|it| it.withheld_until_ms <= now_ms)
                    && self
                        .survivor_at(it.records[0], u64::MAX)?
                        .and_then(|row| row.person)
                        .is_some_and(|it| it.uid == uid)
                {
                    periods.push((it.since_ms, it.since_revision, member.until_ms));
                }
            }
            let Some(&(since_ms, revision, _)) = periods.iter().min() else { continue };
            let until_ms = periods.iter().map(|period| period.2).max().unwrap_or(0);
            let (agency_id, purpose) = (feed.agency_id.clone(), feed.purpose.clone());
            let agency_name = self.agency_name(&agency_id);
            all.push((
                DisclosedSubscription { agency_id, agency_name, purpose, since_ms, until_ms },
                revision,
            ));
        }
        Ok(all)
    }
}

impl Sight for AuthorizedView {
    type Error = ReadError;

    fn person(&self, uid: u64) -> Result<Option<PersonRow>, ReadError> {
        self.state.person(uid)
    }

    fn consents(&self, uid: u64) -> Result<Vec<ConsentRecord>, ReadError> {
        self.state.consents_of(uid)
    }
}

impl Subscribed for AuthorizedView {
    type Error = ReadError;

    fn policy_row(&self, key: &PolicyKey) -> Result<Option<Row>, ReadError> {
        self.state.policy_row(key)
    }

    fn has_kept_standing(&self, uid: u64, since: u64, until: u64) -> Result<bool, ReadError> {
        self.state.has_kept_standing(uid, since, until)
    }

    fn survivor_at(&self, uid: u64, revision: u64) -> Result<Option<PersonRow>, ReadError> {
        Ok(self.survivor(uid, revision)?.and_then(|(row, further)| redact(row, further)))
    }

    /// Both versions are redacted alike, or the beginning and the end of a protection would look like moves.
    fn survivors_around(&self, uid: u64, revision: u64) -> Result<[Option<PersonRow>; 2], ReadError> {
        let Some((after, further)) = self.survivor(uid, revision)? else { return Ok([None, None]) };
        let before = self.survivor(uid, revision - 1)?.and_then(|(row, _)| redact(row, further));
        Ok([before, redact(after, further)])
    }
}

/// Applies a further redaction. Without one, the row keeps the protections that the caller may see.
fn redact(row: PersonRow, further: Redaction) -> Option<PersonRow> {
    if further.is_active() { further.redact(row) } else { Some(row) }
}
