//! `dancu feed post`: delivers a change feed to the agency's HTTPS endpoint (the receiver) as webhooks.
//!
//! The command reads the feed from a node over gRPC, and sends it to the receiver in POST requests, one message at a time. Its
//! state directory (`state.rs`) holds the key that signs the messages, and the position in the feed after the last accepted
//! message. It also holds any events that the user has set aside because the receiver cannot process them (`parked.rs`).
//!
//! The command runs separately from the nodes, with the agency's certificate. As a result, nodes open no connections to external
//! hosts, and the receiver's URL cannot be set through the API.
//!
//! Before the first message, the receiver must pass the validation handshake of the CloudEvents webhook specification. Each
//! message is a JSON batch of events in the CloudEvents 1.0 format. It is signed with a dedicated Ed25519 key, according to the
//! signature scheme `v1a` of Standard Webhooks 1.0.
//!
//! To preserve order, the command retries a message until the receiver accepts it, and only then sends the next one. The
//! receiver can control the retries through its response:
//!
//! * A `Retry-After` header sets the time of the next attempt.
//! * Status 413 (too large) halves the maximum message size.
//! * Status 410 (gone) stops the command, which then refuses to start unless it is given `--again`.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use dancu_client::Client;
use dancu_outbound::Proxies;
use dancu_ui::Failure;
use dancu_ui::connect::Connect;
use dancu_ui::output::Output;
use ring::signature::KeyPair as _;
use tokio::time::Instant;

use super::events::{Page, events};
use super::follow::next;
use super::parked::Parked;
use super::receiver::{Receiver, TlsConfig, authorization, parse_url, redacted_url};
use super::state::State;

/// Timeout for the receiver's response.
const TIMEOUT: Duration = Duration::from_secs(30);
/// Backoff after the first failed attempt.
const INITIAL_BACKOFF: Duration = Duration::from_secs(1);
/// Interval between messages while no person changes.
const IDLE_INTERVAL: Duration = Duration::from_secs(60);

/// Options of the command.
#[derive(clap::Args)]
pub struct Post {
    #[command(flatten)]
    connect: Connect,
    /// Name of the feed
    name: String,
    /// Address of the receiver, which must begin with https://
    // Parsed after clap, whose error message would echo any password in the URL.
    url: String,
    /// CA of the receiver's certificate, PEM [default: the CAs trusted by this machine]
    #[arg(long, value_name = "FILE")]
    authority: Option<PathBuf>,
    /// File with the receiver's token, sent as `Authorization: Bearer TOKEN`; or with a scheme and its credentials, like `Basic
    /// dXNlcjpwYXNz`. Read again for each message
    #[arg(long, value_name = "FILE")]
    token: Option<PathBuf>,
    /// Maximum size of a message body; halved when the receiver responds with 413 (too large)
    #[arg(long, value_name = "BYTES", default_value_t = 1_000_000, value_parser = clap::value_parser!(u32).range(1..))]
    max_bytes: u32,
    /// Directory for the cursor and the signing key
    #[arg(long, value_name = "DIR")]
    state: PathBuf,
    /// Continue even if the receiver has responded with 410 (gone)
    #[arg(long)]
    again: bool,
}

/// Sends the feed.
///
/// # Errors
/// See [`Failure`]: the feed is rejected, or a file is unusable. A failing receiver does not stop the command.
pub async fn run(args: Post, output: &Output) -> Result<ExitCode, Failure> {
    let url = parse_url(&args.url).map_err(Failure::Input)?;
    let client = args.connect.client()?;
    let mut state = State::open(&args.state, &args.name, &redacted_url(&url))?;
    if state.is_gone() && !args.again {
        let text = format!(
            "{} has responded that it accepts no more events (410): `--again` retries",
            redacted_url(&url)
        );
        return Err(Failure::Negative(text));
    }
    args.token.as_deref().map(authorization).transpose()?;
    let trust = TlsConfig::load(args.authority, client.options().certificates.agency.clone());
    let mut receiver = Receiver {
        url,
        trust: trust.map_err(|error| Failure::Input(format!("certificates cannot be verified: {error}")))?,
        proxies: Proxies::from_env().map_err(|error| Failure::Input(error.to_string()))?,
        keys: state.keys()?,
        origin: client.context().agency_id,
        token: args.token,
        max_bytes: usize::try_from(args.max_bytes).unwrap_or(usize::MAX),
        timeout: TIMEOUT,
        initial_backoff: INITIAL_BACKOFF,
        agreed: None,
    };
    if let Some(key) = receiver.keys.first() {
        let public = STANDARD.encode(key.public_key().as_ref());
        output.remark(format!("the receiver checks signatures with whpk_{public}"))?;
    }
    send(&client, &mut state, &mut receiver).await?;
    Err(Failure::Negative(format!("{} accepts no more events (410)", redacted_url(&receiver.url))))
}

/// Sends everything after the stored cursor, until the receiver responds with 410.
///
/// # Errors
/// As [`run`].
pub(super) async fn send(client: &Client, state: &mut State, receiver: &mut Receiver) -> Result<(), Failure> {
    let (parked, mut cursor) = (Parked::open(state.folder())?, state.cursor());
    let mut session = client.follow(state.feed(), cursor.clone());
    let mut due = Instant::now();
    loop {
        let mut page = Page::after(cursor);
        loop {
            page.take(next(&mut session, true).await?);
            if page.is_deliverable() || (page.is_empty() && Instant::now() >= due) {
                break;
            }
        }
        let message = page.into_message();
        if message.snapshot != 0 {
            state.begin_snapshot()?;
            parked.discard_events()?;
        }
        let mut batch = parked.released()?;
        batch.extend(events(state.feed(), state.snapshot(), &message));
        if !receiver.take(&batch, &parked).await? {
            return state.gone();
        }
        state.accepted(message.cursor.as_ref())?;
        cursor = message.cursor;
        due = Instant::now() + IDLE_INTERVAL;
    }
}
