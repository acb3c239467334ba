//! Reads the grouping keys that need no evaluation.

use sextant_expr::Expr;
use sextant_values::{Datum, oids};

/// The greatest number of a grouping set.
const SET_MAX: usize = 4096;

static NULL: Datum = Datum::Null;

/// Where a row has the value of a grouping key.
pub(super) enum KeySource {
    Column(usize),
    /// A key of some grouping sets: `CASE WHEN set IN (...) THEN column END`. `is_member` has a flag for each set number.
    InSets {
        set: usize,
        is_member: Vec<bool>,
        column: usize,
    },
    Computed,
}

impl KeySource {
    pub(super) fn of(key: &Expr) -> KeySource {
        match key {
            Expr::Column(n) => KeySource::Column(*n),
            _ => KeySource::in_sets(key).unwrap_or(KeySource::Computed),
        }
    }

    fn in_sets(key: &Expr) -> Option<KeySource> {
        let Expr::Case(whens, otherwise) = key else { return None };
        let ([(Expr::In(needle, numbers, ty, false), Expr::Column(column))], Expr::Const(Datum::Null)) =
            (whens.as_slice(), &**otherwise)
        else {
            return None;
        };
        let (Expr::Column(set), oids::INT4) = (&**needle, ty.oid) else { return None };
        let mut is_member = Vec::new();
        for number in numbers.iter() {
            let Expr::Const(Datum::Int4(number)) = number else { return None };
            let number = usize::try_from(*number).ok().filter(|number| *number <= SET_MAX)?;
            is_member.resize(is_member.len().max(number + 1), false);
            is_member[number] = true;
        }
        Some(KeySource::InSets { set: *set, is_member, column: *column })
    }

    /// Returns the key's value, or `None` if it must be computed.
    #[inline]
    pub(super) fn value<'r>(&self, row: &'r [Datum]) -> Option<&'r Datum> {
        match self {
            KeySource::Column(n) => Some(&row[*n]),
            KeySource::InSets { set, is_member, column } => {
                let number = row[*set].as_i64().and_then(|number| usize::try_from(number).ok());
                Some(if number.and_then(|number| is_member.get(number)) == Some(&true) {
                    &row[*column]
                } else {
                    &NULL
                })
            }
            KeySource::Computed => None,
        }
    }
}
