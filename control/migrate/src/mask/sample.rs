//! Tries the rules on the first rows of each table, so that a dry run finds what only values can show.

use sextant_client::ClientError;

use super::plan::Plan;
use super::rows::failure_of_rule;
use crate::error::{MigrateError, Result};
use crate::server::Server;

const ROWS: u32 = 10_000;

/// Runs a query that returns one boolean. An error of the server gives only its SQLSTATE, because its message can quote a value.
async fn ask(source: &mut Server, sql: &str) -> Result<std::result::Result<bool, String>> {
    match source.row(sql).await {
        Ok(row) => Ok(Ok(row.flag(0))),
        Err(MigrateError::Server { error: ClientError::Server(error), .. }) => Ok(Err(error.sqlstate)),
        Err(error) => Err(error),
    }
}

impl Plan {
    pub(super) async fn try_rules(&mut self, source: &mut Server) -> Result<()> {
        let mut problems = Vec::new();
        for (oid, table) in self.facts.tables.iter().filter(|(_, table)| table.partitioning.is_none()) {
            for column in table.stored_columns().filter(|column| self.rule(*oid, &column.name).is_some()) {
                let sample =
                    format!("SELECT {} FROM ONLY {} LIMIT {ROWS}", self.value_of(*oid, column), table.name);
                if let Err(code) = ask(source, &format!("SELECT count(v) > 0 FROM ({sample}) s (v)")).await? {
                    problems.push(failure_of_rule(
                        &format!("the rule of {}", self.name_of(&(*oid, column.name.clone()))),
                        &code,
                    ));
                }
            }
        }
        for key in &self.facts.unique_keys {
            let is_masked = key.columns.iter().any(|name| self.rule(key.table, name).is_some());
            let Some(table) = self.facts.tables.get(&key.table).filter(|_| is_masked) else { continue };
            let values = key
                .columns
                .iter()
                .filter_map(|name| table.column(name))
                .map(|column| self.value_of(key.table, column));
            let only = if table.partitioning.is_some() { "" } else { "ONLY" };
            let values: Vec<String> =
                values.enumerate().map(|(n, value)| format!("{value} AS v{n}")).collect();
            let sample = format!("SELECT {} FROM {only} {} LIMIT {ROWS}", values.join(", "), table.name);
            let sql =
                format!("SELECT count(*) > count(DISTINCT s::text) FROM ({sample}) s WHERE s IS NOT NULL");
            if ask(source, &sql).await? == Ok(true) {
                problems.push(format!(
                    "the masked rows of {} violate the unique key {}. Use a rule with more distinct results, which fit into the column",
                    table.name, key.name
                ));
            }
        }
        self.problems.extend(problems);
        Ok(())
    }
}
