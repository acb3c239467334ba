//! Measures the overhead of a cluster feature by running TPC-B alternately on two clusters of the same build, one with the feature
//! and one without.

use std::path::Path;

use sextant_redo::SegmentLayout;

use crate::compare::alternate;
use crate::peer::{SextantCluster, SystemUnderTest};
use crate::report::{Metric, Report, SystemResults};
use crate::workload::Workload;
use crate::workload::pgbench::{Pgbench, Script};
use crate::{BenchArgs, BenchError};

/// Warm-up time per cluster, in seconds.
const WARM_UP_S: u32 = 3;

/// A cluster feature whose overhead is measured, with the names used to report it.
pub(crate) struct ClusterFeature {
    name: &'static str,
    title: &'static str,
    /// Labels of the clusters without and with the feature.
    words: [&'static str; 2],
    with: fn(&Path, SegmentLayout) -> Result<SextantCluster, BenchError>,
}

/// TLS between the processes of a cluster, and to its clients.
pub(crate) const TLS: ClusterFeature = ClusterFeature {
    name: "tls",
    title: "TLS: cluster, clients",
    words: ["plain", "TLS"],
    with: SextantCluster::with_tls,
};

/// Continuous backup: storage nodes write the volume's log and pages to an archive.
pub(crate) const BACKUP: ClusterFeature = ClusterFeature {
    name: "backup",
    title: "Continuous backup",
    words: ["without", "with backup"],
    with: SextantCluster::with_archive,
};

pub(crate) fn run(choice: &ClusterFeature, args: &BenchArgs, sextant: &Path) -> Result<Report, BenchError> {
    let (rounds, seconds) = args.rounds();
    let load = Pgbench::new(Script::TpcB, args)?;
    let [plain, with] = choice.words;
    let clusters = [
        (plain, SextantCluster::start(sextant, args.segments)?),
        (with, (choice.with)(sextant, args.segments)?),
    ];
    let mut sides: Vec<(&dyn SystemUnderTest, SystemResults)> = Vec::new();
    for (name, cluster) in &clusters {
        eprintln!("{name}: loading ...");
        load.load(&cluster.target())?;
        load.run(&cluster.target(), WARM_UP_S)?;
        let configuration = format!("{name}: {}", cluster.configuration());
        sides.push((cluster, SystemResults { name: (*name).to_owned(), configuration, rounds: Vec::new() }));
    }
    alternate(&load, &mut sides, rounds, seconds)?;
    let sides: Vec<SystemResults> = sides.into_iter().map(|(_, side)| side).collect();
    let title = format!("{}: {}, {rounds} rounds of {seconds} s", choice.title, load.title());
    let figures = figures(choice.name, &sides);
    Ok(Report { name: choice.name, title, sides, checks: Vec::new(), figures })
}

fn figures(name: &str, sides: &[SystemResults]) -> Vec<Metric> {
    let [plain, with] = sides else { return Vec::new() };
    let mut figures = vec![
        Metric::new(format!("{name}_plain_cpu_us_per_txn"), plain.cluster_cpu_us(), "us"),
        Metric::new(format!("{name}_cpu_us_per_txn"), with.cluster_cpu_us(), "us"),
    ];
    figures.extend(with.ratios_to(plain, name));
    figures
}
