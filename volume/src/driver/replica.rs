//! Page reads for a read replica, which has no lease, log or tracker. The writer supplies the members and epochs.

use std::rc::Rc;

use sextant_meta::PgInfo;
use sextant_redo::{SegmentId, VolumeEpoch};
use tokio::sync::mpsc;

use super::{Command, Driver, SECOND_TICKS, TICK};

impl Driver {
    /// Serves page reads until all senders of `commands` are dropped.
    pub(crate) async fn serve_reads(self: &Rc<Self>, commands: &mut mpsc::UnboundedReceiver<Command>) {
        let mut second = self.host.sleep(TICK * SECOND_TICKS);
        loop {
            tokio::select! {
                biased;
                command = commands.recv() => match command {
                    Some(Command::Follow { epoch, groups }) => self.follow_writer(epoch, &groups),
                    Some(command) => self.start(command),
                    None => return,
                },
                () = &mut second => {
                    second = self.host.sleep(TICK * SECOND_TICKS);
                    self.core.borrow_mut().break_stalled(self.setup.tuning.stalled_ticks);
                }
            }
        }
    }

    fn follow_writer(self: &Rc<Self>, epoch: VolumeEpoch, groups: &[PgInfo]) {
        self.epoch.set(epoch);
        {
            let mut core = self.core.borrow_mut();
            core.clear_groups();
            for pg in groups {
                core.add_group(SegmentId { volume: self.setup.volume, pg: pg.pg }, pg);
            }
            core.move_nodes(groups);
        }
        self.connect_members();
    }
}
