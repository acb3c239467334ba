//! The `pg_cast` catalog.

use sextant_catalog::CAST_ROUTINE_NAME;
pub use sextant_functions::casts::has_cast_function;
use sextant_functions::casts::{self, BuiltinCast};
use sextant_functions::procedures;
use sextant_resources::Lazy;
use sextant_values::cast::Context;
use sextant_values::{Datum, SqlResult};

use super::aggregates::function;
use super::{Definition, SystemRelation, SystemScanContext, char};

pub(super) const ALL: &[Definition] = &[(
    2605,
    "pg_cast",
    "oid oid, castsource oid, casttarget oid, castfunc oid, castcontext char, castmethod char",
    casts,
)];

/// The first OID of a built-in cast, which is in the range of system objects.
const FIRST: u32 = 10_000;

/// The OID of the function of each built-in cast.
static FUNCTIONS: Lazy<Vec<u32>> = Lazy::new(|| casts::all().iter().map(procedures::of_cast).collect());

/// Returns the OIDs of the built-in casts that have this function.
pub(super) fn builtin_with_function(function: u32) -> impl Iterator<Item = u32> {
    FUNCTIONS.iter().zip(FIRST..).filter(move |(own, _)| **own == function).map(|(_, oid)| oid)
}

fn builtin_casts(relation: &SystemRelation) -> Vec<Vec<Datum>> {
    let row = |(n, cast): (usize, &BuiltinCast)| {
        let context = match cast.context {
            Context::Implicit => "i",
            Context::Assignment => "a",
            Context::Explicit => "e",
        };
        relation.row(&[
            ("oid", Datum::Oid(FIRST + n as u32)),
            ("castsource", Datum::Oid(cast.from.oid)),
            ("casttarget", Datum::Oid(cast.to.oid)),
            ("castfunc", Datum::Oid(FUNCTIONS[n])),
            ("castcontext", char(context)),
            ("castmethod", char(cast.method())),
        ])
    };
    casts::all().iter().enumerate().map(row).collect()
}

fn casts(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let builtin = seen
        .builtin_rows_with_extensions(builtin_casts, |oid| casts::all()[(oid - FIRST) as usize].extension());
    let made = seen.view.routines_named(CAST_ROUTINE_NAME).iter().filter_map(|routine| {
        let (of, types) = (routine.cast()?, routine.input_oids());
        let method = match (&of.call, of.is_same) {
            (Some(_), _) => "f",
            (None, true) => "b",
            (None, false) => "i",
        };
        Some(relation.row(&[
            ("oid", Datum::Oid(routine.oid)),
            ("castsource", Datum::Oid(types[0])),
            ("casttarget", Datum::Oid(types[1])),
            ("castfunc", function(of.call.as_ref(), &types[..1])),
            ("castcontext", char(&of.context.to_string())),
            ("castmethod", char(method)),
        ]))
    });
    Ok(builtin.into_iter().chain(made).collect())
}
