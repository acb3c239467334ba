//! DDL: names resolved, locks taken, the catalog changed.
//!
//! | module | statements |
//! | --- | --- |
//! | `create_table`, `like`, `create_as`, `index`, `view`, `sequence`, `schema` | CREATE of these |
//! | `partition`, `partition_index` | partitioned tables, and their indexes |
//! | `locks` | locks, and starting again after other DDL has committed |
//! | `inherit`, `alter_below`, `drop_below` | tables that inherit others; what becomes of the tables below one |
//! | `materialized` | materialized views |
//! | `temporary` | what lasts as long as its session |
//! | `options`, `view_options`, `operator_class` | what is said about storage, views and indexes |
//! | `alter`, `column`, `identity`, `column_type`, `retype`, `drop_column`, `check`, `foreign_key`, `constraint`, `rename` | ALTER TABLE |
//! | `type_enum`, `type_label`, `composite`, `domain`, `type_drop` | types |
//! | `routine`, `aggregate`, `operator`, `cast` | functions, procedures, aggregates, operators, conversions |
//! | `trigger`, `rule` | triggers, rules |
//! | `definition` | the functions and types that these name |
//! | `grant`, `grant_later`, `owner`, `owned` | rights, and whose everything is |
//! | `allowed` | what the session's role may do |
//! | `object`, `comment` | RENAME, SET SCHEMA, OWNER TO, COMMENT of everything |
//! | `drop`, `missing`, `truncate` | DROP, TRUNCATE |
//! | `role`, `membership`, `role_setting` | roles, who is in which, what their sessions begin with |
//! | `database` | databases |
//! | `policy` | row-level security |
//! | `extension`, `statistics` | extensions, extended statistics |
//! | `collation` | collations, and what COLLATE says |
//! | `concurrent`, `reindex`, `reindex_beside` | what has transactions of its own, or no plan |
//!
//! What must hold: a relation is described anew after its lock was had, because whoever held it before may have
//! changed it.

mod cascade;
mod collation;
mod comment;
mod database;
mod drop;
mod event_trigger;
mod extension;
mod index;
mod large_object;
mod locks;
mod materialized;
mod missing;
mod object;
mod policy;
mod privileges;
mod rename;
mod routine;
mod rule;
mod schema;
mod sequence;
mod statistics;
mod table;
mod trigger;
mod trigger_state;
mod types;
mod view;
mod view_options;

use std::borrow::Cow;
use std::sync::Arc;

pub(crate) use database::{change_databases, rename_database};
pub(crate) use index::concurrent::{create_concurrently, drop_concurrently};
pub use index::reindex::{reindex, reindex_all};
pub use index::reindex_concurrently::reindex_concurrently;
pub(crate) use routine::body::check_sql_body;
use sextant_catalog::deferred::Deferred;
use sextant_catalog::stored_expr::Spellings;
use sextant_catalog::{CatalogView, Commented, Relation, TableInfo, identifiers};
use sextant_parser::ast::{ObjectName, Statement};
use sextant_query::bind::{Binder, Use, Variables, find_relation, undefined_table};
use sextant_query::session::audit;
use sextant_query::{Notice, OpenDatabase, SessionContext};
use sextant_tables::txn::{TableLock, Transaction};
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};
use sextant_volume::BoxFuture;
pub(crate) use table::temporary::{before_commit, drop_leftovers};
pub use table::temporary::{drop_temporary, has_temporary};

use self::locks::{Attempt, run_attempts};

/// A DDL statement being run.
struct Ddl<'a> {
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: &'a mut Transaction,
    notices: &'a mut Vec<Notice>,
    /// The text that the places in the statement refer to.
    source: &'a str,
    params: Params<'a>,
    /// ONLY: the table's partitions stay as they are.
    alone: bool,
    /// How the dates and times in `source` were read.
    spellings: Spellings,
    /// `None` where the statement cannot start again.
    attempt: Option<Attempt>,
}

impl<'a> Ddl<'a> {
    /// One without a text.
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
            params: Params::default(),
            alone: false,
            spellings: Spellings::default(),
            attempt: None,
        }
    }
}

/// A statement with the text that its places refer to, and its parameters.
#[derive(Clone, Copy)]
pub(crate) struct Given<'a> {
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
    /// The variable that each parameter stands for.
    pub(crate) used: &'a [Use],
}

/// Runs a DDL statement; its command tag.
pub(crate) fn run<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: &'a mut Transaction,
    given: Given<'a>,
    notices: &'a mut Vec<Notice>,
) -> BoxFuture<'a, SqlResult<Cow<'static, str>>> {
    // A statement may have others in it.
    Box::pin(async move {
        let noted = audit::begin(db, ctx, txn, given.statement);
        let done = run_watched(db, ctx, txn, given, notices).await;
        if let Some(number) = noted {
            audit::end(txn, number, &done);
        }
        done
    })
}

/// The same as part of another statement, which event triggers see as one.
fn run_part<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: &'a mut Transaction,
    given: Given<'a>,
    notices: &'a mut Vec<Notice>,
) -> BoxFuture<'a, SqlResult<Cow<'static, str>>> {
    Box::pin(run_attempts(db, ctx, txn, given, notices))
}

async fn run_watched(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    txn: &mut Transaction,
    given: Given<'_>,
    notices: &mut Vec<Notice>,
) -> SqlResult<Cow<'static, str>> {
    let watched = event_trigger::begin(db, ctx, txn, given.statement).await?;
    let tag = run_attempts(db, ctx, txn, given, notices).await?;
    if let Some(watched) = watched {
        watched.end(db, ctx, txn).await?;
    }
    Ok(tag)
}

impl Ddl<'_> {
    /// Runs a statement; its command tag.
    async fn run(&mut self, statement: &Statement) -> SqlResult<Cow<'static, str>> {
        self.alone = match statement {
            Statement::AlterTable(alter) => alter.table.only,
            Statement::CreateIndex(create) => create.table.only,
            _ => false,
        };
        self.db.catalog.make_as(self.txn, self.ctx.role());
        let tag = match statement {
            Statement::CreateTableAs(create) => return self.create_table_as(create).await,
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
            Statement::CreateStatistics(create) => {
                self.create_statistics(create).await.map(|()| "CREATE STATISTICS")
            }
            Statement::AlterStatistics(alter) => {
                self.alter_statistics(&alter.name, alter.if_exists).map(|()| "ALTER STATISTICS")
            }
            Statement::CreateCollation(create) => {
                self.create_collation(create).await.map(|()| "CREATE COLLATION")
            }
            Statement::RefreshCollationVersion(name) => {
                self.refresh_collation(name).await.map(|()| "ALTER COLLATION")
            }
            Statement::AlterExtension(alter) => self.alter_extension(alter).map(|()| "ALTER EXTENSION"),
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
            Statement::Truncate(truncate) => self.truncate(truncate).await.map(|()| "TRUNCATE TABLE"),
            Statement::Drop(drop) => self.drop(drop).await,
            Statement::Comment(comment) => self.comment(comment).await.map(|()| "COMMENT"),
            Statement::AlterCompositeType(alter) => self.alter_composite(alter).await.map(|()| "ALTER TYPE"),
            Statement::Grant(grant) => self.grant(grant).await,
            Statement::AlterDefaultPrivileges(alter) => {
                self.grant_later(alter).await.map(|()| "ALTER DEFAULT PRIVILEGES")
            }
            Statement::ReassignOwned(reassign) => {
                self.reassign_owned(reassign).await.map(|()| "REASSIGN OWNED")
            }
            Statement::DropOwned(drop) => self.drop_owned(drop).await.map(|()| "DROP OWNED"),
            Statement::Discard(_) => self.drop_temporary().await.map(|()| "DISCARD TEMP"),
            _ => Err(SqlError::unsupported("this statement")),
        };
        tag.map(Cow::Borrowed)
    }

    fn view(&mut self) -> Arc<CatalogView> {
        self.db.catalog.view(Some(self.txn))
    }

    fn find(&mut self, name: &ObjectName) -> SqlResult<Option<Relation>> {
        find_relation(&self.view(), self.ctx, name.schema(), name.name())
    }

    /// A binder for the expressions of a definition.
    fn binder(&mut self) -> SqlResult<Binder<'_>> {
        let view = self.view();
        let mut binder = Binder::new(self.db, self.ctx, view, &[])?.of_text(self.source);
        binder.params = self.params.types.iter().copied().map(Some).collect();
        binder.spellings = Some(self.spellings.clone());
        Ok(binder)
    }

    /// The schema to create something in, and the name there.
    fn place(&mut self, name: &ObjectName) -> SqlResult<(u32, String)> {
        let view = self.view();
        let (schema, name) = (name.schema(), name.name());
        let namespace = match schema {
            Some(schema) => self.ctx.schema_named(&view, schema)?.ok_or_else(|| {
                SqlError::new(sqlstate::INVALID_SCHEMA, format!("schema \"{schema}\" does not exist"))
            })?,
            None => {
                let own = view.namespace(self.ctx.temporary_schema());
                let first = self.ctx.path(&view).find(|schema| Some(*schema) != own);
                first.ok_or_else(|| {
                    SqlError::new(sqlstate::INVALID_SCHEMA, "no schema has been selected to create in")
                })?
            }
        };
        self.ctx.may_create_in(&view, namespace)?;
        if namespace == sextant_catalog::PG_CATALOG {
            let message = format!("permission denied to create \"pg_catalog.{name}\"");
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
                .detail("System catalog modifications are currently disallowed."));
        }
        Ok((namespace, name.to_owned()))
    }

    /// True when the name is taken and that is all right, said in a notice; 42P07 when it is not all right.
    fn is_taken(&mut self, namespace: u32, name: &str, if_not_exists: bool) -> SqlResult<bool> {
        if self.view().find(namespace, name).is_none() {
            return Ok(false);
        }
        let message = format!("relation \"{name}\" already exists");
        if !if_not_exists {
            return Err(SqlError::new(sqlstate::DUPLICATE_TABLE, message));
        }
        self.notices.push(Notice::skipping(format!("{message}, skipping")));
        Ok(true)
    }

    /// Locks a table to change it, which is for its owner, and describes it as it is then.
    async fn lock(&mut self, name: &ObjectName, lock: TableLock) -> SqlResult<Arc<TableInfo>> {
        self.lock_if(name, lock, |ddl, table| ddl.must_own(Commented::Relation(table.oid, 0))).await
    }

    /// The same where another question says whether it may be locked; it is asked before and after.
    async fn lock_if(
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
            self.lock_oid(table.oid, lock).await?;
            // The name may stand for another table now, or for none.
            match self.find(name)? {
                Some(Relation::Table(again)) if again.oid == table.oid => {
                    ask(self, &again)?;
                    return Ok(again);
                }
                _ => {}
            }
        }
    }

    /// A name for an index, constraint or sequence that is not taken: `t_a_key`, `t_a_key1` ...
    fn free_name(&mut self, namespace: u32, table: &str, columns: &str, label: &str) -> String {
        let view = self.view();
        let mut names = identifiers::made_up(table, columns, label);
        names.find(|name| view.find(namespace, name).is_none()).unwrap_or_default()
    }

    /// The same for the index of a constraint, which has its name: no other constraint of the table may have that.
    fn free_key_name(&mut self, table: &TableInfo, columns: &str, label: &str) -> String {
        let view = self.view();
        let is_free =
            |name: &String| !table.has_constraint(name) && view.find(table.namespace, name).is_none();
        identifiers::made_up(&table.name, columns, label).find(is_free).unwrap_or_default()
    }
}

/// A table of which something is still to be asked is not changed.
fn refuse_pending(what: &str, table: &TableInfo, txn: &Transaction) -> SqlResult<()> {
    match txn.attached::<Deferred>() {
        Some(deferred) if deferred.concerns(table.oid) => {
            let message = format!("cannot {what} \"{}\" because it has pending trigger events", table.name);
            Err(SqlError::new(sqlstate::OBJECT_IN_USE, message))
        }
        _ => Ok(()),
    }
}

/// A materialized view is stored as a table is, and none.
fn refuse_materialized(table: &TableInfo) -> SqlResult<()> {
    if table.materialized.is_none() {
        return Ok(());
    }
    Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, format!("\"{}\" is not a table", table.name)))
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
