//! Describes special syntax as text around its operands. The renderer and the deparser, which prints resolved names, share it.

use std::fmt::{Display, Formatter, Result};

use super::Joined;
use super::call::clauses;
use super::expr::PrimaryExpr;
use crate::ast::{Expr, FunctionCall, Query, SortBy, TypeName};

/// A part of a construct's text.
#[derive(Debug, Clone)]
pub enum Piece<'a> {
    Text(String),
    Expr(&'a Expr),
    /// An expression that needs parentheses if it has an operator.
    Operand(&'a Expr),
    Type(&'a TypeName),
    Query(&'a Query),
    SortKeys(&'a [SortBy]),
    /// The closing parenthesis of an aggregate call, and its FILTER and OVER clauses.
    CallEnd(&'a FunctionCall),
}

/// The text of a construct.
#[derive(Debug, Clone, Default)]
pub struct Pieces<'a>(pub Vec<Piece<'a>>);

impl<'a> Pieces<'a> {
    pub(super) fn text(&mut self, text: impl Display) -> &mut Self {
        self.push(Piece::Text(text.to_string()))
    }

    pub(super) fn expr(&mut self, expr: &'a Expr) -> &mut Self {
        self.push(Piece::Expr(expr))
    }

    pub(super) fn push(&mut self, piece: Piece<'a>) -> &mut Self {
        self.0.push(piece);
        self
    }

    /// Adds items separated by commas.
    pub(super) fn list<T>(
        &mut self,
        items: impl IntoIterator<Item = T>,
        mut add: impl FnMut(&mut Self, T) -> &mut Self,
    ) -> &mut Self {
        for (n, item) in items.into_iter().enumerate() {
            add(if n > 0 { self.text(", ") } else { self }, item);
        }
        self
    }
}

impl Display for Pieces<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        self.0.iter().try_for_each(|piece| match piece {
            Piece::Text(text) => f.write_str(text),
            Piece::Expr(expr) => expr.fmt(f),
            Piece::Operand(expr) => PrimaryExpr(expr).fmt(f),
            Piece::Type(ty) => ty.fmt(f),
            Piece::Query(query) => query.fmt(f),
            Piece::SortKeys(keys) => Joined(keys, ", ").fmt(f),
            Piece::CallEnd(call) => clauses(f, call),
        })
    }
}
