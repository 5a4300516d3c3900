//! Keeps a working leader in office.
//!
//! | file | contents |
//! |---|---|
//! | `timers` | heartbeats and elections, adapted to measured round-trip times |
//! | `stall` | detecting a node that runs but makes no progress, and replacing a stalled leader |
//! | `withdrawal` | replacing a leader that cannot see that it should yield |
//! | `presence` | logging when a node stops responding to the leader, and when it is back |

pub mod presence;
pub mod stall;
pub mod timers;
mod withdrawal;
