//! Tests that ANALYZE statistics are stored, are visible, and influence plans.

use sextant_executor::analyze::giving_way;
use sextant_tables::txn::{LockWait, TableLock};

use super::*;

async fn tables(store: &Arc<MemoryStore>) -> Client {
    let mut c = open(store).await;
    c.run(&[
        "create table t (id int primary key, kind text, at date, n numeric, j jsonb)",
        "create index t_kind on t (kind)",
        "create index t_at on t (at)",
        "insert into t select n, case when n % 100 = 0 then 'rare' when n % 10 = 0 then null else 'common' end, \
         date '2026-01-01' + n / 10, n / 4, '{}' from generate_series(1, 4000) n",
    ])
    .await;
    c
}

async fn plan(c: &mut Client, sql: &str) -> String {
    c.sql(&format!("explain (costs off) {sql}")).await
}

#[tokio::test]
async fn what_it_learns_is_kept_and_shown() {
    let store = prepared_store();
    let mut c = tables(&store).await;
    assert_eq!(c.sql("select reltuples from pg_class where relname = 't'").await, "-1");
    assert_eq!(c.sql("analyze t").await, "ANALYZE");
    let shown = [
        ("select reltuples, relpages > 0 from pg_class where relname = 't'", "4000|t"),
        (
            "select attname, null_frac, avg_width, n_distinct, most_common_vals, most_common_freqs from pg_stats \
             where tablename = 't' and attname in ('id', 'kind') order by 1",
            "id|0|4|-1|-|-\nkind|0.09|6|2|{common,rare}|{0.9,0.01}",
        ),
        (
            "select array_length(histogram_bounds, 1), histogram_bounds[1], correlation from pg_stats where attname = 'at'",
            "65|2026-01-01|1",
        ),
        ("select n_live_tup, n_mod_since_analyze, last_analyze is null from pg_stat_user_tables", "4000|0|f"),
        // The stored statistics must not appear as a comment.
        ("select count(*) from pg_description where objoid = 't'::regclass", "0"),
        ("select obj_description('t'::regclass) is null, count(*) from pg_statistic_ext", "t|0"),
    ];
    c.check(&shown).await;
    c.run(&["insert into t select n from generate_series(4001, 4100) n", "delete from t where id <= 30"])
        .await;
    assert_eq!(c.sql("select n_live_tup, n_mod_since_analyze from pg_stat_user_tables").await, "4070|130");
    assert_eq!(c.sql("select pg_stat_get_live_tuples('t'::regclass)").await, "4070");
    drop(c);
    let mut c = open(&store).await;
    c.check(&shown[..3]).await;
    c.run(&["alter table t alter kind type int using 5"]).await;
    let known = "select attname from pg_stats where tablename = 't' order by 1";
    assert_eq!(c.sql(known).await, "at\nid\nj\nn", "other values than were counted");
    c.run(&["drop table t"]).await;
    assert_eq!(c.sql(known).await, "");
}

#[tokio::test]
async fn an_index_is_left_alone_where_it_leads_to_most_rows() {
    let mut c = tables(&prepared_store()).await;
    let (common, rare) = ("select * from t where kind = 'common'", "select * from t where kind = 'rare'");
    let (late, early) =
        ("select * from t where at > '2026-01-05'", "select * from t where at < '2026-01-05'");
    for sql in [common, rare, late, early] {
        assert!(plan(&mut c, sql).await.starts_with("Index Scan"), "{sql}");
    }
    c.run(&["analyze"]).await;
    for (sql, wanted) in [
        (common, "Seq Scan on t"),
        (rare, "Index Scan using t_kind"),
        (late, "Seq Scan on t"),
        (early, "Index Scan using t_at"),
        // The parameter could be the rare value, so the index is used.
        ("select * from t where kind = $1", "Index Scan using t_kind"),
        ("select * from t where id = 5", "Index Scan using t_pkey"),
        ("select * from t where at > '2026-01-05' order by at limit 3", "Limit\n  ->  Index Scan using t_at"),
    ] {
        let prepared = c.prepare(&format!("explain (costs off) {sql}"), &[]).await.unwrap();
        let params = vec![Datum::text("rare"); prepared.parameters.len()];
        let rows = c.execute(&prepared, params).await.unwrap().0;
        let shown: Vec<&str> = rows.iter().map(|row| row[0].as_str().unwrap()).collect();
        assert!(shown.join("\n").starts_with(wanted), "{sql}: {shown:?}");
    }
    for (condition, scan, wanted) in [
        ("kind = 'rare'", "Index Scan using t_kind on t", 40..=40),
        // The comparison is on timestamps, but the statistics are for dates.
        ("at < date '2026-01-01' + interval '40 days'", "Index Scan using t_at on t", 390..=410),
        (
            "at >= date '2026-01-11' and at < date '2026-01-11' + interval '1 month'",
            "Index Scan using t_at on t",
            300..=320,
        ),
    ] {
        let shown = c.sql(&format!("explain select * from t where {condition}")).await;
        let rows = shown.lines().next().and_then(|line| line.split_once(" rows=")).unwrap().1;
        let rows: u32 = rows.split(' ').next().unwrap().parse().unwrap();
        assert!(shown.contains(scan) && wanted.contains(&rows), "{condition}: {shown}");
    }
}

#[tokio::test]
async fn prepared_plans_are_made_anew() {
    let mut c = tables(&prepared_store()).await;
    let prepared = c.prepare("select count(*) from t where kind = 'common'", &[]).await.unwrap();
    assert!(!prepared.is_stale(&c.db, None));
    c.run(&["analyze t"]).await;
    assert!(prepared.is_stale(&c.db, None));
    assert_eq!(c.execute(&prepared, Vec::new()).await.unwrap().0, [[Datum::Int8(3600)]]);
}

#[tokio::test]
async fn tables_that_changed_are_analyzed_without_being_asked() {
    let mut c = tables(&prepared_store()).await;
    let version = |c: &Client| c.db.catalog.version(None);
    c.run(&["create table few (id int)", "insert into few select generate_series(1, 50)"]).await;
    c.run(&["create table off (id int) with (autovacuum_enabled = false)"]).await;
    c.run(&["insert into off select generate_series(1, 500)"]).await;
    c.run(&["create table zero (id int) with (autovacuum_enabled = 0)", "insert into zero table off"]).await;
    sextant_executor::analyze::analyze_due_tables(&c.db).await.unwrap();
    let rows =
        "select relname, reltuples from pg_class where relname in ('t', 'few', 'off', 'zero') order by 1";
    assert_eq!(c.sql(rows).await, "few|-1\noff|-1\nt|4000\nzero|-1");
    let before = version(&c);
    c.run(&["update t set n = 1 where id <= 449"]).await;
    sextant_executor::analyze::analyze_due_tables(&c.db).await.unwrap();
    assert_eq!(version(&c), before, "a tenth of the rows and fifty more have to change");
    c.run(&["update t set n = 1 where id <= 2"]).await;
    sextant_executor::analyze::analyze_due_tables(&c.db).await.unwrap();
    assert_ne!(version(&c), before);
    let after = version(&c);
    sextant_executor::analyze::analyze_due_tables(&c.db).await.unwrap();
    assert_eq!(version(&c), after, "once is enough");
    assert_eq!(
        c.sql("select last_autoanalyze is null from pg_stat_user_tables where relname = 't'").await,
        "f"
    );
}

#[tokio::test]
async fn it_counts_what_its_own_transaction_made() {
    let mut c = tables(&prepared_store()).await;
    let known = "select relname, reltuples from pg_class where relname in ('t', 'new') order by 1";
    c.begin(Isolation::ReadCommitted);
    c.run(&["insert into t values (9999)", "create table new as select 1 as a", "analyze t, new"]).await;
    assert_eq!(c.sql(known).await, "new|1\nt|4001");
    c.rollback();
    assert_eq!(c.sql(known).await, "t|-1");
    c.begin(Isolation::ReadCommitted);
    c.run(&["insert into t values (9999)", "analyze"]).await;
    c.commit().await;
    assert_eq!(c.sql(known).await, "t|4001");
}

#[tokio::test]
async fn a_prefix_is_estimated_from_its_place_in_the_histogram() {
    let mut c = fresh().await;
    c.run(&[
        "create table names as select 'name' || n as name from generate_series(10000, 29999) n",
        "analyze names",
    ])
    .await;
    for (prefix, actual) in [("name1", 10_000.0), ("name12", 1000.0), ("name123", 100.0), ("name1234", 10.0)]
    {
        let plan = c.sql(&format!("explain select * from names where name like '{prefix}%'")).await;
        let rows: f64 = plan.split_once("rows=").unwrap().1.split(' ').next().unwrap().parse().unwrap();
        assert!((0.5..2.0).contains(&(rows / actual)), "{plan}");
    }
}

#[tokio::test]
async fn it_finds_the_rows_among_billions_of_unused_row_ids() {
    let mut c = open(&prepared_store()).await;
    c.run(&["create table aged (n int, pad text)"]).await;
    let oid = c.sql("select 'aged'::regclass::oid").await.parse().unwrap();
    let table = c.db.catalog.view(None).table(oid).unwrap().clone();
    for n in 0..50 {
        table.store.allocate_row_ids(1 << 40).await.unwrap();
        c.run(&[&format!("insert into aged values ({n} % 2, repeat('x', 500))")]).await;
    }
    c.run(&["analyze aged"]).await;
    assert_eq!(c.sql("select reltuples from pg_class where relname = 'aged'").await, "50");
    assert_eq!(
        c.sql("select n_distinct from pg_stats where tablename = 'aged' and attname = 'n'").await,
        "2"
    );
    // Parallel workers would not finish if they visited every range of ids.
    for switch in ["sextant.debug_vectorized", "sextant.debug_parallel"] {
        c.ctx.update_session_info(|session| drop(session.settings.insert(switch.into(), "force".into())));
    }
    assert_eq!(c.sql("select count(*), sum(n) from aged").await, "50|25");
}

#[tokio::test]
async fn background_work_gives_way_to_ddl_but_not_to_writes() {
    let mut c = tables(&prepared_store()).await;
    let oid: u32 = c.sql("select 't'::regclass::oid").await.parse().unwrap();
    let mut txn = c.db.txns.begin(Isolation::ReadCommitted);
    txn.lock_table(oid, TableLock::ShareUpdateExclusive, LockWait::NoWait).await.unwrap();
    let written = giving_way(&mut txn, oid, Box::pin(c.sql("delete from t where id = 1"))).await;
    assert_eq!(written.as_deref(), Some("DELETE 1"));
    let ddl = tokio::spawn(async move { c.sql("alter table t add x int").await });
    assert_eq!(giving_way(&mut txn, oid, std::future::pending::<()>()).await, None);
    txn.rollback();
    assert_eq!(ddl.await.unwrap(), "ALTER TABLE");
}

#[tokio::test]
async fn verbose_vacuum_shows_that_index_cleanup_off_reads_no_index() {
    let mut c = tables(&prepared_store()).await;
    for (cleanup, examined) in [("off", 0), ("on", 12_000)] {
        c.sql(&format!("vacuum (verbose, index_cleanup {cleanup}) t")).await;
        c.notices.extend(c.ctx.take_notices().into_iter().map(|notice| notice.fields.message.clone()));
        let report = c.notices.last().unwrap();
        assert!(
            report.contains(" 4000 live") && report.contains(&format!(" {examined} examined")),
            "{report}"
        );
    }
}
