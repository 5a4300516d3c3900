//! Tests how `dancu feed post` handles each kind of response from the webhook receiver.

use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use dancu_runtime::machine::now_ms;
use hyper::{Method, Uri};
use parking_lot::Mutex;
use ring::signature::{ED25519, KeyPair as _, UnparsedPublicKey};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::endpoint::{Answer, Certificates, RecordedRequest, allowed, status};
use crate::feed::parked::Parked;
use crate::feed::receiver::Receiver;
use crate::feed::state::State;

/// A receiver with scripted responses, which records the requests that it gets.
struct Scripted {
    receiver: Receiver,
    parked: Parked,
    sent: Arc<Mutex<Vec<RecordedRequest>>>,
    folder: TempDir,
    _certificates: Certificates,
}

impl Scripted {
    /// `answer` is called with the zero-based index of each request.
    async fn new(answer: impl Fn(usize, &RecordedRequest) -> Answer + Clone + Send + Sync + 'static) -> Self {
        let (certificates, sent) = (Certificates::new(), Arc::new(Mutex::new(Vec::new())));
        let noted = sent.clone();
        let url = certificates.listen(move |request| {
            let mut noted = noted.lock();
            let given = answer(noted.len(), &request);
            noted.push(request);
            // Status 0 makes the receiver hang without responding.
            async move { if matches!(given, Some((0, ..))) { std::future::pending().await } else { given } }
        });
        let (url, folder): (Uri, _) = (url.await, tempfile::tempdir().unwrap());
        let receiver = certificates.receiver(url, &State::open(folder.path(), "tax", "").unwrap());
        let parked = Parked::open(folder.path()).unwrap();
        Self { receiver, parked, sent, folder, _certificates: certificates }
    }

    async fn take(&mut self, events: &[Value]) -> bool {
        self.receiver.take(events, &self.parked).await.unwrap()
    }

    /// Returns the uids of the events in each POST request, whether it was accepted or not.
    fn posted(&self) -> Vec<Vec<u64>> {
        let sent = self.sent.lock();
        let posts = sent.iter().filter(|sent| sent.method == Method::POST);
        posts
            .map(|sent| {
                let events: Vec<Value> = serde_json::from_str(&sent.body).unwrap();
                events.iter().map(|event| event["data"]["uid"].as_u64().unwrap()).collect()
            })
            .collect()
    }
}

fn event(uid: u64) -> Value {
    json!({ "id": format!("9/{uid}"), "data": { "uid": uid, "revision": uid } })
}

fn events(count: u64) -> Vec<Value> {
    (1..=count).map(event).collect()
}

#[tokio::test]
async fn messages_are_taken_in_order_however_often_they_are_refused() {
    let answers = [
        // Responses to the validation handshake, then failed attempts at the first message.
        Some((200, vec![("allow", "POST")])),
        status(404),
        allowed(),
        status(500),
        Some((302, vec![("location", "/elsewhere")])),
        Some((429, vec![("retry-after", "0")])),
        status(0),
        None,
        // The first message is accepted. The remaining responses are for the other two.
        status(204),
        status(503),
        status(206),
        status(410),
    ];
    let mut scripted = Scripted::new(move |number, _| answers[number].clone()).await;
    for (uid, taken) in [(1, true), (2, true), (3, false)] {
        assert_eq!(scripted.take(&[event(uid)]).await, taken);
    }
    let sent = scripted.sent.lock();
    let methods = sent.iter().map(|sent| sent.method.as_str()).collect::<Vec<_>>();
    assert_eq!(methods[..4], ["OPTIONS", "OPTIONS", "OPTIONS", "POST"]);
    for sent in sent.iter() {
        assert_eq!((&*sent.path, sent.header("webhook-request-origin")), ("/changes?of=1", "TAX"));
    }
    let ids: Vec<_> = sent[3..].iter().map(|sent| sent.header("webhook-id")).collect();
    let groups: Vec<_> = ids.chunk_by(|one, other| one == other).map(<[_]>::len).collect();
    assert_eq!(groups, [6, 2, 1], "one message after the other, each until it is taken");
}

#[tokio::test]
async fn signature_is_of_the_body_as_it_was_sent() {
    let before = now_ms() / 1000;
    let mut scripted = Scripted::new(|number, _| if number == 0 { allowed() } else { status(204) }).await;
    // Rotate the key. Messages are also signed with the old one, which the receiver may still use.
    let file = |name| scripted.folder.path().join(name);
    std::fs::rename(file("key.pkcs8"), file("old.pkcs8")).unwrap();
    scripted.receiver.keys = State::open(scripted.folder.path(), "tax", "").unwrap().keys().unwrap();
    assert!(scripted.take(&events(2)).await);
    let sent = scripted.sent.lock();
    let [id, seconds, signatures] =
        ["webhook-id", "webhook-timestamp", "webhook-signature"].map(|name| sent[1].header(name));
    let signatures: Vec<_> = signatures.split(' ').collect();
    assert_eq!((signatures.len(), scripted.receiver.keys.len()), (2, 2));
    for (key, signature) in scripted.receiver.keys.iter().zip(signatures) {
        let signature = STANDARD.decode(signature.strip_prefix("v1a,").unwrap()).unwrap();
        let public = UnparsedPublicKey::new(&ED25519, key.public_key().as_ref());
        public.verify(format!("{id}.{seconds}.{}", sent[1].body).as_bytes(), &signature).unwrap();
    }
    assert!((before..=now_ms() / 1000).contains(&seconds.parse().unwrap()));
    assert_eq!(sent[1].header("content-type"), "application/cloudevents-batch+json; charset=utf-8");
}

/// nginx accepts bodies of up to 1 MiB, and other receivers accept less.
#[tokio::test]
async fn message_is_halved_until_the_receiver_takes_it() {
    let limit = events(3).iter().map(|event| event.to_string().len() + 1).sum::<usize>() + 1;
    let mut scripted = Scripted::new(move |_, sent| match &sent.method {
        &Method::OPTIONS => allowed(),
        _ => status(if sent.body.len() > limit { 413 } else { 204 }),
    })
    .await;
    assert!(scripted.take(&events(8)).await && scripted.take(&events(4)).await);
    let posted = scripted.posted();
    assert_eq!(posted[0].len(), 8);
    let taken: Vec<_> = posted.iter().filter(|uids| uids.len() <= 3).flatten().copied().collect();
    assert_eq!(taken, (1..=8).chain(1..=4).collect::<Vec<_>>(), "all of them, in order, and once");
    let refused = posted.iter().filter(|uids| uids.len() > 3).count();
    assert!(refused <= 2, "the size is remembered: {posted:?}");
}

/// A receiver that needs some time for each person would never finish a large message in time.
#[tokio::test]
async fn slow_receiver_gets_smaller_batches() {
    let mut scripted = Scripted::new(|_, sent| match &sent.method {
        &Method::OPTIONS => allowed(),
        _ if sent.body.matches("uid").count() > 2 => status(0),
        _ => status(204),
    })
    .await;
    scripted.receiver.timeout = Duration::from_millis(100);
    assert!(scripted.take(&events(6)).await);
    let taken: Vec<_> = scripted.posted().into_iter().filter(|uids| uids.len() <= 2).flatten().collect();
    assert_eq!(taken, [1, 2, 3, 4, 5, 6]);
}

#[tokio::test]
async fn receiver_chooses_the_rate() {
    let mut scripted = Scripted::new(|_, sent| match &sent.method {
        // The rate is in requests per minute.
        &Method::OPTIONS => {
            Some((200, vec![("webhook-allowed-origin", "*"), ("webhook-allowed-rate", "1200")]))
        }
        _ => status(204),
    })
    .await;
    let begun = Instant::now();
    for uid in 1..=3 {
        assert!(scripted.take(&[event(uid)]).await);
    }
    assert!(begun.elapsed() >= Duration::from_millis(100), "{:?}", begun.elapsed());
}

#[tokio::test]
async fn token_is_read_for_each_message() {
    let mut scripted = Scripted::new(|_, sent| match &sent.method {
        &Method::OPTIONS => allowed(),
        _ => status(204),
    })
    .await;
    let token = scripted.folder.path().join("token");
    scripted.receiver.token = Some(token.clone());
    for text in ["first\n", "\u{FEFF}second\r\n", "Basic dXNlcjpwYXNz"] {
        std::fs::write(&token, text).unwrap();
        assert!(scripted.take(&[event(1)]).await);
    }
    let sent = scripted.sent.lock();
    let shown: Vec<_> = sent.iter().map(|sent| sent.header("authorization")).collect();
    assert_eq!(shown, ["Bearer first", "Bearer first", "Bearer second", "Basic dXNlcjpwYXNz"]);
}

/// After a restart, the unfinished message is sent again. A deduplicating receiver must not skip a batch that now follows
/// different events.
#[tokio::test]
async fn message_id_depends_on_the_preceding_messages() {
    let mut scripted = Scripted::new(|_, sent| match &sent.method {
        &Method::OPTIONS => allowed(),
        _ => status(204),
    })
    .await;
    scripted.receiver.max_bytes = 2 * (event(1).to_string().len() + 1) + 1;
    let same = [event(1), event(2), event(3), event(4)];
    let other = [event(5), event(2), event(3), event(4)];
    for events in [&same, &same, &other] {
        assert!(scripted.take(events).await);
    }
    let sent = scripted.sent.lock();
    let ids: Vec<_> = sent[1..].iter().map(|sent| (sent.header("webhook-id"), &sent.body)).collect();
    assert_eq!(ids[..2], ids[2..4]);
    assert!(ids[5].1 == ids[1].1 && ids[5].0 != ids[1].0, "{ids:?}");
}
