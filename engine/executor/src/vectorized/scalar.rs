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
use sextant_values::operators::{Binary, Unary};
use sextant_values::{Comparison, Datum, SqlError, SqlType, UserTypes, cast, compare, oids};

use super::code::{Typed, VectorExpr};
use super::compile::{Compiler, result_type};
use super::eval::Chunk;
use super::key_table::KeyTable;
use super::keys::{COLUMNS_MAX, Keys};
use super::per_row::{Arguments, Results};
use super::stored_order::StoredPair;
use super::vector::{Vector, VectorKind, VectorRef};
use super::{RowFallback, VectorResult, documents};
use crate::SubplanCache;

/// A cast to a longer type may pad its result, and is left to the evaluator, which reserves the memory.
const DIRECT_TYPMOD_MAX: i32 = 256;
/// The compiler has already tried the operands of an operator or cast, so each level that runs directly doubles its work.
const DIRECT_DEPTH_MAX: usize = 4;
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
    /// One operation, with the values of its constant operands. The inputs are the other operands.
    Direct(Operation, Vec<Option<Datum>>),
    /// Calls over the only input, which is a `jsonb` column.
    Document(JsonReader),
}

/// An operation that runs without the evaluator of expressions.
enum Operation {
    Call(ScalarBody, Call),
    Compare(Comparison, SqlType),
    Unary(&'static Unary),
    Binary(&'static Binary),
    Cast { from: SqlType, to: SqlType, explicit: bool },
}

/// An operand, with its type if that is known.
type Operand<'e> = (&'e Expr, Option<SqlType>);

impl Operation {
    /// Returns the outermost operation of an expression, with its operands.
    fn of(expr: &Expr) -> Option<(Operation, Vec<Operand<'_>>)> {
        Some(match expr {
            Expr::Call(call) => {
                let FunctionImpl::Values(run) = call.function.run else { return None };
                // The row executor follows a chain such as `doc -> a ->> b` without building the values in between.
                let is_chain = matches!(call.args.first(), Some(Expr::Call(inner))
                    if call.partial_read().zip(inner.partial_read()).is_some_and(|(read, inner)| read.can_follow(inner)));
                if is_chain || call.expands_variadic || call.args.len() != call.arg_types.len() {
                    return None;
                }
                let operands = call.args.iter().zip(call.arg_types.iter().copied().map(Some));
                (Operation::Call(run, Call::clone(call)), operands.collect())
            }
            _ if expr.depth() > DIRECT_DEPTH_MAX => return None,
            // The evaluator reports rows whose fields cannot be compared.
            Expr::Compare(op, ty, pair) if !ty.is_row() => {
                (Operation::Compare(*op, *ty), vec![(&pair.0, None), (&pair.1, None)])
            }
            Expr::Unary(operator, of) => (Operation::Unary(operator), vec![(&**of, None)]),
            Expr::Binary(operator, pair) => {
                (Operation::Binary(operator), vec![(&pair.0, None), (&pair.1, None)])
            }
            Expr::Cast(of)
                if of.enum_type.is_none()
                    && (of.target_type.typmod <= DIRECT_TYPMOD_MAX
                        || of.target_type.oid == oids::NUMERIC) =>
            {
                let (from, to, explicit) = (of.source_type, of.target_type, of.explicit);
                (Operation::Cast { from, to, explicit }, vec![(&of.expr, Some(from))])
            }
            _ => return None,
        })
    }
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
        if let Some(direct) = self.direct(expr) {
            return Some(direct);
        }
        let inputs = leaves.iter().map(|leaf| self.operand(leaf, None)).collect::<Option<_>>()?;
        Some((Body::Tree(tree, Box::default()), inputs))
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

    fn direct(&self, expr: &Expr) -> Option<(Body, Vec<Typed>)> {
        let (operation, operands) = Operation::of(expr)?;
        let constants: Vec<Option<Datum>> = operands.iter().map(|(operand, _)| self.fixed(operand)).collect();
        let others = operands.iter().zip(&constants).filter(|(_, value)| value.is_none());
        let inputs = others.map(|((operand, ty), _)| self.operand(operand, *ty)).collect::<Option<_>>()?;
        Some((Body::Direct(operation, constants), inputs))
    }

    /// Compiles an input in the representation from which its `Datum`s are cheapest to make.
    fn operand(&self, expr: &Expr, ty: Option<SqlType>) -> Option<Typed> {
        if let Expr::Column(n) = *expr {
            let Typed { ty, kind, .. } = self.column(n)?;
            // A vector of texts holds the stored bytes of any column.
            let kind =
                if matches!(kind, VectorKind::Datum | VectorKind::Decimal) { VectorKind::Text } else { kind };
            return Some(Typed { code: VectorExpr::Column(n, kind), ty, kind });
        }
        let mut typed = self.typed(expr, ty.or_else(|| result_type(expr))?)?;
        if let (VectorExpr::Scalar(scalar), VectorKind::Decimal) = (&mut typed.code, typed.kind) {
            (scalar.kind, typed.kind) = (VectorKind::Datum, VectorKind::Datum);
        }
        Some(typed)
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
        let (mut results, no_types) = (Results::new(self.ty, self.kind, rows.len()), UserTypes::default());
        let user_types = chunk.rows.user_types().unwrap_or(&no_types);
        let outcome = sextant_resources::call(
            0,
            None,
            || self.run((&inputs, user_types), &rows, &mut results),
            || Box::new(|| Err(RowFallback)),
        );
        outcome.map_err(|_| RowFallback)??;
        let mut vector = results.into_vector(chunk.rows.texts)?;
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
                && VectorKind::of_column(input.ty) == Some(input.kind)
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

    fn run(
        &self,
        (inputs, user_types): (&[VectorRef<'_, '_>], &UserTypes),
        rows: &[usize],
        results: &mut Results,
    ) -> VectorResult<()> {
        let eval = EvalCx::detached(&self.session);
        match &self.body {
            Body::Tree(tree, cache) => {
                let eval = EvalCx { subplan_cache: Some(&**cache), ..eval };
                let args = Arguments::new(&vec![None; inputs.len()], (&self.inputs, inputs), user_types)?;
                args.call_for(rows, false, results, |row| tree.eval(row, &eval).map(Cow::into_owned))
            }
            Body::Document(reader) => {
                rows.iter().try_for_each(|row| results.push(|| documents::read(reader, &inputs[0], *row)))
            }
            Body::Direct(Operation::Compare(op, ty), constants)
                if let Some(pair) = StoredPair::new((*op, *ty), constants, (&self.inputs, inputs)) =>
            {
                pair.compare(*op, rows, results)
            }
            Body::Direct(operation, constants) => {
                let args = Arguments::new(constants, (&self.inputs, inputs), user_types)?;
                operation.run(args, rows, &eval, results)
            }
        }
    }
}

impl Operation {
    fn run(
        &self,
        args: Arguments<'_, '_>,
        rows: &[usize],
        eval: &EvalCx<'_>,
        results: &mut Results,
    ) -> VectorResult<()> {
        let formatting = eval.format_context();
        match self {
            Operation::Call(run, call) => {
                let cx = CallContext {
                    formatting,
                    types: &call.arg_types,
                    result: call.result_type,
                    declared: None,
                };
                let partial_read = call.partial_read();
                args.call_for(rows, call.function.strict, results, |args| match partial_read {
                    Some(read) if is_deferred(&args[0], call.arg_types[0]) => match &args[0] {
                        Datum::Bytea(stored) => {
                            read_inline_json(stored, &[(read, args.len() - 1)], &args[1..])
                        }
                        _ => Err(SqlError::internal("only the row executor reads large values")),
                    },
                    _ => run(&cx, args),
                })
            }
            Operation::Compare(op, ty) => args.call_for(rows, true, results, |args| {
                let order = compare(&args[0], &args[1], *ty);
                Ok(order.map_or(Datum::Null, |order| Datum::Bool(op.is_satisfied_by(order))))
            }),
            Operation::Unary(operator) => args.call_for(rows, true, results, |args| (operator.run)(&args[0])),
            Operation::Binary(operator) => {
                args.call_for(rows, true, results, |args| (operator.run)(&args[0], &args[1]))
            }
            Operation::Cast { from, to, explicit } => args.call_for(rows, true, results, |args| {
                cast::cast(&args[0], *from, *to, *explicit, &formatting)
            }),
        }
    }
}
