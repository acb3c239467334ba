//! Runs sysbench's database scripts, unmodified.

use std::path::PathBuf;
use std::process::Command;

use super::{ConnectionParams, Measurements, Workload};
use crate::command::{self, BenchError, Output};
use crate::{BenchArgs, BenchName};

/// A sysbench workload and its parameters.
#[derive(Debug, Clone)]
pub struct Sysbench {
    program: PathBuf,
    script: &'static str,
    tables: u32,
    rows: u32,
    threads: u32,
    /// Whether keys are drawn uniformly. By default, most of sysbench's requests go to 1 % of the rows.
    is_uniform: bool,
}

impl Sysbench {
    /// Locates the sysbench program and takes the parameters from `args`.
    pub fn new(name: BenchName, args: &BenchArgs) -> Result<Sysbench, BenchError> {
        let program = command::find("sysbench", "sysbench")?;
        let script = name
            .sysbench_script()
            .ok_or_else(|| BenchError::Peer(format!("{} is not a sysbench script", name.result_prefix())))?;
        // The `select_random_*` scripts use only one table.
        let tables = if script.starts_with("select_random") { 1 } else { args.tables };
        Ok(Sysbench {
            program,
            script,
            tables,
            rows: args.rows(),
            threads: args.clients,
            is_uniform: args.is_uniform(),
        })
    }

    fn call(&self, target: &ConnectionParams, verb: &str, options: &[String]) -> Result<Output, BenchError> {
        let mut command = Command::new(&self.program);
        command.args(["--db-driver=pgsql", "--pgsql-host=127.0.0.1"]);
        command.arg(format!("--pgsql-port={}", target.port));
        command.arg(format!("--pgsql-user={}", target.user)).arg(format!("--pgsql-db={}", target.database));
        command.arg(format!("--tables={}", self.tables)).arg(format!("--table-size={}", self.rows));
        command.arg(format!("--threads={}", self.threads)).args(options);
        command.args(self.is_uniform.then_some("--rand-type=uniform"));
        command::output(command.arg(self.script).arg(verb))
    }
}

impl Workload for Sysbench {
    fn title(&self) -> String {
        let Sysbench { script, tables, rows, threads, .. } = self;
        let keys = if self.is_uniform { ", uniform keys" } else { "" };
        format!("sysbench {script}, {tables} x {rows} rows{keys}, {threads} threads")
    }

    fn load(&self, target: &ConnectionParams) -> Result<(), BenchError> {
        // `cleanup` succeeds even if the tables do not exist.
        self.call(target, "cleanup", &[])?;
        self.call(target, "prepare", &[]).map(|_| ())
    }

    fn run(&self, target: &ConnectionParams, seconds: u32) -> Result<Measurements, BenchError> {
        let time = format!("--time={seconds}");
        let options = [time, "--report-interval=1".into(), "--histogram=on".into()];
        parse(&self.call(target, "run", &options)?)
    }
}

fn parse(output: &Output) -> Result<Measurements, BenchError> {
    let lines = || output.stdout.lines().map(str::trim);
    let word = |what: &'static str, before: &str, nth: usize| {
        let found = lines().find_map(|line| line.strip_prefix(before));
        let word = found.and_then(|rest| rest.split_whitespace().nth(nth));
        let number = word.and_then(|word| word.trim_start_matches('(').parse::<f64>().ok());
        number.ok_or_else(|| output.lacks(what, "sysbench"))
    };
    Ok(Measurements {
        tps: word("transactions per second", "transactions:", 1)?,
        latency_ms: word("mean latency", "avg:", 0)?,
        // Report no failed transactions: sysbench retries after the errors that it ignores, and exits on any
        // other error.
        failed: 0,
        by_second: lines().filter_map(interval).collect(),
        latencies: lines().filter_map(bucket).collect(),
        ..Measurements::default()
    })
}

/// Parses the throughput from a line such as `[ 1s ] thds: 16 tps: 1934.52 qps: ...`.
fn interval(line: &str) -> Option<f64> {
    let rest = line.strip_prefix('[')?;
    rest.split("tps:").nth(1)?.split_whitespace().next()?.parse().ok()
}

/// Parses a histogram line such as `0.054 |**************** 123`.
fn bucket(line: &str) -> Option<(f64, u64)> {
    let (bound, rest) = line.split_once('|')?;
    Some((bound.trim().parse().ok()?, rest.trim_start_matches('*').trim().parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_are_read_from_what_sysbench_prints() {
        let stdout = "[ 1s ] thds: 4 tps: 790.32 qps: 4759.81 (r/w/o: 0.00/3169.22/1590.59) lat (ms,95%): 12.30\n\
            Latency histogram (values are in milliseconds)\n       value  ------------- distribution ------------- count\n\
            \x20      0.054 |*** 3\n       1.304 |                                         1\n\
            SQL statistics:\n    transactions:                        2380   (792.44 per sec.)\n\
            Latency (ms):\n         min:    1.00\n         avg:    5.03\n";
        let output = Output { stdout: stdout.to_owned(), stderr: String::new() };
        let figures = parse(&output).expect("complete");
        assert_eq!((figures.tps, figures.latency_ms), (792.44, 5.03));
        assert_eq!(figures.by_second, [790.32]);
        assert_eq!(figures.latencies, [(0.054, 3), (1.304, 1)]);
    }
}
