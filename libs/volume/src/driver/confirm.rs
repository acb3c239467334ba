//! Confirms that this writer's epoch is still the newest, so that it can serve reads without a valid lease. A
//! write quorum of one group must accept the epoch. A newer writer records its epoch at a read quorum of
//! these members, or more, before it acknowledges anything, so at least one copy would reject the old epoch.
//! Three copies prove nothing, because they may be the lost ones that a repair has replaced.
//!
//! A call that arrives during a round waits for the next round, because only requests sent after the call prove anything for it.
//! There is thus one round at a time, however many statements are waiting.

use std::rc::Rc;
use std::time::Duration;

use sextant_redo::wire::{Reply, Request};
use tokio::sync::oneshot;

use super::Driver;
use crate::VolumeError;
use crate::calls::{InFlightRequest, next_reply};
use crate::host::{Moment, timeout};
use crate::quorum::MemberSet;

/// The pause before trying another group.
const PAUSE: Duration = Duration::from_millis(10);

/// The interval between looks at the lease during a round.
const LEASE_POLL: Duration = Duration::from_millis(50);

/// The calls that wait for the next confirmation round.
#[derive(Default)]
pub(crate) struct Confirmations {
    waiting: Vec<oneshot::Sender<Result<(), VolumeError>>>,
    /// Whether a round is in progress.
    is_busy: bool,
}

impl Driver {
    /// Sends the result of the next round to `reply`, and runs rounds until no call is waiting.
    pub(crate) async fn confirm_epoch(self: Rc<Self>, reply: oneshot::Sender<Result<(), VolumeError>>) {
        {
            let mut confirmations = self.confirmations.borrow_mut();
            confirmations.waiting.push(reply);
            if std::mem::replace(&mut confirmations.is_busy, true) {
                return;
            }
        }
        loop {
            let calls = std::mem::take(&mut self.confirmations.borrow_mut().waiting);
            if calls.is_empty() {
                break;
            }
            let answer = self.ask_groups().await;
            // `send` fails only if the caller has stopped waiting.
            calls.into_iter().for_each(|call| drop(call.send(answer.clone())));
        }
        self.confirmations.borrow_mut().is_busy = false;
    }

    /// Tries each group in turn until one confirms the epoch.
    async fn ask_groups(&self) -> Result<(), VolumeError> {
        let started = self.host.now();
        let mut group = 0;
        let mut renewed = std::pin::pin!(self.lease_renewed(started));
        loop {
            let answer = tokio::select! {
                biased;
                () = &mut renewed => Ok(()),
                answer = self.ask_write_quorum(group) => answer,
            };
            if let Some(error) = self.lost.reason() {
                return Err(error.clone());
            }
            if answer.is_ok() || self.host.now() > started + self.setup.tuning.read_deadline {
                return answer;
            }
            group = (group + 1) % self.core.borrow().groups.len();
            self.host.sleep(PAUSE).await;
        }
    }

    /// Resolves when the metadata service has granted a renewal that was requested after `since`. That proves
    /// the epoch too, so reads continue while a group has no write quorum.
    async fn lease_renewed(&self, since: Moment) {
        while self.since(since) <= self.lease.age() {
            self.host.sleep(LEASE_POLL).await;
        }
    }

    /// Asks every copy of a group to confirm that it knows no newer epoch. Succeeds once a write quorum has done so.
    async fn ask_write_quorum(&self, group: usize) -> Result<(), VolumeError> {
        let (members, quorum, request, pg) = {
            let core = self.core.borrow();
            let of = &core.groups[group];
            let epochs = core.epochs(group, self.epoch.get());
            let members: Vec<(usize, usize)> =
                of.membership.members().map(|m| (m, of.members[m].node)).collect();
            let request = Request::OpenSegment { segment: of.segment, epochs };
            (members, of.membership.quorums().write.clone(), request, of.segment.pg)
        };
        let ask = |(member, node): (usize, usize)| Some((member, self.start_call(node, &request).ok()?));
        let mut flying: Vec<InFlightRequest> = members.into_iter().filter_map(ask).collect();
        let mut answered = MemberSet::EMPTY;
        let all = async {
            while !quorum.is_met_by(answered) && !flying.is_empty() {
                if let (member, Ok(Reply::State(_))) = next_reply(&mut flying).await {
                    answered.insert(member);
                }
            }
        };
        // A timeout is handled below as a missing quorum.
        let _ = timeout(&*self.host, self.setup.tuning.call_timeout, all).await;
        if quorum.is_met_by(answered) {
            return Ok(());
        }
        let (what, needed) = ("confirm that no newer writer has the volume", quorum.min_member_count());
        Err(VolumeError::NoQuorum { pg, what, answered: answered.len(), needed })
    }
}
