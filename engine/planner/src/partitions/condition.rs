//! Extracts from a scan's filters what they say about a partition key.

use sextant_catalog::IndexColumn;
use sextant_expr::{Expr, negator};
use sextant_values::Comparison;

use crate::access::Bounds;
use crate::term::{Term, TermKind, term, terms};

/// A restriction on one key column. Only `Null` and `NoElementOf` allow NULL.
#[derive(Debug)]
pub(super) enum Restriction {
    OneOf(Vec<Expr>),
    /// The key equals an element of this array.
    AnyOf(Expr),
    NoneOf(Vec<Expr>),
    NoElementOf(Expr),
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
            Restriction::AnyOf(array) => Some(Restriction::NoElementOf(array)),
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
        let mut condition = KeyCondition { columns, disjunctions: Vec::new() };
        filters.iter().for_each(|filter| condition.add(keys, filter));
        condition
    }

    fn add(&mut self, keys: &[IndexColumn], filter: &Expr) {
        sextant_resources::checkpoint();
        match filter {
            Expr::And(parts) => parts.iter().for_each(|part| self.add(keys, part)),
            Expr::Or(branches) => {
                let branch = |branch: &Expr| {
                    Some(KeyCondition::new(keys, std::slice::from_ref(branch)))
                        .filter(KeyCondition::restricts)
                };
                self.disjunctions.extend(branches.iter().map(branch).collect::<Option<Vec<_>>>());
                // A later key column helps only together with the restrictions outside the OR.
                if keys.len() > 1 {
                    self.add_terms(keys, terms(filter), Restriction::of);
                }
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
            Expr::Quantified(of) if of.requires_all => self.add_exclusion(keys, filter),
            _ => self.add_terms(keys, terms(filter), Restriction::of),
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
        !self.disjunctions.is_empty() || self.columns.iter().any(|column| !column.is_empty())
    }

    /// Calls `f` on each expression with which a key is compared.
    pub(super) fn for_each_value<'a>(&'a self, f: &mut dyn FnMut(&'a Expr)) {
        for restriction in self.columns.iter().flatten() {
            match restriction {
                Restriction::OneOf(values) | Restriction::NoneOf(values) => values.iter().for_each(&mut *f),
                Restriction::AnyOf(value) | Restriction::NoElementOf(value) => f(value),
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
