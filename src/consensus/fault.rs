//! Records a fatal error, such as a failed disk, after which this node serves nothing until it is
//! restarted.
//!
//! Any component of the node can report such an error by calling `Fault::declare`. Only the first
//! error is kept, and all components can see it.

use tokio::sync::watch;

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
