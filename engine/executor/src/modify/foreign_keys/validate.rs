//! Validates whole tables against a foreign key, with one join and without row locks.

use std::sync::Arc;

use sextant_expr::rel::Rel;
use sextant_query::bind::{Binder, ForeignKeyLink};
use sextant_values::{Datum, SqlError, SqlResult};

use super::check::referenced_key;
use super::errors::{not_there, partition_still_needed};
use crate::{ExecCx, Node, SubplanCache};

/// Fails with `23503` if a row violates a foreign key. `links` has the key's link for each table or partition to validate.
pub async fn validate_referencing_rows(links: &[Arc<ForeignKeyLink>], cx: &mut ExecCx<'_>) -> SqlResult<()> {
    if links.iter().all(|link| link.has_period()) {
        for link in links {
            Box::pin(super::periods::validate(link, cx)).await?;
        }
        return Ok(());
    }
    let query = Binder::new(cx.db, cx.ctx, cx.db.catalog.view(Some(cx.txn)), &[])?.violating_rows(links);
    let Some(mut values) = first_row(query, cx).await? else { return Ok(()) };
    let link = values.pop().and_then(|position| links.get(position.as_i64()? as usize));
    let link = link.ok_or_else(|| SqlError::internal("a row that violates a foreign key has no table"))?;
    let mut row = vec![Datum::Null; link.referencing_table.columns.len()];
    for (n, value) in link.foreign_key.columns.iter().zip(values) {
        row[*n] = value;
    }
    Err(not_there(link, &referenced_key(link, &row)?.unwrap_or_default()))
}

/// Fails with `23503` if a row references the link's referenced table, which is a partition that is being detached.
pub async fn validate_partition_unreferenced(link: &ForeignKeyLink, cx: &mut ExecCx<'_>) -> SqlResult<()> {
    let view = cx.db.catalog.view(Some(cx.txn));
    let query = Binder::new(cx.db, cx.ctx, view.clone(), &[])?.referenced_keys(link);
    first_row(query, cx).await?.map_or(Ok(()), |key| Err(partition_still_needed(link, &key, &view)))
}

async fn first_row(query: Rel, cx: &mut ExecCx<'_>) -> SqlResult<Option<Vec<Datum>>> {
    let rewrites = cx.ctx.execution_paths().rewrites;
    let plan = sextant_resources::interruptible(|| sextant_planner::plan(query, rewrites))?;
    let cache = SubplanCache::default();
    let mut cx = ExecCx { subplan_cache: Some(&cache), ..cx.reborrow() };
    let rows = Node::new(&plan).next_boxed(&mut cx).await?;
    Ok(rows.and_then(|rows| rows.into_rows().next()))
}
