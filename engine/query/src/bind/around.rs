//! Queries within queries: names that mean columns of a query around the one that is being bound.
//!
//! A query looks at its own rows and at its arguments, nothing else: [`Expr::Outer`] is one of these. What it uses of the row around
//! it becomes an argument, and what comes from further out is an argument of each query in between, too. So a plan depends on
//! nothing but the values that it is run for, however deep it stands.

use std::sync::Arc;

use sextant_catalog::row_shape;
use sextant_values::{Datum, RowField, RowShape, SqlError, SqlResult, SqlType, sqlstate};

use super::grouping::ungrouped;
use super::locking::{is_hidden, is_id};
use super::select::{Output, all_columns};
use super::{AggregateCall, Binder, Scope, ScopeColumn, Typed};
use crate::expr::Expr;

/// A query around the one that is being bound, or the items of FROM before a LATERAL one.
pub(super) struct Around {
    scope: Scope,
    /// What is used of it within: expressions over its columns, or over its own arguments.
    args: Vec<Expr>,
    /// Names do not mean its columns here.
    hidden: bool,
    /// Aggregates of it, where there may be some: those within that look at nothing but its columns are its own.
    pub(super) aggregates: Option<Vec<AggregateCall>>,
}

impl Binder<'_> {
    /// Binds what may look at the columns of `scope` from within; and what it looks at.
    pub(super) fn looking_at<T>(
        &mut self,
        scope: &Scope,
        f: impl FnOnce(&mut Self) -> SqlResult<T>,
    ) -> SqlResult<(T, Vec<Expr>)> {
        let aggregates = self.aggregates.take();
        self.around.push(Around { scope: scope.clone(), args: Vec::new(), hidden: false, aggregates });
        let result = f(self);
        let around = self.around.pop();
        let (args, aggregates) = around.map(|around| (around.args, around.aggregates)).unwrap_or_default();
        self.aggregates = aggregates;
        Ok((result?, args))
    }

    /// How many arguments each query around has.
    pub(super) fn arguments_around(&self) -> Vec<usize> {
        self.around.iter().map(|around| around.args.len()).collect()
    }

    /// Gives a call of an aggregate to the query that it belongs to: the innermost whose rows it looks at. What stands for it here;
    /// or the call, if it is this query's own. `before`: the arguments that there were before the call was bound.
    pub(super) fn aggregate_around(
        &mut self,
        mut call: AggregateCall,
        before: &[usize],
    ) -> SqlResult<Result<Expr, AggregateCall>> {
        let Some(level) = self.level_of(call.looks_at(), before) else { return Ok(Err(call)) };
        let Some(calls) = &mut self.around[level].aggregates else {
            return Err(SqlError::new(sqlstate::GROUPING_ERROR, self.no_aggregate));
        };
        let n = calls.iter().position(|known| *known == call).unwrap_or_else(|| {
            calls.push(call);
            calls.len() - 1
        });
        Ok(Ok(self.passed(level, Expr::Aggregate(n))))
    }

    /// GROUPING of a query around: what stands for it here; or its arguments, if they are this query's own.
    pub(super) fn grouping_around(
        &mut self,
        mut args: Vec<Expr>,
        before: &[usize],
    ) -> SqlResult<Result<Expr, Vec<Expr>>> {
        let Some(level) = self.level_of(args.iter_mut().collect(), before) else { return Ok(Err(args)) };
        if self.around[level].aggregates.is_none() {
            return Err(ungrouped());
        }
        Ok(Ok(self.passed(level, Expr::Grouping(args))))
    }

    /// The innermost query around at whose rows something looks that looks at none of this one's; it is rewritten to stand there.
    /// `before`: the arguments that there were before it was bound.
    fn level_of(&mut self, mut exprs: Vec<&mut Expr>, before: &[usize]) -> Option<usize> {
        let looks = |exprs: &[&mut Expr], at: fn(&Expr) -> bool| {
            exprs.iter().any(|expr| expr.any(&mut |part| at(part)))
        };
        let is_own: fn(&Expr) -> bool = |part| matches!(part, Expr::Column(_));
        let is_outer: fn(&Expr) -> bool = |part| matches!(part, Expr::Outer(_));
        if looks(&exprs, is_own) || !looks(&exprs, is_outer) {
            return None;
        }
        let mut level = self.around.len();
        while level > 0 && !looks(&exprs, is_own) && looks(&exprs, is_outer) {
            level -= 1;
            let args = &self.around[level].args;
            exprs.iter_mut().for_each(|expr| expr.enter_around(args));
        }
        // Nothing else has asked for what it alone looks at.
        for (around, count) in self.around.iter_mut().zip(before).skip(level) {
            around.args.truncate(*count);
        }
        Some(level)
    }

    /// Binds what does not see the items of its FROM clause beside it.
    pub(super) fn apart<T>(&mut self, f: impl FnOnce(&mut Self) -> SqlResult<T>) -> SqlResult<T> {
        let beside = self.from_base..self.around.len();
        let hidden: Vec<usize> =
            beside.filter(|n| !std::mem::replace(&mut self.around[*n].hidden, true)).collect();
        let result = f(self);
        hidden.into_iter().for_each(|n| self.around[n].hidden = false);
        result
    }

    /// An expression over what is at a level, as seen from within all queries between.
    pub(super) fn passed(&mut self, level: usize, mut expr: Expr) -> Expr {
        for around in &mut self.around[level..] {
            let known = around.args.iter().position(|arg| *arg == expr);
            let n = known.unwrap_or_else(|| {
                around.args.push(expr);
                around.args.len() - 1
            });
            expr = Expr::Outer(n);
        }
        expr
    }

    /// What a name means that is no column of `scope`: a column further out, else a whole row. `error` if it is neither.
    #[inline(never)]
    pub(super) fn elsewhere(
        &mut self,
        (table, name): (Option<&str>, &str),
        scope: &Scope,
        error: SqlError,
    ) -> SqlResult<Typed> {
        let is_open = |error: &SqlError| match table {
            Some(_) => error.sqlstate == sqlstate::UNDEFINED_TABLE,
            None => error.sqlstate == sqlstate::UNDEFINED_COLUMN,
        };
        if !is_open(&error) {
            let row = table.and_then(|table| self.whole_row(table, scope));
            let called = row.map(|row| self.called_on(&row, name)).transpose()?.flatten();
            return called.ok_or(error);
        }
        for level in (0..self.around.len()).rev().filter(|n| !self.around[*n].hidden).collect::<Vec<_>>() {
            match self.around[level].scope.find(table, name) {
                Ok(n) => {
                    self.note_column(&self.around[level].scope.columns[n]);
                    let typed = self.around[level].scope.typed(n);
                    return Ok(Typed { expr: self.passed(level, typed.expr), ..typed });
                }
                Err(error) if is_open(&error) => {}
                Err(error) => return Err(error),
            }
            if let (Some(n), "ctid") = (self.around[level].scope.hidden(table, is_id), name) {
                return Ok(Typed::new(self.passed(level, Expr::Column(n)), SqlType::TID));
            }
        }
        let row = if table.is_none() { self.whole_row(name, scope) } else { None };
        row.ok_or(error)
    }

    /// The columns of a table of a query around, for `t.*` in a select list.
    pub(super) fn all_around(&mut self, table: &str) -> Vec<Output> {
        let mut found = Vec::new();
        for level in (0..self.around.len()).rev().filter(|n| !self.around[*n].hidden).collect::<Vec<_>>() {
            all_columns(&self.around[level].scope, Some(table), &mut found);
            if !found.is_empty() {
                let passed = |output: Output| {
                    let typed = Typed { expr: self.passed(level, output.typed.expr), ..output.typed };
                    Output { typed, ..output }
                };
                return found.into_iter().map(passed).collect();
            }
        }
        found
    }

    /// A row of a table as a value: `t`, `t.*`.
    pub(super) fn whole_row(&mut self, table: &str, scope: &Scope) -> Option<Typed> {
        if let Some(row) = self.row_of(table, scope) {
            return Some(row);
        }
        for level in (0..self.around.len()).rev().filter(|n| !self.around[*n].hidden).collect::<Vec<_>>() {
            if let Some(row) = self.row_of(table, &self.around[level].scope) {
                return Some(Typed { expr: self.passed(level, row.expr), ..row });
            }
        }
        None
    }

    fn row_of(&self, table: &str, scope: &Scope) -> Option<Typed> {
        let is_of_row =
            |c: &&(usize, &ScopeColumn)| c.1.table == table && !c.1.name.is_empty() && !is_hidden(c.1);
        let columns: Vec<_> = scope.columns.iter().enumerate().filter(|c| is_of_row(&c)).collect();
        let (_, first) = columns.first()?;
        columns.iter().for_each(|(_, column)| self.note_column(column));
        let field =
            |(_, column): &(usize, &ScopeColumn)| RowField { name: column.name.clone(), ty: column.ty };
        let mut shape =
            RowShape { ty: SqlType::RECORD, fields: columns.iter().map(field).collect::<Vec<_>>() };
        if let Some(info) = self.view.table(first.table_oid) {
            let own = row_shape(info);
            if own.fields == shape.fields {
                shape.ty = own.ty;
            }
        }
        let ty = shape.ty;
        let fields = columns.iter().map(|(n, _)| Expr::Column(*n)).collect();
        let row = Expr::Row(Arc::new(shape), fields);
        if !scope.left_out.iter().any(|left_out| left_out == table) {
            return Some(Typed::new(row, ty));
        }
        let witnesses = columns.iter().map(|(n, _)| *n).chain(scope.presence_of(table));
        let is_there = witnesses.map(|n| Expr::IsNull(true, Box::new(Expr::Column(n))));
        let there = vec![(Expr::Or(is_there.collect()), row)];
        Some(Typed::new(Expr::Case(there, Box::new(Expr::Const(Datum::Null))), ty))
    }
}
