//! Computes the key ranges of an index scan from its conditions and their run-time values.

use std::borrow::Cow;
use std::ops::Bound;

use sextant_catalog::IndexColumn;
use sextant_expr::{Expr, KeyCx};
use sextant_planner::{Bounds, IndexAccess, KeyValues};
use sextant_values::{Datum, SqlResult, SqlType, key, oids};

/// A range of encoded index keys. Each bound is a key prefix, as in [`sextant_tables::table::IndexScan`].
pub(crate) type KeyRange = (Bound<Vec<u8>>, Bound<Vec<u8>>);

/// The byte that precedes every non-NULL value in an encoded key.
const VALUE: u8 = 1;

/// A search value converted to the type of an index column.
pub(crate) enum Key {
    Exact(Datum),
    /// The value is less than every value of the column's type.
    Below,
    /// The value is greater than every value of the column's type.
    Above,
    /// NULL, which matches nothing.
    Null,
}

pub(crate) fn to_key(datum: &Datum, ty: SqlType) -> Key {
    let (low, high) = match (ty.oid, datum) {
        (_, Datum::Null) => return Key::Null,
        (oids::INT2, _) => (i64::from(i16::MIN), i64::from(i16::MAX)),
        (oids::INT4, _) => (i64::from(i32::MIN), i64::from(i32::MAX)),
        (oids::INT8, _) => (i64::MIN, i64::MAX),
        _ => return Key::Exact(datum.clone()),
    };
    match datum.as_i64() {
        Some(n) if n < low => Key::Below,
        Some(n) if n > high => Key::Above,
        // The value is in range, so these casts do not truncate it.
        Some(n) => Key::Exact(match ty.oid {
            oids::INT2 => Datum::Int2(n as i16),
            oids::INT4 => Datum::Int4(n as i32),
            _ => Datum::Int8(n),
        }),
        None => Key::Exact(datum.clone()),
    }
}

/// Returns the key ranges to read, in scan order. The list is empty if no row can match. The ranges of a skip scan start at the
/// index's second column.
pub(crate) fn ranges(access: &IndexAccess, cx: &KeyCx<'_>) -> SqlResult<Vec<KeyRange>> {
    let mut own = forward_ranges(access, cx)?;
    if !access.alternatives.is_empty() {
        // A branch may fail for a value that another of its conditions excludes. The scan's filter then decides alone.
        let branches: SqlResult<Vec<_>> =
            access.alternatives.iter().map(|one| forward_ranges(one, cx)).collect();
        if let Ok(branches) = branches {
            own = intersection(spans(own), spans(branches.concat()));
        }
    }
    if access.is_backward {
        own.reverse();
    }
    Ok(own)
}

/// Returns the ranges of a scan in index order, without regard to its alternatives.
fn forward_ranges(access: &IndexAccess, cx: &KeyCx<'_>) -> SqlResult<Vec<KeyRange>> {
    let mut prefixes: Vec<Vec<u8>> = vec![Vec::with_capacity(16)];
    for (alternatives, part) in access.equality_prefix.iter().zip(&access.index.columns) {
        match alternatives {
            KeyValues::Each => continue,
            KeyValues::Null => {
                prefixes.iter_mut().for_each(|prefix| key::encode(&Datum::Null, part.ty, part.order, prefix));
                continue;
            }
            // A single value extends the prefixes in place.
            KeyValues::Values(one) if one.len() == 1 => {
                match to_key(&*cx.value(&one[0])?, part.ty) {
                    Key::Exact(value) => prefixes
                        .iter_mut()
                        .for_each(|prefix| key::encode(&value, part.ty, part.order, prefix)),
                    _ => prefixes.clear(),
                }
                continue;
            }
            _ => {}
        }
        let values = values(alternatives, cx)?;
        let mut longer = Vec::with_capacity(values.len());
        for value in &values {
            let Key::Exact(value) = to_key(value, part.ty) else { continue };
            for prefix in &prefixes {
                let mut prefix = prefix.clone();
                key::encode(&value, part.ty, part.order, &mut prefix);
                longer.push(prefix);
            }
        }
        prefixes = longer;
    }
    if prefixes.len() > 1 {
        prefixes.sort_unstable();
        prefixes.dedup();
    }
    let next = access.index.columns.get(access.equality_prefix.len());
    let mut ranges = Vec::with_capacity(prefixes.len());
    for prefix in prefixes {
        match next {
            Some(part) if !access.next_column_ranges.is_empty() => {
                let mut of_prefix = Vec::with_capacity(access.next_column_ranges.len());
                for bounds in &access.next_column_ranges {
                    of_prefix.extend(bounded(bounds, part, &prefix, cx)?);
                }
                if of_prefix.len() > 1 {
                    of_prefix = union(of_prefix);
                }
                ranges.append(&mut of_prefix);
            }
            _ if prefix.is_empty() => ranges.push((Bound::Unbounded, Bound::Unbounded)),
            _ => ranges.push((Bound::Included(prefix.clone()), Bound::Included(prefix))),
        }
    }
    Ok(ranges)
}

/// Evaluates the listed values of a key column.
pub(super) fn values<'c>(alternatives: &'c KeyValues, cx: &'c KeyCx<'_>) -> SqlResult<Vec<Cow<'c, Datum>>> {
    match alternatives {
        KeyValues::Values(values) => values.iter().map(|value| cx.value(value)).collect(),
        KeyValues::Elements(array) => Ok(match cx.value(array)?.into_owned() {
            Datum::Array(array) => array.items.iter().cloned().map(Cow::Owned).collect(),
            _ => Vec::new(),
        }),
        KeyValues::Subquery(n) => {
            let few = cx.eval.subquery_values(*n)?.retained_values().unwrap_or_default();
            Ok(few.iter().map(Cow::Borrowed).collect())
        }
        KeyValues::Null | KeyValues::Each => Ok(Vec::new()),
    }
}

/// Merges overlapping ranges and sorts them in index order, so that no entry is read twice.
fn union(ranges: Vec<KeyRange>) -> Vec<KeyRange> {
    spans(ranges).into_iter().map(key_range).collect()
}

/// Returns the keys that lie in both lists of sorted, disjoint spans.
fn intersection(a: Vec<Span>, b: Vec<Span>) -> Vec<KeyRange> {
    let (mut a, mut b) = (a.into_iter().peekable(), b.into_iter().peekable());
    let mut both = Vec::new();
    while let (Some(first), Some(second)) = (a.peek(), b.peek()) {
        let first_ends_sooner =
            first.1.as_ref().is_some_and(|end| second.1.as_ref().is_none_or(|other| end < other));
        let (start, end) = ((&first.0).max(&second.0), if first_ends_sooner { &first.1 } else { &second.1 });
        if end.as_ref().is_none_or(|end| start < end) {
            both.push(key_range((start.clone(), end.clone())));
        }
        if first_ends_sooner {
            a.next()
        } else {
            b.next()
        };
    }
    both
}

fn key_range((start, end): Span) -> KeyRange {
    (Bound::Included(start), end.map_or(Bound::Unbounded, Bound::Excluded))
}

/// Converts ranges to sorted, disjoint spans.
fn spans(ranges: Vec<KeyRange>) -> Vec<Span> {
    let mut spans: Vec<Span> = ranges.into_iter().filter_map(span).collect();
    spans.sort_unstable();
    let mut apart: Vec<Span> = Vec::with_capacity(spans.len());
    for (start, end) in spans {
        match apart.last_mut() {
            Some((_, last)) if last.as_ref().is_none_or(|last| start <= *last) => {
                *last = last.take().zip(end).map(|(last, end)| last.max(end));
            }
            _ => apart.push((start, end)),
        }
    }
    apart
}

/// A half-open key range. The end is `None` if it is unbounded.
type Span = (Vec<u8>, Option<Vec<u8>>);

fn span((lower, upper): KeyRange) -> Option<Span> {
    let start = match lower {
        Bound::Included(prefix) => prefix,
        Bound::Excluded(prefix) => key::prefix_successor(&prefix)?,
        Bound::Unbounded => Vec::new(),
    };
    let end = match upper {
        Bound::Included(prefix) => key::prefix_successor(&prefix),
        Bound::Excluded(prefix) => Some(prefix),
        Bound::Unbounded => None,
    };
    end.as_ref().is_none_or(|end| start < *end).then_some((start, end))
}

fn bounded(
    bounds: &Bounds,
    part: &IndexColumn,
    prefix: &[u8],
    cx: &KeyCx<'_>,
) -> SqlResult<Option<KeyRange>> {
    let ty = part.ty;
    // This prefix covers all non-NULL values.
    let all = || Bound::Included([prefix, &[VALUE]].concat());
    let end = |bound: &Option<(Expr, bool)>, beyond: fn(&Key) -> bool| -> SqlResult<Option<Bound<Vec<u8>>>> {
        let Some((value, included)) = bound else { return Ok(Some(all())) };
        let value = cx.value(value)?;
        Ok(match to_key(&value, ty) {
            Key::Null => None,
            Key::Exact(value) => {
                let mut key = Vec::with_capacity(prefix.len() + 16);
                key.extend_from_slice(prefix);
                key::encode(&value, ty, part.order, &mut key);
                Some(if *included { Bound::Included(key) } else { Bound::Excluded(key) })
            }
            // An out-of-range bound either admits every value of the type or none, depending on its side.
            outside if beyond(&outside) => Some(all()),
            _ => None,
        })
    };
    let lower = end(&bounds.lower, |key| matches!(key, Key::Below))?;
    let upper = end(&bounds.upper, |key| matches!(key, Key::Above))?;
    let (Some(lower), Some(upper)) = (lower, upper) else { return Ok(None) };
    Ok(Some(if part.order.descending { (upper, lower) } else { (lower, upper) }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_that_meet_are_one() {
        use Bound::{Excluded, Included, Unbounded};
        let range =
            |lower: Bound<&[u8]>, upper: Bound<&[u8]>| (lower.map(<[u8]>::to_vec), upper.map(<[u8]>::to_vec));
        let joined = union(vec![
            range(Included(&[5]), Included(&[6])),
            range(Included(&[1]), Included(&[2])),
            range(Included(&[2, 7]), Excluded(&[3])),
            // Key 7 directly follows key 6.
            range(Included(&[7]), Excluded(&[8])),
            // These two ranges are empty.
            range(Excluded(&[20]), Included(&[20])),
            range(Included(&[31]), Included(&[30])),
        ]);
        let wanted = [range(Included(&[1]), Excluded(&[3])), range(Included(&[5]), Excluded(&[8]))];
        assert_eq!(joined, wanted);
        let all = union(vec![
            range(Included(&[4]), Unbounded),
            range(Included(&[5]), Included(&[6])),
            range(Unbounded, Excluded(&[1])),
        ]);
        assert_eq!(all, [range(Included(&[]), Excluded(&[1])), range(Included(&[4]), Unbounded)]);
    }
}
