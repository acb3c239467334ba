//! Names the columns of an operator's rows for EXPLAIN, by tracing them to their tables.

use sextant_expr::Expr;

use super::super::Plan;

/// The maximum nesting depth to which computed columns are expanded into their expressions.
const COMPUTED_MAX: usize = 3;

/// A resolver for the names of a plan's output columns.
#[derive(Clone, Copy)]
pub(super) struct Columns<'p> {
    plan: &'p Plan,
    /// Whether names are qualified with their table, because the query reads several relations.
    by_table: bool,
}

impl<'p> Columns<'p> {
    pub(super) fn of(plan: &'p Plan, by_table: bool) -> Columns<'p> {
        Columns { plan, by_table }
    }

    pub(super) fn show(self, expr: &Expr) -> String {
        expr.to_text(&|n| self.name(n))
    }

    pub(super) fn name(self, column: usize) -> String {
        self.find(self.plan, column, 0).unwrap_or_else(|| format!("#{}", column + 1))
    }

    fn find(self, plan: &Plan, column: usize, computed: usize) -> Option<String> {
        let written = |input: &Plan, expr: &Expr| match expr {
            Expr::Column(n) => self.find(input, *n, computed),
            _ if computed == COMPUTED_MAX => None,
            _ => {
                let name =
                    |n: usize| self.find(input, n, computed + 1).unwrap_or_else(|| format!("#{}", n + 1));
                Some(expr.to_text(&name))
            }
        };
        match plan {
            Plan::Scan(scan) => {
                let name = &scan.table.columns.get(column)?.name;
                Some(if self.by_table { format!("{}.{name}", scan.alias) } else { name.clone() })
            }
            Plan::Filter(input, _)
            | Plan::Sort(input, _)
            | Plan::Limit(input, ..)
            | Plan::Ties(input, _)
            | Plan::Distinct(input, _)
            | Plan::DistinctOn(input, _)
            | Plan::ProjectSet(input, _)
            | Plan::Copied(input, _)
            | Plan::Choice(input, ..)
            | Plan::Window(input, _) => self.find(input, column, computed),
            Plan::Lock(input, _) | Plan::Incremental(input, _) => self.find(input, column, computed),
            Plan::MergeAppend(inputs, ..) => self.find(inputs.first()?, column, computed),
            Plan::Project(input, exprs) => written(input, exprs.get(column)?),
            Plan::Join(left, right, join) => match column.checked_sub(join.left_width) {
                None => self.find(left, column, computed),
                Some(column) => self.find(right, column, computed),
            },
            Plan::Apply(left, right, apply) => match column.checked_sub(apply.left_width) {
                None => self.find(left, column, computed),
                Some(column) => self.find(right, column, computed),
            },
            Plan::Aggregate(input, of) => match column.checked_sub(of.group_keys.len()) {
                None => written(input, &of.group_keys[column].0),
                Some(call) => {
                    let call = of.calls.get(call)?;
                    let args: Vec<String> =
                        call.args.iter().map(|arg| written(input, arg)).collect::<Option<_>>()?;
                    let args = if args.is_empty() { "*".to_owned() } else { args.join(", ") };
                    let distinct = if call.distinct { "DISTINCT " } else { "" };
                    Some(format!("{}({distinct}{args})", call.aggregate.name))
                }
            },
            Plan::Functions(items, _) => {
                let scan = sextant_expr::foreign::ForeignScan::of(items)?;
                let name = &scan.relation.table.columns.get(column)?.name;
                Some(if self.by_table { format!("{}.{name}", scan.alias) } else { name.clone() })
            }
            Plan::System(scan) => Some(scan.relation.columns.get(column)?.0.to_owned()),
            _ => None,
        }
    }
}

/// Whether the plan reads more than one relation.
pub(super) fn reads_several_relations(plan: &Plan) -> bool {
    fn count(plan: &Plan) -> usize {
        let (mut inputs, mut relations) = (0, 0);
        plan.for_each_input(&mut |input| (inputs, relations) = (inputs + 1, relations + count(input)));
        if inputs == 0 { usize::from(!matches!(plan, Plan::One)) } else { relations }
    }
    count(plan) > 1
}
