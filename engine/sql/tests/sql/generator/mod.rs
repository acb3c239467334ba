//! A seeded generator of schemas and statements for differential testing without a second server. Each statement runs on every
//! execution path, on partitioned tables, and on databases reopened from their stores. All results must equal those of the plan
//! without rewrites.
//!
//! | module | job |
//! | --- | --- |
//! | `types` | column types and their values |
//! | `schema` | tables, rows, indexes, partitions and views |
//! | `expr`, `query`, `change` | expressions, queries, and INSERT, UPDATE and DELETE |
//! | `compare` | runs a statement everywhere and reports differences |
//!
//! A generated statement is valid and has exactly one correct result: it cannot overflow, it sorts by all columns before a LIMIT,
//! and it never reveals which of several equal values (`1.0` and `1.00`, `'a'` and `'A'`) a grouping has kept.
//!
//! `SEXTANT_QUERY_SEEDS=FROM..TO` selects the seeds, and `SEXTANT_QUERY_LOG=1` prints every statement before it runs.

mod change;
mod compare;
mod expr;
mod query;
mod schema;
mod types;

use std::ops::Range;

use sextant_testkit::by_tier;

use self::compare::{Databases, Statement};
use self::schema::Relation;
use super::vectors::Prng;

/// The number of statements generated per seed.
const STATEMENTS: usize = 60;
/// The product of the sizes of all relations in a statement stays below this.
const ROW_BUDGET: usize = 6000;

/// The generator's state for one seed.
struct Generator {
    rng: Prng,
    /// The available relations: tables, then views, then the CTEs of the query being generated.
    relations: Vec<Relation>,
    /// The number of aliases generated so far.
    aliases: usize,
    /// The remaining row budget: the maximum product of the sizes of the relations that may still be added to the statement.
    budget: usize,
}

impl Generator {
    fn new(seed: u64) -> Generator {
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

    fn statement(&mut self) -> Statement {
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

fn seeds() -> Range<u64> {
    let Ok(given) = std::env::var("SEXTANT_QUERY_SEEDS") else { return 0..by_tier(1, 3, 600) };
    let (from, to) = given.split_once("..").expect("SEXTANT_QUERY_SEEDS is FROM..TO");
    from.parse().unwrap()..to.parse().unwrap()
}

/// Runs the statements of a seed. Returns how many returned rows, or the report of the first difference.
async fn play(seed: u64) -> Result<usize, String> {
    let mut generator = Generator::new(seed);
    let mut databases = Databases::create(seed, generator.schema()).await?;
    let mut with_rows = 0;
    for _ in 0..STATEMENTS {
        with_rows += usize::from(databases.compare(generator.statement()).await?);
    }
    Ok(with_rows)
}

#[test]
fn generated_statements_have_the_same_results_on_every_path() {
    let (mut failures, mut with_rows) = (Vec::new(), 0);
    for seed in seeds() {
        // The stack is as large as that of a session's thread.
        let thread =
            std::thread::Builder::new().name(format!("seed {seed}")).stack_size(sextant_catalog::STACK_BYTES);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        match thread.spawn(move || runtime.block_on(play(seed))).unwrap().join() {
            Ok(Ok(count)) => with_rows += count,
            Ok(Err(report)) => failures.push(report),
            Err(_) => {
                failures.push(format!("seed {seed} panicked; SEXTANT_QUERY_LOG=1 prints its statements"))
            }
        }
    }
    assert!(failures.is_empty(), "{} seeds failed:\n\n{}", failures.len(), failures.join("\n\n"));
    let statements = seeds().count() * STATEMENTS;
    assert!(with_rows * 3 > statements, "only {with_rows} of {statements} statements gave rows");
}
