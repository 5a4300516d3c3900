//! Faults of single connections, as in the simulation. Unlike a partition, they distinguish which node opened a connection.

use std::io;
use std::ops::RangeInclusive;
use std::time::Duration;

use rand::RngExt as _;
use rand_chacha::ChaCha8Rng;

use super::net::{Effect, Net, Rule};

/// The range from which Linux picks source ports.
const SOURCES: RangeInclusive<u16> = 32768..=60999;

/// Long enough for each busy connection to send a packet, and so to notice a reset.
const RESET: Duration = Duration::from_millis(300);

/// Rules, each with the host that has it.
pub type Rules = Vec<(usize, Rule)>;

/// All pairs of a caller and a callee.
pub fn links(hosts: usize) -> impl Iterator<Item = (usize, usize)> {
    (0..hosts).flat_map(move |from| (0..hosts).map(move |to| (from, to))).filter(|(from, to)| from != to)
}

/// Gives about a quarter of each link's connections a random fault. `ports` has the peer port of each host.
pub fn impair(net: &Net, ports: &[u16], random: &mut ChaCha8Rng) -> io::Result<Rules> {
    let quarter = (SOURCES.end() - SOURCES.start()) / 4;
    let rule = |(caller, callee): (usize, usize)| {
        let first = SOURCES.start() + quarter * random.random_range(0..4);
        let effect = [Effect::Reset, Effect::StallSetup, Effect::Clog][random.random_range(0..3)];
        (callee, Rule::Calls { caller, port: ports[callee], sources: first..=first + quarter, effect })
    };
    let rules: Rules = links(ports.len()).map(rule).collect();
    set(net, &rules, true).map(|()| rules)
}

/// Breaks the connections of some hosts, and leaves their new ones pending.
pub async fn sever(net: &Net, ports: &[u16], hosts: &[usize]) -> io::Result<Rules> {
    let [stalls, resets] = [Effect::StallSetup, Effect::Reset].map(|effect| {
        let links =
            links(ports.len()).filter(|(caller, callee)| hosts.contains(caller) || hosts.contains(callee));
        let rule = |(caller, callee): (usize, usize)| {
            (callee, Rule::Calls { caller, port: ports[callee], sources: SOURCES, effect })
        };
        links.map(rule).collect::<Rules>()
    });
    set(net, &stalls, true)?;
    set(net, &resets, true)?;
    tokio::time::sleep(RESET).await;
    set(net, &resets, false).map(|()| stalls)
}

fn set(net: &Net, rules: &Rules, add: bool) -> io::Result<()> {
    rules.iter().try_for_each(|(host, rule)| net.filter(*host, rule, add))
}
