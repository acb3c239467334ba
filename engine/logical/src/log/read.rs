//! Reads the transactions of one database from the change log, in commit order.

use std::collections::{BTreeMap, VecDeque};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use sextant_redo::Lsn;
use sextant_redo::codec::{DecodeError, Reader as Fields};
use sextant_tables::txn::{Outcome, TxId};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::append::read_pieces;
use super::segment::{self, EntryKey, EntryKind, Segment, description_key};
use super::{ChangeLog, storage_error};
use crate::description::TableDescription;
use crate::record::{DescribedTable, damaged};

/// The amount of entries that one scan collects.
const SCAN_BYTES: usize = 256 << 10;
/// The number of pieces that one scan passes.
const SCAN_PIECES: usize = 64;
/// The number of table descriptions above which the cache is emptied.
const DESCRIPTIONS_MAX: usize = 10_000;
/// The time for which a reader lets commits accumulate, so that a busy database wakes it once for many.
const BATCH_DELAY: Duration = Duration::from_millis(4);
/// The interval at which a reader follows the volume's log while no change is captured.
const IDLE_POLL: Duration = Duration::from_millis(100);

/// A committed transaction.
pub(crate) struct Committed {
    pub(crate) id: TxId,
    /// The commit LSN.
    pub(crate) end: Lsn,
    /// The commit time in microseconds since 2000-01-01 UTC.
    pub(crate) time: i64,
    /// The position and the valid length of each piece that has not been read.
    pieces: VecDeque<(Lsn, usize)>,
    /// The position and the changes of the last entry, until they have been read.
    last: Option<(Lsn, Vec<u8>)>,
}

/// The result of one search for the next transaction.
pub(crate) enum Search {
    Found(Committed),
    /// A bounded part of the log has been scanned, and more is durable.
    Unfinished,
    /// No other durable transaction has committed at or below the limit.
    CaughtUp,
}

/// Consecutive changes of a transaction.
pub(crate) struct Records {
    pub(crate) tables: Vec<DescribedTable>,
    pub(crate) bytes: Vec<u8>,
}

pub(crate) struct Reader {
    log: Arc<ChangeLog>,
    database: u32,
    /// The position below which all entries have been scanned.
    cursor: Lsn,
    /// The LSN up to which all commits have been returned or were not wanted.
    position: Lsn,
    /// The scanned transactions that have not been returned, by commit LSN.
    pending: BTreeMap<Lsn, Committed>,
    descriptions: foldhash::HashMap<u64, Arc<TableDescription>>,
}

fn reclaimed() -> SqlError {
    SqlError::new(
        sqlstate::OBJECT_NOT_IN_STATE,
        "the requested changes have already been removed from the change log",
    )
}

impl Committed {
    /// Parses a transaction's last entry. Returns `None` if it belongs to another database.
    fn parse(key: EntryKey, end: Lsn, entry: &[u8], database: u32) -> Result<Option<Committed>, DecodeError> {
        let mut fields = Fields::new(entry);
        if fields.varint()? != u64::from(database) {
            return Ok(None);
        }
        let (time, pieces) = (fields.u64()?.cast_signed(), read_pieces(&mut fields)?.into());
        Ok(Some(Committed {
            id: key.txn,
            end,
            time,
            pieces,
            last: Some((key.position, fields.bytes(fields.remaining())?.to_vec())),
        }))
    }

    /// Whether all changes have been read.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.last.is_none()
    }
}

impl Reader {
    /// Starts to read the commits above `from`.
    pub(crate) fn new(log: Arc<ChangeLog>, database: u32, from: Lsn) -> SqlResult<Reader> {
        let cursor = log.state.lock().scan_start(from).ok_or_else(reclaimed)?;
        Ok(Reader {
            log,
            database,
            cursor,
            position: from,
            pending: BTreeMap::new(),
            descriptions: foldhash::HashMap::default(),
        })
    }

    pub(crate) fn position(&self) -> Lsn {
        self.position
    }

    /// Looks for the next durable transaction that committed at or below `upto`.
    pub(crate) async fn next(&mut self, upto: Lsn) -> SqlResult<Search> {
        for may_scan in [true, false] {
            // A transaction that committed at or below the cursor has its last entry below it.
            let complete = self.cursor.min(upto);
            if let Some(first) = self.pending.first_entry().filter(|first| *first.key() <= complete) {
                self.position = *first.key();
                return Ok(Search::Found(first.remove()));
            }
            self.position = self.position.max(complete);
            let bound = self.log.settled_below().min(upto);
            if bound <= self.cursor {
                return Ok(Search::CaughtUp);
            }
            if may_scan {
                self.scan(bound).await?;
            }
        }
        Ok(Search::Unfinished)
    }

    /// Waits until there may be more to read.
    pub(crate) async fn wait(&self) {
        let committed = self.log.committed.notified();
        if self.log.last_commit.load(Relaxed) <= self.position.0 {
            let _ = tokio::time::timeout(IDLE_POLL, committed).await;
        }
        tokio::time::sleep(BATCH_DELAY).await;
    }

    /// Moves the cursor toward `bound`, and adds the committed transactions that it passes to `pending`.
    async fn scan(&mut self, bound: Lsn) -> SqlResult<()> {
        let (segment, segment_end) = self.log.segment_at(self.cursor)?;
        let (mut stop, mut bytes, mut pieces) = (bound.min(segment_end), 0, 0);
        let pool = self.log.txns.shared_pool();
        let mut entries: Vec<(EntryKey, Vec<u8>)> = Vec::new();
        let mut from = Some(EntryKey { position: self.cursor, txn: TxId(0), kind: EntryKind::Piece });
        while let Some(first) = from.take() {
            let collect = |key: &[u8], part: &[u8]| {
                let Some(key) = EntryKey::parse(key).filter(|key| key.position < stop) else {
                    return ControlFlow::Break(());
                };
                if key.kind == EntryKind::Piece {
                    pieces += 1;
                    if pieces > SCAN_PIECES
                        && entries.last().map_or(self.cursor, |(last, _)| last.position) < key.position
                    {
                        stop = key.position;
                        return ControlFlow::Break(());
                    }
                    from = Some(EntryKey { kind: EntryKind::Last, ..key });
                    return ControlFlow::Break(());
                }
                match entries.last_mut() {
                    Some((last, entry)) if *last == key => entry.extend_from_slice(part),
                    Some((last, _)) if bytes >= SCAN_BYTES && last.position < key.position => {
                        stop = key.position;
                        return ControlFlow::Break(());
                    }
                    _ => entries.push((key, part.to_vec())),
                }
                bytes += part.len();
                ControlFlow::Continue(())
            };
            segment::scan(&pool, segment.tree(), first.to_bytes(), collect).await.map_err(storage_error)?;
        }
        for (key, entry) in entries {
            // No transaction below the bound is still committing, so one that is in progress is being rolled back, or is
            // prepared and will write another last entry.
            if let Some(Outcome::Committed(end)) = self.log.txns.read_outcome(key.txn.0).await?
                && end > self.position
            {
                self.pending.extend(
                    Committed::parse(key, end, &entry, self.database).map_err(damaged)?.map(|txn| (end, txn)),
                );
            }
        }
        self.cursor = stop;
        Ok(())
    }

    /// Reads the next changes of a transaction that is not exhausted.
    pub(crate) async fn records(&mut self, txn: &mut Committed) -> SqlResult<Records> {
        let (position, mut bytes, valid) = match txn.pieces.pop_front() {
            Some((position, valid)) => {
                let key = EntryKey { position, txn: txn.id, kind: EntryKind::Piece }.to_bytes();
                let (segment, _) = self.log.segment_at(position)?;
                (
                    position,
                    segment.read(&self.log.txns.shared_pool(), &key).await.map_err(storage_error)?,
                    Some(valid),
                )
            }
            None => txn.last.take().map(|(position, bytes)| (position, bytes, None)).unwrap_or_default(),
        };
        let (mut fields, mut tables) = (Fields::new(&bytes), Vec::new());
        for _ in 0..fields.varint().map_err(damaged)? {
            let id = fields.u64().map_err(damaged)?;
            tables.push((id, self.description(id, position).await?));
        }
        let valid = valid.unwrap_or(fields.remaining());
        if valid > fields.remaining() {
            return Err(damaged("a piece of a transaction is incomplete"));
        }
        bytes.drain(..bytes.len() - fields.remaining());
        bytes.truncate(valid);
        Ok(Records { tables, bytes })
    }

    async fn description(&mut self, id: u64, position: Lsn) -> SqlResult<Arc<TableDescription>> {
        if let Some(known) = self.descriptions.get(&id) {
            return Ok(Arc::clone(known));
        }
        let (segment, _) = self.log.segment_at(position)?;
        let json =
            segment.read(&self.log.txns.shared_pool(), &description_key(id)).await.map_err(storage_error)?;
        if self.descriptions.len() >= DESCRIPTIONS_MAX {
            self.descriptions.clear();
        }
        Ok(Arc::clone(self.descriptions.entry(id).or_insert(Arc::new(TableDescription::parse(&json)?))))
    }
}

impl ChangeLog {
    /// Returns a durable position below which no entry will be added, and every entry's transaction has committed or failed.
    pub(super) fn settled_below(&self) -> Lsn {
        // An entry that starts after the VDL was read gets a position at or above it.
        let vdl = self.vdl();
        self.state.lock().committing.first().map_or(vdl, |(position, _)| vdl.min(*position))
    }

    /// Returns the segment whose range has `position`, and the end of that range. The segment is not freed while it is held.
    fn segment_at(&self, position: Lsn) -> SqlResult<(Arc<Segment>, Lsn)> {
        let state = self.state.lock();
        let n = state.segment_index(position).ok_or_else(reclaimed)?;
        Ok((Arc::clone(&state.segments[n]), state.segments.get(n + 1).map_or(Lsn::MAX, |next| next.start)))
    }
}
