//! A static tree of boxes, with searches that can be interrupted.

use std::ops::Range;

use sextant_resources::{checkpoint, checkpoint_after, reserve};

use crate::Coord;

const LEAF_ITEMS: usize = 8;

/// A box in the plane.
#[derive(Debug, Clone, Copy)]
pub(super) struct Bounds {
    pub(super) low: [f64; 2],
    pub(super) high: [f64; 2],
}

impl Bounds {
    pub(super) const EMPTY: Bounds = Bounds { low: [f64::INFINITY; 2], high: [f64::NEG_INFINITY; 2] };

    pub(super) fn between(a: Coord, b: Coord) -> Bounds {
        Bounds { low: [a.x.min(b.x), a.y.min(b.y)], high: [a.x.max(b.x), a.y.max(b.y)] }
    }

    pub(super) fn around(path: &[Coord]) -> Bounds {
        path.iter().fold(Bounds::EMPTY, |all, at| all.union(Bounds::between(*at, *at)))
    }

    pub(super) fn union(self, other: Bounds) -> Bounds {
        Bounds {
            low: [self.low[0].min(other.low[0]), self.low[1].min(other.low[1])],
            high: [self.high[0].max(other.high[0]), self.high[1].max(other.high[1])],
        }
    }

    pub(super) fn intersects(&self, other: &Bounds) -> bool {
        (0..2).all(|axis| self.low[axis] <= other.high[axis] && other.low[axis] <= self.high[axis])
    }

    pub(super) fn extent(&self, axis: usize) -> f64 {
        self.high[axis] - self.low[axis]
    }

    pub(super) fn least_distance(&self, other: &Bounds) -> f64 {
        let [dx, dy] = [0, 1]
            .map(|axis| (self.low[axis] - other.high[axis]).max(other.low[axis] - self.high[axis]).max(0.0));
        (dx * dx + dy * dy).sqrt()
    }

    pub(super) fn greatest_distance(&self, other: &Bounds) -> f64 {
        let [dx, dy] =
            [0, 1].map(|axis| (self.high[axis] - other.low[axis]).max(other.high[axis] - self.low[axis]));
        (dx * dx + dy * dy).sqrt()
    }
}

#[derive(Debug)]
struct Node {
    bounds: Bounds,
    items: Range<usize>,
    /// The position of the second child, or zero in a leaf. The first child follows its parent.
    second: usize,
}

/// Items are known by their positions in the input.
#[derive(Debug)]
pub(super) struct Tree {
    items: Vec<(Bounds, usize)>,
    nodes: Vec<Node>,
}

/// The best pair of items so far.
#[derive(Debug, Clone, Copy, PartialEq, PartialOrd)]
pub(super) struct Best {
    pub(super) cost: f64,
    pub(super) items: (usize, usize),
}

/// What [`Tree::best_pair`] minimizes.
pub(super) struct Goal<'g> {
    /// A lower bound of the cost of two items within these boxes.
    pub(super) bound: fn(&Bounds, &Bounds) -> f64,
    pub(super) cost: &'g dyn Fn(usize, usize) -> f64,
    /// A cost that ends the search.
    pub(super) enough: f64,
}

impl Tree {
    pub(super) fn new(boxes: Vec<Bounds>) -> Tree {
        reserve(boxes.len() * 2 * size_of::<Node>());
        let mut tree = Tree { items: boxes.into_iter().zip(0..).collect(), nodes: Vec::new() };
        tree.build(0..tree.items.len());
        tree
    }

    fn build(&mut self, range: Range<usize>) {
        let items = &mut self.items[range.clone()];
        checkpoint_after(size_of_val(items));
        let bounds = items.iter().fold(Bounds::EMPTY, |all, item| all.union(item.0));
        let own = self.nodes.len();
        self.nodes.push(Node { bounds, items: range.clone(), second: 0 });
        if items.len() > LEAF_ITEMS {
            let centre = |item: &(Bounds, usize), axis: usize| item.0.low[axis] + item.0.high[axis];
            let centres = items.iter().map(|item| [centre(item, 0), centre(item, 1)]);
            let spread = centres.fold(Bounds::EMPTY, |all, at| all.union(Bounds { low: at, high: at }));
            let (axis, half) = (usize::from(spread.extent(1) > spread.extent(0)), items.len() / 2);
            items.select_nth_unstable_by(half, |a, b| centre(a, axis).total_cmp(&centre(b, axis)));
            self.build(range.start..range.start + half);
            self.nodes[own].second = self.nodes.len();
            self.build(range.start + half..range.end);
        }
    }

    /// Returns all items, with near ones near each other.
    pub(super) fn order(&self) -> impl Iterator<Item = usize> {
        self.items.iter().map(|item| item.1)
    }

    /// Whether `test` holds for an item whose box intersects `bounds`.
    pub(super) fn any(&self, bounds: &Bounds, test: &mut dyn FnMut(usize) -> bool) -> bool {
        self.any_below(0, bounds, test)
    }

    pub(super) fn for_each(&self, bounds: &Bounds, visit: &mut dyn FnMut(usize)) {
        self.any_below(0, bounds, &mut |item| {
            visit(item);
            false
        });
    }

    fn any_below(&self, position: usize, bounds: &Bounds, test: &mut dyn FnMut(usize) -> bool) -> bool {
        let node = &self.nodes[position];
        if !node.bounds.intersects(bounds) {
            return false;
        }
        if node.second == 0 {
            checkpoint();
            return self.items[node.items.clone()]
                .iter()
                .any(|item| item.0.intersects(bounds) && test(item.1));
        }
        self.any_below(position + 1, bounds, test) || self.any_below(node.second, bounds, test)
    }

    /// Returns the pair of an own and another item with the least cost, and of several such pairs the first.
    pub(super) fn best_pair(&self, other: &Tree, goal: &Goal<'_>) -> Option<Best> {
        let mut best = Best { cost: f64::INFINITY, items: (usize::MAX, usize::MAX) };
        self.improve(other, (0, 0), goal, &mut best);
        (best.items.0 != usize::MAX).then_some(best)
    }

    fn improve(&self, other: &Tree, (own, theirs): (usize, usize), goal: &Goal<'_>, best: &mut Best) {
        let (a, b) = (&self.nodes[own], &other.nodes[theirs]);
        if a.second == 0 && b.second == 0 {
            checkpoint();
            for (own_box, i) in &self.items[a.items.clone()] {
                for (their_box, j) in &other.items[b.items.clone()] {
                    if (goal.bound)(own_box, their_box) <= best.cost {
                        let candidate = Best { cost: (goal.cost)(*i, *j), items: (*i, *j) };
                        if candidate < *best {
                            *best = candidate;
                        }
                    }
                }
            }
            return;
        }
        let halves = if a.items.len() > b.items.len() {
            [(own + 1, theirs), (a.second, theirs)]
        } else {
            [(own, theirs + 1), (own, b.second)]
        };
        let [first, second] =
            halves.map(|pair| ((goal.bound)(&self.nodes[pair.0].bounds, &other.nodes[pair.1].bounds), pair));
        for (bound, pair) in if second.0 < first.0 { [second, first] } else { [first, second] } {
            if bound <= best.cost && best.cost > goal.enough {
                self.improve(other, pair, goal, best);
            }
        }
    }
}
