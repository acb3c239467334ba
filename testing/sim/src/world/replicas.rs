//! Simulates read replicas. Each finds the writer, receives its log in order until the connection breaks, and then looks for the
//! writer again, which may have changed. A follower volume's writer receives its source's log in the same way.

use sextant_redo::{Batch, Lsn, VolumeId};
use sextant_volume::FeedCursor;
use sextant_volume::follow::{DurablePoint, ToReplica};

use super::phases::Phase;
use super::{Event, Process, World};
use crate::clock::Clock;
use crate::invariants::CheckResult;
use crate::mutant::Mutant;
use crate::schedule::{MS, SECOND, Time};
use crate::writer::Writer;

/// The mean interval at which a writer's feed is polled for a replica.
const POLL_INTERVAL: Time = 3 * MS;
/// One in this many polls breaks the connection.
const BREAKS: u64 = 300;
/// One in this many polls kills the replica.
const DIES: u64 = 2_000;

/// A replica, and its connection to a writer if it has one.
pub(super) struct Following {
    pub(super) replica: usize,
    writer: Option<(usize, FeedCursor)>,
    /// The connection's sequence number. Messages from earlier connections are dropped.
    life: u64,
    /// The arrival time of the last message sent.
    last: Time,
    /// The last record that was sent.
    sent: Lsn,
}

impl World {
    pub(super) fn start_replica(&mut self) {
        let replica = self.next_writer;
        self.next_writer += 1;
        let rng = self.followers.fork();
        let writer = Writer::follow(replica, self.meta.volume, &self.profile, self.mutant, rng);
        let clock = Clock::ahead(self.followers.below(SECOND));
        self.writers.insert(replica, Process::new(writer, clock));
        self.note(|_| format!("replica {replica} starts"));
        self.listen(replica);
        self.schedule
            .schedule_after(MS, Event::Alarm { writer: replica, timer: crate::writer::Timer::Client });
    }

    /// Makes process `replica` start looking for a writer to follow.
    pub(super) fn listen(&mut self, replica: usize) {
        self.following.push(Following { replica, writer: None, life: 0, last: 0, sent: Lsn::ZERO });
        self.schedule.schedule_after(MS, Event::Follow { replica });
    }

    /// Polls the writer's feed for a replica, and occasionally injects a fault.
    pub(super) fn follow(&mut self, replica: usize) -> CheckResult {
        if !self.writers.contains_key(&replica) {
            self.following.retain(|following| following.replica != replica);
            return Ok(());
        }
        let source = self.writers[&replica].writer.source();
        let may_die = self.profile.replicas_die && source.is_none();
        if self.phase == Phase::Faults && self.followers.below(DIES) == 0 && may_die {
            self.writers.remove(&replica);
            self.following.retain(|following| following.replica != replica);
            self.stats.record_fault("replica kill");
            self.start_replica();
            return Ok(());
        }
        let after = 1 + self.followers.exponential(POLL_INTERVAL);
        self.schedule.schedule_after(after, Event::Follow { replica });
        let Some(at) = self.following.iter().position(|following| following.replica == replica) else {
            return Ok(());
        };
        let has = self.writers.get(&replica).and_then(|process| process.writer.newest());
        if source.is_some() && has.is_none() {
            self.following[at].writer = None;
            return Ok(());
        }
        let breaks = self.phase == Phase::Faults && self.followers.below(BREAKS) == 0;
        let followed = self.following[at].writer.as_ref().map(|(writer, _)| *writer);
        let Some(writer) = followed.filter(|writer| !breaks && self.writers.contains_key(writer)) else {
            self.following[at].writer = None;
            return self.find_writer(at, has, source);
        };
        // The replica discarded its state because the log was inconsistent, so it must reconnect.
        if has.is_none() && self.following[at].last < self.schedule.now() {
            self.following[at].writer = None;
        }
        if self.writers.get(&writer).is_some_and(|process| process.writer.resume_at <= self.schedule.now()) {
            self.pass_news(at);
        }
        Ok(())
    }

    /// Connects a replica to the newest writer of its volume, or of `source` if it is a follower.
    fn find_writer(&mut self, at: usize, has: Option<Lsn>, source: Option<VolumeId>) -> CheckResult {
        let now = self.schedule.now();
        let volume = source.unwrap_or(self.meta.volume);
        let serves = |writer: &Writer| writer.is_serving() && writer.volume == volume;
        let serving = self.writers.iter().filter(|(_, process)| serves(&process.writer));
        let newest = serving.max_by_key(|(_, process)| process.writer.epoch);
        let heard = self.writers.get(&self.following[at].replica).map(|process| process.writer.epoch);
        // Ignore a follower's own epoch, because epochs of different volumes are not comparable.
        let heard = heard.filter(|_| source.is_none());
        // The replica rejects a writer that was replaced but has not noticed.
        let may_follow =
            |process: &Process| process.writer.resume_at <= now && Some(process.writer.epoch) >= heard;
        let Some((writer, process)) = newest.filter(|(_, process)| may_follow(process)) else {
            return Ok(());
        };
        let (writer, feed) = (*writer, process.writer.feed());
        let Some(feed) = feed else { return Ok(()) };
        // No run logs enough to overflow the feed, so pretend that it has.
        let may_overflow = self.phase == Phase::Faults && self.profile.replicas_die && source.is_none();
        let has_overflowed = may_overflow && self.followers.chance_percent(30);
        let (welcome, follower) = feed.add_follower(has.filter(|_| !has_overflowed));
        let following = &mut self.following[at];
        following.life += 1;
        following.sent = welcome.begins;
        following.writer = Some((writer, follower));
        let replica = following.replica;
        self.note(|_| {
            format!(
                "replica {replica} has log up to {has:?} and follows writer {writer} from {}",
                welcome.begins
            )
        });
        self.send_news(at, ToReplica::Welcome(welcome));
        Ok(())
    }

    fn pass_news(&mut self, at: usize) {
        let now = self.schedule.now() as i64;
        loop {
            let Some((_, follower)) = &mut self.following[at].writer else { return };
            let Ok((news, more)) = follower.take_messages(now) else {
                // The replica lags too far behind.
                self.following[at].writer = None;
                return;
            };
            for mut message in news {
                if self.mutant == Some(Mutant::ReplicaToldEarly) {
                    self.tell_early(at, &mut message);
                }
                self.send_news(at, message);
            }
            if !more {
                return;
            }
        }
    }

    /// Injects the deliberate bug that reports all sent log as durable.
    fn tell_early(&mut self, at: usize, message: &mut ToReplica) {
        let sent = &mut self.following[at].sent;
        match message {
            ToReplica::Batch(bytes) => {
                let last = Batch::decode(bytes).map_or(Lsn::ZERO, |batch| batch.header().last);
                *sent = last.max(*sent);
            }
            ToReplica::Durable(DurablePoint { vdl, .. }) => *vdl = (*vdl).max(*sent),
            _ => {}
        }
    }

    fn send_news(&mut self, at: usize, news: ToReplica) {
        let delay = self.network.delay(&mut self.followers, &self.profile);
        let following = &mut self.following[at];
        following.last = (self.schedule.now() + delay).max(following.last + 1);
        let (replica, life) = (following.replica, following.life);
        self.schedule.schedule_at(following.last, Event::News { replica, life, news });
    }

    /// Delivers a message to a replica.
    pub(super) fn on_news(&mut self, replica: usize, life: u64, news: ToReplica) -> CheckResult {
        let is_current = |following: &Following| following.replica == replica && following.life == life;
        if !self.following.iter().any(is_current) {
            return Ok(());
        }
        self.mix(replica as u64);
        self.with_writer(replica, |w, _, _, out| w.on_news(news, out))
    }

    /// Stops all replicas permanently.
    pub(super) fn end_replicas(&mut self) {
        self.following.drain(..).for_each(|following| drop(self.writers.remove(&following.replica)));
    }

    /// Sets how much log the current writer retains for its replicas.
    pub(crate) fn limit_feed(&mut self, bytes: usize) {
        if let Some(feed) = self.writers.get(&self.current).and_then(|process| process.writer.feed()) {
            feed.set_bytes_max(bytes);
        }
    }

    /// Returns how often processes have reported that they reached `what`.
    pub(crate) fn times_reached(&self, what: &str) -> u64 {
        self.stats.faults.get(what).copied().unwrap_or(0)
    }

    /// Whether no replica has had to discard its cache.
    pub(crate) fn kept_their_caches(&self) -> bool {
        let process = |following: &Following| self.writers.get(&following.replica);
        self.following.iter().all(|following| process(following).is_some_and(|p| p.writer.caches() == 1))
    }

    /// Whether every replica has applied all durable log.
    pub(super) fn replicas_are_current(&self) -> bool {
        let vdl = self.writers.get(&self.current).map(|process| process.writer.vdl());
        let applied = |following: &Following| self.writers.get(&following.replica)?.writer.applied();
        self.following.iter().all(|following| applied(following) == vdl)
    }
}
