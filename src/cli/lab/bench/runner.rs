//! Executes benchmark runs on a prepared cluster.

use std::sync::Arc;
use std::time::Duration;

use dancu_client::{WriteStream, request_id};
use dancu_domain::population::PEOPLE;
use dancu_proto::cluster::NodeStatus;
use dancu_runtime::metrics::cpu_seconds;
use dancu_ui::Failure;
use dancu_ui::cluster::name;
use dancu_ui::connect::{Connect, Freshness};
use dancu_ui::options::value_name;
use dancu_ui::output::{bar_style, grouped};
use indicatif::ProgressBar;
use serde_json::{Value, json};
use tonic::transport::Channel;

use super::load::{Glance, Load, Plan, Seat};
use super::operation::{BenchClient, Job, Operation};
use super::people::{Chunks, People};
use super::report::Run;
use super::site::{Site, channels, select_nodes};
use super::skew::Keys;
use super::{How, counters, stream};

/// Measurement period for an import with `--import-count`, which stops when it runs out of people.
const MAX_IMPORT_DURATION: Duration = Duration::from_secs(86_400);
/// Length of a run's name. A request id consists of the name and two numbers, and may have at most 40 characters.
const RUN_CHARS: usize = 16;

/// Runs benchmarks on a cluster in which the people have been imported.
pub struct Runner<'a> {
    site: Site,
    how: &'a How,
    job: Job,
    progress: &'a ProgressBar,
}

/// The shared parameters of all clients of a run.
struct RunContext {
    operation: Operation,
    job: Arc<Job>,
    channels: Vec<(Channel, WriteStream)>,
    chunks: Option<Chunks>,
}

impl<'a> Runner<'a> {
    /// Imports the people, unless they are registered.
    ///
    /// # Errors
    /// As [`People::prepare`].
    pub async fn prepare(
        site: Site,
        (connect, freshness): (&Connect, &Freshness),
        how: &'a How,
        progress: &'a ProgressBar,
    ) -> Result<Self, Failure> {
        progress.set_style(bar_style("{msg} {bar:30} {human_pos}/{human_len}, {per_sec}"));
        let people = match how.sample {
            Some(size) => People::sample(how.seed, how.people, size, how.sample_seed),
            None => People::new(how.seed, how.people),
        };
        people.prepare(&site.client, how.existing, progress).await?;
        site.wait_for_replication().await?;
        let job = Job {
            keys: Keys::new(how.skew, people.len()),
            people: Arc::new(people),
            options: freshness.options(),
            agency: site.client.options().agency_id.clone(),
            deadline: connect.timeout(),
            batch: how.batch as usize,
            write_share: how.write_share / 100.0,
            run: String::new(),
            seed: how.seed,
        };
        Ok(Self { site, how, job, progress })
    }

    /// Runs one operation with this many clients.
    ///
    /// # Errors
    /// If the cluster cannot be reached, or has no suitable node.
    pub async fn run(&self, operation: Operation, clients: u32) -> Result<Run, Failure> {
        let nodes = self.site.nodes().await?;
        let asked = select_nodes(&nodes, self.how.target)?;
        let mut run = request_id();
        run.truncate(RUN_CHARS);
        let certificates = &self.site.client.options().certificates;
        let channels = channels(&asked, certificates, self.how.connections as usize).await?;
        let context = Arc::new(RunContext {
            operation,
            job: Arc::new(Job { run, ..self.job.clone() }),
            channels: channels
                .into_iter()
                .map(|channel| (channel.clone(), WriteStream::new(channel)))
                .collect(),
            chunks: self.chunks(operation).await?,
        });
        let plan = self.plan(operation, clients);
        self.begin(operation, clients, &plan);
        let watch = |glance: &Glance| self.watch(glance);
        let load = Load::start(&plan, |number, seat| context.clone().work(number, seat));
        load.warm_up(&watch).await;
        let (before, own_before) = (counters::read_all(&nodes).await, cpu_seconds());
        let measured = load.finish(&watch).await;
        let own_cpu_seconds = cpu_seconds() - own_before;
        let after = counters::read_all(&nodes).await;
        Ok(Run {
            setting: self.setting(operation, clients, &asked),
            operation: value_name(&operation),
            clients,
            measured,
            spent: counters::spent(&nodes, &before, &after),
            own_cpu_seconds,
        })
    }

    fn plan(&self, operation: Operation, clients: u32) -> Plan {
        let counted = operation == Operation::Import && self.how.import_count.is_some();
        let seconds = Duration::from_secs_f64;
        Plan {
            clients: clients as usize,
            rate: self.how.rate,
            warm_up: if counted { Duration::ZERO } else { seconds(self.how.warm_up) },
            measure: if counted { MAX_IMPORT_DURATION } else { seconds(self.how.seconds) },
        }
    }

    /// Returns the people for an import benchmark, who must not be registered yet.
    async fn chunks(&self, operation: Operation) -> Result<Option<Chunks>, Failure> {
        if operation != Operation::Import {
            return Ok(None);
        }
        let count = self.how.import_count.unwrap_or(PEOPLE);
        Ok(Some(self.job.people.unregistered(&self.site.client, count, self.job.batch).await?))
    }

    fn setting(&self, operation: Operation, clients: u32, asked: &[NodeStatus]) -> Value {
        let how = self.how;
        json!({
            "operation": value_name(&operation),
            "clients": clients,
            "connections": how.connections,
            "rate": how.rate,
            "batch": how.batch,
            "write_share_percent": how.write_share,
            "skew": how.skew.text(),
            "people": how.people,
            "consistency": self.job.options.consistency().as_str_name(),
            "asked": asked.iter().map(name).collect::<Vec<_>>(),
        })
    }

    fn begin(&self, operation: Operation, clients: u32, plan: &Plan) {
        let progress = self.progress;
        progress.set_style(bar_style("{prefix} {bar:30} {elapsed} {msg}"));
        progress.set_prefix(format!("{}, {clients} clients", value_name(&operation)));
        progress.set_message("");
        progress.reset();
        progress.set_length(match self.how.import_count {
            Some(count) if operation == Operation::Import => count,
            _ => u64::try_from((plan.warm_up + plan.measure).as_millis()).unwrap_or(u64::MAX),
        });
    }

    fn watch(&self, glance: &Glance) {
        let counted = self.progress.length().is_some_and(|length| Some(length) == self.how.import_count);
        let elapsed = glance.elapsed.as_secs_f64();
        let done = if counted { glance.operations } else { (elapsed * 1000.0) as u64 };
        self.progress.set_position(done);
        let rate = grouped((glance.operations as f64 / elapsed.max(0.001)) as u64);
        let errors = grouped(glance.errors);
        self.progress.set_message(format!("{rate}/s, {errors} errors"));
    }
}

impl RunContext {
    /// Runs the client with this index.
    async fn work(self: Arc<Self>, number: usize, seat: Seat) {
        let (job, (channel, writes)) =
            (self.job.clone(), self.channels[number % self.channels.len()].clone());
        match (self.operation, &self.chunks) {
            (Operation::StreamVerify, _) => stream::verify(job, number, channel, seat).await,
            (Operation::Import, Some(chunks)) => stream::import(job, chunks.clone(), channel, seat).await,
            (operation, _) => BenchClient::new(job, number, channel).ask(operation, &writes, seat).await,
        }
    }
}
