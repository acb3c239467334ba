//! Tests of indexes whose keys were computed by other rules for letter case, regular expressions, text search or time zones.

use sextant_catalog::{IndexInfo, PUBLIC_NAMESPACE, Property, Relation, TableInfo, relation, system_tables};

use super::*;

const TABLE: [&str; 7] = [
    "create extension unaccent",
    "create table d (s text, at timestamptz)",
    "insert into d select 'word ' || n, '2025-07-01' from generate_series(1, 20) n",
    "create function plain(text) returns text language sql immutable as 'select unaccent($1)'",
    "create function shouted(s text) returns text language plpgsql immutable as
     $$ declare t text := s; begin for n in 1..2 loop t := upper(t); end loop; return t; end $$",
    "create text search configuration own (copy = english)",
    "alter text search configuration own alter mapping for word with unaccent, english_stem",
];

/// The definitions of indexes, each with a condition that it serves, and whether it is used after an upgrade from release 0.3.0.
const INDEXES: [(&str, &str, bool); 21] = [
    ("(lower(s))", "lower(s) = 'word 1'", true),
    ("(upper(s))", "upper(s) = 'WORD 1'", false),
    ("(upper(s collate \"de-x-icu\"))", "upper(s collate \"de-x-icu\") = 'WORD 1'", true),
    ("(lower(s collate \"tr-x-icu\"))", "lower(s collate \"tr-x-icu\") = 'word 1'", false),
    ("(plain(s))", "plain(s) = 'word 1'", false),
    ("(shouted(s))", "shouted(s) = 'WORD 1'", false),
    (r"(regexp_replace(s, '\D', '', 'g'))", r"regexp_replace(s, '\D', '', 'g') = '1'", true),
    ("(substring(s from ' (.*)$'))", "substring(s from ' (.*)$') = '1'", true),
    ("(substring(s from '(1|10).*'))", "substring(s from '(1|10).*') = '10'", false),
    ("(s) where s ~ '^w(or|a)'", "s ~ '^w(or|a)' and s = 'word 2'", true),
    ("(s) where s ilike 'w%'", "s ilike 'w%' and s = 'word 3'", false),
    ("((at at time zone 'UTC'))", "at at time zone 'UTC' = '2025-07-01'", true),
    (
        "((at at time zone 'America/Asuncion'))",
        "at at time zone 'America/Asuncion' = '2025-06-30 21:00'",
        false,
    ),
    ("using gin (to_tsvector('english', s))", "to_tsvector('english', s) @@ '1'", true),
    ("using gin (to_tsvector('simple', s))", "to_tsvector('simple', s) @@ '1'", true),
    ("using gin (to_tsvector('russian', s))", "to_tsvector('russian', s) @@ '1'", false),
    ("using gist (to_tsvector('french', s))", "to_tsvector('french', s) @@ '1'", false),
    ("using gin (to_tsvector('own', s))", "to_tsvector('own', s) @@ '1'", false),
    ("(substring(s from 1 for 6))", "substring(s from 1 for 6) = 'word 3'", true),
    ("(encode(s::bytea, 'hex'))", "encode(s::bytea, 'hex') = '776f72642031'", true),
    ("(encode(s::bytea, 'base64'))", "encode(s::bytea, 'base64') = 'd29yZCAx'", false),
];

/// Replaces the recorded versions of all indexes of the table.
async fn record(db: &Arc<Database>, versions: impl Fn(&str) -> Option<String>) {
    let view = db.catalog.view(None);
    let Some(Relation::Table(table)) = view.find_relation(PUBLIC_NAMESPACE, "d") else { panic!("d is gone") };
    let mut changed = TableInfo::clone(table);
    for index in &mut changed.indexes {
        let version = index.version.as_deref().and_then(&versions);
        *index = Arc::new(IndexInfo { version, ..IndexInfo::clone(index) });
    }
    let mut txn = db.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    db.catalog.alter_table(&mut txn, table, changed).await.unwrap();
    txn.commit().await.unwrap();
}

/// Release 0.3.0 recorded only the version of the collations.
fn of_earlier_release(versions: &str) -> Option<String> {
    versions.split(' ').find(|version| version.starts_with("icu")).map(str::to_owned)
}

/// Asserts which indexes queries use, and that the check lists the others.
async fn assert_used(c: &mut Client, is_used: impl Fn(usize) -> bool) {
    c.sql("set enable_seqscan = off").await;
    let findings = c.sql("select findings from sextant_check_definitions()").await;
    for (n, (definition, condition, _)) in INDEXES.into_iter().enumerate() {
        let plan = c.sql(&format!("explain (costs off) select * from d where {condition}")).await;
        assert_eq!(plan.contains(&format!("i{n}_")), is_used(n), "{definition}: {plan}");
        assert_eq!(findings.contains(&format!("REINDEX INDEX public.i{n}_;")), !is_used(n), "{definition}");
        assert_ne!(c.sql(&format!("select count(*) from d where {condition}")).await, "0", "{condition}");
    }
}

#[tokio::test]
async fn indexes_built_by_other_rules_are_not_read_until_they_are_rebuilt() {
    let store = prepared_store();
    let mut c = open(&store).await;
    c.run(&TABLE).await;
    for (n, (definition, ..)) in INDEXES.into_iter().enumerate() {
        c.sql(&format!("create index i{n}_ on d {definition}")).await;
    }
    assert_used(&mut c, |_| true).await;
    record(&c.db, of_earlier_release).await;
    let store = store.crash();
    let mut c = open(&store).await;
    // Changes that keep the entries do not make an index current.
    c.run(&["alter table d rename s to t", "alter table d rename t to s", "insert into d values ('more')"])
        .await;
    assert_used(&mut c, |n| INDEXES[n].2).await;
    c.run(&["reindex index i1_", "reindex index concurrently i4_"]).await;
    let store = store.crash();
    let mut c = open(&store).await;
    assert_used(&mut c, |n| INDEXES[n].2 || n == 1 || n == 4).await;
    c.sql("vacuum full d").await;
    assert_used(&mut open(&store.crash()).await, |_| true).await;
}

#[tokio::test]
async fn an_outdated_unique_index_is_still_maintained_and_enforced() {
    let mut c = fresh().await;
    c.run(&[
        "create table d (s text)",
        "create unique index d_s on d (upper(s))",
        "insert into d values ('a')",
    ])
    .await;
    record(&c.db, |_| Some("case-99".to_owned())).await;
    let findings = c.sql("select findings from sextant_check_definitions()").await;
    assert!(findings.contains("outdated_index") && findings.contains("may miss conflicts"), "{findings}");
    c.sql("insert into d values ('A'), ('b') on conflict (upper(s)) do nothing").await;
    for duplicate in ["A", "B"] {
        assert_eq!(c.err(&format!("insert into d values ('{duplicate}')")).await.sqlstate, "23505");
    }
    c.run(&["delete from d where upper(s) = 'A'", "insert into d values ('A')", "reindex table d"]).await;
    assert_eq!(c.sql("select s from d order by s").await, "A\nb");
    assert!(!c.sql("select findings from sextant_check_definitions()").await.contains("outdated_index"));
}

/// Creates a unique index on `lower(s)` with the keys of release 0.3.0, which are those of ICU's `lower`.
async fn with_old_lower_case(store: &Arc<MemoryStore>, rows: &str) -> Client {
    let mut c = open(store).await;
    c.run(&[
        "create table d (s text)",
        &format!("insert into d values {rows}"),
        "create unique index d_s on d ((lower(s collate \"und-x-icu\")) collate \"C\")",
        "create table model (s text)",
        "create index on model (lower(s))",
    ])
    .await;
    take_key_of_model(&c).await;
    c
}

fn table_named(c: &Client, name: &str) -> Arc<TableInfo> {
    match c.db.catalog.view(None).find_relation(PUBLIC_NAMESPACE, name) {
        Some(Relation::Table(table)) => Arc::clone(table),
        _ => panic!("{name} is gone"),
    }
}

/// Gives the index of `d` the definition of that of `model`, and keeps its entries.
async fn take_key_of_model(c: &Client) {
    let [table, model] = ["d", "model"].map(|name| table_named(c, name));
    let (mut changed, columns) = (TableInfo::clone(&table), model.indexes[0].columns.clone());
    changed.indexes[0] =
        Arc::new(IndexInfo { columns, version: None, ..IndexInfo::clone(&table.indexes[0]) });
    let mut txn = c.db.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    c.db.catalog.alter_table(&mut txn, &table, changed).await.unwrap();
    txn.commit().await.unwrap();
}

async fn until_current(c: &Client) {
    let is_current = async || {
        let view = c.db.catalog.view(None);
        let Some(Relation::Table(table)) = view.find_relation(PUBLIC_NAMESPACE, "d") else { return None };
        (table.indexes.len() == 1 && !table.indexes[0].is_outdated()).then_some(())
    };
    eventually("the index is current", is_current).await;
}

#[tokio::test]
async fn the_writer_keeps_an_old_index_on_lower_whose_keys_are_right_and_rebuilds_another() {
    const FILE: &str = "select relfilenode from pg_class where relname = 'd_s'";
    for (word, lower, is_kept) in [("ΣΟΦΙΑ", "σοφια", true), ("ΟΔΟΣ", "οδοσ", false), ("İZ", "iz", false)]
    {
        let store = prepared_store();
        let mut c = with_old_lower_case(&store, &format!("('Ann'), ('{word}')")).await;
        let (file, duplicate) = (c.sql(FILE).await, format!("insert into d values ('{word}')"));
        assert_eq!(c.err(&duplicate).await.sqlstate, if is_kept { "23505" } else { "55000" });
        let mut c = open(&store.crash()).await;
        until_current(&c).await;
        c.sql("set enable_seqscan = off").await;
        let search = format!("select s from d where lower(s) = '{lower}'");
        assert!(c.sql(&format!("explain {search}")).await.contains("d_s"));
        assert_eq!(c.sql(&search).await, word);
        assert_eq!(c.err(&duplicate).await.sqlstate, "23505");
        assert_eq!(c.sql(FILE).await == file, is_kept, "{word}");
    }
}

#[tokio::test]
async fn an_old_index_whose_keys_are_now_duplicates_stays_outdated_until_the_rows_are_corrected() {
    let store = prepared_store();
    with_old_lower_case(&store, "('İZ'), ('iz')").await;
    let store = store.crash();
    let mut c = open(&store).await;
    c.sql("set enable_seqscan = off").await;
    assert_eq!(c.sql("select count(*) from d where lower(s) = 'iz'").await, "2");
    assert!(c.sql("select findings from sextant_check_definitions()").await.contains("outdated_index"));
    c.run(&["delete from d where s = 'iz'", "reindex index d_s"]).await;
    until_current(&c).await;
}

/// Creates an index on a `citext` column with the keys of release 0.3.0.
async fn with_old_citext(store: &Arc<MemoryStore>, index: &str) -> Client {
    let mut c = open(store).await;
    c.run(&[
        "create extension citext",
        "create table d (s citext)",
        "insert into d values ('İZ'), ('ΟΔΟΣ'), ('Ann')",
        &format!("create {index} d_s on d ((lower(s::text collate \"und-x-icu\")) collate \"C\")"),
        "create table model (s citext unique)",
    ])
    .await;
    take_key_of_model(&c).await;
    c
}

async fn set_property(c: &Client, place: (u32, usize), property: Property, value: &str) {
    let mut txn = c.db.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    c.db.catalog.set_property(&mut txn, place, property, value).await.unwrap();
    txn.commit().await.unwrap();
}

#[tokio::test]
async fn a_foreign_key_finds_a_row_that_an_old_index_misses() {
    let mut c = with_old_citext(&prepared_store(), "unique index").await;
    c.run(&["create table r (s citext references d (s))", "insert into r values ('iz'), ('ΟΔΟΣ'), ('ANN')"])
        .await;
    assert_eq!(c.err("insert into r values ('is')").await.sqlstate, "23503");
    assert_eq!(c.err("delete from d where s = 'iz'").await.sqlstate, "23503");
    assert_eq!(c.err("update d set s = 'iz' where s = 'iz'").await.sqlstate, "55000");
}

#[tokio::test]
async fn an_interrupted_verification_finds_a_key_that_an_update_has_hidden() {
    let (store, place) = (prepared_store(), (system_tables::PG_CLASS.oid, 1));
    let mut c = with_old_citext(&store, "index").await;
    let first = open(&store.crash()).await;
    let begun = first
        .db
        .catalog
        .view(None)
        .property(place.0, place.1, Property::VERIFICATION_BEGUN)
        .unwrap()
        .to_owned();
    drop(c);
    // This is the state of a writer that has set the flag and not yet read the table.
    let store = prepared_store();
    c = with_old_citext(&store, "index").await;
    set_property(&c, place, Property::VERIFICATION_BEGUN, &begun).await;
    c.run(&["delete from d where s <> 'iz'", "update d set s = 'iz'"]).await;
    let mut c = open(&store.crash()).await;
    until_current(&c).await;
    c.sql("set enable_seqscan = off").await;
    assert_eq!(c.sql("select s from d where s = 'iz'").await, "iz");
}

/// Creates `p` with the partitions `p0` and `p1`, and puts `İZ` in the wrong one, as release 0.3.0 may have.
async fn with_misplaced_row(store: &Arc<MemoryStore>, definition: &str, bounds: [&str; 2]) -> Client {
    let mut c = open(store).await;
    c.run(&[
        "create extension citext",
        &format!("create table p {definition}"),
        &format!("create table p0 partition of p {}", bounds[0]),
        &format!("create table p1 partition of p {}", bounds[1]),
        "insert into p values ('İZ'), ('Ann')",
    ])
    .await;
    assert!(is_placed(&c));
    let is_in_first = c.sql("select count(*) from p0 where s = 'İZ'").await == "1";
    c.sql("delete from p where s = 'İZ'").await;
    let wrong = table_named(&c, if is_in_first { "p1" } else { "p0" });
    let mut txn = c.db.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    relation::insert(&mut txn, &wrong, &[Datum::text("İZ")]).await.unwrap();
    txn.commit().await.unwrap();
    c
}

async fn forget_placement(c: &Client) {
    set_property(c, (table_named(c, "p").oid, 0), Property::PLACEMENT_VERSIONS, "").await;
}

fn is_placed(c: &Client) -> bool {
    !c.db.catalog.view(None).has_outdated_placement(&table_named(c, "p"))
}

async fn until_placed(c: &Client) {
    eventually("the rows are in their partitions", async || is_placed(c).then_some(())).await;
}

const HALVES: [&str; 2] =
    ["for values with (modulus 2, remainder 0)", "for values with (modulus 2, remainder 1)"];

#[tokio::test]
async fn rows_that_old_rules_have_placed_are_found_and_then_moved() {
    for (definition, key, bounds) in [
        ("(s citext unique) partition by hash", "s", HALVES),
        ("(s citext unique) partition by list", "s", ["for values in ('iz')", "default"]),
        ("(s citext unique) partition by range", "s", ["for values from ('ia') to ('izz')", "default"]),
        ("(s text) partition by hash", "lower(s)", HALVES),
    ] {
        let store = prepared_store();
        let mut c = with_misplaced_row(&store, &format!("{definition} ({key})"), bounds).await;
        forget_placement(&c).await;
        let search = format!("select s from p where {key} = 'iz'");
        assert_eq!(c.sql(&search).await, "İZ", "{definition}");
        c.begin(Isolation::ReadCommitted);
        c.sql("update p set s = s").await;
        c.rollback();
        if key == "s" {
            for duplicate in [
                "insert into p values ('İZ')",
                "insert into p values ('a'), ('iz')",
                "update p set s = 'IZ' where s = 'ann'",
            ] {
                assert_eq!(c.err(duplicate).await.sqlstate, "23505", "{definition}: {duplicate}");
            }
            c.run(&[
                "create table r (s citext references p (s) on delete cascade)",
                "insert into r values ('iz')",
            ])
            .await;
        }
        let mut c = open(&store.crash()).await;
        until_placed(&c).await;
        let plan = c.sql(&format!("explain {search}")).await;
        assert_ne!(plan.contains("p0"), plan.contains("p1"), "{plan}");
        assert_eq!(c.sql(&search).await, "İZ", "{definition}");
        assert_eq!(c.sql("select count(*) from p").await, "2");
        assert!(key != "s" || c.sql("select s from r").await == "iz");
    }
}

#[tokio::test]
async fn a_misplaced_row_whose_key_is_taken_moves_once_the_other_row_is_gone() {
    for unique in ["unique", "unique deferrable initially deferred"] {
        let store = prepared_store();
        let mut c =
            with_misplaced_row(&store, &format!("(s citext {unique}) partition by hash (s)"), HALVES).await;
        c.sql("insert into p values ('iz')").await;
        forget_placement(&c).await;
        let mut c = open(&store.crash()).await;
        assert_eq!(c.sql("select count(*) from p where s = 'iz'").await, "2");
        assert!(!is_placed(&c));
        c.sql("delete from p where s::text = 'iz'").await;
        until_placed(&c).await;
        assert_eq!(c.sql("select s from p where s = 'iz'").await, "İZ");
    }
}
