//! Binds expressions over a single table row: generated columns, CHECK constraints, and index expressions and predicates.

use std::sync::Arc;

use sextant_catalog::{
    CatalogSnapshot, CheckInfo, ColumnInfo, IndexExpr, Partitions, TableInfo, limits, stored_expr,
};
use sextant_expr::immutable::{DETACHED_SESSION, index_expr_tree};
use sextant_expr::{DomainConstraints, Expr, depends_on_settings};
use sextant_parser::ast;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::{Binder, Scope, TypedExpr};

/// The generated columns and constraints that apply to every new row of a table.
#[derive(Debug, Default)]
pub struct RowConstraints {
    /// Each generated column and its expression over the other columns.
    pub generated_columns: Vec<(usize, Expr)>,
    /// The CHECK constraints, evaluated in name order.
    pub checks: Vec<BoundCheck>,
    /// The partition constraint, if the table is a partition.
    pub partition_constraint: Option<PartitionConstraint>,
    /// The columns of domain types, with their constraints. These are used to check values that did not pass through a bound
    /// expression's domain check.
    pub domain_columns: Vec<(usize, Arc<DomainConstraints>)>,
    /// The error to raise for every new row if a definition that is needed to write the table could not be loaded.
    pub definition_error: Option<SqlError>,
}

impl RowConstraints {
    /// Returns the columns that the generation expressions, CHECK constraints and partition constraint reference.
    pub fn referenced_columns(&self) -> Vec<usize> {
        let generated = self.generated_columns.iter().map(|(_, value)| value);
        let mut columns = Vec::new();
        let all = generated.chain(self.checks.iter().map(|check| &check.condition));
        all.for_each(|expr| expr.collect_columns(&mut columns));
        for (ancestor, _, places) in self.partition_constraint.iter().flat_map(|levels| &levels.0) {
            let keys = ancestor.parent_table.partitioning.iter().flat_map(|by| &by.keys);
            columns.extend(keys.flat_map(|key| key.input_columns()).filter_map(|n| places[*n]));
        }
        columns
    }
}

/// The partition constraint of a table, with one entry per ancestor from the parent upwards.
#[derive(Debug)]
pub struct PartitionConstraint(pub Vec<PartitionAncestor>);

/// One level of a partition constraint: the ancestor's partitions, the OID of the partition that the row must belong to, and the
/// positions of the ancestor's columns in the row.
pub type PartitionAncestor = (Arc<Partitions>, u32, Vec<Option<usize>>);

/// A CHECK constraint.
#[derive(Debug, Clone)]
pub struct BoundCheck {
    pub name: String,
    pub condition: Expr,
}

impl Binder<'_> {
    /// Binds a table's generated columns and constraints.
    pub fn bind_row_constraints(&mut self, table: &TableInfo) -> SqlResult<RowConstraints> {
        Ok(RowConstraints {
            partition_constraint: self.partition_constraint(table),
            ..self.rules_without_bound(table)?
        })
    }

    /// Returns the columns whose values must satisfy domain constraints, each with these constraints.
    pub(super) fn column_domains(
        &mut self,
        table: &TableInfo,
    ) -> SqlResult<Vec<(usize, Arc<DomainConstraints>)>> {
        let mut domains = Vec::new();
        for (n, column) in table.live_columns() {
            domains.extend(
                self.input_domain_constraints(column.ty, column.declared.as_deref())?.map(|rules| (n, rules)),
            );
        }
        Ok(domains)
    }

    /// Like `bind_row_constraints`, but without the partition constraint, which rows routed to the table already satisfy.
    pub(super) fn rules_without_bound(&mut self, table: &TableInfo) -> SqlResult<RowConstraints> {
        let mut rules = RowConstraints {
            definition_error: self
                .catalog_snapshot
                .require_writable(table)
                .and_then(|()| table.require_key_privileges(&self.catalog_snapshot, Some(self.ctx.role())))
                .err(),
            ..RowConstraints::default()
        };
        for (n, column) in table.live_columns().filter(|(_, column)| column.generated) {
            // A virtual column is computed here only so that its NOT NULL constraint can be checked.
            let is_needed = column.not_null || !self.catalog_snapshot.is_virtual_column(table, n);
            let value = if is_needed {
                self.bind_stored_generation_expr(table, column)?
            } else {
                Expr::Const(Datum::Null)
            };
            rules.generated_columns.push((n, value));
        }
        rules.domain_columns = self.column_domains(table)?;
        for check in &table.checks {
            if !check.valid && !self.catalog_snapshot.is_enforced(check.oid) {
                continue;
            }
            rules.checks.push(BoundCheck {
                name: check.name.clone(),
                condition: self.bind_stored_check(table, check)?,
            });
        }
        Ok(rules)
    }

    /// Binds the stored expression of a generated column.
    pub fn bind_stored_generation_expr(&mut self, table: &TableInfo, column: &ColumnInfo) -> SqlResult<Expr> {
        let text = column.default.as_deref().unwrap_or("NULL");
        let bound = self.bind_stored(|binder| {
            binder.bind_generation_expr(table, column, &stored_expr::parse_stored_expression(text)?, false)
        });
        bound.map_err(|error| {
            error.with_context_line(format!(
                "generated column \"{}\" of relation \"{}\"",
                column.name, table.name
            ))
        })
    }

    /// Binds the stored condition of a CHECK constraint.
    pub fn bind_stored_check(&mut self, table: &TableInfo, check: &CheckInfo) -> SqlResult<Expr> {
        let bound = self.bind_stored(|binder| {
            binder.bind_check_condition(table, &stored_expr::parse_stored_expression(&check.condition)?)
        });
        bound.map_err(|error| {
            error.with_context_line(format!(
                "check constraint \"{}\" of relation \"{}\"",
                check.name, table.name
            ))
        })
    }

    /// Returns the partition constraint of a table, or `None` if it is not a partition.
    pub fn partition_constraint(&self, table: &TableInfo) -> Option<PartitionConstraint> {
        let mut levels = Vec::new();
        let (mut child, mut of) = (table.oid, table.partition_of.clone());
        while let Some(up) = of {
            let parent = self.catalog_snapshot.table(up.parent)?;
            let places = parent.columns.iter().map(|column| table.column_position(&column.name)).collect();
            levels.push((self.catalog_snapshot.partitions_with_pending(parent)?, child, places));
            (child, of) = (parent.oid, parent.partition_of.clone());
        }
        (!levels.is_empty()).then_some(PartitionConstraint(levels))
    }

    /// Binds the stored operator of an exclusion constraint over a row of its two operands.
    pub(crate) fn bind_exclusion_operator(&mut self, symbol: &str, ty: SqlType) -> SqlResult<Expr> {
        let call = stored_expr::parse_stored_expression(&format!("$1 {symbol} $2"))?;
        let (step, result) = self.bind_aggregate_support_call(&call, &[ty, ty])?;
        if result.oid != SqlType::BOOL.oid {
            let message = format!(
                "operator {symbol} cannot be used in an exclusion constraint because it does not return boolean"
            );
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        Ok(step.expr)
    }

    /// Fails with 42809 if an exclusion constraint cannot use an operator. Writes evaluate it without a session, so it cannot run
    /// statements, and its functions are called without a privilege check. Only a superuser may therefore choose a user-defined one,
    /// as only a superuser may create its operator class in PostgreSQL.
    pub fn check_exclusion_operator(&mut self, symbol: &str, ty: SqlType) -> SqlResult<()> {
        let call = sextant_parser::parse_expression(&format!("$1 {symbol} $2"))
            .map_err(|error| SqlError::syntax(error.message))?;
        let written = self.bind_aggregate_support_call(&call, &[ty, ty])?.0.expr;
        // The constraint stores only the symbol, which is bound with the default search path.
        let mut stored = Binder::detached(&DETACHED_SESSION, self.catalog_snapshot.clone());
        let stored = stored.bind_exclusion_operator(symbol, ty)?;
        let is_computable = crate::bound_catalog::require_computable(&stored).is_ok();
        let test = Expr::And(vec![written, stored]);
        let is_user_defined = test.any_subexpr(&mut |part| matches!(part, Expr::Routine(_)));
        let hint = if is_user_defined && !self.catalog_snapshot.is_superuser(self.ctx.role()) {
            "Use a built-in operator. Only a superuser may use a user-defined one."
        } else if !is_computable || test.is_costly() && !test.has_immutable_value() {
            "Its function must be IMMUTABLE, and must not use tables."
        } else {
            return Ok(());
        };
        let message = format!("operator {symbol} cannot be used in an exclusion constraint");
        Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message).hint(hint))
    }

    /// Binds the condition of a CHECK constraint.
    pub fn bind_check_condition(&mut self, table: &TableInfo, condition: &ast::Expr) -> SqlResult<Expr> {
        let subqueries = self.subqueries.len();
        let scope = self.scope_of_stored_row(table, &table.name)?;
        let typed = self.expr(condition, &scope)?;
        let condition = self.condition(typed, "CHECK")?;
        self.reject_subqueries_and_params(subqueries, &condition, "check constraint")?;
        Ok(condition)
    }

    /// Binds the expression of a generated column. If `is_new` is set, the expression must be immutable, although the checks of
    /// its domain need not be.
    pub fn bind_generation_expr(
        &mut self,
        table: &TableInfo,
        column: &ColumnInfo,
        value: &ast::Expr,
        is_new: bool,
    ) -> SqlResult<Expr> {
        let value = self.generated_of(table, column, value)?;
        if is_new && !value.expr.has_immutable_value() {
            let message = "generation expression is not immutable";
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }
        Ok(self.coerce_to_domain(value, column.declared.as_deref())?.expr)
    }

    /// Binds a generation expression and checks that it references no generated column.
    fn generated_of(
        &mut self,
        table: &TableInfo,
        column: &ColumnInfo,
        value: &ast::Expr,
    ) -> SqlResult<TypedExpr> {
        let subqueries = self.subqueries.len();
        let typed = self.expr(value, &Scope::for_table(table, &table.name))?;
        self.reject_subqueries_and_params(subqueries, &typed.expr, "column generation expression")?;
        let value = self.assign_base(typed, column)?;
        let mut columns = Vec::new();
        value.expr.collect_columns(&mut columns);
        if let Some(other) = columns.iter().map(|n| &table.columns[*n]).find(|c| c.generated) {
            let message =
                format!("cannot use generated column \"{}\" in column generation expression", other.name);
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message)
                .detail("A generated column cannot reference another generated column."));
        }
        Ok(value)
    }

    /// Binds an expression over a row, without checking that it is valid in an index.
    pub fn bind_row_expression(&mut self, expr: &ast::Expr, scope: &Scope) -> SqlResult<(Expr, SqlType)> {
        let typed = self.expr(expr, scope)?;
        let typed = self.unknown_to_text(typed)?;
        Ok((typed.expr, typed.ty))
    }

    /// Binds and validates an index expression.
    pub fn bind_index_expression(&mut self, table: &TableInfo, expr: &ast::Expr) -> SqlResult<IndexExpr> {
        self.no_aggregate = "aggregate functions are not allowed in index expressions";
        self.defines_key = true;
        let subqueries = self.subqueries.len();
        let (bound, _) = self.bind_row_expression(expr, &Scope::for_table(table, &table.name))?;
        self.reject_subqueries_and_params(subqueries, &bound, "index expression")?;
        refuse_mutable(&bound, "index expression")?;
        self.refuse_virtual_columns(table, &bound, "indexes")?;
        formula(&self.catalog_snapshot, table, &self.key_text(table, expr)?, &bound)
    }

    /// Binds and validates the predicate of a partial index.
    pub fn bind_index_predicate(&mut self, table: &TableInfo, expr: &ast::Expr) -> SqlResult<IndexExpr> {
        self.no_aggregate = "aggregate functions are not allowed in index predicates";
        self.defines_key = true;
        let subqueries = self.subqueries.len();
        let typed = self.expr(expr, &Scope::for_table(table, &table.name))?;
        let bound = self.condition(typed, "WHERE")?;
        self.reject_subqueries_and_params(subqueries, &bound, "index predicate")?;
        refuse_mutable(&bound, "index predicate")?;
        self.refuse_virtual_columns(table, &bound, "indexes")?;
        formula(&self.catalog_snapshot, table, &self.key_text(table, expr)?, &bound)
    }

    /// Binds and validates the row filter of a publication, which may use only built-in, immutable functions and built-in types.
    pub fn bind_row_filter(&mut self, table: &TableInfo, expr: &ast::Expr) -> SqlResult<IndexExpr> {
        let invalid = |why| {
            Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, "invalid publication WHERE expression")
                .detail(why))
        };
        self.no_aggregate = "aggregate functions are not allowed in WHERE";
        let subqueries = self.subqueries.len();
        let typed = self.expr(expr, &Scope::for_table(table, &table.name))?;
        let bound = self.condition(typed, "PUBLICATION WHERE")?;
        self.refuse_virtual_columns(table, &bound, "row filters")?;
        if self.reject_subqueries_and_params(subqueries, &bound, "row filter").is_err() {
            return invalid(
                "Only columns, constants, built-in operators, built-in data types, built-in collations, and immutable built-in functions are allowed.",
            );
        }
        let filter = bound
            .has_immutable_value()
            .then(|| formula(&self.catalog_snapshot, table, &self.key_text(table, expr)?, &bound));
        // `formula` also refuses what depends on the session's settings, in the words of an index.
        let filter = filter.filter(|built| {
            !built.as_ref().is_err_and(|error| error.sqlstate == sqlstate::FEATURE_NOT_SUPPORTED)
        });
        match filter
            .transpose()?
            .filter(|filter| filter.routines().iter().all(|routine| routine.is_builtin()))
        {
            None => invalid("User-defined or built-in mutable functions are not allowed."),
            Some(filter) if filter.uses_user_types(&table.columns) => {
                invalid("User-defined types are not allowed.")
            }
            Some(filter) => Ok(filter),
        }
    }

    /// Rejects subqueries and parameters in an expression that may depend only on one row. `subqueries` is the subquery count from
    /// before the expression was bound.
    pub(super) fn reject_subqueries_and_params(
        &self,
        subqueries: usize,
        expr: &Expr,
        place: &str,
    ) -> SqlResult<()> {
        if self.subqueries.len() > subqueries || expr.has_subquery() {
            let message = format!("cannot use subquery in {place}");
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        let mut parameter = None;
        expr.any_subexpr(&mut |part| match part {
            Expr::Param(n) => {
                parameter = Some(*n + 1);
                true
            }
            _ => false,
        });
        match parameter {
            Some(n) => {
                Err(SqlError::new(sqlstate::UNDEFINED_PARAMETER, format!("there is no parameter ${n}")))
            }
            None => Ok(()),
        }
    }
}

pub(super) fn refuse_mutable(expr: &Expr, place: &str) -> SqlResult<()> {
    if expr.has_immutable_value() {
        return Ok(());
    }
    let message = format!("functions in {place} must be marked IMMUTABLE");
    Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message))
}

/// Builds the stored form of an index expression, and checks that it has the same meaning in every session.
fn formula(view: &Arc<CatalogSnapshot>, table: &TableInfo, text: &str, bound: &Expr) -> SqlResult<IndexExpr> {
    limits::check_limit(
        bound.depth(),
        limits::INDEX_EXPRESSION_DEPTH_MAX,
        "index expression is nested too deeply",
    )?;
    let formula = IndexExpr::from_text(text, &table.name, &table.columns, view)?;
    let rows = bound.relations_of_rows(view);
    if rows != index_expr_tree(&formula).relations_of_rows(view)
        || rows.iter().any(|oid| *oid != table.oid || table.partitioning.is_some())
    {
        return Err(SqlError::unsupported("this use of a table's row in an index or partition key")
            .detail(
                "An index can pass the row only to a parameter of its type, and not on a partitioned table.",
            )
            .hint("Pass the function the columns that it needs."));
    }
    if index_expr_tree(&formula) != bound {
        let is_collated = |part: &Expr| matches!(part, Expr::Routine(call) if call.callee.input_collation.0.is_some_and(|own| !own.is_default()));
        if bound.any_subexpr(&mut |part| is_collated(part)) {
            return Err(SqlError::unsupported(
                "an index on a call whose default or VARIADIC argument takes a collation",
            )
            .hint("Pass every argument, and write VARIADIC ARRAY[...] for a variadic one."));
        }
        return Err(SqlError::unsupported("an index on a literal or cast that depends on the session's settings")
            .hint("Write times with their offset from UTC, and use the default bytea_output and extra_float_digits."));
    }
    if depends_on_settings(index_expr_tree(&formula), std::slice::from_ref(bound)) {
        return Err(SqlError::unsupported("an index or partition key on a function that depends on the session's settings")
            .detail("There, the body runs in UTC with the default styles, and looks names up in public and then in the function's schema.")
            .hint("Give the function a SET clause for each setting that it depends on, such as timezone."));
    }
    Ok(formula)
}
