//! Decides whether the functions in an index expression or partition key compute what they compute in a session.
//!
//! An index expression is evaluated without a session. A function that is declared IMMUTABLE may still have a string body that
//! depends on the session's search path or settings, and the index then holds other values than the session's queries compute.

use sextant_catalog::{CatalogSnapshot, RoutineInfo};
use sextant_values::functions::Volatility;
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{Datum, FormatSettings, SqlType, TypeCategory, oids};

use super::{Call, Callee, Expr, is_printed_as_name};

/// The functions that depend on the time zone, but are known not to use the text form of their arguments.
const WITHOUT_TEXT_FORM: [&str; 8] =
    ["+", "-", "date_part", "date_trunc", "extract", "to_char", "to_date", "to_timestamp"];

/// The functions that read the clock or random numbers, and nothing else of the session.
const UNREPEATABLE: [&str; 13] = [
    "age",
    "clock_timestamp",
    "current_date",
    "current_time",
    "gen_random_uuid",
    "localtime",
    "localtimestamp",
    "now",
    "random",
    "statement_timestamp",
    "timeofday",
    "transaction_timestamp",
    "uuid_generate_v4",
];

/// Whether `test` holds for anything that evaluating `expr` runs, including inlined bodies and domain checks.
pub fn any_evaluated(expr: &Expr, test: &mut dyn FnMut(&Expr) -> bool) -> bool {
    expr.any_subexpr(&mut |part| {
        test(part)
            || match part {
                Expr::Routine(call) => {
                    call.callee.inlined_body.as_ref().is_some_and(|body| any_evaluated(body, test))
                }
                Expr::Quantified(of) => any_evaluated(&of.comparison, test),
                Expr::Switch(switch) => switch.arms.iter().any(|arm| any_evaluated(&arm.converted, test)),
                Expr::Domain(_, rules) => {
                    let mut is_found = false;
                    rules.for_each_check(&mut |check| is_found = is_found || any_evaluated(check, test));
                    is_found
                }
                _ => false,
            }
    })
}

/// Like [`any_evaluated`], but includes the bodies of the functions that the interpreter runs for a key.
pub fn any_in_key(expr: &Expr, test: &mut dyn FnMut(&Expr) -> bool) -> bool {
    any_evaluated(expr, &mut |part| {
        let body = if let Expr::Routine(call) = part { call.callee.body_in_index.as_ref() } else { None };
        test(part) || body.is_some_and(|body| any_in_key(body, test))
    })
}

fn is_unrepeatable(call: &Call) -> bool {
    call.function.run.needs_session() && UNREPEATABLE.contains(&call.function.name)
}

/// Whether a key has the same value whenever it is computed, whatever its functions claim.
pub(crate) fn is_repeatable(key: &Expr) -> bool {
    let mut varies = |part: &Expr| matches!(part, Expr::Call(call) if is_unrepeatable(call));
    !key.any_subexpr(&mut |part| matches!(part, Expr::Routine(_)) && any_in_key(part, &mut varies))
}

/// Whether the body of a function needs the interpreter in a key, because it reads the clock, a setting or a
/// type's definition, or calls a function that needs it.
pub fn needs_interpreter(body: &Expr) -> bool {
    any_evaluated(body, &mut |part| match part {
        Expr::Routine(call) => call.callee.inlined_body.is_none(),
        Expr::Call(call) => {
            call.function.run.needs_session() && call.function.volatility != Volatility::Immutable
        }
        Expr::Cast(cast) => {
            let [source, target] = [cast.source_type, cast.target_type].map(|ty| ty.element().unwrap_or(ty));
            source.is_string() && (target.is_composite() || target.is_enum() && cast.enum_type.is_none())
        }
        _ => false,
    })
}

/// Whether the index expression `stored` means what it means in the session's expressions `asked`.
pub fn means_the_same(stored: &Expr, asked: &[Expr]) -> bool {
    !depends_on_settings(stored, asked)
        && is_repeatable(stored)
        && !stored.any_subexpr(&mut |part| part.is_call_with_settings())
}

/// Whether the session's settings give `asked` another meaning than the index expression `stored` has.
pub fn depends_on_settings(stored: &Expr, asked: &[Expr]) -> bool {
    // Release 0.2.0 accepted a few built-in functions in indexes that depend on the session.
    !stored.has_immutable_value() || !has_alike_functions(stored, asked)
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
    let Some(body) = stored.known_body() else { return true };
    let (a, b) = (&stored.settings, &asked.settings);
    stored.routine.strict == asked.routine.strict
        && !may_differ(stored, a, b)
        && match asked.known_body() {
            // The bound bodies show what their names and literals mean.
            Some(other) => body == other && has_alike_functions(body, std::slice::from_ref(other)),
            None => !any_in_key(
                body,
                &mut |part| matches!(part, Expr::Routine(call) if may_differ(&call.callee, a, b)),
            ),
        }
}

impl Expr {
    /// Returns the OIDs of the relations whose rows the expression builds, as a whole-row reference does.
    pub fn relations_of_rows(&self, view: &CatalogSnapshot) -> Vec<u32> {
        let mut found = Vec::new();
        self.any_subexpr(&mut |part| {
            if let Expr::Row(shape, _) = part {
                let oid = shape.ty.oid.checked_sub(ROW_TYPE_OID_OFFSET);
                found.extend(oid.filter(|oid| view.relation(*oid).is_some()));
            }
            false
        });
        found
    }
}

impl Callee {
    /// Returns the inlined body, or else [`Callee::body_in_index`].
    pub fn known_body(&self) -> Option<&Expr> {
        self.inlined_body.as_ref().or(self.body_in_index.as_ref())
    }
}

/// Whether a function's own body may have another value without a session and with the settings `a` than in a
/// session with the settings `b`.
fn may_differ(callee: &Callee, a: &FormatSettings, b: &FormatSettings) -> bool {
    let Some(body) = callee.known_body() else { return false };
    let differs_for = |types: &[SqlType], has_text_form: bool| {
        let mut types = types.iter().map(|ty| ty.element().unwrap_or(*ty));
        types.any(|ty| zone_differs(ty, a, b) || has_text_form && text_form_differs(ty, a, b))
    };
    body.any_subexpr(&mut |part| match part {
        // The planner never uses a key with such a call.
        Expr::Call(call) if is_unrepeatable(call) => false,
        Expr::Cast(cast) => {
            let types = [cast.source_type, cast.target_type];
            let has_text_form = types.iter().any(|ty| ty.element().unwrap_or(*ty).is_string());
            (has_text_form || cast.depends_on_session()) && differs_for(&types, has_text_form)
        }
        Expr::Call(call) if call.function.volatility != Volatility::Immutable => {
            let types = [&call.arg_types[..], &[call.result_type]].concat();
            let name = call.function.name;
            let is_text_search = name == "@@"
                || name.starts_with("ts_")
                || types.iter().any(|ty| matches!(ty.oid, oids::TSVECTOR | oids::TSQUERY | oids::REGCONFIG));
            call.reads_session_in(&callee.routine)
                || differs_for(&types, !WITHOUT_TEXT_FORM.contains(&name))
                || name.ends_with("_tz") && !a.timezone.has_offsets_of(&b.timezone)
                || is_text_search && a.search_configuration != b.search_configuration
        }
        _ => false,
    })
}

impl Call {
    /// Whether this call in the body of `routine` reads the clock, the catalog or the caller's session.
    pub fn reads_session_in(&self, routine: &RoutineInfo) -> bool {
        self.function.volatility != Volatility::Immutable
            && self.function.run.needs_session()
            && !reads_own_setting(routine, self)
    }
}

/// Whether a call reads a setting that a SET clause of its function fixes.
fn reads_own_setting(routine: &RoutineInfo, call: &Call) -> bool {
    let [Expr::Const(Datum::Text(read)), ..] = &call.args[..] else { return false };
    call.function.name == "current_setting"
        && routine.set_clauses().any(|(own, _)| own.eq_ignore_ascii_case(read))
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
