//! Checks that a pass has kept a query valid. It runs only with debug assertions, and so for every query of every test.
//!
//! - Column references and outer references exist, and the query keeps its number of columns.
//! - Operands have the types that their operators expect, and the query keeps its types (`types`).
//! - No security barrier is lost, and no operation that can reveal a value has moved below one.
//! - No volatile expression is lost or duplicated.

mod types;

use std::collections::BTreeSet;

use sextant_expr::Expr;
use sextant_expr::rel::{AggregateCall, Rel};

use self::types::{Family, TypeCheck};

/// What a pass may do with the relations of a query.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Relations {
    Kept,
    /// It moves the relations of CTEs or subqueries into the tree.
    Added,
    Removed,
}

/// An operator, function or cast, by its kind and its address or OID.
type Operation = (&'static str, usize);

/// The properties of a query that the passes must preserve.
#[derive(Default)]
pub(super) struct Facts {
    columns: Vec<Option<Family>>,
    type_fault: Option<String>,
    barriers: usize,
    /// The operations that receive a column's value below a security barrier.
    trusted: BTreeSet<Operation>,
    volatile: usize,
}

impl Facts {
    /// Collects the facts of a query, or describes its first invalid reference.
    pub(super) fn of(rel: &Rel) -> Result<Facts, String> {
        check_references(rel, None)?;
        let mut types = TypeCheck::default();
        let columns = types.of_rel(rel);
        let mut facts =
            Facts { columns, type_fault: types.fault, volatile: volatile_count(rel), ..Facts::default() };
        facts.note_barriers(rel, false);
        Ok(facts)
    }

    /// Compares these facts with those of the rewritten query, and returns the latter.
    pub(super) fn check(&self, rewritten: &Rel, relations: Relations) -> Result<Facts, String> {
        let after = Facts::of(rewritten)?;
        let differs = |(a, b): (&Option<Family>, &Option<Family>)| a.is_some() && b.is_some() && a != b;
        if after.columns.len() != self.columns.len() || self.columns.iter().zip(&after.columns).any(differs) {
            return Err(format!("its columns were {:?} and are {:?}", self.columns, after.columns));
        }
        if let (None, Some(fault)) = (&self.type_fault, &after.type_fault) {
            return Err(fault.clone());
        }
        if after.volatile != self.volatile {
            return Err(format!("it had {} volatile expressions and has {}", self.volatile, after.volatile));
        }
        if after.barriers < self.barriers && relations != Relations::Removed {
            return Err("a security barrier is lost".to_owned());
        }
        let has_same_barriers = after.barriers <= self.barriers && relations != Relations::Added;
        match after.trusted.difference(&self.trusted).next().filter(|_| has_same_barriers) {
            Some((kind, _)) => Err(format!("{kind} has moved below a security barrier")),
            None => Ok(after),
        }
    }

    fn note_barriers(&mut self, rel: &Rel, is_below_barrier: bool) {
        if is_below_barrier {
            rel.each_expr(&mut |expr| _ = note_operations(expr, &mut self.trusted));
        }
        let is_barrier = matches!(rel, Rel::SecurityBarrier(..));
        self.barriers += usize::from(is_barrier);
        rel.each_input(&mut |input| self.note_barriers(input, is_below_barrier || is_barrier));
    }
}

/// Adds the operations in `expr` that receive a column's value and are not leakproof. Returns whether `expr` reads a column.
fn note_operations(expr: &Expr, found: &mut BTreeSet<Operation>) -> bool {
    let mut reads_column = matches!(expr, Expr::Column(_));
    expr.for_each_child(&mut |part| reads_column |= note_operations(part, found));
    let operation = match expr {
        Expr::Call(call) => Some((call.function.name, 0)),
        Expr::Routine(call) => Some(("a routine", call.callee.routine.oid as usize)),
        Expr::Unary(operator, _) => Some(("an operator", std::ptr::from_ref(*operator).addr())),
        Expr::Binary(operator, _) => Some(("an operator", std::ptr::from_ref(*operator).addr())),
        Expr::Cast(cast) => Some(("a cast", cast.target_type.oid as usize)),
        Expr::SubPlan(plan) => Some(("a subquery", std::sync::Arc::as_ptr(&plan.query).addr())),
        _ => None,
    };
    found.extend(operation.filter(|_| reads_column && !expr.is_leakproof_operation()));
    reads_column
}

/// Counts the volatile expressions that one result row can depend on. A row comes from only one input of a UNION ALL.
fn volatile_count(rel: &Rel) -> usize {
    fn of_expr(expr: &Expr) -> usize {
        if !expr.is_volatile() {
            return 0;
        }
        let mut count = 0_usize;
        expr.for_each_child(&mut |part| count += of_expr(part));
        count.max(1)
    }
    let (mut count, is_union) = (0, matches!(rel, Rel::Append(_)));
    rel.each_input(&mut |input| {
        let own = volatile_count(input);
        count = if is_union { own.max(count) } else { own + count };
    });
    rel.each_expr(&mut |expr| count += of_expr(expr));
    count
}

/// Calls `f` on each expression of a node that reads the columns of its inputs.
fn each_row_expr(rel: &Rel, f: &mut dyn FnMut(&Expr)) {
    match rel {
        Rel::Aggregate { keys, calls, .. } => {
            keys.iter().map(|(key, _)| key).chain(calls.iter().flat_map(AggregateCall::exprs)).for_each(f);
        }
        Rel::LimitWithTies { keys, .. } => keys.iter().for_each(|key| f(&key.expr)),
        Rel::Window { windowing, .. } => {
            windowing.sort_keys().iter().for_each(|key| f(&key.expr));
            rel.each_expr(f);
        }
        _ => rel.each_expr(f),
    }
}

/// Checks the references in a tree, and returns its width. `arguments` is the number of outer references, if it is known.
fn check_references(rel: &Rel, arguments: Option<usize>) -> Result<usize, String> {
    let mut widths = Vec::new();
    rel.each_input(&mut |input| {
        let own = match rel {
            Rel::Apply { args, .. } if !widths.is_empty() => Some(args.len()),
            _ => arguments,
        };
        widths.push(check_references(input, own));
    });
    let widths = widths.into_iter().collect::<Result<Vec<usize>, String>>()?;
    let width = rel.width();
    let is_union =
        matches!(rel, Rel::Append(_) | Rel::Partitions { .. } | Rel::SetOp { .. } | Rel::Recursive { .. });
    if is_union && widths.iter().any(|own| *own != width) {
        return Err(format!("a union of {width} columns has inputs of {widths:?} columns"));
    }
    let (columns, mut fault) = (widths.iter().sum::<usize>(), None);
    each_row_expr(rel, &mut |expr| {
        expr.any_subexpr(&mut |part| {
            let is_invalid = match part {
                Expr::Column(n) => *n >= columns,
                Expr::Outer(n) => arguments.is_some_and(|count| *n >= count),
                Expr::Aggregate(_) | Expr::Window(_) | Expr::SetReturning(_) | Expr::Grouping(_) => true,
                _ => false,
            };
            if is_invalid {
                fault = Some(format!("{part:?} refers to nothing in a row of {columns} columns"));
            }
            is_invalid
        });
    });
    fault.map_or(Ok(width), Err)
}

#[cfg(test)]
mod tests {
    use sextant_values::{Comparison, Datum, SqlType};

    use super::*;

    fn cast(column: usize, source_type: SqlType, target_type: SqlType) -> Expr {
        Expr::Cast(Box::new(sextant_expr::Cast {
            expr: Expr::Column(column),
            source_type,
            target_type,
            explicit: true,
            is_compared: false,
            has_session_format: false,
            enum_type: None,
        }))
    }

    /// Returns a relation with an integer and a text column.
    fn rows() -> Box<Rel> {
        let columns = vec![cast(0, SqlType::INT2, SqlType::INT4), cast(0, SqlType::INT2, SqlType::TEXT)];
        Box::new(Rel::Project(Box::new(Rel::Values { rows: Vec::new(), width: 1 }), columns))
    }

    fn fault(before: &Rel, after: &Rel) -> String {
        Facts::of(before).unwrap().check(after, Relations::Kept).err().unwrap_or_default()
    }

    #[test]
    fn wrong_columns_are_found() {
        let filter = |n| {
            let operands = Box::new((Expr::Column(n), Expr::Const(Datum::Int4(1))));
            Rel::Filter(rows(), Expr::Compare(Comparison::Eq, SqlType::INT4, operands))
        };
        assert_eq!(fault(&filter(0), &filter(0)), "");
        assert!(fault(&filter(0), &filter(1)).contains("is used as"));
        assert!(fault(&filter(0), &filter(2)).contains("refers to nothing"));
        let exchanged = Rel::Project(rows(), vec![Expr::Column(1), Expr::Column(0)]);
        assert!(fault(&rows(), &exchanged).contains("its columns were"));
    }

    #[test]
    fn a_condition_must_stay_above_a_barrier() {
        let barrier = |input| Rel::SecurityBarrier(input, Expr::Const(Datum::Bool(true)));
        let leaky = |input| Rel::Filter(input, cast(1, SqlType::TEXT, SqlType::BOOL));
        let before = leaky(Box::new(barrier(rows())));
        assert!(fault(&before, &barrier(Box::new(leaky(rows())))).contains("moved below"));
        assert!(fault(&before, &leaky(rows())).contains("is lost"));
    }
}
