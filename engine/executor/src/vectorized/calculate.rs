//! Vectorized arithmetic. Any result that may be out of range returns [`RowFallback`], so that the row executor evaluates it.

use sextant_values::{SqlType, oids};

use super::code::Operator;
use super::vector::{Values, Vector, either, place, zip};
use super::{RowFallback, VectorResult};

pub(super) fn calculate<'a>(
    operator: Operator,
    ty: SqlType,
    a: &Vector<'_>,
    b: &Vector<'_>,
) -> VectorResult<Vector<'a>> {
    let nulls = either(&a.nulls, &b.nulls);
    let values = match (&a.values, &b.values) {
        (Values::Ints(a), Values::Ints(b)) => Values::Ints(ints(operator, ty, a, b, &nulls)?),
        (Values::Floats(a), Values::Floats(b)) => Values::Floats(floats(operator, a, b, &nulls)?),
        (Values::Decimals(a), Values::Decimals(b)) => Values::Decimals(match operator {
            Operator::Add => a.sum(b, false)?,
            Operator::Subtract => a.sum(b, true)?,
            Operator::Multiply => a.times(b)?,
            Operator::Divide => a.over(b, |n| !nulls.is_empty() && nulls[place(nulls.len(), n)])?,
            Operator::Remainder => return Err(RowFallback),
        }),
        _ => return Err(RowFallback),
    };
    Ok(Vector::new(values, nulls))
}

fn ints(operator: Operator, ty: SqlType, a: &[i64], b: &[i64], nulls: &[bool]) -> VectorResult<Vec<i64>> {
    let is_small = match ty.oid {
        oids::INT2 => |n: i64| n == i64::from(n as i16),
        oids::INT4 => |n: i64| n == i64::from(n as i32),
        _ => return large_ints(operator, a, b, nulls),
    };
    // With 32-bit operands, none of these operations overflows 64 bits.
    let values = match operator {
        Operator::Add => zip(a, b, |a, b| a + b),
        Operator::Subtract => zip(a, b, |a, b| a - b),
        Operator::Multiply => zip(a, b, |a, b| a * b),
        Operator::Divide | Operator::Remainder => divided(operator, a, b, nulls)?,
    };
    if values.iter().fold(true, |all, n| all & is_small(*n)) { Ok(values) } else { Err(RowFallback) }
}

fn large_ints(operator: Operator, a: &[i64], b: &[i64], nulls: &[bool]) -> VectorResult<Vec<i64>> {
    let pairs = match operator {
        Operator::Add => zip(a, b, i64::overflowing_add),
        Operator::Subtract => zip(a, b, i64::overflowing_sub),
        Operator::Multiply => zip(a, b, i64::overflowing_mul),
        Operator::Divide | Operator::Remainder => return divided(operator, a, b, nulls),
    };
    if pairs.iter().any(|(_, over)| *over) {
        return Err(RowFallback);
    }
    Ok(pairs.into_iter().map(|(n, _)| n).collect())
}

fn divided(operator: Operator, a: &[i64], b: &[i64], nulls: &[bool]) -> VectorResult<Vec<i64>> {
    let divide =
        |a: i64, b: i64| if operator == Operator::Divide { a.checked_div(b) } else { a.checked_rem(b) };
    // Division or modulo by a positive constant is common, and needs no per-row check.
    if let ([b], a) = (b, a)
        && *b > 0
    {
        return Ok(match operator {
            Operator::Divide => a.iter().map(|a| a / b).collect(),
            _ => a.iter().map(|a| a % b).collect(),
        });
    }
    // A NULL operand holds an arbitrary value, so a failed division is ignored for NULL rows.
    let results = zip(a, b, divide).into_iter().enumerate();
    results
        .map(|(n, result)| {
            let is_null = || !nulls.is_empty() && nulls[place(nulls.len(), n)];
            result.or_else(|| is_null().then_some(0)).ok_or(RowFallback)
        })
        .collect()
}

fn floats(operator: Operator, a: &[f64], b: &[f64], nulls: &[bool]) -> VectorResult<Vec<f64>> {
    let values = match operator {
        Operator::Add => zip(a, b, |a, b| a + b),
        Operator::Subtract => zip(a, b, |a, b| a - b),
        // A zero product of nonzero operands is an underflow. NaN marks it for the check below.
        Operator::Multiply => {
            zip(a, b, |a, b| if a * b == 0.0 && a != 0.0 && b != 0.0 { f64::NAN } else { a * b })
        }
        Operator::Divide => {
            zip(a, b, |a, b| if b == 0.0 || (a / b == 0.0 && a != 0.0) { f64::NAN } else { a / b })
        }
        Operator::Remainder => return Err(RowFallback),
    };
    let is_null = |n: usize| !nulls.is_empty() && nulls[place(nulls.len(), n)];
    if values.iter().enumerate().all(|(n, f)| f.is_finite() || is_null(n)) {
        Ok(values)
    } else {
        Err(RowFallback)
    }
}
