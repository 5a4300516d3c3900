//! ChangeFeed: operators create feeds, agencies follow them.
//!
//! | file | part |
//! |---|---|
//! | `mod.rs` | the methods |
//! | `follower.rs` | one stream: when the next message is made |
//! | `message.rs` | one message: the people and changes after the cursor |
//!
//! A node stores nothing for a consumer except the stream itself. Each message is read from the register when the consumer has
//! room for it, so a slow consumer costs no memory, and an absent one nothing.

mod follower;
mod message;
mod turns;

use futures::stream::BoxStream;
use tonic::{Request, Response, Status};

pub(in crate::service) use self::follower::Followers;
pub(in crate::service) use self::turns::Turns;
use dancu_proto::registry::{
    Feed, FeedStatus, FollowRequest, FollowResponse, ListFeedsRequest, ListFeedsResponse,
};
use dancu_proto::store::put_policy_item::Item;

use super::policy::put;
use crate::service::call::Call;
use crate::service::{dispatch, status};

/// Streams of one agency at one node: two for each of its feeds. A lost connection may hold one until it is noticed.
pub(in crate::service) const STREAMS: usize = 32;

service! {
    registry::change_feed_server::ChangeFeed;
    call put_feed(PutFeedRequest) -> PutPolicyResponse =
        async |call, it| put(call, it.feed.map(Item::Feed), "feed").await;
    call delete_feed(DeleteFeedRequest) -> PutPolicyResponse = async |call, it| {
        if it.name.is_empty() {
            return Err(status::invalid("name", "required: the name of a feed"));
        }
        put(call, Some(Item::DeletedFeed(it.name)), "name").await
    };
    call list_feeds(ListFeedsRequest) -> ListFeedsResponse = listed;
    {
        type FollowStream = BoxStream<'static, Result<FollowResponse, Status>>;

        async fn follow(&self, request: Request<FollowRequest>) -> Result<Response<Self::FollowStream>, Status> {
            let (connection, place) = dispatch::begin_stream(request.extensions())?;
            let share = self.feed_streams.place(&connection.caller);
            let share = share.ok_or_else(|| status::too_many_streams(STREAMS))?;
            let places = (place, share);
            Ok(Response::new(follower::messages(self.0.clone(), connection, places, request.into_inner())))
        }
    }
}

async fn listed(call: &Call, _: ListFeedsRequest) -> Result<ListFeedsResponse, Status> {
    let stand = call.policies().await?;
    let status = |feed: &Feed| FeedStatus {
        feed: Some(feed.clone()),
        followers: call.shared.followers.of(&feed.name),
    };
    let feeds = stand.policies().feeds().map(status).collect();
    Ok(ListFeedsResponse { meta: Some(stand.meta), feeds })
}
