//! Writes the rosters of feeds, which `feed::roster` describes.

use std::collections::BTreeMap;

use dancu_proto::registry::ConsentRecord;
use dancu_proto::store::policy_row::Row;
use dancu_proto::store::{Blank, Ending, PolicyRow, RosterHead, RosterMember, Subscriber, SubscribersRow};

use crate::command::view::RowAccess as _;
use crate::command::view::{Effect, View};
use crate::feed::roster::{HeadKey, MemberKey, Slot, SlotKey, SubscribersKey, number_of};
use crate::rows::{PolicyKey, RowKey};

/// A time that has just passed gets a row too, because a reader's clock may be behind the leader's.
const CLOCK_SKEW_MS: u64 = 86_400_000;

/// Subscriptions are counted by the period in which they end, so that they leave the count without a write.
const PERIOD_MS: u64 = 30 * 86_400_000;

/// The stored rosters, with the changes of one command. This is the only way to write them.
pub struct Rosters<'a, V> {
    view: &'a V,
    now_ms: u64,
    rows: BTreeMap<PolicyKey, Option<Row>>,
}

impl<'a, V: View> Rosters<'a, V> {
    pub fn new(view: &'a V, now_ms: u64) -> Self {
        Self { view, now_ms, rows: BTreeMap::new() }
    }

    pub fn into_effects(self) -> Vec<Effect> {
        self.rows.into_iter().map(|(key, row)| Effect::PutPolicy { key, row: PolicyRow { row } }).collect()
    }

    /// Writes or deletes a row of the policy table.
    pub(crate) fn put<K: RowKey>(&mut self, key: &K, value: Option<K::Value>) {
        self.rows.insert(key.untyped(), value.map(K::to_row));
    }

    fn row<K: RowKey>(&self, key: &K) -> Result<Option<K::Value>, V::Error> {
        match self.rows.get(&key.untyped()) {
            Some(changed) => Ok(changed.clone().and_then(K::from_row)),
            None => key.read(self.view),
        }
    }

    pub(crate) fn member(&self, roster: &str, member: u64) -> Result<Option<RosterMember>, V::Error> {
        self.row(&MemberKey { roster, member })
    }

    pub(crate) fn subscribers(&self, uid: u64) -> Result<Vec<Subscriber>, V::Error> {
        Ok(self.row(&SubscribersKey(uid))?.unwrap_or_default().subscribers)
    }

    /// The number of subscriptions that count toward a feed's limit.
    pub(crate) fn count(&self, roster: &str) -> Result<u64, V::Error> {
        let endings = self.row(&HeadKey(roster))?.unwrap_or_default().endings;
        Ok(endings.iter().filter(|it| it.period >= self.now_ms / PERIOD_MS).map(|it| it.count).sum())
    }

    /// Whether [`Self::count`] includes a member.
    pub(crate) fn is_counted(&self, member: &RosterMember) -> bool {
        member.subscription.as_ref().is_some_and(|it| !it.records.is_empty())
            && member.until_ms / PERIOD_MS >= self.now_ms / PERIOD_MS
    }

    /// The number that a reference has or would get, with its member. `None` if others have both of its possible numbers.
    pub(crate) fn find(
        &self,
        roster: &str,
        reference: &str,
    ) -> Result<Option<(u64, RosterMember)>, V::Error> {
        let mut free = None;
        for number in (number_of(reference)..).take(2) {
            match self.member(roster, number)? {
                Some(it) if it.subscription.as_ref().is_some_and(|it| it.reference == reference) => {
                    return Ok(Some((number, it)));
                }
                Some(_) => {}
                None => free = free.or(Some((number, RosterMember::default()))),
            }
        }
        Ok(free)
    }

    /// Notes that a consent was granted or withdrawn.
    pub fn add_consent(&mut self, consent: &ConsentRecord) -> Result<(), V::Error> {
        let mut member = self.member(&consent.agency_id, consent.person_uid)?.unwrap_or_default();
        if consent.withdrawn_at_ms == 0 {
            member.due_ms.extend([consent.from_ms, consent.until_ms]);
        }
        member.until_ms = member.until_ms.max(consent.until_ms).max(consent.withdrawn_at_ms);
        self.replace(&consent.agency_id, consent.person_uid, Some(member))
    }

    /// Lists the subscriptions to a duplicate under the survivor too.
    pub(crate) fn merge(&mut self, duplicate: u64, survivor: u64) -> Result<(), V::Error> {
        for subscriber in self.subscribers(duplicate)? {
            let mut member = self.member(&subscriber.roster, subscriber.member)?.unwrap_or_default();
            if let Some(it) = member.subscription.as_mut().filter(|it| !it.records.contains(&survivor)) {
                it.records.push(survivor);
                self.put(&MemberKey { roster: &subscriber.roster, member: subscriber.member }, Some(member));
                self.list(survivor, &subscriber, true)?;
            }
        }
        Ok(())
    }

    /// Writes or deletes a member, with all rows that refer to it.
    pub fn replace(&mut self, roster: &str, number: u64, new: Option<RosterMember>) -> Result<(), V::Error> {
        let mut head = self.row(&HeadKey(roster))?.unwrap_or_default();
        if let Some(old) = self.member(roster, number)? {
            self.index(roster, number, &old, &mut head, false)?;
        }
        let mut row = None;
        if let Some(mut new) = new {
            head.sequence += 1;
            new.sequence = head.sequence;
            new.due_ms.retain(|at_ms| at_ms.saturating_add(CLOCK_SKEW_MS) > self.now_ms);
            new.due_ms.sort_unstable();
            new.due_ms.dedup();
            self.index(roster, number, &new, &mut head, true)?;
            row = Some(new);
        }
        head.endings.retain(|it| it.count > 0 && it.period >= self.now_ms / PERIOD_MS);
        self.put(&MemberKey { roster, member: number }, row);
        self.put(&HeadKey(roster), Some(head));
        Ok(())
    }

    /// Adds or removes everything that refers to a member.
    fn index(
        &mut self,
        roster: &str,
        member: u64,
        row: &RosterMember,
        head: &mut RosterHead,
        adds: bool,
    ) -> Result<(), V::Error> {
        let due = row.due_ms.iter().map(|at_ms| Slot::Due { at_ms: *at_ms, member });
        for slot in due.chain([Slot::Change { sequence: row.sequence, member }]) {
            self.put(&SlotKey { roster, slot }, adds.then_some(Blank {}));
        }
        let Some(subscription) = row.subscription.as_ref().filter(|it| !it.records.is_empty()) else {
            return Ok(());
        };
        let period = row.until_ms / PERIOD_MS;
        match head.endings.binary_search_by_key(&period, |it| it.period) {
            Ok(at) => {
                let count = &mut head.endings[at].count;
                *count = if adds { *count + 1 } else { count.saturating_sub(1) };
            }
            Err(at) => head.endings.insert(at, Ending { period, count: adds.into() }),
        }
        let subscriber = Subscriber { roster: roster.to_owned(), member };
        subscription.records.iter().try_for_each(|uid| self.list(*uid, &subscriber, adds))
    }

    fn list(&mut self, uid: u64, subscriber: &Subscriber, adds: bool) -> Result<(), V::Error> {
        let mut subscribers = self.subscribers(uid)?;
        subscribers.retain(|other| other != subscriber);
        subscribers.extend(adds.then(|| subscriber.clone()));
        let row = (!subscribers.is_empty()).then_some(SubscribersRow { subscribers });
        self.put(&SubscribersKey(uid), row);
        Ok(())
    }
}
