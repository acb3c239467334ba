//! Records what the names and literals of a definition resolve to during binding. [`crate::deparse`] uses these annotations to
//! print the definition.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::Arc;

use sextant_catalog::ViewInfo;
use sextant_catalog::stored_expr::ExprExpansions;
use sextant_expr::Expr;
use sextant_parser::ast;
use sextant_parser::ast::{FromItem, JoinCondition, SourcePosition};
use sextant_session::Variables;
use sextant_values::{Collation, Datum, SqlResult, SqlType};

use super::column_aliases::{AliasList, ColumnOrigin};
use super::locking::is_hidden;
use super::operands::NodeKey;
use super::user_cast::OpenCast;
use super::{Binder, ResolvedType, Scope, TypedExpr};

/// Annotations for deparsing, each keyed by the position of the node's main token in the definition's text.
#[derive(Debug, Default)]
pub(crate) struct DeparseNotes {
    /// The type of the first column of each subquery in an expression.
    pub(crate) subquery_types: HashMap<u32, SqlType>,
    /// The types of expressions, before coercion, by [`type_key`].
    pub(crate) types: HashMap<(u32, usize), SqlType>,
    /// The value and type that each untyped literal was resolved to.
    pub(crate) literals: HashMap<u32, (Datum, SqlType)>,
    /// The OID of the type that each row constructor was coerced to, by the constructor's start position.
    pub(crate) constructed_rows: HashMap<u32, u32>,
    /// The type conversions whose meaning CREATE CAST or DROP CAST could change, because the definition does
    /// not record which cast they use.
    pub(super) open_casts: Vec<OpenCast>,
    /// The operands of `||` that a user-defined cast converts to text.
    pub(super) cast_operands: Vec<NodeKey>,
    /// The arguments of user-defined routines that have another collation inside the routine: each with the type that it must be
    /// cast to first if it is an untyped literal, and that collation.
    pub(super) collated_arguments: Vec<(NodeKey, Option<SqlType>, Collation)>,
    /// The fields that each whole row, `t.*` or `(row).*` stands for.
    pub(super) row_fields: ExprExpansions,
    /// The column alias lists, by the position of the FROM item and the alias.
    pub(super) alias_lists: HashMap<(u32, String), AliasList>,
    /// The column of a relation or composite type that each column reference reads, or `None` if it reads a subquery's column.
    pub(super) column_uses: HashMap<u32, Option<ColumnOrigin>>,
    /// The columns that the text cannot list by name: those in the whole row of a join or of functions, and those of a `*`
    /// with duplicate names.
    pub(super) unlisted_columns: Vec<ColumnOrigin>,
    /// The origin of the column that was resolved last.
    pub(super) last_origin: Option<ColumnOrigin>,
    /// For each assignment to a field of a composite column, the column's name and the OID of the row type
    /// that has the field.
    pub(crate) assigned_fields: Vec<(String, u32)>,
    /// Whether the definition has recorded the names of its columns, as a view has.
    pub(super) has_recorded_names: bool,
    /// The USING clause that each NATURAL join stands for.
    pub(super) natural_joins: HashMap<u32, JoinCondition>,
    /// The calls that are written as `row.name`: the name, the OID of the row's type, and that of the routine unless it is built in.
    pub(crate) row_calls: Vec<(String, u32, Option<u32>)>,
    /// The current name of each renamed field, by the OID of its row type and its name in the definition.
    pub(crate) renamed_fields: HashMap<(u32, String), String>,
    /// The OID of each named collation.
    pub(crate) collations: HashMap<u32, u32>,
    /// The OID of each named relation. CTE references have no entry.
    pub(crate) relations: HashMap<u32, u32>,
    /// The positions of the functions in FROM whose names stand for a scalar value.
    pub(crate) scalar_functions: Vec<u32>,
    /// The OID of the relation for each qualifier `schema.table` whose table name is shadowed by an inner
    /// query level.
    pub(crate) shadowed_tables: HashMap<Vec<String>, u32>,
    /// The OID of the index that each ON CONFLICT ON CONSTRAINT names.
    pub(super) arbiters: HashMap<u32, u32>,
    /// The OID of each user-defined routine that is called.
    pub(crate) routines: HashMap<u32, u32>,
    /// The type that each type name resolves to.
    pub(crate) declared: HashMap<u32, ResolvedType>,
    /// The columns of each FROM item, under the names that the definition uses. A dropped column has no name.
    pub(crate) columns: HashMap<u32, Vec<(String, SqlType)>>,
    /// The column names that the definition recorded for each relation, by its OID.
    pub(crate) recorded_columns: HashMap<u32, Vec<String>>,
    /// The field names that each `(row).*` expands to.
    pub(crate) fields: HashMap<u32, Vec<String>>,
    /// The FROM item that each unqualified column belongs to.
    pub(crate) owners: HashMap<u32, String>,
    /// The FROM item and name of the column that was resolved last.
    pub(crate) last_column: Option<(String, String)>,
    /// The FROM item and name of each column that a `*` expands to.
    pub(crate) stars: HashMap<u32, Vec<(String, String)>>,
    /// Each `(row).field`: the position of the row, the field's name and the OID of the row's type.
    pub(crate) selections: Vec<(u32, String, u32)>,
}

/// Returns the position of an expression, and how many subscripts and field selections share that position with their operand.
pub(crate) fn type_key(expr: &ast::Expr) -> (u32, usize) {
    let operands = std::iter::successors(Some(expr), |expr| match &expr.kind {
        ast::ExprKind::Subscript { arg, .. }
        | ast::ExprKind::Field { arg, .. }
        | ast::ExprKind::AllFields(arg) => Some(&**arg),
        _ => None,
    });
    (expr.at.0, operands.count() - 1)
}

/// Returns the position of a FROM item in the text.
pub(crate) fn from_item_position(item: &FromItem) -> SourcePosition {
    match item {
        FromItem::Table { relation, .. } => relation.name.at,
        FromItem::Function { functions, .. } => {
            functions.first().map_or(SourcePosition(0), |(function, _)| function.at)
        }
        FromItem::Query { at, .. } | FromItem::Join { at, .. } => *at,
        FromItem::XmlTable(table) => table.rows.at,
    }
}

impl Binder<'_> {
    /// Calls `f` to record an annotation, if annotations are being collected.
    pub(super) fn note_in(&self, f: impl FnOnce(&mut DeparseNotes)) {
        if let Some(notes) = &self.notes {
            f(&mut notes.borrow_mut());
        }
    }

    pub(super) fn note_literal(&self, at: Option<SourcePosition>, settled: &TypedExpr) {
        if let (Some(at), Expr::Const(value)) = (at, &settled.expr) {
            self.note_in(|notes| {
                notes.literals.insert(at.0, (value.clone(), settled.ty));
            });
        }
    }

    pub(super) fn note_columns(&self, item: &FromItem, scope: &Scope) {
        self.note_in(|notes| {
            let columns = scope.columns.iter().filter(|column| !is_hidden(column));
            let columns = columns.map(|column| (column.name.clone(), column.ty)).collect();
            notes.columns.insert(from_item_position(item).0, columns);
        });
    }

    /// Runs `f` and returns the annotations that it collected.
    pub(super) fn noting<T>(
        &mut self,
        f: impl FnOnce(&mut Self) -> SqlResult<T>,
    ) -> (SqlResult<T>, DeparseNotes) {
        let outer = self.notes.replace(RefCell::default());
        // The definition will not run, so row-level security does not apply.
        let describe_only = std::mem::replace(&mut self.describe_only, true);
        let bound = f(self);
        self.describe_only = describe_only;
        self.note_in(|notes| notes.has_recorded_names = self.recorded_references().is_some());
        let notes = std::mem::replace(&mut self.notes, outer);
        (bound, notes.map(RefCell::into_inner).unwrap_or_default())
    }

    /// Returns the annotations of a view's query. `query` is a copy of that query with text positions.
    pub(crate) fn notes_of_view(
        &mut self,
        view: &Arc<ViewInfo>,
        query: &ast::Query,
    ) -> SqlResult<DeparseNotes> {
        self.inside_view(view, |binder| {
            let (bound, notes) = binder.noting(|binder| binder.bind_query(query));
            bound.map(|_| notes)
        })
    }

    /// Returns the annotations of a rule's action. Binding errors are ignored, because the action's target may have rules of its
    /// own.
    pub(crate) fn notes_of_action(mut self, action: &ast::Statement, rows: Arc<Variables>) -> DeparseNotes {
        self.variables = Some(rows);
        self.noting(|binder| binder.action(action)).1
    }

    /// Returns the annotations of a rule's condition.
    pub(crate) fn notes_of_condition(mut self, condition: &ast::Expr, rows: Arc<Variables>) -> DeparseNotes {
        self.variables = Some(rows);
        self.noting(|binder| binder.expr(condition, &Scope::default())).1
    }

    /// Returns the annotations of an expression over `scope`.
    pub(crate) fn notes_of_expression(&mut self, expr: &ast::Expr, scope: &Scope) -> SqlResult<DeparseNotes> {
        let (bound, notes) = self.noting(|binder| binder.expr(expr, scope));
        bound.map(|_| notes)
    }
}
