//! The definition that an online rewrite gives a table, and the reasons why it may be unable to.

use sextant_catalog::{IndexColumn, IndexInfo, TableInfo};
use sextant_expr::Expr;
use sextant_expr::immutable::index_expr_tree;
use sextant_parser::ast::AlterTableAction as Action;
use sextant_values::{SqlError, SqlResult, SqlType, oids, sqlstate};

use super::{Goal, refusal};
use crate::ddl::Ddl;
use crate::ddl::table::column_type::NewType;

/// Rejects actions that may have to read the table, or that would change what the type changes mean.
pub(super) fn refuse_other_actions(table: &TableInfo, actions: &[Action]) -> SqlResult<()> {
    let is_allowed = |action: &Action| {
        matches!(
            action,
            Action::SetType { .. }
                | Action::SetDefault { .. }
                | Action::DropDefault { .. }
                | Action::DropNotNull { .. }
        )
    };
    if actions.iter().all(is_allowed) {
        return Ok(());
    }
    Err(refusal(table, "a type change can be combined only with SET DEFAULT, DROP DEFAULT and DROP NOT NULL")
        .hint("Run the other actions in a statement of their own."))
}

fn position(table: &TableInfo, column: &str) -> SqlResult<usize> {
    table.column_position(column).ok_or_else(|| {
        let message = format!("column \"{column}\" of relation \"{}\" does not exist", table.name);
        SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
    })
}

/// Whether `value` returns the number that is in the integer column `n`, unless it fails.
fn keeps_number(n: usize, value: &Expr) -> bool {
    let is_integer = |ty: SqlType| matches!(ty.oid, oids::INT2 | oids::INT4 | oids::INT8);
    let is_exact = |ty: SqlType| {
        is_integer(ty)
            || ty.oid == oids::NUMERIC && ty.precision_and_scale().is_none_or(|(_, scale)| scale == 0)
    };
    match value {
        Expr::Domain(inner, _) => keeps_number(n, inner),
        Expr::Cast(cast) if cast.expr == Expr::Column(n) => {
            is_integer(cast.source_type) && is_exact(cast.target_type)
        }
        Expr::Cast(cast) => is_exact(cast.target_type) && keeps_number(n, &cast.expr),
        _ => false,
    }
}

/// Whether an expression or the predicate of an index reads column `n`. Its result may depend on the type, as that of a division does.
fn computes_with(index: &IndexInfo, n: usize) -> bool {
    let mut columns = Vec::new();
    for key in index.columns.iter().filter_map(IndexColumn::expression).chain(&index.predicate) {
        index_expr_tree(key).collect_columns(&mut columns);
    }
    columns.contains(&n)
}

fn may_violate(table: &TableInfo, n: usize, kind: &str, name: &str) -> SqlError {
    let column = &table.columns[n].name;
    refusal(table, &format!("the new values of column \"{column}\" may violate {kind} \"{name}\""))
}

impl Ddl<'_> {
    /// Returns the table's new definition, and the expressions that compute its retyped columns from the old row.
    pub(super) async fn online_target(
        &mut self,
        table: &TableInfo,
        goal: Goal<'_>,
    ) -> SqlResult<(TableInfo, Vec<(usize, Expr)>)> {
        let mut table = table.clone();
        let Goal::Alter(alter, _) = goal else { return Ok((table, Vec::new())) };
        let mut all = Vec::new();
        for action in &alter.actions {
            match action {
                Action::SetType { column, ty, collation, using } => {
                    let n = position(&table, column)?;
                    all.push(NewType { n, ty, collation: collation.as_ref(), using: using.as_ref() });
                }
                Action::DropDefault { column } => {
                    let n = position(&table, column)?;
                    if !table.columns[n].generated {
                        table.columns[n].default = None;
                    }
                }
                Action::DropNotNull { column } => {
                    let n = position(&table, column)?;
                    table.columns[n].not_null = false;
                }
                _ => {}
            }
        }
        let (changed, values) = self.retyped_definition(&table, &all).await?;
        for (n, value) in &values {
            if value.is_volatile() {
                return Err(refusal(
                    &table,
                    "the USING expression is volatile, and a row may be converted more than once",
                ));
            }
            let keeps_equality = keeps_number(*n, value) || self.keeps_values(&table, &changed, *n, value);
            let keeps_type = table.columns[*n].ty.oid == changed.columns[*n].ty.oid;
            for index in
                table.indexes.iter().filter(|index| index.exclusion.is_some() && index.inputs.contains(n))
            {
                if !keeps_equality || !keeps_type && computes_with(index, *n) {
                    return Err(may_violate(&table, *n, "exclusion constraint", &index.name));
                }
            }
            if !keeps_equality {
                self.refuse_foreign_keys_on(&table, *n)?;
            }
        }
        Ok((changed, values))
    }

    /// Returns the sequences of the identity columns whose type changes.
    pub(super) fn retyped_sequences(&mut self, table: &TableInfo, goal: Goal<'_>) -> Vec<u32> {
        let Goal::Alter(alter, _) = goal else { return Vec::new() };
        let sequence = |action: &Action| {
            let Action::SetType { column, .. } = action else { return None };
            let n = table.column_position(column).filter(|n| table.columns[*n].identity.is_some())?;
            Some(self.sequence_of(table.oid, n)?.oid)
        };
        alter.actions.iter().filter_map(sequence).collect()
    }

    /// Rejects new values for a column of a foreign key, which writers enforce only for the old values.
    fn refuse_foreign_keys_on(&mut self, table: &TableInfo, n: usize) -> SqlResult<()> {
        let (view, column) = (self.view(), &table.columns[n].name);
        let outgoing = table.foreign_keys.iter().filter(|key| key.columns.contains(&n)).cloned();
        let incoming =
            view.referencing_foreign_keys(table.oid).into_iter().map(|(_, key)| key).filter(|key| {
                let referenced = view.table(key.parent).and_then(|parent| parent.column_position(column));
                referenced.is_some_and(|n| key.parent_columns.contains(&n))
            });
        match outgoing.chain(incoming).find(|key| key.valid) {
            Some(key) => Err(may_violate(table, n, "foreign key", &key.name).hint(
                "Drop the constraint, change the type, add the constraint as NOT VALID, and validate it.",
            )),
            None => Ok(()),
        }
    }
}
