//! The statements that the harness plays, from answer files and from the generators.

use std::path::PathBuf;

use sextant_testkit::by_tier;

use crate::file::{self, Answer, Case};
use crate::mode::Mode;
use crate::query_generator::{Generator, STATEMENTS, Statement};
use crate::{generator, tenants};

/// A workload that is not loaded yet.
pub(super) struct Source {
    pub(super) name: String,
    origin: Origin,
}

enum Origin {
    File(PathBuf),
    Seed(Generate, u64),
}

type Generate = fn(u64) -> Workload;

const GENERATORS: [(&str, Generate); 3] =
    [("queries", queries), ("routines", routines), ("tenants", tenants)];

pub(super) struct Workload {
    pub(super) cases: Vec<Case>,
    /// Whether the cases have PostgreSQL's answers. Otherwise a run without conditions supplies them.
    pub(super) is_recorded: bool,
    /// Whether notices and the texts of errors are the same for every plan.
    is_exact: bool,
}

impl Source {
    pub(super) fn all(files: Vec<(String, PathBuf)>) -> Vec<Source> {
        let files = files.into_iter().map(|(name, path)| Source { name, origin: Origin::File(path) });
        let seeded = (0..by_tier(1, 1, 20)).flat_map(|seed| {
            GENERATORS.map(|(name, generate)| Source {
                name: format!("generated/{name}_{seed}"),
                origin: Origin::Seed(generate, seed),
            })
        });
        files.chain(seeded).collect()
    }

    pub(super) fn is_generated(&self) -> bool {
        matches!(self.origin, Origin::Seed(..))
    }

    pub(super) fn load(&self) -> Workload {
        match &self.origin {
            Origin::File(path) => {
                Workload { cases: file::read_for_sextant(path), is_recorded: true, is_exact: true }
            }
            Origin::Seed(generate, seed) => generate(*seed),
        }
    }
}

impl Workload {
    fn generated(statements: Vec<String>, is_exact: bool) -> Workload {
        let case = |sql: String| Case { sql: format!("{}\n", sql.trim_end()), ..Case::default() };
        Workload { cases: statements.into_iter().map(case).collect(), is_recorded: false, is_exact }
    }

    /// Whether `actual` is the expected answer of a case. Rows without ORDER BY may come in any order.
    pub(super) fn accepts(&self, case: &Case, actual: &Answer) -> bool {
        if self.is_exact {
            return Mode::Vectorized.accepts(case, actual);
        }
        let essence = |answer: &Answer| {
            let mut rows = answer.rows.clone();
            rows.sort();
            // The plan decides which row fails first, and so which data exception is raised.
            let code = answer.sqlstate().map(|code| if code.starts_with("22") { "22" } else { code });
            (rows, code.map(str::to_owned))
        };
        essence(&case.answer) == essence(actual)
    }
}

fn queries(seed: u64) -> Workload {
    let mut generator = Generator::new(seed);
    let schema = generator.schema();
    let mut statements = if seed.is_multiple_of(2) { schema.plain } else { schema.partitioned };
    for _ in 0..STATEMENTS {
        match generator.statement() {
            Statement::Query(sql) | Statement::Fallible(sql) => statements.push(sql),
            Statement::Change { sql, contents, commits } => {
                let end = if commits { "commit" } else { "rollback" };
                statements.extend(["begin".to_owned(), sql, contents, end.to_owned()]);
            }
        }
    }
    Workload::generated(statements, false)
}

fn routines(seed: u64) -> Workload {
    Workload::generated(generator::statements(seed), true)
}

fn tenants(seed: u64) -> Workload {
    Workload::generated(tenants::statements(seed), false)
}
