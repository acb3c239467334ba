//! `ts_headline`: selects an excerpt of a document that matches a query, and highlights the query words. The selection follows
//! PostgreSQL's algorithm.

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
    let mut document = Document { pieces: pieces(configuration, text, &words), options };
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

impl Document<'_, '_> {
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
        let mut best: Option<(Fragment, bool)> = None;
        for (first, last) in covers {
            let stretch = self.around(*first, *last);
            let has_all = stretch.first <= *first && stretch.last >= *last;
            let is_better = best.is_none_or(|(best, had_all)| match has_all.cmp(&had_all) {
                std::cmp::Ordering::Equal if stretch.wanted == best.wanted => {
                    !self.ends_badly(stretch.last) && self.ends_badly(best.last)
                }
                std::cmp::Ordering::Equal => stretch.wanted > best.wanted,
                order => order.is_gt(),
            });
            if is_better {
                best = Some((stretch, has_all));
            }
        }
        match best {
            Some((stretch, _)) => self.show(stretch.first, stretch.last),
            None => self.show_start(),
        }
    }

    fn add(&self, n: usize, stretch: &mut Fragment) {
        stretch.words += usize::from(self.pieces[n].is_word());
        stretch.wanted += usize::from(self.pieces[n].is_wanted());
    }

    /// Extends or truncates a cover so that the headline respects `MinWords` and `MaxWords` and, where
    /// possible, does not end in a short word or a non-word.
    fn around(&self, first: usize, last: usize) -> Fragment {
        let (most, least) = (self.options.words_max, self.options.words_min);
        let mut stretch = Fragment { first, last: first, words: 0, wanted: 0 };
        let mut n = first;
        while n <= last && stretch.words < most {
            self.add(n, &mut stretch);
            stretch.last = n;
            n += 1;
        }
        if stretch.words < most {
            // There is room for more words, so extend to a token that `ends_badly` does not reject.
            n -= 1;
            while n < self.pieces.len() && stretch.words < most {
                if n > last {
                    self.add(n, &mut stretch);
                }
                stretch.last = n;
                if !self.ends_badly(n) && stretch.words >= least {
                    break;
                }
                n += 1;
            }
            if stretch.words < least {
                // The document has ended, so extend backward instead.
                while stretch.first > 0 {
                    stretch.first -= 1;
                    self.add(stretch.first, &mut stretch);
                    let is_enough = stretch.words >= least && !self.ends_badly(stretch.first);
                    if stretch.words >= most || is_enough {
                        break;
                    }
                }
            }
        } else {
            let mut n = n.min(last);
            while stretch.words > least && self.ends_badly(n) {
                stretch.words -= usize::from(self.pieces[n].is_word());
                stretch.last = n.saturating_sub(1);
                n = stretch.last;
            }
        }
        stretch
    }

    /// Selects up to `MaxFragments` fragments, preferring those with the most query words.
    fn show_several(&mut self, covers: &[(usize, usize)]) {
        let mut stretches = Vec::new();
        for (first, last) in covers {
            let mut first = *first;
            while first <= *last {
                let stretch = self.cut(first, *last);
                first = stretch.last + 1;
                stretches.push(stretch);
            }
        }
        let mut shown = 0;
        while shown < self.options.pieces_max {
            let order = |stretch: &&Fragment| (std::cmp::Reverse(stretch.wanted), stretch.words);
            let Some(best) = stretches.iter().filter(|stretch| stretch.wanted > 0).min_by_key(order) else {
                break;
            };
            let best = self.widened(*best);
            self.show(best.first, best.last);
            stretches.retain(|other| other.last < best.first || other.first > best.last);
            shown += 1;
        }
        if shown == 0 {
            self.show_start();
        }
    }

    /// Returns the first fragment of a cover, limited to `MaxWords`. It starts and ends with a query word.
    fn cut(&self, first: usize, last: usize) -> Fragment {
        let first = (first..=last).find(|n| self.pieces[*n].is_wanted()).unwrap_or(last);
        let mut stretch = Fragment { first, last: first, words: 0, wanted: 0 };
        let mut n = first;
        while n <= last && stretch.words < self.options.words_max {
            self.add(n, &mut stretch);
            n += 1;
        }
        stretch.last = last;
        if last > n {
            stretch.last = n;
            while stretch.last > first && !self.pieces[stretch.last].is_wanted() {
                stretch.words -= usize::from(self.pieces[stretch.last].is_word()).min(stretch.words);
                stretch.last -= 1;
            }
        }
        stretch
    }

    /// Extends a fragment on both sides, up to `MaxWords` and without overlapping fragments already selected.
    fn widened(&self, mut stretch: Fragment) -> Fragment {
        let most = self.options.words_max;
        if stretch.words >= most {
            return stretch;
        }
        let (first, last) = (stretch.first, stretch.last);
        let room = (most - stretch.words) / 2;
        let (mut before, mut n) = (0, first);
        while n > 0 && before < room && !self.pieces[n - 1].is_shown {
            n -= 1;
            before += usize::from(self.pieces[n].is_word());
        }
        while n < first && self.ends_badly(n) {
            before -= usize::from(self.pieces[n].is_word());
            n += 1;
        }
        stretch.first = n;
        stretch.words += before;
        n = last;
        while n + 1 < self.pieces.len() && stretch.words < most && !self.pieces[n + 1].is_shown {
            n += 1;
            stretch.words += usize::from(self.pieces[n].is_word());
        }
        while n > last && self.ends_badly(n) {
            n -= 1;
        }
        stretch.last = n;
        stretch
    }

    /// Selects the first `MinWords` words of the document.
    fn show_start(&mut self) {
        let (mut words, mut end) = (0, 0);
        while end < self.pieces.len() && words < self.options.words_min {
            words += usize::from(self.pieces[end].is_word());
            end += 1;
        }
        if end > 0 {
            self.show(0, end - 1);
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
        let text = "The most common type of search\nis to find all documents containing given query terms\nand \
                    return them in order of their similarity to the\nquery.";
        assert_eq!(
            shown(text, "query & similarity", ""),
            "containing given <b>query</b> terms\nand return them in order of their <b>similarity</b> to \
             the\n<b>query</b>."
        );
        let text = "Search terms may occur\nmany times in a document,\nrequiring ranking of the search matches to \
                    decide which\noccurrences to display in the result.";
        assert_eq!(
            shown(text, "search & term", "MaxFragments=10, MaxWords=7, MinWords=3, StartSel=<<, StopSel=>>"),
            "<<Search>> <<terms>> may occur\nmany times ... ranking of the <<search>> matches to decide"
        );
        assert_eq!(shown("nothing of that", "cat", ""), "nothing of that");
        assert_eq!(shown("", "cat", ""), "");
        assert!(Options::parse("MaxWords=3").is_err() && Options::parse("Colour=red").is_err());
    }
}
