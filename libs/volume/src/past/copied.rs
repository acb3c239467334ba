//! The archive reads of a follower in another region: all pages as of an LSN, and the log after it.

use futures_util::StreamExt;
use sextant_history::archive::{self, Archive, ArchiveError};
use sextant_history::page::PastPage;
use sextant_history::timeline;
use sextant_history::volume::{VolumeHistory, VolumeHistoryError};
use sextant_redo::{ClusterId, Lsn, Page, PageId, VolumeId};
use tokio::sync::mpsc;

use super::archived::READAHEAD;
use super::point::on_blocking_thread;
use crate::follow::EncodedRecord;

/// The number of concurrent page reads.
const CONCURRENT_READS: usize = 32;
/// The amount of log read per call, in bytes.
const LOG_BYTES: usize = 32 * 1024 * 1024;

type PageReadResult = Result<(PageId, Page), VolumeHistoryError>;

/// Streams every page written up to `point`, in page LSN order, starting after `above`. The channel closes after the last page or
/// after an error.
///
/// # Errors
/// If the reader thread cannot be started.
pub fn pages_as_of(
    archive: String,
    of: (ClusterId, VolumeId),
    point: Lsn,
    above: Lsn,
) -> std::io::Result<mpsc::Receiver<PageReadResult>> {
    let (sender, pages) = mpsc::channel(2 * CONCURRENT_READS);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    std::thread::Builder::new().name("copy".to_owned()).spawn(move || {
        runtime.block_on(async {
            let read = async { read_pages(&archive::open(&archive)?, of, (point, above), &sender).await };
            if let Err(error) = read.await {
                // Sending fails only if the receiver was dropped.
                let _ = sender.send(Err(error)).await;
            }
        });
    })?;
    Ok(pages)
}

/// Sends the same pages as [`pages_as_of`] to `sender`, on the caller's thread.
///
/// # Errors
/// If a page cannot be read from the archive.
pub async fn read_pages(
    archive: &dyn Archive,
    of: (ClusterId, VolumeId),
    (point, above): (Lsn, Lsn),
    sender: &mpsc::Sender<PageReadResult>,
) -> Result<(), VolumeHistoryError> {
    let history = VolumeHistory::open(archive, of).await?.with_readahead(READAHEAD);
    let mut wanted = history.written_pages(point).await?;
    wanted.drain(..wanted.partition_point(|(lsn, _)| *lsn <= above));
    let history = &history;
    let read = |page| async move {
        match history.reconstruct_page(page, point).await? {
            PastPage::Whole(found) => Ok::<_, VolumeHistoryError>((page, found)),
            PastPage::OnOrigin(_) => Err(VolumeHistoryError::OfOrigin),
        }
    };
    let mut pages = futures_util::stream::iter(wanted).map(|(_, page)| read(page)).buffered(CONCURRENT_READS);
    while let Some(found) = pages.next().await {
        if sender.send(Ok(found?)).await.is_err() {
            break;
        }
    }
    Ok(())
}

/// Returns complete mini-transactions after `after`, in order. The result is empty if the next one is not archived yet.
///
/// # Errors
/// [`VolumeHistoryError::LogGone`] if the archive no longer has the log after `after`.
pub async fn log_after(
    archive: String,
    of: (ClusterId, VolumeId),
    after: Lsn,
) -> Result<Vec<EncodedRecord>, VolumeHistoryError> {
    let address = archive.clone();
    let read = move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime
            .map(|runtime| runtime.block_on(async { read_log(&archive::open(&archive)?, of, after).await }))
    };
    let unread = |why: String| ArchiveError::Unclear { object: address.clone(), why };
    let found = tokio::task::spawn_blocking(read).await.map_err(|error| unread(error.to_string()))?;
    found.map_err(|error| unread(error.to_string()))?
}

/// Whether the volume has abandoned the timeline that is archived under `of`.
///
/// # Errors
/// If the archive cannot be read.
pub async fn has_later_timeline(archive: String, of: (ClusterId, VolumeId)) -> Result<bool, ArchiveError> {
    on_blocking_thread(archive.clone(), async move || {
        Ok(timeline::current(&archive::open(&archive)?, of).await? != of)
    })
    .await?
}

/// Like [`log_after`], but runs on the caller's thread.
///
/// # Errors
/// As for [`log_after`].
pub async fn read_log(
    archive: &dyn Archive,
    of: (ClusterId, VolumeId),
    after: Lsn,
) -> Result<Vec<EncodedRecord>, VolumeHistoryError> {
    let found = VolumeHistory::open(archive, of).await?.log_after(after, LOG_BYTES).await?;
    Ok(found.into_iter().map(|record| EncodedRecord::new(record.pg, record.lsn, record.bytes)).collect())
}
