//! Passes warnings and progress to the caller while an operation runs.

use std::sync::Arc;

/// The receiver of an operation's warnings and progress. Each message is one line for the operator. It is
/// delivered at once, because the operation may then wait for a long time, or fail.
#[derive(Clone)]
pub struct Notices(Arc<dyn Fn(&str) + Send + Sync>);

impl Notices {
    pub fn new(receive: impl Fn(&str) + Send + Sync + 'static) -> Notices {
        Notices(Arc::new(receive))
    }

    pub(crate) fn send(&self, message: &str) {
        (self.0)(message);
    }
}
