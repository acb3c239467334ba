//! Tests that each fast path is reached, and that `sextant.debug_skip_fast_paths` avoids it without changing the results.

use super::*;

const SCHEMA: [&str; 10] = [
    "set work_mem = '64kB'",
    "create table t (id int primary key, k int, s text)",
    "insert into t select n, n % 5, 'row ' || n from generate_series(1, 200) n",
    "create table child (id int references t on delete cascade on update cascade, n int)",
    "insert into child select 200, n from generate_series(1, 30) n",
    "create table many as select n from generate_series(1, 3000) n",
    "create table log (n int, tags int[])",
    "create table tagged (n int, tags int[])",
    "create index on tagged using gin (tags)",
    "create function sum_of_squares(top int) returns int8 language plpgsql as $$
     declare total int8 := 0; begin for n in 1..top loop total := total + n * n; end loop; return total; end $$",
];

const CONTENTS: &str = "select t::text from t union all select child::text from child
    union all select sum(n)::text from many
    union all select log::text from log union all select tagged::text from tagged where tags @> '{1}' order by 1";

const JOINS: &str = "select count(*), count(b.n) from many a
    left join many b on b.n = a.n + 1 join child on child.n = a.n and child.id <> coalesce(b.n, 0)";

const COPY: &str = "copy log (n) from stdin";

/// The statements that must reach each path, one for each way into it.
const CASES: [(&str, &[&str]); 16] = [
    (
        "bulk_change",
        &[
            "update t set k = k + 1",
            "update t set id = 300 where id = 200",
            "delete from t where id = 200",
            "merge into t using generate_series(1, 99) n on id = n when matched then update set k = n",
        ],
    ),
    ("bulk_delete", &["delete from many where n % 10 <> 0"]),
    (
        "bulk_insert",
        &[
            "insert into t select n, 0 from generate_series(201, 300) n",
            "merge into t using generate_series(201, 300) n on id = n when not matched then insert values (n)",
            COPY,
        ],
    ),
    (
        "bulk_upsert",
        &["insert into t select n, 9 from generate_series(150, 250) n on conflict (id) do update set k = 7"],
    ),
    (
        "deleted_runs",
        &["do $$ begin delete from t where id < 150;
           insert into log select id from t where k > 0 order by id limit 2 for update; end $$"],
    ),
    (
        "empty_side",
        &[
            "select * from log left join many using (n)",
            "select count(*) from many a join log using (n) left join many b using (n)",
        ],
    ),
    ("first_of_group", &["select distinct on (n % 7) n from generate_series(1, 20000) n order by n % 7, -n"]),
    (
        "first_row",
        &[
            "select (select s from t b where b.id = a.k) from t a where id < 9 order by id",
            "do $$ declare v int; begin select k into v from t where id = 7; update t set k = v where id = 1; end $$",
        ],
    ),
    ("formula", &["select sum_of_squares(100)"]),
    (
        "insert_series",
        &[
            "do $$ begin for n in 1..50 loop insert into log values (n); end loop; end $$",
            "do $$ begin for n in 1..50 loop insert into tagged values (n, array[n % 2]); end loop; end $$",
        ],
    ),
    ("join_filters", &[JOINS]),
    ("plain_insert", &["do $$ begin for n in 1..5 loop insert into log values (n); end loop; end $$"]),
    (
        "recursive_inline",
        &[
            "with recursive r(n) as (select 1 union all select n + 1 from r where n < 50) select sum(n) from r",
        ],
    ),
    (
        "repeated_shapes",
        &["do $$ begin create extension postgis; insert into log select count(*) from generate_series(1, 3) r,
           lateral (select from generate_series(1, 9) n where st_within(st_point(n, 0), st_buffer(st_point(0, 0), r + 0.5)) offset 0) s; end $$"],
    ),
    (
        "shared_plan",
        &[
            "do $$ begin for n in 1..9 loop execute format('update t set k = %s where id = %s', -n, n); end loop; end $$",
        ],
    ),
    // It needs two sessions, and has a test of its own.
    ("version_shortcuts", &[]),
];

/// Runs a statement and rolls it back. Returns its answer, the contents of the tables, and the number of uses of `path`.
async fn run_skipping(c: &mut Client, skipped: &str, sql: &str, path: FastPath) -> ([String; 2], u64) {
    c.run(&[&format!("set sextant.debug_skip_fast_paths = '{skipped}'"), "begin"]).await;
    if sql == JOINS {
        // Vectorized joins need more memory.
        c.run(&["set work_mem = '4MB'"]).await;
    }
    let before = path.use_count();
    let answer = match sql {
        COPY => c.copy(sql, &[&[Some("1")], &[Some("2")], &[None]]).await.unwrap().to_string(),
        _ => c.sql(sql).await,
    };
    let uses = path.use_count() - before;
    let contents = c.sql(CONTENTS).await;
    // The COPY has committed in a transaction of its own.
    c.run(&["rollback", "delete from log", SCHEMA[0]]).await;
    ([answer, contents], uses)
}

#[tokio::test]
async fn each_fast_path_is_taken_unless_it_is_skipped() {
    let mut c = fresh().await;
    c.run(&SCHEMA).await;
    let mut faults = Vec::new();
    for (path, name) in FastPath::ALL {
        let (_, statements) = CASES.iter().find(|(own, _)| own == name).expect("each path has statements");
        for sql in *statements {
            let (expected, uses) = run_skipping(&mut c, "", sql, *path).await;
            if uses == 0 {
                faults.push(format!("{name} is not reached by {sql}"));
            }
            for skipped in [name, "all"] {
                let (found, uses) = run_skipping(&mut c, skipped, sql, *path).await;
                assert_eq!(found, expected, "without {skipped}: {sql}");
                if uses > 0 {
                    faults.push(format!("{name} is reached without {skipped} by {sql}"));
                }
            }
        }
    }
    assert!(faults.is_empty(), "{faults:#?}");
}

#[tokio::test]
async fn an_old_snapshot_takes_shortcuts_unless_they_are_skipped() {
    let mut c = fresh().await;
    c.run(&["create table hot (id int primary key, n int)", "insert into hot values (1, 0)"]).await;
    let mut old = Client::new(&c.db);
    old.begin(Isolation::RepeatableRead);
    assert_eq!(old.sql("select n from hot").await, "0");
    for _ in 0..40 {
        c.sql("update hot set n = n + 1").await;
    }
    for skipped in ["", "version_shortcuts", "all", ""] {
        old.run(&[&format!("set sextant.debug_skip_fast_paths = '{skipped}'")]).await;
        let before = FastPath::VersionShortcuts.use_count();
        for sql in ["select n from hot", "select n from hot where id = 1", "select sum(n) from hot"] {
            assert_eq!(old.sql(sql).await, "0");
        }
        assert_eq!(FastPath::VersionShortcuts.use_count() > before, skipped.is_empty(), "without {skipped}");
    }
}
