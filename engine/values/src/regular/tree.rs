//! The syntax tree of a regular expression.

use std::rc::Rc;

use super::Flags;
use super::classes::{CharSet, Class};

/// Whether a part of a pattern prefers the longest or the shortest text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Greediness {
    Longest,
    Shortest,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Direction {
    Forward,
    Backward,
}

/// A condition on a position in the text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Assertion {
    TextStart,
    TextEnd,
    LineStart,
    LineEnd,
    WordStart,
    WordEnd,
    /// `\y`, or `\Y` for `false`.
    WordBoundary(bool),
    /// An index into [`Pattern::lookarounds`], and whether that pattern must match or must not.
    Lookaround(u32, bool),
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Quantifier {
    pub(super) min: u8,
    pub(super) max: Option<u8>,
    /// `None` for a fixed count such as `{2}`, which has the greediness of its atom.
    pub(super) greediness: Option<Greediness>,
}

#[derive(Debug)]
pub(super) enum Node {
    Char(char),
    /// An index into [`Pattern::sets`].
    Set(u32),
    Assertion(Assertion),
    Sequence(Vec<Node>),
    Alternatives(Vec<Node>),
    /// A capture group with its number, from 1.
    Group(usize, Rc<Node>),
    Repeat(Rc<Node>, Quantifier),
    BackReference(usize),
}

impl Node {
    /// Whether `test` holds for this node or one below it.
    fn any(&self, test: &dyn Fn(&Node) -> bool) -> bool {
        test(self)
            || match self {
                Node::Sequence(nodes) | Node::Alternatives(nodes) => nodes.iter().any(|node| node.any(test)),
                Node::Group(_, node) | Node::Repeat(node, _) => node.any(test),
                _ => false,
            }
    }

    /// Whether every match starts at the start of the text.
    pub(super) fn is_anchored(&self) -> bool {
        match self {
            Node::Assertion(assertion) => *assertion == Assertion::TextStart,
            Node::Sequence(nodes) => nodes.first().is_some_and(Node::is_anchored),
            Node::Alternatives(nodes) => nodes.iter().all(Node::is_anchored),
            Node::Group(_, node) => node.is_anchored(),
            _ => false,
        }
    }

    /// Returns a text that every match contains, which may be empty.
    pub(super) fn required_text(&self) -> String {
        let Node::Sequence(nodes) = self else { return String::new() };
        let literal = |node: &Node| if let Node::Char(c) = node { Some(*c) } else { None };
        let longest = nodes.split(|node| literal(node).is_none()).max_by_key(|run| run.len());
        longest.unwrap_or_default().iter().filter_map(literal).collect()
    }
}

/// A parsed regular expression.
pub(super) struct Pattern {
    pub(super) root: Node,
    /// The flags, including the options embedded in the pattern.
    pub(super) flags: Flags,
    pub(super) sets: Vec<CharSet>,
    /// The contents of each capture group, or `None` while the parser is inside it.
    pub(super) groups: Vec<Option<Rc<Node>>>,
    /// The patterns of lookaheads and lookbehinds, each after those that it contains.
    pub(super) lookarounds: Vec<(Direction, Node)>,
}

impl Pattern {
    pub(super) fn empty(flags: Flags) -> Pattern {
        let root = Node::Sequence(Vec::new());
        Pattern { root, flags, sets: Vec::new(), groups: Vec::new(), lookarounds: Vec::new() }
    }

    /// See [`super::is_matched_alike_by_all_releases`]. Releases before 0.4.0 took the letters and their cases from other tables,
    /// and gave each group its first alternative.
    pub(super) fn is_matched_alike_by_all_releases(&self, needs_text: bool) -> bool {
        use Assertion::{Lookaround, WordBoundary, WordEnd, WordStart};
        let has_letters = |set: &CharSet| set.has_class(Class::Alpha) || set.has_class(Class::Word);
        let differs = |node: &Node| match node {
            Node::BackReference(_) | Node::Assertion(Lookaround(..)) => true,
            Node::Assertion(WordStart | WordEnd | WordBoundary(_)) => !self.flags.is_ascii,
            Node::Set(n) => !self.flags.is_ascii && has_letters(&self.sets[*n as usize]),
            _ if !needs_text => false,
            Node::Repeat(_, quantifier) if quantifier.greediness == Some(Greediness::Shortest) => true,
            // With greedy quantifiers on single characters only, each takes the same text under both rules.
            Node::Repeat(atom, _) => {
                !self.groups.is_empty() && !matches!(**atom, Node::Char(_) | Node::Set(_))
            }
            Node::Alternatives(_) => !self.groups.is_empty(),
            _ => false,
        };
        !self.flags.ignore_case && !self.root.any(&differs)
    }
}
