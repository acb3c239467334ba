//! Calls of user-defined routines.
//!
//! A function whose body is a single expression is evaluated inline. Any other runs through its compiled form
//! as far as that needs no statement, and otherwise suspends the evaluation.

use std::any::Any;
use std::borrow::Cow;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use sextant_catalog::{ObjectAddress, PrivilegeSet, RoutineInfo, is_name_type};
use sextant_values::functions::Volatility;
use sextant_values::{Array, Collation, Datum, FormatSettings, RowShape, SqlResult, SqlType};

use super::constant_calls::ConstantCalls;
use super::eval::{Value, with_operands};
use super::suspend::{Entry, Interrupt, Start, Step, wait};
use super::{EvalCx, Expr};

/// A routine in the form in which its interpreter runs it.
pub trait CompiledRoutine: Any + Send + Sync {
    /// Runs a call as far as is possible without waiting.
    fn call(&self, callee: &Callee, args: &[Datum], cx: &EvalCx<'_>) -> CallOutcome;

    /// Like [`CompiledRoutine::call`], but a call that starts may take its arguments and leave NULLs.
    fn call_consuming(&self, callee: &Callee, args: &mut [Datum], cx: &EvalCx<'_>) -> CallOutcome {
        self.call(callee, args, cx)
    }
}

/// How far [`CompiledRoutine::call`] came.
pub enum CallOutcome {
    Done(SqlResult<Datum>),
    /// Nothing has happened. The routine must be called within a statement.
    NotStarted,
    /// The routine must continue within a statement, from this state of its interpreter.
    Paused(Box<dyn Any + Send + Sync>),
}

/// The compiled form of a call site's routine, once the interpreter has provided it.
#[derive(Default, Clone)]
pub struct CompiledSlot(OnceLock<Arc<dyn CompiledRoutine>>);

impl CompiledSlot {
    #[inline]
    pub fn get(&self) -> Option<&Arc<dyn CompiledRoutine>> {
        self.0.get()
    }

    /// Fills the slot, unless it is filled already.
    pub fn set(&self, compiled: Arc<dyn CompiledRoutine>) {
        self.0.get_or_init(|| compiled);
    }
}

impl std::fmt::Debug for CompiledSlot {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CompiledSlot").finish_non_exhaustive()
    }
}

/// The catalog version and role for which a call site last found the EXECUTE privilege, 32 bits each.
#[derive(Debug, Default)]
pub struct ExecutePrivilege(AtomicU64);

impl Clone for ExecutePrivilege {
    fn clone(&self) -> ExecutePrivilege {
        ExecutePrivilege::default()
    }
}

/// A user-defined routine with its types resolved for one call site.
#[derive(Debug, Clone)]
pub struct Callee {
    pub routine: Arc<RoutineInfo>,
    /// The type of each input parameter.
    pub arg_types: Vec<SqlType>,
    pub input_collation: InputCollation,
    /// The domains for which `anyelement` and `anycompatible` stand in this call, if any.
    pub polymorphic_domains: [Option<u32>; 2],
    pub result_type: SqlType,
    /// The row type of the result, if it has several columns.
    pub result_shape: Option<Arc<RowShape>>,
    /// The inlined body, if it is a single expression over the arguments.
    pub inlined_body: Option<Expr>,
    /// For a function that a key may call and that is not inlined, its bound body or a summary of it. It
    /// shows how the binding session reads the names and literals, and is never evaluated.
    pub body_in_index: Option<Expr>,
    /// The settings of the session that bound the call.
    pub settings: FormatSettings,
    pub compiled: CompiledSlot,
    pub execute_privilege: ExecutePrivilege,
    /// Whether the first argument is an array, and the routine is a cast that converts each of its elements.
    pub for_each_element: bool,
    /// Whether the routine is a support function of an aggregate, for which the privilege on the aggregate suffices.
    pub is_aggregate_support: bool,
}

impl Callee {
    /// See [`Expr::can_wait`].
    pub fn can_wait(&self) -> bool {
        self.inlined_body.as_ref().is_none_or(Expr::can_wait)
    }

    /// See [`Expr::is_costly`].
    pub fn is_costly(&self) -> bool {
        self.inlined_body.as_ref().is_none_or(Expr::is_costly)
    }

    /// Fails with 42501 unless the current role may call the routine.
    fn check_privilege(&self, cx: &EvalCx<'_>) -> SqlResult<()> {
        if self.is_aggregate_support || cx.db.is_none() {
            return Ok(());
        }
        let version = cx.name_resolver.catalog_snapshot().map(|view| view.version);
        let key = version.filter(|n| (1..1 << 32).contains(n)).map(|n| n << 32 | u64::from(cx.ctx.role()));
        if key != Some(self.execute_privilege.0.load(Ordering::Relaxed)) {
            cx.require_privilege(ObjectAddress::Routine(self.routine.oid), PrivilegeSet::EXECUTE)?;
            self.execute_privilege.0.store(key.unwrap_or(0), Ordering::Relaxed);
        }
        Ok(())
    }

    /// Checks the privilege for a call. Returns false if the routine is strict and an argument is NULL.
    #[inline(always)]
    fn accepts(&self, args: &[Datum], cx: &EvalCx<'_>) -> SqlResult<bool> {
        self.check_privilege(cx)?;
        Ok(!(self.routine.strict && args.iter().any(Datum::is_null)))
    }

    /// Whether two call sites of one routine give the same result for the same arguments, which depends on their collations.
    pub(super) fn is_equivalent_to(&self, other: &Callee) -> bool {
        let collation = |ty: &SqlType| if ty.collation.is_default() { 0 } else { ty.collation.oid };
        self.routine.oid == other.routine.oid
            && self.polymorphic_domains == other.polymorphic_domains
            && (self.arg_types.iter().map(collation).eq(other.arg_types.iter().map(collation))
                || self.inlined_body.is_some() && self.inlined_body == other.inlined_body)
    }
}

/// The collation that a call's arguments have in common, which the routine's parameters and variables take. There is none if no
/// argument is collatable, or if their collations conflict.
#[derive(Debug, Clone, Copy, Default)]
pub struct InputCollation(pub Option<Collation>);

impl InputCollation {
    /// Returns the type of a parameter or variable that is declared as `ty`.
    pub fn apply_to(self, ty: SqlType) -> SqlType {
        match self.0 {
            None => ty,
            // Only `name` needs the default spelled out, because it otherwise sorts by bytes.
            Some(input) if input.is_default() && (input.order.is_byte_order() || !is_name_type(ty)) => {
                ty.with_collation(Collation::NONE)
            }
            Some(input) => ty.with_collation(input),
        }
    }
}

/// A call of a user-defined routine.
#[derive(Debug, Clone)]
pub struct RoutineCall {
    pub callee: Arc<Callee>,
    /// One argument for each input parameter.
    pub args: Vec<Expr>,
}

impl RoutineCall {
    pub fn volatility(&self) -> Volatility {
        self.callee.routine.volatility
    }

    /// Whether the call is volatile. As in PostgreSQL, an inlined function is only as volatile as its body.
    pub fn is_volatile(&self) -> bool {
        let is_volatile = |body: &Expr| body.is_costly() || body.is_volatile();
        self.volatility() == Volatility::Volatile && self.callee.inlined_body.as_ref().is_none_or(is_volatile)
    }

    /// Returns the inlined body over the caller's row, if the role may call the function and it makes no
    /// difference how often the arguments are evaluated.
    pub fn expanded(&self, cx: &EvalCx<'_>) -> Option<Expr> {
        let is_plain = |arg: &Expr| matches!(arg, Expr::Column(_) | Expr::Const(_) | Expr::Param(_));
        let body = self.callee.inlined_body.as_ref().filter(|_| !self.callee.for_each_element)?;
        if !self.args.iter().all(is_plain) || self.callee.check_privilege(cx).is_err() {
            return None;
        }
        let mut body = body.clone();
        body.substitute_columns(&self.args);
        if !self.callee.routine.strict || self.args.is_empty() {
            return Some(body);
        }
        let nulls = self.args.iter().map(|arg| Expr::IsNull(false, Box::new(arg.clone()))).collect();
        Some(Expr::Case(vec![(Expr::Or(nulls), Expr::Const(Datum::Null))], Box::new(body)))
    }

    #[inline(never)]
    pub(super) fn run<'a>(
        &'a self,
        row: &'a [Datum],
        cx: &EvalCx<'a>,
        entry: &mut impl Entry,
    ) -> Step<Value<'a>> {
        with_operands(&self.args, row, cx, entry, |args, entry| match self.callee.for_each_element {
            true => self.call_for_each(args, cx, entry).map(Cow::Owned),
            false if let Some(known) = self.constant_calls(cx) => {
                self.call_once(known, args, cx, entry).map(Cow::Owned)
            }
            false => self.call(args, cx, entry).map(Cow::Owned),
        })
    }

    /// Like [`Expr::start`], for a caller that never reads a column of `row` again. That column may become
    /// NULL, so that the routine holds the only reference to its array and can change it in place.
    pub fn start_consuming(&self, row: &mut [Datum], column: usize, cx: &EvalCx<'_>) -> Step<Datum> {
        let callee = &self.callee;
        let is_direct = callee.inlined_body.is_none() && !callee.for_each_element;
        let Some(compiled) = callee.compiled.get().filter(|_| is_direct) else {
            return self.run(row, cx, &mut Start).map(Cow::into_owned);
        };
        let mut args: Vec<Datum> = Vec::with_capacity(self.args.len());
        for arg in &self.args {
            match arg.start(row, cx) {
                Ok(value) => args.push(value.into_owned()),
                Err(stop) => return Err(stop.saving(0, args)),
            }
        }
        if !callee.accepts(&args, cx)? {
            return Ok(Datum::Null);
        }
        row[column] = Datum::Null;
        let outcome = compiled.call_consuming(callee, &mut args, cx);
        self.result_of(outcome, &args).map_err(|stop| stop.saving(0, args))
    }

    #[inline(never)]
    fn call_once(
        &self,
        known: &ConstantCalls,
        args: &[Datum],
        cx: &EvalCx<'_>,
        entry: &mut impl Entry,
    ) -> Step<Datum> {
        let result = match entry.result() {
            Some(result) => result,
            None if let Some(result) = known.get(&self.callee, args) => {
                self.callee.check_privilege(cx)?;
                return Ok(result);
            }
            None => self.call(args, cx, entry)?,
        };
        known.insert(&self.callee, args, &result);
        Ok(result)
    }

    #[cold]
    fn call_for_each(&self, args: &[Datum], cx: &EvalCx<'_>, entry: &mut impl Entry) -> Step<Datum> {
        let Some(array) = args.first().and_then(Datum::as_array) else { return Ok(Datum::Null) };
        let mut items = entry.restore().map(|frame| frame.values).unwrap_or_default();
        for item in &array.items[items.len()..] {
            match self.call(&[std::slice::from_ref(item), &args[1..]].concat(), cx, entry) {
                Ok(converted) => items.push(converted),
                Err(stop) => return Err(stop.saving(0, items)),
            }
        }
        let element = SqlType::from_oid_unchecked(self.callee.result_type.oid);
        Ok(Datum::array(Array { element, dims: array.dims.clone(), items }))
    }

    /// Names the function in an error of a constant body, which PostgreSQL computes while it inlines the call.
    #[cold]
    fn in_body(&self, body: &Expr, stop: Interrupt) -> Interrupt {
        let routine = &self.callee.routine;
        let is_constant = || {
            routine.volatility != Volatility::Immutable
                && self.args.iter().all(|arg| matches!(arg, Expr::Const(_)))
                && body.is_immutable()
        };
        match stop {
            Interrupt::Failed(error) if !routine.is_builtin() && is_constant() => {
                error.with_context_line(format!("SQL function \"{}\" during inlining", routine.name)).into()
            }
            other => other,
        }
    }

    fn call(&self, args: &[Datum], cx: &EvalCx<'_>, entry: &mut impl Entry) -> Step<Datum> {
        let callee = &self.callee;
        if callee.inlined_body.is_none()
            && let Some(result) = entry.result()
        {
            return Ok(result);
        }
        if !callee.accepts(args, cx)? {
            return Ok(Datum::Null);
        }
        if let Some(body) = &callee.inlined_body {
            // Functions that call each other twice need exponential time.
            sextant_resources::count_call()?;
            return body.run(args, cx, entry).map(Cow::into_owned).map_err(|stop| self.in_body(body, stop));
        }
        match callee.compiled.get() {
            Some(compiled) => self.result_of(compiled.call(callee, args, cx), args),
            None => self.result_of(CallOutcome::NotStarted, args),
        }
    }

    #[inline(always)]
    fn result_of(&self, outcome: CallOutcome, args: &[Datum]) -> Step<Datum> {
        match outcome {
            CallOutcome::Done(result) => Ok(result?),
            CallOutcome::Paused(paused) => wait(move |host| host.resume_routine(paused)),
            CallOutcome::NotStarted => {
                let (callee, args) = (self.callee.clone(), args.to_vec());
                wait(move |host| host.call_routine(callee, args))
            }
        }
    }
}
