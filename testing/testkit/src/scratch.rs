//! Creates temporary folders that are removed even if the test process is killed.

use std::ffi::CStr;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;

use tempfile::TempDir;

const IN_MEMORY: &CStr = c"/dev/shm";
/// The free space that the clusters of concurrent tests need, with a margin.
const FREE_BYTES_MIN: u64 = 6 << 30;

/// The parent of this process's folders, and a shell that removes it when this process's pipe closes.
static ROOT: LazyLock<(PathBuf, Child)> = LazyLock::new(|| {
    let root = TempDir::with_prefix_in("sextant-test-", file_system()).expect("a temporary folder").keep();
    let mut shell = Command::new("sh");
    // The first attempt can fail while dying servers still create files.
    shell.args(["-c", r#"read -r _; rm -rf "$0" || { sleep 2; rm -rf "$0"; }"#]).arg(&root);
    // A separate process group does not receive Ctrl-C.
    shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).process_group(0);
    (root, shell.spawn().expect("sh starts"))
});

/// Creates a folder that is removed on drop. All such folders are on one file system.
pub fn scratch_folder() -> TempDir {
    TempDir::with_prefix_in("", &ROOT.0).expect("a temporary folder")
}

/// Prefers memory unless TMPDIR is set. Tests kill processes but not the machine, so waiting for the disk's
/// flushes proves nothing.
fn file_system() -> PathBuf {
    // SAFETY: zero is a valid value for every field, and both pointers are valid during the call.
    let free_bytes = unsafe {
        let mut space: libc::statvfs = std::mem::zeroed();
        (libc::statvfs(IN_MEMORY.as_ptr(), &mut space) == 0).then_some(space.f_bavail * space.f_frsize)
    };
    match std::env::var_os("TMPDIR").is_none() && free_bytes >= Some(FREE_BYTES_MIN) {
        true => IN_MEMORY.to_string_lossy().into_owned().into(),
        false => std::env::temp_dir(),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::{output, signal, wait_until};

    #[test]
    fn a_killed_test_leaves_no_folder() {
        if std::env::var_os("IS_INNER_TEST").is_some() {
            let folder = scratch_folder();
            println!("folder={}", folder.path().display());
            return signal(std::process::id(), libc::SIGKILL);
        }
        let mut inner = Command::new(std::env::current_exe().expect("the test's path"));
        let (status, printed) =
            output(inner.args(["a_killed_test", "--nocapture"]).env("IS_INNER_TEST", "1"));
        assert_eq!(status.code(), None, "{printed}");
        let folder = Path::new(printed.split_once("folder=").expect(&printed).1.trim());
        wait_until("the folder is removed", || !folder.parent().expect("the root").exists());
    }
}
