//! Connects the catalog to the binder and to the built-in relations and functions.

use std::any::Any;
use std::ops::Deref;
use std::sync::Arc;

use sextant_catalog::query_layer::{
    BoundRowExpr, BoundUses, ExpressionScope, QueryLayer, RowExpr, SystemView,
};
use sextant_catalog::{
    Catalog, CatalogSnapshot, ColumnInfo, RoutineBody, RoutineInfo, RuleInfo, quote_if_needed, stored_expr,
};
use sextant_expr::immutable::{DETACHED_SESSION, WithTextSearch, may_use_user_text_search};
use sextant_expr::{EvalCx, Expr, any_in_key};
use sextant_functions::{DeparseScope, SYSTEM_TRIGGERS, SystemTrigger, procedures};
use sextant_parser::ast::{self, ExprKind, Query};
use sextant_parser::{Node, walk_expression};
use sextant_redo::Lsn;
use sextant_system_views::{dependency_views, privilege_views, typed_views, usage_views, views};
use sextant_tables::txn::TransactionSystem;
use sextant_values::{PostgresVersion, SqlError, SqlResult, SqlType};

use crate::bind::{Binder, Scope, expression_uses, extension_function_oid, rule_uses, view_columns};
use crate::definition_binder::DEFINITION_BINDER;
use crate::deparse;

/// The catalog of one database, with its stored expressions bound by this crate's binder.
pub struct BoundCatalog(pub Catalog);

impl Deref for BoundCatalog {
    type Target = Catalog;

    fn deref(&self) -> &Catalog {
        &self.0
    }
}

impl BoundCatalog {
    /// Opens the catalog, or creates it in a new volume.
    pub async fn open(system: Arc<TransactionSystem>) -> SqlResult<BoundCatalog> {
        Catalog::open(system, &BuiltinQueryLayer).await.map(BoundCatalog)
    }

    /// Opens the catalog of a replica as of `at`.
    pub async fn open_replica(system: Arc<TransactionSystem>, at: Lsn) -> SqlResult<BoundCatalog> {
        Catalog::open_replica(system, at, &BuiltinQueryLayer).await.map(BoundCatalog)
    }
}

/// What an index expression calls, also from the bodies of routines.
#[derive(Default)]
struct Calls {
    routines: Vec<Arc<RoutineInfo>>,
    /// The schemas of the routines that a string body names.
    named_schemas: Vec<u32>,
    extension_functions: Vec<u32>,
}

impl Calls {
    /// Adds the calls of `expr`. `is_string_body` tells whether it is a routine's string body.
    fn collect(&mut self, expr: &Expr, is_string_body: bool) {
        expr.any_subexpr(&mut |part| {
            match part {
                Expr::Routine(call) => {
                    let routine = &call.callee.routine;
                    self.routines.push(routine.clone());
                    self.named_schemas
                        .extend((is_string_body && !routine.is_builtin()).then_some(routine.namespace));
                    if let Some(body) = call.callee.known_body() {
                        self.collect(body, matches!(routine.body, RoutineBody::Text(_)));
                    }
                }
                Expr::Call(call) => {
                    self.extension_functions
                        .extend(extension_function_oid(call.function.name, call.function.args));
                }
                Expr::Quantified(of) => self.collect(&of.comparison, is_string_body),
                Expr::Domain(_, rules) => rules.for_each_check(&mut |check| self.collect(check, false)),
                _ => {}
            }
            false
        });
    }
}

/// Returns the routines that a stored expression calls directly.
fn named_routines(mut tree: ast::Expr, view: &CatalogSnapshot) -> Vec<Arc<RoutineInfo>> {
    let mut found = Vec::new();
    walk_expression(&mut tree, &mut |node| {
        if let Node::Expr(ast::Expr { kind: ExprKind::Call(call), .. }) = node {
            found.extend(
                stored_expr::routine_oid_in_name(&call.name).and_then(|oid| view.routine(oid)).cloned(),
            );
        }
    });
    found
}

/// Fails with 0A000 if a key calls a function that cannot run without a session.
pub(crate) fn require_computable(key: &Expr) -> SqlResult<()> {
    let mut refused = None;
    any_in_key(key, &mut |part| {
        if let Expr::Routine(call) = part
            && call.callee.known_body().is_none()
        {
            refused = Some(call.callee.routine.name.clone());
        }
        refused.is_some()
    });
    let Some(name) = refused else { return Ok(()) };
    let message = format!("function \"{name}\" cannot be used in an index or partition key");
    let detail = "Its body reads a table, runs a statement that is no query, or names an unknown object.";
    let hint = "Qualify its names, or give it a SET search_path. To read a table, index a generated column.";
    Err(SqlError::new(sextant_values::sqlstate::FEATURE_NOT_SUPPORTED, message).detail(detail).hint(hint))
}

/// This crate's binder and built-in objects, as the catalog uses them.
#[derive(Debug)]
pub struct BuiltinQueryLayer;

impl QueryLayer for BuiltinQueryLayer {
    fn bind_row_expr(
        &self,
        text: &str,
        table: &str,
        columns: &[ColumnInfo],
        view: &Arc<CatalogSnapshot>,
    ) -> SqlResult<BoundRowExpr> {
        let (tree, scope) =
            (stored_expr::parse_stored_expression(text)?, Scope::of_columns(columns, table, 0));
        let bind =
            |mut types: Arc<CatalogSnapshot>| -> SqlResult<(Expr, SqlType, Calls, Arc<CatalogSnapshot>)> {
                // Each binding shows further functions, whose bodies may need further row types.
                loop {
                    let mut binder = Binder::detached(&DETACHED_SESSION, types.clone());
                    let (expr, ty) = binder.bind_row_expression(&tree, &scope)?;
                    let mut calls = Calls::default();
                    calls.collect(&expr, false);
                    let wider = view.for_keys(&calls.routines);
                    if wider.relation_and_schema_counts().0 <= types.relation_and_schema_counts().0 {
                        return Ok((expr, binder.with_default_collation(ty)?, calls, types));
                    }
                    types = Arc::new(wider);
                }
            };
        // Only a key that passes a whole row may itself use the row types of its functions.
        let (expr, ty, calls, types) = bind(Arc::new(view.without_relations())).or_else(|error| {
            let bound = bind(Arc::new(view.for_keys(&named_routines(tree.clone(), view))));
            bound.ok().filter(|(expr, ..)| !expr.relations_of_rows(view).is_empty()).ok_or(error)
        })?;
        require_computable(&expr)?;
        let mut inputs = Vec::new();
        expr.collect_columns(&mut inputs);
        inputs.sort_unstable();
        inputs.dedup();
        let cx = EvalCx::detached(&DETACHED_SESSION).with_view(&types);
        let oid = expr.relations_of_rows(&types).first().copied().unwrap_or(0);
        let shown = deparse::index_key(&cx, &types, DeparseScope::Columns(oid, table, columns), text, true)?;
        let holds_text_search = may_use_user_text_search(&expr);
        Ok(BoundRowExpr {
            expr: match holds_text_search {
                true => Box::new(WithTextSearch { expr, objects: view.only_text_search() }),
                false => Box::new(expr),
            },
            holds_text_search,
            ty,
            input_columns: inputs,
            display_text: shown,
            named_schemas: calls.named_schemas,
            extension_functions: calls.extension_functions,
            embedded_routines: calls.routines,
        })
    }

    fn bind_operator(
        &self,
        symbol: &str,
        ty: SqlType,
        view: &Arc<CatalogSnapshot>,
    ) -> SqlResult<Box<dyn RowExpr>> {
        let mut binder = Binder::detached(&DETACHED_SESSION, Arc::new(view.without_relations()));
        Ok(Box::new(binder.bind_exclusion_operator(symbol, ty)?))
    }

    fn expression_uses(&self, text: &str, scope: ExpressionScope<'_>, view: &CatalogSnapshot) -> BoundUses {
        expression_uses(text, scope, &Arc::new(view.clone()))
    }

    fn rule_uses(&self, rule: &RuleInfo, view: &CatalogSnapshot) -> BoundUses {
        rule_uses(rule, &Arc::new(view.clone()))
    }

    fn view_columns(&self, query: &Query, view: &Arc<CatalogSnapshot>) -> SqlResult<Vec<ColumnInfo>> {
        view_columns(&Binder::detached(&DETACHED_SESSION, view.clone()).bind_query(query)?.columns, &[])
    }

    fn system_views(&self) -> Vec<&'static SystemView> {
        [views::ALL, typed_views::ALL, privilege_views::ALL, usage_views::ALL, dependency_views::ALL]
            .into_iter()
            .flatten()
            .collect()
    }

    fn relation_name(&self, oid: u32) -> Option<&'static str> {
        sextant_system_views::by_oid(PostgresVersion::LATEST, oid).map(|relation| relation.name)
    }

    fn relation_columns(&self, oid: u32) -> Option<&'static [(&'static str, SqlType)]> {
        self.relation_columns_in(PostgresVersion::V15, oid)
    }

    fn relation_columns_in(
        &self,
        version: PostgresVersion,
        oid: u32,
    ) -> Option<&'static [(&'static str, SqlType)]> {
        sextant_system_views::by_oid(version, oid).map(|relation| &relation.columns[..])
    }

    fn relation_oid(&self, schema: Option<&str>, name: &str) -> Option<u32> {
        self.relation_oid_in(PostgresVersion::V15, schema, name)
    }

    fn relation_oid_in(&self, version: PostgresVersion, schema: Option<&str>, name: &str) -> Option<u32> {
        sextant_system_views::find_in(version, schema, name).map(|relation| relation.oid)
    }

    fn function_name(&self, oid: u32) -> Option<String> {
        let trigger = SystemTrigger::name_by_oid(oid).map(str::to_owned);
        trigger.or_else(|| procedures::by_oid(oid).map(|procedure| quote_if_needed(&procedure.name)))
    }

    fn function_signature(&self, oid: u32) -> Option<String> {
        let trigger = SystemTrigger::name_by_oid(oid).map(|name| format!("{name}()"));
        trigger.or_else(|| procedures::by_oid(oid).map(|procedure| procedure.quoted_signature()))
    }

    fn functions_of(&self, extension: &sextant_catalog::Extension) -> Vec<u32> {
        procedures::of_extension(extension)
    }

    fn functions_named(&self, name: &str) -> Vec<u32> {
        let triggers = SYSTEM_TRIGGERS.into_iter().filter(|(.., own)| *own == name).map(|(_, oid, _)| oid);
        procedures::named(name).iter().map(|procedure| procedure.oid).chain(triggers).collect()
    }

    fn is_later_function(&self, oid: u32) -> bool {
        procedures::by_oid(oid)
            .is_some_and(|of| sextant_functions::procedures::is_later_addition(&of.name, &of.args))
    }

    fn definition_binder(&self) -> &'static dyn Any {
        &DEFINITION_BINDER
    }
}
