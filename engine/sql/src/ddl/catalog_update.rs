//! Runs the few updates of system catalogs that frameworks make as the matching DDL.
//!
//! A query finds the rows and their new values, so the statement may have any FROM and WHERE clause. The binder refuses
//! all other writes to a catalog.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_catalog::LocalName;
use sextant_catalog::shown_oids::stored_oid;
use sextant_executor::{ExecCx, Node, SubplanCache};
use sextant_parser::ast::{
    Alias, AlterDatabase, AlterEnum, AlterTable, AlterTableAction, Assignment, DatabaseChange,
    DefinitionOption, EnumChange, Expr, ExprKind, FromItem, ObjectKind, ObjectName, OptionValue, Query,
    QueryBody, RelationName, Select, SourcePosition, Target, Update,
};
use sextant_tables::txn::TableLock;
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, SqlType, sqlstate, to_text};

use super::Ddl;
use super::table::create_as::SourceQuery;
use crate::routines::plain_cx;

/// The DDL that a new value of a column stands for.
#[derive(Clone, Copy)]
enum Effect {
    /// VALIDATE CONSTRAINT, or its reverse.
    Validity,
    /// ALTER DATABASE with this option.
    DatabaseOption(&'static str),
    /// ALTER TYPE ... RENAME VALUE.
    EnumLabel,
}

/// A column that a superuser may update.
struct Column {
    catalog: &'static str,
    name: &'static str,
    ty: SqlType,
    effect: Effect,
}

static COLUMNS: [Column; 5] = {
    const fn column(catalog: &'static str, name: &'static str, ty: SqlType, effect: Effect) -> Column {
        Column { catalog, name, ty, effect }
    }
    [
        column("pg_constraint", "convalidated", SqlType::BOOL, Effect::Validity),
        column("pg_database", "datallowconn", SqlType::BOOL, Effect::DatabaseOption("allow_connections")),
        column("pg_database", "datconnlimit", SqlType::INT4, Effect::DatabaseOption("connection_limit")),
        column("pg_database", "datistemplate", SqlType::BOOL, Effect::DatabaseOption("is_template")),
        column("pg_enum", "enumlabel", SqlType::TEXT, Effect::EnumLabel),
    ]
};

/// An UPDATE of a system catalog that has matching DDL.
pub(crate) struct CatalogUpdate {
    /// Returns an OID and a name that identify each row, followed by its new values.
    pub(crate) query: Query,
    columns: Vec<&'static Column>,
}

impl CatalogUpdate {
    /// Returns `None` for any other UPDATE.
    pub(crate) fn of(update: &Update) -> Option<CatalogUpdate> {
        // The query keeps the name as it is written, so the binder checks its database.
        let (table, at) = (LocalName::ignoring_database(&update.table.name), update.table.name.at);
        let key = match table.name() {
            "pg_constraint" => ["oid", "conname"],
            "pg_database" => ["oid", "datname"],
            "pg_enum" => ["enumtypid", "enumlabel"],
            _ => return None,
        };
        if !matches!(table.schema(), None | Some("pg_catalog"))
            || update.with.is_some()
            || !update.returning.is_empty()
        {
            return None;
        }
        let target = |kind| Target { value: Expr { kind, at }, alias: None };
        let alias = update.alias.as_ref().map_or(table.name(), |alias: &Alias| alias.name.as_str());
        let mut targets =
            Vec::from(key.map(|name| target(ExprKind::Column(vec![alias.to_owned(), name.to_owned()]))));
        let mut columns = Vec::new();
        for assignment in &update.assignments {
            let Assignment::Column(assigned, value) = assignment else { return None };
            let is_it = |column: &&Column| column.catalog == table.name() && column.name == assigned.name;
            let column = COLUMNS.iter().find(is_it).filter(|_| assigned.path.is_empty())?;
            let ty = sextant_parser::parse_types(column.ty.name()).ok()?.pop()?;
            targets.push(target(ExprKind::Cast { arg: Box::new(value.clone()), ty: ty.into() }));
            columns.push(column);
        }
        let own =
            FromItem::Table { relation: update.table.clone(), alias: update.alias.clone(), sample: None };
        let from = std::iter::once(own).chain(update.from.iter().cloned()).collect();
        let select = Select { targets, from, filter: update.filter.clone(), ..Select::default() };
        let body = QueryBody::Select(Box::new(select));
        let query = Query {
            with: None,
            body,
            order_by: Vec::new(),
            limit: None,
            offset: None,
            locking: Vec::new(),
            at,
        };
        Some(CatalogUpdate { query, columns })
    }
}

fn qualified(schema: &str, name: &str) -> ObjectName {
    ObjectName { parts: vec![schema.to_owned(), name.to_owned()], at: SourcePosition(0) }
}

impl Ddl<'_> {
    /// Runs an UPDATE that [`CatalogUpdate::of`] accepts, and returns its command tag.
    pub(super) async fn update_catalog(&mut self, update: &Update) -> SqlResult<Cow<'static, str>> {
        let catalog = update.table.name.name();
        let Some(update) = CatalogUpdate::of(update).filter(|_| self.view_unless_superuser().is_none())
        else {
            let message = format!("permission denied for table {catalog}");
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
        };
        let rows = self.rows_to_update(&update.query).await?;
        for ((oid, name), values) in &rows {
            for (column, value) in update.columns.iter().zip(values) {
                if value.is_null() {
                    let message = format!(
                        "null value in column \"{}\" of relation \"{catalog}\" violates not-null constraint",
                        column.name
                    );
                    return Err(SqlError::new(sqlstate::NOT_NULL_VIOLATION, message));
                }
                let text = match value {
                    Datum::Bool(truth) => truth.to_string(),
                    other => to_text(other, column.ty, &FormatContext::default()),
                };
                match column.effect {
                    Effect::Validity => {
                        Box::pin(self.mark_validated(stored_oid(*oid), name, value.is_true())).await?
                    }
                    Effect::DatabaseOption(option) => {
                        Box::pin(self.set_database_option(name, option, text)).await?
                    }
                    Effect::EnumLabel => Box::pin(self.set_enum_label(*oid, name, text)).await?,
                }
            }
        }
        Ok(Cow::Owned(format!("UPDATE {}", rows.len())))
    }

    /// Returns the new values by the OID and name of their row. A row that a join returns several times is updated once.
    async fn rows_to_update(&mut self, query: &Query) -> SqlResult<BTreeMap<(u32, String), Vec<Datum>>> {
        let source = self.source(SourceQuery::Query(query), true).await?;
        let (view, remembered) = (self.view(), SubplanCache::default());
        let ctx = self.ctx.with_catalog(view);
        let plain = plain_cx(self.db, &ctx, self.txn, &source.snapshot);
        let mut cx = ExecCx { params: self.params.values, subplan_cache: Some(&remembered), ..plain };
        let (answers, _) = source.before.start(&mut cx).await?;
        let mut cx = ExecCx { subquery_results: &answers, ..cx.reborrow() };
        let (mut node, mut rows) = (Node::instrumented(&source.plan, None), BTreeMap::new());
        while let Some(batch) = node.next_batch(&mut cx).await? {
            for row in batch.rows() {
                let key = (
                    row[0].as_i64().unwrap_or_default() as u32,
                    row[1].as_str().unwrap_or_default().to_owned(),
                );
                rows.entry(key).or_insert_with(|| row[2..].to_vec());
            }
        }
        Ok(rows)
    }

    /// Validates a constraint, or marks it as NOT VALID so that VALIDATE CONSTRAINT checks the rows again.
    async fn mark_validated(&mut self, oid: u32, name: &str, valid: bool) -> SqlResult<()> {
        let unsupported = || {
            let message =
                format!("constraint \"{name}\" is not a foreign key or check constraint of a table");
            SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
                .hint("Restrict the UPDATE by conrelid and contype. For a domain, use ALTER DOMAIN.")
        };
        let owner = self.view().constraint_owner(oid).ok_or_else(unsupported)?;
        self.lock_oid(owner, TableLock::ShareUpdateExclusive).await?;
        let table = self.view().table(owner).cloned().ok_or_else(unsupported)?;
        self.refuse_others_temporary(&table)?;
        let mut changed = (*table).clone();
        let flag = if let Some(check) = changed.checks.iter_mut().find(|check| check.oid == oid) {
            &mut check.valid
        } else if let Some(key) = changed.foreign_keys.iter_mut().find(|key| key.oid == oid) {
            &mut Arc::make_mut(key).valid
        } else {
            // Other constraints are always valid.
            return if valid { Ok(()) } else { Err(unsupported()) };
        };
        if std::mem::replace(flag, valid) == valid {
            return Ok(());
        }
        if !valid {
            return self.db.catalog.alter_table(self.txn, &table, changed).await.map(drop);
        }
        let validate = AlterTable {
            kind: ObjectKind::Table,
            if_exists: false,
            table: RelationName { name: qualified(&table.schema, &table.name), only: false },
            actions: vec![AlterTableAction::ValidateConstraint { name: name.to_owned() }],
        };
        self.alter_table(&validate).await.map(drop)
    }

    async fn set_database_option(&mut self, database: &str, option: &str, value: String) -> SqlResult<()> {
        let option = DefinitionOption {
            name: option.to_owned(),
            value: Some(OptionValue::String(value)),
            at: SourcePosition(0),
        };
        let alter =
            AlterDatabase { name: database.to_owned(), change: DatabaseChange::Options(vec![option]) };
        self.alter_database(&alter).await
    }

    async fn set_enum_label(&mut self, oid: u32, from: &str, to: String) -> SqlResult<()> {
        let view = self.view();
        let Some(info) = view.type_info(oid).filter(|_| from != to) else { return Ok(()) };
        let name = qualified(view.namespace_name(info.namespace).unwrap_or_default(), &info.name);
        self.alter_enum(&AlterEnum { name, change: EnumChange::Rename { from: from.to_owned(), to } }).await
    }
}
