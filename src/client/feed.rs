//! Follows a feed: receives messages from any node, each continuing after the previous one.

use dancu_proto::registry::change_feed_client::ChangeFeedClient;
use dancu_proto::registry::{
    Feed, FeedCursor, FollowRequest, FollowResponse, ListFeedsResponse, PutPolicyResponse,
};
use tonic::{Status, Streaming};

use super::endpoints::Target;
use super::retry::{Attempts, Kind, hung};
use super::{Client, ClientError};

/// Time limit for a message, in attempt time-outs: normally there is one every second, but a page of a snapshot may
/// take longer.
const ATTEMPTS: u32 = 3;

/// A followed feed. After a connection breaks, it continues at the next node, after the last returned message.
#[derive(Debug)]
pub struct FeedSession {
    client: Client,
    request: FollowRequest,
    stream: Option<(Target, Streaming<FollowResponse>)>,
}

impl Client {
    /// Follows a feed of this client's agency: from the cursor of the last message that was stored, or from a snapshot.
    pub fn follow(&self, feed: &str, cursor: Option<FeedCursor>) -> FeedSession {
        let request = FollowRequest { context: Some(self.context()), feed: feed.to_owned(), cursor };
        FeedSession { client: self.clone(), request, stream: None }
    }
}

calls! {
    registry::change_feed_client::ChangeFeedClient;

    /// Puts a feed under its name.
    ///
    /// # Errors
    /// `FIELD_INVALID`; the refusals of the agency's licence; `CLUSTER_STATE` while the cluster is being upgraded.
    put put_feed(feed: Feed) -> PutPolicyResponse = put_feed(PutFeedRequest { feed: Some(feed) });

    /// Deletes a feed. Deleting a missing one succeeds.
    ///
    /// # Errors
    /// As [`Client::put_feed`].
    put delete_feed(name: &str) -> PutPolicyResponse =
        delete_feed(DeleteFeedRequest { name: name.to_owned() });

    /// All feeds, with the streams that follow them at the answering node.
    ///
    /// # Errors
    /// When no endpoint answers within the deadline.
    inspect list_feeds() -> ListFeedsResponse = list_feeds(ListFeedsRequest {});
}

impl FeedSession {
    /// Waits for the next message: people and changes in order, or an empty message after a second without changes.
    /// Store its items and its cursor in one transaction.
    ///
    /// # Errors
    /// A rejection by the server, for example `AGENCY_SUSPENDED`; or no endpoint answered within the client's deadline.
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
                    self.client.endpoints.reached();
                    self.request.cursor.clone_from(&message.cursor);
                    return Ok(message);
                }
                Err(status) => status,
            };
            self.stream = None;
            let client = self.client.clone();
            tokio::time::sleep(client.after(&mut attempts, &target, &status).await?).await;
        }
    }

    async fn attempt(&mut self, target: &Target, attempts: &Attempts) -> Result<FollowResponse, Status> {
        let client = &self.client;
        let timeout = attempts.remaining().min(client.options.attempt_timeout * ATTEMPTS);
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
            Err(_) => Err(hung(target, timeout)),
        }
    }
}
