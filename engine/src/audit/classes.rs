//! The classes of statements that an engine audits, named as in PostgreSQL's pgaudit.

use std::str::FromStr;

use serde::Deserialize;
use sextant_sql::ChangeClass;

/// The audited statement classes: `role`, `ddl`, both, `all` or `none`. Failed logins are always audited.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct Classes {
    role: bool,
    ddl: bool,
}

impl Default for Classes {
    /// Audits only role changes, which auditors require and which are rare.
    fn default() -> Classes {
        Classes { role: true, ddl: false }
    }
}

impl Classes {
    pub(super) fn has(self, class: ChangeClass) -> bool {
        match class {
            ChangeClass::Role => self.role,
            ChangeClass::Ddl => self.ddl,
        }
    }
}

impl FromStr for Classes {
    type Err = String;

    fn from_str(text: &str) -> Result<Classes, String> {
        let mut classes = Classes { role: false, ddl: false };
        for word in text.split(',').map(str::trim) {
            match word {
                "role" => classes.role = true,
                "ddl" => classes.ddl = true,
                "all" => classes = Classes { role: true, ddl: true },
                "none" => classes = Classes { role: false, ddl: false },
                _ => {
                    return Err(format!(
                        "\"{word}\" is not an audit class; valid classes are role, ddl, all and none"
                    ));
                }
            }
        }
        Ok(classes)
    }
}

impl TryFrom<String> for Classes {
    type Error = String;

    fn try_from(text: String) -> Result<Classes, String> {
        text.parse()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classes_are_read_as_a_list() {
        let has = |text: &str| {
            text.parse()
                .map(|classes: Classes| (classes.has(ChangeClass::Role), classes.has(ChangeClass::Ddl)))
        };
        assert_eq!(has("role, ddl"), Ok((true, true)));
        assert_eq!(has("none"), Ok((false, false)));
        assert_eq!(has("ddl"), Ok((false, true)));
        assert!(has("read").is_err_and(|error| error.contains("\"read\"")));
        assert!(Classes::default().has(ChangeClass::Role));
    }
}
