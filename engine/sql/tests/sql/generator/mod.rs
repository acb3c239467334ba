//! A seeded generator of schemas and statements for differential testing without a second server. The crossing harness
//! of `sextant-engine` uses it too.
//!
//! | module | job |
//! | --- | --- |
//! | `types` | column types and their values |
//! | `schema` | tables, rows, indexes, partitions and views |
//! | `expr`, `query`, `change` | expressions, queries, and INSERT, UPDATE and DELETE |
//!
//! A generated statement is valid and has exactly one correct result: it cannot overflow, it sorts by all columns before a LIMIT,
//! and it never reveals which of several equal values (`1.0` and `1.00`, `'a'` and `'A'`) a grouping has kept.

mod change;
mod expr;
mod query;
pub(crate) mod schema;
mod types;

use self::schema::Relation;
use crate::prng::Prng;

/// The number of statements generated per seed.
pub(crate) const STATEMENTS: usize = 60;
/// The product of the sizes of all relations in a statement stays below this.
const ROW_BUDGET: usize = 6000;

/// A generated statement.
pub(crate) enum Statement {
    Query(String),
    /// A query that may raise a data exception, but must then do so on every path.
    Fallible(String),
    /// A data-modifying statement, and a query that reads the changed table. Each path rolls it back; afterwards it may be
    /// committed in all databases.
    Change {
        sql: String,
        contents: String,
        commits: bool,
    },
}

/// The generator's state for one seed.
pub(crate) struct Generator {
    rng: Prng,
    /// The available relations: tables, then views, then the CTEs of the query being generated.
    relations: Vec<Relation>,
    /// The number of aliases generated so far.
    aliases: usize,
    /// The remaining row budget: the maximum product of the sizes of the relations that may still be added to the statement.
    budget: usize,
}

impl Generator {
    pub(crate) fn new(seed: u64) -> Generator {
        // Neighbouring seeds must give unrelated sequences, and xorshift must not start at zero.
        let rng = Prng(seed.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1);
        Generator { rng, relations: Vec::new(), aliases: 0, budget: ROW_BUDGET }
    }

    fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.rng.below(items.len())].clone()
    }

    fn alias(&mut self) -> String {
        self.aliases += 1;
        format!("r{}", self.aliases)
    }

    pub(crate) fn statement(&mut self) -> Statement {
        (self.aliases, self.budget) = (0, ROW_BUDGET);
        match self.rng.below(20) {
            0..=2 => self.change(),
            3 => Statement::Fallible(self.fallible_query()),
            4..=7 => Statement::Query(self.report()),
            8 | 9 => Statement::Query(self.nested_outer_join()),
            _ => Statement::Query(self.top_query()),
        }
    }
}
