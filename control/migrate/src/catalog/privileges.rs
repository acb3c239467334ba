//! Turns an ACL, given as a JSON array of `aclitem` texts, into attributes that do not depend on its order or the server.

use std::collections::BTreeSet;

const NAMES: [(char, &str); 11] = [
    ('r', "SELECT"),
    ('a', "INSERT"),
    ('w', "UPDATE"),
    ('d', "DELETE"),
    ('D', "TRUNCATE"),
    ('x', "REFERENCES"),
    ('t', "TRIGGER"),
    ('m', "MAINTAIN"),
    ('X', "EXECUTE"),
    ('U', "USAGE"),
    ('C', "CREATE"),
];

/// The start of the labels of grants.
pub(crate) const GRANT: &str = "grant to ";

/// Returns the grantee, the letters and the grantor of each item. Which names are quoted depends on the server's locale.
fn items(acl: &str) -> impl Iterator<Item = [String; 3]> {
    serde_json::from_str::<Vec<String>>(acl).unwrap_or_default().into_iter().map(|item| {
        let mut is_quoted = false;
        let mut parts = item.split(|c: char| {
            is_quoted ^= c == '"';
            !is_quoted && matches!(c, '=' | '/')
        });
        std::array::from_fn(|_| match parts.next().unwrap_or_default() {
            "" => "PUBLIC".to_owned(),
            part => part
                .strip_prefix('"')
                .and_then(|part| part.strip_suffix('"'))
                .unwrap_or(part)
                .replace("\"\"", "\""),
        })
    })
}

/// Returns one attribute for each pair of a grantee and a grantor.
pub(super) fn attributes(acl: &str) -> impl Iterator<Item = (String, String)> {
    items(acl).map(|[grantee, letters, grantor]| {
        // GRANT ALL includes MAINTAIN only from version 17 on. It is not compared beside the other privileges for DDL.
        let is_compared = |letter: char| letter != 'm' || !letters.contains(['t', 'x']);
        let names = NAMES.iter().filter(|(letter, _)| is_compared(*letter)).filter_map(|(letter, name)| {
            let (_, rest) = letters.split_once(*letter)?;
            Some(format!("{name}{}", if rest.starts_with('*') { " WITH GRANT OPTION" } else { "" }))
        });
        (format!("{GRANT}{grantee} by {grantor}"), names.collect::<Vec<_>>().join(", "))
    })
}

/// Returns who, apart from the owner, may use an object that has a single privilege.
pub(super) fn grantees(acl: &str) -> String {
    let others = items(acl).filter(|[grantee, _, grantor]| grantee != grantor);
    let names: BTreeSet<String> = others.map(|[grantee, ..]| grantee).collect();
    if names.contains("PUBLIC") { "PUBLIC".to_owned() } else { Vec::from_iter(names).join(", ") }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed(acl: &str) -> Vec<String> {
        attributes(acl).map(|(label, value)| format!("{label}: {value}")).collect()
    }

    #[test]
    fn grants_keep_their_grantor_and_option() {
        assert_eq!(
            listed(r#"["=r/ann", "\"a=\"\"/b\"=a*r/\"é\""]"#),
            ["grant to PUBLIC by ann: SELECT", "grant to a=\"/b by é: SELECT, INSERT WITH GRANT OPTION"]
        );
    }

    #[test]
    fn grant_all_is_the_same_in_all_versions() {
        assert_eq!(listed(r#"["a=arwdDxtm/a"]"#), listed(r#"["a=arwdDxt/a"]"#));
        assert_ne!(listed(r#"["b=rm/a"]"#), listed(r#"["b=r/a"]"#));
    }

    #[test]
    fn public_stands_for_all_grantees() {
        assert_eq!(grantees(r#"["a=X/a", "b=X/a", "=X/a"]"#), "PUBLIC");
        assert_eq!(grantees(r#"["a=X/a", "c=X/a", "b=X/a"]"#), "b, c");
    }
}
