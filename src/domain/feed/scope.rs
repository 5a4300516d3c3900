//! The scope of an agency's change feed: the people and fields that the agency's current permissions allow it to receive.

use std::borrow::Cow;

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::feed_item::Change;
use dancu_proto::registry::{
    ErrorReason, Feed, FeedItem, FeedLeave, LegalBasis, Operation, Person, PersonField, Rejection, Standing,
};
use dancu_proto::store::PersonRow;
use dancu_sha256::Sha256;

use super::consents::{consented, consented_since};
use super::{PersonChange, Sight};
use crate::access;
use crate::fields::Fields;
use crate::level::VERSION_4;
use crate::policy::{Permissions, keeps_consents};
use crate::protection::Resend;

/// The people and fields that a feed's agency may receive. See the documentation of the `feed` module.
#[derive(Clone, Debug)]
pub struct Scope {
    pub(super) feed: Feed,
    pub(super) permissions: Permissions,
    /// The same permissions, ignoring the expiry of temporary residences. They cover everyone the agency may have seen earlier.
    pub(super) ever: Permissions,
    /// The feed's fields that the agency may read, in ascending order.
    pub(super) fields: Vec<PersonField>,
    pub(super) now_ms: u64,
    /// The cluster version, which determines how records are represented.
    level: u32,
}

impl Scope {
    /// Restricts a feed to what the agency's permissions allow.
    ///
    /// # Errors
    /// `ATTRIBUTE_NOT_PERMITTED` if they allow none of the feed's fields or none of its provinces, or if the agency identifies
    /// people only by tokens. A feed of subscriptions instead needs the operation SUBSCRIBE, and no field.
    pub fn new(feed: Feed, permissions: Permissions, now_ms: u64) -> Result<Self, Rejection> {
        let nowhere = || {
            let detail = api::FEED_NO_PROVINCE;
            reject(ErrorReason::AttributeNotPermitted, "feed.provinces", detail)
        };
        let is_subscribed = feed.max_subscriptions > 0;
        if is_subscribed {
            permissions.may(Operation::Subscribe, "feed.max_subscriptions")?;
        } else if !permissions.knows_uids() {
            let detail = api::FEED_NEEDS_UIDS;
            return Err(reject(ErrorReason::AttributeNotPermitted, "feed.agency_id", detail));
        }
        let permissions = permissions.within(&feed.provinces).ok_or_else(nowhere)?;
        let mut fields: Vec<_> = feed.fields().collect();
        fields.sort_unstable();
        fields.dedup();
        let permitted = |field: &PersonField| permissions.may_read(&[*field], "feed.fields").is_ok();
        if !is_subscribed && !fields.iter().any(permitted) {
            permissions.may_read(&fields, "feed.fields")?;
        }
        fields.retain(permitted);
        Ok(Self { ever: permissions.clone().at_any_time(), feed, permissions, fields, now_ms, level: 0 })
    }

    /// The same scope in a cluster version.
    #[must_use]
    pub fn at_level(self, level: u32) -> Self {
        Self { level, ..self }
    }

    /// A fingerprint of the scope. A consumer whose copy was built under a different fingerprint must start over.
    pub fn digest(&self) -> u64 {
        // An amendment can give a commune more people.
        let added = self
            .permissions
            .recorded_units()
            .into_iter()
            .filter(|code| self.permissions.units().all(|own| own != *code));
        let mut provinces: Vec<_> = self.permissions.units().chain(added).collect();
        provinces.sort_unstable();
        let mut digest = Sha256::new();
        for text in
            [self.feed.name.as_str(), &self.feed.agency_id, &self.feed.purpose].into_iter().chain(provinces)
        {
            digest.update([text.as_bytes(), b"\0"].concat());
        }
        digest.update([u8::from(self.is_by_consent())]);
        if self.feed.max_subscriptions > 0 {
            digest.update(if self.permissions.knows_uids() {
                "subscriptions"
            } else {
                "subscriptions by token"
            });
        }
        for field in &self.fields {
            digest.update((*field as u32).to_be_bytes());
        }
        if self.fields.contains(&PersonField::Credentials) && self.permissions.visible_documents() != u64::MAX
        {
            digest.update(self.permissions.visible_documents().to_be_bytes());
        }
        // Version 4 gives earlier records the nationality VN without a change that a feed could send. See `editions`.
        if self.fields.contains(&PersonField::Nationalities) && self.level >= VERSION_4 {
            digest.update(VERSION_4.to_be_bytes());
        }
        // Unauthenticated consumers have always seen everything, and their cursors stay valid.
        if self.permissions.sees_protected() && self.permissions.agency().is_some() {
            digest.update(b"sees protected");
        }
        digest.finalize().first_chunk().map_or(0, |first| u64::from_be_bytes(*first))
    }

    pub fn feed(&self) -> &Feed {
        &self.feed
    }

    /// The fields that are sent.
    pub fn fields(&self) -> &[PersonField] {
        &self.fields
    }

    /// The fields that must be read from a record to build its item.
    pub fn looks_at(&self) -> Fields {
        self.permissions.looks_at(self.fields.iter().fold(Fields::IDENTITY, |all, field| all.with(*field)))
    }

    /// Whether the feed includes only people who have consented.
    pub fn is_by_consent(&self) -> bool {
        self.feed.legal_basis() == LegalBasis::Consent
    }

    /// Tells whether a person lives in the feed's provinces; `None` if it covers the whole country.
    #[doc(hidden)]
    pub fn place(&self) -> Option<impl Fn(&Person) -> bool> {
        self.permissions.is_limited_to_units().then_some(|person: &Person| self.permissions.covers(person))
    }

    fn has(&self, person: &Person) -> bool {
        self.is_eligible(person) && self.permissions.covers(person)
    }

    fn is_eligible(&self, person: &Person) -> bool {
        if self.is_by_consent() { keeps_consents(person) } else { person.merged_into == 0 }
    }

    /// Whether a protection affects a consumer's copy of these fields, or whether it has the person at all.
    pub(super) fn is_outdated_by(&self, resend: Resend, fields: &[PersonField]) -> bool {
        let held = if self.permissions.is_limited_to_units() {
            self.looks_at()
        } else {
            fields.iter().copied().collect()
        };
        resend.fields.intersection(held) != Fields::NONE
    }

    /// Those of these fields in which the agency sees a difference.
    pub(super) fn changed(&self, held: &Person, after: &Person, fields: &[PersonField]) -> Vec<i32> {
        let is_shown = |field: &PersonField| {
            *field != PersonField::Credentials || self.permissions.shows_change(held, after)
        };
        access::changed(held, after, fields).into_iter().filter(is_shown).map(i32::from).collect()
    }

    /// The fields of this person that may be sent.
    fn fields_of<S: Sight>(&self, uid: u64, sight: &S) -> Result<Cow<'_, [PersonField]>, S::Error> {
        if !self.is_by_consent() {
            return Ok(Cow::Borrowed(&self.fields));
        }
        let consented = consented(&sight.consents(uid)?, &self.feed, self.now_ms);
        Ok(self.fields.iter().copied().filter(|field| consented.contains(&i32::from(*field))).collect())
    }

    /// The feed item for a change, or `None` if the agency receives nothing.
    ///
    /// # Errors
    /// Any read error of `sight`.
    pub fn item<S: Sight>(&self, change: Cow<PersonChange>, sight: &S) -> Result<Option<FeedItem>, S::Error> {
        self.item_or_resent(change, Resend::NOTHING, sight)
    }

    /// Like [`Scope::item`], for a change that a protection may affect.
    ///
    /// # Errors
    /// Any read error of `sight`.
    pub fn item_or_resent<S: Sight>(
        &self,
        change: Cow<PersonChange>,
        resend: Resend,
        sight: &S,
    ) -> Result<Option<FeedItem>, S::Error> {
        let written_at_ms = change.after.written_at_ms;
        let before = change.before.as_ref().and_then(|row| row.person.as_ref());
        let Some(after) = change.after.person.as_ref() else { return Ok(None) };
        let fields = self.fields_of(after.uid, sight)?;
        if fields.is_empty() {
            // The end of a consent is reported through the roster.
            return Ok(None);
        }
        let is_in = self.has(after) && self.is_currently_covered(after.uid, sight)?;
        if !is_in {
            let was_in = before.filter(|before| self.is_eligible(before) && self.ever.covers(before));
            if !resend.withdraws && was_in.is_none() {
                return Ok(None);
            }
            let standing = was_in.map_or(0, |before| standing_on_leaving(before, after));
            return Ok(Some(FeedItem { standing, ..self.left(after, written_at_ms, sight)? }));
        }
        let held = before.filter(|before| !self.is_outdated_by(resend, &fields) && self.has(before));
        let changed = held.map(|held| self.changed(held, after, &fields)).unwrap_or_default();
        if held.is_some_and(|held| held.standing() == after.standing()) && changed.is_empty() {
            return Ok(None);
        }
        if self.is_by_consent()
            && written_at_ms <= consented_since(&sight.consents(after.uid)?, &self.feed, self.now_ms)
        {
            // This version may have been replaced before the consent began.
            return self.item_by_consent(after.uid, sight);
        }
        let after = match change {
            Cow::Owned(change) => change.after.person,
            Cow::Borrowed(change) => change.after.person.clone(),
        };
        Ok(Some(FeedItem { changed, ..self.shown(after.unwrap_or_default(), written_at_ms, &fields) }))
    }

    /// The item for a person whose consents began or ended.
    ///
    /// # Errors
    /// Any read error of `sight`.
    pub fn item_by_consent<S: Sight>(&self, uid: u64, sight: &S) -> Result<Option<FeedItem>, S::Error> {
        let Some(PersonRow { person: Some(person), written_at_ms, .. }) = sight.person(uid)? else {
            return Ok(None);
        };
        let fields = self.fields_of(uid, sight)?;
        if self.has(&person) && !fields.is_empty() {
            return Ok(Some(self.shown(person, written_at_ms, &fields)));
        }
        let has_died = person.is_dead() && !fields.is_empty() && self.permissions.covers(&person);
        let standing = if has_died { Standing::Deceased.into() } else { 0 };
        Ok(Some(FeedItem { standing, ..self.left(&person, written_at_ms, sight)? }))
    }

    /// For a death that ends a consent to `physical_status`, the item that precedes the removal. A consumer that predates
    /// `FeedItem.standing` learns of the death from it.
    ///
    /// # Errors
    /// Any read error of `sight`.
    #[doc(hidden)]
    pub fn last_item<S: Sight>(
        &self,
        change: &PersonChange,
        sight: &S,
    ) -> Result<Option<FeedItem>, S::Error> {
        let before = change.before.as_ref().and_then(|row| row.person.as_ref());
        let Some((before, after)) = before.zip(change.after.person.as_ref()) else { return Ok(None) };
        if !self.is_by_consent() || !after.is_dead() || !self.has(before) || !self.permissions.covers(after) {
            return Ok(None);
        }
        let (fields, written_at_ms) = (self.fields_of(after.uid, sight)?, change.after.written_at_ms);
        let is_consented = fields.contains(&PersonField::PhysicalStatus)
            && written_at_ms > consented_since(&sight.consents(after.uid)?, &self.feed, self.now_ms);
        let changed = self.changed(before, after, &fields);
        Ok(is_consented.then(|| FeedItem { changed, ..self.shown(after.clone(), written_at_ms, &fields) }))
    }

    /// Whether the person's current record is in one of the permitted provinces, and can have a consent if the feed needs one.
    fn is_currently_covered<S: Sight>(&self, uid: u64, sight: &S) -> Result<bool, S::Error> {
        if !self.permissions.is_limited_to_units() && !self.is_by_consent() {
            return Ok(true);
        }
        let now = sight.person(uid)?.and_then(|row| row.person);
        Ok(now
            .is_some_and(|it| self.permissions.covers(&it) && (!self.is_by_consent() || keeps_consents(&it))))
    }

    /// The item that removes a person from the feed. It names the surviving record of a merge if that one is in scope.
    fn left<S: Sight>(&self, person: &Person, written_at_ms: u64, sight: &S) -> Result<FeedItem, S::Error> {
        let survivor = match person.merged_into {
            0 => None,
            uid if self.fields_of(uid, sight)?.is_empty() => None,
            uid => sight.person(uid)?.and_then(|row| row.person).filter(|survivor| self.has(survivor)),
        };
        let leave = FeedLeave { merged_into: survivor.map_or(0, |survivor| survivor.uid) };
        Ok(item((person.uid, person.record_revision), written_at_ms, Change::Left(leave)))
    }

    pub(super) fn shown(&self, person: Person, written_at_ms: u64, fields: &[PersonField]) -> FeedItem {
        let standing = person.standing().into();
        let part = access::part(self.permissions.visible(person), fields);
        FeedItem { standing, ..item((part.uid, part.record_revision), written_at_ms, Change::Person(part)) }
    }
}

/// The standing in a removal. It reports only a death, because a protected person's removal must look like that of one who has moved.
pub(super) fn standing_on_leaving(before: &Person, after: &Person) -> i32 {
    if after.is_dead() && !before.is_dead() { Standing::Deceased.into() } else { 0 }
}

fn item((person_uid, revision): (u64, u64), written_at_ms: u64, change: Change) -> FeedItem {
    FeedItem { person_uid, revision, written_at_ms, change: Some(change), ..FeedItem::default() }
}
