//! `dancu feed follow`: writes a change feed as JSON lines, to standard output or to files in a directory.
//!
//! The lines tell a consumer how to update its own copy of the data. A `uid` is the registry's internal identifier for a person.
//!
//! | example line | what it tells the consumer |
//! |---|---|
//! | `{"snapshot": "first"}` | A snapshot begins. After the next `complete` line, delete everyone who was not in the snapshot. |
//! | `{"uid": 7, "revision": 9, "written_at": "..", "person": {..}, "changed": [..]}` | Store this person. |
//! | `{"uid": 7, "revision": 9, "written_at": "..", "left": true, "merged_into": 8}` | Delete this person. |
//! | `{"complete": 9}` | With all lines so far applied, the copy matches the registry as of revision 9. |
//!
//! The line of a person also has the `standing`. In a feed of subscriptions, it has the `reference` by which to store and delete the
//! person, and the `events`.

use std::io::{self, Write as _};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use dancu_client::FeedSession;
use dancu_proto::registry::{FeedItem, FollowResponse, feed_item};
use dancu_ui::connect::Connect;
use dancu_ui::json::word;
use dancu_ui::output::{Output, is_read};
use dancu_ui::{Failure, time};
use serde_json::{Value, json};
use tokio::time::{Instant, timeout_at};

use super::folder::FeedDirectory;

/// Options of the command.
#[derive(clap::Args)]
pub struct Follow {
    #[command(flatten)]
    connect: Connect,
    /// Name of the feed
    name: String,
    /// Write numbered files into this directory, and continue after its last one
    #[arg(long, value_name = "DIR")]
    to: Option<PathBuf>,
    /// Close a file of changes after this many seconds
    #[arg(long, default_value_t = 60, value_name = "SECONDS", requires = "to", value_parser = clap::value_parser!(u64).range(1..))]
    every: u64,
    /// Exit after receiving everything that is available, instead of waiting for changes
    #[arg(long)]
    once: bool,
}

/// Follows the feed.
///
/// # Errors
/// See [`Failure`]: the feed is rejected, a request times out, or a file cannot be written.
pub async fn run(args: Follow, output: &Output) -> Result<ExitCode, Failure> {
    let client = args.connect.client()?;
    match &args.to {
        Some(path) => {
            let folder = FeedDirectory::open(path, &args.name, client.options().certificates.agency.clone())?;
            let session = client.follow(&args.name, folder.cursor());
            write_to_directory(session, folder, &args, output).await
        }
        None => print_lines(client.follow(&args.name, None), args.once).await.map(|()| ExitCode::SUCCESS),
    }
}

/// Receives the next message. With `keep_retrying`, retries for as long as no node is available.
pub(super) async fn next(session: &mut FeedSession, keep_retrying: bool) -> Result<FollowResponse, Failure> {
    loop {
        match session.next().await.map_err(Failure::from) {
            Err(Failure::Unavailable(why)) if keep_retrying => {
                dancu_ui::errln!("no node sends the feed, retrying: {why}");
            }
            answered => return answered,
        }
    }
}

async fn print_lines(mut session: FeedSession, once: bool) -> Result<(), Failure> {
    let mut complete = 0;
    loop {
        let message = next(&mut session, !once).await?;
        for line in lines(&message, &mut complete) {
            if !is_read(writeln!(io::stdout().lock(), "{line}"))? {
                return Ok(());
            }
        }
        if is_done(&message, once) {
            return Ok(());
        }
    }
}

async fn write_to_directory(
    mut session: FeedSession,
    mut folder: FeedDirectory,
    args: &Follow,
    output: &Output,
) -> Result<ExitCode, Failure> {
    let every = Duration::from_secs(args.every);
    let (mut due, mut complete) = (Instant::now() + every, folder.complete_revision());
    let mut stopped = std::pin::pin!(tokio::signal::ctrl_c());
    loop {
        let received = tokio::select! {
            message = timeout_at(due.max(Instant::now()), next(&mut session, !args.once)) => message,
            _ = &mut stopped => break,
        };
        if let Ok(message) = received {
            let message = message?;
            folder.take(&lines(&message, &mut complete), &message)?;
            if is_done(&message, args.once) {
                break;
            }
        }
        if Instant::now() >= due || folder.is_full() {
            folder.finish()?;
            due = Instant::now() + every;
        }
    }
    folder.finish()?;
    let (files, complete) = (folder.files(), folder.complete_revision());
    output.result(
        || json!({ "files": files, "complete_revision": complete }),
        || format!("{files} files; complete to revision {complete}"),
    )
}

/// Whether the command should exit: `--once` was given, and the feed has caught up.
fn is_done(message: &FollowResponse, once: bool) -> bool {
    once && message.complete_revision != 0 && message.behind == 0
}

/// Converts a message to lines. Returns no lines if nothing changed.
pub(super) fn lines(message: &FollowResponse, complete: &mut u64) -> Vec<Value> {
    let mut lines = Vec::new();
    if message.snapshot != 0 {
        *complete = 0;
        lines.push(json!({ "snapshot": word(message.snapshot()) }));
    }
    lines.extend(message.items.iter().map(item_json));
    if message.complete_revision > *complete {
        *complete = message.complete_revision;
        lines.push(json!({ "complete": *complete }));
    }
    lines
}

fn item_json(item: &FeedItem) -> Value {
    let mut value = json!({ "uid": item.person_uid, "revision": item.revision });
    if item.written_at_ms != 0 || item.subscription.is_none() {
        value["written_at"] = time::utc(item.written_at_ms).into();
    }
    if item.standing != 0 {
        value["standing"] = word(item.standing()).into();
    }
    if let Some(subscription) = &item.subscription {
        value["reference"] = subscription.reference.as_str().into();
        value["events"] = subscription.events().map(word).collect();
        if subscription.card != 0 {
            value["card"] = word(subscription.card()).into();
        }
        if subscription.lost {
            value["lost"] = true.into();
        }
        if subscription.change_id != 0 {
            value["change_id"] = subscription.change_id.into();
        }
    }
    match &item.change {
        Some(feed_item::Change::Person(person)) => {
            value["person"] = json!(person);
            if !item.changed.is_empty() {
                value["changed"] = item.changed().map(word).collect();
            }
        }
        Some(feed_item::Change::Left(leave)) => {
            value["left"] = true.into();
            value["merged_into"] = leave.merged_into.into();
        }
        None => {}
    }
    value
}
