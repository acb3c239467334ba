//! The type `sparsevec`, which lists only its nonzero elements, as in `{1:1.5,3:2}/5`.

use std::fmt::Write;

use bytes::{BufMut, BytesMut};

use super::dense::{
    DIMENSIONS_MAX, check_dimensions, check_element, check_modifier, data_error, parse_dimensions,
    parse_element, write_element,
};
use crate::binary::{Reader, invalid_binary};
use crate::key_bytes::encode_zero_padded;
use crate::{DataType, FormatContext, SqlError, SqlResult, SqlType, sqlstate};

#[derive(Debug, Clone, PartialEq)]
pub(super) struct SparseVector {
    pub(super) dimensions: usize,
    /// The zero-based index and the value of each nonzero element, in ascending order.
    pub(super) elements: Vec<(u32, f32)>,
}

impl SparseVector {
    /// Creates a vector from elements in any order, which may include zeros.
    pub(super) fn new(dimensions: usize, mut elements: Vec<(u32, f32)>) -> SqlResult<SparseVector> {
        let ty = SqlType::SPARSEVEC;
        check_dimensions(dimensions, ty)?;
        elements.retain(|(_, value)| *value != 0.0);
        if elements.len() > DIMENSIONS_MAX {
            let message = format!("sparsevec cannot have more than {DIMENSIONS_MAX} non-zero elements");
            return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, message));
        }
        elements.iter().try_for_each(|(_, value)| check_element(*value, ty).map(drop))?;
        elements.sort_unstable_by_key(|(index, _)| *index);
        if elements.last().is_some_and(|(index, _)| *index as usize >= dimensions) {
            return Err(data_error("sparsevec index out of bounds"));
        }
        if elements.windows(2).any(|pair| pair[0].0 == pair[1].0) {
            return Err(data_error("sparsevec indices must not contain duplicates"));
        }
        Ok(SparseVector { dimensions, elements })
    }
}

/// Sums a term over all positions at which either vector has an element.
pub(super) fn sum_over_union(
    a: &[(u32, f32)],
    b: impl Iterator<Item = (u32, f32)>,
    term: impl Fn(f32, f32) -> f32,
) -> f32 {
    let (mut a, mut sum) = (a.iter().peekable(), 0.0);
    for (index, other) in b {
        while let Some((_, value)) = a.next_if(|(own, _)| *own < index) {
            sum += term(*value, 0.0);
        }
        sum += term(a.next_if(|(own, _)| *own == index).map_or(0.0, |(_, value)| *value), other);
    }
    a.fold(sum, |sum, (_, value)| sum + term(*value, 0.0))
}

impl DataType for SparseVector {
    fn input(text: &str, ty: SqlType) -> SqlResult<SparseVector> {
        let invalid = || SqlError::invalid_text(ty.name(), text);
        let integer = |digits: &str| digits.trim_ascii().parse::<i128>().map_err(|_| invalid());
        let rest = text
            .trim_ascii()
            .strip_prefix('{')
            .ok_or_else(|| invalid().detail("Vector contents must start with \"{\"."))?;
        let (inside, after) = rest.split_once('}').ok_or_else(invalid)?;
        let element = |pair: &str| {
            sextant_resources::checkpoint();
            let (index, value) = pair.split_once(':').ok_or_else(invalid)?;
            Ok((
                u32::try_from(integer(index)?.saturating_sub(1)).unwrap_or(u32::MAX),
                parse_element(value, text, ty)?,
            ))
        };
        let elements = inside
            .split(',')
            .filter(|_| !inside.trim_ascii().is_empty())
            .map(element)
            .collect::<SqlResult<_>>()?;
        let dimensions = integer(after.trim_ascii().strip_prefix('/').ok_or_else(invalid)?)?;
        SparseVector::new(dimensions.clamp(0, i32::MAX.into()) as usize, elements)
    }

    fn output(&self, _: &FormatContext<'_>, out: &mut String) {
        out.push('{');
        for (n, (index, value)) in self.elements.iter().enumerate() {
            _ = write!(out, "{}{}:", if n == 0 { "" } else { "," }, index + 1);
            write_element(*value, out);
        }
        _ = write!(out, "}}/{}", self.dimensions);
    }

    fn receive(bytes: &[u8], ty: SqlType) -> SqlResult<SparseVector> {
        let mut header = Reader::new(bytes, ty);
        let (dimensions, count, unused) = (header.count()?, header.count()?, header.int()?);
        if unused != 0 || bytes.len() != 12 + 8 * count {
            return Err(invalid_binary(ty));
        }
        let (indices, values) = bytes[12..].as_chunks().0.split_at(count);
        let elements = indices
            .iter()
            .zip(values)
            .map(|(index, value)| (u32::from_be_bytes(*index), f32::from_be_bytes(*value)));
        SparseVector::new(dimensions, elements.collect())
    }

    fn send(&self, out: &mut BytesMut) {
        [self.dimensions, self.elements.len(), 0].into_iter().for_each(|n| out.put_u32(n as u32));
        self.elements.iter().for_each(|(index, _)| out.put_u32(*index));
        self.elements.iter().for_each(|(_, value)| out.put_f32(*value));
    }

    fn encode_key(&self, out: &mut Vec<u8>) {
        encode_zero_padded(self.elements.iter().map(|(index, value)| (*index, f64::from(*value))), out);
        out.extend_from_slice(&(self.dimensions as u32).to_be_bytes());
    }

    fn sql_type(&self) -> SqlType {
        SqlType::SPARSEVEC
    }

    fn heap_bytes(&self) -> usize {
        12 + size_of_val(&self.elements[..])
    }

    fn parse_modifier(ty: SqlType, modifiers: &[i64]) -> Option<SqlResult<i32>> {
        Some(parse_dimensions(ty, modifiers))
    }

    fn check(&self, ty: SqlType) -> SqlResult<()> {
        check_modifier(self.dimensions, ty)
    }
}
