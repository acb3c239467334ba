//! Plans row locking above joins, sorts and subquery conditions, so that only the rows that a query returns are locked.
//!
//! The binder notes the lock mode at each table. This module takes it from there, also inside views and subqueries, and passes the
//! identity of each source row up to the lock node in extra columns (a row mark). It also builds the query that recomputes a result
//! row from those source rows after a concurrent update, like PostgreSQL's EvalPlanQual.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use sextant_catalog::{Partitions, TableInfo};
use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, LockMark, LockMarkKind, Rel, SystemSource};
use sextant_values::Datum;

use super::ordering::WantedOrder;
use super::semi_join_recheck::has_semi_join;
use super::{Plan, SemiJoinRecheck, security, unoptimized};

/// What a lock node needs to lock and recheck a row.
#[derive(Debug)]
pub struct RowMarks {
    /// The input columns that form the mark row, to which `marks` and `semi_joins` refer.
    pub columns: Vec<usize>,
    pub marks: Vec<LockMark>,
    pub semi_joins: SemiJoinRecheck,
    pub(crate) recheck: Rel,
    recheck_plan: OnceLock<Plan>,
    hierarchies: Vec<Arc<Partitions>>,
    /// The locked system catalogs, by the first column of their marks.
    catalogs: BTreeMap<usize, &'static dyn SystemSource>,
}

impl RowMarks {
    /// Returns a partition of a marked table. A mark lists only the partitioned table.
    pub fn partition(&self, oid: u32) -> Option<&Arc<TableInfo>> {
        self.hierarchies.iter().find_map(|of| of.leaf(oid))
    }

    /// Returns the system catalog whose row a mark has copied, if that row is to be locked.
    pub fn locked_catalog(&self, mark: &LockMark) -> Option<&'static dyn SystemSource> {
        self.catalogs.get(&mark.row_identity_column).copied()
    }

    /// Returns the plan that recomputes an input row. It has no rewrites, so every scan in it belongs to a mark.
    pub fn recheck_plan(&self) -> &Plan {
        self.recheck_plan.get_or_init(|| unoptimized::plan(self.recheck.clone()))
    }
}

/// Whether a query can lock rows as it scans them, because the scan evaluates all conditions. `tested` are the output columns that
/// conditions above `rel` read.
pub fn can_lock_in_scan(rel: &Rel, tested: &[usize]) -> bool {
    let is_plain = |expr: &Expr| !expr.is_costly() && !expr.has_side_effects() && !has_semi_join(expr);
    match rel {
        Rel::Table { table, .. } => !tested.contains(&table.columns.len()),
        Rel::Partitions { inputs, .. } => inputs.iter().all(|input| can_lock_in_scan(input, tested)),
        Rel::SecurityBarrier(input, condition) if security::is_view_barrier(input, condition) => false,
        Rel::Filter(input, condition) | Rel::SecurityBarrier(input, condition) => {
            let mut tested = tested.to_vec();
            condition.collect_columns(&mut tested);
            is_plain(condition)
                && security::reaches_scan(input, condition)
                && can_lock_in_scan(input, &tested)
        }
        Rel::Project(input, exprs) => {
            let mut below = Vec::new();
            tested.iter().for_each(|n| exprs[*n].collect_columns(&mut below));
            (tested.is_empty() || !exprs.iter().any(Expr::is_volatile))
                && tested.iter().all(|n| is_plain(&exprs[*n]))
                && can_lock_in_scan(input, &below)
        }
        _ => false,
    }
}

/// Plans a lock node over `input`. `plan` plans the marked input, preferably in the given order.
pub(super) fn build(input: Rel, mut order: WantedOrder, plan: impl FnOnce(Rel, WantedOrder) -> Plan) -> Plan {
    let mut marker = Marker::default();
    let Marked { rel, recheck, columns, carried } = marker.mark(input, true);
    order.keys.iter_mut().for_each(|key| key.expr.shift_columns(&|n| columns[n]));
    let Marker { marks, semi_joins, hierarchies, catalogs, .. } = marker;
    let marks = RowMarks {
        columns: carried,
        marks,
        semi_joins,
        recheck,
        recheck_plan: OnceLock::new(),
        hierarchies,
        catalogs,
    };
    let locked = Plan::Lock(Box::new(plan(rel, order)), Arc::new(marks));
    Plan::Project(Box::new(locked), Arc::new(columns.into_iter().map(Expr::Column).collect()))
}

/// A relation with the extra columns of its row marks.
struct Marked {
    rel: Rel,
    /// The relation that computes the same columns from the marked rows.
    recheck: Rel,
    /// The new position of each original column.
    columns: Vec<usize>,
    /// The positions of the relation's part of the mark row.
    carried: Vec<usize>,
}

impl Marked {
    /// Adapts an expression over the original columns.
    fn remap(&self, mut expr: Expr) -> Expr {
        expr.shift_columns(&|n| self.columns[n]);
        expr
    }

    /// Puts the same node above both relations.
    fn wrap(self, node: impl Fn(Box<Rel>) -> Rel) -> Marked {
        Marked { rel: node(Box::new(self.rel)), recheck: node(Box::new(self.recheck)), ..self }
    }
}

#[derive(Default)]
struct Marker {
    hierarchies: Vec<Arc<Partitions>>,
    /// The locked system catalogs, by the first column of their marks.
    catalogs: BTreeMap<usize, &'static dyn SystemSource>,
    marks: Vec<LockMark>,
    semi_joins: SemiJoinRecheck,
    /// The number of columns in the mark row so far.
    width: usize,
}

impl Marker {
    /// Marks the sources of `rel`. `is_top` says that its conditions hold for each result row and can be evaluated at the lock node.
    fn mark(&mut self, rel: Rel, is_top: bool) -> Marked {
        let mut is_volatile = false;
        rel.each_expr(&mut |expr| is_volatile |= expr.is_volatile());
        match rel {
            _ if is_volatile && !rel.locks_rows() => self.copy(rel),
            Rel::SingleRow => {
                Marked { rel, recheck: Rel::SingleRow, columns: Vec::new(), carried: Vec::new() }
            }
            Rel::Partitions { ref of, ref inputs, .. } if !of.is_inheritance && inputs.len() > 1 => {
                self.table_with_foreign_partitions(rel)
            }
            Rel::Table { .. } | Rel::Partitions { .. } => self.table(rel),
            Rel::System(source, _) if source.locking().is_some() => {
                self.catalogs.insert(self.width, source);
                self.copy(rel)
            }
            Rel::Lock(input) => self.mark(*input, is_top),
            Rel::Filter(input, condition) => {
                let mut input = self.mark(*input, is_top);
                let condition = input.remap(condition);
                if let Some(kept) =
                    self.recheck_condition(Some(condition.clone()), &mut input.carried, is_top)
                {
                    input.recheck = Rel::Filter(Box::new(input.recheck), kept);
                }
                Marked { rel: Rel::Filter(Box::new(input.rel), condition), ..input }
            }
            Rel::SecurityBarrier(input, condition) => {
                let input = self.mark(*input, is_top);
                let condition = input.remap(condition);
                input.wrap(|input| Rel::SecurityBarrier(input, condition.clone()))
            }
            Rel::Project(input, exprs) => {
                let (input, width) = (self.mark(*input, is_top), exprs.len());
                let carried = input.carried.iter().copied().map(Expr::Column);
                let exprs: Vec<Expr> =
                    exprs.into_iter().map(|expr| input.remap(expr)).chain(carried).collect();
                let (columns, carried) = ((0..width).collect(), (width..exprs.len()).collect());
                Marked { columns, carried, ..input.wrap(|input| Rel::Project(input, exprs.clone())) }
            }
            Rel::Sort(input, mut keys) => {
                let input = self.mark(*input, is_top);
                keys.iter_mut().for_each(|key| key.expr.shift_columns(&|n| input.columns[n]));
                Marked { rel: Rel::Sort(Box::new(input.rel), keys), ..input }
            }
            Rel::Join { kind: kind @ (JoinKind::Inner | JoinKind::Left), left, right, on } => {
                self.join(kind, [*left, *right], None, on, is_top)
            }
            Rel::Apply { kind: kind @ (JoinKind::Inner | JoinKind::Left), left, right, args, on } => {
                self.join(kind, [*left, *right], Some(args), on, is_top)
            }
            _ => self.copy(rel),
        }
    }

    /// Marks both sides of a join, which is lateral if it has `args`.
    fn join(
        &mut self,
        kind: JoinKind,
        [left, right]: [Rel; 2],
        args: Option<Vec<Expr>>,
        mut on: Option<Expr>,
        is_top: bool,
    ) -> Marked {
        let is_inner = kind == JoinKind::Inner;
        let left = self.mark(left, is_top);
        // A subquery on the nullable side locks its own rows, because skipping one must not drop the left row.
        let right = match !is_inner && right.locks_rows() {
            true => self.copy(right),
            false => self.mark(right, is_top && is_inner && args.is_none()),
        };
        let args: Option<Vec<Expr>> = args.map(|args| args.into_iter().map(|arg| left.remap(arg)).collect());
        let (offset, mut columns, mut carried) = (left.rel.width(), left.columns, left.carried);
        columns.extend(right.columns.iter().map(|n| offset + n));
        carried.extend(right.carried.iter().map(|n| offset + n));
        on.iter_mut().for_each(|on| on.shift_columns(&|n| columns[n]));
        let kept = self.recheck_condition(on.clone(), &mut carried, is_top && is_inner);
        let join = |left, right, on| match args.clone() {
            Some(args) => Rel::Apply { kind, left: Box::new(left), right: Box::new(right), args, on },
            None => Rel::Join { kind, left: Box::new(left), right: Box::new(right), on },
        };
        Marked {
            rel: join(left.rel, right.rel, on),
            recheck: join(left.recheck, right.recheck, kept),
            columns,
            carried,
        }
    }

    /// Returns the part of a condition that the recheck query evaluates, and adds the operands of its semi joins to the mark row.
    fn recheck_condition(
        &mut self,
        condition: Option<Expr>,
        carried: &mut Vec<usize>,
        is_top: bool,
    ) -> Option<Expr> {
        if !is_top {
            return condition;
        }
        self.semi_joins.add(condition, &mut |column| {
            carried.push(column);
            self.width += 1;
            self.width - 1
        })
    }

    /// Marks a table by its row ID, followed by the table OID if it has partitions or child tables.
    fn table(&mut self, mut rel: Rel) -> Marked {
        let width = rel.width();
        if let Rel::Partitions { of, .. } = &rel {
            self.hierarchies.push(of.clone());
        }
        let carried = match &mut rel {
            Rel::Table { table, with_id, .. } => {
                *with_id = true;
                vec![table.columns.len()]
            }
            _ => {
                rel = with_row_location(rel);
                vec![width, width + 1]
            }
        };
        let table = (carried.len() > 1).then_some(self.width + 1);
        let (mut tables, mut locking) = (BTreeMap::new(), None);
        rel.each_table_mut(&mut |leaf, _, mode| {
            tables.insert(table.map_or(0, |_| leaf.oid), leaf.clone());
            locking = mode.take();
        });
        let name = self.add_mark(LockMarkKind::Rows { tables, table, locking }, carried.len());
        let mut recheck = rel.clone();
        recheck.each_table_mut(&mut |_, alias, _| alias.clone_from(&name));
        Marked { rel, recheck, columns: (0..width).collect(), carried }
    }

    /// Marks the rows of local partitions by their location, and those of foreign partitions, which have none, by a copy.
    fn table_with_foreign_partitions(&mut self, rel: Rel) -> Marked {
        let mut local = self.table(rel);
        if let Rel::Partitions { inputs, .. } = &mut local.recheck {
            inputs.truncate(1);
        }
        let width = local.rel.width();
        let copied = self.copy(local.rel);
        let flagged = [Expr::Const(Datum::Bool(true))].into_iter().chain((0..width).map(Expr::Column));
        let is_foreign = Expr::IsNull(false, Box::new(Expr::Column(width)));
        Marked {
            rel: copied.rel,
            recheck: Rel::Append(vec![
                Rel::Project(Box::new(local.recheck), flagged.collect()),
                Rel::Filter(Box::new(copied.recheck), is_foreign),
            ]),
            columns: local.columns.iter().map(|n| n + 1).collect(),
            carried: local.carried.iter().map(|n| n + 1).chain(copied.carried).collect(),
        }
    }

    /// Marks a relation without row IDs by a copy of its row. A first column shows whether an outer join found a row.
    fn copy(&mut self, rel: Rel) -> Marked {
        let width = rel.width() + 1;
        let name = self.add_mark(LockMarkKind::Copy { width }, width);
        let exprs = [Expr::Const(Datum::Bool(true))].into_iter().chain((0..width - 1).map(Expr::Column));
        Marked {
            rel: Rel::Project(Box::new(rel), exprs.collect()),
            recheck: Rel::RowCopy(Box::new(Rel::Values { rows: Vec::new(), width }), name),
            columns: (1..width).collect(),
            carried: (0..width).collect(),
        }
    }

    /// Adds a mark of `width` columns and returns its alias.
    fn add_mark(&mut self, kind: LockMarkKind, width: usize) -> String {
        let alias = self.marks.len().to_string();
        self.marks.push(LockMark { alias: alias.clone(), row_identity_column: self.width, kind });
        self.width += width;
        alias
    }
}

/// Appends the row ID and the table OID to a scan of partitions or child tables.
fn with_row_location(rel: Rel) -> Rel {
    let columns = (0..rel.width()).map(Expr::Column);
    match rel {
        Rel::Partitions { of, inputs, width } => Rel::Partitions {
            of,
            inputs: inputs.into_iter().map(with_row_location).collect(),
            width: width + 2,
        },
        Rel::Table { table, alias, locking, .. } => {
            let location = [Expr::Column(table.columns.len()), Expr::Const(Datum::Int8(table.oid.into()))];
            Rel::Project(
                Box::new(Rel::Table { table, alias, locking, with_id: true }),
                columns.chain(location).collect(),
            )
        }
        Rel::Filter(input, condition) => Rel::Filter(Box::new(with_row_location(*input)), condition),
        Rel::Project(input, mut exprs) => {
            exprs.extend([input.width(), input.width() + 1].map(Expr::Column));
            Rel::Project(Box::new(with_row_location(*input)), exprs)
        }
        // Anything else has no stored rows.
        _ => {
            Rel::Project(Box::new(rel), columns.chain([Datum::Null, Datum::Null].map(Expr::Const)).collect())
        }
    }
}
