//! GRANT and REVOKE of privileges on existing objects.

use sextant_catalog::{
    Acl, AclChange, AclObjectKind, INVALID_GRANT_OPERATION, Language, ObjectAddress, PUBLIC_GRANTEE,
    PrivilegeSet, Relation, concurrent_ddl_error, operators,
};
use sextant_functions::procedures;
use sextant_parser::ast::{Grant, GrantTarget, ObjectKind, ObjectName, ObjectReference, Privilege, RoleName};
use sextant_query::bind::undefined_table;
use sextant_session::Notice;
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::ddl::{Ddl, no_such_type, undefined_schema};
use crate::prepare::undefined_language;

/// The privileges that a GRANT or REVOKE lists, for the whole object and for individual columns.
pub(crate) struct RequestedPrivileges<'a> {
    whole: PrivilegeSet,
    columns: Vec<(&'a str, PrivilegeSet)>,
    /// Whether the statement specified ALL PRIVILEGES.
    is_all: bool,
}

/// Returns the name of an object kind as used in privilege messages.
fn word(kind: ObjectKind) -> &'static str {
    match kind {
        ObjectKind::Table => "relation",
        ObjectKind::Sequence => "sequence",
        ObjectKind::Database => "database",
        ObjectKind::Domain => "domain",
        ObjectKind::Function => "function",
        ObjectKind::Procedure => "procedure",
        ObjectKind::Routine => "routine",
        ObjectKind::Language => "language",
        ObjectKind::Schema => "schema",
        ObjectKind::Type => "type",
        ObjectKind::ForeignDataWrapper => "foreign-data wrapper",
        ObjectKind::Server => "foreign server",
        ObjectKind::LargeObject => "large object",
        _ => "object",
    }
}

fn invalid(message: String) -> SqlError {
    SqlError::new(INVALID_GRANT_OPERATION, message)
}

/// Parses a privilege name and checks that it is in `all`, the privileges valid for the object kind `what`.
pub(crate) fn parse_privilege(name: &str, all: PrivilegeSet, what: &str) -> SqlResult<PrivilegeSet> {
    let right = PrivilegeSet::from_keyword(name)
        .ok_or_else(|| SqlError::syntax(format!("unrecognized privilege type \"{name}\"")))?;
    match all.contains(right) {
        true => Ok(right),
        false => {
            let word = if right == PrivilegeSet::TEMPORARY { "TEMP" } else { right.keyword() };
            Err(invalid(format!("invalid privilege type {word} for {what}")))
        }
    }
}

impl<'a> RequestedPrivileges<'a> {
    /// Parses a list of privileges on large objects.
    pub(crate) fn of_large_objects(privileges: &'a [Privilege]) -> SqlResult<PrivilegeSet> {
        RequestedPrivileges::of(privileges, ObjectKind::LargeObject, AclObjectKind::LargeObject)
            .map(|wanted| wanted.whole)
    }

    fn of(
        privileges: &'a [Privilege],
        kind: ObjectKind,
        of: AclObjectKind,
    ) -> SqlResult<RequestedPrivileges<'a>> {
        if privileges.is_empty() {
            return Ok(RequestedPrivileges { whole: of.all_privileges(), columns: Vec::new(), is_all: true });
        }
        let mut wanted =
            RequestedPrivileges { whole: PrivilegeSet::NONE, columns: Vec::new(), is_all: false };
        for privilege in privileges {
            if privilege.columns.is_empty() {
                // `GRANT ... ON t` may also name a sequence.
                let all = if of == AclObjectKind::Table {
                    of.known_privileges() | AclObjectKind::Sequence.all_privileges()
                } else {
                    of.all_privileges()
                };
                wanted.whole = wanted.whole | parse_privilege(&privilege.name, all, word(kind))?;
                continue;
            }
            if kind != ObjectKind::Table {
                return Err(invalid("column privileges are only valid for relations".to_owned()));
            }
            let right = match privilege.name.as_str() {
                "all" => AclObjectKind::Column.all_privileges(),
                name => parse_privilege(name, AclObjectKind::Column.all_privileges(), "column")?,
            };
            wanted.columns.extend(privilege.columns.iter().map(|column| (column.as_str(), right)));
        }
        Ok(wanted)
    }
}

impl Ddl<'_> {
    /// Executes GRANT or REVOKE and returns the command tag.
    pub(crate) async fn grant(&mut self, grant: &Grant) -> SqlResult<&'static str> {
        if let Some(by) = &grant.granted_by
            && self.role(by)? != self.ctx.role()
        {
            let message = "grantor must be current user";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        if let GrantTarget::Objects(ObjectKind::LargeObject, objects) = &grant.on {
            let to = self.grantees(&grant.roles)?;
            self.grant_on_large_objects(grant, objects, &to).await?;
            return Ok(if grant.grant { "GRANT" } else { "REVOKE" });
        }
        if let GrantTarget::Objects(ObjectKind::Parameter, settings) = &grant.on {
            self.grant_on_parameters(grant, settings).await?;
            return Ok(if grant.grant { "GRANT" } else { "REVOKE" });
        }
        let (kind, targets) = self.locked_targets(&grant.on).await?;
        let to = self.grantees(&grant.roles)?;
        if let GrantTarget::AllInSchemas(ObjectKind::Function | ObjectKind::Routine, schemas) = &grant.on
            && !grant.grant
            && to.contains(&PUBLIC_GRANTEE)
        {
            self.warn_of_extension_functions(schemas);
        }
        let names_builtins = match &grant.on {
            GrantTarget::AllInSchemas(_, schemas) => {
                schemas.iter().any(|schema| ["pg_catalog", "information_schema"].contains(&schema.as_str()))
            }
            _ => targets.iter().any(|on| matches!(on, ObjectAddress::Schema(sextant_catalog::PG_CATALOG))),
        };
        if names_builtins && !grant.grant && to.contains(&PUBLIC_GRANTEE) {
            let message =
                "no privileges could be revoked for built-in objects: every role can still use them";
            self.warn("01006", message.to_owned());
        }
        for on in targets {
            sextant_tables::yielding::yield_if_due().await;
            self.grant_on(grant, kind, on, &to).await?;
        }
        Ok(if grant.grant { "GRANT" } else { "REVOKE" })
    }

    /// Warns of the members of extensions in these schemas that REVOKE skips: operators, and before catalog format 16 also functions.
    fn warn_of_extension_functions(&mut self, schemas: &[String]) {
        let view = self.view();
        for extension in sextant_catalog::EXTENSIONS.iter() {
            let schema = view.extension_schema(extension).and_then(|own| view.namespace_name(own));
            let mut providers = operators::extension_operators().iter().filter_map(|one| one.extension);
            let skipped = match view.has_object_tables() {
                false => "functions",
                true if providers.any(|own| own.oid == extension.oid) => "operators",
                true => continue,
            };
            if schemas.iter().any(|one| Some(one.as_str()) == schema) {
                let message = format!(
                    "no privileges could be revoked for the {skipped} of extension \"{}\": every role can still use them",
                    extension.name
                );
                self.warn("01006", message);
            }
        }
    }

    /// Returns the OIDs of the grantees, with `PUBLIC_GRANTEE` for PUBLIC.
    pub(crate) fn grantees(&mut self, roles: &[RoleName]) -> SqlResult<Vec<u32>> {
        let one = |role: &RoleName| match role {
            RoleName::Public => Ok(PUBLIC_GRANTEE),
            role => self.role(role),
        };
        roles.iter().map(one).collect()
    }

    /// Resolves the target objects and locks them against DROP and concurrent privilege changes.
    async fn locked_targets(&mut self, on: &GrantTarget) -> SqlResult<(ObjectKind, Vec<ObjectAddress>)> {
        loop {
            let (kind, targets) = self.targets(on)?;
            // A role that can change nothing must not block others.
            let (view, role) = (self.view(), self.ctx.role());
            for on in targets.iter().filter(|on| may_grant_anything(&view, role, **on)) {
                match on {
                    ObjectAddress::Database(oid) => self.db.catalog.lock_database(self.txn, *oid).await?,
                    _ => self.db.catalog.lock_privileges(self.txn, *on).await?,
                }
            }
            self.txn.begin_statement();
            let places =
                |targets: &[ObjectAddress]| targets.iter().map(|on| on.object_key()).collect::<Vec<_>>();
            // The names may resolve to other objects now that the locks are held.
            if places(&self.targets(on)?.1) == places(&targets) {
                return Ok((kind, targets));
            }
        }
    }

    fn targets(&mut self, on: &GrantTarget) -> SqlResult<(ObjectKind, Vec<ObjectAddress>)> {
        match on {
            GrantTarget::Objects(kind, objects) => {
                let found: SqlResult<Vec<ObjectAddress>> =
                    objects.iter().map(|object| self.target(*kind, object)).collect();
                Ok((*kind, found?))
            }
            GrantTarget::AllInSchemas(kind, schemas) => {
                let mut found = Vec::new();
                for schema in schemas {
                    self.all_in_schema(*kind, schema, &mut found)?;
                }
                Ok((*kind, found))
            }
            GrantTarget::Later(_) => {
                Err(SqlError::internal("default privileges used as the target of GRANT or REVOKE"))
            }
        }
    }

    fn target(&mut self, kind: ObjectKind, object: &ObjectReference) -> SqlResult<ObjectAddress> {
        let view = self.view();
        Ok(match (object, kind) {
            (ObjectReference::Function(signature), _) => match self.find_routine(kind, signature)? {
                Some(routine) => ObjectAddress::Routine(routine.oid),
                None if kind != ObjectKind::Procedure
                    && let Some(oid) = self.grantable_extension_function(signature)? =>
                {
                    ObjectAddress::Routine(oid)
                }
                None if sextant_functions::exists(signature.name.name()) => {
                    return Err(SqlError::unsupported("GRANT or REVOKE on built-in functions"));
                }
                None => return Err(self.missing_function(kind, signature)?),
            },
            (ObjectReference::Name(name), ObjectKind::Table | ObjectKind::Sequence) => {
                return self.relation_target(kind, name);
            }
            (ObjectReference::Name(name), ObjectKind::Schema) => {
                let schema = view.namespace(name.name()).ok_or_else(|| undefined_schema(name.name()))?;
                ObjectAddress::Schema(schema)
            }
            (ObjectReference::Name(name), ObjectKind::Database) => {
                ObjectAddress::Database(self.database_named(name.name())?)
            }
            (ObjectReference::Name(name), _) if let Some(kind) = crate::ddl::foreign::foreign_kind(kind) => {
                view.foreign_object_named(kind, name.name())?.address()
            }
            (ObjectReference::Name(name), ObjectKind::Language) => {
                let language =
                    Language::from_name(name.name()).ok_or_else(|| undefined_language(name.name()))?;
                ObjectAddress::Language(language.oid())
            }
            (ObjectReference::Name(name), ObjectKind::Type | ObjectKind::Domain) => {
                let info = self.find_type(name)?;
                if info.is_none() && kind == ObjectKind::Type && self.find(name)?.is_some() {
                    return Err(SqlError::unsupported("GRANT or REVOKE on the row type of a relation"));
                }
                let info = info.ok_or_else(|| no_such_type(name))?;
                if kind == ObjectKind::Domain && info.domain().is_none() {
                    let message = format!("\"{}\" is not a domain", info.name);
                    return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
                }
                ObjectAddress::Type(info.oid)
            }
            (_, kind) => return Err(SqlError::unsupported(format!("GRANT ON {}", kind.sql_keywords()))),
        })
    }

    fn relation_target(&mut self, kind: ObjectKind, name: &ObjectName) -> SqlResult<ObjectAddress> {
        let local = self.ctx.local_name(name)?;
        let schema = self.view().system_relation_schema(local);
        if sextant_system_views::find_in(self.ctx.reported_version(), schema, local.name()).is_some() {
            return Err(SqlError::unsupported("GRANT or REVOKE on system catalogs and views"));
        }
        let found = self.find(name)?.ok_or_else(|| undefined_table(name))?;
        let wrong = |what: &str| {
            let message = format!("\"{}\" is {what}", found.name().1);
            SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
        };
        match (&found, kind) {
            (Relation::Index(_), _) => return Err(wrong("an index")),
            (Relation::Sequence(_), _) => {}
            (_, ObjectKind::Sequence) => return Err(wrong("not a sequence")),
            (Relation::Table(table), _) => crate::ddl::refuse_system(table)?,
            (Relation::View(view), _) => crate::ddl::view::refuse_system_view(view)?,
        }
        Ok(ObjectAddress::Relation(found.oid(), 0))
    }

    /// Appends the objects for ALL ... IN SCHEMA to `found`, oldest first.
    fn all_in_schema(
        &mut self,
        kind: ObjectKind,
        schema: &str,
        found: &mut Vec<ObjectAddress>,
    ) -> SqlResult<()> {
        let view = self.view();
        let schema = self.ctx.schema_oid_by_name(&view, schema)?.ok_or_else(|| undefined_schema(schema))?;
        let mut oids: Vec<u32> = match kind {
            ObjectKind::Table | ObjectKind::Sequence => {
                let is_wanted = |relation: &&Relation| match relation {
                    Relation::Table(_) | Relation::View(_) => kind == ObjectKind::Table,
                    Relation::Sequence(_) => kind == ObjectKind::Sequence,
                    Relation::Index(_) => false,
                };
                let inside = view.relations_in(schema);
                inside.filter(is_wanted).map(Relation::oid).collect()
            }
            _ => {
                let is_wanted = |is_procedure: bool| match kind {
                    ObjectKind::Function => !is_procedure,
                    ObjectKind::Procedure => is_procedure,
                    _ => true,
                };
                let inside = view.routines_in(schema);
                inside.filter(|routine| is_wanted(routine.is_procedure)).map(|routine| routine.oid).collect()
            }
        };
        // Release 0.2.0 would not enforce the privileges on the functions of extensions.
        if matches!(kind, ObjectKind::Function | ObjectKind::Routine) && view.has_object_tables() {
            let members = procedures::all()
                .filter(|one| one.supports_grants() && view.builtin_schema(one.extension()) == Some(schema));
            oids.extend(members.map(|one| one.oid));
        }
        oids.sort_unstable();
        found.extend(oids.into_iter().map(|oid| match kind {
            ObjectKind::Table | ObjectKind::Sequence => ObjectAddress::Relation(oid, 0),
            _ => ObjectAddress::Routine(oid),
        }));
        Ok(())
    }

    async fn grant_on(
        &mut self,
        grant: &Grant,
        kind: ObjectKind,
        on: ObjectAddress,
        to: &[u32],
    ) -> SqlResult<()> {
        let view = self.view();
        let of = view.acl_object_kind(on);
        // `ON t` does not specify the kind of relation. A sequence gets those of the listed privileges that apply to sequences.
        let names_privileges = !grant.privileges.is_empty();
        let reported = if names_privileges && kind == ObjectKind::Table { AclObjectKind::Table } else { of };
        let mut wanted = RequestedPrivileges::of(&grant.privileges, kind, reported)?;
        let name = match on {
            ObjectAddress::Database(oid) => self.ctx.database_name(&view, oid).to_owned(),
            on => view.kind_and_name(on).1,
        };
        if of == AclObjectKind::Table && wanted.whole.contains(PrivilegeSet::USAGE) {
            return Err(invalid("invalid privilege type USAGE for table".to_owned()));
        }
        if reported != of && !of.all_privileges().contains(wanted.whole) {
            let message = format!("sequence \"{name}\" only supports USAGE, SELECT, and UPDATE privileges");
            self.warn(INVALID_GRANT_OPERATION, message);
            wanted.whole = wanted.whole & of.all_privileges();
        }
        if !wanted.whole.is_empty() {
            let whole = if wanted.is_all { self.meaning_of_all(grant, of) } else { wanted.whole };
            self.update_acl(grant, on, (whole, wanted.is_all), to, &format!("\"{name}\"")).await?;
        }
        let ObjectAddress::Relation(oid, _) = on else { return Ok(()) };
        let columns = view.relation(oid).map_or(&[][..], Relation::columns);
        let mut parts: Vec<(i32, &str, PrivilegeSet)> = Vec::new();
        // Revoking a privilege on a table also revokes it on the table's columns.
        if !grant.grant {
            let also = wanted.whole & PrivilegeSet::COLUMN_PRIVILEGES;
            let given = view.columns_with_acl(oid).filter(|_| !also.is_empty());
            let live = given.filter_map(|n| columns.get(n as usize - 1).map(|column| (n, column)));
            parts.extend(live.map(|(n, column)| (n, column.name.as_str(), also)));
        }
        for (column, right) in &wanted.columns {
            let n = columns.iter().position(|known| known.name == *column && !known.dropped);
            let n = n.ok_or_else(|| {
                let message = format!("column \"{column}\" of relation \"{name}\" does not exist");
                SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
            })?;
            parts.push((n as i32 + 1, column, *right));
        }
        for (n, column, right) in parts {
            let part = ObjectAddress::Relation(oid, n);
            let shown = format!("column \"{column}\" of relation \"{name}\"");
            self.update_acl(grant, part, (right, wanted.is_all), to, &shown).await?;
        }
        Ok(())
    }

    async fn update_acl(
        &mut self,
        grant: &Grant,
        on: ObjectAddress,
        (privileges, is_all): (PrivilegeSet, bool),
        to: &[u32],
        shown: &str,
    ) -> SqlResult<()> {
        let view = self.view();
        let of = view.acl_object_kind(on);
        let (role, owner) = (self.ctx.role(), view.owner_of(on));
        let inherits = |role: u32, of: u32| view.inherits_privileges(role, of);
        let acl = view.acl_of(on, of).into_owned();
        // A grant option on a table also applies to its columns.
        let all = match on {
            ObjectAddress::Relation(oid, 1..) => {
                acl.merged_with(&view.acl_of(ObjectAddress::Relation(oid, 0), AclObjectKind::Table))
            }
            _ => acl.clone(),
        };
        let roles = view.roles().map(|role| role.oid);
        let (by, may) = all.select_best_grantor((role, owner), privileges, roles, &inherits);
        let held = all.privileges_of(by, &inherits) | all.grant_options_of(by, owner, &inherits);
        if may.is_empty() && (held & of.all_privileges()).is_empty() {
            return Err(match on {
                ObjectAddress::Database(oid) => self.ctx.database_permission_error(&view, oid),
                ObjectAddress::Relation(_, 1..) => {
                    super::role::denied(format!("permission denied for {shown}"))
                }
                on => view.permission_denied(on),
            });
        }
        let given = privileges & may;
        self.allow_maintain(grant, given).await?;
        self.warn_if_incomplete(grant, (privileges, given), is_all, shown);
        let Grant { grant, grant_option: option, cascade, .. } = *grant;
        let what = AclChange {
            is_grant: grant,
            has_grant_option: option,
            cascade,
            grantees: to,
            privileges: given,
            grantor: by,
        };
        let after = match view.follows(sextant_values::PostgresVersion::V17) {
            true => acl
                .clone()
                .with_owner_maintain(true)
                .with_change(&what, owner, &inherits)?
                .with_owner_maintain(false),
            false => acl.with_change(&what, owner, &inherits)?,
        };
        if after == acl {
            return Ok(());
        }
        if let ObjectAddress::Relation(oid, n @ 1..) = on {
            self.db.catalog.lock_privileges(self.txn, on).await?;
            let now = self.view();
            let column = now.relation(oid).and_then(|relation| relation.columns().get(n as usize - 1));
            if column.is_none_or(|column| column.dropped) {
                return Err(concurrent_ddl_error());
            }
        }
        let after = Some(after).filter(|acl| of != AclObjectKind::Column || *acl != Acl::default());
        self.db.catalog.set_acl(self.txn, on, after).await
    }

    /// Warns if the current role could grant or revoke only the privileges `given` of those `wanted`.
    pub(super) fn warn_if_incomplete(
        &mut self,
        grant: &Grant,
        (wanted, given): (PrivilegeSet, PrivilegeSet),
        is_all: bool,
        shown: &str,
    ) {
        if given.is_empty() || !is_all && given != wanted {
            let (code, how) = match grant.grant {
                true => ("01007", "were granted"),
                false => ("01006", "could be revoked"),
            };
            let amount = if given.is_empty() { "no" } else { "not all" };
            self.warn(code, format!("{amount} privileges {how} for {shown}"));
        }
    }

    /// Returns the privileges that ALL stands for. GRANT includes MAINTAIN from version 17 on, of the volume or the session.
    pub(super) fn meaning_of_all(&self, grant: &Grant, of: AclObjectKind) -> PrivilegeSet {
        let version = self.ctx.reported_version().max(self.db.catalog.view(None).postgres_version());
        if !grant.grant || version >= sextant_values::PostgresVersion::V17 {
            of.known_privileges()
        } else {
            of.all_privileges()
        }
    }

    /// Raises the volume's format before an ACL gets MAINTAIN, which older builds cannot read.
    pub(super) async fn allow_maintain(&self, grant: &Grant, privileges: PrivilegeSet) -> SqlResult<()> {
        match grant.grant && privileges.contains(PrivilegeSet::MAINTAIN) {
            true => self.db.catalog.require_two_phase_format("have the privilege MAINTAIN").await,
            false => Ok(()),
        }
    }

    pub(in crate::ddl) fn warn(&mut self, code: &'static str, message: String) {
        self.notices.push(Notice { severity: "WARNING", fields: SqlError::new(code, message) });
    }
}

/// Whether a role has any grant option on an object or on one of its columns.
fn may_grant_anything(view: &sextant_catalog::CatalogSnapshot, role: u32, on: ObjectAddress) -> bool {
    let has_option = |on| !view.grantable_privileges(role, on).is_empty();
    view.is_superuser(role)
        || has_option(on)
        || matches!(on, ObjectAddress::Relation(oid, _)
            if view.columns_with_acl(oid).any(|column| has_option(ObjectAddress::Relation(oid, column))))
}
