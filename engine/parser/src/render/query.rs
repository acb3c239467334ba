//! Renders queries as SQL.

use std::fmt::{Display, Formatter, Result, Write};

use super::expr::PrimaryExpr;
use super::{Clause, Joined, Name, NameClause, Names, when};
use crate::ast::{
    CommonTableExpr, CteCycleClause, CteSearchClause, Distinct, Expr, ExprKind, GroupBy, GroupingItem, Limit,
    Literal, LockStrength, LockWait, LockingClause, Query, QueryBody, Select, SetOperation, SetOperator,
    SortBy, Target, With,
};

impl Display for Query {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(when(self.keeps_ties_apart(), "("))?;
        if let Some(with) = &self.with {
            write!(f, "{with} ")?;
        }
        match &self.body {
            QueryBody::Select(select) => select.fmt(f),
            QueryBody::Values(rows) => {
                f.write_str("VALUES ")?;
                rows.iter().enumerate().try_for_each(|(place, row)| {
                    write!(f, "{}({})", when(place > 0, ", "), Joined(row, ", "))
                })
            }
            QueryBody::SetOperations { first, rest } => set_operations(f, first, rest),
        }?;
        if !self.order_by.is_empty() {
            write!(f, " ORDER BY {}", Joined(&self.order_by, ", "))?;
        }
        write!(f, "{}{}", Clause(" OFFSET ", &self.offset), Clause(" ", &self.limit))?;
        f.write_str(when(self.keeps_ties_apart(), ")"))?;
        self.locking.iter().try_for_each(|clause| write!(f, " {clause}"))
    }
}

impl Query {
    /// Whether the query has both WITH TIES and SKIP LOCKED, which PostgreSQL accepts only if parentheses separate them.
    fn keeps_ties_apart(&self) -> bool {
        let with_ties = self.limit.as_ref().is_some_and(|limit| limit.with_ties);
        with_ties && self.locking.iter().any(|clause| clause.wait == LockWait::Skip)
    }
}

/// Writes a left-to-right chain of set operations. A UNION or EXCEPT before an INTERSECT is parenthesized.
fn set_operations(f: &mut Formatter<'_>, first: &Query, rest: &[SetOperation]) -> Result {
    let closes = |place: usize| {
        rest[place].op == SetOperator::Intersect && rest[place - 1].op != SetOperator::Intersect
    };
    (1..rest.len()).filter(|&place| closes(place)).try_for_each(|_| f.write_char('('))?;
    SetOperand(first).fmt(f)?;
    for (place, operation) in rest.iter().enumerate() {
        if place > 0 && closes(place) {
            f.write_char(')')?;
        }
        let word = match operation.op {
            SetOperator::Union => "UNION",
            SetOperator::Intersect => "INTERSECT",
            SetOperator::Except => "EXCEPT",
        };
        write!(f, " {word} {}{}", when(operation.all, "ALL "), SetOperand(&operation.right))?;
    }
    Ok(())
}

/// Renders an operand of a set operation, with parentheses if needed.
struct SetOperand<'a>(&'a Query);

impl Display for SetOperand<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let Query { with, body, order_by, limit, offset, locking, .. } = self.0;
        let plain = with.is_none()
            && order_by.is_empty()
            && limit.is_none()
            && offset.is_none()
            && locking.is_empty();
        if plain && !matches!(body, QueryBody::SetOperations { .. }) {
            self.0.fmt(f)
        } else {
            write!(f, "({})", self.0)
        }
    }
}

impl Display for Select {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str("SELECT")?;
        match &self.distinct {
            Some(Distinct::Rows) => f.write_str(" DISTINCT"),
            Some(Distinct::On(values)) => write!(f, " DISTINCT ON ({})", Joined(values, ", ")),
            None => Ok(()),
        }?;
        if !self.targets.is_empty() {
            write!(f, " {}", Joined(&self.targets, ", "))?;
        }
        if let Some(into) = &self.into {
            write!(f, " INTO {}TABLE {}", into.persistence.words(), into.name)?;
        }
        if !self.from.is_empty() {
            write!(f, " FROM {}", Joined(&self.from, ", "))?;
        }
        write!(f, "{}{}", Clause(" WHERE ", &self.filter), Clause(" GROUP BY ", &self.group_by))?;
        Clause(" HAVING ", &self.having).fmt(f)?;
        self.windows.iter().enumerate().try_for_each(|(place, (name, window))| {
            write!(f, "{}{} AS {window}", if place == 0 { " WINDOW " } else { ", " }, Name(name))
        })
    }
}

impl Display for Target {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}{}", self.value, NameClause(" AS ", &self.alias))
    }
}

impl Display for GroupBy {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}{}", when(self.distinct, "DISTINCT "), Joined(&self.items, ", "))
    }
}

impl Display for GroupingItem {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            GroupingItem::Expr(value) => value.fmt(f),
            GroupingItem::Empty => f.write_str("()"),
            GroupingItem::Rollup(values) => write!(f, "ROLLUP ({})", Joined(values, ", ")),
            GroupingItem::Cube(values) => write!(f, "CUBE ({})", Joined(values, ", ")),
            GroupingItem::Sets(sets) => write!(f, "GROUPING SETS ({})", Joined(sets, ", ")),
        }
    }
}

impl Display for SortBy {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}{}{}", self.value, Clause(" USING ", &self.using), when(self.descending, " DESC"))?;
        f.write_str(match self.nulls_first {
            None => "",
            Some(true) => " NULLS FIRST",
            Some(false) => " NULLS LAST",
        })
    }
}

impl Display for Limit {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match &self.count {
            Some(count) if self.with_ties => write!(f, "FETCH FIRST {} ROWS WITH TIES", PrimaryExpr(count)),
            Some(count) => write!(f, "LIMIT {count}"),
            None => f.write_str("LIMIT ALL"),
        }
    }
}

impl Display for LockingClause {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(match self.strength {
            LockStrength::KeyShare => "FOR KEY SHARE",
            LockStrength::Share => "FOR SHARE",
            LockStrength::NoKeyUpdate => "FOR NO KEY UPDATE",
            LockStrength::Update => "FOR UPDATE",
        })?;
        if !self.of.is_empty() {
            write!(f, " OF {}", Joined(&self.of, ", "))?;
        }
        f.write_str(match self.wait {
            LockWait::Block => "",
            LockWait::Skip => " SKIP LOCKED",
            LockWait::Error => " NOWAIT",
        })
    }
}

impl Display for With {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "WITH {}{}", when(self.recursive, "RECURSIVE "), Joined(&self.queries, ", "))
    }
}

impl Display for CommonTableExpr {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let materialized =
            self.materialized.map_or("", |yes| if yes { "MATERIALIZED " } else { "NOT MATERIALIZED " });
        write!(f, "{}{} AS ", Name(&self.name), super::NamesClause(" ", &self.columns))?;
        write!(f, "{materialized}({})", self.statement)?;
        write!(f, "{}{}", Clause(" ", &self.search), Clause(" ", &self.cycle))
    }
}

impl Display for CteSearchClause {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let order = if self.breadth { "BREADTH" } else { "DEPTH" };
        write!(f, "SEARCH {order} FIRST BY {} SET {}", Names(&self.columns), Name(&self.sequence))
    }
}

impl Display for CteCycleClause {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "CYCLE {} SET {}", Names(&self.columns), Name(&self.mark))?;
        if let Some((marked, unmarked)) = self.values.as_deref() {
            write!(f, " TO {} DEFAULT {}", Constant(marked), Constant(unmarked))?;
        }
        write!(f, " USING {}", Name(&self.path))
    }
}

/// Renders a typed constant as `type 'value'`, for positions where the grammar allows no cast.
struct Constant<'a>(&'a Expr);

impl Display for Constant<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let ExprKind::Cast { arg, ty } = &self.0.kind else { return self.0.fmt(f) };
        match (&arg.kind, ty.interval) {
            (ExprKind::Literal(Literal::String(_)), Some(fields)) => write!(f, "interval {arg} {fields}"),
            _ => write!(f, "{ty} {arg}"),
        }
    }
}
