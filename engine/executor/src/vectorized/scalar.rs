//! Evaluates expressions that have no vectorized form with the row executor's code, once for each distinct input in a chunk. Any
//! worker can do so, because these expressions read only their inputs and the session's settings.

use std::borrow::Cow;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

use sextant_expr::{Call, EvalCx, Expr, FunctionImpl, RoutineCall};
use sextant_session::SessionContext;
use sextant_values::functions::partial::read_inline_json;
use sextant_values::functions::{CallContext, JsonReader, ScalarBody};
use sextant_values::large::is_deferred;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, as_utf8, oids};

use super::code::{Typed, VectorExpr};
use super::compile::Compiler;
use super::datums::vector_of;
use super::eval::Chunk;
use super::key_table::KeyTable;
use super::keys::{COLUMNS_MAX, Keys};
use super::vector::{Values, Vector, VectorKind, VectorRef, place};
use super::{RowFallback, VectorResult, documents};
use crate::SubplanCache;

/// A chunk whose results take more bytes than this falls back to the row executor, which holds fewer at a time.
const RESULT_BYTES_MAX: usize = 4 << 20;
/// Toward the next check for an interrupt, a call counts like processing this many bytes.
const CALL_BYTES: usize = 2 << 10;
/// After a chunk of at least `SAMPLE_ROWS_MIN` rows with few duplicates, this many chunks are not searched for them.
const CHUNKS_WITHOUT_SEARCH: u32 = 15;
const SAMPLE_ROWS_MIN: usize = 256;

/// A compiled scalar expression.
pub(super) struct Scalar {
    pub(super) inputs: Vec<Typed>,
    body: Body,
    ty: SqlType,
    kind: VectorKind,
    session: SessionContext,
    /// The number of chunks that will be evaluated for every row, without a search for duplicate inputs.
    chunks_to_skip: AtomicU32,
}

enum Body {
    /// An expression over a row of the inputs, and the cache of its hashed IN lists.
    Tree(Expr, Box<SubplanCache>),
    /// A function call, with the values of its constant arguments. The inputs are the other arguments.
    Call(ScalarBody, Call, Vec<Option<Datum>>),
    /// Calls over the only input, which is a `jsonb` column.
    Document(JsonReader),
}

impl Compiler<'_> {
    /// Compiles an expression of type `ty` whose results are held as `kind`.
    pub(super) fn scalar(&self, expr: &Expr, ty: SqlType, kind: VectorKind) -> Option<VectorExpr> {
        if !(self.is_exhaustive || self.only_reads_documents(expr)) || expr.is_volatile() || expr.is_costly()
        {
            return None;
        }
        let (body, inputs) = match self.document_read(expr) {
            Some((reader, input)) => (Body::Document(reader), vec![input]),
            None => self.body(expr)?,
        };
        let (session, chunks_to_skip) = (self.eval.ctx.clone(), AtomicU32::new(0));
        Some(VectorExpr::Scalar(Box::new(Scalar { inputs, body, ty, kind, session, chunks_to_skip })))
    }

    fn body(&self, expr: &Expr) -> Option<(Body, Vec<Typed>)> {
        let (mut tree, mut leaves) = (expr.clone(), Vec::new());
        self.detach(&mut tree, &mut leaves)?;
        if tree.uses_session_state() || self.needs_statement(&tree) {
            return None;
        }
        if let Expr::Call(call) = expr
            && let Some(direct) = self.direct_call(call)
        {
            return Some(direct);
        }
        let input = |leaf: &Expr| match leaf {
            Expr::Column(n) => self.column(*n),
            Expr::Call(call) => self.typed(leaf, call.result_type),
            _ => None,
        };
        Some((Body::Tree(tree, Box::default()), leaves.iter().map(input).collect::<Option<_>>()?))
    }

    /// Replaces row-independent parts by their values. Moves columns and reads of documents to `leaves`, and refers to them by their
    /// position there.
    fn detach(&self, expr: &mut Expr, leaves: &mut Vec<Expr>) -> Option<()> {
        if let Expr::Column(n) = *expr
            && let Some(known) = leaves.iter().position(|leaf| matches!(leaf, Expr::Column(own) if *own == n))
        {
            *expr = Expr::Column(known);
        } else if matches!(expr, Expr::Column(_)) || self.document_read(expr).is_some() {
            let reference = Expr::Column(leaves.len());
            leaves.push(std::mem::replace(expr, reference));
        } else if expr.is_runtime_constant() {
            *expr = Expr::Const(self.fixed(expr)?);
        } else {
            let mut result = Some(());
            expr.for_each_child_mut(&mut |child| result = result.and_then(|()| self.detach(child, leaves)));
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
        let is_exact = |input: &Typed| {
            matches!(input.kind, VectorKind::Int | VectorKind::Bool | VectorKind::Text)
                && input.ty.oid != oids::JSONB
        };
        let to_skip = self.chunks_to_skip.load(Relaxed);
        if to_skip > 0 {
            self.chunks_to_skip.store(to_skip - 1, Relaxed);
        }
        if to_skip > 0 || inputs.len() > COLUMNS_MAX || !self.inputs.iter().all(is_exact) {
            return Ok(((0..len).collect(), Vec::new()));
        }
        let (places, mut rows) =
            (KeyTable::default().insert_all(&Keys::encode(&self.inputs, inputs, len)?), Vec::new());
        for (row, place) in places.iter().enumerate() {
            if *place as usize == rows.len() {
                rows.push(row);
            }
        }
        if len >= SAMPLE_ROWS_MIN && rows.len() > len / 8 * 7 {
            self.chunks_to_skip.store(CHUNKS_WITHOUT_SEARCH, Relaxed);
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
            Body::Document(reader) => self.collect(rows, |row| documents::read(reader, &inputs[0], row)),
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
        self.collect(rows, |row| {
            for ((gap, vector), input) in gaps.iter().zip(inputs).zip(&self.inputs) {
                load(vector, row, input.ty, &mut args[*gap])?;
            }
            if sextant_resources::is_large(args.iter().map(Datum::estimated_bytes)).is_some() {
                return Err(RowFallback);
            }
            f(&args).map_err(|_| RowFallback)
        })
    }

    /// Returns the results of `f` for the `rows`.
    #[inline]
    fn collect(
        &self,
        rows: &[usize],
        mut f: impl FnMut(usize) -> VectorResult<Datum>,
    ) -> VectorResult<Vec<Datum>> {
        let (mut results, mut bytes) = (Vec::with_capacity(rows.len()), 0);
        for row in rows {
            sextant_resources::checkpoint_after(CALL_BYTES);
            let result = f(*row)?;
            if result.is_plain() {
                results.push(result);
            } else if self.kind == VectorKind::NullFlagOnly {
                results.push(Datum::Bool(true));
            } else {
                bytes += result.heap_bytes();
                if bytes > RESULT_BYTES_MAX {
                    return Err(RowFallback);
                }
                results.push(result);
            }
        }
        Ok(results)
    }
}

/// Puts the value of row `n` into `arg`. A text reuses the memory of the previous one.
#[inline]
fn load(vector: &Vector<'_>, n: usize, ty: SqlType, arg: &mut Datum) -> VectorResult<()> {
    if let (Values::Texts(texts), Datum::Text(text)) = (&vector.values, &mut *arg)
        && ty.oid != oids::BPCHAR
        && !vector.is_null(n)
    {
        text.assign(as_utf8(texts[place(texts.len(), n)]).ok_or(RowFallback)?);
    } else {
        *arg = vector.datum(n, ty)?;
    }
    Ok(())
}
