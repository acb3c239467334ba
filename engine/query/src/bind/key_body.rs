//! Summarizes the body of a function that the interpreter runs for an index or partition key.
//!
//! A summary is never evaluated. It lists the constants, casts and calls of the bound body, which show what
//! the key depends on, and whether a session would read the body in the same way.

use std::sync::Arc;

use sextant_catalog::{NameResolver, RoutineInfo};
use sextant_expr::rel::{Cte, Rel};
use sextant_expr::{Callee, Cast, Expr, InputCollation, RoutineCall, needs_interpreter};
use sextant_parser::ast::{self, ExprKind};
use sextant_parser::{Node, SqlToken, TokenClass, tokens, walk_query};
use sextant_plpgsql::Frame;
use sextant_plpgsql::code::{Code, Destination, Evaluation, Op, Source};
use sextant_session::routine_body::{BodyKind, parsed_body_for};
use sextant_session::{VariableType, Variables};
use sextant_values::functions::Volatility;
use sextant_values::{Datum, FormatSettings, SqlError, SqlResult, SqlType, sqlstate};

use super::routine::INLINED_CALLS_MAX;
use super::routine_code::{body_text, call_types, variables_in_frame};
use super::{Binder, Scope, TypedExpr};

/// The maximum nesting depth of different functions in a key.
const DEPTH_MAX: usize = 64;

/// The parts of a summary.
#[derive(Default)]
struct Summary {
    parts: Vec<Expr>,
    reads_relation: bool,
    ctes: Vec<Arc<Cte>>,
}

impl Summary {
    fn add(&mut self, expr: &Expr) {
        self.add_owned(expr.clone());
    }

    fn add_owned(&mut self, mut expr: Expr) {
        expr.for_each_child_mut(&mut |child| match child {
            // A constant argument may name a setting or a text search configuration.
            Expr::Const(_) => self.parts.push(child.clone()),
            _ => self.add_owned(std::mem::replace(child, Expr::Const(Datum::Null))),
        });
        match &expr {
            Expr::SubPlan(plan) => self.add_query(&plan.query.bound_subquery.rel),
            Expr::Quantified(of) => self.add(&of.comparison),
            Expr::Const(_) | Expr::Cast(_) | Expr::Call(_) | Expr::Routine(_) | Expr::Domain(..) => {
                self.parts.push(expr)
            }
            _ => {}
        }
    }

    fn add_query(&mut self, rel: &Rel) {
        self.reads_relation |= matches!(rel, Rel::Table { .. } | Rel::System(..));
        if let Rel::Functions(items, _) | Rel::ProjectSet(_, items) = rel {
            self.reads_relation |= sextant_expr::foreign::ForeignScan::of(items).is_some();
            for item in items {
                if let sextant_expr::RowsSource::Routine(call, _) = &item.source {
                    self.add_call(call.callee.clone());
                }
            }
        }
        if let Rel::CteScan(cte, _) = rel
            && !self.ctes.iter().any(|known| Arc::ptr_eq(known, cte))
        {
            self.ctes.push(cte.clone());
            self.add_query(&cte.rel);
        }
        rel.each_expr(&mut |expr| self.add(expr));
        rel.each_input(&mut |input| self.add_query(input));
    }

    fn add_call(&mut self, callee: Arc<Callee>) {
        self.parts.push(Expr::Routine(Box::new(RoutineCall { callee, args: Vec::new() })));
    }
}

impl Binder<'_> {
    /// Decides how a call runs in a key, or records how the session reads a function that a key calls.
    pub(super) fn describe_for_keys(&mut self, callee: &mut Callee) {
        let routine = callee.routine.clone();
        let is_in_key = self.db.is_none() && (routine.volatility == Volatility::Immutable || self.direct > 0);
        if !is_in_key && !self.defines_key && !self.catalog_snapshot.is_called_by_key(routine.oid) {
            return;
        }
        if !routine.settings.is_empty() {
            let mut own = self.ctx.clone();
            own.enter_routine_in_key(&routine, &self.catalog_snapshot);
            callee.settings = own.session().styles.clone();
        }
        if self.db.is_none() {
            let has_settings = routine.set_clauses().any(|(name, _)| name != "search_path");
            callee.body_in_index = match callee.inlined_body {
                Some(_) => callee.inlined_body.take_if(|body| has_settings || needs_interpreter(body)),
                None => self.summarize_body(callee),
            };
        } else if callee.inlined_body.is_none() && !self.has_settings_of_keys() {
            let mut detached = Binder::detached(self.ctx, self.catalog_snapshot.clone());
            (detached.direct, detached.open_routines) = (self.direct, self.open_routines.clone());
            let types = (callee.arg_types.clone(), callee.input_collation);
            let in_key = detached
                .bind_callee_over_domains(&routine, types, callee.result_type, callee.polymorphic_domains)
                .ok();
            // An empty OR equals no stored body.
            callee.body_in_index =
                Some(in_key.and_then(|other| other.known_body().cloned()).unwrap_or(Expr::Or(Vec::new())));
        }
    }

    /// Whether the session reads every name and literal as a key does.
    fn has_settings_of_keys(&self) -> bool {
        let view = &self.catalog_snapshot;
        self.ctx.session().styles == FormatSettings::default()
            && self.ctx.effective_search_path(view).eq(view.namespace("public"))
            && !self.ctx.has_backslash_escapes()
    }

    /// Returns the summary of a function's body, or `None` if the function cannot run in a key: it uses a
    /// relation, runs another statement than a query, or names something that does not exist.
    fn summarize_body(&mut self, callee: &Callee) -> Option<Expr> {
        let routine = &callee.routine;
        if self.open_routines.contains(&routine.oid) {
            return Some(Expr::And(Vec::new()));
        }
        if self.direct >= DEPTH_MAX || self.inlined_calls > INLINED_CALLS_MAX {
            return None;
        }
        let (mut ctx, body) = (self.ctx.clone(), parsed_body_for(routine, self.ctx).ok()?);
        ctx.enter_routine_in_key(routine, &self.catalog_snapshot);
        let mut inner = Binder::detached(&ctx, self.catalog_snapshot.clone());
        (inner.direct, inner.inlined_calls) = (self.direct + 1, self.inlined_calls);
        inner.open_routines = [&self.open_routines[..], &[routine.oid]].concat();
        let mut summary = Summary::default();
        let is_complete = match &body.kind {
            BodyKind::Sql(statements) => {
                let names = NameResolver::new(Some(&self.catalog_snapshot), &[]);
                inner.variables =
                    Some(Arc::new(Variables::from_arguments(routine, &callee.arg_types, &names)));
                !statements.is_empty()
                    && statements.iter().all(|statement| match statement.tree.as_deref() {
                        Some(ast::Statement::Query(query)) => {
                            inner.summarize_query(query, &mut summary).is_some()
                        }
                        _ => false,
                    })
            }
            BodyKind::Block(_) => {
                let types = call_types(callee, None, &self.catalog_snapshot);
                let code = inner.compile_routine(Some(routine), (body_text(routine), &body), &types).ok()?;
                inner.summarize_code(&code, &mut summary).is_some()
            }
        };
        self.inlined_calls = inner.inlined_calls;
        (is_complete && !summary.reads_relation).then_some(Expr::And(summary.parts))
    }

    /// Binds every instruction in order, so that each temporary has the type of its last assignment.
    fn summarize_code(&mut self, code: &Code, summary: &mut Summary) -> Option<()> {
        let mut frame = Frame::new(code);
        for (address, instruction) in code.instructions.iter().enumerate() {
            let (text, evaluation) = match &instruction.op {
                Op::Command(command) => (command.static_text().map(str::to_owned), None),
                Op::Evaluate(evaluation) => match &evaluation.source {
                    Source::Expression(value) => {
                        (Some(format!("SELECT {}", value.text)), Some(&**evaluation))
                    }
                    _ => (None, Some(&**evaluation)),
                },
                Op::NextElement(elements, _) => {
                    frame.types[elements.into] =
                        frame.types[elements.array].element().unwrap_or(SqlType::RECORD);
                    continue;
                }
                _ => continue,
            };
            frame.address = address;
            self.variables = Some(Arc::new(variables_in_frame(code, &frame, &self.catalog_snapshot)));
            let ty = match text {
                Some(text) => self.summarize_query(&sextant_parser::parse_query(&text).ok()?, summary)?,
                None => SqlType::UNKNOWN,
            };
            let Some(evaluation @ Evaluation { destination, .. }) = evaluation else { continue };
            if let Destination::Temporary(slot) | Destination::CaseOperand(slot) = destination {
                frame.types[*slot] = ty;
            }
            let value = Some(TypedExpr::new(Expr::Column(code.query_value), ty));
            if let Ok(step) = self.with_fresh_binder(|binder| binder.bind_step(code, evaluation, value)) {
                step.operands().for_each(|operand| summary.add(operand));
            }
        }
        if code.instructions.iter().any(|one| matches!(&one.op, Op::Command(command) if command.is_dynamic()))
        {
            self.summarize_dynamic_commands(summary);
        }
        Some(())
    }

    /// Adds what a command that is built from the body's strings may depend on: any style, and the functions
    /// and types that these strings name. [`Binder::check_dynamic_command_in_key`] refuses the rest.
    fn summarize_dynamic_commands(&mut self, summary: &mut Summary) {
        let string = |part: &Expr| match part {
            Expr::Const(value) => value.as_str().map(str::to_owned),
            _ => None,
        };
        let strings: Vec<String> = summary.parts.iter().filter_map(string).collect();
        for (name, is_call) in strings.iter().flat_map(|text| names_in(text)) {
            let view = &self.catalog_snapshot;
            let ty =
                self.ctx.effective_search_path(view).find_map(|schema| view.find_type(schema, name.name()));
            let unqualified = ty.filter(|_| !name.is_qualified());
            summary.parts.extend(unqualified.map(|info| Expr::Const(Datum::Oid(info.oid))));
            for routine in
                self.routines_by_name(&name).iter().filter(|one| is_call && one.aggregate().is_none())
            {
                let callee = self.declared_callee(routine).filter(|callee| callee.known_body().is_some());
                callee.into_iter().for_each(|callee| summary.add_call(callee));
            }
        }
        summary.parts.extend([
            Expr::Const(Datum::Oid(self.ctx.session().styles.search_configuration)),
            Expr::Const(Datum::Bool(self.ctx.has_backslash_escapes())),
            // The text of a row depends on the time zone and on every style.
            Expr::Cast(Box::new(Cast {
                expr: Expr::Const(Datum::Null),
                source_type: SqlType::RECORD,
                target_type: SqlType::TEXT,
                explicit: true,
                is_compared: false,
                has_session_format: false,
                enum_type: None,
            })),
        ]);
    }

    /// Fails if a command that `routine` has built for a key could have another result in a session.
    pub fn check_dynamic_command_in_key(
        &mut self,
        command: Option<&ast::Statement>,
        routine: &RoutineInfo,
    ) -> SqlResult<()> {
        let refused = |detail: String| {
            let message =
                format!("function \"{}\" cannot be used in an index or partition key", routine.name);
            Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                .detail(detail)
                .hint("Index a generated column instead."))
        };
        let Some(ast::Statement::Query(query)) = command else {
            return refused("It executes a statement that is no query.".to_owned());
        };
        let mut summary = Summary::default();
        match self.bind_query(query) {
            Ok(bound) => summary.add_query(&bound.rel),
            Err(error)
                if matches!(error.sqlstate, sqlstate::UNDEFINED_TABLE | sqlstate::INSUFFICIENT_PRIVILEGE) =>
            {
                return Err(error.without_position());
            }
            // A session gets the same error, which the function may handle.
            Err(_) => return Ok(()),
        }
        self.subqueries.iter().for_each(|subquery| summary.add_query(&subquery.rel));
        summary.parts.iter().try_for_each(|part| match part {
            Expr::Call(call) if call.reads_session_in(routine) => {
                refused(format!("It executes a call of {}, which is not immutable.", call.function.name))
            }
            _ => Ok(()),
        })
    }

    fn with_fresh_binder<T>(&mut self, bind: impl FnOnce(&mut Binder<'_>) -> T) -> T {
        let mut fresh = Binder::detached(self.ctx, self.catalog_snapshot.clone());
        (fresh.direct, fresh.inlined_calls) = (self.direct, self.inlined_calls);
        (fresh.variables, fresh.open_routines) = (self.variables.clone(), self.open_routines.clone());
        let bound = bind(&mut fresh);
        self.inlined_calls = fresh.inlined_calls;
        bound
    }

    /// Returns the type of the query's first column, which is `unknown` if only running the body shows it.
    fn summarize_query(&mut self, query: &ast::Query, summary: &mut Summary) -> Option<SqlType> {
        let (bound, has_open_types) = self.with_fresh_binder(|binder| {
            let bound = binder.bind_query(query);
            binder.subqueries.iter().for_each(|subquery| summary.add_query(&subquery.rel));
            let is_open = |slot: usize| match binder.variables.as_ref().map(|all| &all.types[slot]) {
                Some(VariableType::Value(ty)) => *ty == SqlType::UNKNOWN || ty.is_row(),
                other => other == Some(&VariableType::Unassigned),
            };
            (bound, binder.used_variables.iter().any(|used| is_open(used.variable_index)))
        });
        match bound {
            Ok(bound) => {
                summary.add_query(&bound.rel);
                Some(bound.columns.first().map_or(SqlType::UNKNOWN, |column| column.ty))
            }
            Err(error) if error.sqlstate.starts_with("54") || error.sqlstate == "3F000" => None,
            Err(error)
                if [sqlstate::UNDEFINED_TABLE, sqlstate::UNDEFINED_OBJECT].contains(&error.sqlstate) =>
            {
                None
            }
            Err(error) if error.sqlstate == sqlstate::UNDEFINED_FUNCTION && !has_open_types => None,
            Err(_) => {
                self.summarize_calls(query, summary);
                Some(SqlType::UNKNOWN)
            }
        }
    }

    /// Adds what can be known about a query that reads a `record`: each call by itself, or else all functions
    /// that it may mean.
    fn summarize_calls(&mut self, query: &ast::Query, summary: &mut Summary) {
        walk_query(&mut query.clone(), &mut |node| {
            let Node::Expr(expr) = node else { return };
            if !matches!(expr.kind, ExprKind::Call(_) | ExprKind::Keyword(_) | ExprKind::Cast { .. }) {
                return;
            }
            match (self.with_fresh_binder(|binder| binder.expr(expr, &Scope::default())), &expr.kind) {
                (Ok(bound), _) => summary.add_owned(bound.expr),
                (Err(_), ExprKind::Call(call)) => {
                    for routine in
                        self.routines_by_name(&call.name).iter().filter(|one| one.aggregate().is_none())
                    {
                        self.declared_callee(routine).into_iter().for_each(|callee| summary.add_call(callee));
                    }
                }
                _ => {}
            }
        });
    }

    fn declared_callee(&mut self, routine: &Arc<RoutineInfo>) -> Option<Arc<Callee>> {
        let types = routine.inputs().map(|input| input.of.ty).collect();
        self.bind_callee(routine, (types, InputCollation::default()), routine.result.ty).ok()
    }
}

/// Returns the names in a piece of SQL, and whether a parenthesis follows each.
fn names_in(text: &str) -> Vec<(ast::ObjectName, bool)> {
    let all: Vec<SqlToken<'_>> = tokens(text, false).collect();
    let (mut names, mut parts) = (Vec::new(), Vec::new());
    for (n, token) in all.iter().enumerate() {
        parts.push(match token.class {
            TokenClass::Word => token.value.to_ascii_lowercase(),
            TokenClass::QuotedName => token.value.to_string(),
            _ => continue,
        });
        let next = all.get(n + 1).map(|next| &*next.value);
        if next != Some(".") {
            let name = ast::ObjectName { parts: std::mem::take(&mut parts), at: ast::SourcePosition(0) };
            names.push((name, next == Some("(")));
        }
    }
    names
}
