//! Converts expressions to PostgreSQL's analyzed form: BETWEEN becomes two comparisons, IN becomes `= ANY`, and implicit casts
//! become visible. The printed form then parses back to the same expression.

use sextant_catalog::stored_expr::is_derived_collation;
use sextant_catalog::{DeclaredType, RoutineInfo, operators};
use sextant_functions::common_type;
use sextant_parser::Pieces;
use sextant_parser::ast::{
    Expr, ExprKind, FunctionCall, InfixOperation, Literal, Operator, Query, SourcePosition,
    SpecialCallSyntax, Subscript, TypeName,
};
use sextant_values::functions::resolve::{Callable, OverloadError, resolve};
use sextant_values::{Bits, Datum, SqlType, TypeCatalog, oids};

use super::Deparser;
use super::relations::ResolvedName;
use crate::bind::{ResolvedType, mixes_bpchar_and_citext};

/// An analyzed expression and its type.
#[derive(Debug, Clone)]
pub(super) struct Term<'q> {
    pub(super) kind: Kind<'q>,
    pub(super) ty: SqlType,
}

#[derive(Debug, Clone)]
pub(super) enum Kind<'q> {
    /// A column or whole-row reference.
    Named(ResolvedName),
    /// A constant. The flag is true while it is an untyped literal that can still take another type.
    Constant(Datum, bool),
    /// Text that is printed verbatim, such as `CURRENT_DATE`, `$1` or `DEFAULT`.
    Word(String),
    Call(Box<Call<'q>>),
    /// A function call with special SQL syntax, such as `EXTRACT(... FROM ...)`.
    SpecialSyntax(SpecialCallSyntax, Vec<Term<'q>>),
    /// A construct of SQL/JSON or SQL/XML.
    Pieces(Pieces<'q>),
    /// A keyword with an argument list, such as COALESCE or GREATEST.
    List(&'static str, Vec<Term<'q>>),
    /// A call that was written as a field of its argument.
    RowCall(String, Box<Term<'q>>),
    Operator(String, Vec<Term<'q>>),
    /// `left operator ANY (array)`. The flag is true for ALL.
    Any(String, bool, Box<(Term<'q>, Term<'q>)>),
    And(Vec<Term<'q>>),
    Or(Vec<Term<'q>>),
    Not(Box<Term<'q>>),
    /// An `IS` test, with the keywords that follow `IS`.
    Is(Box<Term<'q>>, &'static str),
    Distinct(Box<(Term<'q>, Term<'q>)>),
    Cast(Box<Term<'q>>, CastTarget),
    Collate(Box<Term<'q>>, String),
    Case(Box<Case<'q>>),
    Array(Vec<Term<'q>>),
    Row(Vec<Term<'q>>),
    /// A row comparison, such as `ROW(a, b) < ROW(c, d)`.
    Rows(String, Vec<Term<'q>>, Vec<Term<'q>>),
    Subscript(Box<Term<'q>>, &'q [Subscript]),
    Field(Box<Term<'q>>, String),
    Query(SubLinkKind<'q>, &'q Query),
}

/// The target of a cast.
#[derive(Debug, Clone)]
pub(super) struct CastTarget {
    pub(super) ty: String,
    /// Whether the cast is implicit.
    pub(super) implicit: bool,
    /// Whether a cast function performs the conversion.
    pub(super) by_function: bool,
    pub(super) is_domain: bool,
}

#[derive(Debug, Clone)]
pub(super) struct Case<'q> {
    pub(super) operand: Option<Term<'q>>,
    pub(super) whens: Vec<(Term<'q>, Term<'q>)>,
    pub(super) otherwise: Term<'q>,
}

#[derive(Debug, Clone)]
pub(super) struct Call<'q> {
    pub(super) name: String,
    pub(super) args: Vec<(Option<&'q str>, Term<'q>)>,
    pub(super) variadic: bool,
    /// The original call, which holds the aggregate and window clauses.
    pub(super) source: &'q FunctionCall,
}

/// How an expression uses a subquery.
#[derive(Debug, Clone)]
pub(super) enum SubLinkKind<'q> {
    Value,
    Array,
    Exists,
    /// A comparison with the subquery: the left operands, the operator and the quantifier, which is `None` for a single-row
    /// comparison.
    Compared(Vec<Term<'q>>, String, Option<&'static str>),
}

/// A built-in operator as a candidate for resolution, in which an untyped literal takes the type of the other operand.
struct OperatorCandidate(&'static operators::Operator);

impl Callable for OperatorCandidate {
    fn arg(&self, n: usize) -> Option<SqlType> {
        self.0.arg(n)
    }

    fn takes_count(&self, count: usize) -> bool {
        self.0.takes_count(count)
    }

    fn is_operator(&self) -> bool {
        true
    }

    fn result(&self) -> SqlType {
        self.0.result_type
    }
}

impl<'q> Term<'q> {
    pub(super) fn new(kind: Kind<'q>, ty: SqlType) -> Term<'q> {
        Term { kind, ty }
    }

    pub(super) fn condition(kind: Kind<'q>) -> Term<'q> {
        Term { kind, ty: SqlType::BOOL }
    }

    /// Returns the type used for operator and function resolution, which is `unknown` for an untyped literal.
    pub(super) fn resolution_type(&self) -> SqlType {
        if matches!(self.kind, Kind::Constant(_, true)) { SqlType::UNKNOWN } else { self.ty }
    }

    pub(super) fn not(self) -> Term<'q> {
        Term::condition(Kind::Not(Box::new(self)))
    }

    /// Returns the term for a context in which an untyped literal keeps the type `unknown`.
    pub(super) fn left_untyped(self) -> Term<'q> {
        match self.kind {
            Kind::Constant(Datum::Null, true) => {
                Term::new(Kind::Word("NULL::unknown".to_owned()), SqlType::UNKNOWN)
            }
            Kind::Constant(Datum::Text(_), true) if self.ty.oid == oids::TEXT => {
                Term::new(self.kind, SqlType::UNKNOWN)
            }
            _ => self,
        }
    }

    pub(super) fn is_column(&self) -> bool {
        matches!(self.kind, Kind::Named(_))
    }
}

/// Whether a cast uses a function, rather than text I/O or no conversion at all.
pub(super) fn has_function(from: SqlType, to: SqlType) -> bool {
    let is_text = |ty: SqlType| ty.is_string();
    let is_same = |ty: SqlType| matches!(ty.oid, oids::TEXT | oids::VARCHAR);
    match (is_text(from), is_text(to)) {
        (true, true) => !(is_same(from) && is_same(to)),
        (false, false) => !from.is_array() && !from.is_row(),
        _ => false,
    }
}

impl Deparser<'_> {
    pub(super) fn term<'q>(&self, expr: &'q Expr) -> Term<'q> {
        let ty = self.notes.types.get(&crate::bind::type_key(expr)).copied();
        let known = ty.filter(|ty| ty.oid != oids::UNKNOWN).unwrap_or(SqlType::TEXT);
        match &expr.kind {
            ExprKind::Column(_) if self.is_of_domain => Term::new(Kind::Word("VALUE".to_owned()), known),
            ExprKind::Column(names) | ExprKind::Star(names) => {
                let plain = || {
                    names
                        .iter()
                        .map(|name| sextant_catalog::quote_if_needed(name))
                        .collect::<Vec<_>>()
                        .join(".")
                };
                let word = || self.argument(names, None).unwrap_or_else(plain);
                let named = match &expr.kind {
                    ExprKind::Star(_) => self.named_row(names),
                    _ => self.named(names),
                };
                match named {
                    Some(named) => Term::new(Kind::Named(named), known),
                    None => {
                        self.table_call(names, known).unwrap_or_else(|| Term::new(Kind::Word(word()), known))
                    }
                }
            }
            ExprKind::Literal(literal) => self.literal(literal, expr.at.0),
            ExprKind::Parameter(number) => {
                let named = self.argument(&[], (*number as usize).checked_sub(1));
                Term::new(Kind::Word(named.unwrap_or_else(|| format!("${number}"))), known)
            }
            ExprKind::Default => Term::new(Kind::Word("DEFAULT".to_owned()), known),
            ExprKind::Keyword(value) => Term::new(Kind::Word(value.to_string()), known),
            ExprKind::Cast { arg, ty } => self.cast(arg, ty, known),
            ExprKind::Infix { first, rest } => self.infix(first, rest),
            ExprKind::Unary { op, arg } => {
                let arg = self.term(arg);
                self.operator(op, expr.at, vec![arg], known)
            }
            ExprKind::Call(call) => self.call(call, known),
            ExprKind::Json(call) => Term::new(Kind::Pieces(call.pieces()), known),
            ExprKind::Xml(function) => Term::new(Kind::Pieces(function.pieces()), known),
            ExprKind::Coalesce(args) => self.list("COALESCE", args, known),
            ExprKind::Greatest(args) => self.list("GREATEST", args, known),
            ExprKind::Least(args) => self.list("LEAST", args, known),
            ExprKind::Grouping(args) => {
                Term::new(Kind::List("GROUPING", args.iter().map(|arg| self.term(arg)).collect()), known)
            }
            ExprKind::NullIf(left, right) => {
                let sides = self.coerce_operands("=", vec![self.term(left), self.term(right)]);
                Term::new(Kind::List("NULLIF", sides), known)
            }
            ExprKind::Row { fields, .. } => Term::new(Kind::Row(self.fields(fields)), known),
            ExprKind::Array(items) => {
                let items: Vec<Term<'q>> = items.iter().map(|item| self.term(item)).collect();
                // The array operand of ANY has no recorded type, so derive it from the elements.
                let by_items = || self.common_type_of(&items).and_then(SqlType::array).unwrap_or(known);
                let known = if known.is_array() { known } else { by_items() };
                let of = known.element();
                let items = items.into_iter().map(|item| match of.filter(|_| !item.ty.is_array()) {
                    Some(of) => self.converted(item, of),
                    None => item,
                });
                Term::new(Kind::Array(items.collect()), known)
            }
            ExprKind::ArrayQuery(query) => Term::new(Kind::Query(SubLinkKind::Array, query), known),
            ExprKind::Exists(query) => Term::condition(Kind::Query(SubLinkKind::Exists, query)),
            ExprKind::Subquery(query) => Term::new(Kind::Query(SubLinkKind::Value, query), known),
            ExprKind::Subscript { arg, subscripts } => {
                Term::new(Kind::Subscript(Box::new(self.term(arg)), subscripts), known)
            }
            ExprKind::Field { arg, field } => {
                let row = self.term(arg);
                let is_it = |(at, name, _): &&(u32, String, u32)| *at == arg.at.0 && name == field;
                if let Some((.., of)) = self.notes.selections.iter().find(is_it) {
                    return self.field(row, *of, field, known);
                }
                let called = self.notes.row_calls.iter().find(|(name, ..)| name == field);
                let of = called.map_or(row.ty, |(_, of, _)| SqlType::from_oid_unchecked(*of));
                let row = Term { ty: of, ..row };
                self.row_call(&row, field, known).unwrap_or_else(|| self.field(row, of.oid, field, known))
            }
            ExprKind::Collate { arg, collation } => match self.term(arg) {
                arg if is_derived_collation(collation) || !arg.ty.is_collatable() => arg,
                arg => {
                    let ty = if matches!(arg.kind, Kind::Constant(_, true)) { arg.ty } else { known };
                    Term::new(Kind::Collate(Box::new(arg), self.collation(collation)), ty)
                }
            },
            ExprKind::Case { operand, whens, otherwise } => {
                let operand = operand.as_ref().map(|operand| self.term(operand));
                let result = |value: &'q Expr| self.converted(self.term(value), known);
                let whens = whens.iter().map(|(when, then)| {
                    let when = match &operand {
                        Some(operand) => {
                            let mut sides = self.coerce_operands("=", vec![operand.clone(), self.term(when)]);
                            sides.swap_remove(1)
                        }
                        None => self.term(when),
                    };
                    (when, result(then))
                });
                let whens = whens.collect();
                let null = || Term::new(Kind::Constant(Datum::Null, false), known);
                let otherwise = otherwise.as_ref().map_or_else(null, |value| result(value));
                Term::new(Kind::Case(Box::new(Case { operand, whens, otherwise })), known)
            }
            _ => self.condition_term(expr, known),
        }
    }

    /// Selects a field from a row of type `of`. `name` is the field's name in the stored definition.
    pub(super) fn field<'q>(&self, row: Term<'q>, of: u32, name: &str, ty: SqlType) -> Term<'q> {
        let current = self.notes.renamed_fields.get(&(of, name.to_owned())).map_or(name, String::as_str);
        Term::new(Kind::Field(Box::new(row), current.to_owned()), ty)
    }

    fn literal<'q>(&self, literal: &'q Literal, at: u32) -> Term<'q> {
        let constant = |value: Datum, ty| Term::new(Kind::Constant(value, false), ty);
        let bits = |bits: sextant_values::SqlResult<Bits>| bits.map_or(Datum::Null, Datum::bits);
        match literal {
            Literal::Integer(n) => constant(Datum::Int4(*n), SqlType::INT4),
            Literal::Bool(value) => constant(Datum::Bool(*value), SqlType::BOOL),
            Literal::Bits(digits) => constant(bits(Bits::from_digits(digits)), SqlType::BIT),
            Literal::HexBits(digits) => constant(bits(Bits::from_hex(digits)), SqlType::BIT),
            Literal::Number(digits) => match digits.parse::<i64>() {
                Ok(n) => constant(Datum::Int8(n), SqlType::INT8),
                Err(_) => constant(self.value_of_text(digits, SqlType::NUMERIC), SqlType::NUMERIC),
            },
            Literal::String(_) | Literal::Null => {
                let written = || match literal {
                    Literal::String(text) => Datum::text(text.as_str()),
                    _ => Datum::Null,
                };
                let noted = self.notes.literals.get(&at).cloned();
                let (value, ty) = noted.unwrap_or_else(|| (written(), SqlType::TEXT));
                // A `char(n)` literal is padded only at evaluation, so print it as it was written.
                let value = if ty.oid == oids::BPCHAR { written() } else { value };
                Term::new(Kind::Constant(value, true), ty)
            }
        }
    }

    /// Converts a construct such as COALESCE, whose arguments are all coerced to `ty`.
    fn list<'q>(&self, name: &'static str, args: &'q [Expr], ty: SqlType) -> Term<'q> {
        let args = args.iter().map(|arg| self.converted(self.term(arg), ty)).collect();
        Term::new(Kind::List(name, args), ty)
    }

    /// Converts the fields of ROW or VALUES, expanding `t.*` to all columns.
    pub(super) fn fields<'q>(&self, fields: &'q [Expr]) -> Vec<Term<'q>> {
        let mut terms = Vec::with_capacity(fields.len());
        for field in fields {
            let ExprKind::Star(names) = &field.kind else {
                terms.push(self.term(field));
                continue;
            };
            terms.extend(self.expand_star(names).into_iter().map(|(term, _)| term));
        }
        terms
    }

    /// Expands `*` or `t.*` into column references, each with its name in the stored definition.
    pub(super) fn expand_star<'q>(&self, names: &[String]) -> Vec<(Term<'q>, String)> {
        let table = names.last().map(String::as_str);
        let found = self.levels_for(names);
        let found = found.filter(|(n, _)| table.is_some() || n + 1 == self.levels.len());
        let found = found.filter_map(|(n, level)| Some((n, level.all_columns(table)?))).next();
        let (level, columns) = found.unwrap_or_default();
        let column = |(entry, column, name): (usize, usize, String)| {
            let ty = self.levels[level].entries[entry].columns[column].ty;
            (Term::new(Kind::Named(ResolvedName::Column(level, entry, column)), ty), name)
        };
        columns.into_iter().map(column).collect()
    }

    /// Converts `arg::type`. The cast is omitted if `arg` already has the type, and an untyped literal is parsed directly as that
    /// type.
    fn cast<'q>(&self, arg: &'q Expr, name: &TypeName, known: SqlType) -> Term<'q> {
        let declared = self.notes.declared.get(&name.name.at.0).cloned();
        self.cast_to(arg, &declared.unwrap_or(ResolvedType { ty: known, user_type: None }))
    }

    pub(super) fn cast_to<'q>(&self, arg: &'q Expr, declared: &ResolvedType) -> Term<'q> {
        let to = declared.ty;
        let is_domain = declared.user_type.as_ref().is_some_and(|of| of.domain().is_some());
        let mut term = self.term(arg);
        if to.oid == oids::UNKNOWN {
            return term;
        }
        if let (ExprKind::Array(items), Some(of)) = (&arg.kind, to.element()) {
            let items = items.iter().map(|item| match self.term(item) {
                item if item.ty.is_array() => item,
                item => self.converted(item, of.without_modifier()),
            });
            term = Term::new(Kind::Array(items.collect()), to);
        }
        if let (Kind::Row(fields), Some(shape)) = (&mut term.kind, self.cx.name_resolver.row_shape(to.oid)) {
            let pairs = std::mem::take(fields).into_iter().zip(&shape.fields);
            *fields = pairs.map(|(field, of)| self.converted(field, of.ty)).collect();
            // Fields added to the type after the definition was created are NULL.
            fields.resize_with(shape.fields.len(), || {
                Term::new(Kind::Constant(Datum::Null, false), SqlType::UNKNOWN)
            });
        }
        if matches!(term.kind, Kind::Constant(_, true)) {
            term = self.converted(term, to.without_modifier());
            term.ty = term.ty.without_modifier();
            if let Kind::Constant(value, open) = &mut term.kind {
                *open = false;
                // Parse the literal again without the type modifier, which a separate cast applies. Intervals
                // are exempt, because their modifier affects parsing.
                if let (ExprKind::Literal(Literal::String(text)), true) =
                    (&arg.kind, to.typmod >= 0 && to.oid != oids::INTERVAL)
                {
                    *value = self.value_of_text(text, term.ty);
                }
            }
        }
        if (term.ty.oid, term.ty.typmod) == (to.oid, to.typmod)
            && !is_domain
            && !self.is_of_domain_type(&term)
        {
            return term;
        }
        let by_function = has_function(term.ty, to) || term.ty.oid == to.oid && to.typmod >= 0;
        let is_domain =
            declared.user_type.as_ref().is_some_and(|of| of.domain().is_some() && !of.is_element_of(to));
        let target =
            CastTarget { ty: self.declared_shown(declared), implicit: false, by_function, is_domain };
        Term::new(Kind::Cast(Box::new(term), target), to)
    }

    /// Coerces the argument of a routine to the declared type of its parameter, which may be a domain.
    pub(super) fn passed_as<'q>(&self, term: Term<'q>, parameter: DeclaredType) -> Term<'q> {
        let domain = parameter.domain(self.view);
        let Some(ty) =
            domain.and_then(|_| self.cx.name_resolver.object_name(SqlType::REGTYPE, parameter.oid))
        else {
            return self.converted(term, parameter.ty);
        };
        if self.is_of_domain_type(&term) || matches!(&term.kind, Kind::Cast(_, target) if target.ty == ty) {
            return term;
        }
        let is_domain = domain.is_some_and(|info| info.oid == parameter.oid);
        if !is_domain && term.is_column() {
            return term;
        }
        let target = CastTarget { ty, implicit: true, by_function: false, is_domain };
        Term::new(Kind::Cast(Box::new(self.converted(term, parameter.ty)), target), parameter.ty)
    }

    /// Whether the type of `term` is a domain.
    fn is_of_domain_type(&self, term: &Term<'_>) -> bool {
        match term.kind {
            Kind::Named(ResolvedName::Column(level, entry, column)) => {
                self.levels[level].entries[entry].columns[column].is_domain
            }
            Kind::Cast(_, CastTarget { is_domain, .. }) => is_domain,
            _ => false,
        }
    }

    /// Coerces `term` to the type `to`, adding an implicit cast if needed.
    pub(super) fn converted<'q>(&self, term: Term<'q>, to: SqlType) -> Term<'q> {
        // A domain value needs a cast even to its own base type.
        let is_own = term.ty.oid == to.oid;
        if is_own && !self.is_of_domain_type(&term)
            || to.category() == sextant_values::TypeCategory::Pseudo
            || to.oid == oids::UNKNOWN
        {
            return term;
        }
        if let Kind::Constant(value, true) = &term.kind {
            let value = match value {
                Datum::Null => Datum::Null,
                value => self.value_of_text(&self.value_text(value, term.ty), to),
            };
            return Term::new(Kind::Constant(value, true), to.without_modifier());
        }
        let by_function = !is_own && has_function(term.ty, to);
        let to_text = self.type_shown(to.without_modifier());
        Term::new(
            Kind::Cast(
                Box::new(term),
                CastTarget { ty: to_text, implicit: true, by_function, is_domain: false },
            ),
            to,
        )
    }

    fn infix<'q>(&self, first: &'q Expr, rest: &'q [InfixOperation]) -> Term<'q> {
        let mut left = self.term(first);
        for InfixOperation { op, at, right } in rest {
            let ty = self.notes.types.get(&(at.0, 0)).copied().unwrap_or(SqlType::BOOL);
            left = match (&left.kind, &right.kind) {
                (Kind::Row(fields), ExprKind::Row { fields: others, .. }) => {
                    let others = self.fields(others);
                    self.rows(&op.symbol, fields.clone(), others)
                }
                (Kind::Row(fields), ExprKind::Subquery(query)) => {
                    let asked = SubLinkKind::Compared(
                        fields.clone(),
                        self.sublink_operator(&op.symbol, fields, query),
                        None,
                    );
                    Term::condition(Kind::Query(asked, query))
                }
                _ => self.operator(op, *at, vec![left, self.term(right)], ty),
            };
        }
        left
    }

    /// Converts a row comparison. `=` and `<>` are expanded into comparisons of the fields.
    fn rows<'q>(&self, symbol: &str, left: Vec<Term<'q>>, right: Vec<Term<'q>>) -> Term<'q> {
        let pair = |(left, right)| self.compared(symbol, left, right);
        match symbol {
            "=" => Term::condition(Kind::And(left.into_iter().zip(right).map(pair).collect())),
            "<>" => Term::condition(Kind::Or(left.into_iter().zip(right).map(pair).collect())),
            _ => {
                let (names, pairs): (Vec<_>, Vec<_>) = left
                    .into_iter()
                    .zip(right)
                    .map(|(left, right)| self.builtin_operator(symbol, vec![left, right]))
                    .unzip();
                let (left, right) = pairs
                    .into_iter()
                    .filter_map(|sides| <[Term<'q>; 2]>::try_from(sides).ok())
                    .map(|[left, right]| (left, right))
                    .unzip();
                // As in PostgreSQL, the operator of the first fields stands for all.
                Term::condition(Kind::Rows(names.into_iter().next().unwrap_or_default(), left, right))
            }
        }
    }

    /// Builds the comparison `left symbol right`.
    pub(super) fn compared<'q>(&self, symbol: &str, left: Term<'q>, right: Term<'q>) -> Term<'q> {
        let (shown, sides) = self.builtin_operator(symbol, vec![left, right]);
        Term::condition(Kind::Operator(shown, sides))
    }

    fn operator<'q>(&self, op: &Operator, at: SourcePosition, sides: Vec<Term<'q>>, ty: SqlType) -> Term<'q> {
        match self.notes.routines.get(&at.0).and_then(|oid| self.view.routine(*oid)) {
            Some(operator) => self.user_operator(operator, sides, ty),
            None => {
                let (shown, sides) = self.builtin_operator(&op.symbol, sides);
                Term::new(Kind::Operator(shown, sides), ty)
            }
        }
    }

    /// Builds the use of a user-defined operator, qualified if the search path does not find it.
    pub(super) fn user_operator<'q>(
        &self,
        operator: &RoutineInfo,
        sides: Vec<Term<'q>>,
        ty: SqlType,
    ) -> Term<'q> {
        let shown = self.cx.name_resolver.object_name(SqlType::REGOPERATOR, operator.oid).unwrap_or_default();
        let shown = shown.split('(').next().unwrap_or_default();
        let symbol = if shown.contains('.') { format!("OPERATOR({shown})") } else { shown.to_owned() };
        let sides =
            sides.into_iter().zip(operator.inputs()).map(|(side, input)| self.passed_as(side, input.of));
        Term::new(Kind::Operator(symbol, sides.collect()), ty)
    }

    /// Coerces the operands to the parameter types of the built-in operator that they resolve to.
    pub(super) fn coerce_operands<'q>(&self, symbol: &str, sides: Vec<Term<'q>>) -> Vec<Term<'q>> {
        self.builtin_operator(symbol, sides).1
    }

    /// Resolves a built-in operator. Returns its name, qualified if the search path does not find it, and the coerced operands.
    pub(super) fn builtin_operator<'q>(&self, symbol: &str, sides: Vec<Term<'q>>) -> (String, Vec<Term<'q>>) {
        let mut given = types(&sides);
        if mixes_bpchar_and_citext(&given) {
            given.fill(SqlType::TEXT);
        }
        let named = operators::all().iter().chain(operators::extension_operators());
        let (known, mut others): (Vec<_>, Vec<_>) = named
            .filter(|operator| operator.symbol == symbol)
            .map(OperatorCandidate)
            .partition(|candidate| candidate.0.may_apply_to(&given));
        // As in the binder, a literal takes the type of an extension only if no other operator fits.
        others.retain(|candidate| candidate.0.extension.is_some_and(|of| of.definition().is_some()));
        let chosen = match resolve(&known, &given) {
            Err(OverloadError::None) if given.iter().any(|ty| ty.oid == oids::UNKNOWN) => {
                resolve(&others, &given).ok()
            }
            chosen => chosen.ok(),
        };

        let extension = match (&chosen, &known[..]) {
            (Some(chosen), _) => chosen.function.0.extension,
            (None, [only]) => only.0.extension,
            (None, _) => None,
        };
        let shown = match self.cx.name_resolver.extension_qualifier(extension) {
            Some(schema) => format!("OPERATOR({schema}.{symbol})"),
            None => symbol.to_owned(),
        };
        let Some(chosen) = chosen else { return (shown, sides) };
        (shown, sides.into_iter().zip(chosen.types).map(|(side, ty)| self.converted(side, ty)).collect())
    }

    /// Returns the common type of several terms.
    pub(super) fn common_type_of(&self, terms: &[Term<'_>]) -> Option<SqlType> {
        common_type(&types(terms)).map(SqlType::without_modifier)
    }
}

pub(super) fn types(terms: &[Term<'_>]) -> Vec<SqlType> {
    terms.iter().map(Term::resolution_type).collect()
}
