//! Catalog changes that create, alter and drop user-defined types.

use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{Datum, EnumLabel, EnumType, SqlError, SqlResult, SqlType, order_key, sqlstate};

use super::rows;
use crate::model::Change;
use crate::objects::domain::{DomainCheck, DomainInfo};
use crate::objects::types::{TypeInfo, TypeKind};
use crate::stored_expr::to_stored;
use crate::{Catalog, ColumnInfo, ObjectAddress, Property, Relation, TableInfo, system_tables};

impl Catalog {
    /// Creates an enum type in a schema. Fails with 23505 on a duplicate label.
    pub async fn create_enum(
        &self,
        txn: &mut Transaction,
        (namespace, name): (u32, String),
        labels: &[String],
    ) -> SqlResult<()> {
        let oid = self.allocate_oid();
        let schema = self.view(Some(txn)).namespace_name(namespace).unwrap_or_default().to_owned();
        let mut made: Vec<EnumLabel> = Vec::with_capacity(labels.len());
        for (n, label) in labels.iter().enumerate() {
            made.push(EnumLabel {
                oid: self.allocate_oid(),
                key: order_key::between(made.last().map(|label| &*label.key), None).into(),
                sort_order: n as f32 + 1.0,
                name: label.as_str().into(),
                of: "".into(),
                fresh: false,
            });
        }
        let of = EnumType::new(oid, &TypeInfo::format_name(&schema, &name), made);
        let info = TypeInfo { oid, namespace, schema, name, kind: TypeKind::Enum(Arc::new(of)) };
        self.create_type(txn, info).await
    }

    /// Creates a domain in a schema.
    pub async fn create_domain(
        &self,
        txn: &mut Transaction,
        (namespace, name): (u32, String),
        domain: DomainInfo,
    ) -> SqlResult<()> {
        let schema = self.view(Some(txn)).namespace_name(namespace).unwrap_or_default().to_owned();
        let arrays = if domain.base.is_array() { Property::NESTED_ARRAYS } else { "t" };
        let (oid, kind) = (self.allocate_oid(), TypeKind::Domain(Arc::new(domain)));
        self.create_type(txn, TypeInfo { oid, namespace, schema, name, kind }).await?;
        // Release 0.2.0 would take the array type in a signature for that of an enum.
        if self.view(Some(txn)).has_object_tables() {
            self.set_property(txn, (oid, 0), Property::ArraysInSignatures, arrays).await?;
        }
        Ok(())
    }

    /// Creates a composite type in a schema.
    pub async fn create_composite(
        &self,
        txn: &mut Transaction,
        (namespace, name): (u32, String),
        fields: Vec<ColumnInfo>,
    ) -> SqlResult<()> {
        let schema = self.view(Some(txn)).namespace_name(namespace).unwrap_or_default().to_owned();
        let kind = TypeKind::Composite(fields.into());
        self.create_type(txn, TypeInfo { oid: self.allocate_oid(), namespace, schema, name, kind }).await
    }

    /// Creates a range type over a built-in subtype, and its multirange type. Each name comes with the OID of its schema.
    pub async fn create_range(
        &self,
        txn: &mut Transaction,
        names: [(u32, String); 2],
        subtype: SqlType,
    ) -> SqlResult<()> {
        self.require_two_phase_format("have user-defined range types").await?;
        let (view, first) = (self.view(Some(txn)), self.allocate_oid());
        let mut candidates =
            (0..SqlType::USER_RANGES_PER_SUBTYPE).map(|n| subtype.user_range_type(first + n).oid);
        let range = candidates.find(|oid| view.type_info(*oid).is_none()).ok_or_else(|| {
            let limit = SqlType::USER_RANGES_PER_SUBTYPE;
            let message =
                format!("a database cannot have more than {limit} range types over {}", subtype.name());
            SqlError::new(sqlstate::PROGRAM_LIMIT, message)
        })?;
        for ((namespace, name), oid) in names.into_iter().zip(range..) {
            let schema = view.namespace_name(namespace).unwrap_or_default().to_owned();
            self.create_type(txn, TypeInfo { oid, namespace, schema, name, kind: TypeKind::Range }).await?;
        }
        Ok(())
    }

    async fn create_type(&self, txn: &mut Transaction, info: TypeInfo) -> SqlResult<()> {
        let added = self.add(txn, rows::type_rows(&info)).await;
        added.map_err(|error| type_name_taken(error, &info.name))?;
        let (oid, namespace) = (info.oid, info.namespace);
        self.put_type(txn, info);
        self.init_owner_and_acl(txn, ObjectAddress::Type(oid), namespace).await
    }

    /// Allocates an OID for a new enum label or domain constraint.
    #[must_use]
    pub fn allocate_type_member_oid(&self) -> u32 {
        self.allocate_oid()
    }

    /// Replaces the definition of a type with `new`.
    pub async fn alter_type(&self, txn: &mut Transaction, old: &TypeInfo, new: TypeInfo) -> SqlResult<()> {
        let written = self.write_changes(txn, rows::type_rows(old), rows::type_rows(&new)).await;
        written.map_err(|error| type_name_taken(error, &new.name))?;
        self.put_type(txn, new);
        Ok(())
    }

    /// Updates a table's row-typed columns with the current fields of the relations that define those row types.
    pub fn refresh_row_type_columns(&self, txn: &mut Transaction, table: &TableInfo) {
        let view = self.view(Some(txn));
        let known = |column: &ColumnInfo| {
            let is_row = column.declared.as_ref().is_some_and(|info| info.oid >= ROW_TYPE_OID_OFFSET);
            let declared = if is_row { None } else { column.declared.clone() };
            view.resolve_row_fields(ColumnInfo { declared, ..column.clone() })
        };
        let columns: Vec<ColumnInfo> = table.columns.iter().map(known).collect();
        let changed = TableInfo { layout: TableInfo::row_layout_for(&columns), columns, ..table.clone() };
        self.change(txn, Change::Put(Relation::Table(Arc::new(changed))));
        txn.begin_statement();
    }

    fn put_type(&self, txn: &mut Transaction, info: TypeInfo) {
        self.change(txn, Change::PutType(Arc::new(info)));
        txn.begin_statement();
    }

    /// Removes a type that nothing depends on.
    pub async fn drop_type(&self, txn: &mut Transaction, info: &TypeInfo) -> SqlResult<()> {
        self.drop_comments_and_privileges(txn, ObjectAddress::Type(info.oid)).await?;
        self.set_property(txn, (info.oid, 0), Property::ArraysInSignatures, "").await?;
        self.set_property(txn, (info.oid, 0), Property::RangeCollation, "").await?;
        if info.domain().is_some() {
            self.name_domain_not_null(txn, info.oid, None).await?;
        }
        // All attributes of a composite type share the same leading key, so one delete removes them all.
        let mut done: Vec<(u32, Datum)> = Vec::new();
        for (def, row) in rows::type_rows(info) {
            let key = row[def.column_position(def.indexes[0].column_names[0])].clone();
            if !done.contains(&(def.oid, key.clone())) {
                self.delete(txn, def, 0, std::slice::from_ref(&key)).await?;
                done.push((def.oid, key));
            }
        }
        self.change(txn, Change::RemoveType(info.oid));
        txn.begin_statement();
        Ok(())
    }
}

/// Converts a unique violation on pg_type's name index into "type already exists". It occurs when two transactions create the same
/// type name.
fn type_name_taken(error: SqlError, name: &str) -> SqlError {
    if error.constraint.as_deref() == Some(system_tables::PG_TYPE.indexes[1].name) {
        return SqlError::new(sqlstate::DUPLICATE_OBJECT, format!("type \"{name}\" already exists"));
    }
    error
}

/// Returns the pg_enum row of an enum label.
pub(super) fn enum_label_row(of: &EnumType, label: &EnumLabel) -> rows::CatalogRow {
    let row = system_tables::PG_ENUM.build_row(&[
        ("oid", Datum::Oid(label.oid)),
        ("enumtypid", Datum::Oid(of.oid())),
        ("enumsortorder", Datum::Float4(label.sort_order)),
        ("enumlabel", Datum::text(&*label.name)),
        ("enumkey", Datum::Bytea(label.key.to_vec().into())),
    ]);
    (&system_tables::PG_ENUM, row)
}

/// Returns the pg_constraint row of a domain constraint.
pub(super) fn domain_check_row(info: &TypeInfo, check: &DomainCheck) -> rows::CatalogRow {
    let row = system_tables::PG_CONSTRAINT.build_row(&[
        ("oid", Datum::Oid(check.oid)),
        ("conname", Datum::text(check.name.as_str())),
        ("connamespace", Datum::Oid(info.namespace)),
        ("contype", Datum::text("c")),
        ("convalidated", Datum::Bool(check.valid)),
        ("contypid", Datum::Oid(info.oid)),
        ("confupdtype", Datum::text(" ")),
        ("confdeltype", Datum::text(" ")),
        ("confmatchtype", Datum::text(" ")),
        ("conislocal", Datum::Bool(true)),
        ("conbin", Datum::text(to_stored(&check.condition))),
    ]);
    (&system_tables::PG_CONSTRAINT, row)
}
