//! Serves agencies' writes: turns a request into one command, and the command's reply into the response.

use dancu_domain::validate;
use dancu_messages::api;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{
    Atomicity, CheckWriteRequest, CheckWriteResponse, CommitBatchRequest, CommitBatchResponse,
    RequestContext, Write, WriteOutcome, WriteResponse, Written,
};
use dancu_proto::store::WriteSet;
use dancu_proto::store::command::Op;
use dancu_proto::store::reply::Reply;
use dancu_runtime::tls::Principal;
use futures::{FutureExt, TryFutureExt};
use tonic::Status;

use super::call::Call;
use super::caller::Caller;
use super::status;

/// Applies a single write, which `make` builds from the request. This is not an `async fn`, whose future would hold the request:
/// one with a record takes more than a kilobyte.
pub fn one<Q, F: FnOnce(Q) -> Result<Kind, Status>>(
    call: &Call,
    context: Option<RequestContext>,
    request: Q,
    make: F,
) -> Result<impl Future<Output = Result<WriteResponse, Status>> + use<'_, Q, F>, Status> {
    let context = validated_context(call, context)?;
    let write = Write { write: Some(make(request)?) };
    Ok(single(call, context, write, Op::Write)?.map_ok(|(written, revision)| WriteResponse {
        meta: Some(call.meta_of_write(revision, written.record_revision)),
        written: Some(written),
    }))
}

/// CheckWrite: takes the path of a single write, but with a command that changes nothing.
pub async fn check(call: &Call, request: CheckWriteRequest) -> Result<CheckWriteResponse, Status> {
    let context = validated_context(call, request.context)?;
    let write = status::required(request.write, "write")?;
    let (Written { changed, unusual, .. }, revision) = single(call, context, write, Op::CheckWrite)?.await?;
    Ok(CheckWriteResponse { meta: Some(call.meta_of_write(revision, 0)), changed, unusual })
}

/// Validates a write, and returns a future that proposes it as the command `op`. A rejection becomes the error.
fn single(
    call: &Call,
    context: RequestContext,
    write: Write,
    op: fn(Write) -> Op,
) -> Result<impl Future<Output = Result<(Written, u64), Status>>, Status> {
    validate::write(&write)?;
    Ok(decided(call, context, op(write)).map(|decided| {
        let (mut outcomes, revision) = decided?;
        match outcomes.pop().and_then(|outcome| outcome.outcome) {
            Some(Outcome::Written(written)) => Ok((written, revision)),
            Some(Outcome::Rejected(rejection)) => Err(status::rejected_at(&rejection, revision)),
            None => Err(status::internal_bug("a write has no outcome")),
        }
    }))
}

/// CommitBatch: applies several writes, with no other write in between.
pub async fn batch(call: &Call, request: CommitBatchRequest) -> Result<CommitBatchResponse, Status> {
    let context = validated_context(call, request.context)?;
    let Ok(atomicity) = Atomicity::try_from(request.atomicity) else {
        return Err(status::invalid("atomicity", api::RPC_VALUE_UNKNOWN));
    };
    validate::writes(&request.writes)?;
    if atomicity != Atomicity::Each {
        // In `Each` mode, invalid writes are instead rejected individually when the command is decided.
        for (position, write) in request.writes.iter().enumerate() {
            validate::write(write).map_err(|mut rejection| {
                rejection.field = format!("writes[{position}].{}", rejection.field);
                rejection
            })?;
        }
    }
    let set = WriteSet { writes: request.writes, atomicity: atomicity.into() };
    let (outcomes, revision) = decided(call, context, Op::WriteSet(set)).await?;
    Ok(CommitBatchResponse { meta: Some(call.meta_of_write(revision, 0)), outcomes })
}

/// Proposes a command. Returns the outcomes of its writes and the registry's revision after it.
pub fn decided(
    call: &Call,
    context: RequestContext,
    op: Op,
) -> impl Future<Output = Result<(Vec<WriteOutcome>, u64), Status>> {
    let is_check = matches!(op, Op::CheckWrite(_));
    call.write(Some(context), op).map(move |written| {
        let (outcomes, revision) = match written? {
            (Reply::Write(outcome), revision) => (vec![outcome], revision),
            (Reply::WriteSet(set), revision) => (set.outcomes, revision),
            _ => return Err(status::internal_bug("the reply to a write has the wrong kind")),
        };
        if let Caller::Known(Principal::Agency(agency)) = call.caller()
            && !is_check
        {
            let written =
                outcomes.iter().filter(|it| matches!(it.outcome, Some(Outcome::Written(_)))).count();
            if written > 0 {
                call.shared.metrics.agency_writes_total.add(agency, written as u64);
            }
        }
        Ok((outcomes, revision))
    })
}

/// Validates the context of a write, checks it against the caller, and adds it to the span. Call this before examining the rest
/// of the request, so that an unauthorized caller learns nothing else.
///
/// # Errors
/// The validation error; as [`Call::identify`] and [`super::Shared::identify_officer`].
pub fn validated_context(call: &Call, context: Option<RequestContext>) -> Result<RequestContext, Status> {
    let mut context = context.unwrap_or_default();
    validate::context_for_write(&context)?;
    let identified =
        call.identify(&context).and_then(|_| call.shared.identify_officer(&call.connection, &mut context));
    identified
        .inspect_err(|why| call.shared.record_mismatch(call.method, &call.connection, &context, why))?;
    Ok(context)
}
