//! Splits the output of `pg_dump --verbose` into its objects.

use std::collections::BTreeSet;

use super::Definition;
use crate::catalog::Address;

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) definition: Definition,
    /// The type that the dump gives it, such as `FK CONSTRAINT`.
    pub(crate) kind: String,
    /// Whether it needs an earlier entry of the same dump.
    pub(crate) depends_on_entry: bool,
    /// The object that it creates, if that has an OID.
    pub(super) address: Option<Address>,
    /// Whether it sets the privileges of an object that comes with the server or with an extension.
    pub(super) is_acl_of_provided: bool,
}

impl From<Definition> for Entry {
    fn from(definition: Definition) -> Entry {
        Entry { definition, ..Entry::default() }
    }
}

/// Returns the text that ends the string, quoted name or comment that is still open after `line`. `open` is the same for its start.
fn open_quote(mut line: &str, mut open: Option<String>) -> Option<String> {
    loop {
        if let Some(end) = open.take() {
            let Some((_, rest)) = line.split_once(&end) else { return Some(end) };
            line = rest;
        }
        let (before, rest) = line.split_at(line.find(['\'', '"', '$', '-'])?);
        let is_word = |c: char| c.is_alphanumeric() || c == '_';
        let length = match rest.strip_prefix('$').map(|tag| tag.trim_start_matches(is_word)) {
            Some(after) if after.starts_with('$') && !before.ends_with(is_word) => {
                rest.len() - after.len() + 1
            }
            _ if rest.starts_with("--") => return None,
            _ if rest.starts_with(['\'', '"']) => 1,
            _ => 0,
        };
        (open, line) = ((length > 0).then(|| rest[..length].to_owned()), &rest[length.max(1)..]);
    }
}

/// Parses `215 (class 1259 OID 16385)` into the entry's number and the address.
fn numbered(header: &str) -> Option<(&str, Address)> {
    let (number, rest) = header.split_once(" (class ")?;
    let (class, oid) = rest.trim_end().strip_suffix(')')?.split_once(" OID ")?;
    Some((number, (class.parse().ok()?, oid.parse().ok()?)))
}

/// Turns `orders; Type: TABLE; Schema: public; Owner: app` into `TABLE` and `TABLE public.orders`.
fn kind_and_object(header: &str) -> (String, String) {
    let (name, rest) = header.rsplit_once("; Type: ").unwrap_or((header, ""));
    let (kind, rest) = rest.split_once("; Schema: ").unwrap_or_default();
    let object = match rest.split_once("; Owner: ") {
        Some((schema, _)) if schema != "-" && !matches!(kind, "ACL" | "COMMENT") => {
            format!("{kind} {schema}.{name}")
        }
        _ => format!("{kind} {name}"),
    };
    (kind.to_owned(), object)
}

/// Returns a script without its commands for psql.
pub(crate) fn without_psql_commands(script: &str) -> String {
    let mut open = None;
    let is_sql = |line: &&str| {
        let is_sql = open.is_some() || !line.starts_with('\\');
        if is_sql {
            open = open_quote(line, open.take());
        }
        is_sql
    };
    script.split_inclusive('\n').filter(is_sql).collect()
}

/// Splits a dump at the comments that introduce its objects. The settings before and between them are left out.
pub(crate) fn split_dump(dump: &str) -> Vec<Entry> {
    let (mut entries, mut numbers, mut open) = (Vec::<Entry>::new(), BTreeSet::new(), None);
    for line in dump.split_inclusive('\n') {
        let is_quoted = open.is_some();
        let after = |start: &str| line.strip_prefix(start).filter(|_| !is_quoted);
        if let Some((number, address)) = after("-- TOC entry ").and_then(numbered) {
            numbers.insert(number);
            entries.push(Entry { address: (address.1 != 0).then_some(address), ..Entry::default() });
        }
        let Some(entry) = entries.last_mut() else { continue };
        if let Some(dependencies) = after("-- Dependencies: ") {
            entry.depends_on_entry = dependencies.split_whitespace().any(|number| numbers.contains(number));
        } else if let Some(header) = after("-- Name: ") {
            (entry.kind, entry.definition.object) = kind_and_object(header);
            entry.is_acl_of_provided = entry.kind == "ACL" && !entry.depends_on_entry;
        } else if ["--", "\\", "SET default_table_access_method "]
            .into_iter()
            .all(|start| after(start).is_none())
        {
            open = open_quote(line, open);
            entry.definition.sql += line;
        }
    }
    entries
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dump_is_split_only_outside_strings() {
        let body = "CREATE FUNCTION f(a$b$ int) AS $_$ it's\r\n-- TOC entry 9 (class 0 OID 0)\n\\n $1 $_$; -- isn't\n";
        let comment = "COMMENT ON TABLE \"a'b\" IS 'one\n-- two';\n";
        let dump = format!(
            "\\restrict key\nSET a = 1;\n--\n-- TOC entry 1 (class 1255 OID 16400)\n-- Name: f(integer); Type: FUNCTION; Schema: s; Owner: o\n--\n{body}\
             SET default_table_access_method = heap;\n\
             -- TOC entry 2 (class 0 OID 0)\n-- Name: TABLE t; Type: COMMENT; Schema: s; Owner: o\n{comment}\\unrestrict key\n"
        );
        let entry = |object: &str, sql: &str| Entry {
            kind: object.split(' ').take(1).collect(),
            ..Entry::from(Definition { object: object.to_owned(), sql: sql.to_owned() })
        };
        assert_eq!(without_psql_commands(&format!("\\restrict it's\n{body}\\c a\n")), body);
        let function = Entry { address: Some((1255, 16400)), ..entry("FUNCTION s.f(integer)", body) };
        assert_eq!(split_dump(&dump), [function, entry("COMMENT TABLE t", comment)]);
    }

    #[test]
    fn an_acl_without_its_object_belongs_to_a_provided_one() {
        let acl = |of: u32| {
            format!(
                "-- TOC entry 5{of} (class 0 OID 0)\n-- Dependencies: {of}\n-- Name: FUNCTION f(); Type: ACL; Schema: s; Owner: o\n"
            )
        };
        let entries = split_dump(&format!("-- TOC entry 1 (class 1255 OID 16400)\n{}{}", acl(1), acl(2)));
        assert_eq!(
            entries.iter().map(|entry| entry.is_acl_of_provided).collect::<Vec<_>>(),
            [false, false, true]
        );
    }
}
