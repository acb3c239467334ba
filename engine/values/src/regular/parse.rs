//! Parses PostgreSQL's advanced regular expressions into trees.

use std::rc::Rc;

use super::classes::{CharSet, Class};
use super::tree::{Assertion, Direction, Greediness, Node, Pattern, Quantifier};
use super::{Flags, invalid, too_complex};
use crate::SqlResult;

/// The maximum nesting depth of parentheses.
const DEPTH_MAX: usize = 250;

/// An open parenthesized group, or the whole pattern.
#[derive(Default)]
struct Group {
    /// The number of the group, from 1, if it captures.
    number: Option<usize>,
    /// For a lookahead or lookbehind, where it looks and whether it must match.
    lookaround: Option<(Direction, bool)>,
    /// The alternatives before the last `|`.
    branches: Vec<Node>,
    /// The elements of the current alternative.
    items: Vec<Node>,
}

impl Group {
    fn into_node(mut self) -> Node {
        if self.branches.is_empty() {
            return Node::Sequence(self.items);
        }
        self.branches.push(Node::Sequence(self.items));
        Node::Alternatives(self.branches)
    }
}

struct Parser<'p> {
    rest: std::iter::Peekable<std::str::Chars<'p>>,
    /// The result, whose root is set at the end.
    pattern: Pattern,
    /// The innermost open group.
    group: Group,
    /// The open groups that enclose `group`.
    around: Vec<Group>,
    /// Whether a quantifier may follow the last element.
    is_after_atom: bool,
}

/// Parses a pattern.
pub(super) fn parse(text: &str, flags: Flags) -> SqlResult<Pattern> {
    let (text, flags) = without_options(text, flags)?;
    let mut parser = Parser {
        rest: text.chars().peekable(),
        pattern: Pattern::empty(flags),
        group: Group::default(),
        around: Vec::new(),
        is_after_atom: false,
    };
    parser.run()?;
    Ok(Pattern { root: parser.group.into_node(), ..parser.pattern })
}

/// Moves the options at the start of a pattern, such as `(?i)` and `***=`, to its flags.
fn without_options(text: &str, flags: Flags) -> SqlResult<(&str, Flags)> {
    if flags.literal {
        return Ok((text, flags));
    }
    if let Some(literal) = text.strip_prefix("***=") {
        return Ok((literal, Flags { literal: true, ..flags }));
    }
    let text = text.strip_prefix("***:").unwrap_or(text);
    match text.strip_prefix("(?").and_then(|rest| rest.split_once(')')) {
        Some((letters, rest)) if !letters.is_empty() && letters.bytes().all(|b| b.is_ascii_lowercase()) => {
            // The option `b` is valid but unsupported, and keeps its own error.
            let reword =
                |error| if letters.contains('b') { error } else { invalid("invalid embedded option") };
            Ok((rest, flags.with(letters).map_err(reword)?))
        }
        _ => Ok((text, flags)),
    }
}

/// Returns the character for a single-letter escape such as `\n`.
fn control(letter: char) -> Option<char> {
    Some(match letter {
        'a' => '\x07',
        'b' => '\x08',
        'B' => '\\',
        'e' => '\x1b',
        'f' => '\x0c',
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'v' => '\x0b',
        _ => return None,
    })
}

impl Parser<'_> {
    fn run(&mut self) -> SqlResult<()> {
        let flags = self.pattern.flags;
        while let Some(c) = self.rest.next() {
            sextant_resources::checkpoint();
            match c {
                c if flags.literal => self.literal(c),
                c if flags.expanded && c.is_whitespace() => {}
                '#' if flags.expanded => while self.rest.next_if(|c| *c != '\n').is_some() {},
                '(' if self.rest.clone().take(2).eq("?#".chars()) => {
                    while self.rest.next().is_some_and(|c| c != ')') {}
                }
                '*' => self.quantifier(0, None, false)?,
                '+' => self.quantifier(1, None, false)?,
                '?' => self.quantifier(0, Some(1), false)?,
                '{' if self.rest.peek().is_some_and(char::is_ascii_digit) => self.bounds()?,
                '\\' => self.escape()?,
                '[' => self.brackets()?,
                '(' => self.open()?,
                ')' => self.close()?,
                '|' => {
                    self.group.branches.push(Node::Sequence(std::mem::take(&mut self.group.items)));
                    self.is_after_atom = false;
                }
                '^' => self.assertion(if flags.lines { Assertion::LineStart } else { Assertion::TextStart }),
                '$' => self.assertion(if flags.lines { Assertion::LineEnd } else { Assertion::TextEnd }),
                '.' => self.set(CharSet::negated(flags)),
                c => self.literal(c),
            }
        }
        if self.around.is_empty() { Ok(()) } else { Err(invalid("parentheses () not balanced")) }
    }

    fn atom(&mut self, node: Node) {
        self.group.items.push(node);
        self.is_after_atom = true;
    }

    fn assertion(&mut self, assertion: Assertion) {
        self.group.items.push(Node::Assertion(assertion));
        self.is_after_atom = false;
    }

    fn set(&mut self, set: CharSet) {
        self.atom(Node::Set(self.pattern.sets.len() as u32));
        self.pattern.sets.push(set);
    }

    fn literal(&mut self, c: char) {
        let flags = self.pattern.flags;
        if !flags.ignore_case || flags.cases(c) == [c, c] {
            return self.atom(Node::Char(c));
        }
        let mut set = CharSet::default();
        set.add_range(c, c, flags);
        self.set(set);
    }

    fn is_looking(&self) -> bool {
        self.group.lookaround.is_some() || self.around.iter().any(|group| group.lookaround.is_some())
    }

    fn open(&mut self) -> SqlResult<()> {
        if self.around.len() >= DEPTH_MAX {
            return Err(too_complex());
        }
        let mut group = Group::default();
        if self.rest.next_if_eq(&'?').is_some() {
            let is_behind = self.rest.next_if_eq(&'<').is_some();
            let direction = if is_behind { Direction::Backward } else { Direction::Forward };
            group.lookaround = match self.rest.next() {
                Some(':') if !is_behind => None,
                Some(kind @ ('=' | '!')) => Some((direction, kind == '=')),
                _ => return Err(invalid("quantifier operand invalid")),
            };
        } else if !self.is_looking() {
            // Parentheses inside a lookaround do not capture.
            self.pattern.groups.push(None);
            group.number = Some(self.pattern.groups.len());
        }
        self.around.push(std::mem::replace(&mut self.group, group));
        self.is_after_atom = false;
        Ok(())
    }

    fn close(&mut self) -> SqlResult<()> {
        let outer = self.around.pop().ok_or_else(|| invalid("parentheses () not balanced"))?;
        let group = std::mem::replace(&mut self.group, outer);
        let (number, lookaround) = (group.number, group.lookaround);
        let node = group.into_node();
        if let Some((direction, must_match)) = lookaround {
            self.assertion(Assertion::Lookaround(self.pattern.lookarounds.len() as u32, must_match));
            self.pattern.lookarounds.push((direction, node));
        } else if let Some(number) = number {
            let node = Rc::new(node);
            self.pattern.groups[number - 1] = Some(node.clone());
            self.atom(Node::Group(number, node));
        } else {
            self.atom(node);
        }
        Ok(())
    }

    /// Applies a quantifier, with its optional non-greedy `?`. A fixed count (`is_fixed`) has no greediness of its own.
    fn quantifier(&mut self, min: u8, max: Option<u8>, is_fixed: bool) -> SqlResult<()> {
        let is_after_atom = std::mem::take(&mut self.is_after_atom);
        let atom = self.group.items.pop().filter(|_| is_after_atom);
        let atom = atom.ok_or_else(|| invalid("quantifier operand invalid"))?;
        let is_lazy = self.rest.next_if_eq(&'?').is_some();
        let own = if is_lazy { Greediness::Shortest } else { Greediness::Longest };
        let quantifier = Quantifier { min, max, greediness: (!is_fixed).then_some(own) };
        self.group.items.push(Node::Repeat(Rc::new(atom), quantifier));
        Ok(())
    }

    /// Parses a bound quantifier: `{2}`, `{2,}` or `{2,3}`.
    fn bounds(&mut self) -> SqlResult<()> {
        let wrong = || invalid("invalid repetition count(s)");
        let mut bounds = String::new();
        loop {
            match self.rest.next() {
                Some('}') => break,
                Some(c) if c.is_ascii_digit() || c == ',' => bounds.push(c),
                Some(c) if self.pattern.flags.expanded && c.is_whitespace() => {}
                Some(_) => return Err(wrong()),
                None => return Err(invalid("braces {} not balanced")),
            }
        }
        let (least, most) = bounds.split_once(',').unwrap_or((&bounds, &bounds));
        let count = |digits: &str| digits.parse::<u8>().map_err(|_| wrong());
        let (min, max) = (count(least)?, if most.is_empty() { None } else { Some(count(most)?) });
        if max.is_some_and(|max| min > max) {
            return Err(wrong());
        }
        self.quantifier(min, max, !bounds.contains(','))
    }

    /// Parses a backslash escape outside a bracket expression.
    fn escape(&mut self) -> SqlResult<()> {
        let Some(c) = self.rest.next() else { return Err(invalid("invalid escape \\ sequence")) };
        match c {
            'A' => self.assertion(Assertion::TextStart),
            'Z' => self.assertion(Assertion::TextEnd),
            'm' => self.assertion(Assertion::WordStart),
            'M' => self.assertion(Assertion::WordEnd),
            'y' | 'Y' => self.assertion(Assertion::WordBoundary(c == 'y')),
            'd' | 'D' | 's' | 'S' | 'w' | 'W' => {
                let mut set = CharSet::default();
                set.add_escape(c);
                self.set(set);
            }
            '1'..='9' => self.numbered(c)?,
            c => {
                let c = self.character(c)?;
                self.literal(c);
            }
        }
        Ok(())
    }

    /// Parses a back reference. A multi-digit number that exceeds the group count is an octal character escape instead.
    fn numbered(&mut self, first: char) -> SqlResult<()> {
        let more: String = self.rest.clone().take_while(char::is_ascii_digit).take(8).collect();
        let number: usize = format!("{first}{more}").parse().unwrap_or(usize::MAX);
        if !more.is_empty() && number > self.pattern.groups.len() {
            let c = self.character(first)?;
            self.literal(c);
            return Ok(());
        }
        self.rest.by_ref().take(more.len()).for_each(drop);
        if self.is_looking() || !matches!(self.pattern.groups.get(number - 1), Some(Some(_))) {
            return Err(invalid("invalid backreference number"));
        }
        self.atom(Node::BackReference(number));
        Ok(())
    }

    /// Returns the character that an escape denotes.
    fn character(&mut self, c: char) -> SqlResult<char> {
        let code = match c {
            c if control(c).is_some() => return Ok(control(c).unwrap_or(c)),
            'c' => {
                let of = self.rest.next().ok_or_else(|| invalid("invalid escape \\ sequence"))?;
                return Ok(char::from(of as u8 & 31));
            }
            'u' => self.number(16, 4),
            'U' => self.number(16, 8),
            'x' => self.number(16, 255),
            '0'..='7' => {
                let mut code = u32::from(c) - u32::from('0');
                for _ in 0..2 {
                    // An octal escape cannot exceed 255.
                    let Some(digit) = (code < 32).then(|| self.number(8, 1)).flatten() else { break };
                    code = code * 8 + digit;
                }
                Some(code)
            }
            c if c.is_ascii_alphanumeric() => None,
            c => return Ok(c),
        };
        code.and_then(char::from_u32).ok_or_else(|| invalid("invalid escape \\ sequence"))
    }

    fn number(&mut self, base: u32, most: usize) -> Option<u32> {
        let mut value = None;
        for _ in 0..most {
            let Some(digit) = self.rest.peek().and_then(|c| c.to_digit(base)) else { break };
            value = Some(value.unwrap_or(0u32).wrapping_mul(base).wrapping_add(digit));
            self.rest.next();
        }
        value
    }

    /// Parses a bracket expression, such as `[^a-z[:digit:]\s]`.
    fn brackets(&mut self) -> SqlResult<()> {
        for (word, assertion) in [("[:<:]]", Assertion::WordStart), ("[:>:]]", Assertion::WordEnd)] {
            if self.rest.clone().take(word.len()).eq(word.chars()) {
                self.rest.by_ref().take(word.len()).for_each(drop);
                self.assertion(assertion);
                return Ok(());
            }
        }
        let is_negated = self.rest.next_if_eq(&'^').is_some();
        let mut set = if is_negated { CharSet::negated(self.pattern.flags) } else { CharSet::default() };
        // A closing bracket at the start is a literal.
        self.bracket_item(&mut set)?;
        while self.rest.next_if_eq(&']').is_none() {
            self.bracket_item(&mut set)?;
        }
        self.set(set);
        Ok(())
    }

    /// Parses a class, a character or a range in a bracket expression.
    fn bracket_item(&mut self, set: &mut CharSet) -> SqlResult<()> {
        let unbalanced = || invalid("brackets [] not balanced");
        let c = self.rest.next().ok_or_else(unbalanced)?;
        let first = match (c, self.rest.peek()) {
            ('[', Some(':')) => {
                let class = Class::from_name(&self.named(':')?, self.pattern.flags);
                set.add_class(class.ok_or_else(|| invalid("invalid character class"))?);
                return Ok(());
            }
            ('[', Some(&kind @ ('.' | '='))) => {
                self.named(kind)?.parse::<char>().map_err(|_| invalid("invalid collating element"))?
            }
            ('\\', Some(&letter @ ('d' | 's' | 'w' | 'D' | 'S' | 'W'))) => {
                self.rest.next();
                set.add_escape(letter);
                return Ok(());
            }
            ('\\', Some(&escaped)) => {
                self.rest.next();
                self.character(escaped)?
            }
            (c, _) => c,
        };
        let mut last = first;
        // A hyphen just before the closing bracket is a literal.
        if self.rest.peek() == Some(&'-') && self.rest.clone().nth(1) != Some(']') {
            last = self.rest.nth(1).ok_or_else(unbalanced)?;
            if last == '\\' {
                let c = self.rest.next().ok_or_else(unbalanced)?;
                last = self.character(c)?;
            }
            if last < first {
                return Err(invalid("invalid character range"));
            }
        }
        set.add_range(first, last, self.pattern.flags);
        Ok(())
    }

    /// Consumes the name between `[:` and `:]`, or between the `[.` or `[=` equivalents.
    fn named(&mut self, sign: char) -> SqlResult<String> {
        self.rest.next();
        let mut name = String::new();
        loop {
            match self.rest.next() {
                Some(c) if c == sign && self.rest.next_if_eq(&']').is_some() => return Ok(name),
                Some(c) => name.push(c),
                None => return Err(invalid("brackets [] not balanced")),
            }
        }
    }
}
