//! Gives up root, and gives the server's folders to its user.

use std::ffi::CString;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, lchown};
use std::path::Path;

use super::{ServeError, file_error};

fn is_root() -> bool {
    // SAFETY: geteuid takes no arguments and cannot fail.
    unsafe { libc::geteuid() == 0 }
}

/// Whether this process can create files in the folder.
pub(super) fn can_write(dir: &Path) -> bool {
    // SAFETY: the path is a valid C string.
    let may = |path: CString| unsafe { libc::access(path.as_ptr(), libc::W_OK | libc::X_OK) == 0 };
    dir.is_dir() && CString::new(dir.as_os_str().as_bytes()).is_ok_and(may)
}

/// If this process is root, gives `dirs` with their contents to the user, creates the socket's folder, and becomes that user.
pub(super) fn hand_over<'a>(
    name: &str,
    dirs: impl Iterator<Item = &'a Path>,
    socket_dir: &Path,
) -> Result<(), ServeError> {
    if !is_root() {
        return Ok(());
    }
    // SAFETY: the name is a valid C string. No other thread uses the entry, from which only numbers are copied.
    let found = CString::new(name).ok().and_then(|name| unsafe { libc::getpwnam(name.as_ptr()).as_ref() });
    let ids = found.map(|user| (user.pw_uid, user.pw_gid));
    let ids = ids.ok_or_else(|| ServeError::Usage(format!("--user: there is no user \"{name}\"")))?;
    for dir in dirs {
        // A folder with other files is refused later, and must keep its owner.
        let is_usable = || {
            let is_foreign = |entry: io::Result<std::fs::DirEntry>| {
                !entry.is_ok_and(|entry| entry.file_name() == "lost+found")
            };
            dir.join("identity.json").exists()
                || dir.read_dir().is_ok_and(|mut entries| !entries.any(is_foreign))
        };
        std::fs::create_dir_all(dir).map_err(file_error("create", dir))?;
        if is_usable() {
            dir.canonicalize()
                .and_then(|dir| give(&dir, ids))
                .map_err(file_error("change the owner of", dir))?;
        }
    }
    // A folder that exists is shared with others. Without one, the server uses /tmp.
    let _ = std::fs::create_dir(socket_dir).and_then(|()| give(socket_dir, ids));
    switch_to(ids)
}

fn give(path: &Path, (uid, gid): (u32, u32)) -> io::Result<()> {
    let file = path.symlink_metadata()?;
    // A second link may lead to a file that is not the server's.
    if file.uid() != uid && (file.is_dir() || file.nlink() == 1) {
        lchown(path, Some(uid), Some(gid))?;
    }
    match file.is_dir() {
        true => path.read_dir()?.try_for_each(|entry| give(&entry?.path(), (uid, gid))),
        false => Ok(()),
    }
}

/// If this process is root, becomes the owner of a server's folder, so that the server can use the files that it creates there.
pub(crate) fn become_owner_of(dir: &Path) -> Result<(), ServeError> {
    match dir.metadata() {
        Ok(folder) if is_root() && folder.uid() != 0 => switch_to((folder.uid(), folder.gid())),
        _ => Ok(()),
    }
}

fn switch_to((uid, gid): (u32, u32)) -> Result<(), ServeError> {
    // SAFETY: the list has one group. The C library applies each call to all threads.
    match unsafe {
        libc::setgroups(1, &raw const gid) == 0 && libc::setgid(gid) == 0 && libc::setuid(uid) == 0
    } {
        true => Ok(()),
        false => Err(ServeError::Failed(format!("cannot become user {uid}: {}", io::Error::last_os_error()))),
    }
}
