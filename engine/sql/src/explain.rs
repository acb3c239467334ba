//! EXPLAIN, and EXPLAIN ANALYZE, which runs the statement and says what its parts did.

use std::time::{Duration, Instant};

use sextant_parser::ast::{DefinitionOption, OptionValue};
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::exec::{Change, Cx, Node, Remembered};
use super::parse::boolean;
use super::plan::{Format, Plan, Shown, Value, Watch, millis};
use super::subquery::Before;
use super::{Column, RowBatch};

/// What is explained.
pub(crate) enum Explained {
    Query(Plan),
    Change(Box<Change>),
}

/// A planned EXPLAIN.
pub(crate) struct Explain {
    pub(crate) explained: Explained,
    pub(crate) options: ExplainOptions,
    /// How long it took to plan.
    pub(crate) planning: Duration,
}

/// What was asked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ExplainOptions {
    pub(crate) analyze: bool,
    timing: bool,
    summary: bool,
    costs: bool,
    /// Another one than text.
    format: Option<Format>,
}

impl ExplainOptions {
    /// Of an EXPLAIN.
    pub(crate) fn of(options: &[DefinitionOption]) -> SqlResult<ExplainOptions> {
        let (mut analyze, mut timing, mut summary, mut format) = (false, None, None, None);
        let mut costs = true;
        for DefinitionOption { name, value, .. } in options {
            let truth = || {
                boolean(value.as_ref())
                    .ok_or_else(|| SqlError::syntax(format!("{name} requires a Boolean value")))
            };
            match name.as_str() {
                "analyze" => analyze = truth()?,
                "timing" => timing = Some(truth()?),
                "summary" => summary = Some(truth()?),
                "costs" => costs = truth()?,
                // There is nothing more to say: nobody counts pages or log for a statement. Tools ask for all of these at once.
                "verbose" | "buffers" | "wal" | "settings" => _ = truth()?,
                "format" => format = format_of(value.as_ref())?,
                _ => return Err(SqlError::syntax(format!("unrecognized EXPLAIN option \"{name}\""))),
            }
        }
        if timing == Some(true) && !analyze {
            let message = "EXPLAIN option TIMING requires ANALYZE";
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        let (timing, summary) = (timing.unwrap_or(true), summary.unwrap_or(analyze));
        Ok(ExplainOptions { analyze, timing, summary, costs, format })
    }

    /// The column of the answer.
    pub(crate) fn column(&self) -> Column {
        let ty = if self.format == Some(Format::Json) { SqlType::JSON } else { SqlType::TEXT };
        Column::new("QUERY PLAN", ty)
    }
}

fn format_of(value: Option<&OptionValue>) -> SqlResult<Option<Format>> {
    match value.and_then(OptionValue::text).map(str::to_ascii_lowercase).as_deref() {
        Some("text") => Ok(None),
        Some("json") => Ok(Some(Format::Json)),
        Some("xml") => Ok(Some(Format::Xml)),
        Some("yaml") => Ok(Some(Format::Yaml)),
        other => Err(SqlError::new(
            sqlstate::INVALID_PARAMETER_VALUE,
            format!("unrecognized value for EXPLAIN option \"format\": \"{}\"", other.unwrap_or_default()),
        )),
    }
}

impl Explain {
    /// The answer; with ANALYZE the statement is run first.
    pub(crate) async fn rows(&self, before: &Before, cx: &mut Cx<'_>) -> SqlResult<RowBatch> {
        let watch = self.options.analyze.then(|| Watch::new(self.options.timing, &cx.db.spill));
        let began = Instant::now();
        if let Some(watch) = &watch {
            let remembered = Remembered::watched(watch);
            let mut cx = Cx { remembered: Some(&remembered), ..cx.part() };
            self.run(before, &mut cx, watch).await?;
        }
        let took = began.elapsed();
        let mut shown = Shown::new(watch.as_ref(), self.options.costs);
        match &self.explained {
            Explained::Query(plan) => shown.plan(plan),
            Explained::Change(change) => change.explain(&mut shown),
        }
        before.subqueries.iter().enumerate().for_each(|(n, subquery)| subquery.explain(n, &mut shown));
        let summary = self.summary(took);
        let mut batch = RowBatch::new(1);
        match self.options.format {
            Some(format) => {
                let summary = summary.into_iter().map(|(name, ms)| (name, Value::Bare(ms))).collect();
                batch.push([Datum::text(shown.structured(format, summary).as_str())]);
            }
            None => {
                let summary = summary.into_iter().map(|(name, ms)| format!("{name}: {ms} ms"));
                let lines = shown.text().into_iter().chain(summary);
                lines.for_each(|line| batch.push([Datum::text(line.as_str())]));
            }
        }
        Ok(batch)
    }

    /// How long it took to plan it, and to run it.
    fn summary(&self, took: Duration) -> Vec<(&'static str, String)> {
        let ExplainOptions { analyze, summary, .. } = self.options;
        let all = [(true, "Planning Time", self.planning), (analyze, "Execution Time", took)];
        let said = all.into_iter().filter(|(was, ..)| summary && *was);
        said.map(|(_, name, time)| (name, millis(time))).collect()
    }

    async fn run(&self, before: &Before, cx: &mut Cx<'_>, watch: &Watch) -> SqlResult<()> {
        let (answers, made) = before.begin(cx, Some(watch)).await?;
        let mut cx = Cx { subqueries: &answers, ..cx.part() };
        match &self.explained {
            Explained::Query(plan) => {
                let mut node = Node::watched(plan, Some(watch));
                while node.next(&mut cx).await?.is_some() {}
                made.settle(&mut cx).await
            }
            Explained::Change(change) => change.run_watched(&mut cx, watch, made).await,
        }
    }
}
