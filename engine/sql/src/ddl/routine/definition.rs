//! The functions and types that CREATE AGGREGATE and CREATE OPERATOR name. A function is looked for with the types of the definition;
//! where these are `anyelement` or its kin, with types that might stand for them.

use sextant_catalog::{DeclaredType, stored_expr};
use sextant_parser::ast::{
    Argument, At, Expr as Tree, ExprKind, FunctionCall, ObjectName, OptionValue, TypeName,
};
use sextant_query::bind::is_polymorphic;
use sextant_query::expr::Expr;
use sextant_values::functions::Volatility;
use sextant_values::{SqlError, SqlResult, SqlType, oids, sqlstate};

use crate::ddl::Ddl;

/// A function as it was found.
pub(crate) struct Found {
    /// The call that is kept.
    pub(crate) text: String,
    pub(crate) strict: bool,
    pub(crate) volatility: Volatility,
    /// What it gives for the types that it was looked for with.
    pub(crate) given: SqlType,
    /// The same as it declares it.
    pub(crate) declared: DeclaredType,
}

/// A name that is the value of an option.
pub(crate) fn name_of(value: &OptionValue) -> Option<ObjectName> {
    Some(match value {
        OptionValue::Type(ty) => ty.name.clone(),
        other => ObjectName { parts: vec![other.text()?.to_owned()], at: At(0) },
    })
}

/// The same of a type.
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

/// A type that a pseudo-type might stand for.
pub(crate) fn example(ty: SqlType) -> SqlType {
    match ty.oid {
        oids::ANYARRAY | oids::ANYCOMPATIBLEARRAY => SqlType::INT4.array().unwrap_or(ty),
        oids::ANYRANGE | oids::ANYCOMPATIBLERANGE => SqlType::INT4.range().unwrap_or(ty),
        oids::ANYMULTIRANGE | oids::ANYCOMPATIBLEMULTIRANGE => SqlType::INT4.multirange().unwrap_or(ty),
        oids::ANY => SqlType::TEXT,
        _ if is_polymorphic(ty) => SqlType::INT4,
        _ => ty,
    }
}

/// Whether values of one type are values of the other as they are.
pub(crate) fn is_alike(one: SqlType, other: SqlType) -> bool {
    one.oid == other.oid || one.is_string() && other.is_string() && other.oid != oids::BPCHAR
}

/// `name($1, $2)`.
fn call_of(name: ObjectName, args: usize, variadic: bool) -> Tree {
    let at = At(0);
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
    /// A function for values of these types; 42883 where there is none.
    pub(crate) fn function_of(
        &mut self,
        name: &ObjectName,
        types: &[SqlType],
        variadic: bool,
    ) -> SqlResult<Found> {
        let call = call_of(name.clone(), types.len(), variadic);
        let (step, given) = self.binder()?.step(&call, types)?;
        let plain = |ty: SqlType| DeclaredType { ty, oid: ty.oid };
        let systems = || vec!["pg_catalog".to_owned(), name.name().to_owned()];
        // Kept so that neither a new name nor another function of this one changes what it means.
        let (parts, declared, volatility) = match &step.expr {
            Expr::Routine(call) => {
                let routine = call.callee.routine.clone();
                if types.iter().zip(&call.callee.types).any(|(given, own)| !is_alike(*given, *own)) {
                    let binder = self.binder()?;
                    let own: Vec<String> = call.callee.types.iter().map(|ty| binder.shown(*ty)).collect();
                    let shown = format!("{}({})", sextant_catalog::identifiers::shown(name), own.join(", "));
                    let message = format!("function {shown} requires run-time type coercion");
                    return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
                }
                self.may_call(&routine, name)?;
                (stored_expr::name_of_routine(routine.oid), routine.result, routine.volatility)
            }
            Expr::Call(call) => (systems(), plain(call.function.result), call.function.volatility),
            _ => (systems(), plain(given), Volatility::Immutable),
        };
        let text = call_of(ObjectName { parts, at: At(0) }, types.len(), variadic).to_string();
        Ok(Found { text, strict: step.strict, volatility, given, declared })
    }
}
