//! The application: two clients that write during each step, and remember what was acknowledged.
//!
//! One moves to whichever side is writable by default, as libpq does with `target_session_attrs`. The other stays where it is and
//! overrides the default, so that only the hard fence stops it.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{self, Thread};
use std::time::Duration;

use crate::harness::{Database, Session, SqlError};

const STATEMENTS_PER_WRITE: usize = 16;
const IDLE_MAX: Duration = Duration::from_millis(500);
/// The errors of a pause: a read-only database, an ended session, and a closed connection.
const PAUSE_ERRORS: [&str; 3] = ["25006", "57P01", ""];

/// Wakes the writers as the command sends statements, so that a slow host does not get more writes than a fast one.
#[derive(Clone, Default)]
pub(super) struct Pace(Arc<Mutex<(usize, Vec<Thread>)>>);

impl Pace {
    pub(super) fn count_statement(&self) {
        let (statements, writers) = &mut *self.0.lock().expect("no panic");
        *statements += 1;
        if statements.is_multiple_of(STATEMENTS_PER_WRITE) {
            writers.iter().for_each(Thread::unpark);
        }
    }
}

/// What a step may do to the writers.
#[derive(Clone, Copy)]
pub(super) enum Pause<'a> {
    /// No write may fail.
    Never,
    /// Writes move to this database. After its first failure, a well-behaved client never writes to the old one again.
    Once(&'a Database),
    /// The pause may be undone and begin again.
    Repeated(&'a Database),
}

#[derive(Default)]
struct Writer {
    number: usize,
    transactions: usize,
    acknowledged: BTreeSet<usize>,
    /// The transactions whose session ended before the answer.
    in_doubt: BTreeSet<usize>,
}

impl Writer {
    fn overrides_read_only(&self) -> bool {
        self.number == 1
    }

    /// Commits a row of the ledger together with the next of `writes`.
    fn write(&mut self, session: &Session, writes: &[String], is_ledger_only: bool) -> Result<(), SqlError> {
        let (round, turn) = (self.transactions / writes.len() + 1, self.transactions % writes.len());
        self.transactions += 1;
        let id = 10 * self.transactions + self.number;
        let mode = if self.overrides_read_only() { "read write" } else { "" };
        let write = if is_ledger_only { "" } else { &writes[turn] };
        let write = write.replace("$n", &(10 * round + self.number).to_string());
        session.try_sql(&format!("begin {mode}; insert into ledger values ({id}); {write}"))?;
        let committed = session.try_sql("commit");
        if committed.is_ok() { &mut self.acknowledged } else { &mut self.in_doubt }.insert(id);
        committed.map(drop)
    }

    fn connect(&self, database: &Database) -> Option<Session> {
        let is_writable = |session: &Session| {
            session.try_sql("show transaction_read_only").is_ok_and(|value| value == "off")
        };
        database
            .as_user("app")
            .try_session()
            .ok()
            .filter(|session| self.overrides_read_only() || is_writable(session))
    }

    fn run(
        &mut self,
        first: Session,
        home: &Database,
        pause: Pause,
        writes: &[String],
        is_over: &AtomicBool,
    ) {
        let (mut connection, mut last_failure) = (Some((first, false)), None);
        loop {
            let is_last = is_over.load(Ordering::SeqCst);
            if let (None, Pause::Once(next) | Pause::Repeated(next)) = (&connection, pause) {
                connection = [(home, false), (next, true)].into_iter().find_map(|(database, has_moved)| {
                    let may_connect = !(has_moved && self.overrides_read_only());
                    Some((may_connect.then(|| self.connect(database))??, has_moved))
                });
            }
            if let Some((session, has_moved)) = &connection {
                // The dumps are compared after the cutover, so only the ledger may run ahead on the new side.
                match (self.write(session, writes, *has_moved), pause) {
                    (Ok(()), Pause::Once(_)) if !has_moved && !self.overrides_read_only() => {
                        assert!(last_failure.is_none(), "a writer failed before the pause: {last_failure:?}");
                    }
                    (Ok(()), _) => {}
                    (Err(error), Pause::Never) => panic!("a writer failed outside the pause: {error}"),
                    (Err(error), _) => {
                        assert!(PAUSE_ERRORS.contains(&error.code.as_str()), "a writer failed: {error}");
                        (connection, last_failure) = (None, Some(error));
                    }
                }
            }
            if is_last {
                return;
            }
            thread::park_timeout(IDLE_MAX);
        }
    }
}

pub(super) struct Writers {
    writers: [Writer; 2],
    writes: Vec<String>,
    pace: Pace,
}

impl Writers {
    pub(super) fn new(writes: Vec<String>, pace: Pace) -> Writers {
        Writers { writers: [0, 1].map(|number| Writer { number, ..Writer::default() }), writes, pace }
    }

    /// Lets each writer run each write `rounds` times.
    pub(super) fn write_everything(&mut self, database: &Database, rounds: usize) {
        let session = database.as_user("app").session();
        for writer in &mut self.writers {
            for _ in 0..rounds * self.writes.len() {
                writer
                    .write(&session, &self.writes, false)
                    .expect("the side that has the writes accepts them");
            }
        }
    }

    /// Runs `step` while the writers use `home`. They connect before it starts, and write once more after it has ended.
    pub(super) fn during<T>(&mut self, home: &Database, pause: Pause, step: impl FnOnce() -> T) -> T {
        let (is_over, writes) = (&AtomicBool::new(false), &self.writes);
        let sessions = [(); 2].map(|()| home.as_user("app").session());
        thread::scope(|scope| {
            let writers = self.writers.iter_mut().zip(sessions);
            let threads = Vec::from_iter(writers.map(|(writer, session)| {
                scope.spawn(move || writer.run(session, home, pause, writes, is_over))
            }));
            self.pace.0.lock().expect("no panic").1 =
                threads.iter().map(|writer| writer.thread().clone()).collect();
            let outcome = catch_unwind(AssertUnwindSafe(step));
            is_over.store(true, Ordering::SeqCst);
            threads.iter().for_each(|writer| writer.thread().unpark());
            outcome.unwrap_or_else(|panic| resume_unwind(panic))
        })
    }

    /// Asserts that a database has every acknowledged transaction, and none that has failed. Returns their number.
    pub(super) fn check_ledger(&self, database: &Database) -> usize {
        let rows = database.sql("select id from ledger");
        let mut found = BTreeSet::from_iter(rows.lines().map(|id| id.parse::<usize>().expect("a number")));
        let count = found.len();
        for writer in &self.writers {
            let lost = &writer.acknowledged - &found;
            assert!(lost.is_empty(), "acknowledged transactions are lost: {lost:?}");
            found = &(&found - &writer.acknowledged) - &writer.in_doubt;
        }
        assert!(found.is_empty(), "failed transactions have committed: {found:?}");
        count
    }
}
