//! Checks the imports among the modules of `engine/values` against the layers in the header of its `lib.rs`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::read_to_string;
use std::path::{Path, PathBuf};

fn source_folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../engine/values/src")
}

fn crate_root() -> String {
    read_to_string(source_folder().join("lib.rs")).expect("lib.rs")
}

/// Returns the cells of the rows of the header's table whose heading starts with `heading`.
fn table<'a>(root: &'a str, heading: &str) -> Vec<Vec<&'a str>> {
    let (_, rest) = root.split_once(heading).unwrap_or_else(|| panic!("no table {heading}"));
    let rows = rest.lines().skip(2).map_while(|line| line.strip_prefix("//! |"));
    rows.map(|row| row.split('|').map(str::trim).collect()).collect()
}

fn quoted(cell: &str) -> impl Iterator<Item = &str> {
    cell.split('`').skip(1).step_by(2)
}

/// Returns the height of each module's layer. A row without a name continues the layer of the row before it.
fn layers(root: &str) -> BTreeMap<&str, usize> {
    let (mut heights, mut height) = (BTreeMap::new(), 0);
    for row in table(root, "| layer | modules |").iter().rev() {
        for module in quoted(row[1]) {
            assert!(heights.insert(module, height).is_none(), "{module} is in the table twice");
        }
        height += usize::from(!row[0].is_empty());
    }
    heights
}

fn modules(root: &str) -> impl Iterator<Item = &str> {
    root.lines().filter_map(|line| {
        let (visibility, name) = line.strip_suffix(';')?.split_once("mod ")?;
        matches!(visibility, "" | "pub " | "pub(crate) ").then_some(name)
    })
}

/// Removes the comment lines and the test modules of a file that rustfmt has formatted.
fn product_code(source: &str) -> String {
    let (mut code, mut lines) = (String::new(), source.lines().peekable());
    while let Some(line) = lines.next() {
        if line == "#[cfg(test)]" && lines.peek().is_some_and(|next| next.ends_with('{')) {
            lines.find(|line| *line == "}");
        } else if !line.trim_start().starts_with("//") {
            code.extend([line, "\n"]);
        }
    }
    code
}

/// Reads the path or `use` tree at the start of `text`. Returns its paths, and the text after it.
fn paths(text: &str) -> (Vec<Vec<&str>>, &str) {
    if let Some(mut rest) = text.strip_prefix('{') {
        let mut all = Vec::new();
        loop {
            rest = rest.trim_start_matches(|c: char| c == ',' || c.is_whitespace());
            if let Some(after) = rest.strip_prefix('}') {
                return (all, after);
            }
            let (found, after) = paths(rest);
            all.extend(found);
            // This skips a new name after `as`.
            rest = &after[after.find([',', '}']).expect("the end of a list")..];
        }
    }
    let end = text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len());
    let (name, rest) = text.split_at(end);
    let Some(rest) = rest.strip_prefix("::") else { return (vec![vec![name]], rest) };
    let (mut all, rest) = paths(rest);
    all.iter_mut().for_each(|path| path.insert(0, name));
    (all, rest)
}

fn paths_after<'a>(code: &'a str, prefix: &str) -> Vec<Vec<&'a str>> {
    code.match_indices(prefix).flat_map(|(at, _)| paths(&code[at + prefix.len()..]).0).collect()
}

/// Returns the names that a module takes from the crate's root, which is `depth` levels above it.
fn names_from_root(code: &str, depth: usize) -> BTreeSet<&str> {
    let all = [paths_after(code, "crate::"), paths_after(code, &"super::".repeat(depth))];
    all.into_iter().flatten().map(|path| path[0]).collect()
}

/// A source file without its tests.
struct File {
    path: PathBuf,
    /// The top-level module that contains the file.
    module: String,
    depth: usize,
    code: String,
}

fn files() -> Vec<File> {
    let (mut pending, mut found) = (vec![source_folder()], Vec::new());
    while let Some(path) = pending.pop() {
        if let Ok(entries) = path.read_dir() {
            pending.extend(entries.map(|entry| entry.expect("an entry").path()));
        } else if path.extension().is_some_and(|extension| extension == "rs")
            && !path.ends_with("tests.rs")
            && !path.ends_with("lib.rs")
        {
            let code = product_code(&read_to_string(&path).expect("a source file"));
            let path = path.strip_prefix(source_folder()).expect("a file of the crate").to_owned();
            let top = path.components().next().expect("a name").as_os_str().to_string_lossy();
            let module = top.trim_end_matches(".rs").to_owned();
            let depth = path.components().count() - usize::from(path.ends_with("mod.rs"));
            found.push(File { path, module, depth, code });
        }
    }
    found
}

/// Returns the module that defines each name at the crate's root: a module, a re-export or an exported macro.
fn owners<'a>(root: &'a str, files: &'a [File]) -> BTreeMap<&'a str, &'a str> {
    let reexports = paths_after(root, "\npub use ").into_iter().map(|path| (path[path.len() - 1], path[0]));
    let macros = files.iter().flat_map(|file| {
        let names = paths_after(&file.code, "#[macro_export]\nmacro_rules! ");
        names.into_iter().map(|name| (name[0], file.module.as_str()))
    });
    let reexports = reexports.filter(|(_, owner)| *owner != "self");
    reexports.chain(macros).chain(modules(root).map(|module| (module, module))).collect()
}

#[test]
fn every_module_is_in_a_layer() {
    let root = crate_root();
    assert_eq!(BTreeSet::from_iter(layers(&root).into_keys()), modules(&root).collect());
}

#[test]
fn no_module_imports_from_a_higher_layer() {
    let (root, files) = (crate_root(), files());
    let (layers, owners) = (layers(&root), owners(&root, &files));
    let mut exceptions = BTreeSet::new();
    for row in table(&root, "| module | imports |") {
        exceptions.extend(quoted(row[0]).flat_map(|from| quoted(row[1]).map(move |to| (from, to))));
    }
    let (mut unused, mut wrong) = (exceptions.clone(), Vec::new());
    for file in &files {
        let (from, path) = (file.module.as_str(), file.path.display());
        for name in names_from_root(&file.code, file.depth) {
            let to = *owners.get(name).unwrap_or_else(|| panic!("{path}: no module defines `crate::{name}`"));
            if layers.get(to) > layers.get(from) {
                unused.remove(&(from, to));
                if !exceptions.contains(&(from, to)) {
                    wrong.push(format!("{path} imports `{name}`, but {to} is in a higher layer than {from}"));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "move the shared items down:\n{}", wrong.join("\n"));
    assert!(unused.is_empty(), "lib.rs lists imports from a higher layer that do not exist: {unused:?}");
}

#[test]
fn every_form_of_import_is_found() {
    let code = product_code(
        "use crate::{\n    a::{x, y},\n    B as C, d,\n};\nuse super::sibling;\nuse super::super::e::Z;\n\
         /// [`crate::documented`]\nfn f() { crate::g::h(); $crate::i!() }\n\
         #[cfg(test)]\nmod tests {\n    use crate::tested;\n}\nuse crate::j;\n",
    );
    assert_eq!(Vec::from_iter(names_from_root(&code, 2)), ["B", "a", "d", "e", "g", "i", "j"]);
}
