//! Sub-queries in expressions.
//!
//! One that looks at nothing around it is run once, before its statement ([`Before`]); an error of its values waits until somebody asks.
//! Any other is a [`SubPlan`]: what it looks at are its arguments, and it is run for their values, when an expression asks for it
//! ([`Wanted::Subquery`](super::expr::Wanted)). So is a volatile one in CASE or COALESCE, which may never be asked for.

use std::sync::{Arc, OnceLock};

use sextant_values::{Array, Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::bind::{BoundChange, CommonQuery, Subquery, SubqueryKind, WorkingTable};
use super::exec::{Change, Cx, Node, Remembered, Unsettled, hash_budget};
use super::expr::{Answer, Expr, ListBuilder};
use super::paths::Rewrites;
use super::plan::{self, Plan, Shown, Watch};

/// The class of SQLSTATEs for values that are wrong.
const DATA_EXCEPTION: &str = "22";

/// A planned one.
#[derive(Debug)]
pub(crate) struct PlannedSubquery {
    plan: Plan,
    kind: SubqueryKind,
    /// The type of its column.
    ty: SqlType,
    is_volatile: bool,
}

/// One that looks at the row around it, with what it looks at.
#[derive(Debug, Clone)]
pub(crate) struct SubPlan {
    pub(crate) query: Arc<OuterSubquery>,
    pub(crate) args: Vec<Expr>,
}

/// Its query, planned when it is first run.
#[derive(Debug)]
pub(crate) struct OuterSubquery {
    pub(crate) bound: Subquery,
    /// It may give something else each time.
    pub(crate) is_volatile: bool,
    /// Those of recursive queries around it that it reads: its answers are for one of their rounds.
    pub(crate) working: Vec<Arc<WorkingTable>>,
    rewrites: Rewrites,
    planned: OnceLock<PlannedSubquery>,
}

impl OuterSubquery {
    pub(crate) fn new(bound: Subquery, rewrites: Rewrites) -> OuterSubquery {
        let (is_volatile, working) = (bound.rel.is_volatile(), bound.rel.working_tables());
        OuterSubquery { is_volatile, working, bound, rewrites, planned: OnceLock::new() }
    }

    pub(crate) fn planned(&self) -> &PlannedSubquery {
        self.planned.get_or_init(|| PlannedSubquery::new(self.bound.clone(), self.rewrites))
    }
}

impl PlannedSubquery {
    pub(crate) fn new(bound: Subquery, rewrites: Rewrites) -> PlannedSubquery {
        let is_volatile = bound.rel.is_volatile();
        let plan = match (bound.kind, bound.rel.width()) {
            (SubqueryKind::Exists, width) => plan::plan_columns(bound.rel, vec![false; width], rewrites),
            _ => plan::plan(bound.rel, rewrites),
        };
        PlannedSubquery { plan, kind: bound.kind, ty: bound.ty, is_volatile }
    }

    /// As EXPLAIN shows it.
    pub(crate) fn explain(&self, n: usize, shown: &mut Shown<'_>) {
        shown.subquery(n, self.place(), &self.plan);
    }

    /// Where it lies. Not all of it: that may be where its plan lies, too.
    fn place(&self) -> usize {
        std::ptr::from_ref(&self.kind).addr()
    }

    pub(crate) fn plan(&self) -> &Plan {
        &self.plan
    }

    async fn answer(&self, cx: &mut Cx<'_>, watch: Option<&Watch>) -> SqlResult<Answer> {
        let seen = watch.map(|watch| watch.of(self.place()));
        let mut cx = Cx { spill: seen.as_ref().map_or(cx.spill, |seen| seen.spill()), ..cx.part() };
        let cx = &mut cx;
        if self.kind != SubqueryKind::List {
            return self.value(cx, watch).await.map(Answer::Value);
        }
        let mut node = Node::watched(&self.plan, watch);
        let mut list = ListBuilder::new(hash_budget(cx));
        while let Some(batch) = node.next(cx).await? {
            for row in batch.rows() {
                list.add(&row[0], self.ty).await?;
            }
        }
        Ok(Answer::List(Box::new(list.finish().await?)))
    }

    /// Whether the statement can go on although this has failed so: by its values or their number, and with nothing half done, as a query
    /// of WITH would be that others read, too.
    fn may_fail_unasked(&self, error: &SqlError, cx: &Cx<'_>) -> bool {
        let is_of_values =
            error.sqlstate == sqlstate::CARDINALITY_VIOLATION || error.sqlstate.starts_with(DATA_EXCEPTION);
        is_of_values && !self.is_volatile && !cx.remembered.is_some_and(Remembered::has_common_rows)
    }

    /// What it comes to as one value.
    pub(crate) async fn value(&self, cx: &mut Cx<'_>, watch: Option<&Watch>) -> SqlResult<Datum> {
        let mut node = Node::watched(&self.plan, watch);
        Ok(match self.kind {
            SubqueryKind::Exists => {
                node.want_one();
                Datum::Bool(node.next_boxed(cx).await?.is_some())
            }
            SubqueryKind::Scalar => scalar(&mut node, cx).await?,
            SubqueryKind::List | SubqueryKind::Elements | SubqueryKind::Array => {
                let mut items = Vec::new();
                while let Some(batch) = node.next_boxed(cx).await? {
                    items.extend(batch.into_rows().filter_map(|row| row.into_iter().next()));
                }
                match self.ty.element() {
                    Some(element) if self.kind == SubqueryKind::Array => {
                        Datum::array(Array::of_arrays(element, &items)?)
                    }
                    _ => Datum::array(Array::of(self.ty, items)),
                }
            }
        })
    }
}

async fn scalar(node: &mut Node, cx: &mut Cx<'_>) -> SqlResult<Datum> {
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

/// What is run before a statement.
pub(crate) struct Before {
    /// Sub-queries that look at nothing around them. One may have others in it, which come before it.
    pub(crate) subqueries: Vec<PlannedSubquery>,
    pub(crate) changes: Vec<EarlyChange>,
}

/// A change of rows in WITH.
pub(crate) struct EarlyChange {
    /// What reads the rows of its RETURNING.
    reader: Arc<CommonQuery>,
    change: Change,
    /// So many sub-queries come before it.
    subqueries: usize,
}

impl EarlyChange {
    /// Changes all of its rows. The statement does not see what it did, but for the rows of RETURNING.
    async fn run<'c>(&'c self, made: &mut Unsettled<'c>, cx: &mut Cx<'_>) -> SqlResult<()> {
        let returned = made.make(&self.change, cx).await?;
        cx.put_rows(&self.reader, returned)
    }
}

impl Before {
    /// Plans what the binder has collected. Each change has its reader and the number of sub-queries that come before it.
    pub(crate) fn new(
        subqueries: Vec<Subquery>,
        changes: Vec<(Arc<CommonQuery>, BoundChange, usize)>,
        rewrites: Rewrites,
    ) -> Before {
        let change = |(reader, bound, subqueries)| EarlyChange {
            reader,
            change: Change::of(bound, rewrites),
            subqueries,
        };
        Before {
            subqueries: subqueries.into_iter().map(|bound| PlannedSubquery::new(bound, rewrites)).collect(),
            changes: changes.into_iter().map(change).collect(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.subqueries.is_empty() && self.changes.is_empty()
    }

    /// Runs all of it, before a statement that changes no rows itself; what the sub-queries came to.
    pub(crate) async fn run(&self, cx: &mut Cx<'_>, watch: Option<&Watch>) -> SqlResult<Vec<Answer>> {
        let (answers, made) = self.begin(cx, watch).await?;
        made.settle(cx).await.map(|()| answers)
    }

    /// The same before one that does.
    pub(crate) async fn begin(
        &self,
        cx: &mut Cx<'_>,
        watch: Option<&Watch>,
    ) -> SqlResult<(Vec<Answer>, Unsettled<'_>)> {
        let (mut answers, mut made) = (Vec::with_capacity(self.subqueries.len()), Unsettled::default());
        let mut changes = self.changes.iter().peekable();
        loop {
            let mut cx = Cx { subqueries: &answers, ..cx.part() };
            if let Some(change) = changes.next_if(|change| change.subqueries <= answers.len()) {
                Box::pin(change.run(&mut made, &mut cx)).await?;
                continue;
            }
            let Some(subquery) = self.subqueries.get(answers.len()) else { return Ok((answers, made)) };
            let answer = match subquery.answer(&mut cx, watch).await {
                Err(error) if subquery.may_fail_unasked(&error, &cx) => Answer::Failed(Box::new(error)),
                answer => answer?,
            };
            answers.push(answer);
        }
    }
}
