//! The registry of built-in SQL functions. It combines the pure functions of `sextant_values::functions` with those defined here,
//! which read the clock, the session or the catalog.
//!
//! | module | job |
//! | --- | --- |
//! | `procedures`, `triggers` | the OIDs and signatures of the built-in functions |
//! | `casts` | the built-in casts and their functions |
//! | `binder` | the interface to the binder, for functions such as `pg_get_viewdef` |
//! | `attributes` | the columns of every kind of relation |
//! | `common_type`, `defaults` | typing rules that the binder and the system views also use |
//! | `placement` | which functions and system relations need the writer |
//! | the others | one family of functions each |

mod advisory;
mod aliases;
mod assign;
mod attributes;
mod binder;
pub mod casts;
mod clock;
mod common_type;
mod counters;
mod defaults;
mod definitions;
mod information_schema;
mod input;
mod large_objects;
mod listings;
mod objects;
mod partition_condition;
pub mod placement;
mod privileges;
pub mod procedures;
mod random;
mod relations;
mod replication;
mod routines;
mod sequences;
mod server;
pub mod session;
pub mod system;
mod transactions;
mod triggers;
mod trigrams;
mod type_functions;
mod uuids;

use std::collections::HashMap;

pub use assign::{ASSIGN_ELEMENT, ASSIGN_MEMBER, ASSIGN_SLICE};
pub use attributes::{SYSTEM_COLUMNS, derived_columns, index_column_domain};
pub use binder::{DefinitionBinder, DeparseScope, Style, UpdatableColumns, binder_of};
pub use common_type::{common_type, privileges_as_text};
pub use counters::live_tuples;
pub use defaults::{shown_default, with_declared_literal_type, with_literal_type};
pub use information_schema::is_information_schema_function;
pub use objects::out_parameters;
pub use partition_condition::partition_check;
pub use privileges::{
    DEFAULT_TABLESPACE, LANGUAGES, TABLESPACES, check_may_signal_session, format_acl as shown_acl,
};
pub use routines::{format_sql_body as routine_body, is_routine_visible};
pub use sequences::{IS_CALLED, LAST_VALUE};
pub use sextant_expr::{Function, FunctionImpl};
use sextant_expr::{SessionBody, WaitingBody, of_values, resolve_overload};
use sextant_resources::Lazy;
use sextant_values::functions::SetReturningFunction;
use sextant_values::functions::generations::EarlierOverloads;
use sextant_values::functions::resolve::{OverloadError, ResolvedBuiltin, resolve};
use sextant_values::{SqlError, SqlType, extensions, functions, sqlstate};
pub use system::PUBLIC_SCHEMA_COMMENT;
pub use transactions::{FIRST_MULTIXACT_ID, frozen_id};
pub use triggers::{ALL as SYSTEM_TRIGGERS, SystemTrigger};
pub use trigrams::similarity_threshold;

type SessionFunction = functions::Function<SessionBody>;
type WaitingFunction = functions::Function<WaitingBody>;

/// The overloads of each function name, in declaration order.
static BY_NAME: Lazy<HashMap<&'static str, Vec<Function>>> = Lazy::new(|| {
    let of_types = type_functions::all().filter_map(type_functions::TypeFunction::callable);
    let values = functions::all()
        .chain(casts::WITH_MODIFIER)
        .copied()
        .chain(of_types)
        .map(|f| f.with_body(FunctionImpl::Values(f.run)));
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
        .chain(random::ALL)
        .chain(uuids::ALL)
        .chain(routines::ALL);
    let session =
        session.chain(session::ALL).chain(advisory::ALL.iter().flatten()).chain(advisory::UNLOCK_ALL);
    let waiting =
        [sequences::WAITING, clock::WAITING, large_objects::WAITING, transactions::WAITING, session::WAITING];
    let waiting = waiting.into_iter().flatten().chain(advisory::WAITING.iter().flatten());
    let waiting = waiting.chain(server::WAITING);
    let waiting = waiting.map(|f| f.with_body(FunctionImpl::Waiting(f.run)));
    let mut by_name: HashMap<_, Vec<Function>> = HashMap::new();
    for f in values.chain(session.map(|f| f.with_body(FunctionImpl::Session(f.run)))).chain(waiting) {
        by_name.entry(f.name).or_default().push(f);
    }
    aliases::add(&mut by_name);
    by_name
});

pub(crate) fn set_returning_of_extensions() -> impl Iterator<Item = &'static SetReturningFunction> {
    extensions::ALL.iter().flat_map(|extension| extension.set_returning)
}

/// Resolves a call to a built-in function or operator by name and argument types.
pub fn find(name: &str, given: &[SqlType]) -> Result<ResolvedBuiltin<'static, FunctionImpl>, OverloadError> {
    static EARLIER: Lazy<EarlierOverloads<FunctionImpl>> =
        Lazy::new(|| EarlierOverloads::new(&BY_NAME, procedures::generation));
    let earlier = EARLIER.resolve(name, given).filter(|_| !sextant_expr::has_extension_type(given));
    earlier.map_or_else(|| resolve_overload(&BY_NAME, name, given), Ok)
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
pub fn find_set_returning(
    name: &str,
    given: &[SqlType],
) -> Result<ResolvedBuiltin<'static, &'static SetReturningFunction>, OverloadError> {
    static EARLIER: Lazy<EarlierOverloads<&'static SetReturningFunction>> =
        Lazy::new(|| EarlierOverloads::new(&ROWS_BY_NAME, procedures::generation));
    EARLIER
        .resolve(name, given)
        .map_or_else(|| resolve(ROWS_BY_NAME.get(name).into_iter().flatten(), given), Ok)
}

/// Whether a built-in set-returning function has this name.
pub fn is_set_returning(name: &str) -> bool {
    ROWS_BY_NAME.contains_key(name)
}

/// Returns all built-in scalar functions and operators.
pub(crate) fn all() -> impl Iterator<Item = &'static Function> {
    BY_NAME.values().flatten()
}

/// Whether a function or operator has an overload that takes exactly two arguments of type `ty`.
pub fn has_binary_overload(name: &str, ty: SqlType) -> bool {
    let is_it = |f: &Function| f.args.len() == 2 && f.args.iter().all(|arg| arg.oid == ty.oid);
    BY_NAME.get(name).into_iter().flatten().any(is_it)
}

/// Whether a built-in scalar function has this name.
pub fn exists(name: &str) -> bool {
    BY_NAME.contains_key(name)
}

/// The `ARRAY[...]` constructor.
pub static ARRAY: Lazy<Function> = Lazy::new(|| of_values(&functions::ARRAY));
/// Array subscripting, as in `a[1]`.
pub static SUBSCRIPT: Lazy<Function> = Lazy::new(|| of_values(&functions::SUBSCRIPT));
/// Array slicing, as in `a[1:2]`.
pub static SLICE: Lazy<Function> = Lazy::new(|| of_values(&functions::SLICE));

/// Returns the undefined-function error (42883). `given` is the formatted list of argument types.
pub fn undefined(name: &str, given: &str) -> SqlError {
    let message = format!("function {name}({given}) does not exist");
    SqlError::new(sqlstate::UNDEFINED_FUNCTION, message).hint(
        "No function matches the given name and argument types. You might need to add explicit type casts.",
    )
}
