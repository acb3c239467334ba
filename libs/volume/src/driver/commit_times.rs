//! Sets the writer's [`crate::commit_clock`], and keeps it in line with the cluster's agreed time.

use std::rc::Rc;
use std::time::Duration;

use futures_util::future::{join, select_ok};
use sextant_history::run::MICROS_PER_SECOND;
use sextant_node::conditions::{self, Kind};
use sextant_redo::wire::{Reply, Request};
use sextant_redo::{Batch, Lsn};

use super::Driver;
use crate::commit_clock::HostTime;
use crate::directory::AgreedTime;
use crate::host::timeout;

const COMPARE_INTERVAL: Duration = Duration::from_secs(5);
/// The number of copies that are asked for the last batch, and how long an opening waits for the first.
const COPIES_ASKED: usize = 3;
const LAST_BATCH_TIMEOUT: Duration = Duration::from_secs(1);
/// Commit times that differ from the agreed time by this much are reported.
const REPORTED_SKEW_S: u64 = 5;
/// How long `sextant health` mentions undated commits.
const UNDATED_REPORTED_FOR: Duration = Duration::from_secs(24 * 3600);

impl Driver {
    fn host_time(&self) -> HostTime {
        HostTime { wall: self.host.unix_micros(), steady: self.host.steady_micros() }
    }

    /// Returns the Unix time in microseconds for a round that is sealed now.
    pub(super) fn stamp_round(&self) -> u64 {
        self.commit_clock.borrow_mut().stamp(self.host_time())
    }

    /// Returns the current second by the commit clock, or 0 if it is unknown.
    pub(super) fn commit_second(&self) -> u32 {
        u32::try_from(self.commit_clock.borrow().peek(self.host_time()) / MICROS_PER_SECOND).unwrap_or(0)
    }

    /// Sets the clock of a volume that was just opened at `vdl`, before anything is appended.
    pub(crate) async fn start_commit_clock(self: &Rc<Self>, vdl: Lsn) {
        if self.host.unix_micros() == 0 {
            return;
        }
        let ask = async { (self.directory.agreed_micros().await, self.host_time()) };
        let (last_stamp, (times, now)) = join(self.read_stamp(vdl), ask).await;
        self.commit_clock.borrow_mut().continue_from(last_stamp.unwrap_or(0));
        self.follow_agreed_time(times, now);

        let driver = Rc::clone(self);
        self.host.spawn(Box::pin(async move {
            while driver.lost.reason().is_none() {
                driver.host.tick(COMPARE_INTERVAL).await;
                let times = driver.directory.agreed_micros().await;
                driver.follow_agreed_time(times, driver.host_time());
            }
        }));
    }

    fn follow_agreed_time(&self, time: AgreedTime, now: HostTime) {
        let mut clock = self.commit_clock.borrow_mut();
        if let Some(since) = clock.undated_since() {
            let since = sextant_node::utc::text(since);
            let name = &self.setup.name;
            let what =
                format!("volume \"{name}\" has undated commits after {since} UTC: the clocks went back");
            conditions::raise_for(Kind::PastArchiveGap, name, what, UNDATED_REPORTED_FOR);
        }
        // Of two possible times the earlier is safer, because a stamp in the future cannot be taken back.
        let agreed = time.rival_micros.filter(|rival| clock.is_plausible(*rival, now)).or(time.micros);
        clock.continue_from(time.passed_micros);
        clock.follow(agreed, now);
        let (Some(agreed), own) = (agreed, clock.peek(now)) else { return };
        let skew_s = own.abs_diff(agreed) / MICROS_PER_SECOND;
        if skew_s >= REPORTED_SKEW_S {
            let (name, side) = (&self.setup.name, if own > agreed { "ahead of" } else { "behind" });
            let what =
                format!("commit times of volume \"{name}\" are {skew_s} s {side} the cluster's clocks");
            conditions::raise_for(Kind::ClockSkew, name, what, 2 * COMPARE_INTERVAL);
        }
    }

    /// Returns the time of the batch that holds the volume's last record, unless that log has been freed.
    async fn read_stamp(&self, last: Lsn) -> Option<u64> {
        let (nodes, request) = {
            let core = self.core.borrow();
            let index = core.groups.iter().position(|group| group.last == last)?;
            let (group, epochs) = (&core.groups[index], core.epochs(index, self.epoch.get()));
            let live = group.members.iter().filter(|member| member.live).map(|member| member.node);
            let (segment, after) = (group.segment, Lsn(last.0.checked_sub(1)?));
            let request = Request::ReadLog { segment, epochs, after, up_to: last, max_bytes: 1 };
            (live.take(COPIES_ASKED).collect::<Vec<_>>(), request)
        };
        if nodes.is_empty() {
            return None;
        }
        let calls = select_ok(nodes.into_iter().map(|node| Box::pin(self.call(node, &request))));
        let (reply, _) = timeout(&*self.host, LAST_BATCH_TIMEOUT, calls).await?.ok()?;
        let Reply::Log { batches, .. } = reply else { return None };
        let micros = Batch::decode(&batches).ok()?.sealed_at()?;
        // A batch that has lost its microsecond to a truncation shows the end of its second.
        let is_inexact = (micros + 1).is_multiple_of(MICROS_PER_SECOND);
        Some(if is_inexact { micros + 1 - MICROS_PER_SECOND } else { micros })
    }
}
