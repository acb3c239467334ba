//! Renders type names as PostgreSQL's `format_type` does.

use std::fmt::{Display, Formatter, Result};

use super::{Joined, ListClause, when};
use crate::ast::{Expr, ExprKind, IntervalFields, Literal, TypeName};

impl Display for TypeName {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(when(self.set_of, "SETOF "))?;
        self.fmt_simple(f)?;
        f.write_str(when(self.of_column, "%TYPE"))?;
        self.array_bounds.iter().try_for_each(|bound| match bound {
            Some(size) => write!(f, "[{size}]"),
            None => f.write_str("[]"),
        })
    }
}

impl TypeName {
    /// Writes the type without SETOF and array brackets.
    fn fmt_simple(&self, f: &mut Formatter<'_>) -> Result {
        let [schema, name] = self.name.parts.as_slice() else { return self.fmt_generic(f) };
        // Most types spelled with keywords accept only one non-negative integer as a modifier.
        let is_precision = match self.modifiers.as_slice() {
            [] => true,
            [Expr { kind: ExprKind::Literal(Literal::Integer(digits)), .. }] => *digits >= 0,
            _ => false,
        };
        if schema != "pg_catalog" || self.of_column || !is_precision && name != "numeric" {
            return self.fmt_generic(f);
        }
        let modifiers = ListClause("", &self.modifiers);
        let bare = self.modifiers.is_empty();
        match name.as_str() {
            "int2" if bare => f.write_str("smallint"),
            "int4" if bare => f.write_str("integer"),
            "int8" if bare => f.write_str("bigint"),
            "float4" if bare => f.write_str("real"),
            "float8" if bare => f.write_str("double precision"),
            "bool" if bare => f.write_str("boolean"),
            "numeric" => write!(f, "numeric{modifiers}"),
            "bit" if !bare => write!(f, "bit{modifiers}"),
            "varbit" => write!(f, "bit varying{modifiers}"),
            "bpchar" if !bare => write!(f, "character{modifiers}"),
            "varchar" => write!(f, "character varying{modifiers}"),
            "time" => write!(f, "time{modifiers} without time zone"),
            "timetz" => write!(f, "time{modifiers} with time zone"),
            "timestamp" => write!(f, "timestamp{modifiers} without time zone"),
            "timestamptz" => write!(f, "timestamp{modifiers} with time zone"),
            "interval" => match self.interval {
                Some(fields) => write!(f, "interval {fields}{modifiers}"),
                None => write!(f, "interval{modifiers}"),
            },
            _ => self.fmt_generic(f),
        }
    }

    /// Writes the type by its qualified name, a form that works for any type.
    fn fmt_generic(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}", self.name)?;
        if self.modifiers.is_empty() { Ok(()) } else { write!(f, "({})", Joined(&self.modifiers, ", ")) }
    }
}

impl Display for IntervalFields {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(match self {
            IntervalFields::Year => "year",
            IntervalFields::Month => "month",
            IntervalFields::Day => "day",
            IntervalFields::Hour => "hour",
            IntervalFields::Minute => "minute",
            IntervalFields::Second => "second",
            IntervalFields::YearToMonth => "year to month",
            IntervalFields::DayToHour => "day to hour",
            IntervalFields::DayToMinute => "day to minute",
            IntervalFields::DayToSecond => "day to second",
            IntervalFields::HourToMinute => "hour to minute",
            IntervalFields::HourToSecond => "hour to second",
            IntervalFields::MinuteToSecond => "minute to second",
        })
    }
}
