//! Enumerates the catalog objects whose rows a scan computes.
//!
//! Every row of a system relation derives from one object, its source, which is identified by its OID. A keyed scan has a list of
//! sources ([`super::keys`]), and a full scan visits all objects. A row function works for both if it takes its objects from here.

use std::collections::HashMap;
use std::sync::Arc;
use std::vec::IntoIter;

use sextant_catalog::{Extension, ObjectKey, PolicyInfo, Relation, RoutineInfo, TriggerInfo, TypeInfo};
use sextant_values::Datum;

use super::{SystemRelation, SystemScanContext};

/// Computes the rows of a system relation that are the same in every database. Each row starts with the OID
/// of the object that it describes.
type ComputeBuiltin = fn(&SystemRelation) -> Vec<Vec<Datum>>;
/// Returns the extension that the built-in object with this OID belongs to.
type ExtensionOf = fn(u32) -> Option<&'static Extension>;

/// The cached built-in rows of a system relation, each with its extension.
pub(super) struct BuiltinRows {
    rows: Vec<(Vec<Datum>, Option<&'static Extension>)>,
    by_source: HashMap<u32, Vec<usize>>,
}

impl BuiltinRows {
    fn new(rows: Vec<Vec<Datum>>, extension_of: ExtensionOf) -> BuiltinRows {
        let mut builtin = BuiltinRows { rows: Vec::new(), by_source: HashMap::new() };
        for row in rows {
            let Datum::Oid(source) = row[0] else { continue };
            builtin.by_source.entry(source).or_default().push(builtin.rows.len());
            builtin.rows.push((row, extension_of(source)));
        }
        builtin
    }
}

impl SystemScanContext<'_> {
    /// Returns `all` objects for a full scan, and otherwise those that `of` finds for each source.
    pub(super) fn select<T, All, Own>(
        &self,
        all: impl FnOnce() -> All,
        of: impl FnMut(u32) -> Own,
    ) -> IntoIter<T>
    where
        All: IntoIterator<Item = T>,
        Own: IntoIterator<Item = T>,
    {
        let selected: Vec<T> = match self.sources {
            None => all().into_iter().collect(),
            Some(sources) => sources.iter().copied().flat_map(of).collect(),
        };
        selected.into_iter()
    }

    /// Whether the query reads a column. A row function may skip the work for the others.
    pub(super) fn reads(&self, column: &str) -> bool {
        self.relation.position(column).is_some_and(|n| self.wanted[n])
    }

    /// Returns the selected built-in rows. `compute` runs once in the life of the process.
    pub(super) fn builtin_rows(&self, compute: ComputeBuiltin) -> Vec<Vec<Datum>> {
        self.builtin_rows_with_extensions(compute, |_| None)
    }

    /// Like `builtin_rows`, but the members of an extension appear only while it is installed, and in its schema.
    pub(super) fn builtin_rows_with_extensions(
        &self,
        compute: ComputeBuiltin,
        extension_of: ExtensionOf,
    ) -> Vec<Vec<Datum>> {
        let relation = self.relation;
        let BuiltinRows { rows, by_source } =
            relation.builtin.get_or_init(|| BuiltinRows::new(compute(relation), extension_of));
        let of = |source: u32| by_source.get(&source).into_iter().flatten().map(|n| &rows[*n]);
        let shown = |(row, extension): &(Vec<Datum>, Option<&Extension>)| {
            let Some(extension) = extension else { return Some(row.clone()) };
            let (schema, mut row) = (self.view.extension_schema(extension)?, row.clone());
            if let Some(n) = relation.columns.iter().position(|(name, _)| name.ends_with("namespace")) {
                row[n] = Datum::Oid(schema);
            }
            Some(row)
        };
        self.select(|| rows, of).filter_map(shown).collect()
    }

    pub(super) fn relations(&self) -> IntoIter<&Relation> {
        self.select(|| self.view.relations(), |oid| self.view.relation(oid))
    }

    pub(super) fn types(&self) -> IntoIter<&Arc<TypeInfo>> {
        self.select(|| self.view.types(), |oid| self.view.type_info(oid))
    }

    pub(super) fn routines(&self) -> IntoIter<&Arc<RoutineInfo>> {
        self.select(|| self.view.routines(), |oid| self.view.routine(oid))
    }

    pub(super) fn namespaces(&self) -> IntoIter<(&str, u32)> {
        self.select(|| self.view.namespaces(), |oid| Some((self.view.namespace_name(oid)?, oid)))
    }

    /// Returns the triggers that the scan selects. Like rules and policies, they are selected by the OID of
    /// their relation.
    pub(super) fn triggers(&self) -> IntoIter<Arc<TriggerInfo>> {
        let view = &self.view;
        self.select(
            || {
                view.triggers()
                    .flat_map(|stored| std::iter::once(stored.clone()).chain(view.clones_of_trigger(stored)))
            },
            |oid| view.triggers_on(oid).iter().cloned().chain(view.trigger_clones_on(oid)),
        )
    }

    pub(super) fn rules(&self) -> IntoIter<&Arc<RoutineInfo>> {
        self.select(|| self.view.rules(), |oid| self.view.rules_on(oid))
    }

    pub(super) fn policies(&self) -> IntoIter<&Arc<PolicyInfo>> {
        self.select(|| self.view.policies(), |oid| self.view.policies_on(oid))
    }

    pub(super) fn comments(&self) -> IntoIter<(&ObjectKey, &Arc<str>)> {
        self.select(|| self.view.comments(), |oid| self.view.comments_on(oid))
    }
}
