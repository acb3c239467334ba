//! Builds the snapshots in which the functions of index and partition keys are bound and run.
//!
//! A key must not hold a relation, because a table holds its keys. Its functions get a stand-in for each
//! relation whose row type they may use: a view with the same OID, name and columns, which cannot be read.

use std::sync::Arc;

use sextant_values::{SqlError, sqlstate};

use super::CatalogSnapshot;
use crate::objects::body_names::BodyNames;
use crate::objects::view::ViewDefinition;
use crate::{ColumnInfo, Relation, RoutineInfo, ViewInfo};

impl CatalogSnapshot {
    /// Returns [`CatalogSnapshot::without_relations`] with the row types that `routines` may use.
    #[must_use]
    pub fn for_keys(&self, routines: &[Arc<RoutineInfo>]) -> CatalogSnapshot {
        let mut view = self.without_relations();
        for relation in BodyNames::new(routines).relations(self) {
            view.put_stand_in(relation.oid(), relation.name(), relation.columns());
        }
        view
    }

    /// Gives a relation's row type these columns. The snapshot then serves only to bind keys.
    pub fn put_stand_in(&mut self, oid: u32, (namespace, name): (u32, &str), columns: &[ColumnInfo]) {
        let message = format!("a function in an index or partition key cannot read relation \"{name}\"");
        let refusal = SqlError::new(sqlstate::UNDEFINED_TABLE, message);
        let stand_in = ViewInfo {
            oid,
            namespace,
            schema: self.namespace_name(namespace).unwrap_or_default().to_owned(),
            name: name.to_owned(),
            columns: columns.to_vec(),
            definition: Arc::new(ViewDefinition::unreadable(refusal)),
            options: Vec::new(),
        };
        let old = self.relations.insert(oid, Relation::View(Arc::new(stand_in)));
        self.relation_names.rename(oid, old.as_ref().map(Relation::name), Some((namespace, name)));
    }
}
