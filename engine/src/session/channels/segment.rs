//! Segments of the notification queue, each of which is in memory or in a temporary file.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use sextant_resources::sync::Mutex;
use sextant_tables::spill::{Budget, Run, Spill, SpillFile};
use sextant_values::{SqlError, SqlResult};

/// The memory that a notification uses in addition to its text.
const OVERHEAD_BYTES: usize = 128;
/// The size of a stored notification in addition to its text.
const HEADER_BYTES: usize = 13;
const BLOCK_BYTES: usize = 256 << 10;

/// A database's OID and a channel's name. Notifications do not cross databases.
pub(super) type Channel = (u32, String);

#[derive(Debug, PartialEq, Eq, Hash)]
pub(crate) struct Notification {
    /// The process ID of the notifying session.
    pub(super) process: i32,
    pub(super) channel: Channel,
    pub(super) payload: String,
}

impl Notification {
    fn text_bytes(&self) -> usize {
        self.channel.1.len() + self.payload.len()
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.text_bytes() + OVERHEAD_BYTES
    }

    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.process.to_le_bytes());
        out.extend_from_slice(&self.channel.0.to_le_bytes());
        out.push(self.channel.1.len() as u8);
        out.extend_from_slice(self.channel.1.as_bytes());
        out.extend_from_slice(self.payload.as_bytes());
    }

    pub(super) fn decode(record: &[u8]) -> Option<Notification> {
        let (process, rest) = record.split_first_chunk()?;
        let (database, rest) = rest.split_first_chunk()?;
        let (len, text) = rest.split_first()?;
        let (channel, payload) = std::str::from_utf8(text).ok()?.split_at_checked(usize::from(*len))?;
        let channel = (u32::from_le_bytes(*database), channel.to_owned());
        Some(Notification { process: i32::from_le_bytes(*process), channel, payload: payload.to_owned() })
    }
}

/// Bytes that count toward a total until this value is dropped.
struct Charge {
    total: Arc<AtomicUsize>,
    bytes: AtomicUsize,
}

impl Charge {
    fn to(total: &Arc<AtomicUsize>) -> Charge {
        Charge { total: total.clone(), bytes: AtomicUsize::new(0) }
    }

    /// Adds to the charge, and returns its new size.
    fn add(&self, bytes: usize) -> usize {
        self.total.fetch_add(bytes, Relaxed);
        self.bytes.fetch_add(bytes, Relaxed) + bytes
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        self.total.fetch_sub(*self.bytes.get_mut(), Relaxed);
    }
}

/// A temporary file, which is deleted with the last of its segments.
pub(super) struct SegmentFile {
    file: SpillFile,
    charge: Charge,
}

impl SegmentFile {
    pub(super) fn new(spill: &Arc<Spill>, disk_bytes: &Arc<AtomicUsize>) -> SqlResult<SegmentFile> {
        let file = Budget::new(spill, BLOCK_BYTES).create_file_with_block_size(BLOCK_BYTES)?;
        Ok(SegmentFile { file, charge: Charge::to(disk_bytes) })
    }

    pub(super) fn bytes(&self) -> usize {
        self.charge.bytes.load(Relaxed)
    }
}

enum Contents {
    Memory(Vec<Arc<Notification>>, Charge),
    File(Arc<SegmentFile>, Run),
}

/// Consecutive notifications, shared by the listeners that have yet to receive some of them.
pub(super) struct Segment(Mutex<Contents>);

impl Segment {
    pub(super) fn new(memory_bytes: &Arc<AtomicUsize>) -> Segment {
        Segment(Mutex::new(Contents::Memory(Vec::new(), Charge::to(memory_bytes))))
    }

    /// Appends a notification to a segment that is not full. Returns its position, and the segment's size in bytes.
    pub(super) fn push(&self, notification: Arc<Notification>) -> (usize, usize) {
        let Contents::Memory(all, charge) = &mut *self.0.lock() else {
            unreachable!("only a full segment is moved to a file")
        };
        let bytes = charge.add(notification.memory_bytes());
        all.push(notification);
        (all.len() - 1, bytes)
    }

    pub(super) async fn move_to(&self, file: Arc<SegmentFile>) -> SqlResult<()> {
        let all = match &*self.0.lock() {
            Contents::Memory(all, _) => all.clone(),
            Contents::File(..) => return Ok(()),
        };
        let run = file.file.write_run(&all, |one, out| one.encode(out)).await?;
        file.charge.add(all.iter().map(|one| one.text_bytes() + HEADER_BYTES).sum());
        *self.0.lock() = Contents::File(file, run);
        Ok(())
    }

    pub(super) fn read(&self, positions: Range<usize>) -> SqlResult<Vec<Arc<Notification>>> {
        let mut reader = match &*self.0.lock() {
            Contents::Memory(all, _) => return Ok(all[positions].to_vec()),
            Contents::File(file, run) => file.file.reader(run.clone()),
        };
        let mut found = Vec::with_capacity(positions.len());
        for position in 0..positions.end {
            let record = reader.next_now()?;
            if position >= positions.start {
                let damaged = || SqlError::corrupt("a temporary file of the NOTIFY queue is corrupt");
                found.push(Arc::new(record.and_then(Notification::decode).ok_or_else(damaged)?));
            }
        }
        Ok(found)
    }
}
