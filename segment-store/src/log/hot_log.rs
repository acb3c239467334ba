//! Chooses the position of the next write group (file, offset, sequence number) and builds the group from queued entries. It does
//! no I/O: the log writer writes the buffers, one at a time.

use std::collections::{BTreeMap, VecDeque};

use crate::core::{DeferredReply, Entry, LogAddress, ReplyAddress};
use crate::disk::{ALIGN, AlignedBuf, FileId, SLAB_BYTES, SlabAllocator};

use super::layout::{FILE_HEADER, GROUP_HEADER};
use super::{FileHeader, GroupHeader, LogIdentity};

/// The maximum payload of a write group, unless its first entry is larger. The limit bounds how long the next
/// append waits, and lets a group be applied while it is still in the CPU cache. Two groups fill one memory
/// slab.
pub(crate) const GROUP_BYTES_MAX: usize = SLAB_BYTES / 2 - FILE_HEADER - GROUP_HEADER;

/// An entry that is queued for the log, or a reply that is sent only after its volume's earlier entries are durable.
#[derive(Debug)]
pub struct QueuedWrite {
    /// The entry to write.
    pub entry: Option<Entry>,
    /// The reply to send once the entry and everything before it are durable.
    pub answer: Option<(ReplyAddress, DeferredReply)>,
}

/// A position in the hot log, such as where the next write group goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogPosition {
    /// The log file number.
    pub file: u32,
    /// The byte offset in the file. It is below the first group's offset until the file header has been written.
    pub offset: u64,
    /// The group's sequence number.
    pub sequence: u64,
}

impl LogPosition {
    /// Converts the position to a log address.
    #[must_use]
    pub fn address(self) -> LogAddress {
        LogAddress::new(self.file, self.offset as u32)
    }
}

/// A write group: queued entries encoded for one durable write to the log.
#[derive(Debug)]
pub struct WriteGroup {
    /// The log file to write to.
    pub file: FileId,
    /// The byte offset in the file.
    pub offset: u64,
    /// The bytes to write.
    pub buffer: AlignedBuf,
    /// Where the buffer starts in the log.
    pub start: LogAddress,
    /// The group's items in order, each with the log address of its entry.
    pub members: Vec<(QueuedWrite, LogAddress)>,
    /// The log position after this group.
    next: LogPosition,
}

/// The log writer's next unit of work, taken from the queue.
#[derive(Debug)]
pub enum PreparedWrite {
    /// A group to write.
    Group(WriteGroup),
    /// No entries, only replies, which can be sent now.
    Replies(Vec<QueuedWrite>),
}

/// The error for an entry that does not fit in the remaining space of the available log files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogFull;

/// The hot log's files and its current write position.
#[derive(Debug)]
pub struct HotLog {
    identity: LogIdentity,
    file_bytes: u64,
    /// The files with retained log, and the empty files after the active one.
    files: BTreeMap<u32, FileId>,
    /// The sequence number of the first write group in each file that holds log.
    first_sequences: BTreeMap<u32, u64>,
    first_file: u32,
    next: LogPosition,
    /// The size of the active file. It may be smaller than the configured size if the file was created under
    /// a different setting.
    active_bytes: u64,
    /// Whether an entry is waiting for a new log file because it did not fit.
    needs_file: bool,
    memory: SlabAllocator,
}

impl HotLog {
    /// Creates a log that continues at `next`. `files` must include the file of `next`, whose size is `active_bytes`.
    #[must_use]
    pub fn new(
        identity: LogIdentity,
        file_bytes: u64,
        files: BTreeMap<u32, FileId>,
        first_sequences: BTreeMap<u32, u64>,
        next: LogPosition,
        active_bytes: u64,
    ) -> HotLog {
        let first_file = files.first_key_value().map_or(next.file, |(number, _)| *number);
        let active_bytes = active_bytes.min(file_bytes);
        let memory = SlabAllocator::default();
        HotLog {
            identity,
            file_bytes,
            files,
            first_sequences,
            first_file,
            next,
            active_bytes,
            needs_file: false,
            memory,
        }
    }

    /// Returns the handle of log file `number`.
    #[must_use]
    pub fn file(&self, number: u32) -> Option<FileId> {
        self.files.get(&number).copied()
    }

    /// Returns the position of the next write group.
    #[must_use]
    pub fn position(&self) -> LogPosition {
        self.next
    }

    /// Returns the number of open log files: retained, freed but still readable, and preallocated.
    #[must_use]
    pub fn file_count(&self) -> usize {
        self.files.len()
    }

    /// Returns the number of preallocated empty files after the active one.
    #[must_use]
    pub fn spare_file_count(&self) -> usize {
        self.files.range(self.next.file + 1..).count()
    }

    /// Returns the number for the next new log file.
    #[must_use]
    pub fn next_file_number(&self) -> u32 {
        self.files.last_key_value().map_or(1, |(number, _)| number + 1)
    }

    /// Adds an empty file, whose number is [`HotLog::next_file_number`].
    pub fn add_spare(&mut self, number: u32, file: FileId) {
        self.files.insert(number, file);
        self.needs_file = false;
    }

    /// Whether an entry is waiting for a new log file.
    #[must_use]
    pub fn needs_file(&self) -> bool {
        self.needs_file
    }

    /// Returns how many bytes of the next file should be zero-filled by now. The whole file is due when the active file is half
    /// full.
    #[must_use]
    pub fn zero_fill_target(&self) -> u64 {
        if self.needs_file {
            return self.file_bytes;
        }
        let part = u128::from(self.file_bytes) * 2 * u128::from(self.next.offset);
        u64::try_from(part / u128::from(self.active_bytes.max(1))).unwrap_or(u64::MAX)
    }

    /// Returns the number of the oldest retained log file.
    #[must_use]
    pub fn first_file(&self) -> u32 {
        self.first_file
    }

    /// Returns the total size of the files that hold log, in bytes.
    #[must_use]
    pub fn bytes_used(&self) -> u64 {
        self.bytes_used_from_file(self.first_file)
    }

    /// Returns the total size, in bytes, of the files at or after `first` that hold log.
    #[must_use]
    pub fn bytes_used_from_file(&self, first: u32) -> u64 {
        let first = first.max(self.first_file).min(self.next.file);
        let full = self.files.range(first..self.next.file).count() as u64;
        full * self.file_bytes + self.next.offset
    }

    /// Returns the sequence number of a file's first write group.
    #[must_use]
    pub fn first_sequence(&self, number: u32) -> Option<u64> {
        self.first_sequences.get(&number).copied()
    }

    /// Frees the log below file `first` and returns those files. They stay readable until [`HotLog::remove_file`] is called.
    pub fn free_below(&mut self, first: u32) -> Vec<(u32, FileId)> {
        let freed = self.files.range(self.first_file..first).map(|(number, file)| (*number, *file)).collect();
        self.first_file = self.first_file.max(first);
        freed
    }

    /// Removes a freed file from the log.
    pub fn remove_file(&mut self, number: u32) {
        self.files.remove(&number);
        self.first_sequences.remove(&number);
    }

    /// Returns the bytes of log that the active file and the empty ones after it can still take.
    pub(crate) fn capacity(&self) -> u64 {
        self.room() as u64 + self.spare_file_count() as u64 * self.file_bytes
    }

    /// Makes the next entry begin a new file, if `number` is the active file.
    pub(crate) fn close_active_file(&mut self, number: u32) {
        if self.next.file == number {
            self.active_bytes = self.next.offset;
        }
    }

    fn room(&self) -> usize {
        let start = self.next.offset.max(FILE_HEADER as u64);
        let left = self.active_bytes.saturating_sub(start) as usize;
        (left / ALIGN * ALIGN).saturating_sub(GROUP_HEADER)
    }

    /// Builds the next group from the front of the queue, with as many entries as fit.
    pub fn prepare(&mut self, queue: &mut VecDeque<QueuedWrite>) -> Result<PreparedWrite, LogFull> {
        let first = queue.iter().find_map(|queued| queued.entry.as_ref());
        let Some(first) = first else {
            return Ok(PreparedWrite::Replies(queue.drain(..).collect()));
        };
        if first.encoded_len() > self.room() {
            if !self.files.contains_key(&(self.next.file + 1)) {
                self.needs_file = true;
                return Err(LogFull);
            }
            self.next.file += 1;
            self.next.offset = 0;
            self.active_bytes = self.file_bytes;
            if first.encoded_len() > self.room() {
                return Err(LogFull);
            }
        }
        Ok(PreparedWrite::Group(self.gather(queue)))
    }

    fn gather(&mut self, queue: &mut VecDeque<QueuedWrite>) -> WriteGroup {
        let room = self.room();
        let (mut payload, mut taken, mut entries) = (0, 0, 0);
        for queued in queue.iter() {
            let len = queued.entry.as_ref().map_or(0, Entry::encoded_len);
            let most = if payload == 0 { room } else { room.min(GROUP_BYTES_MAX) };
            if payload + len > most {
                break;
            }
            payload += len;
            taken += 1;
            entries += u32::from(len > 0);
        }
        let LogPosition { file, offset, sequence } = self.next;
        let head = if offset == 0 { FILE_HEADER } else { 0 };
        let mut buffer = self.memory.allocate(head + GROUP_HEADER + payload);
        if head > 0 {
            let header = FileHeader { identity: self.identity, number: file, first_sequence: sequence };
            header.encode(&mut buffer);
        }
        let start = LogAddress::new(file, offset as u32);
        let mut at = head + GROUP_HEADER;
        let mut members = Vec::with_capacity(taken);
        for queued in queue.drain(..taken) {
            let address = start.advance((at + Entry::HEADER_SIZE) as u32);
            if let Some(entry) = &queued.entry {
                entry.encode(&mut |bytes| {
                    buffer[at..at + bytes.len()].copy_from_slice(bytes);
                    at += bytes.len();
                });
            }
            members.push((queued, address));
        }
        buffer[at..].fill(0);
        let node = self.identity.node;
        let header = GroupHeader { payload: payload as u32, sequence, node, file, entries };
        header.encode(&mut buffer[head..]);
        let next = LogPosition { file, offset: offset + buffer.len() as u64, sequence: sequence + 1 };
        WriteGroup { file: self.files[&file], offset, buffer, start, members, next }
    }

    /// Advances the end of the log past a durable group.
    pub fn advance_past(&mut self, group: &WriteGroup) {
        self.first_sequences.entry(group.start.file()).or_insert(self.next.sequence);
        self.next = group.next;
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::patch::Patch;
    use sextant_redo::{Batch, BatchBuilder, Lsn, Mtr, PAGE_SIZE, PageId, RecordLinks, VolumeEpoch};

    use super::*;
    use crate::testing::SEGMENT;

    /// Builds a batch of about `bytes` bytes.
    fn batch(bytes: usize) -> Batch {
        let mut builder = BatchBuilder::new(SEGMENT, VolumeEpoch(1));
        let (mut mtr, body, mut next) = (Mtr::new(), [7; PAGE_SIZE - 24], Lsn(1));
        while builder.len() < bytes {
            mtr.clear();
            let page = mtr.add_page(PageId(next.0), Lsn::ZERO);
            mtr.patch(page, Patch::Image { body: &body });
            let before = Lsn(next.0 - 1);
            let links = RecordLinks { lsn: next, prev_volume: before, prev_pg: before, is_cpl: true };
            builder.push(links, &mtr.changes()[0]);
            next = next.advance(1);
        }
        Batch::decode(&builder.seal(Lsn::ZERO, Lsn::ZERO).1).expect("valid")
    }

    #[test]
    fn a_group_has_a_bound_that_one_entry_may_pass() {
        let identity = LogIdentity { cluster: sextant_redo::ClusterId(1), node: sextant_redo::NodeId(1) };
        let next = LogPosition { file: 1, offset: 0, sequence: 1 };
        let files = BTreeMap::from([(1, FileId(0))]);
        let mut log = HotLog::new(identity, 64 << 20, files, BTreeMap::new(), next, 64 << 20);
        let entry = |bytes: usize| QueuedWrite { entry: Some(Entry::Batch(batch(bytes))), answer: None };
        let sizes = [3 << 20, 64 << 10, 600 << 10, 600 << 10, 64 << 10];
        let mut queue: VecDeque<QueuedWrite> = sizes.into_iter().map(entry).collect();
        let mut groups = Vec::new();
        while !queue.is_empty() {
            let Ok(PreparedWrite::Group(group)) = log.prepare(&mut queue) else { panic!("a group") };
            groups.push(group.members.len());
            log.advance_past(&group);
        }
        assert_eq!(groups, [1, 2, 2]);
    }

    #[test]
    fn the_next_file_is_due_with_the_active_one_and_at_once_when_log_waits_for_it() {
        let identity = LogIdentity { cluster: sextant_redo::ClusterId(1), node: sextant_redo::NodeId(1) };
        let log = |offset, active_bytes| {
            let next = LogPosition { file: 1, offset, sequence: 1 };
            let files = BTreeMap::from([(1, FileId(0))]);
            HotLog::new(identity, 64 << 20, files, BTreeMap::new(), next, active_bytes)
        };
        assert_eq!(log(0, 64 << 20).zero_fill_target(), 0);
        assert_eq!(log(16 << 20, 64 << 20).zero_fill_target(), 32 << 20);
        assert_eq!(log(32 << 20, 64 << 20).zero_fill_target(), 64 << 20);
        // A shorter active file fills up sooner, so the next file must be zero-filled faster.
        assert_eq!(log(1 << 20, 4 << 20).zero_fill_target(), 32 << 20);
        let mut full = log(0, ALIGN as u64);
        let entry = Entry::Dropped(SEGMENT);
        let mut queue = VecDeque::from([QueuedWrite { entry: Some(entry), answer: None }]);
        assert!(full.prepare(&mut queue).is_err());
        assert_eq!(full.zero_fill_target(), 64 << 20);
        full.add_spare(2, FileId(1));
        assert_eq!(full.zero_fill_target(), 0);
    }
}
