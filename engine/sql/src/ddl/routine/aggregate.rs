//! The CREATE AGGREGATE statement.

use sextant_catalog::{
    AggregateFunctions, AggregateInfo, CacheSlot, DeclaredType, Language, Parameter, ParameterMode,
    RoutineBody, RoutineInfo, identifiers,
};
use sextant_parser::ast::{AggregateParameters, CreateAggregate, ObjectName, OptionValue, TypeName};
use sextant_session::{Notice, is_polymorphic};
use sextant_values::functions::Volatility;
use sextant_values::{SqlError, SqlResult, SqlType, TypeCategory, sqlstate};

use super::definition::{SupportFunction, is_binary_coercible, name_of, representative_type, type_of};
use super::invalid;
use crate::ddl::Ddl;

/// The recognized options of CREATE AGGREGATE.
const KNOWN: &[&str] = &[
    "sfunc",
    "sfunc1",
    "finalfunc",
    "combinefunc",
    "serialfunc",
    "deserialfunc",
    "msfunc",
    "minvfunc",
    "mfinalfunc",
    "finalfunc_extra",
    "mfinalfunc_extra",
    "finalfunc_modify",
    "mfinalfunc_modify",
    "sortop",
    "basetype",
    "hypothetical",
    "stype",
    "stype1",
    "sspace",
    "mstype",
    "msspace",
    "initcond",
    "initcond1",
    "minitcond",
    "parallel",
];

/// Accessors for the options of a CREATE AGGREGATE statement.
struct AggregateOptions<'a>(&'a CreateAggregate);

impl<'a> AggregateOptions<'a> {
    fn value(&self, name: &str) -> Option<&'a OptionValue> {
        let old = format!("{name}1");
        let found = self.0.options.iter().rfind(|option| option.name == name || option.name == old);
        found.and_then(|option| option.value.as_ref())
    }

    fn name(&self, name: &str) -> Option<ObjectName> {
        name_of(self.value(name)?)
    }

    fn type_name(&self, name: &str) -> Option<TypeName> {
        type_of(self.value(name)?)
    }

    fn text(&self, name: &str) -> Option<String> {
        self.value(name)?.text().map(str::to_owned)
    }

    fn flag(&self, name: &str) -> bool {
        let is_named = self.0.options.iter().any(|option| option.name == name);
        is_named && self.text(name).is_none_or(|text| matches!(text.as_str(), "true" | "on" | "1"))
    }

    fn number(&self, name: &str) -> i32 {
        self.text(name).and_then(|text| text.parse().ok()).unwrap_or(0)
    }

    /// Returns the catalog's one-letter code for FINALFUNC_MODIFY or MFINALFUNC_MODIFY.
    fn modify(&self, name: &str) -> SqlResult<String> {
        let letter = match self.text(name).as_deref() {
            None | Some("read_only") => "r",
            Some("shareable") => "s",
            Some("read_write") => "w",
            Some(_) => {
                let message = format!("parameter \"{name}\" must be READ_ONLY, SHAREABLE, or READ_WRITE");
                return Err(SqlError::syntax(message));
            }
        };
        Ok(letter.to_owned())
    }

    fn parallel(&self) -> SqlResult<String> {
        let letter = match self.text("parallel").as_deref() {
            None | Some("unsafe") => "u",
            Some("restricted") => "r",
            Some("safe") => "s",
            Some(_) => {
                return Err(SqlError::syntax("parameter \"parallel\" must be SAFE, RESTRICTED, or UNSAFE"));
            }
        };
        Ok(letter.to_owned())
    }

    /// Checks that the required options are present, and that moving-aggregate options are used only together with `mstype`.
    fn check(&self) -> SqlResult<()> {
        if self.value("stype").is_none() {
            return Err(invalid("aggregate stype must be specified"));
        }
        if self.value("sfunc").is_none() {
            return Err(invalid("aggregate sfunc must be specified"));
        }
        if self.value("mstype").is_some() {
            for needed in ["msfunc", "minvfunc"] {
                if self.value(needed).is_none() {
                    let message = format!("aggregate {needed} must be specified when mstype is specified");
                    return Err(invalid(message));
                }
            }
            return Ok(());
        }
        for alone in ["msfunc", "minvfunc", "mfinalfunc", "msspace", "minitcond"] {
            if self.value(alone).is_some() {
                return Err(invalid(format!("aggregate {alone} must not be specified without mstype")));
            }
        }
        Ok(())
    }
}

impl Ddl<'_> {
    pub(crate) async fn create_aggregate(&mut self, create: &CreateAggregate) -> SqlResult<()> {
        let (namespace, name) = self.object_namespace(&create.name).await?;
        for option in create.options.iter().filter(|option| !KNOWN.contains(&option.name.as_str())) {
            let message = format!("aggregate attribute \"{}\" not recognized", option.name);
            self.notices.push(Notice { severity: "WARNING", fields: SqlError::syntax(message) });
        }
        let said = AggregateOptions(create);
        said.check()?;
        let parameters = self.aggregate_inputs(create, &said)?;
        let inputs: Vec<DeclaredType> = parameters.iter().map(|parameter| parameter.of).collect();
        let is_variadic = parameters.iter().any(|parameter| parameter.way == ParameterMode::Variadic);
        let direct = match &create.parameters {
            AggregateParameters::List(direct, Some(_)) => Some((direct.len(), said.flag("hypothetical"))),
            _ if said.flag("hypothetical") => {
                return Err(invalid("only ordered-set aggregates can be hypothetical"));
            }
            _ => None,
        };
        let inputs = (&inputs[..], direct.map_or(0, |(count, _)| count));
        let (plain, result) = self.aggregate_implementation(&said, "", inputs, is_variadic)?;
        self.check_declared_type_usage(result)?;
        let moving = match said.value("mstype") {
            Some(_) => {
                let (moving, other) = self.aggregate_implementation(&said, "m", inputs, is_variadic)?;
                if other.oid != result.oid {
                    let (other, result) = (self.declared_type_name(other)?, self.declared_type_name(result)?);
                    return Err(invalid(format!(
                        "moving-aggregate implementation returns type {other}, but plain implementation returns type {result}"
                    )));
                }
                Some(moving)
            }
            None => None,
        };
        let state = plain.state;
        let combine = match said.name("combinefunc") {
            Some(function) => {
                let found = self.resolve_support_function(&function, &[state; 2], false)?;
                self.check_returns_state_type("combine", &function, &found, state)?;
                Some(found.text)
            }
            None => None,
        };
        if said.value("serialfunc").is_some() || said.value("deserialfunc").is_some() {
            return Err(invalid(
                "serialization functions may be specified only when the aggregate transition data type is internal",
            ));
        }
        let sort_operator = match said.value("sortop") {
            Some(_) if inputs.0.len() != 1 => {
                let message = "sort operator can only be specified for single-argument aggregates";
                return Err(invalid(message));
            }
            Some(OptionValue::Operator(operator)) => Some(operator.symbol.to_string()),
            _ => None,
        };
        let of = AggregateInfo { plain, moving, parts: [combine, None, None], sort_operator, direct };
        let new = RoutineInfo {
            oid: 0,
            namespace,
            name,
            is_procedure: false,
            language: Language::Sql,
            parameters,
            result,
            gives_rows: false,
            volatility: Volatility::Immutable,
            strict: false,
            definer: false,
            leakproof: false,
            parallel: said.parallel()?,
            cost: 1.0,
            rows: 0.0,
            settings: Vec::new(),
            body: RoutineBody::Aggregate(Box::new(of)),
            parsed_body: CacheSlot::default(),
        };
        self.define_routine(new, create.or_replace).await.map(drop)
    }

    /// Returns the aggregate's input parameters.
    fn aggregate_inputs(
        &mut self,
        create: &CreateAggregate,
        said: &AggregateOptions<'_>,
    ) -> SqlResult<Vec<Parameter>> {
        if create.parameters != AggregateParameters::BaseType && said.value("basetype").is_some() {
            return Err(invalid("basetype is redundant with aggregate input type specification"));
        }
        match &create.parameters {
            AggregateParameters::Star => Ok(Vec::new()),
            AggregateParameters::List(parameters, None) => self.routine_parameters(parameters),
            AggregateParameters::List(direct, Some(sorted)) => {
                self.routine_parameters(&[&direct[..], &sorted[..]].concat())
            }
            AggregateParameters::BaseType => {
                let ty = said.type_name("basetype");
                let ty = ty.ok_or_else(|| invalid("aggregate input type must be specified"))?;
                if !ty.name.is_qualified() && ty.name.name().eq_ignore_ascii_case("any") {
                    return Ok(Vec::new());
                }
                let of = self.routine_type(&ty)?;
                Ok(vec![Parameter { name: None, way: ParameterMode::In, of, default: None }])
            }
        }
    }

    /// Resolves the support functions and result type of the plain (`kind` is "") or moving (`kind` is "m") implementation. The
    /// first `direct` arguments are direct arguments, which are constant for a group.
    fn aggregate_implementation(
        &mut self,
        said: &AggregateOptions<'_>,
        kind: &str,
        (declared, direct): (&[DeclaredType], usize),
        is_variadic: bool,
    ) -> SqlResult<(AggregateFunctions, DeclaredType)> {
        let inputs: Vec<SqlType> = declared.iter().map(|of| of.ty).collect();
        let option = |name: &str| format!("{kind}{name}");
        let state = match said.type_name(&option("stype")) {
            Some(ty) => self.routine_type(&ty)?,
            None => return Err(invalid("aggregate stype must be specified")),
        };
        if state.ty.category() == TypeCategory::Pseudo && !is_polymorphic(state.ty)
            || state.ty.is_for_type_functions()
        {
            let shown = self.declared_type_name(state)?;
            return Err(invalid(format!("aggregate transition data type cannot be {shown}")));
        }
        if is_polymorphic(state.ty) && !inputs.iter().any(|ty| is_polymorphic(*ty)) {
            return Err(invalid("cannot determine transition data type"));
        }
        let initial = said.text(&option("initcond"));
        if let Some(text) = initial.as_ref().filter(|_| !is_polymorphic(state.ty)) {
            self.binder()?.parse_aggregate_state(text, state.ty)?;
        }
        let with_state = |types: &[DeclaredType]| -> Vec<DeclaredType> { [&[state], types].concat() };
        let all = with_state(&declared[direct..]);
        let needed = |function: Option<ObjectName>| {
            function.ok_or_else(|| invalid(format!("aggregate {kind}sfunc must be specified")))
        };
        let function = needed(said.name(&option("sfunc")))?;
        let transition = self.resolve_support_function(&function, &all, is_variadic)?;
        self.check_returns_state_type("transition", &function, &transition, state)?;
        let begins_so =
            |first: &SqlType| is_binary_coercible(representative_type(*first), representative_type(state.ty));
        if transition.strict && initial.is_none() && !inputs.get(direct).is_some_and(begins_so) {
            return Err(invalid(
                "must not omit initial value when transition function is strict and transition type is not compatible with input type",
            ));
        }
        let inverse = match said.name(&option("invfunc")).filter(|_| kind == "m") {
            Some(function) => {
                let inverse = self.resolve_support_function(&function, &all, is_variadic)?;
                self.check_returns_state_type("inverse transition", &function, &inverse, state)?;
                if inverse.strict != transition.strict {
                    return Err(invalid(
                        "strictness of aggregate's forward and inverse transition functions must match",
                    ));
                }
                Some(inverse.text)
            }
            None => None,
        };
        let sees_types = said.flag(&option("finalfunc_extra"));
        let (finish, result) = match said.name(&option("finalfunc")) {
            Some(function) => {
                let given = with_state(if sees_types { declared } else { &declared[..direct] });
                let finish = self.resolve_support_function(&function, &given, is_variadic && sees_types)?;
                if finish.strict && sees_types {
                    return Err(invalid("final function with extra arguments must not be declared STRICT"));
                }
                let is_open =
                    is_polymorphic(finish.declared.ty) && !inputs.iter().any(|ty| is_polymorphic(*ty));
                let given = DeclaredType { ty: finish.resolved_result, oid: finish.resolved_result.oid };
                // With no polymorphic input, the state type determines a polymorphic result type.
                (Some(finish.text), if is_open { given } else { finish.declared })
            }
            None => (None, state),
        };
        if is_polymorphic(result.ty) && !inputs.iter().any(|ty| is_polymorphic(*ty)) {
            return Err(invalid("cannot determine result data type"));
        }
        let (transition, modify) = (transition.text, said.modify(&option("finalfunc_modify"))?);
        let space = said.number(&option("sspace"));
        Ok((AggregateFunctions { state, initial, transition, inverse, finish, modify, space }, result))
    }

    /// Fails with 42804 unless a support function returns the state type.
    fn check_returns_state_type(
        &mut self,
        what: &str,
        name: &ObjectName,
        found: &SupportFunction,
        state: DeclaredType,
    ) -> SqlResult<()> {
        if found.resolved_result.oid == representative_type(state.ty).oid {
            return Ok(());
        }
        let message = format!(
            "return type of {what} function {} is not {}",
            identifiers::display_name(name),
            self.declared_type_name(state)?
        );
        Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
    }

    fn declared_type_name(&mut self, ty: DeclaredType) -> SqlResult<String> {
        Ok(self.binder()?.type_display_name(ty.ty))
    }
}
