//! The stored form of a prepared transaction. docs/formats/engine-versions.md gives the layout.

use roaring::RoaringBitmap;
use sextant_redo::PageId;
use sextant_redo::codec::{DecodeError, Reader, put_byte_string, put_varint};

use crate::txn::lock::{Block, BlockLocks};
use crate::txn::{DatabaseNumber, LockKey, TxId};

/// What `pg_prepared_xacts` shows about a prepared transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PreparedInfo {
    /// The global identifier that the client chose.
    pub gid: String,
    pub id: TxId,
    /// The OID of the transaction's database.
    pub database: u32,
    /// The OID of the role that prepared the transaction.
    pub owner: u32,
    /// The time of preparation, in microseconds since 2000-01-01 UTC.
    pub time: i64,
}

/// The bytes with which higher layers restore their part of a prepared transaction. They are empty if a layer has none.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PreparedState {
    pub catalog: Vec<u8>,
    pub change_log: Vec<u8>,
}

/// Everything that another engine needs to finish a prepared transaction.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Record {
    pub(super) info: PreparedInfo,
    /// The subtransactions that were not rolled back, in ascending order.
    pub(super) subs: Vec<TxId>,
    /// The locks with their modes. A key's database number is meaningless in another engine.
    pub(super) locks: Vec<(LockKey, u8)>,
    /// The row locks in bitmaps and versions.
    pub(super) blocks: Vec<(Block, BlockLocks)>,
    /// The rows that were moved to another partition, as writer, table and row.
    pub(super) moves: Vec<(TxId, u32, u64)>,
    /// The relations that a serializable transaction has read.
    pub(super) reads: Option<Vec<u32>>,
    pub(super) state: PreparedState,
}

const TABLE: u64 = 0;
const ROW: u64 = 1;
const ADVISORY: u64 = 2;

fn put_list<const N: usize>(out: &mut Vec<u8>, items: impl ExactSizeIterator<Item = [u64; N]>) {
    put_varint(out, items.len() as u64);
    items.flatten().for_each(|number| put_varint(out, number));
}

fn numbers<const N: usize>(fields: &mut Reader<'_>) -> Result<[u64; N], DecodeError> {
    let mut numbers = [0; N];
    for number in &mut numbers {
        *number = fields.varint()?;
    }
    Ok(numbers)
}

fn list<const N: usize, T>(
    fields: &mut Reader<'_>,
    item: impl Fn([u64; N]) -> T,
) -> Result<Vec<T>, DecodeError> {
    (0..fields.varint()?).map(|_| numbers(fields).map(&item)).collect()
}

fn put_block(out: &mut Vec<u8>, block: &Block, locks: &BlockLocks) {
    for number in [block.table.into(), block.number, locks.versions.map_or(0, |root| root.0)] {
        put_varint(out, number);
    }
    for rows in &locks.by_mode {
        put_varint(out, rows.serialized_size() as u64);
        rows.serialize_into(&mut *out).expect("writing to memory does not fail");
    }
}

/// Reads the blocks that fill the rest of a record.
fn blocks(fields: &mut Reader<'_>) -> Result<Vec<(Block, BlockLocks)>, DecodeError> {
    let (what, mut blocks) = ("bitmap of locked rows", Vec::new());
    while !fields.is_empty() {
        let [table, number, root] = numbers(fields)?;
        let mut locks = BlockLocks { versions: (root != 0).then_some(PageId(root)), ..BlockLocks::default() };
        for rows in &mut locks.by_mode {
            let bytes = fields.byte_string(usize::MAX, what)?;
            *rows = RoaringBitmap::deserialize_from(bytes).map_err(|_| DecodeError::OutOfRange { what })?;
        }
        blocks.push((Block { database: DatabaseNumber::FIRST, table: table as u32, number }, locks));
    }
    Ok(blocks)
}

impl Record {
    pub(super) fn encode(&self) -> Vec<u8> {
        let (info, mut out) = (&self.info, Vec::new());
        put_byte_string(&mut out, info.gid.as_bytes());
        for number in
            [info.database.into(), info.owner.into(), info.time.cast_unsigned(), self.reads.is_some().into()]
        {
            put_varint(&mut out, number);
        }
        put_list(&mut out, self.subs.iter().map(|sub| [sub.0]));
        let lock = |(key, modes): &(LockKey, u8)| match *key {
            LockKey::Table(_, oid) => [TABLE, oid.into(), 0, (*modes).into()],
            LockKey::Row(_, oid, row) | LockKey::Turn(_, oid, row) => [ROW, oid.into(), row, (*modes).into()],
            LockKey::Advisory(_, is_pair, number) => [ADVISORY, is_pair.into(), number, (*modes).into()],
        };
        put_list(&mut out, self.locks.iter().map(lock));
        put_list(&mut out, self.moves.iter().map(|(by, table, row)| [by.0, (*table).into(), *row]));
        put_list(&mut out, self.reads.as_deref().unwrap_or_default().iter().map(|oid| [(*oid).into()]));
        put_byte_string(&mut out, &self.state.catalog);
        put_byte_string(&mut out, &self.state.change_log);
        self.blocks.iter().for_each(|(block, locks)| put_block(&mut out, block, locks));
        out
    }

    pub(super) fn decode(id: TxId, bytes: &[u8]) -> Result<Record, DecodeError> {
        let fields = &mut Reader::new(bytes);
        let gid = String::from_utf8_lossy(fields.byte_string(bytes.len(), "identifier")?).into_owned();
        let [database, owner, time, is_serializable] = numbers(fields)?;
        let lock = |[kind, first, second, modes]: [u64; 4]| match kind {
            TABLE => (LockKey::Table(DatabaseNumber::FIRST, first as u32), modes as u8),
            ROW => (LockKey::Row(DatabaseNumber::FIRST, first as u32, second), modes as u8),
            _ => (LockKey::Advisory(DatabaseNumber::FIRST, first != 0, second), modes as u8),
        };
        Ok(Record {
            info: PreparedInfo {
                gid,
                id,
                database: database as u32,
                owner: owner as u32,
                time: time.cast_signed(),
            },
            subs: list(fields, |[sub]| TxId(sub))?,
            locks: list(fields, lock)?,
            moves: list(fields, |[by, table, row]| (TxId(by), table as u32, row))?,
            reads: Some(list(fields, |[oid]| oid as u32)?).filter(|_| is_serializable != 0),
            state: PreparedState {
                catalog: fields.byte_string(bytes.len(), "catalog state")?.to_vec(),
                change_log: fields.byte_string(bytes.len(), "change log state")?.to_vec(),
            },
            blocks: blocks(fields)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_read_back_and_a_truncated_one_is_refused() {
        let database = DatabaseNumber::FIRST;
        let record = Record {
            info: PreparedInfo { gid: "größe".to_owned(), id: TxId(7), database: 5, owner: 10, time: -1 },
            subs: vec![TxId(8), TxId(1 << 40)],
            locks: vec![
                (LockKey::Table(database, 20_000), 0b100),
                (LockKey::Row(database, 20_000, 3), 0b1000),
                (LockKey::Advisory(database, true, u64::MAX), 0b11),
            ],
            blocks: Vec::new(),
            moves: vec![(TxId(8), 20_000, 3)],
            reads: Some(Vec::new()),
            state: PreparedState { catalog: vec![1, 2], change_log: vec![3] },
        };
        let bytes = record.encode();
        assert_eq!(Record::decode(TxId(7), &bytes).unwrap(), record);
        assert!((0..bytes.len()).all(|len| Record::decode(TxId(7), &bytes[..len]).is_err()));
        let mut locks = BlockLocks { versions: Some(PageId(9)), ..BlockLocks::default() };
        locks.insert(77, 0b10);
        let record = Record { blocks: vec![(Block { database, table: 20_000, number: 3 }, locks)], ..record };
        assert_eq!(Record::decode(TxId(7), &record.encode()).unwrap(), record);
    }
}
