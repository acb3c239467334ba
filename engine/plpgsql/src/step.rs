//! The bound form of an [`Evaluation`](crate::code::Evaluation). Its expressions read the frame's slots as
//! the columns of their input row.
//!
//! An assignment is bound as the expression for the target's whole new value. If that expression only
//! extends or shortens the old value, or replaces one element, the step changes the value in place instead.

use std::sync::{Arc, OnceLock};

use sextant_expr::immutable::{DETACHED_SESSION, constant};
use sextant_expr::{Call, Cast, EvalCx, Expr};
use sextant_values::{Datum, RowField, RowShape, SqlError, SqlType, oids, operators};

use crate::code::{Address, Code, Location, Op, Slot, Source};
use crate::formula::{Formula, SlotTypes};

#[derive(Debug)]
pub struct Step {
    pub(crate) subscripts: Vec<Expr>,
    pub(crate) value: Expr,
    pub(crate) action: Action,
    /// The faster forms of the operands, once the step has been installed.
    pub(crate) formulas: OnceLock<Formulas>,
}

#[derive(Debug)]
pub(crate) struct Formulas {
    pub(crate) subscripts: Vec<Option<Formula>>,
    pub(crate) value: Option<Formula>,
}

/// What a step does with its value.
#[derive(Debug)]
pub enum Action {
    Set(Slot),
    /// Like `Set`, for a routine's call that gets the variable's old array as an argument.
    SetFromCall(Slot),
    SetTemporary(Slot, SqlType),
    /// Applies `change` to a variable that is never read again, and then moves it to a temporary.
    ChangeAndMove {
        change: Box<Action>,
        from: Slot,
        to: (Slot, SqlType),
    },
    /// Leaves the only row of SELECT INTO in a temporary.
    SetQueryRow(Slot),
    /// Accepts only NULL, because the value is no row and the variable is one.
    SetNullOrFail(Slot, SqlError),
    /// Ignores the value, and moves that of a temporary. A row may get other names for its fields.
    Move {
        from: Slot,
        to: Slot,
        shape: Option<Arc<RowShape>>,
    },
    SetField(Place),
    /// Replaces an element of an array with this element type.
    SetElement(Place, SqlType),
    AppendElement(Place, SqlType),
    PrependElement(Place, SqlType),
    /// Cuts an array down. The value is a row of the upper and the lower bound.
    KeepSlice(Place),
    AppendArray(Place),
    AppendText(Place),
    Branch {
        when: bool,
        to: Address,
    },
    Discard,
}

/// A variable, or a field of a row variable with these columns.
#[derive(Debug, Clone)]
pub struct Place {
    pub slot: Slot,
    pub field: Option<(usize, Arc<RowShape>)>,
}

impl Place {
    /// Returns the expression that reads the place.
    #[must_use]
    pub fn expr(&self) -> Expr {
        match &self.field {
            Some((field, _)) => Expr::Field(Box::new(Expr::Column(self.slot)), *field),
            None => Expr::Column(self.slot),
        }
    }
}

impl Step {
    #[must_use]
    pub fn new(mut value: Expr, action: Action) -> Step {
        simplify(&mut value);
        Step { subscripts: Vec::new(), value, action, formulas: OnceLock::new() }
    }

    pub(crate) fn compile_formulas(&self, types: SlotTypes<'_>) {
        self.formulas.get_or_init(|| Formulas {
            subscripts: self.subscripts.iter().map(|subscript| Formula::compile(subscript, types)).collect(),
            value: Formula::compile(&self.value, types),
        });
    }

    /// Returns the step that gives `place` the value of `new`.
    #[must_use]
    pub fn assignment(place: Place, mut new: Expr) -> Step {
        simplify(&mut new);
        if let Some(step) = array_change(&place, &new) {
            return step;
        }
        match appended_text(&new, &place.expr()) {
            Some(suffix) => Step::new(suffix, Action::AppendText(place)),
            None if place.field.is_some() => Step::new(new, Action::SetField(place)),
            None if passes_array(&new, &place) => Step::new(new, Action::SetFromCall(place.slot)),
            None => Step::new(new, Action::Set(place.slot)),
        }
    }

    /// Returns the step that extends an array variable in place, if this is the step of an instruction like
    /// `RETURN a || x` outside all handlers.
    #[must_use]
    pub fn returning_in_place(&self, code: &Code, address: Address) -> Option<Step> {
        let next = code.instructions.get(address + 1)?.location;
        let (Location::ResultCast, &Action::SetTemporary(to, ty), Expr::Call(call)) =
            (next, &self.action, &self.value)
        else {
            return None;
        };
        call.args.iter().find_map(|arg| {
            let Expr::Column(from) = *arg else { return None };
            let step = array_change(&Place { slot: from, field: None }, &self.value)?;
            // A slice can be NULL, which the variable may refuse.
            let change = Some(step.action).filter(|action| !matches!(action, Action::KeepSlice(_)))?;
            let action = Action::ChangeAndMove { change: Box::new(change), from, to: (to, ty) };
            Some(Step { action, ..step })
        })
    }

    /// Whether `error` is that of an operation on constants, which PostgreSQL raises while it plans.
    fn fails_on_constants(&self, error: &SqlError) -> bool {
        self.value.any_subexpr(&mut |part| {
            let mut is_constant = matches!(part, Expr::Unary(..) | Expr::Binary(..) | Expr::Call(_));
            part.for_each_child(&mut |operand| is_constant &= matches!(operand, Expr::Const(_)));
            is_constant
                && part.is_immutable()
                && part.eval(&[], &EvalCx::detached(&DETACHED_SESSION)).is_err_and(|own| own == *error)
        })
    }

    /// Adds the SQL of the step's instruction to the CONTEXT of an error, where PostgreSQL shows it.
    #[cold]
    #[must_use]
    pub fn with_context(&self, error: SqlError, code: &Code, address: Address) -> SqlError {
        if let Some(text) = code.statement_at(address) {
            return error.with_context_line(format!("SQL statement \"{}\"", text.trim()));
        }
        if let Op::Evaluate(evaluation) = &code.instructions[address].op
            && let Source::Expression(expression) = &evaluation.source
            && error.sqlstate.starts_with("22")
            && self.fails_on_constants(&error)
        {
            let (text, kind) = expression.shown();
            return error.with_context_line(format!("{kind} \"{text}\""));
        }
        error
    }

    /// Returns the expressions in the order of their evaluation.
    pub fn operands(&self) -> impl Iterator<Item = &Expr> {
        self.subscripts.iter().chain([&self.value])
    }
}

/// Whether `new` is a call of a routine that takes the array in `place` and returns one.
fn passes_array(new: &Expr, place: &Place) -> bool {
    let Expr::Routine(call) = new else { return false };
    call.callee.result_type.element().is_some() && call.args.contains(&place.expr())
}

/// Returns the step that changes an array in place, if `new` allows that.
fn array_change(place: &Place, new: &Expr) -> Option<Step> {
    // The old elements already satisfy their domain and their length or precision.
    let (new, rules) = match new {
        Expr::Domain(inner, rules)
            if rules.checks.is_empty() && !rules.not_null && rules.field_constraints.is_empty() =>
        {
            (&**inner, rules.element_constraints.as_ref())
        }
        other => (other, None),
    };
    let (new, modifier) = match new {
        Expr::Cast(cast) if !cast.explicit && cast.source_type.oid == cast.target_type.oid => {
            (&cast.expr, Some(cast))
        }
        other => (other, None),
    };
    let Expr::Call(call) = new else { return None };
    let element = SqlType::from_oid_unchecked(call.result_type.element()?.oid);
    let fitted = |value: &Expr, source_type: SqlType| match modifier {
        Some(cast) => {
            let target_type = SqlType { typmod: cast.target_type.typmod, ..source_type };
            Expr::Cast(Box::new(Cast { expr: value.clone(), source_type, target_type, ..Cast::clone(cast) }))
        }
        None => value.clone(),
    };
    let checked = |value: &Expr| match rules {
        Some(rules) => Expr::Domain(Box::new(fitted(value, element)), rules.clone()),
        None => fitted(value, element),
    };
    let (old, place) = (place.expr(), place.clone());
    let (one, many) = (oids::ANYCOMPATIBLE, oids::ANYCOMPATIBLEARRAY);
    Some(match &call.args[..] {
        [value, array] if *array == old && is_join(call, "array_prepend", [one, many]) => {
            Step::new(checked(value), Action::PrependElement(place, element))
        }
        [array, ..] if *array != old => return None,
        [_, value, subscripts @ ..] if call.function.name == "array_set_element" => Step {
            subscripts: subscripts.to_vec(),
            ..Step::new(checked(value), Action::SetElement(place, element))
        },
        [_, value] if is_join(call, "array_append", [many, one]) => {
            Step::new(checked(value), Action::AppendElement(place, element))
        }
        [_, more] if rules.is_none() && is_join(call, "array_cat", [many, many]) => {
            Step::new(fitted(more, call.result_type), Action::AppendArray(place))
        }
        [_, _, _] if call.function.name == "slice" => {
            Step::new(slice_bounds(call, old)?, Action::KeepSlice(place))
        }
        _ => return None,
    })
}

fn is_join(call: &Call, name: &str, operands: [u32; 2]) -> bool {
    [name, "||"].contains(&call.function.name) && call.function.args.iter().map(|ty| ty.oid).eq(operands)
}

/// Returns the value for [`Action::KeepSlice`]. As in PostgreSQL, a NULL array evaluates no bound.
fn slice_bounds(call: &Call, array: Expr) -> Option<Expr> {
    let bound = |n: usize, omitted: i32| match call.arg_types[n].oid {
        oids::VOID => Some(Expr::Const(Datum::Int4(omitted))),
        oids::INT4 => Some(call.args[n].clone()),
        _ => None,
    };
    let fields = ["upper", "lower"].map(|name| RowField { name: name.to_owned(), ty: SqlType::INT4 });
    let shape = Arc::new(RowShape { ty: SqlType::RECORD, fields: fields.into() });
    let bounds = Expr::Row(shape, vec![bound(2, i32::MAX)?, bound(1, i32::MIN)?]);
    Some(Expr::Case(vec![(Expr::IsNull(true, Box::new(array)), bounds)], Box::new(Expr::Const(Datum::Null))))
}

/// Returns `a || b` for `old || a || b`.
fn appended_text(new: &Expr, old: &Expr) -> Option<Expr> {
    let Expr::Binary(operator, operands) = new else { return None };
    if !std::ptr::eq(*operator, &operators::CONCAT) {
        return None;
    }
    let (left, right) = &**operands;
    if left == old {
        return Some(right.clone());
    }
    Some(Expr::Binary(operator, Box::new((appended_text(left, old)?, right.clone()))))
}

/// Folds constants, and removes casts between `text` and `varchar`, which change no value.
fn simplify(expr: &mut Expr) {
    let mut has_only_constants = true;
    expr.for_each_child_mut(&mut |part| {
        simplify(part);
        has_only_constants &= matches!(part, Expr::Const(_));
    });
    let is_text = |ty: SqlType| matches!(ty.oid, oids::TEXT | oids::VARCHAR);
    match &*expr {
        Expr::Cast(cast)
            if is_text(cast.source_type) && is_text(cast.target_type) && cast.target_type.typmod < 0 =>
        {
            *expr = cast.expr.clone();
        }
        Expr::Unary(..) | Expr::Binary(..) | Expr::Cast(_) | Expr::Call(_) if has_only_constants => {
            // A plan must not keep a large value alive.
            if let Some(value) = constant(expr).filter(|value| value.estimated_bytes() <= FOLDED_BYTES_MAX) {
                *expr = Expr::Const(value);
            }
        }
        _ => {}
    }
}

const FOLDED_BYTES_MAX: usize = 64 << 10;
