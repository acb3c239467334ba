//! Finds the matches of a compiled pattern: the leftmost start, and from there the longest or shortest text.

use std::ops::Range;
use std::slice;

use memchr::memmem::Finder;
use sextant_resources::sync::Mutex;

use super::capture::{Divider, Groups};
use super::dfa::{Dfa, Subject};
use super::nfa::{Compiler, Fragment, Nfa};
use super::plan::{Plan, Traits, plan};
use super::positions::Positions;
use super::tree::{Direction, Greediness, Pattern};
use crate::SqlResult;

/// A compiled regular expression.
#[derive(Debug)]
pub(crate) struct Regex {
    nfa: Nfa,
    plan: Plan,
    traits: Traits,
    group_count: usize,
    /// Finds the ends of the matches that start where the scan begins.
    forward: Fragment,
    /// Find the ends and the starts of all matches. A pattern that matches only at the start of the text needs neither.
    anywhere: Option<(Fragment, Fragment)>,
    /// For each lookaround, the fragment that finds all positions at which its pattern matches.
    lookarounds: Vec<Fragment>,
    /// Finds a text that every match contains.
    required: Option<Finder<'static>>,
    /// The states that earlier searches have built. A search takes one set for itself, so that threads do not wait for each other.
    idle: Mutex<Vec<Dfa>>,
}

/// A match with its capture groups.
pub(crate) struct RegexMatch<'t> {
    text: &'t str,
    parts: Groups,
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

impl Regex {
    pub(super) fn new(pattern: Pattern) -> SqlResult<Regex> {
        let (mut compiler, root) = (Compiler::new(&pattern), slice::from_ref(&pattern.root));
        let forward = compiler.anchored(root, Direction::Forward)?;
        let (mut anywhere, mut required) = (None, None);
        if !pattern.root.is_anchored() {
            let backward = compiler.anchored(root, Direction::Backward)?;
            anywhere = Some((compiler.unanchored(forward), compiler.unanchored(backward)));
            let text = pattern.root.required_text();
            required = (!text.is_empty()).then(|| Finder::new(&text).into_owned());
        }
        let mut lookarounds = Vec::new();
        for (looks, node) in &pattern.lookarounds {
            // The matches of a lookahead start at the position, so a scan from the other end finds them all.
            let scans = if *looks == Direction::Forward { Direction::Backward } else { Direction::Forward };
            let fragment = compiler.anchored(slice::from_ref(node), scans)?;
            lookarounds.push(compiler.unanchored(fragment));
        }
        let (plan, traits) = plan(&pattern.root, &mut compiler)?;
        let (steps, group_count) = (compiler.into_steps(), pattern.groups.len());
        let nfa = Nfa { steps, sets: pattern.sets, flags: pattern.flags };
        let idle = Mutex::default();
        Ok(Regex { nfa, plan, traits, group_count, forward, anywhere, lookarounds, required, idle })
    }

    /// Whether the pattern matches anywhere in `text`.
    pub(crate) fn is_match(&self, text: &str) -> SqlResult<bool> {
        if self.cannot_match(text) {
            return Ok(false);
        }
        let (mut search, mut is_match) = (Search::new(self, text), false);
        if self.traits.has_references {
            let starts = search.starts(0);
            return Ok(search.find(&starts, 0, Wanted::AnyMatch)?.is_some());
        }
        search.scan(self.anywhere.as_ref().map_or(&self.forward, |(ends, _)| ends), (0, text.len()), |_| {
            is_match = true;
            false
        });
        Ok(is_match)
    }

    /// Returns the first match at or after byte offset `from`.
    pub(crate) fn find<'t>(&self, text: &'t str, from: usize) -> SqlResult<Option<RegexMatch<'t>>> {
        self.matches(text, Some(from), true).next().transpose()
    }

    /// Iterates over all matches from byte offset `from`, if there is one. After an empty match, the search resumes one character
    /// later. The groups may be left unset unless `needs_groups`.
    pub(crate) fn matches<'t>(
        &self,
        text: &'t str,
        from: Option<usize>,
        needs_groups: bool,
    ) -> impl Iterator<Item = SqlResult<RegexMatch<'t>>> {
        let wanted = if needs_groups { Wanted::Groups } else { Wanted::WholeMatch };
        let mut next = from.filter(|_| !self.cannot_match(text));
        let mut prepared = next.map(|from| {
            let mut search = Search::new(self, text);
            (search.starts(from), search)
        });
        std::iter::from_fn(move || {
            let (starts, search) = prepared.as_mut()?;
            let found = search.find(starts, next.take()?, wanted).transpose()?;
            // The set of starts has no position inside a character.
            next = found.as_ref().ok().map(RegexMatch::whole).map(|whole| whole.end.max(whole.start + 1));
            Some(found)
        })
    }

    fn cannot_match(&self, text: &str) -> bool {
        sextant_resources::checkpoint_after(text.len());
        self.required.as_ref().is_some_and(|required| required.find(text.as_bytes()).is_none())
    }
}

/// How much a search must find out about a match.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Wanted {
    AnyMatch,
    WholeMatch,
    Groups,
}

/// The search of one text.
struct Search<'r, 't> {
    regex: &'r Regex,
    subject: Subject<'t>,
    dfa: Dfa,
}

impl Drop for Search<'_, '_> {
    fn drop(&mut self) {
        self.regex.idle.lock().push(std::mem::take(&mut self.dfa));
    }
}

impl<'r, 't> Search<'r, 't> {
    fn new(regex: &'r Regex, text: &'t str) -> Search<'r, 't> {
        let dfa = regex.idle.lock().pop().unwrap_or_default();
        let mut search = Search { regex, subject: Subject { text, lookarounds: Vec::new() }, dfa };
        for fragment in &regex.lookarounds {
            let span =
                if fragment.direction == Direction::Forward { (0, text.len()) } else { (text.len(), 0) };
            let found = search.positions(fragment, span);
            search.subject.lookarounds.push(found);
        }
        search
    }

    fn scan(&mut self, fragment: &Fragment, span: (usize, usize), found: impl FnMut(usize) -> bool) {
        self.dfa.scan((&self.regex.nfa, &self.subject), fragment, span, found);
    }

    fn positions(&mut self, fragment: &Fragment, (from, to): (usize, usize)) -> Positions {
        let mut found = Positions::starting_at(from.min(to));
        self.scan(fragment, (from, to), |at| {
            found.insert(at);
            true
        });
        found
    }

    /// Returns the positions from `from` on at which a match may start.
    fn starts(&mut self, from: usize) -> Positions {
        let regex = self.regex;
        let Some((_, backward)) = &regex.anywhere else {
            let mut first = Positions::starting_at(0);
            first.insert(0);
            return first;
        };
        self.positions(backward, (self.subject.text.len(), from))
    }

    /// Returns the first match that starts at one of `starts`, at or after `from`.
    fn find(&mut self, starts: &Positions, from: usize, wanted: Wanted) -> SqlResult<Option<RegexMatch<'t>>> {
        let (regex, subject, text) = (self.regex, &self.subject, self.subject.text);
        let (greediness, has_references) = (regex.traits.preference(), regex.traits.has_references);
        let groups = Groups::from_elem(None, regex.group_count + 1);
        let mut divider =
            Divider { nfa: &regex.nfa, subject, dfa: &mut self.dfa, groups, has_references, retries: 0 };
        let mut next = starts.first_from(from);
        while let Some(start) = next {
            let mut end = None;
            if has_references {
                let preference = (greediness, wanted != Wanted::AnyMatch);
                end = divider.end_with_references((&regex.plan, &regex.forward), start, preference)?;
            } else {
                divider.dfa.scan((&regex.nfa, subject), &regex.forward, (start, text.len()), |at| {
                    end = Some(at);
                    greediness == Greediness::Longest
                });
            }
            if let Some(end) = end {
                if wanted == Wanted::Groups && !has_references {
                    divider.divide(&regex.plan, start, end)?;
                }
                divider.groups[0] = Some(start..end);
                return Ok(Some(RegexMatch { text, parts: divider.groups }));
            }
            next = starts.first_from(start + 1);
        }
        Ok(None)
    }
}
