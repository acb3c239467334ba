//! The options of the benchmark with zones, and the data sets and runs that they select.

use std::time::Duration;

use clap::{ValueEnum, value_parser};

use crate::BenchName::{self, All, OltpPointSelect, OltpReadWrite, Select, Tpcb, Tpcc};
use crate::{BenchArgs, BenchError};

const WORKLOADS: [BenchName; 4] = [Tpcb, OltpPointSelect, OltpReadWrite, Tpcc];
/// The size of uncached data as a multiple of the cache.
const UNCACHED_FACTOR: f64 = 4.0;
/// Sizes with indexes, in the system that needs less space and in the other. The report gives the measured sizes.
const MIB_PER_SCALE: [f64; 2] = [7.0, 15.0];
const MIB_PER_WAREHOUSE: [f64; 2] = [80.0, 105.0];
const MIB_PER_SYSBENCH_ROW: [f64; 2] = [23e-5, 28e-5];

/// The options of the benchmark with zones.
#[derive(Debug, Clone, clap::Args)]
pub struct ZoneArgs {
    /// Run Sextant and PostgreSQL with the same quorum and equal memory in three zones with this round trip between them, such as
    /// 1ms or 500us. Requires root.
    #[arg(long, value_name = "TIME", value_parser = parse_delay, conflicts_with = "clients")]
    pub zone_delay: Option<Duration>,
    /// With --zone-delay: comma-separated workloads, in place of NAME. Default: tpcb,oltp_point_select,oltp_read_write,tpcc.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', hide_possible_values = true)]
    #[arg(requires = "zone_delay", conflicts_with_all = ["name", "clients"])]
    pub workloads: Vec<BenchName>,
    /// With --zone-delay: comma-separated numbers of clients, in place of --clients.
    #[arg(long, value_name = "N", value_delimiter = ',', default_value = "1,16,256")]
    #[arg(value_parser = value_parser!(u32).range(1..=384), requires = "zone_delay", conflicts_with = "clients")]
    pub client_counts: Vec<u32>,
    /// With --zone-delay: comma-separated sizes of the data.
    #[arg(long, value_delimiter = ',', default_value = "cached,uncached")]
    #[arg(requires = "zone_delay", conflicts_with = "clients")]
    pub sizes: Vec<DataSize>,
    /// With --zone-delay: the engine's page cache and PostgreSQL's shared_buffers.
    #[arg(long, value_name = "MIB", default_value_t = 256, value_parser = value_parser!(u32).range(16..))]
    #[arg(requires = "zone_delay", conflicts_with = "clients")]
    pub cache_mib: u32,
    /// With --zone-delay: the memory that each server of both systems may use beside its cache and its sessions.
    #[arg(
        long,
        value_name = "MIB",
        default_value_t = 192,
        requires = "zone_delay",
        conflicts_with = "clients"
    )]
    pub overhead_mib: u32,
    /// With --zone-delay: the engine's cache on local disk for uncached data; 0 turns it off. Default: 8 times --cache-mib.
    #[arg(long, value_name = "MIB", requires = "zone_delay", conflicts_with = "clients")]
    pub local_cache_mib: Option<u32>,
    /// With --zone-delay: how long each workload warms the caches of each system. Default: as long as a round.
    #[arg(long, value_name = "SECONDS", value_parser = value_parser!(u32).range(1..))]
    #[arg(requires = "zone_delay", conflicts_with = "clients")]
    pub warm_up_seconds: Option<u32>,
}

/// The size of the data beside that of the cache.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum DataSize {
    /// The size that --scale, --rows or --warehouses gives, which must fit in the cache.
    Cached,
    /// At least four times the cache in both systems.
    Uncached,
}

impl DataSize {
    pub(super) fn name(self) -> &'static str {
        match self {
            DataSize::Cached => "cached",
            DataSize::Uncached => "uncached",
        }
    }
}

/// The tables that a workload uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Schema {
    Pgbench,
    Sysbench,
    Tpcc,
}

/// Data that is loaded once, and the workloads that run on it.
#[derive(Debug)]
pub(super) struct DataSet {
    schema: Schema,
    pub(super) size: DataSize,
    pub(super) workloads: Vec<BenchName>,
    /// The command's arguments with the row counts of this data.
    pub(super) args: BenchArgs,
}

impl DataSet {
    fn new(
        schema: Schema,
        size: DataSize,
        first: BenchName,
        args: &BenchArgs,
    ) -> Result<DataSet, BenchError> {
        let (mut args, cache, rows) = (args.clone(), f64::from(args.zones.cache_mib), args.rows());
        let is_reduced = schema == Schema::Tpcc && args.items.or(args.customers).is_some();
        let (units, [least_mib, most_mib], option) = match schema {
            Schema::Pgbench => (&mut args.scale, MIB_PER_SCALE, "--scale"),
            Schema::Sysbench => (
                args.rows.insert(rows),
                MIB_PER_SYSBENCH_ROW.map(|mib| mib * f64::from(args.tables.max(1))),
                "--rows",
            ),
            Schema::Tpcc => (&mut args.warehouses, MIB_PER_WAREHOUSE, "--warehouses"),
        };
        let mib = f64::from(*units) * most_mib;
        match size {
            DataSize::Uncached if is_reduced => {
                return Err(BenchError::Usage("--items and --customers require --sizes cached".into()));
            }
            DataSize::Uncached => *units = (cache * UNCACHED_FACTOR / least_mib).ceil() as u32,
            DataSize::Cached if mib > cache && !is_reduced => {
                return Err(BenchError::Usage(format!(
                    "about {mib:.0} MiB of data do not fit in a cache of {cache} MiB: lower {option} or raise --cache-mib"
                )));
            }
            DataSize::Cached => {}
        }
        Ok(DataSet { schema, size, workloads: vec![first], args })
    }

    pub(super) fn local_cache_mib(&self) -> u64 {
        let zones = &self.args.zones;
        match self.size {
            DataSize::Cached => 0,
            DataSize::Uncached => zones.local_cache_mib.map_or(8 * u64::from(zones.cache_mib), u64::from),
        }
    }

    /// Returns the memory that PostgreSQL's backends need for `clients`. Both systems get it.
    pub(super) fn sessions_mib(&self, clients: u32) -> u64 {
        let each = match self.schema {
            Schema::Pgbench => 2,
            Schema::Sysbench => 3,
            Schema::Tpcc => 4,
        };
        u64::from(clients) * each
    }
}

/// Returns the data sets that `args` selects, in the order in which they run.
pub(super) fn data_sets(args: &BenchArgs) -> Result<Vec<DataSet>, BenchError> {
    let workloads = match (args.name, &args.zones.workloads[..]) {
        (All, []) => &WORKLOADS[..],
        (All, given) => given,
        _ => std::slice::from_ref(&args.name),
    };
    let mut sets: Vec<DataSet> = Vec::new();
    for &name in workloads {
        let schema = match name {
            Tpcb | Select => Schema::Pgbench,
            OltpPointSelect | OltpReadWrite => Schema::Sysbench,
            Tpcc => Schema::Tpcc,
            _ => {
                let text =
                    "--zone-delay applies only to tpcb, select, oltp_point_select, oltp_read_write and tpcc";
                return Err(BenchError::Usage(text.into()));
            }
        };
        for &size in &args.zones.sizes {
            match sets.iter_mut().find(|set| (set.schema, set.size) == (schema, size)) {
                Some(set) => set.workloads.push(name),
                None => sets.push(DataSet::new(schema, size, name, args)?),
            }
        }
    }
    Ok(sets)
}

fn parse_delay(text: &str) -> Result<Duration, &'static str> {
    let in_unit = |unit: &str, us: f64| Some(text.strip_suffix(unit)?.parse::<f64>().ok()? * us);
    let us = in_unit("ms", 1e3).or_else(|| in_unit("us", 1.0)).filter(|us| (0.0..=50e3).contains(us));
    us.map(|us| Duration::from_micros(us.round() as u64))
        .ok_or("give a time of at most 50ms, such as 1ms or 500us")
}

#[cfg(test)]
mod tests {
    use clap::{Args, FromArgMatches};

    use super::*;

    fn plan(line: &str) -> Result<Vec<DataSet>, Box<dyn std::error::Error>> {
        let command = BenchArgs::augment_args(clap::Command::new("bench").no_binary_name(true));
        Ok(data_sets(&BenchArgs::from_arg_matches(&command.try_get_matches_from(line.split(' '))?)?)?)
    }

    #[test]
    fn workloads_on_the_same_tables_share_a_load() {
        let sets = plan("--zone-delay 1ms").expect("valid");
        assert_eq!(sets.iter().map(|set| set.workloads.len()).collect::<Vec<_>>(), [1, 1, 2, 2, 1, 1]);
        assert_eq!((sets[0].args.scale, sets[0].local_cache_mib(), sets[1].local_cache_mib()), (10, 0, 2048));
        assert!((1024.0..1040.0).contains(&(f64::from(sets[1].args.scale) * MIB_PER_SCALE[0])));
        let sets = plan("--zone-delay 1ms --workloads tpcb,select --sizes uncached --local-cache-mib 0")
            .expect("valid");
        assert_eq!((sets.len(), sets[0].local_cache_mib()), (1, 0));
    }

    #[test]
    fn options_that_would_have_no_effect_are_refused() {
        for line in [
            "--quick",
            "scan --zone-delay 1ms",
            "tpcb --zone-delay 1ms --clients 4",
            "tpcb --zone-delay 1ms --scale 100",
            "tpcb --zone-delay 1ms --workloads tpcc",
            "tpcb --cache-mib 512",
            "tpcb --cache-mib 512 --clients 4",
        ] {
            assert!(plan(line).is_err(), "{line}");
        }
    }

    #[test]
    fn a_delay_needs_a_unit() {
        assert_eq!(["0.5ms", "500us"].map(parse_delay), [Ok(Duration::from_micros(500)); 2]);
        assert!(["1", "-1ms", "NaNms", "51ms"].iter().all(|text| parse_delay(text).is_err()));
    }
}
