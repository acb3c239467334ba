//! Binds the constructors, predicates and query functions of SQL/JSON as calls of internal functions.

use std::borrow::Cow;

use sextant_expr::Expr;
use sextant_expr::rel::{Rel, Subquery, SubqueryKind};
use sextant_parser::ast::{
    ExprKind, JsonBehavior, JsonCall, JsonFunction, JsonItemKind, JsonWrapper, ObjectName,
};
use sextant_values::cast::Context;
use sextant_values::functions::sql_json::options;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, TypeCategory, oids, sqlstate};

use super::{Binder, ResolvedType, Scope, TypedExpr};

/// Returns the construct that an ordinary call with this many arguments stands for. `json(x)` is a cast, and `json_object` with
/// arguments is a function.
pub(super) fn plain_json_call(name: &str, args: usize) -> Option<JsonCall> {
    use JsonFunction as F;
    let function = JsonFunction::from_name(name)?;
    matches!(
        (&function, args),
        (F::Array, _) | (F::Object, 0) | (F::Scalar | F::Serialize, 1) | (F::Exists | F::Value | F::Query, 2)
    )
    .then(|| JsonCall::new(function, Vec::new()))
}

/// Whether the text of the type's values is the same under all settings.
fn has_fixed_format(ty: SqlType) -> bool {
    let ty = ty.element().unwrap_or(ty);
    matches!(
        ty.category(),
        TypeCategory::Boolean | TypeCategory::Number | TypeCategory::String | TypeCategory::Unknown
    ) && !ty.is_oid_alias()
        && ty.oid != oids::MONEY
        || matches!(ty.oid, oids::JSON | oids::JSONB | oids::UUID)
}

fn bit(is_set: bool, option: i32) -> i32 {
    if is_set { option } else { 0 }
}

impl Binder<'_> {
    #[inline(never)]
    pub(super) fn json_call(&mut self, call: &JsonCall, scope: &Scope) -> SqlResult<TypedExpr> {
        let args = match (&call.function, call.args.first().map(|arg| &arg.kind)) {
            (JsonFunction::ArrayOfQuery, Some(ExprKind::Subquery(query))) => {
                let (bound, args) = self.subquery(query, scope)?;
                let [column] = &bound.columns[..] else {
                    return Err(SqlError::syntax("subquery must return only one column"));
                };
                let ty = if column.ty.oid == oids::JSONB { SqlType::JSONB } else { SqlType::JSON };
                let item = self
                    .call(&format!("to_{}", ty.name()), vec![TypedExpr::new(Expr::Column(0), column.ty)])?;
                let rows = Subquery {
                    rel: Rel::Project(Box::new(bound.rel), vec![item.expr]),
                    kind: SubqueryKind::Array,
                    ty,
                };
                vec![TypedExpr::new(self.subquery_expr(rows, args), ty.array().unwrap_or(ty))]
            }
            (
                JsonFunction::ObjectAggregate | JsonFunction::ArrayAggregate,
                Some(ExprKind::Call(aggregate)),
            ) if call.returning.is_none() => {
                let outer = self.untyped_json_aggregate.replace(aggregate.name.at);
                let bound = self.exprs(&call.args, scope);
                self.untyped_json_aggregate = outer;
                bound?
            }
            _ => self.exprs(&call.args, scope)?,
        };
        self.lower_json_call(call, args, scope)
    }

    /// Returns the name of the built-in aggregate that a call uses. An SQL/JSON aggregate without RETURNING builds jsonb if an
    /// argument is jsonb.
    pub(super) fn aggregate_name<'n>(&self, name: &'n ObjectName, args: &[SqlType]) -> Cow<'n, str> {
        match name.name().strip_prefix("json_") {
            Some(rest)
                if self.untyped_json_aggregate == Some(name.at)
                    && args.iter().any(|ty| ty.oid == oids::JSONB) =>
            {
                format!("jsonb_{rest}").into()
            }
            _ => name.name().into(),
        }
    }

    /// Builds the call from its bound arguments.
    pub(super) fn lower_json_call(
        &mut self,
        call: &JsonCall,
        mut args: Vec<TypedExpr>,
        scope: &Scope,
    ) -> SqlResult<TypedExpr> {
        use JsonFunction as F;
        let absent = bit(call.absent_on_null.unwrap_or(call.function == F::Array), options::ABSENT_ON_NULL);
        let clauses = absent | bit(call.unique_keys, options::UNIQUE_KEYS);
        let is_jsonb = |ty: SqlType| {
            ty.oid == oids::JSONB || call.function == F::ArrayOfQuery && ty.element() == Some(SqlType::JSONB)
        };
        let own_type = if args.iter().any(|arg| is_jsonb(arg.ty)) { SqlType::JSONB } else { SqlType::JSON };
        let missing = || SqlError::internal("an SQL/JSON construct lacks an argument");
        match &call.function {
            F::Object | F::Array => {
                let built = self.json_constructor(
                    if call.function == F::Object { "_json_object" } else { "_json_array" },
                    clauses,
                    args,
                )?;
                self.json_result(built, call, own_type)
            }
            F::ArrayOfQuery => {
                let built = self.call("_json_array_of_rows", args)?;
                self.json_result(built, call, own_type)
            }
            F::ObjectAggregate | F::ArrayAggregate => {
                self.json_result(args.pop().ok_or_else(missing)?, call, own_type)
            }
            F::Formatted => self.json_input(args.pop().ok_or_else(missing)?, own_type),
            F::Parse | F::Is(_) => {
                let text = self.json_input(args.pop().ok_or_else(missing)?, SqlType::TEXT)?;
                let (name, kinds) = match call.function {
                    F::Is(JsonItemKind::Value) => {
                        ("_is_json", options::SCALAR | options::ARRAY | options::OBJECT)
                    }
                    F::Is(JsonItemKind::Scalar) => ("_is_json", options::SCALAR),
                    F::Is(JsonItemKind::Array) => ("_is_json", options::ARRAY),
                    F::Is(JsonItemKind::Object) => ("_is_json", options::OBJECT),
                    _ => ("_json_parse", 0),
                };
                self.call(name, vec![TypedExpr::int_constant(clauses | kinds), text])
            }
            F::Scalar => {
                let value = self.unknown_to_text(args.pop().ok_or_else(missing)?)?;
                self.call("to_json", vec![value])
            }
            F::Serialize => {
                let value = self.json_input(args.pop().ok_or_else(missing)?, SqlType::JSON)?;
                self.json_result(value, call, SqlType::TEXT)
            }
            F::Exists | F::Value | F::Query => {
                let [document, path] = <[TypedExpr; 2]>::try_from(args).map_err(|_| missing())?;
                let document = self.json_input(document, SqlType::JSONB)?;
                let variables = self.json_variables(call, scope)?;
                self.json_query(call, [document, path, variables])
            }
            F::Table(_) => Err(SqlError::syntax(
                "JSON_TABLE cannot be used with ROWS FROM, WITH ORDINALITY or a column definition list",
            )),
        }
    }

    fn json_constructor(
        &mut self,
        name: &str,
        clauses: i32,
        mut args: Vec<TypedExpr>,
    ) -> SqlResult<TypedExpr> {
        let variant = if args.iter().all(|arg| has_fixed_format(arg.ty)) { "" } else { "_stable" };
        args.insert(0, TypedExpr::int_constant(clauses));
        self.call(&format!("{name}{variant}"), args)
    }

    /// Converts a value that holds JSON to `ty`, which is json, jsonb or text.
    pub(super) fn json_input(&mut self, value: TypedExpr, ty: SqlType) -> SqlResult<TypedExpr> {
        let value = match value.ty.oid {
            oids::BYTEA => self.call("convert_from", vec![value, TypedExpr::text_constant("UTF8")])?,
            oids::JSON | oids::JSONB | oids::UNKNOWN => value,
            _ if value.ty.is_string() => value,
            _ => {
                let message = format!("cannot use type {} as JSON input", self.type_display_name(value.ty));
                return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
            }
        };
        self.coerce(value, ty, Context::Explicit)
    }

    fn returning_type(&self, call: &JsonCall, default: SqlType) -> SqlResult<ResolvedType> {
        let target = call
            .returning
            .as_ref()
            .map_or(Ok(ResolvedType { ty: default, user_type: None }), |name| self.written_type(name))?;
        match target.ty.category() {
            TypeCategory::Pseudo | TypeCategory::Unknown => {
                Err(SqlError::unsupported("returning a pseudo-type from an SQL/JSON function"))
            }
            _ => Ok(target),
        }
    }

    /// Converts the json that a constructor built to the type of its RETURNING clause.
    fn json_result(&mut self, json: TypedExpr, call: &JsonCall, default: SqlType) -> SqlResult<TypedExpr> {
        let target = self.returning_type(call, default)?;
        let result = match target.ty.oid {
            oids::BYTEA => {
                let text = self.coerce(json, SqlType::TEXT, Context::Assignment)?;
                self.call("convert_to", vec![text, TypedExpr::text_constant("UTF8")])?
            }
            _ => self.coerce(json, target.ty, Context::Assignment)?,
        };
        self.coerce_to_domain(result, target.user_type.as_deref())
    }

    /// Binds the PASSING clause as a jsonb object.
    pub(super) fn json_variables(&mut self, call: &JsonCall, scope: &Scope) -> SqlResult<TypedExpr> {
        let mut members = Vec::new();
        // The first of two variables with one name counts, whereas an object keeps the last.
        for (value, name) in call.passing.iter().rev() {
            let value = self.expr(value, scope)?;
            if value.ty.category() == TypeCategory::DateTime {
                let name = sextant_values::JsonPath::datetime_variable(name);
                members.extend([TypedExpr::text_constant(&name), value]);
                continue;
            }
            members.extend([TypedExpr::text_constant(name), value]);
        }
        let object = self.json_constructor("_json_object", 0, members)?;
        let object = self.fold(object);
        let object = self.coerce(object, SqlType::JSONB, Context::Explicit)?;
        Ok(self.fold(object))
    }

    /// Builds a query function from its jsonb document, its path and its variables.
    pub(super) fn json_query(
        &mut self,
        call: &JsonCall,
        [document, path, variables]: [TypedExpr; 3],
    ) -> SqlResult<TypedExpr> {
        let (kind, default) = match call.function {
            JsonFunction::Exists => (options::EXISTS, SqlType::BOOL),
            JsonFunction::Value => (options::VALUE, SqlType::TEXT),
            _ => (0, SqlType::JSONB),
        };
        let target = self.returning_type(call, default)?;
        let path = self.coerce(path, SqlType::JSONPATH, Context::Explicit)?;
        let raises = |behavior: &Option<JsonBehavior>| *behavior == Some(JsonBehavior::Error);
        let clauses = kind
            | bit(call.wrapper == JsonWrapper::Unconditional, options::WRAPPER)
            | bit(call.wrapper == JsonWrapper::Conditional, options::CONDITIONAL_WRAPPER)
            | bit(call.omit_quotes, options::OMIT_QUOTES)
            | bit(raises(&call.on_empty), options::ERROR_ON_EMPTY)
            | bit(raises(&call.on_error), options::ERROR_ON_ERROR);
        let on_empty = self.json_behavior(call.on_empty.as_ref(), target.ty)?;
        let on_error = call.on_error.as_ref().or((kind == options::EXISTS).then_some(&JsonBehavior::False));
        let on_error = self.json_behavior(on_error, target.ty)?;
        let ignores_time_zone =
            matches!(&path.expr, Expr::Const(Datum::JsonPath(path)) if !path.uses_datetime());
        let name = if ignores_time_zone && has_fixed_format(target.ty) {
            "_json_query"
        } else {
            "_json_query_stable"
        };
        let mut result = self.call(
            name,
            vec![TypedExpr::int_constant(clauses), document, path, variables, on_empty, on_error],
        )?;
        // The function applies the type modifier itself, so that ON ERROR covers it.
        if let Expr::Call(bound) = &mut result.expr {
            (bound.result_type, result.ty) = (target.ty, target.ty);
        }
        let result = self.check_input_fields(result)?;
        self.coerce_to_domain(result, target.user_type.as_deref())
    }

    /// Binds the value that replaces a missing or failed result.
    fn json_behavior(&mut self, behavior: Option<&JsonBehavior>, ty: SqlType) -> SqlResult<TypedExpr> {
        let literal = |text: &str| TypedExpr::constant(Datum::text(text), SqlType::UNKNOWN);
        let value = match behavior {
            None | Some(JsonBehavior::Error | JsonBehavior::Null | JsonBehavior::Unknown) => {
                TypedExpr::constant(Datum::Null, SqlType::UNKNOWN)
            }
            Some(truth @ (JsonBehavior::True | JsonBehavior::False)) => {
                TypedExpr::bool_constant(*truth == JsonBehavior::True)
            }
            Some(JsonBehavior::EmptyArray) => literal(if ty.is_array() { "{}" } else { "[]" }),
            Some(JsonBehavior::EmptyObject) => literal("{}"),
            Some(JsonBehavior::Default(value)) => self.expr(value, &Scope::default())?,
        };
        // An explicit cast would truncate a default that is too long.
        let is_assigned = ty.is_string() && matches!(behavior, Some(JsonBehavior::Default(_)));
        self.coerce(value, ty, if is_assigned { Context::Assignment } else { Context::Explicit })
    }
}
