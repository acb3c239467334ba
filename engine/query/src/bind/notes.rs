//! What the names and values of a definition are, noted while it is bound: [`crate::deparse`] writes it back with them.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::Arc;

use sextant_catalog::ViewInfo;
use sextant_parser::ast;
use sextant_parser::ast::{At, FromItem};
use sextant_values::{Datum, SqlResult, SqlType};

use super::locking::is_hidden;
use super::{Binder, Declared, Scope, Typed, Variables};
use crate::expr::Expr;

/// Each thing by the place of its decisive token in the definition's text.
#[derive(Debug, Default)]
pub(crate) struct Notes {
    /// The types of expressions, before anything is converted.
    pub(crate) types: HashMap<u32, SqlType>,
    /// What literals without a type of their own were read as.
    pub(crate) literals: HashMap<u32, (Datum, SqlType)>,
    /// The relations that names mean; none for queries of WITH.
    pub(crate) relations: HashMap<u32, u32>,
    /// The routines of users that are called.
    pub(crate) routines: HashMap<u32, u32>,
    /// What names of types mean.
    pub(crate) declared: HashMap<u32, Declared>,
    /// The columns of items of FROM under the names that the definition knows them by. A column that is gone has none.
    pub(crate) columns: HashMap<u32, Vec<(String, SqlType)>>,
    /// The fields that `(row).*` stands for.
    pub(crate) fields: HashMap<u32, Vec<String>>,
}

/// Where an item of FROM stands.
pub(crate) fn place_of(item: &FromItem) -> At {
    match item {
        FromItem::Table { relation, .. } => relation.name.at,
        FromItem::Function { functions, .. } => functions.first().map_or(At(0), |(function, _)| function.at),
        FromItem::Query { at, .. } | FromItem::Join { at, .. } => *at,
        FromItem::XmlTable(_) => At(0),
    }
}

impl Binder<'_> {
    /// Notes something, if anybody wants to know.
    pub(super) fn note_in(&self, f: impl FnOnce(&mut Notes)) {
        if let Some(notes) = &self.notes {
            f(&mut notes.borrow_mut());
        }
    }

    pub(super) fn note_literal(&self, at: Option<At>, settled: &Typed) {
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
            notes.columns.insert(place_of(item).0, columns);
        });
    }

    /// Binds something, and notes what is in it.
    fn noting<T>(&mut self, f: impl FnOnce(&mut Self) -> SqlResult<T>) -> (SqlResult<T>, Notes) {
        let outer = self.notes.replace(RefCell::default());
        let bound = f(self);
        let notes = std::mem::replace(&mut self.notes, outer);
        (bound, notes.map(RefCell::into_inner).unwrap_or_default())
    }

    /// What there is in the query of a view, given once more with its places.
    pub(crate) fn notes_of_view(&mut self, view: &Arc<ViewInfo>, query: &ast::Query) -> SqlResult<Notes> {
        self.inside(view, |binder| {
            let (bound, notes) = binder.noting(|binder| binder.query(query));
            bound.map(|_| notes)
        })
    }

    /// The same of an action of a rule, as far as it can be bound: what it changes may have rules of its own.
    pub(crate) fn notes_of_action(mut self, action: &ast::Statement, rows: Arc<Variables>) -> Notes {
        self.variables = Some(rows);
        self.noting(|binder| binder.action(action)).1
    }

    /// The same of the condition of a rule.
    pub(crate) fn notes_of_condition(mut self, condition: &ast::Expr, rows: Arc<Variables>) -> Notes {
        self.variables = Some(rows);
        self.noting(|binder| binder.expr(condition, &Scope::default())).1
    }

    /// The same of an expression over these columns.
    pub(crate) fn notes_of_expression(&mut self, expr: &ast::Expr, scope: &Scope) -> SqlResult<Notes> {
        let (bound, notes) = self.noting(|binder| binder.expr(expr, scope));
        bound.map(|_| notes)
    }
}
