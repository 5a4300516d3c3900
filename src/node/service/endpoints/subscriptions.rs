//! The Subscriptions service. The serving node verifies the people as BatchVerify does, and the leader records the subscriptions to
//! those who passed. `feed` delivers their events.

use dancu_domain::feed::{self, Scope, subscriptions};
use dancu_domain::level::VERSION_6;
use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{
    Attribute, ErrorReason, Rejection, RequestContext, SubjectResult, SubscribeRequest, SubscribeResponse,
    SubscriptionResult, UnsubscribeRequest, UnsubscribeResponse, VerificationOutcome, WriteOutcome,
};
use dancu_proto::store::command::Op;
use dancu_proto::store::reply::Reply;
use dancu_proto::store::{ChangeSubscriptions, SubscriptionChange};
use dancu_runtime::machine::now_ms;
use tonic::{Request, Response, Status};

use super::verification::verify_all;
use crate::service::call::Call;
use crate::service::lookup::Lookup;
use crate::service::{status, write};

service! {
    registry::subscriptions_server::Subscriptions;
    call unsubscribe(UnsubscribeRequest) -> UnsubscribeResponse = unsubscribe;
    {
        async fn subscribe(&self, request: Request<SubscribeRequest>) -> Result<Response<SubscribeResponse>, Status> {
            self.lookup(request, subscribe).await
        }
    }
}

async fn subscribe(call: &Lookup, request: SubscribeRequest) -> Result<SubscribeResponse, Status> {
    let (feed, view) = call.read_feed(&request.feed, request.context.as_ref()).await?;
    view.require_level(VERSION_6)?;
    subscriptions::check_count(request.subscriptions.len(), "subscriptions")?;
    if feed.max_subscriptions == 0 {
        return Err(status::invalid("feed", api::FEED_WITHOUT_SUBSCRIPTIONS));
    }
    let (context, now_ms) = (feed::context(&feed, request.context.as_ref()), now_ms());
    Scope::new(feed, view.permissions().clone(), now_ms)?;
    let (mut results, mut subjects, mut valid) = (Vec::new(), Vec::new(), Vec::new());
    for (position, asked) in request.subscriptions.into_iter().enumerate() {
        match subscriptions::check(&asked, now_ms) {
            Ok(until_ms) => {
                let subject = asked.subject.unwrap_or_default();
                valid.push((position, !subject.card_qr.is_empty(), asked.reference, until_ms));
                subjects.push(subject);
                results.push(SubscriptionResult::default());
            }
            Err(why) => results.push(SubscriptionResult { rejected: Some(why), ..Default::default() }),
        }
    }
    call.charge_quota(view.permissions().agency(), subjects.len() as u64).await?;
    let (mut meta, mut changes, mut positions) = (call.meta_of_read(&view, 0), Vec::new(), Vec::new());
    let may_verify_names = view.permissions().may_verify(&[Attribute::FullName], "subject.card_qr");
    for ((position, is_card, reference, until_ms), (person_uid, verification)) in
        valid.into_iter().zip(verify_all(call, view, subjects).await?)
    {
        // A card's claims are only those that the agency may verify.
        let rejected = may_verify_names.clone().err().filter(|_| is_card).or_else(|| failure(&verification));
        if rejected.is_none() {
            changes.push(SubscriptionChange { reference, person_uid, until_ms });
            positions.push(position);
        }
        results[position] =
            SubscriptionResult { subscribed: false, verification: Some(verification), rejected };
    }
    if !changes.is_empty() {
        call.count_people_now().await?;
        let outcomes;
        (outcomes, meta.revision) = Box::pin(change(call, context, request.feed, changes)).await?;
        for (position, outcome) in positions.into_iter().zip(outcomes) {
            results[position].rejected = outcome.rejection().cloned();
            results[position].subscribed = outcome.rejection().is_none();
        }
    }
    for (position, result) in results.iter_mut().enumerate() {
        if let Some(why) = result.rejected.as_mut().filter(|why| why.field != "feed") {
            why.field = format!("subscriptions[{position}].{}", why.field);
        }
    }
    Ok(SubscribeResponse { meta: Some(meta), results })
}

/// Why a verification does not permit a subscription.
fn failure(verification: &SubjectResult) -> Option<Rejection> {
    match &verification.missing {
        Some(why) => Some(Rejection { field: "subject".to_owned(), ..why.clone() }),
        None => (verification.outcome() == VerificationOutcome::NotConfirmed)
            .then(|| reject(ErrorReason::NotConfirmed, "subject", api::SUBSCRIPTION_NOT_CONFIRMED)),
    }
}

async fn unsubscribe(call: &Call, request: UnsubscribeRequest) -> Result<UnsubscribeResponse, Status> {
    let asked = request.context.unwrap_or_default();
    let agency_id = call.identify(&asked)?;
    subscriptions::check_count(request.references.len(), "references")?;
    for (position, reference) in request.references.iter().enumerate() {
        subscriptions::check_reference(reference, &format!("references[{position}]"))?;
    }
    let view = call.policies().await?;
    let feed = view
        .policies()
        .feed(&request.feed)
        .filter(|it| !call.needs_permissions() || it.agency_id == agency_id);
    let feed = feed.ok_or_else(|| reject(ErrorReason::FeedUnknown, "feed", api::FEED_LOOKUP_NOT_FOUND))?;
    let end = |reference| SubscriptionChange { reference, ..SubscriptionChange::default() };
    let changes = request.references.into_iter().map(end).collect();
    let (outcomes, revision) = change(call, feed::context(feed, Some(&asked)), request.feed, changes).await?;
    let has_ended =
        |it: &&WriteOutcome| matches!(&it.outcome, Some(Outcome::Written(written)) if written.changed);
    let ended = outcomes.iter().filter(has_ended).count() as u32;
    Ok(UnsubscribeResponse { meta: Some(call.meta_of_write(revision, 0)), ended })
}

/// Returns the outcome of each change, and the registry's revision.
async fn change(
    call: &Call,
    mut context: RequestContext,
    feed: String,
    changes: Vec<SubscriptionChange>,
) -> Result<(Vec<WriteOutcome>, u64), Status> {
    // A repeated request is verified again and may pass for other people, so it must not get the stored reply. This id only makes
    // the node's own retries safe.
    context.request_id = crate::service::dispatch::random_id();
    let context = write::validated_context(call, Some(context))?;
    match call.write(Some(context), Op::ChangeSubscriptions(ChangeSubscriptions { feed, changes })).await? {
        (Reply::WriteSet(set), revision) => Ok((set.outcomes, revision)),
        _ => Err(status::internal_bug("the reply to a change of subscriptions has the wrong kind")),
    }
}
