//! The loop that calls a scalar function for the rows of a chunk. It allocates nothing for a row: each argument replaces the one
//! before it in place, and a result of fixed size goes straight into its vector.

use sextant_values::{Datum, SqlResult, SqlType, UserTypes};

use super::code::Typed;
use super::datums::{TextArena, vector_of};
use super::vector::{Values, Vector, VectorKind, VectorRef, int_of, place};
use super::{RowFallback, VectorResult};

/// A chunk whose results take more bytes than this falls back to the row executor, which holds fewer at a time.
const RESULT_BYTES_MAX: usize = 4 << 20;
/// Toward the next check for an interrupt, a call counts like processing this many bytes.
const CALL_BYTES: usize = 2 << 10;
/// An array takes up to this many times its stored size in memory.
const ARRAY_EXPANSION: usize = 4;

/// An argument that differs from row to row.
struct Input<'v, 'a> {
    position: usize,
    vector: &'v Vector<'a>,
    ty: SqlType,
}

impl Input<'_, '_> {
    /// Returns an estimate of the size of the largest value.
    fn largest_bytes(&self) -> usize {
        match &self.vector.values {
            Values::Texts(texts) => {
                let stored = texts.iter().map(|text| text.len()).max().unwrap_or(0);
                let padded = self.ty.max_characters().filter(|_| self.ty.is_blank_padded()).unwrap_or(0);
                padded.max(if self.ty.is_array() { stored * ARRAY_EXPANSION } else { stored })
            }
            Values::Datums(values) => values.iter().map(Datum::estimated_bytes).max().unwrap_or(0),
            _ => 0,
        }
    }

    /// Puts the value of row `n`, which is not NULL, into `arg`.
    #[inline(always)]
    fn load(&self, n: usize, arg: &mut Datum, user_types: &UserTypes) -> VectorResult<()> {
        match (&self.vector.values, arg) {
            (Values::Ints(all), Datum::Int4(arg) | Datum::Date(arg)) => {
                *arg = all[place(all.len(), n)] as i32
            }
            (Values::Ints(all), Datum::Int2(arg)) => *arg = all[place(all.len(), n)] as i16,
            (
                Values::Ints(all),
                Datum::Int8(arg)
                | Datum::Timestamp(arg)
                | Datum::TimestampTz(arg)
                | Datum::Time(arg)
                | Datum::Money(arg),
            ) => *arg = all[place(all.len(), n)],
            (Values::Floats(all), Datum::Float8(arg)) => *arg = all[place(all.len(), n)],
            (Values::Floats(all), Datum::Float4(arg)) => *arg = all[place(all.len(), n)] as f32,
            // A vector holds a text in the form in which a row stores it.
            (Values::Texts(all), arg) => {
                arg.overwrite(all[place(all.len(), n)], self.ty, user_types).ok_or(RowFallback)?;
            }
            (_, arg) => *arg = self.vector.datum(n, self.ty)?,
        }
        Ok(())
    }
}

/// The arguments of a function for the rows of a chunk.
pub(super) struct Arguments<'v, 'a> {
    values: Vec<Datum>,
    inputs: Vec<Input<'v, 'a>>,
    has_null_constant: bool,
    user_types: &'v UserTypes,
}

impl<'v, 'a> Arguments<'v, 'a> {
    /// Fills the gaps of `constants` with the inputs. Large arguments are left to the row executor, which can abandon a call.
    pub(super) fn new(
        constants: &[Option<Datum>],
        (inputs, vectors): (&[Typed], &'v [VectorRef<'_, 'a>]),
        user_types: &'v UserTypes,
    ) -> VectorResult<Arguments<'v, 'a>> {
        let gaps = (0..constants.len()).filter(|n| constants[*n].is_none());
        let inputs: Vec<Input<'v, 'a>> = gaps
            .zip(inputs.iter().zip(vectors))
            .map(|(position, (input, vector))| Input { position, vector, ty: input.ty })
            .collect();
        let sizes = constants.iter().flatten().map(Datum::estimated_bytes);
        if sextant_resources::is_large(sizes.chain(inputs.iter().map(Input::largest_bytes))).is_some() {
            return Err(RowFallback);
        }
        let values = constants.iter().map(|value| value.clone().unwrap_or_default()).collect();
        let has_null_constant = constants.iter().flatten().any(Datum::is_null);
        Ok(Arguments { values, inputs, has_null_constant, user_types })
    }

    /// Calls `f` for each of the `rows`. If it is `strict`, a NULL argument gives NULL without a call.
    #[inline(always)]
    pub(super) fn call_for(
        mut self,
        rows: &[usize],
        strict: bool,
        results: &mut Results,
        f: impl Fn(&[Datum]) -> SqlResult<Datum>,
    ) -> VectorResult<()> {
        for row in rows {
            let mut has_null = self.has_null_constant;
            for input in &self.inputs {
                let arg = &mut self.values[input.position];
                if !input.vector.is_null(*row) {
                    input.load(*row, arg, self.user_types)?;
                } else if strict {
                    has_null = true;
                } else {
                    *arg = Datum::Null;
                }
            }
            if strict && has_null {
                results.push_null();
            } else {
                results.push(|| f(&self.values))?;
            }
        }
        Ok(())
    }
}

/// The results of a function for the rows of a chunk.
pub(super) struct Results {
    /// Holds texts and numerics as `Datum`s until the end.
    values: Values<'static>,
    nulls: Vec<bool>,
    ty: SqlType,
    kind: VectorKind,
    len: usize,
    done: usize,
    heap_bytes: usize,
}

impl Results {
    /// Prepares for exactly `len` results of type `ty`, which are to be held as `kind`.
    pub(super) fn new(ty: SqlType, kind: VectorKind, len: usize) -> Results {
        let values = match kind {
            VectorKind::Int => Values::Ints(vec![0; len]),
            VectorKind::Float => Values::Floats(vec![0.0; len]),
            VectorKind::Bool => Values::Bools(vec![false; len]),
            VectorKind::NullFlagOnly => Values::NullFlagOnly,
            VectorKind::Text | VectorKind::Decimal | VectorKind::Datum => {
                Values::Datums(Vec::with_capacity(len))
            }
        };
        Results { values, nulls: Vec::new(), ty, kind, len, done: 0, heap_bytes: 0 }
    }

    pub(super) fn push_null(&mut self) {
        if let Values::Datums(values) = &mut self.values {
            values.push(Datum::Null);
        } else {
            self.nulls.resize(self.len, false);
            self.nulls[self.done] = true;
        }
        self.done += 1;
    }

    /// Appends the result of `call`. It is read where the call has put it, because a copy of a fresh value stalls the processor.
    #[inline(always)]
    pub(super) fn push(&mut self, call: impl FnOnce() -> SqlResult<Datum>) -> VectorResult<()> {
        sextant_resources::checkpoint_after(CALL_BYTES);
        let result = call();
        let Ok(value) = &result else { return Err(RowFallback) };
        match (&mut self.values, value) {
            (_, Datum::Null) => {
                std::mem::forget(result);
                self.push_null();
                return Ok(());
            }
            (Values::NullFlagOnly, _) => {}
            (Values::Bools(all), Datum::Bool(truth)) => all[self.done] = *truth,
            (Values::Ints(all), _) => {
                let own = int_of(value).filter(|(_, ty)| ty.oid == self.ty.oid);
                all[self.done] = own.ok_or(RowFallback)?.0;
            }
            (Values::Floats(all), Datum::Float8(f)) if self.ty.oid == SqlType::FLOAT8.oid => {
                all[self.done] = *f
            }
            (Values::Floats(all), Datum::Float4(f)) if self.ty.oid == SqlType::FLOAT4.oid => {
                all[self.done] = f64::from(*f);
            }
            _ => return self.keep(result),
        }
        self.done += 1;
        if value.is_plain() {
            std::mem::forget(result);
        }
        Ok(())
    }

    #[inline(never)]
    fn keep(&mut self, result: SqlResult<Datum>) -> VectorResult<()> {
        let (Values::Datums(all), Ok(value)) = (&mut self.values, result.and_then(Datum::checked_size))
        else {
            return Err(RowFallback);
        };
        self.heap_bytes += value.heap_bytes();
        all.push(value);
        self.done += 1;
        if self.heap_bytes > RESULT_BYTES_MAX { Err(RowFallback) } else { Ok(()) }
    }

    pub(super) fn into_vector(self, texts: &TextArena) -> VectorResult<Vector<'_>> {
        match self.values {
            Values::Datums(values) => vector_of(values, self.ty, self.kind, texts),
            values => Ok(Vector::new(values, self.nulls)),
        }
    }
}
