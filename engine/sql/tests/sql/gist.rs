//! Tests that GiST indexes return the rows of a table scan: beside writers, after a crash, and when an older build created them.

use super::inverted::{Prng, forget};
use super::*;

const TABLE: &[&str] = &[
    "create extension btree_gist",
    "create extension ltree",
    "create extension cube",
    "create extension pg_trgm",
    "create extension postgis",
    "create table d (id int primary key, n int, r int4range, p point, b box, a inet, l ltree, c cube, t text, g geometry, e geography)",
    "create index on d using gist (g)",
    "create index on d using gist (e)",
    "create index on d using gist (n, r)",
    "create index on d using gist (p)",
    "create index on d using spgist (b)",
    "create index on d using gist (a inet_ops)",
    "create index on d using gist (l)",
    "create index on d using gist (c)",
    "create index on d using gist (t gist_trgm_ops)",
];

/// Returns an upsert of `count` rows, whose values depend on the ID and on `salt`.
fn upsert(first: usize, count: usize, salt: usize) -> String {
    format!(
        "insert into d select id, nullif(x % 40, 0),
            case x % 23 when 0 then 'empty' when 1 then int4range(x, null) when 2 then null else int4range(x, x + y % 30) end,
            case when x % 31 > 0 then point(x - 500, y - 500) end, box(point(x, y), point(x + y % 40, y + x % 40)),
            set_masklen(('10.' || x % 8 || '.' || y % 256 || '.1')::inet, 12 + x % 20),
            subpath((x % 5 || '.' || y % 7 || '.' || x % 11 || '.z')::ltree, 0, 1 + y % 4),
            cube(array[x, y, x % 9], array[x + 20, y + 20, 9]), 'w' || x % 90 || ' item' || y,
            case x % 29 when 0 then 'POLYGON EMPTY' when 1 then null when 2 then st_point(x, y)
                else st_makeline(st_point(x + 0.1, y), st_point(x + y % 50, y + x % 50 + 0.1)) end,
            st_makeline(st_point(x * 0.36, y * 0.17 - 85), st_point(x * 0.36 + y % 20, y * 0.17 - 85 + x % 3))
        from generate_series({first}, {first} + {count} - 1) id,
            lateral (select (id * 7919 + {salt}) % 1000 x, (id * 337 + {salt} * 3) % 997 y) s
        order by id on conflict (id) do update set (n, r, p, b, a, l, c, t, g, e) =
            (excluded.n, excluded.r, excluded.p, excluded.b, excluded.a, excluded.l, excluded.c, excluded.t, excluded.g, excluded.e)"
    )
}

/// Compares a random condition and a random ordering with and without the index.
async fn compare(c: &mut Client, rng: &mut Prng) {
    let (x, y, kind) = (rng.roll(1000), rng.roll(1000), rng.roll(12));
    let mut any = |symbols: &[&'static str]| symbols[rng.roll(symbols.len())];
    let (range, area) =
        (format!("int4range({x}, {x} + 9)"), format!("box(point({x}, {y}), point({x} + 60, {y} + 60))"));
    let (shape, place) = (
        format!("st_makeenvelope({x}, {y}, {x} + 70, {y} + 70)"),
        format!("st_point({x} * 0.36, {y} * 0.18 - 90)::geography"),
    );
    let condition = match kind {
        0 => format!("r {} {range}", any(&["&&", "@>", "<@", "=", "<<", ">>", "&<", "&>", "-|-"])),
        1 => format!("n {} {} and r @> {x}", any(&["=", "<", ">="]), y % 40),
        2 => format!("p <@ box(point({x} - 560, {y} - 560), point({x} - 440, {y} - 440))"),
        3 => format!("b {} {area}", any(&["&&", "@>", "<@", "<<", "&>", "|>>", "&<|"])),
        4 => format!(
            "a {} '10.{}.{}.0/{}'",
            any(&["&&", "<<", "<<=", ">>", ">>="]),
            x % 8,
            y % 256,
            14 + x % 12
        ),
        5 => format!("l {} '{}.{}'::ltree", any(&["<@", "@>", "=", "<"]), x % 5, y % 7),
        6 => format!("c {} cube(array[{x}, {y}, 0], array[{x} + 90, {y} + 90, 9])", any(&["&&", "<@", "@>"])),
        7 => format!(
            "g {} {shape}",
            any(&["&&", "~", "@", "~=", "<<", ">>", "&<", "&>", "<<|", "|>>", "&<|", "|&>"])
        ),
        8 => format!("st_{}({shape}, g)", any(&["intersects", "contains", "covers", "crosses", "touches"])),
        9 => format!("st_dwithin(g, {shape}, {})", y % 30),
        10 => format!("st_dwithin({place}, e, 600000)"),
        _ => format!("t {} 'w{} item{y}'", any(&["%", "like", "%>"]), x % 90),
    };
    let rows = |condition: &str| format!("select array_agg(id order by id) from d where {condition}");
    let plan = c.sql(&format!("explain (costs off) {}", rows(&condition))).await;
    assert!(plan.contains("Index Scan"), "{condition}: {plan}");
    let scanned = c.sql(&rows(&format!("case when {condition} then true end"))).await;
    assert_eq!(c.sql(&rows(&condition)).await, scanned, "{condition}");

    let distance = match kind % 6 {
        0 => format!("p <-> point({x} - 500, {y} - 500)"),
        1 => format!("n <-> {}", x % 50),
        2 => format!("c {} cube(array[{x}, {y}, 3])", any(&["<->", "<#>", "<=>"])),
        3 => format!("g <-> {shape}"),
        4 => format!("e <-> {place}"),
        _ => format!("t <-> 'w{} item{y}'", x % 90),
    };
    let nearest =
        |order: &str| format!("select {distance} from d where id % 3 > 0 order by {order} limit 12");
    let plan = c.sql(&format!("explain (costs off) {}", nearest(&distance))).await;
    assert!(plan.contains("Order By"), "{distance}: {plan}");
    let sorted = c.sql(&nearest(&format!("({distance}) + 0"))).await;
    assert_eq!(c.sql(&nearest(&distance)).await, sorted, "{distance}");
}

async fn write(mut c: Client, seed: u64) {
    let mut rng = Prng(seed);
    for _ in 0..by_tier(12, 12, 25) {
        c.begin(Isolation::ReadCommitted);
        let (first, count) = (rng.roll(2500), rng.roll(80));
        let statement = match rng.roll(4) {
            0 => format!("delete from d where id between {first} and {first} + {count}"),
            _ => upsert(first, count, rng.roll(1000)),
        };
        match c.try_sql(&statement).await {
            Ok(_) if rng.roll(4) > 0 => c.commit().await,
            Ok(_) => c.rollback(),
            Err(error) => {
                assert_eq!(error.sqlstate, "40P01", "{error}");
                c.rollback();
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rows_are_found_beside_writers_and_after_a_crash() {
    let store = prepared_store();
    let mut c = open(&store).await;
    c.run(TABLE).await;
    c.run(&[&upsert(0, 1000, 0), "set enable_seqscan = off", "set enable_sort = off"]).await;
    let writers: Vec<_> = (0..3).map(|seed| tokio::spawn(write(Client::new(&c.db), seed))).collect();
    let mut rng = Prng(1000);
    while writers.iter().any(|writer| !writer.is_finished()) {
        c.begin(Isolation::RepeatableRead);
        for _ in 0..4 {
            compare(&mut c, &mut rng).await;
        }
        c.commit().await;
        c.sql(if rng.roll(8) == 0 { "reindex index concurrently d_p_idx" } else { "vacuum d" }).await;
    }
    for writer in writers {
        writer.await.unwrap();
    }
    let mut c = open(&store.crash()).await;
    c.sql("set enable_sort = off").await;
    for change in
        ["set enable_seqscan = off", "delete from d where id % 4 = 0", "vacuum d", "reindex table d"]
    {
        c.sql(change).await;
        for _ in 0..by_tier(8, 8, 30) {
            compare(&mut c, &mut rng).await;
        }
        assert_eq!(c.sql("select findings from sextant_check_rows('d', 0, 100000)").await, "[]");
    }
}

#[tokio::test]
async fn an_index_of_an_older_build_is_reported_and_not_read_until_it_is_built() {
    let store = prepared_store();
    let mut c = open(&store).await;
    let insert = "insert into d select int4range(max(upper(r)), max(upper(r)) + 10) from d";
    c.run(&[
        "create table d (r int4range, exclude using gist (r with &&))",
        "insert into d values ('[0,10)')",
    ])
    .await;
    forget(&c.db).await;
    c.sql(insert).await;
    let mut c = open(&store.crash()).await;
    let query = "select count(*) from d where r && '[5,25)'";
    for (change, is_filled) in [(insert, false), ("reindex index d_r_excl", true)] {
        c.sql(change).await;
        assert_eq!(c.sql(&format!("explain {query}")).await.contains("d_r_excl"), is_filled);
        assert_eq!(c.sql(query).await, "3");
        assert_eq!(c.err("insert into d values ('[12,13)')").await.sqlstate, "23P01");
        let findings = c.sql("select findings from sextant_check_definitions()").await;
        assert_eq!(findings.contains("empty_index"), !is_filled, "{findings}");
    }
}
