//! Composite types: CREATE TYPE AS (...), and ALTER TYPE on their attributes.

use std::sync::Arc;

use sextant_catalog::{ColumnInfo, ObjectId, TypeInfo, TypeKind};
use sextant_parser::ast::{AlterCompositeType, AttributeChange, ColumnDeclaration, ObjectName};
use sextant_query::bind::DefinitionEdit;
use sextant_session::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::computed_keys::refuse_computed_keys;
use super::holders::is_in_key;
use crate::ddl::cascade::DropBehavior;
use crate::ddl::table::create::duplicate_column_error;
use crate::ddl::table::partition::name_of;
use crate::ddl::{Ddl, no_such_type};

/// The maximum number of attributes, including dropped ones, that the header of a stored value and `attnum` can count.
const SLOTS_MAX: usize = i16::MAX as usize;

fn position_of(fields: &[ColumnInfo], name: &str) -> Option<usize> {
    fields.iter().position(|field| !field.dropped && field.name == name)
}

impl Ddl<'_> {
    pub(crate) async fn create_composite(
        &mut self,
        place: (u32, String),
        attributes: &[ColumnDeclaration],
    ) -> SqlResult<()> {
        let mut fields: Vec<ColumnInfo> = Vec::with_capacity(attributes.len());
        for attribute in attributes {
            if fields.iter().any(|other| other.name == attribute.name) {
                return Err(duplicate_column_error(&attribute.name));
            }
            fields.push(self.attribute(attribute).await?);
        }
        self.db.catalog.create_composite(self.txn, place, fields).await
    }

    async fn attribute(&mut self, attribute: &ColumnDeclaration) -> SqlResult<ColumnInfo> {
        let declared = self.resolve_column_type(&attribute.name, &attribute.ty)?;
        self.lock_used_type(declared.user_type.as_ref()).await?;
        let ty = self.with_collation(declared.ty, attribute.collation.as_ref())?;
        self.lock_collation(ty).await?;
        Ok(ColumnInfo { declared: declared.user_type, ..ColumnInfo::new(&attribute.name, ty) })
    }

    /// Executes ADD, DROP and ALTER ATTRIBUTE.
    pub(crate) async fn alter_composite(&mut self, alter: &AlterCompositeType) -> SqlResult<()> {
        let info = self.composite(&alter.name).await?;
        let dropped = alter.changes.iter().filter_map(|change| match change {
            AttributeChange::Drop { name, cascade, .. } => Some((name, *cascade)),
            _ => None,
        });
        let TypeKind::Composite(fields) = &info.kind else { return Ok(()) };
        for (name, cascade) in dropped {
            let Some(n) = position_of(fields, name) else { continue };
            self.typed_tables(&info, cascade)?;
            self.drop_dependents(ObjectId::Column(info.oid, n), DropBehavior::of(cascade)).await?;
        }
        self.change_attributes(info, &alter.changes).await
    }

    /// Changes the attributes of a locked composite type, its typed tables and its stored values.
    pub(crate) async fn change_attributes(
        &mut self,
        info: Arc<TypeInfo>,
        changes: &[AttributeChange],
    ) -> SqlResult<()> {
        let is_retyped = changes.iter().any(|change| matches!(change, AttributeChange::SetType { .. }));
        let TypeKind::Composite(old_fields) = &info.kind else { return Ok(()) };
        let drops_field = changes.iter().any(|change| {
            matches!(change, AttributeChange::Drop { name, .. } if position_of(old_fields, name).is_some())
        });
        let has_slots = self.db.txns.pool().has_online_ddl_format();
        self.lock_holders(info.oid, drops_field).await?;
        self.refuse_used(&info, !is_retyped, has_slots)?;
        if drops_field || changes.iter().any(|change| !matches!(change, AttributeChange::Drop { .. })) {
            let view = self.view();
            refuse_computed_keys(&view, info.oid, &info.name, &view.transitive_dependent_oids(info.oid))?;
        }
        let mut fields = old_fields.to_vec();
        let missing = |name: &str| {
            let message = format!("column \"{name}\" of relation \"{}\" does not exist", info.name);
            SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
        };
        // As in PostgreSQL, drops run first and additions last.
        let mut changes: Vec<&AttributeChange> = changes.iter().collect();
        changes.sort_by_key(|change| match change {
            AttributeChange::Drop { .. } => 0,
            AttributeChange::SetType { .. } => 1,
            AttributeChange::Add { .. } => 2,
        });
        for change in &changes {
            self.alter_typed(&info, change).await?;
        }
        for change in changes {
            match change {
                AttributeChange::Add { attribute, .. } => {
                    if fields.iter().any(|field| field.name == attribute.name) {
                        let (name, of) = (&attribute.name, &info.name);
                        let message = format!("column \"{name}\" of relation \"{of}\" already exists");
                        return Err(SqlError::new(sqlstate::DUPLICATE_COLUMN, message));
                    }
                    fields.push(self.attribute(attribute).await?);
                }
                AttributeChange::Drop { if_exists, name, .. } => match position_of(&fields, name) {
                    Some(at) => {
                        self.drop_column_comment(info.oid, at).await?;
                        fields[at] = ColumnInfo::dropped_field(at);
                    }
                    None if *if_exists => {
                        let notice = format!("{}, skipping", missing(name).message);
                        self.notices.push(Notice::new(notice));
                    }
                    None => return Err(missing(name)),
                },
                AttributeChange::SetType { attribute, .. } => {
                    let at = position_of(&fields, &attribute.name).ok_or_else(|| missing(&attribute.name))?;
                    self.refuse_attribute_in_use(&info, at, &attribute.name)?;
                    fields[at] = self.attribute(attribute).await?;
                }
            }
        }
        if fields
            .iter()
            .filter_map(|field| field.declared.as_ref())
            .any(|declared| declared.uses_type(info.oid))
        {
            let message = format!(
                "composite type {} cannot be made a member of itself",
                self.binder()?.type_display_name(info.value_type())
            );
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        sextant_catalog::limits::check_limit(
            fields.len(),
            SLOTS_MAX,
            "composite type has too many attributes",
        )?;
        self.store_attributes(&info, fields, has_slots).await?;
        self.refuse_stale_defaults(&info)
    }

    /// Gives a type the attributes `fields`, in which the existing ones have their former positions, and adapts what uses the type.
    async fn store_attributes(
        &mut self,
        info: &TypeInfo,
        mut fields: Vec<ColumnInfo>,
        has_slots: bool,
    ) -> SqlResult<()> {
        let before = self.view();
        let [old, new] = [before.fields_of(info.oid), &fields[..]]
            .map(|all| (0..all.len()).filter(|n| !all[*n].dropped).collect::<Vec<usize>>());
        let sources: Vec<Option<usize>> = new.iter().map(|n| old.binary_search(n).ok()).collect();
        let remaining: Vec<usize> = sources.iter().flatten().copied().collect();
        fields.retain(|field| has_slots || !field.dropped);
        let changed = TypeInfo { kind: TypeKind::Composite(fields.into()), ..info.clone() };
        let edit =
            DefinitionEdit::MoveFields { row_type: info.value_type().oid, sources, new_columns: Vec::new() };
        if !has_slots && remaining.len() < old.len() {
            return self.drop_attributes_by_rewrite((info, changed), edit, &remaining).await;
        }
        let missing = self.take_missing_values(info.oid).await?;
        self.alter_type_and_definitions(info, changed, edit).await?;
        self.restore_missing_values(&missing, &before).await
    }

    /// Rejects changing the type of attribute `n` while a stored definition selects it.
    fn refuse_attribute_in_use(&mut self, info: &TypeInfo, n: usize, name: &str) -> SqlResult<()> {
        self.refuse_column_in_use(info.oid, n, name)?;
        let catalog = self.view();
        let Some(edge) = catalog.dependents(ObjectId::Column(info.oid, n)).pop() else { return Ok(()) };
        let user = self.describe(&catalog, edge.dependent);
        let message = format!("cannot alter type of attribute \"{name}\" because {user} uses it");
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
            .hint("Drop that object first, and create it again afterwards."))
    }

    /// Rejects the change if a column default lists the type's fields and no longer matches the type.
    fn refuse_stale_defaults(&mut self, info: &TypeInfo) -> SqlResult<()> {
        for table in &self.view().tables_storing_type(info.oid) {
            for (_, column) in table.live_columns().filter(|(_, column)| !column.generated) {
                if column.declared.as_ref().is_some_and(|declared| declared.oid == info.oid)
                    && self.binder()?.bind_column_default(column).is_err()
                {
                    let message = format!(
                        "cannot alter type \"{}\" because the default of column \"{}.{}\" would no longer match the type",
                        info.name, table.name, column.name
                    );
                    return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                        .hint("Drop the default first, and set a new one afterwards."));
                }
            }
        }
        Ok(())
    }

    /// Executes RENAME ATTRIBUTE.
    pub(crate) async fn rename_attribute(
        &mut self,
        name: &ObjectName,
        (from, to): (&str, &str),
        cascade: bool,
    ) -> SqlResult<()> {
        let info = self.composite(name).await?;
        for table in self.typed_tables(&info, cascade)? {
            self.rename_column(&name_of(&table), (from, to), false).await?;
        }
        let TypeKind::Composite(fields) = &info.kind else { return Ok(()) };
        let mut fields = fields.to_vec();
        if fields.iter().any(|field| field.name == to) {
            let message = format!("column \"{to}\" of relation \"{}\" already exists", info.name);
            return Err(SqlError::new(sqlstate::DUPLICATE_COLUMN, message));
        }
        let field =
            fields.iter_mut().find(|field| !field.dropped && field.name == from).ok_or_else(|| {
                SqlError::new(sqlstate::UNDEFINED_COLUMN, format!("column \"{from}\" does not exist"))
            })?;
        to.clone_into(&mut field.name);
        let changed = TypeInfo { kind: TypeKind::Composite(fields.into()), ..(*info).clone() };
        let edit = DefinitionEdit::RenameField {
            row_type: info.value_type().oid,
            old_name: from.to_owned(),
            new_name: to.to_owned(),
        };
        self.alter_type_and_definitions(&info, changed, edit).await
    }

    async fn composite(&mut self, name: &ObjectName) -> SqlResult<Arc<TypeInfo>> {
        let info = self.lock_own_type(name, TableLock::AccessExclusive).await?;
        let info = info.ok_or_else(|| no_such_type(name))?;
        match info.kind {
            TypeKind::Composite(_) => Ok(info),
            _ => {
                let message = format!("\"{}\" is not a composite type", info.name);
                Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
            }
        }
    }

    /// Rejects changes to a type that table columns use, except adding and dropping attributes while no key holds its values.
    /// Before format 26, the columns must also have the type itself, no index and no missing value (`attmissingval`).
    fn refuse_used(&mut self, info: &TypeInfo, keeps_field_types: bool, has_slots: bool) -> SqlResult<()> {
        let view = self.view();
        for table in &view.tables_storing_type(info.oid) {
            let uses =
                |(_, column): &(usize, &ColumnInfo)| view.row_types_in([column.ty]).contains(&info.oid);
            let may_change = |(n, column): &(usize, &ColumnInfo)| {
                let is_plain = column.declared.as_ref().is_some_and(|declared| declared.oid == info.oid)
                    && !table.indexes.iter().any(|index| index.inputs.contains(n))
                    && column.missing.is_null();
                keeps_field_types && (has_slots || is_plain) && !is_in_key(&view, table, *n, info.oid)
            };
            if let Some((_, column)) = table.live_columns().filter(|one| !may_change(one)).find(uses) {
                let message = format!(
                    "cannot alter type \"{}\" because column \"{}.{}\" uses it",
                    info.name, table.name, column.name
                );
                return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
            }
        }
        Ok(())
    }
}
