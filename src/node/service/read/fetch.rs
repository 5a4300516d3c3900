//! Looks up people without making the calling thread wait for the disk (see `dancu_runtime::reads`).
//!
//! A lookup has two steps. *Fetching* resolves the key in the tables. It has no side effects, so it is tried from memory first
//! and repeated on the read pool after a miss. *Admitting* then applies the caller's permissions and adds the person to the audit
//! record, exactly once.

use std::borrow::Cow;

use dancu_domain::validate;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{PersonKey, Rejection};
use dancu_runtime::reads;
use tonic::Status;

use super::{AuthorizedView, ResolvedPerson};
use crate::raft::{ReadError, Resolved};
use crate::service::lookup::Lookup;
use crate::service::status;

/// The number of keys of a batch that are fetched together.
const KEYS_AT_ONCE: usize = reads::THREADS / 2;

/// The result of fetching a key, or the reason why the key is not looked up. It can be used only through
/// [`AuthorizedView::admit_fetched`].
pub struct Fetched(Result<Result<Resolved, ReadError>, Rejection>);

impl AuthorizedView {
    /// Replaces a token with its uid. An unknown token is rejected with `PERSON_NOT_FOUND`.
    pub(super) fn without_token<'k>(
        &self,
        key: &'k PersonKey,
        field: &str,
    ) -> Result<Cow<'k, PersonKey>, Rejection> {
        let Some(Key::Token(token)) = &key.key else { return Ok(Cow::Borrowed(key)) };
        Ok(Cow::Owned(Key::PersonUid(self.state.policies().uid_of(token, &self.permissions, field)?).into()))
    }

    /// The key to resolve in the tables, if the caller may name a person by this key.
    pub(super) fn key_to_fetch<'k>(
        &self,
        key: &'k PersonKey,
        field: &str,
    ) -> Result<Cow<'k, PersonKey>, Rejection> {
        self.permissions.may_name(key, field)?;
        self.without_token(key, field)
    }

    /// Fetches the keys of a batch, each with the name of its field, with many disk reads in flight. Blocks. A malformed key is
    /// rejected without affecting the others.
    pub fn fetch_all<'k, F: AsRef<str>>(
        &self,
        mut keys: impl Iterator<Item = (Option<&'k PersonKey>, F)>,
    ) -> impl Iterator<Item = Fetched> {
        let to_fetch = move |(key, field): (Option<&'k PersonKey>, F)| {
            validate::key(key, field.as_ref())?;
            // Validation has rejected an absent key.
            key.map_or_else(|| Ok(Cow::default()), |key| self.key_to_fetch(key, field.as_ref()))
        };
        let fetch_some = move || {
            let some: Vec<_> = keys.by_ref().take(KEYS_AT_ONCE).map(to_fetch).collect();
            let valid = some.iter().flatten().map(|key| &**key);
            let mut resolved = self.records().resolve_each(valid).into_iter();
            let mut next = |_| resolved.next().expect("there is a result for each valid key");
            let fetched: Vec<_> = some.into_iter().map(|key| Fetched(key.map(&mut next))).collect();
            (!fetched.is_empty()).then_some(fetched)
        };
        std::iter::from_fn(fetch_some).flatten()
    }

    /// Completes the lookup of a key from [`AuthorizedView::fetch_all`]. The result is that of [`AuthorizedView::person`].
    ///
    /// # Errors
    /// See [`AuthorizedView::failed`].
    pub fn admit_fetched(
        &self,
        key: Option<&PersonKey>,
        Fetched(fetched): Fetched,
        field: &str,
    ) -> Result<Result<ResolvedPerson, Rejection>, Status> {
        match (fetched, key) {
            (Err(refused), _) => Ok(Err(refused)),
            (Ok(resolved), Some(key)) => self.admit(key, resolved, field),
            (Ok(_), None) => Err(status::internal_bug("an absent key was found valid")),
        }
    }
}

impl Lookup {
    /// Like [`AuthorizedView::person`], but waits for the disk on the read pool.
    ///
    /// # Errors
    /// `DEADLINE`. See also [`AuthorizedView::failed`].
    pub async fn person(
        &self,
        view: &AuthorizedView,
        key: &PersonKey,
        field: &str,
    ) -> Result<Result<ResolvedPerson, Rejection>, Status> {
        let stored = match view.key_to_fetch(key, field) {
            Ok(stored) => stored,
            Err(refused) => return Ok(Err(refused)),
        };
        if let Some(resolved) = reads::cached(|| view.records().resolve(&stored)) {
            return view.admit(key, resolved, field);
        }
        let (records, stored) = (view.records().clone(), stored.into_owned());
        // Boxed, because it would otherwise enlarge the future of every lookup.
        let resolved = Box::pin(self.wait_for_disk(reads::on_pool(move || records.resolve(&stored)))).await?;
        view.admit(key, resolved, field)
    }

    /// Like [`AuthorizedView::single_person`], but waits for the disk on the read pool.
    ///
    /// # Errors
    /// `DEADLINE`, and those of [`AuthorizedView::single_person`].
    pub async fn single_person(
        &self,
        view: &AuthorizedView,
        key: &PersonKey,
        field: &str,
    ) -> Result<ResolvedPerson, Status> {
        self.person(view, key, field).await?.map_err(|missing| view.refusal(&missing))
    }
}
