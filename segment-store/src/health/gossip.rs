//! The gossip task: each segment periodically requests one peer's state and fetches what it is missing, as decided by
//! [`crate::core::gossip`].

use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use sextant_redo::wire::{Append, Epochs, Reply, Request, SegmentError, SegmentState};
use sextant_redo::{BatchHeader, Lsn, NodeId, SegmentId};

use super::{Health, PeerSyncError, copy, wrong};
use crate::context::Context;
use crate::core::gossip::schedule::Look;
use crate::core::gossip::{Gossip, LocalState, Step};
use crate::disk::{LocalFuture, join_all};
use crate::host;
use crate::metrics::METRICS;
use crate::peers::PeerError;

/// The interval between checks for segments that are due to gossip.
const TICK: Duration = Duration::from_millis(50);
/// A node with more segments keeps its pace when it is idle, because they take turns to poll a peer.
const IDLE_SEGMENTS_MAX: usize = 8;
/// The maximum number of segments that gossip concurrently.
const TALKS_MAX: usize = 8;
/// The maximum number of steps in one exchange with a peer, after which the segment yields to others.
const STEPS_MAX: usize = 64;
/// Bytes of log per request.
const FETCH_BYTES: u32 = 1 << 20;
/// How long an exchange waits for fetched log to be admitted.
const ROOM_TIMEOUT: Duration = Duration::from_secs(1);

/// Gossips until the node fails.
pub(super) async fn run(health: Rc<Health>) {
    health.schedule.borrow_mut().wake(health.segments());
    while !health.context.has_failed() {
        let Context { host, idle, .. } = &*health.context;
        let is_settled = health.talking.borrow().is_empty()
            && health.segments.borrow().segments().len() <= IDLE_SEGMENTS_MAX;
        if is_settled {
            idle.sleep(&**host, TICK).await;
        } else {
            host.sleep(TICK).await;
        }
        for segment in due_segments(&health) {
            health.talking.borrow_mut().insert(segment);
            let task = health.clone();
            health.context.host.spawn(Box::pin(async move {
                gossip_with_peer(&task, segment).await;
                task.talking.borrow_mut().remove(&segment);
            }));
        }
    }
}

/// Returns the segments that are due to gossip, up to the concurrency limit.
fn due_segments(health: &Health) -> Vec<SegmentId> {
    let (talking, now) = (health.talking.borrow(), health.context.host.now());
    let (mut gossip, mut schedule) = (health.gossip.borrow_mut(), health.schedule.borrow_mut());
    let active = health.segments.borrow_mut().take_active();
    for id in &active {
        gossip.entry(*id).and_modify(Gossip::forget_agreement);
    }
    schedule.wake(active);
    let (store, mut turns) = (health.segments.borrow(), health.copy_turns.borrow_mut());
    turns.advance(now, &talking);
    METRICS.copies_waiting.set(turns.waiting().len() as i64);
    let room = TALKS_MAX.saturating_sub(talking.len());
    schedule.due((now, room), store.segments(), turns.holders(), |id, slot| {
        // Segments start with different peers, which spreads the sources of their copies.
        let seed = health.context.identity.node.0.wrapping_add(id.volume.0).wrapping_add(id.pg.0.into());
        let known = gossip.entry(id).or_insert_with(|| Gossip::new(seed as usize));
        let (mine, is_idle) = (LocalState::from_segment(&slot.segment), !talking.contains(&id));
        Look {
            is_due: is_idle && known.is_due(now, &mine),
            may_sleep: is_idle && (known.is_quiet(&mine) || turns.waiting().contains(&id)),
        }
    })
}

/// Runs one gossip exchange with one peer.
async fn gossip_with_peer(health: &Rc<Health>, segment: SegmentId) {
    let others = health.others(segment);
    let turn = health.gossip.borrow().get(&segment).map_or(0, |gossip| gossip.next_peer(others.len()));
    let Some(peer) = others.get(turn).copied() else {
        // A successor is created before its node has heard of the replacement.
        let known = health.peers.members(segment).zip(health.standing(segment));
        if known.is_some_and(|(group, mine)| group.epoch < mine.state.epochs.membership) {
            health.peers.refresh();
        }
        return update(health, segment, |gossip, now| gossip.on_no_progress(now));
    };
    for _ in 0..STEPS_MAX {
        match sync_step(health, segment, peer, others.len()).await {
            Ok(Some(pause)) => {
                update(health, segment, |gossip, now| gossip.on_progress(now, pause));
                health.copy_turns.borrow_mut().extend(segment, health.context.host.now() + pause);
                health.context.host.sleep(pause).await;
            }
            Ok(None) => return update(health, segment, |gossip, now| gossip.on_no_progress(now)),
            Err(error) => {
                METRICS.error("gossip");
                tracing::debug!(?segment, %error, "gossip with a peer failed");
                return update(health, segment, |gossip, now| gossip.on_no_progress(now));
            }
        }
        if health.context.has_failed() {
            return;
        }
    }
}

fn update(health: &Health, segment: SegmentId, change: impl FnOnce(&mut Gossip, Duration)) {
    let now = health.context.host.now();
    if let Some(gossip) = health.gossip.borrow_mut().get_mut(&segment) {
        change(gossip, now);
    }
}

/// Compares with the peer and performs one step. Returns how long to pause, or `None` if there was nothing to do.
async fn sync_step(
    health: &Rc<Health>,
    segment: SegmentId,
    peer: NodeId,
    peers: usize,
) -> Result<Option<Duration>, PeerSyncError> {
    let Some(asked) = health.standing(segment) else { return Ok(None) };
    let epochs = asked.state.epochs;
    let theirs = match peer_state(health, peer, segment, epochs).await? {
        PeerState::Comparable(state) => state,
        PeerState::NewerEpochs(newer) => {
            record_epochs(health, segment, newer).await?;
            return Ok(Some(Duration::ZERO));
        }
    };
    let Some(mine) = health.standing(segment).filter(|mine| mine.state.epochs == epochs) else {
        return Ok(None);
    };
    let mine = copy::with_progress(health, segment, mine);
    super::tail::trim_log(health, segment, &mine, peer, &theirs);
    let decided = decide(health, &mine, &theirs, (peer, peers));
    let began = health.context.host.now();
    let bytes = match decided {
        Step::Rest => return Ok(None),
        Step::Record(newer) => {
            record_epochs(health, segment, newer).await?;
            0
        }
        Step::TakeList(ranges) => {
            health.loopback.send_request(Request::Truncate { segment, epochs, ranges }).await?;
            0
        }
        Step::Fetch { after, up_to } => {
            let is_copying = mine.copying.is_some();
            let bytes = fetch_log(health, (segment, epochs), peer, (after, up_to), is_copying).await?;
            // During a copy this log stands in for the writer's batches, whose rate is not limited either.
            if is_copying { 0 } else { bytes }
        }
        Step::Begin => match super::tail::skip_ahead(health, segment, &mine).await? {
            true => 0,
            false => return Ok(None),
        },
        Step::Copy { at, from } => copy::copy_part(health, &mine.state, peer, (at, from)).await?,
    };
    let took = health.context.host.now().saturating_sub(began);
    Ok(Some(Health::pace(bytes, health.options.copy_rate()).saturating_sub(took)))
}

/// Chooses the next step. A segment works on a page copy only in its turn.
fn decide(health: &Health, mine: &LocalState, theirs: &SegmentState, (peer, peers): (NodeId, usize)) -> Step {
    let (segment, is_copying) = (mine.state.segment, mine.copying.is_some());
    let lacks_room = is_copying && !copy::has_room_for_log(health, segment);
    let (mut gossip, mut turns) = (health.gossip.borrow_mut(), health.copy_turns.borrow_mut());
    let gossip = gossip.entry(segment).or_default();
    if lacks_room {
        gossip.prefer_pages();
    }
    let step = gossip.on_peer_state(mine, theirs, health.kind(segment, peer), peers);
    if !gossip.needs_pages(mine) {
        turns.release(segment);
    }
    let may_proceed = match step {
        Step::Copy { .. } => turns.request(segment, health.context.host.now()),
        Step::Fetch { .. } if is_copying => !lacks_room && turns.request(segment, health.context.host.now()),
        _ => true,
    };
    if may_proceed { step } else { Step::Rest }
}

/// The result of requesting a peer's state.
pub(super) enum PeerState {
    Comparable(SegmentState),
    /// The peer rejected the request because it has these higher epochs.
    NewerEpochs(Epochs),
}

/// Requests a peer's state for the segment.
pub(super) async fn peer_state(
    health: &Health,
    peer: NodeId,
    segment: SegmentId,
    epochs: Epochs,
) -> Result<PeerState, PeerSyncError> {
    match health.call(peer, Request::Gossip { segment, epochs }).await {
        Ok(Reply::State(state)) if state.segment == segment => Ok(PeerState::Comparable(state)),
        Ok(_) => Err(wrong(peer, "a reply that does not match the request")),
        Err(PeerError::Refused { error: SegmentError::Fenced { current }, .. }) => {
            Ok(PeerState::NewerEpochs(Epochs { volume: current, ..epochs }))
        }
        Err(PeerError::Refused { error: SegmentError::StaleMembership { current }, .. }) => {
            health.peers.refresh();
            Ok(PeerState::NewerEpochs(Epochs { membership: current, ..epochs }))
        }
        Err(error) => Err(error.into()),
    }
}

async fn record_epochs(health: &Health, segment: SegmentId, epochs: Epochs) -> Result<(), PeerSyncError> {
    health.loopback.send_request(Request::Gossip { segment, epochs }).await?;
    Ok(())
}

/// Fetches log from the peer and appends it as if it came from the writer. Returns the number of bytes fetched. If the rate limit
/// allows several parts, the next is fetched while the current one is written.
async fn fetch_log(
    health: &Rc<Health>,
    (segment, epochs): (SegmentId, Epochs),
    peer: NodeId,
    (after, up_to): (Lsn, Lsn),
    is_copying: bool,
) -> Result<usize, PeerSyncError> {
    let part_above = |after: Lsn| async move {
        // If the record index is full, fetch only the next batch. That batch bypasses back-pressure, because
        // materialization needs it.
        let max_bytes = if health.admission.can_admit_append(segment) { FETCH_BYTES } else { 1 };
        let part = health.log_of(peer, (segment, epochs), (after, up_to), max_bytes).await?;
        LogPart::of(part).map_err(|what| wrong(peer, what))
    };
    let may_continue = |bytes: usize| match is_copying {
        true => copy::has_room_for_log(health, segment),
        false => bytes < health.options.burst() && health.admission.can_admit_append(segment),
    };
    let (mut bytes, mut part) = (0, part_above(after).await?);
    if part.batches.is_empty() {
        return Err(wrong(
            peer,
            format!("it returned no log above {after}, although it is complete up to {up_to}"),
        ));
    }
    loop {
        let last = part.last;
        bytes += part.bytes;
        if last >= up_to || !may_continue(bytes) {
            append_log(health, segment, epochs, part).await?;
            break;
        }
        let (appended, next) = tokio::join!(append_log(health, segment, epochs, part), part_above(last));
        appended?;
        part = next?;
        if part.batches.is_empty() {
            break;
        }
    }
    METRICS.gossip_bytes.inc_by(bytes as u64);
    Ok(bytes)
}

/// Batches that a peer sent together.
struct LogPart {
    batches: Vec<Bytes>,
    /// The LSN of the last record in the batches.
    last: Lsn,
    bytes: usize,
}

impl LogPart {
    fn of(mut sent: Bytes) -> Result<LogPart, String> {
        let mut part = LogPart { batches: Vec::new(), last: Lsn::ZERO, bytes: sent.len() };
        while let Some((header, batch)) = take_batch(&mut sent)? {
            part.last = header.last;
            part.batches.push(batch);
        }
        Ok(part)
    }
}

async fn append_log(
    health: &Health,
    segment: SegmentId,
    epochs: Epochs,
    part: LogPart,
) -> Result<(), PeerSyncError> {
    let appends = part.batches.into_iter().map(|batch| -> LocalFuture<'_, _> {
        Box::pin(health.loopback.send_request(Request::Append(Append { segment, epochs, batch })))
    });
    // Stop waiting after a timeout so that other segments can gossip. The delayed appends stay queued.
    let appended = host::timeout(&*health.context.host, ROOM_TIMEOUT, join_all(appends.collect())).await;
    appended.ok_or(PeerSyncError::NoRoom)?.into_iter().try_for_each(|appended| appended.map(|_| ()))?;
    Ok(())
}

/// Splits the next batch off the log that a peer sent. Its checksums are verified later, on admission.
pub(super) fn take_batch(batches: &mut Bytes) -> Result<Option<(BatchHeader, Bytes)>, String> {
    if batches.is_empty() {
        return Ok(None);
    }
    let header = BatchHeader::decode(batches).map_err(|error| error.to_string())?;
    if batches.len() < header.total_len() {
        return Err("a batch is truncated".into());
    }
    let batch = batches.split_to(header.total_len());
    Ok(Some((header, batch)))
}
