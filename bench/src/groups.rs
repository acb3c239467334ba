//! Measures the effect of volume growth on commits. Clients insert alternately into a volume whose protection groups are so small
//! that it needs a new one about every second, and into a volume that stays within its first group.

use std::io::Write;
use std::path::Path;

use tempfile::NamedTempFile;

use crate::compare::alternate;
use crate::peer::{SextantCluster, SystemUnderTest};
use crate::report::{Metric, Report, SystemResults};
use crate::rounds::paired_ratio;
use crate::workload::pgbench::{Pgbench, Script};
use crate::workload::{ConnectionParams, Measurements, Workload};
use crate::{BenchArgs, BenchError, sql};

/// Pages in a small protection group (8 MiB).
const PAGES: u64 = 1024;
const INSERT: &str = "insert into grown (filler) values (repeat('x', 980));\n";

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<Report, BenchError> {
    let (rounds, seconds) = args.rounds();
    let what = || BenchError::io("cannot write pgbench's script");
    let mut script = NamedTempFile::new().map_err(what())?;
    script.write_all(INSERT.as_bytes()).map_err(what())?;
    let load = Inserts { pgbench: Pgbench::new(Script::TpcB, args)?, clients: args.clients, script };
    let small =
        SextantCluster::with_pages_per_group(sextant, args.segments, PAGES)?.with_name("groups of 8 MiB");
    let large = SextantCluster::start(sextant, args.segments)?.with_name("one group");
    let mut sides = Vec::from(
        [&small as &dyn SystemUnderTest, &large].map(|peer| (peer, SystemResults::for_system(peer))),
    );
    sides.iter().try_for_each(|(peer, _)| load.load(&peer.target()))?;
    let before = small.groups()?;
    alternate(&load, &mut sides, rounds, seconds)?;
    let sides: Vec<SystemResults> = sides.into_iter().map(|(_, side)| side).collect();
    let figures = vec![
        Metric::new("groups_added", (small.groups()? - before) as f64, "groups"),
        Metric::new("groups_p99_ratio", sides[0].percentile_ms(0.99) / sides[1].percentile_ms(0.99), "ratio"),
        Metric::new("groups_tps_ratio", paired_ratio(&sides[0].tps(), &sides[1].tps()), "ratio"),
    ];
    let title = format!("{}, {rounds} rounds of {seconds} s", load.title());
    Ok(Report { name: "groups", title, sides, checks: Vec::new(), figures })
}

struct Inserts {
    pgbench: Pgbench,
    clients: u32,
    script: NamedTempFile,
}

impl Workload for Inserts {
    fn title(&self) -> String {
        format!("groups: insert a row of 1,000 bytes, {} clients, prepared", self.clients)
    }

    fn load(&self, target: &ConnectionParams) -> Result<(), BenchError> {
        let create = "create table grown (id bigserial primary key, filler text not null)";
        let made = async { sql::connect(target).await?.batch_execute(create).await };
        sql::block_on(async { made.await.map_err(sql::failed("cannot create the table")) })
    }

    fn run(&self, target: &ConnectionParams, seconds: u32) -> Result<Measurements, BenchError> {
        self.pgbench.run_script(target, seconds, &["-f".as_ref(), self.script.path().as_os_str()])
    }
}
