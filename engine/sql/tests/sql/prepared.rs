//! A volume with an empty database, which is bootstrapped once and copied for each test. The tests of
//! `sextant-engine` use this file too.

use std::sync::{Arc, LazyLock};

use sextant_sql::Database;
use sextant_volume_interface::memory::MemoryStore;

static TEMPLATE: LazyLock<Arc<MemoryStore>> = LazyLock::new(|| {
    // The caller may be inside a runtime. Dropping this one ends the database's background tasks.
    let bootstrap = || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        let store = MemoryStore::new();
        runtime.block_on(Database::open(store.clone(), 32 << 20)).expect("the volume opens");
        store
    };
    std::thread::spawn(bootstrap).join().expect("the database is bootstrapped")
});

/// Returns a new volume with an empty database. It has pages but no log, so a test that calls
/// [`MemoryStore::crash_after`] must start from [`MemoryStore::new`] instead.
pub(crate) fn prepared_store() -> Arc<MemoryStore> {
    // A branch would not do, because it logs pages differently and cannot filter those of its origin.
    TEMPLATE.crash()
}
