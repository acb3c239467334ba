//! Shifts the wall clock of single processes with a preloaded library. The host's clock is never changed.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::LazyLock;

use tempfile::TempDir;

use super::preload;
use crate::installed;

/// The compiled library.
static LIBRARY: LazyLock<Vec<u8>> = LazyLock::new(|| preload::compile(include_str!("clock.c")));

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
            let folder = preload::install(&LIBRARY);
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
        let offset = self.folder.path().join("offset").display().to_string();
        vec![preload::variable(self.folder.path()), ("SEXTANT_TEST_CLOCK".to_owned(), offset)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{output, tool_command};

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
