//! The requests of web applications, in the forms and protocols that their frameworks send, from many clients at once. pgbench
//! sends each kind to Sextant and to one PostgreSQL server by turns.

mod scripts;

use std::path::{Path, PathBuf};

use sextant_redo::SegmentLayout;

use self::scripts::Script;
use crate::machine::Machine;
use crate::peer::{Postgres, Replication, SextantCluster, SystemUnderTest};
use crate::rounds::{Series, paired_ratio};
use crate::run::{BenchResult, RunResults, write_json};
use crate::table::ResultTable;
use crate::workload::pgbench::run_file;
use crate::{BenchError, command, guard, sql};

const SCHEMA: &str = include_str!("schema.sql");

/// The requests of Rails, Django, Prisma and PostgREST from many clients, beside one PostgreSQL server
#[derive(Debug, Clone, clap::Args)]
#[non_exhaustive]
pub struct RequestsArgs {
    /// Run one round of one second. The results are a rough estimate, not fit for publishing.
    #[arg(long)]
    quick: bool,
    /// Concurrent client connections.
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u32).range(1..=90))]
    clients: u32,
    /// Rounds per kind and system. Default 3.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: Option<u32>,
    /// Duration of each round in seconds. Default 2.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    round_seconds: Option<u32>,
    /// Comma-separated parts of the names of the kinds to run, such as `django` or `_prepared`. Default: all.
    #[arg(long, value_delimiter = ',')]
    kinds: Vec<String>,
    /// Write the configuration and the results as JSON.
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

impl RequestsArgs {
    /// Runs the benchmark in the way of [`run_guarded`](crate::run_guarded).
    pub fn run_guarded(&self, sextant: &Path) -> Result<(), BenchError> {
        guard::guarded(sextant, || {
            let (scripts, machine) = (self.selected_scripts()?, Machine::sample());
            println!("{}", machine.summary_line());
            let table = self.measure(&scripts, sextant)?;
            table.print();
            let results = RunResults { machine, sections: vec![BenchResult::Table(table)] };
            self.json.iter().try_for_each(|file| write_json(&results, file))
        })
    }

    fn selected_scripts(&self) -> Result<Vec<Script>, BenchError> {
        let mut all = scripts::all();
        if let Some(part) =
            self.kinds.iter().find(|part| !all.iter().any(|script| script.name.contains(*part)))
        {
            return Err(BenchError::Usage(format!("--kinds has \"{part}\", but no kind's name contains it")));
        }
        all.retain(|script| {
            self.kinds.is_empty() || self.kinds.iter().any(|part| script.name.contains(part))
        });
        Ok(all)
    }

    fn measure(&self, scripts: &[Script], sextant: &Path) -> Result<ResultTable, BenchError> {
        let pgbench = command::find("pgbench", "postgresql-contrib")?;
        let (rounds, seconds) = if self.quick { (1, 1) } else { (3, 2) };
        let (rounds, seconds) = (self.rounds.unwrap_or(rounds), self.round_seconds.unwrap_or(seconds));
        let mut table =
            ResultTable::new("Requests a second on Sextant and on standalone PostgreSQL, worst ratio first");
        table
            .configuration
            .push(format!("{} clients, {rounds} alternating rounds of {seconds} s", self.clients));
        let (ours, theirs) =
            (SextantCluster::start(sextant, SegmentLayout::default())?, Postgres::start(Replication::Alone)?);
        let systems = [&ours as &dyn SystemUnderTest, &theirs];
        for system in systems {
            table.configuration.push(format!("{}: {}", system.name(), system.configuration()));
            eprintln!("{}: loading ...", system.name());
            [SCHEMA, "vacuum analyze"]
                .iter()
                .try_for_each(|part| sql::execute(&system.target(), part).map(drop))?;
        }
        let file = tempfile::NamedTempFile::new().map_err(BenchError::io("cannot make a temporary file"))?;
        let mut lines = Vec::new();
        for script in scripts {
            std::fs::write(&file, &script.text)
                .map_err(BenchError::io("cannot write a script for pgbench"))?;
            let mut rates = <[Series; 2]>::default();
            for _ in 0..rounds {
                for (system, rates) in systems.iter().zip(&mut rates) {
                    let load = (self.clients, seconds, script.query_mode);
                    rates.values.push(run_file(&pgbench, &system.target(), load, file.path())?);
                }
            }
            let ratio = paired_ratio(&rates[0], &rates[1]);
            let row = format!(
                "{ratio:>6.2} {:>8.0} {:>8.0}  {}",
                rates[0].median(),
                rates[1].median(),
                script.name
            );
            eprintln!("{row}");
            lines.push((ratio, script, row));
        }
        report(lines, &mut table);
        Ok(table)
    }
}

/// Adds each script's ratio and row to the table, and the summary.
fn report(mut lines: Vec<(f64, &Script, String)>, table: &mut ResultTable) {
    lines.sort_by(|a, b| a.0.total_cmp(&b.0));
    table.row(" ratio  Sextant       PG".to_owned());
    for (ratio, script, row) in &lines {
        table.row(row.clone());
        table.figure(format!("requests_{}_vs_pg", script.name), *ratio, "ratio");
    }
    for (is_write, name) in [(false, "requests_lowest_read_vs_pg"), (true, "requests_lowest_write_vs_pg")] {
        if let Some((lowest, ..)) = lines.iter().find(|(_, script, _)| script.is_write == is_write) {
            table.figure(name, *lowest, "ratio");
        }
    }
    let mean = lines.iter().map(|(ratio, ..)| ratio.ln()).sum::<f64>() / lines.len() as f64;
    table.figure("requests_geometric_mean_vs_pg", mean.exp(), "ratio");
}
