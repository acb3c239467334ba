//! Checks that the functions, layers and boundaries named in `docs/ARCHITECTURE.md` match the code.

use std::collections::{BTreeMap, BTreeSet};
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

fn read(path: &str) -> String {
    read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

fn manifest(folder: &str) -> toml::Table {
    read(&format!("{folder}/Cargo.toml")).parse().expect("a manifest")
}

/// The folder of each crate, with the folders of its direct dependencies within the workspace.
type Graph = BTreeMap<String, Vec<String>>;

/// Reads the dependencies in the given sections of the manifests.
fn graph(sections: &[&str]) -> Graph {
    let workspace = &manifest(".")["workspace"];
    let dependencies = |member: &str| {
        let manifest = manifest(member);
        let names = sections.iter().filter_map(|section| manifest.get(*section)?.as_table()).flatten();
        let own = names.filter(|(name, _)| name.starts_with("sextant"));
        own.map(|(name, _)| workspace["dependencies"][name]["path"].as_str().expect("a path").into())
            .collect()
    };
    let members = workspace["members"].as_array().expect("members").iter().filter_map(toml::Value::as_str);
    members.map(|member| (member.to_owned(), dependencies(member))).collect()
}

/// Returns the direct and indirect dependencies of a crate.
fn reachable<'a>(graph: &'a Graph, from: &str) -> BTreeSet<&'a str> {
    let (mut found, mut next) = (BTreeSet::new(), Vec::from_iter(&graph[from]));
    while let Some(folder) = next.pop() {
        if found.insert(folder.as_str()) {
            next.extend(&graph[folder]);
        }
    }
    found
}

/// Returns the cells of the rows that start with a folder, in one section of the page.
fn rows<'a>(page: &'a str, heading: &str) -> Vec<Vec<&'a str>> {
    let (_, section) = page.split_once(heading).unwrap_or_else(|| panic!("no section {heading}"));
    let lines = section.lines().take_while(|line| !line.starts_with('#'));
    lines.filter(|line| line.starts_with("| `")).map(|line| line.split('|').skip(1).collect()).collect()
}

fn folders(cell: &str) -> Vec<&str> {
    cell.split('`').skip(1).step_by(2).map(|folder| folder.trim_end_matches('/')).collect()
}

#[test]
fn the_crate_table_lists_every_crate_above_its_dependencies() {
    let (page, graph) = (read("docs/ARCHITECTURE.md"), graph(&["dependencies"]));
    let mut below = BTreeSet::new();
    for row in rows(&page, "## Crates\n").iter().rev() {
        let member = folders(row[0])[0];
        let all = reachable(&graph, member);
        let upward = Vec::from_iter(all.difference(&below));
        assert!(upward.is_empty(), "{member} depends on {upward:?}, which the table has above it");
        let indirect = all.iter().flat_map(|other| &graph[*other]).map(String::as_str).collect();
        assert_eq!(BTreeSet::from_iter(folders(row[2])), &all - &indirect, "the dependencies of {member}");
        below.insert(member);
    }
    assert_eq!(below, graph.keys().map(String::as_str).collect(), "the crates in the table");
}

#[test]
fn no_crate_crosses_a_boundary() {
    let (page, graph) = (read("docs/ARCHITECTURE.md"), graph(&["dependencies", "dev-dependencies"]));
    let boundaries = rows(&page, "### Boundaries\n");
    assert!(!boundaries.is_empty());
    for row in boundaries {
        for member in folders(row[0]) {
            let all = reachable(&graph, member);
            for other in folders(row[1]) {
                assert!(graph.contains_key(other), "there is no crate {other}");
                assert!(!all.contains(other), "{member} depends on {other}.{}", row[2]);
            }
        }
    }
}

/// Cargo would never run such tests, and would not say so.
#[test]
fn a_library_without_a_test_target_has_no_tests() {
    for member in graph(&[]).keys() {
        if manifest(member).get("lib").and_then(|lib| lib.get("test")?.as_bool()) != Some(false) {
            continue;
        }
        for (path, source) in sources(member) {
            let has_test = source.contains("#[test]") || source.contains("#[tokio::test");
            assert!(!has_test, "{} has a test, but {member} sets `test = false`", path.display());
        }
    }
}

/// Returns the path and text of each Rust file in a crate's `src` folder.
fn sources(member: &str) -> Vec<(PathBuf, String)> {
    let (mut paths, mut found) = (vec![root().join(member).join("src")], Vec::new());
    while let Some(path) = paths.pop() {
        if let Ok(entries) = path.read_dir() {
            paths.extend(entries.map(|entry| entry.expect("an entry").path()));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let source = read_to_string(&path).expect("a source file");
            found.push((path, source));
        }
    }
    found
}

/// Whether source text names a lock of `std` or `parking_lot`, in a path or a list of imports.
fn names_uncounted_lock(source: &str) -> bool {
    let is_separator = |c: char| !c.is_alphanumeric() && c != '_';
    ["std::sync::", "parking_lot::"].iter().flat_map(|prefix| source.split(*prefix).skip(1)).any(|rest| {
        let end = if rest.starts_with('{') { rest.find(';') } else { rest.find(is_separator) };
        rest[..end.unwrap_or(rest.len())].split(is_separator).any(|name| matches!(name, "Mutex" | "RwLock"))
    })
}

/// Any other blocking lock would escape the budget of `engine/tests/shared_locks.rs`.
#[test]
fn the_engine_takes_its_locks_from_one_module() {
    assert!(
        names_uncounted_lock("use std::sync::{Arc, Mutex};")
            && names_uncounted_lock("parking_lot::RwLock<u8>")
    );
    assert!(!names_uncounted_lock("std::sync::Arc<Mutex<u8>>"));
    let exempt = ["engine/resources/src/sync", "engine/models", "engine/pages/src/testing"];
    for member in graph(&[]).keys().filter(|member| member.starts_with("engine")) {
        for (path, source) in sources(member) {
            let is_exempt = exempt.iter().any(|folder| path.starts_with(root().join(folder)));
            assert!(
                is_exempt || !names_uncounted_lock(&source),
                "{} must use sextant_resources::sync",
                path.display()
            );
        }
    }
}

#[test]
fn a_wrong_name_is_found() {
    let here = "`cli/tests/it/architecture.rs::a_wrong_name_is_found`";
    assert_eq!(steps(here).into_iter().filter_map(|step| missing(&root(), step)).count(), 0);
    for wrong in ["`cli/tests/it/architecture.rs::a_wrong_name`", "`cli/tests/none.rs::steps`"] {
        assert_eq!(steps(wrong).into_iter().filter_map(|step| missing(&root(), step)).count(), 1, "{wrong}");
    }
    assert_eq!(steps("no steps, `code` alone"), []);
}
