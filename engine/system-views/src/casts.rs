//! The `pg_cast` catalog. Built-in casts are not implemented as SQL functions, so they have no `castfunc`.

use sextant_catalog::{CAST_ROUTINE_NAME, Extension};
use sextant_values::cast::Context;
use sextant_values::{Datum, SqlResult, SqlType, TypeCategory, cast, oids};

use super::aggregates::stored_call_target;
use super::{Definition, SystemRelation, SystemScanContext, char};

pub(super) const ALL: &[Definition] = &[(
    2605,
    "pg_cast",
    "oid oid, castsource oid, casttarget oid, castfunc oid, castcontext char, castmethod char",
    casts,
)];

/// The first OID of a built-in cast, which is in the range of system objects.
const FIRST: u32 = 10_000;

/// The types that have a cast to themselves, which applies a length or precision.
const OF_LENGTH: [u32; 9] = [
    oids::BPCHAR,
    oids::VARCHAR,
    oids::NUMERIC,
    oids::BIT,
    oids::VARBIT,
    oids::TIME,
    oids::TIMESTAMP,
    oids::TIMESTAMPTZ,
    oids::INTERVAL,
];

/// Whether `pg_cast` lists this pair. As in PostgreSQL, casts that only use text input and output are not listed.
fn is_listed(from: SqlType, to: SqlType) -> bool {
    let is_string = |ty: SqlType| ty.category() == TypeCategory::String;
    let pair = (from.oid, to.oid);
    match (is_string(from), is_string(to)) {
        _ if [from, to].iter().any(|ty| matches!(ty.oid, oids::PG_NODE_TREE | oids::ACLITEM)) => {
            pair == (oids::PG_NODE_TREE, oids::TEXT)
        }
        _ if from.oid == to.oid => OF_LENGTH.contains(&from.oid),
        (true, true) => !matches!(pair, (oids::CHAR, oids::NAME) | (oids::NAME, oids::CHAR)),
        (false, true) => {
            matches!(from.oid, oids::BOOL | oids::INET | oids::CIDR)
                && !matches!(to.oid, oids::CHAR | oids::NAME)
                || pair == (oids::INT4, oids::CHAR)
        }
        (true, false) => to.oid == oids::REGCLASS || pair == (oids::CHAR, oids::INT4),
        (false, false) => true,
    }
}

/// Whether PostgreSQL has a function for this cast, which is named after the target type.
pub fn has_cast_function(from: SqlType, to: SqlType) -> bool {
    let is_builtin = |ty: SqlType| SqlType::from_oid(ty.oid).is_some() && !ty.is_array();
    from.oid != to.oid
        && is_builtin(from)
        && is_builtin(to)
        && is_listed(from, to)
        && !is_same_value(from, to)
        && cast::context(from, to).is_some()
}

/// Whether casts are listed for a type. Extension types need their extension to be installed, and `xid` and `cid` have none.
fn has_casts(ty: SqlType, seen: &SystemScanContext<'_>) -> bool {
    match ty.oid {
        oids::CITEXT => seen.view.has_extension("citext"),
        oids::HSTORE => seen.view.has_extension("hstore"),
        oids::XID | oids::CID => false,
        oid => Extension::providing_type(oid).is_none_or(|extension| seen.view.has_members_of(extension)),
    }
}

/// Whether the cast is binary-coercible, that is, leaves the value unchanged.
fn is_same_value(from: SqlType, to: SqlType) -> bool {
    let is_text = |ty: SqlType| matches!(ty.oid, oids::TEXT | oids::VARCHAR);
    let is_number = |ty: SqlType| ty.is_oid() || ty.oid == oids::INT4;
    from.oid != to.oid
        && (is_text(from) && (is_text(to) || to.oid == oids::BPCHAR)
            || is_number(from) && is_number(to)
            || matches!(
                (from.oid, to.oid),
                (oids::CIDR, oids::INET) | (oids::BIT, oids::VARBIT) | (oids::VARBIT, oids::BIT)
            ))
}

fn casts(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let types = || {
        let all = SqlType::all_with_extensions().map(|(ty, _)| ty);
        let all = all.filter(|ty| !ty.is_array() && has_casts(*ty, seen));
        all.filter(|ty| !matches!(ty.category(), TypeCategory::Pseudo | TypeCategory::Unknown))
    };
    let pairs = types().flat_map(|from| types().map(move |to| (from, to)));
    let known = pairs.filter(|(from, to)| is_listed(*from, *to));
    let known = known.filter_map(|(from, to)| Some((from, to, cast::context(from, to)?)));
    let row = |((from, to, context), oid): ((SqlType, SqlType, Context), u32)| {
        let context = match context {
            Context::Implicit => "i",
            Context::Assignment => "a",
            Context::Explicit => "e",
        };
        relation.row(&[
            ("oid", Datum::Oid(oid)),
            ("castsource", Datum::Oid(from.oid)),
            ("casttarget", Datum::Oid(to.oid)),
            ("castcontext", char(context)),
            ("castmethod", char(if is_same_value(from, to) { "b" } else { "f" })),
        ])
    };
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
            ("castfunc", Datum::Oid(of.call.as_deref().map_or(0, |call| stored_call_target(call).0))),
            ("castcontext", char(&of.context.to_string())),
            ("castmethod", char(method)),
        ]))
    });
    // The only lookup key of `pg_cast` is `castfunc`. Built-in casts have none, so a key lookup never returns
    // them.
    Ok(seen.select(|| known.zip(FIRST..).map(row), |_| None).chain(made).collect())
}
