//! Rewrites rules and trigger conditions when a column is renamed or added, so that each name still refers to
//! the same column. Unlike views, they do not record the column names that existed at their creation.

use sextant_parser::ast::{
    Alias, Assignment, ColumnTarget, ConflictTarget, Expr, ExprKind, FromItem, IndirectionStep,
    JoinCondition, Query, QueryBody, Statement,
};
use sextant_parser::{Clause, Node, Walk, walk_expression};
use sextant_session::parse::implied_column_name;
use sextant_values::types::ROW_TYPE_OID_OFFSET;

use super::{DefinitionEdit, DefinitionEditor};
use crate::bind::operands::UNNOTED;
use crate::bind::{DeparseNotes, type_key};

/// A column that is being renamed or added.
struct NamedColumn<'e> {
    relation: u32,
    /// The zero-based position, which counts dropped columns.
    column: usize,
    /// The name before a rename, or `None` for a new column.
    old: Option<&'e str>,
    new: &'e str,
}

/// Whether a name was bound as a whole row.
fn is_whole_row(name: &Expr, notes: &DeparseNotes) -> bool {
    matches!(&name.kind, ExprKind::Column(names) if names.len() == 1)
        && !notes.column_uses.contains_key(&name.at.0)
        && notes.types.get(&type_key(name)).is_some_and(|ty| ty.is_row())
}

/// Whether the column needs an alias, because an existing reference could resolve to its new name, or a join
/// matches columns by its old or new name.
fn needs_alias(tree: &mut dyn Walk, notes: &DeparseNotes, named: &NamedColumn<'_>) -> bool {
    let (mut is_bare, mut is_used, mut is_joined, mut has_join_alias) = (false, false, false, false);
    let mut in_node = |node: Node<'_>| {
        if let Node::Expr(expr) = node
            && let ExprKind::Column(names) = &expr.kind
            && names.last().is_some_and(|name| name == named.new)
            && !is_whole_row(expr, notes)
        {
            is_used = true;
            is_bare |= names.len() == 1;
        }
    };
    tree.walk(&mut in_node, &mut |clause| {
        if let Clause::FromItem(FromItem::Join { condition, alias, .. }) = clause {
            has_join_alias |= alias.is_some();
            is_joined |= match condition {
                JoinCondition::Using(names, _) => {
                    names.iter().any(|name| name == named.new || Some(&**name) == named.old)
                }
                JoinCondition::Natural => true,
                JoinCondition::None | JoinCondition::On(_) => false,
            };
        }
    });
    is_bare || is_joined || is_used && has_join_alias
}

impl DefinitionEditor<'_> {
    /// Whether the edit renames or adds a column.
    pub(super) fn names_columns(&self) -> bool {
        !self.named_columns().is_empty()
    }

    /// Returns the columns that the edit renames or adds.
    fn named_columns(&self) -> Vec<NamedColumn<'_>> {
        let (row_type, old, names) = match &self.edit {
            DefinitionEdit::RenameField { row_type, old_name, new_name } => {
                (row_type, Some(&**old_name), std::slice::from_ref(new_name))
            }
            DefinitionEdit::MoveFields { row_type, new_columns, .. } => (row_type, None, &new_columns[..]),
            _ => return Vec::new(),
        };
        let relation = row_type - ROW_TYPE_OID_OFFSET;
        let columns = self.columns_before(relation).unwrap_or_default();
        let first = columns.iter().position(|name| old.is_some() && *name == old).unwrap_or(columns.len());
        names.iter().zip(first..).map(|(new, column)| NamedColumn { relation, column, old, new }).collect()
    }

    /// Returns the column names that a relation or composite type had before the edit, with `None` for
    /// dropped columns.
    pub(super) fn columns_before(&self, owner: u32) -> Option<Vec<Option<&str>>> {
        let columns = match (
            self.catalog_before_edit.relation(owner),
            self.catalog_before_edit.type_info(owner).map(|info| &info.kind),
        ) {
            (Some(relation), _) => relation.columns(),
            (None, Some(sextant_catalog::TypeKind::Composite(fields))) => fields,
            _ => return None,
        };
        Some(columns.iter().map(|column| (!column.dropped).then_some(&*column.name)).collect())
    }

    /// Adapts the column references of a tree. Returns whether it changed.
    pub(super) fn keep_column_names(&self, tree: &mut dyn Walk, notes: &DeparseNotes) -> bool {
        let named = if notes.has_recorded_names { Vec::new() } else { self.named_columns() };
        named.iter().filter(|named| self.keep_column_name(tree, notes, named)).count() > 0
    }

    fn keep_column_name(&self, tree: &mut dyn Walk, notes: &DeparseNotes, named: &NamedColumn<'_>) -> bool {
        let unlisted = || notes.unlisted_columns.iter().filter(|one| one.owner == named.relation);
        // An alias list cannot hide a new column, and only those of tables and views are extended.
        if unlisted().any(|one| {
            named.old.is_none() || one.column == named.column && !notes.relations.contains_key(&one.item)
        }) {
            return self.fail();
        }
        let is_aliased = unlisted().next().is_some() || needs_alias(tree, notes, named);
        let (mut in_nodes, mut in_clauses) = (false, false);
        let mut in_node = |node: Node<'_>| {
            let Node::Expr(expr) = node else { return };
            let is_row = is_whole_row(expr, notes);
            let ExprKind::Column(names) = &mut expr.kind else { return };
            if is_row && names[0] == named.new {
                // A list would expand a bare `t.*` into columns, so wrap it in COALESCE to keep it one value.
                let row = Expr { kind: ExprKind::Star(names.clone()), at: UNNOTED };
                (expr.kind, in_nodes) = (ExprKind::Coalesce(vec![row]), true);
            } else if let Some(name) = names.last_mut().filter(|name| Some(name.as_str()) == named.old)
                && let Some(Some(used)) = notes.column_uses.get(&expr.at.0)
                && (used.owner, used.column) == (named.relation, named.column)
                && !(is_aliased && notes.relations.contains_key(&used.item))
            {
                named.new.clone_into(name);
                in_nodes = true;
            }
        };
        tree.walk(&mut in_node, &mut |clause| match clause {
            // The output columns of a subquery keep their names.
            Clause::Query(Query { body: QueryBody::Select(select), .. }) => {
                for target in select.targets.iter_mut().filter(|target| target.alias.is_none()) {
                    target.alias = implied_column_name(&target.value)
                        .filter(|name| name == named.new || Some(&**name) == named.old);
                }
            }
            Clause::FromItem(FromItem::Table { relation, alias, .. })
                if is_aliased && notes.relations.get(&relation.name.at.0) == Some(&named.relation) =>
            {
                let alias = alias.get_or_insert_with(|| Alias {
                    name: relation.name.name().to_owned(),
                    columns: Vec::new(),
                });
                in_clauses |= self.extend_alias_list(&mut alias.columns, named);
            }
            _ => {}
        });
        in_nodes || in_clauses
    }

    /// Extends a relation's column alias list to cover the column, whose alias is its old name or an unused
    /// one. Returns whether the list changed.
    fn extend_alias_list(&self, list: &mut Vec<String>, named: &NamedColumn<'_>) -> bool {
        let (columns, given) = (self.columns_before(named.relation).unwrap_or_default(), list.len());
        list.extend(
            columns.iter().take(named.column + 1).flatten().skip(given).map(|name| (*name).to_owned()),
        );
        let wanted = (0..=named.column).filter(|n| columns.get(*n).is_none_or(Option::is_some)).count();
        let unused = (list.len() + 1..).map(|n| format!("column{n}")).filter(|name| !list.contains(name));
        let unused: Vec<String> = unused.take(wanted.saturating_sub(list.len())).collect();
        list.extend(unused);
        list.len() > given
    }

    /// Renames a column or field where a statement assigns it or names it in ON CONFLICT. Returns whether the statement changed.
    pub(super) fn rename_targets(&self, statement: &mut Statement, notes: &DeparseNotes) -> bool {
        let DefinitionEdit::RenameField { row_type, old_name, new_name } = &self.edit else { return false };
        let (table, mut targets, assignments, keys) = match statement {
            Statement::Insert(insert) => {
                let (keys, update) =
                    insert.on_conflict.as_mut().map(|on| (on.target.as_mut(), on.update.as_mut())).unzip();
                let assignments = update.flatten().map(|update| &mut update.assignments);
                (
                    &insert.table,
                    insert.columns.iter_mut().collect::<Vec<&mut ColumnTarget>>(),
                    assignments,
                    keys.flatten(),
                )
            }
            Statement::Update(update) => {
                (&update.table.name, Vec::new(), Some(&mut update.assignments), None)
            }
            _ => return false,
        };
        targets.extend(assignments.into_iter().flatten().flat_map(|assignment| match assignment {
            Assignment::Column(column, _) => std::slice::from_mut(column),
            Assignment::Columns(columns, _) => &mut columns[..],
        }));
        let is_target = notes.relations.get(&table.at.0) == Some(&(row_type - ROW_TYPE_OID_OFFSET));
        let mut is_changed = false;
        let mut rename = |name: &mut String| {
            if name == old_name {
                name.clone_from(new_name);
                is_changed = true;
            }
        };
        for target in targets {
            let mut parent = target.name.clone();
            for step in &mut target.path {
                if let IndirectionStep::Field(name) = step {
                    let assigned = (std::mem::replace(&mut parent, name.clone()), *row_type);
                    if notes.assigned_fields.contains(&assigned) {
                        rename(name);
                    }
                }
            }
            if is_target {
                rename(&mut target.name);
            }
        }
        if let Some(ConflictTarget::Columns(keys, filter)) = keys.filter(|_| is_target) {
            for key in keys.iter_mut().map(|key| &mut key.value).chain(filter) {
                walk_expression(key, &mut |node| {
                    if let Node::Expr(Expr { kind: ExprKind::Column(names), .. }) = node {
                        names.last_mut().into_iter().for_each(&mut rename);
                    }
                });
            }
        }
        is_changed
    }
}
