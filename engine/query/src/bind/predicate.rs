//! Binds predicates with special syntax: IS, IN, BETWEEN, LIKE, ANY and ALL, and regular expression matches.

use sextant_expr::{
    Call, Expr, Function, ILIKE, InListId, LIKE, MATCH, MATCH_ANY_CASE, Quantified as QuantifiedExpr,
};
use sextant_functions::common_type;
use sextant_parser::ast;
use sextant_parser::ast::{ExprKind, PatternOperator, QuantifiedComparison, QuantifiedOperand};
use sextant_session::ValueDomain;
use sextant_values::cast::Context;
use sextant_values::{Comparison, SqlError, SqlResult, SqlType, TypeCategory, oids, sqlstate};

use super::operator::is_integer;
use super::volatile_conditions::null_test;
use super::{Binder, Scope, TypedExpr};

impl Binder<'_> {
    /// Binds a predicate expression. Any expression kind that is not implemented gets an error that names it.
    #[inline(never)]
    pub(super) fn predicate(&mut self, kind: &ExprKind, scope: &Scope) -> SqlResult<TypedExpr> {
        match kind {
            ExprKind::IsNull { arg, negated } => {
                let typed = self.expr(arg, scope)?;
                let typed = self.unknown_to_text(typed)?;
                Ok(condition(null_test(typed.expr, *negated)))
            }
            ExprKind::IsBool { arg, value, negated } => self.is_bool(arg, *value, *negated, scope),
            ExprKind::IsDistinct { left, right, negated } if is_row(left) && is_row(right) => {
                self.rows_are_distinct(left, right, *negated, scope)
            }
            ExprKind::IsDistinct { left, right, negated } => {
                let (a, b) = (self.expr(left, scope)?, self.expr(right, scope)?);
                self.is_distinct(a, b, *negated)
            }
            ExprKind::InList { arg, list, negated } if is_row(arg) => {
                self.row_in_list(arg, list, *negated, scope)
            }
            ExprKind::InList { arg, list, negated } => {
                let (needle, items) = (self.expr(arg, scope)?, self.exprs(list, scope)?);
                self.written_in_list(needle, items, *negated)
            }
            ExprKind::InQuery { arg, query, negated } => self.in_subquery(arg, query, *negated, scope),
            ExprKind::Quantified(comparison) => self.quantified(comparison, scope),
            ExprKind::Between { arg, low, high, symmetric, negated }
                if is_row(arg) && is_row(low) && is_row(high) =>
            {
                let fields = |binder: &mut Self, row: &ast::Expr| {
                    binder.row_fields(row, scope).map(Option::unwrap_or_default)
                };
                self.between([&**arg, &**low, &**high], (*symmetric, *negated), fields, Self::compare_rows)
            }
            ExprKind::Between { arg, low, high, symmetric, negated } => {
                let value = |binder: &mut Self, node: &ast::Expr| binder.expr(node, scope);
                self.between([&**arg, &**low, &**high], (*symmetric, *negated), value, |binder, op, a, b| {
                    binder.implied_comparison(op.symbol(), a, b)
                })
            }
            ExprKind::Like { matching, arg, pattern, escape, negated } => {
                let (text, pattern) = (self.expr(arg, scope)?, self.expr(pattern, scope)?);
                let escape = escape.as_ref().map(|escape| self.expr(escape, scope)).transpose()?;
                if *matching == PatternOperator::Similar {
                    let args = [Some(pattern), escape].into_iter().flatten().collect();
                    let regular = self.call("similar_to_escape", args)?;
                    return self.regex_call(text, regular, *negated, false);
                }
                self.like_call(text, pattern, escape, *negated, *matching == PatternOperator::ILike)
            }
            ExprKind::Default => Err(SqlError::syntax("DEFAULT is not allowed in this context")),
            other => Err(SqlError::unsupported(unsupported_expression_name(other))),
        }
    }

    fn is_distinct(&mut self, a: TypedExpr, b: TypedExpr, negated: bool) -> SqlResult<TypedExpr> {
        if let Some(equal) = self.user_comparison("=", &a, &b)? {
            let [a, b] = [a, b].map(|side| {
                Expr::Distinct(true, side.ty, Box::new((side.expr, Expr::Const(sextant_values::Datum::Null))))
            });
            let same = Expr::Case(
                vec![(Expr::Or(vec![a.clone(), b.clone()]), Expr::And(vec![a, b]))],
                Box::new(equal),
            );
            return Ok(condition(if negated { same } else { Expr::Not(Box::new(same)) }));
        }
        let (a, b, ty) = self.coerce_for_comparison("IS DISTINCT FROM", a, b)?;
        Ok(condition(Expr::Distinct(negated, ty, Box::new((a, b)))))
    }

    /// Binds IS DISTINCT FROM for two row constructors, resolving the types of each pair of fields separately.
    fn rows_are_distinct(
        &mut self,
        left: &ast::Expr,
        right: &ast::Expr,
        negated: bool,
        scope: &Scope,
    ) -> SqlResult<TypedExpr> {
        let left = self.row_fields(left, scope)?.unwrap_or_default();
        let right = self.row_fields(right, scope)?.unwrap_or_default();
        if left.len() != right.len() {
            return Err(SqlError::syntax("unequal number of entries in row expressions"));
        }
        let mut parts = Vec::with_capacity(left.len());
        for (a, b) in left.into_iter().zip(right) {
            // Definitions from 0.2.0 may compare fields without an equality operator, such as `json`.
            parts.push(match a.ty.oid == b.ty.oid && a.ty.oid != oids::UNKNOWN && !a.ty.is_comparable() {
                true => Expr::Distinct(negated, a.ty, Box::new((a.expr, b.expr))),
                false => self.is_distinct(a, b, negated)?.expr,
            });
        }
        Ok(condition(if negated { Expr::And(parts) } else { Expr::Or(parts) }))
    }

    fn is_bool(
        &mut self,
        arg: &ast::Expr,
        wanted: Option<bool>,
        negated: bool,
        scope: &Scope,
    ) -> SqlResult<TypedExpr> {
        let clause = match wanted {
            Some(true) => "IS TRUE",
            Some(false) => "IS FALSE",
            None => "IS UNKNOWN",
        };
        let typed = self.expr(arg, scope)?;
        let value = Box::new(self.condition(typed, clause)?);
        Ok(condition(match wanted {
            Some(wanted) => Expr::IsBool(wanted, negated, value),
            None => Expr::IsNull(negated, value),
        }))
    }

    /// Binds a row IN list: `(a, b) IN ((1, 2), (3, 4))`.
    fn row_in_list(
        &mut self,
        needle: &ast::Expr,
        list: &[ast::Expr],
        not: bool,
        scope: &Scope,
    ) -> SqlResult<TypedExpr> {
        let needle = self.row_fields(needle, scope)?.unwrap_or_default();
        let mut ways = Vec::with_capacity(list.len());
        for item in list {
            let Some(fields) = self.row_fields(item, scope)? else {
                return Err(SqlError::unsupported("IN comparing a row with values that are not rows"));
            };
            ways.push(self.compare_rows(Comparison::Eq, needle.clone(), fields)?.expr);
        }
        let any = if ways.len() == 1 { ways.remove(0) } else { Expr::Or(ways) };
        Ok(condition(if not { Expr::Not(Box::new(any)) } else { any }))
    }

    pub(super) fn in_list(
        &mut self,
        mut needle: TypedExpr,
        mut items: Vec<TypedExpr>,
        not: bool,
    ) -> SqlResult<TypedExpr> {
        // An untyped left operand takes the type of the list.
        if needle.ty.oid == oids::UNKNOWN
            && let Some(known) = items.iter().find(|i| i.ty.oid != oids::UNKNOWN)
        {
            needle = self.coerce(needle, known.ty, Context::Implicit)?.with_domain(known.domain);
        }
        let symbol = if not { "<>" } else { "=" };
        let has_user_operator = |binder: &Self, items: &[TypedExpr]| {
            items.iter().any(|item| binder.implied_operator(symbol, [&needle, item]).is_some())
        };
        if needle.domain.oid().is_some() && has_user_operator(self, &items) {
            self.unify_constants(&needle, &mut items)?;
        }
        if has_user_operator(self, &items) {
            let test = |item| self.implied_comparison(symbol, needle.clone(), item).map(|typed| typed.expr);
            let parts = items.into_iter().map(test).collect::<SqlResult<_>>()?;
            return Ok(condition(if not { Expr::And(parts) } else { Expr::Or(parts) }));
        }
        let mut simple = items.iter().all(|item| {
            item.ty.oid == oids::UNKNOWN
                || item.ty.oid == needle.ty.oid
                || (is_integer(item.ty) && is_integer(needle.ty))
        });
        let constants = items.iter().filter(|item| item.expr.is_runtime_constant()).count();
        if !simple && (2..items.len()).contains(&constants) && !needle.expr.is_volatile() {
            // As in PostgreSQL, the constants form a list of their own, whose type does not depend on the other items.
            let (constants, others): (Vec<_>, _) =
                items.into_iter().partition(|item| item.expr.is_runtime_constant());
            let lists = [constants, others]
                .map(|items| self.in_list(needle.clone(), items, not).map(|test| test.expr));
            let parts = lists.into_iter().collect::<SqlResult<_>>()?;
            return Ok(condition(if not { Expr::And(parts) } else { Expr::Or(parts) }));
        }
        let collation = self.common_collation(std::iter::once(&needle).chain(&items))?.collation;
        let all_types: Vec<SqlType> = std::iter::once(&needle).chain(&items).map(|typed| typed.ty).collect();
        if !simple
            && items.len() > 1
            && !mixes_bpchar_and_citext(&all_types)
            && (needle.expr.is_volatile() || items.iter().all(|item| item.expr.is_runtime_constant()))
            && let Some(ty) = common_type(&all_types).map(SqlType::without_modifier)
            && ty.is_comparable()
        {
            // As in PostgreSQL, the items are coerced to their common type, and the left operand is compared with that type.
            // There, `name` takes precedence over every string type that comes before it, except `text`.
            let is_name = needle.ty.oid != oids::TEXT && all_types.iter().any(|ty| ty.oid == oids::NAME);
            let ty = if is_name { SqlType::NAME } else { ty };
            let convert = |item| self.coerce(item, ty, Context::Assignment).map(|item| self.fold(item));
            items = items.into_iter().map(convert).collect::<SqlResult<_>>()?;
            simple = true;
        }
        if !simple {
            // The types differ, so expand the list into one comparison per item.
            let parts = items
                .drain(..)
                .map(|item| self.compare(Comparison::Eq, needle.clone(), item).map(|t| t.expr))
                .collect::<SqlResult<Vec<_>>>()?;
            let any = Expr::Or(parts);
            return Ok(condition(if not { Expr::Not(Box::new(any)) } else { any }));
        }
        let mut bound = Vec::with_capacity(items.len());
        let mut compare_as: Option<(Expr, SqlType)> = None;
        for item in items {
            let (a, b, ty) = self.coerce_for_comparison("=", needle.clone(), item)?;
            bound.push(b);
            let wider = compare_as.as_ref().is_none_or(|(_, old)| old.len() < ty.len());
            if wider {
                compare_as = Some((a, ty));
            }
        }
        let (needle, ty) = compare_as.ok_or_else(|| SqlError::internal("an IN list has no elements"))?;
        let ty = self.equality_type(ty.with_collation(collation))?;
        Ok(condition(Expr::In(Box::new(needle), bound.into(), ty, not)))
    }

    /// Gives several constants of an IN list their common type with the left operand, as PostgreSQL does. That is the
    /// operand's domain only if all of them have it.
    fn unify_constants(&mut self, needle: &TypedExpr, items: &mut [TypedExpr]) -> SqlResult<()> {
        let constants: Vec<_> = items.iter_mut().filter(|item| item.expr.is_runtime_constant()).collect();
        if constants.len() < 2 || constants.iter().all(|item| item.domain == needle.domain) {
            return Ok(());
        }
        let types: Vec<SqlType> =
            std::iter::once(needle.ty).chain(constants.iter().map(|item| item.ty)).collect();
        let Some(ty) = common_type(&types).map(SqlType::without_modifier) else { return Ok(()) };
        for item in constants {
            *item = self.coerce(item.clone(), ty, Context::Implicit)?.with_domain(ValueDomain::Base);
        }
        Ok(())
    }

    /// Binds `left op ANY (...)` and `left op ALL (...)`. `= ANY` and `<> ALL` become IN and NOT IN, and an array constructor is
    /// expanded into its elements.
    fn quantified(&mut self, comparison: &QuantifiedComparison, scope: &Scope) -> SqlResult<TypedExpr> {
        let QuantifiedComparison { left, op, all, right } = comparison;
        let symbol = self.builtin_symbol(op, left.at, &[])?;
        self.refuse_qualified_user_operator(op, left.at)?;
        // `OPERATOR(pg_catalog.=)` always means the built-in operator, so treat it like an operator in stored
        // text.
        self.is_stored_node |= !op.qualifier.is_empty();
        let is_in = match (symbol, all) {
            ("=", false) => Some(false),
            ("<>", true) => Some(true),
            _ => None,
        };
        let quantifier = if *all { "ALL" } else { "ANY" };
        match (right, is_in) {
            (QuantifiedOperand::Query(query), Some(true)) if self.has_user_equality() => {
                self.quantified_subquery((symbol, true), left, query, scope)
            }
            (QuantifiedOperand::Query(query), Some(not)) => self.in_subquery(left, query, not, scope),
            (QuantifiedOperand::Query(query), None) => {
                self.quantified_subquery((symbol, *all), left, query, scope)
            }
            (QuantifiedOperand::Array(array), _) => {
                let left = self.expr(left, scope)?;
                // Do not expand the array into one comparison per element if that would evaluate a volatile
                // operand repeatedly.
                let items = match Self::is_written_out(array) && (is_in.is_some() || !left.expr.is_volatile())
                {
                    true => self.elements(array, scope)?.filter(|items| !items.is_empty()),
                    false => None,
                };
                let Some(mut items) = items else {
                    let array = self.expr(array, scope)?;
                    return self.quantified_array(symbol, *all, left, array);
                };
                let domain = TypedExpr::common_domain(&items);
                // Every element is computed, even after a match. The deparser needs the single comparisons.
                if self.notes.is_none() && items[1..].iter().any(|item| item.expr.has_side_effects()) {
                    let array = self.array_of(items, None)?.with_domain(domain);
                    return self.quantified_array(symbol, *all, left, array);
                }
                // Unlike the items of an IN list, the elements take their type from each other and not from the left operand.
                let types: Vec<SqlType> = items.iter().map(|item| item.ty).collect();
                let has_own_equality = |ty: SqlType| matches!(ty.oid, oids::BPCHAR | oids::CITEXT);
                let differs_from_in_list = |element: &SqlType| match element.is_string() {
                    true => left.ty.is_string() && (has_own_equality(*element) || has_own_equality(left.ty)),
                    false => left.ty.oid == oids::FLOAT4 || element.category() == TypeCategory::DateTime,
                };
                let element = common_type(&types).map(SqlType::without_modifier);
                let is_own_type = |element: &SqlType| {
                    differs_from_in_list(element) && element.oid != left.ty.oid && !left.expr.is_volatile()
                };
                let is_mixed = types.iter().any(|ty| ty.oid != types[0].oid);
                let is_explicit = items.iter().any(|item| item.explicit.is_some());
                let explicit = is_explicit.then(|| self.common_collation(&items)).transpose()?;
                if let Some(element) = element.filter(|element| is_mixed || is_own_type(element)) {
                    let collation = types.iter().map(|ty| ty.collation).find(|collation| collation.oid != 0);
                    for item in &mut items {
                        *item = self.coerce(item.clone(), element, Context::Implicit)?;
                        if let Some(collation) = collation.filter(|_| item.ty.collation.oid == 0) {
                            item.ty = item.ty.with_collation(collation);
                        }
                    }
                }
                // An explicit collation of one element is that of the array.
                if let Some(collation) = explicit {
                    let collated = |item| Ok(self.unknown_to_text(item)?.collated(collation));
                    items = items.into_iter().map(collated).collect::<SqlResult<_>>()?;
                }
                items.iter_mut().for_each(|item| item.domain = domain);
                if let Some(not) = is_in.filter(|_| !element.is_some_and(|element| is_own_type(&element))) {
                    return self.in_list(left, items, not);
                }
                let mut parts = Vec::with_capacity(items.len());
                for item in items {
                    let typed = self.implied_comparison(symbol, left.clone(), item)?;
                    parts.push(self.condition(typed, quantifier)?);
                }
                Ok(condition(if *all { Expr::And(parts) } else { Expr::Or(parts) }))
            }
        }
    }

    /// Binds `left op ANY (array)` or `ALL` for an array value that is evaluated at run time.
    fn quantified_array(
        &mut self,
        symbol: &str,
        all: bool,
        left: TypedExpr,
        mut array: TypedExpr,
    ) -> SqlResult<TypedExpr> {
        if array.ty.oid == oids::UNKNOWN {
            let element =
                if left.ty.oid == oids::UNKNOWN { SqlType::TEXT } else { left.ty.without_modifier() };
            array = self.coerce(array, element.array().unwrap_or(SqlType::ANYARRAY), Context::Implicit)?;
            array.domain = left.domain;
        }
        let Some(element) = array.ty.element() else {
            let message = "op ANY/ALL (array) requires array on right side";
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        };
        let domain = self.element_domain(array.domain);
        let left = match left.ty.oid {
            oids::UNKNOWN => {
                self.coerce(left, element.without_modifier(), Context::Implicit)?.with_domain(domain)
            }
            _ => left,
        };
        let one = TypedExpr { expr: Expr::Column(0), ..left.clone() };
        let other =
            TypedExpr { expr: Expr::Column(1), ty: element.without_modifier(), domain, ..array.clone() };
        let test = self.implied_comparison(symbol, one, other)?;
        let test = self.condition(test, "ANY/ALL")?;
        let of = QuantifiedExpr {
            in_list_id: InListId::generate(),
            requires_all: all,
            is_subquery: false,
            left_operand: left.expr,
            array: array.expr,
            comparison: test,
        };
        Ok(condition(Expr::Quantified(Box::new(of))))
    }

    fn is_written_out(array: &ast::Expr) -> bool {
        match &array.kind {
            ExprKind::Array(_) => true,
            ExprKind::Cast { arg, .. } => Self::is_written_out(arg),
            _ => false,
        }
    }

    /// Binds the elements of an array constructor: `ARRAY[a, b]` or `ARRAY[a, b]::text[]`.
    fn elements(&mut self, array: &ast::Expr, scope: &Scope) -> SqlResult<Option<Vec<TypedExpr>>> {
        match &array.kind {
            ExprKind::Array(items) if !items.iter().any(|item| matches!(item.kind, ExprKind::Array(_))) => {
                let subqueries = self.subqueries.len();
                let items = self.exprs(items, scope)?;
                // Items that are arrays are the rows of a multidimensional array, which the caller binds as a whole.
                if items.iter().any(|item| item.ty.is_array()) {
                    self.subqueries.truncate(subqueries);
                    return Ok(None);
                }
                Ok(Some(items))
            }
            ExprKind::Cast { arg, ty } if ty.array_bounds.len() == 1 => {
                let Some(items) = self.elements(arg, scope)? else { return Ok(None) };
                let element = ast::TypeName { array_bounds: Vec::new(), ..(**ty).clone() };
                let of = self.resolve_type_name(&element)?;
                if let Some(array) = of.ty.array() {
                    self.note_in(|notes| {
                        _ = notes.declared.insert(
                            ty.name.at.0,
                            super::ResolvedType { ty: array, user_type: of.user_type.clone() },
                        )
                    });
                }
                let cast = |item| {
                    let typed = self.coerce(item, of.ty, Context::Explicit)?;
                    let declared = of.user_type.as_deref();
                    Ok(self.coerce_to_domain(typed, declared)?.with_domain(ValueDomain::declared(declared)))
                };
                items.into_iter().map(cast).collect::<SqlResult<_>>().map(Some)
            }
            _ => Ok(None),
        }
    }

    /// Binds BETWEEN as comparisons of the value with the bounds. As in PostgreSQL, each comparison runs the
    /// subqueries of its operands, unless no effect can show that.
    fn between<T: Clone>(
        &mut self,
        nodes: [&ast::Expr; 3],
        (symmetric, not): (bool, bool),
        bind: impl Fn(&mut Self, &ast::Expr) -> SqlResult<T>,
        compare: fn(&mut Self, Comparison, T, T) -> SqlResult<TypedExpr>,
    ) -> SqlResult<TypedExpr> {
        let mut shared: [Option<T>; 3] = [None, None, None];
        let mut operand = |binder: &mut Self, n: usize| -> SqlResult<T> {
            if let Some(bound) = &shared[n] {
                return Ok(bound.clone());
            }
            let before = binder.subqueries.len();
            let bound = bind(binder, nodes[n])?;
            let has_effects = binder.subqueries.iter().skip(before).any(|one| one.rel.is_volatile());
            // The deparser needs each node to be annotated once.
            if !has_effects || binder.notes.is_some() {
                shared[n] = Some(bound.clone());
            }
            Ok(bound)
        };
        let ops = if not { [Comparison::Lt, Comparison::Gt] } else { [Comparison::Ge, Comparison::Le] };
        let mut within = |bounds: [usize; 2]| -> SqlResult<Expr> {
            let mut parts = Vec::with_capacity(2);
            for (op, bound) in ops.into_iter().zip(bounds) {
                let (value, bound) = (operand(self, 0)?, operand(self, bound)?);
                let mut part = compare(self, op, value, bound)?;
                part.skip_if_always_null();
                parts.push(part.expr);
            }
            Ok(if not { Expr::Or(parts) } else { Expr::And(parts) })
        };
        let ascending = within([1, 2])?;
        if !symmetric {
            return Ok(condition(ascending));
        }
        let both = vec![ascending, within([2, 1])?];
        Ok(condition(if not { Expr::And(both) } else { Expr::Or(both) }))
    }

    pub(super) fn like_call(
        &mut self,
        text: TypedExpr,
        pattern: TypedExpr,
        escape: Option<TypedExpr>,
        not: bool,
        ignore_case: bool,
    ) -> SqlResult<TypedExpr> {
        if text.ty.oid == oids::BYTEA || pattern.ty.oid == oids::BYTEA {
            let args = [Some(text), Some(pattern), escape].into_iter().flatten().collect();
            let like = self.operator(if ignore_case { "~~*" } else { "~~" }, args)?.expr;
            return Ok(condition(if not { Expr::Not(Box::new(like)) } else { like }));
        }
        let ignore_case = ignore_case || text.ty.oid == oids::CITEXT;
        self.pattern_call(if ignore_case { &ILIKE } else { &LIKE }, (text, pattern, escape), not)
    }

    pub(super) fn regex_call(
        &mut self,
        text: TypedExpr,
        pattern: TypedExpr,
        not: bool,
        ignore_case: bool,
    ) -> SqlResult<TypedExpr> {
        let ignore_case = ignore_case || text.ty.oid == oids::CITEXT;
        self.pattern_call(if ignore_case { &MATCH_ANY_CASE } else { &MATCH }, (text, pattern, None), not)
    }

    fn pattern_call(
        &mut self,
        operator: &'static Function,
        (text, pattern, escape): (TypedExpr, TypedExpr, Option<TypedExpr>),
        not: bool,
    ) -> SqlResult<TypedExpr> {
        if text.ty.is_enum() {
            let symbol = format!("{}{}", if not { "!" } else { "" }, operator.name);
            return Err(self.no_operator(&symbol, text.ty, pattern.ty));
        }
        let collation = self.check_pattern(operator.name, &[&text, &pattern])?;
        // char(n) keeps its padding here, as in PostgreSQL's `bpcharlike`.
        let text = if text.ty.oid == oids::BPCHAR {
            text
        } else {
            self.coerce(text, SqlType::TEXT, Context::Implicit)?
        };
        let mut args = vec![text.expr];
        for arg in [Some(pattern), escape].into_iter().flatten() {
            args.push(self.coerce(arg, SqlType::TEXT, Context::Implicit)?.expr);
        }
        let types = vec![SqlType::TEXT.with_collation(collation); args.len()];
        let call = Call {
            function: operator,
            args,
            arg_types: types,
            result_type: SqlType::BOOL,
            expands_variadic: false,
        };
        let call = Expr::Call(Box::new(call));
        Ok(condition(if not { Expr::Not(Box::new(call)) } else { call }))
    }
}

fn is_row(expr: &ast::Expr) -> bool {
    matches!(expr.kind, ExprKind::Row { .. })
}

fn condition(expr: Expr) -> TypedExpr {
    TypedExpr::new(expr, SqlType::BOOL)
}

/// Returns the name of an unimplemented expression kind, for the error message.
fn unsupported_expression_name(kind: &ExprKind) -> &'static str {
    match kind {
        ExprKind::AllFields(_) => "all fields of a composite value",
        ExprKind::CurrentOf(_) => "WHERE CURRENT OF",
        _ => "this expression",
    }
}

/// Whether values of type `char(n)` meet values of type `citext`. They are compared as `text`, in which trailing spaces count.
pub(crate) fn mixes_bpchar_and_citext(types: &[SqlType]) -> bool {
    [oids::BPCHAR, oids::CITEXT].iter().all(|oid| types.iter().any(|ty| ty.oid == *oid))
}
