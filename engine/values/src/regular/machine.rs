//! The regular expression engines. Most patterns match in linear time. Only patterns with back references or lookaround use
//! backtracking, which is bounded.

use std::ops::Range;
use std::sync::OnceLock;

use parking_lot::Mutex;
use regex_automata::hybrid::dfa::{self, DFA};
use regex_automata::nfa::thompson::pikevm::{Cache, PikeVM};
use regex_automata::util::syntax;
use regex_automata::{Anchored, Input, MatchKind};
use smallvec::SmallVec;

use super::translate::{Greediness, Translated, invalid};
use crate::{SqlError, SqlResult, sqlstate};

/// The maximum number of backtracking steps in the search for one match. Each failed start position also counts as a step.
const BACKTRACK_STEPS_MAX: usize = 10_000_000;
/// A search that needs more backtracking steps than this starts again on its own thread.
const QUICK_STEPS_MAX: usize = 10_000;

/// A compiled regular expression.
#[derive(Debug)]
pub(crate) struct Regex(Machine);

#[derive(Debug)]
enum Machine {
    /// A linear-time engine. It picks the first alternative that matches, so where the longest or shortest match is required, a
    /// second engine finds the end of that match.
    Linear(regex::Regex, Option<Box<MatchEndFinder>>),
    Backtracking(Box<Backtracker>),
}

/// A backtracking engine. The library cannot be interrupted, so a search is first tried with few steps.
#[derive(Debug)]
struct Backtracker {
    quick: fancy_regex::Regex,
    builder: fancy_regex::RegexBuilder,
    /// The engine with the full number of steps, built when a search first needs it.
    full: OnceLock<Option<fancy_regex::Regex>>,
}

impl Backtracker {
    fn search<T>(&self, run: impl Fn(&fancy_regex::Regex) -> fancy_regex::Result<T>) -> SqlResult<T> {
        sextant_resources::checkpoint_after(QUICK_STEPS_MAX);
        let quick = run(&self.quick);
        if quick.is_ok() {
            return quick.map_err(gave_up);
        }
        sextant_resources::expect_long_call();
        let full = self.full.get_or_init(|| self.builder.build().ok());
        run(full.as_ref().ok_or_else(too_complex)?).map_err(gave_up)
    }
}

/// An engine that explores all matches from one start position, to find the longest or shortest.
#[derive(Debug)]
struct MatchEndFinder {
    extent: Greediness,
    machine: PikeVM,
    cache: Mutex<Cache>,
    /// A much faster engine that finds only the end of the match. A very large pattern has none.
    automaton: Option<(DFA, Mutex<dfa::Cache>)>,
}

/// The byte ranges of the whole match and then of each capture group.
type Parts = SmallVec<[Option<Range<usize>>; 4]>;

/// A match with its capture groups.
pub(crate) struct RegexMatch<'t> {
    text: &'t str,
    parts: Parts,
}

impl<'t> RegexMatch<'t> {
    /// Returns the byte range of the whole match.
    pub(crate) fn whole(&self) -> Range<usize> {
        self.range(0).unwrap_or_default()
    }

    /// Returns the byte range of capture group `n` (1-based), or of the whole match for 0.
    pub(crate) fn range(&self, n: usize) -> Option<Range<usize>> {
        self.parts.get(n)?.clone()
    }

    /// Returns the text of capture group `n` (1-based), or of the whole match for 0.
    pub(crate) fn group_text(&self, n: usize) -> Option<&'t str> {
        self.text.get(self.range(n)?)
    }

    /// Returns the number of capture groups in the pattern.
    pub(crate) fn group_count(&self) -> usize {
        self.parts.len().saturating_sub(1)
    }
}

fn too_complex() -> SqlError {
    invalid("regular expression is too complex")
}

fn gave_up(_: fancy_regex::Error) -> SqlError {
    SqlError::new(sqlstate::PROGRAM_LIMIT, "regular expression needs too much backtracking for this text")
        .detail(format!(
            "A pattern with back references, lookahead or lookbehind is limited to {BACKTRACK_STEPS_MAX} backtracking steps per match and one \
             million saved backtracking positions."
        ))
        .hint("Avoid back references, lookaround and nested quantifiers, or search a shorter text.")
}

/// The length from which a search with a costly pattern runs on its own thread.
const COSTLY_TEXT_BYTES: usize = 2048;

impl Regex {
    pub(super) fn new(pattern: &Translated) -> SqlResult<Regex> {
        let Translated { text, flags, needs_backtracking: goes_back, extent, .. } = pattern;
        let (any_case, any_dot, lines) = (flags.ignore_case, !flags.stops_at_newline, flags.lines);
        if *goes_back {
            let mut builder = fancy_regex::RegexBuilder::new(text);
            builder.case_insensitive(any_case).dot_matches_new_line(any_dot).multi_line(lines);
            builder.backtrack_limit(QUICK_STEPS_MAX).leftmost_longest(pattern.wants_longest_alternative);
            let refused = |error: fancy_regex::Error| too_complex().detail(format!("{error}."));
            let quick = builder.build().map_err(refused)?;
            builder.backtrack_limit(BACKTRACK_STEPS_MAX);
            return Ok(Regex(Machine::Backtracking(Box::new(Backtracker {
                quick,
                builder,
                full: OnceLock::new(),
            }))));
        }
        let mut builder = regex::RegexBuilder::new(text);
        builder.case_insensitive(any_case).dot_matches_new_line(any_dot).multi_line(lines);
        let regex = builder.build().map_err(|error| match &error {
            // Report only the last line of the regex crate's multi-line error, which describes the problem.
            regex::Error::Syntax(text) => {
                invalid(text.lines().last().unwrap_or_default().trim_start_matches("error: "))
            }
            _ => too_complex(),
        })?;
        let ends = |extent: Greediness| {
            let syntax = syntax::Config::new()
                .case_insensitive(any_case)
                .dot_matches_new_line(any_dot)
                .multi_line(lines);
            let all = PikeVM::config().match_kind(MatchKind::All);
            let machine =
                PikeVM::builder().syntax(syntax).configure(all).build(text).map_err(|_| too_complex())?;
            let all = DFA::config().match_kind(MatchKind::All).unicode_word_boundary(true);
            let automaton = DFA::builder().configure(all).build_from_nfa(machine.get_nfa().clone()).ok();
            let cache = automaton.as_ref().map(|automaton| Mutex::new(automaton.create_cache()));
            SqlResult::Ok(Box::new(MatchEndFinder {
                automaton: automaton.zip(cache),
                extent,
                cache: Mutex::new(machine.create_cache()),
                machine,
            }))
        };
        Ok(Regex(Machine::Linear(regex, extent.map(ends).transpose()?)))
    }

    /// The libraries have no checkpoints, so a search that may take long is announced. A counted repetition is expanded into many
    /// states, each of which may be visited for each character.
    fn announce_search(&self, text: &str) {
        sextant_resources::checkpoint();
        let is_costly = || match &self.0 {
            Machine::Linear(regex, _) => regex.as_str().contains("}{") || regex.as_str().contains("){"),
            Machine::Backtracking(_) => true,
        };
        if text.len() > COSTLY_TEXT_BYTES && is_costly() {
            sextant_resources::expect_long_call();
        }
    }

    /// Whether the pattern matches anywhere in `text`.
    pub(crate) fn is_match(&self, text: &str) -> SqlResult<bool> {
        self.announce_search(text);
        match &self.0 {
            Machine::Linear(regex, _) => Ok(regex.is_match(text)),
            Machine::Backtracking(regex) => regex.search(|regex| regex.is_match(text)),
        }
    }

    /// Returns the first match at or after byte offset `from`.
    pub(crate) fn find<'t>(&self, text: &'t str, from: usize) -> SqlResult<Option<RegexMatch<'t>>> {
        self.announce_search(text);
        let parts: Option<Parts> = match &self.0 {
            Machine::Linear(regex, None) => first_match(regex, text, from),
            Machine::Linear(regex, Some(ends)) => {
                first_match(regex, text, from).map(|first| ends.parts(text, first))
            }
            Machine::Backtracking(regex) => {
                let found = regex.search(|regex| regex.captures_from_pos(text, from))?;
                found.map(|all| all.iter().map(|part| part.map(|part| part.range())).collect())
            }
        };
        Ok(parts.map(|parts| RegexMatch { text, parts }))
    }
}

/// Returns the match that prefers the first alternative, at or after byte offset `from`.
fn first_match(regex: &regex::Regex, text: &str, from: usize) -> Option<Parts> {
    if regex.captures_len() == 1 {
        return regex.find_at(text, from).map(|whole| std::iter::once(Some(whole.range())).collect());
    }
    let mut groups = regex.capture_locations();
    regex.captures_read_at(&mut groups, text, from)?;
    Some((0..groups.len()).map(|n| groups.get(n).map(|(start, end)| start..end)).collect())
}

impl MatchEndFinder {
    /// Returns the longest or shortest match that starts where `first` does. It is usually the same one.
    fn parts(&self, text: &str, first: Parts) -> Parts {
        let Range { start, end } = first.first().cloned().flatten().unwrap_or_default();
        let input = Input::new(text)
            .range(start..)
            .anchored(Anchored::Yes)
            .earliest(self.extent == Greediness::Shortest);
        if let Some((automaton, cache)) = &self.automaton {
            let found = automaton.try_search_fwd(&mut cache.lock(), &input);
            if matches!(found, Ok(Some(found)) if found.offset() == end) {
                return first;
            }
        }
        let mut captures = self.machine.create_captures();
        self.machine.search(&mut self.cache.lock(), &input, &mut captures);
        captures.iter().map(|part| part.map(|part| part.range())).collect()
    }
}
