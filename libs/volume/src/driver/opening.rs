//! The I/O shell around [`Recovery`]. It performs the recovery's actions on the connections, retries failures, and gives up at a
//! deadline. Actions are cancelled when their attempt ends.

use std::iter::from_fn;
use std::rc::Rc;
use std::time::Duration;

use sextant_redo::wire::{Reply, Request};
use sextant_redo::{Feature, Lsn, TruncationRange};
use tokio::sync::mpsc;

use super::Driver;
use super::segments::States;
use crate::VolumeError;
use crate::calls::CallError;
use crate::host::{Moment, timeout};
use crate::recovery::{Action, Event, Outcome, Recovery, SegmentIndex};

/// The pause after a failure.
const PAUSE: Duration = Duration::from_millis(50);
/// How long to wait for an unreachable segment that has the only copy of a needed record. After that,
/// recovery restarts without the segment.
const STUCK: Duration = Duration::from_secs(2);

/// How long recovery waits for all copies to report which truncation ranges no longer cover any of their log.
const OBSOLETE_TIMEOUT: Duration = Duration::from_millis(100);
/// [`OBSOLETE_TIMEOUT`] is multiplied by `1 + groups / GROUPS_PER_OBSOLETE_TIMEOUT`, so that large volumes get more
/// time.
const GROUPS_PER_OBSOLETE_TIMEOUT: usize = 3000;

/// How long an opening waits without progress before it counts on successors and stale members.
const REPAIR_AFTER: Duration = Duration::from_millis(500);

/// How long an opening waits without progress for such copies to catch up. A new epoch would interrupt them.
const REPAIR_WAIT: Duration = Duration::from_secs(60);

type Events = mpsc::UnboundedSender<Event>;

/// The result of an attempt to open the volume under one epoch.
pub(crate) enum Attempt {
    /// Everything up to the VDL is durable, and the volume is writable.
    Done { vdl: Lsn },
    /// Recovery must restart under a new epoch.
    Again,
}

impl Driver {
    /// Recovers the volume before it is used: records the epoch, finds the VDL and truncates (P18 section
    /// 2.4). Gives up once `deadline` has passed and there has been no progress for `max_wait`.
    pub(crate) async fn recover(
        self: &Rc<Self>,
        deadline: Moment,
        max_wait: Duration,
    ) -> Result<Attempt, VolumeError> {
        let group = |g: &super::state::Group| (g.membership.quorums().clone(), g.members.len());
        let groups = self.core.borrow().groups.iter().map(group).collect();
        let tuning = &self.setup.tuning;
        let recovery = Recovery::new(self.epoch.get(), tuning.lal_max, tuning.ranges_few, groups);
        let mut recovery = recovery
            .with_branch_point(self.setup.begins())
            .with_truncation_beyond(self.setup.reach)
            .with_nonce(self.host.random());
        let (events, mut answers) = mpsc::unbounded_channel();
        let mut lost = std::pin::pin!(self.lost.wait());
        let (mut stuck_since, mut asking_since) = (None, None);
        let mut progress = (recovery.remaining_work(), self.host.now());
        let (mut reviewed, mut is_repairing) = (self.host.now(), false);
        let mut pause = self.host.sleep(PAUSE);
        loop {
            self.start_actions(recovery.take_actions(), &events);
            if let Some(outcome) = recovery.outcome() {
                return Ok(self.conclude(&recovery, &outcome).await);
            }
            tokio::select! {
                biased;
                error = &mut lost => return Err(error),
                // Handle all events that have arrived, so that the next actions form large batches.
                first = answers.recv() => for event in first.into_iter().chain(from_fn(|| answers.try_recv().ok())) {
                    self.core.borrow().weigh_witness(&mut recovery, &event);
                    recovery.handle_event(event).map_err(|e| VolumeError::Protocol(e.to_string()))?;
                },
                () = &mut pause => pause = self.host.sleep(PAUSE),
            }
            let now = self.host.now();
            if self.outdated.get() && now < deadline {
                tracing::warn!("a protection group's members changed while the volume was being opened");
                return Ok(Attempt::Again);
            }
            if recovery.awaits_obsolete_range_reports()
                && *asking_since.get_or_insert(now) + self.obsolete_timeout() <= now
            {
                recovery.keep_all_truncation_ranges().map_err(|e| VolumeError::Protocol(e.to_string()))?;
            }
            match recovery.needs_unreachable_segment() {
                true if *stuck_since.get_or_insert(now) + STUCK < now => {
                    tracing::warn!(
                        "the only segment that has a needed log record is unreachable; restarting recovery"
                    );
                    return Ok(Attempt::Again);
                }
                true => {}
                false => stuck_since = None,
            }
            if now >= reviewed.max(progress.1) + REPAIR_AFTER {
                (reviewed, is_repairing) = (now, self.core.borrow().allow_repairs(&mut recovery));
                let changed = self.changed_groups.borrow();
                // A copy that has left its group never catches up, although its node is still connected.
                is_repairing &= !changed.iter().any(|group| recovery.is_pending(*group));
                if !is_repairing && !changed.is_empty() && now < deadline {
                    return Ok(Attempt::Again);
                }
            }
            let is_waiting = self.awaits_witnesses(&mut recovery);
            if recovery.remaining_work() < progress.0 {
                progress = (recovery.remaining_work(), now);
            }
            let max_wait = if is_repairing { max_wait.max(REPAIR_WAIT) } else { max_wait };
            if !is_waiting && now >= deadline.max(progress.1 + max_wait) {
                return Err(self.no_quorum(&recovery));
            }
        }
    }

    /// Starts to serve after a completed recovery, unless some group first needs its new members.
    async fn conclude(self: &Rc<Self>, recovery: &Recovery, outcome: &Outcome) -> Attempt {
        let repairs = self.core.borrow().repair_steps(recovery);
        let Some(rounds) = repairs else {
            self.begin_service(recovery, outcome);
            return Attempt::Done { vdl: outcome.points.vdl };
        };
        tracing::warn!("restoring write quorums with copies that were rebuilt from a read quorum");
        for steps in &rounds {
            if let Some(Err(error)) = self.take_steps(steps).await {
                tracing::warn!(%error, "cannot finish a replacement; retrying");
            }
        }
        Attempt::Again
    }

    fn no_quorum(&self, recovery: &Recovery) -> VolumeError {
        let (group, answered, needed) = recovery.first_group_without_quorum().unwrap_or((0, 0, 4));
        let pg = self.core.borrow().groups[group].segment.pg;
        VolumeError::NoQuorum { pg, what: "open", answered, needed }
    }

    /// Spawns tasks for the recovery actions. `Open`, `AskObsolete` and `Truncate` actions are batched by
    /// node; every other action gets its own task.
    fn start_actions(self: &Rc<Self>, actions: Vec<Action>, events: &Events) {
        let (mut to_open, mut to_truncate, mut ranges) = (Vec::new(), Vec::new(), Vec::new());
        let mut to_ask = Vec::new();
        for action in actions {
            match action {
                Action::Open(place) => to_open.push(place),
                // Keep only one list of ranges: all `Truncate` actions of one call carry the same list.
                Action::Truncate(place, list) => {
                    to_truncate.push(place);
                    ranges = list;
                }
                Action::AskObsolete(place) => to_ask.push(place),
                Action::ReadChain { from, after } => self.spawn_step(events, async move |driver, report| {
                    match driver.read_chain(from, after).await {
                        Ok(event) => report(event),
                        Err(error) => {
                            driver.pause_after(from, &error).await;
                            report(Event::Failed(from));
                        }
                    }
                }),
                Action::Copy { from, to, after, up_to } => {
                    self.spawn_step(events, async move |driver, report| {
                        match driver.copy_log(from, to, after, up_to).await {
                            Ok(scl) => report(Event::Copied { to, scl }),
                            Err(error) => {
                                driver.pause_after(to, &error).await;
                                if !matches!(error, CallError::NeedsPages { .. }) {
                                    report(Event::Suspect(from));
                                }
                                report(Event::Failed(to));
                            }
                        }
                    })
                }
            }
        }
        let core = self.core.borrow();
        for (node, batch) in core.batches(to_open) {
            self.spawn_step(events, async move |driver, report| {
                driver.open_until_done(node, batch, report).await
            });
        }
        for (node, batch) in core.batches(to_ask) {
            self.spawn_step(events, async move |driver, report| {
                driver.ask_obsolete(node, batch, report).await
            });
        }
        for (node, batch) in core.batches(to_truncate) {
            let ranges = ranges.clone();
            self.spawn_step(events, async move |driver, report| {
                driver.truncate(node, batch, &ranges, report).await
            });
        }
    }

    /// Runs `step` until it is done or the attempt has ended.
    fn spawn_step(
        self: &Rc<Self>,
        events: &Events,
        step: impl AsyncFnOnce(&Driver, &dyn Fn(Event)) + 'static,
    ) {
        let (driver, events) = (Rc::clone(self), events.clone());
        self.host.spawn(Box::pin(async move {
            // Sending fails if the attempt has ended meanwhile.
            let report = |event| drop(events.send(event));
            tokio::select! {
                biased;
                () = events.closed() => {}
                () = step(&driver, &report) => {}
            }
        }));
    }

    async fn pause_after(&self, place: SegmentIndex, error: &CallError) {
        if matches!(error, CallError::NeedsPages { .. }) {
            tracing::debug!(
                group = place.group,
                member = place.member,
                "waiting for a segment to copy pages"
            );
            return self.host.sleep(PAUSE * 4).await;
        }
        tracing::warn!(group = place.group, member = place.member, %error, "a recovery step failed; retrying");
        self.host.sleep(PAUSE).await;
    }

    /// Opens segments and retries without limit, because their node may be unreachable throughout recovery.
    async fn open_until_done(&self, node: usize, mut places: Vec<SegmentIndex>, report: &dyn Fn(Event)) {
        loop {
            self.connected(node).await;
            let failed = report_states(&places, self.open_segments(node, &places).await, report);
            match failed.first() {
                None => return,
                Some((_, CallError::Down)) => {}
                Some((SegmentIndex { group, member }, error)) => {
                    tracing::warn!(group, member, segments = failed.len(), %error, "cannot open a segment; retrying");
                }
            }
            places = failed.into_iter().map(|(place, _)| place).collect();
            self.host.sleep(PAUSE * 4).await;
        }
    }

    async fn truncate(
        &self,
        node: usize,
        places: Vec<SegmentIndex>,
        ranges: &[TruncationRange],
        report: &dyn Fn(Event),
    ) {
        let failed = report_states(&places, self.truncate_segments(node, &places, ranges).await, report);
        if let Some((place, error)) = failed.first() {
            self.pause_after(*place, error).await;
        }
        failed.into_iter().for_each(|(place, _)| report(Event::Failed(place)));
    }

    /// Returns how long to wait for all copies to report their obsolete truncation ranges.
    fn obsolete_timeout(&self) -> Duration {
        OBSOLETE_TIMEOUT * (1 + self.core.borrow().groups.len() / GROUPS_PER_OBSOLETE_TIMEOUT) as u32
    }

    /// Reports the truncation ranges that each segment no longer needs. It reports none if the node does not
    /// respond or runs a version without this request, because keeping ranges is harmless.
    async fn ask_obsolete(&self, node: usize, places: Vec<SegmentIndex>, report: &dyn Fn(Event)) {
        let request = |at: &SegmentIndex| {
            let core = self.core.borrow();
            Request::ObsoleteRanges {
                segment: core.groups[at.group].segment,
                epochs: core.epochs(at.group, self.epoch.get()),
            }
        };
        let is_known = self.core.borrow().nodes[node].knows(Feature::ObsoleteRanges);
        let calls = self.call_each(node, places.iter().filter(|_| is_known).map(request), Ok);
        let mut replies =
            timeout(&*self.host, self.obsolete_timeout(), calls).await.unwrap_or_default().into_iter();
        for place in places {
            let epochs = if let Some(Ok(Reply::ObsoleteRanges(epochs))) = replies.next() {
                epochs
            } else {
                Vec::new()
            };
            report(Event::Obsolete(place, epochs));
        }
    }

    async fn read_chain(&self, from: SegmentIndex, after: Lsn) -> Result<Event, CallError> {
        let (node, request) = {
            let core = self.core.borrow();
            let epochs = core.epochs(from.group, self.epoch.get());
            let segment = core.groups[from.group].segment;
            (
                core.node_of(from),
                Request::ReadChain { segment, epochs, after, max_records: self.setup.tuning.chain_records },
            )
        };
        match self.call(node, &request).await? {
            Reply::Chain { links, complete } if complete || !links.is_empty() => {
                Ok(Event::Chain { from, after, links, complete })
            }
            other => Err(CallError::Unexpected(format!(
                "expected more links of the record chain, but got a reply of kind {}",
                other.kind()
            ))),
        }
    }
}

/// Reports the state of each segment that answered, and returns the others with their errors.
fn report_states(
    places: &[SegmentIndex],
    states: States,
    report: &dyn Fn(Event),
) -> Vec<(SegmentIndex, CallError)> {
    let mut failed = Vec::new();
    for (place, state) in places.iter().copied().zip(states) {
        match state {
            Ok(state) => report(Event::State(place, state)),
            Err(error) => failed.push((place, error)),
        }
    }
    failed
}
