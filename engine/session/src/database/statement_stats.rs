//! `pg_stat_statements`: call counts and execution times, grouped by statement text with constants removed.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::time::Duration;

use sextant_parser::{TokenClass, tokens};
use sextant_resources::sync::Mutex;
use sextant_tables::stripes::Striped;
use sextant_values::now_micros;

/// The maximum number of entries, which is PostgreSQL's default. Beyond it, the least frequently called entries are evicted.
const TEXTS_MAX: usize = 5000;
/// Longer statement texts are truncated to this many bytes.
const TEXT_BYTES_MAX: usize = 4096;

/// The statistics entry of one normalized statement.
#[derive(Debug)]
pub struct StatementStatsEntry {
    pub id: i64,
    pub text: String,
    counters: Striped<Mutex<StatementCounters>>,
    since: AtomicI64,
}

/// The counters of one statement. Times are in milliseconds.
#[derive(Debug, Clone, Copy, Default)]
pub struct StatementCounters {
    pub calls: u64,
    pub rows: u64,
    pub total: f64,
    pub min_time: f64,
    pub max_time: f64,
    /// The sum of squared deviations from the mean time.
    squares: f64,
}

impl StatementCounters {
    fn add(&mut self, time: f64, rows: u64) {
        let before = self.mean();
        self.min_time = if self.calls == 0 { time } else { self.min_time.min(time) };
        self.max_time = self.max_time.max(time);
        self.calls += 1;
        self.rows += rows;
        self.total += time;
        self.squares += (time - before) * (time - self.mean());
    }

    /// Returns the counters of both sets of executions, with Chan's formula for the squared deviations.
    fn merged(self, other: StatementCounters) -> StatementCounters {
        if self.calls == 0 || other.calls == 0 {
            return if self.calls == 0 { other } else { self };
        }
        let (calls, distance) = (self.calls + other.calls, other.mean() - self.mean());
        let weight = self.calls as f64 * other.calls as f64 / calls as f64;
        StatementCounters {
            calls,
            rows: self.rows + other.rows,
            total: self.total + other.total,
            min_time: self.min_time.min(other.min_time),
            max_time: self.max_time.max(other.max_time),
            squares: self.squares + other.squares + distance * distance * weight,
        }
    }

    pub fn mean(&self) -> f64 {
        if self.calls == 0 { 0.0 } else { self.total / self.calls as f64 }
    }

    pub fn deviation(&self) -> f64 {
        if self.calls == 0 { 0.0 } else { (self.squares / self.calls as f64).sqrt() }
    }
}

impl StatementStatsEntry {
    /// Records one execution.
    pub fn record_execution(&self, time: Duration, rows: u64) {
        self.counters.lock_own().add(time.as_secs_f64() * 1e3, rows);
    }

    /// Returns when the counting began, in microseconds since 2000-01-01 UTC.
    pub fn since(&self) -> i64 {
        self.since.load(Relaxed)
    }

    pub fn counters(&self) -> StatementCounters {
        self.counters
            .copies()
            .map(|copy| *copy.lock())
            .fold(StatementCounters::default(), StatementCounters::merged)
    }
}

/// The statement statistics of one database, by query ID.
#[derive(Debug)]
pub struct StatementStatsTable {
    entries: Mutex<HashMap<i64, Arc<StatementStatsEntry>>>,
    evictions: AtomicI64,
    reset_at: AtomicI64,
}

impl Default for StatementStatsTable {
    fn default() -> StatementStatsTable {
        StatementStatsTable {
            entries: Mutex::default(),
            evictions: AtomicI64::new(0),
            reset_at: now_micros().into(),
        }
    }
}

impl StatementStatsTable {
    /// Returns how often entries were evicted since the last reset, and the time of that reset.
    pub fn evictions_and_reset_time(&self) -> (i64, i64) {
        (self.evictions.load(Relaxed), self.reset_at.load(Relaxed))
    }

    /// Returns the entry for a statement's text, creating it if necessary.
    pub fn get_or_create(&self, text: &str) -> Arc<StatementStatsEntry> {
        let mut text = without_constants(text);
        let mut hasher = DefaultHasher::new();
        text.hash(&mut hasher);
        let id = hasher.finish() as i64;
        let mut all = self.entries.lock();
        if let Some(known) = all.get(&id) {
            return known.clone();
        }
        if all.len() >= TEXTS_MAX {
            let mut calls: Vec<u64> = all.values().map(|tally| tally.counters().calls).collect();
            let (_, least, _) = calls.select_nth_unstable(TEXTS_MAX / 20);
            let least = *least;
            all.retain(|_, tally| tally.counters().calls > least);
            self.evictions.fetch_add(1, Relaxed);
        }
        let end = (0..=TEXT_BYTES_MAX.min(text.len())).rev().find(|at| text.is_char_boundary(*at));
        text.truncate(end.unwrap_or_default());
        let tally = Arc::new(StatementStatsEntry {
            id,
            text,
            counters: Striped::default(),
            since: now_micros().into(),
        });
        all.insert(id, tally.clone());
        tally
    }

    /// Returns the entries of all statements that have run at least once.
    pub fn all(&self) -> Vec<Arc<StatementStatsEntry>> {
        self.entries.lock().values().filter(|tally| tally.counters().calls > 0).cloned().collect()
    }

    /// Resets the counters of the statement with this query ID.
    pub fn reset_statement(&self, id: i64) {
        if let Some(entry) = self.entries.lock().get(&id) {
            entry.since.store(now_micros(), Relaxed);
            entry.counters.copies().for_each(|copy| *copy.lock() = StatementCounters::default());
        }
    }

    /// Resets all counters. The entries stay, because existing plans hold references to them.
    pub fn reset(&self) {
        let all = std::mem::take(&mut *self.entries.lock());
        let mut again = self.entries.lock();
        let now = now_micros();
        self.evictions.store(0, Relaxed);
        self.reset_at.store(now, Relaxed);
        for (id, tally) in all {
            tally.since.store(now, Relaxed);
            tally.counters.copies().for_each(|copy| *copy.lock() = StatementCounters::default());
            again.insert(id, tally);
        }
    }
}

/// Replaces string and number literals with `$n`, numbered after the statement's own parameters.
#[must_use]
pub fn without_constants(text: &str) -> String {
    let (mut constants, mut parameters) = (Vec::new(), 0_u32);
    for token in tokens(text, false) {
        match token.class {
            TokenClass::String | TokenClass::Number | TokenClass::Invalid => constants.push(token.range),
            TokenClass::Parameter => parameters = parameters.max(token.value[1..].parse().unwrap_or(0)),
            _ => {}
        }
    }
    let (mut out, mut copied) = (String::with_capacity(text.len()), 0);
    for (constant, number) in constants.into_iter().zip(u64::from(parameters) + 1..) {
        out.push_str(&text[copied..constant.start]);
        out.push_str(&format!("${number}"));
        copied = constant.end;
    }
    out + &text[copied..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn constants_are_counted_on_behind_parameters() {
        for (text, wanted) in [
            ("select 1", "select $1"),
            ("select t1.a2 + 1.5e-3, 'it''s' from t1", "select t1.a2 + $1, $2 from t1"),
            (
                "select $2, E'\\'' || $$x$y$$, $a$'$a$ -- it's 5\n, 7",
                "select $2, $3 || $4, $5 -- it's 5\n, $6",
            ),
            ("select \"a 1\" /* '5 */ where é = .5", "select \"a 1\" /* '5 */ where é = $1"),
            ("select 'costs $50' /* /* $7 */ it's */, 'x'", "select $1 /* /* $7 */ it's */, $2"),
            ("select 'open", "select $1"),
        ] {
            assert_eq!(without_constants(text), wanted);
        }
    }

    #[test]
    fn the_stripes_of_an_entry_add_up() {
        let all = StatementStatsTable::default();
        let entry = all.get_or_create("select 1");
        entry.record_execution(Duration::from_secs(3), 2);
        let take_a_turn = || drop(entry.counters.lock_own());
        while entry.counters.copies().count() == 1 {
            std::thread::scope(|scope| _ = scope.spawn(take_a_turn));
            take_a_turn();
        }
        (1..=2).for_each(|time| entry.record_execution(Duration::from_secs(time), 2));
        let counts = entry.counters();
        assert_eq!((counts.calls, counts.rows, counts.min_time, counts.max_time), (3, 6, 1e3, 3e3));
        assert!((counts.deviation() - (2e6_f64 / 3.0).sqrt()).abs() < 1e-6);
        all.reset();
        assert_eq!(entry.counters().calls, 0);
    }

    #[test]
    fn texts_are_bounded_and_the_frequent_stay() {
        let all = StatementStatsTable::default();
        let often = all.get_or_create("select often");
        (1..=3).for_each(|time| often.record_execution(Duration::from_millis(time), 2));
        for n in 0..2 * TEXTS_MAX {
            all.get_or_create(&format!("select a{n}")).record_execution(Duration::ZERO, 0);
        }
        assert!(all.all().len() <= TEXTS_MAX);
        let counts = all.get_or_create("select often").counters();
        assert_eq!(
            (counts.calls, counts.rows, counts.min_time, counts.max_time, counts.mean()),
            (3, 6, 1.0, 3.0, 2.0)
        );
        assert!((counts.deviation() - (2.0_f64 / 3.0).sqrt()).abs() < 1e-9);
        all.reset();
        assert!(all.all().is_empty());
    }
}
