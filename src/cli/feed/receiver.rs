//! The receiver of web hooks: first asked for permission, then sent one message at a time until it accepts it.
//!
//! Messages follow three specifications: CloudEvents 1.0, its web hook specification, and Standard Webhooks 1.0. Where they
//! leave a choice, or recommend something else:
//!
//! | recommended | here, and why |
//! |---|---|
//! | batches only on request, with a size that the receiver chooses | the agency runs the command for its own receiver, with `--max-bytes`; a receiver may also answer 413 |
//! | retries after up to a day, with a random part, then an end | at least once a minute and without end: later events wait for this one, and a receiver has one sender |
//! | a token in each request | the signature and the agency's certificate prove the sender; a token is sent if one is given |
//! | `source` as an absolute URI, `type` with a domain | the cluster's id is unique, and a register has no domain of its own; receivers depend on both |
//! | a DNS name as `WebHook-Request-Origin` | the agency's id, which has the characters of one: the agency allows its own |
//! | a small body, below 20 KB | a first copy has millions of people; `--max-bytes` for others |

use std::collections::BTreeSet;
use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use dancu_runtime::machine::{self, DialError, now_ms};
use dancu_runtime::tls::{PublicTls, Tls};
use dancu_sha256::{Sha256, hex};
use dancu_ui::{Failure, time};
use hyper::header::{
    ALLOW, AUTHORIZATION, CACHE_CONTROL, CONTENT_TYPE, HOST, HeaderValue, LOCATION, RETRY_AFTER,
};
use hyper::{Method, Request, Response, StatusCode, Uri};
use hyper_util::rt::TokioIo;
use ring::signature::Ed25519KeyPair;
use serde_json::Value;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::files::secret;
use super::parked::{Parked, uid_of};

/// The pause after failed attempts doubles up to this limit.
const LONGEST_PAUSE: Duration = Duration::from_secs(60);

/// The endpoint that receives the feed.
pub struct Receiver {
    /// Its address.
    pub url: Uri,
    /// The certificates.
    pub trust: Trust,
    /// The keys that sign the messages, the present one first.
    pub keys: Vec<Ed25519KeyPair>,
    /// The agency that sends the feed.
    pub origin: String,
    /// The file with the receiver's token; see [`authorization`].
    pub token: Option<PathBuf>,
    /// The largest body that it takes.
    pub max_bytes: usize,
    /// Time limit for a response.
    pub patience: Duration,
    /// Pause after the first failed attempt.
    pub pause: Duration,
    /// What it has agreed to.
    pub agreed: Option<Agreement>,
}

/// The receiver's permission.
pub struct Agreement {
    /// The shortest time between two messages.
    interval: Duration,
    /// When the next message may be sent.
    next: Instant,
    /// The size of bodies that it can process in time, at present.
    bytes: usize,
}

/// The outcome of an attempt.
#[derive(Debug, PartialEq)]
enum Attempt {
    Done,
    Gone,
    /// The body is too large.
    TooLarge,
    /// The receiver got the request and did not answer in time, or closed the connection.
    Unanswered(String),
    Failed {
        why: String,
        retry_after: Option<Duration>,
    },
}

impl Receiver {
    /// Sends events until the receiver accepts them, without those of parked people. False if the receiver answers 410.
    ///
    /// # Errors
    /// When the files of parked people cannot be read or written. A failing receiver is no error.
    pub async fn take(&mut self, events: &[Value], parked: &Parked) -> Result<bool, Failure> {
        let (mut unsent, mut last_id) = (Unsent::new(events), String::new());
        let (mut pause, mut known) = (self.pause, String::new());
        loop {
            let limit = self.agreed.as_ref().map_or(self.max_bytes, |agreed| agreed.bytes);
            let Some(batch) = unsent.next(parked, limit)? else { return Ok(true) };
            // The same events after the same ones have the same id, also when they are sent again after a restart. If the events
            // before them differ, a receiver that skips known ids must not skip these.
            let id = hex(&Sha256::digest([last_id.as_str(), &batch.body].concat())[..16]);
            let is_agreed = self.agreed.is_some();
            let attempt = if is_agreed { self.post(&id, &batch.body).await } else { self.ask().await };
            let size = batch.body.len();
            let (why, retry_after) = match attempt.unwrap_or_else(|error| Attempt::failed(reason(&*error))) {
                Attempt::Done => {
                    if is_agreed {
                        unsent.accepted(&batch, parked)?;
                        (last_id, pause) = (id, self.pause);
                    }
                    continue;
                }
                Attempt::Gone => return Ok(false),
                Attempt::TooLarge if batch.is_divisible() => {
                    self.max_bytes = size / 2;
                    self.fit(self.max_bytes);
                    eprintln!(
                        "{} takes no {size} bytes at once: sending at most {}",
                        place(&self.url),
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
                        self.fit(size / 2);
                    }
                    (why, None)
                }
                Attempt::Failed { why, retry_after } => (why, retry_after),
            };
            if why != known {
                let (url, ids) = (place(&self.url), unsent.ids(&batch));
                eprintln!("{url} did not take the events {ids}, trying until it does: {why}");
                known = why;
            }
            sleep(retry_after.unwrap_or(pause)).await;
            pause = (pause * 2).min(LONGEST_PAUSE);
        }
    }

    /// Limits the size of the next bodies.
    fn fit(&mut self, bytes: usize) {
        if let Some(agreed) = &mut self.agreed {
            agreed.bytes = bytes;
        }
    }

    /// Asks for permission to send.
    async fn ask(&mut self) -> Result<Attempt, DialError> {
        let request = self.request(Method::OPTIONS)?.body(String::new())?;
        let answer = match self.send(request).await? {
            Ok(answer) => answer,
            Err(why) => return Ok(Attempt::failed(why)),
        };
        let header = |name: &str| answer.headers().get(name).and_then(|value| value.to_str().ok());
        if header("webhook-allowed-origin").is_some_and(|allowed| allowed == "*" || allowed == self.origin) {
            // Requests in a minute; "*" for any number.
            let rate = header("webhook-allowed-rate").and_then(|rate| rate.trim().parse::<u32>().ok());
            let interval = rate.filter(|rate| *rate != 0).map(|rate| Duration::from_secs(60) / rate);
            self.agreed = Some(Agreement {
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

    async fn post(&mut self, id: &str, body: &str) -> Result<Attempt, DialError> {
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
            .body(body.to_owned())?;
        let begun = Instant::now();
        let answer = match self.send(request).await? {
            Ok(answer) => answer,
            Err(why) => return Ok(Attempt::Unanswered(why)),
        };
        let outcome = self.outcome(&answer);
        if let Some(agreed) = &mut self.agreed
            && outcome == Attempt::Done
            && begun.elapsed() < self.patience / 4
        {
            agreed.bytes = agreed.bytes.saturating_mul(2).min(self.max_bytes);
        }
        Ok(outcome)
    }

    fn request(&self, method: Method) -> Result<hyper::http::request::Builder, DialError> {
        let target = self.url.path_and_query().map_or("/", |path| path.as_str());
        let host = self.url.authority().map_or("", |host| host.as_str());
        let host = host.strip_suffix(":443").unwrap_or(host);
        let request = Request::builder()
            .method(method)
            .uri(target)
            .header(HOST, host)
            .header(CACHE_CONTROL, "no-store")
            .header("webhook-request-origin", &self.origin);
        Ok(match &self.token {
            Some(path) => request.header(AUTHORIZATION, authorization(path)?),
            None => request,
        })
    }

    /// Sends a request on a new connection, and returns the answer, or why there is none. Redirects are not followed.
    ///
    /// Uses hyper directly: reqwest cannot use `PublicTls::connect`, which explains certificate errors, and has no deadline that begins
    /// once the connection stands.
    async fn send(&mut self, request: Request<String>) -> Result<Result<Response<()>, String>, DialError> {
        let dialled = timeout(self.patience, machine::dial(&self.url)).await;
        let stream =
            dialled.map_err(|_| format!("no connection within {} s", self.patience.as_secs_f32()))??;
        let tls = self.trust.tls();
        let stream = tls.connect(self.url.host().unwrap_or_default(), stream).await?;
        let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
        let connection = tokio::spawn(connection);
        let answer = timeout(self.patience, sender.send_request(request)).await;
        connection.abort();
        Ok(match answer {
            Ok(Ok(answer)) => Ok(answer.map(drop)),
            Ok(Err(error)) => Err(reason(&error)),
            Err(_) => Err(format!("it did not answer within {} s", self.patience.as_secs_f32())),
        })
    }

    fn outcome(&self, answer: &Response<()>) -> Attempt {
        let header = |name| answer.headers().get(name).and_then(|value: &HeaderValue| value.to_str().ok());
        match answer.status() {
            status if status.is_success() => Attempt::Done,
            StatusCode::GONE => Attempt::Gone,
            StatusCode::PAYLOAD_TOO_LARGE => Attempt::TooLarge,
            status => {
                let moved = header(LOCATION).filter(|_| status.is_redirection());
                let moved = moved.and_then(|target| moved_to(&self.url, target));
                let moved = moved
                    .map(|place| format!(": redirects are not followed, so give the new address {place}"));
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

/// The value of the `Authorization` header from a file: a token, or a scheme and its credentials. It is read for each request,
/// because tokens expire.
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

/// The address in a `Location` header, without its query, which may contain a token.
fn moved_to(from: &Uri, target: &str) -> Option<String> {
    let target: Uri = target.parse().ok()?;
    let mut parts = target.into_parts();
    parts.scheme = parts.scheme.or_else(|| from.scheme().cloned());
    parts.authority = parts.authority.or_else(|| from.authority().cloned());
    Uri::from_parts(parts).ok().map(|target| place(&target))
}

/// An error with its causes: hyper and TLS say in the cause what happened.
fn reason(error: &(dyn Error + 'static)) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        let why = error.to_string();
        if !text.contains(&why) {
            text = format!("{text}: {why}");
        }
        cause = error.source();
    }
    text
}

/// The time in a `Retry-After` header: seconds, or a date.
fn retry_after(text: &str, now_ms: u64) -> Option<Duration> {
    if let Ok(seconds) = text.trim().parse() {
        return Some(Duration::from_secs(seconds));
    }
    time::http_date(text).map(|at_ms| Duration::from_millis(at_ms.saturating_sub(now_ms)))
}

/// Events in order, of which the first ones were accepted.
struct Unsent<'a> {
    events: &'a [Value],
    /// Each event as JSON.
    texts: Vec<String>,
    /// The number of accepted events, with those of parked people between them.
    done: usize,
}

/// Events for one request.
#[derive(Debug)]
pub struct Batch {
    /// Their indices, ascending; never empty.
    events: Vec<usize>,
    /// The body of the request.
    pub body: String,
}

impl Batch {
    /// Whether it can be divided.
    pub fn is_divisible(&self) -> bool {
        self.events.len() > 1
    }
}

impl<'a> Unsent<'a> {
    /// All of these events.
    pub fn new(events: &'a [Value]) -> Self {
        Self { events, texts: events.iter().map(Value::to_string).collect(), done: 0 }
    }

    /// The next events, with a body of at most `limit` bytes unless one event alone is larger. Events of parked people are
    /// stored instead. `None` if nothing is left.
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

    /// Leaves people who changed at the same revision as the `next` event for the next batch, unless the batch has nobody else:
    /// two people who marry arrive together.
    fn keep_together(&self, picked: &mut Vec<usize>, next: usize) {
        let revision = |index: usize| &self.events[index]["data"]["revision"];
        if let Some(last) = picked.iter().rposition(|index| revision(*index) != revision(next)) {
            picked.truncate(last + 1);
        }
    }

    /// The receiver has accepted a batch.
    ///
    /// # Errors
    /// When the folder of parked people cannot be written.
    pub fn accepted(&mut self, batch: &Batch, parked: &Parked) -> Result<(), Failure> {
        let people: BTreeSet<u64> =
            batch.events.iter().filter_map(|index| uid_of(&self.events[*index])).collect();
        parked.sent(&people)?;
        self.done = batch.events.last().map_or(self.done, |last| last + 1);
        Ok(())
    }

    /// The ids of the first and the last event of a batch, for messages.
    pub fn ids(&self, batch: &Batch) -> String {
        let id = |index: Option<&usize>| index.and_then(|index| self.events[*index]["id"].as_str());
        let (first, last) = (id(batch.events.first()), id(batch.events.last()));
        format!("{} to {}", first.unwrap_or_default(), last.unwrap_or_default())
    }
}

/// The interval at which the files are read again.
const REREAD: Duration = Duration::from_secs(5);

/// Verifies the receiver's certificate, and shows that of the agency. Both sides renew theirs while the command runs for months, so the
/// files are read again.
pub struct Trust {
    /// The file with the authority of the receiver; the authorities of this machine if absent.
    authority: Option<PathBuf>,
    agency: Option<Arc<Tls>>,
    tls: PublicTls,
    read: Instant,
    reread: Duration,
    /// The last reported problem.
    reported: String,
}

impl Trust {
    /// Reads the files.
    ///
    /// # Errors
    /// When a file is unusable, or this machine trusts no authority.
    pub fn load(authority: Option<PathBuf>, agency: Option<Arc<Tls>>) -> io::Result<Self> {
        let tls = PublicTls::for_servers_of(authority.as_deref(), agency.as_deref())?;
        Ok(Self { authority, agency, tls, read: Instant::now(), reread: REREAD, reported: String::new() })
    }

    /// The configuration for the next connection. Unusable files change nothing.
    pub fn tls(&mut self) -> PublicTls {
        if self.read.elapsed() >= self.reread {
            self.read = Instant::now();
            match self.read_again() {
                Ok(tls) => self.tls = tls,
                Err(error) if error.to_string() == self.reported => {}
                Err(error) => {
                    eprintln!("the previous certificates stay in use: {error}");
                    self.reported = error.to_string();
                }
            }
        }
        self.tls.clone()
    }

    fn read_again(&self) -> io::Result<PublicTls> {
        if let Some(agency) = &self.agency {
            agency.reload().map_err(io::Error::other)?;
        }
        PublicTls::for_servers_of(self.authority.as_deref(), self.agency.as_deref())
    }

    /// The same, reading the files before each connection.
    #[cfg(test)]
    pub fn always_read(self) -> Self {
        Self { reread: Duration::ZERO, ..self }
    }
}

/// Parses an address, and adds the port.
///
/// # Errors
/// The expected form. Passwords are refused, and never repeated, because every user of the machine sees the command line.
pub fn address(text: &str) -> Result<Uri, String> {
    let expected = || "the receiver needs an address like https://tax.example/changes".to_owned();
    let url: Uri = text.trim().parse().map_err(|_| expected())?;
    if url.scheme_str() != Some("https") || url.host().is_none_or(str::is_empty) {
        return Err(expected());
    }
    if url.authority().is_some_and(|host| host.as_str().contains('@')) {
        let text = "the address of the receiver names a user, and other users of this machine can read it: leave the user and the \
                    password out, and name a file with --token that contains `Basic` and both in base64";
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

/// An address for messages: without its query, which may contain a token, and without its user and usual port.
pub fn place(url: &Uri) -> String {
    let port = url.port_u16().filter(|port| *port != 443).map(|port| format!(":{port}"));
    let (scheme, host) = (url.scheme_str().unwrap_or("https"), url.host().unwrap_or_default());
    format!("{scheme}://{host}{}{}", port.unwrap_or_default(), url.path())
}

#[cfg(test)]
mod tests {
    use dancu_runtime::tls::authority::Authority;
    use dancu_runtime::tls::{Circle, Principal};
    use serde_json::json;

    use super::*;

    #[test]
    fn pause_is_read_in_both_forms() {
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
        for (target, place) in [
            ("https://tax.example:8443/x/?access_token=geheim", "https://tax.example:8443/x/"),
            ("https://user:geheim@new.example/y", "https://new.example/y"),
            ("/x/", "https://tax.example:8443/x/"),
        ] {
            assert_eq!(moved_to(&from, target).as_deref(), Some(place));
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

    /// The uids of each batch, all accepted at once.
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
        let authority = Authority::init(folder.path(), Circle::Clients, 100).unwrap();
        let issue = |days| authority.issue(&Principal::agency("TAX"), &[], days).unwrap();
        let agency = Arc::new(Tls::load(&issue(5), None).unwrap());
        let file = folder.path().join("clients/authority.pem");
        let mut trust = Trust::load(Some(file), Some(agency.clone())).unwrap().always_read();
        let before = agency.expires();
        let issued = issue(50);
        trust.tls();
        let renewed = agency.expires();
        assert!(renewed > before);
        // A file is being replaced.
        std::fs::write(issued.join("holder.pem"), "").unwrap();
        trust.tls();
        assert_eq!(agency.expires(), renewed);
    }

    #[test]
    fn only_https_addresses_are_accepted() {
        assert_eq!(address("https://tax.example/a").unwrap().to_string(), "https://tax.example:443/a");
        for bad in ["http://tax.example", "tax.example", "https://", "ftp://tax.example/", ""] {
            assert!(address(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn passwords_and_tokens_are_not_repeated() {
        for secret in
            ["https://user:geheim@tax.example/a", "https://geheim@tax.example:8443", "http://a:geheim@b"]
        {
            let refused = address(secret).unwrap_err();
            assert!(!refused.contains("geheim"), "{refused}");
        }
        for (url, shown) in [
            ("https://tax.example/a?access_token=geheim", "https://tax.example/a"),
            ("https://tax.example:8443", "https://tax.example:8443/"),
            ("https://[::1]:443/a/", "https://[::1]/a/"),
        ] {
            assert_eq!(place(&address(url).unwrap()), shown);
        }
    }
}
