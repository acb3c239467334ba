//! Applies the parent's present rules to a past state of it, which may be older than those rules.

use std::collections::BTreeMap;

use super::facts::{Facts, Table};
use super::plan::{Fate, KeptBecause, Plan};
use crate::error::Result;
use crate::server::Server;

/// Returns the name of the column of `to` that continues a column of `from`. The numbers of columns are comparable only within one table.
fn counterpart(name: &str, from: &Table, to: &Table, is_same_table: bool) -> Option<String> {
    let number = from.column(name)?.number;
    let renamed = to.columns.iter().find(|column| is_same_table && column.number == number);
    renamed.or_else(|| to.column(name)).map(|column| column.name.clone())
}

impl Facts {
    /// Gives each column the rule that it has in `present`. A label that keeps values now does not replace a past rule.
    pub(super) fn adopt(&mut self, present: &Plan) {
        let by_name: BTreeMap<&String, _> =
            present.facts.tables.iter().map(|(oid, table)| (&table.name, (oid, table))).collect();
        for (oid, table) in &mut self.tables {
            let found = present.facts.tables.get_key_value(oid).or_else(|| by_name.get(&table.name).copied());
            let Some((later_oid, later)) = found else { continue };
            let is_same = later_oid == oid;
            let label = |name: &str| match present
                .fates
                .get(&(*later_oid, counterpart(name, table, later, is_same)?))?
            {
                Fate::Masked(rule, _) => {
                    let rule =
                        rule.renamed(&|name| counterpart(&name, later, table, is_same).unwrap_or(name))?;
                    Some(format!("MASKED WITH VALUE {}", rule.sql))
                }
                Fate::Kept(KeptBecause::Label) if table.column(name)?.label.is_none() => {
                    Some("NOT MASKED".to_owned())
                }
                _ => None,
            };
            let labels: Vec<Option<String>> =
                table.columns.iter().map(|column| label(&column.name)).collect();
            for (column, label) in table.columns.iter_mut().zip(labels) {
                column.label = label.or(column.label.take());
            }
        }
    }
}

/// Returns the plan that the database of the session `past` has in `present`, if it still exists. Installs the extension in `past` if
/// the rules need it.
pub(super) async fn present_plan(past: &mut Server, present: &mut Server) -> Result<Option<Plan>> {
    let own = past
        .row("SELECT oid, quote_literal(datname) FROM pg_database WHERE datname = current_database()")
        .await?;
    let (oid, name) = (past.number::<u32>(&own, 0)?, own.text(1));
    let sql = format!(
        "SELECT datname FROM pg_database WHERE datallowconn AND (oid = {oid} OR datname = {name}) ORDER BY oid <> {oid}"
    );
    let Some(name) = present.column(&sql).await?.into_iter().next() else { return Ok(None) };
    let mut present = present.other_database(&name).await?;
    present.roll_back_prepared().await?;
    if present.is_true("EXISTS (SELECT FROM pg_extension WHERE extname = 'anon')").await? {
        past.query("CREATE EXTENSION IF NOT EXISTS anon").await?;
    }
    let plan = Plan::new(present.masking_facts().await?, false);
    present.close().await;
    Ok(Some(plan))
}
