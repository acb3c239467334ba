//! The COMMENT ON statement.

use sextant_catalog::{ObjectAddress, Relation, TypeKind};
use sextant_parser::ast::{Comment, ObjectKind, ObjectName, ObjectReference};
use sextant_query::bind::{find_collation, undefined_table};
use sextant_session::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::{Ddl, no_such_type};

impl Ddl<'_> {
    pub(super) async fn comment(&mut self, comment: &Comment) -> SqlResult<()> {
        // Only warn: a dump restored into a database with another name still comments on the original name.
        if let (ObjectReference::Name(name), ObjectKind::Database) = (&comment.object, comment.kind)
            && let Err(missing) = self.database_named(name.name())
        {
            self.notices.push(Notice { severity: "WARNING", fields: missing });
            return Ok(());
        }
        if let (ObjectReference::Name(name), ObjectKind::Extension) = (&comment.object, comment.kind) {
            return self.comment_on_extension(name.name(), comment.text.as_deref().unwrap_or_default()).await;
        }
        let on = self.commented_object(comment).await?;
        // Roles have no owner, and the ownership of a large object or statistics object was checked above.
        if !matches!(
            on,
            ObjectAddress::Role(_) | ObjectAddress::LargeObject(_) | ObjectAddress::Statistics(_)
        ) {
            let owned = match on {
                ObjectAddress::Relation(oid, _) if self.view().type_info(oid).is_some() => {
                    ObjectAddress::Type(oid)
                }
                other => other,
            };
            self.must_own(owned)?;
        }
        // An empty string removes the comment.
        let text = comment.text.as_deref().filter(|text| !text.is_empty());
        self.db.catalog.set_comment(self.txn, on, text).await
    }

    /// Resolves the object that a COMMENT names.
    pub(super) async fn commented_object(&mut self, comment: &Comment) -> SqlResult<ObjectAddress> {
        Ok(match (&comment.object, comment.kind) {
            (ObjectReference::On { name, relation }, ObjectKind::Constraint) => {
                self.constraint_commented(name, relation)?
            }
            (ObjectReference::On { name, relation }, ObjectKind::DomainConstraint) => {
                self.domain_constraint_commented(name, relation)?
            }
            (
                ObjectReference::Function(signature),
                ObjectKind::Function | ObjectKind::Procedure | ObjectKind::Aggregate | ObjectKind::Routine,
            ) => ObjectAddress::Routine(self.require_owned_routine(comment.kind, signature)?.oid),
            (ObjectReference::Cast(from, to), _) => match self.find_cast(from, to)? {
                Some(cast) => ObjectAddress::Routine(cast.oid),
                None => return Err(self.missing(comment.kind, &comment.object)?),
            },
            (ObjectReference::Operator(signature), _) => {
                ObjectAddress::Routine(self.require_owned_operator(signature)?.oid)
            }
            (ObjectReference::On { name, relation }, ObjectKind::Policy) => {
                self.policy_commented(name, relation)?
            }
            (ObjectReference::On { name, relation }, ObjectKind::Rule) => {
                ObjectAddress::Routine(self.rule_on(name, relation, TableLock::AccessShare).await?.oid)
            }
            (ObjectReference::On { name, relation }, ObjectKind::Trigger) => {
                let found = self.find(relation)?.ok_or_else(|| undefined_table(relation))?;
                let view = self.view();
                let trigger = view.triggers_on(found.oid()).iter().find(|one| one.name == *name);
                let trigger = trigger.ok_or_else(|| {
                    let message =
                        format!("trigger \"{name}\" for table \"{}\" does not exist", found.name().1);
                    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
                })?;
                ObjectAddress::Trigger(trigger.oid)
            }
            (object @ ObjectReference::LargeObject(_), _) => self.large_object_commented(object).await?,
            (ObjectReference::Type(ty), _) => self.type_commented(&ty.name)?,
            (ObjectReference::Name(name), ObjectKind::Type | ObjectKind::Domain) => {
                self.type_commented(name)?
            }
            (ObjectReference::Name(name), kind) => match super::text_search::text_search_kind(kind) {
                Some(kind) => self.text_search_to_alter(kind, name).await?.address(),
                None => self.named_commented(name, kind)?,
            },
            (_, kind) => return Err(SqlError::unsupported(format!("COMMENT ON {}", kind.sql_keywords()))),
        })
    }

    fn named_commented(&mut self, name: &ObjectName, kind: ObjectKind) -> SqlResult<ObjectAddress> {
        match kind {
            ObjectKind::Schema => {
                let namespace = self.view().namespace(name.name()).ok_or_else(|| {
                    let message = format!("schema \"{}\" does not exist", name.name());
                    SqlError::new(sqlstate::INVALID_SCHEMA, message)
                })?;
                Ok(ObjectAddress::Schema(namespace))
            }
            ObjectKind::Database => self.database_named(name.name()).map(ObjectAddress::Database),
            ObjectKind::Collation => {
                let found = find_collation(&self.view(), self.ctx, name)?;
                Ok(ObjectAddress::Collation(found.oid))
            }
            ObjectKind::Extension => match self.view().find_extension(name.name()) {
                Some((oid, _)) => Ok(ObjectAddress::Extension(oid)),
                None => Ok(ObjectAddress::Extension(self.installed_extension(name.name())?.0.oid)),
            },
            _ if let Some(kind) = super::foreign::foreign_kind(kind) => {
                Ok(self.view().foreign_object_named(kind, name.name())?.address())
            }
            ObjectKind::Statistics => self.statistics_commented(name),
            ObjectKind::Publication => Ok(ObjectAddress::Publication(self.own_publication(name.name())?.oid)),
            ObjectKind::Subscription => {
                Ok(ObjectAddress::Subscription(self.own_subscription(name.name())?.oid))
            }
            ObjectKind::Role => self.role_commented(name.name()),
            ObjectKind::Column => self.column_commented(name),
            ObjectKind::Table
            | ObjectKind::Index
            | ObjectKind::Sequence
            | ObjectKind::View
            | ObjectKind::ForeignTable
            | ObjectKind::MaterializedView => {
                let found = self.find(name)?.ok_or_else(|| undefined_table(name))?;
                if found.kind_name() != kind.sql_keywords().to_lowercase() {
                    return Err(super::object::wrong_kind_error(&found, kind));
                }
                Ok(ObjectAddress::Relation(found.oid(), 0))
            }
            other => Err(SqlError::unsupported(format!("COMMENT ON {}", other.sql_keywords()))),
        }
    }

    fn column_commented(&mut self, name: &ObjectName) -> SqlResult<ObjectAddress> {
        let Some((column, of)) = name.parts.split_last().filter(|(_, of)| !of.is_empty()) else {
            return Err(SqlError::syntax("column name must be qualified"));
        };
        let of = ObjectName { parts: of.to_vec(), at: name.at };
        let oid = match self.find(&of)? {
            Some(Relation::Table(table)) => table.oid,
            Some(Relation::View(view)) => view.oid,
            Some(other) => {
                let message = format!("cannot set comment on relation \"{}\"", other.name().1);
                return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
            }
            None => self.composite_commented(&of)?,
        };
        let view = self.view();
        let (columns, relation) = (view.fields_of(oid), of.name());
        let n =
            columns.iter().position(|known| known.name == *column && !known.dropped).ok_or_else(|| {
                let message = format!("column \"{column}\" of relation \"{relation}\" does not exist");
                SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
            })?;
        Ok(ObjectAddress::Relation(oid, n as i32 + 1))
    }

    /// Returns the OID of a composite type whose attribute gets a comment.
    fn composite_commented(&mut self, name: &ObjectName) -> SqlResult<u32> {
        let info = self.find_type(name)?;
        let info = info.filter(|info| matches!(info.kind, TypeKind::Composite(_)));
        let info = info.ok_or_else(|| undefined_table(name))?;
        // An older writer renumbers attributes, and would move the comment to another one.
        if !self.db.txns.pool().has_online_ddl_format() {
            let message = "cannot comment on an attribute before the volume has format 26";
            return Err(
                SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message).hint("Finish the upgrade first.")
            );
        }
        Ok(info.oid)
    }

    /// Removes the comment on the zero-based column `n` of a table or composite type, if it has one.
    pub(super) async fn drop_column_comment(&mut self, owner: u32, n: usize) -> SqlResult<()> {
        let column = ObjectAddress::Relation(owner, n as i32 + 1);
        if self.view().comment(column.object_key()).is_none() {
            return Ok(());
        }
        self.db.catalog.set_comment(self.txn, column, None).await
    }

    fn constraint_commented(&mut self, name: &str, relation: &ObjectName) -> SqlResult<ObjectAddress> {
        let table = match self.find(relation)? {
            Some(Relation::Table(table)) => table,
            Some(other) => return Err(super::object::wrong_kind_error(&other, ObjectKind::Table)),
            None => return Err(undefined_table(relation)),
        };
        let keys = table.indexes.iter().filter(|index| index.constraint && index.name == name);
        let keys = keys.map(|index| index.oid);
        let checks = table.checks.iter().filter(|check| check.name == name).map(|check| check.oid);
        let foreign = table.foreign_keys.iter().filter(|key| key.name == name).map(|key| key.oid);
        let not_null = self.view().not_null_named(&table, name).map(|own| own.oid());
        keys.chain(checks).chain(foreign).chain(not_null).next().map(ObjectAddress::Constraint).ok_or_else(
            || {
                let message = format!("constraint \"{name}\" for table \"{}\" does not exist", table.name);
                SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
            },
        )
    }

    fn domain_constraint_commented(&mut self, name: &str, domain: &ObjectName) -> SqlResult<ObjectAddress> {
        let info = self.find_type(domain)?;
        let info = info.ok_or_else(|| no_such_type(domain))?;
        let checks = info.domain().map_or(&[][..], |domain| &domain.checks);
        let check = checks.iter().find(|check| check.name == name).map(|check| check.oid);
        let not_null = self.view().domain_not_null(&info).filter(|own| own.name == name);
        check.or(not_null.map(|own| own.oid())).map(ObjectAddress::Constraint).ok_or_else(|| {
            let message = format!("constraint \"{name}\" for domain {} does not exist", info.name);
            SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
        })
    }

    fn type_commented(&mut self, name: &ObjectName) -> SqlResult<ObjectAddress> {
        let info = self.find_type(name)?;
        let info = info.ok_or_else(|| no_such_type(name))?;
        Ok(ObjectAddress::Type(info.oid))
    }
}
