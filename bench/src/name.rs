//! The list of benchmarks.

/// The name of a benchmark, as given on the command line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
#[value(rename_all = "snake_case")]
pub enum BenchName {
    /// pgbench's TPC-B script.
    Tpcb,
    /// pgbench's select-only script.
    Select,
    /// sysbench: inserts by primary key.
    OltpInsert,
    /// sysbench: reads and writes in one transaction.
    OltpReadWrite,
    /// sysbench: point selects and ranges in one transaction.
    OltpReadOnly,
    /// sysbench: two updates, a delete and an insert in one transaction.
    OltpWriteOnly,
    /// sysbench: one select by primary key.
    OltpPointSelect,
    /// sysbench: updates of an indexed column.
    OltpUpdateIndex,
    /// sysbench: updates of a column without an index.
    OltpUpdateNonIndex,
    /// sysbench: deletes by primary key.
    OltpDelete,
    /// sysbench: selects of ten keys of a secondary index.
    SelectRandomPoints,
    /// sysbench: sums over ten ranges of a secondary index.
    SelectRandomRanges,
    /// The five transactions of TPC-C, without think time.
    Tpcc,
    /// All benchmarks but `aging`, `footprint`, `large`, `pooling`, `scale`, `soak`, `sweep` and `vector`, in sequence.
    All,
    /// One storage node: log appends, compared with fio.
    Append,
    /// One storage node: page reads compared with fio, background work, write and space amplification.
    Pages,
    /// One storage node: restart time after a kill.
    NodeRestart,
    /// Time from a crash under load to the first commit.
    Restart,
    /// A fixed working set in growing amounts of data.
    Growth,
    /// Inserts that make the volume add protection groups continually.
    Groups,
    /// Dropping a large table while clients commit.
    Drop,
    /// How long clients wait during a failover under load.
    Failover,
    /// Replica lag: the time until a commit is visible on a replica.
    Lag,
    /// Logical replication: the cost of a slot, the speed of a subscriber, and the memory for a large transaction.
    Replication,
    /// Cross-region replication: the lag, and the commits lost when the second region is promoted.
    Region,
    /// The CPU cost of encryption at rest.
    Encryption,
    /// TPC-B with and without TLS, both inside the cluster and to clients.
    Tls,
    /// TPC-B with and without continuous backup.
    Backup,
    /// Clones and restores: time to the first row, and read throughput compared with the source volume.
    #[value(alias = "restore")]
    Clone,
    /// Autoscaling and auto-pause of engines.
    Capacity,
    /// Analytical queries over whole tables.
    Scan,
    /// Forty analytical queries over a wide table, beside PostgreSQL and DuckDB.
    Analytics,
    /// Nearest-neighbour search of vectors, beside pgvector.
    Vector,
    /// Range and nearest-neighbour lookups through GiST indexes.
    Gist,
    /// Bulk loading: COPY, INSERT ... SELECT, and adding a primary key.
    Load,
    /// The 22 queries of TPC-H. Needs a build with `--features tpch`.
    Tpch,
    /// DDL, catalog queries and pg_dump as the number of tables grows.
    Catalog,
    /// The queries of a web application, with parameters, over a million rows.
    Queries,
    /// Branches: the time to the first row through the router, and the cost of idle ones.
    Branches,
    /// Transaction pooling in the router, compared with PgBouncer.
    Pooling,
    /// An hour of TPC-C with replicas, backup and failovers: memory, disk and latency must stay level.
    Soak,
    /// Functions, procedures and triggers, compared with one PostgreSQL server.
    Routines,
    /// Commit latency beside another volume's bulk load on the same storage nodes.
    Isolation,
    /// Disk space of the six copies, compared with one PostgreSQL server, and its return after DROP.
    Footprint,
    /// The cost of the same changes in a volume and in one of ten times its size.
    Scale,
    /// A volume of 40 GiB through a lost zone, repair, a branch and a restore, with checksums.
    Large,
    /// Size and speed of tables that are turned over 20 times without VACUUM; bulk UPDATE and DELETE.
    Aging,
    /// One hot row with 16 and 1,000 clients; prepared statements with foreign keys on 10 and 2,000 partitions.
    Contention,
    /// Every built-in function, plan operator and form of DML at two sizes, listed by speed beside one PostgreSQL server.
    Sweep,
}

impl BenchName {
    /// Whether the benchmark measures a single storage node rather than SQL.
    #[must_use]
    pub fn is_storage_benchmark(self) -> bool {
        matches!(self, BenchName::Append | BenchName::Pages | BenchName::NodeRestart)
    }

    /// Whether the benchmark is a standard workload that runs on all systems under test.
    #[must_use]
    pub fn is_standard_workload(self) -> bool {
        use BenchName::{
            All, Analytics, Backup, Branches, Capacity, Catalog, Clone, Drop, Encryption, Failover, Gist,
            Groups, Growth, Lag, Load, Pooling, Queries, Region, Replication, Restart, Scan, Tls, Tpch,
            Vector,
        };
        let is_other = matches!(
            self,
            All | Restart
                | Growth
                | Groups
                | Drop
                | Failover
                | Lag
                | Load
                | Region
                | Replication
                | Encryption
                | Tls
                | Backup
                | Capacity
                | Catalog
                | Clone
                | Scan
                | Analytics
                | Vector
                | Gist
                | Tpch
                | Queries
                | Branches
                | Pooling
                | BenchName::Soak
                | BenchName::Routines
                | BenchName::Isolation
                | BenchName::Footprint
                | BenchName::Scale
                | BenchName::Large
                | BenchName::Aging
                | BenchName::Contention
                | BenchName::Sweep
        );
        !is_other && !self.is_storage_benchmark()
    }

    /// Returns the individual benchmarks that this name selects.
    #[must_use]
    pub fn selected_benchmarks(self) -> Vec<BenchName> {
        use clap::ValueEnum;
        match self {
            BenchName::All => {
                // `all` does not need PgBouncer, pgvector or 1,000 connections, and does not spend an hour on `soak`. It also leaves
                // out `sweep` and the benchmarks that wait for background work to settle.
                let is_there = |name: &BenchName| {
                    ![self, BenchName::Pooling, BenchName::Soak, BenchName::Vector, BenchName::Contention]
                        .contains(name)
                        && ![BenchName::Footprint, BenchName::Scale, BenchName::Large, BenchName::Aging]
                            .contains(name)
                        && *name != BenchName::Sweep
                        && (*name != BenchName::Tpch || cfg!(feature = "tpch"))
                };
                Self::value_variants().iter().copied().filter(is_there).collect()
            }
            one => vec![one],
        }
    }

    /// Returns the name of the sysbench script, or `None` if this is not a sysbench workload.
    #[must_use]
    pub fn sysbench_script(self) -> Option<&'static str> {
        Some(match self {
            BenchName::OltpInsert => "oltp_insert",
            BenchName::OltpReadWrite => "oltp_read_write",
            BenchName::OltpReadOnly => "oltp_read_only",
            BenchName::OltpWriteOnly => "oltp_write_only",
            BenchName::OltpPointSelect => "oltp_point_select",
            BenchName::OltpUpdateIndex => "oltp_update_index",
            BenchName::OltpUpdateNonIndex => "oltp_update_non_index",
            BenchName::OltpDelete => "oltp_delete",
            BenchName::SelectRandomPoints => "select_random_points",
            BenchName::SelectRandomRanges => "select_random_ranges",
            _ => return None,
        })
    }

    /// Returns the prefix of the benchmark's result names.
    #[must_use]
    pub fn result_prefix(self) -> &'static str {
        match self.sysbench_script() {
            Some(script) => script.trim_start_matches("oltp_").trim_start_matches("select_random_"),
            None if self == BenchName::Tpcb => "tpcb",
            None if self == BenchName::Select => "select",
            None if self == BenchName::Tpcc => "tpcc",
            None if self == BenchName::Append => "append",
            None if self == BenchName::Pages => "pages",
            None if self == BenchName::NodeRestart => "node_restart",
            None if self == BenchName::Restart => "restart",
            None if self == BenchName::Growth => "growth",
            None if self == BenchName::Groups => "groups",
            None if self == BenchName::Drop => "drop",
            None if self == BenchName::Failover => "failover",
            None if self == BenchName::Lag => "lag",
            None if self == BenchName::Region => "region",
            None if self == BenchName::Replication => "replication",
            None if self == BenchName::Load => "load",
            None if self == BenchName::Encryption => "encryption",
            None if self == BenchName::Tls => "tls",
            None if self == BenchName::Backup => "backup",
            None if self == BenchName::Capacity => "capacity",
            None if self == BenchName::Catalog => "catalog",
            None if self == BenchName::Clone => "clone",
            None if self == BenchName::Scan => "scan",
            None if self == BenchName::Analytics => "analytics",
            None if self == BenchName::Vector => "vector",
            None if self == BenchName::Gist => "gist",
            None if self == BenchName::Tpch => "tpch",
            None if self == BenchName::Queries => "queries",
            None if self == BenchName::Branches => "branches",
            None if self == BenchName::Pooling => "pooling",
            None if self == BenchName::Soak => "soak",
            None if self == BenchName::Routines => "routines",
            None if self == BenchName::Footprint => "footprint",
            None if self == BenchName::Scale => "scale",
            None if self == BenchName::Large => "large",
            None if self == BenchName::Isolation => "isolation",
            None if self == BenchName::Aging => "aging",
            None if self == BenchName::Contention => "contention",
            None if self == BenchName::Sweep => "sweep",
            None => "all",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_stands_for_everything_once() {
        let parts = BenchName::All.selected_benchmarks();
        assert_eq!(parts.iter().filter(|name| name.is_standard_workload()).count(), 13);
        let mut names: Vec<_> = parts.iter().map(|load| load.result_prefix()).collect();
        names.sort_unstable();
        names.dedup();
        assert_eq!(
            names.len(),
            38 + usize::from(cfg!(feature = "tpch")),
            "figures of two benchmarks would have one name"
        );
    }
}
