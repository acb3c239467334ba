//! Logical decoding. Redo is physical, so while a database has a replication slot, its transactions also write their row changes to
//! a change log in the volume. Slots and their changes therefore survive a failover like any other data.
//!
//! | module | purpose |
//! | --- | --- |
//! | `capture` | records the changes of a transaction, and enforces replica identities |
//! | `description`, `record` | the stored form of a table's definition and of a change |
//! | `log` | the change log and its slots: appending, reading in commit order, reclaiming space |
//! | `decoder`, `plugins` | turns changes into the messages of `pgoutput`, `wal2json` or `test_decoding` |
//! | `workers` | the state that SQL shares with the workers of subscriptions |
//!
//! Invariants: a slot delivers exactly the transactions whose commit LSN is above its position, whole, in commit order, and only
//! once they are durable. A change carries the definition of its table, so decoding needs no past catalog.

mod capture;
mod decoder;
mod description;
mod log;
mod metrics;
mod plugins;
mod record;
mod workers;

pub use capture::{Capture, ChangeCapture};
pub use decoder::Decoder;
pub use log::{
    ActiveSlot, ChangeLog, DEFAULT_SLOT_BYTES_MAX, NewSlot, SenderProgress, SlotHold, SlotInfo,
    check_slot_name,
};
pub use metrics::register_metrics;
pub use plugins::{Output, OutputMessage, Plugin, PluginOption};
pub use record::RowAction;
pub use workers::{
    SubscriptionHold, SubscriptionKey, SubscriptionState, SubscriptionStatus, WorkerPermit, Workers,
};
