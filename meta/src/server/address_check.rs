//! Checks that this member is the process that answers at its advertised address.
//!
//! Members reach each other at the addresses in `peers`. If another process answers there as this member, this data folder is a
//! copy. Two processes with one member's votes can undo committed changes, so the second one refuses to start. If no process
//! answers, the others cannot reach this member even though it can reach them, and it logs a warning.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::PoisonError;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::timeout;

use super::Member;
use crate::api::MemberStatus;
use crate::lease::MonotonicTime;
use crate::{MetaError, Result};

/// The timeout for each address probe at startup.
const ANSWER: Duration = Duration::from_millis(500);
/// A member counts as isolated if no other member has contacted it for this long. A leader sends ten heartbeats a second.
const CUT_OFF: Duration = Duration::from_secs(3);

impl Member {
    /// Fails if another process is already running as this member. Probes this member's own address in `peers`, and the addresses
    /// that the other members have for it.
    pub(super) async fn check_no_duplicate(&self) -> Result<()> {
        let (id, own) = (self.config.id, self.own_address());
        // The probe can time out on a busy host, which proves nothing if this process listens at that very address.
        if !self.find_itself(id, own).await? && own != self.config.listen {
            tracing::warn!(listen = %self.config.listen, entry = %own, "no process answers at this member's address in \
                `peers`; if the other members cannot reach it either, it takes no part in the group");
        }
        Ok(())
    }

    /// Returns whether this process answers at its own address in `peers`. Fails if a different process answers.
    async fn find_itself(&self, id: u64, own: SocketAddr) -> Result<bool> {
        let others = self.config.peers.iter().filter(|(peer, _)| **peer != id).map(|(_, addr)| *addr);
        let told = self.hello_all(others.collect(), id).await;
        self.check_not_removed(&told)?;
        let elsewhere = told.into_iter().filter_map(|(_, hello)| hello.your_addr);
        let mut is_found = false;
        // These probes do not name their sender, because the process that receives them is normally this one.
        for (addr, hello) in self.hello_all(elsewhere.chain([own]).collect(), 0).await {
            if hello.id != id {
                return Err(MetaError::fatal(format!(
                    "`peers` says that member {id} answers at {addr}, but member {} answers there; correct `peers`",
                    hello.id
                )));
            }
            if hello.process != Some(self.process) {
                // A request under its own id makes the running member log a warning.
                self.hello_all([addr].into(), id).await;
                return Err(MetaError::fatal(format!(
                    "member {id} is already running at {addr}, and this process has a copy of its data folder, or its id; nothing was \
                     changed. Two processes with one member's votes can undo committed changes: stop one of them"
                )));
            }
            is_found |= addr == own;
        }
        Ok(is_found)
    }

    /// Logs a warning in the running member if a probe shows that a second process was started under its id.
    pub(super) fn warn_if_duplicate(&self, from: u64, caller: SocketAddr) {
        if from == self.config.id {
            tracing::warn!(%caller, "another process was started as this member, with a copy of its data folder or its id; it is \
                refused. Stop it");
        }
    }

    /// Sends a `Hello` request from member `from`, or from a client if that is 0, to each address concurrently. Returns the replies.
    pub(super) async fn hello_all(
        &self,
        addresses: BTreeSet<SocketAddr>,
        from: u64,
    ) -> Vec<(SocketAddr, MemberStatus)> {
        let mut asking = JoinSet::new();
        for addr in addresses {
            let client = self.client.clone();
            asking.spawn(async move { (addr, timeout(ANSWER, client.hello(addr, from)).await) });
        }
        let answers = asking.join_all().await.into_iter();
        answers.filter_map(|(addr, answer)| Some((addr, answer.ok()?.ok()?))).collect()
    }

    pub(super) fn own_address(&self) -> SocketAddr {
        self.config.peers.get(&self.config.id).copied().unwrap_or(self.config.listen)
    }

    /// Records that another member has contacted this one.
    pub(super) fn record_peer_contact(&self) {
        *self.reached.lock().unwrap_or_else(PoisonError::into_inner) = self.now();
    }

    /// Returns why this member is not participating in the Raft group, or `None` if it has no such problem.
    pub(super) fn isolation_reason(&self, leads: bool) -> Option<String> {
        let last: MonotonicTime = *self.reached.lock().unwrap_or_else(PoisonError::into_inner);
        let silence = self.now().saturating_sub(last);
        let (id, peers) = (self.config.id, self.peers());
        if leads || peers.keys().eq([&id]) || silence < CUT_OFF {
            return None;
        }
        if self.group.get().is_some_and(|group| group.members().is_empty()) {
            return Some(format!(
                "this process is not a member of the group yet: add it with `sextant meta add {}={}`",
                self.config.id,
                self.own_address()
            ));
        }
        Some(format!(
            "no other member has reached this one for {} s, so it takes no part in the group: they are down or cannot reach its address. \
             `peers` says that it is at {}, and it listens on {}",
            silence.as_secs(),
            self.own_address(),
            self.config.listen
        ))
    }
}
