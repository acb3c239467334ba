//! EXPLAIN and EXPLAIN ANALYZE. The latter runs the statement and reports statistics for each plan node.

use std::time::{Duration, Instant};

use sextant_catalog::RowBatch;
use sextant_planner::{ExplainOutput, Instrumentation, Plan, Value, format_millis};
use sextant_session::OpenDatabase;
use sextant_session::parse::explain::ExplainOptions;
use sextant_values::{Datum, PostgresVersion, SqlResult, SqlType, encode_binary, encode_text};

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

/// What EXPLAIN reports besides the plan and its times.
#[derive(Default)]
pub struct ExplainSections {
    /// For MEMORY, the bytes that planning has left allocated.
    planning_bytes: Option<usize>,
    /// For SERIALIZE, whether the format is binary, and the types of the result.
    serialization: Option<(bool, Vec<SqlType>)>,
}

/// The time and the bytes that the conversion of the result took.
#[derive(Default)]
struct Serialized {
    time: Duration,
    bytes: usize,
}

impl ExplainSections {
    #[must_use]
    pub fn new(
        planning_bytes: Option<usize>,
        serialization: Option<(bool, Vec<SqlType>)>,
    ) -> ExplainSections {
        ExplainSections { planning_bytes, serialization }
    }

    /// Converts rows as if they were sent to the client.
    fn serialize(&self, rows: &RowBatch, total: &mut Serialized, cx: &ExecCx<'_>) -> SqlResult<()> {
        let Some((is_binary, types)) = &self.serialization else { return Ok(()) };
        let (began, names, mut out) = (Instant::now(), cx.ctx.name_resolver(), Default::default());
        let formatting = cx.ctx.formatting(&names);
        sextant_resources::interruptible(|| {
            for (value, ty) in
                rows.rows().flat_map(|row| row.iter().zip(types)).filter(|(value, _)| !value.is_null())
            {
                match is_binary {
                    true => encode_binary(value, *ty, &mut out),
                    false => encode_text(value, *ty, &formatting, &mut out),
                }
            }
        })?;
        // A row has the number of its values, and each value its length.
        total.bytes += out.len() + rows.len() * (2 + 4 * types.len());
        total.time += began.elapsed();
        Ok(())
    }
}

/// A part of the output that follows the plan: its lines in the text format, and its field in the others.
type Section = (Vec<String>, (&'static str, Value));

fn time_section((name, ms): (&'static str, String)) -> Section {
    (vec![format!("{name}: {ms} ms")], (name, Value::Unquoted(ms)))
}

fn memory_section(bytes: usize) -> Section {
    let kb = bytes.div_ceil(1024);
    let fields = ["Memory Used", "Memory Allocated"].map(|name| (name, Value::Unquoted(kb.to_string())));
    (
        vec!["Planning:".to_owned(), format!("  Memory: used={kb}kB  allocated={kb}kB")],
        ("Planning", Value::Group(fields.into())),
    )
}

fn serialization_section(total: &Serialized, is_binary: bool, timing: bool) -> Section {
    let (kb, format) = (total.bytes.div_ceil(1024), if is_binary { "binary" } else { "text" });
    let ms = timing.then(|| format_millis(total.time));
    let time = ms.as_ref().map(|ms| format!("time={ms} ms  ")).unwrap_or_default();
    let mut fields: Vec<_> = ms.map(|ms| ("Time", Value::Unquoted(ms))).into_iter().collect();
    fields.extend([
        ("Output Volume", Value::Unquoted(kb.to_string())),
        ("Format", Value::Text(format.to_owned())),
    ]);
    (
        vec![format!("Serialization: {time}output={kb}kB  format={format}")],
        ("Serialization", Value::Group(fields)),
    )
}

/// Creates the collector of run-time statistics that the options ask for.
pub fn instrumentation(options: &ExplainOptions, db: &OpenDatabase) -> Instrumentation {
    Instrumentation::new(options.timing, &db.spill)
        .with_buffers(options.buffers)
        .with_fractional_rows(db.catalog.view(None).follows(PostgresVersion::V18))
}

/// Adds a statement's uncorrelated subqueries to its main plan, and returns the lines of the output. `summary` has labelled times.
pub fn render(
    shown: ExplainOutput<'_>,
    before: &InitPlans,
    options: &ExplainOptions,
    summary: Vec<(&'static str, String)>,
) -> Vec<String> {
    render_sections(shown, before, options, summary.into_iter().map(time_section).collect())
}

fn render_sections(
    mut shown: ExplainOutput<'_>,
    before: &InitPlans,
    options: &ExplainOptions,
    sections: Vec<Section>,
) -> Vec<String> {
    before.subqueries.iter().enumerate().for_each(|(n, subquery)| subquery.explain(n, &mut shown));
    let sections = sections.into_iter();
    match options.format {
        Some(format) => vec![shown.render_structured(format, sections.map(|(_, field)| field).collect())],
        None => shown.render_text().into_iter().chain(sections.flat_map(|(lines, _)| lines)).collect(),
    }
}

impl Explain {
    /// Returns the output rows of EXPLAIN. With ANALYZE, the statement is run first.
    pub async fn output_rows(&self, before: &InitPlans, cx: &mut ExecCx<'_>) -> SqlResult<RowBatch> {
        self.output_rows_with(&ExplainSections::default(), before, cx).await
    }

    /// Like [`Explain::output_rows`], with further sections.
    pub async fn output_rows_with(
        &self,
        wanted: &ExplainSections,
        before: &InitPlans,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<RowBatch> {
        let mut serialized = Serialized::default();
        let watch = self.options.analyze.then(|| instrumentation(&self.options, cx.db));
        let began = Instant::now();
        if let Some(watch) = &watch {
            let remembered = SubplanCache::instrumented(watch);
            let mut cx = ExecCx { subplan_cache: Some(&remembered), ..cx.reborrow() };
            self.run(before, &mut cx, watch, (wanted, &mut serialized)).await?;
        }
        let took = began.elapsed();
        let mut shown = ExplainOutput::new(watch.as_ref(), self.options.costs);
        let is_later_version = cx.ctx.reported_version() >= sextant_values::PostgresVersion::V17;
        if is_later_version {
            shown.merge_filters();
        }
        match &self.target {
            ExplainTarget::Query(plan) => shown.add_plan(plan),
            ExplainTarget::Change(change) => change.explain(&mut shown),
        }
        if is_later_version {
            shown.number_aliases();
        }
        let mut batch = RowBatch::new(1);
        for line in render_sections(shown, before, &self.options, self.sections(wanted, took, &serialized)) {
            batch.push([Datum::text(line)]);
        }
        Ok(batch)
    }

    /// Returns what follows the plan.
    fn sections(&self, wanted: &ExplainSections, took: Duration, serialized: &Serialized) -> Vec<Section> {
        let ExplainOptions { analyze, summary, timing, .. } = self.options;
        let sections = [
            wanted.planning_bytes.map(memory_section),
            summary.then(|| time_section(("Planning Time", format_millis(self.planning_time)))),
            wanted
                .serialization
                .as_ref()
                .map(|(is_binary, _)| serialization_section(serialized, *is_binary, timing)),
            (summary && analyze).then(|| time_section(("Execution Time", format_millis(took)))),
        ];
        sections.into_iter().flatten().collect()
    }

    async fn run(
        &self,
        before: &InitPlans,
        cx: &mut ExecCx<'_>,
        watch: &Instrumentation,
        (wanted, serialized): (&ExplainSections, &mut Serialized),
    ) -> SqlResult<()> {
        let (answers, made) = before.start(cx).await?;
        let mut cx = ExecCx { subquery_results: &answers, ..cx.reborrow() };
        match &self.target {
            ExplainTarget::Query(plan) => {
                let mut node = Node::instrumented(plan, Some(watch));
                while let Some(rows) = node.next_batch(&mut cx).await? {
                    wanted.serialize(&rows, serialized, &cx)?;
                }
                made.run_queued(&mut cx).await
            }
            ExplainTarget::Change(change) => change.run_instrumented(&mut cx, watch, made).await.map(drop),
        }
    }
}
