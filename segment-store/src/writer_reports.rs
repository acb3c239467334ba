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
use sextant_redo::wire::Request;
use sextant_redo::{BatchHeader, Lsn, VolumeEpoch, VolumeId};
use tokio::sync::Notify;

use crate::node::Node;

/// How long a report may take.
const DEADLINE: Duration = Duration::from_secs(1);
/// The pause after a report that failed, for example at a leader of an older build.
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
    /// When the VDL last rose, unless that was reported.
    unreported: Option<Duration>,
}

impl WriterProgress {
    /// Notes the VDL that a request carries.
    pub(crate) fn note(&self, request: &Request, now: impl FnOnce() -> Duration) {
        let (volume, told) = match request {
            Request::Append(append) => match BatchHeader::decode(&append.batch) {
                Ok(header) => (append.segment.volume, (append.epochs.volume, header.vdl)),
                Err(_) => return,
            },
            Request::Advance { segment, epochs, vdl, .. } => (segment.volume, (epochs.volume, *vdl)),
            _ => return,
        };
        let mut volumes = self.volumes.borrow_mut();
        let progress = volumes.entry(volume).or_insert(Progress { highest: told, unreported: None });
        if told > progress.highest {
            progress.highest = told;
            if progress.unreported.replace(now()).is_none() {
                self.news.notify_one();
            }
        }
    }

    /// Takes the progress that was not reported yet: volume, epoch and time.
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
    let (host, meta) = (&node.context.host, meta.with_deadline(DEADLINE));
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
    use sextant_redo::wire::Epochs;

    use super::*;
    use crate::testing::SEGMENT;

    #[test]
    fn only_a_rising_vdl_is_reported() {
        let (progress, at) = (WriterProgress::default(), Duration::from_secs);
        let tell = |epoch, vdl, second| {
            let epochs = Epochs { volume: VolumeEpoch(epoch), ..Epochs::default() };
            let advance = Request::Advance { segment: SEGMENT, epochs, vdl: Lsn(vdl), pgmrpl: Lsn::ZERO };
            progress.note(&advance, || at(second));
        };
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
