//! Times queries in DuckDB's command-line program, on a table in memory. DuckDB stores columns, so it shows the limit.

use std::path::Path;
use std::process::Command;

use super::data;
use crate::rounds::Series;
use crate::{BenchError, command};

/// The resolution of DuckDB's timer, in milliseconds.
const RESOLUTION: f64 = 1.0;

/// Returns the median time of each query in milliseconds, after one run that is not counted.
pub(super) fn times(
    program: &Path,
    queries: &[(&str, &str)],
    rows: u32,
    rounds: u32,
) -> Result<Vec<f64>, BenchError> {
    let mut duckdb = Command::new(program);
    duckdb.args(["-init", "/dev/null", "-batch", "-bail", "-csv"]);
    let insert = data::insert(&format!("generate_series(0, {rows} - 1) g"));
    let setup = [
        "set autoinstall_known_extensions = false",
        "set integer_division = true",
        &data::create_table(),
        &insert,
        ".timer on",
    ];
    let runs = rounds as usize + 1;
    for statement in
        setup.into_iter().chain(queries.iter().flat_map(|(_, text)| std::iter::repeat_n(*text, runs)))
    {
        duckdb.args(["-c", statement]);
    }
    let output = command::output(&mut duckdb)?;
    let times: Vec<f64> =
        output.stdout.lines().chain(output.stderr.lines()).filter_map(milliseconds).collect();
    if times.len() != queries.len() * runs {
        return Err(output.lacks("the time of each query", "duckdb"));
    }
    Ok(times
        .chunks(runs)
        .map(|runs| Series { values: runs[1..].to_vec() }.median().max(RESOLUTION))
        .collect())
}

fn milliseconds(line: &str) -> Option<f64> {
    let seconds: f64 = line.strip_prefix("Run Time (s): real ")?.split(' ').next()?.parse().ok()?;
    Some(seconds * 1e3)
}
