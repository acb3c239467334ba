//! Collects the ids of the rows that writers change while their table is mirrored.
//!
//! Invariant: a writer records a row after it has written the version, and before it commits. A mirror that takes the id and then
//! reads the row therefore sees that version.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::Duration;

use roaring::RoaringTreemap;
use sextant_resources::sync::Mutex;

use crate::table::{Shared, Table};

/// The credit that a written row costs. A mirrored version earns 1.
const WRITE_COST: i64 = 2;
const UNLIMITED: i64 = i64::MAX / 2;
const PAUSE: Duration = Duration::from_millis(2);
/// The most pauses for one write.
const PAUSES_MAX: usize = 50;

/// Back-pressure on the writers of mirrored tables.
#[derive(Debug, Clone)]
pub struct WriteThrottle {
    credit: Arc<AtomicI64>,
}

impl Default for WriteThrottle {
    fn default() -> WriteThrottle {
        WriteThrottle { credit: Arc::new(AtomicI64::new(UNLIMITED)) }
    }
}

impl WriteThrottle {
    /// While the throttle is on, writers change rows half as fast as the mirrors catch up.
    pub fn set(&self, is_on: bool) {
        self.credit.store(if is_on { 0 } else { UNLIMITED }, Ordering::Relaxed);
    }

    pub(super) fn earn(&self, versions: usize) {
        self.credit.fetch_add(versions as i64, Ordering::Relaxed);
    }

    async fn spend(&self, rows: u64) {
        self.credit.fetch_sub(rows.cast_signed() * WRITE_COST, Ordering::Relaxed);
        for _ in 0..PAUSES_MAX {
            if self.credit.load(Ordering::Relaxed) >= 0 {
                break;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }
}

/// The changed rows of a table. An id takes at most about two bytes.
#[derive(Debug, Default)]
pub(in crate::table) struct ChangedRows {
    is_watched: AtomicBool,
    watched: Mutex<Option<(RoaringTreemap, WriteThrottle)>>,
}

impl Table {
    /// Tells the table's mirror, if it has one, that these rows have new versions.
    #[inline]
    pub(in crate::table) async fn notify_mirror(&self, rows: Range<u64>) {
        let changed = &self.shared.changed_rows;
        if changed.is_watched.load(Ordering::SeqCst) {
            Box::pin(changed.record(rows)).await;
        }
    }
}

impl ChangedRows {
    async fn record(&self, rows: Range<u64>) {
        let throttle = self.watched.lock().as_mut().map(|(all, throttle)| {
            all.extend(rows.clone());
            throttle.clone()
        });
        if let Some(throttle) = throttle {
            throttle.spend(rows.end - rows.start).await;
        }
    }
}

/// Makes the writers of a table record their rows, until it is dropped.
pub(super) struct Watch(Arc<Shared>);

impl Watch {
    pub(super) fn begin(table: &Table, throttle: WriteThrottle) -> Watch {
        let changed = &table.shared.changed_rows;
        *changed.watched.lock() = Some((RoaringTreemap::new(), throttle));
        changed.is_watched.store(true, Ordering::SeqCst);
        Watch(table.shared.clone())
    }

    pub(super) fn take(&self) -> RoaringTreemap {
        self.0.changed_rows.watched.lock().as_mut().map(|(rows, _)| std::mem::take(rows)).unwrap_or_default()
    }

    pub(super) fn contains(&self, row: u64) -> bool {
        self.0.changed_rows.watched.lock().as_ref().is_some_and(|(rows, _)| rows.contains(row))
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.0.changed_rows.is_watched.store(false, Ordering::SeqCst);
        *self.0.changed_rows.watched.lock() = None;
    }
}
