//! Tests which literals of a statement may differ between the statements that share a plan.

use sextant_sql::Template;

/// Returns the statement with `?` for each literal that may differ.
fn shape(text: &str) -> Option<String> {
    let template = Template::of(text)?;
    let (mut key, mut shape) = (template.key().chars(), String::new());
    while let Some(next) = key.next() {
        // A NUL and a character for the type stand for a literal.
        shape.push(if next == '\0' { key.next().map(|_| '?')? } else { next });
    }
    Some(shape)
}

#[test]
fn only_whole_operands_may_differ() {
    for (text, expected) in [
        (
            "select 1, a from t where b = 2 and c > 'it''s' order by 1 limit 3;",
            "select 1, a from t where b = ? and c > ? order by 1 limit 3;",
        ),
        (
            "update t set a = a + -4, b = 5 * 6 where c in (7, -8.5, 9 + d)",
            "update t set a = a + ?, b = 5 * 6 where c in (?, ?, 9 + d)",
        ),
        (
            "insert into t values (1, 'a'::varchar(2), f(3)), (-4::text, e'b', null)",
            "insert into t values (?, ?::varchar(2), f(3)), (-4::text, e'b', null)",
        ),
        (
            "insert into t values (1) on conflict (a) do update set b = 2 returning c, 3",
            "insert into t values (?) on conflict (a) do update set b = ? returning c, 3",
        ),
        (
            "select a from t where b in (select 1, 2) and c = date '2027-01-05' and d = 3",
            "select a from t where b in (select 1, 2) and c = date '2027-01-05' and d = ?",
        ),
        ("select sqrt(2) * 3", "select sqrt(?) * ?"),
    ] {
        assert_eq!(shape(text).as_deref(), Some(expected));
    }
}

#[test]
fn expressions_that_are_matched_with_others_keep_all_literals() {
    for text in [
        "select a = 1 from t group by rollup (a, a = 1)",
        "select f(a = 1) from t order by f(a = 1)",
        "select distinct on (a = 1) b from t where c = 2",
        "insert into t values (1) on conflict (a) where b = 2 do nothing",
        "select a from t where b = 1 and c = $1",
        "select a from t where b = 1; select 2",
    ] {
        assert_eq!(shape(text), None, "{text}");
    }
}

#[test]
fn the_key_tells_the_types_of_literals_apart() {
    let key =
        |literal: &str| Template::of(&format!("delete from t where a = {literal}")).unwrap().key().to_owned();
    assert_eq!(key("1"), key("-2147483648"));
    let keys = ["1", "2147483649", "1.0", "'1'"].map(key);
    assert_eq!(std::collections::BTreeSet::from(keys).len(), 4);
}
