//! Binds the present policies of a table for a query of its past rows (`sextant.as_of`).
//!
//! A policy is applied only if it means in the past catalog what it means at present, and reads nothing but its row and the session.
//! Otherwise it could show rows that it hides today, for example because of a membership that has since been deleted.

use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, FIRST_USER_OID, PolicyCondition, TableInfo};
use sextant_expr::rel::Rel;
use sextant_expr::{Callee, DomainConstraints, Expr, has_alike_functions, is_printed_as_name};
use sextant_plpgsql::Frame;
use sextant_plpgsql::code::{Destination, Op, Source, Variable, VariableKind};
use sextant_session::routine_body::{BodyKind, parsed_body_for};
use sextant_values::functions::Volatility;
use sextant_values::{Datum, RowShape, SqlError, SqlResult, SqlType, sqlstate};

use super::Binder;
use super::routine_code::{body_text, call_types, variables_in_frame};
use super::routine_step::portable;

/// The number of PL/pgSQL bodies that are examined for one expression. It also ends recursion.
const BODIES_MAX: usize = 64;

/// The beginnings of the names of the built-in functions that read the session, but no definitions of the past catalog.
const SESSION_FUNCTIONS: [&str; 14] = [
    "age",
    "clock_timestamp",
    "current_",
    "inet_",
    "local",
    "now",
    "pg_backend_pid",
    "pg_has_role",
    "session_user",
    "sextant_jwt_claims",
    "statement_timestamp",
    "system_user",
    "transaction_timestamp",
    "user",
];

impl Binder<'_> {
    /// Binds a condition of a present policy to a past version of its table. Fails with 42501 if it cannot be applied there.
    pub(super) fn bind_policy_in_past(
        &mut self,
        table: &Arc<TableInfo>,
        policy: &str,
        condition: &PolicyCondition,
    ) -> SqlResult<Expr> {
        let refused = |why: &str| {
            let message =
                format!("policy \"{policy}\" of table \"{}\" cannot be applied to the past", table.name);
            SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
                .detail(why)
                .hint("Use sextant.as_of with a role that bypasses row-level security.")
        };
        let past = self.catalog_snapshot.clone();
        if !past.has_references_of(condition) {
            return Err(refused(
                "It uses another table, or an object or column that did not exist at that time.",
            ));
        }
        let subqueries = self.subqueries.len();
        let expr = self.bind_policy_condition(table, condition)?;
        let is_other_relation = |oid: u32| oid != table.oid && past.relation(oid).is_some();
        if self.reads_database(&expr)
            || self.subqueries[subqueries..].iter().any(|subquery| self.reads_relation(&subquery.rel))
            || condition.definition.references().iter().any(|used| is_other_relation(used.oid))
        {
            return Err(refused("It reads a table or the catalog, or calls a function that may do so."));
        }
        match self.has_present_meaning((&expr, subqueries), table, condition, &past) {
            true => Ok(expr),
            false => Err(refused("A function, type or column that it uses has changed since then.")),
        }
    }

    /// Whether a condition is the same when it is bound in the present catalog. `bound` is the past expression, with the number of
    /// subqueries that precede its own.
    fn has_present_meaning(
        &self,
        bound: (&Expr, usize),
        table: &TableInfo,
        condition: &PolicyCondition,
        past: &CatalogSnapshot,
    ) -> bool {
        let (Some(db), Some(present)) = (self.db, past.present()) else { return false };
        let (Some(now), Ok(mut binder)) =
            (present.table(table.oid), Binder::new(db, self.ctx, present.clone(), &[]))
        else {
            return false;
        };
        // The subqueries then get the same numbers.
        binder.subqueries = self.subqueries[..bound.1].to_vec();
        let Ok(expr) = binder.bind_policy_condition(now, condition) else { return false };
        let is_same = |then: &Expr, now: &Expr| {
            then == now
                && !binder.reads_database(now)
                && has_alike_functions(&self.with_bodies(then), &[binder.with_bodies(now)])
        };
        let mut columns = Vec::new();
        bound.0.collect_columns(&mut columns);
        // Enum labels and field names can be read from values of user-defined types, which a function may also make.
        let is_named = |ty: SqlType| ty.is_enum() || ty.is_row();
        let uses_named_values = columns
            .iter()
            .filter_map(|n| table.columns.get(*n))
            .any(|column| is_named(column.ty.element().unwrap_or(column.ty)))
            || condition
                .definition
                .references()
                .iter()
                .any(|used| used.oid != table.oid && used.oid >= FIRST_USER_OID);
        is_same(bound.0, &expr)
            && self.subqueries.len() == binder.subqueries.len()
            && self.subqueries.iter().zip(&binder.subqueries).skip(bound.1).all(|(then, now)| {
                let (then, now) = (expressions(&then.rel), expressions(&now.rel));
                then.len() == now.len() && then.iter().zip(&now).all(|(then, now)| is_same(then, now))
            })
            && (!uses_named_values || past.has_present_value_names())
    }

    /// Whether a subquery does more than compute values, as `(SELECT current_user)` does.
    fn reads_relation(&self, rel: &Rel) -> bool {
        match rel {
            Rel::SingleRow => false,
            Rel::Project(input, exprs) => {
                self.reads_relation(input) || exprs.iter().any(|expr| self.reads_database(expr))
            }
            _ => true,
        }
    }

    fn reads_database(&self, expr: &Expr) -> bool {
        let whole = self.with_bodies(expr);
        whole.is_costly() || reads_catalog(&whole)
    }

    /// Returns a copy in which the PL/pgSQL functions that only compute look inlined. It cannot be evaluated.
    fn with_bodies(&self, expr: &Expr) -> Expr {
        let mut copy = expr.clone();
        self.add_bodies(&mut copy, &mut 0);
        copy
    }

    fn add_bodies(&self, expr: &mut Expr, count: &mut usize) {
        expr.for_each_child_mut(&mut |part| self.add_bodies(part, count));
        match expr {
            Expr::Routine(call) => {
                let callee: &mut Callee = Arc::make_mut(&mut call.callee);
                if callee.inlined_body.is_none() && *count < BODIES_MAX {
                    *count += 1;
                    callee.inlined_body = self.computations_of(callee).map(Expr::And);
                }
                callee.inlined_body.iter_mut().for_each(|body| self.add_bodies(body, count));
            }
            Expr::Domain(_, rules) => self.add_bodies_to_checks(Arc::make_mut(rules), count),
            _ => {}
        }
    }

    fn add_bodies_to_checks(&self, rules: &mut DomainConstraints, count: &mut usize) {
        rules.checks.iter_mut().for_each(|(_, check)| self.add_bodies(check, count));
        let of_fields = rules.field_constraints.iter_mut().map(|(_, inner)| inner);
        for inner in rules.element_constraints.iter_mut().chain(of_fields) {
            self.add_bodies_to_checks(Arc::make_mut(inner), count);
        }
    }

    /// Returns the text and all bound expressions of an IMMUTABLE function that only computes.
    fn computations_of(&self, callee: &Callee) -> Option<Vec<Expr>> {
        let (routine, view) = (&callee.routine, &self.catalog_snapshot);
        if routine.volatility != Volatility::Immutable || routine.definer || !routine.settings.is_empty() {
            return None;
        }
        let (text, body) = (body_text(routine), parsed_body_for(routine, self.ctx).ok()?);
        let code =
            self.compile_routine(Some(routine), (text, &body), &call_types(callee, None, view)).ok()?;
        // Only running the function shows the columns of a `record` variable.
        let is_record = |(slot, variable): (usize, &Variable)| {
            slot != code.result && matches!(variable.kind, VariableKind::Record)
        };
        if !matches!(body.kind, BodyKind::Block(_)) || code.variables.iter().enumerate().any(is_record) {
            return None;
        }
        let (mut frame, mut all) = (Frame::new(&code), vec![Expr::Const(Datum::text(text))]);
        for (address, instruction) in code.instructions.iter().enumerate() {
            let evaluation = match &instruction.op {
                Op::Evaluate(evaluation) => evaluation,
                Op::Set(..) | Op::Jump(_) | Op::Fail(_) | Op::Return => continue,
                _ => return None,
            };
            frame.address = address;
            frame.slots.fill(Datum::Null);
            if let Source::Value(slot) = evaluation.source
                && frame.types[slot].is_row()
            {
                // A returned row must have the result's columns. Any other may need unknown casts.
                let Destination::Result = evaluation.destination else { return None };
                if let Some(columns) = &code.types.columns {
                    let shape = Arc::new(RowShape { ty: SqlType::RECORD, fields: columns.fields.clone() });
                    frame.slots[slot] = Datum::record(shape, vec![Datum::Null; columns.fields.len()]);
                }
            }
            let mut binder = Binder::new(self.db?, self.ctx, view.clone(), &[]).ok()?;
            binder.variables = Some(Arc::new(variables_in_frame(&code, &frame, view)));
            let mut value = None;
            if let Source::Expression(source) = &evaluation.source {
                let query = sextant_parser::parse_query(&format!("SELECT {}", source.text)).ok()?;
                let bound = binder.bind_simple_value(&query).ok()??;
                if let Destination::Temporary(slot) | Destination::CaseOperand(slot) = &evaluation.destination
                {
                    frame.types[*slot] = portable(bound.ty);
                }
                value = Some(bound);
            }
            all.extend(binder.bind_step(&code, evaluation, value).ok()?.operands().cloned());
        }
        Some(all)
    }
}

fn expressions(rel: &Rel) -> Vec<Expr> {
    let mut all = Vec::new();
    rel.any_expr(&mut |expr| {
        all.push(expr.clone());
        false
    });
    all
}

/// Whether an expression looks up names or definitions when it runs.
fn reads_catalog(expr: &Expr) -> bool {
    expr.any_subexpr(&mut |part| match part {
        Expr::Routine(call) => call.callee.inlined_body.as_ref().is_some_and(reads_catalog),
        Expr::Call(call) => {
            call.function.run.needs_session()
                && call.function.volatility != Volatility::Immutable
                && !SESSION_FUNCTIONS.iter().any(|known| call.function.name.starts_with(known))
        }
        Expr::Cast(cast) => [cast.source_type, cast.target_type].iter().any(|ty| is_printed_as_name(*ty)),
        _ => false,
    })
}
