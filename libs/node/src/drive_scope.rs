//! Lets each drive of a storage process report as if it were a process of its own. The threads that serve a
//! drive enter its scope. Their metrics, conditions and disk usage then belong to that drive alone.

use std::any::Any;
use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, OnceLock};

use prometheus::Registry;
use prometheus::proto::MetricFamily;

use crate::conditions::Conditions;

thread_local! {
    static CURRENT: Cell<Option<&'static DriveScope>> = const { Cell::new(None) };
}

/// What one drive reports about itself.
#[derive(Default)]
pub struct DriveScope {
    pub(crate) data: PathBuf,
    pub(crate) conditions: Mutex<Conditions>,
    registry: Registry,
    metrics: OnceLock<Box<dyn Any + Send + Sync>>,
}

impl DriveScope {
    /// Creates the scope of the data folder `data`. It lives as long as the process.
    #[must_use]
    pub fn create(data: &Path) -> &'static DriveScope {
        Box::leak(Box::new(DriveScope { data: data.to_owned(), ..DriveScope::default() }))
    }

    /// Returns the drive's metrics, which the first call creates. All calls must ask for the same type.
    pub fn metrics<T: Any + Send + Sync>(&self, create: impl FnOnce() -> T) -> Option<&T> {
        self.metrics.get_or_init(|| Box::new(create())).downcast_ref()
    }
}

/// Returns the scope of the calling thread.
#[must_use]
pub fn current() -> Option<&'static DriveScope> {
    CURRENT.get()
}

/// Sets the scope of the calling thread.
pub fn enter(scope: Option<&'static DriveScope>) {
    CURRENT.set(scope);
}

/// Wraps the body of a new thread, so that it runs in the caller's scope.
pub fn inherit<T>(body: impl FnOnce() -> T + Send) -> impl FnOnce() -> T + Send {
    let (scope, span) = (current(), tracing::Span::current());
    move || {
        enter(scope);
        span.in_scope(body)
    }
}

/// Returns the registry of the calling thread's drive, or else that of the process.
#[must_use]
pub fn registry() -> &'static Registry {
    current().map_or(prometheus::default_registry(), |scope| &scope.registry)
}

/// Gathers the metrics of the process and of the calling thread's drive.
pub(crate) fn gather() -> Vec<MetricFamily> {
    let own = current().map(|scope| scope.registry.gather()).unwrap_or_default();
    let mut all = prometheus::gather();
    all.retain(|shared| own.iter().all(|family| family.name() != shared.name()));
    all.extend(own);
    all
}
