//! Writes the rosters of feeds, which `feed::roster` describes.

use std::collections::BTreeMap;

use dancu_proto::registry::ConsentRecord;
use dancu_proto::store::policy_row::Row;
use dancu_proto::store::{Blank, Ending, PolicyRow, RosterHead, RosterMember, Subscriber, SubscribersRow};

use crate::command::view::{Effect, View};
use crate::feed::roster::{Slot, head_in, key, member_in, number_of, subscribers_in};
use crate::policy::PolicyKey;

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
    pub(crate) fn put(&mut self, key: PolicyKey, row: Option<Row>) {
        self.rows.insert(key, row);
    }

    fn row(&self, key: &PolicyKey) -> Result<Option<Row>, V::Error> {
        match self.rows.get(key) {
            Some(row) => Ok(row.clone()),
            None => Ok(self.view.policy_row(key)?.and_then(|row| row.row)),
        }
    }

    pub(crate) fn member(&self, roster: &str, number: u64) -> Result<Option<RosterMember>, V::Error> {
        self.row(&key(roster, Slot::Member(number))).map(member_in)
    }

    pub(crate) fn subscribers(&self, uid: u64) -> Result<Vec<Subscriber>, V::Error> {
        self.row(&PolicyKey::Subscribers(uid)).map(subscribers_in)
    }

    /// The number of subscriptions that count toward a feed's limit.
    pub(crate) fn count(&self, roster: &str) -> Result<u64, V::Error> {
        let endings = head_in(self.row(&key(roster, Slot::Head))?).endings;
        Ok(endings.iter().filter(|it| it.period >= self.now_ms / PERIOD_MS).map(|it| it.count).sum())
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
                self.put(
                    key(&subscriber.roster, Slot::Member(subscriber.member)),
                    Some(Row::RosterMember(member)),
                );
                self.list(survivor, &subscriber, true)?;
            }
        }
        Ok(())
    }

    /// Writes or deletes a member, with all rows that refer to it.
    pub fn replace(&mut self, roster: &str, number: u64, new: Option<RosterMember>) -> Result<(), V::Error> {
        let mut head = head_in(self.row(&key(roster, Slot::Head))?);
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
            row = Some(Row::RosterMember(new));
        }
        head.endings.retain(|it| it.count > 0 && it.period >= self.now_ms / PERIOD_MS);
        self.put(key(roster, Slot::Member(number)), row);
        self.put(key(roster, Slot::Head), Some(Row::RosterHead(head)));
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
            self.put(key(roster, slot), adds.then_some(Row::RosterEntry(Blank {})));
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
        let row = (!subscribers.is_empty()).then_some(Row::Subscribers(SubscribersRow { subscribers }));
        self.put(PolicyKey::Subscribers(uid), row);
        Ok(())
    }
}
