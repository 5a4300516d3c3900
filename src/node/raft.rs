//! A node and its errors, under the paths that were released. The code is in `host`, `tasks` and `dancu-consensus`.

pub(crate) use dancu_consensus::{Bulk, Submission};
pub use dancu_consensus::{Error, Fault, ReadMode, Reading};
pub(crate) use dancu_store::storage::state::PlaceFilter;
/// The types reachable from a [`Reading`]. Services read the state only through this module, which decides when a read is safe.
pub use dancu_store::storage::state::{
    AppliedMark, AsOf, AsOfError, ChangeScan, FirstRevision, NameCursor, ReadError, Resolved, ScanLimit,
    StateView,
};

pub use crate::host::node::{About, Node, StartError};
pub use crate::tasks::{recovery, restoration};

/// The protocol between nodes.
pub mod peer {
    pub mod append {
        pub use dancu_consensus::released::{AppendReader as Reader, Refusals, Refused, decode};
    }

    pub mod auth {
        #[expect(deprecated, reason = "a released path")]
        pub use dancu_consensus::peers::auth::check_stranger;
        pub use dancu_consensus::peers::auth::{Claim, check, check_holder, claimed};
    }

    pub mod channel {
        pub use dancu_consensus::peers::channel::{
            BULK_KEEP_ALIVE, Client, KEEP_ALIVE, MAX_MESSAGE_BYTES, Me, To, client,
        };
    }

    pub mod client {
        pub use dancu_consensus::peers::client::{LEADER_HINT, PeerCalls, adopt, refusal};

        pub use crate::tasks::fencing::fence;
    }

    pub mod network {
        pub use dancu_consensus::released::{Network, NetworkFactory};
    }

    pub mod progress {
        pub use dancu_consensus::released::{Progress, Receiving};
    }

    pub mod route {
        pub use dancu_consensus::peers::route::{Addresses, Route};
    }

    pub mod server {
        pub use crate::host::peer_service::serve;

        /// Has no effect.
        #[deprecated = "openraft orders snapshots and entries itself"]
        #[derive(Clone, Default)]
        #[non_exhaustive]
        pub struct Installing;
    }

    pub mod snapshot {
        pub use dancu_consensus::released::{Transfer, blocking, receive};
    }
}
