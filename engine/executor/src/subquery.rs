//! Runs subqueries, and the data-modifying CTEs that precede a statement.

use std::sync::Arc;

use sextant_expr::rel::{Cte, Subquery, SubqueryKind};
use sextant_expr::{SubqueryResult, SubquerySlot, SubqueryValueSetBuilder};
use sextant_planner::{Instrumentation, PlanShape, PlannedSubquery, ReachableScans};
use sextant_query::bind::BoundModifyingCte;
use sextant_session::session::debug_switches::RewriteMode;
use sextant_values::{Array, Datum, SqlError, SqlResult, sqlstate};

use super::{ExecCx, ModifyTable, Node, PendingCteEvents, SubplanCache, hash_budget};
use crate::first_row::SingleRow;
use crate::rescan::{RepeatedTree, Rescan};

/// The SQLSTATE classes of cardinality violations, data exceptions and the errors that PL/pgSQL raises.
const VALUE_ERROR_CLASSES: [&str; 3] = ["21", "22", "P0"];

/// Runs the uncorrelated subquery number `n` and stores its result, unless it has run already.
pub(crate) async fn run_once(n: usize, cx: &mut ExecCx<'_>) -> SqlResult<()> {
    let (cache, results) = (cx.subplan_cache()?, cx.subquery_results);
    let (Some(subquery), Some(slot)) = (cache.uncorrelated().get(n), results.get(n)) else {
        return Err(SqlError::internal(
            "an expression refers to a subquery that its statement does not have",
        ));
    };
    if slot.get().is_some() {
        return Ok(());
    }
    sextant_resources::check_stack()?;
    let mut cx = ExecCx { outer_values: &[], epq_rows: &[], ..cx.reborrow() };
    let result = match answer(subquery, &mut cx, cache.watch.as_ref()).await {
        Err(error) if !subquery.is_volatile && can_defer_error(&error, &cx) => {
            SubqueryResult::Failed(Box::new(error))
        }
        answer => answer?,
    };
    slot.get_or_init(|| result);
    Ok(())
}

async fn answer(
    subquery: &PlannedSubquery,
    cx: &mut ExecCx<'_>,
    watch: Option<&Instrumentation>,
) -> SqlResult<SubqueryResult> {
    let seen = watch.map(|watch| watch.node_statistics(subquery.node_id()));
    let mut cx = ExecCx { spill: seen.as_ref().map_or(cx.spill, |seen| seen.spill()), ..cx.reborrow() };
    let cx = &mut cx;
    if subquery.kind != SubqueryKind::List {
        return value(subquery, cx, watch, None).await.map(SubqueryResult::Value);
    }
    Box::pin(value_list(subquery, Node::instrumented(&subquery.plan, watch), cx)).await
}

async fn value_list(
    subquery: &PlannedSubquery,
    mut node: Node,
    cx: &mut ExecCx<'_>,
) -> SqlResult<SubqueryResult> {
    let mut list = SubqueryValueSetBuilder::new(hash_budget(cx));
    while let Some(batch) = node.fetch(cx).await? {
        for row in batch.rows() {
            list.add(&row[0], subquery.ty).await?;
        }
    }
    Ok(SubqueryResult::List(Box::new(list.finish().await?)))
}

/// Whether a subquery's error can be postponed until its result is used. This requires one of [`VALUE_ERROR_CLASSES`],
/// and no half-finished work such as a CTE that has other readers.
pub(crate) fn can_defer_error(error: &SqlError, cx: &ExecCx<'_>) -> bool {
    let is_of_values = VALUE_ERROR_CLASSES.iter().any(|class| error.sqlstate.starts_with(class));
    is_of_values && !cx.subplan_cache.is_some_and(SubplanCache::has_cte_rows)
}

/// Runs a subquery and returns its result as a single value. A `cache` keeps its nodes for the next run.
pub(crate) async fn value(
    subquery: &PlannedSubquery,
    cx: &mut ExecCx<'_>,
    watch: Option<&Instrumentation>,
    cache: Option<&SubplanCache>,
) -> SqlResult<Datum> {
    if watch.is_none()
        && matches!(subquery.kind, SubqueryKind::Exists | SubqueryKind::Scalar)
        && let Some(single) = SingleRow::read(&subquery.plan, cx)
    {
        sextant_resources::check_stack()?;
        let row = single.project(cx).await?;
        return Ok(match subquery.kind {
            SubqueryKind::Exists => Datum::Bool(row.is_some()),
            _ => row.and_then(|row| row.into_iter().next()).unwrap_or_default(),
        });
    }
    let mut tree = RepeatedTree::default();
    if let Some(cache) = cache {
        cache.swap_tree(subquery, &mut tree);
    }
    let node = tree.start(&subquery.plan, Rescan { watch, has_new_outer_values: true });
    let value = collect(subquery, node, cx).await?;
    if let Some(cache) = cache {
        cache.swap_tree(subquery, &mut tree);
    }
    Ok(value)
}

/// Reduces the rows of a subquery to its value.
async fn collect(subquery: &PlannedSubquery, node: &mut Node, cx: &mut ExecCx<'_>) -> SqlResult<Datum> {
    Ok(match subquery.kind {
        SubqueryKind::Exists => {
            node.hint_one_row();
            Datum::Bool(node.next_boxed(cx).await?.is_some())
        }
        SubqueryKind::Scalar => scalar(node, cx).await?,
        SubqueryKind::List | SubqueryKind::Elements | SubqueryKind::Array => {
            let mut items = Vec::new();
            while !node.is_exhausted()
                && let Some(batch) = node.next_boxed(cx).await?
            {
                items.extend(batch.rows().filter_map(|row| row.first().cloned()));
            }
            match subquery.ty.element() {
                Some(element) if subquery.kind == SubqueryKind::Array => {
                    Datum::array(Array::from_subarrays(element, &items)?)
                }
                _ => Datum::array(Array::from_items(subquery.ty, items)),
            }
        }
    })
}

async fn scalar(node: &mut Node, cx: &mut ExecCx<'_>) -> SqlResult<Datum> {
    let mut value = None;
    while let Some(batch) = node.next_boxed(cx).await? {
        if value.is_some() || batch.len() > 1 {
            return Err(SqlError::new(
                sqlstate::CARDINALITY_VIOLATION,
                "more than one row returned by a subquery used as an expression",
            ));
        }
        value = batch.row(0).first().cloned();
        if node.is_exhausted() {
            break;
        }
    }
    Ok(value.unwrap_or_default())
}

/// The uncorrelated subqueries and data-modifying CTEs of a statement, each of which runs at most once.
#[derive(Default)]
pub struct InitPlans {
    /// The uncorrelated subqueries by number.
    pub subqueries: Arc<[PlannedSubquery]>,
    /// The CTEs in execution order. The postponed ones, which follow the main plan, are last.
    pub modifying_ctes: Vec<ModifyingCte>,
}

/// A data-modifying CTE.
pub struct ModifyingCte {
    /// The CTE through which the statement reads the RETURNING rows.
    pub(crate) reader: Arc<Cte>,
    pub(crate) change: Arc<ModifyTable>,
    /// Whether the rest of the statement may notice the side effects of each row.
    pub(crate) is_observed: bool,
}

impl InitPlans {
    pub fn add_to_shape(&self, shape: &mut PlanShape) {
        self.subqueries.iter().for_each(|subquery| shape.add(&subquery.plan));
        self.modifying_ctes.iter().for_each(|cte| cte.change.add_to_shape(shape));
    }

    /// Starts the walk of a statement with its data-modifying CTEs, which run even if nothing reads them.
    pub fn reachable_scans(&self) -> ReachableScans<'_> {
        let mut scans = ReachableScans::new(&self.subqueries);
        self.modifying_ctes.iter().for_each(|cte| cte.change.add_scans(&mut scans));
        scans
    }

    /// Plans the subqueries and data-modifying CTEs that the binder collected. Each CTE comes with its reader.
    pub fn new(
        subqueries: Vec<Subquery>,
        mut changes: Vec<(Arc<Cte>, BoundModifyingCte)>,
        rewrites: RewriteMode,
    ) -> InitPlans {
        changes.sort_by_key(|(reader, ..)| reader.order_after_main_statement());
        let change = |(reader, bound)| ModifyingCte {
            reader,
            change: Arc::new(ModifyTable::from_modifying_cte(bound, rewrites)),
            is_observed: false,
        };
        InitPlans {
            subqueries: subqueries.into_iter().map(|bound| PlannedSubquery::new(bound, rewrites)).collect(),
            modifying_ctes: changes.into_iter().map(change).collect(),
        }
    }

    /// Lets those of the `observed` CTEs that have side effects run as they are read.
    #[must_use]
    pub fn with_observed(mut self, observed: &[Arc<Cte>]) -> InitPlans {
        for cte in &mut self.modifying_ctes {
            cte.is_observed = observed.iter().any(|one| Arc::ptr_eq(one, &cte.reader))
                && cte.change.has_effects_for_each_row();
        }
        self
    }

    pub fn is_empty(&self) -> bool {
        self.subqueries.is_empty() && self.modifying_ctes.is_empty()
    }

    /// Runs the CTEs that precede the main plan. Returns the slots for the results of the subqueries, and the
    /// CTEs' queued checks and triggers, which the caller must run after the main statement.
    pub async fn start(&self, cx: &mut ExecCx<'_>) -> SqlResult<(Vec<SubquerySlot>, PendingCteEvents<'_>)> {
        let (first, postponed) = self.modifying_ctes.split_at(
            self.modifying_ctes.partition_point(|cte| cte.reader.order_after_main_statement().is_none()),
        );
        let (slots, mut made) =
            (self.register_subqueries(cx.subplan_cache()?), PendingCteEvents::new(postponed));
        for change in first {
            let mut cx = ExecCx { subquery_results: &slots, ..cx.reborrow() };
            Box::pin(made.run_cte(change, &mut cx)).await?;
        }
        Ok((slots, made))
    }

    /// Makes the subqueries known to an execution, and returns the slots for their results.
    pub fn register_subqueries(&self, cache: &SubplanCache) -> Vec<SubquerySlot> {
        if !self.subqueries.is_empty() {
            cache.uncorrelated.get_or_init(|| self.subqueries.clone());
        }
        self.subqueries.iter().map(|_| SubquerySlot::new()).collect()
    }
}
