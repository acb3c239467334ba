//! What matches a pattern. Most run in time that is linear in the text. Only those with back references or looking around go back and
//! forth, and that is bounded.

use std::ops::Range;

use parking_lot::Mutex;
use regex_automata::nfa::thompson::pikevm::{Cache, PikeVM};
use regex_automata::util::syntax;
use regex_automata::{Anchored, Input, MatchKind};

use super::translate::{Extent, Translated, invalid};
use crate::{SqlError, SqlResult, sqlstate};

/// How often the search for one match may go back. Each place of the text where none begins counts, too.
const STEPS_BACK_MAX: usize = 10_000_000;

/// A compiled pattern.
#[derive(Debug)]
pub(crate) struct Regex(Machine);

#[derive(Debug)]
enum Machine {
    /// It finds where a match begins. Of alternatives it takes the first, so another one may have to say where that ends.
    Linear(regex::Regex, Option<Box<Ends>>),
    Backtracking(fancy_regex::Regex),
}

/// Follows all ways to match from one place on.
#[derive(Debug)]
struct Ends {
    extent: Extent,
    machine: PikeVM,
    cache: Mutex<Cache>,
}

/// A match.
pub(crate) struct Found<'t> {
    text: &'t str,
    /// All of it, then its groups.
    parts: Vec<Option<Range<usize>>>,
}

impl<'t> Found<'t> {
    /// The bytes of all of it.
    pub(crate) fn whole(&self) -> Range<usize> {
        self.range(0).unwrap_or_default()
    }

    /// The bytes of a group, from 1.
    pub(crate) fn range(&self, n: usize) -> Option<Range<usize>> {
        self.parts.get(n)?.clone()
    }

    /// The text of a group, from 1; of all of it for 0.
    pub(crate) fn part(&self, n: usize) -> Option<&'t str> {
        self.text.get(self.range(n)?)
    }

    /// How many groups the pattern has.
    pub(crate) fn groups(&self) -> usize {
        self.parts.len().saturating_sub(1)
    }
}

fn too_complex() -> SqlError {
    invalid("regular expression is too complex")
}

fn gave_up(_: fancy_regex::Error) -> SqlError {
    SqlError::new(sqlstate::PROGRAM_LIMIT, "regular expression needs too much backtracking for this text")
        .detail(format!(
            "A pattern with back references, look-ahead or look-behind may go back {STEPS_BACK_MAX} times for one match, and keep a \
             million places to go back to."
        ))
        .hint("Write the pattern without these, or without quantifiers within quantifiers, or search a shorter text.")
}

impl Regex {
    pub(super) fn new(pattern: &Translated) -> SqlResult<Regex> {
        let Translated { text, flags, goes_back, extent, .. } = pattern;
        let (any_case, any_dot, lines) = (flags.ignore_case, !flags.stops_at_newline, flags.lines);
        if *goes_back {
            let mut builder = fancy_regex::RegexBuilder::new(text);
            builder.case_insensitive(any_case).dot_matches_new_line(any_dot).multi_line(lines);
            builder.backtrack_limit(STEPS_BACK_MAX).leftmost_longest(pattern.wants_longest_alternative);
            let refused = |error: fancy_regex::Error| too_complex().detail(format!("{error}."));
            return Ok(Regex(Machine::Backtracking(builder.build().map_err(refused)?)));
        }
        let mut builder = regex::RegexBuilder::new(text);
        builder.case_insensitive(any_case).dot_matches_new_line(any_dot).multi_line(lines);
        let regex = builder.build().map_err(|error| match &error {
            // The last line of many says what is wrong.
            regex::Error::Syntax(text) => {
                invalid(text.lines().last().unwrap_or_default().trim_start_matches("error: "))
            }
            _ => too_complex(),
        })?;
        let ends = |extent: Extent| {
            let syntax = syntax::Config::new()
                .case_insensitive(any_case)
                .dot_matches_new_line(any_dot)
                .multi_line(lines);
            let all = PikeVM::config().match_kind(MatchKind::All);
            let machine =
                PikeVM::builder().syntax(syntax).configure(all).build(text).map_err(|_| too_complex())?;
            SqlResult::Ok(Box::new(Ends { extent, cache: Mutex::new(machine.create_cache()), machine }))
        };
        Ok(Regex(Machine::Linear(regex, extent.map(ends).transpose()?)))
    }

    /// Whether a part of the text matches.
    pub(crate) fn is_match(&self, text: &str) -> SqlResult<bool> {
        match &self.0 {
            Machine::Linear(regex, _) => Ok(regex.is_match(text)),
            Machine::Backtracking(regex) => regex.is_match(text).map_err(gave_up),
        }
    }

    /// The first match from a byte on.
    pub(crate) fn find<'t>(&self, text: &'t str, from: usize) -> SqlResult<Option<Found<'t>>> {
        let parts = match &self.0 {
            Machine::Linear(regex, None) => regex
                .captures_at(text, from)
                .map(|all| all.iter().map(|part| part.map(|part| part.range())).collect()),
            Machine::Linear(regex, Some(ends)) => {
                regex.find_at(text, from).map(|first| ends.parts(text, first.start()))
            }
            Machine::Backtracking(regex) => {
                let found = regex.captures_from_pos(text, from).map_err(gave_up)?;
                found.map(|all| all.iter().map(|part| part.map(|part| part.range())).collect())
            }
        };
        Ok(parts.map(|parts| Found { text, parts }))
    }
}

impl Ends {
    /// The parts of the match that begins at a byte.
    fn parts(&self, text: &str, start: usize) -> Vec<Option<Range<usize>>> {
        let input =
            Input::new(text).range(start..).anchored(Anchored::Yes).earliest(self.extent == Extent::Shortest);
        let mut captures = self.machine.create_captures();
        self.machine.search(&mut self.cache.lock(), &input, &mut captures);
        captures.iter().map(|part| part.map(|part| part.range())).collect()
    }
}
