//! Reads the files whose paths come from SQL, such as `sslrootcert`. A role that names a file cannot make the process wait for a
//! pipe, open a device or fill its memory.

use std::fs::{File, Metadata};
use std::io::{self, Read};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// The maximum size of such a file. A bundle of all public certificate authorities has about 250 kB.
const BYTES_MAX: u64 = 4 << 20;

/// Reads a regular file of at most 4 MiB.
///
/// # Errors
/// The file cannot be read, is of another kind, or is larger.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    // Merely opening a device can have effects.
    check(&std::fs::metadata(path)?)?;
    // The path may lead to another file by now, and opening a pipe would wait for a writer.
    let file = File::options().read(true).custom_flags(libc::O_NONBLOCK | libc::O_NOCTTY).open(path)?;
    check(&file.metadata()?)?;
    // A file can grow, and those in /proc report no size.
    let mut bytes = Vec::new();
    file.take(BYTES_MAX + 1).read_to_end(&mut bytes)?;
    check_size(bytes.len() as u64).map(|()| bytes)
}

fn check(file: &Metadata) -> io::Result<()> {
    match file.is_file() {
        true => check_size(file.len()),
        false => Err(io::Error::new(io::ErrorKind::InvalidInput, "it is not a regular file")),
    }
}

fn check_size(bytes: u64) -> io::Result<()> {
    if bytes <= BYTES_MAX {
        return Ok(());
    }
    let why = format!("it is larger than the limit of {} MiB", BYTES_MAX >> 20);
    Err(io::Error::new(io::ErrorKind::FileTooLarge, why))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_regular_file_within_the_limit_is_read() {
        let dir = tempfile::tempdir().expect("a folder");
        let (path, pipe) = (dir.path().join("file"), dir.path().join("pipe"));
        let file = File::create(&path).expect("created");
        file.set_len(BYTES_MAX).expect("sized");
        assert_eq!(read(&path).expect("within the limit").len() as u64, BYTES_MAX);
        file.set_len(BYTES_MAX + 1).expect("sized");
        assert_eq!(read(&path).expect_err("too large").to_string(), "it is larger than the limit of 4 MiB");
        assert!(std::process::Command::new("mkfifo").arg(&pipe).status().expect("runs").success());
        for other in [&pipe, dir.path()] {
            assert_eq!(read(other).expect_err("no file").to_string(), "it is not a regular file");
        }
    }
}
