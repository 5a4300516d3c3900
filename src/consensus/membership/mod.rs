//! Who the members are: changing them, finding them at new addresses, and verifying that a caller
//! is one of them.
//!
//! | file | contents |
//! |---|---|
//! | `forming` | the first voters of a cluster |
//! | `changes` | adding, promoting and removing members, and transferring leadership |
//! | `voter_change` | changing the voters by joint consensus |
//! | `address_change` | changing the address of a member |
//! | `contact` | how a node learns that it was removed |
//! | `standing` | classifying a caller by its certificate and the membership |
//! | `identify` | detecting data directories that were cloned or rolled back to an old copy |

mod address_change;
mod changes;
mod contact;
mod forming;
mod identify;
mod standing;
mod voter_change;

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use dancu_proto::peer::IdentifyRequest;
use parking_lot::Mutex;

pub use self::changes::{TIMEOUT, ask, described, not_committed};
pub use self::standing::{Peer, Standing};
use crate::context::Context;
use crate::health::timers::Timers;
use crate::reads::Reader;
use crate::writes::Writer;

/// The handle for changing members.
pub struct Members {
    context: Arc<Context>,
    reader: Reader,
    writer: Arc<Writer>,
    timers: Arc<Timers>,
    /// Held while a node is added, promoted, removed or moved.
    changing: tokio::sync::Mutex<()>,
    /// The members whose announcement of an address is being handled.
    announcing: Mutex<BTreeSet<u64>>,
}

impl Members {
    /// Starts the tasks, which end with the handle. `known_peers` is the setting of that name.
    pub(crate) fn start(writer: Arc<Writer>, timers: Arc<Timers>, known_peers: Option<&str>) -> Arc<Self> {
        let members = Arc::new(Self {
            context: writer.context.clone(),
            reader: writer.reader.clone(),
            writer,
            timers,
            changing: tokio::sync::Mutex::default(),
            announcing: Mutex::default(),
        });
        voter_change::start(&members.context);
        contact::start(&members, known_peers);
        members
    }
}

/// A callback for a learner that claims to remember more of this node than its data directory has.
pub type OnLearnerReport = Box<dyn Fn(&Peer) + Send + Sync>;

/// The handle for verifying the senders of calls.
pub struct PeerVerifier {
    context: Arc<Context>,
    reader: Reader,
    /// The provincial members at the time when this process was added to the cluster.
    pub provincial_names: OnceLock<Vec<String>>,
    identify_template: IdentifyRequest,
    on_learner_report: OnLearnerReport,
}

impl PeerVerifier {
    /// Starts the periodic `Identify` calls, which end with the handle.
    pub(crate) fn start(
        context: Arc<Context>,
        reader: Reader,
        identify_template: IdentifyRequest,
        on_learner_report: OnLearnerReport,
    ) -> Arc<Self> {
        let provincial_names = OnceLock::new();
        let verifier =
            Arc::new(Self { context, reader, provincial_names, identify_template, on_learner_report });
        identify::start(&verifier);
        verifier
    }
}
