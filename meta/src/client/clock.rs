//! Client calls for the cluster's agreed time: see [`crate::clock`].

use std::collections::BTreeSet;

use tokio::task::JoinSet;

use super::MetaClient;
use crate::api::{Reply, Request};
use crate::clock::{ClusterTime, Vote, earlier_rival, majority_time, median_time};
use crate::{MetaError, Result};

impl MetaClient {
    /// Returns the agreed time, for timestamps. If too few members answer, it is this host's time.
    pub async fn cluster_time(&self) -> ClusterTime {
        self.compare_clocks().await.0
    }

    /// Returns the Unix time in milliseconds up to which things have expired. It is never ahead of the
    /// agreed time, and follows a jump of all clocks only slowly. After an error, delete nothing.
    pub async fn expiry_time_ms(&self) -> Result<u64> {
        match self.compare_clocks().await {
            (time, bounded_micros) if time.is_agreed() => {
                Ok(time.rival_micros().unwrap_or(time.now_micros()).min(bounded_micros) / 1000)
            }
            _ => Err(MetaError::unavailable("too few members agree on the time, so nothing expires")),
        }
    }

    /// Asks all members until a majority agrees. Also returns the latest of their bounded clocks.
    async fn compare_clocks(&self) -> (ClusterTime, u64) {
        let own = ClusterTime::local();
        let elapsed = move || own.at.elapsed().as_micros() as u64;
        let (mut calls, mut asked, mut answered) = (JoinSet::new(), BTreeSet::new(), BTreeSet::new());
        let (mut addrs, mut votes, mut bounded_micros) = (self.pool.known_addresses(), Vec::new(), 0);
        let (mut passed, mut members) = (Vec::new(), 0);
        let (agreed, rival_micros) = loop {
            for addr in addrs.drain(..).filter(|addr| asked.insert(*addr)) {
                let client = self.clone();
                calls.spawn(async move {
                    (elapsed(), client.call_member(addr, &Request::Clock).await, elapsed())
                });
            }
            let Some(call) = calls.join_next().await else {
                let median = median_time(own.micros, &votes);
                break (median, earlier_rival(median.unwrap_or(own.micros), &votes));
            };
            let Ok((sent, Ok(Reply::Clock(reading)), received)) = call else { continue };
            // A member may be reachable under several addresses.
            if answered.insert(reading.id) {
                let micros = reading.wall_micros.saturating_sub(sent.midpoint(received));
                votes.push(Vote { micros, error_micros: (received - sent) / 2 });
                bounded_micros = reading.bounded_micros.max(bounded_micros);
                passed.push(reading.passed_micros);
            }
            (members, addrs) = (reading.members.len(), reading.members);
            if let Some(micros) = majority_time(own.micros, &votes, members) {
                break (Some(micros), None);
            }
        };
        // The remaining calls finish in the background, so that their connections return to the pool.
        calls.detach_all();
        let (micros, is_agreed) = (agreed.unwrap_or(own.micros), agreed.is_some());
        passed.sort_unstable();
        let passed_micros = passed.into_iter().nth_back(members / 2).unwrap_or(0);
        (ClusterTime { micros, is_agreed, rival_micros, passed_micros, ..own }, bounded_micros)
    }
}
