//! Parses operands that start with a name (columns, function calls and typed constants), and subscripts and field selections.

use super::call::Arguments;
use crate::ast::{Expr, ExprKind, Literal, ObjectName, SourcePosition, Subscript, TypeName};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};
use crate::grammar::types::plain_type;
use crate::lexer::keywords::Category;

impl Parser<'_> {
    /// Parses an operand that starts with a name: `column`, `table.column`, `f(x)` or `type 'x'`.
    pub(super) fn named_operand(&mut self) -> Parse<Expr> {
        let at = self.next_token_position();
        let category = self.keyword().map(K::category);
        if category == Some(Category::TypeOrFunctionName) {
            let name = ObjectName { parts: vec![self.type_function_name()?], at };
            return self.call_or_typed_constant(name);
        }
        let mut parts = vec![self.identifier()?];
        while self.is_sign(Sign::Dot) && !self.is_sign_at(1, Sign::Star) {
            self.advance();
            parts.push(self.column_label()?);
        }
        let callable = parts.len() > 1 || category != Some(Category::ColumnName);
        match self.kind() {
            TokenKind::Sign(Sign::LeftParen) | TokenKind::String if callable => {
                let name = self.qualified_name(parts, at);
                self.call_or_typed_constant(name)
            }
            TokenKind::Sign(Sign::Dot) => self.all_columns(parts, at),
            TokenKind::Sign(Sign::LeftBracket) => {
                self.indirection(Expr { kind: ExprKind::Column(parts), at })
            }
            _ => Ok(Expr { kind: ExprKind::Column(parts), at }),
        }
    }

    /// Parses `table.*`.
    #[inline(never)]
    fn all_columns(&mut self, parts: Vec<String>, at: SourcePosition) -> Parse<Expr> {
        self.expect_sign(Sign::Dot)?;
        self.expect_sign(Sign::Star)?;
        match self.refuse_steps() {
            // If a string or parenthesis follows the invalid name, as it would follow a type or function name, report a plain
            // syntax error.
            Err(_) if self.kind() == TokenKind::String || self.is_sign(Sign::LeftParen) => {
                Err(self.unexpected())
            }
            Err(error) => Err(error),
            Ok(()) => Ok(Expr { kind: ExprKind::Star(parts), at }),
        }
    }

    /// Parses the rest of `f(x)` or `type 'x'` after the name.
    #[inline(never)]
    fn call_or_typed_constant(&mut self, name: ObjectName) -> Parse<Expr> {
        if self.kind() == TokenKind::String {
            return self.typed_constant(plain_type(name));
        }
        let arguments = self.arguments(name)?;
        if self.kind() == TokenKind::String && arguments.may_be_type {
            return self.constant_with_modifiers(arguments);
        }
        self.call_clauses(arguments.call)
    }

    /// Parses the string of `type(modifiers) 'x'`, whose type was first parsed as a function call.
    #[inline(never)]
    fn constant_with_modifiers(&mut self, arguments: Arguments) -> Parse<Expr> {
        let Arguments { call, end_at, .. } = arguments;
        if let Some(argument) = call.args.iter().find(|argument| argument.name.is_some()) {
            return Err(self.error_at("type modifier cannot have parameter name", argument.at));
        }
        if !call.order_by.is_empty() {
            return Err(self.error_at("type modifier cannot have ORDER BY", end_at));
        }
        let modifiers = call.args.into_iter().map(|argument| argument.value).collect();
        self.typed_constant(TypeName { modifiers, ..plain_type(call.name) })
    }

    /// Parses the string after the type `ty` and returns it as a cast to that type.
    #[inline(never)]
    pub(super) fn typed_constant(&mut self, ty: TypeName) -> Parse<Expr> {
        let (at, string_at) = (ty.name.at, self.next_token_position());
        let value = ExprKind::Literal(Literal::String(self.string()?));
        let arg = Box::new(Expr { kind: value, at: string_at });
        Ok(Expr { kind: ExprKind::Cast { arg, ty: Box::new(ty) }, at })
    }

    /// Parses the field selections and subscripts after an operand: `.field`, `.*`, `[1]`, `[1:2]` (opt_indirection).
    #[inline(never)]
    pub(super) fn indirection(&mut self, mut expr: Expr) -> Parse<Expr> {
        let at = expr.at;
        loop {
            if self.is_sign(Sign::LeftBracket) {
                // Only adjacent brackets are dimensions of one array: in `(a[1:3])[2]` the second applies to the slice.
                let mut subscripts = vec![self.subscript()?];
                while self.is_sign(Sign::LeftBracket) {
                    subscripts.push(self.subscript()?);
                }
                let kind = ExprKind::Subscript { arg: Box::new(expr), subscripts };
                expr = Expr { kind, at };
            } else if self.eat_sign(Sign::Dot) {
                if self.eat_sign(Sign::Star) {
                    self.refuse_steps()?;
                    return Ok(Expr { kind: ExprKind::AllFields(Box::new(expr)), at });
                }
                let field = self.column_label()?;
                expr = Expr { kind: ExprKind::Field { arg: Box::new(expr), field }, at };
            } else {
                return Ok(expr);
            }
            self.deepen_subtree()?;
        }
    }

    /// Rejects subscripts and field selections after `.*`. As in PostgreSQL, they are all consumed before the error is reported.
    fn refuse_steps(&mut self) -> Parse<()> {
        let mut refused = false;
        loop {
            if self.is_sign(Sign::LeftBracket) {
                self.subscript()?;
            } else if self.eat_sign(Sign::Dot) {
                if !self.eat_sign(Sign::Star) {
                    self.column_label()?;
                }
            } else if refused {
                return Err(self.error_at_next_token("improper use of \"*\""));
            } else {
                return Ok(());
            }
            refused = true;
        }
    }

    /// Parses a subscript or slice: `[1]`, `[1:2]` or `[:]`.
    pub(crate) fn subscript(&mut self) -> Parse<Subscript> {
        self.expect_sign(Sign::LeftBracket)?;
        let lower = if self.is_sign(Sign::Colon) { None } else { Some(self.expression()?) };
        let subscript = if self.eat_sign(Sign::Colon) {
            let upper = if self.is_sign(Sign::RightBracket) { None } else { Some(self.expression()?) };
            Subscript::Slice(lower, upper)
        } else {
            match lower {
                Some(index) => Subscript::Index(index),
                None => return Err(self.unexpected()),
            }
        };
        self.expect_sign(Sign::RightBracket)?;
        Ok(subscript)
    }
}
