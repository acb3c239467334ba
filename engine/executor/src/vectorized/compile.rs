//! Compiles expressions for vectorized evaluation. Parts that have no vectorized form go to [`scalar`](super::scalar).
//! Row-independent subexpressions are evaluated once, at compile time.

use sextant_expr::{Call, Cast, EvalCx, Expr};
use sextant_values::operators::{ADD, Binary, DIV, MUL, REM, SUB};
use sextant_values::{Comparison, Datum, SqlType, oids};

use super::code::{Operator, Typed, VectorExpr};
use super::functions::Function;
use super::join_table::PipelineColumn;
use super::load::bare;
use super::pattern::Pattern;
use super::semantics::{for_equality, for_order, has_plain_null};
use super::vector::{VectorKind, constant, int_of};

/// The maximum expression depth. Deeper expressions run in the row executor.
const DEPTH_MAX: usize = 50;
/// The maximum length of an IN list in a filter that is compiled repeatedly or sent to storage nodes.
pub(super) const LIST_MAX: usize = 16;

/// The context for compiling vectorized expressions.
#[derive(Clone, Copy)]
pub(super) struct Compiler<'a> {
    /// The input columns: the table's, followed by those of joined rows.
    pub(super) columns: &'a [PipelineColumn],
    pub(super) eval: &'a EvalCx<'a>,
    /// Whether the consumer reads all rows. Only then may costly expressions be evaluated a chunk ahead.
    pub(super) is_exhaustive: bool,
}

/// A compiled expression and its result type.
pub(super) type Compiled = (VectorExpr, SqlType);

impl Compiler<'_> {
    /// Returns the type of column `n`, or `None` if the column is not read.
    fn ty(&self, n: usize) -> Option<SqlType> {
        match self.columns.get(n)? {
            PipelineColumn::Used(ty) => Some(*ty),
            PipelineColumn::Unused => None,
        }
    }

    /// Compiles a column of any type. Returns `None` if the column is not read.
    pub(super) fn column(&self, n: usize) -> Option<Typed> {
        let ty = self.ty(n)?;
        let kind = VectorKind::of_column(ty).unwrap_or(VectorKind::Datum);
        Some(Typed { code: VectorExpr::Column(n, kind), ty, kind })
    }

    /// Compiles an expression. Returns `None` if it cannot be vectorized.
    fn compile(&self, expr: &Expr) -> Option<Compiled> {
        (expr.depth() <= DEPTH_MAX).then(|| self.any(expr)).flatten()
    }

    /// Compiles an expression of any type `ty`, in a representation whose equality agrees with that of the type.
    pub(super) fn typed(&self, expr: &Expr, ty: SqlType) -> Option<Typed> {
        if expr.depth() > DEPTH_MAX {
            return None;
        }
        if let Some(kind) = for_equality(ty)
            && let Some((code, of)) = self.vectorized(expr)
            && (of.oid == ty.oid || is_unpadded(of) && is_unpadded(ty))
        {
            // The compiled expression knows the length to which char(n) values are padded.
            return Some(Typed { code, ty: SqlType { typmod: of.typmod, ..ty }, kind });
        }
        let kind = for_equality(ty).filter(|_| ty.oid != oids::BPCHAR).unwrap_or(VectorKind::Datum);
        let code = match expr {
            Expr::Column(n) if kind == VectorKind::Datum && VectorKind::of_column(self.ty(*n)?).is_none() => {
                VectorExpr::Column(*n, kind)
            }
            _ => self.scalar(expr, ty, kind)?,
        };
        Some(Typed { code, ty, kind })
    }

    /// Compiles a boolean expression.
    pub(super) fn condition(&self, expr: &Expr) -> Option<VectorExpr> {
        self.typed(expr, SqlType::BOOL).map(|typed| typed.code)
    }

    /// Compiles an expression whose result is only tested for NULL. Without its type `ty`, it must be known not to be composite.
    pub(super) fn presence(&self, expr: &Expr, ty: Option<SqlType>) -> Option<VectorExpr> {
        match expr {
            Expr::Column(n) if self.ty(*n).is_some() => {
                Some(VectorExpr::Column(*n, VectorKind::NullFlagOnly))
            }
            _ if expr.depth() > DEPTH_MAX => None,
            _ => self.vectorized(expr).map(|(code, _)| code).or_else(|| {
                let ty = ty.or_else(|| result_type(expr).filter(|ty| has_plain_null(*ty)))?;
                self.scalar(expr, ty, VectorKind::NullFlagOnly)
            }),
        }
    }

    /// Compiles an operand of a vectorized operation, which cannot be held as a `Datum`.
    fn any(&self, expr: &Expr) -> Option<Compiled> {
        self.vectorized(expr).or_else(|| {
            let ty = result_type(expr)?;
            let kind = VectorKind::of_column(ty.without_modifier())?;
            Some((self.scalar(expr, ty, kind)?, ty))
        })
    }

    /// Compiles an expression whose outermost operation has a vectorized form.
    fn vectorized(&self, expr: &Expr) -> Option<Compiled> {
        match expr {
            Expr::Column(n) => {
                self.ty(*n).and_then(|ty| Some((VectorExpr::Column(*n, VectorKind::of_column(ty)?), ty)))
            }
            Expr::Binary(f, pair) if !expr.is_runtime_constant() => self.calculation(f, pair),
            Expr::Compare(op, ty, pair) => self.comparison(*op, *ty, pair),
            Expr::And(parts) => Some((VectorExpr::All(self.conditions(parts)?), SqlType::BOOL)),
            Expr::Or(parts) => Some((VectorExpr::Any(self.conditions(parts)?), SqlType::BOOL)),
            Expr::Not(of) => Some((VectorExpr::Not(self.condition(of)?.into()), SqlType::BOOL)),
            Expr::IsNull(not, of) => match **of {
                Expr::Column(n) if !has_plain_null(self.ty(n)?) => None,
                _ => Some((VectorExpr::IsNull(*not, self.presence(of, None)?.into()), SqlType::BOOL)),
            },
            Expr::In(needle, list, ty, not) => self.members(needle, list, *ty, *not),
            Expr::InSubquery(needle, n, ty, not) => {
                let set = self.eval.subquery_values(*n).ok().filter(|set| !set.has_null())?;
                self.members_among(needle, set.retained_values()?, *ty, *not)
            }
            Expr::Quantified(of) => {
                let (ty, array) = (of.membership_test_type()?, self.fixed(&of.array)?);
                self.members_among(&of.left_operand, &array.as_array()?.items, ty, of.requires_all)
            }
            Expr::Case(whens, otherwise) => self.case(whens, otherwise),
            Expr::Cast(cast) if !expr.is_runtime_constant() => self.cast(cast),
            Expr::Call(call) if !expr.is_runtime_constant() => self.call(call),
            Expr::Routine(call) if !expr.is_runtime_constant() => self.compile(&call.expanded(self.eval)?),
            Expr::Coalesce(args) if let [column @ Expr::Column(_), other] = &args[..] => {
                self.case(&[(Expr::IsNull(true, column.clone().into()), column.clone())], other)
            }
            _ => self.constant(expr),
        }
    }

    fn list_max(&self) -> usize {
        if self.is_exhaustive { 1 << 14 } else { LIST_MAX }
    }

    fn call(&self, call: &Call) -> Option<Compiled> {
        let is_of_texts = call.arg_types.iter().all(|ty| is_unpadded(*ty) && for_equality(*ty).is_some());
        let (function, operand) = match (call.function.name, &call.args[..]) {
            ("~~", [text, pattern]) if is_of_texts => {
                let pattern = Pattern::new(self.fixed(pattern)?.as_str()?);
                let text = self.typed(text, SqlType::TEXT)?.code;
                return Some((VectorExpr::Like(false, text.into(), pattern), SqlType::BOOL));
            }
            ("length" | "char_length", [_]) if is_of_texts => (Function::Length, 0),
            (name @ ("extract" | "date_trunc"), [unit, _]) => {
                (Function::of_time(name, self.fixed(unit)?.as_str()?, *call.arg_types.last()?)?, 1)
            }
            (name @ ("+" | "-"), [_, by]) if call.arg_types.last()?.oid == oids::INTERVAL => {
                let Datum::Interval(by) = self.fixed(by)? else { return None };
                (Function::of_shift(name == "-", by, *call.arg_types.first()?)?, 0)
            }
            _ => return None,
        };
        let of = self.typed(&call.args[operand], *call.arg_types.get(operand)?)?;
        Some((VectorExpr::Function(function, of.code.into()), call.result_type))
    }

    /// Evaluates a row-independent expression. Returns `None` if it fails or needs an asynchronous call, which is left to the row
    /// executor.
    pub(super) fn fixed(&self, expr: &Expr) -> Option<Datum> {
        if !expr.is_runtime_constant() || expr.is_costly() {
            return None;
        }
        expr.eval(&[], self.eval).ok().map(std::borrow::Cow::into_owned)
    }

    fn constant(&self, expr: &Expr) -> Option<Compiled> {
        match self.fixed(expr)? {
            Datum::Text(text) => Some((VectorExpr::Text(text.as_bytes().to_vec()), SqlType::TEXT)),
            other => constant(&other).map(|(ty, vector)| (VectorExpr::Constant(vector), ty)),
        }
    }

    fn conditions(&self, parts: &[Expr]) -> Option<Vec<VectorExpr>> {
        parts.iter().map(|part| self.condition(part)).collect()
    }

    fn calculation(&self, f: &'static Binary, pair: &(Expr, Expr)) -> Option<Compiled> {
        let all = [
            (&ADD, Operator::Add),
            (&SUB, Operator::Subtract),
            (&MUL, Operator::Multiply),
            (&DIV, Operator::Divide),
            (&REM, Operator::Remainder),
        ];
        let (_, operator) = all.into_iter().find(|(known, _)| std::ptr::eq(*known, f))?;
        let ((a, ty), (b, other)) = (self.any(&pair.0)?, self.any(&pair.1)?);
        let is_known = match ty.oid {
            oids::INT2 | oids::INT4 | oids::INT8 => true,
            oids::FLOAT8 | oids::NUMERIC => operator != Operator::Remainder,
            _ => false,
        };
        (ty.oid == other.oid && is_known).then(|| {
            (VectorExpr::Calculate(operator, ty.without_modifier(), Box::new((a, b))), ty.without_modifier())
        })
    }

    fn comparison(&self, op: Comparison, ty: SqlType, pair: &(Expr, Expr)) -> Option<Compiled> {
        if is_text(ty) {
            let pair = Box::new((self.text(&pair.0, ty)?, self.text(&pair.1, ty)?));
            let code = match op {
                Comparison::Eq | Comparison::Ne => VectorExpr::IsText(op == Comparison::Ne, pair),
                _ => for_order(ty).map(|_| VectorExpr::Compare(op, pair))?,
            };
            return Some((code, SqlType::BOOL));
        }
        let ((a, left), (b, right)) = (self.any(&pair.0)?, self.any(&pair.1)?);
        let kind = for_order(ty)?;
        let is_int = |ty: SqlType| matches!(ty.oid, oids::INT2 | oids::INT4 | oids::INT8);
        let fits = left.oid == right.oid || (is_int(left) && is_int(right));
        (fits && VectorKind::of(left) == Some(kind) && VectorKind::of(right) == Some(kind))
            .then(|| (VectorExpr::Compare(op, Box::new((a, b))), SqlType::BOOL))
    }

    /// Compiles one side of an equality that compares values as type `ty`.
    pub(super) fn key(&self, expr: &Expr, ty: SqlType) -> Option<VectorExpr> {
        if is_text(ty) {
            return self.text(expr, ty);
        }
        if let (Expr::Column(n), oids::UUID) = (expr, ty.oid) {
            // A vector of texts holds the stored bytes of any column.
            return (self.ty(*n)?.oid == oids::UUID).then_some(VectorExpr::Column(*n, VectorKind::Text));
        }
        let (code, of) = self.compile(expr)?;
        are_ints(of, ty).then_some(code)
    }

    /// Compiles a text operand of an equality that compares values as type `ty`.
    fn text(&self, expr: &Expr, ty: SqlType) -> Option<VectorExpr> {
        for_equality(ty)?;
        let padded = ty.oid == oids::BPCHAR;
        if let Some(Datum::Text(text)) = self.fixed(expr) {
            return Some(VectorExpr::Text(bare(&text, padded).to_vec()));
        }
        let (code, of) = self.any(expr)?;
        (is_text(of) && (of.oid == oids::BPCHAR) == padded).then_some(code)
    }

    /// Compiles a membership test in the values of an array or a subquery.
    fn members_among(&self, needle: &Expr, items: &[Datum], ty: SqlType, not: bool) -> Option<Compiled> {
        // Without any value, the result is not NULL even if the operand is.
        if !(1..=self.list_max()).contains(&items.len()) {
            return None;
        }
        let list: Vec<Expr> = items.iter().cloned().map(Expr::Const).collect();
        self.members(needle, &list, ty, not)
    }

    fn members(&self, needle: &Expr, list: &[Expr], ty: SqlType, not: bool) -> Option<Compiled> {
        if list.len() > self.list_max() {
            return None;
        }
        let items: Vec<Datum> = list.iter().map(|item| self.fixed(item)).collect::<Option<_>>()?;
        // Leave a list that contains NULL to the row executor: a value that is not found yields NULL, not
        // false.
        if items.iter().any(Datum::is_null) {
            return None;
        }
        if is_text(ty) {
            let needle = self.text(needle, ty)?;
            let bytes = |item: &Datum| Some(bare(item.as_str()?, ty.oid == oids::BPCHAR).to_vec());
            let mut items = items.iter().map(bytes).collect::<Option<Vec<_>>>()?;
            items.sort_unstable_by(|a, b| (a.len(), a).cmp(&(b.len(), b)));
            return Some((VectorExpr::InTexts(not, needle.into(), items), SqlType::BOOL));
        }
        let (code, of) = self.any(needle)?;
        let mut items = items.iter().map(|item| Some(int_of(item)?.0)).collect::<Option<Vec<_>>>()?;
        items.sort_unstable();
        are_ints(of, ty).then(|| (VectorExpr::InInts(not, code.into(), items), SqlType::BOOL))
    }

    fn case(&self, whens: &[(Expr, Expr)], otherwise: &Expr) -> Option<Compiled> {
        let is_null = |expr: &Expr| self.fixed(expr).is_some_and(|value| value.is_null());
        let results = whens.iter().map(|(_, then)| then).chain([otherwise]);
        let results = results.map(|expr| if is_null(expr) { Some(None) } else { self.any(expr).map(Some) });
        let results = results.collect::<Option<Vec<_>>>()?;
        let ty = results.iter().flatten().next()?.1;
        let mut branches = results.into_iter().map(|result| match result {
            None => VectorKind::of(ty).map(VectorExpr::Null),
            // Do not vectorize a CASE of type char(n): its branches may differ in length, so their padding
            // could not be restored.
            Some((code, of)) => (of.oid == ty.oid && of.oid != oids::BPCHAR).then_some(code),
        });
        let whens = whens.iter().map(|(when, _)| Some((self.condition(when)?, branches.next()??)));
        let whens = whens.collect::<Option<Vec<_>>>()?;
        Some((VectorExpr::Case(whens, branches.next()??.into()), ty.without_modifier()))
    }

    fn cast(&self, cast: &Cast) -> Option<Compiled> {
        let (code, from) = self.any(&cast.expr)?;
        // A text constant is compiled without its original type. Check that the compiled operand has the cast's source type,
        // because that type's cast rules may differ from those of `text`.
        let is_as_bound =
            from.oid == cast.source_type.oid || (is_unpadded(from) && is_unpadded(cast.source_type));
        if !is_as_bound || cast.enum_type.is_some() || cast.target_type.typmod >= 0 {
            return None;
        }
        let is_int = |ty: SqlType| matches!(ty.oid, oids::INT2 | oids::INT4 | oids::INT8);
        let code = match (from.oid, cast.target_type.oid) {
            // Keep the source type, so that char(n) retains its padded length.
            (a, b) if a == b => return Some((code, from)),
            (oids::INT2, oids::INT4 | oids::INT8)
            | (oids::INT4, oids::INT8)
            | (oids::FLOAT4, oids::FLOAT8) => code,
            (_, oids::NUMERIC) if is_int(from) => VectorExpr::Function(Function::ToDecimal, code.into()),
            (_, oids::FLOAT8) if is_int(from) => VectorExpr::Function(Function::ToFloat, code.into()),
            (oids::DATE, oids::TIMESTAMP) => VectorExpr::Function(Function::ToTimestamp, code.into()),
            (oids::TIMESTAMP, oids::DATE) => VectorExpr::Function(Function::ToDate, code.into()),
            // This cast removes the padding of char(n), which vectors do not hold anyway.
            (oids::TEXT | oids::VARCHAR | oids::BPCHAR, oids::TEXT | oids::VARCHAR) => code,
            _ => return None,
        };
        Some((code, cast.target_type))
    }
}

/// Returns the type of an expression that records it.
pub(super) fn result_type(expr: &Expr) -> Option<SqlType> {
    match expr {
        Expr::Call(call) => Some(call.result_type),
        Expr::Cast(cast) => Some(cast.target_type),
        Expr::Routine(call) if !call.callee.for_each_element => Some(call.callee.result_type),
        Expr::MinMax(_, ty, _) => Some(*ty),
        _ => None,
    }
}

/// Whether comparing values of type `of` as type `ty` for equality is equivalent to comparing their integer representations.
fn are_ints(of: SqlType, ty: SqlType) -> bool {
    VectorKind::of(of) == Some(VectorKind::Int) && for_equality(ty) == Some(VectorKind::Int)
}

fn is_unpadded(ty: SqlType) -> bool {
    matches!(ty.oid, oids::TEXT | oids::VARCHAR)
}

fn is_text(ty: SqlType) -> bool {
    matches!(ty.oid, oids::TEXT | oids::VARCHAR | oids::BPCHAR)
}
