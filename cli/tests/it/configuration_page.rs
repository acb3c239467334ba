//! Checks that `docs/reference/configuration.md` lists the keys of every process exactly as `sextant ROLE --help` does.
//!
//! After changing an option, regenerate the tables with `UPDATE_EXPECTED=1 cargo test --test it configuration_page`.

use std::path::Path;
use std::process::Command;

use sextant_testkit::updating;

const ROLES: [&str; 5] = ["meta", "segment", "engine", "router", "controller"];
/// Options that a configuration file cannot have.
const FLAGS_ONLY: [&str; 3] = ["config", "help", "version"];

#[test]
fn the_configuration_page_has_every_key() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/configuration.md");
    let page = std::fs::read_to_string(&path).expect("docs/reference/configuration.md");
    let fresh = ROLES.iter().fold(page.clone(), |page, role| with_table(&page, role));
    if fresh != page && updating() {
        std::fs::write(&path, &fresh).expect("docs/reference/configuration.md can be written");
        return;
    }
    assert!(
        fresh == page,
        "docs/reference/configuration.md is not what `sextant ROLE --help` says; \
         `UPDATE_EXPECTED=1 cargo test --test it configuration_page` writes it anew"
    );
}

/// Returns the page with the table of `role` regenerated from the program's current options.
fn with_table(page: &str, role: &str) -> String {
    let begin = format!("<!-- keys of sextant {role} -->\n");
    let (before, rest) =
        page.split_once(&begin).unwrap_or_else(|| panic!("no line \"{}\"", begin.trim_end()));
    let (_, after) = rest.split_once("<!-- end -->").expect("an end of the table");
    let rows: String = keys(role).iter().map(|key| format!("{key}\n")).collect();
    format!(
        "{before}{begin}| key | value | meaning, default, reason |\n| --- | --- | --- |\n{rows}<!-- end -->{after}"
    )
}

/// Returns the documentation table, with one row for each option of the role.
fn keys(role: &str) -> Vec<String> {
    let output = Command::new(sextant_testkit::program()).args([role, "--help"]).output().expect("help");
    let help = String::from_utf8(output.stdout).expect("UTF-8");
    let (_, options) = help.split_once("\nOptions:\n").expect("a list of options");
    let mut found: Vec<(String, String, String)> = Vec::new();
    for line in options.lines().map(str::trim) {
        let text = match line.starts_with('-') {
            false => line,
            true => {
                // Flags and help text are separated by two spaces, as in "-h, --help  Print help", or are on separate lines.
                let (flags, text) = line.split_once("  ").unwrap_or((line, ""));
                let name = flags.rsplit_once("--").map_or("", |(_, name)| name);
                let (name, value) = name.split_once(' ').unwrap_or((name, ""));
                let value = value.trim_matches(|c: char| !c.is_alphanumeric()).to_owned();
                found.push((name.replace('-', "_"), value, String::new()));
                text
            }
        };
        if let Some((.., told)) = found.last_mut()
            && !text.trim().is_empty()
        {
            told.push_str(if told.is_empty() { "" } else { " " });
            told.push_str(text.trim());
        }
    }
    found.retain(|(name, ..)| !FLAGS_ONLY.contains(&name.as_str()));
    assert!(found.len() >= 5, "sextant {role} --help lists too few options: {found:?}");
    let row = |(name, value, text): (String, String, String)| {
        format!("| `{name}` | {value} | {} |", text.replace('|', "\\|"))
    };
    found.into_iter().map(row).collect()
}
