//! Serves agencies' writes: turns a request into one command, and the command's reply into the response.

use dancu_domain::validate;
use dancu_messages::api;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{
    Atomicity, CheckWriteRequest, CheckWriteResponse, CommitBatchRequest, CommitBatchResponse,
    RequestContext, Write, WriteOutcome, WriteResponse, Written,
};
use dancu_proto::store::command::Op;
use dancu_proto::store::reply::Reply;
use dancu_proto::store::{CheckedWrite, Command, WriteSet};
use dancu_runtime::tls::Principal;
use futures::FutureExt;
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
    validate::write(&write)?;
    Ok(decided(call, context, Op::Write(write)).map(|decided| {
        let (mut outcomes, revision) = decided?;
        let written = written(outcomes.pop(), revision)?;
        Ok(WriteResponse {
            meta: Some(call.meta_of_write(revision, written.record_revision)),
            written: Some(written),
        })
    }))
}

/// CheckWrite: takes the path of a single write, but with a command that changes nothing.
pub async fn check(call: &Call, request: CheckWriteRequest) -> Result<CheckWriteResponse, Status> {
    let context = validated_context(call, request.context)?;
    let write = status::required(request.write, "write")?;
    validate::write(&write)?;
    let (context, op) = (Some(context), Some(Op::CheckWrite(write)));
    let command = Box::new(Command { context, op, preview: request.preview, ..Command::default() });
    let (CheckedWrite { outcome, needs_approval, changes }, revision) = match call.propose(command).await? {
        (Reply::Write(outcome), revision) => {
            (CheckedWrite { outcome: Some(outcome), ..CheckedWrite::default() }, revision)
        }
        (Reply::Checked(checked), revision) => (*checked, revision),
        _ => return Err(status::internal_bug("the reply to a check has the wrong kind")),
    };
    let Written { changed, unusual, entry, .. } = written(outcome, revision)?;
    let meta = Some(call.meta_of_write(revision, 0));
    call.sendable(CheckWriteResponse { meta, changed, unusual, needs_approval, changes, entry }, "preview")
}

/// The result of a single write. A rejection becomes the error.
fn written(outcome: Option<WriteOutcome>, revision: u64) -> Result<Written, Status> {
    match outcome.and_then(|outcome| outcome.outcome) {
        Some(Outcome::Written(written)) => Ok(written),
        Some(Outcome::Rejected(rejection)) => Err(status::rejected_at(&rejection, revision)),
        None => Err(status::internal_bug("a write has no outcome")),
    }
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
    call.write(Some(context), op).map(move |written| {
        let (outcomes, revision) = match written? {
            (Reply::Write(outcome), revision) => (vec![outcome], revision),
            (Reply::WriteSet(set), revision) => (set.outcomes, revision),
            _ => return Err(status::internal_bug("the reply to a write has the wrong kind")),
        };
        count(call, outcomes.iter().filter(|it| matches!(it.outcome, Some(Outcome::Written(_)))).count());
        Ok((outcomes, revision))
    })
}

/// Counts applied writes in the metric of the caller's agency.
pub fn count(call: &Call, writes: usize) {
    if let Caller::Known(Principal::Agency(agency)) = call.caller()
        && writes > 0
    {
        call.shared.metrics.agency_writes_total.add(agency, writes as u64);
    }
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
