//! Relations to be joined, and what ties them together: how many rows any of them give together. Pure.

/// A set of relations, a bit each.
pub(super) type Set = u64;

/// A relation.
#[derive(Debug, Clone)]
pub(super) struct Leaf {
    /// Its rows that pass its own conditions, and what these cost.
    pub(super) rows: f64,
    pub(super) cost: f64,
    /// Of a table: all of its rows.
    pub(super) of: Option<f64>,
    /// What a unique key of it equals, class by class.
    pub(super) unique: Vec<Vec<usize>>,
    /// Ways to look its rows up.
    pub(super) lookups: Vec<Lookup>,
}

/// An index that leads into a table from other relations.
#[derive(Debug, Clone, Copy)]
pub(super) struct Lookup {
    /// These have to be there.
    pub(super) from: Set,
    /// The share of the table's rows that one value leads to.
    pub(super) share: f64,
}

/// Columns that equal each other.
#[derive(Debug, Clone, Default)]
pub(super) struct Class {
    /// Relations that have one, and how many values it has there.
    pub(super) members: Vec<(usize, f64)>,
}

/// Any other condition on several relations.
#[derive(Debug, Clone, Copy)]
pub(super) struct Edge {
    pub(super) on: Set,
    pub(super) share: f64,
    /// It says that something of some equals something of the others: these relations are on its sides.
    pub(super) sides: Option<(Set, Set)>,
}

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Graph {
    pub(super) leaves: Vec<Leaf>,
    pub(super) classes: Vec<Class>,
    pub(super) edges: Vec<Edge>,
}

/// The relations of a set.
pub(super) fn members(set: Set) -> impl Iterator<Item = usize> {
    (0..Set::BITS as usize).filter(move |n| set & 1 << n != 0)
}

impl Graph {
    /// Whether something of `a` equals something of `b`.
    pub(super) fn is_equal(&self, a: Set, b: Set) -> bool {
        let has = |class: &Class, set: Set| class.members.iter().any(|(leaf, _)| set & 1 << leaf != 0);
        self.classes.iter().any(|class| has(class, a) && has(class, b))
            || self.edges.iter().any(|edge| match edge.sides {
                Some((x, y)) => (x & !a == 0 && y & !b == 0) || (x & !b == 0 && y & !a == 0),
                None => false,
            })
    }

    /// Whether a condition ties them together.
    pub(super) fn is_tied(&self, a: Set, b: Set) -> bool {
        self.is_equal(a, b) || self.edges.iter().any(|edge| edge.on & a != 0 && edge.on & b != 0)
    }

    /// Rows of `rest` joined with one more relation, when `rest` alone has so many.
    pub(super) fn joined(&self, rest: Set, rows: f64, leaf: usize) -> f64 {
        let one = &self.leaves[leaf];
        // A key leads to one row at most, however its columns depend on each other.
        let key = self.key(rest, leaf);
        let mut share = key.and(one.of).map_or(1.0, |all| 1.0 / all.max(1.0));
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

    /// Rows of two sets joined, when each has so many.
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

    /// A unique key of a relation that equals columns of others.
    fn key(&self, rest: Set, leaf: usize) -> Option<&Vec<usize>> {
        let is_there =
            |class: &usize| self.classes[*class].members.iter().any(|(other, _)| rest & 1 << other != 0);
        self.leaves[leaf].unique.iter().find(|key| key.iter().all(is_there))
    }

    /// The relation by which the others' rows are counted on: best one that adds none.
    pub(super) fn last(&self, set: Set) -> usize {
        let rest = |leaf: usize| set & !(1 << leaf);
        let by_key = members(set).find(|leaf| self.key(rest(*leaf), *leaf).is_some());
        let tied = || members(set).filter(|leaf| self.is_tied(rest(*leaf), 1 << leaf)).last();
        by_key.or_else(tied).or_else(|| members(set).last()).unwrap_or(0)
    }
}
