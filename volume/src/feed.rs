//! What an open volume hands to the replicas that follow it: its log as it goes to storage, how far that is durable, who keeps
//! it, and which commits changed the catalog.
//!
//! The driver's thread puts in references to the batches that it sends, so keeping them costs no copy. Each follower reads on at
//! its own pace; one that is behind what is kept begins anew. No follower ever holds up the writer.
//!
//! Log is kept from the opening on, so that replicas of the writer before can go on with what they have; if nobody has come by the
//! time that there is much of it, it is given up until somebody comes.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use sextant_meta::PgInfo;
use sextant_redo::{ClusterId, Lsn, VolumeEpoch, VolumeId};
use tokio::sync::{Notify, watch};

use crate::bound::Bound;
use crate::follow::{Durable, Members, ToReplica, Welcome};
use crate::host::{Clock, Moment};
use crate::lease::Lease;

/// Log kept for followers, in bytes.
const KEPT: usize = 32 * 1024 * 1024;
/// Log handed out at a time, in bytes, so that a follower that is behind hears of the VDL now and then.
const AT_ONCE: usize = 1024 * 1024;

/// See the module.
#[derive(Debug)]
pub struct Feed {
    identity: (ClusterId, VolumeId),
    inner: Mutex<Inner>,
    /// Counts what happens, to wake followers.
    moved: watch::Sender<u64>,
    bound: Bound,
    /// Somebody lacks log that is not kept here any more.
    archive: Notify,
    /// Runs while the driver finds a write quorum in every group. It lapses by itself, so a driver that hangs vouches for nothing.
    writable: Lease,
}

#[derive(Debug)]
struct Inner {
    epoch: VolumeEpoch,
    /// Log is kept.
    keeps: bool,
    rounds: VecDeque<Round>,
    /// Rounds given up from the front.
    gone: u64,
    bytes: usize,
    /// The kept rounds go on behind this record, a consistency point.
    begins: Lsn,
    /// Last record sent, and that of each protection group.
    last: Lsn,
    last_of: Vec<Lsn>,
    vdl: Lsn,
    /// Commits that changed the catalog: the last one that is durable, and those behind it.
    catalog: VecDeque<Lsn>,
    members: Vec<PgInfo>,
    /// Counts the changes of `members`.
    memberships: u64,
    /// Nothing comes any more: the volume is closed here.
    ended: bool,
    /// The log is another volume's.
    relayed: Option<Relayed>,
}

/// What the writer of another volume said of the log that this one takes from it.
#[derive(Debug, Default)]
struct Relayed {
    /// The last point that is durable here.
    passed: Option<Durable>,
    /// Those behind it.
    next: VecDeque<Durable>,
}

/// Log up to a consistency point.
#[derive(Debug)]
struct Round {
    batches: Vec<Bytes>,
    bytes: usize,
    last: Lsn,
}

impl Feed {
    /// Of a volume that was opened under `epoch` and has everything up to `vdl`; `last_of` is each group's last record.
    pub(crate) fn new(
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
            bound: Bound::default(),
            archive: Notify::new(),
            writable: Lease::new(clock),
        })
    }

    /// Whether every protection group had a write quorum a moment ago. Replicas that hear so do not take this writer's place.
    #[must_use]
    pub fn can_commit(&self) -> bool {
        self.writable.is_running()
    }

    /// Every group has a write quorum `now`, which counts for `length`.
    pub(crate) fn found_writable(&self, now: Moment, length: Duration) {
        self.writable.renewed(now, length);
    }

    /// Which cluster and volume this is of.
    #[must_use]
    pub fn identity(&self) -> (ClusterId, VolumeId) {
        self.identity
    }

    /// Everything up to here is durable.
    #[must_use]
    pub fn vdl(&self) -> Lsn {
        self.inner.lock().vdl
    }

    /// A round goes to storage: each batch with its group and its last record; `last` is the round's.
    pub(crate) fn round(&self, batches: impl IntoIterator<Item = (usize, Bytes, Lsn)>, last: Lsn) {
        let mut inner = self.inner.lock();
        let mut round = Round { batches: Vec::new(), bytes: 0, last };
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
            inner.keep_to(KEPT, self.moved.receiver_count() > 0);
        } else {
            inner.begins = last;
        }
        drop(inner);
        self.wake();
    }

    /// Everything up to here is durable.
    pub(crate) fn durable(&self, vdl: Lsn) {
        let mut inner = self.inner.lock();
        self.bound.moves_on(inner.vdl);
        inner.vdl = inner.vdl.max(vdl);
        let vdl = inner.vdl;
        while inner.catalog.get(1).is_some_and(|next| *next <= vdl) {
            inner.catalog.pop_front();
        }
        drop(inner);
        self.wake();
    }

    /// See [`crate::Volume::relay`].
    pub(crate) fn relay(&self, said: Durable) {
        let mut inner = self.inner.lock();
        let relayed = inner.relayed.get_or_insert_default();
        // Said anew of the same point: it is still the newest one.
        relayed.next.pop_back_if(|last| last.vdl == said.vdl);
        relayed.next.push_back(said);
        drop(inner);
        self.wake();
    }

    pub(crate) fn is_relayed(&self) -> bool {
        self.inner.lock().relayed.is_some()
    }

    pub(crate) fn bound(&self) -> &Bound {
        &self.bound
    }

    /// A follower in another region has made everything up to `lsn` durable there.
    pub fn region_has(&self, lsn: Lsn) {
        self.bound.reached(lsn);
    }

    /// A follower in another region needs log that is not kept here: storage nodes are to archive all that they have.
    pub fn archive_soon(&self) {
        self.archive.notify_one();
    }

    pub(crate) async fn archive_wanted(&self) {
        self.archive.notified().await;
    }

    /// A commit with this LSN changes the catalog. To be said before the VDL can reach it.
    pub(crate) fn catalog_changes_at(&self, lsn: Lsn) {
        self.inner.lock().catalog.push_back(lsn);
    }

    /// The members are these now.
    pub(crate) fn set_members(&self, members: &[PgInfo]) {
        let mut inner = self.inner.lock();
        // An answer that is older than the last group must not take that group away.
        if inner.members.get(..members.len()) != Some(members) {
            let newer = inner.members.get(members.len()..).unwrap_or_default();
            inner.members = [members, newer].concat();
            inner.memberships += 1;
            drop(inner);
            self.wake();
        }
    }

    /// The volume has this group now, unless that is known already.
    pub(crate) fn add_group(&self, group: PgInfo) {
        let mut inner = self.inner.lock();
        if inner.members.len() == group.pg.0 as usize {
            inner.members.push(group);
            inner.memberships += 1;
            drop(inner);
            self.wake();
        }
    }

    /// The volume is closed: who follows has to look for its next writer.
    pub(crate) fn end(&self) {
        self.inner.lock().ended = true;
        self.wake();
    }

    fn wake(&self) {
        if self.moved.receiver_count() > 0 {
            self.moved.send_modify(|count| *count = count.wrapping_add(1));
        }
    }

    /// Begins to follow. Who has all log up to `has` goes on from there if what follows is kept; anybody else begins with an empty
    /// cache.
    #[must_use]
    pub fn follow(self: &Arc<Self>, has: Option<Lsn>) -> (Welcome, Follower) {
        let mut inner = self.inner.lock();
        inner.keeps = true;
        let goes_on = has.is_some_and(|has| inner.begins <= has);
        let next = if goes_on { inner.gone } else { inner.gone + inner.rounds.len() as u64 };
        let welcome = Welcome {
            epoch: inner.epoch,
            goes_on,
            begins: if goes_on { inner.begins } else { inner.last },
            last_of: inner.last_of.clone(),
            void: Lsn::ZERO,
            members: Members::of(inner.members.clone()),
        };
        let follower = Follower {
            feed: Arc::clone(self),
            next,
            told: Durable { vdl: Lsn::ZERO, catalog: Lsn::ZERO, at: 0 },
            memberships: inner.memberships,
            moved: self.moved.subscribe(),
        };
        (welcome, follower)
    }
}

impl Inner {
    fn keep_to(&mut self, most: usize, is_followed: bool) {
        if self.bytes > most && !is_followed {
            self.keeps = false;
        }
        while (self.bytes > most || !self.keeps)
            && let Some(round) = self.rounds.pop_front()
        {
            self.bytes -= round.bytes;
            self.gone += 1;
            self.begins = round.last;
        }
    }

    /// What followers are told now: of a copy, the last point that the other writer spoke of.
    fn said(&mut self, now: i64) -> Durable {
        let Some(relayed) = &mut self.relayed else {
            return Durable { vdl: self.vdl, catalog: self.catalog_at(self.vdl), at: now };
        };
        while let Some(next) = relayed.next.pop_front_if(|next| next.vdl <= self.vdl) {
            relayed.passed = Some(next);
        }
        // Nothing was taken since this opening: it is as old as can be.
        relayed.passed.unwrap_or(Durable { vdl: self.begins, catalog: Lsn::ZERO, at: 0 })
    }

    /// The last commit at or below `vdl` that changed the catalog, as far as it is remembered.
    fn catalog_at(&self, vdl: Lsn) -> Lsn {
        self.catalog.iter().copied().take_while(|lsn| *lsn <= vdl).last().unwrap_or(Lsn::ZERO)
    }
}

/// Somebody who follows.
#[derive(Debug)]
pub struct Follower {
    feed: Arc<Feed>,
    /// Number of the next round.
    next: u64,
    told: Durable,
    memberships: u64,
    moved: watch::Receiver<u64>,
}

/// A follower is further behind than the log that is kept for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the log that comes next is not kept any more")]
pub struct Behind;

impl Follower {
    /// Resolves when there may be something new.
    pub async fn moved(&mut self) {
        // The sender lives as long as the feed, which this holds.
        let _ = self.moved.changed().await;
    }

    /// What is new, in the order in which it is to be sent, and whether there is more at once. The VDL is told behind the log that
    /// it covers. `now` is the writer's clock in microseconds, from which a replica learns how far behind it is.
    ///
    /// # Errors
    /// [`Behind`].
    pub fn take(&mut self, now: i64) -> Result<(Vec<ToReplica>, bool), Behind> {
        let mut inner = self.feed.inner.lock();
        let mut news = Vec::new();
        if self.memberships != inner.memberships {
            self.memberships = inner.memberships;
            news.push(ToReplica::Members(Members::of(inner.members.clone())));
        }
        let from = self.next.checked_sub(inner.gone).ok_or(Behind)? as usize;
        let mut bytes = 0;
        for round in inner.rounds.iter().skip(from) {
            if bytes > AT_ONCE {
                return Ok((news, true));
            }
            bytes += round.bytes;
            self.next += 1;
            news.extend(round.batches.iter().cloned().map(ToReplica::Batch));
        }
        let said = inner.said(now);
        // What is said anew of the same point wakes, too, and takes the place of a sign of life.
        if said.vdl > self.told.vdl || (inner.relayed.is_some() && said != self.told) {
            self.told = said;
            news.push(ToReplica::Durable(said));
        }
        Ok((news, false))
    }

    /// Whether all was taken that there will ever be.
    #[must_use]
    pub fn is_over(&self) -> bool {
        let mut inner = self.feed.inner.lock();
        let is_told = self.told.vdl == inner.said(0).vdl;
        inner.ended && self.next == inner.gone + inner.rounds.len() as u64 && is_told
    }

    /// A sign of life, for when there is nothing new.
    #[must_use]
    pub fn alive(&mut self, now: i64) -> ToReplica {
        let said = self.feed.inner.lock().said(now);
        // What has moved on meanwhile is told behind its log.
        if said.vdl == self.told.vdl {
            self.told = said;
        }
        ToReplica::Durable(self.told)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::{Host, TokioHost};

    fn round(feed: &Feed, size: usize, last: u64) {
        feed.round([(0, Bytes::from(vec![0; size]), Lsn(last))], Lsn(last));
    }

    fn feed() -> Arc<Feed> {
        Feed::new((ClusterId(1), VolumeId(2)), VolumeEpoch(3), Lsn(100), vec![Lsn(90)], TokioHost.clock())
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
        let (_, mut follower) = feed.follow(None);
        round(&feed, 5, 110);
        feed.durable(Lsn(110));
        feed.end();
        assert!(!follower.is_over());
        assert_eq!(summary(&follower.take(0).expect("kept").0), ["batch 5", "durable 110 0"]);
        assert!(follower.is_over());
    }

    #[test]
    fn log_goes_before_the_point_that_covers_it() {
        let feed = feed();
        round(&feed, 5, 110);
        let (welcome, mut follower) = feed.follow(None);
        assert_eq!(
            (welcome.goes_on, welcome.begins, &welcome.last_of[..]),
            (false, Lsn(110), &[Lsn(110)][..])
        );
        round(&feed, 7, 120);
        feed.catalog_changes_at(Lsn(115));
        feed.catalog_changes_at(Lsn(130));
        feed.durable(Lsn(120));
        let (news, more) = follower.take(0).expect("kept");
        assert_eq!((summary(&news), more), (vec!["batch 7".into(), "durable 120 115".into()], false));
        assert_eq!(summary(&[follower.alive(0)]), ["durable 120 115"]);
        assert!(follower.take(0).expect("kept").0.is_empty());
        feed.durable(Lsn(130));
        assert_eq!(summary(&follower.take(0).expect("kept").0), ["durable 130 130"]);
    }

    #[test]
    fn of_another_volumes_log_only_points_are_told_that_its_writer_spoke_of() {
        let feed = feed();
        let said = |vdl, at| Durable { vdl: Lsn(vdl), catalog: Lsn(0), at };
        feed.relay(said(100, 1));
        let (_, mut follower) = feed.follow(None);
        assert_eq!(follower.take(9).expect("kept").0, [ToReplica::Durable(said(100, 1))]);
        feed.relay(said(120, 2));
        round(&feed, 5, 110);
        feed.durable(Lsn(110));
        assert_eq!(summary(&follower.take(9).expect("kept").0), ["batch 5"], "110 may be no whole state");
        round(&feed, 6, 120);
        feed.durable(Lsn(120));
        assert_eq!(summary(&follower.take(9).expect("kept").0), ["batch 6", "durable 120 0"]);
        feed.relay(said(120, 3));
        assert_eq!(follower.take(9).expect("kept").0, [ToReplica::Durable(said(120, 3))], "a sign of life");
    }

    #[test]
    fn who_has_what_is_kept_goes_on() {
        let feed = feed();
        round(&feed, 5, 110);
        // A replica of the writer before, which had sent it more than became durable.
        let (welcome, mut follower) = feed.follow(Some(Lsn(104)));
        assert_eq!((welcome.goes_on, welcome.begins), (true, Lsn(100)));
        assert_eq!(summary(&follower.take(0).expect("kept").0), ["batch 5", "durable 100 0"]);
        assert!(!feed.follow(Some(Lsn(99))).0.goes_on, "it lacks something in between");
    }

    #[test]
    fn what_nobody_follows_is_given_up_when_there_is_much_of_it() {
        let feed = feed();
        (0..40).for_each(|n| round(&feed, 1 << 20, 200 + n));
        assert!(!feed.follow(Some(Lsn(100))).0.goes_on);
        assert_eq!(feed.inner.lock().bytes, 0);
        let (_, mut slow) = feed.follow(None);
        (0..20).for_each(|n| round(&feed, 1 << 20, 300 + n));
        let (news, more) = slow.take(0).expect("kept");
        assert!(news.len() == 2 && more, "a little at a time");
        (0..40).for_each(|n| round(&feed, 1 << 20, 400 + n));
        assert_eq!(slow.take(0).expect_err("too far behind"), Behind);
        assert!(feed.inner.lock().bytes <= KEPT);
    }
}
