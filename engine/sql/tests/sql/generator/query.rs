//! Random queries: joins, derived tables, grouping, windows, set operations and WITH.

use super::Generator;
use super::schema::{Column, Relation, qualified};
use super::types::{FAMILIES, Family};

/// A query whose columns are named `c0`, `c1` and so on.
pub(super) struct Query {
    pub(super) sql: String,
    pub(super) columns: Vec<Column>,
}

/// Returns a select list that prints equal values identically. It begins with a constant, so that no row prints as an empty line.
pub(super) fn canonical(columns: &[Column]) -> String {
    columns
        .iter()
        .fold("1".to_owned(), |list, column| format!("{list}, {}", column.family.canonical(&column.name)))
}

/// Returns a select list with the column names of a [`Query`].
fn named(values: &[String]) -> String {
    values.iter().enumerate().map(|(n, value)| format!("{value} as c{n}")).collect::<Vec<_>>().join(", ")
}

impl Generator {
    /// Picks the type families of a query's columns. One is an integer, so that there is a join key.
    pub(super) fn families(&mut self) -> Vec<Family> {
        let known: Vec<Column> =
            self.relations.iter().flat_map(|relation| relation.columns.clone()).collect();
        let mut families = vec![Family::Int];
        families.extend((0..=self.rng.below(3)).map(|_| self.family(&known)));
        families
    }

    /// Generates a complete top-level query.
    pub(super) fn top_query(&mut self) -> String {
        if self.rng.chance(2) {
            let (from, own) = self.from(&[], 2);
            let shown: Vec<Column> = (0..4).map(|_| self.pick(&own)).collect();
            return format!("select {} from {from}{}", canonical(&shown), self.filter(&own, 2));
        }
        let families = self.families();
        let query = self.query(&families, &[], 2);
        format!(
            "select {} from ({}) top{}",
            canonical(&query.columns),
            query.sql,
            self.filter(&query.columns, 0)
        )
    }

    /// Generates an outer join whose nullable side is a join with computed columns, and selects all of them.
    pub(super) fn nested_outer_join(&mut self) -> String {
        let ((kept, around), (other, mut inner)) = (self.relation(false), self.relation(false));
        let (computed, columns) = self.computed(&[]);
        let nullable = format!("({other} join {computed} on {})", self.equality(&inner, &columns));
        inner.extend(columns.clone());
        let joined = match self.rng.below(3) {
            0 => format!("{kept} left join {nullable}"),
            1 => format!("{nullable} right join {kept}"),
            _ => format!("{nullable} full join {kept}"),
        };
        let (on, shown) = (self.equality(&around, &inner), [&around[..1], &columns].concat());
        format!("select {} from {joined} on {on}{}", canonical(&shown), self.filter(&shown, 0))
    }

    /// Generates a derived table that the planner pulls up into the enclosing join.
    fn computed(&mut self, outer: &[Column]) -> (String, Vec<Column>) {
        let (families, alias, (from, own)) = (self.families(), self.alias(), self.relation(false));
        let values: Vec<String> = families.iter().map(|family| self.value(*family, &own, 1)).collect();
        let filter = self.filter(&[outer, &own].concat(), 0);
        (
            format!("(select {} from {from}{filter}) {alias}", named(&values)),
            qualified(&alias, &outputs(&families)),
        )
    }

    /// Generates an aggregation over one table or a join, in a form that the vectorized executor supports.
    pub(super) fn report(&mut self) -> String {
        let (mut from, mut own) = self.relation(true);
        for _ in 0..self.rng.below(3) {
            let (right, columns) = self.relation(true);
            let kind = self.rng.of(&["join", "join", "left join"]);
            from = format!("{from} {kind} {right} on {}", self.equality(&own, &columns));
            own.extend(columns);
        }
        let families: Vec<Family> = (0..=self.rng.below(3)).map(|_| self.family(&own)).collect();
        let rows = format!("from {from}{}", self.filter(&own, 0));
        let sql = self.grouped(&families, &rows, &own);
        format!("select {} from ({sql}) top", canonical(&outputs(&families)))
    }

    /// Generates a correlated aggregate that fails for some rows of its table. The query may fail only if it needs such a row.
    pub(super) fn fallible_query(&mut self) -> String {
        let ((outer, around), (inner, own)) = (self.relation(true), self.relation(true));
        let value = self.operand(Family::Int, &own);
        let failing = self.rng.of(&["ln($)", "sqrt($)", "10 / $", "$ * 1000000000", "power($, 0.5)"]);
        let (argument, condition) = match self.rng.chance(2) {
            true => (failing.replace('$', &value), String::new()),
            false => (value.clone(), format!(" and {} > 0", failing.replace('$', &value))),
        };
        let (key, wanted) = (&own[1].name, self.rng.of(Family::Int.values()));
        let (id, outer_key) = (&around[0].name, &around[1].name);
        // The subquery's extra condition follows the key equality, so it is evaluated only for rows with a matching key.
        format!(
            "select {id} from (select * from {outer} where {outer_key} = {wanted} offset 0) {} \
             where 0 < (select max({argument}) from {inner} where {key} = {outer_key}{condition})",
            id.split('.').next().unwrap()
        )
    }

    pub(super) fn filter(&mut self, scope: &[Column], depth: usize) -> String {
        if self.rng.chance(3) { String::new() } else { format!(" where {}", self.condition(scope, depth)) }
    }

    /// Generates a query with columns of these type families. It may reference the columns of `outer`.
    pub(super) fn query(&mut self, families: &[Family], outer: &[Column], depth: usize) -> Query {
        let columns = outputs(families);
        match self.rng.below(14) {
            0 if depth > 0 => {
                let (left, right) =
                    (self.query(families, outer, depth - 1), self.query(families, outer, depth - 1));
                let operation =
                    self.rng.of(&["union", "union all", "union all", "intersect", "except", "except all"]);
                Query { sql: format!("({}) {operation} ({})", left.sql, right.sql), columns }
            }
            1 if depth > 0 => self.with(families, outer, depth - 1),
            2 => {
                let query = self.select(families, outer, depth);
                let order: Vec<String> = (1..=families.len())
                    .map(|n| format!("{n}{}", self.rng.of(&["", " desc", " nulls first"])))
                    .collect();
                let limit = self.rng.of(&["limit 1", "limit 3", "limit 4 offset 1", "offset 2"]);
                Query { sql: format!("{} order by {} {limit}", query.sql, order.join(", ")), columns }
            }
            _ => self.select(families, outer, depth),
        }
    }

    fn with(&mut self, families: &[Family], outer: &[Column], depth: usize) -> Query {
        let (name, before, own) = (self.alias(), self.budget, self.families());
        let common = self.query(&own, outer, depth);
        let cost = before / self.budget.max(1);
        self.budget = before;
        // List the CTE several times, so that the main query is likely to read it.
        let relation = Relation { name: name.clone(), columns: common.columns, cost, is_table: false };
        let known = self.relations.len();
        self.relations.extend(std::iter::repeat_n(relation, known));
        let main = self.select(families, outer, depth + 1);
        self.relations.truncate(known);
        let how = self.rng.of(&["", "", "materialized ", "not materialized "]);
        Query { sql: format!("with {name} as {how}({}) {}", common.sql, main.sql), columns: main.columns }
    }

    fn select(&mut self, families: &[Family], outer: &[Column], depth: usize) -> Query {
        let (from, own) = self.from(outer, depth);
        let scope = if self.rng.chance(2) { own.clone() } else { [outer, &own].concat() };
        let rows = format!("from {from}{}", self.filter(&scope, depth));
        let mut columns = outputs(families);
        if self.rng.chance(4) {
            return Query { sql: self.grouped(families, &rows, &own), columns };
        }
        let mut values: Vec<String> =
            families.iter().map(|family| self.value(*family, &scope, depth.max(1))).collect();
        let distinct = self.rng.chance(7);
        if families[0] == Family::Int && self.rng.chance(6) {
            // Partition by a result column where possible, so that conditions on it can be pushed below the window.
            let key = if values.len() > 1 { self.operand(families[1], &own) } else { self.pick(&own).name };
            let (function, order) =
                (self.rng.of(&["count(*)", "rank()", "dense_rank()"]), self.pick(&own).name);
            values[0] = format!("{function} over (partition by {key} order by {order})");
            values.iter_mut().skip(1).take(1).for_each(|value| value.clone_from(&key));
        }
        for (column, value) in columns.iter_mut().zip(&values) {
            column.is_stored = !distinct && scope.iter().any(|known| known.is_stored && known.name == *value);
        }
        let sql = format!("select {}{} {rows}", if distinct { "distinct " } else { "" }, named(&values));
        Query { sql, columns }
    }

    fn grouped(&mut self, families: &[Family], rows: &str, own: &[Column]) -> String {
        let (mut keys, mut values) = (Vec::new(), Vec::new());
        for family in families {
            let aggregate = self.aggregate(*family, own).filter(|_| !self.rng.chance(3));
            values.push(match (aggregate, self.column(*family, own)) {
                (Some(aggregate), _) => aggregate,
                (None, Some(key)) => {
                    keys.push(key.name.clone());
                    key.name
                }
                (None, None) => self.literal(*family),
            });
        }
        let grouping = match (keys.join(", "), self.rng.chance(8)) {
            (keys, _) if keys.is_empty() => "()".to_owned(),
            (keys, true) => format!("rollup ({keys})"),
            (keys, false) => keys,
        };
        let having = self.rng.of(&["", "", "", " having count(*) > 1"]);
        format!("select {} {rows} group by {grouping}{having}", named(&values))
    }

    /// Generates a FROM clause and returns it with its columns. Its subqueries may reference the columns of `outer`.
    pub(super) fn from(&mut self, outer: &[Column], depth: usize) -> (String, Vec<Column>) {
        let joins = self.pick(&[0, 0, 1, 1, 2, 3]).min(depth + 1);
        self.joined(joins, outer, depth)
    }

    /// Generates a join tree with `joins` joins.
    fn joined(&mut self, joins: usize, outer: &[Column], depth: usize) -> (String, Vec<Column>) {
        if joins == 0 || self.budget <= 1 {
            return self.item(outer, depth, "");
        }
        let on_left = self.rng.below(joins);
        let (left, mut columns) = self.joined(on_left, outer, depth);
        let kind =
            self.rng.of(&["join", "join", "join", "left join", "left join", "right join", "full join"]);
        let (right, right_columns) = match matches!(kind, "join" | "left join") && self.rng.chance(5) {
            true => self.item(&[outer, &columns].concat(), depth.max(1), "lateral "),
            false => self.joined(joins - 1 - on_left, outer, depth),
        };
        let mut on = self.equality(&columns, &right_columns);
        columns.extend(right_columns);
        // A full join does not support a subquery in its condition.
        let depth = if kind == "full join" { 0 } else { depth };
        match self.rng.below(6) {
            0 if kind != "full join" => on = self.condition(&columns, depth),
            1 => on = format!("{on} and {}", self.condition(&[outer, &columns].concat(), depth)),
            _ => {}
        }
        (format!("({left} {kind} {right} on {on})"), columns)
    }

    fn item(&mut self, outer: &[Column], depth: usize, lateral: &str) -> (String, Vec<Column>) {
        if depth == 0 || (lateral.is_empty() && !self.rng.chance(3)) {
            return self.relation(false);
        }
        let (families, alias) = (self.families(), self.alias());
        let query = match self.rng.below(6) {
            0 => {
                let values: Vec<String> =
                    families.iter().map(|family| self.value(*family, outer, 0)).collect();
                Query { sql: format!("select {}", named(&values)), columns: outputs(&families) }
            }
            1 | 2 => {
                let (sql, columns) = self.computed(outer);
                return (format!("{lateral}{sql}"), columns);
            }
            _ => self.query(&families, outer, depth - 1),
        };
        (format!("{lateral}({}) {alias}", query.sql), qualified(&alias, &query.columns))
    }

    /// Picks a table or other named relation and gives it a new alias. Uses a single row instead if none fits the row budget.
    pub(super) fn relation(&mut self, only_tables: bool) -> (String, Vec<Column>) {
        let fits = |relation: &&Relation| relation.cost <= self.budget && (relation.is_table || !only_tables);
        let fitting: Vec<Relation> = self.relations.iter().filter(fits).cloned().collect();
        let alias = self.alias();
        if fitting.is_empty() {
            let families = [Family::Int, Family::Int, self.pick(&FAMILIES)];
            let values = families.map(|family| self.literal(family));
            return (format!("(select {}) {alias}", named(&values)), qualified(&alias, &outputs(&families)));
        }
        let relation = self.pick(&fitting);
        self.budget /= relation.cost.max(1);
        (format!("{} {alias}", relation.name), qualified(&alias, &relation.columns))
    }
}

/// Returns the output columns of a query. They may hold any of several equal values, such as `1.0` or `1.00`.
fn outputs(families: &[Family]) -> Vec<Column> {
    let column =
        |(n, family): (usize, &Family)| Column { name: format!("c{n}"), family: *family, is_stored: false };
    families.iter().enumerate().map(column).collect()
}
