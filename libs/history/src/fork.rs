//! Proves that a storage node's durable log belongs to another history than the archived one, although both
//! have the same opening.
//!
//! Invariant: only intact objects are proof. A gap or damage is left to the audit, whose repair needs
//! archiving to go on.

use bytes::Bytes;
use sextant_redo::{Batch, Lsn, PageId, PgId, SegmentId};

use crate::archive::Archive;
use crate::list::DocumentError;
use crate::name::Group;
use crate::run::{EntryKind, ReadError, Run, RunId};
use crate::timeline::intact_list;
use crate::volume::{VolumeHistory, VolumeHistoryError};

/// Returns a batch's record at `lsn` with its page. It is copied, because read buffers belong to one thread.
#[must_use]
pub fn record_at(batch: &Batch, lsn: Lsn) -> Option<(PageId, Bytes)> {
    let at = batch.record_locations().iter().find(|at| at.lsn == lsn)?;
    Some((at.page, Bytes::copy_from_slice(&batch.bytes()[at.start as usize..][..at.len as usize])))
}

/// Returns each group that has archived log, with the end of that log.
pub async fn archived_ends(history: &VolumeHistory<'_>) -> Result<Vec<(Group, Lsn)>, DocumentError> {
    history.groups.read_all_if_few().await?;
    let ends = history.groups.ids().map(|pg| (history.groups.name(pg), history.archived_lsn(pg)));
    Ok(ends.filter(|(_, end)| *end > history.first().beginning()).collect())
}

/// Whether the archive differs from a copy at `lsn`, where at least one of them has a record. `own` is the
/// copy's, with its page. The last record of a batch has the writer's time, so two histories never share it.
pub async fn differs_at(
    archive: &dyn Archive,
    group: Group,
    lsn: Lsn,
    own: Option<(PageId, Bytes)>,
) -> Result<bool, DocumentError> {
    let Some(list) = intact_list(archive, group).await? else { return Ok(false) };
    let Some(info) = list.runs.iter().find(|run| run.from < lsn && lsn <= run.to && run.has_records()) else {
        return Ok(false);
    };
    // A run that a gap follows may end with an idle period instead of a record.
    let Some((page, bytes)) = own else { return Ok(list.gaps().all(|[from, _]| from != lsn)) };
    let entries = async {
        let id = RunId { group, from: info.from, to: info.to };
        let run = Run::open(archive, &group.object(&info.object), id, info.bytes).await?;
        // The image that results from the record may begin the next chunk.
        let chunks = run.chunks_for_page(page, lsn);
        run.read_entries(archive, chunks.start.max(chunks.end.saturating_sub(2))..chunks.end).await
    };
    match entries.await {
        Ok(all) => Ok(!all.iter().any(|it| it.key() == (page, lsn, EntryKind::Record) && it.bytes == bytes)),
        Err(error) => no_proof(error),
    }
}

/// Returns the LSN up to which the whole volume of `group` is archived. [`bypasses`] is false above it.
pub async fn whole_lsn(archive: &dyn Archive, group: Group) -> Result<Lsn, DocumentError> {
    let first = Group { segment: SegmentId { pg: PgId(0), ..group.segment }, ..group };
    Ok(intact_list(archive, first).await?.and_then(|list| list.whole).unwrap_or(Lsn::ZERO))
}

/// Whether the volume's archived records link up across `lsn` without the group's record at that LSN. This
/// exposes new log in a group that the archived history did not write.
pub async fn bypasses(archive: &dyn Archive, group: Group, lsn: Lsn) -> Result<bool, DocumentError> {
    let first = Group { segment: SegmentId { pg: PgId(0), ..group.segment }, ..group };
    let Some(list) = intact_list(archive, first).await?.filter(|list| list.whole >= Some(lsn)) else {
        return Ok(false);
    };
    // `whole` alone proves nothing, because the group may have lost archived log.
    let history = match VolumeHistory::open(archive, (group.cluster, group.segment.volume)).await {
        Ok(history) if history.archived_lsn(group.segment.pg) < lsn => history,
        Err(
            VolumeHistoryError::Archive(error) | VolumeHistoryError::Document(DocumentError::Archive(error)),
        ) => return no_proof(error.into()),
        _ => return Ok(false),
    };
    let start = list.runs.iter().map(|run| run.to).rfind(|to| *to < lsn);
    match history.follow_chain(start.unwrap_or(history.first().beginning()), lsn, u64::MAX).await {
        Ok((reached, _)) => Ok(reached >= lsn),
        Err(error) => no_proof(error),
    }
}

/// Fails only if the archive did not answer.
fn no_proof(error: ReadError) -> Result<bool, DocumentError> {
    match (error.is_missing_or_corrupt(), error) {
        (false, ReadError::Archive(error)) => Err(error.into()),
        _ => Ok(false),
    }
}
