//! Makes vectors from the values of the row executor.

use std::borrow::Borrow;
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

impl<'a> DecodedRows<'a> {
    /// Loads one column of the rows at the positions `picked`.
    pub(super) fn load(self, column: usize, kind: VectorKind, picked: &[u32]) -> VectorResult<Vector<'a>> {
        let batch: &'a RowBatch = self.batch;
        match self.columns.get(column) {
            Some(PipelineColumn::Used(ty)) if column < batch.width() => {
                let values: Vec<&Datum> =
                    picked.iter().map(|row| &batch.row(*row as usize)[column]).collect();
                let nulls = null_flags(&values);
                let values = match held_as(*ty, kind) {
                    VectorKind::Text => texts_of(values.into_iter(), *ty)?,
                    kind => copied(&values, *ty, kind)?,
                };
                Ok(Vector::new(values, nulls))
            }
            _ => Err(RowFallback),
        }
    }
}

/// Converts values of type `ty` to a vector in the representation `kind`.
pub(super) fn vector_of(
    values: Vec<Datum>,
    ty: SqlType,
    kind: VectorKind,
    texts: &TextArena,
) -> VectorResult<Vector<'_>> {
    let nulls = null_flags(&values);
    let values = match held_as(ty, kind) {
        VectorKind::Text => texts_of(texts.keep(values).iter(), ty)?,
        VectorKind::Datum => Values::Datums(values),
        kind => copied(&values, ty, kind)?,
    };
    Ok(Vector::new(values, nulls))
}

/// Returns the representation that stands for `kind`. Only regular stored rows can lend the bytes of values that are not texts.
fn held_as(ty: SqlType, kind: VectorKind) -> VectorKind {
    let is_lent = kind == VectorKind::Text && VectorKind::of_column(ty) != Some(VectorKind::Text);
    if is_lent { VectorKind::Datum } else { kind }
}

fn null_flags<D: Borrow<Datum>>(values: &[D]) -> Vec<bool> {
    let flags = || values.iter().map(|value| <D as Borrow<Datum>>::borrow(value).is_null());
    if flags().any(|is_null| is_null) { flags().collect() } else { Vec::new() }
}

fn texts_of<'a>(values: impl ExactSizeIterator<Item = &'a Datum>, ty: SqlType) -> VectorResult<Values<'a>> {
    convert(values, |value| Some(bare(value.as_str()?, ty.oid == oids::BPCHAR))).map(Values::Texts)
}

/// Converts values to a representation that borrows nothing.
fn copied<D: Borrow<Datum>>(values: &[D], ty: SqlType, kind: VectorKind) -> VectorResult<Values<'static>> {
    let values = values.iter().map(<D as Borrow<Datum>>::borrow);
    Ok(match kind {
        VectorKind::Int => Values::Ints(convert(values, |value| {
            int_of(value).and_then(|(n, of)| (of.oid == ty.oid).then_some(n))
        })?),
        VectorKind::Float => Values::Floats(convert(values, |value| match (value, ty.oid) {
            (Datum::Float4(f), oids::FLOAT4) => Some(f64::from(*f)),
            (Datum::Float8(f), oids::FLOAT8) => Some(*f),
            _ => None,
        })?),
        VectorKind::Bool => Values::Bools(values.map(Datum::is_true).collect()),
        VectorKind::Decimal => {
            let mut decimals = Decimals { values: Vec::with_capacity(values.len()), ..Decimals::default() };
            for value in values {
                match value {
                    Datum::Null => decimals.push_null(),
                    Datum::Numeric(value) => decimals.push_numeric(value)?,
                    _ => return Err(RowFallback),
                }
            }
            Values::Decimals(decimals)
        }
        VectorKind::Datum => Values::Datums(convert(values, |value| match value {
            Datum::Large(_) => None,
            value => Some(value.clone()),
        })?),
        VectorKind::NullFlagOnly => Values::NullFlagOnly,
        VectorKind::Text => return Err(RowFallback),
    })
}

fn convert<'a, T: Default>(
    values: impl ExactSizeIterator<Item = &'a Datum>,
    f: impl Fn(&'a Datum) -> Option<T>,
) -> VectorResult<Vec<T>> {
    let mut converted = Vec::with_capacity(values.len());
    for value in values {
        converted.push(if value.is_null() { T::default() } else { f(value).ok_or(RowFallback)? });
    }
    Ok(converted)
}
