//! Runs functions, procedures and triggers on Sextant and on one PostgreSQL server, by turns. The results
//! must be equal, and the speeds are compared.

use std::path::Path;
use std::time::Instant;

use tokio_postgres::{Client, Error, SimpleQueryMessage};

use crate::peer::{Postgres, Replication, SextantCluster, SystemUnderTest};
use crate::rounds::{Series, ms, paired_ratio};
use crate::sql::{self, failed};
use crate::table::ResultTable;
use crate::{BenchArgs, BenchError};

/// The tables that all kinds may read. In all files, `{rows}` stands for the size of the run.
const SCHEMA: &str = include_str!("schema.sql");
/// Each kind is a line `-- kind: NAME` and its definitions. The other fields of [`Kind`] follow the lines
/// `-- reset`, `-- timed` and `-- check`.
const KINDS: [&str; 4] = [
    include_str!("computing.sql"),
    include_str!("reading.sql"),
    include_str!("writing.sql"),
    include_str!("order_entry.sql"),
];
/// With fewer rows, some kinds would have nothing to do.
const ROWS_MIN: u32 = 1000;

/// One kind of work.
struct Kind {
    name: &'static str,
    definitions: &'static str,
    /// Restores the tables before each round. It may be empty.
    reset: &'static str,
    timed: &'static str,
    /// Reads what the round has written. It may be empty.
    check: &'static str,
}

/// The values of all rows, as text.
type Answer = Vec<Option<String>>;

fn all_kinds() -> Vec<Kind> {
    let parse = |text: &'static str| {
        let (name, text) = text.split_once('\n')?;
        let (before, after) = text.split_once("-- timed\n")?;
        let (definitions, reset) = before.split_once("-- reset\n").unwrap_or((before, ""));
        let (timed, check) = after.split_once("-- check\n").unwrap_or((after, ""));
        Some(Kind { name, definitions, reset, timed, check })
    };
    KINDS.into_iter().flat_map(|file| file.split("-- kind: ").skip(1)).filter_map(parse).collect()
}

/// Returns the named kinds, or all if none is named.
fn selected_kinds(names: &[String]) -> Result<Vec<Kind>, BenchError> {
    let mut kinds = all_kinds();
    let known: Vec<&str> = kinds.iter().map(|kind| kind.name).collect();
    if let Some(name) = names.iter().find(|name| !known.contains(&name.as_str())) {
        return Err(BenchError::Usage(format!(
            "--kinds has \"{name}\", but the kinds are {}",
            known.join(", ")
        )));
    }
    kinds.retain(|kind| names.is_empty() || names.iter().any(|name| name == kind.name));
    Ok(kinds)
}

/// A connection to one of the two systems.
struct Side {
    name: &'static str,
    client: Client,
    rows: u32,
}

impl Side {
    async fn run(&self, sql: &str) -> Result<Answer, Error> {
        let mut answer = Vec::new();
        for message in self.client.simple_query(&sql.replace("{rows}", &self.rows.to_string())).await? {
            if let SimpleQueryMessage::Row(row) = message {
                answer.extend((0..row.len()).map(|n| row.get(n).map(str::to_owned)));
            }
        }
        Ok(answer)
    }

    /// Returns the milliseconds and the answer of one round.
    async fn round(&self, kind: &Kind) -> Result<(f64, Answer), Error> {
        self.run(kind.reset).await?;
        let began = Instant::now();
        let mut answer = self.run(kind.timed).await?;
        let time = ms(began.elapsed());
        answer.extend(self.run(kind.check).await?);
        Ok((time, answer))
    }
}

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let kinds = selected_kinds(&args.kinds)?;
    let ((rounds, _), rows) = (args.rounds(), args.rows.unwrap_or(if args.quick { 25_000 } else { 100_000 }));
    if rows < ROWS_MIN {
        return Err(BenchError::Usage(format!("--rows is {rows}, but routines needs at least {ROWS_MIN}")));
    }
    let mut table = ResultTable::new(
        "Routines: median milliseconds on Sextant and on standalone PostgreSQL, and speed ratio",
    );
    let ours = SextantCluster::start(sextant, args.segments)?;
    let theirs = Postgres::start(Replication::Alone)?;
    table.configuration.push(format!("{rows} rows, one client, {rounds} alternating rounds after a warm-up"));
    sql::block_on(async {
        let mut sides = Vec::new();
        for system in [&ours as &dyn SystemUnderTest, &theirs] {
            table.configuration.push(format!("{}: {}", system.name(), system.configuration()));
            eprintln!("{}: loading ...", system.name());
            sides.push(load(system, rows).await.map_err(failed("cannot load the tables"))?);
        }
        compare([&sides[0], &sides[1]], &kinds, rounds, &mut table).await
    })?;
    Ok(table)
}

async fn load(system: &dyn SystemUnderTest, rows: u32) -> Result<Side, Error> {
    let side = Side { name: system.name(), client: sql::connect(&system.target()).await?, rows };
    side.run(SCHEMA).await?;
    side.run("vacuum analyze").await?;
    Ok(side)
}

async fn compare(
    sides: [&Side; 2],
    kinds: &[Kind],
    rounds: u32,
    table: &mut ResultTable,
) -> Result<(), BenchError> {
    let mut speeds = Vec::new();
    for kind in kinds {
        let [ours, theirs] = measure(sides, kind, rounds).await?;
        let (name, speed) = (kind.name, paired_ratio(&theirs, &ours));
        table.row(format!("{name:<24} {:>9.1} {:>9.1}   {speed:>6.2} x", ours.median(), theirs.median()));
        table.figure(format!("routines_{name}_speed_vs_pg"), speed, "ratio");
        speeds.push(speed);
    }
    let mean = speeds.iter().map(|speed| speed.ln()).sum::<f64>() / speeds.len() as f64;
    table.figure("routines_count", speeds.len() as f64, "kinds");
    table.figure(
        "routines_lowest_speed_vs_pg",
        speeds.iter().copied().fold(f64::INFINITY, f64::min),
        "ratio",
    );
    table.figure("routines_geometric_mean_speed_vs_pg", mean.exp(), "ratio");
    Ok(())
}

/// Returns each side's times. It fails if their answers differ in any round.
async fn measure(sides: [&Side; 2], kind: &Kind, rounds: u32) -> Result<[Series; 2], BenchError> {
    let what = |side: &Side| format!("{} on {}", kind.name, side.name);
    for side in sides {
        side.run(kind.definitions).await.map_err(failed(what(side)))?;
    }
    let mut times = <[Series; 2]>::default();
    // Round 0 is the warm-up.
    for round in 0..=rounds {
        let mut answers = Vec::new();
        for (side, times) in sides.into_iter().zip(&mut times) {
            let (time, answer) = side.round(kind).await.map_err(failed(what(side)))?;
            times.values.extend((round > 0).then_some(time));
            answers.push(answer);
        }
        if answers[0] != answers[1] {
            let (ours, theirs) = (&answers[0], &answers[1]);
            return Err(BenchError::Peer(format!("{} gave {ours:?} instead of {theirs:?}", what(sides[0]))));
        }
    }
    Ok(times)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_has_a_name_of_its_own_and_an_answer() {
        let all = selected_kinds(&[]).unwrap();
        assert_eq!(all.len(), KINDS.concat().matches("-- kind").count());
        assert!(all.len() >= 20);
        for Kind { name, timed, check, .. } in all {
            assert_eq!(selected_kinds(&[name.to_owned()]).unwrap().len(), 1, "{name}");
            assert!(timed.starts_with("select") || check.starts_with("select"), "{name}");
        }
        assert!(selected_kinds(&["unknown".to_owned()]).is_err());
    }
}
