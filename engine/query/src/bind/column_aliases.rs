//! Applies the column alias lists of FROM items, as in `t AS x(a, b)`. Aliases match columns by position, so
//! the binder tracks each alias's source column. Stored definitions need that for their dependencies, and to
//! adapt the list when a column is added or dropped.

use std::collections::HashSet;

use sextant_catalog::{Relation, ViewReference};
use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_parser::ast::{Alias, SourcePosition};
use sextant_values::SqlResult;

use super::from::aliased;
use super::operands::UNNOTED;
use super::{Binder, Scope, ScopeColumn};

/// The source of a FROM item's column: a column of a relation or composite type.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ColumnOrigin {
    /// The position of the table or function in the text.
    pub(super) item: u32,
    /// The OID of the relation or type.
    pub(super) owner: u32,
    /// The zero-based column.
    pub(super) column: usize,
}

/// The origin of a column, with the names by which the query refers to it.
#[derive(Debug)]
pub(super) struct NamedOrigin {
    table: String,
    name: String,
    origin: Option<ColumnOrigin>,
}

/// The source columns of a column alias list.
#[derive(Debug)]
pub(crate) struct AliasList {
    /// The origin of each column of the FROM item, in the order of the names.
    pub(super) origins: Vec<Option<ColumnOrigin>>,
    /// Whether columns that are added to the relation later become visible to the stored definition.
    pub(super) sees_new_columns: bool,
}

impl Binder<'_> {
    /// Whether a definition is being bound to find its dependencies or annotations.
    fn tracks_origins(&self) -> bool {
        self.notes.is_some() || self.recorder.is_some() && self.within.is_empty()
    }

    /// Applies the alias of a table or view whose name is at `at`. In a definition with recorded columns, the names of the columns that
    /// were dropped since are skipped.
    pub(super) fn alias_relation(
        &mut self,
        (relation, at): (&Relation, SourcePosition),
        item: (Rel, Scope),
        alias: Option<&Alias>,
    ) -> SqlResult<(Rel, Scope)> {
        let owner = relation.oid();
        let origin = |column: &ScopeColumn| {
            Some(ColumnOrigin { item: at.0, owner, column: usize::try_from(column.attnum - 1).ok()? })
        };
        let origins =
            if self.tracks_origins() { item.1.columns.iter().map(origin).collect() } else { Vec::new() };
        let (Some(then), Some(alias)) = (self.recorded_columns(owner), alias) else {
            return self.alias_item(at, item, origins, alias);
        };
        let named = then.iter().zip(relation.columns()).filter(|(name, _)| !name.is_empty());
        let remaining = alias.columns.iter().zip(named).filter(|(_, (_, column))| !column.dropped);
        let alias =
            Alias { name: alias.name.clone(), columns: remaining.map(|(name, _)| name.clone()).collect() };
        let item = aliased(item, Some(&alias))?;
        self.register_origins(&item.1, origins);
        Ok(item)
    }

    /// Whether the columns of USING come first in an aliased join, which a new definition records. Release 0.2.0 left them
    /// in place, and so do the definitions that it created or may still read.
    fn puts_using_first(&self) -> bool {
        if let Some(references) = self.recorded_references() {
            return references.iter().any(|one| one.written == ViewReference::USING_FIRST);
        }
        if self.recorder.is_some() && (self.is_legacy_body || !self.catalog_snapshot.has_object_tables()) {
            return false;
        }
        self.note(ViewReference::USING_FIRST.to_owned(), 0);
        true
    }

    /// Applies the alias of the join at `at`.
    pub(super) fn alias_join(
        &mut self,
        at: SourcePosition,
        mut item: (Rel, Scope),
        alias: &Alias,
    ) -> SqlResult<(Rel, Scope)> {
        if let Some(mut order) = item.1.order.take_if(|_| self.puts_using_first()) {
            order.extend((0..item.1.columns.len()).filter(|n| item.1.columns[*n].is_qualified_only));
            item.1.columns = order.iter().map(|n| item.1.columns[*n].clone()).collect();
            item.0 = Rel::Project(Box::new(item.0), order.into_iter().map(Expr::Column).collect());
        }
        let origins = item.1.columns.iter().map(|column| self.origins_of(column).last().flatten()).collect();
        item.1.columns.iter_mut().for_each(|column| (column.item_oid, column.is_function_value) = (0, false));
        self.alias_item(at, item, origins, Some(alias))
    }

    /// Applies the alias of the FROM item at position `at`. `origins` has the source of each column in the
    /// item's scope.
    pub(super) fn alias_item(
        &mut self,
        at: SourcePosition,
        item: (Rel, Scope),
        origins: Vec<Option<ColumnOrigin>>,
        alias: Option<&Alias>,
    ) -> SqlResult<(Rel, Scope)> {
        if let Some(alias) = alias.filter(|alias| !alias.columns.is_empty()) {
            self.note_in(|notes| {
                let origins = item.1.star_columns().into_iter().map(|n| *origins.get(n)?).collect();
                let list = AliasList { origins, sees_new_columns: self.recorded_references().is_none() };
                notes.alias_lists.insert((at.0, alias.name.clone()), list);
            });
        }
        let item = aliased(item, alias)?;
        self.register_origins(&item.1, origins);
        Ok(item)
    }

    fn register_origins(&mut self, scope: &Scope, origins: Vec<Option<ColumnOrigin>>) {
        if self.tracks_origins() {
            let all = scope.columns.iter().zip(origins.into_iter().chain(std::iter::repeat(None)));
            self.column_origins.extend(all.map(|(column, origin)| NamedOrigin {
                table: column.table_alias.clone(),
                name: column.name.clone(),
                origin,
            }));
        }
    }

    /// Returns the origins of the columns of a `*`, given by table and name, if two of them cannot be told apart.
    pub(super) fn ambiguous_star_origins(&self, columns: &[(String, String)]) -> Vec<ColumnOrigin> {
        let names: HashSet<_> = columns.iter().map(|(table, name)| (table, name)).collect();
        if names.len() == columns.len() {
            return Vec::new();
        }
        self.column_origins
            .iter()
            .filter(|one| names.contains(&(&one.table, &one.name)))
            .filter_map(|one| one.origin)
            .collect()
    }

    /// Returns the origin of a column in scope. The target of a data-modifying statement is not a FROM item, and has no position.
    pub(super) fn origin_of(&self, column: &ScopeColumn) -> Option<ColumnOrigin> {
        let n = usize::try_from(column.attnum - 1).ok();
        let of_target = n.map(|n| ColumnOrigin { item: UNNOTED.0, owner: column.table_oid, column: n });
        // A FROM item elsewhere in the statement may have the same table and column names, so the names alone
        // are not enough.
        let fits = |origin: &Option<ColumnOrigin>| {
            origin.is_none_or(|origin| n.is_none() || origin.owner == column.table_oid)
        };
        self.origins_of(column).filter(fits).last().unwrap_or(of_target)
    }

    /// Returns the origins of all FROM item columns bound so far that have the same table and column name as
    /// `column`, in binding order.
    pub(super) fn origins_of(&self, column: &ScopeColumn) -> impl Iterator<Item = Option<ColumnOrigin>> {
        let is_it = |known: &&NamedOrigin| known.table == column.table_alias && known.name == column.name;
        self.column_origins.iter().filter(is_it).map(|known| known.origin)
    }
}
