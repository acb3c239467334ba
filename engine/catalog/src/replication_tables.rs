//! The system tables for publications and subscriptions (format 18). A database gets them with its first such object.

use std::sync::Arc;

use sextant_pages::space;
use sextant_redo::FeatureLevel;
use sextant_tables::txn::{LockWait, TableLock, Transaction};
use sextant_values::{SqlResult, SqlType};

use crate::system_tables::{BOOL, NAME, OID, SystemTable, TEXT, index};
use crate::{Catalog, CatalogSnapshot, Relation, bootstrap};

/// The OID of pg_publication.
pub const PG_PUBLICATION: u32 = 6104;
/// The OID of pg_publication_rel.
pub const PG_PUBLICATION_REL: u32 = 6106;
/// The OID of pg_publication_namespace.
pub const PG_PUBLICATION_NAMESPACE: u32 = 6237;
/// The OID of pg_subscription.
pub const PG_SUBSCRIPTION: u32 = 6100;

pub(crate) static PUBLICATIONS: SystemTable = SystemTable {
    oid: PG_PUBLICATION,
    name: "pg_publication",
    columns: &[
        ("oid", OID),
        ("pubname", NAME),
        ("puballtables", BOOL),
        ("pubinsert", BOOL),
        ("pubupdate", BOOL),
        ("pubdelete", BOOL),
        ("pubtruncate", BOOL),
        ("pubviaroot", BOOL),
    ],
    indexes: &[
        index(6110, "pg_publication_oid_index", &["oid"]),
        index(6111, "pg_publication_pubname_index", &["pubname"]),
    ],
};

/// The tables that publications list. `prattrs` is a JSON list.
pub(crate) static PUBLISHED_TABLES: SystemTable = SystemTable {
    oid: PG_PUBLICATION_REL,
    name: "pg_publication_rel",
    columns: &[("oid", OID), ("prpubid", OID), ("prrelid", OID), ("prqual", TEXT), ("prattrs", TEXT)],
    indexes: &[index(6112, "pg_publication_rel_prrelid_oid_index", &["prrelid", "oid"])],
};

/// The schemas that publications list.
pub(crate) static PUBLISHED_SCHEMAS: SystemTable = SystemTable {
    oid: PG_PUBLICATION_NAMESPACE,
    name: "pg_publication_namespace",
    columns: &[("oid", OID), ("pnpubid", OID), ("pnnspid", OID)],
    indexes: &[index(6238, "pg_publication_namespace_oid_index", &["oid"])],
};

/// The subscriptions. `subpublications` is a JSON list, and `subhome` names the volume and database in which one may run.
pub(crate) static SUBSCRIPTIONS: SystemTable = SystemTable {
    oid: PG_SUBSCRIPTION,
    name: "pg_subscription",
    columns: &[
        ("oid", OID),
        ("subname", NAME),
        ("subhome", TEXT),
        ("subskiplsn", SqlType::INT8),
        ("subenabled", BOOL),
        ("subbinary", BOOL),
        ("substream", BOOL),
        ("subdisableonerr", BOOL),
        ("subconninfo", TEXT),
        ("subslotname", TEXT),
        ("subsynccommit", TEXT),
        ("subpublications", TEXT),
    ],
    indexes: &[
        index(6114, "pg_subscription_oid_index", &["oid"]),
        index(6115, "pg_subscription_subname_index", &["subname"]),
    ],
};

/// The tables of subscriptions. `srsublsn` is the publisher's position at the initial copy.
pub(crate) static SUBSCRIBED_TABLES: SystemTable = SystemTable {
    oid: 6102,
    name: "pg_subscription_rel",
    columns: &[("srrelid", OID), ("srsubid", OID), ("srsubready", BOOL), ("srsublsn", SqlType::INT8)],
    indexes: &[index(6117, "pg_subscription_rel_srrelid_srsubid_index", &["srrelid", "srsubid"])],
};

/// The publisher's position up to which each subscription has applied changes. The rows change with every applied transaction,
/// so they are not part of the catalog snapshot.
pub(crate) static SUBSCRIPTION_PROGRESS: SystemTable = SystemTable {
    oid: 9115,
    name: "pg_subscription_progress",
    columns: &[("subid", OID), ("remote_lsn", SqlType::INT8)],
    indexes: &[index(9116, "pg_subscription_progress_subid_index", &["subid"])],
};

/// All tables of this module.
pub(crate) static ALL: [&SystemTable; 6] = [
    &PUBLICATIONS,
    &PUBLISHED_TABLES,
    &PUBLISHED_SCHEMAS,
    &SUBSCRIPTIONS,
    &SUBSCRIBED_TABLES,
    &SUBSCRIPTION_PROGRESS,
];

impl CatalogSnapshot {
    pub(crate) fn has_replication_tables(&self) -> bool {
        self.table(PG_PUBLICATION).is_some()
    }
}

impl Catalog {
    /// Raises the volume's format, so that builds without logical replication refuse it.
    pub async fn enable_logical_replication(&self) -> SqlResult<()> {
        let level = FeatureLevel::LOGICAL_REPLICATION;
        self.raise_format(space::FORMAT_WITH_LOGICAL_REPLICATION, level, "use logical replication").await
    }

    /// Creates the tables for publications and subscriptions, unless the database has them.
    pub async fn ensure_replication_tables(&self, txn: &mut Transaction) -> SqlResult<()> {
        if self.view(Some(txn)).has_replication_tables() {
            return Ok(());
        }
        self.enable_logical_replication().await?;
        txn.lock_table(PG_PUBLICATION, TableLock::ShareUpdateExclusive, LockWait::Block).await?;
        txn.begin_statement();
        if self.view(Some(txn)).has_replication_tables() {
            return Ok(());
        }
        self.add_system_tables(txn, &ALL).await
    }

    /// Creates empty system tables in the transaction.
    pub(crate) async fn add_system_tables(
        &self,
        txn: &mut Transaction,
        defs: &[&'static SystemTable],
    ) -> SqlResult<()> {
        let tables = bootstrap::tables(txn, defs).await?;
        self.add(txn, bootstrap::describe(tables.values())).await?;
        for table in tables.into_values() {
            for index in &table.indexes {
                self.put(txn, Relation::Index(index.clone()));
            }
            self.put(txn, Relation::Table(Arc::new(table)));
        }
        Ok(())
    }
}
