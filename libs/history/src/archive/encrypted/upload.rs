//! Encrypts a multipart upload, and regroups the ciphertext into parts of the size that object stores require.

use bytes::Bytes;

use super::VolumeKey;
use super::cipher::ObjectEncryptor;
use crate::archive::{ArchiveError, ArchiveFuture, UPLOAD_PART_BYTES, Upload};

pub(super) struct EncryptedUpload<'a> {
    upload: Box<dyn Upload + 'a>,
    sealing: ObjectEncryptor,
    /// Encrypted bytes that have not been sent yet.
    ready: Vec<u8>,
}

impl<'a> EncryptedUpload<'a> {
    pub(super) fn new(upload: Box<dyn Upload + 'a>, key: &VolumeKey, object: &str) -> EncryptedUpload<'a> {
        let mut ready = Vec::new();
        let sealing = ObjectEncryptor::begin(key, object, &mut ready);
        EncryptedUpload { upload, sealing, ready }
    }

    /// Uploads every complete part in the buffer.
    async fn send(&mut self) -> Result<(), ArchiveError> {
        while self.ready.len() >= UPLOAD_PART_BYTES {
            let rest = self.ready.split_off(UPLOAD_PART_BYTES);
            let part = std::mem::replace(&mut self.ready, rest);
            self.upload.part(Bytes::from(part)).await?;
        }
        Ok(())
    }
}

impl Upload for EncryptedUpload<'_> {
    fn part(&mut self, bytes: Bytes) -> ArchiveFuture<'_, ()> {
        self.sealing.push(&bytes, &mut self.ready);
        Box::pin(self.send())
    }

    fn finish(&mut self) -> ArchiveFuture<'_, ()> {
        self.sealing.end(&mut self.ready);
        Box::pin(async {
            self.send().await?;
            let last = std::mem::take(&mut self.ready);
            if !last.is_empty() {
                self.upload.part(Bytes::from(last)).await?;
            }
            self.upload.finish().await
        })
    }

    fn abandon(&mut self) -> ArchiveFuture<'_, ()> {
        self.upload.abandon()
    }
}
