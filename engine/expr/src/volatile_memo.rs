//! Memoizes the results of volatile calls (sequences, random values, the clock, user-defined routines) while a row is evaluated.
//! An evaluation that has to wait for an asynchronous call is restarted and then receives the same results again, so no call runs
//! twice for one row.

use std::sync::Arc;
use std::time::Duration;

use sextant_catalog::{SequenceInfo, TableInfo};
use sextant_pages::btree::Tree;
use sextant_values::{Datum, SqlError, SqlResult};

use super::{EvalCx, PendingCall};
use crate::LargeObjectOp;

/// The memoized results of the current row's volatile calls. It is allocated on first use, because most rows make no such call.
#[derive(Debug, Default)]
pub struct VolatileMemo(Option<Box<All>>);

#[derive(Debug, Default)]
struct All {
    sequences: CallResults<Call, i64>,
    routines: CallResults<MemoKey, Datum>,
    /// The results of volatile built-in functions, by function name.
    changing: CallResults<&'static str, Datum>,
}

/// The memo key of a routine call: the routine's OID and its encoded arguments.
pub(crate) type MemoKey = (u32, Vec<u8>);

/// The results of calls, in call order.
#[derive(Debug)]
struct CallResults<Call, Value> {
    /// The results used by the current evaluation attempt.
    taken: Vec<(Call, Value)>,
    /// The results from earlier attempts that the current attempt has not yet used.
    before: Vec<(Call, Value)>,
}

/// The memo key of a sequence operation or another call with an integer result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Call {
    Next(u32),
    Set(u32),
    Sleep,
    Size(u32),
    DatabaseSize(u32),
    Id,
    WriteId,
    /// The lookup of the transaction that wrote a row, by table OID and row ID.
    Writer(u32, i64),
}

impl<Call, Value> Default for CallResults<Call, Value> {
    fn default() -> CallResults<Call, Value> {
        CallResults { taken: Vec::new(), before: Vec::new() }
    }
}

impl<Call: PartialEq, Value: Clone> CallResults<Call, Value> {
    fn clear(&mut self) {
        self.taken.clear();
        self.before.clear();
    }

    fn repeat(&mut self) {
        self.taken.append(&mut self.before);
        std::mem::swap(&mut self.taken, &mut self.before);
    }

    /// Returns the result of the same call from an earlier attempt, and marks it as used.
    fn again(&mut self, call: &Call) -> Option<Value> {
        let at = self.before.iter().position(|(other, _)| other == call)?;
        let one = self.before.remove(at);
        let value = one.1.clone();
        self.taken.push(one);
        Some(value)
    }
}

impl VolatileMemo {
    fn all(&mut self) -> &mut All {
        self.0.get_or_insert_default()
    }

    /// Forgets all results when the row is finished.
    pub fn clear(&mut self) {
        if let Some(all) = &mut self.0 {
            all.sequences.clear();
            all.routines.clear();
            all.changing.clear();
        }
    }

    /// Prepares to evaluate the row again, making the memoized results available for replay.
    pub fn prepare_retry(&mut self) {
        if let Some(all) = &mut self.0 {
            all.sequences.repeat();
            all.routines.repeat();
            all.changing.repeat();
        }
    }

    /// Records that the executor completed a pending `setval`.
    pub fn record_setval(&mut self, sequence: u32, value: i64) {
        self.all().sequences.before.push((Call::Set(sequence), value));
    }

    /// Records that the executor completed a pending `pg_sleep`.
    pub fn record_sleep(&mut self) {
        self.all().sequences.before.push((Call::Sleep, 0));
    }

    /// Records the result of a pending relation size lookup.
    pub fn record_relation_size(&mut self, what: u32, bytes: u64) {
        self.all().sequences.before.push((Call::Size(what), bytes as i64));
    }

    /// Records the result of a pending database size lookup.
    pub fn record_database_size(&mut self, database: u32, bytes: u64) {
        self.all().sequences.before.push((Call::DatabaseSize(database), bytes as i64));
    }

    /// Records the transaction ID that the executor assigned.
    pub fn record_transaction_id(&mut self, id: u64) {
        self.all().sequences.before.push((Call::Id, id as i64));
    }

    /// Records the transaction ID under which rows are currently written.
    pub fn record_new_row_xmin(&mut self, id: u64) {
        self.all().sequences.before.push((Call::WriteId, id as i64));
    }

    /// Records the transaction and command that wrote a row.
    pub fn record_row_writer(&mut self, (table, row): (u32, i64), (id, command): (u64, u32)) {
        let packed = i64::from(id as u32) << 32 | i64::from(command);
        self.all().sequences.before.push((Call::Writer(table, row), packed));
    }

    /// Records the result of a pending routine call.
    pub fn record_call_result(&mut self, call: MemoKey, value: Datum) {
        self.all().routines.before.push((call, value));
    }

    /// Returns the memoized result of a routine call, if an earlier attempt for this row made it.
    pub(crate) fn replay_call(&mut self, call: &MemoKey) -> Option<Datum> {
        self.0.as_mut()?.routines.again(call)
    }
}

/// Checks that the sequence may be changed. A read-only transaction may change only temporary sequences.
fn check_sequence_writable(cx: &EvalCx<'_>, sequence: &SequenceInfo, function: &str) -> SqlResult<()> {
    match cx.ctx.session().read_only && !sextant_catalog::is_temporary(&*cx.catalog_snapshot()?, sequence.oid)
    {
        true => cx.ctx.refuse_if_read_only(function),
        false => Ok(()),
    }
}

/// Implements `nextval`.
pub fn next_value(cx: &EvalCx<'_>, sequence: &Arc<SequenceInfo>) -> SqlResult<i64> {
    check_sequence_writable(cx, sequence, "nextval()")?;
    let mut drawn = cx.volatile_memo.borrow_mut();
    let call = Call::Next(sequence.oid);
    if let Some(value) = drawn.all().sequences.again(&call) {
        return Ok(value);
    }
    match cx.db()?.catalog.sequences.take_next_value(sequence) {
        Some((value, logged)) => {
            cx.ctx.record_nextval(sequence.oid, value, logged);
            drawn.all().sequences.taken.push((call, value));
            Ok(value)
        }
        None => wait(cx, PendingCall::ReserveSequenceValues(sequence.clone())),
    }
}

/// Evaluates a volatile function such as `random()` once per call and row, and replays the value on retries. Otherwise a routine
/// that takes the value as an argument would never find its memoized result.
pub fn memoize_volatile(
    cx: &EvalCx<'_>,
    function: &'static str,
    draw: impl FnOnce() -> SqlResult<Datum>,
) -> SqlResult<Datum> {
    let known = cx.volatile_memo.borrow_mut().all().changing.again(&function);
    if let Some(value) = known {
        return Ok(value);
    }
    let value = draw()?;
    cx.volatile_memo.borrow_mut().all().changing.taken.push((function, value.clone()));
    Ok(value)
}

/// Implements `setval`.
pub fn set_value(
    cx: &EvalCx<'_>,
    sequence: &Arc<SequenceInfo>,
    value: i64,
    is_called: bool,
) -> SqlResult<i64> {
    check_sequence_writable(cx, sequence, "setval()")?;
    if let Some(value) = cx.volatile_memo.borrow_mut().all().sequences.again(&Call::Set(sequence.oid)) {
        if is_called {
            cx.ctx.record_setval(sequence.oid, value);
        }
        return Ok(value);
    }
    wait(cx, PendingCall::SetVal(sequence.clone(), value, is_called))
}

/// Returns a sequence's `last_value` and `is_called`. The value is the last one returned, or else the first one to be returned.
pub fn sequence_position(cx: &EvalCx<'_>, sequence: &Arc<SequenceInfo>) -> SqlResult<(i64, bool)> {
    match cx.db()?.catalog.sequences.position(sequence) {
        Some(sequence_position) => Ok(sequence_position),
        None => wait(cx, PendingCall::SequencePosition(sequence.clone())),
    }
}

/// Implements `pg_sleep`.
pub fn sleep(cx: &EvalCx<'_>, time: Duration) -> SqlResult<()> {
    match cx.volatile_memo.borrow_mut().all().sequences.again(&Call::Sleep) {
        Some(_) => Ok(()),
        None => wait(cx, PendingCall::Sleep(time)),
    }
}

/// Returns the size of a database in bytes.
pub fn database_size(cx: &EvalCx<'_>, database: u32) -> SqlResult<i64> {
    match cx.volatile_memo.borrow_mut().all().sequences.again(&Call::DatabaseSize(database)) {
        Some(bytes) => Ok(bytes),
        None => wait(cx, PendingCall::DatabaseSize(database)),
    }
}

/// Returns the total size in bytes of a relation's B+trees. `what` identifies the request in the memo.
pub fn size(cx: &EvalCx<'_>, what: u32, trees: Vec<Tree>) -> SqlResult<i64> {
    match cx.volatile_memo.borrow_mut().all().sequences.again(&Call::Size(what)) {
        Some(bytes) => Ok(bytes),
        None => wait(cx, PendingCall::RelationSize(what, trees)),
    }
}

/// Returns the transaction's ID, assigning one if necessary.
pub fn transaction_id(cx: &EvalCx<'_>) -> SqlResult<i64> {
    match cx.volatile_memo.borrow_mut().all().sequences.again(&Call::Id) {
        Some(id) => Ok(id),
        None => wait(cx, PendingCall::TransactionId),
    }
}

/// Returns the transaction's ID, or NULL if none is assigned.
pub fn transaction_id_if_assigned(cx: &EvalCx<'_>) -> SqlResult<Datum> {
    let known = cx.volatile_memo.borrow_mut().replay_call(&ASSIGNED_XID_MEMO_KEY);
    known.map_or_else(|| wait(cx, PendingCall::TransactionIdIfAssigned), Ok)
}

/// Implements `pg_current_snapshot`.
pub fn current_snapshot(cx: &EvalCx<'_>) -> SqlResult<Datum> {
    let known = cx.volatile_memo.borrow_mut().replay_call(&CURRENT_SNAPSHOT_MEMO_KEY);
    known.map_or_else(|| wait(cx, PendingCall::CurrentSnapshot), Ok)
}

/// Implements `pg_xact_status`.
pub fn transaction_status(cx: &EvalCx<'_>, id: u64) -> SqlResult<Datum> {
    let known = cx.volatile_memo.borrow_mut().replay_call(&transaction_status_memo_key(id));
    known.map_or_else(|| wait(cx, PendingCall::TransactionStatus(id)), Ok)
}

/// Returns the memo key of `pg_xact_status`. It uses an OID that no routine has.
pub fn transaction_status_memo_key(id: u64) -> MemoKey {
    (9, id.to_le_bytes().to_vec())
}

/// Returns the result of a large-object function.
pub fn large_object(cx: &EvalCx<'_>, request: LargeObjectOp) -> SqlResult<Datum> {
    let known = cx.volatile_memo.borrow_mut().replay_call(&large_object_memo_key(&request));
    known.map_or_else(|| wait(cx, PendingCall::LargeObject(request)), Ok)
}

/// Returns the memo key of a large-object call. It uses an OID that no routine has.
pub fn large_object_memo_key(request: &LargeObjectOp) -> MemoKey {
    (4, request.fingerprint())
}

/// The memo key of the lookup of an already assigned transaction ID. It uses an OID that no routine has.
pub const ASSIGNED_XID_MEMO_KEY: MemoKey = (2, Vec::new());
pub const CURRENT_SNAPSHOT_MEMO_KEY: MemoKey = (3, Vec::new());

/// Implements `pg_export_snapshot`.
pub fn export_snapshot(cx: &EvalCx<'_>) -> SqlResult<Datum> {
    let known = cx.volatile_memo.borrow_mut().replay_call(&EXPORT_SNAPSHOT_MEMO_KEY);
    known.map_or_else(|| wait(cx, PendingCall::ExportSnapshot), Ok)
}

/// The memo key of `pg_export_snapshot`. It uses an OID that no routine has.
pub const EXPORT_SNAPSHOT_MEMO_KEY: MemoKey = (1, Vec::new());

/// Implements `crypt`.
pub fn crypt(cx: &EvalCx<'_>, password: &str, salt: &str) -> SqlResult<Datum> {
    let known = cx.volatile_memo.borrow_mut().replay_call(&crypt_memo_key(password, salt));
    match known {
        Some(hash) => Ok(hash),
        None => wait(cx, PendingCall::Crypt(password.to_owned(), salt.to_owned())),
    }
}

/// Returns the memo key of a `crypt` call. It uses an OID that no routine has.
pub fn crypt_memo_key(password: &str, salt: &str) -> MemoKey {
    (0, [password, "\0", salt].concat().into_bytes())
}

/// Returns the transaction ID under which rows are currently written.
pub fn write_id(cx: &EvalCx<'_>) -> SqlResult<u32> {
    match cx.volatile_memo.borrow_mut().all().sequences.again(&Call::WriteId) {
        Some(id) => Ok(id as u32),
        None => wait(cx, PendingCall::WriteId),
    }
}

/// Returns the low 32 bits of the ID of the transaction that wrote a row, and its command ID. Returns zeros if the row no longer
/// exists.
pub fn row_writer(cx: &EvalCx<'_>, table: &Arc<TableInfo>, row: i64) -> SqlResult<(u32, u32)> {
    match cx.volatile_memo.borrow_mut().all().sequences.again(&Call::Writer(table.oid, row)) {
        Some(packed) => Ok(((packed >> 32) as u32, packed as u32)),
        None => wait(cx, PendingCall::RowWriter(table.clone(), row)),
    }
}

fn wait<T>(cx: &EvalCx<'_>, wanted: PendingCall) -> SqlResult<T> {
    *cx.pending_call.borrow_mut() = Some(wanted);
    Err(SqlError::unsupported("calling a blocking function in this context"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_evaluation_gets_the_same_values() {
        let mut drawn: CallResults<Call, i64> = CallResults::default();
        let (a, b) = (Call::Next(1), Call::Next(2));
        drawn.taken.extend([(a, 10), (a, 11)]);
        drawn.repeat();
        assert_eq!((drawn.again(&a), drawn.again(&b)), (Some(10), None));
        drawn.taken.push((b, 5));
        // The evaluation was restarted again before it reached the second call.
        drawn.repeat();
        assert_eq!((drawn.again(&a), drawn.again(&b), drawn.again(&a)), (Some(10), Some(5), Some(11)));
        assert_eq!(drawn.again(&a), None);
        drawn.clear();
        drawn.repeat();
        assert_eq!(drawn.again(&a), None);
    }
}
