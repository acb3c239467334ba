//! Adapts the parts of a stored definition that list fields by position, when a table or composite type gains or loses fields.

use sextant_catalog::ViewReference;
use sextant_parser::Clause;
use sextant_parser::ast::{Expr, ExprKind, FromItem, Literal};
use sextant_values::types::ROW_TYPE_OID_OFFSET;

use super::{DefinitionEdit, DefinitionEditor};
use crate::bind::column_aliases::ColumnOrigin;
use crate::bind::operands::UNNOTED;
use crate::bind::{DeparseNotes, from_item_position};

impl DefinitionEditor<'_> {
    /// Returns the zero-based columns of a table or composite type that the edit drops.
    fn dropped_columns(&self, owner: u32, sources: &[Option<usize>]) -> Vec<usize> {
        let columns = self.columns_before(owner).unwrap_or_default();
        let live = (0..columns.len()).filter(|n| columns[*n].is_some());
        live.enumerate().filter(|(field, _)| !sources.contains(&Some(*field))).map(|(_, n)| n).collect()
    }

    /// Rearranges the fields of a row constructor or whole row that is coerced to the type. Returns whether it changed.
    pub(super) fn move_row_fields(
        &self,
        row: &mut Expr,
        notes: &DeparseNotes,
        (row_type, sources): (u32, &[Option<usize>]),
    ) -> bool {
        let fields = match &row.kind {
            ExprKind::Row { fields, .. } => {
                let mut fields = fields.clone();
                notes.row_fields.expand_stars(&mut fields).then_some(fields)
            }
            _ => notes.row_fields.get(row).map(<[Expr]>::to_vec),
        };
        let Some(fields) = fields else {
            // The fields cannot be listed. That is a failure only if one is dropped, because the binder fills
            // added fields with NULL.
            return !self.dropped_columns(row_type - ROW_TYPE_OID_OFFSET, sources).is_empty() && self.fail();
        };
        let null = Expr { kind: ExprKind::Literal(Literal::Null), at: UNNOTED };
        let fields = sources
            .iter()
            .map(|source| source.and_then(|n| fields.get(n)).unwrap_or(&null).clone())
            .collect();
        row.kind = ExprKind::Row { fields, explicit: true };
        true
    }

    /// Removes the names of dropped columns from an alias list, and inserts names for added ones. Returns whether it changed.
    pub(super) fn move_aliases(&self, clause: Clause<'_>, notes: &DeparseNotes) -> bool {
        let (DefinitionEdit::MoveFields { row_type, sources, .. }, Clause::FromItem(item)) =
            (&self.edit, clause)
        else {
            return false;
        };
        let (owner, at) = (row_type - ROW_TYPE_OID_OFFSET, from_item_position(item));
        let (FromItem::Table { alias: Some(alias), .. }
        | FromItem::Function { alias: Some(alias), .. }
        | FromItem::Join { alias: Some(alias), .. }) = item
        else {
            return false;
        };
        let Some(list) = notes.alias_lists.get(&(at.0, alias.name.clone())) else { return false };
        let dropped = self.dropped_columns(owner, sources);
        let added = sources.iter().filter(|source| list.sees_new_columns && source.is_none()).count();
        let own = |n: usize| list.origins.get(n).copied().flatten().filter(|origin| origin.owner == owner);
        let is_last = |n: usize, of: ColumnOrigin| {
            (n + 1..list.origins.len()).filter_map(own).all(|later| later.item != of.item)
        };
        let mut unused = (1..).map(|n| format!("column{n}")).filter(|name| !alias.columns.contains(name));
        let mut names = Vec::with_capacity(alias.columns.len());
        for (n, name) in alias.columns.iter().enumerate() {
            if own(n).is_none_or(|origin| !dropped.contains(&origin.column)) {
                names.push(name.clone());
            }
            if n + 1 < alias.columns.len() && own(n).is_some_and(|origin| is_last(n, origin)) {
                names.extend(unused.by_ref().take(added));
            }
        }
        std::mem::replace(&mut alias.columns, names) != alias.columns
    }

    /// Removes the dropped attributes of a composite type from the column names that a view, policy or
    /// function body has recorded, unless they keep their numbers. Returns whether a reference changed.
    pub(super) fn move_references(&self, references: &mut [ViewReference]) -> bool {
        let DefinitionEdit::MoveFields { row_type, sources, .. } = &self.edit else { return false };
        if self.keeps_attribute_numbers {
            return false;
        }
        let owner = row_type - ROW_TYPE_OID_OFFSET;
        let mut is_changed = false;
        for reference in references
            .iter_mut()
            .filter(|one| one.oid == owner && self.catalog_before_edit.relation(owner).is_none())
        {
            let columns =
                sources.iter().filter_map(|source| reference.columns.get((*source)?)).cloned().collect();
            is_changed |= std::mem::replace(&mut reference.columns, columns) != reference.columns;
            let moved = |old: &usize| sources.iter().position(|source| *source == Some(*old));
            reference.used = reference.used.iter().filter_map(moved).collect();
        }
        is_changed
    }
}
