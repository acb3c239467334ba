//! to_char() for numbers.

use super::picture::{Key, NumberTemplate, SignPlace};
use super::{Node, ordinal};
use crate::{Numeric, SqlResult};

/// A numeric argument of to_char().
#[derive(Debug, Clone)]
pub(crate) enum NumberToFormat {
    Integer(i64),
    /// A float and its number of significant decimal digits.
    Float(f64, usize),
    Numeric(Numeric),
}

impl NumberToFormat {
    fn to_numeric(&self) -> SqlResult<Numeric> {
        match self {
            NumberToFormat::Integer(n) => Ok(Numeric::from(*n)),
            NumberToFormat::Float(f, _) => Numeric::from_f64(*f),
            NumberToFormat::Numeric(n) => Ok(n.clone()),
        }
    }

    /// Returns the value times 10^shift in decimal notation, with `decimals` fractional digits. For a float, `decimals` is reduced
    /// to the available precision.
    fn digits(&self, shift: usize, decimals: &mut usize) -> SqlResult<String> {
        if let NumberToFormat::Float(f, precision) = self
            && f.is_finite()
        {
            let value = f * 10f64.powi(shift as i32);
            let whole = format!("{:.0}", value.abs()).len();
            *decimals = (*decimals).min(precision.saturating_sub(whole));
            return Ok(format!("{value:.*}", *decimals));
        }
        let mut number = self.to_numeric()?;
        if shift > 0 {
            number = number.mul(&Numeric::from(10i64).power(&Numeric::from(shift as i64))?)?;
        }
        Ok(number.round(*decimals as i32).to_string())
    }

    /// Formats in scientific notation, such as `-1.23e+05`, with a space in place of a leading plus sign.
    fn scientific(&self, whole: usize, decimals: usize) -> SqlResult<String> {
        let finite = match self {
            NumberToFormat::Float(f, _) => f.is_finite(),
            NumberToFormat::Numeric(n) => !n.is_nan() && !n.is_infinite(),
            NumberToFormat::Integer(_) => true,
        };
        if !finite {
            let mut hashes = vec![b'#'; whole + decimals + 6];
            hashes[0] = b' ';
            if let Some(point) = hashes.get_mut(whole + 1) {
                *point = b'.';
            }
            return Ok(String::from_utf8_lossy(&hashes).into_owned());
        }
        let (text, exponent) = match self {
            NumberToFormat::Numeric(n) => scientific_numeric(n, decimals)?,
            NumberToFormat::Integer(n) => scientific_float(*n as f64, decimals),
            NumberToFormat::Float(f, _) => scientific_float(*f, decimals),
        };
        let blank = if text.starts_with('-') { "" } else { " " };
        let sign = if exponent < 0 { '-' } else { '+' };
        Ok(format!("{blank}{text}e{sign}{:02}", exponent.abs()))
    }
}

fn scientific_float(f: f64, decimals: usize) -> (String, i32) {
    let text = format!("{f:.decimals$e}");
    let (mantissa, exponent) = text.split_once('e').unwrap_or((&text, "0"));
    (mantissa.to_owned(), exponent.parse().unwrap_or(0))
}

fn scientific_numeric(n: &Numeric, decimals: usize) -> SqlResult<(String, i32)> {
    if n.is_zero() {
        return Ok((Numeric::from(0i64).round(decimals as i32).to_string(), 0));
    }
    let digits = n.abs().to_string();
    let point = digits.find('.').unwrap_or(digits.len()) as i32;
    let first = digits.find(|c: char| matches!(c, '1'..='9')).unwrap_or(0) as i32;
    let exponent = if first < point { point - first - 1 } else { point - first };
    let mantissa = match exponent {
        0 => n.clone(),
        _ => {
            // No more digits than these can change the rounding.
            let significant =
                digits[first as usize..].chars().filter(char::is_ascii_digit).take(decimals + 2);
            let mut text: String = significant.collect();
            text.insert(1, '.');
            let magnitude = Numeric::parse(&text)?;
            if n.is_negative() { magnitude.neg() } else { magnitude }
        }
    };
    Ok((mantissa.round(decimals as i32).to_string(), exponent))
}

/// Returns the Roman numeral for 1 to 3999, and `#` characters for any other value.
fn roman(n: Option<i64>) -> String {
    const DIGITS: [(i64, &str); 13] = [
        (1000, "M"),
        (900, "CM"),
        (500, "D"),
        (400, "CD"),
        (100, "C"),
        (90, "XC"),
        (50, "L"),
        (40, "XL"),
        (10, "X"),
        (9, "IX"),
        (5, "V"),
        (4, "IV"),
        (1, "I"),
    ];
    let Some(mut rest) = n.filter(|n| (1..=3999).contains(n)) else { return "#".repeat(15) };
    let mut out = String::new();
    for (value, digit) in DIGITS {
        while rest >= value {
            out.push_str(digit);
            rest -= value;
        }
    }
    out
}

/// Formats a number with a template.
pub(crate) fn write_number(figure: &NumberToFormat, pattern: &str) -> SqlResult<String> {
    let mut picture = NumberTemplate::read(pattern)?;
    if picture.exponent {
        return figure.scientific(picture.whole, picture.decimals);
    }
    if picture.roman {
        let n = match figure {
            NumberToFormat::Integer(n) => Some(*n),
            other => other.to_numeric()?.to_i64(),
        };
        return Ok(write_roman(&picture, &roman(n)));
    }
    picture.whole += picture.shifted;
    let mut decimals = picture.decimals;
    let mut digits = figure.digits(picture.shifted, &mut decimals)?;
    picture.decimals = decimals;
    let negative = digits.starts_with('-');
    if negative {
        digits.remove(0);
    }
    let whole = digits.find('.').unwrap_or(digits.len());
    let missing = picture.whole.saturating_sub(whole);
    if whole > picture.whole {
        // The number has more digits than the template, so it prints as `#` characters.
        digits = format!("{}.{}", "#".repeat(picture.whole), "#".repeat(picture.decimals));
    }
    Ok(Writer::new(&picture, digits, negative, missing).run())
}

fn write_roman(picture: &NumberTemplate, number: &str) -> String {
    let mut out = String::new();
    for node in &*picture.nodes {
        match node {
            Node::Field(Key::Roman(upper)) => {
                let number = if *upper { number.to_owned() } else { number.to_lowercase() };
                out.push_str(&if picture.fill_mode { number } else { format!("{number:>15}") });
            }
            Node::Field(_) => {}
            Node::Text(c) | Node::Space(c) | Node::Separator(c) => out.push(*c),
        }
    }
    out
}

/// Writes a number's digits into the positions of a template.
struct Writer<'p> {
    picture: &'p NumberTemplate,
    digits: Vec<u8>,
    /// The index of the next digit to write.
    next: usize,
    /// The number of template positions filled so far.
    place: usize,
    /// The number of leading template positions that have no digit.
    missing: usize,
    negative: bool,
    sign_written: bool,
    sign: Option<SignPlace>,
    brackets: bool,
    /// In fill mode, the index of the last nonzero fractional digit, or of the decimal point if there is none.
    last: Option<usize>,
    /// The template position after which a trailing sign or closing bracket goes.
    end: usize,
    /// Whether the last digit position printed a digit. A group separator is printed only in that case.
    in_number: bool,
    out: String,
}

impl<'p> Writer<'p> {
    fn new(picture: &'p NumberTemplate, digits: String, negative: bool, missing: usize) -> Writer<'p> {
        let own_sign = picture.plus || picture.minus;
        let mut sign = picture.sign;
        if !own_sign && sign == Some(SignPlace::Before) && picture.whole == picture.digits_before_sign {
            sign = Some(SignPlace::After);
        }
        let sign_written = match own_sign {
            // With `PL` alone, a minus sign is still written next to the number.
            true => picture.minus,
            false => !negative && picture.fill_mode && picture.sign.is_none(),
        };
        let mut last = None;
        if picture.fill_mode && picture.has_point {
            let digits = digits.as_bytes();
            let point = digits.iter().position(|b| *b == b'.');
            last = point.map(|point| {
                let behind = digits.iter().rposition(|b| *b != b'0').unwrap_or(point);
                behind.max(point)
            });
            if let Some(found) = last
                && picture.last_zero > missing
            {
                last = Some(found.max((digits.len() - 1).min(picture.last_zero - missing)));
            }
        }
        let places = (picture.whole + picture.decimals) as i64 - 1 + i64::from(!sign_written && missing == 0);
        let end = places + i64::from(missing > 0) + i64::from(picture.has_point);
        Writer {
            picture,
            digits: digits.into_bytes(),
            next: 0,
            place: 0,
            missing,
            negative,
            sign_written,
            sign,
            brackets: picture.brackets && (own_sign || negative || !picture.fill_mode),
            last,
            end: end.max(0) as usize,
            in_number: false,
            out: String::with_capacity(picture.nodes.len() + 2),
        }
    }

    fn run(mut self) -> String {
        for node in &*self.picture.nodes {
            match node {
                Node::Field(key) => self.field(*key),
                Node::Text(c) | Node::Space(c) | Node::Separator(c) => self.out.push(*c),
            }
        }
        self.out
    }

    fn field(&mut self, key: Key) {
        let filled = !self.picture.fill_mode;
        match key {
            Key::Nine | Key::Zero | Key::Point => self.digit(key),
            Key::Comma if self.in_number => self.out.push(','),
            Key::Comma if filled => self.out.push(' '),
            Key::Currency => self.out.push(' '),
            Key::Minus if self.negative => self.out.push('-'),
            Key::Plus if !self.negative => self.out.push('+'),
            Key::Minus | Key::Plus if filled => self.out.push(' '),
            Key::PlusMinus => self.out.push(if self.negative { '-' } else { '+' }),
            Key::Ordinal(upper) => {
                let is_number = self.digits.first() != Some(&b'#');
                if is_number && !self.negative && !self.picture.has_point {
                    self.out.push_str(ordinal(&String::from_utf8_lossy(&self.digits), upper));
                }
            }
            _ => {}
        }
    }

    /// Whether the zero before the decimal point is suppressed, as it is by the template `9.9` but not by `0.9`.
    fn is_hidden_zero(&self) -> bool {
        let starts = self.next == 0 && self.digits.first() == Some(&b'0');
        self.picture.first_zero.is_none() && starts && self.picture.decimals != 0
    }

    fn ends_at_point(&self) -> bool {
        self.last.is_some_and(|last| self.digits.get(last) == Some(&b'.'))
    }

    fn write_sign(&mut self) {
        match self.sign {
            Some(SignPlace::Before) => self.out.push(if self.negative { '-' } else { '+' }),
            Some(SignPlace::After) => return,
            None if self.brackets => self.out.push(if self.negative { '<' } else { ' ' }),
            None if self.negative => self.out.push('-'),
            None if !self.picture.fill_mode => self.out.push(' '),
            None => {}
        }
        self.sign_written = true;
    }

    fn digit(&mut self, key: Key) {
        let filled = !self.picture.fill_mode;
        let zeros = self.picture.first_zero;
        self.in_number = false;
        let starts = self.place >= self.missing || zeros == Some(self.place);
        if !self.sign_written && starts && (!self.is_hidden_zero() || self.ends_at_point()) {
            self.write_sign();
        }
        if self.place < self.missing {
            if zeros.is_some_and(|first| first <= self.place) {
                self.out.push('0');
                self.in_number = true;
            } else if filled {
                self.out.push(' ');
            }
        } else {
            let digit = self.digits.get(self.next).copied();
            if digit == Some(b'.') {
                self.out.push('.');
            } else if self.last.is_some_and(|last| self.next > last) && key != Key::Zero {
                // Fill mode omits trailing zeros, so this branch writes nothing.
            } else if self.is_hidden_zero() {
                if filled {
                    self.out.push(' ');
                } else if self.ends_at_point() {
                    self.out.push('0');
                }
            } else if let Some(digit) = digit {
                self.out.push(char::from(digit));
                self.in_number = true;
            }
            self.next += usize::from(digit.is_some());
        }
        // If fill mode ended the digits early, the trailing sign is not written.
        if self.place + 1 == self.end && self.last != Some(self.next) {
            if self.sign_written && self.brackets {
                self.out.push(if self.negative { '>' } else { ' ' });
            } else if self.sign == Some(SignPlace::After) {
                self.out.push(if self.negative { '-' } else { '+' });
            }
        }
        self.place += 1;
    }
}
