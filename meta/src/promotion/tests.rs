//! Tests promotion when writers die, return and hand over, in any order of events.

use std::collections::BTreeSet;

use proptest::prelude::*;

use super::*;

const V: VolumeId = VolumeId(9);
const LEASE: Duration = Duration::from_millis(300);
const NAMES: [&str; 4] = ["a", "b", "c", "d"];

fn ms(ms: u64) -> MonotonicTime {
    Duration::from_millis(ms)
}

fn tier(tier: u8) -> CandidateStatus {
    CandidateStatus::not_following(tier, 0)
}

/// A model of the metadata leader that uses the real lease and promotion cores.
struct Leader {
    leases: Leases,
    promotions: PromotionCoordinator,
    epoch: VolumeEpoch,
    holder: Option<&'static str>,
    now: MonotonicTime,
    granted: BTreeSet<VolumeEpoch>,
}

impl Leader {
    /// Creates a leader that has just granted epoch 1 to `holder`.
    fn new(holder: &'static str) -> Leader {
        let mut leases = Leases::new(LEASE);
        let now = ms(10_000);
        leases.become_leader(1, now);
        leases.record_renewal(V, VolumeEpoch(1), now);
        let granted = BTreeSet::from([VolumeEpoch(1)]);
        Leader {
            leases,
            promotions: PromotionCoordinator::default(),
            epoch: VolumeEpoch(1),
            holder: Some(holder),
            now,
            granted,
        }
    }

    fn free(&self) -> Result<EndedLease<'static>, Duration> {
        self.promotions.ended_lease(&self.leases, V, (self.epoch, self.holder), self.now)
    }

    fn turn(&self, name: &str) -> Option<PromotionDecision> {
        self.free().ok().map(|free| self.promotions.decide_promotion(V, name, free, self.now))
    }

    /// Whether an engine of an older build may take the volume.
    fn asks(&mut self, name: &str) -> bool {
        self.promotions
            .on_acquire_request(&self.leases, (V, name), (self.epoch, self.holder), self.now)
            .is_ok()
    }

    fn attends(&mut self, name: &str, standing: CandidateStatus) -> u64 {
        self.promotions.record_poll(V, name, standing, self.now)
    }

    /// Grants the next epoch to `name` if it is next in line.
    fn look(&mut self, name: &'static str) -> bool {
        let free = self.free();
        let is_resumed =
            free.is_err() && self.holder == Some(name) && self.promotions.can_resume_lease(V, name, self.now);
        if !is_resumed && self.turn(name) != Some(PromotionDecision::Yours) {
            return false;
        }
        if !is_resumed {
            assert!(free.is_ok(), "a grant under a running lease");
        }
        self.promotions.record_grant(V, name, free.ok(), self.now);
        self.epoch.0 += 1;
        assert!(self.granted.insert(self.epoch), "one grant an epoch");
        self.holder = Some(name);
        self.leases.record_renewal(V, self.epoch, self.now);
        true
    }

    /// Has all candidates long-poll repeatedly until one is granted the volume. Returns the winner and the elapsed time.
    fn contest(&mut self, crew: &[(&'static str, CandidateStatus)]) -> (&'static str, Duration) {
        let began = self.now;
        for (name, standing) in crew {
            self.attends(name, *standing);
        }
        while self.now < began + ms(5_000) {
            for (name, standing) in crew {
                if self.look(name) {
                    return (name, self.now - began);
                }
                if self.turn(name) == Some(PromotionDecision::TellAnew) {
                    // The time since a candidate last heard from the writer grows as the test clock advances.
                    let unheard_ms = standing.unheard_ms.map(|_| (self.now - began).as_millis() as u64);
                    self.attends(name, CandidateStatus { unheard_ms, ..*standing });
                }
            }
            self.now += ms(1);
        }
        panic!("nobody was granted the volume")
    }
}

#[test]
fn a_running_lease_keeps_everybody_out_and_the_lowest_tier_follows() {
    let mut leader = Leader::new("w");
    leader.attends("b", tier(2));
    leader.attends("a", tier(0));
    leader.now += LEASE - ms(1);
    assert_eq!(leader.free(), Err(ms(1)));
    leader.now += ms(1);
    assert_eq!(
        leader.turn("b"),
        Some(PromotionDecision::TellAnew),
        "what was said before counts for nothing"
    );
    let word = leader.attends("b", tier(2));
    assert!(
        matches!(leader.turn("b"), Some(PromotionDecision::Later(_))),
        "a better one has not said anything yet"
    );
    leader.attends("a", tier(0));
    assert!(matches!(leader.turn("b"), Some(PromotionDecision::Later(_))));
    leader.promotions.on_disconnect(V, "b", word);
    assert!(leader.look("a"));
    assert_eq!(
        leader.promotions.last_takeover_description(V),
        Some("a replaced w after epoch 1: lease lapsed")
    );
}

#[test]
fn a_better_one_that_is_gone_is_not_waited_for() {
    let mut leader = Leader::new("w");
    let word = leader.attends("a", tier(0));
    leader.now += LEASE;
    leader.promotions.record_poll_reply(V, "a", word, leader.now);
    leader.attends("b", tier(1));
    assert_eq!(leader.turn("b"), Some(PromotionDecision::Later(leader.now + NEXT_POLL_TIMEOUT)));
    leader.now += NEXT_POLL_TIMEOUT;
    assert!(leader.look("b"));
}

#[test]
fn the_most_log_wins_in_a_tier_and_who_hears_a_writer_waits() {
    let follows = |received, unheard_ms| CandidateStatus {
        received: Lsn(received),
        unheard_ms: Some(unheard_ms),
        ..tier(1)
    };
    let mut leader = Leader::new("w");
    leader.now += LEASE;
    leader.attends("a", follows(10, 400));
    leader.attends("b", follows(20, 400));
    leader.attends("c", follows(30, 50));
    assert_eq!(
        leader.turn("c"),
        Some(PromotionDecision::Later(leader.now + ms(100))),
        "the writer lives, cut off from here"
    );
    assert!(matches!(leader.turn("a"), Some(PromotionDecision::Later(_))));
    assert!(leader.look("b"));
}

#[test]
fn the_one_that_was_named_comes_first_and_not_for_ever() {
    for (named_comes, next) in [(true, "d"), (false, "a")] {
        let mut leader = Leader::new("w");
        leader.attends("a", tier(0));
        leader.promotions.request_switchover(V, (leader.epoch, "d"), false, leader.now);
        assert_eq!(
            leader.promotions.pending_switchover(V, leader.epoch, leader.now),
            SwitchoverRequest::HandOver("d")
        );
        assert_eq!(
            leader.promotions.pending_switchover(V, VolumeEpoch(2), leader.now),
            SwitchoverRequest::None
        );
        leader.promotions.record_release(V, (leader.epoch, "w"), Some("d"), leader.now);
        leader.holder = None;
        leader.now += ms(5);
        assert!(!leader.look("a"));
        if named_comes {
            leader.attends("d", tier(15));
            assert!(leader.look("d"));
            assert_eq!(
                leader.promotions.last_takeover_description(V),
                Some("d replaced w after epoch 1: switchover")
            );
        }
        leader.now += SUCCESSOR_PRIORITY_PERIOD;
        leader.attends("a", tier(0));
        assert!(named_comes || leader.look("a"));
        assert_eq!(leader.holder, Some(next));
    }
}

#[test]
fn a_writer_that_does_not_answer_is_forced() {
    let mut leader = Leader::new("w");
    leader.promotions.request_switchover(V, (leader.epoch, "b"), true, leader.now);
    assert_eq!(
        leader.promotions.pending_switchover(V, leader.epoch, leader.now),
        SwitchoverRequest::HandOver("b")
    );
    leader.now += FORCED_SWITCHOVER_GRACE;
    leader.leases.record_renewal(V, leader.epoch, leader.now);
    assert_eq!(
        leader.promotions.pending_switchover(V, leader.epoch, leader.now),
        SwitchoverRequest::Force("b")
    );
    leader.now += LEASE;
    leader.attends("a", tier(0));
    leader.attends("b", tier(1));
    assert!(!leader.look("a"));
    assert!(leader.look("b"));
    assert_eq!(
        leader.promotions.last_takeover_description(V),
        Some("b replaced w after epoch 1: promoted by force")
    );
}

#[test]
fn a_writer_that_storage_hears_is_replaced_only_by_force() {
    let mut leader = Leader::new("w");
    for _ in 0..100 {
        leader.now += ms(100);
        leader.promotions.writers(V).record_commit_report(leader.epoch, LEASE, leader.now);
        leader.attends("b", tier(0));
        assert!(!leader.look("b") && !leader.asks("old"));
    }
    leader.promotions.request_switchover(V, (leader.epoch, "b"), true, leader.now);
    assert!(leader.look("b"));
}

#[test]
fn a_failover_waits_for_the_back_off_and_for_a_late_leader() {
    let mut leader = Leader::new("w");
    leader.promotions.writers(V).record_renewal(leader.epoch, LEASE, leader.now - ms(400));
    leader.promotions.writers(V).record_renewal(leader.epoch, LEASE, leader.now);
    leader.now += LEASE;
    assert_eq!(leader.free(), Err(ms(1200)));
    leader.promotions.delay_failover_until(V, leader.now + ms(2000));
    assert_eq!(leader.free(), Err(ms(2000)));
    leader.now += ms(2000);
    assert_eq!(leader.contest(&[("b", tier(0))]), ("b", ms(0)));
}

#[test]
fn an_engine_that_dies_after_each_start_does_not_keep_the_volume() {
    let mut leader = Leader::new("a");
    leader.attends("a", tier(0));
    assert!(leader.look("a"), "started again: nobody else is there");
    leader.now += ms(100);
    leader.attends("b", tier(5));
    leader.attends("a", tier(0));
    assert!(!leader.look("a"), "not twice");
    assert_eq!(leader.contest(&[("a", tier(0)), ("b", tier(5))]).0, "b");
}

#[test]
fn engines_of_older_builds_have_their_turn_and_overtake_nobody() {
    let mut leader = Leader::new("w");
    leader.attends("b", tier(0));
    leader.now += LEASE;
    assert!(!leader.asks("old") && !leader.look("old"));
    leader.attends("b", tier(0));
    assert!(leader.look("b"));
    leader.now += LEASE;
    assert!(leader.asks("old") && leader.look("old"));
}

fn standings() -> impl Strategy<Value = Vec<CandidateStatus>> {
    let standing = (0..=TIER_MAX, 0..3_u64, 0..3_u64, proptest::option::of(0..400_u64)).prop_map(
        |(tier, capacity, received, unheard_ms)| CandidateStatus {
            tier,
            capacity,
            received: Lsn(received),
            unheard_ms,
        },
    );
    proptest::collection::vec(standing, 1..=NAMES.len())
}

#[derive(Clone, Debug)]
enum Event {
    Attends(usize, CandidateStatus),
    Asks(usize),
    Leaves(usize),
    Looks(usize),
    Renews,
    GivesBack(Option<usize>),
    Wishes(usize, bool),
    /// Time advances, or jumps as on a suspended machine.
    Passes(u64),
    NewLeader,
}

fn events() -> impl Strategy<Value = Vec<Event>> {
    let who = || 0..NAMES.len();
    let event = prop_oneof![
        4 => (who(), standings()).prop_map(|(who, standings)| Event::Attends(who, standings[0])),
        1 => who().prop_map(Event::Asks),
        1 => who().prop_map(Event::Leaves),
        6 => who().prop_map(Event::Looks),
        2 => Just(Event::Renews),
        1 => proptest::option::of(who()).prop_map(Event::GivesBack),
        1 => (who(), any::<bool>()).prop_map(|(who, force)| Event::Wishes(who, force)),
        4 => (0..200_u64).prop_map(Event::Passes),
        1 => (0..100_000_u64).prop_map(Event::Passes),
        1 => Just(Event::NewLeader),
    ];
    proptest::collection::vec(event, 0..200)
}

proptest! {
    /// A volume with candidates soon gets a writer, and never one from a higher tier than necessary.
    #[test]
    fn the_lowest_tier_is_granted_soon(standings in standings()) {
        let mut leader = Leader::new("w");
        leader.now += LEASE;
        let crew: Vec<_> = NAMES.into_iter().zip(standings).collect();
        let (winner, took) = leader.contest(&crew);
        let tier_of = |name| crew.iter().find(|(other, _)| *other == name).expect("one of them").1.tier;
        let lowest = crew.iter().map(|(_, standing)| standing.tier).min().expect("somebody");
        // A candidate that is still in contact with the writer waits, so a candidate that has lost contact may be promoted first.
        let all_hear_none = crew.iter().all(|(_, standing)| standing.unheard_ms.is_none());
        prop_assert!(tier_of(winner) == lowest || !all_hear_none);
        prop_assert!(took <= WRITER_SILENCE_MIN + NEXT_POLL_TIMEOUT, "{took:?}");
    }

    /// If every new writer dies immediately, each candidate is promoted once before any is promoted twice.
    #[test]
    fn nobody_starves(standings in standings()) {
        let mut leader = Leader::new("w");
        let crew: Vec<_> = NAMES.into_iter().zip(standings).map(|(name, s)| (name, CandidateStatus { unheard_ms: None, ..s })).collect();
        let mut had = BTreeSet::new();
        for _ in 0..crew.len() {
            leader.now += LEASE;
            had.insert(leader.contest(&crew).0);
        }
        prop_assert_eq!(had.len(), crew.len());
    }

    /// For any sequence of events, `look` asserts that no grant overlaps a running lease and that each epoch is granted once.
    #[test]
    fn no_order_of_events_grants_twice(events in events()) {
        let mut leader = Leader::new("a");
        let mut term = 1;
        for event in events {
            match event {
                Event::Attends(who, standing) => drop(leader.attends(NAMES[who], standing)),
                Event::Asks(who) => drop(leader.asks(NAMES[who])),
                Event::Leaves(who) => {
                    let word = leader.promotions.words;
                    leader.promotions.on_disconnect(V, NAMES[who], word);
                }
                Event::Looks(who) => drop(leader.look(NAMES[who])),
                Event::Renews => if leader.holder.is_some() { leader.leases.record_renewal(V, leader.epoch, leader.now) },
                Event::GivesBack(successor) => if let Some(holder) = leader.holder.take() {
                    let successor = successor.map(|who| NAMES[who]);
                    leader.promotions.record_release(V, (leader.epoch, holder), successor, leader.now);
                },
                Event::Wishes(who, force) => leader.promotions.request_switchover(V, (leader.epoch, NAMES[who]), force, leader.now),
                Event::Passes(time) => leader.now += ms(time),
                Event::NewLeader => {
                    term += 1;
                    leader.leases.become_leader(term, leader.now);
                    leader.promotions.step_down();
                }
            }
        }
        leader.now += ms(1_000_000);
        leader.contest(&[("b", tier(3))]);
    }
}
