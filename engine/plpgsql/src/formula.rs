//! Computes with integers, doubles, booleans and dates in registers, without building a `Datum` at each node.
//!
//! A formula covers only the ordinary case of an expression without effects. At a NULL, an overflow or any
//! other special value it gives up, and the evaluator decides the result or the error.

use std::cell::Cell;
use std::cmp::Ordering;

use sextant_expr::{Call, Cast, Comparison, EvalCx, Expr, FunctionImpl, Interrupt};
use sextant_values::functions::CallContext;
use sextant_values::operators::{ADD, BIT_AND, BIT_OR, BIT_XOR, Binary, DIV, MUL, REM, SUB};
use sextant_values::{Datum, SqlType, oids};

use crate::code::Slot;

/// A deeper expression is left to the evaluator.
const DEPTH_MAX: usize = 32;

/// An integer, the bits of a double, or 1 for true and 0 for false.
type Word = i64;

/// The type of a word.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Int4,
    Int8,
    Float8,
    Bool,
    Date,
}

/// What a formula reads.
pub(crate) struct Input<'a> {
    pub(crate) slots: &'a [Datum],
    pub(crate) cx: &'a EvalCx<'a>,
    pub(crate) failure: &'a Failure,
}

/// The error of a part that the evaluator has computed.
pub(crate) type Failure = Cell<Option<Interrupt>>;

type Computation = Box<dyn Fn(&Input<'_>) -> Option<Word> + Send + Sync>;

enum Node {
    Constant(Word),
    Int4Slot(Slot),
    Computed(Computation),
}

pub(crate) struct Formula {
    pub(crate) kind: Kind,
    node: Node,
}

/// Returns the type of a slot, or of a field of the row in it.
pub(crate) type SlotTypes<'a> = &'a dyn Fn(Slot, Option<usize>) -> Option<SqlType>;

#[inline(always)]
fn float(word: Word) -> f64 {
    f64::from_bits(word.cast_unsigned())
}

#[inline(always)]
fn bits(value: f64) -> Word {
    value.to_bits().cast_signed()
}

impl Kind {
    fn of(ty: SqlType) -> Option<Kind> {
        match ty.oid {
            oids::INT4 => Some(Kind::Int4),
            oids::INT8 => Some(Kind::Int8),
            oids::FLOAT8 => Some(Kind::Float8),
            oids::BOOL => Some(Kind::Bool),
            oids::DATE => Some(Kind::Date),
            _ => None,
        }
    }

    fn is_integer(self) -> bool {
        matches!(self, Kind::Int4 | Kind::Int8)
    }

    #[inline(always)]
    fn word(self, value: &Datum) -> Option<Word> {
        match (self, value) {
            (Kind::Int4, Datum::Int4(n)) | (Kind::Date, Datum::Date(n)) => Some(Word::from(*n)),
            (Kind::Int8, Datum::Int8(n)) => Some(*n),
            (Kind::Float8, Datum::Float8(n)) => Some(bits(*n)),
            (Kind::Bool, Datum::Bool(truth)) => Some(Word::from(*truth)),
            _ => None,
        }
    }

    #[inline(always)]
    pub(crate) fn datum(self, word: Word) -> Datum {
        match self {
            Kind::Int4 => Datum::Int4(word as i32),
            Kind::Int8 => Datum::Int8(word),
            Kind::Float8 => Datum::Float8(float(word)),
            Kind::Bool => Datum::Bool(word != 0),
            Kind::Date => Datum::Date(word as i32),
        }
    }

    /// Assigns a word. A place that already has its type needs only the number.
    #[inline(always)]
    pub(crate) fn assign(self, place: &mut Datum, word: Word) {
        match (self, place) {
            (Kind::Int4, Datum::Int4(n)) => *n = word as i32,
            (Kind::Int8, Datum::Int8(n)) => *n = word,
            (Kind::Float8, Datum::Float8(n)) => *n = float(word),
            (_, place) => crate::machine::store(place, self.datum(word)),
        }
    }
}

impl std::fmt::Debug for Formula {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Formula").field(&self.kind).finish()
    }
}

impl Formula {
    /// Returns the formula for an expression, if it has one.
    pub(crate) fn compile(expr: &Expr, types: SlotTypes<'_>) -> Option<Formula> {
        let has_routine = expr.any_subexpr(&mut |part| matches!(part, Expr::Routine(_)));
        if has_routine || expr.is_volatile() || expr.can_wait() || expr.depth() > DEPTH_MAX {
            return None;
        }
        direct(expr, types)
    }

    /// Returns the value, or `None` if the evaluator must decide it or [`Input::failure`] has been set.
    #[inline(always)]
    pub(crate) fn word(&self, input: &Input<'_>) -> Option<Word> {
        match &self.node {
            Node::Constant(word) => Some(*word),
            Node::Int4Slot(slot) => Kind::Int4.word(input.slots.get(*slot)?),
            Node::Computed(compute) => compute(input),
        }
    }
}

fn computed(kind: Kind, compute: impl Fn(&Input<'_>) -> Option<Word> + Send + Sync + 'static) -> Formula {
    Formula { kind, node: Node::Computed(Box::new(compute)) }
}

fn combined(
    kind: Kind,
    (a, b): (Formula, Formula),
    apply: impl Fn(Word, Word) -> Option<Word> + Send + Sync + 'static,
) -> Formula {
    computed(kind, move |input| apply(a.word(input)?, b.word(input)?))
}

/// Compiles a part of a formula. The evaluator computes one whose own operands are no words.
fn operand(expr: &Expr, types: SlotTypes<'_>) -> Option<Formula> {
    direct(expr, types).or_else(|| {
        let kind = match expr {
            Expr::Call(call) => Kind::of(call.result_type)?,
            Expr::Cast(cast) => Kind::of(cast.target_type)?,
            Expr::Compare(..) | Expr::Distinct(..) | Expr::In(..) | Expr::IsNull(..) => Kind::Bool,
            Expr::Coalesce(all) => operand(all.last()?, types)?.kind,
            _ => return None,
        };
        let expr = expr.clone();
        Some(computed(kind, move |input| match expr.start(input.slots, input.cx) {
            Ok(ref value) => kind.word(value),
            Err(error) => {
                input.failure.set(Some(error));
                None
            }
        }))
    })
}

fn operand_of(kind: Kind, expr: &Expr, types: SlotTypes<'_>) -> Option<Formula> {
    operand(expr, types).filter(|formula| formula.kind == kind)
}

fn direct(expr: &Expr, types: SlotTypes<'_>) -> Option<Formula> {
    let both = |pair: &(Expr, Expr)| Some((operand(&pair.0, types)?, operand(&pair.1, types)?));
    match expr {
        Expr::Const(value) => [Kind::Int4, Kind::Int8, Kind::Float8, Kind::Bool, Kind::Date]
            .into_iter()
            .find_map(|kind| Some(Formula { kind, node: Node::Constant(kind.word(value)?) })),
        Expr::Column(slot) => Some(variable(Kind::of(types(*slot, None)?)?, *slot)),
        Expr::Field(row, field) => {
            let (&Expr::Column(slot), field) = (&**row, *field) else { return None };
            let kind = Kind::of(types(slot, Some(field))?)?;
            Some(computed(kind, move |input| {
                kind.word(input.slots.get(slot)?.as_record()?.values.get(field)?)
            }))
        }
        Expr::Binary(operator, pair) => arithmetic(operator, both(pair)?),
        Expr::Compare(op, ty, pair) if Kind::of(*ty).is_some() => comparison(*op, both(pair)?),
        Expr::Cast(cast) => conversion(cast, types),
        Expr::Call(call) if call.function.name == "subscript" => element(call, types),
        Expr::Call(call) => function(call, types),
        Expr::Not(inner) => {
            let inner = operand_of(Kind::Bool, inner, types)?;
            Some(computed(Kind::Bool, move |input| Some(1 - inner.word(input)?)))
        }
        Expr::And(parts) | Expr::Or(parts) => {
            let (parts, decisive) =
                (operands(Kind::Bool, parts, types)?, Word::from(matches!(expr, Expr::Or(_))));
            Some(computed(Kind::Bool, move |input| {
                let mut words = parts.iter().map(|part| part.word(input));
                words.find(|word| *word != Some(1 - decisive)).unwrap_or(Some(1 - decisive))
            }))
        }
        Expr::MinMax(is_greatest, ty, all) => {
            let (kind, is_greatest) = (Kind::of(*ty).filter(|kind| kind.is_integer())?, *is_greatest);
            let all = operands(kind, all, types)?;
            Some(computed(kind, move |input| match is_greatest {
                true => all.iter().try_fold(Word::MIN, |best, one| Some(best.max(one.word(input)?))),
                false => all.iter().try_fold(Word::MAX, |best, one| Some(best.min(one.word(input)?))),
            }))
        }
        Expr::Case(whens, otherwise) => choice(whens, operand(otherwise, types)?, types),
        _ => None,
    }
}

fn operands(kind: Kind, all: &[Expr], types: SlotTypes<'_>) -> Option<Vec<Formula>> {
    all.iter().map(|expr| operand_of(kind, expr, types)).collect()
}

fn variable(kind: Kind, slot: Slot) -> Formula {
    match kind {
        Kind::Int4 => Formula { kind, node: Node::Int4Slot(slot) },
        Kind::Int8 => computed(kind, move |input| Kind::Int8.word(input.slots.get(slot)?)),
        Kind::Float8 => computed(kind, move |input| Kind::Float8.word(input.slots.get(slot)?)),
        _ => computed(kind, move |input| kind.word(input.slots.get(slot)?)),
    }
}

fn arithmetic(operator: &'static Binary, pair: (Formula, Formula)) -> Option<Formula> {
    let kind = pair.0.kind;
    if kind != pair.1.kind || matches!(kind, Kind::Bool | Kind::Date) {
        return None;
    }
    let general = move |a: Word, b: Word| kind.word(&(operator.run)(&kind.datum(a), &kind.datum(b)).ok()?);
    // Zero may be an underflow, and infinity an overflow.
    let checked = move |result: f64, a: Word, b: Word| {
        if result.is_normal() { Some(bits(result)) } else { general(a, b) }
    };
    let narrow = |result: Option<i32>| result.map(Word::from);
    let is = |known: &Binary| std::ptr::eq(operator, known);
    Some(match kind {
        Kind::Int4 if is(&ADD) => combined(kind, pair, move |a, b| narrow((a as i32).checked_add(b as i32))),
        Kind::Int4 if is(&SUB) => combined(kind, pair, move |a, b| narrow((a as i32).checked_sub(b as i32))),
        Kind::Int4 if is(&MUL) => combined(kind, pair, move |a, b| narrow((a as i32).checked_mul(b as i32))),
        Kind::Int4 if is(&DIV) => combined(kind, pair, move |a, b| narrow((a as i32).checked_div(b as i32))),
        Kind::Int4 if is(&REM) => combined(kind, pair, move |a, b| narrow((a as i32).checked_rem(b as i32))),
        Kind::Int8 if is(&ADD) => combined(kind, pair, Word::checked_add),
        Kind::Int8 if is(&SUB) => combined(kind, pair, Word::checked_sub),
        Kind::Int8 if is(&MUL) => combined(kind, pair, Word::checked_mul),
        Kind::Int8 if is(&DIV) => combined(kind, pair, Word::checked_div),
        Kind::Int8 if is(&REM) => combined(kind, pair, Word::checked_rem),
        Kind::Int4 | Kind::Int8 if is(&BIT_AND) => combined(kind, pair, |a, b| Some(a & b)),
        Kind::Int4 | Kind::Int8 if is(&BIT_OR) => combined(kind, pair, |a, b| Some(a | b)),
        Kind::Int4 | Kind::Int8 if is(&BIT_XOR) => combined(kind, pair, |a, b| Some(a ^ b)),
        Kind::Float8 if is(&ADD) => combined(kind, pair, move |a, b| checked(float(a) + float(b), a, b)),
        Kind::Float8 if is(&SUB) => combined(kind, pair, move |a, b| checked(float(a) - float(b), a, b)),
        Kind::Float8 if is(&MUL) => combined(kind, pair, move |a, b| checked(float(a) * float(b), a, b)),
        Kind::Float8 if is(&DIV) => combined(kind, pair, move |a, b| checked(float(a) / float(b), a, b)),
        _ => combined(kind, pair, general),
    })
}

fn comparison(op: Comparison, pair: (Formula, Formula)) -> Option<Formula> {
    let results = [Ordering::Less, Ordering::Equal, Ordering::Greater]
        .map(|order| Word::from(op.is_satisfied_by(order)));
    let result = move |order: Ordering| results[(order as isize + 1).cast_unsigned()];
    match (pair.0.kind, pair.1.kind) {
        (Kind::Float8, Kind::Float8) => {
            Some(combined(Kind::Bool, pair, move |a, b| float(a).partial_cmp(&float(b)).map(result)))
        }
        (left, right) if left == right || left.is_integer() && right.is_integer() => {
            Some(combined(Kind::Bool, pair, move |a, b| Some(result(a.cmp(&b)))))
        }
        _ => None,
    }
}

fn conversion(cast: &Cast, types: SlotTypes<'_>) -> Option<Formula> {
    let (from, kind) = (Kind::of(cast.source_type)?, Kind::of(cast.target_type)?);
    let inner = operand_of(from, &cast.expr, types)?;
    match (from, kind) {
        (Kind::Int4, Kind::Int8) | (Kind::Bool, Kind::Int4) => Some(Formula { kind, node: inner.node }),
        (Kind::Int8, Kind::Int4) => {
            Some(computed(kind, move |input| inner.word(input).filter(|n| i32::try_from(*n).is_ok())))
        }
        (Kind::Int4 | Kind::Int8, Kind::Float8) => {
            Some(computed(kind, move |input| Some(bits(inner.word(input)? as f64))))
        }
        _ => None,
    }
}

fn choice(whens: &[(Expr, Expr)], otherwise: Formula, types: SlotTypes<'_>) -> Option<Formula> {
    let (kind, mut arms) = (otherwise.kind, Vec::with_capacity(whens.len()));
    for (when, then) in whens {
        arms.push((operand_of(Kind::Bool, when, types)?, operand_of(kind, then, types)?));
    }
    Some(computed(kind, move |input| {
        for (when, then) in &arms {
            if when.word(input)? != 0 {
                return then.word(input);
            }
        }
        otherwise.word(input)
    }))
}

/// Compiles the reading of an element of an array variable with one or two dimensions.
fn element(call: &Call, types: SlotTypes<'_>) -> Option<Formula> {
    let [Expr::Column(slot), subscripts @ ..] = &call.args[..] else { return None };
    let (slot, kind) = (*slot, Kind::of(call.result_type)?);
    let mut all = operands(Kind::Int4, subscripts, types)?.into_iter();
    match (all.next()?, all.next(), all.next()) {
        (only, None, _) => Some(computed(kind, move |input| {
            kind.word(input.slots.get(slot)?.as_array()?.get(&[only.word(input)? as i32])?)
        })),
        (row, Some(column), None) => Some(computed(kind, move |input| {
            let array = input.slots.get(slot)?.as_array()?;
            kind.word(array.get(&[row.word(input)? as i32, column.word(input)? as i32])?)
        })),
        _ => None,
    }
}

/// Returns what a function of one double computes if its result is an ordinary number.
fn float_function(call: &Call) -> Option<fn(f64) -> f64> {
    if call.arg_types.first()?.oid != oids::FLOAT8 {
        return None;
    }
    match call.function.name {
        "sqrt" => Some(f64::sqrt),
        "sin" => Some(f64::sin),
        "cos" => Some(f64::cos),
        "asin" => Some(f64::asin),
        "radians" => Some(f64::to_radians),
        "abs" => Some(f64::abs),
        "floor" => Some(f64::floor),
        _ => None,
    }
}

/// Compiles a built-in function from one or two words to a word, which cannot take long.
fn function(call: &Call, types: SlotTypes<'_>) -> Option<Formula> {
    let FunctionImpl::Values(run) = call.function.run else { return None };
    let (kind, result, arg_types) = (Kind::of(call.result_type)?, call.result_type, call.arg_types.clone());
    let argument = |n: usize| operand_of(Kind::of(*call.arg_types.get(n)?)?, &call.args[n], types);
    let apply = move |input: &Input<'_>, args: &[Datum]| {
        let cx =
            CallContext { formatting: input.cx.format_context(), types: &arg_types, result, declared: None };
        kind.word(run(&cx, args).as_ref().ok()?)
    };
    let value = |of: &Formula, input: &Input<'_>| of.word(input).map(|word| of.kind.datum(word));
    match call.args.len() {
        1 if let Some(plain) = float_function(call) => {
            let only = argument(0)?;
            Some(computed(kind, move |input| {
                let x = float(only.word(input)?);
                let result = plain(x);
                if result.is_normal() { Some(bits(result)) } else { apply(input, &[Datum::Float8(x)]) }
            }))
        }
        1 => argument(0).map(|only| computed(kind, move |input| apply(input, &[value(&only, input)?]))),
        2 => {
            let (a, b) = (argument(0)?, argument(1)?);
            Some(match (call.function.name, kind) {
                ("<<", Kind::Int4) => {
                    combined(kind, (a, b), |n, by| Some(Word::from((n as i32).wrapping_shl(by as u32))))
                }
                (">>", Kind::Int4) => {
                    combined(kind, (a, b), |n, by| Some(Word::from((n as i32).wrapping_shr(by as u32))))
                }
                ("<<", Kind::Int8) => combined(kind, (a, b), |n, by| Some(n.wrapping_shl(by as u32))),
                (">>", Kind::Int8) => combined(kind, (a, b), |n, by| Some(n.wrapping_shr(by as u32))),
                _ => computed(kind, move |input| apply(input, &[value(&a, input)?, value(&b, input)?])),
            })
        }
        _ => None,
    }
}
