//! Collects and checks the privileges that a statement requires on relations, columns, routines and sequences.
//!
//! The binder records each use with its effective role: the session's role, or the owner of the view that contains the use. A
//! single check then compares all uses with the granted privileges. A plan reuses the result until the catalog or the role
//! changes. For a superuser, only the use of a target is recorded, because it decides which policies apply behind a view.

use std::collections::BTreeSet;
use std::sync::Arc;

use sextant_catalog::stored_expr::is_from_stored_text;
use sextant_catalog::{CatalogSnapshot, Extension, ObjectAddress, PrivilegeSet, RoutineInfo, ViewInfo};
use sextant_expr::{Call, Expr};
use sextant_functions::procedures;
use sextant_parser::ast::ObjectName;
use sextant_values::{SqlError, SqlResult, SqlType, oids, sqlstate};

use super::{Binder, Scope, ScopeColumn};

/// The role whose privileges are checked. `None` skips the checks, for superusers and for internal definitions.
pub(super) type PrivilegeRole = Option<u32>;

/// The attribute number under which the use of any system column is recorded. No privilege can be granted on it.
const SYSTEM_COLUMN: i16 = -1;

/// The privileges that a statement requires.
#[derive(Debug, Default)]
pub(crate) struct RequiredPrivileges {
    relations: Vec<RelationUse>,
    called: Vec<Called>,
}

/// The privileges that one role needs on one relation.
#[derive(Debug)]
struct RelationUse {
    oid: u32,
    role: PrivilegeRole,
    needs: PrivilegeSet,
    /// The 1-based numbers of the columns used, each with the kind of access.
    columns: BTreeSet<(i16, ColumnUse)>,
    place: Place,
}

/// Where a statement uses a relation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Place {
    /// In any number of FROM clauses.
    Source,
    /// As the relation that it modifies. A use of the same relation in FROM does not count as reading the target.
    Target,
    /// Behind a view that it modifies, given by the index of its `RelationUse`. The relation needs SELECT only if the view does.
    Behind(Option<usize>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum ColumnUse {
    Read,
    Insert,
    Update,
}

/// A routine or sequence that is checked against the session's role, even when the call is inside a view.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Called {
    Routine(u32),
    /// A sequence passed to `nextval`.
    Sequence(u32),
}

/// For each column of a view, the underlying column that it maps to, or `None` if it is computed.
type BaseColumnMap = Vec<Option<usize>>;

/// The chain of relations that a write passes through, from the named target down to the base table. Each entry holds the index of
/// the relation's `RelationUse`, and a map from the previous relation's columns to this relation's (`None` if they are the same).
#[derive(Debug, Clone, Default)]
pub(super) struct WritePath(pub(super) Vec<(Option<usize>, Option<BaseColumnMap>)>);

/// Returns the role to check privileges for, or `None` if it is a superuser.
pub(super) fn privilege_role(view: &CatalogSnapshot, role: u32) -> PrivilegeRole {
    (!view.is_superuser(role)).then_some(role)
}

/// Returns the privileges needed to read a relation and, if `is_locked`, to lock its rows.
pub(super) fn read_privileges(is_locked: bool) -> PrivilegeSet {
    if is_locked { PrivilegeSet::SELECT | PrivilegeSet::UPDATE } else { PrivilegeSet::SELECT }
}

/// Returns the OID of the built-in function with these declared parameter types, if it belongs to an extension.
pub(crate) fn extension_function_oid(name: &str, parameters: &[SqlType]) -> Option<u32> {
    Extension::providing_function(name, parameters)?;
    procedures::named(name).iter().find(|one| one.arg_types() == parameters).map(|function| function.oid)
}

impl RequiredPrivileges {
    fn relation(&mut self, oid: u32, role: u32, needs: PrivilegeSet) {
        let is_it = |one: &RelationUse| (one.oid, one.role, one.place) == (oid, Some(role), Place::Source);
        match self.relations.iter().position(is_it) {
            Some(n) => self.relations[n].needs = self.relations[n].needs | needs,
            None => _ = self.add(oid, Some(role), needs, Place::Source),
        }
    }

    fn add(&mut self, oid: u32, role: PrivilegeRole, needs: PrivilegeSet, place: Place) -> usize {
        self.relations.push(RelationUse { oid, role, needs, columns: BTreeSet::new(), place });
        self.relations.len() - 1
    }

    fn call(&mut self, called: Called) {
        if !self.called.contains(&called) {
            self.called.push(called);
        }
    }

    /// Fails with 42501 for the first use that is not permitted. With `trusts_target`, every use of the modified table is.
    fn check(&self, view: &CatalogSnapshot, session: PrivilegeRole, trusts_target: bool) -> SqlResult<()> {
        let is_target =
            |oid: u32| self.relations.iter().any(|one| (one.oid, one.place) == (oid, Place::Target));
        let mut needed = Vec::with_capacity(self.relations.len());
        for one in &self.relations {
            let above: Option<&PrivilegeSet> = match one.place {
                Place::Behind(Some(view)) => needed.get(view),
                _ => None,
            };
            let needs = one.needs | above.map_or(PrivilegeSet::NONE, |above| *above & PrivilegeSet::SELECT);
            needed.push(needs);
            let is_allowed = (trusts_target && is_target(one.oid)) || one.is_allowed(needs, view);
            if !is_allowed {
                return Err(view.permission_denied(ObjectAddress::Relation(one.oid, 0)));
            }
        }
        let Some(role) = session else { return Ok(()) };
        for called in &self.called {
            let (on, any_of) = match called {
                Called::Routine(oid) => (ObjectAddress::Routine(*oid), PrivilegeSet::EXECUTE),
                Called::Sequence(oid) => {
                    (ObjectAddress::Relation(*oid, 0), PrivilegeSet::USAGE | PrivilegeSet::UPDATE)
                }
            };
            if (view.privileges_on(role, on) & any_of).is_empty() {
                return Err(view.permission_denied(on));
            }
        }
        Ok(())
    }
}

impl Scope {
    /// Marks the columns as those of a modified relation, whose privileges the entry `used` records.
    pub(super) fn mark_as_target(&mut self, used: Option<usize>) {
        self.columns.iter_mut().for_each(|column| column.target_use = used);
    }
}

impl WritePath {
    /// Returns the entry of the relation that the statement names.
    pub(super) fn named_target(&self) -> Option<usize> {
        self.0.first()?.0
    }
}

impl RelationUse {
    fn read_column(&mut self, attnum: i16) {
        self.columns.insert((attnum, ColumnUse::Read));
        if !matches!(self.place, Place::Behind(_)) {
            self.needs = self.needs | PrivilegeSet::SELECT;
        }
    }

    fn is_allowed(&self, needs: PrivilegeSet, view: &CatalogSnapshot) -> bool {
        let Some(role) = self.role else { return true };
        let lacking = needs.without(view.privileges_on(role, ObjectAddress::Relation(self.oid, 0)));
        // A privilege that is missing on the relation may instead be granted on every column that needs it.
        let of_columns = [
            (PrivilegeSet::SELECT, ColumnUse::Read),
            (PrivilegeSet::INSERT, ColumnUse::Insert),
            (PrivilegeSet::UPDATE, ColumnUse::Update),
        ];
        let is_given = |right: PrivilegeSet, column: i16| {
            view.privileges_on(role, ObjectAddress::Relation(self.oid, i32::from(column))).contains(right)
        };
        lacking.iter().all(|right| {
            let Some((_, how)) = of_columns.iter().find(|(of, _)| *of == right) else { return false };
            let mut wanted = self.columns.iter().filter(|(_, other)| other == how).peekable();
            match wanted.peek() {
                Some(_) => wanted.all(|(column, _)| is_given(right, *column)),
                // No specific column is used, as with `count(*)` or FOR UPDATE, so a privilege on any column is enough.
                None => view.columns_with_acl(self.oid).any(|column| is_given(right, column as i16)),
            }
        })
    }
}

impl Binder<'_> {
    /// Checks all privileges that the statement requires. Fails with 42501 if one is missing, and with 0A000 if the statement
    /// uses a temporary table of another session, or of the past.
    pub fn check_privileges(&self) -> SqlResult<()> {
        let view = &self.catalog_snapshot;
        self.uses.borrow().check(view, self.session, self.ctx.applies_for_superuser(view))?;
        let mut tables = self.table_locks.iter().filter_map(|(oid, _)| view.table(*oid));
        tables.try_for_each(|table| {
            self.ctx.refuse_others_temporary_schema(view, table.namespace)?;
            if table.store.is_foreign() {
                let message = format!("cannot read past rows of temporary table \"{}\"", table.name);
                let hint =
                    "Temporary tables are not archived. Use RESET sextant.as_of to read the present rows.";
                return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message).hint(hint));
            }
            Ok(())
        })
    }

    /// Fails with 42501 unless the session's role may make the calls in an expression that DDL is about to evaluate.
    pub fn require_calls(&self, expr: &Expr) -> SqlResult<()> {
        self.use_calls(expr);
        self.check_privileges()
    }

    /// Records that the effective role needs the privileges `needs` on a relation in FROM.
    pub(super) fn use_relation(&self, oid: u32, needs: PrivilegeSet) {
        if let Some(role) = self.whose {
            self.uses.borrow_mut().relation(oid, role, needs);
        }
    }

    /// Records the privileges needed to modify a relation. Returns the index of the recorded `RelationUse`.
    pub(crate) fn use_target(&self, oid: u32, needs: PrivilegeSet) -> Option<usize> {
        Some(self.uses.borrow_mut().add(oid, self.whose, needs, Place::Target))
    }

    /// Records the privileges needed on a relation that is written through a view.
    pub(super) fn use_base_relation(
        &self,
        oid: u32,
        needs: PrivilegeSet,
        view: Option<usize>,
    ) -> Option<usize> {
        Some(self.uses.borrow_mut().add(oid, self.whose, needs, Place::Behind(view)))
    }

    /// Whether a statement reads the relation that it modifies.
    pub(super) fn reads_target(&self, way: &WritePath) -> bool {
        way.named_target()
            .is_none_or(|n| self.uses.borrow().relations[n].needs.contains(PrivilegeSet::SELECT))
    }

    /// Records that a column is read.
    pub(super) fn use_column(&self, column: &ScopeColumn) {
        if column.attnum > 0 {
            self.use_attribute(column, column.attnum);
        }
    }

    /// Records that a system column of the table of `beside` is read, which needs SELECT on the whole table.
    pub(super) fn use_system_column(&self, beside: &ScopeColumn) {
        self.use_attribute(beside, SYSTEM_COLUMN);
    }

    fn use_attribute(&self, of: &ScopeColumn, attnum: i16) {
        let relations = &mut self.uses.borrow_mut().relations;
        let is_it = |one: &RelationUse| (one.oid, one.role) == (of.table_oid, self.whose);
        if let Some(target) = of.target_use.and_then(|n| relations.get_mut(n)).filter(|one| is_it(one)) {
            return target.read_column(attnum);
        }
        match relations.iter_mut().find(|one| is_it(one) && one.place == Place::Source) {
            Some(source) => source.read_column(attnum),
            None if self.whose.is_none() => {}
            // A subquery passes on the origin of its columns, but not whether they are the target's.
            None => relations.iter_mut().filter(|one| is_it(one)).for_each(|one| one.read_column(attnum)),
        }
    }

    /// Records that a column (0-based) of the statement's target is assigned.
    pub(super) fn use_written(&self, way: &WritePath, column: usize, right: PrivilegeSet) {
        let how = if right == PrivilegeSet::INSERT { ColumnUse::Insert } else { ColumnUse::Update };
        let mut column = Some(column);
        for (used, behind) in &way.0 {
            column = match behind {
                Some(behind) => column.and_then(|n| behind.get(n).copied().flatten()),
                None => column,
            };
            if let (Some(used), Some(n)) = (used, column) {
                self.uses.borrow_mut().relations[*used].columns.insert((n as i16 + 1, how));
            }
        }
    }

    /// Records that the statement needs an additional privilege on its target.
    pub(super) fn require_on_target(&self, way: &WritePath, right: PrivilegeSet) {
        for used in way.0.iter().filter_map(|(used, _)| *used) {
            let one = &mut self.uses.borrow_mut().relations[used];
            one.needs = one.needs | right;
        }
    }

    /// Fails with 42501 if a statement qualifies a routine or operator with a schema on which the role lacks USAGE. A stored
    /// definition was checked when it was created. Another database fails with 0A000.
    pub fn check_schema_of_routine(&self, name: &ObjectName) -> SqlResult<()> {
        let local = self.local_name(name)?;
        let is_stored = is_from_stored_text(name.at) || !self.within.is_empty() || self.has_rule_text;
        match local.schema() {
            Some(schema) if self.session.is_some() && !is_stored => {
                self.ctx.schema_oid_by_name(&self.catalog_snapshot, schema).map(drop)
            }
            _ => Ok(()),
        }
    }

    /// Records that a routine is called.
    pub(super) fn use_routine(&self, routine: &RoutineInfo) {
        if self.session.is_some() {
            self.uses.borrow_mut().call(Called::Routine(routine.oid));
        }
    }

    /// Records that a built-in function with these declared parameter types is called. Only those of extensions have privileges.
    pub(super) fn use_builtin(&self, name: &str, parameters: &[SqlType]) {
        if self.session.is_some()
            && let Some(oid) = extension_function_oid(name, parameters)
        {
            self.uses.borrow_mut().call(Called::Routine(oid));
        }
    }

    /// Fails with 42501 if a call is one of an extension's function that `role` may not execute.
    pub fn check_extension_function(&self, role: u32, call: &Call) -> SqlResult<()> {
        let view = &self.catalog_snapshot;
        match extension_function_oid(call.function.name, call.function.args).map(ObjectAddress::Routine) {
            Some(on) if !view.privileges_on(role, on).contains(PrivilegeSet::EXECUTE) => {
                Err(view.permission_denied(on))
            }
            _ => Ok(()),
        }
    }

    /// Records the call of the function with which an extension implements a cast.
    pub(super) fn use_builtin_cast(&self, from: SqlType, to: SqlType) {
        let name = match (from.oid, to.oid) {
            (oids::HSTORE, oids::JSON) => "hstore_to_json",
            (oids::HSTORE, oids::JSONB) => "hstore_to_jsonb",
            (_, oids::HSTORE) if from.is_array() => "hstore",
            (oids::BPCHAR | oids::BOOL | oids::INET, oids::CITEXT) => "citext",
            _ => return,
        };
        self.use_builtin(name, &[SqlType::from_oid_unchecked(from.oid)]);
    }

    /// Records that `nextval` is called on a sequence.
    pub(super) fn use_sequence(&self, oid: u32) {
        if self.session.is_some() {
            self.uses.borrow_mut().call(Called::Sequence(oid));
        }
    }

    /// Runs `f` without recording routine and sequence calls, for an expression that may not be used.
    pub(super) fn without_recording_calls<T>(&mut self, f: impl FnOnce(&mut Self) -> T) -> T {
        let before = self.uses.borrow().called.len();
        let result = f(self);
        self.uses.borrow_mut().called.truncate(before);
        result
    }

    /// Records the routine and sequence calls of an expression that was bound with `without_recording_calls`.
    pub(super) fn use_calls(&self, expr: &Expr) {
        if self.session.is_none() {
            return;
        }
        expr.any_subexpr(&mut |part| {
            match part {
                Expr::Routine(call) => self.use_routine(&call.callee.routine),
                Expr::Call(call) => self.use_builtin(call.function.name, call.function.args),
                Expr::NextVal(sequence) if !self.catalog_snapshot.is_identity_sequence(sequence) => {
                    self.use_sequence(sequence.oid);
                }
                _ => {}
            }
            false
        });
    }

    /// Runs `f` with the privileges of the view's owner, or with the session's if the view is `security_invoker`.
    pub(super) fn as_owner<T>(
        &mut self,
        view: &Arc<ViewInfo>,
        f: impl FnOnce(&mut Self) -> SqlResult<T>,
    ) -> SqlResult<T> {
        let owner = self.catalog_snapshot.view_privilege_role(view);
        let whose = owner.map_or(self.session, |owner| privilege_role(&self.catalog_snapshot, owner));
        self.with_privileges_of(whose, f)
    }

    /// Runs `f` with `whose` as the effective role for privilege checks.
    pub(super) fn with_privileges_of<T>(
        &mut self,
        whose: PrivilegeRole,
        f: impl FnOnce(&mut Self) -> SqlResult<T>,
    ) -> SqlResult<T> {
        let before = std::mem::replace(&mut self.whose, whose);
        let result = f(self);
        self.whose = before;
        result
    }

    /// Copies the routine and sequence calls that another binder recorded.
    pub(super) fn use_all_of(&self, other: &Binder<'_>) {
        let found = other.uses.borrow();
        found.called.iter().for_each(|called| self.uses.borrow_mut().call(*called));
    }
}
