//! What an engine says about purge: what holds it back, and whether it makes progress.

use serde::Deserialize;
use serde_json::Value;

/// An engine's reply to `/purge-holders`, or the same without names from `/health`.
#[derive(Debug, Clone, Default, PartialEq, Deserialize)]
#[serde(default)]
pub struct PurgeFacts {
    /// The holders, oldest first.
    pub(crate) holders: Vec<Holder>,
    pub(crate) stall: Option<Stall>,
}

impl PurgeFacts {
    /// Reads a reply. An older build gives none, which is read as empty.
    #[must_use]
    pub fn read(reply: &Value) -> PurgeFacts {
        PurgeFacts::deserialize(reply).unwrap_or_default()
    }

    /// Whether any holder can become a finding, so that its name is worth a second request.
    #[must_use]
    pub fn needs_names(&self, limits: crate::Limits) -> bool {
        self.holders.iter().any(|one| one.kind == "slot" || one.age_s >= limits.transaction_s as f64)
    }
}

/// A row of the view `sextant_purge_holders`.
#[derive(Debug, Clone, Default, PartialEq, Deserialize)]
#[serde(default)]
pub(crate) struct Holder {
    pub(crate) kind: String,
    pub(crate) name: Option<String>,
    pub(crate) age_s: f64,
    pub(crate) pid: Option<i64>,
    pub(crate) transaction: Option<u64>,
    pub(crate) state: Option<String>,
    pub(crate) database: Option<String>,
    pub(crate) user: Option<String>,
    pub(crate) client: Option<String>,
    pub(crate) retained_bytes: Option<u64>,
    pub(crate) limit_bytes: Option<u64>,
    pub(crate) command: Option<String>,
}

/// The work of purge that has been due for longest. Without a table, it is the pass over the undo log.
#[derive(Debug, Clone, Default, PartialEq, Deserialize)]
#[serde(default)]
pub(crate) struct Stall {
    pub(crate) age_s: f64,
    pub(crate) database_oid: Option<u32>,
    pub(crate) table_oid: Option<u32>,
}

/// The facts of one engine, with its place in the cluster.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct EnginePurge {
    pub(crate) volume: String,
    pub(crate) instance: String,
    /// The address for SQL.
    pub(crate) address: String,
    pub(crate) is_writer: bool,
    pub(crate) facts: PurgeFacts,
}
