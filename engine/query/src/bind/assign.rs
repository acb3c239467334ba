//! Binds SET assignments to whole columns, array elements and composite fields.

use sextant_catalog::{ColumnInfo, PrivilegeSet};
use sextant_expr::{Call, Expr};
use sextant_parser::ast;
use sextant_parser::ast::{Assignment, ColumnTarget, ExprKind, IndirectionStep, Subscript};
use sextant_values::cast::Context;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, oids, sqlstate};

use super::dml::{ValueOrDefault, reject_generated_always, undefined_column_in};
use super::privileges::WritePath;
use super::view::DmlTarget;
use super::view_stack::ViewStack;
use super::{Binder, Scope, TypedExpr};

/// Pairs of a column's position in the table and its new value.
pub(crate) type NewValues = Vec<(usize, Expr)>;

/// The relation whose columns an INSERT or UPDATE assigns: a table, an updatable view, or a view with INSTEAD OF triggers.
pub(super) trait AssignmentTarget {
    fn name(&self) -> &str;

    /// Returns the columns that the statement can name.
    fn scope(&self) -> &Scope;

    fn write_path(&self) -> &WritePath;

    /// Returns the columns of the row that is stored, or passed to INSTEAD OF triggers.
    fn row_columns(&self) -> &[ColumnInfo];

    /// Returns the definition of the target if it is an updatable view, whose columns map to those of another relation.
    fn as_updatable_view(&self) -> Option<&ViewStack>;

    /// Maps a column of the scope to one of the row.
    fn row_column(&self, n: usize) -> SqlResult<usize> {
        self.as_updatable_view().map_or(Ok(n), |view| view.column(n))
    }

    /// Looks up a column of the scope by name.
    fn find(&self, name: &str) -> Option<usize> {
        self.scope().columns.iter().position(|c| c.name == name && !c.is_qualified_only)
    }
}

/// The columns visible to the expressions of a data-modifying statement: the target row, followed by the columns of other
/// relations.
pub(super) struct DmlScope {
    pub(super) scope: Scope,
    /// Expressions that read the other relations' columns from the run-time row.
    pub(super) extra_columns: Vec<Expr>,
}

/// The scope in which subscripts of an assignment target are bound. `None` when the target is a routine's variable.
pub(super) type SubscriptScope<'a> = Option<(&'a dyn AssignmentTarget, &'a DmlScope)>;

/// The value assigned to a column.
enum Value<'a> {
    Written(&'a ast::Expr),
    /// An already bound value: a subquery column or a field of a row.
    Bound(TypedExpr),
}

impl DmlScope {
    /// Returns a scope that contains only the target row.
    pub(super) fn for_target(target: &DmlTarget) -> DmlScope {
        DmlScope { scope: target.scope.clone(), extra_columns: Vec::new() }
    }

    /// Rewrites an expression over `scope` into an expression over the run-time row.
    pub(super) fn to_runtime_row(&self, target: &dyn AssignmentTarget, mut expr: Expr) -> Expr {
        let view = target.as_updatable_view();
        if view.is_none() && self.extra_columns.is_empty() {
            return expr;
        }
        let own = (0..target.scope().columns.len())
            .map(|n| view.map_or(Expr::Column(n), |view| view.over_base(Expr::Column(n))));
        expr.substitute_columns(&own.chain(self.extra_columns.iter().cloned()).collect::<Vec<_>>());
        expr
    }
}

impl Binder<'_> {
    /// Binds a SET list. Returns each assigned column's position in the table and its new value.
    pub(super) fn assignments(
        &mut self,
        assignments: &[Assignment],
        target: &dyn AssignmentTarget,
        dml_scope: &DmlScope,
    ) -> SqlResult<NewValues> {
        let mut sets: Vec<(usize, Expr)> = Vec::new();
        // The columns in which only elements or fields are assigned.
        let mut parts: Vec<usize> = Vec::new();
        for (column, value) in self.assigned(assignments, &dml_scope.scope)? {
            let set = (|| {
                let place = target.find(&column.name);
                let place = place.ok_or_else(|| undefined_column_in(&column.name, target.name()))?;
                let n = target.row_column(place)?;
                self.note_written(target, place, PrivilegeSet::UPDATE);
                let before = sets.iter().position(|(other, _)| *other == n);
                if before.is_some() && (column.path.is_empty() || !parts.contains(&n)) {
                    let message = format!("multiple assignments to same column \"{}\"", column.name);
                    return Err(SqlError::syntax(message));
                }
                let base = before.map_or(Expr::Column(n), |at| sets[at].1.clone());
                Ok((n, before, self.set(column, value, (n, base), target, dml_scope)?))
            })();
            let (n, before, value) = set.map_err(|error| self.with_position(error, column.at))?;
            if !column.path.is_empty() && !parts.contains(&n) {
                parts.push(n);
            }
            match before {
                Some(at) => sets[at].1 = value,
                None => sets.push((n, value)),
            }
        }
        // PostgreSQL evaluates the new values in the order of the table's columns.
        sets.sort_by_key(|(column, _)| *column);
        sets.iter().for_each(|(_, value)| self.note_assigned(value));
        Ok(sets)
    }

    /// Pairs each SET column with its value, splitting `(a, b) = (1, 2)` into two assignments.
    fn assigned<'a>(
        &mut self,
        assignments: &'a [Assignment],
        scope: &Scope,
    ) -> SqlResult<Vec<(&'a ColumnTarget, Value<'a>)>> {
        let mut all = Vec::with_capacity(assignments.len());
        for assignment in assignments {
            let (columns, value) = match assignment {
                Assignment::Column(column, value) => {
                    all.push((column, Value::Written(value)));
                    continue;
                }
                Assignment::Columns(columns, value) => (columns, value),
            };
            let values: Vec<Value<'_>> = match &value.kind {
                ExprKind::Row { fields, .. } => {
                    let mut values = Vec::with_capacity(columns.len());
                    for field in fields {
                        match self.expand_star(field, scope)? {
                            Some(all) => values.extend(all.into_iter().map(Value::Bound)),
                            None => values.push(Value::Written(field)),
                        }
                    }
                    values
                }
                ExprKind::Subquery(query) => {
                    self.row_subquery(query, scope)?.into_iter().map(Value::Bound).collect()
                }
                _ => {
                    let message =
                        "source for a multiple-column UPDATE item must be a sub-SELECT or ROW() expression";
                    let error = SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message);
                    return Err(self.with_position(error, value.start_position()));
                }
            };
            if values.len() != columns.len() {
                let error = SqlError::syntax("number of columns does not match number of values");
                return Err(self.with_position(error, value.at));
            }
            all.extend(columns.iter().zip(values));
        }
        Ok(all)
    }

    fn set(
        &mut self,
        column: &ColumnTarget,
        value: Value<'_>,
        (n, base): (usize, Expr),
        target: &dyn AssignmentTarget,
        dml_scope: &DmlScope,
    ) -> SqlResult<Expr> {
        let info = &target.row_columns()[n];
        let placed = |typed: TypedExpr| TypedExpr {
            expr: dml_scope.to_runtime_row(target, typed.expr.clone()),
            ..typed
        };
        let typed = match value {
            Value::Bound(typed) => placed(typed),
            Value::Written(tree) => match self.value_or_default(tree, &dml_scope.scope)? {
                ValueOrDefault::Value(typed) => placed(typed),
                ValueOrDefault::Default => return self.default_for(column, info, target),
            },
        };
        if info.generated || !self.ctx.applies_remote_change() {
            reject_generated_always(info, |name| {
                format!("column \"{name}\" can only be updated to DEFAULT")
            })?;
        }
        if column.path.is_empty() {
            return self.set_to(typed, info, target.row_columns());
        }
        let base = TypedExpr::new(base, info.ty);
        let whole =
            self.assign_at_path(base, &column.path, typed, &column.name, Some((target, dml_scope)))?;
        Ok(self.coerce_to_domain(TypedExpr::new(whole, info.ty), info.declared.as_deref())?.expr)
    }

    fn default_for(
        &mut self,
        column: &ColumnTarget,
        info: &ColumnInfo,
        target: &dyn AssignmentTarget,
    ) -> SqlResult<Expr> {
        // Unlike INSERT, an UPDATE of a view does not fall back on the default of the table.
        let of_view =
            target.as_updatable_view().and_then(|view| view.columns.get(target.find(&column.name)?));
        match column.path.first() {
            None => self.bind_column_default(of_view.unwrap_or(info)),
            Some(step) => Err(partial_default_error(step)),
        }
    }

    /// Coerces a new value to the column's type. Domain constraints are not rechecked for a value that is copied from a column of
    /// the same domain.
    fn set_to(&mut self, typed: TypedExpr, column: &ColumnInfo, row: &[ColumnInfo]) -> SqlResult<Expr> {
        let typed = self.assign_base(typed, column)?;
        let declared = |column: &ColumnInfo| column.declared.as_ref().map(|declared| declared.oid);
        match typed.expr {
            Expr::Column(n) if row.get(n).map(declared) == Some(declared(column)) => Ok(typed.expr),
            _ => Ok(self.coerce_to_domain(typed, column.declared.as_deref())?.expr),
        }
    }

    /// Builds a copy of the array or row `base` in which the part at `path` is replaced by `value`. `base` is an expression over
    /// the run-time row.
    pub(super) fn assign_at_path(
        &mut self,
        base: TypedExpr,
        path: &[IndirectionStep],
        value: TypedExpr,
        name: &str,
        seen: SubscriptScope<'_>,
    ) -> SqlResult<Expr> {
        // Each assignment to a part of a column wraps the previous one.
        self.tree_depth.include_expression(base.expr.depth())?;
        let subscripts: Vec<&Subscript> = path
            .iter()
            .map_while(|step| match step {
                IndirectionStep::Subscript(subscript) => Some(subscript),
                _ => None,
            })
            .collect();
        if !subscripts.is_empty() {
            return self.with_element(base, (&subscripts, &path[subscripts.len()..]), value, name, seen);
        }
        match path.first() {
            None => self.part_value(value, base.ty, name, seen),
            Some(IndirectionStep::Field(field)) => {
                self.with_field(base, (field, &path[1..]), value, name, seen)
            }
            Some(_) => Err(SqlError::syntax("row expansion via \"*\" is not supported here")),
        }
    }

    fn with_element(
        &mut self,
        base: TypedExpr,
        (subscripts, rest): (&[&Subscript], &[IndirectionStep]),
        value: TypedExpr,
        name: &str,
        seen: SubscriptScope<'_>,
    ) -> SqlResult<Expr> {
        let array = base.ty;
        if array.oid == oids::JSONB && rest.is_empty() {
            return self.with_member(base, subscripts, value, name, seen);
        }
        if array.oid == oids::HSTORE && rest.is_empty() {
            let key = match seen {
                Some((target, dml_scope)) => {
                    let key = self.hstore_step(subscripts, &dml_scope.scope)?;
                    TypedExpr::new(dml_scope.to_runtime_row(target, key.expr), key.ty)
                }
                None => self.hstore_step(subscripts, &Scope::default())?,
            };
            let value = TypedExpr::new(self.part_value(value, SqlType::TEXT, name, seen)?, SqlType::TEXT);
            return Ok(self.call("_hstore_assign", vec![base, key, value])?.expr);
        }
        if let (oids::POINT, [Subscript::Index(index)], []) = (array.oid, subscripts, rest) {
            let index = match seen {
                Some((target, dml_scope)) => {
                    let index = self.expr(index, &dml_scope.scope)?;
                    TypedExpr::new(dml_scope.to_runtime_row(target, index.expr), index.ty)
                }
                None => self.expr(index, &Scope::default())?,
            };
            let value = TypedExpr::new(self.part_value(value, SqlType::FLOAT8, name, seen)?, SqlType::FLOAT8);
            return Ok(self.call("_with_coordinate", vec![base, index, value])?.expr);
        }
        let Some(element) = array.element() else {
            let message = format!(
                "cannot subscript type {} because it does not support subscripting",
                self.type_display_name(array)
            );
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        };
        let is_slice = subscripts.iter().any(|subscript| matches!(subscript, Subscript::Slice(..)));
        let (mut at, mut types) = (Vec::new(), Vec::new());
        let mut put = |binder: &mut Self, bound: Option<&ast::Expr>| {
            let (expr, ty) = match bound {
                Some(bound) => {
                    let typed = match seen {
                        Some((_, dml_scope)) => binder.expr(bound, &dml_scope.scope)?,
                        None => binder.expr(bound, &Scope::default())?,
                    };
                    let index = binder.coerce(typed, SqlType::INT4, Context::Assignment)?.expr;
                    let index = match seen {
                        Some((target, dml_scope)) => dml_scope.to_runtime_row(target, index),
                        None => index,
                    };
                    (index, SqlType::INT4)
                }
                None => (Expr::Const(Datum::Null), SqlType::VOID),
            };
            at.push(expr);
            types.push(ty);
            SqlResult::Ok(())
        };
        let one = ast::Expr { kind: ExprKind::Literal(ast::Literal::Integer(1)), at: ast::SourcePosition(0) };
        for subscript in subscripts {
            match subscript {
                Subscript::Index(index) => {
                    if is_slice {
                        put(self, Some(&one))?;
                    }
                    put(self, Some(index))?;
                }
                Subscript::Slice(low, high) => {
                    put(self, low.as_ref())?;
                    put(self, high.as_ref())?;
                }
            }
        }
        let wanted = if is_slice { array } else { element };
        let value = match rest {
            [] => self.part_value(value, wanted, name, seen)?,
            _ => {
                let args = [vec![base.expr.clone()], at.clone()].concat();
                let of = [vec![array], types.clone()].concat();
                let inner = call(&sextant_functions::SUBSCRIPT, args, of, element);
                self.assign_at_path(TypedExpr::new(inner, wanted), rest, value, name, seen)?
            }
        };
        let function =
            if is_slice { &sextant_functions::ASSIGN_SLICE } else { &sextant_functions::ASSIGN_ELEMENT };
        let args = [vec![base.expr, value], at].concat();
        Ok(call(function, args, [vec![array, wanted], types].concat(), array))
    }

    /// Binds the jsonb assignment `j['a'][0] = value`.
    fn with_member(
        &mut self,
        base: TypedExpr,
        subscripts: &[&Subscript],
        value: TypedExpr,
        name: &str,
        seen: SubscriptScope<'_>,
    ) -> SqlResult<Expr> {
        let value = self.part_value(value, base.ty, name, seen)?;
        let (mut args, mut types) = (vec![base.expr, value], vec![base.ty, base.ty]);
        for subscript in subscripts {
            let step = match seen {
                Some((_, dml_scope)) => self.json_step(subscript, &dml_scope.scope)?,
                None => self.json_step(subscript, &Scope::default())?,
            };
            let is_number = matches!(step.ty.oid, oids::INT2 | oids::INT4 | oids::INT8);
            let ty = if is_number { SqlType::INT4 } else { SqlType::TEXT };
            let step = self.coerce(step, ty, Context::Assignment)?.expr;
            args.push(match seen {
                Some((target, dml_scope)) => dml_scope.to_runtime_row(target, step),
                None => step,
            });
            types.push(ty);
        }
        Ok(call(&sextant_functions::ASSIGN_MEMBER, args, types, base.ty))
    }

    fn with_field(
        &mut self,
        base: TypedExpr,
        (field, rest): (&str, &[IndirectionStep]),
        value: TypedExpr,
        name: &str,
        seen: SubscriptScope<'_>,
    ) -> SqlResult<Expr> {
        let Some(shape) = self.shape_of(&base) else {
            let message = format!(
                "cannot assign to field \"{field}\" of column \"{name}\" because its type {} is not a composite type",
                self.type_display_name(base.ty)
            );
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        };
        let Some(at) = self.field_position(base.ty, &shape, field) else {
            let message = format!(
                "cannot assign to field \"{field}\" of column \"{name}\" because there is no such column in data type {}",
                self.type_display_name(base.ty)
            );
            return Err(SqlError::new(sqlstate::UNDEFINED_COLUMN, message));
        };
        self.note_in(|notes| notes.assigned_fields.push((name.to_owned(), base.ty.oid)));
        let part = |n: usize| Expr::Field(Box::new(base.expr.clone()), n);
        let ty = shape.fields[at].ty;
        let new = self.assign_at_path(TypedExpr::new(part(at), ty), rest, value, field, seen)?;
        let mut fields: Vec<Expr> = (0..shape.fields.len()).map(part).collect();
        let declared = self.composite_fields(base.ty).get(at).and_then(|field| field.declared.clone());
        fields[at] = self.coerce_to_domain(TypedExpr::new(new, ty), declared.as_deref())?.expr;
        Ok(Expr::Row(shape, fields))
    }

    /// Coerces a value that is assigned to an element or a field. If the target is a routine's variable, the coercion rules for
    /// variables apply.
    fn part_value(
        &mut self,
        value: TypedExpr,
        ty: SqlType,
        name: &str,
        seen: SubscriptScope<'_>,
    ) -> SqlResult<Expr> {
        if seen.is_none() {
            return self.coerce_for_variable(value, ty);
        }
        let (given, at) = (value.ty, value.at);
        match self.coerce(value, ty, Context::Assignment) {
            Err(error) if error.sqlstate == sqlstate::CANNOT_COERCE && given.oid != oids::UNKNOWN => {
                let message = format!(
                    "subscripted assignment to \"{name}\" requires type {} but expression is of type {}",
                    self.type_display_name(ty),
                    self.type_display_name(given)
                );
                let error = SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
                    .hint("You will need to rewrite or cast the expression.");
                Err(self.with_position(error, at))
            }
            other => other.map(|typed| typed.expr),
        }
    }
}

fn call(
    function: &'static sextant_expr::Function,
    args: Vec<Expr>,
    types: Vec<SqlType>,
    result: SqlType,
) -> Expr {
    Expr::Call(Box::new(Call {
        function,
        args,
        arg_types: types,
        result_type: result,
        expands_variadic: false,
    }))
}

/// Returns the error (`0A000`) for assigning DEFAULT to an array element or a subfield.
pub(super) fn partial_default_error(step: &IndirectionStep) -> SqlError {
    let what = if matches!(step, IndirectionStep::Subscript(_)) { "an array element" } else { "a subfield" };
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, format!("cannot set {what} to DEFAULT"))
}
