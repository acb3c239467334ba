//! Merges runs into a new run. The merge is a state machine without I/O: it requests the bytes to read and returns the bytes to
//! write, so it can run on any thread.

use std::ops::Range;

use bytes::Bytes;
use sextant_redo::PageId;

use crate::archive::UPLOAD_PART_BYTES;
use crate::run::{
    Entry, FinishedRun, Merge, MergeStep, ReadError, ReadRequest, Replay, Run, RunError, RunHeader, RunId,
    RunWriter, SealTimes, WriteError,
};

/// A page needs an image if a merged run ends with this many bytes of its records. Such images add at most
/// half to the log.
const REPLAY_BYTES_MAX: usize = 16 * 1024;

/// An error while merging (folding) runs. The input runs are left unchanged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FoldError {
    /// An input run could not be read, or the new run could not be stored.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The entries of the input runs do not form a valid run.
    #[error("the archive runs to merge are inconsistent: {0}")]
    Write(#[from] WriteError),
    /// The runs are not adjacent runs of one protection group.
    #[error("only adjacent runs of one protection group can be merged, but {above} does not follow {below}")]
    Apart {
        /// The earlier of the two runs.
        below: Box<RunId>,
        /// The later run, which should have started where `below` ends.
        above: Box<RunId>,
    },
    /// No input runs were given.
    #[error("there are no archive runs to merge")]
    Nothing,
    /// The caller has interrupted the merge.
    #[error("the merge of archive runs was interrupted")]
    Interrupted,
}

impl From<RunError> for FoldError {
    fn from(error: RunError) -> Self {
        FoldError::Read(error.into())
    }
}

/// The next action that the caller of [`Fold::step`] must perform.
#[derive(Debug)]
pub enum Step {
    /// Read this byte range and pass it to [`Fold::supply_input`].
    Read(ReadRequest),
    /// Store the next bytes of the new run: [`UPLOAD_PART_BYTES`] bytes, or fewer at the end.
    Write(Bytes),
    /// The new run is complete.
    Done(FinishedRun),
}

/// The state of a merge of adjacent runs into one run.
pub struct Fold {
    id: RunId,
    sweep: Range<PageId>,
    merge: Merge,
    writer: Option<RunWriter>,
    finished: Option<FinishedRun>,
    times: SealTimes,
    /// The page of the last entry, after the earlier pages that need an image.
    replays: Vec<Replay>,
}

impl std::fmt::Debug for Fold {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Fold({}: {:?})", self.id, self.merge)
    }
}

impl Fold {
    /// Starts merging `runs`, which must be adjacent and in LSN order.
    pub fn new(runs: Vec<Run>) -> Result<Fold, FoldError> {
        let (first, last) = runs.first().zip(runs.last()).ok_or(FoldError::Nothing)?;
        let id = RunId { group: first.id().group, from: first.id().from, to: last.id().to };
        for (below, above) in runs.iter().zip(&runs[1..]).map(|(below, above)| (below.id(), above.id())) {
            if below.to != above.from || below.group != above.group {
                return Err(FoldError::Apart { below: Box::new(*below), above: Box::new(*above) });
            }
        }
        let sweep = PageId(0)..PageId(0);
        Ok(Fold {
            id,
            sweep,
            merge: Merge::new(runs),
            writer: None,
            finished: None,
            times: SealTimes::starting_after(id.to),
            replays: Vec::new(),
        })
    }

    /// Sets the batch timestamps to store in the new run.
    #[must_use]
    pub fn with_seal_times(self, times: SealTimes) -> Fold {
        Fold { times, ..self }
    }

    /// Returns the protection group and LSN range of the new run.
    #[must_use]
    pub fn id(&self) -> &RunId {
        &self.id
    }

    /// Advances the merge until it needs input or has output.
    pub fn step(&mut self) -> Result<Step, FoldError> {
        loop {
            if let Some(writer) = &mut self.writer
                && (writer.ready_bytes() >= UPLOAD_PART_BYTES
                    || (self.finished.is_some() && writer.ready_bytes() > 0))
            {
                return Ok(Step::Write(writer.take_output(UPLOAD_PART_BYTES)));
            }
            if let Some(finished) = self.finished {
                return Ok(Step::Done(finished));
            }
            match self.merge.next_step()? {
                MergeStep::Read(wanted) => return Ok(Step::Read(wanted)),
                MergeStep::Entry(entry) => {
                    self.count_replay(&entry);
                    self.writer()?.push(&entry)?;
                }
                MergeStep::End => {
                    let seconds = self.merge.time_table();
                    let times = std::mem::replace(&mut self.times, SealTimes::starting_after(self.id.to));
                    let writer = self.writer()?;
                    let finished = writer.finish(seconds)?;
                    self.finished = Some(writer.add_seal_times(finished, &times));
                }
            }
        }
    }

    fn count_replay(&mut self, entry: &Entry) {
        let same = self.replays.pop_if(|last| last.page == entry.page);
        self.replays.pop_if(|last| !last.needs_image(REPLAY_BYTES_MAX));
        let mut replay = same.unwrap_or_else(|| Replay::before(entry));
        replay.add(entry);
        self.replays.push(replay);
    }

    /// Returns the pages on which log has accumulated since their last image, once the merge is done.
    pub(super) fn pages_needing_image(&self) -> Vec<PageId> {
        self.replays.iter().filter(|it| it.needs_image(REPLAY_BYTES_MAX)).map(|it| it.page).collect()
    }

    /// Supplies the bytes that a [`Step::Read`] requested.
    pub fn supply_input(&mut self, run: usize, bytes: &Bytes) -> Result<(), FoldError> {
        // Copy the sweep's page range from the newest input run that has one (a sweep archives an image of
        // every page). Headers arrive newest run first, so keep the first non-empty range.
        if let Some(header) = self.merge.supply_input(run, bytes)?
            && self.sweep.is_empty()
        {
            self.sweep = header.sweep;
        }
        Ok(())
    }

    /// Returns the writer of the new run, creating it on first use, which is after all input headers have been read.
    fn writer(&mut self) -> Result<&mut RunWriter, WriteError> {
        match &mut self.writer {
            Some(writer) => Ok(writer),
            none => {
                let header = RunHeader { id: self.id, sweep: self.sweep.clone() };
                Ok(none.insert(RunWriter::new(&header)?))
            }
        }
    }
}
