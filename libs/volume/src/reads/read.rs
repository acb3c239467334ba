//! Single-page reads, which try one copy after another until one returns the page.

use std::rc::Rc;
use std::time::Duration;

use sextant_node::logging::SLOW_OPERATION_THRESHOLD;
use sextant_redo::wire::{Reply, Request};
use sextant_redo::{Lsn, Page, PageId, StatementId, page};

use super::copies::{CopyResponse, Failure, PageRequest, ReadKind, ReadPoint};
use super::lane::Lane;
use crate::VolumeError;
use crate::host::timeout;
use crate::metrics::METRICS;

/// The pause before retrying after all eligible copies have failed.
const PAUSE: Duration = Duration::from_millis(10);

/// A request to read one page.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PageRead {
    pub(crate) page: PageId,
    /// The read point, or `None` for the current VDL.
    pub(crate) at: Option<ReadPoint>,
    /// The statement that needs the page, if any.
    pub(crate) statement: Option<StatementId>,
}

impl Lane {
    /// Reads a page at the current VDL, or at an earlier point.
    pub(super) async fn read_page(self: Rc<Self>, wanted: PageRead) -> Result<Page, VolumeError> {
        let Some(origin) = &self.setup.origin else { return self.read_written(wanted).await };
        let group = self.setup.geometry.pg_for_page(wanted.page).0 as usize;
        let is_ours = group < self.routes.read().groups.len();
        let page = if is_ours { self.read_written(wanted).await? } else { Page::zero() };
        if page.lsn() == Lsn::ZERO { origin.read_page(wanted.page).await } else { Ok(page) }
    }

    /// Reads a page from this volume's own segments, ignoring its origin.
    async fn read_written(&self, wanted: PageRead) -> Result<Page, VolumeError> {
        let PageRead { page, at, .. } = wanted;
        let started = self.host.now();
        let mut failure = Failure::none_asked();
        loop {
            if let Some(image) = self.read_round(wanted, &mut failure).await {
                return Ok(image);
            }
            // Only a read at an explicit read point fails permanently. A read at the VDL is retried at a
            // newer VDL.
            if let (Some(at), Some(oldest)) = (at, failure.collected) {
                return Err(VolumeError::ReadPointGone { page, read_point: at.lsn, oldest });
            }
            if let Some(error) = self.setup.lost.reason().cloned() {
                return Err(error);
            }
            if self.since(started) > self.setup.tuning.read_deadline {
                return Err(VolumeError::Unreadable { page, last: failure.last });
            }
            timeout(&*self.host, PAUSE, self.connected.notified()).await;
        }
    }

    /// Tries each eligible copy once.
    async fn read_round(&self, wanted: PageRead, failure: &mut Failure) -> Option<Page> {
        let PageRead { page, at, statement } = wanted;
        let copies = self.copies_for(self.setup.geometry.pg_for_page(page), at, ReadKind::PAGE, failure)?;
        let request = Request::ReadPage {
            segment: copies.segment,
            epochs: copies.epochs,
            page,
            read_point: copies.at.lsn,
            required_scl: copies.at.required_scl,
        };
        let question = PageRequest { request, statement };
        let accept = |answer, failure: &mut Failure| self.check_page(answer, wanted, failure);
        self.read_from_copies(copies, &question, failure, accept).await
    }

    fn check_page(
        &self,
        CopyResponse { node, reply, time }: CopyResponse,
        PageRead { page, statement, .. }: PageRead,
        failure: &mut Failure,
    ) -> Result<Page, String> {
        let id = self.core.borrow().nodes[node].route.id;
        let statement = statement.map(tracing::field::display);
        let label = id.to_string();
        let count = |result| METRICS.page_reads.with_label_values(&[label.as_str(), result]).inc();
        let image = match reply {
            Ok(Reply::Page { image }) => image,
            Ok(Reply::Error(error)) => {
                failure.refused(&error);
                count("refused");
                return Err(format!("{id:?}: {error}"));
            }
            Ok(other) => {
                count("failed");
                return Err(format!("{id:?}: unexpected reply of kind {}", other.kind()));
            }
            Err(error) => {
                count("failed");
                return Err(format!("{id:?}: {error}"));
            }
        };
        let image = Page::from_bytes(
            image.as_ref().try_into().map_err(|_| "the page image has the wrong size".to_owned())?,
        );
        if let Err(error) = page::verify(&image.0, page) {
            count("damaged");
            tracing::error!(
                statement, node = %id, %page, %error,
                "a storage node sent a damaged page; trying another copy"
            );
            return Err(format!("{id:?}: {error}"));
        }
        count("ok");
        METRICS.page_read_seconds.with_label_values(&[label.as_str()]).observe(time.as_secs_f64());
        let ms = time.as_millis() as u64;
        if time >= SLOW_OPERATION_THRESHOLD {
            tracing::warn!(statement, node = %id, %page, ms, "slow page read from storage");
        } else {
            tracing::debug!(statement, node = %id, %page, ms, "page read from storage");
        }
        Ok(image)
    }
}
