//! Benchmarks an `hnsw` index against pgvector in standalone PostgreSQL, with default index parameters, one client and cached data.
//!
//! Each side searches with the smallest `hnsw.ef_search` at which its recall of the ten nearest rows reaches the target. Sextant's
//! recall is then measured again after half of the rows were replaced, on a replica, and after its writer was killed.

use std::error::Error as StdError;
use std::path::Path;
use std::pin::pin;
use std::time::{Duration, Instant};

use bytes::BytesMut;
use tokio_postgres::binary_copy::BinaryCopyInWriter;
use tokio_postgres::types::{IsNull, ToSql, Type, to_sql_checked};
use tokio_postgres::{Client, Error};

use crate::peer::{Postgres, Replication, SextantCluster, SystemUnderTest};
use crate::rounds::{Series, paired_ratio};
use crate::sql::{self, failed};
use crate::table::ResultTable;
use crate::{BenchArgs, BenchError};

const ROWS: u32 = 100_000;
const ROWS_QUICK: u32 = 10_000;
const DIMENSIONS: usize = 384;
const CLUSTERS: usize = 100;
/// The number of directions in which the vectors of a cluster mostly vary, as those of embeddings do.
const DIRECTIONS: usize = 4;
const QUERIES: usize = 200;
/// How often a round runs each query.
const REPEATS: usize = 5;
const RECALL_TARGET: f64 = 0.95;
const CACHE_BYTES: u64 = 1 << 30;
const SETTLE_LIMIT: Duration = Duration::from_secs(60);
const NEAREST: &str = "select id from item order by embedding <-> $1 limit 10";

/// A vector in pgvector's binary format.
#[derive(Debug)]
struct Embedding(Vec<u8>);

impl ToSql for Embedding {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Result<IsNull, Box<dyn StdError + Sync + Send>> {
        out.extend_from_slice(&self.0);
        Ok(IsNull::No)
    }

    fn accepts(_: &Type) -> bool {
        true
    }

    to_sql_checked!();
}

/// Returns `count` vectors. Each is a cluster's center, moved along the cluster's directions and by noise in every dimension.
fn generate(count: usize, seed: u64) -> Vec<Embedding> {
    let mut random = fastrand::Rng::with_seed(0);
    let mut any_vector = || (0..DIMENSIONS).map(|_| random.f32() - 0.5).collect::<Vec<f32>>();
    let clusters: Vec<[Vec<f32>; DIRECTIONS + 1]> =
        (0..CLUSTERS).map(|_| std::array::from_fn(|_| any_vector())).collect();
    random.seed(seed);
    let one = |_| {
        let [center, a, b, c, d] = &clusters[random.usize(..CLUSTERS)];
        let [s, t, u, v] = [(); DIRECTIONS].map(|()| 0.3 * (random.f32() - 0.5));
        let mut bytes = [(DIMENSIONS as u16).to_be_bytes(), [0; 2]].concat();
        for n in 0..DIMENSIONS {
            let element = center[n] + s * a[n] + t * b[n] + u * c[n] + v * d[n] + 0.8 * (random.f32() - 0.5);
            bytes.extend_from_slice(&element.to_be_bytes());
        }
        Embedding(bytes)
    };
    (0..count).map(one).collect()
}

async fn copy(client: &Client, first_id: i32, vectors: &[Embedding]) -> Result<(), Error> {
    let sink = client.copy_in("copy item from stdin (format binary)").await?;
    let mut writer = pin!(BinaryCopyInWriter::new(sink, &[Type::INT4, Type::BYTEA]));
    for (id, vector) in (first_id..).zip(vectors) {
        writer.as_mut().write(&[&id, vector]).await?;
    }
    writer.finish().await.map(drop)
}

/// Loads the vectors, and returns the seconds that building the index takes.
async fn load(client: &Client, vectors: &[Embedding]) -> Result<f64, Error> {
    client
        .batch_execute(&format!(
            "create extension vector; create table item (id int, embedding vector({DIMENSIONS}))"
        ))
        .await?;
    copy(client, 0, vectors).await?;
    let workers = std::thread::available_parallelism().map_or(1, usize::from) - 1;
    client
        .batch_execute(&format!(
            "set maintenance_work_mem = '1GB'; set max_parallel_maintenance_workers = {workers}"
        ))
        .await?;
    client.batch_execute("vacuum analyze item").await?;
    let started = Instant::now();
    client.batch_execute("create index on item using hnsw (embedding vector_l2_ops)").await?;
    Ok(started.elapsed().as_secs_f64())
}

async fn search(client: &Client, query: &str, vectors: &[Embedding]) -> Result<Vec<Vec<i32>>, Error> {
    let (statement, mut found) = (client.prepare(query).await?, Vec::new());
    for vector in vectors {
        found.push(client.query(&statement, &[vector]).await?.iter().map(|row| row.get(0)).collect());
    }
    Ok(found)
}

/// The query vectors and their true neighbours.
struct Queries {
    vectors: Vec<Embedding>,
    nearest: Vec<Vec<i32>>,
}

impl Queries {
    /// Finds the true neighbours with a sort key that no index serves.
    async fn new(client: &Client) -> Result<Queries, Error> {
        let vectors = generate(QUERIES, 2);
        let nearest =
            search(client, "select id from item order by l2_distance(embedding, $1) limit 10", &vectors)
                .await?;
        Ok(Queries { vectors, nearest })
    }

    async fn recall(&self, client: &Client, ef_search: u32) -> Result<f64, Error> {
        client.batch_execute(&format!("set hnsw.ef_search = {ef_search}")).await?;
        let found = search(client, NEAREST, &self.vectors).await?;
        let hits = found
            .iter()
            .zip(&self.nearest)
            .map(|(found, nearest)| nearest.iter().filter(|id| found.contains(id)).count());
        Ok(hits.sum::<usize>() as f64 / self.nearest.iter().map(Vec::len).sum::<usize>() as f64)
    }

    /// Sets the smallest `hnsw.ef_search` whose recall is at least `target`, and returns both.
    async fn tune(&self, client: &Client, target: f64) -> Result<(u32, f64), Error> {
        let mut ef_search = 10;
        loop {
            let recall = self.recall(client, ef_search).await?;
            if recall >= target || ef_search == 1000 {
                return Ok((ef_search, recall));
            }
            ef_search = (ef_search + ef_search / 10).min(1000);
        }
    }

    async fn per_second(&self, client: &Client) -> Result<f64, Error> {
        let started = Instant::now();
        for _ in 0..REPEATS {
            search(client, NEAREST, &self.vectors).await?;
        }
        Ok((REPEATS * QUERIES) as f64 / started.elapsed().as_secs_f64())
    }
}

/// Compares build and search, and returns Sextant's `hnsw.ef_search`.
async fn compare(
    (ours, theirs): (&Client, &Client),
    rows: u32,
    rounds: u32,
    table: &mut ResultTable,
) -> Result<u32, Error> {
    let vectors = generate(rows as usize, 1);
    let (built_there, built) = (load(theirs, &vectors).await?, load(ours, &vectors).await?);
    let queries = Queries::new(theirs).await?;
    let (their_ef, their_recall) = queries.tune(theirs, RECALL_TARGET).await?;
    let (ef_search, recall) = queries.tune(ours, their_recall).await?;
    let (mut own, mut other) = (Series::default(), Series::default());
    for _ in 0..rounds {
        own.values.push(queries.per_second(ours).await?);
        other.values.push(queries.per_second(theirs).await?);
    }
    let ratio = paired_ratio(&own, &other);
    table.row(format!("{:<28} {built:>9.1} {built_there:>9.1} {:>6.2} x", "build (s)", built_there / built));
    table.row(format!("{:<28} {ef_search:>9} {their_ef:>9}", "hnsw.ef_search"));
    table.row(format!("{:<28} {recall:>9.3} {their_recall:>9.3}", "recall"));
    table.row(format!(
        "{:<28} {:>9.0} {:>9.0} {ratio:>6.2} x",
        "queries a second",
        own.median(),
        other.median()
    ));
    table.figure("vector_build_vs_pg_alone", built_there / built, "ratio");
    table.figure("vector_search_vs_pg_alone", ratio, "ratio");
    Ok(ef_search)
}

/// Deletes every other row and inserts as many new ones, a tenth at a time.
async fn replace_half(client: &Client, rows: u32) -> Result<(), Error> {
    let vectors = generate(rows as usize / 2, 3);
    let part = vectors.len().div_ceil(10).max(1);
    for (first, vectors) in (0..).step_by(part).zip(vectors.chunks(part)) {
        let end = first + vectors.len();
        client
            .batch_execute(&format!(
                "delete from item where id % 2 = 0 and id / 2 >= {first} and id / 2 < {end}"
            ))
            .await?;
        copy(client, (rows as usize + first) as i32, vectors).await?;
    }
    client.batch_execute("vacuum item").await
}

pub(crate) fn run(args: &BenchArgs, sextant: &Path) -> Result<ResultTable, BenchError> {
    let (rows, (rounds, _)) =
        (args.rows.unwrap_or(if args.quick { ROWS_QUICK } else { ROWS }), args.rounds());
    let postgres = Postgres::start(Replication::Alone)?;
    if !postgres
        .run_sql("select name from pg_available_extensions")?
        .lines()
        .any(|name| name.trim() == "vector")
    {
        return Err(BenchError::Peer(
            "this PostgreSQL lacks pgvector. Set POSTGRES_BIN to the folder with the programs of one that has it".to_owned(),
        ));
    }
    let cluster = SextantCluster::with_replica_and_cache(sextant, args.segments, CACHE_BYTES)?;
    let writer = cluster.wait_for_writer(SETTLE_LIMIT)?;
    let mut table = ResultTable::new("Vector search: Sextant, pgvector, and the speed ratio");
    table.configuration.push(format!(
        "{rows} vectors of {DIMENSIONS} dimensions in {CLUSTERS} clusters, {rounds} alternating rounds"
    ));
    let (ef_search, queries) = sql::block_on(async {
        let ours = sql::connect(&writer.target).await.map_err(failed("cannot connect to Sextant"))?;
        let theirs =
            sql::connect(&postgres.target()).await.map_err(failed("cannot connect to PostgreSQL"))?;
        let ef_search = compare((&ours, &theirs), rows, rounds, &mut table)
            .await
            .map_err(failed("the comparison failed"))?;
        let started = Instant::now();
        replace_half(&ours, rows).await.map_err(failed("Sextant cannot replace rows"))?;
        table.row(format!("{:<28} {:>9.1}", "replacing half (s)", started.elapsed().as_secs_f64()));
        Ok((ef_search, Queries::new(&ours).await.map_err(failed("Sextant cannot find the true neighbours"))?))
    })?;
    let mut measure = |name: &str, target| {
        let recall = sql::block_on(async {
            let client = sql::connect(target).await.map_err(failed("cannot connect to Sextant"))?;
            queries.recall(&client, ef_search).await.map_err(failed(NEAREST))
        })?;
        table.row(format!("{:<28} {recall:>9.3}", format!("recall {}", name.replace('_', " "))));
        table.figure(format!("vector_recall_{name}"), recall, "ratio");
        Ok::<(), BenchError>(())
    };
    measure("after_replacing", &writer.target)?;
    let replica = cluster.engines()?.into_iter().find(|engine| engine.name != writer.name);
    let replica = replica.ok_or_else(|| BenchError::Peer("the cluster has no replica".to_owned()))?;
    measure("on_a_replica", &replica.target)?;
    crate::peer::signal("-KILL", &[writer.pid])?;
    let successor = cluster.wait_for_writer(SETTLE_LIMIT)?;
    measure("after_a_kill", &successor.target)?;
    let (needed, _) = sql::block_on(async {
        let client = sql::connect(&successor.target).await.map_err(failed("cannot connect to Sextant"))?;
        queries.tune(&client, RECALL_TARGET).await.map_err(failed(NEAREST))
    })?;
    table.row(format!("{:<28} {needed:>9}", "hnsw.ef_search needed then"));
    Ok(table)
}
