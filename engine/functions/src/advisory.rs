//! Advisory lock functions, such as `pg_advisory_lock`.
//!
//! Evaluation is synchronous, so a function cannot block. If the lock is held, the function records a pending call and fails. The
//! executor (`sextant_executor`) then waits for the lock and evaluates the row again.

use sextant_expr::{EvalCx, PendingCall};
use sextant_tables::txn::{AdvisoryLockRequest, Scope, SessionLocks};
use sextant_values::{Datum, SqlError, SqlResult, function};

use super::SessionFunction;

fn locks<'a>(cx: &'a EvalCx<'_>) -> SqlResult<&'a SessionLocks> {
    cx.ctx.advisory_locks().ok_or_else(|| SqlError::internal("cannot use advisory locks outside a session"))
}

/// Builds a lock request from the arguments: either one `bigint` or two `integer`s.
fn lock_request(args: &[Datum], shared: bool, scope: Scope) -> AdvisoryLockRequest {
    let n = |at: usize| args.get(at).and_then(Datum::as_i64).unwrap_or_default() as u64;
    let is_pair = args.len() > 1;
    let number = if is_pair { n(0) << 32 | (n(1) & 0xffff_ffff) } else { n(0) };
    AdvisoryLockRequest { number, is_pair, shared, scope }
}

fn lock(cx: &EvalCx<'_>, request: AdvisoryLockRequest) -> SqlResult<Datum> {
    if locks(cx)?.try_lock(request) {
        return Ok(Datum::text(""));
    }
    *cx.pending_call.borrow_mut() = Some(PendingCall::Lock(request));
    Err(SqlError::unsupported("waiting for an advisory lock in this context"))
}

fn try_lock(cx: &EvalCx<'_>, request: AdvisoryLockRequest) -> SqlResult<Datum> {
    Ok(Datum::Bool(locks(cx)?.try_lock(request)))
}

fn unlock(cx: &EvalCx<'_>, request: AdvisoryLockRequest) -> SqlResult<Datum> {
    Ok(Datum::Bool(locks(cx)?.unlock(request)))
}

fn unlock_all(cx: &EvalCx<'_>) -> SqlResult<Datum> {
    locks(cx)?.unlock_all();
    Ok(Datum::text(""))
}

/// Declares both overloads of a function: one for a `bigint` key and one for two `integer` keys.
macro_rules! both {
    ($name:literal -> $result:ident, $run:ident, $shared:literal, $scope:ident) => {
        [
            function!(volatile $name, [INT8] -> $result, |cx, a| $run(cx, lock_request(a, $shared, Scope::$scope))),
            function!(volatile $name, [INT4, INT4] -> $result, |cx, a| $run(cx, lock_request(a, $shared, Scope::$scope))),
        ]
    };
}

pub(super) static ALL: &[[SessionFunction; 2]] = &[
    both!("pg_advisory_lock" -> VOID, lock, false, Session),
    both!("pg_advisory_lock_shared" -> VOID, lock, true, Session),
    both!("pg_advisory_xact_lock" -> VOID, lock, false, Transaction),
    both!("pg_advisory_xact_lock_shared" -> VOID, lock, true, Transaction),
    both!("pg_try_advisory_lock" -> BOOL, try_lock, false, Session),
    both!("pg_try_advisory_lock_shared" -> BOOL, try_lock, true, Session),
    both!("pg_try_advisory_xact_lock" -> BOOL, try_lock, false, Transaction),
    both!("pg_try_advisory_xact_lock_shared" -> BOOL, try_lock, true, Transaction),
    both!("pg_advisory_unlock" -> BOOL, unlock, false, Session),
    both!("pg_advisory_unlock_shared" -> BOOL, unlock, true, Session),
];

pub(super) static UNLOCK_ALL: &[SessionFunction] =
    &[function!(volatile "pg_advisory_unlock_all", [] -> VOID, |cx, _| unlock_all(cx))];
