//! Checks the expression of a masking rule.
//!
//! Invariant: a rule runs no code that a user has written, and reads nothing but its row. The job that evaluates it is a superuser, and
//! has the key of the pseudonyms among its settings.

use sextant_catalog::{ColumnInfo, ObjectId, TableInfo, TypeKind};
use sextant_expr::Expr;
use sextant_parser::ast::{self, ExprKind};
use sextant_parser::{Node, walk_expression};
use sextant_values::calling::Volatility;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::{Binder, Scope, lookup_type};

/// The built-in functions that are stable only because they depend on the time, the time zone or an output format.
const HARMLESS_STABLE: &str = "age array_to_json array_to_string concat concat_ws current_date current_timestamp date_part date_trunc \
    extract format json_build_array json_build_object jsonb_build_array jsonb_build_object localtimestamp now to_char to_date to_json \
    to_jsonb to_number to_timestamp";

fn not_allowed(what: impl std::fmt::Display) -> SqlError {
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, format!("a masking rule cannot use {what}"))
        .hint("A rule may use the columns of its row, the functions of the extension anon, and immutable built-in functions.")
}

impl Binder<'_> {
    /// Fails unless `rule` can replace the values of `column`. The search path must have no user's schema.
    pub fn check_masking_rule(
        &mut self,
        table: &TableInfo,
        column: &ColumnInfo,
        rule: &ast::Expr,
    ) -> SqlResult<()> {
        self.no_aggregate = "aggregate functions are not allowed in masking rules";
        let subqueries = self.subqueries.len();
        let typed = self.expr(rule, &Scope::for_table(table, &table.name))?;
        self.reject_subqueries_and_params(subqueries, &typed.expr, "masking rule")?;
        let mut outcome = Ok(());
        walk_expression(&mut rule.clone(), &mut |node| {
            outcome = outcome.clone().and_then(|()| self.check_name_in_rule(table, &node));
        });
        outcome?;
        let bound = self.assign_base(typed, column)?.expr;
        self.check_calls_in_rule(&bound)
    }

    fn check_name_in_rule(&self, table: &TableInfo, node: &Node<'_>) -> SqlResult<()> {
        match node {
            Node::Expr(ast::Expr { kind: ExprKind::Star(_), .. }) => Err(not_allowed("the whole row")),
            Node::Expr(ast::Expr { kind: ExprKind::Column(names), .. }) => match names.last() {
                Some(name) if table.column_position(name).is_none() || names.len() > 2 => Err(not_allowed(
                    format_args!("\"{}\"; name a column as column or table.column", names.join(".")),
                )),
                _ => Ok(()),
            },
            // The input of any other type can check a domain's constraints.
            Node::Type(ty) => {
                match lookup_type(&self.catalog_snapshot, self.ctx, self.ctx.local_name(&ty.name)?)? {
                    Some(info) if !matches!(info.kind, TypeKind::Enum(_)) => {
                        Err(not_allowed(format_args!("the type {}", info.name)))
                    }
                    _ => Ok(()),
                }
            }
            _ => Ok(()),
        }
    }

    fn check_calls_in_rule(&self, expr: &Expr) -> SqlResult<()> {
        match expr {
            Expr::Call(call) => {
                let function = call.function;
                let is_harmless = function.is_operator()
                    || HARMLESS_STABLE.split_whitespace().any(|name| name == function.name);
                match function.volatility {
                    Volatility::Immutable => {}
                    Volatility::Stable if is_harmless => {}
                    _ => return Err(not_allowed(format_args!("the function {}", function.name))),
                }
            }
            Expr::Routine(call) => {
                let routine = &call.callee.routine;
                let extension =
                    self.catalog_snapshot.extension_of_script_member(ObjectId::from_routine(routine));
                if !extension
                    .is_some_and(|of| of.name == "anon" || call.volatility() == Volatility::Immutable)
                {
                    return Err(not_allowed(format_args!("the function {}", routine.name)));
                }
            }
            Expr::Quantified(of) => self.check_calls_in_rule(&of.comparison)?,
            Expr::Domain(..) => return Err(not_allowed("a cast to a domain")),
            Expr::NextVal(_) => return Err(not_allowed("a sequence")),
            Expr::SetReturning(_) | Expr::Window(_) => return Err(not_allowed("a set of rows")),
            _ => {}
        }
        let mut outcome = Ok(());
        expr.for_each_child(&mut |part| {
            outcome = outcome.clone().and_then(|()| self.check_calls_in_rule(part))
        });
        outcome
    }
}
