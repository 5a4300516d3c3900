//! A mock of the services that release 0.6.0 (aa973ee4) added. `released_api` has the older ones.
//!
//! **Do not add methods to the mock.** If it stops compiling, users' mocks do too: list the new method in `OPTIONAL`, in
//! proto/services.rs.

use dancu::proto::registry::office_server::Office;
use dancu::proto::registry::subscriptions_server::Subscriptions;
use dancu::proto::registry::{
    DescribeCallerRequest, DescribeCallerResponse, ListActsRequest, ListActsResponse, SubscribeRequest,
    SubscribeResponse, UnsubscribeRequest, UnsubscribeResponse,
};
use tonic::{Code, Request, Response, Status};

type Reply<T> = Result<Response<T>, Status>;

struct Mock;

#[tonic::async_trait]
impl Office for Mock {
    async fn describe_caller(&self, _: Request<DescribeCallerRequest>) -> Reply<DescribeCallerResponse> {
        Ok(Response::new(DescribeCallerResponse::default()))
    }

    async fn list_acts(&self, _: Request<ListActsRequest>) -> Reply<ListActsResponse> {
        Ok(Response::new(ListActsResponse::default()))
    }
}

#[tonic::async_trait]
impl Subscriptions for Mock {
    async fn subscribe(&self, _: Request<SubscribeRequest>) -> Reply<SubscribeResponse> {
        Ok(Response::new(SubscribeResponse::default()))
    }

    async fn unsubscribe(&self, _: Request<UnsubscribeRequest>) -> Reply<UnsubscribeResponse> {
        Ok(Response::new(UnsubscribeResponse::default()))
    }
}

#[tokio::test]
async fn later_method_of_a_released_service_is_unimplemented_in_a_mock() {
    let status = Mock.count_acts(Request::new(Default::default())).await.unwrap_err();
    assert_eq!(status.code(), Code::Unimplemented);
}
