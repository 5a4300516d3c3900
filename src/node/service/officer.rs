//! Officers' certificates: attributes a call to the officer, and enforces the officer's daily limits.
//!
//! The node that receives a request overwrites the officer in its context. From there the context travels unchanged into the
//! audit record, the Raft command and the record's history, so a caller cannot mark an officer as proven. A node of an earlier
//! release does not know that mark, and drops it from a request before it forwards a write.
//!
//! Daily limits are replicated like guess budgets (`budget.rs`). Before a response leaves the node, one Raft command counts all
//! the people in it. The leader decides these commands one after another, so concurrent requests at different nodes cannot exceed a
//! limit. A response about people who have all been counted today needs no command.

use std::time::Duration;

use dancu_defects::{self as defect, Defect};
use dancu_domain::level;
use dancu_domain::policy::officers::DailyLimit;
use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{ErrorReason, Rejection, RequestContext};
use dancu_proto::status::answer;
use dancu_proto::store::command::Op;
use dancu_proto::store::reply::Reply;
use dancu_proto::store::{Command, CountReads};
use dancu_runtime::machine::now_ms;
use tonic::Status;

use super::call::Call;
use super::dispatch::ConnectionContext;
use super::{Shared, status};

impl ConnectionContext {
    /// Overwrites the parts of a context that only a certificate can prove. A staff ID means nothing without its agency, so an
    /// officer's certificate also determines the agency.
    pub fn attribute(&self, context: &mut RequestContext) {
        context.officer_proven =
            self.officer.is_some() || (context.officer_proven && defect::has(Defect::StatedOfficer));
        context.officer_name.clear();
        context.officer_role.clear();
        context.officer_issuer = self.sign_in.as_ref().map(|it| it.issuer.name.clone()).unwrap_or_default();
        context.proposal = None;
        if let Some(officer) = &self.officer {
            context.agency_id = officer.agency.to_string();
            context.officer_id = officer.id.to_string();
            context.officer_name = officer.name.to_string();
            context.officer_role = officer.role.to_string();
        }
    }
}

impl Shared {
    /// Checks the stated officer against the certificate, and then attributes the context, even if the check fails. Check the
    /// stated agency first.
    ///
    /// # Errors
    /// `AGENCY_MISMATCH` if the context names another officer, `CLUSTER_STATE` before the cluster version that knows officers.
    pub(super) fn identify_officer(
        &self,
        connection: &ConnectionContext,
        context: &mut RequestContext,
    ) -> Result<(), Status> {
        let agrees =
            connection.officer.as_ref().is_none_or(|officer| officer.agrees_with(&context.officer_id));
        connection.attribute(context);
        let Some(officer) = &connection.officer else { return Ok(()) };
        if !agrees {
            let detail = api::OfficerMismatch { officer };
            return Err(reject(ErrorReason::AgencyMismatch, "context.officer_id", detail).into());
        }
        let current = self.node.replica()?.state.level();
        if current < level::VERSION_4 {
            let detail = api::OfficerNeedsClusterVersion { needed: level::VERSION_4, current };
            return Err(reject(ErrorReason::ClusterState, "", detail).into());
        }
        Ok(())
    }
}

impl Call {
    /// Counts the people in a response toward the calling officer's limits. Must complete before the response is sent.
    ///
    /// # Errors
    /// `QUOTA` if a limit would be exceeded, or the errors of [`Call::write_internal`].
    pub(super) async fn count_reads(&self, limits: &[DailyLimit], people: &[u64]) -> Result<(), Status> {
        let mut context = RequestContext::default();
        self.connection.attribute(&mut context);
        let agency = context.agency_id.clone();
        let rejection = match self.has_uncounted(limits, &context, people)? {
            Ok(false) => return Ok(()),
            Ok(true) => {
                let policies = limits.iter().map(|limit| limit.policy.clone()).collect();
                let op = Some(Op::CountReads(CountReads { policies, people: people.to_vec() }));
                match self
                    .write_internal(Command { context: Some(context), op, ..Command::default() })
                    .await?
                {
                    Some(Reply::ReadsCounted(_)) => return Ok(()),
                    Some(Reply::Rejected(rejection)) => rejection,
                    _ => {
                        return Err(status::internal_bug("the reply to a count of reads has the wrong kind"));
                    }
                }
            }
            Err(rejection) => rejection,
        };
        if rejection.reason() != ErrorReason::Quota {
            return Err(rejection.into());
        }
        self.shared.metrics.agency_officer_limit_rejections_total.add(&agency, 1);
        let wait = Duration::from_millis(rejection.until_ms.saturating_sub(now_ms()).max(1));
        Err(answer(&rejection).retry_after(wait).status())
    }

    /// Whether local state lacks one of the people in one of the counts. Counts only grow during a day, so a limit that local state
    /// exceeds is exceeded at the leader too.
    fn has_uncounted(
        &self,
        limits: &[DailyLimit],
        context: &RequestContext,
        people: &[u64],
    ) -> Result<Result<bool, Rejection>, Status> {
        let replica = self.shared.node.replica()?;
        let (view, mut has_uncounted) = (replica.state.view(), false);
        for limit in limits {
            let row = view.officer_reads(&limit.key(context));
            let row = row.map_err(|error| status::from_read_error(&error.into(), &replica.fault))?;
            match limit.count(row, people, now_ms()) {
                Ok(after) => has_uncounted |= after.is_some(),
                Err(rejection) => return Ok(Err(rejection)),
            }
        }
        Ok(Ok(has_uncounted))
    }
}
