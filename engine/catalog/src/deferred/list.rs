//! Lists of pending checks that spill to a temporary file, and their merge in queue order.
//!
//! A check refers to bound definitions, which cannot be written to a file. So the first check with each definition stays in memory
//! as a *template*, and a record has a position, the number of a template, and the check's own values.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use sextant_tables::spill::{Run, RunReader, SpillFile};
use sextant_values::SqlResult;

use super::{PendingCheck, unreadable};

/// The size at which a batch of checks that are read back ends.
const BATCH_BYTES: usize = 256 << 10;

/// A check with its position in the queue.
type Queued = (usize, Arc<dyn PendingCheck>);

#[derive(Clone)]
struct SpilledRun {
    file: SpillFile,
    run: Run,
    first_position: usize,
    /// The records from this position on were rolled back.
    end_position: usize,
}

/// Checks in ascending positions: first those on disk, then those in memory.
#[derive(Clone, Default)]
pub(super) struct CheckList {
    templates: Vec<Queued>,
    runs: VecDeque<SpilledRun>,
    recent: VecDeque<Queued>,
}

impl CheckList {
    pub(super) fn push(&mut self, position: usize, check: Arc<dyn PendingCheck>) {
        self.recent.push_back((position, check));
    }

    pub(super) fn first_position(&self) -> Option<usize> {
        self.runs.front().map(|run| run.first_position).or(self.recent.front().map(|(position, _)| *position))
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.recent.iter().map(|(_, check)| check.memory_bytes()).sum()
    }

    /// Removes the checks from position `end` on. Returns the bytes freed.
    pub(super) fn truncate(&mut self, end: usize) -> usize {
        self.templates.retain(|(position, _)| *position < end);
        self.runs.truncate(self.runs.partition_point(|run| run.first_position < end));
        if let Some(last) = self.runs.back_mut() {
            last.end_position = last.end_position.min(end);
        }
        let kept = self.recent.partition_point(|(position, _)| *position < end);
        self.recent.drain(kept..).map(|(_, check)| check.memory_bytes()).sum()
    }

    /// Moves the checks in memory to `file`. Returns the bytes freed.
    pub(super) async fn spill(&mut self, file: &SpillFile) -> SqlResult<usize> {
        let Some(&(first_position, _)) = self.recent.front() else { return Ok(0) };
        // The list changes only after the write, which may fail or be cancelled.
        let (mut templates, mut writer) = (self.templates.clone(), file.writer());
        for n in 0..self.recent.len() {
            if writer.push(|out| encode(&self.recent[n], &mut templates, out)) {
                writer.flush().await?;
            }
        }
        let (run, freed) = (writer.finish().await?, self.memory_bytes());
        self.runs.push_back(SpilledRun { file: file.clone(), run, first_position, end_position: usize::MAX });
        (self.templates, self.recent) = (templates, VecDeque::new());
        Ok(freed)
    }
}

fn encode((position, check): &Queued, templates: &mut Vec<Queued>, out: &mut Vec<u8>) {
    let similar = templates.iter().rposition(|(_, template)| check.encode_against(&**template, out));
    out.extend_from_slice(&(similar.unwrap_or(templates.len()) as u32).to_le_bytes());
    out.extend_from_slice(&position.to_le_bytes());
    if similar.is_none() {
        templates.push((*position, check.clone()));
    }
}

/// Decodes a record, unless its position is `end` or later.
fn decode(record: &[u8], templates: &[Queued], end: usize) -> SqlResult<Option<Queued>> {
    let (rest, position) = record.split_last_chunk().ok_or_else(unreadable)?;
    let (bytes, number) = rest.split_last_chunk().ok_or_else(unreadable)?;
    let position = usize::from_le_bytes(*position);
    if position >= end {
        return Ok(None);
    }
    let (own, template) = templates.get(u32::from_le_bytes(*number) as usize).ok_or_else(unreadable)?;
    Ok(Some((position, if *own == position { template.clone() } else { template.decode_similar(bytes)? })))
}

/// Returns the checks of several lists in queue order.
pub(super) fn merge(lists: Vec<CheckList>) -> Vec<Arc<dyn PendingCheck>> {
    if let Some((_, example)) = lists.iter().find_map(|list| list.templates.first()).cloned() {
        return vec![Arc::new(SpilledChecks { lists, example })];
    }
    let mut all: Vec<Queued> = lists.into_iter().flat_map(|list| list.recent).collect();
    all.sort_by_key(|(position, _)| *position);
    all.into_iter().map(|(_, check)| check).collect()
}

/// A series of due checks, some of which are on disk.
pub struct SpilledChecks {
    lists: Vec<CheckList>,
    example: Arc<dyn PendingCheck>,
}

impl PendingCheck for SpilledChecks {
    fn constraint(&self) -> u32 {
        self.example.constraint()
    }

    fn table(&self) -> u32 {
        self.example.table()
    }
}

impl SpilledChecks {
    #[must_use]
    pub fn reader(&self) -> SpilledCheckReader {
        let start = |list: &CheckList| {
            Some((list.first_position()?, Box::new(Cursor { list: list.clone(), reader: None, head: None })))
        };
        SpilledCheckReader { cursors: self.lists.iter().filter_map(start).collect() }
    }
}

/// The unread part of a list.
struct Cursor {
    list: CheckList,
    /// The current run, with its end position.
    reader: Option<(RunReader, usize)>,
    /// The next check. It is `None` until the list's turn comes.
    head: Option<Arc<dyn PendingCheck>>,
}

impl Cursor {
    async fn next(&mut self) -> SqlResult<Option<Queued>> {
        loop {
            if let Some((reader, end)) = &mut self.reader
                && let Some(record) = reader.next().await?
                && let Some(queued) = decode(record, &self.list.templates, *end)?
            {
                return Ok(Some(queued));
            }
            self.reader =
                self.list.runs.pop_front().map(|next| (next.file.reader(next.run), next.end_position));
            if self.reader.is_none() {
                return Ok(self.list.recent.pop_front());
            }
        }
    }
}

/// Reads [`SpilledChecks`] in queue order.
pub struct SpilledCheckReader {
    /// The lists by the position of their next check.
    cursors: BTreeMap<usize, Box<Cursor>>,
}

impl SpilledCheckReader {
    /// Returns the next checks, or `None` after the last.
    pub async fn next_batch(&mut self) -> SqlResult<Option<Vec<Arc<dyn PendingCheck>>>> {
        let (mut batch, mut bytes) = (Vec::new(), 0);
        while bytes < BATCH_BYTES
            && let Some((_, mut cursor)) = self.cursors.pop_first()
        {
            if let Some(check) = cursor.head.take() {
                bytes += check.memory_bytes();
                batch.push(check);
            }
            if let Some((position, check)) = cursor.next().await? {
                cursor.head = Some(check);
                self.cursors.insert(position, cursor);
            }
        }
        Ok((!batch.is_empty()).then_some(batch))
    }
}
