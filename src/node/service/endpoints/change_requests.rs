//! The ChangeRequests service. `domain::requests` has the rules; the leader takes the steps, and any node serves the reads.

use dancu_domain::policy::Licence;
use dancu_domain::requests::{self, Role};
use dancu_domain::{level, matching};
use dancu_proto::registry::{
    ChangeRequestResponse, DecideChangeRequestRequest, GetChangeRequestRequest, ListChangeRequestsRequest,
    ListChangeRequestsResponse, RequestContext, SubmitChangeRequestRequest,
};
use dancu_proto::store::command::Op;
use dancu_proto::store::reply::Reply;
use prost::Message;
use tonic::Status;

use crate::service::call::Call;
use crate::service::lookup::Lookup;
use crate::service::read::LicensedView;
use crate::service::{status, write};

/// The default and the maximum number of requests on a page.
const PAGE: (usize, usize) = (50, 200);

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

async fn list(call: &Lookup, asked: ListChangeRequestsRequest) -> Result<ListChangeRequestsResponse, Status> {
    requests::check_id(&asked.after, "after", 0)?;
    let limit = super::page_size(asked.limit, PAGE)?;
    let need = |licence: &Licence| if asked.submitted { Ok(()) } else { requests::may_review(licence) };
    let view = call.read(None, need).await?;
    view.require_level(level::FACTS)?;
    let (meta, agency) = (Some(call.meta_of_read(&view, 0)), call.agency_id().to_owned());
    let max_bytes = call.max_message_bytes() / 2;
    let page = call.run_batch(move || page(&view, &agency, &asked, limit, max_bytes)).await?;
    Ok(ListChangeRequestsResponse { meta, ..page })
}

/// A page is full unless it is the last, and ends at a request that is on it, so it reveals no hidden request.
fn page(
    view: &LicensedView,
    agency: &str,
    asked: &ListChangeRequestsRequest,
    limit: usize,
    max_bytes: usize,
) -> Result<ListChangeRequestsResponse, Status> {
    let queues = match asked.submitted {
        true => vec![requests::queue_of_submitter(agency)],
        false => requests::queues_to_review(view.licence(), agency),
    };
    let (mut page, mut after, mut bytes) = (ListChangeRequestsResponse::default(), asked.after.clone(), 0);
    loop {
        let ids = view.queued(&queues, &after, PAGE.1)?;
        for id in &ids {
            let Some(found) = view.change_request(id, agency)? else { continue };
            if !asked.submitted && (found.role != Role::Reviewer || !requests::is_open(&found.request)) {
                continue;
            }
            bytes += found.request.encoded_len();
            if let Some(last) =
                page.requests.last().filter(|_| page.requests.len() == limit || bytes > max_bytes)
            {
                page.next_after = last.id.clone();
                return Ok(page);
            }
            page.requests.push(view.disclose_request(found, agency));
        }
        match ids.last() {
            Some(last) if ids.len() == PAGE.1 => after.clone_from(last),
            _ => return Ok(page),
        }
    }
}
