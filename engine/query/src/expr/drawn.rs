//! Values of sequences, chance, the time, and what routines gave, while a row is evaluated. An evaluation that had to wait is repeated, and then it gets
//! the values again that it was given before: nothing is drawn or called twice for one row.

use std::sync::Arc;
use std::time::Duration;

use sextant_catalog::{SequenceInfo, TableInfo};
use sextant_pages::btree::Tree;
use sextant_values::{Datum, SqlError, SqlResult};

use super::{EvalCx, Wanted};
use crate::expr::Wish;

/// What the row at hand has drawn from sequences and by chance, and what routines gave for it. Most rows have none of it.
#[derive(Debug, Default)]
pub struct Drawn(Option<Box<All>>);

#[derive(Debug, Default)]
struct All {
    sequences: Given<Call, i64>,
    routines: Given<Called, Datum>,
    /// By the function's name.
    changing: Given<&'static str, Datum>,
}

/// A routine's OID, and the bytes of its arguments.
pub(crate) type Called = (u32, Vec<u8>);

/// What calls gave, in order.
#[derive(Debug)]
struct Given<Call, Value> {
    /// In this evaluation.
    taken: Vec<(Call, Value)>,
    /// In the one before, and not yet asked for again.
    before: Vec<(Call, Value)>,
}

/// What was called, of a sequence.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Call {
    Next(u32),
    Set(u32),
    Sleep,
    Size(u32),
    DatabaseSize(u32),
    Id,
    WriteId,
    /// Of a row of a table.
    Writer(u32, i64),
}

impl<Call, Value> Default for Given<Call, Value> {
    fn default() -> Given<Call, Value> {
        Given { taken: Vec::new(), before: Vec::new() }
    }
}

impl<Call: PartialEq, Value: Clone> Given<Call, Value> {
    fn clear(&mut self) {
        self.taken.clear();
        self.before.clear();
    }

    fn repeat(&mut self) {
        self.taken.append(&mut self.before);
        std::mem::swap(&mut self.taken, &mut self.before);
    }

    /// What the same call gave before.
    fn again(&mut self, call: &Call) -> Option<Value> {
        let at = self.before.iter().position(|(other, _)| other == call)?;
        let one = self.before.remove(at);
        let value = one.1.clone();
        self.taken.push(one);
        Some(value)
    }
}

impl Drawn {
    fn all(&mut self) -> &mut All {
        self.0.get_or_insert_default()
    }

    /// The row is done.
    pub fn clear(&mut self) {
        if let Some(all) = &mut self.0 {
            all.sequences.clear();
            all.routines.clear();
            all.changing.clear();
        }
    }

    /// The row is evaluated again.
    pub fn repeat(&mut self) {
        if let Some(all) = &mut self.0 {
            all.sequences.repeat();
            all.routines.repeat();
            all.changing.repeat();
        }
    }

    /// `setval` was seen to between two evaluations.
    pub fn was_set(&mut self, sequence: u32, value: i64) {
        self.all().sequences.before.push((Call::Set(sequence), value));
    }

    /// So was `pg_sleep`.
    pub fn slept(&mut self) {
        self.all().sequences.before.push((Call::Sleep, 0));
    }

    /// So was the size of something.
    pub fn was_measured(&mut self, what: u32, bytes: u64) {
        self.all().sequences.before.push((Call::Size(what), bytes as i64));
    }

    /// The same of a database.
    pub fn was_measured_whole(&mut self, database: u32, bytes: u64) {
        self.all().sequences.before.push((Call::DatabaseSize(database), bytes as i64));
    }

    /// So was the transaction's id.
    pub fn got_id(&mut self, id: u64) {
        self.all().sequences.before.push((Call::Id, id as i64));
    }

    /// So was the id that rows are written under.
    pub fn got_write_id(&mut self, id: u64) {
        self.all().sequences.before.push((Call::WriteId, id as i64));
    }

    /// So was who wrote a row, and in which command.
    pub fn got_writer(&mut self, (table, row): (u32, i64), (id, command): (u64, u32)) {
        let packed = i64::from(id as u32) << 32 | i64::from(command);
        self.all().sequences.before.push((Call::Writer(table, row), packed));
    }

    /// So was a routine.
    pub fn was_called(&mut self, call: Called, value: Datum) {
        self.all().routines.before.push((call, value));
    }

    /// What a routine gave for the row before it had to be evaluated again.
    pub(crate) fn called_before(&mut self, call: &Called) -> Option<Datum> {
        self.0.as_mut()?.routines.again(call)
    }
}

/// A read-only transaction may move the session's temporary sequences alone.
fn may_move(cx: &EvalCx<'_>, sequence: &SequenceInfo, function: &str) -> SqlResult<()> {
    match cx.ctx.session().read_only && !sextant_catalog::is_temporary(&*cx.view()?, sequence.oid) {
        true => cx.ctx.refuse_if_read_only(function),
        false => Ok(()),
    }
}

/// `nextval`.
pub(crate) fn next_value(cx: &EvalCx<'_>, sequence: &Arc<SequenceInfo>) -> SqlResult<i64> {
    may_move(cx, sequence, "nextval()")?;
    let mut drawn = cx.drawn.borrow_mut();
    let call = Call::Next(sequence.oid);
    if let Some(value) = drawn.all().sequences.again(&call) {
        return Ok(value);
    }
    match cx.db()?.catalog.sequences.take(sequence) {
        Some((value, logged)) => {
            cx.ctx.remember_value(sequence.oid, value, logged);
            drawn.all().sequences.taken.push((call, value));
            Ok(value)
        }
        None => wait(cx, Wanted::Values(sequence.clone())),
    }
}

/// What is another value each time, as chance and the clock give it. Were it so when a row is evaluated again, a routine that is
/// called with it would never have been called with the same before.
pub(crate) fn once(
    cx: &EvalCx<'_>,
    function: &'static str,
    draw: impl FnOnce() -> SqlResult<Datum>,
) -> SqlResult<Datum> {
    let known = cx.drawn.borrow_mut().all().changing.again(&function);
    if let Some(value) = known {
        return Ok(value);
    }
    let value = draw()?;
    cx.drawn.borrow_mut().all().changing.taken.push((function, value.clone()));
    Ok(value)
}

/// `setval`.
pub(crate) fn set_value(
    cx: &EvalCx<'_>,
    sequence: &Arc<SequenceInfo>,
    value: i64,
    is_called: bool,
) -> SqlResult<i64> {
    may_move(cx, sequence, "setval()")?;
    if let Some(value) = cx.drawn.borrow_mut().all().sequences.again(&Call::Set(sequence.oid)) {
        if is_called {
            cx.ctx.set_value(sequence.oid, value);
        }
        return Ok(value);
    }
    wait(cx, Wanted::Set(sequence.clone(), value, is_called))
}

/// Where a sequence stands: the value that it gave last, or else the one that it gives first.
pub fn position(cx: &EvalCx<'_>, sequence: &Arc<SequenceInfo>) -> SqlResult<(i64, bool)> {
    match cx.db()?.catalog.sequences.position(sequence) {
        Some(position) => Ok(position),
        None => wait(cx, Wanted::Position(sequence.clone())),
    }
}

/// `pg_sleep`.
pub(crate) fn sleep(cx: &EvalCx<'_>, time: Duration) -> SqlResult<()> {
    match cx.drawn.borrow_mut().all().sequences.again(&Call::Sleep) {
        Some(_) => Ok(()),
        None => wait(cx, Wanted::Sleep(time)),
    }
}

/// Bytes of a database.
pub(crate) fn database_size(cx: &EvalCx<'_>, database: u32) -> SqlResult<i64> {
    match cx.drawn.borrow_mut().all().sequences.again(&Call::DatabaseSize(database)) {
        Some(bytes) => Ok(bytes),
        None => wait(cx, Wanted::DatabaseSize(database)),
    }
}

/// Bytes of the trees that make up `what`, a relation.
pub(crate) fn size(cx: &EvalCx<'_>, what: u32, trees: Vec<Tree>) -> SqlResult<i64> {
    match cx.drawn.borrow_mut().all().sequences.again(&Call::Size(what)) {
        Some(bytes) => Ok(bytes),
        None => wait(cx, Wanted::Size(what, trees)),
    }
}

/// The transaction's id.
pub(crate) fn transaction_id(cx: &EvalCx<'_>) -> SqlResult<i64> {
    match cx.drawn.borrow_mut().all().sequences.again(&Call::Id) {
        Some(id) => Ok(id),
        None => wait(cx, Wanted::Id),
    }
}

/// The transaction's id, or NULL.
pub(crate) fn known_id(cx: &EvalCx<'_>) -> SqlResult<Datum> {
    let known = cx.drawn.borrow_mut().called_before(&CALL_OF_ID);
    known.map_or_else(|| wait(cx, Wanted::KnownId), Ok)
}

/// `pg_current_snapshot`.
pub(crate) fn running(cx: &EvalCx<'_>) -> SqlResult<Datum> {
    let known = cx.drawn.borrow_mut().called_before(&CALL_OF_RUNNING);
    known.map_or_else(|| wait(cx, Wanted::Running), Ok)
}

/// What a function of large objects gives.
pub(crate) fn large_object(cx: &EvalCx<'_>, wish: Wish) -> SqlResult<Datum> {
    let known = cx.drawn.borrow_mut().called_before(&call_of_object(&wish));
    known.map_or_else(|| wait(cx, Wanted::LargeObject(wish)), Ok)
}

/// No routine has this OID.
pub fn call_of_object(wish: &Wish) -> Called {
    (4, wish.told_apart())
}

/// No routines have these OIDs.
pub const CALL_OF_ID: Called = (2, Vec::new());
pub const CALL_OF_RUNNING: Called = (3, Vec::new());

/// `pg_export_snapshot`.
pub(crate) fn export_snapshot(cx: &EvalCx<'_>) -> SqlResult<Datum> {
    let known = cx.drawn.borrow_mut().called_before(&CALL_OF_EXPORT);
    known.map_or_else(|| wait(cx, Wanted::Snapshot), Ok)
}

/// No routine has this OID.
pub const CALL_OF_EXPORT: Called = (1, Vec::new());

/// `crypt`.
pub(crate) fn crypt(cx: &EvalCx<'_>, password: &str, salt: &str) -> SqlResult<Datum> {
    let known = cx.drawn.borrow_mut().called_before(&call_of_crypt(password, salt));
    match known {
        Some(hash) => Ok(hash),
        None => wait(cx, Wanted::Crypt(password.to_owned(), salt.to_owned())),
    }
}

/// No routine has this OID.
pub fn call_of_crypt(password: &str, salt: &str) -> Called {
    (0, [password, "\0", salt].concat().into_bytes())
}

/// The id that rows are written under now.
pub(crate) fn write_id(cx: &EvalCx<'_>) -> SqlResult<u32> {
    match cx.drawn.borrow_mut().all().sequences.again(&Call::WriteId) {
        Some(id) => Ok(id as u32),
        None => wait(cx, Wanted::WriteId),
    }
}

/// The lower half of the id of the transaction that wrote a row, and its command; zeros for a row that is gone.
pub(crate) fn writer(cx: &EvalCx<'_>, table: &Arc<TableInfo>, row: i64) -> SqlResult<(u32, u32)> {
    match cx.drawn.borrow_mut().all().sequences.again(&Call::Writer(table.oid, row)) {
        Some(packed) => Ok(((packed >> 32) as u32, packed as u32)),
        None => wait(cx, Wanted::Writer(table.clone(), row)),
    }
}

fn wait<T>(cx: &EvalCx<'_>, wanted: Wanted) -> SqlResult<T> {
    *cx.wanted.borrow_mut() = Some(wanted);
    Err(SqlError::unsupported("a function that has to wait in this place"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_evaluation_gets_the_same_values() {
        let mut drawn: Given<Call, i64> = Given::default();
        let (a, b) = (Call::Next(1), Call::Next(2));
        drawn.taken.extend([(a, 10), (a, 11)]);
        drawn.repeat();
        assert_eq!((drawn.again(&a), drawn.again(&b)), (Some(10), None));
        drawn.taken.push((b, 5));
        // It had to wait once more before it came to the second one.
        drawn.repeat();
        assert_eq!((drawn.again(&a), drawn.again(&b), drawn.again(&a)), (Some(10), Some(5), Some(11)));
        assert_eq!(drawn.again(&a), None);
        drawn.clear();
        drawn.repeat();
        assert_eq!(drawn.again(&a), None);
    }
}
