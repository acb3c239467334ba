//! COPY FROM STDIN: the session reads CopyData messages until CopyDone or CopyFail.
//!
//! In the extended protocol a client may send Sync right after Execute, before its data (tokio-postgres does), so Sync and Flush
//! are ignored while data is expected. After an error, [`Session::handle`] ignores the CopyData messages that are still in flight.

use std::pin::pin;

use bytes::Bytes;
use sextant_pages::wait_events::WaitEvent;
use sextant_sql::{
    CopyEncoding, CopyErrorLocation, CopyErrorSkipping, CopyFormat, CopyIn, CopySpec, StatementKind,
};
use sextant_tables::stats::progress::{self, Command};
use sextant_tables::txn::Transaction;
use sextant_tables::yielding;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::copy::{Binary, Diagnosis, Fields, Format, Lines, Refusal};
use super::encoding::decode_value;
use super::run::Tag;
use super::{Failure, Session, protocol_violation};
use crate::wire::frontend::FrontendMessage;
use crate::wire::{Wire, WireError, backend, frontend};

/// The maximum length of a line or value in an error's context, in bytes.
const SHOWN: usize = 100;

/// A client message during COPY FROM STDIN.
enum Piece {
    Data(Bytes),
    Done,
}

impl Session {
    /// Runs COPY FROM STDIN and returns its command tag.
    pub(super) async fn copy_in(&mut self, spec: &CopySpec, wire: &mut Wire) -> Result<Tag, Failure> {
        let mut spec = spec.clone();
        spec.encoding.get_or_insert(self.derived.encoding);
        let spec = &spec;
        let kind = StatementKind::CopyFrom(spec.clone());
        self.begin_statement(&kind)?;
        let sink = {
            let txn = self.block.txn.as_mut().ok_or_else(no_transaction)?;
            txn.begin_statement();
            let work = pin!(CopyIn::start(&self.db, &self.context, txn, spec));
            self.guard.run(wire, work).await?
        };
        let _reporting =
            progress::begin(Command::CopyFrom, self.db.txns.database_oid(), sink.table_oid(), "");
        let binary = spec.format == CopyFormat::Binary;
        backend::copy_response(&mut wire.out, b'G', sink.columns().len() as u16, binary);
        wire.flush().await?;
        let rows = match binary {
            true => {
                let encoding = self.derived.encoding;
                self.take(BinaryRows { reader: Binary::default(), encoding, sink, row: 0 }, wire).await?
            }
            false => self.take(TextRows::new(spec, sink), wire).await?,
        };
        Ok(format!("COPY {rows}").into())
    }

    async fn take(&mut self, mut rows: impl Rows, wire: &mut Wire) -> Result<u64, Failure> {
        loop {
            let piece = self.piece(wire).await?;
            let last = matches!(piece, Piece::Done);
            if let Piece::Data(data) = piece {
                rows.push(&data);
                progress::update(|progress| progress.bytes += data.len() as u64);
            }
            let txn = self.block.txn.as_mut().ok_or_else(no_transaction)?;
            {
                let work = pin!(rows.put(last, txn));
                self.guard.run(wire, work).await?;
            }
            progress::update(|progress| {
                (progress.rows_done, progress.rows_excluded) = rows.sink().row_counts()
            });
            self.send_pending_notices(wire);
            if last {
                let txn = self.block.txn.as_mut().ok_or_else(no_transaction)?;
                let work = pin!(rows.into_sink().finish(txn));
                return Ok(self.guard.run(wire, work).await?);
            }
        }
    }

    /// Reads the next CopyData or CopyDone message, skipping Sync and Flush.
    async fn piece(&mut self, wire: &mut Wire) -> Result<Piece, Failure> {
        yielding::yield_if_due_amortized().await;
        self.guard.check()?;
        let _waits = WaitEvent::ClientRead.begin();
        loop {
            let next = pin!(async { Ok(wire.next().await) });
            let next = self.guard.run_alone(next).await?;
            let frame = next?.ok_or(WireError::Closed)?;
            match frontend::decode(frame.tag, &frame.body) {
                Ok(FrontendMessage::CopyData(_)) => return Ok(Piece::Data(frame.body)),
                Ok(FrontendMessage::CopyDone) => return Ok(Piece::Done),
                Ok(FrontendMessage::CopyFail(reason)) => return Err(failed(reason).into()),
                Ok(FrontendMessage::Sync | FrontendMessage::Flush) => {}
                Ok(FrontendMessage::Terminate) => return Err(WireError::Closed.into()),
                _ => return Err(protocol_violation("unexpected message type during COPY from stdin")),
            }
        }
    }
}

pub(super) fn no_transaction() -> SqlError {
    SqlError::internal("COPY FROM is running outside a transaction")
}

fn failed(reason: &str) -> SqlError {
    SqlError::new(sqlstate::QUERY_CANCELED, format!("COPY from stdin failed: {reason}"))
}

/// A loader that parses COPY data and inserts it into a table.
pub(super) trait Rows: Send {
    fn push(&mut self, data: &[u8]);

    /// Inserts the complete rows received so far. If `last` is set, no more data follows and all rows are flushed.
    fn put(&mut self, last: bool, txn: &mut Transaction) -> impl Future<Output = SqlResult<()>> + Send;

    fn sink(&self) -> &CopyIn;

    fn into_sink(self) -> CopyIn;
}

/// The loader for the text and CSV formats.
pub(crate) struct TextRows {
    format: Format,
    lines: Lines,
    fields: Fields,
    sink: CopyIn,
    /// `Some` while a header line is expected. It holds true if the header must match the column names.
    header: Option<bool>,
    skips_errors: Option<CopyErrorSkipping>,
    /// The number of rows that were skipped because of an invalid value.
    skipped: u64,
    diagnosis: Diagnosis,
}

impl TextRows {
    pub(super) fn new(spec: &CopySpec, sink: CopyIn) -> TextRows {
        let format = Format::of(spec);
        let header = spec.header.then_some(spec.header_match);
        TextRows {
            lines: format.lines(spec).following(sink.postgres_version()),
            format,
            fields: Fields::for_statement(spec),
            sink,
            header,
            skips_errors: spec.skips_errors,
            skipped: 0,
            diagnosis: Diagnosis::new(spec),
        }
    }

    async fn put_lines(&mut self, last: bool, txn: &mut Transaction) -> SqlResult<()> {
        while self.lines.advance(last)? {
            yielding::yield_if_due_amortized().await;
            match self.header.take() {
                Some(false) => continue,
                Some(true) => {
                    self.format.split(self.lines.line(), &mut self.fields)?;
                    check_header(&self.fields, &self.sink)?;
                }
                None => {
                    self.sink.begin_row(self.lines.number());
                    self.format.split(self.lines.line(), &mut self.fields)?;
                    if let Some(columns) = self.fields.defaults() {
                        self.sink.use_defaults(columns)?;
                    }
                    let pushed = match self.sink.try_push_text_row(self.fields.iter()) {
                        Ok(true) if self.sink.is_full() => self.sink.flush(txn).await,
                        Ok(false) => match self.sink.parse_text_row(self.fields.iter()) {
                            Ok(row) => self.sink.push_row(txn, row).await,
                            Err(error) => Err(error),
                        },
                        pushed => pushed.map(drop),
                    };
                    pushed.or_else(|error| self.skip_row(error))?;
                }
            }
        }
        if !last {
            return Ok(());
        }
        match self.skipped {
            _ if self.skips_errors.is_none_or(|skipping| !skipping.reports_count) => {}
            0 => {}
            1 => self.sink.notice("1 row was skipped due to data type incompatibility".to_owned()),
            rows => self.sink.notice(format!("{rows} rows were skipped due to data type incompatibility")),
        }
        self.sink.flush(txn).await
    }

    /// Skips the current row if ON_ERROR allows that for `error`, which must be about one of its values.
    fn skip_row(&mut self, error: SqlError) -> SqlResult<()> {
        let (Some(skipping), CopyErrorLocation::Column(n), true) =
            (self.skips_errors, self.sink.error_location(), error.is_invalid_input())
        else {
            return Err(error);
        };
        self.skipped += 1;
        if skipping.reports_rows {
            let value = self
                .fields
                .iter()
                .nth(n)
                .flatten()
                .map_or("null input".to_owned(), |value| format!("\"{}\"", shown(value)));
            let (line, column) = (self.lines.number(), &self.sink.columns()[n].name);
            self.sink.notice(format!("skipping row due to data type incompatibility at line {line} for column \"{column}\": {value}"));
        }
        match skipping.limit.filter(|limit| self.skipped > *limit) {
            Some(limit) => {
                let message =
                    format!("skipped more than REJECT_LIMIT ({limit}) rows due to data type incompatibility");
                Err(SqlError::new(sqlstate::INVALID_TEXT, message))
            }
            None => Ok(()),
        }
    }

    /// Adds a hint that says what the input looks like, if that explains the error.
    fn with_hint(&self, error: SqlError) -> SqlError {
        let column = match self.sink.error_location() {
            CopyErrorLocation::Column(n) => Some(n),
            CopyErrorLocation::Row => None,
            CopyErrorLocation::Written(_) | CopyErrorLocation::Statement => return error,
        };
        let names: Vec<&str> = self.sink.columns().iter().map(|column| column.name.as_str()).collect();
        let line = Some(self.lines.line()).filter(|_| self.lines.has_line());
        let refusal = Refusal {
            names: &names,
            accepts: &|n, text| self.sink.accepts(n, text),
            line,
            number: self.lines.number(),
            column,
        };
        match self.diagnosis.hint(&refusal).filter(|_| error.is_invalid_input()) {
            Some(hint) => error.hint(hint),
            None => error,
        }
    }

    /// Returns the error context (table, line and column) in PostgreSQL's format.
    fn context(&self) -> Option<String> {
        let (table, line) = (self.sink.table_name(), self.lines.number());
        Some(match self.sink.error_location() {
            CopyErrorLocation::Column(n) => {
                let name = &self.sink.columns()[n].name;
                match self.fields.iter().nth(n).flatten() {
                    Some(value) => format!("COPY {table}, line {line}, column {name}: \"{}\"", shown(value)),
                    None => format!("COPY {table}, line {line}, column {name}: null input"),
                }
            }
            CopyErrorLocation::Written(line) => format!("COPY {table}, line {line}"),
            CopyErrorLocation::Row if self.lines.has_line() => {
                format!("COPY {table}, line {line}: \"{}\"", shown(self.lines.line()))
            }
            CopyErrorLocation::Row => format!("COPY {table}, line {line}"),
            CopyErrorLocation::Statement => return None,
        })
    }
}

fn shown(text: &str) -> String {
    if text.len() <= SHOWN {
        return text.to_owned();
    }
    format!("{}...", &text[..text.floor_char_boundary(SHOWN)])
}

fn with_context(error: SqlError, context: Option<String>) -> SqlError {
    match context {
        Some(context) => error.context(context),
        None => error,
    }
}

impl Rows for TextRows {
    fn push(&mut self, data: &[u8]) {
        self.diagnosis.keep_start(data);
        self.lines.push(data);
    }

    async fn put(&mut self, last: bool, txn: &mut Transaction) -> SqlResult<()> {
        if last {
            self.lines.finish();
        }
        let result = self.put_lines(last, txn).await;
        let result = if last || result.is_err() {
            self.sink.resolve_earliest_error(txn, result).await
        } else {
            result
        };
        result.map_err(|error| with_context(self.with_hint(error), self.context()))
    }

    fn sink(&self) -> &CopyIn {
        &self.sink
    }

    fn into_sink(self) -> CopyIn {
        self.sink
    }
}

/// Checks the header line for HEADER MATCH.
fn check_header(fields: &Fields, sink: &CopyIn) -> SqlResult<()> {
    let wrong = |message| Err(SqlError::new(sqlstate::BAD_COPY_FORMAT, message));
    let (got, expected) = (fields.iter().len(), sink.columns().len());
    if got != expected {
        return wrong(format!("wrong number of fields in header line: got {got}, expected {expected}"));
    }
    for (n, (field, column)) in fields.iter().zip(sink.columns()).enumerate() {
        let got = match field {
            Some(field) if field == column.name => continue,
            Some(field) => format!("got \"{field}\""),
            None => format!("got null value (\"{}\")", sink.null_string()),
        };
        let (n, name) = (n + 1, &column.name);
        return wrong(format!("column name mismatch in header line field {n}: {got}, expected \"{name}\""));
    }
    Ok(())
}

/// The loader for the binary format.
struct BinaryRows {
    reader: Binary,
    /// The client encoding.
    encoding: CopyEncoding,
    sink: CopyIn,
    row: u64,
}

impl BinaryRows {
    async fn put_rows(&mut self, last: bool, txn: &mut Transaction) -> SqlResult<()> {
        while let Some(fields) = self.reader.next()? {
            yielding::yield_if_due_amortized().await;
            self.row += 1;
            self.sink.begin_row(self.row);
            let (got, expected) = (fields.len(), self.sink.columns().len());
            if got != expected {
                let message = format!("row field count is {got}, expected {expected}");
                return Err(SqlError::new(sqlstate::BAD_COPY_FORMAT, message));
            }
            let mut values = Vec::with_capacity(got);
            for (n, field) in fields.iter().enumerate() {
                values.push(match field {
                    Some(bytes) => {
                        let how = (self.sink.type_catalog(), self.encoding);
                        let bytes = decode_value(bytes, true, self.sink.columns()[n].ty, how)?;
                        self.sink.decode_binary_column(&bytes, n)?
                    }
                    None => Datum::Null,
                });
            }
            self.sink.push_decoded_values(txn, values).await?;
        }
        if last {
            self.reader.finish()?;
            self.sink.flush(txn).await?;
        }
        Ok(())
    }

    fn context(&self) -> Option<String> {
        let (table, row) = (self.sink.table_name(), self.row);
        Some(match self.sink.error_location() {
            CopyErrorLocation::Column(n) => {
                format!("COPY {table}, line {row}, column {}", self.sink.columns()[n].name)
            }
            CopyErrorLocation::Written(row) => format!("COPY {table}, line {row}"),
            // Before the first row, the error is in the header and has no line number.
            CopyErrorLocation::Row if row > 0 => format!("COPY {table}, line {row}"),
            CopyErrorLocation::Row | CopyErrorLocation::Statement => return None,
        })
    }
}

impl Rows for BinaryRows {
    fn push(&mut self, data: &[u8]) {
        self.reader.push(data);
    }

    async fn put(&mut self, last: bool, txn: &mut Transaction) -> SqlResult<()> {
        let result = self.put_rows(last, txn).await;
        let result = if last || result.is_err() {
            self.sink.resolve_earliest_error(txn, result).await
        } else {
            result
        };
        result.map_err(|error| with_context(error, self.context()))
    }

    fn sink(&self) -> &CopyIn {
        &self.sink
    }

    fn into_sink(self) -> CopyIn {
        self.sink
    }
}
