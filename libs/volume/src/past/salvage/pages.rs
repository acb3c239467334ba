//! Rebuilds the pages of one protection group, in page order, from a base and the survivors' later log.

use std::collections::BTreeMap;

use bytes::Bytes;
use sextant_history::page::{PastPage, Scan};
use sextant_history::volume::VolumeHistoryError;
use sextant_redo::{Lsn, PAGE_SIZE, Page, PageId, Record, apply, page};

use super::SalvageError;
use super::remains::{Remains, unreadable};
use super::sources::{Base, GroupSources};

/// The most log that is held in memory. More is read in several passes, each for a range of pages.
const LOG_BYTES_MAX: usize = 256 << 20;

type Records = Vec<(Lsn, Vec<u8>)>;

pub(super) struct GroupPages<'r, 'a> {
    remains: &'r Remains<'a>,
    group: &'r GroupSources,
    base: Base,
    /// The point as of which pages are built, and the group's last record up to it.
    point: Lsn,
    last: Lsn,
    /// Earlier pages are skipped.
    from: PageId,
    scan: Option<Scan<'r, 'a>>,
    /// The unread images of a copy's last reply, and the page with which its next reply begins.
    images: (Bytes, Option<PageId>),
    next_image: Option<(PageId, Page)>,
    changes: BTreeMap<PageId, Records>,
    /// The first page whose log has not been read yet.
    changes_end: Option<PageId>,
}

impl<'r, 'a> GroupPages<'r, 'a> {
    pub(super) async fn open(
        remains: &'r Remains<'a>,
        (group, base): (&'r GroupSources, Base),
        (point, last): (Lsn, Lsn),
        from: PageId,
    ) -> Result<Self, SalvageError> {
        let scan = match (base, remains.archive_of(group.pg)) {
            (Base::Archive { to }, Some(archive)) => {
                Some(archive.scan(point, to.min(point)).await.map_err(VolumeHistoryError::from)?)
            }
            _ => None,
        };
        let (images, changes, changes_end) = ((Bytes::new(), Some(from)), BTreeMap::new(), Some(from));
        Ok(GroupPages {
            remains,
            group,
            base,
            point,
            last,
            from,
            scan,
            images,
            next_image: None,
            changes,
            changes_end,
        })
    }

    /// Returns the next page that was ever written.
    pub(super) async fn next(&mut self) -> Result<Option<(PageId, Page)>, SalvageError> {
        if self.next_image.is_none() {
            self.next_image = self.read_image().await?;
        }
        if let Some(from) = self.changes_end.filter(|_| self.changes.is_empty()) {
            self.read_changes(from).await?;
        }
        let ids = self.next_image.iter().map(|(id, _)| id).chain(self.changes.keys().next());
        let Some(id) = ids.min().copied() else { return Ok(None) };
        let mut page =
            self.next_image.take_if(|(of, _)| *of == id).map_or_else(Page::zero, |(_, image)| image);
        let (pg, image_lsn) = (self.group.pg, page.lsn());
        if image_lsn > self.point {
            return Err(unreadable(pg, format!("page {id} exists only in a later version")));
        }
        for (lsn, bytes) in self.changes.remove(&id).iter().flatten().filter(|(lsn, _)| *lsn > image_lsn) {
            let record = Record::decode_standalone(bytes, *lsn).map_err(|error| unreadable(pg, error))?;
            apply(&record, &mut page.0).map_err(|error| unreadable(pg, error))?;
        }
        Ok(Some((id, page)))
    }

    async fn read_image(&mut self) -> Result<Option<(PageId, Page)>, SalvageError> {
        while let Some(scan) = &mut self.scan {
            match scan.next().await.map_err(VolumeHistoryError::from)? {
                Some((id, _)) if id < self.from => {}
                Some((id, PastPage::Whole(image))) => return Ok(Some((id, image))),
                Some((_, PastPage::OnOrigin(_))) => return Err(VolumeHistoryError::OfOrigin.into()),
                None => self.scan = None,
            }
        }
        let (Base::Copy { node, at }, pg) = (self.base, self.group.pg) else { return Ok(None) };
        loop {
            if let Some(image) = self.images.0.first_chunk::<PAGE_SIZE>().map(Page::from_bytes) {
                self.images.0 = self.images.0.slice(PAGE_SIZE..);
                let id = page::id(&image.0);
                page::verify(&image.0, id).map_err(|error| unreadable(pg, error))?;
                return Ok(Some((id, image)));
            }
            let Some(from) = self.images.1 else { return Ok(None) };
            let reply = self.remains.pages((pg, node), at, from).await?;
            self.images = (reply.images, reply.next);
        }
    }

    /// Reads the log after the base for as many pages from `from` on as fit in memory.
    async fn read_changes(&mut self, from: PageId) -> Result<(), SalvageError> {
        let (mut after, mut bytes) = (self.base.lsn(), 0);
        self.changes_end = None;
        while after < self.last {
            let (batches, reached) = self.remains.log(self.group, after, self.last).await?;
            for batch in &batches {
                for at in batch.record_locations() {
                    if at.lsn > after && at.page >= from && self.changes_end.is_none_or(|end| at.page < end) {
                        let record = batch.bytes()[at.start as usize..][..at.len as usize].to_vec();
                        bytes += record.len();
                        self.changes.entry(at.page).or_default().push((at.lsn, record));
                    }
                }
                after = after.max(batch.header().last);
            }
            while bytes > LOG_BYTES_MAX
                && self.changes.len() > 1
                && let Some((id, records)) = self.changes.pop_last()
            {
                bytes -= records.iter().map(|(_, record)| record.len()).sum::<usize>();
                self.changes_end = Some(id);
            }
            after = reached;
        }
        Ok(())
    }
}
