//! ALTER ... RENAME and ALTER ... SET SCHEMA for all kinds of object.

use sextant_catalog::Relation;
use sextant_parser::ast::{ObjectKind, ObjectName, ObjectReference, Rename, SetSchema};
use sextant_query::bind::undefined_table;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::text_search::text_search_kind;
use super::{Ddl, no_such_type, undefined_schema};

/// Returns the ALTER command tag for an object kind, or error 0A000 if that kind cannot be altered.
pub(super) fn tag(kind: ObjectKind) -> SqlResult<&'static str> {
    Ok(match kind {
        ObjectKind::Table => "ALTER TABLE",
        ObjectKind::ForeignTable => "ALTER FOREIGN TABLE",
        ObjectKind::ForeignDataWrapper => "ALTER FOREIGN DATA WRAPPER",
        ObjectKind::Server => "ALTER SERVER",
        ObjectKind::View => "ALTER VIEW",
        ObjectKind::MaterializedView => "ALTER MATERIALIZED VIEW",
        ObjectKind::Index => "ALTER INDEX",
        ObjectKind::Sequence => "ALTER SEQUENCE",
        ObjectKind::Schema => "ALTER SCHEMA",
        ObjectKind::Type => "ALTER TYPE",
        ObjectKind::Domain => "ALTER DOMAIN",
        ObjectKind::Function => "ALTER FUNCTION",
        ObjectKind::Aggregate => "ALTER AGGREGATE",
        ObjectKind::Operator => "ALTER OPERATOR",
        ObjectKind::Procedure => "ALTER PROCEDURE",
        ObjectKind::Routine => "ALTER ROUTINE",
        ObjectKind::Trigger => "ALTER TRIGGER",
        ObjectKind::EventTrigger => "ALTER EVENT TRIGGER",
        ObjectKind::Publication => "ALTER PUBLICATION",
        ObjectKind::Subscription => "ALTER SUBSCRIPTION",
        ObjectKind::Rule => "ALTER RULE",
        ObjectKind::Role => "ALTER ROLE",
        ObjectKind::Policy => "ALTER POLICY",
        ObjectKind::Collation => "ALTER COLLATION",
        ObjectKind::TextSearchConfiguration => "ALTER TEXT SEARCH CONFIGURATION",
        ObjectKind::TextSearchDictionary => "ALTER TEXT SEARCH DICTIONARY",
        other => return Err(SqlError::unsupported(format!("ALTER {}", other.sql_keywords()))),
    })
}

/// Returns the name in an object reference.
pub(super) fn name_of(object: &ObjectReference) -> SqlResult<&ObjectName> {
    match object {
        ObjectReference::Name(name) => Ok(name),
        ObjectReference::Type(ty) => Ok(&ty.name),
        _ => Err(SqlError::internal(
            "expected an object name, but found a function, operator or cast signature",
        )),
    }
}

/// Returns a wrong-object-type error such as `"t" is not an index`.
pub(super) fn wrong_kind_error(relation: &Relation, kind: ObjectKind) -> SqlError {
    let article = if kind == ObjectKind::Index { "an" } else { "a" };
    let message =
        format!("\"{}\" is not {article} {}", relation.name().1, kind.sql_keywords().to_lowercase());
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
}

/// Whether an ALTER statement for `kind` accepts this relation. ALTER TABLE accepts every relation.
pub(super) fn kind_accepts(kind: ObjectKind, relation: &Relation) -> bool {
    if let Relation::Table(table) = relation {
        return match kind {
            ObjectKind::MaterializedView => table.materialized.is_some(),
            ObjectKind::ForeignTable => table.is_foreign,
            kind => kind == ObjectKind::Table,
        };
    }
    matches!(
        (kind, relation),
        (ObjectKind::Table, _)
            | (ObjectKind::View, Relation::View(_))
            | (ObjectKind::Index, Relation::Index(_))
            | (ObjectKind::Sequence, Relation::Sequence(_))
    )
}

impl Ddl<'_> {
    /// Resolves the relation that an ALTER statement names, which the current role must own. Returns `None` if it is missing and `if_exists` is set.
    pub(super) fn resolve_relation(
        &mut self,
        kind: ObjectKind,
        name: &ObjectName,
        if_exists: bool,
    ) -> SqlResult<Option<Relation>> {
        match self.find(name)? {
            Some(found) if kind_accepts(kind, &found) => self.must_own_relation(&found).map(|()| Some(found)),
            Some(other) => Err(wrong_kind_error(&other, kind)),
            None if if_exists => {
                self.skip_missing(name);
                Ok(None)
            }
            None => Err(undefined_table(name)),
        }
    }

    /// Executes ALTER ... RENAME and returns the command tag.
    pub(super) async fn rename(&mut self, rename: &Rename) -> SqlResult<&'static str> {
        let tag = tag(rename.of)?;
        match &rename.object {
            ObjectReference::Function(signature) => {
                let routine = self.require_owned_routine(rename.of, signature)?;
                self.require_create(routine.namespace)?;
                self.move_routine(&routine, routine.namespace, &rename.new_name).await?;
                return Ok(tag);
            }
            ObjectReference::On { name, relation } if rename.of == ObjectKind::Policy => {
                self.rename_policy(name, relation, &rename.new_name).await?;
                return Ok(tag);
            }
            ObjectReference::On { name, relation } if rename.of == ObjectKind::Rule => {
                self.rename_rule(name, relation, &rename.new_name).await?;
                return Ok(tag);
            }
            ObjectReference::On { name, relation } => {
                self.rename_trigger(name, relation, &rename.new_name).await?;
                return Ok(tag);
            }
            _ => {}
        }
        let (object, to) = (name_of(&rename.object)?, rename.new_name.as_str());
        if let Some(kind) = text_search_kind(rename.of) {
            return self.move_text_search((kind, object), None, Some(to)).await.map(|()| tag);
        }
        if let Some(kind) = super::foreign::foreign_kind(rename.of) {
            return self.rename_foreign_object(kind, object.name(), to).await.map(|()| tag);
        }
        match (rename.of, rename.part.as_deref()) {
            (ObjectKind::Domain, Some(constraint)) => {
                self.rename_domain_constraint(object, constraint, to).await?;
            }
            (ObjectKind::Type, Some(attribute)) => {
                self.rename_attribute(object, (attribute, to), rename.cascade).await?;
            }
            (ObjectKind::Type | ObjectKind::Domain, None) => self.rename_type(object, to).await?,
            (ObjectKind::Schema, _) => self.rename_schema(object.name(), to).await?,
            (ObjectKind::EventTrigger, _) => self.rename_event_trigger(object.name(), to).await?,
            (ObjectKind::Publication, _) => self.rename_publication(object.name(), to).await?,
            (ObjectKind::Subscription, _) => self.rename_subscription(object.name(), to).await?,
            (ObjectKind::Role, _) => self.rename_role(object.name(), to).await?,
            (ObjectKind::Collation, _) => self.move_collation(object, None, Some(to)).await?,
            (kind, part) => {
                let Some(relation) = self.resolve_relation(kind, object, rename.if_exists)? else {
                    return Ok(tag);
                };
                if part.is_none() {
                    self.must_own_relation(&relation)?;
                    self.require_create(relation.name().0)?;
                }
                match (relation, rename.kind, part) {
                    (Relation::Table(table), ObjectKind::Column, Some(_)) if table.of_type != 0 => {
                        let message = "cannot rename column of typed table";
                        return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
                    }
                    (Relation::Table(_), ObjectKind::Column, Some(column)) => {
                        self.rename_column(object, (column, to), rename.only).await?;
                    }
                    (Relation::Table(_), ObjectKind::Constraint, Some(name)) => {
                        self.rename_constraint(object, name, to).await?;
                    }
                    (Relation::Table(_), _, None) => self.rename_table(object, to).await?,
                    (Relation::Sequence(_), _, None) => self.rename_sequence(object, to).await?,
                    (Relation::Index(_), _, None) => self.rename_index(object, to).await?,
                    (Relation::View(_), ObjectKind::Column, Some(column)) => {
                        if let Some(view) = self.lock_view(object).await? {
                            self.rename_view_column(&view, column, to).await?;
                        }
                    }
                    (Relation::View(_), _, None) => {
                        if let Some(view) = self.lock_view(object).await? {
                            self.rename_view(&view, to).await?;
                        }
                    }
                    (other, ..) => return Err(wrong_kind_error(&other, ObjectKind::Table)),
                }
            }
        }
        Ok(tag)
    }

    /// Executes ALTER ... SET SCHEMA and returns the command tag.
    pub(super) async fn set_schema(&mut self, set: &SetSchema) -> SqlResult<&'static str> {
        if set.kind == ObjectKind::Extension {
            return self
                .move_extension(name_of(&set.object)?.name(), &set.schema)
                .await
                .map(|()| "ALTER EXTENSION");
        }
        let tag = tag(set.kind)?;
        let routine = match &set.object {
            ObjectReference::Function(signature) => Some(self.require_owned_routine(set.kind, signature)?),
            ObjectReference::Operator(signature) => Some(self.require_owned_operator(signature)?),
            _ => None,
        };
        if let Some(routine) = routine {
            let view = self.view();
            let namespace = self.ctx.schema_oid_by_name(&view, &set.schema)?;
            let namespace = namespace.ok_or_else(|| undefined_schema(&set.schema))?;
            self.require_create(namespace)?;
            self.refuse_temporary_move(routine.namespace, namespace)?;
            self.move_routine(&routine, namespace, &routine.name).await?;
            return Ok(tag);
        }
        let name = name_of(&set.object)?;
        if matches!(set.kind, ObjectKind::Type | ObjectKind::Domain) {
            self.move_type(name, &set.schema).await?;
            return Ok(tag);
        }
        if let Some(kind) = text_search_kind(set.kind) {
            return self.move_text_search((kind, name), Some(&set.schema), None).await.map(|()| tag);
        }
        if set.kind == ObjectKind::Collation {
            self.move_collation(name, Some(&set.schema), None).await?;
            return Ok(tag);
        }
        if let Some(relation) = self.resolve_relation(set.kind, name, set.if_exists)? {
            self.move_relation(name, &relation, &set.schema).await?;
        }
        Ok(tag)
    }

    async fn rename_type(&mut self, name: &ObjectName, to: &str) -> SqlResult<()> {
        let info = self.lock_own_type(name, TableLock::ShareUpdateExclusive).await?;
        let info = info.ok_or_else(|| no_such_type(name))?;
        self.refuse_type_name(info.namespace, to)?;
        let changed = info.with_qualified_name((info.namespace, &info.schema), to);
        self.db.catalog.alter_type(self.txn, &info, changed).await
    }
}
