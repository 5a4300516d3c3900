//! Statistics calls, which agencies, operators and auditors may all make.

use dancu_messages::api;
use dancu_proto::registry::{
    CountEventsRequest, CountEventsResponse, CountPopulationRequest, CountPopulationResponse, ErrorReason,
    RequestContext,
};
use tonic::Code;

use super::retry::Kind;
use super::unary::Route;
use super::{Client, ClientError};

impl Client {
    /// Counts people. The client fills in the request's context. A node responds within a second; if the response says that the
    /// node is still counting, call again.
    ///
    /// # Errors
    /// `OPERATION_NOT_PERMITTED`, `FIELD_INVALID`; as [`Client::read`].
    pub async fn count_population(
        &self,
        request: CountPopulationRequest,
    ) -> Result<CountPopulationResponse, ClientError> {
        let request = CountPopulationRequest { context: Some(self.statistics_context()), ..request };
        let method = method!(statistics::CountPopulation);
        self.unary(method, self.statistics_route(), Kind::Read, request).await
    }

    /// Counts events; like [`Client::count_population`].
    ///
    /// # Errors
    /// As [`Client::count_population`], and `CLUSTER_STATE` if the node is too old to know `as_of`.
    pub async fn count_events(
        &self,
        request: CountEventsRequest,
    ) -> Result<CountEventsResponse, ClientError> {
        let request = CountEventsRequest { context: Some(self.statistics_context()), ..request };
        let method = method!(statistics::CountEvents);
        let has_as_of = request.as_of.is_some();
        let answer: CountEventsResponse =
            self.unary(method, self.statistics_route(), Kind::Read, request).await?;
        if has_as_of && answer.registered_before_ms == 0 {
            let message = api::COUNT_NODE_OUTDATED.into();
            return Err(ClientError::local(ErrorReason::ClusterState, Code::FailedPrecondition, message));
        }
        Ok(answer)
    }

    /// The request context. It has no agency id if the caller is an operator or auditor, whichever option holds the certificate.
    fn statistics_context(&self) -> RequestContext {
        let mut context = self.context();
        let certificates = &self.options.certificates;
        if certificates.agency_id().is_none() && !certificates.is_empty() {
            context.agency_id.clear();
        }
        context
    }

    /// The agency's channel or, if the client has no agency certificate, the operator's or auditor's.
    fn statistics_route(&self) -> Route {
        let certificates = &self.options.certificates;
        match (&certificates.agency, &certificates.operator, &certificates.auditor) {
            (None, Some(_), _) => |target| &target.operators,
            (None, None, Some(_)) => |target| &target.auditors,
            _ => |target| &target.channel,
        }
    }
}
