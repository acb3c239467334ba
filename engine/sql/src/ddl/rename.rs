//! RENAME and SET SCHEMA for relations, columns and constraints.
//!
//! The catalog stores expressions as text, so a rename rewrites that text and then verifies that each expression still has the
//! same meaning.

use std::sync::Arc;

use sextant_catalog::stored_expr::{Renaming, rename};
use sextant_catalog::{
    IndexExpr, IndexInfo, KeySource, ObjectAddress, PG_CATALOG, Relation, SequenceInfo, TableInfo, ViewInfo,
    stored_expr,
};
use sextant_expr::immutable::index_expr_tree;
use sextant_parser::ast::ObjectName;
use sextant_query::bind::{Scope, undefined_table};
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::table::create::refuse_system_column_name;
use super::{Ddl, undefined_schema};

impl Ddl<'_> {
    /// Renames a column in a table and in its partitions and child tables.
    pub(super) async fn rename_column(
        &mut self,
        table: &ObjectName,
        (from, to): (&str, &str),
        only: bool,
    ) -> SqlResult<()> {
        let table = self.lock(table, TableLock::AccessExclusive).await?;
        if table.column_position(from).is_none() {
            let message = format!("column \"{from}\" does not exist");
            return Err(SqlError::new(sqlstate::UNDEFINED_COLUMN, message));
        }
        self.refuse_inherited(&table, from, "rename")?;
        refuse_system_column_name(to)?;
        if self.child_with_other_source(&table, from).is_some() {
            let message = format!("cannot rename inherited column \"{from}\"");
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        let mut tables = vec![table];
        let mut next = 0;
        while let Some(one) = tables.get(next).cloned() {
            for follower in self.view().partitions_and_children(one.oid) {
                if only {
                    let message = format!("inherited column \"{from}\" must be renamed in child tables too");
                    return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
                }
                if tables.iter().any(|known| known.oid == follower.oid) {
                    continue;
                }
                self.must_own(ObjectAddress::Relation(follower.oid, 0))?;
                self.lock_oid(follower.oid, TableLock::AccessExclusive).await?;
                // Look the table up again now that the lock is held.
                tables.extend(self.view().table(follower.oid).cloned());
            }
            next += 1;
        }
        for table in tables {
            self.rename_own_column(&table, from, to).await?;
        }
        Ok(())
    }

    async fn rename_own_column(&mut self, table: &Arc<TableInfo>, from: &str, to: &str) -> SqlResult<()> {
        let Some(n) = table.column_position(from) else { return Ok(()) };
        if table.column_position(to).is_some() {
            let message = format!("column \"{to}\" of relation \"{}\" already exists", table.name);
            return Err(SqlError::new(sqlstate::DUPLICATE_COLUMN, message));
        }
        if to == table.name {
            self.spell_out_whole_rows(table).await?;
            self.txn.begin_statement();
        }
        let before = self.view();
        self.rename_row_field(table.oid, from, to).await?;
        let table = &self.view().table(table.oid).unwrap_or(table).clone();
        let mut changed = (**table).clone();
        to.clone_into(&mut changed.columns[n].name);
        self.rename_in_expressions(table, &mut changed, Renaming::Column { from, to })?;
        self.db.catalog.alter_table(self.txn, table, changed).await?;
        self.rename_in_attached_expressions(table.oid, Renaming::Column { from, to }).await?;
        self.check_rules_after_rename(&before, table.oid, from)
    }

    pub(super) async fn rename_table(&mut self, table: &ObjectName, to: &str) -> SqlResult<()> {
        let table = self.lock(table, TableLock::AccessExclusive).await?;
        self.is_taken(table.namespace, to, false)?;
        self.refuse_type_name(table.namespace, to)?;
        let mut changed = (*table).clone();
        to.clone_into(&mut changed.name);
        let from = &table.name;
        let renaming = match table.column_position(from) {
            Some(_) => Renaming::Table { from, to },
            None => Renaming::TableAndRow { from, to },
        };
        self.rename_in_expressions(&table, &mut changed, renaming)?;
        self.db.catalog.alter_table(self.txn, &table, changed).await?;
        self.rename_in_attached_expressions(table.oid, renaming).await
    }

    /// Applies a rename to the expressions of a table's statistics objects, row filters and masking rules.
    async fn rename_in_attached_expressions(&mut self, table: u32, what: Renaming<'_>) -> SqlResult<()> {
        for mut one in
            self.view().extended_statistics_on(table).into_iter().filter(|one| !one.expressions.is_empty())
        {
            one.expressions =
                one.expressions.iter().map(|text| rename(text, what)).collect::<SqlResult<_>>()?;
            self.db.catalog.put_object(self.txn, one.to_catalog_row()).await?;
        }
        for mut listed in self
            .view()
            .published_tables(Some(table))
            .filter(|listed| listed.filter.is_some())
            .collect::<Vec<_>>()
        {
            listed.filter = listed.filter.map(|text| rename(&text, what)).transpose()?;
            self.db.catalog.put_object(self.txn, listed.to_catalog_row()).await?;
        }
        self.rename_in_masking_rules(table, what).await
    }

    pub(super) async fn rename_sequence(&mut self, name: &ObjectName, to: &str) -> SqlResult<()> {
        let sequence = self.lock_sequence(name).await?.ok_or_else(|| undefined_table(name))?;
        self.is_taken(sequence.namespace, to, false)?;
        self.reference_sequence_by_oid(sequence.oid).await?;
        let changed = SequenceInfo { name: to.to_owned(), ..(*sequence).clone() };
        self.db.catalog.alter_sequence(self.txn, &sequence, changed).await
    }

    /// Executes SET SCHEMA for a relation. A table's indexes and owned sequences move with it.
    pub(super) async fn move_relation(
        &mut self,
        name: &ObjectName,
        relation: &Relation,
        schema: &str,
    ) -> SqlResult<()> {
        let view = self.view();
        let to = self.ctx.schema_oid_by_name(&view, schema)?.ok_or_else(|| undefined_schema(schema))?;
        if to == relation.name().0 {
            return Ok(());
        }
        self.refuse_temporary_move(relation.name().0, to)?;
        if to == PG_CATALOG {
            let message = "cannot move objects into or out of the system schema";
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
        }
        self.must_own_relation(relation)?;
        self.require_create(to)?;
        let free = |ddl: &mut Self, name: &str| match ddl.view().find_relation(to, name) {
            None => Ok(()),
            Some(_) => {
                let message = format!("relation \"{name}\" already exists in schema \"{schema}\"");
                Err(SqlError::new(sqlstate::DUPLICATE_TABLE, message))
            }
        };
        free(self, relation.name().1)?;
        if relation.has_row_type() && self.refuse_type_name(to, relation.name().1).is_err() {
            let message = format!("type \"{}\" already exists in schema \"{schema}\"", relation.name().1);
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        match relation {
            Relation::Table(_) => {
                let table = self.lock(name, TableLock::AccessExclusive).await?;
                let mut changed = TableInfo { namespace: to, schema: schema.to_owned(), ..(*table).clone() };
                for index in &mut changed.indexes {
                    free(self, &index.name)?;
                    *index = Arc::new(IndexInfo { namespace: to, ..(**index).clone() });
                }
                self.db.catalog.alter_table(self.txn, &table, changed).await?;
                let owned: Vec<_> = self.view().owned_sequences(table.oid).cloned().collect();
                for sequence in owned {
                    free(self, &sequence.name)?;
                    self.move_sequence(&sequence, to).await?;
                }
                Ok(())
            }
            Relation::Sequence(_) => {
                let sequence = self.lock_sequence(name).await?.ok_or_else(|| undefined_table(name))?;
                if sequence.owner.is_some() {
                    let message = "cannot move an owned sequence into another schema";
                    return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
                }
                self.move_sequence(&sequence, to).await
            }
            Relation::View(_) => {
                let view = self.lock_view(name).await?.ok_or_else(|| undefined_table(name))?;
                let changed = ViewInfo { namespace: to, schema: schema.to_owned(), ..(*view).clone() };
                self.db.catalog.alter_view(self.txn, changed).await
            }
            Relation::Index(index) => {
                let message = format!("cannot change schema of index \"{}\"", index.name);
                Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
                    .hint("Change the schema of the table instead."))
            }
        }
    }

    async fn move_sequence(&mut self, sequence: &SequenceInfo, to: u32) -> SqlResult<()> {
        let sequence = &*self.lock_owned_sequence(sequence.oid).await?;
        self.reference_sequence_by_oid(sequence.oid).await?;
        let changed = SequenceInfo { namespace: to, ..sequence.clone() };
        self.db.catalog.alter_sequence(self.txn, sequence, changed).await
    }

    pub(super) async fn rename_constraint(
        &mut self,
        table: &ObjectName,
        from: &str,
        to: &str,
    ) -> SqlResult<()> {
        let table = self.lock(table, TableLock::AccessExclusive).await?;
        super::refuse_materialized(&table)?;
        if let Some(own) = self.view().not_null_named(&table, from) {
            return self.rename_not_null(&table, own, to).await;
        }
        if !table.has_constraint(from) {
            if self
                .view()
                .triggers_on(table.oid)
                .iter()
                .any(|one| one.constraint.is_some() && one.name == from)
            {
                return Err(SqlError::unsupported("RENAME CONSTRAINT for a constraint trigger")
                    .hint("Use ALTER TRIGGER ... RENAME TO, which renames the trigger and its constraint."));
            }
            let message = format!("constraint \"{from}\" for table \"{}\" does not exist", table.name);
            return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
        }
        let gives = |table: &TableInfo| table.checks.iter().any(|check| check.name == from && !check.alone);
        let view = self.view();
        let mut above = table.partition_of.iter().map(|of| of.parent).chain(table.inherits.iter().copied());
        if gives(&table) && above.any(|oid| view.table(oid).is_some_and(|parent| gives(parent))) {
            let message = format!("cannot rename inherited constraint \"{from}\"");
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        // An inherited CHECK constraint has the same name in every table that has it.
        let mut below = if gives(&table) { view.partitions_and_children(table.oid) } else { Vec::new() };
        self.rename_own_constraint(&table, from, to).await?;
        while let Some(follower) = below.pop() {
            let follower =
                self.lock(&super::table::partition::name_of(&follower), TableLock::AccessExclusive).await?;
            if gives(&follower) {
                self.rename_own_constraint(&follower, from, to).await?;
                below.extend(self.view().partitions_and_children(follower.oid));
            }
        }
        Ok(())
    }

    async fn rename_own_constraint(&mut self, table: &TableInfo, from: &str, to: &str) -> SqlResult<()> {
        let mut changed = table.clone();
        if let Some(index) = changed.indexes.iter_mut().find(|i| i.constraint && i.name == from) {
            self.lock_index(index).await?;
            self.is_taken(table.namespace, to, false)?;
            self.rename_arbiter(index, to).await?;
            *index = Arc::new(IndexInfo { name: to.to_owned(), ..(**index).clone() });
        }
        refuse_constraint_name(table, to)?;
        changed.checks.iter_mut().filter(|c| c.name == from).for_each(|c| to.clone_into(&mut c.name));
        changed.checks.sort_by(|a, b| a.name.cmp(&b.name));
        for key in changed.foreign_keys.iter_mut().filter(|key| key.name == from) {
            to.clone_into(&mut Arc::make_mut(key).name);
        }
        self.db.catalog.alter_table(self.txn, table, changed).await?;
        Ok(())
    }

    /// Rewrites the whole-row references in a table's expressions from `t` to `t.*`, so that they cannot be
    /// mistaken for a column named `t`.
    pub(super) async fn spell_out_whole_rows(&mut self, table: &TableInfo) -> SqlResult<Arc<TableInfo>> {
        let mut changed = table.clone();
        self.rename_in_expressions(
            table,
            &mut changed,
            Renaming::TableAndRow { from: &table.name, to: &table.name },
        )?;
        self.db.catalog.alter_table(self.txn, table, changed).await
    }

    /// Substitutes a new table or column name in all stored expressions of a table.
    fn rename_in_expressions(
        &mut self,
        old: &TableInfo,
        changed: &mut TableInfo,
        what: Renaming<'_>,
    ) -> SqlResult<()> {
        let (before, after) = (Scope::for_table(old, &old.name), Scope::for_table(changed, &changed.name));
        let view = self.view();
        let mut binder = self.binder()?;
        let mut write = |text: &mut String| {
            let new = rename(text, what)?;
            let mut bound = |text: &str, scope| {
                binder.bind_row_expression(&stored_expr::parse_stored_expression(text)?, scope)
            };
            // Check that the expression keeps its meaning, because the table's new name may equal a column
            // name. A column rename needs no check, because whole-row references are already written as
            // `t.*`.
            if new != *text
                && !matches!(what, Renaming::Column { .. })
                && Some(bound(text, &before)?) != bound(&new, &after).ok()
            {
                return Err(SqlError::unsupported(format!(
                    "renaming an object used in the expression {text}"
                )));
            }
            *text = new;
            Ok(())
        };
        for column in changed.columns.iter_mut().filter(|column| column.generated) {
            column.default.as_mut().map_or(Ok(()), &mut write)?;
        }
        changed.checks.iter_mut().try_for_each(|check| write(&mut check.condition))?;
        for key in changed.partitioning.iter_mut().flat_map(|by| &mut Arc::make_mut(by).keys) {
            if let KeySource::Expr(formula) = &mut key.source
                && !formula.is_broken()
            {
                let mut text = formula.text().to_owned();
                write(&mut text)?;
                *formula = Arc::new(IndexExpr::from_text(&text, &changed.name, &changed.columns, &view)?);
            }
        }
        for index in &mut changed.indexes {
            let again = index.rebind(&changed.name, &changed.columns, &view, &|text| rename(text, what))?;
            if !same_expressions(index, &again) {
                let message = format!("renaming an object used in an expression of index \"{}\"", index.name);
                return Err(SqlError::unsupported(message));
            }
            *index = again;
        }
        Ok(())
    }
}

pub(super) fn refuse_constraint_name(table: &TableInfo, name: &str) -> SqlResult<()> {
    if !table.has_constraint(name) {
        return Ok(());
    }
    let message = format!("constraint \"{name}\" for relation \"{}\" already exists", table.name);
    Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message))
}

fn same_expressions(a: &IndexInfo, b: &IndexInfo) -> bool {
    let exprs = |index: &IndexInfo| -> Vec<sextant_expr::Expr> {
        let of_columns = index.columns.iter().filter_map(|part| part.expression());
        of_columns.chain(index.predicate.as_ref()).map(|formula| index_expr_tree(formula).clone()).collect()
    };
    exprs(a) == exprs(b)
}
