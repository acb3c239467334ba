//! Execution of DDL statements: resolves names, takes locks and changes the catalog.
//!
//! | module | contents |
//! | --- | --- |
//! | `table` | CREATE and ALTER TABLE, constraints, partitions, inheritance, temporary tables, TRUNCATE, CLUSTER |
//! | `index` | CREATE INDEX, REINDEX, concurrent builds and drops, operator classes |
//! | `view`, `view_options`, `materialized` | views, their options, materialized views |
//! | `sequence`, `schema`, `database` | sequences, schemas, databases |
//! | `types` | enums, composite types, domains |
//! | `routine` | functions, procedures, aggregates, operators, casts |
//! | `trigger`, `trigger_state`, `event_trigger`, `event_subject`, `rule` | triggers, ENABLE and DISABLE TRIGGER, event triggers, rules |
//! | `privileges` | roles, ownership, GRANT and REVOKE, privilege checks for other DDL |
//! | `policy` | row-level security |
//! | `publication`, `subscription` | logical replication |
//! | `collation` | collations and the COLLATE clause |
//! | `text_search` | text search configurations and dictionaries |
//! | `extension`, `extension_script`, `statistics`, `large_object` | extensions, their scripts, extended statistics, large objects |
//! | `package` | extensions that are installed from control and script files |
//! | `foreign` | foreign-data wrappers, servers, user mappings, foreign tables |
//! | `object`, `rename`, `comment`, `security_label` | RENAME, SET SCHEMA, COMMENT, SECURITY LABEL |
//! | `drop`, `cascade`, `remove`, `missing` | DROP: its names, its dependents, their removal, IF EXISTS |
//! | `catalog_update` | the updates of system catalogs that stand for DDL |
//! | `redefine` | edits to the text of all stored definitions |
//! | `pending_checks` | DDL on a table that has deferred constraint checks |
//! | `steps` | statements that run as several transactions |
//! | `locks` | locking, and retrying after concurrent DDL has committed |
//!
//! Invariant: a relation is looked up again after its lock is granted, because the previous lock holder may have changed it.

mod cascade;
mod catalog_update;
mod collation;
mod comment;
mod database;
mod drop;
mod event_subject;
mod event_trigger;
mod extension;
mod extension_script;
mod foreign;
mod index;
mod large_object;
mod level;
mod locks;
mod materialized;
mod missing;
mod object;
mod package;
mod pending_checks;
mod policy;
mod portability;
mod privileges;
mod publication;
mod redefine;
mod remove;
mod rename;
mod routine;
mod rule;
mod schema;
mod security_label;
mod sequence;
mod statistics;
mod steps;
mod subscription;
mod table;
mod text_search;
mod trigger;
mod trigger_state;
mod types;
mod view;
mod view_options;

use std::borrow::Cow;
use std::sync::Arc;

pub(crate) use catalog_update::CatalogUpdate;
pub(crate) use database::{change_databases, rename_database};
pub(crate) use index::concurrent::{create_concurrently, drop_concurrently};
pub use index::reindex::{reindex, reindex_all, reindexes_partitions};
pub use index::reindex_concurrently::reindex_concurrently;
pub(crate) use index::verify::verify_old_indexes;
pub(crate) use package::{check_default_scripts, unavailable_extension};
pub(crate) use redefine::bind_old_definitions;
pub(crate) use routine::body::check_sql_body;
use sextant_catalog::stored_expr::BinderResolutions;
use sextant_catalog::{CatalogSnapshot, ObjectAddress, Relation, TableInfo, identifiers};
use sextant_pages::buffer::using_reserve;
use sextant_parser::ast::{ObjectKind, ObjectName, Statement};
use sextant_query::bind::{Binder, lookup_relation, lookup_type, undefined_table};
use sextant_session::session::audit;
use sextant_session::{Notice, OpenDatabase, SessionContext, VariableUse, Variables};
use sextant_tables::txn::{TableLock, Transaction};
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};
use sextant_volume_interface::BoxFuture;
pub(crate) use subscription::subscription_named;
pub use subscription::{connect_to_publisher, subscription_target};
pub(crate) use table::cluster::vacuum_full;
pub(crate) use table::detach::detach_concurrently;
pub(crate) use table::temporary::{before_commit, drop_orphaned_temp_schemas};
pub use table::temporary::{drop_temporary_tables, has_temporary_objects, has_temporary_relations};

use self::locks::{DdlAttempt, run_attempts};

/// The execution context of one DDL statement.
struct Ddl<'a> {
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: &'a mut Transaction,
    notices: &'a mut Vec<Notice>,
    /// The SQL text that positions in the statement refer to.
    source: &'a str,
    /// Whether `source` may mention a system column, once a binder has needed to know.
    uses_system_columns: Option<bool>,
    params: Params<'a>,
    /// Whether ONLY was specified, which leaves the table's partitions unchanged.
    only: bool,
    /// How the binder resolved the literals and function calls in `source`.
    spellings: BinderResolutions,
    /// The current attempt, or `None` if the statement cannot be retried.
    attempt: Option<DdlAttempt>,
    /// The objects whose ownership gave the role the right to run the statement.
    owned: Vec<ObjectAddress>,
    /// The OID and the query of a new table that is filled once the attempt has succeeded.
    unfilled: Option<(u32, Box<table::create_as::BoundSource>)>,
    /// The foreign keys to validate, while ALTER TABLE applies its actions.
    validations: Option<table::foreign_key_validation::QueuedValidations>,
}

impl<'a> Ddl<'a> {
    /// Creates a context without source text or parameters.
    fn new(
        db: &'a Arc<OpenDatabase>,
        ctx: &'a SessionContext,
        txn: &'a mut Transaction,
        notices: &'a mut Vec<Notice>,
    ) -> Ddl<'a> {
        Ddl {
            db,
            ctx,
            txn,
            notices,
            source: "",
            uses_system_columns: None,
            params: Params::default(),
            only: false,
            spellings: BinderResolutions::default(),
            attempt: None,
            owned: Vec::new(),
            unfilled: None,
            validations: None,
        }
    }
}

/// A DDL statement with its source text and parameters.
#[derive(Clone, Copy)]
pub(crate) struct DdlInput<'a> {
    pub(crate) statement: &'a Statement,
    pub(crate) source: &'a str,
    pub(crate) params: Params<'a>,
}

/// The parameters of a statement, which only the query of CREATE TABLE AS can use.
#[derive(Clone, Copy, Default)]
pub(crate) struct Params<'a> {
    pub(crate) types: &'a [SqlType],
    pub(crate) values: &'a [Datum],
    /// The variables of the routine that runs the statement.
    pub(crate) variables: Option<&'a Arc<Variables>>,
    /// The routine variable that each parameter refers to.
    pub(crate) used: &'a [VariableUse],
}

/// Runs a DDL statement and returns its command tag.
pub(crate) fn run<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: &'a mut Transaction,
    given: DdlInput<'a>,
    notices: &'a mut Vec<Notice>,
) -> BoxFuture<'a, SqlResult<Cow<'static, str>>> {
    // The future is boxed because DDL statements can contain other statements.
    Box::pin(async move {
        let noted = audit::begin(db, ctx, txn, given.statement);
        let done = run_with_event_triggers(db, ctx, txn, given, notices).await;
        if let Some(number) = noted {
            audit::end(txn, number, &done);
        }
        done
    })
}

/// Runs a subcommand of another DDL statement, without firing event triggers for it separately.
fn run_subcommand<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: &'a mut Transaction,
    given: DdlInput<'a>,
    notices: &'a mut Vec<Notice>,
) -> BoxFuture<'a, SqlResult<Cow<'static, str>>> {
    Box::pin(run_attempts(db, ctx, txn, given, notices))
}

async fn run_with_event_triggers(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    txn: &mut Transaction,
    given: DdlInput<'_>,
    notices: &mut Vec<Notice>,
) -> SqlResult<Cow<'static, str>> {
    if subscription::may_reach_publisher(given.statement) {
        // What it does on the publisher cannot be rolled back, so it is not retried.
        return Box::pin(Ddl::new(db, ctx, txn, notices).run(given.statement)).await;
    }
    let watched = event_trigger::begin(db, ctx, txn, given.statement).await?;
    let mut ddl = Ddl { source: given.source, ..Ddl::new(db, ctx, txn, notices) };
    let is_online = Box::pin(ddl.alter_types_online(given)).await?;
    let tag = if is_online {
        Cow::Borrowed("ALTER TABLE")
    } else {
        run_attempts(db, ctx, txn, given, notices).await?
    };
    if let Some(mut watched) = watched {
        watched.subject = Ddl::new(db, ctx, txn, notices).event_subject(given.statement).await?;
        watched.end(db, ctx, txn).await?;
    }
    Ok(tag)
}

impl Ddl<'_> {
    /// Dispatches a statement and returns its command tag.
    async fn run(&mut self, statement: &Statement) -> SqlResult<Cow<'static, str>> {
        self.only = match statement {
            Statement::AlterTable(alter) => alter.table.only,
            Statement::CreateIndex(create) => create.table.only,
            _ => false,
        };
        self.db.catalog.set_creating_role(self.txn, self.ctx.role());
        let tag = match statement {
            Statement::CreateTableAs(create) => return self.create_table_as(create).await,
            Statement::Update(update) => return Box::pin(self.update_catalog(update)).await,
            Statement::CreateTable(create) => self.create_table(create).await.map(|()| "CREATE TABLE"),
            Statement::CreateIndex(create) => self.create_index(create).await.map(|()| "CREATE INDEX"),
            Statement::CreateSequence(create) => {
                self.create_sequence(create).await.map(|()| "CREATE SEQUENCE")
            }
            Statement::AlterSequence(alter) => self.alter_sequence(alter).await.map(|()| "ALTER SEQUENCE"),
            Statement::CreateSchema(create) => self.create_schema(create).await.map(|()| "CREATE SCHEMA"),
            Statement::CreateView(create) => self.create_view(create).await.map(|()| "CREATE VIEW"),
            Statement::CreateFunction(create) => {
                let tag = if create.procedure { "CREATE PROCEDURE" } else { "CREATE FUNCTION" };
                self.create_function(create).await.map(|()| tag)
            }
            Statement::CreateAggregate(create) => {
                self.create_aggregate(create).await.map(|()| "CREATE AGGREGATE")
            }
            Statement::CreateOperator(create) => {
                self.create_operator(create).await.map(|()| "CREATE OPERATOR")
            }
            Statement::AlterOperator(alter) => self.alter_operator(alter).await.map(|()| "ALTER OPERATOR"),
            Statement::CreateCast(create) => self.create_cast(create).await.map(|()| "CREATE CAST"),
            Statement::AlterFunction(alter) => self.alter_function(alter).await,
            Statement::CreateRule(create) => self.create_rule(create).await.map(|()| "CREATE RULE"),
            Statement::CreateTrigger(create) => self.create_trigger(create).await.map(|()| "CREATE TRIGGER"),
            Statement::CreateEventTrigger(create) => {
                self.create_event_trigger(create).await.map(|()| "CREATE EVENT TRIGGER")
            }
            Statement::AlterEventTrigger(alter) => {
                self.alter_event_trigger(alter).await.map(|()| "ALTER EVENT TRIGGER")
            }
            Statement::CreateType(create) => self.create_type(create).await.map(|()| "CREATE TYPE"),
            Statement::AlterEnum(alter) => self.alter_enum(alter).await.map(|()| "ALTER TYPE"),
            Statement::CreateDomain(create) => self.create_domain(create).await.map(|()| "CREATE DOMAIN"),
            Statement::AlterDomain(alter) => self.alter_domain(alter).await.map(|()| "ALTER DOMAIN"),
            Statement::AlterTable(alter) => self.alter_table(alter).await,
            Statement::Rename(rename) => self.rename(rename).await,
            Statement::SetSchema(set) => self.set_schema(set).await,
            Statement::SetOwner(set) => self.set_owner(set).await,
            Statement::RefreshMaterializedView(refresh) => {
                self.refresh(refresh).await.map(|()| "REFRESH MATERIALIZED VIEW")
            }
            Statement::CreateExtension(create) => {
                self.create_extension(create).await.map(|()| "CREATE EXTENSION")
            }
            Statement::CreatePublication(create) => {
                self.create_publication(create).await.map(|()| "CREATE PUBLICATION")
            }
            Statement::AlterPublication(alter) => {
                self.alter_publication(alter).await.map(|()| "ALTER PUBLICATION")
            }
            Statement::CreateSubscription(create) => {
                self.create_subscription(create).await.map(|()| "CREATE SUBSCRIPTION")
            }
            Statement::AlterSubscription(alter) => {
                self.alter_subscription(alter).await.map(|()| "ALTER SUBSCRIPTION")
            }
            Statement::Drop(drop) if drop.kind == ObjectKind::Subscription => {
                self.drop_subscription(drop).await.map(|()| "DROP SUBSCRIPTION")
            }
            Statement::CreateStatistics(create) => {
                self.create_statistics(create).await.map(|()| "CREATE STATISTICS")
            }
            Statement::AlterStatistics(alter) => {
                self.alter_statistics(alter).await.map(|()| "ALTER STATISTICS")
            }
            Statement::CreateCollation(create) => {
                self.create_collation(create).await.map(|()| "CREATE COLLATION")
            }
            Statement::CreateTextSearch(create) => self.create_text_search(create).await,
            Statement::AlterTextSearchDictionary(alter) => {
                self.alter_text_search_dictionary(alter).await.map(|()| "ALTER TEXT SEARCH DICTIONARY")
            }
            Statement::AlterTextSearchMapping(alter) => {
                self.alter_text_search_mapping(alter).await.map(|()| "ALTER TEXT SEARCH CONFIGURATION")
            }
            Statement::RefreshCollationVersion(name) => {
                self.refresh_collation(name).await.map(|()| "ALTER COLLATION")
            }
            Statement::AlterExtension(alter) => {
                Box::pin(self.alter_extension(alter)).await.map(|()| "ALTER EXTENSION")
            }
            Statement::Foreign(foreign) => {
                Box::pin(self.foreign_statement(foreign)).await.map(|()| foreign.tag())
            }
            Statement::CreatePolicy(create) => self.create_policy(create).await.map(|()| "CREATE POLICY"),
            Statement::AlterPolicy(alter) => self.alter_policy(alter).await.map(|()| "ALTER POLICY"),
            Statement::CreateRole(create) => self.create_role(create).await.map(|()| "CREATE ROLE"),
            Statement::AlterRole(alter) => self.alter_role(alter).await.map(|()| "ALTER ROLE"),
            Statement::AlterRoleSet(alter) => self.alter_role_set(alter).await.map(|()| "ALTER ROLE"),
            Statement::DropRole(drop) => self.drop_role(drop).await.map(|()| "DROP ROLE"),
            Statement::GrantRole(grant) => {
                let tag = if grant.grant { "GRANT ROLE" } else { "REVOKE ROLE" };
                self.grant_role(grant).await.map(|()| tag)
            }
            Statement::AlterDatabase(alter) => self.alter_database(alter).await.map(|()| "ALTER DATABASE"),
            Statement::Cluster(cluster) => self.cluster(cluster).await.map(|()| "CLUSTER"),
            Statement::Truncate(truncate) => {
                using_reserve(self.truncate(truncate)).await.map(|()| "TRUNCATE TABLE")
            }
            Statement::Drop(drop) => using_reserve(self.drop(drop)).await,
            Statement::Comment(comment) => self.comment(comment).await.map(|()| "COMMENT"),
            Statement::SecurityLabel(label) => {
                Box::pin(self.security_label(label)).await.map(|()| "SECURITY LABEL")
            }
            Statement::AlterCompositeType(alter) => self.alter_composite(alter).await.map(|()| "ALTER TYPE"),
            Statement::Grant(grant) => self.grant(grant).await,
            Statement::AlterDefaultPrivileges(alter) => {
                self.alter_default_privileges(alter).await.map(|()| "ALTER DEFAULT PRIVILEGES")
            }
            Statement::ReassignOwned(reassign) => {
                self.reassign_owned(reassign).await.map(|()| "REASSIGN OWNED")
            }
            Statement::DropOwned(drop) => using_reserve(self.drop_owned(drop)).await.map(|()| "DROP OWNED"),
            Statement::Discard(_) => {
                self.ctx.refuse_if_restricted("execute DISCARD")?;
                self.drop_temporary().await.map(|()| "DISCARD TEMP")
            }
            _ => Err(SqlError::unsupported("this statement")),
        };
        tag.map(Cow::Borrowed)
    }

    fn view(&mut self) -> Arc<CatalogSnapshot> {
        self.db.catalog.view(Some(self.txn))
    }

    fn find(&mut self, name: &ObjectName) -> SqlResult<Option<Relation>> {
        lookup_relation(&self.view(), self.ctx, self.ctx.local_name(name)?)
    }

    fn find_type(&mut self, name: &ObjectName) -> SqlResult<Option<Arc<sextant_catalog::TypeInfo>>> {
        lookup_type(&self.view(), self.ctx, self.ctx.local_name(name)?)
    }

    /// Returns a binder for the expressions in a definition.
    fn binder(&mut self) -> SqlResult<Binder<'_>> {
        let view = self.view();
        let scanned = self
            .uses_system_columns
            .get_or_insert_with(|| sextant_query::bind::may_mention_system_columns(self.source));
        let mut binder =
            Binder::new(self.db, self.ctx, view, &[])?.with_scanned_source(self.source, *scanned);
        binder.param_types = self.params.types.iter().copied().map(Some).collect();
        binder.resolutions = Some(self.spellings.clone());
        Ok(binder)
    }

    /// Resolves the schema in which to create an object and checks the CREATE privilege. Returns the schema's OID and the
    /// unqualified name.
    fn creation_namespace(&mut self, name: &ObjectName) -> SqlResult<(u32, String)> {
        let view = self.view();
        let name = self.ctx.local_name(name)?;
        let (schema, name) = (name.schema(), name.name());
        let namespace = match schema {
            Some(schema) => self.ctx.schema_oid_by_name(&view, schema)?.ok_or_else(|| {
                SqlError::new(sqlstate::INVALID_SCHEMA, format!("schema \"{schema}\" does not exist"))
            })?,
            None => {
                let own = view.namespace(self.ctx.temporary_schema());
                let first = self.ctx.effective_search_path(&view).find(|schema| Some(*schema) != own);
                first.ok_or_else(|| {
                    SqlError::new(sqlstate::INVALID_SCHEMA, "no schema has been selected to create in")
                })?
            }
        };
        self.require_create(namespace)?;
        if namespace == sextant_catalog::PG_CATALOG {
            let message = format!("permission denied to create \"pg_catalog.{name}\"");
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
                .detail("System catalog modifications are currently disallowed."));
        }
        Ok((namespace, name.to_owned()))
    }

    /// Checks whether a relation name is in use. If so, emits a notice and returns true with `if_not_exists`, or else fails with
    /// 42P07.
    fn is_taken(&mut self, namespace: u32, name: &str, if_not_exists: bool) -> SqlResult<bool> {
        let view = self.view();
        // A composite type also counts as a relation.
        let is_composite = view
            .find_type(namespace, name)
            .is_some_and(|info| matches!(info.kind, sextant_catalog::TypeKind::Composite(_)));
        if view.find_relation(namespace, name).is_none() && !is_composite {
            return Ok(false);
        }
        let message = format!("relation \"{name}\" already exists");
        if !if_not_exists {
            return Err(SqlError::new(sqlstate::DUPLICATE_TABLE, message));
        }
        self.notices.push(Notice::already_exists(format!("{message}, skipping")));
        Ok(true)
    }

    /// Locks a table that the current role must own, and returns its definition as of after the lock was granted.
    async fn lock(&mut self, name: &ObjectName, lock: TableLock) -> SqlResult<Arc<TableInfo>> {
        self.lock_with_check(name, lock, |ddl, table| ddl.must_own(ObjectAddress::Relation(table.oid, 0)))
            .await
    }

    /// Like [`Ddl::lock`], for a command that the MAINTAIN privilege allows too.
    async fn lock_to_maintain(&mut self, name: &ObjectName, lock: TableLock) -> SqlResult<Arc<TableInfo>> {
        self.lock_with_check(name, lock, |ddl, table| {
            ddl.must_maintain(ObjectAddress::Relation(table.oid, 0))
        })
        .await
    }

    /// Locks a table and returns its current definition. The permission check `ask` runs both before and after locking.
    async fn lock_with_check(
        &mut self,
        name: &ObjectName,
        lock: TableLock,
        ask: impl Fn(&mut Self, &TableInfo) -> SqlResult<()>,
    ) -> SqlResult<Arc<TableInfo>> {
        loop {
            let table = match self.find(name)? {
                Some(Relation::Table(table)) => table,
                Some(other) => {
                    let message = format!("\"{}\" is not a table", other.name().1);
                    return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
                }
                None => return Err(undefined_table(name)),
            };
            refuse_system(&table)?;
            ask(self, &table)?;
            self.refuse_others_temporary(&table)?;
            self.lock_oid(table.oid, lock).await?;
            // The name may now refer to another table, or to none.
            match self.find(name)? {
                Some(Relation::Table(again)) if again.oid == table.oid => {
                    ask(self, &again)?;
                    return Ok(again);
                }
                _ => {}
            }
        }
    }

    /// Generates an unused name for an index, constraint or sequence: `t_a_key`, `t_a_key1` and so on.
    fn free_name(&mut self, namespace: u32, table: &str, columns: &str, label: &str) -> String {
        let view = self.view();
        let mut names = identifiers::default_name_candidates(table, columns, label);
        names.find(|name| view.find_relation(namespace, name).is_none()).unwrap_or_default()
    }

    /// Like `free_name`, but also avoids the table's constraint names, because a constraint shares the name of its index.
    fn free_key_name(&mut self, table: &TableInfo, columns: &str, label: &str) -> String {
        let view = self.view();
        let is_free = |name: &String| {
            !table.has_constraint(name) && view.find_relation(table.namespace, name).is_none()
        };
        identifiers::default_name_candidates(&table.name, columns, label).find(is_free).unwrap_or_default()
    }
}

/// Rejects a materialized view, which is stored like a table but is not one.
fn refuse_materialized(table: &TableInfo) -> SqlResult<()> {
    if table.materialized.is_none() {
        return Ok(());
    }
    Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, format!("\"{}\" is not a table", table.name)))
}

fn no_such_type(name: &ObjectName) -> SqlError {
    sextant_query::bind::undefined_type(None, &name.parts.join("."))
}

fn undefined_schema(name: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_SCHEMA, format!("schema \"{name}\" does not exist"))
}

fn refuse_system(table: &TableInfo) -> SqlResult<()> {
    if table.is_system() {
        return Err(SqlError::new(
            sqlstate::INSUFFICIENT_PRIVILEGE,
            format!("permission denied: \"{}\" is a system catalog", table.name),
        ));
    }
    Ok(())
}
