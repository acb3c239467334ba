//! Checks the manual's links and index, and the addresses that released alerts and messages contain.

use std::fs::read_to_string;
use std::path::{Path, PathBuf};

/// Addresses that installed copies of a release show to their users. Never remove one.
const RELEASED: &[&str] = &[
    // The engine's warning about missing authentication, in 0.2.0 and in 0.3.0.
    "docs/connecting.md",
    "docs/security.md",
    // The notes that Helm prints.
    "docs/kubernetes.md#upgrading",
    "docs/operations/kubernetes.md#upgrading",
    // The engine's messages in 0.5.0.
    "docs/operations/backup.md",
    "docs/operations/security.md",
    "docs/reference/configuration.md",
    // The alerts' runbooks.
    "docs/operations.md#a-certificate-ends-soon",
    "docs/operations.md#a-disk-is-full-or-fills-up",
    "docs/operations.md#a-lease-is-not-renewed",
    "docs/operations.md#a-metadata-member-is-silent",
    "docs/operations.md#a-process-does-not-answer",
    "docs/operations.md#a-region-lags",
    "docs/operations.md#a-replica-lags",
    "docs/operations.md#a-replication-slot-is-behind-or-lost",
    "docs/operations.md#a-storage-node-or-a-zone-is-silent",
    "docs/operations.md#a-subscription-fails",
    "docs/operations.md#an-old-transaction",
    "docs/operations.md#commits-wait",
    "docs/operations.md#damage-is-not-repaired",
    "docs/operations.md#failovers-repeat",
    "docs/operations.md#few-files-left",
    "docs/operations.md#health-has-a-finding",
    "docs/operations.md#log-is-held-back",
    "docs/operations.md#logins-fail",
    "docs/operations.md#no-metadata-leader",
    "docs/operations.md#no-sql",
    "docs/operations.md#purge-is-behind",
    "docs/operations.md#purge-is-held-back",
    "docs/operations.md#the-archive-is-away",
    "docs/operations.md#the-archive-is-behind",
    "docs/operations.md#the-archive-is-damaged",
];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    std::fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path())
}

fn pages(folder: &Path) -> Vec<PathBuf> {
    entries(folder).filter(|path| path.extension().is_some_and(|extension| extension == "md")).collect()
}

/// Returns the text of a page without its code blocks.
fn prose(page: &Path) -> String {
    read_to_string(page).expect("a page").split("\n```").step_by(2).collect()
}

/// Returns the anchor that GitHub gives a heading.
fn anchor_of(heading: &str) -> String {
    let title = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
    title.chars().filter(|c| c.is_alphanumeric() || matches!(c, '-' | '_')).collect()
}

/// Returns whether the file and the heading exist to which `address` leads from the page `from`.
fn resolves(from: &Path, address: &str) -> bool {
    let (file, anchor) = address.split_once('#').unwrap_or((address, ""));
    let target = if file.is_empty() { from.to_owned() } else { from.with_file_name(file) };
    let is_heading = |line: &str| line.starts_with('#') && anchor_of(line) == anchor;
    target.exists() && (anchor.is_empty() || prose(&target).lines().any(is_heading))
}

#[test]
fn released_addresses_keep_working() {
    let readme = root().join("README.md");
    for address in RELEASED {
        assert!(resolves(&readme, address), "a release refers to {address}, which no longer exists");
    }
    for wrong in ["docs/operations.md#commits", "docs/none.md", "#none"] {
        assert!(!resolves(&readme, wrong), "{wrong}");
    }
}

#[test]
fn links_lead_to_pages_and_headings() {
    let docs = root().join("docs");
    let folders = entries(&docs).filter(|path| path.is_dir()).chain([root(), docs]);
    let (mut links, mut broken) = (0, Vec::new());
    for page in folders.flat_map(|folder| pages(&folder)) {
        let text = prose(&page);
        let addresses = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        for address in addresses.filter(|address| !address.contains("://")) {
            links += 1;
            if !resolves(&page, address) {
                broken.push(format!("{}: {address}", page.display()));
            }
        }
    }
    assert!(links > 50 && broken.is_empty(), "of {links} links, these are broken: {broken:#?}");
}

#[test]
fn the_index_lists_every_page() {
    let docs = root().join("docs");
    let index = prose(&docs.join("README.md"));
    for folder in ["getting-started", "guides", "operations", "reference", "internals"] {
        for page in pages(&docs.join(folder)) {
            let address = page.strip_prefix(&docs).expect("a page of the manual").display();
            assert!(index.contains(&format!("]({address})")), "docs/README.md does not list {address}");
        }
    }
}

/// Returns the Rust files in a folder and below it.
fn sources(folder: &Path) -> Vec<PathBuf> {
    let below = |path: PathBuf| if path.is_dir() { sources(&path) } else { vec![path] };
    entries(folder).flat_map(below).filter(|path| path.extension().is_some_and(|end| end == "rs")).collect()
}

#[test]
fn the_tests_of_postgresqls_security_fixes_exist() {
    let page = prose(&root().join("docs/internals/postgres-security-fixes.md"));
    let (tested, _) = page.split_once("## Fixes that do not apply").expect("the last section");
    let (_, tested) = tested.split_once("\n## ").expect("the first section");
    let last_cells = tested.lines().filter_map(|row| row.strip_suffix(" |")?.rsplit("| ").next());
    let named: Vec<&str> = last_cells
        .filter(|cell| cell.starts_with('`'))
        .flat_map(|cell| cell.split('`').skip(1).step_by(2))
        .collect();
    let answers = root().join("engine/sql/tests/answers");
    let files = [sources(&root().join("engine")), sources(&root().join("cli/tests"))].concat();
    for test in &named {
        let exists = match test.split_once("::") {
            Some((file, function)) => files
                .iter()
                .filter(|path| path.ends_with(file))
                .any(|path| read_to_string(path).expect("a source").contains(&format!("fn {function}()"))),
            None => answers.join(format!("{test}.sql")).is_file(),
        };
        assert!(exists, "the page names the test {test}, which does not exist");
    }
    for file in entries(&answers.join("security")) {
        let test = format!("security/{}", file.file_stem().expect("a name").display());
        assert!(named.contains(&test.as_str()), "the page does not name the test {test}");
    }
}
