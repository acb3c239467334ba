//! The stream that an open volume provides to its replicas: the log as it is sent to storage, the VDL, the group memberships, and
//! the commits that changed the catalog.
//!
//! The driver's thread adds references to the batches that it sends, so retaining them needs no copy. Each follower reads at its
//! own pace and never delays the writer. More log is retained while one lags, up to [`Feed::set_bytes_max`].
//! Beyond that, it must fetch what it missed ([`crate::follow::LogGap`]).
//!
//! Log is retained from the moment the volume is opened, so that the previous writer's replicas can keep
//! their caches. If the limit is reached before any follower has connected, retention stops until one
//! connects.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use sextant_redo::groups::PgInfo;
use sextant_redo::{ClusterId, Lsn, VolumeEpoch, VolumeId};
use tokio::sync::{Notify, watch};

use crate::clock::{Clock, Moment};
use crate::follow::{DurablePoint, FollowResponse, Members, ToReplica};
use crate::lag_bound::LagBound;
use crate::lease::Lease;

/// The log that is retained although it was sent to all followers, in bytes, so that they can reconnect.
const RETAINED_BYTES: usize = 32 * 1024 * 1024;
/// The amount of log returned per call to a lagging follower, in bytes, so that it catches up in bounded steps.
const CATCH_UP_STEP_BYTES: usize = 1024 * 1024;

/// The log stream of an open volume, which replicas and cross-region followers read.
pub struct Feed {
    identity: (ClusterId, VolumeId),
    inner: Mutex<Inner>,
    /// A change counter that wakes followers.
    moved: watch::Sender<u64>,
    lag_bound: LagBound,
    /// Notified when a follower needs log that is no longer retained here.
    archive: Notify,
    /// The time until which the writer counts as able to commit. The driver extends it while every group has
    /// a write quorum, so it expires if the driver hangs.
    writable: Lease,
    clock: Arc<dyn Clock>,
}

impl std::fmt::Debug for Feed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Feed").field("identity", &self.identity).finish_non_exhaustive()
    }
}

#[derive(Debug)]
struct Inner {
    epoch: VolumeEpoch,
    /// Whether log is currently being retained.
    keeps: bool,
    rounds: VecDeque<Round>,
    /// The number of old rounds discarded so far, which is also the number of the oldest retained round.
    gone: u64,
    bytes: usize,
    bytes_max: usize,
    /// The last LSN that each follower has taken.
    positions: Vec<Weak<AtomicU64>>,
    /// The consistency point after which the retained rounds begin.
    begins: Lsn,
    /// The last LSN sent, for the volume and for each protection group.
    last: Lsn,
    last_of: Vec<Lsn>,
    vdl: Lsn,
    /// Commits that changed the catalog: the last durable one before the retained log, and all later ones.
    catalog: VecDeque<Lsn>,
    members: Vec<PgInfo>,
    /// A counter of the changes to `members`.
    memberships: u64,
    /// Whether the volume was closed, so that nothing more is added.
    ended: bool,
    /// The source writer's VDL reports, if this volume's log is copied from another volume.
    relayed: Option<Relayed>,
}

/// The VDL reports of the source volume's writer, for the log that this volume copies.
#[derive(Debug, Default)]
struct Relayed {
    /// The latest report whose VDL is also durable in this volume.
    passed: Option<DurablePoint>,
    /// The reports that follow `passed`, oldest first.
    next: VecDeque<DurablePoint>,
}

/// The batches of one round, which ends at a consistency point.
#[derive(Debug)]
struct Round {
    batches: Vec<Bytes>,
    bytes: usize,
    last: Lsn,
    published: Moment,
}

impl Feed {
    /// Creates the feed of a volume that was opened under `epoch` at `vdl`. `last_of` has each group's last LSN.
    pub fn new(
        identity: (ClusterId, VolumeId),
        epoch: VolumeEpoch,
        vdl: Lsn,
        last_of: Vec<Lsn>,
        clock: Arc<dyn Clock>,
    ) -> Arc<Feed> {
        let inner = Inner {
            epoch,
            keeps: true,
            rounds: VecDeque::new(),
            gone: 0,
            bytes: 0,
            bytes_max: RETAINED_BYTES,
            positions: Vec::new(),
            begins: vdl,
            last: vdl,
            last_of,
            vdl,
            catalog: VecDeque::new(),
            members: Vec::new(),
            memberships: 0,
            ended: false,
            relayed: None,
        };
        Arc::new(Feed {
            identity,
            inner: Mutex::new(inner),
            moved: watch::Sender::new(0),
            lag_bound: LagBound::default(),
            archive: Notify::new(),
            writable: Lease::new(Arc::clone(&clock)),
            clock,
        })
    }

    /// Sets the most log that is retained for a lagging follower. The newest round is retained whatever its size.
    pub fn set_bytes_max(&self, bytes: usize) {
        self.inner.lock().bytes_max = bytes;
    }

    /// Returns the limit that [`Feed::set_bytes_max`] has set.
    #[must_use]
    pub fn bytes_max(&self) -> usize {
        self.inner.lock().bytes_max
    }

    /// Whether every protection group had a write quorum at the driver's last check. While that holds,
    /// replicas do not take over from this writer.
    #[must_use]
    pub fn can_commit(&self) -> bool {
        self.writable.is_running()
    }

    /// Makes [`Feed::can_commit`] return true for `length` from `now`. Called when every group has a write
    /// quorum.
    pub fn record_write_quorum(&self, now: Moment, length: Duration) {
        self.writable.renewed(now, length);
    }

    /// Returns the feed's cluster and volume IDs.
    #[must_use]
    pub fn identity(&self) -> (ClusterId, VolumeId) {
        self.identity
    }

    /// Returns the volume durable LSN.
    #[must_use]
    pub fn vdl(&self) -> Lsn {
        self.inner.lock().vdl
    }

    /// Adds a round that is being sent to storage. Each batch comes with its group and last LSN, and `last` is the round's last
    /// LSN.
    pub fn publish_round(&self, batches: impl IntoIterator<Item = (usize, Bytes, Lsn)>, last: Lsn) {
        let mut inner = self.inner.lock();
        let mut round = Round { batches: Vec::new(), bytes: 0, last, published: self.clock.now() };
        for (group, bytes, last) in batches {
            if inner.last_of.len() <= group {
                inner.last_of.resize(group + 1, Lsn::ZERO);
            }
            inner.last_of[group] = last;
            round.bytes += bytes.len();
            round.batches.push(bytes);
        }
        inner.last = last;
        if inner.keeps {
            inner.bytes += round.bytes;
            inner.rounds.push_back(round);
            inner.discard_old_rounds();
        } else {
            inner.begins = last;
        }
        drop(inner);
        self.wake();
    }

    /// Advances the VDL and wakes the followers.
    pub fn advance_vdl(&self, vdl: Lsn) {
        let mut inner = self.inner.lock();
        self.lag_bound.record_vdl_advance(inner.vdl);
        inner.vdl = inner.vdl.max(vdl);
        let oldest = inner.vdl.min(inner.begins);
        while inner.catalog.get(1).is_some_and(|next| *next <= oldest) {
            inner.catalog.pop_front();
        }
        drop(inner);
        self.wake();
    }

    /// Queues a VDL report from the source's writer; see `Volume::relay_durable_point` in the driver.
    pub fn relay(&self, said: DurablePoint) {
        let mut inner = self.inner.lock();
        let relayed = inner.relayed.get_or_insert_default();
        // A newer report for the same VDL replaces the previous one.
        relayed.next.pop_back_if(|last| last.vdl == said.vdl);
        relayed.next.push_back(said);
        drop(inner);
        self.wake();
    }

    pub fn is_relayed(&self) -> bool {
        self.inner.lock().relayed.is_some()
    }

    pub fn lag_bound(&self) -> &LagBound {
        &self.lag_bound
    }

    /// Records that a follower in another region has made all log up to `lsn` durable there.
    pub fn record_remote_durable(&self, lsn: Lsn) {
        self.lag_bound.reached(lsn);
    }

    /// Asks the storage nodes to archive their log now, because a follower in another region needs log that is no longer retained
    /// here.
    pub fn request_archive(&self) {
        self.archive.notify_one();
    }

    pub async fn wait_for_archive_request(&self) {
        self.archive.notified().await;
    }

    /// Records that the commit at `lsn` changes the catalog. Must be called before the VDL can reach it.
    pub fn record_catalog_change(&self, lsn: Lsn) {
        self.inner.lock().catalog.push_back(lsn);
    }

    /// Updates the group memberships.
    pub fn set_members(&self, members: &[PgInfo]) {
        let mut inner = self.inner.lock();
        // `members` may have been fetched before the latest groups were added, so keep any groups beyond its
        // end.
        if inner.members.get(..members.len()) != Some(members) {
            let newer = inner.members.get(members.len()..).unwrap_or_default();
            inner.members = [members, newer].concat();
            inner.memberships += 1;
            drop(inner);
            self.wake();
        }
    }

    /// Adds a new group, unless it is already known.
    pub fn add_group(&self, group: PgInfo) {
        let mut inner = self.inner.lock();
        if inner.members.len() == group.pg.0 as usize {
            inner.members.push(group);
            inner.memberships += 1;
            drop(inner);
            self.wake();
        }
    }

    /// Marks the volume as closed, so that followers look for its next writer.
    pub fn close(&self) {
        self.inner.lock().ended = true;
        self.wake();
    }

    fn wake(&self) {
        if self.moved.receiver_count() > 0 {
            self.moved.send_modify(|count| *count = count.wrapping_add(1));
        }
    }

    /// Registers a follower. A follower that has all log up to `has` continues from there if the later log is retained; otherwise
    /// its stream starts at the end of the log.
    #[must_use]
    pub fn add_follower(self: &Arc<Self>, has: Option<Lsn>) -> (FollowResponse, FeedCursor) {
        let mut inner = self.inner.lock();
        inner.keeps = true;
        let goes_on = has.is_some_and(|has| inner.begins <= has);
        // The round that contains `has` is sent again, because some of its batches may be missing.
        let start = has.filter(|_| goes_on).unwrap_or(Lsn::MAX);
        let next = inner.gone + inner.rounds.partition_point(|round| round.last < start) as u64;
        let position = Arc::new(AtomicU64::new(start.min(inner.last).0));
        inner.positions.retain(|position| position.strong_count() > 0);
        inner.positions.push(Arc::downgrade(&position));
        let welcome = FollowResponse {
            epoch: inner.epoch,
            goes_on,
            begins: if goes_on { inner.begins } else { inner.last },
            last_of: inner.last_of.clone(),
            void: Lsn::ZERO,
            members: Members { groups: inner.members.clone() },
        };
        let follower = FeedCursor {
            feed: Arc::clone(self),
            next,
            position,
            told: DurablePoint { vdl: Lsn::ZERO, catalog: Lsn::ZERO, at: 0 },
            memberships: inner.memberships,
            wait_for_messages: self.moved.subscribe(),
        };
        (welcome, follower)
    }
}

impl Inner {
    fn discard_old_rounds(&mut self) {
        let usual = RETAINED_BYTES.min(self.bytes_max);
        if self.bytes <= usual {
            return;
        }
        let slowest = self.positions.iter().filter_map(Weak::upgrade).map(|lsn| Lsn(lsn.load(Relaxed))).min();
        self.keeps = slowest.is_some();
        while let Some(round) = self.rounds.front() {
            if let Some(slowest) = slowest {
                let is_needed = self.bytes <= usual || slowest < round.last.advance(usual as u64);
                if self.rounds.len() == 1 || (is_needed && self.bytes <= self.bytes_max) {
                    return;
                }
            }
            self.bytes -= round.bytes;
            self.gone += 1;
            self.begins = round.last;
            self.rounds.pop_front();
        }
    }

    /// Returns the VDL report to send to followers. For log copied from another volume, this is the source writer's latest report
    /// that is also durable here.
    fn durable_point(&mut self, now: i64) -> DurablePoint {
        let Some(relayed) = &mut self.relayed else {
            return DurablePoint { vdl: self.vdl, catalog: self.catalog_at(self.vdl), at: now };
        };
        while let Some(next) = relayed.next.pop_front_if(|next| next.vdl <= self.vdl) {
            relayed.passed = Some(next);
        }
        // If no report has been relayed since the volume was opened, report time 0, so that replicas assume
        // the largest possible lag.
        relayed.passed.unwrap_or(DurablePoint { vdl: self.begins, catalog: Lsn::ZERO, at: 0 })
    }

    /// Returns the last known commit at or below `vdl` that changed the catalog.
    fn catalog_at(&self, vdl: Lsn) -> Lsn {
        let count = self.catalog.partition_point(|lsn| *lsn <= vdl);
        count.checked_sub(1).map_or(Lsn::ZERO, |last| self.catalog[last])
    }
}

/// The position of one replica or remote region in the writer's log stream.
#[derive(Debug)]
pub struct FeedCursor {
    feed: Arc<Feed>,
    /// The number of the next round to send.
    next: u64,
    /// The last LSN taken, for which the feed retains log.
    position: Arc<AtomicU64>,
    told: DurablePoint,
    memberships: u64,
    wait_for_messages: watch::Receiver<u64>,
}

/// The error for a follower that has fallen behind the retained log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the writer no longer retains the log that this follower needs")]
pub struct FollowerLagError;

impl FeedCursor {
    /// Resolves when the feed may have new messages.
    pub async fn wait_for_messages(&mut self) {
        // This cannot fail, because this follower keeps the feed and its sender alive.
        let _ = self.wait_for_messages.changed().await;
    }

    /// Returns the new messages in sending order, and whether more are available immediately. The VDL is sent after the log that
    /// it covers. `now` is the writer's clock in microseconds, from which a replica computes its lag.
    ///
    /// # Errors
    /// [`FollowerLagError`].
    pub fn take_messages(&mut self, now: i64) -> Result<(Vec<ToReplica>, bool), FollowerLagError> {
        let mut inner = self.feed.inner.lock();
        let mut news = Vec::new();
        if self.memberships != inner.memberships {
            self.memberships = inner.memberships;
            news.push(ToReplica::Members(Members { groups: inner.members.clone() }));
        }
        let from = self.next.checked_sub(inner.gone).ok_or(FollowerLagError)? as usize;
        let mut bytes = 0;
        for round in inner.rounds.iter().skip(from) {
            if bytes > CATCH_UP_STEP_BYTES {
                // Let the follower apply this step, instead of buffering all that it lags by.
                let vdl = inner.vdl.min(Lsn(self.position.load(Relaxed)));
                if inner.relayed.is_none() && vdl > self.told.vdl {
                    let age = self.feed.clock.now().saturating_sub(round.published);
                    let at = now.saturating_sub(age.as_micros() as i64);
                    self.told = DurablePoint { vdl, catalog: inner.catalog_at(vdl), at };
                    news.push(ToReplica::Durable(self.told));
                }
                return Ok((news, true));
            }
            self.position.store(round.last.0, Relaxed);
            bytes += round.bytes;
            self.next += 1;
            news.extend(round.batches.iter().cloned().map(ToReplica::Batch));
        }
        let said = inner.durable_point(now);
        // Send a report if the VDL has advanced. Also send a new relayed report for an unchanged VDL, because
        // it serves as a heartbeat.
        if said.vdl > self.told.vdl || (inner.relayed.is_some() && said != self.told) {
            self.told = said;
            news.push(ToReplica::Durable(said));
        }
        Ok((news, false))
    }

    /// Whether the feed has ended and this follower has taken all its messages.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        let mut inner = self.feed.inner.lock();
        let is_told = self.told.vdl == inner.durable_point(0).vdl;
        inner.ended && self.next == inner.gone + inner.rounds.len() as u64 && is_told
    }

    /// Returns a heartbeat message, to be sent when there is nothing new.
    #[must_use]
    pub fn heartbeat(&mut self, now: i64) -> ToReplica {
        let said = self.feed.inner.lock().durable_point(now);
        // Use the new report only if its VDL is unchanged. A higher VDL must not be reported before the log
        // that it covers is sent.
        if said.vdl == self.told.vdl {
            self.told = said;
        }
        ToReplica::Durable(self.told)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct StoppedClock;

    impl Clock for StoppedClock {
        fn now(&self) -> Moment {
            Duration::ZERO
        }
    }

    fn round(feed: &Feed, size: usize, last: u64) {
        feed.publish_round([(0, Bytes::from(vec![0; size]), Lsn(last))], Lsn(last));
    }

    fn feed() -> Arc<Feed> {
        Feed::new(
            (ClusterId(1), VolumeId(2)),
            VolumeEpoch(3),
            Lsn(100),
            vec![Lsn(90)],
            Arc::new(StoppedClock),
        )
    }

    fn summary(news: &[ToReplica]) -> Vec<String> {
        let one = |news: &ToReplica| match news {
            ToReplica::Batch(bytes) => format!("batch {}", bytes.len()),
            ToReplica::Durable(durable) => format!("durable {} {}", durable.vdl, durable.catalog),
            other => format!("{other:?}"),
        };
        news.iter().map(one).collect()
    }

    #[test]
    fn the_end_comes_behind_all_log() {
        let feed = feed();
        let (_, mut follower) = feed.add_follower(None);
        round(&feed, 5, 110);
        feed.advance_vdl(Lsn(110));
        feed.close();
        assert!(!follower.is_finished());
        assert_eq!(summary(&follower.take_messages(0).expect("kept").0), ["batch 5", "durable 110 0"]);
        assert!(follower.is_finished());
    }

    #[test]
    fn log_goes_before_the_point_that_covers_it() {
        let feed = feed();
        round(&feed, 5, 110);
        let (welcome, mut follower) = feed.add_follower(None);
        assert_eq!(
            (welcome.goes_on, welcome.begins, &welcome.last_of[..]),
            (false, Lsn(110), &[Lsn(110)][..])
        );
        round(&feed, 7, 120);
        feed.record_catalog_change(Lsn(115));
        feed.record_catalog_change(Lsn(130));
        feed.advance_vdl(Lsn(120));
        let (news, more) = follower.take_messages(0).expect("kept");
        assert_eq!((summary(&news), more), (vec!["batch 7".into(), "durable 120 115".into()], false));
        assert_eq!(summary(&[follower.heartbeat(0)]), ["durable 120 115"]);
        assert!(follower.take_messages(0).expect("kept").0.is_empty());
        feed.advance_vdl(Lsn(130));
        assert_eq!(summary(&follower.take_messages(0).expect("kept").0), ["durable 130 130"]);
    }

    #[test]
    fn of_another_volumes_log_only_points_are_told_that_its_writer_spoke_of() {
        let feed = feed();
        let said = |vdl, at| DurablePoint { vdl: Lsn(vdl), catalog: Lsn(0), at };
        feed.relay(said(100, 1));
        let (_, mut follower) = feed.add_follower(None);
        assert_eq!(follower.take_messages(9).expect("kept").0, [ToReplica::Durable(said(100, 1))]);
        feed.relay(said(120, 2));
        round(&feed, 5, 110);
        feed.advance_vdl(Lsn(110));
        assert_eq!(
            summary(&follower.take_messages(9).expect("kept").0),
            ["batch 5"],
            "110 may be no whole state"
        );
        round(&feed, 6, 120);
        feed.advance_vdl(Lsn(120));
        assert_eq!(summary(&follower.take_messages(9).expect("kept").0), ["batch 6", "durable 120 0"]);
        feed.relay(said(120, 3));
        assert_eq!(
            follower.take_messages(9).expect("kept").0,
            [ToReplica::Durable(said(120, 3))],
            "a sign of life"
        );
    }

    #[test]
    fn who_has_what_is_kept_goes_on() {
        let feed = feed();
        round(&feed, 5, 110);
        // This replica followed the previous writer and received log that never became durable.
        let (welcome, mut follower) = feed.add_follower(Some(Lsn(104)));
        assert_eq!((welcome.goes_on, welcome.begins), (true, Lsn(100)));
        assert_eq!(summary(&follower.take_messages(0).expect("kept").0), ["batch 5", "durable 100 0"]);
        assert!(!feed.add_follower(Some(Lsn(99))).0.goes_on, "it lacks something in between");
    }

    #[test]
    fn what_nobody_follows_is_given_up_when_there_is_much_of_it() {
        let feed = feed();
        (0..40).for_each(|n| round(&feed, 1 << 20, 200 + n));
        assert!(!feed.add_follower(Some(Lsn(100))).0.goes_on);
        assert_eq!(feed.inner.lock().bytes, 0);
        let (_, mut slow) = feed.add_follower(None);
        (0..20).for_each(|n| round(&feed, 1 << 20, 300 + n));
        let (news, more) = slow.take_messages(0).expect("kept");
        assert!(news.len() == 3 && more, "a little at a time");
        (0..40).for_each(|n| round(&feed, 1 << 20, 400 + n));
        assert_eq!(slow.take_messages(0).expect_err("too far behind"), FollowerLagError);
        assert!(feed.inner.lock().bytes <= RETAINED_BYTES);
    }

    #[test]
    fn more_log_is_retained_only_while_a_follower_lags() {
        let feed = feed();
        feed.set_bytes_max(100 << 20);
        let (_, mut slow) = feed.add_follower(None);
        (1..=80).for_each(|n| round(&feed, 1 << 20, n << 20));
        feed.record_catalog_change(Lsn(150));
        feed.record_catalog_change(Lsn(70 << 20));
        feed.advance_vdl(Lsn(80 << 20));
        let (news, _) = slow.take_messages(0).expect("kept");
        assert_eq!(summary(&news[2..]), ["durable 2097152 150"], "each step can be applied");
        while slow.take_messages(0).expect("kept").1 {}
        round(&feed, 1, 81 << 20);
        assert_eq!(feed.inner.lock().bytes, RETAINED_BYTES + 1);
        let (_, mut again) = feed.add_follower(Some(Lsn(81 << 20)));
        assert_eq!(again.take_messages(0).expect("kept").0.len(), 2, "older rounds are not sent again");
    }

    #[test]
    fn a_round_that_is_larger_than_the_feed_reaches_its_followers() {
        let feed = feed();
        feed.set_bytes_max(10);
        let (_, mut follower) = feed.add_follower(None);
        round(&feed, 50, 150);
        assert_eq!(summary(&follower.take_messages(0).expect("kept").0), ["batch 50", "durable 100 0"]);
    }
}
