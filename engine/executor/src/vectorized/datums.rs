//! Makes vectors from the values of the row executor.

use std::cell::OnceCell;

use sextant_catalog::RowBatch;
use sextant_values::{Datum, SqlType, oids};

use super::decimal::Decimals;
use super::join_table::PipelineColumn;
use super::load::bare;
use super::vector::{Values, Vector, VectorKind, int_of};
use super::{RowFallback, VectorResult};

/// Owns the computed texts that the vectors of a chunk borrow. It is a list that grows through a shared reference.
#[derive(Default)]
pub(super) struct TextArena(OnceCell<Box<(Vec<Datum>, TextArena)>>);

impl TextArena {
    fn keep(&self, values: Vec<Datum>) -> &[Datum] {
        let mut last = self;
        while let Some(link) = last.0.get() {
            last = &link.1;
        }
        &last.0.get_or_init(|| Box::new((values, TextArena::default()))).0
    }
}

/// A batch of the row executor, with the types of its columns.
#[derive(Clone, Copy)]
pub(super) struct DecodedRows<'a> {
    pub(super) batch: &'a RowBatch,
    pub(super) columns: &'a [PipelineColumn],
}

impl DecodedRows<'_> {
    /// Loads one column of the rows at the positions `picked`.
    pub(super) fn load<'t>(
        self,
        (column, kind): (usize, VectorKind),
        picked: &[u32],
        texts: &'t TextArena,
    ) -> VectorResult<Vector<'t>> {
        let Some(PipelineColumn::Used(ty)) = self.columns.get(column) else { return Err(RowFallback) };
        let mut values = Vec::with_capacity(picked.len());
        for row in picked {
            match self.batch.row(*row as usize).get(column) {
                Some(Datum::Large(_)) if kind != VectorKind::NullFlagOnly => return Err(RowFallback),
                value => values.push(value.ok_or(RowFallback)?.clone()),
            }
        }
        vector_of(values, *ty, kind, texts)
    }
}

/// Converts values of type `ty` to a vector in the representation `kind`.
pub(super) fn vector_of(
    values: Vec<Datum>,
    ty: SqlType,
    kind: VectorKind,
    texts: &TextArena,
) -> VectorResult<Vector<'_>> {
    // Only regular stored rows can lend the bytes of values that are not texts.
    let is_lent = kind == VectorKind::Text && VectorKind::of_column(ty) != Some(VectorKind::Text);
    let kind = if is_lent { VectorKind::Datum } else { kind };
    let has_null = values.iter().any(Datum::is_null);
    let nulls = if has_null { values.iter().map(Datum::is_null).collect() } else { Vec::new() };
    let values = match kind {
        VectorKind::Int => Values::Ints(convert(&values, |value| {
            int_of(value).and_then(|(n, of)| (of.oid == ty.oid).then_some(n))
        })?),
        VectorKind::Float => Values::Floats(convert(&values, |value| match (value, ty.oid) {
            (Datum::Float4(f), oids::FLOAT4) => Some((*f).into()),
            (Datum::Float8(f), oids::FLOAT8) => Some(*f),
            _ => None,
        })?),
        VectorKind::Bool => Values::Bools(values.iter().map(Datum::is_true).collect()),
        VectorKind::Text => Values::Texts(convert(texts.keep(values), |value| {
            Some(bare(value.as_str()?, ty.oid == oids::BPCHAR))
        })?),
        VectorKind::Decimal => {
            let mut decimals = Decimals::default();
            for value in &values {
                match value {
                    Datum::Null => decimals.push_null(),
                    Datum::Numeric(value) => decimals.push_numeric(value)?,
                    _ => return Err(RowFallback),
                }
            }
            Values::Decimals(decimals)
        }
        VectorKind::Datum => Values::Datums(values),
        VectorKind::NullFlagOnly => Values::NullFlagOnly,
    };
    Ok(Vector::new(values, nulls))
}

fn convert<'a, T: Default>(values: &'a [Datum], f: impl Fn(&'a Datum) -> Option<T>) -> VectorResult<Vec<T>> {
    values
        .iter()
        .map(|value| if value.is_null() { Ok(T::default()) } else { f(value).ok_or(RowFallback) })
        .collect()
}
