//! Compiles what enters and leaves a routine: its parameters, the variables of a trigger, and RETURN.

use sextant_catalog::{DeclaredType, FIRST_USER_OID, RoutineInfo};
use sextant_parser::plpgsql::SqlFragment;
use sextant_session::is_polymorphic;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, oids, sqlstate};

use super::{CallTypes, Compiler};
use crate::code::{Destination, Location, Op, Source, Variable, VariableKind};

/// The system columns of NEW and OLD. Each is a variable with a name such as `new.ctid`.
pub const SYSTEM_COLUMNS: [(&str, SqlType); 4] =
    [("tableoid", SqlType::OID), ("ctid", SqlType::TID), ("xmin", SqlType::XID), ("xmax", SqlType::XID)];

/// The hidden variables that pass the rows of a trigger's first and second transition table, as arrays.
pub const TRANSITION_VARIABLES: [&str; 2] = ["transition.first", "transition.second"];

/// The variables that follow NEW and OLD in the inputs of a trigger function.
const TRIGGER_VARIABLES: [(&str, SqlType); 10] = [
    ("tg_name", SqlType::NAME),
    ("tg_when", SqlType::TEXT),
    ("tg_level", SqlType::TEXT),
    ("tg_op", SqlType::TEXT),
    ("tg_relname", SqlType::NAME),
    ("tg_table_name", SqlType::NAME),
    ("tg_table_schema", SqlType::NAME),
    ("tg_relid", SqlType::OID),
    ("tg_nargs", SqlType::INT4),
    ("tg_argv", SqlType::TEXT_ARRAY),
];

fn mismatch(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
}

impl Compiler<'_> {
    pub(super) fn declare_signature(&mut self) -> SqlResult<()> {
        match self.routine {
            Some(routine) if routine.is_trigger_function() => self.declare_trigger_variables(),
            Some(routine) if routine.is_event_trigger_function() => {
                self.declare_input("tg_event", VariableKind::Scalar(SqlType::TEXT));
                self.declare_input("tg_tag", VariableKind::Scalar(SqlType::TEXT));
            }
            Some(routine) => self.declare_parameters(routine)?,
            None => {}
        }
        self.allocate_fixed_slots();
        self.add_name("found", self.code.found);
        if self.code.types.result.oid == oids::VOID {
            // A void result is an empty string, not NULL.
            self.emit(Op::Set(self.code.result, Datum::text("")));
        }
        Ok(())
    }

    /// Returns the type and [`Variable::user_type`] of a parameter or result that is `ty` in this call.
    fn in_call(&self, declared: DeclaredType, ty: SqlType) -> (SqlType, Option<u32>) {
        match CallTypes::family_of(declared.ty).and_then(|family| self.code.types.domains[family]) {
            Some((domain, typmod)) => (SqlType { typmod, ..ty }, Some(domain)),
            None => (ty, Some(declared.defining_oid()).filter(|oid| *oid >= FIRST_USER_OID)),
        }
    }

    pub(super) fn allocate_fixed_slots(&mut self) {
        let found = Variable::new(VariableKind::Scalar(SqlType::BOOL));
        self.code.found = self.allocate(Variable { name: "found".to_owned(), ..found });
        let ty = self.code.types.result;
        let (ty, user_type) = self.routine.map_or((ty, None), |routine| self.in_call(routine.result, ty));
        let kind = match &self.code.types.columns {
            Some(columns) => VariableKind::Row(columns.clone()),
            None => self.kind_of(ty),
        };
        self.code.result = self.allocate(Variable { user_type, ..Variable::new(kind) });
        self.code.query_value = self.allocate(Variable::new(VariableKind::Temporary));
    }

    fn declare_input(&mut self, name: &str, kind: VariableKind) {
        let slot = self.declare(name, Variable::new(kind));
        self.code.inputs.push(slot);
    }

    fn declare_trigger_variables(&mut self) {
        let row = self.code.types.trigger_row.clone().map_or(VariableKind::Record, VariableKind::Row);
        self.declare_input("new", row.clone());
        self.declare_input("old", row);
        for (name, ty) in TRIGGER_VARIABLES {
            self.declare_input(name, VariableKind::Scalar(ty));
        }
        for name in TRANSITION_VARIABLES {
            let rows = VariableKind::Scalar(SqlType::RECORD.array().unwrap_or(SqlType::UNKNOWN));
            let slot = self.declare(name, Variable::new(rows));
            self.code.transition_rows.push(slot);
        }
        let uses_system_columns = sextant_parser::has_token(self.body, |token| {
            SYSTEM_COLUMNS.iter().any(|(name, _)| token.is_name(name))
        });
        if uses_system_columns {
            for row in ["new", "old"] {
                for (name, ty) in SYSTEM_COLUMNS {
                    self.declare_input(&format!("{row}.{name}"), VariableKind::Scalar(ty));
                }
            }
        }
    }

    fn declare_parameters(&mut self, routine: &RoutineInfo) -> SqlResult<()> {
        let types = self.code.types.clone();
        let mut arguments = types.arguments.iter().copied();
        let has_columns = routine.result_columns().is_some();
        self.code.has_output_columns = has_columns;
        let mut columns = types.columns.iter().flat_map(|shape| &shape.fields).map(|field| field.ty);
        for (n, parameter) in routine.parameters.iter().enumerate() {
            let (is_input, is_output) = (parameter.way.is_input(), parameter.way.is_output());
            let output = if is_output && has_columns { columns.next() } else { Some(types.result) };
            let ty = if is_input { arguments.next() } else { output }.unwrap_or(parameter.of.ty);
            let (ty, user_type) = self.in_call(parameter.of, ty);
            let slot = self.declare(&format!("${}", n + 1), self.variable_of(ty, user_type));
            if let Some(name) = &parameter.name {
                if self.find_plain(name).is_some_and(|other| other != slot) {
                    let message = format!("parameter name \"{name}\" used more than once");
                    return Err(SqlError::new(sqlstate::INVALID_FUNCTION_DEFINITION, message));
                }
                self.code.variables[slot].name.clone_from(name);
                self.add_name(name, slot);
            }
            self.code.inputs.extend(is_input.then_some(slot));
            self.code.outputs.extend(is_output.then_some(slot));
        }
        self.code.parameter_count = routine.parameters.len();
        if is_polymorphic(routine.result.ty) && self.code.outputs.is_empty() {
            let (ty, user_type) = self.in_call(routine.result, types.result);
            self.declare("$0", self.variable_of(ty, user_type));
        }
        Ok(())
    }

    fn returns_set(&self) -> bool {
        self.routine.is_some_and(|routine| routine.gives_rows)
    }

    /// Returns the error for RETURN with a value, or `None` if RETURN must have one.
    fn refusal_of_value(&self) -> Option<SqlError> {
        let refused = |place: &str| mismatch(format!("RETURN cannot have a parameter in {place}"));
        if self.returns_set() {
            Some(refused("function returning set").hint("Use RETURN NEXT or RETURN QUERY."))
        } else if !self.code.outputs.is_empty() {
            Some(refused("function with OUT parameters"))
        } else if self.routine.is_some_and(|routine| routine.is_procedure) {
            Some(SqlError::syntax("RETURN cannot have a parameter in a procedure"))
        } else {
            matches!(self.code.types.result.oid, oids::VOID | oids::EVENT_TRIGGER)
                .then(|| refused("function returning void"))
        }
    }

    /// Compiles RETURN, which ends at the byte `end` of the body.
    pub(super) fn return_statement(&mut self, value: Option<&SqlFragment>, end: usize) -> SqlResult<()> {
        let value = match (value, self.refusal_of_value()) {
            (Some(value), Some(error)) => return Err(self.at(error, end.saturating_sub(value.text.len()))),
            (None, None) => return Err(self.at(SqlError::syntax("missing expression at or near \";\""), end)),
            (value, _) => value.map(|value| self.operand(value)),
        };
        // As in PostgreSQL, the routine's own handlers do not catch a failed conversion of its result.
        self.unwind_to(0);
        if let Some(value) = value {
            self.location = Location::ResultCast;
            self.evaluate(Source::Value(value), Destination::Result);
        }
        self.emit(Op::Return);
        Ok(())
    }

    pub(super) fn require_set(&self, statement: &str) -> SqlResult<()> {
        match self.returns_set() {
            true => Ok(()),
            false => Err(mismatch(format!("cannot use {statement} in a non-SETOF function"))),
        }
    }

    pub(super) fn return_next(&mut self, value: Option<&SqlFragment>) -> SqlResult<()> {
        self.require_set("RETURN NEXT")?;
        match (value, self.code.outputs.is_empty()) {
            (Some(_), false) => {
                return Err(mismatch("RETURN NEXT cannot have a parameter in function with OUT parameters"));
            }
            (None, true) => return Err(SqlError::syntax("missing expression at or near \";\"")),
            (None, false) => {}
            (Some(value), true) => {
                if let Some(slot) = self.find_plain(&value.text.to_ascii_lowercase())
                    && matches!(self.code.variables[slot].kind, VariableKind::Record)
                {
                    self.emit(Op::RequireAssigned(slot));
                }
                let value = self.operand(value);
                self.evaluate(Source::Value(value), Destination::Result);
            }
        }
        self.emit(Op::ReturnNext);
        Ok(())
    }

    pub(super) fn end_of_routine(&mut self) {
        self.location = Location::End;
        if self.refusal_of_value().is_some() {
            self.emit(Op::Return);
            return;
        }
        let is_trigger = self.routine.is_some_and(RoutineInfo::is_trigger_function);
        let kind = if is_trigger { "trigger procedure" } else { "function" };
        let message = format!("control reached end of {kind} without RETURN");
        self.emit(Op::Fail(SqlError::new(sqlstate::NO_RETURN_STATEMENT, message)));
    }
}
