//! Compaction ("folding"): merges adjacent runs into one, so that reading a past page takes fewer requests and run lists stay
//! short.
//!
//! All records and images are preserved; an image that several runs hold at the same LSN is stored once. The merge is streamed,
//! and uses about 1 MiB of memory per input run.

mod merge;
mod plan;

pub use merge::{Fold, FoldError, Step};
pub use plan::{FOLD_BYTES, FOLD_RUNS, choose_runs_to_merge, next_merge};

use futures_util::future::try_join_all;
use sextant_redo::{Lsn, PageId};

use crate::archive::{Archive, ArchiveError, MemoryArchive, UPLOAD_PART_BYTES, Upload};
use crate::list::RunInfo;
use crate::name::{Group, ObjectName};
use crate::run::{FinishedRun, ReadError, ReadRequest, Run, RunId, SealTimes};

/// A merge of at most this many bytes reads each run with one request, and takes a fraction of a second.
pub const SMALL_MERGE_BYTES: u64 = 8 << 20;

/// The result of [`merge_runs`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MergedRun {
    pub run: RunInfo,
    /// The pages whose small changes have added up. The next runs should have images of them.
    pub pages_needing_image: Vec<PageId>,
}

/// Merges adjacent runs into a new run and returns its list entry. `number` (the version of the next run
/// list) and `random` become part of the run's object name. Readers ignore the run until a published list
/// names it. Each step uses about 50 ms of CPU time.
pub async fn fold(
    archive: &dyn Archive,
    group: Group,
    runs: &[RunInfo],
    number: u64,
    random: u64,
) -> Result<RunInfo, FoldError> {
    fold_interruptibly(archive, group, runs, (number, random), &|| false).await
}

/// Like [`fold`], but fails with [`FoldError::Interrupted`] before the first step at which `is_interrupted` holds.
pub async fn fold_interruptibly(
    archive: &dyn Archive,
    group: Group,
    runs: &[RunInfo],
    (number, random): (u64, u64),
    is_interrupted: &dyn Fn() -> bool,
) -> Result<RunInfo, FoldError> {
    Ok(merge_runs(archive, group, runs, (number, random), is_interrupted).await?.run)
}

/// Copies the objects of `runs` into memory. A missing one is left out, and fails when it is read.
async fn download(
    archive: &dyn Archive,
    group: Group,
    runs: &[RunInfo],
) -> Result<MemoryArchive, ArchiveError> {
    let (copy, mut objects) = (MemoryArchive::new(), archive.list(&group.folder()).await?.objects);
    objects.retain(|object| runs.iter().any(|run| run.object == object.name));
    let reads = objects.iter().map(|object| {
        let (copy, name) = (&copy, group.object(&object.name));
        async move { copy.create(&name, archive.whole(&name, object.bytes).await?).await }
    });
    try_join_all(reads).await?;
    Ok(copy)
}

/// Like [`fold_interruptibly`], but also finds the pages that need an image.
pub async fn merge_runs(
    archive: &dyn Archive,
    group: Group,
    runs: &[RunInfo],
    (number, random): (u64, u64),
    is_interrupted: &dyn Fn() -> bool,
) -> Result<MergedRun, FoldError> {
    let downloaded;
    let source: &dyn Archive = if runs.iter().map(|run| run.bytes).sum::<u64>() <= SMALL_MERGE_BYTES {
        downloaded = download(archive, group, runs).await.map_err(ReadError::from)?;
        &downloaded
    } else {
        archive
    };
    let mut parts = Vec::with_capacity(runs.len());
    let mut times = SealTimes::starting_after(runs.first().map_or(Lsn::ZERO, |first| first.from));
    for run @ RunInfo { object, from, to, bytes, .. } in runs {
        if is_interrupted() {
            return Err(FoldError::Interrupted);
        }
        let id = RunId { group, from: *from, to: *to };
        parts.push(Run::open(source, &group.object(object), id, *bytes).await?);
        if run.has_records() {
            match SealTimes::read(source, &group.object(object), id, *bytes).await? {
                part if part.start_lsn > *from => times = part,
                part => times.batch_times.extend(part.batch_times),
            }
        }
    }
    let mut fold = Fold::new(parts)?.with_seal_times(times);
    let RunId { from, to, .. } = *fold.id();
    let object = group.object(ObjectName::Run { number, from, to, random });
    let mut upload = archive.upload(&object).await.map_err(ReadError::from)?;
    match drive_fold(source, &mut fold, &mut *upload, is_interrupted).await {
        Ok(finished) => {
            let folds = runs.iter().map(|run| run.folds).max().unwrap_or(0).saturating_add(1);
            let run = RunInfo { folds, ..finished.run_list_entry(number, random) };
            Ok(MergedRun { run, pages_needing_image: fold.pages_needing_image() })
        }
        Err(error) => {
            // If the abort fails, the store must clean up the parts. Report the original error.
            let _ = upload.abandon().await;
            Err(error)
        }
    }
}

async fn drive_fold(
    archive: &dyn Archive,
    fold: &mut Fold,
    upload: &mut dyn Upload,
    is_interrupted: &dyn Fn() -> bool,
) -> Result<FinishedRun, FoldError> {
    while !is_interrupted() {
        match fold.step()? {
            Step::Read(ReadRequest { run, object, range }) => {
                let bytes = archive.read(&object, range).await.map_err(ReadError::from)?;
                fold.supply_input(run, &bytes)?;
            }
            Step::Write(bytes) => {
                debug_assert!(bytes.len() <= UPLOAD_PART_BYTES);
                upload.part(bytes).await.map_err(ReadError::from)?;
            }
            Step::Done(finished) => {
                upload.finish().await.map_err(ReadError::from)?;
                return Ok(finished);
            }
        }
    }
    Err(FoldError::Interrupted)
}

// A name that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `choose_runs_to_merge`")]
pub use self::plan::choose_runs_to_merge as plan;

#[cfg(test)]
mod tests;
