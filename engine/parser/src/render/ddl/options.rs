//! Renders parenthesized option lists.

use std::fmt::{Display, Formatter, Result};

use crate::ast::{DefinitionOption, ForeignOptionChange, OptionValue};
use crate::lexer::keywords::{Category, Keyword};
use crate::render::{Clause, Joined, Name, Text};

/// Renders a name in a position where keywords need no quotes (ColLabel).
struct Label<'a>(&'a str);

impl Display for Label<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        if Keyword::find(self.0).is_some_and(|word| word.word() == self.0) {
            return f.write_str(self.0);
        }
        Name(self.0).fmt(f)
    }
}

/// Renders `name = value` in an object definition.
pub(crate) struct Definition<'a>(pub(crate) &'a DefinitionOption);

impl Display for Definition<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}{}", Label(&self.0.name), Clause(" = ", &self.0.value))
    }
}

/// Renders a storage parameter as `name = value`. The name may have a namespace.
pub(crate) struct Storage<'a>(pub(crate) &'a DefinitionOption);

impl Display for Storage<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}{}", StorageName(&self.0.name), Clause(" = ", &self.0.value))
    }
}

/// Renders the name of a storage parameter.
pub(crate) struct StorageName<'a>(pub(crate) &'a str);

impl Display for StorageName<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self.0.split_once('.') {
            Some((namespace, name)) => write!(f, "{}.{}", Label(namespace), Label(name)),
            None => Label(self.0).fmt(f),
        }
    }
}

/// Renders `name = value` in ALTER TYPE or ALTER OPERATOR, writing NONE for a missing value.
pub(crate) struct AlteredOption<'a>(pub(crate) &'a DefinitionOption);

impl Display for AlteredOption<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        Label(&self.0.name).fmt(f)?;
        match &self.0.value {
            Some(value) => write!(f, " = {value}"),
            None => f.write_str(" = NONE"),
        }
    }
}

/// Renders an option of a utility command as `name value`.
pub(crate) struct Command<'a>(pub(crate) &'a DefinitionOption);

impl Display for Command<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let value = self.0.value.as_ref().map(CommandValue);
        write!(f, "{}{}", Label(&self.0.name), Clause(" ", &value))
    }
}

/// Renders the value of a utility command's option. Non-reserved keywords, `true`, `false` and `on` stay unquoted.
struct CommandValue<'a>(&'a OptionValue);

impl Display for CommandValue<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self.0 {
            OptionValue::Word(word) => {
                let is_reserved =
                    Keyword::find(word).is_some_and(|word| word.category() == Category::Reserved);
                let stands = !is_reserved || matches!(word.as_str(), "true" | "false" | "on");
                if stands { Label(word).fmt(f) } else { Name(word).fmt(f) }
            }
            OptionValue::List(values) => {
                let values: Vec<CommandValue<'_>> = values.iter().map(CommandValue).collect();
                write!(f, "({})", Joined(&values, ", "))
            }
            value => value.fmt(f),
        }
    }
}

/// Renders a prefix and a parenthesized option list, or nothing if the list is empty.
pub(crate) struct Options<'a, T>(
    pub(crate) &'static str,
    pub(crate) &'a [DefinitionOption],
    pub(crate) fn(&'a DefinitionOption) -> T,
);

impl<T: Display> Display for Options<'_, T> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        if self.1.is_empty() {
            return Ok(());
        }
        let options: Vec<T> = self.1.iter().map(self.2).collect();
        write!(f, "{}({})", self.0, Joined(&options, ", "))
    }
}

impl Display for OptionValue {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            OptionValue::String(text) => Text(text).fmt(f),
            OptionValue::Number(number) => f.write_str(number),
            // Reserved words need no quotes in this position.
            OptionValue::Word(word) => match Keyword::find(word) {
                Some(found)
                    if found.word() == word
                        && (found.category() == Category::Reserved || found == Keyword::None) =>
                {
                    f.write_str(word)
                }
                _ => Name(word).fmt(f),
            },
            OptionValue::Type(ty) => ty.fmt(f),
            OptionValue::Operator(operator) => operator.fmt(f),
            OptionValue::List(values) => write!(f, "({})", Joined(values, ", ")),
            OptionValue::Star => f.write_str("*"),
        }
    }
}

/// Renders an option of a foreign object as `name 'value'`.
pub(crate) struct Foreign<'a>(pub(crate) &'a (String, String));

impl Display for Foreign<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{} {}", Name(&self.0.0), Text(&self.0.1))
    }
}

impl Display for ForeignOptionChange {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            ForeignOptionChange::Add(name, value) => write!(f, "ADD {} {}", Name(name), Text(value)),
            ForeignOptionChange::Set(name, value) => write!(f, "SET {} {}", Name(name), Text(value)),
            ForeignOptionChange::Drop(name) => write!(f, "DROP {}", Name(name)),
        }
    }
}
