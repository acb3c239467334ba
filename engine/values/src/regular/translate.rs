//! Translates PostgreSQL's advanced regular expressions to the syntax of the regex crates, which spell classes, escapes and
//! anchors differently. The translation also determines whether the pattern needs backtracking, and whether it prefers the longest
//! or the shortest match.

use crate::{SqlError, SqlResult, sqlstate};

use super::{Flags, classes};

/// The maximum nesting depth of parentheses.
const DEPTH_MAX: usize = 250;
/// The most bytes that the character classes of one pattern may expand to. A class of letters takes about 6 KB.
const CLASS_BYTES_MAX: usize = 4 << 20;

pub(super) fn invalid(why: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_REGULAR_EXPRESSION, format!("invalid regular expression: {why}"))
}

/// Whether a pattern prefers the longest or the shortest match at a start position (PostgreSQL 15 manual, 9.7.3.5).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Greediness {
    Longest,
    Shortest,
}

/// A pattern translated to the syntax of the regex crates.
pub(super) struct Translated {
    pub(super) text: String,
    /// The flags, including the options embedded in the pattern.
    pub(super) flags: Flags,
    /// Whether the pattern needs backtracking, because it has back references or lookaround.
    pub(super) needs_backtracking: bool,
    /// The match preference, or `None` if the engine's first match is already correct.
    pub(super) extent: Option<Greediness>,
    /// Whether the pattern has alternatives and prefers the longest match.
    pub(super) wants_longest_alternative: bool,
}

/// An open parenthesized group, or the whole pattern.
#[derive(Default)]
struct Group {
    /// The offset at which the group starts in `out`.
    start: usize,
    /// The capture index, if the group captures.
    number: Option<usize>,
    /// Whether the group is a lookahead or a lookbehind.
    is_lookaround: bool,
    /// The greediness of the group's first quantifier, or longest if the group has alternatives.
    extent: Option<Greediness>,
}

/// An element that a quantifier can apply to.
#[derive(Clone, Copy, Default)]
struct Atom {
    /// The offset at which the atom starts in `out`, if it is a group.
    group: Option<usize>,
    /// The atom's own greediness, before any quantifier.
    extent: Option<Greediness>,
}

struct Translator<'p> {
    rest: std::iter::Peekable<std::str::Chars<'p>>,
    out: String,
    /// The limit for `out`.
    bytes_max: usize,
    flags: Flags,
    /// The innermost open group.
    group: Group,
    /// The open groups that enclose `group`.
    around: Vec<Group>,
    /// For each capture group, whether it has been closed.
    captures: Vec<bool>,
    /// The most recent atom, held until it is known whether a quantifier follows.
    atom: Option<Atom>,
    /// The number of quantifiers with a variable repetition count.
    quantifiers: usize,
    has_alternatives: bool,
    needs_backtracking: bool,
}

/// Translates a pattern to the syntax of the regex crates.
pub(super) fn translate(pattern: &str, mut flags: Flags) -> SqlResult<Translated> {
    let itself = |text, flags| {
        Ok(Translated {
            text: regex::escape(text),
            flags,
            needs_backtracking: false,
            extent: None,
            wants_longest_alternative: false,
        })
    };
    let mut pattern = pattern;
    if let Some(literal) = pattern.strip_prefix("***=") {
        return itself(literal, flags);
    }
    if flags.literal {
        return itself(pattern, flags);
    }
    pattern = pattern.strip_prefix("***:").unwrap_or(pattern);
    let embedded = pattern.strip_prefix("(?").and_then(|rest| rest.split_once(')'));
    if let Some((letters, rest)) = embedded
        && !letters.is_empty()
        && letters.bytes().all(|b| b.is_ascii_lowercase())
    {
        flags = flags.with(letters).map_err(|_| invalid("invalid embedded option"))?;
        pattern = rest;
        if flags.literal {
            return itself(pattern, flags);
        }
    }
    let mut translator = Translator {
        rest: pattern.chars().peekable(),
        out: String::with_capacity(pattern.len() + 8),
        bytes_max: pattern.len().saturating_mul(8).saturating_add(CLASS_BYTES_MAX),
        flags,
        group: Group::default(),
        around: Vec::new(),
        captures: Vec::new(),
        atom: None,
        quantifiers: 0,
        has_alternatives: false,
        needs_backtracking: false,
    };
    translator.run()?;
    let extent =
        translator.group.extent.filter(|_| translator.has_alternatives || translator.quantifiers > 1);
    let wants_longest_alternative = translator.has_alternatives && extent == Some(Greediness::Longest);
    Ok(Translated {
        text: match translator.needs_backtracking {
            true => classes::with_lookaround_boundaries(translator.out),
            false => translator.out,
        },
        flags,
        needs_backtracking: translator.needs_backtracking,
        extent,
        wants_longest_alternative,
    })
}

fn unbalanced_parentheses() -> SqlError {
    invalid("parentheses () not balanced")
}

/// Appends a literal character, escaped so that it is also valid in a bracket expression.
fn put(c: char, out: &mut String) {
    out.push_str(&regex::escape(c.encode_utf8(&mut [0; 4])));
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

impl Translator<'_> {
    fn run(&mut self) -> SqlResult<()> {
        while let Some(c) = self.rest.next() {
            self.check_size()?;
            match c {
                c if self.flags.expanded && c.is_whitespace() => {}
                '#' if self.flags.expanded => while self.rest.next_if(|c| *c != '\n').is_some() {},
                '(' if self.rest.clone().take(2).eq("?#".chars()) => {
                    while self.rest.next().is_some_and(|c| c != ')') {}
                }
                '*' | '+' | '?' => self.quantifier(c.encode_utf8(&mut [0; 4]), false)?,
                '{' if self.rest.peek().is_some_and(char::is_ascii_digit) => self.bounds()?,
                c => {
                    self.end_atom();
                    self.atom = self.next_atom(c)?;
                }
            }
        }
        self.end_atom();
        if self.around.is_empty() { Ok(()) } else { Err(unbalanced_parentheses()) }
    }

    fn check_size(&self) -> SqlResult<()> {
        if self.out.len() > self.bytes_max {
            Err(invalid("regular expression is too complex"))
        } else {
            Ok(())
        }
    }

    /// Finishes the pending atom, which has no quantifier.
    fn end_atom(&mut self) {
        let wanted = self.atom.take().and_then(|atom| atom.extent);
        self.group.extent = self.group.extent.or(wanted);
    }

    /// Translates the element that starts with `c`. Returns `None` if no quantifier may follow it.
    fn next_atom(&mut self, c: char) -> SqlResult<Option<Atom>> {
        match c {
            '\\' => return self.escape(),
            '[' => return self.brackets(),
            '(' => return self.open().map(|()| None),
            ')' => return self.close(),
            '|' | '^' | '$' => {
                if c == '|' {
                    (self.group.extent, self.has_alternatives) = (Some(Greediness::Longest), true);
                }
                self.out.push(c);
                return Ok(None);
            }
            '.' => self.out.push(c),
            c => put(c, &mut self.out),
        }
        Ok(Some(Atom::default()))
    }

    fn is_looking(&self) -> bool {
        self.group.is_lookaround || self.around.iter().any(|group| group.is_lookaround)
    }

    fn open(&mut self) -> SqlResult<()> {
        if self.around.len() >= DEPTH_MAX {
            return Err(invalid("regular expression is too complex"));
        }
        let mut group = Group { start: self.out.len(), ..Group::default() };
        self.out.push('(');
        if self.rest.next_if_eq(&'?').is_some() {
            let behind = self.rest.next_if_eq(&'<');
            let kind = self.rest.next().filter(|c| matches!((behind, c), (_, '=' | '!') | (None, ':')));
            let kind = kind.ok_or_else(|| invalid("quantifier operand invalid"))?;
            self.out.extend([Some('?'), behind, Some(kind)].into_iter().flatten());
            group.is_lookaround = kind != ':';
            self.needs_backtracking |= group.is_lookaround;
        } else if self.is_looking() {
            // Parentheses inside a lookaround do not capture.
            self.out.push_str("?:");
        } else {
            group.number = Some(self.captures.len());
            self.captures.push(false);
        }
        self.around.push(std::mem::replace(&mut self.group, group));
        Ok(())
    }

    fn close(&mut self) -> SqlResult<Option<Atom>> {
        let outer = self.around.pop().ok_or_else(unbalanced_parentheses)?;
        let group = std::mem::replace(&mut self.group, outer);
        if let Some(number) = group.number {
            self.captures[number] = true;
        }
        self.out.push(')');
        Ok((!group.is_lookaround).then_some(Atom { group: Some(group.start), extent: group.extent }))
    }

    /// Translates a quantifier such as `*` or `{2,3}`, with its optional non-greedy `?`. A fixed count (`is_fixed`) inherits the
    /// greediness of its atom.
    fn quantifier(&mut self, text: &str, is_fixed: bool) -> SqlResult<()> {
        let atom = self.atom.take().ok_or_else(|| invalid("quantifier operand invalid"))?;
        let is_lazy = self.rest.next_if_eq(&'?').is_some();
        let own = if is_lazy { Greediness::Shortest } else { Greediness::Longest };
        self.group.extent = self.group.extent.or(if is_fixed { atom.extent } else { Some(own) });
        self.quantifiers += usize::from(!is_fixed);
        match atom.group {
            // `{1,1}?` makes the quantifiers inside the group non-greedy, which SIMILAR TO relies on.
            Some(start) if is_lazy && text == "{1,1}" => {
                self.out.insert_str(start, "(?U:");
                self.out.push(')');
            }
            _ => self.out.extend(text.chars().chain(is_lazy.then_some('?'))),
        }
        Ok(())
    }

    /// Translates a bound quantifier: `{2}`, `{2,}` or `{2,3}`.
    fn bounds(&mut self) -> SqlResult<()> {
        let wrong = || invalid("invalid repetition count(s)");
        let mut bounds = String::new();
        loop {
            match self.rest.next() {
                Some('}') => break,
                Some(c) if c.is_ascii_digit() || c == ',' => bounds.push(c),
                Some(c) if self.flags.expanded && c.is_whitespace() => {}
                Some(_) => return Err(wrong()),
                None => return Err(invalid("braces {} not balanced")),
            }
        }
        let (least, most) = bounds.split_once(',').unwrap_or((&bounds, &bounds));
        let count = |digits: &str| digits.parse::<u8>().map_err(|_| wrong());
        if count(least)? > if most.is_empty() { u8::MAX } else { count(most)? } {
            return Err(wrong());
        }
        self.quantifier(&format!("{{{bounds}}}"), !bounds.contains(','))
    }

    /// Translates a backslash escape outside a bracket expression.
    fn escape(&mut self) -> SqlResult<Option<Atom>> {
        let Some(c) = self.rest.next() else { return Err(invalid("invalid escape \\ sequence")) };
        let anchor = match c {
            'A' => Some(r"\A"),
            'Z' => Some(r"\z"),
            _ => classes::boundary(c, self.flags.is_ascii),
        };
        if let Some(anchor) = anchor {
            self.out.push_str(anchor);
            return Ok(None);
        }
        match c {
            'd' | 'D' | 's' | 'S' | 'w' | 'W' => self.out.push_str(&classes::escaped(c, self.flags.is_ascii)),
            '1'..='9' => self.numbered(c)?,
            c => put(self.character(c)?, &mut self.out),
        }
        Ok(Some(Atom::default()))
    }

    /// Translates a back reference. A multi-digit number that exceeds the group count is an octal character escape instead.
    fn numbered(&mut self, first: char) -> SqlResult<()> {
        let more: String = self.rest.clone().take_while(char::is_ascii_digit).take(8).collect();
        let number: usize = format!("{first}{more}").parse().unwrap_or(usize::MAX);
        if !more.is_empty() && number > self.captures.len() {
            put(self.character(first)?, &mut self.out);
            return Ok(());
        }
        self.rest.by_ref().take(more.len()).for_each(drop);
        if self.is_looking() || self.captures.get(number - 1) != Some(&true) {
            return Err(invalid("invalid backreference number"));
        }
        self.needs_backtracking = true;
        // Wrap the back reference in a group, so that a following digit is not read as part of its number.
        self.out.push_str(&format!("(?:\\{number})"));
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

    /// Translates a bracket expression, such as `[^a-z[:digit:]\s]`.
    fn brackets(&mut self) -> SqlResult<Option<Atom>> {
        let unbalanced = || invalid("brackets [] not balanced");
        let ahead: String = self.rest.clone().take(6).collect();
        for (word, letter) in [("[:<:]]", 'm'), ("[:>:]]", 'M')] {
            if ahead == word {
                for _ in 0..6 {
                    self.rest.next();
                }
                self.out.extend(classes::boundary(letter, self.flags.is_ascii));
                return Ok(None);
            }
        }
        self.out.push('[');
        let negated = self.rest.next_if_eq(&'^').is_some();
        if negated {
            self.out.push('^');
            if self.flags.stops_at_newline {
                self.out.push_str("\\n");
            }
        }
        let mut first = true;
        loop {
            self.check_size()?;
            let c = self.rest.next().ok_or_else(unbalanced)?;
            if c == ']' && !std::mem::take(&mut first) {
                break;
            }
            first = false;
            let single = match (c, self.rest.peek()) {
                ('[', Some(':')) => {
                    let class = classes::named(&self.named(':')?, self.flags.is_ascii);
                    self.out.push_str(&class.ok_or_else(|| invalid("invalid character class"))?);
                    continue;
                }
                ('[', Some(&kind @ ('.' | '='))) => {
                    let name = self.named(kind)?;
                    let mut chars = name.chars();
                    chars
                        .next()
                        .filter(|_| chars.next().is_none())
                        .ok_or_else(|| invalid("invalid collating element"))?
                }
                ('\\', Some(&class @ ('d' | 's' | 'w' | 'D' | 'S' | 'W'))) => {
                    self.rest.next();
                    self.out.push_str(&classes::escaped(class, self.flags.is_ascii));
                    continue;
                }
                ('\\', Some(_)) => {
                    let c = self.rest.next().ok_or_else(unbalanced)?;
                    self.character(c)?
                }
                (c, _) => c,
            };
            put(single, &mut self.out);
            // A hyphen just before the closing bracket is a literal.
            if self.rest.peek() == Some(&'-') && self.rest.clone().nth(1) != Some(']') {
                self.rest.next();
                let mut last = self.rest.next().ok_or_else(unbalanced)?;
                if last == '\\' {
                    let c = self.rest.next().ok_or_else(unbalanced)?;
                    last = self.character(c)?;
                }
                if last < single {
                    return Err(invalid("invalid character range"));
                }
                self.out.push('-');
                put(last, &mut self.out);
            }
        }
        self.out.push(']');
        Ok(Some(Atom::default()))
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
