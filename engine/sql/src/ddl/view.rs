//! CREATE VIEW, and the handling of views that depend on a dropped or altered object.

use std::borrow::Cow;
use std::sync::Arc;

use sextant_catalog::{
    CatalogSnapshot, ColumnInfo, FIRST_USER_OID, ObjectAddress, ObjectId, Relation, ViewDefinition, ViewInfo,
};
use sextant_parser::ast::{
    CommonTableExpr, CreateView, Expr, ExprKind, FromItem, ObjectName, Query, QueryBody, RelationName,
    Select, Statement, Target, With,
};
use sextant_query::bind::view_columns;
use sextant_tables::txn::TableLock;
use sextant_values::collation::DEFAULT_COLLATION;
use sextant_values::{SqlError, SqlResult, SqlType, oids, sqlstate};

use super::Ddl;
use super::table::create_as::domain_of_column;
use super::view_options::{check_option, view_options};
use crate::prepare::lock_tables;

impl Ddl<'_> {
    pub(super) async fn create_view(&mut self, create: &CreateView) -> SqlResult<()> {
        refuse_locking(&create.query)?;
        let options = view_options(Vec::new(), &create.options, create.check)?;
        let query =
            if create.recursive { Cow::Owned(recursive(create)?) } else { Cow::Borrowed(&*create.query) };
        let persistence = self.persistence_of_view(create, &query)?;
        let (namespace, name) = self.creation_namespace_for(persistence, &create.name).await?;
        if self.view().find_type(namespace, &name).is_some() {
            self.refuse_type_name(namespace, &name)?;
        }
        loop {
            let view = self.view();
            let version = view.version;
            let mut binder = self.binder()?;
            binder.describe_only = true;
            let bound = sextant_resources::interruptible(|| binder.bind_view_query(&query))?;
            // The new view depends on the relations that it names, not on their partitions or base tables.
            let is_named =
                |oid: u32| bound.as_ref().map_or(true, |(_, meant)| meant.iter().any(|one| one.oid == oid));
            let tables: Vec<(u32, TableLock)> = binder
                .table_locks
                .iter()
                .filter(|(oid, _)| *oid >= FIRST_USER_OID && is_named(*oid))
                .filter(|(oid, _)| !matches!(view.relation(*oid), Some(Relation::Sequence(_))))
                .copied()
                .collect();
            let old = view.find_relation(namespace, &name).cloned();
            lock_tables(self.txn, &tables).await?;
            if let Some(old) = old.as_ref().filter(|_| create.or_replace) {
                self.must_own_relation(old)?;
                self.lock_oid(old.oid(), TableLock::AccessExclusive).await?;
            }
            self.txn.begin_statement();
            // Bind the query again if DDL committed during the lock wait, because its meaning may have
            // changed.
            if self.view().version != version {
                continue;
            }
            let (bound, meant) = bound?;
            self.check_column_type_usage(&bound.columns)?;
            let mut columns = view_columns(&bound.columns, &create.columns)?;
            for (n, column) in columns.iter_mut().enumerate() {
                column.declared = domain_of_column(&bound.columns[n], bound.domains.get(n), &view)?;
                self.lock_used_type(column.declared.as_ref()).await?;
                column.ty.typmod = column.domain().map_or(column.ty.typmod, |domain| domain.base.typmod);
            }
            let definition = ViewDefinition::new(&self.spellings.with_normalized_literals(&query), meant)?;
            if check_option(&options).is_some() {
                self.require_auto_updatable(&columns, &definition)?;
            }
            return match old {
                Some(Relation::View(old)) if create.or_replace => {
                    let binder = self.binder()?;
                    refuse_change(&view, &old.columns, &columns, &|ty| match ty.is_enum()
                        || ty.is_user_range()
                    {
                        true => binder.type_display_name(ty),
                        false => ty.name_with_modifier(),
                    })?;
                    let definition = Arc::new(definition);
                    for (column, old) in columns.iter_mut().zip(&old.columns) {
                        column.default.clone_from(&old.default);
                    }
                    let has_grown = columns.len() > old.columns.len();
                    let changed = ViewInfo { columns, definition, options, ..(*old).clone() };
                    self.db.catalog.alter_view(self.txn, changed).await?;
                    if has_grown { self.move_row_fields(view, old.oid).await } else { Ok(()) }
                }
                Some(_) if create.or_replace => {
                    Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, format!("\"{name}\" is not a view")))
                }
                _ => {
                    self.is_taken(namespace, &name, false)?;
                    let new = (definition, options);
                    self.db.catalog.create_view(self.txn, (namespace, name), columns, new).await
                }
            };
        }
    }

    /// Locks a view and returns its current definition, or `None` if the name does not refer to a view.
    pub(super) async fn lock_view(&mut self, name: &ObjectName) -> SqlResult<Option<Arc<ViewInfo>>> {
        while let Some(Relation::View(view)) = self.find(name)? {
            refuse_system_view(&view)?;
            self.must_own(ObjectAddress::Relation(view.oid, 0))?;
            self.lock_oid(view.oid, TableLock::AccessExclusive).await?;
            if let Some(Relation::View(again)) = self.find(name)?
                && again.oid == view.oid
            {
                self.txn.begin_statement();
                self.must_own(ObjectAddress::Relation(view.oid, 0))?;
                return Ok(Some(again));
            }
        }
        Ok(None)
    }

    pub(super) async fn rename_view(&mut self, view: &ViewInfo, to: &str) -> SqlResult<()> {
        self.is_taken(view.namespace, to, false)?;
        self.refuse_type_name(view.namespace, to)?;
        let changed = ViewInfo { name: to.to_owned(), ..view.clone() };
        self.db.catalog.alter_view(self.txn, changed).await
    }

    pub(super) async fn rename_view_column(
        &mut self,
        view: &ViewInfo,
        from: &str,
        to: &str,
    ) -> SqlResult<()> {
        let mut changed = view.clone();
        if changed.columns.iter().any(|c| c.name == to) {
            let message = format!("column \"{to}\" of relation \"{}\" already exists", view.name);
            return Err(SqlError::new(sqlstate::DUPLICATE_COLUMN, message));
        }
        let column = changed.columns.iter_mut().find(|c| c.name == from).ok_or_else(|| {
            SqlError::new(sqlstate::UNDEFINED_COLUMN, format!("column \"{from}\" does not exist"))
        })?;
        to.clone_into(&mut column.name);
        let before = self.view();
        self.rename_row_field(view.oid, from, to).await?;
        self.db.catalog.alter_view(self.txn, changed).await?;
        self.check_rules_after_rename(&before, view.oid, from)
    }

    /// Rejects changing the type of a column (0A000) if a view, rule, policy, trigger or function body uses it.
    pub(super) fn refuse_column_in_use(&mut self, oid: u32, n: usize, name: &str) -> SqlResult<()> {
        let catalog = self.view();
        for edge in catalog.dependents(ObjectId::Column(oid, n)) {
            let usage = match edge.dependent {
                ObjectId::Rule(..) => "by a view or rule",
                ObjectId::Policy(..) => "in a policy definition",
                ObjectId::Trigger(..) => "in a trigger definition",
                ObjectId::PublishedTable(..) => "by a publication WHERE clause",
                ObjectId::Routine(_) => "by a function or procedure",
                _ => continue,
            };
            return Err(SqlError::new(
                sqlstate::FEATURE_NOT_SUPPORTED,
                format!("cannot alter type of a column used {usage}"),
            )
            .detail(format!("{} depends on column \"{name}\"", self.describe(&catalog, edge.dependent))));
        }
        Ok(())
    }
}

pub(super) fn refuse_system_view(view: &ViewInfo) -> SqlResult<()> {
    if view.oid >= FIRST_USER_OID {
        return Ok(());
    }
    let message = format!("permission denied: \"{}\" is a system view", view.name);
    Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message))
}

/// Fails with 42P16 unless the new columns start with all of the old columns.
fn refuse_change(
    catalog: &CatalogSnapshot,
    old: &[ColumnInfo],
    new: &[ColumnInfo],
    spelled: &dyn Fn(SqlType) -> String,
) -> SqlResult<()> {
    let refused = |message: String| SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message);
    if new.len() < old.len() {
        return Err(refused("cannot drop columns from view".to_owned()));
    }
    for (old, new) in old.iter().zip(new) {
        if old.name != new.name {
            let message = format!("cannot change name of view column \"{}\" to \"{}\"", old.name, new.name);
            return Err(refused(message)
                .hint("Use ALTER VIEW ... RENAME COLUMN ... to change name of view column instead."));
        }
        // Only base types are compared, because a view of an earlier release does not record its domains. It
        // may also lack a domain's length or precision.
        let typmod = if new.domain().is_some() && old.domain().is_none() && old.ty.typmod < 0 {
            -1
        } else {
            new.ty.typmod
        };
        if old.ty.with_collation(new.ty.collation) != (SqlType { typmod, ..new.ty }) {
            return Err(refused(format!(
                "cannot change data type of view column \"{}\" from {} to {}",
                old.name,
                spelled(old.ty),
                spelled(new.ty)
            )));
        }
        let [from, to] = [old, new].map(|column| column.ty.collation.oid.max(DEFAULT_COLLATION));
        if from != to && old.ty.oid != oids::NAME {
            let [from, to] = [from, to].map(|oid| catalog.collation_name(oid).unwrap_or_default().1);
            return Err(refused(format!(
                "cannot change collation of view column \"{}\" from \"{from}\" to \"{to}\"",
                old.name
            )));
        }
    }
    Ok(())
}

pub(super) fn refuse_locking(query: &Query) -> SqlResult<()> {
    match query.locking.is_empty() {
        true => Ok(()),
        false => Err(SqlError::unsupported("a view with FOR UPDATE")),
    }
}

/// Expands `CREATE RECURSIVE VIEW v (a) AS q` to the query `WITH RECURSIVE v (a) AS (q) SELECT a FROM v`.
fn recursive(create: &CreateView) -> SqlResult<Query> {
    let (name, at) = (create.name.name().to_owned(), create.query.at);
    if create.columns.is_empty() {
        return Err(SqlError::syntax("CREATE RECURSIVE VIEW requires a column list"));
    }
    let column = |column: &String| Target {
        value: Expr { kind: ExprKind::Column(vec![column.clone()]), at },
        alias: None,
    };
    let own = CommonTableExpr {
        name: name.clone(),
        columns: create.columns.clone(),
        materialized: None,
        statement: Box::new(Statement::Query(create.query.clone())),
        search: None,
        cycle: None,
        at,
    };
    let relation = RelationName { name: ObjectName { parts: vec![name], at }, only: false };
    let select = Select {
        targets: create.columns.iter().map(column).collect(),
        from: vec![FromItem::Table { relation, alias: None, sample: None }],
        ..Select::default()
    };
    Ok(Query {
        with: Some(With { recursive: true, queries: vec![own], at }),
        body: QueryBody::Select(Box::new(select)),
        order_by: Vec::new(),
        limit: None,
        offset: None,
        locking: Vec::new(),
        at,
    })
}
