//! Logs the plan of a slow statement, like PostgreSQL's `auto_explain` module.

use std::time::Duration;

use sextant_executor::explain;
use sextant_query::plan::{ExplainOutput, Instrumentation, format_millis};
use sextant_query::session::auto_explain::AutoExplain;
use sextant_query::{Notice, OpenDatabase, SessionContext};
use sextant_resources::interruptible;

use super::PreparedPlan;
use super::task::Task;

/// The most characters of a statement's text, and of its plan, that are logged.
const QUERY_CHARS_MAX: usize = 2048;
const PLAN_CHARS_MAX: usize = 64 << 10;

/// The state of an execution whose plan may be logged.
pub(super) struct PlanLog {
    settings: AutoExplain,
    /// The statistics of the plan's nodes, with `auto_explain.log_analyze`.
    pub(super) watch: Option<Instrumentation>,
}

impl PlanLog {
    /// Returns `None` if the session does not log the plan of this statement.
    pub(super) fn begin(
        db: &OpenDatabase,
        ctx: &SessionContext,
        prepared: &PreparedPlan,
    ) -> Option<Box<PlanLog>> {
        let settings = ctx.execution_paths().auto_explain?;
        let is_logged = matches!(prepared.task, Task::Query(_) | Task::Change(_))
            && (settings.includes_nested || !ctx.is_in_routine());
        let watch = || settings.options.analyze.then(|| explain::instrumentation(&settings.options, db));
        is_logged.then(|| Box::new(PlanLog { settings, watch: watch() }))
    }

    /// Reports the plan of a statement that has finished, if it was slow.
    pub(super) fn finish(&self, ctx: &SessionContext, prepared: &PreparedPlan, duration: Duration) {
        if duration < self.settings.min_duration {
            return;
        }
        let Ok(lines) = interruptible(|| self.lines(prepared)) else { return };
        let plan: String = lines.join("\n").chars().take(PLAN_CHARS_MAX).collect();
        let query: String = prepared.text().chars().take(QUERY_CHARS_MAX).collect();
        let duration_ms = format_millis(duration);
        if self.settings.is_notice {
            let message = format!("duration: {duration_ms} ms  plan:\nQuery Text: {query}\n{plan}");
            ctx.queue_notice(Notice::new(message));
        } else {
            let statement = sextant_volume::statement::current_id().map(tracing::field::display);
            tracing::info!(statement, %duration_ms, query, plan, "plan of a slow statement");
        }
    }

    fn lines(&self, prepared: &PreparedPlan) -> Vec<String> {
        let options = &self.settings.options;
        let mut shown = ExplainOutput::new(self.watch.as_ref(), options.costs);
        match &prepared.task {
            Task::Query(plan) => shown.add_plan(plan),
            Task::Change(change) => change.explain(&mut shown),
            _ => {}
        }
        explain::render(shown, &prepared.before, options, Vec::new())
    }
}
