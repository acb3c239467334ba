//! The tsquery parsers: with operators (`tsquery`, `to_tsquery`), for plain text (`plainto_tsquery`, `phraseto_tsquery`), and for
//! web search syntax (`websearch_to_tsquery`).

use super::configuration::{Configuration, NormalizedToken};
use super::lexer::Tokens;
use super::query::{Node, QueryOperand, TsQuery, too_deep};
use super::vector::{POSITION_MAX, WORD_MAX, read_word};
use crate::{SqlError, SqlResult, sqlstate};

/// The maximum nesting depth of parentheses and NOT operators.
const LEVELS_MAX: usize = 200;

/// A subquery during parsing, which tracks removed stop words so that phrase distances stay correct.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Subquery {
    Node(Node),
    /// A subquery of only stop words, with the distance that it adds between its neighbors in a phrase.
    StopWordsOnly(u16),
    /// A subquery with the number of stop words removed at its start and at its end.
    Trimmed(u16, Node, u16),
}

/// The operator that joins two subqueries.
#[derive(Clone, Copy, PartialEq, Eq)]
enum JoinOperator {
    All,
    Any,
    Phrase(u16),
}

/// A callback that converts an operand, with its weights and prefix flag, to a subquery.
type OperandBuilder<'f> = dyn FnMut(&str, u8, bool) -> SqlResult<Subquery> + 'f;

impl Subquery {
    /// Returns the remaining node, with the number of stop words removed at its start and at its end.
    fn open(self) -> (u16, Option<Node>, u16) {
        match self {
            Subquery::Node(node) => (0, Some(node), 0),
            Subquery::StopWordsOnly(width) => (width, None, width),
            Subquery::Trimmed(start, node, end) => (start, Some(node), end),
        }
    }

    fn cut(start: u16, node: Node, end: u16) -> Subquery {
        if start == 0 && end == 0 { Subquery::Node(node) } else { Subquery::Trimmed(start, node, end) }
    }

    /// Joins two subqueries. A stop word removed from a phrase increases the distance between its neighbors.
    fn joined(self, between: JoinOperator, right: Subquery) -> Subquery {
        let sum = |a: u16, b: u16| a.saturating_add(b).min(POSITION_MAX + 1);
        let ((start, left, before), (behind, right, end)) = (self.open(), right.open());
        let distance = match between {
            JoinOperator::Phrase(distance) => distance,
            _ => 0,
        };
        let is_phrase = matches!(between, JoinOperator::Phrase(_));
        match (left, right) {
            (None, None) if is_phrase => Subquery::StopWordsOnly(sum(sum(start, distance), behind)),
            (None, None) => Subquery::StopWordsOnly(start.max(behind)),
            (None, Some(right)) if is_phrase => Subquery::cut(sum(sum(start, distance), behind), right, end),
            (None, Some(right)) => Subquery::cut(behind, right, end),
            (Some(left), None) if is_phrase => Subquery::cut(start, left, sum(sum(before, distance), end)),
            (Some(left), None) => Subquery::cut(start, left, before),
            (Some(left), Some(right)) => match between {
                JoinOperator::Phrase(_) => {
                    let distance = sum(distance, sum(before, behind));
                    Subquery::cut(start, Node::phrase(left, distance, right), end)
                }
                JoinOperator::All => Subquery::Node(Node::all(left, right)),
                JoinOperator::Any => Subquery::Node(Node::any(left, right)),
            },
        }
    }

    fn negated(self) -> Subquery {
        let not = |node| Node::Not(Box::new(node));
        match self {
            Subquery::Node(node) => Subquery::Node(not(node)),
            Subquery::StopWordsOnly(width) => Subquery::StopWordsOnly(width),
            Subquery::Trimmed(start, node, end) => Subquery::Trimmed(start, not(node), end),
        }
    }

    fn finish(self) -> SqlResult<TsQuery> {
        TsQuery::new(self.open().1)
    }
}

/// Parses a query with operators. `make` converts each operand to a subquery.
pub(super) fn operators(text: &str, make: &mut OperandBuilder<'_>) -> SqlResult<TsQuery> {
    if text.trim().is_empty() {
        return Ok(TsQuery::default());
    }
    let mut reader = Reader { text, rest: text, make, levels: 0 };
    let whole = reader.any()?;
    reader.skip();
    if reader.rest.is_empty() { whole.finish() } else { Err(reader.bad()) }
}

struct Reader<'t, 'f> {
    text: &'t str,
    rest: &'t str,
    make: &'t mut OperandBuilder<'f>,
    levels: usize,
}

impl Reader<'_, '_> {
    fn bad(&self) -> SqlError {
        SqlError::syntax(format!("syntax error in tsquery: \"{}\"", self.text))
    }

    fn skip(&mut self) {
        self.rest = self.rest.trim_start();
    }

    fn takes(&mut self, symbol: char) -> bool {
        self.skip();
        let behind = self.rest.strip_prefix(symbol);
        self.rest = behind.unwrap_or(self.rest);
        behind.is_some()
    }

    fn any(&mut self) -> SqlResult<Subquery> {
        let mut left = self.all()?;
        while self.takes('|') {
            left = left.joined(JoinOperator::Any, self.all()?);
        }
        Ok(left)
    }

    fn all(&mut self) -> SqlResult<Subquery> {
        let mut left = self.phrase()?;
        while self.takes('&') {
            left = left.joined(JoinOperator::All, self.phrase()?);
        }
        Ok(left)
    }

    fn phrase(&mut self) -> SqlResult<Subquery> {
        let mut left = self.one()?;
        while self.takes('<') {
            let (distance, behind) = self.rest.split_once('>').ok_or_else(|| self.bad())?;
            let distance = match distance {
                "-" => 1,
                digits if !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_digit()) => {
                    let distance =
                        digits.parse::<u16>().ok().filter(|distance| *distance <= POSITION_MAX + 1);
                    distance.ok_or_else(|| {
                        let message = format!(
                            "distance in phrase operator must be an integer value between zero and {} inclusive",
                            POSITION_MAX + 1
                        );
                        SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
                    })?
                }
                _ => return Err(self.bad()),
            };
            self.rest = behind;
            left = left.joined(JoinOperator::Phrase(distance), self.one()?);
        }
        Ok(left)
    }

    fn one(&mut self) -> SqlResult<Subquery> {
        sextant_resources::checkpoint();
        self.levels += 1;
        if self.levels > LEVELS_MAX {
            return Err(too_deep());
        }
        let part = if self.takes('!') {
            self.one()?.negated()
        } else if self.takes('(') {
            let inner = self.any()?;
            if !self.takes(')') {
                return Err(self.bad());
            }
            inner
        } else {
            self.word()?
        };
        self.levels -= 1;
        Ok(part)
    }

    fn word(&mut self) -> SqlResult<Subquery> {
        sextant_resources::checkpoint();
        if self.rest.is_empty() {
            return Err(SqlError::syntax(format!("no operand in tsquery: \"{}\"", self.text)));
        }
        let ends = |c: char| matches!(c, '!' | '&' | '|' | '(' | ')' | '<');
        if self.rest.starts_with(|c: char| c == ':' || ends(c)) {
            return Err(self.bad());
        }
        let (word, behind) = read_word(self.rest, ends).ok_or_else(|| self.bad())?;
        self.rest = behind;
        let (mut weights, mut prefix) = (0, false);
        if let Some(flags) = self.rest.strip_prefix(':') {
            let len = flags.find(|c: char| !matches!(c, 'a'..='d' | 'A'..='D' | '*')).unwrap_or(flags.len());
            for flag in flags[..len].bytes() {
                match flag {
                    b'*' => prefix = true,
                    letter => weights |= 8 >> (letter.to_ascii_lowercase() - b'a'),
                }
            }
            self.rest = &flags[len..];
        }
        if word.len() > WORD_MAX {
            let message = format!("word is too long in tsquery: \"{}\"", self.text);
            return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, message));
        }
        (self.make)(&word, weights, prefix)
    }
}

/// Normalizes `text` into lexemes and joins them with the operator `between`.
fn lexemes(
    configuration: &Configuration,
    text: &str,
    between: JoinOperator,
    (weights, prefix): (u8, bool),
) -> Subquery {
    // Leading stop words are dropped, because a phrase distance is measured from a preceding word, and there is none.
    let (mut whole, mut missing): (Option<Subquery>, u16) = (None, 0);
    let mut add = |part: Subquery| {
        whole = Some(match whole.take() {
            Some(before) => before.joined(between, part),
            None => part,
        });
    };
    let mut is_first = true;
    for token in Tokens::new(text) {
        match configuration.normalize_token(token.kind, token.text) {
            NormalizedToken::Nothing => {}
            NormalizedToken::StopWord => missing = missing.saturating_add(u16::from(!is_first)),
            NormalizedToken::Lexeme(word) if word.is_empty() || word.len() > WORD_MAX => {}
            NormalizedToken::Lexeme(word) => {
                (0..std::mem::take(&mut missing)).for_each(|_| add(Subquery::StopWordsOnly(0)));
                add(Subquery::Node(Node::Word(QueryOperand { text: word.into(), weights, prefix })));
                is_first = false;
            }
        }
    }
    whole.unwrap_or(Subquery::StopWordsOnly(0))
}

impl TsQuery {
    /// Implements `to_tsquery`.
    ///
    /// # Errors
    /// 42601 for invalid syntax.
    pub fn from_operator_syntax(configuration: &Configuration, text: &str) -> SqlResult<TsQuery> {
        operators(text, &mut |word, weights, prefix| {
            Ok(lexemes(configuration, word, JoinOperator::Phrase(1), (weights, prefix)))
        })
    }

    /// Implements `plainto_tsquery`, which joins all words with AND.
    ///
    /// # Errors
    /// None. It returns a `Result` to have the same signature as the other parsers.
    pub fn from_plain_text(configuration: &Configuration, text: &str) -> SqlResult<TsQuery> {
        lexemes(configuration, text, JoinOperator::All, (0, false)).finish()
    }

    /// Implements `phraseto_tsquery`, which joins all words into a phrase.
    ///
    /// # Errors
    /// None. It returns a `Result` to have the same signature as the other parsers.
    pub fn from_phrase(configuration: &Configuration, text: &str) -> SqlResult<TsQuery> {
        lexemes(configuration, text, JoinOperator::Phrase(1), (0, false)).finish()
    }

    /// Implements `websearch_to_tsquery`: words, `"phrases"`, `or`, and `-` for NOT. It never raises a syntax error.
    ///
    /// # Errors
    /// 54001 for too many NOT operators.
    pub fn from_websearch(configuration: &Configuration, text: &str) -> SqlResult<TsQuery> {
        let (mut any, mut all): (Option<Subquery>, Option<Subquery>) = (None, None);
        let mut rest = text;
        let ignored = |c: char| c.is_whitespace() || matches!(c, '!' | '&' | '|' | '(' | ')' | '<');
        // A colon ends a word, and then starts the next one.
        let ends_word = |(at, c): &(usize, char)| ignored(*c) || *c == '"' || (*c == ':' && *at > 0);
        loop {
            rest = rest.trim_start_matches(ignored);
            if let Some(behind) = all.as_ref().and_then(|_| strip_or_keyword(rest)) {
                any = join(any, JoinOperator::Any, all.take());
                rest = behind;
                continue;
            }
            let mut nots = 0;
            while let Some(behind) = rest.strip_prefix('-') {
                nots += 1;
                rest = behind.trim_start_matches(ignored);
            }
            if rest.is_empty() {
                break;
            }
            let (own, behind) = match rest.strip_prefix('"') {
                Some(quoted) => quoted.split_once('"').unwrap_or((quoted, "")),
                None => rest.split_at(rest.char_indices().find(ends_word).map_or(rest.len(), |(at, _)| at)),
            };
            rest = behind;
            if nots > LEVELS_MAX {
                return Err(too_deep());
            }
            let mut part = lexemes(configuration, own, JoinOperator::Phrase(1), (0, false));
            (0..nots).for_each(|_| part = std::mem::replace(&mut part, Subquery::StopWordsOnly(0)).negated());
            all = join(all, JoinOperator::All, Some(part));
        }
        join(any, JoinOperator::Any, all).unwrap_or(Subquery::StopWordsOnly(0)).finish()
    }
}

fn join(left: Option<Subquery>, between: JoinOperator, right: Option<Subquery>) -> Option<Subquery> {
    match (left, right) {
        (Some(left), Some(right)) => Some(left.joined(between, right)),
        (left, right) => left.or(right),
    }
}

/// If `text` starts with the keyword `or` and another word follows, returns the text after the keyword.
fn strip_or_keyword(text: &str) -> Option<&str> {
    let word = text.get(..2).filter(|word| word.eq_ignore_ascii_case("or"))?;
    let behind = &text[word.len()..];
    let is_word = behind.starts_with(|c: char| c.is_alphanumeric() || matches!(c, '-' | '_' | '.' | '/'));
    (!is_word && behind.contains(char::is_alphanumeric)).then_some(behind)
}

#[cfg(test)]
mod tests {
    use super::*;

    type Read = fn(&Configuration, &str) -> SqlResult<TsQuery>;

    /// The expected results come from PostgreSQL 15.
    #[test]
    fn queries_are_read_as_postgresql_reads_them() {
        let shown = |read: Read, of: &str, text: &str| {
            let mut out = String::new();
            read(Configuration::from_name(of).unwrap(), text).unwrap().write(&mut out);
            out
        };
        let (to, plain): (Read, Read) = (TsQuery::from_operator_syntax, TsQuery::from_plain_text);
        let (phrase, web): (Read, Read) = (TsQuery::from_phrase, TsQuery::from_websearch);
        for (read, of, text, expected) in [
            (to, "english", "the", ""),
            (to, "english", "the & cat", "'cat'"),
            (to, "english", "cat <-> the <-> dog", "'cat' <2> 'dog'"),
            (
                to,
                "english",
                "cat & 'big dogs' | super-novae:*",
                "'cat' & 'big' <-> 'dog' | 'super-nova':* <-> 'super':* <-> 'nova':*",
            ),
            (plain, "english", "The Fat Rats & cats", "'fat' & 'rat' & 'cat'"),
            (phrase, "english", "The Fat and the Rats", "'fat' <3> 'rat'"),
            (
                web,
                "english",
                "\"supernovae stars\" -crab or fish and \"a\" -\"x y\" foo-bar",
                "'supernova' <-> 'star' & !'crab' | 'fish' & !( 'x' <-> 'y' ) & 'foo-bar' <-> 'foo' <-> 'bar'",
            ),
            (web, "english", " \"", ""),
            (web, "english", "or a or", ""),
            (web, "english", "a or or b", "'b'"),
            (web, "simple", "orange or", "'orange' & 'or'"),
            (web, "simple", "x\"a b\"y", "'x' & 'a' <-> 'b' & 'y'"),
            (web, "simple", "a OR b c", "'a' | 'b' & 'c'"),
            (web, "simple", "a or(b", "'a' | 'b'"),
            (web, "simple", "a or-b", "'a' & 'or-b' <-> 'or' <-> 'b'"),
            (web, "simple", "'a b' c\\d", "'a' & 'b' & 'c' <-> 'd'"),
        ] {
            assert_eq!(shown(read, of, text), expected, "{text}");
        }
    }
}
