//! The active faults of single links and connections. Each one heals at its own time.

use std::net::IpAddr;
use std::time::Duration;

use dancu_testkit::simulated::{Effect, LinkFault, set_link_faults};

/// Long enough for both ends of a connection to notice a reset.
const RESET: Duration = Duration::from_millis(4);

#[derive(Default)]
pub struct Links {
    /// The faults, each with the time at which it heals.
    active: Vec<(LinkFault, Duration)>,
    /// Future faults, each with the time at which it begins.
    scheduled: Vec<(LinkFault, Duration)>,
}

impl Links {
    pub fn add(&mut self, fault: LinkFault, until: Duration) {
        self.active.push((fault, until));
        self.publish();
    }

    /// Schedules a fault that does not heal by itself.
    pub fn schedule(&mut self, fault: LinkFault, from: Duration) {
        self.scheduled.push((fault, from));
    }

    /// Activates the scheduled faults that begin by `now`.
    pub fn begin_scheduled(&mut self, now: Duration) {
        let due: Vec<_> = self.scheduled.extract_if(.., |(_, from)| *from <= now).collect();
        for (fault, _) in due {
            self.add(fault, Duration::MAX);
        }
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
        self.active.is_empty()
    }

    fn retain(&mut self, lasts: impl Fn(&(LinkFault, Duration)) -> bool) {
        if !self.active.iter().all(&lasts) {
            self.active.retain(lasts);
            self.publish();
        }
    }

    fn publish(&self) {
        set_link_faults(self.active.iter().map(|(fault, _)| *fault).collect());
    }
}
