//! The HTTP client with which `dancu feed post` delivers webhooks to an agency's endpoint (the receiver). It first checks that
//! the receiver wants the webhooks (the validation handshake). It then sends one message at a time, and retries each until the
//! receiver accepts it.
//!
//! Messages follow three specifications: CloudEvents 1.0, its webhook specification, and Standard Webhooks 1.0. In the following
//! points, dancu departs from their recommendations or makes a choice that they leave open:
//!
//! * **Batches.** The recommendation is to batch events only if the receiver asks for it, and to let the receiver choose the
//!   size. dancu always batches, because the agency runs both the command and the receiver. The agency sets the size with
//!   `--max-bytes`, and the receiver can reduce it by responding with status 413.
//! * **Retries.** The recommendation is to back off for up to a day, with jitter, and eventually give up. dancu retries at least
//!   once a minute, indefinitely, because all later events wait for the failed one. Jitter is unnecessary, because a receiver has
//!   only one sender.
//! * **Tokens.** The recommendation is to send an access token with each request. dancu sends a token only if one is configured,
//!   because the signature and the agency's certificate already authenticate the sender.
//! * **Event attributes.** The recommendation is to use an absolute URI as an event's `source`, and to prefix its `type` with a
//!   domain name. dancu does neither: `source` is already unique because it contains the cluster id, and a registry has no
//!   domain name of its own. Receivers depend on the current format of both attributes.
//! * **Origin.** The header `WebHook-Request-Origin` should be a DNS name. dancu sends the agency id, which consists of
//!   characters that are valid in a DNS name. The receiver is expected to allow its own agency's id.
//! * **Size.** The recommendation is a body below 20 KB. dancu sends larger bodies, because a feed starts with a snapshot of
//!   millions of people. `--max-bytes` lowers the limit.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use dancu_outbound::{Client, Error, Proxies, Response, Timeouts};
use dancu_runtime::machine::now_ms;
use dancu_runtime::tls::{PublicTls, Tls};
use dancu_sha256::{Sha256, hex};
use dancu_ui::{Failure, time};
use hyper::header::{ALLOW, AUTHORIZATION, CACHE_CONTROL, CONTENT_TYPE, HeaderValue, LOCATION, RETRY_AFTER};
use hyper::{Method, Request, StatusCode, Uri};
use ring::signature::Ed25519KeyPair;
use serde_json::Value;
use tokio::time::{Instant, sleep, sleep_until};

use super::files::secret;
use super::parked::{Parked, uid_of};

/// Upper bound of the backoff, which doubles after each failed attempt.
const MAX_BACKOFF: Duration = Duration::from_secs(60);

/// A client for the webhook endpoint that receives the feed.
pub struct Receiver {
    /// The URL of the endpoint.
    pub url: Uri,
    /// The certificates for connections to the endpoint.
    pub trust: TlsConfig,
    pub proxies: Proxies,
    /// The keys that sign the messages, the current one first.
    pub keys: Vec<Ed25519KeyPair>,
    /// The agency that sends the feed.
    pub origin: String,
    /// The file with the receiver's token; see [`authorization`].
    pub token: Option<PathBuf>,
    /// Maximum body size that the receiver accepts, in bytes.
    pub max_bytes: usize,
    /// Timeout for connecting, and for a response.
    pub timeout: Duration,
    /// Backoff after the first failed attempt.
    pub initial_backoff: Duration,
    /// The delivery limits; `None` until the validation handshake has succeeded.
    pub agreed: Option<DeliveryLimits>,
}

/// The rate and size limits that apply after a successful validation handshake.
pub struct DeliveryLimits {
    /// Minimum interval between two messages.
    interval: Duration,
    /// When the next message may be sent.
    next: Instant,
    /// Current body size limit. It shrinks when the receiver times out, and grows when the receiver responds quickly.
    bytes: usize,
}

/// The outcome of an attempt.
#[derive(Debug, PartialEq)]
enum Attempt {
    Done,
    Gone,
    /// The body is too large.
    TooLarge,
    /// The request was sent, but the receiver timed out or closed the connection.
    Unanswered(String),
    Failed {
        why: String,
        retry_after: Option<Duration>,
    },
}

impl Receiver {
    /// Delivers the events, except those of parked people, and retries until the receiver has accepted them all. Returns false if
    /// the receiver responds with 410.
    ///
    /// # Errors
    /// If the files of parked people cannot be read or written. A failing receiver is not an error.
    pub async fn take(&mut self, events: &[Value], parked: &Parked) -> Result<bool, Failure> {
        let (mut unsent, mut last_id) = (Unsent::new(events), String::new());
        let (mut backoff, mut known) = (self.initial_backoff, String::new());
        loop {
            let limit = self.agreed.as_ref().map_or(self.max_bytes, |agreed| agreed.bytes);
            let Some(batch) = unsent.next(parked, limit)? else { return Ok(true) };
            // The message id is chained to the previous one. The same batch after the same predecessors gets the same id, even
            // after a restart. After different predecessors it gets a new id, because a deduplicating receiver must not skip it.
            let id = hex(&Sha256::digest([last_id.as_str(), &batch.body].concat())[..16]);
            let is_agreed = self.agreed.is_some();
            let attempt = if is_agreed { self.post(&id, &batch.body).await } else { self.handshake().await };
            let size = batch.body.len();
            let (why, retry_after) = match attempt.unwrap_or_else(|error| Attempt::failed(error.to_string()))
            {
                Attempt::Done => {
                    if is_agreed {
                        unsent.accepted(&batch, parked)?;
                        (last_id, backoff) = (id, self.initial_backoff);
                    }
                    continue;
                }
                Attempt::Gone => return Ok(false),
                Attempt::TooLarge if batch.is_divisible() => {
                    self.max_bytes = size / 2;
                    self.limit_body_size(self.max_bytes);
                    dancu_ui::errln!(
                        "{} rejects requests of {size} bytes: sending at most {}",
                        redacted_url(&self.url),
                        size / 2
                    );
                    continue;
                }
                Attempt::TooLarge => (
                    format!(
                        "one event alone is too large for it, with {size} bytes: raise its limit, or hold the person back with `dancu feed park`"
                    ),
                    None,
                ),
                Attempt::Unanswered(why) => {
                    if batch.is_divisible() {
                        self.limit_body_size(size / 2);
                    }
                    (why, None)
                }
                Attempt::Failed { why, retry_after } => (why, retry_after),
            };
            if why != known {
                let (url, ids) = (redacted_url(&self.url), unsent.ids(&batch));
                dancu_ui::errln!("{url} did not accept the events {ids}, retrying until it does: {why}");
                known = why;
            }
            sleep(retry_after.unwrap_or(backoff)).await;
            backoff = (backoff * 2).min(MAX_BACKOFF);
        }
    }

    /// Sets the size limit for subsequent bodies.
    fn limit_body_size(&mut self, bytes: usize) {
        if let Some(agreed) = &mut self.agreed {
            agreed.bytes = bytes;
        }
    }

    /// Performs the validation handshake: an OPTIONS request that asks for permission to send.
    async fn handshake(&mut self) -> io::Result<Attempt> {
        let request = self.request(Method::OPTIONS)?.body(Bytes::new()).map_err(io::Error::other)?;
        let answer = self.client().send(request).await?;

        let header = |name: &str| answer.headers().get(name).and_then(|value| value.to_str().ok());
        if header("webhook-allowed-origin").is_some_and(|allowed| allowed == "*" || allowed == self.origin) {
            // The rate is in requests per minute; "*" means unlimited.
            let rate = header("webhook-allowed-rate").and_then(|rate| rate.trim().parse::<u32>().ok());
            let interval = rate.filter(|rate| *rate != 0).map(|rate| Duration::from_secs(60) / rate);
            self.agreed = Some(DeliveryLimits {
                interval: interval.unwrap_or_default(),
                next: Instant::now(),
                bytes: self.max_bytes,
            });
            return Ok(Attempt::Done);
        }
        match self.outcome(&answer) {
            Attempt::Done | Attempt::TooLarge => Ok(Attempt::failed(format!(
                "it does not agree: OPTIONS needs the header WebHook-Allowed-Origin with {} or * (status {}, allow \"{}\")",
                self.origin,
                answer.status().as_u16(),
                header(ALLOW.as_str()).unwrap_or_default()
            ))),
            refused => Ok(refused),
        }
    }

    async fn post(&mut self, id: &str, body: &str) -> io::Result<Attempt> {
        if let Some(agreed) = &mut self.agreed {
            sleep_until(agreed.next).await;
            agreed.next = Instant::now() + agreed.interval;
        }
        let seconds = now_ms() / 1000;
        let signed = format!("{id}.{seconds}.{body}");
        let signature =
            |key: &Ed25519KeyPair| format!("v1a,{}", STANDARD.encode(key.sign(signed.as_bytes())));
        let signatures: Vec<_> = self.keys.iter().map(signature).collect();
        let request = self
            .request(Method::POST)?
            .header(CONTENT_TYPE, "application/cloudevents-batch+json; charset=utf-8")
            .header("webhook-id", id)
            .header("webhook-timestamp", seconds)
            .header("webhook-signature", signatures.join(" "))
            .body(Bytes::from(body.to_owned()))
            .map_err(io::Error::other)?;

        let begun = Instant::now();
        let answer = match self.client().send(request).await {
            Ok(answer) => answer,
            Err(error @ (Error::Interrupted(_) | Error::Stalled(_))) => {
                return Ok(Attempt::Unanswered(error.to_string()));
            }
            Err(error) => return Err(error.into()),
        };

        let outcome = self.outcome(&answer);
        if let Some(agreed) = &mut self.agreed
            && outcome == Attempt::Done
            && begun.elapsed() < self.timeout / 4
        {
            agreed.bytes = agreed.bytes.saturating_mul(2).min(self.max_bytes);
        }
        Ok(outcome)
    }

    fn request(&self, method: Method) -> io::Result<hyper::http::request::Builder> {
        let request = Request::builder()
            .method(method)
            .uri(&self.url)
            .header(CACHE_CONTROL, "no-store")
            .header("webhook-request-origin", &self.origin);
        Ok(match &self.token {
            Some(path) => request.header(AUTHORIZATION, authorization(path).map_err(io::Error::other)?),
            None => request,
        })
    }

    /// Returns a client with the current certificates.
    fn client(&mut self) -> Client {
        Client {
            tls: Some(self.trust.tls()),
            proxies: self.proxies.clone(),
            timeouts: Timeouts::each(self.timeout),
        }
    }

    fn outcome(&self, answer: &Response) -> Attempt {
        let header = |name| answer.headers().get(name).and_then(|value: &HeaderValue| value.to_str().ok());
        match answer.status() {
            status if status.is_success() => Attempt::Done,
            StatusCode::GONE => Attempt::Gone,
            StatusCode::PAYLOAD_TOO_LARGE => Attempt::TooLarge,
            status => {
                let moved = header(LOCATION).filter(|_| status.is_redirection());
                let moved = moved.and_then(|target| redirect_target(&self.url, target));
                let moved =
                    moved.map(|url| format!(": redirects are not followed, so give the new address {url}"));
                Attempt::Failed {
                    why: format!("it answered {status}{}", moved.unwrap_or_default()),
                    retry_after: header(RETRY_AFTER).and_then(|after| retry_after(after, now_ms())),
                }
            }
        }
    }
}

impl Attempt {
    fn failed(why: String) -> Self {
        Self::Failed { why, retry_after: None }
    }
}

/// Reads the value of the `Authorization` header from a file, which contains either a token or a scheme with its credentials.
/// The file is read for each request, because tokens expire.
///
/// # Errors
/// When the file cannot be read, or has several lines.
pub fn authorization(path: &Path) -> Result<HeaderValue, Failure> {
    let secret = secret(path)?;
    let value = if secret.contains(' ') { secret } else { format!("Bearer {secret}") };
    let value = HeaderValue::from_str(&value);
    let mut value = value.map_err(|_| {
        Failure::Input(format!("{} must have one line: a token, or `Basic` and its value", path.display()))
    })?;
    value.set_sensitive(true);
    Ok(value)
}

/// Resolves the URL in a `Location` header for display. Omits the query, which may contain a token.
fn redirect_target(from: &Uri, target: &str) -> Option<String> {
    let target: Uri = target.parse().ok()?;
    let mut parts = target.into_parts();
    parts.scheme = parts.scheme.or_else(|| from.scheme().cloned());
    parts.authority = parts.authority.or_else(|| from.authority().cloned());
    Uri::from_parts(parts).ok().map(|target| redacted_url(&target))
}

/// Parses a `Retry-After` header, which is either a number of seconds or a date.
fn retry_after(text: &str, now_ms: u64) -> Option<Duration> {
    if let Ok(seconds) = text.trim().parse() {
        return Some(Duration::from_secs(seconds));
    }
    time::http_date(text).map(|at_ms| Duration::from_millis(at_ms.saturating_sub(now_ms)))
}

/// Tracks how much of an ordered list of events has been delivered.
struct Unsent<'a> {
    events: &'a [Value],
    /// Each event as JSON.
    texts: Vec<String>,
    /// Index of the first undelivered event. The events before it were accepted, or held back for parked people.
    done: usize,
}

/// Events for one request.
#[derive(Debug)]
pub struct Batch {
    /// The indexes of the events, ascending; never empty.
    events: Vec<usize>,
    /// The body of the request.
    pub body: String,
}

impl Batch {
    /// Whether the batch can be split.
    pub fn is_divisible(&self) -> bool {
        self.events.len() > 1
    }
}

impl<'a> Unsent<'a> {
    /// Starts with all events undelivered.
    pub fn new(events: &'a [Value]) -> Self {
        Self { events, texts: events.iter().map(Value::to_string).collect(), done: 0 }
    }

    /// Builds the next batch, or returns `None` if nothing is left. The body has at most `limit` bytes, unless a single event is
    /// larger. Events of parked people are stored instead of being added to the batch.
    ///
    /// # Errors
    /// When the events of parked people cannot be stored.
    pub fn next(&self, parked: &Parked, limit: usize) -> Result<Option<Batch>, Failure> {
        let held = parked.all()?;
        // Each event is followed by a comma or the closing bracket.
        let (mut picked, mut bytes) = (Vec::new(), 1);
        for (index, text) in self.texts.iter().enumerate().skip(self.done) {
            let event = &self.events[index];
            if let Some(uid) = uid_of(event).filter(|uid| held.contains(uid))
                && parked.hold(uid, event)?
            {
                continue;
            }
            bytes += text.len() + 1;
            if bytes > limit && !picked.is_empty() {
                self.keep_together(&mut picked, index);
                break;
            }
            picked.push(index);
        }
        if picked.is_empty() {
            return Ok(None);
        }
        let texts: Vec<_> = picked.iter().map(|index| self.texts[*index].as_str()).collect();
        Ok(Some(Batch { body: format!("[{}]", texts.join(",")), events: picked }))
    }

    /// Defers events with the same revision as the `next` event to the next batch, unless that would leave this batch empty. This
    /// keeps the events of one write together, for example those of two people who marry.
    fn keep_together(&self, picked: &mut Vec<usize>, next: usize) {
        let revision = |index: usize| &self.events[index]["data"]["revision"];
        if let Some(last) = picked.iter().rposition(|index| revision(*index) != revision(next)) {
            picked.truncate(last + 1);
        }
    }

    /// Records that the receiver has accepted a batch.
    ///
    /// # Errors
    /// If the directory of parked people is not writable.
    pub fn accepted(&mut self, batch: &Batch, parked: &Parked) -> Result<(), Failure> {
        let people: BTreeSet<u64> =
            batch.events.iter().filter_map(|index| uid_of(&self.events[*index])).collect();
        parked.sent(&people)?;
        self.done = batch.events.last().map_or(self.done, |last| last + 1);
        Ok(())
    }

    /// Formats the ids of the first and the last event of a batch, for error messages.
    pub fn ids(&self, batch: &Batch) -> String {
        let id = |index: Option<&usize>| index.and_then(|index| self.events[*index]["id"].as_str());
        let (first, last) = (id(batch.events.first()), id(batch.events.last()));
        format!("{} to {}", first.unwrap_or_default(), last.unwrap_or_default())
    }
}

/// Interval at which the certificate files are reloaded.
const RELOAD_INTERVAL: Duration = Duration::from_secs(5);

/// TLS configuration that verifies the receiver's certificate and presents the agency's. The command runs for months, during
/// which both sides renew their certificates, so the files are reloaded periodically.
pub struct TlsConfig {
    /// The file with the receiver's CA certificate; `None` for the system's trust store.
    authority: Option<PathBuf>,
    agency: Option<Arc<Tls>>,
    tls: PublicTls,
    read: Instant,
    reload_interval: Duration,
    /// The last reported problem.
    reported: String,
}

impl TlsConfig {
    /// Loads the certificate files.
    ///
    /// # Errors
    /// If a file is unusable, or the system's trust store is empty.
    pub fn load(authority: Option<PathBuf>, agency: Option<Arc<Tls>>) -> io::Result<Self> {
        let tls = PublicTls::for_servers_of(authority.as_deref(), agency.as_deref())?;
        Ok(Self {
            authority,
            agency,
            tls,
            read: Instant::now(),
            reload_interval: RELOAD_INTERVAL,
            reported: String::new(),
        })
    }

    /// Returns the configuration for the next connection. If a reload fails, the previous certificates stay in use.
    pub fn tls(&mut self) -> PublicTls {
        if self.read.elapsed() >= self.reload_interval {
            self.read = Instant::now();
            match self.reload() {
                Ok(tls) => self.tls = tls,
                Err(error) if error.to_string() == self.reported => {}
                Err(error) => {
                    dancu_ui::errln!("the previous certificates stay in use: {error}");
                    self.reported = error.to_string();
                }
            }
        }
        self.tls.clone()
    }

    fn reload(&self) -> io::Result<PublicTls> {
        if let Some(agency) = &self.agency {
            agency.reload().map_err(io::Error::other)?;
        }
        PublicTls::for_servers_of(self.authority.as_deref(), self.agency.as_deref())
    }

    /// Reloads the files before every connection.
    #[cfg(test)]
    pub fn always_reload(self) -> Self {
        Self { reload_interval: Duration::ZERO, ..self }
    }
}

/// Parses the receiver's URL and adds the default port.
///
/// # Errors
/// If the URL is not an HTTPS URL, or contains credentials, which every user of the machine could read from the command line. The
/// error never echoes the URL.
pub fn parse_url(text: &str) -> Result<Uri, String> {
    let expected = || "the receiver needs an address like https://tax.example/changes".to_owned();
    let url: Uri = text.trim().parse().map_err(|_| expected())?;
    if url.scheme_str() != Some("https") || url.host().is_none_or(str::is_empty) {
        return Err(expected());
    }
    if url.authority().is_some_and(|host| host.as_str().contains('@')) {
        let text = "the receiver's URL contains a user name, which other users of this machine can read: remove the user and the \
                    password, and pass a file with --token that contains `Basic` and both in base64";
        return Err(text.to_owned());
    }
    if url.port().is_some() {
        return Ok(url);
    }
    let mut parts = url.into_parts();
    let host = parts.authority.map(|host| host.to_string()).unwrap_or_default();
    parts.authority = Some(format!("{host}:443").parse().map_err(|_| expected())?);
    Uri::from_parts(parts).map_err(|_| expected())
}

/// Formats a URL for display. Omits the query, which may contain a token, as well as the user info and the default port.
pub fn redacted_url(url: &Uri) -> String {
    let port = url.port_u16().filter(|port| *port != 443).map(|port| format!(":{port}"));
    let (scheme, host) = (url.scheme_str().unwrap_or("https"), url.host().unwrap_or_default());
    format!("{scheme}://{host}{}{}", port.unwrap_or_default(), url.path())
}

#[cfg(test)]
mod tests {
    use dancu_runtime::tls::authority::Authority;
    use dancu_runtime::tls::{Principal, TrustDomain};
    use serde_json::json;

    use super::*;

    #[test]
    fn retry_after_is_parsed_as_seconds_or_date() {
        assert_eq!(retry_after(" 7 ", 0), Some(Duration::from_secs(7)));
        assert_eq!(
            retry_after("Sun, 06 Nov 1994 08:49:37 GMT", 784_111_770_000),
            Some(Duration::from_secs(7))
        );
        assert_eq!(retry_after("Sun, 06 Nov 1994 08:49:37 GMT", u64::MAX), Some(Duration::ZERO));
        assert_eq!(retry_after("soon", 0), None);
    }

    #[test]
    fn new_address_of_a_redirect_is_shown_without_secrets() {
        let from = "https://tax.example:8443/x?access_token=geheim".parse().unwrap();
        for (target, expected) in [
            ("https://tax.example:8443/x/?access_token=geheim", "https://tax.example:8443/x/"),
            ("https://user:geheim@new.example/y", "https://new.example/y"),
            ("/x/", "https://tax.example:8443/x/"),
        ] {
            assert_eq!(redirect_target(&from, target).as_deref(), Some(expected));
        }
    }

    #[test]
    fn token_has_one_line() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("token");
        for bad in ["", "\n", "one\ntwo"] {
            std::fs::write(&path, bad).unwrap();
            assert!(authorization(&path).is_err(), "{bad:?}");
        }
        std::fs::write(&path, "geheim").unwrap();
        let value = authorization(&path).unwrap();
        assert_eq!(
            (value.to_str().unwrap(), format!("{value:?}").contains("geheim")),
            ("Bearer geheim", false)
        );
    }

    /// Returns the uids in each batch, for a receiver that accepts every batch on the first attempt.
    fn batches(events: &[Value], parked: &Parked, limit: usize) -> Vec<Vec<u64>> {
        let (mut unsent, mut batches) = (Unsent::new(events), Vec::new());
        while let Some(batch) = unsent.next(parked, limit).unwrap() {
            assert!(batch.body.len() <= limit || !batch.is_divisible(), "{} bytes", batch.body.len());
            let sent: Vec<Value> = serde_json::from_str(&batch.body).unwrap();
            batches.push(sent.iter().map(|event| uid_of(event).unwrap()).collect());
            unsent.accepted(&batch, parked).unwrap();
        }
        batches
    }

    #[test]
    fn events_are_divided_by_size_and_those_of_one_revision_stay_together() {
        let folder = tempfile::tempdir().unwrap();
        let parked = Parked::open(folder.path()).unwrap();
        let event = |uid: u64, revision: u64| json!({ "data": { "uid": uid, "revision": revision } });
        let events = [event(1, 1), event(2, 2), event(3, 2), event(4, 3), event(5, 4)];
        let one = events[0].to_string().len();
        assert_eq!(batches(&events, &parked, 1 << 20), [[1, 2, 3, 4, 5]]);
        assert_eq!(batches(&events, &parked, 5 * (one + 1) + 1), [[1, 2, 3, 4, 5]], "exactly as large");
        assert_eq!(batches(&events, &parked, 5 * (one + 1)), [vec![1, 2, 3, 4], vec![5]]);
        assert_eq!(batches(&events, &parked, 2 * (one + 1) + 1), [vec![1], vec![2, 3], vec![4, 5]]);
        assert_eq!(batches(&events, &parked, 1), [[1], [2], [3], [4], [5]], "one at least");
        parked.park(2).unwrap();
        parked.park(5).unwrap();
        assert_eq!(batches(&events, &parked, 2 * (one + 1) + 1), [vec![1, 3], vec![4]]);
        assert!(parked.release(5).unwrap());
        assert_eq!(parked.released().unwrap()[0]["data"], event(5, 4)["data"]);
    }

    /// The stored event of a released person is older than one that was sent after the release.
    #[test]
    fn released_event_is_forgotten_when_a_newer_one_was_sent() {
        let folder = tempfile::tempdir().unwrap();
        let parked = Parked::open(folder.path()).unwrap();
        let event = |revision: u64| json!({ "data": { "uid": 7, "revision": revision } });
        parked.park(7).unwrap();
        assert!(batches(&[event(1)], &parked, 100).is_empty());
        parked.release(7).unwrap();
        assert_eq!(batches(&[event(2)], &parked, 100), [[7]]);
        assert!(parked.released().unwrap().is_empty(), "the person would return to revision 1");
    }

    #[test]
    fn renewed_certificate_is_read_while_the_command_runs() {
        let folder = tempfile::tempdir().unwrap();
        let authority = Authority::init(folder.path(), TrustDomain::Clients, 100).unwrap();
        let issue = |days| authority.issue(&Principal::agency("TAX"), &[], days).unwrap();
        let agency = Arc::new(Tls::load(&issue(5), None).unwrap());
        let file = folder.path().join("clients/authority.pem");
        let mut trust = TlsConfig::load(Some(file), Some(agency.clone())).unwrap().always_reload();
        let before = agency.expires();
        let issued = issue(50);
        trust.tls();
        let renewed = agency.expires();
        assert!(renewed > before);
        // Simulate a file that is in the middle of being replaced.
        std::fs::write(issued.join("holder.pem"), "").unwrap();
        trust.tls();
        assert_eq!(agency.expires(), renewed);
    }

    #[test]
    fn only_https_addresses_are_accepted() {
        assert_eq!(parse_url("https://tax.example/a").unwrap().to_string(), "https://tax.example:443/a");
        for bad in ["http://tax.example", "tax.example", "https://", "ftp://tax.example/", ""] {
            assert!(parse_url(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn passwords_and_tokens_are_not_echoed() {
        for secret in
            ["https://user:geheim@tax.example/a", "https://geheim@tax.example:8443", "http://a:geheim@b"]
        {
            let refused = parse_url(secret).unwrap_err();
            assert!(!refused.contains("geheim"), "{refused}");
        }
        for (url, shown) in [
            ("https://tax.example/a?access_token=geheim", "https://tax.example/a"),
            ("https://tax.example:8443", "https://tax.example:8443/"),
            ("https://[::1]:443/a/", "https://[::1]/a/"),
        ] {
            assert_eq!(redacted_url(&parse_url(url).unwrap()), shown);
        }
    }
}
