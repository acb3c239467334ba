//! Orders the joins of a query that reads system relations. This module is pure.
//!
//! Clients rely on the row order that PostgreSQL happens to produce, such as a table's columns by number. The join tree is
//! therefore left-deep, and departs from the written order only where that allows a key lookup.

use super::super::estimate::{BUILD, COMPARE, EMIT, LOOKUP, PROBE};
use super::graph::{Graph, Set};
use super::search::Tree;

/// The number of relations that are tried as the start of the join order, in addition to the one that is written first.
const STARTS: usize = 4;
/// The first relation in FROM starts the join order, unless starting elsewhere reduces the cost to less than
/// this fraction.
const GAIN: f64 = 0.7;
/// A relation is postponed if joining other relations first would allow a key lookup that is more than this many times as
/// selective as any that is possible now.
const BETTER_KEY: f64 = 10.0;
/// A relation with at most this many rows is never postponed for a better key lookup. A join condition without a key lookup is
/// also assumed to match at most this many rows for each left row.
const FEW_ROWS: f64 = 10.0;

/// Returns the join tree for a graph, which must have at least one relation.
pub(super) fn order(graph: &Graph) -> Tree {
    let mut starts: Vec<usize> = (1..graph.leaves.len()).collect();
    starts.sort_by(|a, b| graph.leaves[*a].cost.total_cmp(&graph.leaves[*b].cost));
    let (cost, written) = starting_with(graph, 0);
    let others = starts.into_iter().take(STARTS).map(|first| starting_with(graph, first));
    let best = others.filter(|(other, _)| *other < GAIN * cost).min_by(|a, b| a.0.total_cmp(&b.0));
    best.map_or(written, |(_, tree)| tree)
}

/// Returns the cost and the tree of the order that starts with the relation `first`.
fn starting_with(graph: &Graph, first: usize) -> (f64, Tree) {
    let mut rest: Vec<usize> = (0..graph.leaves.len()).filter(|n| *n != first).collect();
    let (mut tree, mut set): (Tree, Set) = (Tree::Leaf(first), 1 << first);
    let (mut rows, mut cost) = (graph.leaves[first].rows, graph.leaves[first].cost);
    while !rest.is_empty() {
        let next = rest.remove(next_position(graph, set, &rest));
        let leaf = &graph.leaves[next];
        let per_row = if graph.has_equality(set, 1 << next) { PROBE } else { leaf.rows * COMPARE };
        let hashed = leaf.cost + leaf.rows * BUILD + rows * per_row;
        (rows, cost) = match best_share(graph, set, next) {
            Some(share) => {
                let each = LOOKUP + share * leaf.table_rows.map_or(leaf.cost, |all| all * LOOKUP);
                (rows * (leaf.rows * share).max(1.0), cost + hashed.min(rows * each))
            }
            None if is_joinable(graph, set, next) => {
                (graph.joined(set, rows, next).min(rows * FEW_ROWS), cost + hashed)
            }
            None => (rows * leaf.rows, cost + hashed),
        };
        cost += rows * EMIT;
        set |= 1 << next;
        tree = Tree::Join(Box::new(tree), Box::new(Tree::Leaf(next)));
    }
    (cost, tree)
}

/// Whether a join condition becomes applicable when the relation `leaf` is joined with the relations in
/// `set`.
fn is_joinable(graph: &Graph, set: Set, leaf: usize) -> bool {
    let completes = |on: Set| on & 1 << leaf != 0 && on & !(set | 1 << leaf) == 0;
    graph.has_equality(set, 1 << leaf) || graph.edges.iter().any(|edge| completes(edge.on))
}

/// Returns the fraction of the rows of `leaf` that its most selective key lookup reads, given key values from
/// the relations in `set`.
fn best_share(graph: &Graph, set: Set, leaf: usize) -> Option<f64> {
    let usable = graph.leaves[leaf].lookups.iter().filter(|lookup| lookup.from & !set == 0);
    usable.map(|lookup| lookup.share).reduce(f64::min)
}

/// Returns the position in `rest` of the relation to join with `set` next. Four criteria are tried, from the most to the least
/// desirable. The first relation in the written order that meets the current criterion wins.
fn next_position(graph: &Graph, set: Set, rest: &[usize]) -> usize {
    let share = |leaf: usize| best_share(graph, set, leaf);
    let is_connected = |leaf: usize| is_joinable(graph, set, leaf);
    // A lookup that finds at most one row cannot change the row order, and its columns may allow further key lookups.
    let adds_no_rows = |leaf: usize| share(leaf).is_some_and(|share| graph.leaves[leaf].rows * share <= 1.0);
    let is_ready = |leaf: usize| {
        let has_good_key = best_share(graph, Set::MAX, leaf)
            .is_none_or(|best| share(leaf).is_some_and(|share| share <= BETTER_KEY * best));
        is_connected(leaf) && (has_good_key || graph.leaves[leaf].rows <= FEW_ROWS)
    };
    let has_key = |leaf: usize| share(leaf).is_some();
    let tests: [&dyn Fn(usize) -> bool; 4] = [&adds_no_rows, &is_ready, &has_key, &is_connected];
    tests.iter().find_map(|test| rest.iter().position(|leaf| test(*leaf))).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::super::graph::{Class, Leaf, Lookup};
    use super::*;

    /// Builds a graph from each relation's row count and the pairs that an equality connects.
    fn graph(rows: &[f64], pairs: &[(usize, usize)]) -> Graph {
        let leaf = |rows: &f64| Leaf {
            rows: *rows,
            cost: rows * 0.1,
            table_rows: None,
            unique: Vec::new(),
            lookups: Vec::new(),
        };
        let class = |(a, b): &(usize, usize)| Class { members: vec![(*a, rows[*a]), (*b, rows[*b])] };
        Graph {
            leaves: rows.iter().map(leaf).collect(),
            classes: pairs.iter().map(class).collect(),
            edges: Vec::new(),
        }
    }

    fn leaves(tree: &Tree) -> Vec<usize> {
        match tree {
            Tree::Leaf(n) => vec![*n],
            Tree::Join(left, right) => [leaves(left), leaves(right)].concat(),
        }
    }

    #[test]
    fn without_keys_the_written_order_changes_only_to_avoid_a_cross_join() {
        assert_eq!(leaves(&order(&graph(&[10.0; 4], &[(0, 1), (0, 3), (2, 3)]))), [0, 1, 3, 2]);
    }

    #[test]
    fn a_relation_that_is_found_by_key_comes_first() {
        // The relations stand for `pg_attribute`, `pg_type` and one row of `pg_class`.
        let mut graph = graph(&[10_000.0, 2000.0, 1.0], &[(0, 1), (0, 2)]);
        graph.leaves[0].lookups = vec![Lookup { from: 0b100, share: 0.001 }];
        graph.leaves[1].lookups = vec![Lookup { from: 0b001, share: 0.0005 }];
        assert_eq!(leaves(&order(&graph)), [2, 0, 1]);
    }
}
