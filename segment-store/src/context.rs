//! State shared by all tasks of a node: the host and disk, the options, and the fatal-error flag.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use tokio::sync::Notify;

use crate::NodeError;
use crate::disk::Disk;
use crate::host::Host;
use crate::idle::IdleTimer;
use crate::log::LogIdentity;
use crate::metrics::METRICS;
use crate::node::NodeOptions;
use crate::space::Space;

/// The identity, options, disk, host and failure state that all tasks of a node share.
pub(crate) struct Context {
    /// The cluster and node that own the data folder.
    pub(crate) identity: LogIdentity,
    pub(crate) options: NodeOptions,
    pub(crate) disk: Rc<dyn Disk>,
    pub(crate) host: Rc<dyn Host>,
    pub(crate) space: Space,
    pub(crate) idle: IdleTimer,
    /// Whether the node has failed. It is never cleared.
    failed: Cell<bool>,
    failure: RefCell<Option<NodeError>>,
    failure_reported: Notify,
}

impl Context {
    pub(crate) fn new(
        identity: LogIdentity,
        options: NodeOptions,
        disk: Rc<dyn Disk>,
        host: Rc<dyn Host>,
    ) -> Rc<Context> {
        Rc::new(Context {
            identity,
            options,
            disk,
            host,
            space: Space::new(options),
            idle: IdleTimer::default(),
            failed: Cell::new(false),
            failure: RefCell::default(),
            failure_reported: Notify::new(),
        })
    }

    /// Records a fatal error. The node's tasks stop, and it neither writes nor replies afterwards.
    pub(crate) fn fail(&self, error: NodeError) {
        METRICS.error("node_failed");
        self.failed.set(true);
        self.failure.borrow_mut().get_or_insert(error);
        self.failure_reported.notify_one();
    }

    /// True once the node has failed.
    pub(crate) fn has_failed(&self) -> bool {
        self.failed.get()
    }

    /// Resolves with the first error when the node has failed.
    pub(crate) async fn failure(&self) -> NodeError {
        loop {
            if let Some(error) = self.failure.borrow_mut().take() {
                return error;
            }
            self.failure_reported.notified().await;
        }
    }
}
