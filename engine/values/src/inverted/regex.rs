//! Derives from a regular expression the trigrams that a matching text must have.
//!
//! Only runs of literal characters yield trigrams. A pattern with syntax that this module does not know yields no condition.

use std::iter::Peekable;
use std::str::Chars;

use super::{KeyCondition, like_condition};

/// The deepest nesting of groups that is analyzed.
const DEPTH_MAX: usize = 50;

/// Returns the condition for the operators `~` and `~*`.
pub(super) fn search(pattern: &str) -> KeyCondition {
    let mut reader = Reader(without_options(pattern).chars().peekable());
    reader.alternatives(0).filter(|_| reader.0.next().is_none()).unwrap_or(KeyCondition::Everything)
}

/// Removes leading options that change only the handling of case and newlines.
fn without_options(pattern: &str) -> &str {
    let is_harmless = |c: char| "icnmpsw".contains(c);
    let rest =
        pattern.strip_prefix("(?").and_then(|rest| rest.trim_start_matches(is_harmless).strip_prefix(')'));
    rest.unwrap_or(pattern)
}

enum Atom {
    Literal(char),
    /// An anchor at the start or end of the text or of a line, which is also the edge of a word.
    Edge,
    Other(KeyCondition),
}

#[derive(PartialEq)]
enum Repetition {
    Once,
    AtLeastOnce,
    Optional,
}

/// Each method returns `None` for syntax that is invalid or unknown.
struct Reader<'a>(Peekable<Chars<'a>>);

impl Reader<'_> {
    fn take(&mut self, c: char) -> bool {
        self.0.next_if_eq(&c).is_some()
    }

    fn alternatives(&mut self, depth: usize) -> Option<KeyCondition> {
        let mut ways = vec![self.sequence(depth)?];
        while self.take('|') {
            ways.push(self.sequence(depth)?);
        }
        Some(KeyCondition::any(ways))
    }

    /// Translates a branch into one LIKE pattern, in which `%` stands for everything but literals, and the conditions of its groups.
    fn sequence(&mut self, depth: usize) -> Option<KeyCondition> {
        let (mut like, mut groups) = (String::from("%"), Vec::new());
        while self.0.peek().is_some_and(|c| !matches!(c, '|' | ')')) {
            sextant_resources::checkpoint();
            match (self.atom(depth)?, self.repetition()?) {
                (_, Repetition::Optional) => like.push('%'),
                (Atom::Edge, _) => like.push(' '),
                (Atom::Literal(c), Repetition::Once) => like.extend(['\\', c]),
                (Atom::Literal(c), Repetition::AtLeastOnce) => like.extend(['\\', c, '%']),
                (Atom::Other(condition), _) => {
                    like.push('%');
                    groups.push(condition);
                }
            }
        }
        like.push('%');
        Some(KeyCondition::all(std::iter::once(like_condition(&like)).chain(groups)))
    }

    fn atom(&mut self, depth: usize) -> Option<Atom> {
        let any = Atom::Other(KeyCondition::Everything);
        Some(match self.0.next()? {
            '^' | '$' => Atom::Edge,
            '.' => any,
            '[' => self.skip_brackets().map(|()| any)?,
            '(' if depth < DEPTH_MAX => Atom::Other(self.group(depth + 1)?),
            '(' | '*' | '+' | '?' | '{' => return None,
            '\\' => match self.0.next()? {
                'A' | 'Z' => Atom::Edge,
                c if "dDsSwWmMyYnrt".contains(c) => any,
                c if c.is_alphanumeric() => return None,
                c => Atom::Literal(c),
            },
            // Such a letter, like the long s, matches others that have another lowercase form when case is ignored.
            c if !c.to_uppercase().flat_map(char::to_lowercase).eq(c.to_lowercase()) => any,
            c => Atom::Literal(c),
        })
    }

    fn group(&mut self, depth: usize) -> Option<KeyCondition> {
        let is_lookaround = self.take('?') && !self.take(':');
        if is_lookaround {
            self.take('<');
            self.0.next_if(|c| matches!(c, '=' | '!'))?;
        }
        let condition = self.alternatives(depth)?;
        self.take(')').then_some(if is_lookaround { KeyCondition::Everything } else { condition })
    }

    fn skip_brackets(&mut self) -> Option<()> {
        self.take('^');
        self.take(']');
        loop {
            match self.0.next()? {
                ']' => return Some(()),
                // The escape `\c` would also take the character after it.
                '\\' => drop(self.0.next().filter(|c| *c != 'c')?),
                '[' if self.take(':') => {
                    self.0.find(|c| *c == ']')?;
                }
                '[' if self.take('.') || self.take('=') => return None,
                _ => {}
            }
        }
    }

    fn repetition(&mut self) -> Option<Repetition> {
        let repetition = match self.0.next_if(|c| matches!(c, '*' | '?' | '+' | '{')) {
            None => return Some(Repetition::Once),
            Some('+') => Repetition::AtLeastOnce,
            Some('{') => {
                let first = self.0.next_if(char::is_ascii_digit)?;
                while self.0.next_if(|c| c.is_ascii_digit() || *c == ',').is_some() {}
                self.0.next_if_eq(&'}')?;
                if first == '0' { Repetition::Optional } else { Repetition::AtLeastOnce }
            }
            Some(_) => Repetition::Optional,
        };
        self.take('?');
        Some(repetition)
    }
}
