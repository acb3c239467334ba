//! EXPLAIN and EXPLAIN ANALYZE. The latter runs the statement and reports statistics for each plan node.

use std::time::{Duration, Instant};

use sextant_catalog::RowBatch;
use sextant_planner::{ExplainOutput, Instrumentation, Plan, Value, format_millis};
use sextant_session::OpenDatabase;
use sextant_session::parse::explain::ExplainOptions;
use sextant_values::{Datum, SqlResult};

use crate::subquery::InitPlans;
use crate::{ExecCx, ModifyTable, Node, SubplanCache};

/// The statement under EXPLAIN: a query or a data modification.
pub enum ExplainTarget {
    Query(Plan),
    Change(Box<ModifyTable>),
}

/// A planned EXPLAIN.
pub struct Explain {
    pub target: ExplainTarget,
    pub options: ExplainOptions,
    /// The planning time of the explained statement.
    pub planning_time: Duration,
}

/// Creates the collector of run-time statistics that the options ask for.
pub fn instrumentation(options: &ExplainOptions, db: &OpenDatabase) -> Instrumentation {
    Instrumentation::new(options.timing, &db.spill).with_buffers(options.buffers)
}

/// Adds a statement's uncorrelated subqueries to its main plan, and returns the lines of the output. `summary` has labelled times.
pub fn render(
    mut shown: ExplainOutput<'_>,
    before: &InitPlans,
    options: &ExplainOptions,
    summary: Vec<(&'static str, String)>,
) -> Vec<String> {
    before.subqueries.iter().enumerate().for_each(|(n, subquery)| subquery.explain(n, &mut shown));
    let summary = summary.into_iter();
    match options.format {
        Some(format) => {
            vec![
                shown.render_structured(
                    format,
                    summary.map(|(name, ms)| (name, Value::Unquoted(ms))).collect(),
                ),
            ]
        }
        None => shown
            .render_text()
            .into_iter()
            .chain(summary.map(|(name, ms)| format!("{name}: {ms} ms")))
            .collect(),
    }
}

impl Explain {
    /// Returns the output rows of EXPLAIN. With ANALYZE, the statement is run first.
    pub async fn output_rows(&self, before: &InitPlans, cx: &mut ExecCx<'_>) -> SqlResult<RowBatch> {
        let watch = self.options.analyze.then(|| instrumentation(&self.options, cx.db));
        let began = Instant::now();
        if let Some(watch) = &watch {
            let remembered = SubplanCache::instrumented(watch);
            let mut cx = ExecCx { subplan_cache: Some(&remembered), ..cx.reborrow() };
            self.run(before, &mut cx, watch).await?;
        }
        let took = began.elapsed();
        let mut shown = ExplainOutput::new(watch.as_ref(), self.options.costs);
        match &self.target {
            ExplainTarget::Query(plan) => shown.add_plan(plan),
            ExplainTarget::Change(change) => change.explain(&mut shown),
        }
        let mut batch = RowBatch::new(1);
        for line in render(shown, before, &self.options, self.summary(took)) {
            batch.push([Datum::text(line)]);
        }
        Ok(batch)
    }

    /// Returns the labels and values of the planning time and execution time lines.
    fn summary(&self, took: Duration) -> Vec<(&'static str, String)> {
        let ExplainOptions { analyze, summary, .. } = self.options;
        let all = [(true, "Planning Time", self.planning_time), (analyze, "Execution Time", took)];
        let reported = all.into_iter().filter(|(was, ..)| summary && *was);
        reported.map(|(_, name, time)| (name, format_millis(time))).collect()
    }

    async fn run(&self, before: &InitPlans, cx: &mut ExecCx<'_>, watch: &Instrumentation) -> SqlResult<()> {
        let (answers, made) = before.start(cx).await?;
        let mut cx = ExecCx { subquery_results: &answers, ..cx.reborrow() };
        match &self.target {
            ExplainTarget::Query(plan) => {
                let mut node = Node::instrumented(plan, Some(watch));
                while node.next_batch(&mut cx).await?.is_some() {}
                made.run_queued(&mut cx).await
            }
            ExplainTarget::Change(change) => change.run_instrumented(&mut cx, watch, made).await.map(drop),
        }
    }
}
