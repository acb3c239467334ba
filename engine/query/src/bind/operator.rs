//! Operator resolution (PostgreSQL 15 manual, section 10.2): chooses the operand types and the implementing function.

use std::sync::Arc;

use sextant_catalog::{RoutineInfo, limits, operators, stored_expr};
use sextant_expr::Expr;
use sextant_parser::ast;
use sextant_parser::ast::{ExprKind, InfixOperation, Operator, SourcePosition};
use sextant_values::cast::Context;
use sextant_values::functions::resolve::OverloadError;
use sextant_values::{
    Collation, Comparison, SqlError, SqlResult, SqlType, TypeCategory, cast, oids, operators as arith,
    sqlstate,
};

use super::call::undetermined_polymorphic_type;
use super::coerce::convert;
use super::operands::NodeKey;
use super::routine::{Candidate, RoutineResolution};
use super::{Binder, Scope, TypedExpr};

impl Binder<'_> {
    /// Binds a chain of infix operators: `first op right op right ...`.
    pub(super) fn infix(
        &mut self,
        first: &ast::Expr,
        rest: &[InfixOperation],
        scope: &Scope,
    ) -> SqlResult<TypedExpr> {
        limits::check_limit(rest.len(), limits::OPERATOR_CHAIN_MAX, "too many operators in one chain")?;
        if let Some(test) = self.transform_null_equals(first, rest) {
            return self.predicate(&test, scope);
        }
        // The chain may begin with a row comparison, as in `((a, b) < (c, d)) = true`.
        let (mut left, rest) = match self.infix_rows(first, rest, scope)? {
            Some(compared) => (compared, &rest[1..]),
            None => (self.expr(first, scope)?, rest),
        };
        let at = left.at;
        for InfixOperation { op, at: op_at, right } in rest {
            if left.skip_if_always_null() {
                self.tree_depth.add_expression_levels(1)?;
            }
            let right = self.expr(right, scope)?;
            let result = self.infix_of_two(op, *op_at, left, right);
            self.tree_depth.add_expression_levels(1)?;
            left = TypedExpr { at, ..result.map_err(|error| self.with_position(error, *op_at))? };
            left.node = Some((NodeKey::at(*op_at), left.ty.oid));
            self.note_in(|notes| {
                notes.types.insert((op_at.0, 0), left.ty);
            });
        }
        Ok(left)
    }

    /// Returns the IS NULL test that `x = NULL` means while `transform_null_equals` is on. The setting does not affect stored
    /// definitions, and a new definition stores the test.
    fn transform_null_equals(&self, first: &ast::Expr, rest: &[InfixOperation]) -> Option<ExprKind> {
        let at = rest.last()?.at;
        if !stored_expr::is_null_equality(first, rest)
            || stored_expr::is_from_stored_text(at)
            || !self.within.is_empty()
            || self.ctx.setting("transform_null_equals")? != "on"
        {
            return None;
        }
        if let (Some(spellings), Some(_)) = (&self.resolutions, self.source) {
            spellings.record_null_test(at);
        }
        stored_expr::rewrite_as_null_test(first, rest)
    }

    /// Binds the first operation of a chain if it is a row comparison such as `(a, b) < (c, d)`, where one side may be a subquery.
    fn infix_rows(
        &mut self,
        first: &ast::Expr,
        rest: &[InfixOperation],
        scope: &Scope,
    ) -> SqlResult<Option<TypedExpr>> {
        let is_row = |expr: &ast::Expr| matches!(expr.kind, ExprKind::Row { .. });
        let [InfixOperation { op, at, right }, ..] = rest else { return Ok(None) };
        if !is_row(first) && !is_row(right) {
            return Ok(None);
        }
        let Some(op) = Comparison::from_symbol(self.builtin_symbol(op, *at, &[])?) else { return Ok(None) };
        let can_be = |expr: &ast::Expr| is_row(expr) || matches!(expr.kind, ExprKind::Subquery(_));
        if !can_be(first) || !can_be(right) {
            return Ok(None);
        }
        let (left, right) = (self.row_fields(first, scope)?, self.row_fields(right, scope)?);
        let compared = self.compare_rows(op, left.unwrap_or_default(), right.unwrap_or_default());
        compared.map(Some).map_err(|error| self.with_position(error, *at))
    }

    fn infix_of_two(
        &mut self,
        op: &Operator,
        at: SourcePosition,
        left: TypedExpr,
        right: TypedExpr,
    ) -> SqlResult<TypedExpr> {
        match self.user_operator(op, at, vec![left, right])? {
            Ok(typed) => Ok(typed),
            Err(sides) => self.builtin_operator(op, at, sides),
        }
    }

    /// Binds a built-in operator.
    fn builtin_operator(
        &mut self,
        op: &Operator,
        at: SourcePosition,
        mut sides: Vec<TypedExpr>,
    ) -> SqlResult<TypedExpr> {
        let symbol = match op.qualifier.is_empty() {
            true => &op.symbol,
            false => self.builtin_symbol(op, at, &sides.iter().map(|side| side.ty).collect::<Vec<_>>())?,
        };
        match (sides.pop(), sides.pop()) {
            (Some(right), Some(left)) => self.binary(symbol, left, right),
            (Some(arg), None) => self.prefixed(symbol, arg),
            _ => Err(SqlError::internal("an operator is missing an operand")),
        }
    }

    /// Rejects `OPERATOR(schema.op)` before ANY or ALL if it may name a user-defined operator, which cannot be used there.
    pub(super) fn refuse_qualified_user_operator(&self, op: &Operator, at: SourcePosition) -> SqlResult<()> {
        let Some(schema) = self.local_operator_name(op, at)?.schema() else { return Ok(()) };
        let name = ast::ObjectName { parts: vec![schema.to_owned(), op.symbol.to_string()], at };
        self.check_schema_of_routine(&name)?;
        let is_of_extension = |one: &operators::Operator| {
            one.symbol == op.symbol
                && one.extension.is_some_and(|extension| self.finds_extension(extension, schema, at))
        };
        let is_new = self.source.is_some()
            && self.within.is_empty()
            && !sextant_catalog::stored_expr::is_from_stored_text(at);
        if is_new
            && !self.routines_by_name(&name).is_empty()
            && !operators::extension_operators().iter().any(is_of_extension)
        {
            return Err(SqlError::unsupported("a schema-qualified user-defined operator with ANY or ALL"));
        }
        Ok(())
    }

    /// Binds the operator if a user-defined one may apply, and otherwise returns the operands unchanged. As with functions, a
    /// built-in operator wins unless a user-defined one matches the types better.
    fn user_operator(
        &mut self,
        op: &Operator,
        at: SourcePosition,
        sides: Vec<TypedExpr>,
    ) -> SqlResult<Result<TypedExpr, Vec<TypedExpr>>> {
        if self.catalog_snapshot.routines_named(&op.symbol).is_empty() {
            return Ok(Err(sides));
        }
        let mut parts = op.qualifier.clone();
        parts.push(op.symbol.to_string());
        let name = ast::ObjectName { parts, at };
        self.check_schema_of_routine(&name)?;
        let mut made = self.routines_by_name(&name);
        made.retain(|routine| routine.operator().is_some());
        let given: Vec<SqlType> = sides.iter().map(|side| side.ty).collect();
        let is_exact = |routine: &Arc<RoutineInfo>| {
            routine.inputs().map(|input| input.of.ty.oid).eq(given.iter().map(|ty| ty.oid))
        };
        let for_domains =
            self.operator_for_domains(&made, &sides).filter(|_| !self.is_stored_builtin_name(&name));
        if for_domains.is_none() && self.extension_operator_wins(&name, &given, &made) {
            return Ok(Err(sides));
        }
        if for_domains.is_none() && op.qualifier.is_empty() && !made.is_empty() {
            if operators::find_exact(&op.symbol, &given).is_some() {
                return Ok(Err(sides));
            }
            let has_exact = made.iter().any(is_exact)
                || matches!(given[..], [a, b] if self.exact_operator(&made, [a, b]).is_some());
            if (self.is_stored_builtin_name(&name) || !has_exact)
                && let Ok(typed) =
                    self.without_recording_calls(|binder| binder.builtin_operator(op, at, sides.clone()))
            {
                return Ok(Ok(typed));
            }
        }
        let call = placeholder_call(name, sides.len());
        let best = if for_domains.is_some() {
            for_domains
        } else {
            let candidates: Vec<Candidate> =
                made.iter().filter_map(|one| Candidate::of(one, &call)).collect();
            self.best_for_domains(&call, (&candidates, &given), &sides)?
        };
        let made = best.map_or(made, |best| vec![best]);
        match self.routine_for(&call, &made, sides, false)? {
            RoutineResolution::Routine(callee, args, collation) => {
                self.build_routine_call(callee, args, collation).map(Ok)
            }
            RoutineResolution::Other(sides) => Ok(Err(sides)),
        }
    }

    /// Whether an extension has an operator for exactly these operands that hides the user-defined ones in `made`, because the name
    /// or the search path leads to the extension's schema first.
    fn extension_operator_wins(
        &self,
        name: &ast::ObjectName,
        given: &[SqlType],
        made: &[Arc<RoutineInfo>],
    ) -> bool {
        // An untyped literal takes the type of the other operand, or else that of the operator.
        let fits = |one: &&operators::Operator| {
            one.symbol == name.name()
                && one.operand_types.len() == given.len()
                && given.iter().any(|ty| ty.oid != oids::UNKNOWN)
                && one
                    .operand_types
                    .iter()
                    .zip(given)
                    .all(|(own, ty)| ty.oid == own.oid || ty.oid == oids::UNKNOWN)
        };
        let hides = |one: &operators::Operator| {
            let Some(extension) = one.extension else { return false };
            let own = self.catalog_snapshot.extension_schema(extension);
            let is_same = |other: &RoutineInfo| {
                other.input_oids().into_iter().eq(one.operand_types.iter().map(|ty| ty.oid))
            };
            made.iter().any(|other| is_same(other))
                && made.iter().filter(|other| is_same(other)).all(|other| {
                    own == Some(other.namespace)
                        || !name.is_qualified() && self.extension_precedes(extension, other.namespace)
                })
        };
        self.recorded_routines(name).is_none()
            && operators::extension_operators().iter().filter(fits).any(hides)
    }

    /// Binds a call of the function that implements a built-in operator: `int4pl(a, b)` is `a + b`.
    pub(super) fn operator_function(
        &mut self,
        name: &str,
        args: &[TypedExpr],
    ) -> SqlResult<Option<TypedExpr>> {
        let given: Vec<SqlType> = args.iter().map(|arg| arg.ty).collect();
        let Some(found) = operators::resolve_by_function(name, &given) else { return Ok(None) };
        let mut sides = Vec::with_capacity(args.len());
        for (arg, ty) in args.iter().zip(&found.types) {
            sides.push(self.coerce(arg.clone(), *ty, Context::Implicit)?);
        }
        let symbol = found.function.symbol.into();
        self.builtin_operator(&Operator { qualifier: Vec::new(), symbol }, SourcePosition(0), sides).map(Some)
    }

    /// Binds the built-in binary operator `left symbol right`.
    pub(super) fn binary(&mut self, symbol: &str, left: TypedExpr, right: TypedExpr) -> SqlResult<TypedExpr> {
        let ty = sextant_functions::privileges_as_text(left.ty);
        if left.ty.oid != right.ty.oid && ty.oid == sextant_functions::privileges_as_text(right.ty).oid {
            let (left, right) =
                (self.coerce(left, ty, Context::Explicit)?, self.coerce(right, ty, Context::Explicit)?);
            return self.binary(symbol, left, right);
        }
        if let Some(op) = Comparison::from_symbol(symbol) {
            return self.compare(op, left, right);
        }
        match symbol {
            _ if self.is_extension_operator(symbol, &[left.ty, right.ty]) => {
                self.operator(symbol, vec![left, right])
            }
            "+" | "-" | "*" | "/" | "%" | "&" | "|" | "#" | "||" => self.arithmetic(symbol, left, right),
            "^" => self.call("power", vec![left, right]),
            "~" => self.regex_call(left, right, false, false),
            "!~" => self.regex_call(left, right, true, false),
            "~*" => self.regex_call(left, right, false, true),
            "!~*" => self.regex_call(left, right, true, true),
            "~~" => self.like_call(left, right, None, false, false),
            "!~~" => self.like_call(left, right, None, true, false),
            "~~*" => self.like_call(left, right, None, false, true),
            "!~~*" => self.like_call(left, right, None, true, true),
            _ => self.operator(symbol, vec![left, right]),
        }
    }

    /// Binds a prefix operator. The parser has already folded a minus sign into a numeric literal.
    pub(super) fn prefix(
        &mut self,
        op: &Operator,
        at: SourcePosition,
        arg: &ast::Expr,
        scope: &Scope,
    ) -> SqlResult<TypedExpr> {
        let typed = self.expr(arg, scope)?;
        match self.user_operator(op, at, vec![typed])? {
            Ok(typed) => Ok(typed),
            Err(sides) => self.builtin_operator(op, at, sides),
        }
    }

    fn prefixed(&mut self, symbol: &str, typed: TypedExpr) -> SqlResult<TypedExpr> {
        match symbol {
            "-" | "+" => {
                if typed.ty.oid == oids::UNKNOWN {
                    return Err(not_unique(&format!("{symbol} unknown")));
                }
                if cast::numeric_promotion_rank(typed.ty.oid).is_none() {
                    return self.operator(symbol, vec![typed]);
                }
                if symbol == "+" {
                    return Ok(typed);
                }
                Ok(self.fold(TypedExpr::new(Expr::Unary(&arith::NEG, Box::new(typed.expr)), typed.ty)))
            }
            "@" => self.call("abs", vec![typed]),
            _ => self.operator(symbol, vec![typed]),
        }
    }

    /// Resolves an operator that is declared in the built-in function tables.
    pub(super) fn operator(&mut self, symbol: &str, args: Vec<TypedExpr>) -> SqlResult<TypedExpr> {
        let types: Vec<SqlType> = args.iter().map(|arg| arg.ty).collect();
        match self.find_builtin(symbol, &types) {
            Ok(call) => {
                self.note_extension_operator(symbol, &call.types);
                self.build_call(call, args, false)
            }
            Err(OverloadError::Undetermined) => Err(undetermined_polymorphic_type()),
            Err(OverloadError::Ambiguous) => Err(not_unique(&match types[..] {
                [one] => format!("{symbol} {}", self.type_display_name(one)),
                [a, b, ..] => format!("{} {symbol} {}", self.type_display_name(a), self.type_display_name(b)),
                [] => symbol.to_owned(),
            })),
            Err(OverloadError::None) => Err(match types[..] {
                [a, b] => self.no_operator(symbol, a, b),
                _ => self.no_prefix_operator(symbol, types.first().copied().unwrap_or(SqlType::UNKNOWN)),
            }),
        }
    }

    fn no_prefix_operator(&self, symbol: &str, ty: SqlType) -> SqlError {
        let message = format!("operator does not exist: {symbol} {}", self.type_display_name(ty));
        SqlError::new(sqlstate::UNDEFINED_FUNCTION, message).hint(
            "No operator matches the given name and argument type. You might need to add an explicit type cast.",
        )
    }

    /// Binds the comparison `left op right`.
    pub(super) fn compare(
        &mut self,
        op: Comparison,
        left: TypedExpr,
        right: TypedExpr,
    ) -> SqlResult<TypedExpr> {
        if [left.ty, right.ty].iter().any(|ty| ty.category() == TypeCategory::Geometric) {
            // Geometric types have operators of their own, which compare by size if they exist at all.
            return self.operator(op.symbol(), vec![left, right]);
        }
        let (left, right, ty) = self.coerce_for_comparison(op.symbol(), left, right)?;
        Ok(TypedExpr::new(Expr::Compare(op, ty, Box::new((left, right))), SqlType::BOOL))
    }

    /// Coerces two values to a type in which they can be compared, and also returns that type.
    pub(super) fn coerce_for_comparison(
        &mut self,
        symbol: &str,
        left: TypedExpr,
        right: TypedExpr,
    ) -> SqlResult<(Expr, Expr, SqlType)> {
        let (left, right) = self.resolve_unknown_operand(left, right)?;
        let (left, right) = self.unify_by_user_cast(left, right)?;
        let (a, b) = (left.ty, right.ty);
        let collated = self.common_collation([&left, &right])?;
        if is_integer(a) && is_integer(b) {
            // Integers of different widths are compared directly, because a cast would prevent the use of an index on the column.
            let wide = if integer_rank(a) >= integer_rank(b) { a } else { b };
            return Ok((left.expr, right.expr, wide));
        }
        if !a.is_comparable() || !b.is_comparable() {
            return Err(self.no_operator(symbol, a, b));
        }
        if a.is_row() && b.is_row() && !self.is_in_stored_text() {
            self.check_similar_fields(&left, &right)?;
        }
        // char(n) and varchar are compared as char(n), which ignores trailing spaces. char(n) and text are compared as text, in
        // which trailing spaces are significant.
        let is_padded = |ty: SqlType| ty.oid == oids::BPCHAR;
        let may_be_padded = |ty: SqlType| matches!(ty.oid, oids::BPCHAR | oids::VARCHAR);
        let ty = if (is_padded(a) && may_be_padded(b)) || (may_be_padded(a) && is_padded(b)) {
            SqlType::BPCHAR
        } else if a.oid == b.oid && matches!(a.oid, oids::CITEXT | oids::CHAR) {
            SqlType::from_oid_unchecked(a.oid)
        } else if a.is_string() && b.is_string() {
            SqlType::TEXT
        } else {
            number_type(a, b)
                .or_else(|| {
                    sextant_functions::common_type(&[a, b])
                        .filter(|_| a.category() == b.category() && !a.is_array())
                })
                .or_else(|| oid_and_integer(a, b))
                .or_else(|| time_and_interval(a, b))
                .or((a.oid == b.oid).then_some(a))
                .or((a.is_row() && b.is_row()).then_some(SqlType::RECORD))
                .ok_or_else(|| self.no_operator(symbol, a, b))?
        };
        let ty = self.comparison_type(ty.without_modifier().with_collation(collated.collation))?;
        let (left, right) = (comparison_operand(left, ty), comparison_operand(right, ty));
        // Equality can often compare bytes, which is faster than comparing by collation order.
        let is_equality = !matches!(Comparison::from_symbol(symbol), Some(op) if !matches!(op, Comparison::Eq | Comparison::Ne));
        Ok((left, right, if is_equality { ty.for_equality_comparison() } else { ty }))
    }

    /// Rejects (42804) a comparison of two row values whose fields cannot be compared without a conversion.
    fn check_similar_fields(&self, left: &TypedExpr, right: &TypedExpr) -> SqlResult<()> {
        let Some((one, other)) = self.shape_of(left).zip(self.shape_of(right)) else { return Ok(()) };
        for (n, (a, b)) in one.fields.iter().zip(&other.fields).map(|(a, b)| (a.ty, b.ty)).enumerate() {
            let is_null = |row: &TypedExpr| matches!(&row.expr, Expr::Row(_, fields) if matches!(fields.get(n), Some(Expr::Const(value)) if value.is_null()));
            let both = |test: fn(SqlType) -> bool| test(a) && test(b);
            let is_similar = a.oid == b.oid
                || both(is_integer)
                || both(|ty| ty.is_string())
                || both(|ty| ty.is_row() || ty.is_array());
            if !is_similar && !is_null(left) && !is_null(right) {
                let (a, b) = (self.type_display_name(a), self.type_display_name(b));
                return Err(sextant_values::dissimilar_fields(n, &a, &b));
            }
        }
        Ok(())
    }

    /// Gives an operand of type unknown the other operand's type. If both are unknown, they become text.
    fn resolve_unknown_operand(
        &mut self,
        left: TypedExpr,
        right: TypedExpr,
    ) -> SqlResult<(TypedExpr, TypedExpr)> {
        // A literal of type `name` has the collation "C", even if the other operand has taken the default from a string.
        let literal_type = |other: SqlType| match literal_type(other) {
            ty if ty.oid == oids::NAME && ty.collation.is_default() => ty.with_collation(Collation::NONE),
            ty => ty,
        };
        match (left.ty.oid == oids::UNKNOWN, right.ty.oid == oids::UNKNOWN) {
            (true, true) => Ok((self.unknown_to_text(left)?, self.unknown_to_text(right)?)),
            (true, false) => {
                Ok((self.coerce(left, literal_type(right.ty.without_modifier()), Context::Implicit)?, right))
            }
            (false, true) => {
                let ty = literal_type(left.ty.without_modifier());
                Ok((left, self.coerce(right, ty, Context::Implicit)?))
            }
            (false, false) => Ok((left, right)),
        }
    }

    /// Binds an arithmetic, bitwise or concatenation operator.
    pub(super) fn arithmetic(
        &mut self,
        symbol: &str,
        left: TypedExpr,
        right: TypedExpr,
    ) -> SqlResult<TypedExpr> {
        if symbol == "||" {
            return self.concatenation(left, right);
        }
        if left.ty.oid == oids::UNKNOWN && right.ty.oid == oids::UNKNOWN {
            if symbol == "%" && self.catalog_snapshot.has_extension("pg_trgm") {
                return self.operator(symbol, vec![left, right]);
            }
            return Err(not_unique(&format!("unknown {symbol} unknown")));
        }
        let is_number =
            |ty: SqlType| ty.oid == oids::UNKNOWN || cast::numeric_promotion_rank(ty.oid).is_some();
        if !is_number(left.ty) || !is_number(right.ty) {
            return self.operator(symbol, vec![left, right]);
        }
        let given = (left.ty, right.ty);
        let (left, right) = self.resolve_unknown_operand(left, right)?;
        let none = || self.no_operator(symbol, given.0, given.1);
        let ty = number_type(left.ty, right.ty).ok_or_else(none)?;
        let operator = arith::binary(symbol, ty).ok_or_else(none)?;
        let (left, right) = (convert(left, ty, false).expr, convert(right, ty, false).expr);
        Ok(TypedExpr::new(Expr::Binary(operator, Box::new((left, right))), ty))
    }

    pub(super) fn no_operator(&self, symbol: &str, a: SqlType, b: SqlType) -> SqlError {
        let message = format!(
            "operator does not exist: {} {symbol} {}",
            self.type_display_name(a),
            self.type_display_name(b)
        );
        SqlError::new(sqlstate::UNDEFINED_FUNCTION, message).hint(
            "No operator matches the given name and argument types. You might need to add explicit type casts.",
        )
    }

    /// Binds `||` for two strings, a string and any other value, or a type with its own concatenation operator.
    fn concatenation(&mut self, left: TypedExpr, right: TypedExpr) -> SqlResult<TypedExpr> {
        let known = if left.ty.oid == oids::UNKNOWN { right.ty } else { left.ty };
        let is_alike = |ty: SqlType| ty.oid == known.oid || ty.oid == oids::UNKNOWN;
        let is_bits = |ty: SqlType| matches!(ty.oid, oids::BIT | oids::VARBIT);
        let has_own =
            is_alike(left.ty) && is_alike(right.ty) && sextant_functions::has_binary_overload("||", known);
        if left.ty.is_array() || right.ty.is_array() || is_bits(left.ty) || is_bits(right.ty) || has_own {
            return self.operator("||", vec![left, right]);
        }
        if left.ty.oid == oids::BYTEA || right.ty.oid == oids::BYTEA {
            let left = self.coerce(left, SqlType::BYTEA, Context::Implicit)?;
            let right = self.coerce(right, SqlType::BYTEA, Context::Implicit)?;
            let expr = Expr::Binary(&arith::CONCAT, Box::new((left.expr, right.expr)));
            return Ok(TypedExpr::new(expr, SqlType::BYTEA));
        }
        let stringy = |ty: SqlType| ty.is_string() || ty.oid == oids::UNKNOWN;
        if !stringy(left.ty) && !stringy(right.ty) {
            return self.operator("||", vec![left, right]);
        }
        let collated = self.common_collation([&left, &right])?;
        let mut as_text = |side| self.concatenation_operand(side).map(|text| self.mark_session_format(text));
        let (left, right) = (as_text(left)?, as_text(right)?);
        let both = Expr::Binary(&arith::CONCAT, Box::new((left.expr, right.expr)));
        Ok(TypedExpr::new(both, SqlType::TEXT).collated(collated))
    }
}

/// Converts an operand to the type in which it is compared. Every date can be compared with a timestamp, although not every date
/// can be cast to one.
fn comparison_operand(operand: TypedExpr, ty: SqlType) -> Expr {
    let is_date = operand.ty.oid == oids::DATE && matches!(ty.oid, oids::TIMESTAMP | oids::TIMESTAMPTZ);
    let mut converted = convert(operand, ty, false).expr;
    if is_date && let Expr::Cast(cast) = &mut converted {
        cast.is_compared = true;
    }
    converted
}

/// Builds a call node with `args` placeholder arguments, for resolving a call whose arguments are already bound.
pub(super) fn placeholder_call(name: ast::ObjectName, args: usize) -> ast::FunctionCall {
    let at = ast::SourcePosition(0);
    let null = ast::Expr { kind: ExprKind::Literal(ast::Literal::Null), at };
    ast::FunctionCall {
        name,
        args: vec![ast::Argument { name: None, value: null, at }; args],
        star: false,
        variadic: false,
        distinct: false,
        order_by: Vec::new(),
        within_group: Vec::new(),
        filter: None,
        over: None,
        spelled: None,
    }
}

fn not_unique(shown: &str) -> SqlError {
    let message = format!("operator is not unique: {shown}");
    SqlError::new(sqlstate::AMBIGUOUS_FUNCTION, message)
        .hint("Could not choose a best candidate operator. You might need to add explicit type casts.")
}

/// Returns the symbol of a built-in operator. Fails if it is qualified by a schema other than pg_catalog.
pub(super) fn symbol_of(op: &Operator) -> SqlResult<&str> {
    match &op.qualifier[..] {
        [] => Ok(&op.symbol),
        [schema] if schema == "pg_catalog" => Ok(&op.symbol),
        qualifier => {
            let message = format!("operator does not exist: {}.{}", qualifier.join("."), op.symbol);
            Err(SqlError::new(sqlstate::UNDEFINED_FUNCTION, message))
        }
    }
}

/// Returns the type for a literal whose other operand has type `ty`. Next to varchar, the literal is text.
fn literal_type(ty: SqlType) -> SqlType {
    match ty.oid {
        oids::VARCHAR => SqlType::TEXT,
        _ => ty,
    }
}

pub(crate) fn is_integer(ty: SqlType) -> bool {
    integer_rank(ty).is_some()
}

fn integer_rank(ty: SqlType) -> Option<u8> {
    cast::numeric_promotion_rank(ty.oid).filter(|rank| *rank <= 3)
}

/// Returns the type in which arithmetic on two numeric types is done.
fn number_type(a: SqlType, b: SqlType) -> Option<SqlType> {
    let (x, y) = (cast::numeric_promotion_rank(a.oid)?, cast::numeric_promotion_rank(b.oid)?);
    let is_float4 = |ty: SqlType| ty.oid == oids::FLOAT4;
    if is_float4(a) != is_float4(b) && x.max(y) >= 5 {
        // Mixing real with any other numeric type gives double precision.
        return Some(SqlType::FLOAT8);
    }
    let wide = if x >= y { a } else { b };
    Some(SqlType { typmod: -1, ..wide })
}

fn oid_and_integer(a: SqlType, b: SqlType) -> Option<SqlType> {
    let fits = (a.is_oid() || is_integer(a)) && (b.is_oid() || is_integer(b));
    fits.then_some(SqlType::OID)
}

/// A time is compared with an interval as the interval since midnight, although the types are of different categories.
fn time_and_interval(a: SqlType, b: SqlType) -> Option<SqlType> {
    matches!((a.oid, b.oid), (oids::TIME, oids::INTERVAL) | (oids::INTERVAL, oids::TIME))
        .then_some(SqlType::INTERVAL)
}
