//! The types `vector` and `halfvec`, and the rules for elements and dimensions that `sparsevec` shares with them.

use std::cmp::Ordering;

use bytes::{BufMut, BytesMut};
use half::f16;

use crate::binary::invalid_binary;
use crate::compare::compare_floats;
use crate::key_bytes::encode_float;
use crate::{DataType, Datum, FormatContext, SqlError, SqlResult, SqlType, sqlstate, to_text};

pub(super) const DIMENSIONS_MAX: usize = 16_000;

/// A `vector` or `halfvec`. All elements are finite, and those of a `halfvec` are representable in half precision.
#[derive(Debug, Clone)]
pub struct Vector {
    pub(super) elements: Vec<f32>,
    pub(super) is_half: bool,
}

impl PartialEq for Vector {
    fn eq(&self, other: &Vector) -> bool {
        self.is_half == other.is_half
            && self.elements.iter().map(|n| n.to_bits()).eq(other.elements.iter().map(|n| n.to_bits()))
    }
}

pub(super) fn data_error(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::DATA_EXCEPTION, message)
}

fn out_of_range(text: &str, ty: SqlType) -> SqlError {
    SqlError::new(
        sqlstate::NUMERIC_OUT_OF_RANGE,
        format!("\"{text}\" is out of range for type {}", ty.name()),
    )
}

fn max_dimensions(ty: SqlType) -> usize {
    if ty.oid == SqlType::SPARSEVEC.oid { 1_000_000_000 } else { DIMENSIONS_MAX }
}

pub(super) fn check_dimensions(count: usize, ty: SqlType) -> SqlResult<()> {
    let (name, max) = (ty.name(), max_dimensions(ty));
    match count {
        0 => Err(data_error(format!("{name} must have at least 1 dimension"))),
        _ if count > max => Err(SqlError::new(
            sqlstate::PROGRAM_LIMIT,
            format!("{name} cannot have more than {max} dimensions"),
        )),
        _ => Ok(()),
    }
}

pub(super) fn check_modifier(count: usize, ty: SqlType) -> SqlResult<()> {
    match usize::try_from(ty.typmod) {
        Ok(expected) if expected != count => {
            Err(data_error(format!("expected {expected} dimensions, not {count}")))
        }
        _ => Ok(()),
    }
}

pub(super) fn check_same_dimensions(a: usize, b: usize, ty: SqlType) -> SqlResult<()> {
    if a == b { Ok(()) } else { Err(data_error(format!("different {} dimensions {a} and {b}", ty.name()))) }
}

pub(super) fn check_element(element: f32, ty: SqlType) -> SqlResult<f32> {
    match element.is_finite() {
        true => Ok(element),
        false => Err(data_error(format!(
            "{} not allowed in {}",
            if element.is_nan() { "NaN" } else { "infinite value" },
            ty.name()
        ))),
    }
}

/// Parses one element of the text `whole`.
pub(super) fn parse_element(text: &str, whole: &str, ty: SqlType) -> SqlResult<f32> {
    let text = text.trim_ascii();
    let element: f32 = text.parse().map_err(|_| SqlError::invalid_text(ty.name(), whole))?;
    if element.is_infinite() && text.contains(|c: char| c.is_ascii_digit()) {
        return Err(out_of_range(text, ty));
    }
    check_element(element, ty)
}

pub(super) fn write_element(element: f32, out: &mut String) {
    use std::fmt::Write;
    // In this range, Rust and PostgreSQL print the same digits.
    if (1e-4..1e6).contains(&element.abs()) {
        _ = write!(out, "{element}");
    } else {
        out.push_str(&to_text(&Datum::Float4(element), SqlType::FLOAT4, &FormatContext::default()));
    }
}

pub(super) fn parse_dimensions(ty: SqlType, modifiers: &[i64]) -> SqlResult<i32> {
    let (name, max) = (ty.name(), max_dimensions(ty));
    let message = match modifiers {
        [..1] => format!("dimensions for type {name} must be at least 1"),
        [count] if *count > max as i64 => format!("dimensions for type {name} cannot exceed {max}"),
        [count] => return Ok(*count as i32),
        _ => "invalid type modifier".to_owned(),
    };
    Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
}

impl Vector {
    /// Creates a value of type `ty`, rounding the elements to its precision.
    pub fn new(mut elements: Vec<f32>, ty: SqlType) -> SqlResult<Vector> {
        check_dimensions(elements.len(), ty)?;
        let is_half = ty.oid == SqlType::HALFVEC.oid;
        for element in &mut elements {
            let given = check_element(*element, ty)?;
            *element = if is_half { f16::from_f32(given).to_f32() } else { given };
            if element.is_infinite() {
                let mut text = String::new();
                write_element(given, &mut text);
                return Err(out_of_range(&text, ty));
            }
        }
        Ok(Vector { elements, is_half })
    }

    #[must_use]
    pub fn elements(&self) -> &[f32] {
        &self.elements
    }

    /// Combines the elements of two vectors. With `is_product`, a result of zero from nonzero elements is an underflow.
    pub(super) fn combine(
        &self,
        other: &Vector,
        is_product: bool,
        operation: impl Fn(f32, f32) -> f32,
    ) -> SqlResult<Vector> {
        check_same_dimensions(self.elements.len(), other.elements.len(), self.sql_type())?;
        let element = |(a, b): (&f32, &f32)| {
            let exact = operation(*a, *b);
            let problem = match if self.is_half { f16::from_f32(exact).to_f32() } else { exact } {
                result if result.is_infinite() => "overflow",
                0.0 if is_product && *a != 0.0 && *b != 0.0 => "underflow",
                result => return Ok(result),
            };
            Err(SqlError::new(sqlstate::NUMERIC_OUT_OF_RANGE, format!("value out of range: {problem}")))
        };
        let elements = self.elements.iter().zip(&other.elements).map(element).collect::<SqlResult<_>>()?;
        Ok(Vector { elements, is_half: self.is_half })
    }

    /// Checks that a state of `count` elements can take this vector, as `avg` requires.
    pub fn check_has_dimensions(&self, count: usize) -> SqlResult<()> {
        check_modifier(self.elements.len(), SqlType { typmod: count as i32, ..self.sql_type() })
    }
}

impl DataType for Vector {
    fn input(text: &str, ty: SqlType) -> SqlResult<Vector> {
        let invalid = || SqlError::invalid_text(ty.name(), text);
        let rest = text
            .trim_ascii()
            .strip_prefix('[')
            .ok_or_else(|| invalid().detail("Vector contents must start with \"[\"."))?;
        let (inside, after) = rest.split_once(']').ok_or_else(invalid)?;
        let elements = inside.split(',').filter(|_| !inside.trim_ascii().is_empty()).take(DIMENSIONS_MAX + 1);
        let vector = Vector::new(
            elements.map(|element| parse_element(element, text, ty)).collect::<SqlResult<_>>()?,
            ty,
        )?;
        if after.is_empty() { Ok(vector) } else { Err(invalid().detail("Junk after closing right brace.")) }
    }

    fn output(&self, _: &FormatContext<'_>, out: &mut String) {
        for (n, element) in self.elements.iter().enumerate() {
            out.push(if n == 0 { '[' } else { ',' });
            write_element(*element, out);
        }
        out.push(']');
    }

    fn receive(bytes: &[u8], ty: SqlType) -> SqlResult<Vector> {
        let [high, low, 0, 0, rest @ ..] = bytes else { return Err(invalid_binary(ty)) };
        let is_half = ty.oid == SqlType::HALFVEC.oid;
        if rest.len() != usize::from(u16::from_be_bytes([*high, *low])) * if is_half { 2 } else { 4 } {
            return Err(invalid_binary(ty));
        }
        let elements = match is_half {
            true => rest.as_chunks().0.iter().map(|bytes| f16::from_be_bytes(*bytes).to_f32()).collect(),
            false => rest.as_chunks().0.iter().map(|bytes| f32::from_be_bytes(*bytes)).collect(),
        };
        Vector::new(elements, ty)
    }

    fn send(&self, out: &mut BytesMut) {
        out.put_u16(self.elements.len() as u16);
        out.put_u16(0);
        for element in &self.elements {
            if self.is_half { out.put_u16(f16::from_f32(*element).to_bits()) } else { out.put_f32(*element) }
        }
    }

    fn load(bytes: &[u8], ty: SqlType) -> Option<Vector> {
        let is_half = ty.oid == SqlType::HALFVEC.oid;
        let elements: Vec<f32> = match is_half {
            true => bytes.as_chunks().0.iter().map(|bytes| f16::from_le_bytes(*bytes).to_f32()).collect(),
            false => bytes.as_chunks().0.iter().map(|bytes| f32::from_le_bytes(*bytes)).collect(),
        };
        (!elements.is_empty()).then_some(Vector { elements, is_half })
    }

    fn store(&self, out: &mut Vec<u8>) {
        match self.is_half {
            true => {
                out.extend(self.elements.iter().flat_map(|element| f16::from_f32(*element).to_le_bytes()))
            }
            false => out.extend(self.elements.iter().flat_map(|element| element.to_le_bytes())),
        }
    }

    fn encode_key(&self, out: &mut Vec<u8>) {
        for element in &self.elements {
            // The key of a double that was converted from a finite float differs only in its first five bytes, and never begins with 0.
            encode_float(f64::from(*element), out);
            out.truncate(out.len() - 3);
        }
        out.push(0);
    }

    fn compare(&self, other: &Vector) -> Ordering {
        let mut orders = self
            .elements
            .iter()
            .zip(&other.elements)
            .map(|(a, b)| compare_floats(f64::from(*a), f64::from(*b)));
        orders.find(|order| order.is_ne()).unwrap_or(self.elements.len().cmp(&other.elements.len()))
    }

    fn sql_type(&self) -> SqlType {
        if self.is_half { SqlType::HALFVEC } else { SqlType::VECTOR }
    }

    fn heap_bytes(&self) -> usize {
        size_of_val(&self.elements[..])
    }

    fn parse_modifier(ty: SqlType, modifiers: &[i64]) -> Option<SqlResult<i32>> {
        Some(parse_dimensions(ty, modifiers))
    }

    fn check(&self, ty: SqlType) -> SqlResult<()> {
        check_modifier(self.elements.len(), ty)
    }
}
