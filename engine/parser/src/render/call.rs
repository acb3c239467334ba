//! Renders function calls, including those with special syntax, and window specifications.

use std::fmt::{Display, Formatter, Result};

use super::expr::{Operand, PrimaryExpr, Restricted};
use super::{Clause, Joined, Name, quote_identifier, when};
use crate::ast::{
    Argument, Expr, ExprKind, Frame, FrameBound, FrameExclusion, FrameUnits, FunctionCall, Literal,
    OverClause, SpecialCallSyntax, Window,
};
use crate::grammar::expr::Precedence;
use crate::lexer::keywords::Keyword;

/// Writes an ordinary call, `f(x)`, with its clauses.
pub(super) fn plain(f: &mut Formatter<'_>, call: &FunctionCall) -> Result {
    match call.name.parts.as_slice() {
        // Quote these names, or GROUP BY would read them as CUBE and ROLLUP.
        [name] if matches!(name.as_str(), "cube" | "rollup") => write!(f, "\"{name}\"(")?,
        _ => write!(f, "{}(", call.name)?,
    }
    f.write_str(when(call.star, "*"))?;
    f.write_str(when(call.distinct, "DISTINCT "))?;
    for (place, argument) in call.args.iter().enumerate() {
        f.write_str(when(place > 0, ", "))?;
        f.write_str(when(call.variadic && place + 1 == call.args.len(), "VARIADIC "))?;
        argument.fmt(f)?;
    }
    if !call.order_by.is_empty() {
        write!(f, " ORDER BY {}", Joined(&call.order_by, ", "))?;
    }
    clauses(f, call)
}

/// Writes the closing parenthesis of a call and the clauses that follow it.
pub(super) fn clauses(f: &mut Formatter<'_>, call: &FunctionCall) -> Result {
    f.write_str(")")?;
    if !call.within_group.is_empty() {
        write!(f, " WITHIN GROUP (ORDER BY {})", Joined(&call.within_group, ", "))?;
    }
    if let Some(filter) = &call.filter {
        write!(f, " FILTER (WHERE {filter})")?;
    }
    Clause(" OVER ", &call.over).fmt(f)
}

/// Writes a call in its original special syntax; see [`SpecialCallSyntax`].
pub(super) fn spelled(f: &mut Formatter<'_>, call: &FunctionCall, spelling: SpecialCallSyntax) -> Result {
    let args: Vec<&Expr> = call.args.iter().map(|argument| &argument.value).collect();
    match (spelling, args.as_slice()) {
        (SpecialCallSyntax::AtTimeZone, [zone, time]) => {
            write!(f, "{} AT TIME ZONE ", Operand(time, Precedence::TimeZone))?;
            Operand(zone, Precedence::Collation).fmt(f)
        }
        (SpecialCallSyntax::CollationFor, [arg]) => write!(f, "COLLATION FOR ({arg})"),
        (SpecialCallSyntax::Extract, [field, source]) => write!(f, "EXTRACT({} FROM {source})", Field(field)),
        (SpecialCallSyntax::IsDocument, [arg]) => {
            write!(f, "{} IS DOCUMENT", Operand(arg, Precedence::Comparison))
        }
        (SpecialCallSyntax::IsNotDocument, [arg]) => {
            write!(f, "{} IS NOT DOCUMENT", Operand(arg, Precedence::Comparison))
        }
        (SpecialCallSyntax::IsNormalized | SpecialCallSyntax::IsNotNormalized, [arg, form @ ..]) => {
            let not = when(spelling == SpecialCallSyntax::IsNotNormalized, "NOT ");
            write!(f, "{} IS {not}", Operand(arg, Precedence::Comparison))?;
            form.iter().try_for_each(|form| write!(f, "{} ", Word(form)))?;
            f.write_str("NORMALIZED")
        }
        (SpecialCallSyntax::Normalize, [text]) => write!(f, "NORMALIZE({text})"),
        (SpecialCallSyntax::Normalize, [text, form]) => write!(f, "NORMALIZE({text}, {})", Word(form)),
        (SpecialCallSyntax::Overlaps, [a, b, c, d]) => write!(f, "({a}, {b}) OVERLAPS ({c}, {d})"),
        (SpecialCallSyntax::Overlay, [text, by, from, length @ ..]) => {
            write!(f, "OVERLAY({text} PLACING {by} FROM {from}")?;
            length.iter().try_for_each(|length| write!(f, " FOR {length}"))?;
            f.write_str(")")
        }
        (SpecialCallSyntax::Position, [text, part]) => {
            write!(f, "POSITION({} IN {})", Restricted(part), Restricted(text))
        }
        (SpecialCallSyntax::Substring, [text, from, length @ ..]) => {
            write!(f, "SUBSTRING({text} FROM {from}")?;
            length.iter().try_for_each(|length| write!(f, " FOR {length}"))?;
            f.write_str(")")
        }
        (
            SpecialCallSyntax::TrimBoth | SpecialCallSyntax::TrimLeading | SpecialCallSyntax::TrimTrailing,
            [texts @ .., last],
        ) => {
            let side = match spelling {
                SpecialCallSyntax::TrimLeading => "LEADING",
                SpecialCallSyntax::TrimTrailing => "TRAILING",
                _ => "BOTH",
            };
            match texts {
                [] if spelling == SpecialCallSyntax::TrimBoth => write!(f, "TRIM({last})"),
                [] => write!(f, "TRIM({side} FROM {last})"),
                texts => write!(f, "TRIM({side} {last} FROM {})", Joined(texts, ", ")),
            }
        }
        (SpecialCallSyntax::XmlExists, [path, document]) => {
            write!(f, "XMLEXISTS({} PASSING {})", PrimaryExpr(path), PrimaryExpr(document))
        }
        _ => plain(f, call),
    }
}

/// Renders a string literal as a bare word, such as NFC.
struct Word<'a>(&'a Expr);

impl Display for Word<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match &self.0.kind {
            ExprKind::Literal(Literal::String(word)) => f.write_str(word),
            _ => self.0.fmt(f),
        }
    }
}

/// Renders the field of EXTRACT as a bare word if possible, and otherwise as a string.
struct Field<'a>(&'a Expr);

impl Display for Field<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let ExprKind::Literal(Literal::String(field)) = &self.0.kind else { return self.0.fmt(f) };
        let is_word = match Keyword::find(field) {
            Some(word) => {
                let fields = [
                    Keyword::Year,
                    Keyword::Month,
                    Keyword::Day,
                    Keyword::Hour,
                    Keyword::Minute,
                    Keyword::Second,
                ];
                fields.contains(&word)
            }
            None => true,
        };
        if is_word && quote_identifier(field) == *field { f.write_str(field) } else { self.0.fmt(f) }
    }
}

impl Display for Argument {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match &self.name {
            Some(name) => write!(f, "{} => {}", Name(name), self.value),
            None => self.value.fmt(f),
        }
    }
}

impl Display for OverClause {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            OverClause::Name(name) => Name(name).fmt(f),
            OverClause::Window(window) => window.fmt(f),
        }
    }
}

impl Display for Window {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let mut blank = "";
        f.write_str("(")?;
        if let Some(base) = &self.base {
            // Quote these names, or the parser would read them as the start of a clause.
            let is_clause = matches!(base.as_str(), "groups" | "partition" | "range" | "rows");
            if is_clause { write!(f, "\"{base}\"") } else { Name(base).fmt(f) }?;
            blank = " ";
        }
        if !self.partition_by.is_empty() {
            write!(f, "{blank}PARTITION BY {}", Joined(&self.partition_by, ", "))?;
            blank = " ";
        }
        if !self.order_by.is_empty() {
            write!(f, "{blank}ORDER BY {}", Joined(&self.order_by, ", "))?;
            blank = " ";
        }
        write!(f, "{})", Clause(blank, &self.frame))
    }
}

impl Display for Frame {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(match self.units {
            FrameUnits::Rows => "ROWS",
            FrameUnits::Range => "RANGE",
            FrameUnits::Groups => "GROUPS",
        })?;
        write!(f, " BETWEEN {} AND {}", self.start, self.end)?;
        f.write_str(match self.exclude {
            FrameExclusion::NoOthers => "",
            FrameExclusion::CurrentRow => " EXCLUDE CURRENT ROW",
            FrameExclusion::Group => " EXCLUDE GROUP",
            FrameExclusion::Ties => " EXCLUDE TIES",
        })
    }
}

impl Display for FrameBound {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            FrameBound::UnboundedPreceding => f.write_str("UNBOUNDED PRECEDING"),
            FrameBound::Preceding(offset) => write!(f, "{} PRECEDING", Offset(offset)),
            FrameBound::CurrentRow => f.write_str("CURRENT ROW"),
            FrameBound::Following(offset) => write!(f, "{} FOLLOWING", Offset(offset)),
            FrameBound::UnboundedFollowing => f.write_str("UNBOUNDED FOLLOWING"),
        }
    }
}

/// Renders a frame offset. A column is parenthesized, because it could be named `unbounded`.
struct Offset<'a>(&'a Expr);

impl Display for Offset<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let is_column = matches!(self.0.kind, ExprKind::Column(_));
        if is_column { write!(f, "({})", self.0) } else { PrimaryExpr(self.0).fmt(f) }
    }
}
