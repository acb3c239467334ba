//! Parses type names (Typename). Types spelled with keywords are mapped to their catalog names.

use super::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};
use crate::ast::{Expr, ExprKind, IntervalFields, Literal, ObjectName, SourcePosition, TypeName};
use crate::error::SyntaxErrorCode;

impl Parser<'_> {
    /// Parses a type (Typename).
    pub(crate) fn type_name(&mut self) -> Parse<TypeName> {
        let set_of = self.eat(K::Setof);
        let mut ty = self.simple_type_name()?;
        ty.set_of = set_of;
        self.with_array_bounds(ty)
    }

    /// Parses the brackets or the word ARRAY that may follow a type.
    pub(crate) fn with_array_bounds(&mut self, mut ty: TypeName) -> Parse<TypeName> {
        if self.eat(K::Array) {
            let mut bound = None;
            if self.eat_sign(Sign::LeftBracket) {
                bound = Some(self.integer()?);
                self.expect_sign(Sign::RightBracket)?;
            }
            ty.array_bounds.push(bound);
            return Ok(ty);
        }
        while self.is_sign(Sign::LeftBracket) {
            let bound = self.array_bound()?;
            ty.array_bounds.push(bound);
        }
        Ok(ty)
    }

    /// Parses `[3]` or `[]` after a type.
    fn array_bound(&mut self) -> Parse<Option<i32>> {
        self.expect_sign(Sign::LeftBracket)?;
        let bound = if self.is_sign(Sign::RightBracket) { None } else { Some(self.integer()?) };
        self.expect_sign(Sign::RightBracket)?;
        Ok(bound)
    }

    /// Parses a type without SETOF and brackets (SimpleTypename).
    pub(crate) fn simple_type_name(&mut self) -> Parse<TypeName> {
        if let Some(mut ty) = self.keyword_type()? {
            if matches!(ty.name.name(), "bpchar" | "bit") && ty.modifiers.is_empty() {
                // `char` is `char(1)` and `bit` is `bit(1)`, except in a constant such as `bit '101'`.
                ty.modifiers.push(integer_literal(1, ty.name.at));
            }
            return Ok(ty);
        }
        if self.is(K::Interval) {
            let mut ty = self.interval_type()?;
            if ty.modifiers.is_empty() {
                self.interval_range(&mut ty)?;
            }
            return Ok(ty);
        }
        let mut ty = plain_type(self.generic_type_name()?);
        ty.modifiers = self.type_modifiers()?;
        Ok(ty)
    }

    /// Parses a possibly qualified type name that is not spelled with type keywords.
    fn generic_type_name(&mut self) -> Parse<ObjectName> {
        let (parts, at) = self.dotted_parts(Self::type_function_name)?;
        Ok(self.qualified_name(parts, at))
    }

    /// Parses `(10, 2)` after a type, if present.
    fn type_modifiers(&mut self) -> Parse<Vec<Expr>> {
        if self.is_sign(Sign::LeftParen) { self.parenthesised_list(Self::expression) } else { Ok(Vec::new()) }
    }

    /// Parses a type spelled with keywords, except INTERVAL, or returns `None` if none follows. CHAR gets no default length here,
    /// because typed constants must not have one (ConstTypename).
    pub(super) fn keyword_type(&mut self) -> Parse<Option<TypeName>> {
        let at = self.next_token_position();
        let Some(word) = self.keyword() else { return Ok(None) };
        let name = match word {
            K::Int | K::Integer => "int4",
            K::Smallint => "int2",
            K::Bigint => "int8",
            K::Real => "float4",
            K::Boolean => "bool",
            K::Double if self.is_at(1, K::Precision) => {
                self.advance();
                "float8"
            }
            K::Float => return self.float_type().map(Some),
            K::Decimal | K::Dec | K::Numeric => {
                self.advance();
                let modifiers = self.type_modifiers()?;
                return Ok(Some(TypeName { modifiers, ..system_type("numeric", at) }));
            }
            K::Bit => return self.bit_type().map(Some),
            K::Character | K::Char | K::Varchar | K::National | K::Nchar => {
                return self.character_type().map(Some);
            }
            K::Timestamp => return self.time_type("timestamp", "timestamptz").map(Some),
            K::Time => return self.time_type("time", "timetz").map(Some),
            _ => return Ok(None),
        };
        self.advance();
        Ok(Some(system_type(name, at)))
    }

    /// Parses `float` or `float(p)`. The precision in bits selects `float4` or `float8`.
    fn float_type(&mut self) -> Parse<TypeName> {
        let at = self.next_token_position();
        self.expect(K::Float)?;
        if !self.eat_sign(Sign::LeftParen) {
            return Ok(system_type("float8", at));
        }
        let place = self.next_token_position();
        let bits = self.integer()?;
        self.expect_sign(Sign::RightParen)?;
        let refuse = |message| {
            let mut error = self.error_at(message, place);
            error.code = SyntaxErrorCode::Other("22023");
            error
        };
        match bits {
            ..1 => Err(refuse("precision for type float must be at least 1 bit")),
            1..=24 => Ok(system_type("float4", at)),
            25..=53 => Ok(system_type("float8", at)),
            _ => Err(refuse("precision for type float must be less than 54 bits")),
        }
    }

    /// Parses `bit`, `bit(3)` or `bit varying`.
    fn bit_type(&mut self) -> Parse<TypeName> {
        let at = self.next_token_position();
        self.expect(K::Bit)?;
        let varying = self.eat(K::Varying);
        let modifiers = self.type_modifiers()?;
        Ok(TypeName { modifiers, ..system_type(if varying { "varbit" } else { "bit" }, at) })
    }

    /// Parses `char(3)`, `varchar`, `national character varying(3)`.
    fn character_type(&mut self) -> Parse<TypeName> {
        let at = self.next_token_position();
        let varying = if self.eat(K::Varchar) {
            true
        } else {
            if self.eat(K::National) && !self.is(K::Char) && !self.is(K::Character) {
                return Err(self.unexpected());
            }
            self.advance();
            self.eat(K::Varying)
        };
        let mut ty = system_type(if varying { "varchar" } else { "bpchar" }, at);
        ty.modifiers = self.precision()?;
        Ok(ty)
    }

    /// Parses `timestamp(3) with time zone`.
    fn time_type(&mut self, without_zone: &str, with_zone: &str) -> Parse<TypeName> {
        let at = self.next_token_position();
        self.advance();
        let modifiers = self.precision()?;
        let zone = self.is_lookahead_keyword(0, K::With);
        if zone || self.is(K::Without) {
            self.advance();
            self.expect_all(&[K::Time, K::Zone])?;
        }
        Ok(TypeName { modifiers, ..system_type(if zone { with_zone } else { without_zone }, at) })
    }

    /// Parses `interval`, `interval(3)`.
    pub(super) fn interval_type(&mut self) -> Parse<TypeName> {
        let at = self.next_token_position();
        self.expect(K::Interval)?;
        let modifiers = self.precision()?;
        Ok(TypeName { modifiers, ..system_type("interval", at) })
    }

    /// Parses `day to second` after `interval`, if present (opt_interval, without the precision of seconds).
    pub(crate) fn interval_fields(&mut self) -> Parse<Option<IntervalFields>> {
        let from = match self.keyword() {
            Some(K::Year) => IntervalFields::Year,
            Some(K::Month) => IntervalFields::Month,
            Some(K::Day) => IntervalFields::Day,
            Some(K::Hour) => IntervalFields::Hour,
            Some(K::Minute) => IntervalFields::Minute,
            Some(K::Second) => IntervalFields::Second,
            _ => return Ok(None),
        };
        self.advance();
        if matches!(from, IntervalFields::Month | IntervalFields::Second) || !self.eat(K::To) {
            return Ok(Some(from));
        }
        let fields = match (from, self.keyword()) {
            (IntervalFields::Year, Some(K::Month)) => IntervalFields::YearToMonth,
            (IntervalFields::Day, Some(K::Hour)) => IntervalFields::DayToHour,
            (IntervalFields::Day, Some(K::Minute)) => IntervalFields::DayToMinute,
            (IntervalFields::Day, Some(K::Second)) => IntervalFields::DayToSecond,
            (IntervalFields::Hour, Some(K::Minute)) => IntervalFields::HourToMinute,
            (IntervalFields::Hour, Some(K::Second)) => IntervalFields::HourToSecond,
            (IntervalFields::Minute, Some(K::Second)) => IntervalFields::MinuteToSecond,
            _ => return Err(self.unexpected()),
        };
        self.advance();
        Ok(Some(fields))
    }

    /// Parses an interval type's fields and its seconds precision into `ty`.
    pub(super) fn interval_range(&mut self, ty: &mut TypeName) -> Parse<()> {
        ty.interval = self.interval_fields()?;
        if ty.interval.is_some_and(IntervalFields::has_seconds) {
            ty.modifiers = self.precision()?;
        }
        Ok(())
    }

    /// Parses a single integer type modifier such as `(3)`, if present.
    fn precision(&mut self) -> Parse<Vec<Expr>> {
        if !self.eat_sign(Sign::LeftParen) {
            return Ok(Vec::new());
        }
        let at = self.next_token_position();
        let digits = self.integer()?;
        self.expect_sign(Sign::RightParen)?;
        Ok(vec![integer_literal(digits, at)])
    }

    /// Whether a typed constant with a keyword type follows, such as `timestamp with time zone '...'`. The same keywords can also
    /// name columns and functions.
    pub(super) fn is_typed_constant(&self) -> bool {
        let Some(word) = self.keyword() else { return false };
        let next = self.kind_at(1);
        let string_or_paren = matches!(next, TokenKind::String | TokenKind::Sign(Sign::LeftParen));
        match word {
            K::Int | K::Integer | K::Smallint | K::Bigint | K::Real | K::Boolean => next == TokenKind::String,
            K::Float | K::Decimal | K::Dec | K::Numeric | K::Interval => string_or_paren,
            K::Double => self.is_at(1, K::Precision),
            K::Bit | K::Character | K::Char | K::Varchar | K::Nchar => {
                string_or_paren || self.is_at(1, K::Varying)
            }
            K::National => self.is_at(1, K::Character) || self.is_at(1, K::Char),
            K::Timestamp | K::Time => {
                let zone = self.is_lookahead_keyword(1, K::With) || self.is_at(1, K::Without);
                string_or_paren || zone
            }
            _ => false,
        }
    }
}

impl IntervalFields {
    /// Whether the fields include seconds, and can therefore have a precision.
    pub(crate) fn has_seconds(self) -> bool {
        use IntervalFields::{DayToSecond, HourToSecond, MinuteToSecond, Second};
        matches!(self, Second | DayToSecond | HourToSecond | MinuteToSecond)
    }
}

/// Builds the name of a type in `pg_catalog`.
pub(super) fn system_type(name: &str, at: SourcePosition) -> TypeName {
    plain_type(system_name(name, at))
}

/// Builds a name qualified with `pg_catalog`.
pub(super) fn system_name(name: &str, at: SourcePosition) -> ObjectName {
    ObjectName { parts: vec!["pg_catalog".to_owned(), name.to_owned()], at }
}

/// Builds a type name without modifiers or array bounds.
pub(super) fn plain_type(name: ObjectName) -> TypeName {
    TypeName {
        name,
        modifiers: Vec::new(),
        interval: None,
        array_bounds: Vec::new(),
        set_of: false,
        of_column: false,
    }
}

/// Builds an integer literal.
pub(super) fn integer_literal(value: i32, at: SourcePosition) -> Expr {
    Expr { kind: ExprKind::Literal(Literal::Integer(value)), at }
}
