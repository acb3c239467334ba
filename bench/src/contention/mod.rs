//! Measures whether costs grow with the waiters for a row and with the partitions of a table, beside PostgreSQL.

mod hot_row;
mod partitions;

use std::path::Path;
use std::time::Duration;

use crate::peer::{Postgres, Replication, SextantCluster, SystemUnderTest};
use crate::rounds::{Series, paired_ratio};
use crate::table::ResultTable;
use crate::{BenchArgs, BenchError, sql};

const CLIENTS: usize = 1000;
const PARTITIONS: [i32; 2] = [10, 2000];
const CLIENTS_QUICK: usize = 200;
const PARTITIONS_QUICK: [i32; 2] = [10, 200];

/// Sextant, then PostgreSQL.
type Systems<'a> = [&'a dyn SystemUnderTest; 2];

/// For each system, the results at the small and at the large size.
type Results = [[Series; 2]; 2];

#[derive(Clone, Copy)]
struct Rounds {
    count: u32,
    length: Duration,
}

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let (many, sizes) = if args.quick { (CLIENTS_QUICK, PARTITIONS_QUICK) } else { (CLIENTS, PARTITIONS) };
    let few = args.clients as usize;
    if !(1..many).contains(&few) {
        return Err(BenchError::Usage(format!(
            "contention compares --clients with {many} clients, so give at least 1 and fewer than that"
        )));
    }
    let files = 2 * many as u64 + 500;
    if sextant_node::open_files::raise_limit() < files {
        return Err(BenchError::Usage(format!("contention needs {files} open files; raise `ulimit -Hn`")));
    }
    let seconds = args.round_seconds.unwrap_or(if args.quick { 1 } else { 2 }).max(1);
    let rounds = Rounds {
        count: args.rounds.unwrap_or(if args.quick { 1 } else { 3 }).max(1),
        length: Duration::from_secs(seconds.into()),
    };
    let cluster = SextantCluster::start(sextant, args.segments)?;
    // The statements on partitions commit nothing, so standbys would only multiply the files to create and delete.
    let alone = Postgres::start(Replication::Alone)?;
    let systems: Systems<'_> = [&cluster, &alone];
    let mut table =
        ResultTable::new("Contention: medians with few and with many partitions or clients, and their ratio");
    table.configuration.extend(systems.map(|system| system.configuration()));
    table.configuration.push(format!("{} alternating rounds of {seconds} s", rounds.count));

    for (name, results) in sql::block_on(partitions::measure(systems, sizes, rounds))? {
        let title = format!("{name}, {} and {} partitions", sizes[0], sizes[1]);
        report(&mut table, (systems, "pg_alone_"), (name, &title, "us"), &results);
    }
    drop(alone);

    let quorum = Postgres::with_quorum_for(many + 20)?;
    table.configuration.push(quorum.configuration());
    let systems: Systems<'_> = [&cluster, &quorum];
    let results = sql::block_on(hot_row::measure(systems, [few, many], rounds))?;
    report(
        &mut table,
        (systems, "pg_quorum_"),
        ("hot_row", &format!("hot_row, {few} and {many} clients"), "tps"),
        &results,
    );
    table.figure("contention_hot_row_vs_pg_quorum", paired_ratio(&results[0][1], &results[1][1]), "ratio");
    Ok(table)
}

fn report(
    table: &mut ResultTable,
    (systems, peer_prefix): (Systems<'_>, &str),
    (name, title, unit): (&str, &str, &'static str),
    results: &Results,
) {
    for ((system, prefix), [few, many]) in systems.iter().zip(["", peer_prefix]).zip(results) {
        let ratio = paired_ratio(many, few);
        table.row(format!(
            "{title:<36} {:<22} {:>8.0} {:>8.0} {unit:<3} {ratio:>6.2} x",
            system.name(),
            few.median(),
            many.median()
        ));
        table.figure(format!("contention_{prefix}{name}_{unit}"), many.median(), unit);
        table.figure(format!("contention_{prefix}{name}_many_vs_few"), ratio, "ratio");
    }
}
