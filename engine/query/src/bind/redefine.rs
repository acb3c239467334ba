//! Rewrites the text of stored definitions. Each definition is bound in its own context to find the parts to change, so a string that
//! is merely spelled like an enum label is left alone. A definition that cannot be bound is not changed.

use std::sync::Arc;

use sextant_catalog::stored_expr::{self, BinderResolutions, body_statement_text, split_body_statement};
use sextant_catalog::{CastInfo, CatalogSnapshot, PolicyCondition, TableInfo, ViewDefinition, ViewInfo};
use sextant_parser::ast::{Expr, ExprKind, Literal, Query, QueryBody, SourcePosition, Statement};
use sextant_parser::{Node, walk_expression, walk_query, walk_statement};
use sextant_values::{
    Array, Datum, EnumLabel, FormatContext, RowShape, SqlError, SqlResult, SqlType, oids, to_text,
};

use super::{Binder, DeparseNotes, Variables};
use crate::{OpenDatabase, SessionContext};

/// A change to make in every stored definition that it concerns.
#[derive(Clone)]
pub enum DefinitionEdit {
    /// Renames an enum label in literals. `label` has the new name.
    RenameLabel { old_name: String, label: Arc<EnumLabel> },
    /// Renames a field of the composite type whose values have the OID `row_type`.
    RenameField { row_type: u32, old_name: String, new_name: String },
    /// Adapts the row constructors and literals of a composite type that gains or loses fields. `sources` has the old position of
    /// each new field, or `None` for an added one.
    MoveFields { row_type: u32, sources: Vec<Option<usize>> },
    /// Changes nothing, but reports a definition as changed if it casts a row to this type without listing the fields, as in `ROW(t.*)`.
    FindUnlistedRows { row_type: u32 },
    /// Spells out the present meaning of the explicit casts between two types, before a user-defined cast is created or dropped.
    PinCast { from: SqlType, to: SqlType },
    /// Binds the names that release 0.2.0 stored unresolved.
    BindNames,
}

/// Applies an edit to single definitions. Each method returns `None` if the edit does not change the definition.
#[derive(Clone)]
pub struct Redefinition<'a> {
    pub db: &'a OpenDatabase,
    pub ctx: SessionContext,
    /// The catalog before the edit.
    pub before: Arc<CatalogSnapshot>,
    pub edit: DefinitionEdit,
}

impl<'a> Redefinition<'a> {
    /// Returns a copy for the definitions in a schema, which looks unresolved names up in that schema first.
    #[must_use]
    pub fn in_schema(&self, namespace: u32) -> Redefinition<'a> {
        let mut copy = self.clone();
        if let (DefinitionEdit::BindNames, Some(schema)) = (&self.edit, self.before.namespace_name(namespace))
        {
            copy.ctx.update_session_info(|session| session.search_path.insert(0, schema.to_owned()));
        }
        copy
    }

    /// Edits a stored expression, which `bind` binds in its context.
    pub fn in_expression<T>(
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
        let mut is_changed = false;
        walk_expression(&mut expr, &mut |node| is_changed |= self.rewrite(node, &notes));
        is_changed.then(|| expr.to_string())
    }

    /// Edits a statement of a SQL-standard function body.
    pub fn in_body_statement(&self, text: &str, arguments: &dyn Fn() -> Arc<Variables>) -> Option<String> {
        let (sql, references) = split_body_statement(text);
        let is_bound = sql.len() < text.len();
        if let DefinitionEdit::BindNames = self.edit {
            let statement = (!is_bound).then(|| stored_expr::parse_stored_statement(sql).ok())??;
            let bound = self.binder(sql)?.bind_body_statement(&statement, arguments());
            let warn = |error: &SqlError| {
                let message = "cannot bind a function body of release 0.2.0; create the function again";
                tracing::warn!(statement = ?sql, error = ?error.message, "{message}");
            };
            return bound.inspect_err(warn).ok();
        }
        // A bound body keeps the field names of its creation.
        if is_bound && matches!(self.edit, DefinitionEdit::RenameField { .. }) {
            return None;
        }
        let statement = self.renamed_statement(sql, arguments)?;
        Some(if is_bound { body_statement_text(&statement, &references) } else { statement.to_string() })
    }

    /// Edits an action of a rule.
    pub fn in_rule_action(&self, text: &str, rows: &Arc<Variables>) -> Option<String> {
        if !matches!(self.edit, DefinitionEdit::BindNames) {
            return self.renamed_statement(text, &|| rows.clone()).map(|statement| statement.to_string());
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

    fn renamed_statement(&self, text: &str, variables: &dyn Fn() -> Arc<Variables>) -> Option<Statement> {
        let binder = self.may_concern(text).then(|| self.binder(text))??;
        let mut statement = stored_expr::parse_stored_statement(text).ok()?;
        let notes = binder.notes_of_action(&statement, variables());
        let mut is_changed = false;
        walk_statement(&mut statement, &mut |node| is_changed |= self.rewrite(node, &notes));
        is_changed.then_some(statement)
    }

    /// Edits a rule's condition.
    pub fn in_rule_condition(&self, text: &str, rows: Arc<Variables>) -> Option<String> {
        self.in_expression(text, |binder, expr| {
            binder.variables = Some(rows);
            binder.expr(expr, &super::Scope::default())
        })
    }

    /// Edits the query of a view or materialized view.
    pub fn in_view(&self, view: &Arc<ViewInfo>) -> Option<Arc<ViewDefinition>> {
        self.in_definition(&view.definition, |binder, query| binder.notes_of_view(view, query).ok())
    }

    /// Edits a policy's condition.
    pub fn in_policy(&self, table: &Arc<TableInfo>, condition: &PolicyCondition) -> Option<PolicyCondition> {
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
        // Every release has recorded the names in these definitions.
        let is_concerned =
            !matches!(self.edit, DefinitionEdit::RenameField { .. } | DefinitionEdit::BindNames)
                && self.may_concern(definition.text());
        let mut binder = is_concerned.then(|| self.binder(definition.text()))??;
        let mut query = stored_expr::parse_stored_query(definition.text()).ok()?;
        let notes = bind(&mut binder, &query)?;
        let mut is_changed = false;
        walk_query(&mut query, &mut |node| is_changed |= self.rewrite(node, &notes));
        is_changed.then(|| ViewDefinition::new(&query, definition.references().to_vec()).ok())?.map(Arc::new)
    }

    /// Whether the edit may change a text. This test avoids parsing most definitions.
    fn may_concern(&self, text: &str) -> bool {
        match &self.edit {
            // Quoting never splits a run of letters and digits.
            DefinitionEdit::RenameLabel { old_name, .. } | DefinitionEdit::RenameField { old_name, .. } => {
                old_name.split(|c: char| !c.is_alphanumeric()).all(|part| text.contains(part))
            }
            DefinitionEdit::MoveFields { .. } => text.contains(['(', '{']),
            DefinitionEdit::FindUnlistedRows { .. } => true,
            DefinitionEdit::PinCast { .. } => text.contains("::") || text.contains("CAST("),
            DefinitionEdit::BindNames => {
                let is_routine = |word: &str| !self.before.routines_named(word).is_empty();
                text.split([' ', '(', ')', ',', '.', '[', '"']).chain(text.split('"')).any(is_routine)
            }
        }
    }

    fn binder<'s>(&'s self, text: &'s str) -> Option<Binder<'s>> {
        let mut binder = Binder::new(self.db, &self.ctx, self.before.clone(), &[]).ok()?.with_source(text);
        binder.spellings = Some(BinderResolutions::default());
        Some(binder)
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
            DefinitionEdit::MoveFields { row_type, sources } if matches!(expr.kind, ExprKind::Row { .. }) => {
                notes.constructed_rows.get(&expr.start_position().0) == Some(row_type)
                    && move_fields(expr, sources)
            }
            DefinitionEdit::FindUnlistedRows { row_type } => {
                let is_unlisted = match &expr.kind {
                    ExprKind::Row { fields, .. } => fields.iter().any(is_star),
                    // The rows of a trigger or rule follow their table.
                    ExprKind::Column(names) | ExprKind::Star(names) => {
                        !matches!(&names[..], [name] if name == "new" || name == "old")
                    }
                    _ => false,
                };
                is_unlisted && notes.constructed_rows.get(&expr.start_position().0) == Some(row_type)
            }
            DefinitionEdit::PinCast { from, to } => {
                let ExprKind::Cast { arg, ty } = &mut expr.kind else { return false };
                notes.open_casts.get(&ty.name.at.0) == Some(&(from.oid, to.oid))
                    && self.pin_cast(arg, *from, *to).is_some()
            }
            _ => {
                let ExprKind::Literal(Literal::String(text)) = &mut expr.kind else { return false };
                let Some((value, ty)) = notes.literals.get(&expr.at.0) else { return false };
                let Some(value) = self.in_value(value) else { return false };
                *text = to_text(&value, *ty, &FormatContext::default());
                true
            }
        }
    }

    /// Wraps the argument of a cast, so that the result no longer depends on a cast from `from` to `to`. The wrapper is a call of the
    /// cast's function, or else a cast to a third type that is a string.
    fn pin_cast(&self, arg: &mut Expr, from: SqlType, to: SqlType) -> Option<()> {
        let has_string = from.is_string() || to.is_string();
        let wrapper = match self.before.cast(from.oid, to.oid).and_then(|routine| routine.cast()) {
            Some(CastInfo { call: Some(call), .. }) => call,
            // A cast through text keeps working without the user-defined cast if one side is a string.
            cast if cast.is_some() == has_string => return None,
            _ => {
                let is_plain = |via: u32| {
                    ![from.oid, to.oid].contains(&via)
                        && self.before.cast(from.oid, via).is_none()
                        && self.before.cast(via, to.oid).is_none()
                };
                let strings =
                    [(oids::TEXT, "$1::text"), (oids::VARCHAR, "$1::varchar"), (oids::BPCHAR, "$1::bpchar")];
                strings.into_iter().find(|(via, _)| is_plain(*via))?.1
            }
        };
        let mut wrapper = stored_expr::parse_stored_expression(wrapper).ok()?;
        match &mut wrapper.kind {
            ExprKind::Call(call) => call.args.first_mut()?.value = arg.clone(),
            ExprKind::Cast { arg: inner, ty } => (**inner, ty.name.at) = (arg.clone(), UNNOTED),
            _ => return None,
        }
        *arg = wrapper;
        Some(())
    }

    /// Returns the value with the label replaced or the fields moved, or `None` if the edit does not change it.
    pub fn in_value(&self, value: &Datum) -> Option<Datum> {
        let in_all = |values: &[Datum]| {
            let renamed: Vec<Option<Datum>> = values.iter().map(|value| self.in_value(value)).collect();
            let is_changed = renamed.iter().any(Option::is_some);
            is_changed.then(|| {
                renamed.into_iter().zip(values).map(|(new, old)| new.unwrap_or_else(|| old.clone())).collect()
            })
        };
        match (value, &self.edit) {
            (Datum::Enum(label), DefinitionEdit::RenameLabel { label: new, .. }) if label.oid == new.oid => {
                Some(Datum::Enum(new.clone()))
            }
            (Datum::Record(record), DefinitionEdit::MoveFields { row_type, sources })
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

/// The position of a node that an edit has added, for which there are no notes.
const UNNOTED: SourcePosition = SourcePosition(u32::MAX);

fn is_star(field: &Expr) -> bool {
    matches!(field.kind, ExprKind::Star(_) | ExprKind::AllFields(_))
}

/// Rearranges the fields of a row constructor. Returns false for one with a `*`, whose fields are not written out.
fn move_fields(row: &mut Expr, sources: &[Option<usize>]) -> bool {
    let ExprKind::Row { fields, explicit } = &mut row.kind else { return false };
    if fields.iter().any(is_star) {
        return false;
    }
    let null = Expr { kind: ExprKind::Literal(Literal::Null), at: UNNOTED };
    *fields =
        sources.iter().map(|source| source.and_then(|n| fields.get(n)).unwrap_or(&null).clone()).collect();
    *explicit |= fields.len() < 2;
    true
}
