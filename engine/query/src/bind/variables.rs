//! Resolves references to the variables and arguments of the routine that contains a statement.
//!
//! Each referenced variable becomes a parameter of the statement. The binder records the references, so that the caller knows
//! which values to pass.

use std::sync::Arc;

use sextant_expr::rel::Rel;
use sextant_expr::{ColumnMapping, Expr, FunctionScanItem, RowsSource, SetReturningCall, SpilledRows};
use sextant_parser::ast::ObjectName;
use sextant_parser::plpgsql::VariableConflict;
use sextant_plpgsql::{RECORD_ERROR_ROUTINE, TRANSITION_VARIABLES};
use sextant_session::{ROUTINE_LABEL, TransitionTable, ValueDomain, VariableType, VariableUse, Variables};
use sextant_values::{Datum, RowShape, SqlError, SqlResult, SqlType, sqlstate};

use super::notation::Notation;
use super::{Binder, Scope, ScopeColumn, TypedExpr, unassigned_record_error};

/// The size up to which a transition table needs no plan of its own.
const PASSED_ROWS_MAX: usize = 64;

impl Binder<'_> {
    /// Returns the variables in scope. There are none inside a view or another stored definition.
    fn variables_here(&self) -> Option<Arc<Variables>> {
        self.variables.clone().filter(|_| self.within.is_empty())
    }

    /// Rejects a column reference that also matches a variable, unless the conflict setting chooses between them.
    pub(super) fn refuse_ambiguous(&mut self, names: &[String]) -> SqlResult<()> {
        match self.variables_here() {
            Some(variables)
                if variables.conflict_resolution == VariableConflict::Error
                    && variables.find(names).is_some() =>
            {
                self.variable(names).transpose()?;
                let message = format!("column reference \"{}\" is ambiguous", names.join("."));
                Err(SqlError::new(sqlstate::AMBIGUOUS_COLUMN, message)
                    .detail("It could refer to either a PL/pgSQL variable or a table column."))
            }
            _ => Ok(()),
        }
    }

    /// Resolves a name as a variable if variables take precedence over columns.
    pub(super) fn variable_first(&mut self, names: &[String]) -> Option<SqlResult<TypedExpr>> {
        self.variables_here()
            .filter(|variables| variables.conflict_resolution == VariableConflict::Variable)?;
        self.variable(names)
    }

    /// Binds a reference to a variable or one of its fields. Returns `None` if no variable has that name.
    pub(super) fn variable(&mut self, names: &[String]) -> Option<SqlResult<TypedExpr>> {
        let variables = self.variables_here()?;
        let (place, rest) = variables.find(names)?;
        if names.len() - rest.len() > 1 {
            self.note(format!("{ROUTINE_LABEL}{}", names[0]), 0);
        }
        let name = || names[names.len() - rest.len() - 1].clone();
        let of = |variable, field, ty| (VariableUse { variable_index: variable, field_index: field }, ty);
        let (used, ty) = match (&variables.types[place], rest) {
            (VariableType::Value(ty), []) => of(place, None, *ty),
            (VariableType::Row(shape), []) => of(place, None, shape.ty),
            (VariableType::Row(shape), [field]) => {
                let n = match field_of_record(&name(), shape, field) {
                    Ok(n) => n,
                    // The system columns of NEW and OLD are variables of their own.
                    Err(error) => {
                        return self.variable(&[format!("{}.{field}", name())]).or(Some(Err(error)));
                    }
                };
                self.note_fields(self.known_fields(shape.ty, shape).iter().flat_map(|known| known.get(n)));
                let number = variables.argument_indexes.iter().position(|argument| *argument == place);
                self.notation = number.map(|n| Notation::ArgumentField(n as u32 + 1));
                of(place, Some(n), shape.fields[n].ty)
            }
            (VariableType::Unassigned, []) => of(place, None, SqlType::RECORD),
            (VariableType::Unassigned, _) => return Some(Err(unassigned_record_error(&name()))),
            _ => return None,
        };
        Some(Ok(self.used(used, ty)))
    }

    /// Whether the statement is part of a routine, in which `$n` can only be an argument.
    pub(super) fn has_only_arguments(&self) -> bool {
        // Every PL/pgSQL routine has FOUND.
        self.variables_here()
            .is_some_and(|all| !all.argument_indexes.is_empty() || all.find(&["found".to_owned()]).is_some())
    }

    /// Binds a positional reference to a routine argument, such as `$1`.
    pub(super) fn argument(&mut self, number: u32) -> Option<TypedExpr> {
        let variables = self.variables_here()?;
        let variable = match usize::try_from(number).ok()?.checked_sub(1) {
            Some(place) => *variables.argument_indexes.get(place)?,
            // A polymorphic PL/pgSQL function has a variable of its result type.
            None => variables.find(&["$0".to_owned()])?.0,
        };
        Some(self.whole_variable(variable))
    }

    pub(super) fn whole_variable(&mut self, variable: usize) -> TypedExpr {
        let ty = match self.variables.as_ref().map(|all| &all.types[variable]) {
            Some(VariableType::Value(ty)) => *ty,
            Some(VariableType::Row(shape)) => shape.ty,
            _ => SqlType::RECORD,
        };
        self.used(VariableUse { variable_index: variable, field_index: None }, ty)
    }

    /// Binds a reference to a transition table.
    pub(super) fn transition_table(&mut self, name: &str, shown: &str) -> Option<(Rel, Scope)> {
        let variables = self.variables_here()?;
        let (table, variable) = variables
            .transition_tables
            .iter()
            .zip(TRANSITION_VARIABLES)
            .find(|(table, _)| table.name == name)?;
        let width = table.shape.fields.len();
        let rel = match variables.find(&[variable.to_owned()]) {
            Some((slot, _)) if passes_transition_rows(&variables.transition_tables) => {
                self.unnest_variable(slot, width)?
            }
            _ if let Some(rows) = SpilledRows::of_table(table) => {
                Rel::Functions(vec![rows.to_scan(width)], false)
            }
            _ => {
                let row = |row: &Vec<Datum>| row.iter().cloned().map(Expr::Const).collect();
                Rel::Values { rows: table.rows.iter().map(row).collect(), width }
            }
        };
        let columns = table.shape.fields.iter().map(|field| ScopeColumn {
            table_alias: shown.to_owned(),
            name: field.name.clone(),
            ty: field.ty,
            table_oid: 0,
            item_oid: 0,
            attnum: 0,
            is_qualified_only: false,
            is_function_value: false,
            target_use: None,
            virtual_value: None,
            domain: ValueDomain::Unknown,
        });
        let scope = Scope { columns: columns.collect(), ..Scope::default() };
        Some((rel, scope))
    }

    /// Returns a scan of the records in an array variable.
    fn unnest_variable(&mut self, variable: usize, width: usize) -> Option<Rel> {
        let array = self.whole_variable(variable);
        let call = SetReturningCall {
            function: sextant_functions::find_set_returning("unnest", &[array.ty]).ok()?.function.run,
            arg_types: vec![array.ty],
            args: vec![array.expr],
            result_type: SqlType::RECORD,
            column_definitions: None,
        };
        let item = FunctionScanItem { source: RowsSource::Call(call), form: ColumnMapping::Fields(width) };
        Some(Rel::Functions(vec![item], false))
    }

    /// Fails if the target of a statement names a transition table, which hides a table of that name.
    pub(super) fn refuse_transition_target(&self, name: &ObjectName) -> SqlResult<()> {
        let variables = self.variables_here().filter(|_| !name.is_qualified());
        if variables.is_some_and(|all| all.transition_tables.iter().any(|table| table.name == name.name())) {
            let message =
                format!("relation \"{}\" cannot be the target of a modifying statement", name.name());
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        Ok(())
    }

    /// Returns the parameter that passes a variable's value, adding it if necessary.
    pub(super) fn used(&mut self, one: VariableUse, ty: SqlType) -> TypedExpr {
        let domain =
            self.variables.as_ref().and_then(|all| match (&all.types[one.variable_index], one.field_index) {
                (VariableType::Row(shape), Some(field)) => Some(self.domain_of_field(shape, field)),
                _ => all.domains.get(one.variable_index).copied(),
            });
        if let Some(value) = self.inlined_argument(one) {
            return TypedExpr::new(value, ty).with_domain(domain.unwrap_or_default());
        }
        let known = self.used_variables.iter().position(|other| *other == one);
        let n = known.unwrap_or_else(|| {
            self.used_variables.push(one);
            self.param_types.push(Some(ty));
            self.used_variables.len() - 1
        });
        TypedExpr::new(Expr::Param(n), ty).with_domain(domain.unwrap_or_default())
    }

    /// Returns the caller's expression for a parameter of an inlined function.
    fn inlined_argument(&mut self, one: VariableUse) -> Option<Expr> {
        let whole = self.inlined_arguments.as_ref()?.get(one.variable_index)?.clone();
        let value = match one.field_index {
            Some(field) => Expr::Field(Box::new(whole), field),
            None => whole,
        };
        let is_lateral = value.any_subexpr(&mut |part| matches!(part, Expr::Outer(_)));
        Some(if is_lateral { self.outer_reference(0, value) } else { value })
    }

    /// Returns the fields of the row variable that parameter `n` passes.
    pub(super) fn shape_of_parameter(&self, n: usize) -> Option<Arc<RowShape>> {
        let of = self.used_variables.get(n).filter(|used| used.field_index.is_none())?;
        match self.variables.as_ref()?.types.get(of.variable_index)? {
            VariableType::Row(shape) => Some(shape.clone()),
            _ => None,
        }
    }
}

/// Returns the position of a field in the row variable `name`.
pub(super) fn field_of_record(name: &str, shape: &RowShape, field: &str) -> SqlResult<usize> {
    shape.fields.iter().position(|known| known.name == field).ok_or_else(|| {
        SqlError::new(sqlstate::UNDEFINED_COLUMN, format!("record \"{name}\" has no field \"{field}\""))
            .routine(RECORD_ERROR_ROUTINE)
    })
}

/// Whether an error is about the columns of a row variable. PostgreSQL reports no position for those.
pub fn is_record_error(error: &SqlError) -> bool {
    error.routine.as_deref() == Some(RECORD_ERROR_ROUTINE)
}

/// Whether static statements get the rows of these tables as parameters, so that their plans serve later
/// calls. Otherwise a plan holds the rows, and is made for their number.
#[must_use]
pub fn passes_transition_rows(tables: &[TransitionTable]) -> bool {
    tables.iter().all(|table| table.rows.len() <= PASSED_ROWS_MAX && SpilledRows::of_table(table).is_none())
}
