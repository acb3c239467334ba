//! Preserves the meaning of a table's stored expressions when a column changes its type.
//!
//! Stored text leaves literals untyped and casts implicit, so binding it to the new type could change its meaning. As in
//! PostgreSQL, such an expression is replaced with its deparsed text, which spells out the types that it had.

use sextant_catalog::stored_expr::{
    BinderResolutions, has_node, parse_stored_expression, routine_oid_in_name,
};
use sextant_catalog::{ColumnInfo, TableInfo};
use sextant_expr::Expr;
use sextant_functions::DeparseScope;
use sextant_parser::Node;
use sextant_parser::ast::ExprKind;
use sextant_session::SessionContext;
use sextant_values::{FormatSettings, SqlError, SqlResult, SqlType, oids};

use super::constraints::refuse_mutable;
use super::{Binder, Scope};
use crate::deparse;

impl Binder<'_> {
    /// Returns the default that a column has after its type is changed to `to`. An untyped literal keeps the old type.
    #[must_use]
    pub fn retyped_default(&self, column: &ColumnInfo, to: SqlType) -> Option<String> {
        if column.identity.is_none() {
            // A plain NULL counts as no default.
            sextant_functions::shown_default(column)?;
        }
        let typed = || {
            let text = sextant_functions::shown_default(column).filter(|_| column.ty.oid != to.oid)?;
            let cast = sextant_functions::with_literal_type(&self.catalog_snapshot, text, column.ty);
            (cast != text).then(|| self.resolved_again(&self.deparsed(&cast, None)?, None).ok())?
        };
        typed().or_else(|| column.default.clone())
    }

    /// Converts the text of a CHECK condition from table `old` to table `new`, whose column types differ,
    /// preserving its meaning.
    pub fn rebind_check_constraint(&self, text: &str, old: &TableInfo, new: &TableInfo) -> SqlResult<String> {
        let retyped = self.retyped(text, old, new, |from, to| from != to)?;
        Ok(retyped.map_or_else(|| text.to_owned(), |(text, _)| text))
    }

    /// Like [`Binder::rebind_check_constraint`], for an index expression or predicate. `what` names the expression in
    /// errors.
    pub fn rebind_index_expr(
        &self,
        text: &str,
        (old, new): (&TableInfo, &TableInfo),
        what: &str,
    ) -> SqlResult<String> {
        // Between `text` and `varchar`, only a user-defined call can change its meaning. Added casts could keep
        // queries from matching the index.
        let is_text = |oid: u32| matches!(oid, oids::TEXT | oids::VARCHAR);
        let calls_routine = has_node(text, |node| {
            let Node::Expr(expr) = node else { return false };
            matches!(&expr.kind, ExprKind::Call(call) if routine_oid_in_name(&call.name).is_some())
        });
        let differs = |from: u32, to: u32| from != to && (calls_routine || !(is_text(from) && is_text(to)));
        if let Some((retyped, bound)) = self.retyped(text, old, new, differs)? {
            refuse_mutable(&bound, what)?;
            return self.spelled_out_key(new, &retyped);
        }
        // If an input column changes its collation, the index is rebuilt, so the collations of its function
        // results are derived again.
        let read = self
            .fresh_binder()?
            .bind_row_expression(&parse_stored_expression(text)?, &Scope::for_table(old, &old.name));
        let mut columns = Vec::new();
        read.iter().for_each(|(bound, _)| bound.collect_columns(&mut columns));
        if columns.iter().any(|n| old.columns[*n].ty.oid != new.columns[*n].ty.oid) {
            let (expr, scope) = (parse_stored_expression(text)?, Scope::for_table(new, &new.name));
            refuse_mutable(&self.fresh_binder()?.bind_row_expression(&expr, &scope)?.0, what)?;
        }
        match columns.iter().any(|n| old.columns[*n].ty.text_order() != new.columns[*n].ty.text_order()) {
            true => self.spelled_out_key(new, text),
            false => Ok(text.to_owned()),
        }
    }

    /// Deparses an expression with explicit types, and returns that text and its binding to `new`. Returns
    /// `None` unless `differs` is true for the old and new type OID of a column that the expression reads.
    fn retyped(
        &self,
        text: &str,
        old: &TableInfo,
        new: &TableInfo,
        differs: impl Fn(u32, u32) -> bool,
    ) -> SqlResult<Option<(String, Expr)>> {
        let bind = |text: &str, table: &TableInfo| -> SqlResult<Expr> {
            let (expr, scope) = (parse_stored_expression(text)?, Scope::for_table(table, &table.name));
            let mut binder = self.fresh_binder()?;
            Ok(binder.bind_stored(|binder| binder.bind_row_expression(&expr, &scope))?.0)
        };
        let Ok(bound) = bind(text, old) else { return Ok(None) };
        let mut read = Vec::new();
        bound.collect_columns(&mut read);
        let mut pairs = old.columns.iter().zip(&new.columns).enumerate();
        if !pairs.any(|(n, (from, to))| read.contains(&n) && differs(from.ty.oid, to.ty.oid)) {
            return Ok(None);
        }
        let Some(shown) = self.deparsed(text, Some(old)) else { return Ok(None) };
        let explicit = match self.resolved_again(&shown, Some(new)) {
            Ok(explicit) => explicit,
            // Report the error only if the text binds with the old column type. Otherwise the type change did
            // not cause it.
            Err(error) if self.resolved_again(&shown, Some(old)).is_ok() => {
                return Err(error.without_position());
            }
            Err(_) => return Ok(None),
        };
        let bound = bind(&explicit, new)?;
        let is_same = self.deparsed(text, Some(new)) == self.deparsed(&explicit, Some(new));
        Ok((!is_same).then_some((explicit, bound)))
    }

    /// Resolves the names in a deparsed expression, and returns it as stored text.
    fn resolved_again(&self, shown: &str, table: Option<&TableInfo>) -> SqlResult<String> {
        let expr =
            sextant_parser::parse_expression(shown).map_err(|error| SqlError::syntax(error.to_string()))?;
        let scope = table.map_or_else(Scope::default, |table| Scope::for_table(table, &table.name));
        let ctx = self.with_exact_formats();
        let mut binder = self.binder_for(&ctx)?.with_source(shown);
        binder.resolutions = Some(BinderResolutions::default());
        binder.bind_row_expression(&expr, &scope)?;
        binder.stored_expr_text(&expr)
    }

    /// Returns a binder that shares no state with the current statement.
    pub(super) fn fresh_binder(&self) -> SqlResult<Binder<'_>> {
        self.binder_for(self.ctx)
    }

    fn binder_for<'c>(&'c self, ctx: &'c SessionContext) -> SqlResult<Binder<'c>> {
        match self.db {
            Some(db) => Binder::new(db, ctx, self.catalog_snapshot.clone(), &[]),
            None => Ok(Binder::detached(ctx, self.catalog_snapshot.clone())),
        }
    }

    /// Returns the session context with output formats in which every value is read back unchanged.
    fn with_exact_formats(&self) -> SessionContext {
        let mut ctx = self.ctx.clone();
        ctx.update_session_info(|session| {
            let FormatSettings { timezone, search_configuration, user_search_configuration, .. } =
                session.styles.clone();
            session.styles = FormatSettings {
                timezone,
                search_configuration,
                user_search_configuration,
                ..FormatSettings::default()
            };
        });
        ctx
    }

    fn deparsed(&self, text: &str, table: Option<&TableInfo>) -> Option<String> {
        let scope = table.map_or(DeparseScope::NONE, DeparseScope::table);
        let ctx = self.with_exact_formats();
        deparse::expression(
            &self.binder_for(&ctx).ok()?.eval_cx(),
            &self.catalog_snapshot,
            scope,
            text,
            false,
        )
        .ok()
    }
}
