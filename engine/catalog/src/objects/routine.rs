//! User-defined functions and procedures.

use std::sync::Arc;

use sextant_parser::ast::{ExprKind, QueryBody};
use sextant_values::functions::Volatility;
use sextant_values::types::ARRAY_TYPE_OID_OFFSET;
use sextant_values::{RowField, RowShape, SqlType, oids};

use crate::snapshot::LinkKind;
use crate::{AggregateInfo, CacheSlot, CastInfo, CatalogSnapshot, OperatorInfo, RuleInfo, TypeInfo};

/// The language of a routine's body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Language {
    Sql,
    PlPgSql,
    /// The body names an implementation in the engine. Only the script of an extension can create such a function.
    Internal,
}

impl Language {
    /// Looks up a language by its name in CREATE FUNCTION.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Language> {
        match name.to_ascii_lowercase().as_str() {
            "sql" => Some(Language::Sql),
            "plpgsql" => Some(Language::PlPgSql),
            _ => None,
        }
    }

    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Language::Sql => "sql",
            Language::PlPgSql => "plpgsql",
            Language::Internal => "internal",
        }
    }

    /// Returns the language's OID in pg_language.
    #[must_use]
    pub fn oid(self) -> u32 {
        match self {
            Language::Sql => 14,
            Language::PlPgSql => 13_500,
            Language::Internal => 12,
        }
    }

    /// Looks up a language by its OID in pg_language.
    #[must_use]
    pub fn from_oid(oid: u32) -> Option<Language> {
        [Language::Sql, Language::PlPgSql, Language::Internal]
            .into_iter()
            .find(|language| language.oid() == oid)
    }
}

/// The mode of a routine parameter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ParameterMode {
    In,
    Out,
    /// An INOUT parameter.
    Both,
    Variadic,
    /// A column of RETURNS TABLE.
    Table,
}

const WAYS: [(ParameterMode, &str); 5] = [
    (ParameterMode::In, "i"),
    (ParameterMode::Out, "o"),
    (ParameterMode::Both, "b"),
    (ParameterMode::Variadic, "v"),
    (ParameterMode::Table, "t"),
];

impl ParameterMode {
    /// Returns the letter stored in `proargmodes`.
    #[must_use]
    pub fn letter(self) -> &'static str {
        WAYS.iter().find(|(way, _)| *way == self).map_or("i", |(_, letter)| letter)
    }

    pub fn from_letter(letter: &str) -> Option<ParameterMode> {
        WAYS.iter().find(|(_, known)| *known == letter).map(|(way, _)| *way)
    }

    /// Whether the caller passes a value for the parameter.
    #[must_use]
    pub fn is_input(self) -> bool {
        matches!(self, ParameterMode::In | ParameterMode::Both | ParameterMode::Variadic)
    }

    /// Whether the parameter is part of the result.
    #[must_use]
    pub fn is_output(self) -> bool {
        matches!(self, ParameterMode::Out | ParameterMode::Both | ParameterMode::Table)
    }
}

/// The declared type of a parameter or result, which may be a domain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeclaredType {
    /// The type of the values, which is the base type for a domain.
    pub ty: SqlType,
    /// The OID of the declared type. For a domain, it differs from the OID of `ty`.
    pub oid: u32,
}

impl DeclaredType {
    /// Returns a user-defined type, or its array type if `ty` is an array of its values.
    pub fn new(ty: SqlType, info: &TypeInfo) -> DeclaredType {
        match info.is_element_of(ty) {
            false => DeclaredType { ty: info.value_type(), oid: info.oid },
            true if info.domain().is_some() => DeclaredType { ty, oid: info.oid + ARRAY_TYPE_OID_OFFSET },
            true => DeclaredType { ty, oid: ty.oid },
        }
    }

    /// Looks up a type by the OID that a signature stores.
    pub(crate) fn from_oid(oid: u32, view: &CatalogSnapshot) -> DeclaredType {
        let of_user = match oid.checked_sub(ARRAY_TYPE_OID_OFFSET) {
            Some(element) => view.type_info(element).and_then(|info| info.domain()?.base.array_of_domain()),
            None => view.type_info(oid).map(|info| info.value_type()),
        };
        DeclaredType {
            ty: of_user.or_else(|| SqlType::from_stored_oid(oid)).unwrap_or(SqlType::from_oid_unchecked(oid)),
            oid,
        }
    }

    /// Returns the OID of the element type for an array of a user-defined type, and otherwise that of the type itself.
    pub fn defining_oid(self) -> u32 {
        self.oid & !ARRAY_TYPE_OID_OFFSET
    }

    /// Returns the domain that this type is, or is an array of.
    pub fn domain(self, view: &CatalogSnapshot) -> Option<&Arc<TypeInfo>> {
        view.type_info(self.defining_oid()).filter(|info| info.domain().is_some())
    }
}

/// A parameter of a routine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Parameter {
    pub name: Option<String>,
    pub way: ParameterMode,
    /// The declared type.
    pub of: DeclaredType,
    /// The default value as SQL text.
    pub default: Option<String>,
}

/// The implementation of a routine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RoutineBody {
    /// Source text that is parsed at the first call.
    Text(String),
    /// A SQL-standard body that was parsed at creation, stored as SQL text that names relations, types and functions by OID. The
    /// flag is true if the body is a single RETURN.
    Statements(Vec<String>, bool),
    Aggregate(Box<AggregateInfo>),
    Operator(Box<OperatorInfo>),
    Cast(Box<CastInfo>),
    /// A rewrite rule.
    Rule(Box<RuleInfo>),
}

/// A function, procedure or aggregate. Operators, casts and rules are also stored as routines.
#[derive(Debug, Clone)]
pub struct RoutineInfo {
    pub oid: u32,
    /// The OID of the schema.
    pub namespace: u32,
    pub name: String,
    /// Whether this is a procedure, which can only be invoked with CALL.
    pub is_procedure: bool,
    pub language: Language,
    pub parameters: Vec<Parameter>,
    /// The return type.
    pub result: DeclaredType,
    /// Whether the function is set-returning (RETURNS SETOF or TABLE).
    pub gives_rows: bool,
    pub volatility: Volatility,
    /// Whether a NULL argument yields NULL without calling the function (STRICT).
    pub strict: bool,
    /// Whether the routine is SECURITY DEFINER, and so runs as its owner.
    pub definer: bool,
    pub leakproof: bool,
    /// The parallel safety, as its `proparallel` letter.
    pub parallel: String,
    /// The estimated execution cost (COST).
    pub cost: f32,
    /// The estimated number of result rows (ROWS).
    pub rows: f32,
    /// The SET clauses, as `name=value` strings.
    pub settings: Vec<String>,
    pub body: RoutineBody,
    /// The cached, parsed form of the body.
    pub parsed_body: CacheSlot,
}

impl RoutineInfo {
    /// Whether CREATE TYPE ... AS RANGE created the function as a constructor of its result type.
    #[must_use]
    pub fn is_range_constructor(&self) -> bool {
        let constructs = |text: &String| {
            let Ok(query) = sextant_parser::parse_query(text) else { return false };
            let QueryBody::Select(select) = &query.body else { return false };
            let [target] = &select.targets[..] else { return false };
            let ExprKind::Call(call) = &target.value.kind else { return false };
            crate::LocalName::ignoring_database(&call.name).schema() == Some("pg_catalog")
                && matches!(call.name.name(), "_range_constructor" | "_multirange_constructor")
        };
        self.result.ty.is_user_range()
            && matches!(&self.body, RoutineBody::Statements(body, true) if body.iter().any(constructs))
    }

    /// Returns the names and values of the routine's SET clauses.
    pub fn set_clauses(&self) -> impl Iterator<Item = (&str, &str)> {
        self.settings.iter().filter_map(|setting| setting.split_once('='))
    }

    /// Returns the input parameters.
    pub fn inputs(&self) -> impl Iterator<Item = &Parameter> {
        self.parameters.iter().filter(|parameter| parameter.way.is_input())
    }

    /// Returns the declared type OIDs of the input parameters.
    #[must_use]
    pub fn input_oids(&self) -> Vec<u32> {
        self.inputs().map(|parameter| parameter.of.oid).collect()
    }

    /// Returns the output parameters.
    pub fn outputs(&self) -> impl Iterator<Item = &Parameter> {
        self.parameters.iter().filter(|parameter| parameter.way.is_output())
    }

    /// Whether the routine has a VARIADIC parameter.
    #[must_use]
    pub fn is_variadic(&self) -> bool {
        self.parameters.iter().any(|parameter| parameter.way == ParameterMode::Variadic)
    }

    /// Returns the aggregate definition, if the routine is an aggregate.
    #[must_use]
    pub fn aggregate(&self) -> Option<&AggregateInfo> {
        match &self.body {
            RoutineBody::Aggregate(of) => Some(of),
            _ => None,
        }
    }

    /// Returns the operator definition, if the routine stores an operator.
    #[must_use]
    pub fn operator(&self) -> Option<&OperatorInfo> {
        match &self.body {
            RoutineBody::Operator(of) => Some(of),
            _ => None,
        }
    }

    /// Returns the cast definition, if the routine stores a cast.
    #[must_use]
    pub fn cast(&self) -> Option<&CastInfo> {
        match &self.body {
            RoutineBody::Cast(of) => Some(of),
            _ => None,
        }
    }

    /// Returns the rule definition, if the routine stores a rewrite rule.
    #[must_use]
    pub fn rule(&self) -> Option<&RuleInfo> {
        match &self.body {
            RoutineBody::Rule(of) => Some(of),
            _ => None,
        }
    }

    /// Whether statements can call the routine by name, which excludes operators, casts and rules.
    #[must_use]
    pub fn is_callable(&self) -> bool {
        !matches!(self.body, RoutineBody::Operator(_) | RoutineBody::Cast(_) | RoutineBody::Rule(_))
    }

    /// Returns the `prokind` letter. Beyond PostgreSQL's letters, `o` is an operator, `c` a cast and `r` a rule.
    #[must_use]
    pub fn prokind(&self) -> &'static str {
        match &self.body {
            RoutineBody::Aggregate(_) => "a",
            RoutineBody::Operator(_) => "o",
            RoutineBody::Cast(_) => "c",
            RoutineBody::Rule(_) => "r",
            _ if self.is_procedure => "p",
            _ => "f",
        }
    }

    /// Returns the kind of routine as messages name it, such as "function".
    #[must_use]
    pub fn kind_name(&self) -> &'static str {
        match self.prokind() {
            "a" => "aggregate",
            "o" => "operator",
            "c" => "cast",
            "r" => "rule",
            "p" => "procedure",
            _ => "function",
        }
    }

    /// Whether this is a trigger function.
    #[must_use]
    pub fn is_trigger_function(&self) -> bool {
        self.result.oid == oids::TRIGGER
    }

    /// Whether this is an event trigger function.
    #[must_use]
    pub fn is_event_trigger_function(&self) -> bool {
        self.result.oid == oids::EVENT_TRIGGER
    }

    /// Whether the result, a parameter or an aggregate state uses the type `oid`.
    #[must_use]
    pub fn uses_type(&self, oid: u32) -> bool {
        let of = |declared: DeclaredType| {
            let element = declared.ty.element().map_or(0, |element| element.oid);
            declared.oid == oid || declared.defining_oid() == oid || declared.ty.oid == oid || element == oid
        };
        let mut states = self.aggregate().into_iter().flat_map(AggregateInfo::modes);
        of(self.result)
            || self.parameters.iter().any(|parameter| of(parameter.of))
            || states.any(|steps| of(steps.state))
    }

    /// Returns the SQL text of all the routine's stored expressions and statements.
    pub fn expression_texts(&self) -> impl Iterator<Item = &str> {
        let defaults = self.parameters.iter().filter_map(|parameter| parameter.default.as_deref());
        let statements = match &self.body {
            RoutineBody::Statements(statements, _) => &statements[..],
            RoutineBody::Operator(of) => std::slice::from_ref(&of.call),
            RoutineBody::Cast(of) => of.call.as_slice(),
            RoutineBody::Rule(of) => &of.actions[..],
            RoutineBody::Text(_) | RoutineBody::Aggregate(_) => &[],
        };
        let condition = self.rule().and_then(|of| of.condition.as_deref());
        let of_aggregate = self.aggregate().into_iter().flat_map(AggregateInfo::expression_texts);
        defaults.chain(statements.iter().map(String::as_str)).chain(condition).chain(of_aggregate)
    }

    /// Returns the result columns defined by OUT parameters, if the result is a record.
    #[must_use]
    pub fn result_columns(&self) -> Option<Arc<RowShape>> {
        let outputs: Vec<&Parameter> = self.outputs().collect();
        if outputs.len() < 2 && !(self.is_procedure && outputs.len() == 1) {
            return None;
        }
        let field = |(n, parameter): (usize, &&Parameter)| RowField {
            name: parameter.name.clone().unwrap_or_else(|| format!("column{}", n + 1)),
            ty: parameter.of.ty,
        };
        let fields = outputs.iter().enumerate().map(field).collect();
        Some(Arc::new(RowShape { ty: SqlType::RECORD, fields }))
    }
}

impl CatalogSnapshot {
    #[must_use]
    pub fn routine(&self, oid: u32) -> Option<&Arc<RoutineInfo>> {
        self.routines.get(&oid)
    }

    /// Returns all routines, oldest first.
    pub fn routines(&self) -> impl Iterator<Item = &Arc<RoutineInfo>> {
        self.count_scan(self.routines.len());
        self.routines.values()
    }

    /// Returns the routines in a schema, oldest first.
    pub fn routines_in(&self, namespace: u32) -> impl Iterator<Item = &Arc<RoutineInfo>> {
        self.linked(LinkKind::RoutineInSchema, namespace).filter_map(|oid| self.routine(oid))
    }

    /// Returns the routines with this name in any schema, oldest first.
    #[must_use]
    pub fn routines_named(&self, name: &str) -> &[Arc<RoutineInfo>] {
        self.routines_by_name.get(name)
    }

    pub(crate) fn put_routine(&mut self, routine: &Arc<RoutineInfo>) {
        self.remove_routine(routine.oid);
        self.routines.insert(routine.oid, routine.clone());
        self.routines_by_name.insert(routine.name.as_str().into(), routine, |a, b| a.oid.cmp(&b.oid));
        self.links.set((LinkKind::RoutineInSchema, routine.namespace, routine.oid), true);
        if let Some(rule) = routine.rule() {
            self.rules.insert(rule.relation, routine, |a, b| a.name.cmp(&b.name));
        }
    }

    pub(crate) fn remove_routine(&mut self, oid: u32) {
        let Some(old) = self.routines.remove(&oid) else { return };
        self.routines_by_name.remove(old.name.as_str(), &old);
        self.links.set((LinkKind::RoutineInSchema, old.namespace, oid), false);
        if let Some(rule) = old.rule() {
            self.rules.remove(&rule.relation, &old);
        }
    }
}
