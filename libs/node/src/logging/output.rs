//! The process's stdout and stderr. A command writes to them directly, and a server through queues. A failed
//! write ends neither.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::io::{self, Write};
use std::os::fd::RawFd;
use std::panic::PanicHookInfo;
use std::sync::{Arc, LazyLock, OnceLock};
use std::time::Duration;

use prometheus::IntCounter;
use tracing_subscriber::fmt::MakeWriter;

use super::queue::{Class, LineQueue, LossReports};
use crate::conditions::{self, Kind};

/// How long an exit or a panic waits for the queued lines.
const FLUSH_LIMIT: Duration = Duration::from_secs(2);
/// How long health reports a dropped line.
const REPORTED_FOR: Duration = Duration::from_secs(60);

/// The queue of each stream, or `None` if its thread could not be started.
static STDERR: OnceLock<Option<Arc<LineQueue>>> = OnceLock::new();
static STDOUT: OnceLock<Option<Arc<LineQueue>>> = OnceLock::new();

static DROPPED: LazyLock<Option<IntCounter>> = LazyLock::new(|| {
    let help = "Lines of log output that were dropped because the output was stuck, full or closed";
    prometheus::register_int_counter!("sextant_log_lines_dropped_total", help).ok()
});

/// Keeps this process from ever waiting for its output. Lines are written by a thread from now on, and those
/// that are still queued are written when the process exits or panics.
pub fn write_in_background() {
    STDERR.get_or_init(|| {
        LazyLock::force(&DROPPED);
        // SAFETY: the first call registers a function that does not unwind. The second only sets a signal's
        // disposition, so that a log file that reaches `ulimit -f` gives an error instead of ending the process.
        unsafe {
            libc::atexit(flush);
            libc::signal(libc::SIGXFSZ, libc::SIG_IGN);
        }
        std::panic::set_hook(Box::new(report_panic));
        start_queue(libc::STDERR_FILENO)
    });
}

/// Writes a line to stdout. Unlike `println!`, it never panics, and in a server it never waits.
pub fn print_line(line: &str) {
    let line = format!("{line}\n");
    match STDERR.get().and_then(|_| STDOUT.get_or_init(|| start_queue(libc::STDOUT_FILENO)).as_ref()) {
        Some(queue) => queue.push(line.into_bytes(), Class::Ordinary),
        None => _ = io::stdout().write_all(line.as_bytes()),
    }
}

/// Like [`print_line`], for stderr.
pub fn print_error_line(line: &str) {
    write_to_stderr(format!("{line}\n").as_bytes(), Class::Ordinary);
}

fn write_to_stderr(line: &[u8], class: Class) {
    match STDERR.get().and_then(Option::as_ref) {
        Some(queue) => queue.push(line.to_vec(), class),
        None => _ = io::stderr().write_all(line),
    }
}

/// The destination of log events, each of which arrives in one write.
pub(super) struct LogOutput(pub(super) Class);

impl MakeWriter<'_> for LogOutput {
    type Writer = LogOutput;

    fn make_writer(&self) -> LogOutput {
        LogOutput(self.0)
    }

    fn make_writer_for(&self, event: &tracing::Metadata<'_>) -> LogOutput {
        LogOutput(if event.target() == super::AUDIT { Class::Audit } else { self.0 })
    }
}

impl Write for LogOutput {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        write_to_stderr(line, self.0);
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// A standard stream without the standard library's lock, which a stuck write would hold.
struct Descriptor(RawFd);

impl Write for Descriptor {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // SAFETY: the call only reads `bytes`, which outlives it.
        let written = unsafe { libc::write(self.0, bytes.as_ptr().cast(), bytes.len()) };
        usize::try_from(written).map_err(|_| io::Error::last_os_error())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn start_queue(descriptor: RawFd) -> Option<Arc<LineQueue>> {
    let resumed =
        |lines: u64| tracing::warn!(lines, "log lines were dropped while the output was stuck or full");
    let delayed = || {
        let what = "its log output is full or closed, and audit lines wait for it";
        conditions::raise_for(Kind::LogLinesDropped, "audit", what, REPORTED_FOR);
    };
    let reports = LossReports { dropped: count_dropped_line, delayed, resumed };
    LineQueue::start(Descriptor(descriptor), reports).ok()
}

fn count_dropped_line() {
    let Some(counter) = &*DROPPED else { return };
    counter.inc();
    let what = format!("its log output is stuck, full or closed, and {} lines were dropped", counter.get());
    conditions::raise_for(Kind::LogLinesDropped, "", what, REPORTED_FOR);
}

extern "C" fn flush() {
    [STDOUT.get(), STDERR.get()].into_iter().flatten().flatten().for_each(|queue| queue.flush(FLUSH_LIMIT));
}

/// Replaces the default hook, which would wait for a stuck stderr. It flushes, because an abort may follow.
fn report_panic(panic: &PanicHookInfo<'_>) {
    print_error_line(&format!("thread '{}' {panic}", std::thread::current().name().unwrap_or("<unnamed>")));
    let backtrace = Backtrace::capture();
    if backtrace.status() == BacktraceStatus::Captured {
        print_error_line(&backtrace.to_string());
    }
    flush();
}
