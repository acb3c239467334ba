//! The bound form of an [`Evaluation`](crate::code::Evaluation). Its expressions read the frame's slots as
//! the columns of their input row.
//!
//! An assignment is bound as the expression for the target's whole new value. If that expression only
//! extends the old value or replaces one element, the step changes the value in place instead.

use std::sync::Arc;

use sextant_expr::immutable::constant;
use sextant_expr::{Call, Expr};
use sextant_values::{RowShape, SqlError, SqlType, oids, operators};

use crate::code::{Address, Slot};

#[derive(Debug)]
pub struct Step {
    pub(crate) subscripts: Vec<Expr>,
    pub(crate) value: Expr,
    pub(crate) action: Action,
}

/// What a step does with its value.
#[derive(Debug)]
pub enum Action {
    Set(Slot),
    SetTemporary(Slot, SqlType),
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
    AppendArray(Place),
    AppendText(Place),
    Branch {
        when: bool,
        to: Address,
    },
    Discard,
}

/// A variable, or a field of a row variable with these columns.
#[derive(Debug)]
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
        Step { subscripts: Vec::new(), value, action }
    }

    /// Returns the step that gives `place` the value of `new`.
    #[must_use]
    pub fn assignment(place: Place, mut new: Expr) -> Step {
        simplify(&mut new);
        let old = place.expr();
        let (inner, element_rules) = match &new {
            // The other elements of an array of a domain have been checked before.
            Expr::Domain(inner, rules)
                if rules.checks.is_empty() && !rules.not_null && rules.field_constraints.is_empty() =>
            {
                (&**inner, rules.element_constraints.clone())
            }
            other => (other, None),
        };
        let checked = |element: &Expr| match &element_rules {
            Some(rules) => Expr::Domain(Box::new(element.clone()), rules.clone()),
            None => element.clone(),
        };
        if let Expr::Call(call) = inner
            && let [array, operand, subscripts @ ..] = &call.args[..]
            && *array == old
            && let Some(element) = call.result_type.element()
        {
            let element = SqlType::from_oid_unchecked(element.oid);
            if call.function.name == "array_set_element" {
                let (subscripts, value) = (subscripts.to_vec(), checked(operand));
                return Step { subscripts, value, action: Action::SetElement(place, element) };
            }
            if is_append(call, "array_append", oids::ANYCOMPATIBLE) {
                return Step::new(checked(operand), Action::AppendElement(place, element));
            }
            if is_append(call, "array_cat", oids::ANYCOMPATIBLEARRAY) && element_rules.is_none() {
                return Step::new(operand.clone(), Action::AppendArray(place));
            }
        }
        match appended_text(&new, &old) {
            Some(suffix) => Step::new(suffix, Action::AppendText(place)),
            None if place.field.is_some() => Step::new(new, Action::SetField(place)),
            None => Step::new(new, Action::Set(place.slot)),
        }
    }

    /// Returns the expressions in the order of their evaluation.
    pub fn operands(&self) -> impl Iterator<Item = &Expr> {
        self.subscripts.iter().chain([&self.value])
    }
}

fn is_append(call: &Call, name: &str, operand: u32) -> bool {
    let types = call.function.args.iter().map(|ty| ty.oid);
    [name, "||"].contains(&call.function.name) && types.eq([oids::ANYCOMPATIBLEARRAY, operand])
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
