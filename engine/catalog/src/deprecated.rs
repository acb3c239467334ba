//! Methods that earlier releases exported. Each forwards to the method that has replaced it.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use std::sync::Arc;

use sextant_redo::{Lsn, PageId};
use sextant_tables::txn::{Transaction, TransactionSystem};
use sextant_values::key::KeyOrder;
use sextant_values::row::RowLayout;
use sextant_values::{Datum, RowShape, SqlResult, SqlType};

use crate::change::rows::CatalogRow;
use crate::identifiers::{name_parts, split_signature};
use crate::query_layer::{QueryLayer, RowExpr};
use crate::{
    AccessMethod, Acl, Catalog, CatalogSnapshot, ColumnInfo, ColumnStatistics, ConstraintTiming,
    DatabaseInfo, DependencyTarget, ExtendedStatistics, ForeignAction, ForeignKeyInfo, IndexColumn,
    IndexEntryKind, IndexExpr, IndexInfo, Language, LocalName, Membership, NameResolver, NewIndex,
    ParameterMode, PartitionBound, Partitioning, PolicyCommand, PolicyInfo, Relation, RoleInfo, RoutineInfo,
    RuleInfo, SequenceInfo, Strategy, TableActivity, TableInfo, TableStatistics, TextSearchKind,
    TriggerEventSet, TriggerInfo, TypeInfo, ViewDefinition, ViewInfo, ViewReference,
};

#[rustfmt::skip]
impl AccessMethod {
    #[deprecated(since = "0.3.0", note = "renamed to `entry_kind`")]
    pub fn entries(self) -> IndexEntryKind { self.entry_kind() }
    #[deprecated(since = "0.3.0", note = "renamed to `from_name`")]
    pub fn named(name: &str) -> SqlResult<AccessMethod> { Self::from_name(name) }
    #[deprecated(since = "0.3.0", note = "renamed to `from_oid`")]
    pub fn of_oid(oid: u32) -> AccessMethod { Self::from_oid(oid) }
    #[deprecated(since = "0.3.0", note = "renamed to `has_default_opclass`")]
    pub fn takes(self, ty: SqlType) -> bool { self.has_default_opclass(ty) }
}

#[rustfmt::skip]
impl Catalog {
    #[deprecated(since = "0.3.0", note = "renamed to `wait_until_durable`")]
    pub async fn settled(&self) -> SqlResult<()> { self.wait_until_durable().await }
    #[deprecated(since = "0.3.0", note = "renamed to `alter_sequence_with_position`")]
    pub async fn alter_values(&self, txn: &mut Transaction, old: &SequenceInfo, new: SequenceInfo, arg4: (i64, bool)) -> SqlResult<()> { self.alter_sequence_with_position(txn, old, new, arg4).await }
    #[deprecated(since = "0.3.0", note = "renamed to `finish_concurrent_index`")]
    pub async fn complete_index(&self, txn: &mut Transaction, table: &TableInfo, index: &IndexInfo) -> SqlResult<()> { self.finish_concurrent_index(txn, table, index).await }
    #[deprecated(since = "0.3.0", note = "renamed to `register_concurrent_index`")]
    pub async fn declare_index(&self, txn: &mut Transaction, table: &TableInfo, new: NewIndex) -> SqlResult<u32> { self.register_concurrent_index(txn, table, new).await }
    #[deprecated(since = "0.3.0", note = "renamed to `create_empty_copy`")]
    pub async fn empty_copy(&self, txn: &mut Transaction, old: &TableInfo, new: TableInfo) -> SqlResult<TableInfo> { self.create_empty_copy(txn, old, new).await }
    #[deprecated(since = "0.3.0", note = "renamed to `swap_index_storage`")]
    pub async fn exchange_entries(&self, txn: &mut Transaction, table: &TableInfo, one: &IndexInfo, other: &IndexInfo) -> SqlResult<()> { self.swap_index_storage(txn, table, one, other).await }
    #[deprecated(since = "0.3.0", note = "renamed to `open_replica`")]
    pub async fn follow(system: Arc<TransactionSystem>, at: Lsn, query_layer: &'static dyn QueryLayer) -> SqlResult<Catalog> { Self::open_replica(system, at, query_layer).await }
    #[deprecated(since = "0.3.0", note = "renamed to `mark_index_not_ready`")]
    pub async fn give_up_index(&self, txn: &mut Transaction, table: &TableInfo, index: &IndexInfo) -> SqlResult<()> { self.mark_index_not_ready(txn, table, index).await }
    #[deprecated(since = "0.3.0", note = "renamed to `mark_index_invalid`")]
    pub async fn hide_index(&self, txn: &mut Transaction, table: &TableInfo, index: &IndexInfo) -> SqlResult<()> { self.mark_index_invalid(txn, table, index).await }
    #[deprecated(since = "0.3.0", note = "renamed to `grant_membership`")]
    pub async fn join_role(&self, txn: &mut Transaction, one: Membership) -> SqlResult<()> { self.grant_membership(txn, one).await }
    #[deprecated(since = "0.3.0", note = "renamed to `revoke_membership`")]
    pub async fn leave_role(&self, txn: &mut Transaction, role: u32, member: u32) -> SqlResult<()> { self.revoke_membership(txn, role, member).await }
    #[deprecated(since = "0.3.0", note = "renamed to `set_sequence_owned_by`")]
    pub async fn own_sequence(&self, txn: &mut Transaction, sequence: &SequenceInfo, table: u32, column: usize) -> SqlResult<()> { self.set_sequence_owned_by(txn, sequence, table, column).await }
    #[deprecated(since = "0.3.0", note = "renamed to `allocate_type_member_oid`")]
    pub fn part_oid(&self) -> u32 { self.allocate_type_member_oid() }
    #[deprecated(since = "0.3.0", note = "renamed to `sequence_position`")]
    pub async fn position_of(&self, sequence: &SequenceInfo) -> SqlResult<(i64, bool)> { self.sequence_position(sequence).await }
}

#[rustfmt::skip]
impl CatalogSnapshot {
    #[deprecated(since = "0.3.0", note = "renamed to `find_relation`")]
    pub fn find(&self, namespace: u32, name: &str) -> Option<&Relation> { self.find_relation(namespace, name) }
    #[deprecated(since = "0.3.0", note = "renamed to `has_admin_option`")]
    pub fn gives_role(&self, role: u32, of: u32) -> bool { self.has_admin_option(role, of) }
    #[deprecated(since = "0.3.0", note = "renamed to `contains_object`")]
    pub fn has(&self, object: DependencyTarget) -> bool { self.contains_object(object) }
    #[deprecated(since = "0.3.0", note = "renamed to `has_database_list`")]
    pub fn has_several_databases(&self) -> bool { self.has_database_list() }
    #[deprecated(since = "0.3.0", note = "renamed to `inherits_privileges`")]
    pub fn inherits(&self, role: u32, of: u32) -> bool { self.inherits_privileges(role, of) }
    #[deprecated(since = "0.3.0", note = "renamed to `current_database_oid`")]
    pub fn own_database(&self) -> u32 { self.current_database_oid() }
    #[deprecated(since = "0.3.0", note = "renamed to `direct_partitions`")]
    pub fn parts_of(&self, table: u32) -> Vec<Arc<TableInfo>> { self.direct_partitions(table) }
    #[deprecated(since = "0.3.0", note = "renamed to `referencing_foreign_keys`")]
    pub fn referring(&self, parent: u32) -> Vec<(Arc<TableInfo>, Arc<ForeignKeyInfo>)> { self.referencing_foreign_keys(parent) }
    #[deprecated(since = "0.3.0", note = "renamed to `extended_statistics`")]
    pub fn statistics(&self) -> Vec<ExtendedStatistics> { self.extended_statistics() }
    #[deprecated(since = "0.3.0", note = "renamed to `user_type_info`")]
    pub fn type_of_values(&self, ty: SqlType) -> Option<&Arc<TypeInfo>> { self.user_type_info(ty) }
    #[deprecated(since = "0.3.0", note = "renamed to `dependent_views`")]
    pub fn views_on(&self, oid: u32, column: Option<usize>) -> Vec<Relation> { self.dependent_views(oid, column) }
    #[deprecated(since = "0.3.0", note = "renamed to `is_member_ignoring_superuser`")]
    pub fn was_granted(&self, role: u32, of: u32) -> bool { self.is_member_ignoring_superuser(role, of) }
}

#[rustfmt::skip]
impl ColumnInfo {
    #[deprecated(since = "0.3.0", note = "renamed to `new`")]
    pub fn of_type(name: &str, ty: SqlType) -> ColumnInfo { Self::new(name, ty) }
}

#[rustfmt::skip]
impl ColumnStatistics {
    #[deprecated(since = "0.3.0", note = "renamed to `estimated_distinct_count`")]
    pub fn values_among(&self, rows: f64) -> f64 { self.estimated_distinct_count(rows) }
}

#[rustfmt::skip]
impl ConstraintTiming {
    #[deprecated(since = "0.3.0", note = "renamed to `from_flags`")]
    pub fn of_flags(deferrable: bool, deferred: bool) -> ConstraintTiming { Self::from_flags(deferrable, deferred) }
}

#[rustfmt::skip]
impl DatabaseInfo {
    #[deprecated(since = "0.3.0", note = "renamed to `to_catalog_row`")]
    pub fn row(&self, owner: u32, acl: Option<&Acl>) -> CatalogRow { self.to_catalog_row(owner, acl) }
}

#[rustfmt::skip]
impl ForeignAction {
    #[deprecated(since = "0.3.0", note = "renamed to `modifies_referencing_rows`")]
    pub fn changes(self) -> bool { self.modifies_referencing_rows() }
    #[deprecated(since = "0.3.0", note = "renamed to `from_letter`")]
    pub fn of_letter(letter: &str) -> Option<ForeignAction> { Self::from_letter(letter) }
}

#[rustfmt::skip]
impl IndexColumn {
    #[deprecated(since = "0.3.0", note = "renamed to `expression`")]
    pub fn formula(&self) -> Option<&Arc<IndexExpr>> { self.expression() }
    #[deprecated(since = "0.3.0", note = "renamed to `from_table_column`")]
    pub fn of(columns: &[ColumnInfo], column: usize, order: KeyOrder) -> IndexColumn { Self::from_table_column(columns, column, order) }
    #[deprecated(since = "0.3.0", note = "renamed to `non_default_opclass`")]
    pub fn own_class(&self) -> Option<&'static str> { self.non_default_opclass() }
    #[deprecated(since = "0.3.0", note = "renamed to `display_text`")]
    pub fn shown(&self, columns: &[ColumnInfo]) -> String { self.display_text(columns) }
}

#[rustfmt::skip]
impl IndexExpr {
    #[deprecated(since = "0.3.0", note = "renamed to `bound_expr`")]
    pub fn bound(&self) -> Option<&dyn RowExpr> { self.bound_expr() }
    #[deprecated(since = "0.3.0", note = "renamed to `input_columns`")]
    pub fn inputs(&self) -> &[usize] { self.input_columns() }
    #[deprecated(since = "0.3.0", note = "renamed to `display_text`")]
    pub fn shown(&self) -> &str { self.display_text() }
    #[deprecated(since = "0.3.0", note = "renamed to `eval`")]
    pub fn value(&self, row: &[Datum]) -> SqlResult<Datum> { self.eval(row) }
}

#[rustfmt::skip]
impl IndexInfo {
    #[deprecated(since = "0.3.0", note = "renamed to `has_collation_version_mismatch`")]
    pub fn has_other_rules(&self) -> bool { self.has_collation_version_mismatch() }
    #[deprecated(since = "0.3.0", note = "renamed to `can_be_referenced`")]
    pub fn is_key(&self) -> bool { self.can_be_referenced() }
    #[deprecated(since = "0.3.0", note = "renamed to `supports_key_lookup`")]
    pub fn is_read(&self) -> bool { self.supports_key_lookup() }
    #[deprecated(since = "0.3.0", note = "renamed to `encode_key`")]
    pub fn key(&self, row: &[Datum], out: &mut Vec<u8>) -> SqlResult<Option<bool>> { self.encode_key(row, out) }
    #[deprecated(since = "0.3.0", note = "renamed to `with_root_and_columns`")]
    pub fn over(&self, root: PageId, columns: &[ColumnInfo]) -> Arc<IndexInfo> { self.with_root_and_columns(root, columns) }
    #[deprecated(since = "0.3.0", note = "renamed to `has_same_inputs`")]
    pub fn same_inputs(&self, old: &[Datum], new: &[Datum]) -> bool { self.has_same_inputs(old, new) }
    #[deprecated(since = "0.3.0", note = "renamed to `display_method`")]
    pub fn shown_method(&self) -> AccessMethod { self.display_method() }
}

#[rustfmt::skip]
impl Language {
    #[deprecated(since = "0.3.0", note = "renamed to `from_name`")]
    pub fn named(name: &str) -> Option<Language> { Self::from_name(name) }
    #[deprecated(since = "0.3.0", note = "renamed to `from_oid`")]
    pub fn of_oid(oid: u32) -> Option<Language> { Self::from_oid(oid) }
}

#[rustfmt::skip]
impl Membership {
    #[deprecated(since = "0.3.0", note = "renamed to `catalog_values`")]
    pub fn columns(&self) -> [(&'static str, Datum); 4] { self.catalog_values() }
    #[deprecated(since = "0.3.0", note = "renamed to `to_catalog_row`")]
    pub fn row(&self) -> CatalogRow { self.to_catalog_row() }
}

#[rustfmt::skip]
impl ParameterMode {
    #[deprecated(since = "0.3.0", note = "renamed to `from_letter`")]
    pub fn of_letter(letter: &str) -> Option<ParameterMode> { Self::from_letter(letter) }
}

#[rustfmt::skip]
impl PartitionBound {
    #[deprecated(since = "0.3.0", note = "renamed to `contains`")]
    pub fn has(&self, key: &[Datum], by: &Partitioning) -> bool { self.contains(key, by) }
    #[deprecated(since = "0.3.0", note = "renamed to `to_sql`")]
    pub fn shown(&self, by: &Partitioning) -> String { self.to_sql(by, &Default::default()) }
}

#[rustfmt::skip]
impl PolicyCommand {
    #[deprecated(since = "0.3.0", note = "renamed to `from_keyword`")]
    pub fn named(word: &str) -> PolicyCommand { Self::from_keyword(word) }
}

#[rustfmt::skip]
impl PolicyInfo {
    #[deprecated(since = "0.3.0", note = "renamed to `depends_on`")]
    pub fn looks_at(&self, oid: u32, column: Option<usize>) -> bool { self.depends_on(oid, column) }
    #[deprecated(since = "0.3.0", note = "renamed to `to_catalog_row`")]
    pub fn row(&self) -> CatalogRow { self.to_catalog_row() }
}

#[rustfmt::skip]
impl Relation {
    #[deprecated(since = "0.3.0", note = "renamed to `view_definition`")]
    pub fn definition(&self) -> Option<&Arc<ViewDefinition>> { self.view_definition() }
    #[deprecated(since = "0.3.0", note = "renamed to `has_row_type`")]
    pub fn has_rows(&self) -> bool { self.has_row_type() }
    #[deprecated(since = "0.3.0", note = "renamed to `kind_name`")]
    pub fn word(&self) -> &'static str { self.kind_name() }
}

#[rustfmt::skip]
impl RoleInfo {
    #[deprecated(since = "0.3.0", note = "renamed to `catalog_values`")]
    pub fn columns(&self) -> [(&'static str, Datum); 12] { self.catalog_values() }
    #[deprecated(since = "0.3.0", note = "renamed to `to_catalog_row`")]
    pub fn row(&self) -> CatalogRow { self.to_catalog_row() }
}

#[rustfmt::skip]
impl RoutineInfo {
    #[deprecated(since = "0.3.0", note = "renamed to `result_columns`")]
    pub fn columns(&self) -> Option<Arc<RowShape>> { self.result_columns() }
    #[deprecated(since = "0.3.0", note = "renamed to `is_callable`")]
    pub fn is_called(&self) -> bool { self.is_callable() }
    #[deprecated(since = "0.3.0", note = "renamed to `is_event_trigger_function`")]
    pub fn is_of_events(&self) -> bool { self.is_event_trigger_function() }
    #[deprecated(since = "0.3.0", note = "renamed to `is_trigger_function`")]
    pub fn is_of_triggers(&self) -> bool { self.is_trigger_function() }
    #[deprecated(since = "0.3.0", note = "renamed to `prokind`")]
    pub fn kind(&self) -> &'static str { self.prokind() }
    #[deprecated(since = "0.3.0", note = "renamed to `kind_name`")]
    pub fn word(&self) -> &'static str { self.kind_name() }
}

#[rustfmt::skip]
impl RuleInfo {
    #[deprecated(since = "0.3.0", note = "renamed to `ev_type`")]
    pub fn letter(&self) -> &'static str { self.ev_type() }
}

#[rustfmt::skip]
impl Strategy {
    #[deprecated(since = "0.3.0", note = "renamed to `from_letter`")]
    pub fn of_letter(letter: &str) -> Option<Strategy> { Self::from_letter(letter) }
}

#[rustfmt::skip]
impl TableActivity {
    #[deprecated(since = "0.3.0", note = "renamed to `record_changes`")]
    pub fn changed(&self, rows: u64) { self.record_changes(rows) }
    #[deprecated(since = "0.3.0", note = "renamed to `change_count`")]
    pub fn changes(&self) -> u64 { self.change_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `subtract_changes`")]
    pub fn forget(&self, known: u64) { self.subtract_changes(known) }
}

#[rustfmt::skip]
impl TableInfo {
    #[deprecated(since = "0.3.0", note = "renamed to `table_statistics`")]
    pub fn analyzed(&self) -> Option<&TableStatistics> { self.table_statistics() }
    #[deprecated(since = "0.3.0", note = "renamed to `column_position`")]
    pub fn column(&self, name: &str) -> Option<usize> { self.column_position(name) }
    #[deprecated(since = "0.3.0", note = "renamed to `row_layout_for`")]
    pub fn layout_of(columns: &[ColumnInfo]) -> RowLayout { Self::row_layout_for(columns) }
    #[deprecated(since = "0.3.0", note = "renamed to `estimated_row_count`")]
    pub fn rows_about(&self) -> f64 { self.estimated_row_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `kind_name`")]
    pub fn word(&self) -> &'static str { self.kind_name() }
}

#[rustfmt::skip]
impl TableStatistics {
    #[deprecated(since = "0.3.0", note = "renamed to `estimated_page_count`")]
    pub fn pages(&self) -> f64 { self.estimated_page_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `to_json`")]
    pub fn text(&self) -> String { self.to_json() }
}

#[rustfmt::skip]
impl TriggerEventSet {
    #[deprecated(since = "0.3.0", note = "renamed to `contains`")]
    pub fn has(self, one: TriggerEventSet) -> bool { self.contains(one) }
}

#[rustfmt::skip]
impl TriggerInfo {
    #[deprecated(since = "0.3.0", note = "renamed to `tgtype`")]
    pub fn kind(&self) -> i16 { self.tgtype() }
}

#[rustfmt::skip]
impl TypeInfo {
    #[deprecated(since = "0.3.0", note = "renamed to `is_or_has_base_type`")]
    pub fn is_over(&self, oid: u32) -> bool { self.is_or_has_base_type(oid) }
    #[deprecated(since = "0.3.0", note = "renamed to `with_qualified_name`")]
    pub fn moved(&self, arg1: (u32, &str), name: &str) -> TypeInfo { self.with_qualified_name(arg1, name) }
    #[deprecated(since = "0.3.0", note = "renamed to `to_committed`")]
    pub fn settled(&self) -> TypeInfo { self.to_committed() }
    #[deprecated(since = "0.3.0", note = "renamed to `format_name`")]
    pub fn spelled(schema: &str, name: &str) -> String { Self::format_name(schema, name) }
    #[deprecated(since = "0.3.0", note = "renamed to `uses_type`")]
    pub fn uses(&self, oid: u32) -> bool { self.uses_type(oid) }
}

#[rustfmt::skip]
impl ViewDefinition {
    #[deprecated(since = "0.3.0", note = "renamed to `depends_on`")]
    pub fn looks_at(&self, oid: u32, column: Option<usize>) -> bool { self.depends_on(oid, column) }
    #[deprecated(since = "0.3.0", note = "renamed to `references`")]
    pub fn meant(&self) -> &[ViewReference] { self.references() }
}

#[rustfmt::skip]
impl ViewInfo {
    #[deprecated(since = "0.3.0", note = "renamed to `is_security_barrier`")]
    pub fn is_barrier(&self) -> bool { self.is_security_barrier() }
    #[deprecated(since = "0.3.0", note = "renamed to `is_security_invoker`")]
    pub fn is_invoker(&self) -> bool { self.is_security_invoker() }
}

#[rustfmt::skip]
impl crate::TriggerInfo {
    #[deprecated(since = "0.3.0", note = "renamed to `deferral_mode`")]
    pub fn timing(&self) -> crate::ConstraintTiming { self.deferral_mode() }
}

impl Catalog {
    /// Copies all committed contents of the database, which must not change during the copy. Each index is sorted within `memory`
    /// bytes.
    #[deprecated(since = "0.5.0", note = "use `copy_database_with_packages`")]
    pub async fn copy_database(
        &self,
        txn: &mut Transaction,
        memory: usize,
    ) -> SqlResult<crate::copy::CopiedDatabase> {
        self.copy_database_with_packages(txn, memory, &self.view(None)).await
    }
}

impl CatalogSnapshot {
    /// Returns the objects in this snapshot that are missing or different in `other`. The flag is true for missing ones.
    #[deprecated(since = "0.5.0", note = "use `objects_changed_among`")]
    pub fn objects_changed_from(&self, other: &CatalogSnapshot) -> Vec<(bool, crate::EventObject)> {
        let oids = self.namespaces().map(|(_, oid)| oid).chain(self.relations().map(Relation::oid));
        let oids = oids.chain(self.types().map(|info| info.oid)).chain(self.routines().map(|one| one.oid));
        self.objects_changed_among(other, &oids.chain(self.triggers().map(|one| one.oid)).collect())
    }
}

impl<'a> NameResolver<'a> {
    #[deprecated(since = "0.5.0", note = "use `local_name`")]
    pub fn check_database(&self, parts: &[String]) -> SqlResult<()> {
        if parts.len() == 3 { self.local_relation_name(parts).map(drop) } else { Ok(()) }
    }

    #[deprecated(since = "0.5.0", note = "`lookup_object` makes this check")]
    pub fn check_database_in_text(&self, name: &str) -> SqlResult<()> {
        let parts = name_parts(split_signature(name).0).unwrap_or_default();
        if parts.len() == 3 { self.local_relation_name(&parts).map(drop) } else { Ok(()) }
    }

    #[deprecated(since = "0.5.0", note = "use `lookup_relation`")]
    pub fn find_relation(&self, schema: Option<&str>, name: &str) -> SqlResult<Option<&'a Relation>> {
        self.lookup_relation(LocalName::new(schema, name))
    }

    #[deprecated(since = "0.5.0", note = "use `lookup_type`")]
    pub fn find_type(&self, schema: Option<&str>, name: &str) -> SqlResult<Option<&'a Arc<TypeInfo>>> {
        self.lookup_type(LocalName::new(schema, name))
    }

    #[deprecated(since = "0.5.0", note = "use `lookup_text_search`")]
    pub fn text_search_named(&self, kind: TextSearchKind, parts: &[String]) -> Option<u32> {
        let name = self.for_stored_text().local_name(parts).ok().filter(|_| parts.len() <= 3)?;
        self.lookup_text_search(kind, name)
    }
}
