//! The `pg_snapshot_*` functions and their legacy `txid_*` equivalents.

use super::args::int;
use super::{Body, Function, RowsFunction, one_column};
use crate::xid::{PgSnapshot, number, xid8};
use crate::{Datum, function};

pub(super) static ALL: &[Function<Body>] = &[
    function!("pg_snapshot_xmin", [PG_SNAPSHOT] -> XID8, |_, a| Ok(xid8(PgSnapshot::of(&a[0]).xmin))),
    function!("pg_snapshot_xmax", [PG_SNAPSHOT] -> XID8, |_, a| Ok(xid8(PgSnapshot::of(&a[0]).xmax))),
    function!("pg_visible_in_snapshot", [XID8, PG_SNAPSHOT] -> BOOL, |_, a| {
        Ok(Datum::Bool(PgSnapshot::of(&a[1]).sees(number(int(&a[0])))))
    }),
    function!("txid_snapshot_xmin", [TXID_SNAPSHOT] -> INT8, |_, a| {
        Ok(Datum::Int8(PgSnapshot::of(&a[0]).xmin as i64))
    }),
    function!("txid_snapshot_xmax", [TXID_SNAPSHOT] -> INT8, |_, a| {
        Ok(Datum::Int8(PgSnapshot::of(&a[0]).xmax as i64))
    }),
    function!("txid_visible_in_snapshot", [INT8, TXID_SNAPSHOT] -> BOOL, |_, a| {
        Ok(Datum::Bool(PgSnapshot::of(&a[1]).sees(int(&a[0]) as u64)))
    }),
];

pub(super) static ROWS: &[RowsFunction] = &[
    one_column(function!("pg_snapshot_xip", [PG_SNAPSHOT] -> XID8, |_, a| {
        Ok(Box::new(PgSnapshot::of(&a[0]).running.into_iter().map(|id| Ok(vec![xid8(id)]))))
    })),
    one_column(function!("txid_snapshot_xip", [TXID_SNAPSHOT] -> INT8, |_, a| {
        Ok(Box::new(PgSnapshot::of(&a[0]).running.into_iter().map(|id| Ok(vec![Datum::Int8(id as i64)]))))
    })),
];
