//! Determines the feature level at which a writer opens its volume, and so whether it migrates the catalog.

use std::net::SocketAddr;
use std::time::Duration;

use sextant_meta::{MetaClient, MetaError};
use sextant_pages::buffer::{BufferPool, StorageError};
use sextant_pages::space::{self, RootSlots};
use sextant_redo::FeatureLevel;
use sextant_tables::txn::TxnError;
use sextant_values::SqlResult;
use tokio::time::error::Elapsed;
use tokio::time::{Instant, sleep, timeout};

/// The timeout for asking the metadata group for the feature level. Without a reply, the writer does not
/// migrate the catalog.
const META_TIMEOUT: Duration = Duration::from_secs(2);

/// How long the first writer of a new cluster retries raising the level, which fails while any process is
/// silent. No later writer tries again.
const RAISE_RETRIES_FOR: Duration = Duration::from_secs(15);

/// The pause between those attempts.
const RAISE_PAUSE: Duration = Duration::from_millis(250);

/// Returns a feature level that every engine of the volume supports. Also formats the control page if the
/// volume is new.
pub(crate) async fn for_writer(pool: &BufferPool, meta: &[SocketAddr]) -> SqlResult<FeatureLevel> {
    let (format, is_new) = read_control_page(pool).await.map_err(TxnError::from)?;
    // In these two cases no older engine can be reading the volume: a store without a log feed has no
    // replicas, and older builds refuse a volume that already has the new format.
    if pool.store().feed().is_none() || format >= space::FORMAT_WITH_OBJECT_TABLES {
        return Ok(FeatureLevel::CATALOG_TABLES);
    }
    let error = match cluster_level(&MetaClient::new(meta.to_vec()), is_new).await {
        Ok(Ok(level)) => return Ok(level),
        Ok(Err(error)) => error.to_string(),
        Err(elapsed) => elapsed.to_string(),
    };
    tracing::info!(
        error,
        "the cluster's feature level is unknown or too low; the catalog keeps the format of release 0.2.0"
    );
    Ok(FeatureLevel::default())
}

/// Returns the volume's format version, and whether it has no catalog yet.
async fn read_control_page(pool: &BufferPool) -> Result<(u32, bool), StorageError> {
    space::format_if_new(pool).await?;
    let format = pool.run(|| space::format_version(pool)).await?;
    Ok((format, pool.run(|| RootSlots::get(pool, RootSlots::CATALOG)).await? == 0))
}

/// Returns the cluster's feature level. If the cluster's only volume is new, the level is first raised to the
/// current one, because there is no existing data that an older release would need to read.
async fn cluster_level(
    meta: &MetaClient,
    is_new_volume: bool,
) -> Result<Result<FeatureLevel, MetaError>, Elapsed> {
    if is_new_volume {
        match timeout(META_TIMEOUT, meta.cluster()).await? {
            Ok(cluster) if cluster.volumes.len() == 1 => return raise_to_current(meta).await,
            Ok(_) => {}
            Err(error) => return Ok(Err(error)),
        }
    }
    timeout(META_TIMEOUT, meta.fetch_cluster_level()).await
}

async fn raise_to_current(meta: &MetaClient) -> Result<Result<FeatureLevel, MetaError>, Elapsed> {
    let deadline = Instant::now() + RAISE_RETRIES_FOR;
    loop {
        let raised = timeout(META_TIMEOUT, meta.raise_cluster_level(FeatureLevel::CURRENT)).await;
        if matches!(raised, Ok(Ok(_))) || Instant::now() >= deadline {
            return raised;
        }
        sleep(RAISE_PAUSE).await;
    }
}
