//! The `pg_hba_file_rules` view, which shows the current contents of the client authentication file.

use sextant_session::HostRule;
use sextant_values::{Array, Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::{Definition, SystemRelation, SystemScanContext};

pub(super) const ALL: &[Definition] = &[(
    12_114,
    "pg_hba_file_rules",
    "rule_number int4 17.., file_name text 17.., line_number int4, type text, database _text, user_name _text, \
     address text, netmask text, auth_method text, options _text, error text",
    rules,
)];

fn rules(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    if !seen.view.is_superuser(seen.cx.ctx.role()) {
        let message = format!("permission denied for view {}", relation.name);
        return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
    }
    let text = |text: Option<String>| text.map_or(Datum::Null, Datum::text);
    let list = |words: Vec<String>| match words.is_empty() {
        true => Datum::Null,
        false => Datum::array(Array::from_items(SqlType::TEXT, words.into_iter().map(Datum::text).collect())),
    };
    let (file, mut number) = (seen.cx.ctx.setting("hba_file").filter(|name| !name.is_empty()), 0);
    let row = |HostRule { line, rule, error }| {
        number += i32::from(error.is_none());
        let columns = rule.unwrap_or_default();
        let word = |word: String| text(Some(word).filter(|word| !word.is_empty()));
        relation.row(&[
            ("rule_number", if error.is_none() { Datum::Int4(number) } else { Datum::Null }),
            ("file_name", text(file.clone())),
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
