//! Advisory lock functions, such as `pg_advisory_lock`.

use sextant_expr::{EvalCx, Statement, Step, wait};
use sextant_session::SessionContext;
use sextant_tables::txn::{AdvisoryLockRequest, Scope, SessionLocks};
use sextant_values::{Datum, SqlError, SqlResult, function};

use super::{SessionFunction, WaitingFunction};

fn locks(ctx: &SessionContext) -> SqlResult<&SessionLocks> {
    ctx.advisory_locks().ok_or_else(|| SqlError::internal("cannot use advisory locks outside a session"))
}

/// Builds a lock request from the arguments: either one `bigint` or two `integer`s.
fn lock_request(args: &[Datum], shared: bool, scope: Scope) -> AdvisoryLockRequest {
    let n = |at: usize| args.get(at).and_then(Datum::as_i64).unwrap_or_default() as u64;
    let is_pair = args.len() > 1;
    let number = if is_pair { n(0) << 32 | (n(1) & 0xffff_ffff) } else { n(0) };
    AdvisoryLockRequest { number, is_pair, shared, scope }
}

fn lock(cx: &EvalCx<'_>, request: AdvisoryLockRequest) -> Step<Datum> {
    if locks(cx.ctx)?.try_lock(request) {
        return Ok(Datum::text(""));
    }
    wait(move |host| {
        let Statement { ctx, txn, .. } = host.statement();
        let timeout = txn.lock_timeout();
        Box::pin(async move {
            locks(ctx)?.wait(request, timeout).await?;
            Ok(Datum::text(""))
        })
    })
}

fn try_lock(cx: &EvalCx<'_>, request: AdvisoryLockRequest) -> SqlResult<Datum> {
    Ok(Datum::Bool(locks(cx.ctx)?.try_lock(request)))
}

fn unlock(cx: &EvalCx<'_>, request: AdvisoryLockRequest) -> SqlResult<Datum> {
    Ok(Datum::Bool(locks(cx.ctx)?.unlock(request)))
}

fn unlock_all(cx: &EvalCx<'_>) -> SqlResult<Datum> {
    locks(cx.ctx)?.unlock_all();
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

pub(super) static WAITING: &[[WaitingFunction; 2]] = &[
    both!("pg_advisory_lock" -> VOID, lock, false, Session),
    both!("pg_advisory_lock_shared" -> VOID, lock, true, Session),
    both!("pg_advisory_xact_lock" -> VOID, lock, false, Transaction),
    both!("pg_advisory_xact_lock_shared" -> VOID, lock, true, Transaction),
];

pub(super) static ALL: &[[SessionFunction; 2]] = &[
    both!("pg_try_advisory_lock" -> BOOL, try_lock, false, Session),
    both!("pg_try_advisory_lock_shared" -> BOOL, try_lock, true, Session),
    both!("pg_try_advisory_xact_lock" -> BOOL, try_lock, false, Transaction),
    both!("pg_try_advisory_xact_lock_shared" -> BOOL, try_lock, true, Transaction),
    both!("pg_advisory_unlock" -> BOOL, unlock, false, Session),
    both!("pg_advisory_unlock_shared" -> BOOL, unlock, true, Session),
];

pub(super) static UNLOCK_ALL: &[SessionFunction] =
    &[function!(volatile "pg_advisory_unlock_all", [] -> VOID, |cx, _| unlock_all(cx))];
