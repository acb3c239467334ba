//! Keeps what foreign key checks and actions have bound while a plan ran.
//!
//! The cache is flat, so that a cycle of foreign keys binds each table once.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_resources::sync::Mutex;

use super::{ForeignKeyGraph, ForeignKeyLink};
use crate::bind::LateBound;

/// Identifies a [`ForeignKeyLink`] in any catalog snapshot, by OIDs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct LinkId {
    /// The constraint of the referencing table, or the declared one that it inherits.
    pub constraint: u32,
    pub referencing: u32,
    pub referenced: u32,
}

type Cells<K, T> = Mutex<BTreeMap<K, Arc<LateBound<T>>>>;

/// The links and tables that rows have needed so far.
#[derive(Debug, Default)]
pub struct ForeignKeyCache {
    links: Cells<LinkId, Option<Arc<ForeignKeyLink>>>,
    graphs: Cells<u32, ForeignKeyGraph>,
}

impl ForeignKeyCache {
    pub fn link(&self, id: LinkId) -> Arc<LateBound<Option<Arc<ForeignKeyLink>>>> {
        self.links.lock().entry(id).or_default().clone()
    }

    pub fn graph(&self, table: u32) -> Arc<LateBound<ForeignKeyGraph>> {
        self.graphs.lock().entry(table).or_default().clone()
    }
}
