//! Sends the notices of RAISE to the client and the log, with the stack of calls as their CONTEXT.

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use sextant_plpgsql::code::{Address, Code};
use sextant_plpgsql::is_logged;
use sextant_resources::sync::Mutex;
use sextant_session::Notice;
use sextant_values::{SqlError, SqlResult};

use super::runner::Runner;

/// The instruction at which a call last needed its transaction.
pub(super) struct Position {
    code: Arc<Code>,
    address: AtomicUsize,
}

impl Position {
    pub(super) fn new(code: Arc<Code>) -> Position {
        Position { code, address: AtomicUsize::new(0) }
    }

    pub(super) fn set(&self, address: Address) {
        self.address.store(address, Relaxed);
    }
}

/// The calls that use the session's transaction, innermost last. They include every caller of such a call.
#[derive(Default)]
pub(super) struct CallStack(Mutex<Vec<Arc<Position>>>);

/// Removes a call from the stack when it is dropped.
pub(super) struct StackEntry<'a>(&'a CallStack);

impl Drop for StackEntry<'_> {
    fn drop(&mut self) {
        self.0.0.lock().pop();
    }
}

impl CallStack {
    pub(super) fn enter(&self, position: &Arc<Position>) -> StackEntry<'_> {
        position.set(0);
        self.0.lock().push(position.clone());
        StackEntry(self)
    }

    /// Returns the value of PG_CONTEXT.
    pub(super) fn describe(&self) -> String {
        self.lines().join("\n")
    }

    /// Returns the value of PG_EXCEPTION_CONTEXT. The error's own CONTEXT ends at the call that caught it.
    pub(super) fn describe_caught(&self, error: &SqlError) -> String {
        let own = error.context.as_deref().map(str::to_owned);
        own.into_iter().chain(self.lines().into_iter().skip(1)).collect::<Vec<_>>().join("\n")
    }

    fn lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for call in self.0.lock().iter().rev() {
            let address = call.address.load(Relaxed);
            let statement = call.code.statement_at(address).filter(|_| !lines.is_empty());
            lines.extend(statement.map(|text| format!("SQL statement \"{text}\"")));
            lines.push(call.code.context_line(address));
        }
        lines
    }
}

impl Runner<'_> {
    pub(super) async fn report(&mut self, Notice { severity, fields }: Notice) -> SqlResult<()> {
        // A key is also computed by readers and by vacuum, so its notices would come at random.
        if self.ctx.computes_key() {
            return Ok(());
        }
        let log = self.ctx.server_log().filter(|_| is_logged(severity, &self.ctx));
        let is_wanted = self.ctx.wants_notice(severity);
        if log.is_none() && !is_wanted {
            return Ok(());
        }
        let fields = fields.context(self.instance.progress.call_stack.describe());
        if let Some(log) = log {
            log.notice(severity, &fields, Some(&*self.code.name));
        }
        if is_wanted {
            self.ctx.queue_notice(Notice { severity, fields });
            self.ctx.wait_for_notice_room().await;
        }
        Ok(())
    }
}
