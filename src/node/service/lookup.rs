//! Lookups: the only way for a method to read the registry. A lookup records the people found and the outcome before the answer
//! leaves.
//!
//! ```text
//! Shared::lookup -> admitted -> the method, with a Lookup -> AccessRecordBuilder: people found, fields, verdicts
//!                                                                    |
//!    the answer, held until the record is durable <- Audit::record <-+- and the outcome: OK, or the reason of the refusal
//! ```
//!
//! Only a [`Lookup`] can read, after it has checked the caller's licence for what the method needs. Only a [`LicensedView`] leads to
//! people, and it adds each to the record. So a method cannot read without a licence and a record by mistake. The people asked
//! about are recorded even if the method refuses.
//!
//! If the caller disconnects or times out, the record may describe an answer that the caller never got. Calls of a forbidden
//! method are recorded; other calls refused before their request was read are not.

use std::future::Future;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use dancu_domain::policy::Licence;
use dancu_domain::{feed, validate};
use dancu_proto::error::rejection;
use dancu_proto::registry::{
    Consistency, ErrorReason, Feed, LegalBasis, ReadOptions, Rejection, RequestContext,
};
use dancu_runtime::tls::Principal;
use tonic::{Request, Response, Status};

use super::access_record::{self, AccessRecordBuilder};
use super::call::Call;
use super::caller::Caller;
use super::dispatch::{BATCHES, ConnectionContext, FOLLOW};
use super::read::{self, LicensedView};
use super::{Shared, status};
use crate::raft::ReadMode;

/// A read request: a [`Call`] with its audit record in progress.
pub(super) struct Lookup {
    call: Arc<Call>,
    /// The audit record of this access.
    pub access_record: AccessRecordBuilder,
    /// The validated context of the caller.
    asker: OnceLock<RequestContext>,
}

impl Shared {
    /// Serves a request of a read method: admits it, runs `serve`, records the access, and then releases the answer.
    ///
    /// # Errors
    /// See [`Shared::admit`]; the errors of `serve`; `AUDIT_UNAVAILABLE` when the access cannot be recorded.
    pub(super) async fn lookup<Q, A>(
        self: &Arc<Self>,
        request: Request<Q>,
        serve: impl AsyncFnOnce(&Lookup, Q) -> Result<A, Status>,
    ) -> Result<Response<A>, Status> {
        self.lookup_placed(request, serve).await.map(|(answer, _)| Response::new(answer))
    }

    /// As [`Shared::lookup`], and passes the position of the record in this node's log, for answers that refer to their own
    /// record; `None` when the node has no audit log.
    ///
    /// # Errors
    /// See [`Shared::lookup`].
    pub(super) fn lookup_placed<Q, A>(
        self: &Arc<Self>,
        request: Request<Q>,
        serve: impl AsyncFnOnce(&Lookup, Q) -> Result<A, Status>,
    ) -> impl Future<Output = Result<(A, Option<u64>), Status>> {
        let call = self.admit(&request);
        self.recorded(call, request.into_inner(), serve)
    }

    /// [`Shared::lookup_placed`] for a part of a stream.
    ///
    /// # Errors
    /// See [`Shared::admit_part`] and [`Shared::lookup`].
    pub(super) async fn lookup_part<Q, A>(
        self: &Arc<Self>,
        method: &'static str,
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
        // Before reading, to avoid work for an answer that could not leave.
        let announced = self.node.audit().map(|audit| audit.log()?.announce()).transpose();
        let announced = announced.map_err(|_| status::unrecorded())?;
        // A batch takes too long for others to wait for it.
        let announced = announced.filter(|_| !BATCHES.contains(&method));
        let lookup = Lookup { call, access_record: AccessRecordBuilder::default(), asker: OnceLock::new() };
        let answer = serve(&lookup, request).await;
        // Fetched after the answer, because a node that joined a cluster meanwhile may have read something. A node without a
        // cluster reads nothing and has no log.
        let Some(audit) = self.node.audit() else { return answer.map(|answer| (answer, None)) };
        let mut record = std::mem::take(&mut *lookup.access_record.record());
        method.clone_into(&mut record.method);
        record.caller.clone_from(&lookup.connection.name);
        if let Err(refused) = &answer {
            super::write_audit::refuse(&mut record, refused);
            // The caller learned no result.
            record.result.clear();
            record.persons.iter_mut().for_each(access_record::clear_verdicts);
        }
        if method == FOLLOW && answer.is_ok() && record.persons.is_empty() {
            // An empty message of a feed has no data about anyone.
            return answer.map(|answer| (answer, None));
        }
        let recorded = audit.record(record);
        drop(announced);
        match recorded {
            Ok(recorded) => {
                let position = recorded.position;
                lookup.connection.output_commit.hold(recorded);
                answer.map(|answer| (answer, Some(position)))
            }
            Err(error) => {
                tracing::debug!(%error, "an answer was withheld");
                Err(status::unrecorded())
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
    /// Validates the context of a read, which may be absent, and adds it to the span and the audit record.
    ///
    /// # Errors
    /// `TOO_LARGE` or `FIELD_INVALID` for a field that is too long or not printable; as [`Call::identify`].
    pub fn identify_reader(&self, context: Option<&RequestContext>) -> Result<(), Status> {
        let absent = RequestContext::default();
        validate::context_for_read(context.unwrap_or(&absent))?;
        let mut context = context.unwrap_or(&absent).clone();
        let identified = self.call.identify(&context);
        let refused = match identified {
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

    /// A view of local state in the requested read mode, if the caller's licence permits `need`. Policies are read from the
    /// same state; consents always from the current state.
    ///
    /// # Errors
    /// `FIELD_INVALID` for contradictory options; the reason why the licence does not permit the read; `QUOTA`; see
    /// [`crate::raft::Error`].
    pub async fn read(
        &self,
        options: Option<&ReadOptions>,
        need: impl FnOnce(&Licence) -> Result<(), Rejection>,
    ) -> Result<LicensedView, Status> {
        let mode = read::mode(options)?;
        let asked = options.map_or(Consistency::Linearizable, ReadOptions::consistency);
        self.access_record.record().consistency = asked.into();
        let asker = match (self.needs_licence(), self.asker.get()) {
            (false, _) => None,
            (true, Some(context)) => Some(context),
            (true, None) => return Err(status::broken("a method reads before it has identified the caller")),
        };
        let relies_on_consent = asker.is_some_and(|context| context.legal_basis() == LegalBasis::Consent);
        if relies_on_consent && mode != ReadMode::Linearizable {
            self.call.reading(ReadMode::Linearizable).await?;
        }
        let reading = self.call.reading(mode).await?;
        let view =
            LicensedView::of(reading, self.access_record.clone(), asker, self.shared.uncounted.clone())?;
        need(view.licence())?;
        self.call.spend(view.licence().agency(), 1).await?;
        Ok(view)
    }
}

impl Lookup {
    /// A feed, and a view of the present state with the agency's current licence. Feeds do not count towards quotas, because an
    /// operator created them.
    ///
    /// # Errors
    /// `FEED_UNKNOWN`, also for a feed of another agency; as [`Lookup::read`].
    pub async fn read_feed(
        &self,
        name: &str,
        asked: Option<&RequestContext>,
    ) -> Result<(Feed, LicensedView), Status> {
        let asked = asked.cloned().unwrap_or_default();
        validate::context_for_read(&asked)?;
        self.call.identify(&asked)?;
        if name.is_empty() {
            return Err(status::invalid("feed", "required: the name of a feed"));
        }
        let reading = self.call.reading(ReadMode::Linearizable).await?;
        let found = reading.state.view().policies().feed(name).cloned();
        let is_theirs = |feed: &Feed| match self.caller() {
            Caller::Known(Principal::Agency(id)) => **id == *feed.agency_id,
            _ => true,
        };
        let unknown = || rejection(ErrorReason::FeedUnknown, "feed", "the agency has no feed of this name");
        let feed = found.filter(is_theirs).ok_or_else(unknown)?;
        let context = feed::context(&feed, Some(&asked));
        self.access_record.record().context = Some(context.clone());
        let asker = self.needs_licence().then_some(&context);
        let view =
            LicensedView::of_feed(reading, self.access_record.clone(), asker, self.shared.uncounted.clone())?;
        Ok((feed, view))
    }
}
