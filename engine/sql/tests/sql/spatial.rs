//! Tests what PostGIS cannot judge: the plans of spatial queries, the refusal of what is left out, and the limits on shapes.

use super::*;

async fn with_postgis() -> Client {
    let mut c = open(&prepared_store()).await;
    c.sql("create extension postgis").await;
    c
}

#[tokio::test]
async fn a_join_searches_the_larger_table_and_a_policy_comes_first() {
    let mut c = with_postgis().await;
    c.run(&[
        "create table stops as select n, st_point(n % 100, n / 100) geom from generate_series(0, 4999) n",
        "create table zones as select n, st_makeenvelope(n * 10, 0, n * 10 + 2.5, 2.5) geom from generate_series(0, 9) n",
        "create index stops_geom on stops using gist (geom)",
        "create index zones_geom on zones using gist (geom)",
        "analyze",
    ])
    .await;
    for tables in ["stops s, zones z", "zones z, stops s"] {
        for condition in ["st_contains(z.geom, s.geom)", "st_dwithin(s.geom, z.geom, 0.1)"] {
            let query = format!("select count(*) from {tables} where {condition}");
            let plan = c.sql(&format!("explain {query}")).await;
            assert!(plan.contains("stops_geom"), "{plan}");
            assert_eq!(c.sql(&query).await, if condition.contains("contains") { "40" } else { "90" });
        }
    }
    let plan =
        c.sql("explain select * from stops s, zones z where st_intersects(s.geom, z.geom) and s.n = 7").await;
    assert!(plan.contains("zones_geom"), "{plan}");

    let plan =
        c.sql("explain select * from stops where st_intersects(geom, st_makeenvelope(0, 0, 99, 24.5))").await;
    let rows: u32 = plan
        .split("rows=")
        .nth(1)
        .and_then(|rest| rest.split(' ').next()?.parse().ok())
        .expect("an estimate");
    assert!((2000..3000).contains(&rows), "{plan}");

    // The error about the SRIDs would reveal the hidden row.
    c.run(&[
        "insert into stops values (-1, 'SRID=77;POINT(1 1)')",
        "create role reader",
        "grant select on stops to reader",
        "alter table stops enable row level security",
        "create policy visible on stops using (n::text not like '-%')",
        "set role reader",
    ])
    .await;
    assert_eq!(c.sql("select count(*) from stops where st_intersects(geom, 'POINT(1 1)')").await, "1");
    assert_eq!(c.sql("select n from stops order by geom <-> 'POINT(1 1)' limit 1").await, "101");
}

#[tokio::test]
async fn an_index_serves_each_usual_spelling_of_a_search() {
    let mut c = with_postgis().await;
    c.run(&[
        "create table fixes (n int, geom geometry) partition by hash (n)",
        "create table even partition of fixes for values with (modulus 2, remainder 0)",
        "create table odd partition of fixes for values with (modulus 2, remainder 1)",
        "insert into fixes select n, st_point(n % 50, n / 50) from generate_series(0, 1999) n",
        "create index on fixes using spgist (geom)",
        "create index on fixes using gist (public.geography(geom))",
        "create table zones as select st_makeenvelope(0.5, 0.5, 2.5, 2.5) area",
        "analyze",
    ])
    .await;
    for rest in [
        "where geom && st_makebox2d('POINT(1 1)', 'POINT(2 2)')",
        "where st_within(geom, st_makeenvelope(0.5, 0.5, 2.5, 2.5)) = true",
        "where st_dwithin(geom, 'POINT(1.5 1.5)'::geography, 90000)",
        "join zones on st_contains(area, geom)",
        "join zones on st_contains(area, geom) = true",
    ] {
        let query = format!("select count(*) from fixes {rest}");
        let plan = c.sql(&format!("explain {query}")).await;
        assert!(plan.contains("Index Scan"), "{rest}: {plan}");
        assert_eq!(c.sql(&query).await, "4", "{rest}");
    }
}

#[tokio::test]
async fn a_schema_name_cannot_become_part_of_the_script() {
    let mut c = open(&prepared_store()).await;
    c.sql(r#"create schema "a$$b""#).await;
    assert_eq!(c.err(r#"create extension postgis schema "a$$b""#).await.sqlstate, "22P02");
    c.run(&[r#"create schema "Geo data""#, r#"create extension postgis schema "Geo data""#]).await;
    let moved = r#"select "Geo data".st_srid("Geo data".st_transform('SRID=4326;POINT(1 1)', 3857))"#;
    assert_eq!(c.sql(moved).await, "3857");
}

#[tokio::test]
async fn omissions_and_huge_shapes_are_refused() {
    let mut c = with_postgis().await;
    for (code, statement) in [
        ("0A000", "select 'CIRCULARSTRING(0 0,1 1,2 0)'::geometry"),
        ("0A000", "create table t (g geometry(PolyhedralSurfaceZ))"),
        ("0A000", "select st_voronoipolygons('POINT(0 0)'::geometry)"),
        ("0A000", "select st_clusterdbscan('POINT(0 0)'::geometry, 1, 1) over ()"),
        ("0A000", "create extension postgis_raster"),
        ("42883", "select st_misspelled('POINT(0 0)'::geometry)"),
        (
            "54000",
            "select (repeat('GEOMETRYCOLLECTION(', 100000) || 'POINT(0 0)' || repeat(')', 100000))::geometry",
        ),
        ("54000", "select st_segmentize('LINESTRING(0 0,1e9 0)'::geometry, 1e-3)"),
        ("54000", "select st_buffer('POINT(0 0)'::geometry, 1, 2000000000)"),
        ("XX000", "select '0102000000FFFFFFFF'::geometry"),
    ] {
        assert_eq!(c.err(statement).await.sqlstate, code, "{statement}");
    }
}
