//! The scope of an agency's change feed: the people and fields that the agency's current permissions allow it to receive.

use std::borrow::Cow;

use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::feed_item::Change;
use dancu_proto::registry::{
    ErrorReason, Feed, FeedItem, FeedLeave, LegalBasis, Person, PersonField, Rejection,
};
use dancu_proto::store::PersonRow;
use dancu_sha256::Sha256;

use super::consents::{consented, consented_since};
use super::{PersonChange, Sight};
use crate::access;
use crate::fields::Fields;
use crate::level::VERSION_4;
use crate::policy::Licence;
use crate::protection::Resend;

/// The people and fields that a feed's agency may receive. See the documentation of the `feed` module.
#[derive(Clone, Debug)]
pub struct Scope {
    feed: Feed,
    licence: Licence,
    /// The same permissions, ignoring the expiry of temporary residences. They cover everyone the agency may have seen earlier.
    ever: Licence,
    /// The feed's fields that the agency may read, in ascending order.
    fields: Vec<PersonField>,
    now_ms: u64,
    /// The cluster version, which determines how records are represented.
    level: u32,
}

impl Scope {
    /// Restricts a feed to what the agency's permissions allow.
    ///
    /// # Errors
    /// `ATTRIBUTE_NOT_PERMITTED` if they allow none of the feed's fields or none of its provinces, or if the agency identifies
    /// people only by tokens.
    pub fn new(feed: Feed, licence: Licence, now_ms: u64) -> Result<Self, Rejection> {
        let nowhere = || {
            let detail = api::FEED_NO_PROVINCE;
            reject(ErrorReason::AttributeNotPermitted, "feed.provinces", detail)
        };
        if !licence.knows_uids() {
            let detail = api::FEED_NEEDS_UIDS;
            return Err(reject(ErrorReason::AttributeNotPermitted, "feed.agency_id", detail));
        }
        let licence = licence.within(&feed.provinces).ok_or_else(nowhere)?;
        let mut fields: Vec<_> = feed.fields().collect();
        fields.sort_unstable();
        fields.dedup();
        let permitted = |field: &PersonField| licence.may_read(&[*field], "feed.fields").is_ok();
        if !fields.iter().any(permitted) {
            licence.may_read(&fields, "feed.fields")?;
        }
        fields.retain(permitted);
        Ok(Self { ever: licence.clone().at_any_time(), feed, licence, fields, now_ms, level: 0 })
    }

    /// The same scope in a cluster version.
    #[must_use]
    pub fn at_level(self, level: u32) -> Self {
        Self { level, ..self }
    }

    /// A fingerprint of the scope. A consumer whose copy was built under a different fingerprint must start over.
    pub fn digest(&self) -> u64 {
        let mut provinces: Vec<_> = self.licence.units().collect();
        provinces.sort_unstable();
        let mut digest = Sha256::new();
        for text in
            [self.feed.name.as_str(), &self.feed.agency_id, &self.feed.purpose].into_iter().chain(provinces)
        {
            digest.update([text.as_bytes(), b"\0"].concat());
        }
        digest.update([u8::from(self.is_by_consent())]);
        for field in &self.fields {
            digest.update((*field as u32).to_be_bytes());
        }
        if self.fields.contains(&PersonField::Credentials) && self.licence.visible_papers() != u64::MAX {
            digest.update(self.licence.visible_papers().to_be_bytes());
        }
        // Version 4 gives earlier records the nationality VN without a change that a feed could send. See `editions`.
        if self.fields.contains(&PersonField::Nationalities) && self.level >= VERSION_4 {
            digest.update(VERSION_4.to_be_bytes());
        }
        // Unauthenticated consumers have always seen everything, and their cursors stay valid.
        if self.licence.sees_protected() && self.licence.agency().is_some() {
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
        self.licence.looks_at(self.fields.iter().fold(Fields::IDENTITY, |all, field| all.with(*field)))
    }

    /// Whether the feed includes only people who have consented.
    pub fn is_by_consent(&self) -> bool {
        self.feed.legal_basis() == LegalBasis::Consent
    }

    fn has(&self, person: &Person) -> bool {
        person.merged_into == 0 && self.licence.covers(person)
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
            // The end of a consent is reported by the periodic check of consents.
            return Ok(None);
        }
        let is_in = self.has(after) && self.is_currently_covered(after.uid, sight)?;
        if !is_in {
            let was_in = |before: &Person| before.merged_into == 0 && self.ever.covers(before);
            let left = resend.withdraws || before.is_some_and(was_in);
            return if left { self.left(after, written_at_ms, sight).map(Some) } else { Ok(None) };
        }
        let is_outdated = resend != Resend::NOTHING && resend.fields.only(self.looks_at()) != Fields::NONE;
        let held = before.filter(|before| !is_outdated && self.has(before));
        let mut changed = held.map(|held| access::changed(held, after, &fields)).unwrap_or_default();
        changed.retain(|field| {
            *field != PersonField::Credentials
                || held.is_some_and(|held| self.licence.shows_change(held, after))
        });
        if held.is_some() && changed.is_empty() {
            return Ok(None);
        }
        if self.is_by_consent()
            && written_at_ms <= consented_since(&sight.consents(after.uid)?, &self.feed, self.now_ms)
        {
            // This version may have been replaced before the consent began.
            return self.item_by_consent(after.uid, sight);
        }
        let changed = changed.into_iter().map(i32::from).collect();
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
        self.left(&person, written_at_ms, sight).map(Some)
    }

    /// Whether the person's current record is in one of the permitted provinces.
    fn is_currently_covered<S: Sight>(&self, uid: u64, sight: &S) -> Result<bool, S::Error> {
        if !self.licence.is_of_provinces() {
            return Ok(true);
        }
        let now = sight.person(uid)?.and_then(|row| row.person);
        Ok(now.is_some_and(|person| self.licence.covers(&person)))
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

    fn shown(&self, person: Person, written_at_ms: u64, fields: &[PersonField]) -> FeedItem {
        let part = access::part(self.licence.visible(person), fields);
        item((part.uid, part.record_revision), written_at_ms, Change::Person(part))
    }
}

fn item((person_uid, revision): (u64, u64), written_at_ms: u64, change: Change) -> FeedItem {
    FeedItem { person_uid, revision, written_at_ms, change: Some(change), changed: Vec::new() }
}
