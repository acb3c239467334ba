//! The `pg_snapshot_*` functions and their legacy `txid_*` equivalents.

use super::args::int;
use super::{Function, ScalarBody, SetReturningFunction, one_column};
use crate::xid::{PgSnapshot, xid8_from_stored, xid8_to_datum};
use crate::{Datum, function};

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("pg_snapshot_xmin", [PG_SNAPSHOT] -> XID8, |_, a| Ok(xid8_to_datum(PgSnapshot::from_datum(&a[0]).xmin))),
    function!("pg_snapshot_xmax", [PG_SNAPSHOT] -> XID8, |_, a| Ok(xid8_to_datum(PgSnapshot::from_datum(&a[0]).xmax))),
    function!("pg_visible_in_snapshot", [XID8, PG_SNAPSHOT] -> BOOL, |_, a| {
        Ok(Datum::Bool(PgSnapshot::from_datum(&a[1]).is_visible(xid8_from_stored(int(&a[0])))))
    }),
    function!("txid_snapshot_xmin", [TXID_SNAPSHOT] -> INT8, |_, a| {
        Ok(Datum::Int8(PgSnapshot::from_datum(&a[0]).xmin as i64))
    }),
    function!("txid_snapshot_xmax", [TXID_SNAPSHOT] -> INT8, |_, a| {
        Ok(Datum::Int8(PgSnapshot::from_datum(&a[0]).xmax as i64))
    }),
    function!("txid_visible_in_snapshot", [INT8, TXID_SNAPSHOT] -> BOOL, |_, a| {
        Ok(Datum::Bool(PgSnapshot::from_datum(&a[1]).is_visible(int(&a[0]) as u64)))
    }),
];

pub(super) static ROWS: &[SetReturningFunction] = &[
    one_column(function!("pg_snapshot_xip", [PG_SNAPSHOT] -> XID8, |_, a| {
        Ok(Box::new(PgSnapshot::from_datum(&a[0]).running.into_iter().map(|id| Ok(vec![xid8_to_datum(id)]))))
    })),
    one_column(function!("txid_snapshot_xip", [TXID_SNAPSHOT] -> INT8, |_, a| {
        Ok(Box::new(PgSnapshot::from_datum(&a[0]).running.into_iter().map(|id| Ok(vec![Datum::Int8(id as i64)]))))
    })),
];
