//! Reports to the metadata leader which writers are still committing, so that it does not replace a writer only because its lease
//! renewals are not arriving.
//!
//! The evidence is a rising VDL in the writer's requests, which shows that a write quorum acknowledges its log and that it
//! receives the acknowledgements. Requests alone prove nothing, because a writer that cannot commit also sends them.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use sextant_meta::MetaClient;
use sextant_redo::{Lsn, VolumeEpoch, VolumeId};
use tokio::sync::Notify;

use crate::node::Node;

/// The timeout for one report.
const DEADLINE: Duration = Duration::from_secs(1);
/// The delay after a failed report, for example because the metadata leader runs an older build.
const RETRY: Duration = Duration::from_millis(500);

/// What this node has seen of each volume's writer.
#[derive(Debug, Default)]
pub(crate) struct WriterProgress {
    volumes: RefCell<BTreeMap<VolumeId, Progress>>,
    /// Notified when a volume gains unreported progress.
    news: Notify,
}

#[derive(Debug)]
struct Progress {
    highest: (VolumeEpoch, Lsn),
    /// When the VDL last advanced, or `None` if that advance has already been reported.
    unreported: Option<Duration>,
}

impl WriterProgress {
    /// Records the epoch and VDL from a writer's request. If they are the highest so far, the volume has
    /// progress to report.
    pub(crate) fn note(&self, volume: VolumeId, told: (VolumeEpoch, Lsn), now: impl FnOnce() -> Duration) {
        let mut volumes = self.volumes.borrow_mut();
        let progress = volumes.entry(volume).or_insert(Progress { highest: told, unreported: None });
        if told > progress.highest {
            progress.highest = told;
            if progress.unreported.replace(now()).is_none() {
                self.news.notify_one();
            }
        }
    }

    /// Takes the unreported progress: for each volume, the writer's epoch and the time at which its VDL last
    /// advanced.
    fn take(&self) -> Vec<(VolumeId, VolumeEpoch, Duration)> {
        let mut volumes = self.volumes.borrow_mut();
        volumes
            .iter_mut()
            .filter_map(|(id, seen)| Some((*id, seen.highest.0, seen.unreported.take()?)))
            .collect()
    }
}

/// Reports writer progress at the interval that the leader requests, until dropped. Nothing is sent while no writer commits.
pub(crate) async fn run(node: Rc<Node>, meta: MetaClient) {
    let (host, meta) = (&node.context.host, meta.with_call_timeout(DEADLINE));
    loop {
        node.writers.news.notified().await;
        let mut pause = RETRY;
        for (volume, epoch, at) in node.writers.take() {
            match meta.report_writer_progress(volume, epoch, host.now().saturating_sub(at)).await {
                Ok(again) => pause = pause.min(again),
                Err(error) => {
                    tracing::debug!(%volume, %error, "cannot report the writer's commit activity to the metadata leader")
                }
            }
        }
        host.sleep(pause).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::FlushMethod;
    use crate::disk::memory::MemoryDisk;
    use crate::testing::{
        Clock, DUMMY_TICKET, IDENTITY, SEGMENT, Writer, append, block_on, create, options, submit,
    };

    #[test]
    fn the_append_path_passes_on_the_vdl_of_a_batch() {
        block_on(async {
            let (disk, host) = (Rc::new(MemoryDisk::default()), Rc::new(Clock::default()));
            let node =
                Node::open(disk, host, FlushMethod::DsyncWrite, IDENTITY, options()).await.expect("opens");
            submit(&node, vec![create(1)]).await.expect("created");
            let mut writer = Writer::new(1);
            node.on_request(DUMMY_TICKET, append(1, writer.batch(&[(1, 1)])));
            node.on_request(DUMMY_TICKET, append(1, writer.batch(&[(1, 2)])));
            assert_eq!(node.writers.take(), [], "nothing was committed");
            writer.vdl = writer.last;
            node.on_request(DUMMY_TICKET, append(1, writer.batch(&[(1, 3)])));
            assert!(
                matches!(node.writers.take()[..], [(volume, VolumeEpoch(1), _)] if volume == SEGMENT.volume)
            );
        });
    }

    #[test]
    fn only_a_rising_vdl_is_reported() {
        let (progress, at) = (WriterProgress::default(), Duration::from_secs);
        let tell =
            |epoch, vdl, second| progress.note(SEGMENT.volume, (VolumeEpoch(epoch), Lsn(vdl)), || at(second));
        tell(2, 100, 1);
        tell(2, 100, 2);
        tell(1, 900, 3);
        assert_eq!(progress.take(), [], "a writer that stands still, and one that was replaced");
        tell(2, 110, 4);
        tell(2, 120, 5);
        assert_eq!(progress.take(), [(SEGMENT.volume, VolumeEpoch(2), at(5))]);
        assert_eq!(progress.take(), []);
    }
}
