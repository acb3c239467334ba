//! to_number(): parsing text with a numeric format template.

use super::Node;
use super::picture::{Key, NumberTemplate};
use crate::{Numeric, SqlError, SqlResult, sqlstate};

/// The sign characters, each with whether it means negative.
const SIGNS: &[(char, bool)] = &[('-', true), ('+', false)];

/// The parser state for to_number().
struct Reader<'t> {
    picture: &'t NumberTemplate,
    rest: &'t str,
    negative: Option<bool>,
    digits: String,
    whole: usize,
    decimals: usize,
    has_point: bool,
}

/// Parses the Roman numeral with which a text begins. It must have the standard form.
fn read_roman(text: &str) -> Option<i64> {
    const DIGITS: [&str; 4] = [
        "M MM MMM",
        "C CC CCC CD D DC DCC DCCC CM",
        "X XX XXX XL L LX LXX LXXX XC",
        "I II III IV V VI VII VIII IX",
    ];
    let letters = text.trim_start().chars().map(|c| c.to_ascii_uppercase());
    let numeral: String = letters.take_while(|c| "IVXLCDM".contains(*c)).collect();
    let (mut rest, mut value) = (numeral.as_str(), 0);
    for digits in DIGITS {
        let fitting = digits.split(' ').zip(1..).filter(|(digit, _)| rest.starts_with(digit));
        let (digit, n) = fitting.max_by_key(|(digit, _)| digit.len()).unwrap_or(("", 0));
        (rest, value) = (&rest[digit.len()..], value * 10 + n);
    }
    (rest.is_empty() && value > 0).then_some(value)
}

/// Parses a number with a format template.
pub(crate) fn read_number(text: &str, pattern: &str) -> SqlResult<Numeric> {
    let picture = NumberTemplate::read(pattern)?;
    if picture.exponent {
        return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, "\"EEEE\" not supported for input"));
    }
    if picture.roman {
        return read_roman(text)
            .map(Numeric::from)
            .ok_or_else(|| SqlError::new("22P02", "invalid Roman numeral"));
    }
    let mut reader = Reader {
        picture: &picture,
        rest: text,
        negative: None,
        digits: String::new(),
        whole: 0,
        decimals: 0,
        has_point: false,
    };
    for node in &*picture.nodes {
        if reader.rest.is_empty() {
            break;
        }
        match node {
            Node::Field(key) => reader.field(*key),
            _ => reader.skip(1),
        }
    }
    let sign = if reader.negative == Some(true) { "-" } else { " " };
    let number = Numeric::parse(&format!("{sign}{}", reader.digits))?;
    let precision = picture.whole + picture.shifted + reader.decimals;
    let number = match precision {
        0 => number,
        _ => number.apply_typmod(precision.min(1000) as u16, reader.decimals.min(1000) as i16)?,
    };
    match picture.shifted {
        0 => Ok(number),
        by => number.mul(&Numeric::from(10i64).power(&Numeric::from(-(by as i64)))?),
    }
}

impl Reader<'_> {
    fn skip(&mut self, characters: usize) {
        let len = self.rest.chars().take(characters).map(char::len_utf8).sum();
        self.rest = &self.rest[len..];
    }

    /// Skips up to `characters` characters that cannot be part of a number.
    fn skip_words(&mut self, characters: usize) {
        let is_data = |c: char| c.is_ascii_digit() || matches!(c, '.' | ',' | '+' | '-');
        let len = self.rest.chars().take(characters).take_while(|c| !is_data(*c)).map(char::len_utf8).sum();
        self.rest = &self.rest[len..];
    }

    /// Consumes one of `signs` if it comes next.
    fn sign(&mut self, signs: &[(char, bool)]) -> bool {
        let found = signs.iter().find(|(sign, _)| self.rest.starts_with(*sign));
        if let Some((_, negative)) = found {
            self.negative = Some(*negative);
            self.skip(1);
        }
        found.is_some()
    }

    fn field(&mut self, key: Key) {
        match key {
            Key::Nine | Key::Zero | Key::Point => self.digit(key),
            Key::Comma if !self.picture.fill_mode && self.rest.starts_with(',') => {
                self.skip(1);
            }
            Key::Currency => self.skip_words(1),
            Key::Ordinal(_) if !self.picture.has_point && self.negative != Some(true) => {
                self.skip_words(2);
            }
            Key::Minus if self.sign(&SIGNS[..1]) => {}
            Key::Plus if self.sign(&SIGNS[1..]) => {}
            Key::PlusMinus if self.sign(SIGNS) => {}
            Key::Minus | Key::Plus | Key::PlusMinus => self.skip_words(1),
            _ => {}
        }
    }

    /// Consumes the input for one digit or decimal point position of the template.
    fn digit(&mut self, key: Key) {
        if self.rest.starts_with(' ') {
            self.skip(1);
        }
        let picture = self.picture;
        if self.negative.is_none() && key != Key::Point && self.whole + self.decimals == 0 {
            let has_bracket = picture.brackets && self.sign(&[('<', true)]);
            if !has_bracket {
                self.sign(SIGNS);
            }
        }
        let Some(c) = self.rest.chars().next() else { return };
        self.skip(1);
        let mut taken = false;
        if c.is_ascii_digit() {
            if self.has_point && self.decimals == picture.decimals {
                return;
            }
            self.digits.push(c);
            *(if self.has_point { &mut self.decimals } else { &mut self.whole }) += 1;
            taken = true;
        } else if c == '.' && picture.has_point && !self.has_point {
            self.digits.push('.');
            self.has_point = true;
            taken = true;
        }
        // A trailing sign directly follows the last input digit, even if the template has more digit positions.
        if self.negative.is_some() || self.whole + self.decimals == 0 {
            return;
        }
        if picture.sign.is_some() && taken {
            self.sign(SIGNS);
        } else if (picture.plus || picture.minus) && matches!(c, '-' | '+') {
            self.negative = Some(c == '-');
        }
    }
}
