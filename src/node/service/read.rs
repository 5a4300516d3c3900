//! Parses the read mode of a request, and provides [`AuthorizedView`], a consistent view of the registry. The view enforces the
//! caller's permissions, and adds each person that it returns to the call's audit record. It reads people only through
//! `records`, which hides protected data.

mod book;
mod communes;
mod counts;
mod directory;
mod feeds;
mod fetch;
mod past;
mod records;
mod shown;

use std::sync::Arc;
use std::time::Duration;

use dancu_defects::{self as defect, Defect};
use dancu_messages::{Text, api};
use tonic::Status;

pub(super) use self::communes::FoundRequest;
pub(super) use self::fetch::Fetched;
pub(super) use self::records::Changes;
use self::records::Records;
pub(super) use self::shown::shown;
use dancu_domain::command::Alias;
use dancu_domain::fields::Fields;
use dancu_domain::outcome::Caveats;
use dancu_domain::policy::Permissions;
use dancu_domain::protection::Redaction;
use dancu_domain::{matching, validate};
use dancu_proto::error::reject;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    Claim, ConsentRecord, Consistency, ErrorReason, KeyResolution, LegalBasis, PartialDate, Person,
    PersonField, PersonKey, Procedure, ReadOptions, Rejection, RequestContext, Standing,
};
use dancu_proto::store::{GuessRow, Lineage, PersonRow};
use dancu_runtime::machine::now_ms;

use super::access_record::AccessRecordBuilder;
use super::status;
use super::uncounted::Uncounted;
use crate::raft::{AsOf, Fault, NameCursor, PlaceFilter, ReadError, ReadMode, Reading, Resolved, StateView};

/// A consistent view of local state at the requested position. It adds every person that it finds to the audit record, and it is
/// the only way for a method to read a person.
pub(super) struct AuthorizedView {
    /// The rows.
    state: Records,
    /// The current rows, if `state` is a historical view.
    now: Option<Records>,
    /// The read mode that was served.
    pub served: Consistency,
    /// Upper bound of the view's age; `u32::MAX` when unknown.
    pub staleness_bound_ms: u32,
    /// Receives disk failures.
    fault: Fault,
    /// Collects the people found.
    access_record: AccessRecordBuilder,
    /// The caller's permissions.
    permissions: Permissions,
    /// Failed verification attempts that the replicated state does not include yet.
    pub uncounted: Arc<Uncounted>,
}

/// A uid that no person has.
const NOBODY: u64 = 0;

/// A person found by a key.
pub(super) struct ResolvedPerson {
    /// The record. Boxed, because it has more than a kilobyte, which every move would copy.
    pub person: Box<Person>,
    /// How the key was resolved to this record.
    pub resolution: KeyResolution,
    /// The person's current standing, even if the record is an earlier version.
    pub standing: Standing,
    /// The record that the key identified before any merge.
    pub identified: u64,
}

/// Returns the read mode that a request's options specify. The default is linearizable.
///
/// # Errors
/// `FIELD_INVALID` for an unknown mode, a bound out of range, or a field that belongs to another mode. Without the last check, a
/// caller who sets a revision but forgets the mode would silently read the current state.
pub(super) fn mode(options: Option<&ReadOptions>) -> Result<ReadMode, Rejection> {
    let Some(options) = options else { return Ok(ReadMode::Linearizable) };
    validate::read_options(options)?;
    let invalid = |field, detail: Text| Err(reject(ErrorReason::FieldInvalid, field, detail));
    use Consistency::{AsOf as AtTime, AtLeast, BoundedStale, Linearizable, Unspecified};
    let consistency = options.consistency();
    if options.revision != 0 && !matches!(consistency, AtLeast | AtTime) {
        return invalid("options.revision", api::READ_REVISION_NOT_APPLICABLE);
    }
    if options.max_staleness_ms != 0 && consistency != BoundedStale {
        return invalid("options.max_staleness_ms", api::READ_STALENESS_NOT_APPLICABLE);
    }
    if options.as_of_ms != 0 && consistency != AtTime {
        return invalid("options.as_of_ms", api::READ_TIME_NOT_APPLICABLE);
    }
    Ok(match consistency {
        Unspecified | Linearizable => ReadMode::Linearizable,
        AtLeast if options.revision == 0 => return invalid("options.revision", api::READ_REVISION_REQUIRED),
        AtLeast => ReadMode::AtLeast(options.revision),
        BoundedStale => ReadMode::BoundedStale(Duration::from_millis(options.max_staleness_ms)),
        AtTime if options.revision != 0 => ReadMode::AsOf(AsOf::Revision(options.revision)),
        AtTime => ReadMode::AsOf(AsOf::Instant(options.as_of_ms)),
    })
}

impl AuthorizedView {
    /// Creates a view with the permissions of the calling agency. If the caller is not an agency, nothing is hidden.
    ///
    /// # Errors
    /// The reason why the agency is not authorized for this context, `REVISION_FUTURE` if the node has not reached the requested
    /// position, or `REVISION_COMPACTED` if the history at that position has been deleted.
    pub fn of(
        reading: Reading,
        access_record: AccessRecordBuilder,
        asker: Option<&RequestContext>,
        uncounted: Arc<Uncounted>,
    ) -> Result<Self, Status> {
        Self::licensed(reading, access_record, uncounted, |view, fault| match asker {
            Some(asker) => permissions(view, asker, fault),
            None => Ok(view.policies().unrestricted()),
        })
    }

    /// Creates a view for a feed. Consents are not checked here, because a feed checks them for each person.
    ///
    /// # Errors
    /// As [`AuthorizedView::of`].
    pub fn of_feed(
        reading: Reading,
        access_record: AccessRecordBuilder,
        asker: Option<&RequestContext>,
        uncounted: Arc<Uncounted>,
    ) -> Result<Self, Status> {
        Self::licensed(reading, access_record, uncounted, |view, _| {
            let Some(asker) = asker else { return Ok(view.policies().unrestricted()) };
            let permissions = view.policies().covering(&asker.agency_id, asker, now_ms());
            permissions.map_err(|refused| status::rejected_at(&refused, view.revision()))
        })
    }

    fn licensed(
        reading: Reading,
        access_record: AccessRecordBuilder,
        uncounted: Arc<Uncounted>,
        permissions: impl FnOnce(&StateView, &Fault) -> Result<Permissions, Status>,
    ) -> Result<Self, Status> {
        let Reading { state, at, served, staleness_bound_ms, fault } = reading;
        let view = state.view();
        let permissions = permissions(&view, &fault)?;
        if at.is_some() && !permissions.knows_uids() {
            let refused = reject(
                ErrorReason::AttributeNotPermitted,
                "options.consistency",
                api::READ_PAST_HIDDEN_BY_TOKENS,
            );
            return Err(refused.into());
        }
        let view = Records::new(view, &permissions);
        let now = at.map(|_| view.clone());
        let state = match at {
            None => view,
            Some(at) => view.at(at).map_err(|error| status::from_read_error(&error, &fault))?,
        };
        access_record.set_view(state.revision(), served, staleness_bound_ms);
        access_record.withhold(permissions.withheld_days());
        Ok(Self { state, now, served, staleness_bound_ms, fault, access_record, permissions, uncounted })
    }

    /// The caller's permissions.
    pub fn permissions(&self) -> &Permissions {
        &self.permissions
    }

    /// The caveats of every response from this view.
    pub fn caveats(&self) -> Caveats {
        Caveats::of_read(self.served, self.staleness_bound_ms)
    }

    /// The registry's revision that this view reads at.
    pub fn revision(&self) -> u64 {
        self.state.revision()
    }

    /// The cluster version that determines the codes in this view's records. See [`StateView::level`].
    pub fn level(&self) -> u32 {
        self.state.level()
    }

    /// The first uid of each restored or recovered cluster in the lineage.
    pub fn first_uids(&self) -> Vec<u64> {
        let lineage = self.state.policies().recovery().and_then(|recovery| recovery.lineage.as_ref());
        lineage.map(Lineage::first_uids).unwrap_or_default()
    }

    /// The view reduced to these fields, and those that determine the standing: see [`StateView::of_fields`].
    pub fn of_fields(self, fields: Fields) -> Self {
        let fields =
            self.permissions.looks_at(fields.union(Fields::IDENTITY).with(PersonField::PhysicalStatus));
        Self { state: self.state.of_fields(fields), ..self }
    }

    /// The view reduced to what the verdicts on these claims depend on.
    pub fn for_claims<'a>(mut self, claims: impl Iterator<Item = &'a Claim> + Clone) -> Self {
        if claims.clone().any(|claim| claim.on.is_some()) {
            // The whole row is needed for its facts.
            return self;
        }
        if !claims.clone().any(matching::compares_address_detail) {
            self.state = self.state.accepting_summaries();
        }
        self.of_fields(matching::fields_of(claims))
    }

    /// Returns the view as of a point in time.
    ///
    /// # Errors
    /// As [`AuthorizedView::of`].
    pub fn at_instant(self, instant_ms: u64) -> Result<Self, Status> {
        let state = self
            .state
            .at(AsOf::Instant(instant_ms))
            .map_err(|error| status::from_read_error(&error, &self.fault))?;
        self.access_record.set_view(state.revision(), Consistency::AsOf, self.staleness_bound_ms);
        Ok(Self { state, served: Consistency::AsOf, ..self })
    }

    /// Converts a read error to a status: `REVISION_COMPACTED` if the history was deleted in the meantime, or `NODE_FAULT` if the
    /// disk failed. After a disk failure the node also stops serving and no longer takes part in elections.
    pub fn failed(&self, error: &ReadError) -> Status {
        status::from_read_error(error, &self.fault)
    }

    /// Converts a rejection to a status that includes this view's revision.
    pub fn refusal(&self, why: &Rejection) -> Status {
        status::rejected_at(why, self.revision())
    }

    /// Looks up the person of a single-person request, for which a missing person is an error.
    ///
    /// # Errors
    /// `PERSON_NOT_FOUND` and `AMBIGUOUS_KEY` at the revision read; see [`AuthorizedView::failed`].
    pub fn single_person(&self, key: &PersonKey, field: &str) -> Result<ResolvedPerson, Status> {
        self.person(key, field)?.map_err(|missing| self.refusal(&missing))
    }

    /// The record with this uid, merged or not.
    ///
    /// # Errors
    /// As [`AuthorizedView::single_person`].
    pub fn record(&self, uid: u64, field: &str) -> Result<Person, Status> {
        let row = self.records().person(uid).map_err(|error| self.failed(&error))?;
        let person = row.and_then(|row| row.person);
        let person = person.ok_or_else(|| self.refusal(&self.person_not_found(field)))?;
        self.record_shown_person(person.uid);
        let seen = self.may_see(&person, field)?.and_then(|()| self.may_see_version(&person, field));
        seen.map_err(|refused| self.refusal(&refused))?;
        Ok(person)
    }

    /// The current standing of a person. For a merged record, it is that of the surviving record. Pass the record as this view
    /// returned it, before any fields are removed.
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    pub fn standing(&self, person: &Person) -> Result<Standing, Status> {
        if self.now.is_none() && person.merged_into == 0 {
            return Ok(person.standing());
        }
        let resolved = self.current().resolve(&Key::PersonUid(person.uid).into());
        let standing = match resolved.map_err(|error| self.failed(&error))? {
            Resolved::Found { row, .. } => row.person.as_ref().map(Person::standing),
            Resolved::NotFound | Resolved::Ambiguous => None,
        };
        standing.ok_or_else(|| status::internal_bug("a person has no current record"))
    }

    /// Whether a record that this view returned had not been superseded by the given instant. This is always true unless the view
    /// is historical.
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    pub fn is_latest_at(&self, person: &Person, instant_ms: u64) -> Result<bool, Status> {
        let then = match self.now.clone().map(|now| now.at(AsOf::Instant(instant_ms))) {
            // An instant whose history has been deleted lies before this view.
            None | Some(Err(ReadError::AsOf(_))) => return Ok(true),
            Some(then) => then.map_err(|error| self.failed(&error))?,
        };
        let row = then.person(person.uid).map_err(|error| self.failed(&error))?;
        Ok(row.and_then(|row| row.person).is_none_or(|it| it.record_revision <= person.record_revision))
    }

    /// Checks that the caller may see a person. Rejects with `PERSON_NOT_FOUND` outside the agency's provinces, where even a
    /// person's existence is hidden, and with `CONSENT_MISSING` if the consent that the call relies on does not cover the person.
    /// A consent covers nobody who has died.
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    fn may_see(&self, person: &Person, field: &str) -> Result<Result<(), Rejection>, Status> {
        Ok(self.check_access(person, field)?.inspect_err(|_| self.access_record.mark_unseen(person.uid)))
    }

    fn check_access(&self, person: &Person, field: &str) -> Result<Result<(), Rejection>, Status> {
        if let Err(refused) = self.permissions.check_consent_subject(person.uid, field) {
            return Ok(Err(refused));
        }
        if self.permissions.relies_on_consent() && self.standing(person)? == Standing::Deceased {
            return Ok(Err(reject(ErrorReason::ConsentMissing, field, api::PERSON_DECEASED)));
        }
        Ok(if self.covers(person)? { Ok(()) } else { Err(not_found(field)) })
    }

    /// True if the person currently lives in the agency's provinces. A person who has moved away is hidden from historical reads
    /// too.
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    pub fn covers(&self, person: &Person) -> Result<bool, Status> {
        let Some(now) = self.now.as_ref().filter(|_| self.permissions.is_limited_to_units()) else {
            return Ok(self.permissions.covers(person));
        };
        let row = now.person(person.uid).map_err(|error| self.failed(&error))?;
        Ok(row.and_then(|row| row.person).is_some_and(|person| self.permissions.covers(&person)))
    }

    /// The rejection for a person who was not found. A caller that relies on one person's consent gets the same rejection for
    /// everyone else, whether they exist or not.
    fn person_not_found(&self, field: &str) -> Rejection {
        self.permissions.check_consent_subject(NOBODY, field).err().unwrap_or_else(|| not_found(field))
    }

    /// Returns the people who have this alias and whom the caller may see, ordered by uid.
    ///
    /// # Errors
    /// `OPERATION_NOT_PERMITTED` in a view of the past, unless the caller may read history. See also [`AuthorizedView::failed`].
    pub fn holders(&self, alias: &Alias) -> Result<Vec<Person>, Status> {
        self.may_list()?;
        self.visible_holders(alias)
    }

    /// [`AuthorizedView::holders`] for the holders of a number, which a caller without the history gets as they are now.
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    pub fn visible_holders(&self, alias: &Alias) -> Result<Vec<Person>, Status> {
        let rows = self.records().holders(alias, usize::MAX).map_err(|error| self.failed(&error))?;
        let mut persons = Vec::with_capacity(rows.len());
        for person in rows.into_iter().filter_map(|row| row.person) {
            if self.may_see(&person, "")?.is_ok() {
                self.record_shown_person(person.uid);
                persons.push(person);
            }
        }
        Ok(persons)
    }

    /// Returns the uids of the records that were merged into this person's. See [`StateView::merged_into`].
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    pub fn merged_into(&self, person: &Person) -> Result<Vec<u64>, Status> {
        self.records().merged_into(person).map_err(|error| self.failed(&error))
    }

    /// Returns the uid of the record into which this record was merged directly, if it is merged.
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    pub fn merge_target(&self, uid: u64) -> Result<Option<u64>, Status> {
        self.records().merge_target(uid).map_err(|error| self.failed(&error))
    }

    /// True if exactly one person has this alias. It does not reveal who.
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    pub fn has_single_holder(&self, alias: &Alias) -> Result<bool, Status> {
        // Reading two is sufficient.
        let holders = self.records().holders(alias, 2).map_err(|error| self.failed(&error))?;
        Ok(holders.len() == 1)
    }

    /// Searches by name (see [`StateView::named_in`]). Call [`AuthorizedView::record_shown_person`] for each person included
    /// in the response.
    ///
    /// # Errors
    /// As [`AuthorizedView::holders`].
    pub fn named(
        &self,
        folded: &str,
        born: Option<PartialDate>,
        place: Option<PlaceFilter<'_>>,
        after: Option<NameCursor>,
        limit: usize,
    ) -> Result<(Vec<PersonRow>, Option<NameCursor>), Status> {
        self.may_list()?;
        self.state.named(folded, born, place, after, limit).map_err(|error| self.failed(&error))
    }

    /// The name of an agency; empty if it is unknown.
    pub fn agency_name(&self, id: &str) -> String {
        self.state.policies().agency(id).map(|agency| agency.name.clone()).unwrap_or_default()
    }

    /// The active procedure with this code.
    pub fn procedure(&self, code: &str) -> Option<Procedure> {
        self.state.policies().procedure(code)
    }

    /// The current state of a consent.
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    pub fn consent(&self, id: &str) -> Result<Option<ConsentRecord>, Status> {
        self.state.consent(id).map_err(|error| self.failed(&error))
    }

    /// The current state of all consents of a person.
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    pub fn consents_of(&self, uid: u64) -> Result<Vec<ConsentRecord>, Status> {
        self.state.consents_of(uid).map_err(|error| self.failed(&error))
    }

    /// Returns an agency's failed verification attempts about a person.
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    pub fn guesses(&self, agency: &str, uid: u64) -> Result<Option<GuessRow>, Status> {
        self.state.guesses(agency, uid).map_err(|error| self.failed(&error))
    }

    /// False if the agency has certainly not exhausted its guess budget for a person. See [`StateView::may_have_spent`].
    pub fn may_have_spent(&self, agency: &str, uid: u64) -> bool {
        self.state.may_have_spent(agency, uid)
    }

    /// Adds a person found by [`AuthorizedView::named`] or through a consent to the audit record, as part of the response.
    pub fn record_shown_person(&self, uid: u64) {
        self.record_person(uid, 0);
    }

    /// Adds a person whose record has been read to the audit record, and marks the access if it saw through a protection.
    fn record_person(&self, uid: u64, merged_from: u64) {
        self.access_record.add_person(uid, merged_from);
        if self.state.saw_through(uid)
            && let Some(person) = self.access_record.record().persons.last_mut()
        {
            person.through_protection = true;
        }
    }

    /// What protections hide of a person from this caller, for data that is kept outside the record.
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    pub fn redaction(&self, uid: u64) -> Result<Redaction, Status> {
        if self.permissions.sees_protected() {
            return Ok(Redaction::default());
        }
        self.state.redaction(uid).map_err(|error| self.failed(&error))
    }

    /// Builds the result of a lookup. Hides the parts of the resolution that the caller may not see, and adds the caller's token.
    fn found(
        &self,
        person: Box<Person>,
        mut resolution: KeyResolution,
        field: &str,
    ) -> Result<Result<ResolvedPerson, Rejection>, Status> {
        if let Err(refused) = self.may_see_version(&person, field) {
            return Ok(Err(refused));
        }
        if !self.permissions.shows_numbers() {
            resolution.superseded_by.clear();
        }
        // The token stands for the record that the key identified. If a merge turns out to be wrong and is annulled, the survivor's
        // token would identify a stranger.
        let is_merged = resolution.merged_from != 0 && !defect::has(Defect::TokenOfSurvivor);
        let identified = if is_merged { resolution.merged_from } else { person.uid };
        resolution.token = self.state.policies().token(identified, &self.permissions);
        resolution.merged_from = self.permissions.known(resolution.merged_from);
        Ok(Ok(ResolvedPerson { standing: self.standing(&person)?, person, resolution, identified }))
    }

    /// Resolves a key regardless of where the person lives. An unknown token is rejected with `PERSON_NOT_FOUND`.
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    fn resolve(&self, key: &PersonKey, field: &str) -> Result<Result<Resolved, Rejection>, Status> {
        match self.without_token(key, field) {
            Ok(key) => self.records().resolve(&key).map(Ok).map_err(|error| self.failed(&error)),
            Err(unknown) => Ok(Err(unknown)),
        }
    }

    /// Looks up the person for a valid key. The inner error is `PERSON_NOT_FOUND`, `AMBIGUOUS_KEY` or a missing permission, at
    /// `field`. A method that can await should prefer `Lookup::person`.
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    pub fn person(&self, key: &PersonKey, field: &str) -> Result<Result<ResolvedPerson, Rejection>, Status> {
        match self.key_to_fetch(key, field) {
            Ok(stored) => self.admit(key, self.records().resolve(&stored), field),
            Err(refused) => Ok(Err(refused)),
        }
    }

    /// Applies the caller's permissions to what a key was resolved to, and adds the person to the audit record.
    fn admit(
        &self,
        key: &PersonKey,
        resolved: Result<Resolved, ReadError>,
        field: &str,
    ) -> Result<Result<ResolvedPerson, Rejection>, Status> {
        Ok(match resolved.map_err(|error| self.failed(&error))? {
            Resolved::Found { row, resolution } => {
                let person = row
                    .person
                    .map(Box::new)
                    .ok_or_else(|| status::internal_bug("a row of the person table has no person"))?;
                self.record_person(person.uid, resolution.merged_from);
                match self.may_see(&person, field)? {
                    Ok(()) => self.found(person, resolution, field)?,
                    Err(hidden) => Err(hidden),
                }
            }
            Resolved::NotFound => Err(self.person_not_found(field)),
            // The key is not ambiguous to this agency if only one of the matches lives in its provinces.
            Resolved::Ambiguous if self.permissions.is_limited_to_units() => {
                let alias = match &key.key {
                    Some(Key::OldIdNumber(number)) => Alias::OldId(number.clone()),
                    Some(Key::Credential(it)) => {
                        Alias::Credential { kind: it.r#type, number: it.number.clone() }
                    }
                    _ => return Ok(Err(self.person_not_found(field))),
                };
                let mut near = self.visible_holders(&alias)?;
                match near.len() {
                    0 => Err(self.person_not_found(field)),
                    1 => {
                        let person = Box::new(near.remove(0));
                        let merged_from = self.records().handed_on(&alias, person.uid);
                        let merged_from = merged_from.map_err(|error| self.failed(&error))?;
                        self.found(person, KeyResolution { merged_from, ..KeyResolution::default() }, field)?
                    }
                    _ => Err(ambiguous(key, field)),
                }
            }
            Resolved::Ambiguous => Err(ambiguous(key, field)),
        })
    }
}

fn ambiguous(key: &PersonKey, field: &str) -> Rejection {
    let is_document = matches!(key.key, Some(Key::Credential(_)));
    reject(
        ErrorReason::AmbiguousKey,
        field,
        if is_document { api::CREDENTIAL_SEVERAL_HOLDERS } else { api::READ_OLD_ID_AMBIGUOUS },
    )
}

/// Computes the permissions of the context's agency from the policies in a view.
fn permissions(view: &StateView, asker: &RequestContext, fault: &Fault) -> Result<Permissions, Status> {
    let consent = match asker.legal_basis() {
        LegalBasis::Consent => {
            view.consent(&asker.consent_id).map_err(|error| status::from_read_error(&error.into(), fault))?
        }
        _ => None,
    };
    let permissions = view.policies().permissions(&asker.agency_id, asker, |_| consent, now_ms());
    permissions.map_err(|refused| status::rejected_at(&refused, view.revision()))
}

fn not_found(field: &str) -> Rejection {
    reject(ErrorReason::PersonNotFound, field, api::READ_PERSON_NOT_FOUND)
}

/// Validates the key of a request about one person.
///
/// # Errors
/// `FIELD_INVALID` or `ID_STRUCTURE_INVALID` when it is absent or malformed.
pub(super) fn valid_key(key: Option<PersonKey>, field: &str) -> Result<PersonKey, Status> {
    validate::key(key.as_ref(), field)?;
    status::required(key, field)
}
