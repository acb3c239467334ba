//! Logs slow statements with a breakdown of their time (`log_min_duration_statement`).
//!
//! A statement's duration covers the engine's work from the client's first message until ReadyForQuery,
//! including a commit at Sync. The time between messages is not counted. Nothing is measured while the
//! setting is off.

use std::time::{Duration, Instant};

use sextant_node::statement;
use sextant_pages::waits::{self, WaitTimes};
use sextant_redo::Lsn;
use sextant_volume::LogStore;

/// The maximum number of characters logged of a statement.
pub(super) const QUERY_CHARS_MAX: usize = 2048;

/// A separately measured part of a statement's time.
#[derive(Debug, Clone, Copy)]
pub(super) enum Part {
    /// Planning. Parsing is not included, because its time is negligible.
    Plan,
    /// Waiting for the commit to become durable.
    Commit,
    /// Waiting for the client to read output.
    Client,
}

/// The timings collected since the last ReadyForQuery.
#[derive(Debug, Default)]
pub(super) struct Stopwatch {
    is_on: bool,
    /// The LSN of the last commit.
    committed: Lsn,
    busy: Duration,
    parts: [Duration; 3],
    waited: WaitTimes,
}

impl Stopwatch {
    pub(super) fn is_on(&self) -> bool {
        self.is_on
    }

    /// Turns measuring on or off.
    pub(super) fn switch(&mut self, is_on: bool) {
        if is_on != self.is_on {
            *self = Stopwatch { is_on, ..Stopwatch::default() };
        }
    }

    /// Returns the current time, or `None` if measuring is disabled.
    pub(super) fn start(&self) -> Option<Instant> {
        self.is_on.then(Instant::now)
    }

    /// Adds the time since `start` to `part`.
    pub(super) fn count(&mut self, part: Part, start: Option<Instant>) {
        if let Some(start) = start {
            self.parts[part as usize] += start.elapsed();
        }
    }

    /// Records the LSN of a durable commit.
    pub(super) fn committed(&mut self, lsn: Lsn) {
        if self.is_on {
            self.committed = self.committed.max(lsn);
        }
    }

    /// Returns the time at which a message begins. The first one since ReadyForQuery starts the timings.
    pub(super) fn begin_message(&mut self) -> Instant {
        if self.busy.is_zero() {
            self.reset();
            self.waited = waits::session_wait_times();
        }
        Instant::now()
    }

    /// Adds the time spent handling a message.
    pub(super) fn handled(&mut self, duration: Duration) {
        self.busy += duration;
    }

    pub(super) fn busy(&self) -> Duration {
        self.busy
    }

    /// Forgets the timings, after ReadyForQuery.
    pub(super) fn reset(&mut self) {
        *self = Stopwatch { is_on: self.is_on, ..Stopwatch::default() };
    }

    /// Logs the timings of a slow statement, whose text is already masked and shortened.
    pub(super) fn log(&self, pid: i32, query: &str, parameters: Option<&str>, store: &dyn LogStore) {
        let ms = |time: Duration| (time.as_secs_f64() * 10_000.0).round() / 10.0;
        let [plan, commit, client] = self.parts;
        let waited = waits::session_wait_times().since(self.waited);
        let rest = self.busy.saturating_sub(plan + commit + client + waited.pages + waited.locks);
        tracing::info!(
            statement = statement::current_id().map(tracing::field::display),
            pid,
            duration_ms = ms(self.busy),
            plan_ms = ms(plan),
            pages_ms = ms(waited.pages),
            locks_ms = ms(waited.locks),
            commit_ms = ms(commit),
            client_ms = ms(client),
            run_ms = ms(rest),
            batches = store.batches_with(self.committed).map(tracing::field::display),
            query,
            parameters,
            "slow statement"
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_is_measured_while_it_is_off() {
        let mut watch = Stopwatch::default();
        assert!(watch.start().is_none());
        watch.switch(true);
        let (message, start) = (watch.begin_message(), watch.start());
        std::thread::sleep(Duration::from_millis(2));
        watch.count(Part::Commit, start);
        watch.handled(message.elapsed());
        assert!(watch.busy >= watch.parts[Part::Commit as usize] && watch.busy >= Duration::from_millis(2));
        watch.reset();
        assert_eq!((watch.busy, watch.parts), (Duration::ZERO, [Duration::ZERO; 3]));
    }
}
