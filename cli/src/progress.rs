//! Progress on stderr: one line that is overwritten on a terminal, and a new line every few seconds elsewhere.

use std::io::{IsTerminal, Write, stderr};
use std::time::{Duration, Instant};

use sextant_control::notices::Notices;

use crate::table::printable;

/// Moves to the start of the line and clears it.
const CLEAR_LINE: &str = "\r\x1b[2K";

pub(crate) struct Progress {
    is_quiet: bool,
    is_terminal: bool,
    shown: Option<Instant>,
}

impl Progress {
    pub(crate) fn new(is_quiet: bool) -> Progress {
        Progress { is_quiet, is_terminal: stderr().is_terminal(), shown: None }
    }

    /// Prints the current position, at a limited rate.
    pub(crate) fn show(&mut self, place: impl FnOnce() -> String) {
        let pause = if self.is_terminal { Duration::from_millis(100) } else { Duration::from_secs(2) };
        if self.is_quiet || self.shown.is_some_and(|shown| shown.elapsed() < pause) {
            return;
        }
        self.shown = Some(Instant::now());
        let (before, after) = if self.is_terminal { (CLEAR_LINE, "") } else { ("", "\n") };
        // The command goes on if stderr is closed.
        let _ = write!(stderr(), "{before}{}{after}", printable(&place()));
    }

    pub(crate) fn finish(&self) {
        if self.is_terminal && self.shown.is_some() {
            let _ = write!(stderr(), "{CLEAR_LINE}");
        }
    }
}

/// Returns a receiver that prints an operation's warnings and progress on stderr.
pub(crate) fn notices() -> Notices {
    Notices::new(|message| sextant_node::logging::print_error_line(&format!("sextant: {message}")))
}
