//! Who may log in from where: the file of rules, as it is now.

use sextant_values::{Array, Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::{Definition, Seen, SystemRelation};

/// A line with the columns of `pg_hba_file_rules`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HostRule {
    /// `line_number`.
    pub line: usize,
    /// All others, unless the line is wrong.
    pub rule: Option<HostRuleColumns>,
    /// `error`.
    pub error: Option<String>,
}

/// What a line says.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HostRuleColumns {
    /// `type`.
    pub kind: String,
    /// `database`.
    pub databases: Vec<String>,
    /// `user_name`.
    pub users: Vec<String>,
    /// `address`.
    pub address: Option<String>,
    /// `netmask`.
    pub netmask: Option<String>,
    /// `auth_method`.
    pub method: String,
    /// `options`.
    pub options: Vec<String>,
}

pub(super) const ALL: &[Definition] = &[(
    12_114,
    "pg_hba_file_rules",
    "line_number int4, type text, database _text, user_name _text, address text, netmask text, auth_method text, \
     options _text, error text",
    rules,
)];

fn rules(relation: &SystemRelation, seen: &Seen<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    if !seen.view.is_superuser(seen.cx.ctx.role()) {
        let message = format!("permission denied for view {}", relation.name);
        return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
    }
    let text = |text: Option<String>| text.map_or(Datum::Null, Datum::text);
    let list = |words: Vec<String>| match words.is_empty() {
        true => Datum::Null,
        false => Datum::array(Array::of(SqlType::TEXT, words.into_iter().map(Datum::text).collect())),
    };
    let row = |HostRule { line, rule, error }| {
        let columns = rule.unwrap_or_default();
        let word = |word: String| text(Some(word).filter(|word| !word.is_empty()));
        relation.row(&[
            ("line_number", Datum::Int4(i32::try_from(line).unwrap_or(i32::MAX))),
            ("type", word(columns.kind)),
            ("database", list(columns.databases)),
            ("user_name", list(columns.users)),
            ("address", text(columns.address)),
            ("netmask", text(columns.netmask)),
            ("auth_method", word(columns.method)),
            ("options", list(columns.options)),
            ("error", text(error)),
        ])
    };
    let lines = seen.cx.ctx.sessions().map(|sessions| sessions.host_rules()).unwrap_or_default();
    Ok(lines.into_iter().map(row).collect())
}
