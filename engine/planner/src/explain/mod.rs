//! Formats plans for EXPLAIN.

mod actual;
mod columns;
mod members;
mod scans;
mod structured;

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_expr::rel::{AggregateCall, JoinKind, SetOperation};
use sextant_expr::{Expr, SortKey};
pub use sextant_session::parse::explain::Format;
use sextant_values::SqlType;
pub use structured::{Field, Value};

use self::actual::JoinStrategy;
use self::columns::{Columns, reads_several_relations};
use self::scans::explain_scan;
use super::estimate::{Estimate, estimate, width};
use super::subquery::hashed_if_planned;
use super::{CtePlan, Instrumentation, Join, NodeCounter, NodeStatistics, Plan, SubqueryPlans};

/// A plan node's name, both as a line of the text format and as fields of the structured formats.
struct Name {
    text: String,
    fields: Vec<Field>,
}

impl Name {
    fn new(kind: &str) -> Name {
        Name { text: kind.to_owned(), fields: vec![("Node Type", Value::Text(kind.to_owned()))] }
    }

    /// Sets the name used in the text format.
    fn spelled(self, text: String) -> Name {
        Name { text, ..self }
    }

    fn field(&self, wanted: &str) -> Option<&str> {
        self.fields.iter().find_map(|(name, value)| match value {
            Value::Text(text) if *name == wanted => Some(text.as_str()),
            _ => None,
        })
    }

    fn with(mut self, name: &'static str, value: &str) -> Name {
        self.fields.push((name, Value::Text(value.to_owned())));
        self
    }
}

/// One plan node in the EXPLAIN output.
struct Operator {
    depth: usize,
    name: Name,
    details: Vec<Field>,
    /// The details that only the structured formats show.
    omitted_in_text: Vec<&'static str>,
    /// The planner's estimate and the estimated row width.
    expected: Option<(Estimate, f64)>,
    /// The statistics that EXPLAIN ANALYZE collected.
    seen: Option<Arc<NodeStatistics>>,
}

/// One plan tree in the output. A subquery's tree also has its number and the statistics of its result set.
#[derive(Default)]
struct Part {
    subquery: Option<(usize, Option<Arc<NodeStatistics>>)>,
    /// The plan nodes in pre-order.
    operators: Vec<Operator>,
}

/// The output of EXPLAIN while it is built, including run-time statistics if the plan was executed.
pub struct ExplainOutput<'w> {
    parts: Vec<Part>,
    watch: Option<&'w Instrumentation>,
    /// Whether cost estimates are shown.
    costs: bool,
    /// The estimate for the next node to be added.
    expected: Option<(Estimate, f64)>,
    /// Whether column names are qualified with their tables.
    by_table: bool,
    /// Whether the filters above a sequential scan are shown as its own. Its statistics then count only the rows that pass them all.
    merges_filters: bool,
}

impl<'w> ExplainOutput<'w> {
    pub fn new(watch: Option<&'w Instrumentation>, costs: bool) -> ExplainOutput<'w> {
        ExplainOutput {
            parts: vec![Part::default()],
            watch,
            costs,
            expected: None,
            by_table: false,
            merges_filters: false,
        }
    }

    /// Shows the filters above a sequential scan as its own, as PostgreSQL does.
    pub fn merge_filters(&mut self) {
        self.merges_filters = true;
    }

    /// Adds the main plan of a query.
    pub fn add_plan(&mut self, plan: &Plan) {
        self.by_table = reads_several_relations(plan);
        show(plan, 0, self);
    }

    /// Adds a ModifyTable node for `table`, with `below` as the plan that supplies its rows.
    pub fn add_modify_table(&mut self, verb: &str, table: &str, place: usize, below: &Plan) {
        self.by_table = reads_several_relations(below);
        self.expect(below);
        let name = Name::new("ModifyTable").spelled(format!("{verb} on {table}"));
        self.operator(0, name.with("Operation", verb).with("Relation Name", table), place);
        show(below, 1, self);
    }

    /// Adds the ON CONFLICT clause to the ModifyTable node. `condition` is the WHERE clause of DO UPDATE.
    pub fn add_conflict(&mut self, updates: bool, arbiters: Vec<String>, condition: Option<String>) {
        let Some(node) = self.parts.last_mut().and_then(|part| part.operators.first_mut()) else { return };
        let resolution = if updates { "UPDATE" } else { "NOTHING" };
        node.details.push(("Conflict Resolution", Value::Text(resolution.to_owned())));
        if !arbiters.is_empty() {
            node.details.push(("Conflict Arbiter Indexes", Value::Texts(arbiters)));
        }
        node.details.extend(condition.map(|condition| ("Conflict Filter", Value::Text(condition))));
    }

    /// Adds an UPDATE or DELETE of a foreign table that its server runs as the one statement `sql`.
    pub fn add_foreign_change(&mut self, verb: &str, table: &str, place: usize, sql: String) {
        let name = Name::new("Foreign Scan").spelled(format!("Foreign {verb} on {table}"));
        self.operator(0, name.with("Operation", verb).with("Relation Name", table), place);
        self.detail("Remote SQL", Value::Text(sql));
    }

    /// Adds the plan of an uncorrelated subquery, which runs before the main plan.
    pub fn add_init_plan(&mut self, n: usize, place: usize, plan: &Plan) {
        let seen = self.watch.map(|watch| watch.node_statistics(place));
        self.by_table = reads_several_relations(plan);
        self.parts.push(Part { subquery: Some((n, seen)), operators: Vec::new() });
        show(plan, 1, self);
    }

    /// Computes the estimate of `plan` for the next node to be added.
    fn expect(&mut self, plan: &Plan) {
        self.expected = self.costs.then(|| (estimate(plan), width(plan).abs()));
    }

    /// Returns the resolver for the names of a plan's output columns.
    fn columns<'p>(&self, plan: &'p Plan) -> Columns<'p> {
        Columns::of(plan, self.by_table)
    }

    fn operator(&mut self, depth: usize, name: Name, place: usize) {
        let seen = self.watch.map(|watch| watch.node_statistics(place));
        let expected = self.expected.take();
        if let Some(part) = self.parts.last_mut() {
            part.operators.push(Operator {
                depth,
                name,
                details: Vec::new(),
                omitted_in_text: Vec::new(),
                expected,
                seen,
            });
        }
    }

    /// Adds a node for an internal step of an operator, which has no estimate or statistics of its own.
    fn part(&mut self, depth: usize, name: Name) {
        if let Some(part) = self.parts.last_mut() {
            part.operators.push(Operator {
                depth,
                name,
                details: Vec::new(),
                omitted_in_text: Vec::new(),
                expected: None,
                seen: None,
            });
        }
    }

    fn last_operator(&mut self) -> Option<&mut Operator> {
        self.parts.last_mut()?.operators.last_mut()
    }

    /// Adds a detail line to the most recently added node.
    fn detail(&mut self, name: &'static str, value: Value) {
        if let Some(operator) = self.last_operator() {
            operator.details.push((name, value));
        }
    }

    /// Numbers the scans that have the same alias, so that each has a name of its own. The members of a partitioned table or an
    /// inheritance tree begin with 1, because the plain alias stands for their parent.
    pub fn number_aliases(&mut self) {
        let mut scans = BTreeMap::<String, Vec<&mut Name>>::new();
        for operator in self.parts.iter_mut().flat_map(|part| &mut part.operators) {
            if let Some(alias) = operator.name.field("Alias") {
                scans.entry(alias.to_owned()).or_default().push(&mut operator.name);
            }
        }
        for (alias, names) in scans {
            let relation = |name: &Name| name.field("Relation Name").map(str::to_owned);
            let is_hierarchy = names.iter().any(|name| relation(name) != relation(names[0]));
            for (n, name) in (usize::from(is_hierarchy)..).zip(names).filter(|(n, _)| *n > 0) {
                let shown =
                    if relation(name).as_ref() == Some(&alias) { format!(" {alias}") } else { String::new() };
                name.text = format!("{}{shown}_{n}", name.text);
                let own = name.fields.iter_mut().filter(|(field, _)| *field == "Alias");
                own.for_each(|(_, value)| *value = Value::Text(format!("{alias}_{n}")));
            }
        }
    }

    /// Renders the output as lines in the text format.
    pub fn render_text(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for part in &self.parts {
            let mut lead = "";
            if let Some((n, seen)) = &part.subquery {
                lead = "  ";
                lines.push(format!("  SubPlan {n}"));
                lines.extend(
                    seen.as_ref().and_then(|seen| seen.memory()).map(|memory| format!("    {memory}")),
                );
            }
            part.operators.iter().for_each(|operator| operator.text(lead, &mut lines));
        }
        lines
    }

    /// Renders the output as JSON, YAML or XML. `summary` holds the fields that describe the whole statement.
    pub fn render_structured(&self, format: Format, summary: Vec<Field>) -> String {
        let (whole, subqueries) = match self.parts.split_first() {
            Some((whole, subqueries)) => (tree(&whole.operators, None), subqueries),
            None => (Vec::new(), &[][..]),
        };
        let mut plan = whole.into_iter().next().unwrap_or_default();
        let below = subqueries.iter().flat_map(Part::as_subquery).collect();
        add_plans(&mut plan, below);
        let mut query = vec![("Plan", Value::Group(plan))];
        query.extend(summary);
        structured::render(format, &query)
    }
}

impl Operator {
    fn text(&self, lead: &str, lines: &mut Vec<String>) {
        let depth = self.depth;
        let arrow = if depth == 0 { String::new() } else { format!("{}->  ", "  ".repeat(3 * depth - 2)) };
        let actual = self.seen.as_ref().map_or_else(String::new, |seen| seen.actual());
        let expected = self.expected.map_or_else(String::new, |(of, width)| {
            let Estimate { rows, startup, total } = of;
            format!("  (cost={startup:.2}..{total:.2} rows={rows:.0} width={width:.0})")
        });
        lines.push(format!("{lead}{arrow}{}{expected}{actual}", self.name.text));
        let indent = "  ".repeat(3 * depth + 1);
        let memory = self.seen.as_ref().and_then(|seen| seen.memory());
        lines.extend(memory.map(|memory| format!("{lead}{indent}{memory}")));
        for (name, value) in self.details.iter().filter(|(name, _)| !self.omitted_in_text.contains(name)) {
            let value = match value {
                Value::Text(text) | Value::Unquoted(text) => text.clone(),
                Value::Texts(texts) => texts.join(", "),
                Value::Group(_) | Value::Groups(..) => continue,
            };
            lines.push(format!("{lead}{indent}{name}: {value}"));
        }
        let last = self.seen.iter().flat_map(|seen| seen.closing_lines());
        lines.extend(last.map(|line| format!("{lead}{indent}{line}")));
    }

    fn fields(&self, relationship: Option<&str>) -> Vec<Field> {
        // The fields are emitted in PostgreSQL's order.
        let comes_first =
            |(name, _): &Field| matches!(*name, "Node Type" | "Strategy" | "Partial Mode" | "Operation");
        let (mut fields, others): (Vec<Field>, Vec<Field>) =
            self.name.fields.iter().cloned().partition(comes_first);
        let related = relationship.map(|related| ("Parent Relationship", Value::Text(related.to_owned())));
        fields.extend(related);
        fields.extend(
            ["Parallel Aware", "Async Capable"].map(|name| (name, Value::Unquoted("false".to_owned()))),
        );
        fields.extend(others);
        if let Some((Estimate { rows, startup, total }, width)) = self.expected {
            fields.push(("Startup Cost", Value::Unquoted(format!("{startup:.2}"))));
            fields.push(("Total Cost", Value::Unquoted(format!("{total:.2}"))));
            fields.push(("Plan Rows", Value::Unquoted(format!("{rows:.0}"))));
            fields.push(("Plan Width", Value::Unquoted(format!("{width:.0}"))));
        }
        fields.extend(self.seen.iter().flat_map(|seen| seen.fields()));
        fields.extend(self.details.iter().cloned());
        fields
    }
}

impl Part {
    fn as_subquery(&self) -> Vec<Vec<Field>> {
        let mut plans = tree(&self.operators, Some("SubPlan"));
        if let (Some(plan), Some((n, seen))) = (plans.first_mut(), &self.subquery) {
            let behind =
                plan.iter().position(|(name, _)| *name == "Parent Relationship").map_or(1, |at| at + 1);
            plan.insert(behind, ("Subplan Name", Value::Text(format!("SubPlan {n}"))));
            plan.extend(seen.iter().flat_map(|seen| seen.memory_fields()).map(of_list));
        }
        plans
    }
}

/// Renames the memory fields of a subquery's value list, to distinguish them from those of its plan.
fn of_list((name, value): Field) -> Field {
    match name {
        "Peak Memory Usage" => ("List Peak Memory Usage", value),
        _ => ("List Disk Usage", value),
    }
}

/// Converts a pre-order list of nodes into nested groups of fields.
fn tree(operators: &[Operator], relationship: Option<&str>) -> Vec<Vec<Field>> {
    let mut plans: Vec<Vec<Field>> = Vec::new();
    let mut rest = operators;
    while let Some((first, others)) = rest.split_first() {
        let below = others.iter().take_while(|operator| operator.depth > first.depth).count();
        let (below, behind) = others.split_at(below);
        let related = relationship.map(|related| match (related, plans.len()) {
            ("Outer", 1) => "Inner",
            _ => related,
        });
        let mut fields = first.fields(related);
        let is_append = matches!(first.name.text.as_str(), "Append" | "Merge Append" | "BitmapOr" | "Choice");
        add_plans(&mut fields, tree(below, Some(if is_append { "Member" } else { "Outer" })));
        plans.push(fields);
        rest = behind;
    }
    plans
}

fn add_plans(fields: &mut Vec<Field>, plans: Vec<Vec<Field>>) {
    if plans.is_empty() {
        return;
    }
    match fields.last_mut() {
        Some(("Plans", Value::Groups(_, there))) => there.extend(plans),
        _ => fields.push(("Plans", Value::Groups("Plan", plans))),
    }
}

fn show_appended(
    inputs: &[Plan],
    pruning: Option<&crate::PartitionPruning>,
    depth: usize,
    shown: &mut ExplainOutput<'_>,
) {
    match pruning {
        Some(pruning) => pruning.all_inputs().for_each(|input| show(&input, depth, shown)),
        None => inputs.iter().for_each(|input| show(input, depth, shown)),
    }
}

/// If a plan is a sequential scan below filters, returns it with all conditions in the order of their evaluation.
fn filtered_scan(plan: &Plan) -> Option<(&crate::Scan, Vec<&Expr>)> {
    match plan {
        Plan::Scan(scan) if matches!(scan.access, crate::AccessPath::Table) => {
            Some((scan, scan.filter.iter().collect()))
        }
        Plan::Filter(input, filter) => filtered_scan(input).map(|(scan, mut conditions)| {
            conditions.push(filter);
            (scan, conditions)
        }),
        _ => None,
    }
}

fn show(plan: &Plan, depth: usize, shown: &mut ExplainOutput<'_>) {
    let place = plan.node_id();
    shown.expect(plan);
    match plan {
        Plan::One => shown.operator(depth, Name::new("Result"), place),
        Plan::Scan(scan) => {
            explain_scan(scan, place, depth, shown);
            show_subplans(&scan.filter, depth + 1, shown);
        }
        Plan::Values(rows, _) if rows.is_empty() => {
            shown.operator(depth, Name::new("Result"), place);
            shown.detail("One-Time Filter", Value::Text("false".into()));
        }
        Plan::Values(rows, _) if rows.len() == 1 => shown.operator(depth, Name::new("Result"), place),
        Plan::Values(..) => shown.operator(depth, Name::new("Values Scan"), place),
        Plan::System(scan) => show_system_scan(scan, place, depth, shown),
        Plan::Functions(items, _) if let Some(scan) = sextant_expr::foreign::ForeignScan::of(items) => {
            let table = &scan.relation.table.name;
            let alias = if scan.alias == *table { String::new() } else { format!(" {}", scan.alias) };
            let name = Name::new("Foreign Scan").with("Relation Name", table).with("Alias", &scan.alias);
            shown.operator(depth, name.spelled(format!("Foreign Scan on {table}{alias}")), place);
            shown.detail("Remote SQL", Value::Text(scan.query(&scan.clauses.to_text())));
        }
        Plan::Functions(items, _) => {
            let names: Vec<&str> = items.iter().map(|item| item.source.name()).collect();
            let names = names.join(", ");
            let name = Name::new("Function Scan").with("Function Name", &names);
            shown.operator(depth, name.spelled(format!("Function Scan on {names}")), place);
        }
        Plan::ProjectSet(input, _) => {
            shown.operator(depth, Name::new("ProjectSet"), place);
            show(input, depth + 1, shown);
        }
        Plan::Filter(..)
            if shown.merges_filters
                && let Some((scan, conditions)) = filtered_scan(plan) =>
        {
            scans::explain_filtered_scan(scan, &conditions, place, depth, shown);
            show_subplans(conditions, depth + 1, shown);
        }
        Plan::Filter(input, filter) => {
            match &**input {
                Plan::System(scan) => show_system_scan(scan, place, depth, shown),
                _ => shown.operator(depth, Name::new("Filter"), place),
            }
            shown.filter(shown.columns(input).show(filter), place);
            if !matches!(**input, Plan::System(_)) {
                show(input, depth + 1, shown);
            }
            show_subplans([&**filter], depth + 1, shown);
        }
        // A projection is too cheap to get a line of its own.
        Plan::Project(input, exprs) => {
            show(input, depth, shown);
            show_subplans(exprs.iter(), depth + 1, shown);
        }
        Plan::Join(left, right, join) => {
            let strategy = shown.join_strategy(place);
            show_join((left, right), join, place, depth, shown);
            show(left, depth + 1, shown);
            if let Some(lookup) = join.index_lookup.as_ref().filter(|_| strategy != JoinStrategy::Hash) {
                show(&lookup.right_plan, depth + 1, shown);
            }
            if !join.is_nested_loop_of_lookups() && strategy != JoinStrategy::Lookups {
                show(right, depth + 1, shown);
            }
        }
        Plan::Apply(left, right, apply) => {
            shown.operator(depth, join_name(apply.kind, false), place);
            show(left, depth + 1, shown);
            show(right, depth + 1, shown);
        }
        Plan::CteScan(query, _) => {
            let name = Name::new("CTE Scan").with("CTE Name", &query.name);
            shown.operator(depth, name.spelled(format!("CTE Scan on {}", query.name)), place);
            show(query.plan(), depth + 1, shown);
        }
        Plan::Recursive(base, step, _) => {
            shown.operator(depth, Name::new("Recursive Union"), place);
            show(base, depth + 1, shown);
            show(step, depth + 1, shown);
        }
        Plan::WorkTableScan(_) => shown.operator(depth, Name::new("WorkTable Scan"), place),
        Plan::Aggregate(input, aggregation) => {
            let keys = &aggregation.group_keys;
            let name = Name::new("Aggregate");
            shown.operator(depth, if keys.is_empty() { plain(name) } else { hashed(name) }, place);
            show_group_keys(input, keys, shown);
            show(input, depth + 1, shown);
            let arguments = aggregation.calls.iter().flat_map(AggregateCall::exprs);
            show_subplans(keys.iter().map(|(key, _)| key).chain(arguments), depth + 1, shown);
        }
        Plan::Window(input, _) => {
            shown.operator(depth, Name::new("WindowAgg"), place);
            show(input, depth + 1, shown);
        }
        Plan::Copied(input, _) => show(input, depth, shown),
        Plan::Lock(input, _) => {
            shown.operator(depth, Name::new("LockRows"), place);
            show(input, depth + 1, shown);
        }
        Plan::Sort(input, keys) => {
            shown.operator(depth, Name::new("Sort"), place);
            show_sort_keys("Sort Key", input, keys, shown);
            show(input, depth + 1, shown);
        }
        Plan::Incremental(operator, presorted) => {
            let Some(input) = operator.grouped_input() else { return show(operator, depth, shown) };
            match &**operator {
                Plan::Sort(_, keys) => {
                    shown.operator(depth, Name::new("Incremental Sort"), place);
                    show_sort_keys("Sort Key", input, keys, shown);
                }
                Plan::Aggregate(_, of) => {
                    let name = Name::new("Aggregate").spelled("GroupAggregate".to_owned());
                    shown.operator(
                        depth,
                        name.with("Strategy", "Sorted").with("Partial Mode", "Simple"),
                        place,
                    );
                    show_group_keys(input, &of.group_keys, shown);
                }
                _ => shown.operator(depth, Name::new("Unique"), place),
            }
            show_sort_keys("Presorted Key", input, presorted, shown);
            show(input, depth + 1, shown);
        }
        Plan::MergeAppend(inputs, pruning, keys) => {
            shown.operator(depth, Name::new("Merge Append"), place);
            show_sort_keys("Sort Key", plan, keys, shown);
            show_appended(inputs, pruning.as_deref(), depth + 1, shown);
        }
        Plan::Limit(input, ..) | Plan::Ties(input, _) => {
            shown.operator(depth, Name::new("Limit"), place);
            show(input, depth + 1, shown);
        }
        Plan::Distinct(input, _) => {
            shown.operator(depth, hashed(Name::new("Aggregate")), place);
            show(input, depth + 1, shown);
        }
        Plan::DistinctOn(input, _) => {
            shown.operator(depth, Name::new("Unique"), place);
            show(input, depth + 1, shown);
        }
        Plan::Choice(frequent, other, test) => {
            shown.operator(depth, Name::new("Choice"), place);
            // The frequent values are not shown, because the role may not be allowed to read them.
            shown.detail("Frequent Key", Value::Text(test.value.to_text(&|_| String::new())));
            [frequent, other].into_iter().for_each(|input| show(input, depth + 1, shown));
        }
        Plan::Append(inputs, pruning) => {
            shown.operator(depth, Name::new("Append"), place);
            members::show_members(inputs, pruning.as_deref(), depth + 1, shown);
        }
        Plan::SetOp(left, right, operation, all, _) => {
            let command = match operation {
                SetOperation::Intersect => "Intersect",
                SetOperation::Except | SetOperation::Union => "Except",
            };
            let command = format!("{command}{}", if *all { " All" } else { "" });
            let name = Name::new("SetOp").spelled(format!("HashSetOp {command}"));
            shown.operator(depth, name.with("Strategy", "Hashed").with("Command", &command), place);
            show(left, depth + 1, shown);
            show(right, depth + 1, shown);
        }
    }
}

fn show_sort_keys(label: &'static str, input: &Plan, keys: &[SortKey], shown: &mut ExplainOutput<'_>) {
    let columns = shown.columns(input);
    let key = |key: &SortKey| {
        let direction = if key.order.descending { " DESC" } else { "" };
        format!("{}{direction}", columns.show(&key.expr))
    };
    shown.detail(label, Value::Texts(keys.iter().map(key).collect()));
}

fn show_group_keys(input: &Plan, keys: &[(Expr, SqlType)], shown: &mut ExplainOutput<'_>) {
    if !keys.is_empty() {
        let columns = shown.columns(input);
        shown.detail("Group Key", Value::Texts(keys.iter().map(|(key, _)| columns.show(key)).collect()));
    }
}

fn show_system_scan(scan: &super::SystemScan, place: usize, depth: usize, shown: &mut ExplainOutput<'_>) {
    let (relation, keys) = (scan.relation.name, scan.key_names());
    let kind = if keys.is_empty() { "Seq Scan" } else { "Index Scan" };
    let name = Name::new(kind).with("Relation Name", relation);
    shown.operator(depth, name.spelled(format!("{kind} on {relation}")), place);
    if !keys.is_empty() {
        shown.detail("Catalog Key", Value::Texts(keys));
    }
}

/// Adds the plans of the correlated subqueries in `exprs`.
fn show_subplans<'e>(exprs: impl IntoIterator<Item = &'e Expr>, depth: usize, shown: &mut ExplainOutput<'_>) {
    let mut found = Vec::new();
    for expr in exprs {
        expr.any_subexpr(&mut |part| {
            if let Expr::SubPlan(plan) = part {
                found.push(plan.query.clone());
            }
            false
        });
    }
    for query in found {
        shown.part(depth, Name::new("SubPlan"));
        show(query.planned().plan(), depth + 1, shown);
        if let Some(hashed) = hashed_if_planned(&query) {
            shown.part(depth, Name::new("Adaptive: Hashed SubPlan"));
            show(&hashed.plan, depth + 1, shown);
        }
    }
}

fn plain(name: Name) -> Name {
    name.with("Strategy", "Plain").with("Partial Mode", "Simple")
}

fn hashed(name: Name) -> Name {
    let text = format!("Hash{}", name.text);
    name.spelled(text).with("Strategy", "Hashed").with("Partial Mode", "Simple")
}

fn join_name(join_kind: JoinKind, is_hashed: bool) -> Name {
    let (kind, how) = if is_hashed { ("Hash Join", "Hash") } else { ("Nested Loop", "Nested Loop") };
    let (of, text) = match join_kind {
        JoinKind::Inner => ("Inner", kind.to_owned()),
        JoinKind::Left => ("Left", format!("{how} Left Join")),
        JoinKind::Full => ("Full", format!("{how} Full Join")),
        JoinKind::Semi => ("Semi", format!("{how} Semi Join")),
        JoinKind::Anti => ("Anti", format!("{how} Anti Join")),
    };
    Name::new(kind).spelled(text).with("Join Type", of)
}

fn show_join(
    (left, right): (&Plan, &Plan),
    join: &Join,
    place: usize,
    depth: usize,
    shown: &mut ExplainOutput<'_>,
) {
    if join.is_nested_loop_of_lookups() {
        return shown.operator(depth, join_name(join.kind, false), place);
    }
    let strategy = shown.join_strategy(place);
    let adaptive = Value::Text(strategy.description().to_owned());
    if strategy == JoinStrategy::Lookups {
        shown.operator(depth, join_name(join.kind, false), place);
        return shown.detail("Adaptive", adaptive);
    }
    let is_hashed = !join.hash_keys.is_empty();
    shown.operator(depth, join_name(join.kind, is_hashed), place);
    if is_hashed {
        let (left, right) = (shown.columns(left), shown.columns(right));
        let pairs = join.hash_keys.iter().map(|(a, b, _)| format!("({} = {})", left.show(a), right.show(b)));
        shown.detail("Hash Cond", Value::Text(pairs.collect::<Vec<_>>().join(" AND ")));
    }
    if let Some(filter) = &join.filter {
        let (left, right) = (shown.columns(left), shown.columns(right));
        let name = |n: usize| match n.checked_sub(join.left_width) {
            None => left.name(n),
            Some(n) => right.name(n),
        };
        shown.detail("Join Filter", Value::Text(filter.to_text(&name)));
        shown.removed_rows("Rows Removed by Join Filter", place, NodeCounter::RemovedByFilter);
    }
    if join.index_lookup.is_some() {
        shown.detail("Adaptive", adaptive);
    }
    shown.counter("Hash Table Reuses", place, NodeCounter::HashReuses);
}
