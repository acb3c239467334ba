//! The variables and scopes of one routine call.

use std::sync::Arc;

use sextant_expr::DomainConstraints;
use sextant_parser::plpgsql::{DataType, SqlFragment, VariableConflict};
use sextant_session::{
    TransitionTable, ValueDomain, VariableScope as VariableNames, VariableType, VariableUse, Variables,
};
use sextant_values::{Datum, RowShape, SqlError, SqlResult, SqlType, sqlstate};

/// The declared type of a PL/pgSQL variable.
#[derive(Debug, Clone)]
pub(super) enum SlotType {
    /// A scalar type, with its constraints if it is a domain.
    Value(SqlType, Option<Arc<DomainConstraints>>),
    /// A row type with fixed columns.
    Row(Arc<RowShape>),
    /// A `record`, which takes the type of the row assigned to it.
    Record,
}

/// A PL/pgSQL variable and its current value.
#[derive(Debug, Clone)]
pub(super) struct Slot {
    pub(super) name: String,
    pub(super) holds: SlotType,
    pub(super) value: Datum,
    /// The row type currently held, if this is a `record` variable.
    pub(super) shape: Option<Arc<RowShape>>,
    pub(super) constant: bool,
    pub(super) not_null: bool,
    /// The declaration, if this is the variable of a bound cursor.
    pub(super) cursor: Option<Arc<BoundCursor>>,
}

/// A cursor that is declared with a query. The slots after its variable hold its arguments, so that the
/// query's cached plan finds them wherever the cursor is opened.
#[derive(Debug)]
pub(super) struct BoundCursor {
    pub(super) scroll: Option<bool>,
    pub(super) parameters: Vec<(String, DataType)>,
    pub(super) query: SqlFragment,
    /// The number of scopes around the declaration. The query sees the variables of no others.
    pub(super) scopes: usize,
}

/// The variables of one routine call. Blocks push and pop variables like a stack, so each variable has the same slot index in
/// every call.
#[derive(Debug, Default)]
pub(super) struct Frame {
    pub(super) slots: Vec<Slot>,
    pub(super) scopes: Vec<VariableNames>,
    pub(super) arguments: Vec<usize>,
    pub(super) conflict: VariableConflict,
    /// The transition tables of a trigger.
    pub(super) tables: Vec<TransitionTable>,
}

impl Slot {
    pub(super) fn new(name: &str, holds: SlotType, value: Datum) -> Slot {
        let shape = match (&holds, &value) {
            (SlotType::Record, Datum::Record(record)) => Some(record.shape.clone()),
            _ => None,
        };
        Slot { name: name.to_owned(), holds, value, shape, constant: false, not_null: false, cursor: None }
    }

    pub(super) fn constant(self) -> Slot {
        Slot { constant: true, ..self }
    }

    pub(super) fn of_type(&self) -> VariableType {
        match (&self.holds, &self.shape) {
            (SlotType::Value(ty, _), _) => VariableType::Value(*ty),
            (SlotType::Row(shape), _) | (SlotType::Record, Some(shape)) => VariableType::Row(shape.clone()),
            (SlotType::Record, None) => VariableType::Unassigned,
        }
    }

    fn domain(&self) -> ValueDomain {
        match &self.holds {
            SlotType::Value(_, None) => ValueDomain::Base,
            SlotType::Value(_, Some(rules)) if rules.oid != 0 => ValueDomain::Of(rules.oid),
            _ => ValueDomain::Unknown,
        }
    }

    /// Returns the variable's current row type, or `None` for a scalar or an unassigned record.
    pub(super) fn fields(&self) -> Option<&Arc<RowShape>> {
        match &self.holds {
            SlotType::Value(..) => None,
            SlotType::Row(shape) => Some(shape),
            SlotType::Record => self.shape.as_ref(),
        }
    }

    /// Rejects an assignment to a constant, or of NULL to a NOT NULL variable.
    pub(super) fn check(&self, value: &Datum) -> SqlResult<()> {
        if self.constant {
            let message = format!("variable \"{}\" is declared CONSTANT", self.name);
            return Err(SqlError::new("22005", message));
        }
        if self.not_null && value.is_null() {
            let message =
                format!("null value cannot be assigned to variable \"{}\" declared NOT NULL", self.name);
            return Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, message));
        }
        Ok(())
    }
}

impl Frame {
    /// Adds a variable to the innermost scope and returns its slot index.
    pub(super) fn declare(&mut self, slot: Slot) -> usize {
        let place = self.slots.len();
        if let Some(scope) = self.scopes.last_mut() {
            scope.variables.push((slot.name.clone(), place));
        }
        self.slots.push(slot);
        place
    }

    /// Adds a name for an existing slot to the innermost scope.
    pub(super) fn name(&mut self, name: &str, place: usize) {
        if let Some(scope) = self.scopes.last_mut() {
            scope.variables.push((name.to_owned(), place));
        }
    }

    /// Opens a scope. Returns the mark to pass to `close`.
    pub(super) fn open(&mut self, label: Option<&str>) -> (usize, usize) {
        let before = (self.scopes.len(), self.slots.len());
        self.scopes.push(VariableNames { label: label.map(str::to_owned), variables: Vec::new() });
        before
    }

    pub(super) fn close(&mut self, (scopes, slots): (usize, usize)) {
        self.scopes.truncate(scopes);
        self.slots.truncate(slots);
    }

    /// Returns the variables that statements can currently reference.
    pub(super) fn variables(&self) -> Variables {
        Variables {
            scopes: self.scopes.clone(),
            types: self.slots.iter().map(Slot::of_type).collect(),
            domains: self.slots.iter().map(Slot::domain).collect(),
            argument_indexes: self.arguments.clone(),
            conflict_resolution: self.conflict,
            transition_tables: self.tables.clone(),
            resolved_references: None,
        }
    }

    /// Returns the names visible to dynamic SQL: only the transition tables, if there are any.
    pub(super) fn only_tables(&self) -> Option<Arc<Variables>> {
        let given = || Variables { transition_tables: self.tables.clone(), ..Variables::default() };
        (!self.tables.is_empty()).then(|| Arc::new(given()))
    }

    /// Returns the current types of the variables that a statement uses.
    pub(super) fn types_of(&self, used: &[VariableUse]) -> Vec<VariableType> {
        used.iter().map(|one| self.slots[one.variable_index].of_type()).collect()
    }

    /// Whether the variables in `used` still have these types.
    pub(super) fn has_types(&self, used: &[VariableUse], types: &[VariableType]) -> bool {
        used.iter().zip(types).all(|(one, ty)| match (self.slots.get(one.variable_index), ty) {
            (Some(Slot { holds: SlotType::Value(own, _), .. }), VariableType::Value(ty)) => own == ty,
            (Some(slot), ty) => match (slot.fields(), ty) {
                (Some(own), VariableType::Row(shape)) => Arc::ptr_eq(own, shape) || own == shape,
                _ => false,
            },
            (None, _) => false,
        })
    }

    /// Returns the current values of the variables in `used`, as statement parameters.
    pub(super) fn values(&self, used: &[VariableUse]) -> Vec<Datum> {
        let value = |one: &VariableUse| {
            let value = &self.slots[one.variable_index].value;
            match one.field_index {
                None => value.clone(),
                Some(n) => value.as_record().and_then(|row| row.values.get(n)).cloned().unwrap_or_default(),
            }
        };
        used.iter().map(value).collect()
    }

    /// Returns the slot index of the innermost variable with this unqualified name.
    pub(super) fn find(&self, name: &str) -> Option<usize> {
        let in_scope =
            |scope: &VariableNames| scope.variables.iter().rfind(|(own, _)| own == name).map(|one| one.1);
        self.scopes.iter().rev().find_map(in_scope)
    }
}
