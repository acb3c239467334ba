//! The registry of built-in SQL functions. It combines the pure functions of `sextant_values::functions` with those defined here,
//! which read the clock, the session or the catalog.

mod advisory;
mod assign;
mod clock;
mod common_type;
mod counters;
mod definitions;
mod information_schema;
mod input;
mod large_objects;
mod listings;
mod objects;
mod partition_condition;
mod privileges;
mod relations;
mod replication;
mod routines;
mod sequences;
mod server;
pub mod session;
pub mod system;
mod transactions;
mod trigrams;
mod uuids;

use std::collections::HashMap;

pub(crate) use assign::{ASSIGN_ELEMENT, ASSIGN_MEMBER, ASSIGN_SLICE};
pub(crate) use common_type::{common_type, privileges_as_text};
pub(crate) use counters::live_tuples;
pub(crate) use information_schema::is_information_schema_function;
pub(crate) use objects::out_parameters;
pub use privileges::check_may_signal_session;
pub(crate) use privileges::format_acl as shown_acl;
pub use routines::format_sql_body as routine_body;
pub(crate) use routines::is_routine_visible;
pub(crate) use sequences::{IS_CALLED, LAST_VALUE};
use sextant_resources::Lazy;
use sextant_values::functions::resolve::{OverloadError, ResolvedBuiltin, resolve};
use sextant_values::functions::{ScalarBody, SetReturningFunction};
use sextant_values::{
    Datum, SqlError, SqlResult, SqlType, extensions, function, functions, like, oids, regex_matches_in,
    sqlstate,
};
pub(crate) use transactions::{FIRST_MULTIXACT_ID, frozen_id};
pub use trigrams::similarity_threshold;

use crate::expr::SessionBody;
pub use crate::expr::{Function, FunctionImpl};

type SessionFunction = functions::Function<SessionBody>;

/// The overloads of each function name, in declaration order.
static BY_NAME: Lazy<HashMap<&'static str, Vec<Function>>> = Lazy::new(|| {
    let values = functions::all().map(|f| f.with_body(FunctionImpl::Values(f.run)));
    let session = system::ALL
        .iter()
        .chain(sequences::ALL)
        .chain(clock::ALL)
        .chain(definitions::ALL)
        .chain(relations::ALL)
        .chain(objects::ALL)
        .chain(privileges::ALL)
        .chain(privileges::HAS_OBJECT_PRIVILEGE.iter().chain(privileges::HAS_COLUMN_PRIVILEGE).flatten())
        .chain(replication::ALL)
        .chain(server::ALL)
        .chain(counters::ALL)
        .chain(information_schema::ALL)
        .chain(large_objects::ALL)
        .chain(transactions::ALL)
        .chain(trigrams::ALL)
        .chain(input::ALL)
        .chain(uuids::ALL)
        .chain(routines::ALL);
    let session =
        session.chain(session::ALL).chain(advisory::ALL.iter().flatten()).chain(advisory::UNLOCK_ALL);
    let mut by_name: HashMap<_, Vec<Function>> = HashMap::new();
    for f in values.chain(session.map(|f| f.with_body(FunctionImpl::Session(f.run)))) {
        by_name.entry(f.name).or_default().push(f);
    }
    by_name
});

/// The functions and operators of [`extensions::ALL`], by name.
static OF_EXTENSIONS: Lazy<HashMap<&'static str, Vec<Function>>> = Lazy::new(|| {
    let mut by_name: HashMap<_, Vec<Function>> = HashMap::new();
    for extension in extensions::ALL {
        let functions = extension.functions.iter().map(|function| (function.name, function));
        for (name, function) in functions.chain(extension.operator_functions()) {
            by_name.entry(name).or_default().push(Function { name, ..of_values(function) });
        }
    }
    by_name
});

pub(crate) fn of_extensions() -> impl Iterator<Item = &'static Function> {
    OF_EXTENSIONS.values().flatten()
}

pub(crate) fn set_returning_of_extensions() -> impl Iterator<Item = &'static SetReturningFunction> {
    extensions::ALL.iter().flat_map(|extension| extension.set_returning)
}

/// Whether one of these types belongs to one of [`extensions::ALL`].
pub(crate) fn has_extension_type(types: &[SqlType]) -> bool {
    types.iter().any(|ty| extensions::defining(*ty).is_some())
}

/// Resolves a call to a built-in function or operator by name and argument types. The overloads of [`extensions::ALL`] compete only
/// for arguments of their types, or if no other fits, so that they never change the meaning of a statement. The binder checks that
/// the extension is installed.
pub fn find(name: &str, given: &[SqlType]) -> Result<ResolvedBuiltin<'static, FunctionImpl>, OverloadError> {
    let named = || BY_NAME.get(name).into_iter().flatten();
    let of_extensions = || OF_EXTENSIONS.get(name).into_iter().flatten();
    if has_extension_type(given) {
        return resolve(named().chain(of_extensions()), given);
    }
    match resolve(named(), given) {
        Err(OverloadError::None) => resolve(of_extensions(), given),
        // If the call is ambiguous, retry without the `hstore` and `xid` overloads, so that an untyped literal does not resolve
        // to those types.
        Err(OverloadError::Ambiguous) => resolve(
            named().filter(|f| f.args.iter().all(|ty| !matches!(ty.oid, oids::HSTORE | oids::XID))),
            given,
        ),
        found => found,
    }
}

/// The overloads of each built-in set-returning function, by name.
static ROWS_BY_NAME: Lazy<HashMap<&'static str, Vec<functions::Function<&'static SetReturningFunction>>>> =
    Lazy::new(|| {
        let mut by_name: HashMap<_, Vec<_>> = HashMap::new();
        for rows in functions::all_set_returning().chain(listings::ROWS).chain(set_returning_of_extensions())
        {
            by_name.entry(rows.function.name).or_default().push(rows.function.with_body(rows));
        }
        by_name
    });

/// Resolves a call to a built-in set-returning function.
pub(crate) fn find_set_returning(
    name: &str,
    given: &[SqlType],
) -> Result<ResolvedBuiltin<'static, &'static SetReturningFunction>, OverloadError> {
    resolve(ROWS_BY_NAME.get(name).into_iter().flatten(), given)
}

/// Whether a built-in set-returning function has this name.
pub(crate) fn is_set_returning(name: &str) -> bool {
    ROWS_BY_NAME.contains_key(name)
}

/// Returns all built-in scalar functions and operators.
pub(crate) fn all() -> impl Iterator<Item = &'static Function> {
    BY_NAME.values().flatten()
}

/// Whether a function or operator has an overload that takes exactly two arguments of type `ty`.
pub(crate) fn has_binary_overload(name: &str, ty: SqlType) -> bool {
    let is_it = |f: &Function| f.args.len() == 2 && f.args.iter().all(|arg| arg.oid == ty.oid);
    BY_NAME.get(name).into_iter().flatten().any(is_it)
}

/// Whether a built-in scalar function has this name.
pub fn exists(name: &str) -> bool {
    BY_NAME.contains_key(name)
}

/// The `ARRAY[...]` constructor.
pub(crate) static ARRAY: Lazy<Function> = Lazy::new(|| of_values(&functions::ARRAY));
/// Array subscripting, as in `a[1]`.
pub(crate) static SUBSCRIPT: Lazy<Function> = Lazy::new(|| of_values(&functions::SUBSCRIPT));
/// Array slicing, as in `a[1:2]`.
pub(crate) static SLICE: Lazy<Function> = Lazy::new(|| of_values(&functions::SLICE));

fn of_values(function: &functions::Function<ScalarBody>) -> Function {
    function.with_body(FunctionImpl::Values(function.run))
}

/// Returns the undefined-function error (42883). `given` is the formatted list of argument types.
pub(crate) fn undefined(name: &str, given: &str) -> SqlError {
    let message = format!("function {name}({given}) does not exist");
    SqlError::new(sqlstate::UNDEFINED_FUNCTION, message).hint(
        "No function matches the given name and argument types. You might need to add explicit type casts.",
    )
}

pub(crate) static LIKE: Function =
    function!("~~", [TEXT, TEXT] -> BOOL, FunctionImpl::Values(|_, a| run_like(a, false)));
pub(crate) static ILIKE: Function =
    function!("~~*", [TEXT, TEXT] -> BOOL, FunctionImpl::Values(|_, a| run_like(a, true)));
pub(crate) static MATCH: Function =
    function!("~", [TEXT, TEXT] -> BOOL, FunctionImpl::Values(|cx, a| run_matches(cx, a, false)));
pub(crate) static MATCH_ANY_CASE: Function =
    function!("~*", [TEXT, TEXT] -> BOOL, FunctionImpl::Values(|cx, a| run_matches(cx, a, true)));

fn run_like(a: &[Datum], ignore_case: bool) -> SqlResult<Datum> {
    let text = |n: usize| a.get(n).and_then(Datum::as_str).unwrap_or_default();
    let escape = match a.get(2) {
        None => Some('\\'),
        Some(_) => {
            let mut chars = text(2).chars();
            let first = chars.next();
            if chars.next().is_some() {
                let message = "invalid escape string";
                return Err(SqlError::new(sqlstate::INVALID_ESCAPE, message)
                    .hint("Escape string must be empty or one character."));
            }
            first
        }
    };
    like(text(0), text(1), escape, ignore_case).map(Datum::Bool)
}

fn run_matches(cx: &functions::CallContext<'_>, a: &[Datum], ignore_case: bool) -> SqlResult<Datum> {
    let text = |n: usize| a.get(n).and_then(Datum::as_str).unwrap_or_default();
    let collation = cx.types.first().map(|ty| ty.collation).unwrap_or_default();
    regex_matches_in(collation, text(0), text(1), ignore_case).map(Datum::Bool)
}
