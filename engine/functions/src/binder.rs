//! The interface through which functions and system views call the binder and the deparser above them.

use std::sync::Arc;

use sextant_catalog::{
    CatalogSnapshot, ColumnInfo, PolicyCondition, Relation, RoutineInfo, RuleInfo, TableInfo, ViewInfo,
};
use sextant_expr::{DomainConstraints, EvalCx, Expr};
use sextant_parser::ast::TypeName;
use sextant_session::Column;
use sextant_values::{Datum, SqlError, SqlResult, SqlType};

/// Formatting options for a deparsed definition.
#[derive(Debug, Clone, Copy)]
pub struct Style {
    /// Whether to omit unnecessary parentheses.
    pub pretty: bool,
    /// The line length beyond which a list continues on a new line.
    pub wrap: usize,
}

/// The names that a standalone expression can refer to.
#[derive(Debug, Clone, Copy)]
pub enum DeparseScope<'a> {
    /// The columns of the relation with this OID and name.
    Columns(u32, &'a str, &'a [ColumnInfo]),
    /// `VALUE` in a constraint of a domain over this type.
    Value(SqlType),
}

impl<'a> DeparseScope<'a> {
    /// The scope of an expression that refers to no column.
    pub const NONE: DeparseScope<'a> = DeparseScope::Columns(0, "", &[]);

    pub fn table(table: &'a TableInfo) -> DeparseScope<'a> {
        DeparseScope::Columns(table.oid, &table.name, &table.columns)
    }
}

/// The relation that a view reads, and its column for each of the view's columns that is updatable.
pub type UpdatableColumns = (u32, Vec<Option<usize>>);

/// Binds and deparses stored definitions. `sextant_query` implements this trait.
pub trait DefinitionBinder: Sync {
    /// Deparses the query of a view or materialized view. Returns `None` for other relations.
    fn deparse_view_query(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        relation: &Relation,
        style: Style,
    ) -> SqlResult<Option<String>>;

    /// Returns the CREATE RULE statement of a rule, with a trailing semicolon.
    fn deparse_rule(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        of: &RuleInfo,
        name: &str,
        pretty: bool,
    ) -> SqlResult<String>;

    /// Returns a function's `RETURN` or `BEGIN ATOMIC` body, or `None` if the body is stored as a string.
    fn deparse_body(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        routine: &RoutineInfo,
    ) -> SqlResult<Option<String>>;

    /// Deparses an expression that is stored in the catalog.
    fn deparse_expression(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        over: DeparseScope<'_>,
        text: &str,
        pretty: bool,
    ) -> SqlResult<String>;

    /// Deparses an index key expression. It is parenthesized unless it looks like a function call.
    fn deparse_index_key(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        over: DeparseScope<'_>,
        text: &str,
        pretty: bool,
    ) -> SqlResult<String>;

    /// Deparses the default of a domain or parameter of type `ty`.
    fn deparse_value(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        text: &str,
        ty: SqlType,
    ) -> SqlResult<String>;

    /// Deparses the WHEN condition of a trigger on `relation`.
    fn deparse_trigger_condition(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        relation: &Relation,
        text: &str,
        pretty: bool,
    ) -> SqlResult<String>;

    /// Deparses the condition of a row security policy.
    fn deparse_policy(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        table: &Arc<TableInfo>,
        condition: &PolicyCondition,
        pretty: bool,
    ) -> SqlResult<String>;

    /// Deparses a constant, with a cast if its type would otherwise be ambiguous.
    fn deparse_constant(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        value: &Datum,
        ty: SqlType,
    ) -> String;

    /// Resolves a type name. Also returns the domain constraints that input of the type must satisfy.
    fn input_type(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        name: &TypeName,
    ) -> SqlResult<(SqlType, Option<Arc<DomainConstraints>>)>;

    /// Returns `None` unless the view is automatically updatable.
    fn updatable_columns(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        view: &Arc<ViewInfo>,
    ) -> SqlResult<Option<UpdatableColumns>>;

    /// Returns a view's columns, each with the column of a table or view that it shows.
    fn view_column_origins(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        view: &Arc<ViewInfo>,
    ) -> Vec<Column>;

    /// Binds the stored condition of a CHECK constraint.
    fn bind_check(
        &self,
        cx: &EvalCx<'_>,
        catalog: &Arc<CatalogSnapshot>,
        table: &TableInfo,
        text: &str,
    ) -> SqlResult<Expr>;
}

/// Returns the binder of the query layer with which a catalog was opened.
pub fn binder_of(catalog: &CatalogSnapshot) -> SqlResult<&'static dyn DefinitionBinder> {
    let binder = catalog.query_layer()?.definition_binder().downcast_ref::<&dyn DefinitionBinder>();
    binder.copied().ok_or_else(|| SqlError::internal("the catalog was opened without a binder"))
}
