//! Finds the types that the routines in an index expression use. A string body names them, so what it means can change when a
//! type is created or renamed.

use std::collections::BTreeSet;
use std::sync::Arc;

use sextant_parser::{TokenClass, identifiers, tokens};
use sextant_values::SqlType;
use sextant_values::types::ROW_TYPE_OID_OFFSET;

use crate::{CatalogSnapshot, FIRST_USER_OID, Relation, RoutineBody, RoutineInfo};

/// The identifiers in the string bodies and SET clauses of some routines, and the routines' own names.
#[derive(Debug, Default)]
pub(crate) struct BodyNames {
    names: BTreeSet<String>,
    /// The schemas of the routines.
    schemas: BTreeSet<u32>,
    /// The relations whose row types are in the signatures.
    in_signatures: Vec<u32>,
}

impl BodyNames {
    pub(crate) fn new(routines: &[Arc<RoutineInfo>]) -> BodyNames {
        let mut found = BodyNames::default();
        for routine in routines {
            found.names.insert(routine.name.clone());
            let declared = routine.parameters.iter().map(|parameter| parameter.of).chain([routine.result]);
            found.in_signatures.extend(declared.filter_map(|of| relation_of(of.ty)));
            if let RoutineBody::Text(body) = &routine.body {
                let texts = routine.settings.iter().chain([body]);
                found.names.extend(texts.flat_map(|text| identifiers(text)));
                if found.names.contains("execute") {
                    let strings = tokens(body, false).filter(|token| token.class == TokenClass::String);
                    found.names.extend(strings.flat_map(|token| identifiers(&token.value)));
                }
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

    /// Returns each name with each schema in which it may be looked up.
    fn qualified(&self, view: &CatalogSnapshot) -> Vec<(u32, &str)> {
        if self.schemas.is_empty() {
            return Vec::new();
        }
        let named = self.iter().chain(["public"]).filter_map(|name| view.namespace(name));
        let schemas: BTreeSet<u32> = named.chain(self.schemas.iter().copied()).collect();
        schemas.into_iter().flat_map(|schema| self.iter().map(move |name| (schema, name))).collect()
    }

    /// Returns the OIDs of the types that the names may denote in `view`.
    pub(super) fn types(&self, view: &CatalogSnapshot) -> Vec<u32> {
        let names = self.qualified(view).into_iter();
        names.filter_map(|(schema, name)| view.find_type(schema, name)).map(|info| info.oid).collect()
    }

    /// Returns the relations whose row types the routines may use, also as the types of fields.
    pub(crate) fn relations<'v>(&self, view: &'v CatalogSnapshot) -> Vec<&'v Relation> {
        let names = self.qualified(view).into_iter();
        let named = names.filter_map(|(schema, name)| view.find_relation(schema, name)).map(Relation::oid);
        let mut pending: Vec<u32> = named.chain(self.in_signatures.iter().copied()).collect();
        let (mut seen, mut found) = (BTreeSet::new(), Vec::new());
        while let Some(oid) = pending.pop() {
            let is_new = oid >= FIRST_USER_OID && seen.insert(oid);
            if let Some(relation) = view.relation(oid).filter(|one| is_new && one.has_row_type()) {
                pending.extend(relation.columns().iter().filter_map(|column| relation_of(column.ty)));
                found.push(relation);
            }
        }
        found
    }

    /// Returns the columns of [`BodyNames::relations`].
    pub(super) fn columns(&self, view: &CatalogSnapshot) -> Vec<UsedColumn> {
        let mut all = Vec::new();
        for relation in self.relations(view) {
            all.extend(relation.columns().iter().filter(|column| !column.dropped).map(|column| UsedColumn {
                relation: relation.oid(),
                name: column.name.clone(),
                ty: column.ty,
                user_type: column.declared.as_ref().map(|info| info.oid),
            }));
        }
        all
    }
}

/// What a routine can learn about a column through a row type or `%TYPE`.
#[derive(Debug, PartialEq)]
pub(super) struct UsedColumn {
    pub(super) relation: u32,
    name: String,
    ty: SqlType,
    pub(super) user_type: Option<u32>,
}

/// Returns the OID of the relation or composite type whose rows a value or its elements are.
fn relation_of(ty: SqlType) -> Option<u32> {
    let row = ty.element().unwrap_or(ty);
    row.oid.checked_sub(ROW_TYPE_OID_OFFSET).filter(|_| row.is_composite())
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
