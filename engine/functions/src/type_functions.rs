//! The functions that `pg_type` names for each type: its text and binary input and output, and those of its modifier.
//!
//! Each line of `type_functions.txt` has a type, the function's role, and its name, volatility, result and arguments as in
//! PostgreSQL. A name in parentheses stands for all types of a kind. `textsend` is immutable, because earlier releases
//! allowed it in indexes.

use std::collections::{HashMap, HashSet};

use sextant_catalog::identifiers::with_numeric_modifiers;
use sextant_resources::Lazy;
use sextant_values::functions::{CallContext, Function, ScalarBody, Volatility, send};
use sextant_values::{
    Datum, IntervalFields, SqlError, SqlResult, SqlType, TypeCategory, decode_text, oids, sqlstate, to_text,
};

/// The role of a type's function.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Direction {
    In,
    Out,
    Receive,
    Send,
    ModifierIn,
    ModifierOut,
    Subscript,
    Analyze,
}

/// A line of `type_functions.txt`.
pub(crate) struct TypeFunction {
    of: &'static str,
    direction: Direction,
    pub(crate) name: &'static str,
    pub(crate) volatility: Volatility,
    pub(crate) result: SqlType,
    pub(crate) args: Vec<SqlType>,
}

fn parse(line: &'static str) -> Option<TypeFunction> {
    let mut words = line.split(' ');
    let of = words.next()?;
    let direction = match words.next()? {
        "in" => Direction::In,
        "out" => Direction::Out,
        "recv" => Direction::Receive,
        "send" => Direction::Send,
        "modin" => Direction::ModifierIn,
        "modout" => Direction::ModifierOut,
        "subscript" => Direction::Subscript,
        "analyze" => Direction::Analyze,
        _ => return None,
    };
    let name = words.next()?;
    let volatility = if words.next()? == "i" { Volatility::Immutable } else { Volatility::Stable };
    let result = SqlType::from_name(words.next()?)?;
    let args = words.map(SqlType::from_name).collect::<Option<_>>()?;
    Some(TypeFunction { of, direction, name, volatility, result, args })
}

static LINES: Lazy<Vec<TypeFunction>> = Lazy::new(|| {
    let lines = include_str!("type_functions.txt").lines();
    lines.map(|line| parse(line).expect("each line must describe a function of a known type")).collect()
});

static BY_TYPE: Lazy<HashMap<(&'static str, Direction), &'static str>> =
    Lazy::new(|| LINES.iter().map(|line| ((line.of, line.direction), line.name)).collect());

/// Returns each function once, although several types may share it.
pub(crate) fn all() -> impl Iterator<Item = &'static TypeFunction> {
    let mut seen = HashSet::new();
    LINES.iter().filter(move |line| seen.insert(line.name))
}

/// Returns the name of a function of a type outside the extensions. `kind` is the type's `typtype`.
pub(crate) fn name(ty: SqlType, kind: &str, direction: Direction) -> Option<&'static str> {
    let is_of_modifier = matches!(direction, Direction::ModifierIn | Direction::ModifierOut);
    let of = match (kind, ty.category()) {
        ("d", _) => "(domain)",
        ("c", _) | (_, TypeCategory::Composite) => "(composite)",
        ("e", _) | (_, TypeCategory::Enum) => "(enum)",
        (_, TypeCategory::Array) if is_of_modifier => ty.element()?.catalog_name(),
        (_, TypeCategory::Array) if !ty.is_int2vector_or_oidvector() => "(array)",
        (_, TypeCategory::Range) if ty.range_element().is_some() => "(range)",
        (_, TypeCategory::Range) => "(multirange)",
        _ => ty.catalog_name(),
    };
    BY_TYPE.get(&(of, direction)).copied()
}

/// Declares the body of a `typmodin` or `typmodout` function for each type that has a modifier.
macro_rules! for_type {
    ($oid:expr, $body:ident) => {
        for_type!($oid, $body, BIT VARBIT BPCHAR VARCHAR NUMERIC INTERVAL TIME TIMETZ TIMESTAMP TIMESTAMPTZ)
    };
    ($oid:expr, $body:ident, $($ty:ident)*) => {
        match $oid {
            $(oids::$ty => $body::<{ oids::$ty }>,)*
            _ => return None,
        }
    };
}

impl TypeFunction {
    /// Returns the implementation, if SQL can call the function. No value has the type `internal` or a polymorphic type,
    /// so the others exist only in the catalogs.
    fn body(&self) -> Option<ScalarBody> {
        let ty = SqlType::from_name(self.of);
        let has_values = ty.is_some_and(|ty| {
            ty.oid == oids::CSTRING || !matches!(ty.category(), TypeCategory::Pseudo | TypeCategory::Unknown)
        });
        let body: ScalarBody = match self.direction {
            Direction::In if has_values && self.result != SqlType::PG_NODE_TREE => input,
            Direction::Out if has_values || ty.is_none() => output,
            Direction::Send if has_values || ty.is_none() => send,
            Direction::ModifierIn => for_type!(ty?.oid, modifier_input),
            Direction::ModifierOut => for_type!(ty?.oid, modifier_output),
            _ => return None,
        };
        Some(body)
    }

    /// Returns the function for the registry, if SQL can call it.
    pub(crate) fn callable(&'static self) -> Option<Function<ScalarBody>> {
        let TypeFunction { name, volatility, result, .. } = *self;
        Some(Function {
            name,
            args: &self.args,
            variadic: false,
            result,
            strict: true,
            volatility,
            run: self.body()?,
        })
    }
}

/// Returns a type with the modifier that a function was given as an argument.
pub(crate) fn with_checked_modifier(ty: SqlType, typmod: Option<&Datum>) -> SqlResult<SqlType> {
    let given = SqlType { typmod: typmod.and_then(Datum::as_i64).map_or(-1, |n| n as i32), ..ty };
    // Any integer can be passed, so the modifier is taken apart and checked like one in a type name.
    let numbers: Vec<i64> = match (given.precision_and_scale(), given.max_characters()) {
        _ if given.typmod < 0 => Vec::new(),
        (Some((precision, scale)), _) => vec![precision.into(), scale.into()],
        (_, Some(length)) => vec![length as i64],
        _ if given.oid == oids::INTERVAL => vec![(given.typmod >> 16).into(), (given.typmod & 0xffff).into()],
        _ => given.bit_length().or(given.time_precision()).into_iter().map(i64::from).collect(),
    };
    if numbers.is_empty() { Ok(ty) } else { with_modifier(ty, &numbers) }
}

fn input(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let ty = with_checked_modifier(cx.result, a.get(2))?;
    decode_text(a[0].as_str().unwrap_or_default(), ty, &cx.formatting)
}

fn output(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    Ok(Datum::text(to_text(&a[0], cx.types[0], &cx.formatting)))
}

fn with_modifier(ty: SqlType, numbers: &[i64]) -> SqlResult<SqlType> {
    if ty.oid != oids::INTERVAL {
        return with_numeric_modifiers(ty, numbers);
    }
    let found = match *numbers {
        [mask] => IntervalFields::type_with_mask(mask, None),
        [mask, digits] => {
            u64::try_from(digits).ok().and_then(|n| IntervalFields::type_with_mask(mask, Some(n)))
        }
        _ => None,
    };
    found.ok_or_else(|| SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, "invalid INTERVAL type modifier"))
}

fn modifier_input<const TYPE: u32>(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let Datum::Array(array) = &a[0] else { return Ok(Datum::Null) };
    if array.dims.len() != 1 {
        return Err(SqlError::new("2202E", "typmod array must be one-dimensional"));
    }
    let number = |item: &Datum| -> SqlResult<i64> {
        let text =
            item.as_str().ok_or_else(|| SqlError::new("22004", "typmod array must not contain nulls"))?;
        Ok(decode_text(text, SqlType::INT4, &cx.formatting)?.as_i64().unwrap_or_default())
    };
    let numbers = array.items.iter().map(number).collect::<SqlResult<Vec<i64>>>()?;
    Ok(Datum::Int4(with_modifier(SqlType::from_oid_unchecked(TYPE), &numbers)?.typmod))
}

/// Returns what follows the type's own keywords in its name, such as `(8,2)` or `(3) with time zone`.
fn modifier_output<const TYPE: u32>(_: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let typmod = a[0].as_i64().map_or(-1, |n| n.max(-1) as i32);
    let ty = SqlType { typmod, ..SqlType::from_oid_unchecked(TYPE) };
    let zones = [" with time zone", " without time zone"];
    let zone = zones.into_iter().find(|zone| ty.name().ends_with(zone)).unwrap_or_default();
    let digits = ty.time_precision().filter(|_| !zone.is_empty()).or(ty.bit_length());
    if let Some(n) = digits.map(|n| n as usize).or(ty.max_characters()) {
        return Ok(Datum::text(sextant_values::Text::concat(&["(", &n.to_string(), ")", zone])));
    }
    let keywords = ty.name().strip_suffix(zone).unwrap_or_default();
    Ok(Datum::text(ty.name_with_modifier().strip_prefix(keywords).unwrap_or_default()))
}
