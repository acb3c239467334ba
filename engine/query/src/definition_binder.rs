//! Connects the functions and system views that describe the catalog to the binder and the deparser.

use std::sync::Arc;

use sextant_catalog::{
    CatalogSnapshot, PolicyCondition, Relation, RoutineInfo, RuleInfo, TableInfo, ViewInfo, stored_expr,
};
use sextant_expr::{DomainConstraints, EvalCx, Expr};
use sextant_functions::{DefinitionBinder, DeparseScope, Style, UpdatableColumns};
use sextant_parser::ast::TypeName;
use sextant_session::Column;
use sextant_values::{Datum, SqlResult, SqlType};

use crate::bind::{Binder, Scope};
use crate::deparse;

pub(crate) static DEFINITION_BINDER: &dyn DefinitionBinder = &BuiltinBinder;

struct BuiltinBinder;

impl DefinitionBinder for BuiltinBinder {
    fn deparse_view_query(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        relation: &Relation,
        style: Style,
    ) -> SqlResult<Option<String>> {
        deparse::view_query(cx, catalog, relation, style)
    }

    fn deparse_rule(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        of: &RuleInfo,
        name: &str,
        pretty: bool,
    ) -> SqlResult<String> {
        deparse::rule(cx, catalog, of, name, pretty)
    }

    fn deparse_body(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        routine: &RoutineInfo,
    ) -> SqlResult<Option<String>> {
        deparse::body(cx, catalog, routine)
    }

    fn deparse_expression(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        over: DeparseScope<'_>,
        text: &str,
        pretty: bool,
    ) -> SqlResult<String> {
        deparse::expression(cx, catalog, over, text, pretty)
    }

    fn deparse_index_key(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        over: DeparseScope<'_>,
        text: &str,
        pretty: bool,
    ) -> SqlResult<String> {
        deparse::index_key(cx, catalog, over, text, pretty)
    }

    fn deparse_value(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        text: &str,
        ty: SqlType,
    ) -> SqlResult<String> {
        deparse::value(cx, catalog, text, ty)
    }

    fn deparse_trigger_condition(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        relation: &Relation,
        text: &str,
        pretty: bool,
    ) -> SqlResult<String> {
        deparse::trigger_condition(cx, catalog, relation, text, pretty)
    }

    fn deparse_policy(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        table: &Arc<TableInfo>,
        condition: &PolicyCondition,
        pretty: bool,
    ) -> SqlResult<String> {
        deparse::policy(cx, catalog, table, condition, pretty)
    }

    fn deparse_constant(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        value: &Datum,
        ty: SqlType,
    ) -> String {
        deparse::constant(cx, catalog, value, ty)
    }

    fn input_type(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        name: &TypeName,
    ) -> SqlResult<(SqlType, Option<Arc<DomainConstraints>>)> {
        let mut binder = Binder::new(cx.db()?, cx.ctx, catalog.clone(), &[])?;
        let resolved = binder.resolve_type_or_row_type(name)?;
        Ok((resolved.ty, binder.input_domain_constraints(resolved.ty, resolved.user_type.as_deref())?))
    }

    fn updatable_columns(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        view: &Arc<ViewInfo>,
    ) -> SqlResult<Option<UpdatableColumns>> {
        Ok(Binder::new(cx.db()?, cx.ctx, catalog.clone(), &[])?.updatable_columns(view))
    }

    fn view_column_origins(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        view: &Arc<ViewInfo>,
    ) -> Vec<Column> {
        Binder::detached(cx.ctx, catalog.clone()).view_column_origins(view)
    }

    fn bind_check(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        table: &TableInfo,
        text: &str,
    ) -> SqlResult<Expr> {
        let condition = stored_expr::parse_stored_expression(text)?;
        let scope = Scope::for_table(table, &table.name);
        Ok(Binder::detached(cx.ctx, catalog.clone()).bind_row_expression(&condition, &scope)?.0)
    }
}
