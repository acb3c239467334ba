//! The column types that the generator uses, and their values. There are few values, so that comparisons and joins often match.

/// Statements that create the types which are not built in.
pub(super) const DEFINITIONS: [&str; 5] = [
    "create extension citext",
    "create collation any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false)",
    "create domain small_number as int check (value > -1000)",
    "create type mood as enum ('sad', 'fine', 'happy')",
    "create type pair as (x int, y text)",
];

/// A family of types whose values can be compared with each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Family {
    Int,
    Numeric,
    Float,
    Text,
    /// Text under a collation that ignores case.
    AnyCase,
    Citext,
    Char,
    Bool,
    Date,
    Enum,
    Pair,
    Array,
}

use Family::{AnyCase, Array, Bool, Char, Citext, Date, Enum, Float, Int, Numeric, Pair, Text};

/// All type families. The more useful ones are repeated so that they are picked more often.
pub(super) const FAMILIES: [Family; 19] = [
    Int, Int, Int, Int, Int, Text, Text, AnyCase, AnyCase, Numeric, Numeric, Float, Citext, Char, Bool, Date,
    Enum, Pair, Array,
];

impl Family {
    /// Returns the types that a column of this family may have. Literals use the first one.
    pub(super) fn declarations(self) -> &'static [&'static str] {
        match self {
            Int => &["int", "int", "bigint", "smallint", "small_number"],
            Numeric => &["numeric", "numeric(12,2)"],
            Float => &["float8", "float8", "real"],
            Text => &["text", "varchar(20)", "text collate \"en-x-icu\""],
            AnyCase => &["text collate any_case", "varchar(20) collate any_case"],
            Citext => &["citext"],
            Char => &["char(3)", "char(5)", "bpchar"],
            Bool => &["bool"],
            Date => &["date", "timestamp"],
            Enum => &["mood"],
            Pair => &["pair"],
            Array => &["int[]"],
        }
    }

    /// Returns the family's sample values as text.
    pub(super) fn values(self) -> &'static [&'static str] {
        match self {
            Int => &["0", "1", "1", "2", "2", "3", "-1", "7"],
            Numeric => &["0", "1", "1.0", "2.50", "2.5", "-3", "2"],
            Float => &["0", "-0", "1", "2.5", "-0.5", "NaN"],
            Text => &["", "a", "A", "ab", "a ", "b", "B"],
            AnyCase | Citext => &["a", "A", "ab", "Ab", "b", "B", ""],
            Char => &["", "a", "a ", "ab", "A", "b"],
            Bool => &["true", "false"],
            Date => &["2020-01-01", "2020-01-02", "1999-12-31", "infinity"],
            Enum => &["sad", "fine", "happy"],
            Pair => &["(1,a)", "(1,)", "(,)", "(2,a)", "(,b)"],
            Array => &["{}", "{1}", "{1,2}", "{2,NULL}", "{3,1,2}"],
        }
    }

    /// Casts an expression, such as a quoted value or NULL, to the family's type.
    pub(super) fn typed(self, value: &str) -> String {
        match self {
            // The subquery makes the collation implicit, so that it cannot conflict with an explicit COLLATE.
            AnyCase => format!("(select {value}::text collate any_case)"),
            _ => format!("{value}::{}", self.declarations()[0]),
        }
    }

    /// Whether equal values always print identically.
    pub(super) fn is_exact(self) -> bool {
        !matches!(self, Numeric | Float | AnyCase | Citext | Char)
    }

    /// Whether `min` and `max` accept the family's types.
    pub(super) fn has_extremes(self) -> bool {
        !matches!(self, Bool | Pair)
    }

    /// Returns an expression that prints identically for all values equal to `value`.
    pub(super) fn canonical(self, value: &str) -> String {
        match self {
            Numeric => format!("trim_scale({value})"),
            Float => format!("({value} + 0::float8)"),
            AnyCase | Citext => format!("lower({value}::text collate \"C\")"),
            Char => format!("{value}::text"),
            _ => value.to_owned(),
        }
    }

    /// Returns conditions that distinguish equal values with different text forms, such as `1.0` and `1.00`.
    /// `$` stands for the value.
    pub(super) fn spelling_tests(self) -> &'static [&'static str] {
        match self {
            Numeric => &["$::text = '1.0'", "scale($) > 0"],
            Float => &["$::text = '-0'"],
            AnyCase => &["$ collate \"C\" = 'a'", "ascii($) > 90"],
            Citext => &["$::text = 'a'"],
            Char => &["octet_length($) = 1", "$ like 'a '"],
            _ => &[],
        }
    }
}
