//! Decides whether the functions in an index expression or partition key compute what they compute in a session.
//!
//! An index expression is evaluated without a session. A function that is declared IMMUTABLE may still have a string body that
//! depends on the session's search path or settings, and the index then holds other values than the session's queries compute.

use sextant_values::functions::Volatility;
use sextant_values::{FormatSettings, SqlType, TypeCategory, oids};

use super::{Callee, Expr, is_printed_as_name};

/// The functions that depend on the time zone, but are known not to use the text form of their arguments.
const WITHOUT_TEXT_FORM: [&str; 8] =
    ["+", "-", "date_part", "date_trunc", "extract", "to_char", "to_date", "to_timestamp"];

/// Whether the index expression `stored` means what it means in the session's expressions `asked`.
pub fn means_the_same(stored: &Expr, asked: &[Expr]) -> bool {
    // Release 0.2.0 accepted a few built-in functions in indexes that depend on the session.
    stored.has_immutable_value() && has_alike_functions(stored, asked)
}

/// Whether each function that `stored` calls has the same body, with the same meaning, wherever `asked` calls it.
pub fn has_alike_functions(stored: &Expr, asked: &[Expr]) -> bool {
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
    // The bound bodies show what their names and literals mean.
    let is_same = |other: &Expr| body == other && has_alike_functions(body, std::slice::from_ref(other));
    stored.routine.strict == asked.routine.strict
        && asked.inlined_body.as_ref().or(asked.body_in_index.as_ref()).is_none_or(is_same)
        && !may_differ(body, &stored.settings, &asked.settings)
}

/// Whether `body` may have another value without a session and with the settings `a` than in a session with the settings `b`.
fn may_differ(body: &Expr, a: &FormatSettings, b: &FormatSettings) -> bool {
    let differs_for = |types: &[SqlType], has_text_form: bool| {
        let mut types = types.iter().map(|ty| ty.element().unwrap_or(*ty));
        types.any(|ty| zone_differs(ty, a, b) || has_text_form && text_form_differs(ty, a, b))
    };
    body.any_subexpr(&mut |part| match part {
        Expr::Routine(call) => call.callee.inlined_body.iter().any(|body| may_differ(body, a, b)),
        Expr::Cast(cast) => {
            let types = [cast.source_type, cast.target_type];
            let has_text_form = types.iter().any(|ty| ty.element().unwrap_or(*ty).is_string());
            // Without a session, only the definition of a scalar enum type is known.
            let target = cast.target_type.element().unwrap_or(cast.target_type);
            let needs_catalog =
                has_text_form && (target.is_composite() || target.is_enum() && cast.enum_type.is_none());
            needs_catalog
                || (has_text_form || cast.depends_on_session()) && differs_for(&types, has_text_form)
        }
        Expr::Call(call) if call.function.volatility != Volatility::Immutable => {
            let types = [&call.arg_types[..], &[call.result_type]].concat();
            let name = call.function.name;
            let is_text_search = name == "@@"
                || name.starts_with("ts_")
                || types.iter().any(|ty| matches!(ty.oid, oids::TSVECTOR | oids::TSQUERY | oids::REGCONFIG));
            call.function.run.needs_session()
                || differs_for(&types, !WITHOUT_TEXT_FORM.contains(&name))
                || name.ends_with("_tz") && !a.timezone.has_offsets_of(&b.timezone)
                || is_text_search && a.search_configuration != b.search_configuration
        }
        _ => false,
    })
}

/// Whether the type is a row or range, which may contain values of any type.
fn is_container(ty: SqlType) -> bool {
    ty.is_row() || ty.category() == TypeCategory::Range
}

fn zone_differs(ty: SqlType, a: &FormatSettings, b: &FormatSettings) -> bool {
    (is_container(ty) || matches!(ty.oid, oids::TIMESTAMPTZ | oids::TIMETZ))
        && !a.timezone.has_offsets_of(&b.timezone)
}

fn text_form_differs(ty: SqlType, a: &FormatSettings, b: &FormatSettings) -> bool {
    let dates = (a.date_style, a.date_order) != (b.date_style, b.date_order);
    let intervals = a.interval_style != b.interval_style;
    // All positive values print the shortest exact form.
    let floats = a.float_digits.min(1) != b.float_digits.min(1);
    let bytes = a.bytea_escape != b.bytea_escape;
    match ty.oid {
        oids::DATE | oids::TIMESTAMP | oids::TIMESTAMPTZ => dates,
        oids::INTERVAL => intervals,
        _ if is_printed_with_floats(ty) => floats,
        oids::BYTEA => bytes,
        // Without a session, the names of objects are unknown.
        _ if is_printed_as_name(ty) => true,
        _ => is_container(ty) && (dates || intervals || floats || bytes),
    }
}

/// Whether the text form of a type depends on `extra_float_digits`.
pub fn is_printed_with_floats(ty: SqlType) -> bool {
    matches!(ty.oid, oids::FLOAT4 | oids::FLOAT8) || ty.category() == TypeCategory::Geometric
}
