//! Redacts the scans behind feeds and statistics. Reading all people takes no more rows than without protections, and neither does
//! a feed that is up to date. A scan of older changes also reads the current record of each person.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use dancu_domain::feed::PersonChange;
use dancu_domain::feed::roster::Slot;
use dancu_domain::fields::Fields;
use dancu_domain::protection::{Redaction, Resend};
use dancu_domain::rows::{PolicyKey, RowKey};
use dancu_proto::registry::{ConsentRecord, Person, PersonField};
use dancu_proto::store::PersonRow;
use dancu_proto::store::policy_row::Row;

use super::{Hidden, Records, Sight};
use crate::raft::{AsOf, ChangeScan, PlaceFilter, ReadError, ScanLimit};

/// Changes as the caller may see them.
pub(in crate::service) struct Changes {
    pub scan: Arc<ChangeScan>,
    /// By position in the scan.
    resends: BTreeMap<usize, Resend>,
}

impl Changes {
    /// Each change, with what a feed must send for it in any case.
    pub fn iter(&self) -> impl Iterator<Item = (&PersonChange, Resend)> {
        let resend = |position| self.resends.get(&position).copied().unwrap_or(Resend::NOTHING);
        self.scan.changes.iter().enumerate().map(move |(position, change)| (change, resend(position)))
    }
}

impl Records {
    /// What a feed hides of a stored version, besides what is hidden today.
    fn hidden_when_written(&self, row: &PersonRow) -> Redaction {
        if matches!(self.sight, Sight::Redacted) {
            Redaction::when_written(row)
        } else {
            Redaction::default()
        }
    }

    /// Like [`Records::person`], with the further redaction that a feed must apply.
    pub fn person_for_feed(&self, uid: u64) -> Result<Option<(PersonRow, Redaction)>, ReadError> {
        let Some(row) = self.state.person(uid)? else { return Ok(None) };
        let further = self.hidden_when_written(&row);
        Ok(self.shown(row)?.map(|row| (row, further)))
    }

    /// May omit people who do not live in `place`, now and at this revision.
    pub fn people_in(
        &self,
        place: Option<PlaceFilter<'_>>,
        uid: u64,
        limit: ScanLimit,
    ) -> Result<(Vec<PersonRow>, Option<u64>), ReadError> {
        if matches!(self.sight, Sight::CountedWhole) {
            return self.state.people_in(place, uid, limit);
        }
        let then = place.map(|place| move |now: &Person| now.record_revision > self.revision() || place(now));
        let place = then.as_ref().map(|it| it as PlaceFilter<'_>);
        let (rows, next) = self.clone().at_newest().state.people_in(place, uid, limit)?;
        let mut people = Vec::with_capacity(rows.len());
        for row in rows {
            let Some(current) = &row.person else { continue };
            let (mut hidden, row) = if current.record_revision <= self.revision() {
                (self.hidden(current, current)?, row)
            } else {
                // Without a version, this person was added after the revision, and so were all that follow.
                let Some(earlier) = self.state.person(current.uid)? else { return Ok((people, None)) };
                (self.hidden(earlier.person.as_ref().unwrap_or(current), current)?, earlier)
            };
            hidden.redaction = hidden.redaction.union(self.hidden_when_written(&row));
            people.extend(self.without(&hidden, row));
        }
        Ok((people, next))
    }

    pub fn changes_after(&self, revision: u64, limit: ScanLimit) -> Result<Changes, ReadError> {
        let (scan, mut resends) = (self.state.changes_after(revision, limit)?, BTreeMap::new());
        let mut affected = self.affected(&scan)?;
        if affected.is_empty() {
            return Ok(Changes { scan, resends });
        }
        // Other callers share the scan, so it must be copied.
        let mut changes = Vec::with_capacity(scan.changes.len());
        for (position, change) in scan.changes.iter().enumerate() {
            let Some(hidden) = affected.remove(&position) else {
                changes.push(change.clone());
                continue;
            };
            if let Some(shown) = self.shown_change(change, &hidden) {
                resends.insert(changes.len(), self.resend(change, &hidden));
                changes.push(shown);
            }
        }
        Ok(Changes { scan: Arc::new(ChangeScan { changes, through: scan.through }), resends })
    }

    /// The changes of a scan that involve a protection, by position, with what is hidden before and after each.
    fn affected(&self, scan: &ChangeScan) -> Result<BTreeMap<usize, [Hidden; 2]>, ReadError> {
        let mut affected = BTreeMap::new();
        if matches!(self.sight, Sight::CountedWhole) {
            return Ok(affected);
        }
        // If the scan reaches the newest state, each person's last version in it is the current one.
        let complete = scan.changes.iter().filter(|_| scan.through == self.newest().revision());
        let latest: HashMap<u64, &Person> =
            complete.filter_map(|change| change.after.person.as_ref()).map(|it| (it.uid, it)).collect();
        for (position, change) in scan.changes.iter().enumerate() {
            let Some(after) = &change.after.person else { continue };
            let before = change.before.as_ref().and_then(|row| row.person.as_ref()).unwrap_or(after);
            let current = match latest.get(&after.uid) {
                Some(current) => Cow::Borrowed(*current),
                None => Cow::Owned(self.current_record(after.uid)?),
            };
            let mut hidden = [self.hidden(before, &current)?, self.hidden(after, &current)?];
            for side in &mut hidden {
                side.redaction = side.redaction.union(self.hidden_when_written(&change.after));
            }
            if !after.protections.is_empty() || hidden.iter().any(|it| *it != Hidden::default()) {
                affected.insert(position, hidden);
            }
        }
        Ok(affected)
    }

    /// `None` if the new version is sealed. Of a sealed record that is merged, only that fact remains, so that it leaves the feeds.
    fn shown_change(&self, change: &PersonChange, [before, after]: &[Hidden; 2]) -> Option<PersonChange> {
        let merged = || {
            let Person { uid, record_revision, merged_into, .. } = *change.after.person.as_ref()?;
            let person = Some(Person { uid, record_revision, merged_into, ..Person::default() });
            let row = PersonRow { person, written_at_ms: change.after.written_at_ms, ..PersonRow::default() };
            (merged_into != 0).then_some(row)
        };
        Some(PersonChange {
            before: change.before.clone().and_then(|row| self.without(before, row)),
            after: self.without(after, change.after.clone()).or_else(merged)?,
        })
    }

    fn resend(&self, change: &PersonChange, [before, after]: &[Hidden; 2]) -> Resend {
        if !matches!(self.sight, Sight::Redacted) {
            let fields = if has_other_protections(change) { Fields::ALL } else { Fields::NONE };
            return Resend { fields, withdraws: false };
        }
        let mut resend = after.redaction.resend(change);
        // The consumer may have received a link before it was hidden.
        if before.links.iter().any(|link| !after.links.contains(link)) {
            resend.fields = resend.fields.with(PersonField::Relations);
        }
        resend
    }

    /// Scans the changes after `revision` for one that alters the redaction of a person's earlier versions. Returns the revision up to
    /// which there is none, or `None` if it finds one.
    pub fn same_redactions_until(&self, revision: u64, limit: ScanLimit) -> Result<Option<u64>, ReadError> {
        let scan = self.newest().clone().of_fields(Fields::IDENTITY).changes_after(revision, limit)?;
        for change in &scan.changes {
            let before = change.before.as_ref().and_then(|row| row.person.as_ref());
            let Some((before, after)) = before.zip(change.after.person.as_ref()) else { continue };
            let changes_hands = before.merged_into != after.merged_into
                && (!after.protections.is_empty() || self.redaction(after.uid)?.is_active());
            if changes_hands || has_other_protections(change) {
                return Ok(None);
            }
        }
        Ok(Some(scan.through))
    }

    pub fn consenting_from(
        &self,
        uid: u64,
        limit: ScanLimit,
        is_wanted: impl Fn(&ConsentRecord) -> bool,
    ) -> Result<(Vec<u64>, Option<u64>), ReadError> {
        Ok(self.state.consenting_from(uid, limit, is_wanted)?)
    }

    /// See [`Subscribed::has_kept_standing`](dancu_domain::feed::subscriptions::Subscribed::has_kept_standing).
    pub fn has_kept_standing(&self, uid: u64, since: u64, mut until: u64) -> Result<bool, ReadError> {
        let mut standing = None;
        // No cursor is older than the history, so the deleted versions were all sent.
        loop {
            let then = match self.state.clone().of_fields(Fields::ALL).at(AsOf::Revision(until)) {
                Err(ReadError::AsOf(_)) => break,
                then => then?,
            };
            let Some(version) = then.person(uid)?.and_then(|row| row.person) else { break };
            if version.merged_into != 0 || *standing.get_or_insert(version.standing()) != version.standing() {
                return Ok(false);
            }
            if version.record_revision <= since {
                break;
            }
            until = version.record_revision - 1;
        }
        Ok(true)
    }

    pub fn has_consent_index(&self) -> Result<bool, ReadError> {
        Ok(self.state.has_consent_index()?)
    }

    pub fn roster(&self, name: &str, from: Slot, limit: usize) -> Result<Vec<Slot>, ReadError> {
        Ok(self.state.roster(name, from, limit)?)
    }

    pub fn row<K: RowKey>(&self, key: &K) -> Result<Option<K::Value>, ReadError> {
        Ok(self.state.row(key)?)
    }

    pub fn policy_row(&self, key: &PolicyKey) -> Result<Option<Row>, ReadError> {
        Ok(self.state.policy_row(key)?)
    }

    pub fn deleted_consents_until_ms(&self) -> Result<u64, ReadError> {
        Ok(self.state.deleted_consents_until_ms()?)
    }
}

/// Whether a change alters the protections of an existing record.
fn has_other_protections(change: &PersonChange) -> bool {
    let before = change.before.as_ref().and_then(|row| row.person.as_ref());
    before
        .zip(change.after.person.as_ref())
        .is_some_and(|(before, after)| before.protections != after.protections)
}
