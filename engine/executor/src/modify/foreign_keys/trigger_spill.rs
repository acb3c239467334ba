//! Spills the queue of AFTER ROW trigger events to a temporary file when it exceeds `work_mem`. Triggers fire in queue order, so
//! the file is read once, sequentially.

use sextant_catalog::TriggerEventSet;
use sextant_query::bind::ForeignKeyGraph;
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::table::RowId;
use sextant_values::{Array, Datum, SqlError, SqlResult, SqlType};

use super::{AfterEvent, AfterEventQueue};
use crate::modify::triggers::AfterRowEvent;
use crate::spill::{SpilledRowReader, Spool, budget_of, row_size};

/// The spill state of a statement's AFTER ROW trigger events.
#[derive(Default)]
pub(super) struct TriggerSpill {
    /// The size of the trigger events in memory, in bytes.
    held: usize,
    /// The number of queue entries that earlier spills have already processed.
    seen: usize,
    spool: Option<Box<Spool>>,
}

impl TriggerSpill {
    pub(super) fn count(&mut self, row: Option<&AfterRowEvent>) {
        let size = |row: &Option<Vec<Datum>>| row.as_deref().map_or(0, row_size);
        self.held +=
            row.map_or(0, |row| size_of::<AfterRowEvent>() + size(&row.old_row) + size(&row.new_row));
    }

    pub(super) async fn read(self) -> SqlResult<TriggerSpillReader> {
        Ok(TriggerSpillReader(match self.spool {
            Some(spool) => Some(Box::new(Box::pin(spool.finish()).await?.read(0, 0))),
            None => None,
        }))
    }
}

impl AfterEventQueue {
    /// Spills the queued trigger events if they exceed `work_mem`. The caller must call this periodically.
    pub async fn spill_if_needed(&mut self, db: &OpenDatabase, ctx: &SessionContext) -> SqlResult<()> {
        // Less than 1 MiB of events is not worth a file, however small `work_mem` is.
        const LEAST: usize = 1 << 20;
        match self.waiting.held > LEAST && self.waiting.held > ctx.work_memory() {
            true => Box::pin(self.spill(db, ctx)).await,
            false => Ok(()),
        }
    }

    async fn spill(&mut self, db: &OpenDatabase, ctx: &SessionContext) -> SqlResult<()> {
        self.waiting.held = 0;
        let spool = match &mut self.waiting.spool {
            Some(spool) => spool,
            None => self.waiting.spool.insert(Box::new(Spool::new(&budget_of(&db.spill, ctx))?)),
        };
        for todo in self.todo.split_off(self.waiting.seen) {
            // Deferrable events stay in memory, because they move to the queue for COMMIT before any fires.
            let row = match todo {
                AfterEvent::Fire(row) if !row.is_deferrable() => row,
                other => {
                    self.todo.push(other);
                    continue;
                }
            };
            spool.push(&record(*row)).await?;
            match self.todo.last_mut() {
                Some(AfterEvent::FireStored(count)) => *count += 1,
                _ => self.todo.push(AfterEvent::FireStored(1)),
            }
        }
        self.waiting.seen = self.todo.len();
        Ok(())
    }
}

/// Encodes a trigger event as one row: table OID, event, width of the old row, trigger positions, row id, old
/// values, new values.
fn record(row: AfterRowEvent) -> Vec<Datum> {
    let old = row.old_row.as_ref().map_or(-1, |old| old.len() as i32);
    let places = row.places.iter().map(|n| Datum::Int4(*n as i32)).collect();
    let mut all = vec![
        Datum::Oid(row.triggers.relation_identity.2),
        Datum::Int2(row.event.0),
        Datum::Int4(old),
        Datum::array(Array::from_items(SqlType::INT4, places)),
        row.row_id.map_or(Datum::Null, |id| Datum::Int8(id.0 as i64)),
    ];
    all.extend(row.old_row.into_iter().flatten());
    all.extend(row.new_row.into_iter().flatten());
    all
}

/// A reader of spilled trigger events.
pub(super) struct TriggerSpillReader(Option<Box<SpilledRowReader>>);

impl TriggerSpillReader {
    pub(super) async fn next(&mut self, foreign_key_graph: &ForeignKeyGraph) -> SqlResult<AfterRowEvent> {
        let lost = || SqlError::internal("could not read a spilled AFTER trigger event");
        let mut row = match &mut self.0 {
            Some(rows) => Box::pin(rows.next_row()).await?.ok_or_else(lost)?,
            None => return Err(lost()),
        };
        let &[Datum::Oid(table), Datum::Int2(event), Datum::Int4(old), ref places, ..] = &row[..] else {
            return Err(lost());
        };
        let triggers = foreign_key_graph.triggers.get(&table).cloned().ok_or_else(lost)?;
        let places = places
            .as_array()
            .ok_or_else(lost)?
            .items
            .iter()
            .filter_map(|n| Some(n.as_i64()? as usize))
            .collect();
        let mut values = row.split_off(5);
        let new = values.split_off(usize::try_from(old).unwrap_or(0));
        let event = TriggerEventSet(event);
        Ok(AfterRowEvent {
            row_id: row[4].as_i64().map(|id| RowId(id as u64)),
            triggers,
            event,
            old_row: (old >= 0).then_some(values),
            new_row: (event != TriggerEventSet::DELETE).then_some(new),
            places,
        })
    }
}
