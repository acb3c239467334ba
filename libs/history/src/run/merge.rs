//! A k-way merge of the entries of several runs. It is a state machine that requests the bytes it needs instead of doing I/O, so
//! it can run on any thread.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;

use bytes::Bytes;
use sextant_redo::{Lsn, PageId};

use super::{Entry, EntryKind, RUN_HEADER_SIZE, Run, RunError, RunHeader, TimeTableEntry};

/// The compressed bytes that a merge buffers, unless it has very many runs.
const BUFFERED_BYTES: u64 = 32 << 20;
/// The bounds of the compressed bytes read from a run per request, unless a single chunk is larger.
const SPAN: (u64, u64) = (256 << 10, 1 << 20);

/// The result of one [`Merge::next_step`]: an entry, a read request, or the end.
#[derive(Debug)]
pub enum MergeStep {
    /// The next entry in order of page, LSN and kind. An image that several runs contain is returned once.
    Entry(Entry),
    /// Read this byte range and pass it to [`Merge::supply_input`].
    Read(ReadRequest),
    /// All entries have been returned.
    End,
}

/// A byte range of a run that the caller must read for the merge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadRequest {
    /// The index of the run among the merge's inputs.
    pub run: usize,
    /// The run's object name.
    pub object: String,
    /// The byte range within the object.
    pub range: Range<u64>,
}

/// A sorted merge of several runs. Each run uses up to about 1 MiB of memory.
pub struct Merge {
    parts: Vec<Part>,
    /// The runs that have no entry in `heads` and may need more bytes.
    hungry: Vec<usize>,
    /// A min-heap with the key of each run's next entry.
    heads: BinaryHeap<Reverse<(PageId, Lsn, EntryKind, usize)>>,
    /// The entries for the keys in `heads`, indexed by run.
    waiting: Vec<Option<Entry>>,
    last: Option<(PageId, Lsn, EntryKind)>,
}

impl std::fmt::Debug for Merge {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Merge({} runs, behind {:?})", self.parts.len(), self.last)
    }
}

impl Merge {
    #[must_use]
    pub fn new(runs: Vec<Run>) -> Merge {
        Merge {
            hungry: (0..runs.len()).collect(),
            waiting: runs.iter().map(|_| None).collect(),
            parts: runs.into_iter().map(Part::new).collect(),
            heads: BinaryHeap::new(),
            last: None,
        }
    }

    /// Returns the next entry, or the read that is needed to produce it.
    pub fn next_step(&mut self) -> Result<MergeStep, RunError> {
        loop {
            while let Some(at) = self.hungry.pop() {
                let span = (BUFFERED_BYTES / self.parts.len() as u64).clamp(SPAN.0, SPAN.1);
                if let Some((object, range)) = self.parts[at].ask(span) {
                    return Ok(MergeStep::Read(ReadRequest { run: at, object, range }));
                }
            }
            let Some(Reverse((page, lsn, kind, at))) = self.heads.pop() else { return Ok(MergeStep::End) };
            let entry = self.waiting[at].take();
            self.advance(at)?;
            // Skip a duplicate image: several runs may hold the same image of an unchanged page.
            let again = kind == EntryKind::Image && self.last == Some((page, lsn, kind));
            if let Some(entry) = entry.filter(|_| !again) {
                self.last = Some(entry.key());
                return Ok(MergeStep::Entry(entry));
            }
        }
    }

    /// Supplies the bytes requested for a run. Returns the run's header on the first call for that run.
    pub fn supply_input(&mut self, run: usize, bytes: &Bytes) -> Result<Option<RunHeader>, RunError> {
        let header = self.parts[run].take(bytes)?;
        self.advance(run)?;
        Ok(header)
    }

    /// Returns the concatenated time tables of all runs, retaining only the first entry where a second repeats.
    #[must_use]
    pub fn time_table(&self) -> Vec<TimeTableEntry> {
        let mut seconds: Vec<_> = self.parts.iter().flat_map(|part| part.run.time_table()).copied().collect();
        seconds.dedup_by_key(|at| at.second);
        seconds
    }

    /// Pushes a run's next entry onto the heap, or marks the run as needing more bytes.
    fn advance(&mut self, at: usize) -> Result<(), RunError> {
        match self.parts[at].next_entry()? {
            Some(entry) => {
                let (page, lsn, kind) = entry.key();
                self.heads.push(Reverse((page, lsn, kind, at)));
                self.waiting[at] = Some(entry);
            }
            None => self.hungry.push(at),
        }
        Ok(())
    }
}

/// The read state of one input run.
struct Part {
    run: Run,
    /// Whether the header has been requested.
    begun: bool,
    /// The chunks requested last. The next read starts after them.
    asked: Range<usize>,
    /// The requested chunks that are not decompressed yet, and their bytes.
    packed: (Range<usize>, Bytes),
    entries: std::vec::IntoIter<Entry>,
}

impl Part {
    fn new(run: Run) -> Part {
        let entries = Vec::new().into_iter();
        Part { run, begun: false, asked: 0..0, packed: (0..0, Bytes::new()), entries }
    }

    /// Returns the next range to read, or `None` at the end of the run. The first range includes the header.
    fn ask(&mut self, span: u64) -> Option<(String, Range<u64>)> {
        let (start, chunks) = (self.asked.end, self.run.chunk_count());
        if start == chunks && self.begun {
            return None;
        }
        let mut end = (start + 1).min(chunks);
        while end < chunks
            && self.run.byte_range(start..end + 1).end - self.run.byte_range(start..end).start <= span
        {
            end += 1;
        }
        self.asked = start..end;
        let mut place = self.run.byte_range(start..end);
        if !std::mem::replace(&mut self.begun, true) {
            place = 0..place.end.max(RUN_HEADER_SIZE as u64);
        }
        Some((self.run.object().to_owned(), place))
    }

    /// Accepts the requested bytes, and returns the header if they include it.
    fn take(&mut self, bytes: &Bytes) -> Result<Option<RunHeader>, RunError> {
        let (mut header, mut skip) = (None, 0);
        if self.asked.start == 0 {
            let fault = |fault| RunError { object: self.run.object().to_owned(), fault };
            header = Some(RunHeader::decode(bytes).map_err(fault)?);
            skip = RUN_HEADER_SIZE;
        }
        self.packed = (self.asked.clone(), bytes.slice(skip.min(bytes.len())..));
        Ok(header)
    }

    /// Returns the next entry from the buffered bytes, or `None` if they are used up.
    fn next_entry(&mut self) -> Result<Option<Entry>, RunError> {
        loop {
            if let Some(entry) = self.entries.next() {
                return Ok(Some(entry));
            }
            let (chunks, bytes) = &mut self.packed;
            if chunks.start == chunks.end {
                return Ok(None);
            }
            let one = chunks.start..chunks.start + 1;
            let place = self.run.byte_range(one.clone());
            let len = ((place.end - place.start) as usize).min(bytes.len());
            self.entries = self.run.decode(one, &bytes.split_to(len))?.into_iter();
            chunks.start += 1;
        }
    }
}
