//! The interface through which the catalog calls the query layer above it, to bind stored expressions and name built-in objects.

use std::any::Any;
use std::fmt::Debug;
use std::sync::Arc;

use sextant_parser::ast::Query;
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{Datum, PostgresVersion, SqlError, SqlResult, SqlType};

use super::{CatalogSnapshot, ColumnInfo, RoutineInfo, RuleInfo};

/// A built-in view: its OID, schema, name and query.
pub type SystemView = (u32, &'static str, &'static str, &'static str);

/// The name and OID of the schema `information_schema`.
pub const INFORMATION_SCHEMA: (&str, u32) = ("information_schema", 13_210);

/// The lowest OID of the built-in relations that are views.
pub const FIRST_SYSTEM_VIEW_OID: u32 = 12_000;

/// A bound expression that depends on nothing but its input row. The planner downcasts it to its own expression tree.
pub trait RowExpr: Any + Debug + Send + Sync {
    /// Evaluates the expression for one row.
    fn value(&self, row: &[Datum]) -> SqlResult<Datum>;

    /// Returns the [versions of the rules](sextant_values::rule_versions) on which the value depends.
    fn rule_versions(&self) -> Vec<String> {
        Vec::new()
    }
}

/// The result of binding an index expression.
#[derive(Debug)]
pub struct BoundRowExpr {
    pub expr: Box<dyn RowExpr>,
    pub ty: SqlType,
    /// The positions of the columns that the expression reads, ascending.
    pub input_columns: Vec<usize>,
    /// The text that error messages print for this expression when they show an index key.
    pub display_text: String,
    /// The user-defined routines whose bodies are part of `expr`, including those that they call.
    pub embedded_routines: Vec<Arc<RoutineInfo>>,
    /// The schemas of the routines that string bodies call by name.
    pub named_schemas: Vec<u32>,
    /// The OIDs of the functions of extensions that `expr` calls.
    pub extension_functions: Vec<u32>,
    /// Whether `expr` holds the user-defined text search objects, because it may use one.
    pub holds_text_search: bool,
}

/// The names that a stored expression can refer to.
#[derive(Debug, Clone, Copy)]
pub enum ExpressionScope<'a> {
    /// No names, as in a default.
    Empty,
    /// The columns of a relation with this name.
    Row(&'a str, &'a [ColumnInfo]),
    /// The rows OLD and NEW of a trigger on the relation with this OID.
    OldAndNew(u32),
    /// VALUE in a constraint of a domain over this type.
    Value(SqlType),
}

/// The dependencies of stored SQL that only binding reveals.
#[derive(Debug, Default)]
pub struct BoundUses {
    /// The columns and fields, each as the OID of a relation or composite type and a zero-based position.
    pub columns: Vec<(u32, usize)>,
    /// The extensions whose operators are applied to built-in types.
    pub extensions: Vec<&'static crate::Extension>,
}

/// The binder and the built-in objects. The query crate implements this trait and passes it in when it opens a catalog.
pub trait QueryLayer: Debug + Sync {
    /// Binds a stored expression against the columns of `table`. The expression may use the types and routines in the catalog
    /// snapshot `view`, but no other relation.
    fn bind_row_expr(
        &self,
        text: &str,
        table: &str,
        columns: &[ColumnInfo],
        view: &Arc<CatalogSnapshot>,
    ) -> SqlResult<BoundRowExpr>;

    /// Binds a Boolean operator over two values of one type, which are columns 0 and 1 of the input row.
    fn bind_operator(
        &self,
        symbol: &str,
        ty: SqlType,
        view: &Arc<CatalogSnapshot>,
    ) -> SqlResult<Box<dyn RowExpr>>;

    /// Returns what a stored expression uses without naming it.
    fn expression_uses(&self, text: &str, scope: ExpressionScope<'_>, view: &CatalogSnapshot) -> BoundUses;

    /// Returns what the condition and the actions of a rule use, including the columns that they assign.
    fn rule_uses(&self, rule: &RuleInfo, view: &CatalogSnapshot) -> BoundUses;

    /// Returns the result columns of a built-in view's query.
    fn view_columns(&self, query: &Query, view: &Arc<CatalogSnapshot>) -> SqlResult<Vec<ColumnInfo>>;

    /// Returns the built-in views, each after the views that it reads.
    fn system_views(&self) -> Vec<&'static SystemView>;

    /// Returns the name of a built-in relation whose rows are computed, such as `pg_locks`.
    fn relation_name(&self, oid: u32) -> Option<&'static str>;

    /// Returns the names and types of the columns of a built-in relation whose rows are computed.
    fn relation_columns(&self, oid: u32) -> Option<&'static [(&'static str, SqlType)]>;

    /// Returns the OID of a built-in relation whose rows are computed.
    fn relation_oid(&self, schema: Option<&str>, name: &str) -> Option<u32>;

    /// Like [`QueryLayer::relation_columns`], for a version of PostgreSQL.
    fn relation_columns_in(
        &self,
        _: PostgresVersion,
        oid: u32,
    ) -> Option<&'static [(&'static str, SqlType)]> {
        self.relation_columns(oid)
    }

    /// Like [`QueryLayer::relation_oid`], for a version of PostgreSQL.
    fn relation_oid_in(&self, _: PostgresVersion, schema: Option<&str>, name: &str) -> Option<u32> {
        self.relation_oid(schema, name)
    }

    /// Returns the name of a built-in function, quoted if necessary.
    fn function_name(&self, oid: u32) -> Option<String>;

    /// Returns the name and argument types of a built-in function, as `regprocedure` prints them.
    fn function_signature(&self, oid: u32) -> Option<String>;

    /// Returns the OIDs of the built-in functions with this name.
    fn functions_named(&self, name: &str) -> Vec<u32>;

    /// Whether a built-in function is of a later generation than the first.
    fn is_later_function(&self, _oid: u32) -> bool {
        false
    }

    /// Returns the OIDs of the built-in functions that belong to an extension.
    fn functions_of(&self, extension: &crate::Extension) -> Vec<u32>;

    /// Returns a `&'static dyn sextant_functions::DefinitionBinder`, whose type this crate cannot name.
    /// Without one, the SQL functions that print definitions fail.
    fn definition_binder(&self) -> &'static dyn Any {
        &()
    }
}

impl CatalogSnapshot {
    /// Returns the query layer. Fails only for an empty snapshot, which was not loaded from a volume.
    pub fn query_layer(&self) -> SqlResult<&'static dyn QueryLayer> {
        self.query_layer.ok_or_else(|| SqlError::internal("the catalog has not been loaded"))
    }

    /// Returns the name of a built-in relation whose rows are computed.
    pub(crate) fn builtin_relation_name(&self, oid: u32) -> Option<&'static str> {
        self.query_layer?.relation_name(oid)
    }

    /// Returns the schema under which a name is looked up among the system relations. That of the relation's extension stands for none.
    pub fn system_relation_schema<'n>(&self, name: crate::LocalName<'n>) -> Option<&'n str> {
        let is_of_extension = |schema: &str| {
            let own = self.extension_schema(crate::Extension::providing_catalog_object(name.name())?)?;
            Some(self.namespace(schema) == Some(own) && self.find_relation(own, name.name()).is_none())
        };
        name.schema().filter(|schema| is_of_extension(schema) != Some(true))
    }

    /// Looks up the row type of a built-in relation whose rows are computed. With a leading underscore, it is the array type.
    #[must_use]
    pub fn builtin_row_type(&self, schema: Option<&str>, name: &str) -> Option<SqlType> {
        let element = name.strip_prefix('_');
        let relation =
            self.query_layer?.relation_oid_in(self.postgres_version(), schema, element.unwrap_or(name))?;
        let row = SqlType::from_oid_unchecked(relation + ROW_TYPE_OID_OFFSET);
        if element.is_some() { row.array() } else { Some(row) }
    }

    /// Returns the fields of a type from [`CatalogSnapshot::builtin_row_type`], or of its elements. They are PostgreSQL's columns,
    /// even if a stored system table has the same OID.
    #[must_use]
    pub fn builtin_row_fields(&self, ty: SqlType) -> Option<&'static [(&'static str, SqlType)]> {
        let relation = ty.element().unwrap_or(ty).oid.checked_sub(ROW_TYPE_OID_OFFSET);
        let relation = relation.filter(|oid| *oid < crate::FIRST_USER_OID)?;
        self.query_layer?.relation_columns_in(self.postgres_version(), relation)
    }

    /// Fails with 0A000 for a type from [`CatalogSnapshot::builtin_row_type`], whose fields may change in an upgrade.
    pub fn refuse_storing_builtin_rows(&self, ty: SqlType) -> SqlResult<()> {
        match self.builtin_row_fields(ty) {
            Some(_) => Err(SqlError::unsupported("a column or domain with the row type of a system catalog")
                .hint("Store the columns themselves, or the row as jsonb.")),
            None => Ok(()),
        }
    }
}
