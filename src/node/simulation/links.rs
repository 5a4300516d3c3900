//! The active faults of single links and connections. Each one heals at its own time.

use std::net::IpAddr;
use std::time::Duration;

use dancu_testkit::simulated::{Effect, LinkFault, set_link_faults};

/// Long enough for both ends of a connection to notice a reset.
const RESET: Duration = Duration::from_millis(4);

/// The faults, each with the time at which it heals.
#[derive(Default)]
pub struct Links(Vec<(LinkFault, Duration)>);

impl Links {
    pub fn add(&mut self, fault: LinkFault, until: Duration) {
        self.0.push((fault, until));
        self.publish();
    }

    /// Breaks the open connections of a link, and then applies `fault` to the new ones.
    pub fn sever(&mut self, fault: LinkFault, now: Duration, until: Duration) {
        self.add(LinkFault { effect: Effect::Reset, ..fault }, now + RESET);
        self.add(fault, until);
    }

    /// Heals the faults that end by `now`.
    pub fn heal(&mut self, now: Duration) {
        self.retain(|(_, until)| now < *until);
    }

    /// Heals the faults of the connections that a host opens.
    pub fn heal_calls_of(&mut self, host: IpAddr) {
        self.retain(|(fault, _)| fault.caller != host);
    }

    /// Heals the faults of the connections among these hosts.
    pub fn heal_within(&mut self, hosts: &[IpAddr]) {
        self.retain(|(fault, _)| !(hosts.contains(&fault.caller) && hosts.contains(&fault.callee)));
    }

    pub fn are_healthy(&self) -> bool {
        self.0.is_empty()
    }

    fn retain(&mut self, lasts: impl Fn(&(LinkFault, Duration)) -> bool) {
        if !self.0.iter().all(&lasts) {
            self.0.retain(lasts);
            self.publish();
        }
    }

    fn publish(&self) {
        set_link_faults(self.0.iter().map(|(fault, _)| *fault).collect());
    }
}
