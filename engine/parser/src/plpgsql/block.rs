//! Parses PL/pgSQL blocks: declarations, body and exception handlers.

use super::fragment::Reader;
use super::{
    Block, Condition, DataType, Declaration, DeclarationKind, Function, Handler, Statement, VariableConflict,
};
use crate::error::{SyntaxError, SyntaxErrorCode};
use crate::grammar::cursor::{Parse, Sign};

impl Reader<'_> {
    pub(super) fn function(&mut self) -> Parse<Function> {
        let (conflict, prints_strict_params) = self.options()?;
        let label = self.label()?;
        let block = self.block(label)?;
        self.p.eat_sign(Sign::Semicolon);
        if !self.p.is_end() {
            return Err(self.p.unexpected());
        }
        Ok(Function {
            block,
            conflict: conflict.unwrap_or_default(),
            states_conflict: conflict.is_some(),
            prints_strict_params,
            fragments: self.fragments,
        })
    }

    /// Parses compiler options such as `#variable_conflict use_column`.
    fn options(&mut self) -> Parse<(Option<VariableConflict>, Option<bool>)> {
        let (mut conflict, mut prints_params) = (None, None);
        while self.is_text(0, "#") {
            self.p.advance();
            let (option, value) = (self.word(), self.word_at(1));
            match (option.as_str(), value.as_str()) {
                ("variable_conflict", "error") => conflict = Some(VariableConflict::Error),
                ("variable_conflict", "use_variable") => conflict = Some(VariableConflict::Variable),
                ("variable_conflict", "use_column") => conflict = Some(VariableConflict::Column),
                ("print_strict_params", "on" | "off") => prints_params = Some(value == "on"),
                ("option", "dump") => {}
                _ => return Err(self.p.unexpected()),
            }
            self.p.advance();
            self.p.advance();
        }
        Ok((conflict, prints_params))
    }

    /// Parses `<<label>>`, if present.
    pub(super) fn label(&mut self) -> Parse<Option<String>> {
        if !self.is_text(0, "<<") {
            return Ok(None);
        }
        self.p.advance();
        let label = self.name()?;
        if !self.is_text(0, ">>") {
            return Err(self.p.unexpected());
        }
        self.p.advance();
        Ok(Some(label))
    }

    /// Parses the optional label after END and checks that it matches the block's or loop's label.
    pub(super) fn end_label(&mut self, label: Option<&str>) -> Parse<()> {
        if self.p.is_sign(Sign::Semicolon) || self.p.is_end() {
            return Ok(());
        }
        let at = self.p.next_token_position();
        let end = self.name()?;
        let message = match label {
            Some(label) if label == end => return Ok(()),
            Some(label) => format!("end label \"{end}\" differs from block's label \"{label}\""),
            None => format!("end label \"{end}\" specified for unlabeled block"),
        };
        Err(SyntaxError::at(message, at.0 as usize))
    }

    /// Parses a block, from DECLARE or BEGIN to END and its label.
    pub(super) fn block(&mut self, label: Option<String>) -> Parse<Block> {
        let beside = self.p.enter(8)?;
        let (mut declarations, outer_cursors) = (Vec::new(), self.cursors.len());
        while self.eat("declare") {
            while !self.is("begin") && !self.is("declare") {
                let one = self.declaration()?;
                if declarations.iter().any(|other: &Declaration| other.name == one.name) {
                    let message = format!("duplicate declaration at or near \"{}\"", one.name);
                    return Err(SyntaxError::at(message, one.at));
                }
                if let DeclarationKind::Cursor { parameters, .. } = &one.what {
                    self.cursors
                        .push((one.name.clone(), parameters.iter().map(|(name, _)| name.clone()).collect()));
                }
                declarations.push(one);
            }
        }
        self.expect("begin")?;
        let body = self.statements(&["end", "exception"])?;
        let mut handlers = Vec::new();
        if self.eat("exception") {
            while !self.is("end") {
                handlers.push(self.handler()?);
            }
        }
        self.expect("end")?;
        self.end_label(label.as_deref())?;
        self.p.leave(beside);
        self.cursors.truncate(outer_cursors);
        Ok(Block { label, declarations, body, handlers })
    }

    /// Parses statements up to, but not including, one of the words in `ends`.
    pub(super) fn statements(&mut self, ends: &[&str]) -> Parse<Vec<Statement>> {
        let mut all = Vec::new();
        while !ends.iter().any(|end| self.is(end)) {
            if self.p.is_end() {
                return Err(self.p.unexpected());
            }
            all.push(self.statement()?);
        }
        Ok(all)
    }

    fn handler(&mut self) -> Parse<Handler> {
        self.expect("when")?;
        let mut conditions = vec![self.condition()?];
        while self.eat("or") {
            conditions.push(self.condition()?);
        }
        self.expect("then")?;
        Ok(Handler { conditions, body: self.statements(&["when", "end"])? })
    }

    /// Parses an exception condition such as `division_by_zero` or `SQLSTATE '22012'`.
    pub(super) fn condition(&mut self) -> Parse<Condition> {
        if !self.eat("sqlstate") {
            return self.name().map(Condition::Name);
        }
        let at = self.p.next_token_position();
        let code = self.p.string()?;
        let is_code =
            code.len() == 5 && code.bytes().all(|byte| byte.is_ascii_digit() || byte.is_ascii_uppercase());
        if !is_code {
            return Err(SyntaxError::at("invalid SQLSTATE code", at.0 as usize));
        }
        Ok(Condition::Code(code))
    }

    fn declaration(&mut self) -> Parse<Declaration> {
        let (at, line, name) = (self.offset(), self.line(), self.name()?);
        let what = if self.eat("alias") {
            self.expect("for")?;
            DeclarationKind::Alias(self.variable_name()?)
        } else if self.is("cursor") || self.is("scroll") || self.is("no") && self.is_at(1, "scroll") {
            self.cursor()?
        } else {
            self.variable(&name)?
        };
        self.semicolon()?;
        Ok(Declaration { name, line, at, id: self.numbered(String::new()).id, what })
    }

    fn variable(&mut self, name: &str) -> Parse<DeclarationKind> {
        let constant = self.eat("constant");
        let mut ty = self.data_type(|r| r.p.is_sign(Sign::Semicolon))?;
        if self.eat("collate") {
            ty = DataType::Collated(Box::new(ty), self.p.object_name()?);
        }
        let not_null_at = self.offset();
        let not_null = self.eat("not");
        if not_null {
            self.expect("null")?;
        }
        let has_default =
            self.eat("default") || self.p.eat_sign(Sign::ColonEquals) || self.p.eat_sign(Sign::Equal);
        if not_null && !has_default {
            let message =
                format!("variable \"{name}\" must have a default value, since it's declared NOT NULL");
            let mut error = SyntaxError::at(message, not_null_at);
            error.code = SyntaxErrorCode::Other("22004");
            return Err(error);
        }
        let default = if has_default { Some(self.expression_to_end()?) } else { None };
        Ok(DeclarationKind::Variable { constant, ty, not_null, default })
    }

    /// Parses SCROLL (true) or NO SCROLL (false), if present.
    pub(super) fn scroll(&mut self) -> Parse<Option<bool>> {
        let is_refused = self.eat("no");
        if is_refused {
            self.expect("scroll")?;
            return Ok(Some(false));
        }
        Ok(self.eat("scroll").then_some(true))
    }

    fn cursor(&mut self) -> Parse<DeclarationKind> {
        let scroll = self.scroll()?;
        self.expect("cursor")?;
        let mut parameters = Vec::new();
        if self.p.eat_sign(Sign::LeftParen) {
            loop {
                let name = self.name()?;
                let ends = |r: &Self| r.p.is_sign(Sign::Comma) || r.p.is_sign(Sign::RightParen);
                parameters.push((name, self.data_type(ends)?));
                if !self.p.eat_sign(Sign::Comma) {
                    break;
                }
            }
            self.p.expect_sign(Sign::RightParen)?;
        }
        if !self.eat("for") {
            self.expect("is")?;
        }
        let query = self.text_until(|r| r.p.is_sign(Sign::Semicolon))?.to_owned();
        Ok(DeclarationKind::Cursor { scroll, parameters, query: self.statement_text(query)? })
    }

    /// Parses a variable's type, which ends at a default value, NOT NULL, COLLATE, or a token that `ends` accepts.
    fn data_type(&mut self, ends: impl Fn(&Self) -> bool) -> Parse<DataType> {
        let at = self.p.next_token_position();
        let is_behind = |r: &Self| {
            let is_value = r.p.is_sign(Sign::ColonEquals) || r.p.is_sign(Sign::Equal);
            ends(r) || is_value || r.is("not") || r.is("default") || r.is("collate")
        };
        let text = self.text_until(|r| is_behind(r) || r.p.is_sign(Sign::Percent))?;
        if text.trim().is_empty() {
            return Err(SyntaxError::at("missing data type declaration", at.0 as usize));
        }
        let types = crate::parse_types(text).map_err(|error| Box::new(SyntaxError { at: None, ..error }))?;
        let Ok([ty]) = <[_; 1]>::try_from(types) else { return Err(self.p.unexpected()) };
        if !self.p.eat_sign(Sign::Percent) {
            return Ok(if text.eq_ignore_ascii_case("record") {
                DataType::Record
            } else {
                DataType::Named(ty)
            });
        }
        let of_column = !self.eat("rowtype");
        if of_column {
            self.expect("type")?;
        }
        let ty = self.p.with_array_bounds(ty)?;
        Ok(match (ty.array_bounds.is_empty(), of_column) {
            (true, true) => DataType::Of(ty.name.parts),
            (true, false) => DataType::RowOf(ty.name.parts),
            (false, _) => DataType::Named(crate::ast::TypeName { of_column, ..ty }),
        })
    }
}
