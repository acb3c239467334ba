//! Parses DDL for rules and row-level security policies.

use crate::ast::{AlterPolicy, CreatePolicy, CreateRule, RoleName, Statement};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};

impl Parser<'_> {
    /// Parses the rest of the statement after CREATE [OR REPLACE] RULE.
    pub(crate) fn create_rule(&mut self, or_replace: bool) -> Parse<Statement> {
        let name = self.identifier()?;
        self.expect_all(&[K::As, K::On])?;
        let event = match self.keyword() {
            Some(word @ (K::Select | K::Insert | K::Update | K::Delete)) => word.word().to_owned(),
            _ => return Err(self.unexpected()),
        };
        self.advance();
        self.expect(K::To)?;
        let table = self.relation_path()?;
        let condition = if self.eat(K::Where) { Some(self.expression()?) } else { None };
        self.expect(K::Do)?;
        let instead = self.eat(K::Instead);
        if !instead {
            self.eat(K::Also);
        }
        let actions = self.rule_actions()?;
        Ok(Statement::CreateRule(Box::new(CreateRule {
            or_replace,
            name,
            event,
            table,
            condition,
            instead,
            actions,
        })))
    }

    /// Parses NOTHING, one action, or several in parentheses (RuleActionList).
    fn rule_actions(&mut self) -> Parse<Vec<Statement>> {
        if self.eat(K::Nothing) {
            return Ok(Vec::new());
        }
        if !self.is_sign(Sign::LeftParen) || self.is_compound_query() {
            return Ok(vec![self.rule_action()?]);
        }
        self.parenthesised(|p| {
            let mut actions = Vec::new();
            loop {
                while p.eat_sign(Sign::Semicolon) {}
                if p.is_sign(Sign::RightParen) {
                    return Ok(actions);
                }
                actions.push(p.rule_action()?);
                if !p.is_sign(Sign::Semicolon) {
                    return Ok(actions);
                }
            }
        })
    }

    /// Whether the parentheses that follow are only a part of a query: `(SELECT 1) UNION SELECT 2`.
    fn is_compound_query(&self) -> bool {
        let (mut depth, mut ahead) = (0_u32, 0);
        while self.is_sign_at(ahead, Sign::LeftParen) {
            (depth, ahead) = (depth + 1, ahead + 1);
        }
        if !matches!(self.keyword_at(ahead), Some(K::Select | K::Table | K::Values | K::With)) {
            return false;
        }
        loop {
            match self.kind_at(ahead) {
                TokenKind::Sign(Sign::LeftParen) => depth += 1,
                TokenKind::Sign(Sign::RightParen) => depth -= 1,
                TokenKind::End | TokenKind::Invalid => return false,
                _ => {}
            }
            ahead += 1;
            if depth == 0 {
                break;
            }
        }
        matches!(
            self.keyword_at(ahead),
            Some(K::Union | K::Intersect | K::Except | K::Order | K::Limit | K::Offset | K::Fetch | K::For)
        )
    }

    /// Parses a query, INSERT, UPDATE, DELETE or NOTIFY (RuleActionStmt).
    fn rule_action(&mut self) -> Parse<Statement> {
        match self.keyword() {
            Some(K::Notify) => self.notify(),
            Some(K::Merge) => Err(self.unexpected()),
            _ => self.preparable(),
        }
    }

    /// Parses the rest of the statement after CREATE POLICY.
    pub(crate) fn create_policy(&mut self) -> Parse<Statement> {
        let name = self.identifier()?;
        self.expect(K::On)?;
        let table = self.relation_path()?;
        let permissive = self.is_permissive()?;
        let command = if self.eat(K::For) { self.policy_command()? } else { "all".to_owned() };
        let roles = if self.eat(K::To) { self.roles()? } else { vec![RoleName::Public] };
        let (using, check) = self.policy_conditions()?;
        Ok(Statement::CreatePolicy(Box::new(CreatePolicy {
            name,
            table,
            permissive,
            command,
            roles,
            using,
            check,
        })))
    }

    /// Parses AS PERMISSIVE (the default) or AS RESTRICTIVE.
    fn is_permissive(&mut self) -> Parse<bool> {
        if !self.eat(K::As) {
            return Ok(true);
        }
        if !matches!(self.kind(), TokenKind::Identifier | TokenKind::QuotedIdentifier) {
            return Err(self.unexpected());
        }
        let at = self.next_token_position();
        let word = self.identifier()?;
        match word.as_str() {
            "permissive" => Ok(true),
            "restrictive" => Ok(false),
            _ => {
                let mut error = self.error_at(format!("unrecognized row security option \"{word}\""), at);
                let hint = "Only PERMISSIVE or RESTRICTIVE policies are supported currently.";
                error.hint = Some(hint.to_owned());
                Err(error)
            }
        }
    }

    /// Parses the command after FOR in CREATE POLICY.
    fn policy_command(&mut self) -> Parse<String> {
        match self.keyword() {
            Some(word @ (K::All | K::Select | K::Insert | K::Update | K::Delete)) => {
                self.advance();
                Ok(word.word().to_owned())
            }
            _ => Err(self.unexpected()),
        }
    }

    /// Parses USING (condition) and WITH CHECK (condition), if present.
    fn policy_conditions(&mut self) -> Parse<(Option<crate::ast::Expr>, Option<crate::ast::Expr>)> {
        let using = if self.eat(K::Using) { Some(self.parenthesised(Self::expression)?) } else { None };
        if !self.eat_plain_keyword(K::With) {
            return Ok((using, None));
        }
        self.expect(K::Check)?;
        Ok((using, Some(self.parenthesised(Self::expression)?)))
    }

    /// Parses the rest of `ALTER POLICY name ON table`, except for RENAME.
    pub(crate) fn alter_policy(&mut self, name: String, table: crate::ast::ObjectName) -> Parse<Statement> {
        let roles = if self.eat(K::To) { self.roles()? } else { Vec::new() };
        let (using, check) = self.policy_conditions()?;
        Ok(Statement::AlterPolicy(Box::new(AlterPolicy { name, table, roles, using, check })))
    }
}
