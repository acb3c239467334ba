//! User name maps in the format of PostgreSQL's pg_ident.conf. They say which roles an identity may log in as.

use sextant_sql::NameMapping;
use sextant_values::regex_first_group;

use super::words::{Field, Word, lines};
use super::{HbaParseError, MatchContext};

/// In the role of a mapping, this stands for the first group of the identity's regular expression.
const GROUP: &str = "\\1";

#[derive(Debug, Clone, PartialEq, Eq)]
struct Mapping {
    map: String,
    /// The identity, or a slash and a regular expression.
    identity: String,
    role: Word,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(in crate::auth) struct NameMaps(Vec<Mapping>);

impl NameMaps {
    pub(in crate::auth) fn parse(text: &str) -> Result<NameMaps, HbaParseError> {
        let parse = |(line, fields): (usize, Vec<Field>)| {
            mapping(&fields).map_err(|cause| HbaParseError { line, cause })
        };
        lines(text).into_iter().map(parse).collect::<Result<_, _>>().map(NameMaps)
    }

    pub(in crate::auth) fn has(&self, map: &str) -> bool {
        self.0.iter().any(|one| one.map == map)
    }

    /// Whether `identity` may log in as `role`. Without a map, they must be equal.
    pub(in crate::auth) fn admits(
        &self,
        map: Option<&str>,
        identity: &str,
        role: &str,
        context: &dyn MatchContext,
    ) -> bool {
        match map {
            None => identity == role,
            Some(map) => self.0.iter().any(|one| one.map == map && one.admits(identity, role, context)),
        }
    }
}

impl Mapping {
    fn admits(&self, identity: &str, role: &str, context: &dyn MatchContext) -> bool {
        let group = match self.identity.strip_prefix('/').map(|pattern| regex_first_group(identity, pattern))
        {
            Some(Ok(Some(group))) => Some(group),
            None if self.identity == identity => None,
            _ => return false,
        };
        if let Some(parent) = self.role.strip_unquoted_prefix('+') {
            return context.is_member(parent);
        }
        match (self.role.text.strip_prefix('/'), group) {
            (Some(pattern), _) => matches!(regex_first_group(role, pattern), Ok(Some(_))),
            // The result is a name, even if it reads like `all` or a pattern.
            (None, Some(group)) if self.role.text.contains(GROUP) => {
                group.is_some_and(|group| self.role.text.replace(GROUP, group) == role)
            }
            _ => self.role.is("all") || self.role.text == role,
        }
    }
}

fn mapping(fields: &[Field]) -> Result<Mapping, String> {
    if fields.iter().any(|field| field.len() > 1) {
        return Err("multiple values in ident field; put a value with a comma in double quotes".to_owned());
    }
    let [map, identity, role] = match &fields.iter().flatten().collect::<Vec<_>>()[..] {
        [map, identity, role] => [*map, *identity, *role],
        [first, _] if first.text.starts_with("include") => {
            return Err("include directives are not supported".to_owned());
        }
        [] | [_] | [_, _] => return Err("missing entry at end of line".to_owned()),
        _ => return Err("too many fields; put a value with a space in double quotes".to_owned()),
    };
    for word in [identity, role] {
        if let Some(file) = word.strip_unquoted_prefix('@') {
            return Err(format!("names in another file (\"@{file}\") are not supported"));
        }
        if let Some(Err(error)) = word.text.strip_prefix('/').map(|pattern| regex_first_group("", pattern)) {
            return Err(error.message.clone());
        }
    }
    Ok(Mapping { map: map.text.clone(), identity: identity.text.clone(), role: role.clone() })
}

/// Returns the rows of `pg_ident_file_mappings` for the text of a file.
pub(in crate::auth) fn shown(text: &str) -> Vec<NameMapping> {
    let show = |(line, fields): (usize, Vec<Field>)| {
        NameMapping::new(line, mapping(&fields).map(|one| [one.map, one.identity, one.role.text]))
    };
    lines(text).into_iter().map(show).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::auth::rules::Network;

    struct MemberOf(&'static str);

    impl MatchContext for MemberOf {
        fn is_member(&self, of: &str) -> bool {
            of == self.0
        }

        fn networks(&self) -> Vec<Network> {
            Vec::new()
        }
    }

    #[test]
    fn a_map_admits_only_its_own_pairs() {
        let text = "\u{feff}sso /^(.*)@example\\.com$ \\1\r\nsso root all\nsso \"CN x\" +staff\nsso bot /^job_\nother eve app\nsso /^no(x)?$ a\\1";
        let maps = NameMaps::parse(text).expect("valid");
        let admits = |identity, role| maps.admits(Some("sso"), identity, role, &MemberOf(""));
        assert!(admits("ann@example.com", "ann") && admits("root", "postgres") && admits("bot", "job_1"));
        for (identity, role) in [
            ("ann@example.com", "bob"),
            ("ann@example.com.evil", "ann"),
            ("all@example.com", "postgres"),
            ("/.*@example.com", "postgres"),
            ("eve", "app"),
            ("app", "app"),
            ("bot", "app"),
            ("CN x", "ann"),
            ("no", "a"),
        ] {
            assert!(!admits(identity, role), "{identity} as {role}");
        }
        assert!(maps.admits(Some("sso"), "CN x", "ann", &MemberOf("staff")));
        assert!(
            maps.admits(None, "app", "app", &MemberOf("")) && !maps.admits(None, "App", "app", &MemberOf(""))
        );
    }

    #[test]
    fn a_mistake_names_its_line() {
        for text in ["\nsso ann", "\nsso /( ann", "\nsso a,b ann", "\nsso a b c"] {
            assert_eq!(NameMaps::parse(text).expect_err(text).line, 2);
        }
    }
}
