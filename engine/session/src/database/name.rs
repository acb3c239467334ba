//! Stores the name of a volume's database.
//!
//! The name is a property of the volume, so that all engines agree on it. Volumes created before names were stored have none, and
//! accept any name until they are given one.

use sextant_pages::buffer::BufferPool;
use sextant_pages::space::RootSlots;
use sextant_tables::txn::TxnError;
use sextant_values::SqlResult;

use super::properties;

/// The database name of a new volume.
pub(crate) const DEFAULT: &str = "postgres";

const KEY: &[u8] = b"database name";

/// Reads the stored name, if there is one.
pub(crate) async fn read(pool: &BufferPool) -> SqlResult<Option<String>> {
    let name = properties::read(pool, KEY).await?;
    Ok(name.map(|name| String::from_utf8_lossy(&name).into_owned()))
}

/// Stores the name and waits until the write is durable.
pub(crate) async fn write(pool: &BufferPool, name: &str) -> SqlResult<()> {
    let lsn = properties::write(pool, KEY, name.as_bytes()).await?;
    pool.store().durable(lsn).await.map_err(|error| TxnError::Storage(error.into()))?;
    Ok(())
}

/// Whether the volume is new, meaning that it has no catalog yet. The catalog is created last.
pub(crate) async fn is_new(pool: &BufferPool) -> SqlResult<bool> {
    Ok(pool.run(|| RootSlots::get(pool, RootSlots::CATALOG)).await.map_err(TxnError::from)? == 0)
}
