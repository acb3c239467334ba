//! Decides which commands keep a transaction on a foreign server in step with the local one.
//!
//! Each local savepoint has a *mark*, and marks only grow. The server learns of savepoints when it is next used, so
//! one remote savepoint stands for all local ones that were set since the last use.
//!
//! Invariant: all remote work since a local savepoint lies after the first remote savepoint that covers its mark.

const ROLLBACK: &str = "ROLLBACK";

#[derive(Debug)]
struct Savepoint {
    /// The marks of the outermost and the innermost local savepoint that this one stands for.
    first: usize,
    last: usize,
    /// The number of the first cursor that was declared after it.
    first_cursor: u64,
}

/// The state of the transaction on one connection.
#[derive(Debug, Default)]
pub(super) struct RemoteTransaction {
    is_open: bool,
    savepoints: Vec<Savepoint>,
    /// The command that a local rollback has made due. It can safely run twice.
    undo: Option<String>,
    cursors: Vec<u64>,
    /// The cursors that are still open on the foreign server, but that no scan reads.
    unused_cursors: Vec<u64>,
    next_cursor: u64,
}

impl RemoteTransaction {
    pub(super) fn is_open(&self) -> bool {
        self.is_open
    }

    /// Returns the commands that must precede a use while the local savepoints have the marks `live`, outermost
    /// first. The caller has run [`RemoteTransaction::undo`].
    pub(super) fn catch_up(&mut self, live: &[usize], is_serializable: bool) -> Vec<String> {
        let mut commands = Vec::new();
        if !std::mem::replace(&mut self.is_open, true) {
            // All scans of a local statement must see the same rows, also under READ COMMITTED.
            let level = if is_serializable { "SERIALIZABLE" } else { "REPEATABLE READ" };
            commands.push(format!("START TRANSACTION ISOLATION LEVEL {level}"));
        }
        if let Some(released) = self.savepoints.iter().position(|one| live.binary_search(&one.first).is_err())
        {
            commands.push(format!("RELEASE SAVEPOINT s{}", self.savepoints[released].last));
            self.savepoints.truncate(released);
        }
        let covered = self.savepoints.last().map(|one| one.last);
        if let (Some(first), Some(last)) = (live.iter().find(|mark| Some(**mark) > covered), live.last()) {
            commands.push(format!("SAVEPOINT s{last}"));
            self.savepoints.push(Savepoint { first: *first, last: *last, first_cursor: self.next_cursor });
        }
        commands
    }

    /// Follows a rollback to the local savepoint with this mark. Returns whether the server has work to undo.
    pub(super) fn rollback_to(&mut self, mark: usize) -> bool {
        let Some(n) = self.savepoints.iter().position(|one| one.last >= mark) else { return false };
        self.savepoints.truncate(n + 1);
        let Savepoint { last, first_cursor, .. } = self.savepoints[n];
        self.cursors.retain(|cursor| *cursor < first_cursor);
        self.unused_cursors.retain(|cursor| *cursor < first_cursor);
        self.undo = Some(format!("ROLLBACK TO SAVEPOINT s{last}"));
        true
    }

    /// Follows the end of the local transaction. Returns whether the server has work to undo.
    pub(super) fn rollback(&mut self) -> bool {
        let (was_open, pending) = (self.is_open, self.undo.take());
        self.ended();
        self.undo = if was_open { Some(ROLLBACK.to_owned()) } else { pending };
        was_open
    }

    /// Records that the server has no transaction.
    pub(super) fn ended(&mut self) {
        *self = RemoteTransaction { next_cursor: self.next_cursor, ..RemoteTransaction::default() };
    }

    pub(super) fn undo(&self) -> Option<String> {
        self.undo.clone()
    }

    /// Records that a result of [`RemoteTransaction::undo`] has run. A later rollback may have replaced it.
    pub(super) fn undone(&mut self, command: Option<&str>) {
        self.undo.take_if(|due| Some(due.as_str()) == command);
    }

    pub(super) fn declare_cursor(&mut self) -> u64 {
        self.cursors.push(self.next_cursor);
        self.next_cursor += 1;
        self.next_cursor - 1
    }

    pub(super) fn has_cursor(&self, cursor: u64) -> bool {
        self.cursors.contains(&cursor)
    }

    pub(super) fn release_cursor(&mut self, cursor: u64) {
        self.unused_cursors.extend(self.cursors.extract_if(.., |own| *own == cursor));
    }

    /// Returns the cursors that the next command must close.
    pub(super) fn take_unused_cursors(&mut self) -> Vec<u64> {
        std::mem::take(&mut self.unused_cursors)
    }
}
