//! The classes of statements that an engine audits, named as in PostgreSQL's pgaudit.

use std::str::FromStr;

use serde::Deserialize;
use sextant_sql::ChangeClass;

/// The audited statement classes: `role`, `ddl`, both, `all` or `none`. Failed logins are always audited.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct AuditClasses {
    role: bool,
    ddl: bool,
}

impl Default for AuditClasses {
    /// By default only role changes are audited: compliance audits require them, and they are rare.
    fn default() -> AuditClasses {
        AuditClasses { role: true, ddl: false }
    }
}

impl AuditClasses {
    pub(super) fn has(self, class: ChangeClass) -> bool {
        match class {
            ChangeClass::Role => self.role,
            ChangeClass::Ddl => self.ddl,
        }
    }
}

impl FromStr for AuditClasses {
    type Err = String;

    fn from_str(text: &str) -> Result<AuditClasses, String> {
        let mut classes = AuditClasses { role: false, ddl: false };
        for word in text.split(',').map(str::trim) {
            match word {
                "role" => classes.role = true,
                "ddl" => classes.ddl = true,
                "all" => classes = AuditClasses { role: true, ddl: true },
                "none" => classes = AuditClasses { role: false, ddl: false },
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

impl TryFrom<String> for AuditClasses {
    type Error = String;

    fn try_from(text: String) -> Result<AuditClasses, String> {
        text.parse()
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `AuditClasses`")]
pub use self::AuditClasses as Classes;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classes_are_read_as_a_list() {
        let has = |text: &str| {
            text.parse()
                .map(|classes: AuditClasses| (classes.has(ChangeClass::Role), classes.has(ChangeClass::Ddl)))
        };
        assert_eq!(has("role, ddl"), Ok((true, true)));
        assert_eq!(has("none"), Ok((false, false)));
        assert_eq!(has("ddl"), Ok((false, true)));
        assert!(has("read").is_err_and(|error| error.contains("\"read\"")));
        assert!(AuditClasses::default().has(ChangeClass::Role));
    }
}
