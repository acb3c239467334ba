//! Writes RowDescription and DataRow messages directly into the write buffer.

use std::ops::Range;

use bytes::BytesMut;
use sextant_resources::interruptible;
use sextant_sql::{Column, CopyEncoding, RowBatch};
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, oids};

use crate::wire::backend::{self, Field};
use crate::wire::frontend::Int16List;
use crate::wire::stream::FLUSH_THRESHOLD_BYTES;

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

/// Writes a DataRow for each of a batch's `rows` until the buffer should be flushed, and returns their number. After an error, the
/// buffer ends with the last complete row.
pub(super) fn write_until_full(
    out: &mut BytesMut,
    (batch, rows): (&RowBatch, Range<usize>),
    columns: &[Column],
    formats: &Formats,
    how: (&FormatContext<'_>, CopyEncoding),
) -> SqlResult<usize> {
    let (mut next, mut complete) = (rows.start, out.len());
    let written = interruptible(|| -> SqlResult<()> {
        while next < rows.end && complete < FLUSH_THRESHOLD_BYTES {
            let start = backend::begin_message(out, b'D');
            put_values(out, batch.row(next), columns, formats, how)?;
            backend::end_message(out, start);
            (next, complete) = (next + 1, out.len());
        }
        Ok(())
    });
    out.truncate(complete);
    written??;
    Ok(next - rows.start)
}

/// Appends the row's column count, then each value preceded by its length.
pub(super) fn put_values(
    out: &mut BytesMut,
    row: &[Datum],
    columns: &[Column],
    formats: &Formats,
    how: (&FormatContext<'_>, CopyEncoding),
) -> SqlResult<()> {
    out.extend_from_slice(&(row.len() as u16).to_be_bytes());
    for n in 0..row.len().min(columns.len()) {
        put_value(out, (&row[n], &columns[n]), formats.binary(n), how)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use sextant_values::SqlType;

    use super::*;

    /// Writes rows of one text column from the second on.
    fn written(texts: &[&str], encoding: CopyEncoding) -> (SqlResult<usize>, BytesMut) {
        let (mut batch, mut out) = (RowBatch::new(1), BytesMut::new());
        texts.iter().for_each(|text| batch.push([Datum::text(*text)]));
        let (columns, formatting) = ([Column::new("a", SqlType::TEXT)], FormatContext::default());
        let rows = (&batch, 1..texts.len());
        let count = write_until_full(&mut out, rows, &columns, &Formats::Text, (&formatting, encoding));
        (count, out)
    }

    #[test]
    fn rows_are_written_until_the_buffer_is_full() {
        let long = "x".repeat(FLUSH_THRESHOLD_BYTES / 2);
        let (count, out) = written(&[long.as_str(); 5], CopyEncoding::Utf8);
        assert_eq!((count, out.len()), (Ok(2), 2 * (11 + long.len())));
    }

    #[test]
    fn a_row_that_fails_leaves_the_earlier_rows_and_nothing_of_itself() {
        let (count, out) = written(&["a", "b", "€", "c"], CopyEncoding::Latin1);
        assert_eq!(count.map_err(|error| error.sqlstate), Err("22P05"));
        assert_eq!(&out[..], &b"D\0\0\0\x0b\0\x01\0\0\0\x01b"[..]);
    }
}
