//! Recovers a page's contents at the branch point from the branch's own log. The branch's first record for a page contains the
//! page's prior contents ([`Patch::ORIGIN_IMAGE_MARKER`]). A branch that has logged all pages therefore no longer needs its origin's archive
//! for any LSN.

use sextant_redo::patch::Patch;
use sextant_redo::{Lsn, Page, PageId, Record, page};

use super::{GroupHistory, PageHistoryError, VolumeStart};
use crate::run::{EntryKind, ReadError, RunFault};

impl GroupHistory<'_> {
    /// Returns the page as of the branch point, for a page that the branch has not modified up to `point`. Returns `None` if there
    /// is no later record for the page either, or if an older build wrote that record without the prior contents.
    pub async fn own_copy_of_origin_page(
        &self,
        page: PageId,
        point: Lsn,
    ) -> Result<Option<Page>, PageHistoryError> {
        let VolumeStart::Branch(begin) = self.beginning else { return Ok(None) };
        let failed = |source: ReadError| PageHistoryError::Read { page, point, source };
        let runs = &self.list.runs;
        for at in runs.partition_point(|run| run.to <= point)..runs.len() {
            let run = self.run(at).await.map_err(failed)?;
            for chunk in run.chunks_for_page(page, Lsn::MAX) {
                let entries = run.read_entries(self.archive, chunk..chunk + 1).await.map_err(failed)?;
                let mut records = entries.iter().filter(|entry| entry.page == page && entry.lsn > point);
                let Some(first) = records.find(|entry| entry.kind == EntryKind::Record) else { continue };
                let damaged = |_| {
                    let place = run.byte_range(chunk..chunk + 1).start;
                    failed(RunFault::damaged(place, "a record is malformed").of(run.object()).into())
                };
                return Ok(page_at_branch_point(&first.record().map_err(damaged)?, begin));
            }
        }
        Ok(None)
    }
}

/// Extracts a page's prior contents from its first record in a branch that started at `begin`.
fn page_at_branch_point(record: &Record<'_>, begin: Lsn) -> Option<Page> {
    let mut patches = record.patches().map_while(Result::ok);
    let (first, second) = (patches.next().filter(|_| record.prev_page == Lsn::ZERO)?, patches.next());
    if first == Patch::NOT_IN_ORIGIN_MARKER {
        return Some(Page::zero());
    }
    if !matches!(first, Patch::Image { .. }) || second != Some(Patch::ORIGIN_IMAGE_MARKER) {
        return None;
    }
    let mut found = Page::zero();
    first.apply(&mut found.0, begin);
    page::set_lsn_and_id(&mut found.0, record.page, begin);
    Some(found)
}
