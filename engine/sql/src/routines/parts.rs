//! Assignment to an element or field of a variable, such as `a[i] := 1`. Subscripts may contain subqueries.

use std::sync::Arc;

use sextant_expr::Expr;
use sextant_parser::ast;
use sextant_parser::ast::{ExprKind, IndirectionStep, Literal, Subscript};
use sextant_query::bind::TypedExpr;
use sextant_session::{VariableUse, parse};
use sextant_values::{Datum, SqlError, SqlResult, SqlType};

use super::runner::Runner;
use crate::prepare::prepare;

impl Runner<'_> {
    /// Returns the variable's new value after assigning `value` to the part at `path`.
    pub(super) async fn with_part(
        &mut self,
        names: &[String],
        path: &[IndirectionStep],
        value: Datum,
        from: SqlType,
    ) -> SqlResult<Datum> {
        let bound = match self.bound_part(names, path, from)? {
            Some(bound) => Some(bound),
            None => {
                let settled = self.evaluate_subscripts(path).await?;
                self.bound_part(names, &settled, from)?
            }
        };
        let (expr, used) = bound
            .ok_or_else(|| SqlError::internal("could not evaluate a subscript in an assignment target"))?;
        self.evaluate(&expr, &[value], &used).await
    }

    /// Binds the assignment. Returns `None` if the subscripts contain subqueries, which must be evaluated first.
    fn bound_part(
        &mut self,
        names: &[String],
        path: &[IndirectionStep],
        from: SqlType,
    ) -> SqlResult<Option<(Expr, Vec<VariableUse>)>> {
        let variables = Arc::new(self.frame.variables());
        let mut binder = self.binder(variables)?;
        let expr = binder.assign_variable_path(names, path, TypedExpr::new(Expr::Column(0), from))?;
        let is_ready = binder.subqueries.is_empty() && !expr.has_subquery();
        Ok(is_ready.then(|| (expr, std::mem::take(&mut binder.used_variables))))
    }

    /// Returns `path` with each subscript replaced by its value.
    async fn evaluate_subscripts(&mut self, path: &[IndirectionStep]) -> SqlResult<Vec<IndirectionStep>> {
        let mut settled = path.to_vec();
        for step in &mut settled {
            let parts: Vec<&mut ast::Expr> = match step {
                IndirectionStep::Subscript(Subscript::Index(at)) => vec![at],
                IndirectionStep::Subscript(Subscript::Slice(first, last)) => {
                    first.iter_mut().chain(last).collect()
                }
                IndirectionStep::Field(_) | IndirectionStep::AllFields => continue,
            };
            for part in parts {
                part.kind = ExprKind::Literal(self.subscript(part).await?);
            }
        }
        Ok(settled)
    }

    async fn subscript(&mut self, expr: &ast::Expr) -> SqlResult<Literal> {
        let mut statement = parse(&format!("SELECT {expr}"))?.remove(0);
        statement.variables = Some(Arc::new(self.frame.variables()));
        let prepared = prepare(self.db, &self.ctx, Some(self.txn), &statement, &[]).await?;
        let (value, ty) = self.one_value(&prepared, &prepared.used).await?;
        Ok(match value {
            Datum::Null => Literal::Null,
            Datum::Int4(n) => Literal::Integer(n),
            value => Literal::String(self.shown(&value, ty)),
        })
    }
}
