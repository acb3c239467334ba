//! Turns signatures into statements that make one call for each row of a table and return one row.
//!
//! Each list of arguments gets a table with only those columns. In one table with a column for each type, the
//! time to reach a column would hide that of most calls.

use std::collections::{BTreeMap, BTreeSet};

use super::arguments::{Argument, Rules, type_in_sql};
use super::lines::{Group, Line};
use super::signatures::{Kind, Signature};

/// Returns the groups of lines, and the number of signatures that have no line because a type has no samples.
pub(super) fn groups(signatures: &[Signature]) -> (Vec<Group>, usize) {
    let rules = Rules::built_in();
    let mut conversions = Vec::new();
    for ty in rules.types() {
        for kind in [Kind::Input, Kind::Output] {
            let types = vec![ty.to_owned()];
            conversions.push(Signature { kind, name: String::new(), types, is_variadic: false });
        }
    }
    let mut by_setup: BTreeMap<String, Vec<Line>> = BTreeMap::new();
    let (mut names, mut without_arguments) = (BTreeSet::new(), 0);
    for signature in signatures.iter().chain(&conversions) {
        let calls: Vec<(String, Line)> =
            instances(signature).iter().filter_map(|types| call(signature, types, &rules)).collect();
        without_arguments += usize::from(calls.is_empty());
        for (setup, line) in calls {
            // An instance of a polymorphic function may have the types of another overload.
            if names.insert(line.name.clone()) {
                by_setup.entry(setup).or_default().push(line);
            }
        }
    }
    let groups = by_setup.into_iter().map(|(setup, lines)| Group { setup, reset: String::new(), lines });
    (groups.collect(), without_arguments)
}

/// Returns the lists of concrete argument types: two for most polymorphic signatures, and otherwise one. A
/// variadic parameter gets two arguments.
fn instances(signature: &Signature) -> BTreeSet<Vec<String>> {
    let mut types: Vec<&str> = signature.types.iter().map(String::as_str).collect();
    if signature.is_variadic
        && let Some(last) = types.pop()
    {
        types.extend([last.trim_start_matches('_'); 2]);
    }
    let has_range = types.iter().any(|ty| ty.starts_with("any") && ty.ends_with("range"));
    let second = if has_range { ("numeric", "num") } else { ("text", "") };
    let instance = |(element, range): (&str, &str)| -> Vec<String> {
        let concrete = |ty: &str| match ty {
            "any" | "anyelement" | "anynonarray" | "anycompatible" | "anycompatiblenonarray" => {
                element.to_owned()
            }
            "anyarray" | "anycompatiblearray" => format!("_{element}"),
            "anyrange" | "anycompatiblerange" => format!("{range}range"),
            "anymultirange" | "anycompatiblemultirange" => format!("{range}multirange"),
            // `schema.sql` defines these two types.
            "anyenum" => "mood".to_owned(),
            "record" => "pair".to_owned(),
            _ => ty.to_owned(),
        };
        types.iter().copied().map(concrete).collect()
    };
    [("int4", "int4"), second].into_iter().map(instance).collect()
}

/// Returns the statements that store the arguments, and the line. Returns `None` if a type has no samples.
fn call(signature: &Signature, types: &[String], rules: &Rules) -> Option<(String, Line)> {
    let Signature { kind, name, .. } = signature;
    let label = format!("{name}({})", types.join(","));
    let (mut columns, mut args) = (vec!["g as id".to_owned()], Vec::new());
    for (position, ty) in (1..).zip(types) {
        match rules.argument(&label, position, ty)? {
            Argument::Constant(value) => args.push(value),
            Argument::Column(value) => {
                let cast = if *kind == Kind::Input { "::text" } else { "" };
                columns.push(format!("{value}{cast} as a{position}"));
                args.push(format!("a{position}"));
            }
        }
    }
    // The last statement reads the new rows once, so that the first line does not pay for that.
    let setup = format!(
        "drop table if exists arguments; \
         create table arguments as select {} from generate_series(1, {{rows}}) g; \
         select count(*) from arguments",
        columns.join(", ")
    );
    let timed = statement(*kind, name, types, &args)?;
    Some((setup, Line { name: format!("{}:{label}", prefix(*kind)), timed }))
}

fn prefix(kind: Kind) -> &'static str {
    match kind {
        Kind::Scalar => "function",
        Kind::SetReturning => "set",
        Kind::Aggregate | Kind::OrderedSet(_) => "aggregate",
        Kind::Window => "window",
        Kind::Operator => "operator",
        Kind::Cast => "cast",
        Kind::Input => "input",
        Kind::Output => "output",
    }
}

fn statement(kind: Kind, name: &str, types: &[String], args: &[String]) -> Option<String> {
    let count = |value: String| format!("select count({value}) from arguments");
    let list = args.join(", ");
    Some(match (kind, args) {
        (Kind::Scalar, _) => count(format!("\"{name}\"({list})")),
        (Kind::SetReturning, _) => format!("select count(*) from arguments, \"{name}\"({list}) s"),
        (Kind::Aggregate, []) => format!("select \"{name}\"(*) is null from arguments"),
        (Kind::Aggregate, _) => format!("select \"{name}\"({list}) is null from arguments"),
        (Kind::OrderedSet(direct), _) => {
            let (direct, sorted) = args.split_at_checked(direct)?;
            let (direct, sorted) = (direct.join(", "), sorted.join(", "));
            format!("select \"{name}\"({direct}) within group (order by {sorted}) is null from arguments")
        }
        (Kind::Window, _) => {
            format!(
                "select count(v) from (select \"{name}\"({list}) over (order by id) as v from arguments) s"
            )
        }
        (Kind::Operator, [left, right]) => count(format!("{left} {name} {right}")),
        (Kind::Operator, _) => count(format!("{name} {list}")),
        (Kind::Cast, _) => count(format!("{list}::{}", type_in_sql(name))),
        (Kind::Input, _) => count(format!("{list}::{}", type_in_sql(types.first()?))),
        (Kind::Output, _) => count(format!("{list}::text")),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn signature(kind: Kind, name: &str, types: &[&str]) -> Signature {
        let types = types.iter().map(|ty| (*ty).to_owned()).collect();
        Signature { kind, name: name.to_owned(), types, is_variadic: false }
    }

    fn timed(kind: Kind, name: &str, types: &[&str]) -> String {
        let signature = signature(kind, name, types);
        call(&signature, &signature.types, &Rules::built_in()).unwrap().1.timed
    }

    #[test]
    fn each_kind_is_called_in_its_own_way() {
        assert_eq!(
            timed(Kind::Scalar, "date_trunc", &["text", "timestamp"]),
            "select count(\"date_trunc\"(('month')::text, a2)) from arguments"
        );
        assert_eq!(timed(Kind::Operator, "+", &["int4", "int8"]), "select count(a1 + a2) from arguments");
        assert_eq!(timed(Kind::Operator, "-", &["int4"]), "select count(- a1) from arguments");
        assert_eq!(timed(Kind::Cast, "char", &["text"]), "select count(a1::\"char\") from arguments");
        assert_eq!(timed(Kind::Input, "", &["_int4"]), "select count(a1::int4[]) from arguments");
        assert_eq!(timed(Kind::Aggregate, "count", &[]), "select \"count\"(*) is null from arguments");
        assert_eq!(
            timed(Kind::OrderedSet(1), "percentile_cont", &["float8", "float8"]),
            "select \"percentile_cont\"((0.9)::float8) within group (order by a2) is null from arguments"
        );
    }

    #[test]
    fn polymorphic_and_variadic_parameters_get_concrete_types() {
        let lists = |signature: Signature| -> Vec<String> {
            instances(&signature).iter().map(|types| types.join(",")).collect()
        };
        let of = |types: &[&str]| signature(Kind::Scalar, "f", types);
        assert_eq!(lists(of(&["anyarray", "anyelement"])), ["_int4,int4", "_text,text"]);
        assert_eq!(lists(of(&["anyrange", "anyelement"])), ["int4range,int4", "numrange,numeric"]);
        assert_eq!(lists(Signature { is_variadic: true, ..of(&["jsonb", "_text"]) }), ["jsonb,text,text"]);
    }

    #[test]
    fn calls_with_equal_arguments_share_a_table() {
        let of = |name: &str, ty: &str| signature(Kind::Scalar, name, &[ty]);
        let (groups, without_arguments) =
            groups(&[of("upper", "text"), of("lower", "text"), of("lower", "text"), of("f", "internal")]);
        assert_eq!(without_arguments, 1);
        let group = groups.iter().find(|group| group.lines[0].name == "function:upper(text)").unwrap();
        let names: Vec<&str> = group.lines.iter().map(|line| line.name.as_str()).collect();
        assert_eq!(names, ["function:upper(text)", "function:lower(text)", "output:(text)"]);
    }
}
