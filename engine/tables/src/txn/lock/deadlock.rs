//! Finds deadlocks, and resolves those that exist only through the order of a queue. This code never blocks.
//!
//! The nodes of the waits-for graph are sessions, each of which waits for at most one thing. A **hard** edge leads to the holder of
//! a conflicting mode, and a **soft** edge to a conflicting waiter further ahead. Only a cycle of hard edges needs a victim.
//!
//! A waiter has every edge that an earlier waiter for the same mode has. A search therefore follows only the nearest waiter for each
//! mode, and lists the holders of a mode once. Its cost does not depend on the length of a queue.

use std::collections::{BTreeMap, BTreeSet};

use super::LockKey;
use super::mode::MODES;
use super::queue::Queue;
use super::waiters::{Position, Waiter};
use crate::txn::LockOwner;

/// The reason why a session waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Blocked {
    /// The session has joined a lock's queue as this owner. It may have been granted the lock since.
    InQueue(LockKey, LockOwner),
    /// The session waits for something that only this owner can end.
    By(LockOwner),
}

/// A view of all waits, which nothing else changes during a check.
pub(super) trait WaitGraph {
    fn session_of(&self, owner: LockOwner) -> LockOwner;
    fn wait_of(&self, session: LockOwner) -> Option<Blocked>;
    fn queue(&self, key: LockKey) -> Option<&Queue>;
    fn queue_mut(&mut self, key: LockKey) -> Option<&mut Queue>;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The session is on no cycle, possibly because queues were reordered.
    Clear,
    Deadlock,
    /// The session's cycle is entangled with a deadlock of other sessions. Check again after one of those has given up.
    Undecided,
}

#[derive(Clone, Copy, Debug)]
struct Node {
    session: LockOwner,
    wait: Blocked,
}

impl Node {
    fn of(graph: &impl WaitGraph, owner: LockOwner) -> Option<Node> {
        let session = graph.session_of(owner);
        Some(Node { session, wait: graph.wait_of(session)? })
    }

    fn in_queue(graph: &impl WaitGraph, key: LockKey, waiter: Waiter) -> Node {
        Node { session: graph.session_of(waiter.owner), wait: Blocked::InQueue(key, waiter.owner) }
    }
}

/// The edges that a path may use.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Edges {
    All,
    Hard,
    HardFirst,
}

/// A node of a path, and the kind of the edge that leaves it.
#[derive(Clone, Copy)]
struct Step {
    node: Node,
    is_soft: bool,
}

/// What a search has seen of one queue.
#[derive(Default)]
struct Visited {
    /// The modes whose holders have been listed.
    held_modes: u8,
    /// For each mode, the last position from which soft edges have been followed.
    positions: [Position; MODES],
}

/// Checks whether a waiting session is deadlocked, and reorders queues if that frees it.
pub(super) fn check(graph: &mut impl WaitGraph, session: LockOwner) -> Verdict {
    let Some(start) = Node::of(graph, session) else { return Verdict::Clear };
    if find_path(graph, start, start, Edges::Hard).is_some() {
        return Verdict::Deadlock;
    }
    // Each round takes one session off all cycles, and puts none on a cycle.
    while let Some(cycle) = find_path(graph, start, start, Edges::All) {
        let last_soft = cycle.iter().rfind(|step| step.is_soft);
        let chosen = last_soft.and_then(|step| held_up_only_by_order(graph, step.node));
        if !chosen.is_some_and(|node| promote(graph, node)) {
            return Verdict::Undecided;
        }
    }
    Verdict::Clear
}

/// Returns the sessions of a deadlock, starting with `session`. Each waits for the next, and the last for the first.
pub(super) fn cycle_of(graph: &impl WaitGraph, session: LockOwner) -> Vec<LockOwner> {
    let cycle = Node::of(graph, session).and_then(|start| find_path(graph, start, start, Edges::Hard));
    cycle.into_iter().flatten().map(|step| step.node.session).collect()
}

/// Follows hard edges from a node on a cycle to one whose cycles all start with a soft edge.
fn held_up_only_by_order(graph: &impl WaitGraph, mut node: Node) -> Option<Node> {
    let mut seen = BTreeSet::new();
    while let Some(cycle) = find_path(graph, node, node, Edges::HardFirst) {
        if !seen.insert(node.session) {
            return None;
        }
        node = cycle.get(1)?.node;
    }
    Some(node)
}

/// Moves a waiter ahead of those in its queue that wait for it, directly or not. Every new edge only shortens an existing path, so
/// no cycle arises. Returns whether the order has changed.
fn promote(graph: &mut impl WaitGraph, node: Node) -> bool {
    let Blocked::InQueue(key, owner) = node.wait else { return false };
    let mut order = graph.queue(key).map(Queue::waiters).unwrap_or_default();
    let Some(at) = order.iter().position(|waiter| waiter.owner == owner) else { return false };
    let mut passed = BTreeSet::new();
    for mode in 0..MODES {
        let ahead: Vec<Waiter> =
            order[..at].iter().filter(|waiter| waiter.mode.number() == mode).copied().collect();
        let independent = ahead.partition_point(|waiter| {
            find_path(graph, Node::in_queue(graph, key, *waiter), node, Edges::All).is_none()
        });
        passed.extend(ahead[independent..].iter().map(|waiter| waiter.owner));
    }
    order[..=at].sort_by_key(|waiter| passed.contains(&waiter.owner));
    if let Some(queue) = graph.queue_mut(key) {
        queue.reorder(&order);
    }
    !passed.is_empty()
}

/// Searches breadth first for a path of at least one edge. The result starts with `from` and ends before `to`.
fn find_path(graph: &impl WaitGraph, from: Node, to: Node, edges: Edges) -> Option<Vec<Step>> {
    // Each entry has a node, the index of its predecessor, and whether the edge between them is soft.
    let mut reached = vec![(from, 0, false)];
    let mut seen = BTreeSet::from([from.session]);
    let mut queues = BTreeMap::<LockKey, Visited>::new();
    let mut next = Vec::new();
    let mut at = 0;
    while let Some(&(node, ..)) = reached.get(at) {
        let hard =
            |owner| if graph.session_of(owner) == to.session { Some(to) } else { Node::of(graph, owner) };
        match node.wait {
            Blocked::By(other) => next.extend(hard(other).map(|node| (node, false))),
            Blocked::InQueue(key, owner) => {
                if let Some(queue) = graph.queue(key)
                    && let Some(waiter) = queue.waiter(owner)
                {
                    let visited = queues.entry(key).or_default();
                    let holders = queue.other_holders(owner, waiter.mode.conflicts & !visited.held_modes);
                    next.extend(holders.filter_map(hard).map(|node| (node, false)));
                    // The first node has left itself out, but others may wait for what it holds.
                    visited.held_modes |=
                        waiter.mode.conflicts & !if at == 0 { queue.held(owner) } else { 0 };
                    let follows_soft = edges == Edges::All || (edges == Edges::HardFirst && at > 0);
                    let furthest = &mut visited.positions[waiter.mode.number()];
                    if follows_soft && *furthest < waiter.position {
                        *furthest = waiter.position;
                        let target = match to.wait {
                            Blocked::InQueue(awaited, owner) if awaited == key => queue.waiter(owner),
                            _ => None,
                        };
                        let ahead = target
                            .filter(|target| target.blocks(waiter))
                            .into_iter()
                            .chain(queue.nearest_blockers(waiter));
                        next.extend(ahead.map(|ahead| (Node::in_queue(graph, key, ahead), true)));
                    }
                }
            }
        }
        for (node, is_soft) in next.drain(..) {
            if node.session == to.session {
                return Some(path_to(&reached, at, is_soft));
            }
            if seen.insert(node.session) {
                reached.push((node, at, is_soft));
            }
        }
        at += 1;
    }
    None
}

fn path_to(reached: &[(Node, usize, bool)], last: usize, is_soft: bool) -> Vec<Step> {
    let back = std::iter::successors(Some((last, is_soft)), |&(at, _)| {
        (at > 0).then_some((reached[at].1, reached[at].2))
    });
    let mut path: Vec<Step> = back.map(|(at, is_soft)| Step { node: reached[at].0, is_soft }).collect();
    path.reverse();
    path
}
