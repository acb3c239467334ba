//! Records name resolution for new views, and resolves writes through updatable views to their base table.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use sextant_catalog::query_layer::BoundUses;
use sextant_catalog::{
    ColumnInfo, Extension, FIRST_USER_OID, LocalName, Partitions, PrivilegeSet, Relation, RoutineInfo,
    TableInfo, TypeInfo, ViewInfo, ViewReference, quote_if_needed,
};
use sextant_expr::Expr;
use sextant_parser::ast;
use sextant_parser::ast::{Alias, FromItem, QueryBody};
use sextant_tables::txn::TableLock;
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::assign::AssignmentTarget;
use super::privileges::{PrivilegeRole, WritePath};
use super::system_columns::may_mention_system_columns;
use super::view_stack::ViewStack;
use super::{Binder, BoundQuery, Scope, ScopeColumn};

/// The objects and columns that a query references, recorded while a view is created from it.
#[derive(Debug, Default)]
pub(super) struct DependencyRecorder {
    relations: RefCell<Vec<(String, u32)>>,
    columns: RefCell<BTreeSet<(u32, usize)>>,
}

impl DependencyRecorder {
    /// Returns the recorded columns and extensions.
    pub(super) fn into_uses(self) -> BoundUses {
        let names = self.relations.into_inner();
        let extensions = names
            .iter()
            .filter_map(|(written, _)| Extension::by_name(written.strip_prefix(ViewReference::EXTENSION)?));
        BoundUses {
            columns: self.columns.into_inner().into_iter().collect(),
            extensions: extensions.collect(),
        }
    }
}

/// The kind of a data-modifying statement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DmlKind {
    Insert,
    Update,
    Delete,
}

impl DmlKind {
    /// Returns the privilege that the statement requires.
    pub(super) fn needs(self) -> PrivilegeSet {
        match self {
            DmlKind::Insert => PrivilegeSet::INSERT,
            DmlKind::Update => PrivilegeSet::UPDATE,
            DmlKind::Delete => PrivilegeSet::DELETE,
        }
    }
}

/// The target of a data-modifying statement: a table, named directly or reached through updatable views.
pub(super) struct DmlTarget {
    pub(super) table: Arc<TableInfo>,
    /// The table's name in plans.
    pub(super) alias: String,
    /// The name of the table or view that the statement names.
    pub(super) name: String,
    /// The columns that the statement sees.
    pub(super) scope: Scope,
    /// The combined effect of the views between the statement and the table, if there are any.
    through: Option<ViewStack>,
    /// The relations from the named target down to the table, for recording privileges.
    pub(super) write_path: WritePath,
    /// The role whose privileges apply to the table: the session's role, or the owner of the innermost view.
    pub(super) whose: PrivilegeRole,
    /// The partitions or child tables that store the rows, if there are any.
    pub(super) parts: Option<Arc<Partitions>>,
    /// Whether the table is named with ONLY. A partitioned table then has no rows to change, but still routes new ones.
    pub(super) only: bool,
    /// The table if it is a foreign table, or else its foreign partitions, with the role that writes them.
    pub(super) foreign: Vec<Arc<sextant_expr::foreign::ForeignRelation>>,
}

fn written(schema: Option<&str>, name: &str) -> String {
    match schema {
        Some(schema) => format!("{}.{}", quote_if_needed(schema), quote_if_needed(name)),
        None => quote_if_needed(name),
    }
}

/// Returns the key under which stored text records the routines of a name.
fn written_call(name: &ast::ObjectName) -> String {
    let name = LocalName::ignoring_database(name);
    written(name.schema(), name.name()) + "()"
}

impl DmlTarget {
    pub(super) fn is_view(&self) -> bool {
        self.through.is_some()
    }

    /// Rewrites an expression over `scope` into one over the table's row.
    pub(super) fn over_table(&self, expr: Expr) -> Expr {
        match &self.through {
            Some(through) => through.over_base(expr),
            None => expr,
        }
    }

    /// Returns the views between the statement and the table, if there are any.
    pub(super) fn views(&self) -> Option<&ViewStack> {
        self.through.as_ref()
    }

    /// Whether the views reference system columns, which requires the row ID after the table's columns.
    pub(super) fn uses_system_columns(&self) -> bool {
        self.through.as_ref().is_some_and(ViewStack::uses_system_columns)
    }

    /// Applies ONLY, which excludes the rows of child tables and partitions. For a view, only its definition decides.
    pub(super) fn apply_only(&mut self, only: bool) {
        let only = self.through.as_ref().map_or(only, |through| through.only);
        self.only = only;
        self.parts.take_if(|parts| only && parts.is_inheritance);
    }
}

impl AssignmentTarget for DmlTarget {
    fn name(&self) -> &str {
        &self.name
    }

    fn scope(&self) -> &Scope {
        &self.scope
    }

    fn write_path(&self) -> &WritePath {
        &self.write_path
    }

    fn row_columns(&self) -> &[ColumnInfo] {
        &self.table.columns
    }

    fn as_updatable_view(&self) -> Option<&ViewStack> {
        self.through.as_ref()
    }
}

impl Binder<'_> {
    /// Returns what the names of the view, policy or function body that is being bound resolved to when it was created.
    pub(super) fn recorded_references(&self) -> Option<&[ViewReference]> {
        match self.within.last().filter(|_| self.within.len() > self.outer_views) {
            Some(view) => Some(view.definition.references()),
            None => self.variables.as_ref()?.resolved_references.as_deref(),
        }
    }

    /// Returns the names that the columns of a relation or composite type had when the current definition was created.
    pub(super) fn recorded_columns(&self, oid: u32) -> Option<&[String]> {
        let found = self.recorded_references()?.iter().find(|one| one.oid == oid && !one.columns.is_empty());
        found.map(|one| &one.columns[..])
    }

    /// Records that the statement writes a column of its target, for privilege checks and as a dependency.
    pub(super) fn note_written(&self, target: &dyn AssignmentTarget, column: usize, privilege: PrivilegeSet) {
        self.use_written(target.write_path(), column, privilege);
        self.note_used(target.scope().columns[column].table_oid, column);
    }

    /// Returns the relation that a name referred to when the current view was created.
    pub(super) fn recorded_relation(&self, schema: Option<&str>, name: &str) -> Option<Relation> {
        let written = written(schema, name);
        let mut meant = self.recorded_references()?.iter().filter(|m| m.written == written);
        meant.find_map(|meant| self.catalog_snapshot.relation(meant.oid)).cloned()
    }

    /// Returns the type that a name referred to when the current view was created.
    pub(super) fn recorded_type(&self, schema: Option<&str>, name: &str) -> Option<Arc<TypeInfo>> {
        let written = written(schema, name);
        let mut meant = self.recorded_references()?.iter().filter(|m| m.written == written);
        meant.find_map(|meant| self.catalog_snapshot.type_info(meant.oid)).cloned()
    }

    /// Returns the OID of the row type that a name referred to when the current view was created.
    pub(super) fn recorded_row_type(&self, schema: Option<&str>, name: &str) -> Option<u32> {
        let written = written(schema, name);
        let mut meant = self.recorded_references()?.iter().filter(|m| m.written == written);
        meant.find(|meant| meant.oid >= ROW_TYPE_OID_OFFSET).map(|meant| meant.oid)
    }

    /// Returns the collation that a name referred to when the current view was created.
    pub(super) fn recorded_collation(&self, name: LocalName<'_>) -> Option<u32> {
        let written = written(name.schema(), name.name());
        let mut meant = self.recorded_references()?.iter().filter(|m| m.written == written).map(|m| m.oid);
        meant.find(|oid| *oid >= FIRST_USER_OID && self.catalog_snapshot.collation_name(*oid).is_some())
    }

    /// Returns the routines that a name referred to when the current view was created, or `None` if none were recorded.
    pub(super) fn recorded_routines(&self, name: &ast::ObjectName) -> Option<Vec<Arc<RoutineInfo>>> {
        let written = written_call(name);
        let meant = self.recorded_references()?.iter().filter(|m| m.written == written);
        let found: Vec<_> =
            meant.filter_map(|meant| self.catalog_snapshot.routine(meant.oid)).cloned().collect();
        (!found.is_empty()).then_some(found)
    }

    /// Records which routine a name resolved to, for the definition that is being created or deparsed.
    pub(super) fn note_routine(&self, name: &ast::ObjectName, routine: &RoutineInfo) {
        if routine.aggregate().is_some() {
            self.last_aggregate.set(Some((name.at.0, routine.oid)));
        }
        self.note_in(|notes| {
            notes.routines.insert(name.at.0, routine.oid);
        });
        if let (Some(spellings), Some(_)) = (&self.resolutions, self.source) {
            spellings.record_call(name, routine.oid);
        }
        self.note(written_call(name), routine.oid);
    }

    /// Records which relation a name resolved to, for the view being created.
    pub(super) fn note_relation(&self, schema: Option<&str>, name: &str, found: &Relation) {
        self.note(written(schema, name), found.oid());
    }

    /// Records which type a name resolved to, for the view being created.
    pub(super) fn note_type(&self, schema: Option<&str>, name: &str, oid: u32) {
        self.note(written(schema, name), oid);
    }

    /// Records a dependency on a type that the view uses without naming it.
    pub(super) fn note_value_type(&self, oid: u32) {
        self.note(String::new(), oid);
    }

    /// Records that the name `written` resolved to `oid`, for the view being created. `written` is empty for an unnamed
    /// dependency.
    pub(super) fn note(&self, written: String, oid: u32) {
        if let Some(recorder) = self.recorder.as_ref().filter(|_| self.within.is_empty()) {
            let one = (written, oid);
            let mut relations = recorder.relations.borrow_mut();
            if !relations.contains(&one) {
                relations.push(one);
            }
        }
    }

    /// Records a column reference, for privilege checks and as a dependency of the view being created.
    pub(super) fn note_column(&self, column: &ScopeColumn) {
        self.use_column(column);
        self.note_in(|notes| {
            notes.last_column = Some((column.table_alias.clone(), column.name.clone()));
            notes.last_origin = self.origin_of(column);
        });
        if let Ok(n) = usize::try_from(column.attnum - 1) {
            return self.note_used(column.table_oid, n);
        }
        if self.recorder.is_some() {
            self.origins_of(column).flatten().for_each(|origin| self.note_used(origin.owner, origin.column));
        }
    }

    /// Records that the view being created depends on a relation's column.
    pub(super) fn note_used(&self, oid: u32, column: usize) {
        if let Some(recorder) = self.recorder.as_ref().filter(|_| self.within.is_empty()) {
            recorder.columns.borrow_mut().insert((oid, column));
        }
    }

    /// Binds the query of a new view, and returns what its names resolved to.
    pub fn bind_view_query(&mut self, query: &ast::Query) -> SqlResult<(BoundQuery, Vec<ViewReference>)> {
        self.recording_dependencies(|binder| binder.bind_query(query))
    }

    /// Runs `f` to bind a definition that will be stored, and returns what its names resolved to.
    pub(super) fn recording_dependencies<T>(
        &mut self,
        f: impl FnOnce(&mut Self) -> SqlResult<T>,
    ) -> SqlResult<(T, Vec<ViewReference>)> {
        self.recorder = Some(DependencyRecorder::default());
        let bound = f(self)?;
        let recorder = self.recorder.take().unwrap_or_default();
        if self.param_types.len() > self.used_variables.len() {
            return Err(SqlError::new(sqlstate::UNDEFINED_PARAMETER, "there is no parameter $1"));
        }
        let (relations, columns) = (recorder.relations.into_inner(), recorder.columns.into_inner());
        let meant = relations.into_iter().map(|(written, oid)| {
            let names = self.columns_of_rows(oid).map_or_else(Vec::new, names_of);
            let used = columns.range((oid, 0)..=(oid, usize::MAX)).map(|(_, n)| *n).collect();
            ViewReference { written, oid, columns: names, used }
        });
        Ok((bound, meant.collect()))
    }

    /// Renames a relation's columns to the names that they had when the current view was created, and hides columns added since.
    pub(super) fn apply_recorded_column_names(&self, oid: u32, scope: &mut Scope) {
        let Some(meant) = self.recorded_references().and_then(|all| all.iter().find(|one| one.oid == oid))
        else {
            return;
        };
        self.note_in(|notes| _ = notes.recorded_columns.insert(oid, meant.columns.clone()));
        for column in scope.columns.iter_mut().filter(|c| c.table_oid == oid && c.attnum > 0) {
            match meant.columns.get(column.attnum as usize - 1) {
                Some(name) if !column.is_qualified_only => column.name.clone_from(name),
                None if self.has_rule_text && !column.is_qualified_only => {
                    column.name = super::rule_names::added_column_name(column.attnum as usize - 1);
                    column.is_qualified_only = true;
                }
                _ => (column.name, column.is_qualified_only) = (String::new(), true),
            }
        }
    }

    /// Runs `f` inside a view: with its recorded names and its owner's privileges. Fails if the view is recursive.
    pub(super) fn inside_view<T>(
        &mut self,
        view: &Arc<ViewInfo>,
        f: impl FnOnce(&mut Self) -> SqlResult<T>,
    ) -> SqlResult<T> {
        if self.within.iter().any(|outer| outer.oid == view.oid) {
            let message = format!("infinite recursion detected in rules for relation \"{}\"", view.name);
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }
        // Printing a definition binds it too, but does not access the view.
        if view.oid >= FIRST_USER_OID
            && self.source.is_some()
            && self.notes.is_none()
            && self
                .ctx
                .setting("restrict_nonsystem_relation_kind")
                .is_some_and(|kinds| kinds.to_ascii_lowercase().contains("view"))
        {
            let message = format!("access to non-system view \"{}\" is restricted", view.name);
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message));
        }
        self.as_owner(view, |binder| binder.with_recorded_names(view, f))
    }

    /// Runs `f` with the names that a stored definition recorded at creation, and with the enclosing queries and CTEs hidden.
    pub(super) fn with_recorded_names<T>(
        &mut self,
        view: &Arc<ViewInfo>,
        f: impl FnOnce(&mut Self) -> SqlResult<T>,
    ) -> SqlResult<T> {
        let names_places = self.uses_system_columns;
        self.uses_system_columns |= may_mention_system_columns(view.definition.text());
        let common = std::mem::take(&mut self.common);
        let around = (std::mem::take(&mut self.around), std::mem::take(&mut self.from_base));
        let aggregates = self.aggregates.take();
        self.within.push(view.clone());
        let result = self.nested(|binder| binder.without_source(f));
        self.within.pop();
        (self.common, self.aggregates) = (common, aggregates);
        (self.around, self.from_base) = around;
        self.uses_system_columns = names_places;
        result
    }

    /// Resolves the target table or view of a data-modifying statement.
    pub(super) fn target(
        &mut self,
        name: &ast::ObjectName,
        alias: Option<&str>,
        verb: DmlKind,
    ) -> SqlResult<DmlTarget> {
        self.target_for(name, alias, verb, verb.needs())
    }

    /// Like `target`, but with the required privileges given explicitly.
    pub(super) fn target_for(
        &mut self,
        name: &ast::ObjectName,
        alias: Option<&str>,
        verb: DmlKind,
        needs: PrivilegeSet,
    ) -> SqlResult<DmlTarget> {
        self.refuse_transition_target(name)?;
        self.with_names_for(name, |binder| binder.resolve_target(name, alias, verb, needs))
    }

    fn resolve_target(
        &mut self,
        name: &ast::ObjectName,
        alias: Option<&str>,
        verb: DmlKind,
        needs: PrivilegeSet,
    ) -> SqlResult<DmlTarget> {
        self.refuse_catalog_write(name)?;
        let shown = alias.unwrap_or(name.name());
        if let Some(Relation::View(view)) = self.find_relation(name)? {
            let (through, way) = self.unfold_target(&view, (verb, needs), None)?;
            let Relation::Table(table) = through.base.clone() else {
                return Err(SqlError::internal("an updatable view does not end in a table"));
            };
            let scope = self.target_scope(&view, shown, &way);
            let (whose, through) = (through.whose, Some(through));
            let (alias, name) = (table.name.clone(), view.name.clone());
            let parts = self.parts_for(&table, verb);
            return Ok(DmlTarget {
                foreign: std::mem::take(&mut self.last_foreign_targets),
                table,
                alias,
                name,
                scope,
                through,
                write_path: way,
                whose,
                parts,
                only: false,
            });
        }
        let table = self.resolve_table(name, TableLock::RowExclusive)?;
        let way = WritePath(vec![(self.use_target(table.oid, needs), None)]);
        let alias = shown.to_owned();
        let mut scope = self.scope_of_stored_row(&table, &alias)?;
        self.apply_recorded_column_names(table.oid, &mut scope);
        scope.mark_as_target(way.named_target());
        let (name, whose) = (table.name.clone(), self.whose);
        let parts = self.parts_for(&table, verb);
        Ok(DmlTarget {
            foreign: std::mem::take(&mut self.last_foreign_targets),
            name,
            table,
            alias,
            scope,
            through: None,
            write_path: way,
            whose,
            parts,
            only: false,
        })
    }

    /// Returns the partitions or child tables that a statement affects. INSERT ignores child tables, because it adds rows to the
    /// parent itself.
    pub(super) fn parts_for(&self, table: &Arc<TableInfo>, verb: DmlKind) -> Option<Arc<Partitions>> {
        if verb == DmlKind::Insert {
            self.catalog_snapshot.partitions(table)
        } else {
            self.visible_hierarchy(table)
        }
    }
}

fn names_of(columns: &[ColumnInfo]) -> Vec<String> {
    columns.iter().map(|c| if c.dropped { String::new() } else { c.name.clone() }).collect()
}

type Simple<'q> = (&'q ast::Select, &'q ast::RelationName, Option<&'q Alias>);

/// Returns the parts of a query that selects rows of a single relation, or the reason why it is not automatically updatable.
pub(super) fn single_relation_query(query: &ast::Query) -> Result<Simple<'_>, &'static str> {
    const NOT_ONE: &str =
        "Views that do not select from a single table or view are not automatically updatable.";
    let select = match &query.body {
        QueryBody::Select(select) => Some(&**select),
        QueryBody::SetOperations { .. } => {
            return Err("Views containing UNION, INTERSECT, or EXCEPT are not automatically updatable.");
        }
        QueryBody::Values(_) => None,
    };
    match () {
        () if select.is_some_and(|s| s.distinct.is_some()) => {
            return Err("Views containing DISTINCT are not automatically updatable.");
        }
        () if select.is_some_and(|s| s.group_by.is_some()) => {
            return Err("Views containing GROUP BY are not automatically updatable.");
        }
        () if select.is_some_and(|s| s.having.is_some()) => {
            return Err("Views containing HAVING are not automatically updatable.");
        }
        () if query.with.is_some() => return Err("Views containing WITH are not automatically updatable."),
        () if query.limit.is_some() || query.offset.is_some() => {
            return Err("Views containing LIMIT or OFFSET are not automatically updatable.");
        }
        () => {}
    }
    let select = select.ok_or(NOT_ONE)?;
    match &select.from[..] {
        [FromItem::Table { relation, alias, sample: None }] => Ok((select, relation, alias.as_ref())),
        _ => Err(NOT_ONE),
    }
}
