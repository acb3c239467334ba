//! Determines the feature level at which a writer opens its volume, and so which formats it writes.

use std::net::SocketAddr;
use std::time::Duration;

use sextant_meta::MetaClient;
use sextant_pages::buffer::{BufferPool, StorageError, using_reserve};
use sextant_pages::space::{self, RootSlots};
use sextant_redo::FeatureLevel;
use sextant_tables::txn::TxnError;
use sextant_values::SqlResult;

/// The timeout for asking the metadata group for the feature level. Without a reply, the writer does not
/// migrate the catalog.
const META_TIMEOUT: Duration = Duration::from_secs(2);
const NEW_VOLUME_TIMEOUT: Duration = Duration::from_secs(30);
/// How often the writer of a volume with an earlier format asks whether the upgrade is finished.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// Returns a feature level that every engine of the volume supports. Also formats the control page if the
/// volume is new.
pub(crate) async fn for_writer(pool: &BufferPool, meta: &[SocketAddr]) -> SqlResult<FeatureLevel> {
    let (format, is_new) = read_control_page(pool).await.map_err(TxnError::from)?;
    // In these two cases no older engine can be reading the volume: a store without a log feed has no
    // replicas, and older builds refuse a volume that already has the new format.
    if pool.store().feed().is_none() {
        return Ok(FeatureLevel::CURRENT);
    }
    if let Some(level) = space::level_of_format(format) {
        return Ok(level);
    }
    // A failover does not wait for the level, because `follow_cluster` can raise this format online.
    if format >= space::FORMAT_WITH_OBJECT_TABLES {
        return Ok(FeatureLevel::CATALOG_TABLES);
    }
    // A new volume has no clients that wait for a failover, and would keep the old format until a restart.
    let limit = if is_new { NEW_VOLUME_TIMEOUT } else { META_TIMEOUT };
    let error = match MetaClient::new(meta.to_vec()).with_call_timeout(limit).fetch_cluster_level().await {
        Ok(level) => return Ok(level),
        Err(error) => error.to_string(),
    };
    tracing::info!(
        error,
        "the cluster's feature level is unknown or too low; the catalog keeps the format of release 0.2.0"
    );
    Ok(FeatureLevel::default())
}

/// Raises the volume's format as the cluster's feature level rises. Never returns.
pub(crate) async fn follow_cluster(pool: &BufferPool, meta: &[SocketAddr]) {
    let client = MetaClient::new(meta.to_vec()).with_call_timeout(META_TIMEOUT);
    let newest = space::format_for_level(FeatureLevel::CURRENT);
    while pool.run(|| space::format_version(pool)).await.ok() < newest {
        if let Some(format) = client.fetch_cluster_level().await.ok().and_then(space::format_for_level)
            && let Err(error) = raise_format(pool, format).await
        {
            tracing::warn!(%error, "cannot raise the volume's format; will retry");
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    drop(client);
    std::future::pending().await
}

async fn raise_format(pool: &BufferPool, format: u32) -> Result<(), StorageError> {
    if pool.run(|| space::format_version(pool)).await? < format {
        using_reserve(space::raise_format(pool, format)).await?;
        tracing::info!(control_page = format, "raised the volume's format to the cluster's feature level");
    }
    Ok(())
}

/// Returns the volume's format version, and whether it has no catalog yet.
async fn read_control_page(pool: &BufferPool) -> Result<(u32, bool), StorageError> {
    space::format_if_new(pool).await?;
    let format = pool.run(|| space::format_version(pool)).await?;
    Ok((format, pool.run(|| RootSlots::get(pool, RootSlots::CATALOG)).await? == 0))
}
