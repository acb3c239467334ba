//! Parses the COPY statement.

use crate::ast::{Copy, CopySource, DefinitionOption, OptionValue, Statement};
use crate::error::{SyntaxError, SyntaxErrorCode};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign};

impl Parser<'_> {
    /// Parses COPY.
    pub(crate) fn copy(&mut self) -> Parse<Statement> {
        self.expect(K::Copy)?;
        let mut options = Vec::new();
        let (source, from);
        if self.is_sign(Sign::LeftParen) {
            source = self.parenthesised(|p| {
                let at = p.next_token_position();
                let statement = p.preparable()?;
                Ok(CopySource::Statement(statement, p.source_from(at)))
            })?;
            self.expect(K::To)?;
            from = false;
        } else {
            let at = self.next_token_position();
            if self.eat(K::Binary) {
                let value = Some(OptionValue::Word("binary".to_owned()));
                options.push(DefinitionOption { name: "format".to_owned(), value, at });
            }
            let table = self.relation_path()?;
            source = CopySource::Table(table, self.optional_column_names()?);
            from = self.eat(K::From);
            if !from {
                self.expect(K::To)?;
            }
        }
        let is_table = matches!(source, CopySource::Table(..));
        let program = self.eat(K::Program);
        let file = self.copy_file()?;
        if is_table {
            options.extend(self.copy_delimiters()?);
        }
        self.eat_plain_keyword(K::With);
        if self.is_sign(Sign::LeftParen) {
            options.extend(self.parenthesised_list(Self::copy_option)?);
        } else {
            while let Some(option) = self.old_copy_option()? {
                options.push(option);
            }
        }
        let at = self.next_token_position();
        let filter = if is_table && self.eat(K::Where) { Some(self.expression()?) } else { None };
        if program && file.is_none() {
            return Err(SyntaxError::new("STDIN/STDOUT not allowed with PROGRAM", SyntaxErrorCode::Syntax));
        }
        if filter.is_some() && !from {
            return Err(self.error_at("WHERE clause not allowed with COPY TO", at));
        }
        Ok(Statement::Copy(Box::new(Copy { source, from, program, file, options, filter })))
    }

    /// Parses the file name or command. Returns `None` for STDIN and STDOUT, which the grammar treats alike.
    fn copy_file(&mut self) -> Parse<Option<String>> {
        if self.eat(K::Stdin) || self.eat(K::Stdout) { Ok(None) } else { Ok(Some(self.string()?)) }
    }

    /// Parses [USING] DELIMITERS 'x', if present.
    fn copy_delimiters(&mut self) -> Parse<Option<DefinitionOption>> {
        let using = self.eat(K::Using);
        let at = self.next_token_position();
        if using {
            self.expect(K::Delimiters)?;
        } else if !self.eat(K::Delimiters) {
            return Ok(None);
        }
        let value = Some(OptionValue::String(self.string()?));
        Ok(Some(DefinitionOption { name: "delimiter".to_owned(), value, at }))
    }

    /// Parses `name [value]` (copy_generic_opt_elem).
    fn copy_option(&mut self) -> Parse<DefinitionOption> {
        let at = self.next_token_position();
        let name = self.column_label()?;
        let value = if self.eat_sign(Sign::Star) {
            Some(OptionValue::Star)
        } else if self.is_sign(Sign::LeftParen) {
            Some(OptionValue::List(self.parenthesised_list(Self::option_word)?))
        } else {
            self.command_option_value()?
        };
        Ok(DefinitionOption { name, value, at })
    }

    /// Parses an option in the legacy syntax without parentheses, if present, and converts it to the modern form (copy_opt_item).
    fn old_copy_option(&mut self) -> Parse<Option<DefinitionOption>> {
        let at = self.next_token_position();
        let Some(word) = self.keyword() else { return Ok(None) };
        if !matches!(
            word,
            K::Binary
                | K::Csv
                | K::Delimiter
                | K::Encoding
                | K::Escape
                | K::Force
                | K::Freeze
                | K::Header
                | K::Null
                | K::Quote
        ) {
            return Ok(None);
        }
        self.advance();
        let (name, value) = match word {
            K::Binary | K::Csv => ("format", Some(OptionValue::Word(word.word().to_owned()))),
            K::Freeze | K::Header => (word.word(), None),
            K::Encoding => ("encoding", Some(OptionValue::String(self.string()?))),
            K::Force => {
                let (name, may_be_all) = if self.eat(K::Quote) {
                    ("force_quote", true)
                } else if self.eat_plain_keyword(K::Not) {
                    self.expect(K::Null)?;
                    ("force_not_null", false)
                } else {
                    self.expect(K::Null)?;
                    ("force_null", false)
                };
                (name, Some(self.forced_columns(may_be_all)?))
            }
            _ => {
                self.eat(K::As);
                (word.word(), Some(OptionValue::String(self.string()?)))
            }
        };
        Ok(Some(DefinitionOption { name: name.to_owned(), value, at }))
    }

    /// Parses the column list of FORCE QUOTE, FORCE NOT NULL or FORCE NULL.
    fn forced_columns(&mut self, may_be_all: bool) -> Parse<OptionValue> {
        if may_be_all && self.eat_sign(Sign::Star) {
            return Ok(OptionValue::Star);
        }
        let columns = self.comma_list(Self::identifier)?;
        Ok(OptionValue::List(columns.into_iter().map(OptionValue::Word).collect()))
    }
}
