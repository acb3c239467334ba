//! The domains of the fields of an anonymous record.
//!
//! As in PostgreSQL, the type modifier of `record` refers to a registry of the process. It holds each distinct
//! list of domains once. These modifiers are below -1, so other code takes them for none, and they are never
//! stored.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_resources::sync::Mutex;

use crate::{RowShape, oids};

/// The position and the domain's OID of each field that has a domain.
type Domains = Arc<[(usize, u32)]>;

/// The modifier of the first list. Later lists count downwards.
const FIRST_MODIFIER: i32 = -2;

struct Registry {
    lists: Vec<Domains>,
    modifiers: BTreeMap<Domains, i32>,
}

static REGISTRY: Mutex<Registry> = Mutex::new(Registry { lists: Vec::new(), modifiers: BTreeMap::new() });

impl RowShape {
    /// Gives the fields of an anonymous record these domains. The catalog has those of a named type.
    #[must_use]
    pub fn with_domains(mut self, domains: impl Iterator<Item = Option<u32>>) -> RowShape {
        let list: Vec<(usize, u32)> = domains.enumerate().filter_map(|(n, oid)| Some((n, oid?))).collect();
        if self.ty.oid == oids::RECORD && !list.is_empty() {
            let mut registry = REGISTRY.lock();
            let Registry { lists, modifiers } = &mut *registry;
            self.ty.typmod = *modifiers.entry(list.into()).or_insert_with_key(|list| {
                let modifier = FIRST_MODIFIER - lists.len() as i32;
                lists.push(list.clone());
                modifier
            });
        }
        self
    }

    /// Returns the OID of the domain that [`RowShape::with_domains`] gave field `n`, or its elements.
    #[must_use]
    pub fn field_domain(&self, n: usize) -> Option<u32> {
        let position = usize::try_from(FIRST_MODIFIER.checked_sub(self.ty.typmod)?).ok()?;
        let list = REGISTRY.lock().lists.get(position)?.clone();
        list.iter().find(|(field, _)| *field == n).map(|(_, oid)| *oid)
    }
}
