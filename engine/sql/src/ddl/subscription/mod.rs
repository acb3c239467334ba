//! CREATE, ALTER and DROP SUBSCRIPTION. The engine's workers copy the tables and apply the changes.

mod options;

use std::sync::Arc;

use options::Options;
pub(super) use options::{flag_option, refuse_repeated_options, text_option};
use sextant_catalog::{CatalogSnapshot, ObjectAddress, Relation, SubscribedTable, Subscription, TableInfo};
use sextant_client::{Connection, ConnectionMode, ConnectionOptions, SlotKind};
use sextant_parser::ast::{
    AlterSubscription, CreateSubscription, Drop, ListChange, ObjectKind, Statement, SubscriptionChange,
};
use sextant_redo::Lsn;
use sextant_session::{Notice, OpenDatabase};
use sextant_tables::txn::{RowLock, TableLock};
use sextant_values::lsn::format_lsn;
use sextant_values::{PostgresVersion, SqlError, SqlResult, sqlstate};

use super::Ddl;
use super::object::name_of;

const DETACH_HINT: &str = "Use ALTER SUBSCRIPTION ... DISABLE to disable the subscription, and then use \
    ALTER SUBSCRIPTION ... SET (slot_name = NONE) to disassociate it from the slot.";

/// Whether a statement may connect to a publisher.
pub(super) fn may_reach_publisher(statement: &Statement) -> bool {
    match statement {
        Statement::Drop(drop) => drop.kind == ObjectKind::Subscription,
        _ => matches!(statement, Statement::CreateSubscription(_) | Statement::AlterSubscription(_)),
    }
}

fn parse_connection(text: &str) -> SqlResult<ConnectionOptions> {
    ConnectionOptions::parse(text).map_err(|error| error.could_not("read the connection string"))
}

/// Opens a replication connection to a subscription's publisher.
pub async fn connect_to_publisher(subscription: &Subscription) -> SqlResult<Connection> {
    let mut options = parse_connection(&subscription.connection)?;
    options.set_default("application_name", &subscription.name);
    Connection::open(&options, ConnectionMode::Replication)
        .await
        .map_err(|error| error.could_not("connect to the publisher"))
}

fn not_in_state(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message)
}

/// Returns the publications of a subscription after ADD, SET or DROP PUBLICATION.
fn changed_publications(
    subscription: &Subscription,
    change: ListChange,
    names: &[String],
) -> SqlResult<Vec<String>> {
    let refused = |code, message| Err(SqlError::new(code, message));
    let mut all = if change == ListChange::Set { Vec::new() } else { subscription.publications.clone() };
    for (n, name) in names.iter().enumerate() {
        match (change, all.iter().position(|known| known == name)) {
            _ if names[..n].contains(name) => {
                return refused(
                    sqlstate::DUPLICATE_OBJECT,
                    format!("publication name \"{name}\" used more than once"),
                );
            }
            (ListChange::Drop, Some(at)) => _ = all.remove(at),
            (ListChange::Drop, None) => {
                return refused(
                    sqlstate::INVALID_OBJECT_DEFINITION,
                    format!("publication \"{name}\" is not in subscription \"{}\"", subscription.name),
                );
            }
            (_, Some(_)) => {
                return refused(
                    sqlstate::DUPLICATE_OBJECT,
                    format!("publication \"{name}\" is already in subscription \"{}\"", subscription.name),
                );
            }
            (_, None) => all.push(name.clone()),
        }
    }
    if all.is_empty() {
        refused(
            sqlstate::INVALID_OBJECT_DEFINITION,
            "cannot drop all the publications from a subscription".to_owned(),
        )
    } else {
        Ok(all)
    }
}

/// Returns the options `connect`, `enabled`, `create_slot` and `copy_data`, which depend on each other.
fn creation_flags(options: &Options<'_>, has_slot: bool) -> SqlResult<[bool; 4]> {
    if options.flag("two_phase")? == Some(true) {
        return Err(SqlError::unsupported("two-phase commit"));
    }
    let connects = options.flag("connect")?.unwrap_or(true);
    let flag = |name: &str, needs_slot: bool| match options.flag(name)? {
        Some(true) if !connects => {
            Err(SqlError::syntax(format!("connect = false and {name} = true are mutually exclusive options")))
        }
        Some(true) if needs_slot && !has_slot => Err(SqlError::syntax(format!(
            "slot_name = NONE and {name} = true are mutually exclusive options"
        ))),
        None if connects && needs_slot && !has_slot => {
            Err(SqlError::syntax(format!("subscription with slot_name = NONE must also set {name} = false")))
        }
        given => Ok(given.unwrap_or(connects)),
    };
    Ok([connects, flag("enabled", true)?, flag("create_slot", true)?, flag("copy_data", false)?])
}

impl Ddl<'_> {
    pub(super) async fn create_subscription(&mut self, create: &CreateSubscription) -> SqlResult<()> {
        let options = Options::new(&create.options, &[&options::STORED[..], &options::AT_CREATION].concat())?;
        let mut subscription = Subscription {
            oid: self.db.catalog.allocate_oid(),
            name: create.name.clone(),
            home: self.db.changes.home(),
            skip_lsn: Lsn::ZERO,
            is_enabled: false,
            is_binary: false,
            is_streaming: false,
            disables_on_error: false,
            connection: create.connection.clone(),
            slot: Some(create.name.clone()),
            synchronous_commit: "off".to_owned(),
            publications: Vec::new(),
        };
        options.apply(&mut subscription)?;
        let [connects, is_enabled, creates_slot, copies] =
            creation_flags(&options, subscription.slot.is_some())?;
        (subscription.is_enabled, subscription.publications) =
            (is_enabled, changed_publications(&subscription, ListChange::Set, &create.publications)?);
        if creates_slot {
            self.refuse_in_block("CREATE SUBSCRIPTION ... WITH (create_slot = true)")?;
        }
        let has_role = self.view().follows(PostgresVersion::V17);
        self.must_be_superuser_to("create subscriptions").map_err(|error| match has_role {
            true => error.detail("Membership in pg_create_subscription is not sufficient in Sextant."),
            false => error,
        })?;
        self.refuse_subscription_name(&create.name)?;
        parse_connection(&create.connection)?;
        if !connects {
            self.notices.push(Notice::warning(
                "tables were not subscribed, you will have to run ALTER SUBSCRIPTION ... REFRESH PUBLICATION to subscribe the tables",
            ));
            return self.store_new_subscription(&subscription, &[], copies).await;
        }
        self.db.catalog.enable_logical_replication().await?;
        let mut publisher = connect_to_publisher(&subscription).await?;
        let tables = self.tables_to_subscribe(&mut publisher, &subscription).await?;
        // The slot is created before this transaction writes. A publisher in the same volume would otherwise wait for it forever.
        let slot = subscription.slot.as_ref().filter(|_| creates_slot);
        if let Some(slot) = slot {
            self.txn.record_lasting_effect().await?;
            let created = publisher.create_slot(slot, SlotKind::Permanent).await;
            created.map_err(|error| error.could_not(format!("create replication slot \"{slot}\"")))?;
            self.notices.push(Notice::new(format!("created replication slot \"{slot}\" on publisher")));
        }
        let mut stored = self.store_new_subscription(&subscription, &tables, copies).await;
        if let Some(slot) = slot.filter(|_| stored.is_err())
            && publisher.drop_slot(slot).await.is_err()
        {
            stored = stored.map_err(|error| {
                error.hint(format!("Drop the replication slot \"{slot}\", which remains on the publisher."))
            });
        }
        publisher.close().await;
        stored
    }

    async fn store_new_subscription(
        &mut self,
        subscription: &Subscription,
        tables: &[u32],
        copies: bool,
    ) -> SqlResult<()> {
        self.db.catalog.ensure_replication_tables(self.txn).await?;
        self.take_over_from_worker(subscription.oid).await?;
        self.db.catalog.put_object(self.txn, subscription.to_catalog_row()).await?;
        self.db
            .catalog
            .set_owner(self.txn, ObjectAddress::Subscription(subscription.oid), self.ctx.role())
            .await?;
        self.set_subscribed_tables(subscription, tables, copies).await
    }

    pub(super) async fn alter_subscription(&mut self, alter: &AlterSubscription) -> SqlResult<()> {
        let mut subscription = self.lock_subscription(&alter.name).await?;
        match &alter.change {
            SubscriptionChange::Connection(text) => {
                // The engine reads the files and connects to the hosts that the string names.
                self.must_be_superuser_to("change the connection of a subscription")?;
                subscription.connection = parse_connection(text).map(|_| text.clone())?;
            }
            SubscriptionChange::Enable(true) if subscription.slot.is_none() => {
                return Err(not_in_state("cannot enable subscription that does not have a slot name"));
            }
            SubscriptionChange::Enable(is_enabled) => subscription.is_enabled = *is_enabled,
            SubscriptionChange::Options(given) => {
                Options::new(given, &options::STORED)?.apply(&mut subscription)?;
                if subscription.is_enabled && subscription.slot.is_none() {
                    return Err(not_in_state("cannot set slot_name = NONE for enabled subscription"));
                }
            }
            SubscriptionChange::Skip(given) => {
                subscription.skip_lsn =
                    self.position_to_skip(&subscription, Options::new(given, &["lsn"])?.lsn()?).await?
            }
            SubscriptionChange::Publications(change, names, given) => {
                let options = Options::new(given, &["refresh", "copy_data"])?;
                subscription.publications = changed_publications(&subscription, *change, names)?;
                if options.flag("refresh")? != Some(false) {
                    self.refresh_subscription(&subscription, &options, "ALTER SUBSCRIPTION with refresh")
                        .await?;
                }
            }
            SubscriptionChange::Refresh(given) => {
                self.refresh_subscription(
                    &subscription,
                    &Options::new(given, &["copy_data"])?,
                    "ALTER SUBSCRIPTION ... REFRESH",
                )
                .await?;
            }
        }
        self.db.catalog.put_object(self.txn, subscription.to_catalog_row()).await
    }

    async fn position_to_skip(&mut self, subscription: &Subscription, lsn: Lsn) -> SqlResult<Lsn> {
        self.must_be_superuser_to("skip transaction")?;
        let applied = self.db.catalog.subscription_progress(self.txn, subscription.oid).await?;
        if lsn != Lsn::ZERO && lsn < applied {
            let message = format!(
                "skip WAL location (LSN {}) must be greater than origin LSN {}",
                format_lsn(lsn.0),
                format_lsn(applied.0)
            );
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        Ok(lsn)
    }

    async fn refresh_subscription(
        &mut self,
        subscription: &Subscription,
        options: &Options<'_>,
        command: &str,
    ) -> SqlResult<()> {
        if !subscription.is_enabled {
            return Err(not_in_state(format!("{command} is not allowed for disabled subscriptions")));
        }
        self.refuse_in_block(command)?;
        let mut publisher = connect_to_publisher(subscription).await?;
        let tables = self.tables_to_subscribe(&mut publisher, subscription).await;
        publisher.close().await;
        self.set_subscribed_tables(subscription, &tables?, options.flag("copy_data")?.unwrap_or(true)).await
    }

    /// Locks and returns the local tables that have the names of the published ones.
    async fn tables_to_subscribe(
        &mut self,
        publisher: &mut Connection,
        subscription: &Subscription,
    ) -> SqlResult<Vec<u32>> {
        let failed = |error: sextant_client::ClientError| {
            error.could_not("receive list of replicated tables from the publisher")
        };
        for name in publisher.missing_publications(&subscription.publications).await.map_err(failed)? {
            self.notices
                .push(Notice::warning(format!("publication \"{name}\" does not exist on the publisher")));
        }
        let mut tables = Vec::new();
        for remote in publisher.published_tables(&subscription.publications).await.map_err(failed)? {
            let oid = subscription_target(&self.view(), &remote.schema, &remote.name)?.oid;
            self.lock_oid(oid, TableLock::AccessShare).await?;
            tables.push(subscription_target(&self.view(), &remote.schema, &remote.name)?.oid);
        }
        Ok(tables)
    }

    async fn set_subscribed_tables(
        &mut self,
        subscription: &Subscription,
        tables: &[u32],
        copies: bool,
    ) -> SqlResult<()> {
        let (view, wanted) = (self.view(), tables.iter().collect::<std::collections::BTreeSet<_>>());
        for old in view
            .subscribed_tables(Some(subscription.oid))
            .filter(|old| !wanted.contains(&old.table))
            .collect::<Vec<_>>()
        {
            self.db.catalog.drop_subscribed_table(self.txn, &old).await?;
        }
        for table in tables.iter().filter(|table| view.subscribed_table(subscription.oid, **table).is_none())
        {
            let new = SubscribedTable {
                subscription: subscription.oid,
                table: *table,
                copied_at: (!copies).then_some(Lsn::ZERO),
            };
            self.db.catalog.put_object(self.txn, new.to_catalog_row()).await?;
        }
        Ok(())
    }

    pub(super) async fn drop_subscription(&mut self, drop: &Drop) -> SqlResult<()> {
        let [object] = &drop.objects[..] else {
            return Err(SqlError::syntax("DROP SUBSCRIPTION takes one name"));
        };
        let name = name_of(object)?.name();
        match self.own_subscription(name) {
            Err(error) if error.sqlstate == sqlstate::UNDEFINED_OBJECT => {
                return self.skip_or_fail(error, drop.if_exists);
            }
            Ok(Subscription { slot: Some(_), .. }) => self.refuse_in_block("DROP SUBSCRIPTION")?,
            other => _ = other?,
        }
        let subscription = self.lock_subscription(name).await?;
        self.db.catalog.drop_subscription(self.txn, subscription.oid).await?;
        let Some(slot) = &subscription.slot else { return Ok(()) };
        let mut publisher =
            connect_to_publisher(&subscription).await.map_err(|error| error.hint(DETACH_HINT))?;
        self.txn.record_lasting_effect().await?;
        self.notices.push(match publisher.drop_slot(slot).await {
            Ok(()) => Notice::new(format!("dropped replication slot \"{slot}\" on publisher")),
            Err(error) if error.has_code(sqlstate::UNDEFINED_OBJECT) => {
                Notice::warning(format!("replication slot \"{slot}\" does not exist on publisher"))
            }
            Err(error) => {
                return Err(error
                    .could_not(format!("drop replication slot \"{slot}\" on publisher"))
                    .hint(DETACH_HINT));
            }
        });
        publisher.close().await;
        Ok(())
    }

    pub(super) async fn rename_subscription(&mut self, name: &str, to: &str) -> SqlResult<()> {
        let subscription = self.lock_subscription(name).await?;
        self.refuse_subscription_name(to)?;
        self.db
            .catalog
            .put_object(self.txn, Subscription { name: to.to_owned(), ..subscription }.to_catalog_row())
            .await
    }

    pub(super) async fn change_subscription_owner(&mut self, oid: u32, owner: u32) -> SqlResult<()> {
        let (view, on) = (self.view(), ObjectAddress::Subscription(oid));
        if !view.is_superuser(owner) || !self.is_superuser() {
            let message =
                format!("permission denied to change owner of subscription \"{}\"", view.kind_and_name(on).1);
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
                .hint("The owner of a subscription must be a superuser."));
        }
        self.take_over_from_worker(oid).await?;
        self.db.catalog.set_owner(self.txn, on, owner).await
    }

    pub(super) fn own_subscription(&mut self, name: &str) -> SqlResult<Subscription> {
        let found = subscription_named(self.db, &self.view(), name)?;
        self.must_own(ObjectAddress::Subscription(found.oid)).map(|()| found)
    }

    /// Returns a subscription that neither another statement nor its worker changes until the transaction ends.
    async fn lock_subscription(&mut self, name: &str) -> SqlResult<Subscription> {
        loop {
            let oid = self.own_subscription(name)?.oid;
            self.take_over_from_worker(oid).await?;
            let locked = self.own_subscription(name)?;
            if locked.oid == oid {
                return Ok(locked);
            }
        }
    }

    async fn take_over_from_worker(&mut self, oid: u32) -> SqlResult<()> {
        self.db.catalog.lock_subscription(self.txn, oid, RowLock::Update).await?;
        self.db.changes.log.workers.restart(self.db.subscription_key(oid)).await;
        // The worker's last commit may not be durable, and so not visible, yet.
        let store = self.db.txns.pool().store();
        store
            .durable(store.last())
            .await
            .map_err(|error| sextant_tables::txn::TxnError::Storage(error.into()))?;
        self.txn.begin_statement();
        Ok(())
    }

    fn refuse_subscription_name(&mut self, name: &str) -> SqlResult<()> {
        match self.view().subscriptions().any(|known| known.name == name) {
            true => Err(SqlError::new(
                sqlstate::DUPLICATE_OBJECT,
                format!("subscription \"{name}\" already exists"),
            )),
            false => Ok(()),
        }
    }

    pub(super) fn refuse_in_block(&self, command: &str) -> SqlResult<()> {
        let why = match () {
            () if self.ctx.is_in_routine() => "cannot be executed from a function",
            () if self.ctx.is_in_block => "cannot run inside a transaction block",
            () => return Ok(()),
        };
        Err(SqlError::new(sqlstate::ACTIVE_TRANSACTION, format!("{command} {why}")))
    }
}

pub(crate) fn subscription_named(
    db: &OpenDatabase,
    view: &CatalogSnapshot,
    name: &str,
) -> SqlResult<Subscription> {
    let missing =
        || SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("subscription \"{name}\" does not exist"));
    db.subscriptions(view).find(|one| one.name == name).ok_or_else(missing)
}

/// Returns the local table that receives the changes of a published one.
pub fn subscription_target(view: &CatalogSnapshot, schema: &str, name: &str) -> SqlResult<Arc<TableInfo>> {
    match view.namespace(schema).and_then(|namespace| view.find_relation(namespace, name)) {
        Some(Relation::Table(table))
            if table.materialized.is_none() && !table.is_system() && !table.is_foreign =>
        {
            Ok(Arc::clone(table))
        }
        Some(_) => Err(SqlError::new(
            sqlstate::WRONG_OBJECT_TYPE,
            format!("cannot use relation \"{schema}.{name}\" as logical replication target"),
        )),
        None => Err(SqlError::new(
            sqlstate::UNDEFINED_TABLE,
            format!("relation \"{schema}.{name}\" does not exist"),
        )
        .hint("Logical replication does not create tables. Create it on the subscriber.")),
    }
}
