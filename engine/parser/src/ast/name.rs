//! Source positions, qualified names, type names and operator names.

use std::borrow::Cow;

use super::Expr;

/// A byte offset into the SQL text, used for error positions. It points at the same token as PostgreSQL's errors do.
///
/// All positions compare equal, so that comparing trees ignores them.
#[derive(Debug, Clone, Copy, Default)]
pub struct SourcePosition(pub u32);

impl PartialEq for SourcePosition {
    fn eq(&self, _: &SourcePosition) -> bool {
        true
    }
}

impl Eq for SourcePosition {}

/// A name of up to three parts: `[database.][schema.]name`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ObjectName {
    /// The parts of the name. There is always at least one.
    pub parts: Vec<String>,
    /// The source position of the name's start.
    pub at: SourcePosition,
}

impl ObjectName {
    /// Returns the unqualified name, which is the last part.
    #[must_use]
    pub fn name(&self) -> &str {
        self.parts.last().map_or("", String::as_str)
    }

    /// Whether the name has a schema.
    #[must_use]
    pub fn is_qualified(&self) -> bool {
        self.parts.len() > 1
    }

    /// Returns the schema qualifier, if there is one.
    #[must_use]
    #[deprecated(
        since = "0.5.0",
        note = "ignores the database; take the schema from `sextant_catalog::LocalName`"
    )]
    pub fn schema(&self) -> Option<&str> {
        self.parts.len().checked_sub(2).map(|n| self.parts[n].as_str())
    }
}

/// A type name with its modifiers, as in `setof pg_catalog.numeric(10, 2)[]`.
///
/// Types that the grammar spells with keywords get their catalog names: `int` is `pg_catalog.int4`, `character varying` is
/// `pg_catalog.varchar`, `timestamp with time zone` is `pg_catalog.timestamptz`, and `char` without a length is
/// `pg_catalog.bpchar` with the modifier 1.
#[derive(Debug, Clone, PartialEq)]
pub struct TypeName {
    pub name: ObjectName,
    /// The type modifiers, such as `(10, 2)`.
    pub modifiers: Vec<Expr>,
    /// The fields of an interval type: `interval day to second`.
    pub interval: Option<IntervalFields>,
    /// One entry per array dimension, with the declared size if any. PostgreSQL ignores the size.
    pub array_bounds: Vec<Option<i32>>,
    /// Whether SETOF precedes the type, as in a function's result type.
    pub set_of: bool,
    /// Whether the type is written as `table.column%TYPE`, as a function's signature allows.
    pub of_column: bool,
}

/// The field restriction of an interval type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum IntervalFields {
    Year,
    Month,
    Day,
    Hour,
    Minute,
    Second,
    YearToMonth,
    DayToHour,
    DayToMinute,
    DayToSecond,
    HourToMinute,
    HourToSecond,
    MinuteToSecond,
}

/// An operator: `+`, or `OPERATOR(pg_catalog.+)`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Operator {
    /// The qualifier of `OPERATOR(...)`: `[database.]schema`. It is usually empty.
    pub qualifier: Vec<String>,
    /// The operator's symbol. `!=` is already normalized to `<>`.
    pub symbol: Cow<'static, str>,
}
