//! Runs subqueries, and the data-modifying CTEs that precede a statement.

use std::sync::Arc;

use sextant_expr::rel::{Cte, Subquery, SubqueryKind};
use sextant_expr::{SubqueryResult, SubqueryValueSetBuilder};
use sextant_planner::{Instrumentation, PlanShape, PlannedSubquery};
use sextant_query::bind::BoundModifyingCte;
use sextant_session::session::debug_switches::RewriteMode;
use sextant_values::{Array, Datum, SqlError, SqlResult, sqlstate};

use super::{ExecCx, ModifyTable, Node, PendingCteEvents, SubplanCache, hash_budget};

/// The SQLSTATE classes of cardinality violations, data exceptions and the errors that PL/pgSQL raises.
const VALUE_ERROR_CLASSES: [&str; 3] = ["21", "22", "P0"];

async fn answer(
    subquery: &PlannedSubquery,
    cx: &mut ExecCx<'_>,
    watch: Option<&Instrumentation>,
) -> SqlResult<SubqueryResult> {
    let seen = watch.map(|watch| watch.node_statistics(subquery.node_id()));
    let mut cx = ExecCx { spill: seen.as_ref().map_or(cx.spill, |seen| seen.spill()), ..cx.reborrow() };
    let cx = &mut cx;
    if subquery.kind != SubqueryKind::List {
        return value(subquery, cx, watch).await.map(SubqueryResult::Value);
    }
    let mut node = Node::instrumented(&subquery.plan, watch);
    let mut list = SubqueryValueSetBuilder::new(hash_budget(cx));
    while let Some(batch) = node.next_batch(cx).await? {
        for row in batch.rows() {
            list.add(&row[0], subquery.ty).await?;
        }
    }
    Ok(SubqueryResult::List(Box::new(list.finish().await?)))
}

/// Whether a subquery's error can be postponed until its result is used. This requires one of [`VALUE_ERROR_CLASSES`],
/// and no half-finished work such as a CTE that has other readers.
fn can_defer_error(subquery: &PlannedSubquery, error: &SqlError, cx: &ExecCx<'_>) -> bool {
    let is_of_values = VALUE_ERROR_CLASSES.iter().any(|class| error.sqlstate.starts_with(class));
    is_of_values && !subquery.is_volatile && !cx.subplan_cache.is_some_and(SubplanCache::has_cte_rows)
}

/// Runs a subquery and returns its result as a single value.
pub(crate) async fn value(
    subquery: &PlannedSubquery,
    cx: &mut ExecCx<'_>,
    watch: Option<&Instrumentation>,
) -> SqlResult<Datum> {
    let mut node = Node::instrumented(&subquery.plan, watch);
    Ok(match subquery.kind {
        SubqueryKind::Exists => {
            node.hint_one_row();
            Datum::Bool(node.next_boxed(cx).await?.is_some())
        }
        SubqueryKind::Scalar => scalar(&mut node, cx).await?,
        SubqueryKind::List | SubqueryKind::Elements | SubqueryKind::Array => {
            let mut items = Vec::new();
            while let Some(batch) = node.next_boxed(cx).await? {
                items.extend(batch.into_rows().filter_map(|row| row.into_iter().next()));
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
    }
    Ok(value.unwrap_or_default())
}

/// The uncorrelated subqueries and data-modifying CTEs that run before a statement's main plan.
pub struct InitPlans {
    /// The uncorrelated subqueries in execution order. A nested subquery precedes the one that contains it.
    pub subqueries: Vec<PlannedSubquery>,
    /// The CTEs in execution order. The postponed ones, which follow the main plan, are last.
    pub modifying_ctes: Vec<ModifyingCte>,
}

/// A data-modifying CTE.
pub struct ModifyingCte {
    /// The CTE through which the statement reads the RETURNING rows.
    pub(crate) reader: Arc<Cte>,
    pub(crate) change: ModifyTable,
    /// The number of subqueries that must run before this CTE.
    subqueries: usize,
}

impl InitPlans {
    pub fn add_to_shape(&self, shape: &mut PlanShape) {
        self.subqueries.iter().for_each(|subquery| shape.add(&subquery.plan));
        self.modifying_ctes.iter().for_each(|cte| cte.change.add_to_shape(shape));
    }

    /// Plans the subqueries and data-modifying CTEs that the binder collected. Each CTE comes with its reader and the number of
    /// subqueries that precede it.
    pub fn new(
        subqueries: Vec<Subquery>,
        mut changes: Vec<(Arc<Cte>, BoundModifyingCte, usize)>,
        rewrites: RewriteMode,
    ) -> InitPlans {
        changes.sort_by_key(|(reader, ..)| reader.order_after_main_statement());
        let change = |(reader, bound, subqueries)| ModifyingCte {
            reader,
            change: ModifyTable::from_modifying_cte(bound, rewrites),
            subqueries,
        };
        InitPlans {
            subqueries: subqueries.into_iter().map(|bound| PlannedSubquery::new(bound, rewrites)).collect(),
            modifying_ctes: changes.into_iter().map(change).collect(),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.subqueries.is_empty() && self.modifying_ctes.is_empty()
    }

    /// Runs the subqueries and CTEs. Returns the subquery results, and the CTEs' queued checks and triggers, which the caller must
    /// run after the main statement.
    pub async fn run_deferring_events(
        &self,
        cx: &mut ExecCx<'_>,
        watch: Option<&Instrumentation>,
    ) -> SqlResult<(Vec<SubqueryResult>, PendingCteEvents<'_>)> {
        let (first, postponed) = self.modifying_ctes.split_at(
            self.modifying_ctes.partition_point(|cte| cte.reader.order_after_main_statement().is_none()),
        );
        let (mut answers, mut made) =
            (Vec::with_capacity(self.subqueries.len()), PendingCteEvents::new(postponed));
        let mut changes = first.iter().peekable();
        loop {
            let mut cx = ExecCx { subquery_results: &answers, ..cx.reborrow() };
            if let Some(change) = changes.next_if(|change| change.subqueries <= answers.len()) {
                Box::pin(made.run_cte(change, &mut cx)).await?;
                continue;
            }
            let Some(subquery) = self.subqueries.get(answers.len()) else { return Ok((answers, made)) };
            let answer = match answer(subquery, &mut cx, watch).await {
                Err(error) if can_defer_error(subquery, &error, &cx) => {
                    SubqueryResult::Failed(Box::new(error))
                }
                answer => answer?,
            };
            answers.push(answer);
        }
    }
}
