//! A bounded queue of output lines, and the thread that writes them.
//!
//! Invariant: adding a line never waits for the output. A line that does not fit in the queue, or that the
//! output refuses, is dropped and counted. Audit lines have room of their own, and are kept until the output
//! takes them.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, Write};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The queue accepts no more ordinary lines once it has this many bytes.
const QUEUED_BYTES_MAX: usize = 4 << 20;
/// The room for audit lines, which holds about 100,000.
const AUDIT_BYTES_MAX: usize = 32 << 20;
/// The longest pause before refused audit lines are offered again.
const AUDIT_RETRY: Duration = Duration::from_secs(1);
/// The pause before another write to a full output that is in non-blocking mode.
const RETRY: Duration = Duration::from_millis(10);

/// How much the loss of a line matters.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Class {
    Ordinary,
    /// The log is the only complete audit trail.
    Audit,
}

/// The functions that are told about lost lines. They are called without the queue's lock.
pub(super) struct LossReports {
    /// Called for each line that is dropped.
    pub(super) dropped: fn(),
    /// Called each time that the output refuses audit lines.
    pub(super) delayed: fn(),
    /// Called when the output works again, with the number of lines that were dropped meanwhile.
    pub(super) resumed: fn(u64),
}

/// The lines that wait for one output.
pub(super) struct LineQueue {
    state: Mutex<State>,
    filled: Condvar,
    drained: Condvar,
    reports: LossReports,
}

#[derive(Default)]
struct State {
    lines: VecDeque<(Vec<u8>, Class)>,
    /// The size of `lines` and of the line that is being written.
    bytes: usize,
    /// The size of the audit lines that are queued or were refused.
    audit_bytes: usize,
    /// The number of dropped lines that the output has not been told about.
    dropped: u64,
    writing_since: Option<Instant>,
}

impl LineQueue {
    /// Starts a thread that writes to `output` until the process ends.
    pub(super) fn start(output: impl Write + Send + 'static, reports: LossReports) -> io::Result<Arc<Self>> {
        let (filled, drained) = (Condvar::new(), Condvar::new());
        let queue = Arc::new(LineQueue { state: Mutex::default(), filled, drained, reports });
        let shared = Arc::clone(&queue);
        std::thread::Builder::new().name("output".to_owned()).spawn(move || shared.write_lines(output))?;
        Ok(queue)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Queues a line, which includes its line break.
    pub(super) fn push(&self, line: Vec<u8>, class: Class) {
        let mut state = self.state();
        if class == Class::Audit && state.audit_bytes < AUDIT_BYTES_MAX {
            state.audit_bytes += line.len();
        } else if class == Class::Audit || state.bytes >= QUEUED_BYTES_MAX {
            state.dropped += 1;
            drop(state);
            return (self.reports.dropped)();
        }
        state.bytes += line.len();
        state.lines.push_back((line, class));
        drop(state);
        self.filled.notify_one();
    }

    /// Waits for at most `limit` until the queue is empty. The time that the output has already spent on its
    /// current line counts, so a stuck output causes no wait.
    pub(super) fn flush(&self, limit: Duration) {
        let state = self.state();
        let left = limit.saturating_sub(state.writing_since.map(|since| since.elapsed()).unwrap_or_default());
        drop(self.drained.wait_timeout_while(state, left, |state| state.bytes > 0));
    }

    /// Waits for a line. With `has_refused_lines`, it also returns when those are due again.
    fn next_line(&self, has_refused_lines: bool) -> Option<(Vec<u8>, Class)> {
        let is_empty = |state: &mut State| state.lines.is_empty();
        let mut state = if has_refused_lines {
            let filled = self.filled.wait_timeout_while(self.state(), AUDIT_RETRY, is_empty);
            filled.unwrap_or_else(PoisonError::into_inner).0
        } else {
            self.filled.wait_while(self.state(), is_empty).unwrap_or_else(PoisonError::into_inner)
        };
        state.writing_since = Some(Instant::now());
        state.lines.pop_front()
    }

    fn write_lines(&self, mut output: impl Write) {
        // Whether the output ends with a part of a line.
        let mut is_torn = false;
        let mut write_whole = |line: &[u8]| {
            is_torn = is_torn && write_most(&mut output, b"\n") == 0;
            let written = if is_torn { 0 } else { write_most(&mut output, line) };
            is_torn |= (1..line.len()).contains(&written);
            written == line.len()
        };
        let mut audit_lines = VecDeque::<Vec<u8>>::new();
        loop {
            let mut next = self.next_line(!audit_lines.is_empty());
            let size = next.as_ref().map_or(0, |(line, _)| line.len());
            audit_lines.extend(next.take_if(|(_, class)| *class == Class::Audit).map(|(line, _)| line));
            while let Some(written) = audit_lines.front().filter(|line| write_whole(line)).map(Vec::len) {
                audit_lines.pop_front();
                self.state().audit_bytes -= written;
            }
            if !audit_lines.is_empty() {
                (self.reports.delayed)();
            }
            if next.is_some_and(|(line, _)| !write_whole(&line)) {
                self.state().dropped += 1;
                (self.reports.dropped)();
            } else if audit_lines.is_empty()
                && let Some(dropped) = self.take_dropped()
            {
                (self.reports.resumed)(dropped);
            }
            let mut state = self.state();
            (state.bytes, state.writing_since) = (state.bytes - size, None);
            if state.bytes == 0 {
                self.drained.notify_all();
            }
        }
    }

    /// Takes the count of dropped lines, once a line about them is sure to fit in the queue.
    fn take_dropped(&self) -> Option<u64> {
        let mut state = self.state();
        (state.dropped > 0 && state.bytes < QUEUED_BYTES_MAX / 2).then(|| std::mem::take(&mut state.dropped))
    }
}

/// Writes until the output fails, and returns the number of bytes written.
fn write_most(output: &mut impl Write, bytes: &[u8]) -> usize {
    let mut written = 0;
    while written < bytes.len() {
        match output.write(&bytes[written..]) {
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) if error.kind() == ErrorKind::WouldBlock => std::thread::sleep(RETRY),
            Ok(0) | Err(_) => break,
            Ok(count) => written += count,
        }
    }
    written
}

#[cfg(test)]
mod tests {
    use std::io::Read;
    use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

    use super::*;

    const LONG: Duration = Duration::from_secs(180);

    #[test]
    fn each_line_for_a_stuck_pipe_is_written_later_or_counted() {
        static DROPPED: AtomicU64 = AtomicU64::new(0);
        static REPORTED: AtomicU64 = AtomicU64::new(0);
        let reports = LossReports {
            dropped: || _ = DROPPED.fetch_add(1, SeqCst),
            delayed: || (),
            resumed: |lines| _ = REPORTED.fetch_add(lines, SeqCst),
        };
        let (mut reader, writer) = io::pipe().expect("a pipe");
        let queue = LineQueue::start(writer, reports).expect("a thread");
        (0..8000).for_each(|_| queue.push(vec![b'x'; 1000], Class::Ordinary));
        queue.push(b"audit".into(), Class::Audit);
        let dropped = DROPPED.load(SeqCst);
        assert!((2000..4000).contains(&dropped), "{dropped}");
        reader.read_exact(&mut vec![0; (8000 - dropped as usize) * 1000]).expect("the other lines");
        let mut last = [0; 5];
        reader.read_exact(&mut last).expect("the audit line");
        assert_eq!(&last, b"audit");
        queue.flush(LONG);
        assert_eq!((queue.state().bytes, REPORTED.load(SeqCst)), (0, dropped));
    }

    /// A file's contents, and the size of its disk.
    struct SmallFile(Arc<Mutex<(Vec<u8>, usize)>>);

    impl Write for SmallFile {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let mut file = self.0.lock().expect("no panic");
            match bytes.len().min(file.1 - file.0.len()) {
                0 => Err(ErrorKind::StorageFull.into()),
                count => file.0.write(&bytes[..count]),
            }
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn output_resumes_with_the_audit_lines_after_a_full_disk() {
        let file = Arc::new(Mutex::new((Vec::new(), 6)));
        let reports = LossReports { dropped: || (), delayed: || (), resumed: |_| () };
        let queue = LineQueue::start(SmallFile(file.clone()), reports).expect("a thread");
        ["one\n", "two\n", "three\n"].into_iter().for_each(|line| queue.push(line.into(), Class::Ordinary));
        queue.push("audit\n".into(), Class::Audit);
        queue.flush(LONG);
        assert_eq!(queue.state().dropped, 2);
        file.lock().expect("no panic").1 = 100;
        queue.push("four\n".into(), Class::Ordinary);
        queue.flush(LONG);
        assert_eq!(file.lock().expect("no panic").0, b"one\ntw\naudit\nfour\n");
    }
}
