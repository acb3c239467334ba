//! `pg_hba_file_rules` and `pg_ident_file_mappings`, which show the current contents of the files for client authentication.

use sextant_session::{HostRule, NameMapping};
use sextant_values::{Array, Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::{Definition, SystemRelation, SystemScanContext};

pub(super) const ALL: &[Definition] = &[
    (
        12_114,
        "pg_hba_file_rules",
        "rule_number int4 17.., file_name text 17.., line_number int4, type text, database _text, user_name _text, \
     address text, netmask text, auth_method text, options _text, error text",
        rules,
    ),
    (
        12_118,
        "pg_ident_file_mappings",
        "map_number int4 17.., file_name text 17.., line_number int4, map_name text, sys_name text, pg_username text, error text",
        mappings,
    ),
];

fn require_superuser(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<()> {
    if !seen.view.is_superuser(seen.cx.ctx.role()) {
        let message = format!("permission denied for view {}", relation.name);
        return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
    }
    Ok(())
}

fn mappings(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    require_superuser(relation, seen)?;
    let (file, mut number) = (seen.cx.ctx.setting("ident_file").filter(|name| !name.is_empty()), 0);
    let row = |NameMapping { line, fields, .. }| {
        let mut values = vec![
            ("file_name", file.clone().map_or(Datum::Null, Datum::text)),
            ("line_number", Datum::Int4(i32::try_from(line).unwrap_or(i32::MAX))),
        ];
        number += i32::from(fields.is_ok());
        let (number, fields, error) = match fields {
            Ok(fields) => (Datum::Int4(number), fields.map(Datum::text), Datum::Null),
            Err(error) => (Datum::Null, [(); 3].map(|()| Datum::Null), Datum::text(error)),
        };
        values.extend(["map_name", "sys_name", "pg_username"].into_iter().zip(fields));
        values.extend([("map_number", number), ("error", error)]);
        relation.row(&values)
    };
    let lines = seen.cx.ctx.sessions().map(|sessions| sessions.name_mappings()).unwrap_or_default();
    Ok(lines.into_iter().map(row).collect())
}

fn rules(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    require_superuser(relation, seen)?;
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
