//! Vectorized CASE. Every branch is evaluated for all rows, and each row then selects its result. If a branch fails, even for a
//! row that does not select it, the batch returns [`RowFallback`] and falls back to the row executor.

use super::code::VectorExpr;
use super::decimal::Decimals;
use super::eval::{Chunk, true_at};
use super::vector::{Values, Vector, VectorRef, place};
use super::{RowFallback, VectorResult};

pub(super) fn choose<'a>(
    whens: &'a [(VectorExpr, VectorExpr)],
    otherwise: &'a VectorExpr,
    chunk: &Chunk<'a>,
) -> VectorResult<Vector<'a>> {
    let len = chunk.len();
    // Rows that match no condition take the ELSE branch, which is last.
    let mut taken = vec![whens.len(); len];
    let mut branches = Vec::with_capacity(whens.len() + 1);
    for (n, (when, then)) in whens.iter().enumerate() {
        for row in true_at(&*when.eval(chunk)?, len)? {
            let taken = &mut taken[row as usize];
            *taken = n.min(*taken);
        }
        branches.push(then.eval(chunk)?);
    }
    branches.push(otherwise.eval(chunk)?);
    let nulls = match branches.iter().all(|branch| branch.nulls.is_empty()) {
        true => Vec::new(),
        false => taken.iter().enumerate().map(|(row, n)| branches[*n].is_null(row)).collect(),
    };
    let first = &branches[0].values;
    let values = match first {
        Values::Ints(_) => {
            Values::Ints(pick(&taken, &branches, |v| if let Values::Ints(v) = v { Some(v) } else { None })?)
        }
        Values::Floats(_) => {
            Values::Floats(pick(
                &taken,
                &branches,
                |v| if let Values::Floats(v) = v { Some(v) } else { None },
            )?)
        }
        Values::Bools(_) => {
            Values::Bools(pick(&taken, &branches, |v| if let Values::Bools(v) = v { Some(v) } else { None })?)
        }
        Values::Texts(_) => {
            Values::Texts(pick(&taken, &branches, |v| if let Values::Texts(v) = v { Some(v) } else { None })?)
        }
        Values::Decimals(_) => Values::Decimals(pick_decimals(&taken, &branches)?),
        Values::NullFlagOnly => return Err(RowFallback),
    };
    Ok(Vector::new(values, nulls))
}

fn pick<'v, 'a, T: Copy + 'v>(
    taken: &[usize],
    branches: &'v [VectorRef<'_, 'a>],
    of: impl Fn(&'v Values<'a>) -> Option<&'v Vec<T>>,
) -> VectorResult<Vec<T>> {
    let branches: Vec<&Vec<T>> =
        branches.iter().map(|branch| of(&branch.values)).collect::<Option<_>>().ok_or(RowFallback)?;
    Ok(taken.iter().enumerate().map(|(row, n)| branches[*n][place(branches[*n].len(), row)]).collect())
}

fn pick_decimals(taken: &[usize], branches: &[VectorRef<'_, '_>]) -> VectorResult<Decimals> {
    let branches: Vec<&Decimals> =
        branches.iter().map(|branch| decimals(&branch.values)).collect::<VectorResult<_>>()?;
    let scale = branches.iter().map(|branch| branch.scale).max().unwrap_or(0);
    let values: Vec<Vec<i128>> =
        branches.iter().map(|branch| branch.at_scale(scale)).collect::<VectorResult<_>>()?;
    let rows = || taken.iter().enumerate();
    Ok(Decimals {
        values: rows().map(|(row, n)| values[*n][place(values[*n].len(), row)]).collect(),
        scale,
        display_scale: rows().map(|(row, n)| branches[*n].display_scale(row)).collect(),
    })
}

fn decimals<'v>(values: &'v Values<'_>) -> VectorResult<&'v Decimals> {
    if let Values::Decimals(values) = values { Ok(values) } else { Err(RowFallback) }
}
