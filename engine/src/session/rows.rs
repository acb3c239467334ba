//! Writes RowDescription and DataRow messages directly into the write buffer.

use bytes::{BufMut, BytesMut};
use sextant_resources::interruptible;
use sextant_sql::{Column, CopyEncoding};
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, oids};

use crate::wire::backend::{self, Field};
use crate::wire::frontend::Int16List;

use super::codes;
use super::encoding::{put_value, try_message};

/// The wire formats of result columns or parameters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Formats {
    /// All values are in text format.
    Text,
    /// All values are in binary format.
    Binary,
    /// One format per value, where true means binary.
    Each(Box<[bool]>),
}

impl Formats {
    /// Parses the format codes of a Bind message for `count` values.
    ///
    /// # Errors
    /// 08P01 if the number of codes does not match, 22023 for a code that is neither text nor binary.
    pub(super) fn read(codes: Int16List<'_>, count: usize, what: &str) -> SqlResult<Formats> {
        match codes.len() {
            0 => Ok(Formats::Text),
            1 => {
                let binary = codes.iter().map(is_binary).next().transpose()?;
                Ok(if binary == Some(true) { Formats::Binary } else { Formats::Text })
            }
            n if n == count => codes.iter().map(is_binary).collect::<SqlResult<_>>().map(Formats::Each),
            n => Err(SqlError::new(
                codes::PROTOCOL_VIOLATION,
                format!("bind message has {n} {what} formats but {count} {what}s"),
            )),
        }
    }

    /// Whether value `n` is binary.
    pub(super) fn binary(&self, n: usize) -> bool {
        match self {
            Formats::Text => false,
            Formats::Binary => true,
            Formats::Each(each) => each.get(n).copied().unwrap_or(false),
        }
    }
}

fn is_binary(code: u16) -> SqlResult<bool> {
    match code {
        0 => Ok(false),
        1 => Ok(true),
        other => Err(SqlError::new(
            sextant_values::sqlstate::INVALID_PARAMETER_VALUE,
            format!("unsupported format code: {other}"),
        )),
    }
}

/// Writes a RowDescription.
pub(super) fn describe(out: &mut BytesMut, columns: &[Column], formats: &Formats) {
    let fields = columns.iter().enumerate().map(|(n, column)| Field {
        name: &column.name,
        table: column.table_oid,
        attribute: column.attnum,
        type_oid: column.type_oid,
        type_len: column.ty.len(),
        // A record's typmod is internal to the binder and is not sent.
        typmod: if column.ty.element().unwrap_or(column.ty).oid == oids::RECORD {
            -1
        } else {
            column.ty.typmod
        },
        format: u16::from(formats.binary(n)),
    });
    backend::row_description(out, fields);
}

/// Writes one DataRow.
pub(super) fn write(
    out: &mut BytesMut,
    row: &[Datum],
    columns: &[Column],
    formats: &Formats,
    how: (&FormatContext<'_>, CopyEncoding),
) -> SqlResult<()> {
    try_message(out, b'D', |out| interruptible(|| put_values(out, row, columns, formats, how))?)
}

/// Appends the row's column count, then each value preceded by its length.
pub(super) fn put_values(
    out: &mut BytesMut,
    row: &[Datum],
    columns: &[Column],
    formats: &Formats,
    how: (&FormatContext<'_>, CopyEncoding),
) -> SqlResult<()> {
    out.put_u16(row.len() as u16);
    for (n, (datum, column)) in row.iter().zip(columns).enumerate() {
        put_value(out, (datum, column), formats.binary(n), how)?;
    }
    Ok(())
}
