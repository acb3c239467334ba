//! Functions and procedures that users made.

use std::sync::Arc;

use sextant_values::functions::Volatility;
use sextant_values::{RowField, RowShape, SqlType, oids};

use crate::{AggregateInfo, CacheSlot, CastInfo, CatalogView, OperatorInfo, RuleInfo};

/// What a routine is written in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Language {
    /// SQL.
    Sql,
    /// PL/pgSQL.
    PlPgSql,
}

impl Language {
    /// By the name that CREATE FUNCTION gives.
    #[must_use]
    pub fn named(name: &str) -> Option<Language> {
        match name.to_ascii_lowercase().as_str() {
            "sql" => Some(Language::Sql),
            "plpgsql" => Some(Language::PlPgSql),
            _ => None,
        }
    }

    /// Its name.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Language::Sql => "sql",
            Language::PlPgSql => "plpgsql",
        }
    }

    /// Its OID in pg_language.
    #[must_use]
    pub fn oid(self) -> u32 {
        match self {
            Language::Sql => 14,
            Language::PlPgSql => 13_500,
        }
    }

    /// By that.
    #[must_use]
    pub fn of_oid(oid: u32) -> Option<Language> {
        [Language::Sql, Language::PlPgSql].into_iter().find(|language| language.oid() == oid)
    }
}

/// Which way a parameter goes, in pg_proc's letters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Way {
    /// IN.
    In,
    /// OUT.
    Out,
    /// INOUT.
    Both,
    /// VARIADIC.
    Variadic,
    /// A column of RETURNS TABLE.
    Table,
}

const WAYS: [(Way, &str); 5] =
    [(Way::In, "i"), (Way::Out, "o"), (Way::Both, "b"), (Way::Variadic, "v"), (Way::Table, "t")];

impl Way {
    /// As `proargmodes` has it.
    #[must_use]
    pub fn letter(self) -> &'static str {
        WAYS.iter().find(|(way, _)| *way == self).map_or("i", |(_, letter)| letter)
    }

    pub fn of_letter(letter: &str) -> Option<Way> {
        WAYS.iter().find(|(_, known)| *known == letter).map(|(way, _)| *way)
    }

    /// Whether calls give it a value.
    #[must_use]
    pub fn is_input(self) -> bool {
        matches!(self, Way::In | Way::Both | Way::Variadic)
    }

    /// Whether it is part of the result.
    #[must_use]
    pub fn is_output(self) -> bool {
        matches!(self, Way::Out | Way::Both | Way::Table)
    }
}

/// A type as it was declared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeclaredType {
    /// The type of the values.
    pub ty: SqlType,
    /// The type itself: of a domain another one.
    pub oid: u32,
}

/// A parameter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Parameter {
    /// Its name, if it has one.
    pub name: Option<String>,
    /// Which way it goes.
    pub way: Way,
    /// Its type.
    pub of: DeclaredType,
    /// What it is when a call leaves it out, as SQL text.
    pub default: Option<String>,
}

/// What a routine does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Body {
    /// A text that is read when it is first called.
    Text(String),
    /// Statements that were read when it was made, as SQL text whose relations, types and functions are named by their OIDs. True for
    /// RETURN alone.
    Statements(Vec<String>, bool),
    /// It is an aggregate.
    Aggregate(Box<AggregateInfo>),
    /// It is an operator.
    Operator(Box<OperatorInfo>),
    /// It is a conversion.
    Cast(Box<CastInfo>),
    /// It is a rule.
    Rule(Box<RuleInfo>),
}

/// A function, procedure or aggregate.
#[derive(Debug, Clone)]
pub struct RoutineInfo {
    /// Its OID.
    pub oid: u32,
    /// Its schema.
    pub namespace: u32,
    /// Its name.
    pub name: String,
    /// A procedure, which only CALL calls.
    pub is_procedure: bool,
    /// What it is written in.
    pub language: Language,
    /// In order.
    pub parameters: Vec<Parameter>,
    /// RETURNS.
    pub result: DeclaredType,
    /// SETOF, TABLE.
    pub gives_rows: bool,
    /// IMMUTABLE, STABLE, VOLATILE.
    pub volatility: Volatility,
    /// NULL for any NULL argument, without being called.
    pub strict: bool,
    /// SECURITY DEFINER; everybody is the one who defines.
    pub definer: bool,
    /// LEAKPROOF.
    pub leakproof: bool,
    /// PARALLEL, as `proparallel` has it.
    pub parallel: String,
    /// COST.
    pub cost: f32,
    /// ROWS.
    pub rows: f32,
    /// SET: `name=value`.
    pub settings: Vec<String>,
    /// What it does.
    pub body: Body,
    /// The same once it was read.
    pub program: CacheSlot,
}

impl RoutineInfo {
    /// Returns the names and values of the routine's SET clauses.
    pub fn own_settings(&self) -> impl Iterator<Item = (&str, &str)> {
        self.settings.iter().filter_map(|setting| setting.split_once('='))
    }

    /// The parameters that calls give values for.
    pub fn inputs(&self) -> impl Iterator<Item = &Parameter> {
        self.parameters.iter().filter(|parameter| parameter.way.is_input())
    }

    /// The types of these as declared.
    #[must_use]
    pub fn input_oids(&self) -> Vec<u32> {
        self.inputs().map(|parameter| parameter.of.oid).collect()
    }

    /// The parameters that are its result.
    pub fn outputs(&self) -> impl Iterator<Item = &Parameter> {
        self.parameters.iter().filter(|parameter| parameter.way.is_output())
    }

    /// Whether a call must not give every argument on its own.
    #[must_use]
    pub fn is_variadic(&self) -> bool {
        self.parameters.iter().any(|parameter| parameter.way == Way::Variadic)
    }

    /// How it works, if it is an aggregate.
    #[must_use]
    pub fn aggregate(&self) -> Option<&AggregateInfo> {
        match &self.body {
            Body::Aggregate(of) => Some(of),
            _ => None,
        }
    }

    /// What else there is of it, if it is an operator.
    #[must_use]
    pub fn operator(&self) -> Option<&OperatorInfo> {
        match &self.body {
            Body::Operator(of) => Some(of),
            _ => None,
        }
    }

    /// What else there is of it, if it is a conversion.
    #[must_use]
    pub fn cast(&self) -> Option<&CastInfo> {
        match &self.body {
            Body::Cast(of) => Some(of),
            _ => None,
        }
    }

    /// What else there is of it, if it is a rule.
    #[must_use]
    pub fn rule(&self) -> Option<&RuleInfo> {
        match &self.body {
            Body::Rule(of) => Some(of),
            _ => None,
        }
    }

    /// Whether statements call it by its name.
    #[must_use]
    pub fn is_called(&self) -> bool {
        !matches!(self.body, Body::Operator(_) | Body::Cast(_) | Body::Rule(_))
    }

    /// As `prokind` has it, where operators are `o`, conversions `c` and rules `r`.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match &self.body {
            Body::Aggregate(_) => "a",
            Body::Operator(_) => "o",
            Body::Cast(_) => "c",
            Body::Rule(_) => "r",
            _ if self.is_procedure => "p",
            _ => "f",
        }
    }

    /// What messages call it.
    #[must_use]
    pub fn word(&self) -> &'static str {
        match self.kind() {
            "a" => "aggregate",
            "o" => "operator",
            "c" => "cast",
            "r" => "rule",
            "p" => "procedure",
            _ => "function",
        }
    }

    /// Whether only triggers call it.
    #[must_use]
    pub fn is_of_triggers(&self) -> bool {
        self.result.oid == oids::TRIGGER
    }

    /// Whether only event triggers call it.
    #[must_use]
    pub fn is_of_events(&self) -> bool {
        self.result.oid == oids::EVENT_TRIGGER
    }

    /// Whether it uses a type.
    #[must_use]
    pub fn uses_type(&self, oid: u32) -> bool {
        let of = |declared: DeclaredType| {
            let element = declared.ty.element().map_or(0, |element| element.oid);
            declared.oid == oid || declared.ty.oid == oid || element == oid
        };
        let mut states = self.aggregate().into_iter().flat_map(AggregateInfo::steps);
        of(self.result)
            || self.parameters.iter().any(|parameter| of(parameter.of))
            || states.any(|steps| of(steps.state))
    }

    /// The texts of SQL that it is kept with.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        let defaults = self.parameters.iter().filter_map(|parameter| parameter.default.as_deref());
        let statements = match &self.body {
            Body::Statements(statements, _) => &statements[..],
            Body::Operator(of) => std::slice::from_ref(&of.call),
            Body::Cast(of) => of.call.as_slice(),
            Body::Rule(of) => &of.actions[..],
            Body::Text(_) | Body::Aggregate(_) => &[],
        };
        let condition = self.rule().and_then(|of| of.condition.as_deref());
        let of_aggregate = self.aggregate().into_iter().flat_map(AggregateInfo::texts);
        defaults.chain(statements.iter().map(String::as_str)).chain(condition).chain(of_aggregate)
    }

    /// The columns of its result where it has several that have names: those of OUT parameters.
    #[must_use]
    pub fn columns(&self) -> Option<Arc<RowShape>> {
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

impl CatalogView {
    /// A routine by its OID.
    #[must_use]
    pub fn routine(&self, oid: u32) -> Option<&Arc<RoutineInfo>> {
        self.routines.get(&oid)
    }

    /// All routines, in no order.
    pub fn routines(&self) -> impl Iterator<Item = &Arc<RoutineInfo>> {
        self.routines.values()
    }

    /// Those of a name in any schema, the oldest first.
    #[must_use]
    pub fn routines_named(&self, name: &str) -> &[Arc<RoutineInfo>] {
        self.routines_by_name.get(name).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn put_routine(&mut self, routine: &Arc<RoutineInfo>) {
        self.remove_routine(routine.oid);
        self.routines.insert(routine.oid, routine.clone());
        let named = self.routines_by_name.entry(routine.name.clone()).or_default();
        named.push(routine.clone());
        named.sort_by_key(|other| other.oid);
        self.put_rule(routine);
    }

    pub(crate) fn remove_routine(&mut self, oid: u32) {
        let Some(old) = self.routines.remove(&oid) else { return };
        self.remove_rule(&old);
        if let Some(named) = self.routines_by_name.get_mut(&old.name) {
            named.retain(|other| other.oid != oid);
            if named.is_empty() {
                self.routines_by_name.remove(&old.name);
            }
        }
    }
}
