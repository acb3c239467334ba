//! The join graph: relations, the conditions that connect them, and row count estimates for their joins. This module is pure.

/// A set of relations, as a bit mask.
pub(super) type Set = u64;

/// A base relation of the join graph.
#[derive(Debug, Clone)]
pub(super) struct Leaf {
    /// The estimated row count after the relation's own conditions.
    pub(super) rows: f64,
    /// The cost of producing those rows.
    pub(super) cost: f64,
    /// The total row count, if the relation is a table or a query over tables.
    pub(super) table_rows: Option<f64>,
    /// The relation's unique keys, each as the equivalence classes of its columns.
    pub(super) unique: Vec<Vec<usize>>,
    /// The indexes through which other relations can look up this one's rows.
    pub(super) lookups: Vec<Lookup>,
}

/// An index lookup into a table with values from other relations.
#[derive(Debug, Clone, Copy)]
pub(super) struct Lookup {
    /// The relations that must be joined first, because they supply the key values.
    pub(super) from: Set,
    /// The fraction of the table's rows that one lookup returns.
    pub(super) share: f64,
}

/// An equivalence class of columns.
#[derive(Debug, Clone, Default)]
pub(super) struct Class {
    /// The relations that have a column in the class, each with that column's number of distinct values.
    pub(super) members: Vec<(usize, f64)>,
}

/// A join condition that is not part of an equivalence class.
#[derive(Debug, Clone, Copy)]
pub(super) struct Edge {
    pub(super) on: Set,
    pub(super) share: f64,
    /// If the condition is an equality, the relations on each of its sides.
    pub(super) sides: Option<(Set, Set)>,
}

/// The relations of a join group and the conditions that connect them.
#[derive(Debug, Default)]
pub(super) struct Graph {
    pub(super) leaves: Vec<Leaf>,
    pub(super) classes: Vec<Class>,
    pub(super) edges: Vec<Edge>,
}

/// Iterates over the relations in a set.
pub(super) fn members(set: Set) -> impl Iterator<Item = usize> {
    (0..Set::BITS as usize).filter(move |n| set & 1 << n != 0)
}

impl Graph {
    /// Whether an equality connects the sets `a` and `b`.
    pub(super) fn has_equality(&self, a: Set, b: Set) -> bool {
        let has = |class: &Class, set: Set| class.members.iter().any(|(leaf, _)| set & 1 << leaf != 0);
        self.classes.iter().any(|class| has(class, a) && has(class, b))
            || self.edges.iter().any(|edge| match edge.sides {
                Some((x, y)) => (x & !a == 0 && y & !b == 0) || (x & !b == 0 && y & !a == 0),
                None => false,
            })
    }

    /// Whether any join condition connects the sets `a` and `b`.
    pub(super) fn is_connected(&self, a: Set, b: Set) -> bool {
        self.has_equality(a, b) || self.edges.iter().any(|edge| edge.on & a != 0 && edge.on & b != 0)
    }

    /// Estimates the rows of the set `rest`, which has `rows` rows, joined with the relation `leaf`.
    pub(super) fn joined(&self, rest: Set, rows: f64, leaf: usize) -> f64 {
        let one = &self.leaves[leaf];
        // A unique key matches at most one row, however its columns are correlated.
        let key = self.key(rest, leaf);
        let mut share = key.and(one.table_rows).map_or(1.0, |all| 1.0 / all.max(1.0));
        let is_in_key = |class: usize| key.is_some_and(|key| key.contains(&class));
        for (_, class) in self.classes.iter().enumerate().filter(|(n, _)| !is_in_key(*n)) {
            let values = |(_, values): &(usize, f64)| *values;
            let own = class.members.iter().filter(|(n, _)| *n == leaf).map(values).next();
            let others = class.members.iter().filter(|(n, _)| rest & 1 << n != 0).map(values);
            if let (Some(own), Some(others)) = (own, others.reduce(f64::min)) {
                share /= own.min(one.rows).max(others.min(rows)).max(1.0);
            }
        }
        for edge in &self.edges {
            let is_new = edge.on & 1 << leaf != 0 && edge.on & !(rest | 1 << leaf) == 0;
            share *= if is_new { edge.share } else { 1.0 };
        }
        (rows * one.rows * share).max(1.0)
    }

    /// Estimates the rows of the join of two sets, given the row count of each.
    pub(super) fn together(&self, (a, rows_a): (Set, f64), (b, rows_b): (Set, f64)) -> f64 {
        for (one, rest, rows) in [(b, a, rows_a), (a, b, rows_b)] {
            if one.count_ones() == 1 {
                return self.joined(rest, rows, one.trailing_zeros() as usize);
            }
        }
        let mut share = 1.0;
        for class in &self.classes {
            let least = |set: Set| {
                let inside = class.members.iter().filter(|(leaf, _)| set & 1 << leaf != 0);
                inside.map(|(_, values)| *values).reduce(f64::min)
            };
            if let (Some(a), Some(b)) = (least(a), least(b)) {
                share /= a.min(rows_a).max(b.min(rows_b)).max(1.0);
            }
        }
        let is_new = |edge: &&Edge| edge.on & !(a | b) == 0 && edge.on & !a != 0 && edge.on & !b != 0;
        share *= self.edges.iter().filter(is_new).map(|edge| edge.share).product::<f64>();
        (rows_a * rows_b * share).max(1.0)
    }

    /// Returns a unique key of `leaf` whose columns all equal columns of the set `rest`.
    fn key(&self, rest: Set, leaf: usize) -> Option<&Vec<usize>> {
        let is_there =
            |class: &usize| self.classes[*class].members.iter().any(|(other, _)| rest & 1 << other != 0);
        self.leaves[leaf].unique.iter().find(|key| key.iter().all(is_there))
    }

    /// Picks the relation to add last when estimating a set's rows, preferably one joined by a unique key, which adds no rows.
    pub(super) fn last(&self, set: Set) -> usize {
        let rest = |leaf: usize| set & !(1 << leaf);
        let by_key = members(set).find(|leaf| self.key(rest(*leaf), *leaf).is_some());
        let tied = || members(set).filter(|leaf| self.is_connected(rest(*leaf), 1 << leaf)).last();
        by_key.or_else(tied).or_else(|| members(set).last()).unwrap_or(0)
    }
}
