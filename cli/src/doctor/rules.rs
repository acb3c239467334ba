//! Turns the measurements of this host into findings.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::io::{self, ErrorKind};
use std::path::Path;
use std::time::{Duration, SystemTime};

use sextant_health::Limits;
use sextant_health::Severity::{Critical, Notice, Warning};

use super::Finding;
use super::probe::{Disk, UNIT_OPEN_FILES};
use super::setup::{Folder, Setup};
use crate::table::bytes;

/// With less free space, a storage node cannot create its first log files.
const FREE_BYTES_MIN: u64 = 256 << 20;
/// Solid-state and network disks flush within a few milliseconds.
const FLUSH_MAX: Duration = Duration::from_millis(10);
/// A router's default number of clients needs a little over 10,000 descriptors.
const OPEN_FILES_MIN: u64 = 16_384;
const MEMORY_BYTES_MIN: u64 = 1 << 30;
const CERTIFICATE_DAYS_MIN: u64 = 30;

pub(super) fn configuration(setup: &Setup) -> Vec<Finding> {
    if setup.invalid.is_empty() {
        let roles = Vec::from_iter(setup.roles.iter().map(|role| role.name())).join(", ");
        let host = setup.host.as_deref().unwrap_or("this host");
        return vec![Finding::passed("configuration", format!("{host} runs {roles}"))];
    }
    let todo = "Correct the file, or install the host's files again. Its service does not start";
    setup
        .invalid
        .iter()
        .map(|error| Finding::new(Critical, "configuration", error.trim_end(), todo))
        .collect()
}

pub(super) fn secret(path: &Path, mode: io::Result<u32>) -> Option<Finding> {
    let path = path.display();
    match mode {
        Err(error) => Some(Finding::new(
            Critical,
            "secrets",
            format!("cannot read {path}: {error}"),
            "Put the file there, and make the user of the services its owner",
        )),
        Ok(mode) if mode & 0o007 != 0 => Some(Finding::new(
            Warning,
            "secrets",
            format!("{path} holds a secret, but all users have access to it (mode {:o})", mode & 0o777),
            "Remove that access with `chmod o=`",
        )),
        Ok(_) => None,
    }
}

/// Judges the cluster certificate by its expiry time. `checked` is `None` if none is configured.
pub(super) fn certificate(checked: Option<Result<Option<SystemTime>, String>>, now: SystemTime) -> Finding {
    const CHECK: &str = "certificate";
    const RENEW: &str = "Plan again and install the host's files, or use `sextant certs issue --renew`";
    let days_until = |ends: SystemTime| ends.duration_since(now).unwrap_or_default().as_secs() / 86_400;
    match checked.map(|checked| checked.map(|ends| ends.map(days_until))) {
        None => Finding::new(
            Warning,
            CHECK,
            "there is none, so anyone who reaches the cluster's ports can read and change its data",
            "Set `tls_dir` on all hosts",
        ),
        Some(Err(why)) => Finding::new(Critical, CHECK, why, format!("Check this host's clock. {RENEW}")),
        Some(Ok(Some(days))) if days < CERTIFICATE_DAYS_MIN => {
            Finding::new(Warning, CHECK, format!("it expires in {days} days"), RENEW)
        }
        Some(Ok(Some(days))) => Finding::passed(CHECK, format!("it is valid for {days} more days")),
        Some(Ok(None)) => Finding::passed(CHECK, "it is valid"),
    }
}

fn unusable(check: &'static str, path: &Path, error: &io::Error) -> Finding {
    let todo = match error.kind() {
        ErrorKind::NotFound => {
            "Mount its file system. If the folder is new, create it with `install -d -o sextant -m 700`"
        }
        ErrorKind::PermissionDenied => {
            "Make the user of the services its owner, and run this command as that user"
        }
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => "Free some space, or enlarge the disk",
        _ => "Check the mount, and the kernel's log for errors of the device",
    };
    Finding::new(Critical, check, format!("cannot write to {}: {error}", path.display()), todo)
}

pub(super) fn disk(folder: &Folder, measured: io::Result<Disk>) -> Vec<Finding> {
    let Disk { space, is_in_memory, flush, .. } = match measured {
        Ok(disk) => disk,
        Err(error) => return vec![unusable("disk", &folder.path, &error)],
    };
    let (path, free) = (folder.path.display(), space.free_bytes);
    let what = format!("{path}: {} of {} are free", bytes(free), bytes(space.total_bytes));
    let is_full = folder.is_durable && free < FREE_BYTES_MIN;
    let is_low = free < space.total_bytes / 100 * u64::from(Limits::default().disk_free_percent);
    let severity = if is_full { Critical } else { Warning };
    let mut found = vec![match is_full || is_low {
        true => Finding::new(severity, "disk space", what, "Free some space, or enlarge the disk"),
        false => Finding::passed("disk space", what),
    }];
    if folder.is_durable {
        let what = format!("{path}: a durable write takes {:.2} ms", flush.as_secs_f64() * 1000.0);
        found.push(if is_in_memory {
            let what = format!("{path} is in memory, so a reboot loses its data");
            Finding::new(Warning, "disk flush", what, "Put the folder on a disk")
        } else if flush > FLUSH_MAX {
            Finding::new(
                Warning,
                "disk flush",
                what,
                "Use a solid-state disk that nothing else keeps busy. Commits wait for such writes",
            )
        } else {
            Finding::passed("disk flush", what)
        });
    }
    found
}

/// Judges an archive in a folder. `data_devices` are the file systems of the host's own folders.
pub(super) fn archive(path: &str, measured: io::Result<Disk>, data_devices: &[u64]) -> Finding {
    match measured {
        Err(error) => unusable("archive", Path::new(path), &error),
        Ok(disk) if data_devices.contains(&disk.device) => Finding::new(
            Warning,
            "archive",
            format!("{path} is on the same file system as this host's data, so it would be lost with it"),
            "Mount there one file system that all hosts share",
        ),
        Ok(disk) => Finding::passed("archive", format!("{path}: {} are free", bytes(disk.space.free_bytes))),
    }
}

/// Judges an archive with a URL. Only the services have its credentials, so `sextant health` checks the rest.
pub(super) fn object_store(url: &str, is_supported: bool) -> Option<Finding> {
    (!is_supported && !url.starts_with("file://")).then(|| {
        let todo = "Install a package, or build with the feature `clouds`";
        Finding::new(Critical, "archive", "this build of sextant cannot use an object store", todo)
    })
}

pub(super) fn io_uring(opened: io::Result<()>) -> Finding {
    match opened {
        Ok(()) => Finding::passed("io_uring", "it is available"),
        Err(error) => Finding::new(
            Warning,
            "io_uring",
            format!("it is unavailable, so storage nodes use slower thread-based I/O: {error}"),
            "Use Linux 5.6 or later, set the sysctl kernel.io_uring_disabled to 0, and allow io_uring in a \
             container",
        ),
    }
}

pub(super) fn open_files(limit: u64) -> Finding {
    let what = format!("a process may open {limit} files and connections");
    if limit >= OPEN_FILES_MIN {
        return Finding::passed("open files", what);
    }
    let todo = format!(
        "Allow {UNIT_OPEN_FILES} (ulimit -Hn, LimitNOFILE, and the sysctls fs.nr_open and fs.file-max)"
    );
    Finding::new(Warning, "open files", format!("{what}, which limits the number of clients"), todo)
}

pub(super) fn memory(available: u64, configured: u64) -> Finding {
    let what = format!("the host has {}", bytes(available));
    if configured > available / 4 * 3 {
        let what = format!("{what}, of which the configured caches take {}", bytes(configured));
        let todo =
            "Lower `cache_bytes`, `memory_bytes` or `page_cache_bytes`, or the kernel may kill a process";
        Finding::new(Warning, "memory", what, todo)
    } else if available < MEMORY_BYTES_MIN {
        Finding::new(Warning, "memory", what, "Give it at least 1 GiB")
    } else {
        Finding::passed("memory", what)
    }
}

pub(super) fn clock(is_synchronised: io::Result<bool>) -> Finding {
    const TODO: &str = "Run chrony or systemd-timesyncd. Commit times and backups depend on the clocks";
    match is_synchronised {
        Ok(true) => Finding::passed("clock", "a time service keeps it synchronised"),
        Ok(false) => Finding::new(Warning, "clock", "no time service keeps it synchronised", TODO),
        Err(error) => {
            Finding::new(Notice, "clock", format!("the kernel does not report its state: {error}"), TODO)
        }
    }
}

#[cfg(test)]
mod tests {
    use sextant_node::disk_space::DiskSpace;

    use super::*;

    fn measured(free_gib: u64, flush_ms: u64) -> Disk {
        let space = DiskSpace { total_bytes: 100 << 30, free_bytes: free_gib << 30 };
        Disk { space, device: 1, is_in_memory: false, flush: Duration::from_millis(flush_ms) }
    }

    #[test]
    fn a_disk_is_judged_by_what_it_holds() {
        let judged = |is_durable, measured| {
            let folder = Folder { path: "/data".into(), is_durable, is_created: false };
            Vec::from_iter(disk(&folder, Ok(measured)).iter().map(|finding| finding.severity))
        };
        assert_eq!(judged(true, measured(50, 1)), [None, None]);
        assert_eq!(judged(true, measured(5, 30)), [Some(Warning), Some(Warning)]);
        assert_eq!(judged(true, measured(0, 1)), [Some(Critical), None]);
        assert_eq!(judged(true, Disk { is_in_memory: true, ..measured(50, 0) }), [None, Some(Warning)]);
        assert_eq!(judged(false, measured(0, 30)), [Some(Warning)]);
        let archived = |devices: &[u64]| archive("/archive", Ok(measured(50, 1)), devices).severity;
        assert_eq!((archived(&[1]), archived(&[2])), (Some(Warning), None));
    }

    #[test]
    fn limits_have_thresholds() {
        let now = SystemTime::UNIX_EPOCH;
        let valid_for =
            |days: u64| certificate(Some(Ok(Some(now + Duration::from_secs(days * 86_400)))), now);
        let good = [open_files(65_536), memory(8 << 30, 4 << 30), valid_for(300), clock(Ok(true))];
        assert!(good.iter().all(|finding| finding.severity.is_none()), "{good:?}");
        let bad =
            [open_files(1024), memory(8 << 30, 7 << 30), memory(1 << 29, 0), valid_for(3), clock(Ok(false))];
        assert!(bad.iter().all(|finding| finding.severity == Some(Warning)), "{bad:?}");
    }
}
