//! Change feeds: following a feed with failover between nodes ([`FeedSession`]), subscribing to people, and the
//! operator's calls that manage feeds.

use dancu_proto::registry::change_feed_client::ChangeFeedClient;
use dancu_proto::registry::{
    Feed, FeedCursor, FollowRequest, FollowResponse, ListFeedsResponse, PutPolicyResponse, SubscribeResponse,
    Subscription, UnsubscribeResponse,
};
use tonic::{Status, Streaming};

use super::endpoints::Target;
use super::retry::{Attempts, Kind, timed_out};
use super::{Client, ClientError};

/// How long to wait for a message, as a multiple of the attempt timeout. A message normally arrives every second, but a page of a
/// snapshot may take longer.
const MESSAGE_TIMEOUT_FACTOR: u32 = 3;

/// A stream of a feed. If the connection breaks, the session resumes at the next node, after the last message it returned.
#[derive(Debug)]
pub struct FeedSession {
    client: Client,
    request: FollowRequest,
    stream: Option<(Target, Streaming<FollowResponse>)>,
}

impl Client {
    /// Follows a feed of this client's agency, from the cursor of the last message that the caller stored, or from a snapshot if
    /// there is no cursor.
    pub fn follow(&self, feed: &str, cursor: Option<FeedCursor>) -> FeedSession {
        let request = FollowRequest { context: Some(self.context()), feed: feed.to_owned(), cursor };
        FeedSession { client: self.clone(), request, stream: None }
    }
}

calls! {
    registry::change_feed;

    /// Creates a feed, or replaces the feed with the same name.
    ///
    /// # Errors
    /// `FIELD_INVALID`; an authorization error if the agency's permissions do not cover the feed; `CLUSTER_STATE` while the
    /// cluster is being upgraded.
    put put_feed(feed: Feed) -> PutPolicyResponse = PutFeed(PutFeedRequest { feed: Some(feed) });

    /// Deletes a feed. Deleting a missing one succeeds.
    ///
    /// # Errors
    /// As [`Client::put_feed`].
    put delete_feed(name: &str) -> PutPolicyResponse =
        DeleteFeed(DeleteFeedRequest { name: name.to_owned() });

    /// Lists all feeds, with the consumers that are connected to the responding node.
    ///
    /// # Errors
    /// When no endpoint responds within the deadline.
    inspect list_feeds() -> ListFeedsResponse = ListFeeds(ListFeedsRequest {});
}

impl FeedSession {
    /// Waits for the next message: people and changes in order, or an empty message after a second without changes. Store the
    /// message's items and its cursor in one transaction.
    ///
    /// # Errors
    /// A rejection by the server, for example `AGENCY_SUSPENDED`; or no endpoint responded within the client's deadline.
    /// The session stays usable.
    pub async fn next(&mut self) -> Result<FollowResponse, ClientError> {
        let mut attempts = Attempts::new(Kind::Read, self.client.options.deadline);
        loop {
            let target = match &self.stream {
                Some((target, _)) => target.clone(),
                None => self.client.endpoints.choose(Kind::Read),
            };
            let status = match self.attempt(&target, &attempts).await {
                Ok(message) => {
                    self.client.endpoints.mark_reached();
                    self.request.cursor.clone_from(&message.cursor);
                    return Ok(message);
                }
                Err(status) => status,
            };
            self.stream = None;
            let client = self.client.clone();
            tokio::time::sleep(client.retry_delay(&mut attempts, &target, &status).await?).await;
        }
    }

    async fn attempt(&mut self, target: &Target, attempts: &Attempts) -> Result<FollowResponse, Status> {
        let client = &self.client;
        let timeout = attempts.remaining().min(client.options.attempt_timeout * MESSAGE_TIMEOUT_FACTOR);
        let open = send!(client, ChangeFeedClient.follow);
        let message = async {
            if self.stream.is_none() {
                let stream = open(target.channel.clone(), self.request.clone()).await?.into_inner();
                self.stream = Some((target.clone(), stream));
            }
            self.stream.as_mut().expect("it was opened above").1.message().await
        };
        match tokio::time::timeout(timeout, message).await {
            Ok(message) => message?.ok_or_else(|| Status::unavailable("the node ended the feed")),
            Err(_) => Err(timed_out(target, timeout)),
        }
    }
}

calls! {
    registry::subscriptions;

    /// Verifies 1 to 1,000 people, and subscribes to those who pass. Repeating the call changes nothing.
    ///
    /// # Errors
    /// `FEED_UNKNOWN`, `OPERATION_NOT_PERMITTED`, or as [`Client::batch_verify`]. A person who was not subscribed to is a result, not an
    /// error.
    read subscribe(feed: &str, subscriptions: Vec<Subscription>) -> SubscribeResponse =
        Subscribe(SubscribeRequest { feed: feed.to_owned(), subscriptions });

    /// Ends the subscriptions with these 1 to 1,000 references. Repeating the call changes nothing.
    ///
    /// # Errors
    /// `FEED_UNKNOWN`; when no endpoint responds within the deadline.
    read unsubscribe(feed: &str, references: Vec<String>) -> UnsubscribeResponse =
        Unsubscribe(UnsubscribeRequest { feed: feed.to_owned(), references });
}
