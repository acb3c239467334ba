//! Compares the disk space of all six page stores with that of one PostgreSQL server, and measures how
//! much of it the file system gets back after DROP. It also reports the nodes' whole folders, with their logs.

use std::path::Path;
use std::time::{Duration, Instant};

use super::MIB;
use crate::peer::{Postgres, Replication, SextantCluster, StorageNodes, SystemUnderTest};
use crate::sql::{self, failed};
use crate::table::ResultTable;
use crate::workload::ConnectionParams;
use crate::{BenchArgs, BenchError, tpch};

const DOCUMENTS: &str = include_str!("documents.sql");
const STORE_LIMIT: Duration = Duration::from_secs(1800);
/// The benchmark watches the disk after DROP for this long, or until `RETURNED_SHARE` is back.
const RETURN_LIMIT: Duration = Duration::from_secs(300);
const RETURNED_SHARE: f64 = 0.8;

#[derive(Clone, Copy)]
enum Data {
    Documents { rows: u32 },
    Tpch { scale: f64 },
}

impl Data {
    fn name(self) -> &'static str {
        match self {
            Data::Documents { .. } => "documents",
            Data::Tpch { .. } => "tpch",
        }
    }

    /// Loads the data, and returns by how many MiB the database grew.
    fn load(self, target: &ConnectionParams) -> Result<f64, BenchError> {
        let before = sql::database_mib(target)?;
        sql::block_on(async {
            let client = sql::connect(target).await.map_err(failed("cannot connect"))?;
            match self {
                Data::Tpch { scale } => tpch::load(&client, scale).await,
                Data::Documents { rows } => {
                    let create = "CREATE TABLE documents (id bigint PRIMARY KEY, body jsonb NOT NULL)";
                    client.batch_execute(create).await.map_err(failed("cannot create the documents"))?;
                    let insert = |series: &str| DOCUMENTS.replace("{series}", series);
                    sql::fill(&client, rows.into(), insert).await.map_err(failed("cannot load the documents"))
                }
            }
        })?;
        Ok(sql::database_mib(target)? - before)
    }
}

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let mut table = ResultTable::new("Footprint: six page stores, compared with one PostgreSQL server");
    let (rows, scale) = (args.rows(), tpch::scale_factor(args)?);
    let mut sets = vec![Data::Documents { rows }];
    table.configuration.push(format!(
        "{rows} JSON documents; {} segments; only the whole folders count logs",
        args.segments
    ));
    if cfg!(feature = "tpch") {
        table.configuration.push(format!("TPC-H at scale factor {scale}, with its indexes"));
        sets.push(Data::Tpch { scale });
    } else {
        table.row("tpch: not measured, because this binary was built without `--features tpch`".to_owned());
    }
    for data in sets {
        let postgres_mib = data.load(&Postgres::start(Replication::Alone)?.target())?;
        let cluster = SextantCluster::start(sextant, args.segments)?;
        measure(data, postgres_mib, &StorageNodes { cluster: &cluster, sextant }, &mut table)?;
    }
    Ok(table)
}

fn measure(
    data: Data,
    postgres_mib: f64,
    nodes: &StorageNodes<'_>,
    table: &mut ResultTable,
) -> Result<(), BenchError> {
    let (name, target) = (data.name(), nodes.cluster.target());
    let pages_mib = data.load(&target)?;
    nodes.wait_until_repaired(STORE_LIMIT)?;
    nodes.wait_until_stored(STORE_LIMIT)?;
    let (stored, folders) = (nodes.page_store_bytes()?, nodes.folder_bytes()?);
    table.row(format!(
        "{name}: {pages_mib:.0} MiB of pages take {:.0} MiB in all page stores, and the whole folders {:.0} MiB; \
         PostgreSQL takes {postgres_mib:.0} MiB",
        stored / MIB,
        folders / MIB
    ));
    table.figure(format!("footprint_{name}_vs_pg"), stored / MIB / postgres_mib, "ratio");
    table.figure(format!("footprint_{name}_page_stores_mib"), stored / MIB, "MiB");
    table.figure(format!("footprint_{name}_folders_mib"), folders / MIB, "MiB");

    sql::execute(&target, "DROP SCHEMA public CASCADE")?;
    let (dropped, mut returned) = (Instant::now(), 0.0);
    while returned < RETURNED_SHARE && dropped.elapsed() < RETURN_LIMIT {
        std::thread::sleep(Duration::from_secs(1));
        returned = 1.0 - nodes.page_store_bytes()? / stored;
    }
    let seconds = dropped.elapsed().as_secs_f64();
    let left_mib = nodes.folder_bytes()? / MIB;
    table.row(format!(
        "{name}: {:.0} % of the page stores' space was back {seconds:.0} s after DROP; the whole folders took {left_mib:.0} MiB",
        returned * 100.0
    ));
    table.figure(format!("footprint_{name}_folders_after_drop_mib"), left_mib, "MiB");
    table.figure(format!("footprint_{name}_returned"), returned, "ratio");
    table.figure(format!("footprint_{name}_return_s"), seconds, "s");
    Ok(())
}
