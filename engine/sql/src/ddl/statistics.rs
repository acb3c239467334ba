//! CREATE, ALTER and DROP STATISTICS.

use std::sync::Arc;

use sextant_catalog::stored_expr::{Renaming, rename};
use sextant_catalog::{ExtendedStatistics, ObjectAddress, Property, TableInfo, identifiers};
use sextant_parser::ast::{AlterStatistics, CreateStatistics, ExprKind, FromItem, ObjectName};
use sextant_query::bind::{Scope, undefined_column};
use sextant_session::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, oids, sqlstate};

use super::Ddl;
use super::table::options::without_options;

fn missing(name: &ObjectName) -> SqlError {
    let message = format!("statistics object \"{}\" does not exist", identifiers::display_name(name));
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}

impl Ddl<'_> {
    pub(super) async fn create_statistics(&mut self, create: &CreateStatistics) -> SqlResult<()> {
        let [FromItem::Table { relation, .. }] = &create.from[..] else {
            return Err(SqlError::unsupported("only a single relation is allowed in CREATE STATISTICS"));
        };
        let table = self.lock(&relation.name, TableLock::ShareUpdateExclusive).await?;
        let (namespace, name) = if create.name.parts.is_empty() {
            self.require_create(table.namespace)?;
            let names = create.columns.iter().map(|one| match &one.kind {
                ExprKind::Column(names) => names.last().map_or("", String::as_str),
                _ => "expr",
            });
            (table.namespace, self.default_statistics_name(&table, &names.collect::<Vec<_>>()))
        } else {
            self.object_namespace(&create.name).await?
        };
        if self
            .view()
            .extended_statistics()
            .iter()
            .any(|one| one.namespace_oid == namespace && one.name == name)
        {
            let message = format!("statistics object \"{name}\" already exists");
            if !create.if_not_exists {
                return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
            }
            self.notices.push(Notice::already_exists(format!("{message}, skipping")));
            return Ok(());
        }
        let (mut columns, mut expressions) = (Vec::new(), Vec::new());
        for one in &create.columns {
            let ExprKind::Column(names) = &one.kind else {
                let (bound, ty) =
                    self.binder()?.bind_row_expression(one, &Scope::for_table(&table, &table.name))?;
                self.binder()?.refuse_virtual_columns(&table, &bound, "statistics objects")?;
                if matches!(ty.element().unwrap_or(ty).oid, oids::RECORD | oids::VOID)
                    || ty.is_for_type_functions()
                {
                    let message =
                        format!("expression has pseudo-type {}", self.binder()?.type_display_name(ty));
                    return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
                }
                expressions.push(self.binder()?.stored_expr_text(one)?);
                continue;
            };
            let column = names.last().map(String::as_str).unwrap_or_default();
            let n = table.column_position(column).ok_or_else(|| undefined_column(column))? as i16 + 1;
            self.refuse_virtual(&table, table.column_position(column), "statistics objects")?;
            if columns.contains(&n) {
                let message = "duplicate column name in statistics definition";
                return Err(SqlError::new(sqlstate::DUPLICATE_COLUMN, message));
            }
            columns.push(n);
        }
        if columns.len() + expressions.len() < 2 && expressions.is_empty() {
            let message = "extended statistics require at least 2 columns";
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }
        columns.sort_unstable();
        let mut kinds = String::new();
        for kind in &create.kinds {
            kinds.push(match kind.as_str() {
                "ndistinct" => 'd',
                "dependencies" => 'f',
                "mcv" => 'm',
                other => {
                    let message = format!("unrecognized statistics kind \"{other}\"");
                    return Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
                }
            });
        }
        if kinds.is_empty() && columns.len() + expressions.len() > 1 {
            kinds.push_str("dfm");
        }
        if !expressions.is_empty() {
            kinds.push('e');
        }
        let oid = self.db.catalog.allocate_oid();
        let made = ExtendedStatistics {
            oid,
            table,
            namespace_oid: namespace,
            name,
            kind_letters: kinds,
            attnums: columns,
            expressions,
        };
        // Reset the statistics target, because a dropped object with the same OID may have left one stored.
        self.store_statistics_target(&made, "").await?;
        self.db.catalog.put_object(self.txn, made.to_catalog_row()).await
    }

    /// Returns an unused name in the table's schema for a statistics object on these columns.
    fn default_statistics_name(&mut self, table: &TableInfo, columns: &[&str]) -> String {
        let all = self.view().extended_statistics();
        identifiers::default_name_candidates(&table.name, &columns.join("_"), "stat")
            .find(|name| !all.iter().any(|one| one.namespace_oid == table.namespace && one.name == *name))
            .unwrap_or_default()
    }

    /// Creates a statistics object like `original` on a new table that has columns of the same names.
    pub(super) async fn copy_statistics(
        &mut self,
        original: ExtendedStatistics,
        table: &Arc<TableInfo>,
    ) -> SqlResult<()> {
        let mut names: Vec<&str> =
            original.attnums.iter().map(|n| &*original.table.columns[*n as usize - 1].name).collect();
        let mut columns: Vec<i16> =
            names.iter().filter_map(|name| Some(table.column_position(name)? as i16 + 1)).collect();
        columns.sort_unstable();
        names.extend(original.expressions.iter().map(|_| "expr"));
        let (namespace, name) = (table.namespace, self.default_statistics_name(table, &names));
        let renaming = Renaming::Table { from: &original.table.name, to: &table.name };
        let expressions =
            original.expressions.iter().map(|text| rename(text, renaming)).collect::<SqlResult<_>>()?;
        let (oid, table) = (self.db.catalog.allocate_oid(), table.clone());
        let copy = ExtendedStatistics {
            oid,
            table,
            namespace_oid: namespace,
            name,
            kind_letters: original.kind_letters,
            attnums: columns,
            expressions,
        };
        self.db.catalog.put_object(self.txn, copy.to_catalog_row()).await
    }

    pub(super) fn statistics_named(&mut self, name: &ObjectName) -> SqlResult<Option<ExtendedStatistics>> {
        let view = self.view();
        let namespaces: Vec<u32> = match self.ctx.local_name(name)?.schema() {
            Some(schema) => self.ctx.schema_oid_by_name(&view, schema)?.into_iter().collect(),
            None => self.ctx.permanent_search_path(&view).collect(),
        };
        let all = view.extended_statistics();
        let find = |namespace: &u32| {
            all.iter().find(|one| one.namespace_oid == *namespace && one.name == name.name()).cloned()
        };
        Ok(namespaces.iter().find_map(find))
    }

    /// Resolves the target of COMMENT ON STATISTICS, which belongs to the owner of its table.
    pub(super) fn statistics_commented(&mut self, name: &ObjectName) -> SqlResult<ObjectAddress> {
        let found = self.statistics_named(name)?.ok_or_else(|| missing(name))?;
        self.must_own(ObjectAddress::Relation(found.table.oid, 0))?;
        Ok(ObjectAddress::Statistics(found.oid))
    }

    /// Executes ALTER STATISTICS ... SET STATISTICS. The target is stored but has no effect.
    pub(super) async fn alter_statistics(&mut self, alter: &AlterStatistics) -> SqlResult<()> {
        let target = self.statistics_target(alter.target)?;
        let Some(found) = self.statistics_named(&alter.name)? else {
            return self.skip_or_fail(missing(&alter.name), alter.if_exists);
        };
        self.must_own(ObjectAddress::Relation(found.table.oid, 0))?;
        self.lock_oid(found.table.oid, TableLock::ShareUpdateExclusive).await?;
        self.store_statistics_target(&found, &target).await
    }

    /// Stores the target of a statistics object, or resets it if `target` is empty.
    async fn store_statistics_target(&mut self, of: &ExtendedStatistics, target: &str) -> SqlResult<()> {
        let before = self.view().property_list(of.table.oid, 0, Property::ExtendedStatisticsTargets);
        let mut targets = without_options(before, &[of.oid.to_string()]);
        targets.extend((!target.is_empty()).then(|| format!("{}={target}", of.oid)));
        self.db
            .catalog
            .set_property(
                self.txn,
                (of.table.oid, 0),
                Property::ExtendedStatisticsTargets,
                &targets.join(","),
            )
            .await
    }
}
