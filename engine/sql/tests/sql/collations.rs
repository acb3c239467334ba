//! Tests of linguistic collations: database locales, crash recovery, and changes of collation version. The comparison with
//! PostgreSQL's results is in `tests/answers/collations/collations.sql`.

use sextant_values::collation::ICU_VERSION;
use sextant_values::sqlstate;

use super::*;

/// Opens a session in another database.
async fn connect(client: &Client, name: &str) -> (Client, DatabaseConnection) {
    let entered = client.db.connect(name, true).await.unwrap();
    let mut other = Client::new(&entered);
    other.ctx.update_session_info(|session| session.database = name.to_owned());
    (other, entered)
}

const WORDS: &str = "insert into t (a) values ('b'), ('Zoë'), ('ä'), ('a'), ('B'), ('A'), (null)";
const BY_BYTES: &str = "A\nB\nZoë\na\nb\nä\n-";
const BY_RULES: &str = "a\nA\nä\nb\nB\nZoë\n-";

#[tokio::test]
async fn a_database_has_the_order_of_its_locale() {
    let store = prepared_store();
    let mut first = open(&store).await;
    first.run(&["create table t (a text)", WORDS]).await;
    for (name, options) in [
        ("german", "locale 'de_DE.UTF-8' template template0"),
        ("icu", "locale_provider icu icu_locale 'de' template template0"),
        ("plain", ""),
    ] {
        first.run(&[&format!("create database {name} {options}")]).await;
    }
    assert_eq!(first.sql("select a from t order by a").await, BY_BYTES);
    for (name, wanted) in [("german", BY_RULES), ("icu", BY_RULES), ("plain", BY_BYTES)] {
        let (mut client, _entered) = connect(&first, name).await;
        client
            .run(&[
                "create table t (a text, n name, primary key (n))",
                "alter table t drop constraint t_pkey",
            ])
            .await;
        client.run(&["alter table t alter n drop not null", "create index t_a on t (a)", WORDS]).await;
        assert_eq!(client.sql("select a from t order by a").await, wanted, "{name}");
        assert_eq!(client.sql("select a from t order by a collate \"C\"").await, BY_BYTES, "{name}");
        let (max, least) = if name == "plain" { ("ä", "A") } else { ("Zoë", "a") };
        assert_eq!(
            client.sql("select max(a), min(a), 'a' < 'B' from t").await,
            format!("{max}|{least}|{}", if name == "plain" { "f" } else { "t" })
        );
        assert_eq!(client.sql("select a from t where a = 'ä'").await, "ä");
        assert_eq!(client.sql("select a from t where a like 'Z%'").await, "Zoë");
        // System identifiers sort bytewise in every database.
        client.run(&["create table \"Z\" (a int)", "create table a (a int)"]).await;
        let names = "select relname from pg_class where relname in ('a', 'Z') order by relname";
        assert_eq!(client.sql(names).await, "Z\na");
        assert_eq!(
            client.sql("select collation for (a), collation for (n) from t limit 1").await,
            "\"default\"|\"C\""
        );
    }
    let shown = "select datlocprovider, datcollate, daticulocale, datcollversion from pg_database where datname in ('german', 'icu', 'plain') order by datname";
    let version = ICU_VERSION;
    assert_eq!(first.sql(shown).await, format!("c|de_DE.UTF-8|-|{version}\ni|C|de|{version}\nc|C|-|-"));

    drop(first);
    let first = open(&store.crash()).await;
    let (mut german, _entered) = connect(&first, "german").await;
    assert_eq!(german.sql("select a from t order by a").await, BY_RULES);
    assert_eq!(german.sql("select a from t where a >= 'ä' and a < 'c' order by a").await, "ä\nb\nB");
    assert_eq!(german.sql("explain select a from t order by a").await.lines().count(), 1, "by the index");
}

#[tokio::test]
async fn a_copy_keeps_the_order_of_its_template() {
    let mut first = fresh().await;
    first.run(&["create database one locale 'sv_SE'"]).await;
    {
        let (mut one, _entered) = connect(&first, "one").await;
        one.run(&["create table t (a text unique)", "insert into t values ('ö'), ('z'), ('o')"]).await;
    }
    first.run(&["create database two template one"]).await;
    let (mut two, _entered) = connect(&first, "two").await;
    assert_eq!(two.sql("select a from t order by a").await, "o\nz\nö");
    assert_eq!(two.err("insert into t values ('ö')").await.sqlstate, sqlstate::UNIQUE_VIOLATION);
    let refused = first.err("create database three template one locale 'C'").await;
    assert_eq!(
        (refused.sqlstate, refused.message.as_str()),
        (
            sqlstate::INVALID_PARAMETER_VALUE,
            "new collation (C) is incompatible with the collation of the template database (sv_SE)"
        )
    );
    for (options, code) in [
        ("locale_provider icu", sqlstate::INVALID_PARAMETER_VALUE),
        ("icu_locale 'de'", sqlstate::INVALID_PARAMETER_VALUE),
        ("locale_provider other", sqlstate::INVALID_OBJECT_DEFINITION),
        ("locale 'C' lc_collate 'C'", sqlstate::SYNTAX_ERROR),
    ] {
        assert_eq!(first.err(&format!("create database four {options}")).await.sqlstate, code, "{options}");
    }
    // An unknown locale causes a warning and falls back to bytewise ordering.
    first.notices.clear();
    first.run(&["create database five locale 'English_United States.1252'"]).await;
    assert_eq!(first.notices.len(), 1, "{:?}", first.notices);
}

#[tokio::test]
async fn collations_outlive_a_crash() {
    let store = prepared_store();
    let mut client = open(&store).await;
    client
        .run(&[
            "create schema s",
            "create collation s.loose (provider = icu, locale = 'und-u-ks-level1', deterministic = false)",
            "create domain word text collate s.loose",
            "create table t (a text collate \"de_DE\", w word unique, c text)",
            "create index t_c on t (c collate \"en_US.utf8\", (lower(a)) desc)",
            "create view v as select a, w from t order by c collate s.loose",
            "insert into t values ('ä', 'Ämter', 'b'), ('b', 'b', 'B'), ('a', 'c', 'a')",
            "alter collation s.loose rename to looser",
        ])
        .await;
    let dup = "insert into t values ('x', 'amter')";
    assert_eq!(client.err(dup).await.sqlstate, sqlstate::UNIQUE_VIOLATION);
    drop(client);
    let mut client = open(&store.crash()).await;
    assert_eq!(client.err(dup).await.sqlstate, sqlstate::UNIQUE_VIOLATION);
    assert_eq!(client.sql("select a from t order by a").await, "a\nä\nb");
    assert_eq!(client.sql("select w from t where w = 'AMTER'").await, "Ämter");
    assert_eq!(client.sql("select count(*) from v").await, "3");
    assert_eq!(
        client.sql("select pg_get_indexdef('t_c'::regclass)").await,
        "CREATE INDEX t_c ON public.t USING btree (c COLLATE \"en_US.utf8\", lower(a) DESC)"
    );
    assert_eq!(
        client.sql("select c from t order by c collate \"en_US.utf8\", lower(a) desc").await,
        "a\nb\nB"
    );
    let refused = client.err("drop schema s").await;
    let dependents = "collation s.looser depends on schema s\ntype word depends on collation s.looser\n\
                      column w of table t depends on collation s.looser\nview v depends on collation s.looser";
    assert_eq!(refused.detail.as_deref(), Some(dependents));
    client.run(&["drop schema s cascade"]).await;
    assert_eq!(
        client.sql("select * from t order by a").await,
        "a|a\nä|b\nb|B",
        "the column went with its type"
    );
}

/// An index built under another collation version is not used until it is rebuilt.
#[tokio::test]
async fn an_index_of_other_rules_is_left_alone_until_it_is_built_anew() {
    let store = prepared_store();
    let mut client = open(&store).await;
    client.run(&["create table t (a text collate \"de-x-icu\")", "create index t_a on t (a)", WORDS]).await;
    let plan = "explain select a from t where a < 'b' order by a";
    assert!(client.sql(plan).await.contains("t_a"));
    let oid: u32 = client.sql("select 't'::regclass::oid").await.parse().unwrap();
    let mut txn = client.db.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    let table = client.db.catalog.view(None).table(oid).cloned().unwrap();
    let mut changed = catalog::TableInfo::clone(&table);
    Arc::make_mut(&mut changed.indexes[0]).version = Some("icu4x-1.0".to_owned());
    client.db.catalog.alter_table(&mut txn, &table, changed).await.unwrap();
    txn.commit().await.unwrap();
    drop(client);
    let store = store.crash();
    let mut client = open(&store).await;
    assert!(!client.sql(plan).await.contains("t_a"));
    assert_eq!(client.sql("select a from t order by a").await, BY_RULES);
    client.run(&["reindex index t_a"]).await;
    assert!(client.sql(plan).await.contains("t_a"));
    drop(client);
    let mut client = open(&store.crash()).await;
    let shown = client.sql(plan).await;
    assert!(shown.contains("t_a"), "{shown}");
    assert_eq!(client.sql("select a from t where a < 'b' order by a").await, "a\nA\nä");
}

/// Sorts, groupings and joins that spill to disk use the same order as in memory.
#[tokio::test]
async fn much_text_is_sorted_and_grouped_on_disk() {
    let mut client = fresh().await;
    client.run(&["set work_mem = '64kB'", "create table t (a text collate \"en-x-icu\")"]).await;
    client
        .run(&[
            "insert into t select chr(65 + n % 26) || n from generate_series(1, 5000) n",
            "insert into t select lower(a) from t",
        ])
        .await;
    let ordered =
        "select count(*) from (select a, lag(a) over (order by a) as before from t) x where before > a";
    assert_eq!(client.sql(ordered).await, "0");
    assert_eq!(client.sql("select a from t order by a limit 4").await, "a1014\nA1014\na104\nA104");
    assert_eq!(client.sql("select count(*) from (select distinct a from t) x").await, "10000");
    assert_eq!(client.sql("select count(*) from t x join t y using (a)").await, "10000");
}

/// The expected values are those of PostgreSQL 15.
#[tokio::test]
async fn jsonb_follows_the_collation_of_the_database_and_name_does_not() {
    let store = prepared_store();
    let mut first = open(&store).await;
    first.run(&["create database german locale_provider icu icu_locale 'de' template template0"]).await;
    let (mut client, _entered) = connect(&first, "german").await;
    let rows = r#"insert into w values ('a', '"a"'), ('B', '"B"'), ('ä', '{"ä": 1}'), ('Z', '{"Z": 1}')"#;
    client.run(&["create table w (n name, j jsonb)", rows, "create index on w (j)"]).await;

    let sorted = client.sql("select string_agg(j::text, ' ' order by j) from w").await;
    assert_eq!(sorted, r#""a" "B" {"ä": 1} {"Z": 1}"#);
    assert_eq!(client.sql(r#"select j from w where j < '"B"'"#).await, r#""a""#);
    assert_eq!(client.sql("select j from w order by j limit 1").await, r#""a""#);
    assert_eq!(client.sql(r#"select n from w where j = '"B"'"#).await, "B");

    let names = "select count(*) filter (where n < 'b'), max(n), string_agg(n, '' order by n::text), \
                 string_agg(n, '' order by n || 'x') from w";
    assert_eq!(client.sql(names).await, "3|ä|BZaä|BZaä");
}
