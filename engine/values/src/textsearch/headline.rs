//! `ts_headline`: selects an excerpt of a document that matches a query, and highlights the query words. Each border of an excerpt
//! is found by a search over running counts of words, with conditions that give the same excerpts as PostgreSQL 15.

use std::cmp::Reverse;
use std::ops::Range;

use super::configuration::{Configuration, NormalizedToken};
use super::lexer::{TokenKind, Tokens};
use super::query::{QueryOperand, TsQuery};
use super::rank::{Occurrence, extend_until_match};
use super::vector::LexemePosition;
use crate::{SqlError, SqlResult, sqlstate};

/// The options argument of `ts_headline`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Options {
    words_max: usize,
    words_min: usize,
    /// `ShortWord`: a headline avoids ending in a word of at most this many characters.
    short: usize,
    whole: bool,
    pieces_max: usize,
    start: String,
    stop: String,
    between: String,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            words_max: 35,
            words_min: 15,
            short: 3,
            whole: false,
            pieces_max: 0,
            start: "<b>".to_owned(),
            stop: "</b>".to_owned(),
            between: " ... ".to_owned(),
        }
    }
}

fn wrong(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

impl Options {
    /// Parses an options string such as `MaxWords=20, StartSel="<i>"`.
    ///
    /// # Errors
    /// 22023 for an unknown option or inconsistent values.
    pub fn parse(text: &str) -> SqlResult<Options> {
        let mut options = Options::default();
        let mut rest = text.trim_start_matches(|c: char| c.is_whitespace() || c == ',');
        while !rest.is_empty() {
            let bad = || SqlError::syntax(format!("invalid parameter list format: \"{text}\""));
            let (name, behind) = rest.split_once('=').ok_or_else(bad)?;
            let behind = behind.trim_start();
            let (value, behind) = match behind.chars().next().filter(|c| matches!(c, '"' | '\'')) {
                Some(quote) => behind[1..].split_once(quote).ok_or_else(bad)?,
                None => behind.split_at(behind.find([',', ' ', '\n', '\t']).unwrap_or(behind.len())),
            };
            options.set(name.trim().trim_matches('"'), value)?;
            rest = behind.trim_start_matches(|c: char| c.is_whitespace() || c == ',');
        }
        if !options.whole {
            if options.words_min >= options.words_max {
                return Err(wrong("MinWords should be less than MaxWords"));
            }
            if options.words_min == 0 {
                return Err(wrong("MinWords should be positive"));
            }
        }
        Ok(options)
    }

    fn set(&mut self, name: &str, value: &str) -> SqlResult<()> {
        let number = |below: &str| match value.parse::<i32>() {
            Ok(n) => usize::try_from(n).map_err(|_| wrong(format!("{name} should be {below}"))),
            Err(_) => Err(SqlError::invalid_text("integer", value)),
        };
        let marker = |shown: &str| match i16::try_from(value.len()) {
            Ok(_) => Ok(value.to_owned()),
            Err(_) => Err(wrong(format!("value for \"{shown}\" is too long"))),
        };
        match &name.to_ascii_lowercase()[..] {
            "maxwords" => self.words_max = number("positive")?,
            "minwords" => self.words_min = number("positive")?,
            "shortword" => self.short = number(">= 0")?,
            "maxfragments" => self.pieces_max = number(">= 0")?,
            "startsel" => self.start = marker("StartSel")?,
            "stopsel" => self.stop = marker("StopSel")?,
            "fragmentdelimiter" => self.between = marker("FragmentDelimiter")?,
            "highlightall" => {
                self.whole =
                    matches!(&value.to_ascii_lowercase()[..], "1" | "on" | "true" | "t" | "y" | "yes");
            }
            _ => return Err(wrong(format!("unrecognized headline parameter: \"{name}\""))),
        }
        Ok(())
    }
}

/// A token of the document.
struct HeadlineToken<'t> {
    kind: TokenKind,
    text: &'t str,
    /// The indexes of the query words that the token matches.
    answers: Vec<usize>,
    /// The word position of the token in the document.
    at: LexemePosition,
    is_shown: bool,
}

impl HeadlineToken<'_> {
    /// Whether the token is a URL or a hyphenated word, which is printed through its component tokens.
    fn is_whole(&self) -> bool {
        let hyphenated = [TokenKind::HyphenNumberWord, TokenKind::HyphenAsciiWord, TokenKind::HyphenWord];
        self.kind == TokenKind::Url || hyphenated.contains(&self.kind)
    }

    fn is_word(&self) -> bool {
        !matches!(self.kind, TokenKind::Blank | TokenKind::Tag) && !self.is_whole()
    }

    fn is_wanted(&self) -> bool {
        sextant_resources::checkpoint();
        !self.answers.is_empty()
    }
}

/// The tokenized document from which a headline is selected.
struct Document<'t, 'o> {
    pieces: Vec<HeadlineToken<'t>>,
    /// For each token and for the end, the numbers of words and of matching tokens before it.
    counts: Vec<(usize, usize)>,
    options: &'o Options,
}

/// A range of tokens that is a candidate for the headline.
#[derive(Clone, Copy)]
struct Fragment {
    first: usize,
    last: usize,
    /// The number of words in the range.
    words: usize,
    /// The number of those words that match the query.
    wanted: usize,
}

/// Implements `ts_headline`.
#[must_use]
pub fn headline(configuration: &Configuration, text: &str, query: &TsQuery, options: &Options) -> String {
    let mut words = Vec::new();
    if let Some(root) = &query.root {
        root.for_each_operand(&mut |word| words.push(word));
    }
    let mut document = Document::new(pieces(configuration, text, &words), options);
    if options.whole {
        document.pieces.iter_mut().for_each(|piece| piece.is_shown = true);
    } else {
        let covers = document.covers(query, &words);
        match options.pieces_max {
            0 => document.show_best(&covers),
            _ => document.show_several(&covers),
        }
    }
    document.write()
}

fn pieces<'t>(
    configuration: &Configuration,
    text: &'t str,
    words: &[&QueryOperand],
) -> Vec<HeadlineToken<'t>> {
    let mut at = 0;
    let piece = |token: super::lexer::Token<'t>| {
        let indexed = configuration.normalize_token(token.kind, token.text);
        at += usize::from(indexed != NormalizedToken::Nothing);
        let answers = match &indexed {
            NormalizedToken::Lexeme(lexeme) => {
                let is_it = |word: &QueryOperand| match word.prefix {
                    true => lexeme.starts_with(&*word.text),
                    false => **lexeme == *word.text,
                };
                (0..words.len()).filter(|n| is_it(words[*n])).collect()
            }
            _ => Vec::new(),
        };
        HeadlineToken {
            kind: token.kind,
            text: token.text,
            answers,
            at: LexemePosition::new(at, 0),
            is_shown: false,
        }
    };
    Tokens::new(text).map(piece).collect()
}

impl<'t, 'o> Document<'t, 'o> {
    fn new(pieces: Vec<HeadlineToken<'t>>, options: &'o Options) -> Document<'t, 'o> {
        let after = pieces.iter().scan((0, 0), |sum, piece| {
            *sum = (sum.0 + usize::from(piece.is_word()), sum.1 + usize::from(piece.is_wanted()));
            Some(*sum)
        });
        let counts = std::iter::once((0, 0)).chain(after).collect();
        Document { pieces, counts, options }
    }

    fn words(&self, tokens: Range<usize>) -> usize {
        sextant_resources::checkpoint();
        self.counts[tokens.end].0 - self.counts[tokens.start].0
    }

    fn fragment(&self, first: usize, last: usize) -> Fragment {
        let wanted = self.counts[last + 1].1 - self.counts[first].1;
        Fragment { first, last, words: self.words(first..last + 1), wanted }
    }

    /// Returns the token that is word number `count`, counting from 1 at token `first`.
    fn nth_word(&self, first: usize, count: usize) -> Option<usize> {
        let goal = self.counts[first].0 + count;
        let n = self.counts[1..].partition_point(|(words, _)| *words < goal);
        (n < self.pieces.len()).then_some(n)
    }

    /// Whether token `n` is a poor end for a headline: a short word, a number or a non-word that does not match the query.
    fn ends_badly(&self, n: usize) -> bool {
        sextant_resources::checkpoint();
        let piece = &self.pieces[n];
        let is_number = matches!(
            piece.kind,
            TokenKind::Scientific
                | TokenKind::Version
                | TokenKind::Float
                | TokenKind::Signed
                | TokenKind::Unsigned
        );
        let is_short = piece.text.chars().count() <= self.options.short;
        (!piece.is_word() || is_number || is_short) && !piece.is_wanted()
    }

    /// For each matching token, returns its cover: the shortest token range that starts there and satisfies
    /// the query.
    fn covers(&self, query: &TsQuery, words: &[&QueryOperand]) -> Vec<(usize, usize)> {
        let Some(root) = &query.root else { return Vec::new() };
        let wanted = (0..self.pieces.len()).filter(|n| self.pieces[*n].is_wanted());
        let (at, spots): (Vec<usize>, Vec<Occurrence>) = wanted
            .map(|n| {
                (n, Occurrence { place: self.pieces[n].at, lexeme: 0, words: self.pieces[n].answers.clone() })
            })
            .unzip();
        // Limit the search for a cover, because a longer one would be truncated in the headline anyway.
        let longest = (self.options.words_max * 10).max(100);
        let cover = |from: usize| {
            let until = at.partition_point(|n| *n <= at[from] + longest);
            extend_until_match(root, words, &spots, from..until).map(|last| (at[from], at[last]))
        };
        (0..spots.len()).filter_map(cover).collect()
    }

    /// Selects the best headline around one of the covers, or the first words of the document if there are no covers.
    fn show_best(&mut self, covers: &[(usize, usize)]) {
        let candidates = covers.iter().map(|(first, last)| (self.around(*first, *last), *last));
        let best = candidates.min_by_key(|(fragment, cover_end)| {
            (fragment.last < *cover_end, Reverse(fragment.wanted), self.ends_badly(fragment.last))
        });
        match best {
            Some((fragment, _)) => self.show(fragment.first, fragment.last),
            None => self.show_start(),
        }
    }

    /// Fits a cover to `MinWords` and `MaxWords`, with good ends where that is possible.
    fn around(&self, first: usize, last: usize) -> Fragment {
        let (most, least) = (self.options.words_max, self.options.words_min);
        if let Some(full) = self.nth_word(first, most).filter(|full| *full <= last) {
            // A cover that is too long may give up words to end well. The token after the cut decides whether it does.
            let probe = last.min(full + 1);
            let can_end = |n: &usize| !self.ends_badly(*n) || self.words(n + 1..probe + 1) >= most - least;
            return self.fragment(first, (first..=probe).rfind(can_end).unwrap_or(first).min(full));
        }
        let suffices = |tokens: Range<usize>, border: usize| {
            let words = self.words(tokens);
            words >= most || words >= least && !self.ends_badly(border)
        };
        let last_token = self.pieces.len() - 1;
        let end = (last..last_token).find(|n| suffices(first..n + 1, *n)).unwrap_or(last_token);
        if self.words(first..end + 1) >= least {
            return self.fragment(first, end);
        }
        self.fragment((0..first).rfind(|n| suffices(*n..end + 1, *n)).unwrap_or(0), end)
    }

    /// Selects up to `MaxFragments` fragments, preferring those with the most query words, and then short ones.
    fn show_several(&mut self, covers: &[(usize, usize)]) {
        let parts = |&(first, last): &(usize, usize)| {
            let (document, head) = (&*self, self.cut(first, last));
            let next = move |part: &Fragment| (part.last < last).then(|| document.cut(part.last + 1, last));
            std::iter::successors(Some(head), next)
        };
        let mut ranked: Vec<Fragment> =
            covers.iter().flat_map(parts).filter(|part| part.wanted > 0).collect();
        if ranked.is_empty() {
            return self.show_start();
        }
        ranked.sort_by_key(|part| (Reverse(part.wanted), part.words));
        let mut allowed = self.options.pieces_max;
        for part in ranked {
            sextant_resources::checkpoint();
            if allowed > 0 && !self.pieces[part.first..=part.last].iter().any(|piece| piece.is_shown) {
                let (first, last) = self.with_context(part);
                self.show(first, last);
                allowed -= 1;
            }
        }
    }

    /// Returns the first fragment of a cover, limited to `MaxWords`. It starts and ends with a query word.
    fn cut(&self, first: usize, last: usize) -> Fragment {
        let is_wanted = |n: &usize| self.pieces[*n].is_wanted();
        let first = (first..last).find(is_wanted).unwrap_or(last);
        let full = self.nth_word(first, self.options.words_max).map_or(last, |full| full.min(last));
        let counted = self.fragment(first, full);
        if last <= full + 1 {
            return Fragment { last, ..counted };
        }
        let last = (first..=full + 1).rfind(is_wanted).unwrap_or(first);
        Fragment { last, words: counted.words.saturating_sub(self.words(last + 1..full + 2)), ..counted }
    }

    /// Returns the ends of a fragment with its context, which fills `MaxWords` and avoids the fragments already selected. At most
    /// half of the context comes first.
    fn with_context(&self, Fragment { first, last, words, .. }: Fragment) -> (usize, usize) {
        let spare = self.options.words_max.saturating_sub(words);
        let is_free = |n: usize| !self.pieces[n].is_shown;
        let is_good = |n: &usize| !self.ends_badly(*n);
        let before = (0..first).rev().take_while(|n| is_free(*n) && self.words(n + 1..first) < spare / 2);
        let start = before.filter(is_good).last().unwrap_or(first);
        let spare = spare - self.words(start..first);
        let after =
            (last + 1..self.pieces.len()).take_while(|n| is_free(*n) && self.words(last + 1..*n) < spare);
        (start, after.filter(is_good).last().unwrap_or(last))
    }

    /// Selects the first `MinWords` words of the document.
    fn show_start(&mut self) {
        if let Some(last) = self.nth_word(0, self.options.words_min).or(self.pieces.len().checked_sub(1)) {
            self.show(0, last);
        }
    }

    fn show(&mut self, first: usize, last: usize) {
        self.pieces[first..=last].iter_mut().for_each(|piece| piece.is_shown = true);
    }

    fn write(&self) -> String {
        let (mut out, mut is_within) = (String::new(), false);
        for piece in &self.pieces {
            if piece.is_shown && !is_within && !out.is_empty() {
                out.push_str(&self.options.between);
            }
            is_within = piece.is_shown;
            match piece {
                _ if !piece.is_shown || piece.is_whole() => {}
                _ if piece.kind == TokenKind::Tag && !self.options.whole => out.push(' '),
                _ if piece.is_wanted() => {
                    out.extend([&*self.options.start, piece.text, &*self.options.stop]);
                }
                _ => out.push_str(piece.text),
            }
        }
        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected results come from PostgreSQL 15.
    #[test]
    fn headlines_are_those_of_postgresql() {
        let english = Configuration::from_name("english").unwrap();
        let shown = |text: &str, query: &str, options: &str| {
            let query = TsQuery::from_operator_syntax(english, query).unwrap();
            headline(english, text, &query, &Options::parse(options).unwrap())
        };
        let text = "The night ferry leaves the harbour at ten, and calls at three small islands before it reaches the \
                    lighthouse, where the crew of the ferry sleeps until the tide turns.";
        assert_eq!(
            shown(text, "island & crew", ""),
            "<b>islands</b> before it reaches the lighthouse, where the <b>crew</b> of the ferry sleeps until the tide"
        );
        assert_eq!(
            shown(text, "ferry", "MaxFragments=4, MaxWords=6, MinWords=2, StartSel=[, StopSel=]"),
            "night [ferry] leaves the harbour ... [ferry] sleeps until the tide turns"
        );
        assert_eq!(shown("nothing of that", "cat", ""), "nothing of that");
        assert_eq!(shown("", "cat", ""), "");
        assert!(Options::parse("MaxWords=3").is_err() && Options::parse("Colour=red").is_err());
    }
}
