//! Compiles parts of a pattern to nondeterministic automata (Thompson's construction), which read the text in either direction.

use super::classes::CharSet;
use super::tree::{Assertion, Direction, Node, Pattern, Quantifier};
use super::{Flags, too_complex};
use crate::SqlResult;

/// The most nodes that the automata of one pattern may have, after counted repetitions are expanded.
const NODES_MAX: usize = 2_000_000;

/// A state of an automaton. The last numbers are those of the next steps.
#[derive(Debug, Clone, Copy)]
pub(super) enum Step {
    Char(char, u32),
    Set(u32, u32),
    AnyChar(u32),
    Assert(Assertion, u32),
    Split(u32, u32),
    End,
}

/// The automaton for a part of a pattern. It matches when it gets from the step `entry` to the step `exit`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Fragment {
    /// The fragments of a pattern are numbered from 0.
    pub(super) number: usize,
    pub(super) entry: u32,
    pub(super) exit: u32,
    pub(super) direction: Direction,
}

/// The steps of all fragments of a pattern.
#[derive(Debug)]
pub(super) struct Nfa {
    pub(super) steps: Vec<Step>,
    pub(super) sets: Vec<CharSet>,
    pub(super) flags: Flags,
}

pub(super) struct Compiler<'p> {
    pattern: &'p Pattern,
    steps: Vec<Step>,
    nodes: usize,
    fragments: usize,
    direction: Direction,
    /// Whether the current node is part of the copy of a group that stands for a back reference.
    is_in_reference: bool,
}

/// The number of the step [`Step::End`].
const END: u32 = 0;

impl<'p> Compiler<'p> {
    pub(super) fn new(pattern: &'p Pattern) -> Compiler<'p> {
        let (steps, direction) = (vec![Step::End], Direction::Forward);
        Compiler { pattern, steps, nodes: 0, fragments: 0, direction, is_in_reference: false }
    }

    pub(super) fn into_steps(self) -> Vec<Step> {
        self.steps
    }

    /// Compiles a sequence that must match from where the scan begins.
    pub(super) fn anchored(&mut self, nodes: &[Node], direction: Direction) -> SqlResult<Fragment> {
        self.direction = direction;
        let entry = self.sequence(nodes, END)?;
        Ok(self.fragment(entry, END, direction))
    }

    /// Returns a fragment that skips any text before it runs `fragment`.
    pub(super) fn unanchored(&mut self, fragment: Fragment) -> Fragment {
        let entry = self.any_text(fragment.entry);
        self.fragment(entry, fragment.exit, fragment.direction)
    }

    /// Returns, for each of `parts`, a backward fragment for the sequence of that part and all later ones.
    pub(super) fn suffixes(&mut self, parts: &[&[Node]]) -> SqlResult<Vec<Fragment>> {
        self.direction = Direction::Backward;
        let (mut entry, mut exits) = (END, Vec::new());
        for part in parts {
            exits.push(entry);
            entry = self.sequence(part, entry)?;
        }
        Ok(exits.into_iter().map(|exit| self.fragment(entry, exit, Direction::Backward)).collect())
    }

    fn fragment(&mut self, entry: u32, exit: u32, direction: Direction) -> Fragment {
        self.fragments += 1;
        Fragment { number: self.fragments - 1, entry, exit, direction }
    }

    fn push(&mut self, step: Step) -> u32 {
        self.steps.push(step);
        (self.steps.len() - 1) as u32
    }

    fn any_text(&mut self, next: u32) -> u32 {
        let split = self.steps.len() as u32 + 1;
        let skip = self.push(Step::AnyChar(split));
        self.push(Step::Split(skip, next))
    }

    fn sequence(&mut self, nodes: &[Node], next: u32) -> SqlResult<u32> {
        match self.direction {
            Direction::Forward => nodes.iter().rev().try_fold(next, |next, node| self.node(node, next)),
            Direction::Backward => nodes.iter().try_fold(next, |next, node| self.node(node, next)),
        }
    }

    /// Compiles a node that continues at the step `next`, and returns its first step.
    fn node(&mut self, node: &Node, next: u32) -> SqlResult<u32> {
        sextant_resources::checkpoint();
        self.nodes += 1;
        if self.nodes > NODES_MAX {
            return Err(too_complex());
        }
        Ok(match node {
            Node::Char(c) => self.push(Step::Char(*c, next)),
            Node::Set(set) => self.push(Step::Set(*set, next)),
            Node::Assertion(_) if self.is_in_reference => next,
            Node::Assertion(assertion) => self.push(Step::Assert(*assertion, next)),
            Node::Sequence(nodes) => self.sequence(nodes, next)?,
            Node::Alternatives(nodes) => {
                let mut entry = None;
                for node in nodes {
                    let own = self.node(node, next)?;
                    entry = Some(entry.map_or(own, |others| self.push(Step::Split(others, own))));
                }
                entry.unwrap_or(next)
            }
            Node::Group(_, node) => self.node(node, next)?,
            Node::Repeat(node, quantifier) => self.repeat(node, *quantifier, next)?,
            Node::BackReference(number) => self.back_reference(*number, next)?,
        })
    }

    fn repeat(&mut self, node: &Node, quantifier: Quantifier, next: u32) -> SqlResult<u32> {
        let (mut entry, mut copies) = (next, quantifier.min);
        if let Some(max) = quantifier.max {
            for _ in quantifier.min..max {
                let body = self.node(node, entry)?;
                entry = self.push(Step::Split(body, next));
            }
        } else {
            let again = self.push(Step::End);
            let body = self.node(node, again)?;
            self.steps[again as usize] = Step::Split(body, next);
            entry = if copies == 0 { again } else { body };
            copies = copies.saturating_sub(1);
        }
        (0..copies).try_fold(entry, |next, _| self.node(node, next))
    }

    /// An automaton cannot compare two texts, so it accepts whatever the group could have matched anywhere.
    fn back_reference(&mut self, number: usize, next: u32) -> SqlResult<u32> {
        let pattern = self.pattern;
        match &pattern.groups[number - 1] {
            Some(group) if !self.is_in_reference => {
                self.is_in_reference = true;
                let entry = self.node(group, next);
                self.is_in_reference = false;
                entry
            }
            _ => Ok(self.any_text(next)),
        }
    }
}
