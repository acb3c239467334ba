//! Answers a correlated EXISTS from a set of keys, once running it for each outer row has cost as much as building that set.

use std::collections::HashMap;
use std::sync::Arc;

use sextant_expr::rel::CorrelatedSubquery;
use sextant_planner::{HashedExists, Instrumentation, SubqueryPlans};
use sextant_resources::sync::Mutex;
use sextant_tables::spill::{KeySet, KeySetBuilder};
use sextant_values::{Datum, SqlResult, key};
use sextant_volume_interface::BoxFuture;

use crate::{ExecCx, Node, hash_budget};

/// The hashed form is not even planned for a subquery that runs only this often.
const SEPARATE_RUNS_MIN: usize = 3;

#[derive(Default, Clone)]
struct Progress {
    /// The number of results that were asked for so far.
    runs: usize,
    /// The number of separate runs that found no row.
    misses: usize,
    keys: Option<Arc<KeySet>>,
}

/// The state of each EXISTS subquery in one execution of a statement, by the subquery's address.
#[derive(Default)]
pub(crate) struct ExistsSets(Mutex<HashMap<usize, Progress>>);

impl ExistsSets {
    /// Returns the result for the outer values of `cx`, or `None` if the subquery should run for them.
    pub(crate) fn answer<'a>(
        &'a self,
        query: &'a Arc<CorrelatedSubquery>,
        cx: &'a mut ExecCx<'_>,
        watch: Option<&'a Instrumentation>,
    ) -> BoxFuture<'a, SqlResult<Option<bool>>> {
        Box::pin(self.look_up(query, cx, watch))
    }

    /// Records that a separate run has found no row.
    pub(crate) fn count_miss(&self, query: &Arc<CorrelatedSubquery>) {
        self.0.lock().entry(Arc::as_ptr(query).addr()).or_default().misses += 1;
    }

    async fn look_up(
        &self,
        query: &Arc<CorrelatedSubquery>,
        cx: &mut ExecCx<'_>,
        watch: Option<&Instrumentation>,
    ) -> SqlResult<Option<bool>> {
        let place = Arc::as_ptr(query).addr();
        let Progress { runs, misses, keys: known } = {
            let mut all = self.0.lock();
            let progress = all.entry(place).or_default();
            progress.runs += 1;
            progress.clone()
        };
        if runs <= SEPARATE_RUNS_MIN {
            return Ok(None);
        }
        let hashed = sextant_resources::interruptible(|| query.hashed())?;
        let Some(hashed) = hashed else { return Ok(None) };
        if runs.saturating_add(misses.saturating_mul(hashed.extra_runs_per_miss)) <= hashed.break_even_runs {
            return Ok(None);
        }
        let keys = match known {
            Some(keys) => keys,
            None => {
                let keys = Arc::new(collect_keys(hashed, cx, watch).await?);
                self.0.lock().insert(place, Progress { runs, misses, keys: Some(keys.clone()) });
                keys
            }
        };
        let mut bytes = Vec::new();
        for (expr, ty) in &hashed.outer_keys {
            match cx.value(expr, &[]).await? {
                Datum::Null => return Ok(Some(false)),
                value => key::encode_for_equality(&value, *ty, &mut bytes),
            }
        }
        Ok(Some(keys.contains(&bytes)?))
    }
}

async fn collect_keys(
    hashed: &HashedExists,
    cx: &mut ExecCx<'_>,
    watch: Option<&Instrumentation>,
) -> SqlResult<KeySet> {
    let (mut node, mut keys) = (Node::instrumented(&hashed.plan, watch), KeySetBuilder::new(hash_budget(cx)));
    while let Some(batch) = node.next_boxed(cx).await? {
        for row in batch.rows().filter(|row| !row.iter().any(|value| value.is_null())) {
            let mut bytes = Vec::with_capacity(16);
            row.iter()
                .zip(&hashed.outer_keys)
                .for_each(|(value, (_, ty))| key::encode_for_equality(value, *ty, &mut bytes));
            keys.insert(bytes).await?;
        }
    }
    keys.finish().await
}
