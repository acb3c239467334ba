//! Benchmarks. Each one starts the servers it needs (a Sextant cluster and the systems it is compared with), runs them in
//! alternating rounds, and prints medians and ratios. Shared machines are noisy, so only ratios within one run are meaningful.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`peer`] | systems under test: a Sextant cluster, PostgreSQL with the same quorum, standalone PostgreSQL |
//! | [`workload`] | workloads: unmodified pgbench and sysbench, and a built-in TPC-C |
//! | `sql` | the SQL client for built-in workloads |
//! | [`compare`] | runs one workload on all systems in round-robin order |
//! | `zones` | the same in three zones with a delay between them, and with equal memory |
//! | `soak` | an hour of TPC-C with replicas, backup and failovers |
//! | `guard`, `cgroup` | cleanup after an interrupted benchmark; the cgroups of benchmarks |
//! | `device` | one storage node against fio on the same device: appends, pages, restart |
//! | [`cpu`] | CPU time by process role |
//! | `restart` | time from a crash under load to the first commit, compared with PostgreSQL |
//! | `growth` | a fixed working set in growing amounts of data |
//! | `storage` | disk space beside PostgreSQL; costs at two sizes; a large volume through repair and restore |
//! | `aging` | tables that are turned over many times; bulk UPDATE and DELETE |
//! | `contention` | many clients on one row; prepared statements on many partitions |
//! | `groups` | commits while the volume adds protection groups |
//! | `failover`, `lag` | failover time under load; replica lag |
//! | `region` | cross-region replication and promotion |
//! | `replication` | logical replication: the cost of a slot, the speed of applying, a large transaction |
//! | `options` | the overhead of TLS and of continuous backup |
//! | `clones` | time to the first row of clones and restored volumes |
//! | `branches` | time to the first row of new and of idle branches, and the cost of idle ones |
//! | `pooling` | transaction pooling in the router, compared with PgBouncer |
//! | `capacity` | autoscaling and auto-pause of engines |
//! | `isolation` | commits beside another volume's bulk load |
//! | `drops` | dropping a large table during commits |
//! | `catalog` | DDL, catalog queries and `pg_dump` with many tables |
//! | `queries` | the queries of a web application |
//! | `requests` | the requests of web frameworks, from many clients |
//! | `routines` | functions, procedures and triggers |
//! | `sweep` | every built-in function, plan operator and form of DML at two sizes |
//! | `vector`, `gist` | searches through vector and GiST indexes |
//! | `scan`, `analytics` | analytical queries over whole tables |
//! | `loads` | bulk loading |
//! | `tpch` | the 22 queries of TPC-H |
//! | `encryption` | the CPU cost of encryption at rest |
//! | [`machine`] | the machine's description and background load |
//! | `process` | process statistics from `/proc` |
//! | [`rounds`] | medians, spread, paired ratios |
//! | [`report`], [`table`] | terminal output, including the `result NAME VALUE UNIT` lines |
//! | [`run`](mod@run) | the entry point: runs the benchmarks in order, then writes the JSON file |
//! | [`html`] | the report with plots, as one HTML file |

mod aging;
mod analytics;
mod branches;
mod capacity;
mod catalog;
mod cgroup;
mod clones;
mod command;
pub mod compare;
mod contention;
pub mod cpu;
mod deprecated;
mod device;
mod disk_usage;
mod drops;
mod encryption;
mod failover;
mod gist;
mod groups;
mod growth;
mod guard;
pub mod html;
mod http;
mod isolation;
mod lag;
mod loads;
pub mod machine;
mod name;
mod options;
pub mod peer;
mod pooling;
mod process;
mod queries;
mod region;
mod replication;
pub mod report;
mod requests;
mod restart;
pub mod rounds;
mod routines;
pub mod run;
mod scan;
mod soak;
mod sql;
mod storage;
mod sweep;
pub mod table;
mod tpch;
mod vector;
pub mod workload;
mod zones;

use std::path::PathBuf;

pub use command::BenchError;
pub use failover::FailoverCause;
pub use guard::run_guarded;
pub use name::BenchName;
pub use requests::RequestsArgs;
pub use run::run;
use sextant_redo::SegmentLayout;
pub use zones::{DataSize, ZoneArgs};

/// Selects the benchmark, its parameters and its output files.
#[derive(Debug, Clone, clap::Args)]
pub struct BenchArgs {
    /// The benchmark to run. With --zone-delay it may be omitted.
    #[arg(value_enum, required = false, required_unless_present = "zone_delay")]
    #[arg(default_value_if("zone_delay", clap::builder::ArgPredicate::IsPresent, "all"))]
    pub name: BenchName,
    /// Run shorter rounds. The results are a rough estimate, not fit for publishing.
    #[arg(long)]
    pub quick: bool,
    /// Concurrent client connections.
    #[arg(long, default_value_t = 16)]
    pub clients: u32,
    /// pgbench scale factor: 100,000 accounts each. For `catalog`, 1,000 tables each, or 100 with --quick.
    #[arg(long, default_value_t = 10)]
    pub scale: u32,
    /// Number of sysbench tables.
    #[arg(long, default_value_t = 4)]
    pub tables: u32,
    /// Rows per table. Default 100,000; `aging`, `all --quick` and `routines --quick` 25,000; `aging --quick` 2,500.
    /// For `sweep`, the larger size: 20,000, or 2,000 with --quick.
    #[arg(long)]
    pub rows: Option<u32>,
    /// Number of warehouses for tpcc.
    #[arg(long, default_value_t = 1)]
    pub warehouses: u32,
    /// Run each transaction of tpcc as one call of a stored procedure. The report notes this.
    #[arg(long)]
    pub procedures: bool,
    /// Number of items for tpcc, if fewer than the standard 100,000. The report notes the deviation.
    #[arg(long)]
    pub items: Option<u32>,
    /// Customers per district for tpcc, if fewer than the standard 3,000. The report notes the deviation.
    #[arg(long)]
    pub customers: Option<u32>,
    /// Scale factor of tpch: 1 is about 1 GB. Default 0.1, with --quick 0.01.
    #[arg(long, value_name = "FACTOR")]
    pub tpch_scale: Option<f64>,
    /// Rounds per workload and system under test. Default 5, with --quick 3; `contention` and `sweep` 3, or 1.
    #[arg(long)]
    pub rounds: Option<u32>,
    /// Duration of each round in seconds. Default 20, with --quick 5, `all --quick` 2; `contention` 2, or 1.
    #[arg(long)]
    pub round_seconds: Option<u32>,
    /// Seconds of updates over which `pages` measures write and space amplification. Default 600, with --quick 20.
    #[arg(long)]
    pub seconds: Option<u32>,
    /// Duration of each of the six periods of `soak` in seconds. Default 600, with --quick 10.
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u32).range(2..=86_400))]
    pub period_seconds: Option<u32>,
    /// GiB of pages on the node that `node_restart` restarts (default 10, with --quick 1), or in the large transaction of `replication`
    /// (default 2).
    #[arg(long)]
    pub gib: Option<u32>,
    /// Comma-separated sizes in MiB. restart: log written before the kill (default 64,1024; --quick 8,32). growth: total data size
    /// (default 1024,4096; --quick 64,256). drop: table size (default 1024; --quick 128). branches: the parent
    /// (default 4096; --quick 64). scale: the two volumes (default 512,5120; --quick 128,1280). large: the volume
    /// (default 40960; --quick 1024).
    #[arg(long, value_delimiter = ',')]
    pub mib: Vec<u32>,
    /// Number of paused databases in `capacity`. Default 200, with --quick 10. For `branches`, of idle ones: 500, or 20.
    #[arg(long, value_name = "N")]
    pub databases: Option<u16>,
    /// Comma-separated scenarios for `failover`. Default: all.
    #[arg(long, value_enum, value_delimiter = ',')]
    pub changes: Vec<FailoverCause>,
    /// Comma-separated kinds of work for `routines`, as its report names them. For `sweep`, parts of the names of
    /// its lines. Default: all.
    #[arg(long, value_delimiter = ',')]
    pub kinds: Vec<String>,
    /// Segment layout of Sextant's volumes, as for `sextant dev`. With full-tail, pages are stored on three nodes instead of six,
    /// so twice as much data fits on the disk. The report notes the layout.
    #[arg(long, value_name = "KIND", default_value_t)]
    pub segments: SegmentLayout,
    /// Another sextant binary to compare with, instead of PostgreSQL.
    #[arg(long, value_name = "PROGRAM")]
    pub before: Option<PathBuf>,
    /// Write the configuration and the results of every round as JSON.
    #[arg(long, value_name = "FILE")]
    pub json: Option<PathBuf>,
    /// Write the report with plots as one HTML file.
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
    #[command(flatten)]
    pub zones: ZoneArgs,
}

impl BenchArgs {
    /// Whether the workloads must use all their data evenly. With hot rows, data larger than the cache would be cached after all.
    fn is_uniform(&self) -> bool {
        self.zones.zone_delay.is_some()
    }

    /// Returns the rows per sysbench table. The default is smaller for `all --quick`, which loads forty tables on each of three
    /// servers.
    fn rows(&self) -> u32 {
        let all = self.quick && self.name == BenchName::All;
        self.rows.unwrap_or(if all { 25_000 } else { 100_000 })
    }

    /// Returns the number of rounds and the seconds per round.
    fn rounds(&self) -> (u32, u32) {
        let (rounds, seconds) = match (self.quick, self.name) {
            (true, BenchName::All) => (3, 2),
            (true, _) => (3, 5),
            (false, _) => (5, 20),
        };
        (self.rounds.unwrap_or(rounds).max(1), self.round_seconds.unwrap_or(seconds).max(1))
    }
}

// Aliases for the names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `FailoverCause`")]
pub use self::FailoverCause as Change;
