//! The calls that a check makes. Tests replace the cluster with a registry in memory.

use dancu_client::Client;
use dancu_domain::outcome::Caveats;
use dancu_proto::registry::{
    AttributeVerdict, Caveat, Consistency, ExplainRequest, ExplainStep, FindPersonsRequest,
    FindPersonsResponse, ReadOptions, RequestContext, Subject, SubjectResult, Subscription,
    SubscriptionResult, Verdict,
};
use dancu_ui::language::Message;
use dancu_ui::{Failure, time};
use futures::future::BoxFuture;
use prost::Message as _;
use tonic::Code;

use crate::messages::with_field;

/// The response to a call. A failure ends the check.
pub type Response<'r, T> = BoxFuture<'r, Result<T, Failure>>;

/// Why a search has no result. This does not end the check.
#[derive(Clone)]
pub enum Refusal {
    /// The agency may not search.
    Denied(Message),
    /// The registry cannot search for this name or date.
    Invalid(Message),
}

/// The registry, as one agency sees it.
pub trait Registry: Send + Sync {
    /// Everything about the caller on which the responses depend.
    fn caller(&self) -> Vec<u8>;

    /// The access checks for a call. Empty if the registry does not say.
    fn explain(&self, request: ExplainRequest) -> Response<'_, Vec<ExplainStep>>;

    /// Verifies 1 to 1,000 subjects, and returns one result for each.
    fn verify(&self, subjects: Vec<Subject>) -> Response<'_, Vec<SubjectResult>>;

    /// Subscribes to 1 to 1,000 people, and returns one result for each.
    fn subscribe<'r>(
        &'r self,
        feed: &'r str,
        asked: Vec<Subscription>,
    ) -> Response<'r, Vec<SubscriptionResult>>;

    /// Reads one page of a search by name.
    fn find(&self, request: FindPersonsRequest) -> Response<'_, Result<FindPersonsResponse, Refusal>>;
}

/// The registry of a cluster.
pub struct Cluster {
    /// The client of the calling agency.
    pub client: Client,
    /// The read mode.
    pub options: ReadOptions,
}

/// Counts as matches the undecided claims that the outcome has accepted, so that a list agrees with it.
fn accept_former_communes(result: &mut SubjectResult) {
    if result.outcome != 0 && result.caveats().all(|it| it != Caveat::NotCompared) {
        for verdict in result.verdicts.iter_mut().filter(|it| it.verdict() == Verdict::NotAvailable) {
            *verdict = AttributeVerdict {
                attribute: verdict.attribute,
                verdict: Verdict::Match.into(),
                under_review: verdict.under_review,
                ..Default::default()
            };
        }
    }
}

impl Registry for Cluster {
    fn caller(&self) -> Vec<u8> {
        let context = RequestContext { request_id: String::new(), ..self.client.context() };
        [context.encode_to_vec(), self.options.encode_to_vec()].concat()
    }

    fn explain(&self, request: ExplainRequest) -> Response<'_, Vec<ExplainStep>> {
        Box::pin(async move {
            // An explanation needs a quorum, which a check with stale reads can do without.
            let needs_quorum = self.options.consistency() != Consistency::BoundedStale;
            match self
                .client
                .explain(ExplainRequest { context: Some(self.client.context()), ..request })
                .await
            {
                Ok(explanation) => Ok(explanation.steps),
                Err(error)
                    if needs_quorum && matches!(error.code(), Code::Unavailable | Code::DeadlineExceeded) =>
                {
                    Err(error.into())
                }
                // A cluster without access control rejects the request. Any real obstacle also fails the first verification.
                Err(_) => Ok(Vec::new()),
            }
        })
    }

    fn verify(&self, subjects: Vec<Subject>) -> Response<'_, Vec<SubjectResult>> {
        Box::pin(async move {
            let mut results = self.client.batch_verify(subjects.clone(), self.options).await?.results;
            if results.len() != subjects.len() {
                return Err(Failure::fault("the node did not return one result for each person"));
            }
            for (subject, result) in subjects.iter().zip(&mut results).filter(|(_, it)| it.outcome == 0) {
                // A node of an earlier release sends no caveats.
                result.caveats =
                    Caveats::NONE.claims(&subject.claims, &result.verdicts, None, time::today()).list();
            }
            results.iter_mut().for_each(accept_former_communes);
            Ok(results)
        })
    }

    fn subscribe<'r>(
        &'r self,
        feed: &'r str,
        asked: Vec<Subscription>,
    ) -> Response<'r, Vec<SubscriptionResult>> {
        Box::pin(async move {
            let mut results = self.client.subscribe(feed, asked).await?.results;
            results.iter_mut().filter_map(|it| it.verification.as_mut()).for_each(accept_former_communes);
            Ok(results)
        })
    }

    fn find(&self, request: FindPersonsRequest) -> Response<'_, Result<FindPersonsResponse, Refusal>> {
        Box::pin(async move {
            match self.client.find(FindPersonsRequest { options: Some(self.options), ..request }).await {
                Ok(page) => Ok(Ok(page)),
                Err(error) if error.code() == Code::PermissionDenied => {
                    Ok(Err(Refusal::Denied(error.localizable())))
                }
                // An invalid name affects only one row. An invalid context would affect all rows, so it fails the check.
                Err(error)
                    if error.code() == Code::InvalidArgument && !error.field().starts_with("context") =>
                {
                    Ok(Err(Refusal::Invalid(with_field(error.field(), error.localizable()))))
                }
                Err(error) => Err(error.into()),
            }
        })
    }
}
