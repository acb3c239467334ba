//! Reads the control file of an extension, which has the syntax of `postgresql.conf`.

use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::identifiers;

/// The parameters of a control file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ExtensionControl {
    pub default_version: Option<String>,
    pub comment: Option<String>,
    /// The text that replaces `MODULE_PATHNAME` in scripts.
    pub module_pathname: Option<String>,
    /// The extensions that must be installed first.
    pub requires: Vec<String>,
    pub is_relocatable: bool,
    /// The only schema in which the extension can be installed.
    pub schema: Option<String>,
    /// The folder of the scripts, which `sextant extension add` reads.
    pub directory: Option<String>,
    pub is_trusted: bool,
    /// Whether the file says `superuser = false`.
    pub waives_superuser: bool,
}

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

impl ExtensionControl {
    /// Returns these parameters, overridden by those of the control file `file` with the contents `text`.
    pub fn with_file(mut self, file: &str, text: &str) -> SqlResult<ExtensionControl> {
        let text = text.trim_start_matches('\u{feff}');
        for (n, line) in text.lines().map(str::trim).enumerate().filter(|(_, line)| !is_blank(line)) {
            let malformed = || SqlError::syntax(format!("syntax error in file \"{file}\" line {}", n + 1));
            let (name, value) = parameter(line).ok_or_else(malformed)?;
            self.set(file, name, value)?;
        }
        if self.is_relocatable && self.schema.is_some() {
            return Err(SqlError::syntax(
                "parameter \"schema\" cannot be specified when \"relocatable\" is true",
            ));
        }
        Ok(self)
    }

    /// Returns a sentence that refuses the parameter with which the file would let other roles than
    /// superusers run its scripts, if it has one.
    pub fn refused_permission(&self) -> Option<String> {
        let parameter = if self.waives_superuser { "superuser = false" } else { "trusted = true" };
        (self.waives_superuser || self.is_trusted).then(|| {
            format!("The control file says \"{parameter}\", but only a superuser can install this extension.")
        })
    }

    fn set(&mut self, file: &str, name: &str, value: String) -> SqlResult<()> {
        let flag = || match value.to_ascii_lowercase().as_str() {
            "true" | "t" | "on" | "yes" | "y" | "1" => Ok(true),
            "false" | "f" | "off" | "no" | "n" | "0" => Ok(false),
            _ => Err(invalid(format!("parameter \"{name}\" requires a Boolean value"))),
        };
        match name {
            "default_version" | "directory" if file.contains("--") => {
                let message =
                    format!("parameter \"{name}\" cannot be set in a secondary extension control file");
                return Err(SqlError::syntax(message));
            }
            "default_version" => self.default_version = Some(value),
            "comment" => self.comment = Some(value),
            "module_pathname" => self.module_pathname = Some(value),
            "schema" => self.schema = Some(value),
            "relocatable" => self.is_relocatable = flag()?,
            "requires" => {
                self.requires = names(&value).ok_or_else(|| {
                    invalid("parameter \"requires\" must be a list of extension names".to_owned())
                })?
            }
            "superuser" => self.waives_superuser = !flag()?,
            "trusted" => self.is_trusted = flag()?,
            "directory" => self.directory = Some(value),
            "encoding" if matches!(value.to_ascii_uppercase().as_str(), "UTF8" | "UTF-8" | "SQL_ASCII") => {}
            "encoding" => {
                return Err(SqlError::unsupported(format!("an extension script in the encoding {value}"))
                    .hint("Convert the scripts to UTF-8, and remove the parameter \"encoding\"."));
            }
            _ => {
                return Err(SqlError::syntax(format!(
                    "unrecognized parameter \"{name}\" in file \"{file}\""
                )));
            }
        }
        Ok(())
    }
}

fn is_blank(text: &str) -> bool {
    text.is_empty() || text.starts_with('#')
}

/// Splits a trimmed line into a name and a value. The equals sign is optional.
fn parameter(line: &str) -> Option<(&str, String)> {
    let (name, rest) = line.split_at(line.find(|c: char| c == '=' || c.is_whitespace())?);
    let rest = rest.trim_start();
    let rest = rest.strip_prefix('=').unwrap_or(rest).trim_start();
    let (value, rest) = match rest.strip_prefix('\'') {
        Some(quoted) => unquoted(quoted)?,
        None => {
            let (word, rest) =
                rest.split_at(rest.find(|c: char| c == '#' || c.is_whitespace()).unwrap_or(rest.len()));
            (Some(word).filter(|word| !word.is_empty())?.to_owned(), rest)
        }
    };
    is_blank(rest.trim_start()).then_some((name, value))
}

/// Reads a string whose opening quote has been read. Also returns the text after it.
fn unquoted(text: &str) -> Option<(String, &str)> {
    let (mut value, mut chars) = (String::new(), text.chars());
    loop {
        value.push(match chars.next()? {
            '\'' if !chars.as_str().starts_with('\'') => return Some((value, chars.as_str())),
            '\'' => chars.next()?,
            '\\' => match chars.next()? {
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                other => other,
            },
            other => other,
        });
    }
}

/// Reads a list of names. One without double quotes is folded to lower case, and may contain hyphens.
fn names(list: &str) -> Option<Vec<String>> {
    let name = |item: &str| match item.starts_with('"') {
        true => identifiers::split_qualified_name(item).filter(|parts| parts.len() == 1)?.pop(),
        false => (!item.is_empty() && !item.contains(char::is_whitespace)).then(|| item.to_ascii_lowercase()),
    };
    list.split(',').map(str::trim).filter(|_| !list.trim().is_empty()).map(name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> SqlResult<ExtensionControl> {
        ExtensionControl::default().with_file("e.control", text)
    }

    #[test]
    fn every_spelling_of_a_parameter_is_read() {
        let text = "\u{feff}# e\r\ncomment = 'it''s \\'#1\\'' # why\n\ndefault_version 1.0\nrelocatable=on#\nrequires = 'A, uuid-ossp,\"B\"'";
        let control = read(text).unwrap();
        assert_eq!(control.comment.as_deref(), Some("it's '#1'"));
        assert_eq!(control.default_version.as_deref(), Some("1.0"));
        assert!(control.is_relocatable);
        assert_eq!(control.requires, ["a", "uuid-ossp", "B"]);
        assert!(read("requires = ''").unwrap().requires.is_empty());
    }

    #[test]
    fn mistakes_are_named() {
        for (text, wanted) in [
            ("\ncomment = 'open", "syntax error in file \"e.control\" line 2"),
            ("comment = two words", "syntax error in file \"e.control\" line 1"),
            ("colour = red", "unrecognized parameter \"colour\" in file \"e.control\""),
            ("trusted = perhaps", "parameter \"trusted\" requires a Boolean value"),
            ("requires = 'a,,b'", "parameter \"requires\" must be a list of extension names"),
        ] {
            assert_eq!(read(text).unwrap_err().message, wanted);
        }
    }
}
