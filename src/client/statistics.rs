//! Statistics, for agencies, operators and auditors.

use dancu_proto::registry::statistics_client::StatisticsClient;
use dancu_proto::registry::{
    CountEventsRequest, CountEventsResponse, CountPopulationRequest, CountPopulationResponse, RequestContext,
};
use tonic::transport::Channel;

use super::endpoints::Target;
use super::retry::Kind;
use super::{Client, ClientError};

impl Client {
    /// Counts people. The context of the request is filled in. While the response says that the node is still counting, ask
    /// again: it answers after a second at the latest.
    ///
    /// # Errors
    /// `OPERATION_NOT_PERMITTED`, `FIELD_INVALID`; as [`Client::read`].
    pub async fn count_population(
        &self,
        request: CountPopulationRequest,
    ) -> Result<CountPopulationResponse, ClientError> {
        let request = CountPopulationRequest { context: Some(self.counting()), ..request };
        let send = send!(self, StatisticsClient.count_population);
        self.call(|target| self.anybodys(target), Kind::Read, request, send).await
    }

    /// Counts events; like [`Client::count_population`].
    ///
    /// # Errors
    /// As [`Client::count_population`].
    pub async fn count_events(
        &self,
        request: CountEventsRequest,
    ) -> Result<CountEventsResponse, ClientError> {
        let request = CountEventsRequest { context: Some(self.counting()), ..request };
        let send = send!(self, StatisticsClient.count_events);
        self.call(|target| self.anybodys(target), Kind::Read, request, send).await
    }

    /// The context: without an agency for operators.
    fn counting(&self) -> RequestContext {
        let mut context = self.context();
        let certificates = &self.options.certificates;
        if certificates.agency.is_none() && !certificates.is_empty() {
            context.agency_id.clear();
        }
        context
    }

    /// The connection with the certificate of the agency, or of an operator or auditor if there is none.
    fn anybodys<'t>(&self, target: &'t Target) -> &'t Channel {
        let certificates = &self.options.certificates;
        match (&certificates.agency, &certificates.operator, &certificates.auditor) {
            (None, Some(_), _) => &target.operators,
            (None, None, Some(_)) => &target.auditors,
            _ => &target.channel,
        }
    }
}
