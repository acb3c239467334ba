//! Archive auditing. A group's keeper (the node that archives it) checks that the archive still has every object in the group's
//! list, and repairs missing or corrupt ones.
//!
//! | what is lost | repair |
//! | --- | --- |
//! | the newest list | the keeper rewrites it from memory; after a restart, the previous list is used |
//! | a run whose log is still on this node | the keeper rebuilds the run |
//! | any other run | the list records a gap, and a sweep of all pages makes the current state restorable again |
//! | the group's whole folder | as above if the keeper remembers its list; otherwise a node archives the log that it has, leaving a gap for any older log |

use std::collections::BTreeMap;

use sextant_history::archive::{Archive, ObjectInfo, create_uniquely_named};
use sextant_history::list;
use sextant_history::list::{NewestVersion, RunInfo, RunList};
use sextant_history::name::{Group, ObjectName};
use sextant_history::run::{ReadError, Run, RunBuilder, RunId, SealTimes};
use sextant_redo::{Lsn, PageId, PgId, SegmentId};

use super::Archiver;
use super::archive_schedule::ListSummary;
use super::archive_writer::{ArchiveWriter, HistoryError, RunLog, unless_undescribed};
use super::timed_archive::RequestTimer;
use crate::metrics::METRICS;

/// The number of chunks verified per request: at most 4 MiB.
const CHUNKS: usize = 64;
/// Seconds after which a run that has not changed is read again.
const SCRUB_AGAIN_S: u64 = 24 * 3600;
/// A new object is not verified for this many seconds. Its modification time has one-second resolution, and would miss a change
/// within the same second.
const SETTLED_S: u64 = 2;

/// The seconds that the archiving node is given to rewrite a damaged run list, before readers fall back to an
/// older list.
const KEEPER_REPAIRS_S: u64 = 30;

/// The progress of verifying one archived run.
#[derive(Debug, Clone, Copy)]
pub(super) struct Scrubbed {
    /// The object's modification time when verification began.
    modified: u64,
    /// When verification began.
    began: u64,
    /// The next chunk; `None` once all were read.
    next: Option<usize>,
}

/// The result of auditing one group's archive.
struct Findings {
    known: ListSummary,
    /// Runs that are missing or damaged, each with the reason.
    lost: Vec<(RunInfo, String)>,
    /// The number of bytes of runs that the audit read.
    read: u64,
    requests: u64,
    /// Whether the archive has returned to an older copy of itself.
    went_back: bool,
}

impl ArchiveWriter {
    /// Compares a group's archive folder with the list that this node published, and verifies about `budget`
    /// bytes of runs. Returns `None` if this node does not archive the group.
    async fn audit(&self, segment: SegmentId, budget: u64) -> Result<Option<Findings>, HistoryError> {
        let Some(ours) = self.own_list(segment) else { return Ok(None) };
        let counter = RequestTimer::default();
        let (archive, group) = (counter.wrap(self.archive().await?), self.group(segment));
        let folder = archive.list(&group.folder()).await?.objects;
        let is_newer = |name| matches!(ObjectName::parse(name), Some(ObjectName::List { number }) if number > ours.number);
        if folder.iter().any(|object| is_newer(&object.name)) {
            return Ok(None);
        }
        let stored = match list::read_newest_in::<RunList>(&*archive, &group, &folder).await {
            // Another node may have published a list with this number after ours was lost.
            Ok(Some(found))
                if found.number == ours.number && found.document.keeper != ours.document.keeper =>
            {
                return Ok(None);
            }
            Ok(found) => found.map(|found| found.number),
            Err(error) if error.corrupt_version().is_some() => None,
            Err(error) => return Err(error.into()),
        };
        let (lost, read) = self.check_runs(&*archive, group, (&ours.document.runs, &folder), budget).await?;
        // Objects also look missing when the archive is unmounted, so check that it is still available.
        if !lost.is_empty() {
            self.archive().await?;
        }
        let went_back = !lost.is_empty() && stored.is_some_and(|number| number < ours.number);
        let known = if stored == Some(ours.number) {
            Some(self.remember_list(segment, ours))
        } else {
            tracing::warn!(
                ?segment,
                "the newest run list is missing from the archive or damaged; rewriting it"
            );
            self.publish(segment, NewestVersion { number: ours.number + 1, ..ours }).await?
        };
        // The check of the marker was a request too.
        Ok(known.map(|known| Findings { known, lost, read, requests: counter.started() + 1, went_back }))
    }

    /// Checks that a group's `folder` has all of `runs`, and continues to verify them for about `budget` bytes. Returns the runs
    /// that are missing or damaged, each with the reason, and the number of bytes read.
    pub(super) async fn check_runs(
        &self,
        archive: &dyn Archive,
        group: Group,
        (runs, folder): (&[RunInfo], &[ObjectInfo]),
        budget: u64,
    ) -> Result<(Vec<(RunInfo, String)>, u64), HistoryError> {
        let objects: BTreeMap<_, _> = folder.iter().map(|object| (&object.name[..], object)).collect();
        let (mut scrubbed, now) =
            (self.scrubbed.borrow_mut().remove(&group.segment).unwrap_or_default(), self.now());
        scrubbed.retain(|name, _| objects.contains_key(&name[..]));
        let (mut lost, mut read) = (Vec::new(), 0);
        for run in runs {
            let Some(object) = objects.get(&run.object[..]).filter(|object| object.bytes >= run.bytes) else {
                lost.push((run.clone(), format!("{} is missing or truncated", group.object(&run.object))));
                continue;
            };
            let anew = Scrubbed { modified: object.modified, began: now, next: Some(0) };
            let state = scrubbed.entry(run.object.clone()).or_insert(anew);
            if state.modified != object.modified
                || (state.next.is_none() && now.abs_diff(state.began) >= SCRUB_AGAIN_S)
            {
                *state = anew;
            }
            if state.next.is_some() && read < budget && now.abs_diff(object.modified) >= SETTLED_S {
                match scrub(archive, group, run, state, budget - read).await {
                    Ok(bytes) => read += bytes,
                    Err(error) if error.is_missing_or_corrupt() => {
                        lost.push((run.clone(), error.to_string()))
                    }
                    Err(error) => return Err(error.into()),
                }
            }
        }
        self.scrubbed.borrow_mut().insert(group.segment, scrubbed);
        Ok((lost, read))
    }

    /// Reads a group's newest run list. If that list has been damaged for [`KEEPER_REPAIRS_S`], the newest
    /// readable list replaces it, and the later log is archived again.
    pub(super) async fn read_list(
        &self,
        archive: &dyn Archive,
        segment: SegmentId,
    ) -> Result<Option<NewestVersion<RunList>>, HistoryError> {
        let group = self.group(segment);
        let mut folder = archive.list(&group.folder()).await?.objects;
        let mut replaced = None;
        let readable = loop {
            let error = match list::read_newest_in::<RunList>(archive, &group, &folder).await {
                Ok(found) => break found,
                Err(error) => error,
            };
            let Some(number) = error.corrupt_version() else { return Err(error.into()) };
            let name = ObjectName::List { number }.to_string();
            let is_fresh = folder
                .iter()
                .any(|object| object.name == name && self.now().abs_diff(object.modified) < KEEPER_REPAIRS_S);
            if is_fresh || self.identity.is_none() {
                return Err(error.into());
            }
            tracing::warn!(?segment, %error, "the newest archive list is damaged; falling back to an earlier one");
            replaced.get_or_insert(number);
            folder.retain(|object| object.name != name);
        };
        let Some(number) = replaced else { return Ok(readable) };
        let document = readable.map_or_else(|| RunList::empty(self.node, Lsn::ZERO), |found| found.document);
        list::publish(archive, &group, number + 1, &document).await?;
        Ok(list::read_newest(archive, &group).await?)
    }

    /// Publishes a new run list, starting after `from`, for a group whose lists are all lost. Unlike
    /// [`ArchiveWriter::claim`], it always records the earlier log as a gap. If that range were recorded as
    /// having no writes, a restore would silently return empty pages.
    async fn start_list_again(
        &self,
        segment: SegmentId,
        from: Lsn,
    ) -> Result<Option<ListSummary>, HistoryError> {
        self.ensure_encryption(segment.volume).await?;
        self.publish(segment, NewestVersion { number: 1, document: RunList::empty(self.node, from) }).await
    }

    /// Stores a run with the log in `(from, to]`, without adding it to a list.
    async fn rebuild(
        &self,
        segment: SegmentId,
        (from, to): (Lsn, Lsn),
        log: &RunLog,
    ) -> Result<RunInfo, HistoryError> {
        let number = self.own_list(segment).ok_or(HistoryError::Superseded)?.number;
        let mut builder = RunBuilder::new(self.group(segment), from);
        log.add_to(&mut builder, segment, |_| ())?;
        let (finished, bytes) = builder.finish(to, PageId(0)..PageId(0))?;
        let run = finished.run_list_entry(number + 1, self.random());
        create_uniquely_named(&*self.archive().await?, &self.group(segment).object(&run.object), bytes)
            .await?;
        Ok(run)
    }

    /// Publishes a new list in which each lost run is replaced by its rebuilt runs.
    async fn replace_lost(
        &self,
        segment: SegmentId,
        repairs: Vec<(RunInfo, Vec<RunInfo>)>,
    ) -> Result<Option<ListSummary>, HistoryError> {
        let NewestVersion { number, document: mut list } =
            self.own_list(segment).ok_or(HistoryError::Superseded)?;
        repairs.into_iter().for_each(|(lost, rebuilt)| list.replace_lost(&lost, rebuilt));
        self.publish(segment, NewestVersion { number: number + 1, document: list }).await
    }
}

/// Continues verifying a run for about `budget` bytes, and returns the number of bytes read.
async fn scrub(
    archive: &dyn Archive,
    group: Group,
    info: &RunInfo,
    state: &mut Scrubbed,
    budget: u64,
) -> Result<u64, ReadError> {
    let (object, id) = (group.object(&info.object), RunId { group, from: info.from, to: info.to });
    let run = Run::open(archive, &object, id, info.bytes).await?;
    // Each request counts as at least 64 KiB, so that many small runs cost no more than a few large ones.
    let mut read = 64 << 10;
    while let Some(start) = state.next {
        let chunks = start..(start + CHUNKS).min(run.chunk_count());
        run.verify_chunks(archive, chunks.clone()).await?;
        let place = run.byte_range(chunks.clone());
        read += place.end - place.start;
        if chunks.end == run.chunk_count() {
            SealTimes::read(archive, &object, id, info.bytes).await?;
        }
        state.next = Some(chunks.end).filter(|next| *next < run.chunk_count());
        if read >= budget {
            break;
        }
    }
    Ok(read)
}

impl Archiver {
    /// Audits and repairs a group's archived objects, and subtracts the bytes read from `budget`. Returns
    /// `None` if another node has taken over archiving.
    pub(super) async fn audit(
        &self,
        id: SegmentId,
        budget: &mut u64,
    ) -> Result<Option<ListSummary>, HistoryError> {
        let allowed = *budget;
        let found = self
            .worker
            .run_job(move |writer| Box::pin(async move { writer.audit(id, allowed).await }))
            .await?;
        let Some(Findings { known, lost, read, requests, went_back }) = found else { return Ok(None) };
        METRICS.archive_audit_requests.inc_by(requests);
        *budget = budget.saturating_sub(read);
        if went_back {
            self.report_rollback(id);
        }
        let mut known = Some(known);
        if let Some((_, why)) = lost.first() {
            self.report().set_damaged(id, self.now(), Some(why.clone()));
            self.suspect_others(id);
            let mut repairs = Vec::new();
            for (run, why) in lost {
                let rebuilt = match self.rebuild(id, &run).await {
                    Err(HistoryError::Freed) => {
                        let loss = format!(
                            "{why}, and this node no longer has its log: points in time that depend on it cannot be restored"
                        );
                        tracing::error!(segment = ?id, "{loss}");
                        self.report().set_lost(self.now(), loss);
                        Vec::new()
                    }
                    rebuilt => rebuilt
                        .inspect(|_| tracing::warn!(segment = ?id, "{why}; it was rebuilt from the log"))?,
                };
                METRICS.archive_lost_runs.inc();
                repairs.push((run, rebuilt));
            }
            known = self
                .worker
                .run_job(move |writer| Box::pin(async move { writer.replace_lost(id, repairs).await }))
                .await?;
        }
        if known.is_none_or(|known| !known.needs_sweep) {
            self.report().set_damaged(id, self.now(), None);
        }
        if id.pg == PgId(0) && known.is_some() {
            let loss = self
                .worker
                .run_job(move |writer| {
                    Box::pin(async move { writer.audit_clones(&writer.describe(id.volume).await?).await })
                })
                .await;
            if let Some(loss) = unless_undescribed(loss)? {
                self.report().set_lost_origin(id, self.now(), loss);
            }
            self.worker
                .run_job(move |writer| Box::pin(async move { writer.record_groups_once(id).await }))
                .await?;
        }
        Ok(known)
    }

    /// Starts a new list for a group that has lost all of its lists, and requests immediate archiving of the
    /// log after `from`. Returns `None` if another node started a list first.
    pub(super) async fn replace_lost_folder(
        &self,
        id: SegmentId,
        from: Lsn,
    ) -> Result<Option<ListSummary>, HistoryError> {
        let why = format!(
            "the archive folder of protection group {} of volume {} is missing or has no list",
            id.pg, id.volume
        );
        self.report().set_damaged(id, self.now(), Some(why.clone()));
        let known = self
            .worker
            .run_job(move |writer| Box::pin(async move { writer.start_list_again(id, from).await }))
            .await?;
        if known.is_none() {
            return Ok(None);
        }
        if from > Lsn::ZERO {
            let loss = format!(
                "{why}, and this node no longer has its log up to LSN {from}: earlier points in time cannot be restored"
            );
            tracing::error!(segment = ?id, "{loss}");
            self.report().set_lost(self.now(), loss);
        } else {
            tracing::warn!(segment = ?id, "{why}; it is rebuilt from the log");
        }
        self.node.log.hold.request_archiving(id);
        Ok(known)
    }

    /// Rebuilds a lost run from the local log, as one or more new runs.
    async fn rebuild(&self, id: SegmentId, lost: &RunInfo) -> Result<Vec<RunInfo>, HistoryError> {
        let (mut rebuilt, mut from) = (Vec::new(), lost.from);
        while from < lost.to {
            let log = self.read_log(id, from, lost.to).await?;
            let to = log.batches.last().map_or(lost.to, |(_, last)| *last);
            rebuilt.push(
                self.worker
                    .run_job(move |writer| {
                        Box::pin(async move { writer.rebuild(id, (from, to), &log).await })
                    })
                    .await?,
            );
            from = to;
        }
        Ok(rebuilt)
    }
}
