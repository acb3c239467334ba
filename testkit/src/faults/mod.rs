//! Injects faults of the host into single processes: a wrong clock, a full or hung disk, and an old folder.

mod clock;
mod disk;

use std::path::Path;
use std::process::Command;

pub use clock::WrongClock;
pub use disk::{MountError, SmallDisk};

/// Replaces the folder `to` with a copy of `from`, as taking or restoring a disk snapshot does.
#[track_caller]
pub fn copy_folder(from: &Path, to: &Path) {
    if to.exists() {
        std::fs::remove_dir_all(to).expect("the old folder is removed");
    }
    let (status, printed) =
        crate::output(Command::new("cp").args(["-a", "--sparse=always"]).arg(from).arg(to));
    assert!(status.success(), "{printed}");
}
