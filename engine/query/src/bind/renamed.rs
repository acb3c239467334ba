//! Lets a prepared statement or a cached PL/pgSQL plan survive the rename of an object that it names.
//!
//! Such a statement is bound again after DDL. A name that no longer resolves is looked up in the catalog with which the
//! statement was first bound. A name that still resolves always has its current meaning.

use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, LocalName, NameResolver, TypeInfo};
use sextant_parser::ast::ObjectName;
use sextant_values::{Array, Datum, FormatContext, SqlType, TypeCatalog, decode_text, oids};

use super::Binder;
use super::collation::lookup_collation;
use super::types::lookup_type;

impl Binder<'_> {
    /// Returns the type that had this name before it was renamed or moved.
    pub(super) fn renamed_type(&self, name: LocalName<'_>) -> Option<Arc<TypeInfo>> {
        let old = lookup_type(self.first_catalog.as_ref()?, self.ctx, name).ok()??;
        let new = self.catalog_snapshot.type_info(old.oid)?;
        (new.namespace != old.namespace || new.name != old.name).then(|| new.clone())
    }

    /// Returns the OID of the collation that had this name before it was renamed or moved.
    pub(super) fn renamed_collation(&self, name: &ObjectName, local: LocalName<'_>) -> Option<u32> {
        let first = self.first_catalog.as_ref()?;
        let oid = lookup_collation(first, self.ctx, name, local).ok()?.oid;
        let full_name = |catalog: &CatalogSnapshot| {
            catalog.collations().find(|one| one.oid == oid).map(|one| (one.namespace_oid, one.name))
        };
        (full_name(first)? != full_name(&self.catalog_snapshot)?).then_some(oid)
    }

    /// Returns the value of a literal that has the former name of a function, type, enum label or text search object.
    pub(super) fn renamed_literal(&self, text: &str, ty: SqlType) -> Option<Datum> {
        let names = NameResolver::new(Some(self.first_catalog.as_deref()?), &self.ctx.session().search_path)
            .in_database(&self.ctx.session().database);
        let old =
            decode_text(text, ty, &FormatContext { catalog: &names, ..FormatContext::default() }).ok()?;
        self.current_value(&old, ty.element().unwrap_or(ty))
    }

    /// Translates a value from the first catalog to the current one. Returns `None` if it names a dropped object.
    fn current_value(&self, old: &Datum, element: SqlType) -> Option<Datum> {
        match old {
            Datum::Null => Some(Datum::Null),
            Datum::Array(array) => {
                let items = array.items.iter().map(|item| self.current_value(item, element));
                Some(Datum::array(Array { items: items.collect::<Option<_>>()?, ..Array::clone(array) }))
            }
            Datum::Enum(label) => {
                let of = self.enum_type(element).ok()?;
                of.value_if_committed(of.labels().iter().find(|one| one.oid == label.oid)?).ok()
            }
            Datum::Oid(oid)
                if matches!(
                    element.oid,
                    oids::REGPROC
                        | oids::REGPROCEDURE
                        | oids::REGTYPE
                        | oids::REGCONFIG
                        | oids::REGDICTIONARY
                ) =>
            {
                self.name_resolver().object_name(element, *oid).map(|_| old.clone())
            }
            _ => None,
        }
    }
}
