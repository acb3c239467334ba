//! Columns of different relations that equal each other. What two conditions say of three columns ties each of them to both others, so
//! any two may be joined first.

use sextant_values::SqlType;

use super::Set;
use crate::expr::{Comparison, Expr};
use crate::plan::pushdown::implied;

/// A column of the group, and its relation.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Column {
    pub(super) leaf: usize,
    pub(super) place: usize,
}

/// See the module. All columns of a class are compared as one type.
#[derive(Debug, Default)]
pub(super) struct Classes {
    classes: Vec<Vec<Column>>,
    types: Vec<SqlType>,
}

impl Classes {
    /// Takes a condition that says that columns of two relations are equal; false for any other.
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

    /// The class of a column.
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

    /// What follows for columns of one relation.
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

    /// The values that follow for columns of the `wanted` relations, where a condition in `alone` fixes another column of their class.
    pub(super) fn implied(&self, alone: &[Vec<Expr>], wanted: &dyn Fn(usize) -> bool) -> Vec<(usize, Expr)> {
        let mut found = Vec::new();
        for (class, ty) in self.classes.iter().zip(&self.types) {
            for to in class.iter().filter(|column| wanted(column.leaf)) {
                let fixing = |from: &Column| {
                    alone[from.leaf]
                        .iter()
                        .find_map(|condition| implied(condition, (from.place, to.place), *ty))
                };
                if fixing(to).is_none() {
                    found.extend(class.iter().find_map(fixing).map(|condition| (to.leaf, condition)));
                }
            }
        }
        found
    }

    /// What ties two sets of relations together. Within each of them everything that follows was asked before.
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

    /// Relations of ten columns each.
    fn classes(conditions: &[Expr]) -> (Classes, Vec<bool>) {
        let mut classes = Classes::default();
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
