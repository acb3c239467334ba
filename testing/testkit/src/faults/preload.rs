//! Compiles the small C libraries that change what single processes learn about their host.

use std::path::Path;

use tempfile::TempDir;

use crate::{output, tool_command};

const LIBRARY_FILE: &str = "library.so";

/// Compiles C source into a shared library, and returns its bytes.
pub(super) fn compile(source: &str) -> Vec<u8> {
    let folder = TempDir::with_prefix("sextant-preload-").expect("a temporary folder");
    std::fs::write(folder.path().join("library.c"), source).expect("the source");
    let flags = ["-shared", "-fPIC", "-o", LIBRARY_FILE, "library.c", "-ldl"];
    let (status, printed) = output(tool_command("cc").args(flags).current_dir(folder.path()));
    assert!(status.success(), "{printed}");
    std::fs::read(folder.path().join(LIBRARY_FILE)).expect("the library")
}

/// Writes a library into a new folder. A scratch folder may be on a file system that forbids executable mappings.
pub(super) fn install(library: &[u8]) -> TempDir {
    let folder = TempDir::with_prefix("sextant-preload-").expect("a temporary folder");
    std::fs::write(folder.path().join(LIBRARY_FILE), library).expect("the library");
    folder
}

/// Returns the variable that preloads the library in `folder`, ahead of those that the test itself has.
pub(super) fn variable(folder: &Path) -> (String, String) {
    let own = folder.join(LIBRARY_FILE).display().to_string();
    let all: Vec<String> = [own].into_iter().chain(std::env::var("LD_PRELOAD")).collect();
    ("LD_PRELOAD".to_owned(), all.join(":"))
}
