//! Checks that the functions and crate dependencies named in `docs/ARCHITECTURE.md` match the code.

use std::fs::read_to_string;
use std::path::{Path, PathBuf};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// Returns the file and function of each `path/file.rs::function` reference in `text`.
fn steps(text: &str) -> Vec<(&str, &str)> {
    let quoted = text.split('`').skip(1).step_by(2);
    quoted.filter_map(|code| code.split_once(".rs::")).collect()
}

/// Returns an error message if the file or function does not exist.
fn missing(root: &Path, (file, function): (&str, &str)) -> Option<String> {
    let source = match read_to_string(root.join(format!("{file}.rs"))) {
        Ok(source) => source,
        Err(error) => return Some(format!("{file}.rs: {error}")),
    };
    let declared = source.match_indices(&format!("fn {function}")).any(|(at, found)| {
        let next = source[at + found.len()..].chars().next();
        next.is_some_and(|c| c == '(' || c == '<')
    });
    (!declared).then(|| format!("{file}.rs has no function {function}"))
}

#[test]
fn the_steps_of_a_write_and_of_a_select_are_functions() {
    let page = read_to_string(root().join("docs/ARCHITECTURE.md")).expect("docs/ARCHITECTURE.md");
    for life in ["## The life of a write\n", "## The life of a SELECT by index\n"] {
        let (_, section) = page.split_once(life).unwrap_or_else(|| panic!("no section \"{}\"", life.trim()));
        let section = section.split("\n## ").next().unwrap_or_default();
        let steps = steps(section);
        assert!(steps.len() >= 5, "{} names {} functions", life.trim(), steps.len());
        let wrong: Vec<String> = steps.into_iter().filter_map(|step| missing(&root(), step)).collect();
        assert!(wrong.is_empty(), "docs/ARCHITECTURE.md, {}:\n{}", life.trim(), wrong.join("\n"));
    }
}

#[test]
fn the_crate_table_lists_the_dependencies_of_every_crate() {
    let read =
        |path: &str| read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"));
    let table_of = |path: &str| read(path).parse::<toml::Table>().expect("a manifest");
    let workspace = &table_of("Cargo.toml")["workspace"];
    let page = read("docs/ARCHITECTURE.md");
    for member in workspace["members"].as_array().expect("members").iter().filter_map(toml::Value::as_str) {
        let manifest = table_of(&format!("{member}/Cargo.toml"));
        let names = manifest
            .get("dependencies")
            .and_then(toml::Value::as_table)
            .into_iter()
            .flat_map(|all| all.keys());
        let folders = names.filter_map(|name| workspace["dependencies"].get(name)?.get("path")?.as_str());
        let mut expected: Vec<String> = folders.map(|folder| format!("`{folder}/`")).collect();
        expected.sort();
        let row = page.lines().find(|line| line.starts_with(&format!("| `{member}/` |")));
        let listed = row.and_then(|row| row.trim_end_matches('|').rsplit('|').next()).map(str::trim);
        assert_eq!(listed, Some(expected.join(", ").as_str()), "the dependencies of {member}");
    }
}

#[test]
fn a_wrong_name_is_found() {
    let here = "`cli/tests/architecture.rs::a_wrong_name_is_found`";
    assert_eq!(steps(here).into_iter().filter_map(|step| missing(&root(), step)).count(), 0);
    for wrong in ["`cli/tests/architecture.rs::a_wrong_name`", "`cli/tests/none.rs::steps`"] {
        assert_eq!(steps(wrong).into_iter().filter_map(|step| missing(&root(), step)).count(), 1, "{wrong}");
    }
    assert_eq!(steps("no steps, `code` alone"), []);
}
