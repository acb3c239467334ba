//! Parses SQL/JSON. Its words are not keywords in PostgreSQL 15, so they are recognized by their text and remain valid names.

use super::Precedence;
use crate::ast::{
    Expr, ExprKind, FunctionCall, JsonBehavior, JsonCall, JsonFunction, JsonItemKind, JsonTableColumn,
    JsonTablePath, JsonWrapper, SourcePosition,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};
use crate::grammar::types::system_name;
use crate::lexer::keywords::Category;

fn json_expr(call: JsonCall, at: SourcePosition) -> Expr {
    Expr { kind: ExprKind::Json(Box::new(call)), at }
}

impl Parser<'_> {
    /// Whether an SQL/JSON function follows that cannot be an ordinary call.
    #[inline]
    pub(crate) fn is_json_function(&self) -> bool {
        let is_call = self.kind() == TokenKind::Identifier && self.is_sign_at(1, Sign::LeftParen);
        is_call
            && self.text_at(0).get(..4).is_some_and(|start| start.eq_ignore_ascii_case("json"))
            && self.has_json_clause()
    }

    /// Searches the parentheses after a function's name for a clause of SQL/JSON.
    #[inline(never)]
    fn has_json_clause(&self) -> bool {
        if !self.is_word_at(0, "json_table")
            && JsonFunction::from_name(&self.text_at(0).to_ascii_lowercase()).is_none()
        {
            return false;
        }
        let mut depth = 0;
        for n in 1.. {
            match self.kind_at(n) {
                TokenKind::Sign(Sign::LeftParen | Sign::LeftBracket) => depth += 1,
                TokenKind::Sign(Sign::RightParen | Sign::RightBracket) if depth > 1 => depth -= 1,
                TokenKind::Sign(Sign::RightParen | Sign::RightBracket)
                | TokenKind::End
                | TokenKind::Invalid => break,
                _ if depth == 1 && self.starts_json_clause(n) => return true,
                _ => {}
            }
        }
        false
    }

    fn starts_json_clause(&self, n: usize) -> bool {
        let follows_operand = match self.kind_at(n - 1) {
            TokenKind::Sign(sign) => matches!(sign, Sign::RightParen | Sign::RightBracket),
            TokenKind::Keyword(word) => {
                matches!(word, K::End | K::Null | K::True | K::False)
                    || matches!(word.category(), Category::Unreserved | Category::ColumnName)
                        && !matches!(word, K::By | K::Between | K::Zone | K::Escape)
            }
            kind => kind != TokenKind::Operator,
        };
        match self.kind_at(n) {
            _ if self.is_sign_at(n - 1, Sign::Dot) => false,
            TokenKind::Sign(Sign::Colon)
            | TokenKind::Keyword(K::Returning | K::On | K::Select | K::Table) => true,
            TokenKind::Keyword(K::With) => !self.is_at(n + 1, K::Time),
            TokenKind::Keyword(K::Values) => self.is_sign_at(n + 1, Sign::LeftParen),
            TokenKind::Keyword(K::Without) => follows_operand && !self.is_at(n + 1, K::Time),
            _ => {
                follows_operand
                    && ["value", "passing", "columns", "format", "quotes"]
                        .iter()
                        .any(|word| self.is_word_at(n, word))
            }
        }
    }

    /// Parses the function that [`Parser::is_json_function`] found. JSON_TABLE is valid only `in_from`.
    #[inline(never)]
    pub(crate) fn json_function(&mut self, in_from: bool) -> Parse<Expr> {
        let (at, function) =
            (self.next_token_position(), JsonFunction::from_name(&self.text_at(0).to_ascii_lowercase()));
        if function.is_none() && !in_from {
            return Err(self.unexpected());
        }
        self.advance();
        let inner_at = self.next_token_position();
        let depth = self.enter(4)?;
        let (mut call, order_by) = self.parenthesised(|p| {
            let mut call = match function {
                Some(function) => p.json_arguments(function)?,
                None => p.json_table()?,
            };
            let order_by =
                if call.function == JsonFunction::ArrayAggregate { p.order_by()? } else { Vec::new() };
            p.json_clauses(&mut call)?;
            Ok((call, order_by))
        })?;
        if matches!(call.function, JsonFunction::ObjectAggregate | JsonFunction::ArrayAggregate) {
            let is_array = call.function == JsonFunction::ArrayAggregate;
            let name = match (is_array, call.absent_on_null.unwrap_or(is_array), call.unique_keys) {
                (true, true, _) => "json_agg_strict",
                (true, false, _) => "json_agg",
                (false, false, false) => "json_object_agg",
                (false, true, false) => "json_object_agg_strict",
                (false, false, true) => "json_object_agg_unique",
                (false, true, true) => "json_object_agg_unique_strict",
            };
            let mut aggregate =
                FunctionCall::plain(system_name(name, inner_at), std::mem::take(&mut call.args));
            aggregate.order_by = order_by;
            call.args = vec![self.call_clauses(aggregate)?];
        }
        self.leave(depth);
        Ok(json_expr(call, at))
    }

    fn json_arguments(&mut self, function: JsonFunction) -> Parse<JsonCall> {
        let is_empty = self.is(K::Returning);
        let is_query = matches!(self.keyword(), Some(K::Select | K::With | K::Table))
            || self.is(K::Values) && self.is_sign_at(1, Sign::LeftParen);
        let args = match function {
            JsonFunction::Object | JsonFunction::Array if is_empty => Vec::new(),
            JsonFunction::Object => self.comma_list(Self::json_member)?.into_iter().flatten().collect(),
            JsonFunction::ObjectAggregate => self.json_member()?.into(),
            JsonFunction::Array if is_query => {
                let at = self.next_token_position();
                let query = Expr { kind: ExprKind::Subquery(self.query()?), at: SourcePosition(at.0 + 1) };
                return Ok(JsonCall::new(JsonFunction::ArrayOfQuery, vec![query]));
            }
            JsonFunction::Array => self.comma_list(Self::json_value)?,
            JsonFunction::Exists | JsonFunction::Value | JsonFunction::Query => {
                let document = self.json_value()?;
                self.expect_sign(Sign::Comma)?;
                let args = vec![document, self.expression()?];
                return Ok(JsonCall { passing: self.json_passing()?, ..JsonCall::new(function, args) });
            }
            _ => vec![self.json_value()?],
        };
        Ok(JsonCall::new(function, args))
    }

    /// Parses `key : value` or `key VALUE value`.
    fn json_member(&mut self) -> Parse<[Expr; 2]> {
        let key = self.expression()?;
        if !self.eat_sign(Sign::Colon) {
            self.expect_word("value")?;
        }
        Ok([key, self.json_value()?])
    }

    /// Parses `value [FORMAT JSON]`.
    fn json_value(&mut self) -> Parse<Expr> {
        let (value, at) = (self.operation(Precedence::Nothing, false)?, self.next_token_position());
        Ok(if self.json_format()? {
            json_expr(JsonCall::new(JsonFunction::Formatted, vec![value]), at)
        } else {
            value
        })
    }

    /// Parses `FORMAT JSON [ENCODING UTF8]`, if present.
    fn json_format(&mut self) -> Parse<bool> {
        if !self.eat_word("format") {
            return Ok(false);
        }
        self.expect_word("json")?;
        if self.eat_word("encoding") && !self.eat_word("utf8") {
            return Err(
                self.unsupported("only the JSON encoding UTF8 is supported", self.next_token_position())
            );
        }
        Ok(true)
    }

    fn json_passing(&mut self) -> Parse<Vec<(Expr, String)>> {
        if !self.eat_word("passing") {
            return Ok(Vec::new());
        }
        self.comma_list(|p| {
            let value = p.json_value()?;
            p.expect(K::As)?;
            Ok((value, p.column_label()?))
        })
    }

    /// Parses the clauses that follow the arguments, as far as the function has them.
    fn json_clauses(&mut self, call: &mut JsonCall) -> Parse<()> {
        use JsonFunction as F;
        let is_object = matches!(call.function, F::Object | F::ObjectAggregate);
        if (is_object || matches!(call.function, F::Array | F::ArrayAggregate)) && self.is_at(1, K::On) {
            call.absent_on_null = Some(self.eat_word("absent") || self.expect(K::Null).map(|()| false)?);
            self.expect_all(&[K::On, K::Null])?;
        }
        call.unique_keys = (is_object || call.function == F::Parse) && self.json_unique_keys();
        if !matches!(call.function, F::Parse | F::Scalar | F::Exists | F::Table(_)) && self.eat(K::Returning)
        {
            call.returning = Some(self.type_name()?);
            if call.function != F::Value {
                self.json_format()?;
            }
        }
        if call.function == F::Query {
            self.json_wrapper_and_quotes(call)?;
        }
        self.json_behaviors(call)
    }

    /// Parses `{WITH | WITHOUT} UNIQUE [KEYS]`, if present. Returns true for WITH.
    fn json_unique_keys(&mut self) -> bool {
        let is_unique = self.eat_all(&[K::With, K::Unique]);
        if is_unique || self.eat_all(&[K::Without, K::Unique]) {
            self.eat_word("keys");
        }
        is_unique
    }

    /// Returns whether one of the clauses is present.
    fn json_wrapper_and_quotes(&mut self, call: &mut JsonCall) -> Parse<bool> {
        let (start, at) = (self.tokens_read(), self.next_token_position());
        if self.eat(K::With) {
            let is_conditional = !self.eat_word("unconditional") && self.eat_word("conditional");
            call.wrapper = if is_conditional { JsonWrapper::Conditional } else { JsonWrapper::Unconditional };
        }
        if call.wrapper != JsonWrapper::Without || self.eat(K::Without) {
            self.eat(K::Array);
            self.expect_word("wrapper")?;
        }
        call.omit_quotes = self.eat_word("omit");
        if call.omit_quotes || self.eat_word("keep") {
            self.expect_word("quotes")?;
            if self.eat(K::On) {
                self.expect_word("scalar")?;
                self.expect_word("string")?;
            }
        }
        if call.omit_quotes && call.wrapper != JsonWrapper::Without {
            return Err(
                self.error_at("SQL/JSON QUOTES behavior must not be specified when WITH WRAPPER is used", at)
            );
        }
        Ok(self.tokens_read() > start)
    }

    /// Parses `behavior ON EMPTY` and `behavior ON ERROR`, if present.
    fn json_behaviors(&mut self, call: &mut JsonCall) -> Parse<()> {
        use {JsonBehavior as B, JsonFunction as F};
        while call.on_error.is_none() {
            let at = self.next_token_position();
            let Some(behavior) = self.json_behavior()? else { break };
            self.expect(K::On)?;
            let is_on_empty = call.on_empty.is_none()
                && matches!(call.function, F::Value | F::Query)
                && self.eat_word("empty");
            if !is_on_empty {
                self.expect_word("error")?;
            }
            let is_allowed = matches!(
                (&call.function, &behavior),
                (F::Exists, B::Error | B::True | B::False | B::Unknown)
                    | (F::Value | F::Query, B::Error | B::Null | B::Default(_))
                    | (F::Query, B::EmptyArray | B::EmptyObject)
                    | (F::Table(_), B::Error | B::EmptyArray)
            );
            if !is_allowed {
                return Err(self.error_at(
                    format!("invalid ON {} behavior", if is_on_empty { "EMPTY" } else { "ERROR" }),
                    at,
                ));
            }
            *(if is_on_empty { &mut call.on_empty } else { &mut call.on_error }) = Some(behavior);
        }
        Ok(())
    }

    fn json_behavior(&mut self) -> Parse<Option<JsonBehavior>> {
        use JsonBehavior as B;
        if self.eat(K::Default) {
            return Ok(Some(B::Default(self.expression()?)));
        }
        if self.eat_word("empty") {
            return Ok(Some(if !self.eat(K::Array) && self.eat_word("object") {
                B::EmptyObject
            } else {
                B::EmptyArray
            }));
        }
        let words = [
            ("error", B::Error),
            ("null", B::Null),
            ("true", B::True),
            ("false", B::False),
            ("unknown", B::Unknown),
        ];
        Ok(words.into_iter().find(|(word, _)| self.eat_word(word)).map(|(_, behavior)| behavior))
    }

    /// Parses the arguments and the COLUMNS clause of JSON_TABLE.
    fn json_table(&mut self) -> Parse<JsonCall> {
        let document = self.json_value()?;
        self.expect_sign(Sign::Comma)?;
        if self.kind() != TokenKind::String {
            return Err(self.unsupported(
                "only string constants are supported in JSON_TABLE path specification",
                self.next_token_position(),
            ));
        }
        let mut root = self.json_table_path()?;
        let passing = self.json_passing()?;
        root.columns = self.json_table_columns()?;
        Ok(JsonCall { passing, ..JsonCall::new(JsonFunction::Table(root), vec![document]) })
    }

    fn json_table_path(&mut self) -> Parse<JsonTablePath> {
        let path = self.string()?;
        let name = if self.eat(K::As) { Some(self.identifier()?) } else { None };
        Ok(JsonTablePath { path, name, columns: Vec::new() })
    }

    fn json_table_columns(&mut self) -> Parse<Vec<JsonTableColumn>> {
        self.expect_word("columns")?;
        self.nested(|p| p.parenthesised_list(Self::json_table_column))
    }

    fn json_table_column(&mut self) -> Parse<JsonTableColumn> {
        let has_path = |p: &Self, n: usize| p.kind_at(n) == TokenKind::String;
        if self.is_word_at(0, "nested")
            && (has_path(self, 1) || self.is_word_at(1, "path") && has_path(self, 2))
        {
            self.advance();
            self.eat_word("path");
            let nested = self.json_table_path()?;
            return Ok(JsonTableColumn::Nested(JsonTablePath {
                columns: self.json_table_columns()?,
                ..nested
            }));
        }
        let name = self.identifier()?;
        if self.eat_all(&[K::For, K::Ordinality]) {
            return Ok(JsonTableColumn::Ordinality(name));
        }
        let mut call =
            JsonCall { returning: Some(self.type_name()?), ..JsonCall::new(JsonFunction::Value, Vec::new()) };
        let (is_exists, is_formatted) = (self.eat(K::Exists), self.json_format()?);
        let path = if self.eat_word("path") { Some(self.string()?) } else { None };
        // A column of a type such as jsonb is a JSON_QUERY too, which only the binder can tell.
        let has_json_result = |p: &Self| {
            p.is_word_at(0, "empty") || p.is_word_at(3, "empty") && !p.is_at(2, K::On) && p.is_at(1, K::On)
        };
        if is_exists {
            call.function = JsonFunction::Exists;
        } else if self.json_wrapper_and_quotes(&mut call)? || is_formatted || has_json_result(self) {
            call.function = JsonFunction::Query;
        }
        self.json_behaviors(&mut call)?;
        Ok(JsonTableColumn::Value(name, path, Box::new(call)))
    }

    /// Parses the rest of `value IS [NOT] JSON`.
    #[inline(never)]
    pub(super) fn is_json(&mut self, value: Expr, negated: bool, at: SourcePosition) -> Parse<Expr> {
        let json_at = self.next_token_position();
        self.advance();
        let kinds = [
            ("value", JsonItemKind::Value),
            ("scalar", JsonItemKind::Scalar),
            ("array", JsonItemKind::Array),
            ("object", JsonItemKind::Object),
        ];
        let kind = kinds
            .into_iter()
            .find(|(word, _)| self.eat_word(word))
            .map_or(JsonItemKind::Value, |(_, kind)| kind);
        let test = json_expr(
            JsonCall {
                unique_keys: self.json_unique_keys(),
                ..JsonCall::new(JsonFunction::Is(kind), vec![value])
            },
            json_at,
        );
        Ok(if negated { Expr { kind: ExprKind::Not(Box::new(test)), at } } else { test })
    }
}
