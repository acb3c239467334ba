//! Turns `create table t (a int, ...)` into the statements for a table that is partitioned by its first column.

/// The schema for partitions, which hides them from catalog queries that list a file's tables.
const SCHEMA: &str = "answer_partitions";

/// Returns the statements for the partitioned table and its partitions, or `None` if `sql` is not a CREATE TABLE.
pub(crate) fn statements(sql: &str) -> Option<(String, Vec<String>)> {
    let sql = sql.trim().trim_end_matches(';');
    let (name, columns) = sql.strip_prefix("create table ")?.strip_suffix(')')?.split_once('(')?;
    let name = name.trim();
    let is_plain_name = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    if !is_plain_name || ["partition by", "inherits"].iter().any(|clause| sql.contains(clause)) {
        return None;
    }
    let mut words = columns.split([' ', ',', '\n']).filter(|word| !word.is_empty());
    let (key, ty) = (words.next()?, words.next()?);
    let (strategy, bounds) = match ty {
        "int" | "integer" | "bigint" | "serial" => (
            "range",
            ["for values from (minvalue) to (2)", "for values from (2) to (4)", "default"].map(String::from),
        ),
        _ => ("hash", [0, 1, 2].map(|n| format!("for values with (modulus 3, remainder {n})"))),
    };
    let partition = |(n, bound)| format!("create table {SCHEMA}.{name}_{n} partition of {name} {bound}");
    let schema = format!("create schema if not exists {SCHEMA}");
    let partitions = [schema].into_iter().chain(bounds.iter().enumerate().map(partition)).collect();
    Some((format!("{sql} partition by {strategy} ({key})"), partitions))
}
