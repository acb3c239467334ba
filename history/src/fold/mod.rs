//! Neighbouring runs made into one: a page of the past then takes fewer reads, and a list stays short.
//!
//! All records and images stay; an image that several runs have under one LSN stays once. The parts are read and the new run
//! is written piece by piece, with about half a MiB of memory for each part.

mod merge;
mod plan;

pub use merge::{Fold, FoldError, Step};
pub use plan::{FOLD_BYTES, FOLD_RUNS, plan};

use sextant_redo::Lsn;

use crate::archive::{Archive, PART, Upload};
use crate::list::RunInfo;
use crate::name::{Group, ObjectName};
use crate::run::{FinishedRun, ReadError, Run, RunId, SealTimes, Wanted};

/// Folds neighbouring runs of a list into a new one, named for list `number` and by a `random` number, and gives its line
/// for the list. Until a list names it, nobody reads it. Its steps take the processor for some 50 ms each.
pub async fn fold(
    archive: &dyn Archive,
    group: Group,
    runs: &[RunInfo],
    number: u64,
    random: u64,
) -> Result<RunInfo, FoldError> {
    let mut parts = Vec::with_capacity(runs.len());
    let mut times = SealTimes::above(runs.first().map_or(Lsn::ZERO, |first| first.from));
    for run @ RunInfo { object, from, to, bytes, .. } in runs {
        let id = RunId { group, from: *from, to: *to };
        parts.push(Run::open(archive, &group.object(object), id, *bytes).await?);
        if run.has_records() {
            match SealTimes::read(archive, &group.object(object), id, *bytes).await? {
                part if part.from > *from => times = part,
                part => times.batches.extend(part.batches),
            }
        }
    }
    let mut fold = Fold::new(parts)?.with_times(times);
    let RunId { from, to, .. } = *fold.id();
    let object = group.object(ObjectName::Run { number, from, to, random });
    let mut upload = archive.upload(&object).await.map_err(ReadError::from)?;
    match carry_out(archive, &mut fold, &mut *upload).await {
        Ok(finished) => {
            let folds = runs.iter().map(|run| run.folds).max().unwrap_or(0).saturating_add(1);
            Ok(RunInfo { folds, ..finished.info(number, random) })
        }
        Err(error) => {
            // Parts that cannot be given up now are the store's to clean; the error that counts is the first one.
            let _ = upload.abandon().await;
            Err(error)
        }
    }
}

async fn carry_out(
    archive: &dyn Archive,
    fold: &mut Fold,
    upload: &mut dyn Upload,
) -> Result<FinishedRun, FoldError> {
    loop {
        match fold.step()? {
            Step::Read(Wanted { run, object, range }) => {
                let bytes = archive.read(&object, range).await.map_err(ReadError::from)?;
                fold.give(run, &bytes)?;
            }
            Step::Write(bytes) => {
                debug_assert!(bytes.len() <= PART);
                upload.part(bytes).await.map_err(ReadError::from)?;
            }
            Step::Done(finished) => {
                upload.finish().await.map_err(ReadError::from)?;
                return Ok(finished);
            }
        }
    }
}

#[cfg(test)]
mod tests;
