//! The ChangeFeed service. Operators create feeds, and agencies follow them to receive changes to the registry.
//!
//! | file | responsibility |
//! |---|---|
//! | `mod.rs` | the gRPC methods |
//! | `follower.rs` | one stream: decides when to build the next message |
//! | `message.rs` | one message: reads the people and changes that the consumer has not received yet |
//! | `members.rs` | the part of a message that subscriptions and consents cause |
//! | `turns.rs` | schedules the reads of all streams |
//!
//! A node keeps no state for a consumer except the open stream. It reads each message from the registry only when the
//! consumer can accept it, so a slow consumer uses no extra memory and a disconnected consumer costs nothing.

mod follower;
mod members;
mod message;
mod turns;

use dancu_messages::api;
use futures::stream::BoxStream;
use tonic::{Request, Response, Status};

pub(in crate::service) use self::follower::Followers;
#[cfg(test)]
pub(in crate::service) use self::message::{Start, build};
pub(in crate::service) use self::turns::Turns;
use dancu_proto::registry::{
    Feed, FeedStatus, FollowRequest, FollowResponse, ListFeedsRequest, ListFeedsResponse,
};
use dancu_proto::store::put_policy_item::Item;

use super::policy::put;
use crate::service::call::Call;
use crate::service::{dispatch, status};

/// The maximum number of streams per agency at one node: two for each feed, because a lost connection holds on to its stream
/// until the loss is detected.
pub(in crate::service) const STREAMS: usize = 32;

service! {
    registry::change_feed_server::ChangeFeed;
    call put_feed(PutFeedRequest) -> PutPolicyResponse =
        async |call, it| put(call, it.feed.map(Item::Feed), "feed").await;
    call delete_feed(DeleteFeedRequest) -> PutPolicyResponse = async |call, it| {
        if it.name.is_empty() {
            return Err(status::invalid("name", api::FEED_LOOKUP_NAME_REQUIRED));
        }
        put(call, Some(Item::DeletedFeed(it.name)), "name").await
    };
    call list_feeds(ListFeedsRequest) -> ListFeedsResponse = listed;
    {
        type FollowStream = BoxStream<'static, Result<FollowResponse, Status>>;

        async fn follow(&self, request: Request<FollowRequest>) -> Result<Response<Self::FollowStream>, Status> {
            let (connection, place) = dispatch::begin_stream(request.extensions())?;
            let share = self.feed_streams.try_acquire(&connection.caller);
            let share = share.ok_or_else(|| status::too_many_streams(STREAMS))?;
            let places = (place, share);
            Ok(Response::new(follower::messages(self.0.clone(), connection, places, request.into_inner())))
        }
    }
}

async fn listed(call: &Call, _: ListFeedsRequest) -> Result<ListFeedsResponse, Status> {
    let view = call.policies().await?;
    let status = |feed: &Feed| FeedStatus {
        feed: Some(feed.clone()),
        followers: call.shared.followers.of(&feed.name),
    };
    let feeds = view.policies().feeds().map(status).collect();
    Ok(ListFeedsResponse { meta: Some(view.meta), feeds })
}
