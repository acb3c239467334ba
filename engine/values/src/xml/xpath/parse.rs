//! Parses XPath 1.0 expressions by recursive descent.

use super::{Axis, Expr, NodeTest, Operator, Step, invalid};
use crate::{SqlError, SqlResult, sqlstate};

/// The deepest nesting of parentheses, predicates and calls.
const DEPTH_MAX: usize = 50;

/// The binary operators by ascending precedence. Unary minus binds more tightly than all but the last.
const LEVELS: [&[(&str, Operator)]; 7] = [
    &[("or", Operator::Or)],
    &[("and", Operator::And)],
    &[("=", Operator::Equal), ("!=", Operator::NotEqual)],
    &[
        ("<=", Operator::LessOrEqual),
        ("<", Operator::Less),
        (">=", Operator::GreaterOrEqual),
        (">", Operator::Greater),
    ],
    &[("+", Operator::Add), ("-", Operator::Subtract)],
    &[("*", Operator::Multiply), ("div", Operator::Divide), ("mod", Operator::Modulo)],
    &[("|", Operator::Union)],
];

const AXES: [(&str, Axis); 12] = [
    ("ancestor", Axis::Ancestor),
    ("ancestor-or-self", Axis::AncestorOrSelf),
    ("attribute", Axis::Attribute),
    ("child", Axis::Child),
    ("descendant", Axis::Descendant),
    ("descendant-or-self", Axis::DescendantOrSelf),
    ("following", Axis::Following),
    ("following-sibling", Axis::FollowingSibling),
    ("parent", Axis::Parent),
    ("preceding", Axis::Preceding),
    ("preceding-sibling", Axis::PrecedingSibling),
    ("self", Axis::Itself),
];

const NODE_TYPES: [&str; 4] = ["node", "text", "comment", "processing-instruction"];

pub(super) fn expression(text: &str, namespaces: &[(&str, &str)]) -> SqlResult<Expr> {
    let mut parser = Parser { rest: text.trim_start(), namespaces, depth: 0 };
    let expr = parser.nested()?;
    if parser.rest.is_empty() { Ok(expr) } else { Err(parser.unexpected()) }
}

/// The remaining text never starts with white space.
#[derive(Clone, Copy)]
struct Parser<'t> {
    rest: &'t str,
    namespaces: &'t [(&'t str, &'t str)],
    depth: usize,
}

fn step_to(axis: Axis) -> Step {
    Step { axis, test: NodeTest::Any, predicates: Vec::new() }
}

impl<'t> Parser<'t> {
    fn unexpected(&self) -> SqlError {
        match self.rest {
            "" => invalid("The expression ends too early."),
            rest => invalid(format!("Unexpected text at \"{}\".", &rest[..rest.floor_char_boundary(20)])),
        }
    }

    fn take(&mut self, len: usize) -> &'t str {
        sextant_resources::checkpoint();
        let (taken, rest) = self.rest.split_at(len);
        self.rest = rest.trim_start();
        taken
    }

    fn eat(&mut self, token: &str) -> bool {
        self.rest.starts_with(token) && !self.take(token.len()).is_empty()
    }

    fn expect(&mut self, token: &str) -> SqlResult<()> {
        if self.eat(token) { Ok(()) } else { Err(self.unexpected()) }
    }

    /// Reads a name without a prefix.
    fn name(&mut self) -> Option<&'t str> {
        let end =
            self.rest.find(|c: char| !c.is_alphanumeric() && !"._-".contains(c)).unwrap_or(self.rest.len());
        self.rest.starts_with(|c: char| c.is_alphabetic() || c == '_').then(|| self.take(end))
    }

    fn literal(&mut self) -> SqlResult<Option<String>> {
        let Some(quote) = self.rest.chars().next().filter(|c| matches!(c, '"' | '\'')) else {
            return Ok(None);
        };
        let len = self.rest[1..].find(quote).ok_or_else(|| invalid("A string is not terminated."))?;
        Ok(Some(self.take(len + 2)[1..=len].to_owned()))
    }

    fn nested(&mut self) -> SqlResult<Expr> {
        if self.depth == DEPTH_MAX {
            let message = format!("XPath expression is nested more than {DEPTH_MAX} levels deep");
            return Err(SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, message));
        }
        self.depth += 1;
        let expr = self.chain(0)?;
        self.depth -= 1;
        Ok(expr)
    }

    fn chain(&mut self, level: usize) -> SqlResult<Expr> {
        let Some(operators) = LEVELS.get(level) else { return self.path() };
        let mut signs = 0;
        while level + 1 == LEVELS.len() && self.eat("-") {
            signs += 1;
        }
        let (first, mut rest) = (self.chain(level + 1)?, Vec::new());
        while let Some((_, operator)) = operators.iter().find(|(token, _)| self.eat(token)) {
            rest.push((*operator, self.chain(level + 1)?));
        }
        let expr = if rest.is_empty() { first } else { Expr::Chain(Box::new(first), rest) };
        // An even number of signs still converts to a number.
        let negations = if signs == 0 { 0 } else { 2 - signs % 2 };
        Ok((0..negations).fold(expr, |expr, _| Expr::Negated(Box::new(expr))))
    }

    fn path(&mut self) -> SqlResult<Expr> {
        let mut steps = Vec::new();
        let start = match self.primary()? {
            Some(primary) => match self.predicates()? {
                none if none.is_empty() => primary,
                predicates => Expr::Filtered(Box::new(primary), predicates),
            },
            None if self.rest.starts_with('/') => {
                let starts_step = |c: char| c.is_alphabetic() || "_*.@/".contains(c);
                if !self.rest[1..].trim_start().starts_with(starts_step) {
                    self.take(1);
                }
                Expr::Root
            }
            None => {
                steps.push(self.step()?);
                Expr::ContextNode
            }
        };
        loop {
            if self.eat("//") {
                steps.push(step_to(Axis::DescendantOrSelf));
            } else if !self.eat("/") {
                return Ok(if steps.is_empty() { start } else { Expr::Path(Box::new(start), steps) });
            }
            steps.push(self.step()?);
        }
    }

    fn primary(&mut self) -> SqlResult<Option<Expr>> {
        if self.eat("(") {
            let inner = self.nested()?;
            return self.expect(")").map(|()| Some(inner));
        }
        if let Some(text) = self.literal()? {
            return Ok(Some(Expr::Literal(text)));
        }
        let digits = self.rest.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(self.rest.len());
        if let Ok(number) = self.rest[..digits].parse() {
            self.take(digits);
            return Ok(Some(Expr::Number(number)));
        }
        let mut call = *self;
        let Some(name) = call.name().filter(|name| !NODE_TYPES.contains(name) && call.eat("(")) else {
            return Ok(None);
        };
        *self = call;
        let mut args = Vec::new();
        while !self.eat(")") {
            if !args.is_empty() {
                self.expect(",")?;
            }
            args.push(self.nested()?);
        }
        Ok(Some(Expr::Call(name.to_owned(), args)))
    }

    fn step(&mut self) -> SqlResult<Step> {
        if self.eat("..") {
            return Ok(step_to(Axis::Parent));
        }
        if self.eat(".") {
            return Ok(step_to(Axis::Itself));
        }
        let mut named = *self;
        let axis = match named.name().filter(|_| named.eat("::")) {
            Some("namespace") => return Err(SqlError::unsupported("the namespace axis of XPath")),
            Some(name) => {
                let axis = AXES.iter().find(|(own, _)| *own == name).ok_or_else(|| self.unexpected())?.1;
                *self = named;
                axis
            }
            None if self.eat("@") => Axis::Attribute,
            None => Axis::Child,
        };
        Ok(Step { axis, test: self.node_test()?, predicates: self.predicates()? })
    }

    fn node_test(&mut self) -> SqlResult<NodeTest> {
        if self.eat("*") {
            return Ok(NodeTest::AnyName);
        }
        let name = self.name().ok_or_else(|| self.unexpected())?;
        if self.eat("(") {
            let test = match name {
                "node" => NodeTest::Any,
                "text" => NodeTest::Text,
                "comment" => NodeTest::Comment,
                "processing-instruction" => NodeTest::Instruction(self.literal()?),
                _ => return Err(self.unexpected()),
            };
            return self.expect(")").map(|()| test);
        }
        if !self.eat(":") {
            return Ok(NodeTest::Name(None, Some(name.to_owned())));
        }
        let mut known = self.namespaces.iter().rev().chain(&[("xml", roxmltree::NS_XML_URI)]);
        let (_, uri) = known
            .find(|(prefix, _)| *prefix == name)
            .ok_or_else(|| invalid(format!("The namespace prefix \"{name}\" is not defined.")))?;
        let local =
            if self.eat("*") { None } else { Some(self.name().ok_or_else(|| self.unexpected())?.to_owned()) };
        Ok(NodeTest::Name(Some((*uri).to_owned()), local))
    }

    fn predicates(&mut self) -> SqlResult<Vec<Expr>> {
        let mut predicates = Vec::new();
        while self.eat("[") {
            predicates.push(self.nested()?);
            self.expect("]")?;
        }
        Ok(predicates)
    }
}
