//! Names that mean neither a column nor a relation: the variables and arguments of the routine that a statement is part of.
//!
//! A statement gets them as parameters. What it uses is noted, so that whoever runs it knows which values to give.

use std::sync::Arc;

use sextant_parser::plpgsql::Conflict;
use sextant_values::{Datum, RowShape, SqlError, SqlResult, SqlType, sqlstate};

use super::rel::Rel;
use super::{Binder, Scope, ScopeColumn, Typed};
use crate::expr::Expr;

/// What can be named at a place of a routine.
#[derive(Debug, Clone, Default)]
pub struct Variables {
    /// The innermost last.
    pub scopes: Vec<Names>,
    /// By the places that the scopes give.
    pub types: Vec<VariableType>,
    /// The places of $1, $2 ...
    pub arguments: Vec<usize>,
    /// What counts where a column has the same name.
    pub conflict: Conflict,
    /// Rows that it can name as tables.
    pub tables: Vec<GivenTable>,
}

/// Rows with a name that a trigger's function reads as a table.
#[derive(Debug, Clone)]
pub struct GivenTable {
    pub name: String,
    pub shape: Arc<RowShape>,
    pub rows: Arc<Vec<Vec<Datum>>>,
}

/// The names of a block, a loop or a routine.
#[derive(Debug, Clone, Default)]
pub struct Names {
    pub label: Option<String>,
    /// Each with its place among all variables.
    pub all: Vec<(String, usize)>,
}

/// What a variable holds.
#[derive(Debug, Clone, PartialEq)]
pub enum VariableType {
    Value(SqlType),
    Row(Arc<RowShape>),
    /// A record that nothing was assigned to.
    Unassigned,
}

/// A variable, or a field of it, that a statement uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Use {
    pub variable: usize,
    pub field: Option<usize>,
}

impl Variables {
    /// The place of a variable, and the names behind its own.
    pub fn find<'n>(&self, names: &'n [String]) -> Option<(usize, &'n [String])> {
        find(&self.scopes, names)
    }
}

/// The place of a variable, and the names behind its own: a label may stand before that.
pub(crate) fn find<'n>(scopes: &[Names], names: &'n [String]) -> Option<(usize, &'n [String])> {
    let (first, rest) = names.split_first()?;
    let named =
        |scope: &Names, name: &String| scope.all.iter().rfind(|(own, _)| own == name).map(|one| one.1);
    for scope in scopes.iter().rev() {
        if let Some(place) = named(scope, first) {
            return Some((place, rest));
        }
        if let (Some(label), [second, rest @ ..]) = (&scope.label, rest)
            && label == first
            && let Some(place) = named(scope, second)
        {
            return Some((place, rest));
        }
    }
    None
}

impl Binder<'_> {
    /// The variables that names may mean here: none in what the catalog keeps.
    fn variables_here(&self) -> Option<Arc<Variables>> {
        self.variables.clone().filter(|_| self.within.is_empty())
    }

    /// Whether a name that means a column means a variable, too, and nothing says which.
    pub(super) fn refuse_ambiguous(&self, names: &[String]) -> SqlResult<()> {
        match self.variables_here() {
            Some(variables) if variables.conflict == Conflict::Error && variables.find(names).is_some() => {
                let message = format!("column reference \"{}\" is ambiguous", names.join("."));
                Err(SqlError::new(sqlstate::AMBIGUOUS_COLUMN, message)
                    .detail("It could refer to either a PL/pgSQL variable or a table column."))
            }
            _ => Ok(()),
        }
    }

    /// Whether variables count before columns.
    pub(super) fn variable_first(&mut self, names: &[String]) -> Option<SqlResult<Typed>> {
        self.variables_here().filter(|variables| variables.conflict == Conflict::Variable)?;
        self.variable(names)
    }

    /// What a name means that is no column's, if a variable has it.
    pub(super) fn variable(&mut self, names: &[String]) -> Option<SqlResult<Typed>> {
        let variables = self.variables_here()?;
        let (place, rest) = variables.find(names)?;
        let name = || names[names.len() - rest.len() - 1].clone();
        let of = |variable, field, ty| (Use { variable, field }, ty);
        let (used, ty) = match (&variables.types[place], rest) {
            (VariableType::Value(ty), []) => of(place, None, *ty),
            (VariableType::Row(shape), []) => of(place, None, shape.ty),
            (VariableType::Row(shape), [field]) => {
                let Some(n) = shape.fields.iter().position(|known| known.name == *field) else {
                    let message = format!("record \"{}\" has no field \"{field}\"", name());
                    return Some(Err(SqlError::new(sqlstate::UNDEFINED_COLUMN, message)));
                };
                of(place, Some(n), shape.fields[n].ty)
            }
            (VariableType::Unassigned, _) => return Some(Err(unassigned(&name()))),
            _ => return None,
        };
        Some(Ok(self.used(used, ty)))
    }

    /// `$1` of a routine.
    pub(super) fn argument(&mut self, number: u32) -> Option<Typed> {
        let variables = self.variables_here()?;
        let place = usize::try_from(number).ok()?.checked_sub(1)?;
        let variable = *variables.arguments.get(place)?;
        let ty = match &variables.types[variable] {
            VariableType::Value(ty) => *ty,
            VariableType::Row(shape) => shape.ty,
            VariableType::Unassigned => return None,
        };
        Some(self.used(Use { variable, field: None }, ty))
    }

    /// The rows that a name means as a table.
    pub(super) fn given_table(&self, name: &str, shown: &str) -> Option<(Rel, Scope)> {
        let variables = self.variables_here()?;
        let table = variables.tables.iter().find(|table| table.name == name)?;
        let row = |row: &Vec<Datum>| row.iter().cloned().map(Expr::Const).collect();
        let rows = table.rows.iter().map(row).collect();
        let columns = table.shape.fields.iter().map(|field| ScopeColumn {
            table: shown.to_owned(),
            name: field.name.clone(),
            ty: field.ty,
            table_oid: 0,
            attnum: 0,
            merged: false,
        });
        let scope = Scope { columns: columns.collect(), ..Scope::default() };
        Some((Rel::Values { rows, width: table.shape.fields.len() }, scope))
    }

    /// The parameter that a variable is given as.
    fn used(&mut self, one: Use, ty: SqlType) -> Typed {
        let known = self.used.iter().position(|other| *other == one);
        let n = known.unwrap_or_else(|| {
            self.used.push(one);
            self.params.push(Some(ty));
            self.used.len() - 1
        });
        Typed::new(Expr::Param(n), ty)
    }

    /// The fields of a variable that a parameter stands for.
    pub(super) fn shape_of_parameter(&self, n: usize) -> Option<Arc<RowShape>> {
        let of = self.used.get(n).filter(|used| used.field.is_none())?;
        match self.variables.as_ref()?.types.get(of.variable)? {
            VariableType::Row(shape) => Some(shape.clone()),
            _ => None,
        }
    }
}

pub fn unassigned(name: &str) -> SqlError {
    SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, format!("record \"{name}\" is not assigned yet"))
        .detail("The tuple structure of a not-yet-assigned record is indeterminate.")
}
