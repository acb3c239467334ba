//! Compares values without decoding them, for the types that have no vectors but whose stored bytes sort like their values.

use std::borrow::Cow;

use sextant_values::row::encode_value;
use sextant_values::{Comparison, Datum, SqlType, oids, trim_blanks};

use super::VectorResult;
use super::code::Typed;
use super::per_row::Results;
use super::vector::{Values, Vector, VectorRef, place};

enum Side<'v, 'a> {
    Constant(Cow<'v, [u8]>),
    Column(&'v [&'a [u8]], &'v Vector<'a>),
}

impl Side<'_, '_> {
    /// Returns `None` for NULL.
    #[inline]
    fn bytes(&self, n: usize) -> Option<&[u8]> {
        match self {
            Side::Constant(bytes) => Some(bytes),
            Side::Column(all, vector) => (!vector.is_null(n)).then(|| all[place(all.len(), n)]),
        }
    }
}

/// The operands of a comparison for the rows of a chunk.
pub(super) struct StoredPair<'v, 'a> {
    sides: [Side<'v, 'a>; 2],
    ignores_blanks: bool,
}

impl<'v, 'a> StoredPair<'v, 'a> {
    /// Fills the gaps of `constants` with the inputs. Returns `None` if the type or the form of a vector does not allow it.
    pub(super) fn new(
        (op, ty): (Comparison, SqlType),
        constants: &'v [Option<Datum>],
        (inputs, vectors): (&[Typed], &'v [VectorRef<'_, 'a>]),
    ) -> Option<StoredPair<'v, 'a>> {
        let is_bytewise = match ty.oid {
            oids::BYTEA | oids::UUID | oids::MACADDR | oids::MACADDR8 | oids::TSQUERY => true,
            oids::BPCHAR | oids::NAME => ty.text_order().is_byte_order(),
            // A label is stored as its OID, which has no order.
            _ => ty.is_enum() && matches!(op, Comparison::Eq | Comparison::Ne),
        };
        let ([left, right], true) = (constants, is_bytewise) else { return None };
        let mut inputs = inputs.iter().zip(vectors);
        let mut side = |constant: &'v Option<Datum>| match constant {
            Some(Datum::Null) => None,
            Some(Datum::Text(text)) if ty.oid == oids::BPCHAR => {
                Some(Side::Constant(trim_blanks(text).as_bytes().into()))
            }
            Some(Datum::Bytea(bytes)) => Some(Side::Constant(Cow::Borrowed(&bytes[..]))),
            Some(value) => Some(Side::Constant(encode_value(value, ty).into())),
            None => {
                let (_, vector) = inputs.next().filter(|(input, _)| input.ty.oid == ty.oid)?;
                let vector: &'v Vector<'a> = vector;
                let Values::Texts(all) = &vector.values else { return None };
                Some(Side::Column(all, vector))
            }
        };
        Some(StoredPair { sides: [side(left)?, side(right)?], ignores_blanks: ty.oid == oids::BPCHAR })
    }

    pub(super) fn compare(&self, op: Comparison, rows: &[usize], results: &mut Results) -> VectorResult<()> {
        let [left, right] = &self.sides;
        for row in rows {
            let Some((mut a, mut b)) = left.bytes(*row).zip(right.bytes(*row)) else {
                results.push_null();
                continue;
            };
            if self.ignores_blanks {
                (a, b) = (without_blanks(a), without_blanks(b));
            }
            results.push(|| Ok(Datum::Bool(op.is_satisfied_by(a.cmp(b)))))?;
        }
        Ok(())
    }
}

fn without_blanks(text: &[u8]) -> &[u8] {
    &text[..text.iter().rposition(|byte| *byte != b' ').map_or(0, |last| last + 1)]
}
