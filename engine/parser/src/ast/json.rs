//! Syntax trees of SQL/JSON.

use super::{Expr, TypeName};

/// An SQL/JSON construct with its clauses. A call that has only plain arguments is parsed as an ordinary function call, because it
/// may name a user-defined function.
#[derive(Debug, Clone, PartialEq)]
pub struct JsonCall {
    pub function: JsonFunction,
    pub args: Vec<Expr>,
    /// The PASSING clause: each value with its variable name.
    pub passing: Vec<(Expr, String)>,
    pub returning: Option<TypeName>,
    /// True for ABSENT ON NULL, false for NULL ON NULL.
    pub absent_on_null: Option<bool>,
    /// WITH UNIQUE KEYS.
    pub unique_keys: bool,
    pub wrapper: JsonWrapper,
    /// OMIT QUOTES.
    pub omit_quotes: bool,
    pub on_empty: Option<JsonBehavior>,
    pub on_error: Option<JsonBehavior>,
}

/// The kind of a [`JsonCall`], which determines its arguments.
#[derive(Debug, Clone, PartialEq)]
pub enum JsonFunction {
    /// `x FORMAT JSON`.
    Formatted,
    /// `x IS JSON`. A negation is a NOT around it.
    Is(JsonItemKind),
    /// JSON_OBJECT. The arguments alternate between keys and values.
    Object,
    Array,
    /// JSON_ARRAY of a query. The argument is a subquery.
    ArrayOfQuery,
    /// JSON_OBJECTAGG and JSON_ARRAYAGG. The argument is a call of the aggregate function that implements the clauses.
    ObjectAggregate,
    ArrayAggregate,
    /// `JSON(x)`.
    Parse,
    Scalar,
    Serialize,
    /// The query functions. The arguments are the document and the path.
    Exists,
    Value,
    Query,
    /// JSON_TABLE. The argument is the document.
    Table(JsonTablePath),
}

/// The values that IS JSON accepts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum JsonItemKind {
    Value,
    Scalar,
    Array,
    Object,
}

/// Whether JSON_QUERY wraps its results in an array.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum JsonWrapper {
    Without,
    Conditional,
    Unconditional,
}

/// The result ON EMPTY or ON ERROR.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum JsonBehavior {
    Error,
    Null,
    True,
    False,
    Unknown,
    EmptyArray,
    EmptyObject,
    Default(Expr),
}

/// A row path of JSON_TABLE and its COLUMNS clause.
#[derive(Debug, Clone, PartialEq)]
pub struct JsonTablePath {
    pub path: String,
    /// The name after AS.
    pub name: Option<String>,
    pub columns: Vec<JsonTableColumn>,
}

/// An item of a COLUMNS clause.
#[derive(Debug, Clone, PartialEq)]
pub enum JsonTableColumn {
    /// `name FOR ORDINALITY`.
    Ordinality(String),
    /// A column's name, its PATH, and its type and clauses as a query function without arguments.
    Value(String, Option<String>, Box<JsonCall>),
    /// NESTED PATH.
    Nested(JsonTablePath),
}

impl JsonCall {
    /// Returns a call without clauses.
    #[must_use]
    pub fn new(function: JsonFunction, args: Vec<Expr>) -> JsonCall {
        JsonCall {
            function,
            args,
            passing: Vec::new(),
            returning: None,
            absent_on_null: None,
            unique_keys: false,
            wrapper: JsonWrapper::Without,
            omit_quotes: false,
            on_empty: None,
            on_error: None,
        }
    }
}

impl JsonFunction {
    /// Returns the function that is called by this lower-case name, other than JSON_TABLE.
    #[must_use]
    pub fn from_name(name: &str) -> Option<JsonFunction> {
        use JsonFunction as F;
        let all = [
            F::Object,
            F::Array,
            F::ObjectAggregate,
            F::ArrayAggregate,
            F::Parse,
            F::Scalar,
            F::Serialize,
            F::Exists,
            F::Value,
            F::Query,
        ];
        all.into_iter().find(|function| function.name() == Some(name))
    }

    /// Returns the name in lower case, or `None` for the constructs that follow their operand.
    #[must_use]
    pub fn name(&self) -> Option<&'static str> {
        Some(match self {
            JsonFunction::Formatted | JsonFunction::Is(_) => return None,
            JsonFunction::Object => "json_object",
            JsonFunction::Array | JsonFunction::ArrayOfQuery => "json_array",
            JsonFunction::ObjectAggregate => "json_objectagg",
            JsonFunction::ArrayAggregate => "json_arrayagg",
            JsonFunction::Parse => "json",
            JsonFunction::Scalar => "json_scalar",
            JsonFunction::Serialize => "json_serialize",
            JsonFunction::Exists => "json_exists",
            JsonFunction::Value => "json_value",
            JsonFunction::Query => "json_query",
            JsonFunction::Table(_) => "json_table",
        })
    }
}
