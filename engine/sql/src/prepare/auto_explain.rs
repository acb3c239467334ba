//! Logs the plan of a slow statement, like PostgreSQL's `auto_explain` module.

use std::time::Duration;

use sextant_executor::explain;
use sextant_executor::subquery::InitPlans;
use sextant_planner::{ExplainOutput, Instrumentation, format_millis};
use sextant_resources::interruptible;
use sextant_session::session::auto_explain::AutoExplain;
use sextant_session::{Notice, OpenDatabase, SessionContext};

/// The most characters of a statement's text, and of its plan, that are logged.
const QUERY_CHARS_MAX: usize = 2048;
const PLAN_CHARS_MAX: usize = 64 << 10;

/// The state of an execution whose plan may be logged.
pub(crate) struct PlanLog {
    settings: AutoExplain,
    /// The statistics of the plan's nodes, with `auto_explain.log_analyze`.
    pub(crate) watch: Option<Instrumentation>,
}

impl PlanLog {
    /// Returns `None` if the session does not log the plan of the query or data change that is about to run.
    pub(crate) fn begin(db: &OpenDatabase, ctx: &SessionContext) -> Option<Box<PlanLog>> {
        let settings = ctx.execution_paths().auto_explain?;
        let watch = || settings.options.analyze.then(|| explain::instrumentation(&settings.options, db));
        (settings.includes_nested || !ctx.is_in_routine())
            .then(|| Box::new(PlanLog { settings, watch: watch() }))
    }

    /// Reports the plan of a statement that has finished, if it was slow. `add_plan` adds the main plan, which follows `before`.
    pub(crate) fn finish(
        &self,
        ctx: &SessionContext,
        (query, duration): (&str, Duration),
        before: &InitPlans,
        add_plan: impl FnOnce(&mut ExplainOutput<'_>),
    ) {
        if duration < self.settings.min_duration {
            return;
        }
        let options = &self.settings.options;
        let lines = interruptible(|| {
            let mut shown = ExplainOutput::new(self.watch.as_ref(), options.costs);
            add_plan(&mut shown);
            explain::render(shown, before, options, Vec::new())
        });
        let Ok(lines) = lines else { return };
        let plan: String = lines.join("\n").chars().take(PLAN_CHARS_MAX).collect();
        let duration_ms = format_millis(duration);
        if self.settings.is_notice {
            let query: String = query.chars().take(QUERY_CHARS_MAX).collect();
            let message = format!("duration: {duration_ms} ms  plan:\nQuery Text: {query}\n{plan}");
            ctx.queue_notice(Notice::new(message));
        } else if let Some(log) = ctx.server_log() {
            log.plan(&duration_ms, query, &plan);
        }
    }
}
