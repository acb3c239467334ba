//! Compiles routines against the catalog, and describes their variables to the statements inside them.

use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, Language, NameResolver, RoutineBody, RoutineInfo};
use sextant_expr::Callee;
use sextant_parser::ast::ObjectName;
use sextant_parser::plpgsql::{DataType, VariableConflict};
use sextant_plpgsql::code::{Code, Slot, VariableKind};
use sextant_plpgsql::{CallTypes, Frame, Guard, TypeResolver};
use sextant_session::routine_body::{BodyKind, ParsedBody};
use sextant_session::{ValueDomain, VariableType, VariableUse, Variables};
use sextant_values::{Datum, RowShape, SqlResult, SqlType, TypeCatalog, oids};

use super::{Binder, TypedExpr};

pub(super) fn columns_of(ty: SqlType, view: &CatalogSnapshot) -> Option<Arc<RowShape>> {
    if ty.is_composite() { NameResolver::new(Some(view), &[]).row_shape(ty.oid) } else { None }
}

/// Returns the types of a call. `declared` is the column definition list of the calling statement.
pub fn call_types(callee: &Callee, declared: Option<&Arc<RowShape>>, view: &CatalogSnapshot) -> CallTypes {
    let columns = callee.result_shape.as_ref().or(declared).cloned();
    // A parameter has the length or precision of its domain, but never that of its argument.
    let arguments = callee.arg_types.iter().zip(callee.routine.inputs()).map(|(ty, input)| {
        let typmod = if input.of.oid == input.of.ty.oid { -1 } else { input.of.ty.typmod };
        if ty.element().unwrap_or(*ty).is_row() { *ty } else { SqlType { typmod, ..*ty } }
    });
    CallTypes {
        arguments: arguments.collect(),
        collation: callee.input_collation.0,
        domains: callee
            .polymorphic_domains
            .map(|oid| view.type_info(oid?).map(|info| (info.oid, info.value_type().typmod))),
        columns: columns.or_else(|| columns_of(callee.result_type, view)),
        ..CallTypes::returning(callee.result_type)
    }
}

/// Gives the polymorphic parameters of an SQL function the domains of a call.
pub fn set_polymorphic_domains(variables: &mut Variables, routine: &RoutineInfo, domains: [Option<u32>; 2]) {
    for (domain, input) in variables.domains.iter_mut().zip(routine.inputs()) {
        if let Some(oid) = domain_in_call(input.of.ty, domains) {
            *domain = ValueDomain::Of(oid);
        }
    }
}

/// Returns the domain for which a polymorphic type stands in a call.
pub(super) fn domain_in_call(declared: SqlType, domains: [Option<u32>; 2]) -> Option<u32> {
    domains[CallTypes::family_of(declared)?]
}

/// Returns the text of a routine's string body.
pub fn body_text(routine: &RoutineInfo) -> &str {
    if let RoutineBody::Text(text) = &routine.body { text } else { "" }
}

impl TypeResolver for Binder<'_> {
    fn resolve(&self, ty: &DataType) -> SqlResult<(SqlType, Option<u32>)> {
        let resolved = self.resolve_variable_type(ty)?;
        Ok((resolved.ty, resolved.user_type.map(|info| info.oid)))
    }

    fn collate(&self, ty: SqlType, collation: &ObjectName) -> SqlResult<SqlType> {
        self.apply_variable_collation(ty, collation)
    }

    fn columns(&self, ty: SqlType) -> Option<Arc<RowShape>> {
        columns_of(ty, &self.catalog_snapshot)
    }
}

impl Binder<'_> {
    /// Returns the domains that the polymorphic arguments of a routine have in common. `places` has
    /// the input parameter of each argument.
    pub(super) fn polymorphic_domains(
        &self,
        routine: &RoutineInfo,
        places: &[usize],
        args: &[TypedExpr],
    ) -> [Option<u32>; 2] {
        if routine.is_builtin() || !matches!(routine.language, Language::PlPgSql | Language::Sql) {
            return [None; 2];
        }
        [0, 1].map(|family| {
            let typed = args.iter().zip(places).filter(|(arg, _)| arg.ty.oid != oids::UNKNOWN);
            let domains = typed.filter_map(|(arg, place)| {
                let declared = routine.inputs().nth(*place)?.of.ty;
                (CallTypes::family_of(declared) == Some(family)).then(|| match declared.oid {
                    oids::ANYARRAY | oids::ANYCOMPATIBLEARRAY if !arg.ty.is_nested_array() => {
                        self.element_domain(arg.domain)
                    }
                    _ => arg.domain,
                })
            });
            match domains.reduce(ValueDomain::merge) {
                Some(ValueDomain::Of(oid)) => Some(oid),
                _ => None,
            }
        })
    }

    /// Compiles a routine, or a DO block if there is none. The position of an error refers to `text`.
    pub fn compile_routine(
        &self,
        routine: Option<&RoutineInfo>,
        (text, body): (&str, &ParsedBody),
        types: &CallTypes,
    ) -> SqlResult<Code> {
        let function = match &body.kind {
            BodyKind::Block(function) => function,
            BodyKind::Sql(statements) => {
                return Ok(sextant_plpgsql::compile_statements(routine, statements.len(), types, self));
            }
        };
        let name =
            routine.map_or_else(|| "inline_code_block".to_owned(), |routine| self.routine_signature(routine));
        let text = body.rewritten_text().unwrap_or(text);
        let mut code = sextant_plpgsql::compile((name, routine), (text, function), types, self)?;
        if !function.states_conflict {
            code.conflict = match self
                .ctx
                .setting("plpgsql.variable_conflict")
                .map(|value| value.to_ascii_lowercase())
                .as_deref()
            {
                Some("use_variable") => VariableConflict::Variable,
                Some("use_column") => VariableConflict::Column,
                _ => VariableConflict::Error,
            };
        }
        Ok(code)
    }
}

fn type_in_frame(code: &Code, frame: &Frame, slot: Slot, view: &CatalogSnapshot) -> VariableType {
    let declared = match &code.variables[slot].kind {
        VariableKind::Scalar(ty) => return VariableType::Value(*ty),
        // The lookup also makes the plan depend on the type.
        VariableKind::Row(shape) => {
            VariableType::Row(columns_of(shape.ty, view).unwrap_or_else(|| shape.clone()))
        }
        VariableKind::Record => VariableType::Unassigned,
        VariableKind::Temporary => VariableType::Value(frame.types[slot]),
    };
    match &frame.slots[slot] {
        Datum::Record(row) => VariableType::Row(row.shape.clone()),
        _ => declared,
    }
}

/// Returns the variables that the frame's current instruction sees, with the types that they have now.
pub fn variables_in_frame(code: &Code, frame: &Frame, view: &CatalogSnapshot) -> Variables {
    let domain =
        |oid: Option<u32>| ValueDomain::declared(oid.and_then(|oid| view.type_info(oid)).map(|info| &**info));
    Variables {
        scopes: code.scopes_at(frame.address),
        types: (0..code.variables.len()).map(|slot| type_in_frame(code, frame, slot, view)).collect(),
        domains: code.variables.iter().map(|variable| domain(variable.user_type)).collect(),
        argument_indexes: (0..code.parameter_count).collect(),
        conflict_resolution: code.conflict,
        ..Variables::default()
    }
}

/// Returns the conditions under which a plan that was bound with `variables` applies again.
pub fn guards(code: &Code, frame: &Frame, variables: &Variables, uses: &[VariableUse]) -> Vec<Guard> {
    let mut all: Vec<Guard> = Vec::new();
    for &VariableUse { variable_index: slot, field_index } in uses {
        let (ty, needs_row) = match code.variables[slot].kind {
            VariableKind::Scalar(_) => continue,
            VariableKind::Row(_) => (None, false),
            VariableKind::Record => (None, field_index.is_some()),
            VariableKind::Temporary => (Some(frame.types[slot]), false),
        };
        let shape =
            if let VariableType::Row(shape) = &variables.types[slot] { Some(shape.clone()) } else { None };
        match all.iter_mut().find(|guard| guard.slot == slot) {
            Some(guard) => guard.needs_row |= needs_row,
            None => all.push(Guard { slot, ty, shape, needs_row }),
        }
    }
    all
}
