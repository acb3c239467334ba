//! Forwards one direction of a connection. Each chunk waits in a short queue until its delivery time, so that an injected delay
//! adds latency without reducing the throughput.

use std::ops::Range;
use std::time::Duration;

use sextant_sim::rng::Rng;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, sleep_until};

use super::connection::Taint;
use super::fault::{Fault, LinkDirection};
use super::frames::FrameTracker;

/// The maximum size of one read, in bytes.
const READ_BYTES: usize = 16 * 1024;
/// The number of queued chunks. Multiplied by [`READ_BYTES`], it bounds the data in flight on a slow link.
const IN_FLIGHT: usize = 8;

/// The connection was broken by a peer or by a fault. Both sides must be reset.
#[derive(Debug)]
pub(super) struct Broken;

/// The forwarder for one direction of a connection.
pub(super) struct Pump<'a> {
    pub(super) way: LinkDirection,
    pub(super) rules: watch::Receiver<Fault>,
    pub(super) rng: Rng,
    pub(super) taint: &'a Taint,
}

type Due = (Instant, Vec<u8>);

impl Pump<'_> {
    /// Forwards data until the sender has closed the connection and everything is delivered.
    pub(super) async fn run(self, from: ReadHalf<'_>, to: WriteHalf<'_>) -> Result<(), Broken> {
        let (queue, due) = mpsc::channel(IN_FLIGHT);
        let rules = self.rules.clone();
        tokio::try_join!(self.take(from, queue), deliver(due, to, rules)).map(|_| ())
    }

    async fn take(mut self, mut from: ReadHalf<'_>, queue: mpsc::Sender<Due>) -> Result<(), Broken> {
        let mut last_due = Instant::now();
        let mut frames = FrameTracker::default();
        loop {
            let mut bytes = vec![0; READ_BYTES];
            let read = from.read(&mut bytes).await.map_err(|_| Broken)?;
            if read == 0 {
                return Ok(());
            }
            bytes.truncate(read);
            let pages = frames.page_ranges(&bytes);
            let way = self.way;
            wait_for(self.rules.clone(), |fault| !fault.silences(way)).await;
            last_due = last_due.max(Instant::now()) + self.apply_fault(&mut bytes, &pages).await?;
            if queue.send((last_due, bytes)).await.is_err() {
                return Ok(());
            }
        }
    }

    /// Applies the current fault to `bytes`, in which `pages` are page images, and returns their delay relative to the previous chunk.
    async fn apply_fault(&mut self, bytes: &mut [u8], pages: &[Range<usize>]) -> Result<Duration, Broken> {
        let fault = *self.rules.borrow();
        match fault {
            Fault::Delay { mean } => Ok(Duration::from_micros(self.rng.exponential(mean.as_micros() as u64))),
            Fault::Slow { bytes_per_second } => {
                Ok(Duration::from_micros(bytes.len() as u64 * 1_000_000 / bytes_per_second.max(1)))
            }
            Fault::Loss { percent, stall } if self.rng.chance_percent(u64::from(percent)) => {
                sleep(stall).await;
                Err(Broken)
            }
            Fault::Corrupt { every_bytes } => {
                if self.rng.below(every_bytes) < bytes.len() as u64 {
                    let at = self.rng.index(bytes.len());
                    bytes[at] ^= 1 << self.rng.below(8);
                    self.taint.flip(pages.iter().any(|range| range.contains(&at)));
                }
                Ok(Duration::ZERO)
            }
            _ => Ok(Duration::ZERO),
        }
    }
}

async fn deliver(
    mut due: mpsc::Receiver<Due>,
    mut to: WriteHalf<'_>,
    mut rules: watch::Receiver<Fault>,
) -> Result<(), Broken> {
    while let Some((at, bytes)) = due.recv().await {
        // Once the fault is cleared, deliver immediately.
        while *rules.borrow_and_update() != Fault::None && Instant::now() < at {
            tokio::select! {
                () = sleep_until(at) => {}
                _ = rules.changed() => {}
            }
        }
        to.write_all(&bytes).await.map_err(|_| Broken)?;
    }
    // Ignore the error: the peer may have closed the connection already.
    let _ = to.shutdown().await;
    Ok(())
}

/// Waits until the link's current fault satisfies the predicate `such`.
pub(super) async fn wait_for(mut rules: watch::Receiver<Fault>, such: impl Fn(Fault) -> bool) {
    if rules.wait_for(|fault| such(*fault)).await.is_err() {
        // The proxy is being dropped, which cancels this task, so wait forever.
        std::future::pending::<()>().await;
    }
}
