//! Renders FROM items as SQL.

use std::fmt::{Display, Formatter, Result};

use super::{Clause, ListClause, Name, NameClause, Names, NamesClause, when};
use crate::ast::{
    Alias, ColumnDeclaration, Expr, ExprKind, FromItem, JoinCondition, JoinKind, RelationName, TableSample,
};

impl Display for FromItem {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            FromItem::Table { relation, alias, sample } => {
                write!(f, "{relation}{}{}", Clause(" AS ", alias), Clause(" TABLESAMPLE ", sample))
            }
            FromItem::Function { lateral, functions, rows_from, ordinality, alias, columns } => {
                f.write_str(when(*lateral, "LATERAL "))?;
                called(f, functions, *rows_from)?;
                f.write_str(when(*ordinality, " WITH ORDINALITY"))?;
                match alias {
                    Some(alias) => write!(f, " AS {alias}{}", ListClause("", columns)),
                    None => ListClause(" AS ", columns).fmt(f),
                }
            }
            FromItem::XmlTable(table) => table.fmt(f),
            FromItem::Query { lateral, query, alias, .. } => {
                write!(f, "{}({query}){}", when(*lateral, "LATERAL "), Clause(" AS ", alias))
            }
            FromItem::Join { kind, left, right, condition, alias, .. } => {
                f.write_str(when(alias.is_some(), "("))?;
                join(f, *kind, left, right, condition)?;
                alias.as_ref().map_or(Ok(()), |alias| write!(f, ") AS {alias}"))
            }
        }
    }
}

/// Writes a function in FROM, or the functions of ROWS FROM.
fn called(f: &mut Formatter<'_>, functions: &[(Expr, Vec<ColumnDeclaration>)], rows_from: bool) -> Result {
    f.write_str(when(rows_from, "ROWS FROM("))?;
    for (place, (function, columns)) in functions.iter().enumerate() {
        f.write_str(when(place > 0, ", "))?;
        match &function.kind {
            // Only the CAST syntax is allowed as a function in FROM, not `::`.
            ExprKind::Cast { arg, ty } => write!(f, "CAST({arg} AS {ty})"),
            _ => function.fmt(f),
        }?;
        ListClause(" AS ", columns).fmt(f)?;
    }
    f.write_str(when(rows_from, ")"))
}

/// Writes a join. A nested join on the right side is parenthesized.
fn join(
    f: &mut Formatter<'_>,
    kind: JoinKind,
    left: &FromItem,
    right: &FromItem,
    on: &JoinCondition,
) -> Result {
    let word = join_word(kind, on);
    write!(f, "{left} {}{word} ", when(matches!(on, JoinCondition::Natural), "NATURAL "))?;
    match right {
        FromItem::Join { alias: None, .. } => write!(f, "({right})"),
        _ => right.fmt(f),
    }?;
    On(on).fmt(f)
}

fn join_word(kind: JoinKind, on: &JoinCondition) -> &'static str {
    match kind {
        JoinKind::Inner if matches!(on, JoinCondition::None) => "CROSS JOIN",
        JoinKind::Inner => "JOIN",
        JoinKind::Left => "LEFT JOIN",
        JoinKind::Right => "RIGHT JOIN",
        JoinKind::Full => "FULL JOIN",
    }
}

/// Renders a join's ON or USING clause.
struct On<'a>(&'a JoinCondition);

impl Display for On<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self.0 {
            JoinCondition::None | JoinCondition::Natural => Ok(()),
            JoinCondition::On(condition) => write!(f, " ON {condition}"),
            JoinCondition::Using(columns, alias) => {
                write!(f, " USING ({}){}", Names(columns), NameClause(" AS ", alias))
            }
        }
    }
}

impl Display for RelationName {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}{}", when(self.only, "ONLY "), self.name)
    }
}

impl Display for Alias {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}{}", Name(&self.name), NamesClause("", &self.columns))
    }
}

impl Display for TableSample {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        self.method.fmt(f)?;
        self.seed.as_ref().map_or(Ok(()), |seed| write!(f, " REPEATABLE ({seed})"))
    }
}

impl Display for ColumnDeclaration {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{} {}{}", Name(&self.name), self.ty, Clause(" COLLATE ", &self.collation))
    }
}
