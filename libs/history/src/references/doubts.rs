//! Checks from the run lists that referenced points can still be restored. Builds before format 29 could lose them.

use sextant_redo::{BranchCopyMode, ClusterId, Lsn, VolumeId};

use super::branch::Branch;
use super::copy::has_gap;
use super::expiry::Retention;
use super::{Registry, key_of};
use crate::volume::{VolumeHistory, VolumeHistoryError};

/// The number of origins that are followed, because those of a damaged archive could form a cycle.
const ORIGINS_MAX: usize = 1000;

impl Registry<'_> {
    /// Returns for each of a volume's `points` why it may not be restorable. This reads no pages.
    pub async fn doubts(&self, key: (ClusterId, VolumeId), points: &[Lsn]) -> Vec<Option<String>> {
        self.doubts_within(key, points, ORIGINS_MAX).await
    }

    async fn doubts_within(
        &self,
        key: (ClusterId, VolumeId),
        points: &[Lsn],
        origins: usize,
    ) -> Vec<Option<String>> {
        let opened = async {
            let history = VolumeHistory::open(self.archive, key).await?;
            let retention =
                Retention::read(self.archive, history.first().group(), history.first().list(), self.now)
                    .await?;
            Ok::<_, VolumeHistoryError>((history, retention.map_or(Lsn::MAX, |it| it.copy_end)))
        };
        let (history, copy_end) = match opened.await {
            Ok(opened) => opened,
            Err(error) => return vec![Some(error.to_string()); points.len()],
        };
        let about = history.description();
        let needs_origin = |point: Lsn| match about.origin.as_ref().map(|origin| origin.copying) {
            None => false,
            Some(BranchCopyMode::All) if copy_end == Lsn::MAX => true,
            Some(BranchCopyMode::OnWrite) => true,
            Some(_) => point < copy_end && has_gap(&history, point, copy_end),
        };
        let mut of_origin = None;
        if let Some(origin) =
            about.origin.as_ref().filter(|_| origins > 0 && points.iter().any(|it| needs_origin(*it)))
        {
            let doubt = match self.other_archive_of(&Branch::new(key, &about.name, origin)).await {
                Ok(other) => {
                    let registry = Registry { archive: other.as_deref().unwrap_or(self.archive), ..*self };
                    Box::pin(registry.doubts_within(key_of(origin), &[origin.lsn], origins - 1))
                        .await
                        .pop()
                        .flatten()
                }
                Err(error) => Some(error.to_string()),
            };
            of_origin = doubt.map(|doubt| format!("it may need pages of volume {}: {doubt}", origin.volume));
        }
        let doubt = |point: &Lsn| match history.check_restorable(*point) {
            Err(error) => Some(error.to_string()),
            Ok(()) => of_origin.clone().filter(|_| needs_origin(*point)),
        };
        points.iter().map(doubt).collect()
    }
}
