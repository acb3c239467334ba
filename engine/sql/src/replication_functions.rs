//! The SQL functions for replication slots, publications and subscriptions.

use std::sync::Arc;

use sextant_catalog::{ObjectAddress, ReplicationFunction as F, RowBatch};
use sextant_executor::{ExecCx, ReturnedRows, ReturnedRowsBuilder};
use sextant_logical::{
    ActiveSlot, Decoder, NewSlot, Output, Plugin, PluginOption, SlotHold, SubscriptionHold,
};
use sextant_redo::Lsn;
use sextant_session::Notice;
use sextant_system_views::publications::columns_and_filter;
use sextant_values::lsn::{format_lsn, lsn_from_stored, lsn_to_datum};
use sextant_values::{Datum, RowShape, SqlError, SqlResult, sqlstate};

use crate::ddl::subscription_named;

/// The result of a function.
pub(crate) enum FunctionResult {
    /// One value, or the values of the output parameters.
    Row(Vec<Datum>),
    Set(ReturnedRows),
}

impl FunctionResult {
    /// Returns the result as a value or, if the caller wants rows, as rows. `shape` describes the output parameters.
    pub(crate) async fn into_outcome(
        self,
        shape: Option<&Arc<RowShape>>,
        wants_rows: bool,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<(Datum, Option<ReturnedRows>)> {
        Ok(match (self, shape) {
            (FunctionResult::Set(rows), _) => (Datum::Null, Some(rows)),
            (FunctionResult::Row(row), _) if wants_rows => {
                (Datum::Null, Some(row_set(row.len(), [row], cx).await?))
            }
            (FunctionResult::Row(row), Some(shape)) => (Datum::record(Arc::clone(shape), row), None),
            (FunctionResult::Row(mut row), None) => (row.pop().unwrap_or_default(), None),
        })
    }
}

async fn row_set(
    width: usize,
    rows: impl IntoIterator<Item = Vec<Datum>>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<ReturnedRows> {
    let (mut batch, mut set) = (RowBatch::new(width), ReturnedRowsBuilder::new(width));
    rows.into_iter().for_each(|row| batch.push(row));
    set.push_batch(batch, cx).await?;
    set.finish().await
}

fn lsn_argument(value: &Datum) -> Option<Lsn> {
    value.as_i64().map(|stored| Lsn(lsn_from_stored(stored)))
}

fn text(value: &Datum) -> &str {
    value.as_str().unwrap_or_default()
}

pub(crate) async fn run(function: F, args: &[Datum], cx: &mut ExecCx<'_>) -> SqlResult<FunctionResult> {
    let (log, pid, void) = (&cx.db.changes.log, cx.ctx.session().backend_pid, || vec![Datum::text("")]);
    if !matches!(function, F::EmitText | F::EmitBytes | F::PublicationTables | F::HoldSubscription)
        && !cx.db.catalog.view(Some(cx.txn)).may_replicate(cx.ctx.role())
    {
        return Err(SqlError::new(
            sqlstate::INSUFFICIENT_PRIVILEGE,
            "must be superuser or replication role to use replication slots",
        ));
    }
    let outlasts_rollback = match function {
        F::CreateSlot | F::DropSlot | F::AdvanceSlot | F::GetChanges | F::GetBinaryChanges => true,
        F::EmitText | F::EmitBytes => args.first() != Some(&Datum::Bool(true)),
        _ => false,
    };
    if outlasts_rollback {
        cx.txn.record_lasting_effect().await?;
    }
    Ok(FunctionResult::Row(match (function, args) {
        (F::CreateSlot, [.., Datum::Bool(true)]) => return Err(SqlError::unsupported("two-phase commit")),
        (F::CreateSlot, [name, plugin, temporary, _]) => {
            let (plugin, is_temporary) = (Plugin::named(text(plugin))?, *temporary == Datum::Bool(true));
            let new = NewSlot { name: text(name), plugin, is_temporary, takes_snapshot: false, pid };
            vec![name.clone(), lsn_to_datum(log.create_slot(&cx.db.catalog, cx.txn, new).await?.0)]
        }
        (F::DropSlot, [name]) => log.drop_slot(text(name), pid, false).await.map(|()| void())?,
        (F::AdvanceSlot, [name, to]) => {
            let to = lsn_argument(to).unwrap_or(Lsn::ZERO).min(cx.db.txns.pool().store().vdl());
            let slot = log.acquire_slot(text(name), pid)?;
            slot.check_database(cx.db.changes.database_oid())?;
            vec![name.clone(), lsn_to_datum(advance(&slot, to).await?.0)]
        }
        (F::EmitText | F::EmitBytes, [is_transactional, prefix, content]) => {
            let content = if let Datum::Bytea(bytes) = content { bytes } else { text(content).as_bytes() };
            let emitted = cx.db.capture().emit_message(
                cx.txn,
                *is_transactional == Datum::Bool(true),
                text(prefix),
                content,
            );
            vec![lsn_to_datum(emitted.await?.0)]
        }
        (F::HoldSubscription, [name, upto]) => {
            hold_subscription(text(name), lsn_argument(upto).unwrap_or(Lsn::ZERO), cx)
                .await
                .map(|()| void())?
        }
        (F::HoldSlot, [name, upto]) => {
            hold_slot(text(name), lsn_argument(upto).unwrap_or(Lsn::ZERO), cx).map(|()| void())?
        }
        (F::PublicationTables, [name]) => {
            return publication_tables(text(name), cx).await.map(FunctionResult::Set);
        }
        (_, [name, upto, count, options]) => {
            return changes(function, [name, upto, count, options], cx).await.map(FunctionResult::Set);
        }
        _ => return Err(SqlError::internal("a replication function got the wrong number of arguments")),
    }))
}

async fn advance(slot: &ActiveSlot, to: Lsn) -> SqlResult<Lsn> {
    slot.check_not_lost()?;
    if to < slot.confirmed() {
        let message = format!(
            "cannot advance replication slot to {}, minimum is {}",
            format_lsn(to.0),
            format_lsn(slot.confirmed().0)
        );
        return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message));
    }
    slot.confirm(to);
    slot.save().await.map(|()| to)
}

fn plugin_options(array: &Datum) -> SqlResult<Vec<PluginOption>> {
    let invalid = |message| SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message);
    let array = array
        .as_array()
        .ok_or_else(|| SqlError::new(sqlstate::NULL_NOT_ALLOWED, "options array must not be null"))?;
    let option = |pair: &[Datum]| match pair {
        [Datum::Text(name), Datum::Text(value)] => {
            Ok(PluginOption { name: name.to_string(), value: Some(value.to_string()) })
        }
        [_] => Err(invalid("array must have even number of elements")),
        _ => Err(invalid("array must not contain nulls")),
    };
    array.items.chunks(2).map(option).collect()
}

/// Implements the four functions that get or peek at changes. They return whole transactions.
async fn changes(
    function: F,
    [name, upto, count, options]: [&Datum; 4],
    cx: &mut ExecCx<'_>,
) -> SqlResult<ReturnedRows> {
    let name = name
        .as_str()
        .ok_or_else(|| SqlError::new(sqlstate::NULL_NOT_ALLOWED, "slot name must not be null"))?;
    let slot = cx.db.changes.log.acquire_slot(name, cx.ctx.session().backend_pid)?;
    if cx.txn.attached::<SlotHold>().is_some_and(|hold| hold.name == name) {
        return Err(SqlError::new(
            sqlstate::OBJECT_IN_USE,
            "this transaction holds the slot, and would wait for itself",
        ));
    }
    let mut decoder = Decoder::new(
        slot,
        &cx.db.catalog,
        Lsn::ZERO,
        &plugin_options(options)?,
        cx.ctx.session().styles.clone(),
    )?;
    let is_binary = matches!(function, F::GetBinaryChanges | F::PeekBinaryChanges);
    if decoder.is_binary() && !is_binary {
        let message = "logical decoding output plugin \"pgoutput\" produces binary output, but this function expects textual data";
        return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
            .hint("Use the function with \"binary\" in its name."));
    }
    let upto = lsn_argument(upto)
        .filter(|upto| *upto != Lsn::ZERO)
        .unwrap_or(Lsn::MAX)
        .min(cx.db.txns.pool().store().vdl());
    let mut wanted = count.as_i64().filter(|count| *count != 0).unwrap_or(i64::MAX);
    let (mut output, mut rows, mut batch) =
        (Output::default(), ReturnedRowsBuilder::new(3), RowBatch::new(3));
    while decoder.is_in_transaction() || (wanted > 0 && decoder.position() < upto) {
        if !decoder.decode(&cx.db.catalog, upto, &mut output).await? && decoder.position() < upto {
            // A transaction is still on its way to a commit that may be below `upto`.
            decoder.wait().await;
        }
        for message in output.messages() {
            let data = match is_binary {
                true => Datum::Bytea(message.data.into()),
                false => Datum::text(String::from_utf8_lossy(message.data).replace('\0', "\u{fffd}")),
            };
            batch.push(vec![lsn_to_datum(message.lsn.0), Datum::Oid(message.xid), data]);
            wanted -= 1;
        }
        output.clear();
        output.warnings.drain(..).for_each(|warning| cx.ctx.queue_notice(Notice::warning(warning)));
        if !batch.is_empty() {
            rows.push_batch(std::mem::replace(&mut batch, RowBatch::new(3)), cx).await?;
        }
        sextant_tables::yielding::yield_if_due_amortized().await;
    }
    let rows = rows.finish().await?;
    if matches!(function, F::GetChanges | F::GetBinaryChanges) {
        decoder.slot.confirm(decoder.position());
        decoder.slot.save().await?;
    }
    Ok(rows)
}

async fn publication_tables(name: &str, cx: &mut ExecCx<'_>) -> SqlResult<ReturnedRows> {
    let view = cx.db.catalog.view(Some(cx.txn));
    let missing =
        || SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("publication \"{name}\" does not exist"));
    let mut rows = Vec::new();
    for how in view.tables_of_publication(&view.publication_named(name).ok_or_else(missing)?) {
        let [columns, filter] = columns_and_filter(how.listed.as_ref())?;
        rows.push(vec![Datum::Oid(how.published_as.oid), columns, filter]);
    }
    row_set(3, rows, cx).await
}

/// Lets a slot deliver only the commits at or below `upto` until the transaction ends.
fn hold_slot(name: &str, upto: Lsn, cx: &mut ExecCx<'_>) -> SqlResult<()> {
    if cx.txn.attached::<SlotHold>().is_none() {
        let hold = SlotHold::new(Arc::clone(&cx.db.changes.log), name, cx.db.changes.database_oid())?;
        cx.txn.attach(Box::new(hold));
    }
    let hold = cx.txn.attached::<SlotHold>().filter(|hold| hold.name == name);
    hold.ok_or_else(|| SqlError::unsupported("holding several slots in one transaction"))?.move_to(upto);
    Ok(())
}

/// Lets a subscription apply only the commits before `upto` until the transaction ends, and waits until it has applied them all.
async fn hold_subscription(name: &str, upto: Lsn, cx: &mut ExecCx<'_>) -> SqlResult<()> {
    let view = cx.db.catalog.view(Some(cx.txn));
    let subscription = subscription_named(cx.db, &view, name)?;
    if !view.inherits_privileges(cx.ctx.role(), view.owner_of(ObjectAddress::Subscription(subscription.oid)))
    {
        return Err(SqlError::new(
            sqlstate::INSUFFICIENT_PRIVILEGE,
            format!("must be owner of subscription {name}"),
        ));
    }
    let stopped = || {
        SqlError::new(
            sqlstate::OBJECT_NOT_IN_STATE,
            format!("subscription \"{name}\" is not applying changes"),
        )
    };
    let state =
        cx.db.changes.log.workers.state(cx.db.subscription_key(subscription.oid)).ok_or_else(stopped)?;
    match cx.txn.attached::<SubscriptionHold>() {
        Some(held) if Arc::ptr_eq(&held.0, &state) => {}
        Some(_) => return Err(SqlError::unsupported("holding several subscriptions in one transaction")),
        None => cx.txn.attach(Box::new(SubscriptionHold::new(Arc::clone(&state))?)),
    }
    state.hold.send_replace(Some(upto));
    let mut status = state.status.subscribe();
    let is_applying = status
        .wait_for(|status| status.applied >= upto || !status.is_streaming)
        .await
        .is_ok_and(|status| status.is_streaming);
    if is_applying { Ok(()) } else { Err(stopped().hint("The view sextant_subscriptions shows its state.")) }
}
