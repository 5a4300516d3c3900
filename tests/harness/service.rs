//! Simulates production clients. Each client has the addresses of all nodes. In a loop, it adds a person and immediately verifies
//! that person's details. Any failed call fails the test.

use std::time::Duration;

use dancu_client::{Client, ClientError, ClientOptions};
use dancu_proto::registry::{Attribute, Claim, CreatePerson, ReadOptions, Subject, claim};
use dancu_testkit::people::{NAMES, citizen, personal_id};
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::{Cluster, api, options};

/// The deadline for a call, including all retries.
const DEADLINE: Duration = Duration::from_secs(10);

/// Running services.
pub struct Services {
    stop: CancellationToken,
    tasks: JoinSet<Result<Calls, ClientError>>,
}

/// The results of the simulated clients.
#[derive(Clone, Copy, Debug, Default)]
pub struct Calls {
    /// The number of successful calls.
    pub answered: u32,
    /// The longest call.
    pub longest: Duration,
}

impl Services {
    /// Starts this many clients, each with a different preferred node.
    pub fn start(cluster: &Cluster, count: u32) -> Self {
        Self::start_at(&cluster.fleet.client_addresses(), &options(), count)
    }

    /// Like [`Services::start`], for nodes at these addresses.
    pub fn start_at(addresses: &[String], options: &ClientOptions, count: u32) -> Self {
        let stop = CancellationToken::new();
        let mut tasks = JoinSet::new();
        for number in 0..count {
            let mut addresses = addresses.to_vec();
            let first = number as usize % addresses.len();
            addresses.rotate_left(first);
            let client =
                Client::connect(addresses, ClientOptions { deadline: DEADLINE, ..options.clone() }).unwrap();
            tasks.spawn(work(client, number, stop.clone()));
        }
        Self { stop, tasks }
    }

    /// Stops them.
    ///
    /// # Errors
    /// The first call that failed.
    pub async fn stop(mut self) -> Result<Calls, ClientError> {
        self.stop.cancel();
        let mut all = Calls::default();
        while let Some(ended) = self.tasks.join_next().await {
            let Calls { answered, longest } = ended.unwrap()?;
            all = Calls { answered: all.answered + answered, longest: all.longest.max(longest) };
        }
        Ok(all)
    }
}

async fn work(client: Client, number: u32, stop: CancellationToken) -> Result<Calls, ClientError> {
    let mut calls = Calls::default();
    // Lower numbers belong to the people of the workload.
    for n in ((number + 1) * 100_000..).take_while(|_| !stop.is_cancelled()) {
        let begun = Instant::now();
        let create = CreatePerson { person: Some(citizen(n)), accept_existing: false };
        client.create(client.context(), create).await?;
        let between = Instant::now();
        let claim = Claim {
            attribute: Attribute::GivenName.into(),
            value: Some(claim::Value::Text(NAMES[2].to_owned())),
            ..Claim::default()
        };
        let subject =
            Subject { key: Some(api::by_id(&personal_id(n))), claims: vec![claim], ..Subject::default() };
        let answer = client.verify(subject, ReadOptions::default()).await?;
        assert!(answer.all_match, "a verification did not see the write before it");
        calls.answered += 2;
        calls.longest = calls.longest.max(between - begun).max(between.elapsed());
    }
    Ok(calls)
}
