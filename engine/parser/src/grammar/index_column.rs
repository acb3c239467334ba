//! Parses index key columns and expressions (index_elem).

use super::cursor::{Keyword as K, Parse, Parser, Sign};
use crate::ast::{Expr, ExprKind, IndexColumn};

impl Parser<'_> {
    /// Parses `(a, lower(b), (c + 1))` (index_params).
    pub(crate) fn index_columns(&mut self) -> Parse<Vec<IndexColumn>> {
        self.parenthesised_list(Self::index_column)
    }

    /// Parses one index key with its collation, operator class and ordering (index_elem).
    pub(crate) fn index_column(&mut self) -> Parse<IndexColumn> {
        let value = self.index_value()?;
        let collation = if self.eat(K::Collate) { Some(self.object_name()?) } else { None };
        let is_class = self.is_identifier();
        let operator_class = if is_class { Some(self.object_name()?) } else { None };
        let has_options = is_class && self.is_sign(Sign::LeftParen);
        let class_options = if has_options { self.relation_options()? } else { Vec::new() };
        let descending = self.eat(K::Desc);
        if !descending {
            self.eat(K::Asc);
        }
        let nulls_first = if self.eat_all(&[K::Nulls, K::First]) {
            Some(true)
        } else {
            self.eat_all(&[K::Nulls, K::Last]).then_some(false)
        };
        Ok(IndexColumn { value, collation, operator_class, class_options, descending, nulls_first })
    }

    /// Parses a column, function call or parenthesized expression, as used in index keys, partition keys and statistics.
    pub(crate) fn index_value(&mut self) -> Parse<Expr> {
        if self.is_sign(Sign::LeftParen) {
            return self.parenthesised(Self::expression);
        }
        let is_call =
            [Sign::LeftParen, Sign::Dot, Sign::LeftBracket].iter().any(|&sign| self.is_sign_at(1, sign));
        if is_call || !self.is_identifier() {
            return self.function_expression();
        }
        let at = self.next_token_position();
        Ok(Expr { kind: ExprKind::Column(vec![self.identifier()?]), at })
    }
}
