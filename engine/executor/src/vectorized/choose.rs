//! Vectorized CASE. Each branch is evaluated to a vector, and each row then selects its result.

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
    // The index in `branches` of each row's result.
    let mut taken = vec![usize::MAX; len];
    let mut branches = Vec::with_capacity(whens.len() + 1);
    for (when, then) in whens {
        let Some(when) = when.eval_where(chunk, &rows_of(&taken, usize::MAX))? else { break };
        let n = branches.len();
        for row in true_at(&when, len)? {
            let taken = &mut taken[row as usize];
            *taken = n.min(*taken);
        }
        branches.extend(then.eval_where(chunk, &rows_of(&taken, n))?);
    }
    let last = branches.len();
    taken.iter_mut().for_each(|taken| *taken = last.min(*taken));
    branches.extend(otherwise.eval_where(chunk, &rows_of(&taken, last))?);
    let nulls = match branches.iter().all(|branch| branch.nulls.is_empty()) {
        true => Vec::new(),
        false => taken.iter().enumerate().map(|(row, n)| branches[*n].is_null(row)).collect(),
    };
    let first = &branches.first().ok_or(RowFallback)?.values;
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
        Values::Datums(_) | Values::NullFlagOnly => return Err(RowFallback),
    };
    Ok(Vector::new(values, nulls))
}

/// Returns for each row whether it has taken `branch`.
fn rows_of(taken: &[usize], branch: usize) -> Vec<bool> {
    taken.iter().map(|own| *own == branch).collect()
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
