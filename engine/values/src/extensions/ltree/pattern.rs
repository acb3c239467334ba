//! The types `lquery`, a pattern for whole paths, and `ltxtquery`, a Boolean query for labels at any position.

use std::borrow::Cow;
use std::fmt::{self, Display, Formatter};

use super::path::{LEVELS_MAX, Path, split_label, syntax_error};
use crate::extensions::boolean_query::{BooleanQuery, query_type};
use crate::{SqlError, SqlResult, SqlType, sqlstate};

/// A pattern for one label.
#[derive(Debug, PartialEq)]
struct LabelPattern {
    text: String,
    /// `%`: each word of the text, separated by underscores, must match a word of the label.
    is_by_words: bool,
    /// `@`
    ignores_case: bool,
    /// `*`
    is_prefix: bool,
}

impl LabelPattern {
    /// Parses a pattern at the start of a text, and returns it with the rest. Returns `None` if no label is there.
    fn parse(text: &str) -> SqlResult<Option<(LabelPattern, &str)>> {
        let (label, after) = split_label(text)?;
        let rest = after.trim_start_matches(['%', '@', '*']);
        let has = |flag| after[..after.len() - rest.len()].contains(flag);
        let pattern = LabelPattern {
            text: label.to_owned(),
            is_by_words: has('%'),
            ignores_case: has('@'),
            is_prefix: has('*'),
        };
        Ok((!label.is_empty()).then_some((pattern, rest)))
    }

    fn matches(&self, label: &str) -> bool {
        sextant_resources::checkpoint();
        let [text, label] = [&self.text[..], label].map(|text| {
            if self.ignores_case {
                Cow::Owned(crate::case::lowercase_letters(text))
            } else {
                Cow::Borrowed(text)
            }
        });
        let fits = |wanted: &str, found: &str| {
            if self.is_prefix { found.starts_with(wanted) } else { found == wanted }
        };
        match self.is_by_words {
            true => text
                .split('_')
                .filter(|word| !word.is_empty())
                .all(|word| label.split('_').any(|found| fits(word, found))),
            false => fits(&text, &label),
        }
    }
}

impl Display for LabelPattern {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let flags = [(self.is_by_words, "%"), (self.ignores_case, "@"), (self.is_prefix, "*")];
        f.write_str(&self.text)?;
        flags.iter().filter(|(is_set, _)| *is_set).try_for_each(|(_, flag)| f.write_str(flag))
    }
}

/// The part of an `lquery` between two dots.
#[derive(Debug, PartialEq)]
struct Item {
    /// The alternatives for a label. There are none for `*`, which matches any label.
    alternatives: Vec<LabelPattern>,
    is_negated: bool,
    /// The least and greatest number of labels, if a quantifier was written.
    quantifier: Option<(usize, usize)>,
}

impl Item {
    fn repetitions(&self) -> (usize, usize) {
        self.quantifier.unwrap_or(if self.alternatives.is_empty() { (0, LEVELS_MAX) } else { (1, 1) })
    }

    fn matches(&self, label: &str) -> bool {
        self.alternatives.is_empty()
            || self.alternatives.iter().any(|pattern| pattern.matches(label)) != self.is_negated
    }
}

impl Display for Item {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let alternatives: Vec<String> = self.alternatives.iter().map(ToString::to_string).collect();
        match alternatives.is_empty() {
            true => f.write_str("*")?,
            false => write!(f, "{}{}", if self.is_negated { "!" } else { "" }, alternatives.join("|"))?,
        }
        match self.quantifier {
            None => Ok(()),
            Some((low, high)) if low == high => write!(f, "{{{low}}}"),
            Some((0, LEVELS_MAX)) => f.write_str(if alternatives.is_empty() { "" } else { "{,}" }),
            Some((0, high)) => write!(f, "{{,{high}}}"),
            Some((low, LEVELS_MAX)) => write!(f, "{{{low},}}"),
            Some((low, high)) => write!(f, "{{{low},{high}}}"),
        }
    }
}

/// A value of type `lquery`, such as `Top.*{0,2}.sport*@.!football|tennis`.
#[derive(Debug, PartialEq)]
pub(super) struct PathPattern(Vec<Item>);

/// Parses the digits at the start of a text, if there are any.
fn parse_limit(text: &str) -> SqlResult<(Option<usize>, &str)> {
    let (digits, rest) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    match digits.parse() {
        _ if digits.is_empty() => Ok((None, rest)),
        Ok(limit @ ..=LEVELS_MAX) => Ok((Some(limit), rest)),
        _ => Err(SqlError::new(sqlstate::PROGRAM_LIMIT, "lquery syntax error")
            .detail(format!("The limit ({digits}) exceeds the maximum allowed ({LEVELS_MAX})."))),
    }
}

impl PathPattern {
    fn parse(text: &str) -> SqlResult<PathPattern> {
        let (mut items, mut rest) = (Vec::new(), text);
        loop {
            let (item, after) = PathPattern::parse_item(text, rest)?;
            items.push(item);
            match after.strip_prefix('.') {
                Some(next) => rest = next,
                None if after.is_empty() => return Ok(PathPattern(items)),
                None => return Err(syntax_error("lquery", text, after)),
            }
        }
    }

    fn parse_item<'t>(text: &str, mut rest: &'t str) -> SqlResult<(Item, &'t str)> {
        let invalid = |rest: &str| syntax_error("lquery", text, rest);
        let mut item = Item { alternatives: Vec::new(), is_negated: rest.starts_with('!'), quantifier: None };
        let mut next = Some(rest.strip_prefix('!').unwrap_or(rest));
        if let Some(after) = rest.strip_prefix('*') {
            (next, rest) = (None, after);
        }
        while let Some(unread) = next {
            let (pattern, after) = LabelPattern::parse(unread)?.ok_or_else(|| invalid(unread))?;
            item.alternatives.push(pattern);
            (next, rest) = (after.strip_prefix('|'), after);
        }
        let Some(inside) = rest.strip_prefix('{') else { return Ok((item, rest)) };
        let (low, rest) = parse_limit(inside)?;
        let (high, rest) = match rest.strip_prefix(',') {
            Some(after) => parse_limit(after)?,
            None => (Some(low.ok_or_else(|| invalid(rest))?), rest),
        };
        let (low, high) = (low.unwrap_or(0), high.unwrap_or(LEVELS_MAX));
        if low > high {
            let detail = format!("Low limit ({low}) is greater than high limit ({high}).");
            return Err(SqlError::syntax("lquery syntax error").detail(detail));
        }
        item.quantifier = Some((low, high));
        Ok((item, rest.strip_prefix('}').ok_or_else(|| invalid(rest))?))
    }

    fn to_text(&self) -> String {
        self.0.iter().map(ToString::to_string).collect::<Vec<_>>().join(".")
    }

    fn to_stored_text(&self) -> String {
        self.to_text()
    }

    /// Whether the pattern matches the whole path. The time is the product of their lengths.
    pub(super) fn matches(&self, path: &Path) -> bool {
        let labels: Vec<&str> = path.labels().collect();
        // `reached[n]` counts the prefixes of fewer than `n` labels that the items so far match.
        let mut reached = vec![1; labels.len() + 2];
        reached[0] = 0;
        for item in &self.0 {
            sextant_resources::checkpoint_after(labels.len());
            let (low, high) = item.repetitions();
            let (mut next, mut run) = (vec![0; reached.len()], 0);
            for end in 0..=labels.len() {
                run = if end > 0 && item.matches(labels[end - 1]) { run + 1 } else { 0 };
                let longest = run.min(high);
                let is_reached = low <= longest && reached[end - low + 1] > reached[end - longest];
                next[end + 1] = next[end] + usize::from(is_reached);
            }
            if next[labels.len() + 1] == 0 {
                return false;
            }
            reached = next;
        }
        reached[labels.len() + 1] > reached[labels.len()]
    }

    /// Returns the path with which all matching paths begin.
    pub(super) fn fixed_prefix(&self) -> SqlResult<Path> {
        Path::from_labels(self.0.iter().map_while(|item| match &item.alternatives[..] {
            [LabelPattern { text, is_by_words: false, ignores_case: false, is_prefix: false }]
                if !item.is_negated && item.quantifier.is_none() =>
            {
                Some(text.as_str())
            }
            _ => None,
        }))
    }
}

query_type!(PathPattern, LQUERY);

/// A value of type `ltxtquery`, such as `Europe & Russia*@ & !Transportation`.
#[derive(Debug, PartialEq)]
pub(super) struct LabelQuery(BooleanQuery<LabelPattern>);

impl LabelQuery {
    fn parse(text: &str) -> SqlResult<LabelQuery> {
        BooleanQuery::parse(text, |text| LabelPattern::parse(text).ok()?).map(LabelQuery)
    }

    fn to_text(&self) -> String {
        self.0.to_text(false)
    }

    fn to_stored_text(&self) -> String {
        self.0.to_text(true)
    }

    pub(super) fn matches(&self, path: &Path) -> bool {
        self.0.matches(&|pattern| path.labels().any(|label| pattern.matches(label)))
    }
}

query_type!(LabelQuery, LTXTQUERY);
