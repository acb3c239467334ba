//! Runs the fragments of a pattern as deterministic automata, whose states are built when a text first reaches them.
//!
//! A state that has reached an assertion reads no character. It has two transitions instead, for the two outcomes of the assertion
//! at the current position. A scan takes time linear in the length of the text, even if no state is ever used twice.

use std::sync::Arc;

use foldhash::HashMap;

use super::classes::Class;
use super::nfa::{Fragment, Nfa, Step};
use super::positions::Positions;
use super::tree::{Assertion, Direction};

/// The size at which all states are discarded.
const BYTES_MAX: usize = 2 << 20;
/// The number of transitions in a state's row: one for each ASCII character.
const ROW: usize = 128;

// The ID of a state is the offset of its row, plus these flags.
const MATCHES: u32 = 1;
/// No character can follow.
const IS_FINAL: u32 = 2;
const ASSERTS: u32 = 4;
const FLAGS: u32 = ROW as u32 - 1;
/// A transition that has not been computed.
const UNKNOWN: u32 = u32::MAX;

/// A text, with the positions at which the pattern of each lookaround matches.
pub(super) struct Subject<'t> {
    pub(super) text: &'t str,
    pub(super) lookarounds: Vec<Positions>,
}

impl Subject<'_> {
    #[inline]
    fn satisfies(&self, assertion: Assertion, at: usize, nfa: &Nfa) -> bool {
        let is_word = |c: Option<char>| c.is_some_and(|c| Class::Word.contains(c, nfa.flags));
        let words =
            || (is_word(self.text[..at].chars().next_back()), is_word(self.text[at..].chars().next()));
        match assertion {
            Assertion::TextStart => at == 0,
            Assertion::TextEnd => at == self.text.len(),
            Assertion::LineStart => at == 0 || self.text.as_bytes()[at - 1] == b'\n',
            Assertion::LineEnd => self.text.as_bytes().get(at).is_none_or(|byte| *byte == b'\n'),
            Assertion::WordStart => words() == (false, true),
            Assertion::WordEnd => words() == (true, false),
            Assertion::WordBoundary(is_wanted) => {
                let (before, after) = words();
                (before != after) == is_wanted
            }
            Assertion::Lookaround(n, must_match) => self.lookarounds[n as usize].contains(at) == must_match,
        }
    }
}

/// What distinguishes a state from all others.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Key {
    exit: u32,
    /// The steps to which the last character has led, ascending.
    steps: Vec<u32>,
    /// The outcomes of assertions at the current position.
    outcomes: Vec<(Assertion, bool)>,
}

#[derive(Debug)]
struct State {
    key: Arc<Key>,
    /// The steps that read the next character.
    readers: Vec<u32>,
    /// The assertion to test, if the state has the flag [`ASSERTS`].
    assertion: Assertion,
}

/// The states that scans with one pattern have built so far.
#[derive(Debug, Default)]
pub(super) struct Dfa {
    rows: Vec<u32>,
    /// The transitions for characters other than ASCII.
    wide: HashMap<(u32, char), u32>,
    states: Vec<State>,
    ids: HashMap<Arc<Key>, u32>,
    /// The first state of each fragment.
    starts: Vec<u32>,
    /// For each step, the number of the last state, from 1, whose construction has visited it.
    visited: Vec<u32>,
    bytes: usize,
}

impl Dfa {
    /// Runs a fragment from the byte offset `from` to `to`, and calls `found` at each position at which it has matched, until that
    /// returns `false`.
    #[inline]
    pub(super) fn scan(
        &mut self,
        (nfa, subject): (&Nfa, &Subject<'_>),
        fragment: &Fragment,
        (from, to): (usize, usize),
        mut found: impl FnMut(usize) -> bool,
    ) {
        let (text, is_forward) = (subject.text, fragment.direction == Direction::Forward);
        let (mut state, mut at) = (self.start(nfa, fragment), from);
        loop {
            if state & FLAGS != 0 {
                while state & ASSERTS != 0 {
                    let holds = subject.satisfies(self.states[state as usize / ROW].assertion, at, nfa);
                    state = match self.rows[(state & !FLAGS) as usize + usize::from(holds)] {
                        UNKNOWN => self.add_outcome(nfa, state, holds),
                        next => next,
                    };
                }
                if (state & MATCHES != 0 && !found(at)) || state & IS_FINAL != 0 {
                    break;
                }
            }
            if at == to {
                break;
            }
            let byte = text.as_bytes()[if is_forward { at } else { at - 1 }];
            let (c, next) = if byte.is_ascii() {
                (char::from(byte), self.rows[(state & !FLAGS) as usize + usize::from(byte)])
            } else {
                let c = if is_forward { text[at..].chars().next() } else { text[..at].chars().next_back() };
                let c = c.unwrap_or_default();
                (c, self.wide.get(&(state, c)).copied().unwrap_or(UNKNOWN))
            };
            state = if next == UNKNOWN { self.add_transition(nfa, state, c) } else { next };
            at = if is_forward { at + c.len_utf8() } else { at - c.len_utf8() };
            // One of four consecutive offsets is the boundary of a character.
            if at % 4096 >= 4092 {
                sextant_resources::checkpoint_after(1024);
            }
        }
        sextant_resources::checkpoint_after(at.abs_diff(from) % 4096);
    }

    #[inline]
    fn start(&mut self, nfa: &Nfa, fragment: &Fragment) -> u32 {
        match self.starts.get(fragment.number) {
            None | Some(&UNKNOWN) => self.add_start(nfa, fragment),
            Some(state) => *state,
        }
    }

    #[cold]
    fn add_start(&mut self, nfa: &Nfa, fragment: &Fragment) -> u32 {
        self.make_room();
        let key = Key { exit: fragment.exit, steps: vec![fragment.entry], outcomes: Vec::new() };
        let state = self.state(nfa, key);
        self.starts.resize(self.starts.len().max(fragment.number + 1), UNKNOWN);
        self.starts[fragment.number] = state;
        state
    }

    #[cold]
    fn add_outcome(&mut self, nfa: &Nfa, state: u32, holds: bool) -> u32 {
        let old = &self.states[state as usize / ROW];
        let mut key = Key::clone(&old.key);
        key.outcomes.push((old.assertion, holds));
        let is_kept = self.make_room();
        let next = self.state(nfa, key);
        if is_kept {
            self.rows[(state & !FLAGS) as usize + usize::from(holds)] = next;
        }
        next
    }

    #[cold]
    fn add_transition(&mut self, nfa: &Nfa, state: u32, c: char) -> u32 {
        let old = &self.states[state as usize / ROW];
        let read = |step: &u32| match nfa.steps[*step as usize] {
            Step::Char(own, next) if own == c => Some(next),
            Step::Set(set, next) if nfa.sets[set as usize].contains(c, nfa.flags) => Some(next),
            Step::AnyChar(next) => Some(next),
            _ => None,
        };
        let mut steps: Vec<u32> = old.readers.iter().filter_map(read).collect();
        steps.sort_unstable();
        steps.dedup();
        let key = Key { exit: old.key.exit, steps, outcomes: Vec::new() };
        let is_kept = self.make_room();
        let next = self.state(nfa, key);
        if is_kept && c.is_ascii() {
            self.rows[(state & !FLAGS) as usize + c as usize] = next;
        } else if is_kept {
            self.wide.insert((state, c), next);
            self.bytes += 24;
        }
        next
    }

    /// Discards all states if they take too much memory. Returns whether they are kept.
    fn make_room(&mut self) -> bool {
        let is_kept = self.bytes < BYTES_MAX;
        if !is_kept {
            *self = Dfa::default();
        }
        is_kept
    }

    /// Returns the ID of a state, which it builds if necessary.
    fn state(&mut self, nfa: &Nfa, key: Key) -> u32 {
        // A statement can be stopped here, where the tables are consistent.
        sextant_resources::checkpoint_after(256 + 64 * key.steps.len());
        if let Some(id) = self.ids.get(&key) {
            return *id;
        }
        let (mark, mut pending) = (self.states.len() as u32 + 1, key.steps.clone());
        let (mut readers, mut undecided, mut flags) = (Vec::new(), None, 0);
        self.visited.resize(nfa.steps.len(), 0);
        while let Some(step) = pending.pop() {
            if std::mem::replace(&mut self.visited[step as usize], mark) == mark {
                continue;
            }
            match nfa.steps[step as usize] {
                _ if step == key.exit => flags = MATCHES,
                Step::Split(one, other) => pending.extend([one, other]),
                Step::Assert(assertion, next) => match key.outcomes.iter().find(|(own, _)| *own == assertion)
                {
                    Some((_, holds)) => pending.extend(holds.then_some(next)),
                    None => {
                        (undecided, flags) = (Some(assertion), ASSERTS);
                        readers = Vec::new();
                        break;
                    }
                },
                _ => readers.push(step),
            }
        }
        if readers.is_empty() && undecided.is_none() {
            flags |= IS_FINAL;
        }
        let (id, key) = (self.rows.len() as u32 | flags, Arc::new(key));
        self.bytes += 160 + 4 * (ROW + key.steps.len() + readers.len() + 3 * key.outcomes.len());
        self.rows.resize(self.rows.len() + ROW, UNKNOWN);
        self.ids.insert(key.clone(), id);
        self.states.push(State { key, readers, assertion: undecided.unwrap_or(Assertion::TextStart) });
        id
    }
}
