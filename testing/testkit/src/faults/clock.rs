//! Shifts the wall clock of single processes with a preloaded library. The host's clock is never changed.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::LazyLock;

use tempfile::TempDir;

use crate::{installed, output, tool_command};

/// The compiled library.
static LIBRARY: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let folder = TempDir::with_prefix("sextant-clock-").expect("a temporary folder");
    std::fs::write(folder.path().join("clock.c"), include_str!("clock.c")).expect("the source");
    let flags = ["-shared", "-fPIC", "-o", "clock.so", "clock.c", "-ldl"];
    let (status, printed) = output(tool_command("cc").args(flags).current_dir(folder.path()));
    assert!(status.success(), "{printed}");
    std::fs::read(folder.path().join("clock.so")).expect("the library")
});

/// The wall clock of the processes that are started with [`WrongClock::env`]. It is right at first.
#[derive(Debug)]
pub struct WrongClock {
    folder: TempDir,
    offset: File,
}

impl WrongClock {
    /// Creates a clock. Without a C compiler, this calls [`crate::skip`] and returns `None`.
    pub fn new() -> Option<WrongClock> {
        installed("cc").then(|| {
            // Scratch folders may be on a file system that does not allow executable mappings.
            let folder = TempDir::with_prefix("sextant-clock-").expect("a temporary folder");
            std::fs::write(folder.path().join("clock.so"), &*LIBRARY).expect("the library");
            let offset = File::create(folder.path().join("offset")).expect("the offset's file");
            let clock = WrongClock { folder, offset };
            clock.set(0);
            clock
        })
    }

    /// Puts the clock this many seconds ahead of the host's, also in running processes.
    pub fn set(&self, seconds: i64) {
        self.offset.write_all_at(&seconds.to_ne_bytes(), 0).expect("the offset is written");
    }

    /// Returns the environment variables that give a process this clock.
    pub fn env(&self) -> Vec<(String, String)> {
        let path = |name| self.folder.path().join(name).display().to_string();
        vec![("LD_PRELOAD".to_owned(), path("clock.so")), ("SEXTANT_TEST_CLOCK".to_owned(), path("offset"))]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_chosen_process_sees_the_offset() {
        let Some(clock) = WrongClock::new() else { return };
        clock.set(-86_400);
        let read = |env: Vec<(String, String)>| -> i64 {
            output(tool_command("date").arg("+%s").envs(env)).1.trim().parse().expect("seconds")
        };
        let (wrong, right) = (read(clock.env()), read(Vec::new()));
        assert!((86_400..90_000).contains(&(right - wrong)), "{wrong}, {right}");
    }
}
