//! Tests that a transaction needs no memory for each row that it changes, locks, indexes or samples.

use sextant_testkit::by_tier;
use sextant_testkit::cluster::Volume;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn every_kind_of_change_runs_under_a_small_memory_limit() {
    let mut volume = Volume::started();
    let (client, rows) = (volume.connect().await, by_tier(80_000, 80_000, 1_000_000));
    let setup = format!(
        "CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent VALUES (1);
         CREATE TABLE t (id int PRIMARY KEY, n int, parent int REFERENCES parent ON DELETE CASCADE);
         INSERT INTO t SELECT g, 0, 1 FROM generate_series(1, {rows}) g;
         CREATE TABLE parts (id int, n int) PARTITION BY LIST (n); CREATE TABLE zero PARTITION OF parts FOR VALUES IN (0);
         CREATE TABLE other PARTITION OF parts DEFAULT; INSERT INTO parts SELECT id, n FROM t;
         CREATE TABLE exclusive (id int, EXCLUDE (id WITH =));
         SET work_mem = '1MB'; SET maintenance_work_mem = '1MB'"
    );
    client.batch_execute(&setup).await.expect("the tables are loaded");
    client.batch_execute("SET sextant.session_memory_limit = '10MB'").await.expect("the limit is set");
    let block_for_each_row = format!(
        "DO $$ BEGIN FOR i IN 1..{rows} LOOP
             BEGIN UPDATE t SET n = 1 WHERE id = i; EXCEPTION WHEN check_violation THEN END;
         END LOOP; END $$"
    );
    for (statement, count) in [
        ("SELECT count(*) FROM (SELECT FROM t FOR UPDATE) locked", 1),
        (block_for_each_row.as_str(), 0),
        ("MERGE INTO t USING parts ON parts.id = t.id WHEN MATCHED THEN UPDATE SET n = 2", rows),
        ("INSERT INTO t SELECT id FROM parts ON CONFLICT (id) DO UPDATE SET n = 3", rows),
        ("UPDATE t SET id = -t.id FROM parts WHERE parts.id = t.id", rows),
        ("UPDATE parts SET n = 1", rows),
        ("INSERT INTO exclusive SELECT id FROM t", rows),
        ("DELETE FROM parts", rows),
        ("DELETE FROM parent", 1),
    ] {
        let changed =
            client.execute(statement, &[]).await.unwrap_or_else(|error| panic!("{statement}: {error:?}"));
        assert_eq!(changed, count, "{statement}");
    }
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn maintenance_adapts_to_a_memory_limit_below_its_setting() {
    let mut volume = Volume::started();
    let client = volume.connect().await;
    let setup =
        "CREATE TABLE t AS SELECT g AS id, repeat(md5(g::text), 12) AS key FROM generate_series(1, 30000) g";
    client.batch_execute(setup).await.expect("the table is loaded");
    client.batch_execute("SET sextant.session_memory_limit = '10MB'").await.expect("the limit is set");
    for statement in
        ["CREATE INDEX ON t (key)", "CREATE INDEX CONCURRENTLY ON t (key, id)", "ANALYZE t", "VACUUM FULL t"]
    {
        client.batch_execute(statement).await.unwrap_or_else(|error| panic!("{statement}: {error:?}"));
    }
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn an_ivfflat_build_samples_within_the_memory_limit() {
    let mut volume = Volume::started();
    let client = volume.connect().await;
    // A full sample of these vectors takes 20 MB.
    let setup = "CREATE EXTENSION vector;
        CREATE TABLE t AS SELECT g AS id, array_fill(g::real, ARRAY[512])::vector(512) AS v FROM generate_series(1, 10000) g;
        SET sextant.session_memory_limit = '10MB'";
    client.batch_execute(setup).await.expect("the table is loaded");
    let build = "CREATE INDEX ON t USING ivfflat (v) WITH (lists = 4); SET enable_seqscan = off";
    client.batch_execute(build).await.expect("the index is built");
    let nearest = "SELECT id FROM t ORDER BY v <-> array_fill(700::real, ARRAY[512])::vector LIMIT 1";
    assert_eq!(client.query_one(nearest, &[]).await.expect("the index is searched").get::<_, i32>(0), 700);
    volume.stop();
}
