//! Vectorized CASE. Every branch is evaluated for all rows, and each row then selects its result. If a branch fails, even for a
//! row that does not select it, the batch returns [`Odd`] and falls back to the row executor.

use super::code::Code;
use super::decimal::Decimals;
use super::eval::{Chunk, true_at};
use super::vector::{Seen, Values, Vector, place};
use super::{Odd, Usual};

pub(super) fn choose<'a>(
    whens: &'a [(Code, Code)],
    otherwise: &'a Code,
    chunk: &Chunk<'a>,
) -> Usual<Vector<'a>> {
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
        Values::Presence => return Err(Odd),
    };
    Ok(Vector::new(values, nulls))
}

fn pick<'v, 'a, T: Copy + 'v>(
    taken: &[usize],
    branches: &'v [Seen<'_, 'a>],
    of: impl Fn(&'v Values<'a>) -> Option<&'v Vec<T>>,
) -> Usual<Vec<T>> {
    let branches: Vec<&Vec<T>> =
        branches.iter().map(|branch| of(&branch.values)).collect::<Option<_>>().ok_or(Odd)?;
    Ok(taken.iter().enumerate().map(|(row, n)| branches[*n][place(branches[*n].len(), row)]).collect())
}

fn pick_decimals(taken: &[usize], branches: &[Seen<'_, '_>]) -> Usual<Decimals> {
    let branches: Vec<&Decimals> =
        branches.iter().map(|branch| decimals(&branch.values)).collect::<Usual<_>>()?;
    let scale = branches.iter().map(|branch| branch.scale).max().unwrap_or(0);
    let values: Vec<Vec<i128>> =
        branches.iter().map(|branch| branch.at_scale(scale)).collect::<Usual<_>>()?;
    let rows = || taken.iter().enumerate();
    Ok(Decimals {
        values: rows().map(|(row, n)| values[*n][place(values[*n].len(), row)]).collect(),
        scale,
        shown: rows().map(|(row, n)| branches[*n].shown(row)).collect(),
    })
}

fn decimals<'v>(values: &'v Values<'_>) -> Usual<&'v Decimals> {
    if let Values::Decimals(values) = values { Ok(values) } else { Err(Odd) }
}
