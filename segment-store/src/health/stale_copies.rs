//! Repairs the copies of a folder that went backwards, as decided by [`crate::core::trust`]. This task asks
//! the intact members how far a copy must get, and gossip fetches the data.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use sextant_meta::{Member, PgInfo};
use sextant_redo::wire::{Epochs, Reply, Request, SegmentError, SegmentState};
use sextant_redo::{NodeId, SegmentId, SegmentKind};

use super::Health;
use super::dropped_copies::drop_copies;
use super::generation::{FolderWitness, own_groups};
use crate::context::Context;
use crate::core::Entry;
use crate::core::trust::{RepairTarget, Staleness};
use crate::disk::{LocalFuture, join_all};
use crate::peers::PeerError;

/// The pause between two rounds over the stale copies.
const PAUSE: Duration = Duration::from_millis(300);

/// The additional pause while only removed copies are left.
const IDLE_PAUSE: Duration = Duration::from_secs(3);

/// The number of copies whose peers are asked concurrently.
const AT_ONCE: usize = 64;

/// The number of requests that find a peer's state: two to learn its epochs, and one under them.
const PROBES: usize = 3;

struct Repair {
    health: Rc<Health>,
    targets: RefCell<BTreeMap<SegmentId, RepairTarget>>,
    /// The peers that have not answered in this round, and are not asked again before the next.
    silent: RefCell<BTreeSet<NodeId>>,
}

/// Repairs stale copies until the node fails.
pub(super) async fn run(health: Rc<Health>, witness: Rc<dyn FolderWitness>) {
    let repair = Repair { health: health.clone(), targets: RefCell::default(), silent: RefCell::default() };
    while !health.context.has_failed() {
        let Context { host, idle, .. } = &*health.context;
        if health.segments.borrow().trust().stale.is_empty() {
            idle.sleep(&**host, PAUSE).await;
        } else {
            host.sleep(PAUSE).await;
        }
        let stale: Vec<SegmentId> = health.segments.borrow().trust().stale.keys().copied().collect();
        if stale.is_empty() {
            continue;
        }
        let groups = own_groups(&health, &*witness).await;
        repair.silent.borrow_mut().clear();
        for some in stale.chunks(AT_ONCE) {
            let steps =
                some.iter().map(|id| -> LocalFuture<'_, ()> { Box::pin(repair.step(*id, groups.get(id))) });
            join_all(steps.collect()).await;
        }
        if health.segments.borrow().trust().stale_copies() == 0 {
            health.context.host.sleep(IDLE_PAUSE).await;
        }
    }
}

/// Lets the stale copies count as they are. Those that the folder lacks start empty.
pub(super) async fn accept(health: &Health, groups: &BTreeMap<SegmentId, PgInfo>) {
    for (segment, group) in groups {
        if staleness(health, *segment).is_some()
            && let Some(me) = own_seat(health, group)
            && create_if_missing(health, *segment, me.kind).await
        {
            tracing::warn!(?segment, "an operator has accepted a stale copy; it counts in quorums as it is");
            release(health, *segment);
        }
    }
}

fn own_seat<'a>(health: &Health, group: &'a PgInfo) -> Option<&'a Member> {
    group.members.iter().find(|member| member.node == health.context.identity.node)
}

fn staleness(health: &Health, segment: SegmentId) -> Option<Staleness> {
    health.segments.borrow().trust().stale.get(&segment).copied()
}

fn set_staleness(health: &Health, segment: SegmentId, now: Staleness) {
    health.segments.borrow_mut().trust_mut().stale.entry(segment).and_modify(|known| *known = now);
}

fn release(health: &Health, segment: SegmentId) {
    health.segments.borrow_mut().trust_mut().stale.remove(&segment);
}

/// Returns whether the copy exists afterwards. A new one learns its epochs through gossip.
async fn create_if_missing(health: &Health, segment: SegmentId, kind: SegmentKind) -> bool {
    health.standing(segment).is_some()
        || health.loopback.write(Entry::Created(segment, Epochs::default(), kind)).await.is_ok()
}

impl Repair {
    /// Advances the repair of one copy. `group` is `None` if this node is not a member.
    async fn step(&self, segment: SegmentId, group: Option<&PgInfo>) {
        let health = &*self.health;
        let (before, seat) = (health.standing(segment), group.and_then(|group| own_seat(health, group)));
        if before.is_none() && seat.is_none_or(|me| !me.created) {
            return release(health, segment);
        }
        let Some((group, me)) = group.zip(seat) else {
            return set_staleness(health, segment, Staleness::Removed);
        };
        if self.release_if_repaired(segment) {
            return;
        }
        let Some(target) = RepairTarget::of(&self.intact_members(segment, group).await) else { return };
        let Some(stale) = staleness(health, segment) else { return };
        if health
            .standing(segment)
            .is_some_and(|mine| mine.kind != me.kind || target.rules_out(&mine.state, stale))
        {
            set_staleness(health, segment, Staleness::Isolated);
            return drop_copies(health, &[segment], "it is stale, and is copied again from a read quorum")
                .await;
        }
        if stale != Staleness::CatchingUp || before.is_none() {
            if !create_if_missing(health, segment, me.kind).await {
                return;
            }
            set_staleness(health, segment, Staleness::CatchingUp);
            self.targets.borrow_mut().remove(&segment);
            health.gossip.borrow_mut().remove(&segment);
            health.schedule.borrow_mut().wake([segment]);
        }
        let is_better = self.targets.borrow().get(&segment).is_none_or(|earlier| target.supersedes(earlier));
        if is_better && before.is_none_or(|mine| !target.is_behind(&mine.state)) {
            self.targets.borrow_mut().insert(segment, target);
            self.release_if_repaired(segment);
        }
    }

    fn release_if_repaired(&self, segment: SegmentId) -> bool {
        let (health, mut targets) = (&*self.health, self.targets.borrow_mut());
        let known = targets.get(&segment).zip(health.standing(segment));
        let is_repaired = staleness(health, segment) == Some(Staleness::CatchingUp)
            && known.is_some_and(|(target, mine)| target.is_reached_by(&mine.state));
        if is_repaired {
            tracing::info!(?segment, "a stale copy has caught up, and counts in quorums again");
            targets.remove(&segment);
            release(health, segment);
        }
        is_repaired
    }

    /// Returns the states of the other members that count in quorums. Successors may still be empty.
    async fn intact_members(&self, segment: SegmentId, group: &PgInfo) -> Vec<(SegmentKind, SegmentState)> {
        let mut asked: Vec<LocalFuture<'_, _>> = Vec::new();
        for &Member { node, kind, .. } in &group.members {
            let is_successor = group.replacements.iter().any(|replacement| replacement.new == node);
            if node != self.health.context.identity.node
                && !is_successor
                && !self.silent.borrow().contains(&node)
            {
                asked.push(Box::pin(async move {
                    self.intact_state(node, segment).await.map(|state| (kind, state))
                }));
            }
        }
        join_all(asked).await.into_iter().flatten().collect()
    }

    /// Asks for a peer's state under its own epochs, which changes nothing. The first request opens the copy
    /// under epoch 0, to which neither a stale nor an unchecked copy replies with its epoch.
    async fn intact_state(&self, peer: NodeId, segment: SegmentId) -> Option<SegmentState> {
        let mut epochs = Epochs::default();
        for probe in 0..PROBES {
            let request = match probe {
                0 => Request::OpenSegment { segment, epochs },
                _ => Request::Gossip { segment, epochs },
            };
            match self.health.call(peer, request).await {
                Ok(Reply::State(state)) if state.segment == segment => return Some(state),
                Err(PeerError::Refused { error: SegmentError::Fenced { current }, .. }) => {
                    epochs.volume = current
                }
                Err(PeerError::Refused { error: SegmentError::StaleMembership { current }, .. }) => {
                    epochs.membership = current
                }
                Ok(_) | Err(PeerError::Refused { .. }) => break,
                Err(_) => {
                    self.silent.borrow_mut().insert(peer);
                    break;
                }
            }
        }
        None
    }
}
