//! Tests that searches for prefixes, similar texts and regular expressions find the same rows through an index, and fetch few others.

use sextant_pages::buffer::BufferPool;
use sextant_redo::FeatureLevel;

use super::inverted::Prng;
use super::*;

const TABLE: [&str; 3] = [
    "create extension pg_trgm",
    "create table d (id int, body text, words tsvector generated always as (to_tsvector('simple', body)) stored)",
    "insert into d select g, 'the ' || md5(g::text) || ' n' || g || 'x ' || repeat('long', 20) || g % 7
     from generate_series(1, 3000) g",
];

/// Asserts that an index and a sequential scan find the same rows. Returns their number, and that of the rows read for them.
async fn search(c: &mut Client, condition: &str) -> (usize, usize) {
    const READ: &str = "select seq_tup_read + idx_tup_fetch from pg_stat_user_tables where relname = 'd'";
    let expected = c.sql(&format!("select id from d where coalesce({condition}, false) order by id")).await;
    let before: usize = c.sql(READ).await.parse().unwrap();
    assert_eq!(
        c.sql(&format!("select id from d where {condition} order by id")).await,
        expected,
        "{condition}"
    );
    (expected.lines().count(), c.sql(READ).await.parse::<usize>().unwrap() - before)
}

async fn assert_selective(c: &mut Client, condition: &str, rows: usize) {
    let (found, read) = search(c, condition).await;
    assert!(found == rows && read <= 300, "{condition}: {found} rows found, {read} read");
}

#[tokio::test]
async fn prefixes_are_found_through_the_index() {
    let mut c = fresh().await;
    c.run(&TABLE).await;
    c.run(&[
        "create index on d using gin (words)",
        "analyze d",
        "update d set body = 'n123new' where id = 5",
    ])
    .await;
    let long = "long".repeat(20);
    for (query, rows) in [
        ("n123:*", 12),
        ("n123x:*", 1),
        ("the & n123:*", 11),
        ("th:* & n12:* & n123:*", 11),
        ("n123:* | n77x", 13),
        ("the <2> n299:*", 11),
        ("n123:* & !the", 1),
        ("zz:*", 0),
        (&format!("{long}3:* & n10:*"), 17),
    ] {
        assert_selective(&mut c, &format!("words @@ '{query}'"), rows).await;
    }
    for query in ["n:*", "n:* | n5x", "!n1:*", "n123:*A", &format!("{long}3"), &format!("{long}:*")] {
        search(&mut c, &format!("words @@ '{query}'")).await;
    }
    c.run(&["delete from d where id = 123", "vacuum d"]).await;
    assert_selective(&mut c, "words @@ 'n123:*'", 11).await;
    assert_eq!(c.sql("select findings from sextant_check_rows('d', 0, 100000)").await, "[]");
}

#[tokio::test]
async fn an_index_of_hashed_lexemes_works_until_reindex_converts_it() {
    for reindex in ["reindex index d_words", "reindex index concurrently d_words"] {
        let store = MemoryStore::new();
        let pool = BufferPool::new(store.clone(), 32 << 20).unwrap();
        let db = Database::open_at_level(pool, std::env::temp_dir(), FeatureLevel::ONLINE_DDL).await.unwrap();
        let mut c = Client::new(&db);
        c.run(&TABLE).await;
        c.run(&["create index d_words on d using gin (words)", "analyze d"]).await;
        let store = store.crash();
        let mut c = open(&store).await;
        c.sql("insert into d values (0, 'n123new')").await;
        assert_selective(&mut c, "words @@ 'n123new | n5x'", 2).await;
        assert_eq!(search(&mut c, "words @@ 'n123:*'").await, (12, 3001));
        c.run(&[reindex, "insert into d values (-1, 'n123newer')"]).await;
        assert_selective(&mut c, "words @@ 'n123:*'", 13).await;
        let mut c = open(&store.crash()).await;
        assert_selective(&mut c, "words @@ 'n123:* | n5x'", 14).await;
        assert!(c.sql("select pg_get_indexdef('d_words'::regclass)").await.ends_with("gin (words)"));
    }
}

#[tokio::test]
async fn a_serializable_search_for_a_prefix_conflicts_with_its_words_alone() {
    for (word, conflicts) in [("newer", true), ("other", false)] {
        let mut a = fresh().await;
        a.run(&TABLE).await;
        a.run(&["create index on d using gin (words)", "analyze d"]).await;
        let mut b = Client::new(&a.db);
        for c in [&mut a, &mut b] {
            c.begin(Isolation::Serializable);
            c.sql("select count(*) from d where words @@ 'new:*'").await;
        }
        let insert = format!("insert into d values (0, '{word}')");
        a.sql(&insert).await;
        b.sql(&insert).await;
        a.commit().await;
        assert_eq!(b.try_commit().await.is_err(), conflicts, "{word}");
    }
}

#[tokio::test]
async fn trigram_indexes_serve_similarity_and_regular_expressions() {
    let mut c = fresh().await;
    c.run(&TABLE).await;
    c.run(&["create index on d using gin (body gin_trgm_ops)", "analyze d"]).await;
    let word = c.sql("select md5('77')").await;
    for (condition, rows) in [
        (format!("body % 'the {word}'"), 1),
        (format!("'{}' <% body", &word[..20]), 1),
        (format!("'{word}' <<% body"), 1),
        (format!("body = 'the {word} n77x {}0'", "long".repeat(20)), 1),
        ("body ~ 'n1234x|n2345x'".to_owned(), 2),
        ("body ~* '^THE [0-9a-f]+ N(1234|2345)X\\s'".to_owned(), 2),
        ("body % ''".to_owned(), 0),
    ] {
        assert_selective(&mut c, &condition, rows).await;
    }
    for threshold in [0.0, 0.05, 0.2, 1.0] {
        c.sql(&format!("set pg_trgm.word_similarity_threshold = {threshold}")).await;
        search(&mut c, "'n123x' <% body").await;
    }
}

fn random_pattern(rng: &mut Prng, depth: usize) -> String {
    const ATOMS: [&str; 14] =
        ["a", "b", "ab", "abb", "bab", "aab", "B", " ", "\\.", ".", "[ab]", "[^]a]", "\\w", "\\u0061"];
    let mut pattern = String::new();
    for _ in 0..=rng.roll(3) {
        let piece = match rng.roll(if depth == 0 { 12 } else { 9 }) {
            0 => ["^", "$", "\\m", "(?=abb)", "(?!abb)", "(?<!bab)"][rng.roll(6)].to_owned(),
            kind => {
                let atom = match kind {
                    9 => format!("(?:{})", random_pattern(rng, 1)),
                    10.. => format!("({}|{})", random_pattern(rng, 1), random_pattern(rng, 1)),
                    _ => ATOMS[rng.roll(ATOMS.len())].to_owned(),
                };
                atom + ["*", "+", "?", "{2}", "{0,1}", "+?"].get(rng.roll(14)).unwrap_or(&"")
            }
        };
        pattern += &piece;
    }
    pattern
}

#[tokio::test]
async fn random_regular_expressions_find_the_same_rows_through_an_index() {
    for class in ["gin (body gin_trgm_ops)", "gist (body gist_trgm_ops)"] {
        let mut c = fresh().await;
        c.run(&[
            "create extension pg_trgm",
            "create table d (id int, body text)",
            "insert into d select g, translate(left(md5(g::text), g % 12), '0123456789abcdef', 'aaaaabbbbbbAB  .')
             from generate_series(1, 400) g",
            &format!("create index on d using {class}"),
            "set enable_seqscan = off",
        ])
        .await;
        assert!(c.sql("explain select * from d where body ~ 'abb'").await.contains("Index Cond"));
        let mut rng = Prng(1);
        for n in 0..300 {
            let operator = if n % 2 == 0 { "~" } else { "~*" };
            search(&mut c, &format!("body {operator} '{}'", random_pattern(&mut rng, 0))).await;
        }
    }
}
