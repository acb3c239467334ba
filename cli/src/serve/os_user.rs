//! Gives up root, and gives the server's folders to its user.

use std::ffi::{CStr, CString, OsStr};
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

/// If this process is root, gives the data folder and the archives to the user, creates the socket's folder, and becomes that user.
pub(super) fn hand_over<'a>(
    name: &str,
    data: &Path,
    archives: impl Iterator<Item = &'a Path>,
    socket_dir: &Path,
) -> Result<(), ServeError> {
    if !is_root() {
        return Ok(());
    }
    // SAFETY: the name is a valid C string. No other thread uses the entry, from which only numbers are copied.
    let found = CString::new(name).ok().and_then(|name| unsafe { libc::getpwnam(name.as_ptr()).as_ref() });
    let ids = found.map(|user| (user.pw_uid, user.pw_gid));
    let ids = ids.ok_or_else(|| ServeError::Usage(format!("--user: there is no user \"{name}\"")))?;
    std::fs::create_dir_all(data).map_err(file_error("create", data))?;
    // A folder with other files keeps its owner.
    let other_entry = |dir: &Path, is_own: fn(&OsStr) -> bool| {
        let mut names = dir.read_dir().ok()?.flatten().map(|entry| entry.file_name());
        names.find(|name| name != "lost+found" && !is_own(name))
    };
    if let Some(name) =
        other_entry(data, |name| name == "lock").filter(|_| !data.join("identity.json").exists())
    {
        return Err(super::folder::not_empty(data, &name.to_string_lossy()));
    }
    let is_cluster = |name: &OsStr| name.len() == 32 && name.as_bytes().iter().all(u8::is_ascii_hexdigit);
    for dir in archives.filter(|dir| dir.is_dir() && other_entry(dir, is_cluster).is_none()) {
        // A read-only archive can be restored from, and any other is checked later.
        let _ = dir.canonicalize().and_then(|dir| give(&dir, ids));
    }
    data.canonicalize().and_then(|dir| give(&dir, ids)).map_err(file_error("change the owner of", data))?;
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
    // SAFETY: the entry's folder is a C string. A command calls this before it starts a thread that reads the environment.
    unsafe {
        if let Some(user) = libc::getpwuid(uid).as_ref() {
            std::env::set_var("HOME", OsStr::from_bytes(CStr::from_ptr(user.pw_dir).to_bytes()));
        }
    }
    // SAFETY: the list has one group. The C library applies each call to all threads.
    match unsafe {
        libc::setgroups(1, &raw const gid) == 0 && libc::setgid(gid) == 0 && libc::setuid(uid) == 0
    } {
        true => Ok(()),
        false => Err(ServeError::Failed(format!("cannot become user {uid}: {}", io::Error::last_os_error()))),
    }
}
