//! Finds the files that belong with `pg_hba.conf`: the user name maps, and the keys and certificates
//! that its rules name.
//!
//! Invariant: such a file never has the name of another file of the plan or of a host.

use std::collections::BTreeMap;
use std::path::Path;

use sextant_engine::auth::check_file_of_option;
use sextant_engine::auth::rules::shown::hba_file_rules;

use super::DeployError;
use super::folder::{LAYOUT_FILE, read_text};
use super::names;
use super::render::HBA_FILE;
use super::spec::Spec;

const IDENT_FILE: &str = "pg_ident.conf";
/// The options of a rule whose values are paths.
const PATH_OPTIONS: [&str; 3] = ["jwks_file", "jwks_ca_file", "ldapcafile"];
const EXTENSIONS: [&str; 4] = [".json", ".jwks", ".pem", ".crt"];

/// The text of each file, by its name.
pub(super) type LoginFiles = BTreeMap<String, String>;

/// Whether an engine reads the file with this name together with its rules.
pub(super) fn is_read_with_rules(name: &str) -> bool {
    [HBA_FILE, IDENT_FILE].contains(&name) || can_be_distributed(name)
}

fn can_be_distributed(name: &str) -> bool {
    names::is_plain(name) && name != LAYOUT_FILE && EXTENSIONS.iter().any(|ending| name.ends_with(ending))
}

/// Reads the files that belong with the rules in `dir`, and fails if an engine would miss one or could not use it.
pub(super) fn read(dir: &Path, spec: &Spec) -> Result<LoginFiles, DeployError> {
    let (path, mut files) = (dir.join(HBA_FILE), LoginFiles::new());
    files.extend(read_text(&dir.join(IDENT_FILE))?.map(|text| (IDENT_FILE.to_owned(), text)));
    let has_maps = !files.is_empty() || spec.sets("engine", "ident_file");
    for row in hba_file_rules(&read_text(&path)?.unwrap_or_default()) {
        let refused = |why: String| DeployError::Refused {
            path: path.clone(),
            reason: format!("line {}: {why}", row.line),
        };
        let options = row.rule.iter().flat_map(|rule| &rule.options);
        for (option, value) in options.filter_map(|option| option.split_once('=')) {
            let check = |name: &str| {
                let file = dir.join(name);
                check_file_of_option((option, value), &file)
                    .map_err(|why| refused(format!("cannot use {}: {why}", file.display())))
            };
            if option == "map" && files.contains_key(IDENT_FILE) && !spec.sets("engine", "ident_file") {
                check(IDENT_FILE)?;
            }
            if option == "map" && !has_maps {
                return Err(refused(format!(
                    "the rule uses the map {value:?}, but {} does not exist. Create it",
                    dir.join(IDENT_FILE).display()
                )));
            }
            if !PATH_OPTIONS.contains(&option) || Path::new(value).is_absolute() {
                continue;
            }
            let name = value.strip_prefix("./").unwrap_or(value);
            if !can_be_distributed(name) {
                return Err(refused(format!(
                    "the plan cannot distribute the {option} {value:?}. Put the file beside the rules, \
                     under a name of letters, digits and \"-_.\" that ends in one of {} and is not \
                     {LAYOUT_FILE}. Or give its absolute path on the hosts",
                    EXTENSIONS.join(" ")
                )));
            }
            let text = read_text(&dir.join(name))?.ok_or_else(|| {
                refused(format!(
                    "the {option} {} does not exist. Put the file there, or give its absolute path on \
                     the hosts",
                    dir.join(name).display()
                ))
            })?;
            check(name)?;
            files.insert(name.to_owned(), text);
        }
    }
    Ok(files)
}
