//! Gives a new volume its version of PostgreSQL.
//!
//! The version is stored after the catalog is created. A property that is written before that tells a new volume whose first writer
//! crashed in between from a volume of an earlier release, which stays at version 15.

use sextant_pages::buffer::BufferPool;
use sextant_redo::FeatureLevel;
use sextant_tables::txn::Isolation;
use sextant_values::{PostgresVersion, SqlResult};

use super::{OpenDatabase, properties};

const AWAITS_VERSION: &[u8] = b"awaits version";

pub(super) async fn mark_as_new(pool: &BufferPool) -> SqlResult<()> {
    properties::write(pool, AWAITS_VERSION, &[]).await.map(drop)
}

impl OpenDatabase {
    /// Stores the version of a new volume, and does nothing to any other. Without a `requested` one, it is the latest that all processes
    /// at `level` know.
    pub async fn init_postgres_version(
        &self,
        requested: Option<PostgresVersion>,
        level: FeatureLevel,
    ) -> SqlResult<()> {
        let view = self.catalog.view(None);
        if view.has_postgres_version() || properties::read(self.txns.pool(), AWAITS_VERSION).await?.is_none()
        {
            return Ok(());
        }
        let mut txn = self.txns.begin(Isolation::ReadCommitted);
        txn.begin_statement();
        match requested {
            Some(version) => self.catalog.set_postgres_version(&mut txn, version).await?,
            None => {
                let is_known = level >= FeatureLevel::REGISTRIES;
                let version = if is_known { PostgresVersion::LATEST } else { PostgresVersion::V15 };
                self.catalog.set_default_postgres_version(&mut txn, version).await?;
            }
        }
        self.catalog.commit_ddl_step(txn).await
    }
}
