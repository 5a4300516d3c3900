//! The ChangeRequests service. `domain::requests` has the rules; the leader takes the steps, and any node serves the reads.

use dancu_domain::policy::Permissions;
use dancu_domain::requests::{self, Role};
use dancu_domain::{level, matching};
use dancu_messages::api;
use dancu_proto::registry::{
    ChangeRequestCount, ChangeRequestQueue as Queue, ChangeRequestResponse, DecideChangeRequestRequest,
    GetChangeRequestRequest, ListChangeRequestsRequest, ListChangeRequestsResponse, RequestContext,
    SubmitChangeRequestRequest,
};
use dancu_proto::store::command::Op;
use dancu_proto::store::reply::Reply;
use dancu_runtime::machine::now_ms;
use prost::Message;
use tokio::time::Instant;
use tonic::Status;

use crate::service::call::Call;
use crate::service::lookup::Lookup;
use crate::service::read::{AuthorizedView, FoundRequest, valid_key};
use crate::service::{status, write};

/// The default and the maximum number of requests on a page.
const PAGE: (usize, usize) = (50, 200);

/// The number of requests that one call counts.
const COUNTED: u32 = 10_000;

service! {
    registry::change_requests_server::ChangeRequests;
    call submit_change_request(SubmitChangeRequestRequest) -> ChangeRequestResponse = submit;
    call decide_change_request(DecideChangeRequestRequest) -> ChangeRequestResponse = decide;
    read get_change_request(GetChangeRequestRequest) -> ChangeRequestResponse = get;
    read list_change_requests(ListChangeRequestsRequest) -> ListChangeRequestsResponse = list;
}

async fn submit(call: &Call, mut asked: SubmitChangeRequestRequest) -> Result<ChangeRequestResponse, Status> {
    let context = write::validated_context(call, asked.context.take())?;
    let held = asked.attributes().flat_map(matching::held_in).map(|field| i32::from(*field));
    for field in held.collect::<Vec<_>>() {
        if !asked.fields.contains(&field) {
            asked.fields.push(field);
        }
    }
    asked.attributes.clear();
    requests::check_submission(&asked)?;
    change(call, context, Op::SubmitChangeRequest(asked.into())).await
}

async fn decide(call: &Call, mut asked: DecideChangeRequestRequest) -> Result<ChangeRequestResponse, Status> {
    let context = write::validated_context(call, asked.context.take())?;
    requests::check_step(&asked)?;
    change(call, context, Op::DecideChangeRequest(asked.into())).await
}

async fn change(call: &Call, context: RequestContext, op: Op) -> Result<ChangeRequestResponse, Status> {
    let (reply, revision) = call.write(Some(context), op).await?;
    let why = match &reply {
        Reply::Write(outcome) => outcome.rejection().map(|why| status::rejected_at(why, revision)),
        _ => None,
    };
    let Reply::ChangeRequest(response) = reply else {
        return Err(
            why.unwrap_or_else(|| status::internal_bug("the reply to a change request has the wrong kind"))
        );
    };
    if response.written.is_some() {
        write::count(call, 1);
    }
    let record_revision = response.written.as_ref().map_or(0, |written| written.record_revision);
    Ok(ChangeRequestResponse { meta: Some(call.meta_of_write(revision, record_revision)), ..*response })
}

async fn get(call: &Lookup, asked: GetChangeRequestRequest) -> Result<ChangeRequestResponse, Status> {
    requests::check_id(&asked.id, "id", 1)?;
    let view = call.read(None, |_| Ok(())).await?;
    view.require_level(level::FACTS)?;
    let found = view.change_request(&asked.id, call.agency_id())?;
    let found = found.ok_or_else(|| view.refusal(&requests::unknown()))?;
    call.access_record.set_result(&asked.id);
    let request = Some(view.disclose_request(found, call.agency_id()));
    Ok(ChangeRequestResponse { meta: Some(call.meta_of_read(&view, 0)), request, written: None })
}

async fn list(
    call: &Lookup,
    mut asked: ListChangeRequestsRequest,
) -> Result<ListChangeRequestsResponse, Status> {
    requests::check_id(&asked.after, "after", 0)?;
    let limit = super::page_size(asked.limit, PAGE)?;
    Queue::try_from(asked.queue).map_err(|_| status::invalid("queue", api::UNKNOWN_VALUE))?;
    if asked.submitted && (asked.queue != 0 || asked.person.is_some() || asked.count) {
        return Err(status::invalid("submitted", api::CHANGE_REQUEST_FILTER_WITH_SUBMITTED));
    }
    asked.person = asked.person.map(|key| valid_key(Some(key), "person")).transpose()?;
    let need =
        |permissions: &Permissions| if asked.submitted { Ok(()) } else { requests::may_review(permissions) };
    let view = call.read(None, need).await?;
    view.require_level(level::FACTS)?;
    let mut caller =
        RequestContext { agency_id: call.agency_id().to_owned(), ..asked.context.take().unwrap_or_default() };
    call.connection.attribute(&mut caller);
    let (meta, max_bytes) = (Some(call.meta_of_read(&view, 0)), call.max_message_bytes() / 2);
    let listing = Listing { view, caller, asked, deadline: call.deadline() };
    let page = call
        .run_batch(
            move || if listing.asked.count { listing.counts() } else { listing.page(limit, max_bytes) },
        )
        .await?;
    Ok(ListChangeRequestsResponse { meta, ..page })
}

struct Listing {
    view: AuthorizedView,
    caller: RequestContext,
    asked: ListChangeRequestsRequest,
    deadline: Instant,
}

impl Listing {
    fn page(&self, limit: usize, max_bytes: usize) -> Result<ListChangeRequestsResponse, Status> {
        let (mut requests, mut bytes) = (Vec::new(), 0);
        let next_after = self.scan(|found, _| {
            bytes += found.request.encoded_len();
            let fits = requests.is_empty() || (requests.len() < limit && bytes <= max_bytes);
            requests.extend(fits.then(|| self.view.disclose_request(found, &self.caller.agency_id)));
            fits
        })?;
        Ok(ListChangeRequestsResponse { requests, next_after, ..Default::default() })
    }

    fn counts(&self) -> Result<ListChangeRequestsResponse, Status> {
        let queues = [Queue::Overdue, Queue::ToApprove, Queue::Reported, Queue::Proposed];
        let mut counts = queues.map(|queue| ChangeRequestCount { queue: queue.into(), requests: 0 });
        let next_after = self.scan(|_, queue| {
            let fits = counts.iter().map(|count| count.requests).sum::<u32>() < COUNTED;
            counts
                .iter_mut()
                .filter(|count| fits && count.queue() == queue)
                .for_each(|count| count.requests += 1);
            fits
        })?;
        Ok(ListChangeRequestsResponse { counts: counts.into(), next_after, ..Default::default() })
    }

    /// Offers the selected requests to `take` until it declines one, and returns where the next page starts. That is after a request
    /// which was taken, so it reveals no hidden one.
    fn scan(&self, mut take: impl FnMut(FoundRequest, Queue) -> bool) -> Result<String, Status> {
        let (Self { view, asked, .. }, agency) = (self, self.caller.agency_id.as_str());
        let person = asked.person.as_ref().map(|key| view.single_person(key, "person")).transpose()?;
        let queues = match asked.submitted {
            true => vec![requests::queue_of_submitter(agency)],
            false => requests::queues_to_review(view.permissions(), agency),
        };
        let (mut after, mut taken, now_ms) = (asked.after.clone(), String::new(), now_ms());
        while Instant::now() < self.deadline {
            let ids = match &person {
                Some(found) => {
                    view.requests_about(found.person.uid)?.into_iter().filter(|id| *id > after).collect()
                }
                None => view.queued(&queues, &after, PAGE.1)?,
            };
            let Some(last) = ids.last() else { return Ok(String::new()) };
            after.clone_from(last);
            for id in ids {
                let Some(found) = view.change_request(&id, agency)? else { continue };
                let queue = requests::queue_of(&found.request, (agency, &self.caller.officer_id), now_ms);
                let is_reviewed = found.role == Role::Reviewer && requests::is_open(&found.request);
                if asked.submitted || (is_reviewed && [Queue::Unspecified, queue].contains(&asked.queue())) {
                    if !take(found, queue) {
                        return Ok(taken);
                    }
                    taken = id;
                }
            }
        }
        Err(status::deadline_exceeded())
    }
}
