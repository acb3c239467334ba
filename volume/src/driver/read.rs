//! Reads of one page, from one copy after the other until one has given it.

use std::rc::Rc;
use std::time::Duration;

use sextant_node::logging::LONG;
use sextant_redo::wire::{Reply, Request};
use sextant_redo::{Lsn, Page, PageId, StatementId, page};

use super::Driver;
use super::copies::{Answer, Failure, Question, ReadPoint};
use crate::VolumeError;
use crate::metrics::METRICS;

/// When the copies that could answer have all failed: pause before they are asked again.
const PAUSE: Duration = Duration::from_millis(10);

/// What is asked for.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PageRead {
    pub(crate) page: PageId,
    /// The VDL where there is none.
    pub(crate) at: Option<ReadPoint>,
    /// The statement that needs it, if one does.
    pub(crate) statement: Option<StatementId>,
}

impl Driver {
    /// Reads a page at the current VDL, or at an earlier point.
    pub(crate) async fn read_page(self: Rc<Self>, wanted: PageRead) -> Result<Page, VolumeError> {
        let Some(origin) = &self.setup.origin else { return self.read_written(wanted).await };
        let group = self.setup.geometry.pg_of(wanted.page).0 as usize;
        let is_ours = group < self.core.borrow().groups.len();
        let page = if is_ours { self.read_written(wanted).await? } else { Page::zero() };
        if page.lsn() == Lsn::ZERO { origin.page(wanted.page).await } else { Ok(page) }
    }

    /// Reads what this volume's own log has made of a page.
    async fn read_written(&self, wanted: PageRead) -> Result<Page, VolumeError> {
        let PageRead { page, at, .. } = wanted;
        let started = self.host.now();
        let mut failure = Failure::none_asked();
        loop {
            if let Some(image) = self.read_round(wanted, &mut failure).await {
                return Ok(image);
            }
            // At the VDL the next round has a newer read point.
            if let (Some(at), Some(oldest)) = (at, failure.collected) {
                return Err(VolumeError::ReadPointGone { page, read_point: at.lsn, oldest });
            }
            if let Some(error) = self.lost.reason().cloned() {
                return Err(error);
            }
            if self.since(started) > self.setup.tuning.read_deadline {
                return Err(VolumeError::Unreadable { page, last: failure.last });
            }
            self.host.sleep(PAUSE).await;
        }
    }

    /// Asks each copy that could have it once.
    async fn read_round(&self, wanted: PageRead, failure: &mut Failure) -> Option<Page> {
        let PageRead { page, at, statement } = wanted;
        let group = self.setup.geometry.pg_of(page).0 as usize;
        let copies = self.copies_for(group, at, (1, None), failure)?;
        let request = Request::ReadPage {
            segment: copies.segment,
            epochs: copies.epochs,
            page,
            read_point: copies.at.lsn,
            required_scl: copies.at.required_scl,
        };
        let question = Question { request, statement };
        let accept = |answer, failure: &mut Failure| self.check_page(answer, wanted, failure);
        self.ask_copies(copies, &question, failure, accept).await
    }

    fn check_page(
        &self,
        Answer { node, reply, time }: Answer,
        PageRead { page, statement, .. }: PageRead,
        failure: &mut Failure,
    ) -> Result<Page, String> {
        let id = self.core.borrow().nodes[node].id;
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
                return Err(format!("{id:?}: an answer to another question, kind {}", other.kind()));
            }
            Err(error) => {
                count("failed");
                return Err(format!("{id:?}: {error}"));
            }
        };
        let image =
            Page::copy_of(image.as_ref().try_into().map_err(|_| "a page of another size".to_owned())?);
        if let Err(error) = page::verify(&image.0, page) {
            count("damaged");
            tracing::error!(
                statement, node = %id, %page, %error,
                "a storage node sent a damaged page; another copy is asked"
            );
            return Err(format!("{id:?}: {error}"));
        }
        count("ok");
        METRICS.page_read_seconds.with_label_values(&[label.as_str()]).observe(time.as_secs_f64());
        let ms = time.as_millis() as u64;
        if time >= LONG {
            tracing::warn!(statement, node = %id, %page, ms, "a page took long to come from storage");
        } else {
            tracing::debug!(statement, node = %id, %page, ms, "a page came from storage");
        }
        Ok(image)
    }
}
