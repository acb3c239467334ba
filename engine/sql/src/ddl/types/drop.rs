//! DROP TYPE and DROP DOMAIN.

use std::sync::Arc;

use sextant_catalog::stored_expr::names_type;
use sextant_catalog::{CatalogView, ColumnInfo, Commented, Names, Relation, TableInfo, TypeInfo};
use sextant_parser::ast::{At, Drop, ObjectKind, ObjectName, ObjectReference};
use sextant_query::bind::undefined_type;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, SqlType, TypeCatalog, sqlstate};

use crate::ddl::Ddl;
use crate::ddl::cascade::others_depend;
use crate::ddl::table::typed::typed;

/// A part of a table that depends on a type, routine or collation.
pub(crate) enum Need {
    /// The whole table, because it is a typed table or its partition key has the dependency.
    Table,
    Column(usize),
    Default(usize),
    Check(String),
    Index(u32),
}

impl Ddl<'_> {
    pub(crate) async fn drop_types(&mut self, drop: &Drop) -> SqlResult<()> {
        for object in &drop.objects {
            let ObjectReference::Type(ty) = object else { continue };
            let name = &ty.name;
            let Some(info) = self.lock_type(name, TableLock::AccessExclusive).await? else {
                let error = undefined_type(name.schema(), name.name());
                self.skip_or(error, drop.if_exists)?;
                continue;
            };
            if drop.kind == ObjectKind::Domain && info.domain().is_none() {
                let message = format!("\"{}\" is not a domain", info.name);
                return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
                    .hint("Use DROP TYPE to remove a type."));
            }
            self.must_own_or_schema(Commented::Type(info.oid), info.namespace)?;
            self.drop_type(&info, drop.cascade).await?;
        }
        Ok(())
    }

    /// Drops a locked type. Dependent objects are dropped with `cascade`, and cause error 2BP01 without it.
    pub(crate) async fn drop_type(&mut self, info: &TypeInfo, cascade: bool) -> SqlResult<()> {
        let view = self.view();
        let path = &self.ctx.session().search_path;
        let shown = |info: &TypeInfo| {
            let name = Names::new(Some(&view), path).object_name(SqlType::REGTYPE, info.oid);
            format!("type {}", name.unwrap_or_else(|| TypeInfo::spelled(&info.schema, &info.name)))
        };
        let what = shown(info);
        let over = over(&view, info.oid);
        let all: Vec<u32> = over.iter().map(|domain| domain.oid).chain([info.oid]).collect();
        let named = naming(&view, &all);
        let needs = needs(&view, &all);
        let of_types = over.iter().rev().chain(&named);
        let of_types = of_types.map(|other| shown(other));
        let shown: Vec<String> =
            of_types.chain(needs.iter().map(|(table, need)| need.shown(table))).collect();
        if !shown.is_empty() {
            if !cascade || !named.is_empty() {
                let lines = shown.iter().map(|one| format!("{one} depends on {what}"));
                return Err(others_depend(&what, lines));
            }
            self.note_cascade(&shown);
        }
        self.release_routines(&all, (&what, &what), cascade).await?;
        for oid in &all {
            self.release_views(*oid, None, &what, &[], cascade).await?;
        }
        for (table, need) in needs {
            self.release_need(table.oid, &need).await?;
        }
        for domain in over {
            self.lock_oid(domain.oid, TableLock::AccessExclusive).await?;
            if let Some(domain) = self.view().type_info(domain.oid).cloned() {
                self.db.catalog.drop_type(self.txn, &domain).await?;
            }
        }
        self.db.catalog.drop_type(self.txn, info).await
    }

    pub(crate) async fn release_need(&mut self, table: u32, need: &Need) -> SqlResult<()> {
        self.lock_oid(table, TableLock::AccessExclusive).await?;
        // Look the table up again now that the lock is held.
        let Some(table) = self.view().table(table).cloned() else { return Ok(()) };
        let catalog = &self.db.catalog;
        match need {
            Need::Table => {
                self.drop_relation(ObjectKind::Table, &name_of(&table), &[], true).await?;
            }
            Need::Column(n) if !table.columns[*n].dropped => {
                self.drop_column(&name_of(&table), &table.columns[*n].name, false, true).await?;
            }
            Need::Default(n) => {
                catalog.set_default(self.txn, &table, *n, None).await?;
            }
            Need::Check(name) if table.checks.iter().any(|check| check.name == *name) => {
                catalog.drop_check(self.txn, &table, name).await?;
            }
            Need::Index(oid) => {
                if let Some(index) = table.indexes.iter().find(|index| index.oid == *oid).cloned() {
                    catalog.drop_index(self.txn, &table, &index).await?;
                }
            }
            Need::Column(_) | Need::Check(_) => {}
        }
        Ok(())
    }
}

impl Need {
    pub(crate) fn shown(&self, table: &TableInfo) -> String {
        match self {
            Need::Table => format!("table {}", table.name),
            Need::Column(n) => format!("column {} of table {}", table.columns[*n].name, table.name),
            Need::Default(n) => {
                format!("default value for column {} of table {}", table.columns[*n].name, table.name)
            }
            Need::Check(name) => format!("constraint {name} on table {}", table.name),
            Need::Index(oid) => {
                let index = table.indexes.iter().find(|index| index.oid == *oid);
                format!("index {}", index.map_or("", |index| &index.name))
            }
        }
    }
}

fn name_of(table: &TableInfo) -> ObjectName {
    ObjectName { parts: vec![table.schema.clone(), table.name.clone()], at: At(0) }
}

/// Returns the domains based on a type, newest first, so that each precedes its base type.
fn over(view: &CatalogView, oid: u32) -> Vec<Arc<TypeInfo>> {
    let is_over = |info: &&Arc<TypeInfo>| info.oid != oid && info.is_over(oid);
    let mut domains: Vec<Arc<TypeInfo>> = view.types().filter(is_over).cloned().collect();
    domains.sort_by_key(|info| std::cmp::Reverse(info.oid));
    domains
}

/// Returns the other types that use one of `types` in a field or a domain expression. CASCADE does not drop these.
fn naming(view: &CatalogView, types: &[u32]) -> Vec<Arc<TypeInfo>> {
    let names = |text: &str| types.iter().any(|oid| names_type(text, *oid));
    let is_naming = |info: &&Arc<TypeInfo>| {
        let has_field = || types.iter().any(|oid| info.uses(*oid));
        let names = || info.domain().is_some_and(|domain| domain.texts().any(names));
        !types.contains(&info.oid) && (has_field() || names())
    };
    view.types().filter(is_naming).cloned().collect()
}

/// Returns the table parts that depend on one of `types`, oldest table first. Views are not included.
fn needs(view: &CatalogView, types: &[u32]) -> Vec<(Arc<TableInfo>, Need)> {
    let declared =
        |column: &ColumnInfo| column.declared.as_ref().is_some_and(|declared| types.contains(&declared.oid));
    let tables = types.iter().flat_map(|oid| typed(view, *oid));
    let mut needs: Vec<(Arc<TableInfo>, Need)> = tables.map(|table| (table, Need::Table)).collect();
    needs.extend(of_tables(view, &|text| types.iter().any(|oid| names_type(text, *oid)), &declared));
    needs
}

/// Returns the table parts whose stored SQL text satisfies `names`.
pub(crate) fn needs_of(view: &CatalogView, names: &dyn Fn(&str) -> bool) -> Vec<(Arc<TableInfo>, Need)> {
    of_tables(view, names, &|_| false)
}

pub(crate) fn of_tables(
    view: &CatalogView,
    keeps: &dyn Fn(&str) -> bool,
    declared: &dyn Fn(&ColumnInfo) -> bool,
) -> Vec<(Arc<TableInfo>, Need)> {
    let mut tables: Vec<&Arc<TableInfo>> = view
        .relations()
        .filter_map(|relation| match relation {
            Relation::Table(table) => Some(table),
            _ => None,
        })
        .collect();
    tables.sort_by_key(|table| table.oid);
    let each = |table: &Arc<TableInfo>| {
        let found = of_table(table, keeps, declared).into_iter();
        found.map(|need| (table.clone(), need)).collect::<Vec<_>>()
    };
    tables.into_iter().flat_map(each).collect()
}

fn of_table(
    table: &TableInfo,
    keeps: &dyn Fn(&str) -> bool,
    declared: &dyn Fn(&ColumnInfo) -> bool,
) -> Vec<Need> {
    let mut key_columns = table.partitioning.iter().flat_map(|by| &by.keys).filter_map(|key| key.column());
    if table.partition_key_texts().any(keeps) || key_columns.any(|n| declared(&table.columns[n])) {
        return vec![Need::Table];
    }
    let mut found = Vec::new();
    for (n, column) in table.live_columns() {
        let text = column.default.as_deref().unwrap_or_default();
        match () {
            () if declared(column) || (column.generated && keeps(text)) => found.push(Need::Column(n)),
            () if keeps(text) => found.push(Need::Default(n)),
            () => {}
        }
    }
    let checks = table.checks.iter().filter(|check| keeps(&check.condition));
    found.extend(checks.map(|check| Need::Check(check.name.clone())));
    let indexes = table.indexes.iter().filter(|index| index.texts().any(keeps));
    found.extend(indexes.map(|index| Need::Index(index.oid)));
    found
}
