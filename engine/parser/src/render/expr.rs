//! Renders expressions as SQL. Parentheses are added where PostgreSQL would otherwise parse a different tree, or where other SQL
//! dialects have a different precedence.

use std::fmt::{Display, Formatter, Result, Write};

use super::{Clause, Joined, Name, Text, when};
use crate::ast::{
    Expr, ExprKind, FunctionCall, InfixOperation, Literal, Operator, PatternOperator, QuantifiedComparison,
    QuantifiedOperand, SpecialCallSyntax, SqlValueFunction, Subscript,
};
use crate::grammar::expr::Precedence;

/// Renders an operand, in parentheses if its precedence is below the given minimum.
pub(super) struct Operand<'a>(pub(super) &'a Expr, pub(super) Precedence);

impl Display for Operand<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let plain = binding(self.0) >= self.1 && !is_read_differently(self.0, self.1);
        if plain { self.0.fmt(f) } else { write!(f, "({})", self.0) }
    }
}

/// Whether other SQL dialects would group this operand differently, as in `-2 ^ 2` and `a = b ~ c`.
fn is_read_differently(expr: &Expr, around: Precedence) -> bool {
    match &expr.kind {
        ExprKind::Infix { rest, .. } => {
            around > Precedence::Not && rest.last().is_some_and(|last| is_match(&last.op))
        }
        _ => around == Precedence::Power && binding(expr) == Precedence::Sign,
    }
}

/// Whether `op` is a pattern-match or schema-qualified operator. These look like comparisons but have the precedence of `||` in
/// PostgreSQL.
fn is_match(op: &Operator) -> bool {
    !op.qualifier.is_empty() || op.symbol.trim_start_matches('!').starts_with('~')
}

/// Renders an expression where the grammar allows operators only inside parentheses (c_expr).
pub(super) struct PrimaryExpr<'a>(pub(super) &'a Expr);

impl Display for PrimaryExpr<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let plain = binding(self.0) == Precedence::Cast && !matches!(self.0.kind, ExprKind::Cast { .. });
        if plain { self.0.fmt(f) } else { write!(f, "({})", self.0) }
    }
}

/// Renders an expression where the grammar allows keyword operators only inside parentheses (b_expr).
pub(super) struct Restricted<'a>(pub(super) &'a Expr);

impl Display for Restricted<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        if is_restricted(self.0) { self.0.fmt(f) } else { write!(f, "({})", self.0) }
    }
}

/// Whether the expression has no keyword operator outside parentheses.
fn is_restricted(expr: &Expr) -> bool {
    match &expr.kind {
        ExprKind::Unary { arg, .. } => is_restricted(arg),
        ExprKind::Infix { first, rest } => {
            is_restricted(first) && rest.iter().all(|next| is_restricted(&next.right))
        }
        _ => binding(expr) >= Precedence::Sign,
    }
}

/// Returns the precedence of the expression's outermost operator, or the highest precedence if it has none.
fn binding(expr: &Expr) -> Precedence {
    match &expr.kind {
        ExprKind::Or(_) => Precedence::Or,
        ExprKind::And(_) => Precedence::And,
        ExprKind::Not(_) => Precedence::Not,
        ExprKind::IsNull { .. } | ExprKind::IsBool { .. } | ExprKind::IsDistinct { .. } => Precedence::Is,
        ExprKind::InList { .. } | ExprKind::InQuery { .. } => Precedence::Pattern,
        ExprKind::Between { .. } | ExprKind::Like { .. } => Precedence::Pattern,
        ExprKind::Quantified(comparison) => operator_binding(&comparison.op),
        ExprKind::Infix { rest, .. } => {
            rest.last().map_or(Precedence::Cast, |last| operator_binding(&last.op))
        }
        ExprKind::Unary { op, .. } if is_sign(op) => Precedence::Sign,
        ExprKind::Unary { .. } => Precedence::Operator,
        ExprKind::Literal(Literal::Integer(number)) if *number < 0 => Precedence::Sign,
        ExprKind::Literal(Literal::Number(number)) if number.starts_with('-') => Precedence::Sign,
        ExprKind::Collate { .. } => Precedence::Collation,
        ExprKind::Call(call) => match call.spelled {
            Some(SpecialCallSyntax::AtTimeZone) => Precedence::TimeZone,
            Some(SpecialCallSyntax::Overlaps) => Precedence::Nothing,
            Some(
                SpecialCallSyntax::IsDocument
                | SpecialCallSyntax::IsNotDocument
                | SpecialCallSyntax::IsNormalized
                | SpecialCallSyntax::IsNotNormalized,
            ) => Precedence::Is,
            _ => Precedence::Cast,
        },
        ExprKind::Default | ExprKind::CurrentOf(_) => Precedence::Nothing,
        _ => Precedence::Cast,
    }
}

/// Returns the next higher precedence. It is the minimum for an operand that needs parentheses at equal
/// precedence, such as `b - c` in `a - (b - c)`.
fn above(binding: Precedence) -> Precedence {
    match binding {
        Precedence::Or => Precedence::And,
        Precedence::And => Precedence::Not,
        Precedence::Not => Precedence::Is,
        Precedence::Is => Precedence::Comparison,
        Precedence::Comparison => Precedence::Pattern,
        Precedence::Pattern => Precedence::Operator,
        Precedence::Operator => Precedence::Sum,
        Precedence::Sum => Precedence::Product,
        Precedence::Product => Precedence::Power,
        Precedence::Power => Precedence::TimeZone,
        Precedence::TimeZone => Precedence::Collation,
        Precedence::Collation => Precedence::Sign,
        _ => Precedence::Cast,
    }
}

/// Returns the precedence of an infix operator.
fn operator_binding(op: &Operator) -> Precedence {
    match op.symbol.as_ref() {
        _ if !op.qualifier.is_empty() => Precedence::Operator,
        "+" | "-" => Precedence::Sum,
        "*" | "/" | "%" => Precedence::Product,
        "^" => Precedence::Power,
        "<" | ">" | "=" | "<=" | ">=" | "<>" => Precedence::Comparison,
        _ => Precedence::Operator,
    }
}

/// Whether a prefix operator is unary `+` or `-`.
fn is_sign(op: &Operator) -> bool {
    op.qualifier.is_empty() && matches!(op.symbol.as_ref(), "+" | "-")
}

impl Display for Expr {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match &self.kind {
            ExprKind::Column(names) => {
                let names: Vec<Name<'_>> = names.iter().map(|name| Name(name)).collect();
                Joined(&names, ".").fmt(f)
            }
            ExprKind::Star(names) => {
                names.iter().try_for_each(|name| write!(f, "{}.", Name(name)))?;
                f.write_char('*')
            }
            ExprKind::Literal(literal) => literal.fmt(f),
            ExprKind::Parameter(number) => write!(f, "${number}"),
            ExprKind::Cast { arg, ty } => write!(f, "{}::{ty}", Operand(arg, Precedence::Cast)),
            ExprKind::Unary { op, arg } => unary(f, op, arg, binding(self)),
            ExprKind::Infix { first, rest } => infix(f, first, rest),
            ExprKind::And(conditions) => conditions_between(f, conditions, " AND ", Precedence::Not),
            ExprKind::Or(conditions) => conditions_between(f, conditions, " OR ", Precedence::And),
            ExprKind::Not(arg) => write!(f, "NOT {}", Operand(arg, Precedence::Not)),
            ExprKind::Call(call) => call.fmt(f),
            ExprKind::Keyword(value) => value.fmt(f),
            ExprKind::Xml(function) => function.fmt(f),
            ExprKind::Json(call) => call.pieces().fmt(f),
            ExprKind::Coalesce(args) => write!(f, "COALESCE({})", Joined(args, ", ")),
            ExprKind::NullIf(left, right) => write!(f, "NULLIF({left}, {right})"),
            ExprKind::Greatest(args) => write!(f, "GREATEST({})", Joined(args, ", ")),
            ExprKind::Least(args) => write!(f, "LEAST({})", Joined(args, ", ")),
            ExprKind::Grouping(args) => write!(f, "GROUPING({})", Joined(args, ", ")),
            ExprKind::Row { fields, explicit } => {
                write!(f, "{}({})", when(*explicit, "ROW"), Joined(fields, ", "))
            }
            ExprKind::Array(elements) => write!(f, "ARRAY[{}]", Joined(elements, ", ")),
            ExprKind::ArrayQuery(query) => write!(f, "ARRAY({query})"),
            ExprKind::Exists(query) => write!(f, "EXISTS ({query})"),
            ExprKind::Subquery(query) => write!(f, "({query})"),
            ExprKind::Subscript { arg, subscripts } => {
                write!(f, "{}{}", Container(arg, true), Joined(subscripts, ""))
            }
            ExprKind::Field { arg, field } => write!(f, "{}.{}", Container(arg, false), Name(field)),
            ExprKind::AllFields(arg) => write!(f, "{}.*", Container(arg, false)),
            ExprKind::Collate { arg, collation } => {
                write!(f, "{} COLLATE {collation}", Operand(arg, Precedence::Collation))
            }
            ExprKind::Default => f.write_str("DEFAULT"),
            ExprKind::CurrentOf(cursor) => write!(f, "CURRENT OF {}", Name(cursor)),
            ExprKind::Case { operand, whens, otherwise } => {
                write!(f, "CASE{}", Clause(" ", operand))?;
                whens.iter().try_for_each(|(when, then)| write!(f, " WHEN {when} THEN {then}"))?;
                write!(f, "{} END", Clause(" ELSE ", otherwise))
            }
            _ => condition(f, &self.kind),
        }
    }
}

/// Writes a prefix operator and its operand. Consecutive prefix operators need no parentheses but do need a space, because `--`
/// starts a comment.
fn unary(f: &mut Formatter<'_>, op: &Operator, arg: &Expr, own: Precedence) -> Result {
    let is_chain = matches!(arg.kind, ExprKind::Unary { .. }) && binding(arg) >= own;
    let blank = when(is_chain || !is_sign(op), " ");
    let asks = match own {
        _ if is_chain => own,
        Precedence::Operator => Precedence::Sign,
        _ => above(own),
    };
    write!(f, "{op}{blank}{}", Operand(arg, asks))
}

/// Writes conditions joined by AND or OR.
fn conditions_between(
    f: &mut Formatter<'_>,
    conditions: &[Expr],
    word: &'static str,
    than: Precedence,
) -> Result {
    let conditions: Vec<Operand<'_>> = conditions.iter().map(|condition| Operand(condition, than)).collect();
    Joined(&conditions, word).fmt(f)
}

/// Writes an IS, IN, BETWEEN, LIKE, ANY or ALL condition.
fn condition(f: &mut Formatter<'_>, kind: &ExprKind) -> Result {
    let not = |negated: &bool| when(*negated, "NOT ");
    match kind {
        ExprKind::IsNull { arg, negated } => {
            write!(f, "{} IS {}NULL", Operand(arg, Precedence::Comparison), not(negated))
        }
        ExprKind::IsBool { arg, value, negated } => {
            let value = value.map_or("UNKNOWN", |value| if value { "TRUE" } else { "FALSE" });
            write!(f, "{} IS {}{value}", Operand(arg, Precedence::Comparison), not(negated))
        }
        ExprKind::IsDistinct { left, right, negated } => {
            let (left, right) =
                (Operand(left, Precedence::Comparison), Operand(right, Precedence::Comparison));
            write!(f, "{left} IS {}DISTINCT FROM {right}", not(negated))
        }
        ExprKind::InList { arg, list, negated } => {
            write!(f, "{} {}IN ({})", Operand(arg, Precedence::Operator), not(negated), Joined(list, ", "))
        }
        ExprKind::InQuery { arg, query, negated } => {
            write!(f, "{} {}IN ({query})", Operand(arg, Precedence::Operator), not(negated))
        }
        ExprKind::Between { arg, low, high, symmetric, negated } => {
            write!(f, "{} {}BETWEEN ", Operand(arg, Precedence::Operator), not(negated))?;
            let symmetric = when(*symmetric, "SYMMETRIC ");
            write!(f, "{symmetric}{} AND {}", Restricted(low), Operand(high, Precedence::Operator))
        }
        ExprKind::Like { matching, arg, pattern, escape, negated } => {
            let word = match matching {
                PatternOperator::Like => "LIKE",
                PatternOperator::ILike => "ILIKE",
                PatternOperator::Similar => "SIMILAR TO",
            };
            let (arg, pattern) = (Operand(arg, Precedence::Operator), Operand(pattern, Precedence::Operator));
            let escape = escape.as_ref().map(|escape| Operand(escape, Precedence::Operator));
            write!(f, "{arg} {}{word} {pattern}{}", not(negated), Clause(" ESCAPE ", &escape))
        }
        ExprKind::Quantified(comparison) => {
            let QuantifiedComparison { left, op, all, right } = comparison.as_ref();
            let operand = Operand(left, above(operator_binding(op)));
            write!(f, "{operand} {op} {} (", if *all { "ALL" } else { "ANY" })?;
            match right {
                QuantifiedOperand::Array(array) => write!(f, "{array})"),
                QuantifiedOperand::Query(query) => write!(f, "{query})"),
            }
        }
        _ => Ok(()),
    }
}

/// Writes a left-to-right chain of operators. The part before a higher-precedence operator is parenthesized.
fn infix(f: &mut Formatter<'_>, first: &Expr, rest: &[InfixOperation]) -> Result {
    let bindings: Vec<Precedence> = rest.iter().map(|operation| operator_binding(&operation.op)).collect();
    let closes = |place: usize| {
        let (before, binding) = (bindings[place - 1], bindings[place]);
        let (op, next) = (&rest[place - 1].op, &rest[place].op);
        before < binding
            || before == binding && (binding == Precedence::Comparison || is_match(op) && !is_match(next))
    };
    (1..rest.len()).filter(|&place| closes(place)).try_for_each(|_| f.write_char('('))?;
    for (place, operation) in rest.iter().enumerate() {
        let binding = bindings[place];
        if place == 0 {
            let exclusive = binding == Precedence::Comparison;
            Operand(first, if exclusive { above(binding) } else { binding }).fmt(f)?;
        } else if closes(place) {
            f.write_char(')')?;
        }
        write!(f, " {} {}", operation.op, Operand(&operation.right, above(binding)))?;
    }
    Ok(())
}

/// Renders the base expression of a subscript or field selection, with parentheses if needed. The flag is true for a subscript.
struct Container<'a>(&'a Expr, bool);

impl Display for Container<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let plain = match self.0.kind {
            ExprKind::Column(_) => self.1,
            ExprKind::Subscript { .. } => !self.1,
            ExprKind::Field { .. } | ExprKind::Parameter(_) | ExprKind::Subquery(_) => true,
            _ => false,
        };
        if plain { self.0.fmt(f) } else { write!(f, "({})", self.0) }
    }
}

impl Display for Subscript {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Subscript::Index(index) => write!(f, "[{index}]"),
            Subscript::Slice(lower, upper) => write!(f, "[{}:{}]", Clause("", lower), Clause("", upper)),
        }
    }
}

impl Display for Literal {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Literal::Integer(number) => number.fmt(f),
            Literal::Number(digits) => f.write_str(digits),
            Literal::String(text) => Text(text).fmt(f),
            Literal::Bits(digits) => write!(f, "B{}", Text(digits)),
            Literal::HexBits(digits) => write!(f, "X{}", Text(digits)),
            Literal::Bool(value) => value.fmt(f),
            Literal::Null => f.write_str("NULL"),
        }
    }
}

impl Display for Operator {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        if self.qualifier.is_empty() {
            return f.write_str(&self.symbol);
        }
        write!(f, "OPERATOR({})", BareOperator(self))
    }
}

/// Renders an operator name without the OPERATOR() wrapper, as DDL uses it: `schema.+`.
pub(super) struct BareOperator<'a>(pub(super) &'a Operator);

impl Display for BareOperator<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        self.0.qualifier.iter().try_for_each(|name| write!(f, "{}.", Name(name)))?;
        f.write_str(&self.0.symbol)
    }
}

impl Display for SqlValueFunction {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let (word, precision) = match self {
            SqlValueFunction::CurrentDate => ("CURRENT_DATE", &None),
            SqlValueFunction::CurrentTime(precision) => ("CURRENT_TIME", precision),
            SqlValueFunction::CurrentTimestamp(precision) => ("CURRENT_TIMESTAMP", precision),
            SqlValueFunction::LocalTime(precision) => ("LOCALTIME", precision),
            SqlValueFunction::LocalTimestamp(precision) => ("LOCALTIMESTAMP", precision),
            SqlValueFunction::CurrentRole => ("CURRENT_ROLE", &None),
            SqlValueFunction::CurrentUser => ("CURRENT_USER", &None),
            SqlValueFunction::SessionUser => ("SESSION_USER", &None),
            SqlValueFunction::User => ("USER", &None),
            SqlValueFunction::CurrentCatalog => ("CURRENT_CATALOG", &None),
            SqlValueFunction::CurrentSchema => ("CURRENT_SCHEMA", &None),
        };
        f.write_str(word)?;
        precision.map_or(Ok(()), |precision| write!(f, "({precision})"))
    }
}

impl Display for FunctionCall {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self.spelled {
            Some(spelling) => super::call::spelled(f, self, spelling),
            None => super::call::plain(f, self),
        }
    }
}
