//! The system's own views. They are part of the program and not of the catalog's tables.

use std::sync::Arc;

use sextant_values::SqlResult;

use super::model::{CatalogView, Change, Relation};
use super::view::{ViewDefinition, ViewInfo};
use crate::system::views::{ALL, INFORMATION_SCHEMA};
use crate::system::{privilege_views, usage_views};
use crate::{kept, view_columns};

/// Adds them to a state that has the system's tables. A schema of the user's that is called information_schema stays as it is.
pub(super) fn add(view: CatalogView) -> SqlResult<CatalogView> {
    // Queries are read in a shared state, which is nobody else's again by the time that it is changed.
    let mut view = Arc::new(view);
    let (standard, oid) = INFORMATION_SCHEMA;
    if view.namespace(standard).is_none() {
        Arc::make_mut(&mut view).apply(&Change::PutNamespace(standard.to_owned(), oid));
    }
    for (oid, schema, name, text) in ALL.iter().chain(privilege_views::ALL).chain(usage_views::ALL) {
        let Some(namespace) = view.namespace(schema).filter(|n| view.find(*n, name).is_none()) else {
            continue;
        };
        let query = kept::query(text)?;
        let info = ViewInfo {
            oid: *oid,
            namespace,
            schema: (*schema).to_owned(),
            name: (*name).to_owned(),
            columns: view_columns(&query, &view)?,
            definition: Arc::new(ViewDefinition::new(&query, Vec::new())?),
            options: Vec::new(),
        };
        Arc::make_mut(&mut view).apply(&Change::Put(Relation::View(Arc::new(info))));
    }
    Ok(Arc::unwrap_or_clone(view))
}
