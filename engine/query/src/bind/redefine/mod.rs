//! Rewrites the text of stored definitions. Each definition is bound in its own context to find the parts to change, so a string that
//! is merely spelled like an enum label is left alone. A definition that cannot be bound is not changed.

mod column_names;
mod move_fields;
mod pin_casts;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use sextant_catalog::stored_expr::{self, BinderResolutions, body_statement_text, split_body_statement};
use sextant_catalog::{CatalogSnapshot, PolicyCondition, TableInfo, ViewDefinition, ViewInfo};
use sextant_parser::ast::{ConflictTarget, Expr, ExprKind, Literal, Query, QueryBody, Statement};
use sextant_parser::{Node, TokenClass, Walk, truncate_identifier};
use sextant_session::{OpenDatabase, SessionContext, Variables};
use sextant_values::cast::Context;
use sextant_values::{
    Array, Datum, EnumLabel, FormatContext, RowShape, SqlError, SqlResult, SqlType, to_text,
};

use super::{Binder, DeparseNotes};

/// A change to apply to every stored definition that it affects.
#[derive(Clone)]
pub enum DefinitionEdit {
    /// Renames an enum label in literals. `label` has the new name.
    RenameLabel { old_name: String, label: Arc<EnumLabel> },
    /// Renames a column of the relation or composite type whose rows have the OID `row_type`.
    RenameField { row_type: u32, old_name: String, new_name: String },
    /// Renames the constraint of an index in ON CONFLICT ON CONSTRAINT.
    RenameArbiter { index: u32, new_name: String },
    /// Adapts the row constructors, literals and column alias lists of a relation or composite type that gains or loses fields. `sources`
    /// has the old position of each new field, or `None` for an added one. `new_columns` has the names of a relation's added columns.
    MoveFields { row_type: u32, sources: Vec<Option<usize>>, new_columns: Vec<String> },
    /// Rewrites type conversions so that they keep their meaning when these user-defined casts are created or
    /// dropped. Each cast is given by the OIDs of its source and target type, and its context.
    PinCasts(Vec<(u32, u32, Context)>),
    /// Binds the names that release 0.2.0 stored unresolved.
    BindNames,
}

/// Applies an edit to single definitions. Each method returns `None` if the edit does not change the definition.
#[derive(Clone)]
pub struct DefinitionEditor<'a> {
    pub db: &'a OpenDatabase,
    pub ctx: SessionContext,
    /// The catalog before the edit.
    pub catalog_before_edit: Arc<CatalogSnapshot>,
    pub edit: DefinitionEdit,
    /// Whether the attributes that the edit drops from a composite type keep their numbers, as they do from format 26.
    pub keeps_attribute_numbers: bool,
    /// Whether the edit failed to rewrite a definition. Such a definition is reported as changed.
    has_failed: Arc<AtomicBool>,
}

impl<'a> DefinitionEditor<'a> {
    pub fn new(
        db: &'a OpenDatabase,
        ctx: &SessionContext,
        before: Arc<CatalogSnapshot>,
        edit: DefinitionEdit,
    ) -> DefinitionEditor<'a> {
        DefinitionEditor {
            db,
            ctx: ctx.clone(),
            catalog_before_edit: before,
            edit,
            keeps_attribute_numbers: false,
            has_failed: Arc::default(),
        }
    }

    /// Fails with 0A000 if the last edit could not preserve the definition's meaning. `name` is the
    /// definition's name, for the message.
    pub fn check_edit_succeeded(&self, name: &str) -> SqlResult<()> {
        if !self.has_failed.swap(false, Ordering::Relaxed) {
            return Ok(());
        }
        let (message, hint) = match self.edit {
            _ if self.names_columns() => (
                format!(
                    "cannot add or rename the column because it would change a whole-row reference in \"{name}\""
                ),
                "Drop that object first, and create it again afterwards.",
            ),
            DefinitionEdit::PinCasts(_) => (
                format!("cannot create or drop the cast because it would change a conversion in \"{name}\""),
                "Drop that object first, and create it again afterwards.",
            ),
            _ => (
                format!(
                    "cannot drop the field because \"{name}\" casts a row with duplicate column names to its type"
                ),
                "List the fields in that object's ROW(...), or drop the object and create it again afterwards.",
            ),
        };
        Err(SqlError::new(sextant_values::sqlstate::FEATURE_NOT_SUPPORTED, message).hint(hint))
    }

    /// Records that the current definition cannot be adapted. Returns true, so that the caller treats it as
    /// changed.
    fn fail(&self) -> bool {
        self.has_failed.store(true, Ordering::Relaxed);
        true
    }

    /// Returns a copy of this editor that looks up unresolved names in `namespace` first.
    #[must_use]
    pub fn in_schema(&self, namespace: u32) -> DefinitionEditor<'a> {
        let mut copy = self.clone();
        if let (DefinitionEdit::BindNames, Some(schema)) =
            (&self.edit, self.catalog_before_edit.namespace_name(namespace))
        {
            copy.ctx.update_session_info(|session| session.search_path.insert(0, schema.to_owned()));
        }
        copy
    }

    /// Edits a stored expression, which `bind` binds in its context.
    pub fn edit_expression<T>(
        &self,
        text: &str,
        bind: impl FnOnce(&mut Binder<'_>, &Expr) -> SqlResult<T>,
    ) -> Option<String> {
        let mut binder = self.may_concern(text).then(|| self.binder(text))??;
        let mut expr = stored_expr::parse_stored_expression(text).ok()?;
        let (bound, notes) = binder.noting(|binder| bind(binder, &expr));
        if let DefinitionEdit::BindNames = self.edit {
            return bound
                .and_then(|_| binder.stored_expr_text(&expr))
                .ok()
                .filter(|new| *new != expr.to_string());
        }
        self.apply(&mut expr, &notes).then(|| expr.to_string())
    }

    /// Edits a statement of a SQL-standard function body.
    pub fn edit_body_statement(&self, text: &str, arguments: &dyn Fn() -> Arc<Variables>) -> Option<String> {
        let (sql, mut references) = split_body_statement(text);
        let is_bound = sql.len() < text.len();
        if let DefinitionEdit::BindNames = self.edit {
            let statement = (!is_bound).then(|| stored_expr::parse_stored_statement(sql).ok())??;
            let mut binder = self.binder(sql)?;
            binder.is_legacy_body = true;
            let bound = binder.bind_body_statement(&statement, arguments());
            let warn = |error: &SqlError| {
                let message = "cannot resolve names in a function from release 0.2.0; recreate the function";
                tracing::warn!(statement = ?sql, error = ?error.message, "{message}");
            };
            return bound.inspect_err(warn).ok();
        }
        // A body with recorded references uses the field names from its creation, so a rename does not affect
        // it.
        if is_bound && matches!(self.edit, DefinitionEdit::RenameField { .. }) {
            return None;
        }
        let statement = match (self.edited_statement(sql, arguments), self.move_references(&mut references)) {
            (Some(statement), _) => statement,
            (None, true) => stored_expr::parse_stored_statement(sql).ok()?,
            (None, false) => return None,
        };
        Some(if is_bound { body_statement_text(&statement, &references) } else { statement.to_string() })
    }

    /// Edits an action of a rule.
    pub fn edit_rule_action(&self, text: &str, rows: &Arc<Variables>) -> Option<String> {
        if !matches!(self.edit, DefinitionEdit::BindNames) {
            return self.edited_statement(text, &|| rows.clone()).map(|statement| statement.to_string());
        }
        let mut binder = self.may_concern(text).then(|| self.binder(text))??;
        let action = stored_expr::parse_stored_statement(text).ok()?;
        binder.variables = Some(rows.clone());
        binder
            .action(&action)
            .and_then(|()| binder.stored_statement_text(&action))
            .ok()
            .filter(|new| *new != action.to_string())
    }

    fn edited_statement(&self, text: &str, variables: &dyn Fn() -> Arc<Variables>) -> Option<Statement> {
        let binder = self.may_concern(text).then(|| self.binder(text))??;
        let mut statement = stored_expr::parse_stored_statement(text).ok()?;
        let notes = binder.notes_of_action(&statement, variables());
        if let DefinitionEdit::RenameArbiter { index, new_name } = &self.edit {
            return rename_arbiter(&mut statement, &notes, *index, new_name).then_some(statement);
        }
        (self.apply(&mut statement, &notes) | self.rename_targets(&mut statement, &notes))
            .then_some(statement)
    }

    /// Edits a rule's condition.
    pub fn edit_rule_condition(&self, text: &str, rows: Arc<Variables>) -> Option<String> {
        self.edit_expression(text, |binder, expr| {
            binder.variables = Some(rows);
            binder.expr(expr, &super::Scope::default())
        })
    }

    /// Edits the query of a view or materialized view.
    pub fn edit_view(&self, view: &Arc<ViewInfo>) -> Option<Arc<ViewDefinition>> {
        self.in_definition(&view.definition, |binder, query| binder.notes_of_view(view, query).ok())
    }

    /// Edits a policy's condition.
    pub fn edit_policy(
        &self,
        table: &Arc<TableInfo>,
        condition: &PolicyCondition,
    ) -> Option<PolicyCondition> {
        let definition = self.in_definition(&condition.definition, |binder, query| {
            let QueryBody::Select(select) = &query.body else { return None };
            Some(binder.notes_of_policy(table, condition, &select.targets.first()?.value).ok()?.0)
        })?;
        Some(Arc::new(ViewInfo { definition, ..ViewInfo::clone(condition) }))
    }

    fn in_definition(
        &self,
        definition: &ViewDefinition,
        bind: impl FnOnce(&mut Binder<'_>, &Query) -> Option<DeparseNotes>,
    ) -> Option<Arc<ViewDefinition>> {
        // Views and policies have always recorded what their names resolved to, so `RenameField` and
        // `BindNames` do not affect them.
        let is_concerned =
            !matches!(self.edit, DefinitionEdit::RenameField { .. } | DefinitionEdit::BindNames)
                && self.may_concern(definition.text());
        let mut references = definition.references().to_vec();
        let is_moved = self.move_references(&mut references);
        let mut query =
            (is_concerned || is_moved).then(|| stored_expr::parse_stored_query(definition.text()).ok())??;
        let notes = self.binder(definition.text()).and_then(|mut binder| bind(&mut binder, &query));
        let is_changed = notes.is_some_and(|notes| self.apply(&mut query, &notes)) || is_moved;
        // Print and reparse the query, because the edited tree may differ in shape from what the parser
        // builds.
        let query = is_changed.then(|| stored_expr::parse_stored_query(&query.to_string()).ok())??;
        ViewDefinition::new(&query, references).ok().map(Arc::new)
    }

    /// Whether the edit may change a text. This test avoids parsing most definitions.
    fn may_concern(&self, text: &str) -> bool {
        // Search for each alphanumeric part of the name, because quoting may escape the characters between
        // the parts.
        let has = |name: &String| name.split(|c: char| !c.is_alphanumeric()).all(|part| text.contains(part));
        let has_word = |words: &[&str]| {
            sextant_parser::has_token(text, |token| words.iter().any(|word| token.is_name(word)))
        };
        match &self.edit {
            DefinitionEdit::RenameLabel { old_name, .. } => has(old_name),
            DefinitionEdit::RenameField { old_name, new_name, .. } => {
                // A whole row of a FROM item has the column without naming it.
                has(old_name) || has(new_name) || has_word(&["from", "using"])
            }
            DefinitionEdit::MoveFields { new_columns, .. } => {
                text.contains(['(', '{', ':']) || new_columns.iter().any(has) || has_word(&["natural"])
            }
            DefinitionEdit::RenameArbiter { .. } => has_word(&["constraint"]),
            DefinitionEdit::PinCasts(_) => true,
            DefinitionEdit::BindNames => {
                let is_routine = |word: &str| !self.catalog_before_edit.routines_named(word).is_empty();
                let is_wanted = |name: &str| name == "select" || is_routine(truncate_identifier(name));
                sextant_parser::has_token(text, |token| match token.class {
                    TokenClass::Word if is_wanted(&token.value.to_ascii_lowercase()) => true,
                    TokenClass::QuotedName if is_wanted(&token.value) => true,
                    // An operator is a routine whose name is its symbol.
                    _ => is_routine(&text[token.range.clone()]),
                })
            }
        }
    }

    fn binder<'s>(&'s self, text: &'s str) -> Option<Binder<'s>> {
        let mut binder =
            Binder::new(self.db, &self.ctx, self.catalog_before_edit.clone(), &[]).ok()?.with_source(text);
        (binder.resolutions, binder.describe_only) = (Some(BinderResolutions::default()), true);
        Some(binder)
    }

    /// Applies the edit to a tree that has been bound. Returns whether it changed.
    fn apply(&self, tree: &mut dyn Walk, notes: &DeparseNotes) -> bool {
        if let DefinitionEdit::PinCasts(casts) = &self.edit {
            return self.pin_casts(tree, notes, casts);
        }
        // An output column must get its alias before the field that gives it its name is renamed.
        let is_rename = matches!(self.edit, DefinitionEdit::RenameField { .. });
        let (mut in_nodes, mut in_clauses) = (is_rename && self.keep_column_names(tree, notes), false);
        tree.walk(&mut |node| in_nodes |= self.rewrite(node, notes), &mut |clause| {
            in_clauses |= self.move_aliases(clause, notes)
        });
        !is_rename && self.keep_column_names(tree, notes) || in_nodes || in_clauses
    }

    /// Applies the edit to one node. Returns whether it changed.
    fn rewrite(&self, node: Node<'_>, notes: &DeparseNotes) -> bool {
        let Node::Expr(expr) = node else { return false };
        match &self.edit {
            DefinitionEdit::RenameField { row_type, old_name, new_name } => {
                let ExprKind::Field { arg, field } = &mut expr.kind else { return false };
                let is_selected =
                    field == old_name && notes.selections.contains(&(arg.at.0, old_name.clone(), *row_type));
                if is_selected {
                    field.clone_from(new_name);
                }
                is_selected
            }
            DefinitionEdit::MoveFields { row_type, sources, .. }
                if matches!(expr.kind, ExprKind::Row { .. } | ExprKind::Column(_) | ExprKind::Star(_)) =>
            {
                notes.constructed_rows.get(&expr.at.0) == Some(row_type)
                    && self.move_row_fields(expr, notes, (*row_type, sources))
            }
            _ => {
                let ExprKind::Literal(Literal::String(text)) = &mut expr.kind else { return false };
                let Some((value, ty)) = notes.literals.get(&expr.at.0) else { return false };
                let Some(value) = self.rewrite_value(value) else { return false };
                *text = to_text(&value, *ty, &FormatContext::default());
                true
            }
        }
    }

    /// Returns the value with the label replaced or the fields moved, or `None` if the edit does not change it.
    pub fn rewrite_value(&self, value: &Datum) -> Option<Datum> {
        let in_all = |values: &[Datum]| {
            let renamed: Vec<Option<Datum>> = values.iter().map(|value| self.rewrite_value(value)).collect();
            let is_changed = renamed.iter().any(Option::is_some);
            is_changed.then(|| {
                renamed.into_iter().zip(values).map(|(new, old)| new.unwrap_or_else(|| old.clone())).collect()
            })
        };
        match (value, &self.edit) {
            (Datum::Enum(label), DefinitionEdit::RenameLabel { label: new, .. }) if label.oid == new.oid => {
                Some(Datum::Enum(new.clone()))
            }
            (Datum::Record(record), DefinitionEdit::MoveFields { row_type, sources, .. })
                if record.shape.ty.oid == *row_type =>
            {
                let field = |source: &Option<usize>| {
                    let old = source
                        .and_then(|n| Some((record.shape.fields.get(n)?.ty, record.values.get(n)?.clone())));
                    old.unwrap_or((SqlType::TEXT, Datum::Null))
                };
                let (types, values): (Vec<SqlType>, Vec<Datum>) = sources.iter().map(field).unzip();
                Some(Datum::record(Arc::new(RowShape::anonymous(&types)), values))
            }
            (Datum::Array(array), _) => {
                Some(Datum::array(Array { items: in_all(&array.items)?, ..Array::clone(array) }))
            }
            (Datum::Record(record), _) => Some(Datum::record(record.shape.clone(), in_all(&record.values)?)),
            _ => None,
        }
    }
}

/// Renames the constraint of an index in a statement and its data-modifying CTEs. Returns whether the statement changed.
fn rename_arbiter(statement: &mut Statement, notes: &DeparseNotes, index: u32, name: &str) -> bool {
    let (with, conflict) = match statement {
        Statement::Insert(insert) => (&mut insert.with, insert.on_conflict.as_mut()),
        Statement::Query(query) => (&mut query.with, None),
        Statement::Update(update) => (&mut update.with, None),
        Statement::Delete(delete) => (&mut delete.with, None),
        Statement::Merge(merge) => (&mut merge.with, None),
        _ => return false,
    };
    let mut is_changed = false;
    if let Some(conflict) = conflict.filter(|conflict| notes.arbiters.get(&conflict.at.0) == Some(&index)) {
        (conflict.target, is_changed) = (Some(ConflictTarget::Constraint(name.to_owned())), true);
    }
    for cte in with.iter_mut().flat_map(|with| &mut with.queries) {
        is_changed |= rename_arbiter(&mut cte.statement, notes, index, name);
    }
    is_changed
}
