//! A program with a learner's identity and address. It generates its messages from the protobuf descriptors, so it also covers
//! future RPCs and fields. Its values are mostly ones that mean something in the cluster.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use dancu_proto::cluster::Member;
use dancu_proto::peer::append_response::Result as Answer;
use dancu_proto::peer::{AppendDone, AppendRequest, AppendResponse};
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as WriteKind;
use dancu_proto::registry::{PersonStatus, SetPersonStatus, Write};
use dancu_proto::store::command::Op;
use dancu_proto::store::{Command, Entry};
use dancu_proto::{DESCRIPTORS, WRITE_LOG};
use dancu_store::storage::data_dir::Identity;
use dancu_testkit::raw::Raw;
use dancu_testkit::simulated;
use futures::{StreamExt as _, TryStreamExt as _};
use hyper_util::rt::{TokioExecutor, TokioIo};
use parking_lot::Mutex;
use prost::Message as _;
use prost_reflect::{
    DescriptorPool, DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, MethodDescriptor, Value,
};
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use tokio::time::{sleep, timeout};
use tonic::{Request, Response, Status, Streaming};

use super::{OUTSIDER, RESIDENT};
use crate::host::replica::Replica;
use crate::host::trust::Rpc;
use crate::host::trust::tests::{Caller, command_of};
use crate::simulation::cluster::PEER_PORT;
use crate::simulation::swarm::pick;

const AGENCIES: [&str; 5] = ["HANOI", "HANOI", "TWO", "NATION", "NOBODY"];
/// How deeply messages are nested.
const DEPTH: u32 = 5;

/// How often each thing happened.
pub type Tally = BTreeMap<String, u64>;

/// Clones share their state.
#[derive(Clone)]
pub struct Impostor {
    identity: Identity,
    others: Vec<Member>,
    generator: Arc<Mutex<Generator>>,
}

struct Generator {
    random: ChaCha8Rng,
    pool: DescriptorPool,
    own_id: u64,
    words: Vec<String>,
    /// The last commit index that a leader has sent.
    index: u64,
    /// How often it acknowledges entries as a correct node would.
    honesty: f64,
    tally: Tally,
}

impl Impostor {
    pub fn new(victim: &Replica, seed: u64) -> Self {
        let (identity, mut others) = (victim.identity.clone(), victim.known_members());
        let known = others.iter().flat_map(|it| [it.name.as_str(), &it.peer_address]);
        let words = known.chain(AGENCIES).chain(["", "01", "79", "write", "\u{1b}[2J", &identity.cluster_id]);
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let generator = Generator {
            honesty: pick(&mut random, [0.0, 0.5, 0.9]),
            random,
            pool: DescriptorPool::decode(DESCRIPTORS).unwrap(),
            own_id: identity.node_id,
            words: words.map(str::to_owned).collect(),
            index: 0,
            tally: Tally::new(),
        };
        others.retain(|member| member.node_id != identity.node_id);
        Self { identity, others, generator: Arc::new(Mutex::new(generator)) }
    }

    pub fn tally(&self) -> Tally {
        self.generator.lock().tally.clone()
    }

    /// Calls all other nodes and responds to them, forever.
    pub async fn run(self) {
        for member in &self.others {
            tokio::spawn(self.clone().keep_calling(Caller::new(&self.identity, None, member)));
        }
        let mut incoming = Box::pin(simulated::incoming(PEER_PORT, None));
        while let Some(connection) = incoming.next().await {
            let impostor = self.clone();
            let service = hyper::service::service_fn(move |call| impostor.clone().respond(call));
            let server = hyper::server::conn::http2::Builder::new(TokioExecutor::new());
            tokio::spawn(server.serve_connection(TokioIo::new(connection.unwrap()), service));
        }
    }

    async fn keep_calling(self, caller: Caller) {
        loop {
            let (rpc, message, headers) = self.generator.lock().request();
            if timeout(Duration::from_millis(150), caller.call(rpc, message, &headers)).await.is_ok() {
                self.generator.lock().count("sent", rpc.name());
            }
            sleep(Duration::from_millis(10)).await;
        }
    }

    async fn respond(
        self,
        call: hyper::Request<hyper::body::Incoming>,
    ) -> Result<hyper::Response<tonic::body::Body>, Infallible> {
        let method = self.generator.lock().method(call.uri().path().rsplit('/').next().unwrap());
        let handler = tower::service_fn(move |requests: Request<Streaming<Bytes>>| {
            let (generator, method) = (self.generator.clone(), method.clone());
            let requests =
                requests.into_inner().take(if method.is_server_streaming() { usize::MAX } else { 1 });
            let responses =
                requests.map_ok(move |request| Bytes::from(generator.lock().response(&method, request)));
            std::future::ready(Ok::<_, Status>(Response::new(responses.boxed())))
        });
        Ok(tonic::server::Grpc::new(Raw).streaming(handler, call).await)
    }
}

impl Generator {
    fn count(&mut self, verb: &str, rpc: &str) {
        *self.tally.entry(format!("{verb} {rpc}")).or_default() += 1;
    }

    fn method(&self, name: &str) -> MethodDescriptor {
        self.pool
            .get_service_by_name("dancu.peer.v1.Peer")
            .unwrap()
            .methods()
            .find(|it| it.name() == name)
            .unwrap()
    }

    fn request(&mut self) -> (Rpc, Vec<u8>, Vec<(&'static str, u64)>) {
        let any = *Rpc::ALL.choose(&mut self.random).unwrap();
        let rpc = pick(&mut self.random, [any, any, any, Rpc::Forward, Rpc::ForwardStream]);
        let headers = ["dancu-incarnation", "dancu-remembered"].map(|name| (name, self.number()));
        let headers = if self.random.random_ratio(1, 10) { headers.to_vec() } else { Vec::new() };
        (rpc, self.message(&self.method(rpc.name()).input(), DEPTH).encode_to_vec(), headers)
    }

    fn response(&mut self, method: &MethodDescriptor, request: Bytes) -> Vec<u8> {
        self.count("answered", method.name());
        if method.name() == Rpc::Append.name() {
            let AppendRequest { prev, mut entries, commit, .. } =
                dancu_consensus::peers::compression::decompress(AppendRequest::decode(request).unwrap())
                    .unwrap();
            self.index = commit.unwrap_or_default().index;
            let log_id = entries.pop().map_or(prev, |entry| Entry::decode(entry).unwrap().log_id);
            let plausible = match self.random.random_bool(self.honesty) {
                true => Some(Answer::Done(AppendDone { log_id })),
                false => prev.map(Answer::Conflict).filter(|_| self.random.random()),
            };
            if plausible.is_some() {
                return AppendResponse { result: plausible, level: self.number() as u32 }.encode_to_vec();
            }
        }
        self.message(&method.output(), DEPTH).encode_to_vec()
    }

    /// Often has a valid context or write, because most arbitrary commands fail validation.
    fn command(&mut self) -> Command {
        let descriptor = self.pool.get_message_by_name("dancu.store.v1.Command").unwrap();
        let mut command: Command = self.message(&descriptor, DEPTH).transcode_to().unwrap();
        let (agency, request_id) =
            (pick(&mut self.random, AGENCIES), self.random.random::<u64>().to_string());
        let set = SetPersonStatus {
            key: Some(Key::PersonUid(pick(&mut self.random, [RESIDENT, OUTSIDER])).into()),
            status: pick(&mut self.random, [PersonStatus::Active, PersonStatus::Inactive]).into(),
        };
        let write = Op::Write(Write { write: Some(WriteKind::SetStatus(set)) });
        let valid = match (self.random.random_range(0..8), command.op.take()) {
            (0 | 1, _) => command_of(agency, &request_id, write),
            (2, _) => command_of(agency, "", Op::ReserveCalls(self.random.random_range(1..400))),
            (3 | 4, Some(op)) => command_of(agency, &request_id, op),
            (5 | 6, Some(op)) => command_of(agency, "", op),
            (_, op) => return Command { op, ..command },
        };
        Command { context: valid.context, op: valid.op, ..command }
    }

    fn message(&mut self, descriptor: &MessageDescriptor, depth: u32) -> DynamicMessage {
        let mut fields: Vec<_> =
            descriptor.fields().filter(|field| field.containing_oneof().is_none()).collect();
        for oneof in descriptor.oneofs() {
            fields.extend(oneof.fields().collect::<Vec<_>>().choose(&mut self.random).cloned());
        }
        fields.retain(|_| depth > 0 && self.random.random_ratio(9, 10));
        let mut message = DynamicMessage::new(descriptor.clone());
        for field in fields {
            let value = match field.is_list() {
                true => Value::List(
                    (0..self.random.random_range(0..3)).map(|_| self.value(&field, depth)).collect(),
                ),
                false => self.value(&field, depth),
            };
            message.set_field(&field, value);
        }
        message
    }

    fn value(&mut self, field: &FieldDescriptor, depth: u32) -> Value {
        match field.kind() {
            Kind::Message(of) => Value::Message(self.message(&of, depth - 1)),
            Kind::Bytes if field.name() == "command" => Value::Bytes(self.command().encode_to_vec().into()),
            Kind::Bytes => {
                let usual = if field.name().ends_with("signature") { 64 } else { 32 };
                Value::Bytes(
                    vec![self.random.random(); pick(&mut self.random, [0, 5, usual, usual, usual, usual])]
                        .into(),
                )
            }
            // A node that reports a problem is no longer asked for its status.
            Kind::String if field.name() == "problem" && self.random.random_ratio(49, 50) => {
                Value::String(String::new())
            }
            Kind::String => Value::String(self.words.choose(&mut self.random).unwrap().clone()),
            Kind::Enum(of) => Value::EnumNumber(self.random.random_range(0..=of.values().len() as i32)),
            Kind::Bool => Value::Bool(self.random.random()),
            Kind::Uint64 | Kind::Fixed64 => Value::U64(self.number()),
            Kind::Uint32 | Kind::Fixed32 => Value::U32(self.number() as u32),
            Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => Value::I64(self.number() as i64),
            Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => Value::I32(self.number() as i32),
            Kind::Double => Value::F64(self.random.random()),
            Kind::Float => Value::F32(self.random.random()),
        }
    }

    fn number(&mut self) -> u64 {
        let (small, any) = (self.random.random_range(0..4), self.random.random());
        let near = (self.index + small).saturating_sub(2);
        pick(
            &mut self.random,
            [small, small, small, self.own_id, self.own_id, near, near, 1000, WRITE_LOG, any, u64::MAX],
        )
    }
}
