//! Parses clauses that many statements share: IF EXISTS, CASCADE, name lists and roles.

use crate::ast::{ObjectName, RoleName, SourcePosition, SourceText};
use crate::error::SyntaxErrorCode;
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};

impl Parser<'_> {
    /// Consumes IF EXISTS if present, and returns whether it was.
    pub(crate) fn if_exists(&mut self) -> bool {
        self.eat_all(&[K::If, K::Exists])
    }

    /// Parses an optional IF EXISTS where IF cannot be a name, so that IF without EXISTS is an error.
    pub(crate) fn only_if_exists(&mut self) -> Parse<bool> {
        let follows = self.eat(K::If);
        if follows {
            self.expect(K::Exists)?;
        }
        Ok(follows)
    }

    /// Parses IF NOT EXISTS, if present.
    pub(crate) fn if_not_exists(&mut self) -> Parse<bool> {
        if !self.is_all(&[K::If, K::Not]) {
            return Ok(false);
        }
        self.expect(K::If)?;
        self.expect_plain_keyword(K::Not)?;
        self.expect(K::Exists)?;
        Ok(true)
    }

    /// Consumes the keyword `word` if it is next, unless it starts a two-word construct such as NOT IN, NULLS
    /// FIRST or WITH TIME. PostgreSQL scans those as other tokens (NOT_LA, NULLS_LA, WITH_LA), which DDL does
    /// not accept.
    pub(crate) fn eat_plain_keyword(&mut self, word: K) -> bool {
        !self.is_lookahead_keyword(0, word) && self.eat(word)
    }

    /// Like [`Self::eat_plain_keyword`], but fails with a syntax error if the keyword is not consumed.
    pub(crate) fn expect_plain_keyword(&mut self, word: K) -> Parse<()> {
        if self.eat_plain_keyword(word) { Ok(()) } else { Err(self.unexpected()) }
    }

    /// Parses NOT NULL.
    pub(crate) fn expect_not_null(&mut self) -> Parse<()> {
        self.expect_plain_keyword(K::Not)?;
        self.expect(K::Null)
    }

    /// Consumes an optional CASCADE or RESTRICT. Returns true for CASCADE.
    pub(crate) fn cascade(&mut self) -> bool {
        let cascade = self.eat(K::Cascade);
        if !cascade {
            self.eat(K::Restrict);
        }
        cascade
    }

    /// Whether the token after the next one is among `signs` or `words`. This distinguishes a keyword used as a name from one that
    /// starts a clause.
    pub(crate) fn is_name_before(&self, signs: &[Sign], words: &[K]) -> bool {
        match self.kind_at(1) {
            TokenKind::Sign(sign) => signs.contains(&sign),
            TokenKind::Keyword(word) => words.contains(&word),
            _ => false,
        }
    }

    /// Parses a parenthesized list of column names.
    pub(crate) fn column_names(&mut self) -> Parse<Vec<String>> {
        self.parenthesised_list(Self::identifier)
    }

    /// Parses an unqualified name as a one-part `ObjectName`.
    pub(crate) fn single_name(&mut self) -> Parse<ObjectName> {
        let at = self.next_token_position();
        Ok(ObjectName { parts: vec![self.identifier()?], at })
    }

    /// Parses a signed 32-bit integer (SignedIconst).
    pub(crate) fn small_integer(&mut self) -> Parse<i32> {
        Ok(i32::try_from(self.signed_integer()?).unwrap_or(i32::MAX))
    }

    /// Whether the token at lookahead `ahead` is a number, `+` or `-`.
    pub(crate) fn is_signed_number_at(&self, ahead: usize) -> bool {
        matches!(
            self.kind_at(ahead),
            TokenKind::Integer | TokenKind::Number | TokenKind::Sign(Sign::Plus | Sign::Minus)
        )
    }

    /// Returns the source text from `start` to the end of the last consumed token, for storing in a syntax tree.
    pub(crate) fn source_from(&self, start: SourcePosition) -> SourceText {
        SourceText(self.text_from(start).to_owned())
    }

    /// Parses a word that is not reserved, or a string (NonReservedWord_or_Sconst).
    pub(crate) fn word_or_string(&mut self) -> Parse<String> {
        if self.kind() == TokenKind::String { self.string() } else { self.word() }
    }

    /// Parses a role name or a keyword such as CURRENT_USER (RoleSpec).
    pub(crate) fn role(&mut self) -> Parse<RoleName> {
        let at = self.next_token_position();
        for (word, role) in [
            (K::CurrentRole, RoleName::CurrentRole),
            (K::CurrentUser, RoleName::CurrentUser),
            (K::SessionUser, RoleName::SessionUser),
        ] {
            if self.eat(word) {
                return Ok(role);
            }
        }
        let name = self.word()?;
        match name.as_str() {
            "public" => Ok(RoleName::Public),
            "none" => Err(self.reserved_role(r#"role name "none" is reserved"#, at)),
            _ => Ok(RoleName::Name(name, at)),
        }
    }

    /// Parses roles separated by commas.
    pub(crate) fn roles(&mut self) -> Parse<Vec<RoleName>> {
        self.comma_list(Self::role)
    }

    /// Parses the name of a role being created or renamed (RoleId).
    pub(crate) fn role_name(&mut self) -> Parse<String> {
        let at = self.next_token_position();
        let message = match self.role()? {
            RoleName::Name(name, _) => return Ok(name),
            RoleName::Public => r#"role name "public" is reserved"#,
            RoleName::CurrentRole => "CURRENT_ROLE cannot be used as a role name here",
            RoleName::CurrentUser => "CURRENT_USER cannot be used as a role name here",
            RoleName::SessionUser => "SESSION_USER cannot be used as a role name here",
        };
        Err(self.reserved_role(message, at))
    }

    /// Returns the 42939 error for a reserved role name.
    fn reserved_role(&self, message: &str, at: SourcePosition) -> crate::error::BoxedSyntaxError {
        let mut error = self.error_at(message, at);
        error.code = SyntaxErrorCode::Other("42939");
        error
    }
}
