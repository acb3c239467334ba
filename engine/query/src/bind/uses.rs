//! What a statement uses, and whether it may: relations with their columns, routines, sequences.
//!
//! The binder notes each use with the role whose rights count: the session's, or the owner of the view that the use stands in. One check
//! compares all of them with what was given; a plan keeps its answer as long as catalog and role stay the same. Where a superuser's
//! rights count nothing is noted.

use std::collections::BTreeSet;
use std::sync::Arc;

use sextant_catalog::{CatalogView, Commented, Rights, RoutineInfo, ViewInfo};
use sextant_values::SqlResult;

use super::{Binder, ScopeColumn};
use crate::expr::Expr;

/// Whose rights count; `None` for one who may do everything, and for the system's own definitions.
pub(super) type Whose = Option<u32>;

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct Uses {
    relations: Vec<RelationUse>,
    called: Vec<Called>,
}

/// How a relation is used.
#[derive(Debug)]
struct RelationUse {
    oid: u32,
    role: u32,
    needs: Rights,
    /// By number from 1, with what is done to them.
    columns: BTreeSet<(i16, ColumnUse)>,
    /// The use of the view that it is behind: if that reads, it is read, too.
    behind: Option<usize>,
    /// It is behind a view. Its columns are read with the view's, not for themselves.
    is_behind: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum ColumnUse {
    Read,
    Insert,
    Update,
}

/// What the session's role calls, whatever view the call stands in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Called {
    Routine(u32),
    /// By `nextval`.
    Sequence(u32),
}

/// For each column of a relation the one behind it, if that is a column.
type Behind = Vec<Option<usize>>;

/// The relations that a change goes through, from the one that the statement names to the table: the use of each, and which of its
/// columns is behind each column of the one before it. `None` for just the same ones.
#[derive(Debug, Clone, Default)]
pub(super) struct WayThrough(pub(super) Vec<(Option<usize>, Option<Behind>)>);

/// The role whose rights are to be looked at, if it has not all of them.
pub(super) fn counting(view: &CatalogView, role: u32) -> Whose {
    (!view.is_superuser(role)).then_some(role)
}

/// What it takes to read a relation, and to lock rows of it.
pub(super) fn to_read(is_locked: bool) -> Rights {
    if is_locked { Rights::SELECT | Rights::UPDATE } else { Rights::SELECT }
}

impl Uses {
    fn relation(&mut self, oid: u32, role: u32, needs: Rights) -> usize {
        let is_it = |one: &RelationUse| (one.oid, one.role, one.is_behind) == (oid, role, false);
        if let Some(n) = self.relations.iter().position(is_it) {
            self.relations[n].needs = self.relations[n].needs | needs;
            return n;
        }
        let columns = BTreeSet::new();
        self.relations.push(RelationUse { oid, role, needs, columns, behind: None, is_behind: false });
        self.relations.len() - 1
    }

    fn call(&mut self, called: Called) {
        if !self.called.contains(&called) {
            self.called.push(called);
        }
    }

    /// 42501 for the first use that is not allowed.
    fn check(&self, view: &CatalogView, session: Whose) -> SqlResult<()> {
        let mut needed = Vec::with_capacity(self.relations.len());
        for one in &self.relations {
            let above: Option<&Rights> = one.behind.and_then(|above| needed.get(above));
            let needs = one.needs | above.map_or(Rights::NONE, |above| *above & Rights::SELECT);
            needed.push(needs);
            if !one.is_allowed(needs, view) {
                return Err(view.denied(Commented::Relation(one.oid, 0)));
            }
        }
        let Some(role) = session else { return Ok(()) };
        for called in &self.called {
            let (on, any_of) = match called {
                Called::Routine(oid) => (Commented::Routine(*oid), Rights::EXECUTE),
                Called::Sequence(oid) => (Commented::Relation(*oid, 0), Rights::USAGE | Rights::UPDATE),
            };
            if (view.rights(role, on) & any_of).is_empty() {
                return Err(view.denied(on));
            }
        }
        Ok(())
    }
}

impl RelationUse {
    fn is_allowed(&self, needs: Rights, view: &CatalogView) -> bool {
        let lacking = needs.without(view.rights(self.role, Commented::Relation(self.oid, 0)));
        // What is not given on the relation may be given on all columns that it is wanted of.
        let of_columns = [
            (Rights::SELECT, ColumnUse::Read),
            (Rights::INSERT, ColumnUse::Insert),
            (Rights::UPDATE, ColumnUse::Update),
        ];
        let is_given = |right: Rights, column: i16| {
            view.rights(self.role, Commented::Relation(self.oid, i32::from(column))).has(right)
        };
        lacking.each().all(|right| {
            let Some((_, how)) = of_columns.iter().find(|(of, _)| *of == right) else { return false };
            let mut wanted = self.columns.iter().filter(|(_, other)| other == how).peekable();
            match wanted.peek() {
                Some(_) => wanted.all(|(column, _)| is_given(right, *column)),
                // `count(*)`, FOR UPDATE: any column will do.
                None => view.columns_given(self.oid).any(|column| is_given(right, column as i16)),
            }
        })
    }
}

impl Binder<'_> {
    /// 42501 where the statement does what its role may not.
    pub fn check_rights(&self) -> SqlResult<()> {
        self.uses.borrow().check(&self.view, self.session)
    }

    /// Notes that a relation is used.
    pub(super) fn use_relation(&self, oid: u32, needs: Rights) -> Option<usize> {
        self.whose.map(|role| self.uses.borrow_mut().relation(oid, role, needs))
    }

    /// Notes that a relation's rows are changed, though its rules may do something else.
    pub(crate) fn use_changed(&self, oid: u32, needs: Rights) {
        self.use_relation(oid, needs);
    }

    /// Notes a relation that is written to through a view.
    pub(super) fn use_behind(&self, oid: u32, needs: Rights, view: Option<usize>) -> Option<usize> {
        let role = self.whose?;
        let relations = &mut self.uses.borrow_mut().relations;
        let columns = BTreeSet::new();
        relations.push(RelationUse { oid, role, needs, columns, behind: view, is_behind: true });
        Some(relations.len() - 1)
    }

    /// Whether a statement reads what it changes. One whose rights are not looked at may.
    pub(super) fn is_read(&self, way: &WayThrough) -> bool {
        let relations = &self.uses.borrow().relations;
        let is_read = |used: Option<usize>| used.is_none_or(|n| relations[n].needs.has(Rights::SELECT));
        way.0.iter().any(|(used, _)| is_read(*used))
    }

    /// Notes that a column is looked at.
    pub(super) fn use_column(&self, column: &ScopeColumn) {
        let Some(role) = self.whose.filter(|_| column.attnum > 0) else { return };
        let mut uses = self.uses.borrow_mut();
        for one in uses.relations.iter_mut().filter(|one| (one.oid, one.role) == (column.table_oid, role)) {
            one.columns.insert((column.attnum, ColumnUse::Read));
            if !one.is_behind {
                one.needs = one.needs | Rights::SELECT;
            }
        }
    }

    /// Notes that a column (from 0) of what a statement changes is given a value.
    pub(super) fn use_written(&self, way: &WayThrough, column: usize, right: Rights) {
        let how = if right == Rights::INSERT { ColumnUse::Insert } else { ColumnUse::Update };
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

    /// Notes that what a statement changes needs another right.
    pub(super) fn use_more(&self, way: &WayThrough, right: Rights) {
        for used in way.0.iter().filter_map(|(used, _)| *used) {
            let one = &mut self.uses.borrow_mut().relations[used];
            one.needs = one.needs | right;
        }
    }

    /// Notes that a routine is called.
    pub(super) fn use_routine(&self, routine: &RoutineInfo) {
        if self.session.is_some() {
            self.uses.borrow_mut().call(Called::Routine(routine.oid));
        }
    }

    /// Notes that values are drawn from a sequence.
    pub(super) fn use_sequence(&self, oid: u32) {
        if self.session.is_some() {
            self.uses.borrow_mut().call(Called::Sequence(oid));
        }
    }

    /// Binds what may turn out not to be used: calls in it are not noted.
    pub(super) fn unused<T>(&mut self, f: impl FnOnce(&mut Self) -> T) -> T {
        let before = self.uses.borrow().called.len();
        let result = f(self);
        self.uses.borrow_mut().called.truncate(before);
        result
    }

    /// Notes the calls in an expression that is used after all.
    pub(super) fn use_calls(&self, expr: &Expr) {
        if self.session.is_none() {
            return;
        }
        expr.any(&mut |part| {
            match part {
                Expr::Routine(call) => self.use_routine(&call.callee.routine),
                Expr::NextVal(sequence) if !self.view.is_of_identity(sequence) => {
                    self.use_sequence(sequence.oid);
                }
                _ => {}
            }
            false
        });
    }

    /// Binds what a view says, with the rights of its owner or, as `security_invoker`, of the session.
    pub(super) fn as_owner<T>(
        &mut self,
        view: &Arc<ViewInfo>,
        f: impl FnOnce(&mut Self) -> SqlResult<T>,
    ) -> SqlResult<T> {
        let whose = match view.is_invoker() {
            true => self.session,
            false => counting(&self.view, self.view.owner_of(Commented::Relation(view.oid, 0))),
        };
        self.with_rights_of(whose, f)
    }

    /// Binds with the rights of another role.
    pub(super) fn with_rights_of<T>(
        &mut self,
        whose: Whose,
        f: impl FnOnce(&mut Self) -> SqlResult<T>,
    ) -> SqlResult<T> {
        let before = std::mem::replace(&mut self.whose, whose);
        let result = f(self);
        self.whose = before;
        result
    }

    /// Notes what another binder has found for this one.
    pub(super) fn use_all_of(&self, other: &Binder<'_>) {
        let found = other.uses.borrow();
        found.called.iter().for_each(|called| self.uses.borrow_mut().call(*called));
    }
}
