//! The jsonpath parser, which builds a syntax tree from tokens.

use super::lexer::{Kind, Token, error, tokens};
use super::{Accessor, Expr, JsonPath, Method, Operator, Pattern};
use crate::json::Node;
use crate::regular::{self, Flags};
use crate::{Comparison, Numeric, SqlError, SqlResult, sqlstate};

/// The maximum nesting depth of parentheses, filters and subscripts.
const NESTED_MAX: usize = 200;
/// The maximum number of unary and binary arithmetic operators in a path. Chains of `&&` and `||` have no limit.
const OPERATORS_MAX: usize = 1000;
/// The maximum number of accessors in a path. Evaluation recurses once for each.
const ACCESSORS_MAX: usize = 10_000;

impl JsonPath {
    /// Parses a jsonpath literal.
    pub(crate) fn parse(text: &str) -> SqlResult<JsonPath> {
        let mut parser = Parser { tokens: tokens(text)?, at: 0, nested: 0, operators: 0, accessors: 0 };
        if parser.tokens.len() == 1 {
            return Err(SqlError::invalid_text("jsonpath", text));
        }
        let strict = parser.word("strict");
        if !strict {
            parser.word("lax");
        }
        let root = parser.condition_or_expr()?;
        if parser.peek().kind != Kind::End {
            return Err(parser.unexpected());
        }
        check(&root, false, false)?;
        Ok(JsonPath { strict, root })
    }
}

struct Parser<'t> {
    tokens: Vec<Token<'t>>,
    at: usize,
    nested: usize,
    operators: usize,
    accessors: usize,
}

fn too_complex(what: &str, max: usize) -> SqlError {
    let detail = format!("A jsonpath can have at most {max} {what}.");
    SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, "stack depth limit exceeded").detail(detail)
}

impl Parser<'_> {
    fn peek(&self) -> &Token<'_> {
        // The last token is `End`, and the cursor is clamped to it.
        &self.tokens[self.at.min(self.tokens.len() - 1)]
    }

    fn unexpected(&self) -> SqlError {
        error("syntax error", self.peek().shown)
    }

    fn next(&mut self) -> Kind {
        sextant_resources::checkpoint();
        let kind = self.peek().kind.clone();
        self.at += 1;
        kind
    }

    /// Consumes the symbol if it comes next.
    fn symbol(&mut self, symbol: &str) -> bool {
        let is_it = matches!(self.peek().kind, Kind::Symbol(own) if own == symbol);
        self.at += usize::from(is_it);
        is_it
    }

    fn expect(&mut self, symbol: &str) -> SqlResult<()> {
        if self.symbol(symbol) { Ok(()) } else { Err(self.unexpected()) }
    }

    fn is_word(&self, word: &str) -> bool {
        matches!(&self.peek().kind, Kind::Word(own) if own.eq_ignore_ascii_case(word))
    }

    /// Consumes the keyword if it comes next.
    fn word(&mut self, word: &str) -> bool {
        let is_it = self.is_word(word);
        self.at += usize::from(is_it);
        is_it
    }

    fn is_condition(&self, expr: Expr) -> SqlResult<Expr> {
        if expr.is_condition() { Ok(expr) } else { Err(self.unexpected()) }
    }

    fn is_expr(&self, expr: Expr) -> SqlResult<Expr> {
        if expr.is_condition() { Err(self.unexpected()) } else { Ok(expr) }
    }

    /// Counts one more operator against the limit, because each one deepens the tree.
    fn operator(&mut self) -> SqlResult<()> {
        self.operators += 1;
        if self.operators > OPERATORS_MAX {
            return Err(too_complex("arithmetic operators", OPERATORS_MAX));
        }
        Ok(())
    }

    fn nested<T>(&mut self, read: impl FnOnce(&mut Self) -> SqlResult<T>) -> SqlResult<T> {
        self.nested += 1;
        if self.nested > NESTED_MAX {
            return Err(too_complex("levels of nested parentheses", NESTED_MAX));
        }
        let inner = read(self);
        self.nested -= 1;
        inner
    }

    fn condition(&mut self) -> SqlResult<Expr> {
        let read = self.condition_or_expr()?;
        self.is_condition(read)
    }

    fn expr(&mut self) -> SqlResult<Expr> {
        let read = self.sum()?;
        self.is_expr(read)
    }

    fn condition_or_expr(&mut self) -> SqlResult<Expr> {
        self.joined("||", Self::conjunction, Expr::Or)
    }

    fn conjunction(&mut self) -> SqlResult<Expr> {
        self.joined("&&", Self::comparison, Expr::And)
    }

    fn joined(
        &mut self,
        symbol: &str,
        read: fn(&mut Self) -> SqlResult<Expr>,
        join: fn(Vec<Expr>) -> Expr,
    ) -> SqlResult<Expr> {
        let first = read(self)?;
        if !matches!(self.peek().kind, Kind::Symbol(own) if own == symbol) {
            return Ok(first);
        }
        let mut all = vec![self.is_condition(first)?];
        while self.symbol(symbol) {
            let next = read(self)?;
            all.push(self.is_condition(next)?);
        }
        Ok(join(all))
    }

    fn comparison(&mut self) -> SqlResult<Expr> {
        if self.symbol("!") {
            let is_open = matches!(self.peek().kind, Kind::Symbol("("));
            let of = if is_open { self.parenthesized()? } else { self.exists()? };
            return self.is_condition(of).map(|of| Expr::Not(Box::new(of)));
        }
        let left = self.sum()?;
        let op = match self.peek().kind {
            Kind::Symbol("==") => Some(Comparison::Eq),
            Kind::Symbol("!=" | "<>") => Some(Comparison::Ne),
            Kind::Symbol("<") => Some(Comparison::Lt),
            Kind::Symbol("<=") => Some(Comparison::Le),
            Kind::Symbol(">") => Some(Comparison::Gt),
            Kind::Symbol(">=") => Some(Comparison::Ge),
            _ => None,
        };
        if left.is_condition() {
            return Ok(left);
        }
        if let Some(op) = op {
            self.at += 1;
            let right = self.expr()?;
            return Ok(Expr::Compare(op, Box::new((left, right))));
        }
        if self.word("starts") {
            if !self.word("with") {
                return Err(self.unexpected());
            }
            let start = match self.peek().kind {
                Kind::String(_) | Kind::Variable(_) => self.primary()?,
                _ => return Err(self.unexpected()),
            };
            return Ok(Expr::StartsWith(Box::new((left, start))));
        }
        if self.word("like_regex") {
            let text = self.string()?;
            let flags = if self.word("flag") { self.string()? } else { String::new() };
            return Ok(Expr::LikeRegex(Box::new(left), pattern(text, &flags)?));
        }
        Ok(left)
    }

    fn string(&mut self) -> SqlResult<String> {
        if !matches!(self.peek().kind, Kind::String(_)) {
            return Err(self.unexpected());
        }
        match self.next() {
            Kind::String(text) => Ok(text),
            _ => Ok(String::new()),
        }
    }

    fn sum(&mut self) -> SqlResult<Expr> {
        let operators = [("+", Operator::Add), ("-", Operator::Subtract)];
        self.chain(&operators, Self::product)
    }

    fn product(&mut self) -> SqlResult<Expr> {
        let operators = [("*", Operator::Multiply), ("/", Operator::Divide), ("%", Operator::Remainder)];
        self.chain(&operators, Self::signed)
    }

    fn chain(
        &mut self,
        operators: &[(&str, Operator)],
        read: fn(&mut Self) -> SqlResult<Expr>,
    ) -> SqlResult<Expr> {
        let mut left = read(self)?;
        loop {
            if left.is_condition() {
                return Ok(left);
            }
            let Some((_, op)) = operators.iter().find(|(symbol, _)| self.symbol(symbol)) else {
                return Ok(left);
            };
            self.operator()?;
            let right = read(self)?;
            left = Expr::Arithmetic(*op, Box::new((left, self.is_expr(right)?)));
        }
    }

    fn signed(&mut self) -> SqlResult<Expr> {
        let is_minus = match self.peek().kind {
            Kind::Symbol("-") => true,
            Kind::Symbol("+") => false,
            _ => return self.path(),
        };
        self.at += 1;
        self.operator()?;
        let of = self.signed()?;
        // Fold the sign into a numeric literal.
        if let Expr::Literal(json) = &of
            && let crate::json::Json::Number(n) = json.root()
        {
            let n = n.numeric();
            return Ok(Expr::Literal(Node::Number(if is_minus { n.neg() } else { n }).encode()?));
        }
        Ok(Expr::Sign(is_minus, Box::new(self.is_expr(of)?)))
    }

    fn path(&mut self) -> SqlResult<Expr> {
        let start = if matches!(self.peek().kind, Kind::Symbol("(")) {
            let inner = self.parenthesized()?;
            if inner.is_condition() && self.word("is") {
                return if self.word("unknown") {
                    Ok(Expr::IsUnknown(Box::new(inner)))
                } else {
                    Err(self.unexpected())
                };
            }
            inner
        } else if self.is_word("exists") {
            return self.exists();
        } else {
            self.primary()?
        };
        let mut steps = Vec::new();
        while let Some(step) = self.accessor()? {
            self.accessors += 1;
            if self.accessors > ACCESSORS_MAX {
                return Err(too_complex("accessors", ACCESSORS_MAX));
            }
            steps.push(step);
        }
        Ok(match start {
            start if steps.is_empty() => start,
            // Parentheses around a path prefix have no effect, so merge the accessor lists.
            Expr::Path(start, mut first) => {
                first.append(&mut steps);
                Expr::Path(start, first)
            }
            start => Expr::Path(Box::new(start), steps),
        })
    }

    fn parenthesized(&mut self) -> SqlResult<Expr> {
        self.expect("(")?;
        let inner = self.nested(Self::condition_or_expr)?;
        self.expect(")")?;
        Ok(inner)
    }

    fn exists(&mut self) -> SqlResult<Expr> {
        if !self.word("exists") {
            return Err(self.unexpected());
        }
        self.expect("(")?;
        let of = self.nested(Self::expr)?;
        self.expect(")")?;
        Ok(Expr::Exists(Box::new(of)))
    }

    fn primary(&mut self) -> SqlResult<Expr> {
        let literal = |node: Node<'_>| node.encode().map(Expr::Literal);
        let expr = match self.peek().kind.clone() {
            Kind::Symbol("$") => Expr::Root,
            Kind::Symbol("@") => Expr::Current,
            Kind::Variable(name) => Expr::Variable(name),
            Kind::String(text) => literal(Node::String(text.into()))?,
            Kind::Number(digits) => literal(Node::Number(Numeric::parse(&digits)?))?,
            Kind::Word(word) => match word.as_str() {
                "null" => literal(Node::Null)?,
                "true" => literal(Node::Bool(true))?,
                "false" => literal(Node::Bool(false))?,
                word if word.eq_ignore_ascii_case("last") => Expr::Last,
                _ => return Err(self.unexpected()),
            },
            _ => return Err(self.unexpected()),
        };
        self.at += 1;
        Ok(expr)
    }

    fn accessor(&mut self) -> SqlResult<Option<Accessor>> {
        if self.symbol("[") {
            return self.nested(Self::subscripts).map(Some);
        }
        if self.symbol("?") {
            self.expect("(")?;
            let condition = self.nested(Self::condition)?;
            self.expect(")")?;
            return Ok(Some(Accessor::Filter(condition)));
        }
        if !self.symbol(".") {
            return Ok(None);
        }
        if self.symbol("*") {
            return Ok(Some(Accessor::AnyKey));
        }
        if self.symbol("**") {
            return self.levels().map(Some);
        }
        let name = match self.peek().kind.clone() {
            Kind::String(name) => {
                self.at += 1;
                return Ok(Some(Accessor::Key(name)));
            }
            Kind::Word(name) => name,
            _ => return Err(self.unexpected()),
        };
        self.at += 1;
        if !matches!(self.peek().kind, Kind::Symbol("(")) {
            return Ok(Some(Accessor::Key(name)));
        }
        if name.eq_ignore_ascii_case("datetime") {
            self.at += 1;
            let template = if self.symbol(")") { None } else { Some(self.string()?) };
            if template.is_some() {
                self.expect(")")?;
            }
            return Ok(Some(Accessor::Datetime(template)));
        }
        if let Some(conversion) = super::conversion::Conversion::named(&name) {
            self.at += 1;
            return Ok(Some(Accessor::Convert(
                conversion,
                self.conversion_arguments(conversion.most_arguments())?,
            )));
        }
        let method = Method::ALL.into_iter().find(|method| method.name().eq_ignore_ascii_case(&name));
        let method = method.ok_or_else(|| self.unexpected())?;
        self.at += 1;
        self.expect(")")?;
        Ok(Some(Accessor::Method(method)))
    }

    /// Parses up to `most` integers and the closing parenthesis.
    fn conversion_arguments(&mut self, most: usize) -> SqlResult<Vec<i32>> {
        let mut arguments = Vec::new();
        while !self.symbol(")") {
            if arguments.len() == most || !arguments.is_empty() && !self.symbol(",") {
                return Err(self.unexpected());
            }
            // Only a scale can be negative.
            let is_negative = most > 1 && !self.symbol("+") && self.symbol("-");
            let Kind::Number(digits) = &self.peek().kind else { return Err(self.unexpected()) };
            let number: i32 = digits.parse().map_err(|_| self.unexpected())?;
            arguments.push(if is_negative { -number } else { number });
            self.at += 1;
        }
        Ok(arguments)
    }

    fn subscripts(&mut self) -> SqlResult<Accessor> {
        if self.symbol("*") {
            self.expect("]")?;
            return Ok(Accessor::AnyElement);
        }
        let mut all = Vec::new();
        loop {
            let from = self.expr()?;
            let to = if self.word("to") { Some(self.expr()?) } else { None };
            all.push((from, to));
            if !self.symbol(",") {
                self.expect("]")?;
                return Ok(Accessor::Elements(all));
            }
        }
    }

    /// Parses the optional level range after `.**`, such as `{1 to last}`.
    fn levels(&mut self) -> SqlResult<Accessor> {
        if !self.symbol("{") {
            return Ok(Accessor::Any(Some(0), None));
        }
        let from = self.level()?;
        let to = if self.word("to") { self.level()? } else { from };
        self.expect("}")?;
        Ok(Accessor::Any(from, to))
    }

    fn level(&mut self) -> SqlResult<Option<u32>> {
        if self.word("last") {
            return Ok(None);
        }
        let level = match &self.peek().kind {
            Kind::Number(digits) => digits.parse().map_err(|_| self.unexpected())?,
            _ => return Err(self.unexpected()),
        };
        self.at += 1;
        Ok(Some(level))
    }
}

/// Compiles a `like_regex` pattern with XQuery flags: `.` matches a newline only with the flag `s`.
fn pattern(text: String, flags: &str) -> SqlResult<Pattern> {
    if let Some(unknown) = flags.chars().find(|flag| !"ismxq".contains(*flag)) {
        let detail = format!("Unrecognized flag character \"{unknown}\" in LIKE_REGEX predicate.");
        return Err(SqlError::syntax("invalid input syntax for type jsonpath").detail(detail));
    }
    let has = |flag: char| flags.contains(flag);
    if has('x') && !has('q') {
        let message = "XQuery \"x\" flag (expanded regular expressions) is not implemented";
        return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
    }
    // Translate to PostgreSQL's newline flags, which control whether `.` matches a newline and whether `^` and `$` match at line
    // boundaries.
    let lines = match (has('s'), has('m')) {
        (true, true) => 'w',
        (true, false) => 's',
        (false, true) => 'n',
        (false, false) => 'p',
    };
    let letters: String = "iq".chars().filter(|flag| has(*flag)).chain([lines]).collect();
    let regex = regular::compile(&text, Flags::default().with(&letters)?)?;
    let flags = "ismxq".chars().filter(|flag| flags.contains(*flag)).collect();
    Ok(Pattern { text, flags, regex })
}

/// Checks that `@` appears only in filters and `last` only in subscripts.
fn check(expr: &Expr, in_filter: bool, in_subscript: bool) -> SqlResult<()> {
    let inner = |expr: &Expr| check(expr, in_filter, in_subscript);
    match expr {
        Expr::Current if !in_filter => Err(SqlError::syntax("@ is not allowed in root expressions")),
        Expr::Last if !in_subscript => Err(SqlError::syntax("LAST is allowed only in array subscripts")),
        Expr::Root | Expr::Current | Expr::Last | Expr::Variable(_) | Expr::Literal(_) => Ok(()),
        Expr::Sign(_, of)
        | Expr::Not(of)
        | Expr::IsUnknown(of)
        | Expr::Exists(of)
        | Expr::LikeRegex(of, _) => inner(of),
        Expr::Arithmetic(_, pair) | Expr::Compare(_, pair) | Expr::StartsWith(pair) => {
            inner(&pair.0)?;
            inner(&pair.1)
        }
        Expr::And(all) | Expr::Or(all) => all.iter().try_for_each(inner),
        Expr::Path(start, steps) => {
            inner(start)?;
            steps.iter().try_for_each(|step| match step {
                Accessor::Filter(condition) => check(condition, true, in_subscript),
                Accessor::Elements(all) => all.iter().try_for_each(|(from, to)| {
                    check(from, in_filter, true)?;
                    to.iter().try_for_each(|to| check(to, in_filter, true))
                }),
                _ => Ok(()),
            })
        }
    }
}
