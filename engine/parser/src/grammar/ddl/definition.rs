//! Parses option lists of the form `(name = value, ...)`: object definitions, storage parameters and options of foreign objects.

use crate::ast::{DefinitionOption, ForeignOptionChange, OptionValue, TypeName};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};
use crate::lexer::keywords::Category;

impl Parser<'_> {
    /// Parses the option list that defines an aggregate, operator, type or collation (definition).
    pub(crate) fn definition_options(&mut self) -> Parse<Vec<DefinitionOption>> {
        self.parenthesised_list(|p| p.definition_option(false))
    }

    /// Parses storage options (reloptions): a name may have a namespace.
    pub(crate) fn relation_options(&mut self) -> Parse<Vec<DefinitionOption>> {
        self.parenthesised_list(|p| p.definition_option(true))
    }

    /// Parses `name [= value]` (def_elem, reloption_elem).
    pub(crate) fn definition_option(&mut self, namespaces: bool) -> Parse<DefinitionOption> {
        let at = self.next_token_position();
        let mut name = self.column_label()?;
        if namespaces && self.eat_sign(Sign::Dot) {
            name = format!("{name}.{}", self.column_label()?);
        }
        let value = if self.eat_sign(Sign::Equal) { Some(self.definition_value()?) } else { None };
        Ok(DefinitionOption { name, value, at })
    }

    /// Parses the value of an option (def_arg).
    pub(crate) fn definition_value(&mut self) -> Parse<OptionValue> {
        match self.kind() {
            TokenKind::String => Ok(OptionValue::String(self.string()?)),
            TokenKind::Integer | TokenKind::Number => Ok(OptionValue::Number(self.signed_number()?)),
            TokenKind::Sign(Sign::Plus | Sign::Minus)
                if matches!(self.kind_at(1), TokenKind::Integer | TokenKind::Number) =>
            {
                Ok(OptionValue::Number(self.signed_number()?))
            }
            TokenKind::Keyword(word) if word.category() == Category::Reserved || word == K::None => {
                self.advance();
                Ok(OptionValue::Word(word.word().to_owned()))
            }
            TokenKind::Sign(_) | TokenKind::Operator | TokenKind::Keyword(K::Operator) => {
                Ok(OptionValue::Operator(self.qualified_operator()?))
            }
            _ => Ok(word_or_type(self.function_type()?)),
        }
    }

    /// Parses a type in a function signature, which may be `table.column%TYPE` (func_type).
    pub(crate) fn function_type(&mut self) -> Parse<TypeName> {
        if !self.is_column_type() {
            return self.type_name();
        }
        let set_of = self.eat(K::Setof);
        let name = self.column_path(Self::type_function_name)?;
        self.expect_sign(Sign::Percent)?;
        self.expect(K::Type)?;
        Ok(TypeName {
            name,
            modifiers: Vec::new(),
            interval: None,
            array_bounds: Vec::new(),
            set_of,
            of_column: true,
        })
    }

    /// Whether `name.name%` follows.
    fn is_column_type(&self) -> bool {
        let start = usize::from(self.is(K::Setof));
        let mut end = start + 1;
        while self.is_sign_at(end, Sign::Dot) {
            end += 2;
        }
        end > start + 1 && self.is_sign_at(end, Sign::Percent)
    }

    /// Parses WITH and storage options, if present.
    pub(crate) fn with_storage_options(&mut self) -> Parse<Vec<DefinitionOption>> {
        if self.eat_plain_keyword(K::With) { self.relation_options() } else { Ok(Vec::new()) }
    }

    /// Parses `(name = value, ...)` in ALTER TYPE and ALTER OPERATOR (operator_def_list). NONE yields an option without a value.
    pub(crate) fn changed_definition(&mut self) -> Parse<Vec<DefinitionOption>> {
        self.parenthesised_list(|p| {
            let at = p.next_token_position();
            let name = p.column_label()?;
            p.expect_sign(Sign::Equal)?;
            let value = if p.eat(K::None) { None } else { Some(p.definition_value()?) };
            Ok(DefinitionOption { name, value, at })
        })
    }

    /// Parses OPTIONS (name 'value', ...), if present (create_generic_options).
    pub(crate) fn foreign_options(&mut self) -> Parse<Vec<(String, String)>> {
        if !self.eat(K::Options) {
            return Ok(Vec::new());
        }
        self.parenthesised_list(|p| Ok((p.column_label()?, p.string()?)))
    }

    /// Parses `([ADD | SET | DROP] name 'value', ...)` after OPTIONS (alter_generic_options).
    pub(crate) fn foreign_option_changes(&mut self) -> Parse<Vec<ForeignOptionChange>> {
        self.parenthesised_list(|p| {
            // In `(set 'x')`, `set` is the option's name and not an action.
            let is_name = p.kind_at(1) == TokenKind::String;
            if !is_name && p.eat(K::Drop) {
                return Ok(ForeignOptionChange::Drop(p.column_label()?));
            }
            let set = !is_name && p.eat(K::Set);
            if !is_name && !set {
                p.eat(K::Add);
            }
            let (name, value) = (p.column_label()?, p.string()?);
            Ok(if set {
                ForeignOptionChange::Set(name, value)
            } else {
                ForeignOptionChange::Add(name, value)
            })
        })
    }

    /// Parses `(name [value], ...)` of a command such as VACUUM (utility_option_list).
    pub(crate) fn command_options(&mut self) -> Parse<Vec<DefinitionOption>> {
        self.parenthesised_list(|p| {
            let at = p.next_token_position();
            let name = if p.eat(K::Analyze) || p.eat(K::Analyse) { "analyze".to_owned() } else { p.word()? };
            Ok(DefinitionOption { name, value: p.command_option_value()?, at })
        })
    }

    /// Parses a word, string or number after an option's name, if there is one (utility_option_arg).
    pub(crate) fn command_option_value(&mut self) -> Parse<Option<OptionValue>> {
        match self.kind() {
            TokenKind::Integer | TokenKind::Number | TokenKind::Sign(Sign::Plus | Sign::Minus) => {
                Ok(Some(OptionValue::Number(self.signed_number()?)))
            }
            _ if self.is_word_or_string() => Ok(Some(self.option_word()?)),
            _ => Ok(None),
        }
    }

    /// Whether the next token can be parsed by [`Self::option_word`].
    pub(crate) fn is_word_or_string(&self) -> bool {
        self.kind() == TokenKind::String
            || self.is_name_of(0, |word| {
                word.category() != Category::Reserved || matches!(word, K::True | K::False | K::On)
            })
    }

    /// Parses TRUE, FALSE, ON, another word, or a string (opt_boolean_or_string).
    pub(crate) fn option_word(&mut self) -> Parse<OptionValue> {
        if self.kind() == TokenKind::String {
            return Ok(OptionValue::String(self.string()?));
        }
        for word in [K::True, K::False, K::On] {
            if self.eat(word) {
                return Ok(OptionValue::Word(word.word().to_owned()));
            }
        }
        Ok(OptionValue::Word(self.word()?))
    }
}

/// Converts a value that was parsed as a type name into a plain word, if it is a single undecorated name.
fn word_or_type(ty: TypeName) -> OptionValue {
    let plain = ty.modifiers.is_empty() && ty.interval.is_none() && ty.array_bounds.is_empty();
    match ty.name.parts.as_slice() {
        [word] if plain && !ty.set_of && !ty.of_column => OptionValue::Word(word.clone()),
        _ => OptionValue::Type(ty),
    }
}
