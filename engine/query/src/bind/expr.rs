//! Binds scalar expressions.

use sextant_catalog::limits::PARAMETERS_MAX;
use sextant_expr::rel::{Rel, Subquery, SubqueryKind};
use sextant_expr::{Arm, Expr, SimpleCase};
use sextant_parser::ast;
use sextant_parser::ast::{ExprKind, Literal, SqlValueFunction};
use sextant_session::ValueDomain;
use sextant_values::cast::Context;
use sextant_values::{Bits, Comparison, Datum, Numeric, SqlError, SqlResult, SqlType, sqlstate};

use super::known_result::test_constant_first;
use super::operands::NodeKey;
use super::{Binder, Scope, TypedExpr};

/// The maximum size of an inlined function body, which index expressions bind where nothing can stop them.
const INLINED_NODES_MAX: usize = 100_000;

impl Binder<'_> {
    /// Binds an expression over the columns of `scope`.
    pub(super) fn expr(&mut self, expr: &ast::Expr, scope: &Scope) -> SqlResult<TypedExpr> {
        sextant_resources::checkpoint();
        let depth_of_siblings = self.enter_expression()?;
        let outer = std::mem::replace(&mut self.is_stored_node, is_stored_node(expr));
        let first_operand = self.operand_domains.len();
        let bound = self.expr_of_kind(expr, scope);
        self.is_stored_node = outer;
        let depth = self.leave_expression(depth_of_siblings);
        match bound {
            Ok(mut typed) => {
                depth?;
                // Nested BETWEEN and the like double their operand at each level, and DDL binds outside an interruptible scope.
                if self.may_be_stopped() {
                    sextant_resources::count_call()?;
                } else if self.direct > 0 && typed.expr.has_more_nodes_than(INLINED_NODES_MAX) {
                    return Err(SqlError::new(
                        sextant_values::sqlstate::PROGRAM_LIMIT,
                        "the function is too large to be inlined",
                    ));
                }
                typed.domain = self.derive_domain(expr, &typed, first_operand);
                self.note_session_state(&typed.expr);
                if !matches!(expr.kind, ExprKind::Column(_) | ExprKind::Star(_)) {
                    typed.column_aliases = None;
                }
                if self.notation.is_some() {
                    self.record_notation(expr);
                }
                if self.notes.is_some() {
                    self.note_expr(expr, &mut typed);
                }
                typed.skip_if_always_null();
                if matches!(expr.kind, ExprKind::Call(_)) {
                    self.substitute_body(&mut typed.expr);
                }
                Ok(TypedExpr { at: Some(expr.start_position()), ..typed })
            }
            Err(error) => Err(self.with_position(error, expr.at)),
        }
    }

    /// Whether a timeout or a memory limit may stop the binding. A stored definition would then count as broken.
    pub(super) fn may_be_stopped(&self) -> bool {
        self.db.is_some() && self.source.is_some()
    }

    /// Records the annotations of an expression that has just been bound.
    fn note_expr(&self, expr: &ast::Expr, typed: &mut TypedExpr) {
        typed.node = Some((NodeKey::of(expr), typed.ty.oid));
        self.note_in(|notes| {
            notes.types.insert(super::type_key(expr), typed.ty);
            if let (ExprKind::Column(names), Some((owner, name))) = (&expr.kind, notes.last_column.take())
                && names.last() == Some(&name)
                && names.iter().rev().nth(1).is_none_or(|table| *table == owner)
            {
                notes.column_uses.insert(expr.at.0, notes.last_origin);
                if names.len() == 1 {
                    notes.owners.insert(expr.at.0, owner);
                }
            }
        });
        if let (ExprKind::Column(_) | ExprKind::Star(_), Expr::Row(..)) = (&expr.kind, &typed.expr)
            && let Ok(fields) = self.all_fields(typed)
        {
            self.record_fields(expr, typed, &fields.iter().map(|(name, _)| name).collect::<Vec<_>>());
        }
    }

    fn expr_of_kind(&mut self, expr: &ast::Expr, scope: &Scope) -> SqlResult<TypedExpr> {
        match &expr.kind {
            ExprKind::Column(names) => self.column(names, scope),
            ExprKind::Literal(literal) => self.literal_value(literal),
            ExprKind::Parameter(number) => self.parameter(*number),
            ExprKind::Infix { first, rest } => self.infix(first, rest, scope),
            ExprKind::And(conditions) => self.conditions(conditions, true, scope),
            ExprKind::Or(conditions) => self.conditions(conditions, false, scope),
            ExprKind::Not(arg) => {
                let typed = self.expr(arg, scope)?;
                let condition = self.condition(typed, "NOT")?;
                Ok(TypedExpr::new(Expr::Not(Box::new(condition)), SqlType::BOOL))
            }
            ExprKind::Unary { op, arg } => self.prefix(op, expr.at, arg, scope),
            ExprKind::Cast { arg, ty } => {
                self.cast(arg, ty, scope).map(|cast| self.mark_session_format(cast))
            }
            ExprKind::Call(call) => self.function(call, scope),
            ExprKind::Json(call) => self.json_call(call, scope),
            ExprKind::Xml(function) => self.xml_function(function, scope),
            ExprKind::Keyword(value) => self.keyword(*value),
            ExprKind::Subquery(query) => self.scalar_subquery(query, scope),
            ExprKind::ArrayQuery(query) => self.array_of_query(query, scope),
            ExprKind::Exists(query) => {
                let (bound, args) = self.subquery(query, scope)?;
                // EXISTS ignores the select list, so do not evaluate it.
                let rel = match bound.rel {
                    Rel::Project(rows, _) => Rel::Project(rows, Vec::new()),
                    rows => rows,
                };
                let exists = Subquery { rel, kind: SubqueryKind::Exists, ty: SqlType::BOOL };
                Ok(TypedExpr::new(self.subquery_expr(exists, args), SqlType::BOOL))
            }
            ExprKind::Case { operand, whens, otherwise } => {
                let why = "set-returning functions are not allowed in CASE";
                self.without_sets(why, |binder| {
                    binder.conditionally(|binder| {
                        binder.case(operand.as_deref(), whens, otherwise.as_deref(), scope)
                    })
                })
            }
            ExprKind::Collate { arg, collation } => self.collate((arg, expr.at), collation, scope),
            ExprKind::Coalesce(args) => {
                let why = "set-returning functions are not allowed in COALESCE";
                let args = self
                    .without_sets(why, |binder| binder.conditionally(|binder| binder.exprs(args, scope)))?;
                self.coalesce(args)
            }
            ExprKind::Greatest(args) | ExprKind::Least(args) => {
                let greatest = matches!(expr.kind, ExprKind::Greatest(_));
                let args = self.exprs(args, scope)?;
                self.greatest_or_least(greatest, args)
            }
            ExprKind::NullIf(a, b) => {
                let (a, b) = (self.expr(a, scope)?, self.expr(b, scope)?);
                self.nullif(a, b)
            }
            ExprKind::Array(items) => self.array(items, scope),
            ExprKind::AllFields(row) => self.expr(row, scope),
            ExprKind::Star(names) if !names.is_empty() => self.star(names, scope),
            ExprKind::Subscript { arg, subscripts } => self.subscript(arg, subscripts, scope),
            ExprKind::Row { fields, .. } => {
                self.note_field_positions(expr.start_position(), fields);
                self.row(fields, scope)
            }
            ExprKind::Grouping(args) => self.grouping_call(args, scope),
            ExprKind::Field { arg, field } => self.field(arg, field, scope),
            other => self.predicate(other, scope),
        }
    }

    pub(super) fn exprs(&mut self, exprs: &[ast::Expr], scope: &Scope) -> SqlResult<Vec<TypedExpr>> {
        exprs.iter().map(|expr| self.expr(expr, scope)).collect()
    }

    fn column(&mut self, names: &[String], scope: &Scope) -> SqlResult<TypedExpr> {
        // SYSTEM_USER is no reserved word, because version 15 allows it as a name.
        self.column_or_variable(names, scope).or_else(|error| match names {
            [name]
                if name == "system_user" && error.sqlstate == sextant_values::sqlstate::UNDEFINED_COLUMN =>
            {
                self.call(name, Vec::new())
            }
            _ => Err(error),
        })
    }

    fn column_or_variable(&mut self, names: &[String], scope: &Scope) -> SqlResult<TypedExpr> {
        if self.variables.is_none() {
            return self.column_of_rows(names, scope);
        }
        if let Some(variable) = self.variable_first(names) {
            return variable;
        }
        match self.column_of_rows(names, scope) {
            Ok(column) => self.refuse_ambiguous(names).map(|()| column),
            Err(error) => self.variable(names).unwrap_or(Err(error)),
        }
    }

    pub(super) fn column_of_rows(&mut self, names: &[String], scope: &Scope) -> SqlResult<TypedExpr> {
        let (table, column) = match names {
            [column] => (None, column),
            [table, column] | [_, table, column] | [_, _, table, column] => (Some(table.as_str()), column),
            _ => {
                let names = names.join(".");
                let message = format!("improper qualified name (too many dotted names): {names}");
                return Err(SqlError::syntax(message));
            }
        };
        self.check_qualifier(&names[..names.len() - 1], scope)?;
        self.with_qualifier(&names[..names.len() - 1], scope, |binder, scope| {
            match scope.resolve_column(table, column) {
                Ok(n) => {
                    binder.note_column(&scope.columns[n]);
                    Ok(scope.column_ref(n))
                }
                Err(error) => match binder
                    .system_column((table, column), scope)
                    .or_else(|| scope.unlisted_column(table, column).map(Ok))
                {
                    Some(found) => found,
                    None => binder.resolve_outer_or_whole_row((table, column), scope, error),
                },
            }
        })
    }

    /// Binds `t.*` as a whole-row value, in a place that requires a single value.
    fn star(&mut self, names: &[String], scope: &Scope) -> SqlResult<TypedExpr> {
        let table = names.last().map(String::as_str).unwrap_or_default();
        self.check_qualifier(names, scope)?;
        if let Some(row) = self.with_qualifier(names, scope, |binder, scope| binder.whole_row(table, scope)) {
            return Ok(row);
        }
        self.variable(names).unwrap_or_else(|| {
            let message = format!("missing FROM-clause entry for table \"{table}\"");
            Err(SqlError::new(sqlstate::UNDEFINED_TABLE, message))
        })
    }

    fn literal_value(&mut self, literal: &Literal) -> SqlResult<TypedExpr> {
        Ok(match literal {
            Literal::Integer(n) => constant(Datum::Int4(*n), SqlType::INT4),
            Literal::Number(text) => number(text)?,
            Literal::String(text) => constant(Datum::text(text.as_str()), SqlType::UNKNOWN),
            Literal::Bool(b) => constant(Datum::Bool(*b), SqlType::BOOL),
            Literal::Null => constant(Datum::Null, SqlType::UNKNOWN),
            Literal::Bits(digits) => constant(Datum::bits(Bits::from_digits(digits)?), SqlType::BIT),
            Literal::HexBits(digits) => constant(Datum::bits(Bits::from_hex(digits)?), SqlType::BIT),
        })
    }

    fn parameter(&mut self, number: u32) -> SqlResult<TypedExpr> {
        if let Some(argument) = self.argument(number) {
            return Ok(argument);
        }
        let n = usize::try_from(number)
            .ok()
            .filter(|n| (1..=PARAMETERS_MAX).contains(n) && !self.has_only_arguments())
            .ok_or_else(|| {
                SqlError::new(sqlstate::UNDEFINED_PARAMETER, format!("there is no parameter ${number}"))
            })?;
        if self.param_types.len() < n {
            self.param_types.resize(n, None);
        }
        let ty = self.param_types[n - 1].unwrap_or(SqlType::UNKNOWN);
        let of = self.declared.get(n - 1).cloned().flatten();
        let param = self.check_input_fields(TypedExpr::new(Expr::Param(n - 1), ty))?;
        Ok(self.coerce_to_domain(param, of.as_deref())?.with_domain(ValueDomain::declared(of.as_deref())))
    }

    /// Binds a chain of AND or of OR conditions.
    fn conditions(&mut self, conditions: &[ast::Expr], is_and: bool, scope: &Scope) -> SqlResult<TypedExpr> {
        let clause = if is_and { "AND" } else { "OR" };
        let mut parts = Vec::with_capacity(conditions.len());
        for condition in conditions {
            let typed = self.expr(condition, scope)?;
            match self.condition(typed, clause)? {
                // Flatten parenthesized chains of the same operator.
                Expr::And(inner) if is_and => parts.extend(inner),
                Expr::Or(inner) if !is_and => parts.extend(inner),
                other => parts.push(other),
            }
        }
        test_constant_first(&mut parts, !is_and);
        Ok(TypedExpr::new(if is_and { Expr::And(parts) } else { Expr::Or(parts) }, SqlType::BOOL))
    }

    fn cast(&mut self, arg: &ast::Expr, ty: &ast::TypeName, scope: &Scope) -> SqlResult<TypedExpr> {
        let of = self.written_type(ty)?;
        let typed = match (&arg.kind, of.ty.element()) {
            (ExprKind::Array(items), Some(element)) => self.array_as(items, element, scope)?,
            _ => self.expr(arg, scope)?,
        };
        // A cast to a polymorphic type only checks that the value is of such a type.
        if of.ty.oid == SqlType::ANYELEMENT.oid
            || of.ty.oid == SqlType::ANYARRAY.oid && typed.ty.element().is_some()
        {
            return Ok(typed);
        }

        let is_assignment = matches!(&ty.name.parts[..], [first, _, _] if first == super::ASSIGNMENT_CAST);
        // A parameter, and the elements of an array literal, are input of their domain, which rejects what a cast would truncate.
        let is_input = typed.ty.oid == SqlType::UNKNOWN.oid
            && of
                .user_type
                .as_ref()
                .is_some_and(|user| user.is_element_of(of.ty) || matches!(typed.expr, Expr::Param(_)));
        // COLLATE takes precedence over the collation of a domain, and a cast to the value's own domain changes nothing.
        let domain = ValueDomain::declared(of.user_type.as_deref());
        let is_own_domain = matches!(domain, ValueDomain::Of(_)) && typed.domain == domain;
        let kept = (self.db.is_some() && (typed.explicit.is_some() || is_own_domain))
            .then_some((typed.explicit, typed.ty.collation));
        let typed = self.coerce(
            typed,
            of.ty,
            if is_assignment || is_input { Context::Assignment } else { Context::Explicit },
        )?;
        let typed = self.fold(typed);
        let mut typed = self.coerce_to_domain(typed, of.user_type.as_deref())?;
        if let Some((explicit, collation)) = kept.filter(|_| typed.ty.is_collatable()) {
            (typed.ty, typed.explicit) = (typed.ty.with_collation(collation), explicit);
        }
        Ok(typed.with_domain(domain))
    }

    /// Binds SQL value functions that have no parentheses, such as CURRENT_DATE.
    fn keyword(&mut self, value: SqlValueFunction) -> SqlResult<TypedExpr> {
        use SqlValueFunction as K;
        let name = match value {
            K::CurrentTimestamp(_) => "now",
            K::LocalTimestamp(_) => "localtimestamp",
            K::CurrentTime(_) => "current_time",
            K::LocalTime(_) => "localtime",
            K::CurrentDate => "current_date",
            K::CurrentUser | K::CurrentRole => "current_user",
            K::SessionUser => "session_user",
            K::User => "user",
            K::CurrentCatalog => "current_catalog",
            K::CurrentSchema => "current_schema",
        };
        let typed = self.call(name, Vec::new())?;
        match value {
            K::CurrentTimestamp(Some(digits))
            | K::LocalTimestamp(Some(digits))
            | K::CurrentTime(Some(digits))
            | K::LocalTime(Some(digits)) => {
                let ty = typed.ty.with_time_precision(u64::try_from(digits).unwrap_or(0));
                self.coerce(typed, ty, Context::Explicit)
            }
            _ => Ok(typed),
        }
    }

    fn case(
        &mut self,
        operand: Option<&ast::Expr>,
        conditions: &[(ast::Expr, ast::Expr)],
        otherwise: Option<&ast::Expr>,
        scope: &Scope,
    ) -> SqlResult<TypedExpr> {
        let operand = operand.map(|e| self.expr(e, scope)).transpose()?;
        let (mut whens, mut arms) = (Vec::with_capacity(conditions.len()), Vec::new());
        let mut results = Vec::with_capacity(conditions.len() + 1);
        // As in PostgreSQL, the ELSE branch is considered first when choosing the result type.
        results.push(constant(Datum::Null, SqlType::UNKNOWN));
        for (condition, result) in conditions {
            let when = self.expr(condition, scope)?;
            match &operand {
                Some(operand) if self.implied_operator("=", [operand, &when]).is_some() => {
                    whens.push(self.implied_comparison("=", operand.clone(), when)?.expr);
                }
                Some(operand)
                    if (operand.expr.is_volatile()
                        || operand.expr.is_costly() && !self.has_user_equality())
                        && operand.ty.is_comparable() =>
                {
                    let value = TypedExpr { expr: Expr::Column(0), ..operand.clone() };
                    arms.push(self.coerce_for_comparison("=", value, when)?);
                }
                Some(operand) => whens.push(self.compare(Comparison::Eq, operand.clone(), when)?.expr),
                None => whens.push(self.condition(when, "CASE/WHEN")?),
            }
            results.push(self.expr(result, scope)?);
        }
        if let Some(otherwise) = otherwise {
            results[0] = self.expr(otherwise, scope)?;
        }
        let collated = self.common_collation(&results)?;
        let domain = TypedExpr::common_domain(&results);
        let (mut results, ty) = self.unify(results, "CASE")?;
        let otherwise = results.remove(0);
        if let Some(operand) = operand.filter(|_| !arms.is_empty()) {
            let arms = arms.into_iter().zip(results).map(|((converted, when, ty), then)| Arm {
                converted,
                ty,
                when,
                then,
            });
            let switch =
                SimpleCase { operand: operand.expr, arms: arms.collect(), else_result: Some(otherwise) };
            return Ok(TypedExpr::new(Expr::Switch(Box::new(switch)), ty)
                .collated(collated)
                .with_domain(domain));
        }
        let whens = whens.into_iter().zip(results).collect();
        Ok(TypedExpr::new(Expr::Case(whens, Box::new(otherwise)), ty).collated(collated).with_domain(domain))
    }
}

pub(super) fn constant(datum: Datum, ty: SqlType) -> TypedExpr {
    TypedExpr::new(Expr::Const(datum), ty).with_domain(ValueDomain::Base)
}

/// Binds a numeric literal that the lexer did not accept as int4. With its sign it may still fit, as -2147483648 does.
fn number(text: &str) -> SqlResult<TypedExpr> {
    if let Ok(n) = text.parse::<i32>() {
        return Ok(constant(Datum::Int4(n), SqlType::INT4));
    }
    if let Ok(n) = text.parse::<i64>() {
        return Ok(constant(Datum::Int8(n), SqlType::INT8));
    }
    Ok(constant(Datum::numeric(Numeric::parse(text)?), SqlType::NUMERIC))
}

/// Whether a node was parsed from a stored definition. For a chain of operators, the first operator decides.
fn is_stored_node(expr: &ast::Expr) -> bool {
    sextant_catalog::stored_expr::is_from_stored_text(match &expr.kind {
        ExprKind::Infix { rest, .. } => rest.first().map_or(expr.at, |first| first.at),
        _ => expr.at,
    })
}
