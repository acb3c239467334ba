//! Renders DDL for functions, aggregates, operators and casts.

use std::fmt::{Display, Formatter, Result};

use super::options::{AlteredOption, Definition, Options};
use crate::ast::{
    AggregateParameters, AlterFunction, AlterOperator, CreateAggregate, CreateCast, CreateFunction,
    CreateOperator, FunctionBody, FunctionOption, FunctionParameter, FunctionResult, ParameterMode, TypeName,
};
use crate::render::expr::BareOperator;
use crate::render::{Body, Clause, Joined, Name, when};

impl Display for CreateFunction {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let replace = when(self.or_replace, "OR REPLACE ");
        let kind = if self.procedure { "PROCEDURE" } else { "FUNCTION" };
        write!(f, "CREATE {replace}{kind} {}({})", self.name, Joined(&self.parameters, ", "))?;
        Clause(" RETURNS ", &self.returns).fmt(f)?;
        self.options.iter().try_for_each(|option| write!(f, " {option}"))?;
        Clause(" ", &self.body).fmt(f)
    }
}

impl Display for FunctionParameter {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(match self.mode {
            ParameterMode::In => "",
            ParameterMode::Out => "OUT ",
            ParameterMode::InOut => "INOUT ",
            ParameterMode::Variadic => "VARIADIC ",
        })?;
        if let Some(name) = &self.name {
            write!(f, "{} ", Name(name))?;
        }
        write!(f, "{}{}", self.ty, Clause(" DEFAULT ", &self.default))
    }
}

impl Display for FunctionResult {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            FunctionResult::Type(ty) => ty.fmt(f),
            FunctionResult::Table(columns) => write!(f, "TABLE({})", Joined(columns, ", ")),
        }
    }
}

impl Display for FunctionBody {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            FunctionBody::Return(value) => write!(f, "RETURN {value}"),
            FunctionBody::Atomic(statements) => {
                f.write_str("BEGIN ATOMIC ")?;
                statements.iter().try_for_each(|statement| write!(f, "{statement}; "))?;
                f.write_str("END")
            }
        }
    }
}

impl Display for FunctionOption {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            FunctionOption::As(strings) => {
                let strings: Vec<Body<'_>> = strings.iter().map(|text| Body(text)).collect();
                write!(f, "AS {}", Joined(&strings, ", "))
            }
            FunctionOption::Language(name) => write!(f, "LANGUAGE {}", Name(name)),
            FunctionOption::Transform(types) => {
                let types: Vec<ForType<'_>> = types.iter().map(ForType).collect();
                write!(f, "TRANSFORM {}", Joined(&types, ", "))
            }
            FunctionOption::Window => f.write_str("WINDOW"),
            FunctionOption::Immutable => f.write_str("IMMUTABLE"),
            FunctionOption::Stable => f.write_str("STABLE"),
            FunctionOption::Volatile => f.write_str("VOLATILE"),
            FunctionOption::Strict(true) => f.write_str("STRICT"),
            FunctionOption::Strict(false) => f.write_str("CALLED ON NULL INPUT"),
            FunctionOption::SecurityDefiner(true) => f.write_str("SECURITY DEFINER"),
            FunctionOption::SecurityDefiner(false) => f.write_str("SECURITY INVOKER"),
            FunctionOption::Leakproof(on) => write!(f, "{}LEAKPROOF", when(!on, "NOT ")),
            FunctionOption::Cost(number) => write!(f, "COST {number}"),
            FunctionOption::Rows(number) => write!(f, "ROWS {number}"),
            FunctionOption::Support(function) => write!(f, "SUPPORT {function}"),
            FunctionOption::Parallel(how) => write!(f, "PARALLEL {}", Name(how)),
            FunctionOption::Set(variable) => write!(f, "SET {variable}"),
            FunctionOption::ResetAll => f.write_str("RESET ALL"),
        }
    }
}

/// Renders `FOR TYPE t` in a TRANSFORM clause.
struct ForType<'a>(&'a TypeName);

impl Display for ForType<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "FOR TYPE {}", self.0)
    }
}

impl Display for AlterFunction {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "ALTER {} {}", self.kind.sql_keywords(), self.function)?;
        self.options.iter().try_for_each(|option| write!(f, " {option}"))
    }
}

impl Display for CreateAggregate {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "CREATE {}AGGREGATE {}", when(self.or_replace, "OR REPLACE "), self.name)?;
        match &self.parameters {
            AggregateParameters::Star => f.write_str("(*)"),
            AggregateParameters::List(direct, None) => write!(f, "({})", Joined(direct, ", ")),
            AggregateParameters::List(direct, Some(ordered)) => {
                let space = when(!direct.is_empty(), " ");
                write!(f, "({}{space}ORDER BY {})", Joined(direct, ", "), Joined(ordered, ", "))
            }
            AggregateParameters::BaseType => Ok(()),
        }?;
        Options(" ", &self.options, Definition).fmt(f)
    }
}

impl Display for CreateOperator {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(
            f,
            "CREATE OPERATOR {}{}",
            BareOperator(&self.operator),
            Options(" ", &self.options, Definition)
        )
    }
}

impl Display for AlterOperator {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "ALTER OPERATOR {}{}", self.operator, Options(" SET ", &self.options, AlteredOption))
    }
}

impl Display for CreateCast {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "CREATE CAST ({} AS {})", self.from, self.to)?;
        match &self.function {
            Some(function) => write!(f, " WITH FUNCTION {function}"),
            None if self.inout => f.write_str(" WITH INOUT"),
            None => f.write_str(" WITHOUT FUNCTION"),
        }?;
        f.write_str(match self.context {
            'i' => " AS IMPLICIT",
            'a' => " AS ASSIGNMENT",
            _ => "",
        })
    }
}
