//! Measures statements that change every row of a large table.

use std::cell::Cell;
use std::time::{Duration, Instant};

use tokio_postgres::{Client, Error};

use super::WAIT_LIMIT;
use crate::peer::SystemUnderTest;
use crate::rounds::{Series, ms, paired_ratio};
use crate::table::ResultTable;
use crate::workload::ConnectionParams;
use crate::{BenchError, cpu, sql};

const DELETE_ROUNDS: usize = 3;
const MEMORY_LIMIT: &str = "64MB";
/// The pause between the commits of the session that runs beside the UPDATE.
const THINK_TIME: Duration = Duration::from_millis(10);

async fn load(client: &Client, rows: i64) -> Result<(), Error> {
    let create = "DROP TABLE IF EXISTS bulk; CREATE TABLE bulk (id bigint PRIMARY KEY, n int, note text)";
    client.batch_execute(create).await?;
    sql::fill(client, rows, |ids| format!("INSERT INTO bulk SELECT g, 0, 'row ' || g FROM {ids}")).await
}

async fn timed_ms(client: &Client, statement: &str) -> Result<f64, Error> {
    let start = Instant::now();
    client.batch_execute(statement).await?;
    Ok(ms(start.elapsed()))
}

/// Deletes `rows` rows in Sextant and in PostgreSQL by turns.
pub(super) fn compare_deletes(
    systems: [&dyn SystemUnderTest; 2],
    rows: i64,
    table: &mut ResultTable,
) -> Result<(), BenchError> {
    let processes = [systems[0].processes()?, systems[1].processes()?].concat();
    let mut times = [Series::default(), Series::default()];
    for _ in 0..DELETE_ROUNDS {
        for (system, times) in systems.iter().zip(&mut times) {
            times.values.push(sql::with_client(&system.target(), "cannot delete in bulk", async |client| {
                load(client, rows).await?;
                cpu::wait_until_quiet(&processes, WAIT_LIMIT / 12);
                timed_ms(client, "DELETE FROM bulk WHERE n = 0").await
            })?);
        }
    }
    let [ours, theirs] = times;
    table.row(format!(
        "DELETE of {rows} rows: {:.0} ms; PostgreSQL {:.0} ms",
        ours.median(),
        theirs.median()
    ));
    table.figure("aging_delete_time_vs_pg", paired_ratio(&ours, &theirs), "ratio");
    Ok(())
}

/// Updates `rows` rows under a small memory limit and rolls back, while another session commits.
pub(super) fn update_and_roll_back(
    target: &ConnectionParams,
    rows: i64,
    table: &mut ResultTable,
) -> Result<(), BenchError> {
    let measure = async |client: &Client| {
        load(client, rows).await?;
        client.batch_execute(&format!("SET sextant.session_memory_limit = '{MEMORY_LIMIT}'")).await?;
        let (other, is_done) = (sql::connect(target).await?, Cell::new(false));
        other.batch_execute("CREATE TABLE beside AS SELECT 0 AS n").await?;
        let large = async {
            let update = timed_ms(client, "BEGIN; UPDATE bulk SET n = n + 1").await?;
            let rollback = timed_ms(client, "ROLLBACK").await?;
            let unchanged = client.query_one("SELECT count(*) FROM bulk WHERE n = 0", &[]).await?;
            is_done.set(true);
            Ok::<_, Error>((update, rollback, unchanged.try_get::<_, i64>(0)?))
        };
        let small = async {
            let mut latencies = Series::default();
            while !is_done.get() {
                latencies.values.push(timed_ms(&other, "UPDATE beside SET n = n + 1").await?);
                tokio::time::sleep(THINK_TIME).await;
            }
            Ok(latencies)
        };
        tokio::try_join!(large, small)
    };
    let ((update, rollback, unchanged), beside) = sql::with_client(target, "cannot update in bulk", measure)?;
    if unchanged != rows {
        return Err(BenchError::Peer(format!("the rollback restored {unchanged} of {rows} rows")));
    }
    table.row(format!(
        "UPDATE of {rows} rows within {MEMORY_LIMIT}: {update:.0} ms, rollback {rollback:.0} ms"
    ));
    let (commits, p99, longest) = (beside.values.len(), beside.percentile(0.99), beside.percentile(1.0));
    table.row(format!(
        "another session meanwhile: {commits} commits, p99 {p99:.0} ms, longest {longest:.0} ms"
    ));
    table.figure("aging_update_s", update / 1e3, "s");
    table.figure("aging_update_beside_p99_ms", p99, "ms");
    Ok(())
}
