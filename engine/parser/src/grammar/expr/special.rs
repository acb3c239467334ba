//! Parses operands that start with a keyword: CASE, ARRAY, EXISTS, and functions with special syntax.

use super::Precedence;
use crate::ast::{
    Expr, ExprKind, FunctionCall, Literal, SourcePosition, SpecialCallSyntax, SqlValueFunction, TypeName,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};
use crate::grammar::types::{integer_literal, system_name, system_type};

impl Parser<'_> {
    /// Parses an operand that starts with a keyword. Most keywords are treated as ordinary names.
    pub(super) fn keyword_operand(&mut self, word: K, restricted: bool) -> Parse<Expr> {
        let opens = self.is_sign_at(1, Sign::LeftParen);
        match word {
            K::Case => self.case(),
            K::Array => self.array(),
            K::Row if opens => self.explicit_row(restricted),
            K::Exists if opens => self.exists(),
            K::Grouping if opens => self.grouping(),
            K::True | K::False | K::Null => Ok(self.word_literal(word)),
            K::Default if !restricted => Ok(self.default_value()),
            K::Unique if !restricted => Err(self.refuse_unique()),
            _ if self.is_typed_constant() => self.keyword_typed_constant(),
            _ => match self.special_function(word, opens)? {
                Some(expr) => Ok(expr),
                None => self.named_operand(),
            },
        }
    }

    #[inline(never)]
    fn word_literal(&mut self, word: K) -> Expr {
        let at = self.next_token_position();
        self.advance();
        let literal = if word == K::Null { Literal::Null } else { Literal::Bool(word == K::True) };
        Expr { kind: ExprKind::Literal(literal), at }
    }

    #[inline(never)]
    fn default_value(&mut self) -> Expr {
        let at = self.next_token_position();
        self.advance();
        Expr { kind: ExprKind::Default, at }
    }

    /// Parses the UNIQUE predicate and returns PostgreSQL's "not yet implemented" error.
    #[inline(never)]
    fn refuse_unique(&mut self) -> crate::error::BoxedSyntaxError {
        let at = self.next_token_position();
        self.advance();
        if self.eat(K::Nulls) {
            self.eat(K::Not);
            if let Err(error) = self.expect(K::Distinct) {
                return error;
            }
        }
        match self.query_in_parentheses() {
            Ok(_) => self.unsupported("UNIQUE predicate is not yet implemented", at),
            Err(error) => error,
        }
    }

    /// Parses a constant whose type is spelled with keywords, such as `timestamp with time zone '...'`.
    #[inline(never)]
    fn keyword_typed_constant(&mut self) -> Parse<Expr> {
        let ty = match self.keyword_type()? {
            Some(ty) => ty,
            None => {
                let mut ty = self.interval_type()?;
                if !ty.modifiers.is_empty() {
                    return self.typed_constant(ty);
                }
                let (at, string_at) = (self.next_token_position(), self.next_token_position());
                let value = ExprKind::Literal(Literal::String(self.string()?));
                self.interval_range(&mut ty)?;
                let arg = Box::new(Expr { kind: value, at: string_at });
                return Ok(Expr { kind: ExprKind::Cast { arg, ty: Box::new(ty) }, at });
            }
        };
        self.typed_constant(ty)
    }

    /// Parses `CASE x WHEN a THEN b ELSE c END`.
    #[inline(never)]
    fn case(&mut self) -> Parse<Expr> {
        let at = self.next_token_position();
        self.expect(K::Case)?;
        let operand = if self.is(K::When) { None } else { Some(Box::new(self.expression()?)) };
        let mut whens = Vec::new();
        while whens.is_empty() || self.is(K::When) {
            self.expect(K::When)?;
            let condition = self.expression()?;
            self.expect(K::Then)?;
            whens.push((condition, self.expression()?));
        }
        let otherwise = if self.eat(K::Else) { Some(Box::new(self.expression()?)) } else { None };
        self.expect(K::End)?;
        Ok(Expr { kind: ExprKind::Case { operand, whens, otherwise }, at })
    }

    /// Parses `ARRAY[a, b]`, `ARRAY(SELECT ...)`.
    #[inline(never)]
    fn array(&mut self) -> Parse<Expr> {
        let at = self.next_token_position();
        self.expect(K::Array)?;
        if self.is_sign(Sign::LeftParen) {
            let query = self.query_in_parentheses()?;
            return Ok(Expr { kind: ExprKind::ArrayQuery(query), at });
        }
        let elements = self.array_elements()?;
        Ok(Expr { at, ..elements })
    }

    /// Parses the bracketed elements of an array constructor: `[a, b]` or nested `[[a], [b]]`.
    fn array_elements(&mut self) -> Parse<Expr> {
        let at = self.next_token_position();
        self.expect_sign(Sign::LeftBracket)?;
        let elements = if self.is_sign(Sign::RightBracket) {
            Vec::new()
        } else if self.is_sign(Sign::LeftBracket) {
            self.nested(|p| p.comma_list(Self::array_elements))?
        } else {
            self.comma_list(Self::expression)?
        };
        self.expect_sign(Sign::RightBracket)?;
        Ok(Expr { kind: ExprKind::Array(elements), at })
    }

    /// Parses `EXISTS (SELECT ...)`.
    #[inline(never)]
    fn exists(&mut self) -> Parse<Expr> {
        let at = self.next_token_position();
        self.expect(K::Exists)?;
        Ok(Expr { kind: ExprKind::Exists(self.query_in_parentheses()?), at })
    }

    /// Parses `GROUPING (a, b)`.
    #[inline(never)]
    fn grouping(&mut self) -> Parse<Expr> {
        let at = self.next_token_position();
        self.expect(K::Grouping)?;
        Ok(Expr { kind: ExprKind::Grouping(self.parenthesised_list(Self::expression)?), at })
    }

    /// Parses a function with special syntax (func_expr_common_subexpr). Returns `None` if `word` does not start one here.
    #[inline(never)]
    pub(crate) fn special_function(&mut self, word: K, opens: bool) -> Parse<Option<Expr>> {
        let at = self.next_token_position();
        if let Some(value) = self.keyword_value(word, opens)? {
            return Ok(Some(Expr { kind: ExprKind::Keyword(value), at }));
        }
        if word == K::Collation && self.is_at(1, K::For) {
            self.advance();
            self.advance();
            let arg = self.parenthesised(Self::expression)?;
            let call =
                FunctionCall::spelled("pg_collation_for", vec![arg], SpecialCallSyntax::CollationFor, at);
            return Ok(Some(call.into_expr()));
        }
        if !opens && word != K::Cast {
            return Ok(None);
        }
        let inner: fn(&mut Self, SourcePosition) -> Parse<Expr> = match word {
            K::Cast => Self::explicit_cast,
            K::Treat => Self::treat,
            K::Extract => Self::extract,
            K::Position => Self::position,
            K::Substring => Self::substring,
            K::Overlay => Self::overlay,
            K::Trim => Self::trim,
            K::Normalize => Self::normalize,
            K::Nullif => Self::null_if,
            K::Coalesce => |p, at| p.expression_list(at, ExprKind::Coalesce),
            K::Greatest => |p, at| p.expression_list(at, ExprKind::Greatest),
            K::Least => |p, at| p.expression_list(at, ExprKind::Least),
            _ => match self.xml_function(word) {
                Some(inner) => inner,
                None => return Ok(None),
            },
        };
        self.advance();
        self.parenthesised(|p| inner(p, at)).map(Some)
    }

    /// Parses an SQL value function such as CURRENT_DATE, if `word` is one.
    fn keyword_value(&mut self, word: K, opens: bool) -> Parse<Option<SqlValueFunction>> {
        let timed: fn(Option<i32>) -> SqlValueFunction = match word {
            K::CurrentTime => SqlValueFunction::CurrentTime,
            K::CurrentTimestamp => SqlValueFunction::CurrentTimestamp,
            K::Localtime => SqlValueFunction::LocalTime,
            K::Localtimestamp => SqlValueFunction::LocalTimestamp,
            _ => {
                let value = match word {
                    K::CurrentDate => SqlValueFunction::CurrentDate,
                    K::CurrentRole => SqlValueFunction::CurrentRole,
                    K::CurrentUser => SqlValueFunction::CurrentUser,
                    K::SessionUser => SqlValueFunction::SessionUser,
                    K::User => SqlValueFunction::User,
                    K::CurrentCatalog => SqlValueFunction::CurrentCatalog,
                    // `current_schema()` with parentheses is an ordinary function call.
                    K::CurrentSchema if !opens && self.kind_at(1) != TokenKind::String => {
                        SqlValueFunction::CurrentSchema
                    }
                    _ => return Ok(None),
                };
                self.advance();
                return Ok(Some(value));
            }
        };
        self.advance();
        let precision = if opens { Some(self.parenthesised(Self::integer)?) } else { None };
        Ok(Some(timed(precision)))
    }

    /// Parses the arguments of COALESCE, GREATEST or LEAST.
    fn expression_list(&mut self, at: SourcePosition, kind: fn(Vec<Expr>) -> ExprKind) -> Parse<Expr> {
        Ok(Expr { kind: kind(self.comma_list(Self::expression)?), at })
    }

    /// Parses `a, b` in NULLIF.
    fn null_if(&mut self, at: SourcePosition) -> Parse<Expr> {
        let first = Box::new(self.expression()?);
        self.expect_sign(Sign::Comma)?;
        Ok(Expr { kind: ExprKind::NullIf(first, Box::new(self.expression()?)), at })
    }

    /// Parses `x AS type` in CAST.
    fn explicit_cast(&mut self, at: SourcePosition) -> Parse<Expr> {
        let arg = Box::new(self.expression()?);
        self.expect(K::As)?;
        Ok(Expr { kind: ExprKind::Cast { arg, ty: Box::new(self.type_name()?) }, at })
    }

    /// Parses `x AS type` in TREAT. As in PostgreSQL, this becomes a call of the function named after the type.
    fn treat(&mut self, at: SourcePosition) -> Parse<Expr> {
        let arg = self.expression()?;
        self.expect(K::As)?;
        let TypeName { name, .. } = self.type_name()?;
        Ok(FunctionCall::plain(system_name(name.name(), at), vec![arg]).into_expr())
    }

    /// Parses `year FROM x` in EXTRACT.
    fn extract(&mut self, at: SourcePosition) -> Parse<Expr> {
        let field_at = self.next_token_position();
        let field = match self.kind() {
            TokenKind::String => self.string()?,
            TokenKind::Identifier | TokenKind::QuotedIdentifier => self.identifier()?,
            TokenKind::Keyword(K::Year | K::Month | K::Day | K::Hour | K::Minute | K::Second) => {
                self.identifier()?
            }
            _ => return Err(self.unexpected()),
        };
        self.expect(K::From)?;
        let field = Expr { kind: ExprKind::Literal(Literal::String(field)), at: field_at };
        let args = vec![field, self.expression()?];
        Ok(FunctionCall::spelled("extract", args, SpecialCallSyntax::Extract, at).into_expr())
    }

    /// Parses `a IN b` in POSITION.
    fn position(&mut self, at: SourcePosition) -> Parse<Expr> {
        let sought = self.restricted_expression()?;
        self.expect(K::In)?;
        let args = vec![self.restricted_expression()?, sought];
        Ok(FunctionCall::spelled("position", args, SpecialCallSyntax::Position, at).into_expr())
    }

    /// Parses `x FROM a FOR b` and its variants in SUBSTRING, or arguments separated by commas.
    fn substring(&mut self, at: SourcePosition) -> Parse<Expr> {
        let first = match self.first_argument("substring", at)? {
            Ok(first) => first,
            Err(call) => return Ok(call),
        };
        let mut args = vec![first];
        if self.eat(K::From) {
            args.push(self.expression()?);
            if self.eat(K::For) {
                args.push(self.expression()?);
            }
        } else if self.eat(K::Similar) {
            args.push(self.expression()?);
            self.expect(K::Escape)?;
            args.push(self.expression()?);
        } else {
            let length_at = self.next_token_position();
            self.expect(K::For)?;
            let length = self.expression()?;
            if self.eat(K::From) {
                args.extend([self.expression()?, length]);
            } else {
                let ty = Box::new(system_type("int4", length_at));
                let kind = ExprKind::Cast { arg: Box::new(length), ty };
                args.extend([integer_literal(1, length_at), Expr { kind, at: length_at }]);
            }
        }
        Ok(FunctionCall::spelled("substring", args, SpecialCallSyntax::Substring, at).into_expr())
    }

    /// Parses `x PLACING y FROM a FOR b` in OVERLAY, or arguments separated by commas.
    fn overlay(&mut self, at: SourcePosition) -> Parse<Expr> {
        let first = match self.first_argument("overlay", at)? {
            Ok(first) => first,
            Err(call) => return Ok(call),
        };
        self.expect(K::Placing)?;
        let mut args = vec![first, self.expression()?];
        self.expect(K::From)?;
        args.push(self.expression()?);
        if self.eat(K::For) {
            args.push(self.expression()?);
        }
        Ok(FunctionCall::spelled("overlay", args, SpecialCallSyntax::Overlay, at).into_expr())
    }

    /// Parses the first argument of SUBSTRING or OVERLAY. If the call uses ordinary comma-separated arguments, returns the whole
    /// call in the inner `Err`.
    fn first_argument(&mut self, name: &str, at: SourcePosition) -> Parse<Result<Expr, Expr>> {
        let mut call =
            FunctionCall::plain(crate::ast::ObjectName { parts: vec![name.to_owned()], at }, Vec::new());
        if !self.is_sign(Sign::RightParen) {
            call.args.push(self.argument(Precedence::Substring)?);
            let named = call.args[0].name.is_some();
            if !named && !self.is_sign(Sign::Comma) && !self.is_sign(Sign::RightParen) {
                return Ok(Ok(call.args.remove(0).value));
            }
            while self.eat_sign(Sign::Comma) {
                call.args.push(self.argument(Precedence::Nothing)?);
            }
        }
        Ok(Err(call.into_expr()))
    }

    /// Parses `BOTH x FROM y` and its variants in TRIM.
    fn trim(&mut self, at: SourcePosition) -> Parse<Expr> {
        let (name, spelling) = match self.keyword() {
            Some(K::Leading) => ("ltrim", SpecialCallSyntax::TrimLeading),
            Some(K::Trailing) => ("rtrim", SpecialCallSyntax::TrimTrailing),
            _ => ("btrim", SpecialCallSyntax::TrimBoth),
        };
        if spelling != SpecialCallSyntax::TrimBoth || self.is(K::Both) {
            self.advance();
        }
        let mut args = Vec::new();
        if !self.eat(K::From) {
            args.push(self.expression()?);
            if self.eat(K::From) {
                let characters = args.remove(0);
                args = self.comma_list(Self::expression)?;
                args.push(characters);
            } else if self.eat_sign(Sign::Comma) {
                args.extend(self.comma_list(Self::expression)?);
            }
        } else {
            args = self.comma_list(Self::expression)?;
        }
        Ok(FunctionCall::spelled(name, args, spelling, at).into_expr())
    }

    /// Parses `x, NFC` in NORMALIZE.
    fn normalize(&mut self, at: SourcePosition) -> Parse<Expr> {
        let mut args = vec![self.expression()?];
        if self.eat_sign(Sign::Comma) {
            args.push(self.normal_form().ok_or_else(|| self.unexpected())?);
        }
        Ok(FunctionCall::spelled("normalize", args, SpecialCallSyntax::Normalize, at).into_expr())
    }

    /// Parses NFC, NFD, NFKC or NFKD as a string literal, if present.
    pub(super) fn normal_form(&mut self) -> Option<Expr> {
        let at = self.next_token_position();
        let form = match self.keyword()? {
            K::Nfc => "NFC",
            K::Nfd => "NFD",
            K::Nfkc => "NFKC",
            K::Nfkd => "NFKD",
            _ => return None,
        };
        self.advance();
        Some(Expr { kind: ExprKind::Literal(Literal::String(form.to_owned())), at })
    }
}
