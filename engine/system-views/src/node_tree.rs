//! The part of PostgreSQL's node tree format that tools read from `pg_rewrite.ev_action`: the origin of each view column.

use sextant_session::Column;

/// Returns the tree of a query that has only a target list.
pub(super) fn query(columns: &[Column]) -> String {
    let entry = |(n, column): (usize, &Column)| {
        let (number, name) = (n + 1, token(&column.name));
        format!(
            "{{TARGETENTRY :expr <> :resno {number} :resname {name} :ressortgroupref 0 :resorigtbl {} :resorigcol {} :resjunk false}}",
            column.table_oid, column.attnum
        )
    };
    let entries: Vec<String> = columns.iter().enumerate().map(entry).collect();
    let list = if entries.is_empty() { "<>".to_owned() } else { format!("({})", entries.join(" ")) };
    format!(
        "({{QUERY :commandType 1 :querySource 0 :canSetTag true :targetList {list} :stmt_location 0 :stmt_len 0}})"
    )
}

/// Escapes a name as `outToken` does.
fn token(name: &str) -> String {
    let mut token = String::with_capacity(name.len());
    for (at, c) in name.char_indices() {
        let starts_another_token = at == 0 && (matches!(c, '<' | '"') || c.is_ascii_digit());
        if starts_another_token || matches!(c, ' ' | '\n' | '\t' | '(' | ')' | '{' | '}' | '\\') {
            token.push('\\');
        }
        token.push(c);
    }
    token
}
