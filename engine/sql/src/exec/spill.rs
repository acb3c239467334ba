//! Rows on the local disk: how operators that have to remember rows go on when these do not fit `work_mem`.
//!
//! A sort writes sorted runs. Whatever hashes writes rows that it has no room for into **partitions** by the hash of their key:
//! equal keys share one, and each is worked on later as if it were all there is, with another hash if need be.

use std::hash::BuildHasher;
use std::sync::Arc;

use bytes::BytesMut;
use foldhash::quality::FixedState;
use sextant_tables::spill::{Budget, Payload, Run, RunReader, RunWriter, Spill, SpillFile};
use sextant_values::collation::{Collation, TextOrder};
use sextant_values::large::LargeRef;
use sextant_values::row::{from_stored, stored};
use sextant_values::{
    Array, Bits, Datum, Dimension, EnumLabel, Formatting, Interval, Numeric, RowField, RowShape, SqlError,
    SqlResult, SqlType, TimeTz, UserTypes, decode_binary, encode_binary,
};

use super::Cx;
use super::node::{BATCH, Node};
use crate::paths::Switch;
use crate::{RowBatch, SessionContext};

/// Partitions at a time: their blocks take half of what an operator may hold.
pub(super) const PARTITIONS: usize = 8;
/// So often rows are partitioned anew; a key of which there is more than fits is not made less by that.
pub(super) const LEVELS: u32 = 8;
/// PostgreSQL's defaults, for sessions that say nothing.
const WORK_MEM: usize = 4 << 20;
const HASH_MEM_MULTIPLIER: f64 = 2.0;
/// The limit when spilling is off: more than any machine has, and small enough to calculate with.
const UNLIMITED: usize = usize::MAX >> 16;

fn work_mem(ctx: &SessionContext) -> usize {
    ctx.session().memory("work_mem").map_or(WORK_MEM, |kb| kb << 10)
}

/// What an operator of this statement may hold.
pub(super) fn budget(cx: &Cx<'_>) -> Budget {
    budget_of(cx.spill, cx.ctx)
}

/// What something may hold in this session.
pub(super) fn budget_of(spill: &Arc<Spill>, ctx: &SessionContext) -> Budget {
    switched(spill, ctx, work_mem(ctx), 0)
}

/// What one may hold that hashes: `hash_mem_multiplier` times as much.
pub(crate) fn hash_budget(cx: &Cx<'_>) -> Budget {
    hash_budget_at(cx, 0)
}

/// The budget of a pass over rows that have been partitioned `level` times.
pub(super) fn hash_budget_at(cx: &Cx<'_>, level: u32) -> Budget {
    let multiplier = cx.ctx.session().number("hash_mem_multiplier").unwrap_or(HASH_MEM_MULTIPLIER);
    switched(cx.spill, cx.ctx, (work_mem(cx.ctx) as f64 * multiplier) as usize, level)
}

/// A budget that follows `sextant.debug_spill`. Forced spilling leaves the middle levels alone, or each key would get a file of its own.
fn switched(spill: &Arc<Spill>, ctx: &SessionContext, limit: usize, level: u32) -> Budget {
    match ctx.paths().spill {
        Switch::Force if level == 0 || level == LEVELS => Budget::new(spill, limit).eager(),
        Switch::Auto | Switch::Force => Budget::new(spill, limit),
        Switch::Off => Budget::new(spill, UNLIMITED),
    }
}

/// A row on its way through a sort.
pub(super) struct Row(pub(super) Vec<Datum>);

/// Bytes that a row takes in memory, about.
pub(super) fn held(row: &[Datum]) -> usize {
    size_of::<Vec<Datum>>() + size_of_val(row) + row.iter().map(|datum| datum.string_bytes()).sum::<usize>()
}

impl Payload for Row {
    fn held(&self) -> usize {
        held(&self.0)
    }

    fn encode(&self, out: &mut Vec<u8>) {
        put_row(&self.0, out);
    }

    fn decode(bytes: &[u8]) -> SqlResult<Row> {
        take_row(bytes).map(Row)
    }
}

fn damaged() -> SqlError {
    SqlError::corrupt("a temporary file is not as it was written")
}

/// Appends a row's bytes: a byte of kind and the value's bytes for each column, those of strings behind their length.
pub(super) fn put_row(row: &[Datum], out: &mut Vec<u8>) {
    for datum in row {
        put(datum, out);
    }
}

fn put(datum: &Datum, out: &mut Vec<u8>) {
    let mut fixed = |kind: u8, bytes: &[u8]| {
        out.push(kind);
        out.extend_from_slice(bytes);
    };
    match datum {
        Datum::Null => fixed(0, &[]),
        Datum::Bool(b) => fixed(1, &[u8::from(*b)]),
        Datum::Int2(n) => fixed(2, &n.to_le_bytes()),
        Datum::Int4(n) => fixed(3, &n.to_le_bytes()),
        Datum::Int8(n) => fixed(4, &n.to_le_bytes()),
        Datum::Float4(f) => fixed(5, &f.to_le_bytes()),
        Datum::Float8(f) => fixed(6, &f.to_le_bytes()),
        Datum::Oid(n) => fixed(7, &n.to_le_bytes()),
        Datum::Date(n) => fixed(8, &n.to_le_bytes()),
        Datum::Timestamp(n) => fixed(9, &n.to_le_bytes()),
        Datum::TimestampTz(n) => fixed(10, &n.to_le_bytes()),
        Datum::Text(s) => put_string(11, s.as_bytes(), out),
        Datum::Bytea(b) => put_string(12, b, out),
        Datum::Numeric(n) if let Some((unscaled, scale)) = n.small_parts() => {
            fixed(40, &unscaled.to_le_bytes());
            out.extend_from_slice(&scale.to_le_bytes());
        }
        Datum::Numeric(_) => {
            let mut bytes = BytesMut::new();
            encode_binary(datum, SqlType::NUMERIC, &mut bytes);
            put_string(13, &bytes, out);
        }
        Datum::Enum(label) => {
            fixed(15, &label.oid.to_le_bytes());
            out.extend_from_slice(&label.sort_order.to_le_bytes());
            for part in [&*label.key, label.name.as_bytes(), label.of.as_bytes()] {
                put_bytes(part, out);
            }
        }
        Datum::Uuid(id) => fixed(16, id),
        Datum::Jsonb(_) => put_string(30, &stored(datum, SqlType::JSONB), out),
        Datum::JsonPath(_) => put_string(31, &stored(datum, SqlType::JSONPATH), out),
        Datum::Shape(shape) => {
            let ty = shape.ty();
            out.push(39);
            out.extend_from_slice(&ty.oid.to_le_bytes());
            put_bytes(&stored(datum, ty), out);
        }
        Datum::TsVector(_) => put_string(37, &stored(datum, SqlType::TSVECTOR), out),
        Datum::TsQuery(_) => put_string(38, &stored(datum, SqlType::TSQUERY), out),
        Datum::Inet(_) => put_string(32, &stored(datum, SqlType::INET), out),
        Datum::MacAddr(address) => fixed(33, address),
        Datum::MacAddr8(address) => fixed(34, address),
        Datum::Range(range) => {
            fixed(35, &range.element.oid.to_le_bytes());
            put_bytes(&stored(datum, SqlType::ANYRANGE), out);
        }
        Datum::Multirange(of) => {
            fixed(36, &of.element.oid.to_le_bytes());
            put_bytes(&stored(datum, SqlType::ANYMULTIRANGE), out);
        }
        Datum::Time(n) => fixed(24, &n.to_le_bytes()),
        Datum::Money(n) => fixed(25, &n.to_le_bytes()),
        Datum::TimeTz(time) => {
            fixed(26, &time.time.to_le_bytes());
            out.extend_from_slice(&time.west.to_le_bytes());
        }
        Datum::Interval(Interval { months, days, micros }) => {
            fixed(27, &months.to_le_bytes());
            out.extend_from_slice(&days.to_le_bytes());
            out.extend_from_slice(&micros.to_le_bytes());
        }
        Datum::Bits(bits) => {
            fixed(28, &bits.len().to_le_bytes());
            put_bytes(bits.bytes(), out);
        }
        Datum::Array(array) => {
            out.push(17);
            put_type(array.element, out);
            out.push(array.dims.len() as u8);
            for n in array.dims.iter().flat_map(|dim| [dim.len, dim.lower]) {
                out.extend_from_slice(&n.to_le_bytes());
            }
            array.items.iter().for_each(|item| put(item, out));
        }
        Datum::Record(record) => {
            out.push(18);
            put_type(record.shape.ty, out);
            out.extend_from_slice(&(record.values.len() as u32).to_le_bytes());
            for (value, field) in record.values.iter().zip(&record.shape.fields) {
                put_bytes(field.name.as_bytes(), out);
                put_type(field.ty, out);
                put(value, out);
            }
        }
        Datum::Large(at) => {
            fixed(14, &at.writer.to_le_bytes());
            out.extend_from_slice(&at.number.to_le_bytes());
            out.extend_from_slice(&at.len.to_le_bytes());
        }
    }
}

/// Elements and fields are compared by the type that their value carries, so its collation must come back too.
fn put_type(ty: SqlType, out: &mut Vec<u8>) {
    out.extend_from_slice(&ty.oid.to_le_bytes());
    out.extend_from_slice(&ty.typmod.to_le_bytes());
    out.extend_from_slice(&ty.collation.oid.to_le_bytes());
    out.extend_from_slice(&ty.collation.order.number().to_le_bytes());
}

fn put_string(kind: u8, bytes: &[u8], out: &mut Vec<u8>) {
    out.push(kind);
    put_bytes(bytes, out);
}

fn put_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    out.extend_from_slice(&(bytes.len() as u32).to_le_bytes());
    out.extend_from_slice(bytes);
}

/// What is still to be read of a row.
struct Rest<'b>(&'b [u8]);

impl<'b> Rest<'b> {
    fn fixed<const N: usize>(&mut self) -> SqlResult<[u8; N]> {
        let (head, rest) = self.0.split_first_chunk().ok_or_else(damaged)?;
        self.0 = rest;
        Ok(*head)
    }

    fn string(&mut self) -> SqlResult<&'b [u8]> {
        let len = u32::from_le_bytes(self.fixed()?) as usize;
        let (bytes, rest) = self.0.split_at_checked(len).ok_or_else(damaged)?;
        self.0 = rest;
        Ok(bytes)
    }

    fn datum(&mut self) -> SqlResult<Datum> {
        Ok(match self.fixed::<1>()?[0] {
            0 => Datum::Null,
            1 => Datum::Bool(self.fixed::<1>()?[0] != 0),
            2 => Datum::Int2(i16::from_le_bytes(self.fixed()?)),
            3 => Datum::Int4(i32::from_le_bytes(self.fixed()?)),
            4 => Datum::Int8(i64::from_le_bytes(self.fixed()?)),
            5 => Datum::Float4(f32::from_le_bytes(self.fixed()?)),
            6 => Datum::Float8(f64::from_le_bytes(self.fixed()?)),
            7 => Datum::Oid(u32::from_le_bytes(self.fixed()?)),
            8 => Datum::Date(i32::from_le_bytes(self.fixed()?)),
            9 => Datum::Timestamp(i64::from_le_bytes(self.fixed()?)),
            10 => Datum::TimestampTz(i64::from_le_bytes(self.fixed()?)),
            11 => Datum::text(self.text()?),
            12 => Datum::Bytea(self.string()?.into()),
            13 => {
                let plain = Formatting::default();
                decode_binary(self.string()?, SqlType::NUMERIC, &plain).map_err(|_| damaged())?
            }
            40 => {
                let (unscaled, scale) =
                    (i64::from_le_bytes(self.fixed()?), u32::from_le_bytes(self.fixed()?));
                Datum::numeric(Numeric::from_parts(unscaled.into(), scale))
            }
            14 => Datum::Large(LargeRef {
                writer: u64::from_le_bytes(self.fixed()?),
                number: u32::from_le_bytes(self.fixed()?),
                len: u32::from_le_bytes(self.fixed()?),
            }),
            15 => Datum::Enum(Arc::new(EnumLabel {
                oid: u32::from_le_bytes(self.fixed()?),
                sort_order: f32::from_le_bytes(self.fixed()?),
                key: self.string()?.into(),
                name: self.text()?.into(),
                of: self.text()?.into(),
                // It is a value already.
                fresh: false,
            })),
            16 => Datum::Uuid(self.fixed()?),
            24 => Datum::Time(i64::from_le_bytes(self.fixed()?)),
            25 => Datum::Money(i64::from_le_bytes(self.fixed()?)),
            26 => Datum::TimeTz(TimeTz {
                time: i64::from_le_bytes(self.fixed()?),
                west: i32::from_le_bytes(self.fixed()?),
            }),
            27 => Datum::Interval(Interval {
                months: i32::from_le_bytes(self.fixed()?),
                days: i32::from_le_bytes(self.fixed()?),
                micros: i64::from_le_bytes(self.fixed()?),
            }),
            28 => {
                let len = u32::from_le_bytes(self.fixed()?);
                Datum::bits(Bits::new(len, self.string()?.to_vec()).ok_or_else(damaged)?)
            }
            17 => self.array()?,
            18 => self.record()?,
            30 => from_stored(self.string()?, SqlType::JSONB, &UserTypes::default())?,
            31 => from_stored(self.string()?, SqlType::JSONPATH, &UserTypes::default())?,
            37 => from_stored(self.string()?, SqlType::TSVECTOR, &UserTypes::default())?,
            38 => from_stored(self.string()?, SqlType::TSQUERY, &UserTypes::default())?,
            39 => {
                let ty = SqlType::of(u32::from_le_bytes(self.fixed()?));
                from_stored(self.string()?, ty, &UserTypes::default())?
            }
            32 => from_stored(self.string()?, SqlType::INET, &UserTypes::default())?,
            33 => Datum::MacAddr(self.fixed()?),
            34 => Datum::MacAddr8(self.fixed()?),
            kind @ (35 | 36) => {
                let element = SqlType::of(u32::from_le_bytes(self.fixed()?));
                let ty = if kind == 35 { element.range() } else { element.multirange() };
                from_stored(self.string()?, ty.ok_or_else(damaged)?, &UserTypes::default())?
            }
            _ => return Err(damaged()),
        })
    }

    fn ty(&mut self) -> SqlResult<SqlType> {
        Ok(SqlType {
            oid: u32::from_le_bytes(self.fixed()?),
            typmod: i32::from_le_bytes(self.fixed()?),
            collation: Collation {
                oid: u32::from_le_bytes(self.fixed()?),
                order: TextOrder::from_number(u16::from_le_bytes(self.fixed()?)),
            },
        })
    }

    fn array(&mut self) -> SqlResult<Datum> {
        let element = self.ty()?;
        let mut dims = Vec::new();
        for _ in 0..self.fixed::<1>()?[0] {
            let (len, lower) = (i32::from_le_bytes(self.fixed()?), i32::from_le_bytes(self.fixed()?));
            dims.push(Dimension { len, lower });
        }
        let count = if dims.is_empty() { 0 } else { dims.iter().map(|dim| dim.len as usize).product() };
        let items = (0..count).map(|_| self.datum()).collect::<SqlResult<_>>()?;
        Array::with_dims(element, dims, items).map(Datum::array)
    }

    fn record(&mut self) -> SqlResult<Datum> {
        let ty = self.ty()?;
        let (mut fields, mut values) = (Vec::new(), Vec::new());
        for _ in 0..u32::from_le_bytes(self.fixed()?) {
            let name = self.text()?.to_owned();
            fields.push(RowField { name, ty: self.ty()? });
            values.push(self.datum()?);
        }
        Ok(Datum::record(Arc::new(RowShape { ty, fields }), values))
    }

    fn text(&mut self) -> SqlResult<&'b str> {
        std::str::from_utf8(self.string()?).map_err(|_| damaged())
    }
}

fn take_row(bytes: &[u8]) -> SqlResult<Vec<Datum>> {
    let mut row = Vec::new();
    take_into(bytes, &mut row).map(|()| row)
}

fn take_into(bytes: &[u8], out: &mut Vec<Datum>) -> SqlResult<()> {
    let mut rest = Rest(bytes);
    while !rest.0.is_empty() {
        out.push(rest.datum()?);
    }
    Ok(())
}

/// A key's hash at a level, of which the lowest bits say the partition.
pub(super) fn hash_of(level: u32, key: &[u8]) -> u64 {
    FixedState::with_seed(level.into()).hash_one(key)
}

/// The partition of such a hash.
pub(super) fn partition(hash: u64) -> usize {
    (hash % PARTITIONS as u64) as usize
}

/// A key's partition among those of a level.
pub(super) fn partition_of(level: u32, key: &[u8]) -> usize {
    partition(hash_of(level, key))
}

/// Rows by the hash of their keys.
pub(super) struct Partitions {
    file: SpillFile,
    level: u32,
    writers: Vec<RunWriter>,
}

impl Partitions {
    /// Empty ones; `level` says which hash, and how often the rows have been partitioned before.
    pub(super) fn new(budget: &Budget, level: u32) -> SqlResult<Partitions> {
        let file = budget.file()?;
        let writers = (0..PARTITIONS).map(|_| file.writer()).collect();
        Ok(Partitions { file, level, writers })
    }

    /// Puts a row to those with its key's hash. Answers which partition has to be flushed, if one has.
    pub(super) fn push(&mut self, key: &[u8], row: &[Datum]) -> Option<usize> {
        let n = partition_of(self.level, key);
        self.put(n, row).then_some(n)
    }

    /// Puts a row to those of a partition. True when that has to be flushed.
    pub(super) fn put(&mut self, n: usize, row: &[Datum]) -> bool {
        self.writers[n].push(|out| put_row(row, out))
    }

    /// Writes a partition's block.
    pub(super) async fn flush(&mut self, n: usize) -> SqlResult<()> {
        self.writers[n].flush().await
    }

    /// All rows are there.
    pub(super) async fn finish(self) -> SqlResult<Vec<Stored>> {
        let mut stored = Vec::with_capacity(PARTITIONS);
        for writer in self.writers {
            let run = writer.finish().await?;
            stored.push(Stored { file: self.file.clone(), run, level: self.level + 1 });
        }
        Ok(stored)
    }
}

/// Rows being written as they come.
pub(super) struct Spool {
    file: SpillFile,
    writer: RunWriter,
}

impl Spool {
    pub(super) fn new(budget: &Budget) -> SqlResult<Spool> {
        let file = budget.file()?;
        Ok(Spool { writer: file.writer(), file })
    }

    pub(super) async fn push(&mut self, row: &[Datum]) -> SqlResult<()> {
        if self.writer.push(|out| put_row(row, out)) {
            self.writer.flush().await?;
        }
        Ok(())
    }

    /// All rows are there.
    pub(super) async fn finish(self) -> SqlResult<Stored> {
        Ok(Stored { run: self.writer.finish().await?, file: self.file, level: LEVELS })
    }
}

/// Rows that were written.
#[derive(Clone)]
pub(super) struct Stored {
    file: SpillFile,
    run: Run,
    /// How often they have been partitioned.
    pub(super) level: u32,
}

impl Stored {
    pub(super) fn rows(&self) -> u64 {
        self.run.records()
    }

    pub(super) fn read(&self, width: usize, batch: usize) -> StoredRows {
        StoredRows { reader: self.file.reader(self.run.clone()), width, batch }
    }
}

/// Writes some rows to a file.
pub(super) async fn store(file: &SpillFile, rows: &RowBatch) -> SqlResult<Stored> {
    let mut writer = file.writer();
    for row in rows.rows() {
        if writer.push(|out| put_row(row, out)) {
            writer.flush().await?;
        }
    }
    Ok(Stored { run: writer.finish().await?, file: file.clone(), level: LEVELS })
}

/// Rows being read again.
pub(crate) struct StoredRows {
    reader: RunReader,
    width: usize,
    batch: usize,
}

impl StoredRows {
    /// The next one alone, however wide it is.
    pub(super) async fn next_row(&mut self) -> SqlResult<Option<Vec<Datum>>> {
        self.reader.next().await?.map(take_row).transpose()
    }

    /// The next rows, never an empty batch; `None` at the end.
    pub(super) async fn next(&mut self) -> SqlResult<Option<RowBatch>> {
        let (mut out, mut bytes) = (RowBatch::new(self.width), 0);
        while out.len() < BATCH && bytes < self.batch {
            let Some(record) = self.reader.next().await? else { break };
            bytes += record.len();
            out.push_with(|row| take_into(record, row).map(|()| true))?;
        }
        Ok((!out.is_empty()).then_some(out))
    }
}

/// Where the rows of a pass come from.
pub(super) enum Source {
    Node(Box<Node>),
    Stored(StoredRows),
    Nothing,
}

impl Source {
    /// The next rows, never an empty batch; `None` at the end, and from then on.
    pub(super) async fn next(&mut self, cx: &mut Cx<'_>) -> SqlResult<Option<RowBatch>> {
        let batch = match self {
            Source::Node(node) => node.next_boxed(cx).await?,
            Source::Stored(rows) => rows.next().await?,
            Source::Nothing => None,
        };
        if batch.is_none() {
            // What the node still holds goes.
            *self = Source::Nothing;
        }
        Ok(batch)
    }
}
