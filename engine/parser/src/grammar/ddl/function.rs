//! Parses CREATE FUNCTION, CREATE PROCEDURE, ALTER FUNCTION and function signatures.

use crate::ast::{
    AlterFunction, ColumnDeclaration, CreateFunction, FunctionBody, FunctionOption, FunctionParameter,
    FunctionResult, FunctionSignature, ObjectKind, ParameterMode, Statement,
};
use crate::error::{SyntaxError, SyntaxErrorCode};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};
use crate::lexer::keywords::Category;

impl Parser<'_> {
    /// Parses the rest of the statement after CREATE [OR REPLACE] FUNCTION, PROCEDURE.
    pub(crate) fn create_function(&mut self, or_replace: bool, procedure: bool) -> Parse<Statement> {
        let name = self.function_name()?;
        let parameters = self.function_parameters(true)?;
        let returns = if !procedure && self.is(K::Returns) && !self.is_at(1, K::Null) {
            self.advance();
            Some(self.function_result()?)
        } else {
            None
        };
        let mut options = Vec::new();
        while let Some(option) = self.create_function_option()? {
            options.push(option);
        }
        let body = self.function_body()?;
        let gives_out = |p: &FunctionParameter| matches!(p.mode, ParameterMode::Out | ParameterMode::InOut);
        if matches!(returns, Some(FunctionResult::Table(_))) && parameters.iter().any(gives_out) {
            let message = "OUT and INOUT arguments aren't allowed in TABLE functions";
            return Err(SyntaxError::new(message, SyntaxErrorCode::Syntax));
        }
        Ok(Statement::CreateFunction(Box::new(CreateFunction {
            procedure,
            or_replace,
            name,
            parameters,
            returns,
            options,
            body,
        })))
    }

    /// Parses the result type after RETURNS.
    fn function_result(&mut self) -> Parse<FunctionResult> {
        if !self.eat(K::Table) {
            return Ok(FunctionResult::Type(self.function_type()?));
        }
        let columns = self.parenthesised_list(|p| {
            let name = p.type_function_name()?;
            Ok(ColumnDeclaration { name, ty: p.function_type()?, collation: None })
        })?;
        Ok(FunctionResult::Table(columns))
    }

    /// Parses a possibly empty parameter list such as `(a int, OUT b text DEFAULT 'x')`.
    fn function_parameters(&mut self, defaults: bool) -> Parse<Vec<FunctionParameter>> {
        self.parenthesised(|p| {
            if p.is_sign(Sign::RightParen) {
                return Ok(Vec::new());
            }
            p.comma_list(|p| {
                let mut parameter = p.function_parameter()?;
                if defaults && (p.eat(K::Default) || p.eat_sign(Sign::Equal)) {
                    parameter.default = Some(p.expression()?);
                }
                Ok(parameter)
            })
        })
    }

    /// Parses `[IN | OUT | INOUT | VARIADIC] [name] type`. The mode and name may be in either order (func_arg).
    pub(crate) fn function_parameter(&mut self) -> Parse<FunctionParameter> {
        let mode = self.parameter_mode();
        let name =
            if self.is_parameter_name(mode.is_none()) { Some(self.type_function_name()?) } else { None };
        let mode = if name.is_some() { mode.or_else(|| self.parameter_mode()) } else { mode };
        let ty = self.function_type()?;
        Ok(FunctionParameter { mode: mode.unwrap_or(ParameterMode::In), name, ty, default: None })
    }

    /// Parses a parameter mode, if present.
    fn parameter_mode(&mut self) -> Option<ParameterMode> {
        if self.eat(K::In) {
            return Some(if self.eat(K::Out) { ParameterMode::InOut } else { ParameterMode::In });
        }
        for (word, mode) in [
            (K::Out, ParameterMode::Out),
            (K::Inout, ParameterMode::InOut),
            (K::Variadic, ParameterMode::Variadic),
        ] {
            if self.eat(word) {
                return Some(mode);
            }
        }
        None
    }

    /// Whether the next word is a parameter name, which is the case if a type or mode follows it.
    fn is_parameter_name(&self, mode_may_follow: bool) -> bool {
        let is_name =
            |word: K| matches!(word.category(), Category::Unreserved | Category::TypeOrFunctionName);
        if !self.is_name_of(0, is_name) {
            return false;
        }
        match self.keyword_at(1) {
            Some(K::In | K::Out | K::Inout | K::Variadic) => mode_may_follow,
            Some(word) => is_name(word) || word == K::Setof || begins_type(word),
            None => matches!(self.kind_at(1), TokenKind::Identifier | TokenKind::QuotedIdentifier),
        }
    }

    /// Parses an option of CREATE FUNCTION, if present (createfunc_opt_item).
    fn create_function_option(&mut self) -> Parse<Option<FunctionOption>> {
        if self.eat(K::As) {
            let mut strings = vec![self.string()?];
            if self.eat_sign(Sign::Comma) {
                strings.push(self.string()?);
            }
            return Ok(Some(FunctionOption::As(strings)));
        }
        if self.eat(K::Language) {
            return Ok(Some(FunctionOption::Language(self.word_or_string()?)));
        }
        if self.eat(K::Transform) {
            let types = self.comma_list(|p| {
                p.expect_all(&[K::For, K::Type])?;
                p.type_name()
            })?;
            return Ok(Some(FunctionOption::Transform(types)));
        }
        if self.eat(K::Window) {
            return Ok(Some(FunctionOption::Window));
        }
        self.function_option()
    }

    /// Parses an option common to CREATE FUNCTION and ALTER FUNCTION, if present (common_func_opt_item).
    fn function_option(&mut self) -> Parse<Option<FunctionOption>> {
        let Some(word) = self.keyword() else { return Ok(None) };
        if !matches!(
            word,
            K::Called
                | K::Cost
                | K::External
                | K::Immutable
                | K::Leakproof
                | K::Not
                | K::Parallel
                | K::Reset
                | K::Returns
                | K::Rows
                | K::Security
                | K::Set
                | K::Stable
                | K::Strict
                | K::Support
                | K::Volatile
        ) {
            return Ok(None);
        }
        self.advance();
        Ok(Some(match word {
            K::Called | K::Returns => {
                let strict = word == K::Returns;
                if strict {
                    self.expect(K::Null)?;
                }
                self.expect_all(&[K::On, K::Null, K::Input])?;
                FunctionOption::Strict(strict)
            }
            K::Strict => FunctionOption::Strict(true),
            K::Immutable => FunctionOption::Immutable,
            K::Stable => FunctionOption::Stable,
            K::Volatile => FunctionOption::Volatile,
            K::External | K::Security => {
                if word == K::External {
                    self.expect(K::Security)?;
                }
                let definer = self.eat(K::Definer);
                if !definer {
                    self.expect(K::Invoker)?;
                }
                FunctionOption::SecurityDefiner(definer)
            }
            K::Leakproof => FunctionOption::Leakproof(true),
            K::Not => {
                self.expect(K::Leakproof)?;
                FunctionOption::Leakproof(false)
            }
            K::Cost => FunctionOption::Cost(self.signed_number()?),
            K::Rows => FunctionOption::Rows(self.signed_number()?),
            K::Support => FunctionOption::Support(self.object_name()?),
            K::Parallel => FunctionOption::Parallel(self.identifier()?),
            K::Set => FunctionOption::Set(self.set_variable()?),
            _ => self.reset_variable()?.map_or(FunctionOption::ResetAll, FunctionOption::Set),
        }))
    }

    /// Parses an SQL-standard body, `RETURN value` or `BEGIN ATOMIC ... END`, if present (opt_routine_body).
    fn function_body(&mut self) -> Parse<Option<FunctionBody>> {
        if self.eat(K::Return) {
            return Ok(Some(FunctionBody::Return(self.expression()?)));
        }
        if !self.eat(K::Begin) {
            return Ok(None);
        }
        self.expect(K::Atomic)?;
        let mut statements = Vec::new();
        loop {
            while self.eat_sign(Sign::Semicolon) {}
            if self.eat(K::End) {
                return Ok(Some(FunctionBody::Atomic(statements)));
            }
            statements.push(if self.eat(K::Return) {
                Statement::Return(Box::new(self.expression()?))
            } else {
                self.nested(Self::statement)?
            });
            if !self.is_sign(Sign::Semicolon) {
                return Err(self.unexpected());
            }
        }
    }

    /// Parses a function name with an optional parameter list (function_with_argtypes).
    pub(crate) fn function_signature(&mut self) -> Parse<FunctionSignature> {
        let category = self.keyword().map(K::category);
        let name = if category == Some(Category::TypeOrFunctionName) {
            self.function_name()?
        } else {
            self.indirect_name()?
        };
        let has_parameters = self.is_sign(Sign::LeftParen);
        // A column-name keyword such as `coalesce` is a valid name here only without a parameter list.
        if has_parameters && name.parts.len() == 1 && category == Some(Category::ColumnName) {
            return Err(self.unexpected());
        }
        let parameters = if has_parameters { Some(self.function_parameters(false)?) } else { None };
        Ok(FunctionSignature { name, parameters })
    }

    /// Parses the options after `ALTER FUNCTION name`. The caller handles generic actions such as RENAME.
    pub(crate) fn alter_function(
        &mut self,
        kind: ObjectKind,
        function: FunctionSignature,
    ) -> Parse<Statement> {
        let mut options = Vec::new();
        while let Some(option) = self.function_option()? {
            options.push(option);
        }
        if options.is_empty() {
            return Err(self.unexpected());
        }
        self.eat(K::Restrict);
        Ok(Statement::AlterFunction(Box::new(AlterFunction { kind, function, options })))
    }
}

/// Whether `word` is a keyword that starts a built-in type name.
fn begins_type(word: K) -> bool {
    matches!(
        word,
        K::Bigint
            | K::Bit
            | K::Boolean
            | K::Char
            | K::Character
            | K::Dec
            | K::Decimal
            | K::Float
            | K::Int
            | K::Integer
            | K::Interval
            | K::National
            | K::Nchar
            | K::Numeric
            | K::Real
            | K::Smallint
            | K::Time
            | K::Timestamp
            | K::Varchar
    )
}
