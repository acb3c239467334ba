//! Runs the TPC-H queries of `sextant bench tpch` at scale factor 0.01. `tpch/` holds the results of PostgreSQL 15 (`psql
//! --no-align --tuples-only`).

use std::fmt::Display;
use std::fs::read_to_string;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use tpchgen::generators::{
    CustomerGenerator, LineItemGenerator, NationGenerator, OrderGenerator, PartGenerator, PartSuppGenerator,
    RegionGenerator, SupplierGenerator,
};

use super::*;

const SCALE: f64 = 0.01;
/// The timeout for a query. With a bad join order, some would take hours.
const TIMEOUT: Duration = Duration::from_secs(60);

fn file(path: &str) -> String {
    let folder: PathBuf = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    read_to_string(folder.join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

async fn fill(c: &mut Client, table: &str, rows: impl Iterator<Item = impl Display>) {
    let parsed = parse(&format!("copy {table} from stdin")).unwrap().remove(0);
    let StatementKind::CopyFrom(spec) = &parsed.kind else { panic!("not a COPY FROM") };
    let mut txn = c.db.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    let mut sink = CopyIn::start(&c.db, &c.ctx, &mut txn, spec).await.unwrap();
    for row in rows {
        let row = row.to_string();
        let fields: Vec<Option<&str>> = row.trim_end_matches('|').split('|').map(Some).collect();
        let row = sink.parse_text_row(fields.into_iter()).unwrap();
        sink.push_row(&mut txn, row).await.unwrap();
    }
    sink.finish(&mut txn).await.unwrap();
    txn.commit().await.unwrap();
}

async fn script(c: &mut Client, path: &str) {
    for statement in file(path).split(";\n").filter(|statement| !statement.trim().is_empty()) {
        c.sql(statement).await;
    }
}

#[tokio::test]
#[ignore = "ci tier"]
async fn all_queries_are_answered_as_postgresql_does() {
    let mut c = fresh().await;
    script(&mut c, "bench/src/tpch/schema.sql").await;
    fill(&mut c, "region", RegionGenerator::new(SCALE, 1, 1).iter()).await;
    fill(&mut c, "nation", NationGenerator::new(SCALE, 1, 1).iter()).await;
    fill(&mut c, "part", PartGenerator::new(SCALE, 1, 1).iter()).await;
    fill(&mut c, "supplier", SupplierGenerator::new(SCALE, 1, 1).iter()).await;
    fill(&mut c, "partsupp", PartSuppGenerator::new(SCALE, 1, 1).iter()).await;
    fill(&mut c, "customer", CustomerGenerator::new(SCALE, 1, 1).iter()).await;
    fill(&mut c, "orders", OrderGenerator::new(SCALE, 1, 1).iter()).await;
    fill(&mut c, "lineitem", LineItemGenerator::new(SCALE, 1, 1).iter()).await;
    script(&mut c, "bench/src/tpch/indexes.sql").await;
    c.sql("analyze").await;
    let mut wrong = Vec::new();
    for n in 1..=22 {
        let sql = file(&format!("bench/src/tpch/queries/{n:02}.sql")).replace("{fraction}", "0.01");
        let wanted = file(&format!("engine/sql/tests/sql/tpch/{n:02}.txt"));
        let began = Instant::now();
        let found = tokio::time::timeout(TIMEOUT, c.try_sql(&sql)).await;
        println!("query {n}: {:?}", began.elapsed());
        // psql prints NULL as an empty string.
        let found = found.map(|found| found.map(|found| if found == "-" { String::new() } else { found }));
        match found {
            Ok(Ok(found)) if found == wanted.trim_end_matches('\n') => {}
            Ok(Ok(found)) => wrong.push(format!("query {n} gave\n{found}\ninstead of\n{wanted}")),
            Ok(Err(error)) => wrong.push(format!("query {n}: {error}")),
            Err(_) => wrong.push(format!(
                "query {n} took longer than {TIMEOUT:?}:\n{}",
                c.sql(&format!("explain {sql}")).await
            )),
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}
