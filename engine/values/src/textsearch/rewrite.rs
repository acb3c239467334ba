//! `ts_rewrite`: replaces a subquery of a tsquery with another query.
//!
//! The operands of `&` and `|` are sorted, so that a subquery matches regardless of operand order. The sort uses PostgreSQL's
//! order, by word checksum, because the order is visible in the result.

use std::cmp::Ordering;

use super::query::{DEPTH_MAX, too_deep};
use super::{Node, QueryOperand, TsQuery};
use crate::{SqlError, SqlResult, sqlstate};

/// The maximum number of operands and operators that a rewrite may add to a query.
const ADDED_MAX: usize = 1 << 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Operator {
    Not,
    All,
    Any,
    Phrase,
}

/// A query node in sortable form, with its operands from right to left. A phrase has two operands and a distance.
#[derive(Debug, Clone)]
enum Tree {
    Word(i32, QueryOperand),
    Operation(Operator, u16, Vec<Tree>),
    /// A substituted subquery, which is not searched again.
    Substituted(Node),
}

/// Computes PostgreSQL's legacy CRC-32 of a word, which uses the reflected table with the non-reflected algorithm.
fn checksum(word: &str) -> i32 {
    let entry = |n: u32| (0..8).fold(n, |n, _| if n & 1 == 0 { n >> 1 } else { n >> 1 ^ 0xedb8_8320 });
    !word.bytes().fold(u32::MAX, |crc, byte| entry(crc >> 24 ^ u32::from(byte)) ^ crc << 8) as i32
}

impl Tree {
    /// Converts a node at nesting level `depth` to its sorted form.
    fn of(node: &Node, depth: usize) -> SqlResult<Tree> {
        let below = depth + if let Node::Phrase(parts) = node { parts.len() } else { 1 };
        if below > 2 * DEPTH_MAX {
            return Err(too_deep());
        }
        let (operator, parts) = match node {
            Node::Word(word) => return Ok(Tree::Word(checksum(&word.text), word.clone())),
            Node::Not(part) => (Operator::Not, std::slice::from_ref(&**part)),
            Node::All(parts) => (Operator::All, &parts[..]),
            Node::Any(parts) => (Operator::Any, &parts[..]),
            Node::Phrase(parts) => {
                let mut left = None;
                for (distance, part) in parts {
                    let right = Tree::of(part, below)?;
                    left = Some(match left {
                        Some(left) => Tree::Operation(Operator::Phrase, *distance, vec![right, left]),
                        None => right,
                    });
                }
                return left
                    .ok_or_else(|| SqlError::internal("a phrase in a text search query has no lexemes"));
            }
        };
        let mut operands = Vec::with_capacity(parts.len());
        for part in parts.iter().rev() {
            match Tree::of(part, below)? {
                Tree::Operation(own, _, within) if own == operator && own != Operator::Not => {
                    operands.extend(within)
                }
                other => operands.push(other),
            }
        }
        operands.sort_by(Tree::compare);
        Ok(Tree::Operation(operator, 0, operands))
    }

    fn compare(&self, other: &Tree) -> Ordering {
        sextant_resources::checkpoint();
        match (self, other) {
            (Tree::Word(a, one), Tree::Word(b, other)) => b.cmp(a).then_with(|| one.text.cmp(&other.text)),
            (Tree::Operation(a, near, left), Tree::Operation(b, far, right)) => {
                let by_operands =
                    || left.iter().zip(right).map(|(a, b)| a.compare(b)).find(|order| order.is_ne());
                (b, right.len()).cmp(&(a, left.len())).then_with(|| by_operands().unwrap_or(far.cmp(near)))
            }
            (Tree::Operation(..), _) => Ordering::Less,
            _ => Ordering::Greater,
        }
    }

    fn into_node(self) -> Option<Node> {
        let (operator, distance, operands) = match self {
            Tree::Word(_, word) => return Some(Node::Word(word)),
            Tree::Substituted(node) => return Some(node),
            Tree::Operation(operator, distance, operands) => (operator, distance, operands),
        };
        let mut nodes: Vec<Node> = operands.into_iter().filter_map(Tree::into_node).collect();
        // Reorder the operands as PostgreSQL does: it swaps the first two and moves them after all the others.
        if let [first, second, ..] = &mut nodes[..] {
            std::mem::swap(first, second);
            nodes.rotate_left(2);
        }
        let mut nodes = nodes.into_iter();
        match operator {
            Operator::Not => nodes.next().map(|node| Node::Not(Box::new(node))),
            Operator::All => nodes.reduce(Node::all),
            Operator::Any => nodes.reduce(Node::any),
            Operator::Phrase => nodes.reduce(|left, right| Node::phrase(left, distance, right)),
        }
    }
}

struct Rule<'q> {
    target: Tree,
    /// The substitute in its original and its sorted form, or `None` if the target is just removed.
    substitute: Option<(&'q Node, Tree)>,
    /// The number of substitutions still allowed before the query is too large.
    times_left: usize,
}

impl Rule<'_> {
    fn count(&mut self) -> SqlResult<()> {
        let too_large = || SqlError::new(sqlstate::PROGRAM_LIMIT, "tsquery is too large");
        self.times_left = self.times_left.checked_sub(1).ok_or_else(too_large)?;
        Ok(())
    }

    fn apply(&mut self, tree: Tree) -> SqlResult<Option<Tree>> {
        if tree.compare(&self.target).is_eq() {
            self.count()?;
            return Ok(self.substitute.as_ref().map(|(node, _)| Tree::Substituted(Node::clone(node))));
        }
        let Tree::Operation(operator, distance, mut operands) = tree else { return Ok(Some(tree)) };
        if let Some(others) = self.beside_target(operator, &operands) {
            self.count()?;
            operands = others;
            if let Some((_, sorted)) = &self.substitute {
                let at = operands.partition_point(|operand| operand.compare(sorted).is_le());
                operands.splice(at..at, sorted.clone().into_node().map(Tree::Substituted));
            }
        }
        let mut left = Vec::with_capacity(operands.len());
        for operand in operands {
            left.extend(self.apply(operand)?);
        }
        Ok(match left.len() {
            0 => None,
            1 if operator != Operator::Not => left.pop(),
            _ => Some(Tree::Operation(operator, distance, left)),
        })
    }

    /// If a subset of `operands` forms the target, returns the remaining operands.
    fn beside_target(&self, operator: Operator, operands: &[Tree]) -> Option<Vec<Tree>> {
        let Tree::Operation(own, _, wanted) = &self.target else { return None };
        if *own != operator || wanted.len() >= operands.len() {
            return None;
        }
        let mut wanted = wanted.iter().peekable();
        let others =
            operands.iter().filter(|operand| wanted.next_if(|one| one.compare(operand).is_eq()).is_none());
        let others: Vec<&Tree> = others.collect();
        wanted.next().is_none().then(|| others.into_iter().cloned().collect())
    }
}

impl TsQuery {
    /// Returns the query with every occurrence of `target` replaced by `substitute`.
    pub(crate) fn rewritten(&self, target: &TsQuery, substitute: &TsQuery) -> SqlResult<TsQuery> {
        let (Some(root), Some(target)) = (&self.root, &target.root) else { return Ok(self.clone()) };
        let substitute = substitute.root.as_ref();
        let mut rule = Rule {
            target: Tree::of(target, 0)?,
            substitute: substitute.map(|node| Tree::of(node, 0).map(|sorted| (node, sorted))).transpose()?,
            times_left: ADDED_MAX / substitute.map_or(1, Node::node_count),
        };
        TsQuery::new(rule.apply(Tree::of(root, 0)?)?.and_then(Tree::into_node))
    }

    /// Returns the query with its operands in the sort order that rewriting uses.
    pub(crate) fn sorted(&self) -> SqlResult<TsQuery> {
        TsQuery::new(self.root.as_ref().map(|root| Tree::of(root, 0)).transpose()?.and_then(Tree::into_node))
    }
}
