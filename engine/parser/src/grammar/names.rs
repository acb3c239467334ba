//! Parses names, strings and numbers: ColId, type_function_name, ColLabel, any_name, Sconst and SignedIconst.

use super::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};
use crate::ast::{ObjectName, SourcePosition};
use crate::lexer::numbers::decimal_text;
use crate::lexer::{fold_identifier, keywords::Category};

impl Parser<'_> {
    /// Parses the name of a column, a table or most other objects (ColId).
    pub(crate) fn identifier(&mut self) -> Parse<String> {
        self.name_of(|word| matches!(word.category(), Category::Unreserved | Category::ColumnName))
    }

    /// Parses a name of a type or a function (type_function_name).
    pub(crate) fn type_function_name(&mut self) -> Parse<String> {
        self.name_of(|word| matches!(word.category(), Category::Unreserved | Category::TypeOrFunctionName))
    }

    /// Parses any word that is not reserved (NonReservedWord).
    pub(crate) fn word(&mut self) -> Parse<String> {
        self.name_of(|word| word.category() != Category::Reserved)
    }

    /// Parses a name after AS or a dot, where any keyword is allowed (ColLabel).
    pub(crate) fn column_label(&mut self) -> Parse<String> {
        self.name_of(|_| true)
    }

    /// Parses a select-list column label written without AS, if present (BareColLabel).
    pub(crate) fn bare_label(&mut self) -> Option<String> {
        if self.is_name_of(0, K::is_bare_label) { self.column_label().ok() } else { None }
    }

    /// Whether the next token can be a ColId.
    pub(crate) fn is_identifier(&self) -> bool {
        self.is_identifier_at(0)
    }

    /// Whether the token at lookahead `ahead` can be a ColId.
    pub(crate) fn is_identifier_at(&self, ahead: usize) -> bool {
        self.is_name_of(ahead, |word| matches!(word.category(), Category::Unreserved | Category::ColumnName))
    }

    /// Whether the next token can be a type_function_name.
    pub(crate) fn is_type_function_name(&self) -> bool {
        self.is_name_of(0, |word| {
            matches!(word.category(), Category::Unreserved | Category::TypeOrFunctionName)
        })
    }

    /// Whether the token at lookahead `ahead` is an identifier or a keyword that `allowed` accepts.
    pub(crate) fn is_name_of(&self, ahead: usize, allowed: impl Fn(K) -> bool) -> bool {
        match self.kind_at(ahead) {
            TokenKind::Identifier | TokenKind::QuotedIdentifier => true,
            TokenKind::Keyword(word) => allowed(word) && !self.is_lookahead_keyword(ahead, word),
            _ => false,
        }
    }

    /// Whether the token at lookahead `ahead` is `word` and starts a two-word construct such as NOT IN, NULLS
    /// FIRST or WITH TIME. PostgreSQL scans those as the tokens NOT_LA, NULLS_LA and WITH_LA, which cannot be
    /// names.
    pub(super) fn is_lookahead_keyword(&self, ahead: usize, word: K) -> bool {
        let successors: &[K] = match word {
            _ if !self.is_at(ahead, word) => return false,
            K::Not => &[K::Between, K::In, K::Like, K::Ilike, K::Similar],
            K::Nulls => &[K::First, K::Last],
            K::With => &[K::Time, K::Ordinality],
            _ => return false,
        };
        successors.iter().any(|&successor| self.is_at(ahead + 1, successor))
    }

    /// Parses an identifier or a keyword that `allowed` accepts.
    fn name_of(&mut self, allowed: impl Fn(K) -> bool) -> Parse<String> {
        if !self.is_name_of(0, allowed) {
            return Err(self.unexpected());
        }
        let token = self.token();
        let name = match token.kind {
            TokenKind::Keyword(word) => word.word().to_owned(),
            TokenKind::Identifier => fold_identifier(&self.text[token.start as usize..token.end as usize]),
            _ => crate::lexer::truncate_identifier(self.tokens.value(token, self.text)).to_owned(),
        };
        self.advance();
        Ok(name)
    }

    /// Parses a possibly qualified name such as `a.b.c` (any_name).
    pub(crate) fn object_name(&mut self) -> Parse<ObjectName> {
        let (parts, at) = self.dotted_parts(Self::identifier)?;
        Ok(self.qualified_name(parts, at))
    }

    /// Parses the name of a column with that of its table, whose first part `first` parses.
    pub(crate) fn column_path(&mut self, first: fn(&mut Self) -> Parse<String>) -> Parse<ObjectName> {
        let (parts, at) = self.dotted_parts(first)?;
        self.note_database(&parts[..parts.len() - 1], at);
        Ok(ObjectName { parts, at })
    }

    /// Parses names that are separated by dots, and returns them with their position.
    pub(crate) fn dotted_parts(
        &mut self,
        first: fn(&mut Self) -> Parse<String>,
    ) -> Parse<(Vec<String>, SourcePosition)> {
        let at = self.next_token_position();
        let mut parts = vec![first(self)?];
        while self.eat_sign(Sign::Dot) {
            parts.push(self.column_label()?);
        }
        Ok((parts, at))
    }

    /// Builds the name of an object in a schema. Every rule that accepts such a name must build it here, so that
    /// [`crate::names_with_database`] has it.
    pub(crate) fn qualified_name(&mut self, parts: Vec<String>, at: SourcePosition) -> ObjectName {
        self.note_database(&parts, at);
        ObjectName { parts, at }
    }

    fn note_database(&mut self, parts: &[String], at: SourcePosition) {
        if parts.len() >= 3 {
            self.names_with_database.push(ObjectName { parts: parts.to_vec(), at });
        }
    }

    /// Parses a relation's name, of at most three parts (qualified_name).
    pub(crate) fn relation_path(&mut self) -> Parse<ObjectName> {
        let name = self.indirect_name()?;
        if name.parts.len() > 3 {
            let written = name.parts.join(".");
            let message = format!("improper qualified name (too many dotted names): {written}");
            return Err(self.error_at(message, name.at));
        }
        Ok(name)
    }

    /// Parses a dotted name where PostgreSQL's grammar also consumes subscripts and `.*` before rejecting them (ColId
    /// indirection).
    pub(crate) fn indirect_name(&mut self) -> Parse<ObjectName> {
        let at = self.next_token_position();
        let mut parts = vec![self.identifier()?];
        let mut is_name = true;
        while self.is_sign(Sign::Dot) || self.is_sign(Sign::LeftBracket) {
            // PostgreSQL consumes the whole indirection as in an expression and reports the error after it.
            if self.is_sign(Sign::LeftBracket) {
                self.subscript()?;
                is_name = false;
            } else if self.is_sign_at(1, Sign::Star) {
                self.advance();
                self.advance();
                is_name = false;
            } else {
                self.advance();
                parts.push(self.column_label()?);
            }
        }
        if !is_name {
            return Err(self.unexpected());
        }
        Ok(self.qualified_name(parts, at))
    }

    /// Parses a parenthesized list of column names, if present.
    pub(crate) fn optional_column_names(&mut self) -> Parse<Vec<String>> {
        if self.is_sign(Sign::LeftParen) { self.parenthesised_list(Self::identifier) } else { Ok(Vec::new()) }
    }

    /// Parses a string constant in any quoting style (Sconst).
    pub(crate) fn string(&mut self) -> Parse<String> {
        if self.kind() != TokenKind::String {
            return Err(self.unexpected());
        }
        let value = self.tokens.value(self.token(), self.text).to_owned();
        self.advance();
        Ok(value)
    }

    /// Parses an unsigned integer that fits into an `i32` (Iconst).
    pub(crate) fn integer(&mut self) -> Parse<i32> {
        let token = self.token();
        let value = decimal_text(&self.text[token.start as usize..token.end as usize]).parse();
        match value {
            Ok(value) if token.kind == TokenKind::Integer => {
                self.advance();
                Ok(value)
            }
            _ => Err(self.unexpected()),
        }
    }

    /// Parses a 32-bit integer with an optional sign (SignedIconst).
    pub(crate) fn signed_integer(&mut self) -> Parse<i64> {
        let negative = self.sign_of_number();
        let value = i64::from(self.integer()?);
        Ok(if negative { -value } else { value })
    }

    /// Parses a number of any size and returns its text, including a minus sign (NumericOnly).
    pub(crate) fn signed_number(&mut self) -> Parse<String> {
        let negative = self.sign_of_number();
        if !matches!(self.kind(), TokenKind::Integer | TokenKind::Number) {
            return Err(self.unexpected());
        }
        let token = self.token();
        let digits = decimal_text(&self.text[token.start as usize..token.end as usize]);
        self.advance();
        Ok(if negative { format!("-{digits}") } else { digits.into_owned() })
    }

    /// Consumes an optional `+` or `-`. Returns true for `-`.
    fn sign_of_number(&mut self) -> bool {
        let negative = self.eat_sign(Sign::Minus);
        if !negative {
            self.eat_sign(Sign::Plus);
        }
        negative
    }
}
