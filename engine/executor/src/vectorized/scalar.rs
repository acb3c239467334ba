//! Evaluates expressions that have no vectorized form with the row executor's code, once for each distinct input in a chunk. Any
//! worker can do so, because these expressions read only their inputs and the session's settings.

use std::borrow::Cow;

use sextant_expr::{Call, EvalCx, Expr, FunctionImpl, RoutineCall};
use sextant_session::SessionContext;
use sextant_values::functions::partial::read_inline_json;
use sextant_values::functions::{CallContext, ScalarBody};
use sextant_values::large::is_deferred;
use sextant_values::{Datum, SqlError, SqlResult, SqlType};

use super::code::{Typed, VectorExpr};
use super::compile::Compiler;
use super::datums::vector_of;
use super::eval::Chunk;
use super::key_table::KeyTable;
use super::keys::{COLUMNS_MAX, Keys};
use super::vector::{Vector, VectorKind, VectorRef};
use super::{RowFallback, VectorResult};
use crate::SubplanCache;

/// A chunk whose results take more bytes than this falls back to the row executor, which holds fewer at a time.
const RESULT_BYTES_MAX: usize = 4 << 20;
/// Toward the next check for an interrupt, a call counts like processing this many bytes.
const CALL_BYTES: usize = 2 << 10;

/// A compiled scalar expression.
pub(super) struct Scalar {
    pub(super) inputs: Vec<Typed>,
    body: Body,
    ty: SqlType,
    kind: VectorKind,
    session: SessionContext,
}

enum Body {
    /// An expression over a row of the inputs, and the cache of its hashed IN lists.
    Tree(Expr, Box<SubplanCache>),
    /// A function call, with the values of its constant arguments. The inputs are the other arguments.
    Call(ScalarBody, Call, Vec<Option<Datum>>),
}

impl Compiler<'_> {
    /// Compiles an expression of type `ty` whose results are held as `kind`.
    pub(super) fn scalar(&self, expr: &Expr, ty: SqlType, kind: VectorKind) -> Option<VectorExpr> {
        if !self.is_exhaustive || expr.is_volatile() || expr.is_costly() {
            return None;
        }
        let (mut tree, mut columns) = (expr.clone(), Vec::new());
        self.detach(&mut tree, &mut columns)?;
        if tree.uses_session_state() || self.needs_statement(&tree) {
            return None;
        }
        let (body, inputs) = match expr {
            Expr::Call(call) if let Some(direct) = self.direct_call(call) => direct,
            _ => (
                Body::Tree(tree, Box::default()),
                columns.into_iter().map(|n| self.column(n)).collect::<Option<_>>()?,
            ),
        };
        Some(VectorExpr::Scalar(Box::new(Scalar { inputs, body, ty, kind, session: self.eval.ctx.clone() })))
    }

    /// Replaces row-independent parts by their values, and numbers the columns by their position in `columns`.
    fn detach(&self, expr: &mut Expr, columns: &mut Vec<usize>) -> Option<()> {
        if let Expr::Column(n) = expr {
            if !columns.contains(n) {
                columns.push(*n);
            }
            *n = columns.iter().position(|column| column == n)?;
        } else if expr.is_runtime_constant() {
            *expr = Expr::Const(self.fixed(expr)?);
        } else {
            let mut result = Some(());
            expr.for_each_child_mut(&mut |child| result = result.and_then(|()| self.detach(child, columns)));
            result?;
        }
        Some(())
    }

    fn direct_call(&self, call: &Call) -> Option<(Body, Vec<Typed>)> {
        let FunctionImpl::Values(run) = call.function.run else { return None };
        if call.expands_variadic || call.args.len() != call.arg_types.len() {
            return None;
        }
        // The row executor follows a chain such as `doc -> 'a' ->> 'b'` without building the values in between.
        if let Some(Expr::Call(inner)) = call.args.first()
            && call
                .partial_read()
                .zip(inner.partial_read())
                .is_some_and(|(read, inner)| read.can_follow(inner))
        {
            return None;
        }
        let constants: Vec<Option<Datum>> = call.args.iter().map(|arg| self.fixed(arg)).collect();
        let others =
            call.args.iter().zip(&call.arg_types).zip(&constants).filter(|(_, value)| value.is_none());
        let inputs = others.map(|((arg, ty), _)| self.typed(arg, *ty)).collect::<Option<_>>()?;
        Some((Body::Call(run, call.clone(), constants), inputs))
    }

    /// Whether an expression needs state of the running statement. A function that needs the database fails on a worker, so that
    /// its chunk falls back.
    pub(super) fn needs_statement(&self, expr: &Expr) -> bool {
        expr.any_subexpr(&mut |part| match part {
            Expr::Call(call) => matches!(call.function.run, FunctionImpl::Waiting(_)),
            Expr::Quantified(of) => self.needs_statement(&of.comparison),
            Expr::Switch(switch) => switch.arms.iter().any(|arm| self.needs_statement(&arm.converted)),
            Expr::Domain(_, rules) => {
                let mut is_needed = false;
                rules.for_each_check(&mut |check| is_needed = is_needed || self.needs_statement(check));
                is_needed
            }
            // A worker cannot check the privilege to call a function, so the expansion does that here.
            Expr::Routine(call) => {
                let args = (0..call.args.len()).map(Expr::Column).collect();
                let body = RoutineCall { callee: call.callee.clone(), args }.expanded(self.eval);
                body.is_none_or(|body| self.needs_statement(&body))
            }
            Expr::Const(_) | Expr::Column(_) | Expr::Unary(..) | Expr::Binary(..) | Expr::Cast(_) => false,
            Expr::Compare(..) | Expr::Distinct(..) | Expr::IsNull(..) | Expr::IsBool(..) | Expr::In(..) => {
                false
            }
            Expr::And(_) | Expr::Or(_) | Expr::Not(_) | Expr::Case(..) | Expr::Coalesce(_) => false,
            Expr::MinMax(..) | Expr::Row(..) | Expr::Field(..) => false,
            _ => true,
        })
    }
}

impl Scalar {
    pub(super) fn eval<'a>(&'a self, chunk: &Chunk<'a>) -> VectorResult<Vector<'a>> {
        let inputs =
            self.inputs.iter().map(|input| input.code.eval(chunk)).collect::<VectorResult<Vec<_>>>()?;
        let (rows, places) = self.distinct_rows(&inputs, chunk.len())?;
        // A call that asks for a thread of its own is left to the row executor.
        let results = sextant_resources::call(
            0,
            None,
            || self.results(&inputs, &rows),
            || Box::new(|| Err(RowFallback)),
        );
        let mut vector = vector_of(results.map_err(|_| RowFallback)??, self.ty, self.kind, chunk.rows.texts)?;
        if rows.len() < chunk.len() {
            vector.pick(&places);
        }
        Ok(vector)
    }

    /// Returns the rows to evaluate and, if those are not all, the position among them of each row's result.
    fn distinct_rows(
        &self,
        inputs: &[VectorRef<'_, '_>],
        len: usize,
    ) -> VectorResult<(Vec<usize>, Vec<u32>)> {
        // A function can tell equal values of the other kinds apart, such as 1.0 and 1.00.
        let is_exact =
            |input: &Typed| matches!(input.kind, VectorKind::Int | VectorKind::Bool | VectorKind::Text);
        if inputs.len() > COLUMNS_MAX || !self.inputs.iter().all(is_exact) {
            return Ok(((0..len).collect(), Vec::new()));
        }
        let (places, mut rows) =
            (KeyTable::default().insert_all(&Keys::encode(&self.inputs, inputs, len)?), Vec::new());
        for (row, place) in places.iter().enumerate() {
            if *place as usize == rows.len() {
                rows.push(row);
            }
        }
        Ok((rows, places))
    }

    fn results(&self, inputs: &[VectorRef<'_, '_>], rows: &[usize]) -> VectorResult<Vec<Datum>> {
        let eval = EvalCx::detached(&self.session);
        match &self.body {
            Body::Tree(tree, cache) => {
                let eval = EvalCx { subplan_cache: Some(&**cache), ..eval };
                self.each(inputs, rows, &vec![None; inputs.len()], |row| {
                    tree.eval(row, &eval).map(Cow::into_owned)
                })
            }
            Body::Call(run, call, constants) => {
                let formatting = eval.format_context();
                let cx = CallContext {
                    formatting,
                    types: &call.arg_types,
                    result: call.result_type,
                    declared: None,
                };
                let partial_read = call.partial_read();
                self.each(inputs, rows, constants, |args| {
                    if let Some(read) = partial_read.filter(|_| is_deferred(&args[0], call.arg_types[0])) {
                        return match &args[0] {
                            Datum::Bytea(stored) => {
                                read_inline_json(stored, &[(read, args.len() - 1)], &args[1..])
                            }
                            _ => Err(SqlError::internal("only the row executor reads large values")),
                        };
                    }
                    match call.function.strict && args.iter().any(Datum::is_null) {
                        true => Ok(Datum::Null),
                        false => run(&cx, args)?.checked_size(),
                    }
                })
            }
        }
    }

    /// Calls `f` for each of the `rows`, with the inputs filled into the gaps of `constants`.
    fn each(
        &self,
        inputs: &[VectorRef<'_, '_>],
        rows: &[usize],
        constants: &[Option<Datum>],
        f: impl Fn(&[Datum]) -> SqlResult<Datum>,
    ) -> VectorResult<Vec<Datum>> {
        let gaps: Vec<usize> = (0..constants.len()).filter(|n| constants[*n].is_none()).collect();
        let mut args: Vec<Datum> = constants.iter().map(|value| value.clone().unwrap_or_default()).collect();
        let (mut results, mut bytes) = (Vec::with_capacity(rows.len()), 0);
        for row in rows {
            for ((gap, vector), input) in gaps.iter().zip(inputs).zip(&self.inputs) {
                args[*gap] = vector.datum(*row, input.ty)?;
            }
            if sextant_resources::is_large(args.iter().map(Datum::estimated_bytes)).is_some() {
                return Err(RowFallback);
            }
            sextant_resources::checkpoint_after(CALL_BYTES);
            let result = f(&args).map_err(|_| RowFallback)?;
            bytes += result.heap_bytes();
            if bytes > RESULT_BYTES_MAX {
                return Err(RowFallback);
            }
            results.push(result);
        }
        Ok(results)
    }
}
