//! DROP TYPE and DROP DOMAIN.

use std::sync::Arc;

use sextant_catalog::stored_expr::references_type;
use sextant_catalog::{
    CatalogSnapshot, ColumnInfo, NameResolver, ObjectAddress, Relation, TableInfo, TypeInfo,
};
use sextant_parser::ast::{Drop, ObjectKind, ObjectName, ObjectReference, SourcePosition};
use sextant_query::bind::undefined_type;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, SqlType, TypeCatalog, sqlstate};

use crate::ddl::Ddl;
use crate::ddl::cascade::dependent_objects_error;
use crate::ddl::table::typed::typed_tables_of;

/// A part of a table that depends on a type, routine or collation.
pub(crate) enum TableDependent {
    /// The whole table, because it is a typed table or its partition key depends on the object.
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
                self.skip_or_fail(error, drop.if_exists)?;
                continue;
            };
            if drop.kind == ObjectKind::Domain && info.domain().is_none() {
                let message = format!("\"{}\" is not a domain", info.name);
                return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
                    .hint("Use DROP TYPE to remove a type."));
            }
            self.must_own_or_schema(ObjectAddress::Type(info.oid), info.namespace)?;
            self.drop_type(&info, drop.cascade).await?;
        }
        Ok(())
    }

    /// Drops a locked type. Dependent objects are dropped with `cascade`, and cause error 2BP01 without it.
    pub(crate) async fn drop_type(&mut self, info: &TypeInfo, cascade: bool) -> SqlResult<()> {
        let view = self.view();
        let path = &self.ctx.session().search_path;
        let shown = |info: &TypeInfo| {
            let name = NameResolver::new(Some(&view), path).object_name(SqlType::REGTYPE, info.oid);
            format!("type {}", name.unwrap_or_else(|| TypeInfo::format_name(&info.schema, &info.name)))
        };
        let what = shown(info);
        let over = domains_over(&view, info.oid);
        let all: Vec<u32> = over.iter().map(|domain| domain.oid).chain([info.oid]).collect();
        let named = types_using(&view, &all);
        let needs = type_dependents(&view, &all);
        let of_types = over.iter().rev().chain(&named);
        let of_types = of_types.map(|other| shown(other));
        let shown: Vec<String> =
            of_types.chain(needs.iter().map(|(table, need)| need.shown(table))).collect();
        if !shown.is_empty() {
            if !cascade || !named.is_empty() {
                let lines = shown.iter().map(|one| format!("{one} depends on {what}"));
                return Err(dependent_objects_error(&what, lines));
            }
            self.note_cascade(&shown);
        }
        self.drop_dependent_routines(&all, (&what, &what), cascade).await?;
        for oid in &all {
            self.drop_dependent_views(*oid, None, &what, &[], cascade).await?;
        }
        for (table, need) in needs {
            self.drop_table_dependent(table.oid, &need).await?;
        }
        for domain in over {
            self.lock_oid(domain.oid, TableLock::AccessExclusive).await?;
            if let Some(domain) = self.view().type_info(domain.oid).cloned() {
                self.db.catalog.drop_type(self.txn, &domain).await?;
            }
        }
        self.db.catalog.drop_type(self.txn, info).await
    }

    pub(crate) async fn drop_table_dependent(&mut self, table: u32, need: &TableDependent) -> SqlResult<()> {
        self.lock_oid(table, TableLock::AccessExclusive).await?;
        // Look the table up again now that the lock is held.
        let Some(table) = self.view().table(table).cloned() else { return Ok(()) };
        let catalog = &self.db.catalog;
        match need {
            TableDependent::Table => {
                self.drop_relation(ObjectKind::Table, &name_of(&table), &[], true).await?;
            }
            TableDependent::Column(n) if !table.columns[*n].dropped => {
                self.drop_column(&name_of(&table), &table.columns[*n].name, false, true).await?;
            }
            TableDependent::Default(n) => {
                catalog.set_default(self.txn, &table, *n, None).await?;
            }
            TableDependent::Check(name) if table.checks.iter().any(|check| check.name == *name) => {
                catalog.drop_check(self.txn, &table, name).await?;
            }
            TableDependent::Index(oid) => {
                if let Some(index) = table.indexes.iter().find(|index| index.oid == *oid).cloned() {
                    catalog.drop_index(self.txn, &table, &index).await?;
                }
            }
            TableDependent::Column(_) | TableDependent::Check(_) => {}
        }
        Ok(())
    }
}

impl TableDependent {
    pub(crate) fn shown(&self, table: &TableInfo) -> String {
        match self {
            TableDependent::Table => format!("table {}", table.name),
            TableDependent::Column(n) => format!("column {} of table {}", table.columns[*n].name, table.name),
            TableDependent::Default(n) => {
                format!("default value for column {} of table {}", table.columns[*n].name, table.name)
            }
            TableDependent::Check(name) => format!("constraint {name} on table {}", table.name),
            TableDependent::Index(oid) => {
                let index = table.indexes.iter().find(|index| index.oid == *oid);
                format!("index {}", index.map_or("", |index| &index.name))
            }
        }
    }
}

fn name_of(table: &TableInfo) -> ObjectName {
    ObjectName { parts: vec![table.schema.clone(), table.name.clone()], at: SourcePosition(0) }
}

/// Returns the domains based on a type, newest first, so that each precedes its base type.
fn domains_over(view: &CatalogSnapshot, oid: u32) -> Vec<Arc<TypeInfo>> {
    let is_over = |info: &&Arc<TypeInfo>| info.oid != oid && info.is_or_has_base_type(oid);
    let mut domains: Vec<Arc<TypeInfo>> = view.types().filter(is_over).cloned().collect();
    domains.sort_by_key(|info| std::cmp::Reverse(info.oid));
    domains
}

/// Returns the other types that use one of `types` in a field or a domain expression. CASCADE does not drop these.
fn types_using(view: &CatalogSnapshot, types: &[u32]) -> Vec<Arc<TypeInfo>> {
    let names = |text: &str| types.iter().any(|oid| references_type(text, *oid));
    let is_naming = |info: &&Arc<TypeInfo>| {
        let has_field = || types.iter().any(|oid| info.uses_type(*oid));
        let names = || info.domain().is_some_and(|domain| domain.expression_texts().any(names));
        !types.contains(&info.oid) && (has_field() || names())
    };
    view.types().filter(is_naming).cloned().collect()
}

/// Returns the table parts that depend on one of `types`, oldest table first. Views are not included.
fn type_dependents(view: &CatalogSnapshot, types: &[u32]) -> Vec<(Arc<TableInfo>, TableDependent)> {
    let declared =
        |column: &ColumnInfo| column.declared.as_ref().is_some_and(|declared| types.contains(&declared.oid));
    let tables = types.iter().flat_map(|oid| typed_tables_of(view, *oid));
    let mut needs: Vec<(Arc<TableInfo>, TableDependent)> =
        tables.map(|table| (table, TableDependent::Table)).collect();
    needs.extend(table_dependents(
        view,
        &|text| types.iter().any(|oid| references_type(text, *oid)),
        &declared,
    ));
    needs
}

/// Returns the table parts, such as constraints, for whose stored SQL text the predicate `names` returns true.
pub(crate) fn dependents_by_text(
    view: &CatalogSnapshot,
    names: &dyn Fn(&str) -> bool,
) -> Vec<(Arc<TableInfo>, TableDependent)> {
    table_dependents(view, names, &|_| false)
}

pub(crate) fn table_dependents(
    view: &CatalogSnapshot,
    keeps: &dyn Fn(&str) -> bool,
    declared: &dyn Fn(&ColumnInfo) -> bool,
) -> Vec<(Arc<TableInfo>, TableDependent)> {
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
) -> Vec<TableDependent> {
    let mut key_columns = table.partitioning.iter().flat_map(|by| &by.keys).filter_map(|key| key.column());
    if table.partition_key_texts().any(keeps) || key_columns.any(|n| declared(&table.columns[n])) {
        return vec![TableDependent::Table];
    }
    let mut found = Vec::new();
    for (n, column) in table.live_columns() {
        let text = column.default.as_deref().unwrap_or_default();
        match () {
            () if declared(column) || (column.generated && keeps(text)) => {
                found.push(TableDependent::Column(n))
            }
            () if keeps(text) => found.push(TableDependent::Default(n)),
            () => {}
        }
    }
    let checks = table.checks.iter().filter(|check| keeps(&check.condition));
    found.extend(checks.map(|check| TableDependent::Check(check.name.clone())));
    let indexes = table.indexes.iter().filter(|index| index.expression_texts().any(keeps));
    found.extend(indexes.map(|index| TableDependent::Index(index.oid)));
    found
}
