//! User-defined types: enums, domains, composite types and ranges.

use std::sync::Arc;

use sextant_values::types::{ARRAY_TYPE_OID_OFFSET, ROW_TYPE_OID_OFFSET};
use sextant_values::{EnumType, RowField, RowShape, SqlType};

use super::domain::DomainInfo;
use crate::model::{CatalogSnapshot, ColumnInfo};
use crate::quote_if_needed;

/// The definition of a user-defined type.
#[derive(Debug, Clone)]
pub struct TypeInfo {
    pub oid: u32,
    /// The OID of the schema.
    pub namespace: u32,
    /// The name of the schema.
    pub schema: String,
    pub name: String,
    pub kind: TypeKind,
}

/// The kind of a user-defined type, with its definition.
#[derive(Debug, Clone)]
pub enum TypeKind {
    Enum(Arc<EnumType>),
    Domain(Arc<DomainInfo>),
    /// A composite type and its fields, including the dropped ones that have slots in stored values.
    Composite(Arc<[ColumnInfo]>),
    /// A range or multirange type. Its OID holds its whole definition.
    Range,
}

/// Whether a column's type is or contains a relation's row type whose fields are not resolved yet.
fn has_unresolved_row_type(column: &ColumnInfo) -> bool {
    match &column.declared {
        None => !column.dropped && column.ty.element().unwrap_or(column.ty).is_composite(),
        Some(info) => match &info.kind {
            TypeKind::Composite(fields) => fields.iter().any(has_unresolved_row_type),
            _ => false,
        },
    }
}

impl CatalogSnapshot {
    /// Returns a relation's row type, described as a composite type.
    pub fn row_type(&self, relation: u32) -> Option<Arc<TypeInfo>> {
        let of = self.relation(relation).filter(|of| of.has_row_type())?;
        let (namespace, name) = of.name();
        let fields = of.columns().iter().enumerate().filter_map(|(n, column)| match column.dropped {
            true => self.keeps_slot(relation, n).then(|| ColumnInfo::dropped_field(n)),
            false => Some(self.resolve_row_fields(column.clone())),
        });
        Some(Arc::new(TypeInfo {
            oid: relation + ROW_TYPE_OID_OFFSET,
            namespace,
            schema: self.namespace_name(namespace).unwrap_or_default().to_owned(),
            name: name.to_owned(),
            kind: TypeKind::Composite(fields.collect()),
        }))
    }

    /// Returns the column with the fields of all its row types resolved.
    pub(crate) fn resolve_row_fields(&self, column: ColumnInfo) -> ColumnInfo {
        if !has_unresolved_row_type(&column) {
            return column;
        }
        let declared = match &column.declared {
            None => {
                let row = column.ty.element().unwrap_or(column.ty);
                row.oid.checked_sub(ROW_TYPE_OID_OFFSET).and_then(|relation| self.row_type(relation))
            }
            Some(info) => {
                let TypeKind::Composite(fields) = &info.kind else { return column };
                let fields = fields.iter().cloned().map(|field| self.resolve_row_fields(field)).collect();
                Some(Arc::new(TypeInfo { kind: TypeKind::Composite(fields), ..(**info).clone() }))
            }
        };
        ColumnInfo { declared, ..column }
    }
}

impl TypeInfo {
    /// Whether `ty` is an array of this type.
    #[must_use]
    pub fn is_element_of(&self, ty: SqlType) -> bool {
        let own = self.value_type().oid;
        own != ty.oid && ty.element().is_some_and(|element| element.oid == own)
    }

    /// Returns the `pg_type` OID of values of type `ty` that are declared as this type or as an array of it.
    #[must_use]
    pub fn declared_oid(&self, ty: SqlType) -> u32 {
        if self.is_element_of(ty) { self.oid + ARRAY_TYPE_OID_OFFSET } else { self.oid }
    }

    /// Returns the enum type of the values, looking through domains.
    #[must_use]
    pub fn enum_type(&self) -> Option<&Arc<EnumType>> {
        match &self.kind {
            TypeKind::Enum(of) => Some(of),
            TypeKind::Domain(domain) => domain.below.as_ref()?.enum_type(),
            TypeKind::Composite(_) | TypeKind::Range => None,
        }
    }

    /// Returns the fields of a composite type, looking through domains.
    #[must_use]
    pub fn row_shape(&self) -> Option<Arc<RowShape>> {
        match &self.kind {
            TypeKind::Enum(_) | TypeKind::Range => None,
            TypeKind::Domain(domain) => domain.below.as_ref()?.row_shape(),
            TypeKind::Composite(fields) => {
                let live = fields.iter().filter(|field| !field.dropped);
                let fields = live.map(|field| RowField { name: field.name.clone(), ty: field.ty });
                Some(Arc::new(RowShape { ty: self.value_type(), fields: fields.collect() }))
            }
        }
    }

    /// Collects the enum and row types needed to decode this type's values, including those of its fields.
    pub fn collect_decoding_types(&self, enums: &mut Vec<Arc<EnumType>>, rows: &mut Vec<Arc<RowShape>>) {
        enums.extend(self.enum_type().cloned());
        match &self.kind {
            TypeKind::Composite(fields) => {
                // Visit each type once, because the number of paths to it can grow exponentially.
                if rows.iter().all(|known| known.ty.oid != self.value_type().oid) {
                    rows.extend(self.row_shape());
                    let declared = fields.iter().filter_map(|field| field.declared.as_ref());
                    declared.for_each(|declared| declared.collect_decoding_types(enums, rows));
                }
            }
            TypeKind::Domain(domain) => {
                match domain.below.as_ref().filter(|below| below.row_shape().is_some()) {
                    Some(below) => below.collect_decoding_types(enums, rows),
                    None => rows.extend(self.row_shape()),
                }
            }
            TypeKind::Enum(_) | TypeKind::Range => {}
        }
    }

    /// Whether this is the type `oid`, a domain over it, or a composite type with a field that uses it.
    #[must_use]
    pub fn uses_type(&self, oid: u32) -> bool {
        self.is_or_has_base_type(oid)
            || match &self.kind {
                TypeKind::Composite(fields) => {
                    fields.iter().any(|field| field.declared.as_ref().is_some_and(|of| of.uses_type(oid)))
                }
                _ => false,
            }
    }

    /// Returns the domain definition, if the type is a domain.
    #[must_use]
    pub fn domain(&self) -> Option<&Arc<DomainInfo>> {
        match &self.kind {
            TypeKind::Domain(domain) => Some(domain),
            TypeKind::Enum(_) | TypeKind::Composite(_) | TypeKind::Range => None,
        }
    }

    /// Whether this is the type `oid` or a domain over it.
    #[must_use]
    pub fn is_or_has_base_type(&self, oid: u32) -> bool {
        let below = || self.domain()?.below.as_ref();
        self.oid == oid || below().is_some_and(|below| below.is_or_has_base_type(oid))
    }

    /// Returns a copy in which a domain's base type is replaced by the definition that `now` returns.
    pub fn with_current_base(&self, now: &dyn Fn(u32) -> Option<Arc<TypeInfo>>) -> TypeInfo {
        let mut info = self.clone();
        if let TypeKind::Domain(domain) = &mut info.kind
            && let Some(below) = domain.below.as_ref().and_then(|below| now(below.oid))
        {
            *domain = Arc::new(DomainInfo { below: Some(below), ..DomainInfo::clone(domain) });
        }
        info
    }

    /// Returns the type of the values, which is the base type for a domain.
    #[must_use]
    pub fn value_type(&self) -> SqlType {
        match &self.kind {
            TypeKind::Enum(_) | TypeKind::Range => SqlType::from_oid_unchecked(self.oid),
            TypeKind::Domain(domain) => domain.base,
            // The OID of a relation's row type already includes `ROW_TYPE_OID_OFFSET`.
            TypeKind::Composite(_) if self.oid >= ROW_TYPE_OID_OFFSET => {
                SqlType::from_oid_unchecked(self.oid)
            }
            TypeKind::Composite(_) => SqlType::from_oid_unchecked(self.oid + ROW_TYPE_OID_OFFSET),
        }
    }

    /// Formats a type name for messages, schema-qualified unless the schema is public.
    #[must_use]
    pub fn format_name(schema: &str, name: &str) -> String {
        match schema {
            "public" => quote_if_needed(name),
            other => format!("{}.{}", quote_if_needed(other), quote_if_needed(name)),
        }
    }

    /// Returns a copy of the type with another schema or name.
    #[must_use]
    pub fn with_qualified_name(&self, (namespace, schema): (u32, &str), name: &str) -> TypeInfo {
        let kind = match &self.kind {
            TypeKind::Enum(of) => {
                let labels = of.labels().iter().map(|label| (**label).clone()).collect();
                TypeKind::Enum(Arc::new(
                    of.with_name_and_labels(&TypeInfo::format_name(schema, name), labels),
                ))
            }
            other => other.clone(),
        };
        TypeInfo { oid: self.oid, namespace, schema: schema.to_owned(), name: name.to_owned(), kind }
    }

    /// Returns the type as it is after the transaction that changed it has committed.
    #[must_use]
    pub fn to_committed(&self) -> TypeInfo {
        let kind = match &self.kind {
            TypeKind::Enum(of) => TypeKind::Enum(Arc::new(of.with_committed_labels())),
            other => other.clone(),
        };
        TypeInfo { kind, ..self.clone() }
    }
}
