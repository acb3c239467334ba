//! Finds the external programs that tests need, and reports the checks that cannot run.

use std::env;
use std::ffi::OsStr;
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

/// Where Debian's and Red Hat's packages install PostgreSQL 15, whose answers the tests have recorded.
const POSTGRES_15: [&str; 2] = ["/usr/lib/postgresql/15/bin", "/usr/pgsql-15/bin"];

/// Returns the path of the program under test: `SEXTANT_PROGRAM`, or else the one that Cargo has built with the test.
pub fn program() -> &'static str {
    static PROGRAM: LazyLock<String> = LazyLock::new(|| {
        let built = || {
            // Tests are in the subfolder `deps` of the workspace's programs.
            let own = env::current_exe().expect("the test's path");
            own.ancestors().nth(2).expect("a folder").join("sextant")
        };
        let given = env::var_os("SEXTANT_PROGRAM").or_else(|| env::var_os("CARGO_BIN_EXE_sextant"));
        let path = given.map_or_else(built, PathBuf::from);
        assert!(
            path.is_absolute() && path.ends_with("sextant"),
            "SEXTANT_PROGRAM must be the absolute path of a file named sextant"
        );
        path.to_str().expect("a path in UTF-8").to_owned()
    });
    &PROGRAM
}

/// Returns the folders to search for programs, in order of preference.
fn folders() -> Vec<PathBuf> {
    let mut folders = vec![Path::new(program()).with_file_name("")];
    folders.extend(env::var_os("POSTGRES_BIN").map(PathBuf::from));
    folders.extend(POSTGRES_15.map(PathBuf::from));
    folders.extend(env::split_paths(&env::var_os("PATH").unwrap_or_default()));
    let other_versions = std::fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    folders.extend(other_versions.map(|version| version.path().join("bin")));
    folders
}

/// Returns the path of a program, without reporting a missing one.
pub fn find_tool(name: impl AsRef<OsStr>) -> Option<PathBuf> {
    folders().into_iter().map(|folder| folder.join(name.as_ref())).find(|path| {
        // Debian's wrapper exists even without the real program, and is slow to start.
        path.metadata().is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
            && path.canonicalize().is_ok_and(|target| !target.ends_with("pg_wrapper"))
    })
}

/// Returns the path of a program. If it is missing, this calls [`skip`] and returns `None`.
pub fn require_tool(name: &str) -> Option<PathBuf> {
    let found = find_tool(name);
    if found.is_none() {
        skip(&format!("{name} is not installed"));
    }
    found
}

/// Like [`require_tool`], for a test that runs the program through [`tool_command`].
pub fn installed(name: &str) -> bool {
    require_tool(name).is_some()
}

/// Builds a command for a program. Its PATH leads to the same tools and the same `sextant` as the test uses.
///
/// Those tools are PostgreSQL 15's, whose `pg_dump` refuses a later server. New volumes therefore get version 15, unless a flag or the
/// test's own environment chooses another.
pub fn tool_command(name: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(find_tool(&name).unwrap_or_else(|| name.as_ref().into()));
    command.env("PATH", env::join_paths(folders()).expect("no folder has a colon in its name"));
    if env::var_os("SEXTANT_POSTGRES_VERSION").is_none() {
        command.env("SEXTANT_POSTGRES_VERSION", "15");
    }
    command
}

/// Reports a check that cannot run because something is not installed. The test fails if `CI` is set.
#[track_caller]
pub fn skip(reason: &str) {
    assert!(env::var_os("CI").is_none(), "{reason}, and tests may not skip this when CI is set");
    skip_unsupported(reason);
}

/// Reports a check that needs what CI cannot install, such as root or a kernel feature.
pub fn skip_unsupported(reason: &str) {
    let line = format!("SKIPPED in {}: {reason}\n", std::thread::current().name().unwrap_or("a test"));
    // The test harness captures only the printing macros.
    let _ = std::io::stderr().write_all(line.as_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output;

    #[test]
    fn a_missing_tool_is_visible_and_fails_under_ci() {
        if env::var_os("IS_INNER_TEST").is_some() {
            return assert!(installed("sh") && !installed("no-such-tool"));
        }
        let mut inner = Command::new(env::current_exe().expect("the test's path"));
        inner.arg("a_missing_tool").env("IS_INNER_TEST", "1");
        let (status, printed) = output(inner.env_remove("CI"));
        assert!(status.success() && printed.contains("no-such-tool is not installed"), "{printed}");
        let (status, printed) = output(inner.env("CI", "1"));
        assert!(!status.success() && printed.contains("no-such-tool is not installed"), "{printed}");
    }
}
