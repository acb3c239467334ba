//! Generates queries that indexes can serve, and compares their rows with those of plans without rewrites. The tables are large
//! enough for the planner to prefer indexes, and hold NULLs and the index entries of old row versions.

use std::collections::BTreeSet;

use super::vectors::Prng;
use super::*;

/// Parts of plans that the generated queries must reach.
const FEATURES: [&str; 10] = [
    "Index Only Scan",
    "BitmapOr",
    "Skip Key",
    "IS NULL",
    "Incremental Sort",
    "GroupAggregate",
    "Unique",
    "Merge Append",
    "Nested Loop Left Join",
    "Nested Loop Semi Join",
];
const COLUMNS: [&str; 6] = ["id", "a", "b", "c", "word", "flag"];
const RELATIONS: [&str; 6] = ["t", "t", "u", "u", "parts", "both_tables"];

async fn database() -> Client {
    let mut client = fresh().await;
    let columns = "(id int primary key, a int, b bigint, c smallint, word text, flag bool)";
    for statement in [
        format!("create table t {columns}"),
        format!("create table u {columns}"),
        format!("create table parts {columns} partition by hash (id)"),
        "create table parts_0 partition of parts for values with (modulus 2, remainder 0)".to_owned(),
        "create table parts_1 partition of parts for values with (modulus 2, remainder 1)".to_owned(),
        "create view both_tables as select * from t union all select * from u".to_owned(),
        "create view twice as select * from both_tables union all select * from both_tables".to_owned(),
    ] {
        client.sql(&statement).await;
    }
    for (table, rows, indexes) in [
        ("t", 900, ["a, b, id", "c, b desc", "word desc nulls last, a", "flag, a"]),
        ("u", 300, ["a desc", "b nulls first, c", "word", "(a + b)"]),
        ("parts", 400, ["a, id", "b", "c, a", "word"]),
    ] {
        let values = "nullif(n * 7 % 60, 3), nullif(n * 11 % 90, 5), nullif(n % 4, 2), nullif('w' || n % 9, 'w4'), nullif(n % 30, 1) = 0";
        client
            .sql(&format!("insert into {table} select n, {values} from generate_series(1, {rows}) n"))
            .await;
        for index in indexes {
            client.sql(&format!("create index on {table} ({index})")).await;
        }
        client.sql(&format!("update {table} set a = b, b = a where id % 7 = 0")).await;
        client.sql(&format!("delete from {table} where id % 31 = 0")).await;
    }
    client.run(&["analyze t", "analyze parts_0", "analyze parts_1"]).await;
    // The visibility maps then have some of the rows.
    client.run(&["vacuum t", "vacuum parts", "update t set c = 1, a = a + 1 where id % 13 = 0"]).await;
    client
}

struct Generator(Prng);

impl Generator {
    fn number(&mut self) -> String {
        if self.0.chance(25) { "null".to_owned() } else { self.0.below(62).to_string() }
    }

    fn numeric_column(&mut self, alias: &str) -> String {
        format!("{alias}.{}", self.0.of(&["id", "a", "a", "b", "b"]))
    }

    fn condition(&mut self, alias: &str, depth: usize) -> String {
        let (column, [x, y, z]) = (self.numeric_column(alias), [0; 3].map(|_| self.number()));
        let op = self.0.of(&["<", "<=", ">", ">="]);
        match self.0.below(if depth == 0 { 12 } else { 17 }) {
            0 | 1 => format!("{column} = {x}"),
            2 => format!("{column} {op} {x}"),
            3 => format!("{column} in ({x}, {y}, {z})"),
            4 => format!("{alias}.{} is {}null", self.0.of(&COLUMNS), self.0.of(&["", "", "not "])),
            5 => format!("({alias}.a, {alias}.b, {alias}.id) {op} ({x}, {y}, {z})"),
            6 => format!("({alias}.c, {alias}.b) {op} ({}, {y})", self.0.below(4)),
            7 => format!("({alias}.a, {alias}.b) in (({x}, {y}), ({y}, {z}), (14, 22))"),
            8 => format!("{}{alias}.flag", self.0.of(&["", "not "])),
            9 => format!("{alias}.word {} 'w{}'", self.0.of(&["=", "<", ">=", "^@"]), self.0.below(10)),
            10 => format!("{alias}.c in (0, {})", self.0.below(4)),
            11 => format!("{column} = any (array[{x}, {y}, 7])"),
            12..=14 => {
                format!("({} or {})", self.condition(alias, depth - 1), self.condition(alias, depth - 1))
            }
            _ => format!("({} and {})", self.condition(alias, depth - 1), self.condition(alias, depth - 1)),
        }
    }

    fn join_condition(&mut self, left: &str, right: &str) -> String {
        let column = self.numeric_column(left);
        match self.0.below(7) {
            0 => format!("{right}.id = {column} and {}", self.condition(right, 0)),
            1 => format!("{right}.id between {column} and {column} + 1"),
            2 => format!("{right}.a = {column} and {right}.b = {left}.b"),
            3 => format!("{right}.a = {left}.id"),
            _ => format!("{right}.id = {column}"),
        }
    }

    /// Returns FROM and WHERE, and the aliases of the relations.
    fn source(&mut self) -> (String, Vec<&'static str>) {
        let (mut from, mut aliases) = (format!("from {} x", self.0.of(&RELATIONS)), vec!["x"]);
        for alias in ["y", "z"].into_iter().take(self.0.below(5).saturating_sub(2)) {
            let (kind, left) = (self.0.of(&["join", "left join", "left join"]), self.0.of(&aliases));
            from +=
                &format!(" {kind} {} {alias} on {}", self.0.of(&RELATIONS), self.join_condition(left, alias));
            aliases.push(alias);
        }
        let mut conditions = vec!["true".to_owned()];
        for _ in 0..self.0.below(3) {
            let alias = self.0.of(&aliases);
            conditions.push(self.condition(alias, 2));
        }
        if self.0.chance(5) {
            let (negation, relation) = (self.0.of(&["", "", "not "]), self.0.of(&RELATIONS));
            let (on, own) = (self.join_condition("x", "s"), self.condition("s", 0));
            conditions.push(format!("{negation}exists (select from {relation} s where {on} and {own})"));
        }
        if self.0.chance(8) {
            let (needle, column) = (self.numeric_column("x"), self.numeric_column("s"));
            let (distinct, own) = (self.0.of(&["", "distinct "]), self.condition("s", 0));
            conditions.push(format!("{needle} in (select {distinct}{column} from twice s where {own})"));
        }
        (format!("{from} where {}", conditions.join(" and ")), aliases)
    }

    /// Returns a query whose ORDER BY determines the order of its output.
    fn query(&mut self) -> String {
        let (source, aliases) = self.source();
        let mut columns = vec![format!("x.{}", self.0.of(&COLUMNS))];
        for _ in 0..self.0.below(3) {
            columns.push(format!("{}.{}", self.0.of(&aliases), self.0.of(&COLUMNS)));
        }
        let directions = ["", "", "", " desc", " desc", " nulls first", " desc nulls last"];
        let order: Vec<String> =
            (1..=columns.len()).map(|n| format!("{n}{}", self.0.of(&directions))).collect();
        let limit = self.0.of(&["", " limit 1", " limit 4", " limit 4", " limit 20 offset 3"]);
        let (columns, tail) = (columns.join(", "), format!("order by {}{limit}", order.join(", ")));
        match self.0.below(8) {
            0 | 1 => format!("select distinct {columns} {source} {tail}"),
            2 | 3 => format!("select {columns}, count(*), sum(x.b) {source} group by {columns} {tail}"),
            4 => format!("select min({0}), max({0}) {source}", self.numeric_column("x")),
            _ => format!("select {columns} {source} {tail}"),
        }
    }
}

#[tokio::test]
async fn indexed_plans_give_the_rows_of_literal_plans() {
    let mut client = database().await;
    let mut literal = Client::new(&client.db);
    literal.run(&["set sextant.debug_rewrites = off", "set sextant.debug_skip_fast_paths = 'all'"]).await;
    // Planning is cheap, so every tier plans enough queries to reach all features.
    let count = by_tier(30, 60, 10_000);
    let (mut generator, mut unseen) = (Generator(Prng(0x9e37_79b9_7f4a_7c15)), BTreeSet::from(FEATURES));
    for n in 0..usize::max(count, 250) {
        let query = generator.query();
        let plan = client.sql(&format!("explain (costs off) {query}")).await;
        unseen.retain(|feature| !plan.lines().any(|line| line.contains(feature) && !line.contains("Filter")));
        if n >= count {
            continue;
        }
        client.sql(&format!("set sextant.debug_spill = {}", if n % 8 == 0 { "force" } else { "auto" })).await;
        let wanted = literal.sql(&query).await;
        assert_eq!(client.sql(&query).await, wanted, "{query}\n{plan}");
        let (_, skipped) = Rewrite::ALL[n % Rewrite::ALL.len()];
        client.sql(&format!("set sextant.debug_skip_rewrites = {skipped}")).await;
        assert_eq!(client.sql(&query).await, wanted, "{query} without {skipped}");
        client.sql("set sextant.debug_skip_rewrites = ''").await;
    }
    assert!(unseen.is_empty(), "no plan had {unseen:?}");
}

#[tokio::test]
async fn an_index_on_the_whole_row_keeps_the_columns_fixed() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (a int, b int)",
        "create table p (a int) partition by list (a)",
        "create function f(t) returns text immutable language sql as 'select $1::text'",
        "create function g(p) returns int immutable language sql as 'select $1.a'",
        "create function h(anyelement) returns int immutable language sql as 'select 1'",
        "create index whole on t (f(t))",
    ])
    .await;
    for sql in [
        "alter table t add c int",
        "alter table t drop b",
        "alter table t rename b to c",
        "alter table t alter b type numeric",
        "create index on p (g(p))",
        "create index on t (g(row(a)))",
        "create index on t (h(t))",
    ] {
        assert_eq!(c.err(sql).await.sqlstate, "0A000", "{sql}");
    }
    c.run(&["drop index whole", "alter table t add c int"]).await;
}
