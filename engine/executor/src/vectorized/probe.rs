//! A join of a chunk with rows that are held.

use std::sync::Arc;

use sextant_query::bind::JoinKind;
use sextant_query::expr::EvalCx;
use sextant_query::plan::Join;
use sextant_values::Datum;

use super::code::Code;
use super::eval::{Chunk, Joined};
use super::groups::put_key;
use super::held::{Held, Key, NONE, Typed};
use super::load::bare;
use super::vector::{Kind, Seen, Values, Vector, constant, place};
use super::{Odd, ROWS, Usual};

/// So many rows at most come of a chunk. A join that gives more of each row is left to the way by rows.
const FOUND_MAX: usize = 32 * ROWS;

/// A join with its right rows.
pub(crate) struct Joining {
    join: Arc<Join>,
    /// The left sides of its equalities.
    keys: Vec<Code>,
    /// There is one, of integers.
    is_int: bool,
    /// The rest of an inner join's condition, over both sides.
    filter: Option<Code>,
    /// The number of the first right column.
    first: usize,
    pub(super) right: Held,
    bytes: Vec<u8>,
}

/// A row that is not kept by columns.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Unfit;

impl Joining {
    /// Without right rows yet; `None` where their types are not kept by columns.
    pub(super) fn new(
        join: Arc<Join>,
        (keys, filter): (Vec<Code>, Option<Code>),
        first: usize,
        right: &[Typed],
    ) -> Option<Joining> {
        let is_int = matches!(&join.keys[..], [(_, _, ty)] if Kind::of(*ty) == Some(Kind::Int));
        Some(Joining { join, keys, is_int, filter, first, right: Held::new(right)?, bytes: Vec::new() })
    }

    /// Holds a right row, or says that it cannot.
    pub(crate) fn push(&mut self, row: &[Datum], eval: &EvalCx<'_>) -> Result<(), Unfit> {
        let mut key = None;
        self.bytes.clear();
        for (_, expr, ty) in &self.join.keys {
            // What fails is met where rows are taken one by one.
            let value = expr.eval(row, eval).map_err(|_| Unfit)?;
            let vector = match &*value {
                // It equals nothing, so nobody finds the row.
                Datum::Null => return Ok(()),
                Datum::Text(text) => {
                    Vector::new(Values::Texts(vec![bare(text, ty.is_loose_string())]), Vec::new())
                }
                other => constant(other).ok_or(Unfit)?.2,
            };
            match &vector.values {
                Values::Ints(values) if self.is_int => key = Some(values[0]),
                _ => put_key(&vector, 0, &mut self.bytes),
            }
        }
        let key = key.map_or(Key::Bytes(&self.bytes), Key::Int);
        self.right.push(row, key).map_err(|Odd| Unfit)
    }

    /// Bytes of right rows in memory.
    pub(crate) fn bytes(&self) -> usize {
        self.right.bytes()
    }

    /// Takes the right rows out again.
    pub(crate) fn take_held(&mut self) -> Held {
        std::mem::take(&mut self.right)
    }

    /// Leaves of a chunk what the join gives.
    pub(super) fn apply<'a>(&'a self, chunk: &mut Chunk<'a>) -> Usual<()> {
        if chunk.len() == 0 {
            return Ok(());
        }
        for key in &self.keys {
            chunk.load(key)?;
        }
        let (places, found) = self.find(chunk)?;
        let gives_right = !self.join.kind.gives_left();
        let found = gives_right.then_some(Joined { first: self.first, held: &self.right, rows: found });
        chunk.join(&places, found);
        match &self.filter {
            Some(filter) => chunk.sift(filter),
            None => Ok(()),
        }
    }

    /// Places of the chunk, and the right row that each has there.
    fn find<'a>(&'a self, chunk: &Chunk<'a>) -> Usual<(Vec<u32>, Vec<u32>)> {
        let keys: Vec<Seen<'_, 'a>> = self.keys.iter().map(|key| key.eval(chunk)).collect::<Usual<_>>()?;
        let ints = match &keys[..] {
            [one] if self.is_int => match &one.values {
                Values::Ints(values) => Some(values),
                _ => return Err(Odd),
            },
            _ => None,
        };
        let (mut places, mut found) = (Vec::with_capacity(chunk.len()), Vec::with_capacity(chunk.len()));
        let mut bytes = Vec::new();
        for n in 0..chunk.len() {
            let before = found.len();
            // NULL equals nothing.
            if !keys.iter().any(|key| key.is_null(n)) {
                let key = match ints {
                    Some(values) => Key::Int(values[place(values.len(), n)]),
                    None => {
                        bytes.clear();
                        keys.iter().for_each(|key| put_key(key, n, &mut bytes));
                        Key::Bytes(&bytes)
                    }
                };
                self.right.each(key, |row| found.push(row));
            }
            match (self.join.kind, found.len() > before) {
                (JoinKind::Semi, true) => found.truncate(before + 1),
                (JoinKind::Anti, true) => found.truncate(before),
                (JoinKind::Anti | JoinKind::Left, false) => found.push(NONE),
                _ => {}
            }
            places.resize(found.len(), n as u32);
            if found.len() > FOUND_MAX {
                return Err(Odd);
            }
        }
        Ok((places, found))
    }
}
