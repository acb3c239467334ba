//! Syntax trees for functions, procedures, aggregates, operators and casts.

use super::{
    ColumnDeclaration, DefinitionOption, Expr, ObjectKind, ObjectName, Operator, SetVariable, Statement,
    TypeName,
};

/// CREATE FUNCTION, CREATE PROCEDURE.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateFunction {
    /// True for CREATE PROCEDURE.
    pub procedure: bool,
    /// Whether OR REPLACE is specified.
    pub or_replace: bool,
    pub name: ObjectName,
    pub parameters: Vec<FunctionParameter>,
    /// The RETURNS clause.
    pub returns: Option<FunctionResult>,
    /// Options such as LANGUAGE, IMMUTABLE and AS.
    pub options: Vec<FunctionOption>,
    /// An SQL-standard body: `RETURN x` or `BEGIN ATOMIC ... END`.
    pub body: Option<FunctionBody>,
}

/// A parameter of a function.
#[derive(Debug, Clone, PartialEq)]
pub struct FunctionParameter {
    pub mode: ParameterMode,
    pub name: Option<String>,
    pub ty: TypeName,
    /// The DEFAULT clause.
    pub default: Option<Expr>,
}

/// The mode of a function parameter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum ParameterMode {
    In,
    Out,
    InOut,
    Variadic,
}

/// The RETURNS clause of a function.
#[derive(Debug, Clone, PartialEq)]
pub enum FunctionResult {
    /// RETURNS [SETOF] type.
    Type(TypeName),
    /// RETURNS TABLE.
    Table(Vec<ColumnDeclaration>),
}

/// An SQL-standard function body, which is parsed rather than given as a string.
#[derive(Debug, Clone, PartialEq)]
pub enum FunctionBody {
    Return(Expr),
    /// BEGIN ATOMIC ... END.
    Atomic(Vec<Statement>),
}

/// An option of CREATE FUNCTION or ALTER FUNCTION.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum FunctionOption {
    /// The function body as one string, or an object file and a link symbol.
    As(Vec<String>),
    Language(String),
    Transform(Vec<TypeName>),
    Window,
    Immutable,
    Stable,
    Volatile,
    /// True for STRICT or RETURNS NULL ON NULL INPUT, false for CALLED ON NULL INPUT.
    Strict(bool),
    SecurityDefiner(bool),
    Leakproof(bool),
    Cost(String),
    Rows(String),
    Support(ObjectName),
    /// The PARALLEL option: `safe`, `restricted` or `unsafe`.
    Parallel(String),
    /// SET of a configuration parameter. RESET is represented as SET ... TO DEFAULT.
    Set(SetVariable),
    ResetAll,
}

/// A function name with an optional parameter list, as in DROP FUNCTION.
#[derive(Debug, Clone, PartialEq)]
pub struct FunctionSignature {
    pub name: ObjectName,
    /// The parameters as written, or `None` if there were no parentheses. OUT parameters are included, but matter only for
    /// procedures.
    pub parameters: Option<Vec<FunctionParameter>>,
}

impl FunctionSignature {
    /// Returns the types of the input parameters, or `None` if the function is identified by name alone.
    #[must_use]
    pub fn input_types(&self) -> Option<Vec<&TypeName>> {
        let parameters = self.parameters.as_ref()?;
        Some(parameters.iter().filter(|p| p.mode != ParameterMode::Out).map(|p| &p.ty).collect())
    }
}

/// An operator with its operand types.
#[derive(Debug, Clone, PartialEq)]
pub struct OperatorSignature {
    pub operator: Operator,
    /// The left operand type, or `None` for NONE.
    pub left: Option<TypeName>,
    /// The right operand type, or `None` for NONE.
    pub right: Option<TypeName>,
}

/// ALTER FUNCTION, except for generic forms such as RENAME and OWNER TO.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterFunction {
    /// The object kind written after ALTER: FUNCTION, PROCEDURE or ROUTINE.
    pub kind: ObjectKind,
    pub function: FunctionSignature,
    pub options: Vec<FunctionOption>,
}

/// The syntax tree of CREATE AGGREGATE.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateAggregate {
    /// Whether OR REPLACE is specified.
    pub or_replace: bool,
    pub name: ObjectName,
    pub parameters: AggregateParameters,
    /// Options such as SFUNC and STYPE.
    pub options: Vec<DefinitionOption>,
}

/// The parameter list of an aggregate.
#[derive(Debug, Clone, PartialEq)]
pub enum AggregateParameters {
    /// `(*)`: the aggregate has no arguments.
    Star,
    /// The parameters before ORDER BY and, for an ordered-set aggregate, those after it.
    List(Vec<FunctionParameter>, Option<Vec<FunctionParameter>>),
    /// The old syntax, in which the BASETYPE option gives the input type.
    BaseType,
}

/// The syntax tree of CREATE OPERATOR.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateOperator {
    pub operator: Operator,
    /// Options such as LEFTARG and FUNCTION.
    pub options: Vec<DefinitionOption>,
}

/// ALTER OPERATOR ... SET.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterOperator {
    pub operator: OperatorSignature,
    /// The RESTRICT and JOIN options. An option set to NONE has no value.
    pub options: Vec<DefinitionOption>,
}

/// The syntax tree of CREATE CAST.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateCast {
    pub from: TypeName,
    pub to: TypeName,
    /// WITH FUNCTION; `None` for WITHOUT FUNCTION and WITH INOUT.
    pub function: Option<FunctionSignature>,
    /// Whether WITH INOUT is specified.
    pub inout: bool,
    /// The cast context as in `pg_cast.castcontext`: `i` for AS IMPLICIT, `a` for AS ASSIGNMENT, and otherwise `e`.
    pub context: char,
}
