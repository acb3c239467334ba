//! What a copy of a volume in another region reads of the archive: every page as of a point, and the log behind it.

use futures_util::StreamExt;
use sextant_history::archive::{self, Archive, ArchiveError};
use sextant_history::page::PastPage;
use sextant_history::volume::{VolumeHistory, VolumeHistoryError};
use sextant_redo::{ClusterId, Lsn, Page, PageId, VolumeId};
use tokio::sync::mpsc;

use super::archived::READAHEAD;
use crate::follow::Located;

/// Pages that are read at once.
const AT_ONCE: usize = 32;
/// Log that is taken at a time, in bytes.
const LOG_BYTES: usize = 32 * 1024 * 1024;

type Found = Result<(PageId, Page), VolumeHistoryError>;

/// Every page that was written up to `point`, by its page LSN, from the first above `above` on. The channel ends behind the last one, or
/// behind an error.
///
/// # Errors
/// When there is no thread to read with.
pub fn pages_as_of(
    archive: String,
    of: (ClusterId, VolumeId),
    point: Lsn,
    above: Lsn,
) -> std::io::Result<mpsc::Receiver<Found>> {
    let (sender, pages) = mpsc::channel(2 * AT_ONCE);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    std::thread::Builder::new().name("copy".to_owned()).spawn(move || {
        runtime.block_on(async {
            let read = async { read_pages(&archive::open(&archive)?, of, (point, above), &sender).await };
            if let Err(error) = read.await {
                // Who wanted them has gone, if this fails.
                let _ = sender.send(Err(error)).await;
            }
        });
    })?;
    Ok(pages)
}

/// Sends what [`pages_as_of`] gives, on the caller's thread.
///
/// # Errors
/// When the archive does not give a page.
pub async fn read_pages(
    archive: &dyn Archive,
    of: (ClusterId, VolumeId),
    (point, above): (Lsn, Lsn),
    sender: &mpsc::Sender<Found>,
) -> Result<(), VolumeHistoryError> {
    let history = VolumeHistory::open(archive, of).await?.with_readahead(READAHEAD);
    let mut wanted = history.pages(point).await?;
    wanted.drain(..wanted.partition_point(|(lsn, _)| *lsn <= above));
    let history = &history;
    let read = |page| async move {
        match history.page(page, point).await? {
            PastPage::Whole(found) => Ok::<_, VolumeHistoryError>((page, found)),
            PastPage::OnOrigin(_) => Err(VolumeHistoryError::OfOrigin),
        }
    };
    let mut pages = futures_util::stream::iter(wanted).map(|(_, page)| read(page)).buffered(AT_ONCE);
    while let Some(found) = pages.next().await {
        if sender.send(Ok(found?)).await.is_err() {
            break;
        }
    }
    Ok(())
}

/// Whole mini-transactions behind `after`, in order; none while the next one is not archived.
///
/// # Errors
/// [`VolumeHistoryError::LogGone`] when the archive does not reach back so far.
pub async fn log_behind(
    archive: String,
    of: (ClusterId, VolumeId),
    after: Lsn,
) -> Result<Vec<Located>, VolumeHistoryError> {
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

/// [`log_behind`] on the caller's thread.
///
/// # Errors
/// As there.
pub async fn read_log(
    archive: &dyn Archive,
    of: (ClusterId, VolumeId),
    after: Lsn,
) -> Result<Vec<Located>, VolumeHistoryError> {
    let found = VolumeHistory::open(archive, of).await?.log_behind(after, LOG_BYTES).await?;
    Ok(found.into_iter().map(|record| Located::new(record.pg, record.lsn, record.bytes)).collect())
}
