//! Equivalence classes of join columns. From `a = b` and `b = c` follows `a = c`, so any two of the three relations may be joined
//! first.

use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_values::{Comparison, SqlType};

use super::Set;
use crate::partitions::fixed_keys::{has_partitioned_table, implied_by_rows};
use crate::pushdown::{implied, implied_by_constant};

/// A column of the join group: its relation (`leaf`) and its position among the group's columns.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Column {
    pub(super) leaf: usize,
    pub(super) place: usize,
}

/// The equivalence classes of a join group. All columns of a class are compared as one type.
#[derive(Debug, Default)]
pub(super) struct EquivalenceClasses {
    classes: Vec<Vec<Column>>,
    types: Vec<SqlType>,
}

impl EquivalenceClasses {
    /// Adds an equality between columns of two relations. Returns false, and adds nothing, for any other condition or a
    /// conflicting comparison type.
    pub(super) fn take(&mut self, condition: &Expr, leaf_of: &dyn Fn(usize) -> usize) -> bool {
        let Expr::Compare(Comparison::Eq, ty, pair) = condition else { return false };
        let (Expr::Column(a), Expr::Column(b)) = (&pair.0, &pair.1) else { return false };
        let [a, b] = [*a, *b].map(|place| Column { leaf: leaf_of(place), place });
        if a.leaf == b.leaf {
            return false;
        }
        match (self.of(a.place), self.of(b.place)) {
            (None, None) => {
                self.classes.push(vec![a, b]);
                self.types.push(*ty);
            }
            (Some(class), Some(other)) if class == other => return self.types[class] == *ty,
            (Some(class), Some(other)) => {
                if self.types[class] != *ty || self.types[other] != *ty {
                    return false;
                }
                let (first, second) = (class.min(other), class.max(other));
                self.types.remove(second);
                let moved = self.classes.remove(second);
                self.classes[first].extend(moved);
            }
            (Some(class), None) | (None, Some(class)) => {
                if self.types[class] != *ty {
                    return false;
                }
                let new = if self.classes[class].contains(&a) { b } else { a };
                self.classes[class].push(new);
            }
        }
        true
    }

    /// Returns the equivalence class of a column.
    pub(super) fn of(&self, place: usize) -> Option<usize> {
        self.classes.iter().position(|class| class.iter().any(|column| column.place == place))
    }

    pub(super) fn all(&self) -> &[Vec<Column>] {
        &self.classes
    }

    pub(super) fn columns(&self) -> impl Iterator<Item = usize> {
        self.classes.iter().flatten().map(|column| column.place)
    }

    fn equal(&self, class: usize, a: &Column, b: &Column) -> Expr {
        let pair = (Expr::Column(a.place), Expr::Column(b.place));
        Expr::Compare(Comparison::Eq, self.types[class], Box::new(pair))
    }

    /// Returns the implied equalities between columns of the same relation.
    pub(super) fn within(&self) -> Vec<(usize, Expr)> {
        let mut found = Vec::new();
        for (n, class) in self.classes.iter().enumerate() {
            for (at, column) in class.iter().enumerate() {
                let first = class[..at].iter().find(|other| other.leaf == column.leaf);
                found.extend(first.map(|first| (column.leaf, self.equal(n, first, column))));
            }
        }
        found
    }

    /// Returns the implied `column = value` conditions. `alone` holds the own conditions of each of `leaves`. A column that they fix
    /// to a value, or that is a constant, implies the same value for the other columns of its class.
    ///
    /// A subquery would otherwise compute unneeded rows and might fail on them. A plain table gets no such condition, because the
    /// join looks up its rows.
    pub(super) fn implied(&self, leaves: &[(usize, Rel)], alone: &[Vec<Expr>]) -> Vec<(usize, Expr)> {
        let mut found = Vec::new();
        for (class, ty) in self.classes.iter().zip(&self.types) {
            for to in class.iter().filter(|column| super::table_of(&leaves[column.leaf].1).is_none()) {
                let is_partitioned = has_partitioned_table(&leaves[to.leaf].1);
                let fixing = |from: &Column| {
                    let (first, rel) = &leaves[from.leaf];
                    alone[from.leaf]
                        .iter()
                        .find_map(|condition| implied(condition, (from.place, to.place), *ty))
                        .or_else(|| implied_by_constant(rel, (from.place - first, to.place), *ty))
                        .or_else(|| {
                            implied_by_rows(
                                is_partitioned.then_some(rel)?,
                                (from.place - first, to.place),
                                *ty,
                            )
                        })
                };
                if fixing(to).is_none() {
                    found.extend(class.iter().find_map(fixing).map(|condition| (to.leaf, condition)));
                }
            }
        }
        found
    }

    /// Returns the join equalities between two sets of relations. The equalities within each set have already been applied.
    pub(super) fn between(&self, left: Set, right: Set) -> Vec<Expr> {
        let find =
            |class: &[Column], set: Set| class.iter().find(|column| set & 1 << column.leaf != 0).copied();
        let pairs = self.classes.iter().enumerate();
        pairs
            .filter_map(|(n, class)| Some(self.equal(n, &find(class, left)?, &find(class, right)?)))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn equal(a: usize, b: usize, ty: SqlType) -> Expr {
        Expr::Compare(Comparison::Eq, ty, Box::new((Expr::Column(a), Expr::Column(b))))
    }

    /// Builds the classes for relations of ten columns each.
    fn classes(conditions: &[Expr]) -> (EquivalenceClasses, Vec<bool>) {
        let mut classes = EquivalenceClasses::default();
        let taken = conditions.iter().map(|on| classes.take(on, &|place| place / 10)).collect();
        (classes, taken)
    }

    #[test]
    fn what_equals_the_same_is_equal() {
        let (classes, taken) = classes(&[equal(1, 11, SqlType::INT4), equal(21, 11, SqlType::INT4)]);
        assert_eq!(taken, [true, true]);
        assert_eq!(classes.between(0b001, 0b100), [equal(1, 21, SqlType::INT4)]);
        assert_eq!(classes.between(0b011, 0b100).len(), 1, "one condition is enough");
    }

    #[test]
    fn two_columns_of_a_relation_may_follow_to_be_equal() {
        let (classes, _) = classes(&[
            equal(1, 11, SqlType::INT4),
            equal(2, 21, SqlType::INT4),
            equal(11, 21, SqlType::INT4),
        ]);
        assert_eq!(classes.within(), [(0, equal(1, 2, SqlType::INT4))]);
        assert_eq!(classes.all().len(), 1);
    }

    #[test]
    fn columns_compared_as_other_types_are_kept_apart() {
        let (classes, taken) = classes(&[
            equal(1, 11, SqlType::INT4),
            equal(11, 21, SqlType::FLOAT8),
            equal(1, 2, SqlType::INT4),
        ]);
        assert_eq!(taken, [true, false, false]);
        assert!(classes.between(0b001, 0b100).is_empty());
    }
}
