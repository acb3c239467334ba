//! CREATE, ALTER and DROP OPERATOR.

use std::sync::Arc;

use sextant_catalog::{
    CacheSlot, Language, ObjectAddress, ObjectId, OperatorInfo, Parameter, ParameterMode, RoutineBody,
    RoutineInfo,
};
use sextant_functions::procedures::selectivity_estimators;
use sextant_parser::ast;
use sextant_parser::ast::{
    AlterOperator, CreateOperator, DefinitionOption, ObjectName, OperatorSignature, OptionValue,
    SourcePosition,
};
use sextant_session::Notice;
use sextant_session::parse::boolean_option;
use sextant_values::{SqlError, SqlResult, oids, sqlstate};

use super::definition::{name_of, type_of};
use super::invalid;
use crate::ddl::Ddl;
use crate::ddl::drop::DropTarget;

/// The recognized options of CREATE OPERATOR.
const KNOWN: &[&str] = &[
    "leftarg",
    "rightarg",
    "function",
    "procedure",
    "commutator",
    "negator",
    "restrict",
    "join",
    "hashes",
    "merges",
];

fn value<'o>(options: &'o [DefinitionOption], name: &str) -> Option<&'o OptionValue> {
    options.iter().rfind(|option| option.name == name)?.value.as_ref()
}

fn flag(options: &[DefinitionOption], name: &str) -> bool {
    let found = options.iter().rfind(|option| option.name == name);
    found.is_some_and(|option| boolean_option(option.value.as_ref()).unwrap_or(true))
}

/// Returns the symbol of the operator that an option, such as COMMUTATOR, names.
fn symbol(options: &[DefinitionOption], name: &str) -> Option<String> {
    match value(options, name)? {
        OptionValue::Operator(operator) => Some(operator.symbol.to_string()),
        _ => None,
    }
}

/// Returns the routine name under which an operator is stored.
fn named(operator: &ast::Operator) -> ObjectName {
    let mut parts = operator.qualifier.clone();
    parts.push(operator.symbol.to_string());
    ObjectName { parts, at: SourcePosition(0) }
}

impl Ddl<'_> {
    pub(crate) async fn create_operator(&mut self, create: &CreateOperator) -> SqlResult<()> {
        let options = &create.options[..];
        let (namespace, name) = self.object_namespace(&named(&create.operator)).await?;
        for option in options.iter().filter(|option| !KNOWN.contains(&option.name.as_str())) {
            let message = format!("operator attribute \"{}\" not recognized", option.name);
            self.notices.push(Notice { severity: "WARNING", fields: SqlError::syntax(message) });
        }
        let function = value(options, "function").or_else(|| value(options, "procedure")).and_then(name_of);
        let function = function.ok_or_else(|| invalid("operator function must be specified"))?;
        let (left, right) = (value(options, "leftarg"), value(options, "rightarg"));
        if right.is_none() {
            return Err(match left {
                None => invalid("operator argument types must be specified"),
                Some(_) => invalid("operator right argument type must be specified")
                    .detail("Postfix operators are not supported."),
            });
        }
        let mut parameters = Vec::new();
        for ty in [left, right].into_iter().flatten().filter_map(type_of) {
            if ty.set_of {
                return Err(invalid("SETOF type not allowed for operator argument"));
            }
            let of = self.routine_type(&ty)?;
            parameters.push(Parameter { name: None, way: ParameterMode::In, of, default: None });
        }
        let types: Vec<_> = parameters.iter().map(|side| side.of).collect();
        let found = self.resolve_support_function(&function, &types, false)?;
        let of = OperatorInfo {
            call: found.text,
            commutator: symbol(options, "commutator"),
            negator: symbol(options, "negator"),
            restrict: value(options, "restrict").and_then(name_of).map(|name| name.to_string()),
            join: value(options, "join").and_then(name_of).map(|name| name.to_string()),
            merges: flag(options, "merges"),
            hashes: flag(options, "hashes"),
        };
        check(&of, parameters.len() == 2, found.declared.oid == oids::BOOL)?;
        check_estimators(options)?;
        let operands: Vec<u32> = types.iter().map(|side| side.oid).collect();
        let swapped: Vec<u32> = operands.iter().rev().copied().collect();
        for (link, operands) in [("commutator", swapped), ("negator", operands)] {
            let Some(OptionValue::Operator(other)) = value(options, link) else { continue };
            let is_mismatch = |one: &Arc<RoutineInfo>| {
                one.operator().is_some()
                    && one.input_oids() == operands
                    && one.result.oid != found.declared.oid
            };
            if self.binder()?.routines_by_name(&named(other)).iter().any(is_mismatch) {
                let other = &other.symbol;
                return Err(invalid(format!(
                    "{link} operator {other} does not return the same data type as operator {name}"
                )));
            }
        }
        self.check_declared_type_usage(found.declared)?;
        let new = RoutineInfo {
            oid: 0,
            namespace,
            name,
            is_procedure: false,
            language: Language::Sql,
            parameters,
            result: found.declared,
            gives_rows: false,
            volatility: found.volatility,
            strict: false,
            definer: false,
            leakproof: false,
            parallel: "s".to_owned(),
            cost: 1.0,
            rows: 0.0,
            settings: Vec::new(),
            body: RoutineBody::Operator(Box::new(of)),
            parsed_body: CacheSlot::default(),
        };
        let shown = create.operator.symbol.clone();
        self.define_routine(new, false).await.map(|_| ()).map_err(|error| match error.sqlstate {
            sqlstate::DUPLICATE_FUNCTION => {
                SqlError::new(sqlstate::DUPLICATE_FUNCTION, format!("operator {shown} already exists"))
            }
            _ => error,
        })
    }

    /// Returns the user-defined operator that a signature refers to, if it exists.
    fn find_operator(&mut self, signature: &OperatorSignature) -> SqlResult<Option<Arc<RoutineInfo>>> {
        let mut types = Vec::new();
        for side in [&signature.left, &signature.right].into_iter().flatten() {
            types.push(self.routine_type(side)?.oid);
        }
        let name = named(&signature.operator);
        self.binder()?.check_schema_of_routine(&name)?;
        let found = self.binder()?.routines_by_name(&name);
        Ok(found.into_iter().find(|one| one.operator().is_some() && one.input_oids() == types))
    }

    fn missing_operator(&mut self, signature: &OperatorSignature) -> SqlResult<SqlError> {
        let mut shown = Vec::new();
        for side in [&signature.left, &signature.right].into_iter().flatten() {
            let ty = self.routine_type(side)?.ty;
            shown.push(self.binder()?.type_display_name(ty));
        }
        let symbol = &signature.operator.symbol;
        let message = match &shown[..] {
            [left, right] => format!("operator does not exist: {left} {symbol} {right}"),
            _ => format!("operator does not exist: {symbol} {}", shown.join(" ")),
        };
        Ok(SqlError::new(sqlstate::UNDEFINED_FUNCTION, message))
    }

    /// Resolves an operator that must exist and that the current role must own.
    pub(crate) fn require_owned_operator(
        &mut self,
        signature: &OperatorSignature,
    ) -> SqlResult<Arc<RoutineInfo>> {
        match self.find_operator(signature)? {
            Some(operator) => {
                self.must_own(ObjectAddress::Routine(operator.oid))?;
                Ok(operator)
            }
            None => Err(self.missing_operator(signature)?),
        }
    }

    /// Executes ALTER OPERATOR ... SET.
    pub(crate) async fn alter_operator(&mut self, alter: &AlterOperator) -> SqlResult<()> {
        let old = self.require_owned_operator(&alter.operator)?;
        let Some(of) = old.operator() else { return Ok(()) };
        let mut of = of.clone();
        for option in &alter.options {
            let name = option.value.as_ref().and_then(name_of).map(|name| name.to_string());
            match option.name.as_str() {
                "restrict" => of.restrict = name,
                "join" => of.join = name,
                "leftarg" | "rightarg" | "function" | "procedure" | "commutator" | "negator" | "hashes"
                | "merges" => {
                    let message = format!("operator attribute \"{}\" cannot be changed", option.name);
                    return Err(SqlError::syntax(message));
                }
                other => {
                    let message = format!("operator attribute \"{other}\" not recognized");
                    return Err(SqlError::syntax(message));
                }
            }
        }
        check(&of, old.parameters.len() == 2, old.result.oid == oids::BOOL)?;
        check_estimators(&alter.options)?;
        let new = RoutineInfo { body: RoutineBody::Operator(Box::new(of)), ..RoutineInfo::clone(&old) };
        self.db.catalog.alter_routine(self.txn, new).await
    }

    /// Resolves a name in DROP OPERATOR.
    pub(crate) fn operator_to_drop(&mut self, signature: &OperatorSignature) -> SqlResult<DropTarget> {
        let Some(operator) = self.find_operator(signature)? else {
            return self.missing_operator(signature).map(Err);
        };
        self.must_own_or_schema(ObjectAddress::Routine(operator.oid), operator.namespace)?;
        Ok(Ok(ObjectId::Operator(operator.oid)))
    }
}

/// Rejects options that require a binary operator or a boolean result.
fn check(of: &OperatorInfo, is_binary: bool, is_boolean: bool) -> SqlResult<()> {
    let refused = [
        (!is_binary && of.commutator.is_some(), "only binary operators can have commutators"),
        (!is_binary && of.join.is_some(), "only binary operators can have join selectivity"),
        (!is_binary && of.merges, "only binary operators can merge join"),
        (!is_binary && of.hashes, "only binary operators can hash"),
        (!is_boolean && of.negator.is_some(), "only boolean operators can have negators"),
        (!is_boolean && of.restrict.is_some(), "only boolean operators can have restriction selectivity"),
        (!is_boolean && of.join.is_some(), "only boolean operators can have join selectivity"),
        (!is_boolean && of.merges, "only boolean operators can merge join"),
        (!is_boolean && of.hashes, "only boolean operators can hash"),
    ];
    match refused.into_iter().find(|(there, _)| *there) {
        Some((_, message)) => Err(invalid(message)),
        None => Ok(()),
    }
}

/// Fails with 42883 unless the options RESTRICT and JOIN name selectivity estimators of their kind.
fn check_estimators(options: &[DefinitionOption]) -> SqlResult<()> {
    for (option, last_parameters) in [("restrict", "integer"), ("join", "smallint, internal")] {
        if let Some(name) = value(options, option).and_then(name_of)
            && !selectivity_estimators(option == "join").any(|known| known == name.name())
        {
            let message =
                format!("function {name}(internal, oid, internal, {last_parameters}) does not exist");
            return Err(SqlError::new(sqlstate::UNDEFINED_FUNCTION, message));
        }
    }
    Ok(())
}
