//! Evaluates the operands of subscripts in PostgreSQL's order: the container, the upper bounds, the lower bounds,
//! and then the value that is assigned. Reading from a NULL array evaluates no subscript.

use std::borrow::Cow;

use sextant_values::{Array, Datum};

use crate::eval::{Value, first_operand, owned, with_operands};
use crate::suspend::{Entry, Step};
use crate::{Call, EvalCx, Expr};

/// Evaluates the call of a variadic function, which may stand for subscripts.
#[inline(never)]
pub(crate) fn run_variadic<'a>(
    call: &'a Call,
    row: &'a [Datum],
    cx: &EvalCx<'a>,
    entry: &mut impl Entry,
) -> Step<Value<'a>> {
    let Some(form) = Subscripting::of(call) else { return call.run(row, cx, entry) };
    match &call.args[..] {
        [Expr::Column(n), subscripts @ ..]
            if form.reads_element()
                && let Datum::Array(array) = &row[*n] =>
        {
            element(array, subscripts, row, cx, entry).map(Cow::Borrowed)
        }
        _ => form.run(call, row, cx, entry),
    }
}

/// Returns the element at the subscripts, or NULL if there is none.
#[inline(always)]
fn element<'v>(
    array: &'v Array,
    subscripts: &[Expr],
    row: &[Datum],
    cx: &EvalCx<'_>,
    entry: &mut impl Entry,
) -> Step<&'v Datum> {
    static NULL: Datum = Datum::Null;
    let found = match subscripts {
        [only] => match only.run(row, cx, entry) {
            Ok(ref at) => array.get_by_values(std::slice::from_ref(&**at)),
            Err(stop) => return Err(stop),
        },
        _ => with_operands(subscripts, row, cx, entry, |at, _| Ok(array.get_by_values(at)))?,
    };
    Ok(found.unwrap_or(&NULL))
}

/// The form of a call that stands for subscripts. Its arguments are the container, the value of an assignment,
/// and then the subscripts. A slice has a lower and an upper bound for each dimension.
#[derive(Clone, Copy)]
struct Subscripting {
    assigns: bool,
    is_slice: bool,
}

impl Subscripting {
    #[inline(always)]
    fn of(call: &Call) -> Option<Subscripting> {
        let (assigns, is_slice) = match call.function.name {
            _ if !call.function.variadic => return None,
            "subscript" => (false, false),
            "slice" => (false, true),
            "array_set_element" | "jsonb_set_element" => (true, false),
            "array_set_slice" => (true, true),
            _ => return None,
        };
        Some(Subscripting { assigns, is_slice })
    }

    fn reads_element(self) -> bool {
        !self.assigns && !self.is_slice
    }

    /// Returns the positions of all arguments but the container, in the order of their evaluation.
    fn order(self, count: usize) -> impl Iterator<Item = usize> {
        let (first, slice) = (1 + usize::from(self.assigns), usize::from(self.is_slice));
        let upper = (first + slice..count).step_by(1 + slice);
        let lower = (first..count * slice).step_by(2);
        upper.chain(lower).chain(self.assigns.then_some(1))
    }

    #[inline(never)]
    fn run<'a>(self, call: &Call, row: &[Datum], cx: &EvalCx<'_>, entry: &mut impl Entry) -> Step<Value<'a>> {
        let (_, container) = first_operand(&call.args[0], row, cx, entry)?;
        match (&*container, &call.args[1..]) {
            (Datum::Null, _) if !self.assigns => owned(Datum::Null),
            (Datum::Array(array), at) if self.reads_element() => match element(array, at, row, cx, entry) {
                Ok(found) => owned(found.clone()),
                Err(stop) => Err(stop.holding(0, &container)),
            },
            _ => {
                let mut args =
                    self.operands(call, row, cx, entry).map_err(|stop| stop.holding(0, &container))?;
                args[0] = container.into_owned();
                call.apply(&call.arg_types, &args, cx)
            }
        }
    }

    /// Returns the arguments of the call, with NULL in place of the container.
    fn operands(
        self,
        call: &Call,
        row: &[Datum],
        cx: &EvalCx<'_>,
        entry: &mut impl Entry,
    ) -> Step<Vec<Datum>> {
        let (done, mut args) = match entry.restore() {
            Some(frame) => (frame.position, frame.values),
            None => (0, vec![Datum::Null; call.args.len()]),
        };
        for (position, n) in self.order(args.len()).enumerate().skip(done) {
            let is_null =
                |at: usize| args[at].is_null() && call.arg_types[at].oid != sextant_values::oids::VOID;
            if self.assigns && n == 1 && (2..args.len()).any(is_null) {
                // The assignment fails, and PostgreSQL does not compute its value.
                break;
            }
            match call.args[n].run(row, cx, entry) {
                Ok(value) => args[n] = value.into_owned(),
                Err(stop) => return Err(stop.saving(position, args)),
            }
        }
        Ok(args)
    }
}
