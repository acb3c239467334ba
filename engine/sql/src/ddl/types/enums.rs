//! CREATE TYPE AS ENUM and ALTER TYPE.

use std::sync::Arc;

use sextant_catalog::{ObjectAddress, PG_CATALOG, TypeInfo, TypeKind};
use sextant_parser::ast::{AlterEnum, CreateType, EnumChange, ObjectName, TypeDefinition};
use sextant_query::bind::undefined_type;
use sextant_session::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{EnumLabel, EnumType, SqlError, SqlResult, order_key, sqlstate};

use crate::ddl::{Ddl, no_such_type};

/// The maximum length of an enum label in bytes, the same as for an identifier.
const LABEL_MAX: usize = 63;

impl Ddl<'_> {
    pub(crate) async fn create_type(&mut self, create: &CreateType) -> SqlResult<()> {
        let labels = match &create.definition {
            TypeDefinition::Enum(labels) => labels,
            TypeDefinition::Composite(attributes) => {
                let (namespace, name) = self.object_namespace(&create.name).await?;
                self.refuse_type_name(namespace, &name)?;
                return self.create_composite((namespace, name), attributes).await;
            }
            TypeDefinition::Range(options) => return self.create_range(&create.name, options).await,
            TypeDefinition::Base(_) | TypeDefinition::Shell => {
                return Err(SqlError::unsupported("CREATE TYPE of a base type"));
            }
        };
        let (namespace, name) = self.object_namespace(&create.name).await?;
        self.refuse_type_name(namespace, &name)?;
        labels.iter().try_for_each(|label| refuse_label(label))?;
        self.db.catalog.create_enum(self.txn, (namespace, name), labels).await
    }

    /// Fails with 42710 if a type has this name, including the row type of a table or view.
    pub(crate) fn refuse_type_name(&mut self, namespace: u32, name: &str) -> SqlResult<()> {
        use sextant_catalog::Relation;
        let view = self.view();
        let relation = view.find_relation(namespace, name);
        let is_row_type = matches!(relation, Some(Relation::Table(_) | Relation::View(_)));
        let extension = sextant_catalog::EXTENSIONS
            .iter()
            .find(|extension| extension.types().any(|ty| ty.catalog_name() == name));
        let is_member =
            extension.is_some_and(|extension| view.extension_schema(extension) == Some(namespace));
        if view.find_type(namespace, name).is_none() && !is_row_type && !is_member {
            return Ok(());
        }
        Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, format!("type \"{name}\" already exists")))
    }

    /// Locks a user-defined type and returns its current definition. The permission check `ask` runs both before and after locking.
    pub(crate) async fn lock_type(
        &mut self,
        name: &ObjectName,
        lock: TableLock,
        ask: impl Fn(&mut Self, &TypeInfo) -> SqlResult<()>,
    ) -> SqlResult<Option<Arc<TypeInfo>>> {
        loop {
            let Some(found) = self.find_type(name)? else {
                return Ok(None);
            };
            ask(self, &found)?;
            self.lock_oid(found.oid, lock).await?;
            // Look the name up again: after the lock wait, it may refer to another type or to none.
            let again = self.find_type(name)?;
            if let Some(again) = again.filter(|again| again.oid == found.oid) {
                ask(self, &again)?;
                return Ok(Some(again));
            }
        }
    }

    /// Locks a user-defined type and checks that the current role owns it.
    pub(crate) async fn lock_own_type(
        &mut self,
        name: &ObjectName,
        lock: TableLock,
    ) -> SqlResult<Option<Arc<TypeInfo>>> {
        self.lock_type(name, lock, |ddl, info| ddl.must_own(ObjectAddress::Type(info.oid))).await
    }

    /// Locks a type that a column will use, so that it cannot be dropped. Fails with 42704 if it no longer exists.
    pub(crate) async fn lock_used_type(&mut self, declared: Option<&Arc<TypeInfo>>) -> SqlResult<()> {
        let Some(declared) = declared else { return Ok(()) };
        if let Some(relation) = declared.oid.checked_sub(ROW_TYPE_OID_OFFSET) {
            // For a row type, lock the relation so that its columns cannot change.
            self.lock_oid(relation, TableLock::AccessShare).await?;
            let is_there = self.view().relation(relation).is_some();
            return if is_there { Ok(()) } else { Err(undefined_type(None, &declared.name)) };
        }
        self.check_type_usage(Some(declared))?;
        self.lock_oid(declared.oid, TableLock::AccessShare).await?;
        match self.view().type_info(declared.oid) {
            Some(_) => Ok(()),
            None => Err(undefined_type(None, &declared.name)),
        }
    }

    /// Executes ALTER TYPE ... ADD VALUE and RENAME VALUE.
    pub(crate) async fn alter_enum(&mut self, alter: &AlterEnum) -> SqlResult<()> {
        let lock = match alter.change {
            // A rename rewrites the literals in stored definitions, so it must wait for transactions that are
            // creating such definitions.
            EnumChange::Rename { .. } => TableLock::AccessExclusive,
            _ => TableLock::ShareUpdateExclusive,
        };
        let info = self.lock_own_type(&alter.name, lock).await?;
        let info = info.ok_or_else(|| no_such_type(&alter.name))?;
        match &alter.change {
            EnumChange::Add { if_not_exists, label, beside } => {
                self.add_value(&info, label, *if_not_exists, beside.as_ref()).await
            }
            EnumChange::Rename { from, to } => self.rename_value(&info, from, to).await,
        }
    }

    pub(crate) async fn move_type(&mut self, name: &ObjectName, schema: &str) -> SqlResult<()> {
        let info = self.lock_own_type(name, TableLock::ShareUpdateExclusive).await?;
        let info = info.ok_or_else(|| no_such_type(name))?;
        let view = self.view();
        let namespace = self.ctx.schema_oid_by_name(&view, schema)?.ok_or_else(|| {
            SqlError::new(sqlstate::INVALID_SCHEMA, format!("schema \"{schema}\" does not exist"))
        })?;
        if namespace == info.namespace {
            return Ok(());
        }
        if namespace == PG_CATALOG {
            let message = "cannot move objects into or out of the system schema";
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
        }
        self.require_create(namespace)?;
        self.refuse_temporary_move(info.namespace, namespace)?;
        if self.view().find_type(namespace, &info.name).is_some() {
            let message = format!("type \"{}\" already exists in schema \"{schema}\"", info.name);
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        let changed = info.with_qualified_name((namespace, schema), &info.name);
        self.db.catalog.alter_type(self.txn, &info, changed).await
    }

    /// Adds an enum label. `beside` places it BEFORE (true) or AFTER (false) another label; by default it goes last.
    async fn add_value(
        &mut self,
        info: &TypeInfo,
        new: &str,
        if_not_exists: bool,
        beside: Option<&(bool, String)>,
    ) -> SqlResult<()> {
        let of = enum_of(info)?;
        refuse_label(new)?;
        if of.label_by_name(new).is_some() {
            let message = format!("enum label \"{new}\" already exists");
            if !if_not_exists {
                return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
            }
            self.notices.push(Notice::already_exists(format!("{message}, skipping")));
            return Ok(());
        }
        let at = match beside {
            None => of.labels().len(),
            Some((before, neighbour)) => {
                let at = of.labels().iter().position(|label| *label.name == **neighbour);
                let at = at.ok_or_else(|| no_label(neighbour))?;
                if *before { at } else { at + 1 }
            }
        };
        let labels = with_label(of, at, self.db.catalog.allocate_type_member_oid(), new);
        self.relabel(info, of, labels).await
    }

    /// Stores a new list of labels for an enum type.
    pub(crate) async fn relabel(
        &mut self,
        info: &TypeInfo,
        of: &EnumType,
        labels: Vec<EnumLabel>,
    ) -> SqlResult<()> {
        let changed = with_labels(info, of, labels);
        self.db.catalog.alter_type(self.txn, info, changed).await
    }
}

/// Returns a copy of an enum type with these labels.
pub(crate) fn with_labels(info: &TypeInfo, of: &EnumType, labels: Vec<EnumLabel>) -> TypeInfo {
    TypeInfo { kind: TypeKind::Enum(Arc::new(of.with_name_and_labels(of.name(), labels))), ..info.clone() }
}

pub(crate) fn enum_of(info: &TypeInfo) -> SqlResult<&Arc<EnumType>> {
    match &info.kind {
        TypeKind::Enum(of) => Ok(of),
        TypeKind::Domain(_) | TypeKind::Composite(_) | TypeKind::Range => {
            let message = format!("{} is not an enum", TypeInfo::format_name(&info.schema, &info.name));
            Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
        }
    }
}

pub(crate) fn no_label(label: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("\"{label}\" is not an existing enum label"))
}

pub(crate) fn refuse_label(label: &str) -> SqlResult<()> {
    if label.len() <= LABEL_MAX {
        return Ok(());
    }
    Err(SqlError::new(sqlstate::INVALID_NAME, format!("invalid enum label \"{label}\""))
        .detail(format!("Labels must be {LABEL_MAX} bytes or less.")))
}

/// Returns an enum's labels with a new one inserted at `at`. Renumbers the sort orders shown in `pg_enum` if no float fits between
/// the neighbors. The internal sort keys never need renumbering.
fn with_label(of: &EnumType, at: usize, oid: u32, name: &str) -> Vec<EnumLabel> {
    let mut labels: Vec<EnumLabel> = of.labels().iter().map(|label| (**label).clone()).collect();
    let (low, high) = (at.checked_sub(1).map(|n| &labels[n]), labels.get(at));
    let key = order_key::between(low.map(|label| &*label.key), high.map(|label| &*label.key)).into();
    let sort_order = match (low.map(|label| label.sort_order), high.map(|label| label.sort_order)) {
        (None, None) => Some(1.0),
        (Some(low), None) => Some(low + 1.0).filter(|order| *order > low),
        (None, Some(high)) => Some(high - 1.0).filter(|order| *order < high),
        (Some(low), Some(high)) => Some((low + high) / 2.0).filter(|order| *order > low && *order < high),
    };
    let (name, of) = (name.into(), "".into());
    let new = EnumLabel { oid, key, sort_order: sort_order.unwrap_or_default(), name, of, fresh: true };
    labels.insert(at, new);
    if sort_order.is_none() {
        labels.iter_mut().enumerate().for_each(|(n, label)| label.sort_order = n as f32 + 1.0);
    }
    labels
}
