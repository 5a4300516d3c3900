//! Network latency between the hosts. In half of the runs the hosts are in one building, and in the rest they span a country.

use std::time::Duration;

use dancu_runtime::config::Role;
use rand::RngExt as _;
use rand_chacha::ChaCha8Rng;
use turmoil::Sim;

use super::cluster::Cluster;

/// Round trip between the cities of the central nodes, in milliseconds.
const CITIES_MS: std::ops::RangeInclusive<u64> = 10..=40;
/// Round trip between a province and any other host, in milliseconds.
const PROVINCES_MS: std::ops::RangeInclusive<u64> = 5..=80;

/// Latency between hosts in one building. It is restored after a fault that slowed a link.
const NEAR: Duration = Duration::from_millis(1);

/// The latencies between the hosts.
#[derive(Default)]
pub struct Distances {
    /// Two hosts with the minimum and maximum latency between them. Empty within one building.
    links: Vec<(usize, usize, Duration, Duration)>,
}

impl Distances {
    /// Draws random latencies.
    pub fn draw(cluster: &Cluster, random: &mut ChaCha8Rng) -> Self {
        if random.random() {
            return Self::default();
        }
        let hosts = cluster.hosts();
        let pairs = (0..hosts.len()).flat_map(|a| (a + 1..hosts.len()).map(move |b| (a, b)));
        let link = |(a, b): (usize, usize)| {
            let central = hosts[a].role == Role::Central && hosts[b].role == Role::Central;
            let round_trip = random.random_range(if central { CITIES_MS } else { PROVINCES_MS });
            let least = Duration::from_micros(round_trip * 500);
            (a, b, least, least.mul_f64(random.random_range(1.0..1.5)))
        };
        Self { links: pairs.map(link).collect() }
    }

    /// Whether the hosts are in different places.
    pub fn are_far(&self) -> bool {
        !self.links.is_empty()
    }

    /// Applies the latencies to all links.
    pub fn set(&self, sim: &Sim<'_>, cluster: &Cluster) {
        (0..cluster.hosts().len()).for_each(|host| self.restore(sim, cluster, host));
    }

    /// Applies the latencies to the links of one host.
    pub fn restore(&self, sim: &Sim<'_>, cluster: &Cluster, host: usize) {
        let name = |host: usize| cluster.hosts()[host].name.as_str();
        if !self.are_far() {
            for other in (0..cluster.hosts().len()).filter(|other| *other != host) {
                sim.set_link_latency(name(host), name(other), NEAR);
            }
        }
        for (a, b, least, most) in self.links.iter().filter(|(a, b, ..)| [*a, *b].contains(&host)) {
            sim.set_link_latency(name(*a), name(*b), *least);
            sim.set_link_max_message_latency(name(*a), name(*b), *most);
        }
    }
}
