//! ALTER TABLE ... ALTER COLUMN TYPE.

use std::sync::Arc;

use sextant_catalog::{
    CatalogSnapshot, ColumnInfo, IndexClauses, IndexColumn, IndexInfo, OperatorClass, TableInfo, stored_expr,
};
use sextant_expr::Expr;
use sextant_parser::ast;
use sextant_parser::ast::{AlterTableAction as Action, ObjectName};
use sextant_query::bind::ResolvedType;
use sextant_tables::txn::TableLock;
use sextant_values::collation::DEFAULT_COLLATION;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::foreign_key::check_foreign_key_types;
use super::partition::refuse_partition_key_column;
use super::retype::compares_alike;
use crate::ddl::Ddl;
use crate::ddl::index::operator_class::check_retyped_class;
use crate::ddl::index::vectors;
use crate::ddl::sequence::{Options, check_identity_type};

/// The clauses of one ALTER COLUMN TYPE action.
#[derive(Clone, Copy)]
pub(crate) struct NewType<'t> {
    /// The 0-based column number.
    pub(crate) n: usize,
    pub(crate) ty: &'t ast::TypeName,
    pub(crate) collation: Option<&'t ObjectName>,
    pub(crate) using: Option<&'t ast::Expr>,
}

/// Checks the operator classes of an index whose columns were retyped, and applies their COLLATE clauses to the new types.
fn with_retyped_keys(
    view: &CatalogSnapshot,
    old: &IndexInfo,
    new: &IndexInfo,
    columns: &[ColumnInfo],
) -> SqlResult<Arc<IndexInfo>> {
    let (mut new, clauses) = (new.clone(), view.index_definition_clauses(old.oid));
    for (n, (part, was)) in new.columns.iter_mut().zip(&old.columns).enumerate() {
        let class = clauses.for_key_column(n).explicit_operator_class(was);
        if part.ty.oid != was.ty.oid {
            check_retyped_class(view, old.display_method(), class, part.ty)?;
        }
        let explicit = clauses.for_key_column(n).explicit_collation(was);
        if let (Some(column), Some(oid)) = (part.column(), explicit)
            && !class.is_some_and(OperatorClass::compares_bytes)
        {
            let collation =
                if oid == DEFAULT_COLLATION { view.default_collation() } else { view.collation(oid)? };
            *part = IndexColumn { ty: columns[column].ty, recollated: false, ..part.clone() }
                .with_collation(collation);
        }
    }
    let new = new.with_root_and_columns(new.store.tree.root, columns);
    vectors::check(new.method, &new.columns, clauses)?;
    Ok(new)
}

impl Ddl<'_> {
    /// Runs ALTER COLUMN TYPE actions on one table and returns the table's OID.
    pub(crate) async fn set_types(&mut self, name: &ObjectName, actions: &[&Action]) -> SqlResult<u32> {
        let mut all = Vec::new();
        for action in actions {
            let Action::SetType { column, ty, collation, using } = action else { continue };
            self.check_row_type_changeable(name, action)?;
            let (_, n) = self.lock_column(name, column).await?;
            all.push(NewType { n, ty, collation: collation.as_ref(), using: using.as_ref() });
        }
        let table = self.lock(name, TableLock::AccessExclusive).await?;
        self.alter_types(&table, &all).await.map(|()| table.oid)
    }

    /// Returns a table's definition with the new types, and the expressions that compute the new values from the old row.
    /// It resets the storage settings of those columns.
    pub(super) async fn retyped_definition(
        &mut self,
        table: &TableInfo,
        all: &[NewType<'_>],
    ) -> SqlResult<(TableInfo, Vec<(usize, Expr)>)> {
        let mut changed = table.clone();
        let mut values: Vec<(usize, Expr)> = Vec::new();
        for new in all {
            let (n, (to, value, default)) = (new.n, self.converted(table, new).await?);
            if changed.columns[n].ty != table.columns[n].ty {
                let message = format!("cannot alter type of column \"{}\" twice", table.columns[n].name);
                return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
            }
            (changed.columns[n].ty, changed.columns[n].declared) = (to.ty, to.user_type);
            changed.columns[n].default = default;
            values.push((n, value));
        }
        changed.layout = TableInfo::row_layout_for(&changed.columns);
        self.retype_expressions(table, &mut changed)?;
        for new in all {
            self.refuse_key_types(&changed, new.n)?;
            self.reset_storage(table.oid, new.n).await?;
        }
        Ok((changed, values))
    }

    /// Changes the types of columns of a locked table in one pass over its rows.
    pub(crate) async fn alter_types(&mut self, table: &Arc<TableInfo>, all: &[NewType<'_>]) -> SqlResult<()> {
        let (changed, values) = self.retyped_definition(table, all).await?;
        let changed = self.convert_columns(table, changed, &values).await?;
        self.forget_redundant_collations(&changed).await?;
        for NewType { n, .. } in all {
            let column = &changed.columns[*n];
            if let Some(sequence) = column.identity.and_then(|_| self.sequence_of(table.oid, *n)) {
                self.change_sequence(&sequence, &Options::of_type(column.ty)).await?;
            }
            let may_differ =
                changed.store.tree != table.store.tree || !compares_alike(table.columns[*n].ty, column.ty);
            if may_differ && !self.is_swapping(table.oid) {
                self.revalidate_foreign_keys(&changed, *n).await?;
            }
        }
        Ok(())
    }

    /// Removes each index COLLATE clause that now equals the collation of its table column, so that the index
    /// follows later changes to that column's collation.
    async fn forget_redundant_collations(&mut self, table: &TableInfo) -> SqlResult<()> {
        for index in &table.indexes {
            let forget = |clauses: &mut IndexClauses| {
                for (key, part) in clauses.key_clauses.iter_mut().zip(&index.columns) {
                    let own = part.column().map(|n| table.columns[n].ty.collation.oid.max(DEFAULT_COLLATION));
                    key.collation_oid = key.collation_oid.filter(|oid| Some(*oid) != own);
                }
            };
            self.db.catalog.edit_index_clauses(self.txn, index, &forget).await?;
        }
        Ok(())
    }

    /// Binds the checks and indexes of `changed` to its new column types. Their literals keep the types that they have in `table`.
    fn retype_expressions(&mut self, table: &TableInfo, changed: &mut TableInfo) -> SqlResult<()> {
        let (view, new) = (self.view(), changed.clone());
        // A function in an index may use the `%TYPE` of the column.
        let mut for_keys = view.as_ref().clone();
        for_keys.put_stand_in(new.oid, (new.namespace, &new.name), &new.columns);
        let for_keys = Arc::new(for_keys);
        let binder = self.binder()?;
        for index in &mut changed.indexes {
            let (old, predicate) = (index.clone(), index.predicate.clone());
            *index = index.rebind(&new.name, &new.columns, &for_keys, &|text| {
                let is_predicate = predicate.as_ref().is_some_and(|one| one.text() == text);
                let what = if is_predicate { "index predicate" } else { "index expression" };
                binder.rebind_index_expr(text, (table, &new), what)
            })?;
            *index = with_retyped_keys(&view, &old, index, &new.columns)?;
        }
        for check in &mut changed.checks {
            check.condition = binder.rebind_check_constraint(&check.condition, table, &new)?;
        }
        Ok(())
    }

    /// Returns a column's new type, the expression that computes its new value from the old row, and its new default.
    async fn converted(
        &mut self,
        table: &TableInfo,
        new: &NewType<'_>,
    ) -> SqlResult<(ResolvedType, Expr, Option<String>)> {
        let NewType { n, ty, collation, using } = *new;
        refuse_partition_key_column(table, n, "alter")?;
        let to = self.resolve_column_type(&table.columns[n].name, ty)?;
        self.lock_used_type(to.user_type.as_ref()).await?;
        self.lock_domains_to_store(to.user_type.as_ref()).await?;
        let to = ResolvedType { ty: self.with_collation(to.ty, collation)?, ..to };
        self.lock_collation(to.ty).await?;
        self.refuse_dependents(table, n)?;
        let column = &table.columns[n];
        if column.identity.is_some() {
            check_identity_type(to.ty)?;
        }
        let value = match column.default.as_deref().filter(|_| column.generated) {
            Some(_) if using.is_some() => {
                let message = "cannot specify USING when altering type of generated column";
                return Err(SqlError::new(sqlstate::INVALID_COLUMN_DEFINITION, message)
                    .detail(format!("Column \"{}\" is a generated column.", column.name)));
            }
            Some(text) => {
                let column = ColumnInfo { ty: to.ty, declared: to.user_type.clone(), ..column.clone() };
                self.binder()?.bind_generation_expr(
                    table,
                    &column,
                    &stored_expr::parse_stored_expression(text)?,
                    false,
                )?;
                // As in PostgreSQL, the stored values are converted, not computed again.
                self.binder()?.bind_column_type_conversion(table, n, &to, None)?
            }
            None => self.binder()?.bind_column_type_conversion(table, n, &to, using)?,
        };
        let column = ColumnInfo { default: self.binder()?.retyped_default(column, to.ty), ..column.clone() };
        if !column.generated {
            self.binder()?.check_default_for_new_type(&column, &to)?;
        }
        Ok((to, value, column.default))
    }

    /// Rejects a type change of a column that a view, trigger or generated column uses.
    fn refuse_dependents(&mut self, table: &TableInfo, n: usize) -> SqlResult<()> {
        let name = &table.columns[n].name;
        self.refuse_column_in_use(table.oid, n, name)?;
        for (_, generated) in table.live_columns().filter(|(_, column)| column.generated) {
            let mut columns = Vec::new();
            self.binder()?.bind_stored_generation_expr(table, generated)?.collect_columns(&mut columns);
            if columns.contains(&n) {
                let message = "cannot alter type of a column used by a generated column";
                let other = &generated.name;
                return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                    .detail(format!("Column \"{name}\" is used by generated column \"{other}\".")));
            }
        }
        Ok(())
    }

    /// Checks that foreign keys from and to the column still have comparable types.
    fn refuse_key_types(&mut self, changed: &TableInfo, n: usize) -> SqlResult<()> {
        let view = self.view();
        for key in changed.foreign_keys.iter().filter(|key| key.columns.contains(&n)) {
            let parent = view.table(key.parent).filter(|parent| parent.oid != changed.oid);
            let parent = parent.map_or(changed, |parent| parent);
            for (own, other) in key.columns.iter().zip(&key.parent_columns) {
                check_foreign_key_types(&key.name, changed, *own, parent, *other)?;
            }
        }
        // Foreign keys that reference an ancestor of this partition were checked there, with the ancestor's column numbers.
        for (child, key) in view
            .referencing_foreign_keys(changed.oid)
            .into_iter()
            .filter(|(_, key)| key.parent == changed.oid)
        {
            let child = if child.oid == changed.oid { changed } else { &child };
            for (own, other) in key.columns.iter().zip(&key.parent_columns) {
                check_foreign_key_types(&key.name, child, *own, changed, *other)?;
            }
        }
        Ok(())
    }

    /// Revalidates the existing rows against the foreign keys from and to the column.
    async fn revalidate_foreign_keys(&mut self, table: &Arc<TableInfo>, n: usize) -> SqlResult<()> {
        for key in table.foreign_keys.iter().filter(|key| key.valid && key.columns.contains(&n)) {
            self.lock_with_partitions(key.parent, TableLock::ShareRowExclusive).await?;
            self.validate_foreign_key(table, key).await?;
        }
        let view = self.view();
        for (child, key) in view.referencing_foreign_keys(table.oid) {
            let referred =
                view.table(key.parent).and_then(|parent| parent.column_position(&table.columns[n].name));
            if key.valid
                && child.oid != table.oid
                && referred.is_some_and(|n| key.parent_columns.contains(&n))
            {
                self.lock_oid(child.oid, TableLock::ShareRowExclusive).await?;
                self.validate_foreign_key(&child, &key).await?;
            }
        }
        Ok(())
    }
}
