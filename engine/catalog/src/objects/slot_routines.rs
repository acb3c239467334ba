//! The signatures of the SQL functions for replication slots and publications. The SQL layer implements them.

use sextant_values::SqlType;
use sextant_values::functions::Volatility;

use super::builtin_routines::routine;
use crate::{ParameterMode, RoutineInfo};

/// The functions, with PostgreSQL's OIDs if it has them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReplicationFunction {
    CreateSlot = 3786,
    DropSlot = 3780,
    AdvanceSlot = 3878,
    GetChanges = 3782,
    GetBinaryChanges = 3783,
    PeekChanges = 3784,
    PeekBinaryChanges = 3785,
    EmitText = 3577,
    EmitBytes = 3578,
    PublicationTables = 6119,
    HoldSubscription = 9117,
    HoldSlot = 9118,
}

use ReplicationFunction as F;

const ALL: [(ReplicationFunction, &str); 12] = [
    (F::CreateSlot, "pg_create_logical_replication_slot"),
    (F::DropSlot, "pg_drop_replication_slot"),
    (F::AdvanceSlot, "pg_replication_slot_advance"),
    (F::GetChanges, "pg_logical_slot_get_changes"),
    (F::GetBinaryChanges, "pg_logical_slot_get_binary_changes"),
    (F::PeekChanges, "pg_logical_slot_peek_changes"),
    (F::PeekBinaryChanges, "pg_logical_slot_peek_binary_changes"),
    (F::EmitText, "pg_logical_emit_message"),
    (F::EmitBytes, "pg_logical_emit_message"),
    (F::PublicationTables, "pg_get_publication_tables"),
    (F::HoldSubscription, "sextant_hold_subscription"),
    (F::HoldSlot, "sextant_hold_slot"),
];

impl ReplicationFunction {
    pub fn of(routine: &RoutineInfo) -> Option<ReplicationFunction> {
        ALL.iter().map(|(function, _)| *function).find(|function| *function as u32 == routine.oid)
    }
}

pub(super) fn all() -> impl Iterator<Item = RoutineInfo> {
    ALL.into_iter().map(|(function, name)| define(function, name))
}

fn define(function: ReplicationFunction, name: &str) -> RoutineInfo {
    let define = |inputs: &[_], result, columns: &[_]| {
        routine((function as u32, name), inputs, (result, columns), String::new())
    };
    let (slot, lsn) = (("slot_name", SqlType::NAME), SqlType::PG_LSN);
    let data = match function {
        F::GetBinaryChanges | F::PeekBinaryChanges | F::EmitBytes => SqlType::BYTEA,
        _ => SqlType::TEXT,
    };
    match function {
        F::CreateSlot => {
            let inputs =
                [slot, ("plugin", SqlType::NAME), ("temporary", SqlType::BOOL), ("twophase", SqlType::BOOL)];
            let mut new =
                RoutineInfo { gives_rows: false, ..define(&inputs, SqlType::RECORD, &[slot, ("lsn", lsn)]) };
            new.parameters[2..4].iter_mut().for_each(|flag| flag.default = Some("false".to_owned()));
            new
        }
        F::DropSlot => define(&[slot], SqlType::VOID, &[]),
        F::AdvanceSlot => RoutineInfo {
            gives_rows: false,
            ..define(&[slot, ("upto_lsn", lsn)], SqlType::RECORD, &[slot, ("end_lsn", lsn)])
        },
        F::GetChanges | F::GetBinaryChanges | F::PeekChanges | F::PeekBinaryChanges => {
            let inputs =
                [slot, ("upto_lsn", lsn), ("upto_nchanges", SqlType::INT4), ("options", SqlType::TEXT_ARRAY)];
            let columns = [("lsn", lsn), ("xid", SqlType::XID), ("data", data)];
            let mut new = RoutineInfo { strict: false, ..define(&inputs, SqlType::RECORD, &columns) };
            (new.parameters[3].way, new.parameters[3].default) =
                (ParameterMode::Variadic, Some("'{}'".to_owned()));
            new
        }
        F::EmitText | F::EmitBytes => define(
            &[("transactional", SqlType::BOOL), ("prefix", SqlType::TEXT), ("message", data)],
            lsn,
            &[],
        ),
        F::HoldSubscription => define(&[("subname", SqlType::NAME), ("upto_lsn", lsn)], SqlType::VOID, &[]),
        F::HoldSlot => define(&[slot, ("upto_lsn", lsn)], SqlType::VOID, &[]),
        F::PublicationTables => {
            let columns = [("relid", SqlType::OID), ("attrs", SqlType::INT2VECTOR), ("qual", SqlType::TEXT)];
            RoutineInfo {
                volatility: Volatility::Stable,
                ..define(&[("pubname", SqlType::TEXT)], SqlType::RECORD, &columns)
            }
        }
    }
}
