//! Compares the catalogs of two databases, each of which may be any version of PostgreSQL or Sextant.
//!
//! | module | purpose |
//! | --- | --- |
//! | `read` | reads a catalog, or its fingerprint |
//! | `privileges` | turns an ACL into attributes |
//! | `compare` | finds the mismatches of two catalogs |
//! | `reparse` | removes those that are only two spellings of one expression |
//! | `baseline` | remembers what `start` has copied and what it has left out |

mod baseline;
mod compare;
mod privileges;
mod read;
mod reparse;

use std::collections::BTreeMap;

use serde::Serialize;

pub(crate) use self::baseline::Baseline;
pub(crate) use self::compare::{Mismatch, Pair, Way};
pub(crate) use self::privileges::GRANT;
use crate::error::Result;
use crate::migration::Migration;

/// A difference between the source and the target.
#[derive(Debug, Serialize)]
pub struct Difference {
    pub object: String,
    /// What differs, and what to do about it.
    pub problem: String,
}

/// The differences in schema, roles and privileges.
pub(crate) struct Differences {
    pub(crate) blocking: Vec<Difference>,
    /// Those that stop no cutover: they change no results, or `start` may have accepted them.
    pub(crate) tolerated: Vec<Difference>,
}

/// The OID of a system catalog, and the OID of an object in it.
pub(crate) type Address = (u32, u32);

/// The objects of a database by kind and name, such as `COLUMN public.orders.id`.
pub(crate) type Catalog = BTreeMap<String, Object>;

#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(crate) struct Object {
    pub(crate) address: Address,
    /// The object that contains this one, or nothing.
    parent: String,
    /// Whether it changes no result of statements that do not name it.
    is_passive: bool,
    /// Whether it comes with the server or an extension, so that another version may lack it.
    is_provided: bool,
    /// What its expressions can refer to: a FROM list, or the name of a routine.
    scope: String,
    /// The attributes that are not empty, by label.
    attributes: BTreeMap<String, String>,
}

impl Object {
    pub(crate) fn attribute(&self, label: &str) -> &str {
        self.attributes.get(label).map_or("", String::as_str)
    }

    pub(crate) fn labels(&self) -> impl Iterator<Item = &str> {
        self.attributes.keys().map(String::as_str)
    }
}

impl Migration<'_> {
    /// Compares the schemas, roles and privileges. No transaction may be open.
    pub(crate) async fn compare_schemas(&mut self) -> Result<Differences> {
        self.progress.report("comparing the schemas");
        let baseline = self.schema_baseline().await?;
        let (source, target) = tokio::join!(self.source.catalog(), self.target.catalog());
        let (source, target) = (source?, target?);
        let pair = Pair { source: &source, target: &target };
        let mut mismatches = pair.mismatches();
        // Sextant goes first, so that PostgreSQL is rarely asked.
        let servers = match self.target.is_sextant().await? {
            true => [&mut self.target, &mut self.source],
            false => [&mut self.source, &mut self.target],
        };
        for server in servers {
            server.query("BEGIN").await?;
            let reparsed = server.remove_respellings(pair, &mut mismatches).await;
            server.query("ROLLBACK").await?;
            reparsed?;
        }
        let (mut blocking, mut tolerated) = (Vec::new(), Vec::new());
        for mismatch in &mismatches {
            let (object, problem) = (mismatch.object.clone(), pair.describe(mismatch));
            match baseline.stops_cutover(pair, mismatch) {
                true => {
                    blocking.push(Difference { object, problem: format!("{problem}. {}", mismatch.remedy()) })
                }
                false => tolerated.push(Difference { object, problem }),
            }
        }
        blocking.extend(self.compare_roles().await?);
        Ok(Differences { blocking, tolerated })
    }
}
