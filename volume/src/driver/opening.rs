//! The I/O shell around [`Recovery`]. It performs the recovery's actions on the connections, retries failures, and gives up at a
//! deadline. Actions are cancelled when their attempt ends.

use std::rc::Rc;
use std::time::Duration;

use sextant_redo::wire::{Reply, Request};
use sextant_redo::{Feature, Lsn, VolumeEpoch};
use tokio::sync::mpsc;

use super::Driver;
use super::link::CallError;
use crate::VolumeError;
use crate::host::{Moment, timeout};
use crate::recovery::{Action, Event, Place, Recovery};

/// The pause after a failure.
const PAUSE: Duration = Duration::from_millis(50);
/// How long to wait for an unreachable segment that has the only copy of a needed record. After that, the
/// opening restarts without the segment.
const STUCK: Duration = Duration::from_secs(2);

/// How long an opening waits for all copies to report which truncation ranges no longer cover any of their log.
const OBSOLETE_TIMEOUT: Duration = Duration::from_millis(100);

/// The result of an attempt to open the volume under one epoch.
pub(crate) enum Attempt {
    /// Everything up to the VDL is durable, and the volume is writable.
    Done { vdl: Lsn },
    /// The opening must be restarted under a new epoch.
    Again,
}

impl Driver {
    /// Recovers the volume before it serves: records the epoch, finds the VDL and truncates (P18 section 2.4). Gives up once
    /// `deadline` has passed and there has been no progress for `max_wait`.
    pub(crate) async fn recover(
        self: &Rc<Self>,
        deadline: Moment,
        max_wait: Duration,
    ) -> Result<Attempt, VolumeError> {
        let group = |g: &super::state::Group| (g.membership.quorums().clone(), g.members.len());
        let groups = self.core.borrow().groups.iter().map(group).collect();
        let tuning = &self.setup.tuning;
        let recovery = Recovery::new(self.epoch.get(), tuning.lal_max, tuning.ranges_few, groups);
        let mut recovery = recovery.above(self.setup.begins()).reaching(self.setup.reach);
        let (events, mut answers) = mpsc::unbounded_channel();
        let mut lost = std::pin::pin!(self.lost.wait());
        let (mut stuck_since, mut asking_since) = (None, None);
        let mut progress = (recovery.remaining(), self.host.now());
        let mut pause = self.host.sleep(PAUSE);
        loop {
            for action in recovery.actions() {
                self.host.spawn(Box::pin(Rc::clone(self).perform(action, events.clone())));
            }
            if let Some(outcome) = recovery.outcome() {
                self.begin_service(&recovery, &outcome);
                return Ok(Attempt::Done { vdl: outcome.points.vdl });
            }
            tokio::select! {
                biased;
                error = &mut lost => return Err(error),
                event = answers.recv() => if let Some(event) = event {
                    recovery.on(event).map_err(|e| VolumeError::Protocol(e.to_string()))?;
                },
                () = &mut pause => pause = self.host.sleep(PAUSE),
            }
            let now = self.host.now();
            if self.outdated.get() && now < deadline {
                tracing::warn!("the members of a protection group changed since the epoch was granted");
                return Ok(Attempt::Again);
            }
            if recovery.waits_for_obsolete() && *asking_since.get_or_insert(now) + OBSOLETE_TIMEOUT <= now {
                recovery.keep_ranges().map_err(|e| VolumeError::Protocol(e.to_string()))?;
            }
            match recovery.stuck() {
                true if *stuck_since.get_or_insert(now) + STUCK < now => {
                    tracing::warn!(
                        "the only segment that has a needed log record is unreachable; restarting recovery"
                    );
                    return Ok(Attempt::Again);
                }
                true => {}
                false => stuck_since = None,
            }
            if recovery.remaining() < progress.0 {
                progress = (recovery.remaining(), now);
            }
            if now >= deadline.max(progress.1 + max_wait) {
                return Err(self.no_quorum(&recovery));
            }
        }
    }

    fn no_quorum(&self, recovery: &Recovery) -> VolumeError {
        let (group, answered, needed) = recovery.lacking().unwrap_or((0, 0, 4));
        let pg = self.core.borrow().groups[group].segment.pg;
        VolumeError::NoQuorum { pg, what: "open", answered, needed }
    }

    async fn perform(self: Rc<Self>, action: Action, events: mpsc::UnboundedSender<Event>) {
        tokio::select! {
            biased;
            () = events.closed() => {}
            event = self.perform_action(&action, &events) => {
                // Sending fails if the attempt has ended meanwhile.
                let _ = events.send(event);
            }
        }
    }

    async fn perform_action(&self, action: &Action, events: &mpsc::UnboundedSender<Event>) -> Event {
        let place = action.place();
        let event = match action {
            Action::Open(place) => self.open_until_done(*place).await,
            _ => self.try_action(action).await,
        };
        match event {
            Ok(event) => event,
            Err(error) => {
                tracing::warn!(group = place.group, member = place.member, %error, "a recovery step failed; retrying");
                self.host.sleep(PAUSE).await;
                if let Action::Copy { from, .. } = action
                    && !matches!(error, CallError::NeedsPages { .. })
                {
                    let _ = events.send(Event::Suspect(*from));
                }
                Event::Failed(place)
            }
        }
    }

    /// Retries opening a segment indefinitely, because it may be unreachable for the whole opening.
    async fn open_until_done(&self, place: Place) -> Result<Event, CallError> {
        loop {
            let node = self.core.borrow().node_of(place);
            self.connected(node).await;
            match self.open_segment(place).await {
                Ok(state) => return Ok(Event::State(place, state)),
                Err(CallError::Down) => {}
                Err(error) => {
                    tracing::warn!(group = place.group, member = place.member, %error, "cannot open a segment; retrying");
                }
            }
            self.host.sleep(PAUSE * 4).await;
        }
    }

    async fn try_action(&self, action: &Action) -> Result<Event, CallError> {
        Ok(match action {
            Action::Open(place) => Event::State(*place, self.open_segment(*place).await?),
            Action::Truncate(place, ranges) => {
                Event::State(*place, self.truncate_segment(*place, ranges.clone()).await?)
            }
            Action::AskObsolete(place) => Event::Obsolete(*place, self.obsolete_ranges(*place).await),
            Action::ReadChain { from, after } => self.read_chain(*from, *after).await?,
            Action::Copy { from, to, after, up_to } => {
                Event::Copied { to: *to, scl: self.copy_log(*from, *to, *after, *up_to).await? }
            }
        })
    }

    /// Returns the truncation ranges that the segment no longer needs. The result is empty if the node does not respond or is too
    /// old, because keeping ranges is harmless.
    async fn obsolete_ranges(&self, place: Place) -> Vec<VolumeEpoch> {
        let (node, request, is_known) = {
            let core = self.core.borrow();
            let (node, segment) = (core.node_of(place), core.groups[place.group].segment);
            let epochs = core.epochs(place.group, self.epoch.get());
            let is_known = core.nodes[node].knows(Feature::ObsoleteRanges);
            (node, Request::ObsoleteRanges { segment, epochs }, is_known)
        };
        if !is_known {
            return Vec::new();
        }
        match timeout(&*self.host, OBSOLETE_TIMEOUT, self.call(node, &request)).await {
            Some(Ok(Reply::ObsoleteRanges(epochs))) => epochs,
            _ => Vec::new(),
        }
    }

    async fn read_chain(&self, from: Place, after: Lsn) -> Result<Event, CallError> {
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
