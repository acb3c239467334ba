//! Binds function calls.

use sextant_catalog::{Extension, Relation};
use sextant_expr::aggregates::WindowFunction;
use sextant_expr::{Arm, Call, Expr, FunctionImpl, SimpleCase};
use sextant_functions::placement::writer_need_of_function;
use sextant_parser::ast::{Argument, FunctionCall, SpecialCallSyntax};
use sextant_parser::build;
use sextant_tables::txn::TableLock;
use sextant_values::cast::Context;
use sextant_values::functions::resolve::{OverloadError, ResolvedBuiltin};
use sextant_values::{Datum, SqlError, SqlResult, SqlType, TypeCategory, cast, oids, sqlstate};

use super::coerce::convert;
use super::operator::is_integer;
use super::routine::RoutineResolution;
use super::set_returning::{ARRAY_BACKED_FUNCTIONS, wrap_in_unnest};
use super::sql_json::plain_json_call;
use super::{Binder, Scope, TypedExpr};

impl Binder<'_> {
    pub(super) fn function(&mut self, call: &FunctionCall, scope: &Scope) -> SqlResult<TypedExpr> {
        if let Some(call) = self.without_void_parameters(call) {
            return self.function(&call, scope);
        }
        if self.is_shadowed_builtin(&call.name)
            && let Some(bound) = self.builtin_call(call, scope)
        {
            return bound;
        }
        let routines = self.routine_candidates(call)?;
        if !routines.is_empty() && self.is_user_aggregate_call(call, &routines, scope)? {
            refuse_names(call)?;
            return match &call.over {
                Some(over) => self.call_with_over(call, over, scope),
                None => self.aggregate(call, scope),
            };
        }
        if !call.within_group.is_empty() && !self.user_aggregate_candidates(call).is_empty() {
            refuse_names(call)?;
            self.check_schema_of_routine(&call.name)?;
            return self.aggregate(call, scope);
        }
        let routines: Vec<_> = routines.into_iter().filter(|one| one.aggregate().is_none()).collect();
        let args = match routines.is_empty() {
            true => None,
            false => match self.routine_or_args(call, &routines, scope, false)? {
                RoutineResolution::Routine(callee, args, collation) => {
                    return self.build_routine_call(callee, args, collation);
                }
                RoutineResolution::Other(args) => Some(args),
            },
        };
        let local = self.local_name(&call.name)?;
        let (schema, name) = (local.schema(), local.name());
        let is_there = |schema: &&str| match name {
            _ if sextant_functions::is_information_schema_function(name) => *schema == "information_schema",
            _ if *schema == "pg_catalog" => true,
            _ => self.names_extension_function(&call.name, local),
        };
        if let Some(schema) = schema.filter(|schema| !is_there(schema)) {
            if self.catalog_snapshot.namespace(self.ctx.resolve_schema_alias(schema)).is_none() {
                let message = format!("schema \"{schema}\" does not exist");
                return Err(SqlError::new(sqlstate::INVALID_SCHEMA, message));
            }
            let args = match args {
                Some(args) => args,
                None => self.given_arguments(call, scope)?,
            };
            let types: Vec<SqlType> = args.iter().map(|arg| arg.ty).collect();
            return Err(self.undefined_function(&format!("{schema}.{name}"), &types));
        }
        if let Some(over) = &call.over {
            refuse_names(call)?;
            return self.call_with_over(call, over, scope);
        }
        if matches!(name, "pg_restore_relation_stats" | "pg_restore_attribute_stats") && !call.variadic {
            let pairs = build::builtin_call(
                "json_build_object",
                call.args.iter().map(|arg| arg.value.clone()).collect(),
            );
            return self.expr(&build::builtin_call(&format!("_{name}"), vec![pairs]), scope);
        }
        let is_aggregate = self.is_builtin_aggregate_call(call, scope)?;
        let is_bare = call.args.is_empty() && call.within_group.is_empty();
        if WindowFunction::exists(name) && (is_bare || !is_aggregate) {
            let message = format!("window function {name} requires an OVER clause");
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        if is_aggregate {
            refuse_names(call)?;
            return self.aggregate(call, scope);
        }
        if let Err(error) = refuse_clauses_of_aggregates(call, name) {
            let is_known = sextant_functions::exists(name)
                || sextant_functions::is_set_returning(name)
                || args.is_some();
            if is_known || SqlType::from_name(name).is_some() {
                return Err(error);
            }
            let types: Vec<SqlType> = self.given_arguments(call, scope)?.iter().map(|arg| arg.ty).collect();
            return Err(self.undefined_function(name, &types));
        }
        if ARRAY_BACKED_FUNCTIONS.contains(&name) && self.sets.is_some() {
            let array = self.call(name, Vec::new())?;
            return self.set_returning_call(&wrap_in_unnest(call, call.name.at), vec![array]);
        }
        let args = match args {
            Some(args) => self.complete_arguments(call, args)?,
            None => self.arguments(call, scope)?,
        };
        let args = self.arguments_of_extension_overload(&call.name, local, args)?;
        if sextant_functions::is_set_returning(name) {
            return self.set_returning_call(call, args);
        }
        match (name, call.spelled) {
            (_, Some(spelling)) if !sextant_functions::exists(name) => {
                Err(SqlError::unsupported(words(spelling)))
            }
            (_, Some(SpecialCallSyntax::IsNotNormalized | SpecialCallSyntax::IsNotDocument)) => {
                Ok(TypedExpr::new(Expr::Not(Box::new(self.call(name, args)?.expr)), SqlType::BOOL))
            }
            // These two convert their argument like an operand of `||`.
            ("quote_literal" | "quote_nullable", _) if matches!(&args[..], [arg] if self.catalog_snapshot.cast(arg.ty.oid, SqlType::TEXT.oid).is_some()) =>
            {
                let args =
                    args.into_iter().map(|arg| self.concatenation_operand(arg)).collect::<SqlResult<_>>()?;
                self.call(name, args)
            }
            ("merge_action", _) if args.is_empty() => self.merge_action_call(scope),
            ("nextval", _) => self.next_value(args),
            ("setval", _) => self.set_value(args),
            ("pg_typeof", _) => self.pg_typeof(args),
            ("pg_collation_for", _) => self.collation_for(args),
            ("enum_first" | "enum_last", _) => self.enum_first_or_last(name, args),
            ("enum_range", _) => self.enum_range(args),
            _ if call.variadic => self.call_variadic(name, args),
            _ if let Some(plain) = plain_json_call(name, args.len()) => {
                self.lower_json_call(&plain, args, scope)
            }
            _ => self.call(name, args),
        }
    }

    /// Returns a call without the parameters of type `void`, by which JDBC and ODBC mark the places of a function's
    /// results. Returns `None` if it has none.
    pub(super) fn without_void_parameters(&self, call: &FunctionCall) -> Option<Box<FunctionCall>> {
        let is_void = |arg: &Argument| self.void_parameter(arg).is_some();
        if !call.within_group.is_empty() || !call.args.iter().any(is_void) {
            return None;
        }
        let mut call = Box::new(call.clone());
        call.args.retain(|arg| !is_void(arg));
        Some(call)
    }

    /// Resolves and binds a call of an ordinary built-in function.
    pub(super) fn call(&mut self, name: &str, args: Vec<TypedExpr>) -> SqlResult<TypedExpr> {
        let types: Vec<SqlType> = args.iter().map(|a| a.ty).collect();
        let installed = Extension::installable_type(name)
            .filter(|(extension, _)| self.catalog_snapshot.has_members_of(extension));
        let named_type = || SqlType::from_name(name).or(installed.map(|(_, ty)| ty));
        // `typename('literal')` is a cast. Function resolution would first give the literal some other type.
        if types[..] == [SqlType::UNKNOWN]
            && let Some(ty) = named_type().filter(|ty| ty.category() != TypeCategory::Pseudo)
            && let Ok([arg]) = <[TypedExpr; 1]>::try_from(args.clone())
        {
            return self.coerce(arg, ty, Context::Explicit);
        }
        match self.find_builtin(name, &types) {
            Ok(call) => self.build_call(call, args, false),
            Err(why) => {
                if let Some(typed) = self.operator_function(name, &args)? {
                    return Ok(typed);
                }
                if let Some(field) = self.function_call_as_field(name, &args) {
                    return Ok(field);
                }
                match (named_type(), <[TypedExpr; 1]>::try_from(args)) {
                    // A type name called as a function is a cast, if such a cast exists.
                    (Some(ty), Ok([arg])) if cast::context(arg.ty, ty).is_some() => {
                        self.coerce(arg, ty, Context::Explicit)
                    }
                    _ => Err(self.unresolved(name, &types, why)),
                }
            }
        }
    }

    /// Binds a call whose last argument is a VARIADIC array.
    fn call_variadic(&mut self, name: &str, args: Vec<TypedExpr>) -> SqlResult<TypedExpr> {
        let mut types: Vec<SqlType> = args.iter().map(|a| a.ty).collect();
        let Some(last) = types.last_mut() else { return self.call(name, args) };
        // A literal takes the array type of the parameter, unless the function accepts any type.
        if last.oid == oids::UNKNOWN
            && let Ok(call) = sextant_functions::find(name, &args.iter().map(|a| a.ty).collect::<Vec<_>>())
            && let Some(array) = call
                .function
                .args
                .last()
                .filter(|ty| ty.category() != TypeCategory::Pseudo)
                .and_then(|ty| ty.array())
        {
            *last = array;
        }
        let Some(element) = last.element() else {
            let message = "VARIADIC argument must be an array";
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        };
        *last = element;
        let mut call =
            sextant_functions::find(name, &types).map_err(|why| self.unresolved(name, &types, why))?;
        if !call.function.variadic {
            return Err(self.undefined_function(name, &types));
        }
        let array = call.types.last().and_then(|ty| ty.array());
        call.types.pop();
        call.types.extend(array);
        self.build_call(call, args, true)
    }

    /// Builds the call of a resolved function, coercing the arguments and applying their collation.
    pub(super) fn build_call(
        &mut self,
        call: ResolvedBuiltin<'static, FunctionImpl>,
        args: Vec<TypedExpr>,
        spread: bool,
    ) -> SqlResult<TypedExpr> {
        let ResolvedBuiltin { function, mut types, result } = call;
        self.use_builtin(function.name, function.args);
        self.ctx
            .note_writer_need(|| writer_need_of_function(function.name, function.args, function.volatility));
        if function.name == "jsonb_populate_record_valid"
            && self.check_input_fields(TypedExpr::new(Expr::Column(0), types[0]))?.expr != Expr::Column(0)
        {
            return Err(SqlError::unsupported(
                "jsonb_populate_record_valid for a row with fields of a domain",
            ));
        }
        // These functions accept values of any type, so they cannot give a parameter one.
        if matches!(function.name, "concat" | "concat_ws") {
            for (n, arg) in args.iter().enumerate().filter(|(_, arg)| arg.ty.oid == oids::UNKNOWN) {
                if let (Expr::Param(param), Some(SqlType::ANY)) = (&arg.expr, function.arg_type(n)) {
                    return Err(super::undetermined_parameter(*param));
                }
            }
        }
        let collated = self.common_collation(&args)?;
        let collation = self.collation_of_call(function.name, collated)?;
        types.iter_mut().for_each(|ty| *ty = ty.with_collation(collation));
        let args = args.into_iter().zip(&types);
        let args = args.map(|(arg, ty)| self.coerce(arg, *ty, Context::Implicit).map(|typed| typed.expr));
        let args = args.collect::<SqlResult<_>>()?;
        let call = Expr::Call(Box::new(Call {
            function,
            args,
            arg_types: types,
            result_type: result,
            expands_variadic: spread,
        }));
        let call = TypedExpr::new(call, result).collated(collated);
        // These functions parse the fields of their result from JSON or hstore text.
        if function.name.ends_with("populate_record") { self.check_input_fields(call) } else { Ok(call) }
    }

    /// Returns the error for a function call that could not be resolved.
    pub(super) fn unresolved(&self, name: &str, given: &[SqlType], why: OverloadError) -> SqlError {
        let types: Vec<String> = given.iter().map(|ty| self.type_display_name(*ty)).collect();
        match why {
            OverloadError::None => self.undefined_function(name, given),
            OverloadError::Undetermined => undetermined_polymorphic_type(),
            OverloadError::Ambiguous => {
                let message = format!("function {name}({}) is not unique", types.join(", "));
                SqlError::new(sqlstate::AMBIGUOUS_FUNCTION, message).hint(
                    "Could not choose a best candidate function. You might need to add explicit type casts.",
                )
            }
        }
    }

    pub(super) fn undefined_function(&self, name: &str, given: &[SqlType]) -> SqlError {
        let types: Vec<String> = given.iter().map(|ty| self.type_display_name(*ty)).collect();
        self.omitted_function(name).unwrap_or_else(|| sextant_functions::undefined(name, &types.join(", ")))
    }

    pub(super) fn coalesce(&mut self, args: Vec<TypedExpr>) -> SqlResult<TypedExpr> {
        let collated = self.common_collation(&args)?;
        let domain = TypedExpr::common_domain(&args);
        let (args, ty) = self.unify(args, "COALESCE")?;
        Ok(TypedExpr::new(Expr::Coalesce(args), ty).collated(collated).with_domain(domain))
    }

    pub(super) fn greatest_or_least(&mut self, greatest: bool, args: Vec<TypedExpr>) -> SqlResult<TypedExpr> {
        let collated = self.common_collation(&args)?;
        let domain = TypedExpr::common_domain(&args);
        let (args, ty) = self.unify(args, if greatest { "GREATEST" } else { "LEAST" })?;
        let compared = self.comparison_type(ty)?;
        Ok(TypedExpr::new(Expr::MinMax(greatest, compared, args), ty).collated(collated).with_domain(domain))
    }

    pub(super) fn nullif(&mut self, a: TypedExpr, b: TypedExpr) -> SqlResult<TypedExpr> {
        if let Some(equal) = self.user_comparison("=", &a, &b)? {
            let a = if a.ty.oid == oids::UNKNOWN {
                self.coerce(a, b.ty.without_modifier(), Context::Implicit)?
            } else {
                a
            };
            let known = |side: &TypedExpr| {
                Expr::Distinct(false, side.ty, Box::new((side.expr.clone(), Expr::Const(Datum::Null))))
            };
            let arm = (Expr::And(vec![known(&b), equal]), Expr::Const(Datum::Null));
            return Ok(TypedExpr { expr: Expr::Case(vec![arm], Box::new(a.expr)), ..a });
        }
        let is_moment = |ty: SqlType| matches!(ty.oid, oids::DATE | oids::TIMESTAMP | oids::TIMESTAMPTZ);
        // The result has the left operand type of the `=` operator that PostgreSQL would choose. Where a cross-type operator
        // exists, that is the type of the first argument.
        let keeps_type = is_integer(a.ty) && is_integer(b.ty)
            || is_moment(a.ty) && is_moment(b.ty)
            || a.ty.oid == oids::FLOAT4;
        let collated = self.common_collation([&a, &b])?;
        let given = a.clone();
        let (compared, b, ty) = self.coerce_for_comparison("=", a, b)?;
        let value = if keeps_type { given } else { TypedExpr::new(compared.clone(), ty) };
        if value.is_always_null() && matches!(b, Expr::Const(_)) {
            return Ok(TypedExpr::new(value.expr, value.ty).collated(collated));
        }
        let null = Expr::Const(Datum::Null);
        let expr = if compared.is_volatile() || compared.is_costly() {
            let converted = convert(TypedExpr::new(Expr::Column(0), value.ty), ty, false).expr;
            let arms = vec![Arm { converted, ty, when: b, then: null }];
            Expr::Switch(Box::new(SimpleCase { operand: value.expr, arms, else_result: None }))
        } else {
            let equal = Expr::Compare(sextant_values::Comparison::Eq, ty, Box::new((compared, b)));
            Expr::Case(vec![(equal, null)], Box::new(value.expr))
        };
        Ok(TypedExpr::new(expr, value.ty).collated(collated))
    }

    fn pg_typeof(&mut self, args: Vec<TypedExpr>) -> SqlResult<TypedExpr> {
        let Some(arg) = args.first() else { return Err(self.undefined_function("pg_typeof", &[])) };
        let domain = arg.domain.for_column(arg.ty, &self.catalog_snapshot);
        let oid =
            domain.map_or_else(|| self.catalog_snapshot.type_oid(arg.ty), |info| info.declared_oid(arg.ty));
        Ok(TypedExpr::new(Expr::Const(Datum::Oid(oid)), SqlType::REGTYPE))
    }

    /// Binds setval(). A sequence named by a literal is locked, so that the call waits for a concurrent ALTER SEQUENCE, which
    /// would otherwise undo it.
    fn set_value(&mut self, args: Vec<TypedExpr>) -> SqlResult<TypedExpr> {
        let typed = self.call("setval", args)?;
        if let Expr::Call(call) = &typed.expr
            && let Some(Expr::Const(Datum::Oid(oid))) = call.args.first()
            && matches!(self.catalog_snapshot.relation(*oid), Some(Relation::Sequence(_)))
        {
            self.table_locks.push((*oid, TableLock::AccessShare));
        }
        Ok(typed)
    }

    /// Binds nextval(). A sequence named by a literal is resolved now; any other argument makes this an ordinary function call.
    fn next_value(&mut self, args: Vec<TypedExpr>) -> SqlResult<TypedExpr> {
        let Ok([arg]) = <[TypedExpr; 1]>::try_from(args) else {
            return Err(self.undefined_function("nextval", &[]));
        };
        let typed = self.coerce(arg, SqlType::REGCLASS, Context::Explicit)?;
        let Expr::Const(Datum::Oid(oid)) = typed.expr else { return self.call("nextval", vec![typed]) };
        match self.catalog_snapshot.relation(oid) {
            Some(Relation::Sequence(sequence)) => {
                if self.db.is_some() && self.notes.is_none() {
                    self.ctx.refuse_others_temporary_schema(&self.catalog_snapshot, sequence.namespace)?;
                }
                self.use_sequence(oid);
                self.ctx.note_writer_need(|| sextant_session::WriterNeed::UnlessDeclared);
                // ALTER SEQUENCE copies the sequence's position. Without this lock, a value allocated between that copy and the
                // commit of the ALTER would be allocated a second time.
                self.table_locks.push((oid, TableLock::AccessShare));
                Ok(TypedExpr::new(Expr::NextVal(sequence.clone()), SqlType::INT8))
            }
            other => {
                let name = other.map_or_else(|| oid.to_string(), |r| r.name().1.to_owned());
                Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, format!("\"{name}\" is not a sequence")))
            }
        }
    }
}

/// Rejects named arguments, which aggregates and window functions do not support.
fn refuse_names(call: &FunctionCall) -> SqlResult<()> {
    match call.args.iter().any(|arg| arg.name.is_some()) {
        true => Err(SqlError::unsupported("a named argument of an aggregate or window function")),
        false => Ok(()),
    }
}

pub(super) fn refuse_clauses_of_aggregates(call: &FunctionCall, name: &str) -> SqlResult<()> {
    let clauses = [
        (call.star, format!("{name}(*)")),
        (call.distinct, "DISTINCT".to_owned()),
        (!call.within_group.is_empty(), "WITHIN GROUP".to_owned()),
        (!call.order_by.is_empty(), "ORDER BY".to_owned()),
        (call.filter.is_some(), "FILTER".to_owned()),
    ];
    match clauses.iter().find(|(there, _)| *there) {
        Some((_, what)) => {
            let message = format!("{what} specified, but {name} is not an aggregate function");
            Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
        }
        None => Ok(()),
    }
}

/// Returns the error for a polymorphic type, such as `anyelement`, that the arguments do not determine.
pub(super) fn undetermined_polymorphic_type() -> SqlError {
    let message = "could not determine polymorphic type because input has type unknown";
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
}

/// Returns the keywords of a function that has special SQL syntax.
fn words(spelling: SpecialCallSyntax) -> &'static str {
    match spelling {
        SpecialCallSyntax::AtTimeZone => "AT TIME ZONE",
        SpecialCallSyntax::CollationFor => "COLLATION FOR",
        SpecialCallSyntax::Extract => "EXTRACT",
        SpecialCallSyntax::IsDocument | SpecialCallSyntax::IsNotDocument => "IS DOCUMENT",
        SpecialCallSyntax::IsNormalized | SpecialCallSyntax::IsNotNormalized => "IS NORMALIZED",
        SpecialCallSyntax::Normalize => "NORMALIZE",
        SpecialCallSyntax::Overlaps => "OVERLAPS",
        SpecialCallSyntax::Overlay => "OVERLAY",
        SpecialCallSyntax::Position => "POSITION",
        SpecialCallSyntax::Substring => "SUBSTRING",
        SpecialCallSyntax::TrimBoth | SpecialCallSyntax::TrimLeading | SpecialCallSyntax::TrimTrailing => {
            "TRIM"
        }
        SpecialCallSyntax::XmlExists => "XMLEXISTS",
    }
}
