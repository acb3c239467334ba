//! Resolves the functions and types named in CREATE AGGREGATE and CREATE OPERATOR.
//!
//! A function is looked up with the argument types of the definition. Polymorphic types such as `anyelement` are replaced with
//! representative concrete types for the lookup.

use std::sync::Arc;

use sextant_catalog::{DeclaredType, RoutineInfo, stored_expr};
use sextant_expr::Expr;
use sextant_parser::ast::{
    Argument, Expr as Tree, ExprKind, FunctionCall, ObjectName, OptionValue, SourcePosition, TypeName,
};
use sextant_session::is_polymorphic;
use sextant_values::functions::Volatility;
use sextant_values::{SqlError, SqlResult, SqlType, oids, sqlstate};

use crate::ddl::Ddl;

/// A resolved support function of an aggregate, operator or cast.
pub(crate) struct SupportFunction {
    /// The text of the call, as stored in the catalog.
    pub(crate) text: String,
    pub(crate) strict: bool,
    pub(crate) volatility: Volatility,
    /// The result type for the argument types used in the lookup.
    pub(crate) resolved_result: SqlType,
    /// The result type that the function declares, which may be polymorphic.
    pub(crate) declared: DeclaredType,
}

/// Interprets an option value as an object name.
pub(crate) fn name_of(value: &OptionValue) -> Option<ObjectName> {
    Some(match value {
        OptionValue::Type(ty) => ty.name.clone(),
        other => ObjectName { parts: vec![other.text()?.to_owned()], at: SourcePosition(0) },
    })
}

/// Interprets an option value as a type name.
pub(crate) fn type_of(value: &OptionValue) -> Option<TypeName> {
    if let OptionValue::Type(ty) = value {
        return Some(ty.clone());
    }
    Some(TypeName {
        name: name_of(value)?,
        modifiers: Vec::new(),
        interval: None,
        array_bounds: Vec::new(),
        set_of: false,
        of_column: false,
    })
}

/// Returns a representative concrete type for a polymorphic type. Returns other types unchanged.
pub(crate) fn representative_type(ty: SqlType) -> SqlType {
    match ty.oid {
        oids::ANYARRAY | oids::ANYCOMPATIBLEARRAY => SqlType::INT4.array().unwrap_or(ty),
        oids::ANYRANGE | oids::ANYCOMPATIBLERANGE => SqlType::INT4.range_type().unwrap_or(ty),
        oids::ANYMULTIRANGE | oids::ANYCOMPATIBLEMULTIRANGE => SqlType::INT4.multirange_type().unwrap_or(ty),
        oids::ANY => SqlType::TEXT,
        _ if is_polymorphic(ty) => SqlType::INT4,
        _ => ty,
    }
}

/// Whether values of type `one` can be used as type `other` without conversion.
pub(crate) fn is_binary_coercible(one: SqlType, other: SqlType) -> bool {
    one.oid == other.oid || one.is_string() && other.is_string() && other.oid != oids::BPCHAR
}

/// Builds the call expression `name($1, $2, ...)`.
fn call_of(name: ObjectName, args: usize, variadic: bool) -> Tree {
    let at = SourcePosition(0);
    let arg = |n| Argument { name: None, value: Tree { kind: ExprKind::Parameter(n), at }, at };
    let call = FunctionCall {
        name,
        args: (1..=args as u32).map(arg).collect(),
        star: false,
        variadic,
        distinct: false,
        order_by: Vec::new(),
        within_group: Vec::new(),
        filter: None,
        over: None,
        spelled: None,
    };
    Tree { kind: ExprKind::Call(Box::new(call)), at }
}

impl Ddl<'_> {
    /// Returns a name that denotes only the function `name` with exactly these parameter types, if there is one, and
    /// otherwise `name`. Overloads for domains over one base type differ in nothing else.
    fn exact_function_name(&mut self, name: &ObjectName, types: &[DeclaredType]) -> SqlResult<ObjectName> {
        let view = self.view();
        self.ctx.schema_oid_by_name(&view, self.ctx.local_name(name)?.schema().unwrap_or("pg_catalog"))?;
        let wanted: Vec<u32> = types.iter().map(|of| of.oid).collect();
        let routines = self.binder()?.routines_by_name(name);
        let has_domain =
            |routine: &Arc<RoutineInfo>| routine.inputs().any(|input| input.of.domain(&view).is_some());
        let is_needed = routines.len() > 1 && routines.iter().any(has_domain);
        let exact = routines.iter().find(|routine| is_needed && routine.input_oids() == wanted);
        let parts =
            exact.map_or_else(|| name.parts.clone(), |exact| stored_expr::stored_routine_name(exact.oid));
        Ok(ObjectName { parts, at: name.at })
    }

    /// Resolves a function for these argument types. Fails with 42883 if there is none.
    pub(crate) fn resolve_support_function(
        &mut self,
        name: &ObjectName,
        declared: &[DeclaredType],
        variadic: bool,
    ) -> SqlResult<SupportFunction> {
        let types: Vec<SqlType> = declared.iter().map(|of| representative_type(of.ty)).collect();
        let call = call_of(self.exact_function_name(name, declared)?, types.len(), variadic);
        let (step, given) = self.binder()?.bind_aggregate_support_call(&call, &types)?;
        let plain = |ty: SqlType| DeclaredType { ty, oid: ty.oid };
        let systems = || vec!["pg_catalog".to_owned(), name.name().to_owned()];
        // Store the call so that neither a rename nor a new overload changes which function it refers to.
        let (parts, declared, volatility) = match &step.expr {
            Expr::Routine(call) => {
                let routine = call.callee.routine.clone();
                if types
                    .iter()
                    .zip(&call.callee.arg_types)
                    .any(|(given, own)| !is_binary_coercible(*given, *own))
                {
                    let binder = self.binder()?;
                    let own: Vec<String> =
                        call.callee.arg_types.iter().map(|ty| binder.type_display_name(*ty)).collect();
                    let shown =
                        format!("{}({})", sextant_catalog::identifiers::display_name(name), own.join(", "));
                    let message = format!("function {shown} requires run-time type coercion");
                    return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
                }
                self.check_execute_privilege(&routine, name)?;
                (stored_expr::stored_routine_name(routine.oid), routine.result, routine.volatility)
            }
            Expr::Call(call) => {
                let role = self.ctx.role();
                self.binder()?.check_extension_function(role, call)?;
                (systems(), plain(call.function.result), call.function.volatility)
            }
            _ => (systems(), plain(given), Volatility::Immutable),
        };
        let text = call_of(ObjectName { parts, at: SourcePosition(0) }, types.len(), variadic).to_string();
        Ok(SupportFunction { text, strict: step.is_strict, volatility, resolved_result: given, declared })
    }
}
