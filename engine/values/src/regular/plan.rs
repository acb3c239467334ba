//! Decides in which order the parts of a pattern claim the text of a match, and whether each prefers a long or a short share.
//!
//! As in PostgreSQL, adjacent elements without groups and without conflicting greediness count as one part. Each part takes the
//! longest or shortest text that lets the later parts match the rest.

use std::rc::Rc;
use std::slice;

use super::nfa::{Compiler, Fragment};
use super::tree::{Direction, Greediness, Node, Quantifier};
use crate::SqlResult;

/// How to divide the text that a node has matched.
#[derive(Debug)]
pub(super) enum Plan {
    /// The node has neither groups nor back references.
    Plain,
    Group(usize, Box<Plan>),
    Sequence(Vec<Part>),
    /// The first alternative that matches the whole text is taken.
    Alternatives(Vec<(Fragment, Plan)>),
    Iteration(Box<Iteration>),
    BackReference(usize, Quantifier),
}

/// A part of a sequence.
#[derive(Debug)]
pub(super) struct Part {
    pub(super) plan: Plan,
    pub(super) greediness: Greediness,
    pub(super) has_references: bool,
    /// The forward fragment of the part.
    pub(super) own: Fragment,
    /// The backward fragment of all later parts, if there are any.
    pub(super) rest: Option<Fragment>,
}

/// A quantified atom, whose text is divided into one piece for each repetition. The groups keep the last piece.
#[derive(Debug)]
pub(super) struct Iteration {
    pub(super) plan: Plan,
    pub(super) quantifier: Quantifier,
    /// The greediness of the atom, which applies to each piece.
    pub(super) greediness: Greediness,
    /// The forward fragment of one repetition.
    pub(super) once: Fragment,
    /// The backward fragment of any number of repetitions.
    pub(super) rest: Fragment,
}

/// The properties of a node that decide how it is planned.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Traits {
    /// The greediness of the first element that has one.
    greediness: Option<Greediness>,
    /// Whether the node has both greedy and non-greedy elements.
    is_mixed: bool,
    has_groups: bool,
    pub(super) has_references: bool,
}

impl Traits {
    fn of(greediness: Option<Greediness>) -> Traits {
        Traits { greediness, ..Traits::default() }
    }

    /// Returns the traits of this node followed by another.
    fn then(self, next: Traits) -> Traits {
        let conflicts = self.greediness.zip(next.greediness).is_some_and(|(own, other)| own != other);
        Traits {
            greediness: self.greediness.or(next.greediness),
            is_mixed: self.is_mixed || next.is_mixed || conflicts,
            has_groups: self.has_groups || next.has_groups,
            has_references: self.has_references || next.has_references,
        }
    }

    fn is_plain(self) -> bool {
        !self.has_groups && !self.has_references
    }

    pub(super) fn preference(self) -> Greediness {
        self.greediness.unwrap_or(Greediness::Longest)
    }
}

/// The quantifier of an atom that has none.
const ONCE: Quantifier = Quantifier { min: 1, max: Some(1), greediness: None };

/// Plans a node, and compiles the fragments that the plan needs.
pub(super) fn plan(node: &Node, compiler: &mut Compiler<'_>) -> SqlResult<(Plan, Traits)> {
    match node {
        Node::Char(_) | Node::Set(_) | Node::Assertion(_) => Ok((Plan::Plain, Traits::default())),
        Node::Sequence(nodes) => sequence(nodes, compiler),
        Node::Alternatives(nodes) => alternatives(nodes, compiler),
        Node::Group(number, node) => {
            let (inner, traits) = plan(node, compiler)?;
            Ok((Plan::Group(*number, Box::new(inner)), Traits { has_groups: true, ..traits }))
        }
        Node::Repeat(atom, quantifier) => repeat(atom, *quantifier, compiler),
        Node::BackReference(number) => {
            Ok((Plan::BackReference(*number, ONCE), Traits { has_references: true, ..Traits::default() }))
        }
    }
}

fn alternatives(nodes: &[Node], compiler: &mut Compiler<'_>) -> SqlResult<(Plan, Traits)> {
    let plans = nodes.iter().map(|node| plan(node, compiler)).collect::<SqlResult<Vec<_>>>()?;
    let traits = plans.iter().fold(Traits::of(Some(Greediness::Longest)), |all, (_, own)| all.then(*own));
    if traits.is_plain() {
        return Ok((Plan::Plain, traits));
    }
    let mut branches = Vec::new();
    for (node, (plan, _)) in nodes.iter().zip(plans) {
        branches.push((compiler.anchored(slice::from_ref(node), Direction::Forward)?, plan));
    }
    Ok((Plan::Alternatives(branches), traits))
}

fn sequence(nodes: &[Node], compiler: &mut Compiler<'_>) -> SqlResult<(Plan, Traits)> {
    let (mut parts, mut all) = (Vec::new(), Traits::default());
    // The start and the traits of the elements that so far count as one part.
    let (mut start, mut run) = (0, Traits::default());
    for (n, node) in nodes.iter().enumerate() {
        let (plan, traits) = plan(node, compiler)?;
        all = all.then(traits);
        run = match run.then(traits) {
            longer if longer.is_plain() && !longer.is_mixed => longer,
            _ => {
                if start < n {
                    parts.push((&nodes[start..n], Plan::Plain, run));
                }
                parts.push((slice::from_ref(node), plan, traits));
                start = n + 1;
                Traits::default()
            }
        };
    }
    if start < nodes.len() {
        parts.push((&nodes[start..], Plan::Plain, run));
    }
    Ok((join(parts, compiler)?, all))
}

/// Returns the plan for a sequence of parts.
fn join(mut parts: Vec<(&[Node], Plan, Traits)>, compiler: &mut Compiler<'_>) -> SqlResult<Plan> {
    if parts.iter().all(|(.., traits)| traits.is_plain()) {
        return Ok(Plan::Plain);
    }
    if parts.len() == 1 {
        return Ok(parts.remove(0).1);
    }
    let later: Vec<&[Node]> = parts[1..].iter().map(|(nodes, ..)| *nodes).collect();
    let mut suffixes = compiler.suffixes(&later)?.into_iter();
    let mut planned = Vec::new();
    for (nodes, plan, traits) in parts {
        let (greediness, has_references) = (traits.preference(), traits.has_references);
        let own = compiler.anchored(nodes, Direction::Forward)?;
        planned.push(Part { plan, greediness, has_references, own, rest: suffixes.next() });
    }
    Ok(Plan::Sequence(planned))
}

fn repeat(atom: &Rc<Node>, quantifier: Quantifier, compiler: &mut Compiler<'_>) -> SqlResult<(Plan, Traits)> {
    let Quantifier { min, max, greediness } = quantifier;
    if max == Some(0) {
        return Ok((Plan::Plain, Traits::default()));
    }
    let (inner, own) = plan(atom, compiler)?;
    let traits = Traits::of(greediness).then(own);
    let once = slice::from_ref(&**atom);
    let plan = match **atom {
        Node::BackReference(number) => Plan::BackReference(number, quantifier),
        _ if own.is_plain() || (min, max) == (1, Some(1)) => inner,
        // Only the last repetition sets the groups, so the earlier ones count as one part.
        _ if min > 0 && !own.has_references => {
            let fewer = Quantifier { min: min - 1, max: max.map(|max| max - 1), greediness };
            let earlier = [Node::Repeat(atom.clone(), fewer)];
            let parts = vec![(&earlier[..], Plan::Plain, Traits::of(traits.greediness)), (once, inner, own)];
            join(parts, compiler)?
        }
        _ => {
            let any = [Node::Repeat(atom.clone(), Quantifier { min: 0, max: None, greediness })];
            Plan::Iteration(Box::new(Iteration {
                plan: inner,
                quantifier,
                greediness: own.preference(),
                once: compiler.anchored(once, Direction::Forward)?,
                rest: compiler.anchored(&any, Direction::Backward)?,
            }))
        }
    };
    Ok((plan, traits))
}
