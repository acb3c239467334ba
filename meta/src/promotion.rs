//! Who becomes the writer next: a pure core, in the leader's memory only.
//!
//! Engines that want a volume attend at the metadata leader: each keeps a request there, and says how it stands. Once the writer's
//! lease has lapsed or was given back, each asks here whether it is its turn ([`Promotions::turn`]).
//!
//! | who goes first | why |
//! | --- | --- |
//! | the one that the writer or an operator named, for [`SUCCESSION`] | a switchover |
//! | who did not lose the lease lately | an engine that dies after each start must not keep the volume from the others |
//! | the lowest tier | the operator's choice |
//! | the most log, then the largest capacity, then the first name | least to catch up with; any order, but one |
//!
//! What must hold:
//! - Nobody is granted a volume while its lease runs. (Safety does not rest on it: a grant compares the epoch.)
//! - A lease that has lapsed counts as running while there is evidence that its writer is only slow (`overload`).
//! - What a candidate said before the lease was over counts for nothing: it says anew how it stands. Who does not come back for that
//!   within a moment is gone.
//! - Nobody waits for a better candidate for longer than that one is there, and one that fails goes behind the others.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sextant_redo::{Lsn, VolumeEpoch, VolumeId};

use crate::lease::{Leases, Moment};
use crate::overload::WriterRecord;

/// The highest promotion tier, which comes last.
pub const TIER_MAX: u8 = 15;
/// The tier of an engine that does not say.
pub const TIER_DEFAULT: u8 = 1;

/// The request of a candidate is answered well before then.
const ATTENDS: Duration = Duration::from_secs(1);
/// A candidate that was answered is back by then.
const RETURN: Duration = Duration::from_millis(100);
/// An engine of an older build, which asks again and again, is back by then.
const ASKS_AGAIN: Duration = Duration::from_millis(300);
/// Who heard a writer that can commit within this time does not take its place.
const SILENCE: Duration = Duration::from_millis(150);
/// How long the others stand back for the one that was named.
const SUCCESSION: Duration = Duration::from_secs(1);
/// How long the wish for a switchover stands, and one that is forced, for which a lease has to lapse.
const WISH: [Duration; 2] = [Duration::from_secs(10), Duration::from_secs(60)];
/// A writer that has not given its lease back so long after it was asked to is forced.
const FORCE: Duration = Duration::from_secs(4);
/// The holder of a lease that was started again gets it at once, but not twice within this time while others attend.
const RESUMED: Duration = Duration::from_secs(10);
/// For so long it is remembered who lost a lease.
const REMEMBERED: Duration = Duration::from_secs(60);

/// How a candidate stands, by its own word.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Standing {
    /// Promotion tier, 0 to [`TIER_MAX`]: the lowest comes first.
    pub tier: u8,
    /// How much it can do, in a unit that all engines share: bytes of its page cache.
    pub capacity: u64,
    /// The last log that it received from the writer; 0 if it follows none.
    pub received: Lsn,
    /// For how long it has heard no writer that can commit, in milliseconds; `None` if it does not listen to one.
    pub unheard_ms: Option<u64>,
}

impl Standing {
    /// An engine that follows no writer.
    #[must_use]
    pub fn waiting(tier: u8, capacity: u64) -> Standing {
        Standing { tier, capacity, received: Lsn(0), unheard_ms: None }
    }
}

/// A lease that is over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Free<'a> {
    /// The newest epoch.
    pub epoch: VolumeEpoch,
    /// Since when.
    pub since: Moment,
    /// Whose lease lapsed; `None` if it was given back, or never was one.
    pub lapsed: Option<&'a str>,
}

/// Whether a candidate gets the volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Turn {
    /// Yes.
    Yours,
    /// Another one may be better. Ask again then, or when something changes.
    Later(Moment),
    /// It must say anew how it stands.
    TellAnew,
}

/// What the writer is to be told when it renews its lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wish<'a> {
    /// To go on.
    None,
    /// To hand the volume over to this instance.
    HandOver(&'a str),
    /// Nothing: it was asked for long enough, and its lease is to lapse.
    Force(&'a str),
}

/// See the module.
#[derive(Debug, Default)]
pub struct Promotions {
    volumes: BTreeMap<VolumeId, Race>,
    words: u64,
}

#[derive(Debug, Default)]
struct Race {
    candidates: BTreeMap<String, Candidate>,
    next: Option<Next>,
    given_back: Option<GivenBack>,
    /// Who lost a lease, and when it lapsed.
    lost: BTreeMap<String, Moment>,
    resumed: Option<Moment>,
    /// The last change of the writer, in words.
    takeover: Option<String>,
    writers: WriterRecord,
    /// Until when the leader's own lateness excuses a lease that has lapsed.
    excused: Moment,
}

#[derive(Debug)]
struct Candidate {
    standing: Standing,
    /// Which of its requests said so.
    word: u64,
    said: Moment,
    /// It counts until then.
    until: Moment,
}

/// Who was named.
#[derive(Debug)]
struct Next {
    name: String,
    epoch: VolumeEpoch,
    asked: Moment,
    forced: bool,
}

#[derive(Debug)]
struct GivenBack {
    epoch: VolumeEpoch,
    by: String,
    at: Moment,
}

/// The best comes first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank<'a> {
    lost: Option<Moment>,
    tier: u8,
    received: Reverse<Lsn>,
    capacity: Reverse<u64>,
    name: &'a str,
}

impl Candidate {
    fn is_there(&self, now: Moment) -> bool {
        now < self.until
    }

    /// Until when it counts as one that hears a writer, if it does.
    fn hears_until(&self) -> Option<Moment> {
        let unheard = Duration::from_millis(self.standing.unheard_ms?);
        (unheard < SILENCE).then(|| self.said + (SILENCE - unheard))
    }
}

impl Next {
    fn stands(&self, epoch: VolumeEpoch, now: Moment) -> bool {
        self.epoch == epoch && now < self.asked + WISH[usize::from(self.forced)]
    }
}

impl Race {
    fn rank<'a>(&self, name: &'a str, standing: &Standing, lapsed: Option<(&str, Moment)>) -> Rank<'a> {
        let just_now = lapsed.filter(|(holder, _)| *holder == name).map(|(_, since)| since);
        Rank {
            lost: just_now.or_else(|| self.lost.get(name).copied()),
            tier: standing.tier,
            received: Reverse(standing.received),
            capacity: Reverse(standing.capacity),
            name,
        }
    }

    /// When the writer whose lease lapsed at `lapsed` counts as lost. An operator who forces a promotion does not wait.
    fn lost_at(&self, epoch: VolumeEpoch, lapsed: Moment, now: Moment) -> Moment {
        if self.next.as_ref().is_some_and(|next| next.forced && next.stands(epoch, now)) {
            return lapsed;
        }
        self.writers.lost_at(epoch, lapsed).max(self.excused)
    }

    fn there(&self, now: Moment) -> impl Iterator<Item = (&String, &Candidate)> {
        self.candidates.iter().filter(move |(_, candidate)| candidate.is_there(now))
    }
}

impl Promotions {
    /// A candidate's request has come, which hangs from now on. Returns its number.
    pub fn attends(&mut self, volume: VolumeId, name: &str, standing: Standing, now: Moment) -> u64 {
        self.hear(volume, name, standing, now, now + ATTENDS)
    }

    /// An engine asks for the volume without attending, as older builds do: it says nothing of itself, and comes again. Returns the
    /// lease that is over if it is its turn, `None` if it holds the lease itself; else how long it is to wait.
    pub fn asks<'a>(
        &mut self,
        leases: &Leases,
        (volume, name): (VolumeId, &str),
        held: (VolumeEpoch, Option<&'a str>),
        now: Moment,
    ) -> Result<Option<Free<'a>>, Duration> {
        if held.1 == Some(name) {
            return Ok(None);
        }
        let standing = Standing::waiting(TIER_DEFAULT, 0);
        self.hear(volume, name, standing, now, now + ASKS_AGAIN);
        let free = self.free(leases, volume, held, now)?;
        match self.turn(volume, name, free, now) {
            Turn::Yours => Ok(Some(free)),
            Turn::Later(at) => Err(at.saturating_sub(now)),
            Turn::TellAnew => Err(Duration::ZERO),
        }
    }

    fn hear(&mut self, volume: VolumeId, name: &str, standing: Standing, now: Moment, until: Moment) -> u64 {
        self.words += 1;
        let candidate = Candidate { standing, word: self.words, said: now, until };
        let race = self.volumes.entry(volume).or_default();
        race.candidates.retain(|_, candidate| candidate.is_there(now));
        race.candidates.insert(name.to_owned(), candidate);
        self.words
    }

    /// Request `word` was answered, and the next one is expected.
    pub fn answered(&mut self, volume: VolumeId, name: &str, word: u64, now: Moment) {
        if let Some(candidate) = self.candidate(volume, name).filter(|candidate| candidate.word == word) {
            candidate.until = now + RETURN;
        }
    }

    /// The connection of request `word` is gone. Whether the candidate is: it may have come back by another one.
    pub fn left(&mut self, volume: VolumeId, name: &str, word: u64) -> bool {
        let is_gone = self.candidate(volume, name).is_some_and(|candidate| candidate.word == word);
        if is_gone {
            self.race(volume).candidates.remove(name);
        }
        is_gone
    }

    fn candidate(&mut self, volume: VolumeId, name: &str) -> Option<&mut Candidate> {
        self.volumes.get_mut(&volume)?.candidates.get_mut(name)
    }

    fn race(&mut self, volume: VolumeId) -> &mut Race {
        self.volumes.entry(volume).or_default()
    }

    /// What has been seen of a volume's writers.
    pub(crate) fn writers(&mut self, volume: VolumeId) -> &mut WriterRecord {
        &mut self.race(volume).writers
    }

    /// The leader runs late itself, so the volume's writer does not count as lost before `until`.
    pub(crate) fn excuse(&mut self, volume: VolumeId, until: Moment) {
        self.race(volume).excused = until;
    }

    /// Whether the lease of `epoch`, which `holder` was granted and has not given back, is over; else how long it runs.
    pub fn free<'a>(
        &self,
        leases: &Leases,
        volume: VolumeId,
        (epoch, holder): (VolumeEpoch, Option<&'a str>),
        now: Moment,
    ) -> Result<Free<'a>, Duration> {
        if holder.is_some() {
            let lapsed = leases.ended(volume, epoch, now)?;
            let since = self.volumes.get(&volume).map_or(lapsed, |race| race.lost_at(epoch, lapsed, now));
            return if now < since { Err(since - now) } else { Ok(Free { epoch, since, lapsed: holder }) };
        }
        let given_back = self.volumes.get(&volume).and_then(|race| race.given_back.as_ref());
        let at = given_back.filter(|back| back.epoch == epoch).map(|back| back.at);
        let since = at.or_else(|| leases.renewed_at(volume, epoch)).unwrap_or(now);
        Ok(Free { epoch, since, lapsed: None })
    }

    /// Whether it is `name`'s turn to write.
    #[must_use]
    pub fn turn(&self, volume: VolumeId, name: &str, free: Free<'_>, now: Moment) -> Turn {
        let Some(race) = self.volumes.get(&volume) else { return Turn::TellAnew };
        let Some(ours) = race.candidates.get(name) else { return Turn::TellAnew };
        if let Some(next) = race.next.as_ref().filter(|next| next.stands(free.epoch, now)) {
            let until = free.since + SUCCESSION;
            if next.name == name {
                return Turn::Yours;
            }
            if now < until {
                return Turn::Later(until);
            }
        }
        if ours.said < free.since {
            return Turn::TellAnew;
        }
        if let Some(until) = ours.hears_until() {
            return if now < until { Turn::Later(until) } else { Turn::TellAnew };
        }
        let lapsed = free.lapsed.map(|holder| (holder, free.since));
        let our_rank = race.rank(name, &ours.standing, lapsed);
        let may_be_better = |(other, candidate): &(&String, &Candidate)| {
            let rank = race.rank(other, &candidate.standing, lapsed);
            if candidate.said >= free.since {
                return candidate.hears_until().is_none() && rank < our_rank;
            }
            // How much log it has by now is not known.
            match candidate.standing.unheard_ms {
                Some(_) => (rank.lost, rank.tier) <= (our_rank.lost, our_rank.tier),
                None => rank < our_rank,
            }
        };
        let better = race.there(now).filter(|(other, _)| *other != name).filter(may_be_better);
        match better.map(|(_, candidate)| candidate.until).min() {
            None => Turn::Yours,
            Some(until) => Turn::Later(until),
        }
    }

    /// Whether the instance whose lease runs, and that was started again, gets it at once.
    #[must_use]
    pub fn resumes(&self, volume: VolumeId, name: &str, now: Moment) -> bool {
        let Some(race) = self.volumes.get(&volume) else { return true };
        let is_first = race.resumed.is_none_or(|at| now.saturating_sub(at) >= RESUMED);
        is_first || race.there(now).all(|(other, _)| other == name)
    }

    /// `name` was granted the volume. `free` is the lease that was over, `None` if `name` held it itself.
    pub fn granted(&mut self, volume: VolumeId, name: &str, free: Option<Free<'_>>, now: Moment) {
        let race = self.race(volume);
        race.candidates.remove(name);
        let Some(free) = free else {
            race.resumed = Some(now);
            return;
        };
        let named = race.next.take().filter(|next| next.name == name && next.stands(free.epoch, now));
        race.resumed = None;
        race.lost.retain(|_, at| now.saturating_sub(*at) < REMEMBERED);
        if let Some(holder) = free.lapsed {
            race.lost.insert(holder.to_owned(), free.since);
        }
        let given_back = race.given_back.take().filter(|back| back.epoch == free.epoch);
        let before = free.lapsed.map(ToOwned::to_owned).or(given_back.map(|back| back.by));
        let Some(before) = before.filter(|before| before != name) else { return };
        let why = match (named, free.lapsed) {
            (Some(next), Some(_)) if next.forced => "promoted by force",
            (Some(_), None) => "switchover",
            (_, Some(_)) => "lease lapsed",
            (None, None) => "given back",
        };
        race.takeover = Some(format!("{name} follows {before} after epoch {}: {why}", free.epoch));
    }

    /// `name` was to be granted the volume and could not take it: it goes behind the others.
    pub fn failed(&mut self, volume: VolumeId, name: &str, now: Moment) {
        let lost = &mut self.race(volume).lost;
        lost.retain(|_, at| now.saturating_sub(*at) < REMEMBERED);
        lost.insert(name.to_owned(), now);
    }

    /// `by` gives the lease of `epoch` back, to `successor` if it names one.
    pub fn gives_back(
        &mut self,
        volume: VolumeId,
        (epoch, by): (VolumeEpoch, &str),
        successor: Option<&str>,
        now: Moment,
    ) {
        let race = self.race(volume);
        race.given_back = Some(GivenBack { epoch, by: by.to_owned(), at: now });
        if let Some(name) = successor {
            race.next = Some(Next { name: name.to_owned(), epoch, asked: now, forced: false });
        }
    }

    /// An operator wants `name` to write in the place of the holder of `epoch`; with `force` also if that one does not answer.
    pub fn wishes(&mut self, volume: VolumeId, (epoch, name): (VolumeEpoch, &str), force: bool, now: Moment) {
        self.race(volume).next = Some(Next { name: name.to_owned(), epoch, asked: now, forced: force });
    }

    /// What the holder of `epoch` is to be told.
    #[must_use]
    pub fn wish(&self, volume: VolumeId, epoch: VolumeEpoch, now: Moment) -> Wish<'_> {
        let next = self.volumes.get(&volume).and_then(|race| race.next.as_ref());
        match next.filter(|next| next.stands(epoch, now)) {
            None => Wish::None,
            Some(next) if next.forced && now >= next.asked + FORCE => Wish::Force(&next.name),
            Some(next) => Wish::HandOver(&next.name),
        }
    }

    /// Who attends, the best first.
    #[must_use]
    pub fn candidates(&self, volume: VolumeId, now: Moment) -> Vec<&str> {
        let Some(race) = self.volumes.get(&volume) else { return Vec::new() };
        let mut ranks: Vec<Rank<'_>> =
            race.there(now).map(|(name, candidate)| race.rank(name, &candidate.standing, None)).collect();
        ranks.sort_unstable();
        ranks.into_iter().map(|rank| rank.name).collect()
    }

    /// The last change of the writer in words, if it was decided here.
    #[must_use]
    pub fn takeover(&self, volume: VolumeId) -> Option<&str> {
        self.volumes.get(&volume)?.takeover.as_deref()
    }

    /// This member leads no longer: what it heard is worth nothing.
    pub fn step_down(&mut self) {
        self.volumes.clear();
    }
}

#[cfg(test)]
mod tests;
