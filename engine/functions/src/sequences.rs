//! Sequence functions, such as `nextval`, `setval` and `currval`.

use std::sync::Arc;

use sextant_catalog::{ObjectAddress, PrivilegeSet, Relation, SequenceInfo, quote_if_needed};
use sextant_expr::{EvalCx, Function, FunctionImpl, Statement, Step, next_value, wait};
use sextant_values::{Datum, SqlError, SqlResult, function, sqlstate};

use super::{SessionFunction, WaitingFunction};

fn oid(d: &Datum) -> u32 {
    d.as_i64().and_then(|n| u32::try_from(n).ok()).unwrap_or_default()
}

fn sequence(cx: &EvalCx<'_>, oid: u32) -> SqlResult<Arc<SequenceInfo>> {
    match cx.catalog_snapshot()?.relation(oid) {
        Some(Relation::Sequence(sequence)) => {
            cx.ctx.refuse_others_temporary_schema(&*cx.catalog_snapshot()?, sequence.namespace)?;
            Ok(sequence.clone())
        }
        Some(other) => {
            let message = format!("\"{}\" is not a sequence", other.name().1);
            Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
        }
        None => {
            let message = format!("could not open relation with OID {oid}");
            Err(SqlError::new(sqlstate::UNDEFINED_TABLE, message))
        }
    }
}

/// Looks up a sequence and checks that the current role has any of these privileges on it. Fails with 42501 otherwise.
fn allowed(cx: &EvalCx<'_>, oid: u32, any_of: PrivilegeSet) -> SqlResult<Arc<SequenceInfo>> {
    let (found, view) = (sequence(cx, oid)?, cx.catalog_snapshot()?);
    let on = ObjectAddress::Relation(oid, 0);
    match (view.privileges_on(cx.ctx.role(), on) & any_of).is_empty() {
        true => Err(view.permission_denied(on)),
        false => Ok(found),
    }
}

fn set(cx: &EvalCx<'_>, of: &Datum, value: &Datum, is_called: bool) -> Step<Datum> {
    let sequence = allowed(cx, oid(of), PrivilegeSet::UPDATE)?;
    let value = value.as_i64().unwrap_or_default();
    let SequenceInfo { name, min, max, .. } = &*sequence;
    if value < *min || value > *max {
        let message =
            format!("setval: value {value} is out of bounds for sequence \"{name}\" ({min}..{max})");
        return Err(SqlError::new(sqlstate::NUMERIC_OUT_OF_RANGE, message).into());
    }
    cx.check_sequence_writable(&sequence, "setval()")?;
    wait(move |host| {
        let Statement { db, ctx, .. } = host.statement();
        Box::pin(async move {
            ctx.record_sequence_lsn(db.catalog.sequences.set_value(&sequence, value, is_called).await?);
            if is_called {
                ctx.record_setval(sequence.oid, value);
            }
            Ok(Datum::Int8(value))
        })
    })
}

/// Returns what `show` makes of a sequence's `last_value` and `is_called`. The value is the last one returned,
/// or else the first one to be returned.
fn position(sequence: Arc<SequenceInfo>, show: fn(i64, bool) -> Datum) -> Step<Datum> {
    wait(move |host| {
        let sequences = &host.statement().db.catalog.sequences;
        Box::pin(async move {
            loop {
                if let Some((value, is_called)) = sequences.position(&sequence) {
                    return Ok(show(value, is_called));
                }
                sequences.load_position(&sequence).await?;
            }
        })
    })
}

fn last_value(cx: &EvalCx<'_>, sequence: Option<u32>) -> SqlResult<Datum> {
    let view = cx.catalog_snapshot()?;
    let name = |oid| view.relation(oid).map_or_else(|| oid.to_string(), |r| r.name().1.to_owned());
    cx.ctx.last_sequence_value(sequence).map(Datum::Int8).ok_or_else(|| match sequence {
        Some(oid) => undefined_value(&format!("currval of sequence \"{}\"", name(oid))),
        None => undefined_value("lastval"),
    })
}

fn undefined_value(what: &str) -> SqlError {
    SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, format!("{what} is not yet defined in this session"))
}

/// Returns the OID of an identity column's sequence, ignoring any other sequences that the column owns.
fn of_identity(cx: &EvalCx<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let view = cx.catalog_snapshot()?;
    let found = view
        .table(oid(&a[0]))
        .and_then(|table| view.identity_sequence(table.oid, table.column_position(a[1].as_str()?)?));
    Ok(found.map_or(Datum::Null, |sequence| Datum::Oid(sequence.oid)))
}

/// Implements `pg_get_serial_sequence`: returns the qualified name of the sequence that a column owns.
fn of_column(cx: &EvalCx<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let (table, column) = (a[0].as_str().unwrap_or_default(), a[1].as_str().unwrap_or_default());
    let view = cx.catalog_snapshot()?;
    let oid = cx.format_context().catalog.object_named(sextant_values::SqlType::REGCLASS, table)?;
    let n = match view.relation(oid) {
        Some(Relation::Table(table)) => table.column_position(column).ok_or_else(|| {
            let message = format!("column \"{column}\" of relation \"{}\" does not exist", table.name);
            SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
        })?,
        _ => return Ok(Datum::Null),
    };
    let is_owned = |sequence: &&Arc<SequenceInfo>| sequence.owner == Some((oid, n as i16 + 1));
    let found = view.owned_sequences(oid).find(is_owned);
    Ok(found.map_or(Datum::Null, |sequence| {
        let schema = view.namespace_name(sequence.namespace).unwrap_or_default();
        Datum::text(format!("{}.{}", quote_if_needed(schema), quote_if_needed(&sequence.name)))
    }))
}

/// The `last_value` column of a sequence that is read as a table.
pub static LAST_VALUE: Function = function!(volatile "last_value", [OID] -> INT8, FunctionImpl::Waiting(|cx, a| {
    position(sequence(cx, oid(&a[0]))?, |value, _| Datum::Int8(value))
}));

/// The `is_called` column of a sequence that is read as a table.
pub static IS_CALLED: Function = function!(volatile "is_called", [OID] -> BOOL, FunctionImpl::Waiting(|cx, a| {
    position(sequence(cx, oid(&a[0]))?, |_, is_called| Datum::Bool(is_called))
}));

pub(super) static ALL: &[SessionFunction] = &[
    function!(volatile "currval", [REGCLASS] -> INT8, |cx, a| {
        last_value(cx, Some(allowed(cx, oid(&a[0]), PrivilegeSet::USAGE | PrivilegeSet::SELECT)?.oid))
    }),
    function!(volatile "lastval", [] -> INT8, |cx, _| {
        let view = cx.catalog_snapshot()?;
        let sequence = cx.ctx.last_used_sequence().filter(|sequence| view.relation(*sequence).is_some());
        allowed(cx, sequence.ok_or_else(|| undefined_value("lastval"))?, PrivilegeSet::USAGE | PrivilegeSet::SELECT)?;
        last_value(cx, None)
    }),
    function!(stable "pg_get_serial_sequence", [TEXT, TEXT] -> TEXT, of_column),
    function!(stable "_identity_sequence", [OID, TEXT] -> OID, of_identity),
];

pub(super) static WAITING: &[WaitingFunction] = &[
    function!(volatile "nextval", [REGCLASS] -> INT8, |cx, a| {
        next_value(cx, &allowed(cx, oid(&a[0]), PrivilegeSet::USAGE | PrivilegeSet::UPDATE)?)
    }),
    function!(volatile "setval", [REGCLASS, INT8] -> INT8, |cx, a| set(cx, &a[0], &a[1], true)),
    function!(volatile "setval", [REGCLASS, INT8, BOOL] -> INT8, |cx, a| set(cx, &a[0], &a[1], a[2].is_true())),
    function!(volatile "pg_sequence_last_value", [REGCLASS] -> INT8, |cx, a| {
        let sequence = allowed(cx, oid(&a[0]), PrivilegeSet::USAGE | PrivilegeSet::SELECT)?;
        position(sequence, |value, is_called| if is_called { Datum::Int8(value) } else { Datum::Null })
    }),
];
