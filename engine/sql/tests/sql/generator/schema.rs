//! Random tables with their rows and indexes, in a plain and a partitioned form, and views over them.

use super::types::{DEFINITIONS, FAMILIES, Family};
use super::{Generator, ROW_BUDGET};

/// The row count of the large table in some schemas. It exceeds one batch of the vectorized executor.
const LARGE: usize = 1300;

/// A column that an expression may reference.
#[derive(Clone)]
pub(super) struct Column {
    pub(super) name: String,
    pub(super) family: Family,
    /// Whether the column has exactly the stored value. Otherwise it may have any equal value, such as `1.00`
    /// for `1.0`.
    pub(super) is_stored: bool,
}

/// A table, view or CTE.
#[derive(Clone)]
pub(super) struct Relation {
    pub(super) name: String,
    pub(super) columns: Vec<Column>,
    /// The estimated number of rows processed to read the relation.
    pub(super) cost: usize,
    pub(super) is_table: bool,
}

/// The statements that create a schema, in its plain and its partitioned form.
#[derive(Default)]
pub(crate) struct Schema {
    pub(crate) plain: Vec<String>,
    pub(crate) partitioned: Vec<String>,
}

impl Schema {
    fn both(&mut self, statement: String) {
        self.plain.push(statement.clone());
        self.partitioned.push(statement);
    }
}

/// Returns the columns qualified with `alias`.
pub(super) fn qualified(alias: &str, columns: &[Column]) -> Vec<Column> {
    columns
        .iter()
        .map(|column| Column { name: format!("{alias}.{}", column.name), ..column.clone() })
        .collect()
}

impl Generator {
    pub(crate) fn schema(&mut self) -> Schema {
        let mut schema = Schema::default();
        DEFINITIONS.iter().for_each(|definition| schema.both((*definition).to_owned()));
        for n in 0..4 {
            let rows =
                if n == 0 && self.rng.chance(4) { LARGE } else { self.pick(&[0, 1, 3, 5, 6, 8, 8, 12]) };
            self.table(format!("t{n}"), rows, &mut schema);
        }
        for n in 0..3 {
            self.budget = ROW_BUDGET / 60;
            let families = self.families();
            let query = self.query(&families, &[], 1);
            let name = format!("v{n}");
            let barrier = if self.rng.chance(5) { " with (security_barrier)" } else { "" };
            schema.both(format!("create view {name}{barrier} as {}", query.sql));
            let cost = ROW_BUDGET / 60 / self.budget.max(1);
            self.relations.push(Relation { name, columns: query.columns, cost, is_table: false });
        }
        schema
    }

    fn table(&mut self, name: String, rows: usize, schema: &mut Schema) {
        let column = |name: String, family| Column { name, family, is_stored: true };
        let mut columns = vec![column("id".to_owned(), Family::Int), column("k".to_owned(), Family::Int)];
        let mut declared = vec!["id int".to_owned(), "k int".to_owned()];
        for n in 0..3 + self.rng.below(4) {
            let family = self.pick(&FAMILIES);
            declared.push(format!("c{n} {}", self.rng.of(family.declarations())));
            columns.push(column(format!("c{n}"), family));
        }
        let create = format!("create table {name} ({})", declared.join(", "));
        schema.plain.push(create.clone());
        self.partitions(&name, &create, &mut schema.partitioned);
        if rows > 0 {
            let values: Vec<String> = columns[1..].iter().map(|column| self.cycle(column.family)).collect();
            schema.both(format!(
                "insert into {name} select n, {} from generate_series(1, {rows}) n",
                values.join(", ")
            ));
        }
        if self.rng.chance(2) {
            schema.plain.push(format!("create unique index on {name} (id)"));
        }
        for _ in 0..self.rng.below(3) {
            let keys: Vec<String> = (0..=self.rng.below(2))
                .map(|_| self.pick(&columns).name + self.rng.of(&["", "", " desc", " nulls first"]))
                .collect();
            let predicate = self.rng.of(&["", "", "", " where k > 0", " where c0 is not null"]);
            schema.both(format!("create index on {name} ({}){predicate}", keys.join(", ")));
        }
        if self.rng.chance(3) {
            // The rows inserted so far predate this column.
            schema.both(format!("alter table {name} add column late int default 2"));
            columns.push(column("late".to_owned(), Family::Int));
        }
        if self.rng.chance(2) {
            schema.both(format!("analyze {name}"));
        }
        self.relations.push(Relation { name, columns, cost: rows.max(2), is_table: true });
    }

    /// Generates an expression over `n` that cycles through random values of a type family, and NULL.
    fn cycle(&mut self, family: Family) -> String {
        let count = self.pick(&[5, 7, 8, 9, 11]);
        let mut value = || match self.rng.chance(6) {
            true => "null".to_owned(),
            false => format!("'{}'", self.rng.of(family.values())),
        };
        let values: Vec<String> = (0..count).map(|_| value()).collect();
        let ty = match family {
            Family::AnyCase => "text",
            Family::Char => "bpchar",
            _ => family.declarations()[0],
        };
        format!("(array[{}]::text[])[n % {count} + 1]::{ty}", values.join(", "))
    }

    fn partitions(&mut self, name: &str, create: &str, out: &mut Vec<String>) {
        let (method, bounds): (&str, [&str; 3]) = match self.rng.below(3) {
            0 => ("range", ["for values from (minvalue) to (1)", "for values from (1) to (3)", "default"]),
            1 => ("list", ["for values in (0, 2, null)", "for values in (1)", "default"]),
            _ => (
                "hash",
                [
                    "for values with (modulus 2, remainder 0)",
                    "for values with (modulus 4, remainder 1)",
                    "for values with (modulus 4, remainder 3)",
                ],
            ),
        };
        out.push(format!("{create} partition by {method} ({})", self.rng.of(&["k", "k", "id"])));
        for (n, bound) in bounds.iter().enumerate() {
            let part = format!("create table {name}_{n} partition of {name} {bound}");
            if !self.rng.chance(4) {
                out.push(part);
                continue;
            }
            out.push(format!("{part} partition by range (id)"));
            out.push(format!(
                "create table {name}_{n}_low partition of {name}_{n} for values from (0) to (4)"
            ));
            out.push(format!("create table {name}_{n}_rest partition of {name}_{n} default"));
        }
    }
}
