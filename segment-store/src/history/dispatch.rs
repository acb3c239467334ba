//! The archiver's main loop. It runs the [turns](super::turns) of many groups concurrently, beside the audit.

use std::cell::Cell;
use std::rc::Rc;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use sextant_history::archive::LocalFuture;
use sextant_redo::SegmentId;

use super::{AUDIT, Archiver, POLL_INTERVAL};

/// The sole right to work on a group's archive.
pub(super) struct Turn<'a> {
    archiver: &'a Archiver,
    id: SegmentId,
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        self.archiver.turns.borrow_mut().end(self.id);
        self.archiver.turn_ended.notify_waiters();
    }
}

impl Archiver {
    /// Archives the node's groups until the node fails.
    pub(super) async fn run(self: Rc<Self>) {
        let (host, hold) = (&self.node.context.host, &self.node.log.hold);
        let is_checking = Cell::new(false);
        let mut tasks = FuturesUnordered::<LocalFuture<'_, ()>>::new();
        let (mut tick, mut must_look) = (host.tick(POLL_INTERVAL), true);
        while !self.node.context.has_failed() {
            if tasks.is_empty() {
                self.report().set_active(self.now());
            }
            if must_look {
                self.forget_dropped();
                self.unsettled().into_iter().for_each(|id| self.enqueue(id));
                if !is_checking.replace(true) {
                    tasks.push(Box::pin(async {
                        self.run_checks().await;
                        is_checking.set(false);
                    }));
                }
            }
            for id in std::iter::from_fn(|| self.turns.borrow_mut().start_next()) {
                tasks.push(Box::pin(self.take_turn(id)));
            }
            must_look = tokio::select! {
                biased;
                Some(()) = tasks.next() => false,
                () = self.turn_ended.notified() => false,
                () = hold.archiving_requested() => true,
                () = &mut tick => {
                    tick = host.tick(POLL_INTERVAL);
                    true
                }
            };
        }
    }

    pub(super) fn enqueue(&self, id: SegmentId) {
        self.turns.borrow_mut().enqueue(id, self.node.log.hold.is_wanted(id));
    }

    async fn take_turn(&self, id: SegmentId) {
        let _turn = Turn { archiver: self, id };
        if self.run_due_steps(id).await {
            self.enqueue(id);
        }
    }

    /// Waits for a group's turn. Only the task of the periodic checks may call this.
    pub(super) async fn wait_for_turn(&self, id: SegmentId) -> Turn<'_> {
        while !self.turns.borrow_mut().start_or_reserve(id) {
            self.turn_ended.notified().await;
        }
        Turn { archiver: self, id }
    }

    /// Performs the periodic checks that are due.
    async fn run_checks(&self) {
        loop {
            if self.audit_due.get().is_some_and(|due| self.now() >= due) {
                self.audit_some().await;
                self.report_unkept_coverage().await;
                self.audit_due.set(Some(self.now() + AUDIT));
            }
            if !self.watch_for_rollback().await {
                return self.schedule_maintenance().await;
            }
        }
    }
}
