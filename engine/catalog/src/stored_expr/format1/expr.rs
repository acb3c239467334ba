//! Parses expressions stored in format 1.
//!
//! | precedence | operators |
//! | --- | --- |
//! | 140 | `::` |
//! | 120 | COLLATE |
//! | 100 | `^` |
//! | 90 | `*` `/` `%` |
//! | 80 | `+` `-` |
//! | 70 | `\|\|` `&` `\|` `#` |
//! | 60 | BETWEEN, IN, LIKE, ILIKE, OPERATOR() |
//! | 50 | comparisons, `~` and related operators |
//! | 40 | IS |
//! | 30 | NOT |
//! | 20, 10 | AND, OR |
//!
//! The operand of a unary `+` or `-` includes operators with a precedence above 90. That of `@` or `|/` includes those above 80.

use sextant_parser::ast::{
    Argument, Expr, ExprKind, FunctionCall, InfixOperation, Literal, ObjectName, Operator, PatternOperator,
    QuantifiedComparison, QuantifiedOperand, SourcePosition, SpecialCallSyntax, TypeName,
};

use super::tokens::Token;
use super::{Read, Reader};

fn node(kind: ExprKind) -> Expr {
    Expr { kind, at: SourcePosition(0) }
}

fn boxed(kind: ExprKind) -> Box<Expr> {
    Box::new(node(kind))
}

fn operator(symbol: &str) -> Operator {
    let symbol = match symbol {
        "!=" => "<>",
        "==" => "=",
        other => other,
    };
    Operator { qualifier: Vec::new(), symbol: symbol.to_owned().into() }
}

fn call(name: &[&str], args: Vec<Expr>, spelled: Option<SpecialCallSyntax>) -> FunctionCall {
    let parts = name.iter().map(|part| (*part).to_owned()).collect();
    FunctionCall {
        name: ObjectName { parts, at: SourcePosition(0) },
        args: args.into_iter().map(|value| Argument { name: None, value, at: SourcePosition(0) }).collect(),
        star: false,
        variadic: false,
        distinct: false,
        order_by: Vec::new(),
        within_group: Vec::new(),
        filter: None,
        over: None,
        spelled,
    }
}

fn spelled(name: &str, args: Vec<Expr>, spelling: SpecialCallSyntax) -> Expr {
    node(ExprKind::Call(Box::new(call(&["pg_catalog", name], args, Some(spelling)))))
}

/// Appends an infix operation to the expression's chain of operations.
fn infix(mut left: Expr, op: Operator, right: Expr) -> Expr {
    let operation = InfixOperation { op, at: SourcePosition(0), right };
    if let ExprKind::Infix { rest, .. } = &mut left.kind {
        rest.push(operation);
        return left;
    }
    node(ExprKind::Infix { first: Box::new(left), rest: vec![operation] })
}

impl Reader {
    /// Parses an operand and all following operators with a precedence above `before`.
    pub(super) fn expression(&mut self, before: u8) -> Read<Expr> {
        let mut left = self.operand()?;
        while let Some(binding) = self.binding().filter(|binding| *binding > before) {
            left = self.operation(left, binding)?;
        }
        Some(left)
    }

    fn binding(&self) -> Option<u8> {
        let is_pattern = |word: &str| ["IN", "BETWEEN", "LIKE", "ILIKE"].contains(&word);
        Some(match self.token(0)? {
            Token::Sign(sign) => match *sign {
                "::" => 140,
                "^" => 100,
                "*" | "/" | "%" => 90,
                "+" | "-" => 80,
                "||" | "&" | "|" | "#" => 70,
                "=" | "==" | "<>" | "!=" | "<" | "<=" | ">" | ">=" => 50,
                "~" | "~*" | "!~" | "!~*" | "~~" | "~~*" | "!~~" | "!~~*" => 50,
                _ => return None,
            },
            Token::Word(word) => match word.to_ascii_uppercase().as_str() {
                "COLLATE" => 120,
                "OPERATOR" => 60,
                "NOT" => match self.token(1)? {
                    Token::Word(next) if is_pattern(&next.to_ascii_uppercase()) => 60,
                    _ => return None,
                },
                word if is_pattern(word) => 60,
                "IS" => 40,
                "AND" => 20,
                "OR" => 10,
                _ => return None,
            },
            _ => return None,
        })
    }

    fn operation(&mut self, left: Expr, binding: u8) -> Read<Expr> {
        let arg = Box::new(left);
        if self.eat_sign("::") {
            return Some(node(ExprKind::Cast { arg, ty: Box::new(self.type_name()?) }));
        }
        if let Some(Token::Sign(sign)) = self.token(0) {
            let op = operator(sign);
            self.next += 1;
            return self.infix_or_quantified(*arg, op, binding);
        }
        if self.eat("COLLATE") {
            let collation = ObjectName { parts: self.names()?, at: SourcePosition(0) };
            return Some(node(ExprKind::Collate { arg, collation }));
        }
        if self.eat("OPERATOR") {
            let mut names = self.parenthesised(|r| {
                let mut names = Vec::new();
                while let Some(Token::Word(_) | Token::Name(_)) = r.token(0) {
                    names.push(r.name()?);
                    r.expect_sign(".")?;
                }
                let Some(Token::Sign(sign)) = r.token(0).cloned() else { return None };
                r.next += 1;
                Some((names, operator(sign)))
            })?;
            names.1.qualifier = names.0;
            return self.infix_or_quantified(*arg, names.1, binding);
        }
        if self.eat("IS") {
            return self.is_condition(arg);
        }
        for (word, is_and) in [("AND", true), ("OR", false)] {
            if self.eat(word) {
                let right = self.expression(binding)?;
                let mut conditions = match arg.kind {
                    ExprKind::And(conditions) if is_and => conditions,
                    ExprKind::Or(conditions) if !is_and => conditions,
                    _ => vec![*arg],
                };
                conditions.push(right);
                return Some(node(if is_and { ExprKind::And(conditions) } else { ExprKind::Or(conditions) }));
            }
        }
        let negated = self.eat("NOT");
        if self.eat("IN") {
            return self.parenthesised(|r| {
                Some(node(if r.is_query() {
                    ExprKind::InQuery { arg, query: Box::new(r.query()?), negated }
                } else {
                    ExprKind::InList { arg, list: r.list(|r| r.expression(0))?, negated }
                }))
            });
        }
        if self.eat("BETWEEN") {
            let low = Box::new(self.expression(60)?);
            self.expect("AND")?;
            let high = Box::new(self.expression(60)?);
            return Some(node(ExprKind::Between { arg, low, high, symmetric: false, negated }));
        }
        let matching = if self.eat("ILIKE") { PatternOperator::ILike } else { PatternOperator::Like };
        if matching == PatternOperator::Like {
            self.expect("LIKE")?;
        }
        let pattern = Box::new(self.expression(60)?);
        let escape = if self.eat("ESCAPE") { Some(Box::new(self.expression(60)?)) } else { None };
        Some(node(ExprKind::Like { matching, arg, pattern, escape, negated }))
    }

    fn infix_or_quantified(&mut self, left: Expr, op: Operator, binding: u8) -> Read<Expr> {
        let all = self.is("ALL");
        let quantified = (all || self.is("ANY") || self.is("SOME")) && self.is_sign_at(1, "(");
        if !quantified {
            return Some(infix(left, op, self.expression(binding)?));
        }
        self.next += 1;
        let right = QuantifiedOperand::Query(Box::new(self.parenthesised(Self::query)?));
        Some(node(ExprKind::Quantified(Box::new(QuantifiedComparison { left, op, all, right }))))
    }

    /// Parses the condition after IS.
    fn is_condition(&mut self, arg: Box<Expr>) -> Read<Expr> {
        let negated = self.eat("NOT");
        Some(node(if self.eat("NULL") {
            ExprKind::IsNull { arg, negated }
        } else if self.eat("DISTINCT FROM") {
            ExprKind::IsDistinct { left: arg, right: Box::new(self.expression(40)?), negated }
        } else if self.eat("UNKNOWN") {
            // Format 1 allowed IS UNKNOWN on values of any type.
            ExprKind::IsNull { arg, negated }
        } else {
            let value = self.eat("TRUE");
            if !value {
                self.expect("FALSE")?;
            }
            ExprKind::IsBool { arg, value: Some(value), negated }
        }))
    }

    fn operand(&mut self) -> Read<Expr> {
        match self.token(0)?.clone() {
            Token::Literal(text) | Token::Number(text) => {
                self.next += 1;
                sextant_parser::parse_expression(&text).ok()
            }
            Token::Sign("(") => self.parenthesised(|r| {
                if r.is_query() {
                    return Some(node(ExprKind::Subquery(Box::new(r.query()?))));
                }
                r.expression(0)
            }),
            Token::Sign(sign @ ("-" | "+" | "@" | "|/")) => {
                self.next += 1;
                let arg = self.expression(if matches!(sign, "-" | "+") { 90 } else { 80 })?;
                Some(prefixed(sign, arg))
            }
            Token::Sign(_) => None,
            Token::Name(_) => self.named(),
            Token::Word(word) => self.word(&word.to_ascii_uppercase()),
        }
    }

    /// Parses an operand that begins with a keyword or an unquoted name.
    fn word(&mut self, word: &str) -> Read<Expr> {
        if let Some(constant) = self.typed_constant() {
            return Some(constant);
        }
        let opens = self.is_sign_at(1, "(");
        match word {
            "TRUE" | "FALSE" | "NULL" => {
                self.next += 1;
                let literal = if word == "NULL" { Literal::Null } else { Literal::Bool(word == "TRUE") };
                Some(node(ExprKind::Literal(literal)))
            }
            "NOT" => {
                self.next += 1;
                Some(node(ExprKind::Not(Box::new(self.expression(30)?))))
            }
            "CASE" => self.case(),
            "EXISTS" if opens => {
                self.next += 1;
                Some(node(ExprKind::Exists(Box::new(self.parenthesised(Self::query)?))))
            }
            "CURRENT_TIMESTAMP" | "LOCALTIMESTAMP" | "CURRENT_DATE" | "CURRENT_USER" | "CURRENT_ROLE"
            | "SESSION_USER" | "USER" | "CURRENT_CATALOG" | "CURRENT_SCHEMA"
                if !opens && !self.is_sign_at(1, ".") =>
            {
                self.next += 1;
                sextant_parser::parse_expression(word).ok()
            }
            "CAST" | "EXTRACT" | "POSITION" | "SUBSTRING" | "SUBSTR" | "TRIM" if opens => {
                self.next += 1;
                self.parenthesised(|r| r.special(word))
            }
            _ => self.named(),
        }
    }

    /// Parses the arguments of a function with special syntax, such as CAST or EXTRACT.
    fn special(&mut self, word: &str) -> Read<Expr> {
        match word {
            "CAST" => {
                let arg = Box::new(self.expression(0)?);
                self.expect("AS")?;
                Some(node(ExprKind::Cast { arg, ty: Box::new(self.type_name()?) }))
            }
            "EXTRACT" => {
                let field = node(ExprKind::Literal(Literal::String(self.name()?)));
                self.expect("FROM")?;
                Some(spelled("extract", vec![field, self.expression(0)?], SpecialCallSyntax::Extract))
            }
            "POSITION" => {
                let sought = self.expression(60)?;
                self.expect("IN")?;
                Some(spelled("position", vec![self.expression(0)?, sought], SpecialCallSyntax::Position))
            }
            "TRIM" => self.trim(),
            _ => {
                let mut args = vec![self.expression(0)?];
                let one = node(ExprKind::Literal(Literal::Integer(1)));
                if self.eat("FROM") || self.eat_sign(",") {
                    args.push(self.expression(0)?);
                }
                if self.eat("FOR") || self.eat_sign(",") {
                    if args.len() == 1 {
                        args.push(one);
                    }
                    args.push(self.expression(0)?);
                }
                Some(node(ExprKind::Call(Box::new(call(&["substring"], args, None)))))
            }
        }
    }

    fn trim(&mut self) -> Read<Expr> {
        let (name, spelling) = match () {
            () if self.eat("LEADING") => ("ltrim", SpecialCallSyntax::TrimLeading),
            () if self.eat("TRAILING") => ("rtrim", SpecialCallSyntax::TrimTrailing),
            () => {
                self.eat("BOTH");
                ("btrim", SpecialCallSyntax::TrimBoth)
            }
        };
        let mut args = vec![self.expression(0)?];
        if self.eat("FROM") {
            args.insert(0, self.expression(0)?);
        } else if self.eat_sign(",") {
            args.extend(self.list(|r| r.expression(0))?);
        }
        Some(spelled(name, args, spelling))
    }

    fn case(&mut self) -> Read<Expr> {
        self.expect("CASE")?;
        let operand = if self.is("WHEN") { None } else { Some(Box::new(self.expression(0)?)) };
        let mut whens = Vec::new();
        while self.eat("WHEN") {
            let condition = self.expression(0)?;
            self.expect("THEN")?;
            whens.push((condition, self.expression(0)?));
        }
        let otherwise = if self.eat("ELSE") { Some(Box::new(self.expression(0)?)) } else { None };
        self.expect("END")?;
        Some(node(ExprKind::Case { operand, whens, otherwise }))
    }

    /// Parses a column reference or a function call.
    fn named(&mut self) -> Read<Expr> {
        let names = self.names()?;
        if !self.is_sign("(") {
            return Some(node(ExprKind::Column(names)));
        }
        let call = self.call(&names)?;
        let plain = call.filter.is_none() && !call.distinct && !call.star;
        let values = |call: FunctionCall| call.args.into_iter().map(|arg| arg.value).collect::<Vec<_>>();
        Some(node(match (&names[..], plain) {
            ([name], true) if name == "coalesce" => ExprKind::Coalesce(values(call)),
            ([name], true) if name == "greatest" => ExprKind::Greatest(values(call)),
            ([name], true) if name == "least" => ExprKind::Least(values(call)),
            ([name], true) if name == "nullif" => {
                let [a, b] = <[Expr; 2]>::try_from(values(call)).ok()?;
                ExprKind::NullIf(Box::new(a), Box::new(b))
            }
            _ => ExprKind::Call(Box::new(call)),
        }))
    }

    /// Parses `(args) FILTER (WHERE condition)` after a function name.
    pub(super) fn call(&mut self, names: &[String]) -> Read<FunctionCall> {
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let mut call = call(&names, Vec::new(), None);
        self.parenthesised(|r| {
            call.star = r.eat_sign("*");
            if call.star || r.is_sign(")") {
                return Some(());
            }
            call.distinct = r.eat("DISTINCT");
            let argument =
                |r: &mut Self| Some(Argument { name: None, value: r.expression(0)?, at: SourcePosition(0) });
            call.args = r.list(argument)?;
            Some(())
        })?;
        if self.eat("FILTER") {
            call.filter = Some(self.parenthesised(|r| {
                r.expect("WHERE")?;
                r.expression(0)
            })?);
        }
        Some(call)
    }

    /// Parses a typed literal such as `DATE '2026-01-01'` or `TIMESTAMP WITH TIME ZONE '...'`.
    fn typed_constant(&mut self) -> Read<Expr> {
        let start = self.next;
        let constant = self.type_name().and_then(|ty| match self.token(0) {
            Some(Token::Literal(text)) => {
                let arg = Box::new(sextant_parser::parse_expression(text).ok()?);
                Some(node(ExprKind::Cast { arg, ty: Box::new(ty) }))
            }
            _ => None,
        });
        self.next = if constant.is_some() { self.next + 1 } else { start };
        constant
    }

    fn type_name(&mut self) -> Read<TypeName> {
        const SEVERAL: [(&str, &str); 4] = [
            ("DOUBLE PRECISION", "double precision"),
            ("CHARACTER VARYING", "varchar"),
            ("CHAR VARYING", "varchar"),
            ("DOUBLE", "double precision"),
        ];
        let mut text = match SEVERAL.into_iter().find(|(words, _)| self.eat(words)) {
            Some((_, name)) => name.to_owned(),
            None => match self.token(0)? {
                Token::Word(word) if word.is_ascii() && !self.is_sign_at(1, ".") => {
                    let word = word.clone();
                    self.next += 1;
                    word
                }
                _ => {
                    let names = self.names()?;
                    let quoted = names.iter().map(|name| format!("\"{}\"", name.replace('"', "\"\"")));
                    quoted.collect::<Vec<_>>().join(".")
                }
            },
        };
        if self.is_sign("(") {
            let numbers = self.parenthesised(|r| {
                r.list(|r| match r.token(0)?.clone() {
                    Token::Number(number) => {
                        r.next += 1;
                        // A length may be followed by its unit.
                        let _ = r.eat("CHARACTERS") || r.eat("OCTETS");
                        Some(number)
                    }
                    _ => None,
                })
            })?;
            text.push_str(&format!("({})", numbers.join(", ")));
        }
        for zone in ["WITH TIME ZONE", "WITHOUT TIME ZONE"] {
            if self.eat(zone) {
                text.push_str(&format!(" {zone}"));
            }
        }
        let mut types = sextant_parser::parse_types(&text).ok()?;
        if types.len() == 1 { types.pop() } else { None }
    }
}

/// Applies a prefix operator. A minus sign is folded into a numeric literal.
fn prefixed(sign: &str, mut arg: Expr) -> Expr {
    match &mut arg.kind {
        ExprKind::Literal(Literal::Integer(value)) if sign == "-" => {
            *value = value.wrapping_neg();
            arg
        }
        ExprKind::Literal(Literal::Number(digits)) if sign == "-" => {
            *digits = match digits.strip_prefix('-') {
                Some(positive) => positive.to_owned(),
                None => format!("-{digits}"),
            };
            arg
        }
        _ => *boxed(ExprKind::Unary { op: operator(sign), arg: Box::new(arg) }),
    }
}
