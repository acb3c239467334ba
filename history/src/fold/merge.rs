//! Runs merged into a new one, as a machine that asks for the bytes that it needs and hands out those that it has made. It may
//! run on any thread.

use std::ops::Range;

use bytes::Bytes;
use sextant_redo::PageId;

use crate::archive::PART;
use crate::run::{
    FinishedRun, Merge, Next, ReadError, Run, RunError, RunHeader, RunId, RunWriter, SealTimes, Wanted,
    WriteError,
};

/// Why runs could not be folded. They stay as they are.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FoldError {
    /// A part cannot be read, or the new run not be stored.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// What the parts have does not make a run.
    #[error("runs do not fit together: {0}")]
    Write(#[from] WriteError),
    /// The runs are not neighbours of one group.
    #[error("only neighbouring runs of one group can be folded, but {above} does not follow {below}")]
    Apart {
        /// A run.
        below: Box<RunId>,
        /// The next one.
        above: Box<RunId>,
    },
    /// There is nothing to fold.
    #[error("there is no run to fold")]
    Nothing,
}

impl From<RunError> for FoldError {
    fn from(error: RunError) -> Self {
        FoldError::Read(error.into())
    }
}

/// What a fold needs or has.
#[derive(Debug)]
pub enum Step {
    /// Read these bytes and [`Fold::give`] them.
    Read(Wanted),
    /// Store the next bytes of the new run: [`PART`] of them, fewer at its end.
    Write(Bytes),
    /// All bytes were handed out.
    Done(FinishedRun),
}

/// Runs being folded.
pub struct Fold {
    id: RunId,
    sweep: Range<PageId>,
    merge: Merge,
    writer: Option<RunWriter>,
    finished: Option<FinishedRun>,
    times: SealTimes,
}

impl std::fmt::Debug for Fold {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Fold({}: {:?})", self.id, self.merge)
    }
}

impl Fold {
    /// Begins to fold these runs, which must follow one another.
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
            times: SealTimes::above(id.to),
        })
    }

    /// Gives the new run these seal times.
    #[must_use]
    pub fn with_times(self, times: SealTimes) -> Fold {
        Fold { times, ..self }
    }

    /// What the new run will be of.
    #[must_use]
    pub fn id(&self) -> &RunId {
        &self.id
    }

    /// Goes on until something is needed or ready.
    pub fn step(&mut self) -> Result<Step, FoldError> {
        loop {
            if let Some(writer) = &mut self.writer
                && (writer.ready() >= PART || (self.finished.is_some() && writer.ready() > 0))
            {
                return Ok(Step::Write(writer.take(PART)));
            }
            if let Some(finished) = self.finished {
                return Ok(Step::Done(finished));
            }
            match self.merge.pull()? {
                Next::Read(wanted) => return Ok(Step::Read(wanted)),
                Next::Entry(entry) => self.writer()?.push(&entry)?,
                Next::End => {
                    let seconds = self.merge.seconds();
                    let times = std::mem::replace(&mut self.times, SealTimes::above(self.id.to));
                    let writer = self.writer()?;
                    let finished = writer.finish(seconds)?;
                    self.finished = Some(writer.add_times(finished, &times));
                }
            }
        }
    }

    /// Takes the bytes that a [`Step::Read`] asked for.
    pub fn give(&mut self, run: usize, bytes: &Bytes) -> Result<(), FoldError> {
        // Headers come from the newest run down, and the newest part of the sweep tells how far it has come.
        if let Some(header) = self.merge.give(run, bytes)?
            && self.sweep.is_empty()
        {
            self.sweep = header.sweep;
        }
        Ok(())
    }

    /// The new run, begun once every part has given its header.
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
