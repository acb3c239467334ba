//! Injects faults of the host into single processes: a wrong clock, a full or hung disk, an old folder, and another
//! number of processors.

mod clock;
mod disk;
mod preload;
mod processors;

use std::ffi::CString;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::process::Command;

pub use clock::WrongClock;
pub use disk::{FileSystem, MountError, SmallDisk};
pub use processors::ProcessorCount;

/// Replaces the folder `to` with a copy of `from`, as taking or restoring a disk snapshot does.
#[track_caller]
pub fn copy_folder(from: &Path, to: &Path) {
    if to.exists() {
        std::fs::remove_dir_all(to).expect("the old folder is removed");
    }
    let (status, printed) =
        crate::output(Command::new("cp").args(["-a", "--sparse=always"]).arg(from).arg(to));
    assert!(status.success(), "{printed}");
    // The log files must own their space, as they did before they were copied.
    for file in std::fs::read_dir(to).expect("a folder").flatten().map(|file| file.path()) {
        if file.extension().is_some_and(|extension| extension == "sxl") {
            std::fs::read(&file).and_then(|bytes| std::fs::write(&file, bytes)).expect("rewritten");
        }
    }
}

/// Exchanges two paths in one step, as mounting or unmounting does. Between two renames, a running server
/// could create the missing folder again.
#[track_caller]
pub fn exchange_paths(one: &Path, other: &Path) {
    let [one, other] = [one, other].map(|path| CString::new(path.as_os_str().as_bytes()).expect("a path"));
    let (call, here) = (libc::SYS_renameat2, libc::AT_FDCWD);
    // SAFETY: both strings end with a zero byte and live through the call.
    let result =
        unsafe { libc::syscall(call, here, one.as_ptr(), here, other.as_ptr(), libc::RENAME_EXCHANGE) };
    assert_eq!(result, 0, "{one:?} and {other:?}: {}", std::io::Error::last_os_error());
}
