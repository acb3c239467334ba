//! A free-form benchmark report: the configuration, rows of measurements, and `result` lines.

use serde::Serialize;

use crate::report::Metric;

/// The results of a benchmark that is not a standard workload comparison.
#[derive(Debug, Clone, Serialize)]
pub struct ResultTable {
    pub(crate) title: &'static str,
    /// Lines that describe the systems and parameters used.
    pub(crate) configuration: Vec<String>,
    /// One line of text per measurement.
    pub(crate) rows: Vec<String>,
    pub(crate) figures: Vec<Metric>,
}

impl ResultTable {
    pub(crate) fn new(title: &'static str) -> ResultTable {
        ResultTable { title, configuration: Vec::new(), rows: Vec::new(), figures: Vec::new() }
    }

    /// Adds a row and prints it immediately as progress output.
    pub(crate) fn row(&mut self, row: String) {
        eprintln!("{row}");
        self.rows.push(row);
    }

    pub(crate) fn figure(&mut self, name: impl Into<String>, value: f64, unit: &'static str) {
        self.figures.push(Metric::new(name, value, unit));
    }

    pub(crate) fn print(&self) {
        println!("\n{}", self.title);
        self.configuration.iter().for_each(|line| println!("  {line}"));
        println!();
        self.rows.iter().for_each(|row| println!("  {row}"));
        println!();
        for figure in &self.figures {
            println!("result {} {:.3} {}", figure.name, figure.value, figure.unit);
        }
    }
}

// Aliases for the names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `ResultTable`")]
pub use self::ResultTable as Table;
