//! Tests volumes whose page numbers, transaction IDs and LSNs pass a border that a narrow integer would not survive.
//!
//! No test can write that much. So it opens a new volume as a writer, and moves the three counters to just below their
//! borders. The skipped pages count as allocated, and all protection groups up to them exist.

use std::sync::Arc;

use sextant_engine::buffer::BufferPool;
use sextant_engine::mtr::MiniTxn;
use sextant_engine::space::{self, RootSlots};
use sextant_meta::{MetaClient, PgInfo};
use sextant_node::http_get;
use sextant_redo::{Geometry, Lsn, NodeId, PAGE_SIZE, PageId};
use sextant_testkit::cluster::{Cluster, Process, StandaloneProcess};
use sextant_testkit::{DEADLINE, any_engine, connect_to, eventually, eventually_ok, wait_for_ok};
use sextant_volume::{LAL_BYTES, LogStore, OpenOptions, Volume};
use tokio_postgres::Client;

use crate::replicas::{run, text, until};

const VOLUME: &str = "large";
/// The offset of the first unallocated page's number in the control page, as in `docs/formats/engine-pages.md`.
const NEXT_PAGE_AT: usize = 40;
const IDS_PER_COMMIT_PAGE: u64 = 1020;
/// The most by which an opening extends its truncation range at random.
const NONCE_BYTES_MAX: u64 = 1 << 20;

/// The distances from the borders at which the work starts. The LSN is up to two nonces further away.
const PAGES_BEFORE: u64 = 300;
const IDS_BEFORE: u64 = 1500;
const LOG_BYTES_BEFORE: u64 = 1 << 20;

/// Each round takes 100 transaction IDs and writes 150 kB. The commit table keeps its four newest pages, so its
/// watermark passes the border within this many rounds.
const ROUNDS: u64 = 80;

/// A round adds 100 rows in a subtransaction each, of which every tenth is rolled back, and updates the rows of round 0.
const SCHEMA: &str = "
    create function body(id int) returns text language sql immutable return (
        select string_agg(md5(id || '.' || n), '' order by n) from generate_series(1, case id % 50 when 1 then 700 else 30 end) n);
    create table t (id int primary key, updates int not null default 0, tags int[], body text);
    create index on t using gin (tags);
    insert into t select n, 0, array[n % 7], body(n) from generate_series(0, 99) n where n % 10 <> 0;
    create procedure add_round(round int) language plpgsql as $$ begin
        for id in 100 * round .. 100 * round + 99 loop
            begin
                insert into t values (id, 0, array[id % 7], body(id));
                if id % 10 = 0 then raise 'this row is rolled back'; end if;
            exception when raise_exception then null;
            end;
        end loop;
        update t set updates = updates + 1 where id < 100;
    end $$";

#[derive(Clone, Copy)]
struct Borders {
    page: u64,
    transaction: u64,
    lsn: u64,
    geometry: Geometry,
}

impl Borders {
    fn at(border: u64) -> Borders {
        Borders { page: border, transaction: border, lsn: border, geometry: Geometry::DEFAULT }
    }
}

/// Opens the volume as its writer, while no engine runs.
async fn open(cluster: &Cluster, reach: Lsn) -> (Arc<Volume>, Arc<BufferPool>) {
    let unused = cluster.address(9).to_string();
    let defaults = OpenOptions::new(MetaClient::new(cluster.meta_addresses()), VOLUME, "test");
    let options =
        OpenOptions { advertise: unused.clone(), http: unused, reach, deadline: DEADLINE, ..defaults };
    let (volume, _) = Volume::open_writer(options).await.expect("the volume opens");
    let pool = BufferPool::new(volume.clone(), 4 << 20).expect("a cache");
    (volume, pool)
}

/// Leaves the volume as if a long life had brought it close to the borders.
async fn approach(cluster: &Cluster, borders: Borders) {
    // This opening and the engine's each skip the allocation limit and a nonce.
    let reach = Lsn(borders.lsn - LOG_BYTES_BEFORE - 2 * (LAL_BYTES + NONCE_BYTES_MAX));
    let (volume, pool) = open(cluster, reach).await;
    let next_page = borders.page - PAGES_BEFORE;
    // Each attempt has a deadline, which thousands of new groups can miss on a busy host.
    eventually_ok("the groups exist", async || volume.ensure_pages(PageId(next_page)).await).await;
    let next_id = (borders.transaction - IDS_BEFORE) / IDS_PER_COMMIT_PAGE * IDS_PER_COMMIT_PAGE;
    let skip = |mtr: &mut MiniTxn<'_>| {
        let control = mtr.latch(PageId(0))?;
        mtr.set(control, NEXT_PAGE_AT, &next_page.to_le_bytes());
        // All earlier transactions count as committed, which the few real ones are.
        [RootSlots::TXID_HIGH_WATER, RootSlots::COMMIT_WATERMARK, RootSlots::ABORTED_SET_START]
            .into_iter()
            .try_for_each(|slot| RootSlots::set(mtr, slot, next_id))
    };
    let ((), lsn) = pool.write(skip).await.expect("the counters are moved");
    volume.durable(lsn).await.expect("the change is durable");
    assert_eq!(pool.run(|| space::usage(&pool)).await.expect("the usage").pages, next_page);
    volume.close().await;
}

async fn number(client: &Client, query: &str) -> u64 {
    let answer = text(client, query).await;
    answer.parse().unwrap_or_else(|_| panic!("{query} returns {answer}"))
}

/// Returns a new transaction ID and the current LSN.
async fn position(client: &Client) -> (u64, u64) {
    (
        number(client, "select txid_current()").await,
        number(client, "select pg_current_wal_lsn() - '0/0'").await,
    )
}

/// Asserts that the table and its indexes have exactly the rows that `rounds` rounds leave.
async fn expect_rounds(client: &Client, rounds: u64) {
    let ids: Vec<u64> = (0..100 * (rounds + 1)).filter(|id| id % 10 != 0).collect();
    let wrong = format!(
        "select count(*) from t where body is distinct from body(id) or updates <> case when id < 100 then {rounds} else 0 end"
    );
    assert_eq!(number(client, &wrong).await, 0);
    assert_eq!(number(client, "select count(*) from t").await, ids.len() as u64);
    assert_eq!(number(client, "select sum(id) from t").await, ids.iter().sum::<u64>());
    let tagged = ids.iter().filter(|id| *id % 7 == 3).sum::<u64>();
    run(client, "set enable_seqscan = off").await;
    assert_eq!(number(client, "select sum(id) from t where tags @> '{3}'").await, tagged);
    run(client, "reset enable_seqscan").await;
}

async fn group_of(cluster: &Cluster, borders: Borders) -> PgInfo {
    let mut volume = MetaClient::new(cluster.meta_addresses()).volume(VOLUME).await.expect("the volume");
    volume.pgs.swap_remove(borders.geometry.pg_for_page(PageId(borders.page)).0 as usize)
}

fn node_at(cluster: &Cluster, address: std::net::SocketAddr) -> Process {
    cluster.role("segment").into_iter().find(|node| node.address == address).expect("a storage node")
}

fn archive(cluster: &Cluster) -> String {
    cluster.data().join("archive").display().to_string()
}

fn start_engine(cluster: &Cluster, instance: &str, nth: u16, options: &[&str]) -> (StandaloneProcess, u16) {
    cluster.engine_for(VOLUME, instance, nth, &[&["--archive", &archive(cluster)], options].concat())
}

/// Creates a restore point, which archives all log up to it.
fn keep(cluster: &Cluster, name: &str) {
    wait_for_ok("a restore point", || cluster.sextant(&["history", "keep", VOLUME, "--name", name]));
}

/// Restores a point into a new volume, which must have its rows and accept more.
async fn restore(cluster: &Cluster, point: &str, rounds: u64) {
    let words = ["restore", VOLUME, "--to", point, "--restore-point", point, "--no-endpoint"];
    cluster.sextant(&words).expect("the point is restored");
    let (engine, port) = cluster.engine_for(point, point, 3, &["--must-exist"]);
    let client = connect_to(port).await;
    expect_rounds(&client, rounds).await;
    run(&client, &format!("call add_round({})", rounds + 1)).await;
    expect_rounds(&client, rounds + 1).await;
    engine.stop();
}

/// Replaces one copy of the border's group in each zone, and kills the nodes of the three other copies.
async fn leave_only_repaired_copies(cluster: &Cluster, borders: Borders, spared: NodeId) -> Vec<Process> {
    let group = group_of(cluster, borders).await;
    let mut members = group.members;
    members.sort_by_key(|member| (member.az, member.node != spared));
    for zone in members.chunks(2) {
        let (pg, node) = (group.pg.to_string(), zone[0].node.to_string());
        let words = ["segment", "replace", "--volume", VOLUME, "--pg", &pg, "--node", &node];
        cluster.sextant(&words).expect("the copy is replaced");
    }
    let killed: Vec<Process> = members.chunks(2).map(|zone| node_at(cluster, zone[1].addr)).collect();
    killed.iter().for_each(Process::kill);
    killed
}

async fn cross(borders: Borders) {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart", "--nodes-per-az", "3"]);
    let (engine, port) =
        start_engine(&cluster, "first", 1, &["--pages-per-pg", &borders.geometry.pages_per_pg.to_string()]);
    run(&connect_to(port).await, SCHEMA).await;
    engine.stop();
    approach(&cluster, borders).await;

    let (engine, port) = start_engine(&cluster, "first", 1, &[]);
    let (writer, old_snapshot) = (connect_to(port).await, connect_to(port).await);
    let (first_id, first_lsn) = position(&writer).await;
    assert!(first_id < borders.transaction && first_lsn < borders.lsn, "{first_id}, {first_lsn}");
    // The replica's cache is smaller than the table, so it always reads from storage.
    let (second_engine, second_port) = start_engine(&cluster, "second", 2, &["--cache-bytes", "4194304"]);
    let replica = any_engine(second_port).await;
    run(&writer, "call add_round(1)").await;
    keep(&cluster, "below");
    run(&old_snapshot, "begin isolation level repeatable read").await;
    expect_rounds(&old_snapshot, 1).await;

    // One storage node misses the crossing, and must catch up.
    let before = Borders { page: borders.page - PAGES_BEFORE, ..borders };
    let absent = group_of(&cluster, before).await.members[0];
    let absent_node = node_at(&cluster, absent.addr);
    absent_node.kill();
    for round in 2..=ROUNDS {
        run(&writer, &format!("call add_round({round})")).await;
    }
    let start_node = |node: &Process| cluster.start_node(node, &["--archive", &archive(&cluster)]);
    let mut nodes = vec![start_node(&absent_node)];
    let (last_id, last_lsn) = position(&writer).await;
    assert!(last_id > borders.transaction && last_lsn > borders.lsn, "{last_id}, {last_lsn}");
    expect_rounds(&old_snapshot, 1).await;
    run(&old_snapshot, "commit").await;
    expect_rounds(&writer, ROUNDS).await;
    let (rows, all_rows) = ("select count(*) from t", (90 * (ROUNDS + 1)).to_string());
    until(&replica, rows, &all_rows).await;
    expect_rounds(&replica, ROUNDS).await;

    let (http, unsettled_ids) = (cluster.address(51).to_string(), "sextant_engine_commit_table_ids");
    eventually("the commit table is truncated beyond the border", async || {
        let ids = http_get::metric(&http, unsettled_ids, DEADLINE).await.ok()?? as u64;
        (ids < last_id - borders.transaction).then_some(())
    })
    .await;
    for id in [first_id, last_id] {
        assert_eq!(text(&writer, &format!("select pg_xact_status('{id}')")).await, "committed");
    }
    // The 32-bit IDs of SQL wrap around, and their ages do not.
    let oldest = number(&writer, "select max(age(xmin)) from t where id >= 100").await;
    assert!((100 * ROUNDS..2 * (last_id - first_id)).contains(&oldest), "{oldest}");
    run(&writer, "vacuum t").await;

    keep(&cluster, "above");
    restore(&cluster, "below", 1).await;
    restore(&cluster, "above", ROUNDS).await;
    for restored in ["below", "above"] {
        cluster.sextant(&["volume", "drop", restored, "--yes"]).expect("the volume is dropped");
    }
    cluster.sextant(&["history", "verify"]).expect("the archive is whole");

    let killed = leave_only_repaired_copies(&cluster, borders, absent.node).await;
    expect_rounds(&replica, ROUNDS).await;
    nodes.extend(killed.iter().map(start_node));

    // The writer dies with an open transaction, and the replica takes over.
    run(&writer, &format!("begin; call add_round({})", ROUNDS + 1)).await;
    drop(engine);
    let writer = connect_to(second_port).await;
    expect_rounds(&writer, ROUNDS).await;
    run(&writer, &format!("call add_round({})", ROUNDS + 1)).await;
    expect_rounds(&writer, ROUNDS + 1).await;
    cluster.sextant(&["check", "--volume", VOLUME, "--quiet"]).expect("the table agrees with its indexes");
    // Almost all groups are empty, so each gets a small share of the pages to compare.
    let groups = u64::from(borders.geometry.pg_for_page(PageId(borders.page)).0) + 1;
    let pages = (8000 / groups).max(2).to_string();
    wait_for_ok("the copies are equal", || cluster.sextant(&["verify", "--pages", &pages]));
    second_engine.stop();

    let (volume, pool) = open(&cluster, Lsn::ZERO).await;
    let pages = pool.run(|| space::usage(&pool)).await.expect("the usage").pages;
    assert!(pages > borders.page + PAGES_BEFORE, "only {pages} pages were allocated");
    volume.close().await;
    drop(nodes);
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long tier"]
async fn a_volume_of_few_groups_passes_2_to_the_32() {
    // The page after the border is also the first of a new group.
    cross(Borders { geometry: Geometry { pages_per_pg: 1 << 29 }, ..Borders::at(1 << 32) }).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long tier"]
async fn a_volume_passes_2_to_the_31() {
    cross(Borders::at(1 << 31)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long tier"]
async fn a_volume_passes_2_to_the_32() {
    cross(Borders::at(1 << 32)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long tier"]
async fn a_volume_passes_128_tib() {
    let bytes = 128 << 40;
    cross(Borders { page: bytes / PAGE_SIZE as u64, lsn: bytes, ..Borders::at(1 << 40) }).await;
}
