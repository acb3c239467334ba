//! The hash table that assigns rows to groups in vectorized aggregation.

use std::collections::HashMap;

use foldhash::fast::RandomState;
use sextant_values::{Datum, SqlType};

use super::VectorResult;
use super::code::VectorExpr;
use super::eval::Chunk;
use super::vector::{Values, Vector, VectorRef, place};

/// The memory overhead of a group's hash table entry, in bytes.
const ENTRY: usize = 48;
/// The tag bytes that start each column of an encoded key.
const VALUE: u8 = 1;
const NULL: u8 = 0;

/// The groups found so far, in order of first appearance.
pub(super) struct Groups {
    /// Maps keys to groups when there is a single integer key.
    by_int: HashMap<i64, u32, RandomState>,
    of_null: Option<u32>,
    by_bytes: HashMap<Box<[u8]>, u32, RandomState>,
    /// The key values of each group.
    values: Vec<Vec<Datum>>,
    /// The memory in use, in bytes.
    held: usize,
    scratch: Vec<u8>,
}

impl Groups {
    /// Creates the table. An aggregation without keys starts with its single group.
    pub(super) fn new(has_keys: bool) -> Groups {
        let values = if has_keys { Vec::new() } else { vec![Vec::new()] };
        Groups {
            by_int: HashMap::default(),
            of_null: None,
            by_bytes: HashMap::default(),
            values,
            held: 0,
            scratch: Vec::new(),
        }
    }

    pub(super) fn len(&self) -> usize {
        self.values.len()
    }

    pub(super) fn held(&self) -> usize {
        self.held
    }

    /// Returns the key values of all groups.
    pub(super) fn into_values(self) -> Vec<Vec<Datum>> {
        self.values
    }

    /// Returns the group index of each row, or an empty vector if there are no keys. Newly created groups remain even if the chunk
    /// later falls back to the row executor.
    pub(super) fn find<'a>(
        &mut self,
        keys: &'a [(VectorExpr, SqlType)],
        chunk: &Chunk<'a>,
    ) -> VectorResult<Vec<u32>> {
        let vectors: Vec<VectorRef<'_, 'a>> =
            keys.iter().map(|(code, _)| code.eval(chunk)).collect::<VectorResult<_>>()?;
        match &vectors[..] {
            [] => Ok(Vec::new()),
            [one] => match &one.values {
                Values::Ints(values) => self.by_int(one, values, keys[0].1, chunk.len()),
                _ => self.by_bytes(&vectors, keys, chunk.len()),
            },
            _ => self.by_bytes(&vectors, keys, chunk.len()),
        }
    }

    fn by_int(
        &mut self,
        vector: &Vector<'_>,
        values: &[i64],
        ty: SqlType,
        len: usize,
    ) -> VectorResult<Vec<u32>> {
        let mut groups = Vec::with_capacity(len);
        // Consecutive rows often have the same key, so remember the last lookup.
        let mut last = None;
        for n in 0..len {
            let key = (!vector.is_null(n)).then(|| values[place(values.len(), n)]);
            if let Some((before, group)) = last
                && before == key
            {
                groups.push(group);
                continue;
            }
            let known = match key {
                Some(key) => self.by_int.get(&key).copied(),
                None => self.of_null,
            };
            let group = match known {
                Some(group) => group,
                None => {
                    let group = self.add(vec![vector.datum(n, ty)?], 0);
                    match key {
                        Some(key) => drop(self.by_int.insert(key, group)),
                        None => self.of_null = Some(group),
                    }
                    group
                }
            };
            last = Some((key, group));
            groups.push(group);
        }
        Ok(groups)
    }

    fn by_bytes(
        &mut self,
        vectors: &[VectorRef<'_, '_>],
        keys: &[(VectorExpr, SqlType)],
        len: usize,
    ) -> VectorResult<Vec<u32>> {
        let mut groups = Vec::with_capacity(len);
        let mut scratch = std::mem::take(&mut self.scratch);
        for n in 0..len {
            scratch.clear();
            vectors.iter().for_each(|vector| put_key(vector, n, &mut scratch));
            let group = match self.by_bytes.get(scratch.as_slice()) {
                Some(group) => *group,
                None => {
                    let values = vectors.iter().zip(keys).map(|(vector, (_, ty))| vector.datum(n, *ty));
                    let group = self.add(values.collect::<VectorResult<_>>()?, scratch.len());
                    self.by_bytes.insert(scratch.as_slice().into(), group);
                    group
                }
            };
            groups.push(group);
        }
        self.scratch = scratch;
        Ok(groups)
    }

    fn add(&mut self, values: Vec<Datum>, key: usize) -> u32 {
        let strings: usize = values.iter().map(Datum::heap_bytes).sum();
        self.held += ENTRY + key + strings + size_of::<Vec<Datum>>() + size_of_val(&values[..]);
        self.values.push(values);
        self.values.len() as u32 - 1
    }
}

/// Appends the encoding of row `n`'s value, which is identical for equal values.
pub(super) fn put_key(vector: &Vector<'_>, n: usize, out: &mut Vec<u8>) {
    if vector.is_null(n) {
        return out.push(NULL);
    }
    out.push(VALUE);
    match &vector.values {
        Values::Ints(values) => out.extend_from_slice(&values[place(values.len(), n)].to_le_bytes()),
        Values::Bools(values) => out.push(u8::from(values[place(values.len(), n)])),
        Values::Texts(values) => {
            let text = values[place(values.len(), n)];
            out.extend_from_slice(&(text.len() as u32).to_le_bytes());
            out.extend_from_slice(text);
        }
        Values::Floats(values) => {
            let f = values[place(values.len(), n)];
            let same = if f == 0.0 {
                0.0
            } else if f.is_nan() {
                f64::NAN
            } else {
                f
            };
            out.extend_from_slice(&same.to_bits().to_le_bytes());
        }
        Values::Decimals(values) => {
            let (mut number, mut scale) = (values.values[place(values.values.len(), n)], values.scale);
            while scale > 0 && number % 10 == 0 {
                (number, scale) = (number / 10, scale - 1);
            }
            out.extend_from_slice(&number.to_le_bytes());
            out.extend_from_slice(&scale.to_le_bytes());
        }
        Values::NullFlagOnly => {}
    }
}
