//! Binds the delivery of a value in PL/pgSQL: its conversion for a variable, a condition or the routine's
//! result, and the domain constraints that apply there.

use std::sync::Arc;

use sextant_catalog::{Language, Relation};
use sextant_expr::{DomainConstraints, Expr, InputCollation, any_evaluated};
use sextant_parser::ast::{self, IndirectionStep};
use sextant_plpgsql::code::{Code, Destination, Evaluation, Slot, Source, Target, Variable, VariableKind};
use sextant_plpgsql::{Action, Place, Step};
use sextant_session::{ValueDomain, VariableType, VariableUse};
use sextant_values::functions::Volatility;
use sextant_values::{Collation, Datum, RowShape, SqlError, SqlResult, SqlType, oids, sqlstate};

use super::coerce::unless_null;
use super::routine::params_to_columns;
use super::routine_code::columns_of;
use super::{Binder, TypedExpr, unassigned_record_error};

/// A row in a temporary. Its columns are unknown if it is NULL, or is no row after all.
struct GivenRow {
    slot: Option<Slot>,
    value: TypedExpr,
    shape: Option<Arc<RowShape>>,
}

fn mismatch(message: &str) -> SqlError {
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
}

fn null() -> TypedExpr {
    TypedExpr::new(Expr::Const(Datum::Null), SqlType::UNKNOWN)
}

fn checked(value: Expr, rules: Option<Arc<DomainConstraints>>) -> Expr {
    match rules {
        Some(rules) => Expr::Domain(Box::new(value), rules),
        None => value,
    }
}

/// Whether values of type `from` need no conversion to be of type `to`.
pub fn needs_no_conversion(from: SqlType, to: SqlType) -> bool {
    from.oid == to.oid && (to.typmod < 0 || to.typmod == from.typmod || to.oid == oids::RECORD)
}

impl Binder<'_> {
    /// Binds `SELECT expression` as an expression. Returns `None` if it must run as a query.
    pub fn bind_simple_value(&mut self, query: &ast::Query) -> SqlResult<Option<TypedExpr>> {
        Ok(self.bind_value_with_sequences(query)?.filter(|_| self.table_locks.is_empty()))
    }

    /// Like [`Binder::bind_simple_value`], for a caller that locks the sequences in `table_locks`.
    pub fn bind_value_with_sequences(&mut self, query: &ast::Query) -> SqlResult<Option<TypedExpr>> {
        let Some(value) = self.query_as_expression(query)? else { return Ok(None) };
        let ignores_ddl = self.function_table_locks.is_empty() && self.row_types_to_watch().is_empty()
            || self.only_passes_rows(&value.expr);
        let is_sequence =
            |oid: u32| matches!(self.catalog_snapshot.relation(oid), Some(Relation::Sequence(_)));
        let is_simple = self.subqueries.is_empty()
            && self.table_locks.iter().all(|(oid, _)| is_sequence(*oid))
            && ignores_ddl;
        Ok(Some(value).filter(|value| is_simple && !value.expr.has_subquery()))
    }

    /// Whether an expression only passes the rows of tables to and from PL/pgSQL, which checks their columns
    /// itself. It then needs no statement that watches for DDL during its calls.
    fn only_passes_rows(&self, expr: &Expr) -> bool {
        let (mut calls, mut may_read_tables) = (0, false);
        let is_exposed = any_evaluated(expr, &mut |part| match part {
            Expr::Routine(call) if call.callee.inlined_body.is_none() => {
                let callee = &call.callee;
                calls += 1;
                may_read_tables |= callee.routine.volatility != Volatility::Immutable;
                let returns_row = callee.result_shape.is_some()
                    || !self.catalog_snapshot.tables_in_type(callee.result_type).is_empty();
                callee.routine.language != Language::PlPgSql || returns_row && !std::ptr::eq(part, expr)
            }
            _ => false,
        });
        // After one call has waited behind DDL, another would get an outdated row.
        !is_exposed && (calls == 1 || !may_read_tables)
    }

    /// Binds an instruction. `value` is its bound expression, if its source is one.
    pub fn bind_step(
        &mut self,
        code: &Code,
        evaluation: &Evaluation,
        value: Option<TypedExpr>,
    ) -> SqlResult<Step> {
        // The positions in a target refer to the routine's body.
        self.source = None;
        let given = self.given(&evaluation.source, value)?;
        let (value, action) = match &evaluation.destination {
            Destination::Variable(target) if !target.path.is_empty() => {
                return self.part_step(code, target, given.value);
            }
            Destination::Variable(Target { slot, .. }) => match &code.variables[*slot].kind {
                VariableKind::Row(declared) => {
                    let to =
                        columns_of(declared.ty, &self.catalog_snapshot).unwrap_or_else(|| declared.clone());
                    let given = if let Source::Row(_) = evaluation.source {
                        self.unwrapped(given, &to)
                    } else {
                        given
                    };
                    return self.row_step(code, *slot, given, &to);
                }
                VariableKind::Scalar(ty) => return self.scalar_step(code, *slot, given, *ty),
                _ => {
                    return Ok(self.record_step(
                        *slot,
                        given,
                        "cannot assign non-composite value to a record variable",
                    ));
                }
            },
            Destination::Result => return self.result_step(code, given),
            Destination::Temporary(slot) => {
                (given.value.expr, Action::SetTemporary(*slot, portable(given.value.ty)))
            }
            Destination::CaseOperand(slot) => {
                let ty = self.case_operand_type(code, &given.value);
                (given.value.expr, Action::SetTemporary(*slot, ty))
            }
            &Destination::Branch { when, to } => {
                (self.coerce_for_variable(given.value, SqlType::BOOL)?, Action::Branch { when, to })
            }
            Destination::Discard => (given.value.expr, Action::Discard),
        };
        Ok(Step::new(self.over_slots(value), action))
    }

    fn over_slots(&self, mut expr: Expr) -> Expr {
        params_to_columns(&mut expr, &self.used_variables);
        expr
    }

    fn slot_type(&self, slot: Slot) -> VariableType {
        self.variables.as_ref().map_or(VariableType::Unassigned, |variables| variables.types[slot].clone())
    }

    fn given(&mut self, source: &Source, value: Option<TypedExpr>) -> SqlResult<GivenRow> {
        let plain = |value| Ok(GivenRow { slot: None, value, shape: None });
        let (Source::Value(slot) | Source::Row(slot) | Source::Column(slot, _)) = *source else {
            return plain(value.unwrap_or_else(null));
        };
        let whole = self.whole_variable(slot);
        let shape = if let VariableType::Row(shape) = self.slot_type(slot) { Some(shape) } else { None };
        let Source::Column(_, column) = *source else {
            return Ok(GivenRow { slot: Some(slot), value: whole, shape });
        };
        if !whole.ty.is_row() {
            return Err(mismatch("cannot assign non-composite value to a row variable"));
        }
        plain(shape.map_or_else(null, |shape| field(&whole, &shape, column)))
    }

    /// As in PostgreSQL, the variable of CASE has the collation of the call or else of the operand's domain.
    fn case_operand_type(&self, code: &Code, operand: &TypedExpr) -> SqlType {
        let domain = operand.domain.for_column(operand.ty, &self.catalog_snapshot);
        let ty =
            operand.ty.with_collation(domain.map_or(Collation::NONE, |domain| domain.value_type().collation));
        InputCollation(code.types.collation).apply_to(portable(ty))
    }

    /// Returns the constraints of a variable's own domain, and those in its fields if `has_new_fields`.
    fn constraints_of(
        &mut self,
        variable: &Variable,
        ty: SqlType,
        has_new_fields: bool,
    ) -> SqlResult<Option<Arc<DomainConstraints>>> {
        let declared = variable.user_type.and_then(|oid| self.catalog_snapshot.type_info(oid).cloned());
        match has_new_fields {
            true => self.input_domain_constraints(ty, declared.as_deref()),
            false => self.declared_rules(ty, declared.as_deref()),
        }
    }

    fn scalar_step(&mut self, code: &Code, to: Slot, given: GivenRow, ty: SqlType) -> SqlResult<Step> {
        let variable = &code.variables[to];
        let is_copy = matches!(given.value.expr, Expr::Param(_) | Expr::Domain(..))
            && given.value.ty.oid == ty.oid
            && variable.user_type.map(ValueDomain::Of) == Some(given.value.domain);
        let rules =
            if is_copy { None } else { self.constraints_of(variable, ty, given.value.ty.oid != ty.oid)? };
        if let Some(from) = given.slot.filter(|_| rules.is_none() && needs_no_conversion(given.value.ty, ty))
        {
            return Ok(moved(from, to, None));
        }
        let new = checked(self.coerce_for_variable(given.value, ty)?, rules);
        Ok(Step::assignment(Place { slot: to, field: None }, self.over_slots(new)))
    }

    /// Binds the assignment of any row to a `record`. Of other values only NULL is accepted.
    fn record_step(&self, to: Slot, given: GivenRow, refusal: &str) -> Step {
        match given.slot.filter(|_| given.value.ty.is_row()) {
            Some(from) => moved(from, to, None),
            None => {
                Step::new(self.over_slots(given.value.expr), Action::SetNullOrFail(to, mismatch(refusal)))
            }
        }
    }

    /// Takes the single composite column of a query for the row itself, if the first field of the variable
    /// cannot hold it. PostgreSQL raises an error.
    fn unwrapped(&self, given: GivenRow, to: &RowShape) -> GivenRow {
        if let Some(from) = &given.shape
            && let ([only], Some(first)) = (&from.fields[..], to.fields.first())
            && only.ty.is_row()
            && !first.ty.is_row()
            && !first.ty.is_string()
        {
            let shape = columns_of(only.ty, &self.catalog_snapshot);
            return GivenRow { slot: None, value: field(&given.value, from, 0), shape };
        }
        given
    }

    /// Binds the assignment of a row by position. Extra columns are ignored, and missing ones become NULL.
    fn row_step(&mut self, code: &Code, slot: Slot, given: GivenRow, to: &Arc<RowShape>) -> SqlResult<Step> {
        let rules = self.constraints_of(&code.variables[slot], to.ty, given.value.ty.oid != to.ty.oid)?;
        let rules = match &given.shape {
            Some(from) => rules.and_then(|rules| self.without_copied_fields(rules, from, to)),
            None => rules,
        };
        let new = match &given.shape {
            Some(from) => {
                let is_alike = from.fields.len() == to.fields.len()
                    && from
                        .fields
                        .iter()
                        .zip(&to.fields)
                        .all(|(from, to)| needs_no_conversion(from.ty, to.ty));
                if let Some(source) = given.slot.filter(|_| is_alike && rules.is_none()) {
                    return Ok(moved(source, slot, (from != to).then(|| to.clone())));
                }
                let fields = to.fields.iter().enumerate();
                let fields = fields
                    .map(|(n, wanted)| self.coerce_for_variable(field(&given.value, from, n), wanted.ty));
                let row = Expr::Row(to.clone(), fields.collect::<SqlResult<_>>()?);
                unless_null(&given.value, row, to.ty).expr
            }
            None if given.slot.is_some() && given.value.ty.is_row() => given.value.expr,
            None => self.coerce_for_variable(given.value, to.ty)?,
        };
        Ok(Step::new(self.over_slots(checked(new, rules)), Action::Set(slot)))
    }

    /// Removes the checks of the fields that already have their domain, and may be NULL after an outer join.
    fn without_copied_fields(
        &self,
        mut rules: Arc<DomainConstraints>,
        from: &RowShape,
        to: &RowShape,
    ) -> Option<Arc<DomainConstraints>> {
        let is_copied = |n: usize| {
            let domain = self.domain_of_field(to, n);
            from.fields.get(n).zip(to.fields.get(n)).is_some_and(|(from, to)| from.ty.oid == to.ty.oid)
                && domain.oid().is_some()
                && domain == self.domain_of_field(from, n)
        };
        Arc::make_mut(&mut rules).field_constraints.retain(|(n, _)| !is_copied(*n));
        (!rules.is_empty()).then_some(rules)
    }

    fn result_step(&mut self, code: &Code, given: GivenRow) -> SqlResult<Step> {
        const NOT_COMPOSITE: &str =
            "cannot return non-composite value from function returning composite type";
        let variable = &code.variables[code.result];
        match (&variable.kind, &given.shape) {
            (VariableKind::Scalar(ty), _) if ty.oid != oids::TRIGGER => {
                self.scalar_step(code, code.result, given, *ty)
            }
            (VariableKind::Row(to), Some(from)) => {
                let message = match code.types.trigger_row {
                    Some(_) => "returned row structure does not match the structure of the triggering table",
                    None => "returned record type does not match expected record type",
                };
                let wanted: Vec<SqlType> = to.fields.iter().map(|field| field.ty).collect();
                if !self.converts_returned_fields || from.fields.len() != wanted.len() {
                    self.require_column_types(from, &wanted, message)?;
                }
                self.row_step(code, code.result, given, to)
            }
            (VariableKind::Row(to), None) => {
                let value = checked(given.value.expr, self.constraints_of(variable, to.ty, false)?);
                Ok(Step::new(
                    self.over_slots(value),
                    Action::SetNullOrFail(code.result, mismatch(NOT_COMPOSITE)),
                ))
            }
            _ => Ok(self.record_step(code.result, given, NOT_COMPOSITE)),
        }
    }

    /// Fails with 42804 and `message` unless returned rows have exactly the wanted types.
    pub fn require_column_types(&self, given: &RowShape, wanted: &[SqlType], message: &str) -> SqlResult<()> {
        for (n, (given, wanted)) in given.fields.iter().zip(wanted).enumerate() {
            if ![wanted.oid, oids::UNKNOWN].contains(&given.ty.oid) && wanted.oid != oids::RECORD {
                let (given, wanted) = (self.type_display_name(given.ty), self.type_display_name(*wanted));
                let detail = format!(
                    "Returned type {given} does not match expected type {wanted} in column {}.",
                    n + 1
                );
                return Err(mismatch(message).detail(detail));
            }
        }
        let (given, wanted) = (given.fields.len(), wanted.len());
        if given != wanted {
            let detail = format!(
                "Number of returned columns ({given}) does not match expected column count ({wanted})."
            );
            return Err(mismatch(message).detail(detail));
        }
        Ok(())
    }

    /// Binds an assignment to a field or element of a variable.
    fn part_step(
        &mut self,
        code: &Code,
        Target { slot, name, path }: &Target,
        value: TypedExpr,
    ) -> SqlResult<Step> {
        let (variable, whole) = (&code.variables[*slot], Place { slot: *slot, field: None });
        let (shape, field_name, rest) = match (self.slot_type(*slot), &path[..]) {
            (VariableType::Row(shape), [IndirectionStep::Field(field), rest @ ..]) => (shape, field, rest),
            (VariableType::Unassigned, _) => return Err(unassigned_record_error(&variable.name)),
            _ => {
                let old = self.whole_variable(*slot);
                let rules = self.constraints_of(variable, old.ty, false)?;
                let new =
                    self.assign_at_path(old, path, value, name, None).map_err(|error| error.position(1))?;
                return Ok(Step::assignment(whole, self.over_slots(checked(new, rules))));
            }
        };
        let n = super::variables::field_of_record(&variable.name, &shape, field_name)?;
        let ty = shape.fields[n].ty;
        let old = self.used(VariableUse { variable_index: *slot, field_index: Some(n) }, ty);
        let new = self.assign_at_path(old, rest, value, name, None).map_err(|error| error.position(1))?;
        let declared = match shape.field_domain(n) {
            Some(oid) => ValueDomain::Of(oid).for_column(ty, &self.catalog_snapshot),
            None => self.composite_fields(shape.ty).get(n).and_then(|field| field.declared.clone()),
        };
        let new = checked(new, self.declared_rules(ty, declared.as_deref())?);
        let new = self.over_slots(new);
        let Some(rules) = self.constraints_of(variable, shape.ty, false)? else {
            return Ok(Step::assignment(Place { slot: *slot, field: Some((n, shape)) }, new));
        };
        // A domain checks the whole row, and the variable keeps its value if that fails.
        let mut fields: Vec<Expr> =
            (0..shape.fields.len()).map(|n| Expr::Field(Box::new(whole.expr()), n)).collect();
        fields[n] = new;
        Ok(Step::new(checked(Expr::Row(shape, fields), Some(rules)), Action::Set(*slot)))
    }
}

fn moved(from: Slot, to: Slot, shape: Option<Arc<RowShape>>) -> Step {
    Step::new(Expr::Const(Datum::Null), Action::Move { from, to, shape })
}

/// Returns a field of a row, or NULL if the row has fewer.
fn field(row: &TypedExpr, shape: &RowShape, n: usize) -> TypedExpr {
    let read = |ty| TypedExpr::new(Expr::Field(Box::new(row.expr.clone()), n), portable(ty));
    shape.fields.get(n).map_or_else(null, |field| read(field.ty))
}

/// Returns a type that means the same to another binder.
pub(super) fn portable(ty: SqlType) -> SqlType {
    match ty.oid {
        oids::RECORD => SqlType::RECORD,
        oids::UNKNOWN => SqlType::TEXT,
        _ => ty,
    }
}
