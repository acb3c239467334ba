//! Decides whether the functions in an index expression or partition key compute what they compute in a session.
//!
//! An index expression is evaluated without a session. A function that is declared IMMUTABLE may still have a string body that
//! depends on the session's search path or settings, and the index then holds other values than the session's queries compute.

use sextant_values::functions::Volatility;
use sextant_values::{FormatSettings, SqlType, TypeCategory, oids};

use super::{Callee, Expr};

/// Whether each function of the index expression `stored` means what it means in the session's expressions `asked`.
pub(crate) fn means_the_same(stored: &Expr, asked: &[Expr]) -> bool {
    !stored.any_subexpr(&mut |part| {
        let Expr::Routine(own) = part else { return false };
        let mut differs = |part: &Expr| {
            matches!(part, Expr::Routine(other)
                if other.callee.routine.oid == own.callee.routine.oid && !is_alike(&own.callee, &other.callee))
        };
        asked.iter().any(|expr| expr.any_subexpr(&mut differs))
    })
}

fn is_alike(stored: &Callee, asked: &Callee) -> bool {
    let Some(body) = &stored.inlined_body else { return true };
    asked.inlined_body.as_ref().is_none_or(|other| called_routines(body) == called_routines(other))
        && (stored.settings == asked.settings
            || !depends_on_difference(body, &stored.settings, &asked.settings))
}

/// Returns the OIDs of the routines that an expression calls, including those in their bodies.
fn called_routines(expr: &Expr) -> Vec<u32> {
    let mut found = Vec::new();
    expr.any_subexpr(&mut |part| {
        if let Expr::Routine(call) = part {
            found.push(call.callee.routine.oid);
            found.extend(call.callee.inlined_body.iter().flat_map(called_routines));
        }
        false
    });
    found
}

/// Whether the value of `body` may depend on a setting in which `a` and `b` differ.
fn depends_on_difference(body: &Expr, a: &FormatSettings, b: &FormatSettings) -> bool {
    let differs_for = |types: &[SqlType], has_text_form: bool| {
        types.iter().map(|ty| ty.element().unwrap_or(*ty)).any(|ty| {
            // A row or range may contain values of any type.
            let is_container = ty.is_row() || ty.category() == TypeCategory::Range;
            let is_zoned = is_container || matches!(ty.oid, oids::TIMESTAMPTZ | oids::TIMETZ);
            let is_dated = is_container || matches!(ty.oid, oids::DATE | oids::TIMESTAMP | oids::TIMESTAMPTZ);
            is_zoned && !a.timezone.has_offsets_of(&b.timezone)
                || has_text_form && is_dated && (a.date_style, a.date_order) != (b.date_style, b.date_order)
                || has_text_form
                    && (is_container || ty.oid == oids::INTERVAL)
                    && a.interval_style != b.interval_style
        })
    };
    body.any_subexpr(&mut |part| match part {
        Expr::Routine(call) => call.callee.inlined_body.iter().any(|body| depends_on_difference(body, a, b)),
        Expr::Cast(cast) if cast.depends_on_session() => {
            let types = [cast.source_type, cast.target_type];
            differs_for(&types, types.iter().any(|ty| ty.element().unwrap_or(*ty).is_string()))
        }
        Expr::Call(call) if call.function.volatility != Volatility::Immutable => {
            let types = [&call.arg_types[..], &[call.result_type]].concat();
            // A function that takes values of any type, such as `concat`, uses their text form.
            let has_text_form = call.function.args.iter().any(|ty| ty.category() == TypeCategory::Pseudo);
            let is_text_search = types.iter().any(|ty| matches!(ty.oid, oids::TSVECTOR | oids::TSQUERY));
            differs_for(&types, has_text_form)
                || is_text_search && a.search_configuration != b.search_configuration
        }
        _ => false,
    })
}
