//! Reads the built-in routines that the SQL files in this folder declare with CREATE FUNCTION.
//!
//! A routine is in SQL, STABLE and STRICT unless it says otherwise. Its body runs with the caller's
//! privileges and search path, so it qualifies the functions that it calls.

use std::ops::Range;

use sextant_parser::ast::{self, CreateFunction, FunctionOption, FunctionResult, Statement, TypeName};
use sextant_values::SqlType;
use sextant_values::functions::Volatility;

use super::{Language, Parameter, ParameterMode, RoutineBody, RoutineInfo, declared, routine};

pub(super) const OIDS: Range<u32> = 7000..8000;

const SCRIPTS: [&str; 4] = [
    include_str!("object_addresses.sql"),
    include_str!("statistics.sql"),
    include_str!("various.sql"),
    include_str!("later_versions.sql"),
];

pub(super) fn all() -> impl Iterator<Item = RoutineInfo> {
    let statements =
        SCRIPTS.into_iter().flat_map(|script| sextant_parser::parse(script).expect("a valid script"));
    statements.zip(OIDS).filter_map(|(one, oid)| match &one.statement {
        Statement::CreateFunction(create) => read(create, oid),
        _ => None,
    })
}

fn builtin_type(name: &TypeName) -> Option<SqlType> {
    let ty = SqlType::from_name(name.name.name())?;
    if name.array_bounds.is_empty() { Some(ty) } else { ty.array() }
}

fn read(create: &CreateFunction, oid: u32) -> Option<RoutineInfo> {
    let (result, gives_rows) = match &create.returns {
        Some(FunctionResult::Type(name)) => (builtin_type(name)?, name.set_of),
        _ => (SqlType::RECORD, false),
    };
    let empty = routine((oid, create.name.name()), &[], (result, &[]), String::new());
    let mut made = RoutineInfo {
        gives_rows,
        language: Language::Sql,
        volatility: Volatility::Stable,
        rows: 100.0,
        ..empty
    };
    for one in &create.parameters {
        let way = if one.mode == ast::ParameterMode::Out { ParameterMode::Out } else { ParameterMode::In };
        made.parameters.push(Parameter {
            name: one.name.clone(),
            way,
            of: declared(builtin_type(&one.ty)?),
            default: None,
        });
    }
    for option in &create.options {
        match option {
            FunctionOption::As(body) => made.body = RoutineBody::Text(body.concat()),
            FunctionOption::Language(name) if name == "internal" => made.language = Language::Internal,
            FunctionOption::Language(name) if name == "plpgsql" => made.language = Language::PlPgSql,
            FunctionOption::Immutable => made.volatility = Volatility::Immutable,
            FunctionOption::Volatile => made.volatility = Volatility::Volatile,
            FunctionOption::Strict(strict) => made.strict = *strict,
            _ => return None,
        }
    }
    Some(made)
}
