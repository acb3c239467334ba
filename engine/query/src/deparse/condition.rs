//! Converts conditions (IS, IN, BETWEEN, LIKE, ANY) to the form in which PostgreSQL deparses them.

use sextant_parser::ast::{Expr, ExprKind, PatternOperator, QuantifiedOperand, Query};
use sextant_values::SqlType;

use super::Deparser;
use super::term::{Kind, SubLinkKind, Term};

impl Deparser<'_> {
    /// Converts a boolean expression to a [`Term`].
    pub(super) fn condition_term<'q>(&self, expr: &'q Expr, known: SqlType) -> Term<'q> {
        match &expr.kind {
            ExprKind::And(parts) => Term::condition(Kind::And(self.parts(parts, true))),
            ExprKind::Or(parts) => Term::condition(Kind::Or(self.parts(parts, false))),
            ExprKind::Not(arg) => self.term(arg).not(),
            ExprKind::IsNull { arg, negated } => {
                let words = if *negated { "NOT NULL" } else { "NULL" };
                Term::condition(Kind::Is(Box::new(self.term(arg).left_untyped()), words))
            }
            ExprKind::IsBool { arg, value, negated } => {
                let words = match (value, negated) {
                    (Some(true), false) => "TRUE",
                    (Some(true), true) => "NOT TRUE",
                    (Some(false), false) => "FALSE",
                    (Some(false), true) => "NOT FALSE",
                    (None, false) => "UNKNOWN",
                    (None, true) => "NOT UNKNOWN",
                };
                Term::condition(Kind::Is(Box::new(self.term(arg)), words))
            }
            ExprKind::IsDistinct { left, right, negated } => {
                let pair = |(a, b): (Term<'q>, Term<'q>)| {
                    let [a, b] = <[Term<'q>; 2]>::try_from(self.coerce_operands("=", vec![a, b])).ok()?;
                    Some(Term::condition(Kind::Distinct(Box::new((a, b)))))
                };
                let (a, b) = (self.term(left), self.term(right));
                let distinct = match (&a.kind, &b.kind) {
                    (Kind::Row(a), Kind::Row(b)) if a.len() == b.len() => {
                        let pairs = a.iter().cloned().zip(b.iter().cloned());
                        pairs.filter_map(pair).reduce(|a, b| Term::condition(Kind::Or(vec![a, b])))
                    }
                    _ => pair((a, b)),
                };
                let distinct = distinct.unwrap_or_else(|| Term::condition(Kind::Word("false".to_owned())));
                if *negated { distinct.not() } else { distinct }
            }
            ExprKind::InList { arg, list, negated } => self.in_list_term(arg, list, *negated),
            ExprKind::InQuery { arg, query, negated } => {
                let asked = self.compared_with(arg, ("=", "ANY"), query);
                let found = Term::condition(Kind::Query(asked, query));
                if *negated { found.not() } else { found }
            }
            ExprKind::Quantified(of) => {
                let (symbol, quantifier) = (of.op.symbol.to_string(), if of.all { "ALL" } else { "ANY" });
                match &of.right {
                    QuantifiedOperand::Query(query) => {
                        let asked = self.compared_with(&of.left, (&symbol, quantifier), query);
                        Term::condition(Kind::Query(asked, query))
                    }
                    QuantifiedOperand::Array(array) => {
                        let (left, array) = (self.term(&of.left), self.term(array));
                        let element = array.ty.element().unwrap_or(array.ty);
                        let beside = Term::new(Kind::Word(String::new()), element);
                        let (symbol, mut sides) = self.builtin_operator(&symbol, vec![left, beside]);
                        let array = match sides.pop().and_then(|beside| beside.ty.array()) {
                            Some(wanted) => self.converted(array, wanted),
                            None => array,
                        };
                        let left = sides.pop().unwrap_or_else(|| array.clone());
                        Term::condition(Kind::Any(symbol, of.all, Box::new((left, array))))
                    }
                }
            }
            ExprKind::Between { arg, low, high, symmetric, negated } => {
                let (arg, low, high) = (self.term(arg), self.term(low), self.term(high));
                let range = |low: &Term<'q>, high: &Term<'q>| {
                    let (from, to) = if *negated { ("<", ">") } else { (">=", "<=") };
                    let both = vec![
                        self.compared(from, arg.clone(), low.clone()),
                        self.compared(to, arg.clone(), high.clone()),
                    ];
                    Term::condition(if *negated { Kind::Or(both) } else { Kind::And(both) })
                };
                if !*symmetric {
                    return range(&low, &high);
                }
                let both = vec![range(&low, &high), range(&high, &low)];
                Term::condition(if *negated { Kind::And(both) } else { Kind::Or(both) })
            }
            ExprKind::Like { matching, arg, pattern, escape, negated } => {
                let (symbol, function) = match (matching, negated) {
                    (PatternOperator::Like, false) => ("~~", "like_escape"),
                    (PatternOperator::Like, true) => ("!~~", "like_escape"),
                    (PatternOperator::ILike, false) => ("~~*", "like_escape"),
                    (PatternOperator::ILike, true) => ("!~~*", "like_escape"),
                    (PatternOperator::Similar, false) => ("~", "similar_to_escape"),
                    (PatternOperator::Similar, true) => ("!~", "similar_to_escape"),
                };
                let arg = self.term(arg);
                let ty = if arg.ty == SqlType::BYTEA { SqlType::BYTEA } else { SqlType::TEXT };
                let text = |expr: &'q Expr| self.converted(self.term(expr), ty);
                let pattern = match (escape, matching) {
                    (None, PatternOperator::Like | PatternOperator::ILike) => self.term(pattern),
                    (escape, _) => {
                        let args = std::iter::once(text(pattern)).chain(escape.as_ref().map(|one| text(one)));
                        Term::new(Kind::List(function, args.collect()), ty)
                    }
                };
                self.compared(symbol, arg, pattern)
            }
            _ => Term::new(Kind::Word(expr.to_string()), known),
        }
    }

    /// Converts the operands of AND or OR. A first operand that is a parenthesized list with the same operator is flattened.
    fn parts<'q>(&self, parts: &'q [Expr], is_and: bool) -> Vec<Term<'q>> {
        let mut terms = Vec::with_capacity(parts.len());
        for (n, part) in parts.iter().enumerate() {
            let term = self.term(part);
            match term.kind {
                Kind::And(first) if n == 0 && is_and && matches!(part.kind, ExprKind::And(_)) => {
                    terms = first
                }
                Kind::Or(first) if n == 0 && !is_and && matches!(part.kind, ExprKind::Or(_)) => terms = first,
                _ => terms.push(term),
            }
        }
        terms
    }

    /// Converts the left side and the operator of a comparison with a subquery, with one term per row field.
    fn compared_with<'q>(
        &self,
        left: &'q Expr,
        (symbol, quantifier): (&str, &'static str),
        query: &Query,
    ) -> SubLinkKind<'q> {
        let left = match &left.kind {
            ExprKind::Row { fields, .. } => self.fields(fields),
            _ => vec![self.term(left)],
        };
        let symbol = self.sublink_operator(symbol, &left, query);
        SubLinkKind::Compared(left, symbol, Some(quantifier))
    }

    /// Returns the name of the operator that compares values with a subquery. As in PostgreSQL, the first column decides.
    pub(super) fn sublink_operator(&self, symbol: &str, left: &[Term<'_>], query: &Query) -> String {
        match left.first().zip(self.notes.subquery_types.get(&query.at.0)) {
            Some((value, ty)) => {
                self.builtin_operator(symbol, vec![value.clone(), Term::new(Kind::Word(String::new()), *ty)])
                    .0
            }
            None => symbol.to_owned(),
        }
    }

    /// Converts `arg IN (list)`. Items without column references are gathered into `= ANY (array)`, and the others are compared
    /// one by one.
    fn in_list_term<'q>(&self, arg: &'q Expr, list: &'q [Expr], negated: bool) -> Term<'q> {
        let symbol = if negated { "<>" } else { "=" };
        let left = self.term(arg);
        let items: Vec<Term<'q>> = list.iter().map(|item| self.term(item)).collect();
        let is_row = matches!(left.kind, Kind::Row(_));
        let (mut alone, mut array) = (Vec::new(), Vec::new());
        let is_separate = is_row || list.iter().filter(|tree| !looks_at_columns(tree)).count() < 2;
        for (item, tree) in items.into_iter().zip(list) {
            if is_separate || looks_at_columns(tree) { alone.push(item) } else { array.push(item) }
        }
        let mut parts = Vec::new();
        if array.len() > 1 {
            let all: Vec<Term<'q>> = std::iter::once(left.clone()).chain(array.iter().cloned()).collect();
            let types: Vec<SqlType> = all.iter().map(|term| term.ty).collect();
            if let Some(of) = self
                .common_type_of(&all)
                .filter(|of| !of.is_array() && !crate::bind::mixes_bpchar_and_citext(&types))
            {
                let items = array.drain(..).map(|item| self.converted(item, of)).collect();
                let beside = Term::new(Kind::Word(String::new()), of);
                let (shown, mut sides) = self.builtin_operator(symbol, vec![left.clone(), beside]);
                let wanted = sides.pop().map_or(of, |beside| beside.ty);
                let own = of.array().unwrap_or(of);
                let array = self.converted(Term::new(Kind::Array(items), own), wanted.array().unwrap_or(own));
                let left = sides.pop().unwrap_or_else(|| left.clone());
                parts.push(Term::condition(Kind::Any(shown, negated, Box::new((left, array)))));
            }
        }
        for item in array.into_iter().chain(alone) {
            parts.push(match (&left.kind, item.kind) {
                (Kind::Row(fields), Kind::Row(others)) => {
                    let pairs = fields.iter().cloned().zip(others);
                    let pairs = pairs.map(|(left, right)| self.compared(symbol, left, right)).collect();
                    Term::condition(if negated { Kind::Or(pairs) } else { Kind::And(pairs) })
                }
                (_, kind) => self.compared(symbol, left.clone(), Term::new(kind, item.ty)),
            });
        }
        match parts.len() {
            1 => parts.swap_remove(0),
            _ if negated => Term::condition(Kind::And(parts)),
            _ => Term::condition(Kind::Or(parts)),
        }
    }
}

fn looks_at_columns(expr: &Expr) -> bool {
    let mut found = false;
    sextant_parser::walk_expression(&mut expr.clone(), &mut |node| {
        if let sextant_parser::Node::Expr(part) = node {
            found |= matches!(part.kind, ExprKind::Column(_) | ExprKind::Star(_));
        }
    });
    found
}
