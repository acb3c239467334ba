//! COPY TO STDOUT: writes a plan's rows in the text, CSV or binary format.

use bytes::{BufMut, BytesMut};
use sextant_sql::{Column, CopyEncoding, CopyFormat, CopySpec, StatementKind};
use sextant_tables::stats::progress::{self, Command};
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, encode_text, oids, sqlstate};

use super::copy::encoding::{encode, utf8};
use super::copy::{Format, write_header, write_trailer};
use super::encoding::try_message;
use super::portal::{Portal, Progress};
use super::rows::{Formats, put_values};
use super::run::Tag;
use super::{Failure, Session, metrics};
use crate::wire::{Wire, backend};

impl Session {
    /// Runs COPY TO STDOUT and returns its command tag.
    pub(super) async fn copy_out(&mut self, portal: &mut Portal, wire: &mut Wire) -> Result<Tag, Failure> {
        let (StatementKind::CopyTo(mut spec), Some(plan)) = (portal.kind().clone(), portal.plan.clone())
        else {
            return Err(SqlError::internal("COPY TO has no plan").into());
        };
        // As in PostgreSQL, the ENCODING option does not apply to the binary format.
        if spec.encoding.is_none() || spec.format == CopyFormat::Binary {
            spec.encoding = Some(self.derived.encoding);
        }
        let columns = &plan.columns;
        let mut writer = Writer::new(&spec, columns)?;
        let mut running = match std::mem::replace(&mut portal.progress, Progress::Done) {
            Progress::Ready(parameters) => self.start(&plan, portal.kind(), parameters)?,
            Progress::Running(running) => *running,
            Progress::Cursor(_) | Progress::Done => {
                return Err(SqlError::new(
                    sqlstate::OBJECT_NOT_IN_STATE,
                    "the portal of COPY TO cannot be run twice",
                )
                .into());
            }
        };
        let is_binary = spec.format == CopyFormat::Binary;
        backend::copy_response(&mut wire.out, b'H', columns.len() as u16, is_binary);
        if spec.header {
            writer.header(&mut wire.out)?;
        }
        let table = columns.first().filter(|_| spec.table.is_some());
        let _reporting = progress::begin(
            Command::CopyTo,
            self.db.txns.database_oid(),
            table.map_or(0, |column| column.table_oid),
            "",
        );
        let mut rows = 0u64;
        while self.pull(&mut running, wire).await? {
            let (formatting, before) = (running.execution.formatting(), wire.out.len());
            for row in running.batch.rows() {
                writer.row(&mut wire.out, row, &formatting)?;
            }
            rows += running.batch.len() as u64;
            progress::update(|progress| {
                (progress.rows_done, progress.bytes) =
                    (rows, progress.bytes + (wire.out.len() - before) as u64)
            });
            self.guard.send_if_full(wire).await?;
        }
        if is_binary {
            writer.binary(&mut wire.out, |out| {
                write_trailer(out);
                Ok(())
            })?;
        }
        backend::copy_done(&mut wire.out);
        self.notices(&mut running, wire);
        metrics::ROWS.inc_by(rows);
        Ok(format!("COPY {rows}").into())
    }
}

struct Writer<'a> {
    format: Format,
    encoding: CopyEncoding,
    is_binary: bool,
    columns: &'a [Column],
    /// For each column, whether FORCE_QUOTE applies.
    forced: Vec<bool>,
    /// Whether the binary header is still to be written. As in PostgreSQL, it shares a message with the first row or the trailer.
    header_due: bool,
    /// The text of the value that is being written.
    field: BytesMut,
    line: String,
    bytes: Vec<u8>,
}

impl Writer<'_> {
    fn new<'a>(spec: &CopySpec, columns: &'a [Column]) -> SqlResult<Writer<'a>> {
        let is_binary = spec.format == CopyFormat::Binary;
        let is_column = |name: &String| columns.iter().any(|column| column.name == *name);
        if let Some(name) = spec.force_quote.iter().find(|name| !is_column(name)) {
            let message = format!("column \"{name}\" does not exist");
            return Err(SqlError::new(sqlstate::UNDEFINED_COLUMN, message));
        }
        let is_forced = |column: &Column| spec.force_quote_all || spec.force_quote.contains(&column.name);
        Ok(Writer {
            format: Format::of(spec),
            encoding: spec.encoding.unwrap_or(CopyEncoding::Utf8),
            is_binary,
            columns,
            forced: columns.iter().map(is_forced).collect(),
            header_due: is_binary,
            field: BytesMut::new(),
            line: String::new(),
            bytes: Vec::new(),
        })
    }

    fn header(&mut self, out: &mut BytesMut) -> SqlResult<()> {
        let names = self.columns.iter().map(|column| (Some(column.name.as_str()), false));
        self.format.write(names, &mut self.line);
        self.send(out)
    }

    fn row(&mut self, out: &mut BytesMut, row: &[Datum], formatting: &FormatContext<'_>) -> SqlResult<()> {
        if self.is_binary {
            let (columns, how) = (self.columns, (formatting, self.encoding));
            return self.binary(out, |out| put_values(out, row, columns, &Formats::Binary, how));
        }
        let is_alone = row.len().min(self.columns.len()) == 1;
        for (n, (datum, column)) in row.iter().zip(self.columns).enumerate() {
            let text = match datum {
                Datum::Null => None,
                Datum::Text(text) if column.ty.oid != oids::XML => Some(text.as_str()),
                _ => {
                    self.field.clear();
                    encode_text(datum, column.ty, formatting, &mut self.field);
                    Some(utf8(&self.field)?)
                }
            };
            // Quote a lone `\.`, which would otherwise read as the end-of-data marker.
            let is_forced = self.forced[n] || is_alone && text == Some("\\.");
            self.format.write_field(n, (text, is_forced), &mut self.line);
        }
        self.line.push('\n');
        self.send(out)
    }

    /// Sends the buffered line as one CopyData message.
    fn send(&mut self, out: &mut BytesMut) -> SqlResult<()> {
        if self.encoding == CopyEncoding::Utf8 {
            backend::message(out, b'd', |out| out.put_slice(self.line.as_bytes()));
        } else {
            self.bytes.clear();
            encode(&self.line, self.encoding, &mut self.bytes)?;
            backend::message(out, b'd', |out| out.put_slice(&self.bytes));
        }
        self.line.clear();
        Ok(())
    }

    fn binary(
        &mut self,
        out: &mut BytesMut,
        write: impl FnOnce(&mut BytesMut) -> SqlResult<()>,
    ) -> SqlResult<()> {
        let header_due = std::mem::take(&mut self.header_due);
        try_message(out, b'd', |out| {
            if header_due {
                write_header(out);
            }
            write(out)
        })
    }
}
