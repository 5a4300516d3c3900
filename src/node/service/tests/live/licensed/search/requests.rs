//! Lets the search send the same change request calls to both registries. A request's ID is a hash of its time, so the registries
//! have different IDs and list their requests in different orders. Neither depends on a record.

use bytes::Bytes;
use dancu_proto::registry::{
    ChangeRequest, ChangeRequestAction, ChangeRequestResponse, DecideChangeRequestRequest,
    GetChangeRequestRequest, ListChangeRequestsRequest, ListChangeRequestsResponse,
};

use super::super::questions::{DECIDE, LATEST};
use super::*;

impl Registers {
    /// Calls a method of `ChangeRequests`. [`LATEST`] stands for the last request that the agency has submitted to this registry. A
    /// second officer sends the approvals.
    pub(super) async fn call_requests(
        &self,
        n: usize,
        method: &str,
        message: &[u8],
    ) -> Result<Option<Bytes>, Status> {
        let path = format!("/dancu.registry.v1.{method}");
        let resolved =
            |id: String| self.submitted[n].lock().last().filter(|_| id == LATEST).cloned().unwrap_or(id);
        let (mut officer, mut message) = (&self.agencies[n], message.to_vec());
        if method.ends_with("/ListChangeRequests") {
            return self
                .list_requests(n, &path, ListChangeRequestsRequest::decode(&message[..]).unwrap())
                .await;
        } else if method == DECIDE {
            let step = DecideChangeRequestRequest::decode(&message[..]).unwrap();
            if step.action() == ChangeRequestAction::Approve {
                officer = &self.approvers[n];
            }
            message = DecideChangeRequestRequest { id: resolved(step.id.clone()), ..step }.encode_to_vec();
        } else if method.ends_with("/GetChangeRequest") {
            let get = GetChangeRequestRequest::decode(&message[..]).unwrap();
            message = GetChangeRequestRequest { id: resolved(get.id), ..get }.encode_to_vec();
        }
        let response = raw::call(&officer.channel, &path, message.into()).await?;
        if method == SUBMIT {
            let request = ChangeRequestResponse::decode(response.clone().unwrap()).unwrap().request;
            self.submitted[n].lock().push(request.unwrap().id);
        }
        Ok(response)
    }

    /// All pages as one, in an order that does not depend on IDs, and without the requests of earlier seeds.
    async fn list_requests(
        &self,
        n: usize,
        path: &str,
        asked: ListChangeRequestsRequest,
    ) -> Result<Option<Bytes>, Status> {
        let (mut asked, mut requests) =
            (ListChangeRequestsRequest { after: String::new(), ..asked }, Vec::new());
        loop {
            let page = raw::call(&self.agencies[n].channel, path, asked.encode_to_vec().into()).await?;
            let page = ListChangeRequestsResponse::decode(page.unwrap()).unwrap();
            requests.extend(page.requests);
            if page.next_after.is_empty() {
                break;
            }
            asked.after = page.next_after;
        }
        requests.retain(|it| it.person_uid >= self.first_uid || self.submitted[n].lock().contains(&it.id));
        let encoded =
            |it: &ChangeRequest| ChangeRequestResponse { request: Some(it.clone()), ..Default::default() };
        requests.sort_by_cached_key(|it| {
            normalized(&self.types, SUBMIT, Ok(Some(encoded(it).encode_to_vec().into())))
        });
        Ok(Some(ListChangeRequestsResponse { requests, ..Default::default() }.encode_to_vec().into()))
    }
}
