//! Judges the times of the sweep's lines, and writes the report.

use super::SIZE_FACTOR;
use crate::table::ResultTable;

/// A line with a lower speed ratio counts as slow.
const SLOW_RATIO: f64 = 0.5;
/// A time is superlinear if it grows this many times as much as the size. A sort stays below that.
const GROWTH_MARGIN: f64 = 2.5;
/// A shorter time at the smaller size is mostly noise, so Sextant's growth is counted from this one.
const NOISE_MS: f64 = 1.0;

/// The best milliseconds of a line, at the smaller and at the larger size.
#[derive(Debug, Clone, Copy)]
pub(super) struct Times {
    pub(super) ours: [f64; 2],
    pub(super) theirs: [f64; 2],
    /// Whether Sextant reached the statement timeout, which then counts as its time.
    pub(super) timed_out: bool,
}

impl Times {
    pub(super) const UNMEASURED: Times =
        Times { ours: [f64::INFINITY; 2], theirs: [f64::INFINITY; 2], timed_out: false };

    /// Returns PostgreSQL's time divided by Sextant's, at the larger size.
    fn speed(&self) -> f64 {
        self.theirs[1] / self.ours[1]
    }

    /// Whether Sextant's time grows much faster than the size, and at least twice as fast as PostgreSQL's.
    pub(super) fn is_superlinear(&self) -> bool {
        let (ours, theirs) = (self.ours[1] / self.ours[0].max(NOISE_MS), self.theirs[1] / self.theirs[0]);
        ours > GROWTH_MARGIN * f64::from(SIZE_FACTOR) && ours > 2.0 * theirs
    }
}

/// Why a line has no times. Each variant has the error message.
#[derive(Debug, Clone)]
pub(super) enum Failure {
    /// The line says nothing about Sextant, and is skipped.
    Postgres(String),
    Sextant(String),
    /// A session has ended, so the sweep cannot go on.
    Disconnected(String),
}

pub(super) type Outcome = Result<Times, Failure>;

/// Returns the report's row for a line.
pub(super) fn row(name: &str, outcome: &Outcome) -> String {
    match outcome {
        Ok(times) => {
            let (speed, [our_small, our_large], [small, large]) = (times.speed(), times.ours, times.theirs);
            let growth = if times.is_superlinear() { "  SUPERLINEAR" } else { "" };
            let timeout = if times.timed_out { "  TIMED OUT" } else { "" };
            let columns = format!("{our_small:>9.2} {our_large:>9.2} {small:>9.2} {large:>9.2}");
            format!("{speed:>7.3} {columns}  {name}{growth}{timeout}")
        }
        Err(Failure::Postgres(message)) => format!("skipped, fails on PostgreSQL: {name}: {message}"),
        Err(Failure::Sextant(message)) => format!("FAILS ONLY ON SEXTANT: {name}: {message}"),
        Err(Failure::Disconnected(message)) => format!("DISCONNECTED: {name}: {message}"),
    }
}

/// The outcomes of the lines so far.
#[derive(Debug, Default)]
pub(super) struct Findings {
    timed: Vec<(String, Times)>,
    /// The rows of the lines that fail only on Sextant.
    failed: Vec<String>,
    /// The rows of the lines that fail on PostgreSQL.
    skipped: Vec<String>,
}

impl Findings {
    pub(super) fn add(&mut self, name: &str, outcome: Outcome) {
        match outcome {
            Ok(times) => self.timed.push((name.to_owned(), times)),
            Err(Failure::Postgres(_)) => self.skipped.push(row(name, &outcome)),
            Err(_) => self.failed.push(row(name, &outcome)),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.timed.is_empty() && self.failed.is_empty() && self.skipped.is_empty()
    }

    /// Adds the rows, worst first, and the figures.
    pub(super) fn report(&mut self, table: &mut ResultTable) {
        self.timed.sort_by(|(_, a), (_, b)| a.speed().total_cmp(&b.speed()));
        table.rows.extend(self.failed.iter().cloned());
        table.rows.push("  speed  Sextant: N      10 N     PG: N      10 N".to_owned());
        for (name, times) in &self.timed {
            table.rows.push(row(name, &Ok(*times)));
            table.figure(format!("sweep_{name}_speed_vs_pg"), times.speed(), "ratio");
        }
        table.rows.extend(self.skipped.iter().cloned());
        let superlinear = self.timed.iter().filter(|(_, times)| times.is_superlinear());
        table.rows.extend(superlinear.map(|(name, _)| format!("superlinear only on Sextant: {name}")));

        let count = |is: fn(&Times) -> bool| self.timed.iter().filter(|(_, times)| is(times)).count() as f64;
        let lines = self.timed.len() as f64;
        table.figure("sweep_count", lines, "lines");
        table.figure("sweep_skipped", self.skipped.len() as f64, "lines");
        table.figure("sweep_failed", self.failed.len() as f64, "lines");
        table.figure("sweep_timed_out", count(|times| times.timed_out), "lines");
        table.figure("sweep_superlinear", count(Times::is_superlinear), "lines");
        if let Some((_, worst)) = self.timed.first() {
            let mean = self.timed.iter().map(|(_, times)| times.speed().ln()).sum::<f64>() / lines;
            table.figure(
                "sweep_share_below_half",
                count(|times| times.speed() < SLOW_RATIO) / lines,
                "ratio",
            );
            table.figure("sweep_lowest_speed_vs_pg", worst.speed(), "ratio");
            table.figure("sweep_geometric_mean_speed_vs_pg", mean.exp(), "ratio");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn times(ours: [f64; 2], theirs: [f64; 2]) -> Times {
        Times { ours, theirs, timed_out: false }
    }

    #[test]
    fn only_growth_beyond_noise_and_beyond_postgresqls_is_superlinear() {
        assert!(times([2.0, 200.0], [1.0, 10.0]).is_superlinear());
        assert!(!times([2.0, 30.0], [1.0, 2.0]).is_superlinear(), "a sort grows like this");
        assert!(!times([2.0, 200.0], [1.0, 90.0]).is_superlinear(), "the statement is quadratic");
        assert!(!times([0.05, 5.0], [0.1, 1.0]).is_superlinear(), "the times are too short");
    }

    #[test]
    fn the_report_starts_with_the_worst_and_counts_failures_apart() {
        let (mut findings, mut table) = (Findings::default(), ResultTable::new(""));
        findings.add("fast", Ok(times([1.0, 10.0], [16.0, 160.0])));
        findings.add("slow", Ok(times([1.0, 40.0], [1.0, 10.0])));
        findings.add("invalid", Err(Failure::Postgres("22012".to_owned())));
        findings.add("missing", Err(Failure::Sextant("42883".to_owned())));
        findings.report(&mut table);
        assert_eq!(table.rows[0], "FAILS ONLY ON SEXTANT: missing: 42883");
        assert!(table.rows[2].ends_with("slow  SUPERLINEAR") && table.rows[3].ends_with("fast"));
        let figure = |name: &str| table.figures.iter().find(|figure| figure.name == name).unwrap().value;
        let names = ["sweep_count", "sweep_skipped", "sweep_failed", "sweep_superlinear"];
        assert_eq!(names.map(figure), [2.0, 1.0, 1.0, 1.0]);
        assert_eq!(figure("sweep_share_below_half"), 0.5);
        assert!((figure("sweep_geometric_mean_speed_vs_pg") - 2.0).abs() < 1e-9);
    }
}
