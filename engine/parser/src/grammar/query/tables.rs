//! Parses tables and functions in FROM, with their aliases and TABLESAMPLE clauses.

use crate::ast::{
    Alias, ColumnDeclaration, Expr, ExprKind, FromItem, FunctionCall, ObjectName, RelationName, TableSample,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign};
use crate::lexer::keywords::Category;

impl Parser<'_> {
    /// Parses a FROM item that is neither a join nor parenthesized.
    pub(super) fn table_or_function(&mut self) -> Parse<FromItem> {
        let lateral = self.eat(K::Lateral);
        if lateral && self.is_sign(Sign::LeftParen) {
            let at = self.next_token_position();
            let query = self.query_in_parentheses()?;
            return self.aliased_query(query, true, at);
        }
        if self.is(K::Xmltable) && self.is_sign_at(1, Sign::LeftParen) {
            let mut table = self.xml_table(lateral)?;
            table.alias = self.alias()?;
            return Ok(FromItem::XmlTable(Box::new(table)));
        }
        if self.is(K::Rows) && self.is_at(1, K::From) {
            return self.rows_from(lateral);
        }
        if lateral || self.is_function() {
            let function = self.function_expression()?;
            return self.function_item(lateral, vec![(function, Vec::new())], false);
        }
        let relation = self.relation()?;
        let alias = self.alias()?;
        let sample = if self.eat(K::Tablesample) { Some(Box::new(self.table_sample()?)) } else { None };
        Ok(FromItem::Table { relation, alias, sample })
    }

    /// Whether a function call follows, rather than a table name.
    fn is_function(&self) -> bool {
        if let Some(word) = self.keyword()
            && matches!(word.category(), Category::Reserved | Category::TypeOrFunctionName)
        {
            return word != K::Only;
        }
        let mut ahead = 1;
        while self.is_sign_at(ahead, Sign::Dot) {
            ahead += 2;
        }
        self.is_sign_at(ahead, Sign::LeftParen) && !self.is(K::Only)
    }

    /// Parses a function call without FILTER and OVER, including functions with special syntax (func_expr_windowless).
    pub(crate) fn function_expression(&mut self) -> Parse<Expr> {
        if self.is_json_function() {
            return self.json_function(true);
        }
        if let Some(word) = self.keyword()
            && let Some(expr) = self.special_function(word, self.is_sign_at(1, Sign::LeftParen))?
        {
            return Ok(expr);
        }
        let at = self.next_token_position();
        Ok(Expr { kind: ExprKind::Call(self.function_call()?), at })
    }

    /// Parses `ROWS FROM (f(), g() AS (a int))`.
    fn rows_from(&mut self, lateral: bool) -> Parse<FromItem> {
        self.expect_all(&[K::Rows, K::From])?;
        let functions = self.parenthesised_list(|p| {
            let function = p.function_expression()?;
            let columns = if p.eat(K::As) { p.column_declarations()? } else { Vec::new() };
            Ok((function, columns))
        })?;
        self.function_item(lateral, functions, true)
    }

    /// Parses the clauses after a function in FROM: WITH ORDINALITY, an alias and a column definition list (func_alias_clause).
    fn function_item(
        &mut self,
        lateral: bool,
        functions: Vec<(Expr, Vec<ColumnDeclaration>)>,
        rows_from: bool,
    ) -> Parse<FromItem> {
        let ordinality = self.eat_all(&[K::With, K::Ordinality]);
        let (mut alias, mut columns) = (None, Vec::new());
        let as_written = self.eat(K::As);
        if as_written && self.is_sign(Sign::LeftParen) {
            columns = self.column_declarations()?;
        } else if as_written || self.is_identifier() {
            let name = self.identifier()?;
            // `(a, b)` is a list of column aliases, and `(a int, b text)` a column definition list.
            let declared = self.is_sign(Sign::LeftParen)
                && self.is_identifier_at(1)
                && !self.is_sign_at(2, Sign::Comma)
                && !self.is_sign_at(2, Sign::RightParen);
            if declared {
                columns = self.column_declarations()?;
            }
            let names = if declared { Vec::new() } else { self.optional_column_names()? };
            alias = Some(Alias { name, columns: names });
        }
        Ok(FromItem::Function { lateral, functions, rows_from, ordinality, alias, columns })
    }

    /// Parses `(a int, b text COLLATE "C")` (TableFuncElementList).
    pub(crate) fn column_declarations(&mut self) -> Parse<Vec<ColumnDeclaration>> {
        self.parenthesised_list(|p| {
            let name = p.identifier()?;
            let ty = p.type_name()?;
            let collation = if p.eat(K::Collate) { Some(p.object_name()?) } else { None };
            Ok(ColumnDeclaration { name, ty, collation })
        })
    }

    /// Parses `AS name (columns)`, if present (opt_alias_clause).
    pub(crate) fn alias(&mut self) -> Parse<Option<Alias>> {
        if !self.eat(K::As) && !self.is_identifier() {
            return Ok(None);
        }
        Ok(Some(Alias { name: self.identifier()?, columns: self.optional_column_names()? }))
    }

    /// Parses `name`, `ONLY name`, `name *` (relation_expr).
    pub(crate) fn relation(&mut self) -> Parse<RelationName> {
        if !self.eat(K::Only) {
            let name = self.relation_path()?;
            self.eat_sign(Sign::Star);
            return Ok(RelationName { name, only: false });
        }
        let name: ObjectName = if self.is_sign(Sign::LeftParen) {
            self.parenthesised(Self::relation_path)?
        } else {
            self.relation_path()?
        };
        Ok(RelationName { name, only: true })
    }

    /// Parses `method (arguments) REPEATABLE (seed)` after TABLESAMPLE.
    #[inline(never)]
    fn table_sample(&mut self) -> Parse<TableSample> {
        let name = self.function_name()?;
        let method = FunctionCall::plain(name, self.parenthesised_list(Self::expression)?);
        let seed = if self.eat(K::Repeatable) { Some(self.parenthesised(Self::expression)?) } else { None };
        Ok(TableSample { method, seed })
    }
}
