//! Keeps the volume's reference to the archive from which it copies its pages, and ends it when nothing needs that archive.

use std::time::Duration;

use sextant_meta::MetaClient;
use sextant_redo::VolumeId;
use sextant_volume::past::{OriginNeed, update_origin_reference_for_engine};
use tokio::time::sleep;

use crate::EngineConfig;

/// The first and the longest pause between attempts to end the reference.
const PAUSES: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(600));

pub(crate) struct OriginReference {
    meta: MetaClient,
    id: VolumeId,
    archive: Option<String>,
    has_ended: bool,
}

impl OriginReference {
    pub(crate) fn new(config: &EngineConfig, id: VolumeId) -> OriginReference {
        let (meta, archive) = (MetaClient::new(config.meta.clone()), config.archive.clone());
        OriginReference { meta, id, archive, has_ended: false }
    }

    /// Enters or ends the reference, and returns why it has not ended.
    pub(crate) async fn update(&mut self) -> Option<String> {
        let outcome = update_origin_reference_for_engine(&self.meta, self.id, self.archive.clone()).await;
        let reason = outcome
            .map_or_else(|error| Some(error.to_string()), |need| need.as_ref().map(OriginNeed::to_string));
        self.has_ended = reason.is_none();
        reason
    }

    /// Tries to end the reference of a volume that has just copied its last page.
    pub(crate) async fn update_after_copy(&mut self) {
        if let Some(reason) = self.update().await {
            tracing::warn!(
                reason,
                "the volume's backups may still need the archive that it was copied from, so keep that archive; \
                 `sextant history references` shows when they no longer do"
            );
        }
    }

    /// Returns once the reference has ended.
    pub(crate) async fn end(mut self) {
        let mut pause = PAUSES.0;
        while !self.has_ended
            && let Some(reason) = self.update().await
        {
            tracing::debug!(reason, "the volume keeps its reference to its origin's archive");
            sleep(pause).await;
            pause = (pause * 2).min(PAUSES.1);
        }
    }
}
