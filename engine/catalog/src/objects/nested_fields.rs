//! Limits the number of fields in nested row types. Much code visits each of them, and their number can grow exponentially with
//! the size of the definitions.

use std::collections::{BTreeSet, HashMap};

use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{SqlResult, SqlType};

use crate::{CatalogSnapshot, ColumnInfo, TypeKind, limits};

/// Returns the OID of the composite type or relation whose rows a column holds.
fn row_type_of(column: &ColumnInfo) -> Option<u32> {
    row_type_in(column.ty).filter(|_| !column.dropped)
}

fn row_type_in(mut ty: SqlType) -> Option<u32> {
    while let Some(element) = ty.element() {
        ty = element;
    }
    ty.is_composite().then(|| ty.oid.checked_sub(ROW_TYPE_OID_OFFSET).unwrap_or(ty.oid))
}

impl CatalogSnapshot {
    /// Fails with 54001 if one of these objects, or a row type that contains it, has too many nested fields.
    pub fn check_nested_fields(&self, changed: impl IntoIterator<Item = u32>) -> SqlResult<()> {
        let mut pending: Vec<u32> = changed.into_iter().collect();
        let (mut seen, mut counts) = (BTreeSet::new(), HashMap::new());
        while let Some(oid) = pending.pop() {
            if self.fields_of(oid).is_empty() || !seen.insert(oid) {
                continue;
            }
            let count = self.count_fields(oid, &mut counts);
            limits::check_limit(count, limits::NESTED_FIELDS_MAX, "row type has too many nested fields")?;
            let users = self.dependencies.mentioning(oid).map(|user| user.base_oid());
            pending
                .extend(users.filter(|user| {
                    self.fields_of(*user).iter().any(|field| row_type_of(field) == Some(oid))
                }));
        }
        Ok(())
    }

    /// Returns the tables whose row types a value of type `ty` may contain, at any depth.
    #[must_use]
    pub fn tables_in_type(&self, ty: SqlType) -> Vec<u32> {
        let all = self.row_types_in([ty]);
        all.into_iter().filter(|oid| self.table(*oid).is_some_and(|table| !table.is_system())).collect()
    }

    /// Returns the composite types and relations whose rows the values of `types` may contain, at any depth.
    pub fn row_types_in(&self, types: impl IntoIterator<Item = SqlType>) -> BTreeSet<u32> {
        let mut pending: Vec<u32> = types.into_iter().filter_map(row_type_in).collect();
        let mut seen = BTreeSet::new();
        while let Some(oid) = pending.pop() {
            if seen.insert(oid) {
                pending.extend(self.fields_of(oid).iter().filter_map(row_type_of));
            }
        }
        seen
    }

    /// Returns the types of the live fields of a composite type or relation.
    pub fn field_types(&self, oid: u32) -> impl Iterator<Item = SqlType> {
        self.fields_of(oid).iter().filter(|field| !field.dropped).map(|field| field.ty)
    }

    /// Returns the fields of a composite type or the columns of a relation, including dropped ones.
    #[must_use]
    pub fn fields_of(&self, oid: u32) -> &[ColumnInfo] {
        match (self.type_info(oid).map(|info| &info.kind), self.relation(oid)) {
            (Some(TypeKind::Composite(fields)), _) => fields,
            (_, Some(relation)) => relation.columns(),
            _ => &[],
        }
    }

    fn count_fields(&self, oid: u32, counts: &mut HashMap<u32, usize>) -> usize {
        if let Some(known) = counts.get(&oid) {
            return *known;
        }
        // The entry also ends the recursion for a type that contains itself.
        counts.insert(oid, 0);
        let fields = self.fields_of(oid);
        let nested = fields.iter().filter_map(row_type_of).map(|inner| self.count_fields(inner, counts));
        let count = nested.fold(fields.len(), usize::saturating_add);
        counts.insert(oid, count);
        count
    }
}
