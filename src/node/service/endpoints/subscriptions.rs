//! The Subscriptions service. The serving node verifies the people as BatchVerify does, and the leader records the subscriptions to
//! those who passed. `feed` delivers their events.

use dancu_domain::feed::{self, Scope, subscriptions};
use dancu_domain::level::{VERSION_6, VERSION_7};
use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{
    Attribute, AttributeVerdict, Caveat, ErrorReason, Rejection, RequestContext, SubjectResult,
    SubscribeRequest, SubscribeResponse, Subscription, SubscriptionResult, UnsubscribeRequest,
    UnsubscribeResponse, Verdict, VerificationOutcome, WriteOutcome,
};
use dancu_proto::store::command::Op;
use dancu_proto::store::reply::Reply;
use dancu_proto::store::{ChangeSubscriptions, Command, SubscriptionChange};
use dancu_runtime::machine::now_ms;
use tonic::{Request, Response, Status};

use super::verification::verify_all;
use crate::service::call::Call;
use crate::service::lookup::Lookup;
use crate::service::read::AuthorizedView;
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
    // The referral precedes the verifications, which would cost quota and guesses.
    let op = Op::ChangeSubscriptions(ChangeSubscriptions::default());
    call.shared.check_forwarding(&Command {
        context: Some(context.clone()),
        op: Some(op),
        ..Command::default()
    })?;

    let mut meta = call.meta_of_read(&view, 0);
    let (mut results, accepted) = examine(call, view, request.subscriptions, now_ms).await?;
    let (positions, changes): (Vec<_>, Vec<_>) = accepted.into_iter().unzip();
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

/// Validates and verifies subscriptions. Returns a result for each, and the changes for those that pass, with their positions.
async fn examine(
    call: &Lookup,
    view: AuthorizedView,
    subscriptions: Vec<Subscription>,
    now_ms: u64,
) -> Result<(Vec<SubscriptionResult>, Vec<(usize, SubscriptionChange)>), Status> {
    let mut results = vec![SubscriptionResult::default(); subscriptions.len()];
    let (mut subjects, mut unverified, mut accepted) = (Vec::new(), Vec::new(), Vec::new());
    for (position, asked) in subscriptions.into_iter().enumerate() {
        let until_ms = match subscriptions::check(&asked, now_ms) {
            Ok(until_ms) => until_ms,
            Err(why) => {
                results[position].rejected = Some(why);
                continue;
            }
        };
        let change =
            SubscriptionChange { reference: asked.reference, until_ms, ..SubscriptionChange::default() };
        if let Some(subject) = asked.subject {
            let needs_name =
                !matches!(subject.key.as_ref().and_then(|it| it.key.as_ref()), Some(Key::Token(_)));
            unverified.push((position, change, Required { needs_name, confirmed: asked.only_if_confirmed }));
            subjects.push(subject);
        } else {
            view.require_level(VERSION_7)?;
            accepted.push((position, SubscriptionChange { renews: true, ..change }));
        }
    }
    call.charge_quota(view.permissions().agency(), subjects.len() as u64).await?;

    let may_verify_names = view.permissions().may_verify(&[Attribute::FullName], "subject.card_qr");
    let cards: Vec<bool> = subjects.iter().map(|subject| !subject.card_qr.is_empty()).collect();
    let verified = verify_all(call, view, subjects).await?.into_iter().zip(cards);
    for ((position, change, required), ((person_uid, verification), is_card)) in
        unverified.into_iter().zip(verified)
    {
        // A card's claims are only those that the agency may verify.
        let rejected =
            may_verify_names.clone().err().filter(|_| is_card).or_else(|| required.failure(&verification));
        if rejected.is_none() {
            let has_card = is_card && verification.caveats().all(|it| it != Caveat::DocumentNotChecked);
            accepted.push((position, SubscriptionChange { person_uid, has_card, ..change }));
        }
        results[position] =
            SubscriptionResult { subscribed: false, verification: Some(verification), rejected };
    }
    accepted.sort_by_key(|(position, _)| *position);
    Ok((results, accepted))
}

/// What a subscription requires of its verification.
struct Required {
    needs_name: bool,
    confirmed: bool,
}

impl Required {
    /// Why a verification does not permit the subscription.
    fn failure(&self, verification: &SubjectResult) -> Option<Rejection> {
        if let Some(why) = &verification.missing {
            return Some(Rejection { field: "subject".to_owned(), ..why.clone() });
        }
        let has_passed = match verification.outcome() {
            VerificationOutcome::Confirmed => true,
            VerificationOutcome::NeedsReview => !self.confirmed,
            _ => false,
        };
        // Without a contradiction, NO_MATCH is a match at a weaker strength.
        let is_compared = |it: &AttributeVerdict| {
            matches!(it.verdict(), Verdict::Match | Verdict::NoMatch)
                && (!self.needs_name || it.attribute() == Attribute::FullName)
        };
        let is_accepted = has_passed && verification.verdicts.iter().any(is_compared);
        (!is_accepted).then(|| reject(ErrorReason::NotConfirmed, "subject", api::SUBSCRIPTION_NOT_CONFIRMED))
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
