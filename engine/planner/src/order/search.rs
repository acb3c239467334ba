//! Finds the cheapest join order. Up to ten relations are searched exhaustively by dynamic programming. Larger joins greedily join
//! the pair with the fewest result rows. This module is pure.

use std::collections::HashMap;

use super::super::estimate::{BUILD, COMPARE, EMIT, LOOKUP, PROBE, max_lookup_rows};
use super::graph::{Graph, Set, members};

/// The maximum number of relations for an exhaustive search.
const EXHAUSTIVE_MAX: usize = 10;
/// How much more it counts to hash a join's result than a single relation. That result is often far larger than its estimate,
/// and would then spill.
const HASHED_JOIN_RISK: f64 = 2.0;

/// A join tree. In each join, the first input is the outer side. The second is the inner side, which is
/// hashed or searched by index.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Tree {
    Leaf(usize),
    Join(Box<Tree>, Box<Tree>),
}

/// The cheapest known join of a set of relations.
#[derive(Debug, Clone, Copy)]
struct Best {
    rows: f64,
    cost: f64,
    /// The two inputs of the join, both empty for a single relation.
    sides: (Set, Set),
}

struct Search<'g> {
    graph: &'g Graph,
    rows: HashMap<Set, f64>,
    best: HashMap<Set, Best>,
}

/// Returns the best join tree for a graph, which must have at least one relation.
pub(super) fn search(graph: &Graph) -> Tree {
    let count = graph.leaves.len();
    let mut search = Search { graph, rows: HashMap::new(), best: HashMap::new() };
    for (n, leaf) in graph.leaves.iter().enumerate() {
        search.best.insert(1 << n, Best { rows: leaf.rows, cost: leaf.cost, sides: (0, 0) });
    }
    let all = Set::MAX >> (Set::BITS as usize - count);
    if count <= EXHAUSTIVE_MAX {
        search.all_ways(all)
    } else {
        search.greedy(count)
    }
    search.tree(all)
}

/// Returns the join tree with the relation `first` as the outermost input, whose rows stream through all joins. The others follow
/// in the written order, but one with no condition on the earlier ones is postponed to avoid a cross join.
pub(super) fn starting_with(graph: &Graph, first: usize) -> Tree {
    let mut rest: Vec<usize> = (0..graph.leaves.len()).filter(|leaf| *leaf != first).collect();
    let (mut tree, mut set): (Tree, Set) = (Tree::Leaf(first), 1 << first);
    while !rest.is_empty() {
        let tied = rest.iter().position(|leaf| graph.is_connected(set, 1 << leaf));
        let next = rest.remove(tied.unwrap_or(0));
        set |= 1 << next;
        tree = Tree::Join(Box::new(tree), Box::new(Tree::Leaf(next)));
    }
    tree
}

impl Search<'_> {
    fn rows(&mut self, set: Set) -> f64 {
        if let Some(rows) = self.rows.get(&set) {
            return *rows;
        }
        let last = self.graph.last(set);
        let rest = set & !(1 << last);
        let rows = match rest {
            0 => self.graph.leaves[last].rows,
            _ => {
                let before = self.rows(rest);
                self.graph.joined(rest, before, last)
            }
        };
        self.rows.insert(set, rows);
        rows
    }

    fn all_ways(&mut self, all: Set) {
        for set in (1..=all).filter(|set| set.count_ones() > 1) {
            // Cross joins are used only if there is no other way.
            if !self.split(set) && set == all {
                self.components(all);
            }
        }
    }

    /// Finds the cheapest join for a set. Returns false if the set cannot be split into two connected parts.
    fn split(&mut self, set: Set) -> bool {
        let mut left = (set - 1) & set;
        while left > 0 {
            let right = set & !left;
            if let (Some(a), Some(b)) = (self.best.get(&left).copied(), self.best.get(&right).copied())
                && self.graph.is_connected(left, right)
            {
                let rows = self.rows(set);
                let cost = self.cost((left, a), (right, b), rows);
                if self.best.get(&set).is_none_or(|best| cost < best.cost) {
                    self.best.insert(set, Best { rows, cost, sides: (left, right) });
                }
            }
            left = (left - 1) & set;
        }
        self.best.contains_key(&set)
    }

    /// Cross-joins the connected components of the graph, smallest first.
    fn components(&mut self, all: Set) {
        let mut parts: Vec<Set> = Vec::new();
        for leaf in members(all) {
            let (mut part, mut apart) = (1 << leaf, Vec::new());
            for other in parts {
                if self.graph.is_connected(part, other) { part |= other } else { apart.push(other) }
            }
            apart.push(part);
            parts = apart;
        }
        while parts.len() > 1 {
            parts.sort_by(|a, b| self.best[b].rows.total_cmp(&self.best[a].rows));
            let (Some(a), Some(b)) = (parts.pop(), parts.pop()) else { return };
            self.join(a, b, self.best[&a].rows * self.best[&b].rows);
            parts.push(a | b);
        }
    }

    /// Joins two sets, choosing the cheaper of the two input orders.
    fn join(&mut self, a: Set, b: Set, rows: f64) {
        for (left, right) in [(a, b), (b, a)] {
            let cost = self.cost((left, self.best[&left]), (right, self.best[&right]), rows);
            if self.best.get(&(a | b)).is_none_or(|best| cost < best.cost) {
                self.best.insert(a | b, Best { rows, cost, sides: (left, right) });
            }
        }
    }

    fn greedy(&mut self, count: usize) {
        let mut parts: Vec<Set> = (0..count).map(|n| 1 << n).collect();
        while parts.len() > 1 {
            let mut found: Option<(bool, f64, usize, usize)> = None;
            for a in 0..parts.len() {
                for b in a + 1..parts.len() {
                    let is_apart = !self.graph.is_connected(parts[a], parts[b]);
                    if is_apart && found.is_some_and(|(is_apart, ..)| !is_apart) {
                        continue;
                    }
                    let [x, y] = [parts[a], parts[b]].map(|part| (part, self.best[&part].rows));
                    let rows = self.graph.together(x, y);
                    if found.is_none_or(|(apart, least, ..)| (is_apart, rows) < (apart, least)) {
                        found = Some((is_apart, rows, a, b));
                    }
                }
            }
            let Some((_, rows, a, b)) = found else { return };
            self.join(parts[a], parts[b], rows);
            parts[a] |= parts[b];
            parts.swap_remove(b);
        }
    }

    /// Returns the cost of joining two sets. See the executor's `join` module for the algorithms.
    fn cost(&self, (left, a): (Set, Best), (right, b): (Set, Best), rows: f64) -> f64 {
        let out = rows * EMIT;
        if right.count_ones() == 1 {
            let leaf = &self.graph.leaves[right.trailing_zeros() as usize];
            let lookup = leaf.lookups.iter().filter(|lookup| lookup.from & !left == 0);
            let share = lookup.map(|lookup| lookup.share).reduce(f64::min);
            if let (Some(share), Some(all)) = (share, leaf.table_rows)
                && (a.rows <= max_lookup_rows(all, share * all, true)
                    || !self.graph.has_equality(left, right))
            {
                return a.cost + a.rows * LOOKUP * (1.0 + share * all) + out;
            }
        }
        let met = match self.graph.has_equality(left, right) {
            true => a.rows * PROBE,
            false => a.rows * b.rows * COMPARE,
        };
        let risk = if left.count_ones() == 1 && right.count_ones() > 1 { HASHED_JOIN_RISK } else { 1.0 };
        a.cost + b.cost + b.rows * BUILD * risk + met + out
    }

    fn tree(&self, set: Set) -> Tree {
        match self.best.get(&set).map(|best| best.sides) {
            Some((left, right)) if left != 0 => {
                Tree::Join(Box::new(self.tree(left)), Box::new(self.tree(right)))
            }
            _ => Tree::Leaf(set.trailing_zeros() as usize),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::graph::{Class, Leaf, Lookup};
    use super::*;

    fn leaf(rows: f64, of: f64) -> Leaf {
        Leaf { rows, cost: of * 0.02, table_rows: Some(of), unique: Vec::new(), lookups: Vec::new() }
    }

    /// Builds a graph in which relation `n` joins relation `n + 1`.
    fn chain(rows: &[f64]) -> Graph {
        let classes = (1..rows.len()).map(|n| Class { members: vec![(n - 1, rows[n - 1]), (n, rows[n])] });
        Graph {
            leaves: rows.iter().map(|rows| leaf(*rows, *rows)).collect(),
            classes: classes.collect(),
            edges: Vec::new(),
        }
    }

    fn leaves(tree: &Tree, out: &mut Vec<usize>) {
        match tree {
            Tree::Leaf(n) => out.push(*n),
            Tree::Join(left, right) => {
                leaves(left, out);
                leaves(right, out);
            }
        }
    }

    #[test]
    fn the_smaller_side_is_held_in_memory() {
        let large_first = search(&chain(&[100_000.0, 10.0]));
        let small_first = search(&chain(&[10.0, 100_000.0]));
        let join = |a, b| Tree::Join(Box::new(Tree::Leaf(a)), Box::new(Tree::Leaf(b)));
        assert_eq!((large_first, small_first), (join(0, 1), join(1, 0)));
    }

    #[test]
    fn a_table_is_hashed_rather_than_a_join_of_nearly_its_size() {
        let mut graph = chain(&[300.0, 500_000.0, 10_000.0]);
        graph.classes[0].members = vec![(0, 20_000.0), (1, 20_000.0)];
        graph.classes[1].members = vec![(1, 10_000.0), (2, 10_000.0)];
        let mut found = Vec::new();
        leaves(&search(&graph), &mut found);
        assert_eq!((graph.joined(0b001, 300.0, 1), found), (7_500.0, vec![1, 0, 2]));
    }

    #[test]
    fn few_rows_look_theirs_up() {
        let mut graph = chain(&[10.0, 100_000.0]);
        graph.leaves[1].lookups = vec![Lookup { from: 1, share: 1e-5 }];
        assert_eq!(search(&graph), Tree::Join(Box::new(Tree::Leaf(0)), Box::new(Tree::Leaf(1))));
    }

    #[test]
    fn a_key_adds_no_rows() {
        let mut graph = chain(&[50_000.0, 1000.0]);
        graph.leaves[1].unique = vec![vec![0]];
        graph.leaves[1].rows = 100.0;
        assert_eq!(graph.joined(1, 50_000.0, 1), 5_000.0);
    }

    #[test]
    fn what_ties_beside_a_key_counts() {
        let mut graph = chain(&[100_000.0, 1000.0, 25.0]);
        graph.leaves[1].unique = vec![vec![0]];
        graph.classes[1].members = vec![(1, 25.0), (2, 25.0)];
        graph.leaves[2].rows = 2.0;
        // The estimate is the same whichever relation is joined last.
        let apart = graph.joined(0b001, 100_000.0, 2);
        assert_eq!(apart, 200_000.0);
        assert_eq!(graph.joined(0b101, apart, 1).round(), 8_000.0);
        assert_eq!(graph.joined(0b011, 100_000.0, 2).round(), 8_000.0);
    }

    #[test]
    fn the_written_order_gives_way_to_ties_alone() {
        let mut graph = chain(&[10.0, 10.0, 10.0, 10.0]);
        // Relation 0 joins 1, 2 joins 3, and 3 joins 0.
        graph.classes[1].members = vec![(0, 10.0), (3, 10.0)];
        let mut found = Vec::new();
        leaves(&starting_with(&graph, 0), &mut found);
        assert_eq!(found, [0, 1, 3, 2]);
    }

    #[test]
    fn every_relation_is_joined_once_however_many_there_are() {
        for count in [1usize, 2, 7, 10, 11, 30, 64] {
            let mut graph = chain(&(0..count).map(|n| 10.0 + n as f64).collect::<Vec<_>>());
            // Leave one relation without any join condition.
            graph.classes.truncate(count.saturating_sub(2));
            let mut found = Vec::new();
            leaves(&search(&graph), &mut found);
            found.sort_unstable();
            assert_eq!(found, (0..count).collect::<Vec<_>>());
        }
    }
}
