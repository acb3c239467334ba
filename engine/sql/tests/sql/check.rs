//! Tests that the `sextant check` functions find corruption injected below the SQL layer, and that their repairs remove it.

use serde_json::Value;
use sextant_catalog::{TableInfo, relation};

use super::*;

impl Client {
    fn table(&self, name: &str) -> Arc<TableInfo> {
        let view = self.db.catalog.view(None);
        view.table(view.find_relation(catalog::PUBLIC_NAMESPACE, name).unwrap().oid()).unwrap().clone()
    }

    /// Stores a row without checking constraints, and with index entries only if `is_indexed` is set.
    async fn smuggle(&mut self, table: &str, values: &str, is_indexed: bool) {
        let prepared = self.prepare(&format!("values ({values})"), &[]).await.unwrap();
        let row = self.execute(&prepared, Vec::new()).await.unwrap().0.remove(0);
        let mut table = TableInfo::clone(&self.table(table));
        table.indexes.retain(|_| is_indexed);
        let mut txn = self.db.txns.begin(Isolation::ReadCommitted);
        txn.begin_statement();
        relation::insert(&mut txn, &table, &row).await.unwrap();
        txn.commit().await.unwrap();
    }

    async fn findings(&mut self, call: &str) -> Vec<Value> {
        serde_json::from_str(&self.sql(&format!("select findings from {call}")).await).unwrap()
    }

    /// Expects findings of these kinds, runs their repairs, and expects none afterwards.
    async fn repair(&mut self, call: &str, kinds: &[&str]) {
        let findings = self.findings(call).await;
        assert_eq!(findings.iter().map(|one| &one["kind"]).collect::<Vec<_>>(), kinds, "{findings:#?}");
        for finding in findings {
            let statements = finding["repair"].as_str().unwrap().split_terminator(';');
            self.run(&statements.collect::<Vec<_>>()).await;
        }
        assert_eq!(self.findings(call).await, Vec::<Value>::new());
    }
}

#[tokio::test]
async fn each_kind_of_bad_row_is_found_and_repaired() {
    let mut c = fresh().await;
    c.run(&[
        "create domain small as int check (value < 10)",
        "create table owners (id int primary key)",
        "insert into owners values (1)",
        "create table t (id int primary key, owner int references owners, name text not null check (name <> ''), n small,
            twice int generated always as (id * 2) stored, span int4range, exclude using gist (span with &&))",
        "insert into t (id, owner, name, n, span) values (1, 1, 'one', 1, '[1,5)')",
    ])
    .await;
    let call = "sextant_check_rows('t', 0, 100)";
    c.repair(call, &[]).await;
    for (values, is_indexed, kinds) in [
        ("1, 1, 'again', 1, 2, null::int4range", false, &["duplicate_key", "missing_index_entry"][..]),
        ("2, 7, 'two', 1, 4, null", true, &["foreign_key_violation"]),
        ("3, 1, null, 1, 6, null", true, &["not_null_violation"]),
        ("4, 1, '', 1, 8, null", true, &["check_violation"]),
        ("5, 1, 'five', 50, 10, null", true, &["domain_violation"]),
        ("6, 1, 'six', 1, 12, '[4,9)'::int4range", true, &["exclusion_violation"]),
        ("7, 1, 'seven', 1, 0, null", true, &["wrong_generated_value"]),
        ("8, 1, 'eight', 1, 16, null", false, &["missing_index_entry", "missing_index_entry"]),
    ] {
        c.smuggle("t", values, is_indexed).await;
        c.repair(call, kinds).await;
    }
    c.check(&[
        ("select id, twice from t order by id", "1|2\n7|14\n8|16"),
        ("select name from t where id = 8", "eight"),
    ])
    .await;
}

#[tokio::test]
async fn a_row_that_an_inverted_index_lacks_is_found() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (tags int[])",
        "create index on t using gin (tags)",
        "insert into t values ('{1,2}')",
    ])
    .await;
    c.smuggle("t", "array[2, 3]", false).await;
    c.repair("sextant_check_rows('t', 0, 100)", &["missing_index_entry"]).await;
}

#[tokio::test]
async fn domain_violations_are_found_inside_arrays_and_composite_values() {
    let mut c = fresh().await;
    c.run(&[
        "create domain d as int check (value < 10)",
        "create type pair as (x d)",
        "create type lax as (x int)",
        "create table list (x d[])",
        "create table nested (x pair)",
        "insert into list values ('{1,5}')",
        "insert into nested values (row(5))",
        "alter domain d add check (value < 2) not valid",
    ])
    .await;
    for (table, values) in [("list", "array[1, 50]"), ("nested", "row(50)::lax")] {
        let call = format!("sextant_check_rows('{table}', 0, 100)");
        c.repair(&call, &[]).await;
        c.smuggle(table, values, true).await;
        c.repair(&call, &["domain_violation"]).await;
    }
}

#[tokio::test]
async fn a_misplaced_row_is_moved_without_losing_the_rows_that_refer_to_it() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (id int primary key) partition by range (id)",
        "create table low partition of t for values from (0) to (10)",
        "create table high partition of t for values from (10) to (20)",
    ])
    .await;
    let low = "sextant_check_rows('low', 0, 100)";
    c.smuggle("low", "25", true).await;
    c.repair(low, &["wrong_partition"]).await;
    c.run(&["create table child (id int references t on delete cascade)"]).await;
    c.smuggle("low", "15", true).await;
    c.smuggle("child", "15", true).await;
    c.repair("sextant_check_rows('child', 0, 100)", &[]).await;
    c.repair(low, &["wrong_partition"]).await;
    c.check(&[("select tableoid::regclass, id from t", "high|15"), ("select id from child", "15")]).await;
}

#[tokio::test]
async fn the_repair_of_a_misplaced_row_works_beside_triggers_and_the_checks_of_its_partition() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (id int) partition by range (id)",
        "create table low partition of t for values from (0) to (10)",
        "create table high partition of t (check (id <> 13)) for values from (10) to (20)",
        "create trigger quiet before update on t for each row execute function suppress_redundant_updates_trigger()",
    ])
    .await;
    for id in ["12", "13"] {
        c.smuggle("low", id, true).await;
        c.repair("sextant_check_rows('low', 0, 100)", &["wrong_partition"]).await;
    }
    c.check(&[("select tableoid::regclass, id from t", "high|12")]).await;
}

#[tokio::test]
async fn rows_are_checked_in_batches_by_superusers_and_not_against_unvalidated_constraints() {
    let mut c = fresh().await;
    c.run(&[
        "create table t as select generate_series(1, 5) as n",
        "alter table t add check (n < 0) not valid",
        "create role clerk",
    ])
    .await;
    let batches = "select one.checked, two.checked, two.next_row, two.findings
        from sextant_check_rows('t', 0, 3) one, sextant_check_rows('t', one.next_row, 3) two";
    c.check(&[(batches, "3|2|-|[]")]).await;
    c.sql("set role clerk").await;
    assert_eq!(c.err("select * from sextant_check_rows('t', 0, 3)").await.sqlstate, "42501");
    assert_eq!(c.err("select * from sextant_check_definitions()").await.sqlstate, "42501");
}

#[tokio::test]
async fn definitions_that_lost_their_function_or_type_fail_alone_and_can_be_dropped() {
    let store = MemoryStore::new();
    let mut c = open(&store).await;
    c.run(&[
        "create function f(int) returns int language sql immutable as 'select $1'",
        "create type mood as enum ('calm')",
        "create domain feeling as mood",
        "create table t (n int check (f(n) > 0), twice int generated always as (f(n) * 2) stored)",
        "create unique index by_f on t (f(n))",
        "create table moods (m mood, n int)",
        "create view v as select f(n) from t",
        "create domain positive as int check (f(value) > 0)",
        "create schema gone",
        "create table gone.orphan (n int)",
        "insert into t values (1)",
        "insert into moods values ('calm', 7)",
    ])
    .await;
    let (view, catalog) = (c.db.catalog.view(None), &c.db.catalog);
    let mut txn = c.db.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    catalog.drop_routine(&mut txn, view.routines_named("f")[0].oid).await.unwrap();
    catalog.drop_type(&mut txn, view.find_type(catalog::PUBLIC_NAMESPACE, "mood").unwrap()).await.unwrap();
    catalog.drop_namespace(&mut txn, "gone").await.unwrap();
    txn.commit().await.unwrap();
    c.db.reload_catalog().await.unwrap();

    let broken: Vec<String> =
        c.db.broken_definitions().into_iter().map(|(_, broken)| broken.object_description).collect();
    assert!(broken[0].starts_with("schema dropped_schema_"), "{broken:?}");
    assert_eq!(broken[1..], ["type public.feeling", "column m of table public.moods", "index public.by_f"]);
    c.check(&[("select n from t where n = 1", "1"), ("select count(*) > 0 from pg_attribute", "t")]).await;
    assert!(c.err("select n from moods").await.message.contains("column m of table public.moods"));
    assert_eq!(c.err("alter table moods rename m to other").await.sqlstate, "55000");
    assert_eq!(c.err("reindex index by_f").await.sqlstate, "55000");
    c.rollback();
    c.repair("sextant_check_definitions()", &["broken_definition"; 8]).await;

    assert_eq!(c.db.broken_definitions(), []);
    c.db.reload_catalog().await.unwrap();
    c.check(&[("insert into t values (2, 4)", "INSERT 0 1"), ("select * from moods", "7")]).await;
    assert_eq!(c.db.broken_definitions(), []);
}

#[tokio::test]
async fn definitions_follow_a_changed_attribute_or_the_change_is_rejected() {
    let mut c = fresh().await;
    c.run(&["create type pair as (a int)"]).await;
    let (add, rename) = ("alter type pair add attribute b int", "alter type pair rename attribute a to z");
    c.run(&["create table t (v pair) partition by list (v)"]).await;
    assert_eq!(c.err(add).await.sqlstate, "0A000");
    c.run(&[
        "drop table t",
        "create table filled (v pair default '(1)')",
        "create table keyed (v pair) partition by list (((v).a))",
        "create table ones partition of keyed for values in (1)",
        "create table checked (v pair check ((v).a > 0))",
        rename,
    ])
    .await;
    c.db.reload_catalog().await.unwrap();
    c.check(&[("insert into keyed values ('(1)')", "INSERT 0 1"), ("select (v).z from ones", "1")]).await;
    assert_eq!(c.err("insert into checked values ('(0)')").await.sqlstate, "23514");
    c.run(&["drop table keyed", add]).await;
    c.db.reload_catalog().await.unwrap();
    c.check(&[("insert into filled default values", "INSERT 0 1"), ("select v from filled", "(1,)")]).await;
    assert_eq!(c.db.broken_definitions(), []);
}

#[tokio::test]
async fn a_valid_index_that_a_partition_lacks_is_found_and_built() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (id int) partition by range (id)",
        "create table t1 partition of t for values from (0) to (10)",
        "create unique index t_id on only t (id)",
        "insert into t values (1), (1), (2)",
    ])
    .await;
    let call = "sextant_check_definitions()";
    c.repair(call, &[]).await;

    // Release 0.2.0 marked such an index as valid.
    let table = c.table("t");
    let mut changed = TableInfo::clone(&table);
    Arc::make_mut(&mut changed.indexes[0]).valid = true;
    let mut txn = c.db.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    c.db.catalog.alter_table(&mut txn, &table, changed).await.unwrap();
    txn.commit().await.unwrap();

    assert_eq!(c.err("reindex index t_id").await.detail.as_deref(), Some("Key (id)=(1) is duplicated."));
    c.rollback();
    c.run(&["delete from t where id = 1"]).await;
    c.repair(call, &["broken_definition"]).await;
    assert_eq!(c.err("insert into t values (2)").await.sqlstate, "23505");
}

#[tokio::test]
async fn a_row_is_not_deleted_for_a_constraint_that_depends_on_the_session() {
    let mut c = fresh().await;
    c.run(&[
        "create domain midnight as timestamptz check (value::time = '00:00')",
        "create function day_of(timestamptz) returns date language sql immutable as 'select $1::date'",
        "create function recent(timestamptz) returns bool language sql immutable as $$select $1 >= '2020-01-01'$$",
        "create table t (at timestamptz check (recent(at)), day date, began midnight, check (at::date = day),
                         derived date generated always as (day_of(at)) stored)",
        "set timezone = 'Asia/Tokyo'",
        "insert into t values ('2020-01-01 01:00', '2020-01-01', '2020-01-01')",
        "set timezone = 'UTC'",
    ])
    .await;
    let findings = c.findings("sextant_check_rows('t', 0, 100)").await;
    assert_eq!(findings.len(), 4, "{findings:#?}");
    for finding in findings {
        assert!(finding["problem"].as_str().unwrap().contains("may depend on the session"), "{finding}");
        assert!(finding["repair"].as_str().unwrap().starts_with("-- "), "{finding}");
    }
}

#[tokio::test]
async fn constraints_are_evaluated_with_the_search_path_of_the_owner() {
    let mut c = fresh().await;
    c.run(&[
        "create type status as enum ('a')",
        "create function is_status(text) returns bool language plpgsql immutable as
         'begin perform $1::status; return true; exception when others then return false; end'",
        "create function positive(int) returns bool language sql immutable as 'select $1 > 0'",
        "create function valid(int) returns bool language sql immutable as 'select positive($1)'",
        "create table t (s text check (is_status(s)), n int check (valid(n)))",
        "insert into t values ('a', 1)",
        "set search_path = pg_catalog",
    ])
    .await;
    let findings = c.findings("sextant_check_rows('public.t', 0, 100)").await;
    assert!(findings.is_empty(), "{findings:#?}");
}

#[tokio::test]
async fn a_leftover_entry_of_a_partial_index_changes_no_answer() {
    let mut c = fresh().await;
    c.run(&[
        "create function small(int) returns bool immutable language sql as 'select $1 < 10'",
        "create table t (a int, b int)",
        "create unique index on t (b) where small(a)",
        "insert into t values (1, 1), (5, 5)",
        "create or replace function small(int) returns bool immutable language sql as 'select $1 < 3'",
        "insert into t values (2, 5)",
    ])
    .await;
    c.check(&[("select a from t where small(a) and b = 5", "2")]).await;
    c.repair("sextant_check_rows('t', 0, 100)", &[]).await;
}

#[tokio::test]
async fn a_repair_names_a_table_with_control_characters_on_one_line() {
    let mut c = fresh().await;
    c.run(&[
        "create function ok(int) returns bool language sql immutable return true",
        "create table \"it's \"\"x\"\"\n\\y\" (i int check (ok(i)))",
        "insert into \"it's \"\"x\"\"\n\\y\" values (1)",
        "create or replace function ok(int) returns bool language sql immutable return false",
    ])
    .await;
    let call = "pg_class c, sextant_check_rows(c.oid, 0, 100) where relname like 'it''s%'";
    let findings = c.findings(call).await;
    assert!(
        findings[0]["repair"].as_str().unwrap().contains(r#"U&"it's ""x""\000A\005Cy""#),
        "{findings:#?}"
    );
    c.repair(call, &["check_violation"]).await;
}

#[tokio::test]
async fn a_misplaced_row_is_moved_even_if_no_column_can_be_assigned() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (id int generated always as identity) partition by list (id)",
        "create table one partition of t for values in (1)",
        "create table rest partition of t default",
    ])
    .await;
    c.smuggle("one", "2", true).await;
    c.repair("sextant_check_rows('one', 0, 100)", &["wrong_partition"]).await;
    assert_eq!(c.sql("table rest").await, "2");
}

#[tokio::test]
async fn moving_a_misplaced_row_runs_no_action_of_a_key_on_its_partition() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (id int) partition by list (id)",
        "create table one partition of t (unique (id)) for values in (1)",
        "create table rest partition of t default",
        "create table child (id int references one (id) on delete cascade)",
    ])
    .await;
    c.smuggle("one", "2", true).await;
    c.sql("insert into child values (2)").await;
    c.repair("sextant_check_rows('one', 0, 100)", &["wrong_partition"]).await;
    assert_eq!(c.sql("select (table rest), (table child)").await, "2|2");
}

#[tokio::test]
async fn rows_that_block_each_others_move_are_moved_together() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (id int, u int) partition by list (id)",
        "create table one partition of t (unique (u)) for values in (1)",
        "create table two partition of t (unique (u)) for values in (2)",
    ])
    .await;
    c.smuggle("one", "2, 7", true).await;
    c.smuggle("two", "1, 7", true).await;
    c.repair("sextant_check_rows('one', 0, 100)", &["wrong_partition"]).await;
    assert_eq!(c.sql("select (select id from one), (select id from two)").await, "1|2");
}

#[tokio::test]
async fn a_row_that_conflicts_only_with_a_deleted_row_is_kept() {
    let mut c = fresh().await;
    c.run(&["create table t (a int unique, b int check (b > 0))"]).await;
    c.smuggle("t", "1, 0", true).await;
    c.smuggle("t", "1, 2", false).await;
    c.repair("sextant_check_rows('t', 0, 100)", &["check_violation", "missing_index_entry"]).await;
    assert_eq!(c.sql("table t").await, "1|2");
}

#[tokio::test]
async fn an_excluded_row_is_found_although_the_index_lacks_it() {
    let mut c = fresh().await;
    c.run(&["create table t (a int, exclude (a with =))", "insert into t values (1)"]).await;
    c.smuggle("t", "1", false).await;
    c.repair("sextant_check_rows('t', 0, 100)", &["exclusion_violation"]).await;
    assert_eq!(c.sql("table t").await, "1");
}

#[tokio::test]
async fn a_row_is_not_deleted_for_a_violation_that_its_other_repair_ends() {
    let mut c = fresh().await;
    c.run(&[
        "create table keys (k int primary key)",
        "insert into keys values (2)",
        "create table g (a int, b int generated always as (a * 2) stored references keys unique)",
        "create table t (id int, u int) partition by list (id)",
        "create table one partition of t (unique (u)) for values in (1)",
        "create table two partition of t for values in (2)",
    ])
    .await;
    c.smuggle("g", "1, 5", true).await;
    c.repair("sextant_check_rows('g', 0, 100)", &["wrong_generated_value"]).await;
    c.smuggle("one", "2, 7", true).await;
    c.smuggle("one", "1, 7", false).await;
    c.repair("sextant_check_rows('one', 0, 100)", &["wrong_partition", "missing_index_entry"]).await;
    assert_eq!(c.sql("select (select b from g), (select count(*) from t)").await, "2|2");
}

#[tokio::test]
async fn a_repair_finds_a_row_that_has_been_updated() {
    let mut c = fresh().await;
    c.run(&[
        "create table keys as select 1 as k",
        "alter table keys add primary key (k)",
        "create table t (a int references keys, b int generated always as (a * 2) stored, note text)",
        "insert into t values (1)",
    ])
    .await;
    let call = "sextant_check_rows('t', 0, 100)";
    // The first repair of the row changes its ctid.
    c.smuggle("t", "-1, 5, null", true).await;
    c.repair(call, &["wrong_generated_value", "foreign_key_violation"]).await;
    c.run(&[
        "update t set note = 'updated'",
        "create function is_fine(int) returns bool immutable language plpgsql as 'begin return true; end'",
        "alter table t add check (is_fine(a))",
        "create or replace function is_fine(int) returns bool immutable language plpgsql as 'begin return false; end'",
    ])
    .await;
    let place = c.sql("select ctid from t").await;
    let findings = c.sql(&format!("select findings from {call}")).await;
    assert!(findings.contains(&format!("WHERE ctid = '{place}';")), "{findings}");
}

#[tokio::test]
async fn a_finding_rests_on_the_row_whose_repair_ends_it() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (id int primary key, u int check (u > 0)) partition by list (id)",
        "create table one partition of t for values in (1, 3)",
        "create table two partition of t for values in (2, 4)",
        "create table child (id int references two)",
    ])
    .await;
    for (table, values) in [("one", "2, 1"), ("child", "2"), ("one", "4, 1"), ("two", "4, 0")] {
        c.smuggle(table, values, true).await;
    }
    let one = c.findings("sextant_check_rows('one', 0, 100)").await;
    let (two, child) = (
        c.findings("sextant_check_rows('two', 0, 100)").await,
        c.findings("sextant_check_rows('child', 0, 100)").await,
    );
    for (waiting, first) in [(&child[0], &one[0]), (&one[1], &two[0])] {
        assert!(first["changes"].as_array().unwrap().contains(&waiting["rests_on"]), "{waiting} {first}");
    }
}

#[tokio::test]
async fn a_move_that_a_replica_trigger_could_skip_is_commented_out() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (id int) partition by list (id)",
        "create table one partition of t for values in (1)",
        "create table rest partition of t default",
        "create function skip() returns trigger language plpgsql as 'begin return null; end'",
        "create trigger skip before insert on rest for each row execute function skip()",
        "alter table rest enable replica trigger skip",
    ])
    .await;
    c.smuggle("one", "2", true).await;
    let findings = c.findings("sextant_check_rows('one', 0, 100)").await;
    assert!(findings[0]["repair"].as_str().unwrap().starts_with("-- First disable"), "{findings:#?}");
}

#[tokio::test]
async fn faulty_index_function_is_no_reason_to_delete_rows() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (n int)",
        "insert into t values (1)",
        "create function f(n int) returns int immutable language plpgsql as 'begin return n; end'",
        "create index i on t (f(n))",
        "create or replace function f(n int) returns int immutable language plpgsql as 'begin end'",
    ])
    .await;
    let findings = c.findings("sextant_check_rows('t', 0, 100)").await;
    assert_eq!(findings.iter().map(|one| &one["repair"]).collect::<Vec<_>>(), ["REINDEX INDEX public.i;"]);
}

#[tokio::test]
async fn long_keys_of_wide_rows_are_checked_exactly() {
    let mut c = fresh().await;
    let columns: String = (0..600).map(|n| format!(", c{n} float8 default random()")).collect();
    c.run(&[
        &format!("create table t (body text unique{columns})"),
        "insert into t select repeat('x', 5000) || n from generate_series(1, 20) n",
        "update t set body = body || 'y' where body like '%0'",
        "vacuum t",
    ])
    .await;
    let call = "sextant_check_rows('t', 0, 100)";
    c.repair(call, &[]).await;
    for (n, kind) in [(21, "missing_index_entry"), (7, "duplicate_key")] {
        c.smuggle("t", &format!("repeat('x', 5000) || {n}{}", ", 0::float8".repeat(600)), false).await;
        c.repair(call, &[kind]).await;
    }
}

#[tokio::test]
async fn the_temporary_objects_of_other_sessions_are_not_reported() {
    let mut owner = fresh().await;
    owner.run(&["create temp table t (id serial)", "create temp view v as table t"]).await;
    let report = Client::new(&owner.db).sql("select * from sextant_check_definitions()").await;
    assert!(report.ends_with("|[]"), "{report}");
}

#[tokio::test]
async fn indexes_stay_sound_when_a_stored_type_changes_its_attributes() {
    let mut c = fresh().await;
    c.run(&[
        "create type pair as (a int, b int)",
        "create table t (id int, p pair, unique (id) include (p))",
        "create index on t (((p).b))",
        "insert into t select g, (g, -g)::pair from generate_series(1, 50) g",
        "vacuum t",
        "alter type pair drop attribute a, add attribute c text",
    ])
    .await;
    c.repair("sextant_check_rows('t', 0, 100)", &[]).await;
}
