//! The built-in system views. They are compiled into the program and are not stored in the catalog tables.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_resources::sync::Mutex;
use sextant_values::SqlResult;

use super::model::{CatalogSnapshot, Change, Relation};
use super::query_layer::{INFORMATION_SCHEMA, SystemView};
use crate::objects::view::{ViewDefinition, ViewInfo};
use crate::stored_expr;

/// The built-in views, cached by view OID and schema OID. They are the same in all databases.
static BUILTIN_VIEW_CACHE: Mutex<BTreeMap<(u32, u32), Arc<ViewInfo>>> = Mutex::new(BTreeMap::new());

/// Adds the built-in views to a catalog snapshot that already has the system tables. A user-defined schema named
/// information_schema is left unchanged.
pub(super) fn add(view: CatalogSnapshot) -> SqlResult<CatalogSnapshot> {
    // Binding a query needs the snapshot in an `Arc`. The binder drops its clones before the snapshot is
    // modified.
    let mut view = Arc::new(view);
    let (standard, oid) = INFORMATION_SCHEMA;
    if view.namespace(standard).is_none() {
        Arc::make_mut(&mut view).apply(&Change::PutNamespace(standard.to_owned(), oid));
    }
    for one in view.query_layer()?.system_views() {
        let (oid, schema, name, _) = one;
        let Some(namespace) = view.namespace(schema).filter(|n| view.find_relation(*n, name).is_none())
        else {
            continue;
        };
        let known = BUILTIN_VIEW_CACHE.lock().get(&(*oid, namespace)).cloned();
        let info = known.map_or_else(|| make(one, namespace, &view), Ok)?;
        BUILTIN_VIEW_CACHE.lock().insert((*oid, namespace), info.clone());
        Arc::make_mut(&mut view).apply(&Change::Put(Relation::View(info)));
    }
    Ok(Arc::unwrap_or_clone(view))
}

fn make(
    (oid, schema, name, text): &SystemView,
    namespace: u32,
    view: &Arc<CatalogSnapshot>,
) -> SqlResult<Arc<ViewInfo>> {
    let query = stored_expr::parse_stored_query(text)?;
    Ok(Arc::new(ViewInfo {
        oid: *oid,
        namespace,
        schema: (*schema).to_owned(),
        name: (*name).to_owned(),
        columns: view.query_layer()?.view_columns(&query, view)?,
        definition: Arc::new(ViewDefinition::new(&query, Vec::new())?),
        options: Vec::new(),
    }))
}
