//! The stored form of changes. `docs/formats/change-log.md` defines the bytes.

use std::sync::Arc;

use sextant_redo::Lsn;
use sextant_redo::codec::{DecodeError, Reader, put_byte_string, put_varint};
use sextant_values::{SqlError, SqlResult};

use crate::description::TableDescription;

const TRUNCATE: u8 = 3;
const MESSAGE: u8 = 4;

// The flags in the first byte of a record, above its kind.
const KIND_MASK: u8 = 0x0f;
const HAS_OLD_ROW: u8 = 0x10;
const CASCADES: u8 = 0x10;
const RESTARTS_IDENTITY: u8 = 0x20;
const IS_TRANSACTIONAL: u8 = 0x10;

// The bits of a row filter's result.
pub(crate) const OLD_ROW_PASSES: u8 = 1;
pub(crate) const NEW_ROW_PASSES: u8 = 2;

/// The ways in which one row can change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RowAction {
    Insert = 0,
    Update = 1,
    Delete = 2,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Value<'a> {
    Null,
    /// An out-of-line value that an UPDATE did not change.
    Unchanged,
    Stored(&'a [u8]),
}

/// A table's description with its ID, which is a hash of the description.
pub(crate) type DescribedTable = (u64, Arc<TableDescription>);

pub(crate) struct RowChange<'a> {
    pub(crate) action: RowAction,
    pub(crate) table: &'a DescribedTable,
    /// The result of each row filter.
    pub(crate) filters: &'a [u8],
    /// The replica identity of the old row, with NULL in the other columns. An UPDATE that keeps its key has none.
    pub(crate) old: Option<Vec<Value<'a>>>,
    pub(crate) new: Option<Vec<Value<'a>>>,
}

pub(crate) struct Truncation<'a> {
    pub(crate) tables: Vec<&'a DescribedTable>,
    pub(crate) cascades: bool,
    pub(crate) restarts_identity: bool,
}

/// A message from `pg_logical_emit_message`.
pub(crate) struct Message<'a> {
    pub(crate) is_transactional: bool,
    pub(crate) prefix: &'a str,
    pub(crate) content: &'a [u8],
}

pub(crate) enum Change<'a> {
    Row(RowChange<'a>),
    Truncate(Truncation<'a>),
    Message(Message<'a>),
}

pub(crate) fn damaged(why: impl std::fmt::Display) -> SqlError {
    SqlError::corrupt(format!("the change log cannot be read: {why}"))
        .hint("The tables are not affected. Drop the replication slot, and let its consumer start again from a new copy.")
}

fn flag(is_set: bool, bit: u8) -> u8 {
    if is_set { bit } else { 0 }
}

/// Appends the start of a row change. The values of its old and new row follow.
pub(crate) fn put_row_header(
    out: &mut Vec<u8>,
    lsn: Lsn,
    (action, has_old): (RowAction, bool),
    table: usize,
    filters: &[u8],
) {
    out.push(action as u8 | flag(has_old, HAS_OLD_ROW));
    put_varint(out, lsn.0);
    put_varint(out, table as u64);
    put_byte_string(out, filters);
}

pub(crate) fn put_value(out: &mut Vec<u8>, value: Value<'_>) {
    match value {
        Value::Null => out.push(0),
        Value::Unchanged => out.push(1),
        Value::Stored(bytes) => {
            put_varint(out, bytes.len() as u64 + 2);
            out.extend_from_slice(bytes);
        }
    }
}

pub(crate) fn put_truncation(
    out: &mut Vec<u8>,
    lsn: Lsn,
    tables: &[usize],
    cascades: bool,
    restarts_identity: bool,
) {
    out.push(TRUNCATE | flag(cascades, CASCADES) | flag(restarts_identity, RESTARTS_IDENTITY));
    put_varint(out, lsn.0);
    put_varint(out, tables.len() as u64);
    tables.iter().for_each(|table| put_varint(out, *table as u64));
}

pub(crate) fn put_message(out: &mut Vec<u8>, lsn: Lsn, message: &Message<'_>) {
    out.push(MESSAGE | flag(message.is_transactional, IS_TRANSACTIONAL));
    put_varint(out, lsn.0);
    put_byte_string(out, message.prefix.as_bytes());
    put_byte_string(out, message.content);
}

/// Reads the next change and its LSN. Records refer to their tables by the index in `tables`.
pub(crate) fn read<'a>(input: &mut Reader<'a>, tables: &'a [DescribedTable]) -> SqlResult<(Lsn, Change<'a>)> {
    read_fields(input, tables).map_err(damaged)
}

fn read_fields<'a>(
    input: &mut Reader<'a>,
    tables: &'a [DescribedTable],
) -> Result<(Lsn, Change<'a>), DecodeError> {
    let (head, lsn) = (input.u8()?, Lsn(input.varint()?));
    let table = |input: &mut Reader<'_>| {
        tables.get(input.varint()? as usize).ok_or(DecodeError::OutOfRange { what: "a table" })
    };
    let string = |input: &mut Reader<'a>| input.byte_string(input.remaining(), "a string");
    let action = match head & KIND_MASK {
        0 => RowAction::Insert,
        1 => RowAction::Update,
        2 => RowAction::Delete,
        TRUNCATE => {
            let tables = (0..input.varint()?).map(|_| table(input)).collect::<Result<_, _>>()?;
            let truncation = Truncation {
                tables,
                cascades: head & CASCADES != 0,
                restarts_identity: head & RESTARTS_IDENTITY != 0,
            };
            return Ok((lsn, Change::Truncate(truncation)));
        }
        MESSAGE => {
            let prefix = std::str::from_utf8(string(input)?)
                .map_err(|_| DecodeError::OutOfRange { what: "a prefix" })?;
            let message =
                Message { is_transactional: head & IS_TRANSACTIONAL != 0, prefix, content: string(input)? };
            return Ok((lsn, Change::Message(message)));
        }
        other => return Err(DecodeError::UnknownTag { what: "change", tag: other.into() }),
    };
    let (table, filters) = (table(input)?, string(input)?);
    let mut row = || {
        let value = |_| match input.varint()? {
            0 => Ok(Value::Null),
            1 => Ok(Value::Unchanged),
            length => input.bytes(length as usize - 2).map(Value::Stored),
        };
        table.1.table().columns.iter().map(value).collect::<Result<Vec<_>, _>>()
    };
    let old = (head & HAS_OLD_ROW != 0).then(&mut row).transpose()?;
    let new = (action != RowAction::Delete).then(row).transpose()?;
    Ok((lsn, Change::Row(RowChange { action, table, filters, old, new })))
}
