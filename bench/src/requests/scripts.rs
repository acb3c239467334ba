//! The kinds of request, as scripts for pgbench.
//!
//! In `requests.sql`, blank lines separate the kinds. Each starts with `-- NAME read|write PROTOCOL,...`. `:name` is one of the
//! [`VARIABLES`], and `<name>` is the same inside a string, which may have one. `<rows>` stands for the rows of a bulk insert.

use std::fmt::Write;

const REQUESTS: &str = include_str!("requests.sql");
/// The values that each request draws.
const VARIABLES: [(&str, &str); 9] = [
    ("user", "random(1, 20000)"),
    ("other", "random(1, 20000)"),
    ("order", "random(1, 100000)"),
    ("tenant", "random(0, 499)"),
    ("product", "random(1, 5000)"),
    ("product2", "random(1, 5000)"),
    ("product3", "random(1, 5000)"),
    ("zero", "0"),
    ("one", "1"),
];
const BULK_ROWS: usize = 100;

/// One kind of request in one protocol.
pub(super) struct Script {
    /// The kind and the protocol, as in `rails_find_simple`.
    pub(super) name: String,
    pub(super) is_write: bool,
    /// pgbench's name for the protocol.
    pub(super) query_mode: &'static str,
    pub(super) text: String,
}

/// Puts a variable into the string around `<name>`. A parameter cannot be part of a string, so the server then joins the parts.
fn with_variable(mut sql: String, name: &str, has_parameters: bool) -> String {
    let mark = format!("<{name}>");
    while let Some(at) = sql.find(&mark) {
        let quotes = sql[..at].rfind('\'').zip(sql[at..].find('\''));
        let Some((start, end)) = quotes.filter(|_| has_parameters) else {
            return sql.replace(&mark, &format!(":{name}"));
        };
        let joined = sql[start..=at + end].replace(&mark, &format!("' || :{name} || '"));
        sql.replace_range(start..=at + end, &format!("({joined})"));
    }
    sql
}

fn script_text(sql: &str, has_parameters: bool) -> String {
    let rows: Vec<String> =
        (0..BULK_ROWS).map(|n| format!("(:{}, :user, 'kind {n}')", ["tenant", "product"][n % 2])).collect();
    let mut sql = sql.replace("<rows>", &rows.join(", "));
    let mut text = String::new();
    for (name, value) in VARIABLES {
        sql = with_variable(sql, name, has_parameters);
        if sql.contains(&format!(":{name}")) {
            // Writing to a `String` cannot fail.
            let _ = writeln!(text, "\\set {name} {value}");
        }
    }
    text + &sql + "\n"
}

/// Returns all scripts, those that only read first.
pub(super) fn all() -> Vec<Script> {
    let mut scripts = Vec::new();
    for (header, sql) in REQUESTS.split("\n\n").filter_map(|block| block.split_once('\n')) {
        let ["--", kind, access, protocols] = header.split(' ').collect::<Vec<_>>()[..] else { continue };
        scripts.extend(protocols.split(',').map(|protocol| Script {
            name: format!("{kind}_{protocol}"),
            is_write: access == "write",
            query_mode: if protocol == "unnamed" { "extended" } else { protocol },
            text: script_text(sql, protocol != "simple"),
        }));
    }
    scripts.sort_by_key(|script| script.is_write);
    scripts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_has_scripts_in_known_protocols() {
        let scripts = all();
        let kinds: std::collections::BTreeSet<_> =
            scripts.iter().filter_map(|one| Some(one.name.rsplit_once('_')?.0)).collect();
        assert_eq!(kinds.len(), REQUESTS.split("\n\n").count());
        assert!(scripts.iter().all(|one| ["simple", "extended", "prepared"].contains(&one.query_mode)));
    }

    #[test]
    fn a_variable_in_a_string_is_a_literal_or_a_parameter() {
        let texts =
            [false, true].map(|has_parameters| script_text("select 'a', 'b<one>@c';", has_parameters));
        assert_eq!(
            texts,
            ["\\set one 1\nselect 'a', 'b:one@c';\n", "\\set one 1\nselect 'a', ('b' || :one || '@c');\n"]
        );
    }
}
