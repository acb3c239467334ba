//! The users of the operating system that connect to the Unix-domain socket.

use std::ffi::CStr;

use tokio::net::unix::UCred;

/// The space for the strings of one entry of the user database.
const ENTRY_BYTES: usize = 16 << 10;

/// Returns the user of a client, unless the client is this engine or another that the same supervisor has started. An engine
/// connects on behalf of its SQL users, who must not inherit the trust in its own user.
pub(super) fn vouched_for(client: UCred) -> Option<u32> {
    let is_engine =
        |pid: &str| program_and_parent(pid).is_some_and(|of| Some(of) == program_and_parent("self"));
    (!client.pid().is_some_and(|pid| is_engine(&pid.to_string()))).then(|| client.uid())
}

fn program_and_parent(process: &str) -> Option<(String, String)> {
    let program = std::fs::read_link(format!("/proc/{process}/exe")).ok()?;
    let status = std::fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    let parent = status.lines().find_map(|line| line.strip_prefix("PPid:"))?;
    // The kernel appends this after an upgrade has replaced the program's file.
    Some((program.to_string_lossy().trim_end_matches(" (deleted)").to_owned(), parent.to_owned()))
}

/// Whether a user is root or runs the engine. Both can read the engine's memory and keys in any case.
pub(super) fn is_owner(uid: u32) -> bool {
    // SAFETY: geteuid takes no arguments and cannot fail.
    uid == 0 || uid == unsafe { libc::geteuid() }
}

/// Looks a user's name up. This may wait for a directory server.
pub(super) fn name_of(uid: u32) -> Option<String> {
    let (mut entry, mut strings) = (std::mem::MaybeUninit::uninit(), vec![0; ENTRY_BYTES]);
    let mut found = std::ptr::null_mut();
    // SAFETY: the pointers are valid for the given sizes. `found` is null or points to the initialised entry, whose name is in
    // `strings`.
    unsafe {
        libc::getpwuid_r(uid, entry.as_mut_ptr(), strings.as_mut_ptr(), strings.len(), &raw mut found);
        CStr::from_ptr(found.as_ref()?.pw_name).to_str().ok().map(str::to_owned)
    }
}
