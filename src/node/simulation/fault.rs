//! The kinds of faults that the nemesis injects.

use serde::{Deserialize, Serialize};

/// The kinds of faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fault {
    /// A node crashes.
    Crash,
    /// The leader crashes.
    CrashLeader,
    /// All nodes crash at once.
    CrashAll,
    /// The leader is disconnected from all nodes, but clients still reach it.
    IsolateLeader,
    /// The nodes are partitioned in two.
    Split,
    /// Messages from one node to another are lost; in the other direction they arrive.
    OneWay,
    /// Two nodes are disconnected from each other, but not from the others.
    Pair,
    /// All messages of a node are held back, and delivered later.
    Hold,
    /// All messages of a node are slow.
    Slow,
    /// A node loses its data directory, is removed, and returns as a new node.
    Replace,
    /// A node's disk is rolled back to an image. The node must stop serving, and is then replaced.
    PutBack,
    /// A clone of a node is started while the node is running. The clone must stop serving.
    Twin,
    /// A node's state is falsified, sometimes while another voter is down. The node must not acknowledge anything that the others
    /// do not have. It must stop serving, and is then replaced.
    Falsify,
    /// Every fsync of a node's log hangs.
    HungDisk,
    /// Every fsync of a node's log is slow.
    SlowDisk,
    /// Incoming connections to a node's peer port deliver no data. Its outgoing connections work.
    Inbound,
    /// A bit in a table file flips. The node must stop serving without sending the file to another node, and is then replaced.
    DamageTable,
    /// Some of the connections that one node opens to another are reset, stalled, clogged or slowed down.
    Connection,
    /// The same happens to several links, each of which heals at its own time.
    Links,
    /// All connections of the leader break, and new ones stay pending. Each link heals at its own time.
    SeverLeader,
    /// The same, for the leader and one other node.
    SeverTwo,
    /// The leader's append requests are held up between Raft and the network. Its other messages pass.
    HoldRequests,
}

/// All kinds of faults.
pub const FAULTS: [Fault; 22] = [
    Fault::Crash,
    Fault::CrashLeader,
    Fault::CrashAll,
    Fault::IsolateLeader,
    Fault::Split,
    Fault::OneWay,
    Fault::Pair,
    Fault::Hold,
    Fault::Slow,
    Fault::Replace,
    Fault::PutBack,
    Fault::Twin,
    Fault::Falsify,
    Fault::HungDisk,
    Fault::SlowDisk,
    Fault::Inbound,
    Fault::DamageTable,
    Fault::Connection,
    Fault::Links,
    Fault::SeverLeader,
    Fault::SeverTwo,
    Fault::HoldRequests,
];

/// The faults of single links and connections.
pub const LINK_FAULTS: [Fault; 4] = [Fault::Connection, Fault::Links, Fault::SeverLeader, Fault::SeverTwo];

/// The faults that replace a leader while its requests are in flight.
pub const LEADER_FAULTS: [Fault; 2] = [Fault::SeverLeader, Fault::HoldRequests];
