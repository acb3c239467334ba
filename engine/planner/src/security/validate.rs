//! Checks a finished plan against the security levels of its query. It runs in every build, and shares no code with the placement of
//! conditions except the registry of leakproof operations.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use sextant_expr::Expr;
use sextant_expr::rel::Rel;

use super::flow::{self, Flow, Shape, WITHOUT_COLUMNS};
use crate::Plan;

/// The levels of the expressions that the rows of one scan meet. An expression that occurs in several levels has the lowest.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct ScanLevels {
    /// The conditions that hide rows, which are those below the highest barrier.
    conditions: BTreeMap<Shape, usize>,
    /// The conditions of the barriers themselves, which the planner neither rewrites nor drops.
    policies: BTreeSet<Shape>,
    /// The operations that are not leakproof.
    operations: BTreeMap<Shape, usize>,
}

impl ScanLevels {
    fn of(flow: &Flow) -> ScanLevels {
        let (mut levels, mut level) = (ScanLevels::default(), 0);
        let barriers = flow.steps.iter().filter(|step| step.is_barrier).count();
        for step in flow.steps.iter().filter(|_| barriers > 0) {
            step.operations.iter().for_each(|shape| _ = levels.operations.entry(*shape).or_insert(level));
            // In a view, a condition without columns may be evaluated on the way of another scan.
            let own = step.conditions.iter().filter(|shape| step.is_barrier || **shape != WITHOUT_COLUMNS);
            own.filter(|_| level < barriers)
                .for_each(|shape| _ = levels.conditions.entry(*shape).or_insert(level));
            if step.is_barrier {
                levels.policies.extend(&step.conditions);
                level += 1;
            }
        }
        levels
    }

    /// Describes the first violation of the levels on the way of a planned scan.
    fn fault(&self, flow: &Flow) -> Option<String> {
        let (mut untested, mut highest) = (self.conditions.clone(), 0);
        for step in &flow.steps {
            let levels = step.operations.iter().filter_map(|shape| self.operations.get(shape));
            highest = levels.copied().fold(highest, usize::max);
            let tested = step.conditions.iter().filter_map(|shape| untested.remove(shape));
            if let Some(level) = tested.min().filter(|level| *level < highest) {
                return Some(format!(
                    "An operation of security level {highest} that is not leakproof sees rows of \"{}\" before a \
                     condition of level {level}.",
                    flow.alias
                ));
            }
        }
        let is_lost = self.policies.iter().any(|shape| untested.contains_key(shape));
        is_lost.then(|| format!("A security condition on \"{}\" is missing.", flow.alias))
    }
}

/// The security levels of a query.
pub(crate) struct SecurityLevels {
    /// The levels by the alias of their scan. Scans in different views may share an alias, and a plan must fit one of them.
    scans: BTreeMap<String, BTreeSet<ScanLevels>>,
    width: usize,
}

impl SecurityLevels {
    /// Reads the levels of a tree whose conditions have not moved yet. Returns `None` if it has no barrier.
    pub(crate) fn of(rel: &Rel) -> Option<SecurityLevels> {
        if !super::has_barrier(rel) {
            return None;
        }
        let mut scans: BTreeMap<String, BTreeSet<ScanLevels>> = BTreeMap::new();
        for flow in flow::of_rel(rel) {
            let levels = ScanLevels::of(&flow);
            scans.entry(flow.alias).or_default().insert(levels);
        }
        Some(SecurityLevels { scans, width: rel.width() })
    }

    /// Returns the plan if it respects the levels, and otherwise one that fails without reading a row.
    pub(crate) fn enforce(&self, plan: Plan) -> Plan {
        match self.fault(&plan) {
            None => plan,
            Some(fault) => {
                Plan::Filter(Box::new(Plan::nothing(self.width)), Arc::new(Expr::unsafe_plan_error(&fault)))
            }
        }
    }

    fn fault(&self, plan: &Plan) -> Option<String> {
        flow::of_plan(plan).iter().find_map(|flow| {
            let faults = self.scans.get(&flow.alias)?.iter().map(|levels| levels.fault(flow));
            faults.collect::<Option<Vec<String>>>()?.pop()
        })
    }
}

#[cfg(test)]
mod tests {
    use sextant_expr::rel::{Cte, JoinKind};
    use sextant_session::session::debug_switches::RewriteMode;
    use sextant_values::{Comparison, Datum, SqlType};

    use super::*;
    use crate::Join;

    /// A source of three columns: a tenant's number, an ID and an amount.
    fn source(name: &str) -> Arc<Cte> {
        let rows = Rel::Values { rows: Vec::new(), width: 3 };
        Arc::new(Cte::new(name, rows, Some(true), false, RewriteMode::Off))
    }

    fn logical(name: &str) -> Box<Rel> {
        Box::new(Rel::CteScan(source(name), Vec::new()))
    }

    fn scan(name: &str) -> Plan {
        Plan::CteScan(source(name), Arc::default())
    }

    fn equal(ty: SqlType, column: usize, other: Expr) -> Expr {
        Expr::Compare(Comparison::Eq, ty, Box::new((Expr::Column(column), other)))
    }

    fn policy() -> Expr {
        equal(SqlType::INT4, 0, Expr::Param(0))
    }

    fn leakproof() -> Expr {
        equal(SqlType::INT4, 1, Expr::Param(1))
    }

    fn leaky() -> Expr {
        equal(SqlType::NUMERIC, 2, Expr::Param(2))
    }

    fn filters(input: Plan, conditions: impl IntoIterator<Item = Expr>) -> Plan {
        conditions.into_iter().fold(input, |plan, one| Plan::Filter(Box::new(plan), Arc::new(one)))
    }

    fn secured(condition: Expr) -> Box<Rel> {
        Box::new(Rel::SecurityBarrier(logical("t"), condition))
    }

    fn fault(rel: &Rel, plan: &Plan) -> String {
        SecurityLevels::of(rel).unwrap().fault(plan).unwrap_or_default()
    }

    #[test]
    fn only_a_leakproof_condition_may_precede_or_accompany_a_policy() {
        let rel = Rel::Filter(secured(policy()), Expr::And(vec![leakproof(), leaky()]));
        assert_eq!(fault(&rel, &filters(scan("t"), [leakproof(), policy(), leaky()])), "");
        for wrong in [vec![leaky(), policy()], vec![Expr::And(vec![policy(), leaky()])]] {
            assert!(fault(&rel, &filters(scan("t"), wrong)).contains("level 1 that is not leakproof"));
        }
        assert!(fault(&rel, &filters(scan("t"), [leakproof()])).contains("is missing"));
    }

    #[test]
    fn a_policy_without_columns_counts() {
        let rel = Rel::Filter(secured(Expr::Param(0)), leaky());
        assert_eq!(fault(&rel, &filters(scan("t"), [Expr::Param(0), leaky()])), "");
        assert!(fault(&rel, &filters(scan("t"), [leaky(), Expr::Param(0)])).contains("not leakproof"));
    }

    #[test]
    fn a_later_policy_follows_an_earlier_one() {
        let rel = Rel::SecurityBarrier(secured(policy()), leaky());
        assert_eq!(fault(&rel, &filters(scan("t"), [policy(), leaky()])), "");
        assert!(fault(&rel, &filters(scan("t"), [leaky(), policy()])).contains("not leakproof"));
    }

    #[test]
    fn the_join_of_a_barrier_view_precedes_the_conditions_of_its_reader() {
        let on = Some(equal(SqlType::INT4, 0, Expr::Column(3)));
        let view = Rel::Join { kind: JoinKind::Inner, left: logical("t"), right: logical("members"), on };
        let rel = Rel::SecurityBarrier(Box::new(view), Expr::Const(Datum::Bool(true)));
        let rel = Rel::Filter(Box::new(rel), leaky());
        let join = |left: Plan| {
            let join = Join {
                kind: JoinKind::Inner,
                hash_keys: vec![(Expr::Column(0), Expr::Column(0), SqlType::INT4)],
                filter: None,
                left_width: 3,
                right_width: 3,
                index_lookup: None,
            };
            Plan::Join(Box::new(left), Box::new(scan("members")), Arc::new(join))
        };
        assert_eq!(fault(&rel, &filters(join(scan("t")), [leaky()])), "");
        assert!(fault(&rel, &join(filters(scan("t"), [leaky()]))).contains("not leakproof"));
    }

    #[test]
    fn a_select_list_is_not_computed_before_the_policy() {
        let rel = Rel::Project(secured(policy()), vec![Expr::Column(0), leaky()]);
        let project = |input| Plan::Project(Box::new(input), Arc::new(vec![Expr::Column(0), leaky()]));
        assert_eq!(fault(&rel, &project(filters(scan("t"), [policy()]))), "");
        let wrong = filters(project(scan("t")), [policy()]);
        assert!(fault(&rel, &wrong).contains("not leakproof"));
        let replaced = SecurityLevels::of(&rel).unwrap().enforce(wrong);
        assert!(matches!(replaced, Plan::Filter(input, _) if matches!(*input, Plan::Values(..))));
    }
}
