//! `dancu feed`: manages and consumes change feeds. A change feed streams changes of people's records to one agency.
//!
//! ```text
//! For operators:
//!   put, list, delete  manage the feed definitions
//!
//! For the agency:
//!   follow  prints a feed, or stores it in a directory
//!   check   verifies such a directory
//!   unsubscribe  ends subscriptions, which `dancu verify` and `dancu check` begin
//!   serve   serves a feed over HTTP to programs on the same machine
//!   post    delivers a feed to the agency's HTTPS endpoint as webhooks
//!   park    holds back one person's events, if the webhook receiver cannot process them
//! ```

mod events;
mod files;
mod folder;
mod follow;
mod parked;
mod post;
mod receiver;
mod serve;
mod state;
#[cfg(test)]
mod tests;

use std::path::PathBuf;
use std::process::ExitCode;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use dancu_domain::feed::subscriptions::MAX_ITEMS;
use dancu_proto::registry::{
    Feed, FeedCursor, FeedFollower, FeedStatus, LegalBasis, ListFeedsResponse, PartialDate, PersonField,
    Subscription,
};
use dancu_ui::cluster::behind;
use dancu_ui::connect::Connect;
use dancu_ui::failure::read_toml;
use dancu_ui::json::{renamed, whole, word};
use dancu_ui::language::tr;
use dancu_ui::output::{Output, table};
use dancu_ui::{Failure, time};
use prost::Message as _;
use serde::Deserialize;
use serde_json::{Value, json};

use self::parked::Parked;
use crate::m;

/// The subcommands.
#[derive(clap::Subcommand)]
pub enum Command {
    /// Create or change feeds from files, one feed per file; the command is idempotent
    ///
    /// cluster/feed.toml is an example.
    Put {
        #[command(flatten)]
        connect: Connect,
        /// The files, TOML
        #[arg(required = true)]
        files: Vec<PathBuf>,
    },
    /// List all feeds, with their streams on the node that handles the request
    List {
        #[command(flatten)]
        connect: Connect,
    },
    /// Delete a feed, and close its streams
    Delete {
        #[command(flatten)]
        connect: Connect,
        /// Name of the feed
        name: String,
    },
    /// Follow a feed of your agency: first all people, then every change as it happens
    Follow(follow::Follow),
    /// Change the last day of subscriptions that are in effect, without verifying the people again; exit code 1 if one is not renewed
    Renew {
        #[command(flatten)]
        connect: Connect,
        /// Name of the feed
        name: String,
        /// Your references for the people
        #[arg(required = true)]
        references: Vec<String>,
        /// The new last day
        #[arg(long, value_name = "DATE", value_parser = crate::dates::date)]
        until: PartialDate,
    },
    /// End subscriptions in a feed of your agency. `dancu verify --subscribe` and `dancu check --subscribe` begin them
    Unsubscribe {
        #[command(flatten)]
        connect: Connect,
        /// Name of the feed
        name: String,
        /// Your references for the people
        #[arg(required = true)]
        references: Vec<String>,
    },
    /// Send a feed of your agency to an HTTPS address, as signed CloudEvents in order, retrying each until it is accepted
    Post(post::Post),
    /// Hold back the events of people that the receiver of `post` cannot process, including their later changes
    Park {
        /// Directory of `post`
        #[arg(value_name = "DIR")]
        folder: PathBuf,
        /// Uids of the people or numbers of the subscriptions, from the ids of their events, after the revision
        #[arg(required = true)]
        uids: Vec<u64>,
        /// Send the latest change of each person, and resume sending later changes
        #[arg(long)]
        release: bool,
    },
    /// Serve a feed of your agency to programs on this machine, over HTTP: they fetch CloudEvents page by page
    Serve(serve::Serve),
    /// Verify a directory of `follow --to`; exit code 1 if a file is missing or was changed
    Check(folder::Check),
}

/// A TOML file that defines one feed.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct File {
    name: String,
    agency: String,
    purpose: String,
    legal_basis: LegalBasis,
    #[serde(default)]
    procedure: String,
    #[serde(default)]
    fields: Vec<PersonField>,
    #[serde(default)]
    provinces: Vec<String>,
    #[serde(default)]
    max_subscriptions: u64,
}

impl File {
    pub fn feed(self) -> Feed {
        Feed {
            name: self.name,
            agency_id: self.agency,
            purpose: self.purpose,
            legal_basis: self.legal_basis.into(),
            procedure_code: self.procedure,
            fields: self.fields.into_iter().map(Into::into).collect(),
            provinces: self.provinces,
            first_revision: 0,
            max_subscriptions: self.max_subscriptions,
        }
    }
}

/// Runs the subcommand.
///
/// # Errors
/// See [`Failure`].
pub async fn run(command: Command, output: &Output) -> Result<ExitCode, Failure> {
    match command {
        Command::Put { connect, files } => {
            let read = |path: &PathBuf| read_toml(path).map(File::feed);
            let feeds = files.iter().map(read).collect::<Result<Vec<_>, _>>()?;
            let client = connect.client()?;
            let mut changed = 0;
            for feed in &feeds {
                changed += usize::from(client.put_feed(feed.clone()).await?.changed);
            }
            let text = || format!("applied: {changed} new or changed, {} in all", feeds.len());
            output.result(|| json!({ "put": feeds.len(), "changed": changed }), text)
        }
        Command::List { connect } => {
            let all = connect.client()?.list_feeds().await?;
            output.result(|| all.feeds.iter().map(status_json).collect(), || text(&all))
        }
        Command::Delete { connect, name } => {
            let changed = connect.client()?.delete_feed(&name).await?.changed;
            let text =
                || if changed { format!("{name} is deleted") } else { format!("there is no feed {name}") };
            output.result(|| json!({ "deleted": name, "changed": changed }), text)
        }
        Command::Follow(follow) => follow::run(follow, output).await,
        Command::Renew { connect, name, references, until } => {
            renew(&connect, &name, &references, until, output).await
        }
        Command::Unsubscribe { connect, name, references } => {
            let (client, mut ended) = (connect.client()?, 0);
            for references in references.chunks(MAX_ITEMS) {
                ended += client.unsubscribe(&name, references.to_vec()).await?.ended;
            }
            let text = || format!("ended: {ended} of {}", references.len());
            output.result(|| json!({ "references": references.len(), "ended": ended }), text)
        }
        Command::Park { folder, uids, release } => {
            let parked = Parked::open(&folder)?;
            for uid in &uids {
                if !release {
                    parked.park(*uid)?;
                } else if !parked.release(*uid)? {
                    return Err(Failure::Negative(format!("person {uid} is not parked")));
                }
            }
            let done = if release { "released" } else { "parked" };
            output.result(|| json!({ done: uids }), || format!("{done}: {}", uids.len()))
        }
        Command::Post(post) => post::run(post, output).await,
        Command::Serve(serve) => serve::run(serve, output).await,
        Command::Check(args) => folder::run(&args, output),
    }
}

/// Encodes a cursor for storage in a file, as the base64 of its protobuf encoding.
fn cursor_text(cursor: Option<&FeedCursor>) -> String {
    STANDARD.encode(cursor.map(FeedCursor::encode_to_vec).unwrap_or_default())
}

/// Parses a stored cursor. Returns `None` if it is empty or corrupt, so that the feed starts with a new snapshot.
fn parse_cursor(text: &str) -> Option<FeedCursor> {
    let bytes = STANDARD.decode(text).ok().filter(|bytes| !bytes.is_empty())?;
    FeedCursor::decode(&bytes[..]).ok()
}

fn status_json(status: &FeedStatus) -> Value {
    let feed = status.feed.clone().unwrap_or_default();
    let follower = |follower: &FeedFollower| {
        json!({
            "since": time::utc(follower.since_ms),
            "complete_revision": follower.complete_revision,
            "items": follower.items,
        })
    };
    let mut json = renamed(renamed(whole(&feed), "agency_id", "agency"), "procedure_code", "procedure");
    if feed.legal_basis() == LegalBasis::Unspecified {
        json["legal_basis"] = Value::Null;
    }
    json["followers"] = status.followers.iter().map(follower).collect();
    json
}

fn text(all: &ListFeedsResponse) -> String {
    let revision = all.meta.as_ref().map_or(0, |meta| meta.revision);
    let rows = all.feeds.iter().flat_map(|status| {
        let feed = status.feed.clone().unwrap_or_default();
        let provinces = if feed.provinces.is_empty() { "all".to_owned() } else { feed.provinces.join(", ") };
        let fields = feed.fields().map(word).collect::<Vec<_>>().join(", ");
        let provinces = match feed.max_subscriptions {
            0 => provinces,
            most => format!("{provinces}; up to {most} subscriptions"),
        };
        let about = [feed.name.clone(), feed.agency_id.clone(), provinces, fields];
        let followed = |follower: &FeedFollower| {
            let (done, behind) = match behind(follower, revision) {
                None => ("snapshot".to_owned(), String::new()),
                Some(behind) => (follower.complete_revision.to_string(), behind.to_string()),
            };
            [done, behind, time::local(follower.since_ms)]
        };
        let unfollowed = [["not followed here".to_owned(), String::new(), String::new()]];
        let followers: Vec<_> = if status.followers.is_empty() {
            unfollowed.to_vec()
        } else {
            status.followers.iter().map(followed).collect()
        };
        followers.into_iter().map(move |follower| [&about[..], &follower[..]].concat()).collect::<Vec<_>>()
    });
    table(
        &[
            "feed",
            tr(m::COLUMN_AGENCY),
            tr(m::COLUMN_PROVINCES),
            tr(m::COLUMN_FIELDS),
            "done to",
            "behind",
            tr(m::COLUMN_SINCE),
        ],
        rows.collect(),
    )
}

async fn renew(
    connect: &Connect,
    feed: &str,
    references: &[String],
    until: PartialDate,
    output: &Output,
) -> Result<ExitCode, Failure> {
    let (client, mut rejected) = (connect.client()?, Vec::new());
    for references in references.chunks(MAX_ITEMS) {
        let renewal = |reference: &String| Subscription {
            reference: reference.clone(),
            until: Some(until),
            ..Subscription::default()
        };
        let results = client.subscribe(feed, references.iter().map(renewal).collect()).await?.results;
        let why = results.into_iter().map(|result| result.rejected.map(|why| why.detail));
        rejected.extend(references.iter().zip(why).filter_map(|(reference, why)| Some((reference, why?))));
    }

    let renewed = references.len() - rejected.len();
    let as_json = || {
        let rejected: Vec<_> = rejected
            .iter()
            .map(|(reference, why)| json!({ "reference": reference, "detail": why }))
            .collect();
        json!({ "references": references.len(), "renewed": renewed, "rejected": rejected })
    };
    let lines = rejected.iter().map(|(reference, why)| format!("{reference}: {why}\n"));
    output.result(as_json, || {
        format!("{}renewed: {renewed} of {}", lines.collect::<String>(), references.len())
    })?;
    Ok(dancu_ui::output::yes_or_no(rejected.is_empty()))
}
