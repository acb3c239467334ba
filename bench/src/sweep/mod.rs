//! Finds slow paths. It times built-in functions, plan operators and forms of DML at two sizes on Sextant and
//! on one PostgreSQL server, and lists them by speed ratio.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`signatures`] | the functions, operators and casts in the servers' catalogs |
//! | [`calls`], [`arguments`] | the statements that call them, and their arguments |
//! | [`lines`] | what is timed; the statements of the SQL files |
//! | [`servers`] | the sessions, and the rounds of one line |
//! | [`summary`] | ratios, growth and the report |

mod arguments;
mod calls;
mod lines;
mod servers;
mod signatures;
mod summary;

use std::path::Path;

use crate::peer::{Postgres, Replication, SextantCluster, SystemUnderTest};
use crate::sql::{self, failed};
use crate::table::ResultTable;
use crate::{BenchArgs, BenchError};
use lines::Group;
use servers::Servers;
use summary::{Failure, Findings};

/// The larger size divided by the smaller one.
const SIZE_FACTOR: u32 = 10;
/// With fewer rows, some lines would have nothing to do at the smaller size.
const ROWS_MIN: u32 = 1000;
/// With more rows, the expressions that fill the tables would overflow.
const ROWS_MAX: u32 = 2_000_000;

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let (rows, rounds) = if args.quick { (2000, 1) } else { (20_000, 3) };
    let (rows, rounds) = (args.rows.unwrap_or(rows), args.rounds.unwrap_or(rounds).max(1));
    if !(ROWS_MIN..=ROWS_MAX).contains(&rows) {
        return Err(BenchError::Usage(format!("--rows is {rows}, but sweep needs {ROWS_MIN} to {ROWS_MAX}")));
    }
    let mut table =
        ResultTable::new("Sweep: speed ratio to standalone PostgreSQL and milliseconds, worst first");
    let ours = SextantCluster::start(sextant, args.segments)?;
    let theirs = Postgres::start(Replication::Alone)?;
    let sizes = [rows / SIZE_FACTOR, rows];
    table.configuration.push(format!("{} and {rows} rows, one client, best of {rounds} rounds", sizes[0]));
    for system in [&ours as &dyn SystemUnderTest, &theirs] {
        table.configuration.push(format!("{}: {}", system.name(), system.configuration()));
    }
    let mut findings = Findings::default();
    let outcome = sql::block_on(async {
        let (ours, theirs) = (ours.target(), theirs.target());
        let found = signatures::discover(&ours, &theirs).await.map_err(failed("cannot read the catalogs"))?;
        let (mut groups, without_arguments) = calls::groups(&found.common);
        table.configuration.push(format!(
            "left out: {} signatures whose names Sextant lacks, {without_arguments} without sample arguments",
            found.missing
        ));
        groups.extend(lines::statement_groups());
        let groups = lines::select(groups, &args.kinds)?;
        eprintln!("loading ...");
        let servers = Servers::load(&ours, &theirs, sizes).await?;
        measure(&servers, &groups, rounds, &mut findings).await
    });
    findings.report(&mut table);
    // A server that stops late in the sweep must not cost the lines that were already measured.
    if outcome.is_err() && !findings.is_empty() {
        table.print();
    }
    outcome.map(|()| table)
}

async fn measure(
    servers: &Servers,
    groups: &[Group],
    rounds: u32,
    findings: &mut Findings,
) -> Result<(), BenchError> {
    for group in groups {
        let prepared = servers.prepare(group).await;
        for line in &group.lines {
            let outcome = match &prepared {
                Ok(()) => servers.measure(group, line, rounds).await,
                Err(failure) => Err(failure.clone()),
            };
            if let Err(Failure::Disconnected(message)) = &outcome {
                return Err(BenchError::Peer(format!("the sweep stopped at {}: {message}", line.name)));
            }
            eprintln!("{}", summary::row(&line.name, &outcome));
            findings.add(&line.name, outcome);
        }
    }
    Ok(())
}
