//! Divides the text of a match among the capture groups, as a [`Plan`] prescribes.
//!
//! The automata tell where a part can end and where the rest can start, so the preferred division is found without trial and error.
//! Only a back reference can refute a division, and the next one is then tried.

use std::ops::Range;

use foldhash::HashSet;
use smallvec::SmallVec;

use super::dfa::{Dfa, Subject};
use super::nfa::{Fragment, Nfa};
use super::plan::{Iteration, Part, Plan};
use super::positions::Positions;
use super::tree::{Greediness, Quantifier};
use crate::{SqlError, SqlResult, sqlstate};

/// The maximum number of backtracking steps in the search for one match, beyond those for each byte of the text.
const RETRIES_MAX: usize = 10_000_000;
const RETRIES_PER_BYTE: usize = 16;

/// The byte ranges of the whole match and then of each capture group.
pub(super) type Groups = SmallVec<[Option<Range<usize>>; 4]>;

pub(super) struct Divider<'a> {
    pub(super) nfa: &'a Nfa,
    pub(super) subject: &'a Subject<'a>,
    pub(super) dfa: &'a mut Dfa,
    pub(super) groups: Groups,
    pub(super) has_references: bool,
    pub(super) retries: usize,
}

fn gave_up() -> SqlError {
    SqlError::new(sqlstate::PROGRAM_LIMIT, "regular expression needs too much backtracking for this text")
        .detail(format!(
            "A pattern with back references is limited to {RETRIES_MAX} backtracking steps per match."
        ))
        .hint("Avoid back references and nested quantifiers, or search a shorter text.")
}

impl Divider<'_> {
    /// Sets the groups of a node whose automaton matches from `start` to `end`. If a back reference refutes the match, returns
    /// `false` and leaves those groups unset.
    pub(super) fn divide(&mut self, plan: &Plan, start: usize, end: usize) -> SqlResult<bool> {
        let is_match = match plan {
            Plan::Plain => true,
            Plan::Group(number, inner) => {
                let is_match = self.divide(inner, start, end)?;
                self.groups[*number] = is_match.then_some(start..end);
                is_match
            }
            Plan::Sequence(parts) => self.sequence(parts, start, end)?,
            Plan::Alternatives(branches) => self.alternatives(branches, start, end)?,
            Plan::Iteration(iteration) => self.iteration(iteration, start, end)?,
            Plan::BackReference(number, quantifier) => {
                self.copies(*number, *quantifier, start..end).contains(end)
            }
        };
        if !is_match {
            self.count_retry()?;
        }
        Ok(is_match)
    }

    /// Returns the preferred end of a match of the whole pattern from `start`. If `is_exact` is false, any end will do.
    pub(super) fn end_with_references(
        &mut self,
        (plan, own): (&Plan, &Fragment),
        start: usize,
        (greediness, is_exact): (Greediness, bool),
    ) -> SqlResult<Option<usize>> {
        let limit = self.subject.text.len();
        let best = if greediness == Greediness::Longest { limit } else { start };
        let mut ends = self.ends((plan, own), start..limit, &|end| end == best || !is_exact)?;
        while let Some(end) = ends.take(greediness) {
            if self.divide(plan, start, end)? {
                return Ok(Some(end));
            }
        }
        Ok(None)
    }

    fn count_retry(&mut self) -> SqlResult<()> {
        sextant_resources::checkpoint();
        self.retries += 1;
        let allowed = RETRIES_MAX + RETRIES_PER_BYTE * self.subject.text.len();
        if self.retries > allowed { Err(gave_up()) } else { Ok(()) }
    }

    fn unset(&mut self, plan: &Plan) {
        match plan {
            Plan::Plain | Plan::BackReference(..) => {}
            Plan::Group(number, inner) => {
                self.groups[*number] = None;
                self.unset(inner);
            }
            Plan::Sequence(parts) => parts.iter().for_each(|part| self.unset(&part.plan)),
            Plan::Alternatives(branches) => branches.iter().for_each(|(_, plan)| self.unset(plan)),
            Plan::Iteration(iteration) => self.unset(&iteration.plan),
        }
    }

    /// Returns the positions at which a scan from `from` to `to` matches.
    fn matches(&mut self, fragment: &Fragment, from: usize, to: usize) -> Positions {
        let mut found = Positions::starting_at(from.min(to));
        self.dfa.scan((self.nfa, self.subject), fragment, (from, to), |at| {
            found.insert(at);
            true
        });
        found
    }

    fn alternatives(&mut self, branches: &[(Fragment, Plan)], start: usize, end: usize) -> SqlResult<bool> {
        for (fragment, plan) in branches {
            if self.matches(fragment, start, end).contains(end) && self.divide(plan, start, end)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns positions at which a node can end within `span`, including all at which it does. The search may stop at one that
    /// `suffices`. Back references are followed where possible, because the automaton `own` accepts far more.
    fn ends(
        &mut self,
        (plan, own): (&Plan, &Fragment),
        span: Range<usize>,
        suffices: &dyn Fn(usize) -> bool,
    ) -> SqlResult<Positions> {
        let mut ends = Positions::starting_at(span.start);
        match plan {
            Plan::Group(_, inner) => return self.ends((&**inner, own), span, suffices),
            Plan::BackReference(number, quantifier) => return Ok(self.copies(*number, *quantifier, span)),
            Plan::Alternatives(branches) => {
                for (own, plan) in branches {
                    ends.insert_all(&self.ends((plan, own), span.clone(), suffices)?);
                }
            }
            Plan::Sequence(parts) if parts.iter().any(|part| part.has_references) => {
                let own_ends = |this: &mut Self, part: &Part, from: usize| {
                    this.ends((&part.plan, &part.own), from..span.end, &|_| false)
                };
                self.try_divisions(parts, span.start, own_ends, |end| {
                    ends.insert(end);
                    suffices(end)
                })?;
                self.unset(plan);
            }
            _ => return Ok(self.matches(own, span.start, span.end)),
        }
        Ok(ends)
    }

    /// Returns the positions at which a part can end so that the later parts match up to `end`. Without back references, only the
    /// preferred one is certain to be included.
    fn ends_before_rest(&mut self, part: &Part, start: usize, end: usize) -> SqlResult<Positions> {
        let mut both = Positions::starting_at(start);
        let Some(rest) = &part.rest else {
            both.insert(end);
            return Ok(both);
        };
        let ends = match part.has_references {
            true => self.ends((&part.plan, &part.own), start..end, &|_| false)?,
            false => self.matches(&part.own, start, end),
        };
        let Some(first) = ends.first_from(start) else { return Ok(both) };
        if !self.has_references && ends.first_from(first + 1).is_none() {
            return Ok(ends);
        }
        let needs_all = self.has_references || part.greediness == Greediness::Shortest;
        self.dfa.scan((self.nfa, self.subject), rest, (end, first), |at| {
            let is_end = ends.contains(at);
            if is_end {
                both.insert(at);
            }
            needs_all || !is_end
        });
        Ok(both)
    }

    fn sequence(&mut self, parts: &[Part], start: usize, end: usize) -> SqlResult<bool> {
        // The plain parts at the end need no shares of their own.
        let last = parts.iter().rposition(|part| !matches!(part.plan, Plan::Plain)).unwrap_or_default();
        self.try_divisions(
            &parts[..=last],
            start,
            |this, part, from| this.ends_before_rest(part, from, end),
            |_| true,
        )
    }

    /// Tries the `ends` of consecutive parts in the order of their preferences, until the end of the last part `suffices`.
    fn try_divisions(
        &mut self,
        parts: &[Part],
        start: usize,
        ends: impl Fn(&mut Self, &Part, usize) -> SqlResult<Positions>,
        mut suffices: impl FnMut(usize) -> bool,
    ) -> SqlResult<bool> {
        // The start and the untried ends of each part up to the current one.
        let mut open: SmallVec<[(usize, Positions); 6]> = SmallVec::new();
        open.push((start, ends(self, &parts[0], start)?));
        while let Some(n) = open.len().checked_sub(1) {
            let (part, from) = (&parts[n], open[n].0);
            if self.has_references {
                self.count_retry()?;
                self.unset(&part.plan);
            }
            let Some(to) = open[n].1.take(part.greediness) else {
                open.pop();
                continue;
            };
            if !self.divide(&part.plan, from, to)? {
                continue;
            }
            match parts.get(n + 1) {
                Some(next) => open.push((to, ends(self, next, to)?)),
                None if suffices(to) => return Ok(true),
                None => {}
            }
        }
        Ok(false)
    }

    fn iteration(&mut self, iteration: &Iteration, start: usize, end: usize) -> SqlResult<bool> {
        let Quantifier { min, max, .. } = iteration.quantifier;
        if start == end {
            // A greedy atom matches the empty text once if it can, so that its groups are set.
            let is_tried = min == 1 || (min == 0 && iteration.greediness == Greediness::Longest);
            let is_once = is_tried
                && self.matches(&iteration.once, start, end).contains(end)
                && self.divide(&iteration.plan, start, end)?;
            return Ok(is_once || min == 0);
        }
        let rests = self.matches(&iteration.rest, end, start);
        // Beyond the minimum, the number of pieces matters only if there is a maximum.
        let counted = |pieces: usize| if max.is_some() { pieces } else { pieces.min(usize::from(min)) };
        let mut dead_ends: HashSet<(usize, usize)> = HashSet::default();
        let (mut starts, mut refuted): (SmallVec<[usize; 16]>, _) = (SmallVec::new(), None);
        let mut from = start;
        loop {
            let pieces = starts.len() + 1;
            let is_allowed = |to: usize| rests.contains(to) && !dead_ends.contains(&(to, counted(pieces)));
            let Some(to) = self.piece_end(iteration, (pieces, from..end), refuted, is_allowed) else {
                self.count_retry()?;
                self.unset(&iteration.plan);
                let Some(earlier) = starts.pop() else { return Ok(false) };
                dead_ends.insert((from, counted(pieces - 1)));
                (from, refuted) = (earlier, Some(from));
                continue;
            };
            if to == end || self.has_references {
                self.unset(&iteration.plan);
                if !self.divide(&iteration.plan, from, to)? {
                    refuted = Some(to);
                    continue;
                }
            }
            if to == end {
                return Ok(true);
            }
            starts.push(from);
            (from, refuted) = (to, None);
        }
    }

    /// Returns the preferred end of the piece with the 1-based `number` at the start of `rest`, after the end `refuted`.
    fn piece_end(
        &mut self,
        iteration: &Iteration,
        (number, rest): (usize, Range<usize>),
        refuted: Option<usize>,
        is_allowed: impl Fn(usize) -> bool,
    ) -> Option<usize> {
        let missing = usize::from(iteration.quantifier.min).saturating_sub(number);
        let is_last = iteration.quantifier.max.is_some_and(|max| number >= usize::from(max));
        // A piece may be empty only if the characters do not suffice for the minimum otherwise.
        let may_be_empty = self.subject.text[rest.clone()].chars().nth(missing).is_none();
        let is_longest = iteration.greediness == Greediness::Longest;
        let mut best = None;
        self.dfa.scan((self.nfa, self.subject), &iteration.once, (rest.start, rest.end), |to| {
            let fits =
                if to == rest.end { missing == 0 } else { !is_last && (to > rest.start || may_be_empty) };
            let is_untried = refuted.is_none_or(|tried| if is_longest { to < tried } else { to > tried });
            if fits && is_untried && is_allowed(to) {
                best = Some(to);
            }
            if is_longest { is_untried } else { best.is_none() }
        });
        best
    }

    /// Returns the ends of the allowed numbers of copies of a group at the start of `span`.
    fn copies(&self, number: usize, quantifier: Quantifier, span: Range<usize>) -> Positions {
        let (mut ends, flags) = (Positions::starting_at(span.start), self.nfa.flags);
        let Some(group) = self.groups[number].clone() else { return ends };
        let (group, mut rest) = (&self.subject.text[group], self.subject.text[span.clone()].chars());
        if group.is_empty() {
            ends.insert(span.start);
            return ends;
        }
        let is_same =
            |a: char, b: char| a == b || (flags.ignore_case && flags.cases(a)[0] == flags.cases(b)[0]);
        for count in 0..=quantifier.max.map_or(usize::MAX, usize::from) {
            if count >= usize::from(quantifier.min) {
                ends.insert(span.end - rest.as_str().len());
            }
            sextant_resources::checkpoint_after(group.len());
            if !group.chars().all(|wanted| rest.next().is_some_and(|found| is_same(wanted, found))) {
                break;
            }
        }
        ends
    }
}
