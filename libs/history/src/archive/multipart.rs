//! Multipart uploads that can be found and aborted after a crash. A cloud store retains and charges for the parts of an unfinished
//! upload, and the client library cannot list them. Each upload therefore records its ID in a small object until it ends.

use bytes::Bytes;
use object_store::multipart::{MultipartStore, PartId};
use object_store::{Error, MultipartId};

use super::store::{answer, path};
use super::{Archive, ArchiveError, ArchiveFuture, Upload};

/// The name prefix of the object that records an upload's ID. The name of the uploaded object follows it.
const RECORD: &str = "upload-";

/// A multipart upload in progress, whose ID is recorded in the archive.
pub(super) struct RecordedUpload<'a> {
    archive: &'a dyn Archive,
    store: &'a dyn MultipartStore,
    object: &'a str,
    id: MultipartId,
    parts: Vec<PartId>,
}

fn record_of(object: &str) -> String {
    match object.rsplit_once('/') {
        Some((folder, name)) => format!("{folder}/{RECORD}{name}"),
        None => format!("{RECORD}{object}"),
    }
}

impl<'a> RecordedUpload<'a> {
    pub(super) async fn begin(
        archive: &'a dyn Archive,
        store: &'a dyn MultipartStore,
        object: &'a str,
    ) -> Result<Self, ArchiveError> {
        let id = store.create_multipart(&path(object)?).await.map_err(answer(object))?;
        if let Err(error) =
            super::create_uniquely_named(archive, &record_of(object), Bytes::from(id.clone())).await
        {
            // The upload has no parts yet, so it costs nothing if the abort fails too.
            let _ = store.abort_multipart(&path(object)?, &id).await;
            return Err(error);
        }
        Ok(RecordedUpload { archive, store, object, id, parts: Vec::new() })
    }
}

impl Upload for RecordedUpload<'_> {
    fn part(&mut self, bytes: Bytes) -> ArchiveFuture<'_, ()> {
        Box::pin(async move {
            let part =
                self.store.put_part(&path(self.object)?, &self.id, self.parts.len(), bytes.into()).await;
            self.parts.push(part.map_err(answer(self.object))?);
            Ok(())
        })
    }

    fn finish(&mut self) -> ArchiveFuture<'_, ()> {
        Box::pin(async move {
            let parts = std::mem::take(&mut self.parts);
            self.store
                .complete_multipart(&path(self.object)?, &self.id, parts)
                .await
                .map_err(answer(self.object))?;
            // The object is complete. If deleting the upload record fails, a later cleanup removes it.
            let _ = self.archive.delete(&record_of(self.object)).await;
            Ok(())
        })
    }

    fn abandon(&mut self) -> ArchiveFuture<'_, ()> {
        Box::pin(abort(self.archive, self.store, self.object, &self.id))
    }
}

async fn abort(
    archive: &dyn Archive,
    store: &dyn MultipartStore,
    object: &str,
    id: &MultipartId,
) -> Result<(), ArchiveError> {
    match store.abort_multipart(&path(object)?, id).await {
        Ok(()) | Err(Error::NotFound { .. }) => archive.delete(&record_of(object)).await,
        Err(error) => Err(answer(object)(error)),
    }
}

/// Implements [`Archive::discard_uploads`] for a cloud store.
pub(super) async fn discard(
    archive: &dyn Archive,
    store: &dyn MultipartStore,
    folder: &str,
    before: u64,
) -> Result<usize, ArchiveError> {
    let mut discarded = 0;
    for record in archive.list(folder).await?.objects.iter().filter(|record| record.modified < before) {
        let Some(name) = record.name.strip_prefix(RECORD) else { continue };
        let id = archive.whole(&format!("{folder}/{}", record.name), record.bytes).await?;
        abort(archive, store, &format!("{folder}/{name}"), &String::from_utf8_lossy(&id).into_owned())
            .await?;
        discarded += 1;
    }
    Ok(discarded)
}

#[cfg(test)]
mod tests {
    use object_store::memory::InMemory;

    use super::*;
    use crate::archive::MemoryArchive;
    use crate::testing::block_on;

    #[test]
    fn an_upload_whose_process_died_is_aborted_once_it_is_old() {
        let (archive, store) = (MemoryArchive::new(), InMemory::new());
        archive.set_now(100);
        block_on(async {
            let mut finished = RecordedUpload::begin(&archive, &store, "a/whole").await.expect("begun");
            let mut abandoned = RecordedUpload::begin(&archive, &store, "a/half").await.expect("begun");
            for upload in [&mut finished, &mut abandoned] {
                upload.part(Bytes::from_static(b"part")).await.expect("taken");
            }
            finished.finish().await.expect("finished");
            assert_eq!(archive.names(), ["a/upload-half"]);
            assert_eq!(discard(&archive, &store, "a", 100).await, Ok(0));
            assert_eq!(discard(&archive, &store, "a", 101).await, Ok(1));
            assert!(archive.names().is_empty() && abandoned.finish().await.is_err());
        });
    }
}
