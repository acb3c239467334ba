//! Analyzes a numeric format template: its digit counts, sign position and modifiers.

use std::cell::RefCell;
use std::rc::Rc;

use super::{Node, TemplateCache, cached};
use crate::{SqlError, SqlResult, sqlstate};

/// A template pattern for numeric formatting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Key {
    /// `9`: a digit position, which is left blank for a leading zero.
    Nine,
    /// `0`: a digit position, which is printed even for a leading zero.
    Zero,
    Point,
    Comma,
    /// `L`: the currency symbol, which is a space in the C locale.
    Currency,
    /// `S`: a sign anchored to the number.
    Sign,
    /// `MI`: a minus sign at this position if the number is negative.
    Minus,
    /// `PL`: a plus sign at this position if the number is not negative.
    Plus,
    /// `SG`: a plus or minus sign at this position.
    PlusMinus,
    /// `PR`: encloses a negative value in angle brackets.
    Brackets,
    /// `TH`: an ordinal suffix, in uppercase if the flag is true.
    Ordinal(bool),
    /// `RN`: a Roman numeral, in uppercase if the flag is true.
    Roman(bool),
    /// `V`: multiplies the value by ten for each digit position after it.
    Shift,
    Exponent,
    /// `FM`: fill mode, which suppresses padding spaces and zeros.
    FillMode,
    Blank,
    /// A pattern that is accepted but has no effect.
    Ignored,
}

const NAMES: &[(&str, Key)] = &[
    ("B", Key::Blank),
    ("C", Key::Ignored),
    ("D", Key::Point),
    ("EEEE", Key::Exponent),
    ("FM", Key::FillMode),
    ("G", Key::Comma),
    ("L", Key::Currency),
    ("MI", Key::Minus),
    ("PL", Key::Plus),
    ("PR", Key::Brackets),
    ("RN", Key::Roman(true)),
    ("SG", Key::PlusMinus),
    ("SP", Key::Ignored),
    ("S", Key::Sign),
    ("TH", Key::Ordinal(true)),
    ("V", Key::Shift),
];

fn keyword(text: &str) -> Option<(Key, usize)> {
    let first = match text.bytes().next()? {
        b',' => return Some((Key::Comma, 1)),
        b'.' => return Some((Key::Point, 1)),
        b'0' => return Some((Key::Zero, 1)),
        b'9' => return Some((Key::Nine, 1)),
        other => other.to_ascii_uppercase(),
    };
    NAMES.iter().filter(|(name, _)| name.as_bytes()[0] == first).find_map(|(name, key)| {
        let head = text.get(..name.len())?;
        let lower = head.bytes().eq(name.bytes().map(|letter| letter.to_ascii_lowercase()));
        let key = match key {
            Key::Roman(_) => Key::Roman(!lower),
            Key::Ordinal(_) => Key::Ordinal(!lower),
            key => *key,
        };
        (lower || head == *name).then_some((key, name.len()))
    })
}

/// The position of `S` relative to the number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SignPlace {
    Before,
    After,
}

/// A parsed numeric template with its derived properties, like PostgreSQL's `NUMDesc`.
#[derive(Debug, Clone, Default)]
pub(super) struct NumberTemplate {
    pub(super) nodes: Rc<[Node<Key>]>,
    /// The number of digit positions before the decimal point.
    pub(super) whole: usize,
    /// The number of digit positions after the decimal point.
    pub(super) decimals: usize,
    /// The number of digit positions after `V`.
    pub(super) shifted: usize,
    /// The 0-based index of the first `0` before the decimal point, where leading zeros start to be printed.
    pub(super) first_zero: Option<usize>,
    /// The number of digit positions up to and including the last `0`.
    pub(super) last_zero: usize,
    pub(super) has_point: bool,
    pub(super) shift: bool,
    pub(super) fill_mode: bool,
    pub(super) brackets: bool,
    pub(super) minus: bool,
    pub(super) plus: bool,
    pub(super) roman: bool,
    pub(super) exponent: bool,
    blank: bool,
    pub(super) sign: Option<SignPlace>,
    /// The number of integer digit positions that precede `S`.
    pub(super) digits_before_sign: usize,
}

fn refuse(message: &str) -> SqlResult<()> {
    Err(SqlError::new(sqlstate::SYNTAX_ERROR, message))
}

thread_local! {
    static TEMPLATES: TemplateCache<NumberTemplate> = const { RefCell::new(Vec::new()) };
}

impl NumberTemplate {
    /// Parses a template, or returns it from the thread's cache.
    pub(super) fn read(pattern: &str) -> SqlResult<NumberTemplate> {
        cached(&TEMPLATES, pattern, || NumberTemplate::parse(pattern))
    }

    fn parse(pattern: &str) -> SqlResult<NumberTemplate> {
        let (mut picture, nodes) = (NumberTemplate::default(), super::read(pattern, keyword));
        for node in &nodes {
            if let Node::Field(key) = node {
                picture.note(*key)?;
            }
        }
        Ok(NumberTemplate { nodes: nodes.into(), ..picture })
    }

    fn note(&mut self, key: Key) -> SqlResult<()> {
        if self.exponent && key != Key::Exponent {
            return refuse("\"EEEE\" must be the last pattern used");
        }
        match key {
            Key::Nine | Key::Zero if self.brackets => {
                let digit = if key == Key::Nine { 9 } else { 0 };
                return refuse(&format!("\"{digit}\" must be ahead of \"PR\""));
            }
            Key::Nine if self.shift => self.shifted += 1,
            Key::Nine if self.has_point => self.decimals += 1,
            Key::Nine => self.whole += 1,
            Key::Zero => {
                if self.has_point {
                    self.decimals += 1;
                } else {
                    self.first_zero.get_or_insert(self.whole);
                    self.whole += 1;
                }
                self.last_zero = self.whole + self.decimals;
            }
            Key::Point if self.has_point => return refuse("multiple decimal points"),
            Key::Point | Key::Shift if self.shift || (key == Key::Shift && self.has_point) => {
                return refuse("cannot use \"V\" and decimal point together");
            }
            Key::Point => self.has_point = true,
            Key::Shift => self.shift = true,
            Key::FillMode => self.fill_mode = true,
            Key::Blank => self.blank = self.whole == 0 && self.decimals == 0,
            Key::Sign => {
                if self.sign.is_some() {
                    return refuse("cannot use \"S\" twice");
                }
                if self.plus || self.minus || self.brackets {
                    return refuse("cannot use \"S\" and \"PL\"/\"MI\"/\"SG\"/\"PR\" together");
                }
                self.sign = Some(if self.has_point { SignPlace::After } else { SignPlace::Before });
                self.digits_before_sign = self.whole;
            }
            Key::Minus | Key::Plus | Key::PlusMinus if self.sign.is_some() => {
                let name = match key {
                    Key::Minus => "MI",
                    Key::Plus => "PL",
                    _ => "SG",
                };
                return refuse(&format!("cannot use \"S\" and \"{name}\" together"));
            }
            Key::Minus => self.minus = true,
            Key::Plus => self.plus = true,
            Key::PlusMinus => (self.plus, self.minus) = (true, true),
            Key::Brackets if self.sign.is_some() || self.plus || self.minus => {
                return refuse("cannot use \"PR\" and \"S\"/\"PL\"/\"MI\"/\"SG\" together");
            }
            Key::Brackets => self.brackets = true,
            Key::Roman(_) => self.roman = true,
            Key::Exponent => {
                if self.exponent {
                    return refuse("cannot use \"EEEE\" twice");
                }
                let others = [self.blank, self.fill_mode, self.sign.is_some(), self.brackets, self.minus];
                if others.contains(&true) || self.plus || self.roman || self.shift {
                    let detail = "\"EEEE\" may only be used together with digit and decimal point patterns.";
                    let message = "\"EEEE\" is incompatible with other formats";
                    return Err(SqlError::new(sqlstate::SYNTAX_ERROR, message).detail(detail));
                }
                self.exponent = true;
            }
            Key::Comma | Key::Currency | Key::Ordinal(_) | Key::Ignored => {}
        }
        Ok(())
    }
}
