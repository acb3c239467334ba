//! Parses DDL for aggregates, operators and casts.

use crate::ast::{
    AggregateParameters, CreateAggregate, CreateCast, CreateOperator, DefinitionOption, FunctionParameter,
    FunctionSignature, OperatorSignature, ParameterMode, SourcePosition, Statement,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};

impl Parser<'_> {
    /// Parses the rest of the statement after CREATE [OR REPLACE] AGGREGATE.
    pub(crate) fn create_aggregate(&mut self, or_replace: bool) -> Parse<Statement> {
        let name = self.function_name()?;
        let is_old = self.is_sign(Sign::LeftParen)
            && matches!(self.kind_at(1), TokenKind::Identifier | TokenKind::QuotedIdentifier)
            && self.is_sign_at(2, Sign::Equal);
        let (parameters, options) = if is_old {
            (AggregateParameters::BaseType, self.old_aggregate_definition()?)
        } else {
            (self.aggregate_parameters()?, self.definition_options()?)
        };
        Ok(Statement::CreateAggregate(Box::new(CreateAggregate { or_replace, name, parameters, options })))
    }

    /// Parses an old-style aggregate definition (old_aggr_definition). Its options include BASETYPE, and their names cannot be
    /// keywords.
    fn old_aggregate_definition(&mut self) -> Parse<Vec<DefinitionOption>> {
        self.parenthesised_list(|p| {
            if !matches!(p.kind(), TokenKind::Identifier | TokenKind::QuotedIdentifier) {
                return Err(p.unexpected());
            }
            let at = p.next_token_position();
            let name = p.identifier()?;
            p.expect_sign(Sign::Equal)?;
            Ok(DefinitionOption { name, value: Some(p.definition_value()?), at })
        })
    }

    /// Parses aggregate parameters: `(*)`, `(a int)` or `(a int ORDER BY b int)` (aggr_args).
    fn aggregate_parameters(&mut self) -> Parse<AggregateParameters> {
        let parameters = self.parenthesised(|p| {
            if p.eat_sign(Sign::Star) {
                return Ok(AggregateParameters::Star);
            }
            let direct = if p.is(K::Order) { Vec::new() } else { p.comma_list(Self::function_parameter)? };
            if !p.eat(K::Order) {
                return Ok(AggregateParameters::List(direct, None));
            }
            p.expect(K::By)?;
            Ok(AggregateParameters::List(direct, Some(p.comma_list(Self::function_parameter)?)))
        })?;
        if let AggregateParameters::List(direct, Some(ordered)) = &parameters {
            self.check_ordered_set(direct, ordered)?;
        }
        Ok(parameters)
    }

    /// Checks that a VARIADIC direct argument is matched by a single VARIADIC argument of the same type after ORDER BY.
    fn check_ordered_set(&self, direct: &[FunctionParameter], ordered: &[FunctionParameter]) -> Parse<()> {
        let Some(last) = direct.last().filter(|last| last.mode == ParameterMode::Variadic) else {
            return Ok(());
        };
        match ordered {
            [one] if one.mode == ParameterMode::Variadic && one.ty == last.ty => Ok(()),
            _ => {
                let at = ordered.first().map_or(SourcePosition::default(), |first| first.ty.name.at);
                let message = "an ordered-set aggregate with a VARIADIC direct argument must have one VARIADIC \
                               aggregated argument of the same data type";
                Err(self.unsupported(message, at))
            }
        }
    }

    /// Parses an aggregate's name with its parameters (aggregate_with_argtypes).
    pub(crate) fn aggregate_signature(&mut self) -> Parse<FunctionSignature> {
        let name = self.function_name()?;
        let parameters = match self.aggregate_parameters()? {
            AggregateParameters::List(mut direct, ordered) => {
                let repeated = direct.last().is_some_and(|last| last.mode == ParameterMode::Variadic);
                direct.extend(ordered.into_iter().flatten().filter(|_| !repeated));
                direct
            }
            _ => Vec::new(),
        };
        Ok(FunctionSignature { name, parameters: Some(parameters) })
    }

    /// Parses the rest of the statement after CREATE OPERATOR.
    pub(crate) fn create_operator(&mut self) -> Parse<Statement> {
        let operator = self.any_operator()?;
        Ok(Statement::CreateOperator(Box::new(CreateOperator {
            operator,
            options: self.definition_options()?,
        })))
    }

    /// Parses an operator with its operand types (operator_with_argtypes).
    pub(crate) fn operator_signature(&mut self) -> Parse<OperatorSignature> {
        let operator = self.any_operator()?;
        self.parenthesised(|p| {
            let left = p.operand_type()?;
            if left.is_some() && p.is_sign(Sign::RightParen) {
                let mut error = p.error_at("missing argument", p.next_token_position());
                error.hint = Some("Use NONE to denote the missing argument of a unary operator.".to_owned());
                return Err(error);
            }
            p.expect_sign(Sign::Comma)?;
            let right = if left.is_none() { Some(p.type_name()?) } else { p.operand_type()? };
            Ok(OperatorSignature { operator, left, right })
        })
    }

    /// Parses an operand type. Returns `None` for NONE.
    fn operand_type(&mut self) -> Parse<Option<crate::ast::TypeName>> {
        if self.eat(K::None) { Ok(None) } else { Ok(Some(self.type_name()?)) }
    }

    /// Parses the rest of the statement after CREATE CAST.
    pub(crate) fn create_cast(&mut self) -> Parse<Statement> {
        let (from, to) = self.cast_types()?;
        let (mut function, mut inout) = (None, false);
        if self.eat(K::Without) {
            self.expect(K::Function)?;
        } else {
            self.expect_plain_keyword(K::With)?;
            inout = self.eat(K::Inout);
            if !inout {
                self.expect(K::Function)?;
                function = Some(self.function_signature()?);
            }
        }
        let context = if !self.eat(K::As) {
            'e'
        } else if self.eat(K::Implicit) {
            'i'
        } else {
            self.expect(K::Assignment)?;
            'a'
        };
        Ok(Statement::CreateCast(Box::new(CreateCast { from, to, function, inout, context })))
    }

    /// Parses the source and target types of a cast: `(a AS b)`.
    pub(crate) fn cast_types(&mut self) -> Parse<(crate::ast::TypeName, crate::ast::TypeName)> {
        self.parenthesised(|p| {
            let from = p.type_name()?;
            p.expect(K::As)?;
            Ok((from, p.type_name()?))
        })
    }
}
