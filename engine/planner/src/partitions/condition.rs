//! Extracts from a scan's filters what they say about a partition key.

use sextant_catalog::IndexColumn;
use sextant_expr::{Expr, Quantified, immutable, negator};
use sextant_values::{Comparison, Datum};

use super::is_known_before_snapshot;
use crate::access::Bounds;
use crate::term::{Term, TermKind, term, terms};

/// The most branches of an OR that also become ranges of a single key column.
const RANGE_BRANCHES_MAX: usize = 100;

/// A restriction on one key column.
#[derive(Debug)]
pub(super) enum Restriction {
    OneOf(Vec<Expr>),
    /// The key equals an element of this array.
    AnyOf(Expr),
    NoneOf(Vec<Expr>),
    /// The key satisfies `each` for any or all elements of an array. The element is parameter 0 of `each`.
    ForElements {
        array: Expr,
        requires_all: bool,
        each: Vec<Restriction>,
    },
    Within(Vec<Bounds>),
    Null,
}

/// A conjunction of restrictions.
#[derive(Debug)]
pub(super) struct KeyCondition {
    /// The restrictions for each key column.
    pub(super) columns: Vec<Vec<Restriction>>,
    /// The branches of each OR.
    pub(super) disjunctions: Vec<Vec<KeyCondition>>,
    /// Conditions on constants and parameters, which hold for all rows or for none.
    pub(super) guards: Vec<Expr>,
}

impl Restriction {
    fn of(kind: &TermKind<'_>) -> Option<Restriction> {
        Some(match kind {
            TermKind::Compare(Comparison::Eq, value) => Restriction::OneOf(vec![(*value).clone()]),
            TermKind::Compare(op, value) => {
                let mut bounds = Bounds::default();
                bounds.narrow(*op, value);
                Restriction::Within(vec![bounds])
            }
            TermKind::In(values) => Restriction::OneOf(values.to_vec()),
            TermKind::AnyOf(array) => Restriction::AnyOf((*array).clone()),
            TermKind::Ranges(ranges) => Restriction::Within(ranges.clone()),
            TermKind::Within(range) => Restriction::Within(vec![range.clone()]),
            TermKind::Null => Restriction::Null,
            TermKind::NotNull => Restriction::NoneOf(Vec::new()),
            TermKind::InSubquery(_) => return None,
        })
    }

    fn of_negated(kind: &TermKind<'_>) -> Option<Restriction> {
        match Restriction::of(kind)? {
            Restriction::OneOf(values) => Some(Restriction::NoneOf(values)),
            _ => None,
        }
    }
}

/// Moves a NOT one level down into `condition`.
fn negated(condition: &Expr) -> Option<Expr> {
    let each = |parts: &[Expr]| parts.iter().map(|part| Expr::Not(Box::new(part.clone()))).collect();
    Some(match condition {
        Expr::Not(inner) => Expr::clone(inner),
        Expr::And(parts) => Expr::Or(each(parts)),
        Expr::Or(parts) => Expr::And(each(parts)),
        Expr::Compare(op, ty, sides) if !ty.is_row() => Expr::Compare(negator(*op), *ty, sides.clone()),
        Expr::In(key, list, ty, is_negated) => Expr::In(key.clone(), list.clone(), *ty, !is_negated),
        Expr::IsNull(is_negated, key) => Expr::IsNull(!is_negated, key.clone()),
        Expr::IsBool(value, is_negated, key) => Expr::IsBool(*value, !is_negated, key.clone()),
        Expr::Quantified(of) => {
            let mut opposite = of.clone();
            (opposite.requires_all, opposite.comparison) = (!of.requires_all, negated(&of.comparison)?);
            Expr::Quantified(opposite)
        }
        _ => return None,
    })
}

impl KeyCondition {
    pub(super) fn new(keys: &[IndexColumn], filters: &[Expr]) -> KeyCondition {
        let columns = keys.iter().map(|_| Vec::new()).collect();
        let mut condition = KeyCondition { columns, disjunctions: Vec::new(), guards: Vec::new() };
        filters.iter().for_each(|filter| condition.add(keys, filter));
        condition
    }

    fn add(&mut self, keys: &[IndexColumn], filter: &Expr) {
        sextant_resources::checkpoint();
        match filter {
            Expr::And(parts) => parts.iter().for_each(|part| self.add(keys, part)),
            _ if is_known_before_snapshot(filter) => match immutable::constant(filter) {
                Some(value) if value.is_true() => {}
                value => self.guards.push(value.map_or_else(|| filter.clone(), Expr::Const)),
            },
            Expr::Compare(_, _, sides)
                if matches!(**sides, (Expr::Const(Datum::Null), _) | (_, Expr::Const(Datum::Null))) =>
            {
                self.guards.push(Expr::Const(Datum::Null));
            }
            Expr::Or(branches) => {
                let branch = |branch: &Expr| {
                    Some(KeyCondition::new(keys, std::slice::from_ref(branch)))
                        .filter(KeyCondition::restricts)
                };
                self.disjunctions.extend(branches.iter().map(branch).collect::<Option<Vec<_>>>());
                // Only together with the restrictions outside the OR can these use a later key column or exclude the default partition.
                if keys.len() > 1 || branches.len() <= RANGE_BRANCHES_MAX {
                    self.add_terms(keys, terms(filter), Restriction::of);
                }
            }
            // A row that passes satisfies one arm or the ELSE. Pruning must not run a subquery that the CASE guards.
            Expr::Case(arms, otherwise) if !filter.can_wait() => {
                let taken = arms.iter().map(|(when, then)| Expr::And(vec![when.clone(), then.clone()]));
                let known = arms.iter().filter(|(when, _)| is_known_before_snapshot(when));
                let skipped = known.map(|(when, _)| Expr::IsBool(true, true, Box::new(when.clone())));
                let last = Expr::And(skipped.chain([Expr::clone(otherwise)]).collect());
                self.add(keys, &Expr::Or(taken.chain([last]).collect()));
            }
            Expr::Distinct(is_same, ty, sides)
                if !ty.is_row() && matches!(sides.1, Expr::Const(Datum::Null)) =>
            {
                self.add(keys, &Expr::IsNull(!is_same, Box::new(sides.0.clone())));
            }
            Expr::Compare(Comparison::Eq, _, sides) if matches!(sides.1, Expr::Const(Datum::Bool(true))) => {
                self.add_terms(keys, term(filter), Restriction::of);
                self.add(keys, &sides.0);
            }
            Expr::Not(inner) => match negated(inner) {
                Some(condition) => self.add(keys, &condition),
                None => self.add_terms(keys, term(filter), Restriction::of),
            },
            Expr::IsBool(value, true, key) => {
                let others = vec![Expr::IsBool(!value, false, key.clone()), Expr::IsNull(false, key.clone())];
                self.add(keys, &Expr::Or(others));
            }
            Expr::Compare(Comparison::Ne, ..) | Expr::In(.., true) => self.add_exclusion(keys, filter),
            Expr::Quantified(of) if of.requires_all || of.membership_test_type().is_none() => {
                self.add_quantified(keys, of)
            }
            _ => self.add_terms(keys, terms(filter), Restriction::of),
        }
    }

    fn add_quantified(&mut self, keys: &[IndexColumn], of: &Quantified) {
        let has_parameter = of.left_operand.any_subexpr(&mut |part| matches!(part, Expr::Param(_)));
        if has_parameter || of.is_subquery || !of.array.is_runtime_constant() {
            return;
        }
        let mut test = of.comparison.clone();
        test.substitute_columns(&[of.left_operand.clone(), Expr::Param(0)]);
        for (column, each) in self.columns.iter_mut().zip(KeyCondition::new(keys, &[test]).columns) {
            if !each.is_empty() {
                column.push(Restriction::ForElements {
                    array: of.array.clone(),
                    requires_all: of.requires_all,
                    each,
                });
            }
        }
    }

    fn add_exclusion(&mut self, keys: &[IndexColumn], filter: &Expr) {
        self.add_terms(keys, negated(filter).as_ref().and_then(term), Restriction::of_negated);
    }

    fn add_terms<'a>(
        &mut self,
        keys: &[IndexColumn],
        terms: impl IntoIterator<Item = Term<'a>>,
        restriction: fn(&TermKind<'_>) -> Option<Restriction>,
    ) {
        for term in terms {
            for (key, column) in keys.iter().zip(&mut self.columns) {
                if term.matches_index_column(key) {
                    column.extend(restriction(&term.kind));
                }
            }
        }
    }

    fn restricts(&self) -> bool {
        !self.guards.is_empty()
            || !self.disjunctions.is_empty()
            || self.columns.iter().any(|column| !column.is_empty())
    }

    /// Calls `f` on each guard, and on each expression with which a key is compared.
    pub(super) fn for_each_value<'a>(&'a self, f: &mut dyn FnMut(&'a Expr)) {
        self.guards.iter().for_each(&mut *f);
        for restriction in self.columns.iter().flatten() {
            match restriction {
                Restriction::OneOf(values) | Restriction::NoneOf(values) => values.iter().for_each(&mut *f),
                Restriction::AnyOf(array) | Restriction::ForElements { array, .. } => f(array),
                Restriction::Within(ranges) => {
                    let ends = ranges.iter().flat_map(|range| range.lower.iter().chain(&range.upper));
                    ends.for_each(|(value, _)| f(value));
                }
                Restriction::Null => {}
            }
        }
        self.disjunctions.iter().flatten().for_each(|branch| branch.for_each_value(f));
    }

    pub(super) fn all_values(&self, test: fn(&Expr) -> bool) -> bool {
        let mut holds = true;
        self.for_each_value(&mut |value| holds &= test(value));
        holds
    }
}
