//! The kinds of fault that a chaos run can inject, with the name of each and what it needs from the environment.

use std::fmt;
use std::str::FromStr;

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    KillLeader,
    KillOne,
    KillAll,
    Bounce,
    PauseLeader,
    PauseOne,
    HandOver,
    Snapshot,
    CutInstall,
    Replace,
    Damage,
    DamageTable,
    Falsify,
    Isolate,
    Split,
    OneWay,
    Ring,
    Links,
    Connections,
    Sever,
    Flap,
    Slow,
    Hole,
    Inbound,
    Loss,
    PowerOne,
    PowerAll,
    PowerLog,
    DiskFull,
    SlowDisk,
    HungDisk,
    FsyncError,
}

/// What a fault requires of the environment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Needs {
    /// No requirements.
    Nothing,
    /// Network namespaces (`--netns`).
    Net,
    /// Separate disks (`--disks`).
    Disks,
}

use Fault::{
    Bounce, Connections, CutInstall, Damage, DamageTable, DiskFull, Falsify, Flap, FsyncError, HandOver,
    Hole, HungDisk, Inbound, Isolate, KillAll, KillLeader, KillOne, Links, Loss, OneWay, PauseLeader,
    PauseOne, PowerAll, PowerLog, PowerOne, Replace, Ring, Sever, Slow, SlowDisk, Snapshot, Split,
};

/// Every fault, with its name, requirements and description.
pub const FAULTS: [(Fault, &str, Needs, &str); 32] = [
    (KillLeader, "kill-leader", Needs::Nothing, "the leader is killed (kill -9)"),
    (KillOne, "kill-one", Needs::Nothing, "a node is killed"),
    (KillAll, "kill-all", Needs::Nothing, "all nodes are killed at once"),
    (Bounce, "bounce", Needs::Nothing, "the leader is killed and restarted before an election begins"),
    (PauseLeader, "pause-leader", Needs::Nothing, "the leader is paused (SIGSTOP), then resumed"),
    (PauseOne, "pause-one", Needs::Nothing, "a node is paused, then resumed"),
    (HandOver, "hand-over", Needs::Nothing, "the leader is asked to hand over"),
    (Snapshot, "snapshot", Needs::Nothing, "a node is asked for a snapshot"),
    (
        CutInstall,
        "cut-install",
        Needs::Nothing,
        "a new node is killed while it receives and installs its first snapshot, at each step in turn",
    ),
    (Replace, "replace", Needs::Nothing, "a provincial node is removed, emptied and added as a new one"),
    (
        Damage,
        "damage",
        Needs::Nothing,
        "a bit of a provincial node's log flips: it must not start, and is replaced",
    ),
    (
        DamageTable,
        "damage-table",
        Needs::Nothing,
        "a bit of a node's table file flips: it must leave service, and is replaced",
    ),
    (
        Falsify,
        "falsify",
        Needs::Nothing,
        "the state of a node is falsified: it must acknowledge nothing, leave service, and is replaced",
    ),
    (Isolate, "isolate", Needs::Net, "the leader is cut off from all others"),
    (Split, "split", Needs::Net, "the nodes are split in two"),
    (OneWay, "one-way", Needs::Net, "a node receives nothing, or cannot send"),
    (Ring, "ring", Needs::Net, "one node reaches all, no two others reach each other"),
    (
        Links,
        "links",
        Needs::Net,
        "some links fail one by one, each in one direction, and come back in another order",
    ),
    (
        Connections,
        "connections",
        Needs::Net,
        "single connections are reset, clogged or left pending, and heal one by one",
    ),
    (
        Sever,
        "sever",
        Needs::Net,
        "the connections of the leader and a province break, new ones stay pending, and links heal one by one",
    ),
    (Flap, "flap", Needs::Net, "a node is cut off and back several times a second"),
    (Slow, "slow", Needs::Net, "a node sends at 1 Mbit/s, up to 400 ms late"),
    (Hole, "hole", Needs::Net, "large packets of the leader vanish, small ones pass"),
    (Inbound, "inbound", Needs::Net, "nothing reaches a node's peer port, but its own connections work"),
    (Loss, "loss", Needs::Net, "a node loses one packet in seven"),
    (PowerOne, "power-one", Needs::Disks, "a node's power is cut: unsynced data is lost"),
    (PowerAll, "power-all", Needs::Disks, "the power of all nodes is cut at once"),
    (
        PowerLog,
        "power-log",
        Needs::Disks,
        "the power of a log without a node is cut after a vote and within large appends, again and again",
    ),
    (DiskFull, "disk-full", Needs::Disks, "a node's disk is full, then there is room again"),
    (SlowDisk, "slow-disk", Needs::Disks, "each fsync of a node takes 150 ms more"),
    (HungDisk, "hung-disk", Needs::Disks, "a node's file system is frozen, then thawed"),
    (
        FsyncError,
        "fsync-error",
        Needs::Disks,
        "a node's fsync fails (EIO): it must leave service, and not try again",
    ),
];

impl Fault {
    /// Its requirements.
    pub fn needs(self) -> Needs {
        self.row().2
    }

    /// A description of its effect.
    pub fn about(self) -> &'static str {
        self.row().3
    }

    /// Whether the fault deposes the leader.
    pub fn hits_leader(self) -> bool {
        matches!(self, KillLeader | KillAll | PauseLeader | Isolate | PowerAll)
    }

    /// Whether nodes are expected to report an error.
    pub fn is_reported(self) -> bool {
        matches!(self, PowerOne | PowerAll | DiskFull | FsyncError | Falsify | DamageTable)
    }

    /// Whether the fault takes exclusive control of the affected node's process, so that no other fault may touch it.
    pub fn holds(self) -> bool {
        matches!(self, KillLeader | KillOne | KillAll | Bounce | PauseLeader | PauseOne)
            || (self.needs() == Needs::Disks && self != PowerLog)
    }

    /// Whether the fault terminates the affected process.
    pub fn ends_process(self) -> bool {
        matches!(self, KillLeader | KillOne | KillAll | Bounce | Replace | Damage | PowerOne | PowerAll)
            || matches!(self, DiskFull | FsyncError | CutInstall | Falsify | DamageTable)
    }

    /// Whether the fault is instantaneous.
    pub fn is_brief(self) -> bool {
        matches!(
            self,
            Bounce | HandOver | Snapshot | CutInstall | Replace | Damage | DamageTable | Falsify | PowerLog
        )
    }

    fn row(self) -> (Self, &'static str, Needs, &'static str) {
        FAULTS[self as usize]
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.row().1)
    }
}

impl FromStr for Fault {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let found = FAULTS.iter().find(|row| row.1 == name).map(|row| row.0);
        found.ok_or_else(|| format!("there is no fault {name:?}; --help lists them"))
    }
}
