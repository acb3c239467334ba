//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

use std::sync::Arc;

use sextant_redo::Lsn;

use crate::follow::{
    DurablePoint, EncodedRecord, FollowResponse, ReorderBuffer, ReorderError, ReplicaStore, ToReplica,
};
use crate::{Feed, FeedCursor, FollowerLagError, VolumeError};

#[cfg(feature = "memory")]
#[rustfmt::skip]
impl crate::memory::MemoryStore {
    #[deprecated(since = "0.3.0", note = "renamed to `filtered_page_count`")]
    pub fn excerpts(&self) -> u64 { self.filtered_page_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `retain_page_versions`")]
    pub fn keep_versions(&self) { self.retain_page_versions() }
    #[deprecated(since = "0.3.0", note = "renamed to `simulate_takeover`")]
    pub fn hand_over(&self) { self.simulate_takeover() }
    #[deprecated(since = "0.3.0", note = "renamed to `discard_origin`")]
    pub fn forget_origin(&self) { self.discard_origin() }
    #[deprecated(since = "0.3.0", note = "renamed to `page_read_count`")]
    pub fn page_reads(&self) -> u64 { self.page_read_count() }
}

#[rustfmt::skip]
impl Feed {
    #[deprecated(since = "0.3.0", note = "renamed to `request_archive`")]
    pub fn archive_soon(&self) { self.request_archive() }
    #[deprecated(since = "0.3.0", note = "renamed to `add_follower`")]
    pub fn follow(self: &Arc<Self>, has: Option<Lsn>) -> (FollowResponse, FeedCursor) { self.add_follower(has) }
    #[deprecated(since = "0.3.0", note = "renamed to `record_remote_durable`")]
    pub fn region_has(&self, lsn: Lsn) { self.record_remote_durable(lsn) }
}

#[rustfmt::skip]
impl FeedCursor {
    #[deprecated(since = "0.3.0", note = "renamed to `heartbeat`")]
    pub fn alive(&mut self, now: i64) -> ToReplica { self.heartbeat(now) }
    #[deprecated(since = "0.3.0", note = "renamed to `is_finished`")]
    pub fn is_over(&self) -> bool { self.is_finished() }
    #[deprecated(since = "0.3.0", note = "renamed to `wait_for_messages`")]
    pub async fn moved(&mut self) { self.wait_for_messages().await }
    #[deprecated(since = "0.3.0", note = "renamed to `take_messages`")]
    pub fn take(&mut self, now: i64) -> Result<(Vec<ToReplica>, bool), FollowerLagError> { self.take_messages(now) }
}

#[rustfmt::skip]
impl ReorderBuffer {
    #[deprecated(since = "0.3.0", note = "renamed to `truncate_after`")]
    pub fn cut(&mut self, end: Lsn) { self.truncate_after(end) }
    #[deprecated(since = "0.3.0", note = "renamed to `last_returned_lsn`")]
    pub fn last(&self) -> Lsn { self.last_returned_lsn() }
    #[deprecated(since = "0.3.0", note = "renamed to `received_lsn`")]
    pub fn newest(&self) -> Lsn { self.received_lsn() }
    #[deprecated(since = "0.3.0", note = "renamed to `next_mtr`")]
    pub fn next(&mut self, vdl: Lsn, out: &mut Vec<EncodedRecord>) -> Result<bool, ReorderError> { self.next_mtr(vdl, out) }
}

#[rustfmt::skip]
impl ReplicaStore {
    #[deprecated(since = "0.3.0", note = "renamed to `applied_lsn`")]
    pub fn applied(&self) -> Lsn { self.applied_lsn() }
    #[deprecated(since = "0.3.0", note = "renamed to `mark_applied`")]
    pub fn applied_to(&self, lsn: Lsn) { self.mark_applied(lsn) }
    #[deprecated(since = "0.3.0", note = "renamed to `begin_apply`")]
    pub fn begin(&self, mtr: &[EncodedRecord]) { self.begin_apply(mtr) }
    #[deprecated(since = "0.3.0", note = "renamed to `wait_for_catalog_change`")]
    pub async fn catalog_changed(&self) { self.wait_for_catalog_change().await }
    #[deprecated(since = "0.3.0", note = "renamed to `mark_catalog_loaded`")]
    pub fn catalog_read(&self, lsn: Lsn) { self.mark_catalog_loaded(lsn) }
    #[deprecated(since = "0.3.0", note = "renamed to `mark_caught_up`")]
    pub fn caught_up(&self, said: DurablePoint) { self.mark_caught_up(said) }
    #[deprecated(since = "0.3.0", note = "renamed to `stop_with_error`")]
    pub fn end(&self, why: VolumeError) { self.stop_with_error(why) }
    #[deprecated(since = "0.3.0", note = "renamed to `visible_lsn_time`")]
    pub fn said_at(&self) -> i64 { self.visible_lsn_time() }
}

#[rustfmt::skip]
impl VolumeError {
    #[deprecated(since = "0.3.0", note = "renamed to `is_fatal`")]
    pub fn is_final(&self) -> bool { self.is_fatal() }
}
