//! Chooses the arguments of calls by the rules in `arguments.txt`, whose first lines describe the format.

const RULES: &str = include_str!("arguments.txt");
/// Stands for a number that differs from row to row and from argument to argument.
const VARYING: &str = "$n";

/// The value of an argument, as an SQL expression.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Argument {
    /// An expression of the row number `g`, whose values are stored before the call is timed.
    Column(String),
    Constant(String),
}

struct Rule {
    names: &'static str,
    positions: &'static str,
    types: &'static str,
    value: &'static str,
}

impl Rule {
    fn parse(line: &'static str) -> Option<Rule> {
        let mut fields = line.splitn(4, " | ");
        Some(Rule {
            names: fields.next()?,
            positions: fields.next()?,
            types: fields.next()?,
            value: fields.next()?,
        })
    }

    fn applies(&self, call: &str, position: usize, ty: &str) -> bool {
        let is_named = |name: &str| {
            call.strip_prefix(name).is_some_and(|rest| name.contains('(') || rest.starts_with('('))
        };
        self.types.split(' ').any(|one| one == ty)
            && (self.positions == "*" || self.positions.split(' ').any(|one| one.parse() == Ok(position)))
            && (self.names == "*" || self.names.split(' ').any(is_named))
    }
}

/// The rules in the order of the file.
pub(super) struct Rules(Vec<Rule>);

fn rule_lines() -> impl Iterator<Item = &'static str> {
    RULES.lines().filter(|line| !line.is_empty() && !line.starts_with("-- "))
}

impl Rules {
    pub(super) fn built_in() -> Rules {
        Rules(rule_lines().filter_map(Rule::parse).collect())
    }

    /// Returns the types that have sample values for any call.
    pub(super) fn types(&self) -> Vec<&'static str> {
        let general = self.0.iter().filter(|rule| rule.names == "*" && rule.positions == "*");
        general.flat_map(|rule| rule.types.split(' ')).collect()
    }

    /// Returns the argument at `position`, from 1, of a `call` such as `left(text,int4)`. Returns `None` if
    /// the type has no sample values.
    pub(super) fn argument(&self, call: &str, position: usize, ty: &str) -> Option<Argument> {
        let rule = self.0.iter().find(|rule| rule.applies(call, position, ty))?;
        let value = format!("({})::{}", rule.value, type_in_sql(ty));
        if !value.contains(VARYING) {
            return Some(Argument::Constant(value));
        }
        let number = format!("(g % 10007 * {} % 10007)", 64 * position - 27);
        Some(Argument::Column(value.replace(VARYING, &number)))
    }
}

/// Returns how a cast names the type that `pg_type` calls `ty`.
pub(super) fn type_in_sql(ty: &str) -> String {
    match ty.strip_prefix('_') {
        Some(element) => type_in_sql(element) + "[]",
        // Without quotes, these names mean types of length one.
        None if ty == "char" || ty == "bit" => format!("\"{ty}\""),
        None => ty.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_rule_is_complete_and_every_type_has_varied_samples() {
        let rules = Rules::built_in();
        assert_eq!(rules.0.len(), rule_lines().count());
        for rule in &rules.0 {
            let is_position = |one: &str| one == "*" || one.parse::<usize>().is_ok();
            assert!(rule.positions.split(' ').all(is_position), "{}", rule.names);
        }
        for ty in rules.types() {
            assert!(matches!(rules.argument("f()", 1, ty), Some(Argument::Column(_))), "{ty}");
        }
    }

    #[test]
    fn a_rule_applies_by_name_or_by_the_start_of_a_signature() {
        let rule = Rule::parse("to_char(int4 age | 2 3 | text name | 'a | b'").unwrap();
        assert_eq!(rule.value, "'a | b'");
        assert!(rule.applies("to_char(int4,text)", 2, "text") && rule.applies("age(text)", 3, "name"));
        assert!(!rule.applies("to_char(date,text)", 2, "text") && !rule.applies("agent(text)", 2, "text"));
        assert!(!rule.applies("age(text)", 1, "text") && !rule.applies("age(text)", 2, "int4"));
    }
}
