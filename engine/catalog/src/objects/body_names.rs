//! Finds the types that the routines in an index expression use. A string body names them, so what it means can change when a
//! type is created or renamed.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::{CatalogSnapshot, RoutineBody, RoutineInfo};

/// The identifiers in the string bodies and SET clauses of some routines, and the routines' own names.
#[derive(Debug, Default)]
pub(super) struct BodyNames {
    names: BTreeSet<String>,
    /// The schemas of the routines.
    schemas: BTreeSet<u32>,
}

impl BodyNames {
    pub(super) fn new(routines: &[Arc<RoutineInfo>]) -> BodyNames {
        let mut found = BodyNames::default();
        for routine in routines {
            found.names.insert(routine.name.clone());
            if let RoutineBody::Text(body) = &routine.body {
                let texts = routine.settings.iter().chain([body]);
                found.names.extend(texts.flat_map(|text| sextant_parser::identifiers(text)));
                found.schemas.insert(routine.namespace);
            }
        }
        // The name of an array type is that of its element type after an underscore.
        let elements = found.names.iter().filter_map(|name| name.strip_prefix('_').map(str::to_owned));
        found.names.extend(elements.collect::<Vec<_>>());
        found
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &str> {
        self.names.iter().map(String::as_str)
    }

    /// Returns the OIDs of the types that the names may denote in `view`.
    pub(super) fn types(&self, view: &CatalogSnapshot) -> Vec<u32> {
        if self.schemas.is_empty() {
            return Vec::new();
        }
        let named = self.iter().chain(["public"]).filter_map(|name| view.namespace(name));
        let schemas: BTreeSet<u32> = named.chain(self.schemas.iter().copied()).collect();
        let in_schema = |schema: u32| self.iter().filter_map(move |name| view.find_type(schema, name));
        schemas.into_iter().flat_map(in_schema).map(|info| info.oid).collect()
    }
}

/// Returns the OIDs of the types in a routine's signature, and the stored texts that name further types by OID.
pub(super) fn stored_types(routine: &RoutineInfo) -> (Vec<u32>, Vec<&str>) {
    let declared = routine.parameters.iter().map(|parameter| parameter.of).chain([routine.result]);
    let mut texts: Vec<&str> =
        routine.parameters.iter().filter_map(|parameter| parameter.default.as_deref()).collect();
    if let RoutineBody::Statements(statements, _) = &routine.body {
        texts.extend(statements.iter().map(String::as_str));
    }
    (declared.map(|of| of.defining_oid()).collect(), texts)
}
