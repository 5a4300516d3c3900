//! Records a fatal error, such as a failed disk, after which this node serves nothing until it is restarted.
//!
//! Any component of the node can report such an error by calling `Fault::declare`. Only the first error is kept, and all
//! components can see it.

use std::error::Error as _;

use openraft::errors::Fatal;
use tokio::sync::watch;

use crate::raft::types::TypeConfig;

/// Explains to operators why Raft has stopped. A storage error is passed on unchanged, because its message already says what
/// happened, what is safe and what to do.
pub fn reason(fatal: &Fatal<TypeConfig>) -> String {
    let by_the_store = match fatal {
        Fatal::StorageError(error) => error.source().map(ToString::to_string),
        Fatal::Panicked | Fatal::Stopped => None,
    };
    by_the_store.unwrap_or_else(|| {
        format!("{fatal}. Its acknowledged writes are on the other nodes. Check its disk, then restart it.")
    })
}

/// The fault of a node, if any, shared by all its components. Cheap to clone.
#[derive(Clone)]
pub struct Fault(watch::Sender<Option<String>>);

impl Default for Fault {
    fn default() -> Self {
        Self(watch::Sender::new(None))
    }
}

impl Fault {
    /// Declares a fault. Only the first one is kept.
    pub fn declare(&self, what: impl Into<String>) {
        let what = what.into();
        self.0.send_if_modified(|declared| {
            if declared.is_some() {
                return false;
            }
            tracing::error!("this node is out of service: {what}");
            *declared = Some(what);
            true
        });
    }

    /// True once a fault was declared.
    pub fn is_declared(&self) -> bool {
        self.0.borrow().is_some()
    }

    /// The declared fault.
    pub fn what(&self) -> Option<String> {
        self.0.borrow().clone()
    }

    /// Waits for a fault and returns it.
    pub async fn declared(&self) -> String {
        let mut watch = self.0.subscribe();
        match watch.wait_for(Option::is_some).await.map(|what| what.clone()) {
            Ok(Some(what)) => what,
            // `self` holds the sender, so the channel stays open.
            _ => std::future::pending().await,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::path::Path;

    use openraft::StorageError;

    use super::*;

    #[test]
    fn full_disk_is_reported_with_the_text_of_the_store() {
        let full = io::Error::from(io::ErrorKind::StorageFull);
        let full = dancu_store::storage::error::StorageError::io("write", Path::new("/data/raft"))(full);
        let text = full.to_string();
        let source = openraft::errors::ErrorSource::from_error(&io::Error::from(full));
        assert_eq!(reason(&Fatal::StorageError(StorageError::write_logs(source))), text);
        assert!(reason(&Fatal::Panicked).contains("restart it"));
    }
}
