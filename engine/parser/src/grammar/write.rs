//! Parses INSERT, UPDATE and DELETE.

use super::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};
use crate::ast::{
    Alias, Assignment, ColumnTarget, ConflictTarget, ConflictUpdate, Delete, Expr, ExprKind, FromItem,
    IndirectionStep, Insert, OnConflict, RelationName, RowVersionNames, SourcePosition, Target, Update, With,
};

impl Parser<'_> {
    /// Parses INSERT (InsertStmt).
    #[inline(never)]
    pub(super) fn insert(&mut self, with: Option<With>) -> Parse<Insert> {
        self.expect_all(&[K::Insert, K::Into])?;
        let table = self.relation_path()?;
        let alias = if self.eat(K::As) { Some(self.identifier()?) } else { None };
        let mut insert = Insert {
            with,
            table,
            alias,
            columns: Vec::new(),
            overriding_system: None,
            source: None,
            on_conflict: None,
            returning: Vec::new(),
            returning_names: RowVersionNames::default(),
        };
        if self.eat(K::Default) {
            self.expect(K::Values)?;
        } else {
            // `(a, b)` is a column list, whereas `(SELECT ...)` is a query.
            if self.is_sign(Sign::LeftParen) && self.is_identifier_at(1) && !self.is_values_in_parentheses() {
                insert.columns = self.column_targets()?;
            }
            insert.overriding_system = self.overriding()?;
            insert.source = Some(self.query()?);
        }
        insert.on_conflict = self.on_conflict()?;
        (insert.returning_names, insert.returning) = self.returning()?;
        Ok(insert)
    }

    /// Whether `(VALUES (` follows: VALUES alone may be a column's name.
    fn is_values_in_parentheses(&self) -> bool {
        self.is_at(1, K::Values) && self.is_sign_at(2, Sign::LeftParen)
    }

    /// Parses `(a, b[1], c.d)` (insert_column_list).
    pub(super) fn column_targets(&mut self) -> Parse<Vec<ColumnTarget>> {
        self.parenthesised_list(Self::column_target)
    }

    /// Parses an assignment target such as `a` or `a[1].b` (set_target).
    fn column_target(&mut self) -> Parse<ColumnTarget> {
        let at = self.next_token_position();
        let name = self.identifier()?;
        self.target_path(name, at)
    }

    /// Parses a PL/pgSQL assignment target, whose name can be any word or a parameter such as `$1`.
    pub(crate) fn variable_target(&mut self) -> Parse<ColumnTarget> {
        let at = self.next_token_position();
        let name = match self.kind() {
            TokenKind::Parameter => {
                let number = self.text_at(0).to_owned();
                self.advance();
                number
            }
            _ => self.column_label()?,
        };
        self.target_path(name, at)
    }

    fn target_path(&mut self, name: String, at: SourcePosition) -> Parse<ColumnTarget> {
        let mut path = Vec::new();
        loop {
            path.push(if self.is_sign(Sign::LeftBracket) {
                IndirectionStep::Subscript(self.subscript()?)
            } else if !self.eat_sign(Sign::Dot) {
                break;
            } else if self.eat_sign(Sign::Star) {
                IndirectionStep::AllFields
            } else {
                IndirectionStep::Field(self.column_label()?)
            });
        }
        if path.iter().rev().skip(1).any(|step| *step == IndirectionStep::AllFields) {
            return Err(self.error_at_next_token("improper use of \"*\""));
        }
        Ok(ColumnTarget { name, path, at })
    }

    /// Parses OVERRIDING SYSTEM VALUE (true), OVERRIDING USER VALUE (false), if present.
    pub(super) fn overriding(&mut self) -> Parse<Option<bool>> {
        if !self.eat(K::Overriding) {
            return Ok(None);
        }
        let system = self.eat(K::System);
        if !system {
            self.expect(K::User)?;
        }
        self.expect(K::Value)?;
        Ok(Some(system))
    }

    /// Parses ON CONFLICT, if present (opt_on_conflict).
    fn on_conflict(&mut self) -> Parse<Option<OnConflict>> {
        let at = self.next_token_position();
        if !self.eat(K::On) {
            return Ok(None);
        }
        self.expect(K::Conflict)?;
        let target = if self.eat(K::On) {
            self.expect(K::Constraint)?;
            Some(ConflictTarget::Constraint(self.identifier()?))
        } else if self.is_sign(Sign::LeftParen) {
            let columns = self.parenthesised_list(Self::index_column)?;
            Some(ConflictTarget::Columns(columns, self.where_clause()?))
        } else {
            None
        };
        self.expect(K::Do)?;
        let update = if self.eat(K::Nothing) {
            None
        } else {
            self.expect_all(&[K::Update, K::Set])?;
            Some(ConflictUpdate {
                assignments: self.comma_list(Self::assignment)?,
                filter: self.where_clause()?,
            })
        };
        Ok(Some(OnConflict { target, update, at }))
    }

    /// Parses RETURNING, if present (returning_clause).
    pub(super) fn returning(&mut self) -> Parse<(RowVersionNames, Vec<Target>)> {
        let mut names = RowVersionNames::default();
        if !self.eat(K::Returning) {
            return Ok((names, Vec::new()));
        }
        if self.eat(K::With) {
            self.parenthesised_list(|p| {
                let (at, is_old) = (p.next_token_position(), p.eat(K::Old));
                if !is_old {
                    p.expect(K::New)?;
                }
                p.expect(K::As)?;
                let (name, word) = if is_old { (&mut names.old, "OLD") } else { (&mut names.new, "NEW") };
                match name.replace(p.identifier()?) {
                    Some(_) => Err(p.error_at(format!("{word} cannot be specified multiple times"), at)),
                    None => Ok(()),
                }
            })?;
        }
        Ok((names, self.comma_list(Self::target)?))
    }

    /// Parses `a = 1`, `(a, b) = (1, 2)` (set_clause).
    pub(super) fn assignment(&mut self) -> Parse<Assignment> {
        if self.is_sign(Sign::LeftParen) {
            let columns = self.column_targets()?;
            self.expect_sign(Sign::Equal)?;
            return Ok(Assignment::Columns(columns, self.expression()?));
        }
        let column = self.column_target()?;
        self.expect_sign(Sign::Equal)?;
        Ok(Assignment::Column(column, self.expression()?))
    }

    /// Parses UPDATE (UpdateStmt).
    #[inline(never)]
    pub(super) fn update(&mut self, with: Option<With>) -> Parse<Update> {
        self.expect(K::Update)?;
        let (table, alias) = self.written_table()?;
        self.expect(K::Set)?;
        let assignments = self.comma_list(Self::assignment)?;
        let from = if self.eat(K::From) { self.comma_list(Self::table_reference)? } else { Vec::new() };
        let filter = self.where_or_current()?;
        let (returning_names, returning) = self.returning()?;
        Ok(Update { with, table, alias, assignments, from, filter, returning, returning_names })
    }

    /// Parses DELETE (DeleteStmt).
    #[inline(never)]
    pub(super) fn delete(&mut self, with: Option<With>) -> Parse<Delete> {
        self.expect_all(&[K::Delete, K::From])?;
        let (table, alias) = self.written_table()?;
        let using: Vec<FromItem> =
            if self.eat(K::Using) { self.comma_list(Self::table_reference)? } else { Vec::new() };
        let filter = self.where_or_current()?;
        let (returning_names, returning) = self.returning()?;
        Ok(Delete { with, table, alias, using, filter, returning, returning_names })
    }

    /// Parses the target table of UPDATE, DELETE or MERGE, and its alias (relation_expr_opt_alias).
    pub(super) fn written_table(&mut self) -> Parse<(RelationName, Option<Alias>)> {
        let table = self.relation()?;
        let named = self.eat(K::As) || self.is_identifier() && !self.is(K::Set);
        let alias = if named { Some(Alias { name: self.identifier()?, columns: Vec::new() }) } else { None };
        Ok((table, alias))
    }

    /// Parses WHERE with a condition, or WHERE CURRENT OF (where_or_current_clause).
    fn where_or_current(&mut self) -> Parse<Option<Expr>> {
        if !(self.is(K::Where) && self.is_at(1, K::Current) && self.is_at(2, K::Of)) {
            return self.where_clause();
        }
        self.advance();
        let at = self.next_token_position();
        self.expect_all(&[K::Current, K::Of])?;
        Ok(Some(Expr { kind: ExprKind::CurrentOf(self.identifier()?), at }))
    }
}
