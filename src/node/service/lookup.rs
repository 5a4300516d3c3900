//! Lookups, the only way for an API method to read the registry. Each lookup is written to the audit log before the response is
//! sent.
//!
//! 1. `Shared::lookup` calls the method with a [`Lookup`].
//! 2. The `Lookup` checks that the caller has the permissions that the method needs.
//! 3. The method reads people through a [`AuthorizedView`], which is a view of the registry that enforces those permissions. The
//!    people found, the fields read and any verification results are collected in an `AccessRecordBuilder`.
//! 4. The people count toward the daily limits of the calling officer, if there are any (see `officer.rs`).
//! 5. `Audit::record` logs all of this together with the outcome, which is either OK or the reason for the rejection.
//! 6. The response is held back until the audit record is durable.
//!
//! There is no other way to read people, so a method cannot skip authorization or auditing by mistake. The requested people are
//! recorded even if the method rejects the request.
//!
//! If the caller disconnects or times out, the audit record may describe a response that the caller never received.
//!
//! A call that is rejected before its request body is read is normally not audited. The exception is a call that is rejected
//! because the caller may not use the method.

use std::future::Future;
use std::ops::Deref;
use std::pin::pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use dancu_domain::policy::Permissions;
use dancu_domain::policy::officers::DailyLimit;
use dancu_domain::{feed, validate};
use dancu_messages::api;
use dancu_methods::Method;
use dancu_proto::error::reject;
use dancu_proto::registry::{
    Consistency, ErrorReason, Feed, LegalBasis, ReadOptions, Rejection, RequestContext,
};
use dancu_runtime::tls::Principal;
use tokio::time::timeout;
use tonic::{Request, Response, Status};

use super::access_record::{self, AccessRecordBuilder};
use super::call::Call;
use super::caller::Caller;
use super::dispatch::ConnectionContext;
use super::read::{self, AuthorizedView};
use super::{Shared, status};
use crate::raft::ReadMode;

/// How long the next sync of the audit log waits for a lookup that reads from the disk. A read from flash or from the page cache
/// takes less, and such lookups should share a sync.
const SLOW_READ: Duration = Duration::from_millis(1);

/// A read request: a [`Call`] with its audit record in progress.
pub(super) struct Lookup {
    call: Arc<Call>,
    /// The audit record of this access.
    pub access_record: AccessRecordBuilder,
    /// The validated context of the caller.
    asker: OnceLock<RequestContext>,
    /// The limits of the policies that cover the call.
    daily_limits: OnceLock<Vec<DailyLimit>>,
}

impl Shared {
    /// Serves a request for a read method: runs `serve`, audits the access, and then releases the response.
    ///
    /// # Errors
    /// The errors of [`Shared::begin`] and of `serve`, or `AUDIT_UNAVAILABLE` when the access cannot be recorded.
    pub(super) async fn lookup<Q, A>(
        self: &Arc<Self>,
        request: Request<Q>,
        serve: impl AsyncFnOnce(&Lookup, Q) -> Result<A, Status>,
    ) -> Result<Response<A>, Status> {
        self.lookup_with_position(request, serve).await.map(|(answer, _)| Response::new(answer))
    }

    /// Like [`Shared::lookup`], but also returns the position of the audit record in this node's log, for responses that refer to
    /// their own record. The position is `None` if the node has no audit log.
    ///
    /// # Errors
    /// See [`Shared::lookup`].
    pub(super) fn lookup_with_position<Q, A>(
        self: &Arc<Self>,
        request: Request<Q>,
        serve: impl AsyncFnOnce(&Lookup, Q) -> Result<A, Status>,
    ) -> impl Future<Output = Result<(A, Option<u64>), Status>> {
        let call = self.begin(&request);
        self.recorded(call, request.into_inner(), serve)
    }

    /// [`Shared::lookup_with_position`] for a part of a stream.
    ///
    /// # Errors
    /// See [`Shared::admit_part`] and [`Shared::lookup`].
    pub(super) async fn lookup_part<Q, A>(
        self: &Arc<Self>,
        method: Method,
        connection: Arc<ConnectionContext>,
        request: Q,
        serve: impl AsyncFnOnce(&Lookup, Q) -> Result<A, Status>,
    ) -> Result<(A, Option<u64>), Status> {
        let call = self.admit_part(connection, method).await;
        self.recorded(call, request, serve).await
    }

    async fn recorded<Q, A>(
        &self,
        call: Result<Call, Status>,
        request: Q,
        serve: impl AsyncFnOnce(&Lookup, Q) -> Result<A, Status>,
    ) -> Result<(A, Option<u64>), Status> {
        let call = Arc::new(call?);
        let method = call.method;
        // Check the audit log before reading, to avoid computing a response that could not be sent.
        call.announce_record()?;
        let lookup = Lookup {
            call,
            access_record: AccessRecordBuilder::default(),
            asker: OnceLock::new(),
            daily_limits: OnceLock::new(),
        };
        let answer = serve(&lookup, request).await;
        // A failed request counts too, and the limit hides its error, which may depend on the people's records.
        let answer = lookup.count_people(answer.is_ok()).await.and(answer);
        // Get the audit log again after serving, because a node that joined a cluster in the meantime may have read data. A node
        // without a cluster reads nothing and has no log.
        let Some(audit) = self.node.audit() else { return answer.map(|answer| (answer, None)) };
        let mut record = std::mem::take(&mut *lookup.access_record.record());
        method.name().clone_into(&mut record.method);
        record.caller.clone_from(&lookup.connection.name);
        if lookup.connection.officer.is_some() {
            // The request may have been rejected before it was identified.
            lookup.connection.attribute(record.context.get_or_insert_default());
            record.certificate.clone_from(&lookup.connection.certificate);
        }
        if let Err(refused) = &answer {
            super::write_audit::refuse(&mut record, refused);
            // The caller received no result.
            record.result.clear();
            record.persons.iter_mut().for_each(access_record::clear_verdicts);
        }
        if method == Method::ChangeFeedFollow && answer.is_ok() && record.persons.is_empty() {
            // An empty feed message contains no personal data, so it is not audited.
            return answer.map(|answer| (answer, None));
        }
        let recorded = audit.record(record);
        lookup.withdraw_announcement();
        match recorded {
            Ok(recorded) => {
                let position = recorded.position;
                lookup.connection.output_commit.hold(recorded);
                answer.map(|answer| (answer, Some(position)))
            }
            Err(error) => {
                tracing::debug!(%error, "a response was withheld");
                self.node.replica()?.trail.check_not_draining()?;
                Err(status::audit_unavailable())
            }
        }
    }
}

impl Deref for Lookup {
    type Target = Arc<Call>;

    fn deref(&self) -> &Arc<Call> {
        &self.call
    }
}

impl Lookup {
    /// Counts the people that the call has read toward the officer's daily limits and, if they are served, in the agency's metric.
    async fn count_people(&self, is_served: bool) -> Result<(), Status> {
        let Caller::Known(Principal::Agency(agency)) = self.caller() else { return Ok(()) };
        let people = self.access_record.seen_people();
        if people.is_empty() {
            return Ok(());
        }
        if let Some(limits) = self.daily_limits.get().filter(|limits| !limits.is_empty()) {
            // Boxed, because few lookups have a limit.
            Box::pin(self.count_reads(limits, &people)).await?;
        }
        if is_served {
            self.shared.metrics.agency_people_read_total.add(agency, people.len() as u64);
        }
        Ok(())
    }

    /// Counts the people so far toward the officer's daily limits, before the call does something that it cannot take back.
    ///
    /// # Errors
    /// `QUOTA`.
    pub async fn count_people_now(&self) -> Result<(), Status> {
        self.count_people(false).await
    }

    /// Waits for a disk read. If it is slow, the audit log stops waiting for this lookup, so that other responses are not delayed.
    ///
    /// # Errors
    /// `DEADLINE`.
    pub async fn wait_for_disk<T>(&self, read: impl Future<Output = T>) -> Result<T, Status> {
        let mut read = pin!(read);
        if let Ok(done) = timeout(SLOW_READ, &mut read).await {
            return Ok(done);
        }
        self.withdraw_announcement();
        self.in_time(read).await
    }

    /// Validates the context of a read, which may be absent, and adds it to the span and the audit record.
    ///
    /// # Errors
    /// `TOO_LARGE` or `FIELD_INVALID` for a field that is too long or not printable; as [`Call::identify`] and
    /// [`Shared::identify_officer`].
    pub fn identify_reader(&self, context: Option<&RequestContext>) -> Result<(), Status> {
        let absent = RequestContext::default();
        validate::context_for_read(context.unwrap_or(&absent))?;
        let mut context = context.unwrap_or(&absent).clone();
        let identified = self.call.identify(&context);
        let officer = self.shared.identify_officer(&self.connection, &mut context);
        let refused = match identified.and_then(|agency| officer.map(|()| agency)) {
            Ok(agency) => {
                context.agency_id = agency;
                // `identify_reader` runs once per call.
                let _ = self.asker.set(context.clone());
                Ok(())
            }
            Err(refused) => Err(refused),
        };
        self.access_record.record().context = Some(context).filter(|context| *context != absent);
        refused
    }

    /// The agency of the caller, once it has been identified.
    pub fn agency_id(&self) -> &str {
        self.asker.get().map_or("", |context| &context.agency_id)
    }

    /// Returns a view of local state in the requested read mode, if the caller's permissions satisfy `need`. Policies are
    /// read from the same state, but consents are always read from the current state.
    ///
    /// # Errors
    /// `FIELD_INVALID` for contradictory options, the reason why the caller is not authorized, or `QUOTA`. See also
    /// [`crate::raft::Error`].
    pub async fn read(
        &self,
        options: Option<&ReadOptions>,
        need: impl FnOnce(&Permissions) -> Result<(), Rejection>,
    ) -> Result<AuthorizedView, Status> {
        let mode = read::mode(options)?;
        let asked = options.map_or(Consistency::Linearizable, ReadOptions::consistency);
        self.access_record.record().consistency = asked.into();
        let asker = match (self.needs_permissions(), self.asker.get()) {
            (false, _) => None,
            (true, Some(context)) => Some(context),
            (true, None) => {
                return Err(status::internal_bug("a method reads before it has identified the caller"));
            }
        };
        let relies_on_consent = asker.is_some_and(|context| context.legal_basis() == LegalBasis::Consent);
        if relies_on_consent && mode != ReadMode::Linearizable {
            self.call.reading(ReadMode::Linearizable).await?;
        }
        let reading = self.call.reading(mode).await?;
        self.call.readmit()?;
        let view =
            AuthorizedView::of(reading, self.access_record.clone(), asker, self.shared.uncounted.clone())?;
        self.daily_limits.get_or_init(|| view.permissions().daily_limits().to_vec());
        need(view.permissions())?;
        self.call.charge_quota(view.permissions().agency(), 1).await?;
        Ok(view)
    }
}

impl Lookup {
    /// Returns a feed and a view of the current state with the agency's current permissions. Feeds do not count toward quotas,
    /// because an operator created them.
    ///
    /// # Errors
    /// `FEED_UNKNOWN`, also for another agency's feed, or the errors of [`Lookup::read`].
    pub async fn read_feed(
        &self,
        name: &str,
        asked: Option<&RequestContext>,
    ) -> Result<(Feed, AuthorizedView), Status> {
        let mut asked = asked.cloned().unwrap_or_default();
        validate::context_for_read(&asked)?;
        self.call.identify(&asked)?;
        self.shared.identify_officer(&self.connection, &mut asked)?;
        if name.is_empty() {
            return Err(status::invalid("feed", api::FEED_LOOKUP_NAME_REQUIRED));
        }
        let reading = self.call.reading(ReadMode::Linearizable).await?;
        let found = reading.state.view().policies().feed(name).cloned();
        let is_theirs = |feed: &Feed| match self.caller() {
            Caller::Known(Principal::Agency(id)) => **id == *feed.agency_id,
            _ => true,
        };
        let unknown = || reject(ErrorReason::FeedUnknown, "feed", api::FEED_LOOKUP_NOT_FOUND);
        let feed = found.filter(is_theirs).ok_or_else(unknown)?;
        let context = feed::context(&feed, Some(&asked));
        self.access_record.record().context = Some(context.clone());
        let asker = self.needs_permissions().then_some(&context);
        let view = AuthorizedView::of_feed(
            reading,
            self.access_record.clone(),
            asker,
            self.shared.uncounted.clone(),
        )?;
        self.daily_limits.get_or_init(|| view.permissions().daily_limits().to_vec());
        Ok((feed, view))
    }
}
