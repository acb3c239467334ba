//! Subscriptions, their tables and their progress.

use sextant_redo::Lsn;
use sextant_tables::txn::{LockWait, RowLock, Transaction};
use sextant_values::{Datum, SqlResult};

use crate::replication_tables::{PG_SUBSCRIPTION, SUBSCRIBED_TABLES, SUBSCRIPTION_PROGRESS, SUBSCRIPTIONS};
use crate::rows::CatalogRow;
use crate::system_tables::{SystemRow, json_text, optional_text};
use crate::{Catalog, CatalogSnapshot, ObjectAddress, relation};

/// The definition of a subscription. It has no `Debug`, because `connection` may contain a password.
#[derive(Clone)]
pub struct Subscription {
    pub oid: u32,
    pub name: String,
    /// The volume and database in which the subscription was created. A copy of either must not use its slot.
    pub home: String,
    /// The commit position of a transaction that is to be skipped, or zero.
    pub skip_lsn: Lsn,
    pub is_enabled: bool,
    pub is_binary: bool,
    /// The option `streaming`, which is only stored.
    pub is_streaming: bool,
    pub disables_on_error: bool,
    pub connection: String,
    pub slot: Option<String>,
    /// The option `synchronous_commit`, which is only stored.
    pub synchronous_commit: String,
    pub publications: Vec<String>,
}

/// A table of a subscription.
#[derive(Debug, Clone, Copy)]
pub struct SubscribedTable {
    pub subscription: u32,
    pub table: u32,
    /// The publisher's position up to which the initial copy has all commits, or `None` before the copy. It is zero if no copy was
    /// wanted.
    pub copied_at: Option<Lsn>,
}

fn lsn_datum(lsn: Lsn) -> Datum {
    Datum::Int8(lsn.0.cast_signed())
}

impl Subscription {
    /// Returns the row for [`Catalog::put_object`].
    pub fn to_catalog_row(&self) -> CatalogRow {
        let row = SUBSCRIPTIONS.build_row(&[
            ("oid", Datum::Oid(self.oid)),
            ("subname", Datum::text(self.name.as_str())),
            ("subhome", Datum::text(self.home.as_str())),
            ("subskiplsn", lsn_datum(self.skip_lsn)),
            ("subenabled", Datum::Bool(self.is_enabled)),
            ("subbinary", Datum::Bool(self.is_binary)),
            ("substream", Datum::Bool(self.is_streaming)),
            ("subdisableonerr", Datum::Bool(self.disables_on_error)),
            ("subconninfo", Datum::text(self.connection.as_str())),
            ("subslotname", optional_text(&self.slot)),
            ("subsynccommit", Datum::text(self.synchronous_commit.as_str())),
            ("subpublications", json_text(self.publications.clone())),
        ]);
        (&SUBSCRIPTIONS, row)
    }

    fn from_row(row: SystemRow<'_>) -> Subscription {
        Subscription {
            oid: row.oid("oid"),
            name: row.text("subname"),
            home: row.text("subhome"),
            skip_lsn: Lsn(row.number("subskiplsn").cast_unsigned()),
            is_enabled: row.flag("subenabled"),
            is_binary: row.flag("subbinary"),
            is_streaming: row.flag("substream"),
            disables_on_error: row.flag("subdisableonerr"),
            connection: row.text("subconninfo"),
            slot: row.optional_text("subslotname"),
            synchronous_commit: row.text("subsynccommit"),
            publications: row.texts("subpublications"),
        }
    }

    /// Returns the subscription as it applies in the volume and database `home`. In a clone or a copy of its own database, it is
    /// disabled and has no slot.
    #[must_use]
    pub fn in_home(self, home: &str) -> Subscription {
        match self.home == home {
            true => self,
            false => Subscription { home: home.to_owned(), is_enabled: false, slot: None, ..self },
        }
    }
}

impl SubscribedTable {
    /// Returns the row for [`Catalog::put_object`].
    pub fn to_catalog_row(&self) -> CatalogRow {
        let row = SUBSCRIBED_TABLES.build_row(&[
            ("srrelid", Datum::Oid(self.table)),
            ("srsubid", Datum::Oid(self.subscription)),
            ("srsubready", Datum::Bool(self.copied_at.is_some())),
            ("srsublsn", lsn_datum(self.copied_at.unwrap_or(Lsn::ZERO))),
        ]);
        (&SUBSCRIBED_TABLES, row)
    }

    fn from_row(row: SystemRow<'_>) -> SubscribedTable {
        let copied_at = row.flag("srsubready").then(|| Lsn(row.number("srsublsn").cast_unsigned()));
        SubscribedTable { subscription: row.oid("srsubid"), table: row.oid("srrelid"), copied_at }
    }
}

impl CatalogSnapshot {
    /// Returns all subscriptions as they are stored, oldest first. See [`Subscription::in_home`].
    pub fn subscriptions(&self) -> impl Iterator<Item = Subscription> {
        self.object_rows_from(&SUBSCRIPTIONS, &[]).map(Subscription::from_row)
    }

    pub fn subscription(&self, oid: u32) -> Option<Subscription> {
        self.object_row(&SUBSCRIPTIONS, &[oid]).map(Subscription::from_row)
    }

    /// Returns the tables of one subscription, or of all.
    pub fn subscribed_tables(&self, subscription: Option<u32>) -> impl Iterator<Item = SubscribedTable> {
        let all = self.object_rows_from(&SUBSCRIBED_TABLES, &[]).map(SubscribedTable::from_row);
        all.filter(move |one| subscription.is_none_or(|oid| one.subscription == oid))
    }

    pub fn subscribed_table(&self, subscription: u32, table: u32) -> Option<SubscribedTable> {
        self.object_row(&SUBSCRIBED_TABLES, &[table, subscription]).map(SubscribedTable::from_row)
    }
}

impl Catalog {
    /// Locks a subscription. DDL takes [`RowLock::Update`], and a starting worker waits for that with a weaker lock.
    pub async fn lock_subscription(&self, txn: &mut Transaction, oid: u32, lock: RowLock) -> SqlResult<()> {
        // The high bit keeps the key distinct from real row IDs.
        txn.lock_row_id(PG_SUBSCRIPTION, 1 << 62 | u64::from(oid), lock, LockWait::Block).await?;
        txn.begin_statement();
        Ok(())
    }

    /// Removes a table from a subscription.
    pub async fn drop_subscribed_table(
        &self,
        txn: &mut Transaction,
        table: &SubscribedTable,
    ) -> SqlResult<()> {
        self.remove_object_rows(txn, &SUBSCRIBED_TABLES, &[table.table, table.subscription]).await
    }

    /// Drops a subscription with its tables and its progress.
    pub async fn drop_subscription(&self, txn: &mut Transaction, oid: u32) -> SqlResult<()> {
        for table in self.view(Some(txn)).subscribed_tables(Some(oid)).collect::<Vec<_>>() {
            self.drop_subscribed_table(txn, &table).await?;
        }
        self.delete_row(txn, progress_row(oid, Lsn::ZERO)).await?;
        self.drop_comments_and_privileges(txn, ObjectAddress::Subscription(oid)).await
    }

    /// Returns the publisher's position up to which a subscription has applied changes, including commits that are not yet durable.
    pub async fn subscription_progress(&self, txn: &mut Transaction, oid: u32) -> SqlResult<Lsn> {
        let (_, found) = self.find_rows(txn, &SUBSCRIPTION_PROGRESS, 0, &[Datum::Oid(oid)]).await?;
        let stored = found
            .first()
            .map(|(_, row)| SystemRow { table: &SUBSCRIPTION_PROGRESS, row }.number("remote_lsn"));
        Ok(Lsn(stored.unwrap_or(0).cast_unsigned()))
    }

    /// Stores a subscription's progress in the transaction that has applied the changes.
    pub async fn set_subscription_progress(
        &self,
        txn: &mut Transaction,
        oid: u32,
        lsn: Lsn,
    ) -> SqlResult<()> {
        let (table, found) = self.find_rows(txn, &SUBSCRIPTION_PROGRESS, 0, &[Datum::Oid(oid)]).await?;
        let (_, new) = progress_row(oid, lsn);
        match found.first() {
            Some((id, old)) if relation::lock(txn, &table, *id).await? => {
                relation::update(txn, &table, *id, old, &new).await
            }
            _ => relation::insert(txn, &table, &new).await.map(drop),
        }
    }
}

fn progress_row(subscription: u32, lsn: Lsn) -> CatalogRow {
    let row = SUBSCRIPTION_PROGRESS
        .build_row(&[("subid", Datum::Oid(subscription)), ("remote_lsn", lsn_datum(lsn))]);
    (&SUBSCRIPTION_PROGRESS, row)
}
