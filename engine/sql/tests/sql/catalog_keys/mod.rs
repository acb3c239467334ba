//! Tests of the keys of system relations: a keyed scan returns the rows of a full scan, and the work for a query does not grow
//! with the tables that it does not describe. Work is counted in rows, not in time.

use std::ops::Range;

use super::{Client, fresh};

/// Catalog queries that clients send to describe a few objects.
const ONE_TABLE: &str = include_str!("one_table.sql");
/// Catalog queries that clients send to describe all tables.
const ALL_TABLES: &str = include_str!("all_tables.sql");

fn statements(script: &str) -> impl Iterator<Item = &str> {
    script.split_terminator(";\n").map(str::trim)
}

/// Runs a test on the stack size of a session, which the joins of many system views need in a debug build.
fn with_every_kind_of_object(test: impl AsyncFnOnce(Client) + Send + 'static) {
    let run = || {
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
            let mut client = fresh().await;
            for statement in statements(include_str!("schema.sql")) {
                client.sql(statement).await;
            }
            test(client).await;
        });
    };
    std::thread::Builder::new().stack_size(sextant_catalog::STACK_BYTES).spawn(run).unwrap().join().unwrap();
}

async fn add_tables(client: &mut Client, numbers: Range<usize>) {
    for n in numbers {
        let columns = "id serial primary key, name text unique, n int default 1 check (n > 0)";
        client.sql(&format!("create table app.t{n} ({columns}, parent int references app.t0)")).await;
    }
}

async fn sorted(client: &mut Client, query: &str) -> Vec<String> {
    let mut lines: Vec<String> = client.sql(query).await.lines().map(str::to_owned).collect();
    lines.sort_unstable();
    lines
}

/// Measures a query's work: the rows that all its plan nodes produce, plus the catalog objects that it visits
/// in full scans.
async fn work(client: &mut Client, query: &str) -> usize {
    let before = client.db.catalog.work_count();
    let plan = client.sql(&format!("explain (analyze, costs off, timing off) {query}")).await;
    let rows = |rest: &str| rest.split(' ').next().unwrap().parse::<usize>().unwrap();
    plan.split("(actual rows=").skip(1).map(rows).sum::<usize>()
        + (client.db.catalog.work_count() - before) as usize
}

/// Checks that looking up each value of `columns` by `condition` returns every row of the relation.
async fn finds_all_rows(client: &mut Client, relation: &str, columns: &str, condition: &str) {
    let keyed = format!(
        "select found.* from (select distinct {columns} from {relation}) v, \
         lateral (select * from {relation} r where {condition} offset 0) found"
    );
    let all = sorted(client, &format!("select * from {relation}")).await;
    assert!(sorted(client, &keyed).await == all, "{relation}: {condition}");
}

#[test]
fn every_key_finds_every_row() {
    with_every_kind_of_object(async |mut client| {
        let candidates = "select c.relname, a.attname, a.atttypid = 'name'::regtype from pg_class c \
                      join pg_attribute a on a.attrelid = c.oid where c.relnamespace = 11 and c.relkind <> 'i' and not c.relhasrules \
                      and a.atttypid in ('oid'::regtype, 'regproc'::regtype, 'name'::regtype)";
        let mut keys = 0;
        for line in client.sql(candidates).await.lines() {
            let [relation, column, is_name] = line.split('|').collect::<Vec<_>>()[..] else {
                panic!("{line}")
            };
            let plan = client
                .sql(&format!(
                    "explain select from {relation} where {column} = '1'::text::{}",
                    if is_name == "t" { "name" } else { "oid" }
                ))
                .await;
            if !plan.contains("Catalog Key") {
                continue;
            }
            keys += 1;
            finds_all_rows(&mut client, relation, column, &format!("r.{column} = v.{column}")).await;
            // Skip `pg_proc` and `pg_collation`, which have too many rows for one prefix search per row.
            if is_name == "t" && !matches!(relation, "pg_proc" | "pg_collation") {
                let by_prefix = format!(
                    "r.{column} like replace(left(v.{column}, -1), '_', '\\_') || '%' and r.{column} || '' = v.{column}"
                );
                finds_all_rows(&mut client, relation, column, &by_prefix).await;
            }
        }
        assert!(keys > 100, "only {keys} keys were tested");
        for (relation, key, scope) in [
            ("pg_class", "relname", "relnamespace"),
            ("pg_type", "typname", "typnamespace"),
            ("pg_constraint", "conname", "connamespace"),
            ("pg_depend", "objid", "classid"),
            ("pg_depend", "refobjid", "refclassid"),
        ] {
            let condition = format!("r.{key} = v.{key} and r.{scope} = v.{scope}");
            finds_all_rows(&mut client, relation, &format!("{key}, {scope}"), &condition).await;
        }
    });
}

#[test]
fn unusual_key_values_change_no_result() {
    with_every_kind_of_object(async |mut client| {
        for condition in [
            "oid = -1",
            "oid::int8 = 5000000000",
            "oid = any (array[1259, null, 1259])",
            "oid = any (null)",
            "relname in ('notes', null)",
            "relname = ''",
            "relname ~ '^(notes|customers)$'",
            "relname ~ '^notesx?$'",
            "relname ~* '^(NOTES)$'",
            "relname like 'order\\_items'",
            "relname like '_rder_items'",
            "relname like 'order#_items' escape '#'",
            "relname = 'NOTES'::app.citext",
            "relname = 'notes' or relkind = 'm'",
            "relname = 'notes' or oid = 1259",
            "relname like 'pg_c%' and relnamespace in (11, 2200)",
            "relkind = '?' and oid = (current_user || ' is no table')::regclass",
        ] {
            let query = format!("select oid from pg_class where {condition}");
            let full = format!("select oid from (select * from pg_class offset 0) c where {condition}");
            assert_eq!(sorted(&mut client, &query).await, sorted(&mut client, &full).await, "{condition}");
        }
    });
}

#[test]
fn the_queries_of_clients_return_the_same_rows_without_keys() {
    with_every_kind_of_object(async |mut client| {
        // Detect queries with a comma-separated FROM list. Without planner rewrites it runs as a cross join,
        // which takes too long for large relations.
        let has_list = |query: &str| {
            [", pg_class ", ", pg_attribute ", ", pg_type "].iter().any(|next| query.contains(next))
        };
        for query in statements(ONE_TABLE).filter(|query| !has_list(query)) {
            client.sql("set sextant.debug_rewrites = off").await;
            let full = sorted(&mut client, query).await;
            client.sql("set sextant.debug_rewrites = on").await;
            assert!(!full.is_empty(), "{query}");
            assert_eq!(sorted(&mut client, query).await, full, "{query}");
        }
    });
}

#[test]
#[ignore = "long tier"]
fn work_grows_only_with_the_tables_that_a_query_describes() {
    with_every_kind_of_object(async |mut client| {
        let mut counts = Vec::new();
        // Start with 80 tables. With fewer, adaptive joins would switch from index lookups to hashing between
        // steps, which changes the work per table.
        for tables in [0..80, 80..160, 160..240] {
            add_tables(&mut client, tables).await;
            let mut of_size = Vec::new();
            for query in statements(ONE_TABLE).chain(statements(ALL_TABLES)) {
                of_size.push(work(&mut client, query).await);
            }
            counts.push(of_size);
        }
        let (few, all) = (statements(ONE_TABLE).count(), statements(ONE_TABLE).chain(statements(ALL_TABLES)));
        for (n, query) in all.enumerate() {
            let [small, medium, large] = [0, 1, 2].map(|size| counts[size][n]);
            if n < few {
                assert!(small > 0 && large == small, "{small} and {large} rows for {query}");
            } else {
                // Both steps add the same number of tables, so linear work grows equally in both. Quadratic
                // work would grow by two thirds more in the second.
                let (first, second) = (medium.saturating_sub(small), large.saturating_sub(medium));
                assert!(second * 4 <= first * 5, "{small}, {medium} and {large} rows for {query}");
            }
        }
    });
}
