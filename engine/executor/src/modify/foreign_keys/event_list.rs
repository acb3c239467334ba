//! A first-in, first-out list of a statement's AFTER events that spills to a temporary file.

use std::any::Any;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use sextant_catalog::TriggerEventSet;
use sextant_expr::row_codec::{decode_row, encode_row};
use sextant_query::bind::{ForeignKeyLink, Triggers};
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::spill::{Run, SpillFile};
use sextant_tables::table::RowId;
use sextant_values::{Datum, SqlError, SqlResult};

use super::{AfterEvent, RemovedKey};
use crate::modify::triggers::AfterRowEvent;
use crate::spill::{budget_of, is_queue_full, row_size};

// The first byte of a record.
const REFERS: u8 = 0;
const GONE: u8 = 1;
const FIRE: u8 = 2;
const BEGIN_ACTION: u8 = 3;
const AFTER_STATEMENT: u8 = 4;

#[derive(Default)]
pub(super) struct EventList {
    spilled: Option<Box<Spilled>>,
    /// The events that follow the spilled ones.
    recent: Vec<AfterEvent>,
    recent_bytes: usize,
    has_deferrable: bool,
}

struct Spilled {
    file: SpillFile,
    /// Each run fits in memory.
    runs: VecDeque<Run>,
    shared: SharedObjects,
}

impl EventList {
    pub(super) fn push(&mut self, event: AfterEvent) {
        let (bytes, is_deferrable) = match &event {
            AfterEvent::Refers(link, key) => (row_size(key), link.foreign_key.timing.is_deferrable()),
            AfterEvent::Gone(RemovedKey { link, old, new, .. }) => {
                (row_size(old) + new.as_deref().map_or(0, row_size), link.foreign_key.timing.is_deferrable())
            }
            AfterEvent::Fire(row) => (row.memory_bytes(), row.is_deferrable()),
            AfterEvent::BeginAction(_) | AfterEvent::AfterStatement(_) => (0, false),
        };
        self.recent_bytes += size_of::<AfterEvent>() + bytes;
        self.has_deferrable |= is_deferrable;
        self.recent.push(event);
    }

    /// Removes the start of a referential action that has queued no event.
    pub(super) fn drop_empty_action(&mut self) {
        if self.recent.pop_if(|last| matches!(last, AfterEvent::BeginAction(_))).is_some() {
            self.recent_bytes -= size_of::<AfterEvent>();
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.recent.is_empty() && self.spilled.is_none()
    }

    /// Whether an event of a deferrable constraint was added.
    pub(super) fn has_deferrable(&self) -> bool {
        self.has_deferrable
    }

    /// Spills the events if they take too much memory, and returns whether it did.
    pub(super) async fn spill_if_needed(
        &mut self,
        db: &OpenDatabase,
        ctx: &SessionContext,
    ) -> SqlResult<bool> {
        let is_full = is_queue_full(self.recent_bytes, ctx);
        if is_full {
            Box::pin(self.spill(db, ctx)).await?;
        }
        Ok(is_full)
    }

    async fn spill(&mut self, db: &OpenDatabase, ctx: &SessionContext) -> SqlResult<()> {
        let spilled = match &mut self.spilled {
            Some(spilled) => spilled,
            None => {
                let file = budget_of(&db.spill, ctx).create_file()?;
                self.spilled.insert(Box::new(Spilled {
                    file,
                    runs: VecDeque::new(),
                    shared: SharedObjects::default(),
                }))
            }
        };
        let Spilled { file, runs, shared } = &mut **spilled;
        runs.push_back(file.write_run(&self.recent, |event, out| shared.encode(event, out)).await?);
        self.recent.clear();
        self.recent_bytes = 0;
        Ok(())
    }

    /// Removes and returns the oldest events, or `None` if the list is empty.
    pub(super) async fn next_batch(&mut self) -> SqlResult<Option<Vec<AfterEvent>>> {
        if let Some(spilled) = &mut self.spilled
            && let Some(run) = spilled.runs.pop_front()
        {
            return Box::pin(spilled.read(run)).await.map(Some);
        }
        let rest = std::mem::take(self).recent;
        Ok((!rest.is_empty()).then_some(rest))
    }
}

impl Spilled {
    async fn read(&self, run: Run) -> SqlResult<Vec<AfterEvent>> {
        let (mut events, mut reader) =
            (Vec::with_capacity(run.record_count() as usize), self.file.reader(run));
        while let Some(record) = reader.next().await? {
            events.push(self.shared.decode(record)?);
        }
        Ok(events)
    }
}

fn unreadable() -> SqlError {
    SqlError::internal("could not read an AFTER event from its temporary file")
}

/// The foreign keys, triggers and transition tables that spilled events refer to, by their addresses.
#[derive(Default)]
struct SharedObjects(BTreeMap<usize, Arc<dyn Any + Send + Sync>>);

impl SharedObjects {
    fn keep<T: Any + Send + Sync>(&mut self, object: &Arc<T>) -> usize {
        let address = Arc::as_ptr(object).addr();
        self.0.entry(address).or_insert_with(|| object.clone() as Arc<dyn Any + Send + Sync>);
        address
    }

    fn get<T: Any + Send + Sync>(&self, address: usize) -> SqlResult<Arc<T>> {
        self.0.get(&address).and_then(|object| object.clone().downcast().ok()).ok_or_else(unreadable)
    }

    /// Appends the kind of an event, the address of its object or the number of its group, and its values.
    fn encode(&mut self, event: &AfterEvent, out: &mut Vec<u8>) {
        let (kind, object) = match event {
            AfterEvent::Refers(link, _) => (REFERS, self.keep(link)),
            AfterEvent::Gone(key) => (GONE, self.keep(&key.link)),
            AfterEvent::Fire(row) => (FIRE, self.keep(&row.triggers)),
            AfterEvent::BeginAction(tables) => {
                (BEGIN_ACTION, tables.as_ref().map_or(0, |tables| self.keep(tables)))
            }
            AfterEvent::AfterStatement(group) => (AFTER_STATEMENT, *group),
        };
        out.push(kind);
        out.extend_from_slice(&object.to_le_bytes());
        match event {
            AfterEvent::Refers(_, key) => encode_row(key, out),
            AfterEvent::Gone(key) => {
                encode_row(&key.old, out);
                encode_row(key.new.as_deref().unwrap_or_default(), out);
            }
            AfterEvent::Fire(row) => row.encode(out),
            AfterEvent::BeginAction(_) | AfterEvent::AfterStatement(_) => {}
        }
    }

    fn decode(&self, record: &[u8]) -> SqlResult<AfterEvent> {
        let (&kind, rest) = record.split_first().ok_or_else(unreadable)?;
        let (object, rest) = rest.split_first_chunk().ok_or_else(unreadable)?;
        let (object, mut values) = (usize::from_le_bytes(*object), decode_row(rest)?);
        Ok(match kind {
            REFERS => AfterEvent::Refers(self.get(object)?, values),
            GONE => {
                let link: Arc<ForeignKeyLink> = self.get(object)?;
                let width = link.foreign_key.parent_columns.len();
                let new = (values.len() > width).then(|| values.split_off(width));
                AfterEvent::Gone(RemovedKey::new(link, values, new))
            }
            FIRE => AfterEvent::Fire(Box::new(AfterRowEvent::decode(self.get(object)?, values)?)),
            BEGIN_ACTION => AfterEvent::BeginAction((object != 0).then(|| self.get(object)).transpose()?),
            AFTER_STATEMENT => AfterEvent::AfterStatement(object),
            _ => return Err(unreadable()),
        })
    }
}

impl AfterRowEvent {
    pub(crate) fn memory_bytes(&self) -> usize {
        let size = |row: &Option<Vec<Datum>>| row.as_deref().map_or(0, row_size);
        size_of::<AfterRowEvent>() + size(&self.old_row) + size(&self.new_row)
    }

    /// Appends one row: the old values, the new values, the positions of the triggers, and four values that describe the event.
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        let [old, new] = [&self.old_row, &self.new_row].map(|row| row.as_deref().unwrap_or_default());
        encode_row(old, out);
        encode_row(new, out);
        self.places.iter().for_each(|n| encode_row(&[Datum::Int4(*n as i32)], out));
        let id = self.row_id.map_or(Datum::Null, |id| Datum::Int8(id.0.cast_signed()));
        encode_row(
            &[Datum::Int2(self.event.0), Datum::Int2(old.len() as i16), Datum::Int2(new.len() as i16), id],
            out,
        );
    }

    pub(crate) fn decode(triggers: Arc<Triggers>, mut values: Vec<Datum>) -> SqlResult<AfterRowEvent> {
        let [rest @ .., Datum::Int2(event), Datum::Int2(old), Datum::Int2(new), id] = &values[..] else {
            return Err(unreadable());
        };
        let (event, old, new) =
            (TriggerEventSet(*event), usize::from(old.cast_unsigned()), usize::from(new.cast_unsigned()));
        let places = rest.get(old + new..).ok_or_else(unreadable)?;
        let places = places.iter().filter_map(|n| Some(n.as_i64()? as usize)).collect();
        let row_id = id.as_i64().map(|id| RowId(id.cast_unsigned()));
        let old_row = (event != TriggerEventSet::INSERT).then(|| values.drain(..old).collect());
        let new_row = (event != TriggerEventSet::DELETE).then(|| values.drain(..new).collect());
        Ok(AfterRowEvent { triggers, event, old_row, new_row, places, row_id, role: None })
    }
}
