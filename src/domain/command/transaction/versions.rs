//! Searches the earlier versions of a record for the state that an annulment must restore.

use std::sync::Arc;

use dancu_proto::registry::{AnnulledKind, Annulment, MaritalStatus, Person, RelatedPerson, RelationKind};
use dancu_proto::store::PersonRow;

use super::history::resolve_merges;
use super::links::{linked, relation};
use crate::command::view::{Step, Stop, View, revision_of};

/// The maximum number of versions that one query reads. A slow decision delays all later ones.
const MAX_VERSIONS: usize = 500;

/// Iterates over the versions of a record, newest first.
struct VersionCursor<'v, V> {
    view: &'v V,
    uid: u64,
    /// The revision of the last version returned; `None` at the start.
    last: Option<u64>,
    left: usize,
}

impl<'v, V: View> VersionCursor<'v, V> {
    fn of(view: &'v V, uid: u64) -> Self {
        Self { view, uid, last: None, left: MAX_VERSIONS }
    }

    /// The next older version; the current one on the first call.
    fn older(&mut self) -> Step<V, Option<Arc<PersonRow>>> {
        let Some(left) = self.left.checked_sub(1) else { return Ok(None) };
        self.left = left;
        let row = match self.last {
            None => self.view.person(self.uid).map_err(Stop::View)?,
            Some(last) => self.view.version_before(self.uid, last).map_err(Stop::View)?,
        };
        self.last = row.as_ref().map(|row| revision_of(row)).or(self.last);
        Ok(row)
    }
}

/// A change of a record.
pub(crate) struct Change {
    /// The record before the change.
    pub(crate) before: Person,
    /// The revision of the change.
    pub(crate) revision: u64,
    /// The kind of event that the change annulled, if it was an annulment.
    pub(crate) annuls: Option<AnnulledKind>,
}

/// The newest change for which the predicate on the record before and after it holds.
pub(crate) fn change<V: View>(
    view: &V,
    uid: u64,
    fits: impl Fn(&Person, &Person) -> bool,
) -> Step<V, Option<Change>> {
    let mut cursor = VersionCursor::of(view, uid);
    let mut newer = cursor.older()?;
    while let Some(older) = cursor.older()? {
        let pair = (older.person.as_ref(), newer.as_ref().and_then(|row| row.person.as_ref()));
        if let (Some(before), Some(after)) = pair
            && fits(before, after)
        {
            let annuls = newer.as_ref().and_then(|row| row.annuls.as_ref()).map(Annulment::kind);
            return Ok(Some(Change { before: before.clone(), revision: after.record_revision, annuls }));
        }
        newer = Some(older);
    }
    Ok(None)
}

/// Whether the oldest version that the writer may see already has a link to this spouse, as after a seal during the marriage.
pub(crate) fn begins_married<V: View>(view: &V, uid: u64, spouse: u64) -> Step<V, bool> {
    let (mut cursor, mut first) = (VersionCursor::of(view, uid), None);
    while let Some(row) = cursor.older()? {
        first = row.person.as_ref().and_then(|person| linked(person, RelationKind::Spouse));
    }
    let Some(first) = first else { return Ok(false) };
    Ok(resolve_merges(view, first)? == spouse)
}

/// A marriage in the history of one spouse.
pub(crate) struct Wedding {
    /// The marital status before the marriage.
    pub(crate) before: MaritalStatus,
    /// The spouse whom the record stated before the marriage, if the marriage replaced that statement.
    pub(crate) stated: Option<RelatedPerson>,
    /// The revision that recorded the marriage.
    pub(crate) revision: u64,
    /// Whether another marriage followed that was not annulled.
    pub(crate) followed: bool,
    /// Whether the marriage was annulled.
    pub(crate) annulled: bool,
}

/// Consecutive versions that name the same spouse.
#[derive(Default)]
struct Run {
    spouse: u64,
    /// Newest first.
    revisions: Vec<u64>,

    /// Whether the oldest of these versions is an annulment that restored the marriage. If so, the marriage began earlier.
    resumed: bool,
}

/// The last marriage of a person with a spouse. The uid of an unregistered spouse is 0.
pub(crate) fn wedding<V: View>(view: &V, uid: u64, spouse: u64) -> Step<V, Option<Wedding>> {
    let mut cursor = VersionCursor::of(view, uid);
    let (mut annulled, mut followed) = (Vec::new(), false);
    let (mut run, mut interrupted): (Option<Run>, Option<Run>) = (None, None);
    let mut found: Option<Wedding> = None;

    while let Some(row) = cursor.older()? {
        let Some(person) = &row.person else { break };
        let married = relation(person, RelationKind::Spouse).map(|spouse| spouse.person_uid);
        let taken_back = row.annuls.as_ref().map(|annuls| (annuls.kind(), annuls.revision));
        match taken_back {
            Some((AnnulledKind::Marriage, revision)) => annulled.push(revision),
            // In the survivor's history: the merge brought the marriage, and its annulment removed it.
            Some((AnnulledKind::Merge, revision)) if married.is_none() => annulled.push(revision),
            _ => {}
        }
        if let Some(other) = married {
            let mut there = match run.take() {
                Some(run) => run,
                None => {
                    let spouse = resolve_merges(view, other)?;
                    let resumed = interrupted.take_if(|run| run.spouse == spouse);
                    resumed.unwrap_or_else(|| Run { spouse, ..Run::default() })
                }
            };
            there.revisions.push(person.record_revision);
            there.resumed = matches!(taken_back, Some((AnnulledKind::Death | AnnulledKind::Merge, _)));
            run = Some(there);
            continue;
        }
        let Some(ended) = run.take() else { continue };
        if ended.resumed {
            interrupted = Some(ended);
            continue;
        }
        let is_annulled = ended.revisions.iter().any(|revision| annulled.contains(revision));
        match &mut found {
            // The status left by an annulled marriage does not count as the person's earlier status.
            Some(found) if is_annulled => found.before = person.marital_status(),
            Some(_) => break,
            None if ended.spouse == spouse => {
                let revision = ended.revisions.last().copied().unwrap_or_default();
                let before = person.marital_status();

                found = Some(Wedding { before, stated: None, revision, followed, annulled: is_annulled });
            }
            None => followed |= !is_annulled,
        }
    }
    Ok(found)
}

/// Whether the history has the version from before a person's death, which an annulment needs.
pub(crate) fn has_death_in_history<V: View>(view: &V, uid: u64) -> Step<V, bool> {
    Ok(change(view, uid, |before, after| after.is_dead() && !before.is_dead())?.is_some())
}
