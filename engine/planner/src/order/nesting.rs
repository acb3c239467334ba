//! Splits a join group that has too many relations for one search.

use std::collections::VecDeque;

use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel};

use super::{JoinGroup, Set};

/// The maximum number of relations in a search, because each takes one bit of a `Set`.
const RELATIONS_MAX: usize = Set::BITS as usize;

impl JoinGroup {
    /// Replaces relations by their join until at most [`RELATIONS_MAX`] remain. That join is ordered as a group of its own. The
    /// columns are renumbered, also in `outputs`.
    pub(super) fn nest_excess(&mut self, outputs: &mut [Expr]) {
        if self.leaves.len() <= RELATIONS_MAX {
            return;
        }
        let (order, nested) = (self.connected_order(), self.leaves.len() - RELATIONS_MAX + 1);
        let mut leaves: Vec<_> = std::mem::take(&mut self.leaves).into_iter().map(Some).collect();
        let (mut places, mut next) = (vec![0; self.width], 0);
        for (position, (first, mut rel)) in order.into_iter().filter_map(|n| leaves[n].take()).enumerate() {
            let (mut start, width) = (next, rel.width());
            (0..width).for_each(|n| places[first + n] = next + n);
            next += width;
            if position < nested
                && let Some((_, left)) = self.leaves.pop()
            {
                let (left, right) = (Box::new(left), Box::new(rel));
                (start, rel) = (0, Rel::Join { kind: JoinKind::Inner, left, right, on: None });
            }
            self.leaves.push((start, rel));
        }
        self.conditions.iter_mut().chain(outputs).for_each(|expr| expr.shift_columns(&|n| places[n]));
    }

    /// Orders the relations so that a condition connects each with an earlier one wherever possible, which spares the nested join
    /// a cross product. A relation with a condition of its own comes first.
    fn connected_order(&self) -> Vec<usize> {
        let count = self.leaves.len();
        let (mut neighbours, mut filtered) = (vec![Vec::new(); count], Vec::new());
        for condition in &self.conditions {
            let mut read = Vec::new();
            condition.collect_columns(&mut read);
            read.iter_mut().for_each(|n| *n = self.leaves.partition_point(|(first, _)| *first <= *n) - 1);
            read.sort_unstable();
            read.dedup();
            filtered.extend(read.first().filter(|_| read.len() == 1).copied());
            for pair in read.windows(2) {
                neighbours[pair[0]].push(pair[1]);
                neighbours[pair[1]].push(pair[0]);
            }
        }
        let (mut order, mut is_placed) = (Vec::with_capacity(count), vec![false; count]);
        for start in filtered.into_iter().chain(0..count) {
            let mut waiting = VecDeque::from([start]);
            while let Some(leaf) = waiting.pop_front() {
                if !std::mem::replace(&mut is_placed[leaf], true) {
                    order.push(leaf);
                    waiting.extend(neighbours[leaf].iter().copied());
                }
            }
        }
        order
    }
}
