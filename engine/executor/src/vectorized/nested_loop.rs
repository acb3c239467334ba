//! Vectorized joins without an equality, which test every pair of a left and a right row. Left rows that agree in the columns of
//! the condition have the same matches, so only the first of them is tested.

use super::code::{Typed, VectorExpr};
use super::eval::{Chunk, Joined};
use super::join_table::{ColumnarJoinTable, PipelineColumn};
use super::key_table::KeyTable;
use super::keys::{COLUMNS_MAX, Keys};
use super::probe::FOUND_MAX;
use super::vector::VectorKind;
use super::{ROWS, RowFallback, VectorResult};

/// The number of pairs that are tested at a time.
const BLOCK_PAIRS: usize = 4 * ROWS;
/// A chunk with more pairs falls back to the row executor, which can yield between them.
const PAIRS_MAX: usize = 4 << 20;

/// The left columns that the condition of a join reads.
pub(super) struct NestedLoop {
    inputs: Vec<Typed>,
    /// Whether equal keys of `inputs` imply the same values. That is not so for 1.0 and 1.00.
    is_exact: bool,
}

/// The right rows that match the rows of a chunk.
pub(super) struct Matches {
    /// For each row of the chunk, the number of its list.
    lists: Vec<u32>,
    /// The start of each list in `rows`, and the end of the last.
    bounds: Vec<usize>,
    rows: Vec<u32>,
}

impl Matches {
    /// Returns the right rows of row `n`, in their order.
    pub(super) fn of(&self, n: usize) -> &[u32] {
        let list = self.lists[n] as usize;
        &self.rows[self.bounds[list]..self.bounds[list + 1]]
    }
}

impl NestedLoop {
    /// Prepares a join by `condition`, whose left rows have the columns `left`.
    pub(super) fn new(condition: &VectorExpr, left: &[PipelineColumn]) -> NestedLoop {
        let mut read = Vec::new();
        condition.columns(&mut |n, kind| {
            if !read.contains(&(n, kind)) {
                read.push((n, kind));
            }
        });
        let input = |(n, kind): (usize, VectorKind)| match left.get(n)? {
            PipelineColumn::Used(ty) => Some(Typed { code: VectorExpr::Column(n, kind), ty: *ty, kind }),
            PipelineColumn::Unused => None,
        };
        let inputs: Vec<Typed> = read.into_iter().filter_map(input).collect();
        let is_exact = (1..=COLUMNS_MAX).contains(&inputs.len())
            && inputs.iter().all(|input| {
                matches!(input.kind, VectorKind::Int | VectorKind::Bool | VectorKind::Text)
                    && VectorKind::of_column(input.ty) == Some(input.kind)
            });
        NestedLoop { inputs, is_exact }
    }

    /// Tests the rows of a chunk against all rows of `right`, whose first column has the number `first`.
    pub(super) fn matches<'a>(
        &'a self,
        chunk: &mut Chunk<'a>,
        (right, first): (&'a ColumnarJoinTable, usize),
        condition: &'a VectorExpr,
    ) -> VectorResult<Matches> {
        let (tested, lists) = self.distinct_rows(chunk)?;
        let pairs = tested.len() * right.len();
        if pairs > PAIRS_MAX {
            return Err(RowFallback);
        }
        let (mut bounds, mut rows) = (vec![0; tested.len() + 1], Vec::new());
        for start in (0..pairs).step_by(BLOCK_PAIRS) {
            let (places, others) = block(&tested, right.len(), start..pairs.min(start + BLOCK_PAIRS));
            let others = Joined { first, held: right, rows: others };
            for pair in chunk.passing_pairs((&places[..], others), condition)? {
                let pair = start + pair as usize;
                bounds[pair / right.len() + 1] += 1;
                rows.push((pair % right.len()) as u32);
            }
            if rows.len() > FOUND_MAX {
                return Err(RowFallback);
            }
        }
        (1..bounds.len()).for_each(|n| bounds[n] += bounds[n - 1]);
        Ok(Matches { lists, bounds, rows })
    }

    /// Returns the rows to test, and for each row of the chunk the position among them of the one that stands for it.
    fn distinct_rows<'a>(&'a self, chunk: &mut Chunk<'a>) -> VectorResult<(Vec<u32>, Vec<u32>)> {
        self.inputs.iter().try_for_each(|input| chunk.load(&input.code))?;
        if !self.is_exact {
            let all: Vec<u32> = (0..chunk.len() as u32).collect();
            return Ok((all.clone(), all));
        }
        let chunk = &*chunk;
        let vectors =
            self.inputs.iter().map(|input| input.code.eval(chunk)).collect::<VectorResult<Vec<_>>>()?;
        let lists = KeyTable::default().insert_all(&Keys::encode(&self.inputs, &vectors, chunk.len())?);
        let mut tested = Vec::new();
        for (row, list) in lists.iter().enumerate() {
            if *list as usize == tested.len() {
                tested.push(row as u32);
            }
        }
        Ok((tested, lists))
    }
}

/// Returns the left and the right rows of some pairs. Pairs are numbered by their left row and then by their right row.
fn block(left: &[u32], right_rows: usize, pairs: std::ops::Range<usize>) -> (Vec<u32>, Vec<u32>) {
    let (mut places, mut others) = (Vec::with_capacity(pairs.len()), Vec::with_capacity(pairs.len()));
    let mut at = pairs.start;
    while at < pairs.end {
        let from = at % right_rows;
        let count = (right_rows - from).min(pairs.end - at);
        places.extend(std::iter::repeat_n(left[at / right_rows], count));
        others.extend(from as u32..(from + count) as u32);
        at += count;
    }
    (places, others)
}
