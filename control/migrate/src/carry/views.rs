//! Refreshes the target's materialized views, each after those that it reads.

use std::collections::{BTreeMap, BTreeSet};

use sextant_client::{ClientError, ConnectionMode, qualified_name};

use crate::error::{MigrateError, Result};
use crate::migration::Migration;
use crate::server::{OF_USER, RELATIONS};

/// A view's query must give the result that it gives to the application.
const USUAL_SETTINGS: &str =
    "SET LOCAL search_path TO DEFAULT; SET LOCAL timezone TO DEFAULT; SET LOCAL datestyle TO DEFAULT;
    SET LOCAL intervalstyle TO DEFAULT; SET LOCAL lc_monetary TO DEFAULT; SET LOCAL row_security = on";
/// Selects each view or function with a relation or function that it is known to use.
const USES: &str = "SELECT DISTINCT coalesce(r.ev_class, d.objid), d.refobjid
    FROM pg_depend d LEFT JOIN pg_rewrite r ON d.classid = 'pg_rewrite'::regclass AND r.oid = d.objid
    WHERE (r.ev_type = '1' OR d.classid = 'pg_proc'::regclass) AND d.refclassid IN ('pg_class'::regclass, 'pg_proc'::regclass) AND d.refobjid >= 16384";

/// Returns `wanted` and all that they use, each after what it uses.
fn in_order_of_use(wanted: &[u32], uses: &BTreeMap<u32, Vec<u32>>) -> Vec<u32> {
    let (mut order, mut seen) = (Vec::new(), BTreeSet::new());
    let mut stack: Vec<(u32, bool)> = wanted.iter().rev().map(|oid| (*oid, false)).collect();
    while let Some((oid, is_ready)) = stack.pop() {
        if is_ready {
            order.push(oid);
        } else if seen.insert(oid) {
            stack.push((oid, true));
            stack.extend(uses.get(&oid).into_iter().flatten().map(|used| (*used, false)));
        }
    }
    order
}

impl Migration<'_> {
    /// Fills the views that are populated in the source, and empties the others. Returns the former, each with its error.
    pub(super) async fn refresh_materialized_views(&mut self) -> Result<Vec<(String, Option<String>)>> {
        let sql = format!(
            "SELECT n.nspname, c.relname, c.oid, c.relispopulated, format('%I.%I', n.nspname, c.relname) FROM {RELATIONS}
             WHERE {OF_USER} AND c.relkind = 'm' ORDER BY c.oid"
        );
        let in_target: BTreeSet<String> = self
            .target
            .query(&sql)
            .await?
            .iter()
            .map(|row| qualified_name(row.text(0), row.text(1)))
            .collect();
        let (mut names, mut populated, mut empty) = (BTreeMap::<u32, String>::new(), Vec::new(), Vec::new());
        for row in self.source.query(&sql).await? {
            if in_target.contains(&qualified_name(row.text(0), row.text(1))) {
                let oid = self.source.number(&row, 2)?;
                names.insert(oid, row.text(4).to_owned());
                if row.flag(3) { populated.push(oid) } else { empty.push(row.text(4).to_owned()) }
            }
        }
        let mut uses = BTreeMap::<u32, Vec<u32>>::new();
        for row in self.source.query(USES).await? {
            uses.entry(self.source.number(&row, 0)?).or_default().push(self.source.number(&row, 1)?);
        }
        let ordered = in_order_of_use(&populated, &uses).iter().filter_map(|oid| names.remove(oid)).collect();
        let mut outcomes = self.refresh_in_rounds(ordered).await?;
        outcomes.retain(|(view, _)| !empty.contains(view));
        for view in empty {
            self.target
                .run_with_short_locks(&format!("REFRESH MATERIALIZED VIEW {view} WITH NO DATA"))
                .await?;
        }
        Ok(outcomes)
    }

    /// The catalog does not show what the body of a function reads. So all views are emptied first, and one that fails for
    /// lack of another is tried again.
    async fn refresh_in_rounds(&mut self, mut views: Vec<String>) -> Result<Vec<(String, Option<String>)>> {
        for view in &views {
            self.target
                .run_with_short_locks(&format!("REFRESH MATERIALIZED VIEW {view} WITH NO DATA"))
                .await?;
        }
        // The command's session may be older than the database's settings.
        let mut session = self.target.again(ConnectionMode::Sql).await?;
        let mut outcomes = Vec::new();
        loop {
            let (tried, mut failed) = (views.len(), Vec::new());
            for view in views {
                self.progress.report(&format!("refreshing {view}"));
                match session
                    .run_with_short_locks(&format!("{USUAL_SETTINGS}; REFRESH MATERIALIZED VIEW {view}"))
                    .await
                {
                    Ok(()) => outcomes.push((view, None)),
                    Err(MigrateError::Server { error: ClientError::Server(error), .. }) => {
                        failed.push((view, Some(error.to_string())))
                    }
                    Err(error) => return Err(error),
                }
            }
            if failed.len() == tried {
                outcomes.extend(failed);
                session.close().await;
                return Ok(outcomes);
            }
            views = failed.into_iter().map(|(view, _)| view).collect();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_view_comes_after_those_that_it_uses() {
        let uses = BTreeMap::from([(1, vec![1, 4, 3]), (3, vec![4]), (2, vec![3]), (5, vec![1])]);
        assert_eq!(in_order_of_use(&[1, 2], &uses), [4, 3, 1, 2]);
    }
}
