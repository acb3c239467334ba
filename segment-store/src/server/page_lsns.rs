//! Reports page LSNs from the page map and the record index. A writer needs them to deallocate free pages
//! without reading them.

use std::rc::Rc;

use sextant_redo::wire::{Reply, SegmentError};
use sextant_redo::{Lsn, SegmentId};

use crate::core::{PagePlan, ReplyAddress};

use super::ReadServer;

impl ReadServer {
    /// Serves the request in a separate task, because blocks of the page map may have to be read.
    pub(crate) fn serve_lsns(
        self: &Rc<Self>,
        ticket: ReplyAddress,
        segment: SegmentId,
        plans: Vec<PagePlan>,
    ) {
        let pin = self.pages.pins.pin();
        let task = self.clone();
        self.host.spawn(Box::pin(async move {
            let lsns = task.page_lsns(segment, plans).await;
            drop(pin);
            task.replies.push(ticket, &lsns.map_or_else(Reply::Error, Reply::PageLsns));
            task.replies.flush(ticket.connection);
        }));
    }

    async fn page_lsns(
        &self,
        segment: SegmentId,
        mut plans: Vec<PagePlan>,
    ) -> Result<Vec<Lsn>, SegmentError> {
        // Until the upgrade is finished, a deallocated page would keep its space, but count as new when reused.
        if !self.pages.may_pack.get() {
            return Ok(Vec::new());
        }
        self.pages.resolve_plans(segment, &mut plans).await;
        let mut lsns = Vec::with_capacity(plans.len());
        for mut plan in plans {
            // This reports the error of a block that could not be read above.
            self.pages.resolve_plan(segment, &mut plan).await?;
            let newest = plan.records.last().map(|record| record.lsn).max(plan.base.map(|base| base.lsn));
            lsns.push(newest.unwrap_or(Lsn::ZERO));
        }
        Ok(lsns)
    }
}
