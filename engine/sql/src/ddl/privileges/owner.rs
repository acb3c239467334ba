//! The ALTER ... OWNER TO statements.

use sextant_catalog::{ObjectAddress, PrivilegeSet, Relation, undefined_collation};
use sextant_parser::ast::{ObjectKind, ObjectName, ObjectReference, RoleName, SetOwner};
use sextant_query::bind::undefined_table;
use sextant_session::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::ddl::object::{name_of, tag};
use crate::ddl::view::refuse_system_view;
use crate::ddl::{Ddl, no_such_type, refuse_system, undefined_schema};

impl Ddl<'_> {
    /// Executes ALTER ... OWNER TO and returns the command tag.
    pub(crate) async fn set_owner(&mut self, set: &SetOwner) -> SqlResult<&'static str> {
        if set.kind == ObjectKind::Database {
            return self.set_database_owner(set).await.map(|()| "ALTER DATABASE");
        }
        if set.kind == ObjectKind::LargeObject {
            return self.alter_large_object_owner(set).await.map(|()| "ALTER LARGE OBJECT");
        }
        if set.kind == ObjectKind::Statistics {
            return self.set_statistics_owner(set).map(|()| "ALTER STATISTICS");
        }
        let tag = tag(set.kind)?;
        let routine = match &set.object {
            ObjectReference::Function(signature) => Some(self.require_owned_routine(set.kind, signature)?),
            ObjectReference::Operator(signature) => Some(self.require_owned_operator(signature)?),
            _ => None,
        };
        if let Some(routine) = routine {
            let on = ObjectAddress::Routine(routine.oid);
            self.set_object_owner(on, &set.owner, Some(routine.namespace)).await?;
            return Ok(tag);
        }
        let name = name_of(&set.object)?;
        if let Some(kind) = crate::ddl::text_search::text_search_kind(set.kind) {
            let found = self.text_search_to_alter(kind, name).await?;
            return self
                .set_object_owner(found.address(), &set.owner, Some(found.namespace))
                .await
                .map(|()| tag);
        }
        match set.kind {
            ObjectKind::Schema => {
                let schema =
                    self.view().namespace(name.name()).ok_or_else(|| undefined_schema(name.name()))?;
                self.set_object_owner(ObjectAddress::Schema(schema), &set.owner, None).await?;
            }
            ObjectKind::Type | ObjectKind::Domain => {
                let info = self.find_type(name)?;
                let info = info.ok_or_else(|| no_such_type(name))?;
                self.set_object_owner(ObjectAddress::Type(info.oid), &set.owner, Some(info.namespace))
                    .await?;
            }
            kind if let Some(kind) = crate::ddl::foreign::foreign_kind(kind) => {
                let (object, owner) =
                    (self.lock_foreign_object(kind, name.name()).await?, self.role(&set.owner)?);
                self.change_foreign_owner(object.oid, owner).await?;
            }
            ObjectKind::EventTrigger => self.set_event_trigger_owner(name.name(), &set.owner).await?,
            ObjectKind::Publication => {
                let (publication, owner) =
                    (self.lock_publication(name.name()).await?, self.role(&set.owner)?);
                self.check_new_owner(owner, None)?;
                self.change_publication_owner(publication.oid, owner).await?;
            }
            ObjectKind::Subscription => {
                let (subscription, owner) = (self.own_subscription(name.name())?, self.role(&set.owner)?);
                self.change_subscription_owner(subscription.oid, owner).await?;
            }
            ObjectKind::Collation => {
                let found = self.own_collation(name)?.ok_or_else(|| undefined_collation(name.name()))?;
                self.set_object_owner(
                    ObjectAddress::Collation(found.oid),
                    &set.owner,
                    Some(found.namespace_oid),
                )
                .await?;
            }
            kind => {
                if let Some(relation) = self.resolve_relation(kind, name, set.if_exists)? {
                    self.set_relation_owner(&relation, name, &set.owner).await?;
                }
            }
        }
        Ok(tag)
    }

    /// Accepts only the table's owner as the owner of a statistics object, which is what dumps specify.
    fn set_statistics_owner(&mut self, set: &SetOwner) -> SqlResult<()> {
        let found = self.statistics_named(name_of(&set.object)?)?;
        let Some(found) = found else { return Err(self.missing(set.kind, &set.object)?) };
        let view = self.view();
        match self.role(&set.owner)? == view.owner_of(ObjectAddress::Relation(found.table.oid, 0)) {
            true => Ok(()),
            false => Err(SqlError::unsupported("a statistics object owner other than the table's owner")),
        }
    }

    async fn set_database_owner(&mut self, set: &SetOwner) -> SqlResult<()> {
        let on = ObjectAddress::Database(self.database_named(name_of(&set.object)?.name())?);
        self.must_own(on)?;
        if !self.has_createdb() {
            let message = "permission denied to change owner of database";
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
        }
        self.set_object_owner(on, &set.owner, None).await
    }

    /// Changes the owner of a relation. A table's indexes and owned sequences follow the table.
    pub(crate) async fn set_relation_owner(
        &mut self,
        relation: &Relation,
        name: &ObjectName,
        owner: &RoleName,
    ) -> SqlResult<()> {
        self.must_own_relation(relation)?;
        match relation {
            Relation::Index(index) => {
                let message = format!("cannot change owner of index \"{}\"", index.name);
                let error = SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
                    .hint("Change the ownership of the index's table, instead.");
                self.notices.push(Notice { severity: "WARNING", fields: error });
                return Ok(());
            }
            Relation::Sequence(sequence) => {
                if let Some(table) = sequence.owner.and_then(|(table, _)| self.view().table(table).cloned()) {
                    let message = format!("cannot change owner of sequence \"{}\"", sequence.name);
                    let detail =
                        format!("Sequence \"{}\" is linked to table \"{}\".", sequence.name, table.name);
                    return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message).detail(detail));
                }
            }
            Relation::Table(table) => refuse_system(table)?,
            Relation::View(view) => refuse_system_view(view)?,
        }
        let oid = relation.oid();
        self.lock_oid(oid, TableLock::AccessExclusive).await?;
        // Look the name up again: after the lock wait, it may refer to another relation or to none.
        self.find(name)?.filter(|now| now.oid() == oid).ok_or_else(|| undefined_table(name))?;
        self.set_object_owner(ObjectAddress::Relation(oid, 0), owner, Some(relation.name().0)).await?;
        let new = self.role(owner)?;
        let view = self.view();
        for sequence in view.owned_sequences(oid) {
            self.db.catalog.set_owner(self.txn, ObjectAddress::Relation(sequence.oid, 0), new).await?;
        }
        Ok(())
    }

    /// Changes the owner of an object. Naming the current owner always succeeds, because dumps do that for every object.
    async fn set_object_owner(
        &mut self,
        on: ObjectAddress,
        owner: &RoleName,
        schema: Option<u32>,
    ) -> SqlResult<()> {
        let owner = self.role(owner)?;
        if self.view().owner_of(on) == owner {
            return Ok(());
        }
        self.must_own(on)?;
        self.check_new_owner(owner, schema)?;
        if matches!(on, ObjectAddress::Schema(_)) {
            self.require_privilege(self.db.catalog.current_database_address(), PrivilegeSet::CREATE)?;
        }
        self.db.catalog.set_owner(self.txn, on, owner).await
    }
}
