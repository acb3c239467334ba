//! Tests of views: their plans, error fields, and crash recovery.

use sextant_values::sqlstate;

use super::*;

#[tokio::test]
async fn details_and_hints_are_postgresqls() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (a int primary key, b int)",
        "create view v as select a, b from t",
        "create view w as select a from v",
        "create view other as select a from t",
    ])
    .await;
    let e = c.err("drop table t").await;
    assert_eq!(e.sqlstate, sqlstate::DEPENDENT_OBJECTS);
    assert_eq!(e.message, "cannot drop table t because other objects depend on it");
    assert_eq!(
        e.detail.as_deref(),
        Some("view v depends on table t\nview w depends on view v\nview other depends on table t")
    );
    assert_eq!(e.hint.as_deref(), Some("Use DROP ... CASCADE to drop the dependent objects too."));
    let e = c.err("alter table t drop b").await;
    assert_eq!(e.message, "cannot drop column b of table t because other objects depend on it");
    assert_eq!(e.detail.as_deref(), Some("view v depends on column b of table t\nview w depends on view v"));
    let e = c.err("alter table t alter b type text").await;
    assert_eq!(e.detail.as_deref(), Some("rule _RETURN on view v depends on column \"b\""));
    let e = c.err("create or replace view v as select a as x, b from t").await;
    assert_eq!(
        e.hint.as_deref(),
        Some("Use ALTER VIEW ... RENAME COLUMN ... to change name of view column instead.")
    );
    c.run(&["create view d as select distinct a from t"]).await;
    let e = c.err("insert into d values (1)").await;
    assert_eq!(e.detail.as_deref(), Some("Views containing DISTINCT are not automatically updatable."));
    assert_eq!(
        e.hint.as_deref(),
        Some(
            "To enable inserting into the view, provide an INSTEAD OF INSERT trigger or an unconditional ON INSERT DO \
             INSTEAD rule."
        )
    );
    c.notices.clear();
    c.run(&["drop table t cascade"]).await;
    assert_eq!(c.notices, ["drop cascades to 4 other objects"]);
    assert_eq!(c.err("select * from w").await.sqlstate, sqlstate::UNDEFINED_TABLE);
}

#[tokio::test]
async fn a_write_that_would_skip_a_rule_is_rejected() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (a int)",
        "create view v as select a from t",
        "create rule keep as on delete to t where old.a > 0 do instead nothing",
    ])
    .await;
    let e = c.err("delete from v").await;
    assert_eq!(e.sqlstate, sqlstate::FEATURE_NOT_SUPPORTED);
    assert!(e.message.contains("conditional INSTEAD rule"), "{}", e.message);
}

#[tokio::test]
async fn a_simple_view_has_the_plan_of_its_table() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (a int primary key, b int, c text)",
        "create index on t (b)",
        "create view v as select a as x, b + 1 as y, b, c from t where c is not null",
        "create view w as select x, b from v where x > 0",
    ])
    .await;
    for (sql, wanted) in [
        ("explain (costs off) select * from v where x = 3", "Index Scan using t_pkey on t"),
        ("explain (costs off) select * from w where b = 3", "Index Scan using t_b_idx on t"),
        ("explain (costs off) update w set b = 4 where x = 3", "Index Scan using t_pkey on t"),
        ("explain (costs off) delete from v where b = 3", "Index Scan using t_b_idx on t"),
    ] {
        let plan = c.sql(sql).await;
        assert!(plan.contains(wanted), "{sql}: {plan}");
    }
}

#[tokio::test]
async fn a_crash_keeps_views() {
    let store = prepared_store();
    let mut c = open(&store).await;
    c.run(&[
        "create table t (a int primary key, b text)",
        "insert into t values (1, 'it''s'), (2, 'two')",
        "create view v (x, y) as select a, b from t where b <> 'it''s'",
        "alter table t rename column b to renamed",
        "create view gone as select 1",
        "drop view gone",
    ])
    .await;
    c.begin(Isolation::ReadCommitted);
    c.run(&["create view never as select 1"]).await;
    let mut again = open(&store.crash()).await;
    again.check(&[("select x, y from v", "2|two"), ("insert into v values (3, 'c')", "INSERT 0 1")]).await;
    assert_eq!(again.err("select * from gone").await.sqlstate, sqlstate::UNDEFINED_TABLE);
    assert_eq!(again.err("select * from never").await.sqlstate, sqlstate::UNDEFINED_TABLE);
    assert_eq!(again.err("drop table t").await.sqlstate, sqlstate::DEPENDENT_OBJECTS);
    again.check(&[("select renamed from t where a = 3", "c")]).await;
}

#[tokio::test]
async fn a_referential_action_that_would_skip_a_rule_is_rejected() {
    let mut c = fresh().await;
    c.run(&[
        "create table p (id int primary key)",
        "create table t (p int references p on delete cascade on update cascade)",
        "create rule keep as on delete to t do instead nothing",
        "insert into p values (1), (2)",
        "insert into t values (1)",
        "delete from p where id = 2",
        "update p set id = 3",
    ])
    .await;
    let e = c.err("delete from p").await;
    assert_eq!(e.sqlstate, sqlstate::FEATURE_NOT_SUPPORTED);
    assert_eq!(e.message, "the action of foreign key \"t_p_fkey\" would skip rule \"keep\" on table \"t\"");
}

#[tokio::test]
async fn only_a_refresh_adds_rows_to_a_materialized_view() {
    let mut c = fresh().await;
    c.run(&[
        "create materialized view m as select 1 a",
        "create table child (a int)",
        "create table parent (a int) partition by list (a)",
    ])
    .await;
    assert_eq!(c.copy("copy m from stdin", &[&[Some("2")]]).await.unwrap_err().sqlstate, "42809");
    for sql in ["alter table child inherit m", "alter table parent attach partition m default"] {
        assert_eq!(c.err(sql).await.sqlstate, "42809", "{sql}");
    }
}

#[tokio::test]
async fn a_view_without_recorded_domains_gets_them_when_it_is_replaced() {
    let mut c = fresh().await;
    c.run(&[
        "create domain code as varchar(3) check (value <> 'bad')",
        "create table t (a code)",
        "create view v as select a::varchar(3) as a, null::varchar as b from t",
        "create or replace view v as select a, a as b from t",
    ])
    .await;
    assert_eq!(c.err("do 'declare r v; begin r.b := ''bad''; end'").await.sqlstate, "23514");
}
