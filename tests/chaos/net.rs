//! A virtual network with one namespace per node, joined by a bridge. This program is attached to the bridge, so it can reach
//! every node no matter which links are cut.
//!
//! Everything is set up inside a network namespace and a mount namespace that `scripts/faults/chaos` creates. Both namespaces disappear
//! when this program exits, so nothing is left behind, even after a crash.

use std::fs::File;
use std::net::{IpAddr, Ipv4Addr};
use std::ops::RangeInclusive;
use std::os::fd::AsFd as _;
use std::{io, thread};

use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use super::command::run;

/// Rate and delay of a slow link.
const SLOW: &str = "tbf rate 1mbit burst 8kb latency 400ms";
/// The fraction of packets that a lossy host drops.
const LOST: &str = "0.15";
/// The minimum size of the packets that `Hole` drops, chosen so that heartbeats pass but appended entries do not.
const LARGE: u32 = 1001;

/// The hosts.
pub struct Net;

/// A rule of a host's packet filter.
pub enum Rule {
    /// Drops all packets from this host.
    From(usize),
    /// Drops large packets to other hosts.
    Hole,
    /// Drops packets from other hosts to this port.
    Port(u16),
    /// Drops some packets from other hosts.
    Loss,
    /// Affects the connections that another host opens to this port, from these source ports.
    Calls { caller: usize, port: u16, sources: RangeInclusive<u16>, effect: Effect },
}

/// What happens to a connection.
#[derive(Clone, Copy)]
pub enum Effect {
    /// It breaks at its next packet.
    Reset,
    /// It stays pending, unless it is already open.
    StallSetup,
    /// Its packets are dropped, so TCP delivers the data when the fault ends.
    Clog,
}

impl Net {
    /// Creates this many hosts.
    ///
    /// # Errors
    /// If a system command fails.
    pub fn build(hosts: usize) -> io::Result<Self> {
        run("ip link set lo up")?;
        run("ip link add hub type bridge")?;
        run(&format!("ip addr add {}/24 dev hub", at_hub()))?;
        run("ip link set hub up")?;
        for host in 0..hosts {
            let (inside, address) = (enter(host).join(" "), address(host));
            run(&format!("ip netns add node-{host}"))?;
            run(&format!("ip link add v{host} type veth peer name eth0 netns node-{host}"))?;
            run(&format!("ip link set v{host} master hub up"))?;
            run(&format!("{inside} ip addr add {address}/24 dev eth0"))?;
            run(&format!("{inside} ip link set lo up"))?;
            run(&format!("{inside} ip link set eth0 up"))?;
        }
        Ok(Self)
    }

    /// Adds a rule to a host's filter, or removes one.
    ///
    /// # Errors
    /// When the command fails.
    pub fn filter(&self, host: usize, rule: &Rule, add: bool) -> io::Result<()> {
        let change = if add { "-A" } else { "-D" };
        let hub = at_hub();
        let what = match rule {
            Rule::From(other) => format!("INPUT -s {}", address(*other)),
            Rule::Hole => format!("OUTPUT ! -d {hub} -m length --length {LARGE}:65535"),
            Rule::Port(port) => format!("INPUT ! -s {hub} -p tcp --dport {port}"),
            Rule::Loss => format!("INPUT ! -s {hub} -m statistic --mode random --probability {LOST}"),
            Rule::Calls { caller, port, sources, effect } => {
                let (caller, first, last) = (address(*caller), sources.start(), sources.end());
                let only = if matches!(effect, Effect::StallSetup) { "--syn" } else { "" };
                format!("INPUT -s {caller} -p tcp --dport {port} --sport {first}:{last} {only}")
            }
        };
        let resets = matches!(rule, Rule::Calls { effect: Effect::Reset, .. });
        let target = if resets { "REJECT --reject-with tcp-reset" } else { "DROP" };
        let (chain, matches) = what.split_once(' ').unwrap_or_default();
        let inside = enter(host).join(" ");
        run(&format!("{inside} iptables -w {change} {chain} {matches} -j {target}"))
    }

    /// Makes the outgoing link of a host slow, or restores it.
    ///
    /// # Errors
    /// When the command fails.
    pub fn slow(&self, host: usize, slow: bool) -> io::Result<()> {
        let inside = enter(host).join(" ");
        if slow {
            run(&format!("{inside} tc qdisc add dev eth0 root {SLOW}"))
        } else {
            run(&format!("{inside} tc qdisc del dev eth0 root"))
        }
    }
}

/// Runs `work` on a host, in a separate thread. Threads that it starts stay on the host.
///
/// # Errors
/// If `work` fails, or the host's namespace cannot be entered.
pub fn inside<T: Send>(host: usize, work: impl FnOnce() -> io::Result<T> + Send) -> io::Result<T> {
    let enter = move || {
        let namespace = File::open(format!("/run/netns/node-{host}"))?;
        move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network))?;
        work()
    };
    thread::scope(|scope| scope.spawn(enter).join()).unwrap_or_else(|_| Err(io::Error::other("it panicked")))
}

/// The address of a host.
pub fn address(host: usize) -> IpAddr {
    IpAddr::V4(Ipv4Addr::new(10, 77, 0, u8::try_from(host + 1).unwrap_or(u8::MAX)))
}

/// This program's address.
fn at_hub() -> IpAddr {
    IpAddr::V4(Ipv4Addr::new(10, 77, 0, 254))
}

/// The prefix for commands that run on a host. This does not use `ip netns exec`, because that creates a mount namespace that
/// would keep all nodes' disks mounted.
pub fn enter(host: usize) -> Vec<String> {
    vec!["nsenter".to_owned(), format!("--net=/run/netns/node-{host}")]
}
