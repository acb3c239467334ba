//! Comparison of SQL values.

use std::cmp::Ordering;

use super::case::citext_form;
use super::{Datum, SqlType, json, oids};

/// Compares two values of the same type, or two integers of any width. Returns `None` if either is NULL. Text is compared by the
/// type's collation, char(n) ignores trailing spaces, citext is lowercased first, and NaN sorts last.
#[inline]
#[must_use]
pub fn compare(a: &Datum, b: &Datum, ty: SqlType) -> Option<Ordering> {
    compare_by_ref(a, b, &ty)
}

/// Like [`compare`], for loops. It compares integers without a call, and does not copy the type for one.
#[inline(always)]
pub(crate) fn compare_by_ref(a: &Datum, b: &Datum, ty: &SqlType) -> Option<Ordering> {
    match (a, b) {
        (Datum::Int4(a), Datum::Int4(b)) => Some(a.cmp(b)),
        _ => compare_other(a, b, ty),
    }
}

#[inline(never)]
fn compare_other(a: &Datum, b: &Datum, ty: &SqlType) -> Option<Ordering> {
    Some(match (a, b) {
        (Datum::Null, _) | (_, Datum::Null) => return None,
        (Datum::Int8(a), Datum::Int8(b)) if ty.oid == oids::TID => crate::tid::compare(*a, *b),
        (Datum::Int8(a), Datum::Int8(b)) => a.cmp(b),
        (Datum::Int2(a), Datum::Int2(b)) => a.cmp(b),
        (Datum::Text(a), Datum::Text(b)) => match ty.oid {
            oids::BPCHAR => ty.text_order().compare(trim_blanks(a), trim_blanks(b)),
            oids::CITEXT => ty.text_order().compare(&citext_form(a), &citext_form(b)),
            _ => ty.text_order().compare(a, b),
        },
        (Datum::Bool(a), Datum::Bool(b)) => a.cmp(b),
        (Datum::Enum(a), Datum::Enum(b)) => a.key.cmp(&b.key),
        (Datum::Oid(a), Datum::Oid(b)) => a.cmp(b),
        (Datum::Float8(a), Datum::Float8(b)) => compare_floats(*a, *b),
        (Datum::Float4(a), Datum::Float4(b)) => compare_floats(f64::from(*a), f64::from(*b)),
        (Datum::Bytea(a), Datum::Bytea(b)) => a.cmp(b),
        (Datum::Date(a), Datum::Date(b)) => a.cmp(b),
        (Datum::Timestamp(a), Datum::Timestamp(b)) | (Datum::TimestampTz(a), Datum::TimestampTz(b)) => {
            a.cmp(b)
        }
        (Datum::Time(a), Datum::Time(b)) | (Datum::Money(a), Datum::Money(b)) => a.cmp(b),
        (Datum::TimeTz(a), Datum::TimeTz(b)) => a.compare(*b),
        (Datum::Interval(a), Datum::Interval(b)) => a.compare(*b),
        (Datum::Bits(a), Datum::Bits(b)) => a.cmp(b),
        (Datum::Numeric(a), Datum::Numeric(b)) => a.compare(b),
        (Datum::Uuid(a), Datum::Uuid(b)) => a.cmp(b),
        (Datum::Jsonb(a), Datum::Jsonb(b)) => json::compare(a.root(), b.root(), ty.text_order()),
        (Datum::Inet(a), Datum::Inet(b)) => a.compare(b),
        (Datum::MacAddr(a), Datum::MacAddr(b)) => a.cmp(b),
        (Datum::MacAddr8(a), Datum::MacAddr8(b)) => a.cmp(b),
        (Datum::Range(a), Datum::Range(b)) => a.compare(b),
        (Datum::Multirange(a), Datum::Multirange(b)) => a.compare(b),
        (Datum::Array(a), Datum::Array(b)) => a.compare(b, ty.collation),
        (Datum::Record(a), Datum::Record(b)) => a.compare(b),
        (Datum::JsonPath(_) | Datum::Shape(_), _) => return None,
        (a, b) if let Some(a) = a.described() => a.compare_to(b.described()?)?,
        // Integers of different widths are compared without a cast, so that an index on either side stays usable.
        (a, b) => a.as_i64()?.cmp(&b.as_i64()?),
    })
}

/// Compares floats as PostgreSQL does: NaN equals NaN and sorts last, and -0 equals 0.
pub(crate) fn compare_floats(a: f64, b: f64) -> Ordering {
    match (a.is_nan(), b.is_nan()) {
        (true, true) => Ordering::Equal,
        (true, false) => Ordering::Greater,
        (false, true) => Ordering::Less,
        (false, false) => a.partial_cmp(&b).unwrap_or(Ordering::Equal),
    }
}

/// Strips the trailing space padding of a char(n) value.
#[must_use]
pub fn trim_blanks(s: &str) -> &str {
    let mut bytes = s.as_bytes();
    while let Some(rest) = bytes.strip_suffix(&[b' '; 8]) {
        bytes = rest;
    }
    while let [rest @ .., b' '] = bytes {
        bytes = rest;
    }
    &s[..bytes.len()]
}

/// A comparison operator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Comparison {
    /// `=`
    Eq,
    /// `<>`
    Ne,
    /// `<`
    Lt,
    /// `<=`
    Le,
    /// `>`
    Gt,
    /// `>=`
    Ge,
}

impl Comparison {
    /// Whether the operator is true for two values that compare as `order`.
    #[inline]
    #[must_use]
    pub fn is_satisfied_by(self, order: Ordering) -> bool {
        match self {
            Comparison::Eq => order.is_eq(),
            Comparison::Ne => order.is_ne(),
            Comparison::Lt => order.is_lt(),
            Comparison::Le => order.is_le(),
            Comparison::Gt => order.is_gt(),
            Comparison::Ge => order.is_ge(),
        }
    }

    /// Returns the commutator: the operator that yields the same result when the operands are swapped.
    #[must_use]
    pub fn commutator(self) -> Comparison {
        match self {
            Comparison::Lt => Comparison::Gt,
            Comparison::Le => Comparison::Ge,
            Comparison::Gt => Comparison::Lt,
            Comparison::Ge => Comparison::Le,
            same => same,
        }
    }

    /// Looks up a comparison by its SQL operator symbol.
    #[must_use]
    pub fn from_symbol(symbol: &str) -> Option<Comparison> {
        use Comparison::{Eq, Ge, Gt, Le, Lt, Ne};
        [Eq, Ne, Lt, Le, Gt, Ge].into_iter().find(|comparison| comparison.symbol() == symbol)
    }

    /// Returns the SQL operator symbol.
    #[must_use]
    pub fn symbol(self) -> &'static str {
        match self {
            Comparison::Eq => "=",
            Comparison::Ne => "<>",
            Comparison::Lt => "<",
            Comparison::Le => "<=",
            Comparison::Gt => ">",
            Comparison::Ge => ">=",
        }
    }
}
